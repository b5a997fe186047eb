/* Site B's standby was promoted under broken glass. Site C has a standby that is ready. */
#include "core_fixture.h"

#include "core/plan.h"
#include "core/rival.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static void b_reports(struct core *k, enum role role, enum obstacle obstacle)
{
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        NODE_B, k->state.config_version, APP, B, { .word = OPINION_UP, .role = role, .obstacle = obstacle }, false, 0
    };
    assert_accepted(core_apply(k), k);
}

static bool is_rival(struct core *k)
{
    return rival_besides(core_app(k), SITE_NONE) == B;
}

TEST_ON(no_third_site_is_promoted_while_the_glass_is_broken_or_being_mended, struct core *k)
{
    static const enum obstacle mending[] = { OBSTACLE_OPEN, OBSTACLE_SILENT, OBSTACLE_NONE };

    core_add_c(k);
    core_lose_a(k);
    for (unsigned i = 0; i < 3; i++) {
        b_reports(k, ROLE_PRIMARY, mending[i]);
        assert_refused(core_start(k, OPERATION_FAILOVER, C, 0), k);
        assert_refused(core_start_promotion(k, C, 0), k);
        core_expect_reason(k, i == 0 ? "site-b takes writes without a lease" : "site-b may have taken writes");
    }
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_STANDBY | 1u << GATE_READY), k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_assign(k, STEP_SEVER, C), k);
    assert_accepted(core_severed(k, B, 2, 5000) && core_severed(k, C, 1, 1000), k);
    core_operation(k)->runs[core_run(k, STEP_SEVER, B)].position.replayed_lsn = 0; /* as sever reports a primary */
    assert_accepted(core_promote(k, B), k);
    assert_false(is_rival(k));
}

TEST_ON(a_failover_that_has_begun_stops_for_it, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, C, 0) && core_step(k, STEP_SEVER, C), k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_OPEN);
    assert_true(core_event_says(k, EVENT_ALARM, "site-b is not the primary"));
    assert_refused(core_promote(k, C), k);
    b_reports(k, ROLE_STANDBY, OBSTACLE_OPEN);
    assert_accepted(core_promote(k, C), k);
}

TEST_ON(a_person_may_give_its_writes_up_once_it_is_stopped, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_OPEN);
    assert_refused(core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP), k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_SILENT);
    assert_accepted(core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP) && core_step(k, STEP_SEVER, C), k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_OPEN);
    assert_refused(core_promote(k, C), k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_SILENT);
    assert_accepted(core_promote(k, C), k);
}

TEST_ON(it_is_forgotten_when_the_primary_serves_unless_it_is_seen_open, struct core *k)
{
    b_reports(k, ROLE_PRIMARY, OBSTACLE_OPEN);
    assert_accepted(core_renew(k, true), k);
    assert_true(is_rival(k));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(is_rival(k));
    assert_accepted(core_renew(k, true) && core_pass_in_log(k, 1), k);
    assert_false(is_rival(k));
    assert_accepted(core_heard(k, NODE_B, true), k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_NONE);
    assert_true(is_rival(k));
    assert_accepted(core_renew(k, true), k);
    assert_false(is_rival(k));
}

TEST_ON(it_is_noticed_although_it_has_stopped_before_the_majority_is_back, struct core *k)
{
    core_lose_a(k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_false(core_event_says(k, EVENT_ALARM, "site-b is not the primary")); /* only its own node is believed */
    b_reports(k, ROLE_PRIMARY, OBSTACLE_SILENT);
    assert_true(is_rival(k));
}

TEST_ON(the_renewal_of_a_primary_that_fails_does_not_end_it, struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_FAILED, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    b_reports(k, ROLE_PRIMARY, OBSTACLE_NONE);
    assert_accepted(core_renew(k, true), k);
    assert_true(is_rival(k));
}

/* --- a stand-in --- */

#define LONG_MS 61000

/* The witness reports it, so B's own opinion stays "a standby". */
static void glass_is_seen(struct core *k, uint32_t timeline)
{
    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ NODE_C,
                                  k->state.config_version,
                                  APP,
                                  B,
                                  { .word = OPINION_UP, .role = ROLE_PRIMARY, .glass_timeline = timeline },
                                  false,
                                  0 };
    assert_accepted(core_apply(k), k);
}

