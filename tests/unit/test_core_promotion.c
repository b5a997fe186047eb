/* What PROMOTE refuses, how far an operator's override reaches, and how much a standby is known to lack. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static char why[DETAIL_MAX_BYTES];

static site_id candidate(struct core *k)
{
    return promotion_candidate(&k->state, core_operation(k), &(struct phrase){ 0 });
}

static void sever_at(struct core *k, site_id site, uint32_t timeline, uint64_t lsn)
{
    core_app(k)->mark.lsn = 1; /* only what the standbys report is compared here */
    assert_accepted(core_assign(k, STEP_SEVER, site) && core_severed(k, site, timeline, lsn), k);
}

/* B and C are standbys, the target is B, and the fence has found the end of A's WAL at `end_lsn`. */
static void begin(struct core *k, enum operation_kind kind, uint32_t overrides, uint64_t end_lsn)
{
    core_add_c(k);
    core_lose_a(k);
    assert_accepted(core_start(k, kind, B, overrides), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, end_lsn), k);
}

/* The standby is being reconnected, so its position is no longer true. */
TEST_ON(an_aborted_operation_promotes_nobody_even_with_a_new_proof, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_step(k, STEP_FENCE, A) && core_step(k, STEP_SEVER, B), k);
    assert_accepted(core_abort(k) && core_expire(k), k);
    assert_true(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "is not before its point of no return");
}

TEST_ON(the_entry_the_operation_and_the_lease_must_name_one_epoch, struct core *k)
{
    struct operation op;
    enum certificate_kind kind;
    epoch_t epoch = core_app(k)->lease.epoch;

    core_ready_to_promote(k);
    op = *core_operation(k);
    for (op.old_epoch = epoch - 1; op.old_epoch <= epoch; op.old_epoch++)
        for (epoch_t named = epoch - 1; named <= epoch; named++)
            assert_int_equal(promotion_allowed(&k->state, &op, named, B, &kind, why, sizeof why),
                             named == epoch && op.old_epoch == epoch);
}

TEST_ON(an_entry_that_names_no_site_is_refused_while_there_is_no_candidate, struct core *k)
{
    core_begin_failover(k);
    assert_refused(core_promote(k, SITE_NONE), k);
    core_expect_reason(k, "is not the candidate");
}

TEST_ON(a_site_without_an_executor_gets_no_lease, struct core *k)
{
    core_ready_to_promote(k);
    core_app(k)->views[B].executor = 0;
    core_app(k)->views[B].executor_index = 0;
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "is not the candidate");
}

TEST_ON(the_target_does_not_win_against_a_standby_that_holds_more, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, C, 0), k);
    sever_at(k, B, 1, 101);
    sever_at(k, C, 1, 100);
    assert_int_equal(candidate(k), B);
}

TEST_ON(the_last_attempt_to_sever_a_standby_is_waited_for, struct core *k)
{
    begin(k, OPERATION_FAILOVER, 0, 0);
    sever_at(k, B, 1, 100);
    for (unsigned i = 1; i < SEVER_TRIES; i++) {
        assert_accepted(core_assign(k, STEP_SEVER, C) && core_failed(k, STEP_SEVER, C), k);
        core_pass(k, 1000);
    }
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_int_equal(candidate(k), SITE_NONE);
}

TEST_ON(a_standby_that_has_branched_off_is_promoted_only_as_a_forced_target, struct core *unused)
{
    static const struct {
        enum operation_kind kind;
        uint32_t overrides;
        site_id branched, candidate;
    } rows[] = {
        { OPERATION_FAILOVER, 0, B, C },
        { OPERATION_PROMOTE, 0, B, SITE_NONE },
        { OPERATION_PROMOTE, 1u << GATE_READY, B, SITE_NONE },
        { OPERATION_PROMOTE, 1u << GATE_READY | 1u << GATE_GAP, B, B },
        { OPERATION_PROMOTE, 1u << GATE_READY, C, B },
    };

    (void)unused;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct core *k = core_create();

        core_primary(k);
        begin(k, rows[i].kind, rows[i].overrides, 0);
        for (site_id site = B; site <= C; site++)
            sever_at(k, site, site == rows[i].branched ? 2 : 1, 100);
        assert_int_equal(candidate(k), rows[i].candidate);
        core_free(k);
    }
}

