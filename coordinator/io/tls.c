/* One connection, with OpenSSL between two memory buffers instead of on a socket.
 *
 * Failure modes: the verification callback refuses a peer inside the handshake, so that TLS tells the peer why. OpenSSL's error queue is emptied
 * before each call and read once after it. */
#include "io/tls_internal.h"

#include "base/check.h"
#include "base/memory.h"

#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#define ALERT_REASON 1000 /* OpenSSL's reason for an alert that was received is this plus its number */

struct tls {
    SSL *ssl;
    BIO *in, *out; /* owned by ssl */
    struct tls_options options;
    struct tls_identity peer;
    bool started, established, ended;
    struct error refusal; /* what our own verification said */
};

/* OpenSSL has half a dozen ways to say the commonest mistake. */
static const char *verify_text(int code)
{
    switch (code) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return "another authority signed it";
    default:
        return X509_verify_cert_error_string(code);
    }
}

/* OpenSSL calls this for each certificate of the peer's chain, the peer's own last. A refusal here reaches the peer as an alert. */
static int on_verify(int good, X509_STORE_CTX *check)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls *t = SSL_get_app_data(ssl);
    char text[TLS_IDENTITY_TEXT_MAX_BYTES];
    struct tls_identity peer;
    X509 *own = X509_STORE_CTX_get0_cert(check);

    if (good != 1) {
        (void)tls_identity_of(own, &peer);
        error_set(&t->refusal, STATUS_REFUSED, "the certificate it shows (%s) is not accepted: %s",
                  tls_identity_text(&peer, text), verify_text(X509_STORE_CTX_get_error(check)));
        return 0;
    }
    if (X509_STORE_CTX_get_error_depth(check) > 0)
        return 1;
    if (!tls_identity_of(own, &peer))
        error_set(&t->refusal, STATUS_REFUSED, "its certificate does not name exactly one coord: identity");
    else if (t->options.peer_kind != TLS_NOBODY && peer.kind != t->options.peer_kind)
        error_set(&t->refusal, STATUS_REFUSED, "its certificate is that of %s, not of a %s",
                  tls_identity_text(&peer, text), tls_kind_word(t->options.peer_kind));
    else if (t->options.peer_id != 0 && peer.id != t->options.peer_id)
        error_set(&t->refusal, STATUS_REFUSED, "its certificate is that of %s, not of node %" PRIu64,
                  tls_identity_text(&peer, text), t->options.peer_id);
    else
        t->peer = peer;
    if (t->refusal.status == STATUS_OK)
        return 1;
    X509_STORE_CTX_set_error(check, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

static enum status refused_by_peer(int alert, struct error *err)
{
    return error_set(err, STATUS_REFUSED, "the peer refuses the connection: %s (its log says more)",
                     SSL_alert_desc_string_long(alert));
}

/* Turns OpenSSL's error queue into a sentence about the peer. */
static enum status refusal_text(const struct tls *t, struct error *err)
{
    unsigned long first = ERR_peek_error();
    int reason = ERR_GET_REASON(first);

    if (t->refusal.status != STATUS_OK) {
        *err = t->refusal;
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER) {
        error_set(err, STATUS_CORRUPT, "it does not speak TLS");
    } else if (reason > ALERT_REASON && reason < ALERT_REASON + 256) {
        (void)refused_by_peer(reason - ALERT_REASON, err);
    } else if (reason == SSL_R_UNSUPPORTED_PROTOCOL || reason == SSL_R_WRONG_SSL_VERSION) {
        error_set(err, STATUS_REFUSED, "it does not offer TLS 1.3");
    } else if (reason == SSL_R_EXCESSIVE_MESSAGE_SIZE) {
        error_set(err, STATUS_REFUSED, "it sends too long a message: its certificates may take %d bytes together",
                  TLS_CHAIN_MAX_BYTES);
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        error_set(err, STATUS_REFUSED, "it shows no certificate");
    } else {
        const char *text = ERR_reason_error_string(first);
        error_set(err, STATUS_CORRUPT, "TLS failed: %s", text != NULL ? text : "no reason given");
    }
    return err->status;
}

static enum status refused(const struct tls *t, struct error *err)
{
    (void)refusal_text(t, err);
    ERR_clear_error();
    return err->status;
}

static enum status handshake(struct tls *t, struct error *err)
{
    ERR_clear_error();
    int rv = SSL_do_handshake(t->ssl);
    if (rv != 1) {
        if (SSL_get_error(t->ssl, rv) == SSL_ERROR_WANT_READ)
            return STATUS_OK;
        return refused(t, err);
    }
    if (t->peer.kind == TLS_NOBODY && !t->options.certificate_optional) /* cannot be: on_verify was not asked */
        return error_set(err, STATUS_REFUSED, "it shows no certificate");
    t->established = true;
    return STATUS_OK;
}

struct tls *tls_create(struct tls_context *c, const struct tls_options *options, struct error *err)
{
    struct tls *t = calloc(1, sizeof *t);
    struct error failed = ERROR_NONE;
    int mode = SSL_VERIFY_PEER;

    ASSERT(!options->certificate_optional || options->side == TLS_SERVER);
    if (t != NULL)
        t->ssl = SSL_new(c->ssl);
    if (t == NULL || t->ssl == NULL)
        goto fail;
    t->options = *options;
    t->in = BIO_new(BIO_s_mem());
    t->out = BIO_new(BIO_s_mem());
    if (t->in == NULL || t->out == NULL) {
        BIO_free(t->in);
        BIO_free(t->out);
        goto fail;
    }
    SSL_set_bio(t->ssl, t->in, t->out);
    SSL_set_app_data(t->ssl, t);
    if (!options->certificate_optional)
        mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_set_verify(t->ssl, mode, on_verify);
    if (options->side == TLS_SERVER) {
        (void)SSL_set_max_cert_list(t->ssl, TLS_CHAIN_MAX_BYTES);
        SSL_set_accept_state(t->ssl);
    } else {
        SSL_set_connect_state(t->ssl);
    }
    if (options->side == TLS_SERVER || handshake(t, &failed) == STATUS_OK)
        return t;
fail:
    ERR_clear_error();
    tls_destroy(t);
    error_set(err, STATUS_FAILED, "TLS: %s", failed.status != STATUS_OK ? failed.text : "out of memory");
    return NULL;
}

/* OpenSSL calls this at each step of the handshake and for each alert, including the peer's alerts after the handshake. The error queue is left for
 * the other library to read. */
static void on_turn(const SSL *ssl, int what, int value)
{
    struct tls *t = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    bool ended = ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING;

    if (what == SSL_CB_HANDSHAKE_START)
        ASSERT(SSL_set_app_data((SSL *)(uintptr_t)ssl, t) == 1); /* for on_verify */
    else if (what == SSL_CB_READ_ALERT && value >> 8 == SSL3_AL_FATAL)
        (void)refused_by_peer(value, &t->refusal);
    else if (what == SSL_CB_CONNECT_EXIT && value <= 0 && ERR_peek_error() != 0 && !ended)
        (void)refusal_text(t, &t->refusal);
}

struct tls *tls_create_for(struct tls_context *c, const struct tls_options *options, void *ssl_ctx)
{
    struct tls *t = memory_zeroed(sizeof *t);
    STACK_OF(X509) *chain = NULL;

    t->options = *options;
    ASSERT(SSL_CTX_get0_chain_certs(c->ssl, &chain) == 1);
    ASSERT(SSL_CTX_use_cert_and_key(ssl_ctx, SSL_CTX_get0_certificate(c->ssl), SSL_CTX_get0_privatekey(c->ssl), chain,
                                    1) == 1);
    ASSERT(SSL_CTX_set_min_proto_version(ssl_ctx, TLS1_3_VERSION) == 1);
    SSL_CTX_set1_cert_store(ssl_ctx, SSL_CTX_get_cert_store(c->ssl));
    SSL_CTX_set_verify(ssl_ctx, SSL_VERIFY_PEER, on_verify);
    SSL_CTX_set_app_data(ssl_ctx, t);
    SSL_CTX_set_info_callback(ssl_ctx, on_turn);
    return t;
}

const struct error *tls_refusal(const struct tls *t)
{
    return error_or_null(&t->refusal);
}

void tls_destroy(struct tls *t)
{
    if (t == NULL)
        return;
    SSL_free(t->ssl);
    free(t);
}

enum status tls_receive(struct tls *t, const uint8_t *bytes, size_t length, struct error *err)
{
    size_t taken = 0;

    if (length == 0)
        return STATUS_OK;
    if (!t->started && (bytes[0] < SSL3_RT_CHANGE_CIPHER_SPEC || bytes[0] > SSL3_RT_APPLICATION_DATA)) {
        /* OpenSSL would close without an answer. Send the alert that asks for another protocol version. */
        static const uint8_t alert[] = { SSL3_RT_ALERT, 3, 3, 0, 2, SSL3_AL_FATAL, SSL_AD_PROTOCOL_VERSION };
        if (t->options.side == TLS_SERVER)
            (void)BIO_write_ex(t->out, alert, sizeof alert, &taken);
        return error_set(err, STATUS_CORRUPT, "it does not speak TLS");
    }
    t->started = true;
    if (BIO_write_ex(t->in, bytes, length, &taken) != 1 || taken != length)
        return error_set(err, STATUS_FAILED, "out of memory");
    return t->established ? STATUS_OK : handshake(t, err);
}

enum status tls_read(struct tls *t, uint8_t *out, size_t capacity, size_t *length, struct error *err)
{
    *length = 0;
    if (!t->established || t->ended)
        return STATUS_OK;
    ERR_clear_error();
    if (SSL_read_ex(t->ssl, out, capacity, length) == 1)
        return STATUS_OK;
    *length = 0;
    switch (SSL_get_error(t->ssl, 0)) {
    case SSL_ERROR_WANT_READ:
        return STATUS_OK;
    case SSL_ERROR_ZERO_RETURN:
        t->ended = true;
        return STATUS_OK;
    default:
        return refused(t, err);
    }
}

enum status tls_write(struct tls *t, const uint8_t *bytes, size_t length, struct error *err)
{
    size_t taken = 0;

    ASSERT(t->established);
    if (length == 0)
        return STATUS_OK;
    ERR_clear_error();
    if (SSL_write_ex(t->ssl, bytes, length, &taken) == 1 && taken == length)
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "TLS: cannot encrypt: %s", tls_openssl_reason());
    return STATUS_FAILED;
}

