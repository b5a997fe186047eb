/* A commit passes two checks. Before anything is written an ERROR is harmless: the transaction aborts, the client reads why. After the
 * flush the write is durable and, with the deadline gone, the answer must not leave:
 *   - an ERROR at that point becomes a PANIC, and an error message would invite a retry of a write that is already there;
 *   - an exit of the backend at that point counts as a crash and restarts the whole server.
 * So the connection's socket is shut down at once, which makes every later byte fail, and the backend ends itself at its next regular
 * check for interrupts. The client sees a broken connection: the result is unknown, which is the truth.
 *
 * An open server pays a few atomic reads and one reading of the clock per check, and one atomic addition per commit. The deadline is read first, the clock second: whoever
 * passes did so at the moment of the first read, when the guard was open. */
#include "guard_commit.h"

#include <inttypes.h>
#include <signal.h>
#include <sys/socket.h>

#include "access/parallel.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/objectaccess.h"
#include "executor/executor.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/logicalworker.h"
#include "replication/origin.h"
#include "replication/worker_internal.h"
#include "storage/ipc.h"
#include "tcop/utility.h"
#include "utils/fmgroids.h"

#include "guard_clients.h"
#include "guard_holding.h"
#include "guard_partner.h"
#include "guard_seal.h"
#include "guard_state.h"

static ProcessUtility_hook_type next_utility = NULL;
static ExecutorFinish_hook_type next_finish = NULL;
static object_access_hook_type next_object_access = NULL;

/* This transaction changed something that other sessions see, or will get a transaction id only after the check before commit: nextval()
 * within values already logged, NOTIFY, a WAL message. Kept until the transaction ends, also when a subtransaction rolls back. */
static bool wrote_without_xid = false;
/* This commit is coordd's canary, or is made by a session that is ending, as the check before it found. */
static bool needs_no_partner = false;

/* A worker of another extension may answer a client: some run a client's SQL and hand the result back. */
static bool is_extension_worker(void)
{
    return MyBgworkerEntry != NULL && strcmp(MyBgworkerEntry->bgw_library_name, "postgres") != 0;
}

/* It applies another server's changes, as pglogical's workers do, and tells that server how far it has come. */
static bool is_extension_subscriber(void)
{
    return is_extension_worker() && replorigin_session_origin != InvalidRepOriginId;
}

/* pglogical gives its workers a port that is all zeros. */
static bool has_client(void)
{
    return MyProcPort != NULL && (!is_extension_worker() || MyProcPort->sock > 0);
}

/* May a commit of this process be acknowledged to somebody? Yes for a client (also a walsender, which takes SQL too), the publisher of a logical
 * subscription, the user of an extension's worker, and the person at a single-user server. Autovacuum and PostgreSQL's own workers acknowledge to
 * nobody. The server sets all of this when the process starts; no SQL changes it. */
static bool is_answered(void)
{
    return MyProcPort != NULL || IsLogicalWorker() || is_extension_worker() || !IsUnderPostmaster;
}

/* A logical worker always counts as writing: it commits a publisher's prepared transactions without a transaction id of its own, and
 * after a restart it confirms what this server has committed earlier, which the partner may lack. In recovery
 * nothing can be written: a query there has only named such a function, under EXPLAIN or in a branch that it did not take. */
static bool writes(void)
{
    return TransactionIdIsValid(GetTopTransactionIdIfAny()) || (wrote_without_xid && !RecoveryInProgress()) ||
           IsLogicalWorker() || is_extension_subscriber();
}

static void report_why_closed(const struct guard_status *s, char *detail, size_t size)
{
    if (s->clone)
        snprintf(detail, size, "It is a copy that was made for a drill, and no server of the service.");
    else if (guard_is_orphan())
        snprintf(detail, size, "Its postmaster has died.");
    else if (s->open && s->in_recovery)
        snprintf(detail, size, "It is still a standby.");
    else if (guard_epoch_closed(s))
        snprintf(detail, size, "Epoch " UINT64_FORMAT " was closed.", s->closed_epoch);
    else if (s->epoch == 0)
        snprintf(detail, size, "No lease was granted since this server started (instance %016" PRIx64 ").",
                 s->instance);
    else
        snprintf(detail, size, "The lease of epoch " UINT64_FORMAT " ended " INT64_FORMAT " ms ago.", s->epoch,
                 (s->now_us - s->deadline_us) / 1000);
}

