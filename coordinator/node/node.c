#include "node/node_parts.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/plan.h"
#include "core/promotion.h"

#define CUT_OFF_ELECTIONS 3

static void runner_submit(void *ctx, const struct command *command, submitted_cb done, void *done_ctx)
{
    node_submit(ctx, command, 5000, done, done_ctx);
}

static void runner_wake(void *ctx)
{
    struct node *n = ctx;

    n->ports.wake(n->ports.ctx);
}

/* What forbids the step at the server beside this node. */
static enum obstacle step_obstacle(const struct node *n, const struct attempt *a)
{
    if (a->site != node_site(n) || !plan_step_of(a->step)->at_server)
        return OBSTACLE_NONE;
    if (n->services[a->service].rejoin >= REJOIN_ANNOUNCED)
        return OBSTACLE_REJOINS; /* a position read now could get a half-written directory promoted */
    /* No gate prevents this: a failover severs at every site, ready or not. */
    if (holder_doubts(&n->holder, a->service))
        return holder_obstacle(&n->holder, a->service);
    return OBSTACLE_NONE;
}

/* A new leader may begin a move before it has heard that this standby is no longer ready. A standby that is not severed is not promoted. */
static bool would_lose_too_much(const struct node *n, const struct attempt *a)
{
    return a->step == STEP_SEVER && node_missed_too_much(n, a->service) &&
           promotion_forbids_sever(n->state, &n->state->services[a->service], a->site, n->config.self);
}

/* During a freeze the service may have moved on, and somebody may have made this server a standby of the new primary. */
const char *node_promotion_objection(const struct node *n, const struct attempt *a)
{
    if (node_has_just_woken(n))
        return "this node has stood still, and may not know of a later move yet; the next attempt asks again";
    return runner_promotion_objection(n->state, a, node_promises_hold(n, a->service));
}

static void runner_begin(void *ctx, struct attempt *a)
{
    struct node *n = ctx;
    enum obstacle obstacle = step_obstacle(n, a);

    if (obstacle != OBSTACLE_NONE) {
        text_set(a->result.detail, sizeof a->result.detail, "%s", obstacle_why(obstacle));
        attempt_end(a);
    } else if (would_lose_too_much(n, a)) {
        text_set(
            a->result.detail, sizeof a->result.detail,
            "it may have missed more than max_lag_seconds of writes; only promote --force=ready accepts that loss");
        attempt_end(a);
    } else {
        n->ports.begin(n->ports.ctx, a);
    }
}

static void runner_cancel(void *ctx, struct attempt *a)
{
    struct node *n = ctx;

    n->ports.cancel(n->ports.ctx, a);
}

void node_init(struct node *n, const struct node_setup *config, const struct node_ports *ports)
{
    const struct runner_ops ops = {
        .ctx = n, .begin = runner_begin, .cancel = runner_cancel, .submit = runner_submit, .wake = runner_wake
    };

    n->config = *config;
    n->ports = *ports;
    n->leader_known_us = n->current_us = -1;
    n->absence.turn_us = node_now_us(n);
    n->transferred_us = INT64_MIN / 2;
    n->state = memory_zeroed(sizeof *n->state);
    state_init_zeroed(n->state);
    leader_init(&n->leader, config->self, config->beat_ms, config->tick_ms);
    promises_init(&n->promises, node_now_us(n));
    runner_init(&n->runner, config->self, &ops);
    node_lease_init(n);
}

void node_connect(struct node *n, struct rnode *rnode, struct forward *forward, const struct message_link *link)
{
    n->rnode = rnode;
    n->forward = forward;
    n->link = link;
}

void node_disconnect(struct node *n)
{
    node_connect(n, NULL, NULL, NULL);
}

void node_close(struct node *n)
{
    n->closing = true;
    runner_close(&n->runner);
}

bool node_idle(const struct node *n)
{
    return n->runner.count == 0 && n->waiting == NULL;
}

void node_free(struct node *n)
{
    ASSERT(node_idle(n));
    free(n->state);
}

site_id node_site(const struct node *n)
{
    int slot = state_member_slot(n->state, n->config.self);

    return slot >= 0 ? n->state->members[slot].site : state_site(n->state, n->config.site);
}

bool node_acts(const struct node *n)
{
    return n->acts_from != 0 && n->state->applied_index >= n->acts_from;
}

bool node_knows_leader(const struct node *n)
{
    return n->rnode != NULL && rnode_leadership(n->rnode).leader != 0;
}

int64_t node_behind_ms(const struct node *n)
{
    int64_t ms = node_knows_leader(n) ? rnode_behind_us(n->rnode) / 1000 : 0;

    return ms > NODE_BEHIND_MS_MIN ? ms : 0;
}

/* --- its turns --- */

static void follow_steps(struct node *n)
{
    int64_t unled_ms = node_knows_leader(n) ? 0 : (node_now_us(n) - n->leader_known_us + 999) / 1000;

    n->runner.halted = !node_acts(n);
    n->runner.cut_off = unled_ms > CUT_OFF_ELECTIONS * (int64_t)n->state->election_ms;
    n->runner.given_up = unled_ms > PLAN_SILENT_TAKEOVER_MS;
    node_absence_follow(n, n->runner.cut_off);
    n->runner.was_away = node_was_away(n);
    runner_follow(&n->runner, n->state, node_now_us(n));
}

void node_turn(struct node *n)
{
    bool changed = n->changed;

    n->changed = false;
    node_submit_waiting(n);
    follow_steps(n);
    if (!changed || n->closing)
        return; /* what could not be sent is not proposed again before the next tick: a transfer may be under way */
    node_lease_follow(n);
    node_lease_tick(n); /* a new epoch is renewed at once */
    node_drive(n);
}

void node_tick(struct node *n)
{
    node_submit_waiting(n);
    if (!n->closing) {
        node_lead_tick(n);
        node_lease_tick(n);
    }
    follow_steps(n);
}

void node_on_message(void *node, node_id from, uint8_t type, const uint8_t *bytes, size_t length)
{
    struct node *n = node;

    if (type == MESSAGE_BEAT)
        node_hear_beat(n, from, bytes, length);
    else if (!n->closing)
        node_promise_receive(n, from, type, bytes, length);
}
