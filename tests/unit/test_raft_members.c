/* What the guard does about changes of the members: a message that libraft would misread is cut, and an only voter is known as one. */
#include "base/bytes.h"
#include "raft/append_cut.h"
#include "raft/lone_voter.h"
#include "raft/member_list.h"
#include "tests/test.h"

static struct raft_append_entries message(unsigned count, void *batch)
{
    struct raft_append_entries args = { .prev_log_index = 10, .n_entries = count };
    args.entries = raft_calloc(count, sizeof args.entries[0]);
    for (unsigned i = 0; i < count; i++)
        args.entries[i] = (struct raft_entry){ .term = 3, .type = RAFT_COMMAND, .batch = batch };
    return args;
}

TEST(a_message_is_cut_before_a_change_that_is_not_its_first_entry)
{
    void *batch = raft_malloc(64);
    struct raft_append_entries args = message(5, batch);

    args.entries[3].type = RAFT_CHANGE;
    assert_true(append_cut(&args));
    assert_int_equal(args.n_entries, 3); /* the batch is still theirs */
    assert_false(append_cut(&args));
    args.entries[0].type = RAFT_CHANGE;
    assert_false(append_cut(&args));
    args.entries[2].type = RAFT_CHANGE;
    assert_true(append_cut(&args));
    assert_int_equal(args.n_entries, 2);
    raft_free(batch);
    raft_free(args.entries);
}

/* The sanitizer sees what is freed twice, or not at all. */
TEST(what_is_cut_off_is_freed_once)
{
    void *kept = raft_malloc(64), *lost = raft_malloc(64);
    struct raft_append_entries args = message(5, kept);

    args.entries[1].type = RAFT_CHANGE;
    args.entries[2].batch = lost;
    args.entries[3].batch = lost;
    args.entries[4].batch = NULL;
    args.entries[4].buf.base = raft_malloc(8);
    assert_true(append_cut(&args));
    assert_int_equal(args.n_entries, 1);
    raft_free(kept);
    raft_free(args.entries);
}

TEST(an_empty_message_is_left_alone)
{
    struct raft_append_entries args = { .n_entries = 0 };

    assert_false(append_cut(&args));
}

TEST(what_is_committed_here_is_left_out)
{
    void *first = raft_malloc(64), *second = raft_malloc(64);
    struct raft_append_entries args = message(5, second);

    args.entries[0].batch = first;
    append_skip(&args, 10, 2); /* it begins there */
    assert_int_equal(args.n_entries, 5);
    args.entries[3].type = RAFT_CHANGE;
    append_skip(&args, 13, 2);
    assert_int_equal(args.prev_log_index, 13);
    assert_int_equal(args.prev_log_term, 2);
    assert_int_equal(args.n_entries, 2);
    assert_int_equal(args.entries[0].type, RAFT_CHANGE);
    append_skip(&args, 40, 3); /* it ends before that */
    assert_int_equal(args.prev_log_index, 40);
    assert_int_equal(args.n_entries, 0);
}

static size_t list(uint8_t *out, size_t capacity, unsigned voters, unsigned standbys)
{
    struct writer w;

    writer_init(&w, out, capacity);
    writer_u8(&w, 1);
    writer_u64(&w, voters + standbys);
    for (unsigned i = 0; i < voters + standbys; i++) {
        writer_u64(&w, i + 1);
        writer_u8(&w, (uint8_t)('a' + i));
        writer_bytes(&w, ":1", 3);
        writer_u8(&w, i < voters ? RAFT_VOTER : RAFT_STANDBY);
    }
    return w.used;
}

TEST(the_newest_list_says_who_is_the_only_voter)
{
    uint8_t old[200], new[200];
    struct raft_entry entries[3] = { { .type = RAFT_CHANGE, .buf = { .base = old } },
                                     { .type = RAFT_CHANGE, .buf = { .base = new } },
                                     { .type = RAFT_COMMAND } };

    entries[0].buf.len = list(old, sizeof old, 2, 0);
    entries[1].buf.len = list(new, sizeof new, 1, 2);
    assert_true(lone_voter(1, NULL, entries, 3));
    assert_false(lone_voter(2, NULL, entries, 3));
    assert_false(lone_voter(1, NULL, entries, 1));
    assert_false(lone_voter(1, NULL, NULL, 0));
    entries[1].buf.len -= 5; /* what cannot be read says no */
    assert_false(lone_voter(1, NULL, entries, 3));
}

TEST(a_list_that_is_not_whole_is_none)
{
    static const struct {
        size_t at;
        uint8_t byte;
    } wrong[] = { { 0, 2 } /* format */, { 1, 200 } /* count */,      { 21, 7 } /* role */,
                  { 9, 0 } /* id */,     { 9, 2 } /* the second's */, { 17, 'b' } /* its address */ };
    uint8_t bytes[200];
    struct rnode_member members[MEMBER_LIST_MAX];
    size_t length = list(bytes, sizeof bytes, 1, 1), count = 9;

    assert_int_equal(member_list_decode(bytes, length, members, &count), STATUS_OK);
    assert_int_equal(count, 2);
    assert_string_equal(members[1].address, "b:1");
    assert_true(members[0].voter && !members[1].voter && !members[1].spare);
    for (size_t cut = 0; cut < length; cut++) {
        assert_int_equal(member_list_decode(bytes, cut, members, &count), STATUS_CORRUPT);
        assert_int_equal(count, 0);
    }
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        (void)list(bytes, sizeof bytes, 1, 1);
        assert_int_not_equal(bytes[wrong[i].at], wrong[i].byte);
        bytes[wrong[i].at] = wrong[i].byte;
        assert_int_equal(member_list_decode(bytes, length, members, &count), STATUS_CORRUPT);
    }
}

TEST(a_snapshot_s_list_counts_when_no_entry_has_one)
{
    uint8_t bytes[200];
    struct raft_snapshot snapshot = { .index = 7 };
    struct raft_entry entry = { .type = RAFT_CHANGE, .buf = { .base = bytes, .len = list(bytes, sizeof bytes, 2, 0) } };

    raft_configuration_init(&snapshot.configuration);
    assert_int_equal(raft_configuration_add(&snapshot.configuration, 5, "h:5", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&snapshot.configuration, 6, "h:6", RAFT_SPARE), 0);
    assert_true(lone_voter(5, &snapshot, NULL, 0));
    assert_false(lone_voter(6, &snapshot, NULL, 0));
    assert_false(lone_voter(5, &snapshot, &entry, 1));
    assert_int_equal(raft_configuration_add(&snapshot.configuration, 7, "h:7", RAFT_VOTER), 0);
    assert_false(lone_voter(5, &snapshot, NULL, 0));
    raft_configuration_close(&snapshot.configuration);
}
