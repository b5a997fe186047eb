/* Happy path: at the timer's first turn, resolve the host -> build the login -> create the probes. At each later turn, one look of each kind that
 * applies -> the observer -> a changed opinion is reported. */
#include "probe/target.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/address.h"
#include "io/clock.h"
#include "io/log.h"
#include "io/pg.h"
#include "probe/place.h"
#include "probe/probe_http.h"
#include "probe/probe_postgres.h"

#define LOCATE_AGAIN_US (2 * INT64_C(1000000)) /* between two attempts to find the address and the login */
#define NOTE_AGAIN_US (300 * INT64_C(1000000))
/* A new connection costs the server a process, and the node a login. While the kept ones answer, it only shows that clients still get in. So it is made at
 * every tenth turn, and by a node with many services about ten times a second in all. */
#define FRESH_TURNS 10
#define FRESH_SPACING_US INT64_C(100000)
#define SECRET_LOGINS 10 /* after so many good logins the password is compared with its secret again */
/* A request over TLS keeps the loop busy for about 6 ms. A node with many services makes twenty a second in all. */
#define HTTPS_SPACING_US INT64_C(50000)

struct target {
    struct target_owner owner;
    service_id service;
    char service_name[NAME_MAX_BYTES];
    struct site_config place; /* what the probes were made for */
    uint32_t interval_ms;
    char address[ADDRESS_TEXT_MAX];
    char conninfo[PG_CONNINFO_MAX];   /* "": there are no probes yet */
    struct probe *probes[LOOK_COUNT]; /* NULL: this look is not made */
    int64_t fresh_us;                 /* when the last look on a new connection began */
    int64_t http_us;                  /* when the last look at the application began */
    bool read_well;                   /* the last fresh read got a good answer */
    bool in_vain;                     /* the last fresh read at this address got no connection, or told nothing */
    bool read_nothing;                /* the last fresh read told nothing */
    bool read_no_canary;              /* the last read on the kept connection could not use the canary table */
    bool wrote_nothing;               /* the last canary told nothing, and not for want of a lease */
    struct postgres_setup setup;      /* as of the last good read */
    struct sight sight;
    struct opinion reported;
    char trouble[ERROR_TEXT_MAX];            /* why there are no probes, as last logged; "": none */
    char secret_flaw[ERROR_TEXT_MAX];        /* why the next start of coordd could not log in; "": it could */
    unsigned login_count;                    /* of good fresh reads */
    unsigned open[LOOK_COUNT];               /* looks under way */
    char said[LOOK_COUNT][PROBE_DETAIL_MAX]; /* of the last look that was not OK; "": the last one was */
    int64_t noted_us[LOOK_COUNT]; /* when a look that told nothing was last logged; 0: not since one was OK */
    int64_t refused_us;    /* since when canaries are refused by a guard that is closed; 0: the last one was not */
    bool refused_by_guard; /* the last one */
    epoch_t refused_epoch; /* of those canaries: a new lease gets its own time to open the guard */
    uv_timer_t timer;
    struct resolve *resolving;
    int64_t located_us; /* the last attempt */
    bool closing;
    unsigned handles_open; /* timer, probes, the resolution */
};

/* One look under way. */
struct looking {
    struct target *target;
    struct look_begun begun;
};

static const struct state *state_of(const struct target *t)
{
    return t->owner.config->state(t->owner.config->ctx);
}

static const char *site_name(const struct target *t)
{
    return state_site_name(state_of(t), t->sight.site);
}

bool target_is_current(const struct target *t, const struct service *svc)
{
    const struct site_config *place = svc->present ? service_config_site(&svc->config, t->sight.site) : NULL;

    return place != NULL && text_equal(svc->config.name, t->service_name) &&
           record_equal(&postgres_record, place, &t->place);
}

static void handle_closed(void *ctx)
{
    struct target *t = ctx;
    struct target_owner owner = t->owner;

    ASSERT(t->handles_open > 0);
    if (--t->handles_open > 0)
        return; /* the next one continues */
    explicit_bzero(t->conninfo, sizeof t->conninfo);
    free(t);
    owner.closed(owner.ctx);
}

static void on_timer_closed(uv_handle_t *handle)
{
    handle_closed(handle->data);
}

