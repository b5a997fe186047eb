/* The record of one operation, or of one drill with its operations: what happened, what it cost, what proves it and what was left behind. Signed, the record
 * is evidence. coordctl turns it into pages. */
#include "api/api_internal.h"

#include "core/chain.h"
#include "core/gates.h"
#include "core/promotion.h"
#include "io/tls_signed.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Counts the operations that have ended in this cluster, from 1, so that a missing report shows. 0: it has not ended, or is not kept. */
static uint32_t number_of(const struct state *s, operation_id id)
{
    for (uint32_t back = 1; state_ended(s, back) != NULL; back++)
        if (state_ended(s, back)->id == id)
            return s->incident_count - back + 1;
    return 0;
}

const struct operation *api_find_operation(const struct state *s, operation_id id)
{
    uint32_t number = id != 0 ? number_of(s, id) : 0;

    for (unsigned i = 0; id != 0 && i < s->service_end; i++)
        if (s->services[i].present && s->services[i].operation.id == id)
            return &s->services[i].operation;
    return number != 0 ? state_ended(s, s->incident_count - number + 1) : NULL;
}

/* A span, or -1 when one of its ends did not happen. */
static int64_t span(int64_t from_ms, int64_t to_ms)
{
    return from_ms != 0 && to_ms != 0 ? to_ms - from_ms : -1;
}

static int64_t step_ended_ms(const struct operation *op, enum step step)
{
    const struct step_run *run = operation_run(op, step, SITE_NONE);
    return run != NULL && run->state == RUN_DONE ? run->ended_ms : 0;
}

/* When the last of the steps that follow the first write ended. */
static int64_t takeover_end(const struct operation *op)
{
    int64_t ended_ms = 0;

    for (unsigned i = 0; i < op->run_count; i++)
        if (op->runs[i].step == STEP_TAKEOVER && op->runs[i].ended_ms > ended_ms)
            ended_ms = op->runs[i].ended_ms;
    return ended_ms;
}

#define LINES_BEFORE_MS 5000 /* the verdict, for the opinions that have led to it */

/* Events of the operation, or of its service while it ran. */
static bool belongs(const struct event *event, const void *of)
{
    const struct operation *op = of;

    return event->operation == op->id ||
           (event->service == op->service && event->at_ms >= op->detected_ms - LINES_BEFORE_MS &&
            (op->ended_ms == 0 || event->at_ms <= op->ended_ms));
}

static void put_span(struct json_t *o, const char *key, int64_t ms)
{
    api_put_known(o, key, ms >= 0, ms);
}

/* Each span of the operation, for people and their objectives. */
static struct json_t *view_phases(const struct operation *op)
{
    const int64_t prepared_ms = step_ended_ms(op, STEP_PREPARE), written_ms = step_ended_ms(op, STEP_CANARY);
    struct json_t *o = json_make_object();

    put_span(o, "detection_ms", op->kind == OPERATION_FAILOVER ? span(op->renewed_ms, op->detected_ms) : -1);
    put_span(o, "decision_ms", span(op->detected_ms, op->started_ms));
    put_span(o, "preparation_ms", span(op->started_ms, prepared_ms));
    put_span(o, "fence_ms", span(prepared_ms != 0 ? prepared_ms : op->started_ms, operation_fenced_ms(op)));
    put_span(o, "choice_ms", span(operation_fenced_ms(op), op->promoted_ms));
    put_span(o, "promotion_ms", span(op->promoted_ms, written_ms));
    put_span(o, "takeover_ms", span(written_ms, takeover_end(op)));
    put_span(o, "writable_ms", span(op->detected_ms, written_ms));
    put_span(o, "names_ms", span(op->detected_ms, op->followed_ms[FOLLOWED_DNS]));
    put_span(o, "requests_ms", span(op->detected_ms, op->followed_ms[FOLLOWED_REQUESTS]));
    put_span(o, "total_ms", span(op->detected_ms, op->ended_ms));
    return o;
}

/* The service's own part of the services file, and who applied it last. */
static struct json_t *view_configuration(const struct state *s, const struct service *svc)
{
    struct json_t *o = json_make_object();
    char *yaml = api_config_text(s, svc), digest[SHA256_TEXT_BYTES];

