/* What the steps may ask of the node while they run (struct step_env). */
#include "daemon/daemon.h"

#include "base/text.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/switchover.h"

#define CHILD_GRACE_MS 1000u

static const char *objects_to_promotion(void *ctx, const struct attempt *a)
{
    struct daemon *d = ctx;

    return node_promotion_objection(&d->node, a);
}

static const char *objects_to_switch_off(void *ctx, const struct attempt *a)
{
    const struct node *n = &((struct daemon *)ctx)->node;

    if (node_knows_leader(n) && node_was_away(n))
        return "this node was away, and may not know of an abort yet, so it gives no order";
    return runner_switch_off_objection(n->state, a, node_knows_leader(n));
}

static enum credit agent_credit(void *ctx, const struct attempt *a, const struct allowed_program *program,
                                enum power said)
{
    struct daemon *d = ctx;

    return d->closing /* they may be freed */ ? CREDIT_UNTRIED
                                              : machines_credit(d->machines, a->service, a->site, program, said);
}

static bool has_just_woken(void *ctx)
{
    return node_has_just_woken(&((struct daemon *)ctx)->node);
}

static bool target_is_ready(void *ctx, const struct attempt *a)
{
    return switchover_target_ready(((struct daemon *)ctx)->node.state, a->service);
}

static uint64_t last_primary_lsn(void *ctx, service_id service)
{
    return prober_primary_lsn(((struct daemon *)ctx)->prober, service);
}

static uint64_t guard_lsn(void *ctx, service_id service)
{
    const struct daemon_guard *guard = daemon_guard_of(ctx, service);

    return guard != NULL ? guard->lsn : 0;
}

static const char *rejoin_flaw(void *ctx, service_id service)
{
    const struct daemon_guard *guard = daemon_guard_of(ctx, service);

    return guard != NULL && guard->rejoiner != NULL ? rejoiner_flaw(guard->rejoiner) : "";
}

static struct child *rejoin_trial(void *ctx, struct attempt *a, const struct site_config *site, child_cb done)
{
    const struct daemon_guard *guard = daemon_guard_of(ctx, a->service);
    char slot[NAME_MAX_BYTES];

    partner_slot(((struct daemon *)ctx)->node.state, a->site, slot);
    return guard != NULL && guard->rejoiner != NULL ? rejoiner_trial_begin(guard->rejoiner, site, slot, done, a) : NULL;
}

static void host_finding(void *ctx, const char *service, char *out, size_t capacity_bytes)
{
    const struct daemon *d = ctx;

    if (d->file.lacks_supervisor)
        text_set(out, capacity_bytes, "no program can be started: install coord-supervise beside coordd again");
    else
        api_host_finding(d->api, service, out, capacity_bytes);
}

static bool dns_is_checked(void *ctx, service_id service)
{
    const struct daemon *d = ctx;

    return d->checks != NULL && checks_dns_passed(d->checks, service);
}

static bool repeat_checks(void *ctx, service_id service, int64_t since_us)
{
    const struct daemon *d = ctx;

    return d->checks == NULL || checks_repeat(d->checks, service, since_us);
}

struct step_env daemon_step_env(struct daemon *d, const char *supervise_path)
{
    return (struct step_env){
        .loop = &d->loop,
        .resolver = d->resolver,
        .child = { .supervise_path = supervise_path, .grace_ms = CHILD_GRACE_MS, .pace = &d->child_pace },
        .allowed = &d->config->allowed,
        .self = d->config->id,
        .state_dir = d->config->data_dir,
        .locals = d->config->local,
        .local_count = d->config->local_count,
        .ctx = d,
        .switch_off_objection = objects_to_switch_off,
        .agent_credit = agent_credit,
        .promotion_objection = objects_to_promotion,
        .has_just_woken = has_just_woken,
        .target_is_ready = target_is_ready,
        .host_finding = host_finding,
        .checks_dns_passed = dns_is_checked,
        .checks_repeat = repeat_checks,
        .guard_lsn = guard_lsn,
        .rejoin_flaw = rejoin_flaw,
        .rejoin_trial = rejoin_trial,
        .last_primary_lsn = last_primary_lsn
    };
}
