#include "core/estimate.h"

#include "base/text.h"
#include "core/plan.h"

#define SLACK_MS 5000 /* a step is overdue after 1.5 times its last duration, plus this */

/* `coordctl takeover` finds the application running, so its times say nothing about a move. */
static bool same_sort(const struct operation *a, const struct operation *b)
{
    return a->service == b->service && text_equal(a->runbook, b->runbook) &&
           (a->kind == OPERATION_TAKEOVER) == (b->kind == OPERATION_TAKEOVER);
}

int64_t estimate_step_ms(const struct state *s, const struct operation *op, const struct step_run *run)
{
    int64_t longest_ms = -1;

    for (uint32_t back = 1; longest_ms < 0 && state_ended(s, back) != NULL; back++) {
        const struct operation *earlier = state_ended(s, back);

        for (const struct step_run *was = earlier->runs; was < earlier->runs + earlier->run_count; was++)
            if (was->state == RUN_DONE && same_sort(earlier, op) && text_equal(was->name, run->name) &&
                was->ended_ms - was->assigned_ms > longest_ms)
                longest_ms = was->ended_ms - was->assigned_ms;
    }
    return longest_ms;
}

/* `runs` has a bit for each run that counts. */
static struct estimate estimate_runs(const struct state *s, const struct operation *op, uint32_t runs, int64_t now_ms)
{
    struct estimate e = { .known = op->state == OPERATION_PROMOTED || op->state == OPERATION_WORKING };
    int64_t ends_in_ms[RUNS_MAX] = { 0 };

    for (unsigned i = 0; e.known && i < op->run_count; i++) {
        const struct step_run *run = &op->runs[i];
        int64_t last_ms, spent_ms = run->state == RUN_ASSIGNED ? now_ms - run->assigned_ms : 0;
        uint32_t behind = plan_run_behind(&s->services[op->service].config, op, run);

        if (run_ended(run) || (runs & 1u << i) == 0)
            continue;
        last_ms = estimate_step_ms(s, op, run);
        e.known = last_ms >= 0 && state_heard(s, plan_run_node(s, op, run));
        e.overdue = e.overdue || phrase_given(&run->detail) || spent_ms > last_ms + last_ms / 2 + SLACK_MS;
        for (unsigned k = 0; k < i; k++)
            if (ends_in_ms[k] > ends_in_ms[i] && (behind & 1u << k) != 0)
                ends_in_ms[i] = ends_in_ms[k];
        ends_in_ms[i] += last_ms > spent_ms ? last_ms - spent_ms : 0;
        if (ends_in_ms[i] > e.left_ms)
            e.left_ms = ends_in_ms[i];
    }
    return e;
}

struct estimate estimate_of(const struct state *s, const struct operation *op, int64_t now_ms)
{
    return estimate_runs(s, op, UINT32_MAX, now_ms);
}

struct estimate estimate_of_outage(const struct state *s, const struct service *svc, int64_t now_ms)
{
    uint32_t runs = outage_open_runs(svc);

    if (runs == 0 || svc->partnerless_move != 0) /* clients wait for something else than a step */
        return (struct estimate){ 0 };
    return estimate_runs(s, &svc->operation, runs, now_ms);
}
