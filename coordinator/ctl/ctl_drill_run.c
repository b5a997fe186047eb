/* coordctl drill schedule, start, status and stop. The cluster itself carries a drill out: this only begins one, and tells what it sees of it. */
#include "ctl/ctl.h"

#include "base/text.h"
#include "io/clock.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 500
#define AWAY_MS_DEFAULT 600000 /* how long a node that does not answer is asked again */
#define MISSES_MAX 20          /* looks; a node that has news from a leader knows a drill long before */
#define SOAK_MS_DEFAULT 600000

static struct json_t *ask(const struct ctl *ctl, int *exit_code)
{
    return ctl_call(ctl, ctl_service_path(ctl, "").text, NULL, exit_code);
}

void ctl_drill_say(const struct ctl *ctl, const struct json_t *drill)
{
    const char *phase = ctl_word(drill, "phase"), *home = ctl_word(drill, "home"), *away = ctl_word(drill, "away");
    const char *waits_for = json_look_text(drill, "waits_for");

    ctl_print(ctl, "drill %" PRId64 " (%s)", ctl_number(drill, "id", 0), ctl_word(drill, "mode"));
    if (ctl_is(drill, "mode", "isolated") && json_look_bool(drill, "active"))
        ctl_print(ctl, ": the clone at %s %s", away,
                  strcmp(phase, "leaves") == 0 ? "is made and tested"
                  : strcmp(phase, "away") == 0 ? "is kept"
                                               : "is removed");
    else if (strcmp(phase, "leaves") == 0)
        ctl_print(ctl, ": the service leaves %s for %s", home, away);
    else if (strcmp(phase, "away") == 0)
        ctl_print(ctl, ": the service is at %s", away);
    else if (strcmp(phase, "returns") == 0)
        ctl_print(ctl, ": the service goes home from %s to %s", away, home);
    else
        ctl_print(ctl, " %s: %s", phase, ctl_word(drill, "detail"));
    if (waits_for != NULL)
        ctl_print(ctl, "; waits for %s", waits_for);
    ctl_print(ctl, "\n");
    if (!json_look_bool(drill, "active"))
        ctl_print(ctl, "the report: coordctl report %" PRId64 "\n", ctl_number(drill, "id", 0));
    (void)fflush(ctl->out);
}

static int exit_of(const struct json_t *drill)
{
    return json_look_bool(drill, "active") || ctl_is(drill, "phase", "passed") ? CTL_OK : CTL_FAILED;
}

/* Like ask(), but a node that is away may come back: a simulated loss switches a machine off. That is said once. */
static struct json_t *ask_patiently(const struct ctl *ctl, int *exit_code)
{
    int64_t until_us = clock_now_us() + (ctl->timeout_ms > 0 ? ctl->timeout_ms : AWAY_MS_DEFAULT) * 1000;

    for (bool said = ctl->json;; said = true) {
        struct error err = ERROR_NONE;
        int code;
        const char *silence;
        struct json_t *answer = ctl_try(ctl, ctl_service_path(ctl, "").text, NULL, &code, &err);

        *exit_code = CTL_OK;
        if (answer != NULL && code == 200 && !ctl_node_is_stale(ctl))
            return answer;
        silence = code == 200 ? "gets no news from a leader" : "does not answer";
        if (code / 100 == 4) /* the service may have been removed */
            *exit_code =
                ctl_fail(ctl, STATUS_REFUSED, json_look_text(answer, "fix"), "%s", ctl_word(answer, "message"));
        else if (clock_now_us() >= until_us)
            *exit_code = ctl_fail(ctl, STATUS_TIMED_OUT, "coordctl drill status at another node",
                                  "this node %s, and the drill goes on without it", silence);
        json_free(answer);
        if (*exit_code != CTL_OK)
            return NULL;
        if (!said)
            (void)fprintf(ctl->err, "coordctl: this node %s; the drill goes on without it\n", silence);
        (void)usleep(LOOK_MS * 1000);
    }
}

/* A text that changes with the drill's phase and with what the drill waits for, but not with a running timer. */
static struct ctl_text gist_of(const struct json_t *drill)
{
    const char *waits_for = ctl_word_or(drill, "waits_for", "");
    int length = 0;

    while (waits_for[length] != '\0' && !(waits_for[length] == ' ' && isdigit((unsigned char)waits_for[length + 1])))
        length++;
    return ctl_format("%s %.*s", ctl_word(drill, "phase"), length, waits_for);
}

