#include "core/codec.h"
#include "core/fsm.h"
#include "core/gates.h"
#include "core/version.h"

#include "base/check.h"
#include "base/crc32c.h"
#include "core/partner.h"

#include <inttypes.h>

/* magic u32, cluster version u32, length u32 and CRC-32C u32 of what follows: the state. Empty slots are not written: a reader finds them as
 * state_init makes them, so a slot that is freed must be left like that. */
#define SNAPSHOT_MAGIC 0x53524f43u /* "CORS" */
#define SNAPSHOT_HEAD_BYTES 16u

/* INT64_MAX is a time that never comes, and nothing is added to it. */
static void visit_time_or_never(struct codec *c, int64_t *ms)
{
    codec_i64(c, ms);
    if (*ms < 0 || (*ms > TIME_MS_MAX && *ms != INT64_MAX))
        codec_refuse(c);
}

static void visit_lease(struct codec *c, struct lease *l)
{
    CODEC_ENUM(c, &l->state, LEASE_STATE_COUNT);
    codec_site_or_none(c, &l->site);
    codec_u64(c, &l->holder);
    codec_u64(c, &l->epoch);
    codec_u64(c, &l->renewed_index);
    codec_u64(c, &l->ended_index);
    codec_u64(c, &l->promises_ended_index);
    codec_u32(c, &l->ttl_ms);
    codec_enforcement(c, &l->enforcement);
    codec_bool(c, &l->moved);
    codec_instances(c, &l->instance_count, l->instances);
}

static void visit_partner(struct codec *c, struct partner *p)
{
    codec_u64(c, &p->order);
    codec_site_or_none(c, &p->site);
    codec_bool(c, &p->in_sync);
    codec_bool(c, &p->starved);
    codec_count(c, &p->waited_count, PARTNER_PATIENCE);
    codec_u64(c, &p->awaited_lsn);
    codec_u64(c, &p->confirmed_lsn);
    codec_bool(c, &p->has_former);
    codec_site(c, &p->former);
}

static void visit_proof(struct codec *c, struct proof *p)
{
    for (unsigned i = 0; i < CERTIFICATE_KIND_COUNT; i++) {
        codec_u64(c, &p->kinds[i].epoch);
        codec_u64(c, &p->kinds[i].index);
    }
    codec_u64(c, &p->veto.epoch);
    codec_u64(c, &p->veto.index);
}

static uint64_t view_opinions(const struct site_view *v)
{
    uint64_t used = 0;

    for (unsigned i = 0; i < NODES_MAX; i++)
        used |= opinion_equal(&v->opinions[i], &(struct opinion){ 0 }) ? 0 : UINT64_C(1) << i;
    return used;
}

static bool view_is_set(const struct site_view *v)
{
    return v->executor != 0 || v->executor_index != 0 || v->beside_server != 0 || v->verdict != VERDICT_UNKNOWN ||
           v->evidence != 0 || v->verdict_ms != 0 || v->unreceived_ms != 0 || v->aborted_ms != 0 ||
           v->switched_ms != 0 || v->rejoin_until_ms != 0 || v->behind || v->left_behind || v->rival || v->stands_in ||
           v->unclosed || v->forgotten_epoch != 0 || v->closed_for_good || v->unseen_version != 0 || v->led_in != 0 ||
           view_opinions(v) != 0;
}

static void visit_view(struct codec *c, struct site_view *v)
{
    uint64_t opinions = codec_slots(c, c->reading ? 0 : view_opinions(v), NODES_MAX);

    codec_u64(c, &v->executor);
    codec_u64(c, &v->executor_index);
    codec_u64(c, &v->beside_server);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (opinions >> i & 1)
            codec_opinion(c, &v->opinions[i]);
    }
    CODEC_ENUM(c, &v->verdict, VERDICT_COUNT);
    codec_mask8(c, &v->evidence, EVIDENCE_KIND_COUNT);
    codec_time(c, &v->verdict_ms);
    codec_time(c, &v->unreceived_ms);
    codec_time(c, &v->aborted_ms);
    codec_time(c, &v->switched_ms);
    codec_bool(c, &v->behind);
    codec_bool(c, &v->left_behind);
    codec_bool(c, &v->rival);
    codec_bool(c, &v->stands_in);
    codec_bool(c, &v->unclosed);
    codec_u64(c, &v->forgotten_epoch);
    codec_bool(c, &v->closed_for_good);
    codec_time(c, &v->rejoin_until_ms);
    codec_u64(c, &v->unseen_version);
    codec_u32(c, &v->led_in);
}

