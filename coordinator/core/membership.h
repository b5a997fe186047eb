/* Who belongs to the cluster and who votes. The state has the wanted list (struct member), and Raft has the actual one. The leader brings Raft's list in line, one
 * change at a time. Decides the next change. raft/ carries it out, core/gates says which changes an operator cannot make or must force, and core/fsm_members
 * applies the entries. */
#ifndef COORD_CORE_MEMBERSHIP_H
#define COORD_CORE_MEMBERSHIP_H

#include "core/state.h"

#include <stddef.h>

/* The member counts in majorities. A voter that was added counts from when it is first heard. */
bool member_votes(const struct member *m);
struct voters {
    unsigned count, heard, needed; /* needed: their majority */
};
/* The voters other than `without` (0: all). */
struct voters member_voters(const struct state *s, node_id without);
/* The node was a member and was removed. Its data is worthless, and its id is never reused. */
bool member_removed(const struct state *s, node_id id);
/* Writes warning `number` (from 0) about how the voters are placed once all have joined, with its remedy. False: there are no more warnings. */
bool member_warning(const struct state *s, unsigned number, char *out, size_t capacity_bytes);
/* The best leader among the voters in `candidates` (a bit per member slot): a witness, else a node at a site without a primary, else (if `anyone`) the first. 0: none. */
node_id member_best_leader(const struct state *s, uint32_t candidates, bool anyone);
/* The same among all members that the log calls heard, except `leader`. The leader itself knows better whom it hears: leader_successor(). */
node_id member_successor(const struct state *s, node_id leader);

/* --- Raft's own list --- */

enum raft_seat_kind { SEAT_SPARE, SEAT_STANDBY, SEAT_VOTER }; /* a spare gets no entries; a standby has no vote */
struct raft_seat {
    node_id id;
    enum raft_seat_kind kind;
    bool heard; /* by Raft itself, a moment ago; the leader hears itself */
};
enum membership_act {
    MEMBERSHIP_SETTLED, /* the lists agree, or the next change must wait */
    MEMBERSHIP_ADD,     /* as a spare */
    MEMBERSHIP_STANDBY,
    MEMBERSHIP_VOTER,
    MEMBERSHIP_REMOVE,
};
struct membership_step {
    enum membership_act act;
    node_id node;
};
/* The change that the leader `self` should make to Raft's list now. In this order: silent voters leave, new members join and get their vote, heard voters leave.
 * No change may cost the majority of heard voters. The leader never changes its own seat: it hands over first (leader_transfer_to). */
struct membership_step membership_next(const struct state *s, node_id self, const struct raft_seat *seats,
                                       size_t count);

#endif
