/* The leader's part in the steps of an operation: it assigns those that are due, and fails attempts whose result is overdue. Only core/leader.c calls this. */
#ifndef COORD_CORE_LEADER_STEPS_H
#define COORD_CORE_LEADER_STEPS_H

#include "core/leader.h"

/* At each tick: begins to time the attempts that are new. */
void leader_steps_time(struct leader *l, const struct operation *op);
/* True: `out` assigns a step of the service's operation, or fails an attempt. */
bool leader_steps_next(const struct leader *l, const struct state *s, service_id service, int64_t now_ms,
                       struct command *out);

#endif
