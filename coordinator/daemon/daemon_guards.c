/* The lease_guards on this host: sends them the holder's questions and orders, and checks that the answering guard belongs to our server. What the node
 * finds out by logging in there is added to the guard's answer. The lease is node/holder's business. */
#include "daemon/daemon.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/partner.h"
#include "io/clock.h"
#include "io/log.h"
#include "io/pg.h"

#define GUARD_TIMEOUT_MS 1000u

/* The service's local guard; NULL when this host has none. */
struct daemon_guard *daemon_guard_of(struct daemon *d, service_id service)
{
    for (unsigned i = 0; i < d->config->local_count; i++)
        if (text_equal(d->config->local[i].service, d->node.state->services[service].config.name))
            return d->guards[i].client != NULL ? &d->guards[i] : NULL;
    return NULL;
}

static const char *service_name(const struct daemon *d, service_id service)
{
    return d->node.state->services[service].config.name;
}

struct asked {
    struct daemon *daemon;
    service_id service;
    uint64_t token;
    bool glass_broken;
    struct holder_guard guard; /* what it answered */
};

static struct asked *asked_new(struct daemon *d, service_id service, uint64_t token)
{
    struct asked *a = memory_uninitialized(sizeof *a);

    *a = (struct asked){ .daemon = d, .service = service, .token = token };
    return a;
}

/* One line when a guard stops answering and one when it answers again, however often it is asked. */
static void note_answer(struct daemon *d, service_id service, const struct error *err)
{
    struct daemon_guard *guard = daemon_guard_of(d, service);

    if (guard == NULL || text_equal(guard->silent, err != NULL ? err->text : ""))
        return;
    text_set(guard->silent, sizeof guard->silent, "%s", err != NULL ? err->text : "");
    if (err != NULL)
        log_event(LOG_LEVEL_WARNING, "guard_silent", "service=%s error=%s", service_name(d, service), err->text);
    else
        log_event(LOG_LEVEL_INFO, "guard_answers", "service=%s", service_name(d, service));
}

static void guard_answered(struct asked *a, const struct holder_guard *guard, const struct error *err)
{
    struct daemon *d = a->daemon;
    struct daemon_guard *local = d->closing ? NULL : daemon_guard_of(d, a->service);

    if (local != NULL) {
        note_answer(d, a->service, err);
        if (err != NULL)
            daemon_bin_dir_try(&local->bin_dir, &d->loop, 0);
        holder_on_guard(&d->node.holder, d->node.state, a->service, a->token, guard);
    }
    free(a);
}

/* Makes synchronous_standby_names name the partner that the guard waits for. Not for a guard under an older order, which is about to get the new one or is
 * deposed; and not before a login has shown which server `conninfo` leads to. */
static void follow_partner(const struct asked *a, struct daemon_guard *guard)
{
    const struct state *s = a->daemon->node.state;
    const struct partner *partner = &s->services[a->service].partner;
    char slot[NAME_MAX_BYTES];

    if (!guard->login_own || holder_leaves_alone(&a->daemon->node.holder, s, a->service))
        return;
    if (a->guard.in_recovery || (a->guard.partner.required && a->guard.partner.order != partner->order))
        return;
    partner_slot(s, a->guard.partner.required ? partner->site : SITE_NONE, slot);
    standby_names_follow(guard->standby_names, a->guard.instance, slot);
}

static uint32_t answering_sites(const struct daemon *d, service_id service)
{
    uint32_t sites = 0;

    for (site_id site = 0; site < SITES_MAX; site++) {
        const struct sight *sight = prober_sight(d->prober, service, site);

        sites |= (uint32_t)(sight != NULL && sight->observer.looks[LOOK_READ_FRESH].oks > 0) << site;
    }
    return sites;
}

/* Handles an answer from the guard that is verified to run in our data_dir. */
static void own_guard_answered(struct asked *a, struct daemon_guard *guard)
{
    const struct state *s = a->daemon->node.state;
    const struct service *svc = &s->services[a->service];
    site_id own = node_site(&a->daemon->node);
    char slot[NAME_MAX_BYTES];

    partner_slot(s, own, slot);
    if (guard->rejoiner != NULL)
        rejoiner_try(guard->rejoiner, &svc->config, own, slot, svc->primary, answering_sites(a->daemon, a->service));
    daemon_try_login(guard, svc->config.replication != REPLICATION_ASYNC ? slot : "");
    daemon_try_volumes(guard, svc->primary == own);
    follow_partner(a, guard);
    guard->glass_broken = a->glass_broken;
    guard->lsn = a->guard.holding.lsn;
    a->guard.directory = guard->own_directory;
    a->guard.login = daemon_volume_fails(guard) ? OBSTACLE_VOLUME
                     : guard->login_unreached   ? OBSTACLE_LOGIN
                                                : guard->login_found;
    if (guard->rejoiner != NULL && rejoiner_runs(guard->rejoiner))
        a->guard.obstacle = OBSTACLE_REJOINS; /* the node forgets that when the service is removed and added again */
    guard_answered(a, &a->guard, NULL);
}