static const char *way_out(const struct guard_status *s)
{
    if (s->clone)
        return "Only the drill can open this copy. If it is the last copy that you have, remove the file coord.clone "
               "and restart the server.";
    if (!IsUnderPostmaster)
        return "A single-user server gets no lease. coord's runbook says how to repair a database that way, under "
               "\"refuses all writes\".";
    return "The primary of this service is probably another server by now: connect anew through the service's name. "
           "\"coordctl status\" tells who holds the lease. If no coordinator can be started, first make sure that no "
           "other server takes writes; then see \"Breaking the glass\" in coord's lease_guard.md.";
}

static void prepare_refusal(void)
{
    pg_atomic_fetch_add_u64(&guard->refused_before, 1);
    /* Since PostgreSQL 16 an abort advances the replication origin, too. A replicated transaction would count as applied, and never be sent again. */
    replorigin_session_origin_lsn = InvalidXLogRecPtr;
}

static void refuse_while_closed(void)
{
    struct guard_status s;
    bool unsealed = false;
    char detail[128];

    if (likely(guard_passes()))
        return;
    s = guard_status_read();
    if (s.open && !guard_is_orphan()) {
        unsealed = !guard_seal_follow() && !s.in_recovery;
        if (guard_passes())
            return;
        s = guard_status_read(); /* the lease may have ended meanwhile */
    }
    prepare_refusal();
    /* Do not use LG001 here: probes read that code as a healthy server without a lease, so no failover would start. */
    if (unsealed)
        ereport(ERROR, (errcode(ERRCODE_IO_ERROR), errmsg("lease_guard: the data directory cannot be sealed"),
                        errdetail("No commit passes without the seal."),
                        errhint("The disk may be full or read-only: the server's log says why.")));
    report_why_closed(&s, detail, sizeof detail);
    ereport(ERROR, (errcode(ERRCODE_LEASE_GUARD_CLOSED), errmsg("lease_guard: this server may not commit writes now"),
                    errdetail_internal("%s", detail), errhint("%s", way_out(&s))));
}

/* The canary measures the primary itself, so it must not wait for a standby. Only an admin role may claim to be the canary. */
static bool session_is_canary(void)
{
    const char *said = GetConfigOption("coord.canary", true, false);

    if (said == NULL || strcmp(said, "on") != 0 || !has_client())
        return false;
    if (!guard_clients_is_admin(MyProcPort->user_name))
        ereport(ERROR,
                (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
                 errmsg("lease_guard: role \"%s\" writes the canary, and is missing in \"lease_guard.admin_roles\"",
                        MyProcPort->user_name)));
    return true;
}

static void check_before(void)
{
    refuse_while_closed();
    /* A session that ends drops its temporary tables. Nobody is answered, and no signal would end its wait, not even a fast shutdown's. */
    if (proc_exit_inprogress)
        synchronous_commit = SYNCHRONOUS_COMMIT_OFF;
    needs_no_partner = guard_partner_required() && (proc_exit_inprogress || session_is_canary());
    if (likely(!guard_partner_required()) || needs_no_partner || !guard_partner_missing())
        return;
    prepare_refusal();
    ereport(ERROR, (errcode(ERRCODE_LEASE_GUARD_NO_PARTNER),
                    errmsg("lease_guard: this service commits synchronously, and no standby follows this server"),
                    errhint("Writes need a standby. \"coordctl status\" tells how to go on without one.")));
}

/* Nothing here may fail or wait: the transaction is committed, but its locks and its memory are still held. */
static void end_without_answer(const char *what)
{
    pg_atomic_fetch_add_u64(&guard->refused_after, 1);
    if (has_client()) {
        /* ENOTCONN is fine: nobody can read an answer. No other error can happen, and a crash would send no answer either. */
        if (shutdown(MyProcPort->sock, SHUT_RDWR) != 0 && errno != ENOTCONN)
            elog(PANIC, "lease_guard: the client's socket cannot be shut down: %m");
        ClientConnectionLost = true;
    } else {
        ProcDiePending =
            true; /* a logical worker checks for interrupts before it confirms anything; others, as soon as they do */
    }
#if PG_VERSION_NUM >= 160000
    /* Its leader waits for this commit, and would confirm it to the publisher before this worker has ended. */
    if (IsLogicalParallelApplyWorker())
        (void)kill(MyLogicalRepWorker->leader_pid, SIGTERM);
#endif
    InterruptPending = true;
    ereport(
        LOG_SERVER_ONLY,
        (errcode(ERRCODE_LEASE_GUARD_CLOSED),
         errmsg("lease_guard: %s while a transaction was committing; its connection is ended without an answer", what),
         errdetail("The transaction is committed here; whether the service's primary holds it is unknown.")));
}

