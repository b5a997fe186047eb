/* A request resolves the URL's host, then tries each address in turn with an easy handle that is told to connect there. It ends with an answer, a
 * failure or our deadline. libcurl tells which sockets and which timeout to watch (on_socket, on_timer_wanted). libcurl's callbacks only take bytes
 * and never call the owner, so a handle is never removed while libcurl is using it.
 *
 * A mail has a thread of its own. libcurl blocks, also in its multi interface, until the server has answered the end of the mail and QUIT: for up to
 * two minutes each. */
#include "io/http_client.h"

#include <curl/curl.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/http_mailing.h"
#include "io/http_outcome.h"

struct socket_watch {
    uv_poll_t poll;
    struct http_client *client;
    curl_socket_t fd;
    int events; /* that libcurl waits for */
};

struct http_client {
    uv_loop_t *loop;
    struct resolver *resolver;
    CURLM *multi;
    uv_timer_t timer;
    int open_requests;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

struct http {
    struct http_client *client;
    uv_timer_t timer;
    atomic_bool closing;
    CURL *easy;
    struct http_mailing *mail; /* NULL: HTTP */
    bool in_multi;
    curl_socket_t fd; /* that libcurl has us watch for this request; CURL_SOCKET_BAD: none */
    bool in_thread;   /* until on_mail_closed the thread owns `easy`, `mail_code` and what libcurl's callbacks write */
    uv_thread_t thread;
    uv_async_t mail_over;
    CURLcode mail_code;
    CURLU *url;
    struct curl_slist *headers, *connect_to;
    char *request_body;
    struct resolve *resolving;
    struct resolve_result addresses;
    size_t next; /* address to try */
    char host[HOST_TEXT_MAX];
    uint16_t port;
    char label[200]; /* for errors: method and URL without credentials and query */
    char curl_error[CURL_ERROR_SIZE];
    int socket_errno; /* of the last socket() */
    char *body;
    size_t body_bytes_max, header_bytes;
    uint32_t timeout_ms;
    int64_t begun_us;
    struct http_response response;
    struct error err;
    http_cb done;
    void *ctx;
};

static void try_next(struct http *h);

/* ---- the client: sockets and timer for libcurl ---- */

/* The watch frees itself. It is closed before the client's timer, so no callback is left when the loop's round has ended. */
static void on_watch_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_client_closed(uv_handle_t *timer)
{
    struct http_client *c = timer->data;

    c->closed(c->closed_ctx);
    free(c);
}

static void on_transfer_over(struct http *h, CURLcode code);

static void multi_act(struct http_client *c, curl_socket_t fd, int events)
{
    struct http *h;
    CURLMsg *message;
    int running, left;

    (void)curl_multi_socket_action(c->multi, fd, events, &running);
    while ((message = curl_multi_info_read(c->multi, &left)) != NULL) {
        if (message->msg != CURLMSG_DONE)
            continue;
        CURLcode code = message->data.result; /* the message goes with the handle */
        (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&h);
        h->in_multi = false;
        (void)curl_multi_remove_handle(c->multi, h->easy);
        on_transfer_over(h, code);
    }
}

static void on_socket_event(uv_poll_t *poll, int status, int events)
{
    struct socket_watch *w = poll->data;
    int flags = 0;

    /* Told of an error, libcurl would not read the answer that came before a reset, nor try a kept connection anew. So it finds the error by itself. */
    if (status < 0) {
        events = w->events;
        ASSERT(uv_poll_start(poll, events, on_socket_event) == 0); /* libuv has stopped it */
    }
    if ((events & UV_READABLE) != 0)
        flags |= CURL_CSELECT_IN;
    if ((events & UV_WRITABLE) != 0)
        flags |= CURL_CSELECT_OUT;
    multi_act(w->client, w->fd, flags);
}

static int on_socket(CURL *easy, curl_socket_t fd, int what, void *ctx, void *watch)
{
    struct http_client *c = ctx;
    struct socket_watch *w = watch;
    struct http *h = NULL; /* libcurl closes kept connections with a handle of its own */

    (void)curl_easy_getinfo(easy, CURLINFO_PRIVATE, (char **)&h);
    if (h != NULL && (what != CURL_POLL_REMOVE || h->fd == fd))
        h->fd = what != CURL_POLL_REMOVE ? fd : CURL_SOCKET_BAD;
    if (what == CURL_POLL_REMOVE) {
        if (w != NULL)
            uv_close((uv_handle_t *)&w->poll, on_watch_closed);
        (void)curl_multi_assign(c->multi, fd, NULL);
        return 0;
    }
    if (w == NULL) {
        w = memory_zeroed(sizeof *w);
        w->client = c;
        w->fd = fd;
        w->poll.data = w;
        ASSERT(uv_poll_init_socket(c->loop, &w->poll, fd) == 0);
        ASSERT(curl_multi_assign(c->multi, fd, w) == CURLM_OK);
    }
    w->events = ((what & CURL_POLL_IN) != 0 ? UV_READABLE : 0) | ((what & CURL_POLL_OUT) != 0 ? UV_WRITABLE : 0);
    ASSERT(uv_poll_start(&w->poll, w->events, on_socket_event) == 0);
    return 0;
}

static void on_client_timer(uv_timer_t *timer)
{
    multi_act(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

static int on_timer_wanted(CURLM *multi, long timeout_ms, void *ctx)
{
    struct http_client *c = ctx;

    (void)multi;
    if (timeout_ms < 0)
        (void)uv_timer_stop(&c->timer);
    else /* libuv 1.44 runs a timer of 0 in the same pass, so a peer that keeps sending would hold the loop */
        (void)uv_timer_start(&c->timer, on_client_timer, timeout_ms > 0 ? (uint64_t)timeout_ms : 1, 0);
    return 0;
}

struct http_client *http_client_create(uv_loop_t *loop, struct resolver *resolver, struct error *err)
{
    struct http_client *c = memory_zeroed(sizeof *c);

    c->loop = loop;
    c->resolver = resolver;
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK || (c->multi = curl_multi_init()) == NULL) {
        error_set(err, STATUS_FAILED, "libcurl cannot start");
        free(c);
        return NULL;
    }
    ASSERT(uv_timer_init(loop, &c->timer) == 0);
    c->timer.data = c;
    (void)curl_multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
    (void)curl_multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c);
    (void)curl_multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, on_timer_wanted);
    (void)curl_multi_setopt(c->multi, CURLMOPT_TIMERDATA, c);
    return c;
}

