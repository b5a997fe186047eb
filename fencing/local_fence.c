/* One round: close the guard and ask for its status (STATUS), then check that it enforces and stands in our directory (PEER, HOLDS). If any of that
 * fails: look at the directory itself (DECIDE), kill orphans (KILLED), and stop the server if the caller asked for that (STOP, after sealing). An empty
 * directory is sealed and then looked at again (SEALED). Without a proof another round begins after a short pause, until the deadline, whose error names
 * the last obstacle.
 * A check also asks PostgreSQL what it would preload. The single control flow is fence_step(). */
#include "fencing/local_fence.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"
#include "fencing/data_dir_job.h"
#include "fencing/guard_client.h"
#include "fencing/preload.h"
#include "io/clock.h"

#define PAUSE_MS 20           /* between two rounds */
#define GUARD_TIMEOUT_MS 1000 /* a live guard answers at once; a frozen one must not use up the deadline */
#define STOP_GRACE_MS 1000    /* after SIGQUIT, before SIGKILL */

/* What the next step does. */
enum fence_phase {
    ROUND,  /* begin with the guard, or with the directory when there is no guard to ask */
    STATUS, /* the guard said closed */
    PEER,   /* and reports it so */
    HOLDS,  /* and stands in our directory */
    DECIDE, /* what the directory itself says */
    PROVEN, /* every instance is proven */
    STOP,   /* the directory was sealed, or SIGQUIT was sent */
    KILLED,
    SEALED
};

enum preloaded { PRELOAD_ASKED, PRELOAD_YES, PRELOAD_NO, PRELOAD_UNKNOWN }; /* of a check */

struct local_fence {
    uv_loop_t *loop;
    struct local_fence_request request;
    struct guard_client *guard; /* NULL: none is configured */
    uv_timer_t deadline;
    uv_timer_t pause;
    uint32_t open_count; /* the timers, the guard's client and `preload`: `done` waits for all of them */

    int64_t t0_us;
    enum fence_phase phase;
    struct preload *preload; /* NULL: not under way */
    enum preloaded preloaded;
    struct data_dir_job *job; /* NULL: not under way */
    struct guard_answer answer;
    struct data_dir_state state; /* read only in DECIDE, right after an inspection */
    struct error answer_err;     /* of the last guard answer or job */
    bool sealed;                 /* an empty directory was sealed right before this round */
    bool stop_ordered;           /* SIGQUIT was sent */
    int64_t stop_us;
    bool ending;
    bool guard_unasked;     /* in this round, for a cause on our side */
    struct error guard_err; /* why the guard proved nothing in this round */
    bool guard_proven;
    bool guard_elsewhere;  /* in some round it did not stand in our directory, whose server may be a stranger */
    struct error obstacle; /* why the last round proved nothing */
    struct error err;
    struct fence_result result;
    fence_cb done;
    void *ctx;
};

static void fence_step(struct local_fence *f);

static void timer_set(uv_timer_t *timer, uv_timer_cb callback, uint64_t after_ms)
{
    uv_update_time(timer->loop);
    ASSERT(uv_timer_start(timer, callback, after_ms, 0) == 0);
}

/* --- ending -------------------------------------------------------------------------------------------------------------------- */

static void on_part_closed(void *ctx)
{
    struct local_fence *f = ctx;

    if (--f->open_count > 0)
        return; /* the next one continues */
    f->done(f->ctx, &f->result, error_or_null(&f->err));
    free(f);
}

static void on_timer_closed(uv_handle_t *handle)
{
    on_part_closed(handle->data);
}

/* No step follows. `done` gets `err` as it is now. */
static void fence_end(struct local_fence *f)
{
    ASSERT(!f->ending);
    f->ending = true;
    if (f->job != NULL)
        data_dir_job_abandon(f->job);
    if (f->guard != NULL)
        guard_client_destroy(f->guard, on_part_closed, f);
    if (f->preload != NULL)
        preload_cancel(f->preload);
    uv_close((uv_handle_t *)&f->deadline, on_timer_closed);
    uv_close((uv_handle_t *)&f->pause, on_timer_closed);
}

static void on_deadline(uv_timer_t *timer)
{
    struct local_fence *f = timer->data;

    if (f->obstacle.status == STATUS_OK)
        (void)error_set(&f->obstacle, STATUS_TIMED_OUT, "%s could not be looked at in time: its disk may hang",
                        f->request.data_dir);
    f->err = f->obstacle;
    f->err.status = STATUS_TIMED_OUT;
    fence_end(f);
}

