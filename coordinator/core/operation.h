/* An operation is a failover, a move by hand or a runbook, made of step runs. The life cycles of both are total tables here. core/plan decides which step comes
 * next, and core/gates whether an operation may start. */
#ifndef COORD_CORE_OPERATION_H
#define COORD_CORE_OPERATION_H

#include "base/ids.h"
#include "base/limits.h"
#include "base/words.h"
#include "core/certificate.h"
#include "core/phrase.h"
#include "core/policy.h"
#include "core/rule.h"
#include "core/step.h"

#include <stdbool.h>
#include <stdint.h>

#define DETAIL_MAX_BYTES 160
#define OUTPUT_MAX_BYTES 120
#define PERSON_MAX_BYTES 64 /* the operator's name, as the node that takes the order writes it */
#define WHO_MAX_BYTES 104   /* that name, and the node's */
_Static_assert(PERSON_MAX_BYTES + sizeof " via " + NAME_MAX_BYTES <= WHO_MAX_BYTES,
               "no person's name hides the node's");
#define ARGUMENT_MAX_BYTES 96 /* an operator's argument to a runbook, such as the time to restore to */
#define RUN_HELD_MS INT64_MAX /* step_run.retry_after_ms: it waits for a person */
#define RUNS_MAX 23
_Static_assert(RUNS_MAX >= 2 * (SITES_MAX - 1) + 3 + TAKEOVER_MAX,
               "each candidate is severed or reconnected, and the old site prepared or switched off, and fenced; all "
               "steps may be early");
_Static_assert(RUNS_MAX >= SITES_MAX + 2 + 3 + TAKEOVER_MAX,
               "and three steps lead to the first write, which others follow");
_Static_assert(RUNS_MAX >= 3 + 2 * TAKEOVER_MAX, "drill-check and drill-teardown have two lists of steps each");

#define OPERATION_KIND_LIST(X)                                                                                         \
    X(OPERATION_FAILOVER, "failover")     /* started by the leader on a verdict */                                     \
    X(OPERATION_PROMOTE, "promote")       /* started by a person: the primary is lost */                               \
    X(OPERATION_TAKEOVER, "takeover")     /* the `takeover` steps once more, at the primary: nothing moves */          \
    X(OPERATION_SWITCHOVER, "switchover") /* started by a person: the primary serves, and nothing is lost */           \
    X(OPERATION_RUNBOOK, "runbook")       /* started by a person: steps of the configuration, and nothing moves */
#define OPERATION_STATE_LIST(X)                                                                                        \
    X(OPERATION_NONE, "none")                                                                                          \
    X(OPERATION_PROPOSED, "proposed") /* mode propose: waits for coordctl approve; nothing was touched */              \
    X(OPERATION_RUNNING, "running")   /* before the point of no return: can be undone */                               \
    X(OPERATION_PROMOTED, "promoted") /* after it: can only be finished */                                             \
    X(OPERATION_UNDOING, "undoing")   /* aborted: what was severed is being reconnected */                             \
    X(OPERATION_DONE, "done")                                                                                          \
    X(OPERATION_ABORTED, "aborted")                                                                                    \
    X(OPERATION_PREPARING, "preparing") /* a switchover: the old primary serves on, and nothing was touched */         \
    X(OPERATION_WORKING, "working")     /* a runbook: touches no lease, server or primary */
#define RUN_STATE_LIST(X)                                                                                              \
    X(RUN_PENDING, "pending")                                                                                          \
    X(RUN_ASSIGNED, "assigned")                                                                                        \
    X(RUN_DONE, "done")                                                                                                \
    X(RUN_SKIPPED, "skipped") /* by a person, or no longer needed */
