/* Looks at every site of every configured service on schedule, and keeps this node's observers. This module decides which targets exist, and keeps what
 * is known of a service as a whole. probe/target looks at one target; core/opinion decides what the looks mean together.
 *
 * The interval counts from start to start, so a hanging look delays nothing. Each target has its own phase, so that nodes and targets do not look in
 * step. A change of the configuration keeps the evidence of all targets that it does not concern. */
#ifndef COORD_PROBE_PROBER_H
#define COORD_PROBE_PROBER_H

#include "core/state.h"
#include "io/allowed.h"
#include "io/http_client.h"
#include "io/resolve.h"
#include "probe/probe.h"

#include <uv.h>

struct prober_config {
    uv_loop_t *loop; /* borrowed until closed, like the next three */
    struct resolver *resolver;
    struct http_client *http;
    const struct allowed *allowed; /* what the node's file lists */
    node_id self;
    const char *postgres_authority;          /* a file: who signs the certificates of PostgreSQL servers */
    void *ctx;                               /* of the callbacks */
    const struct state *(*state)(void *ctx); /* as applied now */
    /* This node's opinion differs from the one before. */
    void (*on_opinion)(void *ctx, service_id service, site_id site);
    /* A canary was acknowledged; the look began when `looked_index` was applied and carried `epoch`. */
    void (*on_acknowledged)(void *ctx, service_id service, site_id site, epoch_t epoch, uint64_t looked_index);
    /* A read was answered by this life of a server, which may hold another database. 0: it has no lease_guard. */
    void (*on_read)(void *ctx, service_id service, site_id site, instance_id instance);
    /* NULL: the real probes. Tests make their own; `address` is numeric, and a NULL probe means that this look is not made. */
    struct probe *(*probe_create)(enum look look, const char *address, const char *conninfo);
};

struct prober; /* opaque */

/* Copies `config`. */
struct prober *prober_create(const struct prober_config *config);
/* The applied state changed: follows the configuration and the primary. Cheap when neither did. */
void prober_on_state(struct prober *p);
/* What the looks at that server have shown. NULL: it is not looked at. Valid until the loop goes on. */
const struct sight *prober_sight(const struct prober *p, service_id service, site_id site);
/* Why this node cannot probe the database at that site, and the fix. NULL: it can, or does not look there. Valid until the loop goes on. */
const char *prober_blind(const struct prober *p, service_id service, site_id site);
/* Why a login of this service's probes, which works now, would fail after a restart of coordd; and the fix. NULL: none would. Valid until the loop goes on. */
const char *prober_restart_flaw(const struct prober *p, service_id service);
/* True: the server at `site` is set up to do less than the primary. `out` then gets what would be different after a move there, and the fix. */
bool prober_unlike_primary(const struct prober *p, service_id service, site_id site, char *out, size_t capacity_bytes);
/* For how long the service's primary has answered but refused every canary; 0: it accepts them, or that is not known. */
int64_t prober_refused_ms(const struct prober *p, service_id service);
/* PostgreSQL's own error for those canaries. NULL: there is none, or lease_guard refuses them. Valid until the loop goes on. */
const char *prober_refused_why(const struct prober *p, service_id service);
/* The version of the configuration that the prober follows. */
uint64_t prober_config_version(const struct prober *p);
/* How far the standby at `site` was last seen behind the primary. False: this node does not know. */
struct prober_lag {
    uint64_t bytes; /* of WAL that it has not received */
    int64_t ms;     /* between this node's last row acknowledged by the primary and the last one seen at the standby */
    bool current;   /* false: one of the two servers does not answer this node, and the figures are from before */
};
bool prober_lag(const struct prober *p, service_id service, site_id site, struct prober_lag *out);
/* The last WAL position seen at the service's primary; 0: not seen since it became primary. */
uint64_t prober_primary_lsn(const struct prober *p, service_id service);
/* Logs in once at a place that the configuration does not name yet. `leads`: the server must be a primary. `done` fires exactly once, later: with NULL
 * if the login worked, with STATUS_CANCELED if the prober was closed. Copies `place`. */
void prober_try(struct prober *p, const struct site_config *place, bool leads,
                void (*done)(void *ctx, const struct error *err), void *ctx);
/* `closed` fires once, later; `p` is gone then. */
void prober_close(struct prober *p, void (*closed)(void *ctx), void *ctx);

#endif
