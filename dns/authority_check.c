/* Resolves each authority's name, asks at all its addresses, and takes the first valid answer. `done` fires when every one has answered or timed out. */
#include "dns/authority_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "dns/dns_exchange.h"
#include "dns/sentinel.h"
#include "io/clock.h"

struct question {
    struct authority *authority;
    struct dns_exchange *exchange; /* NULL: over, or never begun */
};

struct authority {
    struct authority_check *check;
    struct resolve *resolving;
    struct question questions[RESOLVE_ADDRESSES_MAX]; /* one for each address */
    size_t open_count;
    bool replied; /* an address has sent something, if only a refusal */
    char text[HOST_TEXT_MAX + 8];
    char host[HOST_TEXT_MAX];
    uint16_t port;
};

struct authority_check {
    uv_timer_t timer; /* never started: closing it defers `done` */
    uv_loop_t *loop;
    struct authority authorities[AUTHORITIES_MAX];
    size_t open_count;
    struct dns_message question;
    enum dns_type type;
    char expected[ADDRESS_TEXT_MAX]; /* an address; for DNS_TYPE_TXT a site */
    uint64_t epoch_min;
    uint32_t timeout_ms;
    bool resolvers;
    int64_t begun_us;
    struct authority_check_result result;
    struct error err;
    authority_check_cb done;
    void *ctx;
};

static void on_closed(uv_handle_t *handle)
{
    struct authority_check *c = handle->data;
    struct authority_check_result *result = &c->result;

    for (size_t i = 0; i < result->answer_count; i++)
        if (result->answers[i].ttl_s > result->ttl_max_s)
            result->ttl_max_s = result->answers[i].ttl_s;
    c->done(c->ctx, c->err.status == STATUS_OK ? result : NULL, error_or_null(&c->err));
    free(c);
}

static struct authority_answer *answer_of(const struct authority *a)
{
    return &a->check->result.answers[a - a->check->authorities];
}

static void authority_over(struct authority *a)
{
    if (--a->check->open_count == 0)
        uv_close((uv_handle_t *)&a->check->timer, on_closed);
}

/* Drops the server's name from an error like "DNS server 192.0.2.53:53: no answer within 1000 ms". */
static void take_error(struct authority_answer *answer, const struct error *err)
{
    const char *why = strstr(err->text, ": ");

    text_set(answer->detail, sizeof answer->detail, "%s", why != NULL ? why + 2 : err->text);
}

static void judge(struct authority_answer *answer, const struct authority_check *c, const struct dns_reply *reply)
{
    bool may_say = reply->authoritative || c->resolvers;
    size_t found = 0, equal = 0;
    const struct dns_record *first = NULL;

    for (size_t i = 0; i < reply->record_count; i++) {
        const struct dns_record *record = &reply->records[i];
        struct sentinel mark;

        if (record->type != c->type || (c->type == DNS_TYPE_TXT && sentinel_parse(&mark, record->value) != STATUS_OK))
            continue;
        if (first == NULL)
            first = record;
        found++;
        if (c->type == DNS_TYPE_TXT ? text_equal(mark.site, c->expected) && mark.epoch >= c->epoch_min
                                    : text_equal(record->value, c->expected))
            equal++;
        if (record->ttl_s > answer->ttl_s)
            answer->ttl_s = record->ttl_s;
    }
    answer->heard = may_say && (reply->rcode == DNS_NOERROR || reply->rcode == DNS_NXDOMAIN);
    answer->matches = answer->heard && found == 1 && equal == 1;
    if (answer->heard && first == NULL && c->type == DNS_TYPE_TXT)
        (void)text_copy(answer->detail, sizeof answer->detail, "set for no site yet");
    else if (reply->rcode != DNS_NOERROR || first == NULL)
        (void)snprintf(answer->detail, sizeof answer->detail, "%s%s", dns_rcode_word(reply->rcode),
                       reply->rcode == DNS_NOERROR ? ", no address" : "");
    else
        text_set(answer->detail, sizeof answer->detail, "%s ttl %" PRIu32 "%s%s", TEXT_SHORT(first->value, 60),
                 answer->ttl_s, found > 1 ? " and others" : "", may_say ? "" : ", not authoritative");
}

static void cancel_questions(struct authority *a)
{
    for (size_t i = 0; i < RESOLVE_ADDRESSES_MAX; i++)
        if (a->questions[i].exchange != NULL)
            dns_exchange_cancel(a->questions[i].exchange); /* on_reply continues */
}

