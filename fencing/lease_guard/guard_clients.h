/* Helps clients find the new primary by themselves. A closed server reports itself read-only. A deposed server (its newest epoch was closed) ends the
 * clients' sessions and takes no new ones.
 *
 * Safety does not rest on this: guard_commit.c refuses commits, whatever a client believes. */
#ifndef LEASE_GUARD_GUARD_CLIENTS_H
#define LEASE_GUARD_GUARD_CLIENTS_H

#include "postgres.h"

#include "utils/guc.h"

extern char *guard_admin_roles; /* lease_guard.admin_roles */
extern bool guard_clients_check_roles(char **value, void **extra, GucSource source);
extern bool guard_clients_is_admin(const char *role);

extern Size guard_clients_size(void);
/* Called with the addin lock held, whenever the shared memory is created. */
extern void guard_clients_init(void);

/* Called after each close. Ends the clients' sessions if this server is deposed. A standby keeps its sessions, and so does a server whose renewal is
 * only late. */
extern void guard_clients_end(void);

/* Installs the hooks; only while the library is preloaded. */
extern void guard_clients_install(void);

#endif
