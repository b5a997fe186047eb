/* What a report says, from the record that a node gives (api/api_report.c): the loss first, then why, then what an auditor wants to see. The same record gives
 * the same page, byte for byte: that is how a page is checked. */
#include "ctl/ctl_report.h"

#include "base/field.h"
#include "base/text.h"

#include <inttypes.h>
#include <string.h>

#define SENTENCE_MAX_BYTES 800
#define WORTH 10 /* advice is given for what took at least this part of the longest phase */
#define DAY_MS (24 * 60 * 60 * (int64_t)1000)

static const struct json_t *operation_of(const struct json_t *record)
{
    return json_look(record, "operation");
}

static int64_t phase_ms(const struct json_t *record, const char *key)
{
    return ctl_number(json_look(record, "phases"), key, -1);
}

int64_t ctl_report_zero_ms(const struct json_t *record)
{
    const struct json_t *operation = operation_of(record), *drill = json_look(record, "drill");
    int64_t detection_ms = phase_ms(record, "detection_ms");

    if (drill != NULL)
        return ctl_number(drill, "started_ms", 0);
    return ctl_number(operation, "detected_ms", ctl_number(operation, "started_ms", 0)) -
           (detection_ms > 0 ? detection_ms : 0);
}

static bool is_kind(const struct json_t *record, const char *kind)
{
    return ctl_is(operation_of(record), "kind", kind);
}

static bool moved(const struct json_t *record)
{
    return json_look_bool(operation_of(record), "past_no_return");
}

struct ctl_text ctl_report_size(int64_t bytes)
{
    const struct field size = { .type = FIELD_SIZE, .size = sizeof bytes };
    struct ctl_text out;

    field_print(&size, bytes, out.text);
    if (strchr(out.text, 'B') == NULL) /* a file may leave the unit out, a sentence may not */
        text_add(out.text, sizeof out.text, " bytes");
    return out;
}

/* ---- what everybody asks first ---- */

static bool gave_way(const struct json_t *record)
{
    return json_look_bool(operation_of(record), "gave_way");
}

static struct ctl_text title_of(const struct json_t *record)
{
    const struct json_t *o = operation_of(record);
    const char *state = gave_way(record) ? "given up for another move" : ctl_word(o, "state");

    if (is_kind(record, "takeover"))
        return ctl_format("Takeover steps repeated at %s for %s: %s", ctl_word(o, "to"), ctl_word(o, "service"), state);
    if (is_kind(record, "runbook"))
        return ctl_format("Runbook %s of %s at %s: %s", ctl_word(o, "runbook"), ctl_word(o, "service"),
                          ctl_word(o, "to"), state);
    return ctl_format("%s of %s from %s to %s: %s",
                      is_kind(record, "failover")     ? "Failover"
                      : is_kind(record, "switchover") ? "Switchover"
                                                      : "Promotion by hand",
                      ctl_word(o, "service"), ctl_word(o, "from"), ctl_word(o, "to"), state);
}

static void say_closed(struct ctl_page *page, const struct json_t *record)
{
    int64_t since_ms = ctl_number(record, "closed_since_ms", 0), closed_ms = ctl_number(record, "closed_ms", -1);
    struct ctl_text from = ctl_utc(since_ms, false);

    if (since_ms <= 0)
        ctl_page_text(page, "For how long clients could not write is not known.");
    else if (closed_ms < 0)
        ctl_page_text(page, "Clients could not write from about %s UTC on; coord has seen no write since.", from.text);
    else if (json_look_bool(record, "lacks_partner"))
        ctl_page_text(page, "Clients could not write for more than %s, from %s UTC on.", ctl_span(closed_ms).text,
                      from.text);
    else
        ctl_page_text(page, "Clients could not write for about %s, from %s to %s UTC.", ctl_span(closed_ms).text,
                      from.text, ctl_utc(since_ms + closed_ms, false).text);
    if (since_ms > 0 && phase_ms(record, "detection_ms") > 0)
        ctl_page_text(page,
                      "That counts from the last renewal of the old primary's lease. If it was only cut off, it took "
                      "writes for some seconds more; if its commits waited for a standby, the outage began earlier.");
}

