#include "core/outage.h"

#include "core/fsm_internal.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/verdict.h"

/* A restart of coordd or PostgreSQL ends a lease, and the next one is granted sooner than this. It must wake nobody. */
#define UNUSABLE_MS 7000
#define START_MS 300000   /* for the application, after a switchover; it is the default of a step's `within` */
#define APPROVAL_MS 60000 /* for whoever has asked for a switchover, to let its clients follow */
#define STEADY_MS 600000  /* outages that are this far apart do not add up */

const char *const outage_words[WORD_COUNT + 1] = {
    [WORD_SERVICE] = "service",   [WORD_SITE] = "site",   [WORD_SINCE] = "since", [WORD_TIME] = "time",
    [WORD_DURATION] = "duration", [WORD_CAUSE] = "cause", [WORD_ETA] = "eta",     [WORD_NEXT_UPDATE] = "next_update",
    [WORD_STATUS] = "status",
};

static bool primary_lost(const struct state *s, const struct service *svc)
{
    const struct operation *op = &svc->operation;

    if (op->state == OPERATION_RUNNING)
        return op->kind != OPERATION_SWITCHOVER; /* a switchover stops the primary on purpose, for seconds at most */
    return (verdict_accuses_primary(svc) || verdict_undisputed(s, svc)) && !service_misplaced(svc);
}

/* Clients cannot use the primary, though it may answer every probe. No failover follows from that, so a person must come. The end of the lease counts by itself,
 * since no canary is written to another database. */
static bool primary_unusable(const struct state *s, const struct service *svc)
{
    if (svc->operation.state == OPERATION_RUNNING) /* it closes the primary on purpose */
        return false;
    return certificate_expiry_is_proof(&svc->lease) || verdict_no_writes(s, svc) || verdict_no_logins(s, svc) ||
           partner_lost_unnoticed(s, svc) || verdict_commits_wait(s, svc) || verdict_fails_unheard(s, svc) ||
           verdict_in_recovery(s, svc);
}

bool outage_is_long_unusable(const struct outage *outage, int64_t now_ms)
{
    return outage->unusable_ms != 0 && outage->unusable_ms <= now_ms - UNUSABLE_MS;
}

bool outage_waits_for_entry(const struct outage *outage, int64_t now_ms)
{
    return !outage->lasts && outage_is_long_unusable(outage, now_ms);
}

bool outage_is_of_primary(const struct service *svc, int64_t now_ms)
{
    return svc->outage.lasts && (svc->outage.site == svc->primary || outage_is_long_unusable(&svc->outage, now_ms));
}

static bool points_dns(const struct service *svc, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER && service_config_step(&svc->config, run->takeover)->points_dns;
}

static bool serves_clients(const struct service *svc, const struct step_run *run)
{
    return run->step != STEP_CHECKPOINT && !operation_run_is_elsewhere(&svc->operation, run);
}

static bool clients_wait(const struct service *svc)
{
    for (const struct step_run *run = svc->operation.runs; run < svc->operation.runs + svc->operation.run_count; run++)
        if (!run_ended(run) && serves_clients(svc, run))
            return true;
    return false;
}

/* A bit for each open run of that sort, and for each run that such a run waits for. A step comes only after earlier ones. */
static uint32_t runs_needed_by(const struct service *svc,
                               bool (*is_of_sort)(const struct service *svc, const struct step_run *run))
{
    const struct operation *op = &svc->operation;
    uint32_t runs = 0;

    for (unsigned i = op->run_count; i-- > 0;) {
        const struct step_run *run = &op->runs[i];

        if (!run_ended(run) && ((runs & 1u << i) != 0 || is_of_sort(svc, run)))
            runs |= 1u << i | plan_run_behind(&svc->config, op, run);
    }
    return runs;
}

uint32_t outage_open_runs(const struct service *svc)
{
    return runs_needed_by(svc, serves_clients);
}

