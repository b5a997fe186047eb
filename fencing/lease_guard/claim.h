/* A guarded postmaster claims its data directory with a lock of the kernel, for as long as it lives. PostgreSQL's own two defences, the process id in
 * postmaster.pid and the shared memory, end at the border of a container: a second server starts there beside the first. The claim is seen from every
 * container of the machine, and nobody can delete it (record 96).
 *
 * It is a read lock of an open file description, since a directory cannot be opened for writing. To ask for it takes no lock, so asking holds up no start. */
#ifndef LEASE_GUARD_CLAIM_H
#define LEASE_GUARD_CLAIM_H

#include <fcntl.h>

/* 1: somebody claims the open directory, other than by this descriptor. 0: nobody. -1: errno. */
static inline int claim_of_another(int directory_fd)
{
    struct flock wanted = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

    return fcntl(directory_fd, F_OFD_GETLK, &wanted) != 0 ? -1 : wanted.l_type != F_UNLCK;
}

#endif