/* The objectives, as they are configured now. */
static void say_objectives(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *objective = json_look(record, "objective");
    int64_t wanted_ms = ctl_number(objective, "recovery_ms", 0);
    struct ctl_text size = ctl_report_size(ctl_number(objective, "lost_bytes", 0));

    if (objective == NULL || !moved(record))
        return;
    if (wanted_ms > 0)
        ctl_page_fact(page, "objectives", "to lose at most %s of WAL, and to recover within %s", size.text,
                      ctl_span(wanted_ms).text);
    else
        ctl_page_fact(page, "objectives", "to lose at most %s of WAL; no recovery time objective is set", size.text);
}

static void say_lost(struct ctl_page *page, const struct json_t *record)
{
    const char *from = ctl_word(operation_of(record), "from"), *to = ctl_word(operation_of(record), "to");
    int64_t bytes = ctl_number(record, "lost_bytes", -1), least_bytes = ctl_number(record, "lost_at_least_bytes", 0);

    if (bytes < 0 && ctl_lists(operation_of(record), "overrides", "standby"))
        ctl_page_text(page,
                      "Data lost: what only %s had; how much is not known. %s was no standby: it keeps its own writes, "
                      "and any that it took without a lease fall into the time above.",
                      from, to);
    else if (bytes < 0 && least_bytes > 0)
        ctl_page_text(page, "Data lost: at least %s of WAL that %s lacks. How much more is not known.",
                      ctl_report_size(least_bytes).text, to);
    else if (bytes < 0)
        ctl_page_text(
            page, "Data lost: not known, since nobody saw how far %s had come, or its WAL and that of %s have parted.",
            from, to);
    else if (bytes == 0 && is_kind(record, "switchover"))
        ctl_page_text(page, "Data lost: none. %s had received all that %s wrote.", to, from);
    else if (bytes == 0 && json_look_bool(record, "synchronous"))
        ctl_page_text(page, "Data lost: none. %s was the synchronous standby, and had every commit that waited for it.",
                      to);
    else if (bytes == 0)
        ctl_page_text(page,
                      "Data lost: none seen. %s had all that %s was seen to have written. "
                      "Its last writes may be missing all the same. A rejoin by coord saves them, and coordctl status "
                      "then says so (docs/rejoin.md).",
                      to, from);
    else
        ctl_page_text(
            page,
            "Data lost: %s of WAL that %s was seen to have written and %s lacks, and anything that %s "
            "wrote after it was last seen. The rows are kept there when it becomes a standby (docs/rejoin.md).",
            ctl_report_size(bytes).text, from, to, from);
}

void ctl_report_recovery(struct ctl_page *page, const struct json_t *move, const struct json_t *objective)
{
    int64_t recovery_ms = ctl_number(move, "recovery_ms", -1), wanted_ms = ctl_number(objective, "recovery_ms", 0);
    const char *to = ctl_word(operation_of(move), "to");
    struct ctl_text judged = ctl_format(" The objective of %s was %s.", ctl_span(wanted_ms).text,
                                        recovery_ms <= wanted_ms ? "met" : "missed");

    if (json_look_bool(move, "lacks_partner") && recovery_ms >= 0)
        ctl_page_text(
            page,
            "With the steps that follow the database, the move to %s took %s. Replication is sync, so clients "
            "had to wait for a standby after that. The end of that wait was not seen, and these times leave it out.%s",
            to, ctl_span(recovery_ms).text, wanted_ms > 0 && recovery_ms > wanted_ms ? judged.text : "");
    else if (recovery_ms >= 0 && ctl_number(move, "closed_since_ms", 0) <= 0)
        ctl_page_text(page,
                      "With the steps that follow the database, the whole move to %s took at most %s: that counts from "
                      "the old primary's last lease, and it may have served longer.%s",
                      to, ctl_span(recovery_ms).text, wanted_ms > 0 && recovery_ms <= wanted_ms ? judged.text : "");
    else if (recovery_ms >= 0)
        ctl_page_text(page, "With the steps that follow the database, the whole move to %s took %s.%s", to,
                      ctl_span(recovery_ms).text, wanted_ms > 0 ? judged.text : "");
    else if (wanted_ms > 0 && moved(move))
        ctl_page_text(page, "The move to %s does not show that the objective is met: not every step has succeeded.",
                      to);
}

