#include "fencing/data_dir_volumes.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/text.h"

/* 0, or the errno of the first call that failed. statvfs, since a network file system answers the other calls from its cache. */
static int find_folder(const char *link, bool *found)
{
    const struct dirent *entry;
    struct statvfs unused;
    DIR *volume;
    int failure;

    if (statvfs(link, &unused) != 0 || (volume = opendir(link)) == NULL)
        return errno;
    errno = 0;
    while (!*found && (entry = readdir(volume)) != NULL)
        *found = strncmp(entry->d_name, "PG_", 3) == 0;
    failure = *found ? 0 : errno;
    (void)closedir(volume);
    return failure;
}

static void ask(const char *link, struct data_dir_volumes *out)
{
    char target[PATH_MAX] = "";
    bool found = false;
    int failure = find_folder(link, &found);

    if (failure == EIO || failure == ENOTCONN || failure == ESTALE || failure == ETIMEDOUT || failure == EHOSTDOWN)
        out->broken = true;
    else if (failure == 0 && !found && readlink(link, target, sizeof target - 1) > 0)
        text_set(out->empty, sizeof out->empty, "%s", target);
}

/* The names are those of postgres/rejoin.sh. */
static void find_saved(const char *directory, struct data_dir_volumes *out)
{
    char path[PATH_MAX];
    const struct dirent *saved;
    DIR *lost;

    text_set(path, sizeof path, "%s.lost", directory);
    lost = opendir(path);
    if (lost == NULL)
        return;
    out->unarchived = faccessat(dirfd(lost), "unarchived", F_OK, 0) == 0;
    while (out->unread[0] == '\0' && (saved = readdir(lost)) != NULL) {
        text_set(path, sizeof path, "%s/unread", saved->d_name);
        if (strncmp(saved->d_name, "timeline-", 9) == 0 && faccessat(dirfd(lost), path, F_OK, 0) == 0)
            text_set(out->unread, sizeof out->unread, "%s", saved->d_name);
    }
    (void)closedir(lost);
}

enum status data_dir_volumes(const char *directory, struct data_dir_volumes *out, struct error *err)
{
    char path[PATH_MAX];
    const struct dirent *link;
    DIR *links;

    find_saved(directory, out);
    text_set(path, sizeof path, "%s.rejoining", directory);
    out->rejoining = access(path, F_OK) == 0;
    text_set(path, sizeof path, "%s/pg_tblspc", directory);
    links = opendir(path);
    if (links == NULL)
        return error_set(err, STATUS_FAILED, "cannot open %s: %s", path, strerror(errno));
    while ((link = readdir(links)) != NULL) {
        text_set(path, sizeof path, "%s/pg_tblspc/%s", directory, link->d_name);
        ask(path, out);
    }
    (void)closedir(links);
    return STATUS_OK;
}
