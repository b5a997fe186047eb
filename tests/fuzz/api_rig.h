/* The local API over the real state machine. */
#ifndef COORD_TESTS_FUZZ_API_RIG_H
#define COORD_TESTS_FUZZ_API_RIG_H

#include "core/state.h"
#include "io/http_call.h"

/* Once. The API reads `s` from now on, and what it submits is applied to `s`. */
void api_rig_open(struct state *s);
/* The state has the node that is asked and its leader. Only then can a request submit a command. */
bool api_rig_has_its_nodes(void);
/* `line` is method and target. Asserts that an answer is JSON if it says so, that what the request submits can be written to the log and read from it,
 * and that the state's invariants hold after that. If `answer` is not NULL, there must be one; free() its body. */
void api_rig_ask(const char *line, const uint8_t *body, size_t body_bytes, struct http_call_answer *answer);

#endif
