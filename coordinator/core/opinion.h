/* One observer's view of one site of one service: looks (single probe results) become an opinion by rise and fall, never from one
 * sample. Decides the opinion; core/verdict decides whether many opinions mean "down", and probe/ makes the looks. */
#ifndef COORD_CORE_OPINION_H
#define COORD_CORE_OPINION_H

#include "base/words.h"
#include "core/obstacle.h"
#include "core/policy.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Kinds of evidence; several looks of one kind count once. KIND_NODE comes from beats, not from probes: every coordd of the site is silent, or the one that holds
 * the lease is. */
#define EVIDENCE_KIND_LIST(X)                                                                                          \
    X(KIND_DATABASE, "database")                                                                                       \
    X(KIND_APPLICATION, "application")                                                                                 \
    X(KIND_PATH, "path")                                                                                               \
    X(KIND_NODE, "node")
#define OPINION_LIST(X)                                                                                                \
    X(OPINION_UNKNOWN, "unknown")                                                                                      \
    X(OPINION_UP, "up")                                                                                                \
    X(OPINION_GRAY, "gray")     /* connects, but does not write */                                                     \
    X(OPINION_FAILED, "failed") /* new clients get no answer from it */
#define LOOK_LIST(X)                                                                                                   \
    X(LOOK_READ_FRESH, "read_fresh")           /* SELECT on a new connection */                                        \
    X(LOOK_READ_PERSISTENT, "read_persistent") /* SELECT on a kept connection */                                       \
    X(LOOK_CANARY, "canary")                   /* our one-row write; only where the primary should be */               \
    X(LOOK_HTTP, "http")                                                                                               \
    X(LOOK_TCP, "tcp") /* the host accepts a connection; known from the fresh read, not probed apart */
#define ROLE_LIST(X)                                                                                                   \
    X(ROLE_UNKNOWN, "unknown")                                                                                         \
    X(ROLE_PRIMARY, "primary") /* not in recovery; says nothing about the right to be primary */                       \
    X(ROLE_STANDBY, "standby")
enum evidence_kind { EVIDENCE_KIND_LIST(ENUM_NAME) EVIDENCE_KIND_COUNT };
enum opinion_word { OPINION_LIST(ENUM_NAME) OPINION_WORD_COUNT };
enum look { LOOK_LIST(ENUM_NAME) LOOK_COUNT };
enum role { ROLE_LIST(ENUM_NAME) ROLE_COUNT };
/* What becomes of the observer's writes. */
enum canary {
    CANARY_UNKNOWN,
    CANARY_WRITTEN,
    CANARY_REFUSED,
    CANARY_ONLY, /* they are written, but the clients' commits wait for an absent standby that the log does not miss */
    CANARY_COUNT
};

static inline bool evidence_has(uint8_t kinds, unsigned kind)
{
    return (((unsigned)kinds >> kind) & 1u) != 0;
}
/* "database, path"; "" for none. */
void evidence_text(uint8_t kinds, char *out, size_t capacity_bytes);
const char *evidence_kind_word(enum evidence_kind kind);
const char *opinion_word(enum opinion_word word);
const char *look_word(enum look look);
const char *role_word(enum role role);

/* What enters the log when it changes. */
struct opinion {
    enum opinion_word word;
    enum role role;
    uint8_t kinds_failed; /* bit per evidence_kind */
    uint8_t kinds_up;
    /* A standby that, by this observer's own canary, lagged no more than the policy allows when it was last measured. This outlasts a failure of the server,
     * since nothing can be measured once the primary is dead. standby_ready() has the whole answer. */
    bool ready;
    bool missed;            /* for people: it is not ready by the count of the node beside it (node/node_missed.c) */
    bool streaming;         /* its WAL receiver is connected, and something arrived lately */
    enum canary canary;     /* a refusal is no evidence of a failure, but people are told of it (core/outage) */
    enum obstacle obstacle; /* only the node beside the server knows it */
    /* The last read found it out of recovery on this timeline, under broken glass or without lease_guard; else 0. */
    uint32_t glass_timeline;
    /* Its timeline, if that is later than the mark's; else 0. Nodes at other sites tell it only together with later_epoch. */
    uint32_t later_timeline;
    /* The last read found it out of recovery, with a canary of this epoch, which is later than the lease's; else 0. */
    epoch_t later_epoch;
};

bool opinion_equal(const struct opinion *a, const struct opinion *b);
bool opinion_fails(const struct opinion *o); /* failed or gray */
/* The server answers, and is out of recovery. Its guard may be closed. */
bool opinion_runs_as_primary(const struct opinion *o);
/* The node gets no answer on a new connection, whatever its open sessions do. */
bool opinion_shut_out(const struct opinion *o);

enum look_outcome {
    LOOK_NEUTRAL, /* says nothing: not made, or a guard that is closed refused the canary */
    LOOK_OK,
    LOOK_FAILED
};

struct damper {           /* rise/fall hysteresis over one kind of look */
    uint8_t oks, fails;   /* in a row */
    enum look_outcome is; /* LOOK_NEUTRAL until the first rise or fall */
};

/* One observer's memory of one (service, site). */
struct observer {
    struct damper looks[LOOK_COUNT];
    struct damper readiness;
    struct damper refusal; /* LOOK_FAILED: canaries are refused */
    bool acknowledged;     /* the last canary that was answered, and not refused */
    enum role role;
    bool streaming;
    uint32_t glass_timeline, later_timeline;
    epoch_t later_epoch;
    bool misses_standby; /* see CANARY_ONLY */
    /* Canary lag, measured by one node that both writes and reads. The values freeze when the primary dies, on purpose: what counts is whether the standby was
     * ready before. -1: not yet measured. */
    int64_t canary_written_ms; /* display time of our last canary that the primary acknowledged */
    int64_t canary_seen_ms;    /* display time that our canary row carries as seen on this standby */
};

/* What one read of a server found. */
struct server_read {
    enum role role;
    bool streaming;
    int64_t canary_seen_ms;     /* the stamp of this node's canary there; -1: none */
    int64_t primary_written_ms; /* the stamp of this node's last canary that the primary acknowledged; -1: none */
    uint64_t lacks_bytes;       /* WAL that a promotion of this server would count against max_lag */
    bool lacks_old_wal;         /* standby_lacks_old_wal() */
    bool holds_all;             /* it has replayed every acknowledged write, or nearly: the canary's age says nothing */
};

void observer_init(struct observer *o);
/* Feeds in one look. Kinds of look that are not made at this site stay neutral. */
void observer_look(struct observer *o, enum look look, enum look_outcome outcome, const struct timing *t);
/* The server has answered a canary. CANARY_UNKNOWN: with an error that is no refusal to write, such as a wrong password. */
void observer_canary(struct observer *o, enum canary answer, const struct timing *t);
void observer_read(struct observer *o, const struct server_read *read, const struct service_config *config);
/* The looks of this kind are no longer made here (the primary moved), or are out of date: forget them. */
void observer_forget(struct observer *o, enum look look);
struct opinion observer_opinion(const struct observer *o);
/* This observer has measured the lag at least once. Until then its `ready` means nothing, and the value in the log stays. */
static inline bool observer_measured(const struct observer *o)
{
    return o->readiness.is != LOOK_NEUTRAL;
}

#endif
