/* The way out that status gives must be one that the log accepts, must name its price, and must not hide worse news. */
#include "core_fixture.h"

#include "api/api_internal.h"
#include "base/text.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static const struct api_judgement *judge_with(struct core *k, struct api_promises seen)
{
    static struct api_judgement out;

    api_judge(&k->state, APP, &seen, k->now_ms, &out);
    return &out;
}

static const struct api_judgement *judge(struct core *k)
{
    return judge_with(k, (struct api_promises){ .serving = SERVING_BY_LOG });
}

TEST_ON(an_open_step_does_not_hide_a_second_primary, struct core *k)
{
    core_ready_to_follow(k);
    assert_accepted(core_renew(k, true) && core_heard(k, NODE_A, true), k);
    assert_says(judge(k)->summary, "site-b takes writes; failover");
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)] =
        (struct opinion){ .word = OPINION_UP, .role = ROLE_PRIMARY, .obstacle = OBSTACLE_OPEN };
    assert_accepted(core_pass_in_log(k, 1), k);
    assert_says(judge(k)->summary, "site-a takes writes without a lease");
    core_app(k)->config.replication = REPLICATION_SYNC; /* nor does the wait for a partner */
    assert_says(judge(k)->summary, "site-a takes writes without a lease");
}

TEST_ON(an_open_step_does_not_hide_that_the_new_primary_refuses_writes, struct core *k)
{
    const struct api_promises refused = { .serving = SERVING_BY_LOG, .refused_ms = 60000 };

    core_ready_to_follow(k);
    assert_accepted(core_renew(k, true), k);
    assert_says(judge_with(k, refused)->summary, "PostgreSQL of site-b refuses all writes");
    assert_says(judge_with(k, (struct api_promises){ .serving = SERVING_CLOSED })->summary,
                "site-b has stopped writing");
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_says(judge(k)->summary, "site-b acknowledges nothing");
    assert_says(judge_with(k, refused)->summary, "PostgreSQL of site-b refuses all writes");
}

TEST_ON(a_node_without_a_leader_advises_nothing_that_needs_one, struct core *k)
{
    const struct api_promises seen = { .serving = SERVING_NOT, .leaderless = true };

    core_lose_a(k);
    assert_says(judge(k)->way_out, "coordctl promote site-b");
    assert_says(judge_with(k, seen)->summary, "without a leader nothing is decided");
    assert_says(judge_with(k, seen)->way_out, "start coordinators until a majority runs");
    assert_null(strstr(judge_with(k, seen)->way_out, "promote"));
}

TEST_ON(a_node_that_is_cut_off_does_not_advise_to_give_sync_up, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_says(judge(k)->way_out, "sync_degradable");
    assert_says(judge_with(k, (struct api_promises){ .serving = SERVING_NOT_KNOWN, .leaderless = true })->summary,
                "when this node last knew a leader");
}

TEST_ON(a_standby_that_is_behind_is_offered_only_with_its_price, struct core *k)
{
    const struct command_operation_start start = { .service = APP, .kind = OPERATION_PROMOTE, .from = A, .to = B };

    assert_accepted(core_ready(k, B, false) && core_heard(k, NODE_A, false) && core_expire(k), k);
    assert_says(judge(k)->summary, "the coordinator of primary site-a is silent");
    assert_says(judge(k)->way_out, "or open its port, at site-a; or, to accept a loss: coordctl promote site-b");
    assert_says(api_price_of_force(&k->state, &start, 1u << GATE_READY).text, "to accept a loss");
}

TEST_ON(no_promotion_is_offered_at_a_site_whose_coordinator_is_silent, struct core *k)
{
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_GRAY, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_GRAY, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_string_equal(judge(k)->way_out, "start the silent coordinators");
}

TEST_ON(in_mode_propose_nobody_is_said_to_take_over, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    assert_says(judge_with(k, (struct api_promises){ .serving = SERVING_BY_LOG, .unrenewed_ms = 4200 })->summary,
                "a failover to site-b is proposed");
}

TEST_ON(a_proposal_is_not_to_be_given_up_for_a_promotion_that_would_be_refused, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_says(judge(k)->way_out, "mend that, then coordctl approve");
    assert_null(strstr(judge(k)->way_out, "promote"));
}