uv_loop_t *http_client_loop(const struct http_client *c)
{
    return c->loop;
}

void http_client_close(struct http_client *c, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(c->open_requests == 0);
    c->closed = closed;
    c->closed_ctx = ctx;
    (void)curl_multi_cleanup(c->multi); /* closes the kept connections, and with them their watches */
    curl_global_cleanup();
    uv_close((uv_handle_t *)&c->timer, on_client_closed);
}

/* ---- one request ---- */

static void on_request_closed(uv_handle_t *handle)
{
    struct http *h = handle->data;

    h->client->open_requests--;
    h->response.rtt_us = clock_now_us() - h->begun_us;
    h->body[h->response.body_bytes] = '\0';
    h->response.body = h->body;
    h->response.left_out = h->mail != NULL ? http_mailing_left_out(h->mail) : "";
    h->done(h->ctx, h->err.status == STATUS_OK ? &h->response : NULL, error_or_null(&h->err));
    curl_easy_cleanup(h->easy);
    curl_url_cleanup(h->url);
    for (struct curl_slist *line = h->headers; line != NULL; line = line->next)
        explicit_bzero(line->data, strlen(line->data)); /* one may hold a token */
    curl_slist_free_all(h->headers);
    curl_slist_free_all(h->connect_to);
    http_mailing_destroy(h->mail);
    free(h->request_body);
    free(h->body);
    free(h);
}

static void conclude(struct http *h)
{
    h->closing = true;
    if (h->resolving != NULL || h->in_thread)
        return; /* on_resolved or on_mail_closed continues */
    if (h->in_multi) {
        h->in_multi = false;
        /* After an ordinary close the kernel sends on for minutes, so the request could arrive after that of a later operation. */
        if (h->fd != CURL_SOCKET_BAD)
            (void)setsockopt(h->fd, SOL_SOCKET, SO_LINGER, &(struct linger){ .l_onoff = 1 }, sizeof(struct linger));
        (void)curl_multi_remove_handle(h->client->multi, h->easy);
    }
    if (!uv_is_closing((uv_handle_t *)&h->timer))
        uv_close((uv_handle_t *)&h->timer, on_request_closed);
}

