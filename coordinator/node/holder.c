#include "node/holder_parts.h"

#include <string.h>

#include "base/check.h"
#include "core/partner.h"

#define IDLE_US (1000 * INT64_C(1000)) /* how often a service without a lease of ours is looked at */
#define CHECKPOINT_BYTES 256           /* after a clean shutdown a guard tells where the last record begins */

void holder_init(struct holder *h, node_id self, uint64_t first_token, const struct holder_ops *ops)
{
    memset(h, 0, sizeof *h);
    h->self = self;
    h->last_token = first_token;
    h->ops = *ops;
}

void holder_set_local(struct holder *h, service_id service, bool local)
{
    ASSERT(service < SERVICES_MAX);
    h->services[service].local = local;
}

void holder_forget(struct holder *h, service_id service)
{
    h->services[service] = (struct holder_service){ 0 };
}

void holder_act_from(struct holder *h, uint64_t index)
{
    h->acts_from = index;
}

static bool acts(const struct holder *h, const struct state *s)
{
    return h->acts_from != 0 && s->applied_index >= h->acts_from;
}

site_id holder_site(const struct holder *h, const struct state *s, const struct service *svc)
{
    int slot = state_member_slot(s, h->self);
    site_id site = slot >= 0 ? s->members[slot].site : SITE_NONE;

    if (!acts(h, s) || !svc->present || site == SITE_NONE || service_config_site(&svc->config, site) == NULL)
        return SITE_NONE;
    return svc->views[site].executor == h->self ? site : SITE_NONE;
}

static bool holds(const struct holder *h, const struct service *svc, site_id site)
{
    return lease_live(&svc->lease) && svc->lease.site == site && svc->lease.holder == h->self;
}

/* The site may ask for a grant: it is the primary and has no live lease, or the configuration names it for the first grant. */
static bool may_ask(const struct service *svc, site_id site)
{
    site_id primary = svc->primary == SITE_NONE ? svc->config.primary : svc->primary;

    return site == primary && !lease_live(&svc->lease) && svc->operation.state != OPERATION_RUNNING;
}

static struct holder_sample *sample_by_token(struct holder_service *hs, uint64_t token)
{
    for (unsigned i = 0; token != 0 && i < HOLDER_SAMPLES_MAX; i++)
        if (hs->samples[i].token == token)
            return &hs->samples[i];
    return token != 0 && hs->kept.token == token ? &hs->kept : NULL;
}

static uint64_t next_token(struct holder *h)
{
    if (++h->last_token == 0) /* 0 marks a free slot */
        ++h->last_token;
    return h->last_token;
}

/* An answer to the sample would still put the guard's deadline off. */
static bool could_open(const struct holder_service *hs, const struct holder_sample *sample, int64_t now_us)
{
    return sample->token != 0 && !sample->unreached && sample->asked_us >= hs->opened_us &&
           now_us - sample->asked_us < (int64_t)sample->hold_ms * 1000;
}

static void sample_begin(struct holder *h, const struct state *s, service_id service, int64_t now_us)
{
    struct holder_service *hs = &h->services[service];
    struct holder_sample *sample = &hs->samples[hs->next_sample++ % HOLDER_SAMPLES_MAX];

    if (could_open(hs, sample, now_us) && !could_open(hs, &hs->kept, now_us))
        hs->kept = *sample;
    *sample = (struct holder_sample){
        .token = next_token(h), .asked_us = now_us, .known_index = s->applied_index, .partner = hs->partner
    };
    h->ops.guard.status(h->ops.guard.ctx, service, sample->token);
}

/* A longer interval counts only once the guard was opened for the longer ttl: else one lost renewal would close it. */
static int64_t renew_us(const struct holder_service *hs, const struct service *svc)
{
    uint32_t ms = svc->config.timing.renew_ms;

    return (int64_t)(hs->renew_ms != 0 && hs->renew_ms < ms ? hs->renew_ms : ms) * 1000;
}

/* The last sample has opened nothing for as long as an election takes. timing_check() leaves time for elections, but not for a second `renew`. */
static bool is_retry_due(const struct holder_service *hs, const struct state *s, int64_t now_us)
{
    int64_t asked_us = hs->samples[(hs->next_sample - 1) % HOLDER_SAMPLES_MAX].asked_us;

    return asked_us > hs->opened_us && now_us - asked_us >= (int64_t)s->election_ms * 1000;
}

/* No other server may follow a new primary until a renewal has told its position (core/rejoin.c). */
static bool promotion_is_untold(const struct service *svc, site_id site)
{
    const struct step_run *run = svc->mark.lsn == 0 ? operation_run(&svc->operation, STEP_PROMOTE, site) : NULL;

    return run != NULL && run->state == RUN_DONE;
}

