#include "postgres.h"

#include "guard_volumes.h"

#include <unistd.h>

#include "access/xlog.h"
#include "common/relpath.h"
#include "storage/fd.h"

#define LINKS "pg_tblspc"

static void check_tablespace(const char *oid)
{
    char link[MAXPGPATH], folder[MAXPGPATH], target[MAXPGPATH] = "";

    snprintf(link, sizeof link, LINKS "/%s", oid);
    snprintf(folder, sizeof folder, "%s/%s", link, TABLESPACE_VERSION_DIRECTORY);
    /* PostgreSQL reports any other error by itself. */
    if (readlink(link, target, sizeof target - 1) < 0 || access(folder, F_OK) == 0 || errno != ENOENT)
        return;
    ereport(FATAL,
            (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
             errmsg("lease_guard: the tablespace in \"%s\" is empty, so a start could damage its tables", target),
             errhint("Mount its volume. Only if it held no tables, or was created during the base backup that is being "
                     "restored, create the directory \"%s/%s\".",
                     target, TABLESPACE_VERSION_DIRECTORY)));
}

void guard_volumes_check(void)
{
    const struct dirent *link;
    DIR *links;

    if (access(BACKUP_LABEL_FILE, F_OK) == 0 && access(TABLESPACE_MAP, F_OK) == 0)
        return; /* the first start of a restored backup makes the links anew */
    links = AllocateDir(LINKS);
    while ((link = ReadDir(links, LINKS)) != NULL)
        if (link->d_name[strspn(link->d_name, "0123456789")] == '\0')
            check_tablespace(link->d_name);
    (void)FreeDir(links);
}