TEST_ON(glass_that_a_witness_finds_at_the_primary_voids_the_expiry, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_true(core_proven(k));
    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ .node = NODE_C, .service = APP, .site = A, .opinion = { .glass_timeline = 1 } };
    assert_accepted(core_apply(k), k);
    assert_false(core_proven(k));
}

static void serve_for(struct core *k, int64_t span_ms)
{
    for (int64_t ms = 0; ms <= span_ms; ms += 5000) {
        core_pass(k, 5000);
        assert_accepted(core_renew(k, true), k);
    }
}

static void b_stands_in(struct core *k)
{
    core_pass(k, LONG_MS);
    glass_is_seen(k, 2);
}

TEST_ON(the_primary_gets_no_lease_beside_a_stand_in_until_a_person_pauses, struct core *k)
{
    b_stands_in(k);
    assert_true(core_event_says(k, EVENT_ALARM, "site-a gets no lease"));
    assert_int_equal(core_app(k)->mark.newest_timeline, 2);
    assert_refused(core_renew(k, true), k);
    assert_refused(core_set(k, SERVICE_PAUSE), k);
    glass_is_seen(k, 0);
    assert_accepted(core_expire(k), k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "promoted while this server was away");
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_set(k, SERVICE_RESUME) && core_grant(k, A, true), k);
}

static bool take_over(struct core *k)
{
    command_start(core_command(k, COMMAND_OPERATION_START), &k->state, APP, OPERATION_TAKEOVER, A);
    return core_apply(k);
}

TEST_ON(no_takeover_begins_while_another_site_may_serve, struct core *k)
{
    core_pass(k, LONG_MS);
    assert_refused(take_over(k), k);
    core_expect_reason(k, "another site may be serving the clients");
    glass_is_seen(k, 2);
    core_app(k)->renewed_ms = k->now_ms;
    assert_refused(take_over(k), k);
}

TEST_ON(nor_in_a_pause, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    glass_is_seen(k, 2);
    assert_refused(take_over(k), k);
    core_expect_reason(k, "another site may be serving the clients");
}

TEST_ON(open_steps_wait_beside_a_stand_in, struct core *k)
{
    struct service *svc = core_app(k);
    struct operation *op = &svc->operation;

    assert_accepted(take_over(k), k);
    assert_true(plan_run_due(svc, op, &op->runs[0], k->now_ms));
    b_stands_in(k);
    assert_false(plan_run_due(svc, op, &op->runs[0], k->now_ms));
    op->state = OPERATION_WORKING;
    strcpy(op->runbook, "leave");
    assert_true(plan_run_due(svc, op, &op->runs[0], k->now_ms)); /* a runbook that a person has begun */
    strcpy(svc->config.on_leave, "leave");
    assert_false(plan_run_due(svc, op, &op->runs[0], k->now_ms));
}

TEST_ON(and_the_wait_names_the_choice, struct core *k)
{
    struct plan_wait wait;

    assert_accepted(take_over(k), k);
    b_stands_in(k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "a person to choose between site-a and site-b");
    assert_says(wait.way_out, "coordctl status");
}

TEST_ON(a_step_whose_turn_comes_meanwhile_still_asks_for_its_approval, struct core *k)
{
    const struct operation *op = core_operation(k);

    assert_accepted(take_over(k) && core_step(k, STEP_DNS, A) && core_assign(k, STEP_APP, A), k);
    core_operation(k)->runs[core_run(k, STEP_VERIFY, A)].retry_after_ms = RUN_HELD_MS;
    b_stands_in(k);
    assert_accepted(core_done(k, STEP_APP, A), k);
    assert_true(core_event_says(k, EVENT_ALARM, op->runs[core_run(k, STEP_VERIFY, A)].name));
}

