#include "fencing/preload.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/libraries.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"

struct preload {
    uv_loop_t *loop;
    struct child_config config;
    struct child *child;
    char program[PATH_MAX];
    char data_dir[PATH_MAX];
    char config_file[PATH_MAX]; /* "config_file=..."; "": in data_dir */
    char started_in[PATH_MAX];  /* the last start's -D */
    char libraries[PATH_MAX];   /* "shared_preload_libraries=..." of the last start's command line; "": it had none */
    int64_t t0_us;
    uint32_t timeout_ms;
    preload_cb done;
    void *ctx;
};

bool preload_list_has_guard(const char *list)
{
    return libraries_include(list, "lease_guard", NULL, 0);
}

static void on_child(void *ctx, const struct child_result *result, const struct error *err)
{
    struct preload *p = ctx;
    struct error failure = ERROR_NONE;
    bool preloaded = false;

    if (err != NULL)
        failure = *err;
    else if (result->exit_code != 0)
        (void)error_set(&failure, STATUS_FAILED, "postgres -C shared_preload_libraries failed: %s", result->errors);
    else
        preloaded = preload_list_has_guard(result->output);
    for (char *c = failure.text; *c != '\0'; c++)
        if (*c == '\n')
            *c = ' ';
    p->done(p->ctx, preloaded, error_or_null(&failure));
    free(p);
}

static void ask(struct preload *p)
{
    const char *argv[10] = { p->program, "-C", "shared_preload_libraries", "-D", p->data_dir };
    const char *const settings[] = { p->config_file, p->libraries };
    struct child_request request = { .argv = argv, .t0_us = p->t0_us, .deadline_ms = p->timeout_ms };

    for (size_t i = 0, count = 5; i < 2; i++) {
        if (settings[i][0] != '\0') {
            argv[count++] = "-c";
            argv[count++] = settings[i];
        }
    }
    p->child = child_begin(p->loop, &p->config, &request, on_child, p);
}

/* Quotes inside a word are not escaped, so it ends where the next one begins, or at the last quote. */
static int word_bytes(const char *word)
{
    const char *end = strstr(word, "\" \"");

    end = end != NULL ? end : strrchr(word, '"');
    return end != NULL ? (int)(end - word) : 0;
}

/* Container images often name the libraries on the command line. The last such word counts, and PostgreSQL takes dashes for underscores. */
static void take_libraries(struct preload *p, const char *options)
{
    static const char plain[] = "shared_preload_libraries=", dashed[] = "shared-preload-libraries=";

    for (const char *at = options; *at != '\0'; at++)
        if (strncmp(at, plain, sizeof plain - 1) == 0 || strncmp(at, dashed, sizeof dashed - 1) == 0)
            (void)snprintf(p->libraries, sizeof p->libraries, "%.*s", word_bytes(at), at);
}

static void on_looked(void *ctx, const struct child_result *result, const struct error *err)
{
    struct preload *p = ctx;

    if (err != NULL) {
        on_child(ctx, result, err);
        return;
    }
    if (result->exit_code == 0)
        text_set(p->config_file, sizeof p->config_file, "config_file=%s/postgresql.conf", p->started_in);
    ask(p);
}

/* -D may name a directory of settings, which then count even if initdb's file is still in data_dir. Or it names the place of a server that was copied here. */
static void look_for_settings(struct preload *p)
{
    char there[PATH_MAX], version[PATH_MAX], here[PATH_MAX];
    const char *argv[] = { "test", "-e", there, "-a", "(", "!", "-e", version, "-o", "!", "-e", here, ")", NULL };
    struct child_request request = { .argv = argv, .t0_us = p->t0_us, .deadline_ms = p->timeout_ms };

    text_set(there, sizeof there, "%s/postgresql.conf", p->started_in);
    text_set(version, sizeof version, "%s/PG_VERSION", p->started_in);
    text_set(here, sizeof here, "%s/postgresql.conf", p->data_dir);
    p->child = child_begin(p->loop, &p->config, &request, on_looked, p);
}

/* Debian's servers have their settings below /etc. The last start wrote its command line into data_dir, each word in quotes. */
static void on_options(void *ctx, const struct child_result *result, const struct error *err)
{
    struct preload *p = ctx;
    const char *found = strstr(result->output, "config_file=");

    if (err != NULL) {
        on_child(ctx, result, err);
        return;
    }
    if (found == NULL)
        found = strstr(result->output, "config-file=");
    if (found != NULL)
        (void)snprintf(p->config_file, sizeof p->config_file, "%.*s", (int)strcspn(found, "\""), found);
    else if ((found = strstr(result->output, "\"-D\" \"/")) != NULL)
        (void)snprintf(p->started_in, sizeof p->started_in, "%.*s", (int)strcspn(found + 6, "\""), found + 6);
    take_libraries(p, result->output);
    if (p->started_in[0] != '\0' && !text_equal(p->started_in, p->data_dir))
        look_for_settings(p);
    else
        ask(p);
}

struct preload *preload_begin(uv_loop_t *loop, const struct child_config *child, const char *bin_dir,
                              const char *data_dir, uint32_t timeout_ms, preload_cb done, void *ctx)
{
    struct preload *p = memory_zeroed(sizeof *p);
    char options[PATH_MAX];
    /* A child process reads the file, since a read from a hung disk blocks. */
    const char *argv[] = { "cat", options, NULL };
    struct child_request request = { .argv = argv, .t0_us = clock_now_us(), .deadline_ms = timeout_ms };

    p->loop = loop;
    p->config = *child;
    p->t0_us = request.t0_us;
    p->timeout_ms = timeout_ms;
    p->done = done;
    p->ctx = ctx;
    (void)snprintf(p->program, sizeof p->program, "%s/postgres", bin_dir);
    (void)snprintf(p->data_dir, sizeof p->data_dir, "%s", data_dir);
    (void)snprintf(options, sizeof options, "%s/postmaster.opts", data_dir);
    p->child = child_begin(loop, child, &request, on_options, p);
    return p;
}

void preload_cancel(struct preload *p)
{
    child_cancel(p->child);
}
