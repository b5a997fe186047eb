#include "ctl/ctl.h"

#include "base/check.h"
#include "base/text.h"
#include "io/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define WATCH_MS 1000
#define WRAP_INDENT 6
#define WHY_LINES 20 /* so that the answer, which stands above them, stays on the screen */

/* Prints a judgement only when it has a way out. */
static void print_judgement(const struct ctl *ctl, const struct json_t *judgement)
{
    const char *way_out = json_look_text(judgement, "way_out");

    if (way_out == NULL)
        return;
    ctl_print(
        ctl, "%s: %s\n  way out: %s\n",
        ctl_paint(ctl, ctl_is(judgement, "health", "critical") ? CTL_RED : CTL_YELLOW, ctl_word(judgement, "health"))
            .text,
        ctl_word(judgement, "summary"), way_out);
}

static void print_identities(const struct ctl *ctl, const struct json_t *identities)
{
    for (size_t i = 0; i < json_item_count(identities); i++) {
        const struct json_t *identity = json_item(identities, i);
        int64_t end_s = ctl_number(identity, "expires_s", 0);

        if (json_look_text(identity, "who") != NULL)
            ctl_print(ctl, "Amazon knows this host as %s (%s)%s%.19s\n", ctl_word(identity, "who"),
                      ctl_word(identity, "source"), end_s != 0 ? ", until " : "",
                      end_s != 0 ? ctl_time(end_s * 1000, true).text : "");
        print_judgement(ctl, identity);
    }
}

static void print_heard(const struct ctl *ctl, const struct json_t *nodes)
{
    size_t heard = 0;

    for (size_t i = 0; i < json_item_count(nodes); i++)
        heard += json_look_bool(json_item(nodes, i), "heard") ? 1 : 0;
    ctl_print(ctl, "%zu of %zu nodes heard", heard, json_item_count(nodes));
    for (size_t i = 0; i < json_item_count(nodes); i++)
        if (!json_look_bool(json_item(nodes, i), "heard"))
            ctl_print(ctl, ", %s silent", ctl_word(json_item(nodes, i), "name"));
}

static void print_ways_to_a_leader(const struct ctl *ctl, const char *self, const struct json_t *nodes)
{
    const char *separator = "";

    ctl_print(ctl, "  way out: start coordd until a majority runs");
    for (size_t i = 0; i < json_item_count(nodes); i++)
        if (!ctl_is(json_item(nodes, i), "name", self)) {
            ctl_print(ctl, "%s%s", separator[0] != '\0' ? separator : ": ", ctl_word(json_item(nodes, i), "name"));
            separator = ", ";
        }
    ctl_print(ctl, "; if they run, mend the network; if they are lost for good: coordctl members recover\n");
}

static void print_head(const struct ctl *ctl, const struct json_t *status)
{
    const struct json_t *node = json_look(status, "node"), *cluster = json_look(status, "cluster");
    const struct json_t *nodes = json_look(cluster, "nodes");
    const char *leader = json_look_text(cluster, "leader");

    ctl_print(ctl, "node %s at %s (%s)  ", ctl_word(node, "name"), ctl_word(node, "site"), ctl_word(node, "role"));
    if (leader != NULL) {
        ctl_print(ctl, "leader %s, term %" PRId64 "  ", leader, json_look_int(cluster, "term", 0));
        print_heard(ctl, nodes);
    } else {
        ctl_print(ctl, "%s", ctl_paint(ctl, CTL_RED, "no leader: nothing can be decided").text);
    }
    ctl_print(ctl, "  configuration %" PRId64 "\n", json_look_int(cluster, "config_version", 0));
    if (leader == NULL)
        print_ways_to_a_leader(ctl, ctl_word(node, "name"), nodes);
    ctl_say_warnings(ctl, cluster);
    print_judgement(ctl, json_look(node, "certificates"));
    print_judgement(ctl, json_look(node, "disk"));
    print_judgement(ctl, json_look(node, "missing"));
    print_identities(ctl, json_look(node, "identities"));
}

