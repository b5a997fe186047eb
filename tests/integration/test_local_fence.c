/* local_fence on real servers: guarded and not, running, stopped, frozen, restarted, and with orphans that outlived their postmaster. */
#include <errno.h>
#include <libpq-fe.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "fencing/data_dir.h"
#include "fencing/guard_client.h"
#include "fencing/local_fence.h"
#include "fencing/preload.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

#define PATIENCE_MS 20000
#define NOBODY 65534
#define OTHER ((instance_id)0x1234)

static const struct data_dir_order inspect = { .action = DATA_DIR_INSPECT };
static struct pg_server guarded;
static struct pg_server plain;
static char guard_socket[200];

struct outcome {
    bool ended;
    struct fence_result result;
    struct guard_answer answer;
    struct error err;
    bool preloaded;
};

static void on_fenced(void *ctx, const struct fence_result *result, const struct error *err)
{
    struct outcome *o = ctx;

    assert_false(o->ended);
    o->ended = true;
    o->result = *result;
    o->err = err != NULL ? *err : ERROR_NONE;
}

static void on_answer(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct outcome *o = ctx;

    o->ended = true;
    o->answer = *answer;
    o->err = err != NULL ? *err : ERROR_NONE;
}

static void expect(const struct outcome *o, enum status status)
{
    if (o->err.status != status)
        print_error("expected %s, got %s: %s\n", status_word(status), status_word(o->err.status), o->err.text);
    assert_int_equal(o->err.status, status);
}

/* Runs the request at that server and expects the status. */
static struct outcome fence(const struct pg_server *s, const char *socket, struct local_fence_request request,
                            enum status status)
{
    struct outcome o = { .ended = false };

    request.data_dir = s->data_dir;
    request.guard_socket = socket;
    request.bin_dir = PG_BIN_DIR;
    request.child = (struct child_config){ .supervise_path = SUPERVISE, .grace_ms = 100 };
    (void)local_fence_begin(&loop, &request, on_fenced, &o);
    assert_false(o.ended);
    loop_until(&loop, &o.ended);
    expect(&o, status);
    return o;
}

static struct fence_result proven(const struct pg_server *s, const char *socket, epoch_t epoch, bool stop)
{
    struct local_fence_request request = { .epoch = epoch, .stop = stop, .timeout_ms = PATIENCE_MS };

    return fence(s, socket, request, STATUS_OK).result;
}

/* The fence goes on until its deadline, and `why` is part of the error. */
static struct error not_proven(const struct pg_server *s, const char *socket, epoch_t epoch, uint32_t timeout_ms,
                               const char *why)
{
    struct local_fence_request request = { .epoch = epoch, .timeout_ms = timeout_ms };
    struct outcome o = fence(s, socket, request, STATUS_TIMED_OUT);

    assert_int_equal(fence_proof_of(&o.result, OTHER), FENCE_UNPROVEN);
    assert_says(o.err.text, why);
    return o.err;
}

static void check(const struct pg_server *s, const char *socket, uint32_t timeout_ms, enum status status)
{
    (void)fence(s, socket, (struct local_fence_request){ .check_only = true, .timeout_ms = timeout_ms }, status);
}

static void assert_stopped(struct fence_result result, instance_id instance)
{
    assert_int_equal(fence_proof_of(&result, instance), FENCE_CONFIRMED_STOPPED);
    assert_int_equal(result.running, 0);
}

/* The instance of the running guarded server. */
static struct guard_status guard_status(void)
{
    struct guard_client *g = guard_client_create(&loop, guard_socket);
    bool closed = false;
    struct outcome o;

    for (int i = 0;; i++) { /* its worker may still be starting */
        o = (struct outcome){ .ended = false };
        guard_status_begin(g, PATIENCE_MS, on_answer, &o);
        loop_until(&loop, &o.ended);
        if (o.err.status == STATUS_OK || i == 200)
            break;
        (void)usleep(50 * 1000);
    }
    guard_client_destroy(g, set_flag, &closed);
    loop_until(&loop, &closed);
    expect(&o, STATUS_OK);
    return o.answer.status;
}

