/* A person promotes the standby of site 1 under broken glass, and the primary of site 0 returns (docs/safety.md, "stand-in").
 * The world's checks excuse the writes of a server with broken glass, so these tests count the old primary's writes themselves. */
#include "core/gates.h"
#include "core/rival.h"
#include "tests/sim/faults_internal.h"
#include "tests/sim/scenario.h"
#include "tests/sim/status_check.h"

#define CASES 6 /* seeds: three orders of return, each with both ways out */
#define TTL_US (2 * (int64_t)SIM_US_PER_S)
#define AWAY_US (15 * (int64_t)SIM_US_PER_S)  /* longer than the ttl and 10 s */
#define FIRST_READS_US (1500 * SIM_US_PER_MS) /* two probe intervals and one timeout */
/* Fails as the world's checks do, with the seed and the notes. */
#define EXPECT(w, holds) ((holds) ? (void)0 : sim_fail((w)->sim, "line %d: expected %s", __LINE__, #holds))

/* The witnesses stand at the last site, which is lost. */
static struct world *begin(uint64_t seed, unsigned data_sites, unsigned node_count)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.data_sites = data_sites;
    options.node_count = node_count;
    options.snapshot_threshold = 20;
    w = boot(create_with(seed, &options));
    site_kill(w, (site_id)data_sites);
    return w;
}

static void promote_under_glass(struct world *w)
{
    world_run(w, AWAY_US);
    server_kill(&service(w)->servers[1]);
    server_start_with_broken_glass(&service(w)->servers[1]);
    server_promote(&service(w)->servers[1], 0);
    world_run(w, SIM_US_PER_S);
}

static bool stays_closed(struct world *w, int64_t span_us)
{
    uint64_t before = service(w)->servers[0].acknowledged_count;

    world_run(w, span_us);
    return service(w)->servers[0].acknowledged_count == before && service(w)->primary == 0;
}

static bool reported(struct world *w)
{
    return rival_stand_in(world_service(service(w))) == 1;
}

/* The two ways out of docs/lease_guard.md. Stopping the stand-in is not yet a choice. */
static void choose_and_end(struct world *w, site_id kept)
{
    EXPECT(w, stays_closed(w, 4 * TTL_US) && reported(w));
    service(w)->servers[1].firewalled = false;
    site_start(w, 1);
    people_set(service(w), SERVICE_PAUSE); /* refused while the stand-in is open */
    EXPECT(w, stays_closed(w, TTL_US));
    if (operation_active(&world_service(service(w))->operation)) {
        command_clear(w->scratch, COMMAND_OPERATION_ABORT);
        w->scratch->operation_abort.operation = world_service(service(w))->operation.id;
        (void)world_operator(w);
    }
    server_kill(&service(w)->servers[1]);
    if (kept == 1)
        server_start(&service(w)->servers[1]);
    EXPECT(w, stays_closed(w, 2 * TTL_US));
    if (kept == 1) {
        command_clear(w->scratch, COMMAND_OPERATION_START);
        w->scratch->operation_start = (struct command_operation_start){ .kind = OPERATION_PROMOTE, .to = 1 };
        w->scratch->operation_start.epoch = service(w)->epoch;
        w->scratch->operation_start.overrides = 1u << GATE_STANDBY | 1u << GATE_READY;
        (void)world_operator(w);
    } else {
        people_set(service(w), SERVICE_PAUSE);
        world_run(w, TTL_US);
        people_set(service(w), SERVICE_RESUME);
    }
    world_run(w, 2 * TTL_US);
    EXPECT(w, world_run_until(w, world_settled, AWAY_US) && service(w)->primary == kept && !reported(w));
    EXPECT(w, service(w)->servers[1].wal.timeline == 2); /* its writes were not rewound */
    end(w);
}

