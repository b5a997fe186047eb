/* Small files of ours, each read and written whole. What a function has written is on the disk when it returns: after a crash the file is as it was
 * before, or new. Blocking: for a program's start, and for the thread pool. */
#ifndef COORD_IO_DISK_FILE_H
#define COORD_IO_DISK_FILE_H

#include "base/status.h"

#include <sys/stat.h>

/* At most `capacity` bytes: give one more than the file may have. NOT_FOUND, FAILED. */
enum status disk_file_read(const char *path, void *out, size_t capacity, size_t *length, struct error *err);
/* Creates or replaces it, readable by its owner alone. */
enum status disk_file_write(const char *path, const void *bytes, size_t length, struct error *err);
/* Removing what is not there succeeds. */
enum status disk_file_remove(const char *path, struct error *err);
enum status disk_sync_directory(const char *path, struct error *err);

/* For a path that a person has configured, which may name anything: never waits for a pipe or a device, and reads only a regular
 * file, up to `capacity` bytes. Returns 0, and the caller judges type and mode by `info`; or an errno. */
int disk_file_load(const char *path, void *out, size_t capacity, size_t *length, struct stat *info);

#endif
