/* Each gate says no for one reason, in words, and yes without it; which of them a person may override. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

#define BIT(gate) (1u << (gate))

static uint32_t automatic(struct core *k, site_id target)
{
    return gates_check(&k->state, APP, target, OPERATION_FAILOVER, 0, k->now_ms);
}

static uint32_t by_hand(struct core *k, site_id target)
{
    return gates_check(&k->state, APP, target, OPERATION_PROMOTE, 0, k->now_ms);
}

static void assert_reason(struct core *k, site_id target, enum gate gate, const char *part)
{
    struct sentence why = gates_say(&k->state, APP, target, BIT(gate), k->now_ms);

    if (strstr(why.text, part) == NULL)
        fail_msg("gate %s: \"%s\" does not say \"%s\"", gate_word(gate), why.text, part);
}

/* Both ways of starting hear this no, and a person may or may not override it. */
static void assert_no(struct core *k, enum gate gate, const char *part)
{
    bool lifted = (GATES_OVERRIDABLE >> gate & 1) != 0;

    assert_int_equal(automatic(k, B) & BIT(gate), BIT(gate));
    assert_int_equal(by_hand(k, B) & BIT(gate), BIT(gate));
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_PROMOTE, BIT(gate), k->now_ms) & BIT(gate),
                     lifted ? 0 : BIT(gate));
    assert_reason(k, B, gate, part);
}

/* Only an automatic start hears this no. */
static void assert_automatic_no(struct core *k, enum gate gate, const char *part)
{
    assert_int_equal(automatic(k, B) & BIT(gate), BIT(gate));
    assert_int_equal(by_hand(k, B) & BIT(gate), 0);
    assert_reason(k, B, gate, part);
}

TEST_ON(every_gate_says_yes_when_the_primary_is_lost, struct core *k)
{
    core_lose_a(k);
    assert_int_equal(automatic(k, B), 0);
    assert_int_equal(by_hand(k, B), 0);
}

TEST_ON(only_an_armed_service_is_moved, struct core *k)
{
    core_app(k)->armed = false;
    assert_no(k, GATE_ARMED, "coordctl arm app");
    assert_false(GATES_OVERRIDABLE >> GATE_ARMED & 1);
}

TEST_ON(a_paused_service_is_not_moved, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_no(k, GATE_PAUSED, "coordctl resume app");
}

TEST_ON(the_longest_pause_leaves_room_for_the_command_that_ends_it, struct core *k)
{
    struct command *c = core_command(k, COMMAND_SERVICE_SET);

    text_set(core_app(k)->config.name, NAME_MAX_BYTES, "%0*d", NAME_MAX_BYTES - 1, 7);
    c->service_set = (struct command_service_set){ APP, SERVICE_PAUSE, UINT32_MAX, "" };
    memset(c->who, 'w', WHO_MAX_BYTES - 1);
    memset(c->service_set.reason, 'r', DETAIL_MAX_BYTES - 1);
    assert_accepted(core_apply(k), k);
    core_command(k, COMMAND_GATES_NOTED)->gates_noted = (struct command_gates_noted){ APP, B, BIT(GATE_PAUSED) };
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_GATE, "07)"));
}

TEST_ON(the_target_is_another_eligible_site, struct core *k)
{
    assert_int_equal(automatic(k, A) & BIT(GATE_TARGET), BIT(GATE_TARGET));
    assert_reason(k, A, GATE_TARGET, "the primary already");
    assert_int_equal(automatic(k, C) & BIT(GATE_TARGET), BIT(GATE_TARGET));
    assert_reason(k, C, GATE_TARGET, "no site of the service");
    assert_int_equal(by_hand(k, SITE_NONE) & BIT(GATE_TARGET), BIT(GATE_TARGET));
    assert_false(GATES_OVERRIDABLE >> GATE_TARGET & 1);
}

TEST_ON(the_target_has_a_node_in_contact, struct core *k)
{
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_no(k, GATE_TARGET, "not in contact");
}

