#include "core/verdict.h"

#include "base/check.h"
#include "core/membership.h"

/* Silence accuses a primary only this long after its last renewal: a stall or a restart of coordd is over sooner, and must wake nobody. It is the ttl of `region`. */
#define SILENCE_MS 7000

/* What is counted, once, for every rule below. Opinions of nodes that are silent are not counted: absence of data is not "down". */
struct tally {
    unsigned outside, outside_failing; /* voters in other sites; those of them that are heard and say failed or gray */
    unsigned outside_heard;
    unsigned inside, inside_heard, inside_failing;
    unsigned up, failing, gray;   /* of all that are heard */
    unsigned logged_in, shut_out; /* likewise; those shut out still write on an open session */
    unsigned written, refused;    /* likewise: what becomes of their canaries */
    unsigned canary_only;         /* of those written */
    uint8_t kinds;                /* evidence of those that say failed or gray */
};

static struct tally count(const struct state *s, const struct site_view *view, site_id site)
{
    struct tally t = { 0 };

    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];
        const struct opinion *o = &view->opinions[i];
        bool inside = m->site == site;

        if (m->id == 0 || (!inside && !member_votes(m))) /* only voters count outside the site; any member inside */
            continue;
        t.inside += inside;
        t.outside += !inside;
        if (!m->heard)
            continue;
        t.inside_heard += inside;
        t.outside_heard += !inside;
        t.up += o->word == OPINION_UP;
        t.logged_in += evidence_has(o->kinds_up, KIND_DATABASE);
        t.shut_out += o->word == OPINION_UP && evidence_has(o->kinds_failed, KIND_DATABASE);
        t.written += o->canary == CANARY_WRITTEN || o->canary == CANARY_ONLY;
        t.canary_only += o->canary == CANARY_ONLY;
        t.refused += o->canary == CANARY_REFUSED;
        t.gray += o->word == OPINION_GRAY;
        if (!opinion_fails(o))
            continue;
        t.failing++;
        t.kinds |= o->kinds_failed;
        t.inside_failing += inside;
        t.outside_failing += !inside;
    }
    if (t.inside > 0 && t.inside_heard == 0)
        t.kinds |= 1u << KIND_NODE;
    return t;
}

static unsigned kind_count(uint8_t kinds)
{
    unsigned n = 0;

    for (unsigned k = 0; k < EVIDENCE_KIND_COUNT; k++)
        n += evidence_has(kinds, k);
    return n;
}

static bool majority_outside(const struct tally *t)
{
    return t->outside > 0 && 2 * t->outside_failing > t->outside;
}

bool verdict_accuses(enum verdict verdict)
{
    return verdict == VERDICT_DOWN || verdict == VERDICT_FAILED || verdict == VERDICT_GRAY;
}

bool verdict_accuses_primary(const struct service *svc)
{
    return svc->primary != SITE_NONE && verdict_accuses(svc->views[svc->primary].verdict);
}

bool verdict_counts_down(const struct site_view *view)
{
    return view->closed_for_good || verdict_accuses(view->verdict);
}

bool verdict_is_silence(const struct site_view *view)
{
    if (view->verdict == VERDICT_GRAY) /* an ordinary `gray` needs a node of the site that is heard */
        return evidence_has(view->evidence, KIND_NODE);
    return view->closed_for_good && !verdict_accuses(view->verdict);
}

static bool silence_has_lasted(const struct service *svc, int64_t now_ms)
{
    return svc->renewed_ms <= now_ms - SILENCE_MS;
}

bool verdict_waits_for_entry(const struct service *svc, int64_t now_ms)
{
    return svc->primary != SITE_NONE && svc->views[svc->primary].closed_for_good && !verdict_accuses_primary(svc) &&
           silence_has_lasted(svc, now_ms);
}

bool verdict_undisputed(const struct state *s, const struct service *svc)
{
    struct tally t = count(s, &svc->views[svc->primary], svc->primary);

    return t.inside_failing > 0 && t.up == 0 && 2 * t.outside_heard <= t.outside;
}

/* Whatever the verdict is: a node that has no open session finds such a server failed. */
bool verdict_no_logins(const struct state *s, const struct service *svc)
{
    struct tally t = count(s, &svc->views[svc->primary], svc->primary);

    return t.shut_out > 0 && t.logged_in == 0;
}

bool verdict_renews_unheard(const struct state *s, const struct service *svc)
{
    int slot = state_member_slot(s, svc->lease.holder);

    return slot >= 0 && !s->members[slot].heard && s->members[slot].heard_index < svc->lease.renewed_index &&
           s->quorum_index < svc->lease.renewed_index;
}

bool verdict_fails_unheard(const struct state *s, const struct service *svc)
{
    struct tally t;

    if (!lease_live(&svc->lease) || !verdict_renews_unheard(s, svc))
        return false;
    t = count(s, &svc->views[svc->primary], svc->primary);
    return majority_outside(&t) && t.up == 0;
}

bool verdict_no_writes(const struct state *s, const struct service *svc)
{
    struct tally t = count(s, &svc->views[svc->primary], svc->primary);

    return t.refused > 0 && t.written == 0;
}