static void say_result(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *o = operation_of(record);
    const char *waits_for = json_look_text(o, "waits_for"), *way_out = json_look_text(o, "way_out");

    if (moved(record)) {
        say_closed(page, record);
        say_lost(page, record);
        ctl_report_recovery(page, record, json_look(record, "objective"));
    } else if (!is_kind(record, "takeover") && !is_kind(record, "runbook")) {
        ctl_page_text(page,
                      waits_for != NULL ? "Nothing is promoted yet." : "Nothing was promoted, and no data was lost.");
    }
    if (waits_for != NULL)
        ctl_page_text(page, "It has not ended: it waits for %s.%s%s", waits_for, way_out != NULL ? " Way out: " : "",
                      way_out != NULL ? way_out : "");
}

static void say_facts(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *o = operation_of(record);
    const struct json_t *lines = json_look(record, "lines");
    int64_t number = ctl_number(record, "number", 0);

    say_objectives(page, record);
    ctl_page_fact(page, "reason", "%s", ctl_word(o, "reason"));
    ctl_page_fact(page, "by", "%s", is_kind(record, "failover") ? "the cluster itself" : ctl_word(o, "by"));
    ctl_page_fact(page, "started", "%s UTC", ctl_utc(ctl_number(o, "started_ms", 0), true).text);
    if (number > 0)
        ctl_page_fact(page, "operation", "%" PRId64 ", number %" PRId64 " of those that ended in cluster %s",
                      ctl_number(o, "id", 0), number, ctl_word(record, "cluster"));
    else
        ctl_page_fact(page, "operation", "%" PRId64, ctl_number(o, "id", 0));
    ctl_report_proofs(page, record);
    for (size_t i = 0; i < json_item_count(lines); i++)
        if (ctl_is(json_item(lines, i), "fact", "names_moved") &&
            ctl_number(json_item(lines, i), "at_ms", 0) > ctl_number(o, "promoted_ms", INT64_MAX))
            ctl_page_fact(page, "DNS", "%s", ctl_word(json_item(lines, i), "text"));
}

void ctl_report_proofs(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *o = operation_of(record), *steps = json_look(o, "steps");

    if (!moved(record))
        return;
    ctl_page_fact(page, "epoch", "%s -> %s", ctl_digits(o, "old_epoch").text, ctl_digits(o, "new_epoch").text);
    ctl_page_fact(page, "proof", "%s took no more writes: %s (%s)", ctl_word(o, "from"), ctl_word(record, "proof"),
                  ctl_word(o, "certificate"));
    for (size_t i = 0; i < json_item_count(steps); i++) {
        const struct json_t *step = json_item(steps, i);

        if (json_look_text(step, "position") != NULL)
            ctl_page_fact(page, "WAL", "%s at %s (step %s)", ctl_word(step, "position"), ctl_word(step, "site"),
                          ctl_word(step, "step"));
    }
}

/* ---- where the time went ---- */

