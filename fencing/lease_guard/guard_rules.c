#include "guard_rules.h"

struct guard_rules guard_rules_start(uint64_t instance, bool break_glass, bool clone, bool drill)
{
    return (struct guard_rules){
        .instance = instance, .break_glass = break_glass, .clone = clone, .bypass = clone && drill
    };
}

uint64_t guard_rules_gate_us(const struct guard_rules *g)
{
    if (g->break_glass || (g->bypass && (g->sealed || !g->clone)))
        return GUARD_OPEN_UNBOUNDED;
    return g->sealed ? (uint64_t)g->deadline_us : GUARD_CLOSED;
}

bool guard_rules_need_seal(const struct guard_rules *g)
{
    return (!g->bypass || g->clone) && !g->break_glass;
}

enum guard_verdict guard_rules_open(struct guard_rules *g, uint64_t instance, uint64_t epoch, int64_t t0_us,
                                    uint32_t hold_ms, int64_t now_us)
{
    int64_t wanted_us;

    if (epoch == 0 || t0_us <= 0 || hold_ms == 0)
        return GUARD_INVALID;
    if (instance != g->instance)
        return GUARD_INSTANCE;
    if (g->clone)
        return GUARD_CLONE;
    if (t0_us > now_us)
        return GUARD_FUTURE;
    if (epoch <= g->closed_epoch)
        return GUARD_EPOCH_CLOSED;
    if (epoch < g->epoch)
        return GUARD_EPOCH;
    wanted_us = t0_us + (int64_t)hold_ms * 1000; /* no overflow: t0 is not after now */
    if (epoch > g->epoch || t0_us > g->sample_us) {
        g->epoch = epoch;
        g->sample_us = t0_us;
        g->deadline_us = wanted_us;
    } else if (t0_us == g->sample_us && wanted_us < g->deadline_us) {
        g->deadline_us = wanted_us;
    }
    return GUARD_OK;
}

enum guard_verdict guard_rules_close(struct guard_rules *g, uint64_t epoch)
{
    if (epoch > g->closed_epoch)
        g->closed_epoch = epoch;
    if (g->epoch <= g->closed_epoch)
        g->deadline_us = 0;
    if (g->bypass && g->bypass_epoch <= g->closed_epoch)
        g->bypass = false;
    /* With the glass broken, an "ok" would be taken as proof that nothing commits here any more. */
    return g->break_glass ? GUARD_BROKEN_GLASS : GUARD_OK;
}

enum guard_verdict guard_rules_bypass(struct guard_rules *g, uint64_t instance, uint64_t epoch)
{
    if (instance != g->instance)
        return GUARD_INSTANCE;
    if (g->clone)
        return GUARD_CLONE;
    if (g->closed_epoch > 0 && epoch <= g->closed_epoch)
        return GUARD_EPOCH_CLOSED;
    if (epoch < g->epoch)
        return GUARD_EPOCH;
    if (!g->bypass || epoch > g->bypass_epoch)
        g->bypass_epoch = epoch;
    g->bypass = true;
    return GUARD_OK;
}
