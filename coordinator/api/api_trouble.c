/* What is wrong with this node itself: its certificate, disk, keys, programs and secrets. Every other node's status shows the first of these warnings too,
 * since a person asks one node, and seldom the standby's. */
#include "api/api_internal.h"

#include "action/action.h"
#include "base/text.h"
#include "core/rejoin.h"
#include "core/standby.h"
#include "io/clock.h"

#include <inttypes.h>
#include <string.h>

#define DEGRADED_MS_MIN 10000 /* after a restart or a move, the nodes see the primary well one after the other */

struct api_judgement api_judge_certificates(const struct api_node *node)
{
    char summary[TLS_EXPIRY_TEXT_MAX_BYTES] = "", way_out[TLS_EXPIRY_TEXT_MAX_BYTES] = "";
    int64_t now_s = clock_wall_ms() / 1000; /* TLS goes by this host's clock */
    enum tls_expiry expiry = node->tls ? tls_expiry_say(&node->validity, now_s, summary, way_out) : TLS_EXPIRY_FAR;
    enum api_health health = expiry == TLS_EXPIRY_FAR ? API_OK : expiry == TLS_EXPIRY_NOW ? API_CRITICAL : API_WARNING;
    struct api_judgement out;

    api_say(&out, health, "%s", node->tls ? summary : "none: the nodes talk in plain TCP");
    api_way_out(&out, "%s", way_out);
    if (node->tls_error != NULL && node->tls_error[0] != '\0' && health != API_CRITICAL) {
        api_say(&out, API_WARNING,
                "the new certificate cannot be used: the old one is in force, and coordd would not work after a "
                "restart%s: %s",
                node->distrusted != NULL ? ". It lacks a peer's authority, so restart no node" : "", node->tls_error);
        api_way_out(&out, "install the files that coordctl pki node makes, owned by coordd's account; coordd reads "
                          "them within a minute. Logins to PostgreSQL use the authority's file as it is now");
    } else if (node->distrusted != NULL && health != API_CRITICAL) {
        api_say(&out, API_WARNING,
                "this node's tls.authority lacks the authority of %s's certificate, so the two cannot connect again",
                node->distrusted);
        api_way_out(&out,
                    "before you restart a node, add that authority to the file, or give %s another certificate "
                    "(docs/certificates.md)",
                    node->distrusted);
    }
    return out;
}

struct api_judgement api_judge_disk(const struct api_node *node)
{
    struct api_judgement out = { .health = API_OK };

    if (node->space.read_only) {
        api_say(&out, API_CRITICAL,
                "coordd cannot make files in %s: a vote, or the promotion of a standby here, may fail", node->data_dir);
        api_way_out(&out, "make that directory and all in it writable for coordd's account");
        return out;
    }
    if (node->space.level == SPACE_ENOUGH)
        return out;
    api_say(&out, node->space.level == SPACE_SHORT ? API_CRITICAL : API_WARNING,
            "%" PRIu64 " MiB free on the disk of %s: %s", node->space.free_bytes >> 20, node->data_dir,
            node->space.level == SPACE_SHORT ? "this node would not start again" : "a full disk ends this node");
    api_way_out(&out, "make room there: at least %llu MiB", SPACE_ALARM_BYTES >> 20);
    return out;
}

struct api_judgement api_judge_identity(const struct aws_look *look)
{
    bool none = look->who[0] == '\0', over = look->expires_s != 0 && look->expires_s <= clock_wall_ms() / 1000;
    struct api_judgement out = { .health = API_OK };

    if (look->error[0] == '\0' && !over)
        return out; /* none and no error: they are being fetched for the first time */
    api_say(&out, API_WARNING, "%s: %s",
            none   ? "this host has no keys for Amazon's services, so it cannot change Route 53 records"
            : over ? "this host's keys for Amazon's services have ended, and may be refused"
                   : "this host's keys for Amazon's services cannot be renewed",
            look->error[0] != '\0' ? look->error : "their source gives no newer ones, or this host's clock is fast");
    api_way_out(&out, "fix the cause named here; coordd tries again within 2 minutes (docs/route53.md, The keys)");
    return out;
}

