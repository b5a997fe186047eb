/* The mark of a copy that was made for a drill. A server that starts in a directory with this file never gets a lease, whoever starts it and wherever
 * the directory was copied to: it is not one of the service's servers. It takes writes only if the drill has started it with lease_guard.drill. */
#ifndef LEASE_GUARD_CLONE_MARK_H
#define LEASE_GUARD_CLONE_MARK_H

#include "postgres.h"

#include "utils/guc.h"

/* Written before any other file of the copy; its text is for people. */
#define CLONE_FILE "coord.clone"

extern bool clone_for_drill; /* lease_guard.drill */
extern bool clone_check_drill(bool *value, void **extra, GucSource source);

/* Looks for the mark in the current directory, which is the data directory, when the postmaster starts, and logs what it finds. Also true when the
 * directory cannot be looked at. */
extern bool clone_mark_read(void);

#endif
