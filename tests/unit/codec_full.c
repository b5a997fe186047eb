#include "codec_full.h"

#include "tests/test.h"

void full_member(struct member *m, node_id id)
{
    m->id = id;
    END(m->name);
    END(m->address);
}

static void full_steps(struct takeover_step steps[TAKEOVER_MAX])
{
    for (unsigned i = 0; i < TAKEOVER_MAX; i++) {
        struct takeover_step *step = &steps[i];

        END(step->action);
        END(step->with);
        END(step->name);
        step->on_failure = ON_FAILURE_COUNT - 1;
        step->at = AT_COUNT - 1;
        step->approve = step->reads_site = true;
        step->after_count = TAKEOVER_AFTER_MAX;
        for (unsigned k = 0; k < TAKEOVER_AFTER_MAX; k++)
            END(step->after[k]);
    }
}

static void full_notify(struct notify_config *n)
{
    n->receiver.kind = RECEIVER_KIND_COUNT - 1;
    END(n->receiver.to);
    END(n->receiver.component);
    END(n->receiver.from);
    n->receiver.recipient_count = RECIPIENTS_MAX;
    for (unsigned i = 0; i < RECIPIENTS_MAX; i++)
        END(n->receiver.recipients[i]);
    END(n->text);
    END(n->resolved);
}

void full_config(struct service_config *c)
{
    END(c->name);
    c->profile = PROFILE_CAUTIOUS;
    c->mode = MODE_SHADOW;
    c->replication = REPLICATION_COUNT - 1;
    c->drills.check = c->drills.isolated = c->drills.switchover = c->drills.loss = PERIOD_ANNUALLY;
    c->drills.move_day = DAY_SUNDAY;
    END(c->drills.backup_program);
    c->primary = SITES_MAX - 1;
    c->takeover_count = TAKEOVER_MAX;
    full_steps(c->takeover);
    c->runbook_count = RUNBOOKS_MAX;
    for (unsigned i = 0; i < RUNBOOKS_MAX; i++) {
        END(c->runbooks[i].name);
        c->runbooks[i].step_count = RUNBOOK_STEPS_MAX / RUNBOOKS_MAX;
        full_steps(c->runbooks[i].steps);
        for (unsigned k = c->runbooks[i].step_count; k < TAKEOVER_MAX; k++)
            memset(&c->runbooks[i].steps[k], 0, sizeof(struct takeover_step));
    }
    END(c->on_abort);
    END(c->on_leave);
    c->notify_count = NOTIFY_MAX;
    for (unsigned i = 0; i < NOTIFY_MAX; i++)
        full_notify(&c->notify[i]);
    c->site_count = SITES_MAX;
    for (unsigned i = 0; i < SITES_MAX; i++) {
        struct site_config *s = &c->sites[i];

        s->site = (site_id)i;
        END(s->host);
        END(s->user);
        END(s->dbname);
        END(s->password);
        s->tls = POSTGRES_TLS_OFF;
        END(s->health_url);
        END(s->requests_url);
        END(s->publish_address);
        END(s->switch_off);
        END(s->switch_off_program);
        END(s->watchdog_program);
        s->switch_off_else_count = SWITCH_OFF_ELSE_MAX;
        for (unsigned k = 0; k < SWITCH_OFF_ELSE_MAX; k++)
            END(s->switch_off_else[k]);
    }
}

void full_opinion(struct opinion *o)
{
    o->word = OPINION_FAILED;
    o->role = ROLE_STANDBY;
    o->kinds_failed = KINDS_ALL;
    o->canary = CANARY_REFUSED;
    o->obstacle = OBSTACLE_COUNT - 1;
}

static void full_operation(struct operation *op)
{
    op->kind = OPERATION_PROMOTE;
    op->state = OPERATION_ABORTED;
    op->service = SERVICES_MAX - 1;
    op->from = SITE_NONE;
    op->certificate = CERT_OPERATOR;
    END(op->who);
    END(op->reason);
    END(op->runbook);
    END(op->argument);
    op->overrides = GATES_ALL;
    op->run_count = RUNS_MAX;
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        op->runs[i].step = STEP_RECONNECT;
        op->runs[i].state = RUN_SKIPPED;
        op->runs[i].takeover = STEP_PLACES - 1;
        END(op->runs[i].name);
        END(op->runs[i].detail.facts);
        END(op->runs[i].output);
    }
}

static void full_drill(struct drill *d)
{
    d->mode = DRILL_MODE_COUNT - 1;
    d->phase = DRILL_PHASE_COUNT - 1;
    d->undone_count = DRILL_RETURNS_MAX;
    d->home = SITES_MAX - 1;
    d->away = 0;
    d->by_hand = true;
    d->stranded = true;
    d->scheduled = true;
    END(d->who);
    END(d->reason);
    END(d->detail.facts);
}

static void full_service(struct service *svc)
{
    full_config(&svc->config);
    END(svc->configured_by);
    END(svc->paused_why.facts);
    svc->lease.state = LEASE_EXPIRED;
    svc->lease.instance_count = INSTANCES_MAX;
    for (unsigned i = 0; i < SITES_MAX; i++) {
        svc->views[i].verdict = VERDICT_DOWN;
        svc->views[i].evidence = KINDS_ALL;
        svc->views[i].unreceived_ms = INT64_MAX / 2;
        svc->views[i].aborted_ms = svc->views[i].switched_ms = INT64_MAX / 2;
        svc->views[i].behind = svc->views[i].closed_for_good = true;
        svc->views[i].rejoin_until_ms = INT64_MAX / 2;
        svc->views[i].unseen_version = UINT64_MAX;
        svc->views[i].led_in = UINT32_MAX;
        for (unsigned k = 0; k < NODES_MAX; k++)
            full_opinion(&svc->views[i].opinions[k]);
    }
    full_operation(&svc->operation);
    full_drill(&svc->drill);
    full_drill(&svc->earlier_drill);
    for (unsigned i = 0; i < FINDINGS_KEPT; i++)
        END(svc->schedule.findings[i].facts);
    svc->gates_noted = GATES_ALL;
    for (unsigned i = 0; i < NOTIFY_MAX; i++)
        svc->outage.told[i].notice = NOTICE_COUNT - 1;
}

void full_state(struct state *s)
{
    memset(s, 1, sizeof(*s));
    for (unsigned i = 0; i < NODES_MAX; i++)
        full_member(&s->members[i], i + 1);
    for (unsigned i = 0; i < SITES_MAX; i++)
        END(s->sites[i].name);
    for (unsigned i = 0; i < SERVICES_MAX; i++)
        full_service(&s->services[i]);
    for (unsigned i = 0; i < INCIDENTS_MAX; i++)
        full_operation(&s->incidents[i]);
    for (unsigned i = 0; i < CHAIN_KEPT; i++)
        END(s->chain[i]);
    s->service_end = SERVICES_MAX;
    s->events.last_number = 3 * EVENTS_MAX + 5;
    for (uint64_t n = s->events.last_number - EVENTS_MAX + 1; n <= s->events.last_number; n++) {
        struct event *e = &s->events.slots[n % EVENTS_MAX];

        e->number = n;
        e->fact = FACT_COUNT - 1;
        e->service = SERVICE_NONE;
        END(e->facts);
    }
}

size_t bytes_lost(const void *sent, const void *received, size_t length_bytes)
{
    const uint8_t *a = sent, *b = received;
    size_t count = 0;

    for (size_t i = 0; i < length_bytes; i++) {
        if (a[i] == b[i])
            continue;
        assert_int_equal(b[i], 0); /* and none came back as another */
        count++;
    }
    return count;
}
