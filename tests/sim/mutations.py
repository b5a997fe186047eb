"""The mutants: what each one breaks, and where. An edit names a file, a text that must stand there exactly once (white space is all alike), and
what stands there instead. tests/sim/mutants.py builds and runs them."""
from __future__ import annotations


class Mutant:
    def __init__(self, what: str, *edits: tuple[str, str, str]) -> None:
        self.what = what  # what the mutant breaks
        self.edits = edits


# Found by sim_world, seed by seed.
BY_SEEDS = {
    'any_stream_ends_left_behind': Mutant(
        'a standby that streams is not pointed at the new primary, whoever sends and through whichever slot',
        ('coordinator/node/node_watch.c', ' && node_rejoin_is_settled(n, service);', ';')),
    'promote_without_certificate': Mutant(
        'PROMOTE is applied, and proposed, without proof',
        ('coordinator/core/promotion.c', 'if (!certificate_any(&svc->proof, &svc->lease, kind)) {', '*kind = CERT_AGENT; if (0) {')),
    'guard_opens_without_its_partner': Mutant(
        'a guard that does not wait for the partner is renewed',
        ('coordinator/core/partner.c', 'return report->enforcing && partner_required(svc) &&', 'return false && partner_required(svc) &&')),
    'in_sync_without_a_confirmation': Mutant(
        'the partner counts as soon as the guard waits for it',
        ('coordinator/core/partner.c', 'report->partner.confirmed_lsn != 0 && report->partner.confirmed_lsn >= p->awaited_lsn', 'true'),
        ('coordinator/core/partner.c', ': p->awaited_lsn;', ': 0;')),
    'status_does_not_count_the_voters': Mutant(
        "status says ok although no majority would be left without the primary's site",
        ('coordinator/api/api_majority.c', 'return 2 * left <= voters;', 'return false;')),
    'status_advises_a_standby_that_cannot_take_over': Mutant(
        'with too few coordinators for a verdict, status advises a promotion at a site whose own is silent',
        ('coordinator/api/api_judge.c', 'target != SITE_NONE && (standing_gates(s, service, target, now_ms) & GATES_OF_A_STANDBY) == 0', 'true')),
    'status_advises_to_abort_for_nothing': Mutant(
        'status advises to give a proposal up for a promotion that would be refused',
        ('coordinator/core/plan_wait.c', '& ~(1u << GATE_OPERATION)) == 0', '& 0) == 0')),
    'status_advises_an_abort_too_late': Mutant(
        'status advises an abort after the point of no return',
        ('coordinator/core/plan_wait.c', 'switch (step->way) {', 'switch (step->way == PLAN_WAY_ELSEWHERE ? PLAN_WAY_ABORT : step->way) {')),
    'status_advises_to_skip_the_promotion': Mutant(
        'status advises to skip a safety step',
        ('coordinator/core/plan_wait.c', 'switch (step->way) {', 'switch (step->way == PLAN_WAY_ELSEWHERE ? PLAN_WAY_SKIP : step->way) {')),
    'status_advises_to_approve_a_tried_step': Mutant(
        'status advises to approve a step that has been tried, and can only be retried',
        ('coordinator/core/plan_wait.c', 'tried ? "retry" : "approve"', '"approve"')),
    'once_is_retried': Mutant(
        'a step with `once` is repeated after a failed attempt, which may have had its effect',
        ('coordinator/core/fsm_step.c', '(then == ON_FAILURE_RETRY && !once)', 'then == ON_FAILURE_RETRY')),
    'status_hides_a_rival': Mutant(
        'status is not critical although another site takes writes without a lease',
        ('coordinator/api/api_judge_lease.c', 'site_id site = worst_rival(s, svc);', 'site_id site = SITE_NONE;')),
    'status_does_not_ask_for_the_lag': Mutant(
        'status says ok although the standby is not ready',
        ('coordinator/api/api_judge.c', '& ~GATES_OF_THE_MOMENT', '& ~GATES_OF_THE_MOMENT & ~(1u << GATE_READY)'),
        ('coordinator/api/api_trouble.c', '(!view->behind)', '(true)'),  # this warning covers the target, too
    ),
    'refused_writes_are_no_outage': Mutant(
        'nobody is told of a primary that answers and refuses writes',
        ('coordinator/core/verdict.c', 'return t.refused > 0 && t.written == 0;', 'return t.refused > NODES_MAX;')),
    'any_connection_confirms': Mutant(
        "the guard believes whoever uses the partner's slot, also after the lease's last renewal",
        ('fencing/lease_guard/partner_rules.c', 'p->counts && sender == p->sender &&', '')),
    'ack_fence_out_of_sync': Mutant(
        'the severed partner is proof although the service has fallen back',
        ('coordinator/core/partner.c', 'return svc->partner.in_sync && op->state', 'return op->state')),
    'any_machine_that_is_off': Mutant(
        '"off" is proof whichever machine the device points at',
        ('coordinator/core/certificate.c', 'off == certificate_machine(lease)', 'certificate_machine(lease) != 0')),
    'expiry_after_half_a_ttl': Mutant(
        'the leader counts only half of the ttl',
        ('coordinator/core/leader.c', 'l->counted_us - count->since_us < lease_count_us(lease->ttl_ms, s->drift_ppm)', 'l->counted_us - count->since_us < lease_count_us(lease->ttl_ms, s->drift_ppm) / 2')),
    'expiry_names_any_renewal': Mutant(
        'LEASE_EXPIRED is accepted whatever renewal it names, and the leader does not start its count anew',
        ('coordinator/core/lease.c', 'l->renewed_index != renewed_index', '0'),
        ('coordinator/core/leader.c', 'if (count->epoch != lease->epoch || count->renewed_index != lease->renewed_index)\n            *count', 'if (count->epoch != lease->epoch)\n            *count'),
        ('coordinator/core/leader.c', 'if (count->epoch != lease->epoch || count->renewed_index != lease->renewed_index ||\n        count->since_us', 'if (count->epoch != lease->epoch ||\n        count->since_us')),
    'holder_holds_longer': Mutant(
        'the guard is opened for longer than the ttl',
        ('coordinator/node/holder.c', 'sample->hold_ms = svc->config.timing.ttl_ms - svc->config.timing.margin_ms;', 'sample->hold_ms = svc->config.timing.ttl_ms + svc->config.timing.ttl_ms / 4;')),
    'holder_opens_without_an_answer': Mutant(
        'the guard is opened whether or not the log accepted the renewal',
        ('coordinator/node/holder.c', 'if (answer != HOLDER_ACCEPTED || answered.epoch == 0 || value != answered.epoch)', 'if (answered.epoch == 0)')),
    'holder_samples_late': Mutant(
        'a slow answer opens the guard from the t0 of a later renewal',
        ('coordinator/node/holder.c', 'sample->t0_us = guard->now_us;', 'for (unsigned i = 0; i < HOLDER_SAMPLES_MAX; i++) h->services[service].samples[i].t0_us = guard->now_us;')),
    'certificates_survive_a_grant': Mutant(
        'a grant keeps the certificates, and they count for every epoch',
        ('coordinator/core/certificate.c', 'if (c->epoch == 0 || c->epoch != lease->epoch)', 'if (c->epoch == 0)'),
        ('coordinator/core/fsm_lease.c', 'svc->proof = (struct proof){ 0 };\n    o->value = s->epoch_counter;', 'o->value = s->epoch_counter;'),
        ('coordinator/core/fsm_lease.c', 'svc->proof = (struct proof){ 0 };\n    op->wrote_on', 'op->wrote_on')),
    'agent_vouches_for_instances_it_did_not_see': Mutant(
        "a fence counts that says nothing of the lease's servers",
        ('coordinator/core/certificate.c', 'if (!covers_instances(&in->svc->lease, in->result))', 'if (!covers_instances(&in->svc->lease, in->result) && false)')),
    'close_is_not_sticky': Mutant(
        'a closed guard opens again for the same epoch',
        ('fencing/lease_guard/guard_rules.c', 'if (epoch > g->closed_epoch) g->closed_epoch = epoch;', 'if (g->epoch <= epoch) g->deadline_us = 0;')),
    'guard_starts_open': Mutant(
        'a server that starts lets writes pass until its first lease',
        ('fencing/lease_guard/guard_rules.c', '.bypass = clone && drill', '.bypass = clone && drill, .deadline_us = INT64_MAX')),
    'expiry_proves_without_enforcement': Mutant(
        'EXPIRED is given although the deadline was not reported enforced',
        ('coordinator/core/certificate.c', 'lease->state == LEASE_EXPIRED && lease->enforcement.enforcing', 'lease->state == LEASE_EXPIRED')),
    'report_of_an_old_setting_counts': Mutant(
        'a report made before a pause counts after it',
        ('coordinator/core/fsm_lease.c', 'if (!service_enforced(svc) || reported.known_index < svc->enforced_index)', 'if (!service_enforced(svc))'),
        ('coordinator/core/fsm_config.c', 'svc->lease.enforcement.enforcing = false;', ''),
        ('coordinator/node/holder.c', ' || sample->known_index < svc->enforced_index) {', ') {')),
    'bypass_on_an_old_state': Mutant(
        'a server that has restarted in a pause is opened without asking the log',
        ('coordinator/node/holder.c', 'return inquiry->applied;', 'return true;')),
    'lease_gets_shorter': Mutant(
        'a lowered ttl counts at once, while the guard may be open for the longer one',
        ('coordinator/core/lease.c', 'return a_ms > b_ms ? a_ms : b_ms;', 'return a_ms;')),
    'margin_removed': Mutant(
        'the guard is opened for the whole ttl, and a guest that is frozen goes on with a clock that is behind',
        ('coordinator/node/holder.c', 'sample->hold_ms = svc->config.timing.ttl_ms - svc->config.timing.margin_ms;', 'sample->hold_ms = svc->config.timing.ttl_ms;')),
    'stale_result_accepted': Mutant(
        "a step's result counts whichever operation, attempt and epoch it is of",
        ('coordinator/core/fsm_operation.c', 'svc->present && svc->operation.id == id && operation_active(&svc->operation)', 'svc->present && operation_active(&svc->operation)'),
        ('coordinator/core/fsm_step.c', 'if (run->state != RUN_ASSIGNED || in->attempt != run->attempt || in->epoch != run->epoch ||', 'if (run->state != RUN_ASSIGNED ||')),
    'gate_skipped': Mutant(
        'a paused service is moved all the same',
        ('coordinator/core/gates.c', 'return svc->paused;', 'return false;'),
        ('coordinator/core/gates.c', 'return !q->svc->armed;', 'return false;')),
    'vm_pause_not_feared': Mutant(
        "a move without a fence agent rests on the old primary's clock, although nobody has accepted that",
        ('coordinator/core/promotion.c', '(off == NULL || off->state != RUN_DONE);', 'off != NULL && off->state != RUN_DONE;'),
        ('coordinator/core/promotion.c', 'return !svc->config.accept_vm_pause && op->kind', 'return false && op->kind'),
        ('coordinator/core/gates.c', 'return !q->svc->config.accept_vm_pause &&', 'return false &&')),
    'machine_not_awaited': Mutant(
        'a failover does not wait until the machine is off',
        ('coordinator/core/promotion.c', 'if (waits_for_the_machine(svc, op)) {', 'if (0 && waits_for_the_machine(svc, op)) {')),
    'shadow_moves': Mutant(
        'a service in mode shadow is moved all the same',
        ('coordinator/core/gates.c', 'return q->svc->config.mode == MODE_SHADOW;', 'return false;')),
    'wait_without_a_way_out': Mutant(
        'an operation that waits for approval names no command that ends it',
        ('coordinator/core/plan_wait.c', 'text_set(out->way_out, sizeof out->way_out, "coordctl approve %" PRIu64 ", or coordctl abort %" PRIu64, op->id, op->id);', ';')),
    'interrupted_takeover_forgotten': Mutant(
        'nobody makes up for the DNS of a failover that the next one, aborted, interrupted',
        ('coordinator/core/fsm_operation.c', 'svc->takeover_owed |= (uint16_t)(1u << op->runs[i].takeover);', ';')),
    'epoch_stands_still': Mutant(
        'a grant does not use its epoch up',
        ('coordinator/core/fsm_lease.c', 's->epoch_counter++; svc->primary = in->site; svc->proof = (struct proof){ 0 }; o->value', 'svc->primary = in->site; svc->proof = (struct proof){ 0 }; o->value')),
    'gap_not_checked': Mutant(
        'a standby is promoted whatever it is known to lack',
        ('coordinator/core/promotion.c', 'promotion_lacks(op, standby, &known) > s->services[op->service].config.max_lag_bytes', '0')),
    'switchover_loses': Mutant(
        'a switchover promotes a target that has not received all that the old primary wrote',
        ('coordinator/core/promotion.c', 'return !holds_all(op, standby) || fence', 'return fence')),
    'older_copy_leads': Mutant(
        'whoever answers at the primary\'s site gets the lease, whatever it lacks',
        ('coordinator/core/fsm_lease.c', 'return service_enforced(svc) && obstacle != OBSTACLE_NONE ? obstacle_why(obstacle) : NULL;', 'return obstacle == OBSTACLE_COUNT ? "" : NULL;')),
    'mark_stands_still': Mutant(
        'what the server that leads has acknowledged is not noted',
        ('coordinator/core/mark.c', 'else if (!late)', 'else if (!late && mark->lsn == 0)')),
    'an_old_primary_is_rewritten_too_early': Mutant(
        'an old primary is rewritten before the new one is seen to lead',
        ('coordinator/core/rejoin.c', 'if (!lease_live(&svc->lease) || svc->lease.site != svc->primary || svc->mark.lsn == 0)', 'if (0)'),
        ('coordinator/core/rejoin.c', 'if (!seen_to_write(s, svc, node))', 'if (0 && !seen_to_write(s, svc, node))'),
        ('coordinator/core/rejoin.c', 'if (operation_active(op) && !operation_only_follows(op) && op->state != OPERATION_UNDOING)', 'if (0)')),
    'a_primary_is_not_sealed': Mutant(
        'a server that is started without lease_guard takes writes',
        ('fencing/lease_guard/guard_rules.c', 'return (!g->bypass || g->clone) && !g->break_glass;', 'return false;'),
        ('fencing/lease_guard/guard_rules.c', 'return g->sealed ? (uint64_t)g->deadline_us : GUARD_CLOSED;', 'return (uint64_t)g->deadline_us;')),
    'expiry_outlasts_the_glass': Mutant(
        'an expiry stays a proof when the log learns that the glass was broken',
        ('coordinator/core/fsm_lease.c', 'certificate_void_guarded(&svc->proof);', ';')),
    'timeline_numbers_are_given_twice': Mutant(
        'a standby is promoted to the timeline that follows its own, whoever has made that one already',
        ('coordinator/core/mark.c', '.newest_timeline = greater(mark->newest_timeline, timeline) + 1', '.newest_timeline = timeline + 1')),
    'unleased_writes_not_checked': Mutant(
        'a failover drops what a cut-off primary has written without a lease',
        ('coordinator/core/promotion.c', 'return standby->position.known && ahead(&fence->position, &standby->position);', 'return false;')),
    'stopped_primary_wrote_nothing': Mutant(
        'a failover drops the writes without a lease if the cut-off primary has stopped since',
        ('coordinator/core/promotion.c', 'return holder_was_away(s, svc) ||', 'return')),
    'sever_not_waited': Mutant(
        'a candidate is taken before it is severed and its position read',
        ('coordinator/core/promotion.c', 'if (fit && run->state == RUN_DONE && run->position.known)', 'if (fit)')),
    'stall_not_noticed': Mutant(
        'a leader that slept counts the whole time',
        ('coordinator/core/leader.c', 'passed_us < 2 * tick_us ? passed_us : 2 * tick_us', 'passed_us')),
}

