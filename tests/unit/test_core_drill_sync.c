/* After a move the clients of a `sync` service wait for a partner. That wait is part of the outage, in the record and in a drill's verdict. */
#include "core_drill_fixture.h"

#include "core/partner.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

static void renew_for(struct core *k, unsigned seconds, bool confirmed)
{
    for (unsigned i = 0; i < seconds; i++) {
        k->holding.lsn += 0x100;
        k->partner = (struct partner_report){ core_app(k)->partner.order, true, confirmed ? k->holding.lsn : 0 };
        core_pass(k, 1000);
        assert_accepted(core_renew(k, true), k);
    }
}

/* A drill with an objective of a minute has moved the service to site B. The step `open` has not ended, and no partner has confirmed. */
static void leave(struct core *k, enum step open)
{
    core_app(k)->config.objective_ms = 60000;
    core_app(k)->config.replication = REPLICATION_SYNC;
    renew_for(k, 3, true);
    assert_true(start(k) && leader_does(k, COMMAND_OPERATION_START));
    hand_over(k, A, B);
    finish_but(k, open);
    follow(k, B, A);
    for (unsigned i = 0; i < NODES_MAX; i++)
        core_app(k)->views[B].opinions[i].canary = CANARY_WRITTEN;
}

static void get_a_partner_after(struct core *k, unsigned seconds)
{
    renew_for(k, seconds, false);
    renew_for(k, 1, true);
    assert_true(core_app(k)->partner.in_sync);
}

static const char *finding(struct core *k)
{
    static struct sentence said;

    said = phrase_say(drill(k)->detail);
    return said.text;
}

TEST_ON(a_wait_within_the_objective_is_recorded_and_passes, struct core *k)
{
    leave(k, STEP_COUNT);
    assert_true(k->state.incidents[0].needs_partner && k->state.incidents[0].partner_ms == 0);
    get_a_partner_after(k, 30);
    renew_for(k, 60, true);
    assert_int_equal(operation_recovery_ms(&k->state.incidents[0]) / 1000, 31);
    assert_string_equal(finding(k), "");
}

TEST_ON(a_longer_one_fails_the_drill, struct core *k)
{
    leave(k, STEP_COUNT);
    get_a_partner_after(k, 61);
    assert_says(finding(k), "to site-b missed the objective");
}

TEST_ON(also_if_it_ends_before_the_last_step_of_the_move, struct core *k)
{
    leave(k, STEP_CHECKPOINT);
    get_a_partner_after(k, 61);
    finish(k);
    assert_says(finding(k), "to site-b missed the objective");
    assert_int_equal(operation_recovery_ms(&k->state.incidents[0]) / 1000, 62);
}

TEST_ON(and_if_another_operation_has_followed_the_move, struct core *k)
{
    leave(k, STEP_COUNT);
    assert_accepted(run(k, drill_part_word(PART_CHECK), A), k);
    get_a_partner_after(k, 61);
    assert_says(finding(k), "to site-b missed the objective");
}

TEST_ON(a_change_to_sync_degradable_ends_the_wait_and_does_not_hide_it, struct core *k)
{
    struct service_config config;

    leave(k, STEP_COUNT);
    renew_for(k, 180, false);
    config = core_app(k)->config;
    config.replication = REPLICATION_DEGRADABLE;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(operation_recovery_ms(&k->state.incidents[0]) / 1000, 180);
}

TEST_ON(a_partner_that_is_lost_during_the_stay_fails_the_drill, struct core *k)
{
    leave(k, STEP_COUNT);
    get_a_partner_after(k, 1);
    renew_for(k, PARTNER_PATIENCE + 2, false);
    assert_says(finding(k), "an outage while it ran at site-b");
}

TEST_ON(the_wait_at_home_counts_for_no_drill_however_long_the_checkpoint_takes, struct core *k)
{
    leave(k, STEP_COUNT);
    get_a_partner_after(k, 1);
    renew_for(k, SOAK_MS / 1000, true);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    hand_over(k, B, A);
    finish_but(k, STEP_CHECKPOINT);
    follow(k, A, B);
    get_a_partner_after(k, 70);
    finish(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
    assert_int_equal(operation_recovery_ms(core_operation(k)) / 1000, 71);
}

TEST_ON(broken_glass_ends_the_wait, struct core *k)
{
    leave(k, STEP_COUNT);
    renew_for(k, 10, false);
    assert_accepted(core_renew(k, false), k);
    assert_int_equal(core_app(k)->partnerless_move, 0);
    assert_true(core_pass_in_log(k, 600000));
    assert_int_equal(operation_recovery_ms(&k->state.incidents[0]) / 1000, 10);
}

TEST_ON(a_pause_beside_a_failed_primary_does_not, struct core *k)
{
    leave(k, STEP_COUNT);
    fail_beside_a_live_lease(k, B);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_true(core_app(k)->partnerless_move == 0 && k->state.incidents[0].partner_ms == 0);
}
