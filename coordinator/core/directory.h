/* What coord may do with the data directory beside a node, judged by what lies in it: start its server, or rewrite it as a standby. The log must allow
 * either first (node/node_restart.c, core/rejoin.h). fencing/data_dir finds the signs for coordd, and the simulator has its own. */
#ifndef COORD_CORE_DIRECTORY_H
#define COORD_CORE_DIRECTORY_H

#include <stdbool.h>

struct directory_signs {
    bool standby;  /* a server would start as a standby: standby.signal is there, and is not the seal */
    bool restores; /* a person is restoring a backup here */
    /* The last server was not shut down in order: it left postmaster.pid, its control file shows no shutdown, or the machine has booted since. */
    bool broke_off;
    bool glass_broken; /* lease_guard.break_glass: no lease binds a server that starts here */
    bool rejoining;    /* a rejoin is under way or was interrupted */
};

enum directory_start {
    START_UNWANTED,     /* it was shut down on purpose, or is an old primary that must first be made a standby */
    START_GLASS_BROKEN, /* it should run, but would take writes without a lease */
    START_DUE
};

/* For a server that does not run. `primary`: it must run, even if somebody shut it down. */
enum directory_start directory_start(const struct directory_signs *signs, bool primary);

/* Which server is rewritten, when the log allows it. */
enum rejoin_scope {
    REJOIN_UNFINISHED,  /* a server whose rejoin was interrupted */
    REJOIN_OLD_PRIMARY, /* also one that is no standby */
    REJOIN_ENDED,       /* also a stopped server, if a switchover stopped it */
    REJOIN_STUCK,       /* also a standby that receives nothing: it may be ahead of the primary for good */
    REJOIN_ORDERED      /* on an operator's order: also a server that was shut down cleanly */
};

/* The directory is one of those that `scope` names. `runs`: its postmaster is alive. */
bool directory_may_be_rewritten(const struct directory_signs *signs, bool runs, enum rejoin_scope scope);

#endif
