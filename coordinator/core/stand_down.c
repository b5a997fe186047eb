#include "core/stand_down.h"

#include "base/bytes.h"
#include "base/text.h"
#include "core/verdict.h"

bool stand_down_is(const struct service_config *config, const char *runbook)
{
    return runbook[0] != '\0' && (text_equal(runbook, config->on_abort) || text_equal(runbook, config->on_leave));
}

static uint8_t with_site(uint8_t sites, site_id site, bool is_in)
{
    return (uint8_t)(is_in ? sites | (1u << site) : sites & ~(1u << site));
}

void stand_down_owe(struct service *svc, const char *runbook, site_id site, bool owed)
{
    owed = owed && runbook[0] != '\0';
    if (text_equal(runbook, svc->config.on_abort))
        svc->undo_owed = with_site(svc->undo_owed, site, owed);
    if (text_equal(runbook, svc->config.on_leave))
        svc->leave_owed = with_site(svc->leave_owed, site, owed);
}

void stand_down_moved(struct service *svc, site_id from, site_id to)
{
    stand_down_owe(svc, svc->config.on_abort, to, false);
    stand_down_owe(svc, svc->config.on_leave, to, false);
    stand_down_owe(svc, svc->config.on_leave, from, true);
}

bool stand_down_pending(const struct state *s, service_id service, site_id site, char *why, size_t capacity_bytes)
{
    const struct service *svc = &s->services[service];

    if ((svc->leave_owed & (1u << site)) == 0 || service_config_runbook(&svc->config, svc->config.on_leave) == NULL)
        return false;
    text_set(why, capacity_bytes, "`on_leave` has yet to run: wait a minute, or coordctl run %s --site %s -s %s",
             svc->config.on_leave, state_site_name(s, site), svc->config.name);
    return true;
}

static bool start_at_one_of(const struct state *s, service_id service, uint8_t sites, const char *runbook,
                            const char *reason, struct command *out)
{
    const struct service *svc = &s->services[service];

    if (sites == 0 || service_config_runbook(&svc->config, runbook) == NULL)
        return false;
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        int slot = state_member_slot(s, svc->views[site].executor);

        if ((sites & (1u << site)) == 0 || site == svc->primary || slot < 0 || !s->members[slot].heard)
            continue;
        command_clear(out, COMMAND_OPERATION_START);
        out->operation_start = (struct command_operation_start){
            .service = service, .kind = OPERATION_RUNBOOK, .from = svc->primary, .to = site, .epoch = svc->lease.epoch
        };
        text_set(out->operation_start.runbook, NAME_MAX_BYTES, "%s", runbook);
        text_set(out->operation_start.reason, DETAIL_MAX_BYTES, "%s", reason);
        return true;
    }
    return false;
}

bool stand_down_next(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];
    bool in_drill = drill_active(&svc->drill);

    /* While no primary serves, the next failover needs what runs at the other sites. */
    if (!lease_live(&svc->lease) || verdict_accuses(svc->views[svc->primary].verdict))
        return false;
    if (!in_drill && start_at_one_of(s, service, svc->undo_owed, svc->config.on_abort,
                                     "early steps ran there, and the service has not moved there", out))
        return true;
    if (svc->paused || now_ms - svc->operation.ended_ms < SETTLE_MS ||
        (in_drill && (svc->drill.mode == DRILL_ISOLATED || svc->drill.phase != DRILL_AWAY)))
        return false;
    return start_at_one_of(s, service, svc->leave_owed, svc->config.on_leave, "the service has left that site", out);
}