static void guard_open(epoch_t epoch)
{
    struct guard_client *g = guard_client_create(&loop, guard_socket);
    struct guard_status now = guard_status();
    struct outcome o = { .ended = false };
    bool closed = false;

    guard_open_begin(g, now.instance, epoch, now.now_us, 60000, PATIENCE_MS, on_answer, &o);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_OK);
    guard_client_destroy(g, set_flag, &closed);
    loop_until(&loop, &closed);
}

static bool accepts_a_write(const struct pg_server *s)
{
    char conninfo[300];
    PGconn *conn;
    PGresult *result;
    bool ok;

    (void)snprintf(conninfo, sizeof conninfo, "host=%s port=%u user=postgres dbname=coord", s->socket_dir,
                   (unsigned)s->port);
    conn = PQconnectdb(conninfo);
    result = PQexec(conn, "CREATE TABLE IF NOT EXISTS scratch (i int); INSERT INTO scratch VALUES (1)");
    ok = PQresultStatus(result) == PGRES_COMMAND_OK;
    PQclear(result);
    PQfinish(conn);
    return ok;
}

TEST(the_guard_is_found_among_preloaded_libraries)
{
    assert_true(preload_list_has_guard("lease_guard\n"));
    assert_true(preload_list_has_guard("pg_stat_statements, \"/opt/x/lease_guard.so\"\n"));
    assert_true(preload_list_has_guard("$libdir/lease_guard,auto_explain"));
    assert_false(preload_list_has_guard(""));
    assert_false(preload_list_has_guard("lease_guard_2, my_lease_guard, lease_guard.so.old, lease_guard/other"));
}

static void on_preload(void *ctx, bool preloaded, const struct error *err)
{
    struct outcome *o = ctx;

    on_fenced(o, &o->result, err);
    o->preloaded = preloaded;
}

/* What is found after a start with these words, and the fixture's folder in place of %s. */
static bool preloads_after(const char *words)
{
    const struct child_config child = { .supervise_path = SUPERVISE };
    struct outcome o = { .ended = false };

    shell("printf 'postgres %s\\n' %s > %s/postmaster.opts", words, pg_fixture_dir(), guarded.data_dir);
    (void)preload_begin(&loop, &child, PG_BIN_DIR, guarded.data_dir, PATIENCE_MS, on_preload, &o);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_OK);
    return o.preloaded;
}

TEST(the_guard_is_found_in_settings_that_stand_elsewhere)
{
    shell("cd %s && mv postmaster.opts ../kept.opts", guarded.data_dir);
    assert_false(preloads_after("\"-c\" \"shared_preload_libraries=lease_guard\" \"--shared-preload-libraries=a\""));
    assert_true(preloads_after("\"--shared-preload-libraries=a\" \"shared_preload_libraries=\"lease_guard\"\""));
    shell("cd %s && mkdir ../zürich && mv postgresql.conf ../zürich", guarded.data_dir);
    assert_true(preloads_after("\"-c\" \"config_file=%s/zürich/postgresql.conf\"")); /* Debian's */
    assert_true(preloads_after("\"--config-file=%s/zürich/postgresql.conf\""));
    assert_true(preloads_after("\"-D\" \"%s/zürich\""));
    shell("cd %s && touch postgresql.conf", guarded.data_dir); /* initdb's was left there */
    assert_true(preloads_after("\"-D\" \"%s/zürich\""));
    shell("cd %s && cp PG_VERSION ../zürich", guarded.data_dir); /* another server's */
    assert_false(preloads_after("\"-D\" \"%s/zürich\""));
    shell("cd %s && mv ../zürich/postgresql.conf . && mv ../kept.opts postmaster.opts", guarded.data_dir);
}