static void visit_run(struct codec *c, struct step_run *run)
{
    CODEC_ENUM(c, &run->step, STEP_COUNT);
    codec_text(c, run->name, sizeof(run->name));
    codec_count(c, &run->takeover, STEP_PLACES - 1);
    codec_site(c, &run->site);
    CODEC_ENUM(c, &run->state, RUN_STATE_COUNT);
    codec_u32(c, &run->attempt);
    codec_u32(c, &run->mended);
    codec_u64(c, &run->node);
    codec_u64(c, &run->epoch);
    codec_time(c, &run->assigned_ms);
    codec_time(c, &run->ended_ms);
    visit_time_or_never(c, &run->retry_after_ms);
    codec_text(c, run->detail.facts, PHRASE_MAX_BYTES);
    codec_text(c, run->output, sizeof(run->output));
    codec_position(c, &run->position);
}

static void visit_operation(struct codec *c, struct operation *op)
{
    codec_u64(c, &op->id);
    if (op->id == 0)
        codec_refuse(c); /* id 0 is written as "absent" */
    CODEC_ENUM(c, &op->kind, OPERATION_KIND_COUNT);
    CODEC_ENUM(c, &op->state, OPERATION_STATE_COUNT);
    codec_service(c, &op->service);
    codec_site_or_none(c, &op->from);
    codec_site(c, &op->to);
    codec_u64(c, &op->old_epoch);
    codec_u64(c, &op->new_epoch);
    CODEC_ENUM(c, &op->certificate, CERTIFICATE_KIND_COUNT);
    codec_bool(c, &op->synchronous);
    codec_bool(c, &op->needs_partner);
    codec_bool(c, &op->unleased);
    codec_bool(c, &op->wrote_on);
    codec_time(c, &op->detected_ms);
    codec_time(c, &op->renewed_ms);
    codec_time(c, &op->started_ms);
    codec_time(c, &op->certified_ms);
    codec_time(c, &op->promoted_ms);
    codec_time(c, &op->ended_ms);
    codec_time(c, &op->partner_ms);
    for (unsigned i = 0; i < FOLLOWED_COUNT; i++)
        codec_time(c, &op->followed_ms[i]);
    codec_text(c, op->who, sizeof(op->who));
    codec_text(c, op->reason, sizeof(op->reason));
    codec_text(c, op->runbook, sizeof(op->runbook));
    codec_text(c, op->argument, sizeof(op->argument));
    codec_u64(c, &op->drill);
    codec_mask32(c, &op->overrides, GATE_COUNT);
    codec_count(c, &op->run_count, RUNS_MAX);
    for (unsigned i = 0; codec_ok(c) && i < op->run_count; i++)
        visit_run(c, &op->runs[i]);
}

static void visit_drill(struct codec *c, struct drill *d)
{
    codec_u64(c, &d->id);
    if (d->id == 0)
        codec_refuse(c); /* id 0 is written as "absent" */
    CODEC_ENUM(c, &d->mode, DRILL_MODE_COUNT);
    CODEC_ENUM(c, &d->phase, DRILL_PHASE_COUNT);
    codec_site(c, &d->home);
    codec_site(c, &d->away);
    codec_u32(c, &d->soak_ms);
    codec_bool(c, &d->by_hand);
    codec_bool(c, &d->stranded);
    codec_bool(c, &d->scheduled);
    codec_bool(c, &d->owes_teardown);
    codec_u64(c, &d->clone_node);
    codec_count(c, &d->undone_count, DRILL_RETURNS_MAX);
    codec_u64(c, &d->operation);
    codec_time(c, &d->started_ms);
    codec_time(c, &d->phase_ms);
    codec_time(c, &d->ended_ms);
    visit_time_or_never(c, &d->due_ms);
    codec_text(c, d->who, sizeof(d->who));
    codec_text(c, d->reason, sizeof(d->reason));
    codec_text(c, d->detail.facts, PHRASE_MAX_BYTES);
}

