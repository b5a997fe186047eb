/* Before a configuration is applied, checks that each PostgreSQL server is where the file says and lets the nodes in. Only nodes that reach the server now
 * are asked, so a server that is new or already down does not block the apply. Of a new service it checks that no other site than the file's `primary` has
 * one. */
#include "api/api_internal.h"

#include "base/memory.h"
#include "base/text.h"
#include "config/services.h"

#include <stdlib.h>

struct trials {
    unsigned open;          /* trials under way, plus one until all have begun */
    unsigned count, failed; /* `failed`: the lowest failed trial, from 1, so the message does not depend on timing */
    char why[ERROR_TEXT_MAX];
    api_trial_done done;
    void *ctx;
};

struct trial {
    struct trials *trials;
    unsigned number;
    bool must_fail;
    char what[ERROR_TEXT_MAX]; /* how the message of its failure begins */
};

static void one_ended(struct trials *trials)
{
    if (--trials->open > 0)
        return; /* the next one continues */
    trials->done(trials->ctx, trials->why[0] == '\0', trials->why);
    free(trials);
}

static void on_tried(void *ctx, const struct error *err)
{
    struct trial *t = ctx;
    struct trials *trials = t->trials;

    if ((err == NULL) == t->must_fail && (trials->failed == 0 || t->number < trials->failed)) {
        trials->failed = t->number;
        text_set(trials->why, sizeof trials->why, "%s%s%s", t->what, err != NULL ? ": " : "",
                 err != NULL ? err->text : "");
    }
    free(t);
    one_ended(trials);
}

static struct trial *trial_create(struct trials *trials, bool must_fail)
{
    struct trial *t = memory_zeroed(sizeof *t);

    *t = (struct trial){ .trials = trials, .number = ++trials->count, .must_fail = must_fail };
    trials->open++;
    return t;
}

static void try_from_each(struct api *api, struct trials *trials, const struct service *svc,
                          const struct site_config *is)
{
    const struct state *s = api_state(api);

    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];
        struct trial *t;

        if (m->id == 0 || !m->heard || svc->views[is->site].opinions[i].word != OPINION_UP)
            continue;
        t = trial_create(trials, false);
        text_set(t->what, sizeof t->what,
                 "%s: PostgreSQL of %s answers now, and not as this file says (%s port %u, tried by %s)",
                 svc->config.name, state_site_name(s, is->site), is->host, is->port, m->name);
        api->hooks.try_place(api->hooks.ctx, m->id, is, is->site == svc->primary && lease_live(&svc->lease), on_tried,
                             t);
    }
}

/* In shadow, the server that the file calls primary is opened before any node has looked at the others. A file from before a failover would open the old
 * primary beside the new one. This node tries it itself, because another node's silence counts as a login. */
static void seek_another_primary(struct api *api, struct trials *trials, const struct service_config *next)
{
    const struct state *s = api_state(api);

    for (const struct site_config *is = next->sites; is < next->sites + next->site_count; is++) {
        struct trial *t;

        if (is->site == next->primary)
            continue;
        t = trial_create(trials, true);
        text_set(t->what, sizeof t->what,
                 "%s: this file says primary: %s, and the server of %s (%s port %u) is a primary now, so both would "
                 "take writes",
                 next->name, state_site_name(s, next->primary), state_site_name(s, is->site), is->host, is->port);
        api->hooks.try_place(api->hooks.ctx, api_self(api).id, is, true, on_tried, t);
    }
}

/* NULL: the service is new. */
static const struct service *applied(const struct state *s, const struct service_config *next)
{
    service_id service = state_service(s, next->name);

    return service != SERVICE_NONE ? &s->services[service] : NULL;
}

/* Only the first failure is told, and a person may then force the file. So a second primary comes before any login. */
void api_trial(struct api *api, const struct services_config *config, api_trial_done done, void *ctx)
{
    const struct state *s = api_state(api);
    struct trials *trials = memory_zeroed(sizeof *trials);

    *trials = (struct trials){ .open = 1, .done = done, .ctx = ctx };
    for (const struct service_config *next = config->services; next < config->services + config->count; next++) {
        const struct service *svc = applied(s, next);

        if (svc == NULL || (svc->primary == SITE_NONE && svc->config.primary != next->primary))
            seek_another_primary(api, trials, next);
    }
    for (const struct service_config *next = config->services; next < config->services + config->count; next++) {
        const struct service *svc = applied(s, next);

        for (unsigned j = 0; svc != NULL && j < next->site_count; j++) {
            const struct site_config *is = &next->sites[j];
            const struct site_config *was = service_config_site(&svc->config, is->site);

            if (was != NULL && !record_equal(&postgres_record, was, is))
                try_from_each(api, trials, svc, is);
        }
    }
    one_ended(trials);
}
