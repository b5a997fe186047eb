#include "prober_fixture.h"

#include "io/log.h"

struct world *w;
struct allowed allowed = { .secret_count = 1, .secrets = { { .name = "postgres", .host_count = 1 } } };

/* --- fakes --- */

static void fake_begin(struct probe *probe, uint32_t timeout_ms, epoch_t epoch, probe_cb done, void *ctx)
{
    struct fake *f = (struct fake *)probe;

    assert_true(timeout_ms > 0);
    assert_false(f->closed);
    assert_true(w->look_count < LOOKS_MAX);
    f->begun++;
    f->open++;
    f->epoch = epoch;
    w->looks[w->look_count++] = (struct fake_look){ f, done, ctx };
}

static void look_end(struct fake_look *look, const struct probe_result *result)
{
    probe_cb done = look->done;

    look->done = NULL;
    look->fake->open--;
    done(look->ctx, result);
}

static void on_fake_closed(uv_handle_t *handle)
{
    struct fake *f = handle->data;

    for (unsigned i = 0; i < w->look_count; i++)
        if (w->looks[i].fake == f && w->looks[i].done != NULL)
            look_end(&w->looks[i], NULL);
    f->on_closed(f->closed_ctx);
}

static void fake_close(struct probe *probe, void (*closed)(void *ctx), void *ctx)
{
    struct fake *f = (struct fake *)probe;

    assert_false(f->closed);
    f->closed = true;
    f->on_closed = closed;
    f->closed_ctx = ctx;
    uv_close((uv_handle_t *)&f->closer, on_fake_closed);
}

static struct probe *fake_create(enum look look, const char *address, const char *conninfo)
{
    struct fake *f = &w->fakes[w->fake_count++];

    assert_true(w->fake_count <= PROBES_MAX);
    f->probe = (struct probe){ .begin = fake_begin, .close = fake_close };
    f->look = look;
    (void)text_copy(f->conninfo, sizeof f->conninfo, conninfo);
    (void)text_copy(f->address, sizeof f->address, address);
    assert_int_equal(uv_timer_init(&w->loop, &f->closer), 0);
    f->closer.data = f;
    return &f->probe;
}

/* --- the prober's owner --- */

static const struct state *applied_state(void *ctx)
{
    (void)ctx;
    return &w->state;
}

static void on_opinion(void *ctx, service_id service, site_id site)
{
    (void)ctx;
    assert_non_null(prober_sight(w->prober, service, site)); /* may be asked at once */
    w->opinion_count++;
}

static void on_acknowledged(void *ctx, service_id service, site_id site, epoch_t epoch, uint64_t looked_index)
{
    (void)ctx;
    assert_int_equal(service, 0);
    assert_int_equal(site, 0);
    w->acknowledged_count++;
    w->acknowledged_epoch = epoch;
    w->acknowledged_index = looked_index;
}

static void on_read(void *ctx, service_id service, site_id site, instance_id instance)
{
    (void)ctx;
    (void)service;
    (void)site;
    (void)instance;
}

static void on_closed(void *count)
{
    ++*(unsigned *)count;
}

static void on_line(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)level;
    w->lines_troubled += strstr(line, "event=site_not_looked_at") != NULL;
    w->lines_nothing += strstr(line, "event=look_tells_nothing") != NULL;
    w->lines_logins_wait += strstr(line, "event=logins_wait") != NULL;
}

/* --- the world --- */

struct site_config *site(unsigned number)
{
    return &w->state.services[0].config.sites[number];
}

/* One service at sites 0 and 1, primary at 0. */
void service_add(void)
{
    struct service *svc = &w->state.services[0];

    svc->present = true;
    (void)text_copy(svc->config.name, sizeof svc->config.name, "app");
    svc->config.timing = timing_of(PROFILE_METRO);
    svc->config.timing.probe_interval_ms = INTERVAL_MS;
    svc->config.max_lag_ms = 10000;
    svc->config.max_lag_bytes = 1u << 20;
    svc->config.site_count = 2;
    svc->primary = 0;
    svc->lease.epoch = 7;
    for (unsigned i = 0; i < 2; i++) {
        site(i)->site = (site_id)i;
        text_set(site(i)->host, sizeof site(i)->host, "192.0.2.%u", i + 1);
        site(i)->port = 5432;
        (void)text_copy(site(i)->user, sizeof site(i)->user, "coord");
        text_set(site(i)->health_url, sizeof site(i)->health_url, "http://192.0.2.%u/health", i + 1);
        text_set(w->state.sites[i].name, sizeof w->state.sites[i].name, "site-%u", i);
    }
}

