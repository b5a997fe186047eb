/* May this site be promoted now? A wrong answer can lose an acknowledged write. The old primary must be proven unable to acknowledge. The site must be the standby
 * that lacks least, and no more than the policy allows. The leader asks before it proposes PROMOTE, and every node asks again when it applies the entry; only the
 * second answer counts. The site's node asks a last time before it calls pg_promote. Two others may delay a promotion that this file allows: the leader
 * until it has heard the site's node in its own term (leader.c), and that node for a moment after it has stood still (node.c). */
#ifndef COORD_CORE_PROMOTION_H
#define COORD_CORE_PROMOTION_H

#include "core/state.h"

/* True: allowed, by the certificate *kind. False: `why` says what is missing. `old_epoch` is the epoch that the promotion ends. */
bool promotion_allowed(const struct state *s, const struct operation *op, epoch_t old_epoch, site_id site,
                       enum certificate_kind *kind, char *why, size_t capacity_bytes);

/* A guest that its hypervisor pauses may acknowledge a write long after its lease has ended. True: the proof depends on that machine's clock, and the service
 * has no accept_vm_pause. The promotion then waits until the machine is off, or for another proof. */
bool promotion_needs_machine_off(const struct service *svc);
/* The service's operation has no use for an expiry: there is no accept_vm_pause, and no step that switches the machine off or severs a partner. It waits for
 * the old primary's node or a person, and its standbys go on receiving. */
bool promotion_ignores_expiry(const struct service *svc);
/* A certificate counts with which the service's operation can go on. */
bool promotion_has_proof(const struct service *svc);
/* The old primary needs no lease, and a node sees it up. A person's word that it is off is then late, or about another machine. */
bool promotion_old_primary_serves(const struct state *s, const struct service *svc);
/* `asks` is another node than the last holder, whose guest may only be paused. It gets no lease for another life of the server: that may be a copy, even in a
 * directory that looks the same. A partner is no help, since it may still follow the first server. */
bool promotion_holder_may_wake(const struct service *svc, node_id asks);

/* NULL if `node` may call pg_promote at `site` now; else why not. `promises_hold` is node_promises_hold(). */
const char *promotion_objection(const struct service *svc, node_id node, site_id site, epoch_t epoch,
                                bool promises_hold);

struct promotion_server { /* as its lease_guard has just told */
    bool bypassed, enforcing, in_recovery;
    uint32_t timeline;
    uint64_t lsn;
};

enum promotion_flaw {
    PROMOTION_SOUND,
    PROMOTION_GUARD_OPEN,   /* it would let writes through that no lease covers */
    PROMOTION_DONE_ALREADY, /* it has reached the new timeline, and is a standby again */
    PROMOTION_OLDER_COPY,   /* it holds less than the standby that was chosen */
};

/* What forbids pg_promote at this server. `enforced` is service_enforced(). The log has chosen `timeline` for a standby that held `target_lsn`. */
enum promotion_flaw promotion_flaw(const struct promotion_server *server, bool enforced, uint32_t timeline,
                                   uint64_t target_lsn);

/* `node` has found that its standby at `site` has missed more than max_lag_seconds of writes, which the log may not know yet. True: it must not sever that
 * standby, and so prevents its promotion. */
bool promotion_forbids_sever(const struct state *s, const struct service *svc, site_id site, node_id node);

/* The site to promote; SITE_NONE: none yet, and `why` says what is awaited.
 *
 * All candidates in contact must be severed first. The one with the greatest position (timeline first) wins, if it is within the policy's lag; in a switchover it
 * must lack nothing. A standby is no candidate if its node is silent, calls it dead, or calls it a primary (unless an operator forced it), or if SEVER_TRIES
 * attempts to sever it have failed. Such a standby may hold more than the winner; the policy's lag limits that loss.
 *
 * A promotion by hand keeps its target and waits for it, even if another standby is ahead. A failover takes another standby than its target
 * only if that one was ready, or is on a later timeline (docs/decisions/0071). */
#define SEVER_TRIES 3
site_id promotion_candidate(const struct state *s, const struct operation *op, struct phrase *why);
/* A standby that has just started knows how much it holds only after its replay. True: this attempt to sever it waits for that. False: it reports what has been
 * replayed. A position that is too low is better than none, since another standby would next be taken without a comparison. */
static inline bool promotion_awaits_replay(const struct service *svc, uint32_t attempt)
{
    return svc->config.site_count == 2 || attempt < SEVER_TRIES;
}

/* How many bytes of the old primary's WAL the standby is known to lack. The primary's position is the one seen when the standby was severed, or the one that the
 * fence read, whichever is further; in a failover also that of another standby. `known` is false if there is neither, or if they show no loss and the old primary wrote on after them. */
uint64_t promotion_lacks(const struct operation *op, const struct step_run *standby, bool *known);
/* The WAL that a move has lost. If `known` is false, that is a lower bound: how far the old primary had come was never seen, or nothing was promoted. */
uint64_t promotion_lost_bytes(const struct operation *op, bool *known);
/* A move by hand must be undone: its target lacks more than the policy's lag and nobody has accepted that loss, or in a switchover lacks anything. */
bool promotion_lacks_too_much(const struct state *s, const struct operation *op);
/* The standby (may be NULL) may lack WAL of an old primary that may have written without a lease for longer than max_lag_seconds, and nobody has accepted that loss. */
bool promotion_lacks_unleased_writes(const struct state *s, const struct operation *op, const struct step_run *standby);
/* The old primary may have written without a lease, and no fence has read where its WAL ends. Ask before PROMOTE is applied. */
bool promotion_misses_the_end(const struct service *svc);

#endif
