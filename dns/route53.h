/* Writes the requests to Amazon's Route 53 and reads its answers, as text. action/route53_step.c sends them.
 *
 * Each name has the same sentinel as with RFC 2136 (dns/sentinel.h). A change is one batch that Route 53 applies whole or not at all: DELETE exactly what
 * was read, CREATE what is wanted, for the names and their sentinels. A DELETE fails unless it matches the present record, so Route 53 itself refuses the
 * second of two writers, however late it comes. An UPSERT would let the last one win. */
#ifndef DNS_ROUTE53_H
#define DNS_ROUTE53_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "dns/sentinel.h"

#define ROUTE53_HALF_MAX_BYTES 16000 /* of what a batch deletes, and of what it creates: as much as 30 records */
#define ROUTE53_BATCH_MAX_BYTES (2 * ROUTE53_HALF_MAX_BYTES + 500)

/* The changes that were gathered so far. All zero: none. */
struct route53_batch {
    char deletes[ROUTE53_HALF_MAX_BYTES], creates[ROUTE53_HALF_MAX_BYTES];
    bool full; /* a change did not fit: the batch must not be sent */
};

enum route53_kind {
    ROUTE53_ADDRESS, /* A, AAAA and CNAME: all are replaced by one new record */
    ROUTE53_SETS, /* the same types, one record for each site (SetIdentifier); Route 53 must answer with the record of `site` */
    ROUTE53_MARK, /* TXT: the sentinel */
};

/* One name that is looked at. */
struct route53_look {
    const char *name; /* borrowed */
    enum route53_kind kind;
    const char *site; /* of ROUTE53_SETS; borrowed */
    /* What was found. */
    unsigned count;            /* of records that a change replaces */
    char value[DNS_NAME_MAX];  /* of the last record; of several values all, with commas */
    uint32_t ttl_s;            /* the longest */
    unsigned types, own_types; /* of the records that stand there, and of the site's: a bit for each address type */
    bool more;                 /* the name's records go on in another page, which begins at: */
    char next_type[8], next_identifier[130];
};

/* Reads one page of a list that begins at look->name. Adds the old records' deletes to the batch, and for ROUTE53_SETS their replacements.
 * REFUSED: a record there is not ours to change, or the site has none; INVALID, FULL. */
enum status route53_read_list(const char *xml, size_t length_bytes, struct route53_look *look,
                              struct route53_batch *batch, struct error *err);

void route53_create_address(struct route53_batch *batch, const char *name, const char *address, uint32_t ttl_s);
void route53_create_mark(struct route53_batch *batch, const char *name, const struct sentinel *sentinel);
/* Deletes a TXT record that does not exist, so Route 53 refuses the whole batch with InvalidChangeBatch. */
void route53_delete_nothing(struct route53_batch *batch, const char *name);
/* The request's body. */
void route53_write_batch(const struct route53_batch *batch, const struct sentinel *sentinel,
                         char out[ROUTE53_BATCH_MAX_BYTES]);

/* Without regard to case, a dot at the end, and how an asterisk is written. */
bool route53_same_name(const char *a, const char *b);

#define ROUTE53_SERVERS_MAX 8

struct route53_zone {
    char name[DNS_NAME_MAX];
    bool is_private;
    unsigned server_count;
    char servers[ROUTE53_SERVERS_MAX][DNS_NAME_MAX];
};

/* Reads the answer to GetHostedZone. False: it describes no zone. */
bool route53_read_zone(const char *xml, size_t length_bytes, struct route53_zone *out);
bool route53_zone_holds(const struct route53_zone *zone, const char *name);
bool route53_zone_served_by(const struct route53_zone *zone, const char *server);

/* The code and message of an error answer: "Throttling: Rate exceeded". Reads both kinds of error document that Route 53 sends. */
void route53_read_error(const char *xml, size_t length_bytes, char *out, size_t capacity_bytes);
/* Id and status of a change: "C2682N5HXP0BZ4 (PENDING)". False: the answer describes no change. */
bool route53_read_change(const char *xml, size_t length_bytes, char *out, size_t capacity_bytes);

#endif
