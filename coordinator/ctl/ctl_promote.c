/* The commands that move or steer a service. A move is followed step by step. A refusal by a gate is printed with the exact override. Overriding takes effort
 * on purpose: --force names each gate, --reason says why, and the service's name is typed at the prompt or given by --confirm. */
#include "ctl/ctl.h"

#include "base/text.h"
#include "io/clock.h"
#include "io/http_call.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define FOLLOW_MS 200
#define LOOK_MS 2000   /* the timeout of one request while following */
#define STALE_MS 3000  /* how often the node is asked whether it still gets news */
#define MISSES_MAX 100 /* a node that lags or has just started knows an operation long before */
#define FOLLOW_TIMEOUT_MS_DEFAULT 600000
#define QUIET_MS 1500          /* a wait is printed only when it has lasted this long */
#define HOME_MS_DEFAULT 600000 /* a copy of the database may take longer: then failback is typed again */
/* The wait for the old primary to be a standby. That takes two or three seconds where its node may rebuild it. */
#define WHOLE_MS 20000
#define COMMITS_MS_DEFAULT 60000 /* over a slow link that takes 20 s */
#define STEPS_MAX 32
#define STEP_TEXT_MAX_BYTES 200

struct following {
    const struct ctl *ctl;
    int64_t started_us;
    char said[STEPS_MAX][STEP_TEXT_MAX_BYTES]; /* last of each step */
    char output[STEPS_MAX][STEP_TEXT_MAX_BYTES];
    char waits_for[400];
    int64_t waits_since_us;
    int64_t checked_us; /* when `stale` was asked for */
    bool waits_said, lost_said, stale;
    unsigned misses;           /* looks in a row at which the node did not know the operation */
    char left[NAME_MAX_BYTES]; /* the site that a switchover leaves; empty: it is another kind of operation */
};

static void say_time(struct following *f)
{
    ctl_print(f->ctl, "%7.2f s  ", (double)(clock_now_us() - f->started_us) / 1e6);
}

/* The step's news; NULL: none. An attempt that fails like the previous attempt is not shown: an unreachable DNS server would fill the screen. */
static const char *news_of(struct following *f, size_t i, const struct json_t *step)
{
    const char *state = json_look_text(step, "state");
    int64_t attempt = json_look_int(step, "attempt", 0);
    char now[STEP_TEXT_MAX_BYTES];

    if (state == NULL || (strcmp(state, "pending") == 0 && attempt == 0) ||
        (strcmp(state, "assigned") == 0 && attempt > 1))
        return NULL;
    if (strcmp(state, "pending") == 0) /* again, after an attempt */
        state = "failed";
    text_set(now, sizeof now, "%s %s", state, ctl_word_or(step, "detail", ""));
    if (strcmp(now, f->said[i]) == 0)
        return NULL;
    text_set(f->said[i], sizeof f->said[i], "%s", now);
    return state;
}

/* The canary's write does not wait for a synchronous standby, and a client's does. */
static void say_moved(struct following *f, const struct json_t *operation, const char *site)
{
    struct ctl_text target = ctl_format("/v1/services/%s", ctl_word(operation, "service"));
    struct ctl quick = *f->ctl;
    struct json_t *service;
    bool waits;

    quick.timeout_ms = LOOK_MS;
    service = ctl_try_get(&quick, target.text);
    waits = json_look_bool(json_look(service, "replication"), "commits_wait");
    say_time(f);
    ctl_print(f->ctl, "the database has moved: %s takes writes%s; DNS and the application follow\n", site,
              waits ? " as soon as a standby confirms them (replication: sync)" : "");
    json_free(service);
}

static void say_steps(struct following *f, const struct json_t *operation)
{
    const struct json_t *steps = json_look(operation, "steps");

    for (size_t i = 0; i < json_item_count(steps) && i < STEPS_MAX; i++) {
        const struct json_t *step = json_item(steps, i);
        const char *name = json_look_text(step, "step"), *node = json_look_text(step, "node");
        const char *detail = ctl_word_or(step, "detail", "");
        const char *state = name != NULL ? news_of(f, i, step) : NULL;

        if (state == NULL)
            continue;
        say_time(f);
        ctl_print(f->ctl, "%-11s %-10s %s", name, ctl_word(step, "site"),
                  ctl_paint(f->ctl, ctl_color_of(state), strcmp(state, "assigned") == 0 ? "begins" : state).text);
        if (strcmp(state, "assigned") == 0 && node != NULL)
            ctl_print(f->ctl, " on %s", node);
        else if (detail[0] != '\0')
            ctl_print(f->ctl, ": %s", detail);
        ctl_print(f->ctl, "\n");
        if (strcmp(name, "canary") == 0 && strcmp(state, "done") == 0)
            say_moved(f, operation, ctl_word_or(step, "site", "it"));
    }
}