# Holes of libraft that raft/ closes, opened again: found by test_raft_room.
BY_RAFT_ROOM = {
    'new_voter_does_not_vote': Mutant(
        "libraft's own: a node that has missed its promotion to voter refuses every vote",
        ('raft/io_guard_elections.c', 'seat->role = RAFT_VOTER;', ';')),
    'candidate_takes_term_after_term': Mutant(
        "libraft's own: a candidate that is cut off raises its term at each timeout",
        ('raft/io_guard_elections.c', 'raft->candidate_state.in_pre_vote = true;', ';')),
    'demotion_is_sent_at_once': Mutant(
        "libraft's own: a node that alone knows that it has lost its vote blocks every election",
        ('raft/io_guard.c', 'io_guard_withhold_demotion(g, m->server_id, &corrected.append_entries);', ';')),
    'successor_told_too_early': Mutant(
        "libraft's own: the successor is told to stand once, before it has the whole log",
        ('raft/io_guard_elections.c', 'raft->leader_state.transferring = false;', ';')),
    'snapshot_with_an_old_term': Mutant(
        "libraft's own: a snapshot is sent with the term of an older one",
        ('raft/io_guard.c', 'corrected.install_snapshot.last_term = g->loaded_term;', ';')),
    'terms_are_not_learned': Mutant(
        "libraft's own: a longer log behind a higher term is never elected",
        ('raft/io_guard_elections.c', 'answer->term = g->config.raft->current_term;', ';')),
    'snapshots_meet': Mutant(
        "libraft's own: a snapshot is installed while another one is being written",
        ('raft/io_guard.c', '(g->snapshots_writing > 0 || m->', '(m->')),
}

