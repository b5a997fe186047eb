/* `coordctl members`. Prints the node's answer: the new id, the commands to type at the new host, and warnings about how the voters are spread. */
#include "ctl/ctl.h"

#include "base/text.h"
#include "io/clock.h"
#include "io/http_call.h"

#include <inttypes.h>
#include <unistd.h>

#define LOOK_MS 100
#define QUIET_MS 1500 /* a wait is printed only when it has lasted this long */

void ctl_say_warnings(const struct ctl *ctl, const struct json_t *answer)
{
    const struct json_t *warnings = json_look(answer, "warnings");

    for (size_t i = 0; i < json_item_count(warnings); i++)
        ctl_print(ctl, "%s: %s\n", ctl_paint(ctl, CTL_YELLOW, "warning").text, ctl_item(warnings, i));
}

/* Message, next steps and warnings. */
static void print_done(const struct ctl *ctl, const struct json_t *answer)
{
    const struct json_t *next = json_look(answer, "next");

    ctl_print(ctl, "%s", ctl_word_or(answer, "message", "done"));
    if (json_look_int(answer, "id", 0) != 0)
        ctl_print(ctl, ", with id %" PRId64, json_look_int(answer, "id", 0));
    ctl_print(ctl, "\n");
    for (size_t i = 0; i < json_item_count(next); i++)
        ctl_print(ctl, "  %zu. %s\n", i + 1, ctl_item(next, i));
    ctl_say_warnings(ctl, answer);
}

static void print_members(const struct ctl *ctl, const struct json_t *answer)
{
    static const char *const headings[] = { "id", "name", "site", "role", "heard", "lag", "version", "address" };
    const struct json_t *members = json_look(answer, "members");
    struct ctl_table *table = ctl_table_create(headings, sizeof headings / sizeof headings[0]);

    ctl_print(ctl, "cluster %s, generation %" PRId64 "\n", ctl_word(answer, "cluster"),
              json_look_int(answer, "generation", 0));
    for (size_t i = 0; i < json_item_count(members); i++) {
        const struct json_t *m = json_item(members, i);
        struct ctl_text role = ctl_format("%s%s", ctl_word(m, "role"), json_look_bool(m, "witness") ? ", witness" : "");
        const char *heard = json_look_null(m, "heard") ? NULL : json_look_bool(m, "heard") ? "yes" : "silent";

        ctl_table_row(table, (const char *const[]){ ctl_digits(m, "id").text, ctl_word(m, "name"), ctl_word(m, "site"),
                                                    role.text, heard,
                                                    json_look_null(m, "lag") ? NULL : ctl_digits(m, "lag").text,
                                                    ctl_digits(m, "version").text, ctl_word(m, "address") });
    }
    ctl_table_print(table, ctl, 0);
    ctl_say_warnings(ctl, answer);
}

int ctl_members_list(const struct ctl *ctl)
{
    return ctl_show(ctl, "/v1/members", NULL, print_members);
}

int ctl_members_add(const struct ctl *ctl)
{
    struct json_t *body;

    if (ctl->site == NULL || ctl->address == NULL)
        return ctl_usage(ctl, "members add: --site SITE and --address HOST:PORT are needed");
    body = ctl_body(ctl);
    json_put_text(body, "name", ctl->operands[0]);
    json_put_text(body, "address", ctl->address);
    json_put_bool(body, "witness", ctl->witness);
    json_put_bool(body, "no_vote", ctl->no_vote);
    return ctl_show(ctl, "/v1/members", body, print_done);
}

static bool is_named(const struct ctl *ctl, const struct json_t *node)
{
    return ctl_is(node, "name", ctl->operands[0]) ||
           text_equal(ctl_format("%" PRId64, ctl_number(node, "id", 0)).text, ctl->operands[0]);
}

static bool is_asked_about_itself(const struct ctl *ctl)
{
    struct json_t *status = ctl_try_get(ctl, "/v1/status");
    bool same = is_named(ctl, json_look(status, "node"));

    json_free(status);
    return same;
}

/* Whether the list still counts the vote. A node that has not applied the entry yet shows the member as it was. */
static bool counts_vote(const struct ctl *ctl, const struct json_t *answer)
{
    const struct json_t *members = json_look(answer, "members");

    for (size_t i = 0; i < json_item_count(members); i++)
        if (is_named(ctl, json_item(members, i)) &&
            (text_equal(ctl->sub, "remove") || !ctl_is(json_item(members, i), "role", "member")))
            return true;
    return json_look_bool(answer, "counts_old_vote");
}

