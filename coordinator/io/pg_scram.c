/* libpq computes a SCRAM login inside PQconnectPoll, with as many rounds as the server asks for. A role may set its own verifier, so whoever has the password of
 * the probes could stop every node's loop for minutes. So the server's request is looked at before libpq reads it. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "io/pg_internal.h"

#define ROUNDS_MAX 65536ul /* about 80 ms; PostgreSQL's default is 4096 */
#define HEAD_BYTES 9       /* 'R', the length, and the kind of request */
#define AUTHENTICATION_OK 0
#define SASL_CONTINUE 11

#define NOT_WHOLE (-2)

/* Leaves the bytes for libpq. NOT_WHOLE: part of a TLS record. */
static int peek(PGconn *conn, char *out, int capacity_bytes)
{
    SSL *ssl = PQsslStruct(conn, "OpenSSL");
    int got;

    if (pg_unread_bytes(conn) == 0)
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

static uint32_t number_at(const char *bytes)
{
    uint32_t number;

    memcpy(&number, bytes, sizeof number);
    return ntohl(number);
}

static bool asks_too_much(const char *text, size_t length)
{
    const char *rounds = memmem(text, length, ",i=", 3);

    return rounds != NULL && strtoul(rounds + 3, NULL, 10) > ROUNDS_MAX;
}

/* libpq would keep the beginning of a message, and what follows could not be understood here. A real server sends each request whole.
 * Any other message than a request or a protocol version ends the login. */
enum status pg_scram_check(PGconn *conn, struct error *err)
{
    char bytes[2100] = { 0 }; /* libpq takes no request of more than 2000 bytes */
    int got = PQstatus(conn) == CONNECTION_AWAITING_RESPONSE ? peek(conn, bytes, sizeof bytes - 1) : 0;

    if (got == NOT_WHOLE)
        return STATUS_UNKNOWN;
    for (size_t at = 0, length; got > 0 && at < (size_t)got && (bytes[at] == 'R' || bytes[at] == 'v'); at += length) {
        const char *message = bytes + at;
        size_t left = (size_t)got - at;

        length = left >= HEAD_BYTES ? 1 + (size_t)number_at(message + 1) : 0;
        if (length < HEAD_BYTES || length > left || at + length == sizeof bytes - 1)
            return error_set(err, STATUS_INVALID,
                             "it has sent a part of a login request, which PostgreSQL does not do");
        if (message[0] == 'R' && number_at(message + 5) == AUTHENTICATION_OK)
            break;
        if (message[0] == 'R' && number_at(message + 5) == SASL_CONTINUE &&
            asks_too_much(message + HEAD_BYTES, length - HEAD_BYTES))
            return error_set(err, STATUS_INVALID,
                             "its password takes over %lu SCRAM rounds: set it again with scram_iterations = 4096",
                             ROUNDS_MAX);
    }
    return STATUS_OK;
}
