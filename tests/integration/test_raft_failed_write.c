/* libraft tells only its tracer of a write to the log that has failed. In a node that runs, another write may fail first and hide that. */
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raft/storage_files.h"
#include "tests/test.h"

enum { TOLD = 10, TOLD_SOMETHING_ELSE, WRITTEN, NO_LOG };

static void on_failed(void *ctx, const char *reason)
{
    (void)ctx;
    _exit(strstr(reason, "writing the Raft log failed") != NULL ? TOLD : TOLD_SOMETHING_ELSE);
}

static void on_appended(struct raft_io_append *request, int status)
{
    *(bool *)request->data = status == 0;
}

static void append(struct closed_io *c)
{
    static uint64_t nothing;
    const struct raft_entry entry = { .term = 1, .type = RAFT_BARRIER, .buf = { &nothing, sizeof nothing } };
    bool written = false;
    struct raft_io_append request = { .data = &written };

    if (c->io.append(&c->io, &request, &entry, 1, on_appended) != 0)
        _exit(NO_LOG);
    while (!written)
        (void)uv_run(&c->loop, UV_RUN_ONCE);
}

/* In a process of its own, which ends as a node does. */
static void write_beyond_the_limit(const char *dir)
{
    struct error err = ERROR_NONE;
    struct closed_io c;
    struct cut_watch watch;
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    raft_term term;
    raft_id vote;
    raft_index start;
    size_t count;

    (void)alarm(60);
    (void)signal(SIGSEGV, SIG_DFL);
    if (closed_io_begin(&c, dir, 1, "127.0.0.1:1", &err) != STATUS_OK ||
        c.io.load(&c.io, &term, &vote, &snapshot, &start, &entries, &count) != 0)
        _exit(NO_LOG);
    cut_watch_init(&watch, &c.io, on_failed, NULL);
    append(&c);
    if (signal(SIGXFSZ, SIG_IGN) == SIG_ERR || setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, 0 }) != 0)
        _exit(NO_LOG);
    append(&c);
    _exit(WRITTEN);
}

static int remove_one(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)info, (void)kind, (void)at;
    return remove(path);
}

TEST(a_failed_write_is_told_before_libraft_tries_it_again)
{
    char dir[] = "/tmp/test-raft-write-XXXXXX";
    int status;
    pid_t pid;

    assert_non_null(mkdtemp(dir));
    pid = fork();
    if (pid == 0)
        write_beyond_the_limit(dir);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(nftw(dir, remove_one, 4, FTW_DEPTH | FTW_PHYS), 0);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), TOLD);
}
