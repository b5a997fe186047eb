/* A holder over the fixture's cluster, on the test's own clock; what it does is written down instead of done. */
#ifndef COORD_TESTS_HOLDER_FIXTURE_H
#define COORD_TESTS_HOLDER_FIXTURE_H

#include "core_fixture.h"

#include "node/holder.h"

#define EFFECTS_MAX 64
#define FIRST_TOKEN UINT64_C(1000)

enum effect_kind { ASKED, OPENED, BYPASSED, CLOSED, SILENT, SUBMITTED, INQUIRED, PROMISE, ORDERED };

struct effect {
    enum effect_kind kind;
    uint64_t token;
    instance_id instance;
    epoch_t epoch;
    int64_t t0_us;
    uint32_t hold_ms;
    bool on;
    enum command_kind command;
    struct command_renew renew;
    struct command_grant grant;
    uint64_t order;
    site_id partner;
    node_id to;
    struct promise_ask ask;
};

extern struct holder holder;
extern struct effect effects[EFFECTS_MAX];
extern unsigned effect_count;
extern int64_t now_us;
extern struct holder_guard guard; /* what the guard answers */

int holder_setup(void **state);  /* for cmocka: core_setup() and the holder at node A, which acts */
void holder_begin(node_id self); /* another life, or another node's; the effects so far are kept */
/* The last effect of a kind, or NULL. */
struct effect *holder_last(enum effect_kind kind);
unsigned holder_count(enum effect_kind kind);
/* One transmission up to its submission; its token. */
uint64_t holder_transmit(struct core *k);
/* The log answers the last inquiry, and a transmission follows. */
void holder_hears_the_log(struct core *k);
/* The guard is asked once and gives this answer (NULL: none); the obstacle that the holder then reports. */
enum obstacle holder_answered(struct core *k, const struct holder_guard *answer);
epoch_t holder_epoch(struct core *k);

#endif
