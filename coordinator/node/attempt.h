/* One attempt of a step at this node, from its assignment in the applied state until the state has its result. */
#ifndef COORD_NODE_ATTEMPT_H
#define COORD_NODE_ATTEMPT_H

#include "core/state.h"

struct runner;
struct step_env;     /* what coordd's steps share (action/step.h); the simulator has none */
struct local_server; /* likewise */
struct step_work;    /* likewise */

enum attempt_phase { ATTEMPT_RUNNING, ATTEMPT_REPORTING };

/* An attempt copies what it needs from the applied state when it begins, because the state keeps changing. */
struct attempt {
    enum step step;
    bool checks;               /* the attempt runs an action's `check`, not the action */
    char name[NAME_MAX_BYTES]; /* of the step, for people */
    uint8_t takeover;          /* its place in config.takeover */
    service_id service;
    operation_id operation;
    uint8_t run;
    uint32_t number;
    epoch_t epoch;     /* of the run: goes with every outside effect */
    epoch_t old_epoch; /* the one that the operation ends */
    site_id site;
    site_id to; /* of the operation */
    char site_name[NAME_MAX_BYTES];
    char primary_name[NAME_MAX_BYTES];
    char node_name[NAME_MAX_BYTES];
    bool enforced; /* service_enforced() */
    bool settled;  /* stand_down_settled() at its site */
    struct service_config config;
    char argument[ARGUMENT_MAX_BYTES]; /* of a runbook */
    bool second_level;                 /* switch_off: plan_second_level() */
    machine_id machine;                /* switch_off: that the holder of old_epoch has reported */
    directory_id directory;            /* fence: likewise */
    uint8_t instance_count;            /* fence: every server life that may have been opened in old_epoch */
    instance_id instances[INSTANCES_MAX];
    enum drill_part part;      /* of the runbook that it belongs to */
    bool stands_down;          /* that runbook is `on_leave` or `on_abort` */
    bool stops;                /* fence: the server is stopped, by SIGKILL if it hangs */
    bool unattended;           /* the way out of a scheduled drill, which nobody watches */
    bool in_order;             /* fence: a switchover, whose old primary follows without a rewind */
    char slot[NAME_MAX_BYTES]; /* sever: the server must be the partner, which streams from this slot; "": any */
    uint64_t confirmed_lsn;    /* sever: the partner must have replayed up to here; else 0 */
    uint32_t timeline;         /* promote: the number that the new one gets */
    uint64_t target_lsn;       /* promote: the server must have replayed up to here (core/mark.h) */
    uint64_t fenced_lsn;       /* sever: where the old primary's WAL ended when it was proven closed; 0: not known */
    uint32_t receive_ms;       /* sever: how long the standby may first go on receiving, until it has fenced_lsn */
    bool awaits_replay;        /* sever: promotion_awaits_replay() */
    int64_t t0_us;             /* from which the deadline counts */
    uint32_t deadline_ms;

    /* Filled by the step. */
    char waits_for[PHRASE_MAX_BYTES]; /* now; goes into the detail at the deadline */
    char output[OUTPUT_MAX_BYTES];    /* the last line of its program, where that may be shown */
    struct step_result result;
    void *self;             /* the step's own memory: step_self() */
    void *awaited;          /* the operation that is under way: step_await() */
    void *with;             /* the action's keys; freed with the attempt */
    struct step_work *work; /* what action/step runs for it; NULL: nothing */
    const struct step_env *env;
    const struct local_server *local; /* NULL: this node's file names no server of the service */

    /* The runner's. */
    struct runner *runner;
    struct attempt *next;
    enum attempt_phase phase;
    bool ended;        /* by attempt_end() */
    bool cancelled;    /* the step was told to end */
    bool late;         /* the deadline has passed */
    bool cut_off;      /* it is stopped for want of a leader */
    bool stale;        /* the state no longer shows the attempt: nobody waits for its result */
    bool submitting;   /* a submission waits for its answer */
    int64_t submit_us; /* no submission before */
    int64_t shown_us;  /* when its output was submitted last */
};

/* The step calls this exactly once when it has ended, from `begin` or later, and does not touch the attempt afterwards. */
void attempt_end(struct attempt *a);

#endif