static void visit_schedule(struct codec *c, struct schedule *schedule)
{
    for (unsigned i = 0; i < SCHEDULE_ROWS; i++) {
        codec_time(c, &schedule->since_ms[i]);
        codec_time(c, &schedule->planned_ms[i]);
    }
    codec_time(c, &schedule->alarmed_ms);
    codec_time(c, &schedule->failover_ms);
    codec_time(c, &schedule->checked_ms);
    codec_time(c, &schedule->low_since_ms);
    codec_count(c, &schedule->finding_count, RUNS_MAX);
    codec_count(c, &schedule->scored_count, RUNS_MAX);
    for (unsigned i = 0; i < FINDINGS_KEPT; i++)
        codec_text(c, schedule->findings[i].facts, PHRASE_MAX_BYTES);
}

static void visit_outage(struct codec *c, struct outage *outage)
{
    codec_u64(c, &outage->id);
    if (outage->id == 0)
        codec_refuse(c); /* id 0 is written as "absent" */
    codec_time(c, &outage->began_ms);
    codec_time(c, &outage->ended_ms);
    for (unsigned i = 0; i < NOTIFY_MAX; i++) {
        codec_told(c, &outage->told[i]);
        codec_u32(c, &outage->untold_ms[i]);
    }
    codec_site(c, &outage->site);
    codec_bool(c, &outage->lasts);
    codec_bool(c, &outage->step_skipped);
}

static void visit_service(struct codec *c, struct service *svc)
{
    uint64_t views = 0;

    if (c->reading)
        svc->present = true;
    codec_record(c, &service_record, &svc->config);
    codec_u64(c, &svc->config_version);
    codec_u64(c, &svc->configured_index);
    codec_u64(c, &svc->partnerless_move);
    codec_u16(c, &svc->takeover_owed);
    codec_mask8(c, &svc->undo_owed, SITES_MAX);
    codec_mask8(c, &svc->undo_aborted, SITES_MAX);
    codec_mask8(c, &svc->leave_owed, SITES_MAX);
    codec_mask8(c, &svc->leave_due, SITES_MAX);
    codec_text(c, svc->configured_by, sizeof(svc->configured_by));
    codec_bool(c, &svc->armed);
    codec_bool(c, &svc->paused);
    codec_time(c, &svc->paused_until_ms);
    codec_time(c, &svc->enforced_ms);
    codec_time(c, &svc->restored_ms);
    for (unsigned i = 0; i < TRAIL_COUNT; i++)
        codec_u64(c, &svc->trail.lsns[i]);
    codec_time(c, &svc->trail.newest_ms);
    codec_text(c, svc->paused_why.facts, PHRASE_MAX_BYTES);
    codec_u64(c, &svc->enforced_index);
    codec_u64(c, &svc->glass_index);
    codec_site_or_none(c, &svc->primary);
    codec_u64(c, &svc->mark.system);
    codec_u32(c, &svc->mark.timeline);
    codec_u32(c, &svc->mark.newest_timeline);
    codec_u64(c, &svc->mark.lsn);
    codec_u64(c, &svc->mark.target_lsn);
    codec_u64(c, &svc->mark.instance);
    visit_partner(c, &svc->partner);
    visit_lease(c, &svc->lease);
    codec_time(c, &svc->renewed_ms);
    codec_time(c, &svc->written_ms);
    codec_time(c, &svc->returned_ms);
    visit_proof(c, &svc->proof);
    for (unsigned i = 0; !c->reading && i < SITES_MAX; i++)
        views |= view_is_set(&svc->views[i]) ? UINT64_C(1) << i : 0;
    views = codec_slots(c, views, SITES_MAX);
    for (unsigned i = 0; i < SITES_MAX; i++) {
        if (views >> i & 1)
            visit_view(c, &svc->views[i]);
    }
    if (codec_present(c, svc->operation.id != 0))
        visit_operation(c, &svc->operation);
    if (codec_present(c, svc->drill.id != 0))
        visit_drill(c, &svc->drill);
    if (codec_present(c, svc->earlier_drill.id != 0))
        visit_drill(c, &svc->earlier_drill);
    for (unsigned i = 0; i < DRILL_MODE_COUNT; i++)
        codec_time(c, &svc->drill_passed_ms[i]);
    visit_schedule(c, &svc->schedule);
    codec_time(c, &svc->last_failover_ms);
    codec_mask32(c, &svc->gates_noted, GATE_COUNT);
    codec_time(c, &svc->outage.unusable_ms);
    codec_u64(c, &svc->outage.began_lsn);
    if (codec_present(c, svc->outage.id != 0))
        visit_outage(c, &svc->outage);
}

