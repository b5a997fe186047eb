/* The invariants that no entry may break, the look-ups, and the ring of events. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static void assert_broken(struct core *k, const char *part)
{
    struct error err = ERROR_NONE;

    assert_int_equal(state_check(&k->state, &err), STATUS_FAILED);
    assert_int_equal(state_check(&k->state, NULL), STATUS_FAILED);
    assert_says(err.text, part);
}

TEST_ON(a_healthy_state_is_sound, struct core *k)
{
    assert_int_equal(state_check(&k->state, NULL), STATUS_OK);
}

/* Without core_apply(), which would copy and check all services after each. */
static bool put_service(struct core *k, unsigned number)
{
    struct service_config *config = &core_command(k, COMMAND_SERVICE_PUT)->service_put.config;

    core_config(config);
    text_set(config->name, sizeof config->name, "app%u", number);
    fsm_apply(&k->state, k->state.applied_index + 1, &k->command, &k->outcome);
    return k->outcome.status == STATUS_OK;
}

TEST_ON(a_cluster_has_room_for_250_services, struct core *k)
{
    for (unsigned number = 2; number <= 250; number++)
        assert_accepted(put_service(k, number), k);
    assert_refused(put_service(k, 251), k);
    core_expect_reason(k, "service app251: a cluster has room for 250 services");
    assert_int_equal(state_check(&k->state, NULL), STATUS_OK);
}

TEST_ON(an_epoch_above_the_counter_is_noticed, struct core *k)
{
    k->state.epoch_counter--;
    assert_broken(k, "above the counter");
}

TEST_ON(a_lease_of_another_site_than_the_primary_is_noticed, struct core *k)
{
    core_app(k)->primary = B;
    assert_broken(k, "the lease is site-a's, the primary is site-b");
}

TEST_ON(a_live_lease_without_holder_or_ttl_is_noticed, struct core *k)
{
    struct lease *lease = &core_app(k)->lease;

    lease->holder = 0;
    assert_broken(k, "without ttl or holder");
    lease->holder = NODE_A;
    lease->ttl_ms = 0;
    assert_broken(k, "without ttl or holder");
}

TEST_ON(a_certificate_under_a_live_lease_is_noticed, struct core *k)
{
    certificate_give(&core_app(k)->proof, CERT_OPERATOR, core_app(k)->lease.epoch, k->state.applied_index);
    assert_broken(k, "a certificate was given under a live lease");
}

TEST_ON(two_services_with_one_epoch_are_noticed, struct core *k)
{
    k->state.services[5] = *core_app(k);
    k->state.service_end = 6;
    assert_broken(k, "share epoch");
}

TEST_ON(promises_that_end_under_a_live_lease_are_noticed, struct core *k)
{
    core_app(k)->lease.promises_ended_index = k->state.applied_index;
    assert_broken(k, "under a lease that is live");
    assert_accepted(core_expire_alone(k), k);
    core_app(k)->lease.promises_ended_index = k->state.applied_index + 1;
    assert_broken(k, "promises ended at");
}

TEST_ON(an_executor_whose_entry_is_not_applied_is_noticed, struct core *k)
{
    struct site_view *view = &core_app(k)->views[B];

    view->executor_index = k->state.applied_index + 1;
    assert_broken(k, "the executor at site-b was named by entry");
    view->executor_index = 0;
    assert_broken(k, "the executor at site-b was named by entry 0");
    view->executor = 0;
    view->executor_index = 1;
    assert_broken(k, "the executor at site-b");
}

TEST_ON(a_holder_that_knows_the_future_is_noticed, struct core *k)
{
    core_app(k)->lease.enforcement.known_index = k->state.applied_index + 1;
    assert_broken(k, "its holder knows entry");
}

TEST_ON(a_running_operation_over_a_live_lease_is_noticed, struct core *k)
{
    core_begin_failover(k);
    core_app(k)->lease.state = LEASE_LIVE;
    core_app(k)->lease.promises_ended_index = 0;
    core_app(k)->proof = (struct proof){ 0 };
    assert_broken(k, "live under a running operation");
}

