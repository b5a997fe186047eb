/* Happy path: bytes from the socket -> io/tls -> the owner; the owner's bytes -> io/tls -> one uv_write. The bytes of one read are delivered in one
 * piece. A read that completes an earlier record delivers more than was read, by TLS_RECORD_MAX_BYTES at most.
 * Failure modes: every failure is reported once, by `ended`. TLS's closing alert is written before the socket is closed. */
#include "io/channel.h"

#include "base/check.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#define USER_TIMEOUT_MS 3000
#define KEEPALIVE_IDLE_S 1
#define KEEPALIVE_INTERVAL_S 1
#define KEEPALIVE_PROBES 3
#define SEGMENT_BYTES 1200  /* with its headers below 1280, which every tunnel carries */
#define RESEND_US_MIN 50000 /* on top of the round trip; Linux's own is 200 ms */
#define READ_BYTES (32 * 1024)
/* Enough for a handshake and one request. With a byte in each TLS record, a megabyte would hold the loop for 60 ms. */
#define ALLOWANCE_BYTES (32 * 1024)
#ifndef TCP_RTO_MIN_US
#define TCP_RTO_MIN_US 45 /* since Linux 6.15 */
#endif

struct channel {
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } socket;
    struct tls *tls; /* NULL: plain */
    struct channel_events events;
    size_t writes;      /* whose on_written has not come yet */
    size_t spent_bytes; /* of the allowance */
    bool heard, ready, closing;
    bool over, broken; /* over: nothing more is read; broken: nor written */
    void (*closed)(void *ctx);
    void *closed_ctx;
    uint8_t read[READ_BYTES];
    uint8_t plain[READ_BYTES + TLS_RECORD_MAX_BYTES];
};

struct channel_write {
    uv_write_t write;
    struct channel *channel;
    uint8_t bytes[];
};

struct channel *channel_create(uv_loop_t *loop, unsigned family, struct error *err)
{
    struct channel *c = malloc(sizeof *c);
    if (c == NULL) {
        error_set(err, STATUS_FAILED, "out of memory");
        return NULL;
    }
    memset(c, 0, offsetof(struct channel, read));
    int rv = family == AF_UNIX ? uv_pipe_init(loop, &c->socket.pipe, 0) : uv_tcp_init_ex(loop, &c->socket.tcp, family);
    if (rv != 0) {
        error_set(err, STATUS_FAILED, "socket: %s", uv_strerror(rv));
        free(c);
        return NULL;
    }
    c->socket.handle.data = c;
    return c;
}

bool channel_adopt(struct channel *c, int fd)
{
    int rv = c->socket.handle.type == UV_TCP ? uv_tcp_open(&c->socket.tcp, fd) : uv_pipe_open(&c->socket.pipe, fd);

    if (rv != 0)
        (void)close(fd);
    return rv == 0;
}

uv_stream_t *channel_stream(struct channel *c)
{
    return &c->socket.stream;
}

uv_tcp_t *channel_tcp(struct channel *c)
{
    return &c->socket.tcp;
}

