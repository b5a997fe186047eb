/* Looks become an opinion by rise and fall, never from one sample; readiness stands still when the primary dies. */
#include "core_fixture.h"

#include "core/opinion.h"

#define LAG_MS 1000u

static struct service_config config = { .max_lag_ms = LAG_MS }; /* rise 2, fall 3 */
static struct observer observer;

static int setup(void **state)
{
    (void)state;
    config.timing = timing_of(PROFILE_METRO);
    observer_init(&observer);
    return 0;
}

AROUND_EACH_TEST(setup, NULL);

static void looks(enum look look, enum look_outcome outcome, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        observer_look(&observer, look, outcome, &config.timing);
}

static enum opinion_word word(void)
{
    return observer_opinion(&observer).word;
}

/* One read of a standby that has this node's canary of `seen_ms`, while the primary acknowledged the one of `written_ms`. */
static void read_standby(int64_t seen_ms, int64_t written_ms)
{
    looks(LOOK_READ_FRESH, LOOK_OK, 1);
    observer_read(&observer, &(struct server_read){ ROLE_STANDBY, true, seen_ms, written_ms, 0, false, false },
                  &config);
}

TEST(nothing_is_known_before_the_first_looks)
{
    struct opinion o = observer_opinion(&observer);

    assert_int_equal(o.word, OPINION_UNKNOWN);
    assert_int_equal(o.kinds_failed, 0);
    assert_int_equal(o.kinds_up, 0);
    assert_false(o.ready);
}

TEST(failed_needs_fall_looks_in_a_row)
{
    looks(LOOK_READ_FRESH, LOOK_FAILED, 2);
    assert_int_equal(word(), OPINION_UNKNOWN);
    looks(LOOK_READ_FRESH, LOOK_OK, 1); /* the row is broken */
    looks(LOOK_READ_FRESH, LOOK_FAILED, 2);
    assert_int_equal(word(), OPINION_UNKNOWN);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 1);
    assert_int_equal(word(), OPINION_FAILED);
}

TEST(up_needs_rise_looks_in_a_row)
{
    looks(LOOK_READ_FRESH, LOOK_FAILED, 3);
    looks(LOOK_READ_FRESH, LOOK_OK, 1);
    assert_int_equal(word(), OPINION_FAILED);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 1);
    looks(LOOK_READ_FRESH, LOOK_OK, 1);
    assert_int_equal(word(), OPINION_FAILED);
    looks(LOOK_READ_FRESH, LOOK_OK, 1);
    assert_int_equal(word(), OPINION_UP);
}

TEST(the_largest_fall_is_reached)
{
    config.timing.probe_fall = PROBE_LOOKS_MAX;
    looks(LOOK_READ_FRESH, LOOK_FAILED, PROBE_LOOKS_MAX - 1);
    assert_int_equal(word(), OPINION_UNKNOWN);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 1);
    assert_int_equal(word(), OPINION_FAILED);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 1000); /* and the count does not wrap */
    assert_int_equal(word(), OPINION_FAILED);
}

TEST(one_that_reads_and_does_not_write_is_gray)
{
    looks(LOOK_READ_FRESH, LOOK_OK, 2);
    looks(LOOK_CANARY, LOOK_FAILED, 3);
    assert_int_equal(word(), OPINION_GRAY);
    looks(LOOK_CANARY, LOOK_OK, 2);
    assert_int_equal(word(), OPINION_UP);
}

TEST(a_failed_write_is_evidence_and_gray_only_with_a_read)
{
    looks(LOOK_CANARY, LOOK_FAILED, 3);
    assert_int_equal(word(), OPINION_UNKNOWN);
    assert_int_equal(observer_opinion(&observer).kinds_failed, 1u << KIND_DATABASE);
    looks(LOOK_READ_PERSISTENT, LOOK_OK, 2);
    assert_int_equal(word(), OPINION_GRAY);
}

