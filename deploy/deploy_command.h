/* Runs one program of this host with COORD_SERVICE, COORD_SITE, COORD_EPOCH, COORD_OPERATION and COORD_ARGUMENT in its environment; exit code 0 is success.
 * The program must tolerate a late duplicate; it gets the epoch and the operation so that it can pass them on. Processes that it leaves in the background
 * (the application) keep running, and it must redirect their output. */
#ifndef DEPLOY_DEPLOY_COMMAND_H
#define DEPLOY_DEPLOY_COMMAND_H

#include <uv.h>

#include "base/ids.h"
#include "io/allowed.h"
#include "io/child.h"

struct deploy_request {
    const char *service;
    const char *site;
    epoch_t epoch;
    operation_id operation;
    const char *argument; /* what a person told the runbook; NULL: nothing */
    int64_t t0_us;        /* clock_now_us() from which the deadline counts */
    uint32_t deadline_ms;
    /* Output with this text in it may hold a secret, so an error quotes no more of it than this text. "": any output; NULL: none. Borrowed until `done`. */
    const char *hides;
    /* NULL, or OUTPUT_MAX_BYTES that are borrowed until `done`: the last line of a program with show_output. */
    char *output;
};

#define DEPLOY_VARIABLES_OF_OURS 5

/* The environment of a program, for a caller that runs it through another one. `variables` points into this struct and into the program, and ends with NULL. */
struct deploy_environment {
    char service[128], site[128], epoch[48], operation[48], argument[160];
    const char *variables[DEPLOY_VARIABLES_OF_OURS + ALLOWED_WORDS_MAX + 1];
};
void deploy_environment_fill(struct deploy_environment *out, const struct allowed_program *program,
                             const struct deploy_request *request);

/* `err` is NULL for success. STATUS_FAILED: the program ran and failed, with the exit code and the end of its output; STATUS_NOT_FOUND: it
 * cannot be executed; STATUS_TIMED_OUT, STATUS_CANCELED: its whole process group is dead. */
typedef void (*deploy_cb)(void *ctx, const struct error *err);

/* Copies `config`, `program` and `request`. `done` fires exactly once, later. Returns the child for child_cancel(), valid until `done`. */
struct child *deploy_command_begin(uv_loop_t *loop, const struct child_config *config,
                                   const struct allowed_program *program, const struct deploy_request *request,
                                   deploy_cb done, void *ctx);
/* Appends one word to the program's command line. */
void deploy_word(struct allowed_program *program, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
