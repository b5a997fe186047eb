/* A running node notices that it could not start again from its file. */
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/text.h"
#include "config/config.h"
#include "config/reference.h"
#include "daemon/node_file.h"
#include "io/log.h"
#include "tests/test.h"

struct place {
    uv_loop_t loop;
    struct node_file file;
    char path[64];
    int64_t now_us;
    unsigned warnings;
    char warning[1024]; /* the last one */
};

static void on_line(void *ctx, enum log_level level, const char *line)
{
    struct place *p = ctx;

    if (level != LOG_LEVEL_WARNING)
        return;
    p->warnings++;
    text_set(p->warning, sizeof p->warning, "%s", line);
}

static void write_sample_and(const struct place *p, const char *more)
{
    char *sample = reference_sample(config_record());
    FILE *out = fopen(p->path, "w");

    assert_non_null(out);
    assert_true(fprintf(out, "%s%s", sample, more) > 0 && fclose(out) == 0);
    free(sample);
}

static bool is_broken_after(struct place *p, int64_t span_us)
{
    p->now_us += span_us;
    node_file_follow(&p->file, p->now_us);
    (void)uv_run(&p->loop, UV_RUN_DEFAULT);
    return p->file.broken;
}

static int setup(void **state)
{
    struct place *p = calloc(1, sizeof *p);

    assert_non_null(p);
    text_set(p->path, sizeof p->path, "/tmp/coord-node-file-XXXXXX");
    assert_int_equal(close(mkstemp(p->path)), 0);
    assert_int_equal(uv_loop_init(&p->loop), 0);
    p->file = (struct node_file){ .loop = &p->loop, .path = p->path, .supervisor = "/bin/sh", .socket = "/" };
    log_set_sink(on_line, p);
    write_sample_and(p, "");
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct place *p = *state;

    log_set_sink(NULL, NULL);
    (void)unlink(p->path);
    assert_int_equal(uv_loop_close(&p->loop), 0);
    free(p);
    return 0;
}

AROUND_EACH_TEST(setup, teardown);

TEST_ON(a_mistake_is_logged_once_and_stands_until_it_is_corrected, struct place *p)
{
    assert_false(is_broken_after(p, 0));
    write_sample_and(p, "colour: red\n");
    assert_false(is_broken_after(p, NODE_FILE_LOOK_US - 1));
    assert_true(is_broken_after(p, 1));
    assert_true(is_broken_after(p, NODE_FILE_LOOK_US));
    assert_int_equal(p->warnings, 1);
    assert_says(p->warning, "colour");
    write_sample_and(p, "# a change that is no mistake\n");
    assert_false(is_broken_after(p, NODE_FILE_LOOK_US));
}

TEST_ON(a_mistake_made_while_the_node_started_is_found, struct place *p)
{
    write_sample_and(p, "colour: red\n");
    assert_true(is_broken_after(p, 0));
}

TEST_ON(a_want_of_descriptors_does_not_stand_as_a_mistake, struct place *p)
{
    struct rlimit files;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, files.rlim_max }), 0);
    (void)is_broken_after(p, 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_says(p->warning, "Too many open files");
    assert_false(is_broken_after(p, NODE_FILE_LOOK_US));
}

/* As when its folder was closed for a while. */
TEST_ON(a_file_that_comes_back_unchanged_is_sound_again, struct place *p)
{
    assert_false(is_broken_after(p, 0));
    p->file.path = "/nonexistent/node.yaml";
    assert_true(is_broken_after(p, NODE_FILE_LOOK_US));
    assert_says(p->warning, "No such file");
    p->file.path = p->path;
    assert_false(is_broken_after(p, NODE_FILE_LOOK_US));
}

TEST_ON(a_look_that_hangs_is_told_and_not_followed_by_another, struct place *p)
{
    node_file_follow(&p->file, 0);
    node_file_follow(&p->file, NODE_FILE_LOOK_US - 1);
    assert_false(p->file.broken);
    node_file_follow(&p->file, 2 * NODE_FILE_LOOK_US); /* the loop has not run, so the first has not ended */
    assert_int_equal(p->loop.active_reqs.count, 1);
    assert_true(p->file.broken);
    assert_says(p->warning, "a disk may hang");
    assert_false(is_broken_after(p, 0));
}

TEST_ON(a_mistake_that_a_slow_look_finds_is_logged_too, struct place *p)
{
    write_sample_and(p, "colour: red\n");
    node_file_follow(&p->file, 0);
    assert_true(is_broken_after(p, NODE_FILE_LOOK_US));
    assert_int_equal(p->warnings, 2);
    assert_says(p->warning, "colour");
}
