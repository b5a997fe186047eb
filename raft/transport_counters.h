/* How the other nodes' connections fared: a plain value, for metrics. */
#ifndef COORD_RAFT_TRANSPORT_COUNTERS_H
#define COORD_RAFT_TRANSPORT_COUNTERS_H

#include <stdint.h>

struct transport_counters {
    uint64_t accepted;
    uint64_t refused_certificate; /* the handshake failed */
    uint64_t refused_hello;       /* who it is, or says it is, may not connect */
    uint64_t refused_slow;        /* no hello in time */
    uint64_t refused_full;        /* made room for another one, or spoke at the same time as too many: io/door.h */
    uint64_t bad_raft_messages;   /* raft/messages.h, raft/wire.h, raft/recv_check.h */
};

#endif
