#include "io/tls_flood.h"

#include <stdint.h>

#include <openssl/ssl.h>

#include "base/check.h"

#define MESSAGES_MAX 1000u      /* a handshake has about ten; tickets and key updates count too */
#define SERVER_MESSAGES_MAX 32u /* a server gets no tickets, and anybody may send it key updates, of 15 µs each */
#define RECORDS_MAX 2000u       /* of handshake messages; one message could come in millions, most of them empty */
#define COUNT_LIMIT 65536u      /* above what the last record can add to the count of messages */

/* NOLINTNEXTLINE(readability-non-const-parameter): OpenSSL fixes the signature */
static long refuse_reads(BIO *bio, int operation, const char *bytes, size_t length, int argi, long argl, int result,
                         size_t *processed)
{
    (void)bytes, (void)length, (void)argi, (void)argl, (void)processed;
    if (operation != BIO_CB_READ)
        return result;
    BIO_clear_retry_flags(bio);
    return -1;
}

/* The callback's argument holds both counts. */
static void on_message(int sent, int version, int type, const void *bytes, size_t length, SSL *ssl, void *argument)
{
    uintptr_t messages = (uintptr_t)argument % COUNT_LIMIT, records = (uintptr_t)argument / COUNT_LIMIT;

    (void)version, (void)bytes, (void)length;
    if (sent != 0)
        return;
    messages += type == SSL3_RT_HANDSHAKE;
    records += type == SSL3_RT_HEADER && SSL_in_init(ssl);
    (void)SSL_set_msg_callback_arg(ssl,
                                   (void *)(records * COUNT_LIMIT + messages)); /* NOLINT(performance-no-int-to-ptr) */
    if (messages >= (SSL_is_server(ssl) ? SERVER_MESSAGES_MAX : MESSAGES_MAX) || records >= RECORDS_MAX)
        BIO_set_callback_ex(SSL_get_rbio(ssl), refuse_reads);
}

static void on_new(void *context, void *item, CRYPTO_EX_DATA *data, int index, long argl, void *argp)
{
    (void)item, (void)data, (void)index, (void)argl, (void)argp;
    SSL_CTX_set_msg_callback(context, on_message);
}

/* An index for application data is OpenSSL's only way to be told of contexts that a library makes. With a connection's own index, OpenSSL 3.6 calls back before the
 * connection can take a callback. */
void tls_flood_limit(void)
{
    ASSERT(SSL_CTX_get_ex_new_index(0, NULL, on_new, NULL, NULL) >= 0);
}