TEST_ON(forcing_the_target_does_not_make_another_old_primary_a_candidate, struct core *k)
{
    begin(k, OPERATION_PROMOTE, 1u << GATE_STANDBY, 0);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 1, 200);
    assert_accepted(core_opinion(k, NODE_C, C, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k); /* else it would be a rival */
    assert_accepted(core_opinion(k, NODE_C, C, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_int_equal(candidate(k), B);
}

TEST_ON(a_standby_lacks_the_greater_of_what_it_saw_and_what_the_fence_found, struct core *k)
{
    static const struct {
        struct position fence, standby;
        bool known;
        uint64_t bytes;
    } rows[] = {
        { { true, 1, 500, 0, 0, false, 0 }, { true, 1, 400, 0, 0, true, 30 }, true, 100 },
        { { true, 1, 500, 0, 0, false, 0 }, { true, 1, 400, 0, 0, true, 300 }, true, 300 },
        { { true, 1, 500, 0, 0, false, 0 }, { true, 1, 400, 0, 0, false, 0 }, true, 100 },
        { { true, 1, 500, 0, 0, false, 0 },
          { true, 1, 600, 0, 0, false, 0 },
          true,
          0 }, /* written behind the closed guard */
        { { false, 1, 500, 0, 0, false, 0 }, { true, 1, 400, 0, 0, true, 30 }, true, 30 },
        { { false, 1, 500, 0, 0, false, 0 }, { true, 1, 400, 0, 0, false, 0 }, false, 0 },
        { { false, 0, 0, 0, 0, false, 0 }, { false, 0, 0, 0, 0, true, 0 }, false, 0 },
    };

    begin(k, OPERATION_FAILOVER, 0, 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct step_run standby = { .position = rows[i].standby };
        bool known;

        core_operation(k)->runs[core_run(k, STEP_FENCE, A)].position = rows[i].fence;
        assert_int_equal(promotion_lacks(core_operation(k), &standby, &known), rows[i].bytes);
        assert_int_equal(known, rows[i].known);
        core_operation(k)->wrote_on = true; /* a measured loss stands, but "none" does not */
        assert_int_equal(promotion_lacks(core_operation(k), &standby, &known), rows[i].bytes);
        assert_int_equal(known, rows[i].bytes > 0);
        core_operation(k)->wrote_on = false;
    }
}

TEST_ON(a_move_by_hand_is_not_undone_for_a_loss_that_the_policy_allows, struct core *k)
{
    begin(k, OPERATION_PROMOTE, 0, 100 + core_app(k)->config.max_lag_bytes);
    sever_at(k, B, 1, 100);
    assert_false(promotion_lacks_too_much(&k->state, core_operation(k)));
}

TEST_ON(a_failover_whose_target_lacks_too_much_waits_for_the_other_standby, struct core *k)
{
    begin(k, OPERATION_FAILOVER, 0, 0x9000);
    sever_at(k, B, 1, 100);
    assert_false(promotion_lacks_too_much(&k->state, core_operation(k)));
    sever_at(k, C, 1, 0x9000);
    assert_accepted(core_promote(k, C), k);
}

TEST_ON(a_standby_whose_node_was_removed_is_no_candidate_and_the_wait_says_so, struct core *k)
{
    struct plan_wait wait;

    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    core_app(k)->views[B].executor = 0; /* as its removal leaves it, with another node at the site */
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "is no member any more");
    assert_says(wait.way_out, "coordctl abort");
}

/* The old primary may have been repaired, and coord does not give such a failover up by itself. */
TEST_ON(a_wait_for_the_fence_of_a_removed_node_names_the_abort, struct core *k)
{
    struct plan_wait wait;

    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    core_app(k)->lease.holder = 99;
    memset(&core_app(k)->proof, 0, sizeof core_app(k)->proof); /* as after a forced recovery */
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "no member any more: coordctl abort");
    assert_says(wait.way_out, "--confirm app");
}

