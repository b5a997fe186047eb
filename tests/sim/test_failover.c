/* Failovers as sentences: one fault at a time, and what must, or must not, come of it. The instant checks of the world run in all of them. */
#include "raft/entry.h"
#include "tests/sim/scenario.h"

#define FAILOVER_MAX_US (20 * (int64_t)SIM_US_PER_S)

static struct world *begin_with(uint64_t seed, const struct world_options *options)
{
    return boot(create_with(seed, options));
}

static struct world *begin(uint64_t seed)
{
    struct world_options options = world_options_default();

    return begin_with(seed, &options);
}

static unsigned leader(const struct world *w)
{
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (simnode_leads(w->nodes[i]) && !w->nodes[i]->process.paused)
            return i;
    return w->options.node_count;
}

static bool has_leader(struct world *w)
{
    return leader(w) < w->options.node_count;
}

/* The service is at site 1, and the operation that brought it there is done. */
static bool moved(struct world *w)
{
    const struct service *svc = world_service(service(w));

    return service(w)->primary == 1 && svc->operation.state == OPERATION_DONE && world_settled(w) &&
           service(w)->dns.site == 1 && service(w)->servers[1].application && !service(w)->servers[1].in_recovery;
}

static void expect_moved_within(struct world *w, int64_t limit_us)
{
    if (!world_run_until(w, moved, limit_us))
        sim_fail(w->sim, "the service has not moved: operation %s, primary %u",
                 operation_state_word(world_service(service(w))->operation.state), service(w)->primary);
}

static void expect_moved(struct world *w)
{
    expect_moved_within(w, FAILOVER_MAX_US);
}

static void expect_untouched(struct world *w, int64_t span_us)
{
    world_run(w, span_us);
    if (world_operation_count(w) > 0 || service(w)->primary != 0)
        sim_fail(w->sim, "%u operations ran, the primary is site %u", (unsigned)world_operation_count(w),
                 service(w)->primary);
}

static void set(struct world *w, enum service_change change)
{
    command_clear(w->scratch, COMMAND_SERVICE_SET);
    w->scratch->service_set.service = 0;
    w->scratch->service_set.change = change;
    assert_true(world_operator(w));
    world_run(w, 3 * SIM_US_PER_S);
}

TEST(a_site_dies_and_the_service_moves)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        int64_t begun_us = w->sim->now_us;
        site_kill(w, 0);
        expect_moved(w);
        assert_true(w->sim->now_us - begun_us < 6 * SIM_US_PER_S);
        assert_int_equal(world_operation_count(w), 1);
        site_start(w, 0); /* the old primary by hand: its guard is closed */
        world_run(w, 10 * SIM_US_PER_S);
        assert_int_equal(service(w)->primary, 1);
        end(w);
    }
}

/* As after `members add` and `members remove`: at both sites the node beside the server comes second in the member list. */
TEST(a_node_without_the_server_leaves_the_lease_and_the_steps_to_the_one_beside_it)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.node_count = 5;
    w = create_with(1, &options);
    for (site_id site = 0; site < 2; site++) {
        w->nodes[site]->has_servers = false;
        w->nodes[3 + site]->site = site;
        w->nodes[3 + site]->has_servers = true;
    }
    (void)boot(w);
    site_kill(w, 0);
    expect_moved(w);
    end(w);
}

static bool is_promoted(struct world *w)
{
    return service(w)->primary == 1;
}

/* The standby's node wins some of these elections, and must not hand over to the witness in the middle of its count. */
TEST(when_the_leader_dies_with_the_site_the_lease_is_counted_once)
{
    unsigned led_by_standby = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);

        command_clear(w->scratch, COMMAND_LEAD);
        w->scratch->lead.node = world_state(w)->members[0].id;
        assert_true(world_operator(w));
        world_run(w, 5 * SIM_US_PER_S);
        assert_int_equal(leader(w), 0);
        site_kill(w, 0);
        assert_true(world_run_until(w, has_leader, FAILOVER_MAX_US));
        led_by_standby += leader(w) == 1;
        assert_true(world_run_until(w, is_promoted, (w->options.timing.ttl_ms + 500) * (int64_t)SIM_US_PER_MS));
        end(w);
    }
    assert_true(led_by_standby > 0);
}

