/* The one line about a service: what it says when something is wrong, and that it names a way out. */
#include "core_fixture.h"

#include "api/api_internal.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static const struct api_judgement *judge(struct core *k)
{
    static struct api_judgement out;
    static const struct api_promises nothing = { .serving = SERVING_BY_LOG };

    api_judge(&k->state, APP, &nothing, k->now_ms, &out);
    return &out;
}

TEST_ON(a_ready_pair_is_ok_and_needs_no_way_out, struct core *k)
{
    assert_int_equal(judge(k)->health, API_OK);
    assert_string_equal(judge(k)->way_out, "");
    core_app(k)->drill = (struct drill){ .phase = DRILL_AWAY, .stranded = true, .by_hand = true };
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_string_equal(judge(k)->way_out, "coordctl failback app");
}

TEST_ON(a_lower_ttl_that_is_not_in_force_is_told, struct core *k)
{
    core_app(k)->lease.ttl_ms = 30000;
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(judge(k)->health, API_OK);
    assert_says(judge(k)->summary, "a failover waits for the earlier ttl of 30 s");
}

TEST_ON(the_lost_primary_is_named_first_when_the_standby_is_behind, struct core *k)
{
    core_app(k)->views[B].behind = true;
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].streaming = false;
    core_lose_a(k);
    assert_says(judge(k)->way_out, "start PostgreSQL and coordd at site-a; or, to accept a loss: coordctl promote");
}

TEST_ON(the_node_beside_the_standby_is_named_while_another_has_its_work, struct core *k)
{
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_NO_SOCKET;
    assert_says(judge(k)->summary, "under local:");
    k->state.members[4] = (struct member){ .id = 15, .site = B, .name = "b2" };
    assert_says(judge(k)->summary, "start coordd at b2");
}

TEST_ON(an_undo_that_waits_says_whether_the_primary_writes, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_abort(k), k);
    assert_says(judge(k)->summary, "primary site-a is not seen to write, and no failover can start");
    assert_accepted(core_heard(k, NODE_A, true) && core_grant(k, A, true), k);
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    assert_says(judge(k)->summary, "primary site-a takes writes, and no failover can start");
}

/* With it gone the loss of the primary's site would be noticed by one node of three, which decides nothing. */
TEST_ON(a_witness_that_is_silent_is_told, struct core *k)
{
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_string_equal(
        judge(k)->summary,
        "primary site-a; no automatic failover is possible: without site-a 1 of 3 coordinators would be "
        "left, and no majority could decide: start coordd at c1");
    assert_accepted(core_heard(k, NODE_C, true), k);
    assert_int_equal(judge(k)->health, API_OK);
}

/* As behind a new firewall rule. The standby's node measures the lag by its own writes at the primary, so `ready` is only its last reading. */
TEST_ON(a_node_that_cannot_use_the_primary_is_told, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(judge(k)->health, API_OK); /* the nodes never change their opinions at the same moment */
    core_pass(k, 10000);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_non_null(strstr(judge(k)->summary, "node b1 at site-b"));
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_int_equal(judge(k)->health, API_OK);
}

/* The other nodes have just restarted, so they have no open session. */
TEST_ON(hanging_logins_are_not_blamed_on_the_network, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_non_null(strstr(judge(k)->summary, "answers no new client"));
    assert_says(judge(k)->way_out, "coord restarts PostgreSQL");
    core_app(k)->paused = true;
    assert_says(judge(k)->way_out, "start it yourself");
    core_app(k)->paused = false;
    assert_accepted(core_heard(k, NODE_A, false), k); /* its word is old now: the site may be lost */
    assert_null(strstr(judge(k)->summary, "answers no new client"));
}

TEST_ON(a_voter_that_has_not_joined_is_not_missed, struct core *k)
{
    core_command(k, COMMAND_MEMBER_ADD)->member_add =
        (struct command_member_add){ .name = "d1", .site = "site-d", .address = "10.0.0.4:7400", .voter = true };
    assert_accepted(core_apply(k), k);
    assert_int_equal(judge(k)->health, API_OK);
}