TEST(a_closed_guard_that_refuses_the_canary_says_nothing)
{
    looks(LOOK_READ_FRESH, LOOK_OK, 2);
    looks(LOOK_CANARY, LOOK_FAILED, 2);
    looks(LOOK_CANARY, LOOK_NEUTRAL, 50);
    assert_int_equal(word(), OPINION_UP);
    looks(LOOK_CANARY, LOOK_FAILED, 1); /* neither broken nor prolonged by the neutral looks */
    assert_int_equal(word(), OPINION_GRAY);
}

TEST(a_primary_that_writes_is_up_whatever_else_fails)
{
    struct opinion o;

    looks(LOOK_CANARY, LOOK_OK, 2);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 3);
    looks(LOOK_HTTP, LOOK_FAILED, 3);
    o = observer_opinion(&observer);
    assert_int_equal(o.word, OPINION_UP);
    assert_int_equal(o.kinds_failed, 1u << KIND_DATABASE | 1u << KIND_APPLICATION);
}

TEST(looks_of_one_kind_are_one_kind_of_evidence)
{
    struct opinion o;

    looks(LOOK_READ_FRESH, LOOK_FAILED, 3);
    looks(LOOK_CANARY, LOOK_FAILED, 3);
    o = observer_opinion(&observer);
    assert_int_equal(o.kinds_failed, 1u << KIND_DATABASE);
    looks(LOOK_TCP, LOOK_FAILED, 3);
    looks(LOOK_HTTP, LOOK_OK, 2);
    o = observer_opinion(&observer);
    assert_int_equal(o.kinds_failed, 1u << KIND_DATABASE | 1u << KIND_PATH);
    assert_int_equal(o.kinds_up, 1u << KIND_APPLICATION);
    for (enum look look = 0; look < LOOK_COUNT; look++)
        looks(look, LOOK_OK, 2);
    assert_int_equal(observer_opinion(&observer).kinds_up, o.kinds_up | o.kinds_failed);
}

TEST(what_is_forgotten_says_nothing)
{
    looks(LOOK_READ_FRESH, LOOK_OK, 2);
    looks(LOOK_CANARY, LOOK_FAILED, 3);
    observer_forget(&observer, LOOK_CANARY);
    assert_int_equal(word(), OPINION_UP);
}

TEST(a_standby_within_the_lag_becomes_ready_by_rise)
{
    read_standby(5000, 6000);
    assert_false(observer_opinion(&observer).ready);
    read_standby(5000, 6000);
    assert_true(observer_opinion(&observer).ready);
}

TEST(a_standby_beyond_the_lag_is_not_ready)
{
    for (unsigned i = 0; i < 5; i++)
        read_standby(5000, 5000 + LAG_MS + 1);
    assert_false(observer_opinion(&observer).ready);
}

TEST(a_primary_is_no_ready_target)
{
    for (unsigned i = 0; i < 5; i++) {
        looks(LOOK_READ_FRESH, LOOK_OK, 1);
        observer_read(&observer, &(struct server_read){ ROLE_PRIMARY, false, 5000, 5000, 0, false, false }, &config);
    }
    assert_false(observer_opinion(&observer).ready);
    assert_int_equal(observer_opinion(&observer).role, ROLE_PRIMARY);
}

/* The row of before says nothing of the lag, and must not be taken for one from the future. */
TEST(a_wall_clock_that_was_set_back_makes_nobody_ready)
{
    for (unsigned i = 0; i < 10; i++)
        read_standby(5000, 5000);
    assert_true(observer_opinion(&observer).ready);
    for (unsigned i = 0; i < 10; i++)
        read_standby(5000, 5000 - LAG_MS - 1);
    assert_false(observer_opinion(&observer).ready);
    for (unsigned i = 0; i < 10; i++)
        read_standby(5000 - LAG_MS, 5000 - LAG_MS - 1);
    assert_true(observer_opinion(&observer).ready);
}

TEST(a_server_that_cannot_be_read_receives_nothing_that_counts)
{
    read_standby(5000, 5000);
    assert_true(observer_opinion(&observer).streaming);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 10);
    assert_false(observer_opinion(&observer).streaming);
}

