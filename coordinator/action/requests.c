/* Each turn judges the answers of the previous one, then asks every counter again. A lost site does not answer, so its share is estimated: the service's
 * rate before the move, minus what arrives elsewhere. */
#include "action/requests.h"

#include <stdlib.h>
#include <string.h>

#include "action/step.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"

#define USUAL_TURNS 12       /* the usual rate is averaged over so many turns */
#define AFTER_MS_MAX 3600000 /* after this, the rate differs by the time of day anyway */

struct counter { /* of one service at one site */
    struct requests *requests;
    service_id service;
    site_id site;
    struct http *http; /* NULL: not asked now */
    bool count_known, rate_known;
    double count; /* at at_us */
    int64_t at_us;
    double rate;   /* a second */
    char why[250]; /* why the rate is not known */
};

struct counted { /* one service */
    uint64_t config_version;
    bool usual_known;
    double usual; /* a second at all sites together, while nothing moves */
    struct counter counters[SITES_MAX];
};

struct requests {
    struct requests_config config;
    uv_timer_t timer;
    unsigned open;             /* the timer and the questions */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
    struct counted services[SERVICES_MAX];
};

/* ---- one counter ---- */

/* Sums all "NAME{...} VALUE" lines of a page in Prometheus' text format. With an empty `name` the whole page is one number. False: no number was found. */
static bool read_count(const char *page, const char *name, double *out)
{
    size_t length = strlen(name);
    bool found = false;
    char *end;

    *out = length == 0 ? strtod(page, &end) : 0;
    if (length == 0)
        return end != page;
    for (const char *line = page; *line != '\0'; line += strcspn(line, "\n"), line += *line == '\n') {
        const char *before = line + length; /* the value */

        if (strncmp(line, name, length) != 0)
            continue;
        if (*before == '{') /* a label may hold a brace, too */
            before = memrchr(line, '}', strcspn(line, "\n"));
        if (before == NULL || (*before != ' ' && *before != '}'))
            continue;
        *out += strtod(before + 1, &end);
        found = found || end != before + 1;
    }
    return found;
}

static void take_count(struct counter *c, double count)
{
    int64_t now_us = clock_now_us();

    c->rate_known = c->count_known && count >= c->count; /* else the counter was reset */
    if (c->rate_known)
        c->rate = (count - c->count) * 1e6 / (double)(now_us - c->at_us);
    else
        text_set(c->why, sizeof c->why, "counted from now on");
    c->count_known = true;
    c->count = count;
    c->at_us = now_us;
}

static void end_one(struct requests *r)
{
    if (--r->open > 0)
        return;
    r->closed(r->closed_ctx);
    free(r);
}

/* The counter that the services file names; NULL: none. */
static const char *url_of(const struct state *s, service_id service, site_id site)
{
    const struct site_config *config = service_config_site(&s->services[service].config, site);

    return config != NULL && config->requests_url[0] != '\0' ? config->requests_url : NULL;
}

static void on_answer(void *ctx, const struct http_response *response, const struct error *err)
{
    struct counter *c = ctx;
    struct requests *r = c->requests;
    const struct state *s = r->config.state(r->config.ctx);
    const char *url = url_of(s, c->service, c->site), *name = url != NULL ? strchr(url, '#') : NULL;
    double count;

    c->http = NULL;
    c->rate_known = false;
    name = name != NULL ? name + 1 : "";
    if (err != NULL)
        text_set(c->why, sizeof c->why, "%s", err->text);
    else if (response->status_code != 200)
        text_set(c->why, sizeof c->why, "the page answers %d", response->status_code);
    else if (response->body_cut)
        text_set(c->why, sizeof c->why, "the page is longer than %d KiB", HTTP_BODY_MAX / 1024);
    else if (!read_count(response->body, name, &count))
        text_set(c->why, sizeof c->why, "the page has no number%s%s", name[0] != '\0' ? " of " : "", name);
    else if (s->services[c->service].config_version == r->services[c->service].config_version)
        take_count(c, count);
    end_one(r);
}

static void ask(struct counter *c, const char *url)
{
    const struct http_request request = {
        .method = "GET", .url = url, .timeout_ms = c->requests->config.interval_ms, .response_bytes_max = HTTP_BODY_MAX
    };

    c->http = http_begin(c->requests->config.http, &request, on_answer, c);
    c->requests->open++;
}

/* ---- one service ---- */

