/* The steps of a failover in their order, on a real streaming pair with lease_guard, a real Knot and a real command. */
#include <inttypes.h>
#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "action/action.h"
#include "base/text.h"
#include "io/json.h"
#include "tests/integration/exec_rig.h"
#include "tests/integration/script_server.h"
#include "tests/test.h"

static struct script_server health;

/* --- the failover, in order: each test goes on where the one before it ended -------------------------------------------------------- */

static void sever_reports_the_frozen_position_and_its_gap(void **state)
{
    const struct step_result *r;
    char expected[120];

    (void)state;
    assert_true(write_is_acknowledged(&primary, "CREATE TABLE t AS SELECT generate_series(1, 100) AS i"));
    r = must_succeed(node_b, STEP_SEVER, SITE_B);
    assert_true(r->position.known);
    assert_false(r->position.gap_known);
    assert_int_equal(r->position.timeline, 1);
    assert_in_range(r->position.replayed_lsn, 1, r->position.lsn);
    assert_string_equal(pg_server_sql(&standby, "SELECT count(*) FROM pg_stat_wal_receiver"), "0");

    primary_lsn = r->position.lsn + 4096;
    r = must_succeed(node_b, STEP_SEVER, SITE_B); /* once more: nothing changes */
    assert_true(r->position.gap_known);
    assert_int_equal(r->position.gap_bytes, 4096);
    (void)snprintf(expected, sizeof expected,
                   "severed at %" PRIX32 "/%" PRIX32 " timeline 1, at least 4096 bytes behind the primary",
                   (uint32_t)(r->position.lsn >> 32), (uint32_t)r->position.lsn);
    assert_string_equal(r->detail, expected);
    primary_lsn = 1; /* ahead of what was last seen: lacks nothing */
    r = must_succeed(node_b, STEP_SEVER, SITE_B);
    assert_int_equal(r->position.gap_bytes, 0);
    assert_null(strstr(r->detail, "bytes"));
}

static void reconnect_lets_it_stream_again(void **state)
{
    (void)state;
    assert_detail(must_succeed(node_b, STEP_RECONNECT, SITE_B), "the WAL receiver may run again");
    pg_server_await(&standby, "SELECT status FROM pg_stat_wal_receiver", "streaming");
    (void)must_succeed(node_b, STEP_SEVER, SITE_B);
}

#define SQL(statement) "{\"login\": \"login\", \"statement\": \"" statement "\"}"
#define EXPECT(what, statement) "{\"login\": \"login\", \"expect\": \"" what "\", \"statement\": \"" statement "\"}"

/* `login` is what the file of that secret holds. */
static void sql_step(const char *login, const char *with, bool works, const char *part)
{
    assert_int_equal(setenv("COORD_TEST_LOGIN", login, 1), 0);
    allowed_here.secrets[0] = (struct allowed_secret){ .name = "login", .from = "env:COORD_TEST_LOGIN" };
    allowed_here.secret_count = 1;
    takeover("sql", with);
    if (works)
        assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), part);
    else
        must_fail(node_b, STEP_TAKEOVER, SITE_B, part);
}

static const char *login_at(const struct pg_server *server)
{
    static char login[300];

    (void)snprintf(login, sizeof login, "host=%s port=%u user=postgres dbname=coord", server->socket_dir,
                   (unsigned)server->port);
    return login;
}

static void sql_waits_for_a_primary(void **state)
{
    (void)state;
    sql_step(login_at(&standby), SQL("SELECT 1"), false, "server is in hot standby mode");
}

static void fence_lists_what_is_proven(void **state)
{
    struct lease *lease = &state_now.services[0].lease;
    const struct step_result *r;
    char expected[100];

    (void)state;
    lease->instances[lease->instance_count++] = 0x1234; /* an earlier life of the server */
    r = must_succeed(node_a, STEP_FENCE, SITE_A);
    (void)snprintf(expected, sizeof expected,
                   "epoch 4: guard of instance %016" PRIx64 " closed, instance 0000000000001234 stopped",
                   lease->instances[0]);
    assert_string_equal(r->detail, expected);
    assert_int_equal(r->instance_count, 2);
    assert_int_equal(r->instances[0], lease->instances[0]);
    assert_int_equal(r->instances[1], 0x1234);
    assert_false(write_is_acknowledged(&primary, "INSERT INTO t VALUES (2)"));
    assert_string_equal(pg_server_sql(&primary, "SELECT count(*) FROM t"), "101"); /* it still serves reads */
}

