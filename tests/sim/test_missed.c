/* A standby receives nothing for longer than max_lag_seconds, 10 s, and then the primary is lost. The log and the standby's node both count that time, and in
 * most seeds one makes up for the other. Here only one count can know. Five nodes: site 2 has three witnesses. */
#include "core/standby.h"
#include "node/node_parts.h"
#include "tests/sim/faults_internal.h"
#include "tests/sim/scenario.h"
#include "tests/sim/status_check.h"

#define CASES 3
#define TOO_LONG_US (15 * SIM_US_PER_S)

static struct world *begin(uint64_t seed)
{
    struct world_options options = world_options_default();

    options.node_count = 5;
    return boot(create_with(seed, &options));
}

static void cut_primary_from(struct world *w, unsigned host)
{
    net_cut(&w->net, 0, host, true);
    net_cut(&w->net, host, 0, true);
}

static void lose_primary_after(struct world *w, int64_t span_us, bool replaced)
{
    world_run(w, span_us);
    site_kill(w, 0);
    site_start(w, 1);
    site_start(w, 2);
    world_run(w, 10 * SIM_US_PER_S);
    if ((service(w)->primary == 1) != replaced)
        sim_fail(w->sim, "the primary is site %u", service(w)->primary);
    if (!replaced && standby_ready(world_service(service(w)), 1, state_member_slot(world_state(w), w->nodes[1]->id)))
        sim_fail(w->sim, "the standby is still ready");
    end(w);
}

/* After a long time without a leader, a failover waits for a primary whose node has not been heard since. This node lives, so only the lag can hold it up. */
static void lose_server_after(struct world *w, int64_t span_us, bool replaced)
{
    world_run(w, span_us);
    server_kill(&service(w)->servers[0]);
    service(w)->servers[0].switched_off = true;
    site_start(w, 2);
    world_run(w, 2 * SIM_US_PER_S);
    if (world_service(service(w))->paused)
        people_set(service(w), SERVICE_RESUME);
    lose_primary_after(w, 5 * SIM_US_PER_S, replaced);
}

TEST(the_silence_before_the_stream_is_given_up_counts)
{
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w = begin(seed);
        bool within = seed > CASES;
        cut_primary_from(w, 1);
        lose_primary_after(w, (within ? 9000 : 11500) * SIM_US_PER_MS, within);
    }
}

/* As when the link is back for a moment, or a frozen standby wakes and reads what was left in its socket. */
TEST(a_little_old_wal_does_not_end_the_count)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed);
        struct server *standby = &service(w)->servers[1];
        struct wal late;

        cut_primary_from(w, 1);
        world_run(w, SIM_US_PER_S);
        late = service(w)->servers[0].wal;
        world_run(w, TOO_LONG_US);
        standby->wal = late;
        standby->streamed_us = server_now_us(standby);
        lose_primary_after(w, 3 * SIM_US_PER_S, false);
    }
}

TEST(the_time_on_promises_counts)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed);
        site_kill(w, 2);
        service(w)->servers[0].firewalled = true;
        lose_server_after(w, TOO_LONG_US, false);
    }
}

static void restart_standbys_node(struct world *w)
{
    for (unsigned restart = 0; restart < 2; restart++) { /* the second life does not get to act */
        simnode_crash(w->nodes[1]);
        simnode_start(w->nodes[1]);
        world_run(w, SIM_US_PER_S);
    }
    site_start(w, 2);
}

TEST(a_restart_without_a_leader_does_not_forget_that_time)
{
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w = begin(seed);
        struct server *primary = &service(w)->servers[0];
        bool within = seed > CASES;

        site_kill(w, 2);
        primary->firewalled = true;
        world_run(w, within ? 7 * SIM_US_PER_S : TOO_LONG_US);
        server_kill(primary);
        primary->switched_off = true;
        restart_standbys_node(w);
        world_run(w, TOO_LONG_US);
        if (within && w->nodes[1]->missed_text[0] != '\0')
            sim_fail(w->sim, "the new primary's node still keeps %s", w->nodes[1]->missed_text);
        lose_primary_after(w, 0, within);
    }
}

