/* A connection is in one phase at a time: HANDSHAKING (under TLS only) -> IDLE -> RECEIVING (first byte) -> ANSWERING (the handler has the request) -> WRITING ->
 * IDLE; a stream is STREAMING from its first line to its end. CLOSING is for good. Bytes that arrive while a request is being
 * answered wait in `ahead`, up to one read; then the kernel's buffer, and with it the peer, has to wait.
 *
 * Failure modes: a malformed or oversized request is answered and the connection closed; a slow one runs into the timer; a peer that
 * vanishes closes the connection, its exchange is told (stream) or its answer dropped (plain). */
#include "io/http_server_connection.h"

#include "base/check.h"
#include "base/memory.h"
#include "io/clock.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Upper bound of a request without its body, including the framing that no callback counts: chunk sizes and extensions, empty lines. */
#define FRAME_MAX_BYTES (HTTP_TARGET_MAX_BYTES + HTTP_HEADERS_MAX_BYTES + 65536)
#define SMALL_BODY_MAX_BYTES 16384 /* within the channel's allowance, so that the refusal is heard */
#define READERS_BURST_US 100000    /* in one stretch; well below the shortest election timeout */
#define CHARGE_MAX_US 1000000      /* a freeze of the process is not the reader's fault */

static void connection_next(struct connection *c);
static void hand_over(struct connection *c);

static void exchange_free(struct http_exchange *x)
{
    struct http_server *s = x->server;

    if (x->connection != NULL)
        x->connection->exchange = NULL;
    free(x);
    s->exchange_count--;
    http_server_maybe_closed(s);
}

/* ---- closing ---- */

static void on_part_closed(void *connection)
{
    struct connection *c = connection;
    struct http_server *s = c->server;
    struct connection **link = &s->connections;
    struct http_exchange *stream = c->exchange;

    if (--c->handles_open > 0)
        return;
    while (*link != c)
        link = &(*link)->next;
    *link = c->next;
    c->listener->connection_count--;
    free(c->body);
    free(c->ahead);
    free(c);
    if (stream != NULL) { /* a stream whose owner does not know yet */
        void (*on_gone)(void *ctx) = stream->on_gone;
        void *ctx = stream->ctx;
        stream->connection = NULL;
        exchange_free(stream); /* the server stays: it still counts this connection */
        on_gone(ctx);
    }
    s->connection_count--;
    http_server_maybe_closed(s);
}

static void on_timer_closed(uv_handle_t *timer)
{
    on_part_closed(timer->data);
}

void http_connection_close(struct connection *c)
{
    if (c->phase == CLOSING)
        return;
    if (c->phase == ANSWERING && c->exchange != NULL) { /* its answer will be dropped */
        c->exchange->connection = NULL;
        c->exchange = NULL;
    }
    c->phase = CLOSING;
    door_leave(&c->server->door, &c->guest);
    channel_close(c->channel, on_part_closed, c);
    uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}

/* ---- time ---- */

static void on_timer(uv_timer_t *timer);

void http_connection_timer(struct connection *c, uint32_t after_ms)
{
    c->queue_bytes = channel_queue_bytes(c->channel);
    if (after_ms == 0)
        ASSERT(uv_timer_stop(&c->timer) == 0);
    else
        ASSERT(uv_timer_start(&c->timer, on_timer, after_ms, 0) == 0);
}

static void refuse(struct connection *c, int code, const char *message);

static void on_timer(uv_timer_t *timer)
{
    struct connection *c = timer->data;
    size_t queue_bytes = channel_queue_bytes(c->channel);

    if (c->phase == HANDSHAKING)
        http_server_refused(c->server, c->address, "it did not end its handshake in time");
    if (c->phase == RECEIVING)
        refuse(c, 408, "the request was not complete in time");
    else if (c->phase == ANSWERING) /* the timer runs only while the handler does not have it yet */
        hand_over(c);
    else if ((c->phase == WRITING || c->phase == STREAMING) && queue_bytes < c->queue_bytes)
        http_connection_timer(c, c->server->options.write_timeout_ms); /* the peer is slow, but still reads */
    else
        http_connection_close(c);
}

/* ---- writing ---- */

