/* The alarm that a step waits for a person. It is raised only when the step's turn has come, because nobody could judge the step sooner. */
#include "core/fsm_internal.h"

#include "core/plan.h"

void fsm_ask_for(struct state *s, const struct service *svc, const struct step_run *run)
{
    if (run_held(run) && plan_run_has_turn(svc, &svc->operation, run))
        event_add(s, FACT_STEP_HELD, svc->operation.service, run->site, svc->operation.id, "%s\t%s",
                  phrase_given(&run->detail) ? "retry" : "approve", run->name);
}

void fsm_ask_people(struct state *s, const struct service *svc)
{
    for (unsigned i = 0; i < svc->operation.run_count; i++)
        fsm_ask_for(s, svc, &svc->operation.runs[i]);
}

void fsm_ask_after(struct state *s, const struct service *svc, const struct step_run *ended)
{
    const struct operation *op = &svc->operation;

    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run_held(run) && (plan_run_behind(&svc->config, op, run) & 1u << (ended - op->runs)) != 0)
            fsm_ask_for(s, svc, run);
}
