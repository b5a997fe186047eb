#include "postgres.h"

#include "guard_lock.h"

#include <pthread.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/ipc.h"

#include "directory_lock.h"

static int locked_fd = -1;

static void let_go(void)
{
    if (locked_fd >= 0)
        close(locked_fd);
    locked_fd = -1;
}

/* pg_ctl restart begins when postmaster.pid is gone, and PostgreSQL removes that after this callback. With another code, sessions may be left: they end with this
 * process, and so does the lock. */
static void on_exit_in_order(int code, Datum unused)
{
    (void)unused;
    if (code == 0)
        let_go();
}

/* It locks first and asks then, so of two servers that start at once at least one sees the other. It does not wait for the other to end: PostgreSQL has
 * already read the control file, and written the postmaster.pid that the other would remove.
 * Children let go at once. The logger may outlive a server for as long as a program of archive_command does, and no orphan commits (guard_is_orphan). */
void guard_lock_directory(void)
{
    struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
    int other = -1;

    locked_fd = open(DataDir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (locked_fd >= 0 && fcntl(locked_fd, F_OFD_SETLK, &lock) == 0 &&
        (errno = pthread_atfork(NULL, NULL, let_go)) == 0)
        other = directory_locked_by_another(locked_fd);
    on_proc_exit(on_exit_in_order, 0);
    if (other < 0)
        ereport(FATAL, (errcode_for_file_access(),
                        errmsg("lease_guard: could not lock the data directory \"%s\": %m", DataDir),
                        errhint("Its file system must support locks.")));
    if (other > 0)
        ereport(FATAL, (errcode(ERRCODE_LOCK_FILE_EXISTS),
                        errmsg("lease_guard: another server still runs in the data directory \"%s\"", DataDir),
                        errhint("It is probably in another container, such as a pod that was deleted "
                                "by force. End it there.")));
}
