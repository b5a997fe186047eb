/* Reads YAML into a caller's struct, by tables. Checks the type of each value and reports all mistakes of a file in one run, each as
 *     node.yaml:9:5: error: unknown key 'prot'; did you mean 'port'?
 * with the source line and a caret. The caller checks the rules between values, and adds its own mistakes with yaml_error. Quoted numbers, duplicate
 * keys, aliases and tags are refused. */
#ifndef COORD_IO_YAML_H
#define COORD_IO_YAML_H

#include "base/field.h"
#include "base/status.h"

#include <stdbool.h>
#include <stddef.h>

/* One file: 250 services like examples/finaiflow take 3 MiB, every number written out. As a JSON text it must fit HTTP_BODY_MAX_BYTES. */
#define YAML_BYTES_MAX (4 * 1024 * 1024)
#define YAML_ERRORS_MAX 50         /* reported; the rest is counted */
#define WITH_RECORD_MAX_BYTES 2048 /* the largest struct that a FIELD_WITH may describe */

struct yaml_error {
    int line, column; /* from 1; 0: the file as a whole */
    char text[ERROR_TEXT_MAX];
};

struct yaml; /* one parsed file and its mistakes */

/* These borrow their arguments for the call, and never return NULL: any problem, even an unreadable file, is a mistake in the result. Always call
 * yaml_destroy. */
struct yaml *yaml_from_file(const char *path);
struct yaml *yaml_from_bytes(const char *name, const char *bytes, size_t length_bytes);
void yaml_destroy(struct yaml *y);

/* Stores what the file says, and the fallbacks of what it does not say, into `out` (which the caller has zeroed). True when
 * nothing was wrong so far; with a mistake `out` is only partly filled. `sites` is borrowed, and NULL for a record without sites. */
bool yaml_walk(struct yaml *y, const struct record *record, const struct site_names *sites, void *out);

/* True when the root mapping has this key: to recognise which kind of file this is. */
bool yaml_has_key(const struct yaml *y, const char *key);

/* Adds a mistake that the caller found. `member` points into the struct that yaml_walk filled; the mistake is shown where
 * that member was written, or else at the nearest mapping around it. NULL: at the beginning of the file. */
void yaml_error(struct yaml *y, const void *member, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* All mistakes, in the order of the file. */
size_t yaml_error_count(const struct yaml *y);
const struct yaml_error *yaml_error_at(const struct yaml *y, size_t index);
const char *yaml_name(const struct yaml *y);

/* Everything wrong as text for a terminal: one message, source line and caret after the other; "" when nothing is. Gives: free() it. */
char *yaml_report(const struct yaml *y);

/* STATUS_OK, or STATUS_INVALID with the first mistake and the number of others. */
enum status yaml_result(const struct yaml *y, struct error *err);

#endif