TEST(a_running_guarded_server_is_proven_closed)
{
    instance_id running = guard_status().instance;
    struct fence_result result;

    guard_open(5);
    assert_true(accepts_a_write(&guarded));
    result = proven(&guarded, guard_socket, 5, false);
    assert_int_equal(fence_proof_of(&result, OTHER), FENCE_CONFIRMED_STOPPED);
    assert_int_equal(fence_proof_of(&result, running), FENCE_CONFIRMED_CLOSED);
    assert_true(result.running == running);
    assert_false(accepts_a_write(&guarded));
    (void)proven(&guarded, guard_socket, 5, false); /* fencing a fenced site succeeds */
    guard_open(6);
    assert_true(accepts_a_write(&guarded));
}

/* Its server accepts writes: that the older epoch is closed proves nothing about them. */
TEST(a_guard_that_is_open_under_a_later_epoch_proves_nothing)
{
    assert_int_equal(guard_status().state, GUARD_OPEN);
    (void)not_proven(&guarded, guard_socket, 5, 500, "closed up to epoch 5 and open under epoch 6");
    assert_true(accepts_a_write(&guarded));
}

TEST(a_check_sees_the_running_server)
{
    check(&guarded, guard_socket, PATIENCE_MS, STATUS_OK);
    assert_true(accepts_a_write(&guarded)); /* it changed nothing */
    check(&plain, "", PATIENCE_MS, STATUS_OK);
    check(&guarded, "/tmp/test-nobody.sock", 200, STATUS_TIMED_OUT);
}

TEST(after_a_restart_the_old_instance_is_proven_stopped)
{
    instance_id old = guard_status().instance;
    struct fence_result result;

    pg_server_signal_wait(&guarded, SIGINT);
    pg_server_start(&guarded, true);
    assert_true(guard_status().instance != old);
    result = proven(&guarded, guard_socket, 6, false);
    assert_int_equal(fence_proof_of(&result, old), FENCE_CONFIRMED_STOPPED);
    assert_true(result.running == guard_status().instance);
    assert_int_equal(guard_status().closed_epoch, 6);
}

TEST(a_guard_of_another_directory_proves_nothing)
{
    struct error err = not_proven(&plain, guard_socket, 9, 1500, "is not a PostgreSQL server's in");

    assert_non_null(strstr(err.text, "pg_ctl stop -m immediate -D"));
}

/* As when a backup is restored, and the server was only thought to be stopped. */
TEST(a_directory_that_has_taken_the_path_of_a_running_server_proves_nothing)
{
    struct local_fence_request request = { .epoch = 1, .stop = true, .timeout_ms = PATIENCE_MS };
    struct data_dir_state real, copy;
    struct outcome o;

    assert_int_equal(data_dir_do(plain.data_dir, &inspect, &real, &ERROR_NONE), STATUS_OK);
    assert_int_equal(real.life, DATA_DIR_RUNNING);
    request.directory = real.directory;
    shell("D=%s; mv $D $D.real && mkdir $D && chown --reference=$D.real $D", plain.data_dir);
    assert_int_equal(data_dir_do(plain.data_dir, &inspect, &copy, &ERROR_NONE), STATUS_OK);
    assert_int_equal(copy.life, DATA_DIR_EMPTY);
    o = fence(&plain, "", request, STATUS_REFUSED);
    assert_false(o.result.proven);
    assert_says(o.err.text, "ran in another directory");
    shell("D=%s; rmdir $D && mv $D.real $D", plain.data_dir); /* rmdir fails if the copy was sealed */
    assert_int_equal(data_dir_do(plain.data_dir, &inspect, &copy, &ERROR_NONE), STATUS_OK);
    assert_int_equal(copy.directory, real.directory);
    assert_true(accepts_a_write(&plain));
}

TEST(a_running_server_without_a_guard_is_not_proven)
{
    (void)not_proven(&plain, "", 9, 300, "");
    assert_true(accepts_a_write(&plain));
}

TEST(a_node_that_gets_no_thread_proves_nothing_and_goes_on)
{
    struct rlimit was, none = { 0, 0 };

    if (geteuid() != 0)
        skip(); /* it changes its user, since root has no limit */
    assert_int_equal(getrlimit(RLIMIT_NPROC, &was), 0);
    none.rlim_max = was.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NPROC, &none) | setresuid(NOBODY, NOBODY, 0), 0);
    (void)not_proven(&plain, guard_socket, 3, 300, "no thread to look at");
    assert_int_equal(setresuid(0, 0, 0) | setrlimit(RLIMIT_NPROC, &was), 0);
}