TEST_ON(the_target_has_a_standby_that_answers, struct core *k)
{
    uint32_t forced = BIT(GATE_STANDBY);

    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 1), k);
    assert_int_equal(automatic(k, B) & BIT(GATE_STANDBY), BIT(GATE_STANDBY));
    assert_reason(k, B, GATE_STANDBY, "no standby answers at site-b (standby, failed): start PostgreSQL there");
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_PROMOTE, forced, k->now_ms) & forced, forced);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_PRIMARY, 1), k);
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_PROMOTE, forced, k->now_ms) & forced, forced);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_UNKNOWN, 0), k);
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_PROMOTE, forced, k->now_ms) & forced, forced);
}

TEST_ON(an_old_primary_that_answers_is_taken_only_by_force, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_no(k, GATE_STANDBY, "site-b still runs as an old primary; to make it a standby again: docs/rejoin.md");
}

static void opine_obstacle(struct core *k, enum obstacle obstacle)
{
    struct command *c = core_command(k, COMMAND_OPINION);

    c->opinion.node = NODE_B;
    c->opinion.site = B;
    c->opinion.opinion = core_app(k)->views[B].opinions[1];
    c->opinion.opinion.obstacle = obstacle;
    assert_accepted(core_apply(k), k);
}

TEST_ON(a_server_that_could_not_take_over_is_no_target, struct core *k)
{
    for (int o = 0; o < OBSTACLE_COUNT; o++) {
        opine_obstacle(k, (enum obstacle)o);
        assert_int_equal((gates_check(&k->state, APP, B, OPERATION_PROMOTE, ~0u, k->now_ms) >> GATE_ABLE) & 1u,
                         o != OBSTACLE_NONE);
    }
    opine_obstacle(k, OBSTACLE_SILENT);
    assert_no(k, GATE_ABLE,
              "start PostgreSQL with lease_guard in shared_preload_libraries at site-b: lease_guard does not answer");
    opine_obstacle(k, OBSTACLE_DATABASE);
    assert_true(core_event_says(k, EVENT_ALARM, "copy that database over the server at site-b"));
}

TEST_ON(a_refusal_says_the_whole_obstacle_also_with_the_longest_names, struct core *k)
{
    char *site = k->state.sites[B].name;

    text_set(core_app(k)->config.name, NAME_MAX_BYTES, "a%0*d", NAME_MAX_BYTES - 2, 0);
    text_set(site, NAME_MAX_BYTES, "b%0*d", NAME_MAX_BYTES - 2, 0);
    for (int o = OBSTACLE_NONE + 1; o < OBSTACLE_COUNT; o++) {
        opine_obstacle(k, (enum obstacle)o);
        assert_refused(core_start_promotion(k, B, 0), k);
        core_expect_reason(k, phrase_say(phrase_of_obstacle((enum obstacle)o, site)).text);
    }
}

TEST_ON(the_target_was_ready, struct core *k)
{
    assert_accepted(core_ready(k, B, false), k);
    assert_no(k, GATE_READY, "make site-b stream from the primary");
}

TEST_ON(readiness_is_what_the_targets_own_node_said, struct core *k)
{
    struct command *c = core_command(k, COMMAND_OPINION);

    assert_accepted(core_ready(k, B, false), k);
    c = core_command(k, COMMAND_OPINION);
    c->opinion.node = NODE_C;
    c->opinion.site = B;
    c->opinion.opinion =
        (struct opinion){ .word = OPINION_UP, .role = ROLE_STANDBY, .ready = true, .obstacle = OBSTACLE_NONE };
    assert_accepted(core_apply(k), k);
    assert_int_equal(automatic(k, B) & BIT(GATE_READY), BIT(GATE_READY));
}

TEST_ON(a_switchover_needs_no_partner_since_it_has_its_own_proof, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_no(k, GATE_GAP, "no standby is known to hold every acknowledged write");
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_SWITCHOVER, 0, k->now_ms), 0);
}

TEST_ON(shadow_decides_and_does_nothing, struct core *k)
{
    core_app(k)->config.mode = MODE_SHADOW;
    assert_automatic_no(k, GATE_MODE, "mode is shadow");
    core_app(k)->config.mode = MODE_PROPOSE;
    assert_int_equal(automatic(k, B) & BIT(GATE_MODE), 0);
}

