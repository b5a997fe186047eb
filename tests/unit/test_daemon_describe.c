/* The API answers until late in a node's shutdown. It must not be led to the parts that were freed before. */
#include "daemon/daemon.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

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

static void a_closing_node_does_not_use_its_prober_or_its_machines(void **state)
{
    static struct node_config config;
    static struct daemon d;
    struct api_hooks hooks = daemon_describe(&d);
    struct api_node node;
    struct api_lag lag;

    (void)state;
    d.config = &config;
    d.closing = true;
    d.prober = (void *)(uintptr_t)16; /* as bad as a freed one */
    d.machines = (void *)(uintptr_t)16;
    hooks.node(&d, &node);
    assert_null(node.machines);
    assert_false(hooks.lag(&d, 0, 0, &lag));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_closing_node_does_not_use_its_prober_or_its_machines) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
