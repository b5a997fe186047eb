/* Shared by the files that make up fsm_apply(). */
#ifndef COORD_CORE_FSM_INTERNAL_H
#define COORD_CORE_FSM_INTERNAL_H

#include "core/fsm.h"

/* Applies one kind of command, or refuses it with fsm_refuse() and changes nothing. COMMAND_LIST names the handler of each kind. */
typedef void fsm_handler(struct state *s, const struct command *c, struct outcome *o);
#define FSM_DECLARE(kind, word, sender, handler, ...) fsm_handler handler;
COMMAND_LIST(FSM_DECLARE)

/* Names the executor of a site; 0: it has none. */
void fsm_name_executor(struct state *s, struct site_view *view, node_id node);

void fsm_refuse(struct outcome *o, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The service, or NULL with the refusal filled in. */
struct service *fsm_service(struct state *s, service_id service, struct outcome *o);
/* service_enforced() has changed, so earlier reports of the guard prove nothing any more. */
void fsm_enforcement_switched(struct state *s, struct service *svc);
/* Begins to end the old epoch: revokes its lease, and plans the steps that prove its end. */
void fsm_begin_fencing(struct state *s, struct service *svc);
/* Ends an operation that has nothing left to run. */
void fsm_settle(struct state *s, struct service *svc);
/* Keeps an operation that has just ended among the incidents. */
void fsm_archive(struct state *s, struct service *svc);
/* The service whose active operation has this id, or NULL with the refusal filled in. */
struct service *fsm_operation(struct state *s, operation_id id, struct outcome *o);

/* The lease counted as enforced, and its holder says that the guard is open or has been. Whatever rested on the guard falls. */
void fsm_glass_broken(struct state *s, struct service *svc);
/* Gives the certificate for the lease's epoch. The caller has checked the conditions of its row. `how` goes into the event. */
void fsm_certify(struct state *s, struct service *svc, enum certificate_kind kind, const char *how);
/* Call after each entry. Notes when the operation got its proof. If that has become void, it waits for one again, and severs nothing more meanwhile. */
void fsm_proof_follow(struct state *s, struct service *svc);

/* The node has started again, and would repeat its open attempts. Those of steps with `once` fail instead. */
void fsm_steps_interrupted(struct state *s, node_id node);
/* Raise an alarm for steps that wait for a person: for all of them, for those that follow `ended`, or for `run`. */
void fsm_ask_people(struct state *s, const struct service *svc);
void fsm_ask_after(struct state *s, const struct service *svc, const struct step_run *ended);
void fsm_ask_for(struct state *s, const struct service *svc, const struct step_run *run);

/* Aborts the operation, which must be before its point of no return. Returns NULL, or why it cannot be aborted. */
const char *fsm_abort(struct state *s, struct service *svc, const char *who, struct phrase reason);

/* An operation is about to begin. Ends the drill, unless the operation is the drill's next one. */
void fsm_drill_meets(struct state *s, struct service *svc, const struct command_operation_start *next);
/* The runbook drill-isolated may run only in an isolated drill: otherwise nobody would remove its clone. */
bool fsm_drill_part_refused(const struct service *svc, const struct command_operation_start *in);
void fsm_drill_part_began(struct state *s, struct service *svc);
/* A step of a drill's runbook has used up its attempts. Nobody is asked: a drill may run while nobody watches. */
void fsm_drill_step_failed(struct service *svc, struct step_run *run);
/* These update the drill: after each entry, and when an operation has begun, or has ended or was aborted. */
void fsm_drill_follow(struct state *s, struct service *svc);
void fsm_drill_operation_began(struct state *s, struct service *svc);
void fsm_drill_operation_ended(struct state *s, struct service *svc);

#endif
