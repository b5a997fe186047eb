/* At the target of a switchover, while the primary still takes writes: waits until the standby keeps up. Clients would otherwise wait while it receives and
 * replays its backlog. The standby keeps up when it needs no more than one pause to reach where the primary was before that pause. */
#include <inttypes.h>
#include <stdlib.h>

#include "action/steps.h"
#include "io/clock.h"

#define PAUSE_MS 500

/* How far the standby is, and how far its sender was. A promotion passes over recovery_min_apply_delay, so a standby that waits for nothing else only has to receive. */
static const char question[] = "SELECT greatest(pg_last_wal_replay_lsn(),"
                               " (SELECT pg_last_wal_receive_lsn() FROM pg_stat_get_activity(NULL) WHERE wait_event = "
                               "'RecoveryApplyDelay')) - '0/0'::pg_lsn,"
                               " (SELECT latest_end_lsn FROM pg_stat_wal_receiver) - '0/0'::pg_lsn";

struct catch_up {
    uint64_t goal_lsn; /* where the primary was before the pause; 0: this is the first look */
    int64_t missed_us; /* when a look last found it behind its goal, or the step began */
};

static uint64_t number(const struct pg_result *row, unsigned column)
{
    return row->cells[0][column] != NULL ? strtoull(row->cells[0][column], NULL, 10) : 0;
}

/* A backlog may have made the standby unready, and the move needs it ready. That takes probe_rise probes that find a new canary. If it is still not ready
 * then, the backlog was not the cause, and the gate `ready` will give the move up with the right reason. */
static bool has_settled(const struct attempt *a, const struct catch_up *c)
{
    const struct timing *t = &a->config.timing;

    return a->env->target_is_ready(a->env->ctx, a) ||
           clock_left_ms(c->missed_us, PAUSE_MS + (t->probe_rise + 2) * t->probe_interval_ms) == 0;
}

static void look(struct attempt *a);

static void on_answer(struct attempt *a, const struct pg_result *row, const struct error *err)
{
    struct catch_up *c = a->self;
    uint64_t reached_lsn, primary_lsn;
    bool keeps_up;

    if (err != NULL || row->row_count != 1 || row->column_count != 2) {
        step_end_failed(a, "%s",
                        err != NULL ? err->text : "PostgreSQL gave an answer of another shape than was asked for");
        return;
    }
    reached_lsn = number(row, 0);
    /* The sender's word may lie behind WAL that fills the network, and this node's probes may be older than it. */
    primary_lsn = step_primary_lsn(a) > number(row, 1) ? step_primary_lsn(a) : number(row, 1);
    keeps_up = reached_lsn >= primary_lsn || (c->goal_lsn != 0 && reached_lsn >= c->goal_lsn);
    if (keeps_up && has_settled(a, c)) {
        step_end_ok(a, "the standby keeps up with the primary");
        return;
    }
    if (!keeps_up && c->goal_lsn != 0)
        c->missed_us = clock_now_us();
    c->goal_lsn = primary_lsn;
    if (keeps_up)
        step_waits(a, "the probes to see that %s has caught up", a->site_name);
    else
        step_waits(a, "%s to receive and replay %" PRIu64 " kB", a->site_name,
                   (primary_lsn - reached_lsn + 1023) / 1024);
    step_sleep(a, PAUSE_MS, look);
}

static void look(struct attempt *a)
{
    step_query(a, a->local->conninfo, NULL, step_left_ms(a), question, on_answer);
}

void step_catch_up(struct attempt *a)
{
    struct catch_up *c;

    if (!step_has_local(a))
        return;
    c = step_self(a, sizeof *c, NULL);
    c->missed_us = clock_now_us();
    look(a);
}
