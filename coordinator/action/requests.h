/* Measures the rate of requests at each site, from the counters that the services file names. It shows when clients have really followed a move, whatever
 * DNS answers. Nothing waits for it, and no decision rests on it. */
#ifndef COORD_ACTION_REQUESTS_H
#define COORD_ACTION_REQUESTS_H

#include "core/state.h"
#include "io/http_client.h"

#include <uv.h>

struct requests; /* opaque */

struct requests_config {
    struct http_client *http; /* borrowed until closed */
    uint32_t interval_ms;     /* between two looks at a counter; also the timeout of a look */
    void *ctx;
    const struct state *(*state)(void *ctx); /* as applied now */
    /* Called when service_awaits(FOLLOWED_REQUESTS) and 9 of 10 requests arrive at the primary; again at each look, until the state shows it. */
    void (*moved)(void *ctx, service_id service, const char *how);
};

struct requests *requests_create(const struct requests_config *config);
/* "site-a 41.5 a second, site-b 0.2 a second"; "": the service names no counter. */
void requests_say(const struct requests *r, service_id service, char *out, size_t capacity_bytes);
/* `closed` fires once, later; `r` is gone then. */
void requests_close(struct requests *r, void (*closed)(void *ctx), void *ctx);

#endif
