/* Which server may lead: one of the service's own database, with all that it is known to have acknowledged. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

#define SECOND UINT64_C(0xb2) /* another life of a server */

static bool renew_as(struct core *k, instance_id instance)
{
    return core_renew_as(k, core_app(k)->lease.holder, core_app(k)->lease.epoch, instance, 2000);
}

/* The lease has run out, and the server at A asks anew. */
static bool ask_as(struct core *k, instance_id instance)
{
    struct command *c;

    if (lease_live(&core_app(k)->lease))
        assert_accepted(core_expire(k), k);
    c = core_command(k, COMMAND_GRANT);
    c->grant = (struct command_grant){ APP,
                                       A,
                                       NODE_A,
                                       core_app(k)->lease.epoch,
                                       { true, instance, k->state.applied_index, k->holding, k->partner, 0, 0 } };
    return core_apply(k);
}

TEST_ON(the_mark_follows_the_server_that_leads, struct core *k)
{
    assert_int_equal(core_app(k)->mark.system, k->holding.system);
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(core_app(k)->mark.lsn, 0x9000);
    k->holding.lsn = 0x8000; /* its guard's process has started anew, and has to see again what is flushed */
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(core_app(k)->mark.lsn, 0x9000);
}

TEST_ON(an_older_copy_does_not_lead, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    k->holding.lsn = 0x8fff;
    assert_refused(renew_as(k, SECOND), k);
    core_expect_reason(k, "its server lacks writes that were acknowledged");
    assert_refused(ask_as(k, SECOND), k);
    core_expect_reason(k, "its server lacks writes that were acknowledged");
    k->holding.lsn = 0x9000; /* the same server, restarted */
    assert_accepted(ask_as(k, SECOND), k);
}

TEST_ON(another_database_does_not_lead, struct core *k)
{
    k->holding = (struct holding){ .system = 8, .timeline = 1, .lsn = UINT64_MAX };
    assert_refused(renew_as(k, SECOND), k);
    core_expect_reason(k, "another database");
    assert_refused(renew_as(k, INSTANCE), k); /* whatever life it claims to be */
    assert_refused(ask_as(k, SECOND), k);
    core_expect_reason(k, "another database");
}

/* Its position says nothing: it has branched off from the service's history, and nobody knows where. */
TEST_ON(a_server_that_left_recovery_by_itself_does_not_lead, struct core *k)
{
    k->holding.timeline = 2;
    k->holding.lsn = UINT64_MAX;
    assert_refused(ask_as(k, SECOND), k);
    core_expect_reason(k, "its server lacks writes that were acknowledged");
}

TEST_ON(a_promoted_server_begins_a_new_timeline, struct core *k)
{
    core_app(k)->config.max_lag_bytes = 0x1000;
    k->holding.lsn = 0x2000;
    assert_accepted(core_renew(k, true), k);
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_app(k)->mark.lsn, 0);
    k->holding.in_recovery = true; /* its lease runs before pg_promote, and it acknowledges nothing yet */
    k->holding.lsn = 0x1000;
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.lsn, 0);
    k->holding = (struct holding){ .system = 7, .timeline = 2, .lsn = 0x1800 }; /* what it lacked is given up */
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.timeline, 2);
    k->holding =
        (struct holding){ .system = 7, .timeline = 1, .lsn = 0x9000 }; /* a copy of the old primary in its place */
    assert_refused(renew_as(k, 0xc3), k);
}

TEST_ON(an_old_primary_that_is_chosen_must_keep_what_its_guard_has_reported, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_done_at(k, STEP_SEVER, B, 0x9000), k);
    core_operation(k)->runs[core_run(k, STEP_SEVER, B)].position.guard_lsn = 0x8000;
    assert_accepted(core_promote(k, B), k);
    k->holding = (struct holding){ .system = 7, .timeline = 1, .lsn = 0x7fff };
    assert_refused(renew_as(k, SECOND), k);
    k->holding.lsn++;
    assert_accepted(renew_as(k, SECOND), k);
}

TEST_ON(an_older_copy_in_the_place_of_the_chosen_standby_does_not_lead, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, 0x9000), k);
    assert_accepted(core_promote(k, B), k);
    k->holding =
        (struct holding){ .system = 7, .timeline = 1, .in_recovery = true, .lsn = 0x9000 - CORE_TORN_BYTES - 1 };
    assert_refused(renew_as(k, SECOND), k);
    core_expect_reason(k, "its server lacks writes that were acknowledged");
    k->holding.timeline = 2; /* `pg_ctl promote`, by a person */
    k->holding.in_recovery = false;
    assert_refused(renew_as(k, SECOND), k);
    k->holding.lsn++; /* the chosen one, restarted: the record that did not arrive whole is gone */
    assert_accepted(renew_as(k, SECOND), k);
}

/* Whether the first one has made its timeline before it was lost, nobody knows. */
TEST_ON(each_promotion_gets_a_timeline_of_its_own, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_app(k)->mark.newest_timeline, 2);
    mark_promoted(&core_app(k)->mark, 1, 0);
    assert_int_equal(core_app(k)->mark.newest_timeline, 3);
    k->holding = (struct holding){ .system = 7, .timeline = 5, .lsn = 0x800 }; /* a person has promoted it, twice */
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.newest_timeline, 5);
    mark_promoted(&core_app(k)->mark, 5, 0);
    assert_int_equal(core_app(k)->mark.newest_timeline, 6);
}

