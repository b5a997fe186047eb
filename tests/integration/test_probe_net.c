/* The http probe on a real loop: what a look takes for healthy, and that looks do not hinder each other. */
#include "http_rig.h"
#include "probe/probe_http.h"

#define WAIT_MS 20000
#define SHORT_MS 300
#define OK_ANSWER "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"

struct outcome {
    int calls, canceled;
    struct probe_result probed;
};

static struct outcome o;
static struct script_server server;

static void on_probed(void *ctx, const struct probe_result *result)
{
    (void)ctx;
    o.calls++;
    o.canceled += result == NULL;
    if (result != NULL)
        o.probed = *result;
}

static void run(int calls)
{
    assert_int_equal(o.calls, 0); /* nothing answers before begin returns */
    while (o.calls < calls)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(o.calls, calls);
}

static void reset(void)
{
    memset(&o, 0, sizeof o);
}

static void close_probe(struct probe *p)
{
    bool closed = false;

    p->close(p, set_flag, &closed);
    await(&closed);
}

TEST(http_probe_wants_2xx)
{
    const struct {
        const char *answer;
        enum probe_outcome outcome;
        const char *detail;
    } cases[] = {
        { OK_ANSWER, PROBE_OK, "HTTP 200" },
        { "HTTP/1.1 503 Busy\r\nContent-Length: 15\r\n\r\n  no \n database", PROBE_FAILED, "HTTP 503: no database" },
        { "HTTP/1.1 301 Moved\r\nLocation: http://192.0.2.1/\r\nContent-Length: 0\r\n\r\n", PROBE_FAILED, "HTTP 301" },
    };
    char url[64];

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        script_server_start(&server, &loop, cases[i].answer);
        (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/health", server.port);
        struct probe *p = probe_http_create(client, url);
        reset();
        p->begin(p, WAIT_MS, 0, on_probed, NULL);
        run(1);
        assert_int_equal(o.probed.outcome, cases[i].outcome);
        assert_string_equal(o.probed.detail, cases[i].detail);
        assert_non_null(strstr(server.received, "GET /health HTTP/1.1\r\n"));
        close_probe(p);
        script_server_stop(&server);
    }
}

TEST(the_cause_of_a_failure_has_room_behind_a_long_url)
{
    char url[128];
    struct probe *p;

    script_server_start(&server, &loop, NULL);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/%079d", server.port, 0);
    script_server_stop(&server);
    p = probe_http_create(client, url);
    reset();
    p->begin(p, WAIT_MS, 0, on_probed, NULL);
    run(1);
    assert_int_equal(o.probed.outcome, PROBE_FAILED);
    assert_says(o.probed.detail, ": Connection refused");
    close_probe(p);
}

TEST(a_hanging_look_delays_no_other_and_a_close_cancels_it)
{
    char url[64];
    struct probe *p;

    script_server_start(&server, &loop, NULL);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/health", server.port);
    p = probe_http_create(client, url);
    reset();
    p->begin(p, WAIT_MS, 0, on_probed, NULL);
    p->begin(p, SHORT_MS, 0, on_probed, NULL);
    p->begin(p, WAIT_MS, 0, on_probed, NULL);
    run(1);
    assert_int_equal(o.probed.outcome, PROBE_FAILED); /* the second, at its own deadline */
    close_probe(p);
    assert_int_equal(o.calls, 3);
    assert_int_equal(o.canceled, 2);
    script_server_stop(&server);
}