/* pglogical's worker confirms a commit whatever it is asked, and its publisher would never send that commit to the new primary. Only a crash ends the worker
 * in time. An origin without a position has no publisher: pg_squeeze uses one to recognize its own WAL. */
static bool publisher_would_be_told(void)
{
    return is_extension_subscriber() && replorigin_get_progress(replorigin_session_origin, false) != InvalidXLogRecPtr;
}

/* A cancel does not end the wait of such a worker, since it would crash a healthy server. */
static bool partner_confirms(XLogRecPtr lsn)
{
    bool must_wait = publisher_would_be_told();

    if (guard_partner_await(lsn, !must_wait))
        return true;
    if (must_wait)
        elog(PANIC,
             "lease_guard: the standby did not confirm while \"%s\" was committing; the server restarts, so that its "
             "publisher gets no confirmation",
             MyBgworkerEntry->bgw_name);
    return false;
}

/* `lsn`: where the commit record ends. 0: the commit rests on what others have written, or its end is not known. */
static void check_after(XLogRecPtr lsn)
{
    pg_atomic_fetch_add_u64(&guard->commits, 1);
    if (guard_partner_required() && !needs_no_partner && !partner_confirms(lsn != 0 ? lsn : guard_holding_inserted()))
        end_without_answer("the standby did not confirm");
    else if (unlikely(!guard_passes()))
        end_without_answer("the lease ended");
}

static void on_xact(XactEvent event, void *arg)
{
    (void)arg;
    switch (event) {
    case XACT_EVENT_PRE_COMMIT:
    case XACT_EVENT_PRE_PREPARE:
        if (writes() && is_answered())
            check_before();
        return;
    case XACT_EVENT_COMMIT:
    case XACT_EVENT_PREPARE: /* a promise to commit is an acknowledgement too */
        if (writes() && is_answered())
            check_after(
                event == XACT_EVENT_COMMIT && TransactionIdIsValid(GetTopTransactionIdIfAny()) ? XactLastCommitEnd : 0);
        wrote_without_xid = false;
        return;
    case XACT_EVENT_ABORT:
        wrote_without_xid = false;
        return;
    case XACT_EVENT_PARALLEL_PRE_COMMIT: /* the leader commits for its workers */
    case XACT_EVENT_PARALLEL_COMMIT:
    case XACT_EVENT_PARALLEL_ABORT:
        return;
    }
}

/* These statements change files before their commit, which a refusal could not undo. Their WAL changes a standby too, without a commit.
 * Those of a subscription create or drop slots at its publisher. */
static bool acts_before_commit(const Node *statement)
{
    return IsA(statement, CreatedbStmt) || IsA(statement, DropdbStmt) || IsA(statement, AlterDatabaseStmt) ||
           IsA(statement, CreateTableSpaceStmt) || IsA(statement, DropTableSpaceStmt) ||
           IsA(statement, CreateSubscriptionStmt) || IsA(statement, AlterSubscriptionStmt) ||
           IsA(statement, DropSubscriptionStmt);
}

static bool is_commit_prepared(const Node *statement)
{
    return IsA(statement, TransactionStmt) && ((const TransactionStmt *)statement)->kind == TRANS_STMT_COMMIT_PREPARED;
}

/* GetCommandLogLevel() would follow it into the prepared statement, which a client can make the same EXECUTE: a loop that no cancel ends. What the prepared
 * statement writes is seen anyway. */
static bool executes_prepared(const Node *statement)
{
    if (IsA(statement, ExplainStmt))
        statement = castNode(Query, ((const ExplainStmt *)statement)->query)->utilityStmt;
    return statement != NULL && IsA(statement, ExecuteStmt);
}