TEST_ON(a_virtual_machine_that_may_be_paused_is_said_to_be_accepted, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    assert_automatic_no(k, GATE_VM_PAUSE, "set accept_vm_pause: true, or give site-a");
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    assert_int_equal(automatic(k, B) & BIT(GATE_VM_PAUSE), 0);
}

TEST_ON(the_verdict_stands_for_hold_down, struct core *k)
{
    core_app(k)->config.timing.hold_down_ms = 20000;
    core_app(k)->config.timing.local_grace_ms = 7000;
    core_lose_a(k);
    assert_reason(k, B, GATE_HOLD_DOWN, "failover starts in 20 s if site-a stays down");
    core_pass(k, 19999);
    assert_automatic_no(k, GATE_HOLD_DOWN, "failover starts in 1 s if site-a stays down");
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_reachable_site_gets_its_local_grace_instead, struct core *k)
{
    core_app(k)->config.timing.hold_down_ms = 20000;
    core_app(k)->config.timing.local_grace_ms = 7000;
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    core_pass(k, 6999);
    assert_automatic_no(k, GATE_HOLD_DOWN, "failover starts in 1 s if site-a stays failed (local_grace)");
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

static void all_say_of_a(struct core *k, enum opinion_word word)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, word, ROLE_PRIMARY, word == OPINION_FAILED), k);
}

static void set_mode(struct core *k, enum mode mode)
{
    struct service_config config = core_app(k)->config;

    config.mode = mode;
    assert_accepted(core_configure(k, &config), k);
}

/* The server at A has failed long ago. */
static void fail_a_for_long(struct core *k, uint32_t local_grace_ms)
{
    core_app(k)->config.timing.local_grace_ms = local_grace_ms;
    all_say_of_a(k, OPINION_FAILED);
    core_pass(k, 600000);
}

