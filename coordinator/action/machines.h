/* Finds out whether this node could switch off the machines of the other sites' servers, by asking each fence agent in turn for the status. An agent that
 * first fails during a disaster would delay the failover. */
#ifndef COORD_ACTION_MACHINES_H
#define COORD_ACTION_MACHINES_H

#include "action/action.h"
#include "action/fence_program.h"
#include "core/state.h"

#include <uv.h>

struct machines; /* opaque */

struct machines_config { /* all borrowed until closed */
    uv_loop_t *loop;
    struct child_config child;
    const struct allowed *allowed;
    site_id (*own)(void *ctx); /* the node's site; SITE_NONE: not known yet */
    const struct state *(*state)(void *ctx);
    bool (*is_current)(void *ctx); /* that state lacks no entry of the leader, as far as the node can tell */
    void *ctx;
};

struct machines *machines_create(const struct machines_config *config);
/* Calls `emit` for each site whose agent failed, named the wrong machine or called a running primary off, when it was last asked. */
void machines_lack(const struct machines *m, action_lack emit, void *ctx);
/* Takes note if the agent `program`, one of config.allowed's, has just said ON to a step. Returns its credit for the site of that service. */
enum credit machines_credit(struct machines *m, service_id service, site_id site, const struct allowed_program *program,
                            enum power said);
/* `closed` fires once, later; `m` is gone then. */
void machines_close(struct machines *m, void (*closed)(void *ctx), void *ctx);

#endif