bool verdict_in_recovery(const struct state *s, const struct service *svc)
{
    return lease_live(&svc->lease) && svc->lease.enforcement.holding.in_recovery && !verdict_writes(s, svc);
}

bool verdict_commits_wait(const struct state *s, const struct service *svc)
{
    struct tally t = count(s, &svc->views[svc->primary], svc->primary);

    return t.written > 0 && t.canary_only == t.written;
}

bool verdict_writes(const struct state *s, const struct service *svc)
{
    return count(s, &svc->views[svc->primary], svc->primary).written > 0;
}

bool verdict_serves(const struct state *s, const struct service *svc)
{
    return svc->primary != SITE_NONE && !verdict_accuses_primary(svc) && verdict_seen_up(s, svc) &&
           !verdict_no_writes(s, svc);
}

bool verdict_seen_up(const struct state *s, const struct service *svc)
{
    return count(s, &svc->views[svc->primary], svc->primary).up > 0;
}

bool verdict_silence_tells(const struct state *s, const struct service *svc)
{
    bool holder_removed = svc->lease.holder != 0 && state_member_slot(s, svc->lease.holder) < 0;

    return state_site_node(s, svc->primary) != 0 && !(holder_removed && verdict_seen_up(s, svc));
}

bool verdict_application_fails(const struct state *s, const struct service *svc)
{
    const struct site_view *view = &svc->views[svc->primary];
    unsigned asked = 0, failed = 0;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (s->members[i].id == 0 || !s->members[i].heard || view->opinions[i].word == OPINION_UNKNOWN)
            continue;
        asked++;
        failed += evidence_has(view->opinions[i].kinds_failed, KIND_APPLICATION) ? 1 : 0;
    }
    return failed > 0 && failed == asked;
}

bool verdict_application_unseen(const struct state *s, const struct service *svc)
{
    uint8_t failed = 0, up = 0;

    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].heard) {
            failed |= svc->views[svc->primary].opinions[i].kinds_failed;
            up |= svc->views[svc->primary].opinions[i].kinds_up;
        }
    return evidence_has(failed, KIND_APPLICATION) && !evidence_has(up, KIND_APPLICATION);
}

bool verdict_takes_logins(const struct state *s, const struct service *svc, site_id site)
{
    return count(s, &svc->views[site], site).logged_in > 0;
}

void verdict_votes(const struct state *s, service_id service, site_id site, unsigned *needed, unsigned *failing)
{
    struct tally t = count(s, &s->services[service].views[site], site);

    *needed = t.outside / 2 + 1;
    *failing = t.outside_failing;
}

/* The server runs, and its own node gets no answer from its guard. A server that is gone is `failed` instead. */
static bool guard_is_silent(const struct state *s, const struct service *svc)
{
    const struct opinion *o = service_opinion(s, svc, svc->primary, svc->lease.holder);

    return o->word == OPINION_UP && o->obstacle == OBSTACLE_SILENT;
}

bool verdict_closed_for_good(const struct state *s, const struct service *svc, site_id site)
{
    return svc->primary == site && certificate_expiry_is_proof(&svc->lease) && !service_vetoed(svc) &&
           (!state_heard(s, svc->lease.holder) || guard_is_silent(s, svc));
}

enum verdict verdict_of(const struct state *s, service_id service, site_id site, uint8_t *evidence)
{
    const struct service *svc = &s->services[service];
    struct tally t;

    ASSERT(service < SERVICES_MAX);
    ASSERT(site < SITES_MAX);
    t = count(s, &svc->views[site], site);
    *evidence = t.kinds;

    /* The site is reachable and its own node agrees: local recovery may still help, and its own node can prove the end of a server. */
    if (t.inside_failing > 0 && majority_outside(&t))
        return t.gray == t.failing ? VERDICT_GRAY : VERDICT_FAILED;
    /* No node of the site confirms the failure. So its lease must have expired first. Only a service with a faster proof (ACK_FENCE, DEVICE) does not wait for
     * that, when the whole site is silent. */
    if (svc->primary == site &&
        (svc->lease.state == LEASE_EXPIRED ||
         ((svc->partner.in_sync || service_off_proves(svc)) && t.inside_heard == 0)) &&
        majority_outside(&t) && t.up == 0 && kind_count(t.kinds) >= 2)
        return VERDICT_DOWN;
    if (svc->primary == site && svc->lease.state == LEASE_EXPIRED && drill_simulates_loss(svc))
        return VERDICT_DOWN;
    if (verdict_closed_for_good(s, svc, site)) {
        *evidence |= 1u << KIND_NODE;
        return verdict_accuses_primary(svc) || silence_has_lasted(svc, s->now_ms) ? VERDICT_GRAY : VERDICT_DEGRADED;
    }
    if (t.failing > 0 || (t.inside > 0 && t.inside_heard == 0))
        return VERDICT_DEGRADED;
    if (t.up > 0) {
        *evidence = 0;
        return VERDICT_UP;
    }
    return VERDICT_UNKNOWN;
}
