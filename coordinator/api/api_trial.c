/* Before a configuration is applied, checks that each PostgreSQL server is where the file says and lets the nodes in. Only nodes that reach the server now
 * are asked, so a server that is new or already down does not block the apply. */
#include "api/api_internal.h"

#include "base/check.h"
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

    if (err != NULL && (trials->failed == 0 || t->number < trials->failed)) {
        trials->failed = t->number;
        text_set(trials->why, sizeof trials->why, "%s: %s", t->what, err->text);
    }
    free(t);
    one_ended(trials);
}

static bool same_login(const struct site_config *a, const struct site_config *b)
{
    return text_equal(a->host, b->host) && a->port == b->port && text_equal(a->user, b->user) &&
           text_equal(a->dbname, b->dbname) && text_equal(a->password, b->password) && a->tls == b->tls;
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
        t = calloc(1, sizeof *t);
        ASSERT(t != NULL);
        *t = (struct trial){ .trials = trials, .number = ++trials->count };
        text_set(t->what, sizeof t->what,
                 "%s: PostgreSQL of %s answers now, and not as this file says (%s port %u, tried by %s)",
                 svc->config.name, state_site_name(s, is->site), is->host, is->port, m->name);
        trials->open++;
        api->hooks.try_place(api->hooks.ctx, m->id, is, is->site == svc->primary && lease_live(&svc->lease), on_tried,
                             t);
    }
}

void api_trial(struct api *api, const struct services_config *config, api_trial_done done, void *ctx)
{
    const struct state *s = api_state(api);
    struct trials *trials = calloc(1, sizeof *trials);

    ASSERT(trials != NULL);
    *trials = (struct trials){ .open = 1, .done = done, .ctx = ctx };
    for (unsigned i = 0; i < config->count; i++) {
        const struct service_config *next = &config->services[i];
        service_id service = state_service(s, next->name);
        const struct service *svc = service != SERVICE_NONE ? &s->services[service] : NULL;

        for (unsigned j = 0; svc != NULL && j < next->site_count; j++) {
            const struct site_config *is = &next->sites[j];
            const struct site_config *was = service_config_site(&svc->config, is->site);

            if (was != NULL && !same_login(was, is))
                try_from_each(api, trials, svc, is);
        }
    }
    one_ended(trials);
}