/* Updates the usual rate; only called while the service is not moving. */
static void learn(struct counted *w, double all)
{
    w->usual += (all - w->usual) / (w->usual_known ? USUAL_TURNS : 1);
    w->usual_known = true;
}

static void judge(struct requests *r, service_id service)
{
    const struct state *s = r->config.state(r->config.ctx);
    const struct service *svc = &s->services[service];
    struct counted *w = &r->services[service];
    const struct counter *here = &w->counters[svc->primary];
    double all = 0;
    bool silent = false;
    char how[100];

    for (unsigned i = 0; i < SITES_MAX; i++) {
        if (url_of(s, service, (site_id)i) != NULL && w->counters[i].rate_known)
            all += w->counters[i].rate;
        else if (url_of(s, service, (site_id)i) != NULL)
            silent = true;
    }
    if (!here->rate_known)
        return;
    if (!service_awaits(svc, FOLLOWED_REQUESTS) || s->now_ms - svc->operation.started_ms > AFTER_MS_MAX) {
        if (!operation_active(&svc->operation))
            learn(w, all);
        return;
    }
    if (silent && !w->usual_known)
        return; /* this coordd has not seen what the lost site had */
    if (silent && w->usual > all)
        all = w->usual;
    if (here->rate > 0 && here->rate >= 0.9 * all) {
        text_set(how, sizeof how, "%.1f of %.1f a second", here->rate, all);
        r->config.moved(r->config.ctx, service, how);
    }
}

static void turn(struct requests *r, service_id service)
{
    const struct state *s = r->config.state(r->config.ctx);
    struct counted *w = &r->services[service];

    if (w->config_version == s->services[service].config_version) {
        judge(r, service);
    } else {
        w->config_version = s->services[service].config_version;
        w->usual_known = false;
        for (unsigned i = 0; i < SITES_MAX; i++)
            w->counters[i].count_known = w->counters[i].rate_known = false;
    }
    for (unsigned i = 0; i < SITES_MAX; i++) {
        struct counter *c = &w->counters[i];
        const char *url = url_of(s, service, (site_id)i);

        if (url == NULL || c->http != NULL)
            continue;
        c->requests = r;
        c->service = service;
        c->site = (site_id)i;
        ask(c, url);
    }
}

static void on_turn(uv_timer_t *timer)
{
    struct requests *r = timer->data;
    const struct state *s = r->config.state(r->config.ctx);

    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && s->services[i].primary != SITE_NONE)
            turn(r, (service_id)i);
}

void requests_say(const struct requests *r, service_id service, char *out, size_t capacity_bytes)
{
    const struct state *s = r->config.state(r->config.ctx);
    const struct service *svc = &s->services[service];

    out[0] = '\0';
    for (unsigned i = 0; svc->present && i < SITES_MAX; i++) {
        const struct counter *c = &r->services[service].counters[i];

        if (url_of(s, service, (site_id)i) == NULL || (!c->rate_known && i != svc->primary))
            continue; /* at a standby site the application may be off */
        text_add(out, capacity_bytes, "%s%s ", out[0] != '\0' ? ", " : "", state_site_name(s, (site_id)i));
        if (c->rate_known)
            text_add(out, capacity_bytes, "%.1f a second", c->rate);
        else
            text_add(out, capacity_bytes, "not known: %s",
                     c->why[0] != '\0' ? c->why : "the page has not answered yet");
    }
}

/* ---- life ---- */

struct requests *requests_create(const struct requests_config *config)
{
    struct requests *r = memory_zeroed(sizeof *r);

    r->config = *config;
    r->open = 1;
    r->timer.data = r;
    ASSERT(uv_timer_init(http_client_loop(config->http), &r->timer) == 0);
    ASSERT(uv_timer_start(&r->timer, on_turn, config->interval_ms, config->interval_ms) == 0);
    return r;
}

static void on_closed(uv_handle_t *timer)
{
    end_one(timer->data);
}

void requests_close(struct requests *r, void (*closed)(void *ctx), void *ctx)
{
    r->closed = closed;
    r->closed_ctx = ctx;
    for (unsigned i = 0; i < SERVICES_MAX; i++)
        for (unsigned k = 0; k < SITES_MAX; k++)
            if (r->services[i].counters[k].http != NULL)
                http_cancel(r->services[i].counters[k].http); /* on_answer continues */
    uv_close((uv_handle_t *)&r->timer, on_closed);
}