enum operation_kind { OPERATION_KIND_LIST(ENUM_NAME) OPERATION_KIND_COUNT };
enum operation_state { OPERATION_STATE_LIST(ENUM_NAME) OPERATION_STATE_COUNT };
enum run_state { RUN_STATE_LIST(ENUM_NAME) RUN_STATE_COUNT };
/* A new operation begins as PROPOSED, PREPARING or WORKING without an event. The gate `operation` lets none begin beside another. */
enum operation_event {
    OPERATION_EV_START, /* also the approval of a proposed one, and the end of the preparation */
    OPERATION_EV_PROMOTE,
    OPERATION_EV_ABORT,
    OPERATION_EV_UNDONE,   /* nothing is left to reverse */
    OPERATION_EV_FINISHED, /* its last step ended well */
    OPERATION_EVENT_COUNT
};
/* RUN_EV_MENDED: the step's keys in the configuration have changed. */
enum run_event { RUN_EV_ASSIGN, RUN_EV_OK, RUN_EV_FAILED, RUN_EV_SKIP, RUN_EV_MENDED, RUN_EVENT_COUNT };
/* When clients were seen to follow a move. Nothing waits for it. */
enum followed {
    FOLLOWED_DNS,      /* no authority of the service's names gives another address any more */
    FOLLOWED_REQUESTS, /* 9 of 10 requests arrive at the new site */
    FOLLOWED_COUNT
};

/* A standby's frozen position: timeline first, then max(received, replayed). */
struct position {
    bool known;
    uint32_t timeline;
    uint64_t lsn;
    /* The end of a record; `lsn` may lie inside a record that never arrives whole. 0: the server is no standby. */
    uint64_t replayed_lsn;
    uint64_t guard_lsn; /* sever, of a server that is no standby: what it holds according to its guard; else 0 */
    bool gap_known;     /* the observer had seen the primary's position before */
    uint64_t gap_bytes; /* WAL that the primary was seen to have and this one lacks; if not known, a lower bound */
};

/* What a step brings back. */
struct step_result {
    bool ok;
    char detail[PHRASE_MAX_BYTES]; /* one line for a person; may quote a provider's error */
    struct position position;      /* sever */
    machine_id machine;            /* switch_off: the one that was read back as off */
    uint8_t instance_count;        /* fence: the servers that are proven stopped or closed for the epoch */
    instance_id instances[INSTANCES_MAX];
};

struct step_run {
    enum step step;
    char name[NAME_MAX_BYTES]; /* for people: the step's word, or its id in the configuration */
    uint8_t takeover;          /* its place for service_config_step */
    site_id site;              /* where it acts */
    enum run_state state;
    uint32_t attempt; /* of the assignment that is or was open; 0: never assigned */
    uint32_t mended;  /* attempts up to this one used an earlier configuration */
    node_id node;
    epoch_t epoch; /* the service's epoch at assignment; sent with every outside effect */
    int64_t assigned_ms, ended_ms;
    int64_t retry_after_ms;        /* patience only */
    struct phrase detail;          /* how the last attempt ended, or why the step was left out */
    char output[OUTPUT_MAX_BYTES]; /* the last line of the attempt that is open, for people */
    struct position position;
};

struct operation {
    operation_id id;
    enum operation_kind kind;
    enum operation_state state;
    service_id service;
    site_id from, to;
    epoch_t old_epoch, new_epoch;      /* new_epoch is 0 before the point of no return */
    enum certificate_kind certificate; /* what PROMOTE rested on; valid when new_epoch is not 0 */
    bool synchronous;                  /* it promoted the partner, which held every acknowledged write */
    bool needs_partner;                /* the new primary acknowledges no client's write before a partner confirms */
    bool unleased;                     /* the old primary may have written without a lease, */
    bool wrote_on;                     /* and no fence read its position after that */
    int64_t detected_ms;               /* when the verdict or the outage that led here began */
    int64_t renewed_ms; /* when the old lease was last extended: until about then the old primary served */
    int64_t started_ms, certified_ms, promoted_ms, ended_ms; /* display times; 0: not yet */
    int64_t partner_ms; /* when that wait ended, usually after the operation; 0: that was not seen */
    int64_t followed_ms[FOLLOWED_COUNT];
    char who[WHO_MAX_BYTES];
    char reason[DETAIL_MAX_BYTES]; /* for phrase_quote() */
    char runbook[NAME_MAX_BYTES];  /* "": none */
    char argument[ARGUMENT_MAX_BYTES];
    operation_id drill; /* the drill that it belongs to; 0: it is real */
    uint32_t overrides; /* bit per gate that was overridden by hand */
    uint8_t run_count;
    struct step_run runs[RUNS_MAX];
};

