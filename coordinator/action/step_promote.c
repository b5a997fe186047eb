/* pg_promote at the target, only behind its own guard: the promoted server must refuse commits until its first renewal has opened it.
 * Order: the guard says that it enforces -> the guard's process belongs to our server -> timeline numbers are reserved, so that the new timeline gets
 * the number from the log -> the applied state still gives this site the right. The last check runs in the same turn of the loop in which the promotion
 * begins. The promotion then makes sure that it meets the same life of the server. */
#include "action/step_session.h"
#include "action/steps.h"
#include "core/promotion.h"
#include "fencing/guard_client.h"
#include "postgres/position.h"
#include "postgres/promote.h"

#define GUARD_TIMEOUT_MS 2000

struct promote_step {
    struct guard_client *guard;
    struct data_dir_order reserve;
    instance_id instance; /* of the guard that has answered */
};

static void on_promoted(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct promote_step *p = a->self;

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
    step_end(a);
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
    struct attempt *a = ctx;
    const struct promote_step *p = a->self;
    const char *right = a->env->promotion_objection(a->env->ctx, a);
    struct session_request request = step_session(a, on_promoted);

    (void)state;
    if (err != NULL) {
        step_end_failed(a, "timeline %" PRIu32 " cannot be kept for site %s: %s", a->timeline, a->site_name, err->text);
    } else if (right != NULL) {
        step_end_failed(a, "not promoted at %s in epoch %" PRIu64 ": %s", a->site_name, a->epoch, right);
    } else {
        request.replays = on_replay;
        on_replay(a, 0);
        step_await_session(a, promote_begin(request, p->instance));
    }
}

/* Another server with the same lease_guard.socket, a clone for example, may have answered in place of ours, and ours may enforce nothing. */
static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct attempt *a = ctx;
    const struct promote_step *p = a->self;

    (void)state;
    if (err != NULL)
        step_end_failed(a, "what answers at %s is not lease_guard of the server in %s: %s", a->local->guard_socket,
                        a->local->data_dir, err->text);
    else
        step_data_dir(a, &p->reserve, on_reserved);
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
    struct attempt *a = ctx;
    struct promote_step *p = a->self;

    if (err != NULL) {
        step_end_failed(a, "lease_guard of %s does not say that it is enforcing: %s", a->site_name, err->text);
    } else if (has_flaw(a, answer)) {
        step_end(a);
    } else {
        p->instance = answer->status.instance;
        p->reserve = (struct data_dir_order){ DATA_DIR_RESERVE, .timeline = answer->status.timeline,
                                              .next = answer->status.in_recovery ? a->timeline : 0 };
        step_data_dir(a, &(struct data_dir_order){ DATA_DIR_HOLDS, .pid = answer->peer_pid }, on_looked);
    }
}

static void cancel_question(struct attempt *a)
{
    guard_client_cancel(a->awaited);
}

static void release(struct attempt *a)
{
    const struct promote_step *p = a->self;

    if (p->guard != NULL)
        guard_client_destroy(p->guard, NULL, NULL);
}

void step_promote(struct attempt *a)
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
    p = step_self(a, sizeof *p, release);
    p->guard = guard_client_create(a->env->loop, a->local->guard_socket);
    if (p->guard == NULL) {
        step_end_failed(a, "%s is no path for a socket", a->local->guard_socket);
        return;
    }
    step_waits(a, "lease_guard of %s to answer", a->site_name);
    guard_status_begin(p->guard, GUARD_TIMEOUT_MS, on_guard, a);
    step_await(a, p->guard, cancel_question);
}