TEST_ON(a_promoted_operation_without_a_new_epoch_is_noticed, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    core_operation(k)->new_epoch = core_operation(k)->old_epoch;
    assert_broken(k, "without a new epoch");
    core_operation(k)->state = OPERATION_DONE;
    assert_broken(k, "without a new epoch");
}

TEST_ON(a_promotion_to_another_site_than_the_primary_is_noticed, struct core *k)
{
    core_ready_to_follow(k);
    core_operation(k)->to = A;
    assert_broken(k, "promoted to site-a, primary is site-b");
    core_operation(k)->run_count = RUNS_MAX + 1;
    assert_broken(k, " runs");
}

TEST_ON(a_member_that_cannot_read_the_log_is_noticed, struct core *k)
{
    k->state.members[0].version = k->state.cluster_version++;
    assert_broken(k, "node a1 reads up to version");
}

TEST_ON(a_service_that_was_removed_counts_for_nothing, struct core *k)
{
    core_app(k)->present = false;
    core_app(k)->lease.holder = 0;
    assert_int_equal(state_check(&k->state, NULL), STATUS_OK);
    assert_int_equal(state_service(&k->state, "app"), SERVICE_NONE);
    assert_false(state_site_is_primary(&k->state, A));
}

TEST_ON(services_that_never_had_a_lease_share_no_epoch, struct core *k)
{
    struct service_config config = core_app(k)->config;

    for (unsigned i = 0; i < 2; i++) {
        text_set(config.name, sizeof config.name, "new%u", i);
        assert_accepted(core_configure(k, &config), k); /* which checks the state */
    }
}

TEST_ON(names_lead_to_numbers_and_back, struct core *k)
{
    assert_int_equal(state_site(&k->state, "site-b"), B);
    assert_int_equal(state_site(&k->state, "nowhere"), SITE_NONE);
    assert_int_equal(state_site(&k->state, ""), SITE_NONE);
    assert_int_equal(state_service(&k->state, "app"), APP);
    assert_int_equal(state_service(&k->state, "other"), SERVICE_NONE);
    assert_string_equal(state_site_name(&k->state, A), "site-a");
    assert_string_equal(state_site_name(&k->state, SITE_NONE), "none");
    assert_string_equal(state_site_name(&k->state, SITES_MAX - 1), "none");
    assert_string_equal(state_node_name(&k->state, NODE_C), "c1");
    assert_string_equal(state_node_name(&k->state, 0), "none");
    assert_int_equal(state_member_count(&k->state), 3);
    assert_int_equal(state_member_slot(&k->state, 99), -1);
    assert_int_equal(state_member_slot(&k->state, 0), -1); /* though free slots have it */
    assert_string_equal(verdict_word(VERDICT_COUNT), "no_verdict");
}

TEST_ON(a_sites_node_is_the_first_that_is_heard, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_int_equal(state_site_node(&k->state, A), NODE_A);
    k->state.members[0].heard = false;
    assert_int_equal(state_site_node(&k->state, A), 15);
    k->state.members[4].heard = false;
    assert_int_equal(state_site_node(&k->state, A), NODE_A);
    assert_int_equal(state_site_node(&k->state, 5), 0);
}

TEST_ON(only_an_armed_unpaused_service_out_of_shadow_is_enforced, struct core *k)
{
    struct service *svc = core_app(k);

    for (unsigned bits = 0; bits < 8; bits++) {
        svc->armed = (bits & 1) != 0;
        svc->paused = (bits & 2) != 0;
        svc->config.mode = (bits & 4) != 0 ? MODE_SHADOW : MODE_PROPOSE;
        assert_true(service_enforced(svc) == (bits == 1));
    }
}

