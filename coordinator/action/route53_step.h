/* One attempt at Route 53, for the actions of action_route53.c. It reads each name and its sentinel, and replaces exactly what it has read, all in one batch
 * (dns/route53.h). Any error ends the attempt. The next attempt reads again, so a lost answer does no harm.
 * A check asks for the status of the step's last change, compares the zone with the delegation, reads the same records, and sends no batch. */
#ifndef COORD_ACTION_ROUTE53_STEP_H
#define COORD_ACTION_ROUTE53_STEP_H

#include "action/action.h"
#include "dns/route53.h"

#include <string.h>

#define ZONE_PREFIX "/hostedzone/" /* as Amazon's own tools print it */
#define ALSO_MAX 4
#define SERVERS_MAX 4

struct route53_keys {
    char zone[60];
    char name[DNS_NAME_MAX], also[ALSO_MAX][DNS_NAME_MAX];
    uint8_t also_count;
    uint32_t ttl_s;
    char credentials[NAME_MAX_BYTES];
    char endpoint[URL_MAX_BYTES];
    char region[NAME_MAX_BYTES];
    uint8_t server_count;
    char servers[SERVERS_MAX][ADDRESS_MAX_BYTES];
};

/* For `coordctl dns plan` and `coordctl iam-policy`, which are tools for Route 53. Both actions have struct route53_keys. */
extern const struct action action_route53, action_route53_sets;

static inline bool route53_is_step(const struct takeover_step *step)
{
    const struct action *action = action_named(step->action);

    return action == &action_route53 || action == &action_route53_sets;
}

/* The zone's id without ZONE_PREFIX. */
static inline const char *route53_zone_id(const struct route53_keys *keys)
{
    return strrchr(keys->zone, '/') != NULL ? strrchr(keys->zone, '/') + 1 : keys->zone;
}

/* The names, counted from 0; NULL: there are no more. */
static inline const char *name_at(const struct route53_keys *keys, unsigned i)
{
    return i == 0 ? keys->name : i <= keys->also_count ? keys->also[i - 1] : NULL;
}

/* The source of the AWS keys that may sign for this endpoint. NULL: there is none, and `lack` says why. */
const char *route53_step_credentials(const struct route53_keys *keys, const struct allowed *allowed,
                                     struct allowed_lack *lack);
/* The only region for which this endpoint takes signatures (AWS General Reference, "Route 53 endpoints"); NULL: it is none of Route 53's own. */
const char *route53_step_own_region(const char *endpoint);
void route53_step_begin(struct attempt *a);

#endif
