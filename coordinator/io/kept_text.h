/* A small text file that follows a buffer in memory, without making the loop wait for the disk. A crash may lose the last change. Used on the loop only. */
#ifndef COORD_IO_KEPT_TEXT_H
#define COORD_IO_KEPT_TEXT_H

#include <limits.h>
#include <stdbool.h>
#include <uv.h>

struct kept_text {
    uv_loop_t *loop;         /* borrowed */
    char *text;              /* borrowed: whole lines, and a NUL */
    const char *event, *fix; /* of the warning that is logged when reads or writes begin to fail */
    char path[PATH_MAX];
    bool unsaved;
    bool writing; /* in the thread pool: the loop lives until it is done, and so must this struct */
    bool failing;
};

/* Fills `text` with the file's complete lines. False if it holds more than those, or cannot be read, which is logged. A file that is not there is empty.
 * Blocks: call it only at the start. */
bool kept_text_load(struct kept_text *kept, size_t capacity_bytes);
/* Writes the file, later, if `text` has `changed` or the last write has failed. */
void kept_text_save(struct kept_text *kept, bool changed);

#endif
