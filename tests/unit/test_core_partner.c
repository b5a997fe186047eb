/* Synchronous replication: when the partner counts, who may be promoted, and what a lost partner costs. */
#include "core/partner.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/rejoin.h"
#include "core/sight.h"
#include "core/verdict.h"
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static void configure(struct core *k, enum replication replication)
{
    struct service_config config = core_app(k)->config;

    config.replication = replication;
    assert_accepted(core_configure(k, &config), k);
}

/* The primary has written more, and its guard waits under the order in force. */
static void renew(struct core *k, bool confirmed, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        k->holding.lsn += 0x100;
        k->partner = (struct partner_report){ core_app(k)->partner.order, true, confirmed ? k->holding.lsn : 0 };
        assert_accepted(core_renew(k, true), k);
    }
}

static const struct partner *in_sync(struct core *k, enum replication replication)
{
    configure(k, replication);
    renew(k, false, 1);
    assert_false(core_app(k)->partner.in_sync);
    renew(k, true, 2);
    assert_true(core_app(k)->partner.in_sync);
    return &core_app(k)->partner;
}

static void accuse_a(struct core *k)
{
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
}

static void fail_over(struct core *k)
{
    accuse_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
}

TEST_ON(the_severed_partner_is_proof_while_the_lease_still_runs, struct core *k)
{
    core_add_c(k);
    core_app(k)->config.accept_vm_pause = false;
    in_sync(k, REPLICATION_SYNC);
    fail_over(k);
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_severed(k, B, 1, k->holding.lsn + CORE_TORN_BYTES), k);
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_accepted(core_severed(k, C, 1, k->holding.lsn + CORE_TORN_BYTES + 1), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_refused(core_promote(k, C), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_operation(k)->certificate, CERT_ACK_FENCE);
    assert_false(core_app(k)->partner.in_sync);
    assert_accepted(core_ready(k, C, false), k);
    assert_int_equal(rejoin_scope(&k->state, APP, C, 0), REJOIN_STUCK); /* it is told of the new primary at once */
    assert_accepted(core_follows(k, C), k);
    assert_accepted(core_ready(k, C, false), k);
    assert_int_equal(rejoin_scope(&k->state, APP, C, 0), REJOIN_OLD_PRIMARY); /* now the primary may be what is lost */
}

/* With its coordd dead and the glass broken, no renewal says that the guard has stopped enforcing. */
static void see_a_write_without_a_lease(struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    assert_true(core_app(k)->partner.in_sync);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_false(core_app(k)->partner.in_sync);
    assert_true(core_event_says(k, EVENT_ALARM, "lease_guard does not enforce"));
}

TEST_ON(after_a_write_without_a_lease_a_promotion_does_not_count_as_lossless, struct core *k)
{
    in_sync(k, REPLICATION_DEGRADABLE);
    see_a_write_without_a_lease(k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0) && core_stop_a_and_vouch(k), k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, k->holding.lsn + CORE_TORN_BYTES), k);
    assert_true(core_promote(k, B) && !core_operation(k)->synchronous);
}

TEST_ON(after_a_write_without_a_lease_a_strict_service_moves_only_if_a_loss_is_accepted, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    see_a_write_without_a_lease(k);
    assert_refused(core_start_promotion(k, B, 0), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_GAP), k);
}

TEST_ON(an_older_copy_in_the_partners_place_proves_nothing, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    fail_over(k);
    assert_accepted(core_severed(k, B, 1, partner->confirmed_lsn + CORE_TORN_BYTES - 1),
                    k); /* received, not replayed */
    assert_true(core_event_says(k, EVENT_STEP, "holds less than it has confirmed"));
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
}

TEST_ON(a_position_on_a_later_timeline_proves_nothing, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    fail_over(k);
    assert_accepted(core_severed(k, B, 2, partner->confirmed_lsn + 0x1000), k);
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
}

TEST_ON(a_position_on_an_older_timeline_proves_nothing, struct core *k)
{
    const struct partner *partner;

    core_app(k)->mark.timeline = k->holding.timeline = 2;
    partner = in_sync(k, REPLICATION_SYNC);
    fail_over(k);
    assert_accepted(core_severed(k, B, 1, partner->confirmed_lsn + CORE_TORN_BYTES), k);
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
}

