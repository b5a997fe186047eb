#include "guard_seal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utime.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/ipc.h"

#include "guard_state.h"
#include "seal.h"

#define SEAL_FILE_NEW "lease_guard.seal"

/* This instance has lifted its seal, or began as a standby, whose standby.signal a promotion removes. The postmaster's children inherit it. */
static bool had_file = false;

static bool is_ours(void)
{
    struct stat st;

    return stat(SEAL_FILE, &st) == 0 && st.st_mtime == SEAL_TIME;
}

bool guard_seal_present(void)
{
    return access(SEAL_FILE, F_OK) == 0;
}

/* Was the server in recovery when it ran last? Then somebody started it without this library, and it may have received another primary's WAL. */
static bool has_followed(void)
{
    bool sound = false;
    ControlFileData *control = get_controlfile(DataDir, &sound);
    /* A shutdown during a primary's crash recovery leaves the second state too, but no such point. */
    bool followed = control->state == DB_IN_ARCHIVE_RECOVERY ||
                    (control->state == DB_SHUTDOWNED_IN_RECOVERY && !XLogRecPtrIsInvalid(control->minRecoveryPoint));

    pfree(control);
    return followed;
}

/* The file appears with its special time or not at all: without that time it would make this server a standby. A full disk has no block for the text.
 * A server that `may_serve` then stays closed, and is replaced; one that is finished gets an empty seal, which works just as well. */
static bool seal_write(bool may_serve)
{
    static const char text[] = SEAL_TEXT;
    const struct timespec times[] = { { .tv_sec = SEAL_TIME }, { .tv_sec = SEAL_TIME } };
    int fd = OpenTransientFile(SEAL_FILE_NEW, O_WRONLY | O_CREAT | O_TRUNC | PG_BINARY);
    bool written;

    errno = ENOSPC; /* what a short write means */
    written = fd >= 0 && (write(fd, text, sizeof text - 1) == (ssize_t)(sizeof text - 1) || !may_serve) &&
              futimens(fd, times) == 0;
    if (!written)
        ereport(LOG, (errcode_for_file_access(), errmsg("lease_guard: cannot write \"%s\": %m", SEAL_FILE_NEW),
                      errdetail("No commit passes under a lease before \"%s\" is there.", SEAL_FILE)));
    if (fd >= 0)
        (void)CloseTransientFile(fd);
    return written && durable_rename(SEAL_FILE_NEW, SEAL_FILE, LOG) == 0;
}

bool guard_seal_owed(void)
{
    return had_file && !guard->rules.bypass && !guard->rules.break_glass && !guard_seal_present();
}

/* The instance ends, perhaps before anybody has asked its guard: a single-user server, or a start that failed. */
static void put_back(int code, Datum arg)
{
    (void)code;
    (void)arg;
    if (guard_seal_owed())
        (void)seal_write(false);
}

void guard_seal_lift(void)
{
    bool follows;

    had_file = guard_seal_present();
    on_shmem_exit(put_back, (Datum)0);
    if (!is_ours())
        return;
    follows = has_followed();
    if (follows ? utime(SEAL_FILE, NULL) != 0 : unlink(SEAL_FILE) != 0)
        ereport(FATAL, (errcode_for_file_access(), errmsg("lease_guard: cannot lift \"%s\": %m", SEAL_FILE)));
    if (follows)
        ereport(WARNING,
                (errmsg("lease_guard: this server was started without lease_guard, and has been a standby since then"),
                 errhint("If it is still the service's primary, \"SELECT pg_promote()\" makes it take writes again.")));
}

/* A data directory that has turned read-only fails the clients, while the canary may go on in the cache and a WAL that lies elsewhere. */
static bool directory_is_writable(void)
{
    if (access(".", W_OK) == 0)
        return true;
    if (guard->rules.sealed) /* only the first time: every request and every refused commit comes here */
        ereport(LOG, (errcode_for_file_access(), errmsg("lease_guard: cannot write in the data directory: %m")));
    return false;
}

/* The seal may be there although its rename was never synced. */
static bool is_on_disk(void)
{
    return guard->rules.sealed || fsync_fname_ext(".", true, false, LOG) == 0;
}

/* A standby's own standby.signal is removed when its recovery ends, so it does not count as a seal. In any other recovery our seal stays. The seal must
 * not appear before the server has read whether it starts as a standby; once it replays WAL, it has. */
bool guard_seal_keep(void)
{
    bool may_serve = guard->rules.closed_epoch == 0 || guard->rules.epoch > guard->rules.closed_epoch;

    if (is_ours())
        return RecoveryInProgress() || (directory_is_writable() && is_on_disk());
    if (!RecoveryInProgress()) {
        /* A standby that had both files keeps this one. After a crash it would choose a timeline by itself. */
        (void)unlink(RECOVERY_SIGNAL_FILE);
        return guard_seal_present() || seal_write(may_serve);
    }
    return !guard_seal_present() && !XLogRecPtrIsInvalid(GetXLogReplayRecPtr(NULL)) && seal_write(may_serve);
}

bool guard_seal_follow(void)
{
    bool sealed;

    if (guard_is_orphan())
        return false;
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    if (guard_rules_need_seal(&guard->rules))
        guard->rules.sealed = guard_seal_keep();
    else if (is_ours())
        guard->rules.sealed = durable_unlink(SEAL_FILE, LOG) != 0;
    guard_publish();
    sealed = guard->rules.sealed;
    LWLockRelease(guard->lock);
    return sealed;
}
