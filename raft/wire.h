/* Raft's messages as bytes, for coordd and for the simulator (docs/decisions/0059-one-codec-for-raft.md). Pure, except that it allocates.
 * Decides whether a message's lengths add up and are within our limits; leaves its meaning to raft/recv_check.h. The message's type and its
 * sender are not among these bytes: the frame has the type, and the connection tells the sender.
 *
 *   AppendEntries         u64 term, prev_log_index, prev_log_term, leader_commit; u32 count; per entry u64 term, u8 type, u32 length, bytes
 *   AppendEntriesResult   u64 term, rejected, last_log_index; u16 features, capacity
 *   RequestVote           u64 term, candidate_id, last_log_index, last_log_term; u8 disrupt_leader, pre_vote
 *   RequestVoteResult     u64 term; u8 vote_granted, pre_vote; u16 features, capacity
 *   InstallSnapshot       u64 term, last_index, last_term, conf_index; u32 length, member list (raft/member_list.h); u32 length, snapshot
 *   TimeoutNow            u64 term, last_log_index, last_log_term */
#ifndef COORD_RAFT_WIRE_H
#define COORD_RAFT_WIRE_H

#include "base/limits.h"
#include "base/status.h"

#include <stdarg.h>

#include <raft.h>

/* The most that a message holds besides a snapshot's state. libraft sends at most 32 entries at once. */
#define WIRE_MAX_BYTES (64 * ENTRY_MAX_BYTES)

/* Gives a block of malloc; NULL when out of memory. Borrows the message. */
uint8_t *wire_encode(const struct raft_message *m, size_t *length);
/* Fills all of `out` but the sender. Entries and snapshots are allocated as libraft's recv callback wants them, which takes them.
 * CORRUPT: the text says why. FULL: out of memory. After a failure there is nothing to free. */
enum status wire_decode(uint8_t type, const uint8_t *bytes, size_t length, size_t snapshot_bytes_max,
                        struct raft_message *out, struct error *err);
/* Frees what a received message carries, if libraft does not get it. */
void wire_free(struct raft_message *m);

#endif