/* Another server with the same lease_guard.socket, a clone for example, takes the socket over when ours ends. */
static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct daemon_guard *guard = ctx;
    struct asked *a = guard->looks_for;
    const struct holder_guard elsewhere = { .obstacle = OBSTACLE_ELSEWHERE };

    guard->looking = NULL;
    guard->looks_for = NULL;
    if (err != NULL) {
        guard_answered(a, err->status == STATUS_FULL ? NULL : &elsewhere, err); /* no thread: nothing is known */
        return;
    }
    guard->own = a->guard.instance;
    guard->own_directory = state->directory;
    guard->login_due_us = 0; /* another life of the server, perhaps with other settings */
    own_guard_answered(a, guard);
}

static void on_status(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct asked *a = ctx;
    struct daemon *d = a->daemon;
    struct daemon_guard *guard = d->closing ? NULL : daemon_guard_of(d, a->service);
    const struct guard_status *s = &answer->status;

    if (guard == NULL || (err == NULL && s->instance != guard->own && guard->looking != NULL)) {
        free(a); /* the holder gets no answer to this request */
        return;
    }
    a->guard = (struct holder_guard){ .instance = s->instance,
                                      .now_us = s->now_us,
                                      .enforcing = s->enforcing,
                                      .bypass = s->state == GUARD_BYPASS,
                                      .leased = s->state == GUARD_OPEN,
                                      .in_recovery = s->in_recovery,
                                      .closed_epoch = s->closed_epoch,
                                      .holding = { s->system, s->timeline, s->in_recovery, s->lsn },
                                      .replayed = { s->system, s->replayed_timeline, false, s->replayed_lsn },
                                      .end_lsn = s->end_lsn,
                                      .partner = { s->order, s->required, s->confirmed_lsn },
                                      .obstacle = err == NULL ? obstacle_from_word(s->obstacle) : OBSTACLE_UNKNOWN };
    if (err != NULL) {
        guard_answered(a, NULL, err);
        return;
    }
    a->glass_broken = s->glass_broken;
    if (s->instance == guard->own) {
        own_guard_answered(a, guard);
        return;
    }
    guard->looks_for = a;
    guard->looking = data_dir_job_begin(&d->loop, &(struct data_dir_order){ DATA_DIR_HOLDS, .pid = answer->peer_pid },
                                        guard->local->data_dir, on_looked, guard);
}

static void guard_status(void *ctx, service_id service, uint64_t token)
{
    struct daemon *d = ctx;
    struct daemon_guard *guard = daemon_guard_of(d, service);

    if (guard != NULL)
        guard_status_begin(guard->client, GUARD_TIMEOUT_MS, on_status, asked_new(d, service, token));
}

/* A refusal comes with each renewal until its cause is gone: one line per cause. */
static void note_effect(struct daemon *d, service_id service, const struct guard_answer *answer,
                        const struct error *err)
{
    struct daemon_guard *guard = daemon_guard_of(d, service);
    const char *why = err == NULL ? "" : answer->reason[0] != '\0' ? answer->reason : status_word(err->status);

    if (guard != NULL && guard->glass_broken && err == NULL)
        return; /* such a server accepts `open` but cannot be closed: keep the refusal */

    if (guard == NULL || text_equal(guard->refused, why))
        return;
    text_set(guard->refused, sizeof guard->refused, "%s", why);
    if (err != NULL)
        log_event(LOG_LEVEL_WARNING, "guard_refused", "service=%s reason=%s error=%s", service_name(d, service), why,
                  err->text);
    else
        log_event(LOG_LEVEL_INFO, "guard_accepted", "service=%s", service_name(d, service));
}

static void on_effect(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct asked *a = ctx;

    if (!a->daemon->closing)
        note_effect(a->daemon, a->service, answer, err);
    free(a);
}

static void guard_open(void *ctx, service_id service, instance_id instance, epoch_t epoch, int64_t t0_us,
                       uint32_t hold_ms)
{
    struct daemon *d = ctx;
    struct daemon_guard *guard = daemon_guard_of(d, service);

    if (guard != NULL)
        guard_open_begin(guard->client, instance, epoch, t0_us, hold_ms, GUARD_TIMEOUT_MS, on_effect,
                         asked_new(d, service, 0));
}

static void guard_bypass(void *ctx, service_id service, bool on, instance_id instance, epoch_t epoch)
{
    struct daemon *d = ctx;
    struct daemon_guard *guard = daemon_guard_of(d, service);

    if (guard == NULL)
        return;
    if (!guard->glass_broken && guard->refused[0] == '\0') /* else it is asked again with each renewal */
        log_event(LOG_LEVEL_INFO, "guard_bypass", "service=%s bypass=%s", service_name(d, service), on ? "on" : "off");
    guard_bypass_begin(guard->client, on, instance, epoch, GUARD_TIMEOUT_MS, on_effect, asked_new(d, service, 0));
}