static void a_promotion_that_does_not_stand_is_not_begun(void **state)
{
    (void)state;
    promote_in_state();
    state_now.services[0].primary = SITE_A;
    must_fail(node_b, STEP_PROMOTE, SITE_B,
              "not promoted at site-b in epoch 5: the site is not primary in this epoch any more");
    state_now.services[0].primary = SITE_B;
    bypass_guard(guard_b, true, NEW_EPOCH);
    must_fail(node_b, STEP_PROMOTE, SITE_B,
              "lease_guard is bypassed at site site-b: promotion would accept writes without a lease");
    bypass_guard(guard_b, false, NEW_EPOCH);
    state_now.services[0].mark.target_lsn = UINT64_C(0x500000010); /* so this server is an older copy */
    must_fail(node_b, STEP_PROMOTE, SITE_B, "and must reach 5/10 again");
    state_now.services[0].mark.target_lsn = 0;
    assert_string_equal(pg_server_sql(&standby, "SELECT pg_is_in_recovery()"), "t");
}

static void a_service_without_a_server_here_is_a_failure_that_names_the_file(void **state)
{
    struct local_server other = local_b;
    struct rig_node *e;

    (void)state;
    strcpy(other.service, "other");
    e = make_node(NODE_B, &other, 0);
    must_fail(e, STEP_SEVER, SITE_B, "the file of node b1 names no PostgreSQL server of service app");
    close_node(e);
}

static void a_site_without_guard_is_not_promoted(void **state)
{
    struct local_server bare = local_b;
    struct rig_node *e;

    (void)state;
    strcpy(bare.guard_socket, "");
    e = make_node(NODE_B, &bare, 0);
    must_fail(e, STEP_PROMOTE, SITE_B, "site site-b has no lease_guard");
    close_node(e);
    strcpy(bare.guard_socket, "/nowhere/lease_guard.sock");
    e = make_node(NODE_B, &bare, 0);
    must_fail(e, STEP_PROMOTE, SITE_B, "lease_guard of site-b does not say that it is enforcing");
    close_node(e);
    strcpy(bare.guard_socket, local_a.guard_socket); /* as when a clone has taken the socket over */
    e = make_node(NODE_B, &bare, 0);
    must_fail(e, STEP_PROMOTE, SITE_B, "is not lease_guard of the server in ");
    close_node(e);
    assert_string_equal(pg_server_sql(&standby, "SELECT pg_is_in_recovery()"), "t");
}

static void promote_makes_a_primary_that_still_refuses_writes(void **state)
{
    (void)state;
    assert_detail(must_succeed(node_b, STEP_PROMOTE, SITE_B), "ms: timeline 2 at 0/");
    assert_string_equal(pg_server_sql(&standby, "SELECT pg_is_in_recovery()"), "f");
    assert_false(write_is_acknowledged(&standby, "INSERT INTO t VALUES (3)"));
    assert_detail(must_succeed(node_b, STEP_PROMOTE, SITE_B), "already primary on timeline 2");
}

/* With equal numbers pg_rewind finds nothing to do, and the old server streams although it holds other writes. */
static void a_second_promotion_from_the_same_position_makes_another_timeline(void **state)
{
    static struct pg_server other;
    struct local_server local;
    char guard[200], source[300];
    const char *rewind[] = { "pg_rewind", "--dry-run", "-D", other.data_dir, "--source-server", source, NULL };
    struct rig_node *e;

    (void)state;
    pg_server_create_standby(&other, "c", &primary);
    (void)snprintf(guard, sizeof guard, "%s/pg_stat_tmp/lease_guard.sock", other.data_dir);
    describe_server(&local, &other, guard);
    e = make_node(NODE_B, &local, 0);
    state_now.services[0].mark.newest_timeline = 1;
    must_fail(e, STEP_PROMOTE, SITE_B, "the server at site-b was promoted to timeline 1 already");
    state_now.services[0].mark.newest_timeline = 3;
    assert_detail(must_succeed(e, STEP_PROMOTE, SITE_B), "ms: timeline 3 at 0/");
    close_node(e);
    pg_server_signal_wait(&other, SIGINT);
    (void)snprintf(source, sizeof source, "host=%s port=%u user=postgres dbname=coord", standby.socket_dir,
                   (unsigned)standby.port);
    (void)pg_fixture_run(rewind); /* a copy this young lacks the WAL that a real one begins at */
    assert_true(pg_fixture_said("servers diverged at WAL location"));
}

