#include "tests/integration/exec_rig.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/bytes.h"
#include "core/switchover.h"
#include "fencing/guard_client.h"
#include "io/clock.h"
#include "io/http_client.h"
#include "io/log.h"
#include "tests/test.h"

#define CLOSE_MS 60000 /* an attempt in which a test has crashed never ends */
#define HOLD_MS 60000

struct pg_server primary, standby;
struct dns_server knot;
struct rig_node *node_a, *node_b, *node_b_hasty;
struct state state_now;
struct local_server local_b;
struct allowed allowed_here = { .file = "/etc/coord/node.yaml" };
char guard_b[200], key_reference[220];
uint64_t primary_lsn;
struct command_step_result last;
bool submitted;
const char *const *trial_argv;
unsigned stale_asks;

static struct resolver *resolver;
static struct http_client *http;
struct local_server local_a;
static char guard_a[200], key_path[200];

static void submit(void *ctx, const struct command *command, submitted_cb done, void *done_ctx)
{
    static const struct outcome accepted = { .status = STATUS_OK };
    struct operation *op = &state_now.services[0].operation;

    (void)ctx;
    if (command->kind == COMMAND_STEP_RESULT) { /* a slow step submits its output, too */
        last = command->step_result;
        op->runs[last.run].state = last.result.ok ? RUN_DONE : RUN_PENDING;
        submitted = true;
    }
    done(done_ctx, STATUS_OK, &accepted);
}

static const char *rejoin_flaw(void *ctx, service_id service)
{
    (void)ctx;
    (void)service;
    return "";
}

static struct child *rejoin_trial(void *ctx, struct attempt *a, const struct site_config *site, child_cb done)
{
    const struct child_request request = { .argv = trial_argv, .t0_us = a->t0_us, .deadline_ms = 3600000 };

    (void)ctx;
    assert_int_equal(site->site, SITE_B);
    return trial_argv != NULL ? child_begin(a->env->loop, &a->env->child, &request, done, a) : NULL;
}

static void host_finding(void *ctx, const char *service, char *out, size_t capacity_bytes)
{
    (void)ctx;
    (void)service;
    text(out, capacity_bytes, "");
}

static bool checks_are_repeated(void *ctx, service_id service, int64_t since_us)
{
    (void)ctx, (void)service, (void)since_us;
    return stale_asks == 0 || --stale_asks == 0;
}

static uint64_t guard_lsn(void *ctx, service_id service)
{
    (void)ctx, (void)service;
    return 0; /* no holder asks the guard here */
}

static uint64_t last_primary_lsn(void *ctx, service_id service)
{
    (void)ctx;
    assert_int_equal(service, 0);
    return primary_lsn;
}

static const char *objects_to_promotion(void *ctx, const struct attempt *a)
{
    (void)ctx;
    return runner_promotion_objection(&state_now, a, false);
}

static bool target_is_ready(void *ctx, const struct attempt *a)
{
    (void)ctx;
    return switchover_target_ready(&state_now, a->service);
}

void follow(struct rig_node *n)
{
    runner_follow(&n->runner, &state_now, clock_now_us());
}

void turn(struct rig_node *n)
{
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    (void)usleep(1000);
    follow(n);
}

struct operation *operation(void)
{
    return &state_now.services[0].operation;
}

/* Assigns a new run, lets the nodes see it, and brings the result. */
static const struct step_result *run_on(struct rig_node *n, enum step step, site_id site)
{
    static uint32_t attempt;
    struct operation *op = operation();

    op->run_count = 1;
    op->runs[0] = (struct step_run){ .step = step,
                                     .site = site,
                                     .state = RUN_ASSIGNED,
                                     .attempt = ++attempt,
                                     .node = site == SITE_A && step != STEP_SWITCH_OFF ? NODE_A : NODE_B,
                                     .epoch = state_now.services[0].lease.epoch };
    submitted = false;
    follow(n);
    assert_false(submitted);
    while (!submitted || n->runner.count > 0)
        turn(n);
    assert_int_equal(last.attempt, attempt);
    assert_int_equal(last.epoch, op->runs[0].epoch);
    return &last.result;
}

const struct step_result *must_succeed(struct rig_node *n, enum step step, site_id site)
{
    const struct step_result *r = run_on(n, step, site);

    if (!r->ok)
        print_error("%s: %s\n", step_word(step), r->detail);
    assert_true(r->ok);
    print_message("%s: %s\n", step_word(step), r->detail);
    return r;
}

void assert_detail(const struct step_result *r, const char *part)
{
    assert_says(r->detail, part);
}

void must_fail(struct rig_node *n, enum step step, site_id site, const char *part)
{
    const struct step_result *r = run_on(n, step, site);

    assert_false(r->ok);
    assert_detail(r, part);
}

struct guard_wait {
    bool ended;
    struct guard_answer answer;
    enum status status;
};

static void on_guard(void *ctx, const struct guard_answer *answer, const struct error *err)
{
    struct guard_wait *g = ctx;

    g->answer = *answer;
    g->status = err != NULL ? err->status : STATUS_OK;
    g->ended = true;
}

