/* What the report of a drill says first: was it good enough, there and back? Then each of its moves. */
#include "ctl/ctl_report.h"

#include "base/text.h"
#include "core/drill.h"

#include <inttypes.h>
#include <string.h>

#define SENTENCE_MAX_BYTES 800

static const struct json_t *drill_of(const struct json_t *record)
{
    return json_look(record, "drill");
}

static bool is_done(const struct json_t *move)
{
    return strcmp(ctl_word(json_look(move, "operation"), "state"), "done") == 0;
}

/* "-": nothing moved. */
static void recovery_text(const struct json_t *move, char out[CTL_TIME_MAX_BYTES])
{
    int64_t recovery_ms = ctl_number(move, "recovery_ms", -1);

    text_set(out, CTL_TIME_MAX_BYTES, "-");
    if (is_done(move) && recovery_ms >= 0)
        ctl_span(recovery_ms, out);
}

static void lost_text(const struct json_t *move, char out[FIELD_VALUE_MAX_BYTES])
{
    int64_t bytes = ctl_number(move, "lost_bytes", -1);

    if (!is_done(move))
        text_set(out, FIELD_VALUE_MAX_BYTES, "-");
    else if (strcmp(ctl_word(json_look(move, "operation"), "kind"), "switchover") == 0)
        text_set(out, FIELD_VALUE_MAX_BYTES, "none");
    else if (bytes == 0)
        text_set(out, FIELD_VALUE_MAX_BYTES, "none seen");
    else if (bytes < 0)
        text_set(out, FIELD_VALUE_MAX_BYTES, "not known");
    else
        ctl_report_size(bytes, out);
}

/* The sentence that whoever reads no further takes home. */
static void say_result(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *drill = drill_of(record);
    size_t count = 0;
    char text[SENTENCE_MAX_BYTES], span[CTL_TIME_MAX_BYTES];

    text_set(text, sizeof text, "Clients could not write");
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i);
        int64_t closed_ms = ctl_number(move, "closed_ms", -1);

        if (!is_done(move) || closed_ms < 0)
            continue;
        ctl_span(closed_ms, span);
        text_add(text, sizeof text, "%s for %s on the way to %s", count++ > 0 ? ", and" : "", span,
                 ctl_word(json_look(move, "operation"), "to"));
    }
    if (count == 0)
        text_set(text, sizeof text, "The drill has not moved the service");
    text_add(text, sizeof text, ".");
    ctl_page_text(page, text);
    for (size_t i = 0; i < json_item_count(moves); i++)
        ctl_report_recovery(page, json_item(moves, i), json_look(record, "objective"));
    if (json_look_bool(drill, "active"))
        text_set(text, sizeof text, "It is not at its end: it waits for %s.",
                 json_look_text(drill, "waits_for") != NULL ? ctl_word(drill, "waits_for") : "its present operation");
    else
        text_set(text, sizeof text, "How it ended: %s.", ctl_word(drill, "detail"));
    ctl_page_text(page, text);
}

static void say_facts(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *drill = drill_of(record);
    int64_t started_ms = ctl_number(drill, "started_ms", 0), ended_ms = ctl_number(drill, "ended_ms", 0);
    char text[SENTENCE_MAX_BYTES], from[CTL_TIME_MAX_BYTES], to[CTL_TIME_MAX_BYTES], span[CTL_TIME_MAX_BYTES];

    ctl_page_fact(page, "mode", ctl_word(drill, "mode"));
    if (strcmp(ctl_word(drill, "mode"), "simulated-loss") == 0)
        ctl_page_fact(page, "method",
                      "The primary's lease was left to run out while its site was running. The time without writes "
                      "counts from the last renewal, as if the site had died then.");
    ctl_page_fact(page, "reason", ctl_word(drill, "reason"));
    ctl_page_fact(page, "by", ctl_word(drill, "by"));
    ctl_page_time(started_ms, true, from);
    text_set(text, sizeof text, "from %.19s", from);
    if (ended_ms > 0) {
        ctl_page_time(ended_ms, false, to);
        ctl_span(ended_ms - started_ms, span);
        text_add(text, sizeof text, " to %.8s UTC, %s", to, span);
    } else {
        text_add(text, sizeof text, " UTC on");
    }
    ctl_page_fact(page, "time", text);
    text_set(text, sizeof text, "%" PRId64 ", in cluster %s", ctl_number(drill, "id", 0), ctl_word(record, "cluster"));
    ctl_page_fact(page, "drill", text);
}

