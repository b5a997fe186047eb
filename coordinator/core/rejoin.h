/* May the data directory of an old primary be rewritten, so that it follows the new one? A wrong answer can destroy a database. It is allowed only while the log
 * names another site's server that holds the lease and acknowledges writes. action/rejoiner does the work. */
#ifndef COORD_CORE_REJOIN_H
#define COORD_CORE_REJOIN_H

#include "core/state.h"

/* Which server is rewritten, when the log allows it. */
enum rejoin_scope {
    REJOIN_UNFINISHED,  /* a server whose rejoin was interrupted */
    REJOIN_OLD_PRIMARY, /* also one that is no standby */
    REJOIN_ENDED,       /* also a stopped server, if a switchover stopped it */
    REJOIN_STUCK,       /* also a standby that receives nothing: it may be ahead of the primary for good */
    REJOIN_ORDERED      /* on an operator's order: also a server that was shut down cleanly */
};

/* NULL: the server may be rewritten. Else why not, for an operator. `node` is the node beside the server, at `site`. */
const char *rejoin_objection(const struct state *s, service_id service, site_id site, node_id node);

/* The log shows that this node is rewriting its server's directory. No PROMOTE to its site is accepted until the node reports otherwise. */
bool rejoin_announced(const struct state *s, service_id service, site_id site, node_id node);

/* `taken_ms` is rejoin_until_ms of the last order that the site's node has acted on: each order is carried out once. */
enum rejoin_scope rejoin_scope(const struct state *s, service_id service, site_id site, int64_t taken_ms);

#endif
