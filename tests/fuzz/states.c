#include "tests/fuzz/states.h"

#include "core/fsm.h"
#include "core/gates.h"
#include "core/leader.h"
#include "core/plan.h"
#include "core/version.h"
#include "tests/copy_state.h"
#include "tests/fuzz/fuzz.h"

size_t frames_of(const uint8_t *data, size_t size, struct frame *out)
{
    struct fuzz_input in = { data, size };
    size_t count = 0;

    while (in.left > 0 && count < COMMANDS_MAX) {
        size_t length = fuzz_u8(&in);

        length |= (size_t)fuzz_u8(&in) << 8;
        out[count].bytes = fuzz_bytes(&in, &length);
        out[count++].size = length;
    }
    return count;
}

bool frame_command(const struct frame *f, struct command *out)
{
    struct error err = ERROR_NONE;

    /* This program cannot read the snapshot of a newer cluster, and must not. */
    return command_decode(out, f->bytes, f->size, &err) == STATUS_OK &&
           (out->kind != COMMAND_CLUSTER_VERSION || out->cluster_version.version <= program_version);
}

_Static_assert(COMMAND_KIND_COUNT <= 64, "a bit for each");

uint64_t states_replay(struct state *s, const uint8_t *log, size_t size)
{
    static const struct state nothing;
    static struct command c;
    struct frame frames[COMMANDS_MAX];
    struct outcome outcome;
    size_t count = frames_of(log, size, frames);
    uint64_t accepted = 0;

    copy_state(s, &nothing);
    state_init_zeroed(s);
    for (size_t i = 0; i < count; i++) {
        if (!frame_command(&frames[i], &c))
            continue;
        fsm_apply(s, s->applied_index + 1, &c, &outcome);
        accepted |= (uint64_t)(outcome.status == STATUS_OK) << c.kind;
    }
    return accepted;
}

void states_read(const struct state *s)
{
    for (service_id i = 0; i < s->service_end; i++) {
        struct plan_wait wait;

        if (!s->services[i].present)
            continue;
        plan_wait(s, &s->services[i].operation, &wait);
        for (site_id site = 0; site < SITES_MAX; site++)
            (void)gates_say(s, i, site, gates_check(s, i, site, OPERATION_FAILOVER, 0, s->now_ms), s->now_ms);
    }
    for (uint64_t n = s->events.last_number; event_get(s, n) != NULL && n + 8 > s->events.last_number; n--)
        (void)event_say(s, event_get(s, n), NULL, NULL);
}

void states_lead(const struct state *s, void (*apply)(const struct command *c))
{
    static struct leader leader;
    static struct command c;
    unsigned slot;

    leader_init(&leader, s->members[0].id, 250, 10);
    leader_begin(&leader, 1, false, 0);
    for (unsigned i = 0; i < NODES_MAX; i++)
        leader_heard(&leader, s, s->members[i].id, true);
    leader_tick(&leader, s, 10000);
    for (int turn = 0; turn < 8 && leader_next(&leader, s, s->now_ms, &c, &slot); turn++) {
        apply(&c);
        leader_proposed_done(&leader, slot);
        leader_applied(&leader, s);
    }
}
