/* `coordctl dns plan`: the health checks and records to create at Route 53 beforehand, so that clients find a service while Route 53's API is down
 * (docs/route53-health.md). Changes nothing: prints a script of `aws` commands, or resources for Terraform. Why these records: docs/decisions/0021. */
#include "ctl/ctl.h"

#include "action/route53_step.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "config/services.h"
#include "io/address.h"

#include <ctype.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#define HOME "home."     /* before the clients' name: the record that the step changes */
#define CHECKS_PORT 7402 /* of the key `checks` in the nodes' files, as their sample has it */
#define FIX_MAX_BYTES 400
#define DOMAIN_MAX_BYTES 300

struct place { /* one site of a service */
    const char *site, *address;
};

/* A failover pair of records: the site's address while a coordinator says that the service is there, else what `next` answers. */
struct pair {
    const char *service, *step, *zone, *type; /* step: a word for each name that a step changes */
    int64_t ttl_s;
    unsigned number; /* of the site, from 1, over all services */
    struct place place;
    const char *now; /* the address where the service is */
    char name[DOMAIN_MAX_BYTES], next[DOMAIN_MAX_BYTES];
    const char *next_site; /* NULL: `next` is the record that the step changes */
};

/* The records that a site has already at a name of route53_sets. */
struct set {
    const char *service, *site, *zone, *name;
    unsigned site_number; /* from 1, over all services */
};

struct node_check {
    const char *service, *site, *node, *host;
    unsigned number; /* of the node, from 1 */
    uint16_t port;
    bool ip; /* and no name */
};

/* An output format. Every quoted value has a shape (base/shape.h) that needs no escape. */
struct format {
    const char *word;
    const char *begin;
    void (*node_check)(FILE *out, const struct node_check *check);
    /* At least one of these nodes says that the service is at the site. */
    void (*site_check)(FILE *out, const struct node_check *nodes, size_t count, unsigned site_number);
    const char *wait; /* behind all health checks */
    /* The record that the step changes comes first, then the pairs, the last one first: an alias wants its target to be there. */
    void (*home)(FILE *out, const struct pair *last);
    void (*pair)(FILE *out, const struct pair *pair);
    /* Gives a site's existing records its health check. Route 53 answers with records of weight 0 when all others are unhealthy, so no further record is needed. */
    void (*set)(FILE *out, const struct set *set);
};

/* ---- aws ---- */

static const char aws_begin[] =
    "#!/bin/sh\n"
    "# Health checks and records for Route 53. To run it again does no harm: what is there is found.\n"
    "set -eu\n"
    "run=1 # take another number after health checks were deleted: Route 53 takes each reference once\n"
    "check() { # NAME SETTINGS; prints the id\n"
    "    id=$(aws route53 create-health-check --health-check-config \"$2\" --query HealthCheck.Id --output text \\\n"
    "        --caller-reference \"coord-$run-$(printf %s \"$2\" | cksum | tr ' ' -)\") &&\n"
    "    aws route53 change-tags-for-resource --resource-type healthcheck --resource-id \"$id\" \\\n"
    "        --add-tags \"Key=Name,Value=$1\" && echo \"$id\"\n"
    "}\n";

/* Without this wait, every site would count as healthy for every service. */
static const char aws_wait[] = "sleep 60 # a new health check counts as healthy until it was asked often enough\n";

static void aws_node_check(FILE *out, const struct node_check *c)
{
    (void)fprintf(out,
                  "node%u=$(check coord/%s/%s/%s '{\"Type\":\"HTTP\",\"%s\":\"%s\",\"Port\":%u,"
                  "\"ResourcePath\":\"/v1/dns/%s/%s\",\"RequestInterval\":10,\"FailureThreshold\":1}')\n",
                  c->number, c->service, c->site, c->node, c->ip ? "IPAddress" : "FullyQualifiedDomainName", c->host,
                  c->port, c->service, c->site);
}