static void probe_close(struct target *t, enum look look)
{
    struct probe *probe = t->probes[look];

    t->probes[look] = NULL;
    if (probe != NULL)
        probe->close(probe, handle_closed, t);
}

/* --- log lines and reports --- */

static void opinion_log(const struct target *t, const struct opinion *now)
{
    const struct opinion *was = &t->reported;
    const char *said = "";
    bool bad = opinion_fails(now);

    if (now->word == was->word && now->role == was->role && now->ready == was->ready)
        return; /* the kinds of evidence stand in the cluster's events */
    for (unsigned i = 0; bad && i < LOOK_COUNT && said[0] == '\0'; i++)
        said = t->said[i];
    log_event(bad ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, "opinion",
              "service=%s site=%s opinion=%s was=%s role=%s ready=%s seen=%s", t->service_name, site_name(t),
              opinion_word(now->word), opinion_word(was->word), role_word(now->role), now->ready ? "yes" : "no", said);
}

static void report(struct target *t)
{
    struct opinion now = observer_opinion(&t->sight.observer);

    if (opinion_equal(&now, &t->reported))
        return;
    opinion_log(t, &now);
    t->reported = now;
    t->owner.config->on_opinion(t->owner.config->ctx, t->service, t->sight.site);
}

/* A look that tells nothing (a wrong password, a missing table, a closed guard) changes no opinion, so it is logged: once, and again now and then while
 * it lasts. The reasons are not compared, since they hold times and process ids. */
