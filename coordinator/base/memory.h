/* Memory for what a program cannot do without. None of these returns NULL: a node without memory is of no use, so it aborts, and its peers go on without it.
 * Where a peer chooses the size or the number, call malloc() and refuse the peer instead. Release with free(). Any thread. Not for core/. */
#ifndef COORD_BASE_MEMORY_H
#define COORD_BASE_MEMORY_H

#include <stddef.h>

void *memory_zeroed(size_t size_bytes);
/* For large buffers: pages that are never written cost nothing. */
void *memory_uninitialized(size_t size_bytes);
/* As realloc(); `size_bytes` is above zero. */
void *memory_resized(void *memory, size_t size_bytes);
/* A copy of `text`. */
char *memory_text(const char *text);

#endif
