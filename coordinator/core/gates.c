#include "core/gates.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/text.h"
#include "core/partner.h"
#include "core/stand_down.h"
#include "core/standby.h"
#include "core/verdict.h"

ENUM_WORDS(gate_word, enum gate, GATE_LIST, "no_gate");

/* At most this many services are moved at the same time. */
#define PARALLEL_MAX 1
/* A move that takes longer, waiting for a person or a broken part, no longer holds up other services. */
#define PARALLEL_PATIENCE_MS 60000
/* After an abort the next failover waits this long, so that the operator has time to pause the service or to repair it. */
#define ABORT_PAUSE_MS 60000
/* The least hold_down when only the primary's coordinator is silent: a restart or upgrade of coordd takes less. */
#define COORDD_STARTS_MS 15000

/* The operation has not reached its first write yet. The later steps (DNS, application) take minutes and do not hold up the next service. */
static bool moves(const struct operation *op, int64_t now_ms)
{
    const struct step_run *canary = operation_run(op, STEP_CANARY, SITE_NONE);

    if ((op->state != OPERATION_RUNNING && op->state != OPERATION_PROMOTED) || op->kind == OPERATION_TAKEOVER)
        return false;
    return now_ms - op->started_ms < PARALLEL_PATIENCE_MS && (canary == NULL || !run_ended(canary));
}

static unsigned moving(const struct state *s, service_id but, int64_t now_ms)
{
    unsigned count = 0;

    for (unsigned i = 0; i < s->service_end; i++)
        count += i != but && s->services[i].present && moves(&s->services[i].operation, now_ms);
    return count;
}

