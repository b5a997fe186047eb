#include "core/gates.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/text.h"
#include "core/membership.h"
#include "core/partner.h"
#include "core/rival.h"
#include "core/stand_down.h"
#include "core/standby.h"
#include "core/switchover.h"
#include "core/verdict.h"

ENUM_WORDS(gate_word, enum gate, GATE_LIST, "no_gate");

/* At most this many services are moved at the same time. */
#define PARALLEL_MAX 1
/* A move that takes longer, such as one that waits for a broken part, no longer holds up other services. */
#define PARALLEL_PATIENCE_MS 60000
/* After an abort the next failover waits this long, so that the operator has time to pause the service or to repair it. */
#define ABORT_PAUSE_MS 60000
/* A failover that follows an abort within this time holds up no other service. Three that keep failing would otherwise take turns for ever. */
#define REPEAT_MS 600000
/* The least hold_down when only the primary's coordinator is silent: a restart or upgrade of coordd takes less. */
#define COORDD_STARTS_MS 15000

/* The operation has not reached its first write yet. The later steps (DNS, application) take minutes and do not hold up the next service. Nor does an operation
 * that waits for a person: a site may have many, and each would use up its patience in turn. Each waiting service asks this of all others, so the cheap tests come first. */
static bool moves(const struct service *svc, int64_t now_ms)
{
    const struct operation *op = &svc->operation;
    const struct step_run *canary;

    if ((op->state != OPERATION_RUNNING && op->state != OPERATION_PROMOTED) || op->kind == OPERATION_TAKEOVER ||
        now_ms - op->started_ms >= PARALLEL_PATIENCE_MS)
        return false;
    canary = operation_run(op, STEP_CANARY, SITE_NONE);
    return (canary == NULL || !run_ended(canary)) && outage_question(svc) == 0;
}

static bool repeats(const struct service *svc)
{
    const struct operation *op = &svc->operation;
    int64_t aborted_ms = op->kind == OPERATION_FAILOVER && op->from < SITES_MAX ? svc->views[op->from].aborted_ms : 0;

    return aborted_ms != 0 && op->started_ms - aborted_ms < REPEAT_MS;
}

static bool awaits_machine(const struct operation *op)
{
    const struct step_run *off = op->state == OPERATION_RUNNING ? operation_run(op, STEP_SWITCH_OFF, SITE_NONE) : NULL;

    return op->from < SITES_MAX && off != NULL && !run_ended(off);
}

/* A less critical service holds up none: its verdict may have come a moment earlier by chance.
 * Once a site's machine cannot be switched off, the other services that wait for the same do not each take their turn to find that out. */
static unsigned moving(const struct state *s, service_id but, int64_t now_ms)
{
    unsigned count = 0;
    bool stuck[SITES_MAX] = { false };

    for (const struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        if (svc->present && awaits_machine(&svc->operation) && !moves(svc, now_ms) &&
            operation_run(&svc->operation, STEP_SWITCH_OFF, SITE_NONE)->attempt > 0)
            stuck[svc->operation.from] = true;
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct operation *op = &s->services[i].operation;

        count += i != but && s->services[i].present && moves(&s->services[i], now_ms) && !repeats(&s->services[i]) &&
                 s->services[i].config.tier <= s->services[but].config.tier && !(awaits_machine(op) && stuck[op->from]);
    }
    return count;
}

int64_t gate_abort_pause_left_ms(const struct service *svc, int64_t now_ms)
{
    int64_t aborted_ms = svc->primary < SITES_MAX ? svc->views[svc->primary].aborted_ms : 0;

    return aborted_ms != 0 ? aborted_ms + ABORT_PAUSE_MS - now_ms : 0;
}

/* Only PostgreSQL has failed there: it may be started again. */
static bool gets_local_grace(const struct service *svc)
{
    const struct site_view *view = svc->primary < SITES_MAX ? &svc->views[svc->primary] : NULL;

    return view != NULL && (view->verdict == VERDICT_FAILED || view->verdict == VERDICT_GRAY) &&
           !verdict_is_silence(view);
}

/* How long the primary's verdict must stand before something starts. */
static int64_t patience_ms(const struct service *svc)
{
    const struct timing *t = &svc->config.timing;

    if (gets_local_grace(svc))
        return t->local_grace_ms;
    if (svc->primary < SITES_MAX && verdict_is_silence(&svc->views[svc->primary]) && t->hold_down_ms < COORDD_STARTS_MS)
        return COORDD_STARTS_MS;
    return t->hold_down_ms;
}

