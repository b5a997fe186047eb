#include "core/links.h"

#include "core/membership.h"

uint16_t links_beat(struct links *l, const struct state *s, node_id self, bool knows_leader)
{
    uint16_t misses = 0;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (!s->members[i].heard) {
            l->misses[i] = l->missed_count[i] = 0;
        } else if (l->missed_count[i] == LINK_CUT_BEATS) {
            misses |= (uint16_t)(1u << i);
            l->misses[i] = 0;      /* what that member said last is old */
        } else if (knows_leader) { /* without one, a node that has died stays heard in the log */
            l->missed_count[i]++;
        }
    }
    links_heard(l, s, self, misses);
    return misses;
}

void links_heard(struct links *l, const struct state *s, node_id from, uint16_t misses)
{
    int slot = state_member_slot(s, from);

    if (slot < 0)
        return;
    l->missed_count[slot] = 0;
    l->misses[slot] = misses;
}

static bool is_cut(const struct links *l, unsigned from, unsigned to)
{
    return from != to && (l->misses[to] & (1u << from)) != 0;
}

static bool counts(const struct member *m, site_id lost)
{
    return m->heard && (lost == SITE_NONE || (member_votes(m) && m->site != lost));
}

struct link_cut links_first_cut(const struct links *l, const struct state *s, site_id lost)
{
    for (unsigned from = 0; from < NODES_MAX; from++)
        for (unsigned to = 0; to < NODES_MAX; to++)
            if (is_cut(l, from, to) && counts(&s->members[from], lost) && counts(&s->members[to], lost))
                return (struct link_cut){ &s->members[from], &s->members[to] };
    return (struct link_cut){ NULL, NULL };
}

uint32_t links_cut_members(const struct links *l, const struct state *s)
{
    uint32_t ends = 0;

    for (unsigned to = 0; to < NODES_MAX; to++)
        for (unsigned from = 0; from < NODES_MAX && l->misses[to] != 0; from++)
            if (is_cut(l, from, to) && s->members[from].heard && s->members[to].heard)
                ends |= 1u << from | 1u << to;
    return ends;
}

static unsigned votes_for(const struct links *l, const struct state *s, unsigned leader, site_id lost)
{
    unsigned votes = 0;

    for (unsigned i = 0; i < NODES_MAX && counts(&s->members[leader], lost); i++)
        votes += member_votes(&s->members[i]) && counts(&s->members[i], lost) && !is_cut(l, i, leader) &&
                 !is_cut(l, leader, i);
    return votes;
}

unsigned links_votes(const struct links *l, const struct state *s, site_id lost)
{
    unsigned most = 0;

    for (unsigned leader = 0; leader < NODES_MAX; leader++) {
        unsigned votes = votes_for(l, s, leader, lost);

        most = votes > most ? votes : most;
    }
    return most;
}

bool links_lacks_majority(const struct links *l, const struct state *s, node_id node)
{
    int slot = state_member_slot(s, node);

    return slot >= 0 && votes_for(l, s, (unsigned)slot, SITE_NONE) < member_voters(s, 0).needed;
}
