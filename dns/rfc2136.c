/* Each round at a server reads the sentinel and the address. If they are not ours yet, it sends an update and begins the next round. So an address
 * is reported as published in one place only, after it was read at the authority; a repeated publish, a lost answer and a lost race need no case
 * of their own. Every answer must be signed: an unsigned one can make us neither report success nor give way to another writer. */
#include "dns/rfc2136.h"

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
#include "io/clock.h"

#define ROUNDS_MAX 8   /* per server: retries after a lost race, or after an update that the server does not show */
#define SILENCES_MAX 2 /* at a server with one address; each further address adds one */
#define ROUND_PAUSE_MS 50

enum phase { PHASE_RESOLVE, PHASE_ZONE, PHASE_SENTINEL, PHASE_ADDRESS, PHASE_UPDATE, PHASE_PAUSE, PHASE_OVER };

struct server {
    char text[80];
    char host[HOST_TEXT_MAX];
    uint16_t port;
};

struct rfc2136 {
    uv_loop_t *loop;
    struct resolver *resolver;
    struct server servers[RFC2136_SERVERS_MAX];
    size_t server_count;
    struct tsig_key key;
    uint32_t attempt_ms;
    uv_timer_t timer; /* of the deadline, or of the pause while that ends sooner */
    enum phase phase;
    char zone[DNS_NAME_MAX], name[DNS_NAME_MAX], sentinel_name[DNS_NAME_MAX];
    enum dns_type type;
    char address[ADDRESS_TEXT_MAX];
    uint32_t ttl_s, deadline_ms;
    int64_t t0_us;
    struct sentinel wanted;
    struct resolve *resolving;
    struct dns_exchange *exchange;
    size_t server; /* index */
    /* Those of the server that may be reached; the first is in use. */
    struct sockaddr_storage addresses[RESOLVE_ADDRESSES_MAX];
    size_t address_count;
    int rounds, silences;
    bool unknown; /* an update was sent and its outcome is not known */
    bool zone_seen, sentinel_seen, sentinel_ours, sentinel_only, read_only, remove;
    char seen[DNS_WIRE_VALUE_MAX];
    bool foreign;            /* the last read found something that is no sentinel */
    bool taken;              /* an update has shown that real records stand at the sentinel's name */
    struct error server_err; /* of the last server that failed, for the text */
    char failures[280];      /* of all servers, in order: the first one is the zone's primary */
    struct error err;
    rfc2136_cb done;
    void *ctx;
};

static void step(struct rfc2136 *r, enum phase phase);

static const struct server *server_now(const struct rfc2136 *r)
{
    return &r->servers[r->server];
}

static void on_closed(uv_handle_t *timer)
{
    struct rfc2136 *r = timer->data;

    r->done(r->ctx, r->err.status == STATUS_OK ? server_now(r)->text : NULL, error_or_null(&r->err));
    tsig_key_wipe(&r->key);
    free(r);
}

/* Ends the publish with `err`, which is OK for a success. */
static void finish(struct rfc2136 *r)
{
    r->phase = PHASE_OVER;
    (void)uv_timer_stop(&r->timer);
    if (r->resolving != NULL)
        resolve_cancel(r->resolving); /* on_resolved continues */
    else if (r->exchange != NULL)
        dns_exchange_cancel(r->exchange); /* on_reply continues */
    else
        uv_close((uv_handle_t *)&r->timer, on_closed);
}

/* The name belongs to another writer, so no other server is tried. */
static void refuse(struct rfc2136 *r, const char *why)
{
    error_set(&r->err, STATUS_REFUSED, "%s at %s: %s", TEXT_SHORT(r->sentinel_name, 60),
              TEXT_SHORT(server_now(r)->text, 40), why);
    finish(r);
}