/* From the step that ended last, back through what each has waited for. Only a step on this path shortens the whole. Both have SENTENCE_MAX_BYTES. */
static void critical_path(const struct json_t *record, char *path, char *advice)
{
    const struct json_t *steps = json_look(operation_of(record), "steps"), *step = NULL;
    int64_t longest_ms = -1;
    char rest[SENTENCE_MAX_BYTES];

    path[0] = advice[0] = '\0';
    for (size_t i = 0; i < json_item_count(steps); i++)
        if (!ctl_is(json_item(steps, i), "step", "checkpoint") &&
            ctl_number(json_item(steps, i), "started_ms", 0) != 0 &&
            ctl_number(json_item(steps, i), "ended_ms", 0) >= ctl_number(step, "ended_ms", 1))
            step = json_item(steps, i);
    for (; step != NULL && !ctl_is(step, "step", "canary"); step = ctl_step_before(steps, step)) {
        int64_t to_ms = ctl_number(step, "ended_ms", 0), from_ms = ctl_number(step, "started_ms", to_ms);
        int64_t ms = to_ms - ctl_number(ctl_step_before(steps, step), "ended_ms", from_ms);

        text_set(rest, sizeof rest, "%s", path);
        text_set(path, SENTENCE_MAX_BYTES, "%s (%s)%s%s", ctl_word(step, "step"), ctl_span(ms).text,
                 rest[0] != '\0' ? ", then " : "", rest);
        if (ms > longest_ms)
            text_set(advice, SENTENCE_MAX_BYTES, "a faster step %s, which took %s", ctl_word(step, "step"),
                     ctl_span(ms).text);
        longest_ms = ms > longest_ms ? ms : longest_ms;
    }
}

void ctl_report_phases(struct ctl_page *page, const char *heading, const struct json_t *record)
{
    static const char *const headings[] = { "PHASE", "FROM", "TO", "TOOK", "SHORTER WITH" };
    char takeover[SENTENCE_MAX_BYTES], path[SENTENCE_MAX_BYTES];
    const char *called = is_kind(record, "failover")           ? "verdict"
                         : phase_ms(record, "decision_ms") > 0 ? "noticed"
                                                               : "order";
    int64_t longest_ms = 0;
    const struct {
        const char *key, *name, *from, *to, *advice;
    } phases[] = {
        { "detection_ms", "detection", "last renewal", called, "timing: ttl, probe_interval, fall" },
        { "decision_ms", "decision", called, "start",
          is_kind(record, "failover") ? "timing: hold_down, local_grace; mode: auto" : "an earlier order" },
        { "preparation_ms", "preparation", "start", "prepared", "" }, /* clients still write */
        { "fence_ms", "fence", is_kind(record, "switchover") ? "prepared" : "start", "proof",
          ctl_word_or(record, "proof_sooner", "") },
        { "choice_ms", "choice", "proof", "PROMOTE", "a standby that answers at once" },
        { "promotion_ms", "promotion", "PROMOTE", "first write", "less WAL to replay: max_lag" },
        { "takeover_ms", "takeover", "first write", "last step", takeover },
        { "names_ms", "names", called, "DNS changed everywhere", "the step that moves DNS" },
        { "requests_ms", "requests", called, "9 of 10 requests", "a shorter ttl of the DNS records" },
        { "total_ms", "total", phase_ms(record, "detection_ms") > 0 ? "last renewal" : called, "end", "" },
    };

    critical_path(record, path, takeover);
    for (size_t i = 0; i < sizeof phases / sizeof phases[0]; i++)
        longest_ms = phase_ms(record, phases[i].key) > longest_ms ? phase_ms(record, phases[i].key) : longest_ms;
    ctl_page_heading(page, heading);
    ctl_page_text(page, "Seconds count from %s UTC: %s.", ctl_utc(ctl_report_zero_ms(record), true).text,
                  phase_ms(record, "detection_ms") > 0 ? "the last sign of life of the old primary" : "the beginning");
    if (page->html)
        ctl_picture(page->ctl->out, record);
    if (path[0] != '\0' && ctl_is(operation_of(record), "state", "done"))
        ctl_page_text(page, "The critical path through the steps: %s.", path);
    if (page->html && is_kind(record, "runbook"))
        return; /* it has no phases beside its steps */
    ctl_page_table(page, headings, 5);
    for (size_t i = 0; i < sizeof phases / sizeof phases[0]; i++) {
        int64_t ms = phase_ms(record, phases[i].key);

        if (ms < 0)
            continue;
        if (strcmp(phases[i].name, "total") == 0 && phase_ms(record, "detection_ms") > 0)
            ms += phase_ms(record, "detection_ms");
        ctl_page_row(page, (const char *const[]){ phases[i].name, phases[i].from, phases[i].to, ctl_span(ms).text,
                                                  ms * WORTH >= longest_ms ? phases[i].advice : "" });
    }
    ctl_page_table_end(page);
}

