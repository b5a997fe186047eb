/* What the line about a service says of its standbys and of synchronous replication. */
#include "core_fixture.h"

#include "api/api_internal.h"
#include "base/text.h"
#include "core/partner.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static const struct api_judgement *judge(struct core *k)
{
    static struct api_judgement out;
    static const struct api_promises nothing = { .serving = SERVING_BY_LOG };

    api_judge(&k->state, APP, &nothing, k->now_ms, &out);
    return &out;
}

TEST_ON(a_synchronous_service_without_its_partner_is_not_ok, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_DEGRADABLE;
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_non_null(strstr(judge(k)->way_out, "site-b streams from the slot site_b"));
    core_app(k)->partner.in_sync = true;
    assert_int_equal(judge(k)->health, API_OK);
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner.waited_count = PARTNER_PATIENCE;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_non_null(strstr(judge(k)->way_out, "replication: sync_degradable"));
    assert_says(judge(k)->way_out, "it streams, but is behind");
    *core_operation(k) =
        (struct operation){ .id = 7, .kind = OPERATION_SWITCHOVER, .state = OPERATION_PREPARING, .to = B };
    assert_says(judge(k)->way_out, "coordctl abort 7, then set replication: sync_degradable");
    *core_operation(k) = (struct operation){ 0 };
    core_app(k)->lease.enforcement.enforcing = false;
    assert_says(judge(k)->summary, "may acknowledge writes without a standby");
}

TEST_ON(resume_is_not_advised_plainly_when_it_would_stop_the_writes, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->paused = true;
    assert_string_equal(judge(k)->way_out, "when the work that needed the pause is done, coordctl resume app");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_says(judge(k)->way_out, "first make a standby stream");
    core_app(k)->paused_until_ms = k->state.now_ms + 30000;
    assert_says(judge(k)->way_out, "the pause ends in 30 s, and sync then stops all writes");
}

/* A pause makes the service asynchronous, and only its lost primary could show that it is in sync again. */
TEST_ON(a_synchronous_service_is_not_told_that_resume_starts_its_failover, struct core *k)
{
    core_lose_a(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_says(judge(k)->way_out, "coordctl pause app (after that, only a promotion by hand moves it)");
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_says(judge(k)->way_out, "coordctl promote site-b -s app (during a pause it asks for more options)");
    core_app(k)->paused_until_ms = k->now_ms + 60000;
    assert_says(judge(k)->way_out,
                "keep the pause from running out (coordctl pause without --for), then coordctl promote");
}

/* Without its partner, a virtual machine that was only paused could acknowledge writes after the move. */
TEST_ON(nor_is_a_degradable_one_that_fears_a_paused_machine, struct core *k)
{
    core_lose_a(k);
    core_app(k)->config.replication = REPLICATION_DEGRADABLE;
    core_app(k)->config.accept_vm_pause = false;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_says(judge(k)->way_out, "coordctl pause app (after that, only a promotion by hand moves it)");
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_says(judge(k)->way_out, "coordctl promote site-b -s app");
    core_app(k)->config.accept_vm_pause = true;
    assert_says(judge(k)->way_out, "coordctl resume app: then the failover may start");
}

TEST_ON(writes_hang_when_the_partner_fails_while_renewals_are_handed_on, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_DEGRADABLE;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 0), k);
    assert_int_equal(judge(k)->health, API_WARNING); /* the next renewals end the wait */
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "acknowledges nothing: its standby site-b does not stream");
}

TEST_ON(a_standby_that_is_being_rewound_need_not_be_started, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner.site = SITE_NONE;
    assert_says(judge(k)->way_out, "start a standby");
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_REJOINS;
    assert_says(judge(k)->summary, "site-b is still being made its standby");
    assert_says(judge(k)->way_out, "wait until it streams");
    assert_null(strstr(judge(k)->summary, "checkpoint"));
    (void)operation_add_run(core_operation(k), STEP_CHECKPOINT, A);
    assert_says(judge(k)->summary, "its standby, which needs the checkpoint under way at site-a");
    core_operation(k)->runs[0].state = RUN_DONE;
    assert_null(strstr(judge(k)->summary, "checkpoint"));
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_STRANDED;
    assert_says(judge(k)->way_out, "event=rejoin_failed names in coordd's log at site-b");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_says(judge(k)->way_out, "start a standby");
}

