/* Structs whose every byte is 1, made valid: a field that a codec forgot comes back as 0. So does padding; how much of it each struct has is
 * counted here by hand, so that a field which is added to a struct alone makes the tests fail. */
#ifndef COORD_TESTS_CODEC_FULL_H
#define COORD_TESTS_CODEC_FULL_H

#include "core/command.h"
#include "core/gates.h"
#include "core/membership.h"

#include <string.h>

#define PADDING_MEMBER 2
#define PADDING_OPINION 3
#define PADDING_ENFORCEMENT (7 + 3 + 7 + 4)
#define PADDING_POSITION 10
#define PADDING_LEASE (3 + 4 + PADDING_ENFORCEMENT + 6)
#define PADDING_RUN (2 + 4 + PADDING_POSITION)
#define PADDING_OPERATION (5 + 3 + RUNS_MAX * PADDING_RUN)
#define PADDING_SITE_CONFIG (1 + 3)
#define PADDING_TAKEOVER (3 + 3)
#define PADDING_RUNBOOK 3
#define PADDING_NOTIFY 3
#define PADDING_OUTAGE 5
#define PADDING_CONFIG                                                                                                 \
    (6 + 3 + 3 + 3 + 3 + NOTIFY_MAX * PADDING_NOTIFY + (TAKEOVER_MAX + RUNBOOK_STEPS_MAX) * PADDING_TAKEOVER +         \
     RUNBOOKS_MAX * PADDING_RUNBOOK + SITES_MAX * PADDING_SITE_CONFIG)
#define PADDING_DRILL (2 * (2 + 3) + 6) /* both, and the schedule */
#define PADDING_SERVICE                                                                                                \
    (7 + 4 + 7 + 2 + (1 + NODES_MAX * PADDING_OPINION) * SITES_MAX + PADDING_DRILL + PADDING_OUTAGE + PADDING_CONFIG + \
     PADDING_LEASE + PADDING_OPERATION)
#define PADDING_EVENT 2
#define PADDING_STATE                                                                                                  \
    (7 + NODES_MAX * PADDING_MEMBER + SERVICES_MAX * PADDING_SERVICE + INCIDENTS_MAX * PADDING_OPERATION +             \
     EVENTS_MAX * PADDING_EVENT)

/* A text of full length. Its bytes are letters: a command holds no control characters. */
#define END(text) (memset((text), 'x', sizeof(text) - 1), (text)[sizeof(text) - 1] = '\0')
#define GATES_ALL ((UINT32_C(1) << GATE_COUNT) - 1)
#define KINDS_ALL ((uint8_t)((1u << EVIDENCE_KIND_COUNT) - 1))

void full_member(struct member *m, node_id id);
void full_config(struct service_config *c);
void full_opinion(struct opinion *o);
void full_state(struct state *s);

/* How many bytes did not come back; fails the test when one came back as another. */
size_t bytes_lost(const void *sent, const void *received, size_t length_bytes);

#endif
