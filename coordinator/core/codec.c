#include "core/codec.h"

#include "base/check.h"
#include "core/version.h"

#include <string.h>

void codec_write_init(struct codec *c, void *out, size_t capacity_bytes)
{
    memset(c, 0, sizeof(*c));
    writer_init(&c->w, out, capacity_bytes);
}

void codec_read_init(struct codec *c, const void *bytes, size_t length_bytes)
{
    memset(c, 0, sizeof(*c));
    c->reading = true;
    reader_init(&c->r, bytes, length_bytes);
}

void codec_refuse(struct codec *c)
{
    if (c->reading)
        c->r.bad = true;
    else
        c->invalid = true;
}

bool codec_ok(const struct codec *c)
{
    return c->reading ? reader_ok(&c->r) : writer_ok(&c->w) && !c->invalid;
}

void codec_version(struct codec *c, uint8_t version)
{
    c->version = version;
    codec_u8(c, &c->version);
    if (c->version < CLUSTER_VERSION_FIRST || c->version > program_version)
        codec_refuse(c);
}

enum status codec_written(const struct codec *c, size_t *length_bytes)
{
    ASSERT(!c->reading);
    *length_bytes = c->w.used;
    if (c->invalid)
        return STATUS_INVALID;
    return writer_ok(&c->w) ? STATUS_OK : STATUS_FULL;
}

enum status codec_read_done(const struct codec *c, const char *what, struct error *err)
{
    ASSERT(c->reading);
    if (!reader_ok(&c->r))
        return error_set(err, STATUS_CORRUPT, "%s: byte %zu of %zu is cut off or out of bounds", what, c->r.used,
                         c->r.length);
    if (!reader_done(&c->r))
        return error_set(err, STATUS_CORRUPT, "%s: %zu bytes are left over", what, c->r.length - c->r.used);
    return STATUS_OK;
}

void codec_u8(struct codec *c, uint8_t *field)
{
    if (c->reading)
        *field = reader_u8(&c->r);
    else
        writer_u8(&c->w, *field);
}

void codec_u16(struct codec *c, uint16_t *field)
{
    if (c->reading)
        *field = reader_u16(&c->r);
    else
        writer_u16(&c->w, *field);
}

void codec_u32(struct codec *c, uint32_t *field)
{
    if (c->reading)
        *field = reader_u32(&c->r);
    else
        writer_u32(&c->w, *field);
}

void codec_u64(struct codec *c, uint64_t *field)
{
    if (c->reading)
        *field = reader_u64(&c->r);
    else
        writer_u64(&c->w, *field);
}

void codec_i64(struct codec *c, int64_t *field)
{
    if (c->reading)
        *field = reader_i64(&c->r);
    else
        writer_i64(&c->w, *field);
}

void codec_time(struct codec *c, int64_t *ms)
{
    codec_i64(c, ms);
    if (*ms < 0 || *ms > TIME_MS_MAX)
        codec_refuse(c);
}

void codec_bool(struct codec *c, bool *field)
{
    if (c->reading)
        *field = reader_bool(&c->r);
    else
        writer_bool(&c->w, *field);
}

void codec_constant8(struct codec *c, uint8_t value)
{
    uint8_t found = value;

    codec_u8(c, &found);
    if (found != value)
        codec_refuse(c);
}

void codec_constant(struct codec *c, uint32_t value)
{
    uint32_t found = value;

    codec_u32(c, &found);
    if (found != value)
        codec_refuse(c);
}

/* A value that is out of bounds is read as zero, so that no loop runs over a bad count. */
static void bound_u8(struct codec *c, uint8_t *field, bool in_bounds)
{
    if (in_bounds)
        return;
    codec_refuse(c);
    if (c->reading)
        *field = 0;
}

void codec_count(struct codec *c, uint8_t *field, unsigned max)
{
    codec_u8(c, field);
    bound_u8(c, field, *field <= max);
}

void codec_mask8(struct codec *c, uint8_t *field, unsigned bits)
{
    codec_u8(c, field);
    bound_u8(c, field, (unsigned)*field >> bits == 0);
}

