#include "deploy/deploy_command.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/operation.h"

#define WHOLE_PATH_MAX_BYTES 40 /* a longer path would take the room of the program's reason */

_Static_assert(CHILD_ARGS_MAX >= ALLOWED_WORDS_MAX, "every word of a program fits");
_Static_assert(CHILD_ENV_MAX >= DEPLOY_VARIABLES_OF_OURS + ALLOWED_WORDS_MAX, "every variable fits");

struct deploy_command {
    char path[ALLOWED_WORD_MAX_BYTES]; /* of the program, for messages; without its folders if it is long */
    const char *hides;
    deploy_cb done;
    void *ctx;
};

void deploy_word(struct allowed_program *program, const char *format, ...)
{
    va_list args;

    ASSERT(program->word_count < ALLOWED_WORDS_MAX);
    va_start(args, format);
    text_set_list(program->run[program->word_count++], ALLOWED_WORD_MAX_BYTES, format, args);
    va_end(args);
}

/* A step's result has room for DETAIL_MAX_BYTES: the reason must not be what is cut off. */
static void on_child(void *ctx, const struct child_result *result, const struct error *err)
{
    struct deploy_command *d = ctx;
    struct error failed = ERROR_NONE;
    const char *between = err != NULL ? "; it said: " : ": ", *silent = err != NULL ? "" : " without a word";
    char said[DETAIL_MAX_BYTES];

    if (err != NULL)
        error_set(&failed, err->status, "%s", TEXT_SHORT(err->text, 100));
    else if (result->exit_code != 0)
        error_set(&failed, STATUS_FAILED, "%s: exit code %d", TEXT_SHORT(d->path, 80), result->exit_code);
    if (failed.status != STATUS_OK) {
        child_last_words(result, said, sizeof said - strlen(failed.text) - strlen(between));
        if (said[0] == '\0' || d->hides == NULL ||
            (strstr(result->errors, d->hides) == NULL && strstr(result->output, d->hides) == NULL))
            text_add(failed.text, sizeof failed.text, "%s%s", said[0] != '\0' ? between : silent, said);
        else if (d->hides[0] == '\0')
            text_add(failed.text, sizeof failed.text, "; to see its output, run it by hand or set show_output");
        else
            text_add(failed.text, sizeof failed.text, "%s%s", between, d->hides);
    }
    d->done(d->ctx, error_or_null(&failed));
    free(d);
}

static void name_program(struct deploy_command *d, const char *path)
{
    const char *file = strlen(path) > WHOLE_PATH_MAX_BYTES ? strrchr(path, '/') : NULL;

    text_set(d->path, sizeof d->path, "%s%s", file != NULL ? TEXT_CUT : "", file != NULL ? file : path);
}

void deploy_environment_fill(struct deploy_environment *out, const struct allowed_program *program,
                             const struct deploy_request *request)
{
    *out = (struct deploy_environment){ .variables = { out->service, out->site, out->epoch, out->operation,
                                                       out->argument } };
    for (uint32_t i = 0; i < program->variable_count; i++)
        out->variables[DEPLOY_VARIABLES_OF_OURS + i] = program->environment[i];
    (void)snprintf(out->service, sizeof out->service, "COORD_SERVICE=%s", request->service);
    (void)snprintf(out->site, sizeof out->site, "COORD_SITE=%s", request->site);
    (void)snprintf(out->epoch, sizeof out->epoch, "COORD_EPOCH=%" PRIu64, request->epoch);
    (void)snprintf(out->operation, sizeof out->operation, "COORD_OPERATION=%" PRIu64, request->operation);
    (void)snprintf(out->argument, sizeof out->argument, "COORD_ARGUMENT=%s",
                   request->argument != NULL ? request->argument : "");
}

struct child *deploy_command_begin(uv_loop_t *loop, const struct child_config *config,
                                   const struct allowed_program *program, const struct deploy_request *request,
                                   deploy_cb done, void *ctx)
{
    struct deploy_command *d = memory_zeroed(sizeof *d);
    struct deploy_environment environment;
    const char *argv[ALLOWED_WORDS_MAX + 1] = { NULL };
    struct child_request run = { .argv = argv,
                                 .env = environment.variables,
                                 .t0_us = request->t0_us,
                                 .deadline_ms = request->deadline_ms,
                                 .last_line = program->show_output ? request->output : NULL,
                                 .last_line_bytes = OUTPUT_MAX_BYTES };

    for (uint32_t i = 0; i < program->word_count; i++)
        argv[i] = program->run[i];
    deploy_environment_fill(&environment, program, request);
    *d = (struct deploy_command){ .hides = request->hides, .done = done, .ctx = ctx };
    name_program(d, program->run[program->named_word]);
    return child_begin(loop, config, &run, on_child, d);
}
