#include "fencing/data_dir_job.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"

#define STACK_BYTES (512 * 1024)

/* Shared by the loop and the thread; the last owner frees the job. */
struct data_dir_job {
    atomic_int owners;
    struct data_dir_order order;
    char *path;
    struct data_dir_state state;
    struct error err;
    uv_async_t finished; /* needs no descriptor, so a job can begin when none is free */
    uv_mutex_t lock; /* for setting `abandoned`: the thread must not touch a closed handle, whose loop may be gone */
    atomic_bool abandoned;
    data_dir_job_cb done;
    void *ctx;
};

static void let_go(struct data_dir_job *job)
{
    if (atomic_fetch_sub(&job->owners, 1) > 1)
        return; /* the other owner frees it */
    uv_mutex_destroy(&job->lock);
    free(job->path);
    free(job);
}

/* Wakes the loop, and gives up the thread's share. */
static void finish(struct data_dir_job *job)
{
    uv_mutex_lock(&job->lock);
    if (!job->abandoned)
        ASSERT(uv_async_send(&job->finished) == 0);
    uv_mutex_unlock(&job->lock);
    let_go(job);
}

static void run(void *arg)
{
    struct data_dir_job *job = arg;
    sigset_t all;

    /* A signal for the loop would end a wait here, and that would read as a timeout. */
    ASSERT(sigfillset(&all) == 0 && pthread_sigmask(SIG_BLOCK, &all, NULL) == 0);
    (void)data_dir_do(job->path, &job->order, &job->state, &job->err);
    finish(job);
}

static void on_closed(uv_handle_t *handle)
{
    let_go(handle->data);
}

void data_dir_job_abandon(struct data_dir_job *job)
{
    uv_mutex_lock(&job->lock);
    job->abandoned = true;
    uv_mutex_unlock(&job->lock);
    uv_close((uv_handle_t *)&job->finished, on_closed);
}

static void on_finished(uv_async_t *async)
{
    struct data_dir_job *job = async->data;

    data_dir_job_abandon(job); /* it lives until on_closed */
    job->done(job->ctx, &job->state, error_or_null(&job->err));
}

struct data_dir_job *data_dir_job_begin(uv_loop_t *loop, const struct data_dir_order *order, const char *path,
                                        data_dir_job_cb done, void *ctx)
{
    struct data_dir_job *job = memory_zeroed(sizeof *job);
    const uv_thread_options_t options = { .flags = UV_THREAD_HAS_STACK_SIZE, .stack_size = STACK_BYTES };
    uv_thread_t thread;
    int failed;

    /* Out of memory ends this node; the other nodes carry on. */
    job->path = memory_text(path);
    atomic_init(&job->owners, 2);
    atomic_init(&job->abandoned, false);
    job->order = *order;
    job->order.withdrawn = &job->abandoned;
    job->done = done;
    job->ctx = ctx;
    ASSERT(uv_mutex_init(&job->lock) == 0);
    ASSERT(uv_async_init(loop, &job->finished, on_finished) == 0);
    job->finished.data = job;
    failed = uv_thread_create_ex(&thread, &options, run, job);
    if (failed == 0) {
        ASSERT(pthread_detach(thread) == 0);
        return job;
    }
    /* PostgreSQL runs under the same account, and often in the same unit, so its clients can use up the limit. */
    error_set(&job->err, STATUS_FULL, "no thread to look at %s: %s; raise TasksMax= or LimitNPROC= of coordd",
              TEXT_SHORT(path, 200), uv_strerror(failed));
    finish(job);
    return job;
}
