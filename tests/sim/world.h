/* The whole cluster in one process: coordinators (the real core, raft room and holder), simulated PostgreSQL servers, DNS, people, faults.
 * What must never happen is checked at every instant (world_check.c); what must happen in the end is checked when the faults are over. */
#ifndef COORD_SIM_WORLD_H
#define COORD_SIM_WORLD_H

#include "core/fsm.h"
#include "tests/sim/net.h"
#include "tests/sim/raft_io_mem.h"
#include "tests/sim/server.h"
#include "tests/sim/sim.h"

#define WORLD_INDEX_MAX 200000 /* log entries of one run */
#define WORLD_REMOVALS_MAX 3   /* of one run */
#define WORLD_DATA_SITES_MAX 4
#define WORLD_TIMELINES_MAX 400 /* of one service in one run */
#define WORLD_ARCHIVED_TIMELINES 4
#define WORLD_DNS_HOST (NET_HOSTS_MAX - 1)

struct simnode;
struct world;

struct world_options {
    unsigned data_sites; /* each with a server of every service, and with one node */
    unsigned
        witness_sites;   /* the other nodes are spread over these; with none they stand beside the last data site's */
    unsigned node_count; /* the first ones stand at the data sites in order */
    unsigned service_count;
    enum mode mode;
    enum replication replication;
    enum timing_profile profile; /* of Raft's own times */
    struct timing timing;
    uint64_t max_lag_bytes;
    uint32_t max_lag_ms;
    int64_t silence_us; /* a WAL receiver that got nothing for so long is not connected */
    unsigned snapshot_threshold;
    unsigned snapshot_trailing;
    int32_t clock_ppm_max;
    bool clock_ppm_extreme;    /* each clock runs at the fastest or slowest rate allowed */
    uint32_t step_fails_ppm;   /* how often a step fails by itself */
    bool ask;                  /* the application is started when a person says so */
    bool once;                 /* its start is not repeated unless a person says so; not with `early` */
    bool others;               /* a last step of the takeover runs at each other site */
    bool early;                /* the application is started with the move, and a runbook follows an abort */
    bool ladder;               /* nodes know their machines, so that "off" is a proof; and they have watchdogs */
    bool switch_off;           /* a failover waits until the machine of the old primary is off */
    bool votes_change;         /* people take and give votes; then no node is lost for good */
    bool removals;             /* people remove the last service and add it again; then no node is lost for good */
    bool guests;               /* no accept_vm_pause: a synchronous primary may freeze with its clock for many leases */
    bool fence_leaves_running; /* a switchover only closes the old primary, as at a node without `rejoin:` */
    bool no_rejoin;            /* no node has `rejoin:`; people make each server follow */
    bool starts_slowly;        /* a server refuses logins for a moment after its start */
    bool one_system;           /* all services have the same system identifier, as servers from one image do */
    bool archives;             /* primaries archive their WAL, and a standby that does not stream reads it from there */
    bool tells_position;       /* a primary tells it to a look; else every gap in bytes is met only before PROMOTE */
    uint16_t first_port;       /* of the servers of site 0, as the configuration names it */
    bool leaders_only;         /* the only faults change the leader: no service may move */
    uint32_t step_strange_ppm; /* how often a step answers late, never, or with nonsense */
};

enum { TAKEOVER_DNS, TAKEOVER_APP, TAKEOVER_HEALTH, TAKEOVER_STOP }; /* in each service's configuration */

struct dns_register { /* the sentinel record: refuses an older epoch */
    epoch_t epoch;
    site_id site;
};

/* A timeline begins where a promotion leaves its parent; each promotion makes one of its own. */
struct timeline {
    uint32_t parent;
    uint64_t begin_lsn;
};

struct once_count { /* of the step that starts the application, in the service's last operation */
    operation_id operation;
    unsigned begun; /* by a person */
    unsigned effects[WORLD_DATA_SITES_MAX];
};

/* One service: its servers, its DNS record, and what the log says of it, taken from the first node that applies each entry. */
#define WORLD_SERVICES_MAX 50

struct world_service {
    struct world *world;
    service_id number; /* in the replicated state */
    site_id home;      /* `primary` in the services file */
    bool removed;      /* and it has had no lease since */
    unsigned removed_count;
    struct server servers[WORLD_DATA_SITES_MAX];
    struct dns_register dns;
    struct wal archive[WORLD_ARCHIVED_TIMELINES];   /* the end of each timeline there, the newest first */
    struct timeline timelines[WORLD_TIMELINES_MAX]; /* by number; the first is 1 */