/* Gives this server up and tries the next one; `server_err` says why. */
static void server_failed(struct rfc2136 *r)
{
    text_add(r->failures, sizeof r->failures, "%s%s", r->server > 0 ? "; " : "", r->server_err.text);
    if (r->server + 1 < r->server_count) {
        r->server++;
        r->rounds = r->silences = 0;
        step(r, PHASE_RESOLVE);
        return;
    }
    error_set(&r->err, r->unknown ? STATUS_UNKNOWN : r->server_err.status, "%s could not be %s: %s",
              TEXT_SHORT(r->name, 80), r->read_only ? "read" : "published", r->failures);
    finish(r);
}

/* A check never sends the real update, so it first asks what the name is. */
static enum phase first_question(const struct rfc2136 *r)
{
    return r->sentinel_only && !r->zone_seen ? PHASE_ZONE : PHASE_SENTINEL;
}

static void round_again(struct rfc2136 *r, const char *reason)
{
    if (++r->rounds < ROUNDS_MAX) {
        step(r, r->rounds > 1 ? PHASE_PAUSE : PHASE_SENTINEL);
        return;
    }
    error_set(&r->server_err, STATUS_FAILED, "DNS server %s: %s", server_now(r)->text, reason);
    server_failed(r);
}

/* ---- judging answers ---- */

/* False: `server_err` says what is wrong with the signature and what to check. */
static bool signature_ok(struct rfc2136 *r, const struct dns_reply *reply)
{
    const char *server = server_now(r)->text, *rcode = dns_rcode_word(reply->rcode);
    struct error *err = &r->server_err;

    switch (reply->tsig) {
    case TSIG_VERIFIED:
        return true;
    case TSIG_BADKEY:
        error_set(err, STATUS_FAILED,
                  "DNS server %s does not accept key '%s' (BADKEY): unless it is a secondary, define it there with "
                  "hmac-sha256, and let it "
                  "change %s and " SENTINEL_LABEL "%s",
                  server, TEXT_SHORT(r->key.name, 60), TEXT_SHORT(r->name, 60), r->name);
        break;
    case TSIG_BADSIG:
        error_set(err, STATUS_FAILED, "DNS server %s has another secret for key '%s' (BADSIG): compare the key files",
                  server, TEXT_SHORT(r->key.name, 60));
        break;
    case TSIG_BADTIME:
        error_set(err, STATUS_FAILED,
                  "DNS server %s: its clock and ours differ by more than %d s (BADTIME): check time synchronisation",
                  server, TSIG_FUDGE_S);
        break;
    case TSIG_NONE:
        error_set(err, STATUS_FAILED,
                  "DNS server %s answers %s without a signature: does it serve zone %s, know key '%s', and let it "
                  "change %s and " SENTINEL_LABEL "%s?",
                  server, rcode, TEXT_SHORT(r->zone, 60), TEXT_SHORT(r->key.name, 60), TEXT_SHORT(r->name, 60),
                  TEXT_SHORT(r->name, 60));
        break;
    case TSIG_UNVERIFIABLE:
        error_set(err, STATUS_FAILED,
                  "DNS server %s answers %s with a signature that cannot be verified: may key '%s' change %s "
                  "and " SENTINEL_LABEL "%s?",
                  server, rcode, TEXT_SHORT(r->key.name, 60), TEXT_SHORT(r->name, 60), TEXT_SHORT(r->name, 60));
        break;
    }
    return false;
}

static bool read_ok(struct rfc2136 *r, const struct dns_reply *reply)
{
    if (!signature_ok(r, reply))
        return false;
    if ((reply->rcode == DNS_NOERROR || reply->rcode == DNS_NXDOMAIN) && reply->authoritative)
        return true;
    error_set(&r->server_err, STATUS_FAILED, "DNS server %s answers %s%s for %s: is it an authority of zone %s?",
              server_now(r)->text, dns_rcode_word(reply->rcode), reply->authoritative ? "" : " without authority",
              TEXT_SHORT(r->name, 80), TEXT_SHORT(r->zone, 80));
    return false;
}

