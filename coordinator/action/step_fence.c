/* At the old site: every server that may have been opened in the old epoch is proven stopped, or its guard closed for that epoch.
 * A server with a guard is left running, read-only; one without is stopped, since nothing else ends its acknowledgements.
 * In a switchover the closed server is then ended in order, and the target receives its last record: so it has written nothing that the target lacks, and follows
 * without a rewind. One that does not end in time costs only the rewind. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "action/step_session.h"
#include "action/steps.h"
#include "base/text.h"
#include "fencing/data_dir_job.h"
#include "fencing/fence_agent.h"
#include "postgres/position.h"

#define POSITION_MS_MAX 1000u

_Static_assert(FENCE_INSTANCES_MAX >= INSTANCES_MAX, "each instance of the lease has its proof");

struct fence_step {
    struct attempt *a;
    struct fence_agent *agent;
    struct session *position; /* NULL: not under way */
    struct data_dir_job *job; /* likewise */
    bool ending;
};

static void on_agent_gone(void *ctx)
{
    struct fence_step *f = ctx;
    struct attempt *a = f->a;

    free(f);
    attempt_end(a);
}

static void end(struct fence_step *f)
{
    f->ending = true;
    fence_agent_destroy(f->agent, on_agent_gone, f);
}

/* "epoch 4: guard of instance 3f01... closed, instance 9c22... stopped" */
static void describe(struct attempt *a, const struct fence_result *r)
{
    char *out = a->result.detail;
    size_t capacity = sizeof a->result.detail;

    text_set(out, capacity, "epoch %" PRIu64 ":", a->old_epoch);
    for (unsigned i = 0; i < a->instance_count; i++) {
        bool closed = r->proofs[i] == FENCE_CONFIRMED_CLOSED;
        const char *more = i > 0 ? "," : "";

        if (a->instance_count <= 2)
            text_add(out, capacity,
                     closed ? "%s guard of instance %016" PRIx64 " closed" : "%s instance %016" PRIx64 " stopped", more,
                     a->instances[i]);
        else
            text_add(out, capacity, "%s %08" PRIx32 " %s", more, (uint32_t)(a->instances[i] >> 32),
                     closed ? "closed" : "stopped");
    }
    if (a->instance_count == 0 && r->stopped)
        text_add(out, capacity, " no server was opened in it; none runs");
    else if (a->instance_count == 0)
        text_add(out, capacity, " no server was opened in it; guard of instance %016" PRIx64 " closed", r->running);
}

static void on_server_ended(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct fence_step *f = ctx;
    struct step_result *result = &f->a->result;

    f->job = NULL;
    if (err != NULL)
        text_add(result->detail, sizeof result->detail, "; %s", err->text);
    else if (state->end.known)
        result->position =
            (struct position){ .known = true, .timeline = state->end.timeline, .lsn = state->end.last_record + 1 };
    end(f);
}

/* One that nobody would start again is left running. */
static void end_server(struct fence_step *f, bool runs)
{
    struct attempt *a = f->a;
    struct data_dir_order order = { DATA_DIR_END, .timeout_ms = step_left_ms(a) / 2 };

    if (!a->in_order || (runs && !a->local->follows)) {
        end(f);
        return;
    }
    step_waits(a, "PostgreSQL of %s to end in order", a->site_name);
    f->job = data_dir_job_begin(a->env->loop, &order, a->local->data_dir, on_server_ended, f);
}

/* Every write that was acknowledged was flushed before, so a standby that has received up to here lacks none of them. */
static void on_position(void *ctx, const struct session_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    struct fence_step *f = a->self;

    f->position = NULL;
    if (err != NULL && err->status == STATUS_CANCELED) {
        end(f); /* the switchover is undone: its server goes on */
        return;
    }
    if (err == NULL && !result->in_recovery)
        a->result.position = result->position;
    end_server(f, true); /* without it the proof is as good; only nobody can wait for the standby to catch up */
}

static void on_fenced(void *ctx, const struct fence_result *result, const struct error *err)
{
    struct fence_step *f = ctx;
    struct attempt *a = f->a;

    if (err != NULL) {
        step_failed(a, "%s", err->text);
        end(f);
        return;
    }
    for (unsigned i = 0; i < a->instance_count && i < result->instance_count; i++)
        if (result->proofs[i] != FENCE_UNPROVEN)
            a->result.instances[a->result.instance_count++] = a->instances[i];
    if (a->result.instance_count < a->instance_count) {
        step_failed(a, "only %u of the %u servers of epoch %" PRIu64 " are proven stopped or closed",
                    a->result.instance_count, a->instance_count, a->old_epoch);
    } else {
        a->result.ok = true;
        describe(a, result);
        if (result->running != 0 && step_left_ms(a) > POSITION_MS_MAX) {
            struct session_request request = step_session(a, on_position);

            request.timeout_ms = POSITION_MS_MAX;
            f->position = position_begin(request);
            return; /* on_position continues */
        }
        end_server(f, result->running != 0);
        return;
    }
    end(f);
}

static void begin(struct attempt *a)
{
    struct fence_agent_config config;
    struct fence_target target;
    struct fence_step *f;
    bool guarded;

    if (!step_has_local(a))
        return;
    guarded = a->local->guard_socket[0] != '\0';
    config = (struct fence_agent_config){ .data_dir = a->local->data_dir,
                                          .bin_dir = a->local->bin_dir,
                                          .guard_socket = a->local->guard_socket,
                                          .child = a->env->child };
    target = (struct fence_target){ .service = a->config.name,
                                    .epoch = a->old_epoch,
                                    .instance_count = a->instance_count,
                                    .stop = !guarded,
                                    .timeout_ms = step_left_ms(a) };
    memcpy(target.instances, a->instances, sizeof a->instances);
    f = step_memory(sizeof *f);
    f->a = a;
    f->agent = fence_agent_create(a->env->loop, &config);
    if (f->agent == NULL) {
        free(f);
        step_end_failed(a, "out of memory");
        return;
    }
    a->self = f;
    step_waits(a, "proof that the servers of %s opened in epoch %" PRIu64 " are stopped or closed", a->site_name,
               a->old_epoch);
    fence_agent_method.begin(f->agent, &target, on_fenced, f);
}

static void cancel(struct attempt *a)
{
    struct fence_step *f = a->self;

    if (f->position != NULL)
        session_cancel(f->position);
    else if (f->job != NULL) {
        data_dir_job_abandon(f->job);
        f->job = NULL;
        end(f); /* the proof counts all the same */
    } else if (!f->ending)
        fence_agent_method.cancel(f->agent);
}

const struct step_method step_fence = { .begin = begin, .cancel = cancel };
