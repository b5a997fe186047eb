/* Runs an action of a takeover, for a test in another language: `run_action ACTION KEYS SITE ADDRESS EPOCH SECRET FROM [ATTEMPTS]`. KEYS is JSON, or a list of such:
 * then there is a step for each, all at once. SECRET is the name under which this host lists FROM; for kubernetes, that is a folder with kubectl, config and manifests. Prints what each attempt says; another one follows a failure, as
 * in coordd. Ends with 0 when all is done, 1 when something has failed ATTEMPTS times (1).
 * With RUN_ACTION_BY_HAND in the environment it prints what a person would type, and does nothing. With RUN_ACTION_CHECK=ADDRESS:PORT it runs the
 * action's check, and that is its resolver. RESOLVER=ADDRESS:PORT sets the resolver alone.
 * With WAKES_AFTER=N the node stands still during command N. It catches up after WAKES_FOR questions, or never: then the attempt is cancelled after DEADLINE_MS. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "action/exec.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "io/aws_identity.h"
#include "io/clock.h"
#include "io/http_client.h"
#include "io/json.h"
#include "io/log.h"
#include "node/runner.h"

#define STEPS_MAX 30

static void wake(void *ctx)
{
    (void)ctx; /* the loop below looks by itself */
}

static bool has_just_woken(void *ctx)
{
    static unsigned asked, waited;

    (void)ctx;
    if (getenv("WAKES_AFTER") == NULL || asked++ < strtoul(getenv("WAKES_AFTER"), NULL, 10))
        return false;
    return getenv("WAKES_FOR") == NULL || waited++ < strtoul(getenv("WAKES_FOR"), NULL, 10);
}

static void text(char *out, size_t capacity_bytes, const char *value)
{
    ASSERT(text_copy(out, capacity_bytes, value));
}

static void start(struct exec *exec, struct runner *runner, char **argv, const struct json_t *keys, struct attempt *a)
{
    char *with = json_print(keys);

    memset(a, 0, sizeof *a);
    a->step = STEP_TAKEOVER;
    a->number = getenv("ATTEMPT") != NULL ? (uint32_t)strtoul(getenv("ATTEMPT"), NULL, 10) : 0;
    a->runner = runner;
    a->t0_us = clock_now_us();
    a->deadline_ms = 55000; /* kubectl starts slowly, and steps at Route 53 wait in line */
    if (getenv("DEADLINE_MS") != NULL)
        a->deadline_ms = (uint32_t)strtoul(getenv("DEADLINE_MS"), NULL, 10);
    a->epoch = strtoull(argv[5], NULL, 10);
    text(a->config.name, NAME_MAX_BYTES, "app");
    a->config.site_count = a->config.takeover_count = 1;
    text(a->config.sites[0].publish_address, ADDRESS_MAX_BYTES, argv[4]);
    if (getenv("ACTION_BEFORE") != NULL) { /* of a step above it in the list */
        text(a->config.takeover[0].action, NAME_MAX_BYTES, getenv("ACTION_BEFORE"));
        a->takeover = a->config.takeover_count++;
    }
    text(a->config.takeover[a->takeover].action, NAME_MAX_BYTES, argv[1]);
    text(a->config.takeover[a->takeover].with, WITH_MAX_BYTES, with);
    text(a->site_name, sizeof a->site_name, argv[3]);
    text(a->primary_name, sizeof a->primary_name, getenv("PRIMARY_SECRET") != NULL ? "site-a" : argv[3]);
    if (getenv("CHECK_WITH_PRIMARY") != NULL) { /* the step is only checked, while that site is the primary */
        a->step = getenv("RUN_ACTION_CHECK") != NULL ? STEP_TAKEOVER : STEP_CHECK_STEP;
        a->settled = true;
        a->config.primary = getenv("HAS_MOVED") != NULL; /* the first primary; the step's own site is 0 */
        text(a->primary_name, sizeof a->primary_name, getenv("CHECK_WITH_PRIMARY"));
    }
    if (getenv("DRILL_DIR") != NULL)
        a->part = PART_ISOLATED;
    if (getenv("DRILL_TEARDOWN") != NULL) {
        a->part = PART_TEARDOWN;
        a->step = STEP_REMOVE;
    }
    free(with);
    if (getenv("RUN_ACTION_BY_HAND") != NULL) {
        char command[ACTION_BY_HAND_MAX_BYTES];

        action_by_hand(&a->config, &a->config.takeover[0], 0, a->site_name, command, sizeof command);
        _Exit(puts(command) < 0 || fflush(stdout) != 0);
    }
    if (getenv("RUN_ACTION_CHECK") != NULL)
        exec_check(exec, a);
    else
        exec_begin(exec, a);
}

