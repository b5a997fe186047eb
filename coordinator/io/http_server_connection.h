/* What the http_server*.c files share; nobody else includes this. */
#ifndef COORD_IO_HTTP_SERVER_CONNECTION_H
#define COORD_IO_HTTP_SERVER_CONNECTION_H

#include "io/acceptor.h"
#include "io/channel.h"
#include "io/door.h"
#include "io/http_server.h"

#include <llhttp.h>

#define HTTP_ALLOW_MAX_BYTES 48 /* "Allow: GET, HEAD\r\n" */

enum phase { HANDSHAKING, IDLE, RECEIVING, ANSWERING, WRITING, STREAMING, CLOSING };

struct http_target {
    char text[HTTP_TARGET_MAX_BYTES + 1]; /* as sent; taken apart in place */
    const char *path;
    struct http_parameter parameters[HTTP_PARAMETERS_MAX];
    size_t parameter_count;
};

struct http_exchange {
    struct http_server *server;
    struct connection *connection; /* NULL: gone */
    bool chunked;
    bool head; /* HEAD: the header alone */
    char allow[HTTP_ALLOW_MAX_BYTES];
    void (*on_gone)(void *ctx);
    void *ctx;
};

struct connection {
    struct http_server *server;
    struct http_listener *listener; /* accepted this connection */
    struct connection *next;
    struct channel *channel;
    uv_timer_t timer;
    unsigned handles_open;
    enum phase phase;
    char address[HTTP_ADDRESS_MAX_BYTES];
    struct door_guest guest; /* on the port, until it has a place */
    bool at_door;            /* on the port, and without a certificate or with one whose places are taken */
    llhttp_t parser;
    bool request_complete, keep_alive, peer_ended;
    bool head;   /* the request is a HEAD: its answer, a refusal too, is the header alone */
    int refusal; /* HTTP code that a parser callback wants; 0: none */
    const char *refusal_text;
    size_t target_bytes, header_bytes, request_bytes, body_bytes, body_capacity;
    char field[sizeof "origin" - 1]; /* the name of the header that is being read, if it is no longer */
    size_t field_bytes;
    struct http_target target;
    char *body;
    uint8_t *ahead; /* what came after this request; NULL: nothing */
    size_t ahead_bytes;
    size_t queue_bytes; /* not yet taken by the peer, when the timer last looked */
    struct http_exchange *exchange;
    struct http_incoming request;
};

struct http_listener {
    struct acceptor *acceptor; /* NULL: it does not listen */
    struct http_server *server;
    union {
        uv_handle_t handle;
        uv_pipe_t pipe;
        uv_tcp_t tcp;
    } socket;
    bool open;
    enum http_way way;
    gid_t group;             /* of the socket's file */
    struct tls_context *tls; /* HTTP_SECURE; borrowed */
    unsigned connection_count;
};

struct http_server {
    uv_loop_t *loop;
    struct http_server_options options;
    http_handler handler;
    void *ctx;
    struct http_listener local, port;
    struct door door;       /* of the port */
    int64_t readers_due_us; /* until then viewers and nodes wait, for the time that their requests took */
    bool closing;
    struct connection *connections;
    unsigned connection_count, exchange_count;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* ---- http_server.c ---- */

/* Calls `closed` and frees the server when nothing of it is left. */
void http_server_maybe_closed(struct http_server *s);
void http_server_refused(struct http_server *s, const char *address, const char *why);

/* ---- http_server_accept.c ---- */

/* Takes over `fd`, which `listener` has accepted. */
void http_connection_accept(struct http_listener *listener, int fd);

/* ---- http_server_connection.c ---- */

extern const llhttp_settings_t http_parser_settings;
void http_connection_close(struct connection *c);
void http_connection_timer(struct connection *c, uint32_t after_ms); /* 0: off */
/* The channel's events (io/channel.h); `ctx` is the connection. */
void http_connection_bytes(void *ctx, const uint8_t *bytes, size_t length);
void http_connection_ended(void *ctx, const struct error *err);
void http_connection_drained(void *ctx);

/* ---- http_server_text.c ---- */

/* False when it is no absolute path, an escape is broken or stands for NUL, or there are too many parameters. */
bool http_target_parse(struct http_target *target);

/* "Not Found"; "Status" for a code without a name of its own. */
const char *http_reason(int code);

/* {"status":"invalid","message":"...","fix":null} as docs/openapi.yaml describes; `message` is our own text without quotes. */
void http_refusal_body(int code, const char *message, char *out, size_t capacity_bytes);

#endif
