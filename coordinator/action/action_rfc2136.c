/* rfc2136: the service's name is pointed at the new site's address by a dynamic update, under the run's epoch: a late duplicate is refused by the authority.
 * The step ends when one authority shows it; whether all do is action/names' question. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "base/text.h"
#include "dns/rfc2136.h"
#include "io/clock.h"

#define SERVERS_MAX 4

_Static_assert(RFC2136_SERVERS_MAX >= SERVERS_MAX, "every server can be used");

struct dns_keys {
    char zone[DNS_NAME_MAX];
    char name[DNS_NAME_MAX];
    uint32_t ttl_s;
    uint8_t server_count;
    char servers[SERVERS_MAX][ADDRESS_MAX_BYTES];
    char key[NAME_MAX_BYTES];
};

static const struct field fields[] = {
    FIELD(dns_keys, zone, "zone", TEXT, .required = true, .shape = &shape_domain, .example = "example.org",
          .help = "The zone that is updated."),
    FIELD(dns_keys, name, "name", TEXT, .required = true, .shape = &shape_domain, .example = "app.example.org",
          .help = "The name whose address records follow the service. It must be in the zone."),
    FIELD(dns_keys, ttl_s, "ttl", INT, .unit = "seconds", .max = 86400, .fallback = "5",
          .help = "Of the records: how long a resolver may still send clients to the old site."),
    FIELD_LIST(dns_keys, servers, server_count, "servers", TEXTS, .required = true, .shape = &shape_address,
               .help = "The zone's authorities, and first of all the one that takes updates. Each is asked what it "
                       "answers, before a disaster and after it."),
    FIELD(dns_keys, key, "key", TEXT, .required = true, .shape = &shape_key,
          .hint = "where it is stands in each node's file, under secrets: - { name: tsig, from: \"file:/PATH\" }; here "
                  "write key: tsig",
          .example = "tsig",
          .help = "The name of the TSIG key that the nodes of the service's sites list under `secrets`; its file holds "
                  "one line, hmac-sha256:NAME:BASE64."),
};

/* `name` is `zone` or ends in ".zone", without regard to case and final dots. */
static enum status sound(const void *at, struct error *err)
{
    const struct dns_keys *keys = at;
    size_t n = strlen(keys->name), z = strlen(keys->zone);

    n -= n > 0 && keys->name[n - 1] == '.' ? 1 : 0;
    z -= z > 0 && keys->zone[z - 1] == '.' ? 1 : 0;
    if (n >= z && strncasecmp(keys->name + (n - z), keys->zone, z) == 0 && (n == z || keys->name[n - z - 1] == '.'))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "name %.100s is not in zone %.100s", keys->name, keys->zone);
}

static const struct record record = { .name = "rfc2136",
                                      .fields = fields,
                                      .field_count = sizeof fields / sizeof fields[0],
                                      .sound = sound,
                                      .needs_address = true };

struct dns_step {
    struct attempt *a;
    const struct dns_keys *keys;
    const char *address; /* of the new site */
    struct rfc2136 *method;
};

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    return step_address_ready(here, lack) &&
           allowed_secret(allowed, ((const struct dns_keys *)with)->key, NULL, lack) != NULL;
}

static void on_published(void *ctx, const struct dns_published *result, const struct error *err)
{
    struct dns_step *d = ctx;
    struct attempt *a = d->a;

    if (err != NULL)
        step_failed(a, "%s", err->text);
    else if (step_removes(a))
        step_ok(a, STEP_NAME_REMOVED, d->keys->name);
    else if (step_sentinel_only(a))
        step_ok(a, STEP_SENTINEL_WRITTEN, d->keys->name);
    else
        step_ok(a, "%.60s is %.40s at %.60s, epoch %" PRIu64 ", ttl %" PRIu32, d->keys->name, d->address,
                result->server, a->epoch, d->keys->ttl_s);
    rfc2136_destroy(d->method);
    free(d);
    attempt_end(a);
}

static enum status method_create(struct dns_step *d, struct error *err)
{
    const struct attempt *a = d->a;
    const char *servers[SERVERS_MAX];
    struct rfc2136_config config = { .servers = servers, .server_count = d->keys->server_count };
    struct allowed_lack lack;
    const char *key = allowed_secret(a->env->allowed, d->keys->key, NULL, &lack);
    enum status status;

    if (key == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s: %s", lack.what, lack.fix);
    status = tsig_key_read(key, &config.key, err);
    for (unsigned i = 0; i < d->keys->server_count; i++)
        servers[i] = d->keys->servers[i];
    if (status == STATUS_OK)
        status = rfc2136_create(a->env->loop, a->env->resolver, &config, &d->method, err);
    tsig_key_wipe(&config.key);
    return status;
}

static void begin(struct attempt *a)
{
    const struct site_config *site = step_site(a);
    struct error err = ERROR_NONE;
    struct dns_publish request;
    struct dns_step *d;

    if (site == NULL)
        return;
    if (site->publish_address[0] == '\0') {
        step_end_failed(a, "%s has no `address` in the services file: DNS must know what to point at", a->site_name);
        return;
    }
    d = step_memory(sizeof *d);
    *d = (struct dns_step){ .a = a, .keys = a->with, .address = site->publish_address };
    if (method_create(d, &err) != STATUS_OK) {
        free(d);
        step_end_failed(a, "%s", err.text);
        return;
    }
    a->self = d;
    request = (struct dns_publish){ .zone = d->keys->zone,
                                    .name = d->keys->name,
                                    .address = d->address,
                                    .ttl_s = d->keys->ttl_s,
                                    .epoch = a->epoch,
                                    .service = a->config.name,
                                    .site = step_sentinel_site(a),
                                    .sentinel_only = step_sentinel_only(a),
                                    .remove = step_removes(a),
                                    .t0_us = clock_now_us(),
                                    .deadline_ms = step_left_ms(a) };
    step_waits(a, "an authority of %.64s to take the update to %s", d->keys->name, d->address);
    dns_rfc2136.begin(d->method, &request, on_published, d);
}

static void cancel(struct attempt *a)
{
    dns_rfc2136.cancel(((struct dns_step *)a->self)->method);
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
        "(sed 's/\\(.*\\):/key \\1 /' KEYFILE; printf '%%s\\n' 'server %s %u' 'update delete %s %s' 'update add %s "
        "%" PRIu32 " %s %s' send) | nsupdate",
        host, (unsigned)port, keys->name, type, keys->name, keys->ttl_s, type, address);
}

const struct action action_rfc2136 = {
    .with = &record,
    .with_bytes = sizeof(struct dns_keys),
    .help = "Points a DNS name at the `address` of the new site, by a dynamic update signed with TSIG.",
    .patience_ms = 10000,
    .ready = ready,
    .writes_sentinel = true,
    .removes = true,
    .by_hand = by_hand,
    .begin = begin,
    .cancel = cancel,
};