/* Each service follows its number; the numbers rise. */
static void visit_services(struct codec *c, struct state *s)
{
    uint8_t count = 0;
    service_id next = 0;

    for (unsigned i = 0; i < s->service_end; i++) /* each of the others would cost a page fault */
        count = (uint8_t)(count + s->services[i].present);
    codec_count(c, &count, SERVICES_MAX);
    for (; codec_ok(c) && count > 0; next++, count--) {
        service_id lowest = next;

        while (!c->reading && !s->services[next].present)
            next++;
        codec_service(c, &next);
        if (next < lowest)
            codec_refuse(c);
        if (!codec_ok(c))
            return;
        visit_service(c, &s->services[next]);
        if (c->reading)
            s->service_end = next + 1u;
    }
}

static void visit_event(struct codec *c, struct event *e)
{
    codec_u64(c, &e->index);
    codec_time(c, &e->at_ms);
    CODEC_ENUM(c, &e->fact, FACT_COUNT);
    codec_service_or_none(c, &e->service);
    codec_site_or_none(c, &e->site);
    codec_u64(c, &e->operation);
    codec_text(c, e->facts, sizeof(e->facts));
}

/* Numbers rise by one and none is removed, so the last number says which are kept. */
static void visit_events(struct codec *c, struct event_ring *ring)
{
    uint64_t kept;

    codec_u64(c, &ring->last_number);
    kept = ring->last_number < EVENTS_MAX ? ring->last_number : EVENTS_MAX;
    for (uint64_t n = ring->last_number - kept + 1; codec_ok(c) && kept > 0; n++, kept--) {
        struct event *e = &ring->slots[n % EVENTS_MAX];

        if (c->reading)
            e->number = n;
        else if (e->number != n)
            codec_refuse(c);
        visit_event(c, e);
    }
}

static void visit_state(struct codec *c, struct state *s)
{
    uint64_t incidents = 0;

    codec_u64(c, &s->applied_index);
    codec_time(c, &s->now_ms);
    codec_u64(c, &s->cluster_id);
    codec_u8(c, &s->cluster_version);
    codec_u64(c, &s->generation);
    codec_u64(c, &s->generation_index);
    codec_u64(c, &s->quorum_term);
    codec_u64(c, &s->quorum_index);
    codec_time(c, &s->quorum_ms);
    codec_u64(c, &s->next_member_id);
    codec_u64(c, &s->lead_wanted);
    codec_time(c, &s->lead_wanted_ms);
    codec_u32(c, &s->election_ms);
    codec_u32(c, &s->drift_ppm);
    codec_u64(c, &s->epoch_counter);
    codec_u64(c, &s->config_version);
    for (unsigned i = 0; i < ABANDONED_MAX; i++) {
        codec_u32(c, &s->abandoned.newest_timeline[i]);
        if (s->abandoned.newest_timeline[i] == 0)
            break; /* the rest is unused */
        codec_u64(c, &s->abandoned.system[i]);
    }
    codec_members(c, s->members, true);
    codec_sites(c, s->sites);
    visit_services(c, s);
    codec_u32(c, &s->incident_count);
    for (unsigned i = 0; !c->reading && i < INCIDENTS_MAX; i++)
        incidents |= s->incidents[i].id != 0 ? UINT64_C(1) << i : 0;
    incidents = codec_slots(c, incidents, INCIDENTS_MAX);
    for (unsigned i = 0; codec_ok(c) && i < INCIDENTS_MAX; i++) {
        if (incidents >> i & 1)
            visit_operation(c, &s->incidents[i]);
    }
    for (unsigned i = 0; i < CHAIN_KEPT && i <= s->incident_count; i++)
        codec_text(c, s->chain[i], sizeof(s->chain[i]));
    visit_events(c, &s->events);
}

