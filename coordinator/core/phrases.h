/* Every reason that the replicated state can hold: X(enumerator, word, sentence for people). The state holds the word and the values (core/phrase.h).
 *
 * A sentence may be reworded at any time, but its word and the order of its values must stay. [...] is left out when its value is empty. A name that ends with _ms
 * is said as a span ("14 s"). */
#ifndef COORD_CORE_PHRASES_H
#define COORD_CORE_PHRASES_H

/* clang-format off */
#define PHRASE_LIST(X) \
    X(PHRASE_BY, "by", "by {who}[: {reason}]") \
    /* Why a gate says no */ \
    X(PHRASE_UNDER_WAY, "under_way", "operation {operation} is under way ({state})") \
    X(PHRASE_IS_PRIMARY, "is_primary", "{site} is the primary already") \
    X(PHRASE_NO_SITE, "no_site", "{site} is no site of the service: add it under `sites` of the services file") \
    X(PHRASE_NO_CONTACT, "no_contact", "{site} is not in contact: start coordd there, or mend its network") \
    X(PHRASE_OLD_PRIMARY, "old_primary", "{site} still runs as an old primary; to make it a standby again: docs/rejoin.md") \
    X(PHRASE_WAS_OLD_PRIMARY, "was_old_primary", "{site} was last seen as an old primary; to make it a standby again: docs/rejoin.md") \
    X(PHRASE_NO_STANDBY, "no_standby", "no standby answers at {site} ({role}, {opinion}): start PostgreSQL there as a standby") \
    X(PHRASE_NOT_ARMED, "not_armed", "it was never armed: coordctl arm {service}") \
    X(PHRASE_PAUSED, "paused", "it is paused [{left_ms} longer, ]{why} (coordctl resume {service})") \
    X(PHRASE_MODE, "mode", "mode is {mode}: coord moves nothing until the services file says mode: auto or propose") \
    X(PHRASE_VM_PAUSE, "vm_pause", "the services file says neither accept_vm_pause: true (a server that a hypervisor pauses may wake with its clock behind) nor, for {site}, switch_off_program") \
    X(PHRASE_UNRECEIVED, "unreceived", "make {site} stream from the primary: it has received nothing for {silent_ms} while the primary wrote; {allowed_ms} are allowed") \
    X(PHRASE_LAGS, "lags", "wait until {site} is within {allowed_ms} and {allowed_bytes} bytes of the primary: it streams and lags") \
    X(PHRASE_LAGGED, "lagged", "make {site} stream from the primary: when last measured it lagged by more than {allowed_ms} or {allowed_bytes} bytes, or it has branched off") \
    X(PHRASE_ONLY_PARTNER, "only_partner", "only {site} is known to hold every acknowledged write: promote that site") \
    X(PHRASE_NO_PARTNER, "no_partner", "replication is sync, and no standby is known to hold every acknowledged write") \
    X(PHRASE_JUST_ABORTED, "just_aborted", "a failover was aborted; the next may begin in {left_ms}") \
    X(PHRASE_LOCKOUT, "lockout", "lockout after a failover until {time} UTC ({left_ms} left): coordctl resume {service} ends it") \
    X(PHRASE_HOLD_DOWN, "hold_down", "failover starts in {left_ms} if {site} stays {verdict}[ ({key})]") \
    X(PHRASE_LOOKS_AGAIN, "looks_again", "failover starts in {left_ms} if {site} stays {verdict}: the service was just resumed or armed, and the probes look again") \
    X(PHRASE_NOT_DOWN, "not_down", "{site} is {verdict}; a failover waits until it is down for {wait_ms}") \
    X(PHRASE_ONE_EVIDENCE, "one_evidence", "a failover needs a second kind of evidence that {site} is down: add `health` to the site, or a coordinator there") \
    X(PHRASE_PARALLEL, "parallel", "another service is being moved: this one is next") \
    X(PHRASE_LOW_SCORE, "low_score", "the last check scores {score}, below the threshold of {threshold}: mend what it found, then coordctl drill start {service} --mode check") \
    X(PHRASE_BOOT, "boot", "the coordinators have just come back, and {site} may still be starting: waits up to {minutes} min, or coordctl promote {target} -s {service}") \
    X(PHRASE_BOOT_LEFT, "boot_left", "the coordinators have just come back, and {site} may still be starting: waits another {left_ms}, or coordctl promote {target} -s {service}") \
    X(PHRASE_NEW_ADDRESS, "new_address", "nobody reaches PostgreSQL of {site} at {host} port {port}, which is new in configuration {version}, although the server runs: correct host and port, then coordctl apply") \
    X(PHRASE_NO_QUORUM, "no_quorum", "without {node} there are {voters} voters, of which {heard} are heard and {needed} are needed: nothing could be decided any more") \
    X(PHRASE_ONE_VOTER, "one_voter", "without {node} only {voters} voter remains: losing that one would lose the cluster; add another node first") \
    X(PHRASE_HOLDS_LEASE, "holds_lease", "{node} holds the lease of service {service}, or runs a step for it: without it the primary refuses writes until another node of its site has the lease") \
    /* Why no switchover or drill can begin, or go on */ \
    X(PHRASE_NOT_ENFORCED, "not_enforced", "it is paused, in shadow or not armed, so nothing would stop writes at its primary") \
    X(PHRASE_NOT_SERVING, "not_serving", "the primary does not serve") \
    X(PHRASE_NOT_PROMOTED, "not_promoted", "the primary is not promoted yet") \
    X(PHRASE_HOLDER_SILENT, "holder_silent", "the node beside the primary is not in contact") \
    X(PHRASE_HOLDER_SEES_NO_WRITE, "holder_sees_no_write", "the node beside the primary does not see it write") \
    X(PHRASE_LEAVE_DUE, "leave_due", "`on_leave` has yet to run: wait a minute, or coordctl run {runbook} --site {site} -s {service}") \
    X(PHRASE_LEAVE_OWED, "leave_owed", "`on_leave` has yet to run: coordctl run {runbook} --site {site} -s {service}") \
    X(PHRASE_DRILL_UNDER_WAY, "drill_under_way", "drill {drill} is under way") \
    X(PHRASE_CLONE_LEFT, "clone_left", "the clone of drill {drill} is not removed yet (coordctl drill status)") \
    X(PHRASE_OTHER_DRILL, "other_drill", "a drill is moving {service} (coordctl drill stop {service} ends it)") \
    X(PHRASE_NO_MAJORITY_LEFT, "no_majority_left", "without {site} no majority of the coordinators is in contact") \
    X(PHRASE_NOT_ENFORCING, "not_enforcing", "PostgreSQL at {site} does not enforce the lease") \
    X(PHRASE_MACHINE_SERVES, "machine_serves", "the failover would wait until the machine at {site} is off, and it serves another service") \
    X(PHRASE_MACHINE_SHARED, "machine_shared", "it would switch the machine at {site} off, and another service has a server there") \
    X(PHRASE_REALLY_FAILED, "really_failed", "the primary's site has really failed") \
    X(PHRASE_NONE_PROMOTED, "none_promoted", "no standby was promoted in time") \
    X(PHRASE_PAUSED_MEANWHILE, "paused_meanwhile", "the service was paused, or put into shadow") \
    /* Why the leader begins an operation or a drill */ \
    X(PHRASE_ACCUSED, "accused", "{site} is {verdict}: {voters} voters outside say so ({needed} needed), for {since} ms") \
    X(PHRASE_SILENCE, "silence", "nothing is written at {site}: its lease has ended and its coordinator or its guard is silent, for {since} ms") \
    X(PHRASE_SIMULATED_LOSS, "simulated_loss", "drill {drill} treats {site} as lost") \
    X(PHRASE_DRILL, "drill", "drill {drill}[, {reason}]") \
    X(PHRASE_WAY_HOME, "way_home", "drill {drill}, the way home") \
    X(PHRASE_SCHEDULE, "schedule", "the schedule") \
    X(PHRASE_TAKEOVER_OWED, "takeover_owed", "a failover interrupted these steps and was then aborted") \
    X(PHRASE_NOT_MOVED, "not_moved", "early steps ran there, and the service has not moved there") \
    X(PHRASE_LEFT, "left", "the service has left that site") \
    /* Why there is no standby to promote */ \
    X(PHRASE_BRANCHED, "branched", "{site} has branched off: the primary was never on its timeline {timeline}") \
    X(PHRASE_EXECUTOR_SILENT, "executor_silent", "{site}: its coordinator is not in contact") \
    X(PHRASE_STANDBY_WAITS, "standby_waits", "{site} waits for {what}[; last: {detail}]") \
    X(PHRASE_NO_CANDIDATE, "no_candidate", "the service has no standby") \
    X(PHRASE_OTHER_NOT_READY, "other_not_ready", "{target} is lost, and {site} was not ready") \
    X(PHRASE_AHEAD, "ahead", "{site} is ahead of {target} (0x{lsn} on timeline {timeline}): abort, and promote that site") \
    X(PHRASE_NOT_ALL_RECEIVED, "not_all_received", "{to} has not received all that {from} wrote: {bytes} bytes are missing") \
    X(PHRASE_LACKS, "lacks", "{site} lacks {bytes} bytes of WAL, max_lag is {allowed_bytes}; to lose them: coordctl promote with --force=ready,gap") \
    /* Why the leader aborts an operation */ \
    X(PHRASE_BACK, "back", "{site} is {verdict} again") \
    X(PHRASE_TARGET_LOST, "target_lost", "{site} does not answer") \
    X(PHRASE_ONLY_OLD_ANSWERS, "only_old_answers", "{from} answers, and {to} does not") \
    X(PHRASE_IN_VAIN, "in_vain", "{site} answers, and for {seconds} s this has waited for {what}") \
    X(PHRASE_REFUSED_TOO_LONG, "refused_too_long", "writes were refused for {seconds} s, and it still waited for {what}") \
    X(PHRASE_NOT_PREPARED, "not_prepared", "{site} is not ready for it: {detail}") \
    X(PHRASE_FENCER_SILENT, "fencer_silent", "the node beside {site} does not answer") \
    X(PHRASE_CHECKER_SILENT, "checker_silent", "a node that the check needs is not in contact") \
    /* Why a step that reported success counts as failed */ \
    X(PHRASE_NO_POSITION, "no_position", "the step reported no position in the WAL") \
    X(PHRASE_UNCOVERED, "uncovered", "the fence does not cover every server that was opened in this epoch") \
    X(PHRASE_HOLDS_LESS, "holds_less", "the standby holds less than it has confirmed: it still replays, or an older copy was put there") \
    X(PHRASE_LEASE_RUNS, "lease_runs", "the lease can still be extended") \
    X(PHRASE_NOT_HOLDER, "not_holder", "only the lease's holder can prove that its servers are stopped or closed") \
    /* Why a step or an operation ended early */ \
    X(PHRASE_INTERRUPTED, "interrupted", "coordd was restarted during the step: look whether the step had its effect") \
    X(PHRASE_SKIPPED, "skipped", "skipped by {who}: {reason}") \
    X(PHRASE_NOT_NEEDED, "not_needed", "not needed: another proof or candidate was first") \
    X(PHRASE_FOR_FAILOVER, "for_failover", "given up: a failover takes priority") \
    X(PHRASE_FOR_PROMOTION, "for_promotion", "given up: another promotion follows") \
    X(PHRASE_FOR_ABORT, "for_abort", "given up: it was aborted") \
    X(PHRASE_FOR_STEP, "for_step", "given up: step {step} failed") \
    X(PHRASE_ON_FAILURE, "on_failure", "the step has failed, and on_failure is `abort`") \
    X(PHRASE_DRILL_STOPPED, "drill_stopped", "its drill was stopped") \
    /* How a drill or a check ended */ \
    X(PHRASE_HOME, "home", "{site} is the primary again") \
    X(PHRASE_CLONE_TESTED, "clone_tested", "a clone of the standby was promoted, tested and removed") \
    X(PHRASE_OTHER_MOVE, "other_move", "a {kind} from {from} to {to} begins that is no part of it (operation {operation})") \
    X(PHRASE_NEVER_LEFT, "never_left", "operation {operation} was undone, and the service has not left {site}") \
    X(PHRASE_UNMEASURED, "unmeasured", "the move to {site} does not show that clients are served: a step was skipped") \
    X(PHRASE_TOO_SLOW, "too_slow", "the move to {site} missed the objective: it took {took} ms, and {allowed} ms are allowed") \
    X(PHRASE_STEP_FAILED, "step_failed", "step {step} failed: {detail}") \
    X(PHRASE_STEP_NOT_DONE, "step_not_done", "step {step} was not done: {detail}") \
    X(PHRASE_FINDING, "finding", "step {step} at {site}: {detail}")
/* clang-format on */

#endif
