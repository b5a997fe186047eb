/* At the primary of a switchover, while it takes writes: it could be closed and ended, it would serve again after its next start, and a checkpoint leaves little to write
 * at its end. What is in the way here ends the switchover, and nobody has noticed anything.
 * Writes go on during a checkpoint, so another one follows a long one, and has less to do. */
#include <inttypes.h>
#include <stdlib.h>

#include "action/step_session.h"
#include "action/steps.h"
#include "fencing/fence_agent.h"
#include "postgres/checkpoint.h"

#define CHECK_MS_MAX 5000u
#define CHECKPOINTS_MAX 4
#define SHORT_US (100 * INT64_C(1000))

struct prepare_step {
    struct attempt *a;
    struct fence_agent *agent;
    struct session *checkpoint; /* NULL: not under way */
    unsigned checkpoint_count;
    bool ending;
};

static void on_agent_gone(void *ctx)
{
    struct prepare_step *p = ctx;
    struct attempt *a = p->a;

    free(p);
    attempt_end(a);
}

static void end(struct prepare_step *p)
{
    p->ending = true;
    fence_agent_destroy(p->agent, on_agent_gone, p);
}

static void checkpoint(struct prepare_step *p);

static void on_checkpoint(void *ctx, const struct session_result *result, const struct error *err)
{
    struct prepare_step *p = ((struct attempt *)ctx)->self;

    p->checkpoint = NULL;
    if (err == NULL && result->duration_us > SHORT_US && p->checkpoint_count < CHECKPOINTS_MAX) {
        checkpoint(p);
        return;
    }
    if (err != NULL)
        step_failed(p->a, "%s", err->text);
    else
        step_ok(p->a, "it can be closed, and the last checkpoint took %" PRId64 " ms", result->duration_us / 1000);
    end(p);
}

static void checkpoint(struct prepare_step *p)
{
    struct attempt *a = p->a;

    p->checkpoint_count++;
    p->checkpoint = checkpoint_begin(step_session(a, on_checkpoint));
}

static void on_checked(void *ctx, const struct error *err)
{
    struct prepare_step *p = ctx;
    struct attempt *a = p->a;

    if (err != NULL) {
        step_failed(a, "%s", err->text);
        end(p);
        return;
    }
    step_waits(a, "CHECKPOINT at %s", a->site_name);
    checkpoint(p);
}

static void begin(struct attempt *a)
{
    struct fence_agent_config config;
    struct prepare_step *p;

    if (!step_has_local(a))
        return;
    if (a->local->guard_socket[0] == '\0') {
        step_end_failed(a, "it has no lease_guard (guard_socket of node %s), which would close it", a->node_name);
        return;
    }
    config = (struct fence_agent_config){ .data_dir = a->local->data_dir,
                                          .bin_dir = a->local->bin_dir,
                                          .guard_socket = a->local->guard_socket,
                                          .child = a->env->child };
    p = step_memory(sizeof *p);
    p->a = a;
    p->agent = fence_agent_create(a->env->loop, &config);
    if (p->agent == NULL) {
        free(p);
        step_end_failed(a, "out of memory");
        return;
    }
    a->self = p;
    step_waits(a, "a look whether the server of %s could be closed", a->site_name);
    fence_agent_method.check(p->agent, CHECK_MS_MAX, on_checked, p);
}

static void cancel(struct attempt *a)
{
    struct prepare_step *p = a->self;

    if (p->checkpoint != NULL)
        session_cancel(p->checkpoint);
    else if (!p->ending)
        fence_agent_method.cancel(p->agent);
}

const struct step_method step_prepare = { .begin = begin, .cancel = cancel };