/* --- callbacks: record, then step ------------------------------------------------------------------------------------------------ */

static void record(struct local_fence *f, const struct error *err)
{
    f->answer_err = err != NULL ? *err : ERROR_NONE;
    fence_step(f);
}

static void on_guard(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct local_fence *f = ctx;

    f->answer = *answer;
    record(f, err);
}

static void on_job(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct local_fence *f = ctx;

    f->job = NULL;
    f->state = *state;
    record(f, err);
}

static void on_pause(uv_timer_t *timer)
{
    record(timer->data, NULL);
}

static void on_preload(void *ctx, bool preloaded, const struct error *err)
{
    struct local_fence *f = ctx;

    f->preload = NULL;
    f->preloaded = err != NULL ? PRELOAD_UNKNOWN : preloaded ? PRELOAD_YES : PRELOAD_NO;
    if (!f->ending && f->phase == PROVEN)
        fence_step(f); /* the check has waited for this answer */
    on_part_closed(f);
}

/* --- the parts of a round -------------------------------------------------------------------------------------------------------- */

static void job_begin(struct local_fence *f, enum fence_phase next, enum data_dir_action action, pid_t pid)
{
    const struct data_dir_order order = { action, .directory = f->request.directory, .pid = pid };

    f->phase = next;
    f->job = data_dir_job_begin(f->loop, &order, f->request.data_dir, on_job, f);
}

/* This round proved nothing, and `obstacle` says why. The next round may find the obstacle gone. */
static void pause_begin(struct local_fence *f)
{
    f->phase = ROUND;
    f->sealed = false;
    timer_set(&f->pause, on_pause, PAUSE_MS);
}

static uint32_t guard_ms(const struct local_fence *f)
{
    uint64_t left = clock_left_ms(f->t0_us, f->request.timeout_ms);

    return left < GUARD_TIMEOUT_MS ? (uint32_t)left : GUARD_TIMEOUT_MS;
}

static void step_round(struct local_fence *f)
{
    f->guard_err = ERROR_NONE;
    f->guard_unasked = false;
    f->guard_proven = false;
    /* The round that can give the proof always tries the socket: the server that was stopped may not be the one that serves it. */
    if (f->guard == NULL || (f->stop_ordered && !f->sealed)) {
        job_begin(f, DECIDE, DATA_DIR_INSPECT, 0);
        return; /* on_job continues */
    }
    if (f->request.check_only) {
        f->phase = PEER;
        guard_status_begin(f->guard, guard_ms(f), on_guard, f);
    } else {
        f->phase = STATUS;
        guard_close_begin(f->guard, f->request.epoch, guard_ms(f), on_guard, f);
    }
}

/* Does the guard's status prove that its instance is closed for the epoch? */
static bool guard_is_closed(struct local_fence *f)
{
    const struct guard_status *s = &f->answer.status;

    if (!s->enforcing || s->state == GUARD_BYPASS)
        (void)error_set(&f->guard_err, STATUS_FAILED, "the guard of instance %016" PRIx64 " enforces nothing (bypass)",
                        s->instance);
    else if (!f->request.check_only && s->closed_epoch < f->request.epoch)
        (void)error_set(&f->guard_err, STATUS_FAILED,
                        "the guard of instance %016" PRIx64 " is closed up to epoch %" PRIu64 " only", s->instance,
                        s->closed_epoch);
    else if (!f->request.check_only && s->state != GUARD_CLOSED)
        (void)error_set(&f->guard_err, STATUS_FAILED,
                        "the guard of instance %016" PRIx64 " is closed up to epoch %" PRIu64
                        " and open under epoch %" PRIu64 ": another service's node file may name the same guard_socket",
                        s->instance, s->closed_epoch, s->epoch);
    else if (!f->request.check_only && !s->sealed)
        (void)error_set(&f->guard_err, STATUS_FAILED,
                        "the server of instance %016" PRIx64 " has not sealed its directory", s->instance);
    else if (f->answer.peer_pid <= 0)
        (void)error_set(&f->guard_err, STATUS_FAILED, "the process behind the guard's socket is not visible");
    else
        return true;
    return false;
}

/* The guard proved nothing: look at the directory. */
static void guard_failed(struct local_fence *f)
{
    if (f->answer_err.status != STATUS_OK)
        f->guard_err = f->answer_err;
    f->guard_unasked = f->answer_err.status == STATUS_FAILED;
    job_begin(f, DECIDE, DATA_DIR_INSPECT, 0);
}

