/* The cluster, its configuration, and what nodes think. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup_bare, core_teardown);

TEST_ON(a_cluster_is_initialised_once, struct core *k)
{
    struct command *c = core_command(k, COMMAND_CLUSTER_INIT);

    c->cluster_init.cluster_id = 8;
    assert_refused(core_apply(k), k);
    assert_int_equal(k->state.cluster_id, 7);
}

TEST_ON(a_cluster_without_an_id_or_with_a_bad_name_is_refused, struct core *k)
{
    state_init(&k->state);
    (void)core_command(k, COMMAND_CLUSTER_INIT);
    assert_refused(core_apply(k), k);
    k->command.cluster_init = (struct command_cluster_init){ .cluster_id = 8, .sites[0].name = "a\r\nb" };
    assert_refused(core_apply(k), k);
}

TEST_ON(members_begin_unheard, struct core *k)
{
    struct command *c;

    state_init(&k->state);
    c = core_command(k, COMMAND_CLUSTER_INIT);
    c->cluster_init.cluster_id = 7;
    c->cluster_init.members[0] = (struct member){ .id = 1, .heard = true, .heard_index = 99 };
    assert_accepted(core_apply(k), k);
    assert_false(k->state.members[0].heard);
    assert_int_equal(k->state.members[0].heard_index, 0);
}

TEST_ON(display_time_never_moves_back, struct core *k)
{
    k->now_ms = 5000000;
    assert_accepted(core_set(k, SERVICE_ARM), k);
    k->now_ms = 4000000;
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_int_equal(k->state.now_ms, 5000000);
}

TEST_ON(a_time_that_is_no_time_is_ignored, struct core *k)
{
    int64_t before = k->state.now_ms;
    const int64_t times[] = { INT64_MAX, AT_MS_MAX + 1, -1, INT64_MIN };

    for (unsigned i = 0; i < sizeof times / sizeof times[0]; i++) {
        k->now_ms = times[i];
        (void)core_set(k, i % 2 ? SERVICE_ARM : SERVICE_PAUSE);
        assert_int_equal(k->state.now_ms, before);
    }
}

/* --- configuration --- */

static bool configure_from(struct core *k, uint64_t replaces)
{
    struct command *c = core_command(k, COMMAND_SERVICE_PUT);

    core_config(&c->service_put.config);
    c->service_put.replaces = replaces;
    text_set(c->who, sizeof c->who, "alice via b1");
    return core_apply(k);
}

TEST_ON(of_two_who_change_a_service_the_second_learns_of_the_first, struct core *k)
{
    assert_int_equal(k->state.config_version, 1);
    assert_accepted(configure_from(k, 1), k);
    assert_int_equal(k->outcome.value, 2);
    assert_refused(configure_from(k, 1), k);
    core_expect_reason(k, "service app was changed meanwhile, by alice via b1 in version 2");
    assert_refused(configure_from(k, 0), k); /* who thought that it is new */
    assert_accepted(core_remove(k), k);
    assert_refused(configure_from(k, 2), k);
    core_expect_reason(k, "service app was removed meanwhile, by test");
    assert_accepted(configure_from(k, 0), k);
    assert_int_equal(k->state.config_version, 4);
}

TEST_ON(numbers_that_do_not_fit_are_refused_with_the_rule, struct core *k)
{
    struct service_config config;

    core_config(&config);
    config.timing.ttl_ms = 1000;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "service app: ttl - margin");
}

/* Who has a node's key writes entries that no reader of files has seen. */
TEST_ON(what_no_file_can_say_is_refused, struct core *k)
{
    struct service_config config;

    core_config(&config);
    config.timing.probe_timeout_ms = 1;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "the value of 'probe_timeout' is not allowed");
    core_config(&config);
    text_set(config.sites[1].host, HOST_MAX_BYTES, "10.0.0.1\n");
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "the value of 'host' is not allowed");
    core_config(&config);
    text_set(config.takeover[1].after[0], NAME_MAX_BYTES, "Not a name");
    config.takeover[1].after_count = 1;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "the value of 'after' is not allowed");
    core_config(&config);
    text_set(config.takeover[0].with, sizeof config.takeover[0].with, "{}\n    mode: auto");
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "the value of 'with' is not allowed");
    for (unsigned i = 0; i < 2; i++) {
        core_config(&config);
        *(i == 0 ? &config.takeover[0].within_ms : &config.takeover[0].retry_ms) = 0;
        assert_refused(core_configure(k, &config), k);
    }
    core_config(&config);
    config.sites[0].switch_off_else_count = 1;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "no switch_off_program to try first");
}

