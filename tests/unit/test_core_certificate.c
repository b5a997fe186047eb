/* When a proof counts, and what speaks against it. */
#include "core_fixture.h"

#include "core/certificate.h"

#define EPOCH 5

static struct lease lease_in(enum lease_state s)
{
    return (
        struct lease){ .state = s, .epoch = EPOCH, .promises_ended_index = 1, .enforcement = { .enforcing = true } };
}

static struct proof given(enum certificate_kind kind, epoch_t epoch, uint64_t index)
{
    struct proof p = { .kinds = { { 0 } } };

    certificate_give(&p, kind, epoch, index);
    return p;
}

static void without_a_certificate_nothing_counts(void **state)
{
    struct proof p = { .kinds = { { 0 } } };

    (void)state;
    for (int s = 0; s < LEASE_STATE_COUNT; s++) {
        struct lease l = lease_in((enum lease_state)s);
        assert_false(certificate_any(&p, &l, NULL));
        l.epoch = 0;
        assert_false(certificate_any(&p, &l, NULL));
    }
}

static void a_certificate_does_not_count_while_the_lease_is_live(void **state)
{
    (void)state;
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof p = given((enum certificate_kind)k, EPOCH, 9);
        struct lease live = lease_in(LEASE_LIVE), revoked = lease_in(LEASE_REVOKED), none = lease_in(LEASE_NONE);

        assert_false(certificate_any(&p, &live, NULL));
        assert_false(certificate_any(&p, &none, NULL));
        assert_true(certificate_any(&p, &revoked, NULL));
    }
}

static void a_certificate_of_another_epoch_does_not_count(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    (void)state;
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof older = given((enum certificate_kind)k, EPOCH - 1, 9);
        struct proof newer = given((enum certificate_kind)k, EPOCH + 1, 9);

        assert_false(certificate_any(&older, &l, NULL));
        assert_false(certificate_any(&newer, &l, NULL));
    }
}

static void the_strongest_kind_is_named(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_OPERATOR, EPOCH, 7);
    enum certificate_kind kind = CERT_AGENT;

    (void)state;
    assert_true(certificate_any(&p, &l, &kind));
    assert_int_equal(kind, CERT_OPERATOR);
    certificate_give(&p, CERT_EXPIRED, EPOCH, 8);
    assert_true(certificate_any(&p, &l, &kind));
    assert_int_equal(kind, CERT_EXPIRED);
    certificate_give(&p, CERT_AGENT, EPOCH, 9);
    assert_true(certificate_any(&p, &l, &kind));
    assert_int_equal(kind, CERT_AGENT);
}

static void an_expiry_proves_only_what_was_enforced(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    (void)state;
    assert_true(certificate_expiry_is_proof(&l));
    l.enforcement.enforcing = false;
    assert_false(certificate_expiry_is_proof(&l));
    l = lease_in(LEASE_EXPIRED);
    l.promises_ended_index = 0;
    assert_false(certificate_expiry_is_proof(&l));
    for (int s = 0; s < LEASE_STATE_COUNT; s++) {
        l = lease_in((enum lease_state)s);
        assert_true(certificate_expiry_is_proof(&l) == (s == LEASE_EXPIRED));
    }
}

static void the_veto_blocks_expired_and_a_later_agent_lifts_it(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_EXPIRED, EPOCH, 10);

    (void)state;
    certificate_give(&p, CERT_AGENT, EPOCH, 11);
    p.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
    assert_false(certificate_any(&p, &l, NULL)); /* the agent looked before the write was seen */
    certificate_give(&p, CERT_EXPIRED, EPOCH, 21);
    assert_false(certificate_any(&p, &l, NULL)); /* time proves nothing there, whenever it is asked */
    certificate_give(&p, CERT_AGENT, EPOCH, 22);
    assert_true(certificate_counts(&p, CERT_AGENT, &l));
    assert_false(certificate_counts(&p, CERT_EXPIRED, &l));
}

static void a_person_who_vouches_after_the_sighting_lifts_the_veto(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_OPERATOR, EPOCH, 10);

    (void)state;
    p.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
    assert_false(certificate_any(&p, &l, NULL));
    certificate_give(&p, CERT_OPERATOR, EPOCH, 21);
    assert_true(certificate_any(&p, &l, NULL));
}

static void a_veto_of_an_earlier_epoch_says_nothing(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_EXPIRED, EPOCH, 10);

    (void)state;
    p.veto = (struct veto){ .epoch = EPOCH - 1, .index = 20 };
    assert_true(certificate_any(&p, &l, NULL));
}

