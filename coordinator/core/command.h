/* The closed list of what may enter the log. Each command carries its sender and a display time stamped by the leader that proposed it.
 * A command is only a request: core/fsm accepts or refuses it, the same way on every node. */
#ifndef COORD_CORE_COMMAND_H
#define COORD_CORE_COMMAND_H

#include "core/state.h"

#include <stddef.h>

/* A display time beyond the year 9999 is ignored, so that sums of times never overflow. */
#define AT_MS_MAX INT64_C(253402300799999)

/* X(enumerator, word, who may send it (core/admission), the function that applies it (core/fsm), and that reads and writes its members (core/command_codec)) */
/* clang-format off */
#define COMMAND_LIST(X) \
    X(COMMAND_CLUSTER_INIT, "cluster_init", BY_LEADER, fsm_cluster_init, visit_cluster_init) /* once: members and sites */ \
    X(COMMAND_SERVICE_PUT, "service_put", BY_PERSON, fsm_service_put, visit_service_put) /* the configuration of one service */ \
    X(COMMAND_SERVICE_REMOVE, "service_remove", BY_PERSON, fsm_service_remove, visit_service_remove) \
    X(COMMAND_SERVICE_SET, "service_set", BY_PERSON, fsm_service_set, visit_service_set) /* arm, pause, resume; by the leader when a pause is over */ \
    X(COMMAND_NODE_HEARD, "node_heard", BY_LEADER, fsm_node_heard, visit_node_heard) /* a node is heard again, or is silent */ \
    X(COMMAND_QUORUM_BACK, "quorum_back", BY_LEADER, fsm_quorum_back, visit_quorum_back) /* there was no quorum for longer than a ttl, or nobody knows */ \
    X(COMMAND_NODE_STARTED, "node_started", BY_NODE, fsm_node_started, visit_node_started) /* once per life of the process, which acts from this entry on */ \
    X(COMMAND_CLUSTER_VERSION, "cluster_version", BY_LEADER, fsm_cluster_version, visit_cluster_version) /* every member can read this version */ \
    X(COMMAND_OPINION, "opinion", BY_NODE, fsm_opinion, visit_opinion) /* on each change */ \
    X(COMMAND_EXECUTOR_SET, "executor_set", BY_LEADER, fsm_executor_set, visit_executor_set) \
    X(COMMAND_GRANT, "grant", BY_NODE, fsm_grant, visit_grant) /* a site's executor asks for the lease */ \
    X(COMMAND_RENEW, "renew", BY_NODE, fsm_renew, visit_renew) /* by the lease's holder */ \
    X(COMMAND_LEASE_EXPIRED, "lease_expired", BY_LEADER, fsm_lease_expired, visit_lease_expired) /* by the leader's own count */ \
    X(COMMAND_SIGHTING, "sighting", BY_NODE, fsm_sighting, visit_sighting) /* a node saw an acknowledged write after the expiry */ \
    X(COMMAND_GATES_NOTED, "gates_noted", BY_LEADER, fsm_gates_noted, visit_gates_noted) /* why an operation does not start */ \
    X(COMMAND_OPERATION_START, "operation_start", BY_PERSON, fsm_operation_start, visit_operation_start) /* a failover only by the leader, on a verdict */ \
    X(COMMAND_OPERATION_APPROVE, "operation_approve", BY_PERSON, fsm_operation_approve, visit_operation_id) \
    X(COMMAND_OPERATION_ABORT, "operation_abort", BY_PERSON, fsm_operation_abort, visit_operation_id) \
    X(COMMAND_OPERATOR_CERTIFICATE, "operator_certificate", BY_PERSON, fsm_operator_certificate, visit_operation_id) /* approve --fenced */ \
    X(COMMAND_STEP_ASSIGN, "step_assign", BY_LEADER, fsm_step_assign, visit_step_assign) \
    X(COMMAND_STEP_RESULT, "step_result", BY_NODE, fsm_step_result, visit_step_result) /* by the leader, too, for an attempt past its deadline */ \
    X(COMMAND_STEP_SKIP, "step_skip", BY_PERSON, fsm_step_skip, visit_step_word) /* never a safety step */ \
    X(COMMAND_PROMOTE, "promote", BY_LEADER, fsm_promote, visit_promote) /* the point of no return */ \
    X(COMMAND_MEMBER_ADD, "member_add", BY_PERSON, fsm_member_add, visit_member_add) \
    X(COMMAND_MEMBER_REMOVE, "member_remove", BY_PERSON, fsm_member_remove, visit_member_change) \
    X(COMMAND_MEMBER_SET, "member_set", BY_PERSON, fsm_member_set, visit_member_change) /* with or without a vote */ \
    X(COMMAND_LEAD, "lead", BY_PERSON, fsm_lead, visit_lead) /* the named node shall lead for a while */ \
    X(COMMAND_RECOVER, "recover", BY_LEADER, fsm_recover, visit_recover) /* the first entry after a forced recovery */ \
    X(COMMAND_PROMISES_ENDED, "promises_ended", BY_NODE, fsm_promises_ended, visit_promises_ended) /* by an executor, once per ended lease: no promise extends it */ \
    X(COMMAND_FOLLOWED, "followed", BY_LEADER, fsm_followed, visit_followed) /* once per move and kind: clients find the new site */ \
    X(COMMAND_REJOIN, "rejoin", BY_PERSON, fsm_rejoin, visit_rejoin) /* a site's server shall follow the primary now */ \
    X(COMMAND_STEP_BEGIN, "step_begin", BY_PERSON, fsm_step_begin, visit_step_word) /* a step that waits for a person, or for its next attempt */ \
    X(COMMAND_STEP_OUTPUT, "step_output", BY_NODE, fsm_step_output, visit_step_output) /* the latest line of a long step */ \
    X(COMMAND_NOTIFIED, "notified", BY_LEADER, fsm_notified, visit_notified) /* a receiver has taken a message, or has not */ \
    X(COMMAND_DRILL_START, "drill_start", BY_PERSON, fsm_drill_start, visit_drill_start) \
    X(COMMAND_DRILL_STOP, "drill_stop", BY_PERSON, fsm_drill_stop, visit_drill_stop) /* by the leader, too, when the drill cannot go on */ \
    X(COMMAND_TIME, "time", BY_MEMBER, fsm_time, visit_nothing) /* only its time and index: a verdict, an outage or a node waits for those */