/* An operator may resume the service as soon as its server runs again, while the verdict still rests on looks from before. Such a verdict must last until the
 * server can have a lease, and the probes can have seen it write. A later verdict does not wait. */
static int64_t probes_rise_left_ms(const struct service *svc, int64_t now_ms)
{
    const struct timing *t = &svc->config.timing;
    const struct site_view *view = svc->primary < SITES_MAX ? &svc->views[svc->primary] : NULL;
    int64_t looks_ended_ms = svc->enforced_ms + t->probe_timeout_ms;

    if (view == NULL || !verdict_counts_down(view) || view->verdict_ms >= looks_ended_ms)
        return 0;
    return looks_ended_ms + t->ttl_ms + (int64_t)t->probe_rise * t->probe_interval_ms - now_ms;
}

/* coord itself has stopped the primary, and starts it only after the abort. A failover would lose the writes that the switchover has refused to lose. */
static int64_t server_returns_left_ms(const struct service *svc, int64_t now_ms)
{
    int64_t grace_ms = svc->config.timing.local_grace_ms;

    if (!switchover_undone(svc))
        return 0;
    if (!gets_local_grace(svc) && (svc->views[svc->primary].verdict != VERDICT_DOWN || switchover_site_is_lost(svc)))
        return 0;
    return svc->operation.ended_ms + (grace_ms > SERVER_RETURNS_MS ? grace_ms : SERVER_RETURNS_MS) - now_ms;
}

int64_t gate_hold_down_left_ms(const struct service *svc, int64_t now_ms)
{
    int64_t since_ms = svc->primary < SITES_MAX ? svc->views[svc->primary].verdict_ms : now_ms;
    int64_t rise_ms = probes_rise_left_ms(svc, now_ms);
    int64_t returns_ms = server_returns_left_ms(svc, now_ms);
    int64_t left_ms;

    /* A node starts its server only while the service is enforced, so local_grace does not pass during a pause or in shadow. */
    if (gets_local_grace(svc) && svc->enforced_ms > since_ms)
        since_ms = svc->enforced_ms;
    left_ms = patience_ms(svc) - (now_ms - since_ms);
    if (left_ms < rise_ms)
        left_ms = rise_ms;
    if (left_ms < returns_ms)
        left_ms = returns_ms;
    return left_ms > 0 ? left_ms : 0;
}

static node_id target_node(const struct state *s, const struct service *svc, site_id target)
{
    node_id executor = target < SITES_MAX ? svc->views[target].executor : 0;

    return executor != 0 ? executor : state_site_node(s, target);
}

/* The opinion of the target's own executor, which is kept when that node falls silent. Without such a node, all of it is unknown. */
static const struct opinion *target_opinion(const struct state *s, const struct service *svc, site_id target)
{
    return service_opinion(s, svc, target, target_node(s, svc, target));
}

static bool is_old_primary(const struct state *s, const struct service *svc, site_id target)
{
    const struct opinion *o = target_opinion(s, svc, target);

    return o->role == ROLE_PRIMARY && o->word == OPINION_UP;
}

static bool in_contact(const struct state *s, site_id site)
{
    return state_heard(s, state_site_node(s, site));
}

/* --- the gates: each returns true if it says no --- */

struct question {
    const struct state *s;
    /* about a move */
    service_id service;
    const struct service *svc;
    site_id target;
    enum operation_kind kind;
    int64_t now_ms;
    /* about a member */
    node_id node;
    /* If not NULL, the gate writes its reason here, even when it says yes: the leader may have noted a no that has passed since. */
    struct phrase *why;
};

__attribute__((format(printf, 3, 4))) static void because(const struct question *q, enum phrase_kind kind,
                                                          const char *format, ...)
{
    va_list args;

    if (q->why == NULL)
        return;
    va_start(args, format);
    *q->why = phrase_of_list(kind, format, args);
    va_end(args);
}

static const char *target_name(const struct question *q)
{
    return state_site_name(q->s, q->target);
}

static const char *primary_name(const struct question *q)
{
    return state_site_name(q->s, q->svc->primary);
}

/* DNS that cannot be changed, a step that waits for a person, or a runbook must not leave the service without protection. A drill's runbook yields to a person, too. */
static bool operation_is_under_way(const struct question *q)
{
    const struct operation *op = &q->svc->operation;

    because(q, PHRASE_UNDER_WAY, "%" PRIu64 "\t%s", op->id, operation_state_word(op->state));
    return operation_active(op) && !(q->kind == OPERATION_FAILOVER && operation_only_follows(op)) &&
           !(q->kind == OPERATION_PROMOTE && stand_down_is(&q->svc->config, op->runbook)) &&
           drill_part_of(op->runbook) == PART_NONE;
}