static void checkpoint_makes_the_new_timeline_durable(void **state)
{
    (void)state;
    assert_detail(must_succeed(node_b, STEP_CHECKPOINT, SITE_B), "checkpoint at site-b in ");
    assert_string_equal(pg_server_sql(&standby, "SELECT timeline_id FROM pg_control_checkpoint()"), "2");
}

static void open_later(uv_timer_t *timer)
{
    *(bool *)timer->data = true;
    uv_close((uv_handle_t *)timer, NULL);
}

static void canary_waits_for_the_guard_and_then_writes(void **state)
{
    uv_timer_t timer;
    bool due = false;

    (void)state;
    must_fail(node_b_hasty, STEP_CANARY, SITE_B, "not within 300 ms; it waited for lease_guard of site-b to be opened");
    operation()->runs[0].state = RUN_ASSIGNED;
    operation()->runs[0].attempt = 900;
    submitted = false;
    follow(node_b);
    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    timer.data = &due;
    assert_int_equal(uv_timer_start(&timer, open_later, 200, 0), 0);
    while (!due)
        turn(node_b);
    assert_false(submitted);
    assert_int_equal(open_guard(guard_b, NEW_EPOCH) != 0, 1);
    while (!submitted)
        turn(node_b);
    assert_true(last.result.ok);
    print_message("canary: %s\n", last.result.detail);
    assert_detail(&last.result, "under epoch 5");
    follow(node_b);
    assert_string_equal(pg_server_sql(&standby, "SELECT node || ' ' || epoch FROM coord.canary"), "2 5");
    assert_true(write_is_acknowledged(&standby, "INSERT INTO t VALUES (4)"));
}

static void an_action_that_this_coordd_does_not_know_is_a_step_that_fails(void **state)
{
    (void)state;
    takeover("levitate", "");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "knows no action 'levitate': install a newer coordd there");
    takeover("run", "{\"programme\": \"x\"}");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "programme");
    takeover("http", "{\"method\": 99999}"); /* no file can say that; a node's key can */
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "key 'method': expected one of GET");
}

/* Types what status says, with a key file that has a comment and lacks the last line end. */
static void do_by_hand(void)
{
    const struct service_config *config = &state_now.services[0].config;
    char said[600], typed[700];
    const char *file;

    action_by_hand(config, &config->takeover[0], SITE_B, "site-b", said, sizeof said);
    file = strstr(said, "KEYFILE");
    assert_non_null(file);
    text_set(typed, sizeof typed, "printf '# rotated: May\\n%%s' \"$(cat %s)\" | %.*s-%s",
             key_reference + strlen("file:"), (int)(file - said), said, file + strlen("KEYFILE"));
    assert_int_equal(system(typed), 0); /* NOLINT(cert-env33-c): a person has a shell */
}

static void rfc2136_points_a_name_at_the_new_site(void **state)
{
    struct site_config *site = &state_now.services[0].config.sites[SITE_B];
    struct allowed_secret *key = &allowed_here.secrets[0];
    char with[300], found[200];

    (void)state;
    (void)snprintf(
        with, sizeof with,
        "{\"zone\": \"example.test\", \"name\": \"app.example.test\", \"ttl\": 1, \"servers\": [\"%s\"], \"key\": "
        "\"tsig\"}",
        knot.text);
    takeover("rfc2136", with);
    must_fail(node_b, STEP_TAKEOVER, SITE_B,
              "this host lists no secret tsig: add - { name: tsig, from: \"file:/PATH\" } under secrets: in "
              "/etc/coord/node.yaml, and restart coordd");
    allowed_here.secret_count = 1;
    text(key->name, sizeof key->name, "tsig");
    text(key->from, sizeof key->from, "file:/nowhere/tsig.key");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "/nowhere/tsig.key");
    do_by_hand();
    dig(&knot, "app.example.test", "A", found, sizeof found);
    assert_string_equal(found, "127.10.2.1");
    assert_true(nsupdate(&knot, "update delete app.example.test A"));
    text(key->from, sizeof key->from, key_reference);
    (void)snprintf(found, sizeof found, "app.example.test is 127.10.2.1 at %s, epoch 5, ttl 1", knot.text);
    assert_string_equal(must_succeed(node_b, STEP_TAKEOVER, SITE_B)->detail, found);
    dig(&knot, "app.example.test", "A", found, sizeof found);
    assert_string_equal(found, "127.10.2.1");
    text(key->from, sizeof key->from, "env:COORD_TEST_TSIG_KEY");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "env:COORD_TEST_TSIG_KEY: not in coordd's environment");
    assert_int_equal(setenv("COORD_TEST_TSIG_KEY", "hmac-sha256:" DNS_KEY_NAME ":" DNS_KEY_SECRET, 1), 0);
    assert_true(must_succeed(node_b, STEP_TAKEOVER, SITE_B)->ok);
    text(site->publish_address, sizeof site->publish_address, "");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "site-b has no `address` in the services file");
    text(site->publish_address, sizeof site->publish_address, "127.10.2.1");
}