static void say_output(struct following *f, const struct json_t *operation)
{
    const struct json_t *steps = json_look(operation, "steps");

    for (size_t i = 0; i < json_item_count(steps) && i < STEPS_MAX; i++) {
        const struct json_t *step = json_item(steps, i);
        const char *output = json_look_text(json_look(step, "progress"), "output");

        if (output == NULL || text_equal(output, f->output[i]))
            continue;
        text_set(f->output[i], sizeof f->output[i], "%s", output);
        say_time(f);
        ctl_print(f->ctl, "%-11s %-10s | %s\n", ctl_word(step, "step"), ctl_word(step, "site"), output);
    }
}

static void say_waiting(struct following *f, const struct json_t *operation)
{
    const char *waits_for = ctl_word_or(operation, "waits_for", ""), *way_out = json_look_text(operation, "way_out");

    if (strcmp(waits_for, f->waits_for) != 0) {
        text_set(f->waits_for, sizeof f->waits_for, "%s", waits_for);
        f->waits_since_us = clock_now_us();
        f->waits_said = false;
    }
    if (f->waits_said || waits_for[0] == '\0' || clock_now_us() - f->waits_since_us < QUIET_MS * 1000)
        return;
    f->waits_said = true;
    say_time(f);
    ctl_print(f->ctl, "waits for %s%s%s\n", waits_for, way_out != NULL ? "; way out: " : "",
              way_out != NULL ? way_out : "");
    ctl_by_hand(f->ctl, operation);
}

/* A promotion begins as a switchover if the primary has died a moment before. It may lose writes only when the operator asks again. */
static void say_aborted(struct following *f, const struct json_t *operation)
{
    const char *aborted = json_look_text(operation, "aborted");

    if (aborted == NULL || !ctl_is(operation, "state", "aborted"))
        return;
    say_time(f);
    ctl_print(f->ctl, "%s\n", aborted);
    if (ctl_is(operation, "kind", "switchover"))
        ctl_print(f->ctl, "%s is still the primary; if it is lost, coordctl status %s names the site to promote\n",
                  ctl_word(operation, "from"), ctl_word(operation, "service"));
}

/* A step that was never tried has not failed: a person may decline one with `once` or `approve`. In a runbook, a person may also cut a wait short. */
static bool skipped_at_target(const struct json_t *operation)
{
    const struct json_t *steps = json_look(operation, "steps");

    for (size_t i = 0; i < json_item_count(steps); i++) {
        const struct json_t *step = json_item(steps, i);
        bool chosen = ctl_is(operation, "kind", "runbook") && strncmp(ctl_word(step, "detail"), "skipped by ", 11) == 0;

        if (ctl_is(step, "state", "skipped") && json_look_int(step, "attempt", 0) > 0 && !chosen &&
            ctl_is(step, "site", ctl_word(operation, "to")))
            return true;
    }
    return false;
}

/* A check that has findings is judged by its score. */
static bool is_only_steps(const struct json_t *operation)
{
    return ctl_is(operation, "kind", "takeover") ||
           (ctl_is(operation, "kind", "runbook") && !ctl_is(operation, "runbook", "drill-check"));
}

/* An operation also ends as `done` when its steps were skipped. Returns how the operation was given up; NULL: it reached its goal. */
static const char *given_up_how(const struct json_t *operation)
{
    const struct json_t *steps = json_look(operation, "steps"), *canary = ctl_find(steps, "step", "canary");

    if (ctl_is(operation, "runbook", "drill-teardown") && ctl_find(steps, "state", "skipped") != NULL)
        return "over, with something left behind,";
    if (is_only_steps(operation) && !json_look_bool(operation, "gave_way") && skipped_at_target(operation))
        return "over, with a step that did not succeed,"; /* the steps are all that was asked for */
    if (canary != NULL && !ctl_is(canary, "state", "done"))
        return "given up before the first write";
    return json_look_bool(operation, "gave_way") ? "given up for another move" : NULL;
}