static bool blocks(struct core *k, bool led, const char *name)
{
    struct json_t *list =
        api_view_obstacles(&k->state, APP, B, &(struct api_node){ .leader = led ? NODE_C : 0 }, k->now_ms);
    bool found = false;

    for (size_t i = 0; i < json_item_count(list); i++)
        if (strcmp(json_look_text(json_item(list, i), "gate"), name) == 0)
            found = !json_look_bool(json_item(list, i), "passed");
    json_free(list);
    return found;
}

TEST_ON(why_says_no_without_a_leader_or_a_guard, struct core *k)
{
    assert_false(blocks(k, true, "majority") || blocks(k, true, "guard"));
    assert_true(blocks(k, false, "majority"));
    core_app(k)->lease.enforcement.enforcing = false;
    assert_true(blocks(k, true, "guard"));
}

TEST_ON(an_application_that_nobody_reaches_is_told, struct core *k)
{
    const uint8_t failed = 1u << KIND_APPLICATION;

    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, failed), k);
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, failed), k);
    assert_int_equal(judge(k)->health, API_OK); /* one still reaches it */
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_UP, ROLE_PRIMARY, failed), k);
    core_app(k)->views[A].opinions[0].canary = CANARY_WRITTEN;
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_says(judge(k)->summary, "takes writes, but its application fails its health check");
    assert_non_null(strstr(judge(k)->way_out, "coordctl takeover app"));
    core_app(k)->last_failover_ms = k->now_ms;
    assert_says(judge(k)->summary, "lockout after a failover");
    assert_says(judge(k)->summary, "its application fails its health check");
}

/* Who reads this at 03:00 needs to know when something happens, and how to hasten or stop it. */
TEST_ON(a_lost_primary_is_told_with_what_happens_next, struct core *k)
{
    core_app(k)->config.timing.hold_down_ms = 20000;
    core_lose_a(k);
    assert_string_equal(judge(k)->summary,
                        "primary site-a is down; unless it recovers, a failover to site-b starts in 20 s");
    assert_string_equal(
        judge(k)->way_out,
        "wait; to fail over now: coordctl promote site-b -s app; to prevent the failover: coordctl pause app");
    core_pass(k, 20000);
    assert_string_equal(judge(k)->summary,
                        "primary site-a is down; unless it recovers, a failover to site-b starts now");
    core_app(k)->paused = true;
    assert_string_equal(judge(k)->way_out,
                        "unless somebody works on that server, coordctl resume app: then the failover may start");
    core_app(k)->paused = false;
    core_app(k)->config.mode = MODE_SHADOW;
    assert_string_equal(judge(k)->summary, "primary site-a is down, and the service is not moved: mode is shadow: "
                                           "coord moves nothing until the services file says mode: auto or propose");
    assert_string_equal(judge(k)->way_out, "coordctl promote site-b -s app");
    core_app(k)->views[B].opinions[1].obstacle = OBSTACLE_SILENT; /* whatever is typed, it would be refused */
    assert_string_equal(judge(k)->way_out, "start PostgreSQL and coordd at site-a");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_string_equal(judge(k)->way_out, "start PostgreSQL and coordd at site-a"); /* nobody else could take over */
}

TEST_ON(a_failover_that_would_wait_for_an_unheard_holder_is_told, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(judge(k)->health, API_OK); /* the machine can be switched off */
    k->state.services[APP + 1] = *core_app(k);
    k->state.service_end = APP + 2;
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_says(judge(k)->summary, "the leader does not reach a1, which would have to stop the server");
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = true;
    assert_int_equal(judge(k)->health, API_OK);
}