TEST_ON(the_last_events_are_kept, struct core *k)
{
    uint64_t first = k->state.events.last_number;

    for (unsigned i = 0; i < EVENTS_MAX + 10; i++)
        event_add(&k->state, FACT_STEP_SKIPPED, APP, A, 7, "%u\tskipped", i);
    assert_int_equal(k->state.events.last_number, first + EVENTS_MAX + 10);
    assert_null(event_get(&k->state, 0));
    assert_null(event_get(&k->state, first + 10));
    assert_string_equal(event_get(&k->state, first + 11)->facts, "app\t10\tskipped");
    assert_null(event_get(&k->state, k->state.events.last_number + 1));
    assert_int_equal(event_get(&k->state, first + 11)->at_ms, k->state.now_ms);
    assert_string_equal(event_kind_word(EVENT_KIND_COUNT), "no_kind");
}

static const char *said(struct core *k, sentence_each each, void *ctx)
{
    static struct sentence last;

    last = event_say(&k->state, event_get(&k->state, k->state.events.last_number), each, ctx);
    return last.text;
}

static void note(void *ctx, const char *name, const char *value)
{
    text_add(ctx, 200, "%s=%s;", name, value);
}

TEST_ON(an_event_becomes_a_sentence_where_it_is_read, struct core *k)
{
    char facts[200] = "";

    event_add(&k->state, FACT_OPINION, APP, B, 0, "a1\tfailed\tup\tread, write");
    assert_string_equal(said(k, note, facts), "node a1 says app of site-b is failed (was up); failed: read, write");
    assert_string_equal(facts, "node=a1;opinion=failed;before=up;looks=read, write;");
    event_add(&k->state, FACT_OPINION, APP, B, 0, "a1\tup\tfailed\t");
    assert_string_equal(said(k, NULL, NULL), "node a1 says app of site-b is up (was failed)");
    event_add(&k->state, FACT_PAUSED, APP, SITE_NONE, 0, "\talice\t%s", "new\tkernel"); /* the last takes all */
    assert_string_equal(said(k, NULL, NULL), "app paused by alice: new\tkernel");
    event_add(&k->state, FACT_WITHDRAWN, APP, A, 12, "");
    assert_string_equal(said(k, NULL, NULL), "operation 12 withdrawn: site-a is back");
}

TEST_ON(a_reason_stays_facts_inside_an_event, struct core *k)
{
    struct phrase by = phrase_of(PHRASE_BY, "%s\t%s", "alice", "new\tkernel");
    struct phrase paused = phrase_of(PHRASE_PAUSED, "%d\t%s\t%s", 14000, by.facts, "app");
    char facts[200] = "";

    assert_string_equal(paused.facts, "\002paused\t14000\t\002by\talice\tnew\tkernel\003\tapp\003");
    event_add(&k->state, FACT_GATE, APP, B, 0, "paused\t%s", paused.facts);
    assert_string_equal(said(k, note, facts), "app is not moved to site-b: gate paused: it is paused 14 s longer, by "
                                              "alice: new\tkernel (coordctl resume app)");
    assert_non_null(strstr(facts, ";cause=paused;"));
}

TEST_ON(a_phrase_that_is_cut_or_unknown_is_said_as_far_as_it_goes, struct core *k)
{
    struct phrase p = phrase_quote("disk full");

    (void)k;
    assert_string_equal(phrase_say(phrase_quote("\002newer\t7\003")).text, " newer 7 ");
    assert_string_equal(phrase_say(phrase_quote("\002skipped\talice")).text, "skipped by alice: ");
    for (int i = 0; i < PHRASE_MAX_BYTES; i++) {
        p = phrase_of(PHRASE_BY, "a\t%s", p.facts);
        assert_null(strpbrk(phrase_say(p).text, "\002\003"));
    }
}

