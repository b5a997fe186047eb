/* What the leader should propose next. Holds what only this leader knows, for one term: which nodes it hears, and how long each lease has run.
 * Pure: time is an argument, in microseconds of the caller's monotonic clock. The same code drives coordd and the simulator.
 *
 * Use: leader_begin() when leadership of a term is confirmed; leader_applied() after each applied entry; leader_heard() per beat;
 * leader_tick() on each tick, after what the network brought was handled; then propose every command that leader_next() gives, and call
 * leader_proposed_done() with its slot when that proposal has ended, however it ended. leader_end() when leadership is lost. */
#ifndef COORD_CORE_LEADER_H
#define COORD_CORE_LEADER_H

#include "core/command.h"
#include "core/gates.h"

#define LEADER_SLOTS (SERVICES_MAX + 1) /* one proposal in flight per service, one for the cluster */
#define LEADER_SLOT_CLUSTER SERVICES_MAX
#define LEADER_NOT_YET INT64_C(-1)

#define GIVE_UP_US (30 * INT64_C(1000000))

struct leader_count { /* times one lease, from when this leader applied its last renewal */
    epoch_t epoch;
    uint64_t renewed_index;
    int64_t since_us; /* counted time; LEADER_NOT_YET: from the next tick on */
};
struct leader_run { /* times one open attempt */
    operation_id operation;
    uint32_t attempt;
    int64_t assigned_ms; /* changes when the node restarts */
    bool
        restarted; /* only one restart gets the time anew, or a node that keeps restarting would hold the step for ever */
    int64_t since_us;
};

struct leader_detour { /* a row of renewals that one member has handed on for a silent holder, in counted time */
    int64_t first_us, last_us;
    int64_t until_us; /* a renewal after this begins a new row */
};

struct leader {
    bool leading;
    /* No node has confirmed an earlier quorum, and QUORUM_BACK is not in the log yet. */
    bool cold;
    uint64_t term;
    node_id self;
    uint32_t beat_ms; /* a node that is not heard for max(3 * beat, 2 * election) is silent */
    uint32_t tick_ms;
    int64_t tick_us; /* caller's time of the last tick */
    /* Time since leader_begin. A tick adds at most twice its interval, so that time asleep is not counted. */
    int64_t counted_us;
    unsigned stall_count;
    int64_t stalls_us[3];        /* caller's time of the last stalls */
    bool wants_transfer;         /* three stalls within a minute */
    bool mute;                   /* set by the node: a receiver does not take its messages about an outage */
    uint32_t clocks_off;         /* bit per member slot: its wall clock is wrong (core/clocks.h) */
    uint32_t links_cut;          /* likewise: it does not reach all others (core/links.h) */
    bool wanted_would_lose;      /* the node that an operator asked to lead reaches no majority */
    int64_t heard_us[NODES_MAX]; /* counted time, by member slot; LEADER_NOT_YET: not in this term */
    node_id heard_of[NODES_MAX]; /* the member that heard_us refers to: slots are reused */
    struct leader_detour detours[NODES_MAX];
    bool hands_on;          /* see leader_hands_on() */
    int64_t stays_until_us; /* counted time; until then a better site is no reason to hand over */
    struct leader_count counts[SERVICES_MAX];
    struct leader_run runs[SERVICES_MAX][RUNS_MAX];
    int64_t candidate_us[SERVICES_MAX]; /* counted time, when the running operation last had a candidate, or began */
    int64_t stamp_us;                   /* the last display time, in microseconds */
    int64_t stamped_us;                 /* caller's time then; LEADER_NOT_YET */
    bool stamps_astray;                 /* they are still minutes away from wall clocks that were corrected */
    bool busy[LEADER_SLOTS];
};

void leader_init(struct leader *l, node_id self, uint32_t beat_ms, uint32_t tick_ms);
/* `cold`: this node was without contact to a quorum for longer than a ttl before, or has just started. */
void leader_begin(struct leader *l, uint64_t term, bool cold, int64_t now_us);
void leader_end(struct leader *l);
/* After each applied entry. */
void leader_applied(struct leader *l, const struct state *s);
/* `warm`: that node was in contact with the previous leader, without a gap as long as a ttl. So there was a quorum. */
void leader_heard(struct leader *l, const struct state *s, node_id node, bool warm);
/* Call before leader_transfer_to(), with the results of clocks_unfit() and links_cut_members(). */
void leader_unfit(struct leader *l, uint32_t clocks_off, uint32_t links_cut);
/* A renewal that `from` has sent was admitted. */
void leader_renewal_came(struct leader *l, const struct state *s, node_id from, const struct command_renew *renew);
/* Call before leader_transfer_to(). `lately`: this node has handed a silent holder's renewal on, so another leader may not reach that holder. */
void leader_hands_on(struct leader *l, bool lately);
void leader_tick(struct leader *l, const struct state *s, int64_t now_us);
/* The display time for an entry that this leader admits or proposes now. `wall_ms` is the median of the nodes' wall clocks. The result follows it, but within a
 * term runs at between 15/16 and twice the speed of the caller's clock. So a wall clock that jumps ahead and back neither ends every wait at once nor prolongs it. */
int64_t leader_stamp_ms(struct leader *l, const struct state *s, int64_t wall_ms, int64_t now_us);
/* True when `out` (cleared and filled, at_ms set to `stamp_ms`) should be proposed now; `slot` stays busy until leader_proposed_done(). */
bool leader_next(struct leader *l, const struct state *s, int64_t stamp_ms, struct command *out, unsigned *slot);
void leader_proposed_done(struct leader *l, unsigned slot);
/* The member in this slot has not been heard for too long. For a member not heard in this term yet, the time counts from the term's start. */
bool leader_silent(const struct leader *l, const struct state *s, unsigned slot);
/* The node to hand leadership to; 0: keep it. This node hands over when it has lost its vote, an operator asked for another leader, it is at a primary's site, a
 * witness could lead, only another node reaches a lease's holder, it stalls, or its wall clock is wrong. A voter keeps the lead until it has seen each lease renewed or ended; for a better site or clock it also waits
 * while a lease is overdue or an operation is being timed. */
node_id leader_transfer_to(const struct leader *l, const struct state *s);
/* Who should lead when this node ends; 0: nobody is heard. */
node_id leader_successor(const struct leader *l, const struct state *s);

#endif