static void guard_close(void *ctx, service_id service, epoch_t epoch)
{
    struct daemon *d = ctx;
    struct daemon_guard *guard = daemon_guard_of(d, service);

    if (guard != NULL)
        guard_close_begin(guard->client, epoch, GUARD_TIMEOUT_MS, on_effect, asked_new(d, service, 0));
}

static void guard_partner(void *ctx, service_id service, instance_id instance, uint64_t order, site_id site,
                          bool required)
{
    struct daemon *d = ctx;
    struct daemon_guard *guard = daemon_guard_of(d, service);
    char slot[NAME_MAX_BYTES];

    partner_slot(d->node.state, site, slot);
    if (guard != NULL)
        guard_partner_begin(guard->client, instance, order, slot, required, GUARD_TIMEOUT_MS, on_effect,
                            asked_new(d, service, 0));
}

static bool guarded(void *ctx, service_id service)
{
    return daemon_guard_of(ctx, service) != NULL;
}

/* --- the server itself --- */

static void restart(void *ctx, service_id service, bool primary, bool own_shutdown)
{
    struct daemon_guard *guard = daemon_guard_of(ctx, service);

    if (guard != NULL && guard->starter != NULL)
        starter_begin(guard->starter, primary, own_shutdown);
}

/* SERVICE_NONE: the guard's service is not in the configuration now. */
static service_id service_of(const struct daemon_guard *guard)
{
    return state_service(guard->daemon->node.state, guard->local->service);
}

static void on_started(void *ctx)
{
    struct daemon_guard *guard = ctx;

    if (service_of(guard) != SERVICE_NONE)
        node_server_started(&guard->daemon->node, service_of(guard));
}

static void on_glass(void *ctx, bool found, uint32_t timeline)
{
    struct daemon_guard *guard = ctx;

    if (service_of(guard) != SERVICE_NONE)
        node_server_glass(&guard->daemon->node, service_of(guard), found, timeline);
}

static void on_hung_up(void *ctx)
{
    struct daemon_guard *guard = ctx;

    if (service_of(guard) != SERVICE_NONE)
        node_server_hung_up(&guard->daemon->node, service_of(guard));
}

static struct starter *starter_of(struct daemon_guard *guard, const struct child_config *child)
{
    struct daemon *d = guard->daemon;
    const struct local_server *local = guard->local;
    struct allowed_lack lack;
    struct starter_config config = { .loop = &d->loop,
                                     .child = *child,
                                     .service = local->service,
                                     .site = d->config->site,
                                     .data_dir = local->data_dir,
                                     .bin_dir = local->bin_dir,
                                     .program = allowed_program(&d->config->allowed, local->start, &lack),
                                     .ctx = guard,
                                     .started = on_started,
                                     .glass = on_glass };

    return config.program != NULL ? starter_create(&config) : NULL;
}

static bool rejoins(void *ctx, service_id service)
{
    const struct daemon_guard *guard = daemon_guard_of(ctx, service);

    return guard != NULL && guard->rejoiner != NULL;
}

static void is_old(void *ctx, service_id service, enum rejoin_scope scope)
{
    struct daemon *d = ctx;
    struct daemon_guard *guard = daemon_guard_of(ctx, service);

    if (!rejoins(ctx, service)) {
        if (scope == REJOIN_ORDERED)
            log_event(LOG_LEVEL_ERROR, "rejoin_failed", "service=%s reason=%s fix=%s", service_name(d, service),
                      "this node's file does not say how",
                      "add rejoin: to this node's file, or make the server a standby by hand: docs/rejoin.md");
        node_server_is_old(&d->node, service, false, 0); /* a person makes it a standby, or there is none */
        return;
    }
    if (!rejoiner_is_busy(guard->rejoiner)) {
        rejoiner_look(guard->rejoiner, scope);
        return;
    }
    /* Since before the service was removed and added again. Its primary may be gone, so a person can end it. */
    if (scope == REJOIN_ORDERED) {
        log_event(LOG_LEVEL_ERROR, "rejoin_failed", "service=%s reason=%s fix=%s", service_name(d, service),
                  "an earlier rejoin was still running, and is ended now", "type coordctl rejoin again");
        rejoiner_cancel(guard->rejoiner);
    }
    node_server_is_old(&d->node, service, false, 0);
}

