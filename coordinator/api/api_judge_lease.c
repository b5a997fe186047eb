/* What status says of a primary that has no lease or cannot use it, and how it gets one. */
#include "api/api_internal.h"

#include <inttypes.h>

#include "base/text.h"
#include "core/first_lease.h"
#include "core/outage.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/rival.h"
#include "core/standby.h"
#include "core/verdict.h"

#define REFUSED_MS_MIN 3000 /* a lease that was just granted opens its guard a moment later */
#define COMPARE_SERVERS "compare all servers, as \"If the recovered log lacks a move\" in docs/members.md says"

/* Then no pause must be advised: it opens the server at the primary's site, whatever that holds. */
static bool is_another_copy(enum obstacle obstacle)
{
    return obstacle == OBSTACLE_LACKS || obstacle == OBSTACLE_DATABASE;
}

/* A removal or a recovery may have left the site without a member, and no coordd there could get the lease. */
void api_way_to_lease(const struct state *s, site_id site, struct api_judgement *out)
{
    if (state_site_node(s, site) == 0)
        api_way_out(out, "%s has no coordinator: coordctl members add one there", state_site_name(s, site));
    else if (!state_heard(s, state_site_node(s, site)))
        api_way_out(out, "start coordd, or open its port, at %s; PostgreSQL must run there, too",
                    state_site_name(s, site));
    else
        api_way_out(out, "check that PostgreSQL and coordd run at %s (journalctl -u coordd)", state_site_name(s, site));
}

const char *api_repair_of_silence(const struct state *s, const struct service *svc)
{
    node_id node = state_site_node(s, svc->primary);

    if (state_heard(s, svc->lease.holder))
        return "correct guard_socket, or restart PostgreSQL with lease_guard, at ";
    if (node == 0)
        return "coordctl members add a coordinator at ";
    return state_member_slot(s, svc->lease.holder) < 0 && state_heard(s, node)
               ? "if the lease does not come, read the log of the new coordd at "
               : "start coordd, or open its port, at ";
}

/* A guard that a pause has opened stays open until its node closes it. An operator who reads "nothing is written" may vouch for the fence. */
static const char *writes_without_lease(const struct service *svc)
{
    if (service_vetoed(svc))
        return "a write without a lease was seen";
    return svc->lease.enforcement.enforcing ? "nothing is written" : "writes have stopped, or go on without a lease";
}

/* A promotion is no way out: the service's real server may be open under the other service's lease. */
static void judge_doubt(const struct state *s, const struct service *svc, enum obstacle obstacle,
                        struct api_judgement *out)
{
    const char *primary = state_site_name(s, svc->primary);

    if (lease_live(&svc->lease))
        api_say(out, API_WARNING, "no automatic failover from %s is possible: %s", primary, obstacle_why(obstacle));
    else
        api_say(out, API_CRITICAL, "primary %s gets no lease: %s", primary, obstacle_why(obstacle));
    api_way_out(
        out,
        "compare the entries under local: at %s with host and port in the services file; correct the wrong one, "
        "then restart coordd or coordctl apply",
        primary);
}

/* The advice for a standby, to remove the target, would replay past it. And every other site holds what the restore is meant to undo. */
static void judge_restore(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    api_say(out, API_CRITICAL, "primary %s takes no writes: it is being restored to a recovery_target",
            state_site_name(s, svc->primary));
    api_way_out(out, "when its data are right, SELECT pg_wal_replay_resume() there; then see docs/runbook.md, "
                     "\"Restoring the primary\"");
}

