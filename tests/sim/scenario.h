/* How a test of the whole world begins and ends. */
#ifndef COORD_TESTS_SIM_SCENARIO_H
#define COORD_TESTS_SIM_SCENARIO_H

#include "tests/sim/faults.h"
#include "tests/sim/simnode.h"
#include "tests/test.h"

#include <errno.h>

#define SEEDS 10

static inline struct world *create_with(uint64_t seed, const struct world_options *options)
{
    return world_create(sim_create(seed, getenv("SIM_VERBOSE") != NULL), options);
}

static inline struct world *boot(struct world *w)
{
    world_boot(w);
    if (!w->sim->failed)
        world_run(w, 3 * SIM_US_PER_S);
    return w;
}

/* Fails the test when any check of the world has failed. */
static inline void end(struct world *w)
{
    struct sim *s = w->sim;
    bool failed = s->failed;

    if (failed)
        sim_print_failure(s, program_invocation_short_name);
    world_destroy(w);
    sim_destroy(s);
    assert_false(failed);
}

static inline struct world_service *service(struct world *w)
{
    return &w->services[0];
}

#endif