TEST(a_frozen_site_goes_on_after_the_failover_and_acknowledges_nothing)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        uint64_t before;
        site_pause(w, 0, true);
        expect_moved(w);
        before = service(w)->servers[0].acknowledged_count;
        site_pause(w, 0, false);
        world_run(w, 20 * SIM_US_PER_S);
        assert_int_equal(service(w)->servers[0].acknowledged_count, before);
        end(w);
    }
}

TEST(a_site_that_is_cut_off_stops_before_the_other_starts)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        net_partition(&w->net, 1u << 0, true);
        expect_moved(w);
        net_heal(&w->net);
        world_run(w, 20 * SIM_US_PER_S);
        assert_int_equal(service(w)->primary, 1);
        end(w);
    }
}

TEST(postgresql_dies_alone_and_its_own_node_gives_the_proof)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        int64_t begun_us = w->sim->now_us;
        server_kill(&service(w)->servers[0]);
        service(w)->servers[0].half_written = true; /* its node does not get it up again */
        expect_moved(w);
        assert_true(w->sim->now_us - begun_us < 4 * SIM_US_PER_S);
        end(w);
    }
}

/* It lives longer each time than the next start is delayed. */
TEST(a_server_that_dies_every_minute_is_replaced)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.timing.local_grace_ms = 8000;
    w = begin_with(1, &options);
    for (unsigned i = 0; i < RESTARTS_MAX; i++) {
        server_kill(&service(w)->servers[0]);
        expect_untouched(w, 60 * SIM_US_PER_S);
    }
    server_kill(&service(w)->servers[0]);
    expect_moved(w);
    end(w);
}

/* One wrong digit in the configuration, then the right one again; and what is wrong there protects no site that dies. */
TEST(a_wrong_port_moves_nothing)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        w->options.first_port = SERVER_PORT + 1;
        assert_true(world_configure(w));
        expect_untouched(w, 30 * SIM_US_PER_S);
        assert_int_equal(world_service(service(w))->views[0].verdict, VERDICT_FAILED);
        if (seed % 2 == 0) {
            w->options.first_port = SERVER_PORT;
            assert_true(world_configure(w));
            expect_untouched(w, 5 * SIM_US_PER_S);
            assert_true(world_settled(w));
        }
        site_kill(w, 0);
        expect_moved(w);
        end(w);
    }
}

/* It lives, its lease is renewed, and it was reached there before: its clients are without it. */
TEST(a_server_that_nobody_reaches_any_more_is_replaced)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        service(w)->servers[0].port = 0;
        expect_moved(w);
        end(w);
    }
}

TEST(a_coordinator_that_dies_moves_nothing)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        for (unsigned i = 0; i < 10; i++) {
            unsigned victim = i % 2 == 0 ? leader(w) : (unsigned)sim_random(w->sim, 3);
            if (victim == 3)
                break;
            simnode_crash(w->nodes[victim]);
            world_run(w, 1500 * SIM_US_PER_MS);
            simnode_start(w->nodes[victim]);
            expect_untouched(w, 3 * SIM_US_PER_S);
        }
        expect_untouched(w, 10 * SIM_US_PER_S);
        assert_true(world_settled(w));
        end(w);
    }
}

TEST(the_primarys_coordinator_comes_back_in_time_and_nothing_moves)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        simnode_crash(w->nodes[0]);
        expect_untouched(w, 15 * SIM_US_PER_S);
        simnode_start(w->nodes[0]);
        expect_untouched(w, 20 * SIM_US_PER_S);
        assert_true(world_settled(w)); /* closed meanwhile, and open again */
        end(w);
    }
}

