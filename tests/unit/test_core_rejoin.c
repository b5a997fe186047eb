/* When the directory of an old primary may be rewritten: each condition is taken away alone. */
#include "core_fixture.h"

#include "core/rejoin.h"

AROUND_EACH_TEST(core_setup, core_teardown);

/* The service is at A, and B's server was the primary before. */
static const char *objection(struct core *k)
{
    return rejoin_objection(&k->state, APP, B, NODE_B);
}

TEST_ON(it_waits_for_a_new_primary_that_leads, struct core *k)
{
    struct service *svc = core_app(k);

    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_null(objection(k));
    svc->mark.lsn = 0; /* promoted, and not heard of since */
    assert_non_null(strstr(objection(k), "no live lease yet"));
    svc->mark.lsn = 0x9000;
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_non_null(strstr(objection(k), "this node does not reach the new primary"));
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_expire(k), k);
    assert_non_null(strstr(objection(k), "no live lease yet"));
}

/* A synchronous service takes no writes until its standby is back. */
TEST_ON(a_witness_without_a_path_to_the_primary_does_not_hold_it_up, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED);
    assert_null(objection(k));
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = false; /* its opinion may be old */
    assert_non_null(strstr(objection(k), "not seen to write"));
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = true;
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_GRAY, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    assert_non_null(strstr(objection(k), "not seen to write"));
}

TEST_ON(it_is_nobody_elses_server, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_non_null(strstr(rejoin_objection(&k->state, APP, A, NODE_A), "the service's primary"));
    assert_non_null(strstr(rejoin_objection(&k->state, APP, B, NODE_C), "another node is this site's executor"));
    assert_non_null(strstr(rejoin_objection(&k->state, APP, SITE_NONE, NODE_B), "no database"));
}

TEST_ON(people_and_operations_are_not_disturbed, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_non_null(strstr(objection(k), "a person works on it"));
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_non_null(strstr(objection(k), "an operation is under way"));
    core_operation(k)->state = OPERATION_UNDOING;
    assert_null(strstr(objection(k), "an operation is under way"));
}

TEST_ON(what_is_rewritten_is_not_promoted, struct core *k)
{
    struct opinion *own = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    core_ready_to_promote(k);
    assert_false(rejoin_announced(&k->state, APP, B, NODE_B));
    own->obstacle = OBSTACLE_REJOINS;
    assert_true(rejoin_announced(&k->state, APP, B, NODE_B));
    assert_refused(core_promote(k, B), k);
    own->obstacle = OBSTACLE_NONE;
    assert_accepted(core_promote(k, B), k);
}

static bool order(struct core *k, site_id site)
{
    core_command(k, COMMAND_REJOIN)->rejoin = (struct command_rejoin){ APP, site };
    return core_apply(k);
}

TEST_ON(an_order_is_refused_for_a_server_that_may_be_of_another_service, struct core *k)
{
    struct opinion *own = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    core_app(k)->views[B].unreceived_ms = 1;
    own->obstacle = OBSTACLE_UNCONFIRMED;
    assert_refused(order(k, B), k);
    own->obstacle = OBSTACLE_SILENT;
    assert_accepted(order(k, B), k);
}

static bool receives(struct core *k, bool streaming)
{
    struct command *c = core_command(k, COMMAND_OPINION);

    c->opinion = (struct command_opinion){ .node = NODE_B, .service = APP, .site = B };
    c->opinion.opinion = core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];
    c->opinion.opinion.streaming = streaming;
    return core_apply(k);
}

TEST_ON(a_standby_that_receives_nothing_is_looked_at_too, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(receives(k, false), k);
    core_pass(k, 59000);
    assert_accepted(core_renew(k, true), k);
    assert_true(core_app(k)->views[B].behind);
    assert_int_equal(rejoin_scope(&k->state, APP, B, 0), REJOIN_OLD_PRIMARY); /* its server may just be starting */
    core_pass(k, 1000);
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(rejoin_scope(&k->state, APP, B, 0), REJOIN_STUCK);
}

