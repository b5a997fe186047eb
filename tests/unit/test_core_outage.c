/* Which message about an outage is due for whom. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

enum { CHAT, CUSTOMERS };
#define MINUTE_MS 60000

static void configure(struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.notify_count = 2;
    config.notify[CHAT] = (struct notify_config){ .receiver.to = "chat", .every_ms = 30 * MINUTE_MS };
    config.notify[CUSTOMERS] =
        (struct notify_config){ .receiver.to = "mail", .after_ms = 5 * MINUTE_MS, .text = "Sorry" };
    assert_accepted(core_configure(k, &config), k);
}

#define assert_due(k, receiver, notice) assert_int_equal(outage_due(core_app(k), receiver, (k)->now_ms), notice)

static void tell(struct core *k, unsigned receiver, enum notice notice, const char *failure)
{
    const struct service *svc = core_app(k);
    struct command_notified *in = &core_command(k, COMMAND_NOTIFIED)->notified;
    bool taken = failure[0] == '\0' || strchr(failure, '@') != NULL; /* the latter: for the other recipients */

    assert_due(k, receiver, notice);
    in->told = (struct told){ .outage = svc->outage.id,
                              .question = outage_question(svc),
                              .count = svc->outage.told[receiver].count + 1,
                              .notice = notice };
    text_set(in->to, sizeof in->to, "%s", svc->config.notify[receiver].receiver.to);
    in->taken = taken;
    text_set(in->failure, sizeof in->failure, "%s", failure);
    assert_accepted(core_apply(k), k);
    assert_due(k, receiver, taken ? NOTICE_NONE : notice);
}

/* The primary's own node writes there. */
static void see_writes(struct core *k)
{
    const site_id site = core_app(k)->primary;
    const struct opinion says = {
        .word = OPINION_UP, .role = ROLE_PRIMARY, .canary = CANARY_WRITTEN, .obstacle = OBSTACLE_NONE
    };

    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ NODE_A + site, k->state.config_version, APP, site, says, false, 0 };
    assert_accepted(core_apply(k), k);
}

static void finish(struct core *k)
{
    see_writes(k);
    assert_accepted(core_skip(k, "dns"), k);
    assert_accepted(core_skip(k, "app"), k);
    assert_true(core_app(k)->outage.lasts);
    assert_accepted(core_skip(k, "verify"), k);
}

TEST_ON(people_are_told_at_the_start_each_half_hour_and_at_the_end, struct core *k)
{
    configure(k);
    assert_due(k, CHAT, NOTICE_NONE);
    core_ready_to_follow(k);
    tell(k, CHAT, NOTICE_BEGAN, "");
    assert_refused(core_apply(k), k); /* the same entry again */
    assert_due(k, CUSTOMERS, NOTICE_NONE);
    core_pass(k, 29 * MINUTE_MS);
    assert_due(k, CHAT, NOTICE_NONE);
    tell(k, CUSTOMERS, NOTICE_BEGAN, "");
    core_pass(k, MINUTE_MS);
    tell(k, CHAT, NOTICE_UPDATE, "");
    finish(k);
    assert_null(outage_stuck_move(&k->state, core_app(k)));
    tell(k, CHAT, NOTICE_RESOLVED, "");
    tell(k, CUSTOMERS, NOTICE_RESOLVED, "bob@example.org (550)");
    assert_true(
        core_event_says(k, EVENT_ALARM, "has refused bob@example.org (550); the other recipients get the mail"));
}

TEST_ON(a_short_outage_is_told_only_to_those_who_want_it, struct core *k)
{
    configure(k);
    core_ready_to_follow(k);
    finish(k);
    core_pass(k, 10 * MINUTE_MS);
    assert_due(k, CUSTOMERS, NOTICE_NONE);
    tell(k, CHAT, NOTICE_RESOLVED, "status 500");
    assert_true(core_event_says(k, EVENT_ALARM, "chat was not told of the outage; coord tries again: status 500"));
    core_pass(k, OUTAGE_STALE_MS);
    assert_due(k, CHAT, NOTICE_NONE);
}

