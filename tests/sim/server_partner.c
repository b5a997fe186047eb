/* The replication slot of a synchronous service and the confirmations that standbys send. The product's partner_rules.c judges them. */
#include "tests/sim/server.h"

#include "tests/sim/world.h"

struct confirmation {
    site_id site;
    uint64_t connection;
    uint64_t lsn;
};

void guard_partner_order(struct server *s, instance_id instance, uint64_t order, site_id site, bool required)
{
    uint64_t last_order = s->partner.order;

    (void)partner_rules_order(&s->partner, &s->guard, instance, order, required);
    if (s->partner.order != last_order)
        s->slot = (struct partner_slot){ .site = site };
    world_changed(s->service);
}

static uint64_t flushed(const struct server *s)
{
    return partner_rules_believe(&s->partner, s->slot.connection, s->slot.flushed_lsn, s->wal.lsn) ? s->slot.flushed_lsn
                                                                                                   : 0;
}

struct partner_report guard_partner_look(struct server *s)
{
    struct partner_rules *p = &s->partner;

    if (p->order == 0 || s->slot.site == SITE_NONE || s->in_recovery || s->replaying)
        return (struct partner_report){ p->order, p->required, 0 };
    partner_rules_see(p, s->slot.connection, server_now_us(s));
    partner_rules_catch_up(p, flushed(s), s->wal.lsn);
    return (struct partner_report){ p->order, p->required, partner_rules_confirmed(p, flushed(s), s->wal.lsn) };
}

static void on_confirmed(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    struct partner_slot *p = &s->slot;
    const struct confirmation *c = data;

    (void)from;
    (void)size_bytes;
    if (c->site != p->site || c->connection < p->connection)
        return;
    if (c->connection > p->connection || c->lsn > p->flushed_lsn)
        p->flushed_lsn = c->lsn;
    p->connection = c->connection;
    if (s->partner.required && server_passes(s) && flushed(s) > s->acknowledged_lsn)
        server_acknowledge(s, flushed(s));
}

void server_confirm(const struct server *s, struct server *primary, const struct wal *wal)
{
    struct confirmation c = { s->site, s->connection, wal->lsn };

    if (primary->partner.order != 0 && primary->slot.site == s->site && !s->lacks_slot &&
        primary->wal.timeline == wal->timeline && wal->lsn <= primary->wal.lsn)
        (void)net_send(&s->world->net, s->host, primary->host, &primary->process, on_confirmed, primary, &c, sizeof c);
}