static void run_starts_the_program_that_this_host_lists(void **state)
{
    static const struct allowed_program listed[] = {
        { .name = "good",
          .word_count = 3,
          .run = { "/bin/sh", "-c", "test \"$COORD_EPOCH $COORD_SITE $COORD_OPERATION\" = '5 site-b 70'" } },
        { .name = "bad", .word_count = 3, .run = { "/bin/sh", "-c", "echo no room >&2; exit 3" } },
        { .name = "hanging", .word_count = 2, .run = { "/bin/sleep", "60" } },
    };

    (void)state;
    memcpy(allowed_here.programs, listed, sizeof listed);
    allowed_here.program_count = sizeof listed / sizeof listed[0];
    takeover("run", "{\"program\": \"good\"}");
    assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), "good ended well after ");
    takeover("run", "{\"program\": \"bad\"}");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "/bin/sh: exit code 3; to see its output");
    takeover("run", "{\"program\": \"hanging\"}");
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "sleep");
    takeover("run", "{\"program\": \"other\"}");
    must_fail(node_b, STEP_TAKEOVER, SITE_B,
              "this host lists no program other: add - { name: other, run: [ \"/PATH\" ] } under programs: in "
              "/etc/coord/node.yaml, and restart coordd");
}

static void sql_runs_a_statement_at_the_new_primary_and_compares_its_answer(void **state)
{
    const char *login = login_at(&standby);

    (void)state;
    assert_true(write_is_acknowledged(&standby, "CREATE TABLE moved (operation text PRIMARY KEY, said text)"));
    for (int i = 0; i < 2; i++)
        sql_step(login,
                 SQL("INSERT INTO public.moved SELECT current_setting('coord.operation'), concat_ws(' ', "
                     "current_setting('coord.epoch'), current_setting('coord.service'), current_setting('coord.site')) "
                     "ON CONFLICT DO NOTHING"),
                 true, "done after ");
    assert_string_equal(pg_server_sql(&standby, "SELECT operation || ' ' || said FROM moved"), "70 5 app site-b");
    sql_step(login, EXPECT("1", "SELECT count(*) FROM public.moved"), true, "1 as expected, done after ");
    sql_step(login, EXPECT("UTF8", "SHOW client_encoding"), true, "as expected");    /* as the services file is */
    sql_step(login, EXPECT("1", "SELECT count(*) FROM moved"), true, "as expected"); /* triggers need the usual path */
    sql_step(login, EXPECT("2", "SELECT count(*) FROM public.moved"), false, "expected 2, found 1");
    sql_step(login, EXPECT("2", "SELECT said FROM public.moved WHERE false"), false, "expected 2, found no row");
    sql_step(login, EXPECT("2", "SELECT null"), false, "expected 2, found null");
    sql_step(login, SQL("SELECT * FROM gone"), false, "relation \"gone\" does not exist");
    sql_step(login, SQL("INSERT INTO moved VALUES ('70', '')"), false, "\"moved_pkey\" [23505]"); /* not the row */
    /* The statement is the user's, and keeps the limits that the user has set. */
    assert_true(write_is_acknowledged(&standby, "ALTER ROLE ALL SET statement_timeout = '1h'"));
    sql_step(login, EXPECT("1h", "SHOW statement_timeout"), true, "1h as expected");
    assert_true(write_is_acknowledged(&standby, "ALTER ROLE ALL RESET statement_timeout"));
}

