#include "core/plan.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/promotion.h"
#include "core/rival.h"
#include "core/stand_down.h"
#include "core/verdict.h"

#define LEVEL_REMEMBERED_MS 3600000 /* longer than a site with many services takes to move */
#define BIT(step) (1u << (step))
#define FENCE_TRIES 3u /* before the watchdog */

/* CHECKPOINT runs beside the way to the first write: only a later rewind needs it, and on a large database it takes minutes. */
static const struct plan_step steps[STEP_COUNT] = {
    [STEP_SEVER] = { .at_server = true,
                     .safety = true,
                     .deadline_ms = 5000,
                     .retry_ms = 200,
                     .what = PHRASE_WAIT_SEVER,
                     .way = PLAN_WAY_ABORT },
    [STEP_FENCE] = { .at_server = true,
                     .safety = true,
                     .deadline_ms = 5000,
                     .retry_ms = 300,
                     .what = PHRASE_WAIT_FENCE,
                     .way = PLAN_WAY_FENCED,
                     .by_hand = "switch the old primary off" },
    [STEP_WATCHDOG] = { .deadline_ms = 10000, .retry_ms = 1000, .what = PHRASE_WAIT_WATCHDOG, .way = PLAN_WAY_SKIP },
    [STEP_SWITCH_OFF] = { .safety = true,
                          .deadline_ms = 3 * PLAN_AGENT_CALL_MS,
                          .retry_ms = 1000,
                          .what = PHRASE_WAIT_SWITCH_OFF,
                          .way = PLAN_WAY_FENCED,
                          .by_hand = "switch the old primary off" },
    [STEP_PROMOTE] = { .at_server = true,
                       .after_promote = true,
                       .safety = true,
                       .deadline_ms = 60000,
                       .retry_ms = 300,
                       .what = PHRASE_WAIT_PROMOTE,
                       .way = PLAN_WAY_ELSEWHERE,
                       .by_hand = "look at PostgreSQL's log there" },
    [STEP_CHECKPOINT] = { .at_server = true,
                          .needs = BIT(STEP_PROMOTE),
                          .after_promote = true,
                          .deadline_ms = 600000,
                          .retry_ms = 1000,
                          .what = PHRASE_WAIT_CHECKPOINT,
                          .way = PLAN_WAY_SKIP },
    [STEP_CANARY] = { .at_server = true,
                      .needs = BIT(STEP_PROMOTE),
                      .after_promote = true,
                      .deadline_ms = 10000,
                      .retry_ms = 200,
                      .what = PHRASE_WAIT_CANARY,
                      .way = PLAN_WAY_SKIP,
                      .by_hand = "mend what PostgreSQL's log there names, and see that clients can write" },
    [STEP_TAKEOVER] = { .needs = BIT(STEP_CANARY) | BIT(STEP_MAKE_CLONE),
                        .after_promote = true,
                        .alarms = true, /* its times are the configuration's */
                        .what = PHRASE_WAIT_TAKEOVER,
                        .way = PLAN_WAY_SKIP,
                        .by_hand = "do it by hand" },
    [STEP_RECONNECT] = { .at_server = true,
                         .deadline_ms = 10000,
                         .retry_ms = 1000,
                         .what = PHRASE_WAIT_RECONNECT,
                         .way = PLAN_WAY_SKIP,
                         .by_hand = "start PostgreSQL there; or restore primary_conninfo by hand" },
    [STEP_CHECK_SITE] = { .needs = BIT(STEP_TAKEOVER), /* the early ones: no others are there yet */
                          .deadline_ms = (TAKEOVER_MAX + 2) * PLAN_CHECK_MS,
                          .retry_ms = 5000,
                          .what = PHRASE_WAIT_CHECK_SITE,
                          .way = PLAN_WAY_ABORT_OR_SKIP },
    [STEP_CATCH_UP] = { .at_server = true,
                        .needs = BIT(STEP_TAKEOVER) | BIT(STEP_CHECK_SITE),
                        .deadline_ms = 600000, /* writes go on meanwhile */
                        .retry_ms = 1000,
                        .what = PHRASE_WAIT_CATCH_UP,
                        .way = PLAN_WAY_ABORT },
    [STEP_PREPARE] = { .at_server = true,
                       .needs = BIT(STEP_CATCH_UP),
                       .safety = true,
                       .deadline_ms = 600000, /* writes go on meanwhile */
                       .retry_ms = 1000,
                       .what = PHRASE_WAIT_PREPARE,
                       .way = PLAN_WAY_ABORT },
    [STEP_MAKE_CLONE] = { .at_server = true,
                          .after_promote = true,
                          .deadline_ms = 86400000,
                          .retry_ms = 1000,
                          .what = PHRASE_WAIT_MAKE_CLONE,
                          .way = PLAN_WAY_ABORT },
    [STEP_DROP_CLONE] = { .needs = BIT(STEP_TAKEOVER),
                          .after_promote = true,
                          .deadline_ms = 600000,
                          .retry_ms = 1000,
                          .what = PHRASE_WAIT_DROP_CLONE,
                          .way = PLAN_WAY_SKIP,
                          .by_hand = "coord-clone drop DRILL_DIR there" },
    [STEP_REMOVE] = { .needs = BIT(STEP_TAKEOVER),
                      .after_promote = true,
                      .deadline_ms = 600000,
                      .retry_ms = 5000,
                      .what = PHRASE_WAIT_REMOVE,
                      .way = PLAN_WAY_SKIP,
                      .by_hand = "remove it by hand" },
    [STEP_CHECK_HOST] = { .at_server = true,
                          .after_promote = true,
                          .deadline_ms = 40000,
                          .retry_ms = 1000,
                          .what = PHRASE_WAIT_CHECK_HOST,
                          .way = PLAN_WAY_ABORT },
    [STEP_CHECK_BACKUP] = { .after_promote = true,
                            .deadline_ms = 60000,
                            .retry_ms = 1000,
                            .what = PHRASE_WAIT_CHECK_BACKUP,
                            .way = PLAN_WAY_ABORT },
    [STEP_CHECK_STEP] = { .after_promote = true,
                          .deadline_ms = 30000,
                          .retry_ms = 1000,
                          .what = PHRASE_WAIT_CHECK_STEP,
                          .way = PLAN_WAY_ABORT },
    [STEP_RECEIVE] = { .at_server = true,
                       .needs = BIT(STEP_FENCE),
                       .safety = true,
                       .deadline_ms = 5000,
                       .retry_ms = 100,
                       .what = PHRASE_WAIT_RECEIVE,
                       .way = PLAN_WAY_ABORT },
};

