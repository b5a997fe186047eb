#include "io/kept_text.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "io/disk_file.h"
#include "io/log.h"

struct copy { /* being written */
    uv_work_t work;
    struct kept_text *kept;
    struct error err;
    char text[];
};

static void say_failure(struct kept_text *kept, const struct error *err)
{
    if (err->status != STATUS_OK && !kept->failing)
        log_event(LOG_LEVEL_WARNING, kept->event, "error=%s fix=%s", err->text, kept->fix);
    kept->failing = err->status != STATUS_OK;
}

bool kept_text_load(struct kept_text *kept, size_t capacity_bytes)
{
    struct error err = ERROR_NONE;
    size_t file_bytes = 0, length;

    if (disk_file_read(kept->path, kept->text, capacity_bytes - 1, &file_bytes, &err) != STATUS_NOT_FOUND)
        say_failure(kept, &err);
    length = strnlen(kept->text, file_bytes);
    while (length > 0 && kept->text[length - 1] != '\n')
        length--;
    kept->text[length] = '\0';
    return !kept->failing && length == file_bytes;
}

static void write_copy(uv_work_t *work)
{
    struct copy *c = work->data;

    (void)disk_file_write(c->kept->path, c->text, strlen(c->text), &c->err); /* nobody changes the path */
}

static void on_written(uv_work_t *work, int status)
{
    struct copy *c = work->data;
    struct kept_text *kept = c->kept;

    ASSERT(status == 0); /* nobody cancels it */
    kept->writing = false;
    say_failure(kept, &c->err);
    free(c);
    if (kept->failing)
        kept->unsaved = true;
    else
        kept_text_save(kept, false);
}

void kept_text_save(struct kept_text *kept, bool changed)
{
    struct copy *c;

    kept->unsaved = kept->unsaved || changed;
    if (kept->writing || !kept->unsaved)
        return;
    c = memory_zeroed(sizeof *c + strlen(kept->text) + 1);
    c->work.data = c;
    c->kept = kept;
    memcpy(c->text, kept->text, strlen(kept->text));
    kept->unsaved = false;
    kept->writing = true;
    ASSERT(uv_queue_work(kept->loop, &c->work, write_copy, on_written) == 0);
}