static void assert_held_down_for(struct core *k, int64_t span_ms)
{
    core_pass(k, span_ms - 1);
    assert_int_equal(automatic(k, B), BIT(GATE_HOLD_DOWN));
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(local_grace_begins_when_a_pause_ends, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    fail_a_for_long(k, 7000);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_reason(k, B, GATE_HOLD_DOWN, "failover starts in 7 s if site-a stays failed (local_grace)");
    assert_held_down_for(k, 7000);
}

TEST_ON(local_grace_begins_when_the_service_is_armed, struct core *k)
{
    core_app(k)->armed = false;
    core_app(k)->lease.enforcement.enforcing = false;
    fail_a_for_long(k, 7000);
    assert_accepted(core_set(k, SERVICE_ARM), k);
    assert_held_down_for(k, 7000);
}

TEST_ON(local_grace_begins_when_shadow_ends, struct core *k)
{
    set_mode(k, MODE_SHADOW);
    fail_a_for_long(k, 7000);
    set_mode(k, MODE_AUTO);
    assert_held_down_for(k, 7000);
}

TEST_ON(a_primary_that_is_gray_gets_its_local_grace_too, struct core *k)
{
    core_app(k)->config.timing.local_grace_ms = 7000;
    all_say_of_a(k, OPINION_GRAY);
    assert_held_down_for(k, 7000);
}

/* metro: ttl 2 s, two looks 250 ms apart, and a look's timeout of 1 s. */
#define PROBES_RISE_MS 3500

TEST_ON(after_a_pause_the_probes_get_time_to_see_a_restarted_server, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    fail_a_for_long(k, 0);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_reason(k, B, GATE_HOLD_DOWN,
                  "stays failed: the service was just resumed or armed, and the probes look again");
    assert_held_down_for(k, PROBES_RISE_MS);
}

TEST_ON(after_a_pause_a_site_that_is_down_gets_that_time_too, struct core *k)
{
    core_app(k)->config.timing.hold_down_ms = 20000; /* which has passed, and does not begin anew */
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    core_lose_a(k);
    core_pass(k, 600000);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_held_down_for(k, PROBES_RISE_MS);
}

TEST_ON(only_looks_from_before_the_resume_delay_a_failover, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    core_pass(k, 999);
    all_say_of_a(k, OPINION_FAILED);
    assert_int_equal(gate_hold_down_left_ms(core_app(k), k->now_ms), PROBES_RISE_MS - 999);
    all_say_of_a(k, OPINION_UP);
    core_pass(k, 1);
    all_say_of_a(k, OPINION_FAILED);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_silent_coordinator_gets_hold_down_and_time_to_restart, struct core *k)
{
    core_app(k)->config.timing.hold_down_ms = 20000;
    core_app(k)->config.timing.local_grace_ms = 7000;
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_pass_in_log(k, 2000) && core_expire(k), k);
    assert_automatic_no(k, GATE_HOLD_DOWN, "failover starts in 20 s if site-a stays silent");
    assert_accepted(core_pass_in_log(k, 5000), k); /* both count from the end of the lease, not from the verdict */
    assert_automatic_no(k, GATE_HOLD_DOWN, "failover starts in 15 s if site-a stays gray");
    core_app(k)->config.timing.hold_down_ms = 0;
    assert_automatic_no(k, GATE_HOLD_DOWN, "failover starts in 10 s if site-a stays gray");
    core_pass(k, 10000);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(slow_probes_after_a_resume_are_counted_from_the_first_second_of_a_silence, struct core *k)
{
    core_app(k)->config.timing.probe_interval_ms = 10000;
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    core_app(k)->enforced_ms = k->now_ms;
    assert_automatic_no(k, GATE_HOLD_DOWN, "starts in 23 s if site-a stays silent: the service was just resumed");
}

TEST_ON(patience_does_not_overflow, struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    core_app(k)->config.timing.hold_down_ms = UINT32_MAX;
    core_app(k)->config.timing.local_grace_ms = UINT32_MAX;
    core_pass(k, INT64_C(4294967294));
    assert_int_equal(automatic(k, B), BIT(GATE_HOLD_DOWN));
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_second_failover_waits_for_the_lockout, struct core *k)
{
    core_lose_a(k);
    core_app(k)->last_failover_ms = k->now_ms;
    core_pass(k, 3599999);
    assert_automatic_no(k, GATE_LOCKOUT, " UTC (1 s left): coordctl resume app ends it");
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_person_who_resumes_ends_the_lockout, struct core *k)
{
    core_lose_a(k);
    core_app(k)->last_failover_ms = k->now_ms;
    assert_accepted(core_set(k, SERVICE_ARM), k); /* it is armed: nothing changes */
    assert_int_equal(automatic(k, B), BIT(GATE_LOCKOUT));
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_int_equal(automatic(k, B), 0);
    assert_true(core_event_says(k, EVENT_SERVICE, "app may fail over again"));
}

TEST_ON(who_aborts_a_failover_gets_time_before_the_next, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    for (unsigned i = 0; i <= INCIDENTS_MAX; i++) { /* however many operations push it out of the list */
        assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
        assert_accepted(core_abort(k), k);
    }
    core_pass(k, 59999);
    assert_automatic_no(k, GATE_LOCKOUT, "a failover was aborted; the next may begin in 1 s");
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(an_aborted_move_by_hand_delays_no_failover, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_abort(k), k);
    core_lose_a(k);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_failover_that_was_finished_is_not_taken_for_an_aborted_one, struct core *k)
{
    core_ready_to_follow(k);
    for (unsigned i = 0; i < core_operation(k)->run_count; i++)
        (void)core_skip(k, core_operation(k)->runs[i].name);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_int_equal(automatic(k, A) & BIT(GATE_LOCKOUT), 0);
}

TEST_ON(a_second_kind_of_evidence_can_be_had, struct core *k)
{
    core_app(k)->config.sites[A].health_url[0] = '\0';
    assert_int_equal(automatic(k, B) & BIT(GATE_EVIDENCE), 0); /* its node can fall silent */
    k->state.members[0].site = C;
    assert_automatic_no(k, GATE_EVIDENCE, "add `health` to the site, or a coordinator there");
    text_set(core_app(k)->config.sites[A].health_url, URL_MAX_BYTES, "http://a/");
    assert_int_equal(automatic(k, B) & BIT(GATE_EVIDENCE), 0);
}

TEST_ON(one_operation_at_a_time, struct core *k)
{
    core_begin_failover(k);
    assert_int_equal(by_hand(k, B) & BIT(GATE_OPERATION), BIT(GATE_OPERATION));
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_PROMOTE, BIT(GATE_OPERATION), k->now_ms) &
                         BIT(GATE_OPERATION),
                     BIT(GATE_OPERATION)); /* before the point of no return there is `abort` */
    assert_reason(k, B, GATE_OPERATION, "is under way (running)");
    core_operation(k)->state = OPERATION_PROMOTED;
    assert_int_equal(
        gates_check(&k->state, APP, B, OPERATION_PROMOTE, BIT(GATE_OPERATION), k->now_ms) & BIT(GATE_OPERATION), 0);
}

