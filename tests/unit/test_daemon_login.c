/* What a node makes of its looks at a server that runs. */
#include "daemon/daemon_login.c" /* NOLINT: its static functions are what is tested */
#include "tests/test.h"

static struct daemon_guard guard;
static uv_loop_t loop;

static int setup(void **state)
{
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    guard = (struct daemon_guard){ .login = pg_create(&loop) };
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pg_destroy(guard.login, NULL, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

AROUND_EACH_TEST(setup, teardown);

TEST(only_the_second_failed_look_in_a_row_warns_that_a_server_could_not_be_fenced)
{
    static const struct data_dir_state well = { .life = DATA_DIR_RUNNING, .attached_count = 1 };
    struct error err = ERROR_NONE;

    (void)error_set(&err, STATUS_FAILED, "a process cannot be looked at");
    for (unsigned i = 0; i < 2; i++) { /* a good look ends the warning, and the count */
        guard.inspect_due_us = 0;
        on_inspected(&guard, &well, &err);
        assert_string_equal(guard.unfenceable, "");
        assert_int_equal(guard.inspect_due_us, 0); /* the second look does not wait five minutes */
        on_inspected(&guard, &well, &err);
        assert_string_equal(guard.unfenceable, err.text);
        on_inspected(&guard, &well, NULL);
        assert_string_equal(guard.unfenceable, "");
    }
}

TEST(an_error_that_nobody_has_foreseen_is_a_warning_when_it_comes_twice_in_a_row)
{
    static struct pg_result failed = { .sqlstate = "53400" }, denied = { .sqlstate = PG_NO_PRIVILEGE }, nothing;
    struct error err = ERROR_NONE;

    (void)error_set(&err, STATUS_FAILED, "temporary file size exceeds temp_file_limit");
    on_rights(&guard, &failed, &err);
    assert_string_equal(guard.flaw, "");
    on_flaw(&guard, &failed, &err);
    assert_says(guard.flaw, "coordd's queries fail: temporary file size");
    on_flaw(&guard, &nothing, NULL);
    on_position_rights(&guard, &failed, &err);
    assert_string_equal(guard.flaw, "");
    on_flaw(&guard, &denied, &err); /* the better explanation stands */
    on_flaw(&guard, &denied, &err);
    assert_says(guard.flaw, "GRANT");
}

TEST(a_remark_that_fails_does_not_end_the_test_and_is_told_the_second_time)
{
    static struct pg_result failed = { .sqlstate = "53400" };
    struct error err = ERROR_NONE;

    (void)error_set(&err, STATUS_FAILED, "temporary file size exceeds temp_file_limit");
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(guard.remark, "");
        on_remark(&guard, &failed, &err);
        assert_true(pg_is_busy(guard.login)); /* with the next query */
        while (pg_is_busy(guard.login))
            (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_says(guard.remark, "cannot check its slots, vacuum and archive: temporary file size");
}

TEST(a_look_that_holds_the_next_test_up_is_a_warning)
{
    guard.login_look = (struct data_dir_job *)&guard; /* any that has not ended */
    guard.login_due_us = INT64_MAX;
    daemon_try_login(&guard, "");
    assert_string_equal(guard.flaw, "");
    guard.login_due_us = 0;
    daemon_try_login(&guard, "");
    assert_says(guard.flaw, "hangs");
}