bool api_judge_standby_names(const struct api_promises *promises, struct api_judgement *out)
{
    if (promises->standby_names == NULL || promises->standby_names[0] == '\0')
        return false;
    api_say(out, API_CRITICAL, "writes may hang: synchronous_standby_names cannot be set: %s", promises->standby_names);
    api_way_out(out, "correct the primary's settings, or give coord_local the rights of examples/setup.sql");
    return true;
}

struct lacks {
    const struct state *s;
    const char *only; /* the one service that is asked about; NULL: all */
    unsigned count;
    struct api_judgement first;
    bool services[SERVICES_MAX]; /* those that lack something */
};

static void on_lack(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    struct lacks *found = ctx;

    if (found->only != NULL && !text_equal(service->name, found->only))
        return;
    found->services[state_service(found->s, service->name)] = true;
    if (found->count++ > 0)
        return;
    if (found->only != NULL)
        api_say(&found->first, API_WARNING, "%s", lack->what);
    else
        api_say(&found->first, API_WARNING, "service %s: %s", service->name, lack->what);
    api_way_out(&found->first, "%s", lack->fix);
}

/* Every service's ttl was checked against the cluster's election timeout, and nodes that differ in it depose each other. */
static bool timing_differs(const struct state *s, const struct api_node *node, struct allowed_lack *lack)
{
    enum timing_profile profile = timing_profile_of_election(s->election_ms);

    if (node->election_ms == 0 || node->election_ms == s->election_ms)
        return false;
    text_set(lack->what, sizeof lack->what,
             "this node's timing is not the cluster's, so a lease may end for want of a leader");
    text_set(lack->fix, sizeof lack->fix, "write timing: %s in %s, and restart coordd", timing_profile_word(profile),
             node->allowed->file);
    return true;
}

/* The log gives this node the work of one site, and the node looks after the server of another. */
static bool site_differs(const struct state *s, const struct api_node *node, struct allowed_lack *lack)
{
    int slot = state_member_slot(s, node->id);

    if (slot < 0 || text_equal(node->site, state_site_name(s, s->members[slot].site)))
        return false;
    text_set(lack->what, sizeof lack->what, "this node is a member at %s, and its file says site: %s",
             state_site_name(s, s->members[slot].site), node->site);
    text_set(lack->fix, sizeof lack->fix, "correct %s and restart coordd, or add the node anew at the right site",
             node->allowed->file);
    return true;
}

/* Its advice would name another node, such as the one to remove after a quarantine. */
static bool name_differs(const struct state *s, const struct api_node *node, struct allowed_lack *lack)
{
    if (state_member_slot(s, node->id) < 0 || text_equal(node->name, state_node_name(s, node->id)))
        return false;
    text_set(lack->what, sizeof lack->what, "this node is the member %s, and its file says node: %s",
             state_node_name(s, node->id), node->name);
    text_set(lack->fix, sizeof lack->fix, "correct %s and restart coordd", node->allowed->file);
    return true;
}

/* Raft and every proof assume that each node exists once (docs/safety.md, Limits). */
static bool member_is_doubled(const struct state *s, const struct api_node *node, struct allowed_lack *lack)
{
    if (node->doubled == 0)
        return false;
    text_set(lack->what, sizeof lack->what,
             "two processes connect as node %s, or something keeps resetting its connections",
             state_node_name(s, node->doubled));
    text_set(lack->fix, sizeof lack->fix,
             "if a copy of that node's machine runs, switch the copy off: it can make two primaries; else look at "
             "firewalls");
    return true;
}

/* Adds everything that would keep a step from working at this host. */
static void find_lacks(const struct api_node *node, struct lacks *found)
{
    const struct state *s = found->s;
    struct allowed_lack difference;
    bool differs = member_is_doubled(s, node, &difference) || site_differs(s, node, &difference) ||
                   name_differs(s, node, &difference) || timing_differs(s, node, &difference);

    for (unsigned i = 0; i < s->service_end; i++) {
        if (!s->services[i].present || (found->only != NULL && !text_equal(s->services[i].config.name, found->only)))
            continue;
        if (differs && found->count == 0) /* it is said once, and concerns every service */
            on_lack(found, &s->services[i].config, &difference);
        found->services[i] = differs;
        actions_lack(&s->services[i].config, action_site_names(s), state_site(s, node->site), node->allowed, on_lack,
                     found);
    }
    if (node->machines != NULL)
        machines_lack(node->machines, on_lack, found);
    if (node->checks != NULL)
        checks_lack(node->checks, false, on_lack, found);
}

