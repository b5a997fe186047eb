/* Where a target's probes look, and with which login (docs/decisions/0063). */
#include "probe/target_parts.h"

#include <string.h>

#include "base/bytes.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"
#include "probe/place.h"
#include "probe/probe_http.h"

/* After so many good logins, the password and the address are compared with secret and name. */
#define COMPARE_LOGINS 10
#define LOOKUPS_FAILED_TOLD 3 /* in a row, while the server answers; one lost packet is no news */

static void probe_close(struct target *t, struct probe **place)
{
    struct probe *probe = *place;

    *place = NULL;
    if (probe != NULL)
        probe->close(probe, target_handle_closed, t);
}

static void trouble(struct target *t, const struct error *err)
{
    if (text_equal(t->trouble, err->text))
        return;
    text_set(t->trouble, sizeof t->trouble, "%s", err->text);
    log_event(LOG_LEVEL_ERROR, "site_not_looked_at", "service=%s site=%s host=%s error=%s%s", t->service_name,
              site_name(t), t->place.host, err->text,
              t->conninfo[0] != '\0' ? "; the probes go on with the last known address and login" : "");
}

static void trouble_over(struct target *t)
{
    if (t->trouble[0] != '\0')
        log_event(LOG_LEVEL_INFO, "site_looked_at", "service=%s site=%s address=%s", t->service_name, site_name(t),
                  t->address);
    t->trouble[0] = '\0';
}

/* The next target for this place begins here: at a dead address it would call a healthy server failed before it tried another. */
static void remember_address(const struct target *t)
{
    struct sockaddr_storage address;

    if (address_parse(t->address, 0, &address))
        resolver_worked(t->owner.config->resolver, t->place.host, t->place.port, &address);
}

/* The probes keep a password for as long as it works. So a mistake in its file would show only at the next start, or when the server fails. */
static void compare_secret(struct target *t)
{
    char conninfo[PG_CONNINFO_MAX];
    struct error err = ERROR_NONE;

    t->secret_flaw[0] = '\0';
    if (place_login(t->owner.config, &t->place, t->address, conninfo, &err) != STATUS_OK)
        text_set(t->secret_flaw, sizeof t->secret_flaw, "%s", err.text);
    else if (!text_equal(conninfo, t->conninfo))
        text_set(t->secret_flaw, sizeof t->secret_flaw,
                 "secret %s has changed, but the server still takes the old password; change the role's password, or "
                 "correct the secret",
                 t->place.password);
    explicit_bzero(conninfo, sizeof conninfo);
}

void target_note_good_login(struct target *t, const struct postgres_view *view)
{
    bool due = ++t->login_count % COMPARE_LOGINS == 0;

    t->seen = *view;
    t->name_due = t->name_due || due || t->name_flaw[0] != '\0';
    if (!t->read_well)
        remember_address(t);
    if (due || t->secret_flaw[0] != '\0')
        compare_secret(t);
}

/* The addresses of a name come in changing order: the address in use is kept while it is among them. If looks there are in vain, the next one gets its
 * turn, as with the server's clients. That ends the looks under way, so it waits until the opinion no longer needs them. */
static void choose_address(const struct target *t, const struct resolve_result *result, char *out)
{
    bool moves_on = t->in_vain && (t->reported.word == OPINION_FAILED || t->reported.word == OPINION_UNKNOWN);
    bool is_gone = t->reported.word == OPINION_FAILED || t->kept_shut_out;
    size_t chosen = 0;

    for (size_t i = 0; i < result->address_count; i++) {
        (void)address_text(&result->addresses[i], false, out, ADDRESS_TEXT_MAX);
        if (text_equal(out, t->address))
            chosen = moves_on ? (i + 1) % result->address_count : i;
    }
    (void)address_text(&result->addresses[chosen], false, out, ADDRESS_TEXT_MAX);
    /* The name was wrong a moment ago, and one bad look does not make it right. */
    if (t->name_flaw[0] != '\0' && !moves_on && !is_gone)
        text_set(out, ADDRESS_TEXT_MAX, "%s", t->address);
}

static struct probe *probe_create(const struct target *t, enum look look, const char *address, const char *conninfo)
{
    const struct prober_config *config = t->owner.config;
    struct probe_postgres_config postgres = { .conninfo = conninfo, .node = config->self, .pace = t->owner.pace };

