/* May the data directory of an old primary be rewritten, so that it follows the new one? A wrong answer can destroy a database. It is allowed only while the log
 * names another site's server that holds the lease and acknowledges writes. action/rejoiner does the work. */
#ifndef COORD_CORE_REJOIN_H
#define COORD_CORE_REJOIN_H

#include "core/directory.h"
#include "core/state.h"

/* NULL: the server may be rewritten. Else why not, for an operator. `node` is the node beside the server, at `site`. */
const char *rejoin_objection(const struct state *s, service_id service, site_id site, node_id node);

/* The primary serves, but `node` cannot connect to it, and so begins no rejoin. The service must have a primary. */
bool rejoin_lacks_path(const struct state *s, const struct service *svc, node_id node);

/* The log shows that this node is rewriting its server's directory. No PROMOTE to its site is accepted until the node reports otherwise. */
bool rejoin_announced(const struct state *s, service_id service, site_id site, node_id node);

/* `taken_ms` is rejoin_until_ms of the last order that the site's node has acted on: each order is carried out once. */
enum rejoin_scope rejoin_scope(const struct state *s, service_id service, site_id site, int64_t taken_ms);

#endif
