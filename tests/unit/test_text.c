/* What becomes of a text or an error that does not fit. */
#include "base/text.h"
#include "tests/test.h"

TEST(only_a_text_that_was_cut_ends_in_dots)
{
    char out[8];

    text_set(out, sizeof out, "%s", "1234567");
    assert_string_equal(out, "1234567");
    text_set(out, sizeof out, "%s", "12345678");
    assert_string_equal(out, "1234...");
    text_set(out, 3, "%s", "123"); /* no room for the mark */
    assert_string_equal(out, "12");
}

TEST(a_part_that_was_shortened_ends_in_dots_and_leaves_room_for_the_rest)
{
    char out[40];

    text_set(out, sizeof out, "%s is %s", TEXT_SHORT("db.example.org", 10), TEXT_SHORT("192.0.2.10", 10));
    assert_string_equal(out, "db.exam... is 192.0.2.10");
}

TEST(messages_that_differ_in_time_and_pid_are_alike)
{
    assert_true(text_alike("12:00:01 [999] no room 7", "12:00:02 [1000] no room 8"));
    assert_false(text_alike("12:00:01 [999] no room", "12:00:02 [1000] no roof"));
    assert_false(text_alike("no room", "no room left"));
}

TEST(an_addition_that_was_cut_is_marked_and_stays_so)
{
    char out[8] = "1234";

    text_add(out, sizeof out, "%d", 567);
    text_add(out, sizeof out, "%s", "");
    assert_string_equal(out, "1234567");
    for (int i = 0; i < 2; i++) {
        text_add(out, sizeof out, "%d", 8);
        assert_string_equal(out, "1234...");
    }
}

/* Half a character is no UTF-8, and then the API would replace every character of the text that is not ASCII. */
TEST(a_cut_splits_no_character)
{
    char out[10];

    text_set(out, sizeof out, "%s", "ab\u65e5\u672c\u8a9e");
    assert_string_equal(out, "ab\u65e5....");
    text_set(out, sizeof out, "%s", "abc\U0001f525\U0001f525");
    assert_string_equal(out, "abc......");
    text_set(out, sizeof out, "%s", "abc\u65e5\u672c\u8a9e");
    assert_string_equal(out, "abc\u65e5...");
}

TEST(a_context_takes_nothing_from_an_error_while_both_fit)
{
    struct error err;

    error_set(&err, STATUS_REFUSED, "%0300d; the fix", 0);
    assert_int_equal(error_wrap(&err, "PostgreSQL"), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "0; the fix"));
    error_set(&err, STATUS_FAILED, "the cause");
    error_wrap(&err, "%0300d (the fix)", 0);
    assert_non_null(strstr(err.text, "0 (the fix): the cause"));
}

TEST(a_long_context_leaves_half_of_the_room_to_the_error)
{
    struct error err;

    error_set(&err, STATUS_FAILED, "the cause");
    error_wrap(&err, "%0500d", 0);
    assert_non_null(strstr(err.text, "0...: the cause"));
    error_set(&err, STATUS_FAILED, "%0500d", 0);
    error_wrap(&err, "%500s", "");
    assert_string_equal(err.text + ERROR_TEXT_MAX - 5, "0...");
    assert_int_equal(strlen(strchr(err.text, '0')), ERROR_TEXT_MAX / 2);
}
