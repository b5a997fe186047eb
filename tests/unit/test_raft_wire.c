/* Raft's messages as bytes: each comes back as it was sent, and bytes that libraft must not see are refused. */
#include "base/bytes.h"
#include "raft/wire.h"
#include "tests/test.h"

#define SNAPSHOT_MOST 64

static char text[] = "0123456789abcdefghijklmnopqrstuvwxyz";
static struct raft_entry entries[] = { { .term = 5, .type = RAFT_COMMAND, .buf = { text, 16 } },
                                       { .term = 6, .type = RAFT_BARRIER, .buf = { text + 1, 8 } },
                                       { .term = 7, .type = RAFT_CHANGE, .buf = { text + 2, 24 } } };
static struct raft_server servers[] = { { 7, (char[]){ "a:1" }, RAFT_VOTER }, { 8, (char[]){ "b:1" }, RAFT_SPARE } };

/* No two fields of a message have the same value, and each flag is once true and once false. */
static const struct raft_message samples[] = {
    { .type = RAFT_APPEND_ENTRIES, .append_entries = { 0, UINT64_MAX, 2, 3, 4, NULL, 0 } },
    { .type = RAFT_APPEND_ENTRIES, .append_entries = { 0, 1, 2, 3, 4, entries, 3 } },
    { .type = RAFT_APPEND_ENTRIES_RESULT, .append_entries_result = { 0, 1, 2, 3, 4, 65535 } },
    { .type = RAFT_REQUEST_VOTE, .request_vote = { 0, 1, 2, 3, 4, true, false } },
    { .type = RAFT_REQUEST_VOTE, .request_vote = { 0, 1, 2, 3, 4, false, true } },
    { .type = RAFT_REQUEST_VOTE_RESULT, .request_vote_result = { 2, 1, true, false, 3, 4 } },
    { .type = RAFT_REQUEST_VOTE_RESULT, .request_vote_result = { 2, 1, false, true, 3, 4 } },
    { .type = RAFT_INSTALL_SNAPSHOT, .install_snapshot = { 0, 1, 2, 3, { servers, 2 }, 4, { text, 32 } } },
    { .type = RAFT_TIMEOUT_NOW, .timeout_now = { 0, 1, 2, 3 } },
};
#define SAMPLES (sizeof samples / sizeof samples[0])

static void expect_same_buffer(struct raft_buffer a, struct raft_buffer b)
{
    assert_int_equal(a.len, b.len);
    assert_memory_equal(a.base, b.base, a.len);
}

static void expect_same(const struct raft_message *sent, const struct raft_message *got)
{
    struct raft_message flat;
    memcpy(&flat, got, sizeof flat);
    if (sent->type == RAFT_APPEND_ENTRIES && sent->append_entries.n_entries > 0) {
        const struct raft_entry *e = got->append_entries.entries;
        for (unsigned i = 0; i < sent->append_entries.n_entries; i++) {
            assert_int_equal(e[i].term, entries[i].term);
            assert_int_equal(e[i].type, entries[i].type);
            expect_same_buffer(e[i].buf, entries[i].buf);
            assert_ptr_equal(e[i].batch, e[0].buf.base);
        }
        flat.append_entries.entries = entries;
    } else if (sent->type == RAFT_INSTALL_SNAPSHOT) {
        const struct raft_server *s = got->install_snapshot.conf.servers;
        for (unsigned i = 0; i < sent->install_snapshot.conf.n; i++) {
            assert_int_equal(s[i].id, servers[i].id);
            assert_string_equal(s[i].address, servers[i].address);
            assert_int_equal(s[i].role, servers[i].role);
        }
        expect_same_buffer(got->install_snapshot.data, sent->install_snapshot.data);
        memcpy(&flat.install_snapshot.conf, &sent->install_snapshot.conf, sizeof flat.install_snapshot.conf);
        assert_int_equal(got->install_snapshot.conf.n, sent->install_snapshot.conf.n);
        flat.install_snapshot.data.base = text;
    }
    assert_memory_equal(&flat, sent, sizeof flat);
}

/* Decodes a copy of exactly that size, so that the sanitizer sees a read behind its end. */
static enum status decode(unsigned type, const uint8_t *bytes, size_t length, struct raft_message *m, struct error *err)
{
    uint8_t *copy = memcpy(malloc(length), bytes, length);
    enum status status = wire_decode((uint8_t)type, copy, length, SNAPSHOT_MOST, m, err);
    free(copy);
    return status;
}

TEST(each_message_comes_back_as_it_was_sent)
{
    for (const struct raft_message *sent = samples; sent < samples + SAMPLES; sent++) {
        struct raft_message got;
        size_t length;
        uint8_t *bytes = wire_encode(sent, &length);
        assert_int_equal(decode(sent->type, bytes, length, &got, NULL), STATUS_OK);
        expect_same(sent, &got);
        wire_free(&got);
        free(bytes);
    }
}

