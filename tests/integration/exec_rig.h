/* A streaming pair with lease_guard, a Knot, and the nodes that run steps on them. The replicated state is the test's: it assigns, and takes what
 * is submitted. */
#ifndef COORD_TESTS_EXEC_RIG_H
#define COORD_TESTS_EXEC_RIG_H

#include "action/exec.h"
#include "node/runner.h"
#include "tests/integration/dns_servers.h"
#include "tests/integration/pg_fixture.h"

enum { SITE_A, SITE_B };
#define NODE_A 1u
#define NODE_B 2u
#define OLD_EPOCH 4u
#define NEW_EPOCH 5u

extern struct pg_server primary, standby;
extern struct dns_server knot;
struct rig_node { /* what a coordd has for steps */
    struct runner runner;
    struct exec *exec;
};
extern struct rig_node *node_a, *node_b, *node_b_hasty; /* the last has little patience */
extern struct state state_now;
extern struct local_server local_a, local_b;
extern struct allowed allowed_here; /* on both hosts */
extern char guard_b[200], key_reference[220];
extern uint64_t primary_lsn;            /* what the prober of both nodes saw last */
extern struct command_step_result last; /* what was submitted */
extern bool submitted;
extern const char *const *trial_argv; /* stands in for the trial of a rejoin; NULL: none is made */
extern unsigned stale_asks;           /* so many times the checks of the node have not been repeated yet */
extern int64_t stalled_us;            /* each attempt seems to have begun so long ago */
extern const char *disproved_agents, *untried_agents; /* the names of those without full credit */
extern unsigned leaderless_asks;                      /* so many times a node that asks knows no leader */

/* For cmocka_run_group_tests. */
int exec_rig_open(void **state);
int exec_rig_close(void **state);

void describe_server(struct local_server *out, const struct pg_server *server, const char *guard_socket);
struct rig_node *make_node(node_id self, const struct local_server *local, uint32_t deadline_ms);
void close_node(struct rig_node *n);
void follow(struct rig_node *n); /* the state has changed */
void turn(struct rig_node *n);   /* of the loop, a millisecond later */
struct operation *operation(void);
/* The point of no return, in the state. */
void promote_in_state(void);

/* Makes it the only step of the configuration's own. */
void takeover(const char *action, const char *with);
/* Assigns a new run of the step and brings its result. */
const struct step_result *must_succeed(struct rig_node *n, enum step step, site_id site);
void must_fail(struct rig_node *n, enum step step, site_id site, const char *part);
void assert_detail(const struct step_result *r, const char *part);

/* What the holder's renewal does; the server's instance. */
instance_id open_guard(const char *path, epoch_t epoch);
void bypass_guard(const char *path, bool on, epoch_t epoch);
bool write_is_acknowledged(const struct pg_server *s, const char *sql);
void text(char *out, size_t capacity_bytes, const char *value);

/* exec_fences.c */
void the_target_receives_what_the_old_primary_wrote(void **state);
void a_switchover_waits_for_commits_that_were_not_written_yet(void **state);
void a_switchover_whose_checkpoint_hangs_leaves_the_server_running(void **state);
void a_machine_is_off_when_its_fence_agent_reads_that_back(void **state);
void nothing_is_done_at_another_server_than_the_one_in_data_dir(void **state);
void only_the_holders_own_machine_is_a_proof(void **state);

/* exec_checks.c */
void the_check_of_rfc2136_only_reads_and_finds_a_wrong_key(void **state);
void the_check_of_http_finds_a_health_page_without_an_address(void **state);
void the_check_of_sql_finds_a_login_that_leads_to_the_primary(void **state);
void an_attempt_whose_failure_counts_gets_all_its_time(void **state);
void the_check_of_run_blames_the_program_only_if_it_was_looked_at(void **state);
void the_check_of_a_host_looks_anew(void **state);
void a_program_that_may_outlive_its_attempt_is_logged(void **state);

#endif