static void aws_site_check(FILE *out, const struct node_check *nodes, size_t count, unsigned site_number)
{
    (void)fprintf(out,
                  "site%u=$(check coord/%s/%s '{\"Type\":\"CALCULATED\",\"HealthThreshold\":1,\"ChildHealthChecks\":[",
                  site_number, nodes->service, nodes->site);
    for (size_t i = 0; i < count; i++) /* out of the quotes, and in again */
        (void)fprintf(out, "%s\"'$node%u'\"", i > 0 ? "," : "", nodes[i].number);
    (void)fprintf(out, "]}')\n");
}

static void aws_home(FILE *out, const struct pair *last)
{
    (void)fprintf(out,
                  "\n# What coord changes through the API. It may be there already.\n"
                  "aws route53 change-resource-record-sets --hosted-zone-id %s --change-batch '{\"Changes\":[\n"
                  "  {\"Action\":\"CREATE\",\"ResourceRecordSet\":{\"Name\":\"%s\",\"Type\":\"%s\",\"TTL\":%" PRId64
                  ",\"ResourceRecords\":[{\"Value\":\"%s\"}]}}]}' ||\n    echo '%s is left as it is' >&2\n\n",
                  last->zone, last->next, last->type, last->ttl_s, last->now, last->next);
}

/* The plain records of the clients' name go in the change that brings the pair: the name always has an answer, and none that stays at the old site.
 * So does the pair of a site that was the first in an earlier plan: a name can have only one. */
static void aws_pair(FILE *out, const struct pair *p)
{
    (void)fprintf(out,
                  "old=$(aws route53 list-resource-record-sets --hosted-zone-id %s --output json --query \\\n"
                  "    \"ResourceRecordSets[?Name=='%s.' && contains(['A','AAAA','CNAME'],Type) && "
                  "(!SetIdentifier ||\n"
                  "    (Failover && !(Type=='%s' && contains(['%s','not %s'],SetIdentifier))))]"
                  ".{Action:'DELETE',ResourceRecordSet:@}\" | sed '1s/^\\[//; $s/\\]$//')\n"
                  "aws route53 change-resource-record-sets --hosted-zone-id %s --change-batch "
                  "'{\"Changes\":['\"${old:+$old,}\"'\n",
                  p->zone, p->name, p->type, p->place.site, p->place.site, p->zone);
    (void)fprintf(
        out,
        "  {\"Action\":\"UPSERT\",\"ResourceRecordSet\":{\"Name\":\"%s\",\"Type\":\"%s\",\"SetIdentifier\":\"%s\","
        "\"Failover\":\"PRIMARY\",\n    \"TTL\":%" PRId64
        ",\"ResourceRecords\":[{\"Value\":\"%s\"}],\"HealthCheckId\":\"'$site%u'\"}},\n",
        p->name, p->type, p->place.site, p->ttl_s, p->place.address, p->number);
    (void)fprintf(
        out,
        "  {\"Action\":\"UPSERT\",\"ResourceRecordSet\":{\"Name\":\"%s\",\"Type\":\"%s\",\"SetIdentifier\":\"not "
        "%s\",\"Failover\":\"SECONDARY\",\n    "
        "\"AliasTarget\":{\"HostedZoneId\":\"%s\",\"DNSName\":\"%s\",\"EvaluateTargetHealth\":true}}}]}'\n",
        p->name, p->type, p->place.site, p->zone, p->next);
}

static void aws_set(FILE *out, const struct set *s)
{
    char name[300];

    shape_domain_escaped(s->name, name, sizeof name);
    (void)fprintf(
        out,
        "\nsets=$(aws route53 list-resource-record-sets --hosted-zone-id %s --output json --query \\\n"
        "    \"ResourceRecordSets[?Name=='%s.' && SetIdentifier=='%s'].[{Action:'DELETE',ResourceRecordSet:@},\n"
        "    {Action:'CREATE',ResourceRecordSet:merge(@,{HealthCheckId:'$site%u'})}][]\")\n"
        "aws route53 change-resource-record-sets --hosted-zone-id %s --change-batch \"{\\\"Changes\\\":$sets}\"\n",
        s->zone, name, s->site, s->site_number, s->zone);
}