# Rules of the promises: found by test_failsafe.
BY_FAILSAFE = {
    'acts_on_an_old_state': Mutant(
        'a restarted node acts on its snapshot, before it has written an entry of its own',
        ('coordinator/node/holder.c', 'return h->acts_from != 0 && s->applied_index >= h->acts_from;', 'return true;'),
        ('coordinator/node/node.c', 'return n->acts_from != 0 && n->state->applied_index >= n->acts_from;', 'return true;')),
    'promises_are_not_outwaited': Mutant(
        'a node says that its promises are over as soon as the lease is',
        ('coordinator/node/promise.c', '&& now_us >= promises_until_us(p, s, service)', '')),
    'promises_are_forgotten_by_a_restart': Mutant(
        'a node that has started anew does not outwait what it may have promised before',
        ('coordinator/node/promise.c', 'int64_t forgotten_us = p->started_us + lease_count_us(s->services[service].lease.ttl_ms, s->drift_ppm);', 'int64_t forgotten_us = 0;')),
    'promises_end_too_early': Mutant(
        'a promise runs for half of its ttl on the clock of the node that gave it',
        ('coordinator/node/promise.c', 'lease_count_us(ask->renew.ttl_ms, s->drift_ppm)', 'lease_count_us(ask->renew.ttl_ms, s->drift_ppm) / 2')),
    'promises_do_not_delay_the_proof': Mutant(
        'EXPIRED is given while a promise may extend the lease',
        ('coordinator/core/certificate.c', '&& lease->promises_ended_index != 0', ''),
        ('coordinator/core/plan.c', 'if (run->step == STEP_SEVER && svc->lease.promises_ended_index == 0 && op->certified_ms == 0) return false;', '')),
    'some_promises_suffice': Mutant(
        'the guard is opened with the first promise',
        ('coordinator/node/holder.c', 'if (sample->missing != 0) return;', '')),
    'promises_are_given_for_a_lease_that_is_over': Mutant(
        'a node promises for whatever lease it is asked',
        ('coordinator/node/promise.c', 'svc->present && lease_live(&svc->lease) && svc->lease.epoch == renew->epoch && svc->lease.holder == from && renew->node == from', 'svc->present'),
        ('coordinator/node/promise.c', 'if (executes_elsewhere(svc, self) == SITE_NONE) return PROMISE_NOT_EXECUTOR;', '')),
    'promises_are_given_on_an_old_state': Mutant(
        'a node promises on its snapshot, before it has written an entry of its own',
        ('coordinator/node/promise.c', 'if (!acts) return PROMISE_STARTING;', '')),
    'whoever_executes_now_ends_promises': Mutant(
        'an executor that the holder has never asked says that its promises are over',
        ('coordinator/core/state.c', '&& svc->views[site].executor_index <= svc->lease.enforcement.known_index', '')),
}

