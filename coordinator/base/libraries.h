/* Lists of PostgreSQL's libraries, as in shared_preload_libraries = 'a, "$libdir/b.so"'. A library is known by its name alone, without directory
 * and ".so". */
#ifndef COORD_BASE_LIBRARIES_H
#define COORD_BASE_LIBRARIES_H

#include <stdbool.h>
#include <stddef.h>

/* Does `list` name every library that `wanted` names? If not, `missing` gets the name of the first that it lacks, unless `missing` is NULL. */
bool libraries_include(const char *list, const char *wanted, char *missing, size_t capacity_bytes);

#endif