static void say_objectives(struct ctl_page *page, const struct json_t *record)
{
    static const char *const headings[] = { "WAY", "BY", "BEGAN", "RECOVERY", "OBJECTIVE", "LOST", "ALLOWED", "ENDED" };
    const struct json_t *moves = json_look(record, "moves"), *objective = json_look(record, "objective");
    int64_t wanted_ms = ctl_number(objective, "recovery_ms", 0);
    char wanted[CTL_TIME_MAX_BYTES] = "none", allowed[FIELD_VALUE_MAX_BYTES];

    if (wanted_ms > 0)
        ctl_span(wanted_ms, wanted);
    ctl_report_size(ctl_number(objective, "lost_bytes", 0), allowed);
    ctl_page_heading(page, "Against the objectives");
    ctl_page_table(page, headings, 8);
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i), *operation = json_look(move, "operation");
        char way[2 * NAME_MAX_BYTES + 8], at[CTL_TIME_MAX_BYTES], took[CTL_TIME_MAX_BYTES], lost[FIELD_VALUE_MAX_BYTES];

        text_set(way, sizeof way, "%s to %s", ctl_word(operation, "from"), ctl_word(operation, "to"));
        ctl_page_time(ctl_number(operation, "started_ms", 0), false, at);
        recovery_text(move, took);
        lost_text(move, lost);
        ctl_page_row(page, (const char *const[]){ way, ctl_word(operation, "kind"), at, took, wanted, lost, allowed,
                                                  ctl_word(operation, "state") });
    }
    ctl_page_table_end(page);
}

/* Each step of the teardown that was not done may have left something. */
static void say_left(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves");
    char text[SENTENCE_MAX_BYTES] = "";

    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *operation = json_look(json_item(moves, i), "operation"),
                            *steps = json_look(operation, "steps");

        for (size_t k = 0; drill_part_of(ctl_word(operation, "runbook")) == PART_TEARDOWN && k < json_item_count(steps);
             k++)
            if (strcmp(ctl_word(json_item(steps, k), "state"), "done") != 0)
                text_add(text, sizeof text, "%swhat step %s should have removed (%s)", text[0] != '\0' ? "; " : "",
                         ctl_word(json_item(steps, k), "step"), ctl_word(json_item(steps, k), "detail"));
    }
    if (json_look_bool(drill_of(record), "owes_teardown"))
        text_set(text, sizeof text, "the clone and what uses it: the teardown has not ended yet");
    ctl_page_fact(page, "left behind", text[0] != '\0' ? text : "nothing");
}

static void say_isolated(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *drill = drill_of(record);
    char text[SENTENCE_MAX_BYTES];

    text_set(text, sizeof text, "Isolated drill of %s at %s: %s", ctl_word(drill, "service"), ctl_word(drill, "away"),
             json_look_bool(drill, "active") ? "under way" : ctl_word(drill, "phase"));
    ctl_page_begin(page, text);
    say_result(page, record);
    say_facts(page, record);
    say_left(page, record);
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i);
        bool test = drill_part_of(ctl_word(json_look(move, "operation"), "runbook")) == PART_ISOLATED;

        if (test)
            ctl_report_phases(page, "Where the time went", move);
        ctl_report_steps(page, test ? "The test: steps" : "The teardown: steps", move);
    }
}

void ctl_report_drill(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *drill = drill_of(record);
    char text[SENTENCE_MAX_BYTES];

    if (strcmp(ctl_word(drill, "mode"), "isolated") == 0) {
        say_isolated(page, record);
        return;
    }
    text_set(text, sizeof text, "Drill of %s, %s to %s and back: %s", ctl_word(drill, "service"),
             ctl_word(drill, "home"), ctl_word(drill, "away"),
             json_look_bool(drill, "active") ? "under way" : ctl_word(drill, "phase"));
    ctl_page_begin(page, text);
    say_result(page, record);
    say_facts(page, record);
    say_objectives(page, record);
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i);
        const char *to = ctl_word(json_look(move, "operation"), "to");

        text_set(text, sizeof text, "To %s: where the time went", to);
        ctl_report_phases(page, text, move);
        text_set(text, sizeof text, "To %s: steps", to);
        ctl_report_steps(page, text, move);
        ctl_report_proofs(page, move);
    }
}
