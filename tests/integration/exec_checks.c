/* The part of test_exec_steps that checks steps before they are needed, and that looks at an attempt's deadline. */
#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"
#include "tests/integration/exec_rig.h"
#include "tests/integration/script_server.h"
#include "tests/test.h"

#define WITHIN_MS 60000

static void wake(void *ctx)
{
    (void)ctx; /* run_alone() looks by itself */
}

/* Runs the first step of the takeover at site-b, or its check, without a runner's limits. The attempt lives until the next call. */
static const struct attempt *run_alone(void (*begin)(struct exec *e, struct attempt *a))
{
    static struct runner runner = { .ops = { .wake = wake } };
    static struct attempt a;

    a = (struct attempt){ .step = STEP_TAKEOVER,
                          .runner = &runner,
                          .config = state_now.services[0].config,
                          .epoch = NEW_EPOCH + 1,
                          .site = SITE_B,
                          .site_name = "site-b",
                          .t0_us = clock_now_us(),
                          .deadline_ms = WITHIN_MS };
    begin(node_b->exec, &a);
    loop_until(&loop, &a.ended);
    free(a.with);
    return &a;
}

static void check_as_second_attempt(struct exec *e, struct attempt *a)
{
    a->number = 2;
    a->deadline_ms = 4000;
    exec_check(e, a);
}

void the_check_of_rfc2136_only_reads_and_finds_a_wrong_key(void **state)
{
    struct allowed_secret *key = &allowed_here.secrets[0], was = *key;
    uint8_t count = allowed_here.secret_count;
    const struct attempt *unanswered;
    char with[300], found[200];

    (void)state;
    text_set(with, sizeof with,
             "{\"zone\": \"example.test\", \"name\": \"new.example.test\", \"servers\": [\"%s\"], \"key\": \"tsig\"}",
             knot.text);
    takeover("rfc2136", with);
    allowed_here.secret_count = 1;
    *key = (struct allowed_secret){ .name = "tsig" };
    text(key->from, sizeof key->from, key_reference);
    assert_detail(&run_alone(exec_check)->result, "takes the key");
    dig(&knot, "_coord.new.example.test", "TXT", found, sizeof found);
    assert_string_equal(found, "");
    dns_server_freeze(&knot);
    unanswered = run_alone(check_as_second_attempt);
    dns_server_thaw(&knot);
    assert_detail(&unanswered->result, "no answer within 2000 ms"); /* twice the first attempt's wait */
    assert_int_equal(setenv("COORD_TEST_KEY", "hmac-sha256:other:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=", 1), 0);
    text(key->from, sizeof key->from, "env:COORD_TEST_KEY");
    assert_detail(&run_alone(exec_check)->result, "new.example.test could not be read: ");
    *key = was;
    allowed_here.secret_count = count;
}

static void check_at_a_standby_site(struct exec *e, struct attempt *a)
{
    a->settled = true;
    text(a->primary_name, sizeof a->primary_name, "site-a");
    exec_check(e, a);
}

/* The login lists two servers, which may be the same. */
static const struct step_result *check_login(const struct pg_server *first, const struct pg_server *second)
{
    char login[600];

    text_set(login, sizeof login, "host=%s,%s port=%u,%u user=postgres dbname=coord", first->socket_dir,
             second->socket_dir, (unsigned)first->port, (unsigned)second->port);
    assert_int_equal(setenv("COORD_TEST_LOGIN", login, 1), 0);
    return &run_alone(check_at_a_standby_site)->result;
}

void the_check_of_sql_finds_a_login_that_leads_to_the_primary(void **state)
{
    (void)state;
    allowed_here.secrets[0] = (struct allowed_secret){ .name = "login", .from = "env:COORD_TEST_LOGIN" };
    allowed_here.secret_count = 1;
    takeover("sql", "{\"login\": \"login\", \"statement\": \"SELECT 1\"}");
    assert_true(check_login(&standby, &standby)->ok);
    assert_true(check_login(&primary, &standby)->ok);
    assert_detail(check_login(&primary, &primary), "expected a standby, found a primary");
}

