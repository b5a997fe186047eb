/* At the primary of a switchover, while it still takes writes: checks that the server can be closed and shut down, and that it would serve again after
 * its next start. Then a checkpoint leaves little to write at the shutdown. A failure here ends the switchover before any client has noticed it.
 * Writes go on during a checkpoint, so a long checkpoint is followed by another one, which has less to do. */
#include <inttypes.h>
#include <stdlib.h>

#include "action/step_session.h"
#include "action/steps.h"
#include "base/text.h"
#include "fencing/local_fence.h"
#include "postgres/checkpoint.h"

#define CHECK_MS_MAX 5000u
#define CHECKPOINTS_MAX 4
#define SHORT_US (100 * INT64_C(1000))
#define LONG_US (5 * INT64_C(1000000)) /* half of the time for which a switchover may refuse writes */

struct prepare_step {
    struct local_fence *check; /* NULL: it has ended, and `checkpoint` is under way */
    struct session *checkpoint;
    unsigned checkpoint_count;
};

static void end(struct attempt *a)
{
    free(a->self);
    attempt_end(a);
}

static void on_checkpoint(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct prepare_step *p = a->self;

    if (err == NULL && result->duration_us > SHORT_US && ++p->checkpoint_count < CHECKPOINTS_MAX) {
        p->checkpoint = checkpoint_begin(step_session(a, on_checkpoint));
        return;
    }
    if (err != NULL)
        step_failed(a, "%s", err->text);
    else if (result->duration_us > LONG_US) /* a shutdown cannot be taken back */
        step_failed(a, "a checkpoint takes %" PRId64 " s, and so would the shutdown: move when less is written",
                    result->duration_us / 1000000);
    else
        step_ok(a, "the primary can be closed, and the last checkpoint took %" PRId64 " ms",
                result->duration_us / 1000);
    end(a);
}

static void on_checked(void *ctx, const struct fence_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct prepare_step *p = a->self;

    (void)result;
    p->check = NULL;
    if (err != NULL) {
        step_failed(a, "%s", err->text);
        end(a);
        return;
    }
    step_waits(a, "CHECKPOINT at %s", a->site_name);
    p->checkpoint = checkpoint_begin(step_session(a, on_checkpoint));
}

/* This node can make its server a standby of the only other site. False: the attempt has failed and ended. */
static bool can_follow(struct attempt *a)
{
    const struct site_config *target = &a->config.sites[a->config.sites[0].site == a->site ? 1 : 0];
    char stream[2000];
    struct error err;

    if (a->local->rejoin[0] == '\0')
        step_end_failed(a,
                        "the new primary would take no writes without a standby: add rejoin: to the file of node %s, "
                        "or set replication: sync_degradable",
                        a->node_name);
    else if (pg_conninfo_follow(a->local->rejoin, target->host, NULL, target->port, NULL, stream, sizeof stream,
                                &err) == STATUS_REFUSED)
        step_end_failed(
            a, "the new primary would take no writes without a standby: add %s to the hosts of rejoin: at node %s",
            TEXT_SHORT(target->host, 60), a->node_name);
    else
        return true;
    return false;
}

static void begin(struct attempt *a)
{
    struct local_fence_request request = { .check_only = true, .child = a->env->child, .timeout_ms = CHECK_MS_MAX };
    struct prepare_step *p;

    if (!step_has_local(a))
        return;
    if (a->local->guard_socket[0] == '\0') {
        step_end_failed(a, "the primary cannot be closed: it has no lease_guard (guard_socket of node %s)",
                        a->node_name);
        return;
    }
    if (service_config_needs_rejoin(&a->config) && !can_follow(a))
        return;
    if (a->unattended && a->local->rejoin[0] == '\0') {
        step_end_failed(
            a, "nobody would make this server a standby after a scheduled move: add rejoin: to the file of node %s",
            a->node_name);
        return;
    }
    request.must_rejoin = service_config_needs_rejoin(&a->config) || a->unattended;
    /* With more sites, the flaw may concern another than the target. */
    if (request.must_rejoin && a->config.site_count == 2 && a->env->rejoin_flaw(a->env->ctx, a->service)[0] != '\0') {
        step_end_failed(a, "this server could not follow %s", a->env->rejoin_flaw(a->env->ctx, a->service));
        return;
    }
    request.data_dir = a->local->data_dir;
    request.bin_dir = a->local->bin_dir;
    request.guard_socket = a->local->guard_socket;
    a->self = p = step_memory(sizeof *p);
    step_waits(a, "the check that the server of %s can be closed", a->site_name);
    p->check = local_fence_begin(a->env->loop, &request, on_checked, a);
}

static void cancel(struct attempt *a)
{
    struct prepare_step *p = a->self;

    if (p->check != NULL)
        local_fence_cancel(p->check);
    else
        session_cancel(p->checkpoint);
}

const struct step_method step_prepare = { .begin = begin, .cancel = cancel };