/* Each of the two times is within the limit. The primary closes when the restarted node no longer promises, and opens again under the new leader. */
TEST(the_times_before_and_after_a_restart_add_up)
{
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w = begin(seed);

        if (seed > CASES) /* the node restarts before it has noticed that the stream has ended */
            w->options.silence_us = SIGHT_NO_WAL_US;
        site_kill(w, 2);
        service(w)->servers[0].firewalled = true;
        world_run(w, 8 * SIM_US_PER_S);
        restart_standbys_node(w);
        lose_primary_after(w, 7 * SIM_US_PER_S, false);
    }
}

static void trickle(struct world *w, unsigned seconds)
{
    struct server *standby = &service(w)->servers[1];

    standby->lagging = true;
    for (unsigned i = 0; i < seconds; i++) {
        world_run(w, SIM_US_PER_S);
        standby->wal.lsn++;
        standby->streamed_us = server_now_us(standby);
    }
}

/* The primary's node dies, so its server is closed and takes no canary. Its WAL trickles on. */
TEST(nor_does_a_restart_forget_a_lag_that_the_node_could_not_report)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed);

        site_kill(w, 2);
        trickle(w, 20);
        simnode_crash(w->nodes[0]);
        trickle(w, 3);
        restart_standbys_node(w);
        trickle(w, 5);
        simnode_start(w->nodes[0]); /* else the failover would wait for a site that may be booting */
        server_kill(&service(w)->servers[0]);
        service(w)->servers[0].switched_off = true;
        lose_primary_after(w, 5 * SIM_US_PER_S, false);
    }
}

TEST(a_pause_without_a_leader_counts)
{
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w = begin(seed);
        people_set(service(w), SERVICE_PAUSE);
        world_run(w, 2 * SIM_US_PER_S);
        if (seed > CASES) { /* the lease ends first, so the log cannot tell later that there was no leader */
            simnode_crash(w->nodes[0]);
            world_run(w, 5 * SIM_US_PER_S);
        }
        site_kill(w, 2);
        cut_primary_from(w, 1);
        lose_primary_after(w, TOO_LONG_US, false);
    }
}

/* In half of the seeds the primary crashes before it can renew. */
TEST(a_pause_without_a_leader_counts_although_the_standbys_node_is_lost)
{
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w = begin(seed);
        people_set(service(w), SERVICE_PAUSE);
        world_run(w, 2 * SIM_US_PER_S);
        site_kill(w, 1);
        site_kill(w, 2);
        world_run(w, TOO_LONG_US);
        if (seed > CASES)
            server_kill(&service(w)->servers[0]);
        site_start(w, 2);
        world_run(w, 4 * SIM_US_PER_S);
        if (seed <= CASES)
            people_set(service(w), SERVICE_RESUME);
        lose_primary_after(w, 2 * SIM_US_PER_S, false);
    }
}

TEST(the_log_counts_while_the_standbys_node_is_down)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed);
        site_kill(w, 1);
        lose_primary_after(w, TOO_LONG_US, false);
    }
}

/* From now on the standby's node hands the renewals on. They carry no new position. */
static struct world *begin_handing_on(uint64_t seed)
{
    struct world *w = begin(seed);

    command_clear(w->scratch, COMMAND_LEAD); /* else the lead would go to the node that hands them on */
    w->scratch->lead.node = w->nodes[2]->id;
    (void)world_operator(w);
    world_run(w, 5 * SIM_US_PER_S);
    for (unsigned host = 2; host < 5; host++)
        cut_primary_from(w, host);
    return w;
}

/* The standby's node forgets its count again and again, as with a disk that takes no file. */
TEST(the_log_counts_renewals_that_are_handed_on)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin_handing_on(seed);

        service(w)->servers[0].firewalled = true;
        for (unsigned restart = 0; restart < 3; restart++) {
            world_run(w, 5 * SIM_US_PER_S);
            simnode_crash(w->nodes[1]);
            w->nodes[1]->missed_text[0] = '\0';
            simnode_start(w->nodes[1]);
        }
        lose_primary_after(w, 5 * SIM_US_PER_S, false);
    }
}

