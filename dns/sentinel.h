/* The sentinel records for which epoch and site a name was last published: TXT `_coord.<name>` with "epoch=7 service=app site=site-b". Each update is
 * conditional on it, so the authority itself orders the writers. This file only handles its text. */
#ifndef DNS_SENTINEL_H
#define DNS_SENTINEL_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "base/ids.h"
#include "base/limits.h"
#include "base/shape.h"
#include "base/status.h"

#define DNS_NAME_MAX 256 /* a full name in text with its NUL */
#define SENTINEL_LABEL "_coord."
#define SENTINEL_TEXT_MAX 128

/* A name that follows a service. It leaves room for its sentinel's label, and for a wildcard's escape, within the 253 bytes of a DNS name. */
#define SENTINEL_NAME_MAX_BYTES 237
#define SENTINEL_NAME_WORDS "a DNS name of at most 237 bytes"
extern const struct shape sentinel_shape_name;

/* The length of a DNS name without its final dot. */
static inline size_t dns_name_length(const char *name)
{
    size_t length = strlen(name);

    return length > 0 && name[length - 1] == '.' ? length - 1 : length;
}

struct sentinel {
    epoch_t epoch;
    char service[NAME_MAX_BYTES];
    char site[NAME_MAX_BYTES];
};

/* STATUS_INVALID: service or site is empty, too long, or holds a space. */
enum status sentinel_set(struct sentinel *out, epoch_t epoch, const char *service, const char *site, struct error *err);

void sentinel_format(const struct sentinel *s, char *out, size_t capacity_bytes);

/* STATUS_INVALID: not one of ours. */
enum status sentinel_parse(struct sentinel *out, const char *text);

/* May `wanted` replace the sentinel `seen`? REFUSED, with the reason, if `seen` is no sentinel, belongs to another service, has a newer epoch, or has the same
 * epoch for another site. `ours`: `seen` equals `wanted` already. */
enum status sentinel_judge(const char *seen, const struct sentinel *wanted, bool *ours, struct error *why);

#endif
