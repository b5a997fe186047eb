#include "core/schedule.h"

#include <string.h>

#include "base/bytes.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/plan.h"
#include "core/verdict.h"

#define FINDING_POINTS 10u
#define HOUR_MS INT64_C(3600000)
#define WEEK_MS (7 * SCHEDULE_DAY_MS)
#define SOAK_MS 600000u
#define TURN_MS 3000 /* Route 53 answers the check of a step with five names in that time */

static enum period period_of(const struct drills_config *config, unsigned row)
{
    const enum period periods[SCHEDULE_ROWS] = { [DRILL_SWITCHOVER] = config->switchover,
                                                 [DRILL_LOSS] = config->loss,
                                                 [DRILL_ISOLATED] = config->isolated,
                                                 [SCHEDULE_CHECK] = config->check };

    return periods[row];
}

static bool asks_approval(const struct takeover_step *steps, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (steps[i].approve)
            return true;
    return false;
}

static bool runbook_asks_approval(const struct service_config *config, const char *name)
{
    const struct runbook *runbook = service_config_runbook(config, name);

    return runbook != NULL && asks_approval(runbook->steps, runbook->step_count);
}

/* Otherwise the clone would stay until a person comes, and hold up the drills of the other services. */
static bool clones_unattended(const struct service_config *config)
{
    return !runbook_asks_approval(config, drill_part_word(PART_ISOLATED)) &&
           !runbook_asks_approval(config, drill_part_word(PART_TEARDOWN));
}

bool schedule_moves_need_person(const struct service_config *c)
{
    return c->mode != MODE_AUTO || asks_approval(c->takeover, c->takeover_count) ||
           runbook_asks_approval(c, c->on_leave);
}

/* The cluster can start this drill by itself: it has a fixed hour, and nobody needs to approve a step, to switch a machine on again, or perhaps to bring back
 * the only standby of a `sync` service. */
static bool moves_unattended(const struct service *svc, unsigned row)
{
    const struct service_config *c = &svc->config;

    if (c->drills.move_day == DAY_NEVER || schedule_moves_need_person(c) ||
        runbook_asks_approval(c, drill_part_word(PART_CHECK)))
        return false;
    return row == DRILL_SWITCHOVER || (row == DRILL_LOSS && !service_config_needs_rejoin(c) &&
                                       (c->accept_vm_pause || !service_switches_off(svc, svc->primary)));
}

/* The first start of the configured hour at or after `from_ms`. Time 0 is a Thursday, the fourth day. */
static int64_t next_hour(const struct drills_config *config, int64_t from_ms)
{
    int64_t in_week_ms = ((int64_t)config->move_day - 4) * SCHEDULE_DAY_MS + config->move_hour * HOUR_MS;

    return from_ms + ((in_week_ms - from_ms) % WEEK_MS + WEEK_MS) % WEEK_MS;
}

struct schedule_row schedule_row(const struct service *svc, unsigned row, int64_t now_ms)
{
    static const int64_t days[PERIOD_COUNT] = {
        [PERIOD_DAILY] = 1, [PERIOD_WEEKLY] = 7, [PERIOD_MONTHLY] = 30, [PERIOD_QUARTERLY] = 91, [PERIOD_ANNUALLY] = 365
    };
    bool check = row == SCHEDULE_CHECK;
    struct schedule_row r = { .mode = check ? "check" : drill_mode_word((enum drill_mode)row),
                              .period = period_of(&svc->config.drills, row),
                              .automatic = check || (row == DRILL_ISOLATED && clones_unattended(&svc->config)) ||
                                           moves_unattended(svc, row),
                              .last_ms = check ? svc->schedule.checked_ms : svc->drill_passed_ms[row] };