TEST_ON(only_a_person_promotes_what_may_lack_a_write, struct core *k)
{
    core_add_c(k);
    configure(k, REPLICATION_SYNC);
    assert_refused(core_start_promotion(k, B, 0), k);
    core_expect_reason(k, "no standby is known to hold");
    renew(k, true, 1);
    assert_refused(core_start_promotion(k, C, 0), k);
    core_expect_reason(k, "only site-b is known to hold");
    assert_accepted(core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP), k);
    assert_refused(core_assign(k, STEP_SEVER, B), k); /* it takes another proof first */
}

TEST_ON(a_guard_that_does_not_wait_is_not_renewed, struct core *k)
{
    in_sync(k, REPLICATION_DEGRADABLE);
    k->partner.required = false;
    assert_refused(core_renew(k, true), k);
    k->partner.required = true;
    k->partner.order--;
    assert_refused(core_renew(k, true), k);
    assert_accepted(core_renew(k, false), k); /* broken glass */
    assert_false(core_app(k)->partner.in_sync);
}

TEST_ON(a_degradable_service_lets_go_of_a_silent_partner, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_DEGRADABLE);
    struct partner_report late = k->partner;

    renew(k, false, PARTNER_PATIENCE - 1);
    assert_true(partner->in_sync);
    renew(k, false, 1);
    assert_false(partner_required(core_app(k)));
    k->partner = late;
    assert_accepted(core_renew(k, true), k);
    assert_false(partner->in_sync);
    renew(k, true, 1);
    assert_true(partner->in_sync);
}

TEST_ON(a_primary_that_fails_keeps_its_partner, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_DEGRADABLE);

    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_GRAY, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    renew(k, false, 2 * PARTNER_PATIENCE);
    assert_true(partner->in_sync);
}

TEST_ON(a_strict_service_keeps_a_silent_partner_until_there_is_another, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    renew(k, false, 3 * PARTNER_PATIENCE);
    assert_true(partner->in_sync && partner_blocks(core_app(k)));
    core_add_c(k);
    renew(k, false, 1);
    assert_int_equal(partner->site, C);
    assert_false(partner->in_sync);
}

TEST_ON(a_pause_ends_what_was_known_and_another_key_does_not, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    configure(k, REPLICATION_DEGRADABLE);
    assert_true(partner->in_sync);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_false(partner->in_sync);
    renew(k, true, 1);
    configure(k, REPLICATION_ASYNC);
    renew(k, true, 1);
    assert_false(partner->in_sync);
}

TEST_ON(a_primary_that_died_just_before_it_was_made_asynchronous_keeps_its_partner, struct core *k)
{
    struct command_renew under_way;

    core_add_c(k);
    in_sync(k, REPLICATION_SYNC);
    under_way = k->command.renew;
    configure(k, REPLICATION_ASYNC);
    core_command(k, COMMAND_RENEW)->renew = under_way;
    assert_accepted(core_apply(k), k);
    accuse_a(k);
    renew(k, false, 1);
    assert_refused(core_start(k, OPERATION_FAILOVER, C, 0), k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_true(partner_fences(core_app(k)));
}

TEST_ON(only_a_running_move_to_the_partner_in_sync_is_fenced_by_severing_it, struct core *k)
{
    static const struct {
        bool in_sync;
        enum operation_state state;
        enum operation_kind kind;
        site_id to;
        uint32_t overrides;
        bool fences;
    } rows[] = {
        { true, OPERATION_RUNNING, OPERATION_FAILOVER, B, 0, true },
        { true, OPERATION_RUNNING, OPERATION_PROMOTE, B, 0, true },
        { false, OPERATION_RUNNING, OPERATION_FAILOVER, B, 0, false },
        { true, OPERATION_UNDOING, OPERATION_FAILOVER, B, 0, false },
        { true, OPERATION_RUNNING, OPERATION_SWITCHOVER, B, 0, false },
        { true, OPERATION_RUNNING, OPERATION_FAILOVER, C, 0, false },
        { true, OPERATION_RUNNING, OPERATION_PROMOTE, B, 1u << GATE_GAP, false },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        core_app(k)->partner = (struct partner){ .site = B, .in_sync = rows[i].in_sync };
        *core_operation(k) = (struct operation){
            .state = rows[i].state, .kind = rows[i].kind, .to = rows[i].to, .overrides = rows[i].overrides
        };
        assert_int_equal(partner_fences(core_app(k)), rows[i].fences);
    }
}

/* The old primary may be acknowledging without it. */
TEST_ON(severing_a_partner_that_is_not_in_sync_proves_nothing, struct core *k)
{
    configure(k, REPLICATION_DEGRADABLE);
    renew(k, false, 1);
    assert_int_equal(core_app(k)->partner.site, B);
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_refused(core_assign(k, STEP_SEVER, B), k);
}

TEST_ON(what_the_partner_lacks_was_not_acknowledged_and_holds_nothing_up, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    fail_over(k);
    assert_accepted(core_severed(k, B, 1, k->holding.lsn + CORE_TORN_BYTES), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, k->holding.lsn + 0x9000), k);
    assert_accepted(core_promote(k, B), k);
}

