#include "guard_holding.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "common/controldata_utils.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#define FIRST_LEASE_WAIT_MS 5000
#define FIRST_LEASE_LOOK_MS 50
#define SMALL_FILES_BYTES (64 * 1024) /* postgresql.auto.conf, a timeline's history */

static ClientAuthentication_hook_type next_authentication = NULL;

XLogRecPtr guard_holding_found(void)
{
    bool sound = false;
    ControlFileData *control = get_controlfile(DataDir, &sound);
    XLogRecPtr end = sound && control->state == DB_SHUTDOWNED ? control->checkPoint : InvalidXLogRecPtr;

    pfree(control);
    return end; /* the checkpoint is the last record, and nothing that was acknowledged lies behind its beginning */
}

/* The next record begins where the last one has ended, unless a page header lies between them. */
XLogRecPtr guard_holding_inserted(void)
{
    XLogRecPtr next = GetXLogInsertRecPtr();
    bool first_page = next % (uint64)wal_segment_size < XLOG_BLCKSZ;
    uint64 header = first_page ? SizeOfXLogLongPHD : SizeOfXLogShortPHD;

    return next % XLOG_BLCKSZ == header ? next - header : next;
}

/* The flushed WAL may end inside a record, which a crash would cut off. So a record's end is noted first, and reported only once the flush has passed
 * it. It is noted only after a commit: the coordinators take a position that moves for acknowledged writes, and vacuum makes none. */
static XLogRecPtr newest_end(void)
{
    static XLogRecPtr noted = InvalidXLogRecPtr, flushed = InvalidXLogRecPtr;
    static uint64 noted_commits = 0;
    uint64 commits = pg_atomic_read_u64(&guard->commits);

    if (noted > GetFlushRecPtr(NULL))
        return flushed;
    flushed = noted;
    if (commits != noted_commits)
        noted = guard_holding_inserted(); /* its spinlock keeps this read after that of the count */
    noted_commits = commits;
    return flushed;
}

void guard_holding_follow(void)
{
    if (!RecoveryInProgress())
        (void)newest_end();
}

/* A file system that does not count its blocks or its inodes reports a total of 0. */
static bool has_no_room(const char *path, uint64 bytes)
{
    struct statvfs fs;

    return statvfs(path, &fs) == 0 &&
           ((fs.f_blocks > 0 && (uint64)fs.f_bavail * fs.f_frsize < bytes) || (fs.f_files > 0 && fs.f_favail == 0));
}

/* For a standby. Each of these makes pg_promote fail, or ends the server during it. What only delays the replay is reported as lag instead. */
static const char *obstacle(void)
{
    if (!EnableHotStandby)
        return "hot_standby";
    if (recoveryTarget != RECOVERY_TARGET_UNSET) /* "recovery ended before configured recovery target was reached" */
        return "recovery_target";
    if (GetRecoveryPauseState() == RECOVERY_PAUSED) /* also by settings that are lower than the primary's */
        return "replay_paused";
    if (access(".", W_OK) != 0 || access(XLOGDIR, W_OK) != 0 || access(XLOG_CONTROL_FILE, R_OK | W_OK) != 0 ||
        (access(PG_AUTOCONF_FILENAME, R_OK | W_OK) != 0 && errno != ENOENT))
        return "read_only";
    /* Replay can go on in recycled files, but a promotion copies the last segment to a new one. */
    if (has_no_room(".", SMALL_FILES_BYTES) || has_no_room(XLOGDIR, (uint64)wal_segment_size + SMALL_FILES_BYTES))
        return "disk_full";
    return "none";
}

static XLogRecPtr counted(const struct guard_status *status, XLogRecPtr lsn)
{
    return status->held_lsn != 0 ? Min(lsn, status->held_lsn) : lsn;
}

struct guard_holding guard_holding_read(const struct guard_status *status)
{
    struct guard_holding h = { .system = GetSystemIdentifier(), .obstacle = status->clone ? "clone" : "none" };

    h.end_lsn = GetXLogReplayRecPtr(&h.replayed_timeline);
    h.timeline = h.replayed_timeline;
    h.lsn = h.replayed_lsn = counted(status, h.end_lsn);
    if (status->in_recovery) {
        if (!status->clone)
            h.obstacle = obstacle();
        return h;
    }
    h.timeline = GetWALInsertionTimeLine();
    h.end_lsn = guard_holding_inserted();
    h.lsn = Max(h.lsn, counted(status, status->found_lsn));
    if (status->opened) {
        XLogRecPtr newest = newest_end();

        h.lsn = Max(h.lsn, newest);
    }
    return h;
}

/* The login waits before it is refused: a refused standby retries after wal_retrieve_retry_interval, with a new process at both ends. At 100 ms, fifteen
 * such pairs on two cores starved the coordinators that were to give the leases. */
static bool await_first_lease(void)
{
    for (int waited_ms = 0; !guard_status_read().opened; waited_ms += FIRST_LEASE_LOOK_MS) {
        if (waited_ms >= FIRST_LEASE_WAIT_MS)
            return false;
        (void)WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, FIRST_LEASE_LOOK_MS,
                        PG_WAIT_EXTENSION);
        ResetLatch(MyLatch);
        CHECK_FOR_INTERRUPTS();
    }
    return true;
}

/* The question is asked only at the login, and whoever follows a clone in recovery would stay through its promotion. */
static bool needs_lease_to_be_followed(void)
{
    struct guard_status status = guard_status_read();

    return !RecoveryInProgress() || status.held_lsn != 0 || status.clone;
}

/* A standby streams from the beginning of a segment, so it overwrites WAL that it already has with whatever this server holds there. */
static void on_authenticated(Port *port, int status)
{
    if (next_authentication)
        next_authentication(port, status);
    if (status == STATUS_OK && am_walsender && needs_lease_to_be_followed() && !await_first_lease())
        ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW),
                        errmsg("lease_guard: this server has had no lease since it started, so nobody may follow it"),
                        errhint("It may be an older copy, which would ruin its standbys. coordd gives it a lease, or "
                                "\"coordctl status\" says why not.")));
}

void guard_holding_install(void)
{
    next_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = on_authenticated;
}
