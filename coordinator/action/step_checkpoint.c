/* A checkpoint on the new timeline: without it a later pg_rewind of the old primary goes wrong silently. */
#include <inttypes.h>

#include "action/step_session.h"
#include "action/steps.h"
#include "postgres/checkpoint.h"

static void on_checkpoint(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;

    if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else
        step_end_ok(a, "checkpoint at %s in %" PRId64 " ms", a->site_name, result->duration_us / 1000);
}

void step_checkpoint(struct attempt *a)
{
    if (!step_has_local(a))
        return;
    step_waits(a, "CHECKPOINT at %s", a->site_name);
    step_await_session(a, checkpoint_begin(step_session(a, on_checkpoint)));
}