TEST_ON(a_primary_that_is_lost_during_a_change_of_partner_has_two_ways_out, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = C };
    assert_says(judge(k)->way_out,
                "start PostgreSQL and coordd at site-a; or, to accept a loss: coordctl promote site-c");
    core_app(k)->config.replication = REPLICATION_DEGRADABLE; /* nothing blocks, so the order of the sites counts */
    assert_says(judge(k)->summary, "a failover to site-b starts");
}

TEST_ON(a_partner_that_is_not_ready_is_preferred_and_loses_nothing, struct core *k)
{
    core_add_c(k);
    assert_accepted(core_ready(k, C, false), k);
    core_lose_a(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = C, .in_sync = true };
    assert_says(judge(k)->way_out, "with no acknowledged write lost: coordctl promote site-c");
}

TEST_ON(a_third_standby_is_blamed_only_while_its_node_is_heard, struct core *k)
{
    struct api_judgement alone = { .health = API_OK };

    core_add_c(k);
    core_app(k)->views[C].behind = true;
    assert_says(judge(k)->summary, "site-c has received nothing");
    assert_accepted(core_heard(k, NODE_C, false), k);
    core_app(k)->views[C].behind = true;
    api_judge_other_standbys(&k->state, core_app(k), k->now_ms,
                             &alone); /* with three voters the silence is worse news */
    assert_int_equal(alone.health, API_WARNING);
    assert_says(alone.summary, "the coordinator of site-c is silent");
    assert_null(strstr(alone.summary, "received nothing"));
}

static void sees_all_well(struct core *k, node_id node)
{
    assert_accepted(core_opinion(k, node, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_opinion(k, node, B, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_int_equal(judge(k)->health, API_OK);
}

TEST_ON(a_standby_that_another_node_cannot_connect_to_is_not_ok, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_A, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(judge(k)->health, API_OK); /* it may have just started */
    k->now_ms += 10000;
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_says(judge(k)->summary, "node a1 cannot connect to the standby at site-b");
    assert_says(judge(k)->way_out, "from a1 to PostgreSQL at site-b");
    sees_all_well(k, NODE_A);
}

TEST_ON(the_network_is_not_blamed_for_a_third_standby_that_is_down, struct core *k)
{
    struct api_judgement alone = { .health = API_OK };

    core_add_c(k);
    assert_accepted(core_opinion(k, NODE_C, C, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    api_judge_probes(&k->state, APP, k->now_ms + 10000, &alone);
    assert_int_equal(alone.health, API_OK);
}

TEST_ON(a_primary_that_one_node_reaches_only_on_an_old_session_is_not_ok, struct core *k)
{
    sees_all_well(k, NODE_A);
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)].kinds_up = 1u << KIND_DATABASE;
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_UP, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    k->now_ms += 10000;
    assert_says(judge(k)->summary, "fails the probes of node c1");
    sees_all_well(k, NODE_C);
}

TEST_ON(a_standby_that_cannot_connect_to_the_primary_is_not_told_to_start, struct core *k)
{
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = SITE_NONE, .waited_count = PARTNER_PATIENCE };
    assert_says(judge(k)->way_out, "start a standby");
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_says(judge(k)->way_out, "check the network from b1 to PostgreSQL at site-a");
}

TEST_ON(the_standby_that_holds_up_the_first_lease_is_named, struct core *k)
{
    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ 0 };
    assert_says(judge(k)->summary, "has loaded lease_guard");
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)].obstacle = OBSTACLE_NO_SOCKET;
    assert_says(judge(k)->way_out, "guard_socket");
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)].obstacle = OBSTACLE_NONE;
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].role = ROLE_UNKNOWN;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary,
                "the configured primary is closed: site-a gets its first lease when site-b is seen to be a standby");
    core_app(k)->paused = true;
    assert_says(judge(k)->summary, "its pause cannot end before that");
    core_app(k)->paused_until_ms = k->state.now_ms;
    assert_says(judge(k)->summary, "to be a standby; its pause is overdue");
    core_app(k)->paused = core_app(k)->armed = false;
    assert_int_equal(judge(k)->health, API_WARNING);
}

TEST_ON(a_pause_that_outlasts_its_time_for_want_of_a_first_lease_is_told, struct core *k)
{
    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ 0 };
    core_app(k)->paused = true;
    core_app(k)->paused_until_ms = k->now_ms + 1;
    assert_null(strstr(judge(k)->summary, "overdue"));
    core_app(k)->paused_until_ms = k->now_ms;
    assert_says(judge(k)->summary, "has loaded lease_guard; its pause is overdue, and lasts until the first lease");
}

