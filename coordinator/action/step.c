#include "action/step.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "deploy/deploy_command.h"
#include "io/clock.h"
#include "io/secret.h"

#define RESERVE_MS_MAX 100
#define NEWS_PAUSE_MS 50

struct step_work {
    void (*cancel)(struct attempt *a); /* of the operation under way; NULL: the attempt is ending */
    uv_timer_t timer;
    struct pg *pg; /* stays open between statements */
    void (*on_timer)(struct attempt *a);
    step_http_cb on_http;
    step_program_cb on_program;
    step_query_cb on_query;
    const char *statement;
    size_t self_bytes; /* 0: a->self is not from step_self() */
    void (*release)(struct attempt *a);
};

static void result_set(struct attempt *a, bool ok, const char *format, va_list args)
    __attribute__((format(printf, 3, 0)));

static void result_set(struct attempt *a, bool ok, const char *format, va_list args)
{
    a->result.ok = ok;
    text_set_list(a->result.detail, sizeof a->result.detail, format, args);
}

void step_ok(struct attempt *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    result_set(a, true, format, args);
    va_end(args);
}

void step_failed(struct attempt *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    result_set(a, false, format, args);
    va_end(args);
}

void step_end_ok(struct attempt *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    result_set(a, true, format, args);
    va_end(args);
    step_end(a);
}

void step_end_failed(struct attempt *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    result_set(a, false, format, args);
    va_end(args);
    step_end(a);
}

void step_end_cancelled(struct attempt *a)
{
    if (!a->result.ok)
        step_failed(a, "canceled");
    step_end(a);
}

void step_waits(struct attempt *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text_set_list(a->waits_for, sizeof a->waits_for, format, args);
    va_end(args);
}

uint32_t step_left_ms(const struct attempt *a)
{
    uint32_t reserve_ms = a->deadline_ms / 4 < RESERVE_MS_MAX ? a->deadline_ms / 4 : RESERVE_MS_MAX;
    uint64_t left_ms = clock_left_ms(a->t0_us, a->deadline_ms - reserve_ms);

    return left_ms > 0 ? (uint32_t)left_ms : 1;
}

bool step_has_local(struct attempt *a)
{
    if (a->local != NULL)
        return true;
    step_end_failed(a, "the file of node %s names no PostgreSQL server of service %s under local:", a->node_name,
                    a->config.name);
    return false;
}

const struct site_config *step_site(struct attempt *a)
{
    const struct site_config *site = service_config_site(&a->config, a->site);

    if (site == NULL)
        step_end_failed(a, "site %s is no eligible site of service %s any more", a->site_name, a->config.name);
    return site;
}

const char *step_address(struct attempt *a)
{
    const struct site_config *site = step_site(a);

    if (site == NULL)
        return NULL;
    if (site->publish_address[0] != '\0')
        return site->publish_address;
    step_end_failed(a, "%s has no `address` in the services file: DNS must know what to point at", a->site_name);
    return NULL;
}

bool step_address_ready(const struct site_config *here, struct allowed_lack *lack)
{
    text_set(lack->what, sizeof lack->what, "this site has no `address` in the services file");
    text_set(lack->fix, sizeof lack->fix, "add `address: IP` to this site under `sites`: the DNS step needs it");
    return here->publish_address[0] != '\0';
}

