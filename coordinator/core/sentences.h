/* The sentence of every event, and of every reason that the replicated state keeps. The state holds a row's word and its values; core/phrase fills in the sentence when somebody reads it.
 *
 * A sentence may be reworded at any time, but its word and the order of its values must stay. A value is a name, a number, a text that came in an entry, or a
 * phrase. [...] is left out when its value is empty. A name that ends with _ms is said as a span ("14 s"). */
#ifndef COORD_CORE_SENTENCES_H
#define COORD_CORE_SENTENCES_H

/* clang-format off */

/* Events: X(enumerator, word for programs, kind, sentence). Rows with the same word are the same event for a program, with different causes.
 * {service}, {site} and {operation} are members of the event. The other values follow the order of event_add()'s arguments. */
#define FACT_LIST(X) \
    X(FACT_VERDICT, "verdict", EVENT_VERDICT, "{service}: {site} is {verdict} (was {before})[; evidence: {evidence}]") \
    X(FACT_ENTRY_REFUSED, "entry_refused", EVENT_ALARM, "entry {entry} was refused: no node can read it. It was written by a defective coordd, or by somebody with a node's key") \
    X(FACT_INITIALISED, "initialised", EVENT_CLUSTER, "cluster of {nodes} nodes initialised") \
    X(FACT_LOCKOUT_ENDED, "lockout_ended", EVENT_SERVICE, "{service} may fail over again: its lockout was ended by {who}") \
    X(FACT_PAUSE_OVER, "pause_over", EVENT_SERVICE, "{service} resumed: the time of its pause is up ({reason})") \
    X(FACT_REJOIN, "rejoin", EVENT_SERVICE, "{service}: {who} has ordered that the server at {site} be made a standby now") \
    X(FACT_PAUSED, "paused", EVENT_SERVICE, "{service} paused [for {span_ms} ]by {who}[: {reason}]") \
    X(FACT_SERVICE_SET, "service_set", EVENT_SERVICE, "{service} {change} by {who}") \
    X(FACT_NODE_STARTED, "node_started", EVENT_NODE, "node {node} has started") \
    X(FACT_VERSION, "version", EVENT_NODE, "every node runs a coordd of cluster version {version}: older ones can no longer be started") \
    X(FACT_QUORUM_BACK, "quorum_back", EVENT_CLUSTER, "the cluster has a quorum; a primary whose node has not been heard since gets {minutes} min to start before a failover") \
    X(FACT_CONTACT, "contact", EVENT_NODE, "node {node} at {site} is {contact}") \
    X(FACT_SERVER, "server", EVENT_OPINION, "{service}: {finding}") \
    X(FACT_SERVER_FIT, "server", EVENT_OPINION, "{service}: nothing keeps the server at {site} from being the primary any more") \
    X(FACT_SERVER_UNFIT, "server_unfit", EVENT_ALARM, "{service}: {finding}") \
    X(FACT_OPINION, "opinion", EVENT_OPINION, "node {node} says {service} of {site} is {opinion} (was {before})[; failed: {looks}]") \
    X(FACT_EXECUTOR, "executor", EVENT_NODE, "node {node} is the executor of {service} at {site}") \
    X(FACT_SHADOW, "shadow", EVENT_SHADOW, "{service}: {site} would be promoted now, but mode is shadow") \
    X(FACT_GATE, "gate", EVENT_GATE, "{service} is not moved to {site}: gate {gate}: {reason}") \
    X(FACT_GATES_CLEAR, "gates_clear", EVENT_GATE, "{service}: no gate stands in the way any more") \
    X(FACT_CONFIGURED, "configured", EVENT_CONFIG, "{service} {change} by {who}: configuration version {version}") \
    X(FACT_REMOVED, "removed", EVENT_CONFIG, "service {name} removed by {who}: configuration version {version}") \
    X(FACT_DATABASE, "database", EVENT_ALARM, "{service}: {site} has another database now (system identifier {system}, it was {before}): if you intended this, every other site needs a new copy; if not, leave the other sites' servers alone: they may hold the only copy of the earlier database") \
    X(FACT_GLASS_BROKEN, "glass_broken", EVENT_ALARM, "{service}: PostgreSQL at {site} takes writes without a lease (lease_guard.break_glass?), or has done so: no failover until you remove that file and restart PostgreSQL, or the server is fenced") \
    X(FACT_GRANTED, "granted", EVENT_LEASE, "{service}: lease granted to {site}, epoch {epoch}, held by node {node}") \
    X(FACT_GRANTED_UNENFORCED, "granted", EVENT_LEASE, "{service}: lease granted to {site}, epoch {epoch}, held by node {node} (not enforcing)") \
    X(FACT_WITHDRAWN, "withdrawn", EVENT_OPERATION, "operation {operation} withdrawn: {site} is back") \
    X(FACT_ENFORCED, "enforced", EVENT_LEASE, "{service}: PostgreSQL at {site} enforces the lease") \
    X(FACT_NOT_ENFORCED, "not_enforced", EVENT_LEASE, "{service}: PostgreSQL at {site} does NOT enforce the lease: if it is lost, a failover needs a person") \
    X(FACT_ENFORCEMENT_LOST, "enforcement_lost", EVENT_ALARM, "{service}: PostgreSQL at {site} does NOT enforce the lease: if it is lost, a failover needs a person") \
    X(FACT_IN_SYNC, "in_sync", EVENT_SERVICE, "{service} is synchronous: {site} holds every acknowledged write") \
    X(FACT_UNSYNCED_PAUSED, "out_of_sync", EVENT_ALARM, "{service}: writes no longer wait for {site}: the service is paused or in shadow") \
    X(FACT_UNSYNCED_CONFIG, "out_of_sync", EVENT_ALARM, "{service}: writes no longer wait for {site}: the configuration has changed") \
    X(FACT_UNSYNCED_GUARD, "out_of_sync", EVENT_ALARM, "{service}: writes no longer wait for {site}: the primary's lease_guard does not enforce") \
    X(FACT_UNSYNCED_RECOVERED, "out_of_sync", EVENT_ALARM, "{service}: writes no longer wait for {site}: the cluster was recovered by force") \
    X(FACT_UNSYNCED_SILENT, "out_of_sync", EVENT_ALARM, "{service}: writes no longer wait for {site}: it has stopped confirming writes") \
    X(FACT_UNSYNCED_REJOINS, "out_of_sync", EVENT_ALARM, "{service}: writes no longer wait for {site}: its server is being rebuilt as a standby") \
    X(FACT_WRITES_WAIT, "writes_wait", EVENT_ALARM, "{service}: no write is acknowledged: replication is sync, and {site} does not confirm") \
    X(FACT_CERTIFICATE, "certificate", EVENT_CERTIFICATE, "{service}: certificate {certificate}: {site} can no longer acknowledge in epoch {epoch}: {proof}") \
    X(FACT_CERTIFICATE_SEVERED, "certificate", EVENT_CERTIFICATE, "{service}: certificate {certificate}: {site} can no longer acknowledge in epoch {epoch}: each write needs the standby, which is severed[ ({proof})]") \
    X(FACT_CERTIFICATE_EXPIRED, "certificate", EVENT_CERTIFICATE, "{service}: certificate {certificate}: {site} can no longer acknowledge in epoch {epoch}: its lease ran out, lease_guard was enforcing it, and no promise extends it[ ({proof})]") \
    X(FACT_LEASE_ENDED, "lease_ended", EVENT_LEASE, "{service}: the lease of {site} has ended, epoch {epoch}") \
    X(FACT_MAY_WRITE, "may_write", EVENT_ALARM, "{service}: {site} may still take writes: nothing shows that it enforced the lease. A failover needs a fence or a person now") \
    X(FACT_WRITES_GO_ON, "writes_go_on", EVENT_LEASE, "{service}: {site} may go on taking writes: the service is not enforced") \
    X(FACT_PROMISES_ENDED, "promises_ended", EVENT_LEASE, "{service}: {site} can no longer extend its lease, says node {node} (1 of 2 conditions for a failover)") \
    X(FACT_SIGHTING, "sighting", EVENT_ALARM, "{service}: node {node} wrote at {site} after its lease had ended: lease_guard does not work there. A failover needs a fence or `approve --fenced`") \
    X(FACT_VOUCHED, "vouched", EVENT_ALARM, "{service}: {who} vouches that {site} is fenced: {reason}") \
    X(FACT_WORD_VOID, "word_void", EVENT_ALARM, "{service}: {site} was said to be off, but its server answers and needs no lease: that word counts no more") \
    X(FACT_PROMOTED, "promoted", EVENT_PROMOTE, "{service}: point of no return: {site} is primary in epoch {epoch} (certificate {certificate}, candidate at timeline {timeline} {lsn})") \
    X(FACT_VOTER_ADDED, "member_added", EVENT_NODE, "node {node} (id {id}, {address}) at {site} added with a vote by {who}") \
    X(FACT_MEMBER_ADDED, "member_added", EVENT_NODE, "node {node} (id {id}, {address}) at {site} added without a vote by {who}") \
    X(FACT_MEMBER_FORCED, "member_forced", EVENT_ALARM, "gate {gate} overridden for node {node} by {who}: {reason}") \
    X(FACT_MEMBER_REMOVED, "member_removed", EVENT_NODE, "node {node} (id {id}) removed by {who}[: {reason}]") \
    X(FACT_VOTE_GIVEN, "vote", EVENT_NODE, "node {node} gets a vote as soon as it is heard and has caught up, by {who}[: {reason}]") \
    X(FACT_VOTE_TAKEN, "vote", EVENT_NODE, "node {node} loses its vote, by {who}[: {reason}]") \
    X(FACT_LEAD, "lead", EVENT_NODE, "node {node} shall lead for {minutes} minutes, says {who}") \
    X(FACT_RECOVERED, "recovered", EVENT_ALARM, "generation {generation} begins with node {node} alone: a forced recovery by {who}: {reason}") \
    X(FACT_MEMBER_LOST, "member_lost", EVENT_NODE, "node {node} (id {id}) removed by the recovery: add it under a new id") \
    X(FACT_OPERATION_ENDED, "operation_ended", EVENT_OPERATION, "{service}: operation {operation} {state} after {ms} ms") \
    X(FACT_OPERATION_GAVE_WAY, "operation_ended", EVENT_OPERATION, "{service}: operation {operation} {state} after {ms} ms: its open steps were given up for another move") \
    X(FACT_REVOKED, "revoked", EVENT_LEASE, "{service}: lease of {site} revoked, epoch {epoch}") \
    X(FACT_PROPOSED, "proposed", EVENT_ALARM, "{service}: failover from {from} to {site} is proposed: coordctl approve {operation} (or abort)") \
    X(FACT_OPERATION_STARTED, "operation_started", EVENT_OPERATION, "{service}: {kind} from {from} to {site} starts, by {who}: {reason}") \
    X(FACT_TAKEOVER, "takeover", EVENT_OPERATION, "{service}: the takeover steps run again at {site}, by {who}[: {reason}]") \
    X(FACT_RUNBOOK, "runbook", EVENT_OPERATION, "{service}: runbook {runbook} begins at {site}, by {who}[: {reason}]") \
    X(FACT_APPROVED, "approved", EVENT_OPERATION, "{service}: operation {operation} approved by {who}: {reason}") \
    X(FACT_ABORTED, "aborted", EVENT_OPERATION, "{service}: operation {operation} aborted by {who}: {reason}") \
    X(FACT_STEP_FAILED, "step_failed", EVENT_STEP, "{step} at {site} failed (attempt {attempt}): {detail}") \
    X(FACT_ACTION_FAILED, "action_failed", EVENT_ALARM, "{step} at {site} failed (attempt {attempt}): {detail}") \
    X(FACT_STEP_DONE, "step_done", EVENT_STEP, "{step} at {site} done in {ms} ms: {detail}") \
    X(FACT_STEP_SKIPPED, "step_skipped", EVENT_ALARM, "step {step} at {site} skipped by {who}: {reason}") \
    X(FACT_STEP_GIVEN_UP, "step_skipped", EVENT_ALARM, "step {step} at {site} is skipped: on_failure is `continue`") \
    X(FACT_STEP_LEFT_OUT, "step_left_out", EVENT_STEP, "step {step} at {site} is {why}") \
    X(FACT_STEP_HELD, "step_held", EVENT_ALARM, "{service}: operation {operation} waits for a person: coordctl {word} {operation} {step}") \
    X(FACT_STEP_MENDED, "step_repeated", EVENT_STEP, "step {step} at {site} begins anew: apply has changed it") \
    X(FACT_STEP_RESTARTED, "step_repeated", EVENT_STEP, "step {step} at {site} begins anew: coordd was restarted, so it may run twice") \
    X(FACT_STEP_BEGUN, "step_begun", EVENT_STEP, "step {step} at {site} begins, by {who}[: {reason}]") \
    X(FACT_TOLD_BEGAN, "notified", EVENT_SERVICE, "{service}: {receiver} was told that the outage has begun") \
    X(FACT_TOLD_UPDATE, "notified", EVENT_SERVICE, "{service}: {receiver} was told that the outage goes on") \
    X(FACT_TOLD_RESOLVED, "notified", EVENT_SERVICE, "{service}: {receiver} was told that the outage is over") \
    X(FACT_NOT_NOTIFIED, "not_notified", EVENT_ALARM, "{service}: {receiver} was not told of the outage; coord tries again: {detail}") \
    X(FACT_LEFT_OUT, "not_notified", EVENT_ALARM, "{service}: the mail server of {receiver} has refused {detail}; the other recipients get the mail") \
    X(FACT_NAMES_MOVED, "names_moved", EVENT_OPERATION, "{service}: all authoritative name servers now point at {site}: {detail}") \
    X(FACT_REQUESTS_MOVED, "requests_moved", EVENT_OPERATION, "{service}: 9 of 10 requests arrive at {site}: {detail}") \
    X(FACT_DRILL_STARTED, "drill_started", EVENT_OPERATION, "{service}: drill {operation} ({mode}) with {site}, by {who}[: {reason}]") \
    X(FACT_DRILL_AWAY, "drill_away", EVENT_OPERATION, "{service}: drill {operation}: {site} is the primary now; the next move is back to {home}") \
    X(FACT_DRILL_LATE, "drill_stays", EVENT_ALARM, "{service}: drill {operation} stays at {site}, because its way home is more than an hour late: coordctl failback {service}") \
    X(FACT_DRILL_DISTURBED, "drill_stays", EVENT_ALARM, "{service}: drill {operation} stays at {site}, because a person has paused the service, put it in shadow or begun a runbook. When that work is done: coordctl failback {service}") \
    X(FACT_DRILL_NEEDS_PERSON, "drill_stays", EVENT_ALARM, "{service}: drill {operation} stays at {site}, because its way home needs a person now. Do what coordctl status says, then: coordctl failback {service}") \
    X(FACT_DRILL_UNDONE, "drill_stays", EVENT_ALARM, "{service}: drill {operation} stays at {site}, because its way home was undone: coordctl failback {service}") \
    X(FACT_DRILL_PASSED, "drill_passed", EVENT_OPERATION, "{service}: drill {operation} {result}: {detail}") \
    X(FACT_DRILL_ENDED, "drill_ended", EVENT_ALARM, "{service}: drill {operation} {result}, and {site} is the primary: {detail}") \
    X(FACT_DRILL_LEFT, "drill_left", EVENT_ALARM, "{service}: drill {operation} may have left something at {site}. Remove it by hand, but run no statement that was meant for the clone. Step {step}[: {detail}]") \
    X(FACT_CLONE_FORGOTTEN, "drill_left", EVENT_ALARM, "{service}: the clone of drill {operation} may still run at {site}, and coord can no longer remove it: coord-clone drop DRILL_DIR there") \
    X(FACT_DRILL_OVERDUE, "drill_overdue", EVENT_ALARM, "{service}: a drill is overdue: coordctl drill start {service} --mode {mode}") \
    X(FACT_CHECKED, "checked", EVENT_OPERATION, "{service}: the check for {site} scores {score} of 100[: {finding}]") \
    X(FACT_DISARMED, "disarmed", EVENT_ALARM, "{service}: automatic failover is off: the check scores {score}, and the threshold is {threshold} (coordctl drill check {service})") \
    X(FACT_REARMED, "rearmed", EVENT_SERVICE, "{service}: automatic failover is on again: the check scores {score}, and the threshold is {threshold}") \
    X(FACT_BEHIND, "behind", EVENT_ALARM, "{service}: {site} was not seen to stream for {ms} ms while {primary} wrote: no failover to this standby until its node sees it stream") \
    X(FACT_MACHINE_OFF, "machine_off", EVENT_ALARM, "{service}: the machine of {site} is off: operation {operation} ordered it off and was then aborted. Make sure that the machine is on") \
    X(FACT_MACHINE_MAYBE_OFF, "machine_off", EVENT_ALARM, "{service}: the machine of {site} may be off: operation {operation} tried to switch it off and was then aborted. Make sure that the machine is on") \
    X(FACT_OTHER_DIRECTORY, "other_directory", EVENT_ALARM, "{service}: the primary at {site} now runs in another data directory. Make sure that the previous server has stopped: no lease or fence will end its writes") \
    X(FACT_OLDER_COPY, "database", EVENT_ALARM, "{service}: the server at {site} now lacks writes that were acknowledged: if you intended this, every other site needs a new copy; if not, leave the other sites' servers alone: they may hold those writes") \
    X(FACT_STAND_IN, "stand_in", EVENT_ALARM, "{service}: {site} may have been promoted, under broken glass or in a move that the log lacks, so {primary} gets no lease until a person chooses between them") \
    X(FACT_RIVAL, "rival", EVENT_ALARM, "{service}: {site} is not the primary, but its PostgreSQL is no standby, and may have taken writes without a lease")

