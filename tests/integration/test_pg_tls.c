/* io/pg over an address that is no loopback one, where others may listen and answer: in a network namespace of its own, with root's rights. */
#include <arpa/inet.h>
#include <libpq-fe.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "io/pg.h"
#include "io/pki.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

#define ADDRESS "192.0.2.1"
#define PASSWORD "S3CRET-pg-pw"
#define KEY "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
#define PATIENCE_MS 20000
#define DAY_S 86400

static struct pg_server server;

struct outcome {
    bool ended;
    struct error err;
    char first[64];
};

static const char *at(const char *file)
{
    static char paths[4][200];
    static unsigned next;
    char *path = paths[next++ % 4];

    (void)snprintf(path, sizeof paths[0], "%s/%s", pg_fixture_dir(), file);
    return path;
}

static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct outcome *o = ctx;

    (void)sqlstate;
    o->err = err != NULL ? *err : ERROR_NONE;
    o->ended = true;
}

static void on_answer(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct outcome *o = ctx;

    on_connected(ctx, result->sqlstate, err);
    if (result->row_count > 0)
        (void)snprintf(o->first, sizeof o->first, "%s", result->cells[0][0]);
}

/* Connects, and asks whether this session is encrypted. */
static struct outcome encrypted(const struct pg_login *login)
{
    struct outcome o = { .ended = false };
    struct pg *pg = pg_create(&loop);
    char conninfo[PG_CONNINFO_MAX];
    bool closed = false;

    assert_int_equal(pg_conninfo_format(conninfo, sizeof conninfo, login, &o.err), STATUS_OK);
    pg_connect_begin(pg, conninfo, NULL, PATIENCE_MS, on_connected, &o);
    loop_until(&loop, &o.ended);
    if (o.err.status == STATUS_OK) {
        o.ended = false;
        pg_query_begin(pg, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", NULL, 0, PATIENCE_MS, on_answer,
                       &o);
        loop_until(&loop, &o.ended);
    }
    pg_destroy(pg, set_flag, &closed);
    loop_until(&loop, &closed);
    return o;
}

static struct pg_login login(const char *host)
{
    return (struct pg_login){ .host = host,
                              .address = ADDRESS,
                              .port = server.port,
                              .user = "coord",
                              .dbname = "postgres",
                              .authority = at("ca.crt") };
}

static void must_fail(const struct pg_login *with, const char *part)
{
    struct outcome o = encrypted(with);

    assert_int_equal(o.err.status, STATUS_INVALID); /* nothing is learned of the database */
    assert_says(o.err.text, part);
}

TEST(a_server_is_believed_by_the_name_it_is_called)
{
    static const char *const hosts[] = { ADDRESS, "db-a.example.com" };

    for (int i = 0; i < 2; i++) {
        struct pg_login with = login(hosts[i]);
        struct outcome o = encrypted(&with);

        assert_string_equal(o.err.text, "");
        assert_string_equal(o.first, "t");
    }
}

/* Over TLS libpq reads one record at a time, however much waits in the socket. */
TEST(a_backlog_of_notices_is_no_huge_message)
{
    static const char chat[] =
        "DO $$ BEGIN FOR i IN 1..50 LOOP RAISE NOTICE '%', repeat('x', 400000); END LOOP; END $$";
    const struct pg_login with = login(ADDRESS);
    struct outcome o = { .ended = false };
    struct pg *pg = pg_create(&loop);
    char conninfo[PG_CONNINFO_MAX];

    assert_int_equal(pg_conninfo_format(conninfo, sizeof conninfo, &with, &o.err), STATUS_OK);
    pg_connect_begin(pg, conninfo, NULL, PATIENCE_MS, on_connected, &o);
    loop_until(&loop, &o.ended);
    o.ended = false;
    pg_query_begin(pg, chat, NULL, 0, PATIENCE_MS, on_answer, &o);
    (void)pg_server_sql(&server, "SELECT pg_sleep(0.3)"); /* blocks this thread, so that the socket fills */
    loop_until(&loop, &o.ended);
    assert_string_equal(o.err.text, "");
    pg_destroy(pg, NULL, NULL);
}

