/* A loop with a resolver and an HTTP client on it, for all tests of a program. */
#ifndef TESTS_HTTP_RIG_H
#define TESTS_HTTP_RIG_H

#include <signal.h>

#include "io/http_client.h"
#include "script_server.h"
#include "tests/test.h"

static uv_loop_t loop;
static struct resolver *resolver;
static struct http_client *client;

static void await(const bool *flag)
{
    while (!*flag)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

static void close_resolver(struct resolver *r)
{
    bool closed = false;

    resolver_close(r, set_flag, &closed);
    assert_false(closed);
    await(&closed);
}

static int http_rig_open(void **state)
{
    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    if (uv_loop_init(&loop) != 0 || (resolver = resolver_create(&loop, NULL, NULL)) == NULL)
        return 1;
    client = http_client_create(&loop, resolver, NULL);
    return client == NULL;
}

/* Fails when a handle was left open. */
static int http_rig_close(void **state)
{
    bool closed = false;

    (void)state;
    http_client_close(client, set_flag, &closed);
    await(&closed);
    close_resolver(resolver);
    return uv_loop_close(&loop);
}

AROUND_ALL_TESTS(http_rig_open, http_rig_close);

#endif