/* Reasons: X(enumerator, word, sentence). */
#define PHRASE_LIST(X) \
    X(PHRASE_BY, "by", "by {who}[: {reason}]") \
    /* Why a gate says no */ \
    X(PHRASE_UNDER_WAY, "under_way", "operation {operation} is under way ({state})") \
    X(PHRASE_IS_PRIMARY, "is_primary", "{site} is the primary already") \
    X(PHRASE_NO_SITE, "no_site", "{site} is no site of the service: add it under `sites` of the services file") \
    X(PHRASE_NO_CONTACT, "no_contact", "{site} is not in contact: start coordd there, or mend its network") \
    X(PHRASE_NO_COORDINATOR, "no_coordinator", "{site} has no coordinator: coordctl members add one; a removed node needs coordd quarantine first") \
    X(PHRASE_LATER_PRIMARY, "later_primary", "{site} is on a later timeline than the primary, and may have newer writes: compare the two before you make either a standby") \
    X(PHRASE_OLD_PRIMARY, "old_primary", "{site} still runs as an old primary; to make it a standby again: docs/rejoin.md") \
    X(PHRASE_WAS_OLD_PRIMARY, "was_old_primary", "{site} was last seen as an old primary; to make it a standby again: docs/rejoin.md") \
    X(PHRASE_NO_STANDBY, "no_standby", "no standby answers at {site} ({role}, {opinion}): start PostgreSQL there as a standby; if it runs: docs/runbook.md") \
    X(PHRASE_NO_OPINION, "no_opinion", "nothing is known yet of the server at {site}: try again in a few seconds. If it stays so, coordd there logs why (event=look_tells_nothing)") \
    X(PHRASE_NOT_ARMED, "not_armed", "it was never armed: coordctl arm {service}") \
    X(PHRASE_PAUSED, "paused", "it is paused [{left_ms} longer, ]{why} (coordctl resume {service})") \
    X(PHRASE_MODE, "mode", "mode is {mode}: coord moves nothing until the services file says mode: auto or propose") \
    X(PHRASE_VM_PAUSE, "vm_pause", "a virtual machine that was paused could wake and still write: set accept_vm_pause: true, or give {site} a switch_off_program") \
    X(PHRASE_UNRECEIVED, "unreceived", "make {site} stream from the primary: it has received nothing for {silent_ms} while the primary may have written; {allowed_ms} are allowed") \
    X(PHRASE_BEFORE_RESTORE, "before_restore", "the primary went back to an older state, and {site} has not caught up since; if it holds the history from before, a move there undoes that: make a new copy there") \
    X(PHRASE_MISSED, "missed", "by its own node's count, {site} may have missed more than {allowed_ms} of writes; that stands until it streams from a running primary, and that node's probes get in at both") \
    X(PHRASE_LAGS, "lags", "{site} streams but lags: wait until it is within {allowed_ms} and {allowed_bytes} bytes of the primary; reset any recovery_min_apply_delay, and see that the probes get in") \
    X(PHRASE_LAGGED, "lagged", "make {site} stream from the primary: when last measured it lagged by more than {allowed_ms} or {allowed_bytes} bytes, or it has branched off") \
    X(PHRASE_LAGGED_AT_LOSS, "lagged_at_loss", "{site} lagged by more than max_lag (now {allowed_ms}, {allowed_bytes} bytes), has branched off, or let no probe in; if it only has WAL left to replay, it may get ready by itself (reset any recovery_min_apply_delay)") \
    X(PHRASE_RIVAL_OPEN, "rival_open", "{site} takes writes without a lease: stop its PostgreSQL first") \
    X(PHRASE_RIVAL, "rival", "{site} may have taken writes without a lease, which no other site has") \
    X(PHRASE_PARTNER_DROPPED, "partner_dropped", "only {site} is known to hold every acknowledged write: put that site back into the services file") \
    X(PHRASE_ONLY_PARTNER, "only_partner", "only {site} is known to hold every acknowledged write: promote that site, if it can be reached") \
    X(PHRASE_FORMER_PARTNER, "former_partner", "only {site} is known to hold the writes from before the pause or shadow: promote that site, which must be in the services file") \
    X(PHRASE_NO_PARTNER, "no_partner", "replication is sync, and no standby is known to hold every acknowledged write") \
    X(PHRASE_JUST_ABORTED, "just_aborted", "a failover was aborted; the next may begin in {left_ms}") \
    X(PHRASE_LOCKOUT, "lockout", "lockout after a failover until {time} UTC ({left_ms} left): coordctl resume {service} ends it") \
    X(PHRASE_HOLD_DOWN, "hold_down", "failover starts in {left_ms} if {site} stays {verdict}[ ({key})]") \
    X(PHRASE_LOOKS_AGAIN, "looks_again", "failover starts in {left_ms} if {site} stays {verdict}: the service was just resumed or armed, and the probes look again") \
    X(PHRASE_NOT_DOWN, "not_down", "{site} is {verdict}; a failover waits until it is down for {wait_ms}") \
    X(PHRASE_ONE_EVIDENCE, "one_evidence", "a failover needs a second kind of evidence that {site} is down: add `health` to the site, or a coordinator there") \
    X(PHRASE_REPLACED, "replaced", "PostgreSQL at {site} answers, and only waits for a node in place of the removed one to take its lease") \
    X(PHRASE_PARALLEL, "parallel", "another service is being moved: this one waits for its turn") \
    X(PHRASE_LOW_SCORE, "low_score", "the last check scores {score}, below the threshold of {threshold}: mend what it found, then coordctl drill start {service} --mode check") \
    X(PHRASE_BOOT, "boot", "the coordinators have just come back, and {site} may still be starting: waits up to {minutes} min, or coordctl promote {target} -s {service}") \
    X(PHRASE_BOOT_LEFT, "boot_left", "the coordinators have just come back, and {site} may still be starting: waits another {left_ms}, or coordctl promote {target} -s {service}") \
    X(PHRASE_NEW_ADDRESS, "new_address", "nobody reaches PostgreSQL of {site} at {host} port {port}, which is new in configuration {version}, although the server runs: correct host and port, then coordctl apply") \
    X(PHRASE_NO_QUORUM, "no_quorum", "without {node} there are {voters} voters, of which {heard} are heard and {needed} are needed: nothing could be decided any more") \
    X(PHRASE_ONE_VOTER, "one_voter", "without {node} only {voters} voter remains: losing that one would lose the cluster; add another node first") \
    X(PHRASE_HOLDS_LEASE, "holds_lease", "{node} holds the lease of service {service}, or runs a step for it: without it the primary refuses writes until another node of its site has the lease") \
    /* Why no switchover or drill can begin, or go on */ \
    X(PHRASE_NOT_ENFORCED, "not_enforced", "it is paused, in shadow or not armed, so nothing would stop writes at its primary") \
    X(PHRASE_PRIMARY_RETURNS, "primary_returns", "the primary is starting again after an aborted switchover, and may hold writes that no standby has: wait until it serves") \
    X(PHRASE_SHADOW_SERVES, "shadow_serves", "the primary serves, and in shadow there is no switchover, so its last writes may be lost: apply `mode: propose` first") \
    X(PHRASE_NOT_SERVING, "not_serving", "the primary does not serve") \
    X(PHRASE_NOT_PROMOTED, "not_promoted", "the primary is not promoted yet") \
    X(PHRASE_HOLDER_SILENT, "holder_silent", "the node beside the primary is not in contact") \
    X(PHRASE_HOLDER_SEES_NO_WRITE, "holder_sees_no_write", "the node beside the primary does not see it write") \
    X(PHRASE_TARGET_STOPPED, "target_stopped", "start PostgreSQL at {site}: its own node cannot connect to it either") \
    X(PHRASE_NONE_WOULD_FOLLOW, "none_would_follow", "{site} would take no writes without a standby, and {node} cannot connect to PostgreSQL there: mend the network, or set replication: sync_degradable") \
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
    X(PHRASE_NODE_ABSENT, "node_absent", "start coordd at {node}, or mend its network: no other node of {site} runs beside the server") \
    X(PHRASE_EXECUTOR_SILENT, "executor_silent", "{site}: its coordinator is not in contact") \
    X(PHRASE_STANDBY_WAITS, "standby_waits", "{site} waits for {what}[; last: {detail}]") \
    X(PHRASE_NO_CANDIDATE, "no_candidate", "the service has no standby") \
    X(PHRASE_OTHER_NOT_READY, "other_not_ready", "{target} is lost, and {site} was not ready") \
    X(PHRASE_UNREADY_AHEAD, "unready_ahead", "{site} was not ready, but has {bytes} bytes more than {target}: abort, then promote the site that has more, with --force=ready. But if its extra WAL is from before a restore of the primary, stop its PostgreSQL and promote the other site") \
    X(PHRASE_AHEAD, "ahead", "{site} is ahead of {target} (0x{lsn} on timeline {timeline}): abort, then promote the site that is ahead. But if its extra WAL is from before a restore of the primary, stop its PostgreSQL and repeat your command instead") \
    X(PHRASE_EXECUTOR_REMOVED, "executor_removed", "the node that measured the standby at {site} is no member any more, so this operation cannot promote it") \
    X(PHRASE_FENCE_VOID, "fence_void", "{from} may have acknowledged writes after it was fenced, which {to} would lack: coordctl events says why") \
    X(PHRASE_NOT_ALL_RECEIVED, "not_all_received", "{to} has not received all that {from} wrote: {bytes} bytes are missing") \
    X(PHRASE_LACKS_UNLEASED, "lacks_unleased", "{old} may have taken writes without a lease for longer than max_lag_seconds, and {site} lacks them; to keep them, start the old primary; to lose them: coordctl promote with --force=ready,gap") \
    X(PHRASE_WROTE_ON, "wrote_on", "{old} answers again, and stays the primary: it may have taken writes without a lease for longer than max_lag_seconds") \
    X(PHRASE_LACKS_OLD, "lacks_old", "{site} lacks the writes of more than max_lag_seconds; to lose them: coordctl promote with --force=ready,gap") \
    X(PHRASE_LACKS, "lacks", "{site} lacks {bytes} bytes of WAL, max_lag is {allowed_bytes}; to lose them: coordctl promote with --force=ready,gap") \
    /* What an operation waits for */ \
    X(PHRASE_WAIT_APPROVAL, "wait_approval", "approval[, which would be refused now: {why}]") \
    X(PHRASE_WAIT_FORGOTTEN, "wait_forgotten", "the end of any lease from before the recovery, within {ttl_ms}") \
    X(PHRASE_WAIT_STANDBY, "wait_standby", "a standby to promote: {why}") \
    X(PHRASE_WAIT_PROOF, "wait_proof", "certainty that {site} takes no more writes: {outlook}[; fencing it failed: {detail}]") \
    X(PHRASE_PROOF_SOON, "proof_soon", "by itself within {ttl_ms}, when its lease has ended") \
    X(PHRASE_PROOF_OFF, "proof_off", "by itself within {ttl_ms} if its own node closes it; else its machine must also be known to be off") \
    X(PHRASE_PROOF_UNENFORCED, "proof_unenforced", "its PostgreSQL does not enforce the lease, so waiting is not enough") \
    X(PHRASE_PROOF_PROMISED, "proof_promised", "it may still write without a leader, and no standby's coordd is in contact to rule that out") \
    X(PHRASE_PROOF_GUEST, "proof_guest", "it may be a paused guest that wakes and writes on, and the service has no accept_vm_pause") \
    X(PHRASE_UNLESS_GUEST, "unless_guest", "unless it is a paused guest") \
    X(PHRASE_PROOF_WROTE, "proof_wrote", "it wrote after its lease had ended") \
    X(PHRASE_WAIT_PERSON, "wait_person", "a person (step {step} at {site})[; last try: {detail}]") \
    X(PHRASE_WAIT_CHOICE, "wait_choice", "a person to choose between {primary} and {site}, which has stood in for it (step {step})") \
    X(PHRASE_WAIT_STEP, "wait_step", "{what} (step {step} at {site})[; {hindrance}][; last try: {detail}]") \
    X(PHRASE_MACHINE_NEEDED, "machine_needed", "another service needs the machine, so coordd there must stop PostgreSQL") \
    X(PHRASE_NODE_SILENT, "node_silent", "its node {node} is not in contact") \
    /* What a step waits for */ \
    X(PHRASE_WAIT_SEVER, "wait_sever", "the standby's WAL receiver to end and its position to be read") \
    X(PHRASE_WAIT_FENCE, "wait_fence", "the old site's node to prove its servers stopped or closed (or the lease to expire)") \
    X(PHRASE_WAIT_WATCHDOG, "wait_watchdog", "the watchdog of the old primary's machine to be armed") \
    X(PHRASE_WAIT_SWITCH_OFF, "wait_switch_off", "the machine of the old primary to be off") \
    X(PHRASE_WAIT_PROMOTE, "wait_promote", "pg_promote at the target") \
    X(PHRASE_WAIT_CHECKPOINT, "wait_checkpoint", "a checkpoint on the new timeline") \
    X(PHRASE_WAIT_CANARY, "wait_canary", "the first acknowledged write at the target") \
    X(PHRASE_WAIT_TAKEOVER, "wait_takeover", "the action to succeed") \
    X(PHRASE_WAIT_RECONNECT, "wait_reconnect", "the standby's WAL receiver to be allowed again") \
    X(PHRASE_WAIT_PREPARE, "wait_prepare", "checks and a checkpoint at the old primary, which takes writes meanwhile") \
    X(PHRASE_WAIT_MAKE_CLONE, "wait_make_clone", "a clone of the standby to be copied and promoted") \
    X(PHRASE_WAIT_DROP_CLONE, "wait_drop_clone", "the clone to be removed") \
    X(PHRASE_WAIT_REMOVE, "wait_remove", "the removal of what a step of the drill has made") \
    X(PHRASE_WAIT_CHECK_HOST, "wait_check_host", "the check of a host") \
    X(PHRASE_WAIT_CHECK_BACKUP, "wait_check_backup", "the time of the newest backup") \
    X(PHRASE_WAIT_CHECK_STEP, "wait_check_step", "the check of a step") \
    X(PHRASE_WAIT_CHECK_SITE, "wait_check_site", "the takeover to pass its checks, in at most 30 tries") \
    X(PHRASE_WAIT_CATCH_UP, "wait_catch_up", "the standby to catch up, for at most ten minutes") \
    X(PHRASE_WAIT_RECEIVE, "wait_receive", "the standby to receive what the old primary wrote before it ended") \
    /* Why the leader aborts an operation */ \
    X(PHRASE_BACK, "back", "{site} is {verdict} again") \
    X(PHRASE_TARGET_LOST, "target_lost", "{site} does not answer") \
    X(PHRASE_ONLY_OLD_ANSWERS, "only_old_answers", "{from} answers, and {to} does not") \
    X(PHRASE_IN_VAIN, "in_vain", "{site} still answers, and the operation has waited {seconds} s for {what}") \
    X(PHRASE_REFUSED_TOO_LONG, "refused_too_long", "writes were refused for {seconds} s, and the switchover was still waiting for {what}") \
    X(PHRASE_OUTAGE_MEANWHILE, "outage_meanwhile", "an outage began while the move of the scheduled drill was being prepared") \
    X(PHRASE_HOUR_OVER, "hour_over", "the time of the scheduled drill is over, and its move is still being prepared") \
    X(PHRASE_NOT_PREPARED, "not_prepared", "{site} is not ready for it: {detail}") \
    X(PHRASE_FENCER_SILENT, "fencer_silent", "the node beside {site} does not answer") \
    X(PHRASE_CHECKER_SILENT, "checker_silent", "a node that the check needs is not in contact") \
    /* Why a step that reported success counts as failed */ \
    X(PHRASE_NO_POSITION, "no_position", "the step reported no position in the WAL") \
    X(PHRASE_UNCOVERED, "uncovered", "the fence does not cover every server that could take writes under this lease") \
    X(PHRASE_HOLDS_LESS, "holds_less", "the standby holds less than it has confirmed: it still replays, or an older copy was put there") \
    X(PHRASE_LEASE_RUNS, "lease_runs", "the lease can still be extended") \
    X(PHRASE_NOT_HOLDER, "not_holder", "only the lease's holder can prove that its servers are stopped or closed") \
    /* Why a step or an operation ended early */ \
    X(PHRASE_NO_RESULT, "no_result", "node {node} gave no result within {deadline_ms}") \
    X(PHRASE_RUNNER_SILENT, "runner_silent", "no result from node {node}, which is not in contact") \
    X(PHRASE_INTERRUPTED, "interrupted", "coordd was restarted during the step: look whether the step had its effect") \
    X(PHRASE_SKIPPED, "skipped", "skipped by {who}: {reason}") \
    X(PHRASE_NOT_NEEDED, "not_needed", "not needed: another proof or candidate was first") \
    X(PHRASE_FOR_REJOIN, "for_rejoin", "not needed: the rejoin of that server sets whom it follows") \
    X(PHRASE_SITE_AWAY, "site_away", "left out: the node there is not in contact") \
    X(PHRASE_TARGET_UNPROVEN, "target_unproven", "left out: a step was skipped at {site}, so the other sites stay as they are") \
    X(PHRASE_FOR_FAILOVER, "for_failover", "given up: a failover takes priority") \
    X(PHRASE_MAY_HAVE_RUN, "may_have_run", "perhaps earlier. The step has `once`: see whether it had its effect") \
    X(PHRASE_FOR_PROMOTION, "for_promotion", "given up: another promotion follows") \
    X(PHRASE_FOR_ABORT, "for_abort", "given up: it was aborted") \
    X(PHRASE_FOR_STEP, "for_step", "given up: step {step} failed") \
    X(PHRASE_ON_FAILURE, "on_failure", "the step has failed, and on_failure is `abort`") \
    X(PHRASE_DRILL_STOPPED, "drill_stopped", "its drill was stopped") \
    /* How a drill or a check ended */ \
    X(PHRASE_HOME, "home", "{site} is the primary again") \
    X(PHRASE_CLONE_TESTED, "clone_tested", "a clone of the standby was promoted, tested and removed") \
    X(PHRASE_OTHER_MOVE, "other_move", "a {kind} from {from} to {to} began outside the drill (operation {operation})") \
    X(PHRASE_NEVER_LEFT, "never_left", "operation {operation} was undone, and the service has not left {site}") \
    X(PHRASE_UNMEASURED, "unmeasured", "the move to {site} does not show that clients are served: a step was skipped") \
    X(PHRASE_UNHEALTHY_AWAY, "unhealthy_away", "the application failed its health check while it ran at {site}") \
    X(PHRASE_GOES_ON, "goes_on", "operation {id} went on as a real failover, and has its own report: {why}") \
    X(PHRASE_OUTAGE_AWAY, "outage_away", "the service had an outage while it ran at {site}") \
    X(PHRASE_TOO_SLOW, "too_slow", "the move to {site} missed the objective: it took {took} ms, and {allowed} ms are allowed") \
    X(PHRASE_STEP_FAILED, "step_failed", "step {step} failed: {detail}") \
    X(PHRASE_CLONE_ELSEWHERE, "clone_elsewhere", "the teardown ran on another host than the clone: run coord-clone drop DRILL_DIR on the host of {node}") \
    X(PHRASE_LOST_WRITES, "lost_writes", "the move to {site} lost {bytes} bytes of WAL, and {allowed_bytes} are allowed") \
    X(PHRASE_STEP_NOT_DONE, "step_not_done", "step {step} was not done[: {detail}]") \
    X(PHRASE_FINDING, "finding", "step {step} at {site}: {detail}")