bool api_judge_server(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const struct opinion *own = service_own_opinion(s, svc, svc->primary);
    enum obstacle obstacle = own->obstacle;

    if (obstacle == OBSTACLE_TARGET && !service_enforced(svc)) {
        judge_restore(s, svc, out);
        return true;
    }
    if ((lease_live(&svc->lease) && !obstacle_is_doubt(obstacle)) || obstacle == OBSTACLE_NONE ||
        obstacle == OBSTACLE_UNKNOWN || own->word == OPINION_FAILED || verdict_is_silence(&svc->views[svc->primary]))
        return false;
    if (obstacle_is_doubt(obstacle)) {
        judge_doubt(s, svc, obstacle, out);
        return true;
    }
    if (obstacle == OBSTACLE_LACKS && rival_may_be_forgotten(s, svc) &&
        service_own_opinion(s, svc, svc->primary)->later_timeline != 0) {
        api_say(out, API_CRITICAL, "%s: %s is on a later timeline than the recovered log knows",
                writes_without_lease(svc), state_site_name(s, svc->primary));
        api_way_out(out, COMPARE_SERVERS);
        return true;
    }
    api_say(out, API_CRITICAL, "%s: %s", writes_without_lease(svc),
            phrase_say(service_obstacle_phrase(s, svc, svc->primary, obstacle)).text);
    api_way_out(out, "%scoordctl promote SITE -s %s",
                obstacle == OBSTACLE_OPEN || obstacle == OBSTACLE_GLASS_FILE || obstacle == OBSTACLE_NO_SOCKET
                    ? "do that; or, to accept a loss: "
                    : "",
                svc->config.name);
    if (is_another_copy(obstacle))
        text_add(
            out->way_out, sizeof out->way_out,
            "; or, to give up what the server there lacks, follow \"Going on with an older copy\" in docs/runbook.md. "
            "Do not pause yet: a pause accepts that server's data");
    return true;
}

bool api_lease_awaits_guest(const struct state *s, const struct service *svc)
{
    const struct opinion *own = service_own_opinion(s, svc, svc->primary);

    return promotion_holder_may_wake(svc, svc->views[svc->primary].executor) &&
           !service_site_lost(s, svc, svc->primary) && own->role == ROLE_PRIMARY && own->obstacle == OBSTACLE_NONE;
}

void api_judge_guest(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    api_say(
        out, API_CRITICAL,
        "nothing is written: %s at %s gets no lease, because the server that held the last one may be a paused guest",
        state_node_name(s, svc->views[svc->primary].executor), state_site_name(s, svc->primary));
    api_way_out(
        out,
        "make sure that the earlier server has stopped, then coordctl pause %s, wait until status shows a live lease, "
        "and coordctl resume %s",
        svc->config.name, svc->config.name);
}

void api_judge_ended_lease(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const struct site_view *view = &svc->views[svc->primary];
    const char *primary = state_site_name(s, svc->primary);
    /* A lease from before a recovery passes to another node without a proof (core/fsm_lease.c). */
    bool needs_proof = lease_ended(&svc->lease) && !service_lease_predates_recovery(s, svc);

    if (needs_proof && service_promises_may_run(svc) && view->executor != svc->lease.holder &&
        state_promiser_heard(s, svc) == 0) {
        api_say(out, API_CRITICAL,
                "the lease of %s (epoch %" PRIu64
                ") is %s and the node that held it was replaced. The old server may still be open on the promises of "
                "other nodes, and no node that could rule this out is in contact",
                primary, svc->lease.epoch, lease_state_word(svc->lease.state));
        api_way_out(
            out,
            "start the coordinator that held the lease, or switch its server off and coordctl promote SITE -s %s, then "
            "coordctl approve ID --fenced",
            svc->config.name);
    } else if (needs_proof && !service_promises_may_run(svc) && service_holder_unproven(svc, view->executor)) {
        api_say(out, API_CRITICAL,
                "%s: the lease of %s (epoch %" PRIu64
                ") is %s, the node that held it was replaced, and nothing proves that its server is closed",
                writes_without_lease(svc), primary, svc->lease.epoch, lease_state_word(svc->lease.state));
        api_way_out(out,
                    "make sure that no other server of %s takes writes, then coordctl pause %s, wait until status "
                    "shows a live lease, and coordctl resume %s",
                    primary, svc->config.name, svc->config.name);
    } else {
        api_say(out, API_CRITICAL, "%s: the lease of %s (epoch %" PRIu64 ") is %s, and no new one is granted yet",
                writes_without_lease(svc), primary, svc->lease.epoch, lease_state_word(svc->lease.state));
        api_way_to_lease(s, svc->primary, out);
        if (service_forgotten_lease_may_run(s, svc) && service_site_heard(s, svc, svc->primary))
            api_way_out(out, "wait%s: any lease from before the recovery runs out first, within %" PRIu32 " s",
                        svc->paused ? ", and do not resume yet" : "", (svc->lease.ttl_ms + 999) / 1000);
        if (service_server_unproven(s, svc))
            text_add(
                out->way_out, sizeof out->way_out,
                "; if its data directory was replaced: make sure that the old server has stopped, coordctl pause %s, "
                "wait until status shows a live lease, coordctl resume %s",
                svc->config.name, svc->config.name);
    }
}