/* CREATE ... IF NOT EXISTS may be a second try: see note_rows_written(). ALTER SYSTEM is how coord ends a wait for the partner. */
static bool counts_as_write(Node *statement)
{
    return IsA(statement, NotifyStmt) || (!IsA(statement, AlterSystemStmt) && !executes_prepared(statement) &&
                                          GetCommandLogLevel(statement) == LOGSTMT_DDL);
}

/* A commit that got no answer is visible here, also after a restart, though no other server may have it. If the client retries with INSERT ... ON
 * CONFLICT DO NOTHING, the retry changes nothing, yet its success would acknowledge the first write. So such a statement counts as a write. One that
 * changed rows without a transaction id has written to a foreign table, whose server commits before we could refuse. */
static void note_rows_written(uint64 row_count)
{
    if (row_count == 0 || guard_partner_required())
        wrote_without_xid = true;
}

/* To a transaction manager that tries COMMIT PREPARED again, "does not exist" means that its first try has committed. So that error is an answer, too. */
static void check_a_second_try(MemoryContext memory)
{
    ErrorData *error;

    if (geterrcode() != ERRCODE_UNDEFINED_OBJECT)
        return;
    MemoryContextSwitchTo(memory);
    error = CopyErrorData();
    FlushErrorState();
    check_after(0);
    ReThrowError(error);
}

static void on_utility(PlannedStmt *planned, const char *query, bool read_only_tree, ProcessUtilityContext context,
                       ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest,
                       QueryCompletion *completion)
{
    const Node *statement = planned->utilityStmt;
    const bool commits_prepared = is_commit_prepared(statement) && is_answered();
    const bool copies_in = IsA(statement, CopyStmt) && ((const CopyStmt *)statement)->is_from;
    const MemoryContext memory = CurrentMemoryContext;

    if (commits_prepared || (acts_before_commit(statement) && is_answered()))
        check_before();
    if (counts_as_write(planned->utilityStmt))
        wrote_without_xid = true;
    PG_TRY();
    {
        (next_utility ? next_utility : standard_ProcessUtility)(planned, query, read_only_tree, context, params,
                                                                environment, dest, completion);
    }
    PG_CATCH();
    {
        if (commits_prepared)
            check_a_second_try(memory);
        PG_RE_THROW();
    }
    PG_END_TRY();
    if (copies_in) /* a function in SQL does not ask for the count */
        note_rows_written(completion != NULL ? completion->nprocessed : 0);
    if (commits_prepared)
        check_after(0);
}

#if PG_VERSION_NUM < 170000
#define EMITS_TEXT F_PG_LOGICAL_EMIT_MESSAGE_BOOL_TEXT_TEXT
#define EMITS_BYTES F_PG_LOGICAL_EMIT_MESSAGE_BOOL_TEXT_BYTEA
#else
#define EMITS_TEXT F_PG_LOGICAL_EMIT_MESSAGE_BOOL_TEXT_TEXT_BOOL
#define EMITS_BYTES F_PG_LOGICAL_EMIT_MESSAGE_BOOL_TEXT_BYTEA_BOOL
#endif

static void on_object_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
    bool emits = access == OAT_FUNCTION_EXECUTE && (object_id == EMITS_TEXT || object_id == EMITS_BYTES);

    if (emits || (access == OAT_FUNCTION_EXECUTE && (object_id == F_NEXTVAL || object_id == F_PG_NOTIFY)))
        wrote_without_xid = true;
    /* A message that is not transactional reaches the readers of a logical slot even if its transaction is rolled back, and the leader of a
     * parallel worker does not see the call. */
    if (emits && (is_answered() || IsParallelWorker()) && !RecoveryInProgress())
        check_before();
    if (next_object_access)
        next_object_access(access, class_id, object_id, sub_id, arg);
}

static void on_finish(QueryDesc *query)
{
    if (query->plannedstmt->hasModifyingCTE)
        wrote_without_xid = true;
    else if (query->operation != CMD_SELECT)
        note_rows_written(query->estate->es_processed);
    (next_finish ? next_finish : standard_ExecutorFinish)(query);
}

void guard_commit_install(void)
{
    next_finish = ExecutorFinish_hook;
    ExecutorFinish_hook = on_finish;
    RegisterXactCallback(on_xact, NULL);
    next_utility = ProcessUtility_hook;
    ProcessUtility_hook = on_utility;
    next_object_access = object_access_hook;
    object_access_hook = on_object_access;
}
