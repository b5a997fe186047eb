/* A context holds the three files as they were read at one time; it is complete or does not exist. Each connection has its own reference to the
 * SSL_CTX, so a reload does not affect existing connections.
 *
 * Failure modes: every error names its file. A file that is half-way through being replaced is such an error; the next check finds it changed again. */
#include "io/tls_internal.h"

#include "base/check.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/disk_file.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX_BYTES (256 * 1024)
#define CHAIN_MAX 8 /* intermediate certificates that we send */
#define VERIFY_DEPTH 5

/* ---- files ---- */

static const char *const file_words[FILE_COUNT] = { "certificate", "key", "authority" };

/* The file's bytes, in memory that is wiped when it is freed. A regular local file: reading it does not block for long. */
static BIO *file_open(struct tls_context *c, int which, struct error *err)
{
    const char *word = file_words[which], *path = c->paths[which];
    char *bytes = memory_uninitialized(FILE_MAX_BYTES + 1);
    BIO *bio = NULL;
    struct stat st = { 0 };
    size_t length;
    int why;

    why = disk_file_load(path, bytes, FILE_MAX_BYTES + 1, &length, &st);
    c->stamps[which] = st;
    if (why != 0) {
        error_set(err, why == ENOENT ? STATUS_NOT_FOUND : STATUS_FAILED, "%s %s: %s%s", word, path, strerror(why),
                  why == ENOENT ? ": `coordctl pki` makes certificates" : "");
    } else if (!S_ISREG(st.st_mode)) {
        error_set(err, STATUS_INVALID, "%s %s: not a regular file", word, path);
    } else if (length > FILE_MAX_BYTES) {
        error_set(err, STATUS_INVALID, "%s %s: longer than %d bytes", word, path, FILE_MAX_BYTES);
    } else if (which == FILE_KEY && (st.st_mode & 077) != 0) {
        error_set(err, STATUS_REFUSED, "key %s: others may read it (mode %o): chmod 600 %s", path,
                  (unsigned)(st.st_mode & 0777), path);
    } else {
        bio = BIO_new(BIO_s_secmem());
        ASSERT(bio != NULL && BIO_write(bio, bytes, (int)length) == (int)length);
    }
    explicit_bzero(bytes, length);
    free(bytes);
    return bio;
}

const char *tls_openssl_reason(void)
{
    const char *text = ERR_reason_error_string(ERR_get_error());

    ERR_clear_error();
    return text != NULL ? text : "no reason given";
}

/* ---- certificates ---- */

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts;

    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

bool tls_identity_of(X509 *certificate, struct tls_identity *out)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    const int prefix = (int)strlen(TLS_IDENTITY_URI_PREFIX);
    unsigned ours = 0;
    bool good = false;

    *out = (struct tls_identity){ .kind = TLS_NOBODY };
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type != GEN_URI)
            continue;
        const char *uri = (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
        int length = ASN1_STRING_length(name->d.uniformResourceIdentifier);
        if (length < prefix || memcmp(uri, TLS_IDENTITY_URI_PREFIX, (size_t)prefix) != 0)
            continue;
        ours++;
        good = tls_identity_parse(uri, (size_t)length, out);
    }
    GENERAL_NAMES_free(names);
    if (good && ours == 1)
        return true;
    *out = (struct tls_identity){ .kind = TLS_NOBODY };
    return false;
}

