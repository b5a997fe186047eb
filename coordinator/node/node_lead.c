/* What a node does while it leads: proposals, the first entry of a cluster or of a generation, Raft's member list, and handing over. */
#include "node/node_parts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/log.h"
#include "raft/rnode_members.h"

#define PROPOSAL_DEADLINE_MS 10000u
#define COLD_US_MIN (10 * INT64_C(1000000))
#define MUTE_PAUSE_US (600 * INT64_C(1000000))
#define TRANSFER_PAUSE_US (5 * INT64_C(1000000))
#define CLOCK_WAIT_BEATS 2 /* every follower that runs has sent a beat by then */

static bool is_alone(const struct node *n)
{
    struct rnode_member members[2];

    return rnode_members(n->rnode, members, 2) == 1;
}

bool node_may_stamp(const struct node *n)
{
    return n->leader.stamped_us != LEADER_NOT_YET || clocks_compared(&n->clocks, n->state) ||
           node_now_us(n) - n->first_leader_us > CLOCK_WAIT_BEATS * (int64_t)n->config.beat_ms * 1000 || is_alone(n);
}

int64_t node_stamp_ms(struct node *n)
{
    return leader_stamp_ms(&n->leader, n->state, node_wall_ms(n), node_now_us(n));
}

/* --- who leads --- */

static int64_t cold_after_us(const struct state *s)
{
    int64_t most_us = COLD_US_MIN;

    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && lease_count_us(s->services[i].config.timing.ttl_ms, s->drift_ppm) > most_us)
            most_us = lease_count_us(s->services[i].config.timing.ttl_ms, s->drift_ppm);
    return most_us;
}

void node_on_leadership(void *node, const struct rnode_leadership *now)
{
    struct node *n = node;
    int64_t now_us = node_now_us(n);
    bool cold = n->leader_known_us < 0 || now_us - n->leader_known_us > cold_after_us(n->state);

    if (n->closing)
        return; /* a closing node ignores changes of leadership */
    if (now->leader != 0 && now->term != n->contact_term) {
        n->first_leader_us = n->contact_term == 0 ? now_us : n->first_leader_us;
        n->contact_term = now->term;
        n->leader_since_us = now_us;
        n->warm = !cold;
    }
    if (now->role == RNODE_LEADER && !(n->leader.leading && n->leader.term == now->term)) {
        leader_begin(&n->leader, now->term, cold, now_us);
        log_event(LOG_LEVEL_INFO, "leader_begins", "node=%s term=%" PRIu64 " cold=%d", n->config.name, now->term, cold);
    } else if (now->role != RNODE_LEADER && n->leader.leading) {
        leader_end(&n->leader);
        log_event(LOG_LEVEL_INFO, "leader_ends", "node=%s term=%" PRIu64, n->config.name, now->term);
    }
    node_wake(n);
}

/* --- the first entry --- */

/* The first leader of a cluster writes its member list into the log; the same list stands at every node. */
static void initialise(struct node *n)
{
    struct command c;

    if (n->initialising)
        return;
    command_clear(&c, COMMAND_CLUSTER_INIT);
    (void)text_copy(c.who, sizeof c.who, n->config.name);
    c.cluster_init = *n->config.first;
    node_submit_unheeded(n, &c, PROPOSAL_DEADLINE_MS, &n->initialising); /* refused if another leader was first */
}

static void on_recovered(void *ctx, enum status status, const struct outcome *outcome)
{
    struct node *n = ctx;

    n->recovering = false;
    if (status == STATUS_OK && outcome->status != STATUS_OK)
        log_event(LOG_LEVEL_ERROR, "recovery_refused", "reason=%s", outcome->reason);
}

bool node_recovery_due(const struct node *n)
{
    return n->state->cluster_id != 0 && n->config.recovery.generation > n->state->generation;
}

/* One entry for each generation that the log lacks. Each raises the epochs by one step, and a generation whose own entry was cut off has given epochs, too. */
static void recover(struct node *n)
{
    struct command c;

    if (n->recovering)
        return;
    n->recovering = true;
    if (state_member_slot(n->state, n->config.self) < 0) { /* every attempt would be refused */
        log_event(LOG_LEVEL_ERROR, "recovery_refused", "reason=%s fix=%s", "this node's own log has removed it",
                  "stop it; then coordd recover at another node, or here with --state");
        return;
    }
    command_clear(&c, COMMAND_RECOVER);
    text_set(c.who, sizeof c.who, "%s", n->config.recovered_by);
    c.recover = n->config.recovery;
    c.recover.generation = n->state->generation + 1;
    node_submit(n, &c, PROPOSAL_DEADLINE_MS, on_recovered, n);
}

/* --- proposals --- */

struct proposal {
    struct node *node;
    uint64_t term;
    unsigned slot;
};

