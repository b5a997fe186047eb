/* The steps that lead to the first write, and those that undo them: one file per kind. The actions that follow the first write are listed in actions.c. */
#ifndef COORD_ACTION_STEPS_H
#define COORD_ACTION_STEPS_H

#include "action/step.h"

extern const struct step_method step_catch_up, step_prepare, step_receive, step_sever, step_fence, step_switch_off,
    step_promote, step_checkpoint, step_canary, step_reconnect, step_clone, step_check_host, step_check_backup,
    step_check_site;

#endif