    json_put_int(o, "version", (int64_t)svc->config_version);
    json_put_text(o, "by", svc->configured_by);
    json_put_text(o, "yaml", yaml);
    sha256_text(yaml, digest);
    json_put_text(o, "sha256", digest);
    free(yaml);
    return o;
}

/* The objectives; 0: none is set. */
static struct json_t *view_objective(const struct service_config *config)
{
    struct json_t *o = json_make_object();

    json_put_int(o, "recovery_ms", config->objective_ms);
    json_put_int(o, "lost_bytes", (int64_t)config->max_lag_bytes);
    return o;
}

/* What the record of an operation and that of a drill have in common: who made it, and how the service stands. */
static struct json_t *begin_record(const struct api *api, service_id service, const char *previous)
{
    const struct state *s = api_state(api);
    const struct service *svc = service < SERVICES_MAX && s->services[service].present ? &s->services[service] : NULL;
    struct json_t *o = json_make_object();
    int64_t now_ms = api_now_ms(api);
    struct api_node node = api_self(api);

    json_put_format(o, "cluster", "%016" PRIx64, node.cluster);
    json_put_text(o, "previous", previous);
    json_put_int(o, "made_ms", now_ms);
    json_put_text(o, "made_by", node.name);
    json_put_text(o, "made_with", "coordd " COORD_VERSION);
    json_put(o, "objective", svc != NULL ? view_objective(&svc->config) : NULL);
    json_put(o, "service", svc != NULL ? api_view_service(api, service, now_ms) : NULL);
    json_put(o, "configuration", svc != NULL ? view_configuration(s, svc) : NULL);
    return o;
}

/* NULL: the operation has not ended, and has no number. */
static struct json_t *view_link(const struct state *s, uint32_t number)
{
    char text[CHAIN_TEXT_MAX_BYTES];
    struct json_t *o;

    if (number == 0)
        return NULL;
    o = json_make_object();
    chain_text(s, number, text);
    json_put_text(o, "previous", number > 1 ? s->chain[(number - 1) % CHAIN_KEPT] : NULL);
    json_put_text(o, "sha256", s->chain[number % CHAIN_KEPT]);
    json_put_text(o, "text", text);
    return o;
}

static void put_move(struct json_t *o, const struct state *s, const struct operation *op)
{
    int64_t written_ms = step_ended_ms(op, STEP_CANARY);
    /* The end of a lease that was not enforced says nothing of when writes ended. */
    int64_t closed_ms = op->new_epoch != 0 && !op->unleased ? operation_closed_since(op) : 0;
    bool loss_known;
    int64_t lost_bytes = (int64_t)promotion_lost_bytes(op, &loss_known);

    json_put_int(o, "number", number_of(s, op->id));
    json_put(o, "chain", view_link(s, number_of(s, op->id)));
    json_put(o, "operation", api_view_operation(s, op, true, s->now_ms));
    json_put_text(o, "proof", op->new_epoch != 0 ? certificate_rows[op->certificate].why : NULL);
    json_put_text(o, "proof_sooner", op->new_epoch != 0 ? certificate_rows[op->certificate].sooner : NULL);
    api_put_known(o, "lost_bytes", loss_known, lost_bytes);
    json_put_int(o, "lost_at_least_bytes", lost_bytes);
    json_put_bool(o, "synchronous", op->synchronous && !op->unleased);
    json_put_int(o, "closed_since_ms", closed_ms);
    put_span(o, "recovery_ms", operation_recovery_ms(op));
    put_span(o, "closed_ms",
             span(closed_ms, written_ms != 0 && op->partner_ms > written_ms ? op->partner_ms : written_ms));
    json_put_bool(o, "lacks_partner", op->needs_partner && op->partner_ms == 0);
    json_put(o, "phases", view_phases(op));
}