static void on_deadline(uv_timer_t *timer)
{
    struct http *h = timer->data;

    if (h->closing)
        return;
    error_set(&h->err, h->resolving != NULL ? STATUS_NOT_FOUND : STATUS_TIMED_OUT, "%s: no %s within %" PRIu32 " ms",
              h->label, h->resolving != NULL ? "answer from this host's resolvers" : "complete answer", h->timeout_ms);
    if (h->resolving != NULL)
        resolve_cancel(h->resolving);
    conclude(h);
}

static size_t on_body(char *data, size_t size, size_t count, void *ctx)
{
    struct http *h = ctx;
    size_t offered = size * count, room = h->body_bytes_max - h->response.body_bytes, taken = offered;

    if (taken > room) {
        taken = room;
        h->response.body_cut = true;
    }
    h->body = memory_resized(h->body, h->response.body_bytes + taken + 1);
    if (taken > 0)
        memcpy(h->body + h->response.body_bytes, data, taken);
    h->response.body_bytes += taken;
    return taken; /* less than offered ends the transfer: enough has been seen */
}

/* libcurl keeps the headers that follow a chunked body, and has no limit for them. */
static size_t on_header(const char *data, size_t size, size_t count, void *total_bytes)
{
    (void)data;
    return (*(size_t *)total_bytes += size * count) <= HTTP_BODY_MAX ? size * count : 0;
}

/* libcurl would not tell why it has got no socket. */
static curl_socket_t on_socket_wanted(void *ctx, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct http *h = ctx;
    int fd = socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);

    (void)purpose;
    h->socket_errno = fd < 0 ? errno : 0;
    return fd;
}

static void on_transfer_over(struct http *h, CURLcode code)
{
    long status_code = 0;

    if (code == CURLE_OK || (code == CURLE_WRITE_ERROR && h->response.body_cut)) {
        (void)curl_easy_getinfo(h->easy, CURLINFO_RESPONSE_CODE, &status_code);
        h->response.status_code = (int)status_code;
        h->response.date_s = http_outcome_date_s(h->easy);
        h->response.retry_after_ms = http_outcome_retry_after_ms(h->easy);
        h->err = ERROR_NONE;
        conclude(h);
        return;
    }
    http_outcome_error(h->easy, code, h->socket_errno != 0 ? strerror(h->socket_errno) : h->curl_error,
                       &h->addresses.addresses[h->next - 1], h->label, &h->err);
    if (http_mailing_refusal(h->mail)[0] != '\0')
        text_add(h->err.text, sizeof h->err.text, "; the server said: %s", http_mailing_refusal(h->mail));
    if ((h->err.status == STATUS_UNREACHABLE || h->err.status == STATUS_REFUSED) &&
        h->next < h->addresses.address_count)
        try_next(h); /* nothing was sent yet */
    else
        conclude(h);
}

static void mail_run(void *ctx)
{
    struct http *h = ctx;

    h->mail_code = curl_easy_perform(h->easy);
    (void)uv_async_send(&h->mail_over);
}

static void on_mail_closed(uv_handle_t *handle)
{
    struct http *h = handle->data;

    h->in_thread = false;
    if (h->closing && h->mail_code != CURLE_OK) /* a mail that was taken counts, even if QUIT got no answer in time */
        conclude(h);
    else
        on_transfer_over(h, h->mail_code);
}

static void on_mail_over(uv_async_t *async)
{
    struct http *h = async->data;

    ASSERT(uv_thread_join(&h->thread) == 0);
    uv_close((uv_handle_t *)async, on_mail_closed);
}