/* Its server answers all the time, and takes no writes. */
TEST(the_primarys_coordinator_stays_dead_and_the_service_moves)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        simnode_crash(w->nodes[0]);
        expect_moved_within(w, 25 * SIM_US_PER_S);
        assert_int_equal(world_operation_count(w), 1);
        simnode_start(w->nodes[0]);
        world_run(w, 20 * SIM_US_PER_S);
        assert_int_equal(service(w)->primary, 1);
        end(w);
    }
}

TEST(losing_the_witness_or_the_quorum_moves_nothing)
{
    struct world *w = begin(4);

    site_kill(w, 2);
    expect_untouched(w, 20 * SIM_US_PER_S);
    assert_true(world_settled(w));
    simnode_crash(w->nodes[1]);
    expect_untouched(w, 20 * SIM_US_PER_S);
    site_start(w, 2);
    simnode_start(w->nodes[1]);
    expect_untouched(w, 20 * SIM_US_PER_S);
    assert_true(world_settled(w));
    end(w);
}

TEST(paused_and_shadow_have_no_effect)
{
    struct world_options options = world_options_default();

    for (unsigned i = 0; i < 2; i++) {
        struct world *w;
        options.mode = i == 1 ? MODE_SHADOW : MODE_AUTO;
        w = begin_with(20 + i, &options);
        if (i == 0)
            set(w, SERVICE_PAUSE);
        site_kill(w, 0);
        expect_untouched(w, 30 * SIM_US_PER_S);
        assert_false(service(w)->servers[1].severed);
        assert_true(service(w)->servers[1].in_recovery);
        end(w);
    }
}

static bool waits_for_approval(struct world *w)
{
    return world_service(service(w))->operation.state == OPERATION_PROPOSED;
}

static void approve(struct world *w)
{
    command_clear(w->scratch, COMMAND_OPERATION_APPROVE);
    w->scratch->operation_approve.operation = world_service(service(w))->operation.id;
    assert_true(world_operator(w));
}

TEST(mode_propose_waits_for_approval)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.mode = MODE_PROPOSE;
    w = begin_with(5, &options);
    site_kill(w, 0);
    assert_true(world_run_until(w, waits_for_approval, FAILOVER_MAX_US));
    world_run(w, 10 * SIM_US_PER_S);
    assert_true(waits_for_approval(w));
    assert_false(service(w)->servers[1].severed);
    approve(w);
    expect_moved(w);
    end(w);
}

static bool waits_for_a_step(struct world *w)
{
    const struct operation *op = &world_service(service(w))->operation;
    unsigned open = 0, held = 0;

    for (unsigned i = 0; i < op->run_count; i++) {
        open += !run_ended(&op->runs[i]);
        held += run_held(&op->runs[i]);
    }
    return op->state == OPERATION_PROMOTED && held == 1 && open == 2; /* and the look at what it starts */
}

static bool others_are_ready(struct world *w)
{
    return world_service(service(w))->views[0].opinions[0].ready &&
           world_service(service(w))->views[1].verdict == VERDICT_UP;
}

/* The application of the last move is not started yet, for want of a person, when the next site dies. */
TEST(a_site_that_dies_is_proposed_while_a_step_waits_for_a_person)
{
    struct world_options options = world_options_default();

    options.mode = MODE_PROPOSE;
    options.ask = true;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin_with(seed, &options);
        operation_id first;

        site_kill(w, 0);
        assert_true(world_run_until(w, waits_for_approval, FAILOVER_MAX_US));
        approve(w);
        assert_true(world_run_until(w, waits_for_a_step, FAILOVER_MAX_US));
        first = world_service(service(w))->operation.id;
        site_start(w, 0);
        server_rebuild(&service(w)->servers[0], &service(w)->servers[1]);
        assert_true(world_run_until(w, others_are_ready, FAILOVER_MAX_US));
        site_kill(w, 1);
        assert_true(world_run_until(w, waits_for_approval, FAILOVER_MAX_US));
        assert_int_not_equal(world_service(service(w))->operation.id, first);
        assert_int_equal(world_service(service(w))->operation.to, 0);
        end(w);
    }
}

