/* An HTTP/1.1 server on the loop. It listens on a unix socket, and on a TCP port with or without TLS. A client certificate is optional, and is
 * verified when shown. Each request says who the peer is; the handler decides what the peer may do.
 * The server decides who may keep a connection, and answers malformed, oversized and slow requests itself, with the API's error body. The handler
 * gets the requests of one connection one at a time: a pipelined request waits for the previous answer.
 * The process must ignore SIGPIPE: libuv writes to sockets whose peer has gone. */
#ifndef COORD_IO_HTTP_SERVER_H
#define COORD_IO_HTTP_SERVER_H

#include "base/limits.h"
#include "base/status.h"
#include "io/tls.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#define HTTP_TARGET_MAX_BYTES 2048 /* path and query as sent */
#define HTTP_HEADERS_MAX_BYTES (16 * 1024)
#define HTTP_CONNECTIONS_MAX 64 /* on the socket; further ones are closed */
/* On the port, peers without a certificate wait at the door (io/door.h). Operators, viewers and nodes each have HTTP_PLACES connections, and one
 * name at most HTTP_PLACES_OF_ONE of them. A peer beyond these limits stays at the door and is answered 429. */
#define HTTP_PLACES 32
#define HTTP_PLACES_OF_ONE 16
#define HTTP_ADDRESS_MAX_BYTES 64
#define HTTP_BACKLOG_MAX_BYTES (1024 * 1024) /* written and not yet taken by the peer; a stream beyond it is ended */
#define HTTP_PARAMETERS_MAX 8

struct http_parameter {
    const char *key, *value; /* decoded; a value left out is "" */
};

/* How a request came. */
enum http_way { HTTP_LOCAL, HTTP_SECURE, HTTP_OPEN };

/* Borrowed until the handler returns. */
struct http_incoming {
    const char *method; /* "GET" */
    const char *path;   /* decoded, begins with '/', without the query; no NUL, and no '/' that was encoded */
    const struct http_parameter *parameters;
    size_t parameter_count;
    const char *body; /* NUL-terminated for convenience */
    size_t body_bytes;
    enum http_way way;
    const char *address; /* of the peer: "192.0.2.1:50312"; "local" on the socket */
    /* HTTP_LOCAL: the peer's credentials from the kernel, as they were when it connected. */
    bool peer_known;
    uint32_t peer_uid;
    bool peer_in_group; /* it belongs to the group of the socket's file */
    /* HTTP_SECURE: the identity in the peer's certificate. TLS_NOBODY without a certificate, and on the other ways. */
    struct tls_identity identity;
};

/* The value of a query parameter, or NULL. */
const char *http_parameter(const struct http_incoming *request, const char *key);

/* A request that waits for its answer; valid until http_answer, http_stream_end or on_gone. */
struct http_exchange;

/* Must answer: now or later, exactly once. If the peer has gone meanwhile, the answer is dropped. */
typedef void (*http_handler)(void *ctx, struct http_exchange *exchange, const struct http_incoming *request);

struct http_server_options {
    uint32_t request_timeout_ms;   /* from a request's first byte to its last; 0: 10 s */
    uint32_t idle_timeout_ms;      /* between requests; 0: 60 s */
    uint32_t write_timeout_ms;     /* without the peer taking a byte; 0: 30 s */
    uint32_t handshake_timeout_ms; /* TLS; 0: 5 s */
    /* Reports a connection that the server has ended because of who its peer is or may be: the handler sees no request for it. May be NULL. `ctx` is the handler's. */
    void (*on_refused)(void *ctx, const char *address, const char *why);
};

struct http_server; /* owns its socket, its connections and their timers */

struct http_server *http_server_create(uv_loop_t *loop, const struct http_server_options *options, http_handler handler,
                                       void *ctx);
/* Takes over the socket file of a process that ended; refuses one that is being served. Mode 0660. */
enum status http_server_listen(struct http_server *server, const char *socket_path, struct error *err);
/* Listens on a TCP port; `address` is numeric, "127.0.0.1:7401". `tls` NULL: plain HTTP. Borrows `tls` until http_server_destroy; a reload of it
 * applies to new connections. */
enum status http_server_listen_tcp(struct http_server *server, const char *address, struct tls_context *tls,
                                   struct error *err);
/* After such a reload: closes the connections whose authority is gone, which would otherwise keep their places while they are silent. */
void http_server_check_again(struct http_server *server);
/* Stops listening, removes the socket file and closes every connection (streams get on_gone). When the last handle is closed and the last exchange
 * is answered, frees the server and calls `closed`. So http_answer itself may call `closed`. */
void http_server_destroy(struct http_server *server, void (*closed)(void *ctx), void *ctx);

/* Nobody is known to wait for the answer. Over TCP a client that has only finished sending looks like one that has ended, and counts as such. */
bool http_client_has_left(const struct http_exchange *exchange);
/* The whole answer. Copies. `code` 100..599; `content_type` is constant text. */
void http_answer(struct http_exchange *exchange, int code, const char *content_type, const void *body,
                 size_t body_bytes);
/* For a 405, before http_answer: the allowed methods, "GET, HEAD". */
void http_allow(struct http_exchange *exchange, const char *methods);
/* Begins an answer in pieces. `on_gone` fires once, later, when the peer has gone or was too slow; the exchange is invalid from then on. A HEAD
 * request gets the header alone, and then counts as gone. */
void http_stream_begin(struct http_exchange *exchange, int code, const char *content_type, void (*on_gone)(void *ctx),
                       void *ctx);
void http_stream_write(struct http_exchange *exchange, const void *data, size_t data_bytes);
void http_stream_end(struct http_exchange *exchange);

#endif
