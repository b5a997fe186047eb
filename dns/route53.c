#include "dns/route53.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/shape.h"
#include "base/text.h"
#include "io/sigv4.h"
#include "io/xml.h"

#define LIST "ListResourceRecordSetsResponse"
#define MARK_TTL_S 60 /* only coord reads it, and not by DNS */
#define SETS LIST "/ResourceRecordSets/ResourceRecordSet"

/* ---- a batch ---- */

static void add(struct route53_batch *batch, char out[ROUTE53_HALF_MAX_BYTES], const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static void add(struct route53_batch *batch, char out[ROUTE53_HALF_MAX_BYTES], const char *format, ...)
{
    size_t room_bytes = ROUTE53_HALF_MAX_BYTES - strlen(out);
    va_list arguments;

    va_start(arguments, format);
    if ((size_t)vsnprintf(out + strlen(out), room_bytes, format, arguments) >= room_bytes)
        batch->full = true;
    va_end(arguments);
}

/* The order of the elements is part of the format. Nothing here needs to be escaped: names, addresses and the sentinel have no such character. */
#define CHANGE                                                                                                         \
    "<Change><Action>%s</Action><ResourceRecordSet><Name>%s</Name><Type>%s</Type><TTL>%u</TTL>"                        \
    "<ResourceRecords><ResourceRecord><Value>%s</Value></ResourceRecord></ResourceRecords>"                            \
    "</ResourceRecordSet></Change>"

void route53_create_address(struct route53_batch *batch, const char *name, const char *address, uint32_t ttl_s)
{
    add(batch, batch->creates, CHANGE, "CREATE", name, strchr(address, ':') != NULL ? "AAAA" : "A", (unsigned)ttl_s,
        address);
}

void route53_create_mark(struct route53_batch *batch, const char *name, const struct sentinel *sentinel)
{
    char mark[SENTINEL_TEXT_MAX], quoted[SENTINEL_TEXT_MAX + 2];

    sentinel_format(sentinel, mark, sizeof mark);
    text_set(quoted, sizeof quoted, "\"%s\"", mark);
    add(batch, batch->creates, CHANGE, "CREATE", name, "TXT", (unsigned)MARK_TTL_S, quoted);
}

void route53_delete_nothing(struct route53_batch *batch, const char *name)
{
    add(batch, batch->deletes, CHANGE, "DELETE", name, "TXT", (unsigned)MARK_TTL_S, "\"never written\"");
}

void route53_write_batch(const struct route53_batch *batch, const struct sentinel *sentinel,
                         char out[ROUTE53_BATCH_MAX_BYTES])
{
    char mark[SENTINEL_TEXT_MAX];

    ASSERT(!batch->full);
    sentinel_format(sentinel, mark, sizeof mark);
    text_set(
        out, ROUTE53_BATCH_MAX_BYTES,
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?><ChangeResourceRecordSetsRequest "
        "xmlns=\"https://route53.amazonaws.com/doc/2013-04-01/\"><ChangeBatch><Comment>coord: %s</Comment><Changes>"
        "%s%s</Changes></ChangeBatch></ChangeResourceRecordSetsRequest>",
        mark, batch->deletes, batch->creates);
}

/* ---- reading ---- */

static const char *const address_types[] = { "A", "AAAA", "CNAME" };
#define ADDRESS_TYPES (sizeof address_types / sizeof address_types[0])

/* The record set that is being read. */
struct set {
    char name[DNS_NAME_MAX], type[8], value[DNS_NAME_MAX], identifier[130];
    uint32_t ttl_s;
    const char *role; /* its element Weight or Failover; NULL: it has none */
    size_t role_bytes;
    bool weighted, answered; /* by its role */
    bool alias, checked;     /* checked: it has a health check */
};

struct list_reading {
    struct route53_look *look;
    struct route53_batch *batch;
    struct set set;
    bool whole;       /* it is a list */
    struct error err; /* the first one */
};

/* Route 53 escapes what is neither a letter, a digit, '-' nor '_'. In our names only an asterisk is such a character. */
bool route53_same_name(const char *a, const char *b)
{
    char first[DNS_NAME_MAX], second[DNS_NAME_MAX];

    shape_domain_escaped(a, first, sizeof first);
    shape_domain_escaped(b, second, sizeof second);
    return text_equal(first, second);
}

/* The type's bit, or 0 if it is no address type. */
static unsigned address_type(const char *type)
{
    for (unsigned i = 0; i < ADDRESS_TYPES; i++)
        if (strcmp(type, address_types[i]) == 0)
            return 1u << i;
    return 0;
}

/* Copies the record as it was read: a DELETE must match it exactly. */
static void delete_set(struct list_reading *r, const struct xml_element *e)
{
    r->look->count++;
    add(r->batch, r->batch->deletes, "<Change><Action>DELETE</Action>%.*s</Change>", (int)e->raw_bytes, e->raw);
}

/* Gives the site's record the traffic and takes it from the others. Alias, values and health check stay as they are. */
static void turn_set(struct list_reading *r, const struct xml_element *e)
{
    static const char *const weights[] = { "<Weight>0</Weight>", "<Weight>1</Weight>" };
    static const char *const roles[] = { "<Failover>SECONDARY</Failover>", "<Failover>PRIMARY</Failover>" };
    const struct set *set = &r->set;
    bool own = strcmp(set->identifier, r->look->site) == 0;
    const char *behind = set->role != NULL ? set->role + set->role_bytes : NULL;

    r->look->types |= address_type(set->type);
    r->look->own_types |= own ? address_type(set->type) : 0;
    if (set->role == NULL) {
        (void)error_set(&r->err, STATUS_REFUSED, "%s has a record of type %s that is neither weighted nor for failover",
                        TEXT_SHORT(r->look->name, 80), set->type);
    } else if (!set->weighted && !set->alias && !set->checked) { /* Route 53 would refuse it as PRIMARY */
        (void)error_set(&r->err, STATUS_REFUSED, "%s: the failover record of %s needs a health check",
                        TEXT_SHORT(r->look->name, 80), TEXT_SHORT(set->identifier, 40));
    } else if (own != set->answered) {
        delete_set(r, e);
        add(r->batch, r->batch->creates, "<Change><Action>CREATE</Action>%.*s%s%.*s</Change>",
            (int)(set->role - e->raw), e->raw, (set->weighted ? weights : roles)[own],
            (int)(e->raw + e->raw_bytes - behind), behind);
    }
}

static void set_ends(struct list_reading *r, const struct xml_element *e)
{
    struct route53_look *look = r->look;
    bool is_text = strcmp(r->set.type, "TXT") == 0;

    if (!route53_same_name(r->set.name, look->name) ||
        (look->kind == ROUTE53_MARK ? !is_text : address_type(r->set.type) == 0))
        return; /* the list continues with other names */
    if (r->set.ttl_s > look->ttl_s)
        look->ttl_s = r->set.ttl_s;
    if (look->kind == ROUTE53_SETS) {
        turn_set(r, e);
    } else if (r->set.identifier[0] != '\0') {
        (void)error_set(&r->err, STATUS_REFUSED, "%s has a record with SetIdentifier: use action route53_sets",
                        TEXT_SHORT(look->name, 80));
    } else {
        memcpy(look->value, r->set.value, sizeof look->value);
        delete_set(r, e);
    }
}

static void on_role(struct set *set, bool weighted, const struct xml_element *e)
{
    set->role = e->raw;
    set->role_bytes = e->raw_bytes;
    set->weighted = weighted;
    set->answered = strcmp(e->text, weighted ? "0" : "SECONDARY") != 0;
}

static void on_member(struct set *set, const char *member, const struct xml_element *e)
{
    if (strcmp(member, "Name") == 0)
        text_set(set->name, sizeof set->name, "%s", e->text);
    else if (strcmp(member, "Type") == 0)
        text_set(set->type, sizeof set->type, "%s", e->text);
    else if (strcmp(member, "TTL") == 0)
        set->ttl_s = (uint32_t)strtoul(e->text, NULL, 10);
    else if (strcmp(member, "ResourceRecords/ResourceRecord/Value") == 0)
        text_add(set->value, sizeof set->value, "%s%s", set->value[0] != '\0' ? "," : "", e->text);
    else if (strcmp(member, "SetIdentifier") == 0)
        text_set(set->identifier, sizeof set->identifier, "%s", e->text);
    else if (strcmp(member, "Weight") == 0 || strcmp(member, "Failover") == 0)
        on_role(set, member[0] == 'W', e);
    else if (strcmp(member, "AliasTarget") == 0)
        set->alias = true;
    else if (strcmp(member, "HealthCheckId") == 0)
        set->checked = true;
}

static void on_list_element(void *ctx, const struct xml_element *e)
{
    struct list_reading *r = ctx;

    if (r->err.status != STATUS_OK) {
        return;
    } else if (strcmp(e->path, SETS) == 0) {
        set_ends(r, e);
        memset(&r->set, 0, sizeof r->set);
    } else if (strncmp(e->path, SETS "/", sizeof SETS) == 0) {
        on_member(&r->set, e->path + sizeof SETS, e);
    } else if (strcmp(e->path, LIST "/NextRecordName") == 0) {
        r->look->more = route53_same_name(e->text, r->look->name);
    } else if (strcmp(e->path, LIST "/NextRecordType") == 0) {
        text_set(r->look->next_type, sizeof r->look->next_type, "%s", e->text);
    } else if (strcmp(e->path, LIST "/NextRecordIdentifier") == 0) {
        text_set(r->look->next_identifier, sizeof r->look->next_identifier, "%s", e->text);
    } else if (strcmp(e->path, LIST) == 0) {
        r->whole = true;
    }
}

enum status route53_read_list(const char *xml, size_t length_bytes, struct route53_look *look,
                              struct route53_batch *batch, struct error *err)
{
    struct list_reading r = { .look = look, .batch = batch };

    look->more = false;
    look->next_type[0] = look->next_identifier[0] = '\0';
    if (xml_read(xml, length_bytes, on_list_element, &r, err) != STATUS_OK)
        return err->status;
    *err = r.err;
    if (err->status != STATUS_OK)
        return err->status;
    if (!r.whole)
        return error_set(err, STATUS_INVALID, "the answer is no list of records");
    if (batch->full)
        return error_set(err, STATUS_FULL, "%s has too many records for one change", TEXT_SHORT(look->name, 100));
    if (look->more && look->next_type[0] == '\0')
        return error_set(err, STATUS_INVALID, "the list does not say where its next page begins");
    if (look->more)
        return STATUS_OK;
    if (look->kind == ROUTE53_SETS && look->types == 0)
        return error_set(err, STATUS_REFUSED, "%s has no records: make a weighted one for each site",
                         TEXT_SHORT(look->name, 80));
    /* Without a record of the site, every record of that type would get weight 0. */
    for (unsigned i = 0; look->kind == ROUTE53_SETS && i < ADDRESS_TYPES; i++)
        if (((look->types & ~look->own_types) >> i & 1) != 0)
            return error_set(err, STATUS_REFUSED, "%s has no record of type %s with SetIdentifier %s",
                             TEXT_SHORT(look->name, 80), address_types[i], look->site);
    return STATUS_OK;
}

static void on_zone_element(void *ctx, const struct xml_element *e)
{
    struct route53_zone *zone = ctx;

    if (strcmp(e->path, "GetHostedZoneResponse/HostedZone/Name") == 0)
        shape_domain_escaped(e->text, zone->name, sizeof zone->name);
    else if (strcmp(e->path, "GetHostedZoneResponse/HostedZone/Config/PrivateZone") == 0)
        zone->is_private = strcmp(e->text, "true") == 0;
    else if (strcmp(e->path, "GetHostedZoneResponse/DelegationSet/NameServers/NameServer") == 0 &&
             zone->server_count < ROUTE53_SERVERS_MAX)
        text_set(zone->servers[zone->server_count++], DNS_NAME_MAX, "%s", e->text);
}

bool route53_read_zone(const char *xml, size_t length_bytes, struct route53_zone *out)
{
    memset(out, 0, sizeof *out);
    return xml_read(xml, length_bytes, on_zone_element, out, NULL) == STATUS_OK && out->name[0] != '\0';
}

bool route53_zone_holds(const struct route53_zone *zone, const char *name)
{
    for (const char *dot; !route53_same_name(name, zone->name); name = dot + 1)
        if ((dot = strchr(name, '.')) == NULL)
            return false;
    return true;
}

bool route53_zone_served_by(const struct route53_zone *zone, const char *server)
{
    for (unsigned i = 0; i < zone->server_count; i++)
        if (route53_same_name(zone->servers[i], server))
            return true;
    return false;
}

struct answer {
    char code[80], message[300], id[60], status[20];
};

static void on_answer_element(void *ctx, const struct xml_element *e)
{
    struct answer *a = ctx;
    const char *last = strrchr(e->path, '/');

    last = last != NULL ? last + 1 : e->path;
    if (strcmp(last, "Code") == 0)
        text_set(a->code, sizeof a->code, "%s", e->text);
    else if (strcmp(last, "Message") == 0)
        text_add(a->message, sizeof a->message, "%s%s", a->message[0] != '\0' ? "; " : "", e->text);
    else if (strcmp(last, "InvalidChangeBatch") == 0) /* a document of its own, without a code */
        text_set(a->code, sizeof a->code, "InvalidChangeBatch");
    else if (strcmp(last, "Id") == 0)
        text_set(a->id, sizeof a->id, "%s", strncmp(e->text, "/change/", 8) == 0 ? e->text + 8 : e->text);
    else if (strcmp(last, "Status") == 0)
        text_set(a->status, sizeof a->status, "%s", e->text);
}

void route53_read_error(const char *xml, size_t length_bytes, char *out, size_t capacity_bytes)
{
    struct answer a = { .code = "" };
    struct error err = ERROR_NONE;

    if (xml_read(xml, length_bytes, on_answer_element, &a, &err) != STATUS_OK)
        text_set(out, capacity_bytes, "%s", err.text);
    else
        text_set(out, capacity_bytes, "%s: %s", a.code, a.message);
    sigv4_cut_token(out);
}

bool route53_read_change(const char *xml, size_t length_bytes, char *out, size_t capacity_bytes)
{
    struct answer a = { .code = "" };

    if (xml_read(xml, length_bytes, on_answer_element, &a, NULL) != STATUS_OK || a.id[0] == '\0')
        return false;
    text_set(out, capacity_bytes, "%s (%s)", a.id, a.status);
    return true;
}
