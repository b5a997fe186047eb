/* When drills are due, and what the last check found. The cluster starts checks and isolated drills by itself. A drill that clients notice starts by itself only
 * if the configuration names an hour of the week; otherwise an alarm reminds an operator. */
#ifndef COORD_CORE_SCHEDULE_H
#define COORD_CORE_SCHEDULE_H

#include "core/drill.h"
#include "core/phrase.h"

#define SCHEDULE_CHECK DRILL_MODE_COUNT /* the rows of a schedule: the modes, and then the check */
#define SCHEDULE_ROWS (SCHEDULE_CHECK + 1)
#define SCHEDULE_DAY_MS INT64_C(86400000)
#define SCHEDULE_QUIET_MS INT64_C(900000) /* no scheduled drill or check starts this soon after an operation */
#define FINDINGS_KEPT 9                   /* more do not lower the score */

struct schedule {
    int64_t since_ms[SCHEDULE_ROWS]; /* since when the row has a period; 0: it has none */
    /* When the cluster could first have begun the move at its present period and hour; 0: not yet. */
    int64_t planned_ms[SCHEDULE_ROWS];
    int64_t alarmed_ms;   /* of the last alarm about what is overdue */
    int64_t failover_ms;  /* of the last promotion after a real failure; `resume` leaves it. 0: none */
    int64_t checked_ms;   /* when the last check came to its end; 0: none has */
    int64_t low_since_ms; /* since when the score is below the threshold; 0: it is not */
    uint8_t finding_count;
    uint8_t scored_count; /* without a finding at the primary's host, which is no reason to stay there */
    struct phrase findings[FINDINGS_KEPT]; /* the first ones */
};

struct schedule_row {
    const char *mode;
    enum period period;
    bool automatic;          /* the cluster will begin it; false once a move has missed its hour */
    int64_t last_ms, due_ms; /* 0: never */
    bool overdue;            /* an automatic drill gets one more day */
};

struct schedule_row schedule_row(const struct service *svc, unsigned row, int64_t now_ms);
/* The score of a check, out of 100, for findings that do not block a failover. */
unsigned schedule_score(size_t finding_count);
/* The last check keeps a failover from starting by itself. */
bool schedule_disarms(const struct service *svc);
/* It is the hour of a scheduled move. A check that begins now also asks whether the service could come home. */
bool schedule_move_is_due(const struct service *svc, int64_t now_ms);
/* The mode or a step asks for an approval, so the cluster begins no planned move by itself. */
bool schedule_moves_need_person(const struct service_config *config);

/* For the leader, like drill_ends and drill_next. `time_is_utc`: `now_ms` agrees with the wall clocks. Otherwise a move would miss the hour that people expect. */
bool schedule_ends(const struct state *s, service_id service, struct command *out);
bool schedule_next(const struct state *s, service_id service, int64_t now_ms, bool time_is_utc, struct command *out);

/* For the state machine: before `next` replaces the service's configuration, after each entry, and when the operation of a check has ended. */
void schedule_configure(struct service *svc, const struct drills_config *next);
void schedule_follow(struct state *s, service_id service);
void schedule_check_ended(struct state *s, struct service *svc);

#endif
