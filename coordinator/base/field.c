/* A value is a decimal number and, for durations and sizes, one unit. Fractions, signs with a plus, hexadecimal and separators are
 * refused: a file that two people read differently is worse than one that is refused. */
#include "base/field.h"

#include "base/check.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct unit {
    const char *suffix;
    int64_t factor;
};

/* Largest first, so that printing takes the first that divides. */
static const struct unit durations[] = { { "h", 3600000 }, { "m", 60000 }, { "s", 1000 }, { "ms", 1 } };
static const struct unit sizes[] = {
    { "GiB", 1024 * 1024 * 1024 }, { "MiB", 1024 * 1024 }, { "KiB", 1024 }, { "", 1 }
};
#define UNIT_COUNT 4
#define SHOWN_MAX 60 /* bytes of a wrong text that a message repeats */

static const struct unit *units_of(enum field_type type)
{
    if (type == FIELD_DURATION)
        return durations;
    return type == FIELD_SIZE ? sizes : NULL;
}

bool field_number(enum field_type type, const char *text, int64_t *out)
{
    const struct unit *units = units_of(type);
    bool negative = *text == '-' && units == NULL;
    int64_t value = 0;
    const char *p = text + (negative ? 1 : 0);

    if (*p < '0' || *p > '9' || (*p == '0' && p[1] >= '0' && p[1] <= '9'))
        return false; /* no leading zero: some read it as octal */
    for (; *p >= '0' && *p <= '9'; p++)
        if (__builtin_mul_overflow(value, 10, &value) || __builtin_add_overflow(value, *p - '0', &value))
            return false;
    if (units == NULL) {
        *out = negative ? -value : value;
        return *p == '\0';
    }
    if (value == 0 && *p == '\0') {
        *out = 0;
        return true;
    }
    for (unsigned i = 0; i < UNIT_COUNT; i++)
        if (strcmp(p, units[i].suffix) == 0)
            return !__builtin_mul_overflow(value, units[i].factor, out);
    return false;
}

void field_print(const struct field *field, int64_t value, char out[FIELD_VALUE_MAX_BYTES])
{
    const struct unit *units = units_of(field->type);

    if (field->type == FIELD_BOOL) {
        (void)snprintf(out, FIELD_VALUE_MAX_BYTES, "%s", value != 0 ? "true" : "false");
    } else if (field->type == FIELD_ENUM) {
        (void)snprintf(out, FIELD_VALUE_MAX_BYTES, "%.*s", FIELD_VALUE_MAX_BYTES - 1, field->words[value]);
    } else if (units == NULL) {
        (void)snprintf(out, FIELD_VALUE_MAX_BYTES, "%" PRId64, value);
    } else {
        unsigned i = 0;
        if (value == 0 && field->type == FIELD_DURATION)
            i = 2; /* "0s" */
        else if (value == 0)
            i = UNIT_COUNT - 1;
        else
            while (value % units[i].factor != 0)
                i++;
        (void)snprintf(out, FIELD_VALUE_MAX_BYTES, "%" PRId64 "%s", value / units[i].factor, units[i].suffix);
    }
}

/* The range of a number: min..max of its row, or else what its storage holds. */
static void field_range(const struct field *field, int64_t *min, int64_t *max)
{
    if (field->min != 0 || field->max != 0) {
        *min = field->min;
        *max = field->max;
        return;
    }
    /* Without a range of its own: no negative numbers, and what the storage holds whether it is signed or not. */
    *min = 0;
    *max = field->size >= 8 ? INT64_MAX : ((int64_t)1 << (8 * field->size - 1)) - 1;
}

void field_store(const struct field *field, void *at, int64_t value)
{
    ASSERT(field->size == 1 || field->size == 2 || field->size == 4 || field->size == 8);
    value *= field->scale != 0 ? field->scale : 1;
    if (field->type == FIELD_BOOL) {
        ASSERT(field->size == sizeof(bool));
        value = value != 0;
    }
    switch (field->size) { /* two's complement: the same bytes whether the storage is signed or not */
    case 1:
        memcpy(at, &(uint8_t){ (uint8_t)value }, 1);
        break;
    case 2:
        memcpy(at, &(uint16_t){ (uint16_t)value }, 2);
        break;
    case 4:
        memcpy(at, &(uint32_t){ (uint32_t)value }, 4);
        break;
    default:
        memcpy(at, &value, 8);
        break;
    }
}

int64_t field_load(const struct field *field, const void *at)
{
    int64_t min, max, value = 0;
    uint8_t u8;
    uint16_t u16;
    uint32_t u32;

    field_range(field, &min, &max);
    switch (field->size) {
    case 1:
        memcpy(&u8, at, 1);
        value = min < 0 ? (int64_t)(int8_t)u8 : (int64_t)u8;
        break;
    case 2:
        memcpy(&u16, at, 2);
        value = min < 0 ? (int64_t)(int16_t)u16 : (int64_t)u16;
        break;
    case 4:
        memcpy(&u32, at, 4);
        value = min < 0 ? (int64_t)(int32_t)u32 : (int64_t)u32;
        break;
    default:
        memcpy(&value, at, sizeof value);
        break;
    }
    return field->scale != 0 ? value / field->scale : value;
}