    if (r.period == PERIOD_NEVER)
        return r;
    r.due_ms = r.last_ms != 0 ? r.last_ms : svc->schedule.since_ms[row];
    if (!check || r.last_ms != 0) /* the first check is due at once */
        r.due_ms += days[r.period] * SCHEDULE_DAY_MS;
    if (moves_unattended(svc, row)) {
        /* Up to half a day early, or the length of a weekly drill would cost it a week. A monthly or annual one is never late, since it could skip a calendar month or year.
         * An hour that began before it was configured was not missed. */
        int64_t early_ms = r.period == PERIOD_MONTHLY || r.period == PERIOD_ANNUALLY ? WEEK_MS : SCHEDULE_DAY_MS / 2;
        int64_t from_ms = r.due_ms - early_ms, planned_ms = svc->schedule.planned_ms[row];

        r.due_ms = next_hour(&svc->config.drills, from_ms > planned_ms ? from_ms : planned_ms);
        r.automatic = now_ms < r.due_ms + HOUR_MS ||
                      (drill_active(&svc->drill) && svc->drill.scheduled && svc->drill.mode == row);
    }
    r.overdue = now_ms > r.due_ms + (r.automatic ? SCHEDULE_DAY_MS : 0);
    return r;
}

unsigned schedule_score(size_t finding_count)
{
    return finding_count >= 100 / FINDING_POINTS ? FINDING_POINTS : 100 - FINDING_POINTS * (unsigned)finding_count;
}

/* A check may fail because the primary's site has just died. So a low score counts only when the primary has outlived it by twice the time that a verdict takes. */
bool schedule_disarms(const struct service *svc)
{
    const struct timing *t = &svc->config.timing;
    int64_t verdict_takes_ms = (int64_t)t->probe_fall * t->probe_interval_ms + t->probe_timeout_ms + t->ttl_ms;
    int64_t served_ms = svc->renewed_ms;

    if (svc->schedule.low_since_ms == 0 || svc->primary == SITE_NONE)
        return false;
    if (verdict_accuses_primary(svc) && svc->views[svc->primary].verdict_ms < served_ms)
        served_ms = svc->views[svc->primary].verdict_ms;
    return served_ms - svc->schedule.low_since_ms > 2 * verdict_takes_ms;
}

/* ---- the leader ---- */

/* A node that only stands in would fail the check, and a low score may switch the failover off. */
static bool can_be_checked(const struct state *s, const struct service *svc, site_id site)
{
    return service_site_heard(s, svc, site) && service_absent_node(s, svc, site) == 0;
}

bool schedule_ends(const struct state *s, service_id service, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct operation *op = &svc->operation;
    /* Before the first lease there is no primary. */
    bool primary_is_heard = op->from == SITE_NONE || service_site_heard(s, svc, op->from);

    if (op->state != OPERATION_WORKING || drill_part_of(op->runbook) != PART_CHECK ||
        (primary_is_heard && can_be_checked(s, svc, op->to)))
        return false;
    command_clear(out, COMMAND_OPERATION_ABORT);
    out->operation_abort.operation = op->id;
    phrase_put(out->operation_abort.reason, PHRASE_MAX_BYTES, phrase_of(PHRASE_CHECKER_SILENT, ""));
    return true;
}

static bool is_due(const struct service *svc, unsigned row, int64_t now_ms)
{
    return period_of(&svc->config.drills, row) != PERIOD_NEVER && now_ms >= schedule_row(svc, row, now_ms).due_ms;
}

/* The primary may pass every probe while it refuses writes. A move would not help then, and would stop the server under whoever repairs it. */
static bool is_in_trouble(const struct outage *outage, int64_t now_ms)
{
    return outage->lasts || outage->unusable_ms != 0 ||
           (outage->id != 0 && now_ms - outage->ended_ms < SCHEDULE_QUIET_MS);
}

/* A move has one hour and one attempt. After that it is overdue until a person has done it. Only the last drill is remembered, so one that a person has
 * begun in that hour may hide an attempt that failed. */
static bool move_is_due(const struct service *svc, enum drill_mode mode, int64_t now_ms)
{
    int64_t due_ms = schedule_row(svc, mode, now_ms).due_ms;

    if (svc->schedule.failover_ms != 0 && now_ms - svc->schedule.failover_ms < SCHEDULE_DAY_MS)
        return false;
    if (now_ms - svc->enforced_ms < SCHEDULE_QUIET_MS) /* whoever has just ended a pause is still at work */
        return false;
    if (is_in_trouble(&svc->outage, now_ms))
        return false;
    return moves_unattended(svc, mode) && is_due(svc, mode, now_ms) && now_ms < due_ms + HOUR_MS &&
           (svc->drill.ended_ms < due_ms || (svc->drill.phase == DRILL_PASSED && svc->drill.scheduled));
}

