/* What a node makes of its looks at a server that runs. */
#include "daemon/daemon_login.c" /* NOLINT: its static functions are what is tested */
#include "tests/test.h"

TEST(only_the_second_failed_look_in_a_row_warns_that_a_server_could_not_be_fenced)
{
    static struct daemon_guard guard;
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
