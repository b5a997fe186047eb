/* A synchronous primary comes back from a copy that is new enough to pass the mark. */
#include "tests/sim/scenario.h"

static bool is_in_sync(struct world *w)
{
    return service(w)->in_sync;
}

TEST(a_copy_that_is_behind_its_partner_takes_no_write)
{
    struct world_options options = world_options_default();

    options.replication = REPLICATION_SYNC;
    options.mode = MODE_PROPOSE; /* no failover ends the case */
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = boot(create_with(seed, &options));
        struct server *s = &service(w)->servers[0];
        struct wal copy;

        assert_true(world_run_until(w, is_in_sync, 20 * SIM_US_PER_S));
        copy = s->wal;
        world_run(w, 150 * SIM_US_PER_MS); /* half a renewal */
        server_kill(s);
        s->switched_off = true; /* or its node would start it again */
        world_run(w, SIM_US_PER_S);
        s->wal = copy;
        s->restored_count++;
        s->switched_off = false;
        service(w)->partner_was_read = true;
        server_start(s);
        world_run(w, 10 * SIM_US_PER_S);
        end(w);
    }
}
