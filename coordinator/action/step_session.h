/* For the steps that run an operation of postgres/ on this host's server. */
#ifndef COORD_ACTION_STEP_SESSION_H
#define COORD_ACTION_STEP_SESSION_H

#include "action/step.h"
#include "postgres/session.h"

/* The operation gets the time that the attempt has left, and `done` gets the attempt as its context. It fails, and does nothing, unless `conninfo` leads to
 * the server in `data_dir`: a host may run several, and the lease and the guard are only of that one. */
struct session_request step_session(struct attempt *a, session_cb done);

/* The `cancel` of a step whose `self` is the session under way. */
static inline void step_session_cancel(struct attempt *a)
{
    session_cancel(a->self);
}

#endif