static void print_replication(const struct ctl *ctl, const struct json_t *replication)
{
    const char *mode = json_look_text(replication, "mode");
    bool in_sync = json_look_bool(replication, "in_sync");

    if (mode != NULL && strcmp(mode, "async") != 0)
        ctl_print(ctl, "  replication %s: %s%s every acknowledged write\n", mode,
                  in_sync ? ctl_word(replication, "partner") : "no standby", in_sync ? " holds" : " is known to hold");
}

static void print_sites(const struct ctl *ctl, const struct json_t *service)
{
    static const char *const headings[] = { "SITE", "ROLE",     "VERDICT",  "READY",
                                            "LAG",  "EXECUTOR", "POSTGRES", "OPINIONS" };
    const struct json_t *sites = json_look(service, "sites");
    struct ctl_table *table = ctl_table_create(headings, 8);

    for (size_t i = 0; i < json_item_count(sites); i++) {
        const struct json_t *site = json_item(sites, i);
        int64_t lag_ms = json_look_int(site, "lag_ms", -1);
        char because[120];
        const char *ready = !ctl_is(site, "role", "standby")           ? "-"
                            : json_look_bool(site, "ready")            ? "yes"
                            : json_look_text(site, "obstacle") != NULL ? because
                            : json_look_bool(site, "streaming")        ? "no, lags"
                                                                       : "no, not streaming";

        text_set(because, sizeof because, "no, %s", ctl_word(site, "obstacle"));
        ctl_table_row(
            table, (const char *const[]){ ctl_word(site, "site"), ctl_word(site, "role"), ctl_word(site, "verdict"),
                                          ready, lag_ms >= 0 ? ctl_span(lag_ms).text : NULL, ctl_word(site, "executor"),
                                          ctl_word(site, "postgres"), ctl_word(site, "evidence") });
    }
    ctl_table_print(table, ctl, 2);
}

/* The name of a step, with its site unless that is the operation's target. */
static struct ctl_text step_title(const struct json_t *operation, const struct json_t *step)
{
    if (ctl_is(step, "site", ctl_word(operation, "to")))
        return ctl_format("%s", ctl_word(step, "step"));
    return ctl_format("%s at %s", ctl_word(step, "step"), ctl_word(step, "site"));
}

void ctl_by_hand(const struct ctl *ctl, const struct json_t *operation)
{
    const struct json_t *steps = json_look(operation, "steps");

    for (size_t i = 0; i < json_item_count(steps); i++) {
        const struct json_t *step = json_item(steps, i);

        if (json_look_text(step, "by_hand") != NULL &&
            json_item_count(json_look(json_look(step, "progress"), "after")) == 0)
            ctl_print(ctl, "  %s by hand: %s\n", step_title(operation, step).text, ctl_word(step, "by_hand"));
    }
}

/* An open step's output, or what keeps it from beginning; else how its last attempt ended. */
static void say_detail(const struct json_t *step, char *out, size_t capacity_bytes)
{
    const struct json_t *progress = json_look(step, "progress"), *after = json_look(progress, "after");
    const char *output = json_look_text(progress, "output");

    text_set(out, capacity_bytes, "%s", output != NULL ? output : ctl_word(step, "detail"));
    if (out[0] != '\0')
        return;
    for (size_t i = 0; json_item_text(after, i) != NULL; i++)
        text_add(out, capacity_bytes, "%s%s", i == 0 ? "after " : ", ", json_item_text(after, i));
    if (json_look_bool(progress, "needs_person"))
        text_add(out, capacity_bytes, "%sneeds a person", out[0] != '\0' ? "; " : "");
}

static void print_what_is_left(const struct ctl *ctl, const struct json_t *operation)
{
    const struct json_t *steps = json_look(operation, "steps");
    const char *state = ctl_word(operation, "state");
    char span[TEXT_SPAN_MAX_BYTES];
    size_t left = 0;
    bool people = false;

    if (!text_equal(state, "promoted") && !text_equal(state, "working"))
        return; /* the list is not complete yet */
    for (size_t i = 0; i < json_item_count(steps); i++) {
        left += json_look_null(json_item(steps, i), "progress") ? 0 : 1;
        people = people || json_look_bool(json_look(json_item(steps, i), "progress"), "needs_person");
    }
    ctl_print(ctl, "  %zu of %zu steps left; ", left, json_item_count(steps));
    if (json_look_null(operation, "left_ms"))
        ctl_print(ctl, "no earlier run tells how long they take\n");
    else if (json_look_bool(operation, "overdue"))
        ctl_print(ctl, "the end is not known: a step has failed, or takes much longer than the last time\n");
    else
        ctl_print(ctl, "expected end in about %s%s\n", text_span(span, ctl_number(operation, "left_ms", 0)),
                  people ? ", plus the time that people take" : "");
}

