/* One node has another try the logins of a new services file. Both are this one daemon, which hears what it sends. */
#include "daemon/daemon.h"
#include "probe/place.h"
#include "tests/test.h"

#define COUNT (2 * SERVICES_MAX)
#define OTHER 2u

static struct daemon node;
static int64_t now_us = 1;
static struct {
    place_tried done;
    void *ctx;
} logins[COUNT];
static unsigned login_count, refused_count, passed_count;

int64_t __wrap_clock_now_us(void);
void __wrap_prober_try(struct prober *p, const struct site_config *place, bool leads, place_tried done, void *ctx);

int64_t __wrap_clock_now_us(void)
{
    return now_us;
}

void __wrap_prober_try(struct prober *p, const struct site_config *place, bool leads, place_tried done, void *ctx)
{
    (void)p;
    (void)place;
    (void)leads;
    logins[login_count].done = done;
    logins[login_count++].ctx = ctx;
}

static enum status echo(void *ctx, node_id to, uint8_t type, const uint8_t *bytes, size_t length)
{
    daemon_on_message(ctx, to, type, bytes, length);
    return STATUS_OK;
}

static void on_tried(void *ctx, const struct error *err)
{
    (void)ctx;
    ++*(err != NULL ? &refused_count : &passed_count);
}

static void ask_for_all(void)
{
    static const struct message_link link = { .ctx = &node, .send = echo };
    static const struct site_config place = { .host = "db", .port = 5432, .user = "coord", .dbname = "coord" };
    static struct node_config config;
    static struct state state;

    state.cluster_version = 1;
    config.id = state.applied_index = node.node.acts_from = 1;
    node.config = &config;
    node.node.state = &state;
    node.node.link = &link;
    node.told_us = INT64_MAX; /* it tells no warnings */
    login_count = refused_count = passed_count = 0;
    for (unsigned i = 0; i < COUNT; i++)
        daemon_try_place(&node, OTHER, &place, false, on_tried, NULL);
}

static void refuse_each(int64_t after_us)
{
    for (unsigned i = 0; i < login_count; i++) {
        now_us += after_us;
        daemon_peers_beat(&node);
        logins[i].done(logins[i].ctx, &(struct error){ .status = STATUS_REFUSED, .text = "no such secret" });
    }
}

TEST(every_server_of_the_largest_cluster_is_tried_though_that_takes_long)
{
    ask_for_all();
    refuse_each(100000);
    assert_int_equal(refused_count, COUNT);
}

TEST(a_silent_node_is_waited_for_once)
{
    ask_for_all();
    refuse_each(10000000);
    assert_int_equal(passed_count, COUNT);
}
