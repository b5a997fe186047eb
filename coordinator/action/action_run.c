/* run: runs a program at the new site, for example to start the application. The services file has only its name; the command is in each host's own file. */
#include <inttypes.h>
#include <string.h>

#include "action/action.h"
#include "base/check.h"
#include "base/text.h"
#include "deploy/deploy_command.h"
#include "io/clock.h"

struct run_keys {
    char program[NAME_MAX_BYTES];
    char check[NAME_MAX_BYTES];
};

static const struct field fields[] = {
    FIELD(run_keys, program, "program", TEXT, .required = true, .shape = &shape_program,
          .hint = "what it runs stands in the file of each node of the site, under programs: - { name: start-app, run: "
                  "[ \"/path/to/program\", \"argument\" ] }; here write program: start-app",
          .example = "start-app",
          .help = "The name of a program that each node at the site lists under `programs`. The program must tolerate "
                  "being run twice."),
    FIELD(run_keys, check, "check", TEXT, .shape = &shape_program,
          .help =
              "Another listed program that changes nothing, and fails if `program` would: a dry run. Every site runs "
              "it every ten minutes, for at most 15 s. Left out: coord only checks that `program` can be executed."),
};

static enum status sound(const void *at, struct error *err)
{
    const struct run_keys *keys = at;

    if (text_equal(keys->check, keys->program))
        return error_set(err, STATUS_INVALID, "`check` must change nothing: name another program than the step's");
    return STATUS_OK;
}
static const struct record record = {
    .name = "run", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .sound = sound
};

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    const struct run_keys *keys = with;

    (void)here;
    return allowed_program(allowed, keys->program, lack) != NULL &&
           (keys->check[0] == '\0' || allowed_program(allowed, keys->check, lack) != NULL);
}

static void on_ended(struct attempt *a, const struct error *err)
{
    const struct run_keys *keys = a->with;

    if (a->checks && keys->check[0] == '\0' && err == NULL)
        step_end_ok(a, "%s can be executed; it was not run", keys->program);
    else if (a->checks && keys->check[0] == '\0' && strstr(err->text, "exit code 1") != NULL) /* test(1) has run */
        step_end_failed(a, "program %s cannot be executed: correct its path or its mode on this host", keys->program);
    else if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else
        step_end_ok(a, "%s ended well after %" PRId64 " ms%s%s", keys->program, (clock_now_us() - a->t0_us) / 1000,
                    a->output[0] != '\0' ? ": " : "", a->output);
}

/* Wraps `program` so that it runs in the network of the drill's clone. False: the attempt has ended. */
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
    out->named_word = out->word_count;
    for (uint32_t i = 0; i < program->word_count; i++)
        deploy_word(out, "%s", program->run[i]);
    return true;
}

static void begin(struct attempt *a)
{
    const struct run_keys *keys = a->with;
    struct allowed_lack lack;
    const struct allowed_program *program = allowed_program(a->env->allowed, keys->program, &lack);
    struct allowed_program inside;

    if (program == NULL) {
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
        return;
    }
    if (a->part == PART_ISOLATED && !shut_in(a, program, &inside))
        return;
    step_waits(a, "%s to end", TEXT_SHORT(program->run[0], 100));
    step_program(a, a->part == PART_ISOLATED ? &inside : program, program->show_output ? NULL : "", on_ended);
}

/* A child, test(1), looks at the file, since the file may be on a mount that hangs. */
static void check(struct attempt *a)
{
    struct run_keys *keys = a->with; /* the attempt's own copy */
    struct allowed_lack lack;
    const struct allowed_program *program = allowed_program(a->env->allowed, keys->program, &lack);
    struct allowed_program test = { .word_count = 2, .run = { "/usr/bin/test", "-f" } };

    ASSERT(program != NULL); /* only a step that is ready is checked */
    if (keys->check[0] != '\0') {
        text_set(keys->program, sizeof keys->program, "%s", keys->check);
        begin(a);
        return;
    }
    deploy_word(&test, "%s", program->run[0]);
    deploy_word(&test, "-a"); /* -x alone is true of a directory, too */
    deploy_word(&test, "-x");
    deploy_word(&test, "%s", program->run[0]);
    step_program(a, &test, NULL, on_ended);
}

static void by_hand(const void *with, const char *site, char *out, size_t capacity_bytes)
{
    const struct run_keys *keys = with;

    text_set(out, capacity_bytes, "at %s, run the program that the node's file lists as %s", site, keys->program);
}

const struct action action_run = {
    .with = &record,
    .with_bytes = sizeof(struct run_keys),
    .help = "Runs a program at the new site, on the node that leads the takeover there.",
    .ready = ready,
    .check = check,
    .target = "program",
    .may_deploy = true,
    .by_hand = by_hand,
    .begin = begin,
};