static void judge_first_rival(const struct state *s, const struct service *svc, site_id rival,
                              struct api_judgement *out)
{
    const char *site = state_site_name(s, svc->config.primary), *other = state_site_name(s, rival);

    if (service_own_opinion(s, svc, svc->config.primary)->role == ROLE_STANDBY) {
        api_say(out, API_CRITICAL,
                "the services file calls %s the primary, but its server is a standby, and the server at %s is not",
                site, other);
        api_way_out(out, "write `primary: %s` in the services file, and apply it", other);
        return;
    }
    api_say(out, API_CRITICAL,
            "the services file calls %s the primary, but %s is no standby: each may have writes that the other lacks",
            site, other);
    api_way_out(out,
                "keep the server that your clients write to; after a failover that is the one with the higher "
                "timeline. Stop the other, copy its data directory away, and make it a standby by hand%s. Correct "
                "`primary` and apply",
                svc->config.site_count > 2 ? ", or take it out of `sites`" : "");
}

/* A server that has loaded lease_guard is closed until its node opens it, in shadow too. */
static void judge_first_unheard(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const char *site = state_site_name(s, svc->config.primary);

    api_say(out, API_WARNING,
            "not guarded yet: %s has no coordinator in contact. If its PostgreSQL has started with lease_guard "
            "meanwhile, it refuses writes",
            site);
    api_way_out(out, "start coordd at %s; its node file must list %s under `local`", site, svc->config.name);
}

static void judge_first_doubt(const struct state *s, const struct service *svc, enum obstacle obstacle,
                              struct api_judgement *out)
{
    const char *site = state_site_name(s, svc->config.primary);

    api_say(out, service_enforced(svc) ? API_CRITICAL : API_WARNING, "%s gets no first lease: %s", site,
            obstacle_why(obstacle));
    api_way_out(out, "%s", phrase_say(phrase_of_obstacle(obstacle, site)).text);
    if (service_enforced(svc))
        text_add(out->way_out, sizeof out->way_out,
                 "; if that server really is this service's primary, coordctl pause %s lets it write without a lease",
                 svc->config.name);
}

void api_judge_unguarded(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const char *site = state_site_name(s, svc->config.primary);
    enum obstacle obstacle = service_own_opinion(s, svc, svc->config.primary)->obstacle;
    site_id standby = first_lease_awaited(s, svc, &svc->config), rival = first_lease_rival(s, svc, &svc->config);

    if (rival != SITE_NONE) {
        judge_first_rival(s, svc, rival, out);
        return;
    }
    if (obstacle == OBSTACLE_NONE && standby != SITE_NONE) {
        api_say(out, service_enforced(svc) ? API_CRITICAL : API_WARNING,
                "%s: %s gets its first lease when %s is seen to be a standby%s",
                service_enforced(svc) ? "the configured primary is closed" : "not guarded yet", site,
                state_site_name(s, standby),
                svc->paused && svc->armed && svc->config.mode != MODE_SHADOW && !service_pause_over(svc, s->now_ms)
                    ? "; its pause cannot end before that"
                    : "");
        api_way_out(out, "start coordd and the standby at %s%s", state_site_name(s, standby),
                    svc->config.site_count > 2 ? ", or, if it has no server, take it out of the service's sites" : "");
        if (service_enforced(svc))
            text_add(out->way_out, sizeof out->way_out,
                     "; to write sooner, if %s has the newest data and no other server takes writes: coordctl pause %s",
                     site, svc->config.name);
        return;
    }
    if (!service_site_heard(s, svc, svc->config.primary)) {
        judge_first_unheard(s, svc, out);
        return;
    }
    if (obstacle_is_doubt(obstacle)) {
        judge_first_doubt(s, svc, obstacle, out);
        return;
    }
    api_say(out, API_WARNING,
            "not guarded yet: %s gets its first lease when its coordinator runs and its PostgreSQL has loaded "
            "lease_guard",
            site);
    api_way_out(out, "add lease_guard to shared_preload_libraries there and restart PostgreSQL; journalctl -u "
                     "coordd says what else is missing");
    if (obstacle == OBSTACLE_NO_SOCKET)
        api_way_out(out, "%s", phrase_say(phrase_of_obstacle(obstacle, site)).text);
}