static bool put_first(struct core *k, enum mode mode, site_id primary)
{
    struct command_service_put *put = &core_command(k, COMMAND_SERVICE_PUT)->service_put;

    put->replaces = core_app(k)->config_version;
    put->config = core_app(k)->config;
    put->config.mode = mode;
    put->config.primary = primary;
    return core_apply(k);
}

TEST_ON(beside_a_second_primary_nothing_opens_or_closes_a_server_before_the_first_lease, struct core *k)
{
    struct opinion *other = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ 0 };
    other->role = ROLE_PRIMARY;
    assert_false(core_set(k, SERVICE_PAUSE));
    assert_false(put_first(k, MODE_SHADOW, A));
    core_app(k)->armed = false;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "calls site-a the primary, but site-b is no standby");
    assert_false(core_set(k, SERVICE_ARM));
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_set(k, SERVICE_ARM), k);
    assert_false(core_set(k, SERVICE_RESUME));
    core_app(k)->paused_until_ms = k->state.now_ms;
    assert_false(core_set(k, SERVICE_PAUSE_OVER));
    core_app(k)->config.mode = MODE_SHADOW;
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_false(put_first(k, MODE_AUTO, A));
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)].role = ROLE_STANDBY;
    assert_says(judge(k)->way_out, "write `primary: site-b`");
    assert_accepted(put_first(k, MODE_AUTO, B), k);
}

TEST_ON(shadow_is_not_left_while_the_first_lease_waits_for_a_standby, struct core *k)
{
    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ 0 };
    core_app(k)->config.mode = MODE_SHADOW;
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_says(judge(k)->way_out, "start coordd at site-a");
    assert_accepted(core_heard(k, NODE_A, true) && core_heard(k, NODE_B, false), k);
    assert_false(put_first(k, MODE_AUTO, A));
    assert_accepted(core_heard(k, NODE_B, true) && put_first(k, MODE_AUTO, A), k);
}

TEST_ON(shadow_is_not_left_while_the_first_lease_waits_for_a_probe, struct core *k)
{
    struct opinion *own = &core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)];

    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ 0 };
    own->obstacle = OBSTACLE_UNCONFIRMED;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "site-a gets no first lease");
    assert_says(judge(k)->way_out, "the address and login in the services file");
    assert_says(judge(k)->way_out, "coordctl pause app lets it write");
    core_app(k)->armed = false;
    assert_false(core_set(k, SERVICE_ARM));
    assert_accepted(put_first(k, MODE_SHADOW, A) && core_set(k, SERVICE_ARM), k);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_false(put_first(k, MODE_AUTO, A));
    own->obstacle = OBSTACLE_NONE;
    assert_accepted(put_first(k, MODE_AUTO, A), k);
}

TEST_ON(a_partner_that_stops_streaming_behind_an_unheard_holder_is_critical, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    core_app(k)->views[B].unreceived_ms = core_app(k)->renewed_ms + 1;
    assert_int_not_equal(judge(k)->health, API_CRITICAL);
    core_app(k)->renewed_ms += 2;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "its standby site-b does not stream");
}

