/* The list of members, and the requests that change it. The log decides. The answer to an add also lists the commands to type at the new node. */
#include "api/api_internal.h"

#include "base/text.h"
#include "core/gates.h"
#include "core/membership.h"

#include <inttypes.h>
#include <string.h>

#define WARNING_MAX_BYTES 300

/* ---- the list ---- */

static const char *role_of(const struct member *m, const struct api_node *node, const struct api_seat *seat)
{
    if (m->id == node->leader)
        return "leader";
    if (seat == NULL || (m->voter && !seat->voter))
        return "joining";
    return seat->voter ? "voter" : "member";
}

static const struct api_seat *seat_of(const struct api_seat *seats, size_t count, node_id id)
{
    for (size_t i = 0; i < count; i++)
        if (seats[i].id == id)
            return &seats[i];
    return NULL;
}

static struct json_t *view_member(const struct state *s, const struct member *m, const struct api_node *node,
                                  const struct api_seat *seat)
{
    struct json_t *o = json_make_object();

    json_put_int(o, "id", (int64_t)m->id);
    json_put_text(o, "name", m->name);
    json_put_text(o, "site", state_site_name(s, m->site));
    json_put_text(o, "address", m->address);
    json_put_text(o, "role", role_of(m, node, seat));
    json_put_bool(o, "witness", m->witness);
    api_put_heard(o, m, node);
    api_put_known(o, "lag", seat != NULL && seat->lag_known, seat != NULL ? (int64_t)seat->lag : 0); /* at the leader */
    json_put_int(o, "version", m->version);
    return o;
}

struct json_t *api_view_warnings(const struct state *s)
{
    struct json_t *list = json_make_array();
    char text[WARNING_MAX_BYTES];

    for (unsigned i = 0; member_warning(s, i, text, sizeof text); i++)
        json_append_text(list, text);
    return list;
}

/* Raft's list follows the state, usually within a moment. */
static struct json_t *add_leaving(struct json_t *warnings, const struct state *s, const struct api_seat *seats,
                                  size_t count)
{
    char text[WARNING_MAX_BYTES];

    for (size_t i = 0; i < count; i++) {
        text_set(text, sizeof text,
                 "node %" PRIu64
                 " is removed, but Raft still lists it and accepts its key. If this stays, cut its host off",
                 seats[i].id);
        if (member_removed(s, seats[i].id))
            json_append_text(warnings, text);
    }
    return warnings;
}

/* Does Raft still count the vote of a node that was removed or demoted? */
static bool counts_old_vote(const struct state *s, const struct api_seat *seats, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        int slot = state_member_slot(s, seats[i].id);

        if (seats[i].voter && (member_removed(s, seats[i].id) || (slot >= 0 && !s->members[slot].voter)))
            return true;
    }
    return false;
}

void api_members_get(const struct api_call *c)
{
    struct api *api = c->api;
    const struct state *s = api_state(api);
    struct json_t *body = json_make_object(), *list = json_make_array();
    struct api_seat seats[2 * NODES_MAX];
    struct api_node node = api_self(api);
    size_t count = 0;

    if (api->hooks.seats != NULL)
        count = api->hooks.seats(api->hooks.ctx, seats, sizeof seats / sizeof seats[0]);
    json_put_format(body, "cluster", "%016" PRIx64, node.cluster);
    json_put_int(body, "generation", (int64_t)node.generation);
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0)
            json_append(list, view_member(s, &s->members[i], &node, seat_of(seats, count, s->members[i].id)));
    json_put(body, "members", list);
    json_put_bool(body, "counts_old_vote", counts_old_vote(s, seats, count));
    json_put(body, "warnings", add_leaving(api_view_warnings(s), s, seats, count));
    api_answer(c->x, 200, body);
}

/* ---- add ---- */

struct add_request {
    struct command_member_add member;
    bool no_vote;
};

static const struct field add_fields[] = {
    FIELD(add_request, member.name, "name", TEXT, .required = true, .shape = &shape_node),
    FIELD(add_request, member.site, "site", TEXT, .required = true, .shape = &shape_name),
    FIELD(add_request, member.address, "address", TEXT, .required = true, .shape = &shape_node_address),
    FIELD(add_request, member.witness, "witness", BOOL),
    FIELD(add_request, no_vote, "no_vote", BOOL),
};
static const struct record add_record = RECORD("add", add_fields);

/* What is typed at the new host, and beside the authority's key, in order. It is made from the request, since a false leader chooses the state. */
static struct json_t *next_steps(const struct api_node *node, const struct command_member_add *m, node_id id)
{
    struct json_t *steps = json_make_array();
    char text[400];

    if (node->tls) {
        const int bracket = m->address[0] == '['; /* of an IPv6 address */

        text_set(text, sizeof text, "coordctl pki node DIR %s --id %" PRIu64 " --address %.*s", m->name, id,
                 (int)(strrchr(m->address, ':') - m->address) - 2 * bracket, m->address + bracket);
        json_append_text(steps, text);
    }
    text_set(text, sizeof text,
             "write its node file, with only its own entry under cluster: { id: %" PRIu64
             ", node: %s, site: %s, address: \"%s\"%s }",
             id, m->name, m->site, m->address, m->witness ? ", witness: true" : "");
    json_append_text(steps, text);
    text_set(text, sizeof text, "coordd join -c FILE --cluster %016" PRIx64, node->cluster);
    if (node->generation > 1)
        text_add(text, sizeof text, " --generation %" PRIu64, node->generation);
    json_append_text(steps, text);
    json_append_text(steps, "systemctl enable --now coordd");
    text_set(text, sizeof text, "coordctl members list   (%s is %s when it has caught up)", m->name,
             m->voter ? "a voter" : "a member");
    json_append_text(steps, text);
    return steps;
}

