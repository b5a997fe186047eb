/* Secrets and certificates are read on the loop, by libpq too, and the path of a guard's socket is looked up there. From a local disk that takes microseconds. But a file server is often lost together with the
 * primary, and would then stop this node when it is needed (docs/decisions/0075). */
#include "daemon/daemon.h"

#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/bytes.h"
#include "base/text.h"
#include "io/log.h"
#include "io/pg.h"

/* The root of a container may be on FUSE. There is no better place then, since coordd itself lies there. */
static bool is_remote(const char *path)
{
    static const uint32_t kinds[] = { NFS_SUPER_MAGIC,  CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC,
                                      CEPH_SUPER_MAGIC, AFS_FS_MAGIC,     FUSE_SUPER_MAGIC };
    struct stat file, root;
    struct statfs system;

    /* A file that is missing is reported by its reader. */
    if (statfs(path, &system) != 0 || stat(path, &file) != 0 || stat("/", &root) != 0 || file.st_dev == root.st_dev)
        return false;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if ((uint32_t)system.f_type == kinds[i])
            return true;
    return false;
}

static void note_remote(struct daemon *d, const char *path)
{
    text_set(d->remote_file, sizeof d->remote_file, "%s", path);
    log_event(LOG_LEVEL_WARNING, "file_not_local", "node=%s file=%s fix=%s", daemon_name(d), path,
              "keep it on a local disk: coordd stops while it cannot be read");
}

static void look_at(void *daemon, const char *path)
{
    if (path != NULL && is_remote(path))
        note_remote(daemon, path);
}

/* The socket itself exists only while its server runs. */
static void look_at_socket(struct daemon *d, const char *path)
{
    char copy[PATH_MAX];

    if (path[0] != '\0' && text_copy(copy, sizeof copy, path) && is_remote(dirname(copy)))
        note_remote(d, path);
}

void daemon_find_remote_files(struct daemon *d)
{
    static const char prefix[] = "file:";
    const struct allowed *allowed = &d->config->allowed;

    look_at(d, d->config->tls.certificate);
    look_at(d, d->config->tls.key);
    look_at(d, d->config->tls.authority);
    look_at(d, d->config->tls.postgres_authority);
    for (unsigned i = 0; i < d->config->local_count; i++) {
        look_at_socket(d, d->config->local[i].guard_socket);
        pg_conninfo_paths(d->config->local[i].conninfo, look_at, d);
    }
    for (unsigned i = 0; i < allowed->secret_count; i++)
        if (strncmp(allowed->secrets[i].from, prefix, strlen(prefix)) == 0)
            look_at(d, allowed->secrets[i].from + strlen(prefix));
        else if (strncmp(allowed->secrets[i].from, "aws:", 4) == 0)
            look_at(d, getenv("HOME")); /* each renewal looks for ~/.aws, also with an instance's role */
}