unsigned api_judge_missing(const struct state *s, const struct api_node *node, struct api_judgement *out)
{
    struct lacks found = { .s = s };

    find_lacks(node, &found);
    *out = found.first;
    if (found.count > 1)
        text_add(out->summary, sizeof out->summary, " (and %u more: event=not_listed or check_failed in its log)",
                 found.count - 1);
    return found.count;
}

/* The first that is not well of: the worse of certificates and disk, `lack`, the identities for Amazon's services. */
static struct api_judgement judge_host(const struct api_node *node, struct api_judgement lack)
{
    struct api_judgement out = api_judge_certificates(node), disk = api_judge_disk(node);
    struct aws_look look;

    if (disk.health > out.health)
        out = disk;
    if (out.health == API_OK)
        out = lack;
    for (unsigned i = 0; out.health == API_OK && node->aws != NULL && aws_look(node->aws, i, &look); i++)
        out = api_judge_identity(&look);
    return out;
}

/* A check tests the steps only at its target. But a scheduled move runs them at the primary's site too, on its way home. */
static bool is_way_home(const struct state *s, const char *service, node_id self)
{
    service_id id = state_service(s, service);
    const struct service *svc = id != SERVICE_NONE ? &s->services[id] : NULL;

    return svc != NULL && svc->lease.holder == self && schedule_move_is_due(svc, svc->operation.started_ms);
}

void api_host_finding(const struct api *api, const char *service, char *out, size_t capacity_bytes)
{
    struct lacks found = { .s = api_state(api), .only = service };
    struct api_node node = api_self(api);
    struct api_judgement host;

    /* The drill checks each step anew, so an older result must not count a second time. But some checks find more than the drill. */
    if (node.checks != NULL)
        checks_lack(node.checks, !is_way_home(found.s, service, node.id), on_lack, &found);
    node.checks = NULL;
    node.doubled = 0; /* a bad link can look the same for a minute, and a finding may switch the failover off */
    find_lacks(&node, &found);
    host = judge_host(&node, found.first);
    out[0] = '\0';
    if (host.health != API_OK)
        text_set(out, capacity_bytes, "%s; %s", host.summary, host.way_out);
}

/* The first text stays. */
static void take(struct api_trouble *out, const char *text)
{
    if (out->text[0] == '\0')
        text_set(out->text, sizeof out->text, "%s", text);
}

/* A failover may need the vote of a node that is behind, or a step from it. */
static bool lag_matters(const struct state *s, const struct service *svc, const struct api_node *node)
{
    int slot = state_member_slot(s, node->id);

    return node->behind && slot >= 0 &&
           (s->members[slot].voter || service_config_site(&svc->config, s->members[slot].site) != NULL);
}

void api_own_trouble(const struct api *api, struct api_trouble *out)
{
    struct lacks found = { .s = api_state(api) };
    struct api_node node = api_self(api);
    struct api_judgement judgement, host = judge_host(&node, (struct api_judgement){ .health = API_OK });
    struct api_trouble remark = { .text = "" }, lost_writes = { .text = "" };
    /* Its open connections go on, but one that is reset in the disaster would be lost for good. */
    bool cannot_reconnect = node.distrusted != NULL || api_judge_certificates(&node).health == API_CRITICAL;
    /* The log has its room reserved, and so works on. The file that a sever writes has none. */
    bool cannot_write = api_judge_disk(&node).health == API_CRITICAL;

    memset(out, 0, sizeof *out);
    if (host.health == API_CRITICAL || node.distrusted != NULL) /* an old warning must not hide these */
        take(out, host.summary);
    find_lacks(&node, &found);
    take(out, found.first.summary);
    for (unsigned i = 0; i < found.s->service_end; i++) {
        struct api_promises now;

        if (!found.s->services[i].present)
            continue;
        now = api_promises_of(api, (service_id)i);
        out->services[i] = found.services[i] || cannot_reconnect || cannot_write ||
                           lag_matters(found.s, &found.s->services[i], &node) || now.trouble[0] != '\0';
        take(out, now.trouble);
        take(&remark, now.remark);
        take(&lost_writes, now.lost_writes);
        if (api_judge_standby_names(&now, &judgement)) {
            out->services[i] = true;
            take(out, judgement.summary);
        }
    }
    if (node.behind)
        take(out, "it is behind the leader: check its disk and its network");
    if (host.health != API_OK)
        take(out, host.summary);
    take(out, remark.text);
    take(out, lost_writes.text);
}

