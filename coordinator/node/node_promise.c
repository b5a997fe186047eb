/* The messages for promises, and the PROMISES_ENDED entry; promise.c and holder.c make the decisions. A holder asks. A node that knows a leader passes the renewal
 * on to it; a node that knows none answers whether it promises. Nobody waits for an answer: the next renewal asks again. */
#include "node/node_parts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/text.h"
#include "io/log.h"

#define ENDED_DEADLINE_MS 3000u
#define QUIET_US (60 * INT64_C(1000000)) /* after it the same answer is logged anew */

/* --- the end of promises --- */

static void end_promises(struct node *n, service_id service)
{
    struct command c;

    command_clear(&c, COMMAND_PROMISES_ENDED);
    c.promises_ended =
        (struct command_promises_ended){ service, n->state->services[service].lease.epoch, n->config.self };
    node_submit_unheeded(n, &c, ENDED_DEADLINE_MS, &n->services[service].ending_promises);
}

void node_promise_tick(struct node *n)
{
    int64_t now_us = node_now_us(n);

    if (!node_acts(n) || !node_knows_leader(n))
        return;
    for (unsigned i = 0; i < n->state->service_end; i++)
        if (!n->services[i].ending_promises &&
            promises_end_due(&n->promises, n->state, n->config.self, (service_id)i, now_us))
            end_promises(n, (service_id)i);
}

bool node_promises_hold(const struct node *n, service_id service)
{
    return node_now_us(n) < promises_until_us(&n->promises, n->state, service);
}

/* --- the holder's side --- */

void node_promise_ask(void *node, node_id to, const struct promise_ask *ask)
{
    struct node *n = node;
    struct node_service *seen = &n->services[ask->renew.service];
    uint8_t bytes[PROMISE_MESSAGE_MAX_BYTES];
    size_t length = 0;

    if (!seen->asking)
        log_event(LOG_LEVEL_WARNING, "promise_asked", "service=%s epoch=%" PRIu64 " node=%s reason=%s",
                  node_service_name(n, ask->renew.service), ask->renew.epoch, state_node_name(n->state, to),
                  node_knows_leader(n) ? "the leader does not answer renewals" : "no leader is known");
    seen->asking = true;
    seen->asked_us = node_now_us(n);
    if (promise_ask_encode(ask, bytes, sizeof bytes, &length) == STATUS_OK)
        (void)n->link->send(n->link->ctx, to, MESSAGE_PROMISE_ASK, bytes,
                            length); /* a lost one is followed by the next */
}

void node_promise_names(const struct node *n, service_id service, bool askees, char *out, size_t capacity)
{
    node_id asked[SITES_MAX];
    unsigned count = promise_askees(&n->state->services[service], asked);

    out[0] = '\0';
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &n->state->members[i];
        bool is_asked = false;

        for (unsigned j = 0; j < count; j++)
            is_asked = is_asked || asked[j] == m->id;
        if (m->id != 0 && m->id != n->config.self && (is_asked || !askees))
            text_add(out, capacity, "%s%s", out[0] != '\0' ? ", " : "", m->name);
    }
}

void node_promise_note(void *node, service_id service)
{
    struct node *n = node;
    struct node_service *seen = &n->services[service];
    bool on_promises = n->holder.services[service].on_promises;
    char nodes[NODES_MAX * NAME_MAX_BYTES];

    seen->renewed_us = n->holder.services[service].opened_us;
    seen->asking = seen->asking && on_promises;
    if (seen->on_promises == on_promises)
        return;
    seen->on_promises = on_promises;
    seen->on_promises_us = node_now_us(n);
    node_promise_names(n, service, on_promises, nodes, sizeof nodes);
    if (on_promises)
        log_event(LOG_LEVEL_WARNING, "serving_on_promises", "service=%s epoch=%" PRIu64 " promises_of=%s fix=%s",
                  node_service_name(n, service), seen->held_epoch, nodes, "start coordinators until a majority runs");
    else
        log_event(LOG_LEVEL_INFO, "renewed_by_log", "service=%s epoch=%" PRIu64, node_service_name(n, service),
                  seen->held_epoch);
}

static void note_refusal(struct node *n, node_id from, const struct promise_answer *answer)
{
    struct node_service *seen = &n->services[answer->service];
    int slot = state_member_slot(n->state, from);

    if (!seen->asking || slot < 0 || seen->answered[slot] == answer->verdict)
        return; /* log no unasked answers: a stolen member key could fill the disk */
    seen->answered[slot] = answer->verdict;
    if (answer->verdict != PROMISE_GIVEN)
        log_event(LOG_LEVEL_INFO, "promise_answer", "service=%s node=%s answer=%s",
                  node_service_name(n, answer->service), state_node_name(n->state, from),
                  promise_verdict_word(answer->verdict));
}

static void on_answer(struct node *n, node_id from, const struct promise_answer *answer)
{
    note_refusal(n, from, answer);
    if (answer->verdict == PROMISE_GIVEN)
        holder_on_promise(&n->holder, n->state, answer->service, answer->token, from);
    else if (answer->verdict == PROMISE_RENEWED)
        holder_on_outcome(&n->holder, answer->service, answer->token, HOLDER_ACCEPTED, answer->epoch);
}

/* --- the other side --- */

