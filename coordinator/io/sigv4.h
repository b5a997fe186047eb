/* Signs requests to Amazon's services (Signature Version 4), by OpenSSL's HMAC. libcurl signs, too, but always with this host's clock, and before 8.3 wrongly
 * where a query is not sorted. What is signed: host, date, session token, Content-Type, path, query and body. */
#ifndef COORD_IO_SIGV4_H
#define COORD_IO_SIGV4_H

#include <stddef.h>
#include <stdint.h>

#define SIGV4_URL_MAX_BYTES 2048 /* path and query together */
#define SIGV4_TOKEN_MAX_BYTES 8192
#define SIGV4_DATE_MAX_BYTES 40
#define SIGV4_LINE_MAX_BYTES 512

struct sigv4 {
    const char *key_id, *secret;
    const char *token; /* of a session; "": none */
    const char *region, *service;
    int64_t time_s; /* since 1970 by the service's clock: it takes a few minutes of difference */
};

struct sigv4_request {
    const char *method, *host; /* with its port, where the URL needs one */
    const char *path;          /* as it is sent: A-Z a-z 0-9 - _ . ~ / alone */
    const char *query; /* as it is sent: sorted, all but A-Z a-z 0-9 - _ . ~ as %XX, each name with '='; "": none */
    const char *content_type; /* "": none */
    const char *body;
    size_t body_bytes;
};

/* Writes the two header lines that sign the request. The caller adds the token's header. */
void sigv4_sign(const struct sigv4 *by, const struct sigv4_request *request, char date[SIGV4_DATE_MAX_BYTES],
                char authorization[SIGV4_LINE_MAX_BYTES]);

/* HMAC-SHA256 alone, in hexadecimal: how web hooks are signed. */
#define SIGV4_HMAC_BYTES 65
void sigv4_hmac(const char *key, const char *text, char out[SIGV4_HMAC_BYTES]);

/* When a signature does not match, Amazon's message repeats the signed headers. Ends `message` before the session token. */
void sigv4_cut_token(char *message);

#endif