static void prove_all(struct local_fence *f, instance_id running)
{
    f->result = (struct fence_result){ .proven = true, .running = running };
    f->phase = PROVEN;
    fence_step(f);
}

/* A fence could work if the running server, its guard and its shared memory are all visible. */
static void check_running(struct local_fence *f)
{
    if (f->guard != NULL && !f->guard_proven) {
        f->obstacle = f->guard_err;
        pause_begin(f);
    } else if (f->state.attached_count == 0) {
        (void)error_set(&f->err, STATUS_FAILED,
                        "the shared memory of the server in %s is not visible: coordd must run in its IPC namespace",
                        f->request.data_dir);
        fence_end(f);
    } else if (f->guard == NULL) {
        fence_end(f);
    } else {
        prove_all(f, f->answer.status.instance);
    }
}

/* A server runs, and nothing proves its guard closed. */
static void step_running(struct local_fence *f)
{
    if (f->request.check_only) {
        check_running(f);
    } else if (f->stop_ordered) {
        (void)error_set(&f->obstacle, STATUS_FAILED, "server %d of %s does not end", (int)f->state.postmaster,
                        f->request.data_dir);
        if (clock_now_us() - f->stop_us > STOP_GRACE_MS * (int64_t)1000)
            job_begin(f, KILLED, DATA_DIR_KILL, f->state.postmaster);
        else
            pause_begin(f);
    } else if (f->request.stop && !f->guard_elsewhere) {
        job_begin(f, STOP, DATA_DIR_SEAL, 0);
    } else {
        (void)error_set(&f->obstacle, STATUS_FAILED,
                        "server %d runs and is not proven closed (to end it: pg_ctl stop -m immediate -D %s): %s",
                        (int)f->state.postmaster, f->request.data_dir,
                        f->guard_err.status != STATUS_OK ? f->guard_err.text : "no guard is configured");
        pause_begin(f);
    }
}

/* Did anything serve the guard's socket in this round? A frozen guard does not answer, but the kernel still accepts the connection. */
static bool guard_was_there(const struct local_fence *f)
{
    return f->guard_err.status != STATUS_OK && f->guard_err.status != STATUS_UNREACHABLE;
}

static void step_decide(struct local_fence *f)
{
    if (f->answer_err.status == STATUS_REFUSED) { /* it is another directory, and waiting does not change that */
        f->err = f->answer_err;
        fence_end(f);
        return;
    }
    if (f->answer_err.status != STATUS_OK) {
        f->obstacle = f->answer_err;
        pause_begin(f);
        return; /* on_pause continues */
    }
    switch (f->state.life) {
    case DATA_DIR_EMPTY:
        if (f->guard_unasked) {
            (void)error_set(&f->obstacle, STATUS_FAILED, "nobody can tell whether a server runs: %s",
                            f->guard_err.text);
            pause_begin(f);
        } else if (guard_was_there(f)) {
            (void)error_set(
                &f->obstacle, STATUS_FAILED,
                "no server is seen in %s, but one serves its guard's socket: data_dir or guard_socket is another "
                "server's, or coordd is not in PostgreSQL's PID and IPC namespaces",
                f->request.data_dir);
            pause_begin(f);
        } else if (!f->sealed && !f->request.check_only) {
            job_begin(f, SEALED, DATA_DIR_SEAL_EMPTY, 0); /* a server that starts before the seal may take writes */
        } else {
            prove_all(f, 0);
        }
        return;
    case DATA_DIR_RUNNING:
        step_running(f);
        return;
    case DATA_DIR_ORPHANED:
        (void)error_set(&f->obstacle, STATUS_FAILED,
                        "the postmaster of %s is gone, but %" PRIu32 " of its processes (one is %d) and %" PRIu64
                        " attachments to its shared memory are left and may still commit: end them with kill -9",
                        f->request.data_dir, f->state.process_count, (int)f->state.some_process,
                        f->state.attached_count);
        if (f->request.check_only || f->state.process_count == 0)
            pause_begin(f); /* a check kills nothing; nor do we kill processes outside the directory */
        else
            job_begin(f, KILLED, DATA_DIR_KILL, 0);
        return;
    }
}

