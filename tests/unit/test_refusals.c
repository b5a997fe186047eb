/* How often a refused connection is worth a line. */
#include "io/refusals.h"
#include "tests/test.h"

#define LATER REFUSALS_PERIOD_US

static struct refusals refusals;
static uint64_t count;

static int clear(void **state)
{
    (void)state;
    refusals = (struct refusals){ 0 };
    return 0;
}

AROUND_EACH_TEST(clear, NULL);

TEST(a_peer_and_reason_has_one_line_in_a_period_with_the_count)
{
    assert_true(refusals_note(&refusals, 5, "10.0.0.1", "expired", &count));
    assert_int_equal(count, 1);
    for (int64_t i = 0; i < 9; i++)
        assert_false(refusals_note(&refusals, 6 + i, "10.0.0.1", "expired", &count));
    assert_true(refusals_note(&refusals, 7, "10.0.0.1", "unknown CA", &count)); /* another reason */
    assert_true(refusals_note(&refusals, 7, "10.0.0.2", "expired", &count));    /* another peer */
    assert_false(refusals_note(&refusals, 4 + LATER, "10.0.0.1", "expired", &count));
    assert_true(refusals_note(&refusals, 5 + LATER, "10.0.0.1", "expired", &count));
    assert_int_equal(count, 11);
}

TEST(many_peers_share_a_line_and_the_table_is_used_again)
{
    char peer[REFUSALS_PEER_MAX_BYTES];
    unsigned lines = 0;

    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(peer, sizeof peer, "10.0.%u.%u", i / 250, i % 250);
        lines += refusals_note(&refusals, 1 + i, peer, "expired", &count);
    }
    assert_int_equal(lines, REFUSALS_MAX + 1);
    assert_true(refusals_note(&refusals, 2000 + LATER, "10.9.9.9", "expired", &count));
    assert_int_equal(count, 1);
}