TEST_ON(a_service_has_a_name_of_its_own_and_sites_of_the_cluster, struct core *k)
{
    struct service_config config;

    core_config(&config);
    config.name[0] = '\0';
    assert_refused(core_configure(k, &config), k);
    core_config(&config);
    config.sites[1].site = 5;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "not one of the cluster's");
    core_config(&config);
    config.sites[1].site = SITE_NONE;
    assert_refused(core_configure(k, &config), k);
    core_config(&config);
    config.sites[1].site = A;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "is listed twice");
    core_config(&config);
    config.primary = C;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "primary is not one of its sites");
    core_config(&config);
    config.site_count = 0;
    assert_refused(core_configure(k, &config), k);
}

TEST_ON(a_service_is_removed_only_in_a_pause_and_without_a_lease, struct core *k)
{
    core_primary(k);
    assert_refused(core_remove(k), k);
    core_expect_reason(k, "it is in use but missing from the file");
    assert_accepted(core_expire(k), k);
    assert_refused(core_remove(k), k); /* it waits for its failover */
    core_app(k)->config.mode = MODE_SHADOW;
    assert_refused(core_remove(k), k);
    assert_accepted(core_pause_and_remove(k), k);
    assert_false(core_app(k)->present);
}

TEST_ON(a_service_whose_revoked_lease_may_still_be_acted_on_is_not_removed, struct core *k)
{
    core_primary(k);
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_refused(core_pause_and_remove(k), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_pause_and_remove(k), k);
}

TEST_ON(a_new_service_does_not_inherit_the_incidents_of_a_removed_one, struct core *k)
{
    struct service_config config;

    core_primary(k);
    assert_accepted(core_start_promotion(k, B, 0) && core_abort(k) && core_expire(k) && core_pause_and_remove(k), k);
    assert_int_equal(k->state.incident_count, 1);
    core_config(&config);
    strcpy(config.name, "billing");
    assert_accepted(core_configure(k, &config), k);
    assert_int_not_equal(state_service(&k->state, "billing"), k->state.incidents[0].service);
}

TEST_ON(a_service_whose_primary_may_go_on_by_promises_is_not_removed, struct core *k)
{
    core_primary(k);
    assert_accepted(core_expire_alone(k), k);
    assert_refused(core_pause_and_remove(k), k);
    core_expect_reason(k, "promises may still let its primary write");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_pause_and_remove(k), k);
}

TEST_ON(a_service_that_comes_back_remembers_nothing, struct core *k)
{
    static const enum command_kind late[] = { COMMAND_SERVICE_SET, COMMAND_REJOIN, COMMAND_EXECUTOR_SET,
                                              COMMAND_GATES_NOTED, COMMAND_DRILL_START };
    struct service_config config;
    epoch_t epoch;

    core_primary(k);
    epoch = core_app(k)->lease.epoch;
    assert_accepted(core_expire(k), k);
    assert_accepted(core_pause_and_remove(k), k);
    for (size_t i = 0; i < sizeof late / sizeof late[0]; i++) {
        (void)core_command(k, late[i]);
        assert_refused(core_apply(k), k);
    }
    memset(&k->state.events, 0, sizeof k->state.events); /* much later, so that it gets its old place */
    core_config(&config);
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->primary, SITE_NONE);
    assert_int_equal(core_app(k)->lease.state, LEASE_NONE);
    assert_false(core_app(k)->armed);
    assert_int_equal(core_app(k)->views[B].opinions[1].role, ROLE_UNKNOWN);
    assert_refused(core_renew_as(k, NODE_A, epoch, INSTANCE, 2000), k); /* from before */
    assert_accepted(core_ready(k, B, true), k);
    assert_accepted(core_grant(k, A, true), k);
    assert_true(core_app(k)->lease.epoch > epoch); /* the counter is never reset */
}

TEST_ON(nothing_changes_under_an_active_operation, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_primary(k);
    config.tier = 3;
    core_begin_failover(k);
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "an operation is active");
    assert_accepted(core_step(k, STEP_SEVER, B) && core_promote(k, B), k);
    assert_refused(core_remove(k), k);
    core_expect_reason(k, "an operation is active");
}