static void on_added(struct api_submission *submission)
{
    const struct state *s = api_state(submission->api);
    struct api_node node = api_self(submission->api);
    struct json_t *body = api_success(submission->message);

    json_put_int(body, "id", (int64_t)submission->outcome.value);
    json_put(body, "next", next_steps(&node, &submission->command.member_add, submission->outcome.value));
    json_put(body, "warnings", api_view_warnings(s));
    api_answer(submission->x, 200, body);
}

void api_member_add(const struct api_call *c)
{
    struct api_submission submission = { .command.kind = COMMAND_MEMBER_ADD,
                                         .fix = "coordctl members list",
                                         .done = on_added };
    struct add_request in = { .no_vote = false };

    if (!api_read_record(c, &add_record, &in))
        return;
    in.member.voter = !in.no_vote;
    submission.command.member_add = in.member;
    text_set(submission.message, sizeof submission.message, "%s is added to the member list", in.member.name);
    api_submit(c, &submission);
}

/* ---- remove, promote, demote ---- */

/* By name or by id. No name is a number. */
static const struct member *member_named(const struct state *s, const char *text)
{
    char id[24];

    for (const struct member *m = s->members; m < s->members + NODES_MAX; m++) {
        text_set(id, sizeof id, "%" PRIu64, m->id);
        if (m->id != 0 && (text_equal(m->name, text) || text_equal(id, text)))
            return m;
    }
    return NULL;
}

static void on_changed(struct api_submission *submission)
{
    struct json_t *body = api_success(submission->message);

    json_put(body, "warnings", api_view_warnings(api_state(submission->api)));
    api_answer(submission->x, 200, body);
}

/* The command that overrides the gates that refuse now, or another way out; "": no gate refuses. */
static void way_out(const struct state *s, const struct member *m, bool leaves, const char *action, char *out,
                    size_t capacity)
{
    uint32_t no = gates_check_member(s, m->id, leaves, 0);

    if ((no >> GATE_QUORUM & 1u) != 0)
        text_set(out, capacity, "coordctl members list; start the nodes that are not heard, or remove those first");
    else if ((no >> GATE_VOTERS & 1u) != 0)
        text_set(out, capacity, "first add another voter: coordctl members add");
    else if (no != 0) /* by its id: when this is pasted, the name may be its successor's */
        text_set(out, capacity, "coordctl members %s %" PRIu64 " --force=%s --reason \"WHY\" --confirm %s", action,
                 m->id, gates_words(no).text, m->name);
    else
        out[0] = '\0';
}

static void change(const struct api_call *c, const struct member *m, const char *action)
{
    bool leaves = strcmp(action, "remove") == 0;
    struct api_submission submission = { .command.kind = leaves ? COMMAND_MEMBER_REMOVE : COMMAND_MEMBER_SET,
                                         .done = on_changed };
    struct command_member_change *set = &submission.command.member_set; /* both kinds share their fields */
    struct api_body in;

    *set = (struct command_member_change){ .node = m->id, .voter = strcmp(action, "promote") == 0 };
    if (!api_read_body(c, "", "force reason confirm", &in) ||
        !api_overrides(c, &in, GATES_OF_MEMBERS, m->name, &set->overrides))
        return;
    way_out(c->s, m, leaves, action, submission.fix, sizeof submission.fix);
    text_set(set->reason, sizeof set->reason, "%s", in.reason);
    text_set(submission.message, sizeof submission.message, "%s %s", m->name,
             leaves       ? "is removed; the cluster's data on its host can no longer be used"
             : set->voter ? "votes as soon as it is heard and has caught up"
                          : "does not vote any more");
    api_submit(c, &submission);
}

/* ---- transfer ---- */

static void on_transferred(struct api_submission *submission)
{
    text_add(submission->message, sizeof submission->message, ", for %" PRIu64 " minutes",
             submission->outcome.value / 60000);
    on_changed(submission);
}

void api_member_transfer(const struct api_call *c)
{
    struct api_submission submission = { .command.kind = COMMAND_LEAD, .done = on_transferred };
    struct api_body in;
    const struct member *to;
    int slot;

    if (!api_read_body(c, "", "to", &in))
        return;
    slot = in.to[0] == '\0' ? state_member_slot(c->s, member_successor(c->s, api_self(c->api).leader)) : -1;
    to = slot >= 0 ? &c->s->members[slot] : member_named(c->s, in.to);
    if (to == NULL) {
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl members list",
                   in.to[0] != '\0' ? "there is no member '%s'" : "no other voter is heard%s", in.to);
        return;
    }
    submission.command.lead.node = to->id;
    text_set(submission.message, sizeof submission.message, "%s shall lead", to->name);
    api_submit(c, &submission);
}

void api_member_change(const struct api_call *c)
{
    const char *name = c->part[2], *action = c->part[3];
    const struct member *m = member_named(c->s, name);

    if (m == NULL)
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl members list", "there is no member '%s'", TEXT_SHORT(name, 40));
    else if (strcmp(action, "remove") == 0 || strcmp(action, "promote") == 0 || strcmp(action, "demote") == 0)
        change(c, m, action);
    else
        api_refuse(c->x, STATUS_NOT_FOUND, NULL,
                   "a member has no action '%s'; expected one of: remove, promote, demote", TEXT_SHORT(action, 40));
}