TEST(a_message_of_another_length_is_refused_and_no_flipped_bit_does_harm)
{
    for (const struct raft_message *sent = samples; sent < samples + SAMPLES; sent++) {
        struct raft_message got;
        uint8_t bytes[256] = { 0 };
        size_t length;
        uint8_t *encoded = wire_encode(sent, &length);
        memcpy(bytes, encoded, length);
        free(encoded);
        for (size_t other = 0; other < sizeof bytes; other++)
            if (other != length)
                assert_int_equal(decode(sent->type, bytes, other, &got, NULL), STATUS_CORRUPT);
        for (size_t bit = 0; bit < 8 * length; bit++) {
            bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
            if (decode(sent->type, bytes, length, &got, NULL) == STATUS_OK)
                wire_free(&got);
            bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
    }
}

/* ---- messages that no coordd sends ---- */

static uint8_t forged[WIRE_MAX_BYTES + ENTRY_MAX_BYTES];
static struct writer out;

static void filler(size_t count)
{
    for (size_t i = 0; i < count; i++)
        writer_u8(&out, 1);
}

static void begin(size_t head_bytes)
{
    writer_init(&out, forged, sizeof forged);
    filler(head_bytes);
}

/* `because` NULL: the message is taken. */
static void expect(unsigned type, const char *because)
{
    struct raft_message m;
    struct error err = ERROR_NONE;
    assert_true(writer_ok(&out));
    enum status status = decode(type, forged, out.used, &m, &err);
    if (status == STATUS_OK)
        wire_free(&m);
    if (because == NULL ? status != STATUS_OK : status != STATUS_CORRUPT || strstr(err.text, because) == NULL)
        fail_msg("'%s' instead of '%s'", err.text, because != NULL ? because : "");
}

TEST(unknown_types_and_wrong_heads_are_refused)
{
    begin(24);
    expect(0, "unknown type 0");
    expect(9, "unknown type 9");
    begin(33);
    writer_u8(&out, 2); /* neither true nor false */
    expect(RAFT_REQUEST_VOTE, "34 bytes are not a valid message of type 3");
}

TEST(entries_beyond_their_limits_are_refused)
{
    static const struct {
        uint32_t announced, count, bytes;
        uint8_t type;
        const char *because;
    } cases[] = {
        { 32, 32, ENTRY_MAX_BYTES, RAFT_COMMAND, NULL }, /* the most that libraft sends */
        { 64, 64, ENTRY_MAX_BYTES, RAFT_COMMAND, "announces 64 entries" },
        { 1025, 1025, 8, RAFT_COMMAND, "announces 1025 entries" },
        { UINT32_MAX, 1, 8, RAFT_COMMAND, "announces 4294967295 entries" },
        { 4, 3, 8, RAFT_COMMAND, "ends within an entry" },
        { 2, 3, 8, RAFT_COMMAND, "not a valid message of type 1" },
        { 1, 1, 0, RAFT_COMMAND, "entry of 0 bytes" },
        { 1, 1, 12, RAFT_COMMAND, "entry of 12 bytes" },
        { 1, 1, ENTRY_MAX_BYTES + 8, RAFT_COMMAND, "entry of 65544 bytes" },
        { 1, 1, 8, 0, "unknown type 0" },
        { 1, 1, 8, 4, "unknown type 4" },
        { 1, 1, 4096, RAFT_CHANGE, NULL },
        { 1, 1, 4104, RAFT_CHANGE, "member list of 4104 bytes" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin(32);
        writer_u32(&out, cases[i].announced);
        for (uint32_t k = 0; k < cases[i].count; k++) {
            writer_u64(&out, 3);
            writer_u8(&out, cases[i].type);
            writer_u32(&out, cases[i].bytes);
            filler(cases[i].bytes);
        }
        expect(RAFT_APPEND_ENTRIES, cases[i].because);
    }
}

TEST(snapshots_beyond_their_limits_or_with_a_bad_member_list_are_refused)
{
    static const struct {
        raft_id id; /* of the second member; the first is 7 at a:1 */
        const char *address;
        uint8_t role;
        uint32_t list_bytes, bytes;
        const char *because;
    } cases[] = {
        { 8, "b:1", RAFT_SPARE, 40, SNAPSHOT_MOST, NULL },
        { 8, "b:1", RAFT_SPARE, 40, SNAPSHOT_MOST + 1, "65 bytes" },
        { 8, "b:1", RAFT_SPARE, 40, 0, "0 bytes" },
        { 8, "b:1", RAFT_SPARE, 5000, 8, "member list" },
        { 8, "12345678901234", RAFT_SPARE, 40, 8, "member list" }, /* the address does not end within the list */
        /* libraft 0.22.1 frees these lists twice */
        { 8, "b:1", 3, 40, 8, "member list" },
        { 7, "b:1", RAFT_VOTER, 40, 8, "member list" },
        { 8, "a:1", RAFT_VOTER, 40, 8, "member list" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin(32);
        writer_u32(&out, cases[i].list_bytes);
        size_t list_end = out.used + cases[i].list_bytes;
        writer_u8(&out, 1);
        writer_u64(&out, 2);
        writer_u64(&out, 7);
        writer_bytes(&out, "a:1\0\1", 5);
        writer_u64(&out, cases[i].id);
        writer_bytes(&out, cases[i].address, strlen(cases[i].address) + 1);
        writer_u8(&out, cases[i].role);
        out.used = list_end;
        writer_u32(&out, cases[i].bytes);
        filler(cases[i].bytes);
        expect(RAFT_INSTALL_SNAPSHOT, cases[i].because);
    }
}
