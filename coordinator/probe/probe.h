/* A probe looks at one thing and reports what it saw. core/sight decides whether that means "down", and the prober decides when to look.
 * Several looks of one probe may be in flight at once: a hanging look does not delay the next. */
#ifndef COORD_PROBE_PROBE_H
#define COORD_PROBE_PROBE_H

#include "core/sight.h"

/* `result` lives until the callback returns. NULL: the probe was closed before the look came to an outcome. */
typedef void (*probe_cb)(void *ctx, const struct probe_result *result);

/* The first member of each kind's own struct. */
struct probe {
    /* `done` fires exactly once, later, at most `timeout_ms` from now. A canary writes `epoch` into its row.
     * A read asks for the epoch of the last canary, unless `epoch` is 0. */
    void (*begin)(struct probe *probe, uint32_t timeout_ms, epoch_t epoch, probe_cb done, void *ctx);
    /* Ends the looks in flight, whose `done` fires first. Then `closed` fires once, and the probe is gone. Both come later, except that
     * `closed` may fire before this returns when no look is in flight. */
    void (*close)(struct probe *probe, void (*closed)(void *ctx), void *ctx);
};

#endif