/* False: this node has no connection to the holder. */
static bool send_answer(struct node *n, node_id to, const struct promise_answer *answer)
{
    uint8_t bytes[PROMISE_MESSAGE_MAX_BYTES];
    size_t length = 0;

    return promise_answer_encode(answer, bytes, sizeof bytes, &length) == STATUS_OK &&
           n->link->send(n->link->ctx, to, MESSAGE_PROMISE_ANSWER, bytes, length) == STATUS_OK;
}

struct handed_on {
    struct node *node;
    node_id from;
    struct command_renew renew;
    struct promise_answer answer;
    bool repeated;
};

static void submit_handed_on(struct handed_on *r);

/* The holder's own copy may reach the leader just before this one, and only its answer be lost. This copy is then refused, because admission has given it the
 * report from before that one. A second copy gets the new report. */
static void on_handed_on(void *ctx, enum status status, const struct outcome *outcome)
{
    struct handed_on *r = ctx;

    if (status == STATUS_OK && outcome->status != STATUS_OK && !r->node->closing && !r->repeated) {
        r->repeated = true;
        submit_handed_on(r);
        return;
    }
    if (status == STATUS_OK && outcome->status == STATUS_OK && !r->node->closing)
        (void)send_answer(r->node, r->from, &r->answer);
    free(r);
}

static void submit_handed_on(struct handed_on *r)
{
    uint32_t renew_ms = r->node->state->services[r->renew.service].config.timing.renew_ms;
    struct command c;

    command_clear(&c, COMMAND_RENEW);
    c.renew = r->renew;
    /* A holder's renewals come in one burst and in one order, so the same services would find no room each time. */
    node_submit_when_room(r->node, &c, r->renew.ttl_ms, renew_ms, on_handed_on, r);
}

/* The holder reaches this node and not the leader. */
static void hand_on(struct node *n, node_id from, const struct promise_ask *ask)
{
    /* Until the next renewal, and until the beats can have shown the link that is cut. */
    int64_t lasts_ms =
        n->state->services[ask->renew.service].lease.ttl_ms + 2 * LINK_CUT_BEATS * (int64_t)n->config.beat_ms;
    struct handed_on *r = memory_uninitialized(sizeof *r);

    *r = (struct handed_on){ .node = n,
                             .from = from,
                             .renew = ask->renew,
                             .answer = { ask->renew.service, ask->token, ask->renew.epoch, PROMISE_RENEWED } };
    if (!state_heard(n->state, from))
        n->hands_on_until_us = node_now_us(n) + lasts_ms * 1000;
    submit_handed_on(r);
}

/* One line per change of the answer, and one now and then. */
static void note_answer(struct node *n, node_id to, const struct promise_ask *ask, enum promise_verdict verdict)
{
    struct node_service *seen = &n->services[ask->renew.service];
    int64_t now_us = node_now_us(n);
    bool news = seen->promised_us == 0 || seen->promised != verdict || now_us - seen->promised_us > QUIET_US;

    seen->promised = verdict;
    seen->promised_us = now_us;
    if (!news)
        return;
    if (verdict == PROMISE_GIVEN)
        log_event(LOG_LEVEL_INFO, "promise_given", "service=%s node=%s epoch=%" PRIu64 " ttl_ms=%" PRIu32,
                  node_service_name(n, ask->renew.service), state_node_name(n->state, to), ask->renew.epoch,
                  ask->renew.ttl_ms);
    else
        log_event(LOG_LEVEL_INFO, "promise_refused", "service=%s node=%s epoch=%" PRIu64 " reason=%s",
                  node_service_name(n, ask->renew.service), state_node_name(n->state, to), ask->renew.epoch,
                  promise_verdict_word(verdict));
}

static void on_ask(struct node *n, node_id from, const struct promise_ask *ask)
{
    struct promise_answer answer = { ask->renew.service, ask->token, ask->renew.epoch, PROMISE_LEADER_KNOWN };
    struct node_service *seen = &n->services[ask->renew.service];
    int64_t now_us = node_now_us(n), ttl_us = (int64_t)ask->renew.ttl_ms * 1000;
    bool is_first = now_us - seen->promised_us > ttl_us;

    if (!node_knows_leader(n) && node_finds_stand_in(n, ask->renew.service))
        answer.verdict = PROMISE_GLASS;
    else
        answer.verdict = promises_give(&n->promises, n->state, n->config.self, node_acts(n), node_knows_leader(n), from,
                                       ask, now_us);
    if (answer.verdict == PROMISE_GIVEN && seen->unreceived_us != 0)
        seen->missed_us = now_us - seen->unreceived_us;
    node_missed_hear(n, &ask->renew);
    note_answer(n, from, ask, answer.verdict);
    if (send_answer(n, from, &answer) || is_first)
        seen->answerable_us = now_us;
    /* A holder that gets no answer has closed its server. Its renewals would keep the lease alive, and so prevent a failover for ever. A connection that is
     * only being made again is not worth a lease, hence the patience. */
    if (answer.verdict == PROMISE_LEADER_KNOWN && now_us - seen->answerable_us <= ttl_us)
        hand_on(n, from, ask);
}

void node_promise_receive(struct node *n, node_id from, uint8_t type, const uint8_t *bytes, size_t length)
{
    struct promise_ask ask;
    struct promise_answer answer;

    if (type == MESSAGE_PROMISE_ASK && promise_ask_decode(&ask, bytes, length) == STATUS_OK && ask.renew.node == from)
        on_ask(n, from, &ask);
    else if (type == MESSAGE_PROMISE_ANSWER && promise_answer_decode(&answer, bytes, length) == STATUS_OK)
        on_answer(n, from, &answer);
}