const struct plan_step *plan_step_of(enum step step)
{
    ASSERT((unsigned)step < STEP_COUNT);
    return &steps[step];
}

uint32_t plan_deadline_ms(const struct service_config *config, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER ? service_config_step(config, run->takeover)->within_ms
                                      : plan_step_of(run->step)->deadline_ms;
}

uint32_t plan_retry_ms(const struct service_config *config, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER ? service_config_step(config, run->takeover)->retry_ms
                                      : plan_step_of(run->step)->retry_ms;
}

void plan_prepare(struct operation *op)
{
    (void)operation_add_run(op, STEP_CHECK_SITE, op->to);
    (void)operation_add_run(op, STEP_CATCH_UP, op->to);
    (void)operation_add_run(op, STEP_PREPARE, op->from);
}

/* Only a failover switches a machine off to save time. A promotion by hand does so only if it cannot go on otherwise. */
static bool plans_switch_off(const struct service *svc, const struct operation *op)
{
    return op->kind != OPERATION_SWITCHOVER && service_switches_off(svc, op->from) &&
           (!svc->config.accept_vm_pause || (op->kind == OPERATION_FAILOVER && service_off_proves(svc)));
}

void plan_begin(const struct state *s, struct operation *op)
{
    const struct service_config *config = &s->services[op->service].config;
    const struct site_config *old = service_config_site(config, op->from);

    for (unsigned i = 0; op->kind != OPERATION_SWITCHOVER && i < config->site_count; i++)
        if (config->sites[i].site != op->from)
            (void)operation_add_run(op, STEP_SEVER, config->sites[i].site);
    if (op->from != SITE_NONE)
        (void)operation_add_run(op, STEP_FENCE, op->from);
    if (op->kind == OPERATION_SWITCHOVER)
        (void)operation_add_run(op, STEP_RECEIVE, op->to);
    if (plans_switch_off(&s->services[op->service], op))
        (void)operation_add_run(op, STEP_SWITCH_OFF, op->from);
    if (op->kind == OPERATION_FAILOVER && old != NULL && old->watchdog_program[0] != '\0')
        (void)operation_add_run(op, STEP_WATCHDOG, op->from);
    if (op->kind != OPERATION_SWITCHOVER)
        plan_early(s, op);
}

