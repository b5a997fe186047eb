/* What a node says about itself, to the API and in its log. */
#include "base/text.h"
#include "daemon/daemon.h"
#include "io/clock.h"
#include "io/log.h"
#include "raft/io_guard_peers.h"
#include "raft/rnode_internal.h"
#include "tests/test.h"

/* Of the daemon's other files; no test here needs them. */
const struct state *daemon_state(void *daemon)
{
    (void)daemon;
    abort();
}

static struct daemon_guard *own_guard;

struct daemon_guard *daemon_guard_of(struct daemon *d, service_id service)
{
    (void)d, (void)service;
    return own_guard;
}

void daemon_try_place(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                      void *done_ctx)
{
    (void)ctx, (void)by, (void)place, (void)leads, (void)done, (void)done_ctx;
    abort();
}

/* The API answers until late in a node's shutdown, when these parts are freed. */
TEST(a_closing_node_does_not_use_its_prober_or_its_machines)
{
    static struct node_config config;
    static struct daemon d;
    struct api_hooks hooks = daemon_describe(&d);
    struct api_node node;
    struct prober_lag lag;

    d.config = &config;
    d.closing = true;
    d.prober = (void *)(uintptr_t)16; /* as bad as a freed one */
    d.machines = (void *)(uintptr_t)16;
    hooks.node(&d, &node);
    assert_null(node.machines);
    assert_false(hooks.lag(&d, 0, 0, &lag));
}

TEST(the_size_and_time_of_the_last_snapshot_are_told)
{
    static struct node_config config;
    static struct daemon d;
    struct api_node node;

    d.config = &config;
    d.node.snapshot_bytes = 4711;
    d.node.snapshot_us = 2800;
    daemon_describe(&d).node(&d, &node);
    assert_int_equal(node.snapshot_bytes, 4711);
    assert_int_equal(node.snapshot_us, 2800);
}

static int64_t now_us(void *ctx)
{
    (void)ctx;
    return clock_now_us();
}

static int64_t unrenewed_ms(struct daemon *d)
{
    struct api_promises seen = { .unrenewed_ms = 0 };

    daemon_describe(d).promises(d, 0, &seen);
    return seen.unrenewed_ms;
}

TEST(a_node_tells_when_it_knows_no_leader)
{
    static struct state s;
    static struct rnode raft = { .guard.config = { .raft = &raft.raft, .now_us = now_us } };
    static struct daemon d = { .closing = true, .node = { .state = &s, .rnode = &raft, .ports.now_us = now_us } };
    struct api_promises seen = { .leaderless = false };

    daemon_describe(&d).promises(&d, 0, &seen);
    assert_true(seen.leaderless);
    raft.published.leader = 3;
    daemon_describe(&d).promises(&d, 0, &seen);
    assert_false(seen.leaderless);
}

TEST(what_a_guard_said_last_is_forgotten_when_it_is_asked_no_more)
{
    static struct node_config config = { .site = "site-b" };
    static struct state s = { .sites[0].name = "site-b" };
    static struct rnode raft = { .guard.config = { .raft = &raft.raft, .now_us = now_us } };
    static struct daemon d = { .config = &config,
                               .closing = true,
                               .node = {
                                   .config.site = "site-b", .state = &s, .rnode = &raft, .ports.now_us = now_us } };
    static struct daemon_guard guard = { .glass_broken = true };
    struct api_promises before = { .glass_broken = false }, after = before;

    own_guard = &guard;
    s.services[0].config.site_count = 1;
    daemon_describe(&d).promises(&d, 0, &before);
    s.services[0].config.site_count = 0;
    daemon_describe(&d).promises(&d, 0, &after);
    assert_true(before.glass_broken && !after.glass_broken);
    guard = (struct daemon_guard){ .silent = "no answer" };
    s.services[0].config.site_count = 1;
    daemon_describe(&d).promises(&d, 0, &before);
    s.services[0].views[0].executor = 7;
    daemon_describe(&d).promises(&d, 0, &after);
    own_guard = NULL;
    assert_true(before.guard_silent && !after.guard_silent);
}