/* ---- terraform ---- */

static void terraform_node_check(FILE *out, const struct node_check *c)
{
    (void)fprintf(out,
                  "\nresource \"aws_route53_health_check\" \"coord_%s_%s_%s\" {\n"
                  "  type              = \"HTTP\"\n"
                  "  %s = \"%s\"\n"
                  "  port              = %u\n"
                  "  resource_path     = \"/v1/dns/%s/%s\"\n"
                  "  request_interval  = 10\n"
                  "  failure_threshold = 1\n"
                  "  tags              = { Name = \"coord/%s/%s/%s\" }\n"
                  "}\n",
                  c->service, c->site, c->node, c->ip ? "ip_address       " : "fqdn             ", c->host, c->port,
                  c->service, c->site, c->service, c->site, c->node);
}

/* A resource that reads the ids from the time_sleep waits for the sleep to end, also when a node is added later. */
static void terraform_site_check(FILE *out, const struct node_check *nodes, size_t count, unsigned site_number)
{
    (void)site_number;
    (void)fprintf(out,
                  "\nresource \"time_sleep\" \"coord_%s_%s\" {\n"
                  "  create_duration = \"60s\" # a new health check counts as healthy until it was asked often enough\n"
                  "  triggers = {\n",
                  nodes->service, nodes->site);
    for (size_t i = 0; i < count; i++)
        (void)fprintf(out, "    \"%s\" = aws_route53_health_check.coord_%s_%s_%s.id\n", nodes[i].node, nodes[i].service,
                      nodes[i].site, nodes[i].node);
    (void)fprintf(out,
                  "  }\n"
                  "}\n"
                  "\nresource \"aws_route53_health_check\" \"coord_%s_%s\" {\n"
                  "  type                   = \"CALCULATED\"\n"
                  "  child_health_threshold = 1\n"
                  "  child_healthchecks     = values(time_sleep.coord_%s_%s.triggers)\n"
                  "  tags                   = { Name = \"coord/%s/%s\" }\n"
                  "}\n",
                  nodes->service, nodes->site, nodes->service, nodes->site, nodes->service, nodes->site);
}

static void terraform_home(FILE *out, const struct pair *last)
{
    (void)fprintf(out,
                  "\nresource \"aws_route53_record\" \"coord_%s_%s_home\" {\n"
                  "  zone_id = \"%s\"\n"
                  "  name    = \"%s\"\n"
                  "  type    = \"%s\"\n"
                  "  ttl     = %" PRId64 "\n"
                  "  records = [\"%s\"]\n"
                  "  lifecycle { ignore_changes = [ttl, records] } # coord changes them\n"
                  "}\n",
                  last->service, last->step, last->zone, last->next, last->type, last->ttl_s, last->now);
}

static void terraform_pair(FILE *out, const struct pair *p)
{
    (void)fprintf(out,
                  "\nresource \"aws_route53_record\" \"coord_%s_%s_at_%s\" {\n"
                  "  zone_id         = \"%s\"\n"
                  "  name            = \"%s\"\n"
                  "  type            = \"%s\"\n"
                  "  ttl             = %" PRId64 "\n"
                  "  records         = [\"%s\"]\n"
                  "  set_identifier  = \"%s\"\n"
                  "  health_check_id = aws_route53_health_check.coord_%s_%s.id\n"
                  "  failover_routing_policy { type = \"PRIMARY\" }\n"
                  "}\n",
                  p->service, p->step, p->place.site, p->zone, p->name, p->type, p->ttl_s, p->place.address,
                  p->place.site, p->service, p->place.site);
    (void)fprintf(out,
                  "\nresource \"aws_route53_record\" \"coord_%s_%s_not_%s\" {\n"
                  "  zone_id        = \"%s\"\n"
                  "  name           = \"%s\"\n"
                  "  type           = \"%s\"\n"
                  "  set_identifier = \"not %s\"\n"
                  "  failover_routing_policy { type = \"SECONDARY\" }\n"
                  "  alias {\n"
                  "    zone_id                = \"%s\"\n"
                  "    name                   = aws_route53_record.coord_%s_%s_%s%s.name\n"
                  "    evaluate_target_health = true\n"
                  "  }\n"
                  "}\n",
                  p->service, p->step, p->place.site, p->zone, p->name, p->type, p->place.site, p->zone, p->service,
                  p->step, p->next_site != NULL ? "at_" : "home", p->next_site != NULL ? p->next_site : "");
}