/* A server takes an update that an alias or a zone below hides, and never shows it. */
static void on_zone(struct rfc2136 *r, const struct dns_reply *reply)
{
    if (reply->aliased)
        error_set(&r->err, STATUS_FAILED,
                  "%s is an alias (CNAME, DNAME or a wildcard's CNAME): give it an address record instead",
                  TEXT_SHORT(r->name, 100));
    else if (reply->zone[0] != '\0' && dns_name_length(reply->zone) != strlen(r->zone)) /* both end the name */
        error_set(&r->err, STATUS_FAILED, "%s is in zone %s: correct `zone`", TEXT_SHORT(r->name, 60), reply->zone);
    r->zone_seen = true;
    if (r->err.status != STATUS_OK)
        finish(r);
    else
        step(r, PHASE_SENTINEL);
}

/* An answer that is no sentinel may come from a wildcard, which a query cannot tell from a real record. The prerequisite of an update can (RFC 2136,
 * 1.1.3): the server takes the update only if nothing stands at the sentinel's name. */
static void on_foreign(struct rfc2136 *r, const char *why)
{
    r->foreign = true;
    if (r->taken)
        refuse(r, why);
    else
        step(r, PHASE_UPDATE);
}

static void on_sentinel(struct rfc2136 *r, const struct dns_reply *reply)
{
    struct error why = ERROR_NONE;
    struct sentinel found;

    r->sentinel_seen = r->sentinel_ours = r->foreign = false;
    if (reply->record_count > 1 || reply->records_cut ||
        (reply->record_count == 1 && reply->records[0].type != DNS_TYPE_TXT)) {
        on_foreign(r, "holds more than our one record; remove by hand what does not belong there");
        return;
    }
    if (reply->record_count == 0) {
        if (r->remove)
            finish(r);
        else
            step(r, PHASE_UPDATE);
        return;
    }
    (void)text_copy(r->seen, sizeof r->seen, reply->records[0].value);
    r->sentinel_seen = sentinel_parse(&found, r->seen) == STATUS_OK;
    if (sentinel_judge(r->seen, &r->wanted, &r->sentinel_ours, &why) == STATUS_OK)
        step(r, r->sentinel_ours && !r->sentinel_only && !r->remove ? PHASE_ADDRESS : PHASE_UPDATE);
    else if (r->sentinel_seen)
        refuse(r, why.text);
    else
        on_foreign(r, why.text);
}

/* Without a sentinel, the address is not ours to remove. */
static bool spares_address(const struct rfc2136 *r)
{
    return r->sentinel_only || (r->remove && !r->sentinel_seen);
}

static void on_address(struct rfc2136 *r, const struct dns_reply *reply)
{
    const struct dns_record *record = &reply->records[0];

    if (reply->record_count == 1 && !reply->records_cut && record->type == r->type &&
        strcmp(record->value, r->address) == 0 && record->ttl_s == r->ttl_s)
        finish(r);
    else
        step(r, PHASE_UPDATE);
}

static void on_update(struct rfc2136 *r, const struct dns_reply *reply)
{
    switch (reply->rcode) {
    case DNS_NOERROR:
        if (spares_address(r)) {
            finish(r);
            return;
        }
        round_again(r, "accepts the update but does not show it; is there a CNAME at the name, or is it a secondary?");
        return;
    case DNS_YXDOMAIN:
        r->taken = true;
        /* fall through */
    case DNS_YXRRSET:
    case DNS_NXRRSET:
    case DNS_NXDOMAIN:
        round_again(r, "others keep changing the name at the same time, or it is a secondary that lags");
        return;
    case DNS_REFUSED: /* BIND says the same as a secondary, and for a zone under `rndc freeze` */
        error_set(&r->server_err, STATUS_FAILED,
                  "DNS server %s refuses: secondary or frozen? Else let key '%s' change %s, and TXT at " SENTINEL_LABEL
                  "%s",
                  server_now(r)->text, TEXT_SHORT(r->key.name, 60), dns_type_word(r->type), r->name);
        break;
    case DNS_NOTAUTH:
    case DNS_NOTZONE:
        error_set(&r->server_err, STATUS_FAILED, "DNS server %s answers %s: is it the primary of zone %s?",
                  server_now(r)->text, dns_rcode_word(reply->rcode), TEXT_SHORT(r->zone, 100));
        break;
    case DNS_FORMERR:
    case DNS_SERVFAIL:
    case DNS_NOTIMP:
    default:
        r->unknown = true;
        error_set(&r->server_err, STATUS_FAILED, "DNS server %s answers the update with %s: see its log",
                  server_now(r)->text, dns_rcode_word(reply->rcode));
        break;
    }
    server_failed(r);
}

