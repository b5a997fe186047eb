/* data_dir/node/reports/OPERATION.pem */
#include "daemon/kept_reports.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/disk_file.h"
#include "io/log.h"

#define REPORT_MAX_BYTES (16 * 1024 * 1024)

struct report { /* being written */
    uv_work_t work;
    struct kept_reports *kept;
    operation_id id, surplus; /* surplus: the old report to remove; 0: there is room */
    operation_id previous;    /* in the chain; 0: none */
    char *text;
    struct error err;
};

static enum status path_of(const struct kept_reports *k, operation_id id, char out[PATH_MAX], struct error *err)
{
    int length = id != 0 ? snprintf(out, PATH_MAX, "%s/node/reports/%" PRIu64 ".pem", k->data_dir, id)
                         : snprintf(out, PATH_MAX, "%s/node/reports", k->data_dir);

    return length < PATH_MAX ? STATUS_OK
                             : error_set(err, STATUS_INVALID, "the path %s is too long", TEXT_SHORT(k->data_dir, 100));
}

static void say_failure(struct kept_reports *k, const struct error *err)
{
    if (err->status != STATUS_OK && !k->failing)
        log_event(LOG_LEVEL_WARNING, "report_not_kept", "error=%s fix=%s", err->text,
                  "save it by hand: coordctl report ID --format signed (docs/reports.md)");
    k->failing = err->status != STATUS_OK;
}

/* --- what is there --- */

/* 0: no name of ours. */
static operation_id id_of(const char *name)
{
    operation_id id = 0;
    char again[40];

    if (sscanf(name, "%20" SCNu64, &id) != 1)
        return 0;
    text_set(again, sizeof again, "%" PRIu64 ".pem", id);
    return strcmp(again, name) == 0 ? id : 0;
}

struct found {
    int64_t written_ns;
    operation_id id;
};

/* In the order in which they were written: a drill is older than the operations in it, and ends after them. */
static int by_time(const void *a, const void *b)
{
    const struct found *x = a, *y = b;

    if (x->written_ns != y->written_ns)
        return x->written_ns < y->written_ns ? -1 : 1;
    return x->id < y->id ? -1 : x->id > y->id ? 1 : 0;
}

/* Remembers the reports in `dir`; only the newest, if there are more than fit. False: see errno. */
static bool remember_those_in(struct kept_reports *k, DIR *dir)
{
    struct found found[KEPT_REPORTS_MAX + 1];
    struct stat st;

    for (struct dirent *e; (errno = 0, e = readdir(dir)) != NULL;) {
        if (id_of(e->d_name) == 0)
            continue;
        if (fstatat(dirfd(dir), e->d_name, &st, 0) != 0) {
            if (errno != ENOENT)
                break;
            continue;
        }
        found[k->count++] =
            (struct found){ st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec, id_of(e->d_name) };
        qsort(found, k->count, sizeof found[0], by_time);
        if (k->count > KEPT_REPORTS_MAX)
            memmove(found, found + 1, --k->count * sizeof found[0]);
    }
    for (size_t i = 0; i < k->count; i++)
        k->ids[i] = found[i].id;
    return errno == 0;
}

struct listing {
    uv_work_t work;
    struct kept_reports *kept; /* the loop leaves its `ids`, `count` and `digest` alone meanwhile */
    bool listed;
    struct error err;
};

static void list(uv_work_t *work)
{
    struct listing *l = work->data;
    struct kept_reports *k = l->kept;
    char path[PATH_MAX], *text;
    size_t length = 0;
    DIR *dir;

    k->count = 0;
    if (path_of(k, 0, path, &l->err) == STATUS_OK && (dir = opendir(path)) != NULL) {
        if (!remember_those_in(k, dir))
            error_set(&l->err, STATUS_FAILED, "%s: %m", path);
        (void)closedir(dir);
    } else if (l->err.status == STATUS_OK && errno != ENOENT) {
        error_set(&l->err, STATUS_FAILED, "%s: %m", path);
    }
    l->listed = l->err.status == STATUS_OK;
    if (l->listed && k->count > 0 && path_of(k, k->ids[k->count - 1], path, &l->err) == STATUS_OK) {
        text = memory_uninitialized(REPORT_MAX_BYTES + 1);
        if (disk_file_read(path, text, REPORT_MAX_BYTES, &length, &l->err) == STATUS_OK) {
            text[length] = '\0';
            sha256_text(text, k->digest);
        }
        free(text);
    }
}

