/* Runs one operation of postgres/ at a time, at a server of pg_fixture. */
#ifndef TESTS_SESSION_RIG_H
#define TESTS_SESSION_RIG_H

#include "postgres/session.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

#define PATIENCE_MS 20000

static struct {
    bool ended;
    struct error err;
    struct session_result result;
} outcome; /* of the operation under way */

static void on_done(void *ctx, const struct session_result *result, const struct error *err)
{
    (void)ctx;
    assert_false(outcome.ended);
    assert_true((result == NULL) == (err != NULL));
    outcome.ended = true;
    outcome.err = err != NULL ? *err : ERROR_NONE;
    if (result != NULL)
        outcome.result = *result;
}

static struct session_request with(const char *conninfo)
{
    outcome.ended = false;
    return (struct session_request){ .loop = &loop, .conninfo = conninfo, .timeout_ms = PATIENCE_MS, .done = on_done };
}

static struct session_request at(const struct pg_server *s)
{
    return with(s->socket_conninfo);
}

static struct session_result ends(const struct session *begun, enum status expected)
{
    assert_non_null(begun);
    assert_false(outcome.ended);
    loop_until(&loop, &outcome.ended);
    if (outcome.err.status != expected)
        fail_msg("expected %s, got %s: %s", status_word(expected), status_word(outcome.err.status), outcome.err.text);
    return outcome.result;
}

#endif
