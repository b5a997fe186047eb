/* libraft 0.22.1 checks a peer's message with assertions, and Debian builds it without them, so it acts on messages that it should stop at.
 * Decides whether libraft may have a message. Leaves to libraft what libraft refuses by itself, and to raft/wire.h lengths that do not add up.
 *
 * Refused, and what would come of it:
 *
 *   any message                  term 0; a term RECV_TERM_STEP_MAX above ours             terms wrap round: no election ever again
 *   AppendEntries                of the term in which this node leads or led              writes a follower's fields over the leader's: heap corrupted
 *   and InstallSnapshot          of a second sender in one term                           two leaders: what one of them committed is overwritten
 *   AppendEntries                contradicts what is committed, or acknowledged to it     frees its entries twice; cuts them off
 *                                begins at entry 1, of which this log has no more         reads behind the end of its entries
 *                                an entry's term is 0, falls, or is above the message's   loses count of its log
 *                                a command without its frame, an unreadable member list   ends each node that applies it, at each start
 *   InstallSnapshot              of index or term 0; contradicts the same                 throws committed entries away
 *                                ends in a term before that of a committed entry          starts from an older snapshot, without a log
 *                                ends RECV_INDEX_STEP_MAX above our log                   no place is left for an entry
 *   RequestVote                  for another one than its sender                          a second vote in one term
 *
 * A snapshot whose state cannot be read, or takes back what was applied, is refused before it is stored, by io_guard_config.objection.
 *
 * libraft itself ignores a TimeoutNow of anybody but the leader, results of nodes that are no members, and votes of nodes that are no voters. What a
 * voter can do by Raft's own design is not refused: call elections, lead, grant its vote to anybody, confirm entries that it does not store. */
#ifndef COORD_RAFT_RECV_CHECK_H
#define COORD_RAFT_RECV_CHECK_H

#include "base/ids.h"

#include <stdarg.h>

#include <raft.h>

/* The most elections while a node was away; 2^44 such messages are needed to wrap. Not above STORAGE_TERM_JUMP_MAX. */
#define RECV_TERM_STEP_MAX 1000000u

/* The most entries while a node was away. libraft's file names end at index 10^16, which some thousand such steps would reach. So the steps are smaller
 * above an index that only a thief can have led to. One fixed limit would refuse honest snapshots, once a thief has left the log just below it. */
#define RECV_INDEX_STEP_MAX (UINT64_C(1) << 40)
#define RECV_INDEX_HIGH UINT64_C(1000000000000000)
#define RECV_HIGH_INDEX_STEP_MAX (UINT64_C(1) << 24)

/* For the first term and the first snapshot that a new member hears of. */
#define RECV_JOIN_TERM_MAX (UINT64_C(1) << 62)
#define RECV_JOIN_INDEX_MAX (5 * RECV_INDEX_HIGH)

/* What this node knows of its current term, beside libraft's own memory. */
struct recv_facts {
    node_id leader;          /* the term's leader, which may be this node; 0: none was seen */
    raft_index acknowledged; /* to that leader; a leader never changes its own entries */
};

/* 0: the entry is not in this log, nor the last one of its snapshot. */
raft_term recv_term_at(const struct raft *raft, raft_index index);
raft_index recv_last_index(const struct raft *raft);

/* One of the entries would replace an entry of another term in this log. */
bool recv_cuts_log(const struct raft *raft, const struct raft_append_entries *args);

/* NULL: libraft may have the message. Else the reason why not. Changes nothing. */
const char *recv_check(const struct raft *raft, const struct recv_facts *facts, const struct raft_message *message);

#endif
