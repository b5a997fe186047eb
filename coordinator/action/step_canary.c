/* The first acknowledged write at the target, under the new epoch: the canary's row, committed as a client's write is. The guard opens with the
 * holder's first renewal, which may still be on its way: the write is repeated until it is acknowledged. */
#include <inttypes.h>

#include "action/steps.h"
#include "io/clock.h"
#include "probe/probe_postgres.h"

#define PAUSE_MS 20
/* Of one try: a hung try must not use up the attempt, whose own deadline ends the last one. */
#define WRITE_TIMEOUT_MS 2000

struct canary_step {
    struct probe *canary; /* NULL: a cancel has closed it */
    uint32_t try_count;
};

static void write_again(struct attempt *a);

static void on_canary_closed(void *ctx)
{
    (void)ctx;
}

static void close_canary(struct attempt *a)
{
    struct canary_step *c = a->self;

    if (c->canary != NULL)
        c->canary->close(c->canary, on_canary_closed, NULL);
    c->canary = NULL;
}

static void on_write(void *ctx, const struct probe_result *result)
{
    struct attempt *a = ctx;
    struct canary_step *c = a->self;

    if (result == NULL) {
        step_end_cancelled(a);
        return;
    }
    if (result->outcome == PROBE_OK) {
        step_end_ok(
            a, "acknowledged at %s in %" PRId64 " ms under epoch %" PRIu64 ", after %" PRId64 " ms and %" PRIu32 " %s",
            a->site_name, result->rtt_us / 1000, a->epoch, (clock_now_us() - a->t0_us) / 1000, c->try_count,
            c->try_count == 1 ? "try" : "tries");
        return;
    }
    if (result->view.guard_closed)
        step_waits(a, "lease_guard of %s to be opened for epoch %" PRIu64 " by the holder's first renewal",
                   a->site_name, a->epoch);
    else
        step_waits(a, "an acknowledged write at %s: %s", a->site_name, result->detail);
    step_sleep(a, PAUSE_MS, write_again);
}

static void write_again(struct attempt *a)
{
    struct canary_step *c = a->self;

    c->try_count++;
    c->canary->begin(c->canary, WRITE_TIMEOUT_MS, a->epoch, on_write, a);
    step_await(a, NULL, close_canary);
}

void step_canary(struct attempt *a)
{
    /* Clients of a synchronous service may have to wait for a standby, which follows only after this step. */
    struct probe_postgres_config config = { .look = POSTGRES_CANARY,
                                            .node = a->env->self,
                                            .as_client = a->config.replication == REPLICATION_ASYNC };
    struct canary_step *c;

    if (!step_has_local(a))
        return;
    config.conninfo = a->local->conninfo;
    c = step_self(a, sizeof *c, close_canary);
    c->canary = probe_postgres_create(a->env->loop, &config);
    step_waits(a, "an acknowledged write at %s", a->site_name);
    write_again(a);
}
