/* A node's own warnings, for the status at every other node: a person asks one of them, and seldom the standby's. */
#include "api/api_internal.h"

#include "base/text.h"
#include "io/clock.h"

#include <string.h>

void api_lacks(const struct state *s, const struct api_node *node, action_lack emit, void *ctx)
{
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present)
            actions_lack(&s->services[i].config, state_site(s, node->site), node->allowed, emit, ctx);
    if (node->machines != NULL)
        machines_lack(node->machines, emit, ctx);
    if (node->checks != NULL)
        checks_lack(node->checks, false, emit, ctx);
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
    api_lacks(g.s, &node, on_lack, &g);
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
            out->health = API_WARNING;
            text_set(out->summary, sizeof out->summary,
                     "primary %s; a failover may not work: node %s has a warning about this service",
                     state_site_name(s, s->services[service].primary), s->members[i].name);
            text_set(out->way_out, sizeof out->way_out, "coordctl status at %s says what to mend", s->members[i].name);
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
