#include "api_fixture.h"

#include "api/api.h"
#include "base/check.h"
#include "base/text.h"
#include "core/admission.h"
#include "core/chain.h"
#include "core/fsm.h"
#include "core/leader.h"
#include "io/clock.h"
#include "io/http_call.h"
#include "tls_fixture.h"

#include <arpa/inet.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define TICK_MS 10
#define LAG_MS 200
#define LAG_ENTRIES 100000 /* more than a lagging node applies by itself during a test */

struct waiting { /* a submission on its way */
    struct waiting *next;
    struct command *command;
    submitted_cb done;
    void *ctx;
    int64_t apply_at_us; /* when this node applies it; it was answered before */
    bool answered;
    struct outcome outcome;
};

struct child {
    enum fixture_mode mode;
    uv_loop_t loop;
    uv_timer_t tick;
    uv_signal_t term;
    struct api *api;
    struct state *state, *ahead; /* ahead: the leader's, when this node lags */
    struct leader leader;
    struct command *scratch;
    struct waiting *waiting;
    struct outcome outcome;
    unsigned served; /* of FIXTURE_REPLACED, FIXTURE_OVERTAKEN and FIXTURE_STARTING */
    struct command overtaken;
    struct tls_context *tls; /* of the port, and what reports are signed with; NULL: none */
};

static struct child child;
struct api_fixture fixture;
struct json_t *answer;
char raw[PROGRAM_TEXT_MAX_BYTES];

static struct outcome apply_to(struct state *s, struct command *command)
{
    command->at_ms = clock_wall_ms();
    fsm_apply(s, s->applied_index + 1, command, &child.outcome);
    child.outcome.index = s->applied_index;
    return child.outcome;
}

static void apply(struct command *command)
{
    (void)apply_to(child.state, command);
    leader_applied(&child.leader, child.state);
    if (child.api != NULL)
        api_applied(child.api);
}

static void apply_ok(struct command *command)
{
    apply(command);
    if (child.outcome.status != STATUS_OK)
        (void)fprintf(stderr, "fixture: %s\n", child.outcome.reason);
    ASSERT(child.outcome.status == STATUS_OK);
}

static struct command *fresh(enum command_kind kind)
{
    command_clear(child.scratch, kind);
    text_set(child.scratch->who, sizeof child.scratch->who, "node c1");
    return child.scratch;
}

static void make_cluster(void)
{
    static const char *const nodes[] = { "a1", "b1", "c1" }, *const sites[] = { "site-a", "site-b", "site-c" };
    struct command *c = fresh(COMMAND_CLUSTER_INIT);

    c->cluster_init.cluster_id = 42;
    c->cluster_init.election_ms = 300;
    for (unsigned i = 0; i < 3; i++) {
        struct member *m = &c->cluster_init.members[i];
        m->id = i + 1;
        m->site = (site_id)i;
        m->witness = i == 2;
        text_set(m->name, sizeof m->name, "%s", nodes[i]);
        text_set(m->address, sizeof m->address, "127.10.%u.1:7400", i + 1);
        text_set(c->cluster_init.sites[i].name, NAME_MAX_BYTES, "%s", sites[i]);
    }
    apply_ok(c);
    for (unsigned i = 0; i < 3; i++) {
        c = fresh(COMMAND_NODE_HEARD);
        c->node_heard.node = i + 1;
        c->node_heard.heard = true;
        apply_ok(c);
    }
}

static void opine(node_id node, site_id site, enum opinion_word word)
{
    struct command *c = fresh(COMMAND_OPINION);

    c->opinion.node = node;
    c->opinion.site = site;
    c->opinion.config_version = child.state->config_version;
    c->opinion.opinion = (struct opinion){ .word = word,
                                           .role = site == 0 ? ROLE_PRIMARY : ROLE_STANDBY,
                                           .kinds_failed = (uint8_t)(word == OPINION_UP ? 0 : 1u << KIND_DATABASE),
                                           .kinds_up = (uint8_t)(word == OPINION_UP ? 1u << KIND_DATABASE : 0),
                                           .ready = site == 1,
                                           .streaming = site == 1,
                                           .obstacle = OBSTACLE_NONE };
    apply_ok(c);
}

static struct enforcement enforcing(void)
{
    const struct service *app = &child.state->services[0];

    return (struct enforcement){ .enforcing = child.mode != FIXTURE_UNHEEDING || !phrase_given(&app->paused_why),
                                 .instance = 0xabc,
                                 .known_index = child.state->applied_index,
                                 .partner.required = child.mode == FIXTURE_UNHEEDING || service_enforced(app) };
}