static bool aborted_just_now(const struct service *svc, int64_t now_ms)
{
    const struct operation *op = &svc->operation;

    return op->state == OPERATION_ABORTED && op->kind == OPERATION_FAILOVER && op->drill == 0 &&
           now_ms - op->ended_ms < ABORT_PAUSE_MS;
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

int64_t gate_hold_down_left_ms(const struct service *svc, int64_t now_ms)
{
    int64_t since_ms = svc->primary < SITES_MAX ? svc->views[svc->primary].verdict_ms : now_ms;
    int64_t left_ms;

    /* A node starts its server only while the service is enforced, so local_grace does not pass during a pause or in shadow. */
    if (gets_local_grace(svc) && svc->enforced_ms > since_ms)
        since_ms = svc->enforced_ms;
    left_ms = patience_ms(svc) - (now_ms - since_ms);
    return left_ms > 0 ? left_ms : 0;
}

static int target_slot(const struct state *s, const struct service *svc, site_id target)
{
    node_id executor = target < SITES_MAX ? svc->views[target].executor : 0;

    return state_member_slot(s, executor != 0 ? executor : state_site_node(s, target));
}

/* The opinion of the target's own executor, which is kept when that node falls silent. NULL: there is no such node. */
static const struct opinion *target_opinion(const struct state *s, const struct service *svc, site_id target)
{
    int slot = target_slot(s, svc, target);

    return slot >= 0 && target < SITES_MAX ? &svc->views[target].opinions[slot] : NULL;
}

static bool is_old_primary(const struct state *s, const struct service *svc, site_id target)
{
    const struct opinion *o = target_opinion(s, svc, target);

    return o != NULL && o->role == ROLE_PRIMARY && o->word == OPINION_UP;
}

/* A second kind of evidence is available. The database is always probed; the second is a health page, or a node at the site that can fall silent. */
static bool two_kinds(const struct state *s, const struct service *svc)
{
    const struct site_config *at = service_config_site(&svc->config, svc->primary);

    return at != NULL && (at->health_url[0] != '\0' || state_site_node(s, svc->primary) != 0);
}

static bool in_contact(const struct state *s, site_id site)
{
    return state_heard(s, state_site_node(s, site));
}

static bool gate_says_no(const struct state *s, service_id service, site_id target, enum gate gate,
                         enum operation_kind kind, int64_t now_ms)
{
    bool automatic = kind == OPERATION_FAILOVER;
    const struct service *svc = &s->services[service];
    const struct opinion *at_target;

    switch (gate) {
    case GATE_OPERATION: /* DNS that cannot be changed, a step that waits for a person, or a runbook must not leave the service without protection */
        return operation_active(&svc->operation) && !(automatic && operation_only_follows(&svc->operation)) &&
               !(kind == OPERATION_PROMOTE && stand_down_is(&svc->config, svc->operation.runbook)) &&
               drill_part_of(svc->operation.runbook) == PART_NONE; /* a drill's runbook yields to a person, too */
    case GATE_TARGET:
        return target == svc->primary || service_config_site(&svc->config, target) == NULL || !in_contact(s, target);
    case GATE_STANDBY:
        at_target = target_opinion(s, svc, target);
        return at_target == NULL || at_target->role != ROLE_STANDBY || at_target->word != OPINION_UP;
    case GATE_ABLE: /* if PostgreSQL is silent as well as its guard, GATE_STANDBY says so */
        at_target = target_opinion(s, svc, target);
        return at_target == NULL || (at_target->obstacle != OBSTACLE_NONE &&
                                     (at_target->obstacle != OBSTACLE_SILENT || at_target->word != OPINION_FAILED));
    case GATE_ARMED:
        return !svc->armed;
    case GATE_PAUSED:
        return svc->paused;
    case GATE_MODE:
        return automatic && svc->config.mode == MODE_SHADOW;
    case GATE_VM_PAUSE:
        return automatic && !svc->config.accept_vm_pause && !service_switches_off(svc, svc->primary) &&
               !partner_required(svc);
    case GATE_READY:
        return target >= SITES_MAX || !standby_ready(svc, target, target_slot(s, svc, target));
    case GATE_GAP: /* core/promotion asks again, once it is measured */
        return kind != OPERATION_SWITCHOVER && partner_forbids(svc, target);
    case GATE_LOCKOUT:
        return automatic && ((svc->last_failover_ms != 0 &&
                              now_ms - svc->last_failover_ms < (int64_t)svc->config.timing.lockout_ms) ||
                             aborted_just_now(svc, now_ms));
    case GATE_HOLD_DOWN:
        return automatic && (svc->primary == SITE_NONE || gate_hold_down_left_ms(svc, now_ms) > 0);
    case GATE_EVIDENCE:
        return automatic && !two_kinds(s, svc);
    case GATE_PARALLEL:
        return automatic && moving(s, service, now_ms) >= PARALLEL_MAX;
    case GATE_CHECK:
        return automatic && schedule_disarms(svc);
    case GATE_ADDRESS:
        return automatic && service_misplaced(svc);
    case GATE_BOOT: /* computed by the leader, which stores the result in gates_noted */
        return automatic && ((svc->gates_noted >> GATE_BOOT) & 1u) != 0;
    case GATE_COUNT:
        break;
    }
    return false;
}

uint32_t gates_check(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                     uint32_t overrides, int64_t now_ms)
{
    uint32_t no = 0;

    ASSERT(service < SERVICES_MAX);
    overrides &= GATES_OVERRIDABLE;
    for (int g = 0; g < GATE_COUNT; g++) {
        bool overridden = ((overrides >> g) & 1u) != 0;

        /* Before the point of no return there is `coordctl abort`; after it a dead target must not hold the service for ever. */
        if (g == GATE_OPERATION && s->services[service].operation.state != OPERATION_PROMOTED)
            overridden = false;
        /* An old primary behind a closed guard may be the only one that has every write; a server that does not answer can't be promoted. */
        if (g == GATE_STANDBY && !is_old_primary(s, &s->services[service], target))
            overridden = false;
        if (!overridden && gate_says_no(s, service, target, (enum gate)g, kind, now_ms))
            no |= 1u << g;
    }
    return no;
}

static void paused_reason(const struct service *svc, int64_t now_ms, char *out, size_t capacity_bytes)
{
    char span[TEXT_SPAN_MAX_BYTES];

    text_set(out, capacity_bytes, "it is paused %s%s%s (coordctl resume %s)",
             svc->paused_until_ms != 0 ? text_span(span, svc->paused_until_ms - now_ms) : "",
             svc->paused_until_ms != 0 ? " longer, " : "", svc->paused_why, svc->config.name);
}

static void lockout_reason(const struct service *svc, int64_t now_ms, char *out, size_t capacity_bytes)
{
    int64_t until_ms = svc->last_failover_ms + svc->config.timing.lockout_ms;
    int64_t minute = until_ms / 60000 % 1440;
    char span[TEXT_SPAN_MAX_BYTES];

    if (aborted_just_now(svc, now_ms))
        text_set(out, capacity_bytes, "a failover was aborted; the next may begin in %s",
                 text_span(span, svc->operation.ended_ms + ABORT_PAUSE_MS - now_ms));
    else
        text_set(out, capacity_bytes,
                 "lockout after a failover until %02" PRId64 ":%02" PRId64 " UTC (%s left): coordctl resume %s ends it",
                 minute / 60, minute % 60, text_span(span, until_ms - now_ms), svc->config.name);
}

static void hold_down_reason(const struct state *s, const struct service *svc, int64_t now_ms, char *out,
                             size_t capacity_bytes)
{
    const char *primary = state_site_name(s, svc->primary);
    enum verdict v = svc->primary < SITES_MAX ? svc->views[svc->primary].verdict : VERDICT_UNKNOWN;
    const char *key = gets_local_grace(svc) ? " (local_grace)" : "";
    char span[TEXT_SPAN_MAX_BYTES];

    if (verdict_accuses(v))
        text_set(out, capacity_bytes, "failover starts in %s if %s stays %s%s",
                 text_span(span, gate_hold_down_left_ms(svc, now_ms)), primary, verdict_word(v), key);
    else
        text_set(out, capacity_bytes, "%s is %s; a failover waits until it is down for %s", primary, verdict_word(v),
                 text_span(span, patience_ms(svc)));
}

static void ready_reason(const struct state *s, const struct service *svc, site_id target, char *out,
                         size_t capacity_bytes)
{
    const struct opinion *at_target = target_opinion(s, svc, target);
    const char *to = state_site_name(s, target);
    char allowed[TEXT_SPAN_MAX_BYTES], silent[TEXT_SPAN_MAX_BYTES];

    (void)text_span(allowed, svc->config.max_lag_ms);
    if (target < SITES_MAX && svc->views[target].behind)
        text_set(out, capacity_bytes,
                 "make %s stream from the primary: it has received nothing for %s while the primary wrote; %s are "
                 "allowed",
                 to, text_span(silent, s->now_ms - svc->views[target].unreceived_ms), allowed);
    else if (at_target != NULL && at_target->streaming)
        text_set(out, capacity_bytes, "wait until %s is within %s of the primary: it streams and lags", to, allowed);
    else
        text_set(out, capacity_bytes,
                 "make %s stream from the primary: when last measured it lagged by more than %s, or it has "
                 "branched off",
                 to, allowed);
}

static void standby_reason(const struct state *s, const struct service *svc, site_id target, char *out,
                           size_t capacity_bytes)
{
    const struct opinion *at_target = target_opinion(s, svc, target);
    const char *to = state_site_name(s, target);

    if (is_old_primary(s, svc, target))
        text_set(out, capacity_bytes, "%s %s an old primary; to make it a standby again: docs/rejoin.md", to,
                 in_contact(s, target) ? "still runs as" : "was last seen as");
    else
        text_set(out, capacity_bytes, "no standby answers at %s (%s, %s): start PostgreSQL there as a standby", to,
                 role_word(at_target ? at_target->role : ROLE_UNKNOWN),
                 opinion_word(at_target ? at_target->word : OPINION_UNKNOWN));
}

static void target_reason(const struct state *s, const struct service *svc, site_id target, char *out,
                          size_t capacity_bytes)
{
    text_set(out, capacity_bytes, "%s is %s", state_site_name(s, target),
             target == svc->primary ? "the primary already"
             : service_config_site(&svc->config, target) == NULL
                 ? "no site of the service: add it under `sites` of the services file"
                 : "not in contact: start coordd there, or mend its network");
}

static void able_reason(const struct state *s, const struct service *svc, site_id target, char *out,
                        size_t capacity_bytes)
{
    const struct opinion *at_target = target_opinion(s, svc, target);

    obstacle_text(at_target ? at_target->obstacle : OBSTACLE_UNKNOWN, state_site_name(s, target), out, capacity_bytes);
}

static void address_reason(const struct state *s, const struct service *svc, char *out, size_t capacity_bytes)
{
    const struct site_config *at = service_config_site(&svc->config, svc->primary);

    text_set(out, capacity_bytes,
             "nobody reaches PostgreSQL of %s at %.60s port %u, which is new in configuration %" PRIu64
             ", and the node beside it finds it alive: correct host and port, coordctl apply",
             state_site_name(s, svc->primary), at->host, at->port, svc->views[svc->primary].unseen_version);
}

static void vm_pause_reason(const struct state *s, const struct service *svc, char *out, size_t capacity_bytes)
{
    text_set(
        out, capacity_bytes,
        "the services file says neither accept_vm_pause: true (a server that a hypervisor pauses may wake with its "
        "clock behind) nor, for %s, switch_off_program",
        state_site_name(s, svc->primary));
}

static void check_reason(const struct service *svc, char *out, size_t capacity_bytes)
{
    text_set(out, capacity_bytes,
             "the last check scores %u, below the threshold of %" PRIu32
             ": mend what it found, then coordctl drill start %s --mode check",
             schedule_score(svc->schedule.finding_count), svc->config.drills.threshold, svc->config.name);
}

void gate_reason(const struct state *s, service_id service, site_id target, enum gate gate, int64_t now_ms, char *out,
                 size_t capacity_bytes)
{
    const struct service *svc = &s->services[service];
    const char *to = state_site_name(s, target);

    switch (gate) {
    case GATE_OPERATION:
        text_set(out, capacity_bytes, "operation %" PRIu64 " is under way (%s)", svc->operation.id,
                 operation_state_word(svc->operation.state));
        return;
    case GATE_TARGET:
        target_reason(s, svc, target, out, capacity_bytes);
        return;
    case GATE_STANDBY:
        standby_reason(s, svc, target, out, capacity_bytes);
        return;
    case GATE_ABLE:
        able_reason(s, svc, target, out, capacity_bytes);
        return;
    case GATE_ARMED:
        text_set(out, capacity_bytes, "it was never armed: coordctl arm %s", svc->config.name);
        return;
    case GATE_PAUSED:
        paused_reason(svc, now_ms, out, capacity_bytes);
        return;
    case GATE_MODE:
        text_set(out, capacity_bytes, "mode is %s: coord watches, and moves nothing", mode_word(svc->config.mode));
        return;
    case GATE_VM_PAUSE:
        vm_pause_reason(s, svc, out, capacity_bytes);
        return;
    case GATE_READY:
        ready_reason(s, svc, target, out, capacity_bytes);
        return;
    case GATE_LOCKOUT:
        lockout_reason(svc, now_ms, out, capacity_bytes);
        return;
    case GATE_HOLD_DOWN:
        hold_down_reason(s, svc, now_ms, out, capacity_bytes);
        return;
    case GATE_EVIDENCE:
        text_set(out, capacity_bytes,
                 "a failover needs a second kind of evidence that %s is down: add `health` to the site, or a "
                 "coordinator there",
                 state_site_name(s, svc->primary));
        return;
    case GATE_PARALLEL:
        text_set(out, capacity_bytes, "another service is being moved: this one is next");
        return;
    case GATE_BOOT:
        text_set(out, capacity_bytes,
                 "the coordinators have just come back, and %s may still be starting: waits up to %d min, or coordctl "
                 "promote %s -s %s",
                 state_site_name(s, svc->primary), BOOT_GRACE_MIN, to, svc->config.name);
        return;
    case GATE_CHECK:
        check_reason(svc, out, capacity_bytes);
        return;
    case GATE_ADDRESS:
        address_reason(s, svc, out, capacity_bytes);
        return;
    case GATE_GAP:
        partner_forbids_text(s, svc, out, capacity_bytes);
        return;
    case GATE_COUNT:
        break;
    }
    text_set(out, capacity_bytes, "no such gate");
}
