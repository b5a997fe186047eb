/* A hash chain over ended operations: each is summed up in a text that begins with the SHA-256 of the previous text. Every node computes the same chain, so
 * reports from different nodes and years can be compared. To change the text is to change the rules of the replicated state (core/version.h). */
#ifndef COORD_CORE_CHAIN_H
#define COORD_CORE_CHAIN_H

#include "core/state.h"

#define CHAIN_TEXT_MAX_BYTES (1024 + RUNS_MAX * (PHRASE_MAX_BYTES + 256))

/* The text, in ASCII, of the incident with this number (counted from 1). The incident must still be kept. */
void chain_text(const struct state *s, uint32_t number, char out[CHAIN_TEXT_MAX_BYTES]);
/* Keeps the operation among the incidents, as the chain's next link. */
void chain_add(struct state *s, const struct operation *op);

#endif
