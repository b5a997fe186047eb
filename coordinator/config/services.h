/* Reads the services file into the core's configuration, and prints it again. Decides what may be written and whether the file is complete.
 * core/policy decides whether the numbers fit together; this module reports that at their place in the file. Reading needs the cluster's sites,
 * because site names become numbers. */
#ifndef COORD_CONFIG_SERVICES_H
#define COORD_CONFIG_SERVICES_H

#include "base/limits.h"
#include "core/policy.h"
#include "io/yaml.h"

struct services_config {
    uint8_t count;
    struct service_config services[SERVICES_MAX];
};

/* What reading and printing need to know of the cluster. */
struct services_context {
    struct site_names sites;
    const struct raft_timing *raft; /* NULL (offline check): by each service's profile */
};

extern const struct record services_record;

/* Mistakes stay in `y`; with one, `out` is only partly filled. `out` must be all zero, as from calloc: it has some 20 MiB, and its unused services
 * then take no memory. */
void services_read(struct services_config *out, struct yaml *y, const struct services_context *context);

/* For an offline check: gives each new site name the next number. */
struct services_offline {
    bool complete; /* a new name is no site */
    uint32_t count;
    char names[SITES_MAX][NAME_MAX_BYTES];
};
site_id services_offline_site(void *ctx, const char *name);
const char *services_offline_name(void *ctx, site_id site);
struct site_names services_offline_names(struct services_offline *o); /* borrows `o` */

/* The file that would be read as exactly this configuration. Gives: free() it. */
char *services_print(const struct services_config *config, const struct services_context *context);

/* Calls `emit` for each value that differs between two configurations of one service, with its path ("services/app/sites/site-b/postgres/host").
 * `before` or `after` is NULL for a service that is added or removed; `emit` gets NULL for a value that is absent. Items that have changed
 * places in a list differ too. Returns the number of differences. */
typedef void (*services_change)(void *ctx, const char *path, const char *before, const char *after);
size_t service_diff(const struct service_config *before, const struct service_config *after,
                    const struct services_context *context, services_change emit, void *ctx);

/* For services_read. Refuses each step of a drill that acts on the same target as any service's takeover, and a DNS name that two services move in the same zone. */
void services_check_targets(const struct services_config *config, struct yaml *y);

#endif
