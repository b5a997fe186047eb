/* Which of the nodes' wall clocks is right, and which are off. */
#include "core_fixture.h"

#include "core/clocks.h"

AROUND_EACH_TEST(core_setup, core_teardown);

#define HOUR_MS INT64_C(3600000)

TEST_ON(the_clock_in_the_middle_is_right, struct core *k)
{
    struct clocks c = { 0 };
    char text[200];

    clocks_heard(&c, &k->state, NODE_A, 0, false); /* this node */
    assert_int_equal(clocks_middle_ms(&c, &k->state), 0);
    clocks_heard(&c, &k->state, NODE_C, HOUR_MS, false);
    assert_int_equal(clocks_off(&c, &k->state), 0); /* one of two: nobody can tell which */
    clocks_heard(&c, &k->state, NODE_B, 200, false);
    assert_int_equal(clocks_middle_ms(&c, &k->state), 200);
    assert_int_equal(clocks_off(&c, &k->state), 1u << state_member_slot(&k->state, NODE_C));
    clocks_say(&c, &k->state, (unsigned)state_member_slot(&k->state, NODE_C), text, sizeof text);
    assert_non_null(strstr(text, "c1's clock is 3599 s ahead of the others"));
}

TEST_ON(this_nodes_own_clock_may_be_the_wrong_one, struct core *k)
{
    struct clocks c = { 0 };
    char text[200];

    clocks_heard(&c, &k->state, NODE_A, 0, false);
    clocks_heard(&c, &k->state, NODE_B, HOUR_MS, false);
    clocks_heard(&c, &k->state, NODE_C, HOUR_MS + 100, false);
    assert_int_equal(clocks_middle_ms(&c, &k->state), HOUR_MS);
    assert_int_equal(clocks_off(&c, &k->state), 1u << state_member_slot(&k->state, NODE_A));
    clocks_say(&c, &k->state, (unsigned)state_member_slot(&k->state, NODE_A), text, sizeof text);
    assert_non_null(strstr(text, "a1's clock is 3600 s behind the others"));
}

TEST_ON(the_clock_of_a_silent_node_does_not_follow_when_the_own_one_is_set, struct core *k)
{
    struct clocks c = { 0 };

    clocks_own(&c, &k->state, NODE_A, 9 * HOUR_MS, 1000);
    clocks_heard(&c, &k->state, NODE_B, 0, false);
    clocks_heard(&c, &k->state, NODE_C, 0, false);
    clocks_own(&c, &k->state, NODE_A, 9 * HOUR_MS + 1010, 2000); /* drift */
    assert_int_equal(clocks_middle_ms(&c, &k->state), 0);
    clocks_own(&c, &k->state, NODE_A, 10 * HOUR_MS + 2010, 3000);
    assert_int_equal(clocks_middle_ms(&c, &k->state), -HOUR_MS);
    clocks_heard(&c, &k->state, NODE_B, -HOUR_MS, false);
    assert_int_equal(clocks_off(&c, &k->state), 1u << state_member_slot(&k->state, NODE_A));
}

TEST_ON(a_node_that_was_removed_has_no_clock, struct core *k)
{
    struct clocks c = { 0 };

    clocks_heard(&c, &k->state, NODE_A, 0, false);
    clocks_heard(&c, &k->state, NODE_B, HOUR_MS, false);
    clocks_heard(&c, &k->state, NODE_C, HOUR_MS, false);
    k->state.members[state_member_slot(&k->state, NODE_C)].id = 99;
    assert_int_equal(clocks_off(&c, &k->state), 0);
    clocks_heard(&c, &k->state, NODE_C, 5 * HOUR_MS, false);
    assert_int_equal(clocks_middle_ms(&c, &k->state), 0);
}

TEST_ON(two_clocks_are_enough_only_when_they_agree, struct core *k)
{
    struct clocks c = { 0 };

    clocks_heard(&c, &k->state, NODE_A, 0, false);
    assert_false(clocks_compared(&c, &k->state));
    clocks_heard(&c, &k->state, NODE_B, -CLOCK_OFF_MS, false);
    assert_true(clocks_compared(&c, &k->state));
    clocks_heard(&c, &k->state, NODE_B, -HOUR_MS, false);
    assert_false(clocks_compared(&c, &k->state));
    clocks_heard(&c, &k->state, NODE_C, 0, false);
    assert_true(clocks_compared(&c, &k->state));
}