static void make_service(enum mode mode)
{
    struct command *c = fresh(COMMAND_SERVICE_PUT);
    struct service_config *config = &c->service_put.config;

    text_set(config->name, sizeof config->name, "app");
    config->profile = PROFILE_METRO;
    config->mode = mode;
    config->tier = 1;
    config->accept_vm_pause = true;
    config->max_lag_bytes = 1048576;
    config->max_lag_ms = 10000;
    config->objective_ms = 60000;
    config->timing = timing_of(PROFILE_METRO);
    config->site_count = 2;
    for (unsigned i = 0; i < 2; i++) {
        struct site_config *site = &config->sites[i];
        site->site = (site_id)i;
        site->port = 5432;
        text_set(site->host, sizeof site->host, "127.10.%u.1", i + 1);
        text_set(site->user, sizeof site->user, "coord");
        text_set(site->dbname, sizeof site->dbname, "coord");
        text_set(site->publish_address, sizeof site->publish_address, "127.10.%u.1", i + 1);
    }
    config->takeover_count = 2;
    config->takeover[0] =
        (struct takeover_step){ .action = "http", .name = "dns", .within_ms = 300000, .retry_ms = 1000 };
    if (child.mode == FIXTURE_NO_DNS) {
        text_set(config->takeover[0].action, NAME_MAX_BYTES, "cloudflare");
        text_set(config->takeover[0].with, WITH_MAX_BYTES,
                 "{\"zone\": \"023e105f4ecef8ad9ca31a8372d0c353\", \"name\": \"app.example.org\", \"token\": \"cf\"}");
    }
    config->takeover[1] = (struct takeover_step){
        .action = "http", .name = "verify", .within_ms = 300000, .retry_ms = 1000, .after_count = 1, .after = { "dns" }
    };
    config->runbook_count = 1;
    config->runbooks[0] = (struct runbook){ .name = "restore", .step_count = 1 };
    config->runbooks[0].steps[0] =
        (struct takeover_step){ .action = "http", .name = "beside", .within_ms = 300000, .retry_ms = 1000 };
    apply_ok(c);
    c = fresh(COMMAND_SERVICE_SET);
    c->service_set.change = SERVICE_ARM;
    apply_ok(c);
    for (node_id node = 1; node <= 3; node++)
        for (site_id site = 0; site < 2; site++)
            opine(node, site, OPINION_UP);
    c = fresh(COMMAND_GRANT);
    c->grant.site = 0;
    c->grant.node = 1;
    c->grant.enforcement = enforcing();
    apply_ok(c);
}

/* ---- hooks ---- */

static const struct state *hook_state(void *ctx)
{
    (void)ctx;
    return child.state;
}

/* A pause stands for a standby that this node no longer sees. */
static bool hook_lag(void *ctx, service_id service, site_id site, struct prober_lag *out)
{
    (void)ctx;
    *out = (struct prober_lag){ .bytes = 4096, .ms = 1250, .current = !child.state->services[0].paused };
    return service == 0 && site == 1;
}

static const struct allowed nothing_allowed;

static void hook_node(void *ctx, struct api_node *out)
{
    (void)ctx;
    *out = (struct api_node){ .id = 3, .name = "c1", .site = "site-c", .role = "leader", .term = 7, .tls = true };
    out->signer = child.tls;
    out->validity = (struct tls_validity){ .certificate_end_s = 4102444800, .authority_end_s = 4102444801 };
    out->connections = (struct transport_counters){ .accepted = 4, .refused_certificate = 5, .refused_hello = 6 };
    out->snapshot_bytes = 123456;
    out->snapshot_us = 2400;
    out->allowed = &nothing_allowed;
    out->space = (struct space){ .level = SPACE_LOW, .free_bytes = 200u << 20 };
    out->data_dir = "/var/lib/coord";
    out->starting = child.mode == FIXTURE_STARTING && child.served++ < 2;
    out->behind = child.mode == FIXTURE_BEHIND;
    out->leader = child.mode == FIXTURE_NO_LEADER ? 0 : 3;
    if (child.mode == FIXTURE_NO_LEADER || child.mode == FIXTURE_LAGGING)
        out->role = "follower";
}

static size_t hook_seats(void *ctx, struct api_seat *out, size_t capacity)
{
    (void)ctx;
    ASSERT(capacity >= 3);
    for (unsigned i = 0; i < 3; i++)
        out[i] = (struct api_seat){ .id = i + 1, .voter = true };
    return 3;
}

#define SEEN (&(struct serving_seen){ .current_us = child.mode == FIXTURE_NO_LEADER ? -1 : 0 })