static bool target_is_wrong(const struct question *q)
{
    bool primary = q->target == q->svc->primary, listed = service_config_site(&q->svc->config, q->target) != NULL;

    if (primary || !listed)
        because(q, primary ? PHRASE_IS_PRIMARY : PHRASE_NO_SITE, "%s", target_name(q));
    else
        because(q, state_site_node(q->s, q->target) != 0 ? PHRASE_NO_CONTACT : PHRASE_NO_COORDINATOR, "%s",
                target_name(q));
    return primary || !listed || !in_contact(q->s, q->target);
}

/* If PostgreSQL is silent as well as its guard, GATE_STANDBY says so. */
static bool target_has_obstacle(const struct question *q)
{
    const struct opinion *o = target_opinion(q->s, q->svc, q->target);

    if (q->why != NULL)
        *q->why = service_obstacle_phrase(q->s, q->svc, q->target, o->obstacle);
    return o->obstacle != OBSTACLE_NONE && (o->obstacle != OBSTACLE_SILENT || o->word != OPINION_FAILED);
}

static bool target_is_no_standby(const struct question *q)
{
    const struct opinion *o = target_opinion(q->s, q->svc, q->target);

    if (rival_may_be_newer(q->s, q->svc, q->target))
        because(q, PHRASE_LATER_PRIMARY, "%s", target_name(q));
    else if (is_old_primary(q->s, q->svc, q->target))
        because(q, in_contact(q->s, q->target) ? PHRASE_OLD_PRIMARY : PHRASE_WAS_OLD_PRIMARY, "%s", target_name(q));
    else if (o->word == OPINION_UNKNOWN)
        because(q, PHRASE_NO_OPINION, "%s", target_name(q));
    else
        because(q, PHRASE_NO_STANDBY, "%s\t%s\t%s", target_name(q), role_word(o->role), opinion_word(o->word));
    return o->role != ROLE_STANDBY || o->word != OPINION_UP;
}

static bool is_not_armed(const struct question *q)
{
    because(q, PHRASE_NOT_ARMED, "%s", q->svc->config.name);
    return !q->svc->armed;
}

static bool is_paused(const struct question *q)
{
    const struct service *svc = q->svc;
    int64_t left_ms = svc->paused_until_ms != 0 ? svc->paused_until_ms - q->now_ms : 0;

    /* %.0 prints nothing for 0, which is a pause without end. */
    because(q, PHRASE_PAUSED, "%.0" PRId64 "\t%s\t%s", left_ms, svc->paused_why.facts, svc->config.name);
    return svc->paused;
}

static bool is_in_shadow(const struct question *q)
{
    because(q, PHRASE_MODE, "%s", mode_word(q->svc->config.mode));
    return q->svc->config.mode == MODE_SHADOW;
}

static bool fears_vm_pause(const struct question *q)
{
    because(q, PHRASE_VM_PAUSE, "%s", primary_name(q));
    return !q->svc->config.accept_vm_pause && !service_switches_off(q->svc, q->svc->primary) &&
           !partner_required(q->svc);
}

static bool target_is_not_ready(const struct question *q)
{
    const struct service *svc = q->svc;
    bool lost = verdict_accuses_primary(svc); /* then there is nothing to stream from */

    if (standby_restore_is_recent(svc) || (q->target < SITES_MAX && standby_predates_restore(svc, q->target)))
        because(q, PHRASE_BEFORE_RESTORE, "%s", target_name(q));
    else if (q->target < SITES_MAX && svc->views[q->target].behind)
        because(q, PHRASE_UNRECEIVED, "%s\t%" PRId64 "\t%" PRIu32, target_name(q),
                q->s->now_ms - svc->views[q->target].unreceived_ms, svc->config.max_lag_ms);
    else if (target_opinion(q->s, svc, q->target)->missed)
        because(q, PHRASE_MISSED, "%s\t%" PRIu32, target_name(q), svc->config.max_lag_ms);
    else
        because(q,
                lost                                              ? PHRASE_LAGGED_AT_LOSS
                : target_opinion(q->s, svc, q->target)->streaming ? PHRASE_LAGS
                                                                  : PHRASE_LAGGED,
                "%s\t%" PRIu32 "\t%" PRIu64, target_name(q), svc->config.max_lag_ms, svc->config.max_lag_bytes);
    return q->target >= SITES_MAX ||
           !standby_ready(svc, q->target, state_member_slot(q->s, target_node(q->s, svc, q->target)));
}

