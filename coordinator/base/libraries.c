#include "base/libraries.h"

#include <string.h>

#include "base/text.h"

struct library {
    const char *name; /* points into its list, so it is not terminated */
    size_t length;
};

/* Reads the next library, and moves `*list` behind it. False at the end of the list. */
static bool next_library(const char **list, struct library *out)
{
    static const char separators[] = ", \t\r\n\"'";
    const char *path = *list + strspn(*list, separators);
    const char *end = path + strcspn(path, separators);

    out->name = end;
    while (out->name > path && out->name[-1] != '/')
        out->name--;
    out->length = (size_t)(end - out->name);
    if (out->length > 3 && strncmp(end - 3, ".so", 3) == 0)
        out->length -= 3;
    *list = end;
    return end > path;
}

static bool has(const char *list, const struct library *wanted)
{
    struct library found;

    while (next_library(&list, &found))
        if (found.length == wanted->length && strncmp(found.name, wanted->name, found.length) == 0)
            return true;
    return false;
}

bool libraries_include(const char *list, const char *wanted, char *missing, size_t capacity_bytes)
{
    struct library library;

    while (next_library(&wanted, &library)) {
        if (has(list, &library))
            continue;
        if (missing != NULL)
            text_set(missing, capacity_bytes, "%.*s", (int)library.length, library.name);
        return false;
    }
    return true;
}