static void terraform_set(FILE *out, const struct set *s)
{
    (void)fprintf(
        out,
        "\n# Give %s, set_identifier \"%s\", this health check:\n"
        "#   health_check_id = aws_route53_health_check.coord_%s_%s.id\n"
        "#   lifecycle { ignore_changes = [weighted_routing_policy, failover_routing_policy] } # coord changes them\n",
        s->name, s->site, s->service, s->site);
}

static const struct format formats[] = {
    { "aws", aws_begin, aws_node_check, aws_site_check, aws_wait, aws_home, aws_pair, aws_set },
    { "terraform", "# Health checks and records for Route 53.\n", terraform_node_check, terraform_site_check, "",
      terraform_home, terraform_pair, terraform_set },
};

/* ---- what is planned ---- */

struct plan {
    const struct ctl *ctl;
    const struct format *format;
    FILE *out; /* nothing is shown of a plan that fails */
    const struct json_t *status, *members;
    struct services_offline sites;  /* as the services file names them */
    unsigned sites_before;          /* of services that were planned already */
    struct place places[SITES_MAX]; /* of the service at hand */
    unsigned place_count;
    const char *now;         /* the address where it is */
    char fix[FIX_MAX_BYTES]; /* of what went wrong */
};

static bool is_private(const char *host)
{
    static const struct {
        uint32_t network;
        unsigned bits;
    } nets[] = { { 0x0a000000, 8 },  { 0x64400000, 10 }, { 0x7f000000, 8 },
                 { 0xa9fe0000, 16 }, { 0xac100000, 12 }, { 0xc0a80000, 16 } };
    struct sockaddr_storage parsed;
    const struct sockaddr_in *v4 = (const void *)&parsed;
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)(const void *)&parsed)->sin6_addr;

    if (!address_parse(host, 0, &parsed))
        return false; /* a name: where it leads from outside is not known here */
    if (parsed.ss_family == AF_INET6)
        return (v6->s6_addr[0] & 0xfe) == 0xfc || IN6_IS_ADDR_LINKLOCAL(v6) || IN6_IS_ADDR_LOOPBACK(v6);
    for (size_t i = 0; i < sizeof nets / sizeof nets[0]; i++)
        if ((ntohl(v4->sin_addr.s_addr) ^ nets[i].network) >> (32 - nets[i].bits) == 0)
            return true;
    return false;
}

/* What --address says of this node ("a1=198.51.100.7,b1=..."); NULL: nothing. */
static const char *given_address(const struct ctl *ctl, const char *node)
{
    size_t length = strlen(node);

    for (const char *at = ctl->address; at != NULL && *at != '\0'; at += strcspn(at, ","), at += *at == ',')
        if (strncmp(at, node, length) == 0 && at[length] == '=')
            return at + length + 1;
    return NULL;
}

/* Where the health checkers reach a member. */
static enum status find_checks(struct plan *p, const struct json_t *member, char host[HOST_TEXT_MAX], uint16_t *port,
                               struct error *err)
{
    const char *node = ctl_word(member, "name"), *given = given_address(p->ctl, node);
    const char *from = given != NULL ? given : ctl_word(member, "address");
    char address[HOST_TEXT_MAX];
    struct sockaddr_storage parsed;

