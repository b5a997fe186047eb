/* The mark: the end of what a service is known to have acknowledged, and in which database. Decides whether a server may lead that begins a new life:
 * another database, a copy of last night, or one that has left recovery by itself may not. Positions are ends of records. */
#ifndef COORD_CORE_MARK_H
#define COORD_CORE_MARK_H

#include "base/ids.h"
#include "core/obstacle.h"

#include <stdbool.h>
#include <stdint.h>

/* What a server holds, as its lease_guard says. */
struct holding {
    uint64_t system; /* its system identifier; 0: not known */
    uint32_t timeline;
    bool in_recovery;
    uint64_t lsn; /* replayed up to here; once it has let commits pass, the newest end that is flushed */
};

struct mark {
    uint64_t system; /* 0: no server has led yet */
    uint32_t timeline;
    /* The greatest number that was given away or seen. Each PROMOTE gives a greater one: of two standbys that are promoted one after the other from the
     * same position, pg_rewind and streaming can then tell that they are two. */
    uint32_t newest_timeline;
    uint64_t lsn;         /* 0: one was promoted, and has not said yet where its timeline begins */
    instance_id instance; /* a life of a server that holds all that */
};

/* OBSTACLE_NONE, OBSTACLE_DATABASE or OBSTACLE_LACKS. */
enum obstacle mark_objection(const struct mark *mark, const struct holding *has, instance_id instance);
/* A standby on this timeline has left the primary's history: somebody has promoted it by hand, or it follows one that was given up. */
bool mark_branched(const struct mark *mark, uint32_t timeline);
/* This server leads: what it has acknowledged counts. */
void mark_follow(struct mark *mark, const struct holding *has, instance_id instance);
/* Some server of the service is on this timeline, whoever has begun it. */
void mark_seen(struct mark *mark, uint32_t timeline);
/* A standby that had come to `timeline` is promoted: what it lacks is given up, and a new timeline begins, with the number that is now the newest. */
void mark_promoted(struct mark *mark, uint32_t timeline);

#endif
