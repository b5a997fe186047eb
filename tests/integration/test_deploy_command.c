/* A listed program: what it is told, and what its end is taken for. */
#include <signal.h>
#include <unistd.h>

#include "base/bytes.h"
#include "core/operation.h"
#include "deploy/deploy_command.h"
#include "io/clock.h"
#include "tests/test.h"

#define WAIT_MS 20000

static uv_loop_t loop;
static const struct child_config config = { .supervise_path = SUPERVISE_PATH, .grace_ms = 100 };
static int calls;
static struct error last;

static void on_done(void *ctx, const struct error *err)
{
    (void)ctx;
    calls++;
    last = err != NULL ? *err : ERROR_NONE;
}

static struct child *begin(const char *script, const char *argument, uint32_t deadline_ms)
{
    static struct allowed_program program;
    const char *words[] = { "/bin/sh", "-c", script, "appctl", argument };
    struct deploy_request request = {
        .service = "app", .site = "site-b", .epoch = 7, .operation = 41, .deadline_ms = deadline_ms
    };
    struct child *child;

    calls = 0;
    program = (struct allowed_program){ .word_count = 5, .variable_count = 1, .environment = { "MINE=listed" } };
    for (unsigned i = 0; i < program.word_count; i++)
        assert_true(text_copy(program.run[i], sizeof program.run[i], words[i]));
    request.t0_us = clock_now_us();
    child = deploy_command_begin(&loop, &config, &program, &request, on_done, NULL);
    assert_int_equal(calls, 0);
    return child;
}

static void finish(void)
{
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(calls, 1);
}

TEST(the_program_learns_what_is_listed_and_service_site_epoch_and_operation)
{
    char path[] = "/tmp/test-deploy-XXXXXX", text[128] = "";
    int fd = mkstemp(path);

    begin("echo $COORD_SERVICE $COORD_SITE $COORD_EPOCH $COORD_OPERATION $MINE > $1", path, WAIT_MS);
    finish();
    assert_int_equal(last.status, STATUS_OK);
    assert_true(read(fd, text, sizeof text - 1) > 0);
    assert_string_equal(text, "app site-b 7 41 listed\n");
    assert_int_equal(close(fd), 0);
    assert_int_equal(unlink(path), 0);
}

TEST(the_last_line_is_shown_only_where_the_host_allows_it)
{
    static struct allowed_program program = { .word_count = 2,
                                              .run = { "/usr/bin/printf", "one\n10 of 30\r20 of 30\n\n" } };

    for (unsigned allowed = 0; allowed < 2; allowed++) {
        char output[OUTPUT_MAX_BYTES] = "";
        const struct deploy_request request = {
            .service = "app", .site = "site-b", .t0_us = clock_now_us(), .deadline_ms = WAIT_MS, .output = output
        };

        calls = 0;
        program.show_output = allowed;
        (void)deploy_command_begin(&loop, &config, &program, &request, on_done, NULL);
        finish();
        assert_string_equal(output, allowed ? "20 of 30" : "");
    }
}

TEST(a_failure_carries_the_exit_code_and_the_last_words)
{
    begin("echo starting; echo 'no such\n  image: app:9' >&2; exit 3", "", WAIT_MS);
    finish();
    assert_int_equal(last.status, STATUS_FAILED);
    assert_string_equal(last.text, "/bin/sh: exit code 3: no such image: app:9");
    begin("i=0; while [ $i -lt 300 ]; do echo line $i; i=$((i+1)); done; exit 1", "", WAIT_MS);
    finish();
    assert_non_null(strstr(last.text, "line 299"));
    assert_null(strstr(last.text, "line 100 "));
    assert_non_null(strstr(last.text, "exit code 1: ..."));
    begin("exit 1", "", WAIT_MS);
    finish();
    assert_string_equal(last.text, "/bin/sh: exit code 1 without a word");
}

TEST(a_long_path_leaves_room_for_the_reason)
{
    static const struct allowed_program program = {
        .word_count = 3, .run = { "/usr/bin/../bin/../bin/../bin/../bin/../bin/sh", "-c", "echo why; exit 3" }
    };
    struct deploy_request request = { .service = "app", .site = "b", .t0_us = clock_now_us(), .deadline_ms = WAIT_MS };

    calls = 0;
    (void)deploy_command_begin(&loop, &config, &program, &request, on_done, NULL);
    finish();
    assert_string_equal(last.text, ".../sh: exit code 3: why");
}

TEST(the_deadline_and_a_cancel_end_it)
{
    struct child *child;

    begin("echo waiting for the image; sleep 600", "", 1000);
    finish();
    assert_int_equal(last.status, STATUS_TIMED_OUT);
    assert_non_null(strstr(last.text, "waiting for the image"));
    child = begin("sleep 600", "", WAIT_MS);
    child_cancel(child);
    child_cancel(child);
    finish();
    assert_int_equal(last.status, STATUS_CANCELED);
    calls = 0;
}

static int setup(void **state)
{
    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    return uv_loop_init(&loop);
}

static int teardown(void **state)
{
    (void)state;
    return uv_loop_close(&loop);
}

AROUND_ALL_TESTS(setup, teardown);
