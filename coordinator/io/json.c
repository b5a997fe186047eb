/* jansson with our habits: building cannot fail half-way, reading says which key was wrong. */
#include "io/json.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT_MAX_BYTES 1024 /* json_put_format; a longer text is cut */

struct json_t *json_make_object(void)
{
    json_t *object = json_object();
    ASSERT(object != NULL);
    return object;
}

struct json_t *json_make_array(void)
{
    json_t *array = json_array();
    ASSERT(array != NULL);
    return array;
}

/* jansson refuses text that is no UTF-8 (a message of PostgreSQL in another encoding, a cut in the middle of a character): such bytes
 * become '?', because an answer with a mended text is worth more than none. */
static json_t *text_value(const char *text)
{
    json_t *value;
    char *mended;

    if (text == NULL)
        return json_null();
    value = json_string(text);
    if (value != NULL)
        return value;
    mended = memory_text(text);
    text_clean(mended, strlen(mended), true);
    value = json_string(mended);
    free(mended);
    ASSERT(value != NULL);
    return value;
}

void json_put(struct json_t *object, const char *key, struct json_t *child)
{
    ASSERT(json_object_set_new(object, key, child != NULL ? child : json_null()) == 0);
}

void json_put_text(struct json_t *object, const char *key, const char *text)
{
    json_put(object, key, text_value(text));
}

void json_put_format(struct json_t *object, const char *key, const char *format, ...)
{
    char text[FORMAT_MAX_BYTES];
    va_list args;

    va_start(args, format);
    text_set_list(text, sizeof text, format, args);
    va_end(args);
    json_put(object, key, text_value(text));
}

void json_put_int(struct json_t *object, const char *key, int64_t value)
{
    json_t *number = json_integer(value);
    ASSERT(number != NULL);
    json_put(object, key, number);
}

void json_put_bool(struct json_t *object, const char *key, bool value)
{
    json_put(object, key, json_boolean(value));
}

void json_append(struct json_t *array, struct json_t *child)
{
    ASSERT(json_array_append_new(array, child != NULL ? child : json_null()) == 0);
}

void json_append_text(struct json_t *array, const char *text)
{
    json_append(array, text_value(text));
}

static char *print(const struct json_t *value, size_t flags)
{
    char *text = json_dumps(value, flags | JSON_ENCODE_ANY);
    ASSERT(text != NULL);
    return text;
}

char *json_print(const struct json_t *value)
{
    return print(value, JSON_COMPACT);
}

char *json_print_pretty(const struct json_t *value)
{
    return print(value, JSON_INDENT(2));
}

void json_clean(struct json_t *value, bool keep_lines)
{
    const char *key;
    json_t *item;
    size_t i;

    if (json_is_string(value)) {
        size_t length = json_string_length(value);
        char *text = memory_uninitialized(length + 1);
        memcpy(text, json_string_value(value), length + 1);
        text_clean(text, length, keep_lines);
        ASSERT(json_string_setn(value, text, length) == 0);
        free(text);
    }
    json_array_foreach(value, i, item) json_clean(item, keep_lines);
    json_object_foreach(value, key, item) json_clean(item, keep_lines);
}

void json_free(struct json_t *value)
{
    json_decref(value);
}

struct json_t *json_read(const char *bytes, size_t length_bytes, struct error *err)
{
    json_error_t why;
    json_t *value = json_loadb(bytes, length_bytes, JSON_REJECT_DUPLICATES, &why);

    if (value == NULL)
        (void)error_set(err, STATUS_INVALID, "not valid JSON: line %d column %d: %s", why.line, why.column, why.text);
    return value;
}

static enum status wrong_type(const struct field *field, const json_t *value, struct error *err)
{
    static const char *const got[] = {
        [JSON_OBJECT] = "an object", [JSON_ARRAY] = "a list", [JSON_STRING] = "a text", [JSON_INTEGER] = "a number",
        [JSON_REAL] = "a fraction",  [JSON_TRUE] = "true",    [JSON_FALSE] = "false",   [JSON_NULL] = "null",
    };
    char expected[FIELD_EXPECTED_MAX_BYTES];