void codec_mask32(struct codec *c, uint32_t *field, unsigned bits)
{
    codec_u32(c, field);
    if ((uint64_t)*field >> bits == 0)
        return;
    codec_refuse(c);
    if (c->reading)
        *field = 0;
}

uint64_t codec_slots(struct codec *c, uint64_t used, unsigned slots)
{
    ASSERT(slots < 64);
    codec_u64(c, &used);
    if (used >> slots != 0)
        codec_refuse(c);
    return codec_ok(c) ? used : 0;
}

bool codec_present(struct codec *c, bool present)
{
    codec_bool(c, &present);
    return present && codec_ok(c);
}

void codec_text(struct codec *c, char *field, size_t capacity_bytes)
{
    if (c->reading)
        reader_string(&c->r, field, capacity_bytes);
    else if (memchr(field, '\0', capacity_bytes) == NULL)
        codec_refuse(c);
    else
        writer_string(&c->w, field);
}

void codec_site(struct codec *c, site_id *field)
{
    codec_u8(c, field);
    bound_u8(c, field, *field < SITES_MAX);
}

void codec_site_or_none(struct codec *c, site_id *field)
{
    codec_u8(c, field);
    bound_u8(c, field, *field < SITES_MAX || *field == SITE_NONE);
}

void codec_service(struct codec *c, service_id *field)
{
    codec_u8(c, field);
    bound_u8(c, field, *field < SERVICES_MAX);
}

void codec_service_or_none(struct codec *c, service_id *field)
{
    codec_u8(c, field);
    bound_u8(c, field, *field < SERVICES_MAX || *field == SERVICE_NONE);
}

uint32_t codec_enum_value(struct codec *c, uint32_t value, uint32_t count)
{
    ASSERT(count <= 256);
    if (c->reading)
        return reader_enum8(&c->r, count);
    if (value >= count)
        codec_refuse(c);
    writer_u8(&c->w, (uint8_t)value);
    return value;
}

static void codec_member_facts(struct codec *c, struct member *m)
{
    codec_u64(c, &m->id);
    if (m->id == 0)
        codec_refuse(c); /* a free slot is not written */
    codec_text(c, m->name, sizeof(m->name));
    codec_text(c, m->address, sizeof(m->address));
    codec_site(c, &m->site);
    codec_bool(c, &m->witness);
    codec_bool(c, &m->voter);
}

void codec_members(struct codec *c, struct member members[NODES_MAX], bool heard)
{
    uint64_t used = 0;

    for (unsigned i = 0; !c->reading && i < NODES_MAX; i++)
        used |= members[i].id != 0 ? UINT64_C(1) << i : 0;
    used = codec_slots(c, used, NODES_MAX);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        if ((used >> i & 1) == 0)
            continue;
        codec_member_facts(c, &members[i]);
        if (!heard)
            continue;
        codec_bool(c, &members[i].joining);
        codec_bool(c, &members[i].heard);
        codec_u64(c, &members[i].heard_index);
        codec_u8(c, &members[i].version);
    }
}

void codec_sites(struct codec *c, struct site sites[SITES_MAX])
{
    for (unsigned i = 0; i < SITES_MAX; i++)
        codec_text(c, sites[i].name, sizeof(sites[i].name));
}

static void codec_readiness(struct codec *c, struct opinion *o)
{
    uint8_t bits = (o->ready ? 1 : 0) | (o->missed ? 2 : 0);

    codec_mask8(c, &bits, 2);
    if (c->reading) {
        o->ready = (bits & 1) != 0;
        o->missed = (bits & 2) != 0;
    }
}

void codec_opinion(struct codec *c, struct opinion *o)
{
    CODEC_ENUM(c, &o->word, OPINION_WORD_COUNT);
    CODEC_ENUM(c, &o->role, ROLE_COUNT);
    codec_mask8(c, &o->kinds_failed, EVIDENCE_KIND_COUNT);
    codec_mask8(c, &o->kinds_up, EVIDENCE_KIND_COUNT);
    codec_readiness(c, o);
    codec_bool(c, &o->streaming);
    CODEC_ENUM(c, &o->canary, CANARY_COUNT);
    CODEC_ENUM(c, &o->obstacle, OBSTACLE_COUNT);
    codec_u32(c, &o->glass_timeline);
    codec_u32(c, &o->later_timeline);
    codec_u64(c, &o->later_epoch);
}