TEST(another_name_or_authority_is_not_believed_and_told_the_way_out)
{
    struct pg_login with = login("db-b.example.com");

    must_fail(&with, "does not match host name \"db-b.example.com\"");
    with = login(ADDRESS);
    with.authority = at("other.crt");
    must_fail(&with, "certificate refused (coordctl pki server makes one): SSL error: certificate verify failed");
    with.authority = at("gone.crt");
    must_fail(&with, "restore the authority's file on this host");
}

TEST(a_certificate_of_the_account_is_not_looked_at)
{
    struct pg_login with = login(ADDRESS);

    assert_int_equal(setenv("PGSSLCERT", at("hba"), 1), 0);
    assert_string_equal(encrypted(&with).err.text, "");
    assert_int_equal(unsetenv("PGSSLCERT"), 0);
}

TEST(a_list_of_revoked_certificates_of_the_account_is_not_looked_at)
{
    struct pg_login with = login(ADDRESS);

    assert_int_equal(setenv("PGSSLCRL", at("ca.crt"), 1), 0); /* with it, libpq asks for a list that is not there */
    assert_string_equal(encrypted(&with).err.text, "");
    assert_int_equal(unsetenv("PGSSLCRL"), 0);
}

/* Listens at the server's address, on a port that it writes into `with`. */
static int listen_for(struct pg_login *with)
{
    struct sockaddr_in address = { .sin_family = AF_INET };
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(inet_pton(AF_INET, ADDRESS, &address.sin_addr), 1);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &length), 0);
    assert_int_equal(listen(listener, 4), 0);
    with->port = ntohs(address.sin_port);
    return listener;
}

PostgresPollingStatusType __real_PQconnectPoll(PGconn *conn);
PostgresPollingStatusType __wrap_PQconnectPoll(PGconn *conn);

/* So that more of a message has time to arrive between io/pg's look at it and libpq's read. */
PostgresPollingStatusType __wrap_PQconnectPoll(PGconn *conn)
{
    (void)usleep(50000);
    return __real_PQconnectPoll(conn);
}

/* Relays one connection to the server, a byte at a time. */
static void trickle(int client)
{
    struct sockaddr_in to = { AF_INET, htons(server.port), { inet_addr(ADDRESS) }, { 0 } };
    struct pollfd ends[2] = { { client, POLLIN, 0 }, { socket(AF_INET, SOCK_STREAM, 0), POLLIN, 0 } };
    bool open = connect(ends[1].fd, (struct sockaddr *)&to, sizeof to) == 0;
    char byte;

    (void)setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
    while (open && poll(ends, 2, -1) > 0) {
        unsigned from = ends[0].revents != 0 ? 0 : 1;

        open = recv(ends[from].fd, &byte, 1, 0) == 1 && send(ends[!from].fd, &byte, 1, MSG_NOSIGNAL) == 1;
        (void)usleep(20);
    }
    (void)close(client);
    (void)close(ends[1].fd);
}

