#include "core/fsm.h"

#include <inttypes.h>
#include <stdarg.h>

#include "base/check.h"
#include "base/text.h"
#include "core/fsm_internal.h"
#include "core/partner.h"
#include "core/rival.h"
#include "core/standby.h"
#include "core/verdict.h"
#include "core/version.h"

void fsm_refuse(struct outcome *o, const char *format, ...)
{
    va_list args;

    o->status = STATUS_REFUSED;
    va_start(args, format);
    text_set_list(o->reason, sizeof o->reason, format, args);
    va_end(args);
}

struct service *fsm_service(struct state *s, service_id service, struct outcome *o)
{
    if (service >= SERVICES_MAX || !s->services[service].present) {
        fsm_refuse(o, "there is no service number %u", service);
        return NULL;
    }
    return &s->services[service];
}

/* Verdicts are derived: they change only with what an entry changed, and only a change is recorded. */
static void update_verdicts(struct state *s, service_id service)
{
    struct service *svc = &s->services[service];

    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        struct site_view *view = &svc->views[site];
        uint8_t evidence = 0;
        enum verdict now = verdict_of(s, service, site, &evidence);
        bool closed = verdict_closed_for_good(s, svc, site);
        /* A change to down, failed or gray keeps a time that runs already. Otherwise a dying site that is gray and failed in turns would never pass hold_down. */
        bool still_lost = verdict_accuses(now) && verdict_counts_down(view);
        char kinds[80];

        if (!still_lost && (now != view->verdict || closed != view->closed_for_good))
            view->verdict_ms = s->now_ms;
        view->evidence = evidence;
        view->closed_for_good = closed;
        if (now == view->verdict)
            continue;
        evidence_text(evidence, kinds, sizeof kinds);
        event_add(s, FACT_VERDICT, service, site, 0, "%s\t%s\t%s", verdict_word(now), verdict_word(view->verdict),
                  kinds);
        view->verdict = now;
    }
}

/* Changes only what fsm_apply changes for every entry. The sender learns the entry's index. */
void fsm_time(struct state *s, const struct command *c, struct outcome *o)
{
    (void)c;
    o->value = s->applied_index;
}

#define HANDLER(kind, word, sender, handler, ...) [kind] = (handler),
static fsm_handler *const handlers[COMMAND_KIND_COUNT] = { COMMAND_LIST(HANDLER) };

void fsm_apply(struct state *s, uint64_t index, const struct command *c, struct outcome *outcome)
{
    ASSERT((unsigned)c->kind < COMMAND_KIND_COUNT);
    ASSERT(index > s->applied_index);
    s->applied_index = index;
    if (c->at_ms > s->now_ms && c->at_ms <= AT_MS_MAX) /* patience and display only: it never moves back */
        s->now_ms = c->at_ms;
    *outcome = (struct outcome){ .status = STATUS_OK };
    handlers[c->kind](s, c, outcome);
    if (outcome->status != STATUS_OK)
        return;
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present) {
            update_verdicts(s, (service_id)i);
            fsm_proof_follow(s, &s->services[i]);
            standby_follow(s, (service_id)i);
            rival_follow(s, (service_id)i);
            fsm_drill_follow(s, &s->services[i]);
            partner_follow(s, &s->services[i]); /* after the drill, which judges the wait up to its end */
            schedule_follow(s, (service_id)i);
            outage_follow(s, &s->services[i], index);
        }
}

enum status fsm_apply_entry(struct state *s, uint64_t index, const void *bytes, size_t length_bytes,
                            struct command *scratch, struct outcome *outcome, struct error *err)
{
    unsigned version = length_bytes > 0 ? *(const uint8_t *)bytes : 0;
    enum status status = command_decode(scratch, bytes, length_bytes, err);

    if (status == STATUS_OK && version <= s->cluster_version) {
        fsm_apply(s, index, scratch, outcome);
        return STATUS_OK;
    }
    if (version <= s->cluster_version && version > program_version)
        return STATUS_CORRUPT;
    if (status == STATUS_OK)
        error_set(err, STATUS_INVALID, "it is of cluster version %u, and the cluster is at %u", version,
                  s->cluster_version);
    ASSERT(index > s->applied_index);
    s->applied_index = index;
    *outcome = (struct outcome){ .status = STATUS_INVALID };
    text_set(outcome->reason, sizeof outcome->reason, "no node can read it");
    event_add(s, FACT_ENTRY_REFUSED, SERVICE_NONE, SITE_NONE, 0, "%" PRIu64, index);
    return STATUS_INVALID;
}
