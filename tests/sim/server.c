#include "tests/sim/server.h"

#include <string.h>

#include "base/check.h"
#include "tests/sim/world.h"

#define WRITE_EVERY_US (20 * SIM_US_PER_MS) /* at most, of one service; of many the time is shared */
#define WRITE_EVERY_MAX_US (500 * SIM_US_PER_MS)
#define WAL_EVERY_US (40 * SIM_US_PER_MS)
#define GUARD_LOOKS_US (1100 * SIM_US_PER_MS) /* a second after the `open` that follows a status */
#define REPLAY_MAX_US (700 * SIM_US_PER_MS)

void server_init(struct server *s, struct world_service *service, site_id site, unsigned host)
{
    struct world *w = service->world;

    *s = (struct server){
        .world = w, .service = service, .site = site, .host = host, .port = SERVER_PORT, .streamed_us = INT64_MIN
    };
    sim_process_init(&s->process);
    s->clock.offset_us = sim_between(w->sim, 1, 1000 * (int64_t)SIM_US_PER_S);
    s->clock.rate_ppm = world_draw_ppm(w);
    s->system = w->options.one_system ? 1 : service->number + 1u;
    s->at_address = s;
    s->in_recovery = site != service->home;
    s->upstream = s->in_recovery ? service->home : SITE_NONE;
    s->wal.timeline = 1;
    for (unsigned i = 0; i < NODES_MAX; i++)
        s->wal.canary_ms[i] = -1;
}

int64_t server_now_us(const struct server *s)
{
    return sim_clock_now_us(s->world->sim, &s->clock);
}

bool server_streams(const struct server *s)
{
    return s->running && s->in_recovery && s->streamed_us != INT64_MIN &&
           server_now_us(s) - s->streamed_us < s->world->options.silence_us;
}

bool server_passes(const struct server *s)
{
    if (!s->running || s->in_recovery || s->replaying || s->process.paused)
        return false;
    return (uint64_t)server_now_us(s) < guard_rules_gate_us(&s->guard);
}

static void note_history(struct server *s)
{
    const struct acknowledged *last = &s->history[(s->history_count + HISTORY_MAX - 1) % HISTORY_MAX];

    if (s->history_count > 0 && s->acknowledged_us - last->us < HISTORY_EVERY_US)
        return;
    s->history[s->history_count++ % HISTORY_MAX] = (struct acknowledged){ s->acknowledged_lsn, s->acknowledged_us };
}

int64_t server_acknowledged_us(const struct server *s, uint64_t lsn, struct span in)
{
    unsigned kept = s->history_count < HISTORY_MAX ? s->history_count : HISTORY_MAX;
    int64_t sum_us = 0;

    for (unsigned i = s->history_count - kept; i < s->history_count; i++) {
        const struct acknowledged *a = &s->history[i % HISTORY_MAX];

        if (a->lsn > lsn && a->us >= in.from_us && a->us < in.until_us)
            sum_us += HISTORY_EVERY_US;
    }
    return sum_us;
}

void server_acknowledge(struct server *s, uint64_t lsn)
{
    s->acknowledged_lsn = lsn;
    s->acknowledged_count++;
    s->acknowledged_us = s->world->sim->now_us;
    note_history(s);
    world_on_acknowledged(s->service, s);
}

static void note_lsn(struct server *s)
{
    s->noted_lsn = s->wal.lsn;
    s->noted_us = s->world->sim->now_us;
}

uint64_t server_tell_lsn(struct server *s)
{
    uint64_t told = s->world->sim->now_us - s->noted_us < GUARD_LOOKS_US ? s->noted_lsn : s->wal.lsn;

    if (s->noted_lsn == 0)
        return s->wal.lsn;
    note_lsn(s);
    return told;
}

bool server_write(struct server *s)
{
    if (!server_passes(s) || s->disk_hangs || s->read_only)
        return false;
    world_on_write(s);
    if (s->noted_lsn == 0 || s->world->sim->now_us - s->noted_us >= GUARD_LOOKS_US)
        note_lsn(s);
    s->wal.lsn++;
    if (!s->partner.required)
        server_acknowledge(s, s->wal.lsn);
    return true;
}

