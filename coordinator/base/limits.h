/* The maximums that more than one folder relies on. Every queue, loop, retry and buffer needs a named bound, here or at the top of its own file. */
#ifndef COORD_BASE_LIMITS_H
#define COORD_BASE_LIMITS_H

#define NODES_MAX 9      /* voters and members without vote of one cluster */
#define SITES_MAX 6      /* failure domains of one cluster */
#define RESOLVERS_MAX 4  /* outside DNS resolvers, asked only to inform people */
#define SERVICES_MAX 250 /* services of one cluster; a service_id is one byte */
/* A site's, node's or service's name with its NUL: a DNS label fits most, and a status line stays readable. */
#define NAME_MAX_BYTES 32
/* "host:port" with its NUL; libraft's configuration of all nodes must fit one 4 KiB disk block. */
#define ADDRESS_MAX_BYTES 64

#define ENTRY_MAX_BYTES (64 * 1024) /* one Raft entry; libraft has no limit of its own */

_Static_assert(NODES_MAX *(ADDRESS_MAX_BYTES + 32) < 4096, "the configuration entry must fit one disk block");
#define HTTP_BODY_MAX_BYTES (5 * 1024 * 1024) /* of a request: a services file as a JSON text */

#endif