/* core/promotion asks again, once the gap is measured. */
static bool target_may_lack_writes(const struct question *q)
{
    bool returns = switchover_keeps_writes(q->svc, q->now_ms); /* a failover waits for it at the gate hold_down */
    bool serves_in_shadow = q->svc->config.mode == MODE_SHADOW && verdict_serves(q->s, q->svc);
    site_id rival = rival_besides(q->svc, q->target), open = rival_open_besides(q->s, q->svc, q->target);

    if (open != SITE_NONE) {
        because(q, PHRASE_RIVAL_OPEN, "%s", state_site_name(q->s, open));
        return true;
    }
    if (rival != SITE_NONE) {
        because(q, PHRASE_RIVAL, "%s", state_site_name(q->s, rival));
        return true;
    }
    /* A partner that a person has promoted cannot be severed, so nothing would prove what it holds. */
    if (q->svc->partner.in_sync && is_old_primary(q->s, q->svc, q->target)) {
        because(q, rival_may_be_newer(q->s, q->svc, q->target) ? PHRASE_LATER_PRIMARY : PHRASE_OLD_PRIMARY, "%s",
                target_name(q));
        return true;
    }
    if (standby_branched(q->s, q->svc, q->target)) {
        because(q, PHRASE_BRANCHED, "%s\t%" PRIu32, target_name(q),
                service_own_opinion(q->s, q->svc, q->target)->later_timeline);
        return true;
    }
    if ((returns || serves_in_shadow) && !partner_forbids(q->svc, q->target))
        because(q, returns ? PHRASE_PRIMARY_RETURNS : PHRASE_SHADOW_SERVES, "");
    else if (q->svc->partner.in_sync)
        because(q,
                service_config_site(&q->svc->config, q->svc->partner.site) != NULL ? PHRASE_ONLY_PARTNER
                                                                                   : PHRASE_PARTNER_DROPPED,
                "%s", state_site_name(q->s, q->svc->partner.site));
    else if (q->svc->partner.has_former && q->svc->partner.former != q->target)
        because(q, PHRASE_FORMER_PARTNER, "%s", state_site_name(q->s, q->svc->partner.former));
    else
        because(q, PHRASE_NO_PARTNER, "");
    return (q->kind == OPERATION_PROMOTE && (returns || serves_in_shadow)) ||
           (q->kind != OPERATION_SWITCHOVER && partner_forbids(q->svc, q->target));
}

static bool is_locked_out(const struct question *q)
{
    const struct service *svc = q->svc;
    int64_t until_ms = svc->last_failover_ms + svc->config.timing.lockout_ms, minute = until_ms / 60000 % 1440;
    int64_t pause_ms = gate_abort_pause_left_ms(svc, q->now_ms);

    if (pause_ms > 0) {
        because(q, PHRASE_JUST_ABORTED, "%" PRId64, pause_ms);
        return true;
    }
    because(q, PHRASE_LOCKOUT, "%02" PRId64 ":%02" PRId64 "\t%" PRId64 "\t%s", minute / 60, minute % 60,
            until_ms - q->now_ms, svc->config.name);
    return svc->last_failover_ms != 0 && q->now_ms < until_ms;
}

static bool is_held_down(const struct question *q)
{
    const struct service *svc = q->svc;
    bool counts_down = svc->primary < SITES_MAX && verdict_counts_down(&svc->views[svc->primary]);
    enum verdict v = svc->primary < SITES_MAX ? svc->views[svc->primary].verdict : VERDICT_UNKNOWN;
    const char *is = counts_down && !verdict_accuses(v) ? "silent" : verdict_word(v);
    int64_t left_ms = gate_hold_down_left_ms(svc, q->now_ms);

    if (left_ms > 0 && left_ms == probes_rise_left_ms(svc, q->now_ms))
        because(q, PHRASE_LOOKS_AGAIN, "%" PRId64 "\t%s\t%s", left_ms, primary_name(q), is);
    else if (counts_down)
        because(q, PHRASE_HOLD_DOWN, "%" PRId64 "\t%s\t%s\t%s", left_ms, primary_name(q), is,
                gets_local_grace(svc) ? "local_grace" : "");
    else
        because(q, PHRASE_NOT_DOWN, "%s\t%s\t%" PRId64, primary_name(q), is, patience_ms(svc));
    return svc->primary == SITE_NONE || left_ms > 0;
}