TEST_ON(a_person_who_accepts_the_loss_promotes_another_than_the_partner, struct core *k)
{
    core_add_c(k);
    in_sync(k, REPLICATION_SYNC);
    assert_accepted(core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP), k);
    assert_accepted(core_step(k, STEP_FENCE, A) && core_step(k, STEP_SEVER, B) && core_step(k, STEP_SEVER, C), k);
    assert_accepted(core_promote(k, C), k);
    assert_false(core_operation(k)->synchronous);
}

TEST_ON(a_partner_that_stays_behind_is_not_credited_with_newer_writes, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_DEGRADABLE);

    for (unsigned i = 0; i <= PARTNER_PATIENCE; i++) {
        assert_true(partner->in_sync);
        assert_true(partner->confirmed_lsn <= k->partner.confirmed_lsn);
        k->holding.lsn += 0x100;
        assert_accepted(core_renew(k, true), k);
    }
    assert_false(partner->in_sync);
}

TEST_ON(a_guard_that_does_not_enforce_brings_no_partner_in_sync, struct core *k)
{
    configure(k, REPLICATION_SYNC);
    k->partner = (struct partner_report){ core_app(k)->partner.order, true, k->holding.lsn };
    assert_accepted(core_renew(k, false), k);
    assert_false(core_app(k)->partner.in_sync);
    assert_accepted(core_renew(k, true), k); /* the order still stands */
    assert_true(core_app(k)->partner.in_sync);
}

TEST_ON(the_first_standby_that_streams_becomes_the_partner_at_once, struct core *k)
{
    const struct partner *partner = &core_app(k)->partner;

    core_add_c(k);
    assert_accepted(core_ready(k, B, false) && core_ready(k, C, false), k);
    assert_accepted(core_ready(k, A, true), k); /* its node's last word from before the promotion */
    configure(k, REPLICATION_SYNC);
    renew(k, true, 1);
    assert_int_equal(partner->site, SITE_NONE);
    assert_false(partner->in_sync);
    assert_accepted(core_ready(k, C, true), k);
    renew(k, false, 1);
    assert_int_equal(partner->site, C);
}

/* It holds every acknowledged write, so a failover to it stays possible. */
TEST_ON(a_strict_service_keeps_a_partner_that_no_longer_streams, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    assert_accepted(core_ready(k, B, false), k);
    renew(k, false, PARTNER_PATIENCE);
    assert_true(partner->in_sync && partner_blocks(core_app(k)));
}

TEST_ON(a_partner_that_still_catches_up_keeps_its_order, struct core *k)
{
    uint64_t order;

    configure(k, REPLICATION_DEGRADABLE);
    order = core_app(k)->partner.order;
    k->partner = (struct partner_report){ order, false, 0 };
    for (unsigned i = 0; i < PARTNER_PATIENCE; i++)
        assert_accepted(core_renew(k, true), k);
    assert_int_equal(core_app(k)->partner.order, order);
    assert_int_equal(core_app(k)->partner.waited_count, 0);
}

TEST_ON(a_partner_whose_server_is_rewritten_is_given_up_at_once, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_REJOINS;
    renew(k, true, 1);
    assert_false(partner->in_sync);
    assert_int_equal(partner->site, SITE_NONE);
}

/* No failover follows a typo, so to wait for one would stop the writes for good. */
TEST_ON(a_primary_at_a_wrong_address_lets_go_of_a_silent_partner, struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_DEGRADABLE);
    struct service_config config = core_app(k)->config;

    config.sites[0].port++;
    assert_accepted(core_configure(k, &config), k);
    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_true(partner->in_sync);
    renew(k, false, PARTNER_PATIENCE);
    assert_false(partner->in_sync);
}

/* Only the silence of the whole site lets `down` come before the lease's end. */
TEST_ON(a_primary_whose_node_is_heard_is_not_down_while_its_lease_runs, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    for (node_id node = NODE_B; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE | 1u << KIND_PATH),
                        k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED);
}

