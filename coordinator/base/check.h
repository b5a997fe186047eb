/* ASSERT(condition) is for conditions that only a bug of ours can break. It stays on in release: a coordinator that goes on with a broken invariant
 * can lose data, while its peers take over from a stopped one. Bad bytes from the network, the disk or the log are no bug of ours: return a status
 * for those. (This file is not named assert.h, so that the system's header stays reachable.) */
#ifndef COORD_BASE_CHECK_H
#define COORD_BASE_CHECK_H

#define ASSERT(condition) ((condition) ? (void)0 : check_failed(#condition, __FILE__, __LINE__))

/* Writes one line to standard error and aborts. */
_Noreturn void check_failed(const char *condition, const char *file, int line);

#endif
