/* May this site be promoted now? A wrong answer can lose an acknowledged write. The old primary must be proven unable to acknowledge. The site must be the standby
 * that lacks least, and no more than the policy allows. The leader asks before it proposes PROMOTE, and every node asks again when it applies the entry; only the
 * second answer counts. */
#ifndef COORD_CORE_PROMOTION_H
#define COORD_CORE_PROMOTION_H

#include "core/state.h"

/* True: allowed, by the certificate *kind. False: `why` says what is missing. `old_epoch` is the epoch that the promotion ends. */
bool promotion_allowed(const struct state *s, const struct operation *op, epoch_t old_epoch, site_id site,
                       enum certificate_kind *kind, char *why, size_t capacity_bytes);

/* The site to promote; SITE_NONE: none yet, and `why` says what is awaited.
 *
 * All candidates in contact must be severed first. The one with the greatest position (timeline first) wins, if it is within the policy's lag; in a switchover it
 * must lack nothing. A standby is no candidate if its node is silent, calls it dead, or calls it a primary (unless an operator forced it), or if SEVER_TRIES
 * attempts to sever it have failed. Such a standby may hold more than the winner; the policy's lag limits that loss.
 *
 * A promotion by hand keeps its target and waits for it, even if another standby is ahead. A failover whose target is lost may take another that was ready. */
#define SEVER_TRIES 3
site_id promotion_candidate(const struct state *s, const struct operation *op, char *why, size_t capacity_bytes);

/* How many bytes of the old primary's WAL the standby is known to lack. The primary's position is the one seen when the standby was severed, or the one that the
 * fence read, whichever is further. `known` is false if there is neither. */
uint64_t promotion_lacks(const struct operation *op, const struct step_run *standby, bool *known);
/* A move by hand must be undone: its target lacks more than the policy's lag and nobody has accepted that loss, or in a switchover lacks anything. */
bool promotion_lacks_too_much(const struct state *s, const struct operation *op);

#endif