/* A node that is heard, and whose probes of the server at `site` fail. NULL: there is none, or the verdict has only just changed. */
static const struct member *failing_prober(const struct state *s, const struct service *svc, site_id site,
                                           int64_t now_ms)
{
    const struct site_view *view = &svc->views[site];

    if (now_ms - view->verdict_ms < DEGRADED_MS_MIN)
        return NULL;
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].heard &&
            (opinion_fails(&view->opinions[i]) || opinion_shut_out(&view->opinions[i])))
            return &s->members[i];
    return NULL;
}

void api_judge_probes(const struct state *s, service_id service, int64_t now_ms, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    const struct member *m = failing_prober(s, svc, svc->primary, now_ms);
    site_id site = svc->primary;

    for (unsigned i = 0; m == NULL && i < svc->config.site_count; i++) {
        site = svc->config.sites[i].site;
        if (service_site_heard(s, svc, site) && service_own_opinion(s, svc, site)->word == OPINION_UP)
            m = failing_prober(s, svc, site, now_ms);
    }
    if (m == NULL)
        return;
    if (site == svc->primary)
        api_say(out, API_WARNING,
                "primary %s holds its lease, but fails the probes of node %s at %s: clients there may fail too, and "
                "that node may measure no lag",
                state_site_name(s, site), m->name, state_site_name(s, m->site));
    else
        api_say(out, API_WARNING,
                "primary %s; node %s cannot connect to the standby at %s: after a move there, %s may not "
                "reach the service",
                state_site_name(s, svc->primary), m->name, state_site_name(s, site), state_site_name(s, m->site));
    api_way_out(out, "check the network from %s to PostgreSQL at %s; event=opinion in that node's log has the error",
                m->name, state_site_name(s, site));
}

void api_judge_executors(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    for (const struct member *m = s->members; out->health != API_OK && m < s->members + NODES_MAX; m++) {
        const struct opinion *own = service_own_opinion(s, svc, m->site);

        if (!m->heard || own->word != OPINION_UP ||
            (own->obstacle != OBSTACLE_SILENT && own->obstacle != OBSTACLE_OTHER_SERVICE) ||
            m->id == svc->views[m->site].executor ||
            service_opinion(s, svc, m->site, m->id)->obstacle == OBSTACLE_NO_SOCKET)
            continue;
        text_add(out->summary, sizeof out->summary,
                 "; if PostgreSQL runs beside node %s, take the service out of local: at node %s", m->name,
                 state_node_name(s, svc->views[m->site].executor));
        return;
    }
}

void api_judge_rejoins(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    for (unsigned i = 0; out->health != API_OK && svc->primary != SITE_NONE && i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        node_id node = svc->views[site].executor;

        if (site == svc->primary || !service_site_heard(s, svc, site) ||
            service_own_opinion(s, svc, site)->role == ROLE_STANDBY || !rejoin_lacks_path(s, svc, node))
            continue;
        text_add(out->summary, sizeof out->summary,
                 "; also mend the network: node %s does not reach PostgreSQL at %s, so %s cannot follow it",
                 state_node_name(s, node), state_site_name(s, svc->primary), state_site_name(s, site));
        return;
    }
}

void api_judge_other_standbys(const struct state *s, const struct service *svc, int64_t now_ms,
                              struct api_judgement *out)
{
    char span[TEXT_SPAN_MAX_BYTES];

