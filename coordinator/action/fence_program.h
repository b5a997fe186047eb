/* Runs a fence agent that this host's file lists: a ClusterLabs agent, or a program with the same interface. The agent reads `action=off` or `action=status`
 * and its options on standard input. It also gets the arguments `-o off` or `-o status`, unless it is a `fence_*` with options. The reason: a ClusterLabs agent
 * that gets any argument, perhaps from a wrapper script, ignores its input and would reboot the machine. */
#ifndef COORD_ACTION_FENCE_PROGRAM_H
#define COORD_ACTION_FENCE_PROGRAM_H

#include "core/policy.h"
#include "io/allowed.h"
#include "io/child.h"

enum power { POWER_UNKNOWN, POWER_ON, POWER_OFF };

/* What an agent's OFF is worth, by its earlier answers to this process. */
enum credit {
    CREDIT_NONE,    /* it has said OFF and not ON since, and the site has renewed its lease after that */
    CREDIT_UNTRIED, /* it has never said ON, so it may say OFF whatever happens */
    CREDIT_FULL
};

/* As child_begin. `order` is a constant. */
struct child *fence_program_ask(uv_loop_t *loop, const struct child_config *config,
                                const struct allowed_program *program, const char *order, uint32_t deadline_ms,
                                child_cb done, void *ctx);
/* The power state in an answer to `status`. The exit code is not enough: 2 means "off", but also that the agent did not understand its arguments. */
enum power fence_program_reads(const struct child_result *result);
/* As child_last_words, without the values of the options. A ClusterLabs agent quotes an option that it does not know, which may be a misspelt secret. */
void fence_program_said(const struct allowed_program *program, const struct child_result *result, char *out,
                        size_t capacity_bytes);

/* The machine that an answer to `status` is about: its line "Machine: ID". 0: the agent names none.
 * A line without an id gives a value that fence_program_astray() refuses. */
machine_id fence_program_machine(const struct child_result *result);
/* The machine that the file's first line names. Blocks, so call it only when the process starts. */
machine_id fence_program_own_machine(const char *path);

/* Why the agent must not be told to switch off, or NULL if it may. `named` is the machine that the agent named, `reported` the one that the lease holder
 * reported (0: none). The text is meant to follow the agent's name. */
const char *fence_program_astray(machine_id named, machine_id reported);

/* True if the site names this program, on either level. */
bool fence_program_of(const struct site_config *site, const char *program);
/* True if this host lists all the agents that the site names; else `lack` says which one is missing. */
bool fence_programs_listed(const struct site_config *site, const struct allowed *allowed, struct allowed_lack *lack);
/* False if two agents that a node of site `own` runs for the service are one device, although they stand for two sites or two outlets; `lack` then says which. */
bool fence_programs_differ(const struct service_config *service, site_id own, const struct allowed *allowed,
                           struct allowed_lack *lack);
/* The name of the agent that makes fence_programs_differ() false together with `program`; NULL: there is none. */
const char *fence_program_twin(const struct service_config *service, site_id own, const struct allowed *allowed,
                               const struct allowed_program *program);

#endif
