/* A node that was frozen or cut off gets old news first: a step may be assigned in one message, and its operation aborted in the next. Messages that have
 * waited in a socket look fresh. So such a node writes an entry of its own, and begins no step until it has applied that one (record 6). */
#include "node/node_parts.h"

#define STILL_US INT64_C(1000000) /* four times the longest tick */
#define AGAIN_US 100000
#define DEADLINE_MS 5000

static bool stood_still(const struct node *n)
{
    return node_now_us(n) - n->absence.turn_us > STILL_US;
}

/* The end of a program may be noticed before the first turn after a freeze. */
bool node_was_away(const struct node *n)
{
    return stood_still(n) || n->state->applied_index < n->absence.back_from;
}

bool node_has_just_woken(const struct node *n)
{
    return stood_still(n) || (node_was_away(n) && node_now_us(n) < n->absence.wakes_until_us);
}

/* After a freeze Raft still knows its old leader, and of no entry that it lacks. */
int64_t node_current_us(const struct node *n)
{
    return node_knows_leader(n) && !node_has_just_woken(n) ? rnode_current_us(n->rnode) : n->current_us;
}

static void on_entered(void *ctx, enum status status, const struct outcome *outcome)
{
    struct node *n = ctx;

    n->absence.asking = false;
    if (status != STATUS_OK || n->absence.asked_us < n->absence.noticed_us)
        return; /* a later tick asks again */
    n->absence.back_from = outcome->index;
    node_wake(n);
}

void node_absence_follow(struct node *n, bool cut_off)
{
    struct node_absence *a = &n->absence;
    int64_t now_us = node_now_us(n);
    struct command c;

    if (stood_still(n))
        a->wakes_until_us = now_us + DEADLINE_MS * 1000;
    if (stood_still(n) || (cut_off && node_acts(n))) {
        a->noticed_us = now_us;
        a->back_from = UINT64_MAX;
    }
    a->turn_us = now_us;
    if (a->back_from != UINT64_MAX || a->asking || now_us - a->asked_us < AGAIN_US)
        return;
    if (n->closing || !node_acts(n) || !node_knows_leader(n))
        return;
    a->asking = true;
    a->asked_us = now_us;
    command_clear(&c, COMMAND_TIME);
    node_submit(n, &c, DEADLINE_MS, on_entered, n);
}
