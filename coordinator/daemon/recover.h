/* `coordd recover` makes one survivor's directory the whole cluster. It is for when more than half of the voters are lost for good, or an attacker with a stolen
 * key has written to the log. It first says what will be lost and asks for confirmation, and refuses while another member answers. */
#ifndef COORD_RECOVER_H
#define COORD_RECOVER_H

#include "config/config.h"

struct recover_line {
    bool force;
    uint64_t before;              /* the first entry to forget; 0: none */
    const char *state;            /* the name of a kept one (daemon/kept_states.h) that takes the place of the log */
    const char *reason, *confirm; /* "": not given, like `state` */
};

/* Prints; the process's exit code. */
int recover_run(const struct node_config *config, const struct recover_line *line);

#endif
