/* guard_client against a server of our own that answers what it is told to, also what no real one would. */
#include <unistd.h>
#include <uv.h>

#include "fencing/guard_client.h"
#include "tests/test.h"

#define PATIENCE_MS 20000

/* One connection at a time; reads lines, sends the next scripted text for each. */
struct fake {
    uv_pipe_t listener;
    uv_pipe_t peer;
    bool peer_open;
    const char *answers[8]; /* NULL: silence; "!": hang up */
    int next;
    int connections;
    char received[512];
};

static uv_loop_t loop;
static struct fake fake;
static char path[64];

static void on_allocate(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    static char input[512];

    (void)handle;
    (void)suggested;
    *buffer = uv_buf_init(input, sizeof input);
}

static void hang_up(void)
{
    if (!fake.peer_open)
        return;
    fake.peer_open = false;
    uv_close((uv_handle_t *)&fake.peer, NULL);
}

static void on_read(uv_stream_t *stream, ssize_t length, const uv_buf_t *buffer)
{
    (void)stream;
    if (length < 0) {
        hang_up();
        return;
    }
    strncat(fake.received, buffer->base, (size_t)length);
    for (ssize_t i = 0; i < length; i++) {
        const char *answer = NULL;
        uv_buf_t out;

        if (buffer->base[i] != '\n')
            continue;
        answer = fake.next < 8 ? fake.answers[fake.next++] : NULL;
        if (answer == NULL)
            continue;
        if (strcmp(answer, "!") == 0) {
            hang_up();
            return;
        }
        out = uv_buf_init((char *)(uintptr_t)answer, (unsigned)strlen(answer));
        assert_int_equal(uv_try_write((uv_stream_t *)&fake.peer, &out, 1), (int)out.len);
    }
}

static void on_connection(uv_stream_t *listener, int uv_status)
{
    assert_int_equal(uv_status, 0);
    assert_false(fake.peer_open);
    assert_int_equal(uv_pipe_init(&loop, &fake.peer, 0), 0);
    assert_int_equal(uv_accept(listener, (uv_stream_t *)&fake.peer), 0);
    fake.peer_open = true;
    fake.connections++;
    assert_int_equal(uv_read_start((uv_stream_t *)&fake.peer, on_allocate, on_read), 0);
}

static int set_up(void **state)
{
    (void)state;
    memset(&fake, 0, sizeof fake);
    (void)snprintf(path, sizeof path, "/tmp/test-guard-%d.sock", (int)getpid());
    (void)unlink(path);
    if (uv_loop_init(&loop) != 0 || uv_pipe_init(&loop, &fake.listener, 0) != 0 ||
        uv_pipe_bind(&fake.listener, path) != 0)
        return -1;
    return uv_listen((uv_stream_t *)&fake.listener, 8, on_connection);
}

static int tear_down(void **state)
{
    (void)state;
    hang_up();
    uv_close((uv_handle_t *)&fake.listener, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop); /* fails when a handle was left open */
}

AROUND_EACH_TEST(set_up, tear_down);

struct outcome {
    bool ended;
    struct guard_answer answer;
    struct error err;
};

static void on_answer(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct outcome *o = ctx;

    assert_false(o->ended);
    o->ended = true;
    o->answer = *answer;
    o->err = err != NULL ? *err : ERROR_NONE;
}

static void expect(struct outcome *o, enum status status)
{
    while (!o->ended)
        assert_true(uv_run(&loop, UV_RUN_ONCE) != 0);
    if (o->err.status != status)
        print_error("expected %s, got %s: %s\n", status_word(status), status_word(o->err.status), o->err.text);
    assert_int_equal(o->err.status, status);
}

static void destroy(struct guard_client *g)
{
    bool closed = false;

    guard_client_destroy(g, set_flag, &closed);
    assert_false(closed);
    while (!closed)
        assert_true(uv_run(&loop, UV_RUN_ONCE) != 0);
}

static const char good_status[] =
    "ok instance=00ff00000000000a state=open epoch=18446744073709551615 deadline_us=9000000000 now_us=8999999999"
    " closed_epoch=3 refused=12 in_recovery=0 enforcing=1 sealed=1 system=7421984512034756098 timeline=2 lsn=4294967400"
    " replayed_timeline=1 replayed_lsn=4294967300 end_lsn=4294967400 obstacle=none\n";

TEST(every_request_is_written_and_its_answer_read)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome o[5] = { { .ended = false } };

    fake.answers[0] = good_status;
    fake.answers[1] = "ok deadline_us=456\n";
    fake.answers[2] = "refused reason=closed\n";
    fake.answers[3] = "ok\n";
    fake.answers[4] = good_status;
    guard_status_begin(g, PATIENCE_MS, on_answer, &o[0]);
    guard_open_begin(g, 0xff00000000000a, 7, 123, 1800, PATIENCE_MS, on_answer, &o[1]);
    guard_open_begin(g, 1, 2, 0, 1, PATIENCE_MS, on_answer, &o[2]);
    guard_close_begin(g, 9, PATIENCE_MS, on_answer, &o[3]);
    guard_status_begin(g, PATIENCE_MS, on_answer, &o[4]);
    expect(&o[0], STATUS_OK);
    assert_true(o[0].answer.status.instance == 0xff00000000000a && o[0].answer.status.now_us == 8999999999);
    assert_int_equal(o[0].answer.peer_pid, getpid());
    expect(&o[1], STATUS_OK);
    assert_int_equal(o[1].answer.status.deadline_us, 456);
    expect(&o[2], STATUS_REFUSED);
    assert_string_equal(o[2].answer.reason, "closed");
    expect(&o[3], STATUS_OK);
    expect(&o[4], STATUS_OK);
    assert_int_equal(o[4].answer.status.state, GUARD_OPEN);
    assert_true(o[4].answer.status.epoch == UINT64_MAX && o[4].answer.status.closed_epoch == 3);
    assert_true(o[4].answer.status.enforcing && !o[4].answer.status.in_recovery);
    assert_string_equal(fake.received,
                        "status\nopen instance=00ff00000000000a epoch=7 t0_us=123 hold_ms=1800\n"
                        "open instance=0000000000000001 epoch=2 t0_us=0 hold_ms=1\nclose epoch=9\nstatus\n");
    assert_int_equal(fake.connections, 1);
    destroy(g);
}