TEST_ON(engineers_hear_at_once_of_a_failover_that_waits_for_them, struct core *k)
{
    configure(k);
    core_app(k)->config.mode = MODE_PROPOSE;
    assert_accepted(core_renew(k, false), k);
    core_lose_a(k);
    core_pass(k, 5 * MINUTE_MS);
    tell(k, CHAT, NOTICE_BEGAN, "");
    tell(k, CUSTOMERS, NOTICE_BEGAN, "");
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    tell(k, CHAT, NOTICE_UPDATE, "");
    assert_accepted(core_approve(k), k);
    tell(k, CHAT, NOTICE_UPDATE, ""); /* the lease was not enforced: somebody has to fence */
    assert_due(k, CUSTOMERS, NOTICE_NONE);
}

TEST_ON(engineers_hear_of_a_machine_that_cannot_be_switched_off, struct core *k)
{
    configure(k);
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    tell(k, CHAT, NOTICE_BEGAN, "");
    for (unsigned i = 0; i <= TAKEOVER_ATTEMPTS; i++) {
        assert_due(k, CHAT, NOTICE_NONE);
        core_pass(k, MINUTE_MS);
        assert_accepted(core_assign(k, STEP_SWITCH_OFF, A) && core_failed(k, STEP_SWITCH_OFF, A), k);
    }
    tell(k, CHAT, NOTICE_UPDATE, "");
}

TEST_ON(maintenance_is_no_outage, struct core *k)
{
    configure(k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    core_lose_a(k);
    assert_due(k, CHAT, NOTICE_NONE);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_due(k, CHAT, NOTICE_BEGAN);
}

TEST_ON(a_switchover_is_no_outage, struct core *k)
{
    configure(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_accepted(core_prepare(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    assert_accepted(core_expire(k) && core_pass_in_log(k, MINUTE_MS), k);
    assert_due(k, CHAT, NOTICE_NONE);
}

static void switch_the_database_over(struct core *k)
{
    configure(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_accepted(core_prepare(k), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_done_at(k, STEP_FENCE, A, 0x1000), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, B), k);
    assert_accepted(core_done_at(k, STEP_RECEIVE, B, 0x1000), k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_step(k, STEP_PROMOTE, B), k);
    assert_accepted(core_step(k, STEP_CANARY, B), k);
}

static void see_application(struct core *k, bool fails)
{
    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, B, OPINION_UP, ROLE_PRIMARY, fails ? 1u << KIND_APPLICATION : 0), k);
}

TEST_ON(a_skipped_step_ends_no_outage_while_the_application_is_down, struct core *k)
{
    core_ready_to_follow(k);
    see_application(k, true);
    assert_accepted(core_skip(k, "dns") && core_skip(k, "app") && core_skip(k, "verify"), k);
    core_app(k)->views[B].opinions[0].canary = core_app(k)->views[B].opinions[1].canary = CANARY_WRITTEN;
    assert_accepted(core_pass_in_log(k, 1), k);
    assert_true(core_app(k)->outage.lasts);
    core_app(k)->operation = (struct operation){ 0 };                            /* as the next runbook replaces it */
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_UP, ROLE_PRIMARY, 0), k); /* it has not looked yet */
    assert_true(core_app(k)->outage.lasts);
    core_app(k)->views[B].opinions[2].kinds_up = 1u << KIND_APPLICATION;
    assert_accepted(core_pass_in_log(k, 1), k);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(a_switchover_whose_step_hangs_is_an_outage_if_the_application_is_down, struct core *k)
{
    switch_the_database_over(k);
    assert_accepted(core_assign(k, STEP_APP, B), k);
    core_pass(k, 4 * MINUTE_MS);
    see_application(k, true);
    see_application(k, false);
    assert_accepted(core_pass_in_log(k, MINUTE_MS), k);
    assert_due(k, CHAT, NOTICE_NONE);
    see_application(k, true);
    assert_due(k, CHAT, NOTICE_BEGAN);
}

TEST_ON(a_switchover_whose_dns_nobody_approves_is_an_outage, struct core *k)
{
    struct takeover_step *dns = &core_app(k)->config.takeover[0];

    dns->approve = dns->points_dns = true;
    switch_the_database_over(k);
    assert_accepted(core_pass_in_log(k, MINUTE_MS / 2), k);
    dns->points_dns = false; /* such as an announcement */
    assert_accepted(core_pass_in_log(k, MINUTE_MS), k);
    assert_due(k, CHAT, NOTICE_NONE);
    dns->points_dns = true;
    assert_accepted(core_pass_in_log(k, 1), k);
    assert_due(k, CHAT, NOTICE_BEGAN);
}

TEST_ON(a_step_that_waits_for_a_person_again_is_told_again, struct core *k)
{
    struct takeover_step *dns = &core_app(k)->config.takeover[0];

    dns->approve = dns->points_dns = true;
    switch_the_database_over(k);
    assert_accepted(core_pass_in_log(k, 2 * MINUTE_MS), k);
    tell(k, CHAT, NOTICE_BEGAN, "");
    core_operation(k)->runs[core_run(k, STEP_DNS, B)].attempt++; /* it was approved, has failed, and is held */
    assert_due(k, CHAT, NOTICE_UPDATE);
}

TEST_ON(so_is_one_whose_dns_comes_after_a_step_that_nobody_approves, struct core *k)
{
    struct takeover_step *steps = core_app(k)->config.takeover;

    for (unsigned i = 0; i < 3; i++) {
        steps[i].approve = i == 0;
        steps[i].points_dns = i == 2;
        steps[i].after_count = i > 0 ? 1 : 0;
        text_set(steps[i].after[0], sizeof steps[i].after[0], "%s", i > 0 ? steps[i - 1].name : "");
    }
    switch_the_database_over(k);
    assert_accepted(core_pass_in_log(k, MINUTE_MS / 2), k);
    assert_due(k, CHAT, NOTICE_NONE);
    assert_accepted(core_pass_in_log(k, MINUTE_MS), k);
    assert_due(k, CHAT, NOTICE_BEGAN);
}

TEST_ON(a_switchover_whose_step_keeps_failing_is_an_outage, struct core *k)
{
    switch_the_database_over(k);
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, MINUTE_MS);
        assert_accepted(core_assign(k, STEP_DNS, B), k);
        assert_due(k, CHAT, NOTICE_NONE);
        assert_accepted(core_failed(k, STEP_DNS, B), k);
    }
    tell(k, CHAT, NOTICE_BEGAN, "");
    assert_int_equal(core_app(k)->outage.site, A);
    assert_ptr_equal(outage_stuck_move(&k->state, core_app(k)), core_operation(k));
    finish(k);
    tell(k, CHAT, NOTICE_RESOLVED, "");
    k->state.incidents[0] = *core_operation(k); /* the next one may begin before the message is sent */
    *core_operation(k) = (struct operation){ 0 };
    assert_int_equal(outage_stuck_move(&k->state, core_app(k))->to, B);
    core_app(k)->outage.began_ms = k->state.now_ms + 1; /* the partner is lost while only the checkpoint is open */
    assert_null(outage_stuck_move(&k->state, core_app(k)));
}

