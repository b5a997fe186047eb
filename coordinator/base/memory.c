#include "base/memory.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

static void *or_abort(void *memory)
{
    if (memory == NULL)
        check_failed("there is memory left", __FILE__, __LINE__);
    return memory;
}

void *memory_zeroed(size_t size_bytes)
{
    return or_abort(calloc(1, size_bytes));
}

void *memory_uninitialized(size_t size_bytes)
{
    return or_abort(malloc(size_bytes));
}

void *memory_resized(void *memory, size_t size_bytes)
{
    return or_abort(realloc(memory, size_bytes));
}

char *memory_text(const char *text)
{
    return or_abort(strdup(text));
}