TEST(a_node_without_a_free_descriptor_proves_nothing_and_goes_on)
{
    struct rlimit was, none = { 0, 0 };

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &was), 0);
    none.rlim_max = was.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    (void)not_proven(&plain, guard_socket, 3, 300, "Too many open files");
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &was), 0);
}

/* A path that cannot be used must not count as "no guard is configured". */
static bool statx_is_filtered;

int statx(int at, const char *path, int flags, unsigned mask, struct statx *out)
{
    if (!statx_is_filtered)
        return (int)syscall(SYS_statx, at, path, flags, mask, out);
    errno = ENOSYS;
    return -1;
}

TEST(a_filter_on_statx_hides_no_process)
{
    struct data_dir_state seen;
    struct error err;
    enum status status;

    statx_is_filtered = true;
    status = data_dir_do(guarded.data_dir, &inspect, &seen, &err);
    statx_is_filtered = false;
    assert_int_equal(status, STATUS_OK);
    assert_int_equal(seen.life, DATA_DIR_RUNNING);
}

TEST(a_path_too_long_for_a_socket_is_an_error)
{
    char path[200] = "";

    memset(path, 'x', sizeof path - 1);
    check(&plain, path, PATIENCE_MS, STATUS_INVALID);
}

TEST(a_canceled_fence_ends_once)
{
    struct local_fence_request request = {
        .data_dir = plain.data_dir, .guard_socket = guard_socket, .epoch = 9, .timeout_ms = PATIENCE_MS
    };
    struct outcome o = { .ended = false };
    struct local_fence *f = local_fence_begin(&loop, &request, on_fenced, &o);

    local_fence_cancel(f);
    local_fence_cancel(f);
    assert_false(o.ended);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_CANCELED);
}

/* Frozen for long: connections to it are not even queued any more. `clients` are those that are. */
static int full_listener(const char *path, int clients[2])
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(strlen(path) < sizeof address.sun_path);
    memcpy(address.sun_path, path, strlen(path) + 1);
    assert_int_equal(bind(listener, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 0), 0);
    for (int i = 0; i < 2; i++) {
        clients[i] = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        assert_int_equal(connect(clients[i], (const struct sockaddr *)&address, sizeof address), i == 0 ? 0 : -1);
    }
    assert_int_equal(errno, EAGAIN);
    return listener;
}

static void not_proven_while_a_guard_listens(const char *socket)
{
    (void)not_proven(&plain, socket, 6, 1500, "serves its guard's socket");
}

/* The wrong directory, an old one after an upgrade, looks like a stopped server. */
TEST(while_a_guard_listens_an_empty_directory_proves_nothing)
{
    struct data_dir_state directory;
    struct error err = ERROR_NONE;
    char path[200];
    int clients[2];
    int listener;

    pg_server_signal_wait(&plain, SIGINT);
    assert_int_equal(data_dir_do(plain.data_dir, &inspect, &directory, &err), STATUS_OK);
    assert_int_equal(directory.life, DATA_DIR_EMPTY);
    not_proven_while_a_guard_listens(guard_socket);
    pg_server_signal_all(&guarded, SIGSTOP);
    not_proven_while_a_guard_listens(guard_socket);
    pg_server_signal_all(&guarded, SIGCONT);
    (void)snprintf(path, sizeof path, "%s/full.sock", plain.socket_dir);
    listener = full_listener(path, clients);
    not_proven_while_a_guard_listens(path);
    for (int i = 0; i < 2; i++)
        (void)close(clients[i]);
    (void)close(listener);
    assert_true(unlink(path) == 0 && symlink(path, path) == 0); /* nobody can tell what listens behind it */
    (void)not_proven(&plain, path, 6, 1500, "too many symbolic links");
    pg_server_start(&plain, true);
}