TEST(readiness_needs_a_measured_lag)
{
    for (unsigned i = 0; i < 5; i++)
        read_standby(-1, -1);
    assert_false(observer_opinion(&observer).ready);
    for (unsigned i = 0; i < 5; i++)
        read_standby(5000, -1);
    assert_false(observer_opinion(&observer).ready);
    assert_false(observer_measured(&observer)); /* or a node that restarts would take "ready" out of the log */
    observer_init(&observer);
    for (unsigned i = 0; i < 5; i++)
        read_standby(-1, 5000);
    assert_false(observer_measured(&observer));
    for (unsigned i = 0; i < 5; i++)
        observer_read(&observer, &(struct server_read){ ROLE_PRIMARY, false, -1, -1, 0, false, false }, &config);
    assert_true(observer_measured(&observer));
    assert_false(observer_opinion(&observer).streaming);
}

TEST(readiness_stands_still_when_the_primary_dies)
{
    for (unsigned i = 0; i < 3; i++)
        read_standby(5000, 5200);
    for (unsigned i = 0; i < 100; i++) { /* nothing more is written, so nothing more arrives */
        looks(LOOK_READ_FRESH, LOOK_OK, 1);
        observer_read(&observer, &(struct server_read){ ROLE_STANDBY, false, 5000, -1, 0, false, false }, &config);
    }
    assert_true(observer_opinion(&observer).ready);
}

TEST(one_that_receives_the_dead_primarys_last_write_is_ready)
{
    for (unsigned i = 0; i < 3; i++)
        read_standby(5000, 9000);
    assert_false(observer_opinion(&observer).ready);
    for (unsigned i = 0; i < 2; i++) /* what was acknowledged to this observer counts, and it has arrived */
        read_standby(9000, -1);
    assert_true(observer_opinion(&observer).ready);
}

TEST(a_standby_that_falls_behind_is_ready_no_more_by_fall)
{
    for (unsigned i = 0; i < 3; i++)
        read_standby(5000, 5200);
    read_standby(5000, 9000);
    read_standby(5000, 9000);
    assert_true(observer_opinion(&observer).ready);
    read_standby(5000, 9000);
    assert_false(observer_opinion(&observer).ready);
}

/* standby_ready() refuses it meanwhile. If the primary is dead when it is back, nothing could be measured anew. */
TEST(a_standby_that_does_not_answer_keeps_its_measurement)
{
    for (unsigned i = 0; i < 3; i++)
        read_standby(5000, 5200);
    looks(LOOK_READ_FRESH, LOOK_FAILED, 3);
    assert_int_equal(observer_opinion(&observer).word, OPINION_FAILED);
    assert_true(observer_opinion(&observer).ready);
}

TEST(opinions_differ_in_every_field)
{
    struct opinion a = { .word = OPINION_UP }, b = a;

    assert_true(opinion_equal(&a, &b));
    b = a, b.word = OPINION_GRAY;
    assert_false(opinion_equal(&a, &b));
    b = a, b.role = ROLE_STANDBY;
    assert_false(opinion_equal(&a, &b));
    b = a, b.kinds_failed = 1;
    assert_false(opinion_equal(&a, &b));
    b = a, b.kinds_up = 1;
    assert_false(opinion_equal(&a, &b));
    b = a, b.ready = true;
    assert_false(opinion_equal(&a, &b));
    b = a, b.obstacle = OBSTACLE_DATABASE;
    assert_false(opinion_equal(&a, &b));
    b = a, b.canary = CANARY_REFUSED;
    assert_false(opinion_equal(&a, &b));
    b = a, b.streaming = true;
    assert_false(opinion_equal(&a, &b));
}

TEST(evidence_is_listed_in_words)
{
    char text[80], tiny[8];

    evidence_text(0, text, sizeof text);
    assert_string_equal(text, "");
    evidence_text(1u << KIND_DATABASE | 1u << KIND_NODE, text, sizeof text);
    assert_string_equal(text, "database, node");
    evidence_text(0xff, tiny, sizeof tiny);
    assert_int_equal(strlen(tiny), sizeof tiny - 1);
    assert_string_equal(opinion_word((enum opinion_word)99), "no_opinion");
    assert_string_equal(look_word((enum look)99), "no_look");
    assert_string_equal(role_word((enum role)99), "no_role");
    assert_string_equal(evidence_kind_word((enum evidence_kind)99), "no_kind");
}
