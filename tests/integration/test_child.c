/* io/child and coord-supervise with real processes. What is asserted is who is alive and what was reported, never how long it took. */
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/child.h"
#include "io/clock.h"
#include "tests/test.h"

#define WAIT_MS 20000 /* longer than any of these takes on a busy machine */

struct outcome {
    int calls;
    struct child_result result;
    char output[CHILD_OUTPUT_MAX + 1];
    char errors[CHILD_OUTPUT_MAX + 1];
    struct error err;
};

static uv_loop_t loop;
static char directory[64];
static struct child_config config = { .supervise_path = SUPERVISE_PATH, .grace_ms = 200 };

static void on_done(void *ctx, const struct child_result *result, const struct error *err)
{
    struct outcome *o = ctx;

    o->calls++;
    o->result = *result;
    strcpy(o->output, result->output);
    strcpy(o->errors, result->errors);
    o->err = err != NULL ? *err : ERROR_NONE;
}

static struct child *begin(struct outcome *o, const char *const *argv, const char *const *env, const char *stdin_text,
                           uint32_t deadline_ms)
{
    struct child_request request = {
        .argv = argv, .env = env, .stdin_text = stdin_text, .t0_us = clock_now_us(), .deadline_ms = deadline_ms
    };

    memset(o, 0, sizeof *o);
    struct child *c = child_begin(&loop, &config, &request, on_done, o);
    assert_int_equal(o->calls, 0);
    return c;
}

static void finish(struct outcome *o)
{
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(o->calls, 1);
}

static void run_shell(struct outcome *o, const char *script, uint32_t deadline_ms)
{
    const char *argv[] = { "/bin/sh", "-c", script, "sh", directory, NULL };

    begin(o, argv, NULL, NULL, deadline_ms);
    finish(o);
}

/* The pid that a script wrote to a file of the test's directory; waits for the file. */
static pid_t pid_from(const char *name)
{
    char path[128];
    int pid = 0;

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    for (int i = 0; i < WAIT_MS / 10 && pid == 0; i++) {
        FILE *f = fopen(path, "r");
        if (f != NULL) {
            if (fscanf(f, "%d\n", &pid) != 1)
                pid = 0;
            (void)fclose(f);
        }
        if (pid == 0)
            (void)usleep(10000);
    }
    assert_true(pid > 0);
    return pid;
}

/* A zombie that nobody reaps is dead. */
static bool alive(pid_t pid)
{
    char path[64], line[256], *after;

    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    FILE *f = fopen(path, "r");
    if (f == NULL)
        return false;
    after = fgets(line, sizeof line, f) != NULL ? strrchr(line, ')') : NULL;
    (void)fclose(f);
    return after != NULL && after[2] != 'Z' && after[2] != 'X';
}

static void wait_dead(pid_t pid)
{
    for (int i = 0; i < WAIT_MS / 10 && alive(pid); i++)
        (void)usleep(10000);
    assert_false(alive(pid));
}

TEST(exit_code_and_output_are_reported)
{
    struct outcome o;

    run_shell(&o, "echo out; echo err >&2; printf '\\033x\\r\\303\\274\\374\\0\\n'; exit 7", WAIT_MS);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_true(o.result.started);
    assert_int_equal(o.result.exit_code, 7);
    assert_string_equal(o.output, "out\n x\r\xc3\xbc? \n");
    assert_string_equal(o.errors, "err\n");
}

TEST(stdin_and_environment_are_passed)
{
    const char *argv[] = { "sh", "-c", "cat; echo $COORD_X $HOME_X ${PATH:+path}", NULL };
    const char *env[] = { "COORD_X=one two", "HOME_X=new", NULL };
    struct outcome o;

    assert_int_equal(setenv("HOME_X", "old", 1), 0);
    begin(&o, argv, env, "action=off\nplug=1\n", WAIT_MS);
    finish(&o);
    assert_int_equal(o.result.exit_code, 0);
    assert_string_equal(o.output, "action=off\nplug=1\none two new path\n");
}

TEST(a_script_may_open_its_streams_by_their_names)
{
    const char *argv[] = { "sh", "-ec", "cat /dev/stdin >/dev/stdout; echo warned >/dev/stderr", NULL };
    struct outcome o;

    begin(&o, argv, NULL, "action=off\n", WAIT_MS);
    finish(&o);
    assert_string_equal(o.errors, "warned\n");
    assert_string_equal(o.output, "action=off\n");
}

