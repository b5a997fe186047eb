/* The JSON API (docs/openapi.yaml), on the local socket and on a port. A read turns this node's applied state into JSON; any other request becomes a command
 * for the log. The API decides nothing about services: the log does. It reaches the rest of the process only through struct api_hooks, so a test can give it
 * a state of its own.
 *
 * Use: api_create, api_listen(socket), api_applied() after each applied entry (or batch of them), api_destroy. */
#ifndef COORD_API_API_H
#define COORD_API_API_H

#include "action/checks.h"
#include "action/machines.h"
#include "action/names.h"
#include "core/clocks.h"
#include "core/command.h"
#include "core/links.h"
#include "io/allowed.h"
#include "io/aws_identity.h"
#include "io/tls.h"
#include "node/serving.h"
#include "probe/prober.h"
#include "raft/space.h"
#include "raft/transport_counters.h"

#include <uv.h>

#define API_TROUBLE_MAX_BYTES 512

struct api; /* opaque: owns the HTTP server and the streams of events */

/* A node's warnings about what only it can see: its certificate, disk, programs, secrets, checks and logins. */
struct api_trouble {
    char text[API_TROUBLE_MAX_BYTES]; /* the first warning; "": none */
    bool services[SERVICES_MAX];      /* the services that a warning concerns */
};

struct api_node {
    node_id id;
    char name[NAME_MAX_BYTES]; /* as in the node's own file: right also before the cluster is initialised */
    char site[NAME_MAX_BYTES];
    const char *role; /* leader, follower, candidate, none; constant text */
    uint64_t term;
    uint64_t cluster;     /* of the data directory: what `coordd join` is told */
    uint64_t generation;  /* likewise */
    node_id leader;       /* 0: none known, nothing can enter the log */
    bool behind;          /* it hears that leader, and lacks its entries: node_behind_ms() */
    bool starting;        /* it has just started, and has not caught up with the log yet */
    uint32_t election_ms; /* by `timing` in the node's own file; 0: not known */
    bool tls;             /* false: plain TCP between nodes, and no certificate */
    struct tls_validity validity;
    const struct tls_context *signer; /* signs reports; borrowed; NULL: the node has no certificate */
    const char *tls_error;            /* why new certificate files cannot be used; "" or NULL: they can. Borrowed */
    const char *distrusted;           /* a node whose authority this node lacks; NULL: none. Borrowed */
    node_id doubled;                  /* a member as which two processes connect; 0: none */
    struct transport_counters connections; /* of other nodes */
    struct space space;                    /* on the disk of the log */
    const char *data_dir;                  /* on that disk; borrowed */
    uint64_t refused_commands;             /* other nodes' commands that this node refused as the leader */
    uint64_t snapshot_bytes, snapshot_us;  /* of the last snapshot that this node made; 0: none yet */
    const struct allowed *allowed;         /* what this host's file lists; borrowed */
    const struct machines *machines;       /* which machines it could switch off; borrowed; NULL: not known */
    const struct checks *checks;           /* which steps would fail here; likewise */
    const struct aws *aws;                 /* this host's identities for Amazon's services; borrowed; NULL: none */
    const struct api_trouble *troubles;    /* by the member's slot; borrowed; NULL: not known */
    const struct clocks *clocks;           /* the nodes' wall clocks, as heard here; borrowed; NULL: not known */
    struct links links;
};

/* What this node observes of a service's primary. None of it is in the log. */
struct api_promises {
    enum serving serving;
    bool glass_broken;           /* this node's server takes writes without any lease */
    bool guard_silent;           /* so that may be over, until the next start */
    bool glass_elsewhere;        /* the glass is broken at another site than the primary's */
    bool bypass_withheld;        /* as in struct holder_service */
    bool leaderless;             /* this node knows no leader at this moment */
    bool finds_stand_in;         /* CLOSED without a leader: node_finds_stand_in() */
    bool unheard_since_election; /* the last renewal is late, and older than the leader's term */
    node_id superseded_by; /* the member that has made a forced recovery, after which this node does nothing; 0: none */
    bool given;            /* no leader answers, and this node has promised the primary's not to take over */
    int64_t ms;            /* BY_PROMISES, CLOSED: how long it has been so; given: how long the promise still lasts */
    char nodes[NODES_MAX *
               NAME_MAX_BYTES]; /* the nodes that promised; CLOSED: those that did not, and why; given: the receiver */
    char
        missing[NODES_MAX * NAME_MAX_BYTES]; /* the other coordinators, which are to be started until a majority runs */
    int64_t
        unrenewed_ms;  /* how long no renewal came, though the lease is live and a leader is known; 0: none is late */
    int64_t behind_ms; /* node_behind_ms() */
    node_id leader;
    int64_t refused_ms; /* how long the primary has refused this node's writes; 0: it takes them, or does not answer */
    const char *refused_why; /* PostgreSQL's own error then; borrowed; NULL: none, or lease_guard refuses them */
    char refused[16];        /* why lease_guard refuses the lease that this node holds; "": it does not */
    /* A problem and its fix: this node cannot probe some site, or the server beside it has a fault. "": no problem. */
    char trouble[API_TROUBLE_MAX_BYTES];
    /* Like `trouble`, but no failover depends on it, so it is told after all else. */
    char remark[API_TROUBLE_MAX_BYTES];
    /* Where a rejoin has saved rows that nobody has seen yet. That may stand for days, so it hides no service's remark. */
    char lost_writes[API_TROUBLE_MAX_BYTES];
    const struct names_view *names;     /* what DNS answers for the service; borrowed; NULL: not known */
    const struct api_trouble *troubles; /* as in struct api_node */
    struct links links;                 /* likewise */
    const char *standby_names; /* why this node cannot set synchronous_standby_names; borrowed; NULL or "": it can */
    char requests[300];        /* how many requests arrive at each site; "": the service names no counter */
};

