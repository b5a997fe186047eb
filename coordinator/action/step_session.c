#include "action/step_session.h"

static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct session *s = ctx;
    const struct attempt *a = s->ctx;
    struct error other;

    (void)state;
    if (err != NULL && err->status == STATUS_NOT_FOUND) {
        (void)error_set(&other, STATUS_INVALID,
                        "conninfo under local: at node %s leads to another server than the one in its data_dir",
                        a->node_name);
        err = &other;
    }
    session_checked(s, err);
}

static void *begin(struct session *s, int backend_pid)
{
    const struct attempt *a = s->ctx;

    return data_dir_job_begin(a->env->loop, &(struct data_dir_order){ DATA_DIR_HOLDS, .pid = backend_pid },
                              a->local->data_dir, on_looked, s);
}

static void abandon(void *job)
{
    data_dir_job_abandon(job);
}

struct session_request step_session(struct attempt *a, session_cb done)
{
    static const struct session_check own_server = { begin, abandon };

    return (struct session_request){ .loop = a->env->loop,
                                     .conninfo = a->local->conninfo,
                                     .check = &own_server,
                                     .timeout_ms = step_left_ms(a),
                                     .done = done,
                                     .ctx = a };
}

static void cancel_session(struct attempt *a)
{
    session_cancel(a->awaited);
}

void step_await_session(struct attempt *a, struct session *session)
{
    step_await(a, session, cancel_session);
}

static void cancel_fence(struct attempt *a)
{
    local_fence_cancel(a->awaited);
}

void step_await_fence(struct attempt *a, struct local_fence *fence)
{
    step_await(a, fence, cancel_fence);
}

static void cancel_job(struct attempt *a)
{
    data_dir_job_abandon(a->awaited);
    step_end_cancelled(a);
}

void step_data_dir(struct attempt *a, const struct data_dir_order *order, data_dir_job_cb then)
{
    if (a->cancelled)
        step_end_cancelled(a);
    else
        step_await(a, data_dir_job_begin(a->env->loop, order, a->local->data_dir, then, a), cancel_job);
}