TEST_ON(a_paused_sync_proposal_cannot_be_mended, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    core_begin_failover(k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_says(judge(k)->way_out, ", then coordctl promote site-b");
    assert_null(strstr(judge(k)->way_out, "approve"));
}

TEST_ON(of_two_standbys_the_one_that_is_offered_may_be_behind, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    assert_says(judge(k)->way_out, "wait (a failover takes the standby that holds most)");
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, 100), k);
    assert_accepted(core_assign(k, STEP_SEVER, C) && core_severed(k, C, 1, 200), k);
    assert_says(judge(k)->summary, "site-c is ahead of site-b");
    assert_says(judge(k)->way_out, ", then coordctl promote SITE -s app for the site that is ahead");
}

TEST_ON(no_drill_is_advised_while_one_is_under_way, struct core *k)
{
    core_app(k)->schedule.finding_count = 1;
    assert_says(judge(k)->way_out, "coordctl drill start app");
    core_app(k)->drill = (struct drill){ .id = 7, .phase = DRILL_AWAY };
    assert_says(judge(k)->way_out, "fix the finding, then see what drill 7 waits for");
}

TEST_ON(without_a_partner_only_a_standby_that_can_take_over_is_offered, struct core *k)
{
    core_add_c(k);
    core_begin_failover(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_says(judge(k)->way_out, "to accept a loss: coordctl promote site-b -s app --force=gap");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_says(judge(k)->way_out, "to accept a loss: coordctl promote site-c -s app --force=gap");
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_says(judge(k)->way_out, "then start PostgreSQL and coordd at site-a or at a standby");
}

TEST_ON(an_old_primary_is_not_offered_in_place_of_a_lost_standby, struct core *k)
{
    core_add_c(k);
    core_begin_failover(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_accepted(core_heard(k, NODE_B, false) && core_opinion(k, NODE_C, C, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_says(judge(k)->way_out, "none can take over now");
}

TEST_ON(no_warning_hides_that_neither_the_nodes_nor_the_application_can_work, struct core *k)
{
    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_UP, ROLE_PRIMARY, 1u << KIND_APPLICATION), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "no node can write at primary site-a");
    core_app(k)->last_failover_ms = k->now_ms;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
}

TEST_ON(a_skipped_first_write_is_not_called_a_write, struct core *k)
{
    core_ready_to_follow(k);
    assert_accepted(core_renew(k, true), k);
    ((struct step_run *)operation_run(core_operation(k), STEP_CANARY, B))->state = RUN_SKIPPED;
    assert_says(judge(k)->summary, "site-b is not seen to write; failover");
}

static bool is_offered_by_hand(struct core *k, const char *error)
{
    struct json_t *view;
    bool offered;

    core_pass(k, 5000);
    assert_accepted(core_renew(k, true) && core_assign(k, STEP_DNS, B) && core_failed_with(k, STEP_DNS, B, error), k);
    view = api_view_operation(&k->state, core_operation(k), true, k->now_ms);
    offered = json_look_text(json_item(json_look(view, "steps"), core_run(k, STEP_DNS, B)), "by_hand") != NULL;
    json_free(view);
    return offered;
}

TEST_ON(a_step_that_refuses_on_purpose_is_not_offered_to_a_person, struct core *k)
{
    text_set(core_app(k)->config.takeover[0].with, WITH_MAX_BYTES, "{\"program\": \"dns\"}");
    core_ready_to_follow(k);
    assert_accepted(core_step(k, STEP_CHECKPOINT, B), k);
    assert_true(is_offered_by_hand(k, "no answer"));
    assert_says(judge(k)->way_out, "do it by hand, then coordctl skip");
    assert_false(is_offered_by_hand(k, "_coord.app: " ERROR_LEFT_ALONE "epoch 9 is published"));
    assert_says(judge(k)->way_out,
                "mend the cause, which doing the step by hand does not; to go on without it: coordctl skip");
}

TEST_ON(a_step_that_waits_for_a_person_does_not_hide_that_dns_fails, struct core *k)
{
    core_app(k)->config.takeover[0].points_dns = true;
    core_ready_to_follow(k);
    (void)is_offered_by_hand(k, "no answer");
    assert_null(strstr(judge(k)->summary, "DNS has not moved"));
    core_operation(k)->runs[core_run(k, STEP_APP, B)].retry_after_ms = RUN_HELD_MS;
    assert_says(judge(k)->summary, "waits for a person (step app at site-b)");
    assert_says(judge(k)->summary, "; and DNS has not moved: step dns fails");
}

TEST_ON(what_the_last_move_has_left_undone_is_recalled, struct core *k)
{
    struct operation *op = &k->state.incidents[0];

    k->state.incidents[1] = (struct operation){ .id = 8, .kind = OPERATION_SWITCHOVER, .state = OPERATION_ABORTED };
    k->state.incidents[2] = (struct operation){ .id = 9, .kind = OPERATION_RUNBOOK, .state = OPERATION_DONE };
    k->state.incident_count = 3;
    *op = (struct operation){ .id = 7, .kind = OPERATION_FAILOVER, .state = OPERATION_DONE, .run_count = 2 };
    op->ended_ms = k->now_ms;
    op->runs[0] = (struct step_run){ .step = STEP_SWITCH_OFF, .site = B, .state = RUN_DONE, .attempt = 1 };
    op->runs[1] = (struct step_run){ .step = STEP_TAKEOVER, .name = "app", .site = A, .state = RUN_SKIPPED };
    assert_null(strstr(judge(k)->summary, "operation 7"));
    op->runs[1].attempt = 3;
    assert_int_equal(judge(k)->health, API_OK);
    assert_says(judge(k)->summary,
                "; step app did not succeed in operation 7 (coordctl takeover app repeats all steps)");
    k->state.members[state_member_slot(&k->state, NODE_B)].heard = false;
    assert_says(judge(k)->summary, "; operation 7 switched the machine of site-b off: see that it is on");
    core_app(k)->views[B].verdict_ms = k->now_ms + 1; /* it was back meanwhile */
    assert_null(strstr(judge(k)->summary, "switched"));
    k->state.incidents[2].kind = OPERATION_TAKEOVER;
    assert_null(strstr(judge(k)->summary, "operation 7"));
}

TEST_ON(after_a_recovery_the_wait_for_the_old_lease_is_named, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    k->state.generation_index = k->state.applied_index;
    lease_void(&core_app(k)->lease, k->state.applied_index, 40000);
    assert_says(judge(k)->way_out,
                "wait, and do not resume yet: any lease from before the recovery runs out first, within 40 s");
}

TEST_ON(a_switchover_that_prepares_does_not_hide_that_the_primary_refuses_writes, struct core *k)
{
    const struct api_promises refused = { .serving = SERVING_BY_LOG, .refused_ms = 60000 };

    *core_operation(k) =
        (struct operation){ .id = 7, .kind = OPERATION_SWITCHOVER, .state = OPERATION_PREPARING, .from = A, .to = B };
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    assert_says(judge(k)->summary, "site-a takes writes; switchover");
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_REFUSED), k);
    assert_says(judge(k)->summary, "site-a is not seen to write; switchover");
    assert_says(judge_with(k, refused)->summary, "PostgreSQL of site-a refuses all writes");
    assert_int_equal(judge_with(k, refused)->health, API_CRITICAL);
}

