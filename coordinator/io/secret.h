/* Reads the secret that a reference names: `file:/absolute/path` (its first line; only its owner may be able to read the file) or `env:NAME`. The
 * configuration and the log hold only references. The caller wipes the secret after use. */
#ifndef COORD_IO_SECRET_H
#define COORD_IO_SECRET_H

#include "base/status.h"

#include <stddef.h>

/* STATUS_OK and a NUL-terminated `out`; INVALID (no reference, empty, too long), NOT_FOUND, REFUSED (others may read the file). The error
 * names the reference and the fix. Reads a small local file: not for a path on a network file system. */
enum status secret_read(const char *reference, char *out, size_t capacity_bytes, struct error *err);
/* The same, but `out` gets every line, and may be empty. */
enum status secret_read_lines(const char *reference, char *out, size_t capacity_bytes, struct error *err);

#endif
