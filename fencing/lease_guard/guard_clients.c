/* Drivers with a list of hosts ask a server in three ways whether it is the primary. libpq reads in_hot_standby, which the server
 * reports at the login; JDBC and pgx ask for transaction_read_only, and others for default_transaction_read_only. While the guard is closed
 * all three are shown as "on". Only what is shown changes: there is nothing to undo when a lease comes, and coord's canary and the superuser's
 * temporary tables work as before.
 *
 * That moves new sessions only. An existing session would stay, and a pooler, which asks for none of the three, would come back. So once the
 * newest epoch is closed, which no late lease can undo, a server out of recovery ends its clients' sessions and answers their logins with 57P03.
 * On that error libpq and poolers try the next host. */
#include "guard_clients.h"

#include <signal.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "tcop/pquery.h"
#include "utils/guc_tables.h"
#include "utils/varlena.h"

#include "guard_state.h"

char *guard_admin_roles = NULL;

/* The process ids of the sessions that must end when the server is deposed, indexed like ProcGlobal->allProcs. */
static pg_atomic_uint32 *client_pids = NULL;

static ClientAuthentication_hook_type next_authentication = NULL;

Size guard_clients_size(void)
{
    return mul_size((Size)MaxBackends, sizeof client_pids[0]);
}

void guard_clients_init(void)
{
    bool found;

    client_pids = ShmemInitStruct("lease_guard clients", guard_clients_size(), &found);
    for (int i = 0; !found && i < MaxBackends; i++)
        pg_atomic_init_u32(&client_pids[i], 0);
}

/* --- what a closed server shows ------------------------------------------------------------------------------------------------ */

/* A standby shows what PostgreSQL shows: it serves readers, and its guard is closed by design. */
static bool is_closed_primary(void)
{
    return !RecoveryInProgress() && !guard_passes();
}

static const char *show_in_hot_standby(void)
{
    return RecoveryInProgress() || is_closed_primary() ? "on" : "off";
}

/* Only to a query. PgBouncer keeps what a login reports, and would SET it in all sessions of the pool long after the guard has opened. */
static const char *show_default_transaction_read_only(void)
{
    return DefaultXactReadOnly || (ActivePortal != NULL && is_closed_primary()) ? "on" : "off";
}

static const char *show_transaction_read_only(void)
{
    return XactReadOnly || is_closed_primary() ? "on" : "off";
}

static struct config_generic *find_setting(const char *name)
{
#if PG_VERSION_NUM >= 160000
    return find_option(name, false, false, ERROR);
#else
    for (int i = 0; i < GetNumConfigOptions(); i++)
        if (strcmp(get_guc_variables()[i]->name, name) == 0)
            return get_guc_variables()[i];
    elog(ERROR, "lease_guard: PostgreSQL has no setting \"%s\"", name);
#endif
}

static void show_by(const char *name, GucShowHook show)
{
    ((struct config_bool *)find_setting(name))->show_hook = show;
}

/* --- which sessions a deposed server ends --- */

static bool is_deposed(void)
{
    struct guard_status s;

    if (guard_passes())
        return false;
    s = guard_status_read();
    return !s.open && !s.in_recovery && guard_epoch_closed(&s);
}

bool guard_clients_check_roles(char **value, void **extra, GucSource source)
{
    char *text = pstrdup(*value);
    List *names = NIL;
    bool valid = SplitIdentifierString(text, ',', &names);

    (void)extra;
    (void)source;
    if (!valid)
        GUC_check_errdetail("It is a list of role names.");
    list_free(names);
    pfree(text);
    return valid;
}

/* Admins are known by name, since the catalog of superusers cannot be read during a login. */
bool guard_clients_is_admin(const char *role)
{
    char *text = pstrdup(guard_admin_roles);
    List *names = NIL;
    ListCell *name;
    bool found = false;

    (void)SplitIdentifierString(text, ',', &names); /* guard_clients_check_roles() has validated it */
    foreach (name, names)
        found = found || strcmp(lfirst(name), role) == 0;
    list_free(names);
    pfree(text);
    return found;
}

/* The id may soon be another process's. PGPROC does not tell: in PostgreSQL 15 it keeps the id of a process that has ended. */
static void on_session_end(int code, Datum arg)
{
    (void)code;
    (void)arg;
    pg_atomic_write_u32(&client_pids[MyProc - ProcGlobal->allProcs], 0);
}

static void on_authenticated(Port *port, int status)
{
    bool leaves;

    if (next_authentication)
        next_authentication(port, status);
    if (status != STATUS_OK)
        return;
    before_shmem_exit(on_session_end, 0);
    leaves = !am_walsender && !guard_clients_is_admin(port->user_name);
    pg_atomic_write_u32(&client_pids[MyProc - ProcGlobal->allProcs], leaves ? (uint32)MyProcPid : 0);
    pg_memory_barrier(); /* a close either finds this session, or is seen here */
    if (leaves && is_deposed())
        ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW),
                        errmsg("lease_guard: this server is no longer the primary of its service"),
                        errhint("Connect through the service's name, or name all its servers in the connection string. "
                                "Only the roles of \"lease_guard.admin_roles\" may log in here.")));
}

void guard_clients_end(void)
{
    if (!is_deposed())
        return;
    for (int i = 0; i < MaxBackends; i++) {
        int pid = (int)pg_atomic_read_u32(&client_pids[i]);

        /* Spares the session that asked for the close: that session is waiting for the answer. */
        if (pid != 0 && pid != MyProcPid)
            (void)kill(pid, SIGTERM); /* as pg_terminate_backend() */
    }
}

void guard_clients_install(void)
{
    show_by("in_hot_standby", show_in_hot_standby);
    show_by("default_transaction_read_only", show_default_transaction_read_only);
    show_by("transaction_read_only", show_transaction_read_only);
    next_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = on_authenticated;
}