static void add_step(const struct service_config *config, struct operation *op, uint8_t place)
{
    const struct takeover_step *step = service_config_step(config, place);
    bool may_have_run = step->once && op->kind == OPERATION_TAKEOVER;

    for (const struct site_config *site = config->sites; site < config->sites + config->site_count; site++) {
        struct step_run *run;

        if ((site->site == op->to) != (step->at == AT_TARGET))
            continue;
        run = operation_add_run(op, STEP_TAKEOVER, site->site);
        run->takeover = place;
        run->retry_after_ms = step->approve || may_have_run ? RUN_HELD_MS : 0;
        if (may_have_run)
            run->detail = phrase_of(PHRASE_MAY_HAVE_RUN, "");
        (void)text_copy(run->name, sizeof run->name, step->name);
    }
}

static void add_steps(const struct service_config *config, struct operation *op, uint8_t first, uint8_t count)
{
    for (uint8_t place = first; place < first + count; place++)
        add_step(config, op, place);
}

static void add_takeover(const struct service_config *config, struct operation *op, bool early)
{
    for (uint8_t place = 0; place < config->takeover_count; place++)
        if (config->takeover[place].early == early)
            add_step(config, op, place);
}

void plan_early(const struct state *s, struct operation *op)
{
    add_takeover(&s->services[op->service].config, op, true);
}

static bool follows_a_run(const struct service_config *config, const struct operation *op, uint8_t place)
{
    const struct step_run run = { .step = STEP_TAKEOVER, .takeover = place };

    for (unsigned i = 0; i < op->run_count; i++)
        if (plan_run_follows(config, &run, &op->runs[i]))
            return true;
    return false;
}

_Static_assert(TAKEOVER_MAX <= 16, "`places` has one bit for each step");

void plan_takeover(const struct state *s, struct operation *op, uint16_t places)
{
    const struct service_config *config = &s->services[op->service].config;

    for (uint8_t place = 0; place < config->takeover_count; place++) {
        bool wanted = (places & (1u << place)) != 0;
        unsigned first = op->run_count;

        if (!wanted && !follows_a_run(config, op, place))
            continue;
        add_step(config, op, place);
        /* It was skipped before its turn, and still orders the steps around it. */
        for (unsigned i = first; !wanted && i < op->run_count; i++)
            (void)run_move(&op->runs[i], RUN_EV_SKIP);
    }
}