/* Prints only the steps; what the operation waits for is in the service's summary. --watch shows only the open steps, in fewer columns. */
static void print_operation(const struct ctl *ctl, const struct json_t *operation)
{
    static const char *const headings[] = { "STEP", "SITE", "STATE", "NODE", "ATTEMPT", "TIME", "EXPECTED", "DETAIL" };
    const struct json_t *steps = json_look(operation, "steps");
    static const char *const few[] = { "STEP", "STATE", "TRY", "TIME", "EXPECTED", "DETAIL" };
    struct ctl_table *table = ctl->watch ? ctl_table_create(few, 6) : ctl_table_create(headings, 8);

    for (size_t i = 0; i < json_item_count(steps); i++) {
        const struct json_t *step = json_item(steps, i), *progress = json_look(step, "progress");
        int64_t started = ctl_number(step, "started_ms", 0), ended = ctl_number(step, "ended_ms", 0);
        bool runs = !json_look_null(progress, "running_ms");
        bool failed = !runs && ctl_word(step, "detail")[0] != '\0'; /* if it is open */
        const char *state = runs ? "running" : ctl_word(step, "state");
        struct ctl_text attempt = ctl_digits(step, "attempt"), time = { "-" }, expected = { "-" };
        char detail[200];

        if (runs)
            time = ctl_span(ctl_number(progress, "running_ms", 0));
        else if (started > 0 && ended >= started)
            time = ctl_span(ended - started);
        if (!json_look_null(progress, "last_time_ms"))
            expected = ctl_span(ctl_number(progress, "last_time_ms", 0));
        say_detail(step, detail, sizeof detail);
        if (!ctl->watch)
            ctl_table_row(table, (const char *const[]){ ctl_word(step, "step"), ctl_word(step, "site"), state,
                                                        ctl_word(step, "node"), attempt.text, time.text, expected.text,
                                                        detail });
        else if (progress != NULL)
            ctl_table_row(table, (const char *const[]){ step_title(operation, step).text, failed ? "failed" : state,
                                                        attempt.text, time.text, expected.text, detail });
    }
    print_what_is_left(ctl, operation);
    ctl_table_print(table, ctl, 2);
    ctl_by_hand(ctl, operation);
}

/* Without a leader, the lease is shown as it was when this node last knew a leader. */
static void print_service(const struct ctl *ctl, const struct json_t *service, bool led)
{
    const char *health = ctl_word(service, "health"), *way_out = json_look_text(service, "way_out");
    const struct json_t *lease = json_look(service, "lease");

    ctl_print(ctl, "\n%s  %s  mode %s, %s%s  epoch %" PRId64 "  lease %s",
              ctl_paint(ctl, CTL_BOLD, ctl_word(service, "name")).text,
              ctl_paint(ctl, ctl_color_of(health), health).text, ctl_word(service, "mode"),
              json_look_bool(service, "armed") ? "armed" : "not armed",
              json_look_bool(service, "paused") ? ", paused" : "", json_look_int(service, "epoch", 0),
              ctl_word(lease, "state"));
    if (!led)
        ctl_print(ctl, " when this node last knew a leader");
    else if (!ctl_is(lease, "enforcement", "none"))
        ctl_print(ctl, ", enforced by %s", ctl_word(lease, "enforcement"));
    ctl_print(ctl, "\n  %s\n", ctl_word(service, "summary"));
    if (way_out != NULL)
        ctl_print(ctl, "  way out: %s\n", way_out);
    if (json_look_text(service, "also") != NULL)
        ctl_print(ctl, "  also: %s\n", ctl_word(service, "also"));
    if (json_look_bool(json_look(service, "drill"), "active")) {
        ctl_print(ctl, "  ");
        ctl_drill_say(ctl, json_look(service, "drill"));
    }
    if (!json_look_null(service, "operation"))
        print_operation(ctl, json_look(service, "operation"));
    if (json_look_text(service, "names") != NULL && !ctl_is(service, "names", ctl_word(service, "summary")))
        ctl_print(ctl, "  DNS: %s\n", ctl_word(service, "names"));
    if (json_look_text(service, "requests") != NULL)
        ctl_print(ctl, "  requests: %s\n", ctl_word(service, "requests"));
    if (!led)
        ctl_print(ctl, "  what follows is from when this node last knew a leader, and may no longer be true:\n");
    print_replication(ctl, json_look(service, "replication"));
    print_sites(ctl, service);
}

