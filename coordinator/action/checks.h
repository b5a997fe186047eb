/* Finds out whether the takeover's steps would work at this node's site, and whether this node reaches the receivers of `notify`. It runs the `check` of each
 * action in turn, after a change of the service and every ten minutes. Nothing waits for it, and no failover depends on it. */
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
/* Calls `emit` for each check that failed when it last ran; first for those whose step would stop a takeover. */
void checks_lack(const struct checks *c, bool only_beyond_drill, action_lack emit, void *ctx);
/* True if the DNS steps of the service, as it is configured now, passed their last checks. */
bool checks_dns_passed(const struct checks *c, service_id service);
/* Makes all checks of the service due, unless they have begun at `since_us` or later. True: such a round has ended. */
bool checks_repeat(struct checks *c, service_id service, int64_t since_us);
/* `closed` fires once, later; `c` is gone then. */
void checks_close(struct checks *c, void (*closed)(void *ctx), void *ctx);

#endif
