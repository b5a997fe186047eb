#include "core/leader_steps.h"

#include "core/plan.h"

/* The result of an attempt may arrive this long after its node's own deadline. */
#define ATTEMPT_SLACK_US (2 * INT64_C(1000000))

static bool is_timed(const struct leader_run *seen, const struct operation *op, const struct step_run *run)
{
    return seen->operation == op->id && seen->attempt == run->attempt &&
           (seen->restarted || seen->assigned_ms == run->assigned_ms);
}

void leader_steps_time(struct leader *l, const struct operation *op)
{
    for (unsigned r = 0; r < op->run_count; r++) {
        const struct step_run *run = &op->runs[r];
        struct leader_run *seen = &l->runs[op->service][r];
        bool restarted = seen->operation == op->id && seen->attempt == run->attempt;

        if (!is_timed(seen, op, run))
            *seen = (struct leader_run){ op->id, run->attempt, run->assigned_ms, restarted, l->counted_us };
    }
}

static bool has_waited(const struct leader *l, const struct state *s, int64_t since_us, uint32_t span_ms)
{
    return l->counted_us - since_us > lease_count_us(span_ms, s->drift_ppm) + ATTEMPT_SLACK_US;
}

/* The attempt is past its node's own deadline, by which that node has ended it. A silent node gets less time for three kinds of step. A checkpoint may take
 * minutes and can safely be repeated. A `takeover` step must not wait long for a host that is gone, but a short network break should not restart its program.
 * A fence agent ends with its call, and a node that is cut off begins no other. */
static bool overdue(const struct leader *l, const struct state *s, service_id service, unsigned r)
{
    const struct step_run *run = &s->services[service].operation.runs[r];
    const struct leader_run *seen = &l->runs[service][r];
    int slot = state_member_slot(s, run->node);
    int64_t heard_us = slot >= 0 && l->heard_us[slot] > seen->since_us ? l->heard_us[slot] : seen->since_us;

    if (run->state != RUN_ASSIGNED || !is_timed(seen, &s->services[service].operation, run))
        return false;
    if (has_waited(l, s, seen->since_us, plan_deadline_ms(&s->services[service].config, run)))
        return true;
    if (state_heard(s, run->node))
        return false;
    if (run->step == STEP_SWITCH_OFF)
        return has_waited(l, s, heard_us, PLAN_AGENT_CALL_MS);
    return run->step == STEP_CHECKPOINT
               ? has_waited(l, s, seen->since_us, 0)
               : run->step == STEP_TAKEOVER && has_waited(l, s, heard_us, PLAN_SILENT_TAKEOVER_MS);
}

/* An assignment would start the run, or end it as left out. */
static bool can_go_on(const struct state *s, const struct operation *op, const struct step_run *run, int64_t now_ms)
{
    const struct phrase left_out = plan_run_left_out(s, op, run);

    return phrase_given(&left_out) ||
           (plan_run_due(&s->services[op->service], op, run, now_ms) && state_heard(s, plan_run_node(s, op, run)) &&
            !plan_sever_lacks_server(s, op, run));
}

bool leader_steps_next(const struct leader *l, const struct state *s, service_id service, int64_t now_ms,
                       struct command *out)
{
    const struct operation *op = &s->services[service].operation;

    for (unsigned k = 0; k < 2u * op->run_count; k++) {
        const unsigned r = k % op->run_count;
        const struct step_run *run = &op->runs[r];

        if ((run->step == STEP_TAKEOVER) != (k >= op->run_count))
            continue; /* the database's steps come first, however often early steps fail */
        if (overdue(l, s, service, r)) {
            command_clear(out, COMMAND_STEP_RESULT);
            out->step_result = (struct command_step_result){
                .operation = op->id, .run = (uint8_t)r, .attempt = run->attempt, .epoch = run->epoch
            };
            return true;
        }
        if (can_go_on(s, op, run, now_ms)) {
            command_clear(out, COMMAND_STEP_ASSIGN);
            out->step_assign =
                (struct command_step_assign){ op->id, (uint8_t)r, run->attempt + 1, plan_run_node(s, op, run) };
            return true;
        }
    }
    return false;
}
