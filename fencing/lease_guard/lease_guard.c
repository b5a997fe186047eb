/* lease_guard: refuses commits once the lease of this server has run out.
 *
 * The tour: guard_state.h holds the deadline; guard_commit.c asks it at each commit; guard_worker.c and guard_protocol.c take the leases
 * over a local socket; guard_sql.c offers the same to SQL; guard_holding.c says how far the server is; guard_timeline.c cleans up behind a
 * promotion that did not happen; guard_seal.c is for a start without this library; guard_clients.c sends clients to the new primary;
 * clone_mark.c keeps a drill's copy from ever being one of the service's servers; break_glass.c is the operator's way past all of it.
 * guard_partner.c holds an answer back until the standby of a synchronous service has the commit; guard_volumes.c refuses a start without
 * the volume of a tablespace, and guard_lock.c one beside another server. This file loads them. */
#include "postgres.h"

#include <inttypes.h>
#include <sys/stat.h>

#include "access/twophase.h"
#include "access/xlog.h"
#include "common/controldata_utils.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "storage/lock.h"
#include "storage/shmem.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "break_glass.h"
#include "clone_mark.h"
#include "guard_clients.h"
#include "guard_commit.h"
#include "guard_held.h"
#include "guard_holding.h"
#include "guard_lock.h"
#include "guard_seal.h"
#include "guard_state.h"
#include "guard_timeline.h"
#include "guard_volumes.h"
#include "guard_worker.h"

#if PG_VERSION_NUM < 150000
#error "lease_guard needs PostgreSQL 15 or later"
#endif

PG_MODULE_MAGIC;

static shmem_request_hook_type next_shmem_request = NULL;
static shmem_startup_hook_type next_shmem_startup = NULL;
/* As read by the postmaster; its children inherit them, and they outlive a crash of a backend. */
static bool glass_broken = false;
static bool is_clone = false;

extern PGDLLEXPORT void _PG_init(void);

static void on_shmem_request(void)
{
    if (next_shmem_request)
        next_shmem_request();
    RequestAddinShmemSpace(add_size(guard_state_size(), guard_clients_size()));
    RequestNamedLWLockTranche("lease_guard", 1);
}

/* Runs at each creation of the shared memory: at the start, and again in the same postmaster after the crash of a backend. */
static void on_shmem_startup(void)
{
    bool found;

    if (next_shmem_startup)
        next_shmem_startup();
    guard_volumes_check();
    LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
    guard = ShmemInitStruct("lease_guard", guard_state_size(), &found);
    if (!found) {
        guard_state_init(guard, &(struct guard_start){ .break_glass = glass_broken,
                                                       .clone = is_clone,
                                                       .drill = clone_for_drill,
                                                       .found_lsn = guard_holding_found() });
        guard_timeline_undo_promotion();
        guard_seal_lift();
        guard_held_start();
        guard_timeline_release();
    }
    guard_clients_init();
    LWLockRelease(AddinShmemInitLock);
}

/* A setting, since a probe can read that in any database, without CREATE EXTENSION. */
static const char *show_instance(void)
{
    static char digits[17];

    snprintf(digits, sizeof digits, "%016" PRIx64, guard != NULL ? guard->rules.instance : 0);
    return digits;
}

static const char *show_glass(void)
{
    return glass_broken ? "broken" : "whole";
}

/* `opened` never becomes false again, so the probes of a server that is in use take no lock here. */
static const char *show_held(void)
{
    struct guard_status status;

    if (guard == NULL || guard->opened || RecoveryInProgress())
        return "";
    status = guard_status_read();
    return status.opened || status.clone ? "" : psprintf(UINT64_FORMAT, guard_holding_read(&status).lsn);
}

/* A standby's control file has its primary's limits, and SQL cannot read them. A server does not follow one with higher limits than its own. */
static const char *show_higher_limit(void)
{
    bool sound = false;
    const ControlFileData *primary = get_controlfile(DataDir, &sound);

    return !sound                                                 ? ""
           : MaxConnections > primary->MaxConnections             ? "max_connections"
           : max_worker_processes > primary->max_worker_processes ? "max_worker_processes"
           : max_wal_senders > primary->max_wal_senders           ? "max_wal_senders"
           : max_prepared_xacts > primary->max_prepared_xacts     ? "max_prepared_transactions"
           : max_locks_per_xact > primary->max_locks_per_xact     ? "max_locks_per_transaction"
                                                                  : "";
}