TEST_ON(the_last_standby_is_offered_when_the_partner_is_lost_with_the_primary, struct core *k)
{
    core_add_c(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    core_lose_a(k);
    k->state.members[state_member_slot(&k->state, NODE_B)].heard = false;
    assert_says(judge(k)->summary, "site-b");
    assert_says(judge(k)->way_out, "to accept a loss: coordctl promote site-c -s app");
}

TEST_ON(a_promotion_is_advised_with_what_no_force_can_replace, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    core_lose_a(k);
    assert_string_equal(judge(k)->way_out, "coordctl promote site-b -s app");
    *core_operation(k) =
        (struct operation){ .id = 7, .kind = OPERATION_RUNBOOK, .state = OPERATION_WORKING, .runbook = "restore" };
    assert_says(judge(k)->way_out, "(runbook restore is open, so promote needs coordctl abort 7 first)");
    text_set(core_app(k)->config.on_leave, NAME_MAX_BYTES, "restore");
    assert_null(strstr(judge(k)->way_out, "abort"));
    core_app(k)->armed = false;
    assert_says(judge(k)->way_out, "(promote needs coordctl arm app first)");
}

/* If a witness cannot probe it, nobody finds it lost, and the machine is never switched off. */
TEST_ON(a_warning_about_a_service_that_keeps_the_machine_on_is_one_about_its_neighbour, struct core *k)
{
    static struct api_trouble troubles[NODES_MAX];
    struct service *other = &k->state.services[APP + 1];
    const struct api_promises promises = { .serving = SERVING_BY_LOG, .troubles = troubles };
    struct api_judgement out;

    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    *other = *core_app(k);
    text_set(other->config.name, sizeof other->config.name, "shop");
    k->state.service_end = APP + 2;
    for (unsigned spared = 0; spared <= 5; spared++) {
        core_app(k)->config.accept_vm_pause = spared == 0;
        core_app(k)->partner = (struct partner){ .site = B, .in_sync = spared == 1 };
        other->paused = spared != 2;
        other->lease.holder = spared == 3 ? NODE_B : NODE_A;
        troubles[state_member_slot(&k->state, NODE_C)].services[APP + 1] = spared != 4;
        api_judge(&k->state, APP, &promises, k->now_ms, &out);
        assert_int_equal(out.health, spared < 5 ? API_OK : API_WARNING);
    }
    assert_says(out.summary, "service shop shares the primary's machine");
}

/* The services file cannot be changed while the proposal stands. */
TEST_ON(a_proposal_that_now_fears_a_paused_guest_is_replaced_by_a_promotion, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    core_app(k)->config.accept_vm_pause = false;
    assert_null(strstr(judge(k)->way_out, "coordctl approve"));
    assert_says(judge(k)->way_out, "then coordctl promote site-b -s app");
}

TEST_ON(a_node_beside_another_server_than_a_paused_guest_has_its_way_out, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_expire(k) && core_executor(k, A, 15), k);
    assert_accepted(core_opinion(k, 15, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_null(strstr(judge(k)->way_out, "coordctl pause"));
    core_app(k)->config.accept_vm_pause = false;
    for (int heard = 1; heard >= 0; heard--) {
        k->state.members[state_member_slot(&k->state, NODE_A)].heard = heard;
        assert_accepted(core_pass_in_log(k, 10000), k);
        assert_says(judge(k)->summary, "the server that held the last one may be a paused guest");
        assert_says(judge(k)->way_out, "has stopped, then coordctl pause app, wait until status shows a live lease");
    }
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    assert_says(judge(k)->summary, "a failover to site-b starts");
}

TEST_ON(the_advice_about_a_rival_depends_on_who_serves, struct core *k)
{
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)] =
        (struct opinion){ .word = OPINION_UP, .role = ROLE_PRIMARY, .obstacle = OBSTACLE_OPEN };
    assert_accepted(core_renew(k, true), k);
    assert_says(judge(k)->summary, "there may be two primaries");
    assert_says(judge(k)->way_out, "copy its data directory away, and only then");
    core_lose_a(k);
    assert_says(judge(k)->summary, "site-a, which is down");
    assert_says(judge(k)->way_out, "keep PostgreSQL and coordd at site-a off");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_says(judge(k)->way_out, "if its server is lost for good");
}

TEST_ON(a_primary_that_fails_while_its_renewals_are_handed_on_is_an_outage, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false) && core_renew(k, true), k);
    assert_says(judge(k)->summary, "if its PostgreSQL hangs, no failover follows");
    for (node_id n = NODE_B; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_FAILED, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->way_out, "members transfer");
    assert_accepted(core_pass_in_log(k, 7000), k);
    assert_true(core_app(k)->outage.lasts);
    k->state.quorum_index = k->state.applied_index; /* after a cold start that renewal is an old one */
    assert_null(strstr(judge(k)->way_out, "members transfer"));
}

TEST_ON(giving_a_stand_in_up_does_not_advise_a_resume_that_could_stop_writes, struct core *k)
{
    core_app(k)->views[B].rival = core_app(k)->views[B].stands_in = true;
    assert_says(judge(k)->way_out, "coordctl pause app; then status says when to resume");
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)].obstacle = OBSTACLE_LACKS;
    assert_says(judge(k)->way_out, "do not give site-b up: site-a has an older copy");
    core_app(k)->views[B].rival = core_app(k)->views[B].stands_in = false;
    core_app(k)->lease.state = LEASE_EXPIRED;
    assert_says(judge(k)->way_out, "Do not pause yet");
}

TEST_ON(a_node_without_a_leader_gives_no_advice_about_a_move_that_may_be_over, struct core *k)
{
    struct api_judgement out;

    core_begin_failover(k);
    api_judge(&k->state, APP, &(struct api_promises){ .leaderless = true }, k->now_ms, &out);
    assert_says(out.way_out, "coordctl status at another node");
}