bool schedule_move_is_due(const struct service *svc, int64_t now_ms)
{
    return move_is_due(svc, DRILL_SWITCHOVER, now_ms) || move_is_due(svc, DRILL_LOSS, now_ms);
}

/* An isolated drill may take hours, and no move can begin meanwhile. */
static bool move_is_near(const struct service *svc, enum drill_mode mode, int64_t now_ms)
{
    struct schedule_row r = schedule_row(svc, mode, now_ms);

    return r.automatic && r.period != PERIOD_NEVER && now_ms > r.due_ms - SCHEDULE_DAY_MS / 2 &&
           now_ms < r.due_ms + HOUR_MS;
}

static bool isolated_is_due(const struct service *svc, int64_t now_ms)
{
    bool rests = svc->drill.phase != DRILL_PASSED && now_ms - svc->drill.ended_ms < SCHEDULE_DAY_MS;

    if (svc->schedule.low_since_ms != 0) /* it would put off the check that switches the failover on again */
        return false;
    return is_due(svc, DRILL_ISOLATED, now_ms) && clones_unattended(&svc->config) && !rests &&
           !move_is_near(svc, DRILL_SWITCHOVER, now_ms) && !move_is_near(svc, DRILL_LOSS, now_ms);
}

/* One `apply` makes the checks of all services due at once. Begun together they would fail at the rate limit of the DNS provider, and switch failovers off. */
static bool has_turn(const struct state *s, service_id service, int64_t now_ms)
{
    return now_ms / TURN_MS % s->service_end == service;
}

/* A clone takes as much disk as its standby, and each measures the free room only for itself. */
static bool host_has_clone(const struct state *s, node_id node)
{
    for (const struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        if (svc->present && (drill_active(&svc->drill) || drill_owes_teardown(svc)) &&
            svc->drill.mode == DRILL_ISOLATED && svc->views[svc->drill.away].executor == node)
            return true;
    return false;
}

/* Nobody watches a scheduled move. So it comes only right after the schedule's own check of its target, which found nothing in the present configuration. */
static bool was_just_cleared(const struct service *svc)
{
    const struct operation *op = &svc->operation;

    return op->state == OPERATION_DONE && drill_part_of(op->runbook) == PART_CHECK && op->id > svc->configured_index &&
           text_equal(op->reason, phrase_of(PHRASE_SCHEDULE, "").facts) && schedule_move_is_due(svc, op->started_ms) &&
           svc->schedule.finding_count == 0;
}

static bool begin_drill(const struct state *s, service_id service, enum drill_mode mode, site_id to,
                        struct command *out)
{
    command_clear(out, COMMAND_DRILL_START);
    out->drill_start = (struct command_drill_start){
        .service = service, .mode = mode, .to = to, .soak_ms = mode != DRILL_ISOLATED ? SOAK_MS : 0, .scheduled = true
    };
    out->drill_start.from = s->services[service].primary;
    phrase_put(out->drill_start.reason, DETAIL_MAX_BYTES, phrase_of(PHRASE_SCHEDULE, ""));
    return true;
}

static bool begin_check(const struct state *s, service_id service, site_id to, struct command *out)
{
    command_start(out, s, service, OPERATION_RUNBOOK, to);
    phrase_put(out->operation_start.reason, DETAIL_MAX_BYTES, phrase_of(PHRASE_SCHEDULE, ""));
    (void)text_copy(out->operation_start.runbook, NAME_MAX_BYTES, drill_part_word(PART_CHECK));
    return true;
}

bool schedule_next(const struct state *s, service_id service, int64_t now_ms, bool time_is_utc, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct operation *last = &svc->operation;
    bool turn = has_turn(s, service, now_ms);
    bool check = turn && (is_due(svc, SCHEDULE_CHECK, now_ms) || svc->schedule.low_since_ms != 0);
    bool isolated = turn && isolated_is_due(svc, now_ms);
    enum drill_mode mode = !time_is_utc                                 ? DRILL_ISOLATED
                           : move_is_due(svc, DRILL_SWITCHOVER, now_ms) ? DRILL_SWITCHOVER
                           : move_is_due(svc, DRILL_LOSS, now_ms)       ? DRILL_LOSS
                                                                        : DRILL_ISOLATED;
    bool moves = mode != DRILL_ISOLATED;
    struct phrase why;

    if (!(check || isolated || moves) || svc->paused || !service_site_heard(s, svc, svc->primary))
        return false;
    if (svc->views[svc->primary].verdict != VERDICT_UP) {
        /* One witness that does not reach the primary must not keep the failover switched off. */
        if (svc->views[svc->primary].verdict != VERDICT_DEGRADED || svc->schedule.low_since_ms == 0 ||
            !lease_live(&svc->lease))
            return false;
        moves = isolated = false;
    }
    if (last->id != 0 && now_ms - last->ended_ms < SCHEDULE_QUIET_MS)
        return moves && was_just_cleared(svc) && !drill_refused(s, service, mode, last->to, &why) &&
               begin_drill(s, service, mode, last->to, out);
    for (unsigned i = 0; turn && i < svc->config.site_count; i++) {
        site_id to = svc->config.sites[i].site;

        if ((moves || (isolated && !host_has_clone(s, svc->views[to].executor))) &&
            !drill_refused(s, service, mode, to, &why))
            return moves ? begin_check(s, service, to, out) : begin_drill(s, service, mode, to, out);
        if (check && to != svc->primary && can_be_checked(s, svc, to) && !drill_simulates_loss(svc))
            return begin_check(s, service, to, out);
    }
    return false;
}

/* ---- the state machine ---- */

void schedule_check_ended(struct state *s, struct service *svc)
{
    const struct operation *op = &svc->operation;
    struct schedule *own = &svc->schedule;

    if (op->state != OPERATION_DONE)
        return;
    own->finding_count = own->scored_count = 0;
    memset(own->findings, 0, sizeof own->findings);
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++) {
        if (run->state == RUN_DONE)
            continue;
        if (own->finding_count < FINDINGS_KEPT)
            own->findings[own->finding_count] =
                phrase_of(PHRASE_FINDING, "%s\t%s\t%s", run->name, state_site_name(s, run->site), run->detail.facts);
        own->finding_count++;
        if (run->step != STEP_CHECK_HOST || run->site == op->to)
            own->scored_count++;
    }
    if (op->from == SITE_NONE) { /* before the first lease no step of a move is checked, which earns no score */
        own->scored_count = 0;
        return;
    }
    own->checked_ms = s->now_ms;
    event_add(s, FACT_CHECKED, op->service, op->to, op->id, "%u\t%s", schedule_score(own->scored_count),
              own->findings[0].facts);
}