static pid_t a_backend_of(PGconn *conn)
{
    PGresult *result = PQexec(conn, "SELECT pg_backend_pid()");
    pid_t pid;

    assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
    pid = (pid_t)atoi(PQgetvalue(result, 0, 0));
    PQclear(result);
    return pid;
}

/* The order was given for orphans or an earlier postmaster. Or it has waited on a disk, and the server may have a new lease by now. */
TEST(an_outdated_order_ends_no_server)
{
    static const atomic_bool withdrawn = true;
    const struct data_dir_order orders[] = { { .action = DATA_DIR_KILL },
                                             { DATA_DIR_STOP, .pid = getpid() },
                                             { DATA_DIR_STOP, .withdrawn = &withdrawn },
                                             { DATA_DIR_END, .timeout_ms = 10000, .withdrawn = &withdrawn } };
    instance_id instance = guard_status().instance;

    for (const struct data_dir_order *order = orders; order < orders + 4; order++) {
        struct data_dir_state directory;
        struct error err = ERROR_NONE;

        assert_int_equal(data_dir_do(guarded.data_dir, order, &directory, &err),
                         order->withdrawn != NULL ? STATUS_CANCELED : STATUS_OK);
    }
    assert_int_equal(guard_status().instance, instance);
}

/* The trap: the postmaster is dead, its backend lives (here: it was stopped, so it cannot notice) and would commit when it goes on. */
TEST(orphans_are_ended_before_anything_is_proven)
{
    instance_id instance = guard_status().instance;
    struct data_dir_state directory;
    struct error err = ERROR_NONE;
    char conninfo[300];
    PGconn *conn;
    pid_t backend;

    (void)snprintf(conninfo, sizeof conninfo, "host=%s port=%u user=postgres dbname=coord", guarded.socket_dir,
                   (unsigned)guarded.port);
    conn = PQconnectdb(conninfo);
    backend = a_backend_of(conn);
    assert_int_equal(kill(backend, SIGSTOP), 0);
    pg_server_signal_wait(&guarded, SIGKILL);
    (void)usleep(300 * 1000); /* the others notice and end */
    assert_int_equal(data_dir_do(guarded.data_dir, &inspect, &directory, &err), STATUS_OK);
    assert_int_equal(directory.life, DATA_DIR_ORPHANED);
    assert_int_equal(directory.some_process, backend);
    assert_true(directory.attached_count >= 1);
    assert_stopped(proven(&guarded, guard_socket, 7, false), instance);
    assert_int_equal(data_dir_do(guarded.data_dir, &inspect, &directory, &err), STATUS_OK);
    assert_int_equal(directory.life, DATA_DIR_EMPTY);
    PQfinish(conn);
    pg_server_start(&guarded, true);
    assert_false(accepts_a_write(&guarded)); /* it came up closed */
}

/* Its guard is closed, and the next start without lease_guard would take writes. */
TEST(a_closed_server_that_is_not_sealed_is_not_proven)
{
    (void)guard_status(); /* waits for the guard's worker */
    shell("cd %s && mkdir lease_guard.seal && rm -f standby.signal",
          guarded.data_dir); /* the guard cannot write it again */
    (void)not_proven(&guarded, guard_socket, 7, 500, "has not sealed its directory");
    shell("rmdir %s/lease_guard.seal", guarded.data_dir);
    (void)proven(&guarded, guard_socket, 7, false);
}

TEST(a_server_whose_guard_closes_is_not_stopped)
{
    instance_id instance = guard_status().instance;

    assert_int_equal(proven(&guarded, guard_socket, 7, true).running, instance);
}

/* data_dir names a copy, and the real server serves the guard's socket. */
TEST(to_stop_the_server_of_another_directory_proves_nothing)
{
    struct local_fence_request request = { .epoch = 7, .stop = true, .timeout_ms = 900 };

    (void)fence(&plain, guard_socket, request, STATUS_TIMED_OUT);
    assert_true(accepts_a_write(&plain)); /* the guard has answered from another directory */
    pg_server_signal_all(&guarded, SIGSTOP);
    request.timeout_ms = 5000;
    assert_false(fence(&plain, guard_socket, request, STATUS_TIMED_OUT).result.proven);
    pg_server_signal_all(&guarded, SIGCONT);
    pg_server_signal_wait(&plain, SIGQUIT);
    shell("rm -f %s/standby.signal", plain.data_dir);
    pg_server_start(&plain, true);
}