    epoch_t epoch;
    site_id primary; /* SITE_NONE before the first grant */
    int64_t primary_since_us;
    enum operation_state operation_state;
    int64_t operation_us; /* simulated time of the operation's last change of state */
    uint64_t operation_count;
    uint64_t promoted_count;
    struct once_count once;
    epoch_t expired_epoch; /* the last epoch that expired under an enforcing guard; a sighting clears it */
    epoch_t ended_epoch;   /* the last epoch that was fenced, or that a person vouched for */
    epoch_t frozen_epoch;  /* the last epoch whose guard may outlast its lease */
    struct holding told;   /* the furthest position that a primary has reported to the log */
    struct wal
        owed; /* the primary's last acknowledged write. It outlives that server's disk, and a move that may lose nothing. Lsn 0: none */
    bool glass_broken;     /* break-glass was used since the last promotion, and no later life has renewed */
    unsigned glass_grants; /* since the last time */
    bool in_sync;          /* status has said that a standby holds every acknowledged write */
    bool partner_was_read; /* set by a test: the holder has read the partner since the primary died */
    bool lossless;         /* it is strictly synchronous, or in_sync */
    uint32_t ttl_ms;       /* of the lease; a promotion is checked with that of the old one */
    bool enforced;         /* as the last renewal of the lease says */
    bool proven; /* a certificate that is no person's word counts: nobody may acknowledge before the next grant */
    /* Since the last check, a server's ability to acknowledge has changed, or the log's word on which one may. */
    bool changed;
    unsigned outage_wrong_s; /* for how long the log's outage has disagreed with what clients see */
};

struct world {
    struct sim *sim;
    struct world_options options;
    struct net net;
    struct raft_io_peers peers;
    struct simnode *nodes[NODES_MAX];
    unsigned server_count; /* of each service: one at each data site */
    unsigned site_count;
    unsigned service_count;
    unsigned configured; /* services that the log knows, while the world boots */
    struct world_service services[WORLD_SERVICES_MAX];
    struct command *scratch; /* a command is large */
    int64_t thawed_us;       /* when the last frozen host went on, or will */
    bool faults_last;        /* no fault ends by itself any more, and no rejoin fails by chance */
    int64_t advice_due_us;
    bool changed; /* some service has `changed` set */
    int64_t outages_checked_us;
    uint64_t outages_term; /* of the leader at that time; 0: there was none */

    uint64_t applied_index;
    uint64_t *digests;    /* of state and outcome, by index; 0: nobody applied it yet */
    uint64_t entry_count; /* commands applied, ever */
    /* A look at each new entry; may be NULL. `command` and `state` are borrowed. */
    void (*on_entry)(struct world *w, uint64_t index, const struct command *command, const struct state *state);
    void *test;
};

/* The rate of one machine's clock. */
int32_t world_draw_ppm(struct world *w);
struct world *world_create(struct sim *sim, const struct world_options *options);
void world_destroy(struct world *w);
struct world_options world_options_default(void);

/* Starts everybody, configures and arms the services, and runs until their primaries acknowledge writes. */
void world_boot(struct world *w);
/* Runs and checks at every event. */
void world_run(struct world *w, int64_t span_us);
/* Runs until `done` says so, at most `limit_us`; true when it did. */
bool world_run_until(struct world *w, bool (*done)(struct world *w), int64_t limit_us);

/* A person's command, given to any node that is up; false when none took it. Filled by the caller in w->scratch. */
bool world_operator(struct world *w);
/* The same, through the given node. */
bool world_operator_at(struct world *w, unsigned node);

/* Every service's configuration with w->options as they are now, by a person. */
bool world_configure(struct world *w);

/* The state of the node that has applied most. */
const struct state *world_state(const struct world *w);
/* The service in that state. */
const struct service *world_service(const struct world_service *ws);
/* The service with this number in the state. The last one may get a higher number when it is added again. */
struct world_service *world_service_at(struct world *w, service_id number);
/* The primaries are spread over the data sites. */
site_id world_first_primary(const struct world *w, unsigned service);
/* NULL: no server there. */
struct server *world_server(struct world_service *ws, site_id site);
/* The healthy end: no operation is open, the primary acknowledges writes, DNS and application stand there. */
bool world_service_settled(struct world_service *ws);
/* The same for every service. */
bool world_settled(struct world *w);
uint64_t world_operation_count(const struct world *w);
uint64_t world_promoted_count(const struct world *w);

/* world_check.c */
/* Something happened that may let a server of the service acknowledge. */
void world_changed(struct world_service *ws);
void world_on_write(const struct server *s);
void world_on_acknowledged(struct world_service *ws, struct server *s);
/* The directory of an old primary is rewritten from now on, to follow another site. */
void world_on_rewritten(const struct server *s, site_id primary);
void world_on_applied(struct world *w, const struct simnode *n, uint64_t index, const struct command *command,
                      const uint8_t *outcome, size_t outcome_bytes);
void world_on_restored(struct world *w, const struct simnode *n);
/* A step touches the world: never for a service that is not enforced. */
void world_on_effect(struct world_service *ws, const struct simnode *n, const char *what);
/* A node opens the guard because the log has accepted a renewal, not on promises. */
void world_on_opened(const struct server *s, instance_id instance, int64_t t0_us);
/* For how long the primary may have acknowledged writes that an unforced promotion loses. */
int64_t world_loss_allowed_us(const struct world_service *ws);
void world_check_instant(struct world *w);

/* outage_check.c; looks once in a simulated second */
void world_check_outages(struct world *w);
/* advice_check.c */
void world_check_advice(struct world *w);
/* once_check.c: with each accepted entry, and each start of the application */
void once_follow_log(struct world_service *ws, const struct service *svc, const struct command *accepted);
void once_check_effect(const struct server *s, operation_id operation);

#endif
