/* What keeps the server at a site from taking over. The node beside the server reports it as part of its opinion. An obstacle cannot be overridden. */
#ifndef COORD_CORE_OBSTACLE_H
#define COORD_CORE_OBSTACLE_H

#include "base/words.h"

#include <stdbool.h>

/* X(enumerator, word, repair, reason); operators read "REPAIR at SITE: REASON" (core/phrase.h). For obstacles that lease_guard reports, the word is the one that it sends. */
#define OBSTACLE_LIST(X)                                                                                               \
    X(OBSTACLE_UNKNOWN, "unknown", "start coordd", "no coordinator there has asked lease_guard yet")                   \
    X(OBSTACLE_NONE, "none", "", "")                                                                                   \
    X(OBSTACLE_NO_SOCKET, "no_guard_socket", "list the service and its guard_socket under local: in the node file",    \
      "coordd knows no guard_socket for the service")                                                                  \
    X(OBSTACLE_SILENT, "guard_silent", "start PostgreSQL with lease_guard in shared_preload_libraries",                \
      "lease_guard does not answer")                                                                                   \
    X(OBSTACLE_ELSEWHERE, "guard_elsewhere",                                                                           \
      "correct data_dir under local:, or give each server a lease_guard.socket of its own",                            \
      "another server answers at guard_socket, or one that coordd cannot see")                                         \
    X(OBSTACLE_OPEN, "guard_open", "remove lease_guard.break_glass and restart PostgreSQL",                            \
      "lease_guard enforces nothing")                                                                                  \
    X(OBSTACLE_DATABASE, "other_database", "make a new copy of the primary",                                           \
      "its server holds another database than the service's")                                                          \
    X(OBSTACLE_LACKS, "lacks_writes", "put the newest copy back", "it lacks writes that were acknowledged")            \
    X(OBSTACLE_TARGET, "recovery_target", "remove recovery_target* and restart PostgreSQL",                            \
      "with that setting the server stops when it is promoted")                                                        \
    X(OBSTACLE_PAUSED, "replay_paused", "SELECT pg_wal_replay_resume()",                                               \
      "replay is paused, by hand or because a setting is lower than the primary's")                                    \
    X(OBSTACLE_HOT_STANDBY, "hot_standby", "set hot_standby = on and restart PostgreSQL",                              \
      "nobody can connect to promote it")                                                                              \
    X(OBSTACLE_LOGIN, "no_login",                                                                                      \
      "correct pg_hba.conf, pg_ident.conf or conninfo under local:", "PostgreSQL does not let coordd in")              \
    X(OBSTACLE_READ_ONLY, "read_only", "make the data directory writable", "it cannot be promoted read-only")          \
    X(OBSTACLE_REJOINS, "rejoins", "wait for the server", "it is being made a standby again")                          \
    X(OBSTACLE_STRANDED, "stranded", "see event=rejoin_failed in coordd's log",                                        \
      "it could not be made a standby again, and is tried again")                                                      \
    X(OBSTACLE_CLONE, "clone", "make a new copy of the primary", "its server is a copy that was made for a drill")     \
    X(OBSTACLE_RIGHTS, "no_rights",                                                                                    \
      "correct user and dbname in conninfo, or repeat the GRANTs of setup.sql, for coordd",                            \
      "coordd lacks a right that a promotion needs")                                                                   \
    X(OBSTACLE_ALTER_SYSTEM, "no_alter_system", "set allow_alter_system = on and reload PostgreSQL",                   \
      "a promotion needs ALTER SYSTEM")                                                                                \
    X(OBSTACLE_DISK_FULL, "disk_full", "make room on the disks of PostgreSQL's data directory and pg_wal",             \
      "there is no room for the files that a promotion writes")                                                        \
    X(OBSTACLE_CONNINFO, "other_server",                                                                               \
      "correct host and port of conninfo under local:", "conninfo leads to another server than the one in data_dir")   \
    X(OBSTACLE_OTHER_SERVICE, "other_service",                                                                         \
      "correct the names under local:, or host and port in the services file,",                                        \
      "its server may be another service's, since a different one answers at this service's address")                  \
    X(OBSTACLE_UNCONFIRMED, "unconfirmed",                                                                             \
      "check the names under local:, and host, port and login in the services file,",                                  \
      "its server may be another service's, and has not yet answered at this service's address")
enum obstacle { OBSTACLE_LIST(ENUM_NAME) OBSTACLE_COUNT };

/* OBSTACLE_UNKNOWN when there is no such word. */
enum obstacle obstacle_from_word(const char *word);
const char *obstacle_why(enum obstacle obstacle);
/* The server may be another service's. */
bool obstacle_is_doubt(enum obstacle obstacle);

#endif
