/* Which node of a site the leader names as its executor. */
#include "core/plan.h"
#include "core_drill_fixture.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

TEST_ON(a_second_node_of_the_site_takes_over_from_a_silent_one, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    k->state.members[0].heard = false;
    leader_run(k, TICK_US);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET)); /* its lease is live */
    core_app(k)->lease.state = LEASE_REVOKED;
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET)); /* and may still be acted on */
    core_app(k)->lease.state = LEASE_EXPIRED;
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_int_equal(next.executor_set.node, 15);
}

/* Else a coordinator without a database would keep the place, and a failover find nothing to promote. */
TEST_ON(the_first_node_of_the_site_comes_back_to_its_place, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    core_app(k)->lease.state = LEASE_EXPIRED;
    core_app(k)->views[A].executor = 15;
    core_app(k)->views[A].executor_index = k->state.applied_index;
    leader_run(k, TICK_US);
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_int_equal(next.executor_set.node, NODE_A);
}

/* Site b's node is lost for good. The grant to any other node would wait for it to say that no promise extends the lease. */
TEST_ON(the_last_holder_keeps_the_place_while_nobody_else_could_be_given_the_lease, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    core_app(k)->lease.state = LEASE_EXPIRED;
    core_app(k)->lease.holder = 15;
    leader_run(k, TICK_US);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET)); /* site b's node is heard, and will say so */
    k->state.members[1].heard = false;
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_int_equal(next.executor_set.node, 15);
    core_app(k)->views[A].executor = 15;
    k->state.members[4].heard = false;
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET)); /* unless it is silent itself */
    k->state.members[0].heard = false;
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET)); /* and then only for a node that is heard */
    k->state.members[0].heard = true;
    core_app(k)->views[A].executor = NODE_A;
    k->state.members[4].heard = true;
    core_app(k)->lease.promises_ended_index = k->state.applied_index;
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
}

/* No other node may run pg_promote, and the failed step tells the operator to start this one. */
TEST_ON(the_node_that_began_a_promotion_gets_its_place_back, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    core_app(k)->lease.holder = 15;
    assert_accepted(core_expire_alone(k), k);
    core_app(k)->lease.promises_ended_index = k->state.applied_index;
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_int_equal(next.executor_set.node, 15);
    core_operation(k)->runs[core_run(k, STEP_PROMOTE, B)].state = RUN_DONE;
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
}

/* The log would refuse it, and the leader would propose nothing else for the service. */
TEST_ON(a_standbys_executor_is_replaced_unless_it_has_severed, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET)); /* the live lease is another site's */
    assert_accepted(core_heard(k, NODE_B, true), k);
    core_ready_to_promote(k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
}

TEST_ON(a_new_node_does_not_displace_an_executor_that_can_work, struct core *k)
{
    k->state.members[0] = (struct member){ .id = 15, .site = B, .heard = true }; /* in a slot before that of NODE_B */
    core_app(k)->views[B].opinions[0] = (struct opinion){ 0 };
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
}

static void report(struct core *k, node_id node, enum obstacle obstacle)
{
    core_command(k, COMMAND_OPINION)->opinion =
        (struct command_opinion){ .node = node, .service = APP, .site = B, .opinion.obstacle = obstacle };
    assert_accepted(core_apply(k), k);
}

static void report_server(struct core *k, node_id node)
{
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        .node = node, .service = APP, .site = B, .opinion.obstacle = OBSTACLE_NONE, .beside_server = true
    };
    assert_accepted(core_apply(k), k);
}

static void assert_named(struct core *k, node_id node)
{
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_int_equal(next.executor_set.node, node);
    *core_command(k, COMMAND_EXECUTOR_SET) = next;
    assert_accepted(core_apply(k), k);
}

/* The server has moved from the host of NODE_B, whose file still lists the service, to that of node 15. */
static void move_server(struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_named(k, 15);
    report_server(k, 15);
    report_server(k, NODE_B); /* late, and it is no longer the executor */
    assert_accepted(core_heard(k, NODE_B, true), k);
}