/* Every certificate of a PEM file; NULL and `err` when there is none, one too many, or something else between them. */
static STACK_OF(X509) * certificates_read(struct tls_context *c, int which, int count_max, struct error *err)
{
    const char *path = c->paths[which];
    BIO *bio = file_open(c, which, err);
    X509 *one;

    if (bio == NULL)
        return NULL;
    STACK_OF(X509) *all = sk_X509_new_null();
    ASSERT(all != NULL);
    ERR_clear_error();
    while ((one = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL)
        ASSERT(sk_X509_push(all, one) > 0);
    BIO_free(bio);
    bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    if (at_end && sk_X509_num(all) > 0 && sk_X509_num(all) <= count_max) {
        ERR_clear_error();
        return all;
    }
    if (!at_end)
        error_set(err, STATUS_INVALID, "%s %s: damaged: %s", file_words[which], path, tls_openssl_reason());
    else if (sk_X509_num(all) == 0)
        error_set(err, STATUS_INVALID, "%s %s: no certificate in it (PEM: -----BEGIN CERTIFICATE-----)",
                  file_words[which], path);
    else
        error_set(err, STATUS_INVALID, "%s %s: more than %d certificates", file_words[which], path, count_max);
    ERR_clear_error();
    sk_X509_pop_free(all, X509_free);
    return NULL;
}

/* Refuses to give a passphrase: OpenSSL's prompt would stop the daemon. */
static int no_passphrase(char *out, int capacity, int writing, void *ctx)
{
    (void)out;
    (void)capacity;
    (void)writing;
    *(bool *)ctx = true;
    return -1;
}

static enum status load_key(struct tls_context *c, struct error *err)
{
    const char *path = c->paths[FILE_KEY];
    bool encrypted = false;
    BIO *bio = file_open(c, FILE_KEY, err);

    if (bio == NULL)
        return err->status;
    ERR_clear_error();
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, no_passphrase, &encrypted);
    BIO_free(bio);
    if (encrypted)
        error_set(
            err, STATUS_INVALID,
            "key %s: it is encrypted, and coord cannot ask for a passphrase: store it without a passphrase, mode 600",
            path);
    else if (key == NULL)
        error_set(err, STATUS_INVALID, "key %s: no private key in PEM: %s", path, tls_openssl_reason());
    else if (SSL_CTX_use_PrivateKey(c->ssl, key) != 1 || SSL_CTX_check_private_key(c->ssl) != 1)
        error_set(err, STATUS_INVALID, "key %s: it is not the key of certificate %s", path, c->paths[FILE_CERTIFICATE]);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return err->status;
}

/* The length of the message that carries them (RFC 8446, 4.4.2). */
static long chain_bytes(const STACK_OF(X509) * all)
{
    long bytes = 4;

    for (int i = 0; i < sk_X509_num(all); i++)
        bytes += 5 + i2d_X509(sk_X509_value(all, i), NULL);
    return bytes;
}

static enum status load_certificate(struct tls_context *c, struct error *err)
{
    const char *path = c->paths[FILE_CERTIFICATE];
    STACK_OF(X509) *all = certificates_read(c, FILE_CERTIFICATE, 1 + CHAIN_MAX, err);

    if (all == NULL)
        return err->status;
    X509 *own = sk_X509_value(all, 0);
    c->validity.certificate_begin_s = seconds_of(X509_get0_notBefore(own));
    c->validity.certificate_end_s = seconds_of(X509_get0_notAfter(own));
    if (SSL_CTX_use_certificate(c->ssl, own) != 1)
        error_set(err, STATUS_INVALID, "certificate %s: %s", path, tls_openssl_reason());
    else if (!tls_identity_of(own, &c->identity))
        error_set(
            err, STATUS_INVALID,
            "certificate %s: it must name exactly one of coord:node:ID, coord:operator:NAME, coord:viewer:NAME as "
            "URI among its alternative names",
            path);
    else if (chain_bytes(all) > TLS_CHAIN_MAX_BYTES)
        error_set(err, STATUS_INVALID,
                  "certificate %s: its certificates take %ld bytes, and a node accepts %d: leave the root out, or use "
                  "fewer intermediate authorities",
                  path, chain_bytes(all), TLS_CHAIN_MAX_BYTES);
    for (int i = 1; i < sk_X509_num(all) && err->status == STATUS_OK; i++)
        if (SSL_CTX_add1_chain_cert(c->ssl, sk_X509_value(all, i)) != 1)
            error_set(err, STATUS_INVALID, "certificate %s: number %d in it: %s", path, i + 1, tls_openssl_reason());
    sk_X509_pop_free(all, X509_free);
    return err->status;
}

static uint64_t authority_name(const X509 *authority)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    uint64_t name = 0;

    ASSERT(X509_pubkey_digest(authority, EVP_sha256(), digest, NULL) == 1);
    for (size_t i = 0; i < sizeof name; i++)
        name = name << 8 | digest[i];
    return name;
}

static enum status load_authority(struct tls_context *c, struct error *err)
{
    STACK_OF(X509) *all = certificates_read(c, FILE_AUTHORITY, AUTHORITIES_MAX, err);