/* clang-format on */
enum command_kind { COMMAND_LIST(ENUM_NAME) COMMAND_KIND_COUNT };

struct command_cluster_init {
    uint64_t cluster_id;
    uint32_t election_ms;
    struct member members[NODES_MAX]; /* heard, heard_index and version are ignored */
    struct site sites[SITES_MAX];
};
/* `replaces` is the service.config_version that the author saw; 0: the service did not exist. The command is refused if the version has changed since. */
struct command_service_put {
    uint64_t replaces;
    struct service_config config;
};
struct command_service_remove { /* its lease must have ended */
    uint64_t replaces;
    char name[NAME_MAX_BYTES];
};
enum service_change {
    SERVICE_ARM,        /* once in a service's life */
    SERVICE_PAUSE,      /* or changes the end of the current pause */
    SERVICE_RESUME,     /* also ends a lockout */
    SERVICE_PAUSE_OVER, /* the leader, when its time is up */
    SERVICE_CHANGE_COUNT
};
struct command_service_set {
    service_id service;
    enum service_change change;
    uint32_t for_ms; /* for a pause: its length; 0: until an operator resumes */
    char reason[DETAIL_MAX_BYTES];
};
struct command_drill_start {
    service_id service;
    enum drill_mode mode;
    site_id from, to; /* from: the primary, as the sender knew it */
    uint32_t soak_ms; /* at most DRILL_SOAK_MS_MAX */
    bool by_hand;
    bool scheduled;
    char reason[DETAIL_MAX_BYTES];
};
struct command_drill_stop {
    operation_id drill;
    bool failed; /* the leader found that the drill cannot go on */
    char reason[DETAIL_MAX_BYTES];
};
struct command_rejoin {
    service_id service;
    site_id site;
};
struct command_node_heard {
    node_id node;
    bool heard;
};
struct command_quorum_back {
    uint64_t term; /* of the leader that says so */
};
struct command_node_started {
    node_id node;
    uint8_t version; /* its program_version */
};
struct command_cluster_version {
    uint8_t version;
};
struct command_opinion {
    node_id node;
    uint64_t config_version; /* the configuration that the node's probes used */
    service_id service;
    site_id site;
    struct opinion opinion;
    bool beside_server;    /* the node's own server is the one that answers at the site's address */
    epoch_t follows_epoch; /* that server was left behind, and now follows the primary of this epoch; else 0 */
};
struct command_executor_set {
    service_id service;
    site_id site;
    node_id node;
};
struct command_grant {
    service_id service;
    site_id site;
    node_id node;
    epoch_t last_epoch; /* of the lease that the node saw end, so that a late duplicate is refused */
    struct enforcement enforcement;
};
struct command_renew {
    service_id service;
    epoch_t epoch;
    node_id node;
    uint32_t ttl_ms;
    struct enforcement enforcement;
};
struct command_lease_expired {
    service_id service;
    epoch_t epoch;
    uint64_t renewed_index;
};
struct command_promises_ended {
    service_id service;
    epoch_t epoch;
    node_id node;
};
struct command_followed {
    service_id service;
    enum followed what;
    operation_id operation;        /* the service's last one */
    char detail[DETAIL_MAX_BYTES]; /* what was seen, for people */
};
struct command_notified {
    struct told told;
    service_id service;
    char to[NAME_MAX_BYTES];
    bool taken;                     /* by the receiver */
    char failure[DETAIL_MAX_BYTES]; /* why not; or, of a mail that was taken, the recipients that were refused */
};
struct command_sighting {
    service_id service;
    site_id site;
    epoch_t epoch;
    node_id node;
    uint64_t looked_index; /* the index that the node had applied before it began the write */
};
struct command_gates_noted {
    service_id service;
    site_id target;
    uint32_t gates; /* bit per gate that says no; 0: none any more */
};
struct command_operation_start {
    service_id service;
    enum operation_kind kind;
    site_id from, to;
    epoch_t epoch; /* the epoch that the operation ends; refused if it is not the current one */
    uint32_t overrides;
    bool of_drill; /* a drill's switchover; refused if the drill was stopped meanwhile */
    char reason[DETAIL_MAX_BYTES];
    char runbook[NAME_MAX_BYTES]; /* for OPERATION_RUNBOOK: its name */
    char argument[ARGUMENT_MAX_BYTES];
};
struct command_operation_id { /* approve, abort, operator certificate */
    operation_id operation;
    char reason[PHRASE_MAX_BYTES]; /* an abort's is a phrase, which may quote a step's error */
};
struct command_step_assign {
    operation_id operation;
    uint8_t run; /* index into the operation's runs */
    uint32_t attempt;
    node_id node;
};
struct command_step_result {
    operation_id operation;
    uint8_t run;
    uint32_t attempt;
    epoch_t epoch;
    node_id node; /* the assigned one; 0: the leader, for an attempt past its deadline */
    struct step_result result;
};
struct command_step_output {
    operation_id operation;
    uint8_t run;
    uint32_t attempt;
    node_id node;
    char line[OUTPUT_MAX_BYTES];
};
struct command_step_word { /* skip, begin */
    operation_id operation;
    char step[NAME_MAX_BYTES]; /* its name */
    char reason[DETAIL_MAX_BYTES];
    bool approves; /* of begin: it is no retry */
};
struct command_promote {
    operation_id operation;
    epoch_t old_epoch;
    site_id site;
};
struct command_member_add {
    char name[NAME_MAX_BYTES];
    char address[ADDRESS_MAX_BYTES];
    char site[NAME_MAX_BYTES]; /* its name; a new name creates the site */
    bool witness;
    bool voter; /* it gets a vote as soon as it is heard */
};
struct command_member_change { /* remove, set */
    node_id node;
    bool voter;         /* for member_set: whether the node shall vote */
    uint32_t overrides; /* bit per member_gate that a person overrides */
    char reason[DETAIL_MAX_BYTES];
};
struct command_lead {
    node_id node;
};
struct command_recover {
    uint64_t generation; /* the one that begins */
    node_id node;        /* the only member that goes on */
    char reason[DETAIL_MAX_BYTES];
};

