/* What the line about a service says of a new primary that takes no writes. */
#include "core_fixture.h"

#include "api/api_internal.h"
#include "base/text.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static const struct api_judgement *judge(struct core *k)
{
    static struct api_judgement out;
    static const struct api_promises nothing = { .serving = SERVING_BY_LOG };

    api_judge(&k->state, APP, &nothing, k->now_ms, &out);
    return &out;
}

static void promote_b_and_lose_its_lease(struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B) && core_step(k, STEP_PROMOTE, B) && core_assign(k, STEP_CANARY, B), k);
    assert_accepted(core_expire_alone(k), k);
}

TEST_ON(a_new_primary_that_is_a_standby_again_is_named_in_place_of_its_first_write, struct core *k)
{
    promote_b_and_lose_its_lease(k);
    assert_says(judge(k)->summary, "waits for"); /* its node's opinion may be from before the promotion */
    assert_accepted(core_failed(k, STEP_CANARY, B), k);
    assert_says(judge(k)->summary, "primary site-b is still a standby");
    assert_says(judge(k)->way_out, "SELECT pg_promote() at site-b");
    assert_says(judge(k)->way_out, "promote needs --force=operation");
    core_pass(k, 1000);
    assert_accepted(core_assign(k, STEP_CANARY, B), k);
    assert_says(judge(k)->way_out, "SELECT pg_promote() at site-b");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_says(judge(k)->way_out, "coordctl skip");
    core_app(k)->config.site_count = 3;
    core_app(k)->views[B].verdict = VERDICT_DOWN;
    k->state.members[state_member_slot(&k->state, NODE_B)].heard = false;
    assert_says(judge(k)->way_out, "coordctl promote SITE -s app --force=operation");
}

TEST_ON(the_operation_gives_the_same_way_out_to_whoever_follows_it, struct core *k)
{
    struct json_t *view;

    promote_b_and_lose_its_lease(k);
    assert_accepted(core_failed(k, STEP_CANARY, B), k);
    view = api_view_operation(&k->state, core_operation(k), false, k->now_ms);
    assert_says(json_look_text(view, "way_out"), "SELECT pg_promote() at site-b");
    json_free(view);
}

TEST_ON(a_new_primary_that_gets_no_lease_is_named_too, struct core *k)
{
    promote_b_and_lose_its_lease(k);
    assert_accepted(core_failed(k, STEP_CANARY, B), k);
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_LACKS;
    assert_says(judge(k)->summary, "its server lacks writes that were acknowledged");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_says(judge(k)->way_out, "start coordd");
}

TEST_ON(a_first_write_that_fails_stays_critical_beside_a_lesser_doubt, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B) && core_step(k, STEP_PROMOTE, B) && core_assign(k, STEP_CANARY, B), k);
    assert_accepted(core_failed(k, STEP_CANARY, B), k);
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_OTHER_SERVICE;
    assert_int_equal(judge(k)->health, API_CRITICAL);
    assert_says(judge(k)->summary, "waits for");
}

TEST_ON(no_server_is_to_be_promoted_by_hand_beside_one_that_takes_writes, struct core *k)
{
    promote_b_and_lose_its_lease(k);
    assert_accepted(core_failed(k, STEP_CANARY, B) && core_heard(k, NODE_A, true), k);
    core_app(k)->views[A].opinions[state_member_slot(&k->state, NODE_A)] =
        (struct opinion){ .word = OPINION_UP, .role = ROLE_PRIMARY, .obstacle = OBSTACLE_OPEN };
    assert_accepted(core_pass_in_log(k, 1), k);
    assert_says(judge(k)->summary, "site-a takes writes without a lease");
    assert_null(strstr(judge(k)->way_out, "pg_promote"));
}

static struct opinion *own_opinion(struct core *k, site_id site, node_id node)
{
    return &core_app(k)->views[site].opinions[state_member_slot(&k->state, node)];
}

/* Site-b is the primary, and a standby. Site-a is a closed rival. */
static void leave_a_standby_beside_a_rival(struct core *k)
{
    promote_b_and_lose_its_lease(k);
    assert_accepted(core_failed(k, STEP_CANARY, B) && core_heard(k, NODE_A, true), k);
    core_app(k)->views[A].rival = true;
}

static void add_a_second_rival(struct core *k)
{
    core_app(k)->views[C].rival = true;
    core_app(k)->views[C].executor = NODE_C;
}

TEST_ON(a_closed_rival_does_not_hide_that_the_primary_is_a_standby, struct core *k)
{
    leave_a_standby_beside_a_rival(k);
    assert_says(judge(k)->summary, "without a lease, but the cluster's primary is site-b, which is still a standby");
    assert_says(judge(k)->way_out,
                "only if site-b has every write that you need (it may be an older copy): SELECT pg_p");
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = false;
    assert_says(judge(k)->way_out, "start coordd at site-a");
    assert_null(strstr(judge(k)->way_out, "pg_promote"));
}

TEST_ON(every_rival_is_to_be_stopped_before_a_promotion_by_hand, struct core *k)
{
    leave_a_standby_beside_a_rival(k);
    add_a_second_rival(k);
    assert_says(judge(k)->summary, "compare the servers at site-a and site-c");
    assert_says(judge(k)->way_out, "stop PostgreSQL at site-a and site-c before");
    assert_says(judge(k)->way_out, "pg_promote");
}

TEST_ON(a_closed_rival_does_not_hide_an_open_one, struct core *k)
{
    leave_a_standby_beside_a_rival(k);
    add_a_second_rival(k);
    own_opinion(k, C, NODE_C)->glass_timeline = 2;
    assert_says(judge(k)->summary, "site-c takes writes without a lease");
    assert_says(judge(k)->way_out, "stop PostgreSQL at site-c and site-a before");
    assert_null(strstr(judge(k)->way_out, "pg_promote"));
}

TEST_ON(a_closed_rival_does_not_hide_one_whose_node_is_silent, struct core *k)
{
    leave_a_standby_beside_a_rival(k);
    add_a_second_rival(k);
    k->state.members[state_member_slot(&k->state, NODE_C)].heard = false;
    assert_says(judge(k)->way_out, "start coordd at site-c; if its server is lost for good, stop the others");
}

TEST_ON(a_rival_is_not_to_be_given_up_for_an_older_copy, struct core *k)
{
    leave_a_standby_beside_a_rival(k);
    own_opinion(k, B, NODE_B)->obstacle = OBSTACLE_LACKS;
    assert_says(judge(k)->way_out, "site-b has an older copy");
    assert_null(strstr(judge(k)->way_out, "stop PostgreSQL"));
}