/* The database is always probed. The second kind is a health page, or a node at the site that can fall silent. */
static bool has_one_kind_of_evidence(const struct question *q)
{
    const struct site_config *at = service_config_site(&q->svc->config, q->svc->primary);

    because(q, state_site_node(q->s, q->svc->primary) ? PHRASE_REPLACED : PHRASE_ONE_EVIDENCE, "%s", primary_name(q));
    return at == NULL || (at->health_url[0] == '\0' && !verdict_silence_tells(q->s, q->svc));
}

static bool another_moves(const struct question *q)
{
    because(q, PHRASE_PARALLEL, "");
    return moving(q->s, q->service, q->now_ms) >= PARALLEL_MAX;
}

static bool check_scores_low(const struct question *q)
{
    because(q, PHRASE_LOW_SCORE, "%u\t%" PRIu32 "\t%s", schedule_score(q->svc->schedule.scored_count),
            q->svc->config.drills.threshold, q->svc->config.name);
    return schedule_disarms(q->svc);
}

/* Computed by the leader, which stores the result in gates_noted. It may do so before its QUORUM_BACK, with which the time begins to run; so the event about
 * the gate tells no time left. */
static bool primary_may_be_booting(const struct question *q)
{
    bool noted = ((q->svc->gates_noted >> GATE_BOOT) & 1u) != 0;
    int64_t left_ms = q->s->quorum_ms + BOOT_GRACE_MS - q->now_ms;

    if (noted && left_ms > 0)
        because(q, PHRASE_BOOT_LEFT, "%s\t%" PRId64 "\t%s\t%s", primary_name(q), left_ms, target_name(q),
                q->svc->config.name);
    else
        because(q, PHRASE_BOOT, "%s\t%d\t%s\t%s", primary_name(q), BOOT_GRACE_MIN, target_name(q), q->svc->config.name);
    return noted;
}

static bool address_may_be_wrong(const struct question *q)
{
    const struct service *svc = q->svc;
    const struct site_config *at = service_config_site(&svc->config, svc->primary);

    if (at == NULL) /* the service has no primary yet */
        return false;
    because(q, PHRASE_NEW_ADDRESS, "%s\t%s\t%u\t%" PRIu64, primary_name(q), TEXT_SHORT(at->host, 60), at->port,
            svc->views[svc->primary].unseen_version);
    return service_misplaced(svc);
}

static bool no_majority_remains(const struct question *q)
{
    struct voters rest = member_voters(q->s, q->node);

    because(q, PHRASE_NO_QUORUM, "%s\t%u\t%u\t%u", state_node_name(q->s, q->node), rest.count, rest.heard, rest.needed);
    return rest.heard < rest.needed;
}

static bool one_voter_remains(const struct question *q)
{
    struct voters rest = member_voters(q->s, q->node);

    because(q, PHRASE_ONE_VOTER, "%s\t%u", state_node_name(q->s, q->node), rest.count);
    return rest.count < 2;
}

/* The node holds a lease that it may still act on, or an open step is assigned to it. */
static bool member_is_busy(const struct question *q)
{
    for (const struct service *svc = q->s->services; svc < q->s->services + q->s->service_end; svc++) {
        const struct operation *op = &svc->operation;
        bool busy = lease_runs(&svc->lease) && svc->lease.holder == q->node;

        for (unsigned r = 0; operation_active(op) && r < op->run_count; r++)
            busy = busy || (op->runs[r].state == RUN_ASSIGNED && op->runs[r].node == q->node);
        if (svc->present && busy) {
            because(q, PHRASE_HOLDS_LEASE, "%s\t%s", state_node_name(q->s, q->node), svc->config.name);
            return true;
        }
    }
    return false;
}

static bool (*const says_no[GATE_COUNT])(const struct question *q) = {
#define ASK(name, word, overridable, scope, function) [name] = (function),
    GATE_LIST(ASK)
#undef ASK
};

/* --- asking them --- */

static uint32_t ask(const struct question *q, uint32_t gates)
{
    uint32_t no = 0;

    for (unsigned g = 0; g < GATE_COUNT; g++)
        if (((gates >> g) & 1u) != 0 && says_no[g](q))
            no |= 1u << g;
    return no;
}

static struct phrase reason_of_first(struct question q, uint32_t gates)
{
    struct phrase why = { 0 };

    q.why = &why;
    (void)ask(&q, gates & -gates);
    return why;
}

