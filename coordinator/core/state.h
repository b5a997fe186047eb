/* Everything that is replicated. Changed by core/fsm only; every node that applied the same entries holds the same bytes.
 * state_check() holds the invariants that no entry may break. */
#ifndef COORD_CORE_STATE_H
#define COORD_CORE_STATE_H

#include "base/sha256.h"
#include "core/drill.h"
#include "core/event.h"
#include "core/operation.h"
#include "core/opinion.h"
#include "core/outage.h"
#include "core/policy.h"
#include "core/schedule.h"
#include "core/version.h"

#define INCIDENTS_MAX 24 /* ended operations that are kept for coordctl incidents and report */
#define CHAIN_KEPT 32
_Static_assert(CHAIN_KEPT > INCIDENTS_MAX, "the digest before the oldest incident is kept, too");

struct member {
    node_id id; /* 0: free slot */
    char name[NAME_MAX_BYTES];
    char address[ADDRESS_MAX_BYTES];
    site_id site;
    bool witness;
    bool voter;           /* shall have a vote; the leader carries it over to Raft (core/membership.h) */
    bool heard;           /* by the leader, as it last logged */
    uint8_t version;      /* program_version of its coordd, as of its last start; 0: none heard of yet */
    uint64_t heard_index; /* the entry that said `heard`, and said it again when a quorum was back */
};

struct site {
    char name[NAME_MAX_BYTES]; /* empty: free slot */
};

#define VERDICT_LIST(X)                                                                                                \
    X(VERDICT_UNKNOWN, "unknown")                                                                                      \
    X(VERDICT_UP, "up")                                                                                                \
    X(VERDICT_DEGRADED, "degraded")                                                                                    \
    X(VERDICT_GRAY, "gray")                                                                                            \
    X(VERDICT_FAILED, "failed")                                                                                        \
    X(VERDICT_DOWN, "down")
enum verdict { VERDICT_LIST(ENUM_NAME) VERDICT_COUNT };

/* What the cluster thinks of one site of one service. */
struct site_view {
    node_id executor;                   /* the one node that renews, fences and promotes here; 0: none yet */
    uint64_t executor_index;            /* the entry that named it */
    struct opinion opinions[NODES_MAX]; /* by member slot */
    enum verdict verdict;
    uint8_t evidence; /* kinds behind it, bit per evidence_kind */
    bool behind;      /* the primary was seen to write for longer than the policy's lag since unreceived_ms */
    bool
        left_behind; /* a third server that has not found the new primary since the last move, and will not by itself */
    int64_t verdict_ms;      /* since when; for down, failed and gray: since when it is one of them */
    int64_t unreceived_ms;   /* since when its own node does not say that it receives from the primary; 0: it does */
    int64_t rejoin_until_ms; /* a person ordered that its server be made a standby now; in force until then */
    uint64_t
        unseen_version; /* the configuration that gave its host and port, while no node has had an answer there since; 0: one had */
};

/* core/partner.h */
struct partner {
    uint64_t order;         /* rises whenever the partner is chosen anew: a guard obeys the newest */
    site_id site;           /* SITE_NONE: none */
    bool in_sync;           /* it holds every acknowledged write, and will until the next order */
    uint8_t waited_count;   /* renewals since awaited_lsn was set */
    uint64_t awaited_lsn;   /* the mark that it has to confirm next */
    uint64_t confirmed_lsn; /* the newest mark that it has confirmed */
};

