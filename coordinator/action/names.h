/* Watches what DNS answers for the services' names, to show whether clients find the primary, before a disaster and after it. Every authority is asked
 * directly: seldom while all is well, often after a move. Nothing waits for it, and no decision rests on it. */
#ifndef COORD_ACTION_NAMES_H
#define COORD_ACTION_NAMES_H

#include "core/state.h"
#include "io/resolve.h"

#include <uv.h>

struct names; /* opaque */

struct names_config {
    uv_loop_t *loop; /* borrowed until closed, like the resolver */
    struct resolver *resolver;
    uint8_t resolver_count; /* public resolvers ("9.9.9.9"), asked only for display */
    const char (*resolvers)[ADDRESS_MAX_BYTES];
    void *ctx;
    const struct state *(*state)(void *ctx); /* as applied now */
    /* Called when service_awaits(FOLLOWED_DNS) and no authority gives another address any more; again at each look, until the state shows it. */
    void (*moved)(void *ctx, service_id service, const char *how);
};

struct names_view {
    bool wrong;     /* clients are, or after a move would be, sent to the wrong place for long */
    bool astray;    /* they are now */
    char text[400]; /* "app.example.org is 192.0.2.10 at 4 of 4 authorities, ttl 60"; "": nothing is known */
    char fix[200];
};

struct names *names_create(const struct names_config *config);
/* The applied state changed. Cheap when primary and configuration did not. */
void names_on_state(struct names *n);
const struct names_view *names_view(const struct names *n, service_id service);
/* `closed` fires once, later; `n` is gone then. */
void names_close(struct names *n, void (*closed)(void *ctx), void *ctx);

#endif
