/* Warns of a node certificate's expiry, with the fix: 30, 7 and 1 days before, and once it has expired. */
#ifndef COORD_IO_TLS_EXPIRY_H
#define COORD_IO_TLS_EXPIRY_H

#include <stdint.h>

struct tls_validity { /* seconds since 1970 */
    int64_t certificate_begin_s, certificate_end_s;
    int64_t authority_end_s; /* the earliest expiry in the chain above our certificate */
};

enum tls_expiry { TLS_EXPIRY_FAR, TLS_EXPIRY_MONTH, TLS_EXPIRY_WEEK, TLS_EXPIRY_DAY, TLS_EXPIRY_NOW };

#define TLS_EXPIRY_TEXT_MAX_BYTES 200

/* Describes whichever expires first, the certificate or its authority. Both texts are "" for TLS_EXPIRY_FAR. A certificate that is not valid yet
 * counts as expired. */
enum tls_expiry tls_expiry_say(const struct tls_validity *v, int64_t now_s, char summary[TLS_EXPIRY_TEXT_MAX_BYTES],
                               char way_out[TLS_EXPIRY_TEXT_MAX_BYTES]);

#endif