void apply_config(void)
{
    w->state.config_version++;
    w->state.applied_index++;
    prober_on_state(w->prober);
}

static int open_with(bool fakes)
{
    struct error err = ERROR_NONE;

    w = calloc(1, sizeof *w);
    assert_non_null(w);
    assert_int_equal(uv_loop_init(&w->loop), 0);
    log_set_sink(on_line, NULL);
    state_init(&w->state);
    w->state.applied_index = 100;
    w->resolver = resolver_create(&w->loop, "127.0.0.1:9", &err);
    assert_non_null(w->resolver);
    w->prober = prober_create(&(struct prober_config){ .loop = &w->loop,
                                                       .resolver = w->resolver,
                                                       .allowed = &allowed,
                                                       .self = 1,
                                                       .probe_create = fakes ? fake_create : NULL,
                                                       .state = applied_state,
                                                       .on_opinion = on_opinion,
                                                       .on_acknowledged = on_acknowledged,
                                                       .on_read = on_read });
    assert_non_null(w->prober);
    return 0;
}

int open_world(void **state)
{
    (void)state;
    return open_with(true);
}

int open_world_with_real_probes(void **state)
{
    (void)state;
    return open_with(false);
}

/* Whatever is under way ends, every look's `done` has come, and nothing is left on the loop. */
int close_world(void **state)
{
    (void)state;
    prober_close(w->prober, on_closed, &w->closed_count);
    for (int turn = 0; turn < 1000 && w->closed_count == 0; turn++)
        (void)uv_run(&w->loop, UV_RUN_ONCE);
    assert_int_equal(w->closed_count, 1);
    for (unsigned i = 0; i < w->look_count; i++)
        assert_null(w->looks[i].done);
    resolver_close(w->resolver, on_closed, &w->resolver_closed);
    (void)uv_run(&w->loop, UV_RUN_DEFAULT);
    assert_int_equal(w->resolver_closed, 1);
    assert_int_equal(uv_loop_close(&w->loop), 0);
    log_set_sink(NULL, NULL);
    free(w);
    return 0;
}

void run_until(bool (*holds)(void), const char *what)
{
    uint64_t until_ms = uv_now(&w->loop) + PATIENCE_MS;

    while (!holds()) {
        if (uv_now(&w->loop) > until_ms)
            fail_msg("not seen: %s", what);
        (void)uv_run(&w->loop, UV_RUN_ONCE);
    }
}

/* The probe that is in use for this look at this site's address, or NULL. */
struct fake *probe_of(unsigned site_number, enum look look)
{
    char address[64];

    text_set(address, sizeof address, "192.0.2.%u", site_number + 1);
    for (unsigned i = 0; i < w->fake_count; i++)
        if (!w->fakes[i].closed && w->fakes[i].look == look && text_equal(w->fakes[i].address, address))
            return &w->fakes[i];
    return NULL;
}

bool everything_is_looked_at(void)
{
    for (unsigned i = 0; i < 2; i++)
        for (unsigned look = 0; look < LOOK_COUNT; look++) {
            const struct fake *f = probe_of(i, (enum look)look);
            bool only_at_primary = look == LOOK_CANARY || look == LOOK_HTTP;

            if (look == LOOK_TCP) /* what a fresh read tells */
                continue;
            if (f == NULL || (f->begun == 0 && (i == 0 || !only_at_primary)))
                return false;
        }
    return true;
}

void answer_with(struct fake *f, const struct probe_result *result)
{
    for (unsigned i = 0; i < w->look_count; i++)
        if (w->looks[i].fake == f && w->looks[i].done != NULL)
            look_end(&w->looks[i], result);
}

void answer(struct fake *f, enum probe_outcome outcome, const struct postgres_view *view)
{
    struct probe_result r = { .outcome = outcome, .detail = "as the test says" };

    if (view != NULL)
        r.view = *view;
    answer_with(f, &r);
}

struct opinion opinion_of(unsigned site_number)
{
    const struct sight *sight = prober_sight(w->prober, 0, (site_id)site_number);

    assert_non_null(sight);
    return observer_opinion(&sight->observer);
}

bool primary_is_up(void)
{
    const struct postgres_view primary = { .in_recovery = false, .current_lsn = 5000 };

    answer(probe_of(0, LOOK_READ_FRESH), PROBE_OK, &primary);
    answer(probe_of(0, LOOK_READ_PERSISTENT), PROBE_OK, &primary);
    return opinion_of(0).word == OPINION_UP;
}

void begin(void)
{
    service_add();
    apply_config();
    run_until(everything_is_looked_at, "a look of each kind");
}