static void note(struct target *t, enum look look, const struct probe_result *result)
{
    int64_t now_us = clock_now_us();
    bool closed = look == LOOK_CANARY && result->view.guard_closed;

    if (result->outcome == PROBE_OK) {
        t->said[look][0] = '\0';
        t->noted_us[look] = 0;
        return;
    }
    (void)text_copy(t->said[look], PROBE_DETAIL_MAX, result->detail);
    if (result->outcome != PROBE_NEUTRAL || (t->noted_us[look] != 0 && now_us - t->noted_us[look] < NOTE_AGAIN_US))
        return;
    t->noted_us[look] = now_us;
    log_event(closed ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING, "look_tells_nothing", "service=%s site=%s look=%s reason=%s",
              t->service_name, site_name(t), look_word(look), t->said[look]);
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

/* --- looks --- */

static void note_refusal(struct target *t, const struct probe_result *result, epoch_t epoch)
{
    bool refused = result->outcome == PROBE_NEUTRAL && postgres_view_refuses_writes(&result->view);

    t->wrote_nothing = result->outcome == PROBE_NEUTRAL && !refused;
    if (!refused)
        t->refused_us = 0;
    else if (t->refused_us == 0 || t->refused_epoch != epoch)
        t->refused_us = clock_now_us();
    t->refused_epoch = epoch;
    t->refused_by_guard = result->view.guard_closed;
}

static void note_another_database(struct target *t, const struct service *svc, uint64_t system, bool known)
{
    if (!known)
        log_event(LOG_LEVEL_ERROR, "another_database",
                  "service=%s site=%s address=%s system_identifier=%" PRIu64 " expected=%" PRIu64 " fix=%s",
                  t->service_name, site_name(t), t->address, system, svc->mark.system,
                  "correct host and port in the services file, or make a new copy of the primary there");
    text_set(t->said[LOOK_READ_FRESH], PROBE_DETAIL_MAX, "another database answers there: system identifier %" PRIu64,
             system);
    t->read_nothing = t->in_vain = true;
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

    if (++t->login_count % SECRET_LOGINS != 0 && t->secret_flaw[0] == '\0')
        return;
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

static void look(struct target *t, enum look look, const struct state *s);

/* The service may have been removed or have moved since the look began. */
static void on_look(void *ctx, const struct probe_result *result)
{
    struct target *t = ((struct looking *)ctx)->target;
    const struct look_begun begun = ((struct looking *)ctx)->begun;
    const struct prober_config *config = t->owner.config;
    const struct service *svc = &state_of(t)->services[t->service];
    bool ok = result != NULL && result->outcome == PROBE_OK, was_another = t->sight.another;

    free(ctx);
    t->open[begun.look]--;
    if (result == NULL || t->closing || !target_is_current(t, svc))
        return;
    if (ok && (begun.look == LOOK_READ_FRESH || begun.look == LOOK_READ_PERSISTENT))
        config->on_read(config->ctx, t->service, t->sight.site, result->view.instance);
    if (sight_take(&t->sight, svc, &begun, result, clock_wall_ms())) {
        note(t, begun.look, result);
        if (begun.look == LOOK_CANARY)
            note_refusal(t, result, begun.epoch);
    }
    if (result->put_off) {
        if (begun.look == LOOK_READ_FRESH)
            t->fresh_us = 0; /* it is still due */
        report(t);
        return;
    }
    if (t->sight.another) {
        if (begun.look == LOOK_READ_FRESH)
            note_another_database(t, svc, result->view.system_identifier, was_another);
        report(t);
        return;
    }
    if (begun.look == LOOK_READ_FRESH) {
        if (ok && !t->read_well)
            remember_address(t);
        if (ok)
            compare_secret(t);
        t->read_well = ok;
        t->read_nothing = result->outcome == PROBE_NEUTRAL;
        t->in_vain = t->read_nothing || (!ok && !result->view.reached);
    }
    if (begun.look == LOOK_READ_PERSISTENT && (!ok || sight_is_another(svc, result)) && t->read_well &&
        t->open[LOOK_READ_FRESH] == 0)
        look(t, LOOK_READ_FRESH, state_of(t)); /* new connections count, and this turn has tried none */
    if (begun.look == LOOK_READ_PERSISTENT && ok) {
        t->read_no_canary = result->view.no_canary;
        t->setup = result->view.setup;
    }
    report(t);
    if (begun.look == LOOK_CANARY && ok)
        config->on_acknowledged(config->ctx, t->service, t->sight.site, begun.epoch, begun.looked_index);
}

static void look(struct target *t, enum look look, const struct state *s)
{
    const struct service *svc = &s->services[t->service];
    struct probe *probe = t->probes[look];
    /* At the primary a long transaction bloats the canary table, and a read must stay quick. */
    epoch_t epoch = look == LOOK_CANARY || t->sight.site != svc->primary ? svc->lease.epoch : 0;
    struct looking *looking;

    if (probe == NULL)
        return;
    looking = memory_uninitialized(sizeof *looking);
    *looking = (struct looking){ t, { look, s->applied_index, svc->lease.epoch, clock_wall_ms(), clock_now_us() } };
    if (look == LOOK_READ_FRESH)
        t->fresh_us = clock_now_us();
    if (look == LOOK_HTTP)
        t->http_us = clock_now_us();
    t->open[look]++;
    probe->begin(probe, svc->config.timing.probe_timeout_ms, epoch, on_look, looking);
}

/* --- where to look, and with which login --- */

/* The addresses of a name come in changing order: the address in use is kept while it is among them. If looks there are in vain, the next one gets its
 * turn, as with the server's clients. That ends the looks under way, so it waits until the opinion no longer needs them. */
static void choose_address(const struct target *t, const struct resolve_result *result, char *out)
{
    bool moves_on = t->in_vain && (t->reported.word == OPINION_FAILED || t->reported.word == OPINION_UNKNOWN);
    size_t chosen = 0;

    for (size_t i = 0; i < result->address_count; i++) {
        (void)address_text(&result->addresses[i], false, out, ADDRESS_TEXT_MAX);
        if (text_equal(out, t->address))
            chosen = moves_on ? (i + 1) % result->address_count : i;
    }
    (void)address_text(&result->addresses[chosen], false, out, ADDRESS_TEXT_MAX);
}

static struct probe *probe_create(const struct target *t, enum look look)
{
    const struct prober_config *config = t->owner.config;
    struct probe_postgres_config postgres = { .conninfo = t->conninfo, .node = config->self, .pace = t->owner.pace };

    if (config->probe_create != NULL)
        return config->probe_create(look, t->address, t->conninfo);
    if (look == LOOK_TCP) /* a fresh read tells whether the path is good */
        return NULL;
    if (look == LOOK_HTTP)
        return t->place.health_url[0] != '\0' ? probe_http_create(config->http, t->place.health_url) : NULL;
    postgres.look = look == LOOK_CANARY ? POSTGRES_CANARY : look == LOOK_READ_FRESH ? POSTGRES_FRESH : POSTGRES_READ;
    if (look == LOOK_READ_PERSISTENT && t->sight.site != state_of(t)->services[t->service].primary)
        postgres.met = &t->sight.met; /* a lease may wait for the first read (node/node_lease.c) */
    return probe_postgres_create(config->loop, &postgres);
}

static void probe_replace(struct target *t, enum look look)
{
    probe_close(t, look);
    t->probes[look] = probe_create(t, look);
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
        (void)text_copy(t->address, sizeof t->address, address);
        (void)text_copy(t->conninfo, sizeof t->conninfo, conninfo);
        t->in_vain = false;
        for (enum look look = 0; look < LOOK_COUNT; look++)
            probe_replace(t, look);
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

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct target *t = ctx;

    t->resolving = NULL;
    if (!t->closing && err != NULL)
        locate_by_book(t, err);
    else if (!t->closing && locate(t, result))
        trouble_over(t);
    handle_closed(t);
}

static void locate_begin(struct target *t)
{
    int64_t now_us = clock_now_us();
    bool settled = t->conninfo[0] != '\0' && t->read_well && t->trouble[0] == '\0';

    if (t->resolving != NULL || settled || now_us - t->located_us < LOCATE_AGAIN_US)
        return;
    t->located_us = now_us;
    t->handles_open++;
    t->resolving = resolve_remembered_begin(t->owner.config->resolver, t->place.host, t->place.port, SIGHT_RESOLVE_MS,
                                            on_resolved, t);
}

static bool fresh_due(const struct target *t, const struct service *svc)
{
    const struct damper *looks = t->sight.observer.looks;
    int64_t interval_us = (int64_t)svc->config.timing.probe_interval_ms * 1000;
    int64_t own_us = FRESH_TURNS * interval_us - interval_us / 2;
    int64_t all_us = (int64_t)state_of(t)->service_end * svc->config.site_count * FRESH_SPACING_US;
    bool writes_falter =
        looks[LOOK_CANARY].is != LOOK_FAILED && (t->open[LOOK_CANARY] > 0 || looks[LOOK_CANARY].fails > 0);

    if (!t->read_well || looks[LOOK_READ_FRESH].is != LOOK_OK || t->sight.another ||
        t->open[LOOK_READ_PERSISTENT] > 0 || writes_falter)
        return true;
    return t->fresh_us == 0 || clock_now_us() - t->fresh_us >= (own_us > all_us ? own_us : all_us);
}

static bool http_due(const struct target *t, const struct service *svc)
{
    int64_t until_us = clock_now_us() + (int64_t)svc->config.timing.probe_interval_ms * 500;

    /* A request that was given up may still load the application. So once the application counts as failed, it gets one request at a time. */
    if (t->open[LOOK_HTTP] > 0 && t->sight.observer.looks[LOOK_HTTP].is == LOOK_FAILED)
        return false;
    return strncasecmp(t->place.health_url, "https:", 6) != 0 ||
           until_us - t->http_us >= state_of(t)->service_end * HTTPS_SPACING_US;
}

static void on_turn(uv_timer_t *timer)
{
    struct target *t = timer->data;
    const struct state *s = state_of(t);
    const struct service *svc = &s->services[t->service];

    if (!target_is_current(t, svc))
        return; /* prober_on_state() is about to close it */
    locate_begin(t);
    if (fresh_due(t, svc))
        look(t, LOOK_READ_FRESH, s);
    look(t, LOOK_READ_PERSISTENT, s);
    if (svc->primary == t->sight.site) {
        look(t, LOOK_CANARY, s);
        if (http_due(t, svc))
            look(t, LOOK_HTTP, s);
    }
}

/* --- life --- */

/* Each node, service and site has a phase of its own, so that looks do not come in step. */
static void start_turns(struct target *t, uint32_t interval_ms)
{
    uint64_t phase_ms = (t->owner.config->self * 37 + t->service * 61u + t->sight.site * 89u) % interval_ms;

    t->interval_ms = interval_ms;
    ASSERT(uv_timer_start(&t->timer, on_turn, phase_ms, interval_ms) == 0);
}

struct target *target_open(const struct target_owner *owner, struct sight_shared *shared, service_id service,
                           site_id site)
{
    struct target *t = memory_zeroed(sizeof *t);
    const struct service *svc = &owner->config->state(owner->config->ctx)->services[service];
    const struct site_config *place = service_config_site(&svc->config, site);

    ASSERT(place != NULL);
    t->owner = *owner;
    t->service = service;
    (void)text_copy(t->service_name, sizeof t->service_name, svc->config.name);
    t->place = *place;
    t->located_us = clock_now_us() - LOCATE_AGAIN_US;
    sight_init(&t->sight, shared, site);
    t->timer.data = t;
    ASSERT(uv_timer_init(owner->config->loop, &t->timer) == 0);
    t->handles_open = 1;
    start_turns(t, svc->config.timing.probe_interval_ms);
    return t;
}

void target_close(struct target *t)
{
    ASSERT(!t->closing);
    t->closing = true;
    if (t->resolving != NULL)
        resolve_cancel(t->resolving);
    for (enum look look = 0; look < LOOK_COUNT; look++)
        probe_close(t, look);
    uv_close((uv_handle_t *)&t->timer, on_timer_closed);
}

/* The sessions at the database are kept: while logins hang, only they show that it works. */
static void follow_health_url(struct target *t, const char *url)
{
    if (text_equal(url, t->place.health_url))
        return;
    text_set(t->place.health_url, sizeof t->place.health_url, "%s", url);
    if (t->conninfo[0] != '\0')
        probe_replace(t, LOOK_HTTP);
    observer_forget(&t->sight.observer, LOOK_HTTP);
    t->said[LOOK_HTTP][0] = '\0';
    t->http_us = 0;
    report(t);
}

bool target_follows(struct target *t, const struct service *svc)
{
    uint32_t interval_ms = svc->config.timing.probe_interval_ms;

    if (!target_is_current(t, svc))
        return false;
    if (interval_ms != t->interval_ms)
        start_turns(t, interval_ms);
    follow_health_url(t, service_config_site(&svc->config, t->sight.site)->health_url);
    return true;
}

void target_primary_changed(struct target *t)
{
    sight_primary_changed(&t->sight);
    t->refused_us = 0;
    t->wrote_nothing = false;
    t->said[LOOK_CANARY][0] = '\0';
    t->noted_us[LOOK_CANARY] = 0;
    t->said[LOOK_HTTP][0] = '\0';
    report(t);
}

const struct sight *target_sight(const struct target *t)
{
    return &t->sight;
}

const char *target_blind(const struct target *t)
{
    if (t->trouble[0] != '\0')
        return t->trouble;
    if (t->read_nothing)
        return t->said[LOOK_READ_FRESH];
    if (t->read_no_canary)
        return "the table coord.canary is locked, missing or closed to its role, so neither commits nor lag are "
               "tested: end the lock, correct dbname and user, or repeat the end of setup.sql at the primary";
    return t->wrote_nothing ? t->said[LOOK_CANARY] : NULL;
}

const char *target_secret_flaw(const struct target *t)
{
    return t->read_well && t->secret_flaw[0] != '\0' ? t->secret_flaw : NULL;
}

const struct postgres_setup *target_setup(const struct target *t)
{
    return &t->setup;
}

int64_t target_refused_ms(const struct target *t)
{
    if (t->refused_us == 0 || t->refused_epoch != state_of(t)->services[t->service].lease.epoch)
        return 0;
    return (clock_now_us() - t->refused_us) / 1000 + 1;
}

const char *target_refused_why(const struct target *t)
{
    return target_refused_ms(t) > 0 && !t->refused_by_guard ? t->said[LOOK_CANARY] : NULL;
}

bool target_lag(const struct target *t, struct prober_lag *out)
{
    int64_t written_ms = t->sight.observer.canary_written_ms, seen_ms = t->sight.observer.canary_seen_ms;

    if (t->sight.received_lsn == 0 || t->sight.shared->primary_lsn == 0 || written_ms < 0 || seen_ms < 0)
        return false;
    out->bytes = sight_lacks_bytes(&t->sight);
    out->ms = written_ms > seen_ms ? written_ms - seen_ms : 0;
    out->current = t->sight.shared->primary_read && t->sight.observer.looks[LOOK_READ_PERSISTENT].is != LOOK_FAILED;
    return true;
}
