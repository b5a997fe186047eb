#include "postgres.h"

#include "guard_claim.h"

#include <pthread.h>
#include <unistd.h>

#include "miscadmin.h"

#include "claim.h"

#define PAUSE_US 50000
#define TRIES                                                                                                          \
    100 /* pg_ctl restart begins when postmaster.pid is gone, which is a moment before the last postmaster is */

static int claimed_fd = -1;

/* The logger may outlive a server for as long as a program of archive_command does, and must not hold up the next. No orphan commits (guard_is_orphan). */
static void leave_to_the_postmaster(void)
{
    if (claimed_fd >= 0)
        close(claimed_fd);
    claimed_fd = -1;
}

/* It claims first and asks then, so of two servers that start at once at least one sees the other. */
void guard_claim(void)
{
    struct flock claim = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
    int other = -1;

    claimed_fd = open(DataDir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (claimed_fd >= 0 && fcntl(claimed_fd, F_OFD_SETLK, &claim) == 0 &&
        (errno = pthread_atfork(NULL, NULL, leave_to_the_postmaster)) == 0)
        for (int tries = 0; (other = claim_of_another(claimed_fd)) == 1 && tries < TRIES; tries++)
            pg_usleep(PAUSE_US);
    if (other < 0)
        ereport(FATAL, (errcode_for_file_access(),
                        errmsg("lease_guard: could not lock the data directory \"%s\": %m", DataDir),
                        errhint("Its file system must support locks.")));
    if (other > 0)
        ereport(FATAL, (errcode(ERRCODE_LOCK_FILE_EXISTS),
                        errmsg("lease_guard: another server still runs in the data directory \"%s\"", DataDir),
                        errhint("It is probably in another container of this machine, such as a pod that was deleted "
                                "by force. End it there.")));
}
