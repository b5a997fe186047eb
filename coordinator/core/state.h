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
    bool joining;         /* it was added and has never been heard, so Raft has never given it a vote */
    bool heard;           /* the leader hears it, according to the log */
    uint8_t version;      /* program_version of its coordd, as of its last start; 0: none heard of yet */
    uint64_t heard_index; /* the last entry about `heard`; repeated after QUORUM_BACK */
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
    uint64_t executor_index;            /* the entry that named the executor */
    node_id beside_server;              /* the last executor whose server answered at the site's address; 0: none */
    struct opinion opinions[NODES_MAX]; /* by member slot */
    enum verdict verdict;
    uint8_t evidence; /* the verdict's evidence, a bit per evidence_kind */
    bool behind;      /* the primary has written, or may have, for longer than the policy's lag since unreceived_ms */
    bool rival, stands_in;   /* core/rival.h */
    bool unclosed;           /* left on a person's word while its server needed no lease, and no standby yet */
    bool left_behind;        /* since the last move, its executor has not reported that it follows the new primary */
    bool closed_for_good;    /* verdict_closed_for_good, as of the last entry */
    directory_id led_in;     /* where the server ran that last held the lease here; 0: none has */
    epoch_t forgotten_epoch; /* of a lease there that the log lacks; it makes a stand-in once at most. 0: none */
    int64_t verdict_ms;      /* since when; it stays the same while verdict_counts_down */
    int64_t unreceived_ms;   /* since when the site's node has not reported receiving WAL; 0: it does */
    int64_t aborted_ms;      /* when the last automatic failover away from this site was aborted; 0: none was */
    int64_t switched_ms;     /* the point of no return of the last switchover away from this site; 0: none was */
    int64_t rejoin_until_ms; /* an operator's order to rejoin is valid until then */
    /* The configuration version that changed host or port, until some node gets an answer there; then 0. */
    uint64_t unseen_version;
};

/* core/partner.h */
struct partner {
    uint64_t order;         /* rises whenever the partner is chosen anew: a guard obeys the newest */
    site_id site;           /* SITE_NONE: none */
    bool in_sync;           /* it holds every acknowledged write, and will until the next order */
    bool starved;           /* the partner before it confirmed nothing either, so writes have long been waiting */
    bool has_former;        /* a pause or shadow has ended "in sync", and the primary has not renewed since */
    site_id former;         /* then: the partner of that time, which alone is known to hold the earlier writes */
    uint8_t waited_count;   /* renewals since awaited_lsn was set */
    uint64_t awaited_lsn;   /* the mark that the partner must confirm next */
    uint64_t confirmed_lsn; /* the newest mark that it has confirmed */
};

/* Where the primary's WAL ended at earlier renewals, the oldest first; 0: not known (core/standby.h). */
#define TRAIL_COUNT 5
struct trail {
    uint64_t lsns[TRAIL_COUNT];
    int64_t newest_ms;
};

struct service {
    bool present;
    struct service_config config;
    uint64_t config_version;   /* state.config_version when `config` was applied */
    uint64_t configured_index; /* the entry that did it */
    char configured_by[WHO_MAX_BYTES];
    bool armed; /* set once by an operator; until then nothing starts and nothing is enforced */
    bool paused;
    uint16_t takeover_owed;   /* bit per step of `takeover` that had not ended when a new promotion began */
    uint8_t undo_owed;        /* bit per site where early steps began, until it is promoted or `on_abort` runs */
    uint8_t undo_aborted;     /* bit per site where `on_abort` was aborted, so that an operator must run it */
    uint8_t leave_owed;       /* bit per site that the service has left, and where `on_leave` has not run to its end */
    uint8_t leave_due;        /* those where the leader starts `on_leave`; at the others an operator must */
    int64_t paused_until_ms;  /* when the pause ends; 0: when an operator resumes */
    struct phrase paused_why; /* "by alice via c1: kernel update" */
    uint64_t enforced_index;  /* the entry that last switched service_enforced(); 0: never */
    int64_t enforced_ms;      /* the time of that entry */
    uint64_t glass_index;     /* the entry that last told of broken glass at the primary; 0: none has */
    int64_t restored_ms;      /* when a primary that lacked acknowledged writes was last accepted; 0: never */
    site_id primary;          /* SITE_NONE before the first grant */
    struct mark mark;
    struct trail trail;
    struct partner partner;
    operation_id partnerless_move; /* the move since which clients have waited for a partner; 0: none */
    struct lease lease;
    int64_t renewed_ms;  /* when the lease was last extended: the primary served until about then */
    int64_t written_ms;  /* likewise, unless that renewal showed that nothing more was written */
    int64_t returned_ms; /* when the lease was extended after a long gap; 0: never */
    struct proof proof;
    struct site_view views[SITES_MAX];         /* by site_id */
    struct operation operation;                /* the one that is active, or the last one */
    struct drill drill;                        /* likewise */
    struct drill earlier_drill;                /* the one before it, whose report may not be kept yet */
    int64_t drill_passed_ms[DRILL_MODE_COUNT]; /* when the last one of each mode came home; 0: none has */
    struct schedule schedule;
    int64_t last_failover_ms; /* start of the last automatic failover that promoted; 0: none */
    uint32_t gates_noted;     /* the gates that stand in the way now, as last recorded; bit per gate */
    struct outage outage;     /* the one that lasts, or the last one */
};

