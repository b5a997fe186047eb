/* c-ares asks for its sockets to be watched (on_socket_state) and for one timer; every event goes to ares_process_fd.
 *
 * c-ares 1.18 frees a query after its callback returns, and a cancel or destroy inside a callback frees it twice. So its callback only
 * takes the answer; `done` comes later, from the closing of the question's own timer. A question given up at our deadline stays known
 * to c-ares until that answers: the memory goes when both have let go of it. */
#include "io/resolve.h"

#define CARES_NO_DEPRECATED /* ares_query: what replaces it came with 1.28 */
#include <ares.h>
#include <arpa/nameser.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/address_book.h"

/* How soon c-ares asks again, doubled with each round; the deadline is ours. c-ares 1.18 begins each query, and each of its search domains, at the first
 * server. While that one is lost, every lookup takes this much longer, which must fit into a probe's timeout. Any sooner, and a second server
 * that knows no internal names would overrule a first one that is only far away. */
#define ARES_TRY_MS 500
#define ARES_TRIES 4
#define SEARCH_MS 2000 /* for the search domains alone; then the name is also asked for as it is written */
#define SYSTEM_FILE "/etc/resolv.conf"
#define SERVERS_MAX 8 /* that are compared */

struct socket_watch {
    uv_poll_t poll;
    struct resolver *resolver;
    ares_socket_t fd;
    int events; /* what c-ares waits for */
    struct socket_watch *next;
};

struct resolver {
    uv_loop_t *loop;
    ares_channel channel;
    uv_timer_t timer;
    struct socket_watch *watches;
    struct address_book *book; /* NULL: none */
    bool follows_system;       /* its servers are those of SYSTEM_FILE */
    struct stat file;          /* as it was when they were taken over */
    int open_questions;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

struct resolve {
    struct resolver *resolver;
    struct address_book *book; /* takes the answer; NULL: none */
    char in_book[ADDRESS_BOOK_NAME_MAX];
    uv_timer_t timer;
    unsigned asked;  /* c-ares will call back so many times */
    bool closing;    /* on_question_closed will */
    bool as_written; /* there is no more need for ask_as_written() */
    uint32_t timeout_ms;
    char name[HOST_TEXT_MAX];
    const char *zone; /* of name servers: the part of `name` that is asked for now */
    struct resolve_result result;
    struct error err;
    resolve_cb done;
    void *ctx;
};

static void resolver_rearm(struct resolver *r);

/* The watch frees itself. It is closed before the resolver's timer, so no callback is left when the loop's round has ended. */
static void on_watch_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_resolver_closed(uv_handle_t *timer)
{
    struct resolver *r = timer->data;

    r->closed(r->closed_ctx);
    free(r);
}

static struct socket_watch **watch_find(struct resolver *r, ares_socket_t fd)
{
    struct socket_watch **link = &r->watches;

