/* The part of the guard that keeps elections from failing where Raft would let them succeed: items 9, 17 and 19 to 21 of raft/io_guard.h. */
#ifndef COORD_RAFT_IO_GUARD_ELECTIONS_H
#define COORD_RAFT_IO_GUARD_ELECTIONS_H

#include "raft/io_guard.h"

/* Gives a vote request to libraft. */
void io_guard_ask_vote(struct io_guard *g, struct raft_message *m);
/* Call at a leader, with libraft at rest. */
void io_guard_follow_handover(struct io_guard *g);
/* For each answer to a vote request that libraft sends. */
void io_guard_tell_term(const struct io_guard *g, struct raft_request_vote_result *answer);
/* For each append that libraft sends: may shorten it. */
void io_guard_withhold_demotion(const struct io_guard *g, raft_id to, struct raft_append_entries *append);
void io_guard_before_tick(struct io_guard *g);

#endif
