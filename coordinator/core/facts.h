/* Every event of the replicated state: X(enumerator, word for programs, kind, sentence for people). The state holds the enumerator and the values; the sentence is
 * made when somebody reads the event. Rows with the same word are the same event for a program, with different causes.
 *
 * {service}, {site} and {operation} are members of the event. The other values follow the order of event_add()'s arguments. A value is a name, a number, a text that came
 * in an entry, or a phrase; core/phrases.h also explains [...] and _ms. */
#ifndef COORD_CORE_FACTS_H
#define COORD_CORE_FACTS_H

/* clang-format off */
#define FACT_LIST(X) \
    X(FACT_VERDICT, "verdict", EVENT_VERDICT, "{service}: {site} is {verdict} (was {before})[; evidence: {evidence}]") \
    X(FACT_ENTRY_REFUSED, "entry_refused", EVENT_ALARM, "entry {entry} was refused: no node can read it. It was written by a defective coordd, or by somebody with a node's key") \
    X(FACT_INITIALISED, "initialised", EVENT_CLUSTER, "cluster of {nodes} nodes initialised") \
    X(FACT_LOCKOUT_ENDED, "lockout_ended", EVENT_SERVICE, "{service} may fail over again: its lockout was ended by {who}") \
    X(FACT_PAUSE_OVER, "pause_over", EVENT_SERVICE, "{service} resumed: the time of its pause is up ({reason})") \
    X(FACT_REJOIN, "rejoin", EVENT_SERVICE, "{service}: {who} has ordered that the server at {site} be made a standby now") \
    X(FACT_PAUSED, "paused", EVENT_SERVICE, "{service} paused [for {span_ms} ]{reason}") \
    X(FACT_SERVICE_SET, "service_set", EVENT_SERVICE, "{service} {change} by {who}") \
    X(FACT_NODE_STARTED, "node_started", EVENT_NODE, "node {node} has started") \
    X(FACT_VERSION, "version", EVENT_NODE, "every node runs a coordd of cluster version {version}: older ones can no longer be started") \
    X(FACT_QUORUM_BACK, "quorum_back", EVENT_CLUSTER, "the cluster has a quorum; a site that has not been heard since gets {minutes} min to start before a failover") \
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
    X(FACT_DATABASE, "database", EVENT_ALARM, "{service}: {site} has another database now (system identifier {system}, it was {before}): every other site needs a new copy") \
    X(FACT_GLASS_BROKEN, "glass_broken", EVENT_ALARM, "{service}: PostgreSQL at {site} takes writes without a lease (lease_guard.break_glass?): no failover before it is restarted without that file, or fenced") \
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
    X(FACT_PROMOTED, "promoted", EVENT_PROMOTE, "{service}: point of no return: {site} is primary in epoch {epoch} (certificate {certificate}, candidate at timeline {timeline} {lsn})") \
    X(FACT_VOTER_ADDED, "member_added", EVENT_NODE, "node {node} (id {id}, {address}) at {site} added with a vote by {who}") \
    X(FACT_MEMBER_ADDED, "member_added", EVENT_NODE, "node {node} (id {id}, {address}) at {site} added without a vote by {who}") \
    X(FACT_MEMBER_FORCED, "member_forced", EVENT_ALARM, "gate {gate} overridden for node {node} by {who}: {reason}") \
    X(FACT_MEMBER_REMOVED, "member_removed", EVENT_NODE, "node {node} (id {id}) removed by {who}") \
    X(FACT_VOTE_GIVEN, "vote", EVENT_NODE, "node {node} gets a vote as soon as it is heard and has caught up, by {who}") \
    X(FACT_VOTE_TAKEN, "vote", EVENT_NODE, "node {node} loses its vote, by {who}") \
    X(FACT_LEAD, "lead", EVENT_NODE, "node {node} shall lead for {minutes} minutes, says {who}") \
    X(FACT_RECOVERED, "recovered", EVENT_ALARM, "generation {generation} begins with node {node} alone: a forced recovery by {who}: {reason}") \
    X(FACT_MEMBER_LOST, "member_lost", EVENT_NODE, "node {node} (id {id}) removed by the recovery: add it under a new id") \
    X(FACT_OPERATION_ENDED, "operation_ended", EVENT_OPERATION, "{service}: operation {operation} {state} after {ms} ms") \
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
    X(FACT_STEP_HELD, "step_held", EVENT_ALARM, "{service}: operation {operation} waits for a person: coordctl {word} {operation} {step}") \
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
    X(FACT_DRILL_UNDONE, "drill_stays", EVENT_ALARM, "{service}: drill {operation} stays at {site}, because its way home was undone: coordctl failback {service}") \
    X(FACT_DRILL_PASSED, "drill_passed", EVENT_OPERATION, "{service}: drill {operation} {result}: {detail}") \
    X(FACT_DRILL_ENDED, "drill_ended", EVENT_ALARM, "{service}: drill {operation} {result}, and {site} is the primary: {detail}") \
    X(FACT_DRILL_LEFT, "drill_left", EVENT_ALARM, "{service}: drill {operation} may have left something at {site}; do step {step} by hand: {detail}") \
    X(FACT_CLONE_FORGOTTEN, "drill_left", EVENT_ALARM, "{service}: the clone of drill {operation} may still run at {site}, and coord can no longer remove it: coord-clone drop DRILL_DIR there") \
    X(FACT_DRILL_OVERDUE, "drill_overdue", EVENT_ALARM, "{service}: a drill is overdue: coordctl drill start {service} --mode {mode}") \
    X(FACT_CHECKED, "checked", EVENT_OPERATION, "{service}: the check for {site} scores {score} of 100[: {finding}]") \
    X(FACT_DISARMED, "disarmed", EVENT_ALARM, "{service}: automatic failover is off: the check scores {score}, and the threshold is {threshold} (coordctl drill check {service})") \
    X(FACT_REARMED, "rearmed", EVENT_SERVICE, "{service}: automatic failover is on again: the check scores {score}, and the threshold is {threshold}") \
    X(FACT_BEHIND, "behind", EVENT_ALARM, "{service}: {site} has received nothing for {ms} ms while {primary} wrote: it may take over when it streams again") \
    X(FACT_MACHINE_OFF, "machine_off", EVENT_ALARM, "{service}: the machine of {site} is off: operation {operation} ordered it off and was then aborted. Make sure that the machine is on") \
    X(FACT_MACHINE_MAYBE_OFF, "machine_off", EVENT_ALARM, "{service}: the machine of {site} may be off: operation {operation} ordered it off and was then aborted. Make sure that the machine is on") \
    X(FACT_OTHER_DIRECTORY, "other_directory", EVENT_ALARM, "{service}: a server in another data directory leads at {site} now. Make sure that the one before it has stopped: no lease or fence will end its writes") \
    X(FACT_OLDER_COPY, "database", EVENT_ALARM, "{service}: the server at {site} now lacks writes that were acknowledged: every other site needs a new copy")
/* clang-format on */

#endif
