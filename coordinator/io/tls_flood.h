/* OpenSSL's client skips any number of HelloRequests, and millions of empty records, without returning, before it has seen a certificate. libpq and libcurl let it read the socket itself, so
 * whoever answers at a probed address could hold the loop for ever. */
#ifndef COORD_IO_TLS_FLOOD_H
#define COORD_IO_TLS_FLOOD_H

/* A TLS connection of any SSL_CTX that this process makes from now on fails when it has received a thousand handshake messages, or 32 as the server, or 2000 records of such messages. Call once, before any
 * thread starts. */
void tls_flood_limit(void);

#endif
