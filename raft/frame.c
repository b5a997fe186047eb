#include "raft/frame.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"

static uint32_t checksum(const uint8_t *frame, size_t payload_bytes)
{
    return crc32c(crc32c(0, frame, FRAME_HEADER_BYTES - 4), frame + FRAME_HEADER_BYTES, payload_bytes);
}

void frame_write_header(uint8_t *frame, uint8_t type, size_t payload_bytes)
{
    struct writer w;
    writer_init(&w, frame, FRAME_HEADER_BYTES);
    writer_u32(&w, (uint32_t)payload_bytes);
    writer_u8(&w, type);
    writer_u8(&w, 0);
    writer_u16(&w, 0);
    writer_u32(&w, checksum(frame, payload_bytes));
    ASSERT(writer_ok(&w) && w.used == FRAME_HEADER_BYTES);
}

enum status frame_read(const uint8_t *frame, size_t available_bytes, size_t payload_max_bytes, struct message *out,
                       struct error *err)
{
    struct reader r;
    reader_init(&r, frame, available_bytes);
    out->bytes = NULL;
    out->length = reader_u32(&r);
    out->type = reader_u8(&r);
    uint8_t zero = reader_u8(&r);
    uint16_t zeros = reader_u16(&r);
    uint32_t crc = reader_u32(&r);
    if (!reader_ok(&r))
        return STATUS_OK;
    if (out->length > payload_max_bytes)
        return error_set(err, STATUS_CORRUPT, "it announces %zu bytes", out->length);
    if (zero != 0 || zeros != 0)
        return error_set(err, STATUS_CORRUPT, "the header of its frame is broken");
    if (out->length > r.length - r.used)
        return STATUS_OK;
    if (crc != checksum(frame, out->length))
        return error_set(err, STATUS_CORRUPT, "the checksum of its frame is wrong");
    out->bytes = frame + FRAME_HEADER_BYTES;
    return STATUS_OK;
}
