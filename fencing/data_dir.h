/* Looks at one PostgreSQL data directory (which processes stand in it, whether its shared memory is in use) and carries out orders there. Blocking, for
 * ever on a hung disk: coordd calls it only through data_dir_job.
 *
 * Every process of a server has the data directory as its working directory (it "stands in" it), and every process that can commit is attached to the
 * shared memory that postmaster.pid names. Neither sign is trusted alone: a directory is empty when no process stands in it and nothing is attached.
 * What cannot be looked at (missing rights, a process of another namespace) is an error, never "empty". Only a process whose name shows that it is no server is passed over.
 * Processes and shared memory of another namespace look absent. So if a postmaster.pid was left, "empty" also needs proof that its server would be
 * visible: its shared memory is here, or coordd runs in the first PID namespace, which sees all processes. That file may have been removed, so no guarded server may
 * lock the directory either (fencing/lease_guard/directory_lock.h). */
#ifndef COORD_FENCING_DATA_DIR_H
#define COORD_FENCING_DATA_DIR_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/ids.h"
#include "base/status.h"
#include "core/directory.h"
#include "fencing/data_dir_volumes.h"

enum data_dir_life {
    DATA_DIR_EMPTY,    /* proven: nothing of any server is left */
    DATA_DIR_RUNNING,  /* the postmaster that postmaster.pid names is alive */
    DATA_DIR_ORPHANED, /* no postmaster, but processes or attached shared memory: they may still commit */
};

/* Where the WAL of a server that has ended in order ends. */
struct data_dir_end {
    bool known; /* false: the last server ended in another way */
    uint32_t timeline;
    uint64_t last_record; /* where the last record begins: a standby beyond this LSN has all the WAL */
};

struct data_dir_state {
    directory_id directory; /* after every order */
    enum data_dir_life life;
    pid_t postmaster;  /* 0: none */
    pid_t stranger;    /* of an empty directory: the process that now has the number in postmaster.pid; 0: none */
    bool stands_still; /* the postmaster was sent SIGSTOP */
    /* The server is shutting down and has written its last record; it only waits for an archive or a receiver. */
    bool written_out;
    /* The server is shutting down, and its last checkpoint has not begun: it waits for a session or a logical receiver. */
    bool awaits_clients;
    uint32_t process_count;
    pid_t some_process; /* one of them, for the message; 0: none */
    uint64_t attached_count;
    /* `rejoining` means that PATH.rejoining exists. It is also set with an error, since a rejoin moves the directory away. */
    struct directory_signs signs;
    uint32_t glass_timeline; /* on which a server would write under broken glass; 0: it is whole, or a standby */
    int signs_errno; /* not 0: a file behind `signs` could not be looked at. The fence does not need them; a start and a rejoin do */
    bool boxed_in;                   /* no rejoin could make that directory; after every order */
    bool unsealed;                   /* of DATA_DIR_SEAL_EMPTY */
    struct data_dir_end end;         /* of DATA_DIR_END */
    struct data_dir_volumes volumes; /* of DATA_DIR_VOLUMES */
};

enum data_dir_action {
    /* Fills `state`, except `end` and `volumes`. */
    DATA_DIR_INSPECT,
    /* Fills `signs.glass_broken` and `glass_timeline`, without looking at processes. */
    DATA_DIR_GLASS,
    /* Is `pid` a PostgreSQL process that stands in the directory? STATUS_NOT_FOUND: it is not. */
    DATA_DIR_HOLDS,
    /* Returns when the file system of every tablespace has answered. Fills `state->volumes` only. */
    DATA_DIR_VOLUMES,
    /* SIGQUIT to the postmaster: what `pg_ctl stop -m immediate` does, without a race on the process id. With `pid`, another postmaster is spared. */
    DATA_DIR_STOP,
    /* SIGCONT to every process of the server. */
    DATA_DIR_WAKE,
    /* SIGKILL to every process of the server. Shared memory without its postmaster is lost anyway. A running server is spared unless `pid` is its
     * postmaster, so that an order for orphans ends no server that has started since. */
    DATA_DIR_KILL,
    /* Removes postmaster.pid if it has a `stranger`. PostgreSQL and Debian's tools would take that process for the server, and start none. */
    DATA_DIR_UNLOCK,
    /* Nobody can start the server read-write without lease_guard any more (fencing/lease_guard/seal.h). The seal is on the
     * disk when the call returns. */
    DATA_DIR_SEAL,
    /* The same for a directory that was found empty. A server that has started since has lifted its seal, and would take a new one for the order to be a
     * standby. Nothing is written then, and `state->unsealed` is set. If the seal was missing anyway, a start while it is written is not noticed. */
    DATA_DIR_SEAL_EMPTY,
    /* What `pg_ctl stop -m fast` does, if a server runs: connected standbys receive its last record, too. Waits at most `timeout_ms` until
     * the server is gone. Fills `state->end` only. */
    DATA_DIR_END,
    /* For a standby on `timeline`: its next end of recovery creates the timeline `next`. PostgreSQL takes the first number without a history
     * file, so each number in between gets one that holds a comment. lease_guard removes these files if no promotion has followed, since a
     * restart would fail on them. */
    DATA_DIR_RESERVE
};

struct data_dir_order {
    enum data_dir_action action;
    directory_id directory;  /* STATUS_REFUSED, and nothing is done, if the path leads to another one; 0: any */
    pid_t pid;               /* HOLDS, STOP, KILL */
    uint32_t timeline, next; /* RESERVE */
    uint32_t timeout_ms;     /* END */
    /* Once another thread has set this, no more signals are sent (STATUS_CANCELED): the order may have waited on a disk while the server got a new lease.
     * NULL: nobody does. */
    const atomic_bool *withdrawn;
};

enum status data_dir_do(const char *path, const struct data_dir_order *order, struct data_dir_state *state,
                        struct error *err);

#endif
