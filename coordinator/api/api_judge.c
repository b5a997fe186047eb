/* The line about a service in `coordctl status`. The worst news wins: first a move or a lost primary, then whatever would prevent a failover. */
#include "api/api_internal.h"

#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/stand_down.h"
#include "core/switchover.h"
#include "core/verdict.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

/* Gates that a failover would pass by itself when the time comes: they say nothing about readiness. */
#define GATES_OF_THE_MOMENT ((uint32_t)GATES_THAT_DELAY | 1u << GATE_OPERATION)
#define GATES_OF_A_STANDBY ((1u << GATE_TARGET) | (1u << GATE_STANDBY) | (1u << GATE_ABLE))
#define NO_LEADER_WAY_OUT                                                                                              \
    "this node knows no leader, so that may be old: run coordctl status at another node, or start coordinators until " \
    "a majority runs"

void api_say(struct api_judgement *out, enum api_health health, const char *format, ...)
{
    va_list args;

    out->health = health;
    out->only_a_step = false;
    va_start(args, format);
    text_set_list(out->summary, sizeof out->summary, format, args);
    va_end(args);
}

void api_way_out(struct api_judgement *out, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text_set_list(out->way_out, sizeof out->way_out, format, args);
    va_end(args);
}

static uint32_t standing_gates(const struct state *s, service_id service, site_id target, int64_t now_ms)
{
    return gates_check(s, service, target, OPERATION_FAILOVER, 0, now_ms) & ~GATES_OF_THE_MOMENT;
}

bool api_standby_ready(const struct state *s, service_id service, site_id site)
{
    const uint32_t asked = GATES_OF_A_STANDBY | (1u << GATE_READY);

    return (gates_check(s, service, site, OPERATION_FAILOVER, 0, 0) & asked) == 0;
}

/* The reason of the first gate that blocks a failover. */
static void gate_in_words(const struct state *s, service_id service, site_id target, int64_t now_ms, char *out,
                          size_t capacity)
{
    uint32_t no = target != SITE_NONE ? standing_gates(s, service, target, now_ms) : 0;

    text_set(out, capacity, "%s",
             no != 0 ? gates_say(s, service, target, no, now_ms).text : "no other site is configured");
}

/* True: an automatic failover to `target` (SITE_NONE: there is none) would not start by itself, and `why` says what blocks it. */
static bool no_failover(const struct state *s, const struct links *links, service_id service, site_id target,
                        int64_t now_ms, char *why, size_t capacity)
{
    if (target != SITE_NONE && standing_gates(s, service, target, now_ms) == 0)
        return api_no_majority(s, links, s->services[service].primary, why, capacity);
    gate_in_words(s, service, target, now_ms, why, capacity);
    return true;
}

/* `coordctl resume` ends all that blocks a failover: a pause, and the lockout after the last one. It does not end the wait after an abort, and
 * a `sync` service that was paused must first be in sync again. */
static bool resume_is_enough(const struct state *s, service_id service, int64_t now_ms)
{
    const struct service *svc = &s->services[service];
    site_id target = gates_best_target(s, service, now_ms);
    uint32_t no = target != SITE_NONE ? standing_gates(s, service, target, now_ms) : 0;

    return no != 0 && (no & ~((1u << GATE_PAUSED) | (1u << GATE_LOCKOUT))) == 0 &&
           gate_abort_pause_left_ms(svc, now_ms) <= 0 && !(svc->paused && svc->config.replication == REPLICATION_SYNC);
}

static void say_when(const struct state *s, service_id service, site_id target, int64_t now_ms,
                     struct api_judgement *out)
{
    int64_t left_ms = gate_hold_down_left_ms(&s->services[service], now_ms);
    bool queued = (gates_check(s, service, target, OPERATION_FAILOVER, 0, now_ms) & (1u << GATE_PARALLEL)) != 0;
    char span[TEXT_SPAN_MAX_BYTES];

    if (left_ms > 0)
        text_add(out->summary, sizeof out->summary, "in %s", text_span(span, left_ms));
    else
        text_add(out->summary, sizeof out->summary, "%s",
                 queued ? "in its turn: another service is being moved" : "now");
}