    while (*link != NULL && (*link)->fd != fd)
        link = &(*link)->next;
    return link;
}

static void on_socket_event(uv_poll_t *poll, int status, int events)
{
    struct socket_watch *w = poll->data;
    struct resolver *r = w->resolver;
    ares_socket_t fd = w->fd;
    bool both = status < 0; /* let c-ares find out what is wrong */

    ares_process_fd(r->channel, both || (events & UV_READABLE) != 0 ? fd : ARES_SOCKET_BAD,
                    both || (events & UV_WRITABLE) != 0 ? fd : ARES_SOCKET_BAD);
    /* An ICMP error stops the poll, and c-ares may go on with the same socket. */
    if (both && *watch_find(r, fd) == w)
        ASSERT(uv_poll_start(&w->poll, w->events, on_socket_event) == 0);
    resolver_rearm(r);
}

static void on_socket_state(void *ctx, ares_socket_t fd, int readable, int writable)
{
    struct resolver *r = ctx;
    struct socket_watch **link = watch_find(r, fd), *w = *link;

    if (!readable && !writable) {
        if (w == NULL)
            return;
        *link = w->next;
        uv_close((uv_handle_t *)&w->poll, on_watch_closed);
        return;
    }
    if (w == NULL) {
        w = memory_zeroed(sizeof *w);
        w->resolver = r;
        w->fd = fd;
        w->poll.data = w;
        ASSERT(uv_poll_init_socket(r->loop, &w->poll, fd) == 0);
        w->next = r->watches;
        r->watches = w;
    }
    w->events = (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0);
    ASSERT(uv_poll_start(&w->poll, w->events, on_socket_event) == 0);
}

static void on_ares_timer(uv_timer_t *timer)
{
    struct resolver *r = timer->data;

    ares_process_fd(r->channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
    resolver_rearm(r);
}

static void resolver_rearm(struct resolver *r)
{
    struct timeval space, *left = ares_timeout(r->channel, NULL, &space);

    if (left == NULL)
        (void)uv_timer_stop(&r->timer);
    else
        (void)uv_timer_start(&r->timer, on_ares_timer, (uint64_t)(left->tv_sec * 1000 + left->tv_usec / 1000 + 1), 0);
}

struct resolver *resolver_create(uv_loop_t *loop, const char *servers, struct error *err)
{
    struct ares_options options = { .timeout = ARES_TRY_MS, .tries = ARES_TRIES, .sock_state_cb = on_socket_state };
    struct resolver *r = memory_zeroed(sizeof *r);
    int failed;

    r->loop = loop;
    r->follows_system = servers == NULL;
    options.sock_state_cb_data = r;
    /* NOROTATE: c-ares 1.18 would keep its place in a list of servers that follow_system() has made shorter. */
    failed = ares_library_init(ARES_LIB_INIT_ALL);
    if (failed == ARES_SUCCESS)
        failed = ares_init_options(&r->channel, &options,
                                   ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_SOCK_STATE_CB | ARES_OPT_NOROTATE);
    if (failed != ARES_SUCCESS) {
        error_set(err, STATUS_FAILED, "the resolver cannot start: %s", ares_strerror(failed));
        free(r);
        return NULL;
    }
    if (servers != NULL && (failed = ares_set_servers_ports_csv(r->channel, servers)) != ARES_SUCCESS) {
        error_set(err, STATUS_INVALID, "DNS servers '%s': %s", TEXT_SHORT(servers, 200), ares_strerror(failed));
        ares_destroy(r->channel);
        free(r);
        return NULL;
    }
    ASSERT(uv_timer_init(loop, &r->timer) == 0);
    r->timer.data = r;
    return r;
}

static size_t servers_of(ares_channel channel, char (*out)[ADDRESS_TEXT_MAX], size_t capacity)
{
    struct ares_addr_port_node *first = NULL;
    size_t count = 0;

    ASSERT(ares_get_servers_ports(channel, &first) == ARES_SUCCESS);
    for (const struct ares_addr_port_node *node = first; node != NULL && count < capacity; node = node->next) {
        struct sockaddr_storage address;
        char host[INET6_ADDRSTRLEN];

        if (ares_inet_ntop(node->family, &node->addr, host, sizeof host) != NULL &&
            address_parse(host, (uint16_t)node->udp_port, &address))
            (void)address_text(&address, node->udp_port != 0, out[count++], ADDRESS_TEXT_MAX);
    }
    ares_free_data(first);
    return count;
}

size_t resolver_servers(const struct resolver *r, char (*out)[ADDRESS_TEXT_MAX], size_t capacity)
{
    return servers_of(r->channel, out, capacity);
}

/* c-ares takes no new servers while a query is open, so those fail. */
static bool take_servers_of(struct resolver *r, ares_channel fresh)
{
    char was[SERVERS_MAX][ADDRESS_TEXT_MAX] = { "" }, is[SERVERS_MAX][ADDRESS_TEXT_MAX] = { "" };
    struct ares_addr_port_node *servers = NULL;
    bool taken;

    (void)servers_of(r->channel, was, SERVERS_MAX);
    (void)servers_of(fresh, is, SERVERS_MAX);
    if (memcmp(was, is, sizeof was) == 0)
        return true;
    ares_cancel(r->channel);
    taken = ares_get_servers_ports(fresh, &servers) == ARES_SUCCESS &&
            ares_set_servers_ports(r->channel, servers) == ARES_SUCCESS;
    ares_free_data(servers);
    return taken;
}

/* c-ares takes a file that it cannot open, also for lack of descriptors, for one that names 127.0.0.1. */
static bool system_file_opens(void)
{
    int fd = open(SYSTEM_FILE, O_RDONLY | O_CLOEXEC);

    return fd >= 0 && close(fd) == 0;
}

/* c-ares reads the file once, and a node runs for longer than name servers last. Never call this from a callback of c-ares. */
static void follow_system(struct resolver *r)
{
    struct stat now;
    ares_channel fresh;

    if (!r->follows_system || stat(SYSTEM_FILE, &now) != 0 ||
        (now.st_ino == r->file.st_ino && now.st_size == r->file.st_size && now.st_ctime == r->file.st_ctime &&
         now.st_ctim.tv_nsec == r->file.st_ctim.tv_nsec) ||
        !system_file_opens() || ares_init_options(&fresh, &(struct ares_options){ 0 }, 0) != ARES_SUCCESS)
        return;
    if (take_servers_of(r, fresh))
        r->file = now;
    ares_destroy(fresh);
}

void resolver_close(struct resolver *r, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(r->open_questions == 0);
    r->closed = closed;
    r->closed_ctx = ctx;
    ares_destroy(r->channel); /* calls back for the questions that were given up, and closes the sockets' watches */
    ares_library_cleanup();
    uv_close((uv_handle_t *)&r->timer, on_resolver_closed);
}

static void question_free_if_idle(struct resolve *q)
{
    if (q->asked == 0 && q->resolver == NULL)
        free(q);
}

static void on_question_closed(uv_handle_t *handle)
{
    struct resolve *q = handle->data;

    q->resolver->open_questions--;
    q->done(q->ctx, q->err.status == STATUS_OK ? &q->result : NULL, error_or_null(&q->err));
    /* Only now, since `done` may make c-ares call back, which would free q. The resolver may be closed before that call comes. */
    q->resolver = NULL;
    question_free_if_idle(q);
}

static void question_conclude(struct resolve *q)
{
    if (q->closing)
        return;
    q->closing = true;
    uv_close((uv_handle_t *)&q->timer, on_question_closed);
}

static enum status status_of(int ares_status)
{
    switch (ares_status) {
    case ARES_ENOTFOUND:
    case ARES_ENODATA:
        return STATUS_NOT_FOUND;
    case ARES_ETIMEOUT:
        return STATUS_TIMED_OUT;
    case ARES_ECONNREFUSED:
        return STATUS_UNREACHABLE;
    case ARES_EBADNAME:
        return STATUS_INVALID;
    default:
        return STATUS_FAILED;
    }
}

/* The families take turns, as in RFC 8305: where one of them is dropped, its addresses would use up a request's time, or all places in the result. */
static void take_addresses(struct resolve_result *result, const struct ares_addrinfo *info)
{
    const struct ares_addrinfo_node *next[2] = { info->nodes,
                                                 info->nodes }; /* of the first one's family, and of the other */

    for (unsigned turn = 0; result->address_count < RESOLVE_ADDRESSES_MAX && (next[0] != NULL || next[1] != NULL);
         turn ^= 1) {
        const struct ares_addrinfo_node *n = next[turn];

        while (n != NULL && (n->ai_family == info->nodes->ai_family) != (turn == 0))
            n = n->ai_next;
        if (n != NULL && n->ai_addrlen <= sizeof(struct sockaddr_storage))
            memcpy(&result->addresses[result->address_count++], n->ai_addr, n->ai_addrlen);
        next[turn] = n != NULL ? n->ai_next : NULL;
    }
}

static void on_answer(void *ctx, int status, int timeouts, struct ares_addrinfo *info);

/* It may call back before it returns (/etc/hosts). */
static void ask_for(struct resolve *q, const char *name)
{
    const struct ares_addrinfo_hints hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };

    q->asked++;
    ares_getaddrinfo(q->resolver->channel, name, NULL, &hints, on_answer, q);
}

/* With `options ndots:5`, as in a pod, the search domains come before the name itself. The servers of one of them may be in the lost site. c-ares ends its
 * search at the first domain that fails, where glibc goes on. */
static void ask_as_written(struct resolve *q)
{
    char name[HOST_TEXT_MAX + 1];

    if (q->as_written)
        return;
    q->as_written = true;
    text_set(name, sizeof name, "%s.", q->name);
    ask_for(q, name);
}

static void take_failure(struct resolve *q, int status)
{
    if (q->err.status == STATUS_OK || q->err.status == STATUS_NOT_FOUND) /* of two failures the other says more */
        error_set(&q->err, status_of(status), "name '%s': %s", TEXT_SHORT(q->name, 200), ares_strerror(status));
    if (status_of(status) != STATUS_NOT_FOUND && status != ARES_ECANCELLED)
        ask_as_written(q);
    if (q->asked == 0)
        question_conclude(q);
}

static void on_answer(void *ctx, int status, int timeouts, struct ares_addrinfo *info)
{
    struct resolve *q = ctx;
    struct resolve_result found = { 0 }, ordered;

    (void)timeouts;
    q->asked--;
    if (status == ARES_SUCCESS)
        take_addresses(&found, info);
    if (status == ARES_SUCCESS && found.address_count == 0)
        status = ARES_ENODATA;
    if (status == ARES_SUCCESS && q->book != NULL) {
        address_book_put(q->book, q->in_book, &found);
        if (address_book_get(q->book, q->in_book, &ordered))
            found = ordered;
    }
    if (!q->closing && status != ARES_SUCCESS) {
        take_failure(q, status);
    } else if (!q->closing) {
        q->result = found;
        q->err = ERROR_NONE;
        question_conclude(q);
    }
    if (info != NULL)
        ares_freeaddrinfo(info);
    question_free_if_idle(q);
}

static void on_question_deadline(uv_timer_t *timer)
{
    struct resolve *q = timer->data;

    error_set(&q->err, STATUS_TIMED_OUT, "name '%s': no DNS answer within %" PRIu32 " ms", TEXT_SHORT(q->name, 200),
              q->timeout_ms);
    question_conclude(q);
}

/* If the name is invalid, the question is returned with `closing` set, and ends with the error. */
static struct resolve *question_create(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done,
                                       void *ctx)
{
    struct resolve *q = memory_zeroed(sizeof *q);

    follow_system(r);
    ASSERT(uv_timer_init(r->loop, &q->timer) == 0);
    q->timer.data = q;
    q->resolver = r;
    q->timeout_ms = timeout_ms;
    q->done = done;
    q->ctx = ctx;
    r->open_questions++;
    if (name[0] == '\0' || !text_copy(q->name, sizeof q->name, name)) {
        error_set(&q->err, STATUS_INVALID, "name '%s' is empty or longer than a DNS name can be",
                  TEXT_SHORT(name, 200));
        question_conclude(q);
    } else {
        ASSERT(uv_timer_start(&q->timer, on_question_deadline, timeout_ms, 0) == 0);
    }
    return q;
}

static void on_search_slow(uv_timer_t *timer)
{
    struct resolve *q = timer->data;

    ASSERT(uv_timer_start(timer, on_question_deadline, q->timeout_ms - SEARCH_MS, 0) == 0);
    ask_as_written(q);
    resolver_rearm(q->resolver);
}

static struct resolve *ask_addresses(struct resolve *q, bool has_last_address)
{
    const char *last_dot = strrchr(q->name, '.');