/* The standby's node was cut off from the primary, and has seen nothing of the last writes. */
TEST_ON(what_the_renewals_have_told_counts_as_seen, struct core *k)
{
    const uint64_t written_lsn = k->holding.lsn + 1 + core_app(k)->config.max_lag_bytes;
    bool known;

    k->holding.lsn = written_lsn;
    assert_accepted(core_renew(k, true), k);
    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_int_equal(promotion_lacks(core_operation(k), operation_candidate(core_operation(k), B), &known),
                     core_app(k)->config.max_lag_bytes + 1);
    assert_true(known);
    assert_int_equal(candidate(k), SITE_NONE);
}

TEST_ON(a_backup_from_an_earlier_timeline_lacks_what_the_renewals_have_told, struct core *k)
{
    k->holding.lsn += 1 + core_app(k)->config.max_lag_bytes;
    assert_accepted(core_renew(k, true), k);
    core_begin_failover(k);
    core_app(k)->mark.timeline++;
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_true(operation_candidate(core_operation(k), B)->position.gap_bytes > core_app(k)->config.max_lag_bytes);
}

TEST_ON(the_position_of_an_old_primary_says_nothing_about_what_it_lacks, struct core *k)
{
    k->holding.lsn += 1 + core_app(k)->config.max_lag_bytes;
    assert_accepted(core_renew(k, true), k);
    core_begin_failover(k);
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].role = ROLE_PRIMARY;
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_SEVER, B)].position.gap_bytes, 0);
}

TEST_ON(a_standby_that_has_gone_further_on_an_earlier_timeline_is_not_known_to_lack_nothing, struct core *k)
{
    core_begin_failover(k);
    core_app(k)->mark.timeline++;
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_false(operation_candidate(core_operation(k), B)->position.gap_known);
}

TEST_ON(what_a_standby_holds_beyond_the_fork_does_not_count, struct core *k)
{
    struct mark *mark = &core_app(k)->mark;
    struct holding has = { .system = mark->system, .timeline = 2, .lsn = 0x5000 };

    core_begin_failover(k);
    mark_promoted(mark, 1, 0x4000);
    mark_follow(mark, &has, INSTANCE);
    has.lsn = 0x9100;
    mark_follow(mark, &has, INSTANCE);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, 0x9000), k);
    assert_int_equal(operation_candidate(core_operation(k), B)->position.gap_bytes, 0x4100);
    assert_false(operation_candidate(core_operation(k), B)->position.gap_known);
    assert_refused(core_promote(k, B), k);
}

TEST_ON(a_standby_is_compared_with_a_target_that_died_before_its_first_write, struct core *k)
{
    core_begin_failover(k);
    mark_promoted(&core_app(k)->mark, 1, 0x9000);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, 0x5000), k);
    assert_int_equal(operation_candidate(core_operation(k), B)->position.gap_bytes, 0x4000);
    assert_false(operation_candidate(core_operation(k), B)->position.gap_known);
    assert_refused(core_promote(k, B), k);
}

static bool advises_patience(struct core *k)
{
    struct plan_wait wait;

    plan_wait(&k->state, core_operation(k), &wait);
    return strstr(wait.way_out, "wait if the standby is replaying (reset any recovery_min_apply_delay); otherwise ") ==
           wait.way_out;
}

TEST_ON(nobody_is_told_to_give_up_on_a_standby_that_may_be_replaying, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_failed(k, STEP_SEVER, B), k);
    assert_true(advises_patience(k));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_false(advises_patience(k));
}

TEST_ON(nobody_is_told_to_wait_for_a_standby_that_is_severed, struct core *k)
{
    core_begin_failover(k);
    core_app(k)->mark.lsn = UINT32_MAX; /* far more than the standby holds */
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, 100), k);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_false(advises_patience(k));
}

