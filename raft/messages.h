/* Framed messages from node to node: one connection to each peer, dialed again when it ends, and one from each peer. A node has two of these
 * objects, one for Raft and one for our own messages (message_link.h), so that a snapshot does not hold up a renewal.
 * Decides what is dropped: every message to a peer that is not connected, or for which too much is waiting already. */
#ifndef COORD_RAFT_MESSAGES_H
#define COORD_RAFT_MESSAGES_H

#include "raft/frame.h"
#include "raft/message_link.h"
#include "raft/rnode.h"
#include "raft/transport.h"

#define MESSAGES_PEERS_MAX (3 * NODES_MAX) /* the members, and nodes that may be newer than this node's list */

struct messages; /* opaque */

struct messages_config {
    uv_loop_t *loop;
    struct transport *transport; /* dials */
    enum hello_kind kind;
    size_t payload_max_bytes; /* of one message, in both directions */
    size_t queue_max_bytes;   /* while more than this waits for a peer, messages to it are dropped */
    unsigned burst_max;       /* after so many messages of one peer the loop turns once; 0: no limit */
    void *ctx;
    /* The members, without this node. */
    size_t (*members)(void *ctx, struct rnode_member *out, size_t capacity);
    /* Is this node, which has connected and is no member, to be heard and answered? NULL: no such node is. */
    bool (*perhaps_newer)(void *ctx, node_id id);
    /* A failure closes the connection. CORRUPT is also told to `refused`. */
    enum status (*receive)(void *ctx, const struct message *message, struct error *err);
    /* The peer sent what no coordd sends, and its connection was closed. */
    void (*refused)(void *ctx, node_id from, const char *reason);
    /* A dialed peer says that no member has this node's id. May be NULL. */
    void (*removed)(void *ctx, node_id told_by);
};

struct messages *messages_create(const struct messages_config *config);
/* When one of the two has failed to dial a peer for ten seconds, the other hangs up on that peer, and dials too. Close both in the same turn of the loop. */
void messages_pair(struct messages *one, struct messages *other);
void messages_start(struct messages *m);
/* Dials new members and disconnects removed ones. Without this call that happens within a second. */
void messages_follow_members(struct messages *m);
/* A member that says that a forced recovery has ended this node's generation; 0: none. The claim counts until that peer accepts a dial or is removed,
 * even if the peer falls silent. */
node_id messages_recovered_peer(const struct messages *m);
/* A member as which two processes have connected in turn within the last minute; 0: none. */
node_id messages_doubled_peer(const struct messages *m);
bool messages_has_room(struct messages *m, node_id from);
/* Takes the channel (ready, paused) of a peer whose hello was accepted. Needs messages_has_room. */
void messages_accept(struct messages *m, const struct hello *hello, struct channel *channel);
/* `closed` fires later, once; the object is freed then. */
void messages_close(struct messages *m, void (*closed)(void *ctx), void *ctx);

const struct message_link *messages_link(struct messages *m);
/* UNREACHABLE: the peer is not connected. FULL: too much is waiting for it. */
enum status messages_can_send(struct messages *m, node_id to);
/* As the link's `send`, but takes `payload`, a block of malloc, also when it fails. */
enum status messages_send(struct messages *m, node_id to, uint8_t type, uint8_t *payload, size_t length);

#endif