    if (q->closing)
        return q;
    if (address_parse(q->name, 0, &q->result.addresses[0])) {
        q->result.address_count = 1;
        question_conclude(q); /* on_question_closed continues, later */
        return q;
    }
    /* A name in the book has its last address, which is better than that of a stranger who has the name as it is written. */
    q->as_written = has_last_address || last_dot == NULL || last_dot[1] == '\0';
    if (q->timeout_ms > SEARCH_MS)
        ASSERT(uv_timer_start(&q->timer, on_search_slow, SEARCH_MS, 0) == 0);
    ask_for(q, q->name);
    resolver_rearm(q->resolver);
    return q;
}

struct resolve *resolve_begin(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done, void *ctx)
{
    return ask_addresses(question_create(r, name, timeout_ms, done, ctx), false);
}

/* ---- names that are remembered ---- */

void resolver_use_book(struct resolver *r, struct address_book *book)
{
    r->book = book;
}

static const char *book_name(const char *name, uint16_t port, char out[ADDRESS_BOOK_NAME_MAX])
{
    text_set(out, ADDRESS_BOOK_NAME_MAX, "%s:%u", name, (unsigned)port);
    return out;
}

struct resolve *resolve_remembered_begin(struct resolver *r, const char *name, uint16_t port, uint32_t timeout_ms,
                                         resolve_cb done, void *ctx)
{
    struct resolve *q = question_create(r, name, timeout_ms, done, ctx);

    (void)book_name(name, port, q->in_book);
    q->book = r->book;
    return ask_addresses(q, r->book != NULL);
}

struct resolve *resolve_again_begin(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done,
                                    void *ctx)
{
    return ask_addresses(question_create(r, name, timeout_ms, done, ctx), true);
}

void resolver_remember(struct resolver *r, const char *name, uint16_t port, const struct resolve_result *result)
{
    char in_book[ADDRESS_BOOK_NAME_MAX];

    if (r->book != NULL)
        address_book_put(r->book, book_name(name, port, in_book), result);
}

bool resolver_recall(const struct resolver *r, const char *name, uint16_t port, struct resolve_result *out)
{
    char in_book[ADDRESS_BOOK_NAME_MAX];

    return r->book != NULL && address_book_get(r->book, book_name(name, port, in_book), out);
}

void resolver_worked(struct resolver *r, const char *name, uint16_t port, const struct sockaddr_storage *address)
{
    char in_book[ADDRESS_BOOK_NAME_MAX];

    if (r->book != NULL)
        address_book_prefer(r->book, book_name(name, port, in_book), address);
}

/* ---- name servers ---- */

static void ask_servers(struct resolve *q, const char *zone);

static void take_servers(struct resolve *q, const struct hostent *host)
{
    struct resolve_result *result = &q->result;

    for (char **alias = host->h_aliases; *alias != NULL && result->server_count < RESOLVE_ADDRESSES_MAX; alias++)
        if (text_copy(result->servers[result->server_count], HOST_TEXT_MAX, *alias))
            result->server_count++;
}

/* A resolver follows a CNAME, and gives the name servers of its target if that is a zone, as a name of CloudFront is. */
static bool begins_with_alias(const unsigned char *answer, int length)
{
    long at = NS_HFIXEDSZ;

    for (int i = 0; i < 2; i++) { /* the question's name, then the first record's */
        char *name;
        long bytes;

        if (at >= length || ares_expand_name(answer + at, answer, length, &name, &bytes) != ARES_SUCCESS)
            return false;
        ares_free_string(name);
        at += bytes + (i == 0 ? NS_QFIXEDSZ : 0);
    }
    return at + 2 <= length && answer[at] == 0 && answer[at + 1] == ns_t_cname;
}

/* A name inside a zone has no NS records; then its parent is asked for. */
static void on_servers(void *ctx, int status, int timeouts, unsigned char *answer, int length)
{
    struct resolve *q = ctx;
    struct hostent *host = NULL;

    (void)timeouts;
    q->asked--;
    if (!q->closing) {
        const char *above = strchr(q->zone, '.');

        if (status == ARES_SUCCESS)
            status = begins_with_alias(answer, length) ? ARES_ENODATA : ares_parse_ns_reply(answer, length, &host);
        if (status == ARES_SUCCESS)
            take_servers(q, host);
        if (status == ARES_SUCCESS && q->result.server_count == 0)
            status = ARES_ENODATA;
        if (host != NULL)
            ares_free_hostent(host);
        if (status_of(status) == STATUS_NOT_FOUND && above != NULL && strchr(above + 1, '.') != NULL) {
            ask_servers(q, above + 1); /* but never those of a whole top-level domain */
            return;
        }
        if (status != ARES_SUCCESS)
            error_set(&q->err, status_of(status), "name servers of '%s': %s", TEXT_SHORT(q->name, 180),
                      ares_strerror(status));
        question_conclude(q);
    }
    question_free_if_idle(q);
}

static void ask_servers(struct resolve *q, const char *zone)
{
    q->zone = zone;
    q->asked++;
    ares_query(q->resolver->channel, zone, ns_c_in, ns_t_ns, on_servers, q); /* may call back before it returns */
}

struct resolve *resolve_servers_begin(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done,
                                      void *ctx)
{
    struct resolve *q = question_create(r, name, timeout_ms, done, ctx);

    if (q->closing)
        return q;
    ask_servers(q, q->name);
    resolver_rearm(r);
    return q;
}

void resolve_cancel(struct resolve *q)
{
    error_set(&q->err, STATUS_CANCELED, "name '%s': canceled", TEXT_SHORT(q->name, 200));
    question_conclude(q);
}