struct command {
    enum command_kind kind;
    int64_t at_ms; /* display time, stamped by the leader */
    /* For the audit: "node NAME", or the person and the node. The leader writes it (core/admission). */
    char who[WHO_MAX_BYTES];
    union {
        struct command_cluster_init cluster_init;
        struct command_service_remove service_remove;
        struct command_service_set service_set;
        struct command_rejoin rejoin;
        struct command_drill_start drill_start;
        struct command_drill_stop drill_stop;
        struct command_node_heard node_heard;
        struct command_quorum_back quorum_back;
        struct command_node_started node_started;
        struct command_cluster_version cluster_version;
        struct command_opinion opinion;
        struct command_executor_set executor_set;
        struct command_grant grant;
        struct command_renew renew;
        struct command_lease_expired lease_expired;
        struct command_sighting sighting;
        struct command_gates_noted gates_noted;
        struct command_operation_start operation_start;
        struct command_operation_id operation_approve;
        struct command_operation_id operation_abort;
        struct command_operation_id operator_certificate;
        struct command_step_assign step_assign;
        struct command_step_result step_result;
        struct command_step_output step_output;
        struct command_step_word step_skip;
        struct command_step_word step_begin;
        struct command_promote promote;
        struct command_member_add member_add;
        struct command_member_change member_remove;
        struct command_member_change member_set;
        struct command_lead lead;
        struct command_recover recover;
        struct command_promises_ended promises_ended;
        struct command_followed followed;
        struct command_notified notified;
    };
    /* Fifty times the size of the others. It stands apart and last, so that a renewal need not clear it. */
    struct command_service_put service_put;
};
const char *command_word(enum command_kind kind);

