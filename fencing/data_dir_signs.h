/* What the files of a data directory say: how its last server ended, and how the next one would start. Blocking; only for data_dir. */
#ifndef COORD_FENCING_DATA_DIR_SIGNS_H
#define COORD_FENCING_DATA_DIR_SIGNS_H

#include "fencing/data_dir.h"

/* PostgreSQL's ControlFileData, in the server's own byte order; the same in each version. */
struct control {
    uint64_t system;
    uint32_t versions[2];
    uint32_t state;
    int64_t written;
    uint64_t checkpoint; /* where the last checkpoint record begins */
    uint64_t redo;
    uint32_t timeline;
};
/* DB_SHUTDOWNED, DB_SHUTDOWNED_IN_RECOVERY, DB_IN_ARCHIVE_RECOVERY, DB_IN_PRODUCTION */
enum {
    CONTROL_SHUT_DOWN = 1,
    CONTROL_STANDBY_SHUT_DOWN = 2,
    CONTROL_IN_ARCHIVE_RECOVERY = 5,
    CONTROL_IN_PRODUCTION = 6
};

bool data_dir_control(const char *directory,
                      struct control *control); /* false: see errno, which is 0 for a short file */
/* As directory_locked_by_another() of fencing/lease_guard/directory_lock.h. */
int data_dir_locked(const char *directory);
/* Sets `standby`, `restores`, `broke_off`, `glass_broken`, `glass_timeline` and `signs_errno`. `has_lock`: postmaster.pid is there. */
void data_dir_signs(const char *directory, bool has_lock, struct data_dir_state *state);

#endif