/* What the holder's renewal does. */
instance_id open_guard(const char *path, epoch_t epoch)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct guard_wait now = { .ended = false }, open = { .ended = false };
    bool gone = false;

    /* A server that has just started may take a login before its guard listens. */
    for (int i = 0; i == 0 || (now.status == STATUS_UNREACHABLE && i < 200 && usleep(50 * 1000) == 0); i++) {
        now.ended = false;
        guard_status_begin(g, 5000, on_guard, &now);
        loop_until(&loop, &now.ended);
    }
    assert_int_equal(now.status, STATUS_OK);
    guard_open_begin(g, now.answer.status.instance, epoch, now.answer.status.now_us, HOLD_MS, 5000, on_guard, &open);
    loop_until(&loop, &open.ended);
    assert_int_equal(open.status, STATUS_OK);
    guard_client_destroy(g, set_flag, &gone);
    loop_until(&loop, &gone);
    return now.answer.status.instance;
}

void bypass_guard(const char *path, bool on, epoch_t epoch)
{
    struct guard_client *g = guard_client_create(&loop, path);
    struct guard_wait now = { .ended = false }, bypass = { .ended = false };
    bool gone = false;

    guard_status_begin(g, 5000, on_guard, &now);
    loop_until(&loop, &now.ended);
    guard_bypass_begin(g, on, now.answer.status.instance, epoch, 5000, on_guard, &bypass);
    loop_until(&loop, &bypass.ended);
    assert_int_equal(bypass.status, STATUS_OK);
    guard_client_destroy(g, set_flag, &gone);
    loop_until(&loop, &gone);
}

bool write_is_acknowledged(const struct pg_server *s, const char *sql)
{
    char port[8];
    const char *argv[] = {
        "psql", "-qXh", s->socket_dir, "-p", port, "-U", "postgres", "-d", "coord", "-c", sql, NULL
    };

    (void)snprintf(port, sizeof port, "%u", (unsigned)s->port);
    return pg_fixture_run(argv) == 0;
}

/* --- the world ------------------------------------------------------------------------------------------------------------------- */

void describe_server(struct local_server *out, const struct pg_server *server, const char *guard_socket)
{
    *out = (struct local_server){ .service = "app", .bin_dir = PG_BIN_DIR };
    assert_true(text_copy(out->data_dir, sizeof out->data_dir, server->data_dir));
    assert_true(text_copy(out->conninfo, sizeof out->conninfo, server->socket_conninfo));
    assert_true(text_copy(out->guard_socket, sizeof out->guard_socket, guard_socket));
}

static void make_servers(void)
{
    pg_server_create(&primary, "a", "");
    pg_server_signal_wait(&primary, SIGINT);
    pg_server_preload(&primary, LEASE_GUARD_PATH);
    pg_server_start(&primary, true);
    (void)snprintf(guard_a, sizeof guard_a, "%s/pg_stat_tmp/lease_guard.sock", primary.data_dir);
    (void)open_guard(guard_a, OLD_EPOCH); /* nobody follows it before */
    pg_server_create_standby(&standby, "b", &primary);
    (void)snprintf(guard_b, sizeof guard_b, "%s/pg_stat_tmp/lease_guard.sock", standby.data_dir);
    describe_server(&local_a, &primary, guard_a);
    describe_server(&local_b, &standby, guard_b);
}

static void make_key(void)
{
    (void)snprintf(key_path, sizeof key_path, "%s/tsig.key", pg_fixture_dir());
    (void)snprintf(key_reference, sizeof key_reference, "file:%s", key_path);
    write_text(key_path, "hmac-sha256:%s:%s\n", DNS_KEY_NAME, DNS_KEY_SECRET);
    assert_int_equal(chmod(key_path, 0600), 0);
}

void text(char *out, size_t capacity_bytes, const char *value)
{
    assert_true(text_copy(out, capacity_bytes, value));
}

static void make_state(instance_id instance)
{
    static const char *const names[] = { "site-a", "site-b" };
    struct service *svc = &state_now.services[0];

    state_init(&state_now);
    for (unsigned i = 0; i < 2; i++) {
        text(state_now.sites[i].name, NAME_MAX_BYTES, names[i]);
        state_now.members[i] = (struct member){ .id = i + 1, .site = (site_id)i, .heard = true };
        text(state_now.members[i].name, NAME_MAX_BYTES, i == 0 ? "a1" : "b1");
        svc->config.sites[i].site = (site_id)i;
    }
    state_now.service_end = 1;
    svc->present = true;
    svc->armed = true;
    text(svc->config.name, NAME_MAX_BYTES, "app");
    svc->config.site_count = 2;
    text(svc->config.sites[SITE_B].publish_address, ADDRESS_MAX_BYTES, "127.10.2.1");
    svc->primary = SITE_A;
    svc->lease = (struct lease){ .state = LEASE_REVOKED,
                                 .site = SITE_A,
                                 .holder = NODE_A,
                                 .epoch = OLD_EPOCH,
                                 .instance_count = 1,
                                 .instances = { instance } };
    svc->operation = (struct operation){
        .id = 70, .state = OPERATION_RUNNING, .from = SITE_A, .to = SITE_B, .old_epoch = OLD_EPOCH
    };
}

