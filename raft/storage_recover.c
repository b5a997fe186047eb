/* Order: the generation first, then the log's new end, if it gets one, then the list. A crash between them leaves a node that nobody of the old generation talks to and that has no
 * majority by itself: it does nothing until the recovery is done again. */
#include "raft/storage_recover.h"

#include "io/disk_file.h"
#include "raft/entry.h"
#include "raft/member_list.h"
#include "raft/storage_check.h"
#include "raft/storage_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static enum status log_open(struct closed_io *c, const struct storage_uv *storage, struct error *err)
{
    return closed_io_begin(c, storage->raft_dir, storage->identity.id, storage->identity.address, err);
}

static void loaded_free(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t count)
{
    const void *freed = NULL;
    for (size_t i = 0; i < count; i++) {
        if (entries[i].batch != NULL && entries[i].batch != freed)
            raft_free(entries[i].batch);
        freed = entries[i].batch;
    }
    raft_free(entries);
    if (snapshot == NULL)
        return;
    raft_configuration_close(&snapshot->configuration);
    if (snapshot->n_bufs > 0)
        raft_free(snapshot->bufs[0].base);
    raft_free(snapshot->bufs);
    raft_free(snapshot);
}

static enum status log_end(const struct storage_uv *storage, struct storage_end *out, struct error *err)
{
    struct closed_io c;
    raft_term term;
    raft_id vote;
    raft_index start;
    struct raft_snapshot *snapshot = NULL;
    struct raft_entry *entries = NULL;
    size_t count = 0;
    if (log_open(&c, storage, err) != STATUS_OK)
        return err->status;
    int rv = c.io.load(&c.io, &term, &vote, &snapshot, &start, &entries, &count);
    if (rv != 0) {
        error_set(err, STATUS_FAILED, "%s: %s: %s", storage->raft_dir, raft_strerror(rv), c.io.errmsg);
        closed_io_end(&c);
        return err->status;
    }
    out->last_index = start + count - 1;
    out->first_cut = snapshot != NULL ? snapshot->index + 1 : 2; /* entry 1 is the first member list */
    if (count > 0)
        out->last_term = entries[count - 1].term;
    else if (snapshot != NULL)
        out->last_term = snapshot->term;
    if (snapshot != NULL)
        out->member_count = member_list_from(&snapshot->configuration, out->members, MEMBER_LIST_MAX);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++)
        if (entries[i].type == RAFT_CHANGE &&
            member_list_decode(entries[i].buf.base, entries[i].buf.len, out->members, &out->member_count) != STATUS_OK)
            status = error_set(err, STATUS_CORRUPT, "%s: entry %llu is no member list", storage->raft_dir, start + i);
    loaded_free(snapshot, entries, count);
    closed_io_end(&c);
    return status;
}

static enum status receipt_end(const struct storage_uv *storage, struct storage_end *out, struct error *err)
{
    struct receipt_content told;
    if (receipt_read(storage->receipt_path, &told, err) != STATUS_OK)
        return err->status;
    out->last_index = told.last_index;
    out->last_term = told.term > 0 ? told.term : 1;
    return STATUS_OK;
}

/* On success the caller closes `storage`. */
static enum status open_to_end(struct storage_uv *storage, const char *data_dir, bool uses_log, struct storage_end *out,
                               struct error *err)
{
    if ((uses_log ? storage_uv_open : storage_uv_open_unchecked)(storage, data_dir, err) != STATUS_OK)
        return err->status;
    *out = (struct storage_end){ .identity = storage->identity, .generation = storage->generation.number };
    enum status status = (uses_log ? log_end : receipt_end)(storage, out, err);
    if (status != STATUS_OK)
        storage_uv_close(storage);
    return status;
}

enum status storage_uv_end(const char *data_dir, bool uses_log, struct storage_end *out, struct error *err)
{
    struct storage_uv storage;
    if (open_to_end(&storage, data_dir, uses_log, out, err) != STATUS_OK)
        return err->status;
    storage_uv_close(&storage);
    return STATUS_OK;
}

/* The receipt is lowered first, as in a node that runs (raft/receipt.h). */
static enum status receipt_lower_to(const struct storage_uv *storage, uint64_t last_index, struct error *err)
{
    struct receipt_content content;
    if (receipt_read(storage->receipt_path, &content, err) != STATUS_OK)
        return err->status;
    if (content.last_index <= last_index)
        return STATUS_OK;
    content.last_index = last_index;
    return receipt_create(storage->receipt_path, &content, err);
}