TEST_ON(so_is_a_promotion_that_began_in_a_pause_and_is_stuck_when_that_ends, struct core *k)
{
    configure(k);
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_start(k, OPERATION_PROMOTE, B, 1u << GATE_PAUSED), k);
    assert_accepted(core_step(k, STEP_FENCE, A) && core_step(k, STEP_SEVER, B) && core_promote(k, B), k);
    assert_accepted(core_step(k, STEP_PROMOTE, B) && core_step(k, STEP_CANARY, B), k);
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, MINUTE_MS);
        assert_accepted(core_assign(k, STEP_DNS, B) && core_failed(k, STEP_DNS, B), k);
    }
    assert_due(k, CHAT, NOTICE_NONE);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    tell(k, CHAT, NOTICE_BEGAN, "");
}

static void fail_at_the_old_site(struct core *k, enum step step)
{
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, 2000);
        assert_accepted(core_assign(k, step, A) && core_failed(k, step, A), k);
    }
}

static void switch_over_with_a_step_at_the_others(struct core *k, unsigned place)
{
    core_app(k)->config.takeover[place].at = AT_OTHERS;
    switch_the_database_over(k);
    see_writes(k);
    assert_accepted(core_step(k, STEP_DNS, B), k);
}

TEST_ON(a_step_that_fails_at_the_old_site_is_no_outage, struct core *k)
{
    switch_over_with_a_step_at_the_others(k, 2);
    assert_accepted(core_step(k, STEP_APP, B), k);
    fail_at_the_old_site(k, STEP_VERIFY);
    core_pass(k, 5 * MINUTE_MS);
    see_application(k, true);
    assert_int_equal(core_app(k)->outage.id, 0);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(but_it_is_if_the_new_site_waits_for_it, struct core *k)
{
    switch_over_with_a_step_at_the_others(k, 1);
    fail_at_the_old_site(k, STEP_APP);
    assert_true(core_app(k)->outage.lasts);
}

TEST_ON(an_outage_ends_though_a_step_at_the_old_site_is_open, struct core *k)
{
    core_app(k)->config.takeover[2].at = AT_OTHERS;
    core_ready_to_follow(k);
    see_writes(k);
    assert_accepted(core_step(k, STEP_DNS, B), k);
    assert_true(core_app(k)->outage.lasts);
    assert_accepted(core_step(k, STEP_APP, B), k);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(a_receiver_keeps_what_it_was_told_when_the_list_changes, struct core *k)
{
    struct service_config config;

    configure(k);
    config = core_app(k)->config;
    core_ready_to_follow(k);
    tell(k, CHAT, NOTICE_BEGAN, "");
    finish(k);
    assert_accepted(core_skip(k, "checkpoint"), k);
    config.notify[1] = config.notify[CHAT];
    config.notify[0] = (struct notify_config){ .receiver.to = "new" };
    assert_accepted(core_configure(k, &config), k);
    assert_due(k, 0, NOTICE_NONE);
    assert_due(k, 1, NOTICE_RESOLVED);
}

TEST_ON(a_lowered_after_does_not_tell_of_an_outage_that_is_over, struct core *k)
{
    struct service_config config;

    configure(k);
    core_app(k)->config.notify[CHAT].after_ms = 3600000;
    config = core_app(k)->config;
    core_ready_to_follow(k);
    finish(k);
    assert_accepted(core_skip(k, "checkpoint"), k);
    assert_due(k, CHAT, NOTICE_NONE);
    config.notify[CHAT].after_ms = 0;
    assert_accepted(core_configure(k, &config), k);
    assert_due(k, CHAT, NOTICE_NONE);
}

TEST_ON(a_primary_that_fails_is_an_outage_though_too_few_are_left_for_a_verdict, struct core *k)
{
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_false(core_app(k)->outage.lasts); /* site-b still finds it up */
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED);
    assert_accepted(core_renew(k, true), k);
    assert_true(core_app(k)->outage.lasts);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    assert_true(core_app(k)->outage.lasts); /* its coordd has restarted */
    see_writes(k);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(a_primary_that_answers_but_gets_no_lease_is_an_outage, struct core *k)
{
    int64_t closed_ms;

    configure(k);
    assert_accepted(core_expire(k), k);
    closed_ms = k->now_ms;
    assert_accepted(core_pass_in_log(k, 6900), k);
    assert_due(k, CHAT, NOTICE_NONE);
    assert_accepted(core_pass_in_log(k, 100), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_UP);
    assert_int_equal(core_app(k)->outage.began_ms, closed_ms);
    tell(k, CHAT, NOTICE_BEGAN, "");
    assert_accepted(core_grant(k, A, true), k);
    see_writes(k);
    tell(k, CHAT, NOTICE_RESOLVED, "");
}

TEST_ON(leases_that_end_and_are_soon_granted_again_are_no_outage, struct core *k)
{
    for (unsigned i = 0; i < 3; i++)
        assert_accepted(core_expire(k) && core_pass_in_log(k, 6000) && core_grant(k, A, true), k);
    assert_int_equal(core_app(k)->outage.id, 0);
}

TEST_ON(the_end_of_a_lease_that_closed_nothing_is_no_outage, struct core *k)
{
    assert_accepted(core_renew(k, false) && core_expire(k) && core_pass_in_log(k, MINUTE_MS), k);
    assert_int_equal(core_app(k)->outage.id, 0);
}

TEST_ON(a_primary_that_refuses_writes_under_a_live_lease_is_an_outage, struct core *k)
{
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    assert_accepted(core_canary(k, NODE_B, ROLE_STANDBY, CANARY_REFUSED) && core_pass_in_log(k, MINUTE_MS), k);
    assert_false(core_app(k)->outage.lasts); /* that node alone may reach another server at the address */
    assert_accepted(core_canary(k, NODE_A, ROLE_STANDBY, CANARY_REFUSED) && core_pass_in_log(k, 7000), k);
    assert_true(core_app(k)->outage.lasts);
    assert_accepted(core_canary(k, NODE_A, ROLE_STANDBY, CANARY_UNKNOWN), k); /* its coordd has restarted */
    assert_true(core_app(k)->outage.lasts);
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(a_partner_that_fails_while_renewals_are_handed_on_is_an_outage, struct core *k)
{
    const struct opinion back = {
        .word = OPINION_UP, .role = ROLE_STANDBY, .kinds_up = 1u << KIND_DATABASE, .obstacle = OBSTACLE_NONE
    };

    core_app(k)->config.replication = REPLICATION_DEGRADABLE;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 0), k);
    assert_accepted(core_pass_in_log(k, MINUTE_MS) && core_heard(k, NODE_A, false) && core_pass_in_log(k, 6000), k);
    assert_false(core_app(k)->outage.lasts); /* coordd may only be restarting */
    assert_accepted(core_pass_in_log(k, 1000), k);
    assert_true(core_app(k)->outage.lasts);
    assert_int_equal(core_app(k)->outage.site, B);
    assert_accepted(core_heard(k, NODE_A, true) && core_heard(k, NODE_B, false), k);
    see_writes(k); /* the canary waits for no partner */
    assert_true(core_app(k)->outage.lasts);
    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ NODE_A, k->state.config_version, APP, B, back, false, 0 };
    assert_accepted(core_apply(k), k);
    assert_false(core_app(k)->outage.lasts);
}