/* The point of no return. */
void promote_in_state(void)
{
    struct service *svc = &state_now.services[0];

    svc->primary = SITE_B;
    svc->lease = (struct lease){ .state = LEASE_LIVE, .site = SITE_B, .holder = NODE_B, .epoch = NEW_EPOCH };
    svc->operation.state = OPERATION_PROMOTED;
    svc->operation.new_epoch = NEW_EPOCH;
    mark_promoted(&svc->mark, 1, 0);
}

int64_t stalled_us;

static void begin(void *ctx, struct attempt *a)
{
    a->t0_us -= stalled_us;
    exec_begin(((struct rig_node *)ctx)->exec, a);
}

static void cancel(void *ctx, struct attempt *a)
{
    (void)ctx;
    step_cancel(a);
}

static void wake(void *ctx)
{
    (void)ctx; /* turn() follows anyway */
}

unsigned leaderless_asks;

const char *disproved_agents = "", *untried_agents = "";

static enum credit agent_credit(void *ctx, const struct attempt *a, const struct allowed_program *program,
                                enum power said)
{
    (void)ctx, (void)a, (void)said;
    if (strstr(disproved_agents, program->name) != NULL)
        return CREDIT_NONE;
    return strstr(untried_agents, program->name) != NULL ? CREDIT_UNTRIED : CREDIT_FULL;
}

static const char *objects_to_switch_off(void *ctx, const struct attempt *a)
{
    (void)ctx;
    (void)a;
    if (leaderless_asks == 0)
        return NULL;
    leaderless_asks--;
    return "no leader is known";
}

static bool has_just_woken(void *ctx)
{
    (void)ctx;
    return false;
}

struct rig_node *make_node(node_id self, const struct local_server *local, uint32_t deadline_ms)
{
    struct rig_node *n = calloc(1, sizeof *n);
    const struct runner_ops ops = { .ctx = n, .begin = begin, .cancel = cancel, .submit = submit, .wake = wake };
    const struct step_env config = { .loop = &loop,
                                     .resolver = resolver,
                                     .http = http,
                                     .child = { .supervise_path = SUPERVISE_PATH, .grace_ms = 100 },
                                     .allowed = &allowed_here,
                                     .self = self,
                                     .state_dir = pg_fixture_dir(),
                                     .locals = local,
                                     .local_count = 1,
                                     .switch_off_objection = objects_to_switch_off,
                                     .agent_credit = agent_credit,
                                     .has_just_woken = has_just_woken,
                                     .target_is_ready = target_is_ready,
                                     .promotion_objection = objects_to_promotion,
                                     .host_finding = host_finding,
                                     .rejoin_flaw = rejoin_flaw,
                                     .checks_repeat = checks_are_repeated,
                                     .rejoin_trial = rejoin_trial,
                                     .guard_lsn = guard_lsn,
                                     .last_primary_lsn = last_primary_lsn };

    assert_non_null(n);
    runner_init(&n->runner, self, &ops);
    n->runner.deadline_ms = deadline_ms;
    n->exec = exec_create(&config);
    return n;
}

int exec_rig_open(void **state)
{
    struct error err;

    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    log_set_level(LOG_LEVEL_ERROR);
    assert_int_equal(uv_loop_init(&loop), 0);
    resolver = resolver_create(&loop, NULL, &err);
    assert_non_null(resolver);
    http = http_client_create(&loop, resolver, &err);
    assert_non_null(http);
    make_servers();
    make_key();
    dns_server_start(&knot, DNS_SERVER_KNOT);
    make_state(open_guard(guard_a, OLD_EPOCH));
    node_a = make_node(NODE_A, &local_a, 0);
    node_b = make_node(NODE_B, &local_b, 0);
    node_b_hasty = make_node(NODE_B, &local_b, 300);
    return 0;
}

void close_node(struct rig_node *n)
{
    int64_t t0_us = clock_now_us();

    runner_close(&n->runner);
    do
        turn(n);
    while (n->runner.count > 0 && clock_left_ms(t0_us, CLOSE_MS) > 0);
    assert_int_equal(n->runner.count, 0);
    exec_destroy(n->exec);
    free(n);
}

int exec_rig_close(void **state)
{
    bool gone = false;

    (void)state;
    close_node(node_a);
    close_node(node_b);
    close_node(node_b_hasty);
    http_client_close(http, set_flag, &gone);
    loop_until(&loop, &gone);
    gone = false;
    resolver_close(resolver, set_flag, &gone);
    loop_until(&loop, &gone);
    dns_server_stop(&knot);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

void takeover(const char *action, const char *with)
{
    struct takeover_step *step = &state_now.services[0].config.takeover[0];

    state_now.services[0].config.takeover_count = 1;
    text(step->action, sizeof step->action, action);
    text(step->with, sizeof step->with, with);
    step->within_ms = 10000;
}
