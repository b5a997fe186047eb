/* coordctl plan: what a failover would do now, as a list within lists, each step below what it waits for; or as a flowchart. */
#include "ctl/ctl.h"

#include "base/text.h"
#include "core/drill.h"
#include "io/http_call.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define STEPS_MAX 64 /* a plan has 22 */
#define KEYS_MAX_BYTES 120

static size_t count_of(const struct json_t *steps)
{
    return json_item_count(steps) < STEPS_MAX ? json_item_count(steps) : STEPS_MAX;
}

/* Step `i` waits for `other`, which stands above it. */
static bool waits_for(const struct json_t *steps, size_t i, size_t other)
{
    return ctl_lists(json_item(steps, i), "after", ctl_word(json_item(steps, other), "step"));
}

/* The last step that step `i` waits for, counted from 1; 0: it waits for none. */
static size_t parent_of(const struct json_t *steps, size_t i)
{
    size_t parent = i;

    while (parent > 0 && !waits_for(steps, i, parent - 1))
        parent--;
    return parent;
}

/* ---- the list ---- */

static void print_conditions(const struct ctl *ctl, const struct json_t *step)
{
    size_t after_count = json_item_count(json_look(step, "after"));

    for (size_t i = 0; after_count > 1 && i < after_count; i++)
        ctl_print(ctl, "%s%s", i == 0 ? "; after " : ", ", ctl_item(json_look(step, "after"), i));
    if (json_look_bool(step, "approve"))
        ctl_print(ctl, "; waits for a person: coordctl approve ID %s", ctl_word(step, "step"));
    if (json_look_bool(step, "early"))
        ctl_print(ctl, "; begins before the point of no return");
    if (json_look_bool(step, "may_be_left_out"))
        ctl_print(ctl, "; is left out if that site is lost");
    if (ctl_is(step, "on_failure", "abort"))
        ctl_print(ctl, "; when it fails, it aborts %s",
                  json_look_bool(step, "early") ? "a switchover, and in a failover waits for a person" : "the runbook");
    if (ctl_is(step, "on_failure", "ask"))
        ctl_print(ctl, "; a person is asked when it fails");
    if (ctl_is(step, "on_failure", "continue"))
        ctl_print(ctl, "; is skipped when it fails");
}

static void print_keys(const struct ctl *ctl, const struct json_t *step)
{
    char *whole = json_look_null(step, "with") ? NULL : json_print(json_look(step, "with"));
    char keys[KEYS_MAX_BYTES];

    text_set(keys, sizeof keys, "%s", whole != NULL ? whole : "");
    text_clean(keys, strlen(keys), false); /* only an answer's values are cleaned when it comes */
    ctl_print(ctl, "%s%s%s\n", ctl_word(step, "action"), whole != NULL ? " " : "", keys);
    free(whole);
}

static void print_step(const struct ctl *ctl, const struct json_t *step, int indent)
{
    const char *node = ctl_word_or(step, "node", "nobody now"), *lacks = ctl_word_or(step, "lacks", "");
    char span[TEXT_SPAN_MAX_BYTES];

    ctl_print(ctl, "%*s- %s%s%s at %s, by %s, within %s", indent, "", ctl_color_on(ctl, CTL_BOLD),
              ctl_word(step, "step"), ctl_color_off(ctl), ctl_word(step, "site"), node,
              text_span(span, ctl_number(step, "within_ms", 0)));
    print_conditions(ctl, step);
    ctl_print(ctl, "\n%*s", indent + 4, "");
    if (json_look_text(step, "action") != NULL)
        print_keys(ctl, step);
    else
        ctl_print(ctl, "waits for %s\n", ctl_word(step, "waits_for"));
    if (json_look_text(step, "by_hand") != NULL)
        ctl_print(ctl, "%*s%s: %s\n", indent + 4, "",
                  json_look_text(step, "action") != NULL ? "by hand" : "if it fails", json_look_text(step, "by_hand"));
    if (lacks[0] != '\0')
        ctl_print(ctl, "%*s%s%s lacks%s: %s\n", indent + 4, "", ctl_color_on(ctl, CTL_RED), ctl_word(step, "node"),
                  ctl_color_off(ctl), lacks);
}

/* The recursion ends, because each step comes after its parent in the list. */
static void print_below(const struct ctl *ctl, const struct json_t *steps, size_t parent, int indent)
{
    for (size_t i = parent; i < count_of(steps); i++)
        if (parent_of(steps, i) == parent) {
            print_step(ctl, json_item(steps, i), indent);
            print_below(ctl, steps, i + 1, indent + 2);
        }
}

