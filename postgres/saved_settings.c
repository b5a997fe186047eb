#include "postgres/saved_settings.h"

#include <string.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "io/disk_file.h"

#define SAVED_MAGIC 0x53455602u /* "SEV", version 2 */
#define FILE_MAX (sizeof(struct saved_settings) + 32)

enum status saved_settings_write(const char *path, const struct saved_settings *saved, struct error *err)
{
    uint8_t buffer[FILE_MAX];
    struct writer w;

    writer_init(&w, buffer, sizeof buffer);
    writer_u32(&w, SAVED_MAGIC);
    writer_string(&w, saved->primary_conninfo);
    writer_string(&w, saved->retry_interval);
    writer_bool(&w, saved->conninfo_altered);
    writer_bool(&w, saved->interval_altered);
    writer_string(&w, saved->primary);
    writer_u32(&w, crc32c(0, buffer, w.used));
    if (!writer_ok(&w))
        return error_set(err, STATUS_INVALID, "the settings to save are too long");
    return disk_file_write(path, buffer, w.used, err);
}

enum status saved_settings_read(const char *path, struct saved_settings *saved, struct error *err)
{
    uint8_t buffer[FILE_MAX];
    struct reader r;
    size_t length;
    uint32_t magic, sum;
    enum status status = disk_file_read(path, buffer, sizeof buffer, &length, err);

    memset(saved, 0, sizeof *saved);
    if (status == STATUS_NOT_FOUND)
        return error_set(err, STATUS_NOT_FOUND, "nothing is saved in %s", path);
    if (status != STATUS_OK)
        return status;
    reader_init(&r, buffer, length);
    magic = reader_u32(&r);
    reader_string(&r, saved->primary_conninfo, sizeof saved->primary_conninfo);
    reader_string(&r, saved->retry_interval, sizeof saved->retry_interval);
    saved->conninfo_altered = reader_bool(&r);
    saved->interval_altered = reader_bool(&r);
    reader_string(&r, saved->primary, sizeof saved->primary);
    sum = crc32c(0, buffer, r.used);
    if (magic != SAVED_MAGIC || reader_u32(&r) != sum || !reader_done(&r))
        return error_set(err, STATUS_CORRUPT, "%s is damaged: set primary_conninfo by hand, and remove that file",
                         path);
    return STATUS_OK;
}