void field_expected(const struct field *field, char *out, size_t capacity_bytes)
{
    static const char *const by_type[] = {
        [FIELD_TEXT] = "text",
        [FIELD_BOOL] = "true or false",
        [FIELD_INT] = "a whole number",
        [FIELD_DURATION] = "a duration (300ms, 2s, 5m, 1h)",
        [FIELD_SIZE] = "a size (4096, 64KiB, 64MiB, 2GiB)",
        [FIELD_ENUM] = "one of ",
        [FIELD_SITE] = "text",
        [FIELD_TEXTS] = "a list of texts",
        [FIELD_RECORD] = "a mapping (key: value)",
        [FIELD_RECORDS] = "a list of mappings (each begins with '- ')",
        [FIELD_WITH] = "a mapping (key: value)",
    };

    if (field->shape != NULL)
        text_set(out, capacity_bytes, "%s%s", field->type == FIELD_TEXTS ? "a list, each " : "",
                 field->shape->expected);
    else
        text_set(out, capacity_bytes, "%s", by_type[field->type]);
    if (field->type == FIELD_INT && field->unit != NULL)
        text_add(out, capacity_bytes, " of %s", field->unit);
    for (unsigned i = 0; field->type == FIELD_ENUM && field->words[i] != NULL; i++)
        text_add(out, capacity_bytes, "%s%s", i > 0 ? ", " : "", field->words[i]);
}

enum status field_refuse(const struct field *field, const char *expected, const char *got, struct error *err)
{
    return error_set(err, STATUS_INVALID, "key '%s': expected %s, got %s%s%s", field->key, expected, got,
                     field->hint != NULL ? "; " : "", field->hint != NULL ? field->hint : "");
}

enum status field_put_text(const struct field *field, const char *text, void *at, struct error *err)
{
    const struct shape any = { NULL, "text" }, *shape = field->shape != NULL ? field->shape : &any;
    char got[SHOWN_MAX + 3];

    (void)snprintf(got, sizeof got, "'%.*s'", SHOWN_MAX, text);
    if (text[0] == '\0' && field->min >= 0)
        return field_refuse(field, shape->expected, "an empty text", err);
    if (text[0] != '\0' && shape->holds != NULL && !shape->holds(text))
        return field_refuse(field, shape->expected, shape_hides(shape) ? "another text" : got, err);
    if (strlen(text) >= field->size)
        return error_set(err, STATUS_INVALID, "key '%s': %zu bytes long; at most %zu", field->key, strlen(text),
                         field->size - 1);
    text_set(at, field->size, "%s", text); /* zeroes the rest: equal texts are equal bytes */
    return STATUS_OK;
}

enum status field_put_number(const struct field *field, int64_t value, const char *written, void *at, struct error *err)
{
    char low[FIELD_VALUE_MAX_BYTES], high[FIELD_VALUE_MAX_BYTES];
    int64_t min, max;

    field_range(field, &min, &max);
    if (value < min || value > max) {
        field_print(field, min, low);
        field_print(field, max, high);
        return error_set(err, STATUS_INVALID, "key '%s': %s is out of range; expected %s to %s%s%s", field->key,
                         TEXT_SHORT(written, 40), low, high, field->unit != NULL ? " " : "",
                         field->unit != NULL ? field->unit : "");
    }
    field_store(field, at, value);
    return STATUS_OK;
}

static enum status put_word(const struct field *field, const char *text, void *at, struct error *err)
{
    char expected[FIELD_EXPECTED_MAX_BYTES], got[SHOWN_MAX + 3];
    int64_t value = 0;

    if (field->type == FIELD_BOOL && (strcmp(text, "true") == 0 || strcmp(text, "false") == 0)) {
        field_store(field, at, text[0] == 't');
        return STATUS_OK;
    }
    while (field->type == FIELD_ENUM && field->words[value] != NULL && strcmp(field->words[value], text) != 0)
        value++;
    if (field->type == FIELD_ENUM && field->words[value] != NULL) {
        field_store(field, at, value);
        return STATUS_OK;
    }
    field_expected(field, expected, sizeof expected);
    (void)snprintf(got, sizeof got, "'%.*s'", SHOWN_MAX, text);
    return field_refuse(field, expected, got, err);
}

enum status field_put_written(const struct field *field, const char *text, void *at, struct error *err)
{
    int64_t value;

    if (field->type == FIELD_TEXT || field->type == FIELD_TEXTS)
        return field_put_text(field, text, at, err);
    if ((field->type == FIELD_INT || field->type == FIELD_DURATION || field->type == FIELD_SIZE) &&
        field_number(field->type, text, &value))
        return field_put_number(field, value, text, at, err);
    return put_word(field, text, at, err);
}