/* ---- what was done, by whom ---- */

void ctl_report_steps(struct ctl_page *page, const char *heading, const struct json_t *record)
{
    static const char *const headings[] = { "STEP", "SITE", "NODE", "STATE", "BEGAN", "TOOK", "TRIES", "SAYS" };
    const struct json_t *steps = json_look(operation_of(record), "steps");

    ctl_page_heading(page, heading);
    ctl_page_table(page, headings, 8);
    for (size_t i = 0; i < json_item_count(steps); i++) {
        const struct json_t *step = json_item(steps, i);
        int64_t from_ms = ctl_number(step, "started_ms", 0), to_ms = ctl_number(step, "ended_ms", 0);
        struct ctl_text began = from_ms != 0 ? ctl_utc(from_ms, false) : ctl_format("-");
        struct ctl_text took = from_ms != 0 && to_ms != 0 ? ctl_span(to_ms - from_ms) : ctl_format("-");

        ctl_page_row(page,
                     (const char *const[]){ ctl_word(step, "step"), ctl_word(step, "site"), ctl_word(step, "node"),
                                            ctl_word(step, "state"), began.text, took.text,
                                            ctl_digits(step, "attempt").text, ctl_word(step, "detail") });
    }
    ctl_page_table_end(page);
}

/* A node's opinion of the other site, between a drill's two moves. */
static bool is_about_the_stay(const struct json_t *record, const struct json_t *event)
{
    const struct json_t *drill = json_look(record, "drill"), *moves = json_look(record, "moves");
    int64_t at_ms = ctl_number(event, "at_ms", 0), home_ms = INT64_MAX;

    if (drill == NULL || ctl_is(drill, "mode", "isolated") || !ctl_is(event, "fact", "opinion") ||
        !ctl_is(event, "site", ctl_word(drill, "away")))
        return false;
    for (size_t i = json_item_count(moves); i-- > 0;)
        if (ctl_is(operation_of(json_item(moves, i)), "to", ctl_word(drill, "home")))
            home_ms = ctl_number(operation_of(json_item(moves, i)), "started_ms", home_ms);
    return at_ms > ctl_number(operation_of(json_item(moves, 0)), "ended_ms", INT64_MAX) && at_ms < home_ms;
}

/* A failure in the first minute of a stay does not fail the drill, but its reader must see it. */
static bool is_deviation(const struct json_t *record, const struct json_t *event)
{
    return text_has_word(
               "approved aborted vouched step_failed step_skipped action_failed sighting may_write step_begun "
               "step_left_out step_repeated paused drill_ended drill_left drill_stays not_notified",
               ctl_word(event, "fact")) ||
           (is_about_the_stay(record, event) && ctl_word_or(json_look(event, "facts"), "looks", "")[0] != '\0');
}

/* A drill stops servers on purpose, so the page of a passed drill leaves out the nodes' opinions during its moves. They stay in the record. */
static bool is_noise(const struct json_t *record, const struct json_t *event)
{
    return ctl_is(json_look(record, "drill"), "phase", "passed") && ctl_is(event, "event", "opinion") &&
           !is_about_the_stay(record, event);
}

static void say_event(struct ctl_page *page, const struct json_t *record, const struct json_t *event)
{
    int64_t at_ms = ctl_number(event, "at_ms", 0);
    struct ctl_text since = ctl_format("%+.3f s", (double)(at_ms - ctl_report_zero_ms(record)) / 1000.0);

    ctl_page_row(page, (const char *const[]){ ctl_utc(at_ms, false).text, since.text, ctl_word(event, "event"),
                                              ctl_word(event, "text") });
}

