#include "clone_mark.h"

#include <sys/stat.h>

bool clone_for_drill = false;

/* A setting in a file would be copied with the directory, and would open the server at its next start too. */
bool clone_check_drill(bool *value, void **extra, GucSource source)
{
    (void)extra;
    if (!*value || source == PGC_S_ARGV)
        return true;
    GUC_check_errdetail("It is given on the command line of the server.");
    return false;
}

bool clone_mark_read(void)
{
    struct stat st;

    if (lstat(CLONE_FILE, &st) == 0) {
        ereport(LOG, (errmsg("lease_guard: this is a copy for a drill (\"%s\"), and gets no lease", CLONE_FILE)));
        return true;
    }
    if (errno == ENOENT)
        return false;
    ereport(WARNING, (errcode_for_file_access(),
                      errmsg("lease_guard: this server gets no lease, since it may be a copy for a drill: cannot look "
                             "for \"%s\": %m",
                             CLONE_FILE)));
    return true;
}
