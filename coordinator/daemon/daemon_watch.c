/* What this node watches besides the databases: when clients follow a move (action/names and action/requests, reported to the log), and whether it could switch
 * other sites' machines off and run the takeover's steps. */
#include "daemon/daemon.h"

#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"

#define TELL_MS 3000u
#define COUNT_MS 5000u

/* Only the leader reports. A command that is lost is repeated after the next look, until the state shows it. */
static void submit(void *ctx, const struct command *command)
{
    struct daemon *d = ctx;

    if (d->node.leader.leading && !d->closing)
        node_submit_unheeded(&d->node, command, TELL_MS, NULL);
}

static void tell(struct daemon *d, service_id service, enum followed what, const char *how)
{
    struct command c;

    command_clear(&c, COMMAND_FOLLOWED);
    c.followed.service = service;
    c.followed.what = what;
    c.followed.operation = d->node.state->services[service].operation.id;
    text_set(c.followed.detail, sizeof c.followed.detail, "%s", how);
    submit(d, &c);
}

static void on_names(void *ctx, service_id service, const char *how)
{
    tell(ctx, service, FOLLOWED_DNS, how);
}

static void on_requests(void *ctx, service_id service, const char *how)
{
    tell(ctx, service, FOLLOWED_REQUESTS, how);
}

static site_id own_site(void *ctx)
{
    const struct daemon *d = ctx;

    return node_site(&d->node);
}

static void on_lack(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    (void)ctx;
    log_event(LOG_LEVEL_WARNING, "not_listed", "service=%s reason=%s fix=%s", service->name, lack->what, lack->fix);
}

void daemon_say_missing(struct daemon *d)
{
    const struct state *s = d->node.state;
    site_id own = node_site(&d->node);

    if (d->missing_said == s->config_version || !node_acts(&d->node))
        return;
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && s->services[i].config_version > d->missing_said)
            actions_lack(&s->services[i].config, action_site_names(s), own, &d->config->allowed, on_lack, NULL);
    d->missing_said = s->config_version;
}

static bool is_current(void *ctx)
{
    const struct daemon *d = ctx;

    return !d->closing && node_knows_leader(&d->node) && !node_was_away(&d->node) && node_behind_ms(&d->node) == 0;
}

/* A node that still applies its old log, or has just woken, would tell of outages that are long over. */
static bool leads(void *ctx, int64_t *now_ms)
{
    struct daemon *d = ctx;

    if (d->closing || !d->node.leader.leading || !node_acts(&d->node) || !node_may_stamp(&d->node) ||
        node_was_away(&d->node))
        return false;
    *now_ms = node_stamp_ms(&d->node);
    return true;
}

static void on_undelivered(void *ctx)
{
    node_cannot_notify(&((struct daemon *)ctx)->node);
}

static void say_status(void *ctx, service_id service, char *out, size_t capacity_bytes)
{
    api_say_status(((struct daemon *)ctx)->api, service, out, capacity_bytes);
}

void daemon_watch_open(struct daemon *d, const struct child_config *child)
{
    const struct names_config names = { .loop = &d->loop,
                                        .resolver = d->resolver,
                                        .resolver_count = d->config->resolver_count,
                                        .resolvers = d->config->resolvers,
                                        .ctx = d,
                                        .state = daemon_state,
                                        .moved = on_names };
    const struct requests_config requests = {
        .http = d->http, .interval_ms = COUNT_MS, .ctx = d, .state = daemon_state, .moved = on_requests
    };
    const struct machines_config machines = { .loop = &d->loop,
                                              .child = *child,
                                              .allowed = &d->config->allowed,
                                              .own = own_site,
                                              .state = daemon_state,
                                              .is_current = is_current,
                                              .ctx = d };
    const struct checks_config checks = { .loop = &d->loop,
                                          .exec = d->exec,
                                          .http = d->http,
                                          .allowed = &d->config->allowed,
                                          .own = own_site,
                                          .state = daemon_state,
                                          .ctx = d };
    const struct notifier_config notifier = { .http = d->http,
                                              .allowed = &d->config->allowed,
                                              .ctx = d,
                                              .state = daemon_state,
                                              .leads = leads,
                                              .say_status = say_status,
                                              .submit = submit,
                                              .undelivered = on_undelivered };

    d->notifier = notifier_create(&notifier);
    d->no_leader = no_leader_create(d->http, &d->config->allowed, &d->node.holder);
    d->checks = checks_create(&checks);
    d->machines = machines_create(&machines);
    d->names = names_create(&names);
    d->requests = requests_create(&requests);
}

void daemon_watch_beat(struct daemon *d)
{
    if (!d->closing)
        no_leader_look(d->no_leader, d->node.state, daemon_name(d), node_knows_leader(&d->node), clock_now_us());
}

void daemon_watch_close(struct daemon *d, void (*closed)(void *ctx))
{
    struct names *names = d->names;

    d->names = NULL;
    d->handles_open = 5;
    no_leader_close(d->no_leader, closed, d);
    machines_close(d->machines, closed, d);
    names_close(names, closed, d);
    requests_close(d->requests, closed, d);
    notifier_close(d->notifier, closed, d);
}
