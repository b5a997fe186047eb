/* data_dir/node/states/TIME: what core's snapshot_encode() gives, with its checksum. A disk that fails here costs the copy, not the node. */
#include "daemon/kept_states.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/fsm.h"
#include "io/clock.h"
#include "io/disk_file.h"
#include "io/log.h"

#define NAME_FORMAT "%Y%m%dT%H%M%SZ"

struct copy { /* being written */
    uv_work_t work;
    struct kept_states *kept;
    int64_t at_s;
    uint64_t changes;
    struct error err;
    size_t length;
    uint8_t bytes[];
};

/* --- names --- */

static void directory_of(const char *data_dir, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/node/states", data_dir);
}

static enum status path_of(const char *data_dir, const char *name, char out[PATH_MAX], struct error *err)
{
    if (snprintf(out, PATH_MAX, "%s/node/states/%s", data_dir, name) < PATH_MAX)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "the path %s is too long", TEXT_SHORT(data_dir, 100));
}

static void name_of(int64_t at_s, char out[KEPT_NAME_BYTES])
{
    time_t seconds = (time_t)at_s;
    struct tm utc;

    ASSERT(gmtime_r(&seconds, &utc) != NULL);
    if (strftime(out, KEPT_NAME_BYTES, NAME_FORMAT, &utc) == 0)
        out[0] = '\0'; /* from the year 10000 on: a name that is never read */
}

/* -1: no name of ours. */
static int64_t time_of(const char *name)
{
    struct tm utc = { 0 };
    char again[KEPT_NAME_BYTES];
    const char *end = strptime(name, NAME_FORMAT, &utc);
    int64_t at_s = end != NULL && *end == '\0' ? (int64_t)timegm(&utc) : -1;

    if (at_s < 0)
        return -1;
    name_of(at_s, again);
    return strcmp(again, name) == 0 ? at_s : -1;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

enum status kept_states_list(const char *data_dir, struct kept_list *out, struct error *err)
{
    const size_t capacity = sizeof out->names / sizeof out->names[0];
    char path[PATH_MAX];
    enum status status;
    DIR *dir;

    out->count = 0;
    directory_of(data_dir, path);
    dir = opendir(path);
    if (dir == NULL)
        return errno == ENOENT ? STATUS_OK : error_set(err, STATUS_FAILED, "%s: %m", path);
    for (struct dirent *e; (errno = 0, e = readdir(dir)) != NULL;) {
        if (time_of(e->d_name) < 0)
            continue;
        if (out->count < capacity)
            out->count++;
        else if (strcmp(e->d_name, out->names[0]) < 0)
            continue;
        else
            memmove(out->names[0], out->names[1], (capacity - 1) * KEPT_NAME_BYTES);
        memcpy(out->names[out->count - 1], e->d_name, KEPT_NAME_BYTES);
        qsort(out->names, out->count, KEPT_NAME_BYTES, by_name);
    }
    status = errno == 0 ? STATUS_OK : error_set(err, STATUS_FAILED, "%s: %m", path); /* the newest may be missing */
    (void)closedir(dir);
    return status;
}

enum status kept_state_read(const char *data_dir, const char *name, struct state *out, struct error *err)
{
    char path[PATH_MAX];
    size_t length = 0;
    uint8_t *bytes;
    enum status status;

    if (time_of(name) < 0)
        return error_set(err, STATUS_NOT_FOUND, "'%s' is no state of this node", TEXT_SHORT(name, 40));
    if (path_of(data_dir, name, path, err) != STATUS_OK)
        return err->status;
    bytes = memory_uninitialized(SNAPSHOT_MAX_BYTES + 1);
    status = disk_file_read(path, bytes, SNAPSHOT_MAX_BYTES + 1, &length, err);
    if (status == STATUS_OK && snapshot_decode(out, bytes, length, err) != STATUS_OK)
        status = error_wrap(err, "%s", path);
    if (status == STATUS_OK)
        status = state_check(out, err);
    free(bytes);
    return status;
}

/* --- which stay --- */

size_t kept_states_worst(const int64_t *at_s, size_t count, int64_t now_s)
{
    size_t worst = 0;

    for (size_t i = 1; i + 1 < count; i++) {
        int64_t force = at_s[i + 1] - at_s[i], least = at_s[worst + 1] - at_s[worst];

        /* force / age < least / age of the worst */
        if (force * (now_s - at_s[worst]) < least * (now_s - at_s[i]))
            worst = i;
    }
    return worst;
}

static enum status thin(const char *data_dir, int64_t now_s, struct error *err)
{
    int64_t at_s[KEPT_STATES_MAX + 1];
    struct kept_list list;
    char path[PATH_MAX];
    size_t worst;

    if (kept_states_list(data_dir, &list, err) != STATUS_OK)
        return err->status;
    if (list.count <= KEPT_STATES_MAX)
        return STATUS_OK;
    for (size_t i = 0; i < list.count; i++)
        at_s[i] = time_of(list.names[i]);
    worst = kept_states_worst(at_s, list.count, now_s);
    if (path_of(data_dir, list.names[worst], path, err) != STATUS_OK)
        return err->status;
    return disk_file_remove(path, err);
}

/* --- writing --- */

/* A state in which an outage still lasts would bring it back, and tell the customers of it. The next outage replaces these times, and is no reason for a copy. */
static void note_outages_over(struct kept_states *k, const struct state *s)
{
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct outage *outage = &s->services[i].outage;

        if (outage->ended_ms > k->over_ms)
            k->over_ms = outage->ended_ms;
        for (const struct told *told = outage->told; told < outage->told + NOTIFY_MAX; told++)
            if (told->notice == NOTICE_RESOLVED && told->at_ms > k->over_ms)
                k->over_ms = told->at_ms;
    }
}

