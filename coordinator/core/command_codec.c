#include "base/check.h"
#include "core/codec.h"
#include "core/command.h"
#include "core/gates.h"
#include "core/version.h"

#include <string.h>

/* version u8, kind u8, at_ms i64, who, and what the kind needs. */
#define OUTCOME_VERSION 1

ENUM_WORDS(command_word, enum command_kind, COMMAND_LIST, "unknown");

/* A text of a command has no control characters, except for the marks of a phrase where it may be one. Others would pass for those marks (core/phrase.h), or for a new line in a report's
 * evidence (core/chain). A writer turns them into blanks, and a reader refuses them. */
static void visit_text(struct codec *c, char *field, size_t capacity_bytes, bool may_be_phrase)
{
    static const char marks[] = { PHRASE_OPENS, PHRASE_CLOSES, '\t', '\0' };
    char line[PHRASE_MAX_BYTES];
    const char *kept;

    ASSERT(capacity_bytes <= sizeof line);
    if (c->reading)
        codec_text(c, field, capacity_bytes);
    kept = may_be_phrase && field[0] == PHRASE_OPENS ? marks : "";
    for (size_t i = 0; i < capacity_bytes; i++)
        line[i] = field[i] != '\0' && (unsigned char)field[i] < ' ' && strchr(kept, field[i]) == NULL ? ' ' : field[i];
    if (!c->reading)
        codec_text(c, line, capacity_bytes);
    else if (memcmp(line, field, capacity_bytes) != 0)
        codec_refuse(c);
}

static void visit_line(struct codec *c, char *field, size_t capacity_bytes)
{
    visit_text(c, field, capacity_bytes, false);
}

/* A person's reason is a line, and the leader's is a phrase. */
static void visit_reason(struct codec *c, char reason[DETAIL_MAX_BYTES])
{
    visit_text(c, reason, DETAIL_MAX_BYTES, true);
}

static void visit_cluster_init(struct codec *c, struct command *m)
{
    codec_u64(c, &m->cluster_init.cluster_id);
    codec_u32(c, &m->cluster_init.election_ms);
    codec_members(c, m->cluster_init.members, false);
    codec_sites(c, m->cluster_init.sites);
}

static void visit_service_put(struct codec *c, struct command *m)
{
    codec_u64(c, &m->service_put.replaces);
    codec_record(c, &service_record, &m->service_put.config);
}

static void visit_service_remove(struct codec *c, struct command *m)
{
    codec_u64(c, &m->service_remove.replaces);
    visit_line(c, m->service_remove.name, sizeof(m->service_remove.name));
}

static void visit_service_set(struct codec *c, struct command *m)
{
    codec_service(c, &m->service_set.service);
    CODEC_ENUM(c, &m->service_set.change, SERVICE_CHANGE_COUNT);
    codec_u32(c, &m->service_set.for_ms);
    visit_line(c, m->service_set.reason, sizeof(m->service_set.reason));
}

static void visit_quorum_back(struct codec *c, struct command *m)
{
    codec_u64(c, &m->quorum_back.term);
}

static void visit_node_started(struct codec *c, struct command *m)
{
    codec_u64(c, &m->node_started.node);
    codec_u8(c, &m->node_started.version);
}

static void visit_cluster_version(struct codec *c, struct command *m)
{
    codec_u8(c, &m->cluster_version.version);
}

static void visit_rejoin(struct codec *c, struct command *m)
{
    codec_service(c, &m->rejoin.service);
    codec_site(c, &m->rejoin.site);
}

static void visit_drill_start(struct codec *c, struct command *m)
{
    codec_service(c, &m->drill_start.service);
    CODEC_ENUM(c, &m->drill_start.mode, DRILL_MODE_COUNT);
    codec_site_or_none(c, &m->drill_start.from);
    codec_site(c, &m->drill_start.to);
    codec_u32(c, &m->drill_start.soak_ms);
    codec_bool(c, &m->drill_start.by_hand);
    codec_bool(c, &m->drill_start.scheduled);
    visit_reason(c, m->drill_start.reason);
}

static void visit_drill_stop(struct codec *c, struct command *m)
{
    codec_u64(c, &m->drill_stop.drill);
    codec_bool(c, &m->drill_stop.failed);
    visit_reason(c, m->drill_stop.reason);
}

static void visit_node_heard(struct codec *c, struct command *m)
{
    codec_u64(c, &m->node_heard.node);
    codec_bool(c, &m->node_heard.heard);
}

static void visit_opinion(struct codec *c, struct command *m)
{
    codec_u64(c, &m->opinion.node);
    codec_u64(c, &m->opinion.config_version);
    codec_service(c, &m->opinion.service);
    codec_site(c, &m->opinion.site);
    codec_opinion(c, &m->opinion.opinion);
    codec_bool(c, &m->opinion.beside_server);
    codec_u64(c, &m->opinion.follows_epoch);
}

