/* Is lease_guard among the libraries that a data directory's server would preload at its next start? Asked of PostgreSQL itself
 * (`postgres -C`), since the setting may come from several files. The next start is taken to have the command line of the last. */
#ifndef COORD_FENCING_PRELOAD_H
#define COORD_FENCING_PRELOAD_H

#include <stdbool.h>
#include <uv.h>

#include "base/status.h"
#include "io/child.h"

typedef void (*preload_cb)(void *ctx, bool preloaded, const struct error *err);

struct preload; /* frees itself after `done` */

/* Copies its arguments, except the path in `child`. Valid until `done` returns. Never NULL. */
struct preload *preload_begin(uv_loop_t *loop, const struct child_config *child, const char *bin_dir,
                              const char *data_dir, uint32_t timeout_ms, preload_cb done, void *ctx);
void preload_cancel(struct preload *p);

/* Does a list such as "a, '$libdir/lease_guard'" name lease_guard, with any directory and with or without ".so"? */
bool preload_list_has_guard(const char *list);

#endif