/* For hooks.promises: fills in what the node itself knows. `out` begins as all zero; the caller adds what guard, probes and DNS show. */
struct node;
void api_describe_lease(const struct node *n, service_id service, struct api_promises *out);

/* `err` NULL: the server let the node in. */
typedef void (*api_tried)(void *ctx, const struct error *err);

struct api_seat { /* in Raft's own member list, as this node has it */
    node_id id;
    bool voter;
    bool lag_known; /* at the leader */
    uint64_t lag;   /* entries that the member has not acknowledged */
};

struct api_hooks {
    void *ctx;
    const struct state *(*state)(void *ctx); /* what this node has applied; borrowed for the call */
    void (*node)(void *ctx, struct api_node *out);
    void (*promises)(void *ctx, service_id service, struct api_promises *out);
    bool (*place_known)(void *ctx, service_id service); /* the service is where state() has it (node/serving.h) */
    bool (*lag)(void *ctx, service_id service, site_id site, struct prober_lag *out); /* false: not known here */
    size_t (*seats)(void *ctx, struct api_seat *out, size_t capacity);                /* NULL: not known */
    /* Proposes here or forwards to the leader. `done` exactly once, later (never before this returns), also when nothing was sent. Borrows
     * `command` for the call. at_ms is not set: the leader stamps it. */
    void (*submit)(void *ctx, const struct command *command, unsigned deadline_ms, submitted_cb done, void *done_ctx);
    /* Lets node `by` try a login with settings that are not applied yet. With `leads`, a standby counts as the wrong server. `done` fires exactly once, perhaps
     * before this returns. Copies `place`. If the node does not answer, the login counts as good. */
    void (*try_place)(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                      void *done_ctx);
};

struct api *api_create(uv_loop_t *loop, const struct api_hooks *hooks);
enum status api_listen(struct api *api, const char *socket_path, struct error *err);
/* The same on a TCP port (numeric, "10.0.0.1:7401"), for clients whose certificate `tls` verifies. With `tls` NULL the port has no TLS, and answers only the
 * paths that need no role. Borrows `tls` until api_destroy. */
enum status api_listen_tcp(struct api *api, const char *address, struct tls_context *tls, struct error *err);
/* A separate port for health checkers that ask where a service is. It has no TLS, and answers only the paths that need no role. A flood at this port takes no
 * connections from the other one. */
enum status api_listen_checks(struct api *api, const char *address, struct error *err);
/* The present time as the log counts it: by the median of all nodes' clocks, and never before the last entry. */
int64_t api_now_ms(const struct api *api);

/* The report of an operation as JSON, signed with this node's certificate (io/tls_signed.h). `previous`: the SHA-256 of the report that was kept before it;
 * "": it is the first; NULL: this one is not kept. Gives: free() it. NULL and `err`: the node has no certificate that can sign, or the operation is not kept. */
char *api_report_signed(const struct api *api, operation_id id, const char *previous, struct error *err);
void api_own_trouble(const struct api *api, struct api_trouble *out);
/* The first problem of this node that concerns the service, with its way out; "": there is none. */
void api_host_finding(const struct api *api, const char *service, char *out, size_t capacity_bytes);
/* The line of `coordctl status` about a service, with its way out. */
void api_say_status(const struct api *api, service_id service, char *out, size_t capacity_bytes);
/* Sends new events to the clients that follow them, and answers the requests that waited for an entry. */
void api_applied(struct api *api);
/* The port's TLS context was reloaded: closes the connections whose authority is gone. */
void api_certificates_read(struct api *api);
/* Closes the socket and every connection; `closed` fires when all is gone, and every submission has been answered (cancel those first,
 * or after: each must still call its `done`). Frees the api before it. */
void api_destroy(struct api *api, void (*closed)(void *ctx), void *ctx);

#endif
