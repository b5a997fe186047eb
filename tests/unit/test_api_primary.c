/* `coordctl status` and the page that load balancers ask say the same of a primary, at every moment around the end of its lease and of promises. */
#include "core_fixture.h"

#include "api/api_internal.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static struct serving_seen seen; /* by the node that is asked */
static int64_t now_us;
static bool catching_up; /* it has started, and not yet applied what the others decided meanwhile */

static const struct state *hook_state(void *ctx)
{
    return &((struct core *)ctx)->state;
}

static void hook_node(void *ctx, struct api_node *out)
{
    (void)ctx;
    *out = (struct api_node){ .id = NODE_A, .name = "a1", .role = "follower" };
}

static void hook_promises(void *ctx, service_id service, struct api_promises *out)
{
    out->serving = serving_now(&hook_state(ctx)->services[service], &seen, now_us);
}

static bool hook_place_known(void *ctx, service_id service)
{
    return !catching_up && serving_place_known(&hook_state(ctx)->services[service], &seen, now_us);
}

static bool lag_is_current;

static bool hook_lag(void *ctx, service_id service, site_id site, struct prober_lag *out)
{
    (void)ctx;
    (void)service;
    (void)site;
    *out = (struct prober_lag){ .ms = 20, .current = lag_is_current };
    return true;
}

static struct api_hooks hooks = {
    .state = hook_state, .node = hook_node, .promises = hook_promises, .place_known = hook_place_known, .lag = hook_lag
};

static bool shows_lag(struct core *k, bool current)
{
    struct api api = { .hooks = hooks };
    struct json_t *service;
    bool shows;

    api.hooks.ctx = k;
    lag_is_current = current;
    service = api_view_service(&api, APP, k->now_ms);
    shows = json_look_int(json_item(json_look(service, "sites"), 1), "lag_ms", 0) == 20;
    json_free(service);
    return shows;
}

TEST_ON(an_old_lag_is_shown_only_once_the_primary_writes_no_more, struct core *k)
{
    assert_true(shows_lag(k, true));
    assert_false(shows_lag(k, false));
    assert_accepted(core_expire(k), k);
    assert_true(shows_lag(k, false));
    core_app(k)->lease.enforcement.enforcing = false;
    assert_false(shows_lag(k, false));
}

static bool commits_wait(struct core *k, enum replication mode, bool in_sync)
{
    struct api api = { .hooks = hooks };
    struct json_t *service;
    bool waits;

    api.hooks.ctx = k;
    core_app(k)->config.replication = mode;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = in_sync };
    service = api_view_service(&api, APP, k->now_ms);
    waits = json_look_bool(json_look(service, "replication"), "commits_wait");
    json_free(service);
    return waits;
}

TEST_ON(commits_wait_only_under_sync_and_without_a_partner, struct core *k)
{
    assert_true(commits_wait(k, REPLICATION_SYNC, false));
    assert_false(commits_wait(k, REPLICATION_SYNC, true));
    assert_false(commits_wait(k, REPLICATION_DEGRADABLE, false));
}

/* Both answers now; fails when they differ. True: the primary may write. */
static bool both_say(struct core *k)
{
    struct api api = { .hooks = hooks };
    const char *why, *what, *summary;
    struct json_t *service;
    bool balancer, stopped;

    api.hooks.ctx = k;
    balancer = api_primary(&api, APP, "site-a", &why) == 200;
    service = api_view_service(&api, APP, k->now_ms);
    summary = json_look_text(service, "summary");
    what = json_look_text(json_look(service, "promises"), "what");
    stopped = strstr(summary, "stopped writing") != NULL || strstr(summary, "nothing is written") != NULL ||
              strstr(summary, "last knew a leader") != NULL;
    if (balancer == stopped || (what != NULL && balancer != text_equal(what, "serving")))
        fail_msg("%lld us: a load balancer is told %s, and status says: %s", (long long)now_us,
                 balancer ? "the primary" : why, summary);
    json_free(service);
    assert_int_equal(api_primary(&api, APP, "site-b", &why), 503);
    return balancer;
}