/* `id` is the entry that began the operation or the drill. Its events can be gone unless an earlier one is still kept. */
static void put_lines(struct json_t *o, const struct state *s, operation_id id, int64_t since_ms,
                      bool (*wanted)(const struct event *event, const void *of), const void *of)
{
    uint64_t first = s->events.last_number > EVENTS_MAX ? s->events.last_number - EVENTS_MAX + 1 : 1;
    const struct event *oldest = event_get(s, first);
    struct json_t *lines = json_make_array();

    json_put_bool(o, "lines_forgotten",
                  first > 1 && (oldest == NULL || oldest->index >= id || oldest->at_ms >= since_ms));
    for (uint64_t n = first; n <= s->events.last_number; n++)
        if (event_get(s, n) != NULL && wanted(event_get(s, n), of))
            json_append(lines, api_view_event(s, event_get(s, n)));
    json_put(o, "lines", lines);
}

/* ---- a drill: there and back ---- */

struct drill_of_service {
    const struct drill *drill;
    service_id service;
};

/* Events of the drill, or of its service while it ran. */
static bool belongs_to_drill(const struct event *event, const void *of)
{
    const struct drill_of_service *which = of;
    const struct drill *d = which->drill;

    return event->operation == d->id ||
           (event->at_ms >= d->started_ms && (d->ended_ms == 0 || event->at_ms <= d->ended_ms) &&
            (event->service == which->service || event->service == SERVICE_NONE));
}

static void add_move(struct json_t *moves, const struct state *s, const struct drill *d, const struct operation *op)
{
    struct json_t *move;

    if (op == NULL || op->drill != d->id)
        return;
    move = json_make_object();
    put_move(move, s, op);
    json_put_int(move, "allowed_bytes", (int64_t)drill_allowed_loss_bytes(&s->services[op->service], op));
    json_append(moves, move);
}

static struct json_t *drill_record(const struct api *api, service_id service, const struct drill *d,
                                   const char *previous)
{
    const struct state *s = api_state(api);
    struct json_t *o = begin_record(api, service, previous), *moves = json_make_array();

    for (uint32_t back = INCIDENTS_MAX; back > 0; back--)
        add_move(moves, s, d, state_ended(s, back));
    if (operation_active(&s->services[service].operation)) /* past its point of no return it outlasts a stopped drill */
        add_move(moves, s, d, &s->services[service].operation);
    json_put(o, "drill", api_view_drill(s, service, d, api_now_ms(api)));
    json_put(o, "moves", moves);
    json_put_bool(o, "moves_forgotten",
                  s->incident_count > INCIDENTS_MAX && state_ended(s, INCIDENTS_MAX)->ended_ms >= d->started_ms);
    put_lines(o, s, d->id, INT64_MAX, belongs_to_drill, &(struct drill_of_service){ d, service });
    return o;
}

struct json_t *api_report(const struct api *api, operation_id id, const char *previous)
{
    const struct state *s = api_state(api);
    const struct operation *op = api_find_operation(s, id);

    if (op != NULL) {
        struct json_t *o = begin_record(api, op->service, previous);

        put_move(o, s, op);
        put_lines(o, s, id, op->kind == OPERATION_FAILOVER ? op->detected_ms - LINES_BEFORE_MS : INT64_MAX, belongs,
                  op);
        return o;
    }
    for (unsigned i = 0; id != 0 && i < s->service_end; i++) {
        const struct service *svc = &s->services[i];
        const struct drill *d = svc->drill.id == id ? &svc->drill : &svc->earlier_drill;

        if (svc->present && d->id == id)
            return drill_record(api, (service_id)i, d, previous);
    }
    return NULL;
}

char *api_report_signed(const struct api *api, operation_id id, const char *previous, struct error *err)
{
    struct api_node node = api_self(api);
    struct json_t *record;
    char *text, *pem;

    if (node.signer == NULL) {
        error_set(err, STATUS_REFUSED, "node %s has no certificate to sign with", node.name);
        return NULL;
    }
    record = api_report(api, id, previous);
    if (record == NULL) {
        error_set(err, STATUS_NOT_FOUND, "there is no operation and no drill %" PRIu64, id);
        return NULL;
    }
    text = json_print_pretty(record);
    pem = tls_signed_make(node.signer, text, err);
    free(text);
    json_free(record);
    return pem;
}
