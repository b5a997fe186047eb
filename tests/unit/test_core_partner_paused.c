/* A pause ends "in sync", but only the last partner is known to hold what was acknowledged before. */
#include "core/partner.h"
#include "core/promotion.h"
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static void pause_and_resume(struct core *k)
{
    core_add_c(k);
    core_app(k)->config.replication = REPLICATION_DEGRADABLE;
    core_app(k)->partner = (struct partner){ .order = 1, .site = B, .in_sync = true };
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_set(k, SERVICE_RESUME), k);
}

TEST_ON(the_other_standbys_are_free_only_when_the_primary_renews, struct core *k)
{
    pause_and_resume(k);
    assert_refused(core_start_promotion(k, C, 0), k);
    core_expect_reason(k, "only site-b is known to hold");
    assert_false(partner_forbids(core_app(k), B));
    partner_renewed(&k->state, core_app(k)); /* with a report from before the pause */
    assert_true(partner_forbids(core_app(k), C));
    assert_accepted(core_renew(k, true), k);
    assert_false(partner_forbids(core_app(k), C));
}

static void sever_after_a_pause(struct core *k, uint64_t b_lsn, uint64_t c_lsn)
{
    pause_and_resume(k);
    assert_accepted(core_start_promotion(k, B, 0) && core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, b_lsn), k);
    assert_accepted(core_assign(k, STEP_SEVER, C) && core_severed(k, C, 1, c_lsn), k);
}

TEST_ON(a_standby_that_is_ahead_of_the_last_partner_is_not_passed_over, struct core *k)
{
    struct phrase why;

    sever_after_a_pause(k, 0x9000, 0x9100);
    assert_int_equal(promotion_candidate(&k->state, core_operation(k), &why), SITE_NONE);
    assert_says(phrase_say(why).text, "site-c");
}

TEST_ON(one_that_is_behind_does_not_take_its_place, struct core *k)
{
    struct phrase why;

    sever_after_a_pause(k, 0x9100, 0x9000);
    core_operation(k)->kind = OPERATION_FAILOVER; /* which may change its target */
    assert_int_equal(promotion_candidate(&k->state, core_operation(k), &why), B);
    assert_accepted(core_heard(k, NODE_B, false) && core_pass_in_log(k, 60000), k);
    assert_int_not_equal(promotion_candidate(&k->state, core_operation(k), &why), C);
}

TEST_ON(a_sync_service_leaves_shadow_only_with_a_standby, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_app(k)->config.mode = MODE_SHADOW;
    core_app(k)->config.replication = config.replication = REPLICATION_SYNC;
    assert_accepted(core_ready(k, B, false), k);
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "would stop all writes");
    assert_accepted(core_ready(k, B, true) && core_configure(k, &config), k);
    core_app(k)->config.mode = MODE_SHADOW;
    assert_accepted(core_ready(k, B, false), k);
    core_lose_a(k); /* coord is to start it again */
    assert_accepted(core_configure(k, &config), k);
}