void tls_end(struct tls *t)
{
    ERR_clear_error();
    if (t->established)
        (void)SSL_shutdown(t->ssl); /* only our half; the peer's answer is not awaited */
    ERR_clear_error();
}

size_t tls_output_bytes(const struct tls *t)
{
    return BIO_ctrl_pending(t->out);
}

size_t tls_output(struct tls *t, uint8_t *out, size_t capacity)
{
    size_t given = 0;

    return BIO_read_ex(t->out, out, capacity, &given) == 1 ? given : 0;
}

bool tls_established(const struct tls *t)
{
    return t->established;
}

bool tls_ended(const struct tls *t)
{
    return t->ended;
}

/* With somebody else's PKI a certificate may outlast its issuer. */
static bool chain_has_expired(const struct tls *t)
{
    STACK_OF(X509) *chain = SSL_get0_verified_chain(t->ssl);

    for (int i = 0; i < sk_X509_num(chain); i++)
        if (X509_cmp_current_time(X509_get0_notAfter(sk_X509_value(chain, i))) <= 0)
            return true;
    return false;
}

enum status tls_check_again(const struct tls *t, const struct tls_context *c, bool by_clock, struct error *err)
{
    X509 *peer = SSL_get0_peer_certificate(t->ssl);
    char text[TLS_IDENTITY_TEXT_MAX_BYTES];
    int code = X509_V_OK;

    if (peer == NULL)
        return STATUS_OK;
    if (by_clock && chain_has_expired(t))
        code = X509_V_ERR_CERT_HAS_EXPIRED;
    else if (SSL_get_SSL_CTX(t->ssl) != c->ssl)
        code = tls_verify_timeless(c, peer, SSL_get_peer_cert_chain(t->ssl), NULL);
    if (code == X509_V_OK)
        return STATUS_OK;
    return error_set(err, STATUS_REFUSED, "the certificate it has shown (%s) is no longer accepted: %s",
                     tls_identity_text(&t->peer, text), verify_text(code));
}

const struct tls_identity *tls_peer(const struct tls *t)
{
    static const struct tls_identity nobody = { .kind = TLS_NOBODY };

    /* A certificate that was shown proves nothing until its key has signed. */
    return t->established ? &t->peer : &nobody;
}