TEST_ON(a_person_orders_it_for_a_minute, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_accepted(receives(k, true), k);
    assert_refused(order(k, A), k);
    assert_non_null(strstr(k->outcome.reason, "the service's primary"));
    assert_refused(order(k, B), k);
    assert_non_null(strstr(k->outcome.reason, "receives from the primary already"));
    assert_refused(order(k, C), k);
    assert_accepted(receives(k, false), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_refused(order(k, B), k);
    assert_non_null(strstr(k->outcome.reason, "start coordd there"));
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(order(k, B), k);
    assert_int_equal(rejoin_scope(&k->state, APP, B, 0), REJOIN_ORDERED);
    assert_int_not_equal(rejoin_scope(&k->state, APP, B, core_app(k)->views[B].rejoin_until_ms), REJOIN_ORDERED);
    core_pass(k, 60000);
    assert_accepted(core_renew(k, true), k);
    assert_int_not_equal(rejoin_scope(&k->state, APP, B, 0), REJOIN_ORDERED);
}

TEST_ON(it_is_not_ordered_while_the_node_says_that_it_has_begun, struct core *k)
{
    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    assert_accepted(receives(k, false), k);
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_REJOINS;
    assert_refused(order(k, B), k);
    core_expect_reason(k, "it is being made a standby already");
}

TEST_ON(a_standby_that_receives_is_not_stuck, struct core *k)
{
    assert_int_equal(rejoin_scope(&k->state, APP, B, 0), REJOIN_OLD_PRIMARY);
}

TEST_ON(a_site_that_the_service_does_not_list_is_left_alone, struct core *k)
{
    assert_non_null(strstr(rejoin_objection(&k->state, APP, C, NODE_C), "no database"));
    core_app(k)->present = false;
    assert_non_null(strstr(objection(k), "no database"));
}

/* DNS that cannot be changed must not leave the service without a standby. */
TEST_ON(it_does_not_wait_for_the_steps_that_follow_the_first_write, struct core *k)
{
    core_ready_to_follow(k);
    k->holding.timeline = 2;
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_true(operation_active(core_operation(k)));
    assert_null(rejoin_objection(&k->state, APP, A, NODE_A));
}

/* Bit i: the directory may be rewritten under scope i. */
static unsigned scopes(struct directory_signs signs, bool runs)
{
    unsigned found = 0;

    for (enum rejoin_scope scope = REJOIN_UNFINISHED; scope <= REJOIN_ORDERED; scope++)
        found |= (unsigned)directory_may_be_rewritten(&signs, runs, scope) << scope;
    return found;
}

TEST(each_scope_names_its_own_directories)
{
    const unsigned ordered = 1u << REJOIN_ORDERED, all = 2 * ordered - 1, old = all & ~(1u << REJOIN_UNFINISHED);

    assert_int_equal(scopes((struct directory_signs){ 0 }, true), old);
    assert_int_equal(scopes((struct directory_signs){ .broke_off = true }, false), old);
    assert_int_equal(scopes((struct directory_signs){ 0 }, false), ordered | 1u << REJOIN_ENDED);
    assert_int_equal(scopes((struct directory_signs){ .standby = true }, true), ordered | 1u << REJOIN_STUCK);
    assert_int_equal(scopes((struct directory_signs){ .standby = true, .broke_off = true }, false), ordered);
    assert_int_equal(scopes((struct directory_signs){ .restores = true }, true), ordered);
    assert_int_equal(scopes((struct directory_signs){ .restores = true, .rejoining = true }, true), ordered);
    assert_int_equal(scopes((struct directory_signs){ .rejoining = true, .standby = true }, false), all);
    assert_int_equal(scopes((struct directory_signs){ .rejoining = true, .glass_broken = true }, true), 0);
}

TEST(only_the_primary_and_a_crashed_standby_are_started)
{
    assert_int_equal(directory_start(&(struct directory_signs){ 0 }, true), START_DUE);
    assert_int_equal(directory_start(&(struct directory_signs){ .glass_broken = true }, true), START_GLASS_BROKEN);
    assert_int_equal(directory_start(&(struct directory_signs){ .standby = true, .broke_off = true }, false),
                     START_DUE);
    assert_int_equal(directory_start(&(struct directory_signs){ .standby = true }, false), START_UNWANTED);
    assert_int_equal(directory_start(&(struct directory_signs){ .broke_off = true }, false), START_UNWANTED);
}
