/* The log's side of a node. Happy path: submit -> (forward) -> admit stamps the leader's time -> the log -> apply on every node -> the outcome comes back to
 * the submitter. An entry that a newer coordd wrote ends the process: to skip it would be to diverge. */
#include "node/node_parts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/text.h"
#include "core/admission.h"
#include "io/log.h"

/* Entries that another node must act on at once. */
static bool concerns_another(const struct command *c)
{
    return c->kind == COMMAND_STEP_ASSIGN || c->kind == COMMAND_PROMOTE || c->kind == COMMAND_GRANT;
}

/* The cluster's events, in the log of the node that leads: one place to read what was decided, and why. */
static void log_events(struct node *n)
{
    const struct state *s = n->state;

    for (uint64_t number = n->events_seen + 1; n->leader.leading && number <= s->events.last_number; number++) {
        const struct event *e = event_get(s, number);
        struct sentence said;

        if (e == NULL)
            continue; /* the ring has moved on */
        said = event_say(s, e, NULL, NULL);
        if (e->service < SERVICES_MAX)
            log_event(event_kind(e) == EVENT_ALARM ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO, "cluster",
                      "fact=%s service=%s index=%" PRIu64 " text=%s", event_fact_word(e),
                      s->services[e->service].config.name, e->index, said.text);
        else
            log_event(event_kind(e) == EVENT_ALARM ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO, "cluster",
                      "fact=%s index=%" PRIu64 " text=%s", event_fact_word(e), e->index, said.text);
    }
    n->events_seen = s->events.last_number;
}

/* A service must not inherit the lease, the rejoin or the open questions of the one that had its place before. Promises stay: they only delay. */
static void forget_removed_services(struct node *n)
{
    for (unsigned i = 0; n->config_version != n->state->config_version && i < SERVICES_MAX; i++) {
        const char *name = i < n->state->service_end ? node_service_name(n, (service_id)i) : "";

        if (text_equal(n->services[i].name, name))
            continue;
        n->services[i] = (struct node_service){ 0 };
        text_set(n->services[i].name, sizeof n->services[i].name, "%s", name);
        node_missed_recall(n, (service_id)i);
        holder_forget(&n->holder, (service_id)i);
    }
    n->config_version = n->state->config_version;
}

/* An answer at a former address must not earn a server the first lease. `n->config_version` is still the version before. A snapshot does not
 * show whether an address has changed, if another node has found the new one meanwhile. */
static void forget_former_addresses(struct node *n, bool by_snapshot)
{
    site_id site = n->config_version != n->state->config_version ? node_site(n) : SITE_NONE;

    for (unsigned i = 0; site < SITES_MAX && i < n->state->service_end; i++) {
        const struct service *svc = &n->state->services[i];
        uint64_t changed_version = by_snapshot ? svc->config_version : svc->views[site].unseen_version;

        if (svc->present && svc->primary == SITE_NONE && changed_version > n->config_version)
            identity_forget_address(&n->holder.services[i].identity);
    }
}

static void state_changed(struct node *n, bool by_snapshot)
{
    forget_former_addresses(n, by_snapshot);
    forget_removed_services(n);
    leader_applied(&n->leader, n->state);
    node_wake(n);
}

static size_t apply(void *ctx, uint64_t index, uint64_t term, const uint8_t *bytes, size_t length, uint8_t *out)
{
    struct node *n = ctx;
    struct command *c = &n->scratch;
    struct error err = ERROR_NONE;
    struct outcome outcome;
    enum status status = fsm_apply_entry(n->state, index, bytes, length, c, &outcome, &err);
    size_t used = 0;

    (void)term;
    if (status == STATUS_CORRUPT) {
        log_event(LOG_LEVEL_ERROR, "entry_unreadable", "index=%" PRIu64 " error=%s fix=%s", index, err.text,
                  "this coordd is older than the one that wrote it: install the newer one (docs/disk.md, An entry that "
                  "no node gets past)");
        n->ports.fatal(n->ports.ctx, false);
        return 0;
    }
    if (status != STATUS_OK)
        log_event(LOG_LEVEL_ERROR, "entry_refused", "index=%" PRIu64 " error=%s", index, err.text);
    if (state_check(n->state, &err) != STATUS_OK) {
        log_event(LOG_LEVEL_ERROR, "invariant_broken", "index=%" PRIu64 " command=%s error=%s fix=%s", index,
                  command_word(c->kind), err.text, "a defect of coordd: docs/disk.md, An entry that no node gets past");
        n->ports.fatal(n->ports.ctx, true);
    }
    n->nudge = n->nudge || (status == STATUS_OK && n->leader.leading && concerns_another(c));
    if (outcome_encode(&outcome, out, COMMAND_OUTCOME_MAX_BYTES, &used) != STATUS_OK)
        used = 0;
    if (n->ports.applied != NULL)
        n->ports.applied(n->ports.ctx, index, c, out, used);
    state_changed(n, false);
    log_events(n);
    return used;
}

