/* A step with `once` may not be harmless to repeat. In one operation it takes effect once at a site, and once more each time that a person begins it. */
#include <inttypes.h>

#include "base/text.h"
#include "tests/sim/world.h"

void once_follow_log(struct world_service *ws, const struct service *svc, const struct command *accepted)
{
    if (ws->once.operation != svc->operation.id)
        ws->once = (struct once_count){ .operation = svc->operation.id };
    if (accepted->kind == COMMAND_STEP_BEGIN && accepted->step_begin.operation == svc->operation.id &&
        text_equal(accepted->step_begin.step, "app"))
        ws->once.begun++;
}

void once_check_effect(const struct server *s, operation_id operation)
{
    struct once_count *count = &s->service->once;

    if (s->world->options.once && operation == count->operation && ++count->effects[s->site] > 1 + count->begun)
        sim_fail(s->world->sim,
                 "the application is started again at site %u in operation %" PRIu64 ", and nobody has asked for that",
                 s->site, operation);
}
