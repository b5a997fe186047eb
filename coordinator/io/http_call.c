/* libcurl resolves, connects and speaks HTTP. This file adds the certificates (io/tls) and the deadline of a stream, and tells whether the node may
 * have received the request. The caller may try another node only if it cannot have. */
#include "io/http_call.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/address.h"
#include "io/clock.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONNECT_MS_MAX 5000 /* so that one server that is not there leaves time for the next */

struct call {
    const struct http_call_request *request;
    struct http_call_answer *answer;
    CURL *easy;
    struct tls *tls;
    int64_t deadline_us;
    bool connected, stopped, too_long;
    size_t capacity;
    char why[CURL_ERROR_SIZE];
};

static int on_connected(void *ctx, char *server, char *own, int server_port, int own_port)
{
    struct call *call = ctx;
    (void)server;
    (void)own;
    (void)server_port;
    (void)own_port;
    call->connected = true;
    return CURL_PREREQFUNC_OK;
}

static CURLcode on_tls(CURL *easy, void *ssl_ctx, void *ctx)
{
    static const struct tls_options options = { .side = TLS_CLIENT, .peer_kind = TLS_NODE };
    struct call *call = ctx;
    (void)easy;
    call->tls = tls_create_for(call->request->tls, &options, ssl_ctx);
    return CURLE_OK;
}

static bool answered(struct call *call)
{
    long code = 0;

    (void)curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &code);
    call->answer->code = (int)code;
    return code != 0;
}

/* libcurl's own deadline would end a stream, too. */
static int on_progress(void *ctx, curl_off_t down_max, curl_off_t down, curl_off_t up_max, curl_off_t up)
{
    struct call *call = ctx;
    (void)down_max;
    (void)down;
    (void)up_max;
    (void)up;
    if (answered(call) && call->request->on_wait != NULL)
        call->request->on_wait(call->request->ctx);
    return !answered(call) && clock_now_us() > call->deadline_us;
}

static size_t on_body(char *bytes, size_t one, size_t length, void *ctx)
{
    struct call *call = ctx;
    struct http_call_answer *answer = call->answer;

    (void)one;
    (void)answered(call);
    if (call->request->on_data != NULL && answer->code / 100 == 2) {
        call->stopped = !call->request->on_data(call->request->ctx, bytes, length);
        return call->stopped ? CURL_WRITEFUNC_ERROR : length;
    }
    call->too_long = answer->body_bytes + length > HTTP_CALL_BODY_MAX_BYTES;
    if (call->too_long)
        return CURL_WRITEFUNC_ERROR;
    if (answer->body_bytes + length + 1 > call->capacity) {
        call->capacity = (answer->body_bytes + length + 1) * 2;
        answer->body = memory_resized(answer->body, call->capacity);
    }
    memcpy(answer->body + answer->body_bytes, bytes, length);
    answer->body_bytes += length;
    answer->body[answer->body_bytes] = '\0';
    return length;
}

static enum status failure(const struct call *call, CURLcode code, struct error *err)
{
    const struct http_call_request *request = call->request;
    const char *name = request->server != NULL ? request->server : request->socket_path;
    const struct error *refusal = call->tls != NULL ? tls_refusal(call->tls) : NULL;
    long why = 0;

    if (refusal != NULL)
        return error_set(err, refusal->status, "%s: %s", name, refusal->text);
    if (!call->connected) {
        const char *text = code == CURLE_COULDNT_CONNECT     ? "it takes no connection"
                           : code == CURLE_SSL_CONNECT_ERROR ? "it closed the connection during the TLS handshake"
                                                             : call->why;
        (void)curl_easy_getinfo(call->easy, CURLINFO_OS_ERRNO, &why);
        return error_set(err, STATUS_UNREACHABLE, "%s: %s", name, why != 0 ? strerror((int)why) : text);
    }
    if (call->too_long)
        return error_set(err, STATUS_CORRUPT, "%s: the answer has more than %d bytes", name, HTTP_CALL_BODY_MAX_BYTES);
    if (code == CURLE_OPERATION_TIMEDOUT || code == CURLE_ABORTED_BY_CALLBACK)
        return error_set(err, STATUS_TIMED_OUT, "%s: no answer within %lld ms", name, (long long)request->timeout_ms);
    if (code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY)
        return error_set(err, STATUS_CORRUPT, "%s: the answer is no HTTP: %s", name, call->why);
    return error_set(err, STATUS_UNKNOWN, "%s: the connection broke before the answer was complete: %s", name,
                     call->why);
}