    field_expected(field, expected, sizeof expected);
    return field_refuse(field, expected, got[json_typeof(value)], err);
}

/* An empty text means that the value was left out: json_to_record() then stores the key's default. */
static enum status store_text(const struct field *field, const json_t *value, char *out, struct error *err)
{
    const char *text = json_string_value(value);

    if (text == NULL)
        return wrong_type(field, value, err);
    if (json_string_length(value) != strlen(text))
        return error_set(err, STATUS_INVALID, "key '%s': the text holds a NUL character", field->key);
    if (text[0] != '\0' || field->required)
        return field_put_text(field, text, out, err);
    memset(out, 0, field->size);
    return STATUS_OK;
}

static enum status store_texts(const struct field *field, const json_t *value, char *out, struct error *err)
{
    size_t count = json_array_size(value);

    if (!json_is_array(value))
        return wrong_type(field, value, err);
    if (count > field->count_max)
        return error_set(err, STATUS_INVALID, "key '%s': %zu items; at most %zu", field->key, count, field->count_max);
    for (size_t i = 0; i < count; i++)
        if (store_text(field, json_array_get(value, i), out + field->offset + i * field->size, err) != STATUS_OK)
            return STATUS_INVALID;
    out[field->count] = (char)count;
    return STATUS_OK;
}

static enum status store(const struct field *field, const json_t *value, char *out, struct error *err)
{
    char written[FIELD_VALUE_MAX_BYTES];

    if (field->type == FIELD_TEXT)
        return store_text(field, value, out + field->offset, err);
    if (field->type == FIELD_TEXTS)
        return store_texts(field, value, out, err);
    if (field->type == FIELD_BOOL && json_is_boolean(value)) {
        field_store(field, out + field->offset, json_is_true(value));
        return STATUS_OK;
    }
    if (json_is_string(value) &&
        (field->type == FIELD_DURATION || field->type == FIELD_SIZE || field->type == FIELD_ENUM))
        return field_put_written(field, json_string_value(value), out + field->offset, err);
    if (field->type == FIELD_BOOL || field->type == FIELD_ENUM || !json_is_integer(value))
        return wrong_type(field, value, err);
    (void)snprintf(written, sizeof written, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    return field_put_number(field, json_integer_value(value), written, out + field->offset, err);
}

enum status json_to_record(const struct json_t *object, const struct record *record, void *out, struct error *err)
{
    const char *key;
    json_t *value;

    if (!json_is_object(object))
        return error_set(err, STATUS_INVALID, "expected a JSON object");
    json_object_foreach((json_t *)object, key, value)
    {
        const struct field *field = record_field(record, key);

        if (field == NULL)
            return error_set(err, STATUS_INVALID, "unknown key '%s'", TEXT_SHORT(key, 60));
        if (store(field, value, out, err) != STATUS_OK)
            return STATUS_INVALID;
    }
    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *field = &record->fields[i];

        value = json_object_get(object, field->key);
        if (value != NULL && (!json_is_string(value) || json_string_length(value) > 0))
            continue;
        if (field->required)
            return error_set(err, STATUS_INVALID, "missing key '%s'", field->key);
        if (field->fallback != NULL &&
            field_put_written(field, field->fallback, (char *)out + field->offset, err) != STATUS_OK)
            return STATUS_INVALID;
    }
    return STATUS_OK;
}

const struct json_t *json_look(const struct json_t *object, const char *key)
{
    return json_object_get(object, key);
}

const char *json_look_text(const struct json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

int64_t json_look_int(const struct json_t *object, const char *key, int64_t otherwise)
{
    const json_t *value = json_object_get(object, key);
    return json_is_integer(value) ? json_integer_value(value) : otherwise;
}

bool json_look_bool(const struct json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

bool json_look_null(const struct json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return value == NULL || json_is_null(value);
}

size_t json_item_count(const struct json_t *array)
{
    return json_array_size(array);
}

const struct json_t *json_item(const struct json_t *array, size_t index)
{
    return json_array_get(array, index);
}

const char *json_item_text(const struct json_t *array, size_t index)
{
    return json_string_value(json_array_get(array, index));
}