    if (config->probe_create != NULL)
        return config->probe_create(look, address, conninfo);
    if (look == LOOK_TCP) /* a fresh read tells whether the path is good */
        return NULL;
    if (look == LOOK_HTTP)
        return t->place.health_url[0] != '\0' ? probe_http_create(config->http, t->place.health_url) : NULL;
    postgres.look = look == LOOK_CANARY ? POSTGRES_CANARY : look == LOOK_READ_FRESH ? POSTGRES_FRESH : POSTGRES_READ;
    if (look == LOOK_READ_PERSISTENT && t->sight.site != state_of(t)->services[t->service].primary)
        postgres.met = &t->sight.met; /* a lease may wait for the first read (node/node_lease.c) */
    return probe_postgres_create(config->loop, &postgres);
}

void target_probe_replace(struct target *t, enum look look)
{
    probe_close(t, &t->probes[look]);
    t->probes[look] = probe_create(t, look, t->address, t->conninfo);
    if (t->probes[look] != NULL)
        t->handles_open++;
}

/* False: the login cannot be built, and that was logged. */
static bool locate(struct target *t, const struct resolve_result *result)
{
    char address[ADDRESS_TEXT_MAX];
    char conninfo[PG_CONNINFO_MAX];
    struct error err = ERROR_NONE;

    choose_address(t, result, address);
    if (place_login(t->owner.config, &t->place, address, conninfo, &err) != STATUS_OK) {
        explicit_bzero(conninfo, sizeof conninfo);
        trouble(t, &err);
        return false; /* the timer's turn tries again */
    }
    if (!text_equal(conninfo, t->conninfo)) {
        /* The addresses of a host that is down take turns for as long as it is. */
        if (t->conninfo[0] != '\0')
            log_event(t->in_vain && result->address_count > 1 ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, "site_located_anew",
                      "service=%s site=%s address=%s was=%s", t->service_name, site_name(t), address, t->address);
        if (!text_equal(address, t->address))
            t->name_flaw[0] = '\0';
        (void)text_copy(t->address, sizeof t->address, address);
        (void)text_copy(t->conninfo, sizeof t->conninfo, conninfo);
        t->in_vain = t->kept_shut_out = false;
        for (enum look look = 0; look < LOOK_COUNT; look++)
            target_probe_replace(t, look);
    }
    explicit_bzero(conninfo, sizeof conninfo);
    return true;
}

/* The trouble stands while the name does not resolve, also when its last addresses are known. */
static void locate_by_book(struct target *t, const struct error *err)
{
    struct resolve_result last;

    if (!resolver_recall(t->owner.config->resolver, t->place.host, t->place.port, &last) || locate(t, &last))
        trouble(t, err);
}

/* A server without lease_guard shows no instance, and can only be told from its standby and from another database. */
static bool is_same_server(const struct postgres_view *a, const struct postgres_view *b)
{
    return a->instance == b->instance && a->system_identifier == b->system_identifier &&
           a->in_recovery == b->in_recovery;
}

/* One fresh read beside the looks, which go on. */
static void try_address(struct target *t, const struct sockaddr_storage *other, probe_cb done)
{
    char address[ADDRESS_TEXT_MAX], conninfo[PG_CONNINFO_MAX];
    struct error err = ERROR_NONE;

    probe_close(t, &t->trial);
    t->trial_address = *other;
    (void)address_text(other, false, address, sizeof address);
    /* A login that cannot be built is told by compare_secret(). */
    if (place_login(t->owner.config, &t->place, address, conninfo, &err) == STATUS_OK) {
        t->trial = probe_create(t, LOOK_READ_FRESH, address, conninfo);
        t->handles_open++;
        t->tries = true;
        t->trial->begin(t->trial, state_of(t)->services[t->service].config.timing.probe_timeout_ms, 0, done, t);
    }
    explicit_bzero(conninfo, sizeof conninfo);
}

static void on_tried(void *ctx, const struct probe_result *result)
{
    struct target *t = ctx;
    const struct resolve_result moved = { .address_count = 1, .addresses = { t->trial_address } };
    char address[ADDRESS_TEXT_MAX];

    t->tries = false;
    if (result == NULL || t->closing || result->put_off || !t->read_well)
        return;
    t->name_flaw[0] = '\0';
    if (result->outcome != PROBE_OK || !is_same_server(&result->view, &t->seen))
        text_set(
            t->name_flaw, sizeof t->name_flaw,
            "%s now leads to %s, but that server answers only at %s; correct the name, or let it take logins there",
            TEXT_SHORT(t->place.host, 80), address_text(&t->trial_address, false, address, sizeof address), t->address);
    else if (locate(t, &moved))
        resolver_remember(t->owner.config->resolver, t->place.host, t->place.port, &moved);
}

