/* The life of a node. Happy path: create everything, run the loop, and on SIGTERM close in reverse order. Every failure at start ends the
 * process with a message; a failure that could lose what was acknowledged ends it with code 42, and its supervisor starts it again. */
#include "daemon/daemon.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "action/fence_program.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/membership.h"
#include "io/clock.h"
#include "io/log.h"

#define CLOSING_MS_MAX 2000 /* a program has one second between SIGTERM and SIGKILL */

static void on_fatal(void *ctx, const char *reason)
{
    struct daemon *d = ctx;

    log_event(LOG_LEVEL_ERROR, "fatal", "node=%s data_dir=%s reason=%s", daemon_name(d), d->config->data_dir, reason);
    _exit(DAEMON_EXIT_FATAL); /* never go on after a failed write: what was acknowledged must be on this disk */
}

/* --- what the loop calls --- */

static void step_close(struct daemon *d);
static void end_when_due(struct daemon *d);

static void on_wake(uv_async_t *wake)
{
    struct daemon *d = wake->data;

    node_turn(&d->node);
    if (d->closing) {
        step_close(d); /* the last step may have ended */
        return;
    }
    prober_on_state(d->prober);
    names_on_state(d->names);
    daemon_say_missing(d);
    api_applied(d->api);
}

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* an active idle handle keeps the poll from sleeping */
}

/* A tick is acted on after the poll, so that a renewal that waits in a socket is proposed before an expiry is. */
static void on_tick(uv_timer_t *tick)
{
    struct daemon *d = tick->data;

    d->tick_due = true;
    (void)uv_idle_start(&d->tick_idle, on_idle); /* fails only without a callback */
}

static int exit_code_of(const struct daemon *d)
{
    return d->removed ? DAEMON_EXIT_REMOVED : EXIT_SUCCESS;
}

/* No lease is renewed any more, so a program that cannot be killed must not hold a restart up. Its supervisor goes on trying without us. */
static void cut_stop_short(uv_timer_t *limit)
{
    const struct daemon *d = limit->data;

    log_event(LOG_LEVEL_WARNING, "stop_cut_short", "node=%s reason=%s", daemon_name(d),
              "a program or the disk has not finished in time; such a program may still run");
    _exit(exit_code_of(d));
}

static void on_check(uv_check_t *check)
{
    struct daemon *d = check->data;

    if (!d->tick_due)
        return;
    d->tick_due = false;
    (void)uv_idle_stop(&d->tick_idle);
    node_tick(&d->node);
    if (!d->closing)
        end_when_due(d);
}

/* With the slower timing of its own file, a node would count as silent between two beats. */
static void beat_with_cluster(struct daemon *d)
{
    enum timing_profile profile = timing_profile_of_election(d->node.state->election_ms);

    if (profile == PROFILE_COUNT || timing_of(profile).probe_interval_ms == d->node.config.beat_ms)
        return;
    node_set_beat(&d->node, timing_of(profile).probe_interval_ms);
    uv_timer_set_repeat(&d->beat, d->node.config.beat_ms);
    ASSERT(uv_timer_again(&d->beat) == 0);
}

static void on_beat(uv_timer_t *beat)
{
    struct daemon *d = beat->data;

    if (!d->closing)
        node_superseded(&d->node, node_uv_recovered_member(d->raft));
    beat_with_cluster(d);
    daemon_glass_search(d);
    node_beat(&d->node);
    daemon_peers_beat(d);
    daemon_watch_beat(d);
    daemon_keep(d);
    node_file_follow(&d->file, clock_now_us());
}

/* --- the node's ports --- */

static int64_t now_us(void *ctx)
{
    (void)ctx;
    return clock_now_us();
}

static int64_t wall_ms(void *ctx)
{
    (void)ctx;
    return clock_wall_ms();
}

static void wake_node(void *ctx)
{
    (void)uv_async_send(&((struct daemon *)ctx)->wake);
}

static void end_here(void *ctx, bool defect)
{
    (void)ctx;
    if (defect)
        abort();
    _exit(DAEMON_EXIT_FATAL);
}

static bool look(void *ctx, service_id service, site_id site, struct node_look *out)
{
    struct daemon *d = ctx;
    const struct sight *sight = prober_sight(d->prober, service, site);

    if (sight != NULL)
        *out = node_look_of(&d->node, sight, prober_config_version(d->prober));
    return sight != NULL;
}

static void begin_step(void *ctx, struct attempt *a)
{
    exec_begin(((struct daemon *)ctx)->exec, a);
}

