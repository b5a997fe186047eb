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
#include "io/clock.h"
#include "io/log.h"
#include "probe/probe_postgres.h"
#include "probe/target_parts.h"

#define NOTE_AGAIN_US (300 * INT64_C(1000000))
/* A new connection costs the server a process, and the node a login. While the kept ones answer, it only shows that clients still get in. So it is made at
 * every tenth turn, and by a node with many services about ten times a second in all. */
#define FRESH_TURNS 10
#define FRESH_SPACING_US INT64_C(100000)
/* A request over TLS keeps the loop busy for about 6 ms. A node with many services makes twenty a second in all. */
#define HTTPS_SPACING_US INT64_C(50000)

/* One look under way. */
struct looking {
    struct target *target;
    struct look_begun begun;
};

bool target_is_current(const struct target *t, const struct service *svc)
{
    const struct site_config *place = svc->present ? service_config_site(&svc->config, t->sight.site) : NULL;

    return place != NULL && text_equal(svc->config.name, t->service_name) &&
           record_equal(&postgres_record, place, &t->place);
}

void target_handle_closed(void *ctx)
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
    target_handle_closed(handle->data);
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

static void look(struct target *t, enum look look, const struct state *s);

/* A server or a pooler has refused the login or the database, or we have refused its certificate. Any other error may well come from our own server. */
static bool is_shut_out(const struct probe_result *result)
{
    const char *sqlstate = result->view.sqlstate;

    return result->outcome == PROBE_NEUTRAL && result->view.reached &&
           (sqlstate[0] == '\0' || strncmp(sqlstate, "28", 2) == 0 || text_has_word("3D000 08P01", sqlstate));
}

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
        if (ok)
            target_note_good_login(t, &result->view);
        t->read_well = ok;
        t->read_nothing = result->outcome == PROBE_NEUTRAL;
        t->in_vain = t->read_nothing || (!ok && !result->view.reached);
        if (t->in_vain && !t->read_nothing)
            target_try_elsewhere(t);
    }
    if (begun.look == LOOK_READ_PERSISTENT && (!ok || sight_is_another(svc, result)) && t->read_well &&
        t->open[LOOK_READ_FRESH] == 0)
        look(t, LOOK_READ_FRESH, state_of(t)); /* new connections count, and this turn has tried none */
    if (begun.look == LOOK_READ_PERSISTENT)
        t->kept_shut_out = is_shut_out(result);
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
    target_locate(t);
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
    target_probes_close(t);
    uv_close((uv_handle_t *)&t->timer, on_timer_closed);
}

/* The sessions at the database are kept: while logins hang, only they show that it works. */
static void follow_health_url(struct target *t, const char *url)
{
    if (text_equal(url, t->place.health_url))
        return;
    text_set(t->place.health_url, sizeof t->place.health_url, "%s", url);
    if (t->conninfo[0] != '\0')
        target_probe_replace(t, LOOK_HTTP);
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

const char *target_restart_flaw(const struct target *t)
{
    const char *flaw = t->secret_flaw[0] != '\0' ? t->secret_flaw : t->name_flaw;

    return t->read_well && flaw[0] != '\0' ? flaw : NULL;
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
