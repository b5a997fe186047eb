#include "daemon/node_file.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/memory.h"
#include "config/config.h"
#include "io/disk_file.h"
#include "io/log.h"

static void look(uv_work_t *work)
{
    struct node_file *file = work->data;
    struct node_config *config;
    struct stat now = { 0 };
    bool unread = strstr(file->err.text, "cannot be read") != NULL; /* the cause may lie outside the file */

    file->found_supervisor = access(file->supervisor, X_OK) == 0;
    file->found_socket = access(file->socket, F_OK) == 0;
    if (stat(file->path, &now) == 0 && !unread && disk_file_same(&now, &file->seen))
        return;
    config = memory_zeroed(sizeof *config);
    file->err = ERROR_NONE;
    file->seen = now;
    (void)config_load(config, file->path, &file->err);
    free(config);
    (void)malloc_trim(0); /* this thread's heap would keep what the parser has used */
}

static void note(struct node_file *file, const char *error)
{
    if (error != NULL && !file->broken)
        log_event(LOG_LEVEL_WARNING, "node_file_broken", "error=%s fix=%s", error,
                  "correct it before coordd or this host is restarted: coordctl config check shows each mistake");
    else if (error == NULL && file->broken)
        log_event(LOG_LEVEL_INFO, "node_file_mended", "file=%s", file->path);
    file->broken = error != NULL;
}

static void on_looked(uv_work_t *work, int status)
{
    struct node_file *file = work->data;

    ASSERT(status == 0); /* nobody cancels it */
    if (file->hung && file->err.status != STATUS_OK)
        file->broken = false; /* so that the mistake is logged, too */
    file->hung = false;
    note(file, file->err.status != STATUS_OK ? file->err.text : NULL);
    file->lacks_supervisor = !file->found_supervisor;
    file->lacks_socket = !file->found_socket;
    file->looking = false;
}

void node_file_follow(struct node_file *file, int64_t now_us)
{
    if (now_us < file->due_us)
        return;
    if (file->looking) { /* a start would hang in the same way */
        note(file, "the node's file was not read within 10 s: a disk may hang");
        file->hung = true;
        return;
    }
    file->due_us = now_us + NODE_FILE_LOOK_US;
    file->looking = true;
    file->work.data = file;
    ASSERT(uv_queue_work(file->loop, &file->work, look, on_looked) == 0);
}