struct service {
    bool present;
    struct service_config config;
    uint64_t config_version; /* the state's, when that was applied */
    char configured_by[WHO_MAX_BYTES];
    bool armed; /* from the first time that a person says so: before it nothing starts and nothing is enforced */
    bool paused;
    bool takeover_owed; /* a promotion began before all had followed the last one */
    uint8_t
        undo_owed; /* bit per site where early steps have begun, and neither a promotion nor `on_abort` has followed */
    uint8_t leave_owed;      /* bit per site that the service has left, and where `on_leave` has not run to its end */
    uint8_t leave_due;       /* those of them where the leader is to begin it; at the others a person must */
    int64_t paused_until_ms; /* it ends by itself then; 0: when a person says so */
    char paused_why[DETAIL_MAX_BYTES]; /* "by alice via c1: kernel update" */
    uint64_t enforced_index;           /* the entry that last switched service_enforced(); 0: never */
    site_id primary;                   /* SITE_NONE before the first grant */
    struct mark mark;
    struct partner partner;
    struct lease lease;
    int64_t renewed_ms; /* when it was last extended: until about then its primary served */
    struct proof proof;
    struct site_view views[SITES_MAX];         /* by site_id */
    struct operation operation;                /* the one that is active, or the last one */
    struct drill drill;                        /* likewise */
    int64_t drill_passed_ms[DRILL_MODE_COUNT]; /* when the last one of each mode came home; 0: none has */
    struct schedule schedule;
    int64_t last_failover_ms; /* start of the last automatic one that promoted; 0: none */
    uint32_t gates_noted;     /* the gates that stand in the way now, as last recorded; bit per gate */
    int64_t gates_noted_ms;
    struct outage outage; /* the one that lasts, or the last one */
};

struct state {
    uint64_t applied_index;
    int64_t now_ms; /* display time of the last entry; never moves back */
    uint64_t cluster_id;
    uint8_t cluster_version;   /* what every member reads (core/version.h); rises only */
    uint64_t generation;       /* one life of the Raft cluster: 1, and one more with each forced recovery */
    uint64_t generation_index; /* the entry with which it began; 0: the first one */
    node_id next_member_id;    /* ids rise and are never given again: an id below it without a member was removed */
    node_id lead_wanted; /* a person asked this node to lead, until lead_wanted_ms of display time; 0: nobody did */
    int64_t lead_wanted_ms;
    uint64_t quorum_term; /* of the leader that last came to power without knowing of a quorum before it; 0: none yet */
    uint64_t
        quorum_index; /* the entry that said so: whom the log has not named as heard since may only be slow to come back */
    int64_t quorum_ms;
    uint32_t election_ms; /* Raft's, for timing_check */
    uint32_t drift_ppm;
    epoch_t epoch_counter;   /* the one counter of every grant of every service */
    uint64_t config_version; /* rises with each change of a service's configuration */
    struct member members[NODES_MAX];
    struct site sites[SITES_MAX];
    struct service services[SERVICES_MAX];
    uint32_t service_end;    /* none is present from here on */
    uint32_t incident_count; /* ever; the last INCIDENTS_MAX are kept, at (number % INCIDENTS_MAX) */
    struct operation incidents[INCIDENTS_MAX];
    char chain[CHAIN_KEPT][SHA256_TEXT_BYTES]; /* core/chain.h: of incident n at n % CHAIN_KEPT */
    struct event_ring events;
};

void state_init(struct state *s);
/* The same for one that is all zero, as calloc gives it: what no service needs is then never touched, and takes no memory. */
void state_init_zeroed(struct state *s);

/* OK, or FAILED with the invariant that does not hold. */
enum status state_check(const struct state *s, struct error *err);

/* More grants than one generation can have had: an epoch of the next one is above all of it. */
#define GENERATION_EPOCHS 1000000u
/* NULL: `next` can be what became of `applied` within one generation of a cluster. Else why not: whoever sends it lies. */
const char *state_takes_back(const struct state *applied, const struct state *next);
/* A state that was kept goes on in `generation`, behind entry `index`, in place of what somebody with a stolen key had written since. What epochs
 * and ids he gave is not known, so new ones begin far above: for each generation by more than he can have raised them in hours. */
void state_go_on(struct state *s, uint64_t generation, uint64_t index);

const char *verdict_word(enum verdict verdict);

