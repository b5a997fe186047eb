/* A small file with the settings that sever replaced, so that unsever can put them back, also in another process after a crash.
 * Blocking: sever calls these functions on a worker thread. The file may hold a replication password, so it lies in coordd's own directory: PostgreSQL
 * would show a setting to its users, and pg_basebackup would copy a file out of the data directory. */
#ifndef COORD_POSTGRES_SAVED_SETTINGS_H
#define COORD_POSTGRES_SAVED_SETTINGS_H

#include <stdbool.h>

#include "base/limits.h"
#include "base/status.h"

#define SAVED_CONNINFO_MAX 2048

struct saved_settings {
    char primary_conninfo[SAVED_CONNINFO_MAX];
    char retry_interval[32]; /* wal_retrieve_retry_interval */
    /* The value came from ALTER SYSTEM, and not from a file that a person keeps. */
    bool conninfo_altered, interval_altered;
    char primary[NAME_MAX_BYTES]; /* the site that was the primary then */
};

/* The file is replaced whole or not at all, and is on the disk when this returns. */
enum status saved_settings_write(const char *path, const struct saved_settings *saved, struct error *err);
/* STATUS_NOT_FOUND: nothing is saved. STATUS_CORRUPT: not a file of ours. */
enum status saved_settings_read(const char *path, struct saved_settings *saved, struct error *err);

#endif
