/* The mark is the WAL position up to which a service is known to have acknowledged writes, and the database that it belongs to. Decides whether a server that has
 * just started may be the primary. It may not if it is another database, last night's copy, or has left recovery by itself. Positions are ends of records. */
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
    uint64_t lsn; /* replayed up to here; out of recovery it is flushed, and moves only after commits */
};

struct mark {
    uint64_t system; /* 0: no server has led yet */
    uint32_t timeline;
    /* The highest timeline that was assigned or seen. Each PROMOTE assigns a higher one, so that pg_rewind and streaming can tell apart two standbys that were
     * promoted one after the other from the same position. */
    uint32_t newest_timeline;
    uint64_t lsn; /* 0: a standby was promoted, and has not yet reported where its timeline begins */
    /* While `lsn` is 0: how far that standby had replayed when it was chosen. Then the first position that was reported on this timeline. */
    uint64_t target_lsn;
    instance_id instance; /* a server life that holds everything up to the mark */
};

/* OBSTACLE_NONE, OBSTACLE_DATABASE or OBSTACLE_LACKS. */
enum obstacle mark_objection(const struct mark *mark, const struct holding *has, instance_id instance);
/* A standby on this timeline has left the primary's history: somebody promoted it by hand, or it follows a primary that was given up. */
bool mark_branched(const struct mark *mark, uint32_t timeline);
/* The primary has left this timeline, or is about to. False for 0. */
bool mark_has_left(const struct mark *mark, uint32_t timeline);
/* This server is the primary: moves the mark to what it holds. */
void mark_follow(struct mark *mark, const struct holding *has, instance_id instance);
/* Notes that some server of the service is on this timeline. */
void mark_seen(struct mark *mark, uint32_t timeline);
/* A standby on `timeline`, which has replayed up to `replayed_lsn`, is promoted. What it lacks is given up, and newest_timeline becomes the number of its new timeline. */
void mark_promoted(struct mark *mark, uint32_t timeline, uint64_t replayed_lsn);

#define ABANDONED_MAX 8

/* The timelines that the last removed services had given up. Such a service may be added again, and must not reuse the numbers. */
struct abandoned {
    uint64_t system[ABANDONED_MAX];
    uint32_t newest_timeline[ABANDONED_MAX];
};

/* Call when the service is removed. */
void mark_leave_abandoned(const struct mark *mark, struct abandoned *kept);
/* Call before mark_promoted(). */
void mark_see_abandoned(struct mark *mark, const struct abandoned *kept);

#endif
