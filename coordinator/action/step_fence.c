/* At the old site: proves that every server that may have been opened in the old epoch is stopped, or that its guard is closed for that epoch. A server
 * with a guard is left running, read-only. A server without one is stopped, since nothing else ends its acknowledgements. So is a server
 * that the first attempt could not fence, if its machine would be switched off but must stay on.
 * In a switchover the closed server is then shut down in order, and the target receives its last record. So the old server has written nothing that the
 * target lacks, and can follow without a rewind. If the shutdown takes too long, the only cost is a rewind. */
#include <inttypes.h>

#include "action/step_session.h"
#include "action/steps.h"
#include "base/text.h"
#include "postgres/checkpoint.h"
#include "postgres/position.h"

#define POSITION_MS_MAX 1000u

/* "epoch 4: guard of instance 3f01... closed, instance 9c22... stopped" */
static void describe(struct attempt *a, const struct fence_result *r)
{
    char *out = a->result.detail;
    size_t capacity = sizeof a->result.detail;

    text_set(out, capacity, "epoch %" PRIu64 ":", a->old_epoch);
    for (unsigned i = 0; i < a->instance_count; i++) {
        bool closed = fence_proof_of(r, a->instances[i]) == FENCE_CONFIRMED_CLOSED;
        const char *more = i > 0 ? "," : "";

        if (a->instance_count <= 2)
            text_add(out, capacity,
                     closed ? "%s guard of instance %016" PRIx64 " closed" : "%s instance %016" PRIx64 " stopped", more,
                     a->instances[i]);
        else
            text_add(out, capacity, "%s %08" PRIx32 " %s", more, (uint32_t)(a->instances[i] >> 32),
                     closed ? "closed" : "stopped");
    }
    if (a->instance_count == 0 && r->running == 0)
        text_add(out, capacity, " no server was opened in it; none runs");
    else if (a->instance_count == 0)
        text_add(out, capacity, " no server was opened in it; guard of instance %016" PRIx64 " closed", r->running);
}

static void on_server_ended(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct attempt *a = ctx;

    if (err != NULL)
        text_add(a->result.detail, sizeof a->result.detail, "; %s", err->text);
    else if (state->end.known)
        a->result.position =
            (struct position){ .known = true, .timeline = state->end.timeline, .lsn = state->end.last_record + 1 };
    step_end(a);
}

/* Shuts the server down for a switchover. A running server is left running if this node would not start it again, or if the switchover is undone. */
static void end_server(struct attempt *a, bool runs)
{
    struct data_dir_order order = { DATA_DIR_END, .directory = a->directory, .timeout_ms = step_left_ms(a) / 2 };

    if (!a->in_order || (runs && a->local->rejoin[0] == '\0')) {
        step_end(a);
        return;
    }
    step_waits(a, "PostgreSQL of %s to end in order", a->site_name);
    step_data_dir(a, &order, on_server_ended); /* after a cancel the proof counts all the same */
}

/* A standby that has received up to this position lacks no acknowledged write that was flushed. In a switchover all of them were. */
static void on_position(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;

    if (err == NULL && !result->in_recovery) {
        a->result.position = result->position;
        if (result->held_lsn != 0 && !a->in_order)
            a->result.position.lsn = result->held_lsn; /* its later WAL holds no commit */
    }
    end_server(a, true); /* the proof needs no position; only the standby's catching up does */
}

static void read_position(struct attempt *a)
{
    struct session_request request = step_session(a, on_position);

    if (request.timeout_ms > POSITION_MS_MAX) {
        request.timeout_ms = POSITION_MS_MAX;
        step_await_session(a, position_begin(request));
    } else {
        end_server(a, true);
    }
}

static void on_flushed(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;

    (void)result;
    if (err == NULL) {
        read_position(a);
    } else if (err->status == STATUS_TIMED_OUT) {
        /* A shutdown would wait for the same checkpoint, and cannot be taken back. The closed guard can be opened again. */
        step_end_failed(a, "the checkpoint after the guard closed takes too long, and so would the shutdown: move when "
                           "less is written");
    } else {
        end_server(a, true); /* only the shutdown can give a position now */
    }
}

static void on_fenced(void *ctx, const struct fence_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct session_request request = step_session(a, on_flushed);

    if (err != NULL || !result->proven) {
        step_end_failed(a, "%s", err != NULL ? err->text : "the servers are not proven stopped or closed");
        return;
    }
    for (unsigned i = 0; i < a->instance_count; i++)
        a->result.instances[a->result.instance_count++] = a->instances[i];
    a->result.ok = true;
    describe(a, result);
    if (result->running == 0) {
        end_server(a, false);
    } else if (a->in_order) {
        /* With synchronous_commit = off a commit is acknowledged before it is written, and lies beyond the server's position until then. */
        request.timeout_ms /= 2;
        step_await_session(a, checkpoint_begin(request));
    } else {
        read_position(a);
    }
}

void step_fence(struct attempt *a)
{
    struct local_fence_request request = { .epoch = a->old_epoch, .timeout_ms = step_left_ms(a) };

    if (!step_has_local(a))
        return;
    request.data_dir = a->local->data_dir;
    request.directory = a->directory;
    request.guard_socket = a->local->guard_socket;
    request.stop = a->stops || a->local->guard_socket[0] == '\0';
    step_waits(a, "proof that the servers of %s opened in epoch %" PRIu64 " are stopped or closed", a->site_name,
               a->old_epoch);
    step_await_fence(a, local_fence_begin(a->env->loop, &request, on_fenced, a));
}