/* Without the list nothing is written: it could replace a report that is there. A last report that cannot be read gets a second try; then a new chain
 * is better than no reports. */
static void on_listed(uv_work_t *work, int status)
{
    struct listing *l = work->data;
    struct kept_reports *k = l->kept;

    ASSERT(status == 0); /* nobody cancels it */
    k->busy = false;
    k->known = l->listed && (l->err.status == STATUS_OK || k->failing);
    if (k->known && l->err.status != STATUS_OK)
        log_event(LOG_LEVEL_WARNING, "report_chain_begins_anew", "error=%s", l->err.text);
    say_failure(k, k->known ? &ERROR_NONE : &l->err);
    free(l);
}

static void list_begin(struct kept_reports *k)
{
    struct listing *l = memory_zeroed(sizeof *l);

    *l = (struct listing){ .kept = k, .work.data = l };
    k->busy = uv_queue_work(k->loop, &l->work, list, on_listed) == 0;
    ASSERT(k->busy);
}

/* --- writing --- */

/* A restart orders the files by their times. Two may get the same one, and the clock may be set back. */
static time_t time_after_previous(struct report *r)
{
    char path[PATH_MAX];
    struct stat previous;
    time_t now_s = time(NULL);
    bool has =
        r->previous != 0 && path_of(r->kept, r->previous, path, &r->err) == STATUS_OK && stat(path, &previous) == 0;

    return has && previous.st_mtime >= now_s ? previous.st_mtime + 1 : now_s;
}

/* The oldest goes first. Left behind by a crash, it would never be removed, and the chain would have a gap after it. */
static void write_report(uv_work_t *work)
{
    struct report *r = work->data;
    char path[PATH_MAX];

    if (path_of(r->kept, 0, path, &r->err) == STATUS_OK && mkdir(path, 0700) != 0 && errno != EEXIST)
        error_set(&r->err, STATUS_FAILED, "%s: %m", path);
    if (r->err.status == STATUS_OK && r->surplus != 0 && path_of(r->kept, r->surplus, path, &r->err) == STATUS_OK)
        (void)disk_file_remove(path, &r->err);
    if (r->err.status == STATUS_OK && path_of(r->kept, r->id, path, &r->err) == STATUS_OK)
        (void)disk_file_write_dated(path, r->text, strlen(r->text), time_after_previous(r), &r->err);
}

static void write_next(struct kept_reports *k, const struct state *s);

static void on_written(uv_work_t *work, int status)
{
    struct report *r = work->data;
    struct kept_reports *k = r->kept;

    ASSERT(status == 0); /* nobody cancels it */
    k->busy = false;
    say_failure(k, &r->err);
    if (r->err.status == STATUS_OK) {
        if (r->surplus != 0)
            memmove(k->ids, k->ids + 1, --k->count * sizeof k->ids[0]);
        if (r->surplus > k->removed)
            k->removed = r->surplus;
        k->ids[k->count++] = r->id;
        sha256_text(r->text, k->digest);
    }
    free(r->text);
    free(r);
    /* After the loss of a site, one report a beat would be too slow: the next operation of each service takes the place of its last. */
    if (k->state(k->ctx) != NULL)
        write_next(k, k->state(k->ctx));
}

static bool is_there(const struct kept_reports *k, operation_id id)
{
    for (size_t i = 0; i < k->count; i++)
        if (k->ids[i] == id)
            return true;
    return false;
}

static bool is_due(const struct kept_reports *k, operation_id id, int64_t ended_ms, int64_t now_ms)
{
    return ended_ms != 0 && now_ms - ended_ms >= KEPT_REPORT_AFTER_MS && !is_there(k, id);
}

static bool is_pushed_out(const struct state *s, int64_t ended_ms)
{
    return s->incident_count > INCIDENTS_MAX && ended_ms <= s->incidents[s->incident_count % INCIDENTS_MAX].ended_ms;
}

