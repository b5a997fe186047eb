/* When a proof counts, and what speaks against it. */
#include "core_fixture.h"

#include "core/certificate.h"

AROUND_EACH_TEST(core_setup, core_teardown);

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

TEST(without_a_certificate_nothing_counts)
{
    struct proof p = { .kinds = { { 0 } } };

    for (int s = 0; s < LEASE_STATE_COUNT; s++) {
        struct lease l = lease_in((enum lease_state)s);
        assert_false(certificate_any(&p, &l, NULL));
        l.epoch = 0;
        assert_false(certificate_any(&p, &l, NULL));
    }
}

TEST(a_certificate_does_not_count_while_the_lease_is_live)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof p = given((enum certificate_kind)k, EPOCH, 9);
        struct lease live = lease_in(LEASE_LIVE), revoked = lease_in(LEASE_REVOKED), none = lease_in(LEASE_NONE);

        assert_false(certificate_any(&p, &live, NULL));
        assert_false(certificate_any(&p, &none, NULL));
        assert_true(certificate_any(&p, &revoked, NULL));
    }
}

TEST(a_certificate_of_another_epoch_does_not_count)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof older = given((enum certificate_kind)k, EPOCH - 1, 9);
        struct proof newer = given((enum certificate_kind)k, EPOCH + 1, 9);

        assert_false(certificate_any(&older, &l, NULL));
        assert_false(certificate_any(&newer, &l, NULL));
    }
}

TEST(the_strongest_kind_is_named)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_OPERATOR, EPOCH, 7);
    enum certificate_kind kind = CERT_AGENT;

    assert_true(certificate_any(&p, &l, &kind));
    assert_int_equal(kind, CERT_OPERATOR);
    certificate_give(&p, CERT_EXPIRED, EPOCH, 8);
    assert_true(certificate_any(&p, &l, &kind));
    assert_int_equal(kind, CERT_EXPIRED);
    certificate_give(&p, CERT_AGENT, EPOCH, 9);
    assert_true(certificate_any(&p, &l, &kind));
    assert_int_equal(kind, CERT_AGENT);
}

TEST(an_expiry_proves_only_what_was_enforced)
{
    struct lease l = lease_in(LEASE_EXPIRED);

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

TEST(the_veto_blocks_expired_and_a_later_agent_lifts_it)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_EXPIRED, EPOCH, 10);

    certificate_give(&p, CERT_AGENT, EPOCH, 11);
    p.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
    assert_false(certificate_any(&p, &l, NULL)); /* the agent looked before the write was seen */
    certificate_give(&p, CERT_EXPIRED, EPOCH, 21);
    assert_false(certificate_any(&p, &l, NULL)); /* time proves nothing there, whenever it is asked */
    certificate_give(&p, CERT_AGENT, EPOCH, 22);
    assert_true(certificate_counts(&p, CERT_AGENT, &l));
    assert_false(certificate_counts(&p, CERT_EXPIRED, &l));
}

TEST(a_person_who_vouches_after_the_sighting_lifts_the_veto)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_OPERATOR, EPOCH, 10);

    p.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
    assert_false(certificate_any(&p, &l, NULL));
    certificate_give(&p, CERT_OPERATOR, EPOCH, 21);
    assert_true(certificate_any(&p, &l, NULL));
}

TEST(a_veto_of_an_earlier_epoch_says_nothing)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_EXPIRED, EPOCH, 10);

    p.veto = (struct veto){ .epoch = EPOCH - 1, .index = 20 };
    assert_true(certificate_any(&p, &l, NULL));
}

TEST(voiding_leaves_the_sighting)
{
    struct lease l = lease_in(LEASE_EXPIRED);
    struct proof p = given(CERT_AGENT, EPOCH, 10);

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

TEST(a_guard_that_does_not_enforce_voids_only_what_rests_on_it)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof voided = given((enum certificate_kind)k, EPOCH, 21), vetoed = voided;
        bool stands = k == CERT_AGENT || k == CERT_OPERATOR;

        certificate_void_guarded(&voided);
        assert_int_equal(certificate_any(&voided, &l, NULL), stands);
        vetoed.veto = (struct veto){ .epoch = EPOCH, .index = 20 };
        assert_int_equal(certificate_any(&vetoed, &l, NULL), stands);
    }
}

TEST(a_person_knows_nothing_of_promises)
{
    struct lease l = lease_in(LEASE_REVOKED);

    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof p = given((enum certificate_kind)k, EPOCH, 10);

        assert_int_equal(certificate_covers_promises(&p, &l), k != CERT_OPERATOR);
        assert_non_null(certificate_rows[k].why);
    }
}

TEST(a_kind_that_a_step_gives_has_its_condition)
{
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

TEST_ON(a_fence_proves_nothing_while_the_lease_can_be_extended, struct core *k)
{
    assert_int_equal(proven_by(k, STEP_FENCE, 0), 0);
    assert_accepted(core_expire(k), k);
    assert_int_equal(proven_by(k, STEP_FENCE, 0), 1u << CERT_AGENT);
}

TEST_ON(an_unnamed_machine_is_not_the_holders_unknown_one, struct core *k)
{
    assert_accepted(core_expire(k), k);
    core_app(k)->lease.enforcement.machine = 0;
    assert_int_equal(proven_by(k, STEP_SWITCH_OFF, 0), 0);
    core_app(k)->lease.enforcement.machine = 7;
    assert_int_equal(proven_by(k, STEP_SWITCH_OFF, 7), 1u << CERT_DEVICE);
}

TEST(only_an_expiry_that_stands_alone_rests_on_clocks)
{
    struct lease l = lease_in(LEASE_EXPIRED);

    assert_false(certificate_rests_on_clocks(&(struct proof){ 0 }, &l));
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct proof p = given((enum certificate_kind)k, EPOCH, 10);

        assert_int_equal(certificate_rests_on_clocks(&p, &l), k == CERT_EXPIRED);
        certificate_give(&p, CERT_EXPIRED, EPOCH, 10);
        assert_int_equal(certificate_rests_on_clocks(&p, &l), k == CERT_EXPIRED);
    }
}
