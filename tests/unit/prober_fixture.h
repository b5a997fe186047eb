/* A prober over probes of our own, for the tests of probe/prober and probe/target: one service at two sites, whose looks end when a test says so. */
#ifndef COORD_TESTS_PROBER_FIXTURE_H
#define COORD_TESTS_PROBER_FIXTURE_H

#include <uv.h>

#include "base/bytes.h"
#include "base/text.h"
#include "probe/probe_postgres.h"
#include "probe/prober.h"
#include "tests/test.h"

#define INTERVAL_MS 10u
#define PROBES_MAX 64
#define LOOKS_MAX 4096
#define PATIENCE_MS 10000

/* One fake probe and its looks; what a look finds is decided when it ends. */
struct fake {
    struct probe probe;
    enum look look;
    char conninfo[256];
    char address[64];
    bool closed;
    epoch_t epoch;
    unsigned begun, open;
    uv_timer_t closer;
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

struct fake_look {
    struct fake *fake;
    probe_cb done; /* NULL: ended */
    void *ctx;
};

struct world {
    uv_loop_t loop;
    struct resolver *resolver;
    struct state state;
    struct prober *prober;
    struct fake fakes[PROBES_MAX];
    unsigned fake_count;
    struct fake_look looks[LOOKS_MAX];
    unsigned look_count;
    unsigned opinion_count, acknowledged_count;
    epoch_t acknowledged_epoch;
    uint64_t acknowledged_index;
    unsigned closed_count, resolver_closed;
    unsigned lines_troubled, lines_nothing, lines_logins_wait;
};
extern struct world *w;
extern struct allowed allowed; /* what this host lists */

int open_world(void **state); /* for cmocka */
int open_world_with_real_probes(void **state);
/* Whatever is under way ends, every look's `done` has come, and nothing is left on the loop. */
int close_world(void **state);
struct site_config *site(unsigned number);
void service_add(void); /* one service at sites 0 and 1, primary at 0 */
void apply_config(void);
void run_until(bool (*holds)(void), const char *what);
void begin(void); /* service_add, and a look of each kind has begun */

/* The probe that is in use for this look at this site's address, or NULL. */
struct fake *probe_of(unsigned site_number, enum look look);
/* Ends every open look of the probe, the oldest first. */
void answer(struct fake *f, enum probe_outcome outcome, const struct postgres_view *view);
void answer_with(struct fake *f, const struct probe_result *result);
struct opinion opinion_of(unsigned site_number);
bool everything_is_looked_at(void);
bool primary_is_up(void);

#endif
