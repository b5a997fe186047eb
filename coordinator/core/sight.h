/* What one node knows of one server from its probes: which results count, and what they say of the server's lag. Feeds the observer (core/opinion).
 * probe/target makes the looks in coordd, and the simulator makes them in its world; both hand their results in here. */
#ifndef COORD_CORE_SIGHT_H
#define COORD_CORE_SIGHT_H

#include "core/state.h"

#define PROBE_DETAIL_MAX 240  /* an HTTP error names its cause only after the URL and the address */
#define SIGHT_RESOLVE_MS 2000 /* for the address of a server's name; then the last known one is used */
#define SIGHT_NO_WAL_US (10 * INT64_C(1000000)) /* as long as a receiver may be silent (probe/postgres_answer.c) */

enum probe_outcome {
    PROBE_OK,     /* the target gave a healthy answer */
    PROBE_FAILED, /* no healthy answer, or none in time */
    PROBE_NEUTRAL /* nothing was learned about the target: our own fault or a look that does not apply now */
};

/* The settings that a standby must share with its primary, and that PostgreSQL does not compare by itself. */
struct postgres_setup {
    char libraries[256]; /* shared_preload_libraries; "": none, or not known */
    bool archives;       /* archive_mode is not off */
    bool logical;        /* wal_level */
};

/* What a look at PostgreSQL saw beside its outcome. */
struct postgres_view {
    /* Of a read that was PROBE_OK: */
    bool in_recovery;
    uint64_t current_lsn;       /* a primary's; else 0 */
    uint64_t held_lsn;          /* where the writes end at a primary that has had no lease since its start; else 0 */
    uint64_t received_lsn;      /* a standby's; 0: none */
    uint64_t replayed_lsn;      /* 0: none, or the replay is delayed on purpose */
    uint64_t streamed_lsn;      /* the end of a record that came by the stream, not from an archive; 0: not known */
    uint32_t received_timeline; /* of the WAL that its receiver asks for; 0: none runs */
    char sender_host[HOST_MAX_BYTES]; /* as primary_conninfo names the server that the receiver is connected to */
    uint16_t sender_port;             /* 0: the sender is not known */
    bool receiver_streaming;
    bool misses_standby;           /* commits wait for synchronous_standby_names, and none of those is connected */
    int64_t canary_own_written_ms; /* when this node wrote its row, by its own wall clock: gives the lag. 0: no row */
    uint64_t system_identifier;
    instance_id instance;    /* as the server's lease_guard shows it; 0: it has none */
    uint32_t timeline;       /* 0 in recovery */
    epoch_t canary_epoch;    /* of the last canary of any node; 0 in recovery, or not asked for */
    uint32_t glass_timeline; /* as in struct opinion */
    struct postgres_setup setup;

    /* Of any look: */
    bool reached;      /* the host took the connection, so the path is good, whatever came of the look */
    bool guard_closed; /* lease_guard refused the canary */
    bool no_canary;    /* the canary table is locked, missing, or closed to our role */
    char sqlstate[6];  /* of the server's error, or "" */
};

struct probe_result {
    enum probe_outcome outcome;
    bool put_off;   /* PROBE_NEUTRAL: the server was there, and this node had no time to log in (probe/login_pace) */
    int64_t rtt_us; /* until the answer, or until the look was given up */
    /* The evidence in one line: "HTTP 200", "connection refused by 192.0.2.1:80". */
    char detail[PROBE_DETAIL_MAX];
    struct postgres_view view; /* zeros for HTTP */
};

/* What was known when a look began. */
struct look_begun {
    enum look look;
    uint64_t looked_index; /* the entry that was applied last */
    epoch_t epoch;
    int64_t wall_ms, begun_us;
};

/* Shared by the sights of one service. */
struct sight_shared {
    site_id primary;
    uint64_t primary_lsn;      /* last seen there; 0: not yet */
    int64_t canary_written_ms; /* our wall clock at the last canary that the primary acknowledged; -1: none */
    int64_t canary_begun_us;   /* when that canary was sent */
    bool primary_read;         /* this node's last read of the primary has succeeded */
};

struct sight {
    struct sight_shared *shared; /* borrowed */
    site_id site;
    struct observer observer;
    bool another;          /* the server holds another database than the service's */
    bool read;             /* the last read has succeeded; otherwise the role is that of an earlier one */
    bool unread;           /* it was tried, and has not succeeded */
    bool met;              /* a read has reached the server, and was not put off */
    bool put_off;          /* none has yet, and the last one only waits for its turn to log in */
    uint64_t received_lsn; /* a standby's, as last seen; 0: none */
    uint64_t replayed_lsn; /* likewise */
    uint64_t streamed_lsn; /* likewise */
    epoch_t follows_epoch; /* the last read found it streaming the WAL of the primary of this epoch; else 0 */
    bool missed_standby;   /* at the last read */
    bool replay_keeps_up;  /* when the standby last received or replayed something, it replayed nearly all */
    int64_t received_us;   /* when the look began that first saw `received_lsn` */
    bool has_risen;        /* the look before that one saw another position */
    uint64_t failed_index[LOOK_COUNT]; /* the lease's renewed_index when the look last failed */
    bool was_away[LOOK_COUNT];         /* at that failure the server was gone, starting or stopping; it did not hang */
    instance_id hung_instance; /* the last life of the lease's server in which a look was let in and failed; 0: none */
};

/* Did the server refuse the canary: through its guard, as read-only, or for lack of transaction ids? */
bool postgres_view_refuses_writes(const struct postgres_view *view);

/* At the start, and whenever the service has another primary. */
void sight_shared_init(struct sight_shared *shared, site_id primary);
void sight_init(struct sight *s, struct sight_shared *shared, site_id site);
/* The service has another primary: forgets the looks that are made only at a primary. */
void sight_primary_changed(struct sight *s);
/* The read was answered by a database that is not the service's. */
bool sight_is_another(const struct service *svc, const struct probe_result *read);
/* Takes the result of a look; `wall_ms` is this node's wall clock now. False: the result does not count, because the look was put off, another database
 * has answered, or the look is made only at a primary and the site is none any more. */
bool sight_take(struct sight *s, const struct service *svc, const struct look_begun *begun,
                const struct probe_result *result, int64_t wall_ms);
/* WAL that the standby has not received; 0 also if it was read later than the primary, and has more by now. */
uint64_t sight_lacks_bytes(const struct sight *s);
/* For how long a standby has received no WAL while its stream still counted as alive. 0 also if this node reaches the primary: its canaries then measure the lag. */
int64_t sight_unnoticed_us(const struct sight *s, int64_t now_us);

#endif
