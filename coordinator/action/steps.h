/* The steps that lead to the first write, and those that undo them: one file per kind. The actions that follow the first write are listed in actions.c. */
#ifndef COORD_ACTION_STEPS_H
#define COORD_ACTION_STEPS_H

#include "action/step.h"

/* Each is like the `begin` of struct action. */
void step_canary(struct attempt *a);
void step_catch_up(struct attempt *a);
void step_check_backup(struct attempt *a);
void step_check_host(struct attempt *a);
void step_check_site(struct attempt *a);
void step_checkpoint(struct attempt *a);
void step_clone(struct attempt *a);
void step_fence(struct attempt *a);
void step_prepare(struct attempt *a);
void step_promote(struct attempt *a);
void step_receive(struct attempt *a);
void step_reconnect(struct attempt *a);
void step_sever(struct attempt *a);
void step_switch_off(struct attempt *a);

#endif