TEST_ON(a_coordinator_that_stays_dead_is_named_first, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_expire(k), k);
    assert_string_equal(judge(k)->summary, "nothing is written: the coordinator of primary site-a is silent; unless it "
                                           "recovers, a failover to site-b starts in 15 s");
    assert_string_equal(judge(k)->way_out,
                        "start coordd, or open its port, at site-a; or wait; to fail over now: coordctl promote site-b "
                        "-s app; to prevent the failover: coordctl pause app");
    core_app(k)->paused = true;
    assert_string_equal(judge(k)->way_out, "start coordd, or open its port, at site-a; or unless somebody works on "
                                           "that server, coordctl resume app: then the failover may start");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_string_equal(judge(k)->way_out, "start coordd, or open its port, at site-a");
}

TEST_ON(a_guard_that_stays_silent_is_named_first, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, 1), k);
    core_app(k)->views[A].opinions[0].obstacle = OBSTACLE_SILENT;
    assert_accepted(core_expire(k), k);
    assert_says(judge(k)->summary, "the lease_guard of primary site-a is silent; unless it recovers, a failover");
    assert_says(judge(k)->way_out, "correct guard_socket, or restart PostgreSQL with lease_guard, at site-a; or wait");
    /* Started without lease_guard, the sealed server is a standby. Promoted by hand, it would write without a lease. */
    core_app(k)->views[A].opinions[0].role = ROLE_STANDBY;
    assert_says(judge(k)->summary, "the lease_guard of primary site-a is silent");
    assert_null(strstr(judge(k)->way_out, "pg_promote"));
}

/* An operator who reads "nothing is written" would vouch for the fence. */
TEST_ON(a_primary_that_its_node_has_lost_sight_of_in_a_pause_may_still_write, struct core *k)
{
    core_app(k)->views[A].opinions[0].obstacle = OBSTACLE_ELSEWHERE;
    assert_accepted(core_expire(k), k);
    assert_says(judge(k)->summary, "nothing is written: correct data_dir under local:");
    core_app(k)->lease.enforcement.enforcing = false;
    assert_says(judge(k)->summary, "or go on without a lease: correct data_dir under local:");
    core_app(k)->views[A].opinions[0].obstacle = OBSTACLE_NONE;
    assert_says(judge(k)->summary, "or go on without a lease: the lease of site-a");
}

TEST_ON(no_promotion_is_advised_while_the_primary_may_be_another_services, struct core *k)
{
    core_app(k)->views[A].opinions[0].obstacle = OBSTACLE_OTHER_SERVICE;
    assert_says(judge(k)->summary, "no automatic failover from site-a is possible: its server may be another");
    assert_accepted(core_expire(k), k);
    assert_says(judge(k)->summary, "primary site-a gets no lease: its server may be another");
    assert_says(judge(k)->way_out, "compare the entries under local: at site-a");
}

TEST_ON(a_primary_whose_lease_has_ended_writes_nothing, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_non_null(strstr(judge(k)->summary, "nothing is written: the lease of site-a (epoch 1) is expired"));
}

TEST_ON(a_primary_that_was_never_promoted_is_named_with_both_ways_out, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_string_equal(judge(k)->summary,
                        "primary site-a is still a standby and its lease is expired: nothing is written anywhere");
    assert_non_null(strstr(judge(k)->way_out, "SELECT pg_promote() at site-a"));
    assert_non_null(strstr(judge(k)->way_out, "coordctl promote SITE -s app"));
}

TEST_ON(a_holder_that_was_replaced_and_proves_nothing_is_named_with_the_way_out, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_renew(k, false), k); /* it enforced nothing */
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_executor(k, A, 15), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_non_null(strstr(judge(k)->summary, "nothing proves that its server is closed"));
    assert_non_null(strstr(judge(k)->way_out,
                           "then coordctl pause app, wait until status shows a live lease, and coordctl resume app"));
}

TEST_ON(after_a_lease_that_was_not_enforced_a_new_directory_has_its_way_out, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_null(strstr(judge(k)->way_out, "data directory"));
    assert_accepted(core_grant(k, A, true), k);
    assert_accepted(core_renew(k, false), k);
    assert_accepted(core_expire(k), k);
    assert_says(judge(k)->way_out, "if its data directory was replaced");
    assert_says(judge(k)->way_out, "coordctl resume app");
}