/* The server answers, so a wrong name must not lead the probes away from it: all nodes read the same record, and would agree that it is down. But a name that
 * has moved with its server must be followed before the old address goes. */
static void compare_name(struct target *t, const struct resolve_result *result)
{
    char address[ADDRESS_TEXT_MAX];

    trouble_over(t);
    for (size_t i = 0; i < result->address_count; i++) {
        if (text_equal(address_text(&result->addresses[i], false, address, sizeof address), t->address)) {
            t->name_flaw[0] = '\0';
            resolver_remember(t->owner.config->resolver, t->place.host, t->place.port, result);
            remember_address(t);
            return;
        }
    }
    if (t->tries)
        return;
    try_address(t, &result->addresses[t->trial_count++ % result->address_count], on_tried);
}

static void on_tried_elsewhere(void *ctx, const struct probe_result *result)
{
    struct target *t = ctx;
    const struct resolve_result other = { .address_count = 1, .addresses = { t->trial_address } };

    t->tries = false;
    if (result == NULL || t->closing || !target_is_current(t, &state_of(t)->services[t->service]) || !t->in_vain ||
        result->outcome != PROBE_OK || !is_same_server(&result->view, &t->seen))
        return;
    (void)locate(t, &other); /* it logs its failure */
}

/* While the kept connection answers, one lost packet must not cost it. And a move would forget that the name is wrong. */
static bool may_try_elsewhere(const struct target *t)
{
    bool kept_in_trouble = t->said[LOOK_READ_PERSISTENT][0] != '\0' || t->open[LOOK_READ_PERSISTENT] > 1;

    return kept_in_trouble && t->name_flaw[0] == '\0' && !t->tries && t->login_count > 0 &&
           t->reported.word != OPINION_FAILED;
}

void target_try_elsewhere(struct target *t)
{
    int family = strchr(t->address, ':') != NULL ? AF_INET6 : AF_INET;
    char address[ADDRESS_TEXT_MAX];
    struct resolve_result known;

    if (!may_try_elsewhere(t) || !resolver_recall(t->owner.config->resolver, t->place.host, t->place.port, &known))
        return;
    /* The first round takes only the other family: a whole one may be lost. */
    for (size_t i = 0; i < 2 * known.address_count; i++) {
        const struct sockaddr_storage *other = &known.addresses[t->trial_count++ % known.address_count];

        if (i < known.address_count ? other->ss_family != family
                                    : !text_equal(address_text(other, false, address, sizeof address), t->address)) {
            try_address(t, other, on_tried_elsewhere);
            return;
        }
    }
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct target *t = ctx;

    t->resolving = NULL;
    if (t->closing || !target_is_current(t, &state_of(t)->services[t->service])) {
        target_handle_closed(t);
        return;
    }
    t->lookups_failed = err != NULL ? t->lookups_failed + 1 : 0;
    if (t->read_well && err != NULL && t->lookups_failed >= LOOKUPS_FAILED_TOLD)
        trouble(t, err);
    else if (t->read_well && err != NULL)
        t->name_due = true;
    else if (t->read_well)
        compare_name(t, result);
    else if (err != NULL)
        locate_by_book(t, err);
    else if (locate(t, result))
        trouble_over(t);
    target_handle_closed(t);
}

void target_locate(struct target *t)
{
    struct resolver *resolver = t->owner.config->resolver;
    int64_t now_us = clock_now_us();
    bool settled = t->conninfo[0] != '\0' && t->read_well && t->trouble[0] == '\0' && !t->name_due;
    bool doubts_the_name = t->read_well || t->name_flaw[0] != '\0';

    if (t->resolving != NULL || settled || now_us - t->located_us < LOCATE_AGAIN_US)
        return;
    t->located_us = now_us;
    t->name_due = false;
    t->handles_open++;
    t->resolving = doubts_the_name ? resolve_again_begin(resolver, t->place.host, SIGHT_RESOLVE_MS, on_resolved, t)
                                   : resolve_remembered_begin(resolver, t->place.host, t->place.port, SIGHT_RESOLVE_MS,
                                                              on_resolved, t);
}

void target_probes_close(struct target *t)
{
    if (t->resolving != NULL)
        resolve_cancel(t->resolving);
    for (enum look look = 0; look < LOOK_COUNT; look++)
        probe_close(t, &t->probes[look]);
    probe_close(t, &t->trial);
}
