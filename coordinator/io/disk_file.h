/* Small files, each read and written whole. A write is on the disk when the function returns; after a crash the file has either its old or its new
 * content. These functions block: call them at a program's start or in the thread pool. */
#ifndef COORD_IO_DISK_FILE_H
#define COORD_IO_DISK_FILE_H

#include "base/status.h"

#include <stdbool.h>
#include <sys/stat.h>

/* Reads at most `capacity` bytes; pass one more than the file may have, to notice a longer one. NOT_FOUND, FAILED. */
enum status disk_file_read(const char *path, void *out, size_t capacity, size_t *length, struct error *err);
/* Creates or replaces the file, readable by its owner alone. */
enum status disk_file_write(const char *path, const void *bytes, size_t length, struct error *err);
/* The same, and the file has this modification time, in seconds since 1970, as soon as it has its name. 0: now. */
enum status disk_file_write_dated(const char *path, const void *bytes, size_t length, time_t modified_s,
                                  struct error *err);
/* Removing what is not there succeeds. */
enum status disk_file_remove(const char *path, struct error *err);
enum status disk_sync_directory(const char *path, struct error *err);

/* For a path that a person has configured, which may name anything: never waits for a pipe or a device, and reads only a regular
 * file, up to `capacity` bytes. Returns 0, and the caller judges type and mode by `info`; or an errno. */
int disk_file_load(const char *path, void *out, size_t capacity, size_t *length, struct stat *info);

/* True: both describe the same version of one file. A new owner or mode makes another version, too. It does not block. */
bool disk_file_same(const struct stat *a, const struct stat *b);

#endif