TEST_ON(a_slot_has_only_the_characters_that_postgresql_allows, struct core *k)
{
    char slot[NAME_MAX_BYTES];

    text_set(k->state.sites[B].name, NAME_MAX_BYTES, "AZ-az.09_~");
    partner_slot(&k->state, B, slot);
    assert_string_equal(slot, "az_az_09__");
}

TEST_ON(a_partner_whose_site_is_removed_is_replaced_at_the_next_renewal, struct core *k)
{
    struct service_config config;

    core_add_c(k);
    assert_int_equal(in_sync(k, REPLICATION_SYNC)->site, B);
    config = core_app(k)->config;
    assert_accepted(core_configure(k, &config), k);
    assert_true(core_app(k)->partner.in_sync);
    config.sites[1] = config.sites[--config.site_count];
    assert_refused(core_configure(k, &config), k);
    config.replication = REPLICATION_DEGRADABLE;
    assert_accepted(core_configure(k, &config), k);
    assert_refused(core_start_promotion(k, C, 0), k);
    core_expect_reason(k, "put that site back");
    renew(k, true, 1);
    assert_false(core_app(k)->partner.in_sync);
    assert_int_equal(core_app(k)->partner.site, C);
}

TEST_ON(the_partner_of_a_lost_primary_cannot_be_removed, struct core *k)
{
    struct service_config config;

    core_add_c(k);
    assert_int_equal(in_sync(k, REPLICATION_DEGRADABLE)->site, B);
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    config = core_app(k)->config;
    assert_accepted(core_configure(k, &config), k);
    config.sites[1] = config.sites[--config.site_count];
    assert_refused(core_configure(k, &config), k);
    assert_true(partner_forbids(core_app(k), C));
}

TEST_ON(nor_can_the_partner_of_an_accused_primary_whose_lease_still_runs, struct core *k)
{
    struct service_config config;

    core_add_c(k);
    assert_int_equal(in_sync(k, REPLICATION_DEGRADABLE)->site, B);
    accuse_a(k);
    assert_true(lease_live(&core_app(k)->lease));
    config = core_app(k)->config;
    config.sites[1] = config.sites[--config.site_count];
    assert_refused(core_configure(k, &config), k);
    assert_says(k->outcome.reason, "holds its last writes");
}

TEST_ON(nor_can_the_service_be_made_asynchronous_then, struct core *k)
{
    struct service_config config;

    core_add_c(k);
    assert_int_equal(in_sync(k, REPLICATION_SYNC)->site, B);
    accuse_a(k);
    config = core_app(k)->config;
    config.replication = REPLICATION_ASYNC;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "`replication` cannot change");
    config.replication = REPLICATION_DEGRADABLE;
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = true;
    assert_true(verdict_accuses_primary(core_app(k)));
    core_app(k)->partner.in_sync = false; /* as just after it has replaced another */
    assert_refused(core_configure(k, &config), k);
    core_app(k)->partner.in_sync = true;
    assert_accepted(core_configure(k, &config), k);
    assert_true(partner_forbids(core_app(k), C));
}

TEST_ON(a_sync_service_without_a_standby_has_an_outage, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    renew(k, false, PARTNER_PATIENCE - 1);
    assert_false(core_app(k)->outage.lasts);
    renew(k, false, 1);
    assert_true(core_app(k)->outage.lasts);
    assert_int_equal(core_app(k)->outage.site, B);
    renew(k, false, 1);
    assert_true(core_app(k)->outage.lasts);
    core_app(k)->partner = (struct partner){ .order = core_app(k)->partner.order, .site = B }; /* just chosen */
    renew(k, false, 1);
    assert_true(core_app(k)->outage.lasts);
    renew(k, true, 1);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(a_sync_service_with_broken_glass_has_no_outage, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    for (unsigned i = 0; i < 2 * PARTNER_PATIENCE; i++)
        assert_accepted(core_renew(k, false), k);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(two_standbys_that_take_turns_and_confirm_nothing_are_an_outage, struct core *k)
{
    core_add_c(k);
    in_sync(k, REPLICATION_SYNC);
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    renew(k, false, 2 * PARTNER_PATIENCE - 1);
    assert_int_equal(core_app(k)->partner.site, C);
    assert_false(core_app(k)->outage.lasts);
    for (unsigned i = 0; i < 3 * PARTNER_PATIENCE; i++) {
        renew(k, false, 1);
        assert_true(partner_blocks(core_app(k)) && core_app(k)->outage.lasts);
    }
    renew(k, true, 2);
    assert_false(partner_blocks(core_app(k)) || core_app(k)->outage.lasts);
}

TEST_ON(a_partner_that_confirms_again_ends_its_outage_though_no_node_can_log_in_there, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    renew(k, false, PARTNER_PATIENCE);
    assert_true(core_app(k)->outage.lasts);
    renew(k, true, 1);
    assert_false(core_app(k)->outage.lasts);
}

TEST_ON(a_write_after_the_sever_leaves_the_loss_unmeasured_and_asks_a_person, struct core *k)
{
    bool known;

    in_sync(k, REPLICATION_DEGRADABLE);
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, k->holding.lsn + CORE_TORN_BYTES), k);
    assert_int_equal(outage_question(core_app(k)), 0);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_int_not_equal(outage_question(core_app(k)), 0);
    assert_accepted(core_vouch(k) && core_promote(k, B), k);
    assert_int_equal(promotion_lacks(core_operation(k), operation_candidate(core_operation(k), B), &known), 0);
    assert_false(known);
}