/* DNS waits for an approval. The application may pass its health check while no client finds it. */
static bool is_forgotten(const struct state *s, const struct service *svc, const struct step_run *run)
{
    const struct operation *op = &svc->operation;

    return run_held(run) && op->promoted_ms <= s->now_ms - APPROVAL_MS && plan_run_has_turn(svc, op, run) &&
           (runs_needed_by(svc, points_dns) & 1u << (run - op->runs)) != 0;
}

/* The primary has moved as planned, or during a pause, but a step that leads the clients there keeps failing, hangs, or waits for a person. */
static bool move_by_hand_stuck(const struct state *s, const struct service *svc)
{
    const struct operation *op = &svc->operation;

    if (!operation_by_hand(op) || op->state != OPERATION_PROMOTED)
        return false;
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->state == RUN_PENDING &&
            (run_tries(run) >= (run_held(run) ? 1 : TAKEOVER_ATTEMPTS) || is_forgotten(s, svc, run)) &&
            (outage_open_runs(svc) & 1u << (run - op->runs)) != 0)
            return true;
    return op->promoted_ms <= s->now_ms - START_MS && clients_wait(svc) && verdict_application_fails(s, svc);
}

/* The checkpoint may keep a move open for minutes, in which its old site can be lost as the partner. */
static bool began_in(const struct outage *outage, const struct operation *op)
{
    if (!operation_by_hand(op) || op->from != outage->site || op->promoted_ms == 0 ||
        op->promoted_ms > outage->began_ms || (op->ended_ms != 0 && op->ended_ms < outage->began_ms))
        return false;
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step != STEP_CHECKPOINT && !operation_run_is_elsewhere(op, run) &&
            (!run_ended(run) || run->ended_ms >= outage->began_ms))
            return true;
    return false;
}

const struct operation *outage_stuck_move(const struct state *s, const struct service *svc)
{
    for (const struct operation *op = s->incidents; op < s->incidents + INCIDENTS_MAX; op++)
        if (op->id != 0 && op->service == svc - s->services && began_in(&svc->outage, op))
            return op;
    return began_in(&svc->outage, &svc->operation) ? &svc->operation : NULL;
}

/* With broken glass the server waits for no partner. */
static bool needs_partner(const struct service *svc)
{
    return partner_strict(svc) && svc->lease.enforcement.enforcing;
}

/* The partner; if there is none, the first site that should have a standby. */
static site_id missing_standby(const struct service *svc)
{
    const struct site_config *sites = svc->config.sites;

    if (svc->partner.site != SITE_NONE)
        return svc->partner.site;
    return sites[sites[0].site == svc->primary && svc->config.site_count > 1 ? 1 : 0].site;
}

/* The outage began with the loss of the partner, which still counts as in sync: once the holder is heard again, six renewals pass before it is given up. */
static bool partner_is_still_missed(const struct state *s, const struct service *svc)
{
    const struct partner *p = &svc->partner;

    return p->in_sync && p->site == svc->outage.site && p->confirmed_lsn <= svc->outage.began_lsn &&
           !verdict_takes_logins(s, svc, p->site);
}

/* No client waits for a runbook. With `sync` coord's own first write needs no partner, but the clients' writes do. */
static bool serves_again(const struct state *s, const struct service *svc)
{
    const struct operation *op = &svc->operation;

    if (op->state == OPERATION_PROMOTED && clients_wait(svc))
        return false;
    if (needs_partner(svc) && (partner_blocks(svc) || !svc->partner.in_sync))
        return false;
    if (svc->outage.step_skipped && verdict_application_unseen(s, svc))
        return false;
    if (partner_is_still_missed(s, svc))
        return false;
    if (!verdict_writes(s, svc))
        return false; /* an accusation also lapses when its witnesses fall silent or restart */
    return !primary_lost(s, svc) && !primary_unusable(s, svc) && lease_live(&svc->lease) && svc->takeover_owed == 0;
}