TEST_ON(a_wrong_address_is_named_and_no_failover_proposed, struct core *k)
{
    static struct service_config config;

    config = core_app(k)->config;
    config.sites[0].port++;
    assert_accepted(core_configure(k, &config), k);
    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_non_null(strstr(judge(k)->summary, "nobody reaches PostgreSQL of site-a at"));
    assert_string_equal(judge(k)->way_out, "correct host and port of site-a under sites: of app, then coordctl apply");
}

static const struct api_judgement *judge_with(struct core *k, const struct api_promises *seen)
{
    static struct api_judgement out;

    api_judge(&k->state, APP, seen, k->now_ms, &out);
    return &out;
}

TEST_ON(a_site_that_falls_silent_is_told_before_it_is_called_down, struct core *k)
{
    struct api_promises seen = { .serving = SERVING_BY_LOG, .unrenewed_ms = 4200 };

    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_non_null(strstr(judge_with(k, &seen)->summary, "site-a does not answer, for 4 s"));
    assert_non_null(strstr(judge_with(k, &seen)->summary, "unless it recovers, site-b takes over"));
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_non_null(strstr(judge_with(k, &seen)->summary, "no automatic failover is possible: it is paused"));
}

/* For a ttl after the last renewal, the lease is live and nothing else looks wrong. */
TEST_ON(a_node_that_knows_no_leader_does_not_say_ok, struct core *k)
{
    struct api_promises seen = { .serving = SERVING_BY_LOG, .leaderless = true, .missing = "b1, c1" };

    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_says(judge_with(k, &seen)->summary, "primary site-a; this node knows no leader");
    assert_says(judge_with(k, &seen)->way_out, "b1, c1");
}

/* The election may be due to the loss of the primary's site. */
TEST_ON(an_election_alone_does_not_bring_the_ok_back, struct core *k)
{
    struct api_promises seen = { .serving = SERVING_BY_LOG, .unheard_since_election = true };

    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_says(judge_with(k, &seen)->summary, "has not renewed its lease with the new leader yet");
}

/* docs/upgrade.md advises this pause. */
TEST_ON(a_paused_primary_writes_on_without_its_node, struct core *k)
{
    const struct api_promises refused = { .serving = SERVING_BY_LOG, .refused_ms = 12000 };

    assert_accepted(core_set(k, SERVICE_PAUSE) && core_renew(k, false), k);
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_non_null(strstr(judge(k)->summary, "takes writes without a lease"));
    assert_int_equal(judge_with(k, &refused)->health, API_CRITICAL); /* PostgreSQL was restarted meanwhile */
    assert_accepted(core_set(k, SERVICE_RESUME) && core_set(k, SERVICE_PAUSE), k);
    assert_int_equal(judge(k)->health, API_CRITICAL); /* no node has opened the guard for this pause */
}

TEST_ON(a_primary_whose_site_has_no_member_needs_one_added, struct core *k)
{
    core_command(k, COMMAND_RECOVER)->recover = (struct command_recover){ .generation = 2, .node = NODE_C };
    assert_accepted(core_apply(k), k);
    assert_non_null(strstr(judge(k)->way_out, "coordctl members add"));
    core_app(k)->views[A].verdict = VERDICT_DOWN;
    assert_says(judge(k)->summary, "primary site-a is down, and the service is not moved");
    assert_says(judge(k)->way_out, "coordctl members add");
}

TEST_ON(after_a_recovery_the_next_lease_needs_no_pause, struct core *k)
{
    core_command(k, COMMAND_RECOVER)->recover = (struct command_recover){ .generation = 2, .node = NODE_B };
    assert_accepted(core_apply(k) && core_expire(k), k);
    assert_null(strstr(judge(k)->way_out, "coordctl pause"));
}