TEST_ON(after_a_restore_the_old_standby_is_named_for_what_it_is, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    core_app(k)->views[B].unreceived_ms = core_app(k)->renewed_ms - 200000;
    core_app(k)->views[B].behind = true;
    assert_says(gates_say(&k->state, APP, B, 1u << GATE_READY, k->now_ms).text, "make site-b stream");
    core_app(k)->restored_ms = core_app(k)->renewed_ms - 100000;
    assert_says(gates_say(&k->state, APP, B, 1u << GATE_READY, k->now_ms).text, "a move there undoes that");
    assert_says(judge(k)->way_out, "site-b may hold the history from before the restore");
}

TEST_ON(replacing_the_holder_beside_a_healthy_server_starts_no_failover, struct core *k)
{
    struct member *old = &k->state.members[0], added = *old;

    core_app(k)->config.sites[A].health_url[0] = '\0';
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0) && core_heard(k, NODE_A, false), k);
    *old = (struct member){ 0 };
    assert_accepted(core_expire(k), k);
    assert_says(judge(k)->way_out, "coordctl members add a coordinator at site-a");
    added.id = 9;
    for (unsigned heard = 0; heard < 2; heard++) {
        added.heard = heard == 1;
        *old = added;
        assert_int_not_equal(gates_check(&k->state, APP, B, OPERATION_FAILOVER, 0, k->now_ms) & 1u << GATE_EVIDENCE, 0);
    }
    assert_says(judge(k)->summary, "in place of the removed one");
    assert_says(judge(k)->way_out, "read the log of the new coordd at site-a; or coordctl promote site-b");
    for (unsigned i = 0; i < NODES_MAX; i++) /* if the server stops answering, too, the failover is free */
        core_app(k)->views[A].opinions[i].word = OPINION_FAILED;
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_FAILOVER, 0, k->now_ms) & 1u << GATE_EVIDENCE, 0);
    core_app(k)->views[A].opinions[1].word = OPINION_UP;
    core_app(k)->lease.holder = added.id;
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_FAILOVER, 0, k->now_ms) & 1u << GATE_EVIDENCE, 0);
}

