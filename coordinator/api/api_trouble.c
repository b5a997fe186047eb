/* What is wrong with this node itself: its certificate, disk, keys, programs and secrets. Every other node's status shows the first of these warnings too,
 * since a person asks one node, and seldom the standby's. */
#include "api/api_internal.h"

#include "action/action.h"
#include "base/text.h"
#include "io/clock.h"

#include <inttypes.h>
#include <string.h>

void api_judge_certificates(const struct api_node *node, int64_t now_ms, struct api_judgement *out)
{
    char summary[TLS_EXPIRY_TEXT_MAX_BYTES] = "", way_out[TLS_EXPIRY_TEXT_MAX_BYTES] = "";
    enum tls_expiry expiry = TLS_EXPIRY_FAR;

    memset(out, 0, sizeof *out);
    if (node->tls)
        expiry = tls_expiry_say(&node->validity, now_ms / 1000, summary, way_out);
    out->health = expiry == TLS_EXPIRY_FAR ? API_OK : expiry == TLS_EXPIRY_NOW ? API_CRITICAL : API_WARNING;
    text_set(out->summary, sizeof out->summary, "%s", node->tls ? summary : "none: the nodes talk in plain TCP");
    api_way_out(out, "%s", way_out);
    if (node->tls_error != NULL && node->tls_error[0] != '\0' && out->health != API_CRITICAL) {
        api_say(
            out, API_WARNING,
            "the new certificate cannot be used: the old one is in force, and the next start of coordd would fail: %s",
            node->tls_error);
        api_way_out(out, "install the files that coordctl pki node makes; coordd reads them within a minute");
    }
}

void api_judge_disk(const struct api_node *node, struct api_judgement *out)
{
    uint64_t free_mib = node->space.free_bytes >> 20;

    memset(out, 0, sizeof *out);
    if (node->space.level == SPACE_ENOUGH)
        return;
    api_say(out, node->space.level == SPACE_SHORT ? API_CRITICAL : API_WARNING,
            "%" PRIu64 " MiB free on the disk of %s: %s", free_mib, node->data_dir,
            node->space.level == SPACE_SHORT ? "this node would not start again" : "a full disk ends this node");
    api_way_out(out, "make room there: at least %llu MiB", SPACE_ALARM_BYTES >> 20);
}

void api_judge_identity(const struct aws_look *look, int64_t now_s, struct api_judgement *out)
{
    bool none = look->who[0] == '\0', over = look->expires_s != 0 && look->expires_s <= now_s;

    memset(out, 0, sizeof *out);
    if (look->error[0] == '\0' && !over)
        return; /* none and no error: they are being fetched for the first time */
    api_say(out, API_WARNING, "%s: %s",
            none   ? "this host has no keys for Amazon's services, so it could not move a name there"
            : over ? "this host's keys for Amazon's services have ended, and may be refused"
                   : "this host's keys for Amazon's services cannot be renewed",
            look->error);
    api_way_out(out, "fix the cause named here; coordd tries again within 2 minutes (docs/route53.md, The keys)");
}

bool api_judge_standby_names(const struct api_promises *promises, struct api_judgement *out)
{
    if (promises->standby_names == NULL || promises->standby_names[0] == '\0')
        return false;
    api_say(out, API_CRITICAL, "writes may hang: synchronous_standby_names cannot be set: %s", promises->standby_names);
    api_way_out(out, "give coord_local the rights of examples/setup.sql");
    return true;
}

/* Everything that would keep a step from working at this host. */
static void lacks(const struct state *s, const struct api_node *node, action_lack emit, void *ctx)
{
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present)
            actions_lack(&s->services[i].config, state_site(s, node->site), node->allowed, emit, ctx);
    if (node->machines != NULL)
        machines_lack(node->machines, emit, ctx);
    if (node->checks != NULL)
        checks_lack(node->checks, false, emit, ctx);
}

struct missing {
    struct api_judgement *out;
    unsigned count;
};

static void on_missing(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    struct missing *m = ctx;

    if (m->count++ > 0)
        return;
    api_say(m->out, API_WARNING, "service %s: %s", service->name, lack->what);
    api_way_out(m->out, "%s", lack->fix);
}

