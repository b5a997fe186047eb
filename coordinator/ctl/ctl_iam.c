/* `coordctl iam-policy`: the least IAM policy for a services file: to read its zones, and to change the names that follow a service. Needs no node, since the
 * keys are made before the first `apply`. */
#include "ctl/ctl.h"

#include "action/route53_step.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "config/services.h"

#include <stdlib.h>
#include <string.h>

#define CHANGE "route53:ChangeResourceRecordSets" /* also how its condition keys begin */

/* One name in one zone. */
struct right {
    char zone[120]; /* as an ARN */
    char name[256]; /* as conditions want it: small letters, no dot at the end */
};

struct rights {
    struct right *items; /* owned */
    size_t count;
};

static void take_rights(struct rights *rights, const struct takeover_step *step)
{
    struct route53_keys *keys = action_keys(&action_route53, step, NULL);

    ASSERT(keys != NULL); /* the reader of the file has checked them */
    for (unsigned i = 0; name_at(keys, i) != NULL; i++) {
        struct right *out;

        rights->items = memory_resized(rights->items, (rights->count + 1) * sizeof *rights->items);
        out = &rights->items[rights->count++];
        text_set(out->zone, sizeof out->zone, "arn:aws%s:route53:::hostedzone/%s",
                 strncmp(keys->region, "cn-", 3) == 0       ? "-cn"
                 : strncmp(keys->region, "us-gov-", 7) == 0 ? "-us-gov"
                                                            : "",
                 route53_zone_id(keys));
        shape_domain_escaped(name_at(keys, i), out->name, sizeof out->name);
    }
    free(keys);
}

static bool is_among(const struct right *rights, size_t count, const struct right *one, bool whole)
{
    for (size_t i = 0; i < count; i++)
        if (text_equal(rights[i].zone, one->zone) && (!whole || text_equal(rights[i].name, one->name)))
            return true;
    return false;
}

static struct json_t *allow(const char *action, struct json_t *resources)
{
    struct json_t *statement = json_make_object();

    json_put_text(statement, "Effect", "Allow");
    json_put_text(statement, "Action", action);
    json_put(statement, "Resource", resources);
    return statement;
}

/* Every name of one zone. Without `Null` a request that names nothing would meet all conditions. */
static struct json_t *allow_changes(const struct right *rights, size_t count)
{
    static const char *const types[] = { "A", "AAAA", "CNAME", "TXT" }, *const deeds[] = { "CREATE", "DELETE" };
    struct json_t *zone = json_make_array(), *names = json_make_array(), *type = json_make_array();
    struct json_t *deed = json_make_array(), *each = json_make_object(), *null = json_make_object();
    struct json_t *condition = json_make_object(), *statement;
    char mark[300];

    json_append_text(zone, rights[0].zone);
    for (size_t i = 0; i < count; i++) {
        if (!text_equal(rights[i].zone, rights[0].zone) || is_among(rights, i, &rights[i], true))
            continue;
        text_set(mark, sizeof mark, "_coord.%s", rights[i].name);
        json_append_text(names, rights[i].name);
        json_append_text(names, mark);
    }
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        json_append_text(type, types[i]);
    for (size_t i = 0; i < sizeof deeds / sizeof deeds[0]; i++)
        json_append_text(deed, deeds[i]);
    json_put(each, CHANGE "NormalizedRecordNames", names);
    json_put(each, CHANGE "RecordTypes", type);
    json_put(each, CHANGE "Actions", deed);
    json_put_text(null, CHANGE "NormalizedRecordNames", "false");
    json_put(condition, "ForAllValues:StringEquals", each);
    json_put(condition, "Null", null);
    statement = allow(CHANGE, zone);
    json_put(statement, "Condition", condition);
    return statement;
}

/* Allows the requests of a step's check. The policy cannot name a single change, because a change gets its id only when it is made. */
static void allow_checks(struct json_t *statements, const struct json_t *zones)
{
    struct json_t *same = json_make_array(), *changes = json_make_array();
    char change[120], before[sizeof change] = "";

    for (size_t i = 0; i < json_item_count(zones); i++) {
        const char *zone = json_item_text(zones, i);

        json_append_text(same, zone);
        text_set(change, sizeof change, "%.*s:change/*", (int)(strrchr(zone, ':') - zone), zone);
        if (!text_equal(change, before))
            json_append_text(changes, change);
        text_set(before, sizeof before, "%s", change);
    }
    json_append(statements, allow("route53:GetHostedZone", same));
    json_append(statements, allow("route53:GetChange", changes));
}

static void print_policy(const struct ctl *ctl, const struct right *rights, size_t count)
{
    struct json_t *policy = json_make_object(), *statements = json_make_array(), *zones = json_make_array();
    char *text;

    json_append(statements, allow("route53:ListResourceRecordSets", zones));
    for (size_t i = 0; i < count; i++) {
        if (is_among(rights, i, &rights[i], false))
            continue;
        json_append_text(zones, rights[i].zone);
        json_append(statements, allow_changes(&rights[i], count - i));
    }
    allow_checks(statements, zones);
    json_put_text(policy, "Version", "2012-10-17"); /* of the language */
    json_put(policy, "Statement", statements);
    text = json_print_pretty(policy);
    ctl_print(ctl, "%s\n", text);
    free(text);
    json_free(policy);
}

int ctl_iam_policy(const struct ctl *ctl)
{
    struct services_offline sites = { .count = 0 };
    const struct services_context context = { services_offline_names(&sites), NULL };
    struct services_config *services = memory_zeroed(sizeof *services);
    struct rights rights = { NULL, 0 };
    struct yaml *y = yaml_from_file(ctl->operands[0]);
    int code = CTL_FAILED;

    services_read(services, y, &context);
    for (unsigned i = 0; yaml_error_count(y) == 0 && i < services->count; i++)
        for (uint8_t k = 0; k < STEP_PLACES; k++)
            if (service_config_has_step(&services->services[i], k) &&
                route53_is_step(service_config_step(&services->services[i], k)))
                take_rights(&rights, service_config_step(&services->services[i], k));
    if (yaml_error_count(y) == 0 && rights.count == 0)
        yaml_error(y, NULL, "no takeover has a step with action: %s (docs/route53.md)", action_route53.with->name);
    if (yaml_error_count(y) == 0) {
        print_policy(ctl, rights.items, rights.count);
        code = CTL_OK;
    } else {
        char *report = yaml_report(y);

        (void)fprintf(ctl->err, "%s", report);
        free(report);
    }
    yaml_destroy(y);
    free(services);
    free(rights.items);
    return code;
}