/* A wrong zone or key is found out when the step fails, and that is after the promotion. */
TEST_ON(what_follows_a_promotion_is_mended_while_it_runs, struct core *k)
{
    struct service_config config;

    core_primary(k);
    core_ready_to_promote(k);
    config = core_app(k)->config;
    text_set(config.takeover[0].with, WITH_MAX_BYTES, "{\"program\": \"other\"}");
    text_set(config.sites[1].publish_address, ADDRESS_MAX_BYTES, "192.0.2.7");
    assert_refused(core_configure(k, &config), k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_step(k, STEP_PROMOTE, B), k);
    assert_accepted(core_step(k, STEP_CANARY, B), k);
    assert_accepted(core_step(k, STEP_DNS, B), k); /* with the wrong key */
    assert_accepted(core_assign(k, STEP_APP, B), k);
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_DNS, B)].state, RUN_PENDING);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_APP, B)].state, RUN_ASSIGNED); /* it has no address */
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_CANARY, B)].state, RUN_DONE);
    assert_string_equal(core_app(k)->config.takeover[0].with, "{\"program\": \"other\"}");
    config.tier++;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "may be corrected");
    config = core_app(k)->config;
    text_set(config.takeover[0].name, NAME_MAX_BYTES, "renamed");
    assert_refused(core_configure(k, &config), k);
    config = core_app(k)->config;
    config.takeover_count--;
    assert_refused(core_configure(k, &config), k);
}

TEST_ON(the_primarys_site_stays_eligible, struct core *k)
{
    struct service_config config;

    core_primary(k);
    core_config(&config);
    config.sites[0] = config.sites[1];
    config.site_count = 1;
    config.primary = B;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "its primary's site is missing");
}

TEST_ON(the_configured_primary_counts_for_the_first_grant_only, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_primary(k);
    config.primary = B;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->primary, A);
    assert_accepted(core_expire(k), k);
    assert_refused(core_grant(k, B, true), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(what_was_thought_of_a_removed_site_is_forgotten, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_primary(k);
    assert_true(core_app(k)->views[B].opinions[1].ready);
    core_app(k)->leave_owed = core_app(k)->leave_due = core_app(k)->undo_owed = 1u << B;
    config.site_count = 1;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->leave_owed | core_app(k)->leave_due | core_app(k)->undo_owed, 0);
    assert_int_equal(core_app(k)->views[B].executor, 0);
    assert_false(core_app(k)->views[B].opinions[1].ready);
    config.site_count = 2;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->views[B].executor, NODE_B);
    assert_false(core_app(k)->views[B].opinions[1].ready);
}

TEST_ON(a_change_of_mode_switches_the_enforcement, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_primary(k);
    config.mode = MODE_SHADOW;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->enforced_index, k->state.applied_index);
    assert_false(core_app(k)->lease.enforcement.enforcing);
    config.mode = MODE_PROPOSE;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->enforced_index, k->state.applied_index);
    config.mode = MODE_AUTO;
    assert_accepted(core_configure(k, &config), k);
    assert_int_not_equal(core_app(k)->enforced_index, k->state.applied_index);
}

TEST_ON(a_removal_takes_the_service_that_its_author_saw_and_no_other, struct core *k)
{
    struct service_config config = core_app(k)->config;

    text_set(config.name, sizeof config.name, "other");
    assert_accepted(core_configure(k, &config), k);
    core_command(k, COMMAND_SERVICE_REMOVE)->service_remove = (struct command_service_remove){ 2, "app" };
    assert_refused(core_apply(k), k);
    assert_accepted(core_remove(k), k);
    assert_int_equal(state_service(&k->state, "other"), APP + 1);
    assert_refused(core_remove(k), k);
    core_expect_reason(k, "there is no service app");
}

/* One `apply` removes a service and adds another, and a `pause` for the first comes just too late. */
TEST_ON(a_command_for_a_removed_service_does_not_reach_the_next_one, struct core *k)
{
    struct service_config config = core_app(k)->config;

    assert_accepted(core_remove(k), k);
    text_set(config.name, sizeof config.name, "other");
    assert_accepted(core_configure(k, &config), k);
    assert_refused(core_set(k, SERVICE_PAUSE), k);
}