static void add_checks(const struct service *svc, struct operation *op)
{
    if (svc->primary != SITE_NONE && svc->primary != op->to)
        (void)operation_add_run(op, STEP_CHECK_HOST, svc->primary);
    (void)operation_add_run(op, STEP_CHECK_HOST, op->to);
    if (svc->config.drills.backup_program[0] != '\0')
        (void)operation_add_run(op, STEP_CHECK_BACKUP, op->to);
    for (uint8_t place = 0; svc->primary != SITE_NONE && place < svc->config.takeover_count; place++) {
        struct step_run *run = operation_add_run(op, STEP_CHECK_STEP, op->to);

        run->takeover = place;
        (void)text_copy(run->name, sizeof run->name, service_config_step(&svc->config, place)->name);
    }
}

static uint8_t first_place(const struct service_config *config, const struct runbook *runbook)
{
    return (uint8_t)(TAKEOVER_MAX * (1 + (runbook - config->runbooks)));
}

/* For every step of the test: one that has failed may have had its effect, too. */
static void add_removals(const struct service_config *config, struct operation *op)
{
    const struct runbook *test = service_config_runbook(config, drill_part_word(PART_ISOLATED));

    for (uint8_t i = 0; test != NULL && i < test->step_count; i++) {
        struct step_run *run = operation_add_run(op, STEP_REMOVE, op->to);

        run->takeover = (uint8_t)(first_place(config, test) + i);
        /* A long name is cut without a mark: `coordctl skip` takes only names. */
        text_set(run->name, sizeof run->name, "remove_%.*s", PLAN_REMOVAL_LETTERS, test->steps[i].name);
    }
    (void)operation_add_run(op, STEP_DROP_CLONE, op->to);
}

void plan_runbook(const struct state *s, struct operation *op, const char *name)
{
    const struct service_config *config = &s->services[op->service].config;
    const struct runbook *runbook = service_config_runbook(config, name);
    enum drill_part part = drill_part_of(name);

    (void)text_copy(op->runbook, sizeof op->runbook, name);
    if (part == PART_CHECK)
        add_checks(&s->services[op->service], op);
    if (part == PART_ISOLATED)
        (void)operation_add_run(op, STEP_MAKE_CLONE, op->to);
    if (runbook != NULL)
        add_steps(config, op, first_place(config, runbook), runbook->step_count);
    if (part == PART_TEARDOWN)
        add_removals(config, op);
}

void plan_promoted(const struct state *s, struct operation *op)
{
    static const enum step rest[] = { STEP_PROMOTE, STEP_CHECKPOINT, STEP_CANARY };
    const struct service_config *config = &s->services[op->service].config;

    for (unsigned i = 0; i < op->run_count; i++) {
        struct step_run *run = &op->runs[i];

        if (run->step == STEP_TAKEOVER && run->site != op->to) { /* an early one, and another standby was ahead */
            run_begin_anew(run, service_config_step(config, run->takeover));
            run->site = op->to;
        } else if (run->step != STEP_TAKEOVER && !run_ended(run)) {
            (void)run_move(run, RUN_EV_SKIP);
            run->ended_ms = s->now_ms;
            if (!phrase_given(&run->detail))
                run->detail = phrase_of(PHRASE_NOT_NEEDED, "");
        }
    }
    for (unsigned i = 0; i < sizeof rest / sizeof rest[0]; i++)
        (void)operation_add_run(op, rest[i], op->to);
    add_takeover(config, op, false);
}

bool plan_leaves_to_rejoin(const struct state *s, const struct operation *op, site_id site)
{
    enum obstacle obstacle = service_own_opinion(s, &s->services[op->service], site)->obstacle;

    return obstacle == OBSTACLE_REJOINS || obstacle == OBSTACLE_STRANDED;
}

void plan_undo(const struct state *s, struct operation *op)
{
    unsigned count = op->run_count;

    for (unsigned i = 0; i < count; i++) {
        struct step_run *run = &op->runs[i];
        /* A sever that was assigned may have happened, whatever its result was. */
        bool touched = run->step == STEP_SEVER && run->attempt > 0 &&
                       (run->state == RUN_DONE || !plan_leaves_to_rejoin(s, op, run->site));
        site_id site = run->site;

        if (!run_ended(run))
            (void)run_move(run, RUN_EV_SKIP);
        if (touched)
            (void)operation_add_run(op, STEP_RECONNECT, site);
    }
}