static enum status snapshot(void *ctx, uint8_t *out, size_t capacity, size_t *used)
{
    struct node *n = ctx;
    int64_t began_us = node_now_us(n);
    enum status status = snapshot_encode(n->state, out, capacity, used);

    n->snapshot_us = (uint64_t)(node_now_us(n) - began_us);
    n->snapshot_bytes = status == STATUS_OK ? *used : 0;
    return status;
}

/* Gives a state, or NULL with the reason. */
static struct state *decode(const uint8_t *bytes, size_t length, struct error *err)
{
    struct state *s = memory_zeroed(sizeof *s);

    if (snapshot_decode(s, bytes, length, err) == STATUS_OK)
        return s;
    free(s);
    return NULL;
}

static const char *objection(void *ctx, uint64_t index, const uint8_t *bytes, size_t length)
{
    const struct node *n = ctx;
    struct error err = ERROR_NONE;
    struct state *s = decode(bytes, length, &err);
    bool sound = s != NULL && state_is_sound(s);
    const char *why =
        "its snapshot holds no state that this coordd can read, which is no attack if the others run a newer one";

    if (sound && n->config.recovery.generation != 0 && s->generation > n->config.recovery.generation)
        why = "its snapshot is of a generation that has not begun";
    else if (sound && s->applied_index > index)
        why = "its snapshot holds a state of a later entry than its own";
    else if (sound)
        why = state_takes_back(n->state, s);
    free(s);
    return why;
}

static enum status restore(void *ctx, uint64_t index, uint64_t term, const uint8_t *bytes, size_t length)
{
    struct node *n = ctx;
    struct error err = ERROR_NONE;
    struct state *next = decode(bytes, length, &err);

    (void)term;
    if (next == NULL) {
        log_event(LOG_LEVEL_ERROR, "snapshot_unreadable", "index=%" PRIu64 " error=%s fix=%s", index, err.text,
                  "if a newer coordd has written it, install that one (docs/upgrade.md); else see docs/disk.md");
        return STATUS_CORRUPT;
    }
    free(n->state);
    n->state = next;
    n->events_seen = next->events.last_number;
    if (n->ports.restored != NULL)
        n->ports.restored(n->ports.ctx);
    state_changed(n, true);
    return STATUS_OK;
}

struct rnode_fsm node_fsm(struct node *n)
{
    return (struct rnode_fsm){ .ctx = n,
                               .apply = apply,
                               .snapshot = snapshot,
                               .restore = restore,
                               .objection = objection,
                               .snapshot_bytes_max = SNAPSHOT_MAX_BYTES };
}

/* The leader is not ready for this command, and its sender will try again. A cluster, and each generation of it, begins with one particular entry. */
static bool comes_too_early(const struct node *n, const uint8_t *bytes, size_t length)
{
    uint8_t kind = length < 2 ? 0 : bytes[1];

    return !node_may_stamp(n) || (n->state->cluster_id == 0 && kind != COMMAND_CLUSTER_INIT) ||
           (node_recovery_due(n) && kind != COMMAND_RECOVER);
}

enum status node_admit(void *node, node_id from, uint8_t *bytes, size_t *length, size_t capacity)
{
    struct node *n = node;
    struct admission in = { .self = n->config.self, .from = from };
    struct error err = ERROR_NONE;
    char sender[32];
    uint64_t count = 0;

    if (comes_too_early(n, bytes, *length))
        return STATUS_NO_LEADER;
    in.at_ms = node_stamp_ms(n);
    if (admission_judge(n->state, &in, &n->scratch, bytes, length, capacity, &err) == STATUS_OK) {
        if (n->scratch.kind == COMMAND_RENEW)
            leader_renewal_came(&n->leader, n->state, from, &n->scratch.renew);
        return STATUS_OK;
    }
    n->refused_commands++;
    text_set(sender, sizeof sender, "node %" PRIu64, from);
    if (refusals_note(&n->refusals, node_now_us(n), sender, err.text, &count))
        log_event(LOG_LEVEL_ERROR, "command_refused", "from=%s id=%" PRIu64 " reason=%s count=%" PRIu64,
                  state_node_name(n->state, from), from, err.text, count);
    return err.status;
}