/* Prints one look; `only` NULL: every service. */
static int print_status(const struct ctl *ctl, const struct json_t *status, const char *only)
{
    const struct json_t *services = json_look(status, "services");
    const struct json_t *asked = only != NULL ? ctl_find(services, "name", only) : status;
    bool led = json_look_text(json_look(status, "cluster"), "leader") != NULL;

    if (asked == NULL)
        return ctl_fail(ctl, STATUS_NOT_FOUND, "coordctl status", "there is no service '%s'", only);
    if (ctl->json) {
        ctl_print_json(ctl, asked);
        return CTL_OK;
    }
    print_head(ctl, status);
    if (json_item_count(services) == 0 && led)
        ctl_print(ctl, "\nno service is configured\n  way out: coordctl apply -f services.yaml\n");
    else if (json_item_count(services) == 0)
        ctl_print(
            ctl,
            "\nthis node knows no service until it hears a leader, so it opens no PostgreSQL for writes\n  way out: if "
            "no majority can be started, and no other site is the primary: docs/lease_guard.md, Breaking the glass\n");
    for (int pass = 0; pass < 2; pass++) /* a screen may end before the list does */
        for (size_t i = 0; i < json_item_count(services); i++) {
            const struct json_t *service = json_item(services, i);
            bool urgent =
                ctl->watch && (ctl_is(service, "health", "critical") || !json_look_null(service, "operation"));

            if (urgent == (pass == 0) && (only == NULL || ctl_is(service, "name", only)))
                print_service(ctl, service, led);
        }
    return CTL_OK;
}

static int look(const struct ctl *ctl)
{
    int exit_code;
    struct json_t *status = ctl_call(ctl, "/v1/status", NULL, &exit_code);

    if (status != NULL)
        exit_code = print_status(ctl, status, ctl->service);
    json_free(status);
    return exit_code;
}

/* The bytes of its first line that fit into so many columns, in whole words where that is possible. Colors take no room. */
static size_t fitting_bytes(const char *text, int columns)
{
    size_t at = 0, blank = 0;

    for (bool in_color = false; text[at] != '\0' && text[at] != '\n'; at++) {
        blank = text[at] == ' ' ? at : blank;
        if (in_color || text[at] == '\033')
            in_color = text[at] != 'm';
        else if ((text[at] & 0xc0) != 0x80 && columns-- == 0)
            return blank > 0 ? blank : at;
    }
    return at;
}

/* Nothing scrolls, since what matters most is at the top. If the node hangs, the time at the bottom shows when it answered last. */
static void draw(const struct ctl *ctl, const struct winsize *size)
{
    struct ctl to_memory = *ctl;
    char *text = NULL;
    const char *rest;
    size_t length = 0;

    to_memory.out = to_memory.err = open_memstream(&text, &length);
    ASSERT(to_memory.out != NULL);
    (void)look(&to_memory);
    ASSERT(fclose(to_memory.out) == 0);
    (void)fputs("\033[H", ctl->out);
    rest = text;
    for (int row = 1, indent = 0; row < size->ws_row && *rest != '\0'; row++) {
        length = fitting_bytes(rest, size->ws_col - indent);
        ctl_print(ctl, "\033[K%*s%.*s\n", indent, "", (int)length, rest);
        rest += length + strspn(rest + length, " ");
        indent = *rest == '\n' ? 0 : WRAP_INDENT;
        rest += *rest == '\n' ? 1 : 0;
    }
    ctl_print(ctl, "\033[J%sas of %.8s%s ", ctl_color_off(ctl), ctl_time(clock_wall_ms(), false).text,
              *rest != '\0' ? "; more: coordctl status" : "");
    free(text);
}