static int64_t write_every_us(const struct world *w)
{
    int64_t every_us = WRITE_EVERY_US * (int64_t)w->service_count;

    return every_us < WRITE_EVERY_MAX_US ? every_us : WRITE_EVERY_MAX_US;
}

static void on_write(void *ctx)
{
    struct server *s = ctx;

    (void)server_write(s);
    sim_after(s->world->sim, sim_between(s->world->sim, SIM_US_PER_MS, write_every_us(s->world)), &s->process, on_write,
              NULL, s);
}

bool wal_is_part_of(const struct world_service *ws, const struct wal *part, const struct wal *whole)
{
    uint32_t timeline = whole->timeline;
    uint64_t lsn = whole->lsn;

    while (timeline > part->timeline) {
        lsn = ws->timelines[timeline].begin_lsn;
        timeline = ws->timelines[timeline].parent;
    }
    return timeline == part->timeline && part->lsn <= lsn;
}

bool server_follows(const struct server *standby, const struct wal *primary)
{
    return wal_is_part_of(standby->service, &standby->wal, primary);
}

static void on_wal(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    const struct wal *wal = data;
    struct server *sender = &s->service->servers[from];

    ASSERT(size_bytes == sizeof(*wal));
    if (s->site == s->service->primary) /* a copy of it, with its settings, has taken its slot at the old primary */
        server_confirm(s, sender, wal);
    if (!s->running || !s->in_recovery || s->severed || s->upstream != sender->site || !server_follows(s, wal))
        return;
    s->primary_lsn = wal->lsn;
    if (s->lagging || s->disk_hangs)
        return;
    s->wal = *wal;
    s->streamed_lsn = wal->lsn;
    s->streamed_us = server_now_us(s);
    server_confirm(s, sender, wal);
}

static int64_t wal_every_us(const struct world *w)
{
    return WAL_EVERY_US > write_every_us(w) ? WAL_EVERY_US : write_every_us(w);
}

/* A standby hands on what it has, too. */
static void push(struct server *s)
{
    struct world *w = s->world;

    for (unsigned i = 0; !s->firewalled && i < w->server_count; i++) {
        struct server *to = &s->service->servers[i];
        if (to->upstream == s->site && to->running)
            (void)net_send(&w->net, s->host, to->host, &to->process, on_wal, to, &s->wal, sizeof(s->wal));
    }
}

static void on_push(void *ctx)
{
    struct server *s = ctx;
    struct world *w = s->world;

    push(s);
    sim_after(w->sim, wal_every_us(w), &s->process, on_push, NULL, s);
}

static void on_replayed(void *ctx)
{
    struct server *s = ctx;

    s->replaying = s->starting = false;
    world_changed(s->service);
}

/* The simulated disk never refuses the seal. */
static void follow_seal(struct server *s)
{
    s->guard.sealed = guard_rules_need_seal(&s->guard);
}

static void start(struct server *s, bool break_glass)
{
    ASSERT(!s->running);
    if (s->half_written)
        return;
    s->running = true;
    s->glass_file = false;
    s->ended = false;
    s->connection++;
    if (s->in_recovery || s->acknowledged_lsn > s->wal.lsn) /* an older copy */
        s->acknowledged_lsn = 0;
    s->replaying = !s->in_recovery;
    s->promoted_at = (struct wal){ 0 };
    s->starting = s->world->options.starts_slowly;
    if (s->replaying || s->starting)
        sim_after(s->world->sim, sim_between(s->world->sim, 0, REPLAY_MAX_US), &s->process, on_replayed, NULL, s);
    s->streamed_us = INT64_MIN;
    s->streamed_lsn = s->primary_lsn = s->noted_lsn = 0;
    s->replay_stalls = false;
    s->guard = guard_rules_start(sim_random(s->world->sim, UINT64_MAX) + 1, break_glass, false, false);
    s->partner = (struct partner_rules){ 0 };
    follow_seal(s);
    world_changed(s->service);
    sim_after(s->world->sim, 0, &s->process, on_write, NULL, s);
    sim_after(s->world->sim, 0, &s->process, on_push, NULL, s);
    if (s->world->options.archives)
        server_use_archive(s);
    sim_note(s->world->sim, "server %u of service %u starts as %s, timeline %u lsn %llu", s->site, s->service->number,
             s->in_recovery ? "standby" : "primary", s->wal.timeline, (unsigned long long)s->wal.lsn);
}

