/* Mutual TLS 1.3 on buffers: bytes from the socket go in and plain bytes come out, and the other way round. Owns no socket and no timer.
 * Checks that the peer's certificate is valid and signed by our authority, and reads its identity (io/tls_identity.h). The caller decides what each
 * identity may do, how long a handshake may take, and how much may be queued for a slow peer.
 *
 * There is no session resumption and no 0-RTT: each connection shows its certificate. For one thread only. */
#ifndef COORD_IO_TLS_H
#define COORD_IO_TLS_H

#include "base/status.h"
#include "io/tls_expiry.h"
#include "io/tls_identity.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* How much more may come out than went in, when the input completes an earlier record. */
#define TLS_RECORD_MAX_BYTES (16 * 1024 + 512)

/* ---- our certificate and the trusted authorities ---- */

/* PEM files. `certificate`: our own, then intermediate ones if any. `key`: unencrypted, readable by its owner only. `authority`: one or more
 * certificates, all trusted; there are two while one replaces the other. */
struct tls_files {
    const char *certificate, *key, *authority;
};

struct tls_context; /* opaque */

/* The paths are copied. NULL and `err`, which names the file and the fix: NOT_FOUND, REFUSED (others may read the key), INVALID (no PEM, key of another
 * certificate, not of this authority, not exactly one coord: URI). Validity in time is not looked at: see tls_context_validity. */
struct tls_context *tls_context_create(const struct tls_files *files, struct error *err);

/* Reads the three files again, for new connections. After a failure the old contents stay in force. INVALID also when the new certificate has
 * another identity, or is out of date while the old one is not. In the last case the context stays stale, since time may mend that. */
enum status tls_context_reload(struct tls_context *c, struct error *err);

/* True when a file has changed since the last attempt to read it. */
bool tls_context_stale(const struct tls_context *c);

/* The identity in our own certificate. */
const struct tls_identity *tls_context_identity(const struct tls_context *c);

struct tls_validity tls_context_validity(const struct tls_context *c);

/* Names the authority at the top of our own chain: the first bytes of the SHA-256 of its public key. For warnings only; it proves nothing. */
uint64_t tls_context_authority(const struct tls_context *c);
/* Is an authority of that name among the trusted ones? */
bool tls_context_trusts(const struct tls_context *c, uint64_t authority);

/* A seal (HMAC-SHA256) that only the holder of our private key can make or verify, for data that this side gives out and later gets back. Begin the
 * bytes with the seal's purpose. */
#define TLS_SEAL_BYTES 32
void tls_context_seal(const struct tls_context *c, const void *bytes, size_t length, uint8_t out[TLS_SEAL_BYTES]);

/* Existing connections stay usable. */
void tls_context_destroy(struct tls_context *c);

/* ---- one connection ---- */

enum tls_side { TLS_CLIENT, TLS_SERVER };

struct tls_options {
    enum tls_side side;
    bool certificate_optional; /* server: a client may show none (TLS_NOBODY), but never a bad one */
    enum tls_kind peer_kind;   /* TLS_NOBODY: any kind */
    uint64_t peer_id;          /* of a node; 0: any node */
};

struct tls; /* opaque */

/* A client's first bytes are output at once. NULL and `err` (FAILED) when out of memory. */
struct tls *tls_create(struct tls_context *c, const struct tls_options *options, struct error *err);
void tls_destroy(struct tls *t);

/* For a client whose socket another library owns (libcurl): gives that library's SSL_CTX the certificate and authorities of `c`. `ssl_ctx` borrows
 * the result. Only tls_refusal and tls_destroy may be called on the result. */
struct tls *tls_create_for(struct tls_context *c, const struct tls_options *options, void *ssl_ctx);

/* Why one side refused the other, as tls_receive would report it; NULL when neither did. */
const struct error *tls_refusal(const struct tls *t);

/* Takes all bytes and drives the handshake. Then call tls_read until it gives nothing, and send the output. Send it after a failure too: it tells
 * the peer why. REFUSED: the peer has the wrong identity, or refuses us. CORRUPT: the bytes are not TLS. */
enum status tls_receive(struct tls *t, const uint8_t *bytes, size_t length, struct error *err);

/* Plain bytes in `out`; *length 0: more must be received first. Errors as for tls_receive. */
enum status tls_read(struct tls *t, uint8_t *out, size_t capacity, size_t *length, struct error *err);

/* Encrypts all; only when established. FAILED: out of memory, or the connection is broken. */
enum status tls_write(struct tls *t, const uint8_t *bytes, size_t length, struct error *err);

/* Says that nothing more will be written. */
void tls_end(struct tls *t);

/* The output for the socket: its size, and its next bytes. */
size_t tls_output_bytes(const struct tls *t);
size_t tls_output(struct tls *t, uint8_t *out, size_t capacity);

/* REFUSED when `c` has been reloaded since the handshake, and no longer has the authority of the peer's certificate. With `by_clock`, also when
 * that certificate or one of its issuers has expired. */
enum status tls_check_again(const struct tls *t, const struct tls_context *c, bool by_clock, struct error *err);

bool tls_established(const struct tls *t);
bool tls_ended(const struct tls *t);                      /* the peer has said that it writes nothing more */
const struct tls_identity *tls_peer(const struct tls *t); /* TLS_NOBODY before tls_established */

#endif
