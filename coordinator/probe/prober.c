#include "probe/prober.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/libraries.h"
#include "base/memory.h"
#include "base/text.h"
#include "probe/place.h"
#include "probe/target.h"

/* An apply may try hundreds of servers, and each login keeps the loop busy (probe/login_pace). A trial cannot be put off as a look can, so they begin in turn. */
#define TRIAL_SPACING_MS 20

struct trying {
    struct prober *prober;
    struct trying *next;
    struct place_trial *trial; /* NULL: it waits for its turn */
    struct site_config place;
    bool leads;
    place_tried done;
    void *ctx;
};

struct prober {
    struct prober_config config;
    uint64_t config_version;
    struct sight_shared shared[SERVICES_MAX];
    char shared_by[SERVICES_MAX][NAME_MAX_BYTES]; /* one snapshot may remove a service, and add another in its place */
    struct target *targets[SERVICES_MAX][SITES_MAX];
    struct login_pace pace;
    struct trying *trying;     /* the newest first */
    uv_timer_t timer;          /* runs from the start of a trial until the next may begin */
    unsigned closing_count;    /* targets that are closing, trials, and the timer while it closes */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
};

static void on_part_closed(void *ctx)
{
    struct prober *p = ctx;

    p->closing_count--;
    if (p->closed == NULL || p->closing_count > 0)
        return;
    p->closed(p->closed_ctx);
    free(p);
}

static void forget(struct prober *p, struct target **slot)
{
    struct target *t = *slot;

    if (t == NULL)
        return;
    *slot = NULL;
    p->closing_count++;
    target_close(t);
}

struct prober *prober_create(const struct prober_config *config)
{
    struct prober *p = memory_zeroed(sizeof *p);

    p->config = *config;
    ASSERT(uv_timer_init(config->loop, &p->timer) == 0);
    p->timer.data = p;
    for (unsigned i = 0; i < SERVICES_MAX; i++)
        sight_shared_init(&p->shared[i], SITE_NONE);
    return p;
}

static void follow_config(struct prober *p, service_id service, const struct service *svc)
{
    const struct target_owner owner = { .config = &p->config, .pace = &p->pace, .ctx = p, .closed = on_part_closed };

    if (!text_equal(p->shared_by[service], svc->config.name)) {
        text_set(p->shared_by[service], NAME_MAX_BYTES, "%s", svc->config.name);
        sight_shared_init(&p->shared[service], SITE_NONE);
    }
    for (unsigned site = 0; site < SITES_MAX; site++) {
        struct target **slot = &p->targets[service][site];
        bool wanted = svc->present && service_config_site(&svc->config, (site_id)site) != NULL;

        if (*slot != NULL && (!wanted || !target_follows(*slot, svc)))
            forget(p, slot);
        if (*slot == NULL && wanted)
            *slot = target_open(&owner, &p->shared[service], service, (site_id)site);
    }
}

static void follow_primary(struct prober *p, service_id service, const struct service *svc)
{
    site_id primary = svc->present ? svc->primary : SITE_NONE;

    if (p->shared[service].primary == primary)
        return;
    sight_shared_init(&p->shared[service], primary);
    for (unsigned site = 0; site < SITES_MAX; site++)
        if (p->targets[service][site] != NULL)
            target_primary_changed(p->targets[service][site]);
}

void prober_on_state(struct prober *p)
{
    const struct state *s = p->config.state(p->config.ctx);
    bool changed = p->config_version != s->config_version;

    ASSERT(p->closed == NULL);
    p->config_version = s->config_version;
    for (unsigned i = 0; i < SERVICES_MAX; i++) {
        if (changed)
            follow_config(p, (service_id)i, &s->services[i]);
        follow_primary(p, (service_id)i, &s->services[i]);
    }
}

const struct sight *prober_sight(const struct prober *p, service_id service, site_id site)
{
    const struct target *t = p->targets[service][site];

    return t != NULL && target_is_current(t, &p->config.state(p->config.ctx)->services[service]) ? target_sight(t)
                                                                                                 : NULL;
}

const char *prober_blind(const struct prober *p, service_id service, site_id site)
{
    const struct target *t = p->targets[service][site];

    return t != NULL ? target_blind(t) : NULL;
}

const char *prober_restart_flaw(const struct prober *p, service_id service)
{
    const char *flaw = NULL;

    for (unsigned site = 0; flaw == NULL && site < SITES_MAX; site++)
        if (p->targets[service][site] != NULL)
            flaw = target_restart_flaw(p->targets[service][site]);
    return flaw;
}