/* 0 while it goes on, else the exit code + 1. */
static int look(struct following *f, const struct json_t *operation, int64_t id)
{
    bool done = ctl_is(operation, "state", "done");
    const char *given_up = done ? given_up_how(operation) : NULL;
    bool flawed = done && !ctl_is(operation, "kind", "runbook") && skipped_at_target(operation);

    if (ctl_is(operation, "kind", "switchover"))
        text_set(f->left, sizeof f->left, "%s", ctl_word(operation, "from"));
    if (!f->ctl->json) {
        say_steps(f, operation);
        say_output(f, operation);
        say_waiting(f, operation);
        say_aborted(f, operation);
        (void)fflush(f->ctl->out);
    }
    if (!done && !ctl_is(operation, "state", "aborted"))
        return 0;
    if (f->ctl->json)
        ctl_print_json(f->ctl, operation);
    else
        ctl_print(f->ctl, "operation %" PRId64 " is %s after %s; the report: coordctl report %" PRId64 "\n", id,
                  given_up != NULL ? given_up
                  : flawed         ? "done, with a step that did not succeed,"
                                   : ctl_word(operation, "state"),
                  ctl_span(ctl_number(operation, "ended_ms", 0) - ctl_number(operation, "started_ms", 0)).text, id);
    return done && given_up == NULL ? CTL_OK + 1 : CTL_FAILED + 1;
}

/* A node that is cut off goes on answering with the last state that it got. */
static void check_for_news(struct following *f, const struct ctl *quick)
{
    bool was_stale = f->stale;

    if (clock_now_us() - f->checked_us < STALE_MS * 1000)
        return;
    f->checked_us = clock_now_us();
    f->stale = ctl_node_is_stale(quick);
    if (f->stale && !was_stale && !f->ctl->json) {
        say_time(f);
        ctl_print(f->ctl, "this node gets no news from a leader; another node may know more: coordctl status\n");
        (void)fflush(f->ctl->out);
    }
}

static int follow(struct following *f, int64_t id)
{
    const struct ctl *ctl = f->ctl;
    struct ctl quick = *ctl;
    int64_t patience_us = (ctl->timeout_ms > 0 ? ctl->timeout_ms : FOLLOW_TIMEOUT_MS_DEFAULT) * 1000;
    struct ctl_text target = ctl_format("/v1/operations/%" PRId64, id);
    bool answers = true;

    quick.timeout_ms = LOOK_MS;
    f->started_us = f->checked_us = clock_now_us();
    while (clock_now_us() - f->started_us < patience_us) {
        struct error err = ERROR_NONE;
        int code = 0, ended = 0;
        struct json_t *operation = ctl_try(&quick, target.text, NULL, &code, &err);

        f->misses = code == 404 && !f->stale ? f->misses + 1 : 0;
        if (operation != NULL && code == 200)
            ended = look(f, operation, id);
        else if (f->misses > MISSES_MAX)
            ended = 1 + ctl_fail(ctl, STATUS_NOT_FOUND, "coordctl status",
                                 "operation %" PRId64 " is not known here: newer operations may have replaced it", id);
        else if (code != 404 && !f->lost_said && !ctl->json) {
            say_time(f);
            ctl_print(ctl, "this node does not answer (%s); the operation goes on without it\n",
                      operation != NULL ? ctl_word(operation, "message") : err.text);
            f->lost_said = true;
        }
        json_free(operation);
        if (ended > 0)
            return ended - 1;
        answers = code == 200 || code == 404;
        if (answers) /* a node that lags may not know the operation yet */
            check_for_news(f, &quick);
        (void)usleep(FOLLOW_MS * 1000);
    }
    if (f->stale || !answers)
        return ctl_fail(ctl, STATUS_TIMED_OUT, ctl_format("coordctl report %" PRId64 " at another node", id).text,
                        "this node %s, so it cannot tell how operation %" PRId64 " went",
                        answers ? "gets no news from a leader" : "does not answer", id);
    return ctl_fail(ctl, STATUS_TIMED_OUT,
                    ctl_format("coordctl report %" PRId64 ", or coordctl status --watch", id).text,
                    "operation %" PRId64 " has not ended yet, and continues in the cluster", id);
}

int ctl_follow(const struct ctl *ctl, int64_t id)
{
    return follow(&(struct following){ .ctl = ctl }, id);
}

/* What a person's confirmation refers to. */
struct situation {
    char primary[NAME_MAX_BYTES];
    bool serves; /* the primary is not accused, and holds a live lease or needs none */
    int64_t epoch;
    int64_t operation; /* 0: none is active */
};

