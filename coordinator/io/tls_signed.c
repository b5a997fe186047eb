#include "io/tls_signed.h"

#include "base/check.h"
#include "io/tls_internal.h"

#include <openssl/cms.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

/* What was written to a BIO in memory, as a text of its own. */
static char *text_of(BIO *bio)
{
    char *bytes = NULL;
    long length = BIO_get_mem_data(bio, &bytes);
    char *text = malloc((size_t)length + 1);

    ASSERT(length >= 0 && text != NULL);
    if (length > 0)
        memcpy(text, bytes, (size_t)length);
    text[length] = '\0';
    return text;
}

char *tls_signed_make(const struct tls_context *c, const char *text, struct error *err)
{
    STACK_OF(X509) *chain = NULL;
    int64_t now_s = (int64_t)time(NULL);
    BIO *in, *out;
    CMS_ContentInfo *cms;
    char *pem = NULL;

    if (now_s < c->validity.certificate_begin_s || now_s >= c->validity.certificate_end_s ||
        now_s >= c->validity.authority_end_s) {
        error_set(err, STATUS_REFUSED, "the certificate %s cannot sign: it is not valid now, or its authority is not",
                  c->paths[FILE_CERTIFICATE]);
        return NULL;
    }
    in = BIO_new_mem_buf(text, -1);
    out = BIO_new(BIO_s_mem());
    ASSERT(in != NULL && out != NULL);
    ASSERT(SSL_CTX_get0_chain_certs(c->ssl, &chain) == 1);
    ERR_clear_error();
    cms = CMS_sign(SSL_CTX_get0_certificate(c->ssl), SSL_CTX_get0_privatekey(c->ssl), chain, in,
                   CMS_BINARY | CMS_NOSMIMECAP);
    if (cms != NULL && PEM_write_bio_CMS(out, cms) == 1)
        pem = text_of(out);
    else
        error_set(err, STATUS_FAILED, "the key %s cannot sign: %s", c->paths[FILE_KEY], tls_openssl_reason());
    CMS_ContentInfo_free(cms);
    BIO_free(in);
    BIO_free(out);
    return pem;
}

/* The signing time, which is among the signed attributes; 0 when there is none. */
static int64_t signed_at(CMS_ContentInfo *cms)
{
    static const int types[] = { V_ASN1_UTCTIME, V_ASN1_GENERALIZEDTIME };
    const STACK_OF(CMS_SignerInfo) *signers = CMS_get0_SignerInfos(cms);
    struct tm parts;

    for (size_t i = 0; sk_CMS_SignerInfo_num(signers) > 0 && i < sizeof types / sizeof types[0]; i++) {
        const ASN1_TIME *at = CMS_signed_get0_data_by_OBJ(sk_CMS_SignerInfo_value(signers, 0),
                                                          OBJ_nid2obj(NID_pkcs9_signingTime), -3, types[i]);
        if (at != NULL && ASN1_TIME_to_tm(at, &parts) == 1)
            return (int64_t)timegm(&parts);
    }
    return 0;
}

/* The trusted authorities, as of the signing time: a report outlives the certificate that signed it. */
static X509_STORE *believed(const char *authority, int64_t at_s, struct error *err)
{
    X509_STORE *store = X509_STORE_new();
    X509_VERIFY_PARAM *how;

    ASSERT(store != NULL);
    how = X509_STORE_get0_param(store);
    ASSERT(X509_VERIFY_PARAM_set_purpose(how, X509_PURPOSE_ANY) == 1); /* a node's certificate is made for TLS */
    X509_VERIFY_PARAM_set_time(how, (time_t)at_s);
    if (authority == NULL || X509_STORE_load_file(store, authority) == 1)
        return store;
    error_set(err, STATUS_INVALID, "%s: no authority's certificate can be read there: %s", authority,
              tls_openssl_reason());
    X509_STORE_free(store);
    return NULL;
}

static enum status verify(CMS_ContentInfo *cms, const char *authority, struct tls_signed *out, struct error *err)
{
    X509_STORE *store = believed(authority, out->at_s, err);
    STACK_OF(X509) *signers = NULL;
    BIO *text = BIO_new(BIO_s_mem());

    ASSERT(text != NULL);
    if (store == NULL) {
        BIO_free(text);
        return err->status;
    }
    if (CMS_verify(cms, NULL, store, NULL, text, CMS_BINARY | (authority == NULL ? CMS_NO_SIGNER_CERT_VERIFY : 0)) != 1)
        error_set(err, STATUS_REFUSED, "the signature does not hold: %s", tls_openssl_reason());
    else
        signers = CMS_get0_signers(cms);
    if (err->status == STATUS_OK &&
        (!tls_identity_of(sk_X509_value(signers, 0), &out->signer) || out->signer.kind != TLS_NODE))
        error_set(err, STATUS_REFUSED, "it was not signed by a node: only a node's signature counts");
    if (err->status == STATUS_OK)
        out->text = text_of(text);
    sk_X509_free(signers);
    X509_STORE_free(store);
    BIO_free(text);
    return err->status;
}

/* OpenSSL ignores bytes behind the signed structure. In base64 they could spell a sentence in a report. */
static bool fills_its_block(const CMS_ContentInfo *cms, const char *pem)
{
    BIO *out = BIO_new(BIO_s_mem());
    char *written;
    bool same;

    ASSERT(out != NULL);
    same = PEM_write_bio_CMS(out, cms) == 1;
    written = text_of(out);
    same = same && strstr(pem, written) != NULL;
    free(written);
    BIO_free(out);
    return same;
}

enum status tls_signed_open(const char *pem, const char *authority, struct tls_signed *out, struct error *err)
{
    BIO *in = BIO_new_mem_buf(pem, -1);
    CMS_ContentInfo *cms;

    ASSERT(in != NULL);
    *out = (struct tls_signed){ .text = NULL };
    *err = ERROR_NONE;
    ERR_clear_error();
    cms = PEM_read_bio_CMS(in, NULL, NULL, NULL);
    if (cms == NULL)
        error_set(err, STATUS_INVALID, "there is no signed text in it: %s", tls_openssl_reason());
    else if (!fills_its_block(cms, pem))
        error_set(err, STATUS_REFUSED, "the block with its signature was changed");
    if (err->status == STATUS_OK) {
        out->at_s = signed_at(cms);
        (void)verify(cms, authority, out, err);
    }
    CMS_ContentInfo_free(cms);
    BIO_free(in);
    ERR_clear_error();
    return err->status;
}