/* Look-ups; NULL or NONE when there is no such thing. */
int state_member_slot(const struct state *s, node_id id); /* -1: none */
bool state_heard(const struct state *s, node_id node);    /* false for a node that is no member */
site_id state_site(const struct state *s, const char *name);
service_id state_service(const struct state *s, const char *name);
const char *state_site_name(const struct state *s, site_id site); /* "none" for SITE_NONE */
const char *state_node_name(const struct state *s, node_id node); /* "none" for 0 */
bool state_site_is_primary(const struct state *s, site_id site);  /* of any service */
unsigned state_member_count(const struct state *s);
/* The newest cluster version that every member's coordd reads, as far as they have said so; 0: one has not. */
uint8_t state_common_version(const struct state *s);
/* The first configured member at `site`, preferring one that is heard; 0 when the site has none. */
node_id state_site_node(const struct state *s, site_id site);

/* The other eligible site whose executor `node` is, when the holder of the lease cannot go on without its promise: it was the executor when that
 * holder last renewed, so it is among those that are asked. SITE_NONE: it is not. */
site_id service_promiser_site(const struct service *svc, node_id node);
/* One such node that is heard; 0: there is none. */
node_id state_promiser_heard(const struct state *s, const struct service *svc);

/* The executor of the site is heard; false for SITE_NONE. */
bool service_site_heard(const struct state *s, const struct service *svc, site_id site);

/* The deadline is enforced for this service: armed, not paused, not in shadow. Otherwise its guard is open and EXPIRED proves nothing. */
static inline bool service_enforced(const struct service *svc)
{
    return svc->armed && !svc->paused && svc->config.mode != MODE_SHADOW;
}

/* The nodes of the other sites can switch the machine of its server there off. */
static inline bool service_switches_off(const struct service *svc, site_id site)
{
    const struct site_config *at = service_config_site(&svc->config, site);

    return at != NULL && at->switch_off_program[0] != '\0';
}

/* To switch the primary's machine off would prove its end, without waiting for the lease. */
static inline bool service_off_proves(const struct service *svc)
{
    return service_switches_off(svc, svc->primary) && certificate_machine(&svc->lease) != 0 &&
           svc->proof.veto.epoch != svc->lease.epoch;
}

/* No node has ever had an answer where the primary is looked at, while the node beside it finds its server alive and renews its lease: the
 * configuration is wrong, not the server. A server that did answer there and no longer does is lost to its clients, too, and that is a failure. */
static inline bool service_misplaced(const struct service *svc)
{
    return svc->primary != SITE_NONE && svc->views[svc->primary].unseen_version != 0 && lease_live(&svc->lease);
}

/* Whoever looks by this configuration has an answer where it says the server is now. */
static inline bool view_is_seen(const struct site_view *view, const struct opinion *now, uint64_t config_version)
{
    return now->word == OPINION_UP && config_version >= view->unseen_version;
}

/* The log does not know yet what the node in `slot` thinks: its opinion is another one, or the first of an address that is new. */
static inline bool view_lacks(const struct site_view *view, unsigned slot, const struct opinion *now,
                              uint64_t config_version)
{
    return !opinion_equal(now, &view->opinions[slot]) ||
           (view->unseen_version != 0 && view_is_seen(view, now, config_version));
}

/* A pause has lasted as long as it was to. */
static inline bool service_pause_over(const struct service *svc, int64_t now_ms)
{
    return svc->paused && svc->paused_until_ms != 0 && now_ms >= svc->paused_until_ms;
}

/* The last operation has brought the service to its primary, and this was not seen yet to follow. */
static inline bool service_awaits(const struct service *svc, enum followed what)
{
    const struct operation *op = &svc->operation;

    return (op->state == OPERATION_PROMOTED || op->state == OPERATION_DONE) && op->kind != OPERATION_RUNBOOK &&
           svc->primary == op->to && op->followed_ms[what] == 0;
}

/* `asks` is another node than the last holder of an enforced service's lease, and nothing proves that the last holder's server is closed. */
bool service_holder_unproven(const struct service *svc, node_id asks);

#endif