static int situation_read(const struct ctl *ctl, struct situation *out)
{
    int exit_code;
    struct json_t *answer = ctl_call(ctl, ctl_service_path(ctl, "").text, NULL, &exit_code);
    const struct json_t *site, *lease = json_look(answer, "lease");

    if (answer == NULL)
        return exit_code;
    text_set(out->primary, sizeof out->primary, "%s", ctl_word_or(answer, "primary", "no site"));
    site = ctl_find(json_look(answer, "sites"), "site", out->primary);
    out->serves = (ctl_is(lease, "state", "live") || ctl_is(lease, "enforcement", "none")) &&
                  (ctl_is(site, "verdict", "up") || ctl_is(site, "verdict", "degraded"));
    out->epoch = json_look_int(answer, "epoch", 0);
    out->operation = json_look_int(json_look(answer, "operation"), "id", 0);
    json_free(answer);
    return CTL_OK;
}

/* NULL, or what has happened that the person did not agree to. A primary that is back has taken writes, and a forced move would lose those too. */
static const char *situation_change(const struct situation *shown, const struct situation *now)
{
    if (!text_equal(now->primary, shown->primary))
        return "the service has moved";
    if (now->operation != 0 && now->operation != shown->operation)
        return "an operation has begun";
    return !shown->serves && (now->serves || now->epoch != shown->epoch) ? "the primary has come back" : NULL;
}

/* A person may hesitate for minutes, and the node would apply the command to whatever it finds then. */
int ctl_confirm(const struct ctl *ctl, const char *what)
{
    struct situation shown = { .operation = 0 }, now = shown;
    char line[128];
    int exit_code = situation_read(ctl, &shown);

    if (exit_code != CTL_OK)
        return exit_code;
    (void)fprintf(ctl->err, "%s\nIts primary is %s, which %s. Type the service's name to go on: ", what, shown.primary,
                  shown.serves ? "is serving now" : "is not seen to serve");
    (void)fflush(ctl->err);
    if (fgets(line, sizeof line, stdin) == NULL)
        line[0] = '\0';
    line[strcspn(line, "\n")] = '\0';
    if (strcmp(line, ctl->service) != 0)
        return ctl_fail(ctl, STATUS_REFUSED, NULL, "you did not type the service's name; nothing was done");
    exit_code = situation_read(ctl, &now);
    if (exit_code == CTL_OK && situation_change(&shown, &now) != NULL)
        return ctl_fail(ctl, STATUS_REFUSED,
                        ctl_format("coordctl status %s, and decide anew; with --confirm %s you are not asked",
                                   ctl->service, ctl->service)
                            .text,
                        "%s while you were asked; nothing was done", situation_change(&shown, &now));
    return exit_code;
}

static void print_message(const struct ctl *ctl, const struct json_t *answer)
{
    ctl_print(ctl, "%s\n", ctl_word_or(answer, "message", "done"));
}

/* POSTs `body`, which it takes, to a path below the service, and follows the operation that this starts to its end. */
static int start_following(struct following *f, const char *path, struct json_t *body)
{
    const struct ctl *ctl = f->ctl;
    int exit_code;
    struct json_t *answer = ctl_call(ctl, ctl_service_path(ctl, path).text, body, &exit_code);
    int64_t operation;
    bool follows;

    if (answer == NULL)
        return exit_code;
    operation = json_look_int(answer, "operation", 0);
    follows = operation != 0 && !ctl->no_wait;
    if (!follows)
        ctl_print_answer(ctl, answer, print_message);
    else if (!ctl->json)
        ctl_print(ctl, "operation %" PRId64 ": %s\n  (Ctrl-C ends only this display; the operation goes on)\n",
                  operation, ctl_word(answer, "message"));
    json_free(answer);
    return follows ? follow(f, operation) : CTL_OK;
}

static int start(const struct ctl *ctl, const char *path, struct json_t *body)
{
    return start_following(&(struct following){ .ctl = ctl }, path, body);
}

static struct json_t *site_body(const struct ctl *ctl, const char *site)
{
    struct json_t *body = ctl_body(ctl);

    json_put_text(body, "site", site);
    return body;
}