void http_connection_drained(void *ctx)
{
    struct connection *c = ctx;

    if (c->phase == STREAMING)
        http_connection_timer(c, 0);
    else if (c->phase == WRITING && c->keep_alive)
        connection_next(c);
    else if (c->phase == WRITING)
        http_connection_close(c);
}

/* One write, so that small parts do not become packets. In the phase WRITING it is the last of an answer. */
static void write_parts(struct connection *c, const char *first, size_t first_bytes, const void *second,
                        size_t second_bytes, const char *third, size_t third_bytes)
{
    size_t length = first_bytes + second_bytes + third_bytes;
    size_t queued_bytes = channel_queue_bytes(c->channel);
    uint8_t *bytes = memory_uninitialized(length + 1);

    memcpy(bytes, first, first_bytes);
    if (second_bytes > 0)
        memcpy(bytes + first_bytes, second, second_bytes);
    memcpy(bytes + first_bytes + second_bytes, third, third_bytes);
    if (channel_write(c->channel, bytes, length) != STATUS_OK ||
        (length == 0 && channel_queue_bytes(c->channel) == 0)) /* the end of an unchunked stream */
        http_connection_close(c);
    else if (!uv_is_active((uv_handle_t *)&c->timer) || c->phase == WRITING)
        http_connection_timer(c, c->server->options.write_timeout_ms);
    else /* on_timer must see only what the peer has taken */
        c->queue_bytes += channel_queue_bytes(c->channel) - queued_bytes;
    free(bytes);
}

/* The whole answer of this connection's request. */
static void answer(struct connection *c, int code, const char *content_type, const void *body, size_t body_bytes,
                   bool head, const char *allow)
{
    char header[512];
    int length =
        snprintf(header, sizeof header,
                 "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nCache-Control: no-store\r\n"
                 "X-Content-Type-Options: nosniff\r\n%sConnection: %s\r\n\r\n",
                 code, http_reason(code), content_type, body_bytes, allow, c->keep_alive ? "keep-alive" : "close");

    ASSERT(length > 0 && (size_t)length < sizeof header);
    c->phase = WRITING;
    write_parts(c, header, (size_t)length, body, head ? 0 : body_bytes, "", 0);
}

/* The server's own refusal. Ends the connection: the bytes that follow cannot be trusted to begin a request. */
static void refuse(struct connection *c, int code, const char *message)
{
    char body[256];

    http_refusal_body(code, message, body, sizeof body);
    c->keep_alive = false;
    channel_pause(c->channel);
    answer(c, code, "application/json", body, strlen(body), c->head, "");
}

/* ---- parsing ---- */

static int parser_refuse(struct connection *c, int code, const char *text)
{
    c->refusal = code;
    c->refusal_text = text;
    return HPE_USER;
}

static int on_message_begin(llhttp_t *parser)
{
    struct connection *c = parser->data;

    c->target_bytes = c->header_bytes = c->body_bytes = c->field_bytes = 0;
    c->request_complete = c->head = false;
    return HPE_OK;
}

static int on_url(llhttp_t *parser, const char *at, size_t length)
{
    struct connection *c = parser->data;

    c->head = parser->method == HTTP_HEAD;
    if (c->target_bytes + length > HTTP_TARGET_MAX_BYTES)
        return parser_refuse(c, 414, "the path and query are too long");
    memcpy(c->target.text + c->target_bytes, at, length);
    c->target_bytes += length;
    return HPE_OK;
}

static int on_header_bytes(llhttp_t *parser, const char *at, size_t length)
{
    struct connection *c = parser->data;

    (void)at;
    c->header_bytes += length + 2; /* what stands between field and value, and the line's end */
    if (c->header_bytes > HTTP_HEADERS_MAX_BYTES)
        return parser_refuse(c, 431, "the header is too long");
    return HPE_OK;
}

static int on_field(llhttp_t *parser, const char *at, size_t length)
{
    struct connection *c = parser->data;

    if (c->field_bytes + length <= sizeof c->field)
        memcpy(c->field + c->field_bytes, at, length);
    c->field_bytes += length;
    return on_header_bytes(parser, at, length);
}

