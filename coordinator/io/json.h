/* JSON by jansson, which stays behind this header. Build: make, put, print; building never fails (text that is no UTF-8 is mended,
 * memory that is missing ends the process). Read: strict, with an error text that names the key. */
#ifndef COORD_IO_JSON_H
#define COORD_IO_JSON_H

#include "base/field.h"
#include "base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct json_t; /* jansson's own type */

/* Build. `json_put` and `json_append` take the child. NULL text or child is null. */
struct json_t *json_make_object(void);
struct json_t *json_make_array(void);
void json_put(struct json_t *object, const char *key, struct json_t *child);
void json_put_text(struct json_t *object, const char *key, const char *text);
void json_put_format(struct json_t *object, const char *key, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void json_put_int(struct json_t *object, const char *key, int64_t value);
void json_put_bool(struct json_t *object, const char *key, bool value);
void json_append(struct json_t *array, struct json_t *child);
void json_append_text(struct json_t *array, const char *text);

/* Gives: free() it. One line, without a newline, or indented by two. Keys keep the order in which they were put. */
char *json_print(const struct json_t *value);
char *json_print_pretty(const struct json_t *value);
/* Applies text_clean() to every string in `value`. Call it before showing what a node or a program sent. */
void json_clean(struct json_t *value, bool keep_lines);
void json_free(struct json_t *value); /* and everything put into it; NULL is fine */

/* Read. Duplicate keys, bad UTF-8, trailing bytes and nesting beyond reason are refused: NULL, `err` says where. Free with json_free. */
struct json_t *json_read(const char *bytes, size_t length_bytes, struct error *err);

/* Stores the keys of `object` into `out`, by its table; a missing, unknown or wrong one is STATUS_INVALID with its name. Keys that are absent
 * leave `out` as it was. Only texts, lists of them, numbers (durations in milliseconds) and bools are read: requests hold nothing else. */
enum status json_to_record(const struct json_t *object, const struct record *record, void *out, struct error *err);

/* Look, for answers whose shape is known. A value that is absent or of another type gives NULL, `otherwise`, false or 0. Results are borrowed. */
const struct json_t *json_look(const struct json_t *object, const char *key);
const char *json_look_text(const struct json_t *object, const char *key);
int64_t json_look_int(const struct json_t *object, const char *key, int64_t otherwise);
bool json_look_bool(const struct json_t *object, const char *key);
bool json_look_null(const struct json_t *object, const char *key); /* absent or null */
size_t json_item_count(const struct json_t *array);
const struct json_t *json_item(const struct json_t *array, size_t index);
const char *json_item_text(const struct json_t *array, size_t index);

#endif
