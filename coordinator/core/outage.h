/* An outage, as people are told of it: from the loss of the primary until a primary serves and every step of the move has ended. Decides which message is due for
 * which receiver; action/notifier sends it. No rule about leases or promotions reads any of this. */
#ifndef COORD_CORE_OUTAGE_H
#define COORD_CORE_OUTAGE_H

#include "core/operation.h"

struct service;
struct state;

#define OUTAGE_STALE_MS 86400000 /* the closing message is dropped if it cannot be sent for this long */

enum notice { NOTICE_NONE, NOTICE_BEGAN, NOTICE_UPDATE, NOTICE_RESOLVED, NOTICE_COUNT };

/* The last message that a receiver has taken. */
struct told {
    uint64_t outage;
    uint64_t question; /* outage_question() when it was written */
    int64_t at_ms;
    uint32_t count; /* messages sent to this receiver so far */
    enum notice notice;
};

struct outage {
    uint64_t id; /* the entry with which it began; 0: there was none yet */
    int64_t began_ms, ended_ms;
    int64_t unusable_ms;            /* since when clients cannot use the primary, accused or not; 0: they can */
    uint64_t began_lsn;             /* the mark when it began */
    struct told told[NOTIFY_MAX];   /* by the receiver's place in config.notify */
    uint32_t untold_ms[NOTIFY_MAX]; /* likewise: the sum of the outages just before, which were too short for it */
    site_id site;                   /* that was lost */
    bool lasts;
    bool step_skipped; /* since it began: then only the probes can tell whether the application runs */
};

/* What may stand in braces in a receiver's texts. */
enum outage_word {
    WORD_SERVICE,
    WORD_SITE,
    WORD_SINCE,
    WORD_TIME,
    WORD_DURATION,
    WORD_CAUSE,
    WORD_ETA,
    WORD_NEXT_UPDATE,
    WORD_STATUS,
    WORD_COUNT
};
extern const char *const outage_words[WORD_COUNT + 1]; /* NULL at the end */

/* After each entry: an outage begins, or ends. */
void outage_follow(const struct state *s, struct service *svc, uint64_t index);
/* Clients have not been able to use the primary for longer than a restart takes. */
bool outage_is_long_unusable(const struct outage *outage, int64_t now_ms);
/* That, and no outage lasts yet: the next entry, whatever it says, begins one. */
bool outage_waits_for_entry(const struct outage *outage, int64_t now_ms);
/* An outage lasts, and the present primary has failed or cannot be used. The outage may have begun with the loss of another site. */
bool outage_is_of_primary(const struct service *svc, int64_t now_ms);
/* The move by hand whose steps at the new primary were still open when the last outage began; NULL: it began otherwise, or the move is forgotten. */
const struct operation *outage_stuck_move(const struct state *s, const struct service *svc);
/* A bit for each run of the operation that clients wait for. The checkpoint and the steps at other sites count only if such a run comes after them. */
uint32_t outage_open_runs(const struct service *svc);
/* Before `next` replaces the service's configuration: each receiver keeps what it was told, and a new one hears of no outage that is over. */
void outage_configure(struct service *svc, const struct service_config *next, int64_t now_ms);
/* Identifies what the operation needs from a person now: an approval, a fence, or a step. 0: nothing. */
uint64_t outage_question(const struct service *svc);
enum notice outage_due(const struct service *svc, unsigned receiver, int64_t now_ms);

#endif
