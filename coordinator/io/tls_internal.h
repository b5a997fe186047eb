/* What tls_context.c (files, reload) and tls.c (one connection) share; nobody else includes this. */
#ifndef COORD_IO_TLS_INTERNAL_H
#define COORD_IO_TLS_INTERNAL_H

#include "io/tls.h"

#include <openssl/ssl.h>
#include <sys/stat.h>
#include <time.h>

#define AUTHORITIES_MAX 16 /* in one file */
/* OpenSSL decodes every certificate that a stranger sends before it verifies one, and by default takes 100 KiB of them. */
#define TLS_CHAIN_MAX_BYTES 8192

enum { FILE_CERTIFICATE, FILE_KEY, FILE_AUTHORITY, FILE_COUNT };

struct tls_context {
    char *paths[FILE_COUNT];
    struct stat stamps[FILE_COUNT]; /* of what was read last */
    SSL_CTX *ssl;
    struct tls_identity identity;
    struct tls_validity validity;
    uint64_t authority, trusted[AUTHORITIES_MAX]; /* tls_context_authority() */
    unsigned trusted_count;
};

/* False: the certificate does not have exactly one coord: URI, or that URI is malformed. */
bool tls_identity_of(X509 *certificate, struct tls_identity *out);

struct tls_way {   /* the authorities above a certificate */
    int64_t end_s; /* the earliest of their ends */
    uint64_t top;  /* tls_context_authority() */
};

/* X509_V_OK, or why no authority of `c` vouches for the certificate. Ignores the time. `out` may be NULL. */
int tls_verify_timeless(const struct tls_context *c, X509 *certificate, STACK_OF(X509) * chain, struct tls_way *out);

/* OpenSSL's text for the first thing that went wrong; its queue is empty then. */
const char *tls_openssl_reason(void);

#endif
