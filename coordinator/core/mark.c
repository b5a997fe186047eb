#include "core/mark.h"

static bool same_life(const struct mark *mark, instance_id instance)
{
    return instance != 0 && mark->instance == instance;
}

enum obstacle mark_objection(const struct mark *mark, const struct holding *has, instance_id instance)
{
    if (mark->system == 0)
        return OBSTACLE_NONE;
    if (has->system != mark->system)
        return OBSTACLE_DATABASE;
    if (same_life(mark, instance))
        return OBSTACLE_NONE;
    if (has->lsn < mark->target_lsn) /* an older copy was put in the place of the standby that was chosen */
        return OBSTACLE_LACKS;
    if (mark->lsn == 0) /* a promotion is under way: the lease is granted before pg_promote */
        return has->in_recovery || has->timeline >= mark->timeline ? OBSTACLE_NONE : OBSTACLE_LACKS;
    /* A server on another timeline has branched off at an unknown point, so its position cannot be compared. */
    return has->timeline == mark->timeline && has->lsn >= mark->lsn ? OBSTACLE_NONE : OBSTACLE_LACKS;
}

bool mark_branched(const struct mark *mark, uint32_t timeline)
{
    return mark->lsn != 0 && timeline > mark->timeline;
}

bool mark_has_left(const struct mark *mark, uint32_t timeline)
{
    return timeline != 0 && timeline < (mark->lsn != 0 ? mark->timeline : mark->newest_timeline);
}

static uint32_t greater(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

void mark_follow(struct mark *mark, const struct holding *has, instance_id instance)
{
    bool late = same_life(mark, instance) && has->lsn < mark->lsn;
    uint32_t newest = has->system == mark->system ? greater(mark->newest_timeline, has->timeline) : has->timeline;
    enum obstacle objection = mark_objection(mark, has, instance);

    if (objection == OBSTACLE_LACKS && has->in_recovery) { /* only the end of recovery tells a crash from a restore */
        mark->newest_timeline = newest;
        return;
    }
    if (objection != OBSTACLE_NONE) /* the service is not enforced: accept the loss */
        *mark = (struct mark){ .system = has->system, .timeline = has->timeline };
    if (has->in_recovery)
        mark->instance = instance; /* it holds everything, also when it ends recovery on a new timeline */
    else if (!late)
        *mark = (struct mark){ .system = has->system,
                               .timeline = has->timeline,
                               .lsn = has->lsn,
                               .target_lsn =
                                   mark->lsn != 0 && has->timeline == mark->timeline ? mark->target_lsn : has->lsn,
                               .instance = instance };
    mark->newest_timeline = newest;
}

void mark_seen(struct mark *mark, uint32_t timeline)
{
    mark->newest_timeline = greater(mark->newest_timeline, timeline);
}

void mark_promoted(struct mark *mark, uint32_t timeline, uint64_t replayed_lsn)
{
    *mark = (struct mark){ .system = mark->system,
                           .timeline = timeline,
                           .target_lsn = replayed_lsn,
                           .newest_timeline = greater(mark->newest_timeline, timeline) + 1 };
}

void mark_leave_abandoned(const struct mark *mark, struct abandoned *kept)
{
    if (mark->newest_timeline <= mark->timeline)
        return;
    for (unsigned i = ABANDONED_MAX - 1; i > 0; i--) {
        kept->system[i] = kept->system[i - 1];
        kept->newest_timeline[i] = kept->newest_timeline[i - 1];
    }
    kept->system[0] = mark->system;
    kept->newest_timeline[0] = mark->newest_timeline;
}

void mark_see_abandoned(struct mark *mark, const struct abandoned *kept)
{
    for (unsigned i = 0; i < ABANDONED_MAX; i++)
        if (kept->system[i] == mark->system)
            mark_seen(mark, kept->newest_timeline[i]);
}
