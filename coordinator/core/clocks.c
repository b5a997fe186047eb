#include "core/clocks.h"

#include <inttypes.h>

#include "base/text.h"

#define STEP_MS 1000 /* a wall clock that gains or loses more between two beats was set; less is drift */

/* The node's member slot. Before the cluster's first entry there are no members, yet that entry needs a time: any place will do. -1: none. */
static int place_of(const struct clocks *c, const struct state *s, node_id node)
{
    if (s->cluster_id != 0)
        return state_member_slot(s, node);
    for (int i = 0; i < NODES_MAX; i++)
        if (c->of[i] == node || c->of[i] == 0)
            return i;
    return -1;
}

void clocks_heard(struct clocks *c, const struct state *s, node_id node, int64_t ahead_ms, bool doubts)
{
    int slot = place_of(c, s, node);

    if (slot < 0)
        return;
    c->of[slot] = node;
    c->ahead_ms[slot] = ahead_ms;
    c->doubts[slot] = doubts;
}

void clocks_own(struct clocks *c, const struct state *s, node_id self, int64_t wall_ms, int64_t monotonic_ms)
{
    int64_t step_ms = c->own_ms != 0 ? wall_ms - monotonic_ms - c->own_ms : 0;

    for (unsigned i = 0; (step_ms > STEP_MS || step_ms < -STEP_MS) && i < NODES_MAX; i++)
        c->ahead_ms[i] -= step_ms;
    c->own_ms = wall_ms - monotonic_ms;
    clocks_heard(c, s, self, 0, false);
}

static bool known(const struct clocks *c, const struct state *s, unsigned slot)
{
    return c->of[slot] != 0 && (s->cluster_id == 0 || c->of[slot] == s->members[slot].id);
}

static unsigned sorted(const struct clocks *c, const struct state *s, int64_t out[NODES_MAX])
{
    unsigned count = 0;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        unsigned at = count;

        if (!known(c, s, i))
            continue;
        for (; at > 0 && out[at - 1] > c->ahead_ms[i]; at--)
            out[at] = out[at - 1];
        out[at] = c->ahead_ms[i];
        count++;
    }
    return count;
}

bool clocks_compared(const struct clocks *c, const struct state *s)
{
    int64_t ahead_ms[NODES_MAX];
    unsigned count = sorted(c, s, ahead_ms);

    return count >= 3 || (count == 2 && ahead_ms[1] - ahead_ms[0] <= CLOCK_OFF_MS);
}

int64_t clocks_middle_ms(const struct clocks *c, const struct state *s)
{
    int64_t ahead_ms[NODES_MAX];
    unsigned count = sorted(c, s, ahead_ms);

    return count > 0 ? ahead_ms[(count - 1) / 2] : 0;
}

static int64_t off_ms(const struct clocks *c, const struct state *s, unsigned slot)
{
    return c->ahead_ms[slot] - clocks_middle_ms(c, s);
}

uint32_t clocks_off(const struct clocks *c, const struct state *s)
{
    int64_t ahead_ms[NODES_MAX];
    uint32_t off = 0;

    if (sorted(c, s, ahead_ms) < 3)
        return 0;
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (known(c, s, i) && (off_ms(c, s, i) > CLOCK_OFF_MS || off_ms(c, s, i) < -CLOCK_OFF_MS))
            off |= 1u << i;
    return off;
}

uint32_t clocks_unfit(const struct clocks *c, const struct state *s)
{
    uint32_t unfit = clocks_off(c, s);

    for (unsigned i = 0; i < NODES_MAX; i++)
        if (known(c, s, i) && c->doubts[i])
            unfit |= 1u << i;
    return unfit;
}

void clocks_say(const struct clocks *c, const struct state *s, unsigned slot, char *out, size_t capacity_bytes)
{
    int64_t ms = off_ms(c, s, slot);

    text_set(out, capacity_bytes,
             "%s's clock is %" PRId64 " s %s the others, so it is not chosen to lead: set that clock (timedatectl)",
             s->members[slot].name, (ms < 0 ? -ms : ms) / 1000, ms < 0 ? "behind" : "ahead of");
}