TEST_ON(a_closed_server_out_of_recovery_stands_in_only_after_a_forced_recovery, struct core *k)
{
    struct opinion *own = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    own->role = ROLE_PRIMARY;
    serve_for(k, 5000);
    core_app(k)->mark.lsn = 0; /* even if the log ends within a promotion */
    k->state.generation_index = k->state.applied_index;
    assert_accepted(core_expire(k), k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "promoted while this server was away");
}

TEST_ON(a_change_of_the_service_does_not_close_a_server_that_no_node_has_looked_at, struct core *k)
{
    struct service_config config = core_app(k)->config;

    assert_accepted(core_opinion(k, NODE_C, B, OPINION_UP, ROLE_PRIMARY, 0) && core_heard(k, NODE_B, false), k);
    k->state.generation_index = k->state.applied_index;
    core_app(k)->views[B].executor = 0;
    core_app(k)->views[B].executor_index = 0;
    assert_true(rival_is_open(&k->state, core_app(k), B));
    assert_accepted(core_configure(k, &config), k);
    assert_true(rival_is_open(&k->state, core_app(k), B));
}

TEST_ON(a_node_that_has_just_started_is_believed_about_a_stand_in, struct core *k)
{
    assert_accepted(core_heard(k, NODE_C, false), k);
    b_stands_in(k);
    assert_refused(core_renew(k, true), k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k); /* but it may never be heard, and take its word back */
}

TEST_ON(a_stand_in_ends_as_a_standby, struct core *k)
{
    b_stands_in(k);
    assert_accepted(core_heard(k, NODE_C, false), k);
    b_reports(k, ROLE_STANDBY, OBSTACLE_NONE);
    assert_accepted(core_heard(k, NODE_C, true) && core_renew(k, true), k);
}

TEST_ON(a_stand_in_ends_when_a_person_promotes_a_third_site, struct core *k)
{
    core_add_c(k);
    b_stands_in(k);
    core_lose_a(k);
    assert_refused(core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP), k);
    glass_is_seen(k, 0);
    assert_accepted(core_heard(k, NODE_B, false) && core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP), k);
    assert_accepted(core_step(k, STEP_SEVER, C) && core_promote(k, C), k);
    assert_int_equal(rival_stand_in(core_app(k)), SITE_NONE);
}

TEST_ON(a_primary_that_was_back_before_the_report_closes_again, struct core *k)
{
    core_pass(k, LONG_MS);
    serve_for(k, 10000);
    glass_is_seen(k, 2);
    assert_refused(core_renew(k, true), k);
}

TEST_ON(a_primary_that_has_long_served_is_not_stopped, struct core *k)
{
    core_pass(k, LONG_MS);
    serve_for(k, LONG_MS);
    glass_is_seen(k, 2);
    assert_true(is_rival(k));
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_pass_in_log(k, LONG_MS), k);
    assert_refused(core_renew(k, true), k);
}

TEST_ON(a_new_primary_was_not_away_however_long_its_promotion_took, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    core_pass(k, LONG_MS);
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(core_app(k)->returned_ms, 0);
}

TEST_ON(a_file_that_was_forgotten_at_an_old_primary_stops_nobody, struct core *k)
{
    core_pass(k, LONG_MS);
    glass_is_seen(k, 1);
    assert_true(is_rival(k));
    assert_accepted(core_renew(k, true), k);
}

TEST_ON(an_open_rival_takes_no_order_to_rejoin, struct core *k)
{
    b_reports(k, ROLE_PRIMARY, OBSTACLE_OPEN);
    core_command(k, COMMAND_REJOIN)->rejoin = (struct command_rejoin){ .service = APP, .site = B };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "takes writes without a lease");
}

