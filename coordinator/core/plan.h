/* The failover as data: which step waits for which, who runs it, how long one attempt may take, what a failure means. */
#ifndef COORD_CORE_PLAN_H
#define COORD_CORE_PLAN_H

#include "core/command.h"

#define PLAN_AGENT_CALL_MS 60000u      /* for each of the three calls of a fence agent */
#define PLAN_SILENT_TAKEOVER_MS 15000u /* an action whose node is out of contact for so long counts as failed */
#define PLAN_REMOVAL_LETTERS                                                                                           \
    ((int)(NAME_MAX_BYTES - sizeof "remove_")) /* of a drill's step, in the name of its removal */
#define PLAN_CHECK_MS 15000                    /* for the check of one step or receiver */

enum plan_way { PLAN_WAY_ABORT, PLAN_WAY_FENCED, PLAN_WAY_SKIP, PLAN_WAY_ABORT_OR_SKIP, PLAN_WAY_ELSEWHERE };

struct plan_step {
    uint32_t needs;        /* bit per step that must have ended before */
    bool after_promote;    /* runs after the point of no return only */
    bool at_server;        /* reads or changes the PostgreSQL of its site */
    bool safety;           /* can't be skipped */
    uint32_t deadline_ms;  /* plan_deadline_ms() */
    uint32_t retry_ms;     /* pause after a failed attempt */
    bool alarms;           /* a failed attempt is an alarm */
    enum phrase_kind what; /* what the operation waits for while this runs: plan_step_what() */
    enum plan_way way;     /* the command that ends the wait */
    const char *by_hand;   /* what a person does before that command; NULL: nothing */
};

/* What an operation waits for, and the exact command that ends the wait; both are empty when it waits for nothing. */
struct plan_wait {
    struct phrase what;
    char way_out[400];
};

const struct plan_step *plan_step_of(enum step step);
struct phrase plan_step_what(enum step step);
/* The time limit of one attempt, and the pause after a failed one. A step of the services file sets its own; the others have the plan's. */
uint32_t plan_deadline_ms(const struct service_config *config, const struct step_run *run);
uint32_t plan_retry_ms(const struct service_config *config, const struct step_run *run);

/* Adds the steps of the configuration that begin with the move. plan_begin() does it for all but a switchover. */
void plan_early(const struct state *s, struct operation *op);

static inline bool plan_run_early(const struct service_config *config, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER && service_config_step(config, run->takeover)->early;
}

static inline bool plan_run_once(const struct service_config *config, const struct step_run *run)
{
    return run->step == STEP_TAKEOVER && service_config_step(config, run->takeover)->once;
}

/* Adds what a switchover does before writes are refused: check_site and catch_up at the target, then prepare at the old site. */
void plan_prepare(struct operation *op);
/* Adds the runs that end the old epoch: fence at the old site, and sever at every other one; a switchover severs nobody, and its target receives. */
void plan_begin(const struct state *s, struct operation *op);
/* Skips the runs that have not ended, and adds a reconnect for each standby that may have been severed. */
void plan_undo(const struct state *s, struct operation *op);
/* The site's node is making its server a standby, or will try again. That tells the server whom to follow, and may take hours. An undo that waited for it would
 * hold up every failover meanwhile. */
bool plan_leaves_to_rejoin(const struct state *s, const struct operation *op, site_id site);
/* Adds what follows the point of no return. */
void plan_promoted(const struct state *s, struct operation *op);
/* Adds what the configuration wants to follow the first write. */
void plan_takeover(const struct state *s, struct operation *op, uint16_t places); /* bit per step of `takeover` */
/* Adds the steps of the runbook `name`, and records the name. A drill's runbook gets built-in steps, too. */
void plan_runbook(const struct state *s, struct operation *op, const char *name);

/* `run` does not begin before `other` has ended. */
bool plan_run_follows(const struct service_config *config, const struct step_run *run, const struct step_run *other);
/* A bit for each run of `op` that must end before `run` begins: its predecessors and, recursively, the predecessors of any that have ended.
 * So skipping or correcting a step keeps the others in order. */
uint32_t plan_run_behind(const struct service_config *config, const struct operation *op, const struct step_run *run);
/* The run is pending, and its needs have ended. It may still wait for its pause, for a person, or for the choice between the primary and a stand-in. */
bool plan_run_has_turn(const struct service *svc, const struct operation *op, const struct step_run *run);
bool plan_run_waits_for_stand_in(const struct service *svc, const struct operation *op, const struct step_run *run);
/* The run may be assigned now: it has its turn, and waits for none of those. */
bool plan_run_due(const struct service *svc, const struct operation *op, const struct step_run *run, int64_t now_ms);
/* The node that must run the step; 0: none can. Usually the executor of the run's site. A fence goes to the lease's holder, because only that node opened the
 * servers that must be proven stopped or closed. */
node_id plan_run_node(const struct state *s, const struct operation *op, const struct step_run *run);
/* The run is a sever, and its node has no server: it only stands in. It gets no attempt, which would keep the node beside the server out, also after an abort. */
bool plan_sever_lacks_server(const struct state *s, const struct operation *op, const struct step_run *run);

/* Why a run whose turn has come is skipped, even if it pauses or waits for a person; empty if it is not. */
struct phrase plan_run_left_out(const struct state *s, const struct operation *op, const struct step_run *run);

/* The lease's holder also holds, or last held, the lease of another service that may be serving, or has the partner that one needs. So its machine must stay on. */
bool plan_machine_serves_others(const struct state *s, const struct service *svc);
/* Why a node must not give the order to switch off, which was assigned to it some time ago; NULL if it may. */
const char *plan_switch_off_objection(const struct state *s, const struct operation *op, bool knows_leader);
/* The same for the order to the watchdog. */
const char *plan_watchdog_objection(const struct state *s, const struct operation *op, bool knows_leader);
/* This attempt uses `switch_off_else`, if the site has that. The levels take turns. */
bool plan_second_level(const struct state *s, const struct service *svc, const struct step_run *run);
/* The failover waits only for the old primary's machine to be off, and that must stay on for another service. The fence then stops the server instead. */
bool plan_fence_stops(const struct state *s, const struct operation *op);
/* A failover that began now could neither trust the clocks nor switch the machine off, so it would wait for the primary's node. */
bool plan_failover_needs_holder(const struct state *s, const struct service *svc);

/* What an operator can do when a built-in step fails; "": nothing. `from` is the old primary's site. */
void plan_by_hand(const struct service_config *config, site_id from, enum step step, char *out, size_t capacity_bytes);
/* The last attempt refused on purpose (ERROR_LEFT_ALONE): by hand, the step would do the harm that it has avoided. */
bool plan_run_refuses(const struct step_run *run);

void plan_wait(const struct state *s, const struct operation *op, struct plan_wait *out);

#endif
