/* A member whose directory was wiped, or came back from a backup, has forgotten what it acknowledged, and its files cannot show that: they are
 * consistent. The leader notices (raft/io_guard_peers.c) and tells the member, which must never start from that directory again.
 *
 * Decides whether the leader is believed, because a false leader could end any node for good that way. About once a second each member tells its
 * leader what it has acknowledged in this term, under a seal that only the member's key can make (io/tls.h). The member believes only such a
 * statement of its own, and only if it is of this term and names more than the log holds now. Within a term a log never loses acknowledged
 * entries. Without keys (insecure_loopback) any statement counts. */
#ifndef COORD_RAFT_AMNESIA_H
#define COORD_RAFT_AMNESIA_H

#include "io/tls.h"
#include "raft/message_link.h"
#include "raft/rnode.h"

struct amnesia_statement {
    uint64_t term;
    uint64_t last_index; /* everything up to it was stored */
    uint8_t seal[TLS_SEAL_BYTES];
};

struct amnesia_config {
    struct rnode *node;
    const struct tls_context *tls; /* NULL: plain TCP */
    uint64_t cluster, generation;
    node_id id;
    void *ctx;
    void (*condemned)(void *ctx, const char *reason); /* this node has forgotten something */
    void (*refused)(void *ctx, node_id from, const char *reason);
};

struct amnesia {
    struct amnesia_config config;
    struct amnesia_statement told; /* this node's last one */
    int64_t told_us;
    struct amnesia_heard {
        node_id id; /* 0: free */
        struct amnesia_statement statement;
    } heard[NODES_MAX + 1]; /* the statements that this node got as leader */
};

void amnesia_init(struct amnesia *a, const struct amnesia_config *config);
void amnesia_tick(struct amnesia *a, const struct message_link *link, int64_t now_us);
/* At the leader: tells a member that it has less than it acknowledged. False: the leader has no statement of that member from this term. */
bool amnesia_tell(const struct amnesia *a, const struct message_link *link, node_id id);
/* MESSAGE_STATEMENT and MESSAGE_FORGOT. */
void amnesia_receive(struct amnesia *a, node_id from, uint8_t type, const uint8_t *bytes, size_t length);

#endif