TEST_ON(a_service_that_is_added_again_reuses_no_timeline_that_it_gave_up, struct core *k)
{
    struct service_config config = core_app(k)->config;

    mark_seen(&core_app(k)->mark, 4);
    assert_accepted(core_expire(k) && core_pause_and_remove(k), k);
    k->state.events = (struct event_ring){ 0 }; /* so that it gets its old number */
    assert_accepted(core_configure(k, &config), k);
    mark_leave_abandoned(&(struct mark){ .system = 8, .timeline = 1, .newest_timeline = 9 }, &k->state.abandoned);
    core_primary(k);
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_app(k)->mark.newest_timeline, 5);
}

/* Its guard would be open when it leaves recovery. */
TEST_ON(a_server_that_recovers_gets_the_lease_when_it_has_replayed_everything, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    k->holding.in_recovery = true;
    k->holding.lsn = 0x8fff;
    assert_refused(renew_as(k, SECOND), k);
    k->holding.lsn = 0x9000;
    assert_accepted(renew_as(k, SECOND), k);
    k->holding = (struct holding){ .system = 7, .timeline = 2, .lsn = 0x9000 }; /* `pg_ctl promote`, by a person */
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.timeline, 2);
}

/* Whoever puts an older copy back on purpose, or upgrades to another database, pauses the service meanwhile. */
TEST_ON(while_nothing_is_enforced_the_service_is_what_runs_at_its_primary, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    k->holding = (struct holding){ .system = 8, .timeline = 1, .lsn = 0x10 };
    assert_accepted(ask_as(k, SECOND), k);
    assert_true(core_event_says(k, EVENT_ALARM, "another database now (system identifier 8, it was 7)"));
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.newest_timeline, 1);
    k->holding.system = 7;
    assert_refused(ask_as(k, INSTANCE), k);
}

TEST_ON(a_crash_in_a_pause_is_no_restore, struct core *k)
{
    struct holding whole = k->holding;

    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    k->holding = (struct holding){ whole.system, whole.timeline, .in_recovery = true, .lsn = 0x800 };
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.lsn, whole.lsn);
    k->holding = whole;
    assert_accepted(renew_as(k, SECOND), k);
    assert_int_equal(core_app(k)->restored_ms, 0);
}

static void recover_to_a_new_timeline(struct core *k)
{
    k->holding.in_recovery = true;
    assert_accepted(renew_as(k, SECOND), k);
    core_pass(k, 1000);
    k->holding.in_recovery = false;
    k->holding.timeline++;
    assert_accepted(renew_as(k, SECOND), k);
}

TEST_ON(a_restore_under_a_live_lease_counts_when_its_recovery_ends, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    k->holding.lsn = 0x800;
    recover_to_a_new_timeline(k);
    assert_true(core_event_says(k, EVENT_ALARM, "every other site needs a new"));
    assert_int_equal(core_app(k)->restored_ms, k->state.now_ms);
}

/* The log cannot know what was written after the last renewal. The new timeline is the only sign. */
TEST_ON(a_restore_to_a_target_after_the_last_renewal_counts_too, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    recover_to_a_new_timeline(k);
    assert_int_equal(core_app(k)->restored_ms, k->state.now_ms);
    core_pass(k, 1000);
    assert_accepted(renew_as(k, SECOND), k);
    assert_true(core_app(k)->restored_ms < k->state.now_ms);
}

TEST_ON(an_older_copy_that_is_put_back_in_a_pause_takes_the_mark_back, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    k->holding.lsn = 0x800;
    assert_accepted(ask_as(k, SECOND), k);
    assert_int_equal(core_app(k)->mark.lsn, 0x800);
    assert_true(
        core_event_says(k, EVENT_ALARM, "lacks writes that were acknowledged: if you intended this, every other site"));
    k->holding = (struct holding){ .system = 8, .timeline = 1, .in_recovery = true, .lsn = 0x10 };
    assert_accepted(ask_as(k, 0xc3), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_accepted(renew_as(k, 0xc3), k);
}

/* A standby was promoted on timeline 2, and has not yet said where timeline 3 begins. */
TEST_ON(during_a_promotion_the_mark_refuses_a_primary_of_an_older_timeline, struct core *k)
{
    struct mark *mark = &core_app(k)->mark;
    struct holding has = { .system = 7, .timeline = 1, .lsn = 0x9000 };

    mark_promoted(mark, 2, 0x9000);
    assert_int_equal(mark_objection(mark, &has, SECOND), OBSTACLE_LACKS);
    assert_int_equal(mark_objection(mark, &has, 0), OBSTACLE_LACKS); /* two unknown lives are not the same */
    has.in_recovery = true; /* it has received timeline 2, and still replays timeline 1 */
    assert_int_equal(mark_objection(mark, &has, SECOND), OBSTACLE_NONE);
    assert_false(mark_branched(mark, 3));
}

TEST_ON(a_primary_that_renews_in_recovery_is_an_outage_unless_a_canary_is_written, struct core *k)
{
    k->holding.in_recovery = true;
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN) && core_renew(k, true), k);
    assert_accepted(core_pass_in_log(k, 7000), k);
    assert_false(core_app(k)->outage.lasts);
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_UNKNOWN) && core_pass_in_log(k, 7000), k);
    assert_true(core_app(k)->outage.lasts);
}
