/* Would the takeover's steps work at this node's site, and does this node reach the receivers of `notify`? The `check` of each action is run, one after the other: after a change of the service, and every ten
 * minutes. Nothing waits for it, and no decision rests on it. */
#ifndef COORD_ACTION_CHECKS_H
#define COORD_ACTION_CHECKS_H

#include "action/action.h"
#include "action/exec.h"

struct checks; /* opaque */

struct checks_config { /* all borrowed until closed */
    uv_loop_t *loop;
    struct exec *exec;
    struct http_client *http;
    const struct allowed *allowed;
    site_id (*own)(void *ctx); /* the node's site; SITE_NONE: not known yet */
    const struct state *(*state)(void *ctx);
    void *ctx;
};

struct checks *checks_create(const struct checks_config *config);
/* Calls `emit` for each service of which a check failed when it was run last. */
void checks_lack(const struct checks *c, bool only_dns, action_lack emit, void *ctx);
/* `closed` fires once, later; `c` is gone then. */
void checks_close(struct checks *c, void (*closed)(void *ctx), void *ctx);

#endif