/* A second service, whose operation is in this state. */
static struct operation *other(struct core *k, enum operation_state s)
{
    struct service *svc = &k->state.services[1];

    k->state.service_end = 2;
    svc->present = true;
    svc->lease.enforcement.enforcing = true;
    svc->operation = (struct operation){ .id = 1, .state = s, .service = 1, .started_ms = k->now_ms };
    return &svc->operation;
}

TEST_ON(one_service_is_moved_at_a_time, struct core *k)
{
    core_lose_a(k);
    (void)other(k, OPERATION_RUNNING);
    assert_automatic_no(k, GATE_PARALLEL, "another service is being moved");
    for (int s = 0; s < OPERATION_STATE_COUNT; s++) {
        (void)other(k, (enum operation_state)s);
        assert_int_equal(automatic(k, B), s == OPERATION_RUNNING || s == OPERATION_PROMOTED ? BIT(GATE_PARALLEL) : 0);
    }
}

TEST_ON(a_less_critical_service_holds_up_no_other_nor_does_a_second_try, struct core *k)
{
    core_lose_a(k);
    (void)other(k, OPERATION_RUNNING);
    k->state.services[1].config.tier = core_app(k)->config.tier;
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
    k->state.services[1].config.tier++;
    assert_int_equal(automatic(k, B), 0);
    k->state.services[1].config.tier--;
    k->state.services[1].views[A].aborted_ms = k->now_ms - 60000;
    assert_int_equal(automatic(k, B), 0);
    k->state.services[1].operation.kind = OPERATION_PROMOTE;
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
    other(k, OPERATION_RUNNING)->started_ms += 540000;
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
}

TEST_ON(a_service_that_writes_again_holds_up_no_other, struct core *k)
{
    struct operation *op;

    core_lose_a(k);
    op = other(k, OPERATION_PROMOTED);
    (void)operation_add_run(op, STEP_CANARY, B);
    (void)operation_add_run(op, STEP_TAKEOVER, B); /* may take minutes, or be retried for ever */
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
    op->runs[0].state = RUN_DONE;
    assert_int_equal(automatic(k, B), 0);
    other(k, OPERATION_PROMOTED)->kind = OPERATION_TAKEOVER; /* it has written all the time */
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_service_that_waits_for_a_person_holds_up_no_other, struct core *k)
{
    core_lose_a(k);
    (void)other(k, OPERATION_RUNNING);
    k->state.services[1].lease.enforcement.enforcing = false; /* only a fence or a person can give the proof */
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_machine_that_cannot_be_switched_off_holds_up_the_others_only_once, struct core *k)
{
    struct operation *op;

    core_lose_a(k);
    op = other(k, OPERATION_RUNNING);
    op->runs[op->run_count++] = (struct step_run){ .step = STEP_SWITCH_OFF, .state = RUN_ASSIGNED, .attempt = 1 };
    k->state.services[k->state.service_end++] = k->state.services[1];
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
    op->started_ms -= 60000;
    assert_int_equal(automatic(k, B), 0);
    op->runs[0].attempt = 0; /* it waits for something else */
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
    op->runs[0].attempt = 1;
    op->from = C;
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
}

