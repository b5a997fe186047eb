/* route53: points names at the new site's address in a hosted zone of Amazon's Route 53. route53_sets: each site already has its own records there, and the
 * step makes Route 53 answer with the new site's. action/route53_step runs the attempt. */
#include <inttypes.h>
#include <string.h>

#include "action/action.h"
#include "action/route53_step.h"
#include "base/text.h"

static bool is_zone(const char *text)
{
    text += strncmp(text, ZONE_PREFIX, sizeof ZONE_PREFIX - 1) == 0 ? sizeof ZONE_PREFIX - 1 : 0;
    return text[0] == 'Z' && text[strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")] == '\0';
}
/* A user in the URL could make a reader take it for another host. */
static bool is_endpoint(const char *text)
{
    return shape_is_url(text) && strchr(text, '@') == NULL && text[strlen(text) - 1] != '/';
}
static const struct shape shape_endpoint = {
    is_endpoint, "a URL without a user, a ${VARIABLE} or a final slash (https://route53.amazonaws.com)"
};

static const struct shape shape_zone = { is_zone, "the id of a hosted zone (Z2FDTNDATAQYW2)" };

static bool is_record_name(const char *text)
{
    return strlen(text) <= SENTINEL_NAME_MAX_BYTES && shape_is_domain(text + (strncmp(text, "*.", 2) == 0 ? 2 : 0));
}
static const struct shape shape_record_name = { is_record_name,
                                                SENTINEL_NAME_WORDS " (app.example.org, *.example.org)" };

static const struct field fields[] = {
    FIELD(route53_keys, zone, "zone", TEXT, .required = true, .shape = &shape_zone, .example = "Z2FDTNDATAQYW2",
          .help = "The hosted zone's id. coord never looks a zone up by name, because a private zone may have the same "
                  "name."),
    FIELD(route53_keys, name, "name", TEXT, .required = true, .shape = &shape_record_name, .example = "app.example.org",
          .help = "The name that follows the service. Other names can be aliases of it."),
    FIELD_LIST(route53_keys, also, also_count, "also", TEXTS, .shape = &shape_record_name,
               .help = "More names in this zone. They change together with `name`, all or none."),
    FIELD(route53_keys, credentials, "credentials", TEXT, .shape = &shape_key, .fallback = "aws",
          .hint = "where they are stands in each node's file, under secrets: - { name: aws, from: \"aws:\" }; here "
                  "write credentials: aws, or nothing",
          .help = "The name of the secret that the nodes of the service's sites list under `secrets`. `from: \"aws:\"` "
                  "there is the host's own identity; a file holds one line, ACCESS_KEY_ID:SECRET_ACCESS_KEY, followed "
                  "by :SESSION_TOKEN if there is one."),
    FIELD(route53_keys, endpoint, "endpoint", TEXT, .shape = &shape_endpoint,
          .fallback = "https://route53.amazonaws.com",
          .help = "The URL of Route 53's API; change it for China, GovCloud or a test. A host that is not Route 53's "
                  "must be listed under `for` of the secret."),
    FIELD(route53_keys, region, "region", TEXT, .shape = &shape_name, .fallback = "us-east-1",
          .help = "The region that requests are signed for, wherever the service runs."),
    FIELD(route53_keys, ttl_s, "ttl", INT, .unit = "seconds", .max = 86400, .fallback = "60",
          .help = "The record's TTL: how long a resolver may still send clients to the old site. route53_sets changes "
                  "no TTL, and warns of a longer one, but not at the target of an alias."),
    FIELD_LIST(
        route53_keys, servers, server_count, "servers", TEXTS, .shape = &shape_address,
        .help = "The name servers whose answers coord checks. Set them if the nodes find a different delegation than "
                "clients do. Left out: the delegation's servers, and the zone is compared with the delegation."),
};
#define FIELD_COUNT (sizeof fields / sizeof fields[0])

static enum status sound(const void *at, struct error *err)
{
    const struct route53_keys *keys = at;
    const char *name, *region = route53_step_own_region(keys->endpoint);

    if (region != NULL && !text_equal(keys->region, region))
        return error_set(err, STATUS_INVALID, "%s takes only region: %s, wherever the service runs",
                         TEXT_SHORT(keys->endpoint, 60), region);
    for (unsigned i = 1; (name = name_at(keys, i)) != NULL; i++)
        for (unsigned k = 0; k < i; k++)
            if (route53_same_name(name, name_at(keys, k)))
                return error_set(err, STATUS_INVALID, "key 'also': %s stands there twice, or is `name`",
                                 TEXT_SHORT(name, 80));
    return STATUS_OK;
}

static enum status sets_sound_in_drill(const char *target, const char *service, bool teardown, struct error *err)
{
    (void)target;
    (void)service;
    if (teardown)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "changes records that the teardown cannot put back: a drill needs `action: route53`");
}