static void mail_begin(struct http *h)
{
    int failure;

    h->in_thread = true;
    h->mail_over.data = h;
    ASSERT(uv_async_init(h->client->loop, &h->mail_over, on_mail_over) == 0);
    failure = uv_thread_create(&h->thread, mail_run, h);
    if (failure == 0)
        return;
    h->mail_code = CURLE_FAILED_INIT; /* a step's program may have used up the unit's TasksMax */
    (void)snprintf(h->curl_error, sizeof h->curl_error, "no thread to send it: %s", uv_strerror(failure));
    uv_close((uv_handle_t *)&h->mail_over, on_mail_closed);
}

static void try_next(struct http *h)
{
    const struct sockaddr_storage *address = &h->addresses.addresses[h->next++];
    uint64_t left_ms = clock_left_ms(h->begun_us, h->timeout_ms);
    uint64_t share_ms = (h->next < h->addresses.address_count ? left_ms / 2 : left_ms) + 1; /* TLS must fit in, too */
    char text[ADDRESS_TEXT_MAX], entry[ADDRESS_TEXT_MAX + 8];

    /* "::ADDRESS:PORT": for any host and port of the URL. libcurl sees no name to resolve. */
    (void)snprintf(entry, sizeof entry, "::%s", address_text(address, true, text, sizeof text));
    curl_slist_free_all(h->connect_to);
    h->connect_to = curl_slist_append(NULL, entry);
    ASSERT(h->connect_to != NULL);
    (void)curl_easy_setopt(h->easy, CURLOPT_CONNECT_TO, h->connect_to);
    (void)curl_easy_setopt(h->easy, CURLOPT_CONNECTTIMEOUT_MS, (long)share_ms);
    if (h->mail != NULL) {
        mail_begin(h);
        return; /* on_mail_closed continues */
    }
    ASSERT(curl_multi_add_handle(h->client->multi, h->easy) == CURLM_OK);
    h->in_multi = true; /* on_client_timer continues: adding a handle asks for a timer */
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct http *h = ctx;

    h->resolving = NULL;
    if (h->closing || err != NULL) {
        if (!h->closing)
            (void)error_set(&h->err, STATUS_NOT_FOUND, "%s: %s", h->label, err->text);
        conclude(h);
        return;
    }
    h->addresses = *result;
    for (size_t i = 0; i < h->addresses.address_count; i++)
        address_set_port(&h->addresses.addresses[i], h->port);
    try_next(h);
}

/* An HTTP URL without a login may have an @ in its path, as the hooks of Teams do. */
static bool has_at_behind_host(const struct http_request *request)
{
    const char *rest = strstr(request->url, "://");
    const char *path = rest != NULL ? rest + 3 + strcspn(rest + 3, "/?#") : "";

    return strchr(path, '@') != NULL && (request->mail != NULL || strchr(request->url, '@') < path);
}

/* Fills host, port and label. */
static enum status url_read(struct http *h, const struct http_request *request)
{
    const char *protocol = request->mail != NULL ? "smtp" : "http";
    char *scheme = NULL, *host = NULL, *port = NULL, *path = NULL;
    enum status status = STATUS_OK;
    CURLUcode failed;

    h->url = curl_url();
    ASSERT(h->url != NULL);
    failed = curl_url_set(h->url, CURLUPART_URL, request->url, 0);
    /* A part of such a password would be taken for the host, which is named in messages. */
    if (failed == CURLUE_OK && has_at_behind_host(request))
        failed = CURLUE_BAD_LOGIN;
    if (failed != CURLUE_OK)
        return error_set(&h->err, STATUS_INVALID,
                         "the URL is not usable (in a login write @ as %%40, / as %%2F, # as %%23, ? as %%3F): %s",
                         curl_url_strerror(failed));
    if (request->only_greets && request->mail == NULL) {
        ASSERT(curl_url_set(h->url, CURLUPART_PATH, "/", 0) == CURLUE_OK);
        ASSERT(curl_url_set(h->url, CURLUPART_QUERY, NULL, 0) == CURLUE_OK);
    }
    if (curl_url_get(h->url, CURLUPART_SCHEME, &scheme, 0) != CURLUE_OK ||
        curl_url_get(h->url, CURLUPART_HOST, &host, 0) != CURLUE_OK ||
        curl_url_get(h->url, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) != CURLUE_OK ||
        curl_url_get(h->url, CURLUPART_PATH, &path, 0) != CURLUE_OK) {
        status = error_set(&h->err, STATUS_INVALID, "the URL has no scheme, host or port");
    } else {
        text_set(h->label, sizeof h->label, "%s %s://%s:%s%s", request->method, scheme, TEXT_SHORT(host, 80), port,
                 request->secret_path ? "" : TEXT_SHORT(path, 80));
        h->port = (uint16_t)strtoul(port, NULL, 10);
        if (strncmp(scheme, protocol, 4) != 0 || (scheme[4] != '\0' && strcmp(scheme + 4, "s") != 0))
            status = error_set(&h->err, STATUS_INVALID, "%s: expected %s or %ss", h->label, protocol, protocol);
        else if (!text_copy(h->host, sizeof h->host, host))
            status = error_set(&h->err, STATUS_INVALID, "%s: the host is too long", h->label);
    }
    curl_free(scheme);
    curl_free(host);
    curl_free(port);
    curl_free(path);
    return status;
}

