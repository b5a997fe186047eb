/* Compares the nodes' wall clocks, which arrive with their beats. Safety never depends on a wall clock, but waiting times and displayed times do. The median clock
 * counts as right; this module finds it, and the clocks that are off. */
#ifndef COORD_CORE_CLOCKS_H
#define COORD_CORE_CLOCKS_H

#include "core/state.h"

#include <stddef.h>

#define CLOCK_OFF_MS 5000 /* a clock that is off by more is wrong: no beat takes this long to arrive */

struct clocks { /* by member slot */
    node_id of[NODES_MAX];
    int64_t ahead_ms[NODES_MAX]; /* how far it is ahead of this node's clock */
    bool doubts[NODES_MAX];      /* that node takes its own clock for wrong */
    int64_t own_ms;              /* this node's wall clock less its monotonic one; 0: not read yet */
};

/* Records this node's clock. If it has been set since the last call, the other clocks are no longer as far ahead of it as they were. */
void clocks_own(struct clocks *c, const struct state *s, node_id self, int64_t wall_ms, int64_t monotonic_ms);
/* Records another node's clock, and whether that node `doubts` it. The last value of a silent node is kept. */
void clocks_heard(struct clocks *c, const struct state *s, node_id node, int64_t ahead_ms, bool doubts);
/* Enough clocks are known that one wrong clock cannot be the median: three, or two that agree. */
bool clocks_compared(const struct clocks *c, const struct state *s);
/* How far the median clock is ahead of this node's; 0 while no other clock is known. */
int64_t clocks_middle_ms(const struct clocks *c, const struct state *s);
/* A bit per member slot whose clock is off. 0 with fewer than three clocks: of two, either may be wrong. */
uint32_t clocks_off(const struct clocks *c, const struct state *s);
/* A bit per member slot that should not lead: clocks_off(), and every node that doubts its own clock. Two nodes that know different sets of clocks can each take the
 * other's for right. Without the doubt they would hand the lead back and forth, and neither would count a lease to its end. */
uint32_t clocks_unfit(const struct clocks *c, const struct state *s);
/* "c1's clock is 3600 s ahead of the others: ...", for a slot of clocks_off(). */
void clocks_say(const struct clocks *c, const struct state *s, unsigned slot, char *out, size_t capacity_bytes);

#endif