# Found by test_partner_rules: 2,000 seeds do not meet the moment in which they matter.
BY_PARTNER_RULES = {
    'repeated_order_ends_the_wait': Mutant(
        'an order that is repeated takes back that commits wait for the partner',
        ('fencing/lease_guard/partner_rules.c', 'p->required || required', 'required')),
    'earlier_writes_need_no_partner': Mutant(
        'the partner is confirmed while it lacks what was answered before commits began to wait',
        ('fencing/lease_guard/partner_rules.c', 'flushed_lsn >= p->alone_lsn ? flushed_lsn : 0', 'flushed_lsn')),
}

BY_OTHER_SERVICE = {
    'address_is_not_compared': Mutant(
        "a server counts as this service's although another one answers at the address",
        ('coordinator/node/identity.c', 'match = IDENTITY_OTHER;', 'match = IDENTITY_SAME;')),
    'doubted_server_is_severed': Mutant(
        "a failover severs a standby that may be another service's",
        ('coordinator/node/node.c', 'if (holder_doubts(&n->holder, a->service))', 'if (0)')),
    'doubted_server_is_rewound': Mutant(
        "a primary that may be another service's is made a standby",
        ('coordinator/node/node_rejoin.c', 'OBSTACLE_UNKNOWN || holder_doubts(&n->holder, service)', 'OBSTACLE_UNKNOWN'),
        ('coordinator/node/node_rejoin.c', '!old || holder_doubts(&n->holder, service)', '!old')),
    'doubted_lease_is_a_proof': Mutant(
        "the end of a lease counts as proof although the server may be another service's",
        ('coordinator/node/holder.c', '&& !guard->bypass && !holder_doubts(h, service)', '&& !guard->bypass')),
}

