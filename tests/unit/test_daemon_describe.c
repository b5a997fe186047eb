/* What a node says about itself, to the API and in its log. */
#include "base/text.h"
#include "daemon/daemon.h"
#include "io/log.h"
#include "tests/test.h"

/* Of the daemon's other files; nothing here calls them. */
const struct state *daemon_state(void *daemon)
{
    (void)daemon;
    abort();
}

struct daemon_guard *daemon_guard_of(struct daemon *d, service_id service)
{
    (void)d, (void)service;
    abort();
}

void daemon_try_place(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                      void *done_ctx)
{
    (void)ctx, (void)by, (void)place, (void)leads, (void)done, (void)done_ctx;
    abort();
}

/* The API answers until late in a node's shutdown, when these parts are freed. */
TEST(a_closing_node_does_not_use_its_prober_or_its_machines)
{
    static struct node_config config;
    static struct daemon d;
    struct api_hooks hooks = daemon_describe(&d);
    struct api_node node;
    struct api_lag lag;

    d.config = &config;
    d.closing = true;
    d.prober = (void *)(uintptr_t)16; /* as bad as a freed one */
    d.machines = (void *)(uintptr_t)16;
    hooks.node(&d, &node);
    assert_null(node.machines);
    assert_false(hooks.lag(&d, 0, 0, &lag));
}

TEST(the_size_and_time_of_the_last_snapshot_are_told)
{
    static struct node_config config;
    static struct daemon d;
    struct api_node node;

    d.config = &config;
    d.node.snapshot_bytes = 4711;
    d.node.snapshot_us = 2800;
    daemon_describe(&d).node(&d, &node);
    assert_int_equal(node.snapshot_bytes, 4711);
    assert_int_equal(node.snapshot_us, 2800);
}

static void count_not_listed(void *count, enum log_level level, const char *line)
{
    (void)level;
    *(unsigned *)count += strstr(line, "event=not_listed") != NULL;
}

/* An apply has one entry for each service, and the node looks after each of them. */
TEST(what_the_host_does_not_list_is_logged_once_for_each_changed_service)
{
    static struct node_config config;
    static struct daemon d;
    static struct state s;
    unsigned count = 0;

    d.config = &config;
    d.node.state = &s;
    d.node.acts_from = s.applied_index = 1;
    log_set_sink(count_not_listed, &count);
    for (unsigned i = 0; i < 3; i++) {
        struct service *svc = &s.services[s.service_end++];

        svc->present = true;
        svc->config_version = ++s.config_version;
        svc->config.notify_count = 1;
        text_set(svc->config.notify[0].receiver.to, NAME_MAX_BYTES, "chat");
        daemon_say_missing(&d);
        daemon_say_missing(&d);
        assert_int_equal(count, i + 1);
    }
    log_set_sink(NULL, NULL);
}