static const struct target *primary_of(const struct prober *p, service_id service)
{
    site_id primary = p->shared[service].primary;

    return primary < SITES_MAX ? p->targets[service][primary] : NULL;
}

bool prober_unlike_primary(const struct prober *p, service_id service, site_id site, char *out, size_t capacity_bytes)
{
    const struct target *primary = primary_of(p, service);
    const struct postgres_setup *here, *there;
    char library[NAME_MAX_BYTES];

    if (primary == NULL || site >= SITES_MAX || p->targets[service][site] == NULL)
        return false;
    here = target_setup(p->targets[service][site]);
    there = target_setup(primary);
    if (here->libraries[0] == '\0') /* not read yet, or without lease_guard, which is told by itself */
        return false;
    if (!libraries_include(here->libraries, there->libraries, library, sizeof library))
        text_set(out, capacity_bytes,
                 "would run without %s: add it to shared_preload_libraries there, and restart that server", library);
    else if (there->archives && !here->archives)
        text_set(out, capacity_bytes,
                 "would archive no WAL: set archive_mode and its command there, and restart that server");
    else if (there->logical && !here->logical)
        text_set(out, capacity_bytes,
                 "would allow no logical replication: set wal_level = logical there, and restart that server");
    else
        return false;
    return true;
}

int64_t prober_refused_ms(const struct prober *p, service_id service)
{
    const struct target *t = primary_of(p, service);

    return t != NULL ? target_refused_ms(t) : 0;
}

const char *prober_refused_why(const struct prober *p, service_id service)
{
    const struct target *t = primary_of(p, service);

    return t != NULL ? target_refused_why(t) : NULL;
}

uint64_t prober_config_version(const struct prober *p)
{
    return p->config_version;
}

bool prober_lag(const struct prober *p, service_id service, site_id site, struct prober_lag *out)
{
    const struct target *t = p->targets[service][site];

    return t != NULL && target_lag(t, out);
}

uint64_t prober_primary_lsn(const struct prober *p, service_id service)
{
    return p->shared[service].primary_lsn;
}

static void on_tried(void *ctx, const struct error *err)
{
    struct trying *t = ctx;
    struct prober *p = t->prober;
    struct trying **link = &p->trying;

    while (*link != t)
        link = &(*link)->next;
    *link = t->next;
    t->done(t->ctx, err);
    free(t);
    on_part_closed(p);
}

static void begin_next_trial(uv_timer_t *timer)
{
    struct prober *p = timer->data;
    struct trying *oldest = NULL;

    for (struct trying *t = p->trying; t != NULL && t->trial == NULL; t = t->next)
        oldest = t;
    if (oldest == NULL)
        return;
    oldest->trial = place_try(&p->config, &oldest->place, oldest->leads, on_tried, oldest);
    ASSERT(uv_timer_start(timer, begin_next_trial, TRIAL_SPACING_MS, 0) == 0);
}

void prober_try(struct prober *p, const struct site_config *place, bool leads, place_tried done, void *ctx)
{
    struct trying *t = memory_zeroed(sizeof *t);

    ASSERT(p->closed == NULL);
    *t = (struct trying){ .prober = p, .next = p->trying, .place = *place, .leads = leads, .done = done, .ctx = ctx };
    p->trying = t;
    p->closing_count++;
    if (!uv_is_active((uv_handle_t *)&p->timer))
        begin_next_trial(&p->timer);
}

static void on_timer_closed(uv_handle_t *timer)
{
    const struct error canceled = { .status = STATUS_CANCELED, .text = "canceled" };
    struct prober *p = timer->data;

    while (p->trying != NULL && p->trying->trial == NULL)
        on_tried(p->trying, &canceled);
    on_part_closed(p);
}

void prober_close(struct prober *p, void (*closed)(void *ctx), void *ctx)
{
    p->closed = closed;
    p->closed_ctx = ctx;
    p->closing_count++;
    uv_close((uv_handle_t *)&p->timer, on_timer_closed);
    for (struct trying *t = p->trying; t != NULL; t = t->next)
        if (t->trial != NULL)
            place_try_cancel(t->trial);
    for (unsigned i = 0; i < SERVICES_MAX; i++)
        for (unsigned site = 0; site < SITES_MAX; site++)
            forget(p, &p->targets[i][site]);
}