# Found by test_missed: in most seeds the log's count and the node's make up for each other.
BY_MISSED = {
    'old_primary_is_not_left_behind': Mutant(
        'the site that a move leaves is never pointed at the new primary while it streams',
        ('coordinator/core/fsm_lease.c', '(site != from || svc->config.site_count > 2)', 'site != from')),
    'any_keepalive_counts': Mutant(
        'keepalives from another standby show that nothing is missed',
        ('coordinator/core/sight.c', '(sender_is_primary(svc, view) && svc->mark.lsn != 0', '(svc->mark.lsn != 0')),
    'silence_counts_only_after_a_rise': Mutant(
        'a node that has never seen the WAL position rise does not count the silence',
        ('coordinator/core/sight.c', '|| s->received_lsn == 0)\n        return 0;', '|| !s->has_risen)\n        return 0;')),
    'catching_up_counts_as_writes': Mutant(
        'a restarted node takes the old renewals that it applies for writes that its standby has missed',
        ('coordinator/node/node_missed.c', 'node_now_us(n) - n->acts_since_us;', 'node_now_us(n) + 0 * n->acts_since_us;')),
    'silence_not_counted': Mutant(
        'the time until a silent stream is noticed does not count as missed',
        ('coordinator/node/node_missed.c', 'node_now_us(n) - unnoticed_us;', 'node_now_us(n);')),
    'new_leader_counts_the_lag_anew': Mutant(
        'what a standby has missed before the log began to count is not added to what it misses afterwards',
        ('coordinator/node/node_missed.c', 'seen->missed_us = written_us - seen->unreceived_us;', ';')),
    'old_wal_ends_the_lag': Mutant(
        'a standby that has missed too much is ready again as soon as any WAL arrives',
        ('coordinator/core/opinion.c', ' && !read->lacks_old_wal', '')),
    'time_on_promises_not_counted': Mutant(
        'a standby stays ready whatever it misses while the primary serves on promises',
        ('coordinator/node/node_promise.c', 'seen->missed_us = now_us - seen->unreceived_us;', ';')),
    'restart_forgets_what_was_missed': Mutant(
        'a node that restarts without a leader forgets what its standby has missed',
        ('coordinator/node/node_log.c', 'node_missed_recall(n, (service_id)i);', '')),
    'trickle_hides_the_lag_on_promises': Mutant(
        'any WAL keeps a standby ready while the log gets no positions',
        ('coordinator/node/node_promise.c', 'node_missed_hear(n, &ask->renew);', '')),
    'pause_without_a_leader_not_counted': Mutant(
        'a standby stays ready whatever it misses in a pause while there is no leader',
        ('coordinator/node/node_missed.c', 'if (writes_unleased(n, svc) &&', 'if (false &&')),
    'unread_standby_streams_on_promises': Mutant(
        'a standby that no probe reads stays ready for as long as the primary serves on promises',
        ('coordinator/node/node_missed.c', ': has_promised(n, service) || writes_unleased', ': writes_unleased')),
    'unread_standby_streams_in_a_pause': Mutant(
        'the same in a pause without a leader',
        ('coordinator/node/node_missed.c', ' || writes_unleased(n, svc);', ';')),
    'unread_standby_streams_while_handed_on': Mutant(
        'the same while the renewals are handed on',
        ('coordinator/node/node_missed.c', '? lease_live(&svc->lease) && verdict', '? false && verdict')),
    'missed_time_not_checked': Mutant(
        'a standby that received nothing while the primary wrote is a target',
        ('coordinator/core/standby.c', 'writes && !view->behind &&', 'false &&')),
    'late_renewal_hides_the_pause': Mutant(
        'the first renewal after a pause without a leader counts nothing as missed',
        ('coordinator/core/fsm_lease.c', ': log_was_away(s, svc))', ': false)')),
    'late_expiry_hides_the_pause': Mutant(
        'the end of the lease after a pause without a leader counts nothing as missed',
        ('coordinator/core/fsm_lease.c', '!svc->lease.enforcement.enforcing && log_was_away(s, svc))', 'false)')),
    'heard_before_the_glass_is_told': Mutant(
        'a node that returns lets the failover begin before it tells of broken glass',
        ('coordinator/node/node_watch.c', '&& !node_glass_comes_first(n)', '')),
    'open_guard_forgotten': Mutant(
        'the holder forgets that the glass was broken',
        ('coordinator/node/holder_obstacle.c', 'hs->open_untold = true;', ';')),
    'renewed_before_the_glass_is_told': Mutant(
        'a renewal hides for how long the glass was broken',
        ('coordinator/node/holder.c', '|| hs->open_untold;', ';')),
    'glass_file_of_the_primary_ignored': Mutant(
        'the file at a stopped primary changes nothing',
        ('coordinator/core/fsm_cluster.c', '|| now == OBSTACLE_GLASS_FILE', '')),
    'handed_on_renewals_not_counted': Mutant(
        'a standby stays ready while only renewals that are handed on show that the primary writes',
        ('coordinator/core/fsm_lease.c', ' || repeats)', ' || (repeats && false))')),
}

