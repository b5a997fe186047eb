/* At a standby's site: the step `sever` ends the WAL receiver, keeps it off and reports the frozen position; the step `reconnect` undoes that.
 * If the old primary is alive and proven closed, the standby first receives what the primary wrote until then. */
#include "action/step_session.h"
#include "action/steps.h"
#include "base/text.h"
#include "postgres/position.h"
#include "postgres/sever.h"

#define SAVED_PATH_MAX_BYTES 512

/* The file that keeps the settings which sever replaces. */
static struct sever_file saved_file(const struct attempt *a, char out[SAVED_PATH_MAX_BYTES])
{
    text_set(out, SAVED_PATH_MAX_BYTES, "%s/severed-%s", a->env->state_dir, a->config.name);
    return (struct sever_file){ out, a->primary_name };
}

/* The most that is known of the old primary's WAL: what this node saw of it last, or where it was proven closed. */
static uint64_t primary_lsn(const struct attempt *a)
{
    uint64_t seen = step_primary_lsn(a);

    return seen > a->fenced_lsn ? seen : a->fenced_lsn;
}

/* An old primary has no gap: the distance between two histories says nothing about what is missing. */
static void on_old_primary(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;

    if (err != NULL) {
        step_end_failed(a, "%s", err->text);
    } else if (result->in_recovery) {
        step_end(a); /* a standby after all: the failure that on_severed has set stands */
    } else {
        a->result.position = result->position;
        a->result.position.replayed_lsn = 0;
        a->result.position.guard_lsn = a->env->guard_lsn(a->env->ctx, a->service);
        step_end_ok(a,
                    "no standby: an old primary at " LSN_FORMAT " timeline %" PRIu32 ", with writes up to " LSN_FORMAT,
                    LSN_ARGS(result->position.lsn), result->position.timeline, LSN_ARGS(a->result.position.guard_lsn));
    }
}

static void on_severed(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct position *p = &a->result.position;
    uint64_t primary = primary_lsn(a);

    if (err != NULL) {
        step_failed(a, "%s", err->text);
        /* An old primary is refused, since it receives nothing. A person may force its promotion, which needs its position. */
        if (err->status == STATUS_REFUSED)
            step_await_session(a, position_begin(step_session(a, on_old_primary)));
        else
            step_end(a);
        return;
    }
    *p = result->position;
    p->gap_known = primary != 0;
    p->gap_bytes = primary > p->lsn ? primary - p->lsn : 0;
    /* This node may have lost sight of the primary long ago, so a gap of 0 says nothing. The log widens it (core/fsm_step.c). */
    if (p->gap_bytes != 0)
        step_end_ok(a, "severed at " LSN_FORMAT " timeline %" PRIu32 ", at least %" PRIu64 " bytes behind the primary",
                    LSN_ARGS(p->lsn), p->timeline, p->gap_bytes);
    else
        step_end_ok(a, "severed at " LSN_FORMAT " timeline %" PRIu32, LSN_ARGS(p->lsn), p->timeline);
}

static void sever_now(struct attempt *a)
{
    char path[SAVED_PATH_MAX_BYTES];

    step_waits(a, "the WAL receiver of %s to end and its position to be read", a->site_name);
    step_await_session(
        a, sever_begin(step_session(a, on_severed), saved_file(a, path), a->slot, a->confirmed_lsn, a->awaits_replay));
}

/* The outcome does not matter: if something is wrong with the server, sever reports it. */
static void on_caught_up(void *ctx, const struct session_result *result, const struct error *err)
{
    (void)result;
    (void)err;
    sever_now(ctx);
}

void step_sever(struct attempt *a)
{
    if (!step_has_local(a))
        return;
    if (a->receive_ms == 0) {
        sever_now(a);
        return;
    }
    step_waits(a, "%s to receive what the old primary wrote before it was closed", a->site_name);
    step_await_session(a, position_await_begin(step_session(a, on_caught_up), a->fenced_lsn, a->receive_ms));
}

static void on_reconnected(void *ctx, const struct session_result *result, const struct error *err)
{
    if (err != NULL)
        step_end_failed(ctx, "%s", err->text);
    else
        step_end_ok(ctx, "the WAL receiver may run again, from " LSN_FORMAT " timeline %" PRIu32 "%s",
                    LSN_ARGS(result->position.lsn), result->position.timeline,
                    result->receiver_streaming ? ": it streams" : "");
}

void step_reconnect(struct attempt *a)
{
    char path[SAVED_PATH_MAX_BYTES];

    if (!step_has_local(a))
        return;
    step_waits(a, "PostgreSQL at %s to take its WAL receiver's settings back", a->site_name);
    step_await_session(a, unsever_begin(step_session(a, on_reconnected), saved_file(a, path)));
}