static const struct record record = { .name = "route53", .fields = fields, .field_count = FIELD_COUNT, .sound = sound };
static const struct record sets_record = {
    .name = "route53_sets", .fields = fields, .field_count = FIELD_COUNT, .sound = sound
};

static bool sets_ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                       struct allowed_lack *lack)
{
    (void)here;
    return route53_step_credentials(with, allowed, lack) != NULL;
}

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    return step_address_ready(here, lack) && sets_ready(with, here, allowed, lack);
}

static void by_hand(const void *with, const char *address, char *out, size_t capacity_bytes)
{
    const struct route53_keys *keys = with;
    const char *kind = strchr(address, ':') != NULL ? "AAAA" : "A", *name;

    text_set(out, capacity_bytes,
             "aws route53 change-resource-record-sets --hosted-zone-id %s --change-batch '{\"Changes\":[", keys->zone);
    for (unsigned i = 0; (name = name_at(keys, i)) != NULL; i++)
        text_add(out, capacity_bytes,
                 "%s{\"Action\":\"UPSERT\",\"ResourceRecordSet\":{\"Name\":\"%s\",\"Type\":\"%s\",\"TTL\":%" PRIu32
                 ",\"ResourceRecords\":[{\"Value\":\"%s\"}]}}",
                 i > 0 ? "," : "", name, kind, keys->ttl_s, address);
    text_add(out, capacity_bytes, "]}'");
}

/* The aws command reads the records and rewrites their weights or roles by itself. */
static void sets_by_hand(const void *with, const char *site, char *out, size_t capacity_bytes)
{
    const struct route53_keys *keys = with;
    char name[DNS_NAME_MAX];

    text_set(out, capacity_bytes,
             "aws route53 change-resource-record-sets --hosted-zone-id %s --change-batch \"$(aws route53 "
             "list-resource-record-sets --hosted-zone-id %s --output json --query \"ResourceRecordSets[?contains([",
             keys->zone, keys->zone);
    for (unsigned i = 0; name_at(keys, i) != NULL; i++) {
        shape_domain_escaped(name_at(keys, i), name, sizeof name);
        text_add(out, capacity_bytes, "%s'%s.'", i > 0 ? "," : "", name);
    }
    text_add(out, capacity_bytes,
             "],Name) && contains(['A','AAAA','CNAME'],Type)] | {Changes:[[].{Action:'DELETE',ResourceRecordSet:@},"
             "[].{Action:'CREATE',ResourceRecordSet:merge(@,Failover && {Failover:SetIdentifier=='%s' && 'PRIMARY' || "
             "'SECONDARY'} || {Weight:to_number(SetIdentifier=='%s' && '1' || '0')})}][]}\")\"",
             site, site);
}

const struct action action_route53 = {
    .with = &record,
    .with_bytes = sizeof(struct route53_keys),
    .help = "Points names at the `address` of the new site in a hosted zone of Amazon's Route 53. Route 53 refuses a "
            "writer of an older epoch, however late it comes.",
    .ready = ready,
    .points_dns = true,
    .checks_beyond_drill = true,
    .needs_address = true,
    .removes = true,
    .by_hand = by_hand,
    .check = route53_step_begin,
    .begin = route53_step_begin,
};

const struct action action_route53_sets = {
    .with = &sets_record,
    .with_bytes = sizeof(struct route53_keys),
    .help =
        "For load balancers and other targets without a fixed address: the name has a weighted record set for each "
        "site, with the site's name as SetIdentifier, or two for failover. The new site's set gets all the traffic.",
    .ready = sets_ready,
    .points_dns = true,
    .checks_beyond_drill = true,
    .sound_in_drill = sets_sound_in_drill,
    .by_hand = sets_by_hand,
    .check = route53_step_begin,
    .begin = route53_step_begin,
};