unsigned api_judge_missing(const struct state *s, const struct api_node *node, struct api_judgement *out)
{
    struct missing m = { .out = out };

    memset(out, 0, sizeof *out);
    lacks(s, node, on_missing, &m);
    if (m.count > 1)
        text_add(out->summary, sizeof out->summary, " (and %u more: event=not_listed in its log)", m.count - 1);
    return m.count;
}

struct search {
    const char *service;
    struct api_judgement *found;
};

static void on_lack_of_service(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    const struct search *search = ctx;

    if (search->found->health != API_OK || !text_equal(service->name, search->service))
        return;
    api_say(search->found, API_WARNING, "%s", lack->what);
    api_way_out(search->found, "%s", lack->fix);
}

void api_host_finding(const struct api *api, const char *service, char *out, size_t capacity_bytes)
{
    struct api_judgement found;
    struct api_node node = api_self(api);
    struct aws_look look;

    api_judge_certificates(&node, clock_wall_ms(), &found);
    if (found.health == API_OK)
        api_judge_disk(&node, &found);
    /* The drill checks each step anew, so an older result must not count a second time. Of DNS it tries only the sentinel. */
    if (node.checks != NULL)
        checks_lack(node.checks, true, on_lack_of_service, &(struct search){ service, &found });
    node.checks = NULL;
    lacks(api_state(api), &node, on_lack_of_service, &(struct search){ service, &found });
    for (unsigned i = 0; found.health == API_OK && node.aws != NULL && aws_look(node.aws, i, &look); i++)
        api_judge_identity(&look, clock_wall_ms() / 1000, &found);
    out[0] = '\0';
    if (found.health != API_OK)
        text_set(out, capacity_bytes, "%s; %s", found.summary, found.way_out);
}

struct gathering {
    const struct state *s;
    struct api_trouble *out;
};

static void on_lack(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    const struct gathering *g = ctx;

    g->out->services[state_service(g->s, service->name)] = true;
    if (g->out->text[0] == '\0')
        text_set(g->out->text, sizeof g->out->text, "service %s: %s", service->name, lack->what);
}

static void take(struct api_trouble *out, bool wrong, const char *text)
{
    if (wrong && out->text[0] == '\0')
        text_set(out->text, sizeof out->text, "%s", text);
}

void api_own_trouble(const struct api *api, struct api_trouble *out)
{
    struct gathering g = { api_state(api), out };
    struct api_judgement judgement;
    struct api_promises now;
    struct api_node node = api_self(api);
    struct aws_look look;

    memset(out, 0, sizeof *out);
    lacks(g.s, &node, on_lack, &g);
    for (unsigned i = 0; i < g.s->service_end; i++) {
        if (!g.s->services[i].present)
            continue;
        now = api_promises_of(api, (service_id)i);
        out->services[i] = out->services[i] || now.blind[0] != '\0';
        take(out, now.blind[0] != '\0', now.blind);
        if (api_judge_standby_names(&now, &judgement)) {
            out->services[i] = true;
            take(out, true, judgement.summary);
        }
    }
    api_judge_certificates(&node, clock_wall_ms(), &judgement);
    take(out, judgement.health != API_OK, judgement.summary);
    api_judge_disk(&node, &judgement);
    take(out, judgement.health != API_OK, judgement.summary);
    for (unsigned i = 0; node.aws != NULL && aws_look(node.aws, i, &look); i++) {
        api_judge_identity(&look, clock_wall_ms() / 1000, &judgement);
        take(out, judgement.health != API_OK, judgement.summary);
    }
}

void api_judge_troubles(const struct state *s, service_id service, const struct api_trouble *troubles,
                        struct api_judgement *out)
{
    for (unsigned i = 0; troubles != NULL && i < NODES_MAX; i++)
        if (s->members[i].id != 0 && troubles[i].services[service]) {
            api_say(out, API_WARNING, "primary %s; a failover may not work: node %s has a warning about this service",
                    state_site_name(s, s->services[service].primary), s->members[i].name);
            api_way_out(out, "coordctl status at node %s says what to fix", s->members[i].name);
            return;
        }
}

void api_warn_of_troubles(const struct state *s, const struct api_node *node, struct json_t *warnings)
{
    char text[NAME_MAX_BYTES + API_BLIND_MAX_BYTES];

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
