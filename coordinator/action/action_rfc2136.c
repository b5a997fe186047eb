/* rfc2136: points the service's name at the new site's address by a dynamic update. The update carries the run's epoch, so the authority refuses a late
 * duplicate. The step ends when one authority shows the address; action/names checks the others. */
#include <inttypes.h>
#include <string.h>

#include "action/action.h"
#include "base/text.h"
#include "dns/rfc2136.h"

struct dns_keys {
    char zone[DNS_NAME_MAX];
    char name[DNS_NAME_MAX];
    uint32_t ttl_s;
    uint8_t server_count;
    char servers[RFC2136_SERVERS_MAX][ADDRESS_MAX_BYTES];
    char key[NAME_MAX_BYTES];
};

static const struct field fields[] = {
    FIELD(dns_keys, zone, "zone", TEXT, .required = true, .shape = &shape_domain, .example = "example.org",
          .help = "The zone that is updated."),
    FIELD(dns_keys, name, "name", TEXT, .required = true, .shape = &sentinel_shape_name, .example = "app.example.org",
          .help = "The name whose address records follow the service. It must be in the zone."),
    FIELD(dns_keys, ttl_s, "ttl", INT, .unit = "seconds", .max = 86400, .fallback = "5",
          .help = "The records' TTL: how long a resolver may still send clients to the old site."),
    FIELD_LIST(dns_keys, servers, server_count, "servers", TEXTS, .required = true, .shape = &shape_address,
               .help = "The zone's authoritative servers; list first the one that takes updates. coord checks each "
                       "server's answer before and after a disaster."),
    FIELD(dns_keys, key, "key", TEXT, .required = true, .shape = &shape_key,
          .hint = "where it is stands in each node's file, under secrets: - { name: tsig, from: \"file:/PATH\" }; here "
                  "write key: tsig",
          .example = "tsig",
          .help = "The name of the TSIG key that the nodes of the service's sites list under `secrets`; its file holds "
                  "one line, hmac-sha256:NAME:BASE64."),
};

static enum status sound(const void *at, struct error *err)
{
    const struct dns_keys *keys = at;

    return rfc2136_check_zone(keys->name, keys->zone, err);
}

static const struct record record = {
    .name = "rfc2136", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .sound = sound
};

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    return step_address_ready(here, lack) &&
           allowed_secret(allowed, ((const struct dns_keys *)with)->key, NULL, lack) != NULL;
}

static void on_published(void *ctx, const char *server, const struct error *err)
{
    struct attempt *a = ctx;
    const struct dns_keys *keys = a->with;

    if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else if (a->checks)
        step_end_ok(a, "%s takes the key, and nothing is in the way", TEXT_SHORT(server, 60));
    else if (step_removes(a))
        step_end_ok(a, STEP_NAME_REMOVED, keys->name);
    else if (step_sentinel_only(a))
        step_end_ok(a, STEP_SENTINEL_WRITTEN, keys->name);
    else
        step_end_ok(a, "%s is %s at %s, epoch %" PRIu64 ", ttl %" PRIu32, TEXT_SHORT(keys->name, 60),
                    TEXT_SHORT(service_config_site(&a->config, a->site)->publish_address, 40), TEXT_SHORT(server, 60),
                    a->epoch, keys->ttl_s);
}

static void cancel(struct attempt *a)
{
    rfc2136_cancel(a->awaited);
}

static void publish(struct attempt *a, const char *address, const struct tsig_key *key)
{
    const struct dns_keys *keys = a->with;
    struct rfc2136_request request = { .server_count = keys->server_count,
                                       .key = key,
                                       .zone = keys->zone,
                                       .name = keys->name,
                                       .address = address,
                                       .ttl_s = keys->ttl_s,
                                       .epoch = a->epoch,
                                       .service = a->config.name,
                                       .site = step_sentinel_site(a),
                                       .sentinel_only = step_sentinel_only(a),
                                       .read_only = a->checks,
                                       .remove = step_removes(a),
                                       .attempt_ms = step_growing_ms(a, RFC2136_ATTEMPT_MS),
                                       .deadline_ms = step_left_ms(a) };

    for (unsigned i = 0; i < keys->server_count; i++)
        request.servers[i] = keys->servers[i];
    if (a->checks)
        step_waits(a, "an authority of %s to answer", TEXT_SHORT(keys->name, 64));
    else
        step_waits(a, "an authority of %s to take the update to %s", TEXT_SHORT(keys->name, 64), address);
    step_await(a, rfc2136_begin(a->env->loop, a->env->resolver, &request, on_published, a), cancel);
}

static void begin(struct attempt *a)
{
    struct allowed_lack lack;
    const char *from = allowed_secret(a->env->allowed, ((const struct dns_keys *)a->with)->key, NULL, &lack);
    const char *address = step_address(a); /* last, since it may end the attempt */
    struct error err = ERROR_NONE;
    struct tsig_key key;

    if (address == NULL)
        return;
    if (from == NULL)
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
    else if (tsig_key_read(from, &key, &err) != STATUS_OK)
        step_end_failed(a, "%s", err.text);
    else
        publish(a, address, &key);
    tsig_key_wipe(&key);
}

static void by_hand(const void *with, const char *address, char *out, size_t capacity_bytes)
{
    const struct dns_keys *keys = with;
    const char *type = strchr(address, ':') != NULL ? "AAAA" : "A";
    char host[HOST_TEXT_MAX] = "";
    uint16_t port = 53;

    (void)address_split(keys->servers[0], port, host, &port, NULL); /* its shape was checked */
    text_set(
        out, capacity_bytes,
        "(sed -n '/#/!s/\\(.*\\):/key \\1 /p' KEYFILE | grep . && printf '%%s\\n' 'server %s %u' 'update delete %s "
        "%s' 'update add %s "
        "%" PRIu32 " %s %s' send) | nsupdate",
        host, (unsigned)port, keys->name, type, keys->name, keys->ttl_s, type, address);
}

const struct action action_rfc2136 = {
    .with = &record,
    .with_bytes = sizeof(struct dns_keys),
    .help = "Points a DNS name at the `address` of the new site, by a dynamic update signed with TSIG.",
    .patience_ms = 10000,
    .ready = ready,
    .points_dns = true,
    .needs_address = true,
    .needs_one_family = true,
    .removes = true,
    .by_hand = by_hand,
    .check = begin,
    .begin = begin,
};