struct state {
    uint64_t applied_index;
    int64_t now_ms; /* display time of the last entry; never moves back */
    uint64_t cluster_id;
    uint8_t cluster_version;   /* what every member reads (core/version.h); rises only */
    uint64_t generation;       /* one life of the Raft cluster: 1, and one more with each forced recovery */
    uint64_t generation_index; /* the entry that began this generation; 0 in the first */
    node_id next_member_id;    /* ids rise and are never given again: an id below it without a member was removed */
    node_id lead_wanted; /* a person asked this node to lead, until lead_wanted_ms of display time; 0: nobody did */
    int64_t lead_wanted_ms;
    uint64_t quorum_term;  /* term of the last QUORUM_BACK; 0: none yet */
    uint64_t quorum_index; /* that entry: a node not heard since may still be starting */
    int64_t quorum_ms;
    uint32_t election_ms; /* Raft's, for timing_check */
    uint32_t drift_ppm;
    epoch_t epoch_counter;   /* the one counter of every grant of every service */
    uint64_t config_version; /* rises with each change of a service's configuration */
    struct abandoned abandoned;
    struct member members[NODES_MAX];
    struct site sites[SITES_MAX];
    struct service services[SERVICES_MAX];
    uint32_t service_end;    /* no service has this index or a higher one */
    uint32_t incident_count; /* ever; the last INCIDENTS_MAX are kept, at (number % INCIDENTS_MAX) */
    struct operation incidents[INCIDENTS_MAX];
    char chain[CHAIN_KEPT][SHA256_TEXT_BYTES]; /* core/chain.h: of incident n at n % CHAIN_KEPT */
    struct event_ring events;
};

void state_init(struct state *s);
/* The same for a state that is all zero, as from calloc. Unused services are then never touched, and take no memory. */
void state_init_zeroed(struct state *s);

/* OK, or FAILED with the invariant that does not hold. */
enum status state_check(const struct state *s, struct error *err);
/* For a leader's snapshot, which may hold any bytes: state_check(), and also that names are plain, that each key of a configuration has a value that it may
 * have, and that no index is SITE_NONE. It is not all that commands are checked for. */
bool state_is_sound(const struct state *s);

/* More grants than one generation can have made, so that the next generation's epochs are above all of them. */
#define GENERATION_EPOCHS 1000000u
/* NULL if `next` can have developed from `applied`. Else why not: the node that sent `next` lies. */
const char *state_takes_back(const struct state *applied, const struct state *next);
/* Prepares a kept state to go on in `generation`, after entry `index`, in place of what an attacker with a stolen key has written since. The epochs and ids that
 * the attacker used are not known, so new ones start far higher: per generation, by more than an attacker can add in hours. */
void state_go_on(struct state *s, uint64_t generation, uint64_t index);

const char *verdict_word(enum verdict verdict);

/* Look-ups; NULL or NONE when there is no such thing. */
int state_member_slot(const struct state *s, node_id id); /* -1: none */
bool state_heard(const struct state *s, node_id node);    /* false for a node that is no member */
site_id state_site(const struct state *s, const char *name);
service_id state_service(const struct state *s, const char *name);
/* The kept copy of an operation that has ended; NULL: there is none. `id` is not 0. */
struct operation *state_incident(struct state *s, operation_id id);
/* The operations that have ended: `back` is 1 for the last one. NULL: it is not kept. */
const struct operation *state_ended(const struct state *s, uint32_t back);
/* The service's latest operation that promoted a standby, ended or not. NULL: none is kept. */
const struct operation *state_last_move(const struct state *s, service_id service);
const char *state_site_name(const struct state *s, site_id site); /* "none" for SITE_NONE */
const char *state_node_name(const struct state *s, node_id node); /* "none" for 0 */
bool state_site_is_primary(const struct state *s, site_id site);  /* of any service */
unsigned state_member_count(const struct state *s);
/* The newest cluster version that every member's coordd reads; 0: some member has not reported its version. */
uint8_t state_common_version(const struct state *s);
/* The first configured member at `site`, preferring one that is heard; 0 when the site has none. */
node_id state_site_node(const struct state *s, site_id site);

/* If the lease's holder needs the promise of `node`: the site whose executor `node` is. Else SITE_NONE. The holder needs it if `node` was already the executor of
 * another eligible site at the last renewal, because the holder then asks it. */
site_id service_promiser_site(const struct service *svc, node_id node);
/* One such node that is heard; 0: there is none. */
node_id state_promiser_heard(const struct state *s, const struct service *svc);