TEST(a_person_promotes_while_the_primary_lives)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(seed);
        command_clear(w->scratch, COMMAND_OPERATION_START);
        w->scratch->operation_start = (struct command_operation_start){ .service = 0,
                                                                        .kind = OPERATION_PROMOTE,
                                                                        .from = 0,
                                                                        .to = 1,
                                                                        .epoch = service(w)->epoch,
                                                                        .overrides = 1u << GATE_GAP };
        assert_true(world_operator(w));
        expect_moved(w);
        assert_int_equal(world_service(service(w))->operation.certificate, CERT_AGENT);
        assert_int_equal(service(w)->timelines[2].begin_lsn,
                         service(w)->servers[0].wal.lsn); /* nothing acknowledged is lost */
        end(w);
    }
}

TEST(an_aborted_operation_gives_the_right_back)
{
    struct world *w = begin(9);

    sim_process_pause(&service(w)->servers[1].process); /* its sever cannot end */
    command_clear(w->scratch, COMMAND_OPERATION_START);
    w->scratch->operation_start = (struct command_operation_start){ .service = 0,
                                                                    .kind = OPERATION_PROMOTE,
                                                                    .from = 0,
                                                                    .to = 1,
                                                                    .epoch = service(w)->epoch,
                                                                    .overrides = 1u << GATE_GAP };
    assert_true(world_operator(w));
    world_run(w, SIM_US_PER_S / 2); /* its node has not given it up yet: then the move would end by itself */
    assert_int_equal(world_service(service(w))->operation.state, OPERATION_RUNNING);
    command_clear(w->scratch, COMMAND_OPERATION_ABORT);
    w->scratch->operation_abort.operation = world_service(service(w))->operation.id;
    assert_true(world_operator(w));
    sim_process_resume(w->sim, &service(w)->servers[1].process);
    assert_true(world_run_until(w, world_settled, FAILOVER_MAX_US));
    assert_int_equal(service(w)->primary, 0);
    assert_int_equal(world_service(service(w))->operation.state, OPERATION_ABORTED);
    assert_false(service(w)->servers[1].severed);
    end(w);
}

static struct world_options region(void)
{
    struct world_options options = world_options_default();

    options.profile = PROFILE_REGION;
    options.timing = timing_of(PROFILE_REGION);
    return options;
}

/* Its ttl, hold_down and election are longer than the leader's fixed patience, after which it gives a failover up. */
TEST(the_profile_cautious_sits_out_a_minute_and_then_moves_the_service)
{
    struct world_options options = world_options_default();

    options.profile = PROFILE_CAUTIOUS;
    options.timing = timing_of(PROFILE_CAUTIOUS);
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct world *w = begin_with(seed, &options);

        site_kill(w, 0);
        expect_untouched(w, 60 * (int64_t)SIM_US_PER_S);
        site_start(w, 0);
        expect_untouched(w, 180 * (int64_t)SIM_US_PER_S);
        assert_true(world_settled(w));
        site_kill(w, 0);
        expect_untouched(w, options.timing.hold_down_ms * (int64_t)SIM_US_PER_MS);
        expect_moved_within(w, 60 * (int64_t)SIM_US_PER_S);
        end(w);
    }
}

TEST(thirty_percent_loss_for_five_minutes_moves_nothing)
{
    struct world_options options = region();

    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct world *w = begin_with(seed, &options);
        for (unsigned i = 0; i < 3; i++)
            for (unsigned j = 0; j < 3; j++)
                if (i != j)
                    w->net.links[i][j].loss_ppm = 300000;
        expect_untouched(w, 300 * (int64_t)SIM_US_PER_S);
        end(w);
    }
}

