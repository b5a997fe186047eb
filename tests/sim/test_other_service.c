/* At a third site, the server that the node's file lists for the first service holds the database of the second. */
#include "tests/sim/scenario.h"

#define THIRD 2

static struct world *two_services_at_three_sites(void)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.data_sites = 3;
    options.witness_sites = 0;
    options.service_count = 2;
    w = boot(create_with(1, &options));
    w->services[0].servers[THIRD].system = w->services[1].servers[0].system;
    return w;
}

static enum obstacle obstacle_there(struct world *w)
{
    world_run(w, 5 * SIM_US_PER_S);
    return holder_obstacle(&w->nodes[THIRD]->node.holder, 0);
}

static bool has_moved(struct world *w)
{
    assert_false(service(w)->servers[THIRD].severed);
    return service(w)->primary == 1;
}

/* That standby may be the one that confirms the second service's writes. */
TEST(a_failover_severs_no_standby_of_another_service)
{
    struct world *w = two_services_at_three_sites();

    w->services[1].servers[THIRD].system = service(w)->servers[0].system;
    assert_int_equal(obstacle_there(w), OBSTACLE_OTHER_SERVICE);
    site_kill(w, 0);
    assert_true(world_run_until(w, has_moved, 120 * SIM_US_PER_S));
    end(w);
}

TEST(the_stopped_server_of_another_service_is_not_started)
{
    struct world *w = two_services_at_three_sites();

    w->services[1].servers[THIRD].system = service(w)->servers[0].system;
    assert_int_equal(obstacle_there(w), OBSTACLE_OTHER_SERVICE);
    server_kill(&service(w)->servers[THIRD]);
    world_run(w, 120 * SIM_US_PER_S);
    assert_false(service(w)->servers[THIRD].running);
    end(w);
}

TEST(a_copy_beside_the_original_is_only_another_database)
{
    struct world *w = two_services_at_three_sites();

    assert_int_equal(obstacle_there(w), OBSTACLE_DATABASE);
    server_pause(&w->services[1].servers[THIRD]);
    assert_int_equal(obstacle_there(w), OBSTACLE_DATABASE);
    end(w);
}
