#include "fencing/data_dir_signs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fencing/lease_guard/directory_lock.h"
#include "fencing/lease_guard/seal.h"

static bool has_file(const char *directory, const char *name, struct stat *found)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return stat(path, found) == 0;
}

/* For a file that forbids a start or a rejoin: a look that has failed does not show that it is absent. */
static bool has_sign(const char *directory, const char *name, struct stat *found, struct data_dir_state *state)
{
    bool has = has_file(directory, name, found);

    if (!has && errno != ENOENT)
        state->signs_errno = errno;
    return has;
}

bool data_dir_control(const char *directory, struct control *control)
{
    char path[PATH_MAX];
    ssize_t got;
    int fd, reason;

    (void)snprintf(path, sizeof path, "%s/global/pg_control", directory);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    got = read(fd, control, sizeof *control);
    reason = got < 0 ? errno : 0;
    (void)close(fd);
    errno = reason;
    return got == (ssize_t)sizeof *control;
}

/* Like has_sign(). A copy that is being made has no control file, or a short one. */
static bool has_control(const char *directory, struct control *control, struct data_dir_state *state)
{
    bool has = data_dir_control(directory, control);

    if (!has && errno != 0 && errno != ENOENT)
        state->signs_errno = errno;
    return has;
}

/* A missing postmaster.pid does not prove a normal stop. A server whose recovery fails removes the file, and so does Debian's unit for systemd after a kill.
 * A directory with backup_label comes from pg_basebackup or pg_rewind: no server has run in it yet, and a person may still be at work there. */
static bool lacks_shutdown(const char *directory)
{
    struct control control;
    struct stat file;

    return data_dir_control(directory, &control) && control.state != CONTROL_SHUT_DOWN &&
           control.state != CONTROL_STANDBY_SHUT_DOWN && !has_file(directory, "backup_label", &file);
}

static bool is_before(struct statx_timestamp a, struct statx_timestamp b)
{
    return a.tv_sec != b.tv_sec ? a.tv_sec < b.tv_sec : a.tv_nsec < b.tv_nsec;
}

/* A copy by tar or rsync gets its backup_label last. Started without it, the server would lack rows and not know. Those tools give the control file a time from before
 * its birth, which lasts until a server writes it. If its last change seems to lie before its birth too, the clock was set back since. */
static bool is_copy(const char *directory)
{
    char path[PATH_MAX];
    struct statx file;

    (void)snprintf(path, sizeof path, "%s/global/pg_control", directory);
    return statx(AT_FDCWD, path, 0, STATX_BTIME | STATX_MTIME | STATX_CTIME, &file) == 0 &&
           (file.stx_mask & STATX_BTIME) != 0 && is_before(file.stx_mtime, file.stx_btime) &&
           !is_before(file.stx_ctime, file.stx_btime);
}

/* recovery.signal alone does not tell: a standby that had both files keeps that one when it is promoted. */
static bool restores(const char *directory, struct data_dir_state *state)
{
    struct control control;
    struct stat file;

    return has_sign(directory, "recovery.signal", &file, state) &&
           (has_sign(directory, "backup_label", &file, state) ||
            (has_control(directory, &control, state) &&
             (control.state == CONTROL_IN_ARCHIVE_RECOVERY || control.state == CONTROL_STANDBY_SHUT_DOWN)));
}

/* The control file names a new timeline only after its first checkpoint, which may take minutes. */
static uint32_t newest_timeline(const char *directory)
{
    char path[PATH_MAX], *rest;
    uint32_t newest = 1; /* it has no history file */
    DIR *wal;

    (void)snprintf(path, sizeof path, "%s/pg_wal", directory);
    wal = opendir(path);
    if (wal == NULL)
        return newest; /* no server starts here */
    for (const struct dirent *file = readdir(wal); file != NULL; file = readdir(wal)) {
        uint32_t timeline = (uint32_t)strtoul(file->d_name, &rest, 16);

        if (strcmp(rest, ".history") == 0 && timeline > newest)
            newest = timeline;
    }
    (void)closedir(wal);
    return newest;
}

/* Each orderly shutdown writes the control file; the wall clock is good enough to tell
 * whether the machine has booted since. */
void data_dir_signs(const char *directory, bool has_lock, struct data_dir_state *state)
{
    struct timespec wall, up;
    struct control control;
    struct stat file;
    bool booted;

    (void)clock_gettime(CLOCK_REALTIME, &wall);
    (void)clock_gettime(CLOCK_BOOTTIME, &up);
    booted = has_file(directory, "global/pg_control", &file) && file.st_mtime < wall.tv_sec - up.tv_sec;
    state->signs.broke_off = !is_copy(directory) && (has_lock || booted || lacks_shutdown(directory));
    state->signs.standby = has_sign(directory, SEAL_FILE, &file, state) && file.st_mtime != SEAL_TIME;
    if (state->signs.standby && has_control(directory, &control, state) && control.state == CONTROL_IN_PRODUCTION)
        state->signs.broke_off = false; /* no standby has written that: a primary is being copied here */
    state->signs.restores = !state->signs.standby && restores(directory, state);
    state->signs.glass_broken = has_sign(directory, "lease_guard.break_glass", &file, state);
    state->glass_timeline = state->signs.glass_broken && !state->signs.standby ? newest_timeline(directory) : 0;
}

int data_dir_locked(const char *directory)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int locked = fd >= 0 ? directory_locked_by_another(fd) : -1, reason = errno;

    if (fd >= 0)
        (void)close(fd);
    errno = reason;
    return locked;
}
