/* Whose confirmations a guard believes, and when commits must wait for them. Like guard_rules.h, these functions know no PostgreSQL, lock or clock:
 * guard_partner.c calls them under its lock, and the simulator calls them for its servers. A WAL position of 0 means "none".
 *
 * Only one connection counts at a time, and only after a lease was renewed while it was there. A failover ends the lease first and severs the partner
 * second. So a connection that takes the slot after that confirms nothing, whether it comes from the standby or from a copy with its settings. */
#ifndef LEASE_GUARD_PARTNER_RULES_H
#define LEASE_GUARD_PARTNER_RULES_H

#include "guard_rules.h"

struct partner_rules {
    uint64_t order;         /* 0: none was given to this instance */
    bool required;          /* commits wait for the partner */
    uint64_t sender;        /* the connection that streams from the partner's slot; 0: none */
    int64_t seen_us;        /* since when */
    bool counts;            /* a lease was renewed since */
    uint64_t last_look_lsn; /* flushed here at the last look: a partner that has come so far has caught up */
    uint64_t alone_lsn;     /* commits up to here may have been answered without the partner */
};

/* A newer order replaces the previous one; repeating an order can only make it `required`. */
extern enum guard_verdict partner_rules_order(struct partner_rules *p, const struct guard_rules *g, uint64_t instance,
                                              uint64_t order, bool required);
/* A lease was taken that counts from `t0_us`. */
extern void partner_rules_renewed(struct partner_rules *p, int64_t t0_us);
/* Connection `sender` says that its standby has flushed `lsn`, while this server has flushed `own_lsn`. May commits be answered on that word? */
extern bool partner_rules_believe(const struct partner_rules *p, uint64_t sender, uint64_t lsn, uint64_t own_lsn);

/* Each status calls the next three in this order. `flushed_lsn` is what the partner is believed to have flushed. */

/* `sender` uses the slot at the moment of the status's sample. */
extern void partner_rules_see(struct partner_rules *p, uint64_t sender, int64_t now_us);
/* Makes the partner required once it has caught up. */
extern void partner_rules_catch_up(struct partner_rules *p, uint64_t flushed_lsn, uint64_t own_lsn);
/* Returns `flushed_lsn`, or 0 if the partner may lack a commit that was answered. `end_lsn` is the end of the WAL, read after all commits can see
 * `required`. */
extern uint64_t partner_rules_confirmed(struct partner_rules *p, uint64_t flushed_lsn, uint64_t end_lsn);

#endif
