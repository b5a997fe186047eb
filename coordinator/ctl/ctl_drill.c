/* coordctl drill check: what would keep a failover from working now, worst first, gathered from every node that can be asked. Changes nothing. */
#include "ctl/ctl.h"

#include "base/text.h"
#include "core/schedule.h"
#include "io/http_call.h"

#include <inttypes.h>
#include <string.h>

#define SERVERS_MAX_BYTES 1024
#define TEXT_MAX_BYTES 600
#define YEAR_MS (365 * 24 * 60 * 60 * (int64_t)1000)

struct survey {
    const struct ctl *ctl;
    char target[NAME_MAX_BYTES]; /* where the service would move; "": unknown */
    struct json_t *findings;     /* objects: blocks, what, way_out */
    struct json_t *asked;        /* a key for each node that has answered */
    struct json_t *first;        /* the answer of the first node; NULL: no node has answered */
};

/* Adds a finding once, though several nodes may report it. */
static void add(struct survey *d, bool blocks, const char *node, const char *what, const char *way_out)
{
    struct json_t *finding;
    char text[TEXT_MAX_BYTES];

    text_set(text, sizeof text, "%s%s%s", node != NULL ? node : "", node != NULL ? ": " : "", what);
    if (ctl_find(d->findings, "what", text) != NULL)
        return;
    finding = json_make_object();
    json_put_bool(finding, "blocks", blocks);
    json_put_text(finding, "what", text);
    json_put_text(finding, "way_out", way_out);
    json_append(d->findings, finding);
}

/* ---- what each node says ---- */

static void add_judgement(struct survey *d, const char *node, const struct json_t *judgement)
{
    if (judgement != NULL && !ctl_is(judgement, "health", "ok"))
        add(d, ctl_is(judgement, "health", "critical"), node, ctl_word(judgement, "summary"),
            json_look_text(judgement, "way_out"));
}

static const struct json_t *service_in(const struct survey *d, const struct json_t *status)
{
    return ctl_find(json_look(status, "services"), "name", d->ctl->service);
}

/* The service's summary repeats the reason of a gate that blocks. */
static bool said_by_a_gate(const struct survey *d, const char *summary)
{
    for (size_t i = 0; i < json_item_count(d->findings); i++)
        if (strstr(summary, ctl_word(json_item(d->findings, i), "what")) != NULL)
            return true;
    return false;
}

static void look_at_node(struct survey *d, const struct json_t *status)
{
    const struct json_t *node = json_look(status, "node"), *identities = json_look(node, "identities");
    const struct json_t *service = service_in(d, status);
    const char *name = ctl_word(node, "name");

    json_put_bool(d->asked, name, true);
    add_judgement(d, name, json_look(node, "certificates"));
    add_judgement(d, name, json_look(node, "disk"));
    add_judgement(d, name, json_look(node, "missing"));
    for (size_t i = 0; i < json_item_count(identities); i++)
        add_judgement(d, name, json_item(identities, i));
    if (service != NULL && !said_by_a_gate(d, ctl_word(service, "summary")))
        add_judgement(d, NULL, service);
}

/* ---- what the cluster says ---- */

static void look_at_gates(struct survey *d, const struct json_t *why)
{
    const struct json_t *gates = json_look(why, "gates");

    for (size_t i = 0; i < json_item_count(gates); i++)
        if (ctl_gate_blocks(json_item(gates, i)))
            add(d, true, NULL, ctl_word(json_item(gates, i), "reason"), NULL);
}

/* `drill start --mode check` has just checked the hosts. */
static bool follows_a_check(const struct survey *d)
{
    return d->ctl->mode != NULL && text_equal(d->ctl->mode, "check");
}

static void look_at_members(struct survey *d)
{
    const struct json_t *cluster = json_look(d->first, "cluster"), *nodes = json_look(cluster, "nodes");
    const struct json_t *warnings = json_look(cluster, "warnings");
    char unasked[TEXT_MAX_BYTES] = "";

    for (size_t i = 0; i < json_item_count(warnings); i++)
        add(d, false, NULL, ctl_item(warnings, i), NULL);
    for (size_t i = 0; i < json_item_count(nodes); i++) {
        const struct json_t *node = json_item(nodes, i);
        const char *name = ctl_word(node, "name");

        if (!json_look_null(node, "heard") && !json_look_bool(node, "heard"))
            add(d, false, name, "this node is silent", "start coordd there");
        else if (!json_look_bool(d->asked, name))
            text_add(unasked, sizeof unasked, "%s%s", unasked[0] != '\0' ? ", " : "", name);
    }
    if (unasked[0] == '\0' || follows_a_check(d))
        return;
    text_add(unasked, sizeof unasked, ": not asked for certificates, disk, programs and secrets");
    add(d, false, NULL, unasked, "name the API of every node: --server HOST:PORT,... --pki DIR");
}

