/* make_clone and drop_clone of an isolated drill: coord-clone does both (postgres/clone.sh). A cancel kills it without grace, because the steps of a failover
 * wait for its end; the teardown removes what is left. */
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "action/steps.h"
#include "base/text.h"
#include "io/clock.h"

bool step_is_isolated(const struct attempt *a)
{
    return a->part == PART_ISOLATED || a->part == PART_TEARDOWN;
}

bool step_has_drill_dir(struct attempt *a)
{
    if (!step_has_local(a))
        return false;
    if (a->local->drill_dir[0] != '\0')
        return true;
    step_end_failed(a, "node %s has no place for a clone: add drill_dir under local: in its file", a->node_name);
    return false;
}

void step_clone_program(const struct attempt *a, char *out, size_t capacity_bytes)
{
    const char *beside = a->env->child.supervise_path, *end = strrchr(beside, '/');

    text_set(out, capacity_bytes, "%.*scoord-clone", end != NULL ? (int)(end + 1 - beside) : 0, beside);
}

static void on_ended(void *ctx, const struct child_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    char said[PHRASE_MAX_BYTES];

    child_last_words(result, said, sizeof said);
    if (err == NULL && result->exit_code == 0)
        step_end_ok(a, "%.*s", (int)strcspn(result->output, "\n"), result->output);
    else
        step_end_failed(a, "%s", err != NULL ? err->text : said);
}

static void run(struct attempt *a)
{
    const struct local_server *local = a->local;
    const struct child_config config = { .supervise_path = a->env->child.supervise_path };
    char program[PATH_MAX], rate[24];
    const char *make[] = { program,         "make", local->drill_dir,    local->data_dir,   local->bin_dir,
                           local->conninfo, rate,   local->drill_listen, local->drill_user, NULL };
    const char *drop[] = { program, "drop", local->drill_dir, NULL };
    const struct child_request request = { .argv = a->step == STEP_MAKE_CLONE ? make : drop,
                                           .t0_us = clock_now_us(),
                                           .deadline_ms = step_left_ms(a) };

    step_clone_program(a, program, sizeof program);
    text_set(rate, sizeof rate, "%" PRIu64, local->drill_rate_bytes / 1024);
    step_await_child(a, child_begin(a->env->loop, &config, &request, on_ended, a));
}

void step_clone(struct attempt *a)
{
    if (a->step == STEP_DROP_CLONE && a->local != NULL && a->local->drill_dir[0] == '\0')
        step_end_ok(a, "node %s has no drill_dir, and makes no clone", a->node_name);
    else if (step_has_drill_dir(a))
        run(a);
}
