/* Commands that begin and end a drill, and how a drill follows its operations. */
#include "core/fsm_internal.h"
#include "core/partner.h"
#include "core/promotion.h"
#include "core/stand_down.h"
#include "core/verdict.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/text.h"

static void enter(struct state *s, struct drill *d, enum drill_phase phase)
{
    d->phase = phase;
    d->phase_ms = s->now_ms;
}

static void end_drill(struct state *s, struct service *svc, enum drill_phase phase, struct phrase detail)
{
    struct drill *d = &svc->drill;

    enter(s, d, phase);
    d->operation = 0;
    d->ended_ms = s->now_ms;
    d->detail = detail;
    if (phase == DRILL_PASSED)
        svc->drill_passed_ms[d->mode] = s->now_ms;
    event_add(s, phase == DRILL_PASSED ? FACT_DRILL_PASSED : FACT_DRILL_ENDED, (service_id)(svc - s->services),
              svc->primary, d->id, "%s\t%s", drill_phase_word(phase), detail.facts);
}

void fsm_drill_start(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_drill_start *in = &c->drill_start;
    struct service *svc = fsm_service(s, in->service, o);
    struct phrase why;

    if (svc == NULL)
        return;
    if (in->from != svc->primary) { /* the person has confirmed another site's loss */
        fsm_refuse(o,
                   "the primary is %s now, which the node that was asked did not know: ask again, or ask another node",
                   state_site_name(s, svc->primary));
        return;
    }
    if (drill_refused(s, in->service, in->mode, in->to, &why)) {
        fsm_refuse(o, "no drill of %s can begin: %s", svc->config.name, phrase_say(why).text);
        return;
    }
    svc->earlier_drill = svc->drill;
    svc->drill = (struct drill){ .id = s->applied_index,
                                 .mode = in->mode,
                                 .home = svc->primary,
                                 .away = in->to,
                                 .soak_ms = in->soak_ms < DRILL_SOAK_MS_MAX ? in->soak_ms : DRILL_SOAK_MS_MAX,
                                 .by_hand = in->by_hand && in->mode != DRILL_ISOLATED,
                                 .scheduled = in->scheduled,
                                 .started_ms = s->now_ms };
    enter(s, &svc->drill, DRILL_LEAVES); /* the leader begins the first operation */
    (void)text_copy(svc->drill.who, sizeof svc->drill.who, c->who);
    (void)text_copy(svc->drill.reason, sizeof svc->drill.reason, in->reason);
    o->value = svc->drill.id;
    event_add(s, FACT_DRILL_STARTED, in->service, in->to, o->value, "%s\t%s\t%s", drill_mode_word(in->mode), c->who,
              in->reason);
}

static void stop_drill(struct state *s, struct service *svc, const struct command_drill_stop *in, const char *who)
{
    struct operation *op = &svc->operation;
    bool works = op->drill == in->drill && operation_active(op) && drill_part_of(op->runbook) != PART_TEARDOWN;

    if (works && in->failed && op->kind == OPERATION_FAILOVER && op->state != OPERATION_PROPOSED) {
        end_drill(s, svc, DRILL_FAILED,
                  phrase_of(PHRASE_GOES_ON, "%" PRIu64 "\t%s", op->id, phrase_quote(in->reason).facts));
        op->drill = 0; /* the service may need the failover */
        return;
    }
    if (in->failed)
        end_drill(s, svc, DRILL_FAILED, phrase_quote(in->reason));
    else
        end_drill(s, svc, DRILL_STOPPED, phrase_of(PHRASE_BY, "%s\t%s", who, in->reason));
    if (works) /* past the point of no return the abort is refused, and the move goes on */
        (void)fsm_abort(s, svc, who, phrase_of(PHRASE_DRILL_STOPPED, ""));
}