/* What keeps a server from taking over: X(enumerator, word, repair, reason), said as "REPAIR at SITE: REASON". lease_guard sends these words, too. */
#define OBSTACLE_LIST(X) \
    X(OBSTACLE_UNKNOWN, "unknown", "start coordd", "no coordinator there has asked lease_guard yet") \
    X(OBSTACLE_NONE, "none", "", "") \
    X(OBSTACLE_NO_SOCKET, "no_guard_socket", "list the service and its guard_socket under local: in the node file", "coordd knows no guard_socket for the service") \
    X(OBSTACLE_SILENT, "guard_silent", "start PostgreSQL with lease_guard in shared_preload_libraries", "lease_guard does not answer") \
    X(OBSTACLE_ELSEWHERE, "guard_elsewhere", "correct data_dir under local:, or give each server a lease_guard.socket of its own", "another server answers at guard_socket, or one that coordd cannot see") \
    X(OBSTACLE_OPEN, "guard_open", "if it has taken writes, stop PostgreSQL and copy its data directory away; then remove lease_guard.break_glass and restart PostgreSQL", "lease_guard enforces nothing") \
    X(OBSTACLE_GLASS_FILE, "glass_file", "if it has taken writes, copy its data directory away; remove lease_guard.break_glass before you start PostgreSQL", "with that file it would take writes without a lease") \
    X(OBSTACLE_DATABASE, "other_database", "only if the primary has the right database, copy that database over the server", "its server holds another database than the service's") \
    X(OBSTACLE_LACKS, "lacks_writes", "put the newest copy back", "its server lacks writes that were acknowledged") \
    X(OBSTACLE_TARGET, "recovery_target", "unless it is being restored, remove recovery_target* and restart PostgreSQL", "with that setting the server stops when it is promoted") \
    X(OBSTACLE_PAUSED, "replay_paused", "raise the setting that its log names and restart; if it names none, SELECT pg_wal_replay_resume()", "replay is paused, by hand or because a setting is lower than the primary's") \
    X(OBSTACLE_HOT_STANDBY, "hot_standby", "set hot_standby = on and restart PostgreSQL", "nobody can connect to promote it") \
    X(OBSTACLE_LOGIN, "no_login", "correct pg_hba.conf, pg_ident.conf or conninfo under local:", "PostgreSQL does not let coordd in") \
    X(OBSTACLE_READ_ONLY, "read_only", "make the data directory, its pg_wal, pg_control and postgresql.auto.conf writable", "it cannot be promoted read-only") \
    X(OBSTACLE_REJOINS, "rejoins", "wait, and only if its rejoin hangs, restart coordd", "it is being made a standby again") \
    X(OBSTACLE_STRANDED, "stranded", "see event=rejoin_failed in coordd's log", "it could not be made a standby again, and is tried again") \
    X(OBSTACLE_CLONE, "clone", "copy the primary's database over the server", "its server is a copy that was made for a drill") \
    X(OBSTACLE_RIGHTS, "no_rights", "correct user and dbname in conninfo, or repeat the GRANTs of setup.sql (without a primary: docs/runbook.md), for coordd", "coordd lacks a right that a promotion needs") \
    X(OBSTACLE_ALTER_SYSTEM, "no_alter_system", "set allow_alter_system = on and reload PostgreSQL", "a promotion needs ALTER SYSTEM") \
    X(OBSTACLE_DISK_FULL, "disk_full", "make room on the disks of PostgreSQL's data directory and pg_wal", "there is no room for the files that a promotion writes") \
    X(OBSTACLE_VOLUME, "volume_fails", "repair that mount", "the volume of a tablespace hangs or fails") \
    X(OBSTACLE_CONNINFO, "other_server", "correct host and port of conninfo under local:", "conninfo leads to another server than the one in data_dir") \
    X(OBSTACLE_OTHER_SERVICE, "other_service", "correct the names under local:, or host and port in the services file,", "its server may be another service's or a copy, since a different one answers at this service's address") \
    X(OBSTACLE_UNCONFIRMED, "unconfirmed", "check the entry under local: and the address and login in the services file, and start PostgreSQL if it is stopped,", "its server may be another service's or a copy, and has not yet answered at this service's address")

/* clang-format on */

#endif