static void visit_executor_set(struct codec *c, struct command *m)
{
    codec_service(c, &m->executor_set.service);
    codec_site(c, &m->executor_set.site);
    codec_u64(c, &m->executor_set.node);
}

static void visit_grant(struct codec *c, struct command *m)
{
    codec_service(c, &m->grant.service);
    codec_site(c, &m->grant.site);
    codec_u64(c, &m->grant.node);
    codec_u64(c, &m->grant.last_epoch);
    codec_enforcement(c, &m->grant.enforcement);
}

static void visit_renew(struct codec *c, struct command *m)
{
    codec_service(c, &m->renew.service);
    codec_u64(c, &m->renew.epoch);
    codec_u64(c, &m->renew.node);
    codec_u32(c, &m->renew.ttl_ms);
    codec_enforcement(c, &m->renew.enforcement);
}

static void visit_lease_expired(struct codec *c, struct command *m)
{
    codec_service(c, &m->lease_expired.service);
    codec_u64(c, &m->lease_expired.epoch);
    codec_u64(c, &m->lease_expired.renewed_index);
}

static void visit_promises_ended(struct codec *c, struct command *m)
{
    codec_service(c, &m->promises_ended.service);
    codec_u64(c, &m->promises_ended.epoch);
    codec_u64(c, &m->promises_ended.node);
}

static void visit_followed(struct codec *c, struct command *m)
{
    codec_service(c, &m->followed.service);
    CODEC_ENUM(c, &m->followed.what, FOLLOWED_COUNT);
    codec_u64(c, &m->followed.operation);
    visit_line(c, m->followed.detail, sizeof(m->followed.detail));
}

static void visit_notified(struct codec *c, struct command *m)
{
    codec_told(c, &m->notified.told);
    codec_service(c, &m->notified.service);
    visit_line(c, m->notified.to, sizeof(m->notified.to));
    codec_bool(c, &m->notified.taken);
    visit_line(c, m->notified.failure, sizeof(m->notified.failure));
}

static void visit_sighting(struct codec *c, struct command *m)
{
    codec_service(c, &m->sighting.service);
    codec_site(c, &m->sighting.site);
    codec_u64(c, &m->sighting.epoch);
    codec_u64(c, &m->sighting.node);
    codec_u64(c, &m->sighting.looked_index);
}

static void visit_gates_noted(struct codec *c, struct command *m)
{
    codec_service(c, &m->gates_noted.service);
    codec_site_or_none(c, &m->gates_noted.target);
    codec_mask32(c, &m->gates_noted.gates, GATE_COUNT);
}

static void visit_operation_start(struct codec *c, struct command *m)
{
    codec_service(c, &m->operation_start.service);
    CODEC_ENUM(c, &m->operation_start.kind, OPERATION_KIND_COUNT);
    codec_site_or_none(c, &m->operation_start.from);
    codec_site_or_none(c, &m->operation_start.to);
    codec_u64(c, &m->operation_start.epoch);
    codec_mask32(c, &m->operation_start.overrides, GATE_COUNT);
    codec_bool(c, &m->operation_start.of_drill);
    visit_reason(c, m->operation_start.reason);
    visit_line(c, m->operation_start.runbook, sizeof(m->operation_start.runbook));
    visit_line(c, m->operation_start.argument, sizeof(m->operation_start.argument));
}

/* Also for abort and operator_certificate: in the union they are the same struct. */
static void visit_operation_id(struct codec *c, struct command *m)
{
    codec_u64(c, &m->operation_approve.operation);
    visit_text(c, m->operation_approve.reason, PHRASE_MAX_BYTES, m->kind == COMMAND_OPERATION_ABORT);
}

static void visit_step_assign(struct codec *c, struct command *m)
{
    codec_u64(c, &m->step_assign.operation);
    codec_count(c, &m->step_assign.run, RUNS_MAX - 1);
    codec_u32(c, &m->step_assign.attempt);
    codec_u64(c, &m->step_assign.node);
}

static void visit_step_result(struct codec *c, struct command *m)
{
    struct step_result *result = &m->step_result.result;

    codec_u64(c, &m->step_result.operation);
    codec_count(c, &m->step_result.run, RUNS_MAX - 1);
    codec_u32(c, &m->step_result.attempt);
    codec_u64(c, &m->step_result.epoch);
    codec_u64(c, &m->step_result.node);
    codec_bool(c, &result->ok);
    visit_line(c, result->detail, sizeof(result->detail));
    codec_position(c, &result->position);
    codec_u64(c, &result->machine);
    codec_instances(c, &result->instance_count, result->instances);
}

static void visit_step_output(struct codec *c, struct command *m)
{
    codec_u64(c, &m->step_output.operation);
    codec_count(c, &m->step_output.run, RUNS_MAX - 1);
    codec_u32(c, &m->step_output.attempt);
    codec_u64(c, &m->step_output.node);
    visit_line(c, m->step_output.line, sizeof(m->step_output.line));
}