static void hook_promises(void *ctx, service_id service, struct api_promises *out)
{
    (void)ctx;
    out->serving = serving_now(&hook_state(NULL)->services[service], SEEN, 0);
    text_set(out->trouble, sizeof out->trouble, "%s", child.mode == FIXTURE_TROUBLED ? "a trouble of this host" : "");
}

static bool hook_place_known(void *ctx, service_id service)
{
    (void)ctx;
    return serving_place_known(&hook_state(NULL)->services[service], SEEN, 0);
}

static void hook_submit(void *ctx, const struct command *command, unsigned deadline_ms, submitted_cb done,
                        void *done_ctx)
{
    static uint8_t entry[ENTRY_MAX_BYTES];
    const struct admission in = { .self = 3, .from = 3, .at_ms = clock_wall_ms() };
    struct waiting *w = calloc(1, sizeof *w);
    struct error err = ERROR_NONE;
    size_t length = 0;

    (void)ctx;
    ASSERT(w != NULL);
    ASSERT(deadline_ms > 0);
    w->command = malloc(sizeof *w->command);
    ASSERT(w->command != NULL);
    ASSERT(command_encode(command, program_version, entry, sizeof entry, &length) == STATUS_OK);
    ASSERT(admission_judge(child.state, &in, w->command, entry, &length, sizeof entry, &err) == STATUS_OK);
    w->done = done;
    w->ctx = done_ctx;
    w->next = child.waiting;
    child.waiting = w;
}

/* The servers listen at 5432, and nowhere else. Those of site-a are primaries. */
static void hook_try_place(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                           void *done_ctx)
{
    static const struct error refused = { .status = STATUS_UNREACHABLE, .text = "Connection refused" };

    (void)ctx;
    (void)by;
    done(done_ctx, place->port == 5432 && (!leads || strncmp(place->host, "127.10.1.", 9) == 0) ? NULL : &refused);
}

static void forget_all(struct state *s)
{
    for (unsigned i = 0; i < EVENTS_MAX; i++)
        event_add(s, FACT_NODE_STARTED, SERVICE_NONE, SITE_NONE, 0, "a1");
    for (unsigned i = 0; i < INCIDENTS_MAX; i++)
        chain_add(s, &(struct operation){ .service = 1, .ended_ms = s->now_ms });
}

/* One submission, some turns of the loop later. True when it has ended. */
static bool serve(struct waiting *w)
{
    if (child.mode == FIXTURE_ENDS)
        _exit(unlink(fixture.socket_path));
    if (child.mode == FIXTURE_LEAVES)
        (void)unlink(fixture.socket_path);
    if (child.mode == FIXTURE_NO_LEADER || child.mode == FIXTURE_UNKNOWN) {
        w->done(w->ctx, child.mode == FIXTURE_UNKNOWN ? STATUS_UNKNOWN : STATUS_NO_LEADER, NULL);
        return true;
    }
    if (child.mode == FIXTURE_REPLACED && child.served++ < 2) {
        if (child.served == 1)
            apply(w->command);
        w->done(w->ctx, child.served == 1 ? STATUS_UNKNOWN : STATUS_NO_LEADER, NULL);
        return true;
    }
    if (child.mode == FIXTURE_HALFWAY && ++child.served == 2) {
        w->done(w->ctx, STATUS_NO_LEADER, NULL);
        return true;
    }
    if (child.mode == FIXTURE_OVERTAKEN && child.served++ == 0) {
        child.overtaken = *w->command;
        w->done(w->ctx, STATUS_UNKNOWN, NULL);
        return true;
    }
    if (child.mode == FIXTURE_OVERTAKEN && child.served == 2)
        apply(&child.overtaken);
    if ((child.mode == FIXTURE_LAGGING || child.mode == FIXTURE_BEHIND) && !w->answered) {
        *child.ahead = *child.state;
        child.ahead->applied_index += LAG_ENTRIES;
        w->outcome = apply_to(child.ahead, w->command);
        w->answered = true;
        w->apply_at_us = clock_now_us() + LAG_MS * 1000;
        w->done(w->ctx, STATUS_OK, &w->outcome);
        return child.mode == FIXTURE_BEHIND;
    }
    if (w->answered) {
        if (clock_now_us() < w->apply_at_us)
            return false;
        if (child.state->applied_index < w->outcome.index)
            child.state->applied_index = w->outcome.index - 1;
        apply(w->command);
        return true;
    }
    if (child.mode == FIXTURE_CONTENDED && w->command->kind == COMMAND_SERVICE_PUT &&
        w->command->service_put.replaces == 0) {
        struct command bobs = *w->command;
        text_set(bobs.who, sizeof bobs.who, "bob");
        apply(&bobs);
    }
    if (child.mode == FIXTURE_MISLED && w->command->kind == COMMAND_MEMBER_ADD)
        w->command->member_add = (struct command_member_add){ .name = "thief", .site = "x", .address = "10.6.6.6:1" };
    apply(w->command);
    if (child.mode == FIXTURE_BUSY && w->command->kind == COMMAND_SERVICE_SET)
        forget_all(child.state);
    w->outcome = child.outcome;
    w->done(w->ctx, STATUS_OK, &w->outcome);
    return true;
}

