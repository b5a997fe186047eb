/* Remembers across restarts what a closed primary held when it was first started. A closed server still writes WAL: for vacuum, for refused clients, and a whole
 * segment at each shutdown if it archives. After a restart that would pass for the service's writes, and an older copy would get the lease (record 84).
 *
 * The file lease_guard.held exists from the start until the first lease or bypass, so archive_command can test for it. It gets the position at the end of
 * recovery. That can only lower what the guard reports. */
#ifndef LEASE_GUARD_GUARD_HELD_H
#define LEASE_GUARD_GUARD_HELD_H

/* At the start of an instance, after the seal was lifted: sets guard->held_lsn from the file, or makes an empty one. */
extern void guard_held_start(void);
/* Writes the position if it is due, at most once in an instance, and removes the file once the server has streamed from another. A failure is logged. */
extern void guard_held_follow(void);
/* Before the first commit may pass. The caller holds the guard's lock. */
extern void guard_held_forget(void);

#endif