/* Also for step_begin, likewise. */
static void visit_step_word(struct codec *c, struct command *m)
{
    codec_u64(c, &m->step_skip.operation);
    visit_line(c, m->step_skip.step, sizeof(m->step_skip.step));
    visit_line(c, m->step_skip.reason, sizeof(m->step_skip.reason));
    codec_bool(c, &m->step_skip.approves);
}

static void visit_promote(struct codec *c, struct command *m)
{
    codec_u64(c, &m->promote.operation);
    codec_u64(c, &m->promote.old_epoch);
    codec_site(c, &m->promote.site);
}

static void visit_member_add(struct codec *c, struct command *m)
{
    visit_line(c, m->member_add.name, sizeof(m->member_add.name));
    visit_line(c, m->member_add.address, sizeof(m->member_add.address));
    visit_line(c, m->member_add.site, sizeof(m->member_add.site));
    codec_bool(c, &m->member_add.witness);
    codec_bool(c, &m->member_add.voter);
}

/* Also for member_set, likewise. */
static void visit_member_change(struct codec *c, struct command *m)
{
    codec_u64(c, &m->member_remove.node);
    codec_bool(c, &m->member_remove.voter);
    codec_mask32(c, &m->member_remove.overrides, GATE_COUNT);
    visit_line(c, m->member_remove.reason, sizeof(m->member_remove.reason));
}

static void visit_lead(struct codec *c, struct command *m)
{
    codec_u64(c, &m->lead.node);
}

static void visit_recover(struct codec *c, struct command *m)
{
    codec_u64(c, &m->recover.generation);
    codec_u64(c, &m->recover.node);
    visit_line(c, m->recover.reason, sizeof(m->recover.reason));
}

static void visit_nothing(struct codec *c, struct command *m)
{
    (void)c;
    (void)m;
}

#define VISITOR(kind, word, sender, handler, visitor) [kind] = visitor,
static void (*const visitors[COMMAND_KIND_COUNT])(struct codec *c, struct command *m) = { COMMAND_LIST(VISITOR) };

void command_clear(struct command *c, enum command_kind kind)
{
    memset(c, 0, kind == COMMAND_SERVICE_PUT ? sizeof *c : offsetof(struct command, service_put));
    c->kind = kind;
}

void command_start(struct command *c, const struct state *s, service_id service, enum operation_kind kind, site_id to)
{
    const struct service *svc = &s->services[service];

    command_clear(c, COMMAND_OPERATION_START);
    c->operation_start = (struct command_operation_start){
        .service = service, .kind = kind, .from = svc->primary, .to = to, .epoch = svc->lease.epoch
    };
}

static void visit_command(struct codec *c, uint8_t version, struct command *m)
{
    codec_version(c, version);
    CODEC_ENUM(c, &m->kind, COMMAND_KIND_COUNT);
    if (!codec_ok(c))
        return;
    if (c->reading)
        command_clear(m, m->kind);
    codec_i64(c, &m->at_ms);
    visit_line(c, m->who, sizeof(m->who));
    visitors[m->kind](c, m);
}

enum status command_encode(const struct command *c, uint8_t version, void *out, size_t capacity_bytes,
                           size_t *length_bytes)
{
    struct codec codec;

    codec_write_init(&codec, out, capacity_bytes);
    visit_command(&codec, version, (struct command *)(uintptr_t)c); /* a writing codec changes nothing */
    return codec_written(&codec, length_bytes);
}

enum status command_decode(struct command *c, const void *bytes, size_t length_bytes, struct error *err)
{
    const uint8_t *head = bytes;
    struct codec codec;

    if (length_bytes >= 2 && head[0] > program_version)
        return error_set(err, STATUS_CORRUPT, "a command of cluster version %u, and this coordd reads up to %u",
                         head[0], program_version);
    if (length_bytes >= 2 && head[1] >= COMMAND_KIND_COUNT)
        return error_set(err, STATUS_CORRUPT, "command: kind %u is not known here", head[1]);
    codec_read_init(&codec, bytes, length_bytes);
    visit_command(&codec, 0, c);
    return codec_read_done(&codec, length_bytes >= 2 ? command_word(head[1]) : "command", err);
}

static void visit_outcome(struct codec *c, struct outcome *o)
{
    codec_constant8(c, OUTCOME_VERSION);
    CODEC_ENUM(c, &o->status, STATUS_COUNT);
    codec_u64(c, &o->value);
    codec_text(c, o->reason, sizeof(o->reason));
}

enum status outcome_encode(const struct outcome *o, void *out, size_t capacity_bytes, size_t *length_bytes)
{
    struct codec codec;

    codec_write_init(&codec, out, capacity_bytes);
    visit_outcome(&codec, (struct outcome *)(uintptr_t)o);
    return codec_written(&codec, length_bytes);
}

enum status outcome_decode(struct outcome *o, const void *bytes, size_t length_bytes)
{
    struct codec codec;

    memset(o, 0, sizeof(*o));
    codec_read_init(&codec, bytes, length_bytes);
    visit_outcome(&codec, o);
    return codec_read_done(&codec, "outcome", NULL);
}
