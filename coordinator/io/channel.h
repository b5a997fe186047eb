/* One connection over TCP or a unix socket, on the loop, with or without mutual TLS. The owner sees plain bytes only.
 * The channel ends a connection that is broken or refused. The owner decides when to connect, what to send, and when to give up.
 *
 * Between nodes (channel_options) the socket has no delay, gives up unacknowledged data after 3 s, and gives up an idle dead peer after 1 s and 3
 * probes. With TCP's defaults, a healed partition was noticed only after 40 s. */
#ifndef COORD_IO_CHANNEL_H
#define COORD_IO_CHANNEL_H

#include "base/status.h"
#include "io/address.h"
#include "io/tls.h"

#include <uv.h>

struct channel; /* opaque */

/* No event is called from inside a function of this header. Inside each event the owner may close the channel or hand it to another owner. */
struct channel_events {
    void *ctx;
    bool limits_readers; /* viewers and nodes, too, get only the allowance of channel_renew_allowance() */
    /* The first bytes have arrived and are not processed yet. Return false to drop them, after closing the channel. May be NULL. */
    bool (*heard)(void *ctx);
    /* The TLS handshake is done. Not called without TLS: then the channel is ready at once. */
    void (*ready)(void *ctx);
    void (*bytes)(void *ctx, const uint8_t *bytes, size_t length); /* borrowed for the call */
    void (*drained)(void *ctx);                                    /* the kernel has taken all writes; may be NULL */
    /* The owner must still close the channel. `err` NULL: the peer sends nothing more, but may still read. Otherwise the connection is broken, and
     * this is the last event: REFUSED (the peer has the wrong identity, or refuses us), CORRUPT (it speaks another protocol) or UNREACHABLE. */
    void (*ended)(void *ctx, const struct error *err);
};

/* NULL: out of memory. `family`: AF_UNSPEC for a TCP socket that channel_adopt() will bring, AF_UNIX for a local one. */
struct channel *channel_create(uv_loop_t *loop, unsigned family, struct error *err);
/* Takes over an accepted socket. False: it is closed. */
bool channel_adopt(struct channel *c, int fd);
/* The handle as a stream, the handle to bind and connect, and the socket options, which need an existing socket. */
uv_stream_t *channel_stream(struct channel *c);
uv_tcp_t *channel_tcp(struct channel *c);
enum status channel_options(struct channel *c, struct error *err);

/* Call when connected: begins the handshake, if any, and reading. `tls` NULL: no TLS. `tls` and `options` are borrowed for the call. */
enum status channel_begin(struct channel *c, struct tls_context *tls, const struct tls_options *options,
                          const struct channel_events *events, struct error *err);
/* The peer's address, without the port. False: the peer has gone already. */
bool channel_host(const struct channel *c, char out[ADDRESS_TEXT_MAX]);
/* Hands the channel to another owner. */
void channel_set_events(struct channel *c, const struct channel_events *events);
/* The peer's certificate; NULL without TLS. */
const struct tls_identity *channel_peer(const struct channel *c);
/* tls_check_again; OK without TLS. */
enum status channel_check_again(const struct channel *c, const struct tls_context *tls, bool by_clock,
                                struct error *err);

/* Only when ready. Copies the bytes. UNREACHABLE: the channel is broken; close it. FAILED: out of memory. */
enum status channel_write(struct channel *c, const uint8_t *bytes, size_t length);
/* The bytes that were written and that the kernel has not taken yet. */
size_t channel_queue_bytes(const struct channel *c);

/* A TLS peer without a certificate is cut off after 32 KiB on the wire. Call this when it has ended a request. Returns how many of those bytes it has used. */
size_t channel_renew_allowance(struct channel *c);
/* Stop and resume reading, so that a slow owner slows the peer down. Nothing is delivered during a pause. */
void channel_pause(struct channel *c);
enum status channel_resume(struct channel *c);

/* Queued bytes get one try and are then dropped. `closed` fires later, when the channel is freed. */
void channel_close(struct channel *c, void (*closed)(void *ctx), void *ctx);

#endif