TEST_ON(a_failover_that_is_due_is_counted_down, struct core *k)
{
    core_app(k)->config.timing.hold_down_ms = 20000;
    core_lose_a(k);
    core_pass(k, 6000 - (k->now_ms - core_app(k)->views[A].verdict_ms));
    assert_string_equal(judge(k)->summary,
                        "primary site-a is down; unless it recovers, a failover to site-b starts in 14 s");
    core_pass(k, 14000);
    assert_says(judge(k)->summary, "starts now");
    k->state.service_end = 2;
    k->state.services[1].present = k->state.services[1].lease.enforcement.enforcing = true;
    k->state.services[1].operation = (struct operation){ .id = 1, .state = OPERATION_RUNNING, .started_ms = k->now_ms };
    assert_says(judge(k)->summary, "starts in its turn: another service is being moved");
}

TEST_ON(a_server_that_refuses_its_lease_is_critical, struct core *k)
{
    struct api_promises seen = { .serving = SERVING_BY_LOG, .refused_ms = 12000 };

    assert_int_equal(judge_with(k, &seen)->health, API_CRITICAL); /* as any node sees it */
    assert_non_null(strstr(judge_with(k, &seen)->summary, "PostgreSQL of site-a refuses all writes, for 12 s"));
    assert_non_null(strstr(judge_with(k, &seen)->way_out, "coordctl status at node a1"));
    text_set(seen.refused, sizeof seen.refused, "epoch"); /* as the node beside it knows */
    assert_non_null(strstr(judge_with(k, &seen)->summary, "knows a later epoch than 1, from another cluster"));
    assert_string_equal(judge_with(k, &seen)->way_out,
                        "make sure that every other server is a standby; then restart PostgreSQL at site-a");
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_accepted(core_renew(k, false), k); /* by now the pause should have opened the guard */
    assert_int_equal(judge_with(k, &seen)->health, API_CRITICAL);
    seen.refused_why = "read-only"; /* people have stopped the writes themselves */
    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    seen = (struct api_promises){ .serving = SERVING_BY_LOG, .refused = "epoch" };
    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
}

/* Another restart would not help. */
TEST_ON(a_primary_that_came_back_as_a_standby_within_its_lease_is_to_be_promoted, struct core *k)
{
    const struct api_promises seen = { .serving = SERVING_BY_LOG, .refused_ms = 12000 };

    assert_accepted(core_canary(k, NODE_A, ROLE_STANDBY, CANARY_REFUSED), k);
    assert_null(strstr(judge_with(k, &seen)->way_out, "pg_promote")); /* the address may lead to another server */
    k->holding.in_recovery = true;
    assert_accepted(core_renew(k, true) && core_canary(k, NODE_A, ROLE_STANDBY, CANARY_UNKNOWN), k);
    assert_int_equal(judge(k)->health, API_OK); /* as just after a promotion, before the next read */
    assert_accepted(core_canary(k, NODE_A, ROLE_STANDBY, CANARY_REFUSED), k);
    assert_int_equal(judge_with(k, &seen)->health, API_CRITICAL);
    assert_says(judge_with(k, &seen)->way_out, "SELECT pg_promote() at site-a (its guard opens only under a lease)");
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_UNKNOWN) && core_pass_in_log(k, 7000), k);
    assert_says(judge(k)->summary, "site-a is still a standby"); /* no probe has got in since the restart */
    core_app(k)->config.mode = MODE_SHADOW;
    assert_says(judge_with(k, &seen)->way_out, "only if it has all the writes");
}

TEST_ON(a_node_that_cannot_log_in_does_not_say_ok, struct core *k)
{
    struct api_promises seen = { .serving = SERVING_BY_LOG,
                                 .trouble = "c1 cannot probe app at site-b: password authentication failed" };

    assert_int_equal(judge(k)->health, API_OK);
    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_string_equal(judge_with(k, &seen)->summary, seen.trouble);
}