/* A valid answer counts before a refusal, and that before an error. Of errors the last stays: an address that was waited for says more than one without a route. */
static void on_reply(void *ctx, const struct dns_reply *reply, const struct error *err)
{
    struct question *q = ctx;
    struct authority *a = q->authority;
    struct authority_answer *answer = answer_of(a);

    q->exchange = NULL;
    if (err != NULL && !a->replied) {
        take_error(answer, err);
    } else if (err == NULL && !answer->heard) {
        a->replied = true;
        answer->ttl_s = 0;
        judge(answer, a->check, reply);
        if (answer->heard)
            cancel_questions(a);
    }
    if (--a->open_count == 0)
        authority_over(a);
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct authority *a = ctx;
    struct authority_check *c = a->check;
    uint64_t left_ms = clock_left_ms(c->begun_us, c->timeout_ms);

    a->resolving = NULL;
    if (err != NULL || left_ms == 0 || c->err.status != STATUS_OK) {
        take_error(answer_of(a), err != NULL ? err : &(struct error){ .text = "no time left" });
        authority_over(a);
        return;
    }
    a->open_count = result->address_count;
    for (size_t i = 0; i < result->address_count; i++) {
        struct sockaddr_storage server = result->addresses[i];
        struct question *q = &a->questions[i];

        address_set_port(&server, a->port);
        q->authority = a;
        q->exchange = dns_exchange_begin(c->loop, &server, &c->question, NULL, (uint32_t)left_ms, on_reply, q);
    }
}

static enum status request_take(struct authority_check *c, const struct authority_check_request *request)
{
    struct sockaddr_storage address;
    char name[2 * DNS_WIRE_NAME_MAX];

    if (request->server_count == 0 || request->server_count > AUTHORITIES_MAX)
        return error_set(&c->err, STATUS_INVALID, "%zu authorities to ask; 1 to %d are possible", request->server_count,
                         AUTHORITIES_MAX);
    if (request->site != NULL) {
        c->type = DNS_TYPE_TXT;
        (void)text_copy(c->expected, sizeof c->expected, request->site);
    } else if (address_parse(request->address, 0, &address)) {
        c->type = address.ss_family == AF_INET6 ? DNS_TYPE_AAAA : DNS_TYPE_A;
        (void)address_text(&address, false, c->expected, sizeof c->expected);
    } else {
        return error_set(&c->err, STATUS_INVALID, "'%s' is no numeric address", TEXT_SHORT(request->address, 100));
    }
    (void)snprintf(name, sizeof name, "%s%s", request->site != NULL ? SENTINEL_LABEL : "", request->name);
    if (dns_wire_query(&c->question, name, c->type, NULL, &c->err) != STATUS_OK)
        return c->err.status;
    if (request->resolvers)
        dns_wire_recurse(&c->question);
    for (size_t i = 0; i < request->server_count; i++) {
        struct authority *a = &c->authorities[i];
        a->check = c;
        if (address_split(request->servers[i], 53, a->host, &a->port, &c->err) != STATUS_OK)
            return c->err.status;
        (void)text_copy(a->text, sizeof a->text, request->servers[i]);
        c->result.answers[i].server = a->text;
    }
    c->result.answer_count = request->server_count;
    return STATUS_OK;
}

struct authority_check *authority_check_begin(uv_loop_t *loop, struct resolver *resolver,
                                              const struct authority_check_request *request, authority_check_cb done,
                                              void *ctx)
{
    struct authority_check *c = memory_zeroed(sizeof *c);

    ASSERT(uv_timer_init(loop, &c->timer) == 0);
    c->timer.data = c;
    c->loop = loop;
    c->timeout_ms = request->timeout_ms;
    c->epoch_min = request->epoch_min;
    c->resolvers = request->resolvers;
    c->begun_us = clock_now_us();
    c->done = done;
    c->ctx = ctx;
    if (request_take(c, request) != STATUS_OK) {
        uv_close((uv_handle_t *)&c->timer, on_closed); /* on_closed continues, later */
        return c;
    }
    c->open_count = c->result.answer_count;
    for (size_t i = 0; i < c->result.answer_count; i++) {
        struct authority *a = &c->authorities[i];
        a->resolving = resolve_begin(resolver, a->host, request->timeout_ms, on_resolved, a);
    }
    return c; /* on_resolved continues, once for each */
}

void authority_check_cancel(struct authority_check *c)
{
    error_set(&c->err, STATUS_CANCELED, "the check of the authorities was canceled");
    for (size_t i = 0; i < c->result.answer_count; i++) {
        if (c->authorities[i].resolving != NULL)
            resolve_cancel(c->authorities[i].resolving);
        cancel_questions(&c->authorities[i]);
    }
}
