#include "raft/wire.h"

#include "base/bytes.h"
#include "base/check.h"
#include "raft/member_list.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_MAX_BYTES 48   /* all of a message but its entries, member list and snapshot */
#define ENTRY_HEAD_BYTES 13 /* term, type and length */
#define ENTRIES_MAX 1024    /* of one message; all of them are appended in one turn of the loop */
#define MEMBER_LIST_MAX_BYTES 4096
#define VOTE_RESULT_VERSION 2 /* below 2, libraft takes a pre-vote for a vote; no other message's version is read */

/* The fields of fixed size, in the order in which they are sent. Each list ends with NULL. */
struct head {
    unsigned long long *numbers[5];
    bool *flags[3];
    unsigned short *shorts[3];
};

/* Empty for an unknown type. */
static struct head head_of(struct raft_message *m)
{
    struct raft_append_entries *append = &m->append_entries;
    struct raft_append_entries_result *appended = &m->append_entries_result;
    struct raft_request_vote *vote = &m->request_vote;
    struct raft_request_vote_result *voted = &m->request_vote_result;
    struct raft_install_snapshot *install = &m->install_snapshot;
    struct raft_timeout_now *timeout = &m->timeout_now;
    switch (m->type) {
    case RAFT_APPEND_ENTRIES:
        return (struct head){ .numbers = { &append->term, &append->prev_log_index, &append->prev_log_term,
                                           &append->leader_commit } };
    case RAFT_APPEND_ENTRIES_RESULT:
        return (struct head){ .numbers = { &appended->term, &appended->rejected, &appended->last_log_index },
                              .shorts = { &appended->features, &appended->capacity } };
    case RAFT_REQUEST_VOTE:
        return (
            struct head){ .numbers = { &vote->term, &vote->candidate_id, &vote->last_log_index, &vote->last_log_term },
                          .flags = { &vote->disrupt_leader, &vote->pre_vote } };
    case RAFT_REQUEST_VOTE_RESULT:
        return (struct head){ .numbers = { &voted->term },
                              .flags = { &voted->vote_granted, &voted->pre_vote },
                              .shorts = { &voted->features, &voted->capacity } };
    case RAFT_INSTALL_SNAPSHOT:
        return (struct head){ .numbers = { &install->term, &install->last_index, &install->last_term,
                                           &install->conf_index } };
    case RAFT_TIMEOUT_NOW:
        return (struct head){ .numbers = { &timeout->term, &timeout->last_log_index, &timeout->last_log_term } };
    }
    return (struct head){ 0 };
}

/* ---- out ---- */

static void head_write(struct writer *w, struct raft_message m)
{
    struct head head = head_of(&m);
    for (size_t i = 0; head.numbers[i] != NULL; i++)
        writer_u64(w, *head.numbers[i]);
    for (size_t i = 0; head.flags[i] != NULL; i++)
        writer_bool(w, *head.flags[i]);
    for (size_t i = 0; head.shorts[i] != NULL; i++)
        writer_u16(w, *head.shorts[i]);
}

static void buffer_write(struct writer *w, const struct raft_buffer *buffer)
{
    writer_u32(w, (uint32_t)buffer->len);
    writer_bytes(w, buffer->base, buffer->len);
}

static void entries_write(struct writer *w, const struct raft_append_entries *args)
{
    writer_u32(w, args->n_entries);
    for (unsigned i = 0; i < args->n_entries; i++) {
        writer_u64(w, args->entries[i].term);
        writer_u8(w, (uint8_t)args->entries[i].type);
        buffer_write(w, &args->entries[i].buf);
    }
}

static size_t bytes_at_most(const struct raft_message *m)
{
    size_t bytes = HEAD_MAX_BYTES;
    if (m->type == RAFT_APPEND_ENTRIES)
        for (unsigned i = 0; i < m->append_entries.n_entries; i++)
            bytes += ENTRY_HEAD_BYTES + m->append_entries.entries[i].buf.len;
    return m->type == RAFT_INSTALL_SNAPSHOT ? bytes + m->install_snapshot.data.len : bytes;
}

uint8_t *wire_encode(const struct raft_message *m, size_t *length)
{
    struct raft_buffer members = { 0 };
    struct writer w;
    if (m->type == RAFT_INSTALL_SNAPSHOT && raft_configuration_encode(&m->install_snapshot.conf, &members) != 0)
        return NULL;
    size_t capacity = bytes_at_most(m) + members.len;
    uint8_t *bytes = malloc(capacity);
    if (bytes != NULL) {
        writer_init(&w, bytes, capacity);
        head_write(&w, *m);
        if (m->type == RAFT_APPEND_ENTRIES)
            entries_write(&w, &m->append_entries);
        if (m->type == RAFT_INSTALL_SNAPSHOT) {
            buffer_write(&w, &members);
            buffer_write(&w, &m->install_snapshot.data);
        }
        ASSERT(writer_ok(&w));
        *length = w.used;
    }
    if (members.base != NULL)
        raft_free(members.base);
    return bytes;
}

/* ---- in: what is allocated depends on the bytes that have come, never on a number in them alone ---- */

/* Points into the reader's bytes. Empty when the message is cut short. */
static struct raft_buffer buffer_read(struct reader *r)
{
    size_t length = reader_u32(r);
    r->bad = r->bad || length > r->length - r->used;
    if (r->bad)
        return (struct raft_buffer){ 0 };
    struct raft_buffer buffer = { .base = (void *)(uintptr_t)(r->base + r->used), .len = length };
    r->used += length;
    return buffer;
}