static void try_logins(struct core *k, node_id node, bool hang)
{
    struct opinion says = {
        .word = OPINION_UP, .role = ROLE_PRIMARY, .canary = CANARY_WRITTEN, .obstacle = OBSTACLE_NONE
    };

    *(hang ? &says.kinds_failed : &says.kinds_up) = 1u << KIND_DATABASE;
    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ node, k->state.config_version, APP, A, says, false, 0 };
    assert_accepted(core_apply(k), k);
}

TEST_ON(a_primary_that_lets_nobody_in_is_an_outage, struct core *k)
{
    configure(k);
    try_logins(k, NODE_A, false);
    try_logins(k, NODE_B, true);
    try_logins(k, NODE_C, true);
    assert_accepted(core_pass_in_log(k, MINUTE_MS), k);
    assert_due(k, CHAT, NOTICE_NONE);
    try_logins(k, NODE_A, true);
    assert_accepted(core_pass_in_log(k, 7000), k);
    tell(k, CHAT, NOTICE_BEGAN, "");
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_due(k, CHAT, NOTICE_NONE); /* its coordd has restarted, and has no open session now */
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_due(k, CHAT, NOTICE_NONE); /* a pause mends nothing */
    try_logins(k, NODE_A, false);
    tell(k, CHAT, NOTICE_RESOLVED, "");
}