/* Raft's list follows the log entry, after a handover if the node leads. If the node were stopped before that, the others might be no majority.
 * `exits`: the node that is asked was removed, and will stop answering. */
static int await_raft(const struct ctl *ctl, bool exits)
{
    int64_t t0_us = clock_now_us(), limit_ms = ctl->timeout_ms > 0 ? ctl->timeout_ms : CTL_TIMEOUT_MS_DEFAULT;

    (void)fflush(ctl->out);
    for (bool told = false;; (void)usleep(LOOK_MS * 1000)) {
        struct json_t *answer = ctl_try_get(ctl, "/v1/members");
        bool answered = json_look(answer, "members") != NULL, counts = counts_vote(ctl, answer);
        int64_t waited_ms = (clock_now_us() - t0_us) / 1000;

        json_free(answer);
        if (!answered && exits)
            (void)fprintf(
                ctl->err,
                "coordctl: %s no longer answers; before you stop or wipe node %s, see coordctl members list at "
                "another node\n",
                ctl_contact(ctl), ctl->operands[0]);
        if (answered ? !counts : exits)
            return CTL_OK;
        if (waited_ms >= limit_ms)
            break;
        if (!told && waited_ms >= QUIET_MS)
            (void)fprintf(ctl->err, "coordctl: waits up to %s for Raft to drop that vote; Ctrl-C ends only this wait\n",
                          ctl_span(limit_ms).text);
        told = waited_ms >= QUIET_MS;
    }
    (void)fprintf(ctl->err,
                  "coordctl: Raft may still need the vote of node %s: before you stop it, see coordctl members list at "
                  "the leader\n",
                  ctl->operands[0]);
    return CTL_TIMED_OUT;
}

int ctl_members_change(const struct ctl *ctl)
{
    char encoded[128];
    bool exits;
    int exit_code;

    if (!http_encode(ctl->operands[0], encoded, sizeof encoded))
        return ctl_usage(ctl, "members %s: name one member, by its name or its id", ctl->sub);
    if (ctl->force != NULL && ctl->confirm == NULL)
        return ctl_usage(ctl, "members %s: --force needs --reason \"WHY\" --confirm NAME", ctl->sub);
    if (ctl->force == NULL && ctl->confirm != NULL) /* it would confirm nothing, whichever node it names */
        return ctl_usage(ctl, "members %s: --confirm belongs to --force", ctl->sub);
    exits = text_equal(ctl->sub, "remove") && is_asked_about_itself(ctl);
    exit_code = ctl_show(ctl, ctl_format("/v1/members/%s/%s", encoded, ctl->sub).text, ctl_body(ctl), print_done);
    return exit_code == CTL_OK && !text_equal(ctl->sub, "promote") ? await_raft(ctl, exits) : exit_code;
}

int ctl_members_transfer(const struct ctl *ctl)
{
    struct json_t *body = json_make_object();

    if (ctl->operand_count > 0)
        json_put_text(body, "to", ctl->operands[0]);
    return ctl_show(ctl, "/v1/members/transfer", body, print_done);
}

/* Only prints instructions: a recovery changes the log of a stopped node, so no running node can do it. With --force, --reason or --confirm it also says that
 * nothing was done, and fails. */
int ctl_members_recover(const struct ctl *ctl)
{
    bool asked = ctl->force != NULL || ctl->reason != NULL || ctl->confirm != NULL;

    (void)fprintf(
        asked ? ctl->err : ctl->out,
        "%sMore than half of the voters are lost for good? Then, and only then:\n"
        "  1. stop coordd at every node that is left\n"
        "  2. at each of them: coordd recover -c FILE        says how far its log goes, and changes nothing\n"
        "  3. at the one with the highest term, and among those the highest entry:\n"
        "     coordd recover -c FILE --force --reason \"WHY\" --confirm CLUSTER\n"
        "  4. start it; it is the whole cluster now. Bring the others back under new ids:\n"
        "     coordd quarantine there, then coordctl members add here\n"
        "What the lost nodes had decided and this log does not hold is forgotten; docs/members.md.\n",
        asked ? "coordctl: refused: nothing was done: a recovery changes the log of a stopped coordd, so it must be "
                "run at that node's host\n"
              : "");
    return asked ? CTL_FAILED : CTL_OK;
}
