/* PostgreSQL starts without complaint when a tablespace's directory is an empty mount point. Its replay then makes each table that it touches again, with
 * zeros for all other pages. Afterwards nothing shows the damage, and a failover would promote that server. So it must not start, whoever starts it. */
#ifndef LEASE_GUARD_VOLUMES_H
#define LEASE_GUARD_VOLUMES_H

/* FATAL if a tablespace lacks the folder that CREATE TABLESPACE has made in it. For the postmaster, before each recovery. */
extern void guard_volumes_check(void);

#endif
