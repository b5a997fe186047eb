/* The report of a drill: first whether both moves met the objectives, then each move. */
#include "ctl/ctl_report.h"

#include "base/text.h"
#include "core/drill.h"

#include <inttypes.h>

#define SENTENCE_MAX_BYTES 800

static const struct json_t *drill_of(const struct json_t *record)
{
    return json_look(record, "drill");
}

/* The primary is another site now, though steps that follow may still be open. */
static bool has_moved(const struct json_t *move)
{
    return ctl_number(json_look(move, "operation"), "new_epoch", 0) != 0;
}

/* "-": nothing moved. */
static struct ctl_text recovery_text(const struct json_t *move)
{
    int64_t recovery_ms = ctl_number(move, "recovery_ms", -1);

    return has_moved(move) && recovery_ms >= 0 ? ctl_span(recovery_ms) : ctl_format("-");
}

static struct ctl_text lost_text(const struct json_t *move)
{
    int64_t bytes = ctl_number(move, "lost_bytes", -1), least_bytes = ctl_number(move, "lost_at_least_bytes", 0);

    if (!has_moved(move))
        return ctl_format("-");
    if (bytes < 0 && least_bytes > 0)
        return ctl_format("at least %s", ctl_report_size(least_bytes).text);
    if (bytes <= 0 && ctl_is(json_look(move, "operation"), "kind", "switchover"))
        return ctl_format("none");
    return bytes < 0 ? ctl_format("not known")
                     : ctl_format("%s seen", bytes > 0 ? ctl_report_size(bytes).text : "none");
}

/* The summary, for readers who stop after the first lines. */
static void say_result(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *drill = drill_of(record);
    bool forgotten = json_look_bool(record, "moves_forgotten");
    size_t count = 0;
    char text[SENTENCE_MAX_BYTES] = "Clients could not write";

    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i);
        int64_t closed_ms = ctl_number(move, "closed_ms", -1);

        if (has_moved(move))
            text_add(text, sizeof text, "%s for %s%s on the way to %s", count++ > 0 ? ", and" : "",
                     json_look_bool(move, "lacks_partner") && closed_ms >= 0 ? "more than " : "",
                     closed_ms >= 0 ? ctl_span(closed_ms).text : "a time that is not measured",
                     ctl_word(json_look(move, "operation"), "to"));
    }
    if (forgotten)
        ctl_page_text(page, "The cluster no longer has all operations of that time, so some of this drill's may be "
                            "missing here. A report that was kept earlier may have them (docs/reports.md).");
    if (count > 0 || !forgotten)
        ctl_page_text(page, "%s.", count > 0 ? text : "No move was completed as part of the drill");
    if (count == 0 && !forgotten && ctl_is(drill, "mode", "simulated-loss"))
        ctl_page_text(page, "It withheld the lease, so clients may have been unable to write for all of its time.");
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *operation = json_look(json_item(moves, i), "operation");

        if (ctl_is(operation, "state", "aborted") && !ctl_is(operation, "kind", "runbook"))
            ctl_page_text(page,
                          "A move to %s was undone. It may have stopped writes, too; for how long is not measured.",
                          ctl_word(operation, "to"));
        ctl_report_recovery(page, json_item(moves, i), json_look(record, "objective"));
    }
    if (json_look_bool(drill, "active"))
        ctl_page_text(page, "It has not ended: it waits for %s.",
                      ctl_word_or(drill, "waits_for", "its present operation"));
    else
        ctl_page_text(page, "How it ended: %s.", ctl_word(drill, "detail"));
}

static void say_facts(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *drill = drill_of(record);
    int64_t started_ms = ctl_number(drill, "started_ms", 0), ended_ms = ctl_number(drill, "ended_ms", 0);

    ctl_page_fact(page, "mode", "%s", ctl_word(drill, "mode"));
    if (ctl_is(drill, "mode", "simulated-loss"))
        ctl_page_fact(page, "method",
                      "The primary's lease was left to run out while its site was running. The time without writes "
                      "counts from the last renewal, as if the site had died then.");
    ctl_page_fact(page, "reason", "%s", ctl_word(drill, "reason"));
    ctl_page_fact(page, "by", "%s", ctl_word(drill, "by"));
    if (ended_ms > 0)
        ctl_page_fact(page, "time", "from %.19s to %.8s UTC, %s", ctl_utc(started_ms, true).text,
                      ctl_utc(ended_ms, false).text, ctl_span(ended_ms - started_ms).text);
    else
        ctl_page_fact(page, "time", "from %.19s UTC on", ctl_utc(started_ms, true).text);
    ctl_page_fact(page, "drill", "%" PRId64 ", in cluster %s", ctl_number(drill, "id", 0), ctl_word(record, "cluster"));
}