# Found by test_restored: in a seed, a copy may be newer than the holder's last read of its partner.
BY_RESTORED = {
    'partner_not_compared': Mutant(
        'a restarted primary gets the lease although its partner holds more',
        ('coordinator/node/holder.c', 'if (!svc->partner.in_sync || guard->instance == svc->mark.instance || guard->instance == hs->opened) {', 'if (1) {')),
}

# Found by test_stand_in: no seed promotes a standby under broken glass.
BY_STAND_IN = {
    'veto_ignored': Mutant(
        'a write that was seen after the expiry does not speak against the expiry',
        ('coordinator/core/certificate.c', 'if (proof->veto.epoch == lease->epoch) {', 'if (0) {')),
    'veto_sent_once': Mutant(
        'a write that was seen while there was no leader is forgotten',
        ('coordinator/node/node_watch.c', 'own->sighted_epoch != 0 &&', 'false &&')),
    'glass_told_by_the_holder_alone': Mutant(
        'the log ignores broken glass that another node finds at the primary',
        ('coordinator/core/fsm_cluster.c', 'in->opinion.glass_timeline != 0 &&', 'false &&')),
    'glass_of_a_lost_primary_forgotten': Mutant(
        'a node forgets the broken glass of the primary when its probes fail',
        ('coordinator/node/node_glass.c', 'if (own->untold_era != era_of(svc) ||', 'if (now == 0 || own->untold_era != era_of(svc) ||')),
    'old_glass_charged_to_a_mended_primary': Mutant(
        'a node that was away tells of broken glass that has been mended since',
        ('coordinator/node/node_glass.c', 'own->untold_era != era_of(svc) || !svc->lease.enforcement.enforcing', 'false')),
    'lease_beside_a_stand_in': Mutant(
        'the log extends the lease although it knows a stand-in',
        ('coordinator/core/fsm_lease.c', 'if (rival_stand_in(svc) != SITE_NONE)', 'if (0)')),
    'first_reads_not_awaited': Mutant(
        'a node that has just started renews before it has read the other servers',
        ('coordinator/node/node_lease.c', '|| awaits_first_reads(n, service, now_us)', '')),
    'first_reads_awaited_for_ever': Mutant(
        'a dead standby keeps a returning primary closed',
        ('coordinator/node/node_lease.c', 'return over_us < 0 ||', 'return true ||')),
    'absence_by_the_log_alone': Mutant(
        'a node that was cut off does not count that time on its own clock',
        ('coordinator/node/node_lease.c', 'svc->renewed_ms + (now_us - n->services[service].seen_us) / 1000', 'svc->renewed_ms')),
    'old_renewal_ends_the_absence': Mutant(
        'a renewal from before the cut, committed after it, lets the node renew beside a stand-in',
        ('coordinator/node/node_lease.c', '!n->holder.services[service].held_back &&', '')),
    'found_stand_in_ignored': Mutant(
        'a node renews although its own probe finds a stand-in',
        ('coordinator/node/node_lease.c', 'return node_finds_stand_in(n, service) ||', 'return')),
    'later_lease_ignored': Mutant(
        'a node renews although its own probe finds the canary of a forgotten epoch',
        ('coordinator/node/node_lease.c', '|| rival_had_later_lease(svc, at->site, found)', '')),
    'promise_beside_a_stand_in': Mutant(
        'a node promises although its probe finds a stand-in',
        ('coordinator/node/node_promise.c', 'if (!node_knows_leader(n) && node_finds_stand_in(n, ask->renew.service))', 'if (0)')),
    'glass_file_unreported': Mutant(
        'the directory of a stopped stand-in is not reported',
        ('coordinator/node/node_glass.c', 'own->glass_told ? 0 : own->glass_timeline', '0')),
    'open_guard_unreported': Mutant(
        'a stand-in is found only by a login',
        ('coordinator/node/node_glass.c', 'guard->obstacle == OBSTACLE_OPEN &&', 'false &&')),
    'old_role_repeated': Mutant(
        'probes that cannot log in make the log forget a stand-in',
        ('coordinator/node/node_watch.c', 'view->rival && !now.read', 'false')),
    'late_report_ignored': Mutant(
        'a primary that renews before the stand-in is reported stays open',
        ('coordinator/core/rival.c', '|| just_back', '')),
}