bool plan_run_follows(const struct service_config *config, const struct step_run *run, const struct step_run *other)
{
    const struct takeover_step *step = service_config_step(config, run->takeover);

    if (run->step != STEP_TAKEOVER || other->step != STEP_TAKEOVER)
        return !plan_run_early(config, run) && (steps[run->step].needs & BIT(other->step)) != 0;
    for (unsigned k = 0; other->takeover < run->takeover && k < step->after_count; k++)
        if (text_equal(other->name, step->after[k]))
            return true;
    return false;
}

_Static_assert(RUNS_MAX <= 32, "plan_run_behind() has one bit for each run");

/* The recursion ends, because each level adds a run to `behind`. */
static uint32_t add_behind(const struct service_config *config, const struct operation *op, const struct step_run *run,
                           uint32_t behind)
{
    for (unsigned i = 0; i < op->run_count; i++) {
        if ((behind & BIT(i)) != 0 || !plan_run_follows(config, run, &op->runs[i]))
            continue;
        behind |= BIT(i);
        if (run_ended(&op->runs[i]))
            behind = add_behind(config, op, &op->runs[i], behind);
    }
    return behind;
}

uint32_t plan_run_behind(const struct service_config *config, const struct operation *op, const struct step_run *run)
{
    return add_behind(config, op, run, 0);
}

/* The machine stays on if the old primary's own node or the partner can fence it, or has done so. */
static bool switch_off_is_due(const struct service *svc)
{
    const struct site_view *old = &svc->views[svc->operation.from];
    const struct step_run *fence = operation_run(&svc->operation, STEP_FENCE, svc->operation.from);
    bool may_fence = fence != NULL && fence->state == RUN_ASSIGNED && fence->attempt == 1;

    if (certificate_any(&svc->proof, &svc->lease, NULL))
        return !may_fence && promotion_needs_machine_off(svc);
    /* A promotion by hand cannot turn to another standby, so it first sees whether its own is the best. */
    return svc->operation.kind == OPERATION_FAILOVER && service_off_proves(svc) && !partner_fences(svc) &&
           old->verdict == VERDICT_DOWN && evidence_has(old->evidence, KIND_NODE);
}

/* The watchdog is the last resort before an operator: the lease's end has proven nothing, and the old primary's node has failed to fence it. It gets one attempt
 * only, because the reset may swallow the result and must not be repeated. */
static bool watchdog_is_due(const struct service *svc, const struct step_run *run)
{
    const struct step_run *fence = operation_run(&svc->operation, STEP_FENCE, run->site);

    return run->attempt == 0 && service_enforced(svc) && svc->lease.state == LEASE_EXPIRED &&
           svc->lease.promises_ended_index != 0 && !certificate_any(&svc->proof, &svc->lease, NULL) && fence != NULL &&
           fence->attempt > FENCE_TRIES;
}

/* Such a step would lead the clients to a primary that gets no lease, or stop the application at the site that serves them. */
bool plan_run_waits_for_stand_in(const struct service *svc, const struct operation *op, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER && rival_stand_in(svc) != SITE_NONE &&
           (op->state == OPERATION_PROMOTED || stand_down_is(&svc->config, op->runbook));
}

