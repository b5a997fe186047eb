/* What the line about a service says of its synchronous standby. */
#include "api/api_internal.h"

#include <inttypes.h>

#include "base/text.h"
#include "core/partner.h"
#include "core/standby.h"
#include "core/verdict.h"

/* SITE_NONE: no node that is heard reports this of its own server. */
static site_id site_with(const struct state *s, const struct service *svc, enum obstacle obstacle)
{
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;

        if (service_site_heard(s, svc, site) && service_own_opinion(s, svc, site)->obstacle == obstacle)
            return site;
    }
    return SITE_NONE;
}

/* A node beside another server of the service that cannot connect to the primary; 0: none. */
static node_id shut_out_node(const struct state *s, const struct service *svc)
{
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;

        if (site != svc->primary && service_site_heard(s, svc, site) &&
            opinion_shut_out(service_opinion(s, svc, svc->primary, svc->views[site].executor)))
            return svc->views[site].executor;
    }
    return 0;
}

static void say_what_is_missing(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const char *partner = state_site_name(s, svc->partner.site);
    const struct step_run *checkpoint = operation_run(&svc->operation, STEP_CHECKPOINT, svc->primary);
    site_id rejoins = site_with(s, svc, OBSTACLE_REJOINS), stranded = site_with(s, svc, OBSTACLE_STRANDED);
    char slot[NAME_MAX_BYTES];

    if (svc->partner.site == SITE_NONE && rejoins != SITE_NONE) {
        text_add(out->summary, sizeof out->summary, "%s is still being made its standby", state_site_name(s, rejoins));
        if (checkpoint != NULL && !run_ended(checkpoint))
            text_add(out->summary, sizeof out->summary, ", which needs the checkpoint under way at %s",
                     state_site_name(s, svc->primary));
        api_way_out(out, "wait until it streams (docs/rejoin.md)");
        return;
    }
    if (svc->partner.site == SITE_NONE && stranded != SITE_NONE) {
        text_add(out->summary, sizeof out->summary, "%s could not be made its standby", state_site_name(s, stranded));
        api_way_out(out, "correct what event=rejoin_failed names in coordd's log at %s", state_site_name(s, stranded));
        return;
    }
    if (svc->partner.site == SITE_NONE) {
        node_id shut_out = shut_out_node(s, svc);

        text_add(out->summary, sizeof out->summary, "no standby follows it");
        if (shut_out != 0)
            api_way_out(out, "check the network from %s to PostgreSQL at %s", state_node_name(s, shut_out),
                        state_site_name(s, svc->primary));
        else
            api_way_out(out, "start a standby and its coordd");
        return;
    }
    partner_slot(s, svc->partner.site, slot);
    text_add(out->summary, sizeof out->summary, "%s does not confirm its writes", partner);
    if (svc->partner.in_sync && standby_receives(s, svc, svc->partner.site))
        api_way_out(
            out,
            "it streams, but is behind: wait if much was written at once; else check the network and the disk at %s",
            partner);
    else
        api_way_out(out, "check that %s streams from the slot %s (docs/replication.md)", partner, slot);
}

void api_judge_partner(const struct state *s, const struct service *svc, const struct api_promises *promises,
                       struct api_judgement *out)
{
    const char *primary = state_site_name(s, svc->primary);

    if (!lease_live(&svc->lease) || verdict_accuses_primary(svc) || (out->health == API_CRITICAL && !out->only_a_step))
        return; /* there is worse news */
    if (promises->leaderless && promises->serving == SERVING_NOT_KNOWN)
        return; /* the standby may have come back since this node last heard of it */
    if (partner_blocks(svc) && !svc->lease.enforcement.enforcing) {
        api_say(out, API_CRITICAL,
                "primary %s does not enforce its lease, and may acknowledge writes without a standby although "
                "replication is sync",
                primary);
        api_way_out(out, "coordctl status at node %s, which knows whether the glass is broken",
                    state_node_name(s, svc->lease.holder));
    } else if (partner_blocks(svc)) {
        api_say(out, API_CRITICAL, "primary %s acknowledges nothing: replication is sync, and ", primary);
        say_what_is_missing(s, svc, out);
        text_add(out->way_out, sizeof out->way_out, "; to write without a standby, ");
        if (svc->operation.state == OPERATION_PREPARING) /* the services file cannot be changed meanwhile */
            text_add(out->way_out, sizeof out->way_out, "coordctl abort %" PRIu64 ", then ", svc->operation.id);
        text_add(out->way_out, sizeof out->way_out, "set replication: sync_degradable and coordctl apply");
    } else if (partner_lost_unnoticed(s, svc)) {
        api_say(out, API_CRITICAL,
                "primary %s acknowledges nothing: its standby %s does not stream, and the leader does not reach its "
                "coordinator",
                primary, state_site_name(s, svc->partner.site));
        api_way_out(
            out,
            "make PostgreSQL at %s stream; or give the lead to a node that reaches %s: coordctl members transfer NODE",
            state_site_name(s, svc->partner.site), state_node_name(s, svc->lease.holder));
    } else if (api_judge_standby_names(promises, out)) {
        return;
    } else if (verdict_commits_wait(s, svc) && (svc->outage.lasts || !partner_wanted(svc))) {
        api_say(out, API_CRITICAL,
                "commits hang at primary %s: no standby in its synchronous_standby_names is connected", primary);
        api_way_out(out,
                    "start that standby; if coord has made the setting, coordctl status at node %s says why it stays",
                    state_node_name(s, svc->lease.holder));
    } else if (out->health == API_OK && partner_wanted(svc) && !svc->partner.in_sync) {
        api_say(out, API_WARNING, "primary %s is asynchronous, so a failover may lose writes: ", primary);
        say_what_is_missing(s, svc, out);
    }
}

bool api_resume_stops_writes(const struct state *s, const struct service *svc)
{
    for (unsigned i = 0; i < svc->config.site_count; i++)
        if (svc->config.sites[i].site != svc->primary && standby_receives(s, svc, svc->config.sites[i].site))
            return false;
    return svc->config.replication == REPLICATION_SYNC && svc->config.mode != MODE_SHADOW;
}

/* SITE_NONE: there is none. */
static site_id standby_from_before_restore(const struct service *svc)
{
    for (unsigned i = 0; i < svc->config.site_count; i++)
        if (standby_predates_restore(svc, svc->config.sites[i].site))
            return svc->config.sites[i].site;
    return SITE_NONE;
}

void api_way_to_resume(const struct state *s, const struct service *svc, int64_t now_ms, struct api_judgement *out)
{
    bool stops_writes = api_resume_stops_writes(s, svc);
    site_id old = standby_from_before_restore(svc);
    char span[TEXT_SPAN_MAX_BYTES];

    if (stops_writes && svc->paused && svc->paused_until_ms > now_ms)
        api_way_out(out,
                    "the pause ends in %s, and sync then stops all writes: make a standby stream, or keep the pause "
                    "with coordctl pause %s (without --for)",
                    text_span(span, svc->paused_until_ms - now_ms), svc->config.name);
    else if (svc->armed && svc->paused && old != SITE_NONE)
        api_way_out(out,
                    "%s may hold the history from before the restore: rescue what you need, and make a new copy there "
                    "(docs/runbook.md); then coordctl resume %s",
                    state_site_name(s, old), svc->config.name);
    else
        api_way_out(out, "%scoordctl %s %s",
                    stops_writes                ? "first make a standby stream, or sync would stop all writes; then "
                    : svc->armed && svc->paused ? "when the work that needed the pause is done, "
                                                : "",
                    svc->armed ? "resume" : "arm", svc->config.name);
}