TEST_ON(a_remark_is_a_warning_that_hides_no_other, struct core *k)
{
    struct api_promises seen = { .serving = SERVING_BY_LOG, .remark = "it would archive no WAL" };

    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_string_equal(judge_with(k, &seen)->summary, seen.remark);
    core_add_c(k);
    core_app(k)->views[C].behind = true;
    assert_says(judge_with(k, &seen)->summary, "site-c has received nothing");
}

TEST_ON(a_name_that_leads_elsewhere_is_told_before_it_is_needed, struct core *k)
{
    struct names_view view = { .text = "app.example.org is 203.0.113.9", .fix = "set it to 192.0.2.1" };
    struct api_promises seen = { .serving = SERVING_BY_LOG, .names = &view };

    assert_int_equal(judge_with(k, &seen)->health, API_OK);
    view.wrong = true;
    assert_int_equal(judge_with(k, &seen)->health, API_WARNING);
    assert_string_equal(judge_with(k, &seen)->summary, view.text);
    assert_string_equal(judge_with(k, &seen)->way_out, view.fix);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_null(strstr(judge_with(k, &seen)->summary, "DNS"));
    view.astray = true;
    assert_says(judge_with(k, &seen)->summary, "no automatic failover");
    assert_says(judge_with(k, &seen)->summary, "DNS leads elsewhere");
    assert_accepted(core_heard(k, NODE_B, true), k);
    core_lose_a(k);
    assert_string_not_equal(judge_with(k, &seen)->summary, view.text); /* there is worse news */
}

TEST_ON(an_old_site_that_only_a_person_can_stand_down_is_told, struct core *k)
{
    struct service *svc = core_app(k);

    svc->config.runbooks[svc->config.runbook_count++] = (struct runbook){ .name = "leave" };
    strcpy(svc->config.on_leave, "leave");
    svc->leave_owed = svc->leave_due = 1u << B;
    assert_int_equal(judge(k)->health, API_OK);
    svc->leave_due = 0;
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_non_null(strstr(judge(k)->way_out, "coordctl run leave --site site-b -s app"));
    svc->leave_owed = 0;
    svc->undo_aborted = 1u << B;
    assert_int_equal(judge(k)->health, API_OK); /* the services file no longer has an `on_abort` */
    strcpy(svc->config.on_abort, "undo");
    assert_says(judge(k)->way_out, "coordctl run undo --site site-b -s app");
}

TEST_ON(a_lockout_names_its_end_and_who_ends_it, struct core *k)
{
    core_app(k)->last_failover_ms = k->now_ms;
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_non_null(strstr(judge(k)->summary, "no automatic failover is possible: lockout after a failover until "));
    assert_string_equal(judge(k)->way_out, "coordctl resume app");
    core_lose_a(k);
    core_app(k)->last_failover_ms = k->now_ms;
    assert_string_equal(judge(k)->way_out, "coordctl resume app: then the failover may start");
    core_app(k)->views[A].aborted_ms = k->now_ms; /* `resume` does not end that wait */
    assert_string_equal(judge(k)->way_out, "coordctl promote site-b -s app");
}

TEST_ON(a_standby_whose_node_is_silent_or_has_just_started_is_not_ready, struct core *k)
{
    struct opinion *own = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    assert_true(api_standby_ready(&k->state, APP, B));
    own->word = OPINION_UNKNOWN; /* it has not looked yet; what it measured before stands */
    assert_true(own->ready);
    assert_false(api_standby_ready(&k->state, APP, B));
    own->word = OPINION_UP;
    assert_accepted(core_heard(k, NODE_B, false), k); /* what it said last stays in the state */
    assert_false(api_standby_ready(&k->state, APP, B));
}