static void voiding_leaves_the_sighting(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_AGENT, EPOCH, 10);

    (void)state;
    certificate_give(&p, CERT_EXPIRED, EPOCH, 10);
    certificate_give(&p, CERT_OPERATOR, EPOCH, 10);
    p.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
    certificate_void_all(&p);
    assert_false(certificate_any(&p, &l, NULL));
    assert_int_equal(p.veto.epoch, EPOCH);
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        assert_true(certificate_kind_word((enum certificate_kind)k)[0] != '\0');
    assert_string_equal(certificate_kind_word((enum certificate_kind)99), "no_kind");
}

static void a_guard_that_does_not_enforce_voids_only_what_rests_on_it(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    (void)state;
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof voided = given((enum certificate_kind)k, EPOCH, 21), vetoed = voided;
        bool stands = k == CERT_AGENT || k == CERT_OPERATOR;

        certificate_void_guarded(&voided);
        assert_int_equal(certificate_any(&voided, &l, NULL), stands);
        vetoed.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
        assert_int_equal(certificate_any(&vetoed, &l, NULL), stands);
    }
}

static void a_person_knows_nothing_of_promises(void **state)
{
    struct lease l = lease_in(LEASE_REVOKED);

    (void)state;
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof p = given((enum certificate_kind)k, EPOCH, 10);

        assert_int_equal(certificate_covers_promises(&p, &l), k != CERT_OPERATOR);
        assert_non_null(certificate_rows[k].why);
    }
}

static void a_kind_that_a_step_gives_has_its_condition(void **state)
{
    (void)state;
    for (const struct certificate_row *row = certificate_rows; row < certificate_rows + CERTIFICATE_KIND_COUNT; row++)
        assert_int_equal(row->judge != NULL, row->giver == GIVER_HOLDER || row->giver == GIVER_NODE);
    for (int step = 0; step < STEP_COUNT; step++)
        assert_int_equal(certificate_needs_holder((enum step)step), step == STEP_FENCE);
}

/* The kinds that this success proves, when the lease's holder reports it and is silent by then. */
static uint32_t proven_by(struct core *k, enum step step, machine_id off)
{
    const struct step_run run = { .step = step, .site = A, .node = NODE_A };
    const struct step_result result = { .ok = true, .machine = off, .instance_count = 1, .instances = { INSTANCE } };
    uint32_t proven;

    assert_accepted(core_heard(k, NODE_A, false), k);
    (void)certificate_judge(&(struct step_success){ &k->state, core_app(k), &run, &result }, &proven);
    return proven;
}

static void a_fence_proves_nothing_while_the_lease_can_be_extended(struct core *k)
{
    assert_int_equal(proven_by(k, STEP_FENCE, 0), 0);
    assert_accepted(core_expire(k), k);
    assert_int_equal(proven_by(k, STEP_FENCE, 0), 1u << CERT_AGENT);
}

static void an_unnamed_machine_is_not_the_holders_unknown_one(struct core *k)
{
    assert_accepted(core_expire(k), k);
    core_app(k)->lease.enforcement.machine = 0;
    assert_int_equal(proven_by(k, STEP_SWITCH_OFF, 0), 0);
    core_app(k)->lease.enforcement.machine = 7;
    assert_int_equal(proven_by(k, STEP_SWITCH_OFF, 7), 1u << CERT_DEVICE);
}

static void only_an_expiry_that_stands_alone_rests_on_clocks(void **state)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    (void)state;
    assert_false(certificate_rests_on_clocks(&(struct proof){ 0 }, &l));
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof p = given((enum certificate_kind)k, EPOCH, 10);

        assert_int_equal(certificate_rests_on_clocks(&p, &l), k == CERT_EXPIRED);
        certificate_give(&p, CERT_EXPIRED, EPOCH, 10);
        assert_int_equal(certificate_rests_on_clocks(&p, &l), k == CERT_EXPIRED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_a_certificate_nothing_counts),
        cmocka_unit_test(a_certificate_does_not_count_while_the_lease_is_live),
        cmocka_unit_test(a_certificate_of_another_epoch_does_not_count),
        cmocka_unit_test(the_strongest_kind_is_named),
        cmocka_unit_test(an_expiry_proves_only_what_was_enforced),
        cmocka_unit_test(the_veto_blocks_expired_and_a_later_agent_lifts_it),
        cmocka_unit_test(a_person_who_vouches_after_the_sighting_lifts_the_veto),
        cmocka_unit_test(a_veto_of_an_earlier_epoch_says_nothing),
        cmocka_unit_test(voiding_leaves_the_sighting),
        cmocka_unit_test(a_guard_that_does_not_enforce_voids_only_what_rests_on_it),
        cmocka_unit_test(a_person_knows_nothing_of_promises),
        cmocka_unit_test(a_kind_that_a_step_gives_has_its_condition),
        CORE_TEST(a_fence_proves_nothing_while_the_lease_can_be_extended, core_setup),
        CORE_TEST(an_unnamed_machine_is_not_the_holders_unknown_one, core_setup),
        cmocka_unit_test(only_an_expiry_that_stands_alone_rests_on_clocks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
