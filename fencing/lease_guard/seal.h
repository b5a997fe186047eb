/* The seal is a standby.signal in the data directory of a primary whose commits a guard checks. If PostgreSQL is started there without lease_guard, it
 * begins in recovery, takes no writes, and is a standby from then on. With lease_guard it starts as the primary that it was, because lease_guard removes
 * the seal before recovery begins.
 *
 * The file's modification time tells the seal from an ordinary standby.signal. `touch` and a plain pg_basebackup give the file another time, so such servers are
 * standbys; a directory that was moved with its times is still a primary. */
#ifndef LEASE_GUARD_SEAL_H
#define LEASE_GUARD_SEAL_H

#define SEAL_FILE "standby.signal"
#define SEAL_TIME 946684800 /* seconds: the first of 2000, UTC */
#define SEAL_TEXT                                                                                                      \
    "# Written by lease_guard. A server that starts here without it stays in recovery, since it might take writes\n"   \
    "# beside the service's primary. Put lease_guard back into shared_preload_libraries and start it again; or, to\n"  \
    "# run this server without coord, remove this file first.\n"

#endif
