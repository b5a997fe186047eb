/* Remembers across restarts what a closed primary held when it was first started. A closed server still writes WAL: for vacuum, for refused clients, and a whole
 * segment at each shutdown if it archives. After a restart that would pass for the service's writes, and an older copy would get the lease (record 84).
 *
 * The position is in the file lease_guard.held from the end of recovery until the first lease or bypass. It can only lower what the guard reports. */
#ifndef LEASE_GUARD_GUARD_HELD_H
#define LEASE_GUARD_GUARD_HELD_H

/* At the start of an instance, after the seal was lifted: sets guard->held_lsn from the file. */
extern void guard_held_read(void);
/* Writes the file if it is due, at most once in an instance, and removes it once the server has streamed from another. A failure is logged. */
extern void guard_held_follow(void);
/* Before the first commit may pass. The caller holds the guard's lock. */
extern void guard_held_forget(void);

#endif
