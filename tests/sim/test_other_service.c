/* Two services have the same system identifier, and one node's file has exchanged their names. */
#include "tests/sim/scenario.h"

#define THIRD 2

static struct world *two_services_at_three_sites(uint64_t seed)
{
    struct world_options options = world_options_default();

    options.data_sites = 3;
    options.witness_sites = 0;
    options.service_count = 2;
    options.one_system = true;
    return boot(create_with(seed, &options));
}

/* Seen from the site's node, each service's address leads to the server that its file lists for the other one. A second call undoes that. */
static void exchange_names(struct world *w, site_id site)
{
    struct server *one = &w->services[0].servers[site], *other = &w->services[1].servers[site];
    struct server *first = one->at_address;

    one->at_address = other->at_address;
    other->at_address = first;
}

static enum obstacle obstacle_at(struct world *w, site_id site)
{
    world_run(w, 5 * SIM_US_PER_S);
    return holder_obstacle(&w->nodes[site]->node.holder, 0);
}

static bool has_moved(struct world *w)
{
    assert_false(service(w)->servers[THIRD].severed);
    return service(w)->primary != 0;
}

/* That standby may be the one that confirms the second service's writes. */
TEST(a_failover_severs_no_standby_of_another_service)
{
    for (uint64_t seed = 1; seed <= 8; seed++) { /* PROMOTE does not wait for that step, and may come before it */
        struct world *w = two_services_at_three_sites(seed);

        exchange_names(w, THIRD);
        assert_int_equal(obstacle_at(w, THIRD), OBSTACLE_OTHER_SERVICE);
        site_kill(w, 0);
        assert_true(world_run_until(w, has_moved, 120 * SIM_US_PER_S));
        assert_int_equal(service(w)->primary, 1);
        end(w);
    }
}

TEST(the_stopped_server_of_another_service_is_not_started)
{
    struct world *w = two_services_at_three_sites(1);

    exchange_names(w, THIRD);
    assert_int_equal(obstacle_at(w, THIRD), OBSTACLE_OTHER_SERVICE);
    server_kill(&service(w)->servers[THIRD]);
    world_run(w, 120 * SIM_US_PER_S);
    assert_false(service(w)->servers[THIRD].running);
    end(w);
}

static bool is_served_elsewhere(struct world *w)
{
    return service(w)->primary != 0;
}

TEST(the_primary_of_another_service_is_not_rewound)
{
    struct world *w = two_services_at_three_sites(1);

    site_kill(w, 0);
    assert_true(world_run_until(w, is_served_elsewhere, 120 * SIM_US_PER_S));
    world_run(w, 30 * SIM_US_PER_S);
    exchange_names(w, 0);
    site_start(w, 0);
    world_run(w, 120 * SIM_US_PER_S);
    assert_true(service(w)->servers[0].running && !service(w)->servers[0].in_recovery);
    exchange_names(w, 0);
    world_run(w, 120 * SIM_US_PER_S);
    assert_true(service(w)->servers[0].in_recovery);
    end(w);
}

/* The mistake may be in the services file. */
TEST(a_primary_keeps_its_lease_but_that_proves_nothing)
{
    struct world *w = two_services_at_three_sites(1);
    const struct lease *lease;

    exchange_names(w, 0);
    assert_int_equal(obstacle_at(w, 0), OBSTACLE_OTHER_SERVICE);
    lease = &world_state(w)->services[0].lease;
    assert_true(lease_live(lease) && server_passes(&service(w)->servers[0]));
    site_kill(w, 0);
    assert_false(world_run_until(w, is_served_elsewhere, 120 * SIM_US_PER_S));
    end(w);
}

TEST(a_copy_at_the_right_address_is_only_another_database)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.service_count = 2;
    w = boot(create_with(1, &options));
    service(w)->servers[1].system = w->services[1].servers[1].system;
    assert_int_equal(obstacle_at(w, 1), OBSTACLE_DATABASE);
    server_pause(&w->services[1].servers[1]);
    assert_int_equal(obstacle_at(w, 1), OBSTACLE_DATABASE);
    end(w);
}
