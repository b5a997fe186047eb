/* A probe looks at one thing and reports what it saw. core/opinion decides whether that means "down", and the prober decides when to look.
 * Several looks of one probe may be in flight at once: a hanging look does not delay the next. */
#ifndef COORD_PROBE_PROBE_H
#define COORD_PROBE_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/ids.h"

#define PROBE_DETAIL_MAX 120

enum probe_outcome {
    PROBE_OK,     /* the target gave a healthy answer */
    PROBE_FAILED, /* no healthy answer, or none in time */
    PROBE_NEUTRAL /* nothing was learned about the target: our own fault or a look that does not apply now */
};

/* What a look at PostgreSQL saw beside its outcome. */
struct postgres_view {
    /* Of a read that was PROBE_OK: */
    bool in_recovery;
    uint64_t current_lsn;  /* a primary's; else 0 */
    uint64_t received_lsn; /* a standby's; 0: none */
    bool receiver_streaming;
    int64_t canary_own_written_ms; /* when this node wrote its row, by its own wall clock: gives the lag. 0: no row */
    uint64_t system_identifier;

    /* Of any look: */
    bool reached;      /* the host took the connection, so the path is good, whatever came of the look */
    bool guard_closed; /* lease_guard refused the canary */
    bool no_canary;    /* the canary table is missing, or closed to our role */
    char sqlstate[6];  /* of the server's error, or "" */
};

struct probe_result {
    enum probe_outcome outcome;
    int64_t rtt_us; /* until the answer, or until the look was given up */
    /* The evidence in one line: "HTTP 200", "connection refused by 192.0.2.1:80". */
    char detail[PROBE_DETAIL_MAX];
    struct postgres_view view; /* zeros for HTTP */
};

/* `result` lives until the callback returns. NULL: the probe was closed before the look came to an outcome. */
typedef void (*probe_cb)(void *ctx, const struct probe_result *result);

/* The first member of each kind's own struct. */
struct probe {
    /* `done` fires exactly once, later, at most `timeout_ms` from now. Only a canary uses `epoch`: it writes it into its row. */
    void (*begin)(struct probe *probe, uint32_t timeout_ms, epoch_t epoch, probe_cb done, void *ctx);
    /* Ends the looks in flight, whose `done` fires first. Then `closed` fires once, and the probe is gone. Both come later, except that
     * `closed` may fire before this returns when no look is in flight. */
    void (*close)(struct probe *probe, void (*closed)(void *ctx), void *ctx);
};

#endif
