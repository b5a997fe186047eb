/* The node's own file, which holds only what differs from node to node. One table (config_record) has every key with its unit, range, default and
 * help; the sample, the reference in docs/ and the man page are printed from that table. Settings for all nodes are replicated state and come from
 * config/services. */
#ifndef COORD_CONFIG_H
#define COORD_CONFIG_H

#include "action/local_server.h"
#include "base/limits.h"
#include "base/status.h"
#include "core/policy.h"
#include "io/allowed.h"
#include "io/log.h"
#include "io/yaml.h"

#include <stdbool.h>
#include <stdint.h>

/* One initial member of the cluster; the same list stands at each node and is used by `coordd bootstrap` only. */
struct config_member {
    uint64_t id;
    char node[NAME_MAX_BYTES];
    char site[NAME_MAX_BYTES];
    char address[ADDRESS_MAX_BYTES];
    bool witness;
};

/* This node's certificate, and the authorities that it trusts. */
struct config_tls {
    char certificate[CONFIG_PATH_MAX_BYTES];
    char key[CONFIG_PATH_MAX_BYTES];
    char authority[CONFIG_PATH_MAX_BYTES];
    char postgres_authority[CONFIG_PATH_MAX_BYTES]; /* may be empty: see config_postgres_authority() */
};

/* The file with the authorities of PostgreSQL's certificates. */
static inline const char *config_postgres_authority(const struct config_tls *tls)
{
    return tls->postgres_authority[0] != '\0' ? tls->postgres_authority : tls->authority;
}

struct node_config {
    char node[NAME_MAX_BYTES];
    char site[NAME_MAX_BYTES];
    char data_dir[CONFIG_PATH_MAX_BYTES];
    char socket[CONFIG_SOCKET_MAX_BYTES];
    char machine_id[CONFIG_PATH_MAX_BYTES]; /* "": "off" is no proof of this machine's end */
    char listen[ADDRESS_MAX_BYTES];
    char api[ADDRESS_MAX_BYTES];    /* "": the socket alone */
    char checks[ADDRESS_MAX_BYTES]; /* "": none */
    enum timing_profile timing;     /* raft_timing_of() gives its numbers */
    enum log_level log_level;
    bool insecure_loopback; /* plain TCP between nodes, every address is a loopback one */
    bool tls_given;         /* false: insecure_loopback */
    struct config_tls tls;
    uint64_t id;  /* found in `cluster` by the node's name; 0: it is not there */
    bool witness; /* likewise */
    uint8_t cluster_count;
    struct config_member cluster[NODES_MAX];
    uint8_t local_count;
    struct local_server local[SERVICES_MAX];
    struct allowed allowed;
    uint8_t resolver_count;
    char resolvers[RESOLVERS_MAX][ADDRESS_MAX_BYTES];
};

/* The node's own keys, then the list of each action that has one. */
const struct record *config_record(void);

/* This node's entry of `cluster`; NULL when it is not there (config_load refuses that). */
const struct config_member *config_own(const struct node_config *config);

/* STATUS_OK and a complete `out`, or STATUS_INVALID.
 * `out` must be all zero, as from calloc: its megabytes of unused lists are then never touched, and take no memory. */
enum status config_load(struct node_config *out, const char *path, struct error *err);

/* The same, of a parsed file; the mistakes stay in `y`. */
void config_read(struct node_config *out, struct yaml *y);

#endif