TEST_ON(a_server_that_cannot_rejoin_for_lack_of_a_path_is_told_so, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    k->now_ms += 10000;
    assert_null(strstr(judge(k)->summary, "cannot follow")); /* it is a standby */
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_says(judge(k)->summary, "node b1 does not reach PostgreSQL at site-a, so site-b cannot follow it");
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_B)].kinds_up = 1u << KIND_PATH;
    assert_null(strstr(judge(k)->summary, "network"));
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_null(strstr(judge(k)->summary, "does not reach"));
}

TEST_ON(a_pause_does_not_send_the_operator_to_a_coordinator_that_may_run, struct core *k)
{
    assert_accepted(core_expire(k), k);
    core_app(k)->paused = true;
    assert_says(judge(k)->way_out, "check that PostgreSQL and coordd run");
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = false;
    assert_says(judge(k)->way_out, "or open its port, at site-a");
}

TEST_ON(another_warning_does_not_hide_lost_writes, struct core *k)
{
    const struct api_promises seen = { .serving = SERVING_BY_LOG, .lost_writes = "site-b had writes" };

    assert_says(judge_with(k, seen)->summary, "site-b had writes");
    core_app(k)->paused = true;
    assert_says(judge_with(k, seen)->summary, "lost writes are saved at this node");
}

TEST_ON(a_finding_from_before_a_move_is_called_old, struct core *k)
{
    core_app(k)->schedule =
        (struct schedule){ .checked_ms = 5, .finding_count = 1, .findings = { phrase_quote("bad") } };
    k->state.incident_count = 1;
    k->state.incidents[0] = (struct operation){ .service = APP, .new_epoch = 2, .promoted_ms = 4 };
    assert_says(judge(k)->summary, "the last check found: bad");
    assert_says(judge(k)->way_out, "fix the finding, then coordctl drill start");
    k->state.incidents[0].promoted_ms = 6;
    assert_says(judge(k)->summary, "check again before you change anything: bad");
    assert_string_equal(judge(k)->way_out, "coordctl drill start app --mode check");
}

TEST_ON(a_nodes_warning_does_not_hide_an_application_that_may_run_twice, struct core *k)
{
    struct api_trouble troubles[NODES_MAX] = { { .services = { true } } };
    const struct api_promises seen = { .serving = SERVING_BY_LOG, .troubles = troubles };

    text_set(core_app(k)->config.on_leave, NAME_MAX_BYTES, "stand-by");
    core_app(k)->config.runbooks[0] = (struct runbook){ .name = "stand-by" };
    core_app(k)->config.runbook_count = 1;
    assert_says(judge_with(k, seen)->summary, "has a warning");
    core_app(k)->leave_owed = 1u << B;
    assert_says(judge_with(k, seen)->summary, "may still run at site-b");
}