static void expect_home(struct core *k, const char *site)
{
    struct api api = { .hooks = hooks };
    struct json_t *service;

    api.hooks.ctx = k;
    service = api_view_service(&api, APP, k->now_ms);
    assert_string_equal(json_look_text(service, "home"), site);
    json_free(service);
}

/* After an earlier move, a drill goes to the very site that the services file calls `primary`. */
TEST_ON(a_failback_goes_to_where_a_drill_has_begun, struct core *k)
{
    core_app(k)->drill = (struct drill){ .mode = DRILL_SWITCHOVER, .phase = DRILL_AWAY, .home = B, .away = A };
    expect_home(k, "site-b");
    core_app(k)->drill.phase = DRILL_STOPPED;
    expect_home(k, "site-a");
}

/* With null, coordctl would not take it for a link of the node's chain. */
TEST_ON(the_first_report_that_a_node_keeps_has_an_empty_previous, struct core *k)
{
    struct api api = { .hooks = hooks };
    struct json_t *record;

    api.hooks.ctx = k;
    core_begin_failover(k);
    record = api_report(&api, core_operation(k)->id, "");
    assert_non_null(json_look_text(record, "previous"));
    json_free(record);
}

TEST_ON(a_report_counts_the_switch_off_as_the_fence, struct core *k)
{
    struct api api = { .hooks = hooks };
    struct operation *op = core_operation(k);
    struct json_t *record;

    api.hooks.ctx = k;
    core_begin_failover(k);
    op->runs[op->run_count++] = (struct step_run){
        .step = STEP_SWITCH_OFF, .state = RUN_DONE, .attempt = 1, .ended_ms = op->started_ms + 8000
    };
    op->promoted_ms = op->started_ms + 9000;
    record = api_report(&api, op->id, "");
    assert_int_equal(json_look_int(json_look(record, "phases"), "fence_ms", -1), 8000);
    assert_int_equal(json_look_int(json_look(record, "phases"), "choice_ms", -1), 1000);
    json_free(record);
}

TEST_ON(the_report_of_a_service_that_has_waited_says_that_its_first_events_are_gone, struct core *k)
{
    struct api api = { .hooks = hooks };
    struct json_t *record;

    api.hooks.ctx = k;
    core_lose_a(k);
    for (unsigned i = 0; i < EVENTS_MAX; i++)
        event_add(&k->state, FACT_NODE_STARTED, SERVICE_NONE, SITE_NONE, 0, "a1");
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    record = api_report(&api, core_operation(k)->id, "");
    assert_true(json_look_bool(record, "lines_forgotten"));
    json_free(record);
}

/* True until `end_us`, false from then on. */
static void expect_until(struct core *k, int64_t end_us)
{
    for (now_us = end_us - 5000000; now_us < end_us + 5000000; now_us += 1000)
        assert_int_equal(both_say(k), now_us < end_us);
    now_us = end_us - 1;
    assert_true(both_say(k));
}

TEST_ON(at_the_holder_both_end_with_the_guard, struct core *k)
{
    const struct service *svc = core_app(k);
    int64_t hold_us = ((int64_t)svc->lease.ttl_ms - svc->config.timing.margin_ms) * 1000;

    seen = (struct serving_seen){ .current_us = 90000000, .held = true, .opened_us = 100000000 };
    expect_until(k, seen.opened_us + hold_us);
    seen.on_promises = true;
    expect_until(k, seen.opened_us + hold_us);
    seen.current_us = INT64_MAX / 2; /* a leader that takes no renewal opens no guard */
    expect_until(k, seen.opened_us + hold_us);
}

TEST_ON(at_the_holder_the_guard_stays_open_for_as_long_as_it_was_told, struct core *k)
{
    seen = (struct serving_seen){ .current_us = 100000000, .held = true, .opened_us = 100000000, .hold_ms = 29000 };
    expect_until(k, seen.opened_us + 29000000); /* although apply has lowered the ttl since */
}

