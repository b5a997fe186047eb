/* What the guard remembers about each peer, and which messages it accepts. Only raft/io_guard.c calls this. */
#ifndef COORD_RAFT_IO_GUARD_PEERS_H
#define COORD_RAFT_IO_GUARD_PEERS_H

#include "raft/io_guard.h"

void io_guard_peer_heard(struct io_guard *guard, node_id id);
/* The leader of the current term, or of a newer one, has committed up to `index`. */
void io_guard_peer_committed(struct io_guard *guard, raft_index index);
/* May libraft have this message? */
bool io_guard_peer_trusted(struct io_guard *guard, const struct raft_message *message);
void io_guard_peer_sent(struct io_guard *guard, const struct raft_message *message);

#endif
