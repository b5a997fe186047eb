/* A PostgreSQL server on this host: one entry under `local` of the node's file. config/config.c has a row for each member, and the steps read it as it is. */
#ifndef COORD_ACTION_LOCAL_SERVER_H
#define COORD_ACTION_LOCAL_SERVER_H

#include "base/limits.h"

#include <stdint.h>

#define CONFIG_PATH_MAX_BYTES 256
#define CONFIG_SOCKET_MAX_BYTES 108   /* sun_path */
#define CONFIG_DRILL_DIR_MAX_BYTES 80 /* the socket of a clone lies below it */
#define CONFIG_CONNINFO_MAX_BYTES 512

struct local_server {
    char service[NAME_MAX_BYTES];
    char data_dir[CONFIG_PATH_MAX_BYTES];
    char bin_dir[CONFIG_PATH_MAX_BYTES];
    char conninfo[CONFIG_CONNINFO_MAX_BYTES];
    char guard_socket[CONFIG_SOCKET_MAX_BYTES]; /* "": no lease_guard */
    char start[NAME_MAX_BYTES];                 /* of `programs`; "": coordd does not start it */
    char rejoin[CONFIG_CONNINFO_MAX_BYTES];     /* as for pg_conninfo_follow(); "": a person makes it a standby */
    char drill_dir[CONFIG_DRILL_DIR_MAX_BYTES]; /* "": no isolated drill here */
    uint64_t drill_rate_bytes;                  /* in a second */
    char drill_listen[ADDRESS_MAX_BYTES];       /* "": no pod reaches the clone */
    char drill_user[NAME_MAX_BYTES * 2];
};

#endif
