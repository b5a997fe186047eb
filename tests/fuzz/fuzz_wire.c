/* raft: one of Raft's messages; the first byte is its type. A message that is taken encodes to bytes that are taken again, and to the same
 * bytes unless it holds a member list, whose padding is free. A refused one leaves nothing allocated. */
#include "raft/wire.h"
#include "tests/fuzz/fuzz.h"

#define SNAPSHOT_MOST 4096

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = { data, size };
    struct error err = ERROR_NONE;
    struct raft_message m;
    uint8_t type = fuzz_u8(&in);
    size_t length = 0;
    enum status status = wire_decode(type, in.at, in.left, SNAPSHOT_MOST, &m, &err);

    if (status != STATUS_OK) {
        ASSERT(status == STATUS_CORRUPT && err.text[0] != '\0');
        return 0;
    }
    uint8_t *bytes = wire_encode(&m, &length);
    ASSERT(bytes != NULL);
    ASSERT(type == RAFT_INSTALL_SNAPSHOT || (length == in.left && memcmp(bytes, in.at, length) == 0));
    wire_free(&m);
    ASSERT(wire_decode(type, bytes, length, SNAPSHOT_MOST, &m, &err) == STATUS_OK);
    wire_free(&m);
    free(bytes);
    return 0;
}
