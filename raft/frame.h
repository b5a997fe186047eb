/* How one message stands in a connection: u32 length, u8 type, three zero bytes, u32 CRC-32C of those eight bytes and the payload; then the payload. */
#ifndef COORD_RAFT_FRAME_H
#define COORD_RAFT_FRAME_H

#include "base/ids.h"
#include "base/status.h"

#include <stddef.h>

#define FRAME_HEADER_BYTES 12

/* Borrowed for the call of `receive` (raft/messages.h). */
struct message {
    node_id from;        /* proved by the certificate of the connection */
    const char *address; /* the sender's: from the member list, or from its hello if it is not in the list */
    uint8_t type;
    const uint8_t *bytes;
    size_t length;
};

/* The payload already stands behind the room for the header. */
void frame_write_header(uint8_t *frame, uint8_t type, size_t payload_bytes);
/* Sets the type, length and bytes of `out`. Its bytes point into the frame, and are NULL while that is not complete. CORRUPT: no coordd has written it. */
enum status frame_read(const uint8_t *frame, size_t available_bytes, size_t payload_max_bytes, struct message *out,
                       struct error *err);

#endif