TEST(what_is_not_of_the_protocol_is_refused)
{
    static const struct {
        const char *right, *wrong; /* a part of good_status, and what stands there instead */
    } faults[] = {
        { "none\n", "none order=1 required=1 confirmed=1 more=1\n" },
        { "00ff00000000000a", "00FF00000000000A" },
        { "00ff00000000000a", "0000000000000000" },
        { "00ff00000000000a", "ff" },
        { "in_recovery=0 enforcing=1", "enforcing=1 in_recovery=0" },
        { "8999999999", "9223372036854775808" },
        { good_status, "refused reason=Because I say so\n" },
        { good_status, "\n" },
    };

    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        const char *at = strstr(good_status, faults[i].right);
        char answer[2 * sizeof good_status];
        struct guard_client *g = guard_client_create(&loop, path);
        struct outcome o = { .ended = false };
        struct outcome behind = { .ended = false };

        (void)snprintf(answer, sizeof answer, "%.*s%s%s", (int)(at - good_status), good_status, faults[i].wrong,
                       at + strlen(faults[i].right));
        fake.next = 0;
        fake.answers[0] = answer;
        guard_status_begin(g, PATIENCE_MS, on_answer, &o);
        guard_status_begin(g, PATIENCE_MS, on_answer, &behind);
        expect(&o, STATUS_CORRUPT);
        expect(&behind, STATUS_UNKNOWN);
        destroy(g);
        while (fake.peer_open)
            (void)uv_run(&loop, UV_RUN_ONCE);
    }
}

TEST(an_endless_answer_is_refused)
{
    static char endless[2000];
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome o = { .ended = false };

    memset(endless, 'x', sizeof endless - 1);
    fake.answers[0] = endless;
    guard_status_begin(g, PATIENCE_MS, on_answer, &o);
    expect(&o, STATUS_CORRUPT);
    destroy(g);
}

TEST(silence_ends_at_the_deadline_and_the_next_request_connects_anew)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome silent = { .ended = false };
    struct outcome behind = { .ended = false };
    struct outcome after = { .ended = false };

    fake.answers[2] = "ok\n";
    guard_close_begin(g, 1, 50, on_answer, &silent);
    guard_close_begin(g, 1, PATIENCE_MS, on_answer, &behind);
    expect(&silent, STATUS_TIMED_OUT);
    expect(&behind, STATUS_UNKNOWN);
    while (fake.peer_open)
        (void)uv_run(&loop, UV_RUN_ONCE);
    guard_close_begin(g, 1, PATIENCE_MS, on_answer, &after);
    expect(&after, STATUS_OK);
    assert_int_equal(fake.connections, 2);
    destroy(g);
}

TEST(a_hang_up_before_the_answer_is_unknown)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome o = { .ended = false };

    fake.answers[0] = "!";
    guard_close_begin(g, 1, PATIENCE_MS, on_answer, &o);
    expect(&o, STATUS_UNKNOWN);
    destroy(g);
}

TEST(a_hang_up_between_requests_is_told)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome o = { .ended = false };
    bool told = false;

    guard_client_on_hang_up(g, set_flag, &told);
    fake.answers[0] = "ok\n";
    guard_close_begin(g, 1, PATIENCE_MS, on_answer, &o);
    expect(&o, STATUS_OK);
    assert_false(told);
    hang_up();
    (void)uv_run(&loop, UV_RUN_NOWAIT); /* a local socket reports the end at once */
    assert_true(told);
    destroy(g);
}

TEST(nobody_listening_is_unreachable)
{
    struct guard_client *g = guard_client_create(&loop, "/tmp/test-guard-nobody.sock");
    struct outcome o = { .ended = false };

    guard_status_begin(g, PATIENCE_MS, on_answer, &o);
    assert_false(o.ended);
    expect(&o, STATUS_UNREACHABLE);
    destroy(g);
}

TEST(too_many_requests_are_refused_and_the_others_answered)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome o[GUARD_REQUESTS_MAX + 1] = { { .ended = false } };

    for (int i = 0; i <= GUARD_REQUESTS_MAX; i++)
        guard_status_begin(g, PATIENCE_MS, on_answer, &o[i]);
    expect(&o[GUARD_REQUESTS_MAX], STATUS_FULL);
    guard_client_cancel(g);
    for (int i = 0; i < GUARD_REQUESTS_MAX; i++)
        expect(&o[i], STATUS_CANCELED);
    destroy(g);
}

TEST(destroying_ends_what_waits)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct outcome o = { .ended = false };

    guard_status_begin(g, PATIENCE_MS, on_answer, &o);
    destroy(g);
    assert_true(o.ended);
    assert_int_equal(o.err.status, STATUS_CANCELED);
}

TEST(a_path_too_long_for_a_socket_is_refused)
{
    char long_path[200];

    memset(long_path, 'x', sizeof long_path - 1);
    long_path[sizeof long_path - 1] = '\0';
    assert_null(guard_client_create(&loop, long_path));
}
