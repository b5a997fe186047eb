/* Runs the steps that the applied state assigns to this node, and reports how each ended. Decides nothing about an operation: core/plan decides which step runs where
 * and when, and core/fsm what a result means.
 *
 * Happy path: runner_follow() finds a run that is assigned to this node with an attempt that is not under way, begins its step, and when the step has
 * ended submits COMMAND_STEP_RESULT until the applied state no longer shows that attempt assigned.
 * When it fails: a step past its deadline is cancelled and reported as failed, with what it waited for; an attempt that the state no longer shows
 * (superseded, aborted, reassigned) is cancelled at once and not reported; after a restart an assigned attempt begins anew, unless its step has
 * `once`: the entry that announces the start ends that attempt. A new attempt of a run waits until the cancelled one has ended. */
#ifndef COORD_NODE_RUNNER_H
#define COORD_NODE_RUNNER_H

#include "core/command.h"
#include "node/attempt.h"

struct runner_ops {
    void *ctx;
    /* Begins the step; attempt_end() follows, perhaps before this returns. */
    void (*begin)(void *ctx, struct attempt *a);
    /* Tells the step to end soon. Called at most once, and only before attempt_end(). The step's result then counts only if it is a success. */
    void (*cancel)(void *ctx, struct attempt *a);
    /* `done` fires exactly once, later. */
    void (*submit)(void *ctx, const struct command *command, submitted_cb done, void *done_ctx);
    void (*wake)(void *ctx); /* runner_follow() shall be called soon, not from inside */
};

struct runner {
    node_id self;
    /* Set by the owner while the state must not be acted on: all attempts are cancelled, and none begins. */
    bool halted;
    /* Set by the owner while it knows no leader for longer than an election takes. A fence agent is then stopped: the move may have been aborted. */
    bool cut_off;
    /* Likewise after PLAN_SILENT_TAKEOVER_MS. The steps of the takeover and those that undo it are then stopped too: the service may have moved on meanwhile. */
    bool given_up;
    bool was_away;        /* node_was_away(): no attempt begins */
    uint32_t deadline_ms; /* of each attempt; 0: the plan's. For tests */
    struct runner_ops ops;
    struct attempt *attempts;
    unsigned count; /* of attempts that are under way or not yet reported */
    bool closing;
};

void runner_init(struct runner *r, node_id self, const struct runner_ops *ops);
/* The applied state has changed, or time has passed: at least each 250 ms. */
void runner_follow(struct runner *r, const struct state *s, int64_t now_us);
/* Cancels what is under way; nothing is submitted any more. Then runner_follow() until `count` is 0. */
void runner_close(struct runner *r);

/* promotion_objection() for this attempt, which the applied state must still show as assigned here. */
const char *runner_promotion_objection(const struct state *s, const struct attempt *a, bool promises_hold);
/* The same with plan_switch_off_objection() or plan_watchdog_objection(). An abort cancels the attempt only one turn of the loop after it was applied. */
const char *runner_switch_off_objection(const struct state *s, const struct attempt *a, bool knows_leader);

#endif
