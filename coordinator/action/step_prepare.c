/* At the primary of a switchover, while it still takes writes: checks that the server can be closed and shut down, and that it would serve again after
 * its next start. Then a checkpoint leaves little to write at the shutdown. A failure here ends the switchover before any client has noticed it.
 * Writes go on during a checkpoint, so a long checkpoint is followed by another one, which has less to do. */
#include <inttypes.h>

#include "action/rejoiner.h"
#include "action/step_session.h"
#include "action/steps.h"
#include "base/check.h"
#include "base/text.h"
#include "postgres/checkpoint.h"

#define CHECK_MS_MAX 5000u
#define CHECKPOINTS_MAX 4
#define SHORT_US (100 * INT64_C(1000))
#define LONG_US (5 * INT64_C(1000000)) /* half of the time for which a switchover may refuse writes */

static void on_checkpoint(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    unsigned *checkpoint_count = a->self;

    if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else if (result->duration_us > SHORT_US && ++*checkpoint_count < CHECKPOINTS_MAX)
        step_await_session(a, checkpoint_begin(step_session(a, on_checkpoint)));
    else if (result->duration_us > LONG_US) /* a shutdown cannot be taken back */
        step_end_failed(a, "a checkpoint takes %" PRId64 " s, and so would the shutdown: move when less is written",
                        result->duration_us / 1000000);
    else
        step_end_ok(a, "the primary can be closed, and the last checkpoint took %" PRId64 " ms",
                    result->duration_us / 1000);
}

static void begin_checkpoints(struct attempt *a)
{
    (void)step_self(a, sizeof(unsigned), NULL);
    step_waits(a, "CHECKPOINT at %s", a->site_name);
    if (a->local->rejoin[0] != '\0') /* only then does the fence shut the server down */
        step_await_session(a, checkpoint_before_shutdown_begin(step_session(a, on_checkpoint)));
    else
        step_await_session(a, checkpoint_begin(step_session(a, on_checkpoint)));
}

static bool must_rejoin(const struct attempt *a)
{
    return service_config_needs_rejoin(&a->config) || a->unattended;
}

/* A switchover has its target from the start, and no site is removed while it runs. */
static const struct site_config *target_of(const struct attempt *a)
{
    const struct site_config *target = service_config_site(&a->config, a->to);

    ASSERT(target != NULL);
    return target;
}

static void on_tried(void *ctx, const struct child_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    char reason[ERROR_TEXT_MAX];

    if (err == NULL && rejoiner_follows_a_switchover(result)) {
        begin_checkpoints(a);
        return;
    }
    rejoiner_reason(result, reason, sizeof reason);
    step_end_failed(a, "this server could not follow %s: %s", TEXT_SHORT(target_of(a)->host, 40),
                    err != NULL ? err->text : reason);
}

static void on_checked(void *ctx, const struct fence_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct child *trial;

    (void)result;
    if (err != NULL) {
        step_end_failed(a, "%s", err->text);
        return;
    }
    /* A person often changes a setting just before a move, so the trial of ten minutes ago will not do. */
    trial = must_rejoin(a) ? a->env->rejoin_trial(a->env->ctx, a, target_of(a), on_tried) : NULL;
    if (trial == NULL) {
        begin_checkpoints(a);
        return;
    }
    step_waits(a, "the check that the server of %s could follow the new primary", a->site_name);
    step_await_child(a, trial);
}

/* This node can make its server a standby after the move. False: the attempt has failed and ended. */
static bool can_follow(struct attempt *a)
{
    bool sync = service_config_needs_rejoin(&a->config);
    const char *harm = sync ? "the new primary would take no writes without a standby"
                            : "nobody would make this server a standby after a scheduled move";
    const struct site_config *target = target_of(a);
    char stream[2000];
    struct error err;

    if (a->local->rejoin[0] == '\0')
        step_end_failed(a, "%s: add rejoin: to the file of node %s%s", harm, a->node_name,
                        sync ? ", or set replication: sync_degradable" : "");
    else if (pg_conninfo_follow(a->local->rejoin, target->host, NULL, target->port, NULL, stream, sizeof stream,
                                &err) == STATUS_REFUSED)
        step_end_failed(a, "%s: add %s to the hosts of rejoin: at node %s", harm, TEXT_SHORT(target->host, 60),
                        a->node_name);
    else
        return true;
    return false;
}

void step_prepare(struct attempt *a)
{
    struct local_fence_request request = { .check_only = true, .child = a->env->child, .timeout_ms = CHECK_MS_MAX };

    if (!step_has_local(a))
        return;
    if (a->local->guard_socket[0] == '\0') {
        step_end_failed(a, "the primary cannot be closed: it has no lease_guard (guard_socket of node %s)",
                        a->node_name);
        return;
    }
    if (must_rejoin(a) && !can_follow(a))
        return;
    request.must_rejoin = must_rejoin(a);
    request.data_dir = a->local->data_dir;
    request.bin_dir = a->local->bin_dir;
    request.guard_socket = a->local->guard_socket;
    step_waits(a, "the check that the server of %s can be closed", a->site_name);
    step_await_fence(a, local_fence_begin(a->env->loop, &request, on_checked, a));
}
