/* Describes a struct as a table with one row for each member. Reading files and requests, printing, comparing, the encoding in the log and the
 * reference pages all walk the same rows, so a new member needs only its row.
 * Decides how a value is written and which values are valid. Knows nothing of file formats or positions in a file. */
#ifndef COORD_BASE_FIELD_H
#define COORD_BASE_FIELD_H

#include "base/ids.h"
#include "base/shape.h"
#include "base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FIELD_VALUE_MAX_BYTES 96 /* room for a number or a range as text */
#define FIELD_EXPECTED_MAX_BYTES 200

enum field_type {
    FIELD_TEXT,     /* char[size] */
    FIELD_BOOL,     /* bool: true | false */
    FIELD_INT,      /* int32_t, int64_t, uint32_t, uint64_t or smaller, by size */
    FIELD_DURATION, /* the same, in milliseconds: 300ms, 2s, 5m, 1h */
    FIELD_SIZE,     /* the same, in bytes: 4096, 64KiB, 64MiB, 2GiB */
    FIELD_ENUM,     /* an enum whose values are the positions in `words` (size 1, 2 or 4) */
    FIELD_SITE,     /* site_id, written as the site's name */
    FIELD_TEXTS,    /* list of text: char[count_max][size] */
    FIELD_RECORD,   /* a struct described by `record`; all zero when it may be absent and is */
    FIELD_RECORDS,  /* list of such structs: struct[count_max]; the first member of each is its name */
    FIELD_WITH,     /* char[size]: a mapping as JSON; the text member at `count` names the record that it must fit */
};

struct record;

struct field {
    const char *key;
    enum field_type type;
    bool required;

    /* Where the member is. */
    size_t offset, size;     /* size: of one value */
    size_t count_max, count; /* lists: how many fit, and the offset of the uint8_t that holds their number */
    uint8_t since;           /* the cluster version that added the key (core/version.h) */

    /* Which values are valid. */
    int64_t min, max;          /* numbers: both included; both 0: any that fits, none below zero. Lists: at least min */
    uint32_t scale;            /* FIELD_INT: what is stored for each one that is written; 0: one */
    const char *const *words;  /* FIELD_ENUM; ends with NULL */
    const struct shape *shape; /* texts; NULL: any */
    const struct record *record;
    bool known_above; /* another row has the same record, and the reference lists it there */

    /* The value when the key is absent. */
    const char *fallback;          /* as it would be written; NULL: what was there before */
    void (*prepare)(void *around); /* called before the key is read, for defaults from earlier rows */

    /* For people. */
    const char *unit;    /* of FIELD_INT: "seconds" */
    const char *hint;    /* what to write instead; appended to a refusal */
    const char *example; /* for the sample, where there is no fallback; of a record: not NULL writes it out */
    const char *help;    /* one sentence for the reference, in full */
};

struct record {
    const char *name; /* "services", for messages */
    const struct field *fields;
    size_t field_count;
    /* So many more rows follow those. Their members are derived from the keys: the log holds them, and no file or page does. */
    size_t derived_count;
    /* Rules between members, where there are some: OK, or INVALID with the reason. */
    enum status (*sound)(const void *at, struct error *err);
};

/* Files name sites, and structs hold their numbers. A walk over a record with sites needs this mapping, and the records that a FIELD_WITH may choose
 * from. */
struct site_names {
    site_id (*number)(void *ctx, const char *name); /* SITE_NONE: there is no such site */
    const char *(*name)(void *ctx, site_id site);
    void *ctx;
    const struct record *const *choices; /* by their names; NULL at the end */
};

/* The rows: FIELD(service_config, tier, "tier", INT, .max = 9, .help = "..."). A list has a counter beside it. (A
 * counter that is no uint8_t ends the compilation: it would be a division by zero.) */
#define FIELD_SIZE_OF(type, member) sizeof(((struct type *)0)->member)
/* Versions of clang-format disagree about braces in a macro. */
/* clang-format off */
#define FIELD(type_, member, key_, kind, ...)                                                                          \
    {                                                                                                                  \
        .key = (key_), .type = FIELD_##kind, .offset = offsetof(struct type_, member),                                 \
        .size = FIELD_SIZE_OF(type_, member), __VA_ARGS__                                                              \
    }
#define FIELD_LIST(type_, member, counter, key_, kind, ...)                                                            \
    {                                                                                                                  \
        .key = (key_), .type = FIELD_##kind, .offset = offsetof(struct type_, member),                                 \
        .size = FIELD_SIZE_OF(type_, member[0]),                                                                       \
        .count_max = FIELD_SIZE_OF(type_, member) / FIELD_SIZE_OF(type_, member[0]),                                   \
        .count = offsetof(struct type_, counter) / (FIELD_SIZE_OF(type_, counter) == 1), __VA_ARGS__                   \
    }
#define FIELD_CHOICE(type_, member, chooser, key_, ...)                                                                \
    {                                                                                                                  \
        .key = (key_), .type = FIELD_WITH, .offset = offsetof(struct type_, member),                                   \
        .size = FIELD_SIZE_OF(type_, member), .count = offsetof(struct type_, chooser), __VA_ARGS__                    \
    }
#define RECORD(name_, rows) { .name = (name_), .fields = (rows), .field_count = sizeof(rows) / sizeof(rows)[0] }
/* clang-format on */

/* True and *out for a whole decimal number, duration or size of the field's type; false when it is not one (or overflows int64). */
bool field_number(enum field_type type, const char *text, int64_t *out);

/* "2s", "1500ms", "64MiB", "true", "auto": the shortest exact way to write a number, enumerator or bool. */
void field_print(const struct field *field, int64_t value, char out[FIELD_VALUE_MAX_BYTES]);

/* Stores into the field's storage, and reads it back. The number is in the field's range. */
void field_store(const struct field *field, void *at, int64_t value);
int64_t field_load(const struct field *field, const void *at);

/* Each stores the value if the row allows it. Otherwise STATUS_INVALID, with the key, what was expected and what to write instead. `written` is the
 * number as the input had it. */
enum status field_put_text(const struct field *field, const char *text, void *at, struct error *err);
enum status field_put_number(const struct field *field, int64_t value, const char *written, void *at,
                             struct error *err);
/* The same for any single value, given as a file would write it: "5m", "true", "auto". */
enum status field_put_written(const struct field *field, const char *text, void *at, struct error *err);
/* Gives each single value that has a fallback that value. */
void record_put_defaults(const struct record *record, void *at);
/* Compares member by member, ignoring padding and the bytes after the end of a text. */
bool record_equal(const struct record *record, const void *a, const void *b);
/* A record of single values and lists of text as one line of JSON, every number written out. `out` must have room for six times its texts. */
void record_write(const struct record *record, const void *at, char *out, size_t capacity_bytes);
/* STATUS_INVALID: "key 'port': expected a whole number, got a list". */
enum status field_refuse(const struct field *field, const char *expected, const char *got, struct error *err);

const struct field *record_field(const struct record *record, const char *key); /* NULL: it has no such key */
/* Checks a struct that was decoded from bytes. Returns the first row whose value field_put_text or field_put_number would have refused, or NULL when
 * all are valid. 0 and "" count as absent. */
const struct field *record_wrong(const struct record *record, const void *at);

/* "a duration (300ms, 2s, 5m, 1h)", "one of metro, region, cautious": what was expected, for messages and reference. */
void field_expected(const struct field *field, char *out, size_t capacity_bytes);

#endif
