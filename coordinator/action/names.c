/* Each service has its own look. For each name the look finds the authorities, asks each of them, then asks the public resolvers. After the last name it is
 * judged. One missing answer is ignored. An authority that stays silent misleads no client, but is reported. */
#include "action/names.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "dns/authority_check.h"
#include "dns/sentinel.h"
#include "io/clock.h"
#include "io/json.h"
#include "io/log.h"

#define QUESTION_MS 1000u
#define DELEGATION_MS                                                                                                  \
    3000u              /* a question for each label, and each waits half a second while the first resolver is lost */
#define REST_MS 300000 /* between two looks when all is well */
#define AGAIN_MS_MIN 250
#define AGAIN_MS_MAX 10000 /* while something is wrong, so that a repair shows soon */
#define SPREADING_MS 60000 /* providers allow their authorities this long after a change */
#define SILENT_LOOKS 3

/* Which servers are being asked. */
enum phase {
    AUTHORITIES, /* those that the step names, else the name servers of the delegation */
    OWN,         /* no authority answers this node: the resolvers that the node itself uses */
    OTHERS       /* the public resolvers in the node's file, only for display */
};

struct names_look {
    struct watched *of;
    struct resolve *resolving; /* one of the two is under way */
    struct authority_check *check;
    bool over; /* the service has changed, or we are closing: ignore the result */
    char service[NAME_MAX_BYTES], site[NAME_MAX_BYTES], address[ADDRESS_MAX_BYTES];
    enum phase phase;
    uint8_t step; /* the takeover step that holds the next name */
    uint8_t also; /* the next name's place in that step: 0 is `name`, then come those of `also` */
    char name[DNS_NAME_MAX];
    bool by_mark; /* the address is not known, so the name's sentinel is asked for */
    uint32_t ttl_s;
    uint8_t server_count;
    char servers[AUTHORITIES_MAX][HOST_TEXT_MAX];
    /* For any name. elsewhere: an authority gives another address; silent: one gives no answer; unseen: none answers; lagging: a resolver gives another
     * address; long_ttl: the ttl is much too long. */
    bool elsewhere, silent, unseen, lagging, long_ttl;
    struct names_view view;
};

struct watched {
    struct names *names;
    service_id service;
    uint64_t config_version;
    site_id primary;
    epoch_t moved_epoch;  /* with which the service came to that site; 0: that move is not known any more */
    operation_id awaited; /* the last operation that DNS had to follow */
    int64_t changed_us;   /* when one of the three above last changed */
    int64_t spread_us;    /* until then DNS may lag behind a move */
    operation_id seen;    /* the last operation of any kind */
    uint8_t silent_looks;
    bool has_names;
    uv_timer_t timer;        /* of the next look */
    struct names_look *look; /* NULL: none is under way */
    struct names_view view;
};

struct names {
    struct names_config config;
    unsigned open;             /* timers */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
    struct watched services[SERVICES_MAX];
};

static const struct state *state_of(const struct watched *w)
{
    return w->names->config.state(w->names->config.ctx);
}

/* ---- which name ---- */

static void take_name(struct names_look *l, const char *name, const struct json_t *keys)
{
    const struct json_t *servers = json_look(keys, "servers");
    size_t count = json_item_count(servers);

    text_set(l->name, sizeof l->name, "%.*s", (int)dns_name_length(name), name);
    l->ttl_s = (uint32_t)json_look_int(keys, "ttl", 0);
    l->server_count = 0;
    for (size_t i = 0; i < count && i < AUTHORITIES_MAX; i++)
        text_set(l->servers[l->server_count++], HOST_TEXT_MAX, "%s", json_item_text(servers, i));
}

/* True if the step points DNS at a site and has a name at place `also`. A proxied name resolves to the provider's address, so its sentinel is checked. */
static bool step_has_name(struct names_look *l, const struct takeover_step *step, uint8_t also)
{
    const struct action *action = action_named(step->action);
    struct json_t *keys;
    const char *name;
    bool has;

    if (action == NULL || !action->points_dns)
        return false;
    keys = json_read(step->with, strlen(step->with), NULL);
    name = also == 0 ? json_look_text(keys, "name") : json_item_text(json_look(keys, "also"), also - 1u);
    has = name != NULL;
    l->by_mark = !action->needs_address || json_look_bool(keys, "proxied");
    if (has)
        take_name(l, name, keys);
    json_free(keys);
    return has;
}

/* False: no name is left. */
static bool next_name(struct names_look *l, const struct service_config *config)
{
    for (; l->step < config->takeover_count; l->step++, l->also = 0)
        if (step_has_name(l, &config->takeover[l->step], l->also)) {
            l->also++;
            return true;
        }
    return false;
}

