#include "core/drill.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "core/command.h"
#include "core/gates.h"
#include "core/membership.h"
#include "core/plan.h"
#include "core/switchover.h"
#include "core/verdict.h"

ENUM_WORDS(drill_mode_word, enum drill_mode, DRILL_MODE_LIST, "no_mode");
ENUM_WORDS(drill_part_word, enum drill_part, DRILL_PART_LIST, "");
ENUM_WORDS(drill_phase_word, enum drill_phase, DRILL_PHASE_LIST, "no_phase");

const char *const drill_mode_words[DRILL_MODE_COUNT + 1] = { DRILL_MODE_LIST(ENUM_WORD) };

enum drill_part drill_part_of(const char *runbook)
{
    for (int part = 0; part < DRILL_PART_COUNT; part++)
        if (text_equal(runbook, drill_part_word((enum drill_part)part)))
            return (enum drill_part)part;
    return PART_NONE;
}

bool drill_simulates_loss(const struct service *svc)
{
    return svc->drill.mode == DRILL_LOSS && svc->drill.phase == DRILL_LEAVES && svc->primary == svc->drill.home;
}

/* A drill may have begun at another site than the services file's `primary`. A failback that is typed twice must not move the service away again. */
site_id drill_failback_site(const struct service *svc, int64_t now_ms)
{
    const struct drill *d = &svc->drill;
    bool just_returned = d->id != 0 && svc->primary == d->home && now_ms - d->ended_ms < SCHEDULE_QUIET_MS;

    return d->mode != DRILL_ISOLATED && (drill_active(d) || just_returned) ? d->home : svc->config.primary;
}

/* Counted from the drill's start, since the way out may have hung, too. */
static bool time_is_up(const struct drill *d, int64_t now_ms)
{
    return d->scheduled && !d->by_hand && d->mode != DRILL_ISOLATED &&
           now_ms - d->started_ms > d->soak_ms + DRILL_LATE_MS;
}

bool drill_is_late(const struct drill *d, int64_t now_ms)
{
    return d->phase == DRILL_AWAY && time_is_up(d, now_ms);
}

bool drill_moves_late(const struct service *svc, int64_t now_ms)
{
    return svc->operation.state == OPERATION_PREPARING && svc->operation.id == svc->drill.operation &&
           time_is_up(&svc->drill, now_ms);
}

bool drill_leaves_into_outage(const struct service *svc)
{
    return svc->drill.scheduled && svc->drill.phase == DRILL_LEAVES && svc->operation.id == svc->drill.operation &&
           svc->outage.lasts;
}

bool drill_expects(const struct drill *d, enum operation_kind kind, site_id from, site_id to)
{
    if (d->operation != 0 || d->mode == DRILL_ISOLATED)
        return false;
    if (d->phase == DRILL_AWAY)
        return kind == OPERATION_SWITCHOVER && from == d->away && to == d->home;
    return d->phase == DRILL_LEAVES && kind == (d->mode == DRILL_LOSS ? OPERATION_FAILOVER : OPERATION_SWITCHOVER) &&
           from == d->home &&
           (to == d->away || kind == OPERATION_FAILOVER); /* a failover may take a standby that is ahead */
}

/* True if `no` has a gate; `why` then has the reason of the first. */
static bool gate_stands(const struct state *s, service_id service, site_id to, uint32_t no, int64_t now_ms,
                        struct phrase *why)
{
    if (no != 0)
        *why = gates_reason(s, service, to, no, now_ms);
    return no != 0;
}

/* Only one service fails over at a time, so a simulated loss during another move would stop the writes and then fail. A drill that has already begun waits only
 * for a simulated loss, which ends by itself. */