/* The site whose loss keeps clients from writing; SITE_NONE: they can write. */
static site_id site_lost(const struct state *s, const struct service *svc)
{
    if (primary_lost(s, svc))
        return svc->primary;
    if (outage_waits_for_entry(&svc->outage, s->now_ms))
        return partner_lost_unnoticed(s, svc) ? svc->partner.site : svc->primary;
    if (move_by_hand_stuck(s, svc))
        return svc->operation.from;
    if (needs_partner(svc) && partner_is_overdue(svc))
        return missing_standby(svc);
    return SITE_NONE;
}

/* A receiver may have taken a message whose answer was lost. Its incident must be closed, even if the next outage is short or `after` is raised. */
static void keep_incidents_open(struct service *svc, int64_t now_ms)
{
    for (unsigned i = 0; i < svc->config.notify_count; i++)
        if (outage_due(svc, i, now_ms) != NOTICE_NONE)
            svc->outage.told[i].notice = NOTICE_BEGAN;
}

/* What is compared with the receiver's `after`. */
static int64_t counted_ms(const struct outage *outage, unsigned receiver, int64_t now_ms)
{
    return (outage->lasts ? now_ms : outage->ended_ms) - outage->began_ms + outage->untold_ms[receiver];
}

/* Without this, a primary that fails for 50 s of each minute would never reach an `after` of one minute. */
static void add_up_short_outages(struct service *svc, int64_t now_ms)
{
    struct outage *last = &svc->outage;

    for (unsigned i = 0; i < svc->config.notify_count; i++) {
        int64_t ms = counted_ms(last, i, now_ms);
        bool adds = now_ms - last->ended_ms < STEADY_MS && ms < svc->config.notify[i].after_ms;

        last->untold_ms[i] = adds ? (uint32_t)ms : 0;
    }
}

/* A runbook that was aborted last week says nothing about this outage. */
static bool skipped_since_it_began(const struct service *svc)
{
    const struct operation *op = &svc->operation;

    return operation_skipped(op) != NULL && (operation_active(op) || op->ended_ms >= svc->outage.began_ms);
}

void outage_follow(const struct state *s, struct service *svc, uint64_t index)
{
    struct outage *outage = &svc->outage;
    site_id lost;

    if (svc->primary == SITE_NONE)
        return;
    if (!service_enforced(svc) || !primary_unusable(s, svc))
        outage->unusable_ms = 0;
    else if (outage->unusable_ms == 0)
        outage->unusable_ms = s->now_ms;
    outage->step_skipped = outage->lasts && (outage->step_skipped || skipped_since_it_began(svc));
    if (!outage->lasts && service_enforced(svc) && (lost = site_lost(s, svc)) != SITE_NONE) {
        keep_incidents_open(svc, s->now_ms);
        add_up_short_outages(svc, s->now_ms);
        outage->id = index;
        outage->site = lost;
        outage->began_lsn = svc->mark.lsn;
        outage->began_ms = outage->unusable_ms != 0 ? outage->unusable_ms : s->now_ms;
        outage->lasts = true;
    } else if (outage->lasts && serves_again(s, svc)) {
        outage->ended_ms = s->now_ms;
        outage->lasts = false;
    }
}

void outage_configure(struct service *svc, const struct service_config *next, int64_t now_ms)
{
    struct outage before;

    keep_incidents_open(svc, now_ms);
    before = svc->outage;
    for (unsigned i = 0; i < next->notify_count; i++) {
        int was = service_config_receiver(&svc->config, next->notify[i].receiver.to);

        svc->outage.told[i] = was >= 0 ? before.told[was] : (struct told){ .outage = before.lasts ? 0 : before.id };
        svc->outage.untold_ms[i] = was >= 0 ? before.untold_ms[was] : 0;
        /* A lowered `after` does not make news of an outage that is over. */
        if (was >= 0 && !before.lasts && counted_ms(&before, (unsigned)was, now_ms) < svc->config.notify[was].after_ms)
            svc->outage.told[i].outage = before.id;
    }
}