/* The node starts when the stream has just fallen silent, so it never sees the WAL position rise. */
TEST(the_silence_counts_from_the_first_read)
{
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w = begin_handing_on(seed);
        bool within = seed > CASES;

        w->options.silence_us = SIGHT_NO_WAL_US;
        world_run(w, 3 * SIM_US_PER_S);
        service(w)->servers[0].firewalled = true;
        simnode_crash(w->nodes[1]);
        simnode_start(w->nodes[1]);
        world_run(w, within ? 5 * SIM_US_PER_S : TOO_LONG_US);
        /* The positions that are told with the renewals would make up for the count. */
        if (!within && w->nodes[1]->node.services[0].missed_us <= SIGHT_NO_WAL_US)
            sim_fail(w->sim, "the silence is not counted");
        lose_primary_after(w, 0, within);
    }
}

enum no_position { ON_PROMISES, HANDED_ON, IN_A_PAUSE, NO_POSITION_COUNT };

/* The standby's node last saw it stream, and no renewal tells the log how far the primary has come. */
static void starve_unread(uint64_t seed, enum no_position how, bool within)
{
    struct world *w = how == HANDED_ON ? begin_handing_on(seed) : begin(seed);

    if (how == IN_A_PAUSE)
        people_set(service(w), SERVICE_PAUSE);
    world_run(w, 2 * SIM_US_PER_S);
    service(w)->servers[1].refuses_probes = true;
    if (how != HANDED_ON)
        site_kill(w, 2);
    if (how == IN_A_PAUSE)
        cut_primary_from(w, 1);
    service(w)->servers[0].firewalled = true;
    lose_server_after(w, within ? 5 * SIM_US_PER_S : TOO_LONG_US, within);
}

/* The standby streams all the time, and its node writes no canary. */
TEST(a_trickle_of_wal_does_not_hide_the_lag_while_the_log_gets_no_position)
{
    for (uint64_t seed = 1; seed <= 4 * CASES; seed++) {
        bool handed_on = seed % 2 == 0, within = seed > 2 * CASES;
        struct world *w = handed_on ? begin_handing_on(seed) : begin(seed);

        world_run(w, 2 * SIM_US_PER_S);
        if (!handed_on)
            site_kill(w, 2);
        service(w)->servers[0].firewalled = true;
        trickle(w, within ? 7 : 15);
        lose_server_after(w, 0, within);
    }
}

TEST(a_standby_that_no_probe_reads_is_not_taken_to_stream_for_ever)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        starve_unread(seed, ON_PROMISES, true);
        starve_unread(seed, HANDED_ON, true);
        for (enum no_position how = 0; how < NO_POSITION_COUNT; how++)
            starve_unread(seed, how, false);
    }
}

/* The standby streams all the time. A synchronous primary acknowledges nothing that its partner lacks, so for that one nothing counts. */
TEST(a_read_that_finds_it_streaming_ends_that_doubt_and_a_partner_is_not_doubted)
{
    struct world_options options = world_options_default();

    options.node_count = 5;
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        bool is_partner = seed > CASES;
        struct world *w;

        options.replication = is_partner ? REPLICATION_SYNC : REPLICATION_ASYNC;
        w = boot(create_with(seed, &options));
        world_run(w, 5 * SIM_US_PER_S);
        service(w)->servers[1].refuses_probes = true;
        site_kill(w, 2);
        world_run(w, TOO_LONG_US);
        if (node_missed_too_much(&w->nodes[1]->node, 0) == is_partner)
            sim_fail(w->sim, "the standby is %s", is_partner ? "doubted, though it is the partner" : "not doubted");
        site_start(w, 2);
        service(w)->servers[1].refuses_probes = false;
        lose_primary_after(w, 5 * SIM_US_PER_S, true);
    }
}