/* The best target may be lost too, as when it is the partner, while a person could force another. */
static void offer_other_standby(const struct state *s, service_id service, struct api_judgement *out)
{
    const struct service_config *config = &s->services[service].config;

    for (unsigned i = 0; i < config->site_count; i++)
        if ((standing_gates(s, service, config->sites[i].site, s->now_ms) & GATES_OF_A_STANDBY) == 0) {
            text_add(out->way_out, sizeof out->way_out, "; or, to accept a loss: coordctl promote %s -s %s",
                     state_site_name(s, config->sites[i].site), config->name);
            return;
        }
}

/* Only the severs show which of several asynchronous standbys is ahead. A promotion by hand keeps its target, and stops if that is not the one. */
static bool has_a_choice(const struct state *s, service_id service)
{
    const struct service *svc = &s->services[service];
    unsigned ready = 0;

    for (unsigned i = 0; i < svc->config.site_count; i++)
        ready += api_standby_ready(s, service, svc->config.sites[i].site) ? 1 : 0;
    return ready > 1 && !partner_required(svc);
}

/* The primary is down, failed, gray or closed for good: when the service moves, or why it does not. */
static void judge_lost(const struct state *s, service_id service, site_id target, int64_t now_ms, const char *why,
                       struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    const char *primary = state_site_name(s, svc->primary), *to = state_site_name(s, target);
    bool silence = verdict_is_silence(&svc->views[svc->primary]), guard = silence && state_heard(s, svc->lease.holder);
    const char *repair = api_repair_of_silence(s, svc);
    uint32_t no = target != SITE_NONE ? standing_gates(s, service, target, now_ms) : 1u << GATE_TARGET;
    bool no_standby = (no & GATES_OF_A_STANDBY) != 0;
    bool may_lose_writes = (no & ((1u << GATE_READY) | (1u << GATE_GAP))) != 0;
    /* The lease may be unenforced, for example after a pause: nobody knows whether the lost site has opened its server. */
    const char *then = svc->lease.enforcement.enforcing ? "" : ", and may need your word that the old server is off";
    /* A pause ends the proof that the standby has every write, and only the primary could renew it. */
    bool needs_sync = svc->config.replication == REPLICATION_SYNC ||
                      !(svc->config.accept_vm_pause || service_switches_off(svc, svc->primary));

    if (silence)
        api_say(out, API_CRITICAL, "nothing is written: the %s of primary %s is silent",
                guard ? "lease_guard" : "coordinator", primary);
    else
        api_say(out, API_CRITICAL, "primary %s is %s", primary, verdict_word(svc->views[svc->primary].verdict));
    api_way_out(out, "%s%s%s", silence ? repair : "", silence ? primary : "", silence ? "; or " : "");
    if (no == 0) {
        text_add(out->summary, sizeof out->summary, "; unless it recovers, a failover to %s %s ", to,
                 svc->config.mode == MODE_PROPOSE ? "is proposed" : "starts");
        say_when(s, service, target, now_ms, out);
        text_add(out->summary, sizeof out->summary, "%s", then);
        if (switchover_keeps_writes(svc, now_ms)) /* a promotion would be refused */
            text_add(out->way_out, sizeof out->way_out, "wait: it is starting again after an aborted switchover");
        else
            text_add(out->way_out, sizeof out->way_out, "wait%s; to fail over now: coordctl promote %s -s %s",
                     has_a_choice(s, service) ? " (a failover takes the standby that holds most)" : "", to,
                     svc->config.name);
        text_add(out->way_out, sizeof out->way_out, "; to prevent the failover: coordctl pause %s%s", svc->config.name,
                 needs_sync ? " (after that, only a promotion by hand moves it)" : "");
        return;
    }
    text_add(out->summary, sizeof out->summary, ", and the service is not moved: %s", why);
    if (no_standby && state_site_node(s, svc->primary) == 0)
        api_way_to_lease(s, svc->primary, out);
    else if (no_standby)
        api_way_out(out, "%s%s", silence ? repair : "start PostgreSQL and coordd at ", primary);
    else if (resume_is_enough(s, service, now_ms))
        text_add(out->way_out, sizeof out->way_out, "%scoordctl resume %s: then the failover may start%s",
                 svc->paused ? "unless somebody works on that server, " : "", svc->config.name, then);
    else if (may_lose_writes)
        api_way_out(out, "%s%s; or, %s: coordctl promote %s -s %s",
                    silence ? repair : "start PostgreSQL and coordd at ", primary,
                    partner_holds_all(s, svc) && svc->partner.site == target ? "with no acknowledged write lost"
                                                                             : "to accept a loss",
                    to, svc->config.name);
    else
        text_add(out->way_out, sizeof out->way_out, "%scoordctl promote %s -s %s%s",
                 svc->paused && svc->paused_until_ms != 0
                     ? "keep the pause from running out (coordctl pause without --for), then "
                     : "",
                 to, svc->config.name,
                 svc->paused ? " (during a pause it asks for more options); then status says when to resume" : "");
    if (no_standby)
        offer_other_standby(s, service, out);
    if (service_own_opinion(s, svc, svc->primary)->obstacle == OBSTACLE_GLASS_FILE)
        text_add(out->way_out, sizeof out->way_out, "; but first remove lease_guard.break_glass at %s", primary);
    else if (service_enforced(svc) && !svc->lease.enforcement.enforcing)
        text_add(out->way_out, sizeof out->way_out, "; if %s has a lease_guard.break_glass, first remove it", primary);
}

