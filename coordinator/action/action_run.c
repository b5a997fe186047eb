/* run: a program that the hosts of the new site list, to start the application there for example. The configuration names it and says no more. */
#include <inttypes.h>

#include "action/action.h"
#include "deploy/deploy_command.h"
#include "io/clock.h"

struct run_keys {
    char program[NAME_MAX_BYTES];
};

static const struct field fields[] = {
    FIELD(
        run_keys, program, "program", TEXT, .required = true, .shape = &shape_program,
        .hint = "what it runs stands in the file of each node of the site, under programs: - { name: start-app, run: "
                "[ \"/path/to/program\", \"argument\" ] }; here write program: start-app",
        .example = "start-app",
        .help =
            "The name of a program that the file of each node there lists under `programs`. It must tolerate being run "
            "twice."),
};
static const struct record record = RECORD("run", fields);

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    (void)here;
    return allowed_program(allowed, ((const struct run_keys *)with)->program, lack) != NULL;
}

static void on_ended(void *ctx, const struct error *err)
{
    struct attempt *a = ctx;
    const struct run_keys *keys = a->with;

    deploy_command_destroy(a->self);
    a->self = NULL;
    if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else
        step_end_ok(a, "%s ended well after %" PRId64 " ms%s%s", keys->program, (clock_now_us() - a->t0_us) / 1000,
                    a->output[0] != '\0' ? ": " : "", a->output);
}

/* `program` as it runs in the network of the drill's clone. False: the attempt has ended. */
static bool shut_in(struct attempt *a, const struct allowed_program *program, struct allowed_program *out)
{
    if (!step_has_drill_dir(a))
        return false;
    *out = *program;
    step_clone_program(a, out->run[0], sizeof out->run[0]);
    out->word_count = 1;
    deploy_word(out, "run");
    deploy_word(out, "%s", a->local->drill_dir);
    if (out->word_count + program->word_count > ALLOWED_WORDS_MAX) {
        step_end_failed(a, "program %s has more than the %d words that fit in a drill: put it into a script",
                        program->name, ALLOWED_WORDS_MAX - (int)out->word_count);
        return false;
    }
    for (uint32_t i = 0; i < program->word_count; i++)
        deploy_word(out, "%s", program->run[i]);
    return true;
}

static void begin(struct attempt *a)
{
    const struct run_keys *keys = a->with;
    struct allowed_lack lack;
    const struct allowed_program *program = allowed_program(a->env->allowed, keys->program, &lack);
    struct deploy_request request;
    struct allowed_program inside;

    if (program == NULL) {
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
        return;
    }
    if (a->part == PART_ISOLATED && !shut_in(a, program, &inside))
        return;
    a->self = deploy_command_create(a->env->loop, &a->env->child, a->part == PART_ISOLATED ? &inside : program);
    request = step_request(a);
    request.hides_output = !program->show_output;
    step_waits(a, "%.100s to end", program->run[0]);
    deploy_command_method.begin(a->self, &request, on_ended, a);
}

static void cancel(struct attempt *a)
{
    deploy_command_method.cancel(a->self);
}

const struct action action_run = { .with = &record,
                                   .with_bytes = sizeof(struct run_keys),
                                   .help = "Runs a program at the new site, by the node that leads the takeover there.",
                                   .ready = ready,
                                   .method = { .begin = begin, .cancel = cancel } };