# Not found by design: what the mutant breaks is covered by another check. Only asked for by name.
COVERED = {
    'snapshot_at_the_wrong_index': Mutant(
        "libraft's own: a snapshot is labelled with a commit index that moved back, and entries are applied twice",
        ('raft/rnode_fsm.c', 'if (node->raft.last_applied != node->raft.commit_index)', 'if (0)'),
        ('raft/rnode_fsm.c', 'if (entry.index <= node->restored_index)', 'if (0)')),
    'drift_not_counted': Mutant(
        'the leader counts the ttl on its own clock as if all clocks ran alike',
        ('coordinator/core/policy.c', '+ ((int64_t)ttl_ms * drift_ppm + 999) / 1000', '+ 0 * drift_ppm')),
    'set_back_clock_measures_no_lag': Mutant(
        'a canary of before the wall clock was set back counts as no lag',
        ('coordinator/core/opinion.c', '&& lag_ms >= -max_lag_ms', '')),
    'old_epoch_accepted': Mutant(
        'the guard opens for an epoch that was closed, and for one before its own',
        ('fencing/lease_guard/guard_rules.c', 'if (epoch <= g->closed_epoch) return GUARD_EPOCH_CLOSED; if (epoch < g->epoch) return GUARD_EPOCH; wanted_us', 'wanted_us')),
    'revoked_lease_is_extended': Mutant(
        'a renewal extends a revoked lease',
        ('coordinator/core/lease.c', '[LEASE_EV_RENEW] = { REFUSE, LEASE_REVOKED, "the lease was revoked" }', '[LEASE_EV_RENEW] = { MOVE, LEASE_LIVE, "extended" }')),
    'grant_over_a_live_lease': Mutant(
        'a promotion is granted over a live lease, with a certificate of any time',
        ('coordinator/core/lease.c', '[LEASE_EV_GRANT] = { REFUSE, LEASE_LIVE, "a lease is live: its holder may accept writes" }', '[LEASE_EV_GRANT] = { MOVE, LEASE_LIVE, "granted" }'),
        ('coordinator/core/fsm_lease.c', 'if (lease_live(&svc->lease))\n        return "a lease is live";', '')),
    'abort_keeps_certificates': Mutant(
        'an abort does not void the certificates',
        ('coordinator/core/fsm_operation.c', 'certificate_void_for_abort(&svc->proof, &svc->lease); /* first this entry, then the world is touched */', '')),
    'promotion_without_a_last_look': Mutant(
        'pg_promote runs although the right has moved on',
        ('coordinator/node/runner.c', 'if (run_shown(s, a) == NULL) return NOT_ASSIGNED; return promotion_objection', 'return promotion_objection'),
        ('coordinator/core/promotion.c', 'if (svc->operation.state != OPERATION_PROMOTED || svc->primary != site || svc->lease.site != site || svc->lease.epoch != epoch)', 'if (0)'),
        ('coordinator/core/promotion.c', 'if (svc->lease.holder != node)', 'if (0)')),
}

WHY_COVERED = {
    'snapshot_at_the_wrong_index': 'with libraft 0.22 no run of 36,000 has shown a commit index that moves back',
    'drift_not_counted': 'the margin is longer than what clocks drift in one lease',
    'set_back_clock_measures_no_lag': 'core/standby notices that nothing arrives; tests/unit has the clock alone',
    'old_epoch_accepted': 'the log extends no epoch but its own, and only what it has extended opens the guard',
    'revoked_lease_is_extended': "the fence's close is sticky, and EXPIRED needs a ttl without renewal",
    'grant_over_a_live_lease': 'no certificate counts while the lease is live',
    'abort_keeps_certificates': 'the next grant deletes them before anything opens again',
    'promotion_without_a_last_look': 'a server that is promoted late stays closed: its guard was never opened',
}
