#include "core/membership.h"

#include <inttypes.h>

#include "base/text.h"

static unsigned majority(unsigned voters)
{
    return voters / 2 + 1;
}

bool member_votes(const struct member *m)
{
    return m->id != 0 && m->voter && !m->joining;
}

struct voters member_voters(const struct state *s, node_id without)
{
    struct voters v = { 0 };

    for (const struct member *m = s->members; m < s->members + NODES_MAX; m++)
        if (member_votes(m) && m->id != without) {
            v.count++;
            v.heard += m->heard;
        }
    v.needed = majority(v.count);
    return v;
}

bool member_removed(const struct state *s, node_id id)
{
    return s->cluster_id != 0 && id != 0 && id < s->next_member_id && state_member_slot(s, id) < 0;
}

static unsigned voters_at(const struct state *s, site_id site)
{
    unsigned count = 0;

    for (unsigned i = 0; i < NODES_MAX; i++)
        count += s->members[i].id != 0 && s->members[i].voter && s->members[i].site == site;
    return count;
}

bool member_warning(const struct state *s, unsigned number, char *out, size_t capacity_bytes)
{
    unsigned voters = 0;

    for (unsigned i = 0; i < SITES_MAX; i++)
        voters += voters_at(s, (site_id)i);
    if (voters == 0)
        return false;
    if (voters % 2 == 0 && number-- == 0) {
        text_set(out, capacity_bytes,
                 "%u voters survive the loss of no more nodes than %u would: coordctl members add %sone", voters,
                 voters - 1, voters > 2 ? "or demote " : "");
        return true;
    }
    if (voters == 1 && number-- == 0) {
        text_set(out, capacity_bytes, "the cluster has one voter and is lost with it: coordctl members add two more");
        return true;
    }
    for (unsigned i = 0; i < SITES_MAX && voters > 1; i++) {
        unsigned here = voters_at(s, (site_id)i);

        if (here < 2 || voters - here >= majority(voters) || number-- != 0) /* two voters have a warning of their own */
            continue;
        text_set(
            out, capacity_bytes,
            "site %s has %u of %u voters: without that site nothing is decided; coordctl members add one elsewhere, "
            "or demote one there",
            s->sites[i].name, here, voters);
        return true;
    }
    return false;
}

node_id member_best_leader(const struct state *s, uint32_t candidates, bool anyone)
{
    node_id away = 0, any = 0;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];

        if (m->id == 0 || !m->voter || (candidates >> i & 1u) == 0)
            continue;
        if (m->witness)
            return m->id;
        if (away == 0 && !state_site_is_primary(s, m->site))
            away = m->id;
        if (any == 0 && anyone)
            any = m->id;
    }
    return away != 0 ? away : any;
}

node_id member_successor(const struct state *s, node_id leader)
{
    uint32_t heard = 0;

    for (unsigned i = 0; i < NODES_MAX; i++)
        heard |= s->members[i].heard && s->members[i].id != leader ? 1u << i : 0;
    return member_best_leader(s, heard, true);
}

/* --- Raft's own list --- */

static const struct raft_seat *seat_of(const struct raft_seat *seats, size_t count, node_id id)
{
    for (size_t i = 0; i < count; i++)
        if (seats[i].id == id)
            return &seats[i];
    return NULL;
}

/* A majority of the voting seats other than `without` is heard. */
static bool majority_without(const struct raft_seat *seats, size_t count, node_id without)
{
    unsigned voters = 0, heard = 0;

    for (size_t i = 0; i < count; i++) {
        if (seats[i].kind != SEAT_VOTER || seats[i].id == without)
            continue;
        voters++;
        heard += seats[i].heard;
    }
    return heard >= majority(voters);
}

/* Finds a seat that should be removed or lose its vote: among the heard voters if `heard_voters`, else among all other seats. */
static bool next_leaving(const struct state *s, node_id self, const struct raft_seat *seats, size_t count,
                         bool heard_voters, struct membership_step *out)
{
    for (size_t i = 0; i < count; i++) {
        int slot = state_member_slot(s, seats[i].id);
        bool votes = seats[i].kind == SEAT_VOTER;

        if (seats[i].id == self || (votes && seats[i].heard) != heard_voters ||
            (slot >= 0 && (!votes || s->members[slot].voter)) ||
            (votes && !majority_without(seats, count, seats[i].id)))
            continue;
        *out = (struct membership_step){ slot < 0 ? MEMBERSHIP_REMOVE : MEMBERSHIP_STANDBY, seats[i].id };
        return true;
    }
    return false;
}

static bool next_joining(const struct state *s, const struct raft_seat *seats, size_t count,
                         struct membership_step *out)
{
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];
        const struct raft_seat *seat = seat_of(seats, count, m->id);
        enum membership_act act = MEMBERSHIP_SETTLED;

        if (m->id == 0)
            continue;
        if (seat == NULL)
            act = count < NODES_MAX ? MEMBERSHIP_ADD : MEMBERSHIP_SETTLED; /* else one must leave first */
        else if (seat->kind == SEAT_SPARE)
            act = MEMBERSHIP_STANDBY;
        else if (seat->kind == SEAT_STANDBY && m->voter && m->heard && seat->heard)
            act = MEMBERSHIP_VOTER;
        if (act == MEMBERSHIP_SETTLED)
            continue;
        *out = (struct membership_step){ act, m->id };
        return true;
    }
    return false;
}

struct membership_step membership_next(const struct state *s, node_id self, const struct raft_seat *seats, size_t count)
{
    struct membership_step step = { MEMBERSHIP_SETTLED, 0 };

    if (s->cluster_id != 0 && !next_leaving(s, self, seats, count, false, &step) &&
        !next_joining(s, seats, count, &step))
        (void)next_leaving(s, self, seats, count, true, &step);
    return step;
}
