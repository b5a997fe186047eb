#include "raft/amnesia.h"

#include "base/bytes.h"
#include "base/check.h"
#include "io/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define STATEMENT_BYTES (16 + TLS_SEAL_BYTES)
#define STATEMENT_INTERVAL_US (1000 * 1000)

void amnesia_init(struct amnesia *a, const struct amnesia_config *config)
{
    *a = (struct amnesia){ .config = *config };
}

static void seal(const struct amnesia *a, uint64_t term, uint64_t last_index, uint8_t out[TLS_SEAL_BYTES])
{
    static const char purpose[] = "coord: acknowledged to the leader"; /* so that the seal can mean nothing else */
    uint8_t text[sizeof purpose + 5 * 8];
    struct writer w;
    memset(out, 0, TLS_SEAL_BYTES);
    if (a->config.tls == NULL)
        return;
    writer_init(&w, text, sizeof text);
    writer_bytes(&w, purpose, sizeof purpose);
    writer_u64(&w, a->config.cluster);
    writer_u64(&w, a->config.generation);
    writer_u64(&w, a->config.id);
    writer_u64(&w, term);
    writer_u64(&w, last_index);
    ASSERT(writer_ok(&w) && w.used == sizeof text);
    tls_context_seal(a->config.tls, text, sizeof text, out);
}

static enum status statement_send(const struct message_link *link, node_id to, uint8_t type,
                                  const struct amnesia_statement *s)
{
    uint8_t bytes[STATEMENT_BYTES];
    struct writer w;
    writer_init(&w, bytes, sizeof bytes);
    writer_u64(&w, s->term);
    writer_u64(&w, s->last_index);
    writer_bytes(&w, s->seal, sizeof s->seal);
    ASSERT(writer_ok(&w) && w.used == sizeof bytes);
    return link->send(link->ctx, to, type, bytes, sizeof bytes);
}

void amnesia_tick(struct amnesia *a, const struct message_link *link, int64_t now_us)
{
    struct rnode_leadership now = rnode_leadership(a->config.node);
    struct amnesia_statement s = { .term = now.term, .last_index = rnode_acknowledged(a->config.node) };
    if (now.leader == 0 || now.leader == a->config.id || s.last_index == 0 ||
        now_us - a->told_us < STATEMENT_INTERVAL_US || (s.term == a->told.term && s.last_index == a->told.last_index))
        return;
    seal(a, s.term, s.last_index, s.seal);
    if (statement_send(link, now.leader, MESSAGE_STATEMENT, &s) != STATUS_OK)
        return; /* the next tick tries again */
    a->told = s;
    a->told_us = now_us;
    log_event(LOG_LEVEL_DEBUG, "acknowledged", "leader=%" PRIu64 " term=%" PRIu64 " index=%" PRIu64, now.leader, s.term,
              s.last_index);
}

bool amnesia_tell(const struct amnesia *a, const struct message_link *link, node_id id)
{
    for (size_t i = 0; i < sizeof a->heard / sizeof a->heard[0]; i++)
        if (a->heard[i].id == id && a->heard[i].statement.term == rnode_leadership(a->config.node).term) {
            (void)statement_send(link, id, MESSAGE_FORGOT, &a->heard[i].statement); /* repeated */
            return true;
        }
    return false;
}

static bool newer(const struct amnesia_statement *s, const struct amnesia_statement *than)
{
    return s->term > than->term || (s->term == than->term && s->last_index > than->last_index);
}

/* Keeps each member's highest statement, because a member that has forgotten entries goes on to state less. */
static void hear(struct amnesia *a, node_id from, const struct amnesia_statement *s)
{
    struct amnesia_heard *slot = &a->heard[0];
    for (size_t i = 0; i < sizeof a->heard / sizeof a->heard[0] && slot->id != from; i++)
        if (a->heard[i].id == from || newer(&slot->statement, &a->heard[i].statement))
            slot = &a->heard[i]; /* the sender's slot, else the oldest, which is a removed member's */
    if (slot->id != from)
        *slot = (struct amnesia_heard){ .id = from };
    if (newer(s, &slot->statement))
        slot->statement = *s;
}

/* Takes the same time wherever the bytes differ. */
static bool equal(const uint8_t *a, const uint8_t *b, size_t length)
{
    uint8_t differs = 0;
    for (size_t i = 0; i < length; i++)
        differs |= a[i] ^ b[i];
    return differs == 0;
}

/* A peer claims that this node has forgotten something. */
static void judge(struct amnesia *a, node_id from, const struct amnesia_statement *s)
{
    struct rnode_leadership now = rnode_leadership(a->config.node);
    uint64_t has = rnode_last_index(a->config.node);
    uint8_t ours[TLS_SEAL_BYTES];
    char reason[ERROR_TEXT_MAX];
    if (now.leader != from || s->term != now.term)
        return; /* another node leads by now, and will notice as well */
    seal(a, s->term, s->last_index, ours);
    if (s->last_index <= has || !equal(ours, s->seal, sizeof ours)) {
        a->config.refused(a->config.ctx, from,
                          "the sender claims that this node lost acknowledged entries, and cannot prove it");
        return;
    }
    snprintf(reason, sizeof reason,
             "this node has acknowledged entry %" PRIu64 " to node %" PRIu64 " and now has only %" PRIu64
             ": its directory was wiped, or is an old copy",
             s->last_index, from, has);
    a->config.condemned(a->config.ctx, reason);
}

void amnesia_receive(struct amnesia *a, node_id from, uint8_t type, const uint8_t *bytes, size_t length)
{
    struct amnesia_statement s;
    struct reader r;
    reader_init(&r, bytes, length);
    s.term = reader_u64(&r);
    s.last_index = reader_u64(&r);
    reader_bytes(&r, s.seal, sizeof s.seal);
    if (!reader_done(&r))
        return;
    if (type == MESSAGE_STATEMENT)
        hear(a, from, &s);
    else
        judge(a, from, &s);
}
