/* A real server and a loop for all tests of a program, and looks at that server. */
#ifndef TESTS_PROBE_RIG_H
#define TESTS_PROBE_RIG_H

#include <libpq-fe.h>
#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "io/clock.h"
#include "probe/probe_postgres.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

#define PATIENCE_MS 20000
#define SHORT_MS 400
#define EPOCH 41

static const enum postgres_look kinds[] = { POSTGRES_READ, POSTGRES_FRESH, POSTGRES_CANARY };
static struct pg_server server;

struct seen {
    bool ended;
    bool canceled;
    bool put_off;
    enum probe_outcome outcome;
    char detail[PROBE_DETAIL_MAX];
    int64_t rtt_us;
    struct postgres_view view;
    int *order; /* counts the looks that ended before */
    int place;
};

static void on_look(void *ctx, const struct probe_result *result)
{
    struct seen *seen = ctx;

    assert_false(seen->ended);
    seen->ended = true;
    if (seen->order != NULL)
        seen->place = (*seen->order)++;
    if (result == NULL) {
        seen->canceled = true;
        return;
    }
    seen->outcome = result->outcome;
    seen->put_off = result->put_off;
    seen->rtt_us = result->rtt_us;
    (void)snprintf(seen->detail, sizeof seen->detail, "%s", result->detail);
    seen->view = result->view;
}

static struct probe *probe_of(enum postgres_look look, const char *conninfo)
{
    return probe_postgres_create(&loop,
                                 &(struct probe_postgres_config){ .conninfo = conninfo, .look = look, .node = 2 });
}

static void close_probe(struct probe *probe)
{
    bool closed = false;

    probe->close(probe, set_flag, &closed);
    loop_until(&loop, &closed);
}

static struct seen look(struct probe *probe, uint32_t timeout_ms)
{
    struct seen seen = { .ended = false };

    probe->begin(probe, timeout_ms, EPOCH, on_look, &seen);
    assert_false(seen.ended);
    loop_until(&loop, &seen.ended);
    return seen;
}

static void expect(struct seen seen, enum probe_outcome outcome)
{
    if (seen.outcome != outcome)
        print_error("outcome %d: %s\n", (int)seen.outcome, seen.detail);
    assert_int_equal(seen.outcome, outcome);
    assert_true(seen.detail[0] != '\0');
}

static int create(void **state)
{
    (void)state;
    pg_server_create(&server, "server", "");
    return uv_loop_init(&loop);
}

#endif
