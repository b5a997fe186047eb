#include "guard_held.h"

#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "postmaster/pgarch.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"

#include "guard_state.h"

#define HELD_FILE "lease_guard.held"

/* 0 if there is no file, or no whole position in it. A file that cannot be read stops the start: it would be overwritten with a later position. */
static uint64 read_file(void)
{
    FILE *file = AllocateFile(HELD_FILE, "r");
    char line[32], *end = NULL;
    uint64 lsn = 0;

    if (file == NULL && errno == ENOENT)
        return 0;
    if (file != NULL && fgets(line, sizeof line, file) != NULL)
        lsn = strtou64(line, &end, 10);
    if (file == NULL || ferror(file))
        ereport(
            FATAL,
            (errcode_for_file_access(), errmsg("lease_guard: cannot read \"%s\": %m", HELD_FILE),
             errhint("Make it readable for the server's user. Without it, an older copy could pass for the newest.")));
    (void)FreeFile(file);
    return end != NULL && *end == '\n' ? lsn : 0;
}

static bool write_file(uint64 lsn)
{
    FILE *file = AllocateFile(HELD_FILE, "w");
    bool written = file != NULL && (lsn == 0 || fprintf(file, UINT64_FORMAT "\n", lsn) > 0);

    if (file != NULL && FreeFile(file) == 0 && written)
        return true;
    ereport(LOG, (errcode_for_file_access(), errmsg("lease_guard: cannot write \"%s\": %m", HELD_FILE)));
    return false;
}

/* standby.signal does not void a position: one start without lease_guard makes a standby of any primary, and it replays only its own WAL. */
void guard_held_start(void)
{
    bool needs_lease = !guard->opened && !guard->rules.clone;

    guard->held_lsn = needs_lease && access(BACKUP_LABEL_FILE, F_OK) != 0 ? read_file() : 0;
    if (guard->held_lsn != 0) {
        ereport(LOG,
                (errmsg("lease_guard: this server has had no lease since %X/%X, so its later WAL does not count",
                        LSN_FORMAT_ARGS(guard->held_lsn)),
                 errhint("Only if you have since copied newer data over this directory: remove \"%s\" and restart.",
                         HELD_FILE)));
    } else if (needs_lease && access(STANDBY_SIGNAL_FILE, F_OK) != 0) {
        guard->held_due = true;
        (void)write_file(0); /* before the archiver starts */
    } else {
        guard_held_forget();
    }
}

static bool has_streamed(void)
{
    XLogRecPtr senders_end;

    SpinLockAcquire(&WalRcv->mutex);
    senders_end = WalRcv->latestWalEnd;
    SpinLockRelease(&WalRcv->mutex);
    return !XLogRecPtrIsInvalid(senders_end);
}

void guard_held_follow(void)
{
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    if (guard->held_lsn != 0 && has_streamed())
        guard_held_forget();
    if (guard->held_due && !RecoveryInProgress()) {
        guard->held_due = false;
        if (write_file(Max(GetXLogReplayRecPtr(NULL), guard->found_lsn)) &&
            fsync_fname_ext(HELD_FILE, false, false, LOG) == 0)
            (void)fsync_fname_ext(".", true, false, LOG);
    }
    LWLockRelease(guard->lock);
}

/* A file that cannot be removed keeps the next instance closed until the service is paused, which is the safe side. */
void guard_held_forget(void)
{
    guard->held_due = false;
    guard->held_lsn = 0;
    if (access(HELD_FILE, F_OK) == 0 && durable_unlink(HELD_FILE, LOG) == 0)
        PgArchWakeup(); /* after three failures it rests for a minute */
}