static void on_cut_failed(void *ctx, const char *reason)
{
    *(const char **)ctx = reason;
}

/* The log ends before `index` from now on. */
static enum status log_cut(const struct storage_uv *storage, uint64_t index, struct error *err)
{
    struct closed_io c;
    struct cut_watch watch;
    const char *failure = NULL;
    raft_term term;
    raft_id vote;
    raft_index start;
    struct raft_snapshot *snapshot = NULL;
    struct raft_entry *entries = NULL;
    size_t count = 0;
    if (log_open(&c, storage, err) != STATUS_OK)
        return err->status;
    cut_watch_init(&watch, &c.io, on_cut_failed, &failure);
    enum status status = receipt_lower_to(storage, index - 1, err);
    int rv = c.io.load(&c.io, &term, &vote, &snapshot, &start, &entries, &count); /* truncate needs a loaded log */
    if (rv == 0)
        loaded_free(snapshot, entries, count);
    if (rv == 0 && status == STATUS_OK)
        rv = c.io.truncate(&c.io, index);
    uv_run(&c.loop, UV_RUN_DEFAULT); /* in a thread of the pool */
    if (rv != 0)
        status = error_set(err, STATUS_FAILED, "%s: %s: %s", storage->raft_dir, raft_strerror(rv), c.io.errmsg);
    else if (failure != NULL)
        status = error_set(err, STATUS_FAILED, "%s: %s", storage->raft_dir, failure);
    closed_io_end(&c);
    return status;
}

static int members_alone(const struct storage_uv *storage, struct raft_configuration *alone)
{
    raft_configuration_init(alone);
    return raft_configuration_add(alone, storage->identity.id, storage->identity.address, RAFT_VOTER);
}

struct state_writing { /* lives until the io is closed, which ends a write that libraft would try for ever */
    struct closed_io c;
    struct raft_io_snapshot_put put;
    struct cut_watch watch;
    int status;
    const char *failure; /* NULL: none that the watch has seen */
};

static void on_put(struct raft_io_snapshot_put *put, int status)
{
    ((struct state_writing *)put->data)->status = status;
}

static void on_put_failed(void *ctx, const char *reason)
{
    struct state_writing *w = ctx;

    w->failure = reason;
    uv_stop(&w->c.loop);
}

/* Stores the snapshot in an empty directory, as if a leader had sent it. */
static int state_put(struct state_writing *w, struct raft_snapshot *snapshot)
{
    raft_term term;
    raft_id vote;
    raft_index start;
    struct raft_snapshot *old = NULL;
    struct raft_entry *entries = NULL;
    size_t count = 0;
    int rv = w->c.io.load(&w->c.io, &term, &vote, &old, &start, &entries, &count); /* snapshot_put needs a loaded log */
    if (rv != 0)
        return rv;
    loaded_free(old, entries, count);
    cut_watch_init(&w->watch, &w->c.io, on_put_failed, w);
    rv = w->c.io.set_term(&w->c.io, snapshot->term);
    if (rv == 0)
        rv = w->c.io.snapshot_put(&w->c.io, 0, &w->put, snapshot, on_put);
    uv_run(&w->c.loop, UV_RUN_DEFAULT); /* in a thread of the pool */
    return rv != 0 ? rv : w->status;
}

static enum status log_begin(const struct storage_uv *storage, const struct storage_end *end,
                             const struct storage_recovery *recovery, struct error *err)
{
    size_t bytes = entry_frame_bytes(recovery->state_bytes);
    struct raft_buffer frame = { .base = raft_malloc(bytes), .len = bytes };
    struct raft_snapshot snapshot = { .index = recovery->state_index,
                                      .term = end->last_term,
                                      .configuration_index = recovery->state_index,
                                      .bufs = &frame,
                                      .n_bufs = 1 };
    struct state_writing w = { .put.data = &w, .status = RAFT_IOERR };
    int rv = members_alone(storage, &snapshot.configuration);
    enum status status =
        frame.base != NULL && rv == 0 ? log_open(&w.c, storage, err) : error_set(err, STATUS_FAILED, "out of memory");
    if (status == STATUS_OK) {
        memcpy((uint8_t *)frame.base + ENTRY_HEADER_BYTES, recovery->state, recovery->state_bytes);
        entry_seal(ENTRY_SNAPSHOT, snapshot.index, snapshot.term, frame.base, recovery->state_bytes);
        rv = state_put(&w, &snapshot);
        if (rv != 0)
            status = error_set(err, STATUS_FAILED, "%s: %s: %s", storage->raft_dir, raft_strerror(rv),
                               w.failure != NULL ? w.failure : w.c.io.errmsg);
        closed_io_end(&w.c);
    }
    raft_configuration_close(&snapshot.configuration);
    raft_free(frame.base);
    return status;
}