/* ---- what is answered ---- */

/* Keeps only the first fix of a look. */
static void fix(struct names_look *l, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void fix(struct names_look *l, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (l->view.fix[0] == '\0')
        text_set_list(l->view.fix, sizeof l->view.fix, format, arguments);
    va_end(arguments);
}

static void judge_ttl(struct names_look *l, uint32_t ttl_s)
{
    text_add(l->view.text, sizeof l->view.text, ", ttl %" PRIu32, ttl_s);
    if (ttl_s <= 2 * l->ttl_s + 10)
        return;
    l->long_ttl = true;
    text_add(l->view.text, sizeof l->view.text,
             ", not %" PRIu32 ": after a move clients go to the old site for so long", l->ttl_s);
    fix(l, "coordctl takeover %s", l->service);
}

/* Judges the answers of the name's authorities, or of the node's own resolvers. False: none of them answered. */
static bool judge(struct names_look *l, const struct authority_check_result *result)
{
    const struct authority_answer *elsewhere = NULL, *silent = NULL;
    size_t right = 0;

    for (size_t i = 0; i < result->answer_count; i++) {
        const struct authority_answer *answer = &result->answers[i];

        if (answer->matches)
            right++;
        else if (answer->heard)
            elsewhere = answer;
        else
            silent = answer;
    }
    if (elsewhere != NULL && !l->elsewhere) { /* it comes first: the names that are right may have filled the line */
        l->elsewhere = true;
        l->view.text[0] = l->view.fix[0] = '\0';
    }
    if (elsewhere != NULL && l->by_mark) {
        text_add(l->view.text, sizeof l->view.text, "%s is not set for %s at %s: %s", TEXT_SHORT(l->name, 80), l->site,
                 TEXT_SHORT(elsewhere->server, 60), elsewhere->detail);
        fix(l, "coordctl takeover %s", l->service);
        return true;
    }
    if (elsewhere != NULL) {
        text_add(l->view.text, sizeof l->view.text, "%s is %s at %s, not %s (%s)", TEXT_SHORT(l->name, 80),
                 TEXT_SHORT(elsewhere->detail, 60), TEXT_SHORT(elsewhere->server, 60), l->address, l->site);
        fix(l, "coordctl takeover %s; or correct `address` of %s in the services file", l->service, l->site);
        return true;
    }
    if (right == 0)
        return false;
    text_add(l->view.text, sizeof l->view.text, "%s is %s%s at %zu of %zu %s", TEXT_SHORT(l->name, 80),
             l->by_mark ? "set for " : "", l->by_mark ? l->site : l->address, right, result->answer_count,
             l->phase == OWN ? "resolvers" : "authorities");
    if (!l->by_mark)
        judge_ttl(l, result->ttl_max_s);
    if (silent != NULL && l->phase == AUTHORITIES) {
        l->silent = true;
        text_add(l->view.text, sizeof l->view.text, "; %s: %s", TEXT_SHORT(silent->server, 60), silent->detail);
        fix(l, "start %s, or take it off the name servers of the zone", TEXT_SHORT(silent->server, 60));
    }
    return true;
}

/* Neither an authority nor a resolver has answered. */
static void say_unheard(struct names_look *l, const char *why)
{
    l->silent = l->unseen = true;
    text_add(l->view.text, sizeof l->view.text, "nobody answers this node for %s: %s", TEXT_SHORT(l->name, 80), why);
    fix(l, "start the name servers of the zone, or let this node ask them: port 53, UDP and TCP");
}

/* Only for display: a public resolver may lag by one ttl. */
static void add_others(struct names_look *l, const struct authority_check_result *result)
{
    for (size_t i = 0; i < result->answer_count; i++) {
        const struct authority_answer *answer = &result->answers[i];

        if (answer->matches)
            continue;
        l->lagging = l->lagging || answer->heard;
        text_add(l->view.text, sizeof l->view.text, "; resolver %s: %s", answer->server, answer->detail);
    }
}

/* ---- one look ---- */

static void ask(struct names_look *l, enum phase phase);
static void go_on(struct names_look *l);

static void on_checked(void *ctx, const struct authority_check_result *result, const struct error *err)
{
    struct names_look *l = ctx;
    bool heard = false;

    l->check = NULL;
    if (err != NULL) {
        say_unheard(l, err->text); /* or the look is over */
        go_on(l);
        return;
    }
    if (l->phase == OTHERS)
        add_others(l, result);
    else
        heard = judge(l, result);
    if (l->phase == AUTHORITIES && !heard) {
        ask(l, OWN);
        return;
    }
    if (l->phase == OWN && !heard)
        say_unheard(l, result->answers[0].detail);
    if (l->phase != OTHERS && heard && l->of->names->config.resolver_count > 0)
        ask(l, OTHERS);
    else
        go_on(l);
}

static void on_servers(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct names_look *l = ctx;

    l->resolving = NULL;
    for (size_t i = 0; err == NULL && i < result->server_count && i < AUTHORITIES_MAX; i++)
        text_set(l->servers[l->server_count++], HOST_TEXT_MAX, "%s", result->servers[i]);
    if (l->over)
        go_on(l);
    else
        ask(l, err == NULL ? AUTHORITIES : OWN);
}

static void ask(struct names_look *l, enum phase phase)
{
    const struct names_config *config = &l->of->names->config;
    const char *servers[AUTHORITIES_MAX];
    char own[RESOLVERS_MAX][ADDRESS_TEXT_MAX];
    struct authority_check_request request = { .servers = servers,
                                               .server_count = l->server_count,
                                               .name = l->name,
                                               .address = l->address,
                                               .site = l->by_mark ? l->site : NULL,
                                               .epoch_min = l->of->moved_epoch,
                                               .timeout_ms = QUESTION_MS,
                                               .resolvers = phase != AUTHORITIES };

    l->phase = phase;
    if (phase == OWN)
        request.server_count = resolver_servers(config->resolver, own, RESOLVERS_MAX);
    else if (phase == OTHERS)
        request.server_count = config->resolver_count;
    for (size_t i = 0; i < request.server_count; i++)
        servers[i] = phase == OWN ? own[i] : phase == OTHERS ? config->resolvers[i] : l->servers[i];
    l->check = authority_check_begin(config->loop, config->resolver, &request, on_checked, l);
}

/* The pause grows with the time since the change. */
static uint64_t pause_ms(const struct watched *w, const struct names_look *l, bool awaited)
{
    int64_t most_ms = w->view.wrong || l->silent ? AGAIN_MS_MAX : REST_MS, again_ms = most_ms;

    if (awaited || l->elsewhere || l->lagging)
        again_ms = (clock_now_us() - w->changed_us) / 10000;
    if (l->silent && w->silent_looks < SILENT_LOOKS)
        again_ms = 0; /* was it one lost answer? */
    if (again_ms > most_ms)
        again_ms = most_ms;
    return (uint64_t)(again_ms > AGAIN_MS_MIN ? again_ms : AGAIN_MS_MIN);
}

static void on_due(uv_timer_t *timer);

/* Then no change is on its way to the authorities. */
static bool dns_was_skipped(const struct service *svc)
{
    const struct operation *op = &svc->operation;

    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step == STEP_TAKEOVER && run->state == RUN_SKIPPED &&
            service_config_step(&svc->config, run->takeover)->points_dns)
            return true;
    return false;
}