/* A standby that is not the next target matters for the failover after that. */
static void look_at_sites(struct survey *d)
{
    const struct json_t *sites = json_look(service_in(d, d->first), "sites");

    for (size_t i = 0; i < json_item_count(sites); i++) {
        const struct json_t *site = json_item(sites, i);
        const char *name = ctl_word(site, "site");

        if (!ctl_is(site, "role", "primary") && strcmp(name, d->target) != 0 && !json_look_bool(site, "ready"))
            add(d, false, name, ctl_word_or(site, "obstacle", "this site has no ready standby"), "coordctl status");
    }
}

static void look_at_schedule(struct survey *d)
{
    const struct json_t *schedule = json_look(service_in(d, d->first), "schedule");
    const struct json_t *findings = json_look(schedule, "findings"), *rows = json_look(schedule, "drills");
    const char *service = d->ctl->service;
    const char *first = json_look_bool(schedule, "moved_since") ? "" : "fix the finding, then ";
    struct ctl_text there = d->ctl->site != NULL ? ctl_format(" --site %s", d->ctl->site) : ctl_format("%s", "");

    for (size_t i = 0; json_item_text(findings, i) != NULL; i++)
        add(d, false, "the last check found", json_item_text(findings, i),
            ctl_format("%scoordctl drill start %s --mode check%s", first, service, there.text).text);
    for (size_t i = 0; i < json_item_count(rows); i++) {
        const char *mode = ctl_word(json_item(rows, i), "mode");

        if (json_look_bool(json_item(rows, i), "overdue"))
            add(d, false, NULL, ctl_format("the %s drill is overdue", mode).text,
                ctl_format("coordctl drill start %s --mode %s", service, mode).text);
    }
}

/* The cluster remembers a drill for longer than its operations. */
static bool drill_moved_within_a_year(const struct survey *d)
{
    const struct json_t *rows = json_look(json_look(service_in(d, d->first), "schedule"), "drills");

    for (size_t i = 0; i < json_item_count(rows); i++)
        if ((ctl_is(json_item(rows, i), "mode", "switchover") ||
             ctl_is(json_item(rows, i), "mode", "simulated-loss")) &&
            ctl_number(json_item(rows, i), "last_ms", -YEAR_MS) > ctl_number(d->first, "now_ms", 0) - YEAR_MS)
            return true;
    return false;
}

/* The newest move that came to its end within a year; 0: there is none. */
static int64_t last_move(const struct survey *d, const struct json_t *incidents)
{
    int64_t now_ms = ctl_number(d->first, "now_ms", 0);

    for (size_t i = 0; i < json_item_count(incidents); i++) {
        const struct json_t *one = json_item(incidents, i);

        if (ctl_is(one, "state", "done") && !ctl_is(one, "kind", "takeover") && !ctl_is(one, "kind", "runbook") &&
            ctl_number(one, "ended_ms", 0) >= now_ms - YEAR_MS)
            return ctl_number(one, "id", 0);
    }
    return 0;
}

/* Warns that no move was seen to work for a year: untested steps may have stopped working. */
static void miss_a_drill(struct survey *d)
{
    const char *service = d->ctl->service;

    add(d, false, NULL, ctl_format("no failover and no switchover of %s was seen to work within a year", service).text,
        ctl_format("coordctl drill start %s --mode switchover; or, to repeat the steps on the live site, coordctl "
                   "takeover %s",
                   service, service)
            .text);
}

static void look_at_objective(struct survey *d, const struct json_t *report, int64_t id)
{
    /* A move that skipped a step has no recovery time, but took at least as long as its database. */
    int64_t recovery_ms = ctl_number(report, "recovery_ms", ctl_number(report, "closed_ms", 0));
    int64_t wanted_ms = ctl_number(json_look(report, "objective"), "recovery_ms", 0);

    if (wanted_ms > 0 && recovery_ms > wanted_ms)
        add(d, false, NULL,
            ctl_format("when %s moved last, the recovery took %s; the objective is %s", d->ctl->service,
                       ctl_span(recovery_ms).text, ctl_span(wanted_ms).text)
                .text,
            ctl_format("coordctl report %" PRId64 " says what would shorten it", id).text);
    else if (json_look(report, "operation") != NULL && json_look_null(report, "recovery_ms"))
        add(d, false, NULL, ctl_format("when %s moved last, a step was skipped", d->ctl->service).text,
            ctl_format("coordctl report %" PRId64 " names it; mend it, then coordctl drill start %s --mode switchover",
                       id, d->ctl->service)
                .text);
}

/* ---- asking ---- */

/* With --site the drill goes there, so that site's gates count. */
static struct json_t *ask_why(const struct ctl *ctl)
{
    char site[128];

    if (ctl->site == NULL || !http_encode(ctl->site, site, sizeof site))
        return ctl_try_get(ctl, ctl_service_path(ctl, "/why").text);
    return ctl_try_get(ctl, ctl_service_path(ctl, ctl_format("/why?site=%s", site).text).text);
}