static void rejoin(void *ctx, service_id service, const struct site_config *primary)
{
    struct daemon *d = ctx;
    const struct service_config *config = &d->node.state->services[service].config;
    site_id own = node_site(&d->node);
    char slots[SITES_MAX * NAME_MAX_BYTES], slot[NAME_MAX_BYTES];

    partner_slot(d->node.state, own, slots);
    for (unsigned i = 0; i < config->site_count; i++) {
        partner_slot(d->node.state, config->sites[i].site, slot);
        if (config->sites[i].site != own)
            text_add(slots, sizeof slots, ",%s", slot);
    }
    rejoiner_begin(daemon_guard_of(d, service)->rejoiner, primary, slots);
}

static void rejoin_cancel(void *ctx, service_id service)
{
    rejoiner_cancel(daemon_guard_of(ctx, service)->rejoiner);
}

static void on_looked_for_old(void *ctx, bool old, directory_id directory)
{
    struct daemon_guard *guard = ctx;

    if (service_of(guard) != SERVICE_NONE)
        node_server_is_old(&guard->daemon->node, service_of(guard), old, directory);
}

static void on_rejoined(void *ctx, bool done)
{
    struct daemon_guard *guard = ctx;

    if (service_of(guard) != SERVICE_NONE)
        node_server_rejoined(&guard->daemon->node, service_of(guard), done);
}

static struct rejoiner *rejoiner_of(struct daemon_guard *guard, const struct child_config *child)
{
    struct daemon *d = guard->daemon;
    const struct local_server *local = guard->local;
    struct allowed_lack lack;
    struct rejoiner_config config = { .loop = &d->loop,
                                      .resolver = d->resolver,
                                      .child = *child,
                                      .service = local->service,
                                      .site = d->config->site,
                                      .data_dir = local->data_dir,
                                      .bin_dir = local->bin_dir,
                                      .local = local->conninfo,
                                      .stream = local->rejoin,
                                      .authority = config_postgres_authority(&d->config->tls),
                                      .start = allowed_program(&d->config->allowed, local->start, &lack),
                                      .ctx = guard,
                                      .looked = on_looked_for_old,
                                      .rejoined = on_rejoined };

    return local->rejoin[0] != '\0' ? rejoiner_create(&config) : NULL;
}

void daemon_guard_ports(struct node_ports *ports)
{
    ports->rejoins = rejoins;
    ports->is_old = is_old;
    ports->rejoin = rejoin;
    ports->rejoin_cancel = rejoin_cancel;
    ports->restart = restart;
    ports->guarded = guarded;
    ports->glass_found = daemon_glass_found;
    ports->guard = (struct guard_ops){ ports->ctx, guard_status, guard_open, guard_bypass, guard_close, guard_partner };
}

void daemon_guards_open(struct daemon *d, const struct child_config *child)
{
    for (unsigned i = 0; i < d->config->local_count; i++) {
        const struct local_server *local = &d->config->local[i];
        struct daemon_guard *guard = &d->guards[i];

        if (local->guard_socket[0] == '\0')
            continue;
        guard->client = guard_client_create(&d->loop, local->guard_socket);
        ASSERT(guard->client != NULL); /* config.c bounds the path */
        guard_client_on_hang_up(guard->client, on_hung_up, guard);
        guard->daemon = d;
        guard->local = local;
        guard->bin_dir = (struct daemon_bin_dir){ .path = local->bin_dir, .config = *child };
        guard->starter = starter_of(guard, child);
        guard->login = pg_create(&d->loop);
        pg_set_patient(guard->login);
        guard->standby_names = standby_names_create(&d->loop, local->conninfo);
        guard->rejoiner = rejoiner_of(guard, child);
    }
    daemon_glass_search(d);
}

void daemon_guards_close(struct daemon *d, void (*closed)(void *ctx))
{
    for (struct daemon_guard *guard = d->guards; guard < d->guards + d->config->local_count; guard++) {
        if (guard->client == NULL)
            continue;
        if (guard->looking != NULL)
            data_dir_job_abandon(guard->looking);
        if (guard->login_look != NULL)
            data_dir_job_abandon(guard->login_look);
        if (guard->volumes != NULL)
            data_dir_job_abandon(guard->volumes);
        if (guard->glass_look != NULL)
            data_dir_job_abandon(guard->glass_look);
        free(guard->looks_for);
        d->handles_open++;
        guard_client_destroy(guard->client, closed, d);
        guard->client = NULL;
        d->handles_open++;
        pg_destroy(guard->login, closed, d);
        d->handles_open++;
        standby_names_destroy(guard->standby_names, closed, d);
        d->handles_open++;
        daemon_bin_dir_close(&guard->bin_dir, closed, d);
        if (guard->starter != NULL) {
            d->handles_open++;
            starter_close(guard->starter, closed, d);
            guard->starter = NULL;
        }
        if (guard->rejoiner != NULL) {
            d->handles_open++;
            rejoiner_close(guard->rejoiner, closed, d);
            guard->rejoiner = NULL;
        }
    }
}