/* The witnesses return before the primary, with it, or after it. */
static void reboot(uint64_t seed, unsigned data_sites, bool coordd_down)
{
    struct world *w = begin(seed, data_sites, 2 * data_sites - 1);

    site_kill(w, 0);
    promote_under_glass(w);
    if (coordd_down)
        simnode_crash(w->nodes[1]);
    site_start(w, seed % 3 == 0 ? (site_id)data_sites : 0);
    EXPECT(w, stays_closed(w, seed % 3 == 1 ? 0 : 3 * TTL_US));
    site_start(w, seed % 3 == 0 ? 0 : (site_id)data_sites);
    choose_and_end(w, seed % 2);
}

TEST(a_primary_that_reboots_beside_a_stand_in_acknowledges_nothing)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        reboot(seed, 2, false);
        reboot(seed, 2, true);
        reboot(seed, 3, seed > 3);
    }
}

TEST(a_stand_in_that_has_stopped_before_the_majority_is_back_is_remembered)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 3);
        site_kill(w, 0);
        promote_under_glass(w);
        server_kill(&service(w)->servers[1]);
        world_run(w, TTL_US);
        site_start(w, 0);
        EXPECT(w, stays_closed(w, 4 * TTL_US) && reported(w));
        EXPECT(w, !rival_is_open(w->nodes[0]->node.state, world_service(service(w)), 1));
        server_start_with_broken_glass(&service(w)->servers[1]);
        choose_and_end(w, seed % 2);
    }
}

TEST(a_stand_in_whose_node_has_restarted_too_is_found_by_its_directory)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 3);
        site_kill(w, 0);
        promote_under_glass(w);
        site_kill(w, 1);
        site_start(w, 1);
        server_kill(&service(w)->servers[1]);
        service(w)->servers[1].glass_file = true;
        site_start(w, 0);
        EXPECT(w, stays_closed(w, 4 * TTL_US) && reported(w));
        EXPECT(w, !rival_is_open(w->nodes[0]->node.state, world_service(service(w)), 1));
        server_start_with_broken_glass(&service(w)->servers[1]);
        choose_and_end(w, seed % 2);
    }
}

TEST(a_stand_in_that_lets_no_probe_in_is_found_by_its_guard_and_not_forgotten)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 3);
        struct server *stand_in = &service(w)->servers[1];
        stand_in->refuses_probes = true;
        site_kill(w, 0);
        promote_under_glass(w);
        site_start(w, 0);
        EXPECT(w, stays_closed(w, 4 * TTL_US) && reported(w));
        server_kill(stand_in);
        server_start(stand_in);
        EXPECT(w, stays_closed(w, 4 * TTL_US) && reported(w));
        stand_in->refuses_probes = false;
        server_kill(stand_in);
        server_start_with_broken_glass(stand_in);
        choose_and_end(w, seed % 2);
    }
}

/* Its node has seen no entry since the cut, so only its own clock tells that the primary was away. */
TEST(a_primary_that_finds_the_stand_in_before_a_leader_acknowledges_nothing)
{
    for (uint64_t seed = 1; seed <= 20 * CASES; seed++) { /* in most, another rule holds the renewal back too */
        struct world *w = begin(seed, 2, 3);

        if (seed % 3 != 0) { /* as the leader it appends a renewal that is committed only after the cut */
            world_run(w, 2 * TTL_US);
            command_clear(w->scratch, COMMAND_LEAD);
            w->scratch->lead.node = w->nodes[0]->id;
            (void)world_operator(w);
            world_run(w, 4 * TTL_US);
            EXPECT(w, simnode_leads(w->nodes[0]));
        }
        net_partition(&w->net, 1u << 0, true);
        promote_under_glass(w);
        simnode_crash(w->nodes[1]);
        net_heal(&w->net);
        EXPECT(w, stays_closed(w, 2 * TTL_US));
        site_start(w, 2);
        choose_and_end(w, seed % 2);
    }
}

/* The primary's node is dead, so only the canaries of the others show that its server writes without a lease. */
TEST(an_expiry_proves_nothing_once_a_write_was_seen_after_it)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world_options options = world_options_default();
        struct world *w = boot(create_with(seed, &options));

        service(w)->servers[0].hides_glass = true;
        simnode_crash(w->nodes[0]);
        server_kill(&service(w)->servers[0]);
        server_start_with_broken_glass(&service(w)->servers[0]);
        world_run(w, 2 * TTL_US);
        EXPECT(w, service_vetoed(world_service(service(w))));
        site_kill(w, 0);
        world_run(w, 5 * TTL_US);
        EXPECT(w, service(w)->primary == 0 && service(w)->operation_state == OPERATION_RUNNING);
        end(w);
    }
}