TEST_ON(without_a_leader_what_this_node_does_is_the_news, struct core *k)
{
    static const struct {
        enum serving serving;
        bool given;
        enum api_health health;
        const char *says;
    } rows[] = {
        { SERVING_BY_PROMISES, false, API_WARNING,
          "primary site-a still takes writes, because b1 promised not to take over; for 12 s" },
        { SERVING_CLOSED, false, API_CRITICAL,
          "primary site-a has stopped writing (last renewal 12 s ago): no leader answers" },
        { SERVING_BY_LOG, true, API_WARNING, "this node has promised b1 not to take over for another 13 s" },
        { SERVING_NOT_KNOWN, true, API_WARNING, "this node has promised b1 not to take over for another 13 s" },
        { SERVING_NOT_KNOWN, false, API_WARNING, "the primary was site-a when this node last knew a leader" },
    };
    struct api_judgement out;

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct api_promises promises = {
            .serving = rows[i].serving, .given = rows[i].given, .ms = 12345, .nodes = "b1", .missing = "c1, c2"
        };

        api_judge(&k->state, APP, &promises, k->now_ms, &out);
        assert_int_equal(out.health, rows[i].health);
        assert_says(out.summary, rows[i].says);
        assert_int_equal(strncmp(out.way_out, "start coordinators until a majority runs: c1, c2", 48), 0);
        assert_int_equal(strstr(out.way_out, "network; only if none runs") != NULL, rows[i].serving == SERVING_CLOSED);
    }
    api_judge(&k->state, APP, &(struct api_promises){ .serving = SERVING_CLOSED, .glass_broken = true }, k->now_ms,
              &out);
    assert_int_equal(out.health, API_CRITICAL);
    assert_non_null(strstr(out.summary, "the glass is broken"));
    assert_non_null(strstr(out.way_out, "coordctl pause app, remove lease_guard.break_glass"));
}

TEST_ON(a_primary_that_fails_is_critical_though_too_few_are_left_for_a_verdict, struct core *k)
{
    assert_accepted(core_heard(k, NODE_C, false), k);
    for (node_id n = NODE_A; n <= NODE_B; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_GRAY, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "too few coordinators are in contact");
}

TEST_ON(a_move_of_which_only_the_checkpoint_is_left_wakes_nobody, struct core *k)
{
    core_ready_to_follow(k);
    core_operation(k)->runs[core_run(k, STEP_CHECKPOINT, B)].state = RUN_PENDING;
    assert_accepted(core_skip(k, "dns") && core_skip(k, "app"), k);
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_accepted(core_skip(k, "verify"), k);
    assert_true(operation_active(core_operation(k)));
    for (node_id n = NODE_B; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_int_equal(judge(k)->health, API_WARNING);
    assert_says(judge(k)->summary, "site-b takes writes; failover from");
    assert_accepted(core_expire(k), k); /* the new primary is lost, too */
    assert_int_equal(judge(k)->health, API_CRITICAL);
}

TEST_ON(an_open_step_does_not_hide_that_the_new_primary_is_lost, struct core *k)
{
    core_ready_to_follow(k);
    assert_says(judge(k)->summary, "site-b takes writes");
    assert_accepted(core_expire(k), k);
    assert_true(operation_active(core_operation(k)));
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_null(strstr(judge(k)->summary, "takes writes"));
}

/* The site is lost just after pg_promote, before its node has reported the new role. */
TEST_ON(a_primary_that_is_lost_is_not_called_a_standby, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    core_lose_a(k);
    assert_says(judge(k)->summary, "primary site-a is down");
}

TEST_ON(of_two_blocked_sites_status_names_the_one_that_the_leader_would_take, struct core *k)
{
    core_add_c(k);
    assert_accepted(core_ready(k, B, false) && core_ready(k, C, false), k);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 1u << KIND_DATABASE), k);
    core_lose_a(k);
    assert_says(judge(k)->summary, "site-c");
    assert_says(judge(k)->way_out, "coordctl promote site-c");
}

TEST_ON(a_closed_guard_beside_a_silent_node_is_not_cured_by_a_restart_of_postgres, struct core *k)
{
    const struct api_promises seen = { .serving = SERVING_BY_LOG, .refused_ms = 5000 };

    assert_says(judge_with(k, &seen)->way_out, "restart PostgreSQL");
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_says(judge_with(k, &seen)->way_out, "or open its port, at site-a");
}