/* The primary's own node sees a standby: an operation was aborted before pg_promote, or the server was restarted as one. A person must promote it, or another site.
 * With an obstacle the guard may be missing, and the promoted server would write without a lease. */
bool api_primary_is_a_standby(const struct state *s, const struct service *svc)
{
    const struct opinion *own = service_own_opinion(s, svc, svc->primary);
    /* The role and the last renewal may date from before a promotion; and with a wrong address the probes see another server than the guard. */
    bool confirmed = own->canary == CANARY_REFUSED && svc->lease.enforcement.holding.in_recovery;

    if (service_site_lost(s, svc, svc->primary) || own->obstacle != OBSTACLE_NONE)
        return false;
    if (outage_is_long_unusable(&svc->outage, s->now_ms) && verdict_in_recovery(s, svc))
        return true; /* whatever the probes saw when they last got in */
    return (!lease_live(&svc->lease) || confirmed) && own->role == ROLE_STANDBY;
}

void api_judge_in_recovery(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const char *primary = state_site_name(s, svc->primary);

    api_say(out, API_CRITICAL, "primary %s is still a standby and its lease is %s: nothing is written anywhere",
            primary, lease_state_word(svc->lease.state));
    api_way_out(out, "SELECT pg_promote() at %s (%s), or coordctl promote SITE -s %s", primary,
                service_enforced(svc)
                    ? "its guard opens only under a lease"
                    : "only if it has all the writes: no lease is enforced, so it takes new ones at once",
                svc->config.name);
    for (const struct site_config *at = svc->config.sites; at < svc->config.sites + svc->config.site_count; at++)
        if (rival_may_be_newer(s, svc, at->site)) {
            bool answers =
                service_site_heard(s, svc, at->site) && service_own_opinion(s, svc, at->site)->word == OPINION_UP;

            api_way_out(out,
                        "%scoordctl promote %s -s %s: that server has been promoted since, and may have newer writes",
                        answers ? "" : "once its PostgreSQL and coordd answer, ", state_site_name(s, at->site),
                        svc->config.name);
        }
}

void api_judge_glass(const struct state *s, const struct service *svc, const struct api_promises *promises,
                     struct api_judgement *out)
{
    const char *name = svc->config.name, *primary = state_site_name(s, svc->primary);

    if (promises->guard_silent) {
        api_say(out, API_CRITICAL,
                "the glass is broken at this node's PostgreSQL, which does not answer now; the primary is %s", primary);
        api_way_out(out, "remove lease_guard.break_glass from its data directory before you start it");
        return;
    }
    api_say(out, API_CRITICAL,
            "the glass is broken: this node's PostgreSQL takes writes without a lease, and nothing prevents a second "
            "primary");
    if (promises->glass_elsewhere)
        api_way_out(out,
                    "the cluster's primary is %s, so this server gets no lease. If it has the writes that you need, "
                    "keep PostgreSQL and coordd at %s off, and read \"Breaking the glass\" in docs/lease_guard.md",
                    primary, primary);
    else
        api_way_out(
            out,
            "when more than half of the coordinators run: coordctl pause %s, remove lease_guard.break_glass from "
            "PostgreSQL's data directory, restart PostgreSQL; then status says when to resume",
            name);
}