static bool other_drill_moves(const struct state *s, service_id service, struct phrase *why)
{
    const struct service *svc = &s->services[service];

    for (const struct service *other = s->services; other < s->services + s->service_end; other++) {
        const struct drill *d = &other->drill;
        bool moves = d->mode != DRILL_ISOLATED && (d->phase == DRILL_LEAVES || d->phase == DRILL_RETURNS);

        if (other != svc && other->present && (drill_active(&svc->drill) ? drill_simulates_loss(other) : moves)) {
            *why = phrase_of(PHRASE_OTHER_DRILL, "%s\t%s", other->config.name, other->config.name);
            return true;
        }
    }
    return false;
}

/* True if a switchover to `to` would be refused now; `why` has the reason. */
static bool move_refused(const struct state *s, service_id service, site_id to, int64_t now_ms, struct phrase *why)
{
    return gate_stands(s, service, to, gates_check(s, service, to, OPERATION_SWITCHOVER, 0, now_ms), now_ms, why) ||
           switchover_refused(s, service, why) || switchover_target_refused(s, service, to, why) ||
           other_drill_moves(s, service, why);
}

/* The machine of the service's primary has a server of another service, as its primary or as a standby. */
static bool machine_is_shared(const struct state *s, const struct service *svc)
{
    for (const struct service *other = s->services; other < s->services + s->service_end; other++)
        if (other != svc && other->present && service_config_site(&other->config, svc->primary) != NULL &&
            other->views[svc->primary].executor == svc->lease.holder)
            return true;
    return false;
}

/* True if no failover would follow a real loss of the primary's site now. In a drill that site's nodes keep voting, so the majority is counted here without them. */
static bool loss_refused(const struct state *s, service_id service, site_id to, uint32_t passing_gates, int64_t now_ms,
                         struct phrase *why)
{
    const struct service *svc = &s->services[service];
    uint32_t no = gates_check(s, service, to, OPERATION_FAILOVER, passing_gates | 1u << GATE_HOLD_DOWN, now_ms);
    unsigned left = 0;

    if (gate_stands(s, service, to, no, now_ms, why))
        return true;
    for (unsigned i = 0; i < NODES_MAX; i++)
        left +=
            s->members[i].id != 0 && s->members[i].voter && s->members[i].heard && s->members[i].site != svc->primary;
    if (2 * left <= member_voters(s, 0).count)
        *why = phrase_of(PHRASE_NO_MAJORITY_LEFT, "%s", state_site_name(s, svc->primary));
    else if (!svc->lease.enforcement.enforcing)
        *why = phrase_of(PHRASE_NOT_ENFORCING, "%s", state_site_name(s, svc->primary));
    else if (plan_failover_needs_holder(s, svc))
        *why = phrase_of(PHRASE_MACHINE_SERVES, "%s", state_site_name(s, svc->primary));
    else if (!svc->config.accept_vm_pause && !svc->partner.in_sync && service_switches_off(svc, svc->primary) &&
             machine_is_shared(s, svc))
        *why = phrase_of(PHRASE_MACHINE_SHARED, "%s", state_site_name(s, svc->primary));
    else
        return false;
    return true;
}

static bool primary_fails(const struct service *svc)
{
    return svc->primary == SITE_NONE || verdict_accuses_primary(svc);
}

/* There is no standby to copy at `to`, or the service may need it soon. An operation delays the drill that has begun, and a move ends it (fsm_drill_meets). */
static bool clone_refused(const struct state *s, service_id service, site_id to, int64_t now_ms, struct phrase *why)
{
    uint32_t asked = 1u << GATE_TARGET | 1u << GATE_STANDBY;

    if (!drill_active(&s->services[service].drill))
        asked |= 1u << GATE_OPERATION | 1u << GATE_READY; /* later the copy itself may make the standby lag */
    if (!primary_fails(&s->services[service]))
        return gate_stands(s, service, to, gates_check(s, service, to, OPERATION_RUNBOOK, 0, now_ms) & asked, now_ms,
                           why);
    *why = phrase_of(PHRASE_NOT_SERVING, "");
    return true;
}