int ctl_status(const struct ctl *ctl)
{
    while (ctl->watch) {
        struct winsize size;

        if (!ctl->json && ioctl(fileno(ctl->out), TIOCGWINSZ, &size) == 0 && size.ws_col > WRAP_INDENT)
            draw(ctl, &size);
        else
            (void)look(ctl); /* a node that is restarted answers again: keep watching */
        if (fflush(ctl->out) != 0 || ferror(ctl->out) != 0)
            return CTL_OK; /* the reader has gone, as `head` does */
        (void)usleep(WATCH_MS * 1000);
    }
    return look(ctl);
}

bool ctl_gate_blocks(const struct json_t *gate)
{
    return !json_look_bool(gate, "passed") && !json_look_bool(gate, "only_delays");
}

void ctl_gates(const struct ctl *ctl, const struct json_t *why)
{
    const struct json_t *gates = json_look(why, "gates");
    size_t count = json_item_count(gates), blocking = 0;
    const char *yes = ctl_is(why, "mode", "propose") ? "after your approval" : "yes";
    bool is_ok = ctl_is(why, "health", "ok");
    const char *separator = "  ok      none of these blocks: ";

    for (size_t i = 0; i < count; i++)
        blocking += ctl_gate_blocks(json_item(gates, i)) ? 1 : 0;
    if (count == 0)
        return;
    ctl_print(ctl, "\nIf %s is lost, does the service move to %s by itself? ", ctl_word(why, "primary"),
              ctl_word(why, "target"));
    if (blocking > 0)
        ctl_print(ctl, "%s\n", ctl_paint(ctl, CTL_RED, "NO").text);
    else /* the gates know only the log, and a host's own findings are in the health */
        ctl_print(ctl, "%s%s\n", ctl_paint(ctl, is_ok ? CTL_GREEN : CTL_YELLOW, yes).text,
                  is_ok ? "" : ", but see the status above");
    for (size_t i = 0; i < count; i++)
        if (ctl_gate_blocks(json_item(gates, i)))
            ctl_print(ctl, "  %s  %-10s  %s\n", ctl_paint(ctl, CTL_RED, "BLOCKS").text,
                      ctl_word(json_item(gates, i), "gate"), ctl_word(json_item(gates, i), "reason"));
    for (size_t i = 0; i < count; i++) {
        if (ctl_gate_blocks(json_item(gates, i)))
            continue;
        ctl_print(ctl, "%s%s", separator, ctl_word(json_item(gates, i), "gate"));
        separator = ", ";
    }
    ctl_print(ctl, "%s", separator[0] == ',' ? "\n" : "");
}

/* Lists the failovers that mode shadow would have started. */
static void print_shadow(const struct ctl *ctl, const struct json_t *lines)
{
    for (size_t i = 0; i < json_item_count(lines); i++) {
        const struct json_t *line = json_item(lines, i);

        if (ctl_is(line, "event", "shadow"))
            ctl_print(ctl, "\nAt %s coord would have promoted %s (mode shadow)\n",
                      ctl_time(json_look_int(line, "at_ms", 0), true).text, ctl_word(line, "site"));
    }
}

static void print_why(const struct ctl *ctl, const struct json_t *why)
{
    const struct json_t *lines = json_look(why, "lines");
    size_t count = json_item_count(lines), first = count > WHY_LINES ? count - WHY_LINES : 0;

    ctl_print(ctl, "%s: %s\n", ctl_word(why, "service"), ctl_word(why, "summary"));
    if (json_look_text(why, "way_out") != NULL)
        ctl_print(ctl, "  way out: %s\n", json_look_text(why, "way_out"));
    ctl_gates(ctl, why);
    print_shadow(ctl, lines);
    ctl_print(ctl, "\nWhat happened%s\n", first > 0 ? " last (and before: coordctl events)" : "");
    for (size_t i = first; i < count; i++) {
        const struct json_t *line = json_item(lines, i);
        ctl_print(ctl, "  %s  %-11s %s\n", ctl_time(json_look_int(line, "at_ms", 0), true).text,
                  ctl_word(line, "event"), ctl_word(line, "text"));
    }
}

int ctl_why(const struct ctl *ctl)
{
    return ctl_show(ctl, ctl_service_path(ctl, "/why").text, NULL, print_why);
}
