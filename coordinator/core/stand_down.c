#include "core/stand_down.h"

#include "base/bytes.h"
#include "base/text.h"
#include "core/partner.h"
#include "core/rival.h"
#include "core/verdict.h"

bool stand_down_is(const struct service_config *config, const char *runbook)
{
    return runbook[0] != '\0' && (text_equal(runbook, config->on_abort) || text_equal(runbook, config->on_leave));
}

static uint8_t with_site(uint8_t sites, site_id site, bool is_in)
{
    return (uint8_t)(is_in ? sites | (1u << site) : sites & ~(1u << site));
}

void stand_down_owe_undo(struct service *svc, site_id site, bool owed)
{
    svc->undo_owed = with_site(svc->undo_owed, site, owed && svc->config.on_abort[0] != '\0');
    svc->undo_aborted = with_site(svc->undo_aborted, site, false);
}

void stand_down_moved(struct service *svc, site_id from, site_id to)
{
    stand_down_owe_undo(svc, to, false);
    svc->leave_owed = with_site(with_site(svc->leave_owed, to, false), from, svc->config.on_leave[0] != '\0');
    svc->leave_due = with_site(svc->leave_due, from, true) & svc->leave_owed;
}

void stand_down_operation_ended(struct service *svc)
{
    const struct operation *op = &svc->operation;

    if (op->new_epoch != 0 && operation_target_unproven(op))
        svc->leave_due = 0;
    if (op->kind == OPERATION_RUNBOOK && text_equal(op->runbook, svc->config.on_abort))
        svc->undo_aborted =
            with_site(svc->undo_aborted, op->to, op->state != OPERATION_DONE) & (uint8_t)~svc->undo_owed;
    if (op->kind != OPERATION_RUNBOOK || !text_equal(op->runbook, svc->config.on_leave))
        return;
    svc->leave_due = with_site(svc->leave_due, op->to, false);
    if (op->state == OPERATION_DONE)
        svc->leave_owed = with_site(svc->leave_owed, op->to, false);
}

bool stand_down_settled(const struct service *svc, site_id site)
{
    bool moves = operation_active(&svc->operation) && svc->operation.kind != OPERATION_RUNBOOK;

    return site < SITES_MAX && lease_live(&svc->lease) && !moves && svc->takeover_owed == 0 &&
           ((svc->leave_owed & (1u << site)) == 0 || svc->config.on_leave[0] == '\0');
}

/* Clients cannot use the primary, though no failover follows. A drill does not wait: its way home needs `on_leave`, and may end that outage. */
static bool waits_for_repair(const struct service *svc)
{
    return svc->outage.unusable_ms != 0 && !drill_active(&svc->drill);
}

bool stand_down_pending(const struct state *s, service_id service, site_id site, struct phrase *why)
{
    const struct service *svc = &s->services[service];

    if ((svc->leave_owed & (1u << site)) == 0 || service_config_runbook(&svc->config, svc->config.on_leave) == NULL)
        return false;
    *why =
        phrase_of((svc->leave_due & (1u << site)) != 0 && !waits_for_repair(svc) ? PHRASE_LEAVE_DUE : PHRASE_LEAVE_OWED,
                  "%s\t%s\t%s", svc->config.on_leave, state_site_name(s, site), svc->config.name);
    return true;
}

static bool start_at_one_of(const struct state *s, service_id service, uint8_t sites, const char *runbook,
                            struct phrase reason, struct command *out)
{
    const struct service *svc = &s->services[service];

    if (sites == 0 || service_config_runbook(&svc->config, runbook) == NULL)
        return false;
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;

        if ((sites & (1u << site)) == 0 || site == svc->primary || !service_site_heard(s, svc, site))
            continue;
        if (svc->views[site].rival) /* it may serve clients, or hold their latest data */
            continue;
        command_start(out, s, service, OPERATION_RUNBOOK, site);
        text_set(out->operation_start.runbook, NAME_MAX_BYTES, "%s", runbook);
        phrase_put(out->operation_start.reason, DETAIL_MAX_BYTES, reason);
        return true;
    }
    return false;
}

bool stand_down_next(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];

    if (drill_active(&svc->drill) && svc->drill.phase != DRILL_AWAY)
        return false;
    /* While no primary serves, the next failover needs what runs at the other sites. */
    if (!lease_live(&svc->lease) || verdict_accuses_primary(svc) || partner_blocks(svc) || waits_for_repair(svc))
        return false;
    /* After a time without a majority the lease looks live for one more ttl, though another site may be serving under broken glass. */
    if (rival_primary_is_away(svc, now_ms) || rival_stand_in(svc) != SITE_NONE)
        return false;
    if (start_at_one_of(s, service, svc->undo_owed, svc->config.on_abort, phrase_of(PHRASE_NOT_MOVED, ""), out))
        return true;
    if (!service_enforced(svc) || now_ms - svc->operation.ended_ms < SETTLE_MS)
        return false;
    return start_at_one_of(s, service, svc->leave_due, svc->config.on_leave, phrase_of(PHRASE_LEFT, ""), out);
}
