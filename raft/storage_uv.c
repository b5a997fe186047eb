#include "raft/storage_uv.h"

#include "io/disk_file.h"
#include "raft/space.h"
#include "raft/storage_check.h"
#include "raft/storage_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

/* ---- checks ---- */

static enum status space_check(const struct storage_uv *storage, struct error *err)
{
    struct statvfs fs;
    if (statvfs(storage->raft_dir, &fs) != 0)
        return error_set(err, STATUS_FAILED, "%s: %m", storage->raft_dir);
    uint64_t free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    if (free_bytes < SPACE_MIN_BYTES)
        return error_set(err, STATUS_REFUSED, "%s: %" PRIu64 " MiB free; a node needs %llu MiB", storage->raft_dir,
                         free_bytes >> 20, SPACE_MIN_BYTES >> 20);
    return STATUS_OK;
}

/* libraft needs this first for a snapshot, and all nodes take their first one at the same entry. Other errors show at the first write. */
static enum status tmpfile_check(const struct storage_uv *storage, struct error *err)
{
    int fd = open(storage->raft_dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EOPNOTSUPP)
        return error_set(err, STATUS_REFUSED, "%s: its file system lacks O_TMPFILE: move data_dir to a local disk",
                         storage->raft_dir);
    if (fd >= 0)
        close(fd);
    return STATUS_OK;
}

/* ---- the receipt: what this node has acknowledged ---- */

static enum status condemned_check(const struct storage_uv *storage, struct error *err)
{
    char text[200] = "";
    size_t length;
    enum status status = disk_file_read(storage->condemned_path, text, sizeof text - 1, &length, err);
    if (status != STATUS_OK)
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    text[strcspn(text, "\n")] = '\0';
    return error_set(err, STATUS_CORRUPT, "%s: %s" STORAGE_WAY_OUT, storage->condemned_path, text);
}

/* `coordd recover --state` puts the old log aside before it writes the new one. A quarantine would take away the states that it needs. */
static const char *recovery_hint(const struct storage_uv *storage)
{
    char aside[PATH_MAX + 32];
    snprintf(aside, sizeof aside, "%s.%" PRIu64, storage->raft_dir, storage->generation.number - 1);
    return access(aside, F_OK) == 0 ? "if `coordd recover --state` was interrupted, run it again; otherwise " : "";
}

static enum status log_check(struct storage_uv *storage, struct error *err)
{
    struct receipt_content told, found;
    enum status status = receipt_read(storage->receipt_path, &told, err);
    if (status == STATUS_NOT_FOUND)
        status = STATUS_CORRUPT; /* "... No such file or directory" */
    if (status == STATUS_OK)
        status = storage_check(storage->raft_dir, &told, &found, err);
    if (status == STATUS_CORRUPT) {
        struct error what = *err;
        return error_set(err, STATUS_CORRUPT, "%s%s" STORAGE_WAY_OUT, recovery_hint(storage), what.text);
    }
    storage->metadata = found;
    return status;
}

static enum status paths_make(struct storage_uv *storage, const char *data_dir, char *identity, size_t capacity,
                              struct error *err)
{
    if (storage_path(storage->node_dir, sizeof storage->node_dir, data_dir, "node", err) != STATUS_OK ||
        storage_path(identity, capacity, storage->node_dir, "identity", err) != STATUS_OK ||
        storage_path(storage->raft_dir, sizeof storage->raft_dir, storage->node_dir, "raft", err) != STATUS_OK ||
        storage_path(storage->receipt_path, sizeof storage->receipt_path, storage->node_dir, "receipt", err) !=
            STATUS_OK)
        return err->status;
    return storage_path(storage->condemned_path, sizeof storage->condemned_path, storage->node_dir, "condemned", err);
}

enum status storage_uv_open_unchecked(struct storage_uv *storage, const char *data_dir, struct error *err)
{
    char identity[PATH_MAX];
    *storage = (struct storage_uv){ .lock_fd = -1 };
    if (access(data_dir, F_OK) != 0 && errno == ENOENT)
        return error_set(err, STATUS_NOT_FOUND, "%s" STORAGE_NOTHING_HERE, data_dir);
    enum status status = storage_lock(data_dir, &storage->lock_fd, err);
    if (status == STATUS_OK)
        status = paths_make(storage, data_dir, identity, sizeof identity, err);
    if (status == STATUS_OK)
        status = storage_identity_read(identity, &storage->identity, err);
    if (status == STATUS_OK)
        status = condemned_check(storage, err);
    if (status == STATUS_OK)
        status = storage_generation_read(storage->node_dir, &storage->generation, err);
    if (status != STATUS_OK)
        storage_uv_close(storage);
    return status;
}

enum status storage_uv_open(struct storage_uv *storage, const char *data_dir, struct error *err)
{
    struct error unasked;
    if (err == NULL)
        err = &unasked;
    enum status status = storage_uv_open_unchecked(storage, data_dir, err);
    if (status == STATUS_OK)
        status = log_check(storage, err);
    if (status == STATUS_OK)
        status = space_check(storage, err);
    if (status == STATUS_OK)
        status = tmpfile_check(storage, err);
    if (status != STATUS_OK)
        storage_uv_close(storage);
    return status;
}

enum status storage_uv_condemn(const struct storage_uv *storage, const char *reason, struct error *err)
{
    return disk_file_write(storage->condemned_path, reason, strlen(reason), err);
}

enum status storage_uv_quarantine(const char *data_dir, struct storage_identity *identity, char *moved_to,
                                  size_t capacity, struct error *err)
{
    char node_dir[PATH_MAX], path[PATH_MAX], name[64];
    struct timespec now;
    struct tm utc;
    int lock_fd = -1;
    *identity = (struct storage_identity){ 0 };
    enum status status = storage_path(node_dir, sizeof node_dir, data_dir, "node", err);
    if (status == STATUS_OK)
        status = storage_path(path, sizeof path, node_dir, "identity", err);
    if (status == STATUS_OK && access(node_dir, F_OK) != 0 && errno != EACCES) /* the lock says more */
        status = error_set(err, STATUS_NOT_FOUND, "%s: %m: nothing to put aside", node_dir);
    if (status == STATUS_OK)
        status = storage_lock(data_dir, &lock_fd, err);
    if (status != STATUS_OK)
        return status;
    if (storage_identity_read(path, identity, NULL) != STATUS_OK)
        *identity = (struct storage_identity){ 0 }; /* the id is the operator's to know */
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    strftime(name, sizeof name, "quarantine-%Y%m%dT%H%M%SZ", &utc);
    status = storage_path(moved_to, capacity, data_dir, name, err);
    if (status == STATUS_OK && access(moved_to, F_OK) == 0)
        status = error_set(err, STATUS_REFUSED, "%s exists: try again in a second", moved_to);
    if (status == STATUS_OK && rename(node_dir, moved_to) != 0)
        status = error_set(err, STATUS_FAILED, "rename of %s to %s: %m", node_dir, moved_to);
    if (status == STATUS_OK)
        status = disk_sync_directory(data_dir, err);
    close(lock_fd);
    return status;
}

void storage_uv_close(struct storage_uv *storage)
{
    if (storage->lock_fd >= 0)
        close(storage->lock_fd);
    storage->lock_fd = -1;
}