/* A time in the future is a clock's mistake, and no reload would end the warning. */
static bool awaits_reload(const char *path)
{
    struct stat file;
    TimestampTz changed;

    if (stat(path, &file) != 0)
        return false;
    changed = time_t_to_timestamptz(file.st_mtim.tv_sec) + file.st_mtim.tv_nsec / 1000;
    return changed > PgReloadTime && changed <= GetCurrentTimestamp();
}

/* A failover reloads the standby's files, and must log in afterwards. SQL can look at files outside the data directory only with the right to read all. */
static const char *show_unloaded_file(void)
{
    return awaits_reload(HbaFileName) ? "pg_hba.conf" : awaits_reload(IdentFileName) ? "pg_ident.conf" : "";
}

static void define_settings(void)
{
    static char *unused[5]; /* the show hooks give the values */

    DefineCustomStringVariable("lease_guard.instance", "Shows the random number of this life of the server.", NULL,
                               &unused[0], "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE, NULL, NULL, show_instance);
    DefineCustomStringVariable("lease_guard.higher_limit",
                               "Names a limit that is higher at this standby than at its primary.", NULL, &unused[1],
                               "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL, NULL, show_higher_limit);
    DefineCustomStringVariable(
        "lease_guard.unloaded_file", "Names a file about logins that was changed after the last reload.", NULL,
        &unused[2], "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL, NULL, show_unloaded_file);
    DefineCustomStringVariable("lease_guard.glass", "Shows whether the server was started with the break-glass file.",
                               NULL, &unused[3], "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE, NULL, NULL, show_glass);
    DefineCustomStringVariable("lease_guard.held", "Shows where the writes of a primary end, until its first lease.",
                               NULL, &unused[4], "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL, NULL,
                               show_held);
    DefineCustomStringVariable("lease_guard.socket", "Local socket on which leases are taken.",
                               "Relative paths start at the data directory. {port} is the server's port.",
                               &guard_socket_path, "pg_stat_tmp/lease_guard.sock", PGC_POSTMASTER, GUC_SUPERUSER_ONLY,
                               NULL, NULL, NULL);
    DefineCustomStringVariable("lease_guard.admin_roles",
                               "Roles that may log in while another server is the primary of the service.", NULL,
                               &guard_admin_roles, "postgres, coord, coord_local", PGC_SIGHUP, GUC_LIST_INPUT,
                               guard_clients_check_roles, NULL, NULL);
    DefineCustomBoolVariable("lease_guard.drill", "Lets a copy that was made for a drill take writes.",
                             "Given when the server is started, and never in a file. Other servers ignore it.",
                             &clone_for_drill, false, PGC_POSTMASTER, GUC_SUPERUSER_ONLY, clone_check_drill, NULL,
                             NULL);
    MarkGUCPrefixReserved("lease_guard");
}

void _PG_init(void)
{
    if (IsBinaryUpgrade) /* pg_upgrade loads every library that a function names, and its servers let no client in */
        return;
    if (!process_shared_preload_libraries_in_progress)
        ereport(
            ERROR,
            (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
             errmsg("lease_guard must be loaded by \"shared_preload_libraries\""),
             errhint(
                 "Add it there and restart the server. If it is there already, this session has named another copy of "
                 "the library than the server's.")));
    guard_lock_directory();
    define_settings();
    is_clone = clone_mark_read();
    glass_broken = !is_clone && break_glass_read();
    next_shmem_request = shmem_request_hook;
    shmem_request_hook = on_shmem_request;
    next_shmem_startup = shmem_startup_hook;
    shmem_startup_hook = on_shmem_startup;
    guard_commit_install();
    guard_clients_install();
    guard_holding_install();
    guard_worker_register();
}