struct sentence gates_words(uint32_t gates)
{
    struct sentence out = { "" };

    for (enum gate g = 0; g < GATE_COUNT; g++)
        if (((gates >> g) & 1u) != 0)
            text_add(out.text, sizeof out.text, "%s%s", out.text[0] != '\0' ? "," : "", gate_word(g));
    return out;
}

static struct question about_move(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                                  int64_t now_ms)
{
    ASSERT(service < SERVICES_MAX);
    return (struct question){ s, service, &s->services[service], target, kind, now_ms, .why = NULL };
}

uint32_t gates_overridable(const struct state *s, service_id service, site_id target)
{
    const struct service *svc = &s->services[service];
    uint32_t gates = GATES_OVERRIDABLE;

    /* Before the point of no return there is `coordctl abort`; after it a dead target must not hold the service for ever. */
    if (svc->operation.state != OPERATION_PROMOTED)
        gates &= ~(1u << GATE_OPERATION);
    /* An old primary behind a closed guard may be the only one that has every write; a server that does not answer can't be promoted. */
    if (!is_old_primary(s, svc, target))
        gates &= ~(1u << GATE_STANDBY);
    /* A person may give a rival's writes up, but not make a second primary beside it. */
    if (rival_open_besides(s, svc, target) != SITE_NONE)
        gates &= ~(1u << GATE_GAP);
    return gates;
}

uint32_t gates_check(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                     uint32_t overrides, int64_t now_ms)
{
    const struct question q = about_move(s, service, target, kind, now_ms);
    uint32_t asked = kind == OPERATION_FAILOVER ? GATES_OF_SERVICES : GATES_OF_SERVICES - GATES_OF_FAILOVERS;

    return ask(&q, asked & ~(overrides & gates_overridable(s, service, target)));
}

uint32_t gates_check_approval(const struct state *s, const struct operation *proposal)
{
    const struct question q = about_move(s, proposal->service, proposal->to, OPERATION_PROMOTE, s->now_ms);

    return ask(&q, (GATES_OF_SERVICES - GATES_OF_FAILOVERS - (1u << GATE_OPERATION)) | 1u << GATE_VM_PAUSE);
}

/* Of two sites that are blocked: the partner, or else the one that has received WAL for longer. */
static bool likely_holds_more(const struct service *svc, site_id site, site_id other)
{
    if (partner_required(svc) && (site == svc->partner.site || other == svc->partner.site))
        return site == svc->partner.site;
    return svc->views[site].behind && svc->views[other].behind &&
           svc->views[site].unreceived_ms > svc->views[other].unreceived_ms;
}

site_id gates_best_target(const struct state *s, service_id service, int64_t now_ms)
{
    const struct service *svc = &s->services[service];
    site_id best = SITE_NONE;
    unsigned fewest = GATE_COUNT + 1;

    if (drill_simulates_loss(svc))
        return svc->drill.away;
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        unsigned count = 0;

        if (site == svc->primary)
            continue;
        for (uint32_t no = gates_check(s, service, site, OPERATION_FAILOVER, 0, now_ms); no != 0; no >>= 1)
            count += no & 1u;
        if (count < fewest || (count == fewest && likely_holds_more(svc, site, best))) {
            fewest = count;
            best = site;
        }
    }
    return best;
}

struct phrase gates_reason(const struct state *s, service_id service, site_id target, uint32_t gates, int64_t now_ms)
{
    return reason_of_first(about_move(s, service, target, OPERATION_FAILOVER, now_ms), gates & GATES_OF_SERVICES);
}

struct sentence gates_say(const struct state *s, service_id service, site_id target, uint32_t gates, int64_t now_ms)
{
    return phrase_say(gates_reason(s, service, target, gates, now_ms));
}

uint32_t gates_check_member(const struct state *s, node_id node, bool leaves, uint32_t overrides)
{
    int slot = state_member_slot(s, node);
    uint32_t asked = leaves ? 1u << GATE_LEASE : 0;

    if (slot < 0)
        return 0;
    asked |= member_votes(&s->members[slot]) ? 1u << GATE_QUORUM | 1u << GATE_VOTERS : 0;
    return ask(&(struct question){ .s = s, .node = node }, asked & ~(overrides & GATES_OVERRIDABLE));
}

struct sentence gates_say_member(const struct state *s, node_id node, uint32_t gates)
{
    return phrase_say(reason_of_first((struct question){ .s = s, .node = node }, gates & GATES_OF_MEMBERS));
}