/* Sets the URL and, without a server, the unix socket. */
static enum status aim(const struct call *call, struct error *err)
{
    const struct http_call_request *request = call->request;
    char url[4096], host[HOST_TEXT_MAX];
    uint16_t port = 0;
    int length;

    if (request->body != NULL && strlen(request->body) > HTTP_BODY_MAX_BYTES) /* the node's refusal could be lost */
        return error_set(err, STATUS_INVALID, "the request has %zu bytes, and a node takes %d", strlen(request->body),
                         HTTP_BODY_MAX_BYTES);
    if (request->server != NULL && address_split(request->server, 0, host, &port, err) != STATUS_OK)
        return err->status;
    if (request->server != NULL && port == 0)
        return error_set(err, STATUS_INVALID, "'%s': expected HOST:PORT, with the port of the node's key `api`",
                         TEXT_SHORT(request->server, 100));
    length = snprintf(url, sizeof url, "%s%s%s", request->server != NULL ? "https://" : "http://",
                      request->server != NULL ? request->server : "localhost", request->target);
    if (length < 0 || (size_t)length >= sizeof url)
        return error_set(err, STATUS_INVALID, "the request's path is too long");
    (void)curl_easy_setopt(call->easy, CURLOPT_URL, url);
    if (request->server == NULL)
        (void)curl_easy_setopt(call->easy, CURLOPT_UNIX_SOCKET_PATH, request->socket_path);
    return STATUS_OK;
}

static void set_up(struct call *call, const struct curl_slist *headers)
{
    const struct http_call_request *request = call->request;
    CURL *easy = call->easy;

    if (request->body != NULL || strcmp(request->method, "GET") != 0)
        (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request->body != NULL ? request->body : "");
    (void)curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
    (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(easy, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, call->why);
    (void)curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, on_connected);
    (void)curl_easy_setopt(easy, CURLOPT_PREREQDATA, call);
    (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, call);
    (void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L); /* does not wait for a silent name server's thread */
    (void)curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS_MAX);
    if (request->on_data == NULL) {
        (void)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms);
    } else {
        (void)curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, on_progress);
        (void)curl_easy_setopt(easy, CURLOPT_XFERINFODATA, call);
        (void)curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
        /* A stream from a site that is lost would look like one in which nothing happens. The kernel gives up after nine probes. */
        (void)curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, 1L);
    }
    /* io/tls verifies the server by our authority and its coord: identity, not by its host name or the system's authorities. */
    (void)curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, on_tls);
    (void)curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, call);
    (void)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    (void)curl_easy_setopt(easy, CURLOPT_CAINFO, NULL);
    (void)curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
}

enum status http_call(const struct http_call_request *request, struct http_call_answer *answer, struct error *err)
{
    struct call call = { .request = request,
                         .answer = answer,
                         .easy = curl_easy_init(),
                         .deadline_us = clock_now_us() + request->timeout_ms * 1000,
                         .capacity = 1 };
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    enum status status;

    *answer = (struct http_call_answer){ .body = memory_text("") };
    ASSERT(call.easy != NULL && headers != NULL);
    ASSERT(curl_slist_append(headers, "Expect:") == headers);
    set_up(&call, headers);
    status = aim(&call, err);
    if (status == STATUS_OK) {
        CURLcode code = curl_easy_perform(call.easy);
        if (!answered(&call) || (code != CURLE_OK && !call.stopped))
            status = failure(&call, code, err);
    }
    curl_easy_cleanup(call.easy);
    curl_slist_free_all(headers);
    tls_destroy(call.tls);
    return status;
}

void http_call_answer_free(struct http_call_answer *answer)
{
    free(answer->body);
    answer->body = NULL;
}

bool http_encode(const char *text, char *out, size_t capacity_bytes)
{
    char *encoded = curl_easy_escape(NULL, text, 0);
    bool fits = encoded != NULL && strlen(encoded) < capacity_bytes;

    if (fits)
        memcpy(out, encoded, strlen(encoded) + 1);
    curl_free(encoded);
    return fits;
}