/* The node applies the last renewals only when a leader is back. They are not from that time. */
TEST(the_wait_of_a_restarted_node_for_a_leader_is_not_missed)
{
    struct world_options options = world_options_default();

    options.max_lag_ms = 5000;
    options.snapshot_threshold = 20; /* it probes what its snapshot names */
    for (uint64_t seed = 1; seed <= 2 * CASES; seed++) {
        struct world *w;

        options.silence_us = seed > CASES ? SIGHT_NO_WAL_US : 2 * SIM_US_PER_S;
        w = boot(create_with(seed, &options));
        world_run(w, TOO_LONG_US);
        simnode_crash(w->nodes[1]);
        world_run(w, SIM_US_PER_S);
        site_kill(w, 0);
        site_kill(w, 2);
        simnode_start(w->nodes[1]);
        world_run(w, 8 * SIM_US_PER_S);
        site_start(w, 2);
        world_run(w, TOO_LONG_US);
        if (node_missed_too_much(&w->nodes[1]->node, 0))
            sim_fail(w->sim, "the standby has missed too much, though nothing was written");
        end(w);
    }
}

/* Renewals that are handed on carry no new position, so the far standby seems to have everything, and its keepalives go on. Sites 0 to 2 have servers. */
TEST(keepalives_from_another_standby_do_not_hide_a_gap)
{
    struct world_options options = world_options_default();

    options.data_sites = 3;
    options.node_count = 5;
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = boot(create_with(seed, &options));

        server_point_at(&service(w)->servers[2], 1);
        command_clear(w->scratch, COMMAND_LEAD);
        w->scratch->lead.node = w->nodes[3]->id;
        (void)world_operator(w);
        world_run(w, 5 * SIM_US_PER_S);
        cut_primary_from(w, 3);
        cut_primary_from(w, 4);
        world_run(w, 3 * SIM_US_PER_S);
        service(w)->servers[0].firewalled = true;
        world_run(w, 4 * TOO_LONG_US);
        if (standby_receives(world_state(w), world_service(service(w)), 2))
            sim_fail(w->sim, "the far standby counts as receiving");
        site_kill(w, 0);
        world_run(w, 10 * SIM_US_PER_S);
        if (service(w)->primary != 0)
            sim_fail(w->sim, "the primary is site %u", service(w)->primary);
        end(w);
    }
}

/* It streams, so no lag would ever lead to its rejoin. */
TEST(a_primary_that_was_made_a_standby_of_a_third_server_follows_its_successor)
{
    struct world_options options = world_options_default();

    options.data_sites = 3;
    options.node_count = 5;
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = boot(create_with(seed, &options));
        struct server *old = &service(w)->servers[0];

        w->faults_last = true; /* each rejoin succeeds */
        site_kill(w, 0);
        world_run(w, TOO_LONG_US);
        server_rebuild(old, &service(w)->servers[2]);
        server_point_at(old, 2);
        site_start(w, 0);
        world_run(w, 3 * TOO_LONG_US);
        if (service(w)->primary != 1 || old->upstream != 1)
            sim_fail(w->sim, "the primary is site %u, and site 0 follows site %u", service(w)->primary, old->upstream);
        end(w);
    }
}

TEST(status_is_not_ok_while_a_standby_does_not_follow_the_new_primary)
{
    struct world_options options = world_options_default();
    struct api_judgement said;
    struct world *w;

    options.data_sites = 3;
    options.node_count = 5;
    options.no_rejoin = true;
    w = boot(create_with(1, &options));
    server_kill(&service(w)->servers[0]);
    service(w)->servers[0].switched_off = true;
    world_run(w, 3 * SIM_US_PER_S);
    server_rebuild(&service(w)->servers[0], &service(w)->servers[1]);
    world_run(w, 4 * SIM_US_PER_S);
    said = status_at(w->nodes[1], 0);
    assert_says(said.summary, "site-c does not stream from the new primary yet");
    assert_int_equal(said.health, API_WARNING);
    end(w);
}

enum glass_end { CRASHES, CRASHES_WITH_ITS_NODE, RESTARTS_WHOLE, RENEWS, GLASS_ENDS };

