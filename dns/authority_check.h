/* Asks each authority of a name directly, without recursion or cache, whether it answers with the expected address. It can ask resolvers instead.
 * All servers are asked at once. The caller decides what a disagreement means. */
#ifndef DNS_AUTHORITY_CHECK_H
#define DNS_AUTHORITY_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/status.h"
#include "io/resolve.h"

#define AUTHORITIES_MAX 8

struct authority_check_request {
    const char *const *servers; /* "host", "host:port", "[v6]:port" */
    size_t server_count;
    const char *name;
    const char *address; /* numeric; decides between A and AAAA */
    const char *site;    /* not NULL: ask for the name's sentinel instead, which must name this site */
    uint64_t epoch_min;  /* and this epoch or a later one: the site may have had the name before */
    uint32_t timeout_ms;
    bool resolvers; /* the servers are resolvers: they recurse, and may answer from a cache */
};

struct authority_answer {
    const char *server;
    bool heard;       /* the server gave a valid answer: an address, or that there is none */
    bool matches;     /* heard, and exactly the expected address and no other */
    uint32_t ttl_s;   /* of the answer; 0 without one */
    char detail[120]; /* "198.51.100.7 ttl 5", "NXDOMAIN", "no answer within 1000 ms" */
};

struct authority_check_result {
    struct authority_answer answers[AUTHORITIES_MAX];
    size_t answer_count;
    uint32_t ttl_max_s; /* the longest that a cache may keep any of the answers */
};

struct authority_check; /* frees itself after `done` */

/* `err` is NULL when every authority was asked, whatever they answered; STATUS_INVALID, STATUS_CANCELED. `result` is NULL then. */
typedef void (*authority_check_cb)(void *ctx, const struct authority_check_result *result, const struct error *err);

/* Copies `request`. Never NULL. */
struct authority_check *authority_check_begin(uv_loop_t *loop, struct resolver *resolver,
                                              const struct authority_check_request *request, authority_check_cb done,
                                              void *ctx);
void authority_check_cancel(struct authority_check *c);

#endif