/* One renewal chooses the partner, and the next sample tells the guard. The clients of a `sync` service wait for both. */
static bool has_news_of_partner(struct holder_service *hs, const struct state *s, const struct service *svc)
{
    bool at_hand = partner_strict(svc) && partner_is_at_hand(s, svc);
    bool news = (at_hand && !hs->partner_at_hand) || (partner_strict(svc) && hs->seen_order != svc->partner.order);

    hs->partner_at_hand = at_hand;
    hs->seen_order = svc->partner.order;
    return news;
}

void holder_tick(struct holder *h, const struct state *s, int64_t now_us)
{
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];
        struct holder_service *hs = &h->services[i];
        site_id site = hs->local ? holder_site(h, s, svc) : SITE_NONE;

        hs->bypass_withheld = hs->bypass_withheld && site != SITE_NONE && hs->silences == 0;
        if (site == SITE_NONE)
            continue;
        if (hs->seen_epoch != svc->lease.epoch) {
            hs->unanswered = 0;
            hs->on_promises = false;
            hs->hold_ms = hs->renew_ms = 0;
            /* The first renewal of an epoch is sent at once: until then the guard is closed. */
            hs->seen_epoch = svc->lease.epoch;
            hs->due_us = now_us;
        }
        if (hs->promoted_epoch != svc->lease.epoch && promotion_is_untold(svc, site)) {
            hs->promoted_epoch = svc->lease.epoch;
            hs->due_us = now_us;
        }
        if (!hs->inquiry.applied && hs->inquiry.index != 0 && s->applied_index >= hs->inquiry.index) {
            hs->inquiry.applied = true;
            hs->due_us = now_us;
        }
        if (holds(h, svc, site) && (has_news_of_partner(hs, s, svc) || is_retry_due(hs, s, now_us)))
            hs->due_us = now_us;
        if (holds(h, svc, site) && hs->due_us > now_us + renew_us(hs, svc)) /* apply has shortened the interval */
            hs->due_us = now_us;
        if (now_us >= hs->due_us) {
            hs->due_us = now_us + (holds(h, svc, site) || may_ask(svc, site) ? renew_us(hs, svc) : IDLE_US);
            sample_begin(h, s, (service_id)i, now_us);
        }
    }
}

void holder_ask_now(struct holder *h, service_id service)
{
    h->services[service].due_us = 0;
}

/* The applied state is newer than the start of this life of the server. If that is not proven yet, asks the log. No clock is involved (record 6). */
static bool knows_the_log(struct holder *h, service_id service, instance_id instance)
{
    struct holder_inquiry *inquiry = &h->services[service].inquiry;

    if (inquiry->instance != instance)
        *inquiry = (struct holder_inquiry){ .instance = instance, .token = next_token(h) };
    if (inquiry->index == 0) {
        command_clear(&h->command, COMMAND_TIME);
        h->ops.submit(h->ops.ctx, service, inquiry->token, &h->command);
    }
    return inquiry->applied;
}

/* Sets the guard's bypass by the applied state. Bypass begins only after the log entry that allows it, and ends before a renewal reports enforcement. Only the
 * primary's site gets a bypass. It has no deadline, so it opens no closed guard on an old state: a person may have stopped the server since, and vouched for that. */
static void follow_enforcement(struct holder *h, const struct service *svc, service_id service, site_id site,
                               const struct holder_guard *guard)
{
    struct holder_service *hs = &h->services[service];
    bool bypass = !service_enforced(svc) && (holds(h, svc, site) || may_ask(svc, site));
    bool asked_before = hs->inquiry.instance == guard->instance;
    bool waits = bypass && !guard->bypass && !guard->leased && !knows_the_log(h, service, guard->instance);

    hs->bypass_withheld = waits && asked_before; /* one round trip to the leader is no reason for an alarm */
    if (bypass != guard->bypass && !waits)
        h->ops.guard.bypass(h->ops.guard.ctx, service, bypass, guard->instance, svc->lease.epoch);
}

/* A restarted old primary is closed, but does not know that it was replaced. Closing the current epoch at its guard makes the guard disconnect the clients. That is
 * safe: this site is never granted that epoch or an earlier one. */
static void follow_primary(struct holder *h, const struct service *svc, service_id service, site_id site,
                           const struct holder_guard *guard)
{
    if (service_enforced(svc) && svc->primary != SITE_NONE && svc->primary != site && !guard->in_recovery &&
        guard->closed_epoch < svc->lease.epoch) {
        h->ops.deposed(h->ops.ctx, service);
        h->ops.guard.close(h->ops.guard.ctx, service, svc->lease.epoch);
    }
}