    text_set(address, sizeof address, "%.*s", (int)strcspn(from, ","), from);
    text_set(p->fix, sizeof p->fix,
             "coordctl dns plan --address %s=HOST[:PORT],... as the Internet reaches each node's `checks`", node);
    if (address_split(address, CHECKS_PORT, host, port, err) != STATUS_OK)
        return error_wrap(err, "--address %s=", node);
    if (!address_parse(host, 0, &parsed) && !shape_is_host(host))
        return error_set(err, STATUS_INVALID, "the address of node %s is neither an IP address nor a DNS name", node);
    if (given != NULL)
        return STATUS_OK;
    *port = CHECKS_PORT;
    if (is_private(host))
        return error_set(err, STATUS_INVALID,
                         "Route 53's health checkers cannot reach node %s at %s, a private address", node, host);
    return STATUS_OK;
}

/* One health check for each node and site, at the shortest interval that Route 53 offers. One failure makes a check unhealthy, since one healthy check is
 * enough for the site. */
static enum status plan_checks(struct plan *p, const char *service, unsigned place, struct error *err)
{
    char hosts[NODES_MAX][HOST_TEXT_MAX];
    struct node_check nodes[NODES_MAX];
    size_t count = json_item_count(p->members);
    struct sockaddr_storage parsed;

    if (count == 0 || count > NODES_MAX)
        return error_set(err, STATUS_FAILED, "the node lists %zu members, which no cluster can have", count);
    for (unsigned i = 0; i < count; i++) {
        const struct json_t *member = json_item(p->members, i);

        nodes[i] = (struct node_check){ .service = service,
                                        .site = p->places[place].site,
                                        .node = ctl_word(member, "name"),
                                        .host = hosts[i],
                                        .number = i + 1 };
        if (!shape_is_node(nodes[i].node)) /* a stolen node must not write commands into a script that a person runs */
            return error_set(err, STATUS_FAILED, "the node lists a member with a name that no member can have");
        if (find_checks(p, member, hosts[i], &nodes[i].port, err) != STATUS_OK)
            return err->status;
        nodes[i].ip = address_parse(hosts[i], 0, &parsed);
        p->format->node_check(p->out, &nodes[i]);
    }
    p->format->site_check(p->out, nodes, count, p->sites_before + place + 1);
    return STATUS_OK;
}

static bool has_step(const struct service_config *service, const struct action *action)
{
    for (unsigned i = 0; i < service->takeover_count; i++)
        if (action_named(service->takeover[i].action) == action)
            return true;
    return false;
}

/* Where the service is, as the node knows it; before the first lease, the file's `primary`. */
static site_id place_now(struct plan *p, const struct service_config *service)
{
    const char *primary = json_look_text(ctl_find(json_look(p->status, "services"), "name", service->name), "primary");

    return primary != NULL ? services_offline_site(&p->sites, primary) : service->primary;
}

/* In the file's order, wherever the service is: a plan that is made later finds the same records again. */
static enum status find_places(struct plan *p, const struct service_config *service, struct error *err)
{
    site_id now = place_now(p, service);

    p->place_count = service->site_count;
    p->now = service->sites[0].publish_address;
    for (unsigned i = 0; i < service->site_count; i++) {
        const struct site_config *site = &service->sites[i];
        const char *name = services_offline_name(&p->sites, site->site);

        if (has_step(service, &action_route53) &&
            (site->publish_address[0] == '\0' || (strchr(site->publish_address, ':') == NULL) !=
                                                     (strchr(service->sites[0].publish_address, ':') == NULL))) {
            text_set(p->fix, sizeof p->fix, "write `address` for each site of %s, all IPv4 or all IPv6", service->name);
            return error_set(err, STATUS_INVALID, "%s at %s has no `address` that suits the DNS record", service->name,
                             name);
        }
        p->places[i] = (struct place){ name, site->publish_address };
        if (site->site == now)
            p->now = site->publish_address;
    }
    return STATUS_OK;
}

