/* fsm_apply(): command -> new state + outcome. Pure: no clock, no I/O, no randomness, no allocation. Never fails: what cannot be honoured is
 * refused, identically on every node, with a reason. */
#ifndef COORD_CORE_FSM_H
#define COORD_CORE_FSM_H

#include "core/command.h"

/* `index` is the entry's; entries arrive in order. A refused command changes nothing but applied_index and now_ms. */
void fsm_apply(struct state *s, uint64_t index, const struct command *c, struct outcome *outcome);

/* The same for an entry's bytes.
 * INVALID: every node refuses the entry alike, because its bytes are broken or name a version that the cluster has not reached. `err` has the reason.
 * CORRUPT: a newer coordd wrote the entry, and this one is too old to go on. Nothing was applied. */
enum status fsm_apply_entry(struct state *s, uint64_t index, const void *bytes, size_t length_bytes,
                            struct command *scratch, struct outcome *outcome, struct error *err);

/* Whether the service `name` may get the configuration `next` now (NULL: be removed); if not, `o` says why. Applying an entry makes the same check. Call it to
 * check several changes before the first is submitted. */
bool fsm_config_allowed(const struct state *s, const char *name, const struct service_config *next, struct outcome *o);

/* State <-> bytes, versioned, with length and CRC. A snapshot is at most SNAPSHOT_MAX_BYTES. */
#define SNAPSHOT_MAX_BYTES (18u * 1024 * 1024)
enum status snapshot_encode(const struct state *s, void *out, size_t capacity_bytes, size_t *length_bytes);
/* `s` must be all zero, as from calloc. CORRUPT leaves it undefined: decode into a second state and swap. */
enum status snapshot_decode(struct state *s, const void *bytes, size_t length_bytes, struct error *err);

#endif