/* Its report may have made room for later ones, and must not be written again. An operation of a drill goes by the drill's number, which is lower. */
static bool is_too_old(const struct kept_reports *k, const struct state *s, operation_id id, int64_t ended_ms)
{
    return k->count == KEPT_REPORTS_MAX && (id <= k->ids[0] || id <= k->removed) && is_pushed_out(s, ended_ms);
}

/* When many services move at once, the incidents may forget operations faster than their reports are written. Each service still has its last one.
 * 0: none. */
static operation_id oldest_pushed_out(const struct kept_reports *k, const struct state *s)
{
    operation_id due = 0;

    for (unsigned i = 0; i < s->service_end; i++) {
        const struct operation *op = &s->services[i].operation;

        if ((due == 0 || op->id < due) && op->ended_ms != 0 && is_pushed_out(s, op->ended_ms) &&
            drill_part_of(op->runbook) != PART_CHECK &&
            !is_too_old(k, s, op->drill != 0 ? op->drill : op->id, op->ended_ms) && !is_there(k, op->id))
            due = op->id;
    }
    return due;
}

/* The oldest operation whose report is due and missing; a drill comes after its operations. 0: none. */
static operation_id next_due(const struct kept_reports *k, const struct state *s, int64_t now_ms)
{
    uint32_t kept = s->incident_count < INCIDENTS_MAX ? s->incident_count : INCIDENTS_MAX;
    operation_id due = oldest_pushed_out(k, s);

    for (uint32_t back = kept; due == 0 && back > 0; back--) {
        const struct operation *op = state_ended(s, back);

        /* An early report lacks what happens later, but is better than none. */
        if (back > INCIDENTS_MAX / 2 ? !is_there(k, op->id) : is_due(k, op->id, op->ended_ms, now_ms))
            due = op->id;
    }
    for (unsigned i = 0; due == 0 && i < s->service_end; i++) {
        const struct drill *d = &s->services[i].drill, *earlier = &s->services[i].earlier_drill;
        const struct operation *op = &s->services[i].operation;
        bool goes_on = drill_owes_teardown(&s->services[i]) || (op->drill == d->id && operation_active(op));

        if (!s->services[i].present)
            continue;
        if (earlier->id != 0 && !is_too_old(k, s, earlier->id, earlier->ended_ms) && !is_there(k, earlier->id))
            due = earlier->id; /* at once: the next drill would take its place */
        else if (!goes_on && !is_too_old(k, s, d->id, d->ended_ms) && is_due(k, d->id, d->ended_ms, now_ms))
            due = d->id;
    }
    return due;
}

/* A node that is cut off sees no entries either, but it must wait for them: a report is written only once. */
static bool log_stands_still(struct kept_reports *k, const struct state *s, bool knows_leader)
{
    if (!knows_leader || s->applied_index != k->seen_index)
        k->quiet_beats = 0;
    else if (k->quiet_beats < KEPT_REPORT_QUIET_BEATS)
        k->quiet_beats++;
    k->seen_index = s->applied_index;
    return k->quiet_beats == KEPT_REPORT_QUIET_BEATS;
}

static void write_next(struct kept_reports *k, const struct state *s)
{
    int64_t now_ms = k->now_ms;
    bool waits = k->busy || (k->failing && now_ms < k->retry_ms);
    operation_id id = waits ? 0 : next_due(k, s, now_ms);
    struct error err = ERROR_NONE;
    struct report *r;
    char *text;

    if (id == 0)
        return;
    k->retry_ms = now_ms + KEPT_REPORT_RETRY_MS;
    if (!k->known) {
        list_begin(k);
        return;
    }
    text = k->make(k->ctx, id, k->digest, &err);
    if (text == NULL) {
        say_failure(k, &err);
        return;
    }
    r = memory_zeroed(sizeof *r);
    *r = (struct report){ .kept = k, .id = id, .text = text, .work.data = r };
    r->previous = k->count > 0 ? k->ids[k->count - 1] : 0;
    r->surplus = k->count == KEPT_REPORTS_MAX ? k->ids[0] : 0;
    k->busy = uv_queue_work(k->loop, &r->work, write_report, on_written) == 0;
    ASSERT(k->busy);
}

void kept_reports_follow(struct kept_reports *k, const struct state *s, bool knows_leader, int64_t present_ms)
{
    k->now_ms = log_stands_still(k, s, knows_leader) ? present_ms : s->now_ms;
    write_next(k, s);
}