TEST_ON(a_new_host_is_unseen_until_a_node_has_an_answer_there, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_primary(k);
    text_set(config.sites[A].host, HOST_MAX_BYTES, "127.0.0.2");
    assert_accepted(core_configure(k, &config), k);
    assert_true(service_misplaced(core_app(k)));
}

/* --- arm, pause, resume --- */

TEST_ON(a_pause_voids_what_was_proven_and_reported, struct core *k)
{
    core_primary(k);
    assert_accepted(core_expire(k), k);
    assert_true(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_false(core_app(k)->lease.enforcement.enforcing);
}

TEST_ON(a_pause_ends_when_its_time_is_up_and_not_before, struct core *k)
{
    struct command *c;

    core_primary(k);
    c = core_command(k, COMMAND_SERVICE_SET);
    c->service_set = (struct command_service_set){ .service = APP, .change = SERVICE_PAUSE, .for_ms = 1800000 };
    text_set(c->service_set.reason, sizeof c->service_set.reason, "kernel update");
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_SERVICE, "app paused for 30 min by test: kernel update"));
    assert_string_equal(phrase_say(core_app(k)->paused_why).text, "by test: kernel update");
    core_command(k, COMMAND_SERVICE_SET)->service_set =
        (struct command_service_set){ .service = APP, .change = SERVICE_PAUSE, .for_ms = 1000 };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "would shorten a pause");
    core_pass(k, 1799999);
    assert_refused(core_set(k, SERVICE_PAUSE_OVER), k);
    assert_true(core_app(k)->paused);
    core_pass(k, 1);
    assert_accepted(core_set(k, SERVICE_PAUSE_OVER), k);
    assert_false(core_app(k)->paused);
    assert_true(core_event_says(k, EVENT_SERVICE, "app resumed: the time of its pause is up"));
    assert_accepted(core_set(k, SERVICE_PAUSE), k); /* until a person ends it */
    core_command(k, COMMAND_SERVICE_SET)->service_set =
        (struct command_service_set){ .service = APP, .change = SERVICE_PAUSE, .for_ms = 1000 };
    assert_refused(core_apply(k), k); /* that person may be restoring the directory */
    core_expect_reason(k, "leave it out: paused by test");
    core_pass(k, INT64_C(31536000000));
    assert_refused(core_set(k, SERVICE_PAUSE_OVER), k);
}

TEST_ON(arming_does_not_end_a_pause, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_set(k, SERVICE_ARM), k);
    assert_true(core_app(k)->paused);
}

TEST_ON(a_person_ends_a_lockout, struct core *k)
{
    core_primary(k);
    core_app(k)->last_failover_ms = k->now_ms;
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_int_equal(core_app(k)->last_failover_ms, 0);
    core_app(k)->last_failover_ms = k->now_ms;
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_set(k, SERVICE_RESUME), k);
    assert_int_equal(core_app(k)->last_failover_ms, 0);
}

