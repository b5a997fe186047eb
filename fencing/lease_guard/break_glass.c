#include "break_glass.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "access/xlog.h"
#include "miscadmin.h"

/* Two lines: the data directory, the host's name. False and *unsure: a path could not be looked up, so the file may be right. */
static bool names_this_server(char *text, const char *host, bool *unsure)
{
    char wanted[PATH_MAX];
    char named[PATH_MAX];
    char *rest = NULL;
    char *path = strtok_r(text, "\n", &rest);
    char *name = strtok_r(NULL, "\n", &rest);

    if (path == NULL || name == NULL || strtok_r(NULL, "\n", &rest) != NULL || path[0] != '/')
        return false;
    if (strcmp(name, host) != 0)
        return false;
    if (realpath(DataDir, wanted) != NULL && realpath(path, named) != NULL)
        return strcmp(wanted, named) == 0;
    *unsure = errno != ENOENT && errno != ENOTDIR;
    return false;
}

static bool is_safe_file(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && (st.st_uid == 0 || st.st_uid == geteuid()) &&
           (st.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* coordd takes any file of this name for broken glass: it may see other paths and another host name than the server does (record 80). */
static void set_aside(void)
{
    if (rename(BREAK_GLASS_FILE, BREAK_GLASS_FILE ".ignored") != 0)
        ereport(WARNING,
                (errcode_for_file_access(), errmsg("lease_guard: could not rename \"%s\": %m", BREAK_GLASS_FILE)));
    else
        ereport(WARNING, (errmsg("lease_guard: that file is now \"%s.ignored\"", BREAK_GLASS_FILE)));
}

/* Pods and cloned machines have the same host name and path at every site. pg_basebackup and pg_rewind leave the label, and the first start removes it. */
static bool came_with_a_backup(void)
{
    if (access(BACKUP_LABEL_FILE, F_OK) != 0)
        return false;
    ereport(WARNING, (errmsg("lease_guard: \"%s\" is ignored: it may have come with this backup", BREAK_GLASS_FILE),
                      errhint("If you want the glass broken here, write the file again once the server has started, "
                              "and restart it.")));
    set_aside();
    return true;
}

bool break_glass_read(void)
{
    char text[PATH_MAX + 128];
    struct utsname host;
    ssize_t got;
    bool valid, unsure = false;
    int fd = open(BREAK_GLASS_FILE, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0) {
        if (errno != ENOENT)
            ereport(WARNING,
                    (errcode_for_file_access(), errmsg("lease_guard: \"%s\" is ignored: %m", BREAK_GLASS_FILE)));
        return false;
    }
    valid = is_safe_file(fd) && uname(&host) == 0;
    got = valid ? read(fd, text, sizeof text - 1) : -1;
    close(fd);
    if (got >= 0)
        text[got] = '\0';
    if (got < 0 || !names_this_server(text, host.nodename, &unsure)) {
        ereport(WARNING, (errmsg("lease_guard: \"%s\" is ignored: %s", BREAK_GLASS_FILE,
                                 unsure ? "its path cannot be looked up" : "it does not name this server"),
                          errhint("It must have two lines, the data directory \"%s\" and the host's name as \"uname "
                                  "-n\" prints it, belong to the "
                                  "server's user or root, and be writable by nobody else.",
                                  DataDir)));
        if (got >= 0 && !unsure) /* a file that could not be judged may be the only sign of writes under broken glass */
            set_aside();
        return false;
    }
    if (came_with_a_backup())
        return false;
    ereport(
        WARNING,
        (errmsg("lease_guard: GLASS BROKEN: this server commits without a lease until it is restarted without \"%s\"",
                BREAK_GLASS_FILE),
         errdetail("Nothing here prevents a second primary.")));
    return true;
}