static void cancel_step(void *ctx, struct attempt *a)
{
    (void)ctx;
    step_cancel(a);
}

/* --- what the rooms ask of the node --- */

const struct state *daemon_state(void *daemon)
{
    return ((struct daemon *)daemon)->node.state;
}

static void on_opinion(void *ctx, service_id service, site_id site)
{
    node_look_changed(&((struct daemon *)ctx)->node, service, site);
}

static void on_acknowledged(void *ctx, service_id service, site_id site, epoch_t epoch, uint64_t looked_index)
{
    node_saw_write(&((struct daemon *)ctx)->node, service, site, epoch, looked_index);
}

static void on_read(void *ctx, service_id service, site_id site, instance_id instance)
{
    node_saw_server(&((struct daemon *)ctx)->node, service, site, instance);
}

static void on_leadership(void *ctx, const struct rnode_leadership *now)
{
    node_on_leadership(&((struct daemon *)ctx)->node, now);
}

static enum status admit(void *ctx, node_id from, uint8_t *bytes, size_t *length, size_t capacity)
{
    return node_admit(&((struct daemon *)ctx)->node, from, bytes, length, capacity);
}

static enum node_standing standing(void *ctx, node_id id)
{
    const struct daemon *d = ctx;
    const struct state *s = daemon_state(ctx);

    if (state_member_slot(s, id) >= 0) /* a state from before the recovery lists those who were left behind, too */
        return node_recovery_due(&d->node) ? NODE_NOT_KNOWN : NODE_MEMBER;
    return member_removed(s, id) ? NODE_REMOVED : NODE_NOT_KNOWN;
}

/* This node was removed: its data is worthless, and a supervisor must not start it again. It shuts down in order, because the operator who removed it may be
 * waiting for its answer. */
static void on_removed(void *ctx, node_id told_by)
{
    struct daemon *d = ctx;
    char fix[200];

    if (d->removed || d->closing)
        return;
    d->removed = true;
    daemon_notify("STOPPING=1");
    text_set(
        fix, sizeof fix,
        "this node was removed from the cluster: stop its service; to bring the host back: coordd quarantine, then "
        "coordctl members add %s at a node that runs",
        daemon_name(d));
    log_event(LOG_LEVEL_ERROR, "removed", "node=%s id=%" PRIu64 " told_by=%" PRIu64 " data_dir=%s fix=%s",
              daemon_name(d), d->config->id, told_by, d->config->data_dir, fix);
}

/* --- closing, in reverse order --- */

static void on_closed(void *ctx)
{
    struct daemon *d = ctx;

    d->handles_open--;
    step_close(d);
}

static void on_handle_closed(uv_handle_t *handle)
{
    on_closed(handle->data);
}

static void close_handle(struct daemon *d, uv_handle_t *handle)
{
    d->handles_open++;
    uv_close(handle, on_handle_closed);
}

/* Closes in stages; a stage begins when the previous stage's handles are closed. Raft goes first, because closing Raft ends all waiting submissions. */
static void step_close(struct daemon *d)
{
    if (d->handles_open > 0)
        return;
    if (d->raft != NULL) {
        d->closing_raft = d->raft;
        d->raft = NULL;
        d->handles_open = 1;
        node_disconnect(&d->node);
        node_uv_close(d->closing_raft, on_closed, d);
    } else if (!node_idle(&d->node)) {
        return; /* on_wake continues: a step is being cancelled */
    } else if (d->checks != NULL) {
        d->handles_open = 1;
        checks_close(d->checks, on_closed, d);
        d->checks = NULL;
    } else if (d->exec != NULL) {
        exec_destroy(d->exec);
        d->exec = NULL;
        d->handles_open = 1;
        daemon_peers_close(d);
        daemon_guards_close(d, on_closed);
        prober_close(d->prober, on_closed, d);
    } else if (d->names != NULL) {
        daemon_watch_close(d, on_closed);
    } else if (d->api != NULL) {
        struct api *api = d->api;

        d->api = NULL;
        d->handles_open = 1;
        api_destroy(api, on_closed, d);
    } else if (d->aws != NULL) {
        d->handles_open = 1;
        aws_close(d->aws, on_closed, d);
        d->aws = NULL;
    } else if (d->http != NULL) {
        d->handles_open = 1;
        http_client_close(d->http, on_closed, d);
        d->http = NULL;
    } else if (d->resolver != NULL) {
        d->handles_open = 1;
        resolver_close(d->resolver, on_closed, d);
        d->resolver = NULL;
    } else if (!uv_is_closing((uv_handle_t *)&d->wake)) {
        close_handle(d, (uv_handle_t *)&d->wake);
        close_handle(d, (uv_handle_t *)&d->tick);
        close_handle(d, (uv_handle_t *)&d->beat);
        close_handle(d, (uv_handle_t *)&d->tick_idle);
        close_handle(d, (uv_handle_t *)&d->tick_check);
        close_handle(d, (uv_handle_t *)&d->signals[0]);
        close_handle(d, (uv_handle_t *)&d->signals[1]);
        close_handle(d, (uv_handle_t *)&d->hangup);
        close_handle(d, (uv_handle_t *)&d->tls_look);
    }
}

