/* May a service be moved now, may a member leave now? Each gate that says no has a reason, and an operator can override most gates by name. A set of gates is a
 * number with a bit for each. A new gate is a row here, its function in gates.c, and its sentence in core/sentences.h. */
#ifndef COORD_CORE_GATES_H
#define COORD_CORE_GATES_H

#include "core/state.h"

/* X(enumerator, word, a person may override it, what it is asked about, its function). The order is that in which an operator hears of them. */
/* clang-format off */
#define GATE_LIST(X) \
    X(GATE_OPERATION, "operation", true,  MOVE,     operation_is_under_way)   /* one is active; can be overridden only past its point of no return */ \
    X(GATE_TARGET,    "target",    false, MOVE,     target_is_wrong)          /* the target must be another site of the service, and in contact */ \
    X(GATE_ABLE,      "able",      false, MOVE,     target_has_obstacle)      /* the target's own node sees an obstacle (core/obstacle) */ \
    X(GATE_STANDBY,   "standby",   true,  MOVE,     target_is_no_standby)     /* no standby answers there; overridden only for an old primary */ \
    X(GATE_ARMED,     "armed",     false, MOVE,     is_not_armed)             /* only an armed service is moved */ \
    X(GATE_PAUSED,    "paused",    true,  MOVE,     is_paused)                \
    X(GATE_MODE,      "mode",      true,  FAILOVER, is_in_shadow)             /* shadow decides and does nothing */ \
    X(GATE_VM_PAUSE,  "vm_pause",  true,  FAILOVER, fears_vm_pause)           /* asynchronous on virtual machines without accept_vm_pause */ \
    X(GATE_READY,     "ready",     true,  MOVE,     target_is_not_ready)      /* the target was not a standby within the lag that the policy allows */ \
    X(GATE_GAP,       "gap",       true,  MOVE,     target_may_lack_writes)   /* the target may lack more than max_lag or `replication` allows */ \
    X(GATE_LOCKOUT,   "lockout",   true,  FAILOVER, is_locked_out)            /* too soon after an earlier automatic failover, or one that was aborted */ \
    X(GATE_HOLD_DOWN, "hold_down", true,  FAILOVER, is_held_down)             /* the verdict has not stood long enough */ \
    X(GATE_EVIDENCE,  "evidence",  true,  FAILOVER, has_one_kind_of_evidence) /* no second kind of evidence is configured */ \
    X(GATE_PARALLEL,  "parallel",  true,  FAILOVER, another_moves)            /* another service of the same or a more critical tier is being moved; one that may need a person does not count */ \
    X(GATE_CHECK,     "check",     true,  FAILOVER, check_scores_low)         /* the last check scored below the threshold */ \
    X(GATE_BOOT,      "boot",      true,  FAILOVER, primary_may_be_booting)   /* the cluster has just come back and has not heard the primary's node since */ \
    X(GATE_ADDRESS,   "address",   true,  FAILOVER, address_may_be_wrong)     /* nobody has reached the primary at its new address, yet it lives */ \
    X(GATE_QUORUM,    "quorum",    false, MEMBER,   no_majority_remains)      /* of the voters that remain, no majority is heard */ \
    X(GATE_VOTERS,    "voters",    false, MEMBER,   one_voter_remains)        /* fewer than two voters remain */ \
    X(GATE_LEASE,     "lease",     true,  MEMBER,   member_is_busy)           /* the node holds a running lease, or has a step assigned */
/* clang-format on */
enum gate { GATE_LIST(ENUM_NAME) GATE_COUNT };

enum gate_scope {
    GATE_OF_MOVE,     /* every change of the primary */
    GATE_OF_FAILOVER, /* only one that coord decides by itself */
    GATE_OF_MEMBER,   /* a member leaves, or loses its vote */
};
#define GATE_BIT_OVERRIDABLE(name, word, flag, scope, function) | (flag) << (name)
#define GATE_BIT_FAILOVER(name, word, flag, scope, function) | (GATE_OF_##scope == GATE_OF_FAILOVER) << (name)
#define GATE_BIT_MEMBER(name, word, flag, scope, function) | (GATE_OF_##scope == GATE_OF_MEMBER) << (name)
enum {
    GATES_OVERRIDABLE = 0 GATE_LIST(GATE_BIT_OVERRIDABLE),
    GATES_OF_FAILOVERS = 0 GATE_LIST(GATE_BIT_FAILOVER),
    GATES_OF_MEMBERS = 0 GATE_LIST(GATE_BIT_MEMBER),
    GATES_OF_SERVICES = (1 << GATE_COUNT) - 1 - GATES_OF_MEMBERS,
    GATES_THAT_DELAY =
        1 << GATE_HOLD_DOWN | 1 << GATE_PARALLEL, /* they give way by themselves, so they block no failover */
};

#define GATE_TEXT_MAX_BYTES 240
#define BOOT_GRACE_MIN 5 /* how long GATE_BOOT may stand */
#define BOOT_GRACE_MS (BOOT_GRACE_MIN * INT64_C(60000))

const char *gate_word(enum gate gate);
/* "ready,gap", as --force takes them. */
struct sentence gates_words(uint32_t gates);

/* Those of GATES_OVERRIDABLE that a person may override as things stand. */
uint32_t gates_overridable(const struct state *s, service_id service, site_id target);
/* The gates that say no to moving `service` to `target` at display time now_ms. A gate in `overrides` says yes if it may be overridden. */
uint32_t gates_check(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                     uint32_t overrides, int64_t now_ms);
/* Things may have changed since the proposal: the gates that would stop a promotion by hand now stop its approval. So does vm_pause: whoever approves
 * has not been told that the proof now rests on the old primary's clock. */
uint32_t gates_check_approval(const struct state *s, const struct operation *proposal);
/* Where a failover would go: the other site with the fewest gates in its way; of equals the one that likely holds more, else the first configured.
 * A simulated loss goes to its drill's target. SITE_NONE: there is no other site. */
site_id gates_best_target(const struct state *s, service_id service, int64_t now_ms);
/* Why the first of `gates` says no: as facts, and as a sentence. Empty if `gates` is. */
struct phrase gates_reason(const struct state *s, service_id service, site_id target, uint32_t gates, int64_t now_ms);
struct sentence gates_say(const struct state *s, service_id service, site_id target, uint32_t gates, int64_t now_ms);
/* How much longer the primary's verdict must last before an automatic failover starts; 0: it has lasted long enough. */
int64_t gate_hold_down_left_ms(const struct service *svc, int64_t now_ms);
/* How much longer an aborted failover away from the primary holds up the next; 0 or less: not at all. */
int64_t gate_abort_pause_left_ms(const struct service *svc, int64_t now_ms);

/* The same for removing a member (`leaves`), or taking its vote. */
uint32_t gates_check_member(const struct state *s, node_id node, bool leaves, uint32_t overrides);
struct sentence gates_say_member(const struct state *s, node_id node, uint32_t gates);

#endif
