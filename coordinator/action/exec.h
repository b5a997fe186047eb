/* Carries out the steps that node/runner begins, through the adapters: one file per kind of step. */
#ifndef COORD_ACTION_EXEC_H
#define COORD_ACTION_EXEC_H

#include "action/step.h"

struct exec; /* opaque */

/* Copies `env`; borrows all that it points to until destroyed. */
struct exec *exec_create(const struct step_env *env);
/* No attempt is under way. */
void exec_destroy(struct exec *e);

/* The `begin` of struct runner_ops. Its `cancel` is step_cancel(). */
void exec_begin(struct exec *e, struct attempt *a);
/* Like exec_begin, but runs the `check` of the attempt's action. The action must have one. */
void exec_check(struct exec *e, struct attempt *a);
/* True if `spreads` of any struct step_sharing says so. */
bool exec_change_spreads(const struct exec *e, service_id service);

#endif