/* "app.example.org", then "or-site-a.app.example.org". */
static void name_pair(const struct plan *p, const char *clients, unsigned place, char out[DOMAIN_MAX_BYTES])
{
    if (place == 0)
        text_set(out, DOMAIN_MAX_BYTES, "%s", clients);
    else
        text_set(out, DOMAIN_MAX_BYTES, "or-%s.%s", p->places[place].site, clients);
}

/* One name that a step changes, without a dot at its end. */
struct target {
    const struct service_config *service;
    const char *step, *zone;
    char word[NAME_MAX_BYTES + 4]; /* of this name among the step's */
    char name[DOMAIN_MAX_BYTES];
    int64_t ttl_s;
};

static enum status plan_pairs(struct plan *p, const struct target *t, struct error *err)
{
    struct pair pair = { .service = t->service->name, .step = t->word, .zone = t->zone, .ttl_s = t->ttl_s };

    if (strncmp(t->name, HOME, sizeof HOME - 1) != 0) {
        text_set(p->fix, sizeof p->fix,
                 t->name[0] == '*' ? "take %s out of the step, and make it an alias of the name that clients look up"
                                   : "in the services file let the step write " HOME
                                     "%s, apply the file, and try again",
                 TEXT_SHORT(t->name, 200));
        return error_set(err, STATUS_INVALID, "step %s of %s changes %s directly, the name that clients look up",
                         t->step, t->service->name, TEXT_SHORT(t->name, 200));
    }
    pair.now = p->now;
    pair.type = strchr(p->places[0].address, ':') != NULL ? "AAAA" : "A";
    for (unsigned i = p->place_count; i-- > 0;) {
        bool last = i + 1 == p->place_count;

        pair.number = p->sites_before + i + 1;
        pair.place = p->places[i];
        pair.next_site = last ? NULL : p->places[i + 1].site;
        name_pair(p, t->name + sizeof HOME - 1, i, pair.name);
        if (last)
            text_set(pair.next, sizeof pair.next, "%s", t->name);
        else
            name_pair(p, t->name + sizeof HOME - 1, i + 1, pair.next);
        if (last)
            p->format->home(p->out, &pair);
        p->format->pair(p->out, &pair);
    }
    return STATUS_OK;
}

static void plan_sets(struct plan *p, const struct target *t)
{
    for (unsigned i = 0; i < p->place_count; i++)
        p->format->set(p->out, &(struct set){ .service = t->service->name,
                                              .site = p->places[i].site,
                                              .zone = t->zone,
                                              .name = t->name,
                                              .site_number = p->sites_before + i + 1 });
}

static enum status plan_step(struct plan *p, const struct service_config *service, const struct takeover_step *step,
                             struct error *err)
{
    const struct action *action = action_named(step->action);
    struct route53_keys *keys = action_keys(action, step, err);
    struct target t = { .service = service, .step = step->name };
    const char *name;

    if (keys == NULL)
        return err->status;
    t.zone = route53_zone_id(keys);
    t.ttl_s = keys->ttl_s;
    text_set(t.word, sizeof t.word, "%s", step->name);
    for (unsigned i = 0; (name = name_at(keys, i)) != NULL && err->status == STATUS_OK; i++) {
        if (i > 0)
            text_set(t.word, sizeof t.word, "%s_%u", step->name, i + 1);
        text_set(t.name, sizeof t.name, "%.*s", (int)dns_name_length(name), name);
        for (char *c = t.name; *c != '\0'; c++) /* as Route 53 lists it: the script's queries compare exactly */
            *c = (char)tolower((unsigned char)*c);
        if (action == &action_route53_sets)
            plan_sets(p, &t);
        else
            (void)plan_pairs(p, &t, err);
    }
    free(keys);
    return err->status;
}