TEST(a_password_that_takes_long_to_prove_is_refused)
{
    struct pg_login with = login(ADDRESS);
    int listener = listen_for(&with);
    pid_t pid = fork();

    if (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
        for (;;)
            trickle(accept(listener, NULL, NULL));
    with.user = "slow";
    with.password = PASSWORD;
    (void)pg_server_sql(&server, "CREATE ROLE slow LOGIN PASSWORD 'SCRAM-SHA-256$65537:c2FsdA==$" KEY ":" KEY "'");
    must_fail(&with, "SCRAM rounds");
    (void)pg_server_sql(&server, "ALTER ROLE slow PASSWORD '" PASSWORD "'");
    assert_string_equal(encrypted(&with).first, "t");
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    (void)close(listener);
}

/* The rest could ask for any number of rounds. */
TEST(a_login_request_that_comes_in_pieces_is_refused)
{
    static const char pieces[] = "R\0\0\0\27\0\0\0\12SCRAM-SHA-256\0\0R\0\0\0\100\0\0\0\13r=";
    struct pg_login with = login(ADDRESS);
    int listener = listen_for(&with);
    pid_t pid = fork();
    char bytes[600];

    while (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0) {
        int client = accept(listener, NULL, NULL);

        if (recv(client, bytes, sizeof bytes, 0) > 0)
            (void)send(client, pieces, sizeof pieces - 1, MSG_NOSIGNAL);
    }
    with.in_clear = true;
    must_fail(&with, "a part of a login request");
    assert_true(kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid);
    (void)close(listener);
}

TEST(tls_can_be_left_out_on_purpose)
{
    struct pg_login with = login(ADDRESS);

    with.in_clear = true;
    assert_string_equal(encrypted(&with).first, "f");
}

/* --- somebody who listens at the server's address, has no TLS, and asks for the password --- */

static void answer(int client, int told)
{
    static const unsigned char ask[] = { 'R', 0, 0, 0, 8, 0, 0, 0, 3 }; /* AuthenticationCleartextPassword */
    static const unsigned char ssl_request[] = { 0, 0, 0, 8, 4, 210, 22, 47 };
    char bytes[600];
    ssize_t length;

    while ((length = recv(client, bytes, sizeof bytes, 0)) > 0) {
        bool tls = length == 8 && memcmp(bytes, ssl_request, 8) == 0;

        if (write(told, bytes, (size_t)length) != length ||
            send(client, tls ? "N" : (const char *)ask, tls ? 1 : 9, 0) < 0)
            break;
    }
    (void)close(client);
}

/* Gives what it was told by `with`, as text. */
static void overhear(struct pg_login with, char *out, size_t capacity)
{
    int listener = listen_for(&with);
    int told[2];
    ssize_t heard;
    enum status status;
    pid_t pid;

    assert_int_equal(pipe(told), 0);
    pid = fork();
    if (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
        for (;;)
            answer(accept(listener, NULL, NULL), told[1]);
    status = encrypted(&with).err.status;
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    (void)close(told[1]);
    (void)close(listener);
    heard = read(told[0], out, capacity - 1);
    assert_true(heard >= 0);
    for (ssize_t i = 0; i < heard; i++)
        out[i] = out[i] == '\0' ? ' ' : out[i];
    out[heard] = '\0';
    (void)close(told[0]);
    assert_int_equal(status, STATUS_INVALID);
}

TEST(whoever_asks_for_the_password_in_the_clear_gets_nothing)
{
    struct pg_login with = login(ADDRESS);
    char told[2000];

    with.password = PASSWORD;
    for (int i = 0; i < 2; i++) {
        with.in_clear = i == 1;
        overhear(with, told, sizeof told);
        assert_null(strstr(told, PASSWORD));
    }
    with.password = NULL; /* libpq finds one by itself */
    assert_int_equal(setenv("PGPASSWORD", PASSWORD, 1), 0);
    overhear(with, told, sizeof told);
    assert_null(strstr(told, PASSWORD));
    assert_int_equal(unsetenv("PGPASSWORD"), 0);
}

/* --- the world --- */

static void make_certificates(void)
{
    static const char *const hosts[] = { ADDRESS, "db-a.example.com" };
    const struct passwd *user = getpwnam("postgres");
    int64_t now_s = (int64_t)time(NULL);
    struct pki_request request = { .name = "trial", .not_before_s = now_s - 60, .not_after_s = now_s + DAY_S };
    struct error err = ERROR_NONE;

    assert_int_equal(pki_make_authority(&request, at("ca.crt"), at("ca.key"), &err), STATUS_OK);
    assert_int_equal(pki_make_authority(&request, at("other.crt"), at("other.key"), &err), STATUS_OK);
    request.hosts = hosts;
    request.host_count = 2;
    request.serves = true;
    assert_int_equal(pki_issue(at("ca.crt"), at("ca.key"), &request, at("db.crt"), at("db.key"), &err), STATUS_OK);
    assert_int_equal(chown(at("db.key"), user->pw_uid, user->pw_gid), 0);
}

static int create(void **state)
{
    char settings[900];

    (void)state;
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    assert_int_equal(system("ip link set lo up && ip address add " ADDRESS "/32 dev lo"), 0);
    make_certificates();
    (void)snprintf(settings, sizeof settings,
                   "listen_addresses = '*'\nhba_file = '%s'\nssl = on\nssl_cert_file = '%s'\nssl_key_file = '%s'",
                   at("hba"), at("db.crt"), at("db.key"));
    write_text(at("hba"), "local all all trust\nhost all slow all scram-sha-256\nhost all all all trust\n");
    pg_server_create(&server, "server", settings);
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);