/* A silent address goes to the end of the line, and one that cannot be reached leaves it. */
static void next_address(struct rfc2136 *r, bool keep)
{
    struct sockaddr_storage first = r->addresses[0];

    memmove(r->addresses, r->addresses + 1, --r->address_count * sizeof first);
    if (keep)
        r->addresses[r->address_count++] = first;
}

static void on_silence(struct rfc2136 *r, const struct error *err)
{
    bool reached = err->status != STATUS_UNREACHABLE;

    /* A dead address must not hide the news of one that may work. */
    if (reached || r->silences == 0 || r->address_count == 1)
        r->server_err = *err;
    if (reached && r->phase == PHASE_UPDATE)
        r->unknown = true;
    r->silences += reached;
    next_address(r, reached);
    if (r->address_count == 0 || r->silences >= SILENCES_MAX + (int)r->address_count - 1)
        server_failed(r);
    else
        step(r, first_question(r)); /* what happened is unknown: read before anything is sent again */
}

static void on_reply(void *ctx, const struct dns_reply *reply, const struct error *err)
{
    struct rfc2136 *r = ctx;

    r->exchange = NULL;
    if (r->phase == PHASE_OVER) {
        finish(r);
    } else if (err != NULL) {
        on_silence(r, err);
    } else if (r->phase == PHASE_UPDATE) {
        if (signature_ok(r, reply)) {
            on_update(r, reply);
        } else {
            /* A refusal of the key means that nothing changed, but an unsigned refusal may be forged. */
            r->unknown = r->unknown || reply->tsig == TSIG_NONE || reply->tsig == TSIG_UNVERIFIABLE;
            server_failed(r);
        }
    } else if (!read_ok(r, reply)) {
        server_failed(r);
    } else if (r->phase == PHASE_ZONE) {
        on_zone(r, reply);
    } else if (r->phase == PHASE_SENTINEL) {
        on_sentinel(r, reply);
    } else {
        on_address(r, reply);
    }
}

/* ---- asking ---- */

static enum status update_build(const struct rfc2136 *r, struct dns_message *out, struct error *err)
{
    struct dns_record records[2] = { { .type = r->type, .ttl_s = r->ttl_s },
                                     { .type = DNS_TYPE_TXT, .ttl_s = r->ttl_s } };
    struct dns_record expected = { .type = DNS_TYPE_TXT };
    enum dns_prerequisite absent = r->foreign ? DNS_NAME_ABSENT : DNS_RRSET_ABSENT;
    struct dns_update update = { .zone = r->zone,
                                 .prerequisite = r->sentinel_seen ? DNS_RRSET_EQUALS : absent,
                                 .expected = &expected,
                                 .records = spares_address(r) ? &records[1] : records,
                                 .record_count = spares_address(r) ? 1 : 2,
                                 .delete_only = r->remove || (r->sentinel_only && !r->sentinel_seen) };