/* A script may restart the old primary's host next. With replication: sync, nobody can write before that server is a standby. */
static int await_commits(const struct ctl *ctl, const char *from, int64_t began_us)
{
    int64_t patience_ms = ctl->timeout_ms > 0 ? ctl->timeout_ms : COMMITS_MS_DEFAULT;
    bool said = false;

    do {
        struct json_t *service = ctl_try_get(ctl, ctl_service_path(ctl, "").text);
        const struct json_t *replication = json_look(service, "replication");
        bool pass = replication != NULL && !json_look_bool(replication, "commits_wait");

        json_free(service);
        if (pass)
            return CTL_OK;
        if (!said)
            (void)fprintf(ctl->err,
                          "coordctl: waits up to %s for a standby to confirm the writes; Ctrl-C ends only this wait\n",
                          ctl_span(patience_ms).text);
        said = true;
        (void)usleep(FOLLOW_MS * 1000);
    } while (clock_now_us() - began_us < patience_ms * 1000);
    (void)fprintf(
        ctl->err,
        "coordctl: the service is at that site, but no standby is seen to confirm its writes: keep %s running, and "
        "see coordctl status\n",
        from);
    return CTL_TIMED_OUT;
}

int ctl_promote(const struct ctl *ctl)
{
    struct following f = { .ctl = ctl };
    int exit_code;

    if (ctl->force == NULL && ctl->confirm != NULL) /* it would confirm nothing, whichever service it names */
        return ctl_usage(ctl, "promote: --confirm belongs to --force");
    if (ctl->force != NULL && ctl->confirm == NULL) {
        struct ctl_text what =
            ctl_format("You override %s for service %s. If you are wrong, you lose what these gates protect.",
                       ctl->force, ctl->service);

        exit_code = ctl->interactive
                        ? ctl_confirm(ctl, what.text)
                        : ctl_usage(ctl, "promote: --force without a terminal needs --confirm %s", ctl->service);
        if (exit_code != CTL_OK)
            return exit_code;
    }
    exit_code = start_following(&f, "/promote", site_body(ctl, ctl->operands[0]));
    if (exit_code != CTL_OK || ctl->dry_run || ctl->no_wait)
        return exit_code;
    if (f.started_us == 0) /* nothing was begun: a script repeats the command that has timed out */
        return await_commits(ctl, "the other servers", clock_now_us());
    return f.left[0] != '\0' ? await_commits(ctl, f.left, clock_now_us()) : CTL_OK;
}

int ctl_takeover(const struct ctl *ctl)
{
    return start(ctl, "/takeover", ctl_body(ctl));
}

int ctl_run(const struct ctl *ctl)
{
    struct json_t *body;
    char name[100];

    if (!http_encode(ctl->operands[0], name, sizeof name))
        return ctl_usage(ctl, "run: the runbook's name is too long");
    body = ctl_body(ctl);
    if (ctl->operand_count > 1)
        json_put_text(body, "argument", ctl->operands[1]);
    return start(ctl, ctl_format("/runbooks/%s", name).text, body);
}

int ctl_rejoin(const struct ctl *ctl)
{
    return start(ctl, "/rejoin", site_body(ctl, ctl->operands[0]));
}

/* ---- switchover and failback ---- */

/* Waits until the site could take over, and prints each new obstacle. `or_leads`: it may also become the primary, by somebody else's command.
 * Returns an exit code; -1: the patience has ended, and nothing was said of that. */
static int await_ready(const struct ctl *ctl, const char *site, bool or_leads, int64_t patience_ms)
{
    int64_t began_us = clock_now_us();
    char said[200] = "";
    bool ready = false;

    while (!ready && clock_now_us() - began_us < patience_ms * 1000) {
        int exit_code;
        struct json_t *answer = ctl_call(ctl, ctl_service_path(ctl, "").text, NULL, &exit_code);
        const struct json_t *found = ctl_find(json_look(answer, "sites"), "site", site);
        const char *obstacle =
            ctl_word_or(found, "obstacle",
                        ctl_is(found, "role", "standby") ? "it has not caught up with the primary"
                                                         : "its server must first become a standby of the primary");

        if (answer == NULL)
            return exit_code; /* it was said why */
        ready = json_look_bool(found, "ready") || (or_leads && ctl_is(answer, "primary", site));
        if (ready && !or_leads && json_look_bool(json_look(answer, "replication"), "commits_wait")) {
            obstacle = "the primary has no standby in sync yet";
            ready = false;
        }
        if (!ready && !ctl->json && strcmp(said, obstacle) != 0) {
            ctl_print(ctl, "waits until %s is ready: %s\n", site, obstacle);
            (void)fflush(ctl->out);
            text_set(said, sizeof said, "%s", obstacle);
        }
        json_free(answer);
        if (!ready)
            (void)usleep(FOLLOW_MS * 1000);
    }
    return ready ? CTL_OK : -1;
}