TEST_ON(a_stopped_server_keeps_its_node_as_long_as_that_lists_it, struct core *k)
{
    move_server(k);
    report(k, 15, OBSTACLE_SILENT);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
    report(k, 15, OBSTACLE_NO_SOCKET);
    assert_named(k, NODE_B);
}

TEST_ON(the_node_that_last_had_the_server_gets_its_place_back_after_a_reboot, struct core *k)
{
    move_server(k);
    report(k, 15, OBSTACLE_SILENT);
    assert_accepted(core_heard(k, 15, false), k);
    assert_named(k, NODE_B);
    report(k, NODE_B, OBSTACLE_NONE); /* of a server that the site's address does not lead to */
    assert_accepted(core_heard(k, 15, true), k);
    assert_named(k, 15);
}

/* The operator has started the standby's own node to get a majority back, so the log has not yet noticed the holder's silence. */
TEST_ON(a_node_that_stood_in_ends_its_promises_before_the_one_beside_the_server_returns, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_named(k, 15);
    report(k, 15, OBSTACLE_NO_SOCKET);
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_heard(k, NODE_B, true), k);
    leader_begin(&leader, 2, false, now_us);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
    k->state.members[4].heard = false; /* then it will not end them */
    assert_true(leader_proposes(k, COMMAND_EXECUTOR_SET));
    k->state.members[4].heard = true;
    assert_accepted(core_renew(k, true), k); /* which no other node could hand on */
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
    assert_accepted(core_expire_alone(k), k);
    assert_false(leader_proposes(k, COMMAND_EXECUTOR_SET));
    core_app(k)->lease.promises_ended_index = k->state.applied_index;
    assert_named(k, NODE_B);
}

static void stand_in(struct core *k, site_id site)
{
    k->state.members[4] = (struct member){ .id = 15, .site = site, .heard = true };
    assert_accepted(core_heard(k, NODE_A + site, false), k);
    assert_named(k, 15);
    core_app(k)->views[site].opinions[4].obstacle = OBSTACLE_NO_SOCKET;
}

/* Its attempt would bind the site to it, and an abort would wait for it to reconnect. */
TEST_ON(a_node_that_stands_in_is_not_asked_to_sever, struct core *k)
{
    struct plan_wait wait;

    core_begin_failover(k);
    stand_in(k, B);
    assert_false(leader_proposes(k, COMMAND_STEP_ASSIGN));
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "start coordd at b1");
    assert_null(strstr(wait.way_out, "replay"));
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_named(k, NODE_B);
    assert_true(leader_proposes(k, COMMAND_STEP_ASSIGN));
    assert_int_equal(next.step_assign.node, NODE_B);
}

TEST_ON(a_severed_third_site_is_reason_enough_for_the_watchdog, struct core *k)
{
    core_add_c(k);
    core_begin_failover(k);
    stand_in(k, B);
    assert_accepted(core_step(k, STEP_SEVER, C), k);
    core_operation(k)->certified_ms = 0;
    certificate_void_all(&core_app(k)->proof);
    assert_null(plan_watchdog_objection(&k->state, core_operation(k), true));
}

/* Only the executor gets the lease back after an abort. */
TEST_ON(a_switch_off_does_not_keep_the_old_primarys_node_out, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_ready_to_promote(k);
    stand_in(k, A);
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A) && core_failed(k, STEP_SWITCH_OFF, A), k);
    assert_accepted(core_abort(k) && core_heard(k, NODE_A, true), k);
    assert_int_equal(core_operation(k)->state, OPERATION_UNDOING);
    assert_named(k, NODE_A);
}

TEST_ON(a_check_does_not_score_a_node_that_stands_in, struct core *k)
{
    assert_accepted(run(k, drill_part_word(PART_CHECK), B), k);
    stand_in(k, B);
    assert_true(leader_proposes(k, COMMAND_OPERATION_ABORT));
}

TEST_ON(only_the_executor_raises_an_alarm_about_the_sites_server, struct core *k)
{
    uint64_t before;

    move_server(k);
    before = k->state.events.last_number;
    report(k, NODE_B, OBSTACLE_OTHER_SERVICE);
    assert_int_equal(k->state.events.last_number, before);
    report(k, 15, OBSTACLE_OTHER_SERVICE);
    assert_int_equal(k->state.events.last_number, before + 1);
}