static bool standby_knows_the_expiry(struct world *w)
{
    return certificate_expiry_is_proof(&w->nodes[1]->node.state->services[0].lease);
}

/* Either the glass shows and the lease has not expired yet, or only the writes after the expiry show. */
TEST(what_the_standbys_node_has_seen_without_a_leader_is_told_later)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world_options options = world_options_default();
        struct world *w = boot(create_with(seed, &options));
        struct server *primary = &service(w)->servers[0];

        primary->hides_glass = seed % 2 == 0;
        simnode_crash(w->nodes[0]);
        EXPECT(w, !primary->hides_glass || world_run_until(w, standby_knows_the_expiry, 5 * TTL_US));
        site_kill(w, 2);
        server_kill(primary);
        server_start_with_broken_glass(primary);
        world_run(w, 2 * TTL_US);
        site_kill(w, 0);
        world_run(w, AWAY_US);
        site_start(w, 2);
        world_run(w, 5 * TTL_US);
        EXPECT(w, service(w)->primary == 0 && lease_ended(&world_service(service(w))->lease));
        EXPECT(w, !certificate_any(&world_service(service(w))->proof, &world_service(service(w))->lease, NULL));
        end(w);
    }
}

TEST(a_node_that_was_away_does_not_tell_of_glass_that_was_mended)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world_options options = world_options_default();
        struct world *w = boot(create_with(seed, &options));
        struct server *primary = &service(w)->servers[0];
        uint64_t told_index;

        site_kill(w, 1);
        simnode_crash(w->nodes[0]);
        server_kill(primary);
        server_start_with_broken_glass(primary);
        world_run(w, 2 * TTL_US);
        site_pause(w, 2, true);
        simnode_start(w->nodes[0]);
        site_start(w, 1);
        world_run(w, AWAY_US);
        people_set(service(w), SERVICE_PAUSE);
        world_run(w, TTL_US);
        server_kill(primary);
        server_start(primary);
        world_run(w, 2 * TTL_US);
        people_set(service(w), SERVICE_RESUME);
        world_run(w, 2 * TTL_US);
        told_index = world_service(service(w))->glass_index;
        EXPECT(w, told_index != 0 && world_service(service(w))->lease.enforcement.enforcing);
        site_pause(w, 2, false);
        world_run(w, 4 * TTL_US);
        EXPECT(w, world_service(service(w))->glass_index == told_index);
        end(w);
    }
}

TEST(a_primary_that_renews_first_is_closed_within_a_ttl_of_the_report)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 3);
        net_partition(&w->net, 1u << 1, true);
        promote_under_glass(w);
        site_start(w, 2);
        if (seed % 3 != 0) /* otherwise the renewal and the report race */
            EXPECT(w, !stays_closed(w, sim_between(w->sim, 3 * TTL_US, 50 * SIM_US_PER_S)));
        net_heal(&w->net);
        EXPECT(w, world_run_until(w, reported, 3 * TTL_US));
        world_run(w, TTL_US);
        choose_and_end(w, seed % 2);
    }
}

TEST(a_node_that_finds_a_stand_in_gives_no_promise)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 5);
        service(w)->servers[1].firewalled = true; /* the primary's node does not find it */
        promote_under_glass(w);
        EXPECT(w, server_passes(&service(w)->servers[0]));
        world_run(w, TTL_US);
        EXPECT(w, stays_closed(w, 2 * TTL_US));
        site_start(w, 2);
        EXPECT(w, world_run_until(w, reported, 3 * TTL_US));
        world_run(w, TTL_US);
        choose_and_end(w, seed % 2);
    }
}

