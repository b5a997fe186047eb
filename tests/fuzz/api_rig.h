/* The local API over the real state machine. */
#ifndef COORD_TESTS_FUZZ_API_RIG_H
#define COORD_TESTS_FUZZ_API_RIG_H

#include "core/state.h"
#include "io/http_call.h"

/* Once. The API reads `s` from now on, and what it submits is applied to `s`. */
void api_rig_open(struct state *s);
/* The state has the node that is asked and its leader. Only then can a request submit a command. */
bool api_rig_has_its_nodes(void);
/* `line` is method and target. Asserts that the request is answered, in JSON where the answer says so; that what it submits can be written to the log and
 * read from it; and that the state's invariants hold after that. `answer` may be NULL; else it gives a body. */
void api_rig_ask(const char *line, const uint8_t *body, size_t body_bytes, struct http_call_answer *answer);

#endif