/* Else each attempt would leave one more session behind, and all would commit when the lock is free. */
static void sql_ends_at_the_server_when_its_attempt_ends(void **state)
{
    (void)state;
    sql_step(login_at(&standby), SQL("SELECT 1"), true, "done after ");
    takeover("sql", SQL("SELECT pg_sleep(600)"));
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "");
    pg_server_await(&standby, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "0");
}

static void sql_says_nothing_of_a_secret_that_is_no_login(void **state)
{
    (void)state;
    sql_step("hmac-sha256:coord:c2VjcmV0LXNlY3JldA==", SQL("SELECT 1"), false,
             "secret login: expected one line like host=/run/postgresql dbname=app user=NAME password=...");
    assert_null(strstr(last.result.detail, "c2VjcmV0"));
    sql_step("host=/tmp user= password=c2VjcmV0", SQL("SELECT 1"), false, "secret login: expected one line");
    allowed_here.secret_count = 0;
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "this host lists no secret login: add - { name: login, from: ");
}

#define THREE_WORKLOADS "{\"cluster\": \"dr\", \"workloads\": [\"deployment/a\", \"deployment/b\", \"statefulset/c\"]}"

static void kubernetes_is_a_cluster_that_this_host_lists(void **state)
{
    static const char dr[] = "{\"name\": \"dr\", \"kubectl\": \"/bin/true\", \"config\": \"/etc/dr\"}";
    struct json_t *cluster = json_read(dr, strlen(dr), NULL);
    struct allowed_list *list = &allowed_here.lists[0];

    (void)state;
    takeover("kubernetes", THREE_WORKLOADS);
    must_fail(node_b, STEP_TAKEOVER, SITE_B,
              "this host lists no Kubernetes cluster dr: add - { name: dr, config: /PATH/TO/KUBECONFIG } under "
              "kubernetes: in /etc");
    *list = (struct allowed_list){ .record = action_named("kubernetes")->listed, .count = 1 };
    assert_int_equal(json_to_record(cluster, list->record, list->items[0], NULL), STATUS_OK);
    json_free(cluster);
    assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), "3 workloads ready after ");
    takeover("kubernetes", "{\"cluster\": \"dr\", \"apply\": \"production\"}");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "this host lists no manifests for the Kubernetes cluster dr: make it - {");
    takeover("kubernetes",
             "{\"cluster\": \"dr\", \"apply\": \"../production\"}"); /* no file can say that; a node's key can */
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "key 'apply': expected a path inside of `manifests`");
}

static void health_answers(const char *answer)
{
    struct site_config *site = &state_now.services[0].config.sites[SITE_B];

    script_server_start(&health, &loop, answer);
    (void)snprintf(site->health_url, sizeof site->health_url, "http://127.0.0.1:%u/health", (unsigned)health.port);
}

static void http_waits_for_the_health_page_of_the_new_site(void **state)
{
    (void)state;
    takeover("http", "");
    assert_string_equal(must_succeed(node_b, STEP_TAKEOVER, SITE_B)->detail, "site-b has no health page configured");
    health_answers("HTTP/1.1 503 Starting\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "which answers 503");
    script_server_stop(&health);
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "it waited for 2xx from http://127.0.0.1:");
    health_answers("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
    assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), "204 from http://127.0.0.1:");
    takeover("http", "{\"status\": \"200\"}");
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "it waited for 200 from http://127.0.0.1:");
    script_server_stop(&health);
}

static void http_with_once_does_not_repeat_a_get(void **state)
{
    struct takeover_step *step = &state_now.services[0].config.takeover[0];

    (void)state;
    takeover("http", "{\"faster_than\": \"9s\"}");
    step->once = true;
    health_answers("HTTP/1.1 503 Starting\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "which answers 503");
    step->once = false;
    assert_int_equal(health.connection_count, 1);
    script_server_stop(&health);
}

static void http_sends_what_is_said_and_waits_for_the_text(void **state)
{
    char with[300];

    (void)state;
    health_answers("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nready");
    (void)snprintf(with, sizeof with,
                   "{\"url\": \"http://127.0.0.1:%u/moved\", \"method\": \"PUT\", \"body\": \" [2]\", "
                   "\"contains\": \"starting\"}",
                   (unsigned)health.port);
    takeover("http", with);
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "it waited for 'starting' in what http://127.0.0.1:");
    assert_non_null(strstr(health.received, "PUT /moved HTTP/1.1\r\n"));
    assert_non_null(strstr(health.received, "Content-Type: application/json\r\n"));
    assert_non_null(strstr(health.received, "\r\n\r\n [2]"));
    memcpy(strstr(state_now.services[0].config.takeover[0].with, "starting"), "ready\"}", sizeof "ready\"}");
    assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), "200 from http://127.0.0.1:");
    text_set(with, sizeof with, "{\"url\": \"http://127.0.0.1:%u/\", \"method\": \"PATCH\"}", (unsigned)health.port);
    takeover("http", with);
    (void)must_succeed(node_b, STEP_TAKEOVER, SITE_B);
    assert_non_null(strstr(health.received, "Content-Length: 0\r\n"));
    script_server_stop(&health);
}

