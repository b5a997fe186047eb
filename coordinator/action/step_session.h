/* For the steps that run an operation of postgres/ or fencing/ on this host's server. */
#ifndef COORD_ACTION_STEP_SESSION_H
#define COORD_ACTION_STEP_SESSION_H

#include "action/step.h"
#include "fencing/data_dir_job.h"
#include "fencing/local_fence.h"
#include "postgres/session.h"

/* The operation gets the time that the attempt has left, and `done` gets the attempt as its context. It fails, and does nothing, unless `conninfo` leads to
 * the server in `data_dir`: a host may run several, and the lease and the guard are only of that one. */
struct session_request step_session(struct attempt *a, session_cb done);

/* As step_await(). */
void step_await_session(struct attempt *a, struct session *session);
void step_await_fence(struct attempt *a, struct local_fence *fence);
/* Carries the order out in the server's directory; `then` gets the attempt. After a cancel nothing is begun, and `then` is not called. */
void step_data_dir(struct attempt *a, const struct data_dir_order *order, data_dir_job_cb then);

#endif
