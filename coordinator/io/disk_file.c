#include "io/disk_file.h"

#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum status disk_file_read(const char *path, void *out, size_t capacity, size_t *length, struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, out, capacity) : -1;
    int why = errno;

    *length = got > 0 ? (size_t)got : 0;
    if (fd >= 0)
        (void)close(fd); /* read only: nothing can be lost */
    if (got >= 0)
        return STATUS_OK;
    return error_set(err, fd < 0 && why == ENOENT ? STATUS_NOT_FOUND : STATUS_FAILED, "%s: %s", path, strerror(why));
}

int disk_file_load(const char *path, void *out, size_t capacity, size_t *length, struct stat *info)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    int why = fd >= 0 && fstat(fd, info) == 0 ? 0 : errno;

    *length = 0;
    for (ssize_t got = 1; why == 0 && S_ISREG(info->st_mode) && got != 0 && *length < capacity;) {
        got = read(fd, (char *)out + *length, capacity - *length);
        why = got < 0 && errno != EINTR ? errno : 0;
        *length += got > 0 ? (size_t)got : 0;
    }
    if (fd >= 0)
        (void)close(fd); /* read only: nothing can be lost */
    return why;
}

enum status disk_sync_directory(const char *path, struct error *err)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status status = STATUS_OK;

    if (fd < 0 || fsync(fd) != 0)
        status = error_set(err, STATUS_FAILED, "sync of %s: %m", path);
    if (fd >= 0)
        (void)close(fd);
    return status;
}

static enum status sync_around(const char *path, struct error *err)
{
    char copy[PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", path); /* it was opened by this name */
    return disk_sync_directory(dirname(copy), err);
}

enum status disk_file_write(const char *path, const void *bytes, size_t length, struct error *err)
{
    return disk_file_write_dated(path, bytes, length, 0, err);
}

enum status disk_file_write_dated(const char *path, const void *bytes, size_t length, time_t modified_s,
                                  struct error *err)
{
    const struct timespec times[2] = { { .tv_sec = modified_s }, { .tv_sec = modified_s } };
    char fresh[PATH_MAX];
    bool written;
    int fd, why;

    if (snprintf(fresh, sizeof fresh, "%s.new", path) >= (int)sizeof fresh)
        return error_set(err, STATUS_INVALID, "the path %s is too long", TEXT_SHORT(path, 100));
    (void)unlink(fresh); /* of an attempt that did not finish */
    fd = open(fresh, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_set(err, STATUS_FAILED, "%s: %m", fresh);
    errno = ENOSPC; /* what a short write means */
    written =
        write(fd, bytes, length) == (ssize_t)length && (modified_s == 0 || futimens(fd, times) == 0) && fsync(fd) == 0;
    why = errno;
    if (close(fd) != 0 && written) {
        written = false;
        why = errno;
    }
    if (!written) {
        (void)unlink(fresh); /* it takes room, and the next attempt may have another name */
        return error_set(err, STATUS_FAILED, "%s: %s", fresh, strerror(why));
    }
    if (rename(fresh, path) != 0)
        return error_set(err, STATUS_FAILED, "rename of %s: %m", fresh);
    return sync_around(path, err);
}

enum status disk_file_remove(const char *path, struct error *err)
{
    if (unlink(path) != 0)
        return errno == ENOENT ? STATUS_OK : error_set(err, STATUS_FAILED, "cannot remove %s: %m", path);
    return sync_around(path, err);
}

bool disk_file_same(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}
