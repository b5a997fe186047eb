/* A text signed with a node's certificate, to be verified years later: CMS (RFC 5652) in PEM, with the text and the certificate inside. `openssl cms
 * -verify` reads it as well. Decides which signatures count; does not interpret the text. For one thread only. */
#ifndef COORD_IO_TLS_SIGNED_H
#define COORD_IO_TLS_SIGNED_H

#include "io/tls.h"

/* Gives: free() it. NULL and `err`: no CMS can be made with this key (Ed25519), or the certificate or its authority is not valid now (REFUSED):
 * tls_signed_open would never accept that signature. */
char *tls_signed_make(const struct tls_context *c, const char *text, struct error *err);

struct tls_signed {
    struct tls_identity signer;
    int64_t at_s; /* by the signer's clock, seconds since 1970 */
    char *text;   /* free() it; NULL after an error */
};
/* Reads the first signed text in `pem`, ignoring what is around it. `authority` is the PEM file of the cluster's authority; with NULL the signer's
 * certificate is not verified. An expired certificate is accepted if it was valid at `at_s`. INVALID: there is no signed text. REFUSED: the text was
 * changed, or no node of this authority signed it. Blocks while it reads the file. */
enum status tls_signed_open(const char *pem, const char *authority, struct tls_signed *out, struct error *err);

#endif
