/* The checksum of every frame, entry and snapshot: the values of RFC 3720 appendix B.4, and that pieces give what the whole gives. */
#include "base/crc32c.h"
#include "tests/test.h"

TEST(known_values)
{
    uint8_t bytes[32];

    memset(bytes, 0, sizeof bytes);
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x8a9136aa);
    memset(bytes, 0xff, sizeof bytes);
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x62a8ab43);
    for (unsigned i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)i;
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x46dd794e);
    assert_int_equal(crc32c(0, "123456789", 9), 0xe3069283);
    assert_int_equal(crc32c(0, bytes, 0), 0);
}

TEST(pieces_give_what_the_whole_gives)
{
    const char *text = "a failed primary can no longer accept writes";
    size_t length = strlen(text);

    for (size_t cut = 0; cut <= length; cut++)
        assert_int_equal(crc32c(crc32c(0, text, cut), text + cut, length - cut), crc32c(0, text, length));
}