static void close_now(struct daemon *d)
{
    d->closing = true;
    d->closing_us = clock_now_us();
    /* It outlives every other handle without keeping the loop alive, so it also ends a wait for a thread that hangs in a file. */
    d->stop_limit.data = d;
    ASSERT(uv_timer_init(&d->loop, &d->stop_limit) == 0);
    ASSERT(uv_timer_start(&d->stop_limit, cut_stop_short, CLOSING_MS_MAX, 0) == 0);
    uv_unref((uv_handle_t *)&d->stop_limit);
    node_close(&d->node);
    step_close(d);
}

/* A leader hands over first: its followers would take an election timeout to notice that it is gone. A second signal does not wait. */
static void on_signal(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;

    if (d->closing)
        return;
    log_event(LOG_LEVEL_INFO, "stopping", "node=%s signal=%d", daemon_name(d), number);
    daemon_notify("STOPPING=1");
    if (d->ending_us == 0 && node_resign(&d->node))
        d->ending_us = clock_now_us();
    else
        close_now(d);
}

/* A removed node closes from here, too, and not in on_removed(), which is called from inside one of its own connection attempts. */
static void end_when_due(struct daemon *d)
{
    int64_t election_us = raft_timing_of(d->config->timing).election_ms * INT64_C(1000);
    bool resigned = d->ending_us != 0 && (!d->node.leader.leading || clock_now_us() - d->ending_us > election_us);

    if (resigned || d->removed)
        close_now(d);
}

/* --- start, in order --- */

/* First of all, so that a signal that comes while the log is loaded is acted on when the loop runs. */
static void init_handles(struct daemon *d)
{
    d->wake.data = d->tick.data = d->beat.data = d->tick_idle.data = d->tick_check.data = d;
    ASSERT(uv_async_init(&d->loop, &d->wake, on_wake) == 0);
    ASSERT(uv_timer_init(&d->loop, &d->tick) == 0);
    ASSERT(uv_timer_init(&d->loop, &d->beat) == 0);
    ASSERT(uv_idle_init(&d->loop, &d->tick_idle) == 0);
    ASSERT(uv_check_init(&d->loop, &d->tick_check) == 0);
    for (unsigned i = 0; i < 2; i++) {
        d->signals[i].data = d;
        ASSERT(uv_signal_init(&d->loop, &d->signals[i]) == 0);
        ASSERT(uv_signal_start(&d->signals[i], on_signal, i == 0 ? SIGTERM : SIGINT) == 0);
    }
}

static void start_timers(struct daemon *d)
{
    const struct node_setup *setup = &d->node.config;

    ASSERT(uv_check_start(&d->tick_check, on_check) == 0);
    ASSERT(uv_timer_start(&d->tick, on_tick, setup->tick_ms, setup->tick_ms) == 0);
    ASSERT(uv_timer_start(&d->beat, on_beat, setup->beat_ms, setup->beat_ms) == 0);
}

static enum status create_rooms(struct daemon *d, const char *supervise_path, struct error *err)
{
    struct step_env exec = daemon_step_env(d, supervise_path);
    struct prober_config prober = { .loop = &d->loop,
                                    .resolver = d->resolver,
                                    .allowed = &d->config->allowed,
                                    .self = d->config->id,
                                    .postgres_authority = config_postgres_authority(&d->config->tls),
                                    .ctx = d,
                                    .state = daemon_state,
                                    .on_opinion = on_opinion,
                                    .on_acknowledged = on_acknowledged,
                                    .on_read = on_read };
    struct api_hooks hooks = daemon_describe(d);