static bool failover_is_coming(const struct state *s, service_id service, site_id target, int64_t now_ms)
{
    const struct service *svc = &s->services[service];

    return verdict_counts_down(&svc->views[svc->primary]) && target != SITE_NONE &&
           standing_gates(s, service, target, now_ms) == 0;
}

static void judge_primary(const struct state *s, const struct links *links, service_id service, int64_t now_ms,
                          struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    const char *primary = state_site_name(s, svc->primary);
    site_id target = gates_best_target(s, service, now_ms);
    char why[GATE_TEXT_MAX_BYTES], span[TEXT_SPAN_MAX_BYTES];

    gate_in_words(s, service, target, now_ms, why, sizeof why);
    if (api_primary_is_a_standby(s, svc)) {
        api_judge_in_recovery(s, svc, out);
    } else if (api_lease_awaits_guest(s, svc) && !failover_is_coming(s, service, target, now_ms)) {
        api_judge_guest(s, svc, out);
    } else if (verdict_counts_down(&svc->views[svc->primary])) {
        judge_lost(s, service, target, now_ms, why, out);
    } else if (!lease_live(&svc->lease)) {
        api_judge_ended_lease(s, svc, out);
    } else if (verdict_undisputed(s, svc)) {
        api_say(out, API_CRITICAL,
                "primary %s fails, says its own node; too few coordinators are in contact for a failover", primary);
        api_way_out(out, "start the silent coordinators");
        if (target != SITE_NONE && (standing_gates(s, service, target, now_ms) & GATES_OF_A_STANDBY) == 0)
            text_add(out->way_out, sizeof out->way_out, "; or coordctl promote %s -s %s", state_site_name(s, target),
                     svc->config.name);
    } else if (service_enforced(svc) && !svc->lease.enforcement.enforcing) {
        api_say(out, API_WARNING,
                "primary %s; if it is lost, the failover needs a person: its PostgreSQL does not enforce the lease",
                primary);
    } else if (no_failover(s, links, service, target, now_ms, why, sizeof why)) {
        api_say(out, API_WARNING, "primary %s; no automatic failover is possible: %s", primary, why);
    } else if (state_promiser_heard(s, svc) == 0) { /* nobody could end the promises (docs/safety.md) */
        api_say(out, API_WARNING,
                "primary %s; if it is lost now, the failover may need a person: its node has not yet renewed the lease "
                "since %s got another executor",
                primary, state_site_name(s, target));
        api_way_out(out, "wait a few seconds; if it stays, mend the network between the leader and %s",
                    state_node_name(s, svc->lease.holder));
    } else {
        api_say(out, API_OK, "primary %s, epoch %" PRIu64 "; %s is ready%s", primary, svc->lease.epoch,
                state_site_name(s, target),
                svc->config.mode == MODE_PROPOSE ? " (mode propose: a failover waits for approval)" : "");
        if (svc->lease.ttl_ms > svc->config.timing.ttl_ms)
            text_add(out->summary, sizeof out->summary,
                     "; until the next move, a failover waits for the earlier ttl of %s",
                     text_span(span, svc->lease.ttl_ms));
    }
}

