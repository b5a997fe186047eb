/* Frames of entries and snapshots, and the hello. */
#include "base/bytes.h"
#include "raft/entry.h"
#include "raft/hello.h"
#include "tests/test.h"

TEST(a_frame_opens_to_what_was_sealed)
{
    uint8_t frame[ENTRY_HEADER_BYTES + 64];

    for (size_t length = 0; length <= 24; length++) {
        struct entry_view view;
        memset(frame, 0xee, sizeof frame);
        memset(frame + ENTRY_HEADER_BYTES, 'a', length);
        entry_seal(ENTRY_COMMAND, 77, 5, frame, length);
        assert_int_equal(entry_frame_bytes(length) % 8, 0);
        assert_int_equal(entry_open(ENTRY_COMMAND, frame, entry_frame_bytes(length), &view, NULL), STATUS_OK);
        assert_int_equal(view.index, 77);
        assert_int_equal(view.term, 5);
        assert_int_equal(view.payload_bytes, length);
        assert_ptr_equal(view.payload, frame + ENTRY_HEADER_BYTES);
    }
}

TEST(any_flipped_bit_or_cut_of_a_frame_is_refused)
{
    uint8_t frame[ENTRY_HEADER_BYTES + 16];
    struct entry_view view;
    size_t bytes = entry_frame_bytes(11);

    memcpy(frame + ENTRY_HEADER_BYTES, "hello world", 11);
    entry_seal(ENTRY_SNAPSHOT, 9, 2, frame, 11);
    for (size_t bit = 0; bit < bytes * 8; bit++) {
        frame[bit / 8] = (uint8_t)(frame[bit / 8] ^ (1u << bit % 8));
        assert_int_equal(entry_open(ENTRY_SNAPSHOT, frame, bytes, &view, NULL), STATUS_CORRUPT);
        frame[bit / 8] = (uint8_t)(frame[bit / 8] ^ (1u << bit % 8));
    }
    for (size_t cut = 0; cut < bytes; cut++)
        assert_int_equal(entry_open(ENTRY_SNAPSHOT, frame, cut, &view, NULL), STATUS_CORRUPT);
    assert_int_equal(entry_open(ENTRY_COMMAND, frame, bytes, &view, NULL), STATUS_CORRUPT); /* not its kind */
    assert_int_equal(entry_open(ENTRY_SNAPSHOT, frame, bytes, &view, NULL), STATUS_OK);
}

/* ---- hello ---- */

static struct hello good_hello(void)
{
    struct hello h = { .kind = HELLO_RAFT, .cluster = 11, .generation = 1, .from = 2, .to = 1 };
    strcpy(h.from_address, "b:2");
    strcpy(h.to_address, "a:1");
    return h;
}

TEST(a_hello_is_read_as_it_was_written_and_any_flipped_bit_is_refused)
{
    struct hello h = good_hello(), read;
    uint8_t bytes[HELLO_BYTES];

    hello_encode(&h, bytes);
    memset(&read, 0, sizeof read);
    assert_int_equal(hello_decode(bytes, &read), STATUS_OK);
    assert_int_equal(read.kind, HELLO_RAFT);
    assert_int_equal(read.cluster, 11);
    assert_int_equal(read.from, 2);
    assert_int_equal(read.to, 1);
    assert_string_equal(read.from_address, "b:2");
    assert_string_equal(read.to_address, "a:1");
    for (size_t bit = 0; bit < sizeof bytes * 8; bit++) {
        bytes[bit / 8] = (uint8_t)(bytes[bit / 8] ^ (1u << bit % 8));
        assert_int_equal(hello_decode(bytes, &read), STATUS_CORRUPT);
        bytes[bit / 8] = (uint8_t)(bytes[bit / 8] ^ (1u << bit % 8));
    }
}

static void expect_verdict(const struct hello_facts *facts, enum hello_verdict expected)
{
    struct hello h = good_hello();
    enum hello_verdict verdict = hello_judge(&h, facts);
    if (verdict != expected)
        fail_msg("'%s' instead of '%s'", hello_verdict_text(verdict), hello_verdict_text(expected));
}

static struct hello_facts good_facts(void)
{
    return (struct hello_facts){
        .cluster = 11, .generation = 1, .self = 1, .self_address = "a:1", .member_address = "b:2"
    };
}

TEST(a_hello_is_judged_by_cluster_id_and_byte_identical_address)
{
    struct hello_facts facts = good_facts();

    expect_verdict(&facts, HELLO_ACCEPTED);
    facts.cluster = 12;
    expect_verdict(&facts, HELLO_OTHER_CLUSTER);
    facts = good_facts();
    facts.self = 2;
    expect_verdict(&facts, HELLO_MYSELF);
    facts.self = 3;
    expect_verdict(&facts, HELLO_NOT_ME);
    facts = good_facts();
    facts.self_address = "A:1";
    expect_verdict(&facts, HELLO_NOT_ME);
    facts = good_facts();
    facts.member_address = NULL;
    expect_verdict(&facts, HELLO_UNKNOWN_NODE);
    facts.perhaps_newer = true;
    expect_verdict(&facts, HELLO_ACCEPTED);
    facts.generation = 2;
    expect_verdict(&facts, HELLO_OLD_GENERATION);
    facts.generation = 0;
    expect_verdict(&facts, HELLO_NEW_GENERATION);
    for (int v = HELLO_OLD_GENERATION; v <= HELLO_NEW_GENERATION; v++) { /* both ways to get there, and the way out */
        const char *text = hello_verdict_text((enum hello_verdict)v);
        assert_non_null(strstr(text, "a forced recovery ended it, or "));
        assert_non_null(strstr(text, "--generation"));
        assert_non_null(strstr(text, "coordd quarantine"));
    }
    facts = good_facts();
    facts.member_address = "b:3";
    expect_verdict(&facts, HELLO_OTHER_ADDRESS);
}

TEST(in_tls_the_hello_must_be_of_the_node_whose_certificate_it_is)
{
    struct tls_identity node = { .kind = TLS_NODE, .id = 2 }, other = { .kind = TLS_NODE, .id = 3 };
    struct tls_identity person = { .kind = TLS_OPERATOR, .id = 2 };
    struct hello_facts facts = good_facts();

    facts.certificate = &node;
    expect_verdict(&facts, HELLO_ACCEPTED);
    facts.certificate = &other;
    expect_verdict(&facts, HELLO_OTHER_CERTIFICATE);
    facts.certificate = &person;
    expect_verdict(&facts, HELLO_OTHER_CERTIFICATE);
    facts.certificate = &node;
    facts.member_address = NULL;
    expect_verdict(&facts, HELLO_UNKNOWN_NODE);
}

TEST(a_verdict_travels_and_noise_is_no_verdict)
{
    uint8_t bytes[HELLO_ANSWER_BYTES];
    enum hello_verdict verdict;

    for (unsigned v = 0; v < HELLO_VERDICT_COUNT; v++) {
        hello_answer_encode((enum hello_verdict)v, bytes);
        assert_int_equal(hello_answer_decode(bytes, &verdict), STATUS_OK);
        assert_int_equal(verdict, v);
    }
    assert_int_equal(hello_answer_decode((const uint8_t *)"HTTP/1.1", &verdict), STATUS_CORRUPT);
}