/* The executor of the site is heard; false for SITE_NONE. */
bool service_site_heard(const struct state *s, const struct service *svc, site_id site);
/* What `node` last said of the server at `site`; it is kept when that node falls silent. All unknown for SITE_NONE and for a node that is no member. */
const struct opinion *service_opinion(const struct state *s, const struct service *svc, site_id site, node_id node);
/* The same, of the site's executor. */
const struct opinion *service_own_opinion(const struct state *s, const struct service *svc, site_id site);
/* If the site's executor has no server: another node of the site that may have one, and so is not in contact or just back. Else 0. */
node_id service_absent_node(const struct state *s, const struct service *svc, site_id site);
/* The obstacle that a node of the site reports, with its repair. A node without a server needs none: the absent one must be started. */
struct phrase service_obstacle_phrase(const struct state *s, const struct service *svc, site_id site,
                                      enum obstacle obstacle);
/* The executor of the site is silent, or finds its own server failed. */
bool service_site_lost(const struct state *s, const struct service *svc, site_id site);

/* The deadline is enforced for this service: armed, not paused, not in shadow. Otherwise its guard is open and EXPIRED proves nothing. */
static inline bool service_enforced(const struct service *svc)
{
    return svc->armed && !svc->paused && svc->config.mode != MODE_SHADOW;
}

/* A node has seen the primary acknowledge a write after its lease had ended. */
static inline bool service_vetoed(const struct service *svc)
{
    return svc->proof.veto.epoch != 0 && svc->proof.veto.epoch == svc->lease.epoch;
}

/* The end of the lease does not stop this primary. */
static inline bool service_may_write_unleased(const struct service *svc)
{
    return !svc->lease.enforcement.enforcing || service_vetoed(svc);
}

/* After a move, clients can write only when the old primary has become the new one's standby. No step of the move waits for that. */
static inline bool service_config_needs_rejoin(const struct service_config *config)
{
    return config->replication == REPLICATION_SYNC && config->site_count == 2;
}

/* Other sites' nodes can switch off the machine of the server at `site`. */
static inline bool service_switches_off(const struct service *svc, site_id site)
{
    const struct site_config *at = service_config_site(&svc->config, site);

    return at != NULL && at->switch_off_program[0] != '\0';
}

/* To switch the primary's machine off would prove its end, without waiting for the lease. */
static inline bool service_off_proves(const struct service *svc)
{
    return service_switches_off(svc, svc->primary) && certificate_machine(&svc->lease) != 0 && !service_vetoed(svc);
}

/* The primary's configured address is wrong: no node has ever had an answer there, while the node beside the server finds it alive and renews its lease. If the
 * server did answer there once and no longer does, clients have lost it too, and that is a real failure. */
static inline bool service_misplaced(const struct service *svc)
{
    return svc->primary != SITE_NONE && svc->views[svc->primary].unseen_version != 0 && lease_live(&svc->lease);
}

/* The opinion `now`, made with `config_version`, shows that the server answers at its current address. */
static inline bool view_is_seen(const struct site_view *view, const struct opinion *now, uint64_t config_version)
{
    return now->word == OPINION_UP && config_version >= view->unseen_version;
}

/* The log lacks what the node in `slot` thinks now: its opinion has changed, or is the first answer from a new address. */
static inline bool view_lacks(const struct site_view *view, unsigned slot, const struct opinion *now,
                              uint64_t config_version)
{
    return !opinion_equal(now, &view->opinions[slot]) ||
           (view->unseen_version != 0 && view_is_seen(view, now, config_version));
}

/* The service is paused for a limited time, and that time is up. */
static inline bool service_pause_over(const struct service *svc, int64_t now_ms)
{
    return svc->paused && svc->paused_until_ms != 0 && now_ms >= svc->paused_until_ms;
}

/* The last operation has moved the service, and `what` has not yet been seen to follow. */
static inline bool service_awaits(const struct service *svc, enum followed what)
{
    const struct operation *op = &svc->operation;

    return (op->state == OPERATION_PROMOTED || op->state == OPERATION_DONE) && op->kind != OPERATION_RUNBOOK &&
           svc->primary == op->to && op->followed_ms[what] == 0;
}

/* `asks` is another node than the last holder of an enforced service's lease, and nothing proves that the last holder's server is closed. */
bool service_holder_unproven(const struct service *svc, node_id asks);
/* The service is enforced, but the end of its lease has not closed the server: it did not enforce that lease, or was seen to write after it. */
bool service_server_unproven(const struct state *s, const struct service *svc);
/* The lease has ended in the log, but its holder may not know, and may keep its server open by the promises of other nodes. */
bool service_promises_may_run(const struct service *svc);
/* The lease is from before a forced recovery. The lost part of the log may have given the lease to another site, whose guard may be open for a ttl. The recovery
 * has also removed the nodes that may have given promises. */
bool service_lease_predates_recovery(const struct state *s, const struct service *svc);
/* The log that a recovery has lost may have given the lease to any site, and the leader has not yet counted a ttl since. */
bool service_forgotten_lease_may_run(const struct state *s, const struct service *svc);

#endif