enum status step_secret(const struct allowed *allowed, const char *name, const char *host, char *out,
                        size_t capacity_bytes, struct error *err)
{
    struct allowed_lack lack;
    const char *from = allowed_secret(allowed, name, host, &lack);

    if (from == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s: %s", lack.what, lack.fix);
    return secret_read(from, out, capacity_bytes, err);
}

/* ---- the operations of a step, their cancel and their end ---- */

static struct step_work *work_of(struct attempt *a)
{
    if (a->work == NULL) {
        a->work = memory_zeroed(sizeof *a->work);
        (void)uv_timer_init(a->env->loop, &a->work->timer); /* never fails */
        a->work->timer.data = a;
    }
    return a->work;
}

static void on_work_closed(uv_handle_t *timer)
{
    struct attempt *a = timer->data;

    if (a->work->release != NULL)
        a->work->release(a);
    if (a->work->self_bytes > 0) {
        explicit_bzero(a->self, a->work->self_bytes);
        free(a->self);
    }
    free(a->work);
    a->work = NULL;
    attempt_end(a);
}

void step_end(struct attempt *a)
{
    if (a->work == NULL) {
        attempt_end(a);
        return;
    }
    a->work->cancel = NULL;
    if (a->work->pg != NULL)
        pg_destroy(a->work->pg, NULL, NULL);
    uv_close((uv_handle_t *)&a->work->timer, on_work_closed);
}

void step_await(struct attempt *a, void *awaited, void (*cancel)(struct attempt *a))
{
    a->awaited = awaited;
    work_of(a)->cancel = cancel;
    if (a->cancelled)
        cancel(a);
}

void step_cancel(struct attempt *a)
{
    ASSERT(a->work != NULL); /* or the step waits for something that it has not named */
    a->cancelled = true;
    if (a->work->cancel != NULL)
        a->work->cancel(a);
}

/* False: the attempt was cancelled, and has ended now. */
static bool goes_on(struct attempt *a)
{
    if (!a->cancelled)
        return true;
    step_end_cancelled(a);
    return false;
}

void *step_self(struct attempt *a, size_t size_bytes, void (*release)(struct attempt *a))
{
    work_of(a)->self_bytes = size_bytes;
    a->work->release = release;
    a->self = memory_zeroed(size_bytes);
    return a->self;
}

static void on_timer(uv_timer_t *timer)
{
    struct attempt *a = timer->data;

    a->work->on_timer(a);
}

void step_sleep(struct attempt *a, uint32_t pause_ms, void (*then)(struct attempt *a))
{
    work_of(a)->on_timer = then;
    ASSERT(uv_timer_start(&a->work->timer, on_timer, pause_ms, 0) == 0);
    step_await(a, NULL, step_end_cancelled); /* which closes the timer */
}

bool step_awaits_news(struct attempt *a, void (*again)(struct attempt *a))
{
    if (!a->env->has_just_woken(a->env->ctx))
        return false;
    step_waits(a, "this node, which has stood still, to catch up with the log");
    step_sleep(a, NEWS_PAUSE_MS, again);
    return true;
}

static void on_http(void *ctx, const struct http_response *response, const struct error *err)
{
    struct attempt *a = ctx;

    if (goes_on(a))
        a->work->on_http(a, response, err);
}

static void cancel_http(struct attempt *a)
{
    http_cancel(a->awaited);
}

void step_http(struct attempt *a, const struct http_request *request, step_http_cb then)
{
    if (!goes_on(a))
        return;
    work_of(a)->on_http = then;
    step_await(a, http_begin(a->env->http, request, on_http, a), cancel_http);
}

static void cancel_child(struct attempt *a)
{
    child_cancel(a->awaited);
}

void step_await_child(struct attempt *a, struct child *child)
{
    step_await(a, child, cancel_child);
}

static void on_program(void *ctx, const struct error *err)
{
    struct attempt *a = ctx;

    a->work->on_program(a, err);
}

void step_program(struct attempt *a, const struct allowed_program *program, const char *hides, step_program_cb then)
{
    struct deploy_request request = { .service = a->config.name,
                                      .site = a->site_name,
                                      .epoch = a->epoch,
                                      .operation = a->operation,
                                      .argument = a->argument,
                                      .hides = hides,
                                      .output = a->output,
                                      .t0_us = clock_now_us(),
                                      .deadline_ms = step_left_ms(a) };

    if (!goes_on(a))
        return;
    if (request.deadline_ms > 2 * a->env->child.grace_ms)
        request.deadline_ms -= a->env->child.grace_ms;
    work_of(a)->on_program = then;
    step_await_child(a, deploy_command_begin(a->env->loop, &a->env->child, program, &request, on_program, a));
}

static void on_query(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct attempt *a = ctx;

    a->work->on_query(a, result, err);
}

static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct attempt *a = ctx;

    (void)sqlstate;
    if (err != NULL) {
        on_query(a, NULL, err);
        return;
    }
    step_waits(a, "the statement to end");
    pg_query_begin(a->work->pg, a->work->statement, NULL, 0, step_left_ms(a), on_query, a);
}

static void cancel_query(struct attempt *a)
{
    pg_cancel(a->work->pg);
}

void step_query(struct attempt *a, const char *conninfo, const char *options, uint32_t connect_ms,
                const char *statement, step_query_cb then)
{
    if (!goes_on(a))
        return;
    work_of(a)->on_query = then;
    a->work->statement = statement;
    step_await(a, NULL, cancel_query);
    if (a->work->pg != NULL) {
        pg_query_begin(a->work->pg, statement, NULL, 0, step_left_ms(a), on_query, a);
        return;
    }
    a->work->pg = pg_create(a->env->loop);
    step_waits(a, "PostgreSQL to take the login");
    pg_connect_begin(a->work->pg, conninfo, options, connect_ms, on_connected, a);
}
