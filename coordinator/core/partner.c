#include "core/partner.h"

#include "base/text.h"
#include "core/gates.h"
#include "core/standby.h"
#include "core/verdict.h"

#define INDEX_BITS 48 /* a forced recovery may take the log's index back; an order must still rise */

bool partner_fences(const struct service *svc)
{
    const struct operation *op = &svc->operation;

    return svc->partner.in_sync && op->state == OPERATION_RUNNING && op->kind != OPERATION_SWITCHOVER &&
           op->to == svc->partner.site && ((op->overrides >> GATE_GAP) & 1u) == 0;
}

bool partner_holds_all(const struct state *s, const struct service *svc)
{
    return svc->partner.in_sync && !standby_branched(s, svc, svc->partner.site);
}

static bool obeys(const struct service *svc, const struct enforcement *report)
{
    return report->partner.order == svc->partner.order && report->partner.required;
}

/* A guard that does not enforce is open anyway. Its report is accepted, and ends "in sync". */
bool partner_ignored(const struct service *svc, const struct enforcement *report)
{
    return report->enforcing && partner_required(svc) &&
           !(svc->partner.in_sync ? obeys(svc, report) : report->partner.required);
}

/* Renewals that another node hands on repeat the holder's last own report (core/admission.c), so the log does not learn that the partner has stopped. */
bool partner_lost_unnoticed(const struct state *s, const struct service *svc)
{
    site_id site = svc->partner.site;

    if (!svc->partner.in_sync || state_heard(s, svc->lease.holder))
        return false;
    if (!service_site_heard(s, svc, site))
        return lease_live(&svc->lease) && verdict_renews_unheard(s, svc) && !verdict_takes_logins(s, svc, site);
    /* Without a later renewal, the stream may have ended with the primary. */
    return service_own_opinion(s, svc, site)->word == OPINION_FAILED ||
           (svc->views[site].unreceived_ms != 0 && svc->renewed_ms > svc->views[site].unreceived_ms);
}

void partner_slot(const struct state *s, site_id site, char slot[NAME_MAX_BYTES])
{
    text_set(slot, NAME_MAX_BYTES, "%s", site == SITE_NONE ? "" : state_site_name(s, site));
    for (char *c = slot; *c != '\0'; c++) {
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c - 'A' + 'a');
        else if ((*c < 'a' || *c > 'z') && (*c < '0' || *c > '9'))
            *c = '_';
    }
}

static bool is_rewritten(const struct state *s, const struct service *svc, site_id site)
{
    return service_own_opinion(s, svc, site)->obstacle == OBSTACLE_REJOINS;
}

/* The first standby that streams, in the order of the configuration from behind `last` on, so that each gets its turn. */
static site_id next_standby(const struct state *s, const struct service *svc, site_id last)
{
    const struct site_config *at = service_config_site(&svc->config, last);
    unsigned first = at != NULL ? (unsigned)(at - svc->config.sites) + 1 : 0;

    for (unsigned i = 0; partner_wanted(svc) && svc->primary != SITE_NONE && i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[(first + i) % svc->config.site_count].site;

        if (site != svc->primary && standby_receives(s, svc, site) && !is_rewritten(s, svc, site))
            return site;
    }
    return SITE_NONE;
}

bool partner_is_at_hand(const struct state *s, const struct service *svc)
{
    return svc->partner.site == SITE_NONE && next_standby(s, svc, SITE_NONE) != SITE_NONE;
}

void partner_choose(struct state *s, struct service *svc, enum fact why)
{
    if (svc->partner.in_sync)
        event_add(s, why, (service_id)(svc - s->services), svc->partner.site, 0, "");
    svc->partner = (struct partner){ .order = (s->generation << INDEX_BITS) + s->applied_index,
                                     .site = next_standby(s, svc, svc->partner.site),
                                     .has_former = svc->partner.has_former,
                                     .former = svc->partner.former };
    svc->proof.kinds[CERT_ACK_FENCE] = (struct certificate){ 0 };
}

/* People pause a service whose primary is lost. That makes later writes asynchronous, but not those that were acknowledged before. */
void partner_enforcement_switched(struct state *s, struct service *svc)
{
    if (svc->partner.in_sync) {
        svc->partner.has_former = true;
        svc->partner.former = svc->partner.site;
    }
    partner_choose(s, svc, FACT_UNSYNCED_PAUSED);
}

/* The services file no longer has this partner. */
static bool is_dismissed(const struct service *svc)
{
    return svc->partner.site != SITE_NONE &&
           (!partner_wanted(svc) || service_config_site(&svc->config, svc->partner.site) == NULL);
}