/* Secrets are given to coordd in variables, and some library opens a socket that an exec does not close. */
TEST(nothing_of_coordds_own_is_passed_on)
{
    const char *env[] = { "HOME=/of/the/request", "MINE=listed", NULL };
    const char *print_env[] = { "/usr/bin/env", NULL }, *list_fds[] = { "/bin/ls", "/proc/self/fd", NULL };
    char expected[256];
    struct outcome o;
    int fds[2];

    assert_int_equal(setenv("POSTGRES_PASSWORD", "geheim", 1), 0);
    assert_int_equal(setenv("PATH", "/usr/bin:/bin", 1), 0);
    assert_int_equal(setenv("LC_ALL", "C.UTF-8", 1), 0);
    assert_int_equal(unsetenv("LANG"), 0);
    begin(&o, print_env, env, NULL, WAIT_MS);
    finish(&o);
    (void)snprintf(expected, sizeof expected, "%s\n%s\nPATH=/usr/bin:/bin\nLC_ALL=C.UTF-8\n", env[0], env[1]);
    assert_string_equal(o.output, expected);

    assert_int_equal(pipe(fds), 0); /* without O_CLOEXEC */
    begin(&o, list_fds, NULL, NULL, WAIT_MS);
    finish(&o);
    assert_string_equal(o.output, "0\n1\n2\n3\n"); /* 3 is the directory that ls reads */
    assert_int_equal(close(fds[0]), 0);
    assert_int_equal(close(fds[1]), 0);
}

TEST(input_that_is_never_read_does_no_harm)
{
    static char text[1 << 20];
    const char *argv[] = { "true", NULL };
    struct outcome o;

    memset(text, 'x', sizeof text - 1);
    begin(&o, argv, NULL, text, WAIT_MS);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_int_equal(o.result.exit_code, 0);
}

TEST(only_the_tail_of_huge_output_is_kept)
{
    struct outcome o;

    run_shell(&o, "i=0; while [ $i -lt 200 ]; do printf '%4096d' $i; i=$((i+1)); done; echo; echo the-end", WAIT_MS);
    assert_int_equal(o.result.exit_code, 0);
    assert_int_equal(strlen(o.output), CHILD_OUTPUT_MAX);
    assert_string_equal(o.output + CHILD_OUTPUT_MAX - 9, "\nthe-end\n");
}

TEST(a_program_that_cannot_be_run_is_named_with_its_reason)
{
    const char *missing[] = { "/nonexistent/appctl", "start", NULL };
    const char *not_executable[] = { "/etc/passwd", NULL };
    struct outcome o;

    begin(&o, missing, NULL, NULL, WAIT_MS);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_NOT_FOUND);
    assert_non_null(strstr(o.err.text, "/nonexistent/appctl"));
    assert_non_null(strstr(o.err.text, "No such file or directory (errno 2)"));
    assert_false(o.result.started);
    begin(&o, not_executable, NULL, NULL, WAIT_MS);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_FAILED);
    assert_non_null(strstr(o.err.text, "/etc/passwd cannot be run: Permission denied (errno 13)"));
}

TEST(a_missing_supervisor_is_named)
{
    struct child_config wrong = { .supervise_path = "/nonexistent/coord-supervise" };
    const char *argv[] = { "true", NULL };
    struct child_request request = { .argv = argv, .t0_us = clock_now_us(), .deadline_ms = WAIT_MS };
    struct outcome o = { .calls = 0 };

    child_begin(&loop, &wrong, &request, on_done, &o);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_NOT_FOUND);
    assert_non_null(strstr(o.err.text, "/nonexistent/coord-supervise"));
    assert_false(o.result.started);
}

TEST(wrong_requests_and_late_ones_are_not_started)
{
    const char *none[] = { NULL };
    const char *argv[] = { "true", NULL };
    const char *many[CHILD_ARGS_MAX + 2] = { NULL };
    struct child_request late = { .argv = argv, .t0_us = clock_now_us() - 5000000, .deadline_ms = 4000 };
    struct outcome o;

    begin(&o, none, NULL, NULL, WAIT_MS);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_INVALID);
    for (int i = 0; i <= CHILD_ARGS_MAX; i++)
        many[i] = "true";
    begin(&o, many, NULL, NULL, WAIT_MS);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_INVALID);
    memset(&o, 0, sizeof o);
    child_begin(&loop, &config, &late, on_done, &o);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT);
    assert_false(o.result.started);
}