/* Events as a table: all, or what people decided and what did not go as planned. */
static void say_events(struct ctl_page *page, const struct json_t *record, bool all)
{
    static const char *const headings[] = { "UTC", "SINCE", "EVENT", "WHAT" };
    const struct json_t *lines = json_look(record, "lines");

    ctl_page_table(page, headings, 4);
    for (size_t i = 0; i < json_item_count(lines); i++)
        if (all ? !is_noise(record, json_item(lines, i)) : is_deviation(record, json_item(lines, i)))
            say_event(page, record, json_item(lines, i));
    ctl_page_table_end(page);
}

/* What a person has forced in one operation, or cut short. False: nothing. */
static bool say_overrides(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *gates = json_look(operation_of(record), "overrides");
    char text[SENTENCE_MAX_BYTES] = "Gates that were overridden:";

    for (size_t i = 0; i < json_item_count(gates); i++)
        text_add(text, sizeof text, " %s", ctl_item(gates, i));
    if (json_item_count(gates) > 0)
        ctl_page_text(page, "%s", text);
    if (gave_way(record))
        ctl_page_text(page, "Another move began before this one had ended, so its open steps were never done.");
    return json_item_count(gates) > 0 || gave_way(record);
}

static void say_deviations(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves"), *lines = json_look(record, "lines");
    bool forgotten = json_look_bool(record, "lines_forgotten"), overridden;
    size_t count = 0;

    ctl_page_heading(page, "Approvals and deviations");
    if (forgotten)
        ctl_page_text(page, "The cluster no longer has all events of that time, so some may be missing here and in the "
                            "time line. A report that was kept earlier may have them (docs/reports.md).");
    overridden = say_overrides(page, record);
    for (size_t i = 0; i < json_item_count(moves); i++) /* of a drill */
        overridden = say_overrides(page, json_item(moves, i)) || overridden;
    for (size_t i = 0; i < json_item_count(lines); i++)
        count += is_deviation(record, json_item(lines, i)) ? 1 : 0;
    if (count > 0)
        say_events(page, record, false);
    else if (!overridden && !forgotten)
        ctl_page_text(page, "None: every step went as planned, and no person had to decide anything on the way.");
}

/* ---- what is left to do ---- */

static void say_sites(struct ctl_page *page, const struct json_t *record)
{
    static const char *const headings[] = { "SITE", "ROLE", "VERDICT", "READY", "IN ITS WAY" };
    const struct json_t *service = json_look(record, "service"), *sites = json_look(service, "sites");

    ctl_page_heading(page, "What it left behind");
    ctl_page_text(page, "As node %s saw it at %s UTC: %s.", ctl_word(record, "made_by"),
                  ctl_utc(ctl_number(record, "made_ms", 0), true).text,
                  ctl_word_or(service, "summary", "the service was removed since"));
    if (json_item_count(sites) == 0)
        return;
    ctl_page_table(page, headings, 5);
    for (size_t i = 0; i < json_item_count(sites); i++) {
        const struct json_t *site = json_item(sites, i);
        bool primary = ctl_is(site, "role", "primary");

        ctl_page_row(page,
                     (const char *const[]){ ctl_word(site, "site"), ctl_word(site, "role"), ctl_word(site, "verdict"),
                                            primary                         ? "-"
                                            : json_look_bool(site, "ready") ? "yes"
                                                                            : "no",
                                            primary ? "-" : ctl_word(site, "obstacle") });
    }
    ctl_page_table_end(page);
}

