/* libpq computes a SCRAM login inside PQconnectPoll, with as many rounds as the server asks for. A role may set its own verifier, so whoever has the password of
 * the probes could stop every node's loop for minutes. So the server's request is looked at before libpq reads it. */
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "io/pg_internal.h"

#define ROUNDS_MAX 65536ul /* about 80 ms; PostgreSQL's default is 4096 */
#define HEAD_BYTES 9       /* 'R', the length, and 11 for AuthenticationSASLContinue */

#define NOT_WHOLE (-2)

/* Leaves the bytes for libpq. Without any it does not read, since that would take an error off the socket. NOT_WHOLE: part of a TLS record. */
static int peek(PGconn *conn, char *out, int capacity_bytes)
{
    SSL *ssl = PQsslStruct(conn, "OpenSSL");
    int unread = 0, got;

    if (ioctl(PQsocket(conn), FIONREAD, &unread) != 0 || unread == 0)
        return 0;
    if (ssl == NULL)
        return (int)recv(PQsocket(conn), out, (size_t)capacity_bytes, MSG_PEEK | MSG_DONTWAIT);
    ERR_clear_error();
    got = SSL_peek(ssl, out, capacity_bytes);
    if (got <= 0 && SSL_get_error(ssl, got) == SSL_ERROR_WANT_READ)
        got = NOT_WHOLE;
    ERR_clear_error();
    return got;
}

enum status pg_scram_check(PGconn *conn, struct error *err)
{
    char message[2100] = { 0 }; /* libpq takes none of more than 2000 bytes */
    int got = PQstatus(conn) == CONNECTION_AWAITING_RESPONSE ? peek(conn, message, sizeof message - 1) : 0;
    const char *rounds = strstr(message + HEAD_BYTES, ",i=");

    if (got == NOT_WHOLE)
        return STATUS_UNKNOWN;
    if (got <= HEAD_BYTES || message[0] != 'R' || memcmp(message + 5, "\0\0\0\13", 4) != 0 || rounds == NULL ||
        strtoul(rounds + 3, NULL, 10) <= ROUNDS_MAX)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "its password takes over %lu SCRAM rounds: set it again with scram_iterations = 4096", ROUNDS_MAX);
}
