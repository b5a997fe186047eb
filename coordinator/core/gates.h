/* May an operation start now? Each gate that says no has a reason, and the log records when that changes. An operator can override most gates by name. */
#ifndef COORD_CORE_GATES_H
#define COORD_CORE_GATES_H

#include "core/state.h"

#include <stddef.h>

/* X(enumerator, word, a person may override it) */
#define GATE_LIST(X)                                                                                                   \
    X(GATE_OPERATION, "operation", true) /* one is active; can be overridden only past its point of no return */       \
    X(GATE_TARGET, "target", false)      /* the target must be another site of the service, and in contact */          \
    X(GATE_ABLE, "able", false)          /* the target's own node sees an obstacle (core/obstacle) */                  \
    X(GATE_STANDBY, "standby", true)     /* no standby answers there; overridden only for an old primary */            \
    X(GATE_ARMED, "armed", false)        /* only an armed service is moved */                                          \
    X(GATE_PAUSED, "paused", true)                                                                                     \
    X(GATE_MODE, "mode", true)           /* shadow decides and does nothing */                                         \
    X(GATE_VM_PAUSE, "vm_pause", true)   /* asynchronous on virtual machines without accept_vm_pause */                \
    X(GATE_READY, "ready", true)         /* the target was not a standby within the lag that the policy allows */      \
    X(GATE_GAP, "gap", true)             /* the target may lack more than max_lag or `replication` allows */           \
    X(GATE_LOCKOUT, "lockout", true)     /* too soon after an earlier automatic failover, or one that was aborted */   \
    X(GATE_HOLD_DOWN, "hold_down", true) /* the verdict has not stood long enough */                                   \
    X(GATE_EVIDENCE, "evidence", true)   /* no second kind of evidence is configured */                                \
    X(GATE_PARALLEL, "parallel", true)   /* another service is being moved: one at a time, critical tier first */      \
    X(GATE_CHECK, "check", true)         /* the last check scored below the threshold */                               \
    X(GATE_BOOT, "boot", true)       /* the cluster has just come back and has not heard the primary's site since */   \
    X(GATE_ADDRESS, "address", true) /* nobody has reached the primary at its new address, yet it lives */
enum gate { GATE_LIST(ENUM_NAME) GATE_COUNT };
enum { GATES_OVERRIDABLE = 0 GATE_LIST(ENUM_BIT) }; /* bit per gate */

#define GATE_TEXT_MAX_BYTES 240
#define BOOT_GRACE_MIN 5 /* how long GATE_BOOT may stand */

const char *gate_word(enum gate gate);

/* A bit for each gate that says no to moving `service` to `target` at display time now_ms. Gates about automatic decisions (such as mode, lockout, hold_down,
 * evidence, parallel) apply only to a failover. A gate in `overrides` says yes if it may be overridden. */
uint32_t gates_check(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                     uint32_t overrides, int64_t now_ms);
/* How much longer the primary's verdict must last before an automatic failover starts; 0: it has lasted long enough. */
int64_t gate_hold_down_left_ms(const struct service *svc, int64_t now_ms);
/* Why `gate` says no, for an operator. */
void gate_reason(const struct state *s, service_id service, site_id target, enum gate gate, int64_t now_ms, char *out,
                 size_t capacity_bytes);

#endif