TEST(death_by_a_signal_is_a_failure)
{
    struct outcome o;

    run_shell(&o, "sleep 600 & echo $! > $1/survivor; kill -SEGV $$", WAIT_MS);
    assert_false(alive(pid_from("survivor")));
    assert_int_equal(o.err.status, STATUS_FAILED);
    assert_non_null(strstr(o.err.text, strsignal(SIGSEGV)));
    assert_int_equal(o.result.exit_code, -1);
    assert_non_null(strstr(o.err.text, "signal 11"));
}

TEST(the_deadline_kills_the_group_and_those_who_left_it)
{
    struct outcome o;

    run_shell(
        &o,
        "trap '' TERM; echo before; echo $$ > $1/self; (trap '' TERM; sleep 600 & echo $! > $1/grandchild; wait) & "
        "setsid sh -c 'trap \"\" TERM; echo $$ > '$1'/left; sleep 600; sleep 600' & while :; do sleep 1; done",
        1500);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT);
    assert_non_null(strstr(o.err.text, "did not end within 1500 ms"));
    assert_string_equal(o.output, "before\n");
    assert_false(alive(pid_from("self")));
    assert_false(alive(pid_from("grandchild")));
    assert_false(alive(pid_from("left")));
}

static void on_cancel_timer(uv_timer_t *timer)
{
    (void)pid_from("canceled");
    child_cancel(timer->data);
    child_cancel(timer->data);
    uv_close((uv_handle_t *)timer, NULL);
}

TEST(a_cancel_kills_the_group)
{
    const char *argv[] = { "sh", "-c",      "trap '' TERM; echo $$ > $1/canceled; while :; do sleep 1; done",
                           "sh", directory, NULL };
    struct outcome o;
    uv_timer_t timer;

    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    timer.data = begin(&o, argv, NULL, NULL, WAIT_MS);
    assert_int_equal(uv_timer_start(&timer, on_cancel_timer, 50, 0), 0);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_CANCELED);
    assert_false(alive(pid_from("canceled")));
}

TEST(a_cancel_right_after_the_start_is_clean)
{
    const char *argv[] = { "sleep", "600", NULL };
    struct outcome o;

    child_cancel(begin(&o, argv, NULL, NULL, WAIT_MS));
    finish(&o);
    assert_int_equal(o.err.status, STATUS_CANCELED);
}

TEST(what_a_finished_program_left_in_the_background_lives_on)
{
    struct outcome o;

    run_shell(&o, "sleep 600 & echo $! > $1/background; exit 0", WAIT_MS);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_int_equal(o.result.exit_code, 0);
    assert_true(alive(pid_from("background")));
    assert_int_equal(kill(pid_from("background"), SIGKILL), 0);
}

/* pg_ctl asks with kill -0, which a zombie passes. */
TEST(a_daemon_that_dies_is_gone_while_its_program_still_runs)
{
    struct outcome o;

    run_shell(&o, "pid=$(sleep 600 >/dev/null & echo $!); kill $pid; while kill -0 $pid; do sleep 0.05; done", WAIT_MS);
    assert_int_equal(o.err.status, STATUS_OK);
}

/* An empty /proc stands for `hidepid`. What has left the group then gets no signal, as a program behind sudo gets none. */
TEST(a_process_that_proc_hides_is_not_called_dead)
{
    struct outcome o;

    if (unshare(CLONE_NEWNS) != 0)
        skip();
    assert_true(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
                mount("none", "/proc", "tmpfs", 0, NULL) == 0);
    run_shell(&o, "setsid sleep 600 & echo $! > $1/hidden; wait", 1500);
    assert_true(umount("/proc") == 0 && kill(pid_from("hidden"), SIGKILL) == 0);
    assert_says(o.err.text, "does not die of SIGKILL");
}