uint64_t outage_question(const struct service *svc)
{
    const struct operation *op = &svc->operation;
    const uint64_t first = op->id * (RUNS_MAX + 2);

    for (unsigned i = 0; op->state == OPERATION_PROMOTED && i < op->run_count; i++)
        if (run_held(&op->runs[i]) && operation_only_follows(op) && plan_run_has_turn(svc, op, &op->runs[i]))
            return first + 2 + i + ((uint64_t)op->runs[i].attempt << 48); /* it may be held again after each one */
    for (unsigned i = 0; op->state == OPERATION_RUNNING && i < op->run_count; i++)
        if (op->runs[i].step == STEP_SWITCH_OFF && !run_ended(&op->runs[i]) &&
            run_tries(&op->runs[i]) > TAKEOVER_ATTEMPTS)
            return first + 2 + i;
    if (op->state == OPERATION_RUNNING && op->certified_ms == 0 &&
        (!svc->lease.enforcement.enforcing || service_vetoed(svc) || promotion_needs_machine_off(svc)))
        return first + 1;
    return op->state == OPERATION_PROPOSED ? first : 0;
}

enum notice outage_due(const struct service *svc, unsigned receiver, int64_t now_ms)
{
    const struct notify_config *config = &svc->config.notify[receiver];
    const struct outage *outage = &svc->outage;
    const struct told *told = &outage->told[receiver];
    bool open = told->notice == NOTICE_BEGAN || told->notice == NOTICE_UPDATE; /* perhaps since an earlier outage */
    bool news = told->outage != outage->id && counted_ms(outage, receiver, now_ms) >= config->after_ms;
    uint64_t question = outage_question(svc);

    if (!outage->lasts)
        return (open || news) && now_ms - outage->ended_ms < OUTAGE_STALE_MS ? NOTICE_RESOLVED : NOTICE_NONE;
    if (told->outage != outage->id)
        return news ? NOTICE_BEGAN : NOTICE_NONE;
    if (config->text[0] == '\0' && question != 0 && question != told->question)
        return NOTICE_UPDATE; /* coord's own text names the command that answers it */
    return config->every_ms != 0 && now_ms - told->at_ms >= config->every_ms ? NOTICE_UPDATE : NOTICE_NONE;
}

void fsm_notified(struct state *s, const struct command *c, struct outcome *o)
{
    static const enum fact facts[NOTICE_COUNT] = {
        [NOTICE_BEGAN] = FACT_TOLD_BEGAN, [NOTICE_UPDATE] = FACT_TOLD_UPDATE, [NOTICE_RESOLVED] = FACT_TOLD_RESOLVED
    };
    const struct command_notified *in = &c->notified;
    struct service *svc = fsm_service(s, in->service, o);
    int receiver = svc != NULL ? service_config_receiver(&svc->config, in->to) : -1;

    if (receiver < 0 || in->told.notice == NOTICE_NONE || in->told.outage == 0 || in->told.outage > svc->outage.id ||
        in->told.count != svc->outage.told[receiver].count + 1) {
        fsm_refuse(o, "the message is recorded already, or its receiver is gone");
    } else if (!in->taken) {
        event_add(s, FACT_NOT_NOTIFIED, in->service, svc->outage.site, 0, "%s\t%s", in->to, in->failure);
    } else {
        svc->outage.told[receiver] = in->told;
        svc->outage.told[receiver].at_ms = s->now_ms;
        event_add(s, facts[in->told.notice], in->service, svc->outage.site, 0, "%s", in->to);
        if (in->failure[0] != '\0')
            event_add(s, FACT_LEFT_OUT, in->service, svc->outage.site, 0, "%s\t%s", in->to, in->failure);
    }
}
