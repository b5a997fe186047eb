#include "probe/probe_http.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"

#define URL_MAX 512
#define BODY_BYTES_MAX 256 /* only for the detail */

struct probe_http {
    struct probe probe;
    struct http_client *client;
    char url[URL_MAX];
    struct http_look *looks;   /* in flight */
    void (*closed)(void *ctx); /* NULL until the probe is closed */
    void *closed_ctx;
};

struct http_look {
    struct probe_http *probe;
    struct http_look *next;
    struct http *request; /* NULL: it has ended */
    int64_t begun_us;
    probe_cb done;
    void *ctx;
};

static void close_if_idle(struct probe_http *p)
{
    if (p->closed == NULL || p->looks != NULL)
        return;
    p->closed(p->closed_ctx);
    free(p);
}

/* The look stays in the list while its owner is told, since the owner may close the probe. */
static void look_end(struct http_look *look, const struct probe_result *result)
{
    struct probe_http *p = look->probe;
    struct http_look **link = &p->looks;

    look->request = NULL;
    look->done(look->ctx, result);
    while (*link != look)
        link = &(*link)->next;
    *link = look->next;
    free(look);
    close_if_idle(p);
}

/* One printable line out of whatever was sent. */
static void body_line(char *out, size_t capacity_bytes, const struct http_response *response)
{
    size_t used = 0;

    for (size_t i = 0; i < response->body_bytes && used + 1 < capacity_bytes; i++) {
        char c = response->body[i];
        if (c < ' ' || c > '~')
            c = ' ';
        if (c != ' ' || (used > 0 && out[used - 1] != ' '))
            out[used++] = c;
    }
    out[used] = '\0';
}

static void on_answer(void *ctx, const struct http_response *response, const struct error *err)
{
    struct http_look *look = ctx;
    struct probe_result result = { .outcome = PROBE_FAILED, .rtt_us = clock_now_us() - look->begun_us };
    char body[80];

    if (err != NULL && err->status == STATUS_CANCELED) {
        look_end(look, NULL);
        return;
    }
    if (err != NULL) {
        if (err->status == STATUS_REFUSED) /* by this host, so nothing is known of the application */
            result.outcome = PROBE_NEUTRAL;
        text_set(result.detail, sizeof result.detail, "%s", err->text);
    } else if (response->status_code >= 200 && response->status_code <= 299) {
        result.outcome = PROBE_OK;
        result.rtt_us = response->rtt_us;
        (void)snprintf(result.detail, sizeof result.detail, "HTTP %d", response->status_code);
    } else {
        body_line(body, sizeof body, response);
        (void)snprintf(result.detail, sizeof result.detail, "HTTP %d%s%s", response->status_code,
                       body[0] != '\0' ? ": " : "", body);
    }
    look_end(look, &result);
}

static void look_begin(struct probe *probe, uint32_t timeout_ms, epoch_t epoch, probe_cb done, void *ctx)
{
    struct probe_http *p = (struct probe_http *)probe;
    struct http_look *look = memory_uninitialized(sizeof *look);
    struct http_request request = { .method = "GET",
                                    .url = p->url,
                                    .timeout_ms = timeout_ms,
                                    .response_bytes_max = BODY_BYTES_MAX,
                                    .fresh_connection = true };

    (void)epoch;
    ASSERT(p->closed == NULL);
    *look = (struct http_look){ .probe = p, .next = p->looks, .begun_us = clock_now_us(), .done = done, .ctx = ctx };
    p->looks = look;
    look->request = http_begin(p->client, &request, on_answer, look);
}

static void probe_close(struct probe *probe, void (*closed)(void *ctx), void *ctx)
{
    struct probe_http *p = (struct probe_http *)probe;

    ASSERT(p->closed == NULL);
    p->closed = closed;
    p->closed_ctx = ctx;
    for (struct http_look *look = p->looks; look != NULL; look = look->next)
        if (look->request != NULL)
            http_cancel(look->request);
    close_if_idle(p);
}

struct probe *probe_http_create(struct http_client *client, const char *url)
{
    struct probe_http *p = memory_uninitialized(sizeof *p);

    *p = (struct probe_http){ .probe = { .begin = look_begin, .close = probe_close }, .client = client };
    ASSERT(text_copy(p->url, sizeof p->url, url)); /* the configuration's schema bounds it */
    return &p->probe;
}