/* Or a reader would see the marks. */
TEST_ON(every_sentence_closes_what_it_opens, struct core *k)
{
    for (int fact = 0; fact < FACT_COUNT; fact++) {
        event_add(&k->state, (enum fact)fact, APP, A, 7, "1\t2\t3\t4\t5\t6\t7");
        assert_null(strpbrk(said(k, NULL, NULL), "{}[]"));
    }
    for (int kind = 0; kind < PHRASE_COUNT; kind++)
        assert_null(strpbrk(phrase_say(phrase_of((enum phrase_kind)kind, "1\t2\t3\t4")).text, "{}[]\002"));
}

/* For most orders the event is the only record of the reason, and a report shows it to an auditor. */
TEST_ON(the_longest_reason_of_the_longest_name_is_kept_whole, struct core *k)
{
    core_speak_at_length(k);
    assert_accepted(core_renew(k, false), k);
    assert_accepted(core_start_promotion(k, B, 0), k);
    core_expect_whole_reason(k, EVENT_OPERATION, "starts");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_stop_a_and_vouch(k), k);
    core_expect_whole_reason(k, EVENT_ALARM, "vouches");
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_skip(k, "dns"), k);
    core_expect_whole_reason(k, EVENT_ALARM, "skipped");
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    core_expect_whole_reason(k, EVENT_SERVICE, "paused");
    assert_non_null(strstr(phrase_say(core_app(k)->paused_why).text, "000...")); /* `status` has less room */
}

TEST_ON(so_is_that_of_an_approval_and_an_abort, struct core *k)
{
    core_speak_at_length(k);
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    assert_accepted(core_approve(k), k);
    core_expect_whole_reason(k, EVENT_OPERATION, "approved");
    assert_accepted(core_abort(k), k);
    core_expect_whole_reason(k, EVENT_OPERATION, "aborted by");
}

TEST_ON(so_is_that_of_a_takeover, struct core *k)
{
    core_speak_at_length(k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    core_expect_whole_reason(k, EVENT_OPERATION, "run again");
}

TEST_ON(an_event_is_cut_rather_than_overrun, struct core *k)
{
    char text[SENTENCE_TEXT_MAX_BYTES * 2];

    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    event_add(&k->state, FACT_STEP_SKIPPED, APP, A, 7, "%s", text);
    assert_int_equal(strlen(event_get(&k->state, k->state.events.last_number)->facts), EVENT_FACTS_MAX_BYTES - 1);
    (void)said(k, NULL, NULL);
}

/* --- another node's snapshot, and a state that was kept --- */

TEST_ON(a_state_that_takes_something_back_is_not_taken, struct core *k)
{
    struct state *now = &k->state, *next = &k->before;
    uint64_t *rising[] = { &next->applied_index, &next->epoch_counter, &next->config_version, &next->next_member_id,
                           &next->generation };

    *next = *now;
    assert_null(state_takes_back(now, next));
    for (size_t i = 0; i < sizeof rising / sizeof rising[0]; i++) {
        *rising[i] -= 1;
        assert_non_null(strstr(state_takes_back(now, next), "only rises"));
        *rising[i] += 2;
        assert_null(state_takes_back(now, next));
    }
    next->cluster_version = 0;
    assert_non_null(strstr(state_takes_back(now, next), "only rises"));
    *next = *now;
    next->epoch_counter += GENERATION_EPOCHS;
    assert_non_null(strstr(state_takes_back(now, next), "far above"));
    next->generation++;
    assert_null(state_takes_back(now, next));
    next->cluster_id++;
    assert_non_null(strstr(state_takes_back(now, next), "another cluster"));
    now->cluster_id = 0;
    assert_null(state_takes_back(now, next)); /* it has just joined */
}

/* Also when the same state is gone back to twice. */
TEST_ON(a_kept_state_goes_on_above_all_that_was_given_since, struct core *k)
{
    struct state *first = &k->before;
    uint64_t index = k->state.applied_index + 5000;

    *first = k->state;
    state_go_on(first, 2, index);
    assert_int_equal(first->applied_index, index);
    assert_true(first->epoch_counter - k->state.epoch_counter >= 10000000 * (uint64_t)GENERATION_EPOCHS);
    assert_true(first->next_member_id > k->state.next_member_id + NODES_MAX);
    assert_int_equal(state_check(first, NULL), STATUS_OK);
    state_go_on(&k->state, 3, index);
    assert_true(k->state.epoch_counter >= first->epoch_counter + 10000000 * (uint64_t)GENERATION_EPOCHS);
    assert_true(k->state.next_member_id > first->next_member_id);
}

TEST_ON(a_later_kept_state_goes_on_above_an_earlier_one_that_was_tried_first, struct core *k)
{
    struct state *earlier = &k->before;

    *earlier = k->state;
    k->state.generation = 3;
    state_go_on(earlier, 4, 5000);
    state_go_on(&k->state, 5, 6000);
    assert_true(k->state.epoch_counter >= earlier->epoch_counter + 10000000 * (uint64_t)GENERATION_EPOCHS);
    assert_true(k->state.next_member_id > earlier->next_member_id);
}

TEST_ON(a_line_end_is_found_in_the_name_of_a_site_a_member_a_step_or_a_runbook, struct core *k)
{
    char *names[] = { k->state.sites[B].name, k->state.members[0].name, core_operation(k)->runs[0].name,
                      core_operation(k)->runbook };

    core_begin_failover(k);
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        char first = names[i][0];

        names[i][0] = '\n';
        assert_false(state_is_sound(&k->state));
        names[i][0] = first;
        assert_true(state_is_sound(&k->state));
    }
}

