/* Does bin_dir hold the programs of the server that runs? They are needed only after a crash or a move, and a package's removal or a pg_upgrade may
 * have made the key wrong long before. */
#include "daemon/daemon.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "io/clock.h"

#define ASK_MS 30000u
#define RIGHT_MS 3600000u /* between questions, while bin_dir is right */
#define WRONG_MS 5000u

/* "postgres (PostgreSQL) 15.8 (Debian 15.8-0+deb12u1)"; 0: the output has another form. */
static long major_in(const char *output)
{
    const char *end_of_name = strchr(output, ')');

    return end_of_name != NULL ? strtol(end_of_name + 1, NULL, 10) : 0;
}

static void on_version(void *ctx, const struct child_result *result, const struct error *err)
{
    struct daemon_bin_dir *b = ctx;
    long major = major_in(result->output);
    char words[100];

    b->child = NULL;
    if (b->closed != NULL) {
        b->closed(b->closed_ctx);
    } else if (err != NULL && err->status == STATUS_NOT_FOUND) {
        text_set(b->flaw, sizeof b->flaw, "there is no postgres in its bin_dir");
    } else if (err != NULL || result->exit_code != 0) {
        child_last_words(result, words, sizeof words);
        text_set(b->flaw, sizeof b->flaw, "postgres in its bin_dir fails (%s)",
                 err != NULL ? TEXT_SHORT(err->text, 100) : words);
    } else if (major != 0 && b->server_major != 0 && major != b->server_major) {
        text_set(b->flaw, sizeof b->flaw, "it is PostgreSQL %d, and its bin_dir has %ld", b->server_major, major);
    } else {
        b->flaw[0] = '\0';
    }
}

void daemon_bin_dir_try(struct daemon_bin_dir *b, uv_loop_t *loop, int server_major)
{
    char program[CONFIG_PATH_MAX_BYTES + sizeof "/postgres"];
    const char *argv[] = { program, "--version", NULL };
    struct child_request request = { .argv = argv, .t0_us = clock_now_us(), .deadline_ms = ASK_MS, .can_wait = true };
    bool is_new = server_major != 0 && server_major != b->server_major;
    bool is_due = b->asked_us == 0 || clock_left_ms(b->asked_us, b->flaw[0] == '\0' ? RIGHT_MS : WRONG_MS) <= 0;

    if (b->child != NULL || (!is_new && !is_due))
        return;
    if (is_new)
        b->server_major = server_major;
    b->asked_us = request.t0_us;
    text_set(program, sizeof program, "%s/postgres", b->path);
    b->child = child_begin(loop, &b->config, &request, on_version, b);
}

void daemon_bin_dir_close(struct daemon_bin_dir *b, void (*closed)(void *ctx), void *ctx)
{
    b->closed = closed;
    b->closed_ctx = ctx;
    if (b->child != NULL)
        child_cancel(b->child);
    else
        closed(ctx);
}
