/* Runs at every node. Without a leader nothing fails over, and action/notifier sends nothing. So a node that has known no leader for a minute tells the engineers
 * by itself (record 81). There is no log to write to: what it has sent is kept in memory only. */
#ifndef COORD_ACTION_NO_LEADER_H
#define COORD_ACTION_NO_LEADER_H

#include "core/state.h"
#include "io/allowed.h"
#include "io/http_client.h"
#include "node/holder.h"

struct no_leader; /* opaque */

/* Borrows all three until closed. */
struct no_leader *no_leader_create(struct http_client *http, const struct allowed *allowed,
                                   const struct holder *holder);
/* Call it every second or more often. `node` is this node's name; `now_us` is monotonic and above 0. */
void no_leader_look(struct no_leader *n, const struct state *s, const char *node, bool knows_leader, int64_t now_us);
/* `closed` fires once, perhaps before this returns; `n` is gone then. */
void no_leader_close(struct no_leader *n, void (*closed)(void *ctx), void *ctx);

#endif