/* Writes `wrong` into a member of a sound state, which `is_taken` must then refuse. */
#define EXPECT_REFUSED(is_taken, member, wrong)                                                                        \
    do {                                                                                                               \
        __typeof__(member) was = (member);                                                                             \
        assert_true(is_taken(&k->state));                                                                              \
        (member) = (wrong);                                                                                            \
        assert_false(is_taken(&k->state));                                                                             \
        (member) = was;                                                                                                \
    } while (0)

static bool has_a_snapshot(const struct state *s)
{
    static uint8_t bytes[SNAPSHOT_MAX_BYTES];
    size_t length;

    return snapshot_encode(s, bytes, sizeof bytes, &length) == STATUS_OK;
}

TEST_ON(a_false_leader_cannot_send_an_index_that_points_outside_the_state, struct core *k)
{
    struct service *svc = core_app(k);

    svc->lease.site = svc->primary = SITE_NONE;
    assert_false(state_is_sound(&k->state));
    svc->lease.site = svc->primary = A;
    svc->partner.site = SITE_NONE;
    EXPECT_REFUSED(state_is_sound, svc->partner.in_sync, true);
    core_begin_failover(k);
    EXPECT_REFUSED(state_is_sound, svc->operation.service, 1);
    EXPECT_REFUSED(state_is_sound, svc->operation.from, SITE_NONE);
    EXPECT_REFUSED(has_a_snapshot, svc->operation.to, SITE_NONE);
    EXPECT_REFUSED(has_a_snapshot, svc->operation.runs[0].site, SITE_NONE);
    svc->lease.state = LEASE_NONE;
    svc->lease.promises_ended_index = 0;
    EXPECT_REFUSED(state_is_sound, svc->primary, SITE_NONE);
}

TEST_ON(nor_a_time_with_which_sums_overflow, struct core *k)
{
    struct step_run *run = &core_operation(k)->runs[0];

    core_begin_failover(k);
    run->retry_after_ms = RUN_HELD_MS;
    EXPECT_REFUSED(has_a_snapshot, run->retry_after_ms, RUN_HELD_MS - 1);
    EXPECT_REFUSED(has_a_snapshot, run->retry_after_ms, -1);
    EXPECT_REFUSED(has_a_snapshot, run->assigned_ms, -1);
    EXPECT_REFUSED(has_a_snapshot, run->assigned_ms, INT64_MAX);
}
