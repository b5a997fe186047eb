/* The guard's side of directory_lock.h. */
#ifndef LEASE_GUARD_GUARD_LOCK_H
#define LEASE_GUARD_GUARD_LOCK_H

/* FATAL if another server has the data directory. For the postmaster or a single-user server, once, before recovery. */
extern void guard_lock_directory(void);

#endif