/* libraft's log loses its end behind an entry whose length is no multiple of 8, and libraft frees an empty entry twice. */
static enum status entry_read(struct reader *r, struct raft_entry *out, struct error *err)
{
    raft_term term = reader_u64(r);
    uint8_t type = reader_u8(r);
    struct raft_buffer buffer = buffer_read(r);
    if (!reader_ok(r))
        return error_set(err, STATUS_CORRUPT, "it ends within an entry");
    if (type != RAFT_COMMAND && type != RAFT_BARRIER && type != RAFT_CHANGE)
        return error_set(err, STATUS_CORRUPT, "it has an entry of the unknown type %u", type);
    if (buffer.len == 0 || buffer.len % 8 != 0 || buffer.len > ENTRY_MAX_BYTES)
        return error_set(err, STATUS_CORRUPT, "it has an entry of %zu bytes", buffer.len);
    if (type == RAFT_CHANGE && buffer.len > MEMBER_LIST_MAX_BYTES)
        return error_set(err, STATUS_CORRUPT, "it has a member list of %zu bytes", buffer.len);
    *out = (struct raft_entry){ .term = term, .type = (enum raft_entry_type)type, .buf = buffer };
    return STATUS_OK;
}

/* libraft frees the array, and the first entry's batch for the data of all entries. */
static enum status entries_read(struct reader *r, struct raft_append_entries *args, struct error *err)
{
    uint32_t count = reader_u32(r);
    size_t left = r->length - r->used;
    if (count > ENTRIES_MAX || count > left / ENTRY_HEAD_BYTES || left > WIRE_MAX_BYTES)
        return error_set(err, STATUS_CORRUPT, "it announces %" PRIu32 " entries in %zu bytes", count, left);
    if (count == 0)
        return STATUS_OK;
    struct raft_entry *entries = raft_calloc(count, sizeof *entries);
    uint8_t *batch = raft_malloc(left), *next = batch;
    enum status status = entries != NULL && batch != NULL ? STATUS_OK : error_set(err, STATUS_FULL, "out of memory");
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = entry_read(r, &entries[i], err);
        if (status != STATUS_OK)
            break;
        entries[i].buf.base = memcpy(next, entries[i].buf.base, entries[i].buf.len);
        entries[i].batch = batch;
        next += entries[i].buf.len;
    }
    if (status != STATUS_OK) {
        raft_free(entries);
        raft_free(batch);
        return status;
    }
    args->entries = entries;
    args->n_entries = count;
    return STATUS_OK;
}

/* libraft's decoder of member lists trusts the lengths that it reads, so ours looks first. */
static enum status snapshot_read(struct reader *r, size_t most, struct raft_install_snapshot *args, struct error *err)
{
    struct rnode_member members[MEMBER_LIST_MAX];
    struct raft_configuration conf;
    size_t count;
    struct raft_buffer list = buffer_read(r);
    struct raft_buffer data = buffer_read(r);
    if (list.len > MEMBER_LIST_MAX_BYTES || member_list_decode(list.base, list.len, members, &count) != STATUS_OK)
        return error_set(err, STATUS_CORRUPT, "its snapshot has no readable member list");
    if (data.len == 0 || data.len > most)
        return error_set(err, STATUS_CORRUPT, "its snapshot has %zu bytes; 1 to %zu are taken", data.len, most);
    void *copy = raft_malloc(data.len);
    if (copy == NULL || raft_configuration_decode(&list, &conf) != 0) {
        raft_free(copy);
        return error_set(err, STATUS_FULL, "out of memory");
    }
    args->conf = conf;
    args->data = (struct raft_buffer){ .base = memcpy(copy, data.base, data.len), .len = data.len };
    return STATUS_OK;
}

enum status wire_decode(uint8_t type, const uint8_t *bytes, size_t length, size_t snapshot_bytes_max,
                        struct raft_message *out, struct error *err)
{
    struct reader r;
    enum status status = STATUS_OK;
    memset(out, 0, sizeof *out);
    out->type = (enum raft_message_type)type;
    struct head head = head_of(out);
    if (head.numbers[0] == NULL)
        return error_set(err, STATUS_CORRUPT, "it has the unknown type %u", type);
    reader_init(&r, bytes, length);
    for (size_t i = 0; head.numbers[i] != NULL; i++)
        *head.numbers[i] = reader_u64(&r);
    for (size_t i = 0; head.flags[i] != NULL; i++)
        *head.flags[i] = reader_bool(&r);
    for (size_t i = 0; head.shorts[i] != NULL; i++)
        *head.shorts[i] = reader_u16(&r);
    if (type == RAFT_REQUEST_VOTE_RESULT)
        out->request_vote_result.version = VOTE_RESULT_VERSION;
    else if (type == RAFT_APPEND_ENTRIES)
        status = entries_read(&r, &out->append_entries, err);
    else if (type == RAFT_INSTALL_SNAPSHOT)
        status = snapshot_read(&r, snapshot_bytes_max, &out->install_snapshot, err);
    if (status != STATUS_OK || reader_done(&r))
        return status;
    wire_free(out);
    return error_set(err, STATUS_CORRUPT, "its %zu bytes are not a valid message of type %u", length, type);
}

void wire_free(struct raft_message *m)
{
    if (m->type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&m->install_snapshot.conf);
        raft_free(m->install_snapshot.data.base);
    } else if (m->type == RAFT_APPEND_ENTRIES && m->append_entries.n_entries > 0) {
        raft_free(m->append_entries.entries[0].batch);
        raft_free(m->append_entries.entries);
    }
}