    (void)text_copy(records[0].name, sizeof records[0].name, r->name);
    (void)text_copy(records[0].value, sizeof records[0].value, r->address);
    (void)text_copy(records[1].name, sizeof records[1].name, r->sentinel_name);
    sentinel_format(&r->wanted, records[1].value, sizeof records[1].value);
    if (r->sentinel_only && r->sentinel_seen)
        (void)text_copy(records[1].value, sizeof records[1].value, r->seen);
    /* Deleting an address that no name has proves the right to change the real one. */
    if (r->sentinel_only && !r->read_only) {
        (void)text_copy(records[0].value, sizeof records[0].value, r->type == DNS_TYPE_A ? "0.0.0.0" : "::");
        update.also_delete = &records[0];
    }
    (void)text_copy(expected.name, sizeof expected.name, r->sentinel_name);
    if (r->sentinel_seen)
        (void)text_copy(expected.value, sizeof expected.value, r->seen);
    return dns_wire_update(out, &update, &r->key, err);
}

static void ask(struct rfc2136 *r)
{
    struct dns_message message;
    enum status status;

    /* After a foreign answer the update deletes the sentinel if nothing stands at its name, so it changes nothing either way. */
    if (r->phase == PHASE_UPDATE && r->read_only && !r->foreign) {
        finish(r);
        return;
    }
    if (r->phase == PHASE_ZONE)
        status = dns_wire_query(&message, r->name, DNS_TYPE_SOA, &r->key, &r->err);
    else if (r->phase == PHASE_SENTINEL)
        status = dns_wire_query(&message, r->sentinel_name, DNS_TYPE_TXT, &r->key, &r->err);
    else if (r->phase == PHASE_ADDRESS)
        status = dns_wire_query(&message, r->name, r->type, &r->key, &r->err);
    else
        status = update_build(r, &message, &r->err);
    if (status != STATUS_OK)
        finish(r);
    else
        r->exchange = dns_exchange_begin(r->loop, &r->addresses[0], &message, &r->key, r->attempt_ms, on_reply, r);
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct rfc2136 *r = ctx;

    r->resolving = NULL;
    if (r->phase == PHASE_OVER) {
        finish(r);
    } else if (err != NULL) {
        error_set(&r->server_err, STATUS_UNREACHABLE, "DNS server %s: %s", server_now(r)->text, err->text);
        server_failed(r);
    } else {
        r->address_count = result->address_count;
        for (size_t i = 0; i < r->address_count; i++) {
            r->addresses[i] = result->addresses[i];
            address_set_port(&r->addresses[i], server_now(r)->port);
        }
        step(r, first_question(r));
    }
}

static void on_deadline(uv_timer_t *timer)
{
    struct rfc2136 *r = timer->data;

    error_set(&r->err, r->unknown || r->phase == PHASE_UPDATE ? STATUS_UNKNOWN : STATUS_TIMED_OUT,
              "%s was not confirmed within %" PRIu32 " ms; last: %s", TEXT_SHORT(r->name, 80), r->deadline_ms,
              r->server_err.text[0] != '\0' ? r->server_err.text : server_now(r)->text);
    finish(r);
}

static void on_pause_over(uv_timer_t *timer)
{
    struct rfc2136 *r = timer->data;

    ASSERT(uv_timer_start(timer, on_deadline, clock_left_ms(r->t0_us, r->deadline_ms), 0) == 0);
    step(r, PHASE_SENTINEL);
}

static void step(struct rfc2136 *r, enum phase phase)
{
    ASSERT(phase != PHASE_OVER);
    r->phase = phase;
    if (phase == PHASE_RESOLVE)
        r->resolving = resolve_begin(r->resolver, server_now(r)->host, r->attempt_ms, on_resolved, r);
    else if (phase != PHASE_PAUSE)
        ask(r);                                                        /* on_reply continues */
    else if (clock_left_ms(r->t0_us, r->deadline_ms) > ROUND_PAUSE_MS) /* else on_deadline continues */
        ASSERT(uv_timer_start(&r->timer, on_pause_over, ROUND_PAUSE_MS, 0) == 0);
}

/* ---- the request ---- */