TEST_ON(nobody_is_told_to_give_up_on_a_promotion, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B) && core_assign(k, STEP_PROMOTE, B) && core_failed(k, STEP_PROMOTE, B), k);
    assert_true(advises_patience(k));
}

/* A is lost, and its node fences it `away_ms` after the last renewal. B has all up to 100. */
static site_id candidate_after(struct core *k, bool enforcing, int64_t away_ms, uint64_t end_lsn)
{
    assert_accepted(core_renew(k, enforcing), k);
    core_begin_failover(k);
    sever_at(k, B, 1, 100);
    assert_true(k->now_ms <= core_app(k)->renewed_ms + away_ms);
    k->now_ms = core_app(k)->renewed_ms + away_ms;
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, end_lsn), k);
    return candidate(k);
}

TEST_ON(a_primary_that_wrote_on_without_a_lease_is_not_replaced_when_it_comes_back, struct core *k)
{
    struct plan_wait wait;

    core_app(k)->config.max_lag_ms = 100000;
    assert_int_equal(candidate_after(k, false, 101000, 200), SITE_NONE);
    assert_refused(core_promote(k, B), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "site-a may have taken writes without a lease");
    core_operation(k)->overrides = 1u << GATE_GAP;
    assert_int_equal(candidate(k), B);
}

TEST_ON(writes_without_a_lease_may_be_lost_within_max_lag_seconds, struct core *k)
{
    core_app(k)->config.max_lag_ms = 100000;
    assert_int_equal(candidate_after(k, false, 99000, 200), B);
}

/* Seed 4347. */
TEST_ON(those_seconds_count_from_when_the_standby_last_received, struct core *k)
{
    core_app(k)->config.max_lag_ms = 100000;
    assert_int_equal(candidate_after(k, false, 99000, 200), B);
    core_app(k)->views[B].unreceived_ms = core_operation(k)->renewed_ms - 2000;
    assert_int_equal(candidate(k), SITE_NONE);
}

/* Its node has said that it streams. The five positions are 25 s apart. */
TEST_ON(the_lag_that_the_renewals_show_is_added_to_them, struct core *k)
{
    core_app(k)->config.max_lag_ms = 100000;
    assert_int_equal(candidate_after(k, false, 60000, 200), B);
    core_app(k)->trail = (struct trail){ { 80, 90, 100, 110, 120 }, core_operation(k)->renewed_ms };
    assert_int_equal(candidate(k), B);
    core_app(k)->trail.lsns[2] = 101;
    assert_int_equal(candidate(k), SITE_NONE);
    core_app(k)->trail.lsns[2] = 100;
    core_app(k)->trail.newest_ms -= 20000;
    assert_int_equal(candidate(k), SITE_NONE);
}

TEST_ON(a_primary_that_wrote_nothing_without_its_lease_is_replaced_however_late, struct core *k)
{
    assert_int_equal(candidate_after(k, false, 900000, 100), B);
}

TEST_ON(a_primary_that_enforced_its_lease_is_replaced_however_late_unless_it_was_seen_to_write, struct core *k)
{
    assert_int_equal(candidate_after(k, true, 900000, 200), B);
    core_app(k)->proof.veto.epoch = core_app(k)->lease.epoch;
    assert_int_equal(candidate(k), SITE_NONE);
}

TEST_ON(a_stopped_primary_without_a_lease_is_replaced_only_if_its_node_has_stayed_in_contact, struct core *k)
{
    assert_int_equal(candidate_after(k, false, 900000, 0), SITE_NONE);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_int_equal(candidate(k), SITE_NONE);
    core_operation(k)->kind = OPERATION_PROMOTE;
    assert_int_equal(candidate(k), SITE_NONE);
    assert_true(promotion_lacks_too_much(&k->state, core_operation(k)));
    k->state.members[state_member_slot(&k->state, NODE_A)].heard_index = 1;
    assert_int_equal(candidate(k), B);
    core_app(k)->proof.veto.epoch = core_app(k)->lease.epoch; /* it has written after the standby was severed */
    assert_int_equal(candidate(k), SITE_NONE);
    core_operation(k)->runs[core_run(k, STEP_SEVER, B)].assigned_ms = k->now_ms - 50; /* severed beside the fence */
    assert_int_equal(candidate(k), B);
    core_app(k)->views[B].behind = true; /* its stream had ended long before */
    assert_true(promotion_lacks_too_much(&k->state, core_operation(k)));
}