TEST_ON(the_old_opinion_of_a_node_that_is_back_ends_no_outage, struct core *k)
{
    try_logins(k, NODE_C, false);
    assert_accepted(core_heard(k, NODE_C, false), k);
    try_logins(k, NODE_A, true);
    assert_accepted(core_pass_in_log(k, 7000) && core_heard(k, NODE_C, true), k);
    assert_true(core_app(k)->outage.lasts);
    try_logins(k, NODE_C, false);
    assert_accepted(core_heard(k, NODE_C, false) && core_canary(k, NODE_A, ROLE_STANDBY, CANARY_REFUSED), k);
    assert_accepted(core_pass_in_log(k, 7000) && core_heard(k, NODE_C, true), k);
    assert_true(core_app(k)->outage.lasts);
}

TEST_ON(a_primary_that_may_write_on_promises_is_no_outage, struct core *k)
{
    assert_accepted(core_expire_alone(k) && core_pass_in_log(k, MINUTE_MS), k);
    assert_int_equal(core_app(k)->outage.id, 0);
}

TEST_ON(the_time_of_a_pause_does_not_count_as_unusable, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    for (node_id node = NODE_A; node <= NODE_C; node++)
        try_logins(k, node, true);
    assert_accepted(core_pass_in_log(k, MINUTE_MS), k);
    assert_false(outage_waits_for_entry(&core_app(k)->outage, k->now_ms));
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_int_equal(core_app(k)->outage.id, 0);
}

static void lose_a_and_keep_the_canaries(struct core *k)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        core_app(k)->views[A].opinions[i].word = OPINION_FAILED;
    assert_accepted(core_pass_in_log(k, 1000) && core_start(k, OPERATION_FAILOVER, B, 0), k);
}