    d->http = exec.http = prober.http = http_client_create(&d->loop, d->resolver, err);
    if (d->http == NULL)
        return err->status;
    d->aws = exec.aws = aws_create(&d->loop, d->http, &exec.child);
    for (unsigned i = 0; i < d->config->allowed.secret_count; i++)
        aws_keep(d->aws, d->config->allowed.secrets[i].from);
    daemon_guards_open(d, &exec.child);
    d->prober = prober_create(&prober);
    d->exec = exec_create(&exec);
    daemon_watch_open(d, &exec.child);
    d->api = api_create(&d->loop, &hooks);
    return STATUS_OK;
}

/* The cluster as the node's file has it: what its first leader writes into the log. */
static void fill_first(struct daemon *d)
{
    struct command_cluster_init *first = &d->first;
    site_id site_count = 0;

    first->election_ms = raft_timing_of(d->config->timing).election_ms;
    for (unsigned i = 0; i < d->config->cluster_count; i++) {
        const struct config_member *from = &d->config->cluster[i];
        struct member *m = &first->members[i];
        site_id site = 0;

        while (site < site_count && !text_equal(first->sites[site].name, from->site))
            site++;
        if (site == site_count) {
            ASSERT(site_count < SITES_MAX); /* config.c refuses more */
            (void)text_copy(first->sites[site_count++].name, NAME_MAX_BYTES, from->site);
        }
        m->id = from->id;
        m->site = site;
        m->witness = from->witness;
        (void)text_copy(m->name, sizeof m->name, from->node);
        (void)text_copy(m->address, sizeof m->address, from->address);
        first->cluster_id = first->cluster_id * 31 + from->id; /* never 0: ids are above 0 */
    }
}

static void init_node(struct daemon *d)
{
    const struct storage_generation *generation = node_uv_generation(d->raft);
    struct node_setup setup = { .self = d->config->id,
                                .machine = fence_program_own_machine(d->config->machine_id),
                                .tick_ms = node_tick_ms(d->config->timing),
                                .beat_ms = timing_of(d->config->timing).probe_interval_ms,
                                .first = &d->first,
                                .recovery = { .generation = generation->number, .node = d->config->id } };
    struct node_ports ports = { .ctx = d,
                                .now_us = now_us,
                                .wall_ms = wall_ms,
                                .wake = wake_node,
                                .fatal = end_here,
                                .look = look,
                                .begin = begin_step,
                                .cancel = cancel_step };

    fill_first(d);
    text_set(setup.name, sizeof setup.name, "%s", d->config->node);
    text_set(setup.site, sizeof setup.site, "%s", d->config->site);
    text_set(setup.recovery.reason, sizeof setup.recovery.reason, "%s", generation->reason);
    text_set(setup.recovered_by, sizeof setup.recovered_by, "%s", generation->who);
    ASSERT(getrandom(&setup.first_token, sizeof setup.first_token, 0) == (ssize_t)sizeof setup.first_token);
    daemon_guard_ports(&ports);
    node_init(&d->node, &setup, &ports);
    node_connect(&d->node, node_uv_rnode(d->raft), node_uv_forward(d->raft), node_uv_link(d->raft));
}

static enum status create_node(struct daemon *d, struct error *err)
{
    struct raft_timing raft = raft_timing_of(d->config->timing);
    struct node_uv_config config = { .loop = &d->loop,
                                     .resolver = d->resolver,
                                     .tls = d->tls,
                                     .data_dir = d->config->data_dir,
                                     .listen = d->config->listen,
                                     .timing = { .heartbeat_ms = raft.heartbeat_ms, .election_ms = raft.election_ms },
                                     .fsm = node_fsm(&d->node),
                                     .ctx = d,
                                     .on_leadership = on_leadership,
                                     .on_message = daemon_on_message,
                                     .fatal = on_fatal,
                                     .standing = standing,
                                     .on_removed = on_removed,
                                     .admit = admit };

    d->raft = node_uv_create(&config, err);
    if (d->raft == NULL) {
        d->directory_lost = err->status == STATUS_CORRUPT || err->status == STATUS_NOT_FOUND;
        return err->status;
    }
    if (node_uv_id(d->raft) != d->config->id)
        return error_set(err, STATUS_INVALID,
                         "%s was bootstrapped as node %" PRIu64 ", and the configuration says id %" PRIu64
                         ": an id never changes and is never given to another node",
                         d->config->data_dir, node_uv_id(d->raft), d->config->id);
    init_node(d);
    return STATUS_OK;
}

/* Loads the log and begins. The members stand in it, with their addresses: an edit of the node's file does not change them. */
static enum status start_node(struct daemon *d, struct error *err)
{
    const struct config_member *own = config_own(d->config);
    const char *known;