void fsm_drill_stop(struct state *s, const struct command *c, struct outcome *o)
{
    for (struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        if (svc->present && svc->drill.id == c->drill_stop.drill && drill_active(&svc->drill)) {
            stop_drill(s, svc, &c->drill_stop, c->who);
            return;
        }
    fsm_refuse(o, "no drill is under way that could be stopped");
}

void fsm_drill_meets(struct state *s, struct service *svc, const struct command_operation_start *next)
{
    if (operation_active(&svc->operation) && drill_part_of(svc->operation.runbook) == PART_TEARDOWN)
        svc->operation.drill = 0; /* it is interrupted and does not count: another teardown follows */
    if (!drill_active(&svc->drill) || drill_expects(&svc->drill, next->kind, next->from, next->to))
        return;
    end_drill(s, svc, DRILL_STOPPED,
              phrase_of(PHRASE_OTHER_MOVE, "%s\t%s\t%s\t%" PRIu64, operation_kind_word(next->kind),
                        state_site_name(s, next->from), state_site_name(s, next->to), s->applied_index));
}

void fsm_drill_operation_began(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;
    struct drill *d = &svc->drill;

    if (!drill_expects(d, op->kind, op->from, op->to))
        return;
    op->drill = d->id;
    d->operation = op->id;
    if (d->phase == DRILL_AWAY)
        enter(s, d, DRILL_RETURNS);
}

static void judge_move(const struct state *s, struct service *svc)
{
    const struct operation *op = &svc->operation;
    int64_t recovery_ms = operation_steps_ms(op);
    bool known;
    uint64_t lost_bytes = promotion_lost_bytes(op, &known);
    uint64_t allowed_bytes = drill_allowed_loss_bytes(svc, op);

    if (recovery_ms < 0)
        svc->drill.detail = phrase_of(PHRASE_UNMEASURED, "%s", state_site_name(s, op->to));
    if (svc->config.objective_ms != 0 && recovery_ms > svc->config.objective_ms)
        svc->drill.detail = phrase_of(PHRASE_TOO_SLOW, "%s\t%" PRId64 "\t%" PRIu32, state_site_name(s, op->to),
                                      recovery_ms, svc->config.objective_ms);
    if (lost_bytes > allowed_bytes)
        svc->drill.detail = phrase_of(PHRASE_LOST_WRITES, "%s\t%" PRIu64 "\t%" PRIu64, state_site_name(s, op->to),
                                      lost_bytes, allowed_bytes);
}

/* The drill has done all its work. It passes unless something was found on the way. */
static void complete(struct state *s, struct service *svc, struct phrase well)
{
    if (phrase_given(&svc->drill.detail))
        end_drill(s, svc, DRILL_FAILED, svc->drill.detail);
    else
        end_drill(s, svc, DRILL_PASSED, well);
}

bool fsm_drill_part_refused(const struct service *svc, const struct command_operation_start *in)
{
    const struct drill *d = &svc->drill;

    return drill_part_of(in->runbook) == PART_ISOLATED &&
           (d->mode != DRILL_ISOLATED || d->phase != DRILL_LEAVES || in->to != d->away);
}

void fsm_drill_part_began(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;
    struct drill *d = &svc->drill;
    enum drill_part part = drill_part_of(op->runbook);

    if (part != PART_ISOLATED && !(part == PART_TEARDOWN && drill_owes_teardown(svc)))
        return;
    op->drill = d->id;
    d->operation = drill_active(d) ? op->id : 0;
    d->owes_teardown = true;
    if (d->phase == DRILL_AWAY)
        enter(s, d, DRILL_RETURNS);
}

void fsm_drill_step_failed(struct service *svc, struct step_run *run)
{
    struct operation *op = &svc->operation;

    (void)run_move(run, RUN_EV_SKIP);
    if (drill_part_of(op->runbook) != PART_ISOLATED)
        return;
    svc->drill.detail = phrase_of(PHRASE_STEP_FAILED, "%s\t%s", run->name, run->detail.facts);
    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i])) {
            (void)run_move(&op->runs[i], RUN_EV_SKIP);
            op->runs[i].detail = phrase_of(PHRASE_FOR_STEP, "%s", run->name);
        }
}

/* Another node may have become the site's executor meanwhile. It finds no clone on its own host, which says nothing about the first one. */
static void follow_clone(struct state *s, struct service *svc, const struct step_run *run)
{
    struct drill *d = &svc->drill;

    if (run->step == STEP_MAKE_CLONE)
        d->clone_node = run->node;
    if (run->step != STEP_DROP_CLONE || run->state != RUN_DONE || d->clone_node == 0 || run->node == d->clone_node)
        return;
    d->detail = phrase_of(PHRASE_CLONE_ELSEWHERE, "%s", state_node_name(s, d->clone_node));
    event_add(s, FACT_DRILL_LEFT, svc->operation.service, d->away, d->id, "%s\t%s", run->name, d->detail.facts);
}