/* Sends the guard the partner order, after the log has it. A guard that never had a partner is not told that there is none. */
static void follow_partner(struct holder *h, const struct service *svc, service_id service,
                           const struct holder_guard *guard)
{
    const struct partner_report *is = &guard->partner;
    bool required = partner_required(svc);
    bool tell =
        (required && !is->required) || ((partner_wanted(svc) || is->order != 0) && is->order < svc->partner.order);

    if (tell)
        h->ops.guard.partner(h->ops.guard.ctx, service, guard->instance, svc->partner.order, svc->partner.site,
                             required);
    if (tell && !h->services[service].partner_told)
        holder_ask_now(h, service);
    h->services[service].partner_told = tell;
}

static void ask_promises(struct holder *h, const struct state *s, struct holder_sample *sample,
                         const struct command_renew *renew)
{
    const struct service *svc = &s->services[renew->service];
    struct promise_ask ask = { .token = sample->token, .config_version = s->config_version, .renew = *renew };

    if (!service_enforced(svc) || !renew->enforcement.enforcing || renew->ttl_ms > svc->lease.ttl_ms ||
        !holder_opened_by_log(&svc->lease, renew->enforcement.instance))
        return;
    sample->asked_count = promise_askees(svc, sample->asked);
    sample->missing = (1u << sample->asked_count) - 1;
    for (unsigned i = 0; i < sample->asked_count; i++)
        h->ops.ask(h->ops.ctx, sample->asked[i], &ask);
}

/* A closed server streams nothing, so what was streamed is compared with what the server held at its start. But it does write WAL, and archives it: what was
 * replayed is compared with the end of that. */
static bool is_behind(const struct holder_guard *guard, const struct partner_seen *partner)
{
    return (guard->enforcing && guard->holding.lsn + CHECKPOINT_BYTES < partner->streamed_lsn) ||
           guard->end_lsn < partner->replayed_lsn;
}

/* The mark is two renewals old, and stands still without a leader. So a server life that the log does not know is also compared with the partner, which would
 * write that server's WAL over its own. True: it gets no lease for now. A finding holds for that whole life. */
static bool compare_with_partner(struct holder_service *hs, const struct service *svc,
                                 const struct holder_sample *sample, const struct holder_guard *guard)
{
    if (!svc->partner.in_sync || guard->instance == svc->mark.instance || guard->instance == hs->opened) {
        hs->overtaken = 0;
        return false;
    }
    if (is_behind(guard, &sample->partner) && !guard->in_recovery)
        hs->overtaken = guard->instance;
    return sample->partner.unread || is_behind(guard, &sample->partner) || hs->overtaken == guard->instance;
}

/* This node knows something that the log must learn before the next renewal. */
static bool waits_for_the_log(const struct holder_service *hs)
{
    return hs->held_back || hs->open_untold;
}

/* Submits a renewal or a grant; if neither is due, frees the sample. */
static void ask_for_lease(struct holder *h, const struct state *s, service_id service, struct holder_sample *sample,
                          const struct enforcement *report, bool in_recovery)
{
    const struct service *svc = &s->services[service];
    site_id site = holder_site(h, s, svc);
    struct command *c = &h->command;
    struct command_renew renew;

    if (holds(h, svc, site) && !partner_ignored(svc, report)) {
        sample->epoch = svc->lease.epoch;
        sample->hold_ms = svc->config.timing.ttl_ms - svc->config.timing.margin_ms;
        sample->renew_ms = svc->config.timing.renew_ms;
        renew = (struct command_renew){ service, svc->lease.epoch, h->self, svc->config.timing.ttl_ms, *report };
        command_clear(c, COMMAND_RENEW);
        c->renew = renew;
        h->ops.submit(h->ops.ctx, service, sample->token, c);
        if (h->services[service].unanswered++ > 0)
            ask_promises(h, s, sample, &renew);
        return;
    }
    if (!may_ask(svc, site) || in_recovery || holder_awaits_first_probe(h, s, service)) {
        sample->token = 0;
        return;
    }
    command_clear(c, COMMAND_GRANT);
    c->grant = (struct command_grant){ service, site, h->self, svc->lease.epoch, *report };
    h->ops.submit(h->ops.ctx, service, sample->token, c); /* a grant opens nothing: its first renewal does */
}