TEST(the_node_of_a_closed_primary_advises_no_broken_glass_beside_a_stand_in)
{
    struct world *w = begin(1, 2, 5);
    struct api_judgement said;

    promote_under_glass(w);
    world_run(w, 2 * TTL_US);
    said = status_at(w->nodes[0], 0);
    assert_non_null(strstr(said.summary, "another site's server has been promoted"));
    assert_non_null(strstr(said.way_out, "do not break the glass here"));
    site_start(w, 2);
    choose_and_end(w, 1);
}

static bool acts(struct world *w)
{
    return node_acts(&w->nodes[0]->node);
}

TEST(a_dead_standby_delays_a_returning_primary_only_for_the_first_reads)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 3);
        site_kill(w, 0);
        site_kill(w, 1);
        world_run(w, AWAY_US);
        site_start(w, 0);
        site_start(w, 2);
        EXPECT(w, world_run_until(w, acts, AWAY_US));
        EXPECT(w, world_run_until(w, world_settled, FIRST_READS_US + TTL_US / 2));
        end(w);
    }
}

TEST(a_primary_that_reboots_waits_for_a_slow_first_read)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed, 2, 3);
        site_kill(w, 0);
        promote_under_glass(w);
        simnode_crash(w->nodes[1]);
        bool busy = seed % 4 < 2; /* the server is there, and the node has many others to log in at */
        service(w)->servers[1].firewalled = true;
        service(w)->servers[1].logins_wait = busy;
        site_start(w, 0);
        if (busy) {
            world_run(w, FIRST_READS_US); /* the network comes back after the first reads have failed */
            service(w)->servers[1].firewalled = false;
        }
        site_start(w, 2);
        EXPECT(w, world_run_until(w, acts, AWAY_US) &&
                      stays_closed(w, busy ? 10 * FIRST_READS_US : FIRST_READS_US * 2 / 3));
        service(w)->servers[1].firewalled = service(w)->servers[1].logins_wait = false;
        choose_and_end(w, seed % 2);
    }
}

TEST(a_primary_that_reboots_waits_for_a_silent_resolver)
{
    struct world *w = begin(1, 2, 3);

    site_kill(w, 0);
    promote_under_glass(w);
    simnode_crash(w->nodes[1]);
    service(w)->servers[1].unresolved = true;
    site_start(w, 0);
    site_start(w, 2);
    EXPECT(w, world_run_until(w, acts, AWAY_US) && stays_closed(w, FIRST_READS_US + SIM_US_PER_S));
    service(w)->servers[1].unresolved = false;
    choose_and_end(w, 0);
}

/* No log is restored here. The standby is made to look as it would after `lost_epochs` grants that the log lacks. */
static struct world *return_beside_a_promoted_standby(uint64_t seed, epoch_t lost_epochs)
{
    struct world *w = begin(seed, 2, 3);

    site_kill(w, 0);
    simnode_crash(w->nodes[1]);
    world_run(w, AWAY_US);
    server_promote(&service(w)->servers[1], 0);
    service(w)->servers[1].wal.canary_epoch += lost_epochs;
    site_start(w, 0);
    world_run(w, seed % 2 == 0 ? 0 : TTL_US);
    site_start(w, 2);
    return w;
}

TEST(a_forgotten_move_keeps_the_primary_closed_and_a_promotion_by_mistake_does_not)
{
    for (uint64_t seed = 1; seed <= 4 * CASES; seed++) {
        struct world *w = return_beside_a_promoted_standby(seed, 3);

        choose_and_end(w, seed / 2 % 2);
        w = return_beside_a_promoted_standby(seed, 0);
        EXPECT(w, !stays_closed(w, 4 * TTL_US) && !reported(w));
        end(w);
    }
}

TEST(a_primary_that_has_served_beside_a_forgotten_move_opens_again_after_an_absence)
{
    struct world *w = begin(1, 2, 3);

    site_start(w, 2);
    simnode_crash(w->nodes[1]);
    server_promote(&service(w)->servers[1], 0);
    service(w)->servers[1].wal.canary_epoch += 3;
    world_run(w, AWAY_US);
    site_kill(w, 0);
    world_run(w, AWAY_US);
    site_start(w, 0);
    EXPECT(w, !stays_closed(w, 4 * TTL_US) && !reported(w));
    end(w);
}