    if (all == NULL)
        return err->status;
    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *one = sk_X509_value(all, i);
        if (X509_check_ca(one) == 0 && err->status == STATUS_OK)
            error_set(err, STATUS_INVALID,
                      "authority %s: its certificate %d is not a CA certificate (CA:TRUE is missing)",
                      c->paths[FILE_AUTHORITY], i + 1);
        ASSERT(X509_STORE_add_cert(SSL_CTX_get_cert_store(c->ssl), one) == 1);
        ASSERT(SSL_CTX_add_client_CA(c->ssl, one) == 1);
        c->trusted[c->trusted_count++] = authority_name(one);
    }
    sk_X509_pop_free(all, X509_free);
    return err->status;
}

int tls_verify_timeless(const struct tls_context *c, X509 *certificate, STACK_OF(X509) * chain, struct tls_way *out)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int code = X509_V_OK;

    ASSERT(check != NULL);
    ASSERT(X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(c->ssl), certificate, chain) == 1);
    X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
    if (X509_verify_cert(check) != 1) {
        code = X509_STORE_CTX_get_error(check);
        ASSERT(code != X509_V_OK);
    } else if (out != NULL) {
        const STACK_OF(X509) *way = X509_STORE_CTX_get0_chain(check);
        *out = (struct tls_way){ .end_s = INT64_MAX, .top = authority_name(sk_X509_value(way, sk_X509_num(way) - 1)) };
        for (int i = sk_X509_num(way) > 1 ? 1 : 0; i < sk_X509_num(way); i++) {
            int64_t one_s = seconds_of(X509_get0_notAfter(sk_X509_value(way, i)));
            if (one_s < out->end_s)
                out->end_s = one_s;
        }
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return code;
}

/* Checks that a peer which trusts our authority would accept our certificate. Ignores the time: an expired certificate is loaded, so that the node
 * runs and can report the problem. */
static enum status check_own(struct tls_context *c, struct error *err)
{
    X509 *own = SSL_CTX_get0_certificate(c->ssl);
    STACK_OF(X509) *chain = NULL;
    struct tls_way way = { 0 };
    int code;

    ASSERT(SSL_CTX_get0_chain_certs(c->ssl, &chain) == 1);
    code = tls_verify_timeless(c, own, chain, &way);
    c->validity.authority_end_s = way.end_s;
    c->authority = way.top;
    if (code != X509_V_OK)
        return error_set(err, STATUS_INVALID, "certificate %s cannot be verified by the authority in %s: %s",
                         c->paths[FILE_CERTIFICATE], c->paths[FILE_AUTHORITY], X509_verify_cert_error_string(code));
    if (X509_check_purpose(own, X509_PURPOSE_SSL_CLIENT, 0) != 1 ||
        (c->identity.kind == TLS_NODE && X509_check_purpose(own, X509_PURPOSE_SSL_SERVER, 0) != 1))
        return error_set(err, STATUS_INVALID, "certificate %s: its (extended) key usage forbids it to be a client's%s",
                         c->paths[FILE_CERTIFICATE],
                         c->identity.kind == TLS_NODE ? " or a server's: a node needs both" : "");
    return STATUS_OK;
}

/* ---- context ---- */

/* Fills a context that has its paths. */
static enum status load(struct tls_context *c, struct error *err)
{
    struct stat st;