static void judge_stand_in(const struct state *s, const struct service *svc, site_id site, struct api_judgement *out)
{
    const char *rival = state_site_name(s, site), *primary = state_site_name(s, svc->primary), *name = svc->config.name;

    if (svc->views[site].forgotten_epoch > svc->lease.epoch) {
        api_say(out, API_CRITICAL,
                "the cluster has forgotten a move to %s (was a node's directory restored?): the old primary %s gets no "
                "lease until you choose between them",
                rival, primary);
        api_way_out(out, "follow \"If a restored node has made a majority\" in docs/disk.md");
        return;
    }
    api_say(out, API_CRITICAL,
            "%s %s writes without a lease, but the cluster's primary is %s, which gets no lease until you choose "
            "between them",
            rival, rival_is_open(s, svc, site) ? "takes" : "may have taken", primary);
    api_way_out(out, "to keep %s: %sfollow \"Breaking the glass\" in docs/lease_guard.md; ", rival,
                service_site_heard(s, svc, site) ? ""
                : state_site_node(s, site) != 0  ? "start its coordd, and "
                                                 : "coordctl members add a node there, and ");
    if (is_another_copy(service_own_opinion(s, svc, svc->primary)->obstacle))
        text_add(out->way_out, sizeof out->way_out, "do not give %s up: %s has an older copy or another database",
                 rival, primary);
    else
        text_add(out->way_out, sizeof out->way_out,
                 "to lose the writes of %s instead: stop its PostgreSQL, remove its lease_guard.break_glass, coordctl "
                 "pause %s; then status says when to resume",
                 rival, name);
}

bool api_move_is_doubted(const struct state *s, const struct service *svc)
{
    return svc->operation.state == OPERATION_PROMOTED && rival_may_be_forgotten(s, svc) &&
           rival_besides(svc, SITE_NONE) != SITE_NONE;
}

static void judge_forgotten_move(const struct state *s, const struct service *svc, site_id site,
                                 struct api_judgement *out)
{
    api_say(out, API_CRITICAL,
            "%s is no standby, so the recovered log may lack a move to that site. In that log the primary is %s, %s",
            state_site_name(s, site), state_site_name(s, svc->primary),
            rival_stand_in(svc) != SITE_NONE ? "which gets no lease until you choose a server"
                                             : "and both may take writes");
    api_way_out(out, COMPARE_SERVERS);
}

static void judge_unclosed(const struct state *s, const struct service *svc, site_id site, struct api_judgement *out)
{
    api_say(out, API_CRITICAL,
            "there may be two primaries: %s was said to be off, but its server runs, and needed no lease",
            state_site_name(s, site));
    api_way_out(out, "stop PostgreSQL at %s now, and copy its data directory away: it may have writes that %s lacks",
                state_site_name(s, site), state_site_name(s, svc->primary));
}

/* The rival that status speaks of first: one that is open, else one of which nothing is known. SITE_NONE: there is no rival. */
static site_id worst_rival(const struct state *s, const struct service *svc)
{
    site_id open = rival_open_besides(s, svc, SITE_NONE);

    for (site_id site = 0; open == SITE_NONE && site < SITES_MAX; site++)
        if (svc->views[site].rival && !service_site_heard(s, svc, site))
            return site;
    return open != SITE_NONE ? open : rival_besides(svc, SITE_NONE);
}

/* Appends " and NAME" for each rival but `named`. */
static void add_other_rivals(const struct state *s, const struct service *svc, site_id named, char *out,
                             size_t capacity_bytes)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].rival && site != named)
            text_add(out, capacity_bytes, " and %s", state_site_name(s, site));
}

/* The primary does not serve, and the node of `site`, the worst rival, is heard. */
static void advise_choice(const struct state *s, const struct service *svc, site_id site, bool standby,
                          struct api_judgement *out)
{
    const char *rival = state_site_name(s, site), *primary = state_site_name(s, svc->primary);