/* After the last name. */
static void conclude(struct names_look *l)
{
    struct watched *w = l->of;
    const struct names_config *config = &w->names->config;
    const struct service *svc = &state_of(w)->services[w->service];
    /* Until names_on_state() has seen the move, the look is for the old address. */
    bool awaited = service_awaits(svc, FOLLOWED_DNS) && svc->operation.id == w->awaited, was_wrong = w->view.wrong;

    if (!l->silent)
        w->silent_looks = 0;
    else if (w->silent_looks < SILENT_LOOKS)
        w->silent_looks++;
    l->view.astray = l->elsewhere && (clock_now_us() >= w->spread_us || dns_was_skipped(svc));
    l->view.wrong = l->long_ttl || w->silent_looks == SILENT_LOOKS || l->view.astray;
    w->view = l->view;
    if (w->view.wrong && !was_wrong)
        log_event(LOG_LEVEL_WARNING, "names_wrong", "service=%s reason=%s fix=%s", l->service, w->view.text,
                  w->view.fix);
    if (awaited && !l->elsewhere && !l->unseen && (!l->silent || w->silent_looks == SILENT_LOOKS))
        config->moved(config->ctx, w->service, w->view.text);
    ASSERT(uv_timer_start(&w->timer, on_due, pause_ms(w, l, awaited), 0) == 0);
}

static void on_closed(uv_handle_t *timer)
{
    struct names *n = ((struct watched *)timer->data)->names;

    if (--n->open > 0)
        return;
    n->closed(n->closed_ctx);
    free(n);
}

