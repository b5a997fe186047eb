#include "core/admission.h"

#include <inttypes.h>
#include <stddef.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"

#define SENDER(kind, word, sender, ...) [kind] = (sender),
static const enum sender senders[COMMAND_KIND_COUNT] = { COMMAND_LIST(SENDER) };

/* Where a command of BY_NODE names the node that it speaks for. */
static const size_t node_offsets[COMMAND_KIND_COUNT] = {
    [COMMAND_NODE_STARTED] = offsetof(struct command, node_started.node),
    [COMMAND_OPINION] = offsetof(struct command, opinion.node),
    [COMMAND_GRANT] = offsetof(struct command, grant.node),
    [COMMAND_RENEW] = offsetof(struct command, renew.node),
    [COMMAND_SIGHTING] = offsetof(struct command, sighting.node),
    [COMMAND_STEP_RESULT] = offsetof(struct command, step_result.node),
    [COMMAND_PROMISES_ENDED] = offsetof(struct command, promises_ended.node),
    [COMMAND_STEP_OUTPUT] = offsetof(struct command, step_output.node),
};

enum sender command_sender(enum command_kind kind)
{
    ASSERT((unsigned)kind < COMMAND_KIND_COUNT);
    return senders[kind];
}

static node_id speaks_for(const struct command *c)
{
    ASSERT(node_offsets[c->kind] != 0);
    return *(const node_id *)(const void *)((const char *)c + node_offsets[c->kind]);
}

/* A holder that cannot reach the leader renews through a node that it asks for promises (node/promise.h). That node may lie. So the lease is extended with the
 * holder's own last report, and not at all if the new report names another server life or a longer ttl, or has stopped enforcing. */
static bool may_hand_on(const struct state *s, node_id from, struct command_renew *renew)
{
    const struct service *svc = &s->services[renew->service];
    const struct enforcement *known = &svc->lease.enforcement;

    if (!svc->present || service_promiser_site(svc, from) == SITE_NONE || renew->ttl_ms > svc->lease.ttl_ms ||
        renew->enforcement.instance != known->instance || (known->enforcing && !renew->enforcement.enforcing))
        return false;
    renew->enforcement = *known;
    return true;
}

static enum status judge_sender(const struct state *s, const struct admission *in, struct command *c, struct error *err)
{
    const char *word = command_word(c->kind);

    if (in->from == in->self)
        return STATUS_OK;
    if (state_member_slot(s, in->from) < 0)
        return error_set(err, STATUS_REFUSED, "%s: its sender is no member", word);
    switch (senders[c->kind]) {
    case BY_PERSON:
        if (c->kind == COMMAND_OPERATION_START && c->operation_start.kind == OPERATION_FAILOVER)
            break;
        if (c->kind == COMMAND_DRILL_STOP && c->drill_stop.failed)
            break;
        return STATUS_OK;
    case BY_MEMBER:
        return STATUS_OK;
    case BY_NODE:
        if (speaks_for(c) == in->from || (c->kind == COMMAND_RENEW && may_hand_on(s, in->from, &c->renew)))
            return STATUS_OK;
        return error_set(err, STATUS_REFUSED, "%s: it speaks for node %" PRIu64 ", which did not send it", word,
                         speaks_for(c));
    case BY_LEADER:
    case BY_NOBODY:
        break;
    }
    return error_set(err, STATUS_REFUSED, "%s: only the leader may send this command", word);
}

/* Writes the sender into `who`: "alice via b1", "node b1", or "root@b1" for a local account, which arrives as "root@". The leader's own commands keep their `who`. */
static void sign(const struct state *s, const struct admission *in, struct command *c)
{
    const char *name = state_node_name(s, in->from), *end;
    char person[PERSON_MAX_BYTES];

    if (c->kind == COMMAND_OPERATION_START && c->operation_start.kind == OPERATION_FAILOVER)
        return;
    if (senders[c->kind] == BY_PERSON) {
        text_set(person, sizeof person, "%s", c->who);
        text_clean(person, strlen(person), false); /* a change of the writing direction would hide the sender */
        end = memchr(person, '\0', sizeof person);
        text_set(c->who, sizeof c->who, end > person && end[-1] == '@' ? "%s%s" : "%s via %s", person, name);
    } else if (senders[c->kind] == BY_NODE) {
        text_set(c->who, sizeof c->who, "node %s", name);
    }
}

enum status admission_judge(const struct state *s, const struct admission *in, struct command *scratch, uint8_t *bytes,
                            size_t *length, size_t capacity, struct error *err)
{
    uint8_t version = *length > 0 ? bytes[0] : 0;
    enum status status;

    if (command_decode(scratch, bytes, *length, err) != STATUS_OK)
        return err->status = STATUS_INVALID;
    if (judge_sender(s, in, scratch, err) != STATUS_OK)
        return err->status;
    sign(s, in, scratch);
    scratch->at_ms = in->at_ms;
    status = command_encode(scratch, version, bytes, capacity, length);
    return status == STATUS_OK ? STATUS_OK
                               : error_set(err, status, "%s: it does not fit an entry", command_word(scratch->kind));
}