    api_way_out(out,
                "if %s has the writes that you need, keep PostgreSQL and coordd at %s off, and follow \"Breaking the "
                "glass\" in docs/lease_guard.md; ",
                rival, primary);
    if (is_another_copy(service_own_opinion(s, svc, svc->primary)->obstacle)) {
        text_add(out->way_out, sizeof out->way_out, "%s has an older copy or another database", primary);
        return;
    }
    text_add(out->way_out, sizeof out->way_out, "else stop PostgreSQL at %s", rival);
    add_other_rivals(s, svc, site, out->way_out, sizeof out->way_out);
    text_add(out->way_out, sizeof out->way_out, " before you start or promote another");
    if (standby)
        text_add(
            out->way_out, sizeof out->way_out,
            "; then, only if %s has every write that you need (it may be an older copy): SELECT pg_promote() there",
            primary);
}

static void advise_unheard(const struct state *s, const struct service *svc, site_id site, struct api_judgement *out)
{
    api_way_out(out, "start coordd at %s; if its server is lost for good, %sstart %s, or coordctl promote SITE -s %s",
                state_site_name(s, site),
                rival_besides(svc, site) != SITE_NONE ? "stop the others that you do not keep, and only then " : "",
                state_site_name(s, svc->primary), svc->config.name);
}

bool api_judge_rival(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    site_id site = worst_rival(s, svc);
    const char *rival = state_site_name(s, site), *primary = state_site_name(s, svc->primary);
    enum verdict verdict = svc->views[svc->primary].verdict;
    bool open = rival_is_open(s, svc, site), serves = lease_live(&svc->lease) && verdict == VERDICT_UP;
    /* A promotion by hand is advised only when each rival's node is heard, and does not find it open. */
    bool standby = !serves && !open && service_site_heard(s, svc, site) && api_primary_is_a_standby(s, svc);

    if (site != SITE_NONE && (rival_may_be_forgotten(s, svc) || rival_is_orphaned(s, svc, site))) {
        judge_forgotten_move(s, svc, site, out);
        return true;
    }
    if (rival_stand_in(svc) != SITE_NONE) {
        judge_stand_in(s, svc, rival_stand_in(svc), out);
        return true;
    }
    if (site == SITE_NONE || (serves && !open))
        return false;
    if (rival_is_unclosed(s, svc, site)) {
        judge_unclosed(s, svc, site, out);
        return true;
    }
    api_say(out, API_CRITICAL, "%s %s writes without a lease, but the cluster's primary is %s, which is %s%s", rival,
            open ? "takes" : "may have taken", primary, standby ? "still a standby" : verdict_word(verdict),
            serves ? ": there may be two primaries" : "");
    if (rival_besides(svc, site) != SITE_NONE) {
        text_add(out->summary, sizeof out->summary, "; compare the servers at %s", rival);
        add_other_rivals(s, svc, site, out->summary, sizeof out->summary);
        text_add(out->summary, sizeof out->summary, ": each may have writes of its own");
    }
    if (serves)
        api_way_out(
            out,
            "each server may have writes that the other lacks. Stop PostgreSQL at %s, copy its data directory away, "
            "and only then start it with lease_guard and without lease_guard.break_glass, because coord may make it a "
            "standby at once",
            rival);
    else if (service_site_heard(s, svc, site))
        advise_choice(s, svc, site, standby, out);
    else
        advise_unheard(s, svc, site, out);
    return true;
}

/* The node beside a standby is back, but the node that stood in for it stays the executor: no other could hand the holder's renewals on (core/leader.c). */
static bool keeps_a_node_out(const struct state *s, const struct service *svc)
{
    for (unsigned i = 0; i < svc->config.site_count; i++)
        if (state_heard(s, service_absent_node(s, svc, svc->config.sites[i].site)))
            return verdict_renews_unheard(s, svc);
    return false;
}