enum status rfc2136_check_zone(const char *name, const char *zone, struct error *err)
{
    size_t n = dns_name_length(name), z = dns_name_length(zone);

    if (n >= z && strncasecmp(name + (n - z), zone, z) == 0 && (n == z || name[n - z - 1] == '.'))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "name %s is not in zone %s", TEXT_SHORT(name, 100), zone);
}

static enum status name_set(char *out, const char *name, struct error *err)
{
    size_t length = dns_name_length(name);

    if (length == 0 || length + sizeof SENTINEL_LABEL >= DNS_NAME_MAX)
        return error_set(err, STATUS_INVALID, "'%s' cannot be published: empty or too long", TEXT_SHORT(name, 100));
    (void)snprintf(out, DNS_NAME_MAX, "%.*s", (int)length, name);
    return STATUS_OK;
}

static enum status request_take(struct rfc2136 *r, const struct rfc2136_request *request)
{
    struct sockaddr_storage address;

    if (request->server_count == 0 || request->server_count > RFC2136_SERVERS_MAX)
        return error_set(&r->err, STATUS_INVALID, "rfc2136: %zu servers; 1 to %d are possible", request->server_count,
                         RFC2136_SERVERS_MAX);
    if (r->read_only)
        r->server_count = 1; /* a secondary would answer, and take no update */
    for (size_t i = 0; i < request->server_count; i++) {
        struct server *server = &r->servers[i];

        text_set(server->text, sizeof server->text, "%s", request->servers[i]);
        if (address_split(request->servers[i], 53, server->host, &server->port, &r->err) != STATUS_OK)
            return STATUS_INVALID;
    }
    if (name_set(r->zone, request->zone, &r->err) != STATUS_OK ||
        name_set(r->name, request->name, &r->err) != STATUS_OK ||
        rfc2136_check_zone(request->name, request->zone, &r->err) != STATUS_OK)
        return STATUS_INVALID;
    text_set(r->sentinel_name, sizeof r->sentinel_name, SENTINEL_LABEL "%s", r->name);
    if (!address_parse(request->address, 0, &address))
        return error_set(&r->err, STATUS_INVALID, "'%s' is no numeric address to publish for %s",
                         TEXT_SHORT(request->address, 100), r->name);
    r->type = address.ss_family == AF_INET6 ? DNS_TYPE_AAAA : DNS_TYPE_A;
    (void)address_text(&address, false, r->address, sizeof r->address);
    return sentinel_set(&r->wanted, request->epoch, request->service, request->site, &r->err);
}

struct rfc2136 *rfc2136_begin(uv_loop_t *loop, struct resolver *resolver, const struct rfc2136_request *request,
                              rfc2136_cb done, void *ctx)
{
    struct rfc2136 *r = memory_uninitialized(sizeof *r);

    *r = (struct rfc2136){ .loop = loop,
                           .resolver = resolver,
                           .server_count = request->server_count,
                           .attempt_ms = request->attempt_ms != 0 ? request->attempt_ms : RFC2136_ATTEMPT_MS,
                           .ttl_s = request->ttl_s,
                           .deadline_ms = request->deadline_ms,
                           .t0_us = clock_now_us(),
                           .sentinel_only = request->sentinel_only || request->read_only,
                           .read_only = request->read_only,
                           .remove = request->remove,
                           .done = done,
                           .ctx = ctx };
    r->key = *request->key;
    ASSERT(uv_timer_init(loop, &r->timer) == 0);
    r->timer.data = r;
    ASSERT(uv_timer_start(&r->timer, on_deadline, r->deadline_ms, 0) == 0);
    if (request_take(r, request) == STATUS_OK)
        step(r, PHASE_RESOLVE);
    else
        finish(r);
    return r;
}

void rfc2136_cancel(struct rfc2136 *r)
{
    if (r->phase == PHASE_OVER)
        return;
    error_set(&r->err, STATUS_CANCELED, "%s: canceled", TEXT_SHORT(r->name, 100));
    finish(r);
}