static void http_asks_the_new_site_itself_and_bounds_the_answer(void **state)
{
    struct site_config *site = &state_now.services[0].config.sites[SITE_B];
    char with[200];

    (void)state;
    health_answers("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    text(site->publish_address, sizeof site->publish_address, "127.0.0.1");
    (void)snprintf(with, sizeof with, "{\"url\": \"http://app.invalid:%u/\", \"at_site\": true}",
                   (unsigned)health.port);
    takeover("http", with);
    assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), "200 from http://app.invalid:");
    text(site->publish_address, sizeof site->publish_address, "127.10.2.1");
    script_server_stop(&health);
    health_answers(NULL);
    takeover("http", "{\"faster_than\": \"20ms\"}");
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, ": no complete answer within");
    script_server_stop(&health);
}

/* The old server is started again by hand: its guard begins closed. */
static void fence_of_a_stopped_server_proves_it_stopped(void **state)
{
    struct lease *lease = &state_now.services[0].lease;
    struct lease was = *lease;

    (void)state;
    pg_server_signal_wait(&primary, SIGQUIT);
    lease->epoch = OLD_EPOCH;
    lease->instance_count = 1;
    lease->instances[0] = 0x77;
    assert_string_equal(must_succeed(node_a, STEP_FENCE, SITE_A)->detail, "epoch 4: instance 0000000000000077 stopped");
    pg_server_start(&primary, true);
    assert_false(write_is_acknowledged(&primary, "INSERT INTO t VALUES (5)"));
    assert_int_equal(must_succeed(node_a, STEP_FENCE, SITE_A)->position.lsn, /* not the WAL since its start */
                     strtoull(pg_server_sql(&primary, "SHOW lease_guard.held"), NULL, 10));
    *lease = was;
}

/* Superseded at any turn of the loop: the step lets go of everything, soon, and nothing is submitted. */
static void cancel_at_any_time(enum step step)
{
    static const unsigned turns[] = { 0, 1, 2, 3, 5, 8, 13, 21 };
    struct rig_node *e = step == STEP_FENCE ? node_a : node_b;

    for (unsigned i = 0; i < sizeof turns / sizeof turns[0]; i++) {
        struct operation *op = operation();

        op->run_count = 1;
        op->runs[0] = (struct step_run){ .step = step,
                                         .site = step == STEP_FENCE ? SITE_A : SITE_B,
                                         .state = RUN_ASSIGNED,
                                         .attempt = 1000 + i,
                                         .node = step == STEP_FENCE ? NODE_A : NODE_B,
                                         .epoch = NEW_EPOCH };
        follow(e);
        assert_int_equal(e->runner.count, 1);
        for (unsigned k = 0; k < turns[i] && !submitted; k++)
            turn(e);
        op->runs[0].state = RUN_SKIPPED;
        follow(e);
        while (e->runner.count > 0)
            turn(e);
        submitted = false;
    }
}

static void wait_lets_its_time_pass(void **state)
{
    (void)state;
    takeover("wait", "{\"for\": 10}");
    assert_detail(must_succeed(node_b, STEP_TAKEOVER, SITE_B), "waited for ");
    takeover("wait", "{\"for\": 600000}");
    must_fail(node_b_hasty, STEP_TAKEOVER, SITE_B, "it waited for 10 min to pass");
}

