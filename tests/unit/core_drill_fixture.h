/* What the tests of drills and of their schedule share. */
#ifndef COORD_TESTS_CORE_DRILL_FIXTURE_H
#define COORD_TESTS_CORE_DRILL_FIXTURE_H

#include "core_leader_fixture.h"

#include "core/drill.h"

#define SOAK_MS 30000u
#define END 0x1000 /* of the old primary's WAL */

static inline struct drill *drill(struct core *k)
{
    return &core_app(k)->drill;
}

static inline bool start_as(struct core *k, enum drill_mode mode, site_id to, bool by_hand)
{
    struct command *c = core_command(k, COMMAND_DRILL_START);

    c->drill_start =
        (struct command_drill_start){ .service = APP, .mode = mode, .to = to, .soak_ms = SOAK_MS, .by_hand = by_hand };
    c->drill_start.from = core_app(k)->primary;
    text_set(c->drill_start.reason, DETAIL_MAX_BYTES, "%s", k->reason);
    return core_apply(k);
}

static inline bool start(struct core *k)
{
    return start_as(k, DRILL_SWITCHOVER, B, false);
}

static inline bool stop(struct core *k)
{
    struct command *c = core_command(k, COMMAND_DRILL_STOP);

    c->drill_stop.drill = drill(k)->id;
    text_set(c->drill_stop.reason, DETAIL_MAX_BYTES, "lunch");
    return core_apply(k);
}

static inline bool run(struct core *k, const char *runbook, site_id site)
{
    command_start(core_command(k, COMMAND_OPERATION_START), &k->state, APP, OPERATION_RUNBOOK, site);
    text_set(k->command.operation_start.runbook, NAME_MAX_BYTES, "%s", runbook);
    return core_apply(k);
}

static inline void fail_beside_a_live_lease(struct core *k, site_id site)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, site, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
}

/* What the leader proposes next is done. */
static inline bool leader_does(struct core *k, enum command_kind kind)
{
    leader_applied(&leader, &k->state);
    if (!leader_proposes(k, kind))
        return false;
    *core_command(k, kind) = next;
    return core_apply(k);
}

/* All steps that are left succeed, except `open`. */
static inline void finish_but(struct core *k, enum step open)
{
    for (unsigned i = 0; i < core_operation(k)->run_count; i++)
        if (core_operation(k)->runs[i].state == RUN_PENDING && core_operation(k)->runs[i].step != open) {
            struct command *c = core_command(k, COMMAND_STEP_ASSIGN);

            c->step_assign = (struct command_step_assign){ core_operation(k)->id, (uint8_t)i, 1,
                                                           plan_run_node(&k->state, core_operation(k),
                                                                         &core_operation(k)->runs[i]) };
            assert_accepted(core_apply(k), k);
            c = core_command(k, COMMAND_STEP_RESULT);
            c->step_result = (struct command_step_result){ .operation = core_operation(k)->id,
                                                           .run = (uint8_t)i,
                                                           .attempt = 1,
                                                           .epoch = core_operation(k)->runs[i].epoch,
                                                           .node = core_operation(k)->runs[i].node,
                                                           .result.ok = true };
            assert_accepted(core_apply(k), k);
        }
}

static inline void finish(struct core *k)
{
    finish_but(k, STEP_COUNT);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_accepted(core_renew(k, true), k);
}

/* The present switchover, to its point of no return. */
static inline void hand_over(struct core *k, site_id from, site_id to)
{
    assert_accepted(core_prepare(k), k);
    assert_accepted(core_assign(k, STEP_FENCE, from), k);
    assert_accepted(core_done_at(k, STEP_FENCE, from, END), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, to), k);
    assert_accepted(core_done_at(k, STEP_RECEIVE, to, END), k);
    assert_accepted(core_promote(k, to), k);
}

/* The present switchover, to its end. */
static inline void move(struct core *k, site_id from, site_id to)
{
    hand_over(k, from, to);
    finish(k);
}

/* The old primary follows, and everybody sees the new one write. */
static inline void follow(struct core *k, site_id primary, site_id standby)
{
    static const node_id nodes[] = { NODE_A, NODE_B, NODE_C };

    for (unsigned i = 0; i < 3; i++) {
        assert_accepted(core_opinion(k, nodes[i], primary, OPINION_UP, ROLE_PRIMARY, 0), k);
        assert_accepted(core_opinion(k, nodes[i], standby, OPINION_UP, ROLE_STANDBY, 0), k);
    }
    assert_accepted(core_ready(k, standby, true), k);
}

static inline void go_away(struct core *k)
{
    assert_accepted(start(k), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, A, B);
    follow(k, B, A);
}

static inline void come_home(struct core *k)
{
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, B, A);
}

static inline void fail_for_good(struct core *k, enum step step)
{
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, 10000);
        assert_accepted(core_assign(k, step, B), k);
        assert_accepted(core_failed(k, step, B), k);
    }
}

static inline void fail_over(struct core *k)
{
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_accepted(core_done_at(k, STEP_SEVER, B, END), k);
    assert_accepted(core_promote(k, B), k);
    finish(k);
    follow(k, B, A);
}

#endif
