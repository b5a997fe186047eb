/* The guard's rules for a partner, in the orders of events that seeds rarely draw. */
#include "fencing/lease_guard/partner_rules.h"
#include "tests/test.h"

#define INSTANCE 7
#define SENDER 4711

static const struct guard_rules guard = { .instance = INSTANCE };

TEST(only_a_newer_order_ends_the_wait_for_the_partner)
{
    struct partner_rules p = { .order = 2, .required = true };

    assert_int_equal(partner_rules_order(&p, &guard, INSTANCE, 1, false), GUARD_ORDER);
    assert_int_equal(partner_rules_order(&p, &guard, INSTANCE + 1, 3, false), GUARD_INSTANCE);
    assert_int_equal(partner_rules_order(&p, &guard, INSTANCE, 2, false), GUARD_OK);
    assert_true(p.required);
    assert_int_equal(partner_rules_order(&p, &guard, INSTANCE, 3, false), GUARD_OK);
    assert_false(p.required);
}

TEST(a_connection_counts_after_a_renewal_that_was_sampled_while_it_was_there)
{
    struct partner_rules p = { .order = 1 };

    partner_rules_see(&p, SENDER, 1000);
    partner_rules_renewed(&p, 999);
    assert_false(partner_rules_believe(&p, SENDER, 50, 50));
    partner_rules_renewed(&p, 1000);
    assert_true(partner_rules_believe(&p, SENDER, 50, 50));
    assert_false(partner_rules_believe(&p, SENDER, 51, 50));
    assert_false(partner_rules_believe(&p, SENDER + 1, 50, 50));
    partner_rules_see(&p, SENDER + 1, 2000);
    assert_false(partner_rules_believe(&p, SENDER + 1, 50, 50));
}

TEST(a_partner_is_confirmed_once_it_holds_what_was_answered_without_it)
{
    struct partner_rules p = { .order = 1 };

    partner_rules_catch_up(&p, 0, 100);
    partner_rules_catch_up(&p, 99, 200);
    assert_false(p.required);
    assert_int_equal(partner_rules_confirmed(&p, 99, 200), 0);
    partner_rules_catch_up(&p, 200, 300);
    assert_true(p.required);
    assert_int_equal(partner_rules_confirmed(&p, 200, 300), 0);
    assert_int_equal(partner_rules_confirmed(&p, 300, 400), 300);
}