/* Without lease_guard the sealed server would next start as a standby, and the service would have to move. */
static void check_preloaded(struct local_fence *f)
{
    if (f->preloaded == PRELOAD_ASKED)
        return; /* on_preload continues */
    if (f->preloaded != PRELOAD_YES)
        (void)error_set(&f->err, STATUS_FAILED, "%s would take no writes after its next start: %s", f->request.data_dir,
                        f->preloaded == PRELOAD_NO
                            ? "it does not preload lease_guard; add lease_guard to shared_preload_libraries there"
                            : "postgres -C cannot read its settings; correct them, or bin_dir in the node's file");
    else if (f->request.must_rejoin && f->state.boxed_in)
        (void)error_set(&f->err, STATUS_FAILED,
                        "this server could not become a standby afterwards: let coordd write in the folder above %s",
                        f->request.data_dir);
    fence_end(f);
}

/* Every instance is proven, and the directory is sealed against a read-write start; a running server has done that itself. */
static void step_proven(struct local_fence *f)
{
    if (f->request.check_only)
        check_preloaded(f);
    else
        fence_end(f);
}

/* The directory was sealed, or SIGQUIT was sent. */
static void step_stop(struct local_fence *f)
{
    if (f->answer_err.status != STATUS_OK) {
        f->err = f->answer_err;
        fence_end(f);
        return;
    }
    f->sealed = f->phase == SEALED && !f->state.unsealed;
    if (f->phase == SEALED || f->stop_ordered) {
        step_round(f);
        return;
    }
    f->stop_ordered = true;
    f->stop_us = clock_now_us();
    job_begin(f, STOP, DATA_DIR_STOP, 0);
}

static void fence_step(struct local_fence *f)
{
    if (f->ending)
        return; /* a canceled request to the guard has ended */
    switch (f->phase) {
    case ROUND:
        step_round(f);
        return;
    case STATUS:
        if (f->answer_err.status != STATUS_OK) {
            guard_failed(f);
            return;
        }
        f->phase = PEER;
        guard_status_begin(f->guard, guard_ms(f), on_guard, f);
        return;
    case PEER:
        if (f->answer_err.status != STATUS_OK || !guard_is_closed(f))
            guard_failed(f);
        else
            job_begin(f, HOLDS, DATA_DIR_HOLDS, f->answer.peer_pid);
        return;
    case HOLDS:
        f->guard_proven = f->answer_err.status == STATUS_OK;
        f->guard_elsewhere = f->guard_elsewhere || f->answer_err.status == STATUS_NOT_FOUND;
        if (f->guard_proven && !f->request.check_only)
            prove_all(f, f->answer.status.instance);
        else
            guard_failed(f); /* the socket is another server's, or the server has just ended, or this is a check */
        return;
    case DECIDE:
        step_decide(f);
        return;
    case PROVEN:
        step_proven(f);
        return;
    case STOP:
    case SEALED:
        step_stop(f);
        return;
    case KILLED:
        if (f->answer_err.status != STATUS_OK)
            f->obstacle = f->answer_err;
        pause_begin(f);
        return;
    }
}

/* --- the interface --------------------------------------------------------------------------------------------------------------- */

struct local_fence *local_fence_begin(uv_loop_t *loop, const struct local_fence_request *request, fence_cb done,
                                      void *ctx)
{
    struct local_fence *f = memory_zeroed(sizeof *f);

    *f = (struct local_fence){
        .loop = loop, .request = *request, .open_count = 2, .t0_us = clock_now_us(), .done = done, .ctx = ctx
    };
    ASSERT(uv_timer_init(loop, &f->deadline) == 0);
    ASSERT(uv_timer_init(loop, &f->pause) == 0);
    f->deadline.data = f;
    f->pause.data = f;
    if (request->guard_socket[0] != '\0') {
        f->guard = guard_client_create(loop, request->guard_socket);
        if (f->guard == NULL) {
            (void)error_set(&f->err, STATUS_INVALID, "%s is no path for a socket", request->guard_socket);
            fence_end(f);
            return f;
        }
        f->open_count++;
    }
    timer_set(&f->deadline, on_deadline, request->timeout_ms);
    if (request->check_only) {
        f->open_count++;
        f->preload = preload_begin(loop, &request->child, request->bin_dir, request->data_dir, request->timeout_ms,
                                   on_preload, f);
    }
    fence_step(f);
    return f;
}

void local_fence_cancel(struct local_fence *f)
{
    if (f->ending)
        return;
    (void)error_set(&f->err, STATUS_CANCELED, "canceled");
    fence_end(f);
}