static void every_step_can_be_cancelled_at_any_time(void **state)
{
    (void)state;
    submitted = false;
    takeover("run", "{\"program\": \"hanging\"}");
    for (unsigned step = 0; step < STEP_COUNT; step++)
        cancel_at_any_time((enum step)step);
    allowed_here.secret_count = 1;
    takeover("sql", SQL("SELECT pg_sleep(60)"));
    cancel_at_any_time(STEP_TAKEOVER);
    takeover("wait", "{\"for\": 50}");
    cancel_at_any_time(STEP_TAKEOVER);
    takeover("kubernetes", THREE_WORKLOADS); /* also between two commands */
    cancel_at_any_time(STEP_TAKEOVER);
    health_answers(NULL);
    assert_int_equal(setenv("COORD_TEST_LOGIN", state_now.services[0].config.sites[SITE_B].health_url, 1), 0);
    takeover("notify", "{\"to\": \"login\", \"text\": \"x\"}");
    cancel_at_any_time(STEP_TAKEOVER);
    takeover("http", "{}"); /* while the page is silent */
    cancel_at_any_time(STEP_CHECK_SITE);
    cancel_at_any_time(STEP_TAKEOVER);
    script_server_stop(&health);
    cancel_at_any_time(STEP_TAKEOVER); /* and in the pause after a refused connection */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_target_receives_what_the_old_primary_wrote),
        cmocka_unit_test(nothing_is_done_at_another_server_than_the_one_in_data_dir),
        cmocka_unit_test(sever_reports_the_frozen_position_and_its_gap),
        cmocka_unit_test(reconnect_lets_it_stream_again),
        cmocka_unit_test(sql_waits_for_a_primary),
        cmocka_unit_test(the_check_of_sql_finds_a_login_that_leads_to_the_primary),
        cmocka_unit_test(a_switchover_waits_for_commits_that_were_not_written_yet),
        cmocka_unit_test(a_switchover_whose_checkpoint_hangs_leaves_the_server_running),
        cmocka_unit_test(fence_lists_what_is_proven),
        cmocka_unit_test(a_promotion_that_does_not_stand_is_not_begun),
        cmocka_unit_test(a_service_without_a_server_here_is_a_failure_that_names_the_file),
        cmocka_unit_test(a_site_without_guard_is_not_promoted),
        cmocka_unit_test(promote_makes_a_primary_that_still_refuses_writes),
        cmocka_unit_test(a_second_promotion_from_the_same_position_makes_another_timeline),
        cmocka_unit_test(checkpoint_makes_the_new_timeline_durable),
        cmocka_unit_test(canary_waits_for_the_guard_and_then_writes),
        cmocka_unit_test(an_action_that_this_coordd_does_not_know_is_a_step_that_fails),
        cmocka_unit_test(rfc2136_points_a_name_at_the_new_site),
        cmocka_unit_test(run_starts_the_program_that_this_host_lists),
        cmocka_unit_test(a_machine_is_off_when_its_fence_agent_reads_that_back),
        cmocka_unit_test(only_the_holders_own_machine_is_a_proof),
        cmocka_unit_test(sql_runs_a_statement_at_the_new_primary_and_compares_its_answer),
        cmocka_unit_test(sql_ends_at_the_server_when_its_attempt_ends),
        cmocka_unit_test(sql_says_nothing_of_a_secret_that_is_no_login),
        cmocka_unit_test(kubernetes_is_a_cluster_that_this_host_lists),
        cmocka_unit_test(the_check_of_rfc2136_only_reads_and_finds_a_wrong_key),
        cmocka_unit_test(the_check_of_http_finds_a_health_page_without_an_address),
        cmocka_unit_test(an_attempt_whose_failure_counts_gets_all_its_time),
        cmocka_unit_test(the_check_of_run_blames_the_program_only_if_it_was_looked_at),
        cmocka_unit_test(a_program_that_may_outlive_its_attempt_is_logged),
        cmocka_unit_test(the_check_of_a_host_looks_anew),
        cmocka_unit_test(http_waits_for_the_health_page_of_the_new_site),
        cmocka_unit_test(http_with_once_does_not_repeat_a_get),
        cmocka_unit_test(http_sends_what_is_said_and_waits_for_the_text),
        cmocka_unit_test(http_asks_the_new_site_itself_and_bounds_the_answer),
        cmocka_unit_test(fence_of_a_stopped_server_proves_it_stopped),
        cmocka_unit_test(wait_lets_its_time_pass),
        cmocka_unit_test(every_step_can_be_cancelled_at_any_time),
    };

    return cmocka_run_group_tests(tests, exec_rig_open, exec_rig_close);
}
