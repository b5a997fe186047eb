/* The log learns that the primary runs under broken glass. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

TEST_ON(a_site_whose_guard_was_opened_by_break_glass_says_so, struct core *k)
{
    epoch_t epoch = core_app(k)->lease.epoch;

    assert_accepted(core_expire(k), k);
    assert_true(core_proven(k));
    assert_accepted(core_grant(k, A, false), k);
    assert_int_equal(core_app(k)->lease.epoch, epoch); /* nothing was granted */
    assert_int_equal(core_app(k)->lease.state, LEASE_EXPIRED);
    assert_false(core_proven(k));
    assert_true(core_event_says(k, EVENT_ALARM, "takes writes without a lease (lease_guard.break_glass?)"));
}

TEST_ON(a_request_that_this_news_has_overtaken_gets_no_lease, struct core *k)
{
    uint64_t before;

    assert_accepted(core_expire(k), k);
    before = k->state.applied_index;
    assert_accepted(core_grant(k, A, false), k);
    k->command.grant.enforcement.enforcing = true;
    k->command.grant.enforcement.known_index = before;
    assert_refused(core_apply(k), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(nor_does_an_overtaken_renewal_make_a_lease_enforced, struct core *k)
{
    static struct command late;

    assert_accepted(core_renew(k, false), k);
    late = k->command;
    late.renew.enforcement.enforcing = true;
    late.renew.enforcement.known_index = k->state.applied_index;
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        NODE_A, k->state.config_version, APP, A, { .word = OPINION_UP, .obstacle = OBSTACLE_OPEN }, false, 0
    };
    assert_accepted(core_apply(k), k);
    k->command = late;
    assert_accepted(core_apply(k), k);
    assert_false(core_app(k)->lease.enforcement.enforcing);
}

TEST_ON(a_report_of_an_old_setting_confesses_nothing, struct core *k)
{
    struct command *c;

    assert_accepted(core_expire(k), k);
    c = core_command(k, COMMAND_GRANT);
    c->grant =
        (struct command_grant){ APP,
                                A,
                                NODE_A,
                                core_app(k)->lease.epoch,
                                { false, INSTANCE, core_app(k)->enforced_index - 1, k->holding, k->partner, 0, 0 } };
    assert_refused(core_apply(k), k);
    assert_true(core_proven(k));
}

TEST_ON(the_primarys_own_glass_is_an_alarm_with_no_advice_to_stop_it_and_no_all_clear, struct core *k)
{
    for (unsigned i = 0; i < 2; i++) {
        struct opinion seen = { .word = OPINION_UP, .obstacle = i == 0 ? OBSTACLE_OPEN : OBSTACLE_NONE };

        core_command(k, COMMAND_OPINION)->opinion =
            (struct command_opinion){ NODE_A, k->state.config_version, APP, A, seen, false, 0 };
        assert_accepted(core_apply(k), k);
        assert_int_equal(event_get(&k->state, k->state.events.last_number)->fact, FACT_GLASS_BROKEN);
    }
}
