/* What action/starter and action/rejoiner make of a data directory in which no server runs. */
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "action/rejoiner.h"
#include "action/starter.h"
#include "base/text.h"
#include "fencing/data_dir_job.h"
#include "io/clock.h"
#include "io/log.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

AROUND_ALL_TESTS(NULL, loop_close);

static char data_dir[200], logged[LOG_LINE_MAX];
static directory_id looked_at;

/* `suffix` follows the path of the data directory. */
static void file_with(const char *suffix, const char *text)
{
    char path[300];
    FILE *file;

    text_set(path, sizeof path, "%s%s", data_dir, suffix);
    file = fopen(path, "w");
    assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void on_closed(void *ctx)
{
    (void)ctx;
}

static void on_looked(void *ctx, bool old, directory_id directory)
{
    looked_at = directory;
    *(bool *)ctx = old;
}

TEST(a_rejoin_that_broke_off_goes_on_unless_the_glass_is_broken)
{
    bool old = false;
    struct rejoiner *r = rejoiner_create(&(struct rejoiner_config){
        .loop = &loop, .child = { .supervise_path = "" }, .data_dir = data_dir, .ctx = &old, .looked = on_looked });

    file_with(".rejoining", "");
    rejoiner_look(r, REJOIN_OLD_PRIMARY);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(old);
    assert_int_not_equal(looked_at, 0); /* somebody may have repaired the server since, and made it a primary */
    file_with("/standby.signal", "");
    rejoiner_look(r, REJOIN_OLD_PRIMARY);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(old && looked_at == 0);
    file_with("/lease_guard.break_glass", "");
    rejoiner_look(r, REJOIN_OLD_PRIMARY);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    rejoiner_close(r, on_closed, NULL);
    assert_false(old);
    shell("rm %s.rejoining %s/lease_guard.break_glass %s/standby.signal", data_dir, data_dir, data_dir);
}

TEST(the_look_for_an_unfinished_rejoin_leaves_a_crashed_primary_alone)
{
    bool old = false;
    struct rejoiner *r = rejoiner_create(&(struct rejoiner_config){
        .loop = &loop, .child = { .supervise_path = "" }, .data_dir = data_dir, .ctx = &old, .looked = on_looked });

    shell("cd %s && mkdir global && truncate -s 8192 global/pg_control", data_dir); /* it shows no shutdown */
    for (enum rejoin_scope scope = REJOIN_UNFINISHED; scope <= REJOIN_OLD_PRIMARY; scope++) {
        rejoiner_look(r, scope);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        assert_int_equal(old, scope == REJOIN_OLD_PRIMARY);
    }
    rejoiner_close(r, on_closed, NULL);
    shell("rm -r %s/global", data_dir);
}

TEST(a_third_server_that_may_follow_only_the_present_primary_is_a_flaw_with_sync)
{
    static struct service_config service = {
        .site_count = 3, .sites = { { .site = 0, .host = "a" }, { .site = 1, .host = "b" }, { .site = 2, .host = "c" } }
    };
    struct resolver *resolver = resolver_create(&loop, "127.0.0.1", NULL);

    for (int sync = 0; sync <= 1; sync++) {
        struct rejoiner *r = rejoiner_create(&(struct rejoiner_config){ .loop = &loop,
                                                                        .child = { .supervise_path = "" },
                                                                        .data_dir = data_dir,
                                                                        .stream = "host=a",
                                                                        .resolver = resolver });

        service.replication = sync ? REPLICATION_SYNC : REPLICATION_ASYNC;
        rejoiner_try(r, &service, 2, "", 0, 0);
        assert_int_equal(strstr(rejoiner_flaw(r), "b: add that host") != NULL, sync);
        rejoiner_close(r, on_closed, NULL);
    }
    resolver_close(resolver, on_closed, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
}

/* Each trial is repeated after ten seconds before it counts, so all cases run side by side. */
TEST(a_trial_that_cannot_be_run_or_finds_silence_where_the_probes_get_in_is_a_flaw)
{
    static const struct allowed_program start;
    static struct service_config service = {
        .site_count = 2, .sites = { { .site = 0, .host = "127.0.0.1" }, { .site = 1, .host = "127.0.0.2", .port = 1 } }
    };
    enum { AWAY, ANSWERS, NO_PROGRAM, CASE_COUNT };
    struct resolver *resolver = resolver_create(&loop, "127.0.0.1", NULL);
    struct rejoiner_config config = { .loop = &loop,
                                      .data_dir = data_dir,
                                      .bin_dir = PG_BIN_DIR,
                                      .local = "",
                                      .authority = "",
                                      .start = &start,
                                      .stream = "host=127.0.0.2 user=u",
                                      .resolver = resolver };
    struct rejoiner *r[CASE_COUNT];

    for (int c = 0; c < CASE_COUNT; c++) {
        config.child.supervise_path = c == NO_PROGRAM ? "/nowhere/coord-supervise" : SUPERVISE_PATH;
        r[c] = rejoiner_create(&config);
    }
    /* Two seconds more, so that a flaw of AWAY would have shown. */
    for (int i = 0, after = 0; i < 1200 && after < 40; i++) {
        for (int c = 0; c < CASE_COUNT; c++)
            rejoiner_try(r[c], &service, 0, "", 0, c == ANSWERS ? 1u << 1 : 1u << 0);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        (void)usleep(50000);
        after += rejoiner_flaw(r[ANSWERS])[0] != '\0' && rejoiner_flaw(r[NO_PROGRAM])[0] != '\0';
    }
    assert_string_equal(rejoiner_flaw(r[AWAY]), "");
    assert_says(rejoiner_flaw(r[ANSWERS]), "127.0.0.2: it answers the probes, but not");
    assert_says(rejoiner_flaw(r[NO_PROGRAM]), "cannot be run");
    for (int c = 0; c < CASE_COUNT; c++)
        rejoiner_close(r[c], on_closed, NULL);
    resolver_close(resolver, on_closed, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
}

static void on_log(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)level;
    text_set(logged, sizeof logged, "%s", line);
}

TEST(an_empty_lock_file_hides_neither_the_glass_nor_why_an_order_does_nothing)
{
    bool old = true;
    struct rejoiner *r = rejoiner_create(&(struct rejoiner_config){ .loop = &loop,
                                                                    .child = { .supervise_path = "" },
                                                                    .service = "app",
                                                                    .site = "site-a",
                                                                    .data_dir = data_dir,
                                                                    .ctx = &old,
                                                                    .looked = on_looked });

    file_with("/postmaster.pid", "");
    log_set_sink(on_log, NULL);
    rejoiner_look(r, REJOIN_ORDERED);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_false(old);
    assert_non_null(strstr(logged, "if none is, remove that file"));
    file_with(".rejoining", "");
    file_with("/lease_guard.break_glass", "");
    rejoiner_look(r, REJOIN_OLD_PRIMARY);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    rejoiner_close(r, on_closed, NULL);
    shell("rm %s.rejoining %s/lease_guard.break_glass %s/postmaster.pid", data_dir, data_dir, data_dir);
    assert_false(old);
}

static void on_glass(void *ctx, bool found, uint32_t timeline)
{
    (void)timeline;
    *(int *)ctx = found;
}

TEST(a_failed_look_before_a_start_tells_of_broken_glass_and_never_of_whole_glass)
{
    int found = -1;
    struct starter *s = starter_create(&(struct starter_config){
        .loop = &loop, .service = "app", .data_dir = data_dir, .ctx = &found, .glass = on_glass });

    file_with("/postmaster.pid", "");
    starter_begin(s, true, false);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(found, -1);
    file_with("/lease_guard.break_glass", "");
    starter_begin(s, true, false);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    starter_close(s, on_closed, NULL);
    shell("rm %s/lease_guard.break_glass %s/postmaster.pid", data_dir, data_dir);
    assert_int_equal(found, true);
}

/* A link to itself stands in for a disk that answers with an error. */
TEST(a_break_glass_file_that_cannot_be_looked_at_stops_a_start_and_a_rejoin)
{
    int found = -1;
    bool old = true;
    struct starter *s = starter_create(&(struct starter_config){
        .loop = &loop, .service = "app", .data_dir = data_dir, .ctx = &found, .glass = on_glass });
    struct rejoiner *r = rejoiner_create(&(struct rejoiner_config){
        .loop = &loop, .child = { .supervise_path = "" }, .data_dir = data_dir, .ctx = &old, .looked = on_looked });

    shell("cd %s && ln -s lease_guard.break_glass lease_guard.break_glass", data_dir);
    log_set_sink(on_log, NULL);
    starter_begin(s, true, false);
    rejoiner_look(r, REJOIN_ENDED);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    starter_close(s, on_closed, NULL);
    rejoiner_close(r, on_closed, NULL);
    shell("rm %s/lease_guard.break_glass", data_dir);
    assert_true(found == -1 && !old);
    assert_says(logged, "cannot be looked at");
}

static int lines_in(const char *suffix)
{
    char path[300];
    struct stat file;

    text_set(path, sizeof path, "%s%s", data_dir, suffix);
    return stat(path, &file) == 0 ? (int)file.st_size : 0; /* the lines are empty */
}

/* One starter is frozen while `postgres -C` runs, and one during its first look. A third is only slow: its caller goes on asking. */
TEST(a_start_that_was_decided_before_a_freeze_is_decided_anew)
{
    static struct allowed_program program = { .word_count = 3, .run = { "/bin/sh", "-c" } };
    struct starter_config config = { .loop = &loop,
                                     .child = { .supervise_path = SUPERVISE_PATH },
                                     .service = "app",
                                     .site = "site-a",
                                     .data_dir = data_dir,
                                     .bin_dir = data_dir,
                                     .program = &program,
                                     .started = on_closed };
    struct starter *asks = starter_create(&config), *looks = starter_create(&config), *slow = starter_create(&config);

    text_set(program.run[2], sizeof program.run[2], "echo >> %s.started", data_dir);
    file_with("/postgres", "#!/bin/sh\necho >> $4.asked; until [ -e $4.go ]; do sleep 0.1; done; echo lease_guard\n");
    shell("cd %s && chmod +x postgres && mkdir pg_tblspc", data_dir);
    starter_begin(asks, true, false);
    while (lines_in(".asked") == 0 && uv_run(&loop, UV_RUN_NOWAIT) != 0)
        (void)usleep(1000);
    starter_begin(looks, true, false);
    file_with(".go", "");
    for (int64_t t0_us = clock_now_us(); clock_left_ms(t0_us, 10500) > 0;) {
        starter_begin(slow, true, false);
        (void)usleep(100000);
    }
    starter_begin(asks, true, false); /* too late for what is under way */
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(lines_in(".asked"), 2);
    assert_int_equal(lines_in(".started"), 1);
    starter_begin(asks, true, false);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(lines_in(".started"), 2);
    starter_close(asks, on_closed, NULL);
    starter_close(looks, on_closed, NULL);
    starter_close(slow, on_closed, NULL);
}

static void on_rejoined(void *ended, bool done)
{
    (void)done;
    set_flag(ended);
}

/* Like pg_ctl, this coord-rejoin gives its server a session of its own. */
TEST(a_rejoin_that_is_canceled_spares_the_standby_that_it_has_started)
{
    static const struct allowed_program start;
    static const struct site_config primary = { .host = "127.0.0.2", .port = 1 };
    static char supervisor[300];
    bool ended = false;
    struct resolver *resolver = resolver_create(&loop, "127.0.0.1", NULL);
    struct rejoiner_config config = { .loop = &loop,
                                      .resolver = resolver,
                                      .child = { .supervise_path = supervisor },
                                      .service = "app",
                                      .site = "site-a",
                                      .data_dir = data_dir,
                                      .bin_dir = "",
                                      .local = "",
                                      .authority = "",
                                      .stream = "host=127.0.0.2 user=u",
                                      .start = &start,
                                      .ctx = &ended,
                                      .rejoined = on_rejoined };
    struct rejoiner *r;

    text_set(supervisor, sizeof supervisor, "%s.bin/coord-supervise", data_dir);
    shell("mkdir %s.bin && ln -s %s %s", data_dir, SUPERVISE_PATH, supervisor);
    file_with(".bin/coord-rejoin",
              "#!/bin/sh\necho $COORD_SERVICE $COORD_SITE >$1.told\n"
              "setsid sh -c 'echo $$ >$0.standby; exec sleep 60' $1 >/dev/null 2>&1 &\nexec sleep 60\n");
    shell("chmod +x %s.bin/coord-rejoin", data_dir);
    r = rejoiner_create(&config);
    rejoiner_begin(r, &primary, "");
    while (lines_in(".standby") == 0 && uv_run(&loop, UV_RUN_NOWAIT) != 0 && !ended)
        (void)usleep(1000);
    rejoiner_cancel(r);
    loop_until(&loop, &ended);
    rejoiner_close(r, on_closed, NULL);
    resolver_close(resolver, on_closed, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    shell("pid=$(cat %s.standby) && [ -e /proc/$pid/cwd ] && kill $pid", data_dir); /* a zombie has no cwd */
    shell("grep -qx 'app site-a' %s.told", data_dir);
}

/* No process stands in the directory, so there is none to kill. */
TEST(shared_memory_that_keeps_the_server_from_starting_is_told)
{
    int memory = shmget(IPC_PRIVATE, 64, 0600);
    struct starter *s =
        starter_create(&(struct starter_config){ .loop = &loop, .service = "app", .data_dir = data_dir });
    char lock[100];

    assert_true((intptr_t)shmat(memory, NULL, 0) != -1 && shmctl(memory, IPC_RMID, NULL) == 0);
    text_set(lock, sizeof lock, "%d\n\n\n\n\n\n0 %d\n", (int)getpid(), memory);
    file_with("/postmaster.pid", lock);
    log_set_sink(on_log, NULL);
    starter_begin(s, true, false);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    starter_close(s, on_closed, NULL);
    assert_non_null(strstr(logged, "shared memory"));
}

int main(void)
{
    text_set(data_dir, sizeof data_dir, "%s/data", pg_fixture_dir());
    if (mkdir(data_dir, 0700) != 0 || uv_loop_init(&loop) != 0)
        return 1;
    return test_run_all();
}

static void on_job_done(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    (void)ctx, (void)state, (void)err;
}

/* A pipe in place of postmaster.pid stands in for a disk that hangs. Gives the signal that has ended the server. */
static int stop_on_a_slow_disk(bool abandoned)
{
    char lock[100];
    struct stat threads;
    struct data_dir_job *job;
    pid_t server = fork();
    int ended;

    if (server == 0)
        _exit(chdir(data_dir) != 0 || signal(SIGINT, SIG_DFL) == SIG_ERR ||
              execl("sleeps/postgres", "postgres", "60", NULL));
    shell("until [ /proc/%d/exe -ef %s/sleeps/postgres ]; do sleep 0.01; done", (int)server, data_dir);
    job = data_dir_job_begin(&loop, &(struct data_dir_order){ DATA_DIR_END, .timeout_ms = 60000 }, data_dir,
                             on_job_done, NULL);
    if (abandoned)
        data_dir_job_abandon(job);
    text_set(lock, sizeof lock, "%d\n", (int)server);
    file_with("/postmaster.pid", lock);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    while (stat("/proc/self/task", &threads) == 0 && threads.st_nlink > 3) /* `.`, `..` and this thread */
        (void)usleep(1000);
    assert_true(kill(server, SIGKILL) == 0 && waitpid(server, &ended, 0) == server);
    return WTERMSIG(ended);
}

TEST(a_stop_that_was_given_up_while_the_disk_hung_signals_nobody)
{
    shell("cd %s && rm -f postmaster.pid && mkfifo postmaster.pid && mkdir sleeps && cp /bin/sleep sleeps/postgres",
          data_dir);
    assert_int_equal(stop_on_a_slow_disk(false), SIGINT);
    assert_int_equal(stop_on_a_slow_disk(true), SIGKILL);
    shell("cd %s && rm -r postmaster.pid sleeps", data_dir);
}
