/* Runs one program under `coord-supervise`, in a process group of its own, from an argv and never through a shell.
 * The supervisor enforces the deadline, so the group dies in time even while coordd is frozen, and at once when coordd is killed. The program
 * inherits only the variables described at `env`, and no descriptor but 0, 1 and 2. The caller decides what the exit code means.
 *
 * The process must ignore SIGPIPE: a program may end without reading its input.
 *
 * Happy path: spawn, feed stdin, collect output, the program exits, `done` gets its exit code. Processes that it left in the background live on (a
 * start script's application), but get SIGPIPE if they write to the program's output. Only a deadline, a cancel or coordd's death kills the group and
 * every descendant that left the group: SIGTERM, then SIGKILL after `grace_ms`. */
#ifndef COORD_IO_CHILD_H
#define COORD_IO_CHILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/status.h"

#define CHILD_OUTPUT_MAX (16 * 1024) /* the tail that is kept, of each of stdout and stderr */
#define CHILD_ARGS_MAX 64
#define CHILD_ENV_MAX 32

/* Starting a program holds the loop up for milliseconds, and hundreds may be due at once. Those that share a pace and can wait start one by one, and leave
 * the loop half of its time. All zero at first. */
struct child_pace {
    int64_t rests_until_us;
};

struct child_config {
    const char *supervise_path; /* the coord-supervise executable */
    uint32_t grace_ms;          /* between SIGTERM and SIGKILL; 0 = SIGKILL at once */
    bool spares_daemons;        /* only the group is ever killed: a server that the program has started lives on */
    struct child_pace *pace;    /* borrowed until `done`; NULL: no program waits */
};

struct child_request {
    const char *const *argv; /* NULL-terminated; argv[0] is searched on PATH when it has no slash */
    const char *const *env;  /* NULL, or "NAME=value" up to a NULL; coordd's PATH, HOME, LANG and LC_ALL are added */
    /* NULL: the program reads /dev/null. May hold a secret: it is copied, and wiped after use. */
    const char *stdin_text;
    int64_t t0_us; /* clock_now_us() from which the deadline counts */
    uint32_t deadline_ms;
    /* It may start seconds later, in its turn. Only for a periodic check that changes nothing: what allowed an order may be untrue by then. */
    bool can_wait;
    bool leaves_nothing; /* what it has left in the background is killed before `done`; a survivor is logged */
    /* NULL, or borrowed until `done`: always holds the last line that the program wrote, cut to fit. */
    char *last_line;
    size_t last_line_bytes;
};

struct child_result {
    bool started;  /* the program itself ran; false when it could not be executed */
    int exit_code; /* 0-255 after an exit, -1 when it did not exit by itself */
    /* The last CHILD_OUTPUT_MAX bytes of each, NUL-terminated; cleaned by text_clean(), but for carriage returns. */
    const char *output; /* stdout */
    const char *errors; /* stderr */
    int64_t duration_us;
};

struct child; /* opaque: owns the supervisor's process handle, its pipes and a timer; frees itself after `done` */

/* `err` is NULL when the program exited by itself, whatever its code. Otherwise STATUS_NOT_FOUND or STATUS_FAILED (not executed: names
 * the path and the reason), STATUS_FAILED (ended by a signal that is not ours), STATUS_TIMED_OUT, STATUS_CANCELED (both: the group is
 * dead). `result` is never NULL and lives until the callback returns. */
typedef void (*child_cb)(void *ctx, const struct child_result *result, const struct error *err);

/* Copies `config` and `request`. The returned child is valid until `done` returns. Never NULL. */
struct child *child_begin(uv_loop_t *loop, const struct child_config *config, const struct child_request *request,
                          child_cb done, void *ctx);

/* The end of the program's stderr (or else stdout) on one line. The reason for a failure is usually there. It begins with TEXT_CUT when
 * there was more; `capacity_bytes` must hold that. */
void child_last_words(const struct child_result *result, char *out, size_t capacity_bytes);

/* Ends the group; `done` still fires, with STATUS_CANCELED unless the program's own end came first. A second call does nothing. */
void child_cancel(struct child *c);

#endif