TEST(stalls_of_one_coordinator_move_nothing)
{
    struct world_options options = region();

    for (unsigned node = 0; node < 3; node++) {
        struct world *w = begin_with(30 + node, &options);
        for (unsigned i = 0; i < 75; i++) {
            simnode_pause(w->nodes[node]);
            world_run(w, 2 * SIM_US_PER_S);
            simnode_resume(w->nodes[node]);
            expect_untouched(w, 2 * SIM_US_PER_S);
        }
        assert_true(world_run_until(w, world_settled, FAILOVER_MAX_US));
        end(w);
    }
}

/* --- kill the leader after every entry --- */

struct killer {
    uint64_t first; /* entries from here on are counted: the site is dead */
    uint64_t after; /* which of them kills the leader; 0: none */
    uint64_t seen;
    bool due;
};

static void on_entry(struct world *w, uint64_t index, const struct command *command, const struct state *state)
{
    struct killer *k = w->test;

    (void)command;
    (void)state;
    if (index <= k->first)
        return;
    k->seen++;
    if (k->seen == k->after)
        k->due = true;
}

static bool due_or_moved(struct world *w)
{
    return ((struct killer *)w->test)->due || moved(w);
}

/* Returns how many entries there were from the death of the site to the end of the operation. */
static uint64_t failover_with_death_of_the_leader_after(uint64_t after, bool all)
{
    struct killer k = { .after = after };
    struct world *w = begin(7);

    k.first = w->applied_index;
    w->test = &k;
    w->on_entry = on_entry;
    site_kill(w, 0);
    (void)world_run_until(w, due_or_moved, FAILOVER_MAX_US);
    if (k.due) {
        unsigned first = all ? 1 : leader(w);
        unsigned last = all ? 2 : first;
        for (unsigned i = first; i <= last && i < 3; i++)
            simnode_crash(w->nodes[i]);
        world_run(w, 700 * SIM_US_PER_MS);
        for (unsigned i = 1; i < 3; i++)
            if (!w->nodes[i]->up)
                simnode_start(w->nodes[i]);
    }
    assert_true(world_run_until(w, has_leader, FAILOVER_MAX_US));
    /* Of a site that was not heard since a cold start nobody says that it is down before the grace is over. */
    expect_moved_within(w, all ? BOOT_GRACE_MS * 1000 + FAILOVER_MAX_US : FAILOVER_MAX_US);
    assert_int_equal(world_operation_count(w), 1);
    assert_int_equal(world_promoted_count(w), 1);
    for (unsigned i = 0; i < world_service(service(w))->operation.run_count; i++)
        assert_true(run_ended(&world_service(service(w))->operation.runs[i]));
    end(w);
    return k.seen;
}

TEST(the_leader_dies_after_every_entry_of_a_failover_and_the_end_is_the_same)
{
    uint64_t count = failover_with_death_of_the_leader_after(0, false);

    assert_true(count > 15);
    for (uint64_t after = 1; after <= count; after++)
        (void)failover_with_death_of_the_leader_after(after, false);
}

TEST(all_coordinators_restart_after_every_entry_of_a_failover_and_the_end_is_the_same)
{
    uint64_t count = failover_with_death_of_the_leader_after(0, true);

    assert_true(count > 10);
    for (uint64_t after = 1; after <= count; after++)
        (void)failover_with_death_of_the_leader_after(after, true);
}

static bool has_snapshot(struct world *w)
{
    return w->nodes[0]->disk.snapshot.index != 0;
}

/* That size is the metric coord_snapshot_bytes. */
TEST(a_node_knows_the_size_of_its_last_snapshot)
{
    struct world_options options = world_options_default();
    struct world *w;

    options.snapshot_threshold = 100;
    w = begin_with(1, &options);
    assert_int_equal(w->nodes[0]->node.snapshot_bytes, 0);
    assert_true(world_run_until(w, has_snapshot, 10 * FAILOVER_MAX_US));
    assert_int_equal(entry_frame_bytes(w->nodes[0]->node.snapshot_bytes), w->nodes[0]->disk.snapshot.size_bytes);
    end(w);
}
