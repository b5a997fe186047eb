/* The kinds of step that an operation is made of. core/plan orders them; core/certificate says what a success proves. */
#ifndef COORD_CORE_STEP_H
#define COORD_CORE_STEP_H

#include "base/words.h"

#define STEP_LIST(X)                                                                                                   \
    X(STEP_SEVER, "sever")           /* a candidate's WAL receiver ends and stays off; its position is read */         \
    X(STEP_FENCE, "fence")           /* the old site's executor proves every server of the epoch stopped or closed */  \
    X(STEP_WATCHDOG, "watchdog")     /* the old primary's node lets its machine be reset; proves nothing */            \
    X(STEP_SWITCH_OFF, "switch_off") /* the machine of the old primary is off, read back by another site's node */     \
    X(STEP_PROMOTE, "promote")       /* pg_promote at the target, behind its closed guard */                           \
    X(STEP_CHECKPOINT, "checkpoint") /* makes the new timeline durable: a later pg_rewind needs it */                  \
    X(STEP_CANARY, "canary")         /* the first acknowledged write at the target */                                  \
    X(STEP_TAKEOVER, "takeover")     /* what the service's configuration wants to follow */                            \
    X(STEP_RECONNECT, "reconnect")   /* undo of sever */                                                               \
    X(STEP_PREPARE, "prepare")       /* the old primary can be ended in no time: it has made a checkpoint */           \
    X(STEP_MAKE_CLONE, "make_clone") /* a drill's copy of the standby is promoted beside it */                         \
    X(STEP_DROP_CLONE, "drop_clone") /* the copy and its processes are gone */                                         \
    X(STEP_REMOVE, "remove_step")    /* what a step of an isolated drill has made outside the clone is gone */         \
    X(STEP_CHECK_BACKUP, "check_backup") /* the newest backup is young enough */                                       \
    X(STEP_CHECK_HOST, "check_host")     /* a host has what a failover and a rejoin need */                            \
    X(STEP_CHECK_STEP, "check_step")     /* a step of the takeover could be done; it is not done */                    \
    X(STEP_RECEIVE, "receive")           /* the target holds all that the old primary wrote until it ended */          \
    X(STEP_CATCH_UP, "catch_up")         /* the target has no backlog, so the old primary may prepare */               \
    X(STEP_CHECK_SITE, "check_site")     /* the steps of the takeover pass their checks at the target */
enum step { STEP_LIST(ENUM_NAME) STEP_COUNT };

#endif