/* A process of its own stands for coordd; it is killed or stopped, the program under it must still end. */
static pid_t fork_parent(uint32_t deadline_ms, const char *pid_file)
{
    char script[256];
    pid_t parent = fork();

    assert_true(parent >= 0);
    if (parent > 0)
        return parent;
    (void)snprintf(script, sizeof script, "trap '' TERM; echo $$ > $1/%s; while :; do sleep 1; done", pid_file);
    const char *argv[] = { "sh", "-c", script, "sh", directory, NULL };
    struct outcome o;
    uv_loop_t own;
    struct child_request request = { .argv = argv, .t0_us = clock_now_us(), .deadline_ms = deadline_ms };
    memset(&o, 0, sizeof o);
    if (uv_loop_init(&own) != 0)
        _exit(1);
    child_begin(&own, &config, &request, on_done, &o);
    (void)uv_run(&own, UV_RUN_DEFAULT);
    _exit(0);
}

TEST(the_program_dies_when_its_parent_is_killed)
{
    pid_t parent = fork_parent(WAIT_MS * 10, "orphan");
    pid_t program = pid_from("orphan");

    assert_true(alive(program));
    assert_int_equal(kill(parent, SIGKILL), 0);
    assert_int_equal(waitpid(parent, NULL, 0), parent);
    wait_dead(program);
}

TEST(the_deadline_holds_while_the_parent_is_frozen)
{
    pid_t parent = fork_parent(2000, "frozen");
    pid_t program = pid_from("frozen");

    assert_int_equal(kill(parent, SIGSTOP), 0);
    wait_dead(program);
    assert_int_equal(kill(parent, SIGKILL), 0);
    assert_int_equal(waitpid(parent, NULL, 0), parent);
}

static pid_t parent_of(pid_t pid)
{
    char path[64], line[256];
    int parent = 0;

    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    assert_non_null(fgets(line, sizeof line, f));
    (void)fclose(f);
    assert_int_equal(sscanf(strrchr(line, ')') + 1, " %*c %d", &parent), 1);
    return parent;
}

static void on_kill_supervisor(uv_timer_t *timer)
{
    (void)kill(parent_of(pid_from("unsupervised")), SIGKILL);
    uv_close((uv_handle_t *)timer, NULL);
}

TEST(a_killed_supervisor_takes_the_group_along_and_the_result_is_unknown)
{
    const char *argv[] = { "sh", "-c",      "trap '' TERM; echo $$ > $1/unsupervised; while :; do sleep 1; done",
                           "sh", directory, NULL };
    struct outcome o;
    uv_timer_t timer;

    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    begin(&o, argv, NULL, NULL, WAIT_MS);
    assert_int_equal(uv_timer_start(&timer, on_kill_supervisor, 50, 0), 0);
    finish(&o);
    assert_int_equal(o.err.status, STATUS_UNKNOWN);
    wait_dead(pid_from("unsupervised"));
}

TEST(only_a_program_that_can_wait_starts_in_turn_and_it_can_be_canceled_meanwhile)
{
    static struct outcome waits, canceled, urgent;
    struct child_pace pace = { clock_now_us() + 200000 };
    struct child_config paced = config;
    char word[] = "WORD=first";
    const char *argv[] = { "sh", "-c", "echo $WORD", NULL }, *env[] = { word, NULL };
    struct child_request request = {
        .argv = argv, .env = env, .t0_us = clock_now_us(), .deadline_ms = WAIT_MS, .can_wait = true
    };

    paced.pace = &pace;
    (void)child_begin(&loop, &paced, &request, on_done, &waits);
    pace.rests_until_us = INT64_MAX / 2;
    child_cancel(child_begin(&loop, &paced, &request, on_done, &canceled));
    word[5] = 'w'; /* the request was copied */
    request.can_wait = false;
    child_cancel(child_begin(&loop, &paced, &request, on_done, &urgent));
    pace.rests_until_us = 0;
    finish(&waits);
    assert_string_equal(waits.output, "first\n");
    assert_true(pace.rests_until_us > 0);
    assert_says(canceled.err.text, "canceled before it started");
    assert_int_equal(urgent.calls, 1);
    assert_null(strstr(urgent.err.text, "before it started"));
}

static int setup(void **state)
{
    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    strcpy(directory, "/tmp/test-child-XXXXXX");
    return mkdtemp(directory) == NULL || uv_loop_init(&loop) != 0;
}

static int teardown(void **state)
{
    (void)state;
    shell("rm -rf %s", directory);
    return uv_loop_close(&loop);
}

AROUND_ALL_TESTS(setup, teardown);
