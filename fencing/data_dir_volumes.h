/* Are the volumes of a data directory's tablespaces there, and what has a rejoin left beside it? Blocking, for ever on a volume that hangs; only for data_dir. */
#ifndef COORD_FENCING_DATA_DIR_VOLUMES_H
#define COORD_FENCING_DATA_DIR_VOLUMES_H

#include <stdbool.h>

#include "base/status.h"

/* A link that leads nowhere is neither broken nor empty: the server may see other mounts than coordd, and a replay that needs the link fails by itself. */
struct data_dir_volumes {
    bool broken; /* a file system answers with an I/O error, which would end the server at its promotion */
    /* The directory of a tablespace that lacks PostgreSQL's folder, as a mount point does; "": none. A replay would silently make its tables again,
     * with zeros for the pages that it does not touch. */
    char empty[200];
    char unread[80]; /* a folder in DIRECTORY.lost, with lost writes that no person has seen yet; "": none */
    bool unarchived; /* beside the directory lies WAL that a rejoin has saved, since the archive lacked it */
    bool rejoining;  /* beside it lies the folder of a rejoin that has not ended */
};

/* `out` must be zeroed. Fails only if pg_tblspc cannot be read. */
enum status data_dir_volumes(const char *directory, struct data_dir_volumes *out, struct error *err);

#endif
