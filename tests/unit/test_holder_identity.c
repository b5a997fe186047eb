/* The node's file may list another service's server. The holder leaves such a server alone. */
#include "holder_fixture.h"

AROUND_EACH_TEST(holder_setup, core_teardown);

/* A second service at the same sites has database 8, and the server that the node's file lists for the first one holds it. */
static void exchange_names(struct core *k)
{
    k->state.services[1] = *core_app(k);
    k->state.services[1].mark.system = 8;
    k->state.service_end = 2;
    guard.holding = (struct holding){ .system = 8, .timeline = 1, .lsn = 1 };
    guard.instance = INSTANCE + 1;
    guard.directory = 2;
}

static enum obstacle probed(struct core *k, instance_id instance)
{
    holder_on_probe(&holder, APP, instance);
    return holder_answered(k, &guard);
}

TEST_ON(a_pause_opens_no_server_of_another_service, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    exchange_names(k);
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
    assert_int_equal(probed(k, INSTANCE), OBSTACLE_OTHER_SERVICE);
    assert_int_equal(effect_count, holder_count(ASKED));
}

TEST_ON(the_primary_of_another_service_is_not_closed_as_an_old_one, struct core *k)
{
    holder_begin(NODE_B);
    exchange_names(k);
    core_app(k)->mark.system = 8;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
    assert_int_equal(probed(k, 0), OBSTACLE_OTHER_SERVICE);
    assert_int_equal(holder_count(CLOSED), 0);
}

TEST_ON(a_system_identifier_is_known_to_be_shared_before_any_first_lease, struct core *k)
{
    exchange_names(k);
    k->state.services[1].mark.system = 0;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_DATABASE);
    identity_on_guard(&holder.services[1].identity, 8, INSTANCE + 2, 3);
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
}

TEST_ON(a_pause_opens_a_copy_that_answers_at_the_address_of_the_service, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    exchange_names(k);
    (void)probed(k, guard.instance);
    holder_hears_the_log(k);
    assert_int_equal(holder_count(BYPASSED), 1);
}

TEST_ON(what_a_probe_has_confirmed_outlasts_a_restart_but_not_the_directory, struct core *k)
{
    exchange_names(k);
    assert_int_equal(probed(k, guard.instance), OBSTACLE_DATABASE);
    assert_int_equal(probed(k, guard.instance++), OBSTACLE_DATABASE);
    guard.instance++;
    guard.directory++;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
}

TEST_ON(the_directory_of_the_lease_needs_no_probe, struct core *k)
{
    exchange_names(k);
    core_app(k)->mark = (struct mark){ .system = 8, .timeline = 1, .lsn = 1 };
    core_app(k)->lease.enforcement.directory = guard.directory;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
    assert_true(holder_last(SUBMITTED)->renew.enforcement.enforcing);
}

/* The node at B has started anew, and its server is stopped. */
static bool doubts_stopped_server(struct core *k, directory_id directory)
{
    holder_begin(NODE_B);
    holder_on_directory(&holder, &k->state, APP, directory);
    return holder_doubts(&holder, APP);
}

TEST_ON(a_stopped_server_of_a_shared_database_is_known_only_by_where_the_service_has_led, struct core *k)
{
    exchange_names(k);
    core_app(k)->views[B].led_in = 5;
    assert_false(doubts_stopped_server(k, 2));
    core_app(k)->mark.system = 8;
    assert_false(doubts_stopped_server(k, 5));
    assert_true(doubts_stopped_server(k, 2));
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(holder_answered(k, NULL), OBSTACLE_UNCONFIRMED);
    (void)probed(k, guard.instance); /* somebody has started it */
    holder_on_directory(&holder, &k->state, APP, guard.directory);
    assert_false(holder_doubts(&holder, APP));
    holder_on_directory(&holder, &k->state, APP, guard.directory + 1); /* another volume was mounted there */
    assert_true(holder_doubts(&holder, APP));
}

TEST_ON(no_server_is_rewound_unseen_beside_a_service_whose_database_is_unknown, struct core *k)
{
    exchange_names(k);
    core_app(k)->mark = (struct mark){ .system = 8, .timeline = 1, .lsn = 1 };
    k->state.services[1].mark.system = 0;
    assert_true(doubts_stopped_server(k, guard.directory));

    holder_begin(NODE_B); /* the same for one that runs */
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
    holder_on_directory(&holder, &k->state, APP, guard.directory);
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
    assert_int_equal(probed(k, guard.instance), OBSTACLE_NONE);
}

TEST_ON(a_pause_opens_a_copy_of_a_service_that_is_not_at_this_site, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    exchange_names(k);
    k->state.services[1].config.sites[0].site = C;
    core_app(k)->lease.enforcement.directory = guard.directory;
    (void)holder_answered(k, &guard);
    holder_hears_the_log(k);
    assert_int_equal(holder_count(BYPASSED), 1);
}

TEST_ON(a_bypass_ends_though_the_names_were_exchanged_in_the_pause, struct core *k)
{
    exchange_names(k);
    guard.bypass = true;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
    assert_int_equal(holder_count(BYPASSED), 1);
    assert_false(holder_last(BYPASSED)->on);
}

static void assert_opened_only_after_a_probe(struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    guard.instance = INSTANCE + 1;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_UNCONFIRMED);
    assert_int_equal(probed(k, INSTANCE), OBSTACLE_OTHER_SERVICE);
    assert_int_equal(effect_count, holder_count(ASKED));
    (void)probed(k, guard.instance);
    holder_hears_the_log(k);
    assert_int_equal(holder_count(BYPASSED), 1);
}

TEST_ON(a_pause_opens_another_directory_once_it_answers_at_the_address, struct core *k)
{
    guard.directory = core_app(k)->lease.enforcement.directory + 1;
    assert_opened_only_after_a_probe(k);
}

TEST_ON(a_pause_opens_a_cloned_disk_at_another_node_once_it_answers_at_the_address, struct core *k)
{
    guard.directory = core_app(k)->lease.enforcement.directory = 2;
    core_app(k)->lease.holder = 15;
    core_app(k)->lease.state = LEASE_EXPIRED;
    assert_opened_only_after_a_probe(k);
}

TEST_ON(a_wrong_address_does_not_keep_the_primary_closed_after_a_restart, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    guard.directory = core_app(k)->lease.enforcement.directory = 2;
    guard.instance = INSTANCE + 1;
    (void)holder_answered(k, &guard);
    (void)probed(k, INSTANCE + 2);
    holder_hears_the_log(k);
    assert_int_equal(holder_count(BYPASSED), 1);
}

static void forget_the_lease(struct core *k)
{
    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ 0 };
}

TEST_ON(the_first_lease_goes_only_to_the_server_at_the_address, struct core *k)
{
    forget_the_lease(k);
    (void)holder_answered(k, &guard);
    (void)probed(k, 0); /* a primary without lease_guard */
    (void)probed(k, INSTANCE + 1);
    assert_int_equal(holder_count(SUBMITTED), 0);
    (void)probed(k, INSTANCE);
    assert_int_equal(holder_last(SUBMITTED)->command, COMMAND_GRANT);
}

TEST_ON(shadow_opens_the_primary_before_any_probe, struct core *k)
{
    forget_the_lease(k);
    core_app(k)->config.mode = MODE_SHADOW;
    (void)holder_answered(k, &guard);
    holder_hears_the_log(k);
    assert_int_equal(holder_count(BYPASSED), 1);
    assert_int_equal(holder_count(SUBMITTED), 0);
}