void schedule_configure(struct service *svc, const struct drills_config *next)
{
    const struct drills_config *was = &svc->config.drills;

    for (unsigned row = 0; row < SCHEDULE_ROWS; row++)
        if (period_of(was, row) != period_of(next, row) || was->move_day != next->move_day ||
            was->move_hour != next->move_hour)
            svc->schedule.planned_ms[row] = 0; /* schedule_follow() sets it anew */
}

void schedule_follow(struct state *s, service_id service)
{
    struct service *svc = &s->services[service];
    struct schedule *own = &svc->schedule;
    unsigned score = schedule_score(own->scored_count);
    bool low = score < svc->config.drills.threshold, reminds = s->now_ms - own->alarmed_ms >= SCHEDULE_DAY_MS;

    if (low != (own->low_since_ms != 0)) {
        own->low_since_ms = low ? s->now_ms : 0;
        event_add(s, low ? FACT_DISARMED : FACT_REARMED, service, SITE_NONE, 0, "%u\t%u", score,
                  (unsigned)svc->config.drills.threshold);
    }
    for (unsigned row = 0; row < SCHEDULE_ROWS; row++) {
        struct schedule_row r;

        if (period_of(&svc->config.drills, row) == PERIOD_NEVER) {
            own->since_ms[row] = 0;
            continue;
        }
        if (own->since_ms[row] == 0)
            own->since_ms[row] = s->now_ms;
        if (own->planned_ms[row] == 0 && moves_unattended(svc, row))
            own->planned_ms[row] = s->now_ms;
        r = schedule_row(svc, row, s->now_ms);
        if (r.overdue && reminds) {
            own->alarmed_ms = s->now_ms;
            event_add(s, FACT_DRILL_OVERDUE, service, SITE_NONE, 0, "%s", r.mode);
        }
    }
}
