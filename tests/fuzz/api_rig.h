/* The local API over the real state machine. */
#ifndef COORD_TESTS_FUZZ_API_RIG_H
#define COORD_TESTS_FUZZ_API_RIG_H

#include "core/state.h"

/* Once. The API reads `s` from now on, and what it submits is applied to `s`. */
void api_rig_open(struct state *s);
/* `line` is method and target. Asserts that the request is answered, in JSON where the answer says so; that what it submits can be written to the log and
 * read from it; and that the state's invariants hold after that. */
void api_rig_ask(const char *line, const uint8_t *body, size_t body_bytes);

#endif
