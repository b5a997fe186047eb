/* At the target of a switchover: waits until the standby has received all that the old primary wrote. The old primary writes no more, so nothing is
 * severed, and an abort has nothing to undo here. */
#include "action/step_session.h"
#include "action/steps.h"
#include "postgres/position.h"

static void on_position(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;

    if (err != NULL) {
        step_end_failed(a, "%s", err->text);
    } else if (!result->in_recovery) {
        step_end_failed(a, "the server at %s is no standby", a->site_name);
    } else if (result->position.lsn < a->fenced_lsn) {
        step_failed(a, "%" PRIu64 " bytes are missing", a->fenced_lsn - result->position.lsn);
        step_waits(a, "%s to receive the rest: %s", a->site_name, a->result.detail); /* shown if the attempt is late */
        step_end(a);
    } else {
        a->result.position = result->position;
        a->result.position.gap_known = true;
        step_end_ok(a, "the standby has all that the old primary wrote: " LSN_FORMAT " timeline %" PRIu32,
                    LSN_ARGS(result->position.lsn), result->position.timeline);
    }
}

void step_receive(struct attempt *a)
{
    if (!step_has_local(a))
        return;
    step_waits(a, "%s to receive what the old primary wrote before it ended", a->site_name);
    step_await_session(a, position_await_begin(step_session(a, on_position), a->fenced_lsn, a->deadline_ms));
}