/* A server that writes is not replaced: a flood of logins would follow the service to the other site. */
static void judge_logins(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    if (!verdict_no_logins(s, svc))
        return;
    api_say(out, API_CRITICAL,
            "primary %s answers no new client; open sessions still write, so the service is not moved",
            state_site_name(s, svc->primary));
    api_way_out(out,
                "event=opinion in coordd's log has the error; logins may wait for a lock (ps shows `waiting`), or the "
                "postmaster may be stopped or overloaded. If you kill -9 the postmaster, %s",
                service_enforced(svc) ? "coord restarts PostgreSQL or fails over"
                                      : "start it yourself: coord does not, while the lease is not enforced");
    if (svc->operation.state == OPERATION_PREPARING)
        api_way_out(out,
                    "the switchover needs a login there, too; if it hangs: coordctl abort %" PRIu64
                    ", and then, to accept a loss: coordctl promote %s -s %s --force=gap --reason \"WHY\"",
                    svc->operation.id, state_site_name(s, svc->operation.to), svc->config.name);
}

/* The application does not work, for example after a reboot, and nobody accuses PostgreSQL. That starts no failover. */
static void judge_application(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    if (!verdict_application_fails(s, svc))
        return;
    if (!verdict_writes(s, svc)) { /* the error may be one of coord's own login, so nobody accuses the server */
        api_say(out, API_CRITICAL, "no node can write at primary %s, and its application does not work either",
                state_site_name(s, svc->primary));
        api_way_out(out, "if that lasts, mend the error that coordctl status or PostgreSQL's log there shows; it "
                         "starts no failover");
        return;
    }
    if (out->health == API_WARNING) { /* as in the lockout, when an application is most likely to be down */
        text_add(out->summary, sizeof out->summary, "; and its application fails its health check");
        return;
    }
    api_say(out, API_WARNING,
            "primary %s takes writes, but its application fails its health check; that alone starts no failover",
            state_site_name(s, svc->primary));
    api_way_out(out, "start the application there; or, if a step of `takeover` starts it: coordctl takeover %s",
                svc->config.name);
}

/* The primary is alive, but the services file gives a wrong address for it. */
static bool judge_address(const struct state *s, service_id service, int64_t now_ms, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];

    if (!service_misplaced(svc) || !verdict_accuses_primary(svc))
        return false;
    api_say(out, API_WARNING, "no automatic failover is possible: %s",
            gates_say(s, service, svc->primary, 1u << GATE_ADDRESS, now_ms).text);
    api_way_out(out, "correct host and port of %s under sites: of %s, then coordctl apply",
                state_site_name(s, svc->primary), svc->config.name);
    return true;
}

/* This node holds the lease, and its guard's time has run out. */
static void judge_closed(const char *primary, const struct api_promises *promises, struct api_judgement *out)
{
    bool asked = promises->nodes[0] != '\0';

    api_say(out, API_CRITICAL, "primary %s has stopped writing (last renewal %" PRId64 " s ago): ", primary,
            promises->ms / 1000);
    if (!asked && !promises->leaderless) {
        text_add(out->summary, sizeof out->summary, "its lease was not renewed");
        api_way_out(out, "look for lease_overdue in the log of coordd at that site (journalctl -u coordd)");
        return;
    }
    if (promises->finds_stand_in)
        text_add(out->summary, sizeof out->summary, "no leader answers, and another site's server has been promoted");
    else if (asked)
        text_add(out->summary, sizeof out->summary,
                 "no leader answers, and not every other site's node promises not to take over (%s)", promises->nodes);
    else
        text_add(out->summary, sizeof out->summary,
                 "no leader answers, and it asks for no promises, as after a restart");
    api_way_out(out, "start coordinators until a majority runs: %s; %s", promises->missing,
                promises->finds_stand_in
                    ? "do not break the glass here: that would make two primaries"
                    : "if they run, this site is cut off and they may take over: mend the network; only if none runs "
                      "or can be started: docs/lease_guard.md, Breaking the glass");
}