/* A partner in sync stays until a renewal that was begun after the change. The primary may have died a moment ago, and then only the partner has its last writes. */
void partner_configured(struct state *s, struct service *svc, bool was_wanted)
{
    if (!svc->partner.in_sync && (was_wanted != partner_wanted(svc) || is_dismissed(svc)))
        partner_choose(s, svc, FACT_UNSYNCED_CONFIG);
}

/* Whether this renewal may end the partner's term. */
static bool may_be_given_up(const struct state *s, const struct service *svc)
{
    if (verdict_accuses_primary(svc) && !service_misplaced(svc))
        return false; /* the primary is what fails, and its failover needs the partner */
    /* The report of an unheard holder is an old one, and the holder would not learn of a new order. */
    return !svc->partner.in_sync || state_heard(s, svc->lease.holder);
}

static void on_confirmed(struct state *s, struct service *svc)
{
    struct partner *p = &svc->partner;

    if (!p->in_sync || p->waited_count >= PARTNER_PATIENCE)
        event_add(s, FACT_IN_SYNC, (service_id)(svc - s->services), p->site, 0, "");
    p->in_sync = true;
    p->starved = false;
    p->confirmed_lsn = svc->lease.enforcement.partner.confirmed_lsn >= svc->mark.lsn ? svc->mark.lsn : p->awaited_lsn;
    p->awaited_lsn = svc->mark.lsn;
    p->waited_count = 0;
}

/* A strict service keeps a silent partner while there is no other: it still holds every acknowledged write. */
static void on_unconfirmed(struct state *s, struct service *svc)
{
    struct partner *p = &svc->partner;
    site_id next = next_standby(s, svc, p->site);
    bool other = next != SITE_NONE && next != p->site;
    bool was_blocked = partner_blocks(svc), starved;

    if (p->waited_count < PARTNER_PATIENCE)
        p->waited_count++;
    if (p->waited_count < PARTNER_PATIENCE && p->site != SITE_NONE)
        return;
    /* When a partner that was in sync is replaced, the next one gets its six renewals before anybody is alarmed. */
    starved = partner_strict(svc) && partner_is_overdue(svc) && !(other && p->in_sync);
    if (starved && !was_blocked)
        event_add(s, FACT_WRITES_WAIT, (service_id)(svc - s->services), p->site, 0, "");
    if (other || (!partner_strict(svc) && obeys(svc, &svc->lease.enforcement))) {
        partner_choose(s, svc, FACT_UNSYNCED_SILENT);
        p->starved = starved;
    } else if (!partner_strict(svc)) {
        p->waited_count = 0; /* no write waits for the partner yet: it is still catching up */
    }
}

void partner_renewed(struct state *s, struct service *svc)
{
    const struct enforcement *report = &svc->lease.enforcement;
    const struct partner *p = &svc->partner;

    if (report->known_index >= svc->enforced_index)
        svc->partner.has_former = false;
    if (!partner_wanted(svc) && !p->in_sync)
        return;
    if (p->in_sync && !report->enforcing)
        partner_choose(s, svc, FACT_UNSYNCED_GUARD);
    else if (is_rewritten(s, svc, p->site))
        partner_choose(s, svc, FACT_UNSYNCED_REJOINS);
    else if (is_dismissed(svc) && report->known_index >= svc->configured_index && may_be_given_up(s, svc))
        partner_choose(s, svc, FACT_UNSYNCED_CONFIG);
    else if (report->enforcing && p->site != SITE_NONE && obeys(svc, report) && report->partner.confirmed_lsn != 0 &&
             report->partner.confirmed_lsn >= p->awaited_lsn)
        on_confirmed(s, svc);
    else if (may_be_given_up(s, svc))
        on_unconfirmed(s, svc);
}

/* With broken glass the server waits for no partner. */
static bool still_waits(const struct service *svc)
{
    const struct enforcement *guard = &svc->lease.enforcement;
    bool reported = svc->lease.renewed_index > guard->known_index; /* by a renewal, and not only assumed at the grant */
    bool open = svc->glass_index > svc->partnerless_move || (reported && !guard->enforcing);

    return partner_strict(svc) && !svc->partner.in_sync && !open;
}

/* The move may have ended long before, so its copy among the incidents is updated, too. */
void partner_follow(struct state *s, struct service *svc)
{
    struct operation *kept;
    int64_t ended_ms;

    if (svc->partnerless_move == 0 || still_waits(svc))
        return;
    ended_ms = verdict_accuses_primary(svc) ? 0 : s->now_ms; /* a pause lets nobody write at a failed primary */
    if (svc->operation.id == svc->partnerless_move)
        svc->operation.partner_ms = ended_ms;
    kept = state_incident(s, svc->partnerless_move);
    if (kept != NULL)
        kept->partner_ms = ended_ms;
    svc->partnerless_move = 0;
}