/* Nothing can be run at a site that was taken out of the service. */
bool drill_owes_teardown(const struct service *svc)
{
    return svc->drill.owes_teardown && service_config_site(&svc->config, svc->drill.away) != NULL;
}

bool drill_refused(const struct state *s, service_id service, enum drill_mode mode, site_id to, struct phrase *why)
{
    const struct drill *d = &s->services[service].drill;

    ASSERT((unsigned)mode < DRILL_MODE_COUNT);
    if (drill_active(d)) {
        *why = phrase_of(PHRASE_DRILL_UNDER_WAY, "%" PRIu64, d->id);
        return true;
    }
    if (drill_owes_teardown(&s->services[service])) {
        *why = phrase_of(PHRASE_CLONE_LEFT, "%" PRIu64, d->id);
        return true;
    }
    if (mode == DRILL_ISOLATED)
        return clone_refused(s, service, to, s->now_ms, why);
    return move_refused(s, service, to, s->now_ms, why) ||
           (mode == DRILL_LOSS && loss_refused(s, service, to, 0, s->now_ms, why));
}

void drill_waits(const struct state *s, service_id service, int64_t now_ms, char *what, size_t capacity_bytes)
{
    const struct service *svc = &s->services[service];
    const struct drill *d = &svc->drill;
    char span[TEXT_SPAN_MAX_BYTES];
    struct phrase why;

    what[0] = '\0';
    if (!drill_active(d) && drill_owes_teardown(svc))
        text_set(what, capacity_bytes,
                 "the teardown, which runs by itself a minute after a move or an abort, when the primary serves and "
                 "coordd runs at %s",
                 state_site_name(s, d->away));
    if (!drill_active(d) || d->operation != 0)
        return;
    if (drill_simulates_loss(svc))
        text_set(what, capacity_bytes,
                 "the failover after the end of the lease (coordctl drill stop %s gives the lease back)",
                 svc->config.name);
    else if (d->due_ms == DRILL_BY_HAND_MS)
        text_set(what, capacity_bytes, "a person: %scoordctl failback %s",
                 svc->paused || operation_active(&svc->operation) ? "when the pause or runbook has ended, " : "",
                 svc->config.name);
    else if (d->due_ms > now_ms)
        text_set(what, capacity_bytes, "the end of its time at %s, in %s", state_site_name(s, d->away),
                 text_span(span, d->due_ms - now_ms));
    else if (d->mode != DRILL_ISOLATED &&
             move_refused(s, service, d->phase == DRILL_AWAY ? d->home : d->away, now_ms, &why))
        text_set(what, capacity_bytes, "the move to be allowed: %s", phrase_say(why).text);
}

static bool give_up(const struct drill *d, struct phrase why, struct command *out)
{
    command_clear(out, COMMAND_DRILL_STOP);
    out->drill_stop.drill = d->id;
    out->drill_stop.failed = true;
    phrase_put(out->drill_stop.reason, DETAIL_MAX_BYTES, why);
    return true;
}

/* A node that has just restarted needs a few probes for its first opinion. */
static bool target_is_unjudged(const struct state *s, const struct service *svc)
{
    site_id site = svc->drill.away;

    return service_config_site(&svc->config, site) != NULL && service_site_heard(s, svc, site) &&
           service_own_opinion(s, svc, site)->word == OPINION_UNKNOWN;
}

