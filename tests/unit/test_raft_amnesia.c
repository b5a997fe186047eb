/* Two nodes and the word that one of them forgot something. rnode does not run here: the test plays its part. */
#include "raft/amnesia.h"
#include "tests/test.h"
#include "tls_fixture.h"

enum { MEMBER = 2, LEADER = 1, OTHER = 3 };

static struct rnode_leadership leadership;
static uint64_t acknowledged, last_index;

struct rnode_leadership rnode_leadership(const struct rnode *node)
{
    (void)node;
    return leadership;
}

uint64_t rnode_acknowledged(const struct rnode *node)
{
    (void)node;
    return acknowledged;
}

uint64_t rnode_last_index(const struct rnode *node)
{
    (void)node;
    return last_index;
}

static struct amnesia member, leader;
static struct tls_context *key, *new_key;
static unsigned condemned, refused, sent;
static int64_t now_us;
static struct {
    node_id to;
    uint8_t type, bytes[100];
    size_t length;
} last;

static void on_condemned(void *ctx, const char *reason)
{
    (void)ctx;
    assert_non_null(strstr(reason, "wiped, or is an old copy"));
    condemned++;
}

static void on_refused(void *ctx, node_id from, const char *reason)
{
    (void)ctx, (void)from, (void)reason;
    refused++;
}

static enum status on_send(void *ctx, node_id to, uint8_t type, const uint8_t *bytes, size_t length)
{
    (void)ctx;
    assert_true(length <= sizeof last.bytes);
    last.to = to;
    last.type = type;
    last.length = length;
    memcpy(last.bytes, bytes, length);
    sent++;
    return STATUS_OK;
}

static const struct message_link link_of_both = { .send = on_send };

static void start(struct amnesia *a, node_id id, const struct tls_context *tls)
{
    struct amnesia_config config = {
        .tls = tls, .cluster = 7, .generation = 1, .id = id, .condemned = on_condemned, .refused = on_refused
    };
    amnesia_init(a, &config);
}

static void tick(void)
{
    now_us += 1000000;
    amnesia_tick(&member, &link_of_both, now_us);
}

/* The member has told the leader of term 4 that it holds entries up to 100. */
static int setup(void **state)
{
    (void)state;
    tls_fixture_open();
    tls_fixture_authority("authority");
    for (int i = 0; i < 2; i++)
        tls_fixture_issue(i == 0 ? "old" : "new", "authority", "coord:node:2", 0, 0);
    key = tls_fixture_context("old", "authority");
    new_key = tls_fixture_context("new", "authority");
    condemned = refused = sent = 0;
    leadership = (struct rnode_leadership){ .term = 4, .leader = LEADER };
    acknowledged = last_index = 100;
    start(&member, MEMBER, key);
    start(&leader, LEADER, key);
    tick();
    assert_int_equal(sent, 1);
    assert_int_equal(last.to, LEADER);
    amnesia_receive(&leader, MEMBER, last.type, last.bytes, last.length);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    tls_context_destroy(key);
    tls_context_destroy(new_key);
    tls_fixture_close();
    return 0;
}

AROUND_EACH_TEST(setup, teardown);

/* The leader says it, in whatever words it has; the member hears it. */
static void tell(void)
{
    assert_true(amnesia_tell(&leader, &link_of_both, MEMBER));
    assert_int_equal(last.to, MEMBER);
    amnesia_receive(&member, LEADER, last.type, last.bytes, last.length);
}

TEST(what_it_stated_itself_and_has_no_more_condemns_a_node)
{
    last_index = acknowledged = 80;
    start(&member, MEMBER, key); /* another life, from an old copy */
    tick();
    amnesia_receive(&leader, MEMBER, last.type, last.bytes, last.length); /* states less; the leader keeps the other */
    tell();
    assert_int_equal(condemned, 1);
    assert_int_equal(refused, 0);
}

TEST(a_forged_word_condemns_nobody)
{
    tell(); /* has it all */
    last_index = 80;
    for (size_t i = 0; i < last.length; i++) { /* term, index, seal: none of it may differ */
        last.bytes[i] ^= 1;
        amnesia_receive(&member, LEADER, MESSAGE_FORGOT, last.bytes, last.length);
        last.bytes[i] ^= 1;
    }
    amnesia_receive(&member, LEADER, MESSAGE_FORGOT, last.bytes, last.length - 1);
    amnesia_receive(&member, OTHER, MESSAGE_FORGOT, last.bytes, last.length); /* does not lead */
    leadership.term = 5; /* a log may get shorter between two terms */
    amnesia_receive(&member, LEADER, MESSAGE_FORGOT, last.bytes, last.length);
    leadership.term = 4;
    start(&member, MEMBER, new_key); /* knows its old seal no more */
    amnesia_receive(&member, LEADER, MESSAGE_FORGOT, last.bytes, last.length);
    start(&member, OTHER, key); /* another node's statement */
    amnesia_receive(&member, LEADER, MESSAGE_FORGOT, last.bytes, last.length);
    assert_int_equal(condemned, 0);
    assert_true(refused > 30);
}

TEST(a_leader_shows_only_statements_of_its_own_term)
{
    assert_false(amnesia_tell(&leader, &link_of_both, OTHER));
    leadership.term = 5;
    assert_false(amnesia_tell(&leader, &link_of_both, MEMBER));
}

TEST(a_node_states_only_news_and_once_a_second)
{
    tick();
    assert_int_equal(sent, 1);
    acknowledged = 101;
    tick();
    assert_int_equal(sent, 2);
    acknowledged = 102;
    amnesia_tick(&member, &link_of_both, now_us + 500000);
    assert_int_equal(sent, 2);
    leadership.leader = 0;
    tick();
    assert_int_equal(sent, 2);
}

TEST(without_keys_any_statement_counts)
{
    start(&member, MEMBER, NULL);
    start(&leader, LEADER, NULL);
    tick();
    amnesia_receive(&leader, MEMBER, last.type, last.bytes, last.length);
    last_index = 80;
    tell();
    assert_int_equal(condemned, 1);
}
