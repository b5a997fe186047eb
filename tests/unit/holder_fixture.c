#include "holder_fixture.h"

struct holder holder;
struct effect effects[EFFECTS_MAX];
unsigned effect_count;
int64_t now_us;
struct holder_guard guard;

static struct effect *add(enum effect_kind kind)
{
    assert_true(effect_count < EFFECTS_MAX);
    effects[effect_count] = (struct effect){ .kind = kind };
    return &effects[effect_count++];
}

static void on_status(void *ctx, service_id service, uint64_t token)
{
    (void)ctx;
    assert_int_equal(service, APP);
    add(ASKED)->token = token;
}

static void on_open(void *ctx, service_id service, instance_id instance, epoch_t epoch, int64_t t0_us, uint32_t hold_ms)
{
    struct effect *e = add(OPENED);

    (void)ctx;
    (void)service;
    e->instance = instance;
    e->epoch = epoch;
    e->t0_us = t0_us;
    e->hold_ms = hold_ms;
}

static void on_bypass(void *ctx, service_id service, bool on, instance_id instance, epoch_t epoch)
{
    struct effect *e = add(BYPASSED);

    (void)ctx;
    (void)service;
    e->on = on;
    e->instance = instance;
    e->epoch = epoch;
}

static void on_close(void *ctx, service_id service, epoch_t epoch)
{
    (void)ctx;
    (void)service;
    add(CLOSED)->epoch = epoch;
}

static void on_partner(void *ctx, service_id service, instance_id instance, uint64_t order, site_id site, bool required)
{
    struct effect *e = add(ORDERED);

    (void)ctx;
    (void)service;
    e->instance = instance;
    e->order = order;
    e->partner = site;
    e->on = required;
}

static void on_news(void *ctx, service_id service)
{
    (void)ctx;
    assert_int_equal(service, APP);
}

static void on_silent(void *ctx, service_id service)
{
    (void)ctx;
    assert_int_equal(service, APP);
    (void)add(SILENT);
}

static void on_submit(void *ctx, service_id service, uint64_t token, const struct command *command)
{
    struct effect *e = add(command->kind == COMMAND_TIME ? INQUIRED : SUBMITTED);

    (void)ctx;
    (void)service;
    e->token = token;
    e->command = command->kind;
    if (command->kind == COMMAND_RENEW)
        e->renew = command->renew;
    else
        e->grant = command->grant;
}

static void on_ask(void *ctx, node_id to, const struct promise_ask *ask)
{
    struct effect *e = add(PROMISE);

    (void)ctx;
    e->to = to;
    e->ask = *ask;
}

void holder_begin(node_id self)
{
    struct holder_ops ops = { .guard = { .status = on_status,
                                         .open = on_open,
                                         .bypass = on_bypass,
                                         .close = on_close,
                                         .partner = on_partner },
                              .opened = on_news,
                              .deposed = on_news,
                              .server_silent = on_silent,
                              .submit = on_submit,
                              .ask = on_ask };

    holder_init(&holder, self, FIRST_TOKEN, &ops);
    holder_set_local(&holder, APP, true);
    holder_act_from(&holder, 1);
}

int holder_setup(void **state)
{
    (void)core_setup(state);
    now_us = 5000000;
    guard = (struct holder_guard){ .instance = INSTANCE, .now_us = 900, .enforcing = true, .obstacle = OBSTACLE_NONE };
    effect_count = 0;
    holder_begin(NODE_A);
    return 0;
}

struct effect *holder_last(enum effect_kind kind)
{
    for (unsigned i = effect_count; i > 0; i--)
        if (effects[i - 1].kind == kind)
            return &effects[i - 1];
    return NULL;
}

unsigned holder_count(enum effect_kind kind)
{
    unsigned n = 0;

    for (unsigned i = 0; i < effect_count; i++)
        n += effects[i].kind == kind;
    return n;
}

uint64_t holder_transmit(struct core *k)
{
    now_us += 10 * INT64_C(1000000);
    holder_tick(&holder, &k->state, now_us);
    assert_non_null(holder_last(ASKED));
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    return holder_last(ASKED)->token;
}

void holder_hears_the_log(struct core *k)
{
    assert_non_null(holder_last(INQUIRED));
    holder_on_outcome(&holder, APP, holder_last(INQUIRED)->token, HOLDER_ACCEPTED, k->state.applied_index);
    (void)holder_transmit(k);
}

enum obstacle holder_answered(struct core *k, const struct holder_guard *answer)
{
    holder_tick(&holder, &k->state, now_us += 2000000);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, answer);
    return holder_obstacle(&holder, APP);
}

epoch_t holder_epoch(struct core *k)
{
    return core_app(k)->lease.epoch;
}