/* Zeroes what a command of this kind uses, and sets its kind. */
void command_clear(struct command *c, enum command_kind kind);
/* The same for the start of an operation from the service's primary to `to`, in the epoch of its lease. */
void command_start(struct command *c, const struct state *s, service_id service, enum operation_kind kind, site_id to);

/* `version` is the cluster version that the writer has applied, which every member can read. OK, INVALID or FULL. */
enum status command_encode(const struct command *c, uint8_t version, void *out, size_t capacity_bytes,
                           size_t *length_bytes);
/* OK, or CORRUPT: the version is above program_version, the kind is unknown, a value is out of bounds, or bytes are left over. `c` is undefined then. */
enum status command_decode(struct command *c, const void *bytes, size_t length_bytes, struct error *err);

#define REFUSAL_MAX_BYTES 360 /* holds the gates, the service's name, and a gate's longest sentence */

/* What the state machine answered. Bounded and encoded, so that a follower's submission gets it too. */
struct outcome {
    enum status status;
    char reason[REFUSAL_MAX_BYTES]; /* of a refusal */
    uint64_t value;                 /* operation id, epoch or configuration version, by command */
    uint64_t index;                 /* of the command's entry; not encoded: node_submit sets it for the submitter */
};
#define COMMAND_OUTCOME_MAX_BYTES (REFUSAL_MAX_BYTES + 16)

/* The end of a submission. STATUS_OK: the command was applied, and `outcome` (borrowed) has the answer, which may be a refusal. UNKNOWN: the command may be in the
 * log, now or later. Any other status: it surely is not. `outcome` is NULL unless the status is OK. */
typedef void (*submitted_cb)(void *ctx, enum status status, const struct outcome *outcome);

enum status outcome_encode(const struct outcome *o, void *out, size_t capacity_bytes, size_t *length_bytes);
enum status outcome_decode(struct outcome *o, const void *bytes, size_t length_bytes);

#endif
