/* How the other nodes' connections fared: a plain value, for metrics. */
#ifndef COORD_RAFT_TRANSPORT_COUNTERS_H
#define COORD_RAFT_TRANSPORT_COUNTERS_H

#include <stdint.h>

struct transport_counters {
    uint64_t accepted;
    uint64_t refused_certificate; /* the handshake failed */
    uint64_t refused_hello;       /* the hello was refused: raft/hello.h */
    uint64_t refused_slow;        /* no hello in time */
    uint64_t refused_full;        /* too many connections at once: io/door.h */
    uint64_t bad_raft_messages;   /* raft/messages.h, raft/wire.h, raft/recv_check.h */
};

#endif