static const struct state *state_of(void *daemon)
{
    return ((struct daemon *)daemon)->node.state;
}

static bool warns_of_hanging_writes(struct daemon *d)
{
    struct api_promises seen = { .trouble = "" };

    daemon_describe(d).promises(d, 0, &seen);
    return strstr(seen.trouble, "would hang") != NULL;
}

TEST(only_a_synchronous_primary_warns_that_it_could_not_drop_its_standby)
{
    static struct node_config config = { .site = "site-a" };
    static struct state s = { .sites = { { .name = "site-a" }, { .name = "site-b" } } };
    static struct rnode raft = { .guard.config = { .raft = &raft.raft, .now_us = now_us } };
    static struct daemon d = {
        .config = &config, .node = { .config.site = "site-a", .state = &s, .rnode = &raft, .ports.now_us = now_us }
    };
    static struct daemon_guard guard = { .names_flaw = "a flaw" };
    struct service *svc = &s.services[0];
    bool closed = false, sync_primary, standby, async_primary;

    assert_int_equal(uv_loop_init(&d.loop), 0);
    d.prober = prober_create(&(struct prober_config){ .loop = &d.loop, .state = state_of, .ctx = &d });
    own_guard = &guard;
    svc->armed = true;
    svc->config = (struct service_config){ .site_count = 1, .mode = MODE_AUTO, .replication = REPLICATION_SYNC };
    sync_primary = warns_of_hanging_writes(&d);
    svc->primary = 1;
    standby = warns_of_hanging_writes(&d);
    svc->primary = 0;
    svc->config.replication = REPLICATION_ASYNC;
    async_primary = warns_of_hanging_writes(&d);
    own_guard = NULL;
    prober_close(d.prober, set_flag, &closed);
    (void)uv_run(&d.loop, UV_RUN_DEFAULT);
    assert_true(closed && uv_loop_close(&d.loop) == 0);
    assert_true(sync_primary && !standby && !async_primary);
}

TEST(a_certificate_that_cannot_be_read_is_a_remark_on_each_service_and_so_raises_an_alert)
{
    static struct node_config config = { .node = "a1", .site = "site-a" };
    static struct state s = { .sites = { { .name = "site-a" } } };
    static struct rnode raft = { .guard.config = { .raft = &raft.raft, .now_us = now_us } };
    static struct daemon d = { .config = &config,
                               .tls_error = "half a key",
                               .node = {
                                   .config.site = "site-a", .state = &s, .rnode = &raft, .ports.now_us = now_us } };
    struct api_promises seen = { .remark = "" };
    bool closed = false;

    assert_int_equal(uv_loop_init(&d.loop), 0);
    d.prober = prober_create(&(struct prober_config){ .loop = &d.loop, .state = state_of, .ctx = &d });
    daemon_describe(&d).promises(&d, 0, &seen);
    prober_close(d.prober, set_flag, &closed);
    (void)uv_run(&d.loop, UV_RUN_DEFAULT);
    assert_true(closed && uv_loop_close(&d.loop) == 0);
    assert_says(seen.remark, "a1 would not work after a restart");
}

TEST(the_primary_is_not_blamed_for_a_leader_that_is_lost)
{
    static struct state s = { .services[0].lease.state = LEASE_LIVE };
    static struct rnode raft = { .published.leader = 3,
                                 .guard = { .config = { .raft = &raft.raft, .now_us = now_us }, .peers[0].id = 3 } };
    static struct daemon d = { .closing = true, .node = { .state = &s, .rnode = &raft, .ports.now_us = now_us } };
    int64_t renewed_us = clock_now_us() - 5000000;

    d.node.services[0].seen_us = d.node.leader_since_us = renewed_us;
    raft.guard.peers[0].heard_us = renewed_us + 100000;
    assert_int_equal(unrenewed_ms(&d), 0);
    raft.guard.peers[0].heard_us = renewed_us + 4000000;
    assert_int_equal(unrenewed_ms(&d), 4000);
    d.node.services[0].asking = true;
    assert_int_equal(unrenewed_ms(&d), 0);
}