/* Follows the drill to its end. Prints each phase and each wait once, and each step of its operations. */
static int follow(const struct ctl *ctl, int64_t id)
{
    struct ctl_text said = { "" };
    int64_t followed = 0;
    unsigned misses = 0;

    for (;;) {
        int exit_code;
        struct json_t *answer = ask_patiently(ctl, &exit_code);
        const struct json_t *drill = json_look(answer, "drill");
        int64_t operation = ctl_number(drill, "operation", 0);
        bool mine = drill != NULL && ctl_number(drill, "id", 0) == id;
        bool ended = mine && !json_look_bool(drill, "active");

        if (ctl_number(drill, "id", 0) > id) /* a smaller one: this node has not yet applied the start */
            exit_code = ctl_fail(ctl, STATUS_REFUSED, "coordctl incidents", "another drill has begun since");
        else if (answer != NULL && !mine && ++misses > MISSES_MAX)
            exit_code =
                ctl_fail(ctl, STATUS_NOT_FOUND, "coordctl incidents",
                         "drill %" PRId64 " is not known here: its service may have been removed and added again", id);
        /* The end of a wait is no news. */
        if (mine && !ctl->json && strncmp(said.text, gist_of(drill).text, strlen(gist_of(drill).text)) != 0) {
            said = gist_of(drill);
            ctl_drill_say(ctl, drill);
        }
        if (ended && ctl->json)
            ctl_print_json(ctl, drill);
        if (ended)
            exit_code = exit_of(drill);
        json_free(answer);
        if (ended || exit_code != CTL_OK)
            return exit_code;
        if (mine && operation != 0 && operation != followed && !ctl->json) {
            (void)ctl_follow(ctl, operation); /* the drill's state tells the result */
            followed = operation;
        }
        (void)usleep(LOOK_MS * 1000);
    }
}

/* Prints the findings on standard error, because standard output is the drill's. */
static int look_aside(const struct ctl *ctl, size_t *count)
{
    struct ctl aside = *ctl;

    aside.out = ctl->err;
    aside.json = false;
    return ctl_drill_look(&aside, count);
}

/* Shows the findings before the drill starts, and asks for confirmation when there are any or when a loss is simulated. */
static int confirm(const struct ctl *ctl)
{
    size_t count = 0;
    bool loss = strcmp(ctl->mode, "simulated-loss") == 0;
    int exit_code = look_aside(ctl, &count);

    if (exit_code != CTL_OK)
        return exit_code;
    if (loss)
        (void)fprintf(ctl->err, "A simulated loss stops writes for as long as a real one, and switches the primary's "
                                "machine off where a failover would.\n");
    if ((count == 0 && !loss) || (ctl->confirm != NULL && strcmp(ctl->confirm, ctl->service) == 0))
        return CTL_OK;
    if (!ctl->interactive)
        return ctl_usage(ctl, "drill start: to start anyway without a terminal, add --confirm %s", ctl->service);
    return ctl_confirm(ctl, count > 0 ? "The findings above may stop the drill halfway."
                                      : "Clients will notice this drill.");
}

static struct ctl_text minute_of(const struct json_t *row, const char *key)
{
    return ctl_format("%.16s", json_look_null(row, key) ? "-" : ctl_utc(ctl_number(row, key, 0), true).text);
}

static void say_rows(const struct ctl *ctl, const struct json_t *rows)
{
    static const char *const headings[] = { "MODE", "PERIOD", "BEGUN BY", "LAST (UTC)", "DUE (UTC)", "STATE" };
    struct ctl_table *table = ctl_table_create(headings, 6);

    for (size_t i = 0; i < json_item_count(rows); i++) {
        const struct json_t *row = json_item(rows, i);
        bool planned = !json_look_null(row, "due_ms");
        const char *by = planned && json_look_bool(row, "automatic") ? "the cluster" : "a person";
        const char *state = json_look_bool(row, "overdue") ? "OVERDUE" : planned ? "ok" : "-";

        ctl_table_row(table,
                      (const char *const[]){ ctl_word(row, "mode"), ctl_word(row, "period"), by,
                                             minute_of(row, "last_ms").text, minute_of(row, "due_ms").text, state });
    }
    ctl_table_print(table, ctl, 0);
}