bool plan_run_has_turn(const struct service *svc, const struct operation *op, const struct step_run *run)
{
    const struct plan_step *step = plan_step_of(run->step);
    uint32_t behind;

    if (run->state != RUN_PENDING)
        return false;
    if (!plan_run_early(&svc->config, run) &&
        step->after_promote != (op->state == OPERATION_PROMOTED || op->state == OPERATION_WORKING))
        return false;
    if (partner_is_severed_by(svc, run))
        return true; /* at once: the partner holds every acknowledged write */
    /* In a promotion by hand, or a failover that did not wait for the lease, the old primary may be alive. The standby then keeps receiving until there is a
     * proof. Otherwise it is severed while the proof is being obtained, to save time. */
    if (run->step == STEP_SEVER && (op->kind == OPERATION_PROMOTE || service_off_proves(svc)) && op->certified_ms == 0)
        return false;
    /* While promises may keep the old primary open, the standby goes on receiving what is acknowledged there. */
    if (run->step == STEP_SEVER && svc->lease.promises_ended_index == 0 && op->certified_ms == 0)
        return false;
    if (run->step == STEP_FENCE && drill_simulates_loss(svc)) /* a lost site gives no proof */
        return false;
    if (run->step == STEP_WATCHDOG && !watchdog_is_due(svc, run))
        return false;
    if (run->step == STEP_SWITCH_OFF && !switch_off_is_due(svc))
        return false;
    behind = plan_run_behind(&svc->config, op, run);
    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i]) && (behind & BIT(i)) != 0)
            return false;
    return true;
}

bool plan_run_due(const struct service *svc, const struct operation *op, const struct step_run *run, int64_t now_ms)
{
    return now_ms >= run->retry_after_ms && plan_run_has_turn(svc, op, run) &&
           !plan_run_waits_for_stand_in(svc, op, run);
}

static node_id heard_at(const struct state *s, const struct service *svc, site_id site)
{
    return service_site_heard(s, svc, site) ? svc->views[site].executor : 0;
}

static bool target_passes_gates(const struct state *s, const struct operation *op)
{
    const uint32_t of_target = BIT(GATE_TARGET) | BIT(GATE_STANDBY) | BIT(GATE_ABLE) | BIT(GATE_READY) | BIT(GATE_GAP);

    return (gates_check(s, op->service, op->to, op->kind, 0, s->now_ms) & of_target) == 0;
}

/* Before the proof no standby need be severed yet: then the target must still pass its gates. */
static bool can_take_over(const struct state *s, const struct operation *op)
{
    const struct step_run *sever = operation_run(op, STEP_SEVER, op->to);
    struct phrase why;

    if (op->certified_ms == 0 && sever != NULL && sever->attempt == 0 && !plan_sever_lacks_server(s, op, sever))
        return target_passes_gates(s, op);
    return promotion_candidate(s, op, &why) != SITE_NONE;
}

/* The node that switches the old primary's machine off: one at another site, preferably the target's. 0 if none is heard, or if the machine must stay on. It must
 * while no standby can take over, because the old primary may come back and is all that is left. */
static node_id switches_off(const struct state *s, const struct operation *op)
{
    const struct service *svc = &s->services[op->service];
    node_id node = heard_at(s, svc, op->to);

    for (unsigned i = 0; node == 0 && i < svc->config.site_count; i++)
        if (svc->config.sites[i].site != op->from)
            node = heard_at(s, svc, svc->config.sites[i].site);
    return plan_machine_serves_others(s, svc) || !can_take_over(s, op) ? 0 : node;
}

bool plan_sever_lacks_server(const struct state *s, const struct operation *op, const struct step_run *run)
{
    return run->step == STEP_SEVER &&
           service_own_opinion(s, &s->services[op->service], run->site)->obstacle == OBSTACLE_NO_SOCKET;
}

/* No candidate is known until the standbys are severed. That may have begun since the switch-off was assigned. */
static bool is_severing(const struct state *s, const struct operation *op)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step == STEP_SEVER && !run_ended(run) && run->attempt <= 1 && !plan_sever_lacks_server(s, op, run) &&
            heard_at(s, &s->services[op->service], run->site) != 0)
            return true;
    return false;
}

