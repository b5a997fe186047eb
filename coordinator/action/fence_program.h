/* A fence agent: a program of the ClusterLabs project, or one that speaks like it, which this host's file lists. It reads `action=off` or `action=status`
 * and its options on standard input. All but a `fence_*` with options get `-o off` or `-o status`, too: a ClusterLabs agent that has any argument, from a script
 * around it perhaps, ignores its input and would reboot. */
#ifndef COORD_ACTION_FENCE_PROGRAM_H
#define COORD_ACTION_FENCE_PROGRAM_H

#include "core/policy.h"
#include "io/allowed.h"
#include "io/child.h"

enum power { POWER_UNKNOWN, POWER_ON, POWER_OFF };

/* As child_begin. `order` is a constant. */
struct child *fence_program_ask(uv_loop_t *loop, const struct child_config *config,
                                const struct allowed_program *program, const char *order, uint32_t deadline_ms,
                                child_cb done, void *ctx);
/* What `status` has read. An exit code alone is no answer: 2 means "off", and also that the agent did not understand its arguments. */
enum power fence_program_reads(const struct child_result *result);

/* The machine that a `status` speaks of: its line "Machine: ID", else the option `plug` of fence_aws. */
machine_id fence_program_machine(const struct allowed_program *program, const struct child_result *result);
/* The machine that the file's first line names. Blocks: for the start of the process. */
machine_id fence_program_own_machine(const char *path);

/* Why an agent that has `named` a machine gets no order when the holder has `reported` this one (0: none), or NULL. The words follow the agent's name. */
const char *fence_program_astray(const struct allowed_program *program, machine_id named, machine_id reported);

/* The site names it, on either level. */
bool fence_program_of(const struct site_config *site, const char *program);
/* This host lists all that the site names; else `lack` says which it does not. */
bool fence_programs_listed(const struct site_config *site, const struct allowed *allowed, struct allowed_lack *lack);

#endif