static bool unheard_since_election(struct daemon *d)
{
    struct api_promises seen = { .unheard_since_election = false };

    daemon_describe(d).promises(d, 0, &seen);
    return seen.unheard_since_election;
}

TEST(a_renewal_that_was_late_before_an_election_is_still_missing_after_it)
{
    static struct state s = { .services[0] = { .lease.state = LEASE_LIVE, .config.timing.renew_ms = 60000 } };
    static struct rnode raft = { .published.leader = 3,
                                 .guard = { .config = { .raft = &raft.raft, .now_us = now_us }, .peers[0].id = 3 } };
    static struct daemon d = { .closing = true, .node = { .state = &s, .rnode = &raft, .ports.now_us = now_us } };

    d.node.leader_since_us = raft.guard.peers[0].heard_us = clock_now_us();
    d.node.services[0].seen_us = d.node.leader_since_us - 5000000;
    assert_false(unheard_since_election(&d)); /* a handover between two renewals */
    s.services[0].config.timing.renew_ms = 1000;
    assert_true(unheard_since_election(&d));
    assert_int_equal(unrenewed_ms(&d), 0);
    d.node.leader_since_us -= 6000000;
    assert_false(unheard_since_election(&d)); /* it has renewed with this leader */
}

TEST(the_old_commit_index_of_a_new_leader_does_not_end_a_nodes_lag)
{
    static struct rnode raft = { .published.leader = 3,
                                 .raft.commit_index = 10,
                                 .guard.config = { .raft = &raft.raft, .now_us = now_us } };
    static struct node n = { .rnode = &raft };

    io_guard_peer_committed(&raft.guard, 20);
    raft.guard.owed_us -= 5000000;
    io_guard_peer_committed(&raft.guard, 5);
    assert_true(node_behind_ms(&n) >= 5000);
    raft.raft.commit_index = 20;
    assert_int_equal(node_behind_ms(&n), 0);
}

static void count_not_listed(void *count, enum log_level level, const char *line)
{
    (void)level;
    *(unsigned *)count += strstr(line, "event=not_listed") != NULL;
}

/* An apply has one entry for each service, and the node looks after each of them. */
TEST(what_the_host_does_not_list_is_logged_once_for_each_changed_service)
{
    static struct node_config config;
    static struct daemon d;
    static struct state s;
    unsigned count = 0;

    d.config = &config;
    d.node.state = &s;
    d.node.acts_from = s.applied_index = 1;
    log_set_sink(count_not_listed, &count);
    for (unsigned i = 0; i < 3; i++) {
        struct service *svc = &s.services[s.service_end++];

        svc->present = true;
        svc->config_version = ++s.config_version;
        svc->config.notify_count = 1;
        text_set(svc->config.notify[0].receiver.to, NAME_MAX_BYTES, "chat");
        daemon_say_missing(&d);
        daemon_say_missing(&d);
        assert_int_equal(count, i + 1);
    }
    log_set_sink(NULL, NULL);
}

static void only_a_remark(void *ctx, service_id service, struct api_promises *out)
{
    (void)ctx, (void)service;
    text_set(out->remark, sizeof out->remark, "a remark");
}

TEST(another_timing_in_the_nodes_file_is_a_warning_about_every_service)
{
    static struct node_config config = { .timing = PROFILE_METRO };
    static struct state s = { .service_end = 2 };
    static struct daemon d = { .config = &config, .node.state = &s };
    struct api_hooks hooks = daemon_describe(&d);
    struct api_trouble same, other;
    struct api *api;
    bool closed = false;

    s.election_ms = raft_timing_of(PROFILE_METRO).election_ms;
    s.services[0].present = s.services[1].present = true;
    text_set(s.services[0].config.name, NAME_MAX_BYTES, "app");
    text_set(s.services[1].config.name, NAME_MAX_BYTES, "shop");
    hooks.state = state_of;
    hooks.promises = only_a_remark;
    assert_int_equal(uv_loop_init(&d.loop), 0);
    api = api_create(&d.loop, &hooks);
    api_own_trouble(api, &same);
    config.timing = PROFILE_REGION;
    api_own_trouble(api, &other);
    api_destroy(api, set_flag, &closed);
    (void)uv_run(&d.loop, UV_RUN_DEFAULT);
    assert_true(closed && uv_loop_close(&d.loop) == 0);
    assert_false(same.services[0] || same.services[1]);
    assert_string_equal(same.text, "a remark");
    assert_true(other.services[0] && other.services[1]);
    assert_says(other.text, "timing is not the cluster's");
}

