/* The guard's rules for a synchronous service, as in fencing/lease_guard/guard_partner.c, and the confirmations that standbys send. */
#include "tests/sim/server.h"

#include "tests/sim/world.h"

struct confirmation {
    site_id site;
    uint64_t connection;
    uint64_t lsn;
};

void guard_partner_order(struct server *s, instance_id instance, uint64_t order, site_id site, bool required)
{
    struct guard_partner *p = &s->partner;

    if (instance != s->guard.instance || s->guard.break_glass || order < p->order)
        return;
    if (order > p->order)
        *p = (struct guard_partner){ .order = order, .site = site };
    p->required = p->required || required;
    world_changed(s->service);
}

static uint64_t flushed(const struct guard_partner *p)
{
    return p->counts && p->seen == p->connection ? p->flushed_lsn : 0;
}

struct partner_report guard_partner_look(struct server *s)
{
    struct guard_partner *p = &s->partner;

    if (p->seen != p->connection) {
        p->seen = p->connection;
        p->seen_us = server_now_us(s);
        p->counts = false;
    }
    p->required = p->required || (flushed(p) != 0 && flushed(p) >= p->last_look_lsn);
    p->last_look_lsn = s->wal.lsn;
    if (p->required && p->alone_lsn == 0)
        p->alone_lsn = s->wal.lsn;
    return (struct partner_report){ p->order, p->required, p->required && flushed(p) >= p->alone_lsn ? flushed(p) : 0 };
}

void guard_partner_renewed(struct server *s, int64_t t0_us)
{
    struct guard_partner *p = &s->partner;

    p->counts = p->counts || t0_us >= p->seen_us;
}

static void on_confirmed(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    struct guard_partner *p = &s->partner;
    const struct confirmation *c = data;

    (void)from;
    (void)size_bytes;
    if (c->site != p->site || c->connection < p->connection)
        return;
    if (c->connection > p->connection || c->lsn > p->flushed_lsn)
        p->flushed_lsn = c->lsn;
    p->connection = c->connection;
    if (p->required && server_passes(s) && flushed(p) > s->acknowledged_lsn)
        server_acknowledge(s, flushed(p));
}

void server_confirm(const struct server *s, struct server *primary, const struct wal *wal)
{
    struct confirmation c = { s->site, s->connection, wal->lsn };

    if (primary->partner.order != 0 && primary->partner.site == s->site && primary->wal.timeline == wal->timeline &&
        wal->lsn <= primary->wal.lsn)
        (void)net_send(&s->world->net, s->host, primary->host, &primary->process, on_confirmed, primary, &c, sizeof c);
}
