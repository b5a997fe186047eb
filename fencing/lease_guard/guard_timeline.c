#include "guard_timeline.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"

static bool exists(TimeLineID timeline)
{
    char path[MAXPGPATH];

    TLHistoryFilePath(path, timeline);
    return access(path, F_OK) == 0;
}

/* PostgreSQL's own history files are never empty and begin with no comment. An empty file is a reservation whose write was cut off. */
static bool is_reserved(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    char first = '\0';
    ssize_t got = fd < 0 ? -1 : read(fd, &first, 1);

    if (fd >= 0)
        close(fd);
    return got == 0 || (got == 1 && first == '#');
}

static bool has_segment_after(TimeLineID timeline)
{
    DIR *wal = AllocateDir(XLOGDIR);
    const struct dirent *file;
    unsigned its = 0;
    bool found = false;

    while (!found && (file = ReadDir(wal, XLOGDIR)) != NULL)
        found = IsXLogFileName(file->d_name) && sscanf(file->d_name, "%8X", &its) == 1 && its > timeline;
    FreeDir(wal);
    return found;
}

/* A promotion makes the new timeline's first segment, removes standby.signal, and only then writes its first record there. */
static bool promotion_broke_off(void)
{
    bool sound = false;
    ControlFileData *control = get_controlfile(DataDir, &sound);
    bool recovered = sound && control->state == DB_IN_ARCHIVE_RECOVERY;
    TimeLineID own = Max(control->checkPointCopy.ThisTimeLineID, control->minRecoveryPointTLI);

    pfree(control);
    return recovered && access(STANDBY_SIGNAL_FILE, F_OK) != 0 && access(RECOVERY_SIGNAL_FILE, F_OK) != 0 &&
           access(BACKUP_LABEL_FILE, F_OK) != 0 && has_segment_after(own);
}

void guard_timeline_undo_promotion(void)
{
    FILE *file;

    if (!promotion_broke_off())
        return;
    file = AllocateFile(STANDBY_SIGNAL_FILE, "w");
    if (file == NULL || FreeFile(file) != 0)
        ereport(FATAL,
                (errcode_for_file_access(), errmsg("lease_guard: cannot write \"%s\": %m", STANDBY_SIGNAL_FILE)));
    ereport(WARNING, (errmsg("lease_guard: a promotion of this server broke off, so it starts as a standby again"),
                      errhint("coord repeats its own promotion. To repeat yours: \"SELECT pg_promote()\".")));
}

void guard_timeline_release(void)
{
    bool sound = false;
    ControlFileData *control = get_controlfile(DataDir, &sound);
    TimeLineID own = control->checkPointCopy.ThisTimeLineID;
    TimeLineID newest = own;
    char path[MAXPGPATH];

    pfree(control);
    while (sound && exists(newest + 1)) /* as PostgreSQL looks for the newest */
        newest++;
    for (; newest > own; newest--) {
        TLHistoryFilePath(path, newest);
        if (!is_reserved(path))
            return;
        /* After a backend's crash PostgreSQL would still carry out a promotion that was asked for, on this very timeline. */
        RemovePromoteSignalFiles();
        if (unlink(path) != 0)
            ereport(FATAL, (errcode_for_file_access(), errmsg("lease_guard: cannot remove \"%s\": %m", path)));
        ereport(LOG, (errmsg("lease_guard: timeline %u was kept for a promotion that did not happen", newest)));
    }
}
