/* Checks each transaction twice: before it commits (a refusal is a clear error), and after the WAL flush (a refusal gives no answer at all).
 *
 * This file decides which processes are checked and what counts as a write. guard_state decides whether the guard is open. */
#ifndef LEASE_GUARD_GUARD_COMMIT_H
#define LEASE_GUARD_GUARD_COMMIT_H

#include "postgres.h"

#define ERRCODE_LEASE_GUARD_CLOSED MAKE_SQLSTATE('L', 'G', '0', '0', '1')
#define ERRCODE_LEASE_GUARD_NO_PARTNER MAKE_SQLSTATE('L', 'G', '0', '0', '2')
#define ERRCODE_LEASE_GUARD_OPEN_REFUSED MAKE_SQLSTATE('L', 'G', '0', '0', '3')

/* Installs the transaction callback and the hooks; only while the library is preloaded. */
extern void guard_commit_install(void);

#endif