/* The probes ask only the primary's. */
void the_check_of_http_finds_a_health_page_without_an_address(void **state)
{
    static struct script_server stand_in;
    char *url = state_now.services[0].config.sites[SITE_B].health_url;
    bool nameless, malformed, stood_in;

    (void)state;
    takeover("http", "{}");
    text(url, URL_MAX_BYTES, "http://nowhere.onion/health"); /* no resolver is asked for it (RFC 7686) */
    nameless = run_alone(exec_check)->result.ok;
    text(url, URL_MAX_BYTES, "http://127.0.0.1:80800/health");
    malformed = run_alone(exec_check)->result.ok;
    script_server_start(&stand_in, &loop, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
    text_set(url, URL_MAX_BYTES, "https://127.0.0.1:%u/health", (unsigned)stand_in.port);
    stood_in = run_alone(exec_check)->result.ok;
    url[0] = '\0';
    script_server_stop(&stand_in);
    assert_false(nameless);
    assert_false(malformed);
    assert_true(stood_in);
}

void an_attempt_whose_failure_counts_gets_all_its_time(void **state)
{
    struct takeover_step *step = &state_now.services[0].config.takeover[0];

    (void)state;
    takeover("http", "{}");
    assert_int_equal(run_alone(exec_begin)->deadline_ms, 10000);
    step->on_failure = ON_FAILURE_CONTINUE;
    assert_int_equal(run_alone(exec_begin)->deadline_ms, WITHIN_MS);
    step->on_failure = ON_FAILURE_RETRY;
}

static struct exec *unsupervised;

static void check_without_a_supervisor(struct exec *e, struct attempt *a)
{
    (void)e;
    exec_check(unsupervised, a);
}

void the_check_of_run_blames_the_program_only_if_it_was_looked_at(void **state)
{
    (void)state;
    allowed_here.programs[0] = (struct allowed_program){ .name = "folder", .word_count = 1, .run = { "/usr" } };
    allowed_here.program_count = 1;
    takeover("run", "{\"program\": \"folder\"}");
    assert_detail(&run_alone(exec_check)->result, "program folder cannot be executed");
    unsupervised = exec_create(
        &(struct step_env){ .loop = &loop, .child = { .supervise_path = "/nowhere" }, .allowed = &allowed_here });
    assert_detail(&run_alone(check_without_a_supervisor)->result, "the supervisor /nowhere cannot be run");
    exec_destroy(unsupervised);
}

static void count_warnings(void *ctx, enum log_level level, const char *line)
{
    *(unsigned *)ctx += level == LOG_LEVEL_WARNING && strstr(line, "event=program_may_live_on") != NULL;
}

void a_program_that_may_outlive_its_attempt_is_logged(void **state)
{
    static unsigned count;

    (void)state;
    allowed_here.programs[0] =
        (struct allowed_program){ .name = "orphan", .word_count = 3, .run = { "/bin/sh", "-c", "kill -KILL $PPID" } };
    allowed_here.program_count = 1;
    takeover("run", "{\"program\": \"orphan\"}");
    log_set_sink(count_warnings, &count);
    log_set_level(LOG_LEVEL_WARNING);
    must_fail(node_b, STEP_TAKEOVER, SITE_B, "descendants of it may be alive");
    log_set_level(LOG_LEVEL_ERROR);
    log_set_sink(NULL, NULL);
    assert_int_equal(count, 1);
}

void the_check_of_a_host_looks_anew(void **state)
{
    static const char *const finds_nobody[] = { "sh", "-c", "exit 75", NULL };

    (void)state;
    stale_asks = 3;
    assert_detail(must_succeed(node_a, STEP_CHECK_HOST, SITE_A), "is in order, and");
    stale_asks = UINT32_MAX;
    assert_detail(must_succeed(node_a, STEP_CHECK_HOST, SITE_A), "is in order by its earlier checks");
    stale_asks = 0;
    trial_argv = finds_nobody;
    must_fail(node_a, STEP_CHECK_HOST, SITE_A, "could not follow the new primary: that server does not answer");
    trial_argv = NULL;
}
