/* The one address at which a node listens for other nodes, in mutual TLS (plain TCP only where the node's file says so).
 * Decides who may connect (io/door.h, the certificate, raft/hello.h); refusals are logged and counted. Leaves the accepted connections, and
 * when to dial, to raft/messages.h. */
#ifndef COORD_RAFT_TRANSPORT_H
#define COORD_RAFT_TRANSPORT_H

#include "raft/dial.h"
#include "raft/hello.h"
#include "raft/transport_counters.h"

#include <stdbool.h>

struct transport_config {
    uv_loop_t *loop;
    struct resolver *resolver; /* NULL: numeric addresses only */
    struct tls_context *tls;   /* NULL: plain TCP */
    const char *listen;        /* NULL: `address` */
    uint64_t cluster;
    node_id id;
    const char *address; /* in the member list */
    uint64_t generation;
    void *ctx;
    const char *(*member_address)(void *ctx, node_id id); /* NULL: no member */
    /* Could this node, which is not in the member list, be a member that this node has not heard of yet? */
    bool (*perhaps_newer)(void *ctx, node_id id);
    bool (*has_room)(void *ctx, const struct hello *hello);
    /* Gives the channel, ready and paused. */
    void (*on_accepted)(void *ctx, const struct hello *hello, struct channel *channel);
};

struct transport; /* opaque */

struct transport *transport_create(const struct transport_config *config, struct error *err);
enum status transport_listen(struct transport *t, struct error *err);
/* As dial_begin, in this node's name. */
struct dial *transport_dial(struct transport *t, enum hello_kind kind, node_id to, const char *address,
                            unsigned failures, dial_cb done, void *ctx);
/* `closed` fires later. The dials are their owners' to end, before transport_destroy. */
void transport_close(struct transport *t, void (*closed)(void *ctx), void *ctx);
void transport_destroy(struct transport *t);
struct transport_counters transport_counters(const struct transport *t);

#endif