TEST_ON(a_failover_counts_the_time_in_which_the_primary_refused_writes_before_it_died, struct core *k)
{
    int64_t refused_ms;

    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_canary(k, n, ROLE_PRIMARY, CANARY_REFUSED), k);
    refused_ms = core_app(k)->outage.unusable_ms;
    assert_accepted(core_pass_in_log(k, 30000) && core_renew(k, true), k);
    lose_a_and_keep_the_canaries(k);
    assert_int_equal(operation_closed_since(core_operation(k)), refused_ms);
    assert_accepted(core_abort(k) && core_pass_in_log(k, 60000) && core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_int_equal(operation_closed_since(core_operation(k)), refused_ms); /* and so does its second try */
    assert_accepted(core_abort(k) && core_pass_in_log(k, 60000), k);
    core_app(k)->renewed_ms = k->state.now_ms; /* it has come back, and only the canary may have failed since */
    core_app(k)->outage.unusable_ms = 0;
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_true(operation_closed_since(core_operation(k)) > refused_ms);
}

TEST_ON(a_failover_does_not_count_an_outage_that_lasts_only_for_want_of_a_canary, struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_canary(k, n, ROLE_PRIMARY, CANARY_REFUSED), k);
    assert_accepted(core_pass_in_log(k, 30000), k);
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_canary(k, n, ROLE_PRIMARY, CANARY_UNKNOWN), k);
    assert_accepted(core_pass_in_log(k, 30000) && core_renew(k, true), k);
    assert_true(core_app(k)->outage.lasts);
    lose_a_and_keep_the_canaries(k);
    assert_int_equal(operation_closed_since(core_operation(k)), core_app(k)->renewed_ms);
}

TEST_ON(an_outage_is_the_primarys_if_it_began_there_or_the_primary_stays_unusable, struct core *k)
{
    struct service *svc = core_app(k);

    svc->outage = (struct outage){ .lasts = true, .site = B, .unusable_ms = k->now_ms };
    assert_false(outage_is_of_primary(svc, k->now_ms));
    assert_true(outage_is_of_primary(svc, k->now_ms + MINUTE_MS));
    svc->outage.site = A;
    assert_true(outage_is_of_primary(svc, k->now_ms));
    svc->outage.lasts = false;
    assert_false(outage_is_of_primary(svc, k->now_ms));
}

static void refuse_writes_for(struct core *k, int64_t span_ms)
{
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_REFUSED) && core_pass_in_log(k, span_ms), k);
    assert_true(core_app(k)->outage.lasts);
}

TEST_ON(an_incident_that_may_be_open_is_closed_although_a_short_outage_follows, struct core *k)
{
    configure(k);
    refuse_writes_for(k, 6 * MINUTE_MS);
    tell(k, CUSTOMERS, NOTICE_BEGAN, "status 504");
    see_writes(k);
    refuse_writes_for(k, MINUTE_MS);
    see_writes(k);
    tell(k, CUSTOMERS, NOTICE_RESOLVED, "");
    refuse_writes_for(k, MINUTE_MS);
    see_writes(k);
    assert_due(k, CUSTOMERS, NOTICE_NONE);
}

TEST_ON(an_incident_that_may_be_open_is_closed_although_after_is_raised, struct core *k)
{
    struct service_config config;

    configure(k);
    refuse_writes_for(k, 6 * MINUTE_MS);
    config = core_app(k)->config;
    config.notify[CUSTOMERS].after_ms = 60 * MINUTE_MS;
    assert_accepted(core_configure(k, &config), k);
    see_writes(k);
    tell(k, CUSTOMERS, NOTICE_RESOLVED, "");
}

TEST_ON(short_outages_add_up_until_they_are_told_or_the_service_is_steady, struct core *k)
{
    configure(k);
    refuse_writes_for(k, 4 * MINUTE_MS);
    see_writes(k);
    core_pass(k, 10 * MINUTE_MS);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < 2; i++) {
            refuse_writes_for(k, 2 * MINUTE_MS);
            see_writes(k);
            assert_due(k, CUSTOMERS, NOTICE_NONE);
        }
        refuse_writes_for(k, MINUTE_MS);
        tell(k, CUSTOMERS, NOTICE_BEGAN, "");
        see_writes(k);
        tell(k, CUSTOMERS, NOTICE_RESOLVED, "");
    }
}
