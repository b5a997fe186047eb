/* Runs one order of data_dir on a thread of its own: a directory on a hung disk must block neither the loop nor libuv's thread pool, which Raft's disk
 * writes need. The owner abandons a job that hangs; the thread then frees the job if it ever ends. */
#ifndef COORD_FENCING_DATA_DIR_JOB_H
#define COORD_FENCING_DATA_DIR_JOB_H

#include <uv.h>

#include "fencing/data_dir.h"

struct data_dir_job;

typedef void (*data_dir_job_cb)(void *ctx, const struct data_dir_state *state, const struct error *err);

/* Copies what it is given. Valid until `done` returns or until it is abandoned. Never NULL. Ends with STATUS_FULL if it gets no thread. */
struct data_dir_job *data_dir_job_begin(uv_loop_t *loop, const struct data_dir_order *order, const char *path,
                                        data_dir_job_cb done, void *ctx);

/* `done` will not fire. The job sends no more signals; what it does to files may still happen. */
void data_dir_job_abandon(struct data_dir_job *job);

#endif