/* Without a leader, this node's state is as old as the last entry, so what the node itself observes comes first. */
static bool judge_promises(const struct state *s, service_id service, const struct api_promises *promises,
                           struct api_judgement *out)
{
    const char *primary = state_site_name(s, s->services[service].primary);
    char span[TEXT_SPAN_MAX_BYTES];

    if (promises->glass_broken) {
        api_judge_glass(s, &s->services[service], promises, out);
        return true;
    }
    if (promises->serving == SERVING_CLOSED) {
        judge_closed(primary, promises, out);
        return true;
    }
    if (promises->serving == SERVING_BY_PROMISES) {
        api_say(out, API_WARNING,
                "primary %s still takes writes, because %s promised not to take over; for %" PRId64
                " s no leader has answered, and no failover is possible",
                primary, promises->nodes, promises->ms / 1000);
        if (partner_required(&s->services[service]))
            text_add(out->summary, sizeof out->summary, "; writes hang unless its standby confirms them");
    } else if (promises->given) {
        api_say(out, API_WARNING, "primary %s; this node has promised %s not to take over for another %s", primary,
                promises->nodes, text_span(span, promises->ms));
    } else if (promises->serving == SERVING_NOT_KNOWN) {
        api_say(out, API_WARNING,
                "the primary was %s when this node last knew a leader; that is longer ago than a lease lasts, so "
                "another site may be the primary by now",
                primary);
    } else {
        return false;
    }
    api_way_out(out, "start coordinators until a majority runs: %s", promises->missing);
    return true;
}

/* The lease is not enforced, and its holder opened the guard for that before it fell silent. A restart of PostgreSQL closes the guard: probes are then refused. */
static bool judge_unattended(const struct state *s, const struct service *svc, const struct api_promises *promises,
                             struct api_judgement *out)
{
    if (service_enforced(svc) || lease_live(&svc->lease) || svc->lease.enforcement.known_index < svc->enforced_index ||
        state_heard(s, svc->lease.holder) || promises->refused_ms != 0 ||
        verdict_counts_down(&svc->views[svc->primary]))
        return false;
    api_say(out, API_WARNING,
            "primary %s takes writes without a lease, which is not enforced now; its coordinator is not in contact",
            state_site_name(s, svc->primary));
    api_way_to_lease(s, svc->primary, out);
    return true;
}

/* Late renewals are the first sign of a lost site, long before there is a verdict. */
static bool judge_silence(const struct state *s, service_id service, const struct api_promises *promises,
                          int64_t now_ms, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    site_id target = gates_best_target(s, service, now_ms);
    char why[GATE_TEXT_MAX_BYTES];

    if (promises->unrenewed_ms == 0 || verdict_accuses_primary(svc))
        return false;
    api_say(out, API_WARNING,
            "%s does not answer, for %" PRId64 " s: its site, its PostgreSQL or its coordinator may be lost; ",
            state_site_name(s, svc->primary), promises->unrenewed_ms / 1000);
    if (no_failover(s, &promises->links, service, target, now_ms, why, sizeof why))
        text_add(out->summary, sizeof out->summary, "no automatic failover is possible: %s", why);
    else
        text_add(out->summary, sizeof out->summary,
                 svc->config.mode == MODE_PROPOSE ? "unless it recovers, a failover to %s is proposed"
                                                  : "unless it recovers, %s takes over",
                 state_site_name(s, target));
    return true;
}

static void judge_election(const char *primary, const struct api_promises *promises, struct api_judgement *out)
{
    if (promises->leaderless) {
        api_say(out, API_WARNING, "primary %s; this node knows no leader, and without one no failover is possible",
                primary);
        api_way_out(out, "wait for the election; if none ends, start coordinators until a majority runs: %s",
                    promises->missing);
    } else if (promises->unheard_since_election) {
        api_say(out, API_WARNING, "primary %s has not renewed its lease with the new leader yet", primary);
        api_way_out(out, "wait a few seconds, then run coordctl status again");
    }
}