static void header_add(struct http *h, const char *line)
{
    struct curl_slist *longer = curl_slist_append(h->headers, line);

    ASSERT(longer != NULL);
    h->headers = longer;
}

static void method_set(struct http *h, const struct http_request *request)
{
    if (request->mail != NULL) {
        h->mail = http_mailing_create(h->easy, request, h->host, &h->closing);
        return;
    }
    if (request->only_greets || strcmp(request->method, "HEAD") == 0) {
        (void)curl_easy_setopt(h->easy, CURLOPT_NOBODY, 1L);
        return;
    }
    if (request->body != NULL) {
        h->request_body = memory_uninitialized(request->body_bytes + 1);
        memcpy(h->request_body, request->body, request->body_bytes);
        (void)curl_easy_setopt(h->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body_bytes);
        (void)curl_easy_setopt(h->easy, CURLOPT_POSTFIELDS, h->request_body);
        header_add(h, "Expect:"); /* no second round trip, and no wait for servers that do not know 100 */
    } else if (text_has_word("POST PUT PATCH", request->method)) { /* some servers insist on Content-Length */
        (void)curl_easy_setopt(h->easy, CURLOPT_POSTFIELDS, "");
    }
    (void)curl_easy_setopt(h->easy, CURLOPT_CUSTOMREQUEST, request->method);
}

/* The host is signed as libcurl sends it: without the port that its scheme has anyway. */
static void sign(struct http *h, const struct http_request *request)
{
    static const char type[] = "Content-Type: ";
    const struct sigv4 *by = request->signature;
    char host[HOST_TEXT_MAX + 8], line[SIGV4_TOKEN_MAX_BYTES + 40], date[SIGV4_DATE_MAX_BYTES];
    char *path = NULL, *query = NULL, *scheme = NULL;
    struct sigv4_request r = { .method = request->method, .host = host, .query = "", .content_type = "" };

    ASSERT(curl_url_get(h->url, CURLUPART_PATH, &path, 0) == CURLUE_OK);
    ASSERT(curl_url_get(h->url, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK);
    (void)snprintf(host, sizeof host, h->port == (scheme[4] == 's' ? 443 : 80) ? "%s" : "%s:%u", h->host,
                   (unsigned)h->port);
    r.path = path;
    if (curl_url_get(h->url, CURLUPART_QUERY, &query, 0) == CURLUE_OK)
        r.query = query;
    if (request->headers != NULL && request->headers[0] != NULL) {
        ASSERT(strncmp(request->headers[0], type, sizeof type - 1) == 0 && request->headers[1] == NULL);
        r.content_type = request->headers[0] + sizeof type - 1;
    }
    r.body = request->body;
    r.body_bytes = request->body != NULL ? request->body_bytes : 0;
    sigv4_sign(by, &r, date, line);
    header_add(h, date);
    header_add(h, line);
    if (by->token[0] != '\0') {
        (void)snprintf(line, sizeof line, "X-Amz-Security-Token: %s", by->token);
        header_add(h, line);
        explicit_bzero(line, sizeof line);
    }
    curl_free(path);
    curl_free(query);
    curl_free(scheme);
}

#define AUTHORITIES_KEPT_S 300L /* a new authority is trusted after so long */

/* Reading the host's bundle of authorities blocks for 60 ms. libcurl keeps what it has read, but only if it has no directory of authorities beside the
 * bundle, and Debian builds it with both. They hold the same. */
static void keep_authorities(CURL *easy)
{
    char *bundle = NULL;

    if (curl_easy_getinfo(easy, CURLINFO_CAINFO, &bundle) == CURLE_OK && bundle != NULL)
        (void)curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    (void)curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, AUTHORITIES_KEPT_S);
}

