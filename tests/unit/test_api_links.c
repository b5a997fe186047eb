/* Nodes that the leader hears, but that do not hear each other. All is seen from a1, at the primary's site. */
#include "core_fixture.h"

#include "api/api_internal.h"
#include "core/gates.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static uint16_t bit_of(const struct core *k, node_id node)
{
    return (uint16_t)(1u << state_member_slot(&k->state, node));
}

static struct api_judgement judge(const struct core *k, const struct links *links)
{
    struct api_judgement out;

    api_judge(&k->state, APP, &(struct api_promises){ .serving = SERVING_BY_LOG, .links = *links }, k->now_ms, &out);
    return out;
}

/* Only c1's beats arrive. Returns what a1's last beat tells. */
static uint16_t beats(const struct core *k, struct links *links, unsigned count, bool knows_leader)
{
    uint16_t misses = 0;

    while (count-- > 0) {
        links_heard(links, &k->state, NODE_C, 0);
        misses = links_beat(links, &k->state, NODE_A, knows_leader);
    }
    return misses;
}

TEST_ON(a_link_is_cut_after_ten_missed_beats_and_whole_with_the_next_that_arrives, struct core *k)
{
    struct links links = { 0 };

    links_heard(&links, &k->state, NODE_B, bit_of(k, NODE_C)); /* too old to count by then */
    assert_int_equal(beats(k, &links, LINK_CUT_BEATS, true), 0);
    assert_int_equal(beats(k, &links, 1, true), bit_of(k, NODE_B));
    assert_int_equal(judge(k, &links).health, API_WARNING);
    assert_says(judge(k, &links).summary, "may stop the service, because b1 does not reach a1");
    links_heard(&links, &k->state, NODE_B, 0);
    assert_int_equal(beats(k, &links, 1, true), 0);
    assert_int_equal(judge(k, &links).health, API_OK);
}

TEST_ON(the_network_is_not_blamed_for_a_node_that_is_down, struct core *k)
{
    struct links links = { 0 };

    assert_int_equal(beats(k, &links, 2 * LINK_CUT_BEATS, false), 0);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(beats(k, &links, 2 * LINK_CUT_BEATS, true), 0);
    links_heard(&links, &k->state, NODE_C, bit_of(k, NODE_B));
    assert_null(links_first_cut(&links, &k->state, SITE_NONE).from);
}

TEST_ON(one_cut_direction_between_standby_and_witness_leaves_no_majority, struct core *k)
{
    struct links links = { 0 };

    links_heard(&links, &k->state, NODE_B, bit_of(k, NODE_A) | bit_of(k, NODE_C));
    assert_int_equal(judge(k, &links).health, API_WARNING);
    assert_says(
        judge(k, &links).summary,
        "no automatic failover is possible: without site-a no leader could be elected, because c1 does not reach b1");
}

TEST_ON(a_voter_that_reaches_both_could_be_elected, struct core *k)
{
    struct links links = { 0 };
    char why[GATE_TEXT_MAX_BYTES];

    k->state.members[3] = (struct member){ .id = 9, .site = B, .voter = true, .heard = true };
    links_heard(&links, &k->state, NODE_B, bit_of(k, NODE_C));
    assert_false(api_no_majority(&k->state, &links, A, why, sizeof why));
    k->state.members[3].voter = false;
    assert_true(api_no_majority(&k->state, &links, A, why, sizeof why));
}
