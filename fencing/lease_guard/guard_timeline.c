#include "guard_timeline.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"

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