    for (unsigned i = 0; i < svc->config.site_count; i++) {
        const struct site_view *view = &svc->views[svc->config.sites[i].site];
        const char *site = state_site_name(s, svc->config.sites[i].site);

        /* While its node is silent, the standby may well stream. But the primary gets no promise from that site. */
        if (svc->config.sites[i].site != svc->primary && !service_site_heard(s, svc, svc->config.sites[i].site)) {
            text_add(out->summary, sizeof out->summary,
                     "; but the coordinator of %s is silent, so writes would stop if the cluster lost its majority",
                     site);
            out->health = API_WARNING;
            api_way_out(out, "start coordd at %s, or take that site out of the service's sites", site);
            return;
        }
        /* It has missed all since the old primary stopped, so it may cease to be ready at the next renewal. */
        if (view->left_behind && !view->behind && !standby_receives(s, svc, svc->config.sites[i].site)) {
            text_add(out->summary, sizeof out->summary, "; but %s does not stream from the new primary yet", site);
            out->health = API_WARNING;
            api_way_out(
                out,
                "with rejoin: in its node's file, wait some seconds; else point %s at the primary (docs/rejoin.md)",
                site);
            return;
        }
        if (!view->behind)
            continue;
        text_add(out->summary, sizeof out->summary, "; but %s has received nothing for %s, and may hold a failover up",
                 site, text_span(span, now_ms - view->unreceived_ms));
        out->health = API_WARNING;
        api_way_out(out, "make %s a standby again (docs/rejoin.md), or take it out of the service's sites", site);
        return;
    }
}

/* A service that needs no lease keeps its machine on until the probes have found it lost. NULL: the node warns of no such service that `svc` would wait for. */
static const struct service *troubled_neighbour(const struct state *s, const struct service *svc,
                                                const struct api_trouble *trouble)
{
    if (svc->config.accept_vm_pause || svc->partner.in_sync)
        return NULL;
    for (const struct service *other = s->services; other < s->services + s->service_end; other++)
        if (other->present && trouble->services[other - s->services] && !service_enforced(other) &&
            other->lease.holder == svc->lease.holder)
            return other;
    return NULL;
}

void api_judge_troubles(const struct state *s, service_id service, const struct api_trouble *troubles,
                        struct api_judgement *out)
{
    const struct service *svc = &s->services[service], *other;
    const char *primary = state_site_name(s, svc->primary);

    for (unsigned i = 0; troubles != NULL && i < NODES_MAX; i++) {
        const char *node = s->members[i].name;

        if (s->members[i].id == 0)
            continue;
        if (troubles[i].services[service])
            api_say(out, API_WARNING, "primary %s; a failover may not work: node %s has a warning about this service",
                    primary, node);
        else if ((other = troubled_neighbour(s, svc, &troubles[i])) != NULL)
            api_say(out, API_WARNING,
                    "primary %s; a failover may need a person: service %s shares the primary's machine and may keep it "
                    "from being switched off; node %s has a warning about that service",
                    primary, other->config.name, node);
        else
            continue;
        api_way_out(out, "coordctl status at node %s says what to fix", node);
        return;
    }
}

void api_warn_of_troubles(const struct state *s, const struct api_node *node, struct json_t *warnings)
{
    char text[NAME_MAX_BYTES + API_TROUBLE_MAX_BYTES];

    for (unsigned i = 0; node->troubles != NULL && i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].id != node->id && node->troubles[i].text[0] != '\0') {
            text_set(text, sizeof text, "%s: %s", s->members[i].name, node->troubles[i].text);
            json_append_text(warnings, text);
        }
}

void api_warn_of_clocks(const struct state *s, const struct api_node *node, struct json_t *warnings)
{
    uint32_t off = node->clocks != NULL ? clocks_off(node->clocks, s) : 0;
    char text[200];

    for (unsigned i = 0; i < NODES_MAX; i++)
        if (((off >> i) & 1u) != 0) {
            clocks_say(node->clocks, s, i, text, sizeof text);
            json_append_text(warnings, text);
        }
}