/* Reads what is the same at every node from the first node that answers. The gates come before the summary, which repeats one of them. */
static void look_at_cluster(struct survey *d, const struct ctl *ctl)
{
    struct json_t *answer;
    int64_t last;

    if (json_look_text(json_look(d->first, "cluster"), "leader") == NULL)
        add(d, true, NULL, "no leader: nothing can be decided", "start coordd until a majority runs");
    answer = ask_why(ctl);
    text_set(d->target, sizeof d->target, "%s", ctl_word_or(answer, "target", ""));
    look_at_gates(d, answer);
    json_free(answer);
    look_at_sites(d);
    look_at_schedule(d);
    answer = ctl_try_get(ctl, ctl_format("/v1/incidents?service=%s", ctl->chosen_encoded).text);
    last = last_move(d, json_look(answer, "incidents"));
    json_free(answer);
    if (last == 0) {
        if ((strcmp(d->ctl->sub, "start") != 0 || follows_a_check(d)) && !drill_moved_within_a_year(d))
            miss_a_drill(d);
        return;
    }
    answer = ctl_try_get(ctl, ctl_format("/v1/incidents/%" PRId64, last).text);
    look_at_objective(d, answer, last);
    json_free(answer);
}

/* One server, or the node of the socket. */
static void ask(struct survey *d, const struct ctl *ctl)
{
    struct error err = ERROR_NONE;
    int code = 0;
    struct json_t *status = ctl_try(ctl, "/v1/status", NULL, &code, &err);

    if (status == NULL || code != 200) {
        add(d, false, ctl_contact(ctl), status != NULL ? ctl_word(status, "message") : err.text,
            status != NULL ? json_look_text(status, "fix") : ctl_contact_fix(ctl, err.status));
        json_free(status);
        return;
    }
    if (d->first == NULL) {
        d->first = status;
        look_at_cluster(d, ctl);
    }
    look_at_node(d, status);
    if (d->first != status)
        json_free(status);
}

static void ask_each(struct survey *d)
{
    char list[SERVERS_MAX_BYTES], *rest = list, *server;

    if (d->ctl->server == NULL) {
        ask(d, d->ctl);
        return;
    }
    text_set(list, sizeof list, "%s", d->ctl->server);
    while ((server = strsep(&rest, ",")) != NULL) {
        struct ctl one = *d->ctl;

        if (server[0] == '\0')
            continue;
        one.server = server;
        one.remote = ctl_remote_create(&one);
        ask(d, &one);
        ctl_remote_destroy(one.remote);
    }
}

/* ---- the answer ---- */

static size_t count_of(const struct json_t *findings, bool blocks)
{
    size_t count = 0;

    for (size_t i = 0; i < json_item_count(findings); i++)
        count += json_look_bool(json_item(findings, i), "blocks") == blocks ? 1 : 0;
    return count;
}

static void print_findings(const struct ctl *ctl, const struct json_t *findings, bool blocks)
{
    for (size_t i = 0; i < json_item_count(findings); i++) {
        const struct json_t *finding = json_item(findings, i);

        if (json_look_bool(finding, "blocks") != blocks)
            continue;
        ctl_print(ctl, "  %s  %s\n", ctl_paint(ctl, blocks ? CTL_RED : CTL_YELLOW, blocks ? "BLOCKS " : "warning").text,
                  ctl_word(finding, "what"));
        if (json_look_text(finding, "way_out") != NULL)
            ctl_print(ctl, "           way out: %s\n", ctl_word(finding, "way_out"));
    }
}

/* Takes d->findings. */
static void say(struct survey *d)
{
    const struct ctl *ctl = d->ctl;
    int score = count_of(d->findings, true) > 0 ? 0 : (int)schedule_score(count_of(d->findings, false));
    struct json_t *o = json_make_object();

    json_put_text(o, "service", ctl->service);
    json_put_text(o, "target", d->target[0] != '\0' ? d->target : NULL);
    json_put_int(o, "score", score);
    json_put(o, "findings", d->findings);
    if (ctl->json) {
        ctl_print_json(ctl, o);
    } else {
        ctl_print(ctl, "%s: %d of 100 for a failover%s%s\n", ctl->service, score, d->target[0] != '\0' ? " to " : "",
                  d->target);
        print_findings(ctl, d->findings, true);
        print_findings(ctl, d->findings, false);
    }
    d->findings = NULL;
    json_free(o);
}

int ctl_drill_look(const struct ctl *ctl, size_t *count)
{
    struct survey d = { .ctl = ctl, .findings = json_make_array(), .asked = json_make_object() };
    int exit_code = CTL_OK;

    ask_each(&d);
    if (d.first == NULL) {
        const struct json_t *silent = json_item(d.findings, 0);
        exit_code =
            ctl_fail(ctl, STATUS_UNREACHABLE, json_look_text(silent, "way_out"), "%s", ctl_word(silent, "what"));
    } else if (service_in(&d, d.first) == NULL) {
        exit_code = ctl_fail(ctl, STATUS_NOT_FOUND, "coordctl status", "there is no service '%s'", d.ctl->service);
    } else {
        look_at_members(&d);
        *count = json_item_count(d.findings);
        say(&d);
    }
    json_free(d.findings);
    json_free(d.asked);
    json_free(d.first);
    return exit_code;
}

int ctl_drill_check(const struct ctl *ctl)
{
    size_t count = 0;
    int exit_code = ctl_drill_look(ctl, &count);

    return exit_code == CTL_OK && count > 0 ? CTL_FAILED : exit_code;
}
