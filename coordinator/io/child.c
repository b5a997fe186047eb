/* The supervisor (supervise.c) reports the program's fate over the control pipe, and the supervisor's exit ends the operation. If the supervisor is
 * stopped or killed, this side kills both it and the program, at the latest by a timer. */
#include "io/child.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"

extern char **environ;

/* Added to deadline and grace. Longer than the supervisor waits for a process that survives SIGKILL. */
#define SUPERVISOR_LATE_MS 8000
#define CONTROL_TEXT_MAX 256
#define REST_MAX_US 50000 /* a start may seem to take hours, if this process was frozen meanwhile */
#define INHERITED_MAX 4   /* variables of coordd's own */

enum { PIPE_IN, PIPE_OUT, PIPE_ERR, PIPE_CONTROL, PIPE_COUNT };

struct tail {
    char text[CHILD_OUTPUT_MAX + 1];
    size_t used;
};

struct child {
    uv_process_t process;
    uv_pipe_t pipes[PIPE_COUNT];
    uv_timer_t timer;
    uv_write_t write;
    int open_count; /* handles whose close callback has not run */
    bool closing;
    bool cancel_wanted;
    bool supervisor_late;
    uint32_t grace_ms;
    uint32_t deadline_ms;
    int64_t t0_us, begun_us;
    struct child_pace *pace;
    char *args[CHILD_ARGS_MAX + 5], *env[CHILD_ENV_MAX + INHERITED_MAX + 1]; /* the supervisor's; owned */
    char *stdin_text;
    size_t stdin_bytes;
    char program[PATH_MAX];
    struct tail output, errors;
    char *last_line;
    size_t last_line_bytes;
    char control[CONTROL_TEXT_MAX];
    size_t control_used;
    char read_buffer[CHILD_OUTPUT_MAX];
    struct child_result result;
    struct error err;
    child_cb done;
    void *ctx;
};

static void tail_add(struct tail *t, const char *data, size_t length_bytes)
{
    if (length_bytes > CHILD_OUTPUT_MAX) {
        data += length_bytes - CHILD_OUTPUT_MAX;
        length_bytes = CHILD_OUTPUT_MAX;
    }
    if (t->used + length_bytes > CHILD_OUTPUT_MAX) {
        size_t drop = t->used + length_bytes - CHILD_OUTPUT_MAX;
        memmove(t->text, t->text + drop, t->used - drop);
        t->used -= drop;
    }
    memcpy(t->text + t->used, data, length_bytes);
    t->used += length_bytes;
}

static const char *tail_finish(struct tail *t)
{
    for (size_t begin = 0, end = 0; end <= t->used; end++)
        if (end == t->used || t->text[end] == '\r') { /* a carriage return stays */
            text_clean(t->text + begin, end - begin, true);
            begin = end + 1;
        }
    t->text[t->used] = '\0';
    return t->text;
}

/* A progress bar ends its lines with a carriage return. */
static void note_last_line(struct child *c, const struct tail *t)
{
    size_t end = t->used, start;

    while (end > 0 && (unsigned char)t->text[end - 1] <= ' ')
        end--;
    for (start = end; start > 0 && t->text[start - 1] != '\n' && t->text[start - 1] != '\r';)
        start--;
    if (end > start)
        text_set(c->last_line, c->last_line_bytes, "%.*s", (int)(end - start), t->text + start);
}

static void pipe_data(struct child *c, int which, const char *data, size_t length_bytes)
{
    if (which == PIPE_OUT)
        tail_add(&c->output, data, length_bytes);
    else if (which == PIPE_ERR)
        tail_add(&c->errors, data, length_bytes);
    else
        for (size_t i = 0; i < length_bytes && c->control_used + 1 < sizeof c->control; i++)
            c->control[c->control_used++] = data[i];
    if (c->last_line != NULL && (which == PIPE_OUT || which == PIPE_ERR))
        note_last_line(c, which == PIPE_OUT ? &c->output : &c->errors);
}

/* The number in the supervisor's line that begins with `word`: 0 if the line has none, -1 if there is no such line. `control` was zeroed, so it is
 * always NUL-terminated. */