/* ---- the command ---- */

/* Plans the health checks of each service that was asked for, or with `records` their records. */
static enum status plan_services(struct plan *p, const struct services_config *services, bool records,
                                 struct error *err)
{
    p->sites_before = 0;
    for (unsigned i = 0; i < services->count; i++) {
        const struct service_config *service = &services->services[i];

        if ((p->ctl->service != NULL && strcmp(p->ctl->service, service->name) != 0) ||
            !(has_step(service, &action_route53) || has_step(service, &action_route53_sets)))
            continue;
        if (find_places(p, service, err) != STATUS_OK)
            return err->status;
        for (unsigned place = 0; !records && place < p->place_count; place++)
            if (plan_checks(p, service->name, place, err) != STATUS_OK)
                return err->status;
        for (unsigned k = 0; records && k < service->takeover_count; k++) {
            const struct takeover_step *step = &service->takeover[k];

            if (route53_is_step(step) && plan_step(p, service, step, err) != STATUS_OK)
                return err->status;
        }
        p->sites_before += p->place_count;
    }
    return STATUS_OK;
}

static enum status plan_all(struct plan *p, const struct json_t *config, struct error *err)
{
    struct services_context context = { services_offline_names(&p->sites), NULL };
    struct services_config *services = memory_zeroed(sizeof *services);
    const char *yaml = ctl_word(config, "yaml");
    struct yaml *y = yaml_from_bytes("the applied services file", yaml, strlen(yaml));
    enum status result;

    services_read(services, y, &context);
    result = yaml_result(y, err);
    yaml_destroy(y);
    (void)fputs(p->format->begin, p->out);
    if (result == STATUS_OK)
        result = plan_services(p, services, false, err);
    (void)fputs(p->format->wait, p->out);
    if (result == STATUS_OK)
        result = plan_services(p, services, true, err);
    free(services);
    if (result == STATUS_OK && p->sites_before == 0) { /* no service was planned */
        text_set(p->fix, sizeof p->fix, "docs/route53.md says how to write one");
        return error_set(err, STATUS_NOT_FOUND, "%s takeover step with `action: %s`",
                         p->ctl->service != NULL ? "the service has no" : "no service has a",
                         action_route53.with->name);
    }
    return result;
}

static int print_plan(const struct ctl *ctl, const struct format *format)
{
    static const char *const paths[] = { "/v1/config", "/v1/status", "/v1/members" };
    struct json_t *answers[3] = { NULL };
    struct plan plan = { .ctl = ctl, .format = format };
    struct error err = ERROR_NONE;
    int exit_code = CTL_OK;
    size_t length = 0;
    char *text = NULL;

    for (unsigned i = 0; i < 3 && exit_code == CTL_OK; i++)
        answers[i] = ctl_call(ctl, paths[i], NULL, &exit_code);
    if (exit_code == CTL_OK) {
        plan.status = answers[1];
        plan.members = json_look(answers[2], "members");
        plan.out = open_memstream(&text, &length);
        ASSERT(plan.out != NULL);
        if (plan_all(&plan, answers[0], &err) != STATUS_OK)
            exit_code = ctl_fail(ctl, err.status, plan.fix[0] != '\0' ? plan.fix : NULL, "%s", err.text);
        ASSERT(fclose(plan.out) == 0);
        if (exit_code == CTL_OK)
            (void)fputs(text, ctl->out);
        free(text);
    }
    for (unsigned i = 0; i < 3; i++)
        json_free(answers[i]);
    return exit_code;
}

int ctl_dns(const struct ctl *ctl)
{
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++)
        if (ctl->format == NULL || strcmp(ctl->format, formats[i].word) == 0)
            return print_plan(ctl, &formats[i]);
    return ctl_usage(ctl, "dns plan: --format: expected aws or terraform, got '%s'", ctl->format);
}