TEST(a_frozen_server_is_stopped_when_asked)
{
    instance_id instance = guard_status().instance;

    pg_server_signal_all(&guarded, SIGSTOP);
    assert_stopped(proven(&guarded, guard_socket, 8, true), instance);
    pg_server_signal_wait(&guarded, SIGKILL);
    (void)proven(&guarded, guard_socket, 8, true);
}

TEST(a_stopped_server_without_a_guard_is_sealed)
{
    pg_server_signal_wait(&plain, SIGINT);
    assert_stopped(proven(&plain, "", 9, false), OTHER);
    pg_server_start(&plain, true);
    assert_string_equal(pg_server_sql(&plain, "SELECT pg_is_in_recovery()"), "t");
    assert_false(accepts_a_write(&plain));
}

TEST(a_running_server_without_a_guard_is_stopped_when_asked)
{
    assert_stopped(proven(&plain, "", 9, true), OTHER);
    pg_server_signal_wait(&plain, SIGKILL);
}

/* The fence has looked at an empty directory, and coordd stalls while a service manager starts the server. */
TEST(a_server_that_starts_before_the_seal_is_stopped_too)
{
    struct local_fence_request request = {
        .data_dir = plain.data_dir, .guard_socket = "", .epoch = 9, .stop = true, .timeout_ms = PATIENCE_MS
    };
    struct outcome o = { .ended = false };

    shell("rm %s/standby.signal", plain.data_dir);
    (void)local_fence_begin(&loop, &request, on_fenced, &o);
    pg_server_start(&plain, true);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_OK);
    assert_false(accepts_a_write(&plain));
    pg_server_signal_wait(&plain, SIGKILL);
}

/* The fence's thread has done its job, and the loop does not know yet. */
static void await_job(void)
{
    assert_int_equal(poll(&(struct pollfd){ .fd = uv_backend_fd(&loop), .events = POLLIN }, 1, PATIENCE_MS), 1);
}

/* The same stall. The server has lifted its seal, and waits for its pg_hba.conf, so it has not yet read whether it is a standby. Then it is killed. */
TEST(a_primary_that_starts_before_the_seal_is_sealed_only_after_its_end)
{
    struct local_fence_request request = {
        .data_dir = guarded.data_dir, .guard_socket = "", .epoch = 9, .timeout_ms = PATIENCE_MS
    };
    struct outcome o = { .ended = false };

    shell("cd %s && mv pg_hba.conf hba && mkfifo -m 644 pg_hba.conf && test -e standby.signal", guarded.data_dir);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    (void)local_fence_begin(&loop, &request, on_fenced, &o);
    await_job();
    pg_server_start(&guarded, false);
    shell("timeout 60 sh -c 'until [ -S \"$(sed -n 5p $0/postmaster.pid)\"/.s.PGSQL.%d -a ! -e $0/standby.signal ]; "
          "do sleep 0.02; done' %s 2>/dev/null",
          guarded.port, guarded.data_dir);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    await_job();
    shell("test ! -e %s/standby.signal", guarded.data_dir);
    pg_server_signal_wait(&guarded, SIGKILL);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_OK);
    shell("cd %s && test -e standby.signal && mv hba pg_hba.conf", guarded.data_dir);
}

TEST(a_missing_directory_is_an_error)
{
    struct pg_server nowhere = { .data_dir = "/tmp/test-pg-nowhere" };

    (void)not_proven(&nowhere, "", 9, 300, "/tmp/test-pg-nowhere");
}

static int create(void **state)
{
    (void)state;
    pg_server_create(&plain, "plain", "");
    pg_server_create_guarded(&guarded, "guarded", LEASE_GUARD_SO, guard_socket, sizeof guard_socket);
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);

int main(void)
{
    (void)signal(SIGPIPE, SIG_IGN); /* io/child.h */
    return test_run_all();
}