static void say_follow_up(struct ctl_page *page, const struct json_t *record)
{
    static const char *const headings[] = { "FROM", "TO SEE TO", "BY, DATE" };
    static const struct {
        int64_t days;
        const char *what;
    } rows[] = {
        { 0, "this report was read and is accepted" },
        { 1, "what was lost is restored or given up, and every site is ready" },
        { 7, "each deviation and each slow phase above has an owner" },
        { 30, "the deviations and slow phases are fixed, as shown by a promotion" },
    };
    const struct json_t *drill = json_look(record, "drill");
    int64_t ended_ms =
        ctl_number(drill != NULL ? drill : operation_of(record), "ended_ms", ctl_number(record, "made_ms", 0));

    ctl_page_heading(page, "Sign-off and follow-up");
    ctl_page_table(page, headings, 3);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct ctl_text day = ctl_format("%.10s", ctl_utc(ended_ms + rows[i].days * DAY_MS, true).text);

        ctl_page_row(page, (const char *const[]){ day.text, rows[i].what, "____________________" });
    }
    ctl_page_table_end(page);
}

static void say_configuration(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *configuration = json_look(record, "configuration");

    if (json_look_text(configuration, "yaml") == NULL)
        return;
    ctl_page_heading(page, "Configuration");
    ctl_page_text(page, "As applied when this report was made: version %" PRId64 ", by %s.",
                  ctl_number(configuration, "version", 0), ctl_word(configuration, "by"));
    ctl_page_fact(page, "SHA-256", "%s", ctl_word(configuration, "sha256"));
    ctl_page_lines(page, json_look_text(configuration, "yaml"));
}

static void say_link(struct ctl_page *page, const struct json_t *move)
{
    const struct json_t *link = json_look(move, "chain");

    if (json_look_text(link, "sha256") != NULL)
        ctl_page_fact(page, ctl_format("number %" PRId64, ctl_number(move, "number", 0)).text, "%s, after %s",
                      ctl_word(link, "sha256"), ctl_word_or(link, "previous", "none"));
}

static void say_audit(struct ctl_page *page, const struct json_t *record)
{
    const struct json_t *moves = json_look(record, "moves");

    ctl_page_heading(page, "For the auditor");
    ctl_page_fact(page, "SOC 2 A1.3",
                  "recovery is tested against its objectives: the first lines; Where the time went");
    ctl_page_fact(
        page, "ISO 22301 8.5",
        "results, recommendations and actions: Where the time went; Approvals and deviations; Sign-off and follow-up");
    ctl_page_fact(page, "DORA Art. 11", "records of what was done: Steps; Time line; Configuration");
    ctl_page_text(page, "The cluster numbers the operations that have ended, and chains them by SHA-256. The report "
                        "with the next number must name the same digest, whichever node has signed it.");
    say_link(page, record);
    for (size_t i = 0; i < json_item_count(moves); i++)
        say_link(page, json_item(moves, i));
}

static void say_signature(struct ctl_page *page, const char *pem)
{
    ctl_page_heading(page, "Signature");
    if (pem == NULL) {
        ctl_page_text(page, "This report is not signed: the node that gave it has no certificate to sign with.");
        return;
    }
    ctl_page_text(page, "All that stands above was made from the record below, which a node of the cluster has signed. "
                        "The first command checks that this page says what the record says, letter by letter. The "
                        "second needs OpenSSL alone, and prints the record.");
    ctl_page_lines(page, "coordctl report verify report.html --authority authority.crt\n"
                         "openssl cms -verify -inform PEM -purpose any -CAfile authority.crt -in report.html\n");
    ctl_page_lines(page, pem);
}

void ctl_report_page(const struct ctl *ctl, bool html, const struct json_t *record, const char *pem)
{
    struct ctl_page page = { .ctl = ctl, .html = html };

    if (json_look(record, "drill") != NULL) {
        ctl_report_drill(&page, record);
    } else {
        ctl_page_begin(&page, title_of(record).text);
        say_result(&page, record);
        say_facts(&page, record);
        ctl_report_phases(&page, "Where the time went", record);
        ctl_report_steps(&page, "Steps", record);
    }
    say_deviations(&page, record);
    say_sites(&page, record);
    if (html)
        say_follow_up(&page, record);
    ctl_page_heading(&page, "Time line");
    say_events(&page, record, true);
    if (html) {
        say_configuration(&page, record);
        say_audit(&page, record);
        say_signature(&page, pem);
    }
    ctl_page_end(&page);
}
