/* A node that starts without a majority may not know its services, and asks no guard. But that is when people break the glass. So until the node acts, this file
 * looks for the break-glass file in each data directory, and remembers that it was there. */
#include "daemon/daemon.h"

#include "fencing/data_dir_job.h"
#include "io/clock.h"

#define LOOK_US INT64_C(1000000)
#define FIRST_LOOKS_US (2 * INT64_C(1000000)) /* a disk that hangs must not keep the node from its other services */

static void tell_node(struct daemon *d)
{
    bool found = false, sought = false;

    for (const struct daemon_guard *g = d->guards; g < d->guards + d->config->local_count; g++) {
        found = found || g->glass_found;
        sought = sought || (g->glass_look != NULL && !g->glass_looked && clock_now_us() - g->glass_us < FIRST_LOOKS_US);
    }
    node_glass_searched(&d->node, sought ? GLASS_SOUGHT : found ? GLASS_FOUND : GLASS_NONE);
}

/* A directory that cannot be read is reported once the node acts. */
static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct daemon_guard *g = ctx;

    g->glass_look = NULL;
    g->glass_looked = true;
    g->glass_found = g->glass_found || (err == NULL && state->glass_timeline != 0);
    if (!node_acts(&g->daemon->node))
        tell_node(g->daemon);
}

void daemon_glass_search(struct daemon *d)
{
    static const struct data_dir_order order = { .action = DATA_DIR_GLASS };

    if (d->closing || node_acts(&d->node))
        return;
    for (unsigned i = 0; i < d->config->local_count; i++) {
        struct daemon_guard *g = &d->guards[i];

        if (g->client == NULL || g->glass_look != NULL || clock_now_us() - g->glass_us < LOOK_US)
            continue;
        g->glass_us = clock_now_us();
        g->glass_look = data_dir_job_begin(&d->loop, &order, g->local->data_dir, on_looked, g);
    }
    tell_node(d);
}

bool daemon_glass_found(void *daemon, service_id service)
{
    const struct daemon_guard *guard = daemon_guard_of(daemon, service);

    return guard != NULL && guard->glass_found;
}
