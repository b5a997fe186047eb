/* Which nodes hear each other. The log says only whom the leader hears, and the leader may be lost with the primary. So each beat also tells whose beats
 * its sender misses. Operators are told of this, and the leader heeds it when it looks for a better successor. No decision about a service uses it.
 *
 * Only members that the log calls heard count here: a node that is down has no links to repair. */
#ifndef COORD_CORE_LINKS_H
#define COORD_CORE_LINKS_H

#include "core/state.h"

#define LINK_CUT_BEATS 10 /* longer than it takes the log to call a dead node silent */
_Static_assert(NODES_MAX <= 16, "a beat has a bit for each member");

struct links { /* by member slot; begins as all zero */
    uint8_t
        missed_count[NODES_MAX]; /* this node's beats since the last one of that member, so a stall here cuts no link */
    uint16_t misses[NODES_MAX];  /* a bit for each member whose beats that one misses */
};

/* Call it at each beat of this node. Returns what the beat tells: a bit for each member whose beats do not arrive here. */
uint16_t links_beat(struct links *l, const struct state *s, node_id self, bool knows_leader);
void links_heard(struct links *l, const struct state *s, node_id from, uint16_t misses);

struct
    link_cut { /* the beats of `from` do not arrive at `to`; NULL: there is no such link. Both point into the state */
    const struct member *from, *to;
};
/* The first link that is cut, of those between voters outside the site `lost`; with SITE_NONE, of all. */
struct link_cut links_first_cut(const struct links *l, const struct state *s, site_id lost);
/* A bit for each member at either end of a link that is cut. */
uint32_t links_cut_members(const struct links *l, const struct state *s);
/* The most votes that a node could get without the site `lost`. */
unsigned links_votes(const struct links *l, const struct state *s, site_id lost);
/* The member reaches too few voters to win an election. */
bool links_lacks_majority(const struct links *l, const struct state *s, node_id node);

#endif