static void say_objectives(struct ctl_page *page, const struct json_t *record)
{
    static const char *const headings[] = { "WAY", "BY", "BEGAN", "RECOVERY", "OBJECTIVE", "LOST", "ALLOWED", "ENDED" };
    const struct json_t *moves = json_look(record, "moves"), *objective = json_look(record, "objective");
    int64_t wanted_ms = ctl_number(objective, "recovery_ms", 0);
    struct ctl_text wanted = wanted_ms > 0 ? ctl_span(wanted_ms) : ctl_format("none");

    ctl_page_heading(page, "Against the objectives");
    ctl_page_table(page, headings, 8);
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i), *operation = json_look(move, "operation");
        struct ctl_text way = ctl_format("%s to %s", ctl_word(operation, "from"), ctl_word(operation, "to"));
        int64_t allowed_bytes = ctl_number(move, "allowed_bytes", 0);
        struct ctl_text allowed = allowed_bytes > 0 ? ctl_report_size(allowed_bytes) : ctl_format("none");
        struct ctl_text began = ctl_utc(ctl_number(operation, "started_ms", 0), false);

        ctl_page_row(page, (const char *const[]){ way.text, ctl_word(operation, "kind"), began.text,
                                                  recovery_text(move).text, wanted.text, lost_text(move).text,
                                                  allowed.text, ctl_word(operation, "state") });
    }
    ctl_page_table_end(page);
}

/* The node that last ran this step. NULL: none has. */
static const char *last_node_of(const struct json_t *moves, enum step step)
{
    const char *node = NULL;

    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *steps = json_look(json_look(json_item(moves, i), "operation"), "steps");

        for (size_t k = 0; k < json_item_count(steps); k++)
            if (ctl_is(json_item(steps, k), "step", step_word(step)) &&
                ctl_number(json_item(steps, k), "attempt", 0) > 0)
                node = ctl_word(json_item(steps, k), "node");
    }
    return node;
}

/* Each step of the last teardown that was not done may have left something. */
static void say_left(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *steps = NULL;
    const char *maker = last_node_of(moves, STEP_MAKE_CLONE), *dropper = last_node_of(moves, STEP_DROP_CLONE);
    char text[SENTENCE_MAX_BYTES] = "";

    if (maker != NULL && dropper != NULL && !text_equal(maker, dropper))
        text_set(text, sizeof text, "the clone, since the teardown ran on another host");
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *operation = json_look(json_item(moves, i), "operation");

        if (drill_part_of(ctl_word(operation, "runbook")) == PART_TEARDOWN)
            steps = json_look(operation, "steps");
    }
    for (size_t k = 0; k < json_item_count(steps); k++)
        if (!ctl_is(json_item(steps, k), "state", "done"))
            text_add(text, sizeof text, "%swhat step %s should have removed (%s)", text[0] != '\0' ? "; " : "",
                     ctl_word(json_item(steps, k), "step"), ctl_word(json_item(steps, k), "detail"));
    if (json_look_bool(drill_of(record), "owes_teardown"))
        text_set(text, sizeof text, "the clone and what uses it: the teardown has not ended yet");
    ctl_page_fact(page, "left behind", "%s",
                  text[0] != '\0'                             ? text
                  : json_look_bool(record, "moves_forgotten") ? "not known"
                                                              : "nothing");
}

static void say_isolated(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *drill = drill_of(record);

    ctl_page_begin(page,
                   ctl_format("Isolated drill of %s at %s: %s", ctl_word(drill, "service"), ctl_word(drill, "away"),
                              json_look_bool(drill, "active") ? "under way" : ctl_word(drill, "phase"))
                       .text);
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

    if (ctl_is(drill, "mode", "isolated")) {
        say_isolated(page, record);
        return;
    }
    ctl_page_begin(page, ctl_format("Drill of %s, %s to %s and back: %s", ctl_word(drill, "service"),
                                    ctl_word(drill, "home"), ctl_word(drill, "away"),
                                    json_look_bool(drill, "active") ? "under way" : ctl_word(drill, "phase"))
                             .text);
    say_result(page, record);
    say_facts(page, record);
    say_objectives(page, record);
    for (size_t i = 0; i < json_item_count(moves); i++) {
        const struct json_t *move = json_item(moves, i);
        const char *to = ctl_word(json_look(move, "operation"), "to");

        ctl_report_phases(page, ctl_format("To %s: where the time went", to).text, move);
        ctl_report_steps(page, ctl_format("To %s: steps", to).text, move);
        ctl_report_proofs(page, move);
    }
}