static void part_ended(struct state *s, struct service *svc)
{
    const struct operation *op = &svc->operation;
    struct drill *d = &svc->drill;
    bool teardown = drill_part_of(op->runbook) == PART_TEARDOWN;

    d->owes_teardown = !teardown || op->state == OPERATION_ABORTED;
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++) {
        follow_clone(s, svc, run);
        if (run->state != RUN_DONE && !phrase_given(&d->detail))
            d->detail = phrase_of(PHRASE_STEP_NOT_DONE, "%s\t%s", run->name, run->detail.facts);
        if (run->state != RUN_DONE && !d->owes_teardown)
            event_add(s, FACT_DRILL_LEFT, op->service, op->to, d->id, "%s\t%s", run->name, run->detail.facts);
    }
    d->operation = 0;
    if (!drill_active(d)) {
        d->ended_ms = s->now_ms; /* its report covers the teardown, too */
    } else if (teardown) {
        complete(s, svc, phrase_of(PHRASE_CLONE_TESTED, ""));
    } else {
        enter(s, d, DRILL_AWAY);
        d->due_ms = s->now_ms + (phrase_given(&d->detail) ? 0 : d->soak_ms);
    }
}

static void wait_for_person(struct state *s, struct service *svc, enum fact why)
{
    svc->drill.stranded = svc->drill.stranded || !svc->drill.by_hand;
    svc->drill.by_hand = true;
    svc->drill.due_ms = DRILL_BY_HAND_MS;
    event_add(s, why, (service_id)(svc - s->services), svc->primary, svc->drill.id, "");
}

/* coord's own first write needs no partner, but the clients of a `sync` service still wait for one. A runbook may have taken the move's place meanwhile.
 * The drill ends with its move home, so only the wait on the way out can count. */
static void judge_wait_for_partner(struct state *s, struct service *svc)
{
    const struct operation *op = &svc->operation;
    int64_t closed_ms;

    if (svc->partnerless_move == 0 || !drill_active(&svc->drill) || svc->drill.phase == DRILL_RETURNS)
        return;
    if (op->id != svc->partnerless_move)
        op = state_incident(s, svc->partnerless_move);
    if (op == NULL || op->drill != svc->drill.id)
        return;
    closed_ms = s->now_ms - operation_closed_since(op);
    if (svc->config.objective_ms != 0 && closed_ms > svc->config.objective_ms)
        svc->drill.detail = phrase_of(PHRASE_TOO_SLOW, "%s\t%" PRId64 "\t%" PRIu32, state_site_name(s, op->to),
                                      closed_ms, svc->config.objective_ms);
}

/* The clients have been led there. The move lasts until its checkpoint and its steps at other sites have ended, too, which can take minutes. */
static bool has_arrived(const struct service *svc)
{
    const struct drill *d = &svc->drill;

    if (d->phase == DRILL_LEAVES)
        return d->operation == svc->operation.id && operation_steps_ms(&svc->operation) >= 0;
    return (d->phase == DRILL_AWAY || d->phase == DRILL_RETURNS) && svc->primary == d->away;
}

/* The way out is judged by its own time. After it the other site must serve. */
static void judge_stay(const struct state *s, struct service *svc)
{
    struct drill *d = &svc->drill;
    /* The wait for the first partner belongs to the way out. */
    bool lost_partner =
        d->phase != DRILL_RETURNS && svc->partnerless_move == 0 && svc->outage.lasts && partner_blocks(svc);

    if (!has_arrived(svc))
        return;
    /* No outage begins in a pause. */
    if (outage_is_of_primary(svc, s->now_ms) || lost_partner ||
        (d->phase != DRILL_RETURNS && !service_enforced(svc) && verdict_accuses_primary(svc)))
        d->detail = phrase_of(PHRASE_OUTAGE_AWAY, "%s", state_site_name(s, svc->primary));
    else if (d->phase == DRILL_AWAY && s->now_ms - d->phase_ms >= SETTLE_MS && !phrase_given(&d->detail) &&
             verdict_application_fails(s, svc))
        d->detail = phrase_of(PHRASE_UNHEALTHY_AWAY, "%s", state_site_name(s, d->away));
}