    if (node_uv_start(d->raft, err) != STATUS_OK)
        return err->status;
    known = rnode_address(node_uv_rnode(d->raft), d->config->id);
    if (known != NULL && !text_equal(known, own->address))
        return error_set(err, STATUS_INVALID,
                         "the cluster knows this node at %s, and the configuration says %s: the other nodes could not "
                         "reach it; to change the address, add it as a new node (docs/members.md)",
                         known, own->address);
    return STATUS_OK;
}

/* The API starts last, so that a client that finds the socket finds a running node. The directory is checked here because libuv reports a missing one as
 * "permission denied". */
static enum status start_api(struct daemon *d, struct error *err)
{
    char directory[CONFIG_SOCKET_MAX_BYTES];
    char *slash;

    text_set(directory, sizeof directory, "%s", d->config->socket);
    slash = strrchr(directory, '/');
    ASSERT(slash != NULL); /* config.c: an absolute path */
    slash[slash == directory ? 1 : 0] = '\0';
    if (access(directory, W_OK | X_OK) != 0)
        return error_set(err, STATUS_FAILED, "socket %s: its directory: %s (systemd makes it: RuntimeDirectory=coord)",
                         d->config->socket, strerror(errno));
    if (d->config->api[0] != '\0' && api_listen_tcp(d->api, d->config->api, d->tls, err) != STATUS_OK)
        return error_wrap(err, "key `api`");
    if (d->config->checks[0] != '\0' && api_listen_checks(d->api, d->config->checks, err) != STATUS_OK)
        return error_wrap(err, "key `checks`");
    return api_listen(d->api, d->config->socket, err);
}

static struct daemon *daemon_create(const struct node_config *config)
{
    struct daemon *d = memory_zeroed(sizeof *d);

    d->config = config;
    daemon_keep_open(d);
    ASSERT(uv_loop_init(&d->loop) == 0);
    return d;
}

static void daemon_free(struct daemon *d)
{
    uv_close((uv_handle_t *)&d->stop_limit, NULL);
    (void)uv_run(&d->loop, UV_RUN_DEFAULT);
    node_uv_destroy(d->closing_raft);
    node_free(&d->node);
    tls_context_destroy(d->tls);
    if (uv_loop_close(&d->loop) != 0)
        log_event(LOG_LEVEL_ERROR, "handles_left", "node=%s", daemon_name(d));
    log_event(LOG_LEVEL_INFO, "stopped", "node=%s ms=%" PRId64, daemon_name(d),
              (clock_now_us() - d->closing_us) / 1000);
    free(d);
}

/* libraft and libuv cannot be unwound half-way: the process ends where it stands, and a supervisor starts it again. */
static void start_failed(const struct daemon *d, const struct error *err)
{
    log_event(LOG_LEVEL_ERROR, "start_failed", "node=%s data_dir=%s error=%s", daemon_name(d), d->config->data_dir,
              err->text);
    _exit(d->directory_lost ? DAEMON_EXIT_DIRECTORY : EXIT_FAILURE);
}

int daemon_run(const struct node_config *config, const char *config_path, const char *supervise_path)
{
    struct daemon *d = daemon_create(config);
    struct error err = ERROR_NONE;
    int code;

    d->file = (struct node_file){
        .loop = &d->loop, .path = config_path, .supervisor = supervise_path, .socket = config->socket
    };
    daemon_find_remote_files(d);
    init_handles(d);
    d->resolver = resolver_create(&d->loop, NULL, &err); /* the nodes look each other up with it, too */
    if (d->resolver == NULL)
        start_failed(d, &err);
    resolver_use_book(d->resolver, &d->addresses);
    if (daemon_tls_open(d, &err) != STATUS_OK || create_node(d, &err) != STATUS_OK ||
        create_rooms(d, supervise_path, &err) != STATUS_OK || start_node(d, &err) != STATUS_OK ||
        start_api(d, &err) != STATUS_OK)
        start_failed(d, &err);
    start_timers(d);
    d->started_us = clock_now_us();
    log_event(LOG_LEVEL_INFO, "started", "node=%s id=%" PRIu64 " site=%s listen=%s socket=%s api=%s timing=%s",
              daemon_name(d), d->config->id, d->config->site, d->config->listen, d->config->socket,
              d->config->api[0] != '\0' ? d->config->api : "none", timing_profile_word(d->config->timing));
    daemon_notify("READY=1");
    (void)uv_run(&d->loop, UV_RUN_DEFAULT); /* returns when the last handle is closed */
    code = exit_code_of(d);
    daemon_free(d);
    return code;
}