const char *plan_switch_off_objection(const struct state *s, const struct operation *op, bool knows_leader)
{
    const struct service *svc = &s->services[op->service];

    if (!knows_leader)
        return "no leader is known, so this node cannot tell whether the machine must still go off";
    if (!certificate_any(&svc->proof, &svc->lease, NULL) && !switch_off_is_due(svc))
        return "the machine must stay on now: the old primary may be serving again";
    if (plan_machine_serves_others(s, svc))
        return "the machine must stay on now: another service needs it";
    if (!can_take_over(s, op) && !(is_severing(s, op) && target_passes_gates(s, op)))
        return "the machine must stay on now: no standby can take over";
    return NULL;
}

const char *plan_watchdog_objection(const struct state *s, const struct operation *op, bool knows_leader)
{
    const struct service *svc = &s->services[op->service];

    if (!knows_leader)
        return "no leader is known, so this node cannot tell whether the machine must still be reset";
    if (certificate_any(&svc->proof, &svc->lease, NULL))
        return "the machine must stay on now: its server is fenced already";
    return switches_off(s, op) == 0
               ? "the machine must stay on now: another service needs it, or no standby can take over"
               : NULL;
}

/* A management board that died with its site would otherwise be waited for once for each of the site's services. */
static bool second_level_has_served(const struct state *s, const struct service *svc)
{
    const struct site_config *ours = service_config_site(&svc->config, svc->operation.from);

    for (const struct service *other = s->services; ours != NULL && other < s->services + s->service_end; other++) {
        const struct step_run *off = operation_run(&other->operation, STEP_SWITCH_OFF, ours->site);
        const struct site_config *theirs = service_config_site(&other->config, ours->site);

        if (other->present && off != NULL && off->state == RUN_DONE && off->attempt % 2 == 0 && theirs != NULL &&
            theirs->switch_off_else_count > 0 && text_equal(theirs->switch_off_program, ours->switch_off_program) &&
            svc->operation.started_ms - off->ended_ms < LEVEL_REMEMBERED_MS)
            return true;
    }
    return false;
}

bool plan_second_level(const struct state *s, const struct service *svc, const struct step_run *run)
{
    return run->step == STEP_SWITCH_OFF &&
           (run->attempt % 2 == 0 || (run->attempt == 1 && second_level_has_served(s, svc)));
}

bool plan_fence_stops(const struct state *s, const struct operation *op)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *off = operation_run(op, STEP_SWITCH_OFF, SITE_NONE);

    return op->state == OPERATION_RUNNING && off != NULL && off->state == RUN_PENDING &&
           promotion_needs_machine_off(svc) && plan_machine_serves_others(s, svc) && can_take_over(s, op);
}

node_id plan_run_node(const struct state *s, const struct operation *op, const struct step_run *run)
{
    const struct service *svc = &s->services[op->service];
    node_id executor = svc->views[run->site].executor;

    if (run->step == STEP_SWITCH_OFF)
        return switches_off(s, op);
    if (run->step == STEP_WATCHDOG)
        return switches_off(s, op) != 0 ? svc->lease.holder : 0;
    if (certificate_needs_holder(run->step) && svc->lease.site == run->site && svc->lease.holder != 0)
        return svc->lease.holder;
    return executor != 0 ? executor : state_site_node(s, run->site);
}

/* A takeover must not wait for the site that it replaces. A runbook does wait: a person has asked for it at every site. */
struct phrase plan_run_left_out(const struct state *s, const struct operation *op, const struct step_run *run)
{
    if (op->state != OPERATION_PROMOTED || !operation_run_is_elsewhere(op, run) ||
        !plan_run_due(&s->services[op->service], op, run, RUN_HELD_MS))
        return (struct phrase){ 0 };
    if (!state_heard(s, plan_run_node(s, op, run)))
        return phrase_of(PHRASE_SITE_AWAY, "");
    return operation_target_unproven(op) ? phrase_of(PHRASE_TARGET_UNPROVEN, "%s", state_site_name(s, op->to))
                                         : (struct phrase){ 0 };
}
