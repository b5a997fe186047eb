/* HTTP(S) requests by libcurl's multi interface on the loop. Names are resolved by io/resolve and handed to libcurl as addresses, so
 * that it never blocks; the deadline is a timer of ours. No redirect is followed, no proxy of the environment is used. What a status
 * code means is the caller's decision. */
#ifndef COORD_IO_HTTP_CLIENT_H
#define COORD_IO_HTTP_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/status.h"
#include "io/resolve.h"
#include "io/sigv4.h"

#define HTTP_HEADERS_MAX 16
#define HTTP_BODY_MAX (256 * 1024)

struct http_client; /* opaque: a multi handle, its polls and timer; keeps idle connections */
struct http;        /* opaque: one request; frees itself after `done` */

/* A message by SMTP: `body` holds its headers, too, with "\n" at the end of each line. */
struct http_mail {
    const char *from;
    const char *const *to; /* NULL at the end */
};

struct http_request {
    const char *method;         /* "GET", "POST", "HEAD", "PUT", "DELETE" */
    const char *url;            /* http or https; with `mail` smtp or smtps, with user and password if there are any */
    bool secret_path;           /* error texts leave out the path */
    bool only_greets;           /* no effect: `HEAD /` at the URL's server, or with `mail` the login and the sender */
    const char *const *headers; /* NULL, or NULL-terminated "Name: value" */
    const char *body;           /* NULL: none */
    size_t body_bytes;
    uint32_t timeout_ms;       /* whole request, resolution included */
    size_t response_bytes_max; /* of the body; more is dropped and `body_cut` set. At most HTTP_BODY_MAX */
    bool fresh_connection;     /* neither reuse a connection nor leave one behind */
    const char *at; /* connect to this address whatever the URL's name resolves to; NULL: to what it resolves to */
    /* NULL: HTTP. A mail has a `fresh_connection`, no `headers` and no `signature`, and a server on another host must offer TLS.
     * It ends up to a second after its deadline or a cancel. */
    const struct http_mail *mail;
    /* NULL: unsigned. Otherwise the session token and the signature are added. Content-Type is then the only header allowed, and the URL must have
     * the form that sigv4_request describes. */
    const struct sigv4 *signature;
};

struct http_response {
    int status_code;
    const char *body; /* NUL-terminated */
    size_t body_bytes;
    bool body_cut;
    const char *left_out; /* the recipients that a mail server has refused while it took the mail for others; or "" */
    int64_t date_s;       /* the peer's clock, since 1970; 0: it did not say */
    uint32_t retry_after_ms; /* the pause that the peer asks for, cut to a minute; 0: it did not say */
    int64_t rtt_us;          /* from begin to the last byte */
};

struct http_client *http_client_create(uv_loop_t *loop, struct resolver *resolver, struct error *err);
uv_loop_t *http_client_loop(const struct http_client *client);
/* No request may be open. `closed` fires once, later. */
void http_client_close(struct http_client *client, void (*closed)(void *ctx), void *ctx);

/* `response` is NULL unless `err` is. Any complete HTTP answer is a success here. STATUS_UNREACHABLE, STATUS_TIMED_OUT, STATUS_NOT_FOUND
 * (the name gave no address, also when no resolver answers), STATUS_INVALID (the URL), STATUS_UNKNOWN (it hung up without an answer), STATUS_FAILED (not HTTP, TLS refused, cut off),
 * STATUS_REFUSED (by this host, which has no socket for it: io/shortage.h), STATUS_CANCELED. */
typedef void (*http_cb)(void *ctx, const struct http_response *response, const struct error *err);

/* Copies `request` with all its texts. */
struct http *http_begin(struct http_client *client, const struct http_request *request, http_cb done, void *ctx);
/* After a cancel or the deadline, no more of an HTTP request leaves this host. What has left may still take effect. */
void http_cancel(struct http *h);

#endif