/* Closes the service's timer, or begins the next look at once. No look may be under way. */
static void begin_anew(struct watched *w)
{
    if (w->names->closed != NULL)
        uv_close((uv_handle_t *)&w->timer, on_closed);
    else if (w->has_names)
        ASSERT(uv_timer_start(&w->timer, on_due, 0, 0) == 0);
    else
        (void)uv_timer_stop(&w->timer);
}

/* Asks for the next name, or ends the look. */
static void go_on(struct names_look *l)
{
    struct watched *w = l->of;

    if (!l->over && next_name(l, &state_of(w)->services[w->service].config)) {
        if (l->view.text[0] != '\0')
            text_add(l->view.text, sizeof l->view.text, "; ");
        if (l->server_count > 0)
            ask(l, AUTHORITIES);
        else
            l->resolving = resolve_servers_begin(w->names->config.resolver, l->name, DELEGATION_MS, on_servers, l);
        return; /* on_checked or on_servers continues */
    }
    w->look = NULL;
    if (l->over)
        begin_anew(w);
    else
        conclude(l);
    free(l);
}

static void on_due(uv_timer_t *timer)
{
    struct watched *w = timer->data;
    const struct service *svc = &state_of(w)->services[w->service];
    const struct site_config *site = service_config_site(&svc->config, w->primary);

    if (site == NULL)
        return; /* names_on_state() is about to be called */
    w->look = memory_zeroed(sizeof *w->look);
    w->look->of = w;
    text_set(w->look->service, NAME_MAX_BYTES, "%s", svc->config.name);
    text_set(w->look->site, NAME_MAX_BYTES, "%s", state_site_name(state_of(w), site->site));
    text_set(w->look->address, ADDRESS_MAX_BYTES, "%s", site->publish_address);
    go_on(w->look);
}

static void end_look(struct watched *w)
{
    if (w->look == NULL) {
        begin_anew(w);
        return;
    }
    if (w->look->over)
        return;
    w->look->over = true;
    if (w->look->resolving != NULL)
        resolve_cancel(w->look->resolving); /* on_servers continues */
    else
        authority_check_cancel(w->look->check); /* on_checked continues */
}

/* ---- the services ---- */

static bool has_names(const struct service *svc)
{
    struct names_look first = { .step = 0 };

    return svc->present && svc->primary != SITE_NONE && next_name(&first, &svc->config);
}

void names_on_state(struct names *n)
{
    const struct state *s = n->config.state(n->config.ctx);

    for (unsigned i = 0; i < SERVICES_MAX; i++) {
        const struct service *svc = &s->services[i];
        struct watched *w = &n->services[i];
        site_id primary = svc->present ? svc->primary : SITE_NONE;
        bool moved = service_awaits(svc, FOLLOWED_DNS) && svc->operation.id != w->awaited;
        const struct operation *move;

        if (w->seen != svc->operation.id && w->look == NULL) /* a check drill must not find an answer of minutes ago */
            begin_anew(w);
        w->seen = svc->operation.id;
        if (w->primary == primary && w->config_version == svc->config_version && !moved)
            continue;
        w->config_version = svc->config_version;
        if (w->primary != primary)
            w->moved_epoch = 0;
        move = state_last_move(s, (service_id)i);
        if (move != NULL && move->to == primary)
            w->moved_epoch = move->new_epoch;
        w->primary = primary;
        w->awaited = moved ? svc->operation.id : w->awaited;
        w->changed_us = clock_now_us();
        w->spread_us = w->changed_us + (moved ? SPREADING_MS * INT64_C(1000) : 0);
        w->silent_looks = 0;
        w->has_names = has_names(svc);
        w->view = (struct names_view){ .wrong = false };
        end_look(w);
    }
}

const struct names_view *names_view(const struct names *n, service_id service)
{
    return &n->services[service].view;
}

struct names *names_create(const struct names_config *config)
{
    struct names *n = memory_zeroed(sizeof *n);

    n->config = *config;
    n->open = SERVICES_MAX;
    for (unsigned i = 0; i < SERVICES_MAX; i++) {
        struct watched *w = &n->services[i];

        *w = (struct watched){ .names = n, .service = (service_id)i, .primary = SITE_NONE };
        ASSERT(uv_timer_init(config->loop, &w->timer) == 0);
        w->timer.data = w;
    }
    return n;
}

void names_close(struct names *n, void (*closed)(void *ctx), void *ctx)
{
    n->closed = closed;
    n->closed_ctx = ctx;
    for (unsigned i = 0; i < SERVICES_MAX; i++)
        end_look(&n->services[i]);
}