void holder_on_guard(struct holder *h, const struct state *s, service_id service, uint64_t token,
                     const struct holder_guard *guard)
{
    const struct service *svc = &s->services[service];
    struct holder_sample *sample = sample_by_token(&h->services[service], token);
    struct enforcement report;
    site_id site = holder_site(h, s, svc);
    bool may_lack;

    if (sample == NULL || sample->submitted)
        return; /* an answer to nothing that is open */
    may_lack = guard != NULL && compare_with_partner(&h->services[service], svc, sample, guard);
    if (site != SITE_NONE)
        holder_find_obstacle(h, s, service, site, guard);
    if (site != SITE_NONE && guard == NULL)
        h->ops.server_silent(h->ops.ctx, service);
    if (guard == NULL || guard->instance == 0 || site == SITE_NONE || sample->known_index < svc->enforced_index) {
        sample->token = 0;
        return;
    }
    if (holder_leaves_alone(h, s, service)) {
        if (service_enforced(svc))
            follow_enforcement(h, svc, service, site, guard); /* a bypass may end, and none begins */
        sample->token = 0;
        return;
    }
    /* The end of a lease at a doubted server would prove nothing about the server that the clients use. */
    report = (struct enforcement){ .enforcing = guard->enforcing && !guard->bypass && !holder_doubts(h, service),
                                   .instance = guard->instance,
                                   .known_index = sample->known_index,
                                   .machine = h->machine,
                                   .directory = guard->directory,
                                   .holding = holder_holding(&svc->mark, guard),
                                   .partner = guard->partner };
    sample->instance = guard->instance;
    sample->t0_us = guard->now_us;
    sample->submitted = true;
    follow_enforcement(h, svc, service, site, guard);
    follow_primary(h, svc, service, site, guard);
    if (svc->primary == site)
        follow_partner(h, svc, service, guard);
    if (drill_simulates_loss(svc) || (report.enforcing && (may_lack || waits_for_the_log(&h->services[service]))))
        sample->token = 0;
    else
        ask_for_lease(h, s, service, sample, &report, guard->in_recovery);
}

static void open_guard(struct holder *h, service_id service, const struct holder_sample *sample, bool on_promises)
{
    struct holder_service *hs = &h->services[service];

    hs->on_promises = on_promises;
    hs->opened = sample->instance;
    if (sample->asked_us >= hs->opened_us) { /* the guard, too, goes by the newest */
        hs->opened_us = sample->asked_us;
        hs->hold_ms = sample->hold_ms;
        hs->renew_ms = sample->renew_ms;
    }
    h->ops.guard.open(h->ops.guard.ctx, service, sample->instance, sample->epoch, sample->t0_us, sample->hold_ms);
    h->ops.opened(h->ops.ctx, service);
}

void holder_on_outcome(struct holder *h, service_id service, uint64_t token, enum holder_answer answer, uint64_t value)
{
    struct holder_service *hs = &h->services[service];
    struct holder_sample *sample = sample_by_token(hs, token);
    struct holder_sample answered;

    if (token == hs->inquiry.token && answer == HOLDER_ACCEPTED && hs->inquiry.index == 0)
        hs->inquiry.index = value;
    if (sample == NULL || !sample->submitted)
        return;
    sample->unreached = answer == HOLDER_UNREACHED;
    if (sample->unreached)
        return; /* promises may still answer it */
    answered = *sample;
    sample->token = 0;
    hs->unanswered = 0;
    if (answer != HOLDER_ACCEPTED || answered.epoch == 0 || value != answered.epoch)
        return; /* refused, or the answer to a grant */
    open_guard(h, service, &answered, false);
}

/* The nodes that were asked are still exactly those whose promises are needed. */
static bool asked_all(const struct service *svc, const struct holder_sample *sample)
{
    node_id now[SITES_MAX];
    unsigned count = promise_askees(svc, now);

    return count == sample->asked_count && memcmp(now, sample->asked, count * sizeof now[0]) == 0;
}

void holder_on_promise(struct holder *h, const struct state *s, service_id service, uint64_t token, node_id from)
{
    const struct service *svc = &s->services[service];
    struct holder_sample *sample = sample_by_token(&h->services[service], token);
    site_id site = holder_site(h, s, svc);

    if (sample == NULL || sample->missing == 0)
        return;
    for (unsigned i = 0; i < sample->asked_count; i++)
        if (sample->asked[i] == from)
            sample->missing &= ~(1u << i);
    if (sample->missing != 0)
        return;
    if (site == SITE_NONE || !holds(h, svc, site) || svc->lease.epoch != sample->epoch || !service_enforced(svc) ||
        !asked_all(svc, sample))
        return;
    open_guard(h, service, sample, true);
}