TEST_ON(a_second_operation_does_not_get_the_proof_that_a_write_has_refuted, struct core *k)
{
    in_sync(k, REPLICATION_DEGRADABLE);
    see_a_write_without_a_lease(k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0) && core_abort(k) && core_start(k, OPERATION_PROMOTE, B, 0),
                    k);
    assert_int_equal(core_app(k)->proof.kinds[CERT_EXPIRED].epoch, 0);
    assert_refused(core_assign(k, STEP_SEVER, B), k);
}

TEST_ON(a_strict_failover_that_cannot_go_on_does_not_ask_for_a_fence_first, struct core *k)
{
    struct plan_wait wait;

    in_sync(k, REPLICATION_SYNC);
    core_begin_failover(k);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "to accept a loss: coordctl promote site-b -s app --force=gap");
    assert_says(wait.way_out, "may still take writes; to keep them: coordctl abort ");
}

/* The guard would go on waiting for it, and nobody would be told that writes hang. */
TEST_ON(a_partner_is_not_given_up_while_the_holder_cannot_learn_of_that, struct core *k)
{
    const struct partner *p = in_sync(k, REPLICATION_DEGRADABLE);

    assert_accepted(core_heard(k, NODE_A, false), k);
    renew(k, false, PARTNER_PATIENCE);
    assert_true(p->in_sync);
    assert_accepted(core_heard(k, NODE_A, true), k);
    renew(k, false, PARTNER_PATIENCE);
    assert_false(p->in_sync);
}

TEST_ON(a_partner_whose_whole_site_is_lost_is_missed_while_renewals_are_handed_on, struct core *k)
{
    in_sync(k, REPLICATION_SYNC);
    assert_accepted(core_heard(k, NODE_A, false) && core_heard(k, NODE_B, false), k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_false(partner_lost_unnoticed(&k->state, core_app(k)));
    renew(k, true, 1);
    assert_true(partner_lost_unnoticed(&k->state, core_app(k)));
}

static bool finds_commits_waiting(struct core *k, struct sight *sight)
{
    assert_true(sight_take(sight, core_app(k), &(struct look_begun){ .look = LOOK_READ_PERSISTENT },
                           &(struct probe_result){ .outcome = PROBE_OK, .view.misses_standby = true }, k->now_ms));
    return sight->observer.misses_standby;
}

TEST_ON(commits_that_wait_are_news_only_after_two_reads_while_no_partner_is_missed, struct core *k)
{
    struct sight_shared shared;
    struct sight sight;

    sight_shared_init(&shared, A);
    sight_init(&sight, &shared, A);
    in_sync(k, REPLICATION_DEGRADABLE);
    assert_false(finds_commits_waiting(k, &sight));
    renew(k, false, 1);
    assert_false(finds_commits_waiting(k, &sight));
    core_app(k)->lease.state = LEASE_EXPIRED; /* no renewal would count the wait */
    assert_false(finds_commits_waiting(k, &sight));
    assert_true(finds_commits_waiting(k, &sight));
    core_app(k)->lease.state = LEASE_LIVE;
    assert_false(finds_commits_waiting(k, &sight));
    renew(k, false, PARTNER_PATIENCE);
    assert_false(finds_commits_waiting(k, &sight));
    assert_true(finds_commits_waiting(k, &sight));
}
