/* Shared by the files that make up fsm_apply(). */
#ifndef COORD_CORE_FSM_INTERNAL_H
#define COORD_CORE_FSM_INTERNAL_H

#include "core/fsm.h"

/* Applies one kind of command, or refuses it with fsm_refuse() and changes nothing. COMMAND_LIST names the handler of each kind. */
typedef void fsm_handler(struct state *s, const struct command *c, struct outcome *o);
#define FSM_DECLARE(kind, word, sender, handler) fsm_handler handler;
COMMAND_LIST(FSM_DECLARE)

/* Names the executor of a site; 0: it has none. */
void fsm_name_executor(struct state *s, struct site_view *view, node_id node);

void fsm_refuse(struct outcome *o, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The service, or NULL with the refusal filled in. */
struct service *fsm_service(struct state *s, service_id service, struct outcome *o);
/* Whether the deadline is enforced has changed: what was reported before no longer proves anything. */
void fsm_enforcement_switched(struct state *s, struct service *svc);
/* From here on the old epoch ends: nothing extends its lease, and the steps that prove its end begin. */
void fsm_begin_fencing(struct state *s, struct service *svc);
/* Ends an operation that has nothing left to run. */
void fsm_settle(struct state *s, struct service *svc);
/* The operation has just ended: it is kept among the incidents. */
void fsm_archive(struct state *s, struct service *svc);
/* The service whose active operation has this id, or NULL with the refusal filled in. */
struct service *fsm_operation(struct state *s, operation_id id, struct outcome *o);

/* Gives the certificate for the lease's epoch. Whoever calls has looked at its row: who may give it, and for what. */
void fsm_certify(struct state *s, struct service *svc, enum certificate_kind kind, const char *how);
/* Gives EXPIRED when the lease's end is proof and it was not given yet. */
void fsm_certify_expiry(struct state *s, struct service *svc);
/* The lease has ended, and nothing says yet that its holder does not go on by promises that other sites' nodes gave it. */
bool fsm_promises_may_run(const struct service *svc);

/* The node has started again, and would repeat its open attempts. Those of steps with `once` fail instead. */
void fsm_steps_interrupted(struct state *s, node_id node);
/* Tells people of the steps that wait for them. */
void fsm_ask_people(struct state *s, const struct service *svc);
void fsm_ask_after(struct state *s, const struct service *svc, const struct step_run *ended);
void fsm_ask_for(struct state *s, const struct service *svc, const struct step_run *run);

/* What stands before its point of no return is undone; NULL, or why not. */
const char *fsm_abort(struct state *s, struct service *svc, const char *who, const char *reason);

/* An operation is about to begin: a drill that does not expect it ends. */
void fsm_drill_meets(struct state *s, struct service *svc, const struct command_operation_start *next);
/* The runbook of an isolated drill runs in such a drill only: nobody would remove its clone otherwise. */
bool fsm_drill_part_refused(const struct service *svc, const struct command_operation_start *in);
void fsm_drill_part_began(struct state *s, struct service *svc);
/* A step of a drill's runbook has used up its attempts. Nobody is asked: a drill may run while nobody watches. */
void fsm_drill_step_failed(struct service *svc, struct step_run *run);
/* An operation has begun, or ended. */
void fsm_drill_follow(struct state *s, struct service *svc); /* after each entry */
void fsm_drill_operation_began(struct state *s, struct service *svc);
void fsm_drill_operation_ended(struct state *s, struct service *svc);

#endif
