/* Tells whether coordd could start again from the node's file as it is now. The running node keeps what it has read at its start. But a tool that rolls a
 * mistake out to every host would otherwise go unnoticed until the next reboot, which may be the disaster. The same look finds out whether
 * somebody has deleted the supervisor or the socket from under the running node. Used on the loop only. */
#ifndef COORD_DAEMON_NODE_FILE_H
#define COORD_DAEMON_NODE_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <uv.h>

#include "base/status.h"

#define NODE_FILE_LOOK_US (10 * INT64_C(1000000))

/* The owner sets the first four members, and zeroes the rest. */
struct node_file {
    uv_loop_t *loop;                 /* borrowed */
    const char *path;                /* borrowed */
    const char *supervisor, *socket; /* borrowed paths: of coord-supervise, and of the API's socket */
    bool lacks_supervisor, lacks_socket;
    bool broken; /* it has a mistake, or cannot be read; the log says which */
    int64_t due_us;
    bool looking; /* the loop lives until that is done, and so must this struct */
    bool hung;    /* that look has taken too long */
    uv_work_t work;
    /* The worker's, while `looking`: */
    struct stat seen; /* of the file that `err` is about */
    struct error err;
    bool found_supervisor, found_socket;
};

/* Call it often. Every NODE_FILE_LOOK_US it looks at the file in the thread pool, and reads it if it has changed or could not be read.
 * A look that has not ended when the next one is due makes the file count as broken. */
void node_file_follow(struct node_file *file, int64_t now_us);

#endif
