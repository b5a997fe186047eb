/* Maintains the seal of the data directory (seal.h). The seal is present while the guard enforces and absent in bypass. It is never missing when a
 * commit passes under a lease or in a drill's copy. */
#ifndef LEASE_GUARD_GUARD_SEAL_H
#define LEASE_GUARD_GUARD_SEAL_H

#include "postgres.h"

/* Called before recovery begins; otherwise the seal would make the server start as a standby. A seal that is still owed when the instance ends is
 * put back then. */
extern void guard_seal_lift(void);
/* True while the guard enforces and the file that this instance started with is gone: its seal, or a standby's standby.signal. */
extern bool guard_seal_owed(void);
/* Writes or removes the seal as the guard's state requires. Called after each request to the guard, and by a commit that finds a lease without a seal
 * (the first commit after a promotion). Waits for the disk only when something changes. If the seal cannot be written, that is logged and the guard
 * stays closed. Returns whether the data directory is sealed now. */
extern bool guard_seal_follow(void);
/* Writes the seal if it is missing. False: there is no seal. The caller holds the guard's lock. */
extern bool guard_seal_keep(void);
/* Would a server that starts here without lease_guard begin in recovery? */
extern bool guard_seal_present(void);

#endif