    for (int i = 0; i < FILE_COUNT; i++) /* also of the files after a bad one, or they would seem changed for ever */
        if (stat(c->paths[i], &st) == 0)
            c->stamps[i] = st;
    *err = ERROR_NONE;
    c->ssl = SSL_CTX_new(TLS_method());
    ASSERT(c->ssl != NULL);
    ASSERT(SSL_CTX_set_min_proto_version(c->ssl, TLS1_3_VERSION) == 1);
    /* Otherwise a stranger may choose ffdhe8192, which costs twenty times as much. A host in FIPS mode may lack X25519. */
    ASSERT(SSL_CTX_set1_groups_list(c->ssl, "X25519:P-256") == 1 || SSL_CTX_set1_groups_list(c->ssl, "P-256") == 1);
    ASSERT(SSL_CTX_set_num_tickets(c->ssl, 0) == 1);
    SSL_CTX_set_session_cache_mode(c->ssl, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(c->ssl, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_verify_depth(c->ssl, VERIFY_DEPTH);
    if (load_certificate(c, err) == STATUS_OK && load_key(c, err) == STATUS_OK && load_authority(c, err) == STATUS_OK)
        (void)check_own(c, err);
    return err->status;
}

static void context_init(struct tls_context *c, const char *certificate, const char *key, const char *authority)
{
    const char *paths[FILE_COUNT] = { certificate, key, authority };

    *c = (struct tls_context){ .ssl = NULL };
    for (int i = 0; i < FILE_COUNT; i++) {
        c->paths[i] = memory_text(paths[i]);
    }
}

static void context_close(struct tls_context *c)
{
    for (int i = 0; i < FILE_COUNT; i++)
        free(c->paths[i]);
    SSL_CTX_free(c->ssl);
}

struct tls_context *tls_context_create(const struct tls_files *files, struct error *err)
{
    struct error ignored;
    struct tls_context *c = memory_uninitialized(sizeof *c);

    context_init(c, files->certificate, files->key, files->authority);
    if (load(c, err != NULL ? err : &ignored) == STATUS_OK)
        return c;
    tls_context_destroy(c);
    return NULL;
}

static bool is_in_date(const struct tls_validity *v)
{
    char summary[TLS_EXPIRY_TEXT_MAX_BYTES], way_out[TLS_EXPIRY_TEXT_MAX_BYTES];

    return tls_expiry_say(v, clock_wall_ms() / 1000, summary, way_out) != TLS_EXPIRY_NOW;
}

enum status tls_context_reload(struct tls_context *c, struct error *err)
{
    struct tls_context next;
    char was[TLS_IDENTITY_TEXT_MAX_BYTES], is[TLS_IDENTITY_TEXT_MAX_BYTES];

    context_init(&next, c->paths[FILE_CERTIFICATE], c->paths[FILE_KEY], c->paths[FILE_AUTHORITY]);
    if (load(&next, err) == STATUS_OK && !tls_identity_equal(&next.identity, &c->identity))
        error_set(err, STATUS_INVALID, "certificate %s now names %s, but this process runs as %s",
                  c->paths[FILE_CERTIFICATE], tls_identity_text(&next.identity, is),
                  tls_identity_text(&c->identity, was));
    if (err->status != STATUS_OK) {
        memcpy(c->stamps, next.stamps, sizeof c->stamps);
    } else if (is_in_date(&c->validity) && !is_in_date(&next.validity)) {
        error_set(err, STATUS_INVALID, "certificate %s has expired or is not valid yet, or its authority has expired",
                  c->paths[FILE_CERTIFICATE]);
        /* Stay stale: the new files may become valid, and the old ones may come back with their old stamps. */
        memset(c->stamps, 0, sizeof c->stamps);
    } else {
        context_close(c);
        *c = next;
        return STATUS_OK;
    }
    context_close(&next);
    return err->status;
}

bool tls_context_stale(const struct tls_context *c)
{
    for (int i = 0; i < FILE_COUNT; i++) {
        struct stat now;
        if (stat(c->paths[i], &now) != 0)
            now = (struct stat){ 0 };
        if (!disk_file_same(&now, &c->stamps[i]))
            return true;
    }
    return false;
}

const struct tls_identity *tls_context_identity(const struct tls_context *c)
{
    return &c->identity;
}

uint64_t tls_context_authority(const struct tls_context *c)
{
    return c->authority;
}

bool tls_context_trusts(const struct tls_context *c, uint64_t authority)
{
    for (unsigned i = 0; i < c->trusted_count; i++)
        if (c->trusted[i] == authority)
            return true;
    return false;
}

struct tls_validity tls_context_validity(const struct tls_context *c)
{
    return c->validity;
}

void tls_context_seal(const struct tls_context *c, const void *bytes, size_t length, uint8_t out[TLS_SEAL_BYTES])
{
    unsigned char *key = NULL;
    unsigned sealed = 0;
    int key_bytes = i2d_PrivateKey(SSL_CTX_get0_privatekey(c->ssl), &key);

    ASSERT(key_bytes > 0);
    ASSERT(HMAC(EVP_sha256(), key, key_bytes, bytes, length, out, &sealed) != NULL && sealed == TLS_SEAL_BYTES);
    OPENSSL_clear_free(key, (size_t)key_bytes);
}

void tls_context_destroy(struct tls_context *c)
{
    if (c == NULL)
        return;
    context_close(c);
    free(c);
}