bool drill_ends(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct drill *d = &svc->drill;
    const struct step_run *off = d->operation != 0 ? operation_run(&svc->operation, STEP_SWITCH_OFF, d->home) : NULL;
    int64_t overdue_ms = now_ms - d->started_ms - svc->lease.ttl_ms - svc->config.timing.hold_down_ms;
    struct phrase why;

    if (d->mode == DRILL_ISOLATED && (d->phase == DRILL_LEAVES || d->phase == DRILL_AWAY))
        return (primary_fails(svc) || !target_is_unjudged(s, svc)) &&
               clone_refused(s, service, d->away, now_ms, &why) && give_up(d, why, out);
    if (!drill_simulates_loss(svc))
        return false;
    if (service_site_lost(s, svc, d->home) && (off == NULL || off->attempt == 0))
        return give_up(d, phrase_of(PHRASE_REALLY_FAILED, ""), out);
    if (overdue_ms > DRILL_LOSS_MS)
        return give_up(d, phrase_of(PHRASE_NONE_PROMOTED, ""), out);
    if (!service_enforced(svc))
        return give_up(d, phrase_of(PHRASE_PAUSED_MEANWHILE, ""), out);
    if (overdue_ms < 0 && target_is_unjudged(s, svc)) /* the clients would have waited this long anyway */
        return false;
    /* Another service's move may be over by the time this one is due. */
    return d->operation == 0 &&
           loss_refused(s, service, d->away, overdue_ms < 0 ? 1u << GATE_PARALLEL : 0, now_ms, &why) &&
           give_up(d, why, out);
}

static bool begin_part(const struct state *s, service_id service, enum drill_part part, struct command *out)
{
    const struct drill *d = &s->services[service].drill;

    command_start(out, s, service, OPERATION_RUNBOOK, d->away);
    (void)text_copy(out->operation_start.runbook, NAME_MAX_BYTES, drill_part_word(part));
    phrase_put(out->operation_start.reason, DETAIL_MAX_BYTES, phrase_of(PHRASE_DRILL, "%" PRIu64 "\t", d->id));
    return true;
}

static bool next_isolated(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct drill *d = &svc->drill;

    if (d->phase == DRILL_LEAVES)
        return begin_part(s, service, PART_ISOLATED, out);
    if (!drill_owes_teardown(svc) || (drill_active(d) && now_ms < d->due_ms) || primary_fails(svc) ||
        !service_site_heard(s, svc, d->away) ||
        service_absent_node(s, svc, d->away) != 0) /* the clone is on that one's host */
        return false;
    /* After a move the clients come first. Whoever has aborted a teardown needs time to correct it. */
    if ((svc->operation.kind != OPERATION_RUNBOOK || drill_part_of(svc->operation.runbook) == PART_TEARDOWN) &&
        now_ms - svc->operation.ended_ms < SETTLE_MS)
        return false;
    return begin_part(s, service, PART_TEARDOWN, out);
}

bool drill_outranks(const struct service *svc)
{
    return svc->drill.mode != DRILL_ISOLATED && drill_part_of(svc->operation.runbook) == PART_CHECK;
}

bool drill_next(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct drill *d = &svc->drill;
    site_id to = d->phase == DRILL_AWAY ? d->home : d->away;
    struct phrase why;

    if (d->mode == DRILL_ISOLATED)
        return next_isolated(s, service, now_ms, out);
    if (!drill_active(d) || d->operation != 0 || now_ms < d->due_ms || drill_simulates_loss(svc) ||
        drill_is_late(d, now_ms))
        return false;
    if (move_refused(s, service, to, now_ms, &why)) /* the way home waits for as long as it takes */
        return d->phase == DRILL_LEAVES && now_ms - d->phase_ms > DRILL_BEGIN_MS && give_up(d, why, out);
    command_start(out, s, service, OPERATION_SWITCHOVER, to);
    out->operation_start.of_drill = true;
    why = d->phase == DRILL_AWAY ? phrase_of(PHRASE_WAY_HOME, "%" PRIu64, d->id)
                                 : phrase_of(PHRASE_DRILL, "%" PRIu64 "\t%s", d->id, d->reason);
    phrase_put(out->operation_start.reason, DETAIL_MAX_BYTES, why);
    return true;
}

uint64_t drill_allowed_loss_bytes(const struct service *svc, const struct operation *op)
{
    return op->kind == OPERATION_FAILOVER && !op->synchronous ? svc->config.max_lag_bytes : 0;
}