const struct field *record_field(const struct record *record, const char *key)
{
    for (size_t i = 0; i < record->field_count; i++)
        if (strcmp(record->fields[i].key, key) == 0)
            return &record->fields[i];
    return NULL;
}

static const struct field *value_wrong(const struct field *field, const void *at)
{
    const char *text = at;
    int64_t min, max, value;

    switch (field->type) {
    case FIELD_TEXT:
    case FIELD_TEXTS:
        return text[0] == '\0' || field->shape == NULL || field->shape->holds(text) ? NULL : field;
    case FIELD_INT:
    case FIELD_DURATION:
    case FIELD_SIZE:
        value = field_load(field, at);
        field_range(field, &min, &max);
        return value == 0 || (value >= min && value <= max) ? NULL : field;
    case FIELD_RECORD:
    case FIELD_RECORDS:
        return record_wrong(field->record, at);
    case FIELD_WITH: /* it is printed into files as it is, and record_write() escapes line ends */
        return strpbrk(text, "\n\r") == NULL ? NULL : field;
    case FIELD_BOOL:
    case FIELD_ENUM:
    case FIELD_SITE:
        break;
    }
    return NULL; /* the decoder accepts only valid values of these types */
}

const struct field *record_wrong(const struct record *record, const void *at)
{
    const struct field *wrong = NULL;

    for (size_t i = 0; i < record->field_count && wrong == NULL; i++) {
        const struct field *f = &record->fields[i];
        size_t count = f->count_max > 0 ? *((const uint8_t *)at + f->count) : 1;

        for (size_t j = 0; j < count && wrong == NULL; j++)
            wrong = value_wrong(f, (const char *)at + f->offset + j * f->size);
    }
    return wrong;
}

static bool value_equal(const struct field *field, const char *a, const char *b)
{
    if (field->record != NULL)
        return record_equal(field->record, a, b);
    if (field->type == FIELD_TEXT || field->type == FIELD_TEXTS || field->type == FIELD_WITH)
        return strcmp(a, b) == 0;
    return memcmp(a, b, field->size) == 0;
}

bool record_equal(const struct record *record, const void *a, const void *b)
{
    const char *left = a, *right = b;

    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *f = &record->fields[i];
        uint8_t count = f->count_max > 0 ? (uint8_t)left[f->count] : 1;

        if (f->count_max > 0 && left[f->count] != right[f->count])
            return false;
        for (size_t j = 0; j < count; j++)
            if (!value_equal(f, left + f->offset + j * f->size, right + f->offset + j * f->size))
                return false;
    }
    return true;
}

static size_t write_value(const struct field *field, const char *at, uint8_t count, char *out, size_t used,
                          size_t capacity_bytes)
{
    char text[FIELD_VALUE_MAX_BYTES];

    if (field->type == FIELD_TEXT)
        return text_quote(out, used, capacity_bytes, at);
    if (field->type == FIELD_TEXTS) {
        for (unsigned i = 0; i < count; i++) {
            out[used++] = i == 0 ? '[' : ',';
            used = text_quote(out, used, capacity_bytes - 1, at + i * field->size);
        }
        out[used++] = ']';
        return used;
    }
    ASSERT(field->type != FIELD_RECORD && field->type != FIELD_RECORDS && field->type != FIELD_WITH);
    field_print(field, field_load(field, at), text);
    if (field->type != FIELD_INT && field->type != FIELD_BOOL)
        return text_quote(out, used, capacity_bytes, text);
    return used + (size_t)snprintf(out + used, capacity_bytes - used, "%s", text);
}

/* True for the value that an absent key reads as. */
static bool is_empty(const struct field *field, const char *at, uint8_t count)
{
    if (field->type == FIELD_TEXT)
        return at[0] == '\0';
    return field->type == FIELD_TEXTS ? count == 0 : field->min > 0 && field_load(field, at) == 0;
}

void record_write(const struct record *record, const void *at, char *out, size_t capacity_bytes)
{
    const char *bytes = at;
    size_t used = 0;

    out[used++] = '{';
    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *field = &record->fields[i];
        uint8_t count = field->type == FIELD_TEXTS ? (uint8_t)bytes[field->count] : 0;

        if (is_empty(field, bytes + field->offset, count))
            continue;
        if (used > 1)
            used += (size_t)snprintf(out + used, capacity_bytes - used, ", ");
        used = text_quote(out, used, capacity_bytes, field->key);
        used += (size_t)snprintf(out + used, capacity_bytes - used, ": ");
        used = write_value(field, bytes + field->offset, count, out, used, capacity_bytes - 1);
    }
    out[used++] = '}';
    out[used] = '\0';
}

void record_put_defaults(const struct record *record, void *at)
{
    for (const struct field *f = record->fields; f < record->fields + record->field_count; f++)
        if (f->fallback != NULL)
            ASSERT(field_put_written(f, f->fallback, (char *)at + f->offset, NULL) == STATUS_OK);
}