/* The other sites are lost, and a person breaks the glass at the primary. */
static void write_under_glass(uint64_t seed, enum glass_end then)
{
    struct world *w = begin(seed);
    struct server *primary = &service(w)->servers[0];

    site_kill(w, 1);
    site_kill(w, 2);
    server_kill(primary);
    server_start_with_broken_glass(primary);
    world_run(w, TOO_LONG_US);
    if (then != RENEWS)
        server_kill(primary);
    primary->switched_off = then <= CRASHES_WITH_ITS_NODE;
    primary->glass_file = then == CRASHES_WITH_ITS_NODE;
    if (then == CRASHES_WITH_ITS_NODE) {
        simnode_crash(w->nodes[0]);
        simnode_start(w->nodes[0]);
    }
    if (then == RESTARTS_WHOLE)
        server_start(primary);
    world_run(w, 3 * SIM_US_PER_S);
    site_start(w, 2);
    lose_primary_after(w, 6 * SIM_US_PER_S, false);
}

TEST(the_time_under_broken_glass_counts_however_it_ends)
{
    for (uint64_t seed = 1; seed <= CASES * GLASS_ENDS; seed++)
        write_under_glass(seed, (enum glass_end)(seed % GLASS_ENDS));
}

static bool holder_is_heard(struct world *w)
{
    return state_heard(world_state(w), w->nodes[0]->id);
}

/* The others are back first, and their failover waits only until the primary's node is heard. */
TEST(a_node_that_returns_tells_of_broken_glass_before_it_is_heard)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed);
        struct server *primary = &service(w)->servers[0];
        site_kill(w, 1);
        site_kill(w, 2);
        simnode_crash(w->nodes[0]);
        server_kill(primary);
        server_start_with_broken_glass(primary);
        world_run(w, TOO_LONG_US);
        server_kill(primary);
        primary->switched_off = primary->glass_file = true;
        site_start(w, 1);
        site_start(w, 2);
        world_run(w, 8 * SIM_US_PER_S);
        simnode_start(w->nodes[0]);
        node_glass_searched(&w->nodes[0]->node, GLASS_SOUGHT);
        world_run(w, 2 * SIM_US_PER_S); /* a slow disk */
        node_glass_searched(&w->nodes[0]->node, GLASS_FOUND);
        if (!world_run_until(w, holder_is_heard, 6 * SIM_US_PER_S) ||
            world_service(service(w))->lease.enforcement.enforcing)
            sim_fail(w->sim, "the node is not heard, or is heard before it has told");
        world_run(w, 6 * SIM_US_PER_S);
        if (world_service(service(w))->operation.id != 0 || !holder_is_heard(w))
            sim_fail(w->sim, "a failover has begun, or the node is not heard");
        lose_primary_after(w, 0, false);
    }
}

static bool standby_is_rejoined(struct world *w)
{
    return w->nodes[1]->node.services[0].rejoin >= REJOIN_ANNOUNCED;
}

/* The log counts the node's absence as time without WAL. A rejoin would end "in sync". */
TEST(a_standby_whose_node_was_away_is_rejoined_only_when_that_node_has_seen_it_stuck)
{
    for (uint64_t seed = 1; seed <= CASES; seed++) {
        struct world *w = begin(seed);

        simnode_crash(w->nodes[1]);
        world_run(w, 70 * SIM_US_PER_S);
        service(w)->servers[1].logins_wait = true;
        simnode_start(w->nodes[1]);
        if (world_run_until(w, standby_is_rejoined, 10 * SIM_US_PER_S))
            sim_fail(w->sim, "it is rejoined before its node has read it");
        service(w)->servers[1].severed = true;
        world_run(w, 5 * SIM_US_PER_S);
        service(w)->servers[1].logins_wait = false;
        if (world_run_until(w, standby_is_rejoined, 5 * SIM_US_PER_S))
            sim_fail(w->sim, "it is rejoined on its first reads");
        if (!world_run_until(w, standby_is_rejoined, 10 * SIM_US_PER_S))
            sim_fail(w->sim, "it is not rejoined although it stands still");
        w->faults_last = true; /* the rejoin succeeds */
        world_run(w, 30 * SIM_US_PER_S);
        if (w->nodes[1]->node.services[0].stuck_from_us != 0)
            sim_fail(w->sim, "the next time, one read would be enough");
        end(w);
    }
}