/* A browser shows its user's certificate whichever page makes it send a request. With a POST it always sends Origin, and other clients never do. */
static int on_field_complete(llhttp_t *parser)
{
    static const char why[] = "a web page may look, and change nothing: the request has the header Origin";
    struct connection *c = parser->data;
    bool origin = c->field_bytes == sizeof c->field && strncasecmp(c->field, "origin", sizeof c->field) == 0;

    c->field_bytes = 0;
    if (!origin || parser->method == HTTP_GET || parser->method == HTTP_HEAD)
        return HPE_OK;
    http_server_refused(c->server, c->address, why);
    return parser_refuse(c, 403, why);
}

/* Only a services file is large. Hundreds of peers that may not apply one can be connected at once. */
static size_t body_max_bytes(const struct connection *c)
{
    return c->request.way == HTTP_LOCAL || c->request.identity.kind == TLS_OPERATOR ? HTTP_BODY_MAX_BYTES
                                                                                    : SMALL_BODY_MAX_BYTES;
}

static const char *too_long(const struct connection *c)
{
    return body_max_bytes(c) == HTTP_BODY_MAX_BYTES ? "the body is too long"
                                                    : "the body is too long for anybody but an operator";
}

static int on_headers_complete(llhttp_t *parser)
{
    struct connection *c = parser->data;

    if (parser->content_length > body_max_bytes(c))
        return parser_refuse(c, 413, too_long(c));
    return HPE_OK;
}

static int on_body(llhttp_t *parser, const char *at, size_t length)
{
    struct connection *c = parser->data;

    if (c->body_bytes + length > body_max_bytes(c))
        return parser_refuse(c, 413, too_long(c));
    if (c->body_bytes + length > c->body_capacity) {
        c->body_capacity = 2 * (c->body_bytes + length);
        c->body = memory_resized(c->body, c->body_capacity + 1);
    }
    memcpy(c->body + c->body_bytes, at, length);
    c->body_bytes += length;
    return HPE_OK;
}

static int on_message_complete(llhttp_t *parser)
{
    struct connection *c = parser->data;

    c->request_complete = true;
    c->keep_alive = llhttp_should_keep_alive(parser) != 0 && !c->at_door;
    return HPE_PAUSED; /* what follows belongs to the next request */
}

const llhttp_settings_t http_parser_settings = { .on_message_begin = on_message_begin,
                                                 .on_url = on_url,
                                                 .on_header_field = on_field,
                                                 .on_header_field_complete = on_field_complete,
                                                 .on_header_value = on_header_bytes,
                                                 .on_headers_complete = on_headers_complete,
                                                 .on_body = on_body,
                                                 .on_message_complete = on_message_complete };

/* Closes a connection whose authority has been taken out of our file, or with `by_clock` one whose certificate has expired. Otherwise a thief could keep
 * the connection, and its rights, for ever. */
static bool still_believed(struct connection *c, bool by_clock)
{
    struct error err = ERROR_NONE;

    if (channel_check_again(c->channel, c->listener->tls, by_clock, &err) == STATUS_OK)
        return true;
    http_server_refused(c->server, c->address, err.text);
    http_connection_close(c);
    return false;
}

void http_server_check_again(struct http_server *s)
{
    for (struct connection *c = s->connections; c != NULL; c = c->next)
        if (c->phase != HANDSHAKING && c->phase != CLOSING)
            (void)still_believed(c, false);
}

/* A request waits in the socket while this process is frozen, and its client may have given up long ago. On a Unix socket a close shows as POLLHUP, and a
 * half-close does not. Over TLS a client sends its request only after this process has answered the handshake. */
static bool client_has_left(const struct connection *c)
{
    struct pollfd socket = { .events = 0 };

    return uv_fileno((uv_handle_t *)channel_stream(c->channel), &socket.fd) == 0 && poll(&socket, 1, 0) == 1 &&
           (socket.revents & POLLHUP) != 0;
}

bool http_client_has_left(const struct http_exchange *exchange)
{
    const struct connection *c = exchange->connection;

    return c == NULL || client_has_left(c) || (c->peer_ended && channel_stream(c->channel)->type == UV_TCP);
}

/* It may only read, but also what is costly to tell. */
static bool is_reader(const struct connection *c)
{
    return c->request.identity.kind == TLS_VIEWER || c->request.identity.kind == TLS_NODE;
}