void server_start(struct server *s)
{
    start(s, false);
}

void server_start_with_broken_glass(struct server *s)
{
    start(s, true);
    s->service->glass_broken = true;
    s->service->glass_grants = 0;
    world_changed(s->service);
    sim_note(s->world->sim, "server %u of service %u has broken glass", s->site, s->service->number);
}

void server_start_without_guard(struct server *s)
{
    s->in_recovery = s->in_recovery || s->sealed;
    server_start(s);
    s->unguarded = true;
    s->guard.bypass = true;
    follow_seal(s);
    sim_note(s->world->sim, "server %u of service %u has no lease_guard", s->site, s->service->number);
}

void server_kill(struct server *s)
{
    ASSERT(s->running);
    s->sealed = s->guard.sealed;
    s->unguarded = false;
    s->glass_known = false;
    s->running = false;
    s->guard = (struct guard_rules){ 0 };
    s->partner = (struct partner_rules){ 0 };
    for (struct server *to = s->service->servers; to < s->service->servers + s->world->server_count; to++)
        if (to->upstream == s->site && !s->host_dead && !s->firewalled && !s->world->net.links[s->host][to->host].cut)
            to->streamed_us = INT64_MIN; /* its host resets the connection */
    sim_process_end(s->world->sim, &s->process);
    sim_note(s->world->sim, "server %u of service %u is dead", s->site, s->service->number);
}

void server_end(struct server *s)
{
    push(s);
    server_kill(s);
    s->ended = true;
}

void server_point_at(struct server *s, site_id upstream)
{
    if (s->upstream != upstream) {
        s->connection++;
        s->streamed_us = INT64_MIN;
    }
    s->upstream = upstream;
    s->lacks_slot = false;
    s->severed = false;
}

void server_follow(struct server *s, site_id upstream)
{
    s->switched_off = false;
    s->in_recovery = true;
    server_point_at(s, upstream);
    server_start(s);
}

void server_pause(struct server *s)
{
    sim_process_pause(&s->process);
}

void server_resume(struct server *s)
{
    sim_process_resume(s->world->sim, &s->process);
    world_changed(s->service);
}

void server_promote(struct server *s, uint32_t reserved)
{
    struct wal *wal = &s->wal;
    struct world_service *ws = s->service;
    uint32_t number = reserved > wal->timeline ? reserved : wal->timeline + 1;

    ASSERT(s->in_recovery && number < WORLD_TIMELINES_MAX);
    if (ws->timelines[number].parent != 0)
        sim_fail(s->world->sim, "timeline %u of service %u begins twice: nobody can tell the two apart", number,
                 ws->number);
    ws->timelines[number] = (struct timeline){ wal->timeline, wal->lsn };
    s->promoted_at = *wal;
    wal->timeline = number;
    s->history_count = 0;
    s->inherited_lsn = 0;
    s->in_recovery = false;
    world_changed(ws);
    sim_note(s->world->sim, "server %u of service %u is promoted, timeline %u from lsn %llu", s->site, ws->number,
             wal->timeline, (unsigned long long)wal->lsn);
}

void server_rebuild(struct server *s, const struct server *from)
{
    if (s->running)
        server_kill(s);
    s->half_written = false;
    s->wal = from->wal;
    server_follow(s, from->site);
}

bool guard_open(struct server *s, instance_id instance, epoch_t epoch, int64_t t0_us, uint32_t hold_ms)
{
    if (guard_rules_open(&s->guard, instance, epoch, t0_us, hold_ms, server_now_us(s)) != GUARD_OK)
        return false;
    world_changed(s->service);
    partner_rules_renewed(&s->partner, t0_us);
    return true;
}

bool guard_close(struct server *s, epoch_t epoch)
{
    enum guard_verdict verdict = guard_rules_close(&s->guard, epoch);

    follow_seal(s);
    return verdict == GUARD_OK;
}

bool guard_bypass(struct server *s, bool on, instance_id instance, epoch_t epoch)
{
    if (!on)
        s->guard.bypass = false;
    else if (guard_rules_bypass(&s->guard, instance, epoch) == GUARD_OK)
        world_changed(s->service);
    else
        return false;
    follow_seal(s);
    return true;
}