TEST_ON(promises_do_not_replace_the_standby_of_a_synchronous_service, struct core *k)
{
    struct api_judgement out;

    core_app(k)->config.replication = REPLICATION_SYNC;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    api_judge(&k->state, APP, &(struct api_promises){ .serving = SERVING_BY_PROMISES }, k->now_ms, &out);
    assert_says(out.summary, "writes hang unless its standby confirms them");
}

TEST_ON(a_server_on_a_later_timeline_is_not_called_old, struct core *k)
{
    struct opinion *own = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    own->role = ROLE_PRIMARY;
    assert_says(judge(k)->summary, "as an old primary");
    own->later_timeline = 2;
    assert_says(judge(k)->summary, "may have newer writes");
    assert_accepted(core_expire(k) && core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_says(judge(k)->way_out, "coordctl promote site-b -s app: that server has been promoted since");
    assert_null(strstr(judge(k)->way_out, "once its"));
    own->word = OPINION_FAILED;
    assert_says(judge(k)->way_out, "once its PostgreSQL and coordd answer, coordctl promote site-b");
}

TEST_ON(a_standby_without_a_member_is_not_told_to_start_one, struct core *k)
{
    k->state.members[state_member_slot(&k->state, NODE_B)] = (struct member){ 0 };
    assert_says(judge(k)->summary, "site-b has no coordinator");
}

TEST_ON(a_switchover_does_not_hide_that_nobody_can_log_in, struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        core_app(k)->views[A].opinions[i].kinds_up = 0;
        core_app(k)->views[A].opinions[i].kinds_failed = 1u << KIND_DATABASE;
    }
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->way_out, "--force=gap");
}

TEST_ON(a_new_executor_at_the_standby_is_not_ok_until_the_holder_knows_of_it, struct core *k)
{
    core_app(k)->views[B].executor_index = k->state.applied_index;
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_says(judge(k)->summary, "since site-b got another executor");
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(judge(k)->health, API_OK);
}

TEST_ON(a_third_site_is_offered_when_the_new_primary_dies_before_its_first_write, struct core *k)
{
    core_add_c(k);
    core_ready_to_promote(k);
    assert_accepted(core_step(k, STEP_SEVER, C) && core_promote(k, B) && core_step(k, STEP_PROMOTE, B), k);
    assert_null(strstr(judge(k)->summary, "down too"));
    core_app(k)->views[B].verdict = VERDICT_DOWN;
    assert_says(judge(k)->summary, "site-b is down too, and no failover starts; it may hold writes");
    assert_says(judge(k)->way_out, "; or coordctl promote SITE -s app --force=operation");
}

TEST_ON(a_move_that_the_recovered_log_ends_with_hides_no_other_primary, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    k->state.generation_index = k->state.applied_index;
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_says(judge(k)->summary, "site-a is no standby, so the recovered log may lack a move");
}

TEST_ON(a_silent_guard_may_mean_that_the_wrong_node_lists_the_service, struct core *k)
{
    struct opinion *at_b = core_app(k)->views[B].opinions;
    int neighbour = state_member_slot(&k->state, NODE_C);

    at_b[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_SILENT;
    assert_null(strstr(judge(k)->summary, "out of local:"));
    k->state.members[neighbour].site = B;
    assert_says(judge(k)->summary, "take the service out of local: at node");
    at_b[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_OTHER_SERVICE;
    assert_says(judge(k)->summary, "take the service out of local: at node");
    at_b[neighbour].obstacle = OBSTACLE_NO_SOCKET;
    assert_null(strstr(judge(k)->summary, "out of local:"));
}

TEST_ON(status_does_not_deny_a_write_that_a_node_has_seen, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    assert_says(judge(k)->summary, "nothing is written");
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_says(judge(k)->summary, "a write without a lease was seen");
}

TEST_ON(a_standbys_node_that_is_kept_out_by_an_unheard_holder_is_not_called_stopped, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    core_app(k)->views[B].executor = 15;
    core_app(k)->views[B].opinions[4].obstacle = OBSTACLE_NO_SOCKET;
    assert_true(core_heard(k, NODE_A, false) && core_renew(k, true));
    assert_says(judge(k)->way_out, "coordctl members transfer");
    assert_says(judge(k)->summary, "no automatic failover is possible");
    assert_says(judge(k)->summary, "the leader does not reach a1");
}