/* Each of these numbers only rises, so their sum tells of any change. A pause and an arming are in enforced_index, the end of a move in incident_count. */
static uint64_t changes_of(const struct state *s)
{
    uint64_t sum = s->generation + s->epoch_counter + s->config_version + s->next_member_id + s->cluster_version +
                   s->incident_count;

    for (unsigned i = 0; i < s->service_end; i++)
        sum += s->services[i].enforced_index;
    return sum;
}

static void write_copy(uv_work_t *work)
{
    struct copy *c = work->data;
    const char *data_dir = c->kept->data_dir; /* nobody changes it */
    char path[PATH_MAX], name[KEPT_NAME_BYTES];

    directory_of(data_dir, path);
    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        error_set(&c->err, STATUS_FAILED, "%s: %m", path);
        return;
    }
    name_of(c->at_s, name);
    if (path_of(data_dir, name, path, &c->err) == STATUS_OK &&
        disk_file_write(path, c->bytes, c->length, &c->err) == STATUS_OK)
        (void)thin(data_dir, c->at_s, &c->err);
}

static void on_written(uv_work_t *work, int status)
{
    struct copy *c = work->data;
    struct kept_states *k = c->kept;
    bool failed = status != 0 || c->err.status != STATUS_OK;

    k->writing = false;
    if (!failed)
        k->written = c->changes;
    else if (!k->failing)
        log_event(LOG_LEVEL_WARNING, "state_not_kept", "error=%s fix=%s", c->err.text,
                  "make room in data_dir: the kept states are needed to recover from a stolen node key");
    k->failing = failed;
    free(c);
}

void kept_states_follow(struct kept_states *k, const struct state *s, int64_t now_us)
{
    struct copy *c, *shrunk;
    uint64_t changes;

    note_outages_over(k, s);
    changes = changes_of(s) + (uint64_t)k->over_ms;
    if (changes != k->seen)
        k->since_us = now_us;
    k->seen = changes;
    if (k->writing || s->cluster_id == 0 || changes == k->written || now_us - k->since_us < KEPT_AFTER_US)
        return;
    k->since_us = now_us; /* a failed write is tried again after KEPT_AFTER_US */
    c = memory_uninitialized(sizeof *c + SNAPSHOT_MAX_BYTES);
    *c = (struct copy){ .kept = k, .at_s = clock_wall_ms() / 1000, .changes = changes };
    /* Raft's snapshots must fit, too. */
    ASSERT(snapshot_encode(s, c->bytes, SNAPSHOT_MAX_BYTES, &c->length) == STATUS_OK);
    shrunk = realloc(c, sizeof *c + c->length);
    c = shrunk != NULL ? shrunk : c;
    c->work.data = c;
    k->writing = uv_queue_work(k->loop, &c->work, write_copy, on_written) == 0;
    ASSERT(k->writing);
}