static void easy_set(struct http *h, const struct http_request *request)
{
    h->easy = curl_easy_init();
    ASSERT(h->easy != NULL);
    for (size_t i = 0; request->headers != NULL && request->headers[i] != NULL && i < HTTP_HEADERS_MAX; i++)
        header_add(h, request->headers[i]);
    if (request->signature != NULL)
        sign(h, request);
    method_set(h, request);
    keep_authorities(h->easy);
    (void)curl_easy_setopt(h->easy, CURLOPT_CURLU, h->url);
    (void)curl_easy_setopt(h->easy, CURLOPT_PRIVATE, h);
    (void)curl_easy_setopt(h->easy, CURLOPT_ERRORBUFFER, h->curl_error);
    (void)curl_easy_setopt(h->easy, CURLOPT_HTTPHEADER, h->headers);
    (void)curl_easy_setopt(h->easy, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(h->easy, CURLOPT_WRITEDATA, h);
    (void)curl_easy_setopt(h->easy, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(h->easy, CURLOPT_HEADERDATA, &h->header_bytes);
    (void)curl_easy_setopt(h->easy, CURLOPT_OPENSOCKETFUNCTION, on_socket_wanted);
    (void)curl_easy_setopt(h->easy, CURLOPT_OPENSOCKETDATA, h);
    (void)curl_easy_setopt(h->easy, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(h->easy, CURLOPT_FOLLOWLOCATION, 0L);
    (void)curl_easy_setopt(h->easy, CURLOPT_PROXY, ""); /* what a proxy says is not evidence about the site */
    (void)curl_easy_setopt(h->easy, CURLOPT_PROTOCOLS_STR, request->mail != NULL ? "smtp,smtps" : "http,https");
    (void)curl_easy_setopt(h->easy, CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(h->easy, CURLOPT_USERAGENT, "coord");
    (void)curl_easy_setopt(h->easy, CURLOPT_FRESH_CONNECT, request->fresh_connection ? 1L : 0L);
    (void)curl_easy_setopt(h->easy, CURLOPT_FORBID_REUSE, request->fresh_connection ? 1L : 0L);
}

struct http *http_begin(struct http_client *client, const struct http_request *request, http_cb done, void *ctx)
{
    struct http *h = memory_zeroed(sizeof *h);

    ASSERT(request->response_bytes_max <= HTTP_BODY_MAX);
    ASSERT(uv_timer_init(client->loop, &h->timer) == 0);
    h->timer.data = h;
    h->client = client;
    h->fd = CURL_SOCKET_BAD;
    h->timeout_ms = request->timeout_ms;
    h->begun_us = clock_now_us();
    h->body_bytes_max = request->response_bytes_max;
    h->body = memory_uninitialized(1); /* for the NUL; on_body makes it longer */
    h->done = done;
    h->ctx = ctx;
    client->open_requests++;
    if (url_read(h, request) != STATUS_OK) {
        conclude(h); /* on_request_closed continues, later */
        return h;
    }
    easy_set(h, request);
    ASSERT(uv_timer_start(&h->timer, on_deadline, request->timeout_ms, 0) == 0);
    h->resolving = resolve_begin(client->resolver, request->at != NULL ? request->at : h->host, request->timeout_ms,
                                 on_resolved, h);
    return h; /* on_resolved continues */
}

void http_cancel(struct http *h)
{
    error_set(&h->err, STATUS_CANCELED, "%s: canceled", h->label);
    if (h->closing)
        return; /* what is under way continues, and finds the error */
    if (h->resolving != NULL)
        resolve_cancel(h->resolving);
    conclude(h);
}