static int control_said(const struct child *c, const char *word)
{
    size_t word_bytes = strlen(word);

    for (const char *line = c->control; *line != '\0';) {
        if (strncmp(line, word, word_bytes) == 0 && (line[word_bytes] == ' ' || line[word_bytes] == '\n'))
            return (int)strtol(line + word_bytes, NULL, 10);
        line = strchr(line, '\n');
        if (line == NULL)
            break;
        line++;
    }
    return -1;
}

static void stdin_wipe(struct child *c)
{
    if (c->stdin_text == NULL)
        return;
    explicit_bzero(c->stdin_text, c->stdin_bytes);
    free(c->stdin_text);
    c->stdin_text = NULL;
}

static void words_wipe(char **words)
{
    for (; *words != NULL; words++) {
        explicit_bzero(*words, strlen(*words));
        free(*words);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct child *c = handle->data;

    if (--c->open_count > 0)
        return;
    stdin_wipe(c);
    words_wipe(c->args);
    words_wipe(c->env);
    c->result.output = tail_finish(&c->output);
    c->result.errors = tail_finish(&c->errors);
    c->result.duration_us = clock_now_us() - c->begun_us;
    c->done(c->ctx, &c->result, error_or_null(&c->err));
    free(c);
}

static void close_all(struct child *c)
{
    if (c->closing)
        return;
    c->closing = true;
    uv_close((uv_handle_t *)&c->timer, on_closed);
    for (int i = 0; i < PIPE_COUNT; i++)
        if (!uv_is_closing((uv_handle_t *)&c->pipes[i]))
            uv_close((uv_handle_t *)&c->pipes[i], on_closed);
    if (c->process.data != NULL)
        uv_close((uv_handle_t *)&c->process, on_closed);
}

/* Turns the supervisor's lines into the result, looking at the most certain ones first. */
static void conclude(struct child *c, int supervisor_signal)
{
    int number;

    c->result.started = control_said(c, "started") > 0 && control_said(c, "failed") < 0;
    if ((number = control_said(c, "failed")) >= 0) {
        error_set(&c->err, number == ENOENT ? STATUS_NOT_FOUND : STATUS_FAILED, "%s cannot be run: %s (errno %d)",
                  TEXT_SHORT(c->program, 200), strerror(number), number);
    } else if ((number = control_said(c, "exited")) >= 0) {
        c->result.exit_code = number;
    } else if ((number = control_said(c, "signaled")) >= 0 && control_said(c, "stuck") < 0) {
        error_set(&c->err, STATUS_FAILED, "%s was ended by signal %d (%s)", TEXT_SHORT(c->program, 200), number,
                  strsignal(number));
    } else if (control_said(c, "stuck") >= 0) {
        error_set(&c->err, STATUS_UNKNOWN,
                  "%s does not die of SIGKILL (behind sudo, or hung in the kernel?); process group %d",
                  TEXT_SHORT(c->program, 200), control_said(c, "started"));
    } else if (control_said(c, "gone") >= 0 && control_said(c, "canceled") >= 0) {
        error_set(&c->err, STATUS_CANCELED, "%s was canceled; its process group is dead", TEXT_SHORT(c->program, 200));
    } else if (control_said(c, "gone") >= 0) {
        error_set(&c->err, STATUS_TIMED_OUT, "%s did not end within %" PRIu32 " ms; its process group is dead",
                  TEXT_SHORT(c->program, 200), c->deadline_ms);
    } else {
        error_set(&c->err, STATUS_UNKNOWN, "the supervisor of %s %s (signal %d); descendants of it may be alive",
                  TEXT_SHORT(c->program, 200), c->supervisor_late ? "hung and was killed" : "was killed",
                  supervisor_signal);
    }
    /* The caller may have given the program up by now. An exit code stands: to drop it would not end the survivor. */
    if (c->err.status == STATUS_UNKNOWN || control_said(c, "stuck") >= 0)
        log_event(LOG_LEVEL_WARNING, "program_may_live_on", "program=%s error=%s", c->program,
                  c->err.status != STATUS_OK ? c->err.text
                                             : "a process that it has left does not die of SIGKILL (behind sudo?)");
}

/* The supervisor has exited, so all its output and the program's is in the pipes. Reads that without waiting for the end of file, which a background
 * process could delay for ever. */
static void drain(struct child *c, int which)
{
    uv_os_fd_t fd;

    if (uv_is_closing((uv_handle_t *)&c->pipes[which]) || uv_fileno((uv_handle_t *)&c->pipes[which], &fd) != 0)
        return;
    for (size_t total = 0; total < 16 * (size_t)CHILD_OUTPUT_MAX;) {
        ssize_t n = read(fd, c->read_buffer, sizeof c->read_buffer);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return;
        pipe_data(c, which, c->read_buffer, (size_t)n);
        total += (size_t)n;
    }
}

static void on_supervisor_exit(uv_process_t *process, int64_t exit_status, int term_signal)
{
    struct child *c = process->data;

    (void)exit_status; /* the control pipe says more */
    if (term_signal != 0) {
        int program = control_said(c, "started");
        if (program > 0)
            (void)kill(-program, SIGKILL); /* the supervisor cannot do it any more */
    }
    drain(c, PIPE_OUT);
    drain(c, PIPE_ERR);
    drain(c, PIPE_CONTROL);
    conclude(c, term_signal);
    close_all(c);
}

static void on_late(uv_timer_t *timer)
{
    struct child *c = timer->data;

    c->supervisor_late = true;
    (void)uv_process_kill(&c->process, SIGKILL); /* on_supervisor_exit continues */
}

static void late_timer_arm(struct child *c, uint64_t left_ms)
{
    ASSERT(uv_timer_start(&c->timer, on_late, left_ms + c->grace_ms + SUPERVISOR_LATE_MS, 0) == 0);
}

static void on_alloc(uv_handle_t *handle, size_t suggested_bytes, uv_buf_t *buf)
{
    struct child *c = handle->data;

    (void)suggested_bytes;
    *buf = uv_buf_init(c->read_buffer, sizeof c->read_buffer); /* used up before the next read */
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct child *c = stream->data;

    if (n > 0)
        pipe_data(c, (int)((uv_pipe_t *)stream - c->pipes), buf->base, (size_t)n);
    else if (n < 0)
        (void)uv_read_stop(stream); /* on_supervisor_exit continues */
}

static void on_written(uv_write_t *write, int status)
{
    struct child *c = write->data;

    (void)status; /* a program need not read its input */
    stdin_wipe(c);
    if (!uv_is_closing((uv_handle_t *)&c->pipes[PIPE_IN]))
        uv_close((uv_handle_t *)&c->pipes[PIPE_IN], on_closed);
}

/* Whether one of `env` sets the name that `variable` ("NAME=...") begins with. */
static bool is_set(char *const *env, const char *variable)
{
    size_t name_bytes = strcspn(variable, "=") + 1;

    for (; *env != NULL; env++)
        if (strncmp(*env, variable, name_bytes) == 0)
            return true;
    return false;
}

/* The request's variables, and of coordd's own only those that every program may know: the others may hold secrets. */
static void env_build(const char *const *variables, char *env[CHILD_ENV_MAX + INHERITED_MAX + 1])
{
    static const char *const inherited[INHERITED_MAX] = { "PATH=", "HOME=", "LANG=", "LC_ALL=" };
    size_t used = 0;

    for (size_t i = 0; variables != NULL && variables[i] != NULL; i++) {
        ASSERT(i < CHILD_ENV_MAX && strchr(variables[i], '=') != NULL);
        env[used++] = memory_text(variables[i]);
    }
    for (size_t i = 0; i < INHERITED_MAX; i++)
        for (char **own = environ; own != NULL && *own != NULL; own++)
            if (strncmp(*own, inherited[i], strlen(inherited[i])) == 0 && !is_set(env, *own))
                env[used++] = memory_text(*own);
}

/* A real pipe. UV_CREATE_PIPE makes a socket, and a script could not open that as /dev/stderr. The caller closes `theirs`. */
static int pipe_open(struct child *c, int which, uv_stdio_container_t *theirs)
{
    uv_file ends[2];
    int ours = which == PIPE_IN ? 1 : 0;
    int failed = uv_pipe(ends, ours == 0 ? UV_NONBLOCK_PIPE : 0, ours == 1 ? UV_NONBLOCK_PIPE : 0);

    if (failed != 0)
        return failed;
    ASSERT(uv_pipe_open(&c->pipes[which], ends[ours]) == 0);
    *theirs = (uv_stdio_container_t){ .flags = UV_INHERIT_FD, .data.fd = ends[1 - ours] };
    return 0;
}

static int spawn(struct child *c)
{
    uv_process_options_t options = {
        .exit_cb = on_supervisor_exit, .file = c->args[0], .args = c->args, .env = c->env
    };
    uv_stdio_container_t stdio[PIPE_COUNT] = { [PIPE_IN].flags = UV_IGNORE };
    int failed = 0;

    for (int i = c->stdin_text != NULL ? PIPE_IN : PIPE_OUT; i < PIPE_CONTROL && failed == 0; i++)
        failed = pipe_open(c, i, &stdio[i]);
    stdio[PIPE_CONTROL].flags = (uv_stdio_flags)(UV_CREATE_PIPE | UV_READABLE_PIPE | UV_WRITABLE_PIPE);
    stdio[PIPE_CONTROL].data.stream = (uv_stream_t *)&c->pipes[PIPE_CONTROL];
    options.flags = UV_PROCESS_DETACHED; /* a Ctrl-C at coordd's terminal is coordd's to handle */
    options.stdio = stdio;
    options.stdio_count = PIPE_COUNT;
    if (failed == 0) {
        c->process.data = c;
        c->open_count++;
        failed = uv_spawn(c->timer.loop, &c->process, &options);
    }
    for (int i = 0; i < PIPE_CONTROL; i++)
        if (stdio[i].flags == UV_INHERIT_FD)
            (void)close(stdio[i].data.fd);
    return failed;
}

static void args_build(const struct child_config *config, const struct child_request *request, char **next)
{
    char deadline[32], grace[16];

    (void)snprintf(deadline, sizeof deadline, "%" PRId64, request->t0_us + (int64_t)request->deadline_ms * 1000);
    (void)snprintf(grace, sizeof grace, "%" PRIu32, config->grace_ms);
    *next++ = memory_text(config->supervise_path);
    if (request->leaves_nothing)
        *next++ = memory_text("--leave-nothing");
    else if (config->spares_daemons)
        *next++ = memory_text("--spare-daemons");
    *next++ = memory_text(deadline);
    *next++ = memory_text(grace);
    for (size_t i = 0; request->argv[i] != NULL; i++)
        *next++ = memory_text(request->argv[i]);
}

static void pipes_start(struct child *c)
{
    for (int i = PIPE_OUT; i < PIPE_COUNT; i++)
        ASSERT(uv_read_start((uv_stream_t *)&c->pipes[i], on_alloc, on_read) == 0);
    if (c->stdin_text == NULL)
        return;
    uv_buf_t buf = uv_buf_init(c->stdin_text, (unsigned)c->stdin_bytes);
    c->write.data = c;
    if (uv_write(&c->write, (uv_stream_t *)&c->pipes[PIPE_IN], &buf, 1, on_written) != 0)
        on_written(&c->write, 0);
}

static struct child *child_new(uv_loop_t *loop, const struct child_config *config, const struct child_request *request)
{
    struct child *c = memory_zeroed(sizeof *c);

    c->result.exit_code = -1;
    c->grace_ms = config->grace_ms;
    c->pace = request->can_wait ? config->pace : NULL;
    c->t0_us = request->t0_us;
    c->deadline_ms = request->deadline_ms;
    c->last_line = request->last_line;
    c->last_line_bytes = request->last_line_bytes;
    c->begun_us = clock_now_us();
    if (request->argv[0] != NULL)
        (void)text_copy(c->program, sizeof c->program, request->argv[0]);
    if (request->stdin_text != NULL) {
        c->stdin_text = memory_text(request->stdin_text);
        c->stdin_bytes = strlen(c->stdin_text);
    }
    ASSERT(uv_timer_init(loop, &c->timer) == 0);
    c->timer.data = c;
    for (int i = 0; i < PIPE_COUNT; i++) {
        ASSERT(uv_pipe_init(loop, &c->pipes[i], 0) == 0);
        c->pipes[i].data = c;
    }
    c->open_count = 1 + PIPE_COUNT;
    return c;
}

static enum status request_check(struct child *c, const struct child_request *request)
{
    size_t count = 0;

    while (request->argv[count] != NULL && count <= CHILD_ARGS_MAX)
        count++;
    if (count == 0 || c->program[0] == '\0')
        return error_set(&c->err, STATUS_INVALID, "no program to run");
    if (count > CHILD_ARGS_MAX)
        return error_set(&c->err, STATUS_INVALID, "%s: more than %d arguments", TEXT_SHORT(c->program, 200),
                         CHILD_ARGS_MAX);
    return STATUS_OK;
}

static enum status start(struct child *c)
{
    int64_t before_us = clock_now_us(), took_us;
    int failed;

    if (clock_left_ms(c->t0_us, c->deadline_ms) == 0)
        return error_set(&c->err, STATUS_TIMED_OUT, "%s was not started: its deadline of %" PRIu32 " ms has passed",
                         TEXT_SHORT(c->program, 200), c->deadline_ms);
    failed = spawn(c);
    took_us = clock_now_us() - before_us;
    if (c->pace != NULL)
        c->pace->rests_until_us = before_us + took_us + (took_us < REST_MAX_US ? took_us : REST_MAX_US);
    if (failed != 0)
        return error_set(&c->err, failed == UV_ENOENT ? STATUS_NOT_FOUND : STATUS_FAILED,
                         "the supervisor %s cannot be run: %s", TEXT_SHORT(c->args[0], 200), uv_strerror(failed));
    pipes_start(c);
    late_timer_arm(c, clock_left_ms(c->t0_us, c->deadline_ms));
    return STATUS_OK; /* on_supervisor_exit continues */
}

static void start_in_turn(uv_timer_t *timer)
{
    struct child *c = timer->data;
    int64_t rest_us = c->pace != NULL ? c->pace->rests_until_us - clock_now_us() : 0;

    if (rest_us > 0)
        ASSERT(uv_timer_start(timer, start_in_turn, (uint64_t)rest_us / 1000 + 1, 0) == 0);
    else if (start(c) != STATUS_OK)
        close_all(c); /* on_closed continues, later */
}

struct child *child_begin(uv_loop_t *loop, const struct child_config *config, const struct child_request *request,
                          child_cb done, void *ctx)
{
    struct child *c = child_new(loop, config, request);

    c->done = done;
    c->ctx = ctx;
    if (request_check(c, request) != STATUS_OK) {
        close_all(c); /* on_closed continues, later */
        return c;
    }
    args_build(config, request, c->args);
    env_build(request->env, c->env);
    start_in_turn(&c->timer);
    return c;
}

void child_cancel(struct child *c)
{
    if (c->closing || c->cancel_wanted)
        return;
    if (c->process.data == NULL) { /* it waits for its turn */
        error_set(&c->err, STATUS_CANCELED, "%s was canceled before it started", TEXT_SHORT(c->program, 200));
        close_all(c);
        return;
    }
    c->cancel_wanted = true;
    late_timer_arm(c, 0);
    uv_buf_t word = uv_buf_init("c", 1);
    if (uv_try_write((uv_stream_t *)&c->pipes[PIPE_CONTROL], &word, 1) != 1)
        (void)uv_process_kill(&c->process, SIGTERM); /* also a cancel; on_late is the last resort */
    /* on_supervisor_exit continues */
}

void child_last_words(const struct child_result *result, char *out, size_t capacity_bytes)
{
    const char *text = result->errors[0] != '\0' ? result->errors : result->output;
    size_t length = strlen(text), used = 0;

    ASSERT(capacity_bytes >= sizeof TEXT_CUT);
    if (length >= capacity_bytes) {
        text_set(out, capacity_bytes, TEXT_CUT);
        used = strlen(TEXT_CUT);
        text += length - (capacity_bytes - 1 - used);
        while ((*text & 0xc0) == 0x80) /* the rest of a character that was cut */
            text++;
    }
    for (; *text != '\0' && used + 1 < capacity_bytes; text++) {
        char c = (unsigned char)*text >= ' ' ? *text : ' ';
        if (c != ' ' || (used > 0 && out[used - 1] != ' '))
            out[used++] = c;
    }
    while (used > 0 && out[used - 1] == ' ')
        used--;
    out[used] = '\0';
}