/* The last check, and what is due. A finding or an overdue drill is exit code 1. */
int ctl_drill_schedule(const struct ctl *ctl)
{
    int exit_code;
    struct json_t *answer = ask(ctl, &exit_code);
    const struct json_t *all = json_look(answer, "schedule"), *findings = json_look(all, "findings"),
                        *rows = json_look(all, "drills");
    int64_t score = ctl_number(all, "score", -1), threshold = ctl_number(all, "threshold", 0);
    bool well = json_item_count(findings) == 0;

    if (answer == NULL)
        return exit_code;
    if (ctl_node_is_stale(ctl)) {
        json_free(answer);
        return ctl_fail(ctl, STATUS_NO_LEADER, "ask another node",
                        "this node has no leader, or is behind it, so it may not know the last check");
    }
    if (ctl->json && all != NULL)
        ctl_print_json(ctl, all);
    else
        say_rows(ctl, rows);
    if (!ctl->json && score >= 0)
        ctl_print(ctl, "the last check scores %" PRId64 " of 100; the threshold is %" PRId64 "%s\n", score, threshold,
                  score < threshold ? ": automatic failover is off" : "");
    for (size_t i = 0; !ctl->json && json_item_text(findings, i) != NULL; i++)
        ctl_print(ctl, "  %s\n", json_item_text(findings, i));
    for (size_t i = 0; i < json_item_count(rows); i++)
        well = well && !json_look_bool(json_item(rows, i), "overdue");
    json_free(answer);
    return well ? CTL_OK : CTL_FAILED;
}

/* With --json the operation is the answer. */
static int check(const struct ctl *ctl)
{
    size_t count = 0;
    int exit_code;
    struct json_t *answer = ctl_call(ctl, ctl_service_path(ctl, "/drill/check").text, ctl_body(ctl), &exit_code);

    if (answer == NULL)
        return exit_code;
    if (!ctl->no_wait)
        exit_code = ctl_follow(ctl, ctl_number(answer, "id", 0));
    else if (ctl->json)
        ctl_print_json(ctl, answer);
    else
        ctl_print(ctl, "the check has begun; its result: coordctl drill schedule %s\n", ctl->service);
    json_free(answer);
    if (exit_code == CTL_OK && !ctl->no_wait)
        exit_code = ctl->json ? look_aside(ctl, &count) : ctl_drill_look(ctl, &count);
    return count > 0 ? CTL_FAILED : exit_code;
}

int ctl_drill_start(const struct ctl *ctl)
{
    struct json_t *body, *answer;
    int64_t id;
    bool isolated = ctl->mode != NULL && strcmp(ctl->mode, "isolated") == 0;
    int exit_code;

    if (ctl->mode == NULL || !text_has_word("check isolated switchover simulated-loss", ctl->mode))
        return ctl_usage(ctl, "drill start: give --mode check, isolated, switchover or simulated-loss");
    if (strcmp(ctl->mode, "check") == 0 && (ctl->stay || ctl->for_ms > 0))
        return ctl_usage(ctl, "drill start: a check moves nothing, so it takes neither --for nor --stay");
    if (strcmp(ctl->mode, "check") == 0)
        return check(ctl);
    if (ctl->stay && ctl->for_ms > 0)
        return ctl_usage(ctl, "drill start: give --for or --stay, not both");
    if (ctl->stay && isolated)
        return ctl_usage(ctl, "drill start: an isolated drill cannot --stay; give its length, as in --for 2h");
    exit_code = isolated ? CTL_OK : confirm(ctl);
    if (exit_code != CTL_OK)
        return exit_code;
    body = ctl_body(ctl);
    json_put_text(body, "mode", ctl->mode);
    json_put_int(body, "soak_ms", ctl->for_ms > 0 || isolated ? ctl->for_ms : SOAK_MS_DEFAULT);
    json_put_bool(body, "stay", ctl->stay);
    answer = ctl_call(ctl, ctl_service_path(ctl, "/drill").text, body, &exit_code);
    if (answer == NULL)
        return exit_code;
    id = ctl_number(answer, "id", 0);
    if (ctl->no_wait)
        ctl_print_answer(ctl, answer, ctl_drill_say);
    else if (!ctl->json)
        ctl_print(ctl, "drill %" PRId64 " has begun. It goes on without this terminal: coordctl drill status %s\n", id,
                  ctl->service);
    json_free(answer);
    return ctl->no_wait ? CTL_OK : follow(ctl, id);
}

int ctl_drill_status(const struct ctl *ctl)
{
    int exit_code;
    struct json_t *answer = ask(ctl, &exit_code);
    const struct json_t *drill = json_look(answer, "drill");

    if (answer != NULL && json_look_null(answer, "drill"))
        exit_code =
            ctl_fail(ctl, STATUS_NOT_FOUND, "coordctl help drill start", "there was no drill of %s yet", ctl->service);
    else if (answer != NULL)
        ctl_print_answer(ctl, drill, ctl_drill_say);
    json_free(answer);
    return exit_code;
}

int ctl_drill_stop(const struct ctl *ctl)
{
    return ctl_show(ctl, ctl_service_path(ctl, "/drill/stop").text, ctl_body(ctl), ctl_drill_say);
}