/* All readers together get half of the loop's time, so that the key of a scraper cannot end a lease. Their bytes count at what the smallest TLS records cost. */
static void charge_readers(struct http_server *s, int64_t begun_us, size_t wire_bytes)
{
    int64_t took_us = clock_now_us() - begun_us + (int64_t)wire_bytes / 16, from_us = begun_us - READERS_BURST_US;

    s->readers_due_us = (s->readers_due_us > from_us ? s->readers_due_us : from_us) +
                        2 * (took_us < CHARGE_MAX_US ? took_us : CHARGE_MAX_US);
}

/* Hands the request to the handler, which may answer at once. A reader may have to wait for its turn. */
static void hand_over(struct connection *c)
{
    int64_t begun_us = clock_now_us();
    struct http_exchange *x;
    size_t wire_bytes;

    c->phase = ANSWERING;
    if (is_reader(c) && begun_us < c->server->readers_due_us) {
        http_connection_timer(c, 1 + (uint32_t)((c->server->readers_due_us - begun_us) / 1000));
        return;
    }
    wire_bytes = channel_renew_allowance(c->channel);
    x = memory_zeroed(sizeof *x);
    x->server = c->server;
    x->connection = c;
    x->chunked = c->parser.http_major > 1 || (c->parser.http_major == 1 && c->parser.http_minor >= 1);
    x->head = c->head;
    c->server->exchange_count++;
    c->exchange = x;
    http_connection_timer(c, 0); /* the handler keeps its own deadline */
    if (c->body != NULL)
        c->body[c->body_bytes] = '\0';
    c->request.method = llhttp_method_name((llhttp_method_t)c->parser.method);
    c->request.path = c->target.path;
    c->request.parameters = c->target.parameters;
    c->request.parameter_count = c->target.parameter_count;
    c->request.body = c->body != NULL ? c->body : "";
    c->request.body_bytes = c->body_bytes;
    c->server->handler(c->server->ctx, x, &c->request);
    if (is_reader(c))
        charge_readers(c->server, begun_us, wire_bytes);
    if (c->phase == STREAMING && (c->peer_ended || c->ahead != NULL || channel_resume(c->channel) != STATUS_OK))
        http_connection_close(c); /* nothing is read any more, so the peer's end would never be noticed */
}

/* The request is complete. */
static void dispatch(struct connection *c)
{
    if (client_has_left(c)) {
        http_connection_close(c);
        return;
    }
    if (!still_believed(c, true))
        return;
    c->target.text[c->target_bytes] = '\0';
    if (strlen(c->target.text) != c->target_bytes || !http_target_parse(&c->target)) {
        refuse(c, 400, "the path or query is malformed");
        return;
    }
    if (c->at_door && c->request.identity.kind != TLS_NOBODY) {
        refuse(c, 429, "too many connections of this name or role are open: close some");
        return;
    }
    hand_over(c);
}

/* Parses up to the end of one request. Returns how many bytes were used. */
static size_t parse(struct connection *c, const char *bytes, size_t length)
{
    enum llhttp_errno result;
    size_t used = length;

    if (c->phase == IDLE) {
        c->phase = RECEIVING;
        c->request_bytes = 0;
        http_connection_timer(c, c->server->options.request_timeout_ms);
    }
    result = llhttp_execute(&c->parser, bytes, length);
    if (result == HPE_PAUSED && c->request_complete) {
        used = (size_t)(llhttp_get_error_pos(&c->parser) - bytes);
        llhttp_resume(&c->parser);
        dispatch(c);
        return used;
    }
    c->request_bytes += length;
    if (result != HPE_OK)
        refuse(c, c->refusal != 0 ? c->refusal : 400,
               c->refusal != 0 ? c->refusal_text : "the request is no well-formed HTTP");
    else if (c->request_bytes > FRAME_MAX_BYTES + body_max_bytes(c))
        refuse(c, 413, "the request is too long");
    return used;
}

static bool wants(const struct connection *c)
{
    return c->phase == IDLE || c->phase == RECEIVING;
}

/* Every byte from the peer comes through here, already decrypted. */
void http_connection_bytes(void *ctx, const uint8_t *bytes, size_t length)
{
    struct connection *c = ctx;

    while (length > 0 && wants(c)) {
        size_t used = parse(c, (const char *)bytes, length);
        bytes += used;
        length -= used;
    }
    if (length == 0 || c->phase == CLOSING)
        return;
    if (c->phase == STREAMING) { /* nothing can follow a stream */
        http_connection_close(c);
        return;
    }
    ASSERT(c->ahead == NULL);
    c->ahead = memory_uninitialized(length);
    memcpy(c->ahead, bytes, length);
    c->ahead_bytes = length;
    channel_pause(c->channel); /* one read ahead is enough */
}

