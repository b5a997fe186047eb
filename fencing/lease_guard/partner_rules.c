#include "partner_rules.h"

enum guard_verdict partner_rules_order(struct partner_rules *p, const struct guard_rules *g, uint64_t instance,
                                       uint64_t order, bool required)
{
    if (instance != g->instance)
        return GUARD_INSTANCE;
    if (g->break_glass)
        return GUARD_BROKEN_GLASS;
    if (order == 0 || order < p->order)
        return GUARD_ORDER;
    if (order > p->order)
        *p = (struct partner_rules){ .order = order };
    p->required = p->required || required;
    return GUARD_OK;
}

void partner_rules_renewed(struct partner_rules *p, int64_t t0_us)
{
    if (p->sender != 0 && t0_us >= p->seen_us)
        p->counts = true;
}

/* A standby that tells of more WAL than this server has holds another history, as after an older copy was restored here. It confirms nothing, since it
 * will never replay what it receives. */
bool partner_rules_believe(const struct partner_rules *p, uint64_t sender, uint64_t lsn, uint64_t own_lsn)
{
    return p->counts && sender == p->sender && lsn <= own_lsn;
}

void partner_rules_see(struct partner_rules *p, uint64_t sender, int64_t now_us)
{
    if (sender == p->sender)
        return;
    p->sender = sender;
    p->seen_us = now_us;
    p->counts = false;
}

void partner_rules_catch_up(struct partner_rules *p, uint64_t flushed_lsn, uint64_t own_lsn)
{
    if (flushed_lsn != 0 && flushed_lsn >= p->last_look_lsn)
        p->required = true;
    p->last_look_lsn = own_lsn;
}

uint64_t partner_rules_confirmed(struct partner_rules *p, uint64_t flushed_lsn, uint64_t end_lsn)
{
    if (!p->required)
        return 0;
    if (p->alone_lsn == 0)
        p->alone_lsn = end_lsn;
    return flushed_lsn >= p->alone_lsn ? flushed_lsn : 0;
}