TEST_ON(a_slow_move_holds_up_the_others_for_a_minute, struct core *k)
{
    core_lose_a(k);
    (void)other(k, OPERATION_RUNNING);
    core_pass(k, 59999);
    assert_int_equal(automatic(k, B), BIT(GATE_PARALLEL));
    core_pass(k, 1);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(a_new_address_accuses_nobody_before_somebody_was_seen_there, struct core *k)
{
    static struct service_config config;

    config = core_app(k)->config;
    config.sites[0].port++;
    assert_accepted(core_configure(k, &config), k);
    assert_automatic_no(k, GATE_ADDRESS, "port 1, which is new in configuration 2");
    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ NODE_B, 1, APP, A, { .word = OPINION_UP }, false, 0 };
    assert_accepted(core_apply(k), k); /* seen at the old one: it was under way */
    assert_int_equal(automatic(k, B) & BIT(GATE_ADDRESS), BIT(GATE_ADDRESS));
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_int_equal(automatic(k, B) & BIT(GATE_ADDRESS), 0);
    config.timing.lockout_ms++; /* what stays where it is stays seen */
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(automatic(k, B) & BIT(GATE_ADDRESS), 0);
}

/* Its host gets a name, and who looks has found it up before and finds it up again: that is news, or the gate would never open. */
TEST_ON(a_server_that_is_seen_at_its_new_address_is_told_of, struct core *k)
{
    static struct service_config config;
    const struct site_view *view = &core_app(k)->views[A];
    struct opinion up;
    unsigned slot = (unsigned)state_member_slot(&k->state, NODE_B);

    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    up = view->opinions[slot];
    assert_false(view_lacks(view, slot, &up, k->state.config_version));
    config = core_app(k)->config;
    config.sites[0].port++;
    assert_accepted(core_configure(k, &config), k);
    assert_false(view_lacks(view, slot, &up, k->state.config_version - 1)); /* it still looks at the old one */
    assert_true(view_lacks(view, slot, &up, k->state.config_version));
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_false(view_lacks(view, slot, &up, k->state.config_version));
}

/* The node beside it finds no server, or is silent: whatever the address is, this primary is lost. */
TEST_ON(a_wrong_address_protects_no_primary_whose_lease_ends, struct core *k)
{
    static struct service_config config;

    config = core_app(k)->config;
    config.sites[0].port++;
    assert_accepted(core_configure(k, &config), k);
    core_lose_a(k);
    assert_int_equal(automatic(k, B), 0);
}

TEST_ON(what_is_no_gate_has_no_word, struct core *k)
{
    assert_string_equal(gate_word(GATE_COUNT), "no_gate");
    assert_string_equal(gates_say(&k->state, APP, B, BIT(GATE_COUNT), 0).text, "");
}

/* A leader with a stolen key may note anything, and every node has to apply it. */
TEST_AFTER(core_setup_bare, any_gate_may_be_noted_before_there_is_a_primary, struct core *k)
{
    struct command *c = core_command(k, COMMAND_GATES_NOTED);

    assert_int_equal(core_app(k)->primary, SITE_NONE);
    c->gates_noted = (struct command_gates_noted){ APP, SITES_MAX - 1, BIT(GATE_COUNT) - 1 };
    assert_accepted(core_apply(k), k);
}

TEST_ON(of_two_standbys_that_are_behind_the_fresher_one_is_named, struct core *k)
{
    core_add_c(k);
    core_app(k)->views[B].behind = core_app(k)->views[C].behind = true;
    core_app(k)->views[B].unreceived_ms = 2000;
    core_app(k)->views[C].unreceived_ms = 1000;
    assert_int_equal(gates_best_target(&k->state, APP, k->now_ms), B);
    core_app(k)->views[C].unreceived_ms = 3000;
    assert_int_equal(gates_best_target(&k->state, APP, k->now_ms), C);
}