static struct api_node host;
static const char *service_trouble;

static void as_the_service_is(void *ctx, service_id service, struct api_promises *out)
{
    (void)ctx, (void)service;
    text_set(out->trouble, sizeof out->trouble, "%s", service_trouble);
}

static void as_the_host_is(void *ctx, struct api_node *out)
{
    static struct allowed nothing;

    (void)ctx;
    *out = host;
    out->allowed = &nothing;
}

static void tell_others(struct api_trouble *out)
{
    static struct state s;
    static struct daemon d;
    const struct api_hooks hooks = {
        .ctx = &d, .state = state_of, .node = as_the_host_is, .promises = as_the_service_is
    };
    struct api *api;
    bool closed = false;

    d.node.state = &s;
    s.service_end = 1;
    s.services[0].present = true;
    s.members[0] = (struct member){ .id = 1, .voter = true };
    s.members[1] = (struct member){ .id = 2 };
    assert_int_equal(uv_loop_init(&d.loop), 0);
    api = api_create(&d.loop, &hooks);
    api_own_trouble(api, out);
    api_destroy(api, set_flag, &closed);
    (void)uv_run(&d.loop, UV_RUN_DEFAULT);
    assert_true(closed && uv_loop_close(&d.loop) == 0);
}

TEST(other_nodes_are_told_what_is_critical_before_any_warning)
{
    struct api_trouble told;

    host = (struct api_node){ .tls_error = "bad", .space.level = SPACE_SHORT, .data_dir = "/d" };
    service_trouble = "a trouble";
    tell_others(&told);
    assert_says(told.text, "would not start again");
}

TEST(a_disk_that_takes_no_new_file_is_a_warning_about_every_service)
{
    const struct space spaces[] = { { .level = SPACE_LOW }, { .level = SPACE_SHORT }, { .read_only = true } };
    struct api_trouble told;

    service_trouble = "";
    for (unsigned i = 0; i < 3; i++) {
        host = (struct api_node){ .space = spaces[i], .data_dir = "/d" };
        tell_others(&told);
        assert_int_equal(told.services[0], i > 0);
    }
}

TEST(a_file_that_cannot_be_used_does_not_hide_a_missing_authority)
{
    struct api_trouble told;

    host = (struct api_node){ .tls_error = "bad", .distrusted = "b1" };
    service_trouble = "";
    tell_others(&told);
    assert_says(told.text, "restart no node");
}

TEST(a_missing_authority_is_a_warning_about_every_service)
{
    struct api_trouble told;

    host = (struct api_node){ .distrusted = "b1" };
    service_trouble = "";
    tell_others(&told);
    assert_true(told.services[0]);
}

TEST(a_certificate_that_has_ended_is_a_warning_about_every_service_and_one_that_ends_soon_is_not)
{
    int64_t now_s = clock_wall_ms() / 1000;
    struct api_trouble told;

    host =
        (struct api_node){ .tls = true, .validity = { .certificate_end_s = now_s - 1, .authority_end_s = 2 * now_s } };
    service_trouble = "";
    tell_others(&told);
    assert_true(told.services[0]);
    host.validity.certificate_end_s = now_s + 10 * 86400;
    tell_others(&told);
    assert_string_not_equal(told.text, "");
    assert_false(told.services[0]);
}

TEST(a_voter_that_is_behind_warns_the_others_about_every_service)
{
    struct api_trouble told;

    host = (struct api_node){ .id = 1, .site = "none", .behind = true };
    service_trouble = "";
    tell_others(&told);
    assert_true(told.services[0]);
    assert_says(told.text, "behind the leader");
    host.id = 2; /* without a vote or a database */
    tell_others(&told);
    assert_false(told.services[0]);
}