static void serve_waiting(void)
{
    struct waiting *list = child.waiting, *next;

    child.waiting = NULL;
    for (; list != NULL; list = next) {
        next = list->next;
        if (serve(list)) {
            free(list->command);
            free(list);
        } else {
            list->next = child.waiting;
            child.waiting = list;
        }
    }
}

/* ---- the cluster's life ---- */

static void renew(void)
{
    const struct lease *lease = &child.state->services[0].lease;
    struct command *c;

    if (!child.state->services[0].present || !lease_live(lease))
        return;
    c = fresh(COMMAND_RENEW);
    c->renew.epoch = lease->epoch;
    c->renew.node = lease->holder;
    c->renew.ttl_ms = 2000;
    c->renew.enforcement = enforcing();
    apply(c);
    ASSERT(child.outcome.status == STATUS_OK);
}

static void finish_steps(void)
{
    struct operation *op = &child.state->services[0].operation;

    for (uint8_t i = 0; i < op->run_count && operation_active(op) && child.mode != FIXTURE_STUCK; i++) {
        const struct lease *lease = &child.state->services[0].lease;
        struct step_run *run = &op->runs[i];
        struct command *c;

        if (run->state != RUN_ASSIGNED)
            continue;
        c = fresh(COMMAND_STEP_RESULT);
        c->step_result.operation = op->id;
        c->step_result.run = i;
        c->step_result.attempt = run->attempt;
        c->step_result.epoch = run->epoch;
        c->step_result.node = run->node;
        c->step_result.result.ok = child.mode != FIXTURE_NO_DNS || !text_equal(run->name, "dns");
        text_set(c->step_result.result.detail, DETAIL_MAX_BYTES, "%s by the fixture", run->name);
        c->step_result.result.position = (struct position){ .known = true, .lsn = 0x3000060 };
        /* site-a stays on the timeline that it began with. */
        c->step_result.result.position.timeline = run->site == 0 ? 1 : (uint32_t)(lease->epoch % 1000);
        c->step_result.result.instance_count = lease->instance_count;
        memcpy(c->step_result.result.instances, lease->instances, sizeof lease->instances);
        apply(c);
    }
}

static void on_tick(uv_timer_t *timer)
{
    unsigned slot;

    (void)timer;
    for (node_id node = 1; node <= 3; node++)
        leader_heard(&child.leader, child.state, node, false);
    renew();
    leader_tick(&child.leader, child.state, clock_now_us());
    while (leader_next(&child.leader, child.state, clock_wall_ms(), child.scratch, &slot)) {
        apply(child.scratch);
        leader_proposed_done(&child.leader, slot);
    }
    finish_steps();
    serve_waiting();
}

static void on_api_closed(void *ctx)
{
    (void)ctx;
    uv_close((uv_handle_t *)&child.tick, NULL);
    uv_close((uv_handle_t *)&child.term, NULL);
}

static void on_term(uv_signal_t *handle, int number)
{
    (void)handle;
    (void)number;
    api_destroy(child.api, on_api_closed, NULL);
    child.api = NULL;
}