TEST_ON(what_is_so_already_is_success_and_changes_nothing, struct core *k)
{
    uint64_t index;

    core_primary(k);
    index = core_app(k)->enforced_index;
    assert_accepted(core_set(k, SERVICE_ARM), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_int_equal(core_app(k)->enforced_index, index);
    assert_true(core_app(k)->lease.enforcement.enforcing);
}

TEST_ON(enforcement_is_not_switched_under_a_running_operation, struct core *k)
{
    core_primary(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_refused(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_abort(k), k);
    core_begin_failover(k);
    assert_refused(core_set(k, SERVICE_PAUSE), k);
    core_expect_reason(k, "coordctl abort it first");
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_UNDOING);
    assert_refused(core_set(k, SERVICE_PAUSE), k);
    core_expect_reason(k, "being undone");
}

/* --- what nodes think --- */

TEST_ON(a_node_that_is_no_member_says_nothing, struct core *k)
{
    struct command *c;

    assert_refused(core_heard(k, 99, true), k);
    assert_refused(core_opinion(k, 99, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_refused(core_opinion(k, NODE_A, C, OPINION_UP, ROLE_PRIMARY, 0), k);
    c = core_command(k, COMMAND_OPINION);
    c->opinion.node = NODE_A;
    c->opinion.service = 7;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "there is no service number 7");
}

TEST_ON(a_node_that_has_started_is_told_from_where_on_it_acts, struct core *k)
{
    struct command *c = core_command(k, COMMAND_NODE_STARTED);

    c->node_started.node = NODE_B;
    c->node_started.version = program_version;
    assert_accepted(core_apply(k), k);
    assert_int_equal(k->outcome.value, k->state.applied_index);
    c->node_started.node = 99;
    assert_refused(core_apply(k), k);
}

static bool core_started(struct core *k, node_id node, uint8_t version)
{
    struct command *c = core_command(k, COMMAND_NODE_STARTED);

    c->node_started = (struct command_node_started){ .node = node, .version = version };
    return core_apply(k);
}

static bool core_version(struct core *k, uint8_t version)
{
    core_command(k, COMMAND_CLUSTER_VERSION)->cluster_version.version = version;
    return core_apply(k);
}

TEST_ON(the_cluster_version_moves_when_every_member_knows_it, struct core *k)
{
    assert_accepted(core_started(k, NODE_A, 2), k);
    assert_accepted(core_started(k, NODE_B, 2), k);
    assert_refused(core_version(k, 2), k); /* C has not said anything */
    assert_accepted(core_started(k, NODE_C, 1), k);
    assert_refused(core_version(k, 2), k);
    assert_refused(core_version(k, 1), k); /* it is there */
    assert_accepted(core_started(k, NODE_C, 3), k);
    assert_refused(core_version(k, 3), k);
    assert_accepted(core_version(k, 2), k);
    assert_int_equal(k->state.cluster_version, 2);
    assert_refused(core_version(k, 1), k);
}

TEST_ON(a_node_that_is_too_old_does_not_act, struct core *k)
{
    assert_accepted(core_started(k, NODE_A, 2), k);
    assert_accepted(core_started(k, NODE_B, 2), k);
    assert_accepted(core_started(k, NODE_C, 2), k);
    assert_accepted(core_version(k, 2), k);
    assert_refused(core_started(k, NODE_C, 1), k);
    core_expect_reason(k, "install the newer coordd");
}

TEST_ON(a_node_that_stays_silent_is_recorded_once, struct core *k)
{
    uint64_t events;

    assert_accepted(core_heard(k, NODE_B, false), k);
    events = k->state.events.last_number;
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(k->state.events.last_number, events);
}

TEST_ON(the_executor_is_a_node_of_the_site, struct core *k)
{
    assert_refused(core_executor(k, A, NODE_B), k);
    assert_refused(core_executor(k, A, 99), k);
    assert_refused(core_executor(k, SITE_NONE, NODE_A), k);
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_executor(k, A, 15), k);
    assert_int_equal(core_app(k)->views[A].executor, 15);
}

TEST_ON(the_executor_stays_while_its_lease_may_be_acted_on, struct core *k)
{
    core_primary(k);
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_refused(core_executor(k, A, 15), k);
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_refused(core_executor(k, A, 15), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_executor(k, A, 15), k);
}

TEST_ON(the_executor_stays_while_only_its_host_knows_what_was_done, struct core *k)
{
    core_primary(k);
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_refused(core_executor(k, B, 15), k);
    core_expect_reason(k, "a step is open");
    assert_accepted(core_failed(k, STEP_SEVER, B), k); /* it may have severed the server all the same */
    assert_refused(core_executor(k, B, 15), k);
}

TEST_ON(shadow_says_when_it_would_have_promoted, struct core *k)
{
    struct command *c = core_command(k, COMMAND_GATES_NOTED);

    c->gates_noted = (struct command_gates_noted){ APP, B, 1u << GATE_MODE | 1u << GATE_HOLD_DOWN };
    assert_accepted(core_apply(k), k);
    assert_false(core_event_says(k, EVENT_SHADOW, ""));
    c->gates_noted.gates = 1u << GATE_MODE;
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_SHADOW, "app: site-b would be promoted now, but mode is shadow"));
}

TEST_ON(a_gate_that_says_no_is_recorded_when_it_is_new, struct core *k)
{
    struct command *c = core_command(k, COMMAND_GATES_NOTED);

    c->gates_noted = (struct command_gates_noted){ APP, B, 1u << GATE_ARMED | 1u << GATE_READY };
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_GATE, "app is not moved to site-b: gate armed: it was never armed"));
    c->gates_noted.gates = 1u << GATE_READY;
    assert_accepted(core_apply(k), k);
    assert_int_equal(core_app(k)->gates_noted, 1u << GATE_READY);
    c->gates_noted.gates = 0;
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_GATE, "no gate stands in the way"));
}
