/* A service's WAL archive, which stands outside the sites. It brings WAL to a standby by a way that coord does not watch and that a sever does not cut. */
#include "tests/sim/server.h"

#include <string.h>

#include "tests/sim/world.h"

#define ARCHIVE_EVERY_MAX_US (4 * SIM_US_PER_S) /* archive_timeout */
#define RESTORE_EVERY_MAX_US SIM_US_PER_S       /* wal_retrieve_retry_interval */

static void store(struct wal archive[WORLD_ARCHIVED_TIMELINES], const struct wal *wal)
{
    unsigned at = 0;

    while (at < WORLD_ARCHIVED_TIMELINES && archive[at].timeline > wal->timeline)
        at++;
    if (at == WORLD_ARCHIVED_TIMELINES || (archive[at].timeline == wal->timeline && archive[at].lsn >= wal->lsn))
        return;
    if (archive[at].timeline != wal->timeline)
        memmove(&archive[at + 1], &archive[at], (WORLD_ARCHIVED_TIMELINES - 1 - at) * sizeof *wal);
    archive[at] = *wal;
}

/* It takes the newest timeline that it can follow. */
static void restore(struct server *s)
{
    for (const struct wal *wal = s->service->archive; wal < s->service->archive + WORLD_ARCHIVED_TIMELINES; wal++) {
        if (wal->timeline != 0 && server_follows(s, wal)) {
            s->wal = *wal;
            return;
        }
    }
}

static void on_due(void *ctx)
{
    struct server *s = ctx;

    if (!s->in_recovery && !s->replaying)
        store(s->service->archive, &s->wal);
    else if (s->in_recovery && !server_streams(s) && !s->lagging && !s->disk_hangs)
        restore(s);
    server_use_archive(s);
}

void server_use_archive(struct server *s)
{
    struct sim *sim = s->world->sim;

    sim_after(sim, sim_between(sim, 1, s->in_recovery ? RESTORE_EVERY_MAX_US : ARCHIVE_EVERY_MAX_US), &s->process,
              on_due, NULL, s);
}