/* The log keeps the longer ttl until the next promotion, but the guard is opened for the shorter one. */
TEST_ON(at_the_holder_a_lowered_ttl_counts_at_once, struct core *k)
{
    const struct timing *t = &core_app(k)->config.timing;

    core_app(k)->lease.ttl_ms = 2 * t->ttl_ms;
    seen = (struct serving_seen){ .current_us = -1, .held = true };
    now_us = ((int64_t)t->ttl_ms - t->margin_ms) * 1000;
    assert_false(both_say(k));
    now_us--;
    assert_true(both_say(k));
}

TEST_ON(elsewhere_both_end_when_the_lease_may_have, struct core *k)
{
    seen = (struct serving_seen){ .current_us = 100000000 };
    expect_until(k, seen.current_us + (int64_t)core_app(k)->lease.ttl_ms * 1000);
    seen.current_us = -1;
    now_us = 0;
    assert_false(both_say(k));
}

/* Its guard is open whatever the lease says; that the lease was not moved, only a leader knows. */
TEST_ON(a_server_that_is_not_held_to_its_lease_is_known_by_the_log, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    seen = (struct serving_seen){ .current_us = 100000000, .held = true, .opened_us = 1 };
    expect_until(k, seen.current_us + (int64_t)core_app(k)->lease.ttl_ms * 1000);
}

TEST_ON(after_the_end_in_the_log_neither_says_yes, struct core *k)
{
    assert_accepted(core_expire(k), k);
    now_us = 100000000;
    seen = (struct serving_seen){ .current_us = now_us, .held = true, .opened_us = now_us };
    assert_false(both_say(k));
}

/* What Route 53's health checkers are told. Another site is promoted a ttl after the last renewal at the earliest, and no node hears a leader for longer than
 * it hears renewals: whoever is cut off is silent about the place by then. */
TEST_ON(a_place_is_known_until_another_site_may_be_promoted, struct core *k)
{
    const struct service *svc = core_app(k);
    int64_t ttl_us = (int64_t)svc->lease.ttl_ms * 1000, hold_us = ttl_us - (int64_t)svc->config.timing.margin_ms * 1000;

    seen = (struct serving_seen){ .current_us = 100000000 };
    assert_true(serving_place_known(svc, &seen, 100000000 + ttl_us - 1));
    assert_false(serving_place_known(svc, &seen, 100000000 + ttl_us));
    seen.current_us = -1;
    assert_false(serving_place_known(svc, &seen, 0));
    seen = (struct serving_seen){ .current_us = -1, .held = true, .on_promises = true, .opened_us = 100000000 };
    assert_true(serving_place_known(svc, &seen, 100000000 + hold_us - 1)); /* its server is open: no other one is */
    assert_false(serving_place_known(svc, &seen, 100000000 + hold_us));
    assert_accepted(core_expire(k), k); /* nothing is written, and nobody has been promoted: the place is what it was */
    seen = (struct serving_seen){ .current_us = 100000000 };
    assert_true(serving_place_known(core_app(k), &seen, 100000000));
    seen = (struct serving_seen){ .current_us = -1, .held = true, .opened_us = 100000000 };
    assert_false(serving_place_known(core_app(k), &seen, 100000000));
}

TEST_ON(a_node_that_hears_a_leader_and_has_not_caught_up_names_no_primary, struct core *k)
{
    struct api api = { .hooks = hooks };
    const char *why;

    api.hooks.ctx = k;
    seen = (struct serving_seen){ .current_us = now_us };
    assert_int_equal(api_primary(&api, APP, "site-a", &why), 200);
    catching_up = true;
    assert_int_equal(api_primary(&api, APP, "site-a", &why), 503);
    catching_up = false;
}

/* The lease has ended and nobody renews one, so no entry moves the log's time. */
TEST_ON(the_time_of_a_step_that_hangs_runs_although_the_log_stands_still, struct core *k)
{
    struct json_t *view;
    const struct json_t *step;

    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    view = api_view_operation(&k->state, core_operation(k), true, k->state.now_ms + 9000);
    step = json_item(json_look(view, "steps"), core_run(k, STEP_SEVER, B));
    assert_int_equal(json_look_int(json_look(step, "progress"), "running_ms", -1), 9000);
    json_free(view);
}