static void on_proposed(void *ctx, enum status status, const struct outcome *outcome)
{
    struct proposal *p = ctx;
    struct node *n = p->node;

    if (status == STATUS_OK && outcome->status != STATUS_OK)
        log_event(LOG_LEVEL_DEBUG, "proposal_refused", "reason=%s", outcome->reason);
    if (n->leader.leading && n->leader.term == p->term)
        leader_proposed_done(&n->leader, p->slot);
    free(p);
    if (status == STATUS_OK || status == STATUS_UNKNOWN)
        node_wake(n); /* what could not be sent waits for the next tick: a transfer may be under way */
}

void node_drive(struct node *n)
{
    struct command c;
    unsigned slot = 0;

    if (!n->leader.leading || n->closing || !node_may_stamp(n))
        return;
    if (n->state->cluster_id == 0) {
        initialise(n);
        return;
    }
    if (node_recovery_due(n)) {
        recover(n);
        return;
    }
    while (leader_next(&n->leader, n->state, node_stamp_ms(n), &c, &slot)) {
        struct proposal *p = memory_uninitialized(sizeof *p);

        *p = (struct proposal){ .node = n, .term = n->leader.term, .slot = slot };
        node_submit(n, &c, PROPOSAL_DEADLINE_MS, on_proposed, p);
        n->nudge = false; /* sending that entry wakes the followers, too */
    }
    if (n->nudge)
        rnode_nudge(n->rnode);
    n->nudge = false;
}

/* --- members, and who leads next --- */

static void follow_members(struct node *n)
{
    static const char *const acts[] = { [MEMBERSHIP_ADD] = "add",
                                        [MEMBERSHIP_STANDBY] = "standby",
                                        [MEMBERSHIP_VOTER] = "voter",
                                        [MEMBERSHIP_REMOVE] = "remove" };
    struct membership_step step;
    struct error err;

    if (node_recovery_due(n)) /* the state still has the member list from before the recovery */
        return;
    if (!rnode_members_follow(n->rnode, n->state, n->config.self, &step, &err))
        return;
    if (err.status == STATUS_OK)
        log_event(LOG_LEVEL_INFO, "member_change", "change=%s id=%" PRIu64 " node=%s", acts[step.act], step.node,
                  state_node_name(n->state, step.node));
    else
        log_event(LOG_LEVEL_WARNING, "member_change_failed", "change=%s id=%" PRIu64 " error=%s", acts[step.act],
                  step.node, err.text);
}

static bool transfer(struct node *n, node_id target)
{
    struct error err = ERROR_NONE;

    if (rnode_transfer(n->rnode, target, &err) != STATUS_OK) {
        log_event(LOG_LEVEL_WARNING, "transfer_failed", "to=%s error=%s", state_node_name(n->state, target), err.text);
        return false;
    }
    log_event(LOG_LEVEL_INFO, "transfer", "to=%s", state_node_name(n->state, target));
    return true;
}

static void hand_over(struct node *n, int64_t now_us)
{
    node_id target = leader_transfer_to(&n->leader, n->state);

    if (target == 0 || n->resigned || now_us - n->transferred_us < TRANSFER_PAUSE_US)
        return;
    if (!n->leader.wants_transfer && rnode_undecided(n->rnode) > 0)
        return; /* what is proposed and not yet committed would be answered "unknown": the next tick will do */
    n->transferred_us = now_us;
    (void)transfer(n, target);
}

bool node_resign(struct node *n)
{
    n->resigned = n->leader.leading && transfer(n, leader_successor(&n->leader, n->state));
    return n->resigned;
}

void node_cannot_notify(struct node *n)
{
    if (!n->leader.leading || node_now_us(n) < n->mute_again_us)
        return;
    n->mute_again_us = node_now_us(n) + MUTE_PAUSE_US;
    n->leader.mute = true;
    log_event(LOG_LEVEL_WARNING, "cannot_notify", "node=%s action=%s", n->config.name,
              "another node shall lead, and try");
}

void node_lead_tick(struct node *n)
{
    int64_t now_us = node_now_us(n);

    if (node_knows_leader(n))
        n->leader_known_us = now_us;
    n->current_us = node_current_us(n);
    if (!n->leader.leading)
        return;
    leader_tick(&n->leader, n->state, now_us);
    node_drive(n);
    follow_members(n);
    leader_unfit(&n->leader, clocks_unfit(&n->clocks, n->state), links_cut_members(&n->links, n->state));
    n->leader.wanted_would_lose = links_lacks_majority(&n->links, n->state, n->state->lead_wanted);
    leader_hands_on(&n->leader, now_us < n->hands_on_until_us);
    n->leader.mute = n->leader.mute && now_us < n->mute_again_us; /* it says nothing about a later outage */
    hand_over(n, now_us);
}