const char *operation_kind_word(enum operation_kind kind);
const char *operation_state_word(enum operation_state state);
const char *step_word(enum step step);
const char *run_state_word(enum run_state state);
struct rule operation_rule(enum operation_state state, enum operation_event event);
struct rule run_rule(enum run_state state, enum run_event event);

static inline bool operation_active(const struct operation *op)
{
    return op->state == OPERATION_PROPOSED || op->state == OPERATION_PREPARING || op->state == OPERATION_RUNNING ||
           op->state == OPERATION_PROMOTED || op->state == OPERATION_UNDOING || op->state == OPERATION_WORKING;
}
/* It ended as `done` because another move began, with steps left open. */
bool operation_gave_way(const struct operation *op);
/* For people: when the fence was complete; 0: not yet. The end of the lease lets the standbys be severed, but a switch-off may take long after it. */
int64_t operation_fenced_ms(const struct operation *op);
/* A person has chosen its target: no other site is taken in its place. */
static inline bool operation_by_hand(const struct operation *op)
{
    return op->kind == OPERATION_PROMOTE || op->kind == OPERATION_SWITCHOVER;
}
/* The run belongs to a step with `at: others`. */
static inline bool operation_run_is_elsewhere(const struct operation *op, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER && run->site != op->to;
}
static inline bool run_ended(const struct step_run *run)
{
    return run->state == RUN_DONE || run->state == RUN_SKIPPED;
}

/* The number of attempts since the step's configuration last changed. */
static inline uint32_t run_tries(const struct step_run *run)
{
    return run->attempt - run->mended;
}

static inline bool run_held(const struct step_run *run)
{
    return run->state == RUN_PENDING && run->retry_after_ms == RUN_HELD_MS;
}

/* Apply an event by the rule table. Return NULL, or why the event is refused. */
const char *operation_move(struct operation *op, enum operation_event event);
const char *run_move(struct step_run *run, enum run_event event);
/* Discards what the run has done. The run then waits for a person if `step` has `approve`, or has `once` and was begun before. */
void run_begin_anew(struct step_run *run, const struct takeover_step *step);

/* The run of `step` at `site` (SITE_NONE: at any), or NULL. */
const struct step_run *operation_run(const struct operation *op, enum step step, site_id site);
/* The run that tells how much the standby at `site` holds, or NULL. */
const struct step_run *operation_candidate(const struct operation *op, site_id site);
/* The site must keep its executor: a step is running there, or only that host knows what an earlier step did (which server it severed, and at what position). */
bool operation_binds_executor(const struct operation *op, site_id site);
/* Only steps of the services file and the checkpoint are left, so the next failover need not wait for this operation. */
bool operation_only_follows(const struct operation *op);
/* The move is over for clients: none waits for the checkpoint. */
bool operation_only_checkpoints(const struct operation *op);
/* Since when clients could not write, as far as the cluster saw. A failed or lost primary served until about its last renewal, and at most until the verdict. A
 * healthy primary that is moved by hand serves until it is fenced. */
int64_t operation_closed_since(const struct operation *op);
/* The time from operation_closed_since() until the first write and all `takeover` steps at the target had ended. -1: one of these steps has not succeeded. */
int64_t operation_steps_ms(const struct operation *op);
/* The same, or until `partner_ms` if that is later. It is compared with `objective`. */
int64_t operation_recovery_ms(const struct operation *op);
/* The first step of `takeover` that was skipped at the target, so that nothing shows that the application works. NULL: none. */
const struct step_run *operation_skipped(const struct operation *op);
/* Such a step or `check_site` was skipped. Clients may still use the old site's application, or its Redis may be the only one that has the data. */
bool operation_target_unproven(const struct operation *op);
/* Adds a pending run; there is room for all that a plan has. */
struct step_run *operation_add_run(struct operation *op, enum step step, site_id site);

#endif