TEST_ON(what_a_primary_wrote_without_a_lease_is_not_known_after_a_persons_word, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_vouch(k) && core_promote(k, B), k);
    assert_true(core_operation(k)->unleased && core_operation(k)->wrote_on);
}

TEST_ON(the_way_that_keeps_the_writes_of_a_sighted_primary_is_named_first, struct core *k)
{
    struct plan_wait wait;

    core_begin_failover(k);
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "to keep the old primary's writes: coordctl abort ");
    assert_says(wait.way_out, "; to lose them, switch");
}

TEST_ON(whoever_vouches_for_a_primary_without_a_lease_hears_of_its_writes, struct core *k)
{
    struct plan_wait wait;

    assert_accepted(core_renew(k, false), k);
    core_begin_failover(k);
    memset(core_app(k)->config.name, 'n', NAME_MAX_BYTES - 1);
    memset(core_app(k)->config.sites[A].switch_off, 's', SWITCH_OFF_MAX_BYTES - 1);
    core_operation(k)->id = UINT64_C(10000000000);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "reconnect it to keep its writes; else switch");
    assert_says(wait.way_out, core_app(k)->config.name); /* the command's last word */
}

TEST_ON(a_proposal_whose_target_is_lost_names_another_site, struct core *k)
{
    struct plan_wait wait;

    core_add_c(k);
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_string_equal(phrase_say(wait.what).text, "approval");
    assert_accepted(core_ready(k, B, false), k);
    assert_refused(core_approve(k), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "would be refused now: site-b");
    assert_says(wait.way_out, "then coordctl promote site-c -s app");
    assert_accepted(core_abort(k) && core_start(k, OPERATION_PROMOTE, C, 0), k);
}

TEST_ON(a_loss_that_is_not_known_keeps_its_lower_bound, struct core *k)
{
    struct operation *op = core_operation(k);
    struct position *severed;
    bool known;

    core_ready_to_promote(k);
    severed = &op->runs[operation_candidate(op, B) - op->runs].position;
    severed->gap_known = false;
    severed->gap_bytes = 7;
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(promotion_lost_bytes(op, &known), 7);
    assert_false(known);
}

TEST_ON(after_gap_only_an_abort_keeps_what_was_written_without_a_lease, struct core *k)
{
    struct plan_wait wait;

    assert_accepted(core_renew(k, false) && core_start_promotion(k, B, 1u << GATE_GAP), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "to keep the old primary's writes: coordctl abort ");
}

TEST_ON(nor_does_reconnecting_keep_it_from_a_target_that_was_promoted_by_hand, struct core *k)
{
    struct plan_wait wait;

    assert_accepted(core_renew(k, false), k);
    core_lose_a(k);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_STANDBY | 1u << GATE_READY), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "to keep the old primary's writes: coordctl abort ");
}

TEST_ON(a_promotion_that_was_forced_for_a_lost_site_says_what_its_return_would_lose, struct core *k)
{
    struct plan_wait wait;

    core_app(k)->config.accept_vm_pause = false;
    core_lose_a(k);
    assert_accepted(core_start_promotion(k, B, 1u << GATE_READY), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, " before it returns; to lose them, switch");
}

TEST_ON(a_fence_that_has_waited_for_its_node_does_not_date_the_outage, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0) && core_pass_in_log(k, 30000), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done(k, STEP_FENCE, A), k);
    assert_true(k->state.now_ms - operation_closed_since(core_operation(k)) >= 30000);
}

TEST_ON(a_failover_that_has_waited_has_its_whole_lockout, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_pass_in_log(k, 30000) && core_step(k, STEP_SEVER, B) && core_promote(k, B), k);
    assert_int_equal(core_app(k)->last_failover_ms, k->state.now_ms);
}
