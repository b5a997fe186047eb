/* One simulated coordinator: coordinator/node on simulated time, network and disk, with the servers beside it. None of coordd's logic is copied here. */
#ifndef COORD_SIM_SIMNODE_H
#define COORD_SIM_SIMNODE_H

#include "core/sight.h"
#include "node/node.h"
#include "raft/rnode.h"
#include "tests/sim/world.h"

#define LOOKS_IN_FLIGHT 8 /* of one node at one server */
#define EFFECTS_MAX 64    /* steps under way at one node; one service has a few */

struct look_slot { /* one look under way */
    uint64_t number;
    bool open;
    struct look_begun begun;
    bool canary;
};

struct watch { /* one node's looks at one server */
    struct simnode *node;
    service_id service;
    struct sight sight;
    struct look_slot slots[LOOKS_IN_FLIGHT];
    uint64_t next_number;
    uint16_t port;    /* as of the last look */
    uint32_t session; /* 1 + the life of the server in which the probe has a session open; 0: it has none */
    uint64_t config_version;
};

struct effect_slot {         /* one step under way */
    struct attempt *attempt; /* NULL: free */
    uint64_t number;         /* answers with an earlier number are ignored */
    instance_id asked;       /* the server's life that was asked; its end breaks the connection; 0: not asked */
};

struct simnode {
    struct world *world;
    unsigned number;
    node_id id;
    site_id site;
    unsigned host;
    bool has_servers; /* on the same host: one of each service */
    bool up;
    bool fatal;
    struct span unnoticed; /* from its last crash until the log calls it silent, or has its new start */
    bool wiped;            /* its data directory is gone: it does not start any more */
    int64_t wall_jump_ms;
    struct sim_process process;
    struct sim_clock clock;
    struct disk disk;
    struct arena arena;
    struct command_cluster_init first;
    char missed_text[sizeof((struct node *)0)->missed_text]; /* on its disk */

    /* One life of the process. The state is kept after it ends, for the checks. */
    struct node node;
    struct raft_io *io;
    struct rnode *rnode;
    struct forward *forward;
    struct message_link link;
    struct watch *watches;       /* by service and site */
    struct sight_shared *shared; /* by service */
    struct effect_slot effects[EFFECTS_MAX];
    uint64_t next_effect;
    bool wake_due;
};

struct simnode *simnode_create(struct world *w, unsigned number, site_id site, unsigned host);
void simnode_destroy(struct simnode *n);
/* A wiped node does not start: an empty directory belongs to no member. */
void simnode_start(struct simnode *n);
/* Its data directory is lost with it. */
void simnode_wipe(struct simnode *n);
void simnode_crash(struct simnode *n);
void simnode_pause(struct simnode *n);
void simnode_resume(struct simnode *n);
/* The server of the service on the same host; NULL when there is none. */
struct server *simnode_server(const struct simnode *n, service_id service);
int64_t simnode_now_us(const struct simnode *n);
int64_t simnode_wall_ms(const struct simnode *n);
bool simnode_leads(const struct simnode *n);

/* simnode_guard.c: ports to the guards beside the node. */
void simnode_guard_ports(struct node_ports *ports);

/* simnode_watch.c */
void simnode_watch_start(struct simnode *n);
bool simnode_has_session(const struct simnode *n, const struct server *s); /* of its probes; `n` is up */
bool simnode_look(void *ctx, service_id service, site_id site, struct node_look *out);

/* simnode_steps.c */
void simnode_begin(void *ctx, struct attempt *a);
void simnode_cancel(void *ctx, struct attempt *a);
void simnode_steps_tick(struct simnode *n); /* a server that was asked may have ended */

#endif