void codec_enforcement(struct codec *c, struct enforcement *e)
{
    codec_bool(c, &e->enforcing);
    codec_u64(c, &e->instance);
    codec_u64(c, &e->known_index);
    codec_u64(c, &e->machine);
    codec_u32(c, &e->directory);
    codec_u64(c, &e->holding.system);
    codec_u32(c, &e->holding.timeline);
    codec_bool(c, &e->holding.in_recovery);
    codec_u64(c, &e->holding.lsn);
    if (!codec_present(c, e->partner.order != 0))
        return;
    codec_u64(c, &e->partner.order);
    if (e->partner.order == 0)
        codec_refuse(c); /* order 0 is written as "absent" */
    codec_bool(c, &e->partner.required);
    codec_u64(c, &e->partner.confirmed_lsn);
}

void codec_instances(struct codec *c, uint8_t *count, instance_id instances[INSTANCES_MAX])
{
    codec_count(c, count, INSTANCES_MAX);
    for (unsigned i = 0; codec_ok(c) && i < *count; i++)
        codec_u64(c, &instances[i]);
}

void codec_told(struct codec *c, struct told *told)
{
    codec_u64(c, &told->outage);
    codec_u64(c, &told->question);
    codec_time(c, &told->at_ms);
    codec_u32(c, &told->count);
    CODEC_ENUM(c, &told->notice, NOTICE_COUNT);
}

void codec_position(struct codec *c, struct position *p)
{
    codec_bool(c, &p->known);
    codec_u32(c, &p->timeline);
    codec_u64(c, &p->lsn);
    codec_u64(c, &p->replayed_lsn);
    codec_u64(c, &p->guard_lsn);
    codec_bool(c, &p->gap_known);
    codec_u64(c, &p->gap_bytes);
}

/* A number has the width of its member. */
static void codec_number(struct codec *c, size_t size, void *at)
{
    if (size == sizeof(uint8_t))
        codec_u8(c, at);
    else if (size == sizeof(uint16_t))
        codec_u16(c, at);
    else if (size == sizeof(uint32_t))
        codec_u32(c, at);
    else
        codec_u64(c, at);
}

static void codec_word(struct codec *c, const struct field *f, void *at)
{
    uint32_t value = (uint32_t)field_load(f, at), count = 0;

    while (f->words[count] != NULL)
        count++;
    value = codec_enum_value(c, value, count);
    if (c->reading)
        field_store(f, at, value);
}

static void codec_value(struct codec *c, const struct field *f, void *at)
{
    switch (f->type) {
    case FIELD_TEXT:
    case FIELD_TEXTS:
    case FIELD_WITH:
        codec_text(c, at, f->size);
        break;
    case FIELD_BOOL:
        codec_bool(c, at);
        break;
    case FIELD_INT:
    case FIELD_DURATION:
    case FIELD_SIZE:
        codec_number(c, f->size, at);
        break;
    case FIELD_ENUM:
        codec_word(c, f, at);
        break;
    case FIELD_SITE:
        codec_site(c, at);
        break;
    case FIELD_RECORD:
    case FIELD_RECORDS:
        codec_record(c, f->record, at);
        break;
    }
}

void codec_record(struct codec *c, const struct record *record, void *out)
{
    for (size_t i = 0; i < record->field_count + record->derived_count; i++) {
        const struct field *f = &record->fields[i];
        uint8_t one = 1, *count = f->count_max > 0 ? (uint8_t *)out + f->count : &one;

        if (f->since > c->version)
            continue;
        if (f->count_max > 0)
            codec_count(c, count, (unsigned)f->count_max);
        for (size_t j = 0; codec_ok(c) && j < *count; j++)
            codec_value(c, f, (char *)out + f->offset + j * f->size);
    }
}
