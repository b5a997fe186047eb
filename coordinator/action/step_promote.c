/* pg_promote at the target, only behind its own guard: the promoted server must refuse commits until its first renewal has opened it.
 * Order: the guard says that it enforces -> the guard's process belongs to our server -> timeline numbers are reserved, so that the new timeline gets
 * the number from the log -> the applied state still gives this site the right. The last check runs in the same turn of the loop in which the promotion
 * begins. The promotion then makes sure that it meets the same life of the server. */
#include <stdlib.h>

#include "action/step_session.h"
#include "action/steps.h"
#include "base/memory.h"
#include "core/promotion.h"
#include "fencing/data_dir_job.h"
#include "fencing/guard_client.h"
#include "postgres/position.h"
#include "postgres/promote.h"

#define GUARD_TIMEOUT_MS 2000

struct promote_step {
    struct attempt *a;
    struct guard_client *guard;
    struct data_dir_job *job; /* NULL: not under way */
    struct session *promote;  /* likewise */
    struct data_dir_order reserve;
    instance_id instance; /* of the guard that has answered */
    bool ending;
};

static void on_guard_gone(void *ctx)
{
    struct promote_step *p = ctx;
    struct attempt *a = p->a;

    free(p);
    attempt_end(a);
}

static void end(struct promote_step *p)
{
    p->ending = true;
    guard_client_destroy(p->guard, on_guard_gone, p);
}

static void on_promoted(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct promote_step *p = a->self;

    p->promote = NULL;
    if (err == NULL)
        a->result.position = result->position; /* the report reads where the replay has ended */
    if (err != NULL)
        step_failed(a, "%s", err->text);
    else if (result->already_primary)
        step_ok(a, "already primary on timeline %" PRIu32 " at " LSN_FORMAT, result->position.timeline,
                LSN_ARGS(result->position.lsn));
    else
        step_ok(a, "promoted in %" PRId64 " ms: timeline %" PRIu32 " at " LSN_FORMAT "%s", result->duration_us / 1000,
                result->position.timeline, LSN_ARGS(result->position.lsn),
                p->reserve.next > p->reserve.timeline + 1 ? "; a number was skipped, so take a new base backup" : "");
    end(p);
}

static void on_replay(void *ctx, uint64_t left_kb)
{
    struct attempt *a = ctx;

    if (left_kb > 0)
        step_waits(a, "%s to replay %" PRIu64 " kB", a->site_name, left_kb);
    else
        step_waits(a, "pg_promote at %s to end recovery", a->site_name);
}

static void on_reserved(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct promote_step *p = ctx;
    struct attempt *a = p->a;
    const char *right = a->env->promotion_objection(a->env->ctx, a);

    (void)state;
    p->job = NULL;
    if (err != NULL) {
        step_failed(a, "timeline %" PRIu32 " cannot be kept for site %s: %s", a->timeline, a->site_name, err->text);
        end(p);
    } else if (right != NULL) {
        step_failed(a, "not promoted at %s in epoch %" PRIu64 ": %s", a->site_name, a->epoch, right);
        end(p);
    } else {
        struct session_request request = step_session(a, on_promoted);

        request.replays = on_replay;
        on_replay(a, 0);
        p->promote = promote_begin(request, p->instance);
    }
}

/* Another server with the same lease_guard.socket, a clone for example, may have answered in place of ours, and ours may enforce nothing. */
static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct promote_step *p = ctx;
    struct attempt *a = p->a;

    (void)state;
    p->job = NULL;
    if (err != NULL) {
        step_failed(a, "what answers at %s is not lease_guard of the server in %s: %s", a->local->guard_socket,
                    a->local->data_dir, err->text);
        end(p);
        return;
    }
    p->job = data_dir_job_begin(a->env->loop, &p->reserve, a->local->data_dir, on_reserved, p);
}

/* True: the attempt has failed. */
static bool has_flaw(struct attempt *a, const struct guard_answer *answer)
{
    const struct promotion_server server = { .bypassed = answer->status.state == GUARD_BYPASS,
                                             .enforcing = answer->status.enforcing,
                                             .in_recovery = answer->status.in_recovery,
                                             .timeline = answer->status.timeline,
                                             .lsn = answer->status.lsn };

    switch (promotion_flaw(&server, a->enforced, a->timeline, a->target_lsn)) {
    case PROMOTION_SOUND:
        return false;
    case PROMOTION_GUARD_OPEN:
        step_failed(a, "lease_guard is %s at site %s: promotion would accept writes without a lease",
                    server.bypassed ? "bypassed" : "not enforcing", a->site_name);
        break;
    case PROMOTION_DONE_ALREADY:
        step_failed(a,
                    "the server at %s was promoted to timeline %" PRIu32
                    " already, and was then started without lease_guard, which made it a standby; run there: SELECT "
                    "pg_promote()",
                    a->site_name, a->timeline);
        break;
    case PROMOTION_OLDER_COPY:
        step_failed(a,
                    "%s has replayed to " LSN_FORMAT " and must reach " LSN_FORMAT
                    " again. To use an older copy and lose the rest: coordctl pause %s",
                    a->site_name, LSN_ARGS(server.lsn), LSN_ARGS(a->target_lsn), a->config.name);
        break;
    }
    return true;
}

static void on_guard(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct promote_step *p = ctx;
    struct attempt *a = p->a;

    if (err != NULL)
        step_failed(a, "lease_guard of %s does not say that it is enforcing: %s", a->site_name, err->text);
    else if (a->cancelled)
        step_failed(a, "canceled");
    else if (!has_flaw(a, answer)) {
        p->instance = answer->status.instance;
        p->reserve = (struct data_dir_order){ DATA_DIR_RESERVE, .timeline = answer->status.timeline,
                                              .next = answer->status.in_recovery ? a->timeline : 0 };
        p->job = data_dir_job_begin(a->env->loop, &(struct data_dir_order){ DATA_DIR_HOLDS, .pid = answer->peer_pid },
                                    a->local->data_dir, on_looked, p);
    }
    if (p->job == NULL)
        end(p);
}

static void begin(struct attempt *a)
{
    struct promote_step *p;

    if (!step_has_local(a))
        return;
    if (a->local->guard_socket[0] == '\0') {
        step_end_failed(a,
                        "site %s has no lease_guard (guard_socket of node %s): promotion would accept writes without "
                        "a lease",
                        a->site_name, a->node_name);
        return;
    }
    p = memory_zeroed(sizeof *p);
    p->a = a;
    p->guard = guard_client_create(a->env->loop, a->local->guard_socket);
    if (p->guard == NULL) {
        free(p);
        step_end_failed(a, "%s is no path for a socket", a->local->guard_socket);
        return;
    }
    a->self = p;
    step_waits(a, "lease_guard of %s to answer", a->site_name);
    guard_status_begin(p->guard, GUARD_TIMEOUT_MS, on_guard, p);
}

static void cancel(struct attempt *a)
{
    struct promote_step *p = a->self;

    if (p->job != NULL) {
        data_dir_job_abandon(p->job);
        p->job = NULL;
        step_failed(a, "canceled");
        end(p);
    } else if (p->promote != NULL)
        session_cancel(p->promote);
    else if (!p->ending)
        guard_client_cancel(p->guard);
}

const struct step_method step_promote = { .begin = begin, .cancel = cancel };