/* The old log is not read: a false leader may have left one that libraft cannot load. It may be missing, after an interrupted recovery. The old receipt refuses
 * a start until the new log is whole. */
static enum status log_replace(const struct storage_uv *storage, const struct storage_end *end,
                               const struct storage_recovery *recovery, struct error *err)
{
    char name[32], aside[PATH_MAX];
    struct receipt_content found;
    snprintf(name, sizeof name, "raft.%" PRIu64, end->generation);
    if (storage_path(aside, sizeof aside, storage->node_dir, name, err) != STATUS_OK)
        return err->status;
    if ((rename(storage->raft_dir, aside) != 0 && errno != ENOENT) || mkdir(storage->raft_dir, 0700) != 0)
        return error_set(err, STATUS_FAILED, "cannot put %s aside: %m", storage->raft_dir);
    if (disk_sync_directory(storage->node_dir, err) != STATUS_OK ||
        log_begin(storage, end, recovery, err) != STATUS_OK ||
        disk_sync_directory(storage->raft_dir, err) != STATUS_OK ||
        storage_check(storage->raft_dir, NULL, &found, err) != STATUS_OK)
        return err->status;
    return receipt_create(storage->receipt_path, &found, err);
}

/* An entry with this node as the only member, behind all others. */
static enum status list_write(const struct storage_uv *storage, struct error *err)
{
    struct raft_configuration alone;
    struct closed_io c;
    int rv = members_alone(storage, &alone);
    if (rv != 0)
        return error_set(err, STATUS_FAILED, "%s", raft_strerror(rv));
    enum status status = log_open(&c, storage, err);
    if (status == STATUS_OK) {
        rv = c.io.recover(&c.io, &alone);
        if (rv != 0)
            status = error_set(err, STATUS_FAILED, "%s: %s: %s", storage->raft_dir, raft_strerror(rv), c.io.errmsg);
        closed_io_end(&c);
    }
    raft_configuration_close(&alone);
    return status == STATUS_OK ? disk_sync_directory(storage->raft_dir, err) : status;
}

static enum status generation_begin(const struct storage_uv *storage, const struct storage_recovery *recovery,
                                    struct error *err)
{
    struct storage_generation next = { .number = storage->generation.number + 1 };
    snprintf(next.who, sizeof next.who, "%s", recovery->who);
    snprintf(next.reason, sizeof next.reason, "%s", recovery->reason);
    for (char *p = next.reason; *p != '\0'; p++)
        if ((unsigned char)*p < 0x20)
            *p = ' ';
    return storage_generation_write(storage->node_dir, &next, err);
}

enum status storage_check_cut(const struct storage_end *end, uint64_t before, struct error *err)
{
    if (before == 0 || (before >= end->first_cut && before <= end->last_index + 1))
        return STATUS_OK;
    return error_set(err, STATUS_REFUSED,
                     "the log can be cut before the entries %" PRIu64 " to %" PRIu64 ", not before %" PRIu64 "%s",
                     end->first_cut, end->last_index, before,
                     before < end->first_cut ? ": try another node, whose snapshot may be older" : "");
}

enum status storage_uv_recover(const char *data_dir, const struct storage_recovery *recovery, struct error *err)
{
    struct storage_uv storage;
    struct storage_end end = { .generation = 0 };
    uint64_t before = recovery->before;
    if (open_to_end(&storage, data_dir, recovery->state == NULL, &end, err) != STATUS_OK)
        return err->status;
    enum status status = storage_check_cut(&end, before, err);
    if (status == STATUS_OK)
        status = generation_begin(&storage, recovery, err);
    /* If `before` is just past the end, an interrupted recovery has already cut the log. */
    if (status == STATUS_OK && before != 0 && before <= end.last_index)
        status = log_cut(&storage, before, err);
    if (status == STATUS_OK && recovery->state != NULL)
        status = log_replace(&storage, &end, recovery, err);
    if (status == STATUS_OK)
        status = list_write(&storage, err);
    storage_uv_close(&storage);
    return status;
}
