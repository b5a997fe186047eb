/* What holder.c and holder_obstacle.c share; nobody else includes this. */
#ifndef COORD_NODE_HOLDER_PARTS_H
#define COORD_NODE_HOLDER_PARTS_H

#include "node/holder.h"

/* The site at which this node executes the service; SITE_NONE when it does not, or may not act yet. */
site_id holder_site(const struct holder *h, const struct state *s, const struct service *svc);
/* `instance` is the last server life that the log knows for this lease. Promises may open no other. */
bool holder_opened_by_log(const struct lease *lease, instance_id instance);
/* The position that a grant or a renewal reports. */
struct holding holder_holding(const struct mark *mark, const struct holder_guard *guard);
/* Finds the obstacle that this node reports for its server. `guard` is NULL if the guard did not answer. */
void holder_find_obstacle(struct holder *h, const struct state *s, service_id service, site_id site,
                          const struct holder_guard *guard);

#endif
