#include "raft/loop_watch.h"
#include "base/memory.h"

#include <uv.h>

#include <dirent.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOOK_MS 100
/* A healthy loop turns only once in a heartbeat, so most looks find no new turn. /proc is read after a fifth of the patience. */
#define QUIET_SHARE 5

/* What a thread waits in while a disk hangs. */
static const struct disk_call {
    long number;
    const char *word;
    bool on_descriptor; /* the first argument is a descriptor, perhaps not of a file */
} disk_calls[] = {
    { SYS_fsync, "fsync", true },         { SYS_fdatasync, "fdatasync", true }, { SYS_write, "write", true },
    { SYS_writev, "write", true },        { SYS_pwrite64, "write", true },      { SYS_pwritev, "write", true },
    { SYS_fallocate, "fallocate", true }, { SYS_ftruncate, "truncate", true },  { SYS_close, "close", true },
    { SYS_openat, "open", false },        { SYS_io_submit, "write", false },    { SYS_io_getevents, "write", false },
};

struct loop_watch {
    uv_thread_t thread;
    pid_t loop; /* the thread that turns it */
    uv_mutex_t lock;
    uv_cond_t ending;
    bool end;
    uint64_t turns;
    unsigned patience_ms;
    void (*stuck)(void *ctx, const char *reason);
    void *ctx;
};

static bool is_file(unsigned descriptor)
{
    char link[64], target[PATH_MAX];

    snprintf(link, sizeof link, "/proc/self/fd/%u", descriptor);
    return readlink(link, target, sizeof target) > 0 && target[0] == '/';
}

/* The disk call that the thread is in. If there is none: NULL, `doing` says what the thread does, and `locked` whether it waits for another thread. */
static const struct disk_call *disk_call_of(pid_t thread, bool *locked, char *doing, size_t capacity)
{
    char path[64], line[64] = "";
    FILE *file;
    long number;
    unsigned first = 0;

    *locked = false;
    snprintf(path, sizeof path, "/proc/self/task/%d/syscall", (int)thread);
    file = fopen(path, "re");
    if (file != NULL && fgets(line, sizeof line, file) == NULL)
        line[0] = '\0';
    if (file != NULL)
        fclose(file);
    if (strncmp(line, "running", 7) == 0) {
        snprintf(doing, capacity, "it computes, or gets no processor time");
        return NULL;
    }
    if (sscanf(line, "%ld 0x%x", &number, &first) < 1) {
        snprintf(doing, capacity, "what it does is not known");
        return NULL;
    }
    for (size_t i = 0; i < sizeof disk_calls / sizeof disk_calls[0]; i++)
        if (disk_calls[i].number == number && (!disk_calls[i].on_descriptor || is_file(first)))
            return &disk_calls[i];
    *locked = number == SYS_futex;
    if (*locked)
        snprintf(doing, capacity, "it waits for another thread");
    else
        snprintf(doing, capacity, "it waits in system call %ld", number);
    return NULL;
}

/* As above, for the loop. The thread that it waits for may be writing: the receipt has a lock (raft/receipt). */
static const struct disk_call *disk_call_behind(pid_t loop, char *doing, size_t capacity)
{
    bool locked;
    const struct disk_call *call = disk_call_of(loop, &locked, doing, capacity);
    DIR *threads = locked ? opendir("/proc/self/task") : NULL;
    struct dirent *entry;

    while (threads != NULL && call == NULL && (entry = readdir(threads)) != NULL) {
        char unused[80];
        pid_t thread = (pid_t)strtol(entry->d_name, NULL, 10);

        if (thread > 0)
            call = disk_call_of(thread, &locked, unused, sizeof unused);
    }
    if (threads != NULL)
        closedir(threads);
    return call;
}

static void watch(void *arg)
{
    struct loop_watch *w = arg;
    uint64_t seen = 0;
    unsigned stood_ms = 0, disk_ms = 0;
    uv_mutex_lock(&w->lock);
    while (!w->end) {
        (void)uv_cond_timedwait(&w->ending, &w->lock, LOOK_MS * 1000000ull);
        stood_ms = w->turns == seen && seen > 0 ? stood_ms + LOOK_MS : 0;
        seen = w->turns;
        if (stood_ms <= w->patience_ms / QUIET_SHARE || w->end) {
            disk_ms = 0;
            continue;
        }
        char doing[80];
        const struct disk_call *call = disk_call_behind(w->loop, doing, sizeof doing);
        disk_ms = call != NULL ? disk_ms + LOOK_MS : 0;
        if (stood_ms < w->patience_ms)
            continue;
        char reason[160];
        if (call != NULL)
            snprintf(reason, sizeof reason,
                     "the event loop has stood still for %u ms: the disk hangs, for at least %u ms (%s)", stood_ms,
                     disk_ms, call->word);
        else
            snprintf(reason, sizeof reason, "the event loop has stood still for %u ms: %s", stood_ms, doing);
        w->stuck(w->ctx, reason);
        break;
    }
    uv_mutex_unlock(&w->lock);
}

struct loop_watch *loop_watch_create(unsigned patience_ms, void (*stuck)(void *ctx, const char *reason), void *ctx)
{
    struct loop_watch *w = memory_zeroed(sizeof *w);
    w->loop = (pid_t)syscall(SYS_gettid);
    w->patience_ms = patience_ms;
    w->stuck = stuck;
    w->ctx = ctx;
    if (uv_mutex_init(&w->lock) != 0)
        goto no_lock;
    if (uv_cond_init(&w->ending) != 0)
        goto no_cond;
    if (uv_thread_create(&w->thread, watch, w) == 0)
        return w;
    uv_cond_destroy(&w->ending);
no_cond:
    uv_mutex_destroy(&w->lock);
no_lock:
    free(w);
    return NULL;
}

void loop_watch_turn(struct loop_watch *w)
{
    uv_mutex_lock(&w->lock);
    w->turns++;
    uv_mutex_unlock(&w->lock);
}

void loop_watch_destroy(struct loop_watch *w)
{
    if (w == NULL)
        return;
    uv_mutex_lock(&w->lock);
    w->end = true;
    uv_cond_signal(&w->ending);
    uv_mutex_unlock(&w->lock);
    uv_thread_join(&w->thread);
    uv_cond_destroy(&w->ending);
    uv_mutex_destroy(&w->lock);
    free(w);
}