TEST_ON(apply_does_not_open_the_primary_beside_an_open_stand_in, struct core *k)
{
    struct service_config shadow = core_app(k)->config, alone = shadow;

    shadow.mode = MODE_SHADOW;
    alone.site_count = 1;
    b_stands_in(k);
    assert_refused(core_configure(k, &shadow), k);
    assert_refused(core_configure(k, &alone), k);
    core_expect_reason(k, "another site may take writes");
    glass_is_seen(k, 0);
    core_app(k)->views[B].opinions[C].kinds_up = 1u << KIND_DATABASE; /* closed, and running */
    assert_refused(core_configure(k, &alone), k);
    core_expect_reason(k, "gives up the writes");
    glass_is_seen(k, 0);
    assert_accepted(core_configure(k, &shadow), k);
}

TEST_ON(a_person_decides_when_its_site_stands_down, struct core *k)
{
    core_app(k)->leave_owed = core_app(k)->leave_due = 1u << B;
    b_reports(k, ROLE_PRIMARY, OBSTACLE_OPEN);
    assert_true(is_rival(k));
    assert_int_equal(core_app(k)->leave_due, 0);
    assert_int_equal(core_app(k)->leave_owed, 1u << B);
}

/* --- an old primary that needed no lease, and that a person has said to be off --- */

static void vouch_for_a(struct core *k)
{
    assert_accepted(core_renew(k, false) && core_start_promotion(k, B, 0) && core_promises_ended(k, NODE_B), k);
    assert_accepted(core_stop_a_and_vouch(k) && core_heard(k, NODE_A, false), k);
}

static void a_is_seen(struct core *k, enum opinion_word word, enum role role)
{
    for (node_id n = NODE_B; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, word, role, word == OPINION_UP ? 0 : 1 << KIND_DATABASE), k);
}

TEST_ON(the_word_is_void_once_the_server_answers_again, struct core *k)
{
    vouch_for_a(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    a_is_seen(k, OPINION_UP, ROLE_PRIMARY);
    assert_true(core_event_says(k, EVENT_ALARM, "that word counts no more"));
    a_is_seen(k, OPINION_FAILED, ROLE_UNKNOWN);
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "no certificate");
    assert_accepted(core_vouch(k) && core_promote(k, B), k);
}

TEST_ON(a_server_that_its_node_has_fenced_may_answer, struct core *k)
{
    vouch_for_a(k);
    assert_accepted(core_heard(k, NODE_A, true) && core_step(k, STEP_FENCE, A), k);
    a_is_seen(k, OPINION_UP, ROLE_PRIMARY);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_false(core_event_says(k, EVENT_ALARM, "that word counts no more"));
    assert_accepted(core_step(k, STEP_SEVER, B) && core_promote(k, B) && core_heard(k, NODE_A, false), k);
    assert_false(rival_is_open(&k->state, core_app(k), A));
}

TEST_ON(a_server_that_returns_after_the_move_is_a_rival_until_it_was_a_standby, struct core *k)
{
    vouch_for_a(k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_promote(k, B), k);
    assert_int_equal(rival_besides(core_app(k), SITE_NONE), SITE_NONE);
    *core_operation(k) = (struct operation){ .from = SITE_NONE, .to = SITE_NONE }; /* a later one replaces it */
    a_is_seen(k, OPINION_UP, ROLE_PRIMARY);
    assert_true(core_event_says(k, EVENT_ALARM, "site-a is not the primary"));
    assert_int_equal(rival_open_besides(&k->state, core_app(k), SITE_NONE), A);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_false(rival_is_open(&k->state, core_app(k), A));
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(rival_is_open(&k->state, core_app(k), A));
    assert_accepted(core_heard(k, NODE_A, true) && core_ready(k, A, true) && core_heard(k, NODE_A, false), k);
    assert_false(rival_is_open(&k->state, core_app(k), A));
}