/* A kernel that refuses one of these only copes worse, which is no reason to give the connection up. Measurements: docs/decisions/0074. */
static void cope_with_bad_paths(int fd)
{
    /* A VPN may drop large packets without a word, and the TLS handshake would never end. The dialer's limit holds for both directions. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &(int){ SEGMENT_BYTES }, sizeof(int));
    /* TCP doubles its wait after each lost packet, so four losses in a row would end the connection. With this option the wait stays the same while few
     * packets are under way. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &(int){ 1 }, sizeof(int));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_RTO_MIN_US, &(int){ RESEND_US_MIN }, sizeof(int));
}

enum status channel_options(struct channel *c, struct error *err)
{
    int fd = -1;
    const unsigned user_timeout = USER_TIMEOUT_MS;
    const int on = 1, idle = KEEPALIVE_IDLE_S, interval = KEEPALIVE_INTERVAL_S, probes = KEEPALIVE_PROBES;
    if (uv_fileno(&c->socket.handle, &fd) != 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout, sizeof user_timeout) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes) != 0)
        return error_set(err, STATUS_FAILED, "socket options: %m");
    cope_with_bad_paths(fd);
    return STATUS_OK;
}

static void end(struct channel *c, const struct error *err)
{
    if (c->broken || c->closing || (c->over && err == NULL))
        return;
    c->over = true;
    c->broken = err != NULL;
    uv_read_stop(&c->socket.stream);
    c->events.ended(c->events.ctx, err);
}

static void end_by_uv(struct channel *c, int uv_status)
{
    struct error err;
    error_set(&err, STATUS_UNREACHABLE, "%s", uv_strerror(uv_status));
    end(c, uv_status == UV_EOF ? NULL : &err);
}

/* ---- out ---- */

static void on_written(uv_write_t *write, int uv_status)
{
    struct channel_write *w = (struct channel_write *)(void *)write; /* the first member */
    struct channel *c = w->channel;
    free(w);
    c->writes--;
    if (c->broken || c->closing)
        return;
    if (uv_status != 0)
        end_by_uv(c, uv_status);
    else if (c->events.drained != NULL && c->writes == 0)
        c->events.drained(c->events.ctx);
}

/* Writes what TLS has put out; without TLS, `bytes`. */
static enum status put_out(struct channel *c, const uint8_t *bytes, size_t length)
{
    if (c->tls != NULL)
        length = tls_output_bytes(c->tls);
    if (length == 0)
        return STATUS_OK;
    struct channel_write *w = malloc(sizeof *w + length);
    if (w == NULL)
        return STATUS_FAILED;
    w->channel = c;
    if (c->tls != NULL)
        ASSERT(tls_output(c->tls, w->bytes, length) == length);
    else
        memcpy(w->bytes, bytes, length);
    uv_buf_t buf = uv_buf_init((char *)w->bytes, (unsigned)length);
    if (uv_write(&w->write, &c->socket.stream, &buf, 1, on_written) != 0) {
        free(w);
        return STATUS_UNREACHABLE;
    }
    c->writes++;
    return STATUS_OK;
}

enum status channel_write(struct channel *c, const uint8_t *bytes, size_t length)
{
    struct error err;
    if (c->broken || c->closing)
        return STATUS_UNREACHABLE;
    ASSERT(c->ready);
    if (c->tls != NULL && tls_write(c->tls, bytes, length, &err) != STATUS_OK)
        return err.status;
    return put_out(c, bytes, length);
}

size_t channel_queue_bytes(const struct channel *c)
{
    return uv_stream_get_write_queue_size(&c->socket.stream);
}

/* ---- in ---- */

/* Decrypts all that is available. After an error, `length` counts the good bytes before it. */
static enum status decrypt(struct channel *c, size_t received, size_t *length, struct error *err)
{
    size_t got = 0;
    *length = 0;
    if (tls_receive(c->tls, c->read, received, err) != STATUS_OK)
        return err->status;
    do {
        ASSERT(*length < sizeof c->plain);
        if (tls_read(c->tls, c->plain + *length, sizeof c->plain - *length, &got, err) != STATUS_OK)
            return err->status;
        *length += got;
    } while (got > 0);
    return STATUS_OK;
}

static bool has_allowance(const struct channel *c)
{
    return tls_peer(c->tls)->kind == TLS_NOBODY || (c->events.limits_readers && tls_peer(c->tls)->kind != TLS_OPERATOR);
}

static void on_read_tls(struct channel *c, size_t received)
{
    struct error err = ERROR_NONE;
    size_t length = 0;
    bool was_ready = c->ready;
    enum status status = decrypt(c, received, &length, &err);
    enum status sent = put_out(c, NULL, 0); /* the handshake's next message, or why there is none */
    c->ready = tls_established(c->tls);
    c->spent_bytes += has_allowance(c) ? received : 0;
    if (status == STATUS_OK && c->spent_bytes > ALLOWANCE_BYTES)
        status = error_set(&err, STATUS_REFUSED, "it has sent more than %d KiB without ending a request",
                           ALLOWANCE_BYTES / 1024);
    if (c->ready && !was_ready)
        c->events.ready(c->events.ctx);
    if (length > 0 && !c->over && !c->closing)
        c->events.bytes(c->events.ctx, c->plain, length);
    if (status != STATUS_OK)
        end(c, &err);
    else if (sent != STATUS_OK)
        end_by_uv(c, UV_EPIPE);
    else if (tls_ended(c->tls))
        end(c, NULL);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct channel *c = handle->data;
    (void)suggested;
    *buf = uv_buf_init((char *)c->read, sizeof c->read);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct channel *c = stream->data;
    (void)buf;
    if (n > 0 && !c->heard) {
        c->heard = true;
        if (c->events.heard != NULL && !c->events.heard(c->events.ctx))
            return;
    }
    if (n < 0)
        end_by_uv(c, (int)n);
    else if (n > 0 && c->tls != NULL)
        on_read_tls(c, (size_t)n);
    else if (n > 0)
        c->events.bytes(c->events.ctx, c->read, (size_t)n);
}

size_t channel_renew_allowance(struct channel *c)
{
    size_t spent_bytes = c->spent_bytes;

    c->spent_bytes = 0;
    return spent_bytes;
}

void channel_pause(struct channel *c)
{
    uv_read_stop(&c->socket.stream);
}

enum status channel_resume(struct channel *c)
{
    int rv = c->over || c->closing ? UV_EOF : uv_read_start(&c->socket.stream, on_alloc, on_read);
    return rv == 0 || rv == UV_EALREADY ? STATUS_OK : STATUS_UNREACHABLE;
}

/* ---- life ---- */

enum status channel_begin(struct channel *c, struct tls_context *tls, const struct tls_options *options,
                          const struct channel_events *events, struct error *err)
{
    ASSERT(c->tls == NULL && !c->closing);
    c->events = *events;
    c->ready = tls == NULL;
    if (tls != NULL) {
        c->tls = tls_create(tls, options, err);
        if (c->tls == NULL)
            return err->status;
    }
    int rv = uv_read_start(&c->socket.stream, on_alloc, on_read);
    if (rv != 0)
        return error_set(err, STATUS_UNREACHABLE, "%s", uv_strerror(rv));
    return put_out(c, NULL, 0) == STATUS_OK ? STATUS_OK : error_set(err, STATUS_UNREACHABLE, "cannot write");
}

void channel_set_events(struct channel *c, const struct channel_events *events)
{
    c->events = *events;
}

const struct tls_identity *channel_peer(const struct channel *c)
{
    return c->tls != NULL ? tls_peer(c->tls) : NULL;
}

enum status channel_check_again(const struct channel *c, const struct tls_context *tls, bool by_clock,
                                struct error *err)
{
    return c->tls != NULL ? tls_check_again(c->tls, tls, by_clock, err) : STATUS_OK;
}

bool channel_host(const struct channel *c, char out[ADDRESS_TEXT_MAX])
{
    struct sockaddr_storage peer = { 0 };
    int length = sizeof peer;
    if (uv_tcp_getpeername(&c->socket.tcp, (struct sockaddr *)&peer, &length) != 0)
        return false;
    address_unmap(&peer);
    address_text(&peer, false, out, ADDRESS_TEXT_MAX);
    return true;
}

static void on_closed(uv_handle_t *handle)
{
    struct channel *c = handle->data;
    void (*closed)(void *) = c->closed;
    void *ctx = c->closed_ctx;
    tls_destroy(c->tls);
    free(c);
    closed(ctx);
}

void channel_close(struct channel *c, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(!c->closing);
    c->closed = closed;
    c->closed_ctx = ctx;
    if (c->tls != NULL && !c->broken) {
        tls_end(c->tls);
        (void)put_out(c, NULL, 0); /* a courtesy */
    }
    c->closing = true;
    uv_close(&c->socket.handle, on_closed);
}
