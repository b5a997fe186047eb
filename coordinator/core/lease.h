/* The lease: the right of one site to let a service accept writes. Decides grant, renewal, revocation and expiry, all ordered by the
 * log and never by comparing two machines' clocks. core/leader decides when to propose an expiry; node/holder and lease_guard
 * stop the writes in time. */
#ifndef COORD_CORE_LEASE_H
#define COORD_CORE_LEASE_H

#include "base/ids.h"
#include "base/words.h"
#include "core/mark.h"
#include "core/rule.h"

#include <stdbool.h>
#include <stdint.h>

#define INSTANCES_MAX 8 /* server lives that one epoch may open; a ninth needs a new grant */

#define LEASE_STATE_LIST(X)                                                                                            \
    X(LEASE_NONE, "none")       /* never granted */                                                                    \
    X(LEASE_LIVE, "live")       /* its holder may act until t0 + ttl - margin of its last renewal */                   \
    X(LEASE_REVOKED, "revoked") /* nothing extends it; the holder may still act until its deadline */                  \
    X(LEASE_EXPIRED, "expired") /* a full ttl passed on the leader's clock after the renewal named in the entry */
enum lease_state { LEASE_STATE_LIST(ENUM_NAME) LEASE_STATE_COUNT };
enum lease_event { LEASE_EV_GRANT, LEASE_EV_RENEW, LEASE_EV_REVOKE, LEASE_EV_EXPIRE, LEASE_EVENT_COUNT };

/* What the guard of a synchronous service says of its partner (core/partner.h). */
struct partner_report {
    uint64_t order;         /* the order that the guard obeys; 0: none */
    bool required;          /* the guard acknowledges only what the partner has confirmed */
    uint64_t confirmed_lsn; /* 0: the partner may lack a write that was acknowledged before */
};

/* What a renewal reports about the server: whether its guard enforces the deadline, and which data it holds. */
struct enforcement {
    bool enforcing;       /* lease_guard is loaded, not bypassed, and refuses commits after the deadline */
    instance_id instance; /* the server life that the report is about; 0: no server answered */
    /* The log index that the reporter had applied before it asked the guard. A report from before a pause proves nothing after the pause. And from this report on,
     * the holder asks every node that was an executor by this index for promises (node/promise.h). */
    uint64_t known_index;
    struct holding holding;
    struct partner_report partner;
    machine_id machine;     /* that the server runs on */
    directory_id directory; /* that the server was seen to run in */
};

struct lease {
    enum lease_state state;
    site_id site;
    node_id holder; /* the executor that renews */
    epoch_t epoch;
    uint64_t renewed_index;        /* log index of the grant or of the last renewal that extended it */
    uint64_t ended_index;          /* log index of the revocation or expiry; 0 while live */
    uint64_t promises_ended_index; /* log index of PROMISES_ENDED; 0: not yet */
    uint32_t ttl_ms; /* the longest of any renewal; a lower one counts after the next expiry or promotion */
    struct enforcement enforcement; /* as reported by that renewal, or by the grant */
    bool moved;                     /* a server on another machine than the one reported last may still be open */
    uint8_t instance_count;
    instance_id instances[INSTANCES_MAX]; /* every server life that may have been opened in this epoch */
};

const char *lease_state_word(enum lease_state state);
/* The rule for (state, event), its `why` in words; never UNDECIDED. */
struct rule lease_rule(enum lease_state state, enum lease_event event);

static inline bool lease_live(const struct lease *l)
{
    return l->state == LEASE_LIVE;
}
/* The holder may still act on the lease: it is live, or revoked and not run out yet. */
static inline bool lease_runs(const struct lease *l)
{
    return l->state == LEASE_LIVE || l->state == LEASE_REVOKED;
}
/* The lease was granted, and no renewal can extend it any more. */
static inline bool lease_ended(const struct lease *l)
{
    return l->state == LEASE_REVOKED || l->state == LEASE_EXPIRED;
}

/* The lease's site had to refuse any write that began after entry `index` was applied: by then the lease had expired, and no promise extended it. */
static inline bool lease_forbids_since(const struct lease *l, uint64_t index)
{
    return l->state == LEASE_EXPIRED && index >= l->ended_index && l->promises_ended_index != 0 &&
           index >= l->promises_ended_index;
}

/* Each returns NULL when it changed the lease, else the reason why it did not. `index` is the log index of the entry. */
const char *lease_grant(struct lease *l, site_id site, node_id holder, epoch_t epoch, uint64_t index, uint32_t ttl_ms,
                        struct enforcement enforcement);
const char *lease_renew(struct lease *l, node_id holder, epoch_t epoch, uint64_t index, uint32_t ttl_ms,
                        struct enforcement enforcement);
const char *lease_revoke(struct lease *l, epoch_t epoch, uint64_t index);
const char *lease_expire(struct lease *l, epoch_t epoch, uint64_t renewed_index, uint64_t index);
/* For a forced recovery at `index`: nobody knows who held the lease last, so it must run out once more, and its end proves nothing. */
void lease_void(struct lease *l, uint64_t index, uint32_t ttl_ms);
/* Records PROMISES_ENDED: a node whose promise the holder needs gives no more for this lease, and those that it gave have run out. */
const char *lease_end_promises(struct lease *l, epoch_t epoch, uint64_t index);

#endif
