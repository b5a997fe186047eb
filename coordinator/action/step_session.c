#include "action/step_session.h"

#include "fencing/data_dir_job.h"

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
