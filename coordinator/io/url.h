/* The parts of a URL, as libcurl reads them. Pure. */
#ifndef COORD_IO_URL_H
#define COORD_IO_URL_H

#include "base/status.h"

#include <stddef.h>

#define URL_PART_MAX_BYTES 200

/* The host that io/http_client would connect to, IPv6 without brackets; "": `text` is no URL, or the host does not fit. Returns `out`. */
const char *url_host(const char *text, char *out, size_t capacity_bytes);

/* A URL that is a whole login, as many programs are given one: redis://user:password@10.2.0.9:6379/1. Decoded; "" where a part is missing. */
struct url_login {
    char scheme[16];
    char user[URL_PART_MAX_BYTES], password[URL_PART_MAX_BYTES];
    char host[URL_PART_MAX_BYTES]; /* IPv6 without brackets */
    char port[8];
    char path[URL_PART_MAX_BYTES]; /* with its first slash */
};

/* A URL with a query or a fragment is INVALID: `?db=2` must not be ignored. On STATUS_INVALID, `err` repeats nothing of `text`, which holds a password. The caller wipes `out`. */
enum status url_login_read(const char *text, struct url_login *out, struct error *err);

#endif