/* Steps of the last move are open, but the new primary has failed too. That is the news, and no step will mend it. */
static bool lost_after_move(const struct service *svc)
{
    return operation_only_follows(&svc->operation) &&
           (verdict_counts_down(&svc->views[svc->primary]) || !lease_live(&svc->lease));
}

/* A step before the writes stop, or after the first write, may stay open for long, and must not hide worse news. */
static void judge_move(const struct state *s, service_id service, const struct api_promises *promises,
                       struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    bool seen_here = promises->glass_broken || promises->serving == SERVING_CLOSED;

    if ((svc->operation.state == OPERATION_PREPARING || operation_only_follows(&svc->operation)) &&
        ((seen_here && judge_promises(s, service, promises, out)) || api_judge_rival(s, svc, out) ||
         api_judge_refusal(s, svc, promises, out))) {
        api_qualify_promote(s, svc, out);
        return;
    }
    api_judge_operation(s, &svc->operation, out);
    if (svc->operation.state == OPERATION_PREPARING)
        judge_logins(s, svc, out);
    if (promises->leaderless)
        api_way_out(out, NO_LEADER_WAY_OUT);
}

static void judge_service(const struct state *s, service_id service, const struct api_promises *promises,
                          int64_t now_ms, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];

    if (promises->superseded_by != 0) {
        api_say(out, API_CRITICAL,
                "%s belongs to a cluster that was recovered by force: this node is out of date, and does nothing",
                state_node_name(s, promises->superseded_by));
        api_way_out(out, "stop coordd and run coordd quarantine here; if the recovery was a mistake: docs/members.md");
        return;
    }
    if (operation_active(&svc->operation) && svc->operation.state != OPERATION_WORKING &&
        !operation_only_checkpoints(&svc->operation) && !lost_after_move(svc) && !api_move_is_doubted(s, svc)) {
        judge_move(s, service, promises, out);
        return;
    }
    if (svc->primary == SITE_NONE) {
        api_judge_unguarded(s, svc, out);
        if (service_pause_over(svc, now_ms))
            text_add(out->summary, sizeof out->summary, "; its pause is overdue, and lasts until the first lease");
        return;
    }
    if (api_judge_withheld(s, svc, promises, out) || judge_promises(s, service, promises, out) ||
        api_judge_rival(s, svc, out) ||
        (!api_primary_is_a_standby(s, svc) && api_judge_refusal(s, svc, promises, out)) ||
        judge_unattended(s, svc, promises, out) || judge_silence(s, service, promises, now_ms, out) ||
        judge_address(s, service, now_ms, out)) {
        api_qualify_promote(s, svc, out);
        return;
    }
    if (!api_judge_server(s, svc, out))
        judge_primary(s, &promises->links, service, now_ms, out);
    api_qualify_promote(s, svc, out);
    if (out->health == API_CRITICAL && promises->leaderless) {
        text_add(out->summary, sizeof out->summary, "; but without a leader nothing is decided");
        api_way_out(out, NO_LEADER_WAY_OUT);
    }
    if (out->health != API_CRITICAL)
        judge_logins(s, svc, out);
    if (out->health == API_OK)
        judge_election(state_site_name(s, svc->primary), promises, out);
    if (out->health != API_CRITICAL)
        api_judge_unheard_holder(s, svc, out);
    if (out->health != API_CRITICAL)
        judge_application(s, svc, out);
    if (out->health == API_OK && promises->trouble[0] != '\0')
        api_say(out, API_WARNING, "%s", promises->trouble);
    if (out->health == API_WARNING && promises->names != NULL && promises->names->astray)
        text_add(out->summary, sizeof out->summary, "; and DNS leads elsewhere (docs/runbook.md)");
    if (out->health == API_OK && promises->names != NULL && promises->names->wrong) {
        api_say(out, API_WARNING, "%s", promises->names->text);
        api_way_out(out, "%s", promises->names->fix);
        return;
    }
    if (out->health == API_WARNING && (!svc->armed || svc->paused || resume_is_enough(s, service, now_ms)))
        api_way_to_resume(s, svc, now_ms, out);
}

