/* Commands on their way into the log. A command that cannot be sent fails in the next turn, never from inside the call that submitted it. An operator's command
 * waits a moment for a leader, or for room, instead: an election is short, and the command has had no effect yet. A renewal waits only for room. */
#include "node/node_parts.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"

#define PATIENCE_US (3 * INT64_C(1000000))

struct patience {
    int64_t until_us; /* tried again until then; 0: tried once */
    bool for_leader;  /* and not only for room */
};

struct submission {
    struct submission *next; /* in node.waiting */
    struct node *node;
    struct patience patience;
    unsigned deadline_ms;
    enum status status; /* of the last try */
    submitted_cb done;
    void *ctx;
    size_t length;
    uint8_t bytes[];
};

static bool is_patient(const struct submission *sub)
{
    /* These are surely not in the log. FULL is common during a large apply, when every new service brings its opinions. */
    bool unled = sub->status == STATUS_NO_LEADER || sub->status == STATUS_UNREACHABLE;
    bool untouched = sub->status == STATUS_FULL || (unled && sub->patience.for_leader);

    return untouched && !sub->node->closing && node_now_us(sub->node) < sub->patience.until_us;
}

static void wait(struct submission *sub, enum status status)
{
    struct node *n = sub->node;

    sub->status = status;
    sub->next = NULL;
    *(n->waiting != NULL ? &n->waiting_last->next : &n->waiting) = sub;
    n->waiting_last = sub;
    if (!is_patient(sub))
        n->ports.wake(n->ports.ctx); /* the patient ones are tried with each tick */
}

static void on_answer(void *ctx, enum status status, uint64_t index, const uint8_t *bytes, size_t length)
{
    struct submission *sub = ctx;
    struct outcome outcome;

    sub->status = status;
    if (is_patient(sub)) {
        wait(sub, status);
        return;
    }
    if (status == STATUS_OK && outcome_decode(&outcome, bytes, length) != STATUS_OK)
        status = STATUS_UNKNOWN; /* it was applied; what came of it is in the state */
    outcome.index = index;
    sub->done(sub->ctx, status, status == STATUS_OK ? &outcome : NULL);
    free(sub);
}

static void send(struct submission *sub)
{
    struct node *n = sub->node;
    enum status status = n->closing || n->forward == NULL
                             ? STATUS_CANCELED
                             : forward_submit(n->forward, sub->bytes, sub->length, sub->deadline_ms, on_answer, sub);

    if (status != STATUS_OK)
        wait(sub, status);
}

/* An operator's command that still waits; NULL: none. The next one must not overtake it, or a pause could come after its resume. */
static const struct submission *waiting_order(const struct node *n)
{
    const struct submission *sub = n->waiting;

    while (sub != NULL && !(sub->patience.for_leader && is_patient(sub)))
        sub = sub->next;
    return sub;
}

static void submit(struct node *n, const struct command *c, unsigned deadline_ms, struct patience patience,
                   submitted_cb done, void *ctx)
{
    size_t length = 0;
    enum status status = command_encode(c, n->state->cluster_version, n->entry, RNODE_PAYLOAD_MAX_BYTES, &length);
    const struct submission *earlier = patience.for_leader ? waiting_order(n) : NULL;
    struct submission *sub = memory_uninitialized(sizeof *sub + length);

    *sub = (struct submission){
        .node = n, .patience = patience, .deadline_ms = deadline_ms, .done = done, .ctx = ctx, .length = length
    };
    memcpy(sub->bytes, n->entry, length);
    if (status != STATUS_OK)
        wait(sub, STATUS_INVALID);
    else if (earlier != NULL)
        wait(sub, earlier->status);
    else
        send(sub);
}

void node_submit(struct node *n, const struct command *c, unsigned deadline_ms, submitted_cb done, void *ctx)
{
    submit(n, c, deadline_ms, (struct patience){ 0 }, done, ctx);
}

static void on_unheeded(void *ctx, enum status status, const struct outcome *outcome)
{
    bool *pending = ctx;

    (void)status;
    (void)outcome;
    if (pending != NULL)
        *pending = false;
}

void node_submit_unheeded(struct node *n, const struct command *c, unsigned deadline_ms, bool *pending)
{
    if (pending != NULL)
        *pending = true;
    node_submit(n, c, deadline_ms, on_unheeded, pending);
}

void node_submit_patiently(struct node *n, const struct command *c, unsigned deadline_ms, submitted_cb done, void *ctx)
{
    submit(n, c, deadline_ms, (struct patience){ node_now_us(n) + PATIENCE_US, true }, done, ctx);
}

void node_submit_when_room(struct node *n, const struct command *c, unsigned deadline_ms, unsigned wait_ms,
                           submitted_cb done, void *ctx)
{
    submit(n, c, deadline_ms, (struct patience){ node_now_us(n) + (int64_t)wait_ms * 1000, false }, done, ctx);
}

void node_submit_waiting(struct node *n)
{
    struct submission *list = n->waiting;

    n->waiting = NULL; /* what `done` submits anew waits for the next turn */
    while (list != NULL) {
        struct submission *sub = list;

        list = sub->next;
        if (is_patient(sub)) {
            send(sub);
            continue;
        }
        sub->done(sub->ctx, n->closing ? STATUS_CANCELED : sub->status, NULL);
        free(sub);
    }
}
