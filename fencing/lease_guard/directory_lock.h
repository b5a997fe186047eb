/* A guarded postmaster locks its data directory in the kernel, for as long as it lives. PostgreSQL's own two defences, the process id in
 * postmaster.pid and the shared memory, end at the border of a container: a second server starts there beside the first. The lock is seen from every
 * container of the machine, and nobody can delete it (record 96).
 *
 * It is a read lock of an open file description, since a directory cannot be opened for writing. To ask for it takes no lock, so asking holds up no start. */
#ifndef LEASE_GUARD_DIRECTORY_LOCK_H
#define LEASE_GUARD_DIRECTORY_LOCK_H

#include <fcntl.h>

/* 1: somebody locks the open directory, other than by this descriptor. 0: nobody. -1: errno. */
static inline int directory_locked_by_another(int directory_fd)
{
    struct flock wanted = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

    return fcntl(directory_fd, F_OFD_GETLK, &wanted) != 0 ? -1 : wanted.l_type != F_UNLCK;
}

#endif