/* The service is at the other site, and the leader is to bring it home. */
static bool returns_by_itself(const struct service *svc)
{
    const struct drill *d = &svc->drill;

    return d->mode != DRILL_ISOLATED && !d->by_hand &&
           (d->phase == DRILL_AWAY || (d->phase == DRILL_LEAVES && has_arrived(svc)));
}

/* A person may have stopped the application, or be half way through a repair. The move home must not come at the moment when that work seems to end. */
static bool is_disturbed(const struct service *svc)
{
    const struct operation *op = &svc->operation;
    bool runs_own = op->state == OPERATION_WORKING && service_config_runbook(&svc->config, op->runbook) != NULL &&
                    drill_part_of(op->runbook) == PART_NONE && !stand_down_is(&svc->config, op->runbook);

    return !service_enforced(svc) || runs_own;
}

/* Only a person starts `on_leave` after a skipped step, and the move home would follow it unannounced. Or the services file has changed since a
 * scheduled drill began, and now asks for an approval. */
static bool way_home_needs_person(const struct service *svc)
{
    uint8_t by_hand = svc->config.on_leave[0] != '\0' ? svc->leave_owed & (uint8_t)~svc->leave_due : 0;

    return (by_hand & 1u << svc->drill.home) != 0 || (svc->drill.scheduled && schedule_moves_need_person(&svc->config));
}

void fsm_drill_follow(struct state *s, struct service *svc)
{
    judge_stay(s, svc);
    judge_wait_for_partner(s, svc);
    if (returns_by_itself(svc) && is_disturbed(svc))
        wait_for_person(s, svc, FACT_DRILL_DISTURBED);
    if (returns_by_itself(svc) && way_home_needs_person(svc))
        wait_for_person(s, svc, FACT_DRILL_NEEDS_PERSON);
    if (drill_is_late(&svc->drill, s->now_ms))
        wait_for_person(s, svc, FACT_DRILL_LATE);
}

/* If an operator began the drill, a move home that was undone is tried twice more, each time after a pause in which the drill can be stopped. */
void fsm_drill_operation_ended(struct state *s, struct service *svc)
{
    const struct operation *op = &svc->operation;
    struct drill *d = &svc->drill;
    bool done = op->state == OPERATION_DONE;

    if (op->kind == OPERATION_RUNBOOK && op->drill != 0) {
        part_ended(s, svc);
        return;
    }
    if (!drill_active(d) || d->operation != op->id)
        return;
    d->operation = 0;
    if (done)
        judge_move(s, svc);
    if (!done && d->phase == DRILL_RETURNS && d->undone_count < DRILL_RETURNS_MAX)
        d->undone_count++;
    if (d->phase == DRILL_RETURNS && done) {
        complete(s, svc, phrase_of(PHRASE_HOME, "%s", state_site_name(s, svc->primary)));
    } else if (d->phase == DRILL_RETURNS && (d->scheduled || d->undone_count == DRILL_RETURNS_MAX)) {
        enter(s, d, DRILL_AWAY);
        wait_for_person(s, svc, FACT_DRILL_UNDONE);
    } else if (done || d->phase == DRILL_RETURNS) {
        enter(s, d, DRILL_AWAY);
        d->away = svc->primary;
        d->due_ms = d->by_hand ? DRILL_BY_HAND_MS
                               : s->now_ms + (done || d->soak_ms > DRILL_AGAIN_MS ? d->soak_ms : DRILL_AGAIN_MS);
        event_add(s, FACT_DRILL_AWAY, (service_id)(svc - s->services), svc->primary, d->id, "%s",
                  state_site_name(s, d->home));
    } else {
        end_drill(s, svc, DRILL_FAILED,
                  phrase_of(PHRASE_NEVER_LEFT, "%" PRIu64 "\t%s", op->id, state_site_name(s, svc->primary)));
    }
}