static void judge_left_sites(const struct state *s, service_id service, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];

    for (unsigned i = 0; out->health == API_OK && i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        struct phrase why;

        if ((svc->undo_aborted & (1u << site)) != 0 && svc->config.on_abort[0] != '\0') {
            api_say(out, API_WARNING, "the early steps at %s are not undone: runbook %s was aborted",
                    state_site_name(s, site), svc->config.on_abort);
            api_way_out(out, "coordctl run %s --site %s -s %s", svc->config.on_abort, state_site_name(s, site),
                        svc->config.name);
        }
        if ((svc->leave_due & (1u << site)) != 0 || !stand_down_pending(s, service, site, &why))
            continue;
        api_way_out(out, "%s", phrase_say(why).text);
        api_say(out, API_WARNING,
                "the application may still run at %s: the move skipped a step, the site wrote without a lease, or "
                "runbook %s was aborted",
                state_site_name(s, site), svc->config.on_leave);
    }
}

/* An old state shows no renewals, so the primary would get the blame. Bad news is still told, since it may be this node's own. */
static void judge_behind(const struct state *s, const struct api_promises *promises, struct api_judgement *out)
{
    int leader = state_member_slot(s, promises->leader);

    if (promises->behind_ms == 0)
        return;
    if (out->health == API_CRITICAL) {
        text_add(out->summary, sizeof out->summary, "; but this node is %" PRId64 " s behind the leader",
                 promises->behind_ms / 1000);
        return;
    }
    api_say(out, API_WARNING, "this node is behind the leader, for %" PRId64 " s: what it shows may be old",
            promises->behind_ms / 1000);
    api_way_out(out, "coordctl status at another node; check the network from this node to %s, and this node's disk",
                leader >= 0 ? s->members[leader].address : "the leader");
}

void api_judge(const struct state *s, service_id service, const struct api_promises *promises, int64_t now_ms,
               struct api_judgement *out)
{
    memset(out, 0, sizeof *out);
    judge_service(s, service, promises, now_ms, out);
    if (out->health != API_CRITICAL && operation_only_checkpoints(&s->services[service].operation))
        api_judge_operation(s, &s->services[service].operation, out);
    api_judge_partner(s, &s->services[service], promises, out);
    if (out->health == API_OK && s->services[service].operation.state == OPERATION_WORKING)
        api_judge_runbook(s, &s->services[service].operation, out);
    judge_left_sites(s, service, out); /* before the nodes' warnings, which status shows anyway */
    if (out->health == API_OK)
        api_judge_probes(s, service, now_ms, out);
    if (out->health == API_OK)
        api_judge_troubles(s, service, promises->troubles, out);
    if (out->health == API_OK)
        api_judge_links(s, &promises->links, s->services[service].primary, out);
    api_judge_executors(s, &s->services[service], out);
    api_judge_rejoins(s, &s->services[service], out);
    if (out->health == API_OK)
        api_judge_other_standbys(s, &s->services[service], now_ms, out);
    api_judge_drill(s, service, out);
    judge_behind(s, promises, out);
    if (out->health == API_OK && promises->remark[0] != '\0')
        api_say(out, API_WARNING, "%s", promises->remark);
    if (out->health == API_OK && promises->lost_writes[0] != '\0')
        api_say(out, API_WARNING, "%s", promises->lost_writes);
    else if (promises->lost_writes[0] != '\0')
        text_add(out->summary, sizeof out->summary, "; and lost writes are saved at this node (docs/rejoin.md)");
    api_recall_last_move(s, service, out);
}

void api_say_status(const struct api *api, service_id service, char *out, size_t capacity_bytes)
{
    const struct service *svc = &api_state(api)->services[service];
    struct api_promises promises = api_promises_of(api, service);
    struct api_judgement judgement;

    api_judge(api_state(api), service, &promises, api_now_ms(api), &judgement);
    /* A message is read minutes later: it must not advise to abort or skip what was just going well. */
    if ((svc->operation.state == OPERATION_RUNNING || svc->operation.state == OPERATION_PROMOTED) &&
        outage_question(svc) == 0)
        text_set(out, capacity_bytes, "%s. To follow it: coordctl status %s --watch", judgement.summary,
                 svc->config.name);
    else
        text_set(out, capacity_bytes, "%s%s%s", judgement.summary, judgement.way_out[0] != '\0' ? ". Way out: " : "",
                 judgement.way_out);
}