static void visit_head(struct codec *c, uint32_t *version, uint32_t *length_bytes, uint32_t *crc)
{
    codec_constant(c, SNAPSHOT_MAGIC);
    codec_u32(c, version);
    codec_u32(c, length_bytes);
    codec_u32(c, crc);
}

enum status snapshot_encode(const struct state *s, void *out, size_t capacity_bytes, size_t *length_bytes)
{
    uint8_t *body = (uint8_t *)out + SNAPSHOT_HEAD_BYTES;
    struct codec head, codec;
    size_t body_bytes, head_bytes;
    uint32_t version = s->cluster_version, length, crc;
    enum status status;

    *length_bytes = 0;
    if (capacity_bytes < SNAPSHOT_HEAD_BYTES)
        return STATUS_FULL;
    codec_write_init(&codec, body, capacity_bytes - SNAPSHOT_HEAD_BYTES);
    codec.version = s->cluster_version;
    visit_state(&codec, (struct state *)(uintptr_t)s); /* a writing codec changes nothing */
    status = codec_written(&codec, &body_bytes);
    if (status != STATUS_OK)
        return status;
    if (body_bytes > SNAPSHOT_MAX_BYTES - SNAPSHOT_HEAD_BYTES)
        return STATUS_FULL;
    length = (uint32_t)body_bytes;
    crc = crc32c(0, body, body_bytes);
    codec_write_init(&head, out, SNAPSHOT_HEAD_BYTES);
    visit_head(&head, &version, &length, &crc);
    status = codec_written(&head, &head_bytes);
    ASSERT(status == STATUS_OK && head_bytes == SNAPSHOT_HEAD_BYTES);
    *length_bytes = SNAPSHOT_HEAD_BYTES + body_bytes;
    return STATUS_OK;
}

enum status snapshot_decode(struct state *s, const void *bytes, size_t length_bytes, struct error *err)
{
    const uint8_t *body = (const uint8_t *)bytes + SNAPSHOT_HEAD_BYTES;
    uint32_t version = 0, length = 0, crc = 0;
    struct codec codec;

    if (length_bytes < SNAPSHOT_HEAD_BYTES || length_bytes > SNAPSHOT_MAX_BYTES)
        return error_set(err, STATUS_CORRUPT, "snapshot: %zu bytes is no length of one", length_bytes);
    codec_read_init(&codec, bytes, SNAPSHOT_HEAD_BYTES);
    visit_head(&codec, &version, &length, &crc);
    if (!codec_ok(&codec) || version < CLUSTER_VERSION_FIRST)
        return error_set(err, STATUS_CORRUPT, "snapshot: no snapshot of ours");
    if (version > program_version)
        return error_set(err, STATUS_CORRUPT,
                         "a snapshot of cluster version %" PRIu32 ", and this coordd reads up to %u", version,
                         program_version);
    if (length != length_bytes - SNAPSHOT_HEAD_BYTES)
        return error_set(err, STATUS_CORRUPT, "snapshot: %zu bytes where its head says %u",
                         length_bytes - SNAPSHOT_HEAD_BYTES, length);
    if (crc != crc32c(0, body, length))
        return error_set(err, STATUS_CORRUPT, "snapshot: its checksum does not match");
    state_init_zeroed(s);
    codec_read_init(&codec, body, length);
    codec.version = (uint8_t)version;
    visit_state(&codec, s);
    if (codec_ok(&codec) && s->cluster_version != version)
        return error_set(err, STATUS_CORRUPT, "a snapshot written in cluster version %" PRIu32 " holds a state of %u",
                         version, s->cluster_version);
    return codec_read_done(&codec, "snapshot", err);
}