void http_connection_ended(void *ctx, const struct error *err)
{
    struct connection *c = ctx;

    if (err != NULL && err->status != STATUS_UNREACHABLE && c->phase == HANDSHAKING)
        http_server_refused(c->server, c->address, err->text);
    c->peer_ended = true; /* a peer that has finished sending may still wait for the answer */
    if (err != NULL || (c->phase != ANSWERING && c->phase != WRITING))
        http_connection_close(c);
}

/* The answer is out: the next request may have arrived already. */
static void connection_next(struct connection *c)
{
    size_t waiting = c->ahead_bytes;
    uint8_t *bytes = c->ahead;

    c->phase = IDLE;
    http_connection_timer(c, c->server->options.idle_timeout_ms);
    if (waiting > 0) {
        c->ahead = NULL; /* parsing may store the unread bytes in a new buffer */
        c->ahead_bytes = 0;
        http_connection_bytes(c, bytes, waiting);
        free(bytes);
    }
    if (c->phase == CLOSING || c->ahead != NULL)
        return;
    if (c->peer_ended && wants(c))
        http_connection_close(c);
    else if (!c->peer_ended && c->keep_alive && channel_resume(c->channel) != STATUS_OK)
        http_connection_close(c);
}

/* ---- answering ---- */

void http_allow(struct http_exchange *exchange, const char *methods)
{
    int length = snprintf(exchange->allow, sizeof exchange->allow, "Allow: %s\r\n", methods);

    ASSERT(length > 0 && (size_t)length < sizeof exchange->allow);
}

void http_answer(struct http_exchange *exchange, int code, const char *content_type, const void *body,
                 size_t body_bytes)
{
    struct connection *c = exchange->connection;

    ASSERT(code >= 100 && code <= 599);
    if (c != NULL) {
        ASSERT(c->phase == ANSWERING);
        answer(c, code, content_type, body, body_bytes, exchange->head, exchange->allow);
    }
    exchange_free(exchange);
}

void http_stream_begin(struct http_exchange *exchange, int code, const char *content_type, void (*on_gone)(void *ctx),
                       void *ctx)
{
    struct connection *c = exchange->connection;
    char header[512];
    int length =
        snprintf(header, sizeof header,
                 "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nCache-Control: no-store\r\n"
                 "X-Content-Type-Options: nosniff\r\nConnection: close\r\n%s\r\n",
                 code, http_reason(code), content_type, exchange->chunked ? "Transfer-Encoding: chunked\r\n" : "");

    ASSERT(length > 0 && (size_t)length < sizeof header);
    ASSERT(c != NULL); /* begun by the handler itself, before anything could be lost */
    ASSERT(c->phase == ANSWERING);
    exchange->on_gone = on_gone;
    exchange->ctx = ctx;
    c->keep_alive = false;
    c->phase = exchange->head ? WRITING : STREAMING;
    write_parts(c, header, (size_t)length, NULL, 0, "", 0);
}

void http_stream_write(struct http_exchange *exchange, const void *data, size_t data_bytes)
{
    struct connection *c = exchange->connection;
    char size[24];

    if (c->phase == CLOSING || exchange->head || data_bytes == 0 || !still_believed(c, false))
        return; /* on_gone is on its way */
    if (channel_queue_bytes(c->channel) + data_bytes > HTTP_BACKLOG_MAX_BYTES) {
        http_connection_close(c);
        return;
    }
    (void)snprintf(size, sizeof size, "%zx\r\n", data_bytes);
    if (exchange->chunked)
        write_parts(c, size, strlen(size), data, data_bytes, "\r\n", 2);
    else
        write_parts(c, "", 0, data, data_bytes, "", 0);
}

void http_stream_end(struct http_exchange *exchange)
{
    struct connection *c = exchange->connection;

    if (c->phase != CLOSING && !exchange->head) {
        c->phase = WRITING;
        write_parts(c, "0\r\n\r\n", exchange->chunked ? 5 : 0, NULL, 0, "", 0);
    }
    exchange_free(exchange);
}
