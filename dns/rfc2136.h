/* Publishes an address by DNS UPDATE (RFC 2136) signed with TSIG, at Knot, BIND, PowerDNS and the like.
 *
 * A sentinel stands beside the address: TXT `_coord.<name>` with "epoch=7 service=app site=site-b". Each update has the prerequisite that the
 * sentinel is exactly what was just read (or does not exist). So the server itself refuses one of two writers, also a late one of an older epoch.
 * The key needs the right to change both names: A (or AAAA) at <name>, TXT at _coord.<name>. Only records of the address's own type are replaced, so
 * the sites of one service must be all v4 or all v6. authority_check tells whether the other authorities show the change.
 *
 * Happy path: read sentinel and address, update, signed NOERROR. If the sentinel shows a newer epoch, the publish is refused. If the prerequisite
 * fails, or no answer comes, it reads again before it retries. If a server stays silent or answers wrongly, it tries the next one. An answer without a
 * valid signature counts as no answer. */
#ifndef DNS_RFC2136_H
#define DNS_RFC2136_H

#include <stddef.h>
#include <uv.h>

#include "dns/sentinel.h"
#include "dns/tsig_key.h"
#include "io/resolve.h"

#define RFC2136_ATTEMPT_MS 1000u
#define RFC2136_SERVERS_MAX 4

struct rfc2136_request {
    const char *servers[RFC2136_SERVERS_MAX]; /* "host", "host:port", "[v6]:port"; tried in this order */
    size_t server_count;
    const struct tsig_key *key;
    const char *zone;    /* "example.test" */
    const char *name;    /* "app.example.test", inside the zone; a final dot makes no difference */
    const char *address; /* numeric: a v4 address becomes an A record, a v6 address AAAA */
    uint32_t ttl_s;
    bool sentinel_only; /* only prove the right to write: rewrite the sentinel, or delete the missing one */
    bool read_only;     /* change nothing: prove that the first server takes the key, and that nothing is in the way */
    bool remove;        /* address and sentinel are deleted; without a sentinel nothing is */
    epoch_t epoch;
    const char *service;
    const char *site;
    uint32_t attempt_ms; /* how long one server's answer is waited for; 0 = RFC2136_ATTEMPT_MS */
    uint32_t deadline_ms;
};

struct rfc2136; /* one publish; frees itself, and wipes its key, after `done` */

/* `server` is the authority that confirmed; NULL unless `err` is. STATUS_REFUSED: a newer epoch stands there, we were deposed, or the name is another
 * service's; STATUS_UNKNOWN: the change may or may not have happened (publish again, it is idempotent); STATUS_TIMED_OUT, STATUS_UNREACHABLE:
 * nothing was changed; STATUS_FAILED: the text says what to check at the server; STATUS_INVALID; STATUS_CANCELED. */
typedef void (*rfc2136_cb)(void *ctx, const char *server, const struct error *err);

/* Copies `request` with its key and texts. `done` fires exactly once, later. Never NULL. */
struct rfc2136 *rfc2136_begin(uv_loop_t *loop, struct resolver *resolver, const struct rfc2136_request *request,
                              rfc2136_cb done, void *ctx);
/* `done` still fires, with STATUS_CANCELED unless the publish has ended already; a change that is already on its way may still happen. */
void rfc2136_cancel(struct rfc2136 *r);

/* OK when `name` is `zone` or ends in ".zone", without regard to case and final dots; else INVALID. */
enum status rfc2136_check_zone(const char *name, const char *zone, struct error *err);

#endif