static int move(const struct ctl *ctl, const char *from, const char *to, bool sync)
{
    int exit_code = start(ctl, "/switchover", site_body(ctl, to));
    int64_t moved_us = clock_now_us();

    if (exit_code != CTL_OK || ctl->dry_run || ctl->no_wait)
        return exit_code;
    if (strcmp(from, to) == 0) /* a script repeats the command that has timed out */
        return sync ? await_commits(ctl, "the other servers", moved_us) : CTL_OK;
    if (!ctl->json && await_ready(ctl, from, false, WHOLE_MS) == CTL_OK) {
        ctl_print(ctl, "%s is a standby, and could take over\n", from);
        return CTL_OK;
    }
    if (!ctl->json)
        ctl_print(ctl, "the service has moved, and %s cannot take over yet: see coordctl status, and docs/rejoin.md\n",
                  from);
    (void)fflush(ctl->out);
    return sync ? await_commits(ctl, from, moved_us) : CTL_OK;
}

/* Waits afterwards until the old primary could take over again. A failback is a switchover to the service's `home` (docs/openapi.yaml), once that site is ready. */
int ctl_switchover(const struct ctl *ctl)
{
    bool home = strcmp(ctl->command, "failback") == 0, refused, sync;
    char from[NAME_MAX_BYTES], to[NAME_MAX_BYTES];
    int exit_code;
    struct json_t *answer = ctl_call(ctl, ctl_service_path(ctl, "").text, NULL, &exit_code);

    if (answer == NULL)
        return exit_code;
    text_set(from, sizeof from, "%s", ctl_word(answer, "primary"));
    text_set(to, sizeof to, "%s", home ? ctl_word(answer, "home") : ctl->operands[0]);
    refused = json_look_bool(answer, "paused") || ctl_is(answer, "mode", "shadow"); /* and no rejoin is under way */
    sync = ctl_is(json_look(answer, "replication"), "mode", "sync");
    json_free(answer);
    if (!home || refused || ctl->dry_run || strcmp(from, to) == 0)
        return move(ctl, from, to, sync);
    exit_code = await_ready(ctl, to, true, ctl->timeout_ms > 0 ? ctl->timeout_ms : HOME_MS_DEFAULT);
    if (exit_code < 0)
        return ctl_fail(ctl, STATUS_TIMED_OUT, "docs/rejoin.md", "%s is not ready, so nothing was moved", to);
    return exit_code == CTL_OK ? move(ctl, from, to, sync) : exit_code;
}

/* ---- one request, and one line of answer ---- */

int ctl_service_action(const struct ctl *ctl)
{
    struct json_t *body = ctl_body(ctl);

    if (ctl->for_ms > 0)
        json_put_int(body, "for_ms", ctl->for_ms);
    return ctl_show_until_known(ctl, ctl_service_path(ctl, ctl_format("/%s", ctl->command).text).text, body,
                                print_message);
}

int ctl_operation_action(const struct ctl *ctl)
{
    const char *action = ctl->command;
    bool skip = strcmp(action, "skip") == 0, of_step = skip || strcmp(action, "retry") == 0;
    char encoded[64];
    struct json_t *body;

    if (ctl->operand_count < (of_step ? 2u : 1u) || (ctl->fenced && ctl->operand_count > 1) ||
        !http_encode(ctl->operands[0], encoded, sizeof encoded))
        return ctl_usage(ctl, "%s: name one operation by its number%s (coordctl incidents)", action,
                         of_step ? ", and a step" : "");
    if (ctl->operand_count > 1 && ctl->operands[1][0] == '\0') /* approve would take it for the whole operation */
        return ctl_usage(ctl, "%s: the step's name is empty: is a variable of your script not set?", action);
    if (ctl->fenced && (ctl->reason == NULL || ctl->confirm == NULL))
        return ctl_usage(
            ctl, "approve --fenced: you vouch that the old primary is off: add --reason \"WHY\" --confirm SERVICE");
    if (!ctl->fenced && ctl->confirm != NULL)
        return ctl_usage(ctl, "approve: --confirm belongs to --fenced");
    if (skip && ctl->reason == NULL)
        return ctl_usage(ctl, "skip: add --reason \"WHY\"");
    body = ctl_body(ctl);
    if (ctl->operand_count == 2)
        json_put_text(body, "step", ctl->operands[1]);
    if (ctl->fenced) {
        json_put_bool(body, "fenced", true);
        json_put_text(body, "confirm", ctl->confirm);
    }
    return ctl_show(ctl, ctl_format("/v1/operations/%s/%s", encoded, action).text, body, print_message);
}
