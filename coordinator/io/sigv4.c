#include "io/sigv4.h"

#include "base/check.h"
#include "base/text.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>
#include <time.h>

#define HEX_BYTES (2 * SHA256_DIGEST_LENGTH + 1)

static void hex(const unsigned char digest[SHA256_DIGEST_LENGTH], char out[HEX_BYTES])
{
    for (unsigned i = 0; i < SHA256_DIGEST_LENGTH; i++)
        text_set(out + 2 * (size_t)i, 3, "%02x", digest[i]);
}

static void hash(const char *bytes, size_t length_bytes, char out[HEX_BYTES])
{
    unsigned char digest[SHA256_DIGEST_LENGTH];

    ASSERT(SHA256((const unsigned char *)bytes, length_bytes, digest) != NULL);
    hex(digest, out);
}

/* key = HMAC(key, text) */
static void seal(unsigned char key[SHA256_DIGEST_LENGTH], size_t key_bytes, const char *text)
{
    unsigned char sealed[SHA256_DIGEST_LENGTH];

    ASSERT(HMAC(EVP_sha256(), key, (int)key_bytes, (const unsigned char *)text, strlen(text), sealed, NULL) != NULL);
    memcpy(key, sealed, sizeof sealed);
}

void sigv4_hmac(const char *key, const char *text, char out[SIGV4_HMAC_BYTES])
{
    unsigned char digest[SHA256_DIGEST_LENGTH];

    ASSERT(HMAC(EVP_sha256(), key, (int)strlen(key), (const unsigned char *)text, strlen(text), digest, NULL) != NULL);
    hex(digest, out);
}

/* Builds the canonical request. The headers are in alphabetical order, as the signature requires. */
static void describe(const struct sigv4 *by, const struct sigv4_request *r, const char *time, char *out,
                     size_t capacity_bytes, char *names, size_t names_bytes)
{
    char body[HEX_BYTES];

    text_set(out, capacity_bytes, "%s\n%s\n%s\n", r->method, r->path, r->query);
    text_set(names, names_bytes, "%s", r->content_type[0] != '\0' ? "content-type;" : "");
    if (r->content_type[0] != '\0')
        text_add(out, capacity_bytes, "content-type:%s\n", r->content_type);
    text_add(out, capacity_bytes, "host:%s\nx-amz-date:%s\n", r->host, time);
    text_add(names, names_bytes, "host;x-amz-date");
    if (by->token[0] != '\0') {
        text_add(out, capacity_bytes, "x-amz-security-token:%s\n", by->token);
        text_add(names, names_bytes, ";x-amz-security-token");
    }
    hash(r->body_bytes > 0 ? r->body : "", r->body_bytes, body);
    text_add(out, capacity_bytes, "\n%s\n%s", names, body);
}

void sigv4_sign(const struct sigv4 *by, const struct sigv4_request *request, char date[SIGV4_DATE_MAX_BYTES],
                char authorization[SIGV4_LINE_MAX_BYTES])
{
    char canonical[SIGV4_URL_MAX_BYTES + SIGV4_TOKEN_MAX_BYTES + 1024], names[100], hashed[HEX_BYTES];
    char time[20], day[10], scope[120], to_sign[300];
    unsigned char key[SHA256_DIGEST_LENGTH + 200];
    time_t at = (time_t)by->time_s;
    struct tm utc;

    ASSERT(gmtime_r(&at, &utc) != NULL && strftime(time, sizeof time, "%Y%m%dT%H%M%SZ", &utc) > 0);
    text_set(day, sizeof day, "%.8s", time);
    text_set(scope, sizeof scope, "%s/%s/%s/aws4_request", day, by->region, by->service);
    describe(by, request, time, canonical, sizeof canonical, names, sizeof names);
    hash(canonical, strlen(canonical), hashed);
    text_set(to_sign, sizeof to_sign, "AWS4-HMAC-SHA256\n%s\n%s\n%s", time, scope, hashed);

    text_set((char *)key, sizeof key, "AWS4%s", by->secret);
    seal(key, strlen((const char *)key), day);
    seal(key, SHA256_DIGEST_LENGTH, by->region);
    seal(key, SHA256_DIGEST_LENGTH, by->service);
    seal(key, SHA256_DIGEST_LENGTH, "aws4_request");
    seal(key, SHA256_DIGEST_LENGTH, to_sign);
    hex(key, hashed);
    explicit_bzero(key, sizeof key);
    explicit_bzero(canonical, sizeof canonical); /* it held the token */

    text_set(date, SIGV4_DATE_MAX_BYTES, "X-Amz-Date: %s", time);
    text_set(authorization, SIGV4_LINE_MAX_BYTES,
             "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s", by->key_id, scope,
             names, hashed);
}

void sigv4_cut_token(char *message)
{
    char *header = strstr(message, "x-amz-security-token:");

    if (header != NULL)
        *header = '\0';
}
