/* Synchronous replication: when the partner counts, who may be promoted, and what a lost partner costs. */
#include "core/partner.h"
#include "core/rejoin.h"
#include "core_fixture.h"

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

static void fail_over(struct core *k)
{
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
}

static void the_severed_partner_is_proof_while_the_lease_still_runs(struct core *k)
{
    core_add_c(k);
    core_app(k)->config.accept_vm_pause = false;
    in_sync(k, REPLICATION_SYNC);
    fail_over(k);
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_severed(k, B, 1, k->holding.lsn), k);
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_accepted(core_severed(k, C, 1, k->holding.lsn + 1), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_refused(core_promote(k, C), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_operation(k)->certificate, CERT_ACK_FENCE);
    assert_false(core_app(k)->partner.in_sync);
    assert_accepted(core_ready(k, C, false), k);
    assert_int_equal(rejoin_scope(&k->state, APP, C, 0), REJOIN_STUCK); /* it is told of the new primary at once */
    assert_accepted(core_ready(k, C, true), k);
    assert_accepted(core_ready(k, C, false), k);
    assert_int_equal(rejoin_scope(&k->state, APP, C, 0), REJOIN_OLD_PRIMARY); /* now the primary may be what is lost */
}

static void an_older_copy_in_the_partners_place_proves_nothing(struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    fail_over(k);
    assert_accepted(core_severed(k, B, 1, partner->confirmed_lsn - 1), k);
    assert_true(core_event_says(k, EVENT_STEP, "holds less than it has confirmed"));
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
}

static void a_position_on_an_older_timeline_proves_nothing(struct core *k)
{
    const struct partner *partner;

    k->holding.timeline = 2;
    partner = in_sync(k, REPLICATION_SYNC);
    fail_over(k);
    assert_accepted(core_severed(k, B, 1, partner->confirmed_lsn + 1), k);
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
}

static void only_a_person_promotes_what_may_lack_a_write(struct core *k)
{
    core_add_c(k);
    configure(k, REPLICATION_SYNC);
    assert_refused(core_start(k, OPERATION_PROMOTE, B, 0), k);
    core_expect_reason(k, "no standby is known to hold");
    renew(k, true, 1);
    assert_refused(core_start(k, OPERATION_PROMOTE, C, 0), k);
    core_expect_reason(k, "only site-b is known to hold");
    assert_accepted(core_start(k, OPERATION_PROMOTE, C, 1u << GATE_GAP), k);
    assert_refused(core_assign(k, STEP_SEVER, B), k); /* it takes another proof first */
}

static void a_guard_that_does_not_wait_is_not_renewed(struct core *k)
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

static void a_degradable_service_lets_go_of_a_silent_partner(struct core *k)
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

static void a_primary_that_fails_keeps_its_partner(struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_DEGRADABLE);

    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_GRAY, ROLE_PRIMARY, 1u << KIND_DATABASE), k);
    renew(k, false, 2 * PARTNER_PATIENCE);
    assert_true(partner->in_sync);
}

static void a_strict_service_keeps_a_silent_partner_until_there_is_another(struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    renew(k, false, 3 * PARTNER_PATIENCE);
    assert_true(partner->in_sync && partner_blocks(core_app(k)));
    core_add_c(k);
    renew(k, false, 1);
    assert_int_equal(partner->site, C);
    assert_false(partner->in_sync);
}

static void a_pause_ends_what_was_known_and_another_key_does_not(struct core *k)
{
    const struct partner *partner = in_sync(k, REPLICATION_SYNC);

    configure(k, REPLICATION_DEGRADABLE);
    assert_true(partner->in_sync);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_false(partner->in_sync);
    renew(k, true, 1);
    configure(k, REPLICATION_ASYNC);
    assert_false(partner->in_sync);
}

#define TEST(name) CORE_TEST(name, core_setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_severed_partner_is_proof_while_the_lease_still_runs),
        TEST(an_older_copy_in_the_partners_place_proves_nothing),
        TEST(a_position_on_an_older_timeline_proves_nothing),
        TEST(only_a_person_promotes_what_may_lack_a_write),
        TEST(a_guard_that_does_not_wait_is_not_renewed),
        TEST(a_degradable_service_lets_go_of_a_silent_partner),
        TEST(a_primary_that_fails_keeps_its_partner),
        TEST(a_strict_service_keeps_a_silent_partner_until_there_is_another),
        TEST(a_pause_ends_what_was_known_and_another_key_does_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
