/* The guard's side of claim.h. */
#ifndef LEASE_GUARD_GUARD_CLAIM_H
#define LEASE_GUARD_GUARD_CLAIM_H

/* FATAL if another server has the data directory. For the postmaster or a single-user server, once, before recovery. */
extern void guard_claim(void);

#endif