/* True when all are done. */
static bool run_all(struct exec *exec, struct runner *runner, uv_loop_t *loop, char **argv, const struct json_t *keys,
                    bool done[STEPS_MAX])
{
    static struct attempt attempts[STEPS_MAX];
    size_t count = json_item_count(keys);
    bool all = true;

    ASSERT(count <= STEPS_MAX);
    for (size_t i = 0; i < count; i++)
        if (!done[i])
            start(exec, runner, argv, json_item(keys, i), &attempts[i]);
    for (size_t i = 0; i < count; i++) {
        while (!done[i] && !attempts[i].ended) {
            (void)uv_run(loop, UV_RUN_ONCE);
            attempts[i].cancelled = getenv("WAKES_AFTER") != NULL && step_left_ms(&attempts[i]) == 1;
        }
        if (!done[i])
            (void)printf("%s\n", attempts[i].result.detail);
        done[i] = done[i] || attempts[i].result.ok;
        all = all && done[i];
    }
    return all;
}

static void list_cluster(struct allowed_list *list, const char *name, const char *folder)
{
    list->record = action_named("kubernetes")->listed;
    list->count = 1;
    text(list->items[0], NAME_MAX_BYTES, name);
    for (const struct field *f = list->record->fields + 1; f < list->record->fields + list->record->field_count; f++)
        text_set(list->items[0] + f->offset, f->size, "%s/%s", folder, f->key);
}

int main(int argc, char **argv)
{
    static struct runner runner = { .ops = { .wake = wake } };
    static struct allowed allowed = { .file = "node.yaml", .secret_count = 1 };
    struct local_server local = { .service = "app" };
    struct step_env config = { .allowed = &allowed,
                               .locals = &local,
                               .local_count = 1,
                               .state_dir = "",
                               .has_just_woken = has_just_woken,
                               .child = { .supervise_path = SUPERVISE_PATH, .grace_ms = 100 } };
    bool done[STEPS_MAX] = { false }, all = false;
    struct json_t *keys, *one;
    struct error err = ERROR_NONE;
    struct exec *exec;
    uv_loop_t loop;

    ASSERT(getenv("DRILL_DIR") == NULL || text_copy(local.drill_dir, sizeof local.drill_dir, getenv("DRILL_DIR")));
    if (argc != 8 && argc != 9)
        return 2;
    log_set_level(LOG_LEVEL_ERROR);
    one = json_read(argv[2], strlen(argv[2]), &err);
    keys = one;
    if (json_item_count(one) == 0) {
        keys = json_make_array();
        json_append(keys, one);
    }
    text(allowed.secrets[0].name, NAME_MAX_BYTES, argv[6]);
    allowed.secrets[0].host_count = 1;
    text(allowed.secrets[0].hosts[0], ALLOWED_HOST_MAX_BYTES, "127.0.0.1");
    text(allowed.secrets[0].from, sizeof allowed.secrets[0].from, argv[7]);
    if (getenv("PRIMARY_SECRET") != NULL) {
        text_set(allowed.secrets[1].name, NAME_MAX_BYTES, "%s-site-a", argv[6]);
        text(allowed.secrets[1].from, sizeof allowed.secrets[1].from, getenv("PRIMARY_SECRET"));
        allowed.secret_count++;
    }
    if (text_equal(argv[1], "kubernetes"))
        list_cluster(&allowed.lists[0], argv[6], argv[7]);
    ASSERT(uv_loop_init(&loop) == 0);
    config.loop = &loop;
    config.resolver =
        resolver_create(&loop, getenv(getenv("RESOLVER") != NULL ? "RESOLVER" : "RUN_ACTION_CHECK"), &err);
    config.http = http_client_create(&loop, config.resolver, &err);
    config.aws = aws_create(&loop, config.http, &config.child);
    exec = exec_create(&config);
    for (int left = argc == 9 ? atoi(argv[8]) : 1; left > 0 && !all; left--)
        all = run_all(exec, &runner, &loop, argv, keys, done);
    (void)fflush(stdout);
    _Exit(all ? 0 : 1); /* what is still open is the process's */
}
