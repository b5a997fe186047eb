/* What happened: a bounded, replicated ring of events. An event holds values, and becomes a sentence only when it is read (core/sentences.h). Decides nothing. */
#ifndef COORD_CORE_EVENT_H
#define COORD_CORE_EVENT_H

#include "base/ids.h"
#include "base/words.h"
#include "core/phrase.h"

#include <stdint.h>

#define EVENTS_MAX 1024
#define EVENT_FACTS_MAX_BYTES 384 /* holds three names, who gave an order, and the whole reason */

#define EVENT_KIND_LIST(X)                                                                                             \
    X(EVENT_CLUSTER, "cluster")                                                                                        \
    X(EVENT_CONFIG, "config")                                                                                          \
    X(EVENT_SERVICE, "service") /* armed, paused, resumed */                                                           \
    X(EVENT_NODE, "node")       /* heard, silent */                                                                    \
    X(EVENT_OPINION, "opinion")                                                                                        \
    X(EVENT_VERDICT, "verdict")                                                                                        \
    X(EVENT_LEASE, "lease")                                                                                            \
    X(EVENT_CERTIFICATE, "certificate")                                                                                \
    X(EVENT_GATE, "gate")                                                                                              \
    X(EVENT_OPERATION, "operation")                                                                                    \
    X(EVENT_STEP, "step")                                                                                              \
    X(EVENT_PROMOTE, "promote") /* the point of no return */                                                           \
    X(EVENT_SHADOW, "shadow")   /* mode shadow: what would have been done now */                                       \
    X(EVENT_ALARM, "alarm")     /* somebody must act */
enum event_kind { EVENT_KIND_LIST(ENUM_NAME) EVENT_KIND_COUNT };
enum fact { FACT_LIST(ENUM_NAME) FACT_COUNT };

struct event {
    uint64_t number; /* rises by one; 0: free slot */
    uint64_t index;  /* log entry */
    int64_t at_ms;
    enum fact fact;
    service_id service;                /* SERVICE_NONE */
    site_id site;                      /* SITE_NONE */
    operation_id operation;            /* 0 */
    char facts[EVENT_FACTS_MAX_BYTES]; /* the service's name and the others, with tabs between them */
};

struct event_ring {
    uint64_t last_number;
    struct event slots[EVENTS_MAX]; /* event n at n % EVENTS_MAX */
};

struct state;
const char *event_kind_word(enum event_kind kind);
enum event_kind event_kind(const struct event *e);
const char *event_fact_word(const struct event *e);
/* Takes index and time from the entry that is being applied. `format` has the facts in the sentence's order, with tabs between them. */
void event_add(struct state *s, enum fact fact, service_id service, site_id site, operation_id operation,
               const char *format, ...) __attribute__((format(printf, 6, 7)));
/* The event's sentence. For `each` (may be NULL) see struct sentence_frame. */
struct sentence event_say(const struct state *s, const struct event *e, sentence_each each, void *ctx);
/* Who has last removed the service `removed`; with NULL, who has last changed any service. "somebody" if that event is not kept. */
struct sentence event_last_configurer(const struct state *s, const char *removed);
/* Event `number`, or NULL when it is not kept (any more). */
const struct event *event_get(const struct state *s, uint64_t number);

#endif
