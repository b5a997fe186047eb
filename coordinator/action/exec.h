/* Carries out the steps that node/runner begins, through the adapters: one file per kind of step. */
#ifndef COORD_ACTION_EXEC_H
#define COORD_ACTION_EXEC_H

#include "action/step.h"

struct exec; /* opaque */

/* Copies `env` and its `locals`; borrows all that they point to until destroyed. */
struct exec *exec_create(const struct step_env *env);
/* No attempt is under way. */
void exec_destroy(struct exec *e);

/* As struct runner_ops has them. */
void exec_begin(struct exec *e, struct attempt *a);
void exec_cancel(struct exec *e, struct attempt *a);
/* Like exec_begin, for the `check` of the attempt's action, which has one. */
void exec_check(struct exec *e, struct attempt *a);
/* A provider has taken a change of this service in the last ten minutes, and has not said yet that all its servers have it. */
bool exec_change_spreads(const struct exec *e, service_id service);

#endif