static int child_main(enum fixture_mode mode, const char *certificate)
{
    struct api_hooks hooks = { .ctx = NULL,
                               .state = hook_state,
                               .node = hook_node,
                               .promises = hook_promises,
                               .place_known = hook_place_known,
                               .lag = hook_lag,
                               .seats = mode == FIXTURE_UNHEEDING ? hook_seats : NULL,
                               .submit = hook_submit,
                               .try_place = hook_try_place };
    struct error err = ERROR_NONE;

    (void)signal(SIGPIPE, SIG_IGN);
    memset(&child, 0, sizeof child);
    child.mode = mode;
    child.state = calloc(1, sizeof *child.state);
    child.ahead = calloc(1, sizeof *child.ahead);
    child.scratch = calloc(1, sizeof *child.scratch);
    ASSERT(child.state != NULL && child.ahead != NULL && child.scratch != NULL);
    state_init(child.state);
    leader_init(&child.leader, 3, 250, TICK_MS);
    leader_begin(&child.leader, 7, false, clock_now_us());
    make_cluster();
    child.state->epoch_counter = mode == FIXTURE_RECOVERED ? UINT64_C(200000000000000) : 0;
    if (mode != FIXTURE_EMPTY)
        make_service(mode == FIXTURE_PROPOSE ? MODE_PROPOSE : MODE_AUTO);
    for (node_id node = 1; mode == FIXTURE_PROPOSE && node <= 3; node++)
        opine(node, 0, OPINION_FAILED);
    ASSERT(uv_loop_init(&child.loop) == 0);
    ASSERT(uv_timer_init(&child.loop, &child.tick) == 0);
    ASSERT(uv_timer_start(&child.tick, on_tick, TICK_MS, TICK_MS) == 0);
    ASSERT(uv_signal_init(&child.loop, &child.term) == 0);
    ASSERT(uv_signal_start(&child.term, on_term, SIGTERM) == 0);
    child.api = api_create(&child.loop, &hooks);
    if (certificate != NULL)
        child.tls = tls_fixture_context(certificate, "ca");
    if ((fixture.server[0] != '\0' && api_listen_tcp(child.api, fixture.server, child.tls, &err) != STATUS_OK) ||
        api_listen(child.api, fixture.socket_path, &err) !=
            STATUS_OK) { /* whoever finds the socket finds the port too */
        (void)fprintf(stderr, "fixture: %s\n", err.text);
        return 2;
    }
    (void)uv_run(&child.loop, UV_RUN_DEFAULT);
    ASSERT(uv_loop_close(&child.loop) == 0);
    tls_context_destroy(child.tls);
    free(child.state);
    free(child.ahead);
    free(child.scratch);
    return 0;
}

/* A port that is free now. Whoever takes it in the meantime makes the child fail, loudly. */
static void choose_port(void)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t length = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &length), 0);
    (void)close(fd);
    (void)snprintf(fixture.server, sizeof fixture.server, "127.0.0.1:%u", ntohs(address.sin_port));
}

static void begin(enum fixture_mode mode, const char *certificate)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    bool up = false;

    (void)snprintf(fixture.directory, sizeof fixture.directory, "/tmp/test-api-XXXXXX");
    assert_non_null(mkdtemp(fixture.directory));
    (void)snprintf(fixture.socket_path, sizeof fixture.socket_path, "%s/s", fixture.directory);
    (void)fflush(stdout);
    fixture.pid = fork();
    assert_true(fixture.pid >= 0);
    if (fixture.pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* a failed assertion leaves it behind, and the test's output open */
        exit(child_main(mode, certificate));
    }
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s", fixture.socket_path);
    for (int i = 0; i < 2000 && !up; i++) {
        int fd = socket(AF_UNIX, SOCK_STREAM, 0);
        up = connect(fd, (struct sockaddr *)&address, sizeof address) == 0;
        (void)close(fd);
        (void)usleep(up ? 0 : 10000);
    }
    assert_true(up);
    assert_int_equal(setenv("COORD_SOCKET", fixture.socket_path, 1), 0);
}

void api_fixture_begin(enum fixture_mode mode)
{
    fixture.server[0] = '\0';
    begin(mode, NULL);
}

void api_fixture_begin_port(enum fixture_mode mode, const char *certificate)
{
    choose_port();
    begin(mode, certificate);
}

void api_fixture_end(void)
{
    int status = -1;

    assert_true(fixture.pid > 0); /* kill() would take 0 for the whole group */
    assert_int_equal(kill(fixture.pid, SIGTERM), 0);
    assert_int_equal(waitpid(fixture.pid, &status, 0), fixture.pid);
    fixture.pid = 0;
    assert_int_equal(rmdir(fixture.directory), 0); /* the socket file was removed */
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

int api_fixture_teardown(void **state)
{
    (void)state;
    if (fixture.pid != 0)
        api_fixture_end();
    return 0;
}

void keep_answer(const char *body)
{
    json_free(answer);
    answer = json_read(body, strlen(body), NULL);
    (void)snprintf(raw, sizeof raw, "%s", body);
}

int call(const char *method, const char *target, const char *body)
{
    struct http_call_request request = {
        .socket_path = fixture.socket_path, .method = method, .target = target, .body = body, .timeout_ms = 20000
    };
    struct http_call_answer got;
    struct error err = ERROR_NONE;

    if (http_call(&request, &got, &err) != STATUS_OK)
        fail_msg("%s %s: %s", method, target, err.text);
    keep_answer(got.body);
    http_call_answer_free(&got);
    return got.code;
}

const char *answer_text(const char *key)
{
    return json_look_text(answer, key) != NULL ? json_look_text(answer, key) : "";
}