void api_judge_unheard_holder(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const char *holder = state_node_name(s, svc->lease.holder), *primary = state_site_name(s, svc->primary);

    if (verdict_fails_unheard(s, svc))
        api_say(out, API_CRITICAL,
                "primary %s fails, say the other sites, and is not replaced: its lease lives, and the leader does not "
                "reach %s",
                primary, holder);
    else if (out->health == API_WARNING && keeps_a_node_out(s, svc))
        text_add(out->summary, sizeof out->summary, "; that node is back, but waits while the leader does not reach %s",
                 holder);
    else if (out->health != API_OK || state_heard(s, svc->lease.holder))
        return;
    else if (plan_failover_needs_holder(s, svc))
        api_say(
            out, API_WARNING,
            "primary %s; if its PostgreSQL fails, the failover needs a person: another service needs the machine, and "
            "the leader does not reach %s, which would have to stop the server",
            primary, holder);
    else if (verdict_renews_unheard(s, svc))
        api_say(out, API_WARNING,
                "primary %s; if its PostgreSQL hangs, no failover follows: the leader does not reach %s", primary,
                holder);
    else
        return;
    api_way_out(out, "mend the network; or give the lead to a node that reaches %s: coordctl members transfer NODE",
                holder);
}

bool api_judge_withheld(const struct state *s, const struct service *svc, const struct api_promises *promises,
                        struct api_judgement *out)
{
    if (!promises->bypass_withheld)
        return false;
    api_say(out, API_CRITICAL,
            "PostgreSQL at %s refuses writes until this node has news from a leader: another site may be the primary "
            "by now",
            state_site_name(s, svc->primary));
    api_way_out(out, "run coordctl status at another site, or start coordinators until a majority runs; only if no "
                     "other site is the primary: docs/lease_guard.md, Breaking the glass");
    return true;
}

/* Without enforcement the guard needs no lease, and people may have stopped the writes themselves. Then only a write that the guard refuses counts. */
static bool is_refused(const struct service *svc, const struct api_promises *promises)
{
    bool lasts = promises->refused_ms >= REFUSED_MS_MIN;

    if (service_enforced(svc))
        return lasts || promises->refused[0] != '\0';
    return lasts && promises->refused_why == NULL && svc->lease.enforcement.known_index >= svc->enforced_index;
}

bool api_judge_refusal(const struct state *s, const struct service *svc, const struct api_promises *promises,
                       struct api_judgement *out)
{
    const char *primary = state_site_name(s, svc->primary);
    bool epoch = text_equal(promises->refused, "epoch") || text_equal(promises->refused, "closed");

    if (!lease_live(&svc->lease) || !is_refused(svc, promises))
        return false;
    if (epoch) {
        api_say(out, API_CRITICAL,
                "PostgreSQL of %s refuses all writes: its lease_guard knows a later epoch than %" PRIu64
                ", from another cluster or from before a restore (docs/disk.md)",
                primary, svc->lease.epoch);
        /* A restart makes the guard forget that epoch, which may be that of a move. */
        api_way_out(out, "make sure that every other server is a standby; then restart PostgreSQL at %s", primary);
    } else if (promises->refused_why != NULL) {
        api_say(out, API_CRITICAL, "PostgreSQL of %s refuses all writes, for %" PRId64 " s: %s", primary,
                promises->refused_ms / 1000, promises->refused_why);
        api_way_out(out, "correct that at %s: docs/runbook.md, \"refuses all writes\"", primary);
    } else {
        api_say(out, API_CRITICAL,
                "PostgreSQL of %s refuses all writes, for %" PRId64 " s, though its lease is live%s%s", primary,
                promises->refused_ms / 1000, promises->refused[0] != '\0' ? ": lease_guard says " : "",
                promises->refused);
        if (state_heard(s, svc->lease.holder))
            api_way_out(out,
                        "coordctl status at node %s, or PostgreSQL's log, shows the reason; or restart PostgreSQL, if "
                        "every other server is a standby",
                        state_node_name(s, svc->lease.holder));
        else /* the log still counts a ttl that was longer */
            api_way_to_lease(s, svc->primary, out);
    }
    return true;
}
