/* Estimates when an operation will end, assuming that each open step takes as long as it did last time. For display only: no decision uses it. */
#ifndef COORD_CORE_ESTIMATE_H
#define COORD_CORE_ESTIMATE_H

#include "core/state.h"

struct estimate {
    /* False before the point of no return, and when an open step has not succeeded in any kept operation, or its node is silent. */
    bool known;
    bool overdue;    /* an open step has failed, or runs for much longer than the last time */
    int64_t left_ms; /* along the longest chain of steps, without waits for a person */
};

/* How long the step took in the last operation of the same sort, at its slowest site; -1: not known. */
int64_t estimate_step_ms(const struct state *s, const struct operation *op, const struct step_run *run);
struct estimate estimate_of(const struct state *s, const struct operation *op, int64_t now_ms);
/* The same for the steps that clients wait for. It is not known while they also wait for a partner. */
struct estimate estimate_of_outage(const struct state *s, const struct service *svc, int64_t now_ms);

#endif