/* Programs and secrets are listed in the file of the node that needs them, so a hint may follow the steps. */
static void print_steps(const struct ctl *ctl, const struct json_t *steps)
{
    print_below(ctl, steps, 0, 0);
    for (size_t i = 0; i < count_of(steps); i++) {
        const struct json_t *step = json_item(steps, i);

        if (json_look_text(step, "action") != NULL && json_look_text(step, "node") != NULL &&
            json_look_null(step, "lacks")) {
            ctl_print(
                ctl, "\nTo see whether %s lacks a program or a secret for these steps, run this command at that node\n",
                ctl_word(step, "node"));
            return;
        }
    }
}

static void print_plan(const struct ctl *ctl, const struct json_t *plan)
{
    char down[TEXT_SPAN_MAX_BYTES];
    int64_t hold_down_ms = ctl_number(plan, "hold_down_ms", 0);

    ctl_print(ctl, "%s: what a failover from %s to %s would do now\n", ctl_word(plan, "service"),
              ctl_word(plan, "primary"), ctl_word(plan, "target"));
    if (!ctl_is(plan, "health", "ok"))
        ctl_print(ctl, "  %s: %s\n", ctl_word(plan, "health"), ctl_word(plan, "summary"));
    ctl_gates(ctl, plan);
    ctl_print(ctl, "\nIf nothing blocks it, it %s when %s is down%s%s. Then it waits for %s.\n",
              ctl_is(plan, "mode", "propose") ? "waits for your approval" : "starts", ctl_word(plan, "primary"),
              hold_down_ms > 0 ? " for " : "", hold_down_ms > 0 ? text_span(down, hold_down_ms) : "",
              ctl_word_or(plan, "waits_for", "its next step"));
    print_steps(ctl, json_look(plan, "steps"));
}

/* ---- the flowchart ---- */

/* Characters that may be special to Mermaid or HTML are written as numeric codes. */
static void print_label(const struct ctl *ctl, const char *text)
{
    for (; *text != '\0'; text++) {
        unsigned char at = (unsigned char)*text;

        if (at >= 0x80 || isalnum(at) || strchr(" .,:_-", at) != NULL)
            (void)fputc(at, ctl->out);
        else
            ctl_print(ctl, "#%u;", (unsigned)at);
    }
}

static void print_flowchart(const struct ctl *ctl, const struct json_t *plan)
{
    const struct json_t *steps = json_look(plan, "steps");
    char span[TEXT_SPAN_MAX_BYTES];

    ctl_print(ctl, "flowchart TD\n");
    for (size_t i = 0; i < count_of(steps); i++) {
        const struct json_t *step = json_item(steps, i);

        ctl_print(ctl, "  s%zu[\"", i);
        print_label(ctl, ctl_word(step, "step"));
        ctl_print(ctl, "<br/>");
        print_label(ctl, ctl_word(step, "site"));
        ctl_print(ctl, ", ");
        print_label(ctl, ctl_word(step, "node"));
        ctl_print(ctl, "<br/>");
        if (json_look_text(step, "action") != NULL) {
            print_label(ctl, ctl_word(step, "action"));
            ctl_print(ctl, ", ");
        }
        ctl_print(ctl, "within %s%s\"]\n", text_span(span, ctl_number(step, "within_ms", 0)),
                  json_look_bool(step, "approve") ? "<br/>waits for a person" : "");
    }
    for (size_t i = 0; i < count_of(steps); i++)
        for (size_t other = 0; other < i; other++)
            if (waits_for(steps, i, other))
                ctl_print(ctl, "  s%zu --> s%zu\n", other, i);
}

static void print_runbook(const struct ctl *ctl, const struct json_t *plan)
{
    bool of_drill = drill_part_of(ctl_word(plan, "runbook")) != PART_NONE;

    ctl_print(ctl,
              of_drill ? "%s: what a drill would do now, with %s, at %s\n"
                       : "%s: what `coordctl run %s` would do now at %s\n",
              ctl_word(plan, "service"), ctl_word(plan, "runbook"), ctl_word(plan, "site"));
    print_steps(ctl, json_look(plan, "steps"));
}

int ctl_plan(const struct ctl *ctl)
{
    char runbook[100] = "";
    struct ctl_text path;

    if (ctl->runbook != NULL && !http_encode(ctl->runbook, runbook, sizeof runbook))
        return ctl_usage(ctl, "plan: that is no runbook's name");
    path = ctl_service_path(ctl, runbook[0] != '\0' ? ctl_format("/runbooks/%s", runbook).text : "/plan");
    return ctl_show(ctl, path.text, NULL,
                    ctl->mermaid           ? print_flowchart
                    : ctl->runbook != NULL ? print_runbook
                                           : print_plan);
}
