/* The part of test_exec_steps that runs fence agents, and the steps around a fence. */
#include <signal.h>

#include "action/fence_program.h"
#include "core/switchover.h"
#include "postgres/session.h"
#include "tests/integration/exec_rig.h"
#include "tests/test.h"

static void switches_off(const char *program)
{
    text(state_now.services[0].config.sites[SITE_A].switch_off_program, NAME_MAX_BYTES, program);
}

static const struct allowed_program listed[] = {
    /* one with arguments is given -o off, then -o status */
    { .name = "good", .word_count = 3, .run = { "/bin/sh", "-c", "[ $1 = off ] || { echo Status: OFF; exit 2; }" } },
    { .name = "dummy",
      .word_count = 1,
      .run = { "/usr/sbin/fence_dummy" },
      .option_count = 2,
      .options = { "status_file=/none", "plug=I-0123456789ABCDEF0" } },
    { .name = "naming",
      .word_count = 3,
      .run = { "/bin/sh", "-c", "[ $1 = off ] || { echo Status: OFF Machine: I-0123456789ABCDEF0; exit 2; }" } },
    { .name = "wrapper", .word_count = 1, .run = { "/bin/echo" }, .option_count = 1, .options = { "ip=x" } },
    { .name = "mute", .word_count = 3, .run = { "/bin/sh", "-c", "sleep 600" } },
    { .name = "stays-on", .show_output = true, .word_count = 3, .run = { "/bin/sh", "-c", "echo Status: ON" } },
    { .name = "wrong-use",
      .show_output = true,
      .word_count = 3,
      .run = { "/bin/sh", "-c", "[ $1 = off ] || { echo usage >&2; exit 2; }" } },
    { .name = "no-answer",
      .show_output = true,
      .word_count = 3,
      .run = { "/bin/sh", "-c", "echo Connection timed out >&2; exit 1" } },
    { .name = "misspelt", /* says what a ClusterLabs agent says of an option that it does not know */
      .word_count = 3,
      .run = { "/bin/sh", "-c", "echo \"Ignoring unknown option '$(tail -1)'\" >&2; exit 1" },
      .option_count = 1,
      .options = { "tokn=hunter2" } },
    { .name = "hasty",
      .show_output = true,
      .word_count = 3,
      .run = { "/bin/sh", "-c", "setsid sleep 600 & echo $!; exit 1" } },
    { .name = "hanging", .word_count = 2, .run = { "/usr/bin/tail", "-f" } },
};

void a_machine_is_off_when_its_fence_agent_reads_that_back(void **state)
{
    struct site_config *site = &state_now.services[0].config.sites[SITE_A];

    (void)state;
    memcpy(allowed_here.programs, listed, sizeof listed);
    allowed_here.program_count = sizeof listed / sizeof listed[0];
    switches_off("good");
    assert_detail(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A), "the machine of site-a is off, says good, after ");
    leaderless_asks = 1;
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "no leader is known");
    stalled_us = 61 * INT64_C(1000000);
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "this node has stalled");
    stalled_us = 0;
    switches_off("dummy");
    assert_detail(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A), "the machine of site-a is off, says dummy, after ");
    switches_off("stays-on");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "stays-on status ended with 0: Status: ON");
    switches_off("wrong-use");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "wrong-use status ended with 2: usage");
    switches_off("no-answer");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "no-answer status ended with 1: Connection timed out");
    switches_off("misspelt");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "Ignoring unknown option 'tokn=*******'");
    switches_off("hasty");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "hasty status ended with 1: ");
    assert_int_equal(kill(atoi(strrchr(last.result.detail, ' ')), 0),
                     -1); /* its helper could have given an order late */
    switches_off("hanging");
    must_fail(node_b_hasty, STEP_SWITCH_OFF, SITE_A, "hanging status");
    switches_off("wrapper");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "wrapper status ended with 0: -o status");
    switches_off("naming");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A,
              "naming names a machine, and the primary's node has no machine_id, or has not reported it yet");
    switches_off("other");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "this host lists no program other");
    site->switch_off_else_count = 2;
    for (int wrong = 0; wrong < 2; wrong++) {
        if (last.attempt % 2 == 0) /* the first level's turn */
            must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "this host lists no program other");
        text(site->switch_off_else[0], NAME_MAX_BYTES, wrong ? "stays-on" : "good");
        text(site->switch_off_else[1], NAME_MAX_BYTES, "dummy");
        if (wrong)
            must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "stays-on status");
        else
            assert_detail(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A), "is off, say good and dummy");
    }
    text(site->switch_off_else[0], NAME_MAX_BYTES, "dummy");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "this host lists no program other");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "dummy is the same command as dummy, so it may switch another device");
}

void only_the_holders_own_machine_is_a_proof(void **state)
{
    struct site_config *site = &state_now.services[0].config.sites[SITE_A];
    struct lease *lease = &state_now.services[0].lease, before = *lease;

    (void)state;
    lease->epoch = state_now.services[0].operation.old_epoch;
    lease->enforcement.machine =
        fence_program_machine(&(struct child_result){ .output = "Machine: i-0123456789abcdef0" });
    text(site->switch_off_else[0], NAME_MAX_BYTES, "mute");
    text(site->switch_off_else[1], NAME_MAX_BYTES, "naming");
    switches_off("dummy");
    assert_int_equal(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A)->machine, 0); /* it ignores its plug */
    assert_int_equal(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A)->machine, lease->enforcement.machine);
    disproved_agents = "dummy naming";
    text(site->switch_off_else[0], NAME_MAX_BYTES, "good");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "dummy said OFF while the primary ran");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "naming said OFF while the primary ran");
    text(site->switch_off_else[1], NAME_MAX_BYTES, "dummy"); /* an outlet may be off while the machine runs */
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "dummy said OFF while the primary ran");
    assert_int_equal(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A)->machine, 0);
    disproved_agents = "dummy good";
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "dummy said OFF while the primary ran");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "good and dummy said OFF while the primary ran");
    disproved_agents = "";
    untried_agents = "naming";
    text(site->switch_off_else[0], NAME_MAX_BYTES, "mute");
    text(site->switch_off_else[1], NAME_MAX_BYTES, "naming");
    switches_off("naming");
    for (int level = 0; level < 2; level++)
        assert_int_equal(must_succeed(node_b, STEP_SWITCH_OFF, SITE_A)->machine, 0);
    untried_agents = "";
    lease->enforcement.machine++;
    switches_off("naming");
    must_fail(node_b, STEP_SWITCH_OFF, SITE_A, "naming points at another machine");
    text(site->watchdog_program, NAME_MAX_BYTES, "stays-on");
    assert_detail(must_succeed(node_a, STEP_WATCHDOG, SITE_A), "stays-on will reset the machine of site-a");
    leaderless_asks = UINT_MAX;
    must_fail(node_a, STEP_WATCHDOG, SITE_A, "no leader is known");
    leaderless_asks = 2;
    (void)must_succeed(node_a, STEP_WATCHDOG, SITE_A);
    *lease = before;
}

/* Begins the step at site-b after a fence that has found the old primary's WAL to end at `lsn`. */
static void begin_after_fence(struct rig_node *n, enum step step, uint64_t lsn)
{
    struct operation *op = operation();

    op->run_count = 2;
    op->runs[0] = (struct step_run){ .step = STEP_FENCE, .state = RUN_DONE, .position = { .known = true, .lsn = lsn } };
    op->runs[1] = (struct step_run){
        .step = step, .site = SITE_B, .state = RUN_ASSIGNED, .attempt = 1, .node = NODE_B, .epoch = OLD_EPOCH
    };
    submitted = false;
    follow(n);
}

static const struct step_result *result_of(struct rig_node *n)
{
    while (!submitted || n->runner.count > 0)
        turn(n);
    return &last.result;
}

/* After the first reading the time is over: that of the step's session, or at once that of the attempt, as after a stall. */
static void receive_says_what_is_missing(uint64_t received_lsn, bool stalled)
{
    const struct step_result *r;
    struct session *s;

    begin_after_fence(node_b, STEP_RECEIVE, 1000 * received_lsn);
    for (s = node_b->runner.attempts->awaited; !s->result.position.known;)
        turn(node_b);
    *(stalled ? &node_b->runner.attempts->deadline_ms : &s->timeout_ms) = 0;
    r = result_of(node_b);
    assert_false(r->ok || r->position.known);
    assert_detail(r, " bytes are missing");
    assert_in_range(strtoull(stalled ? strrchr(r->detail, ':') + 1 : r->detail, NULL, 10), 998 * received_lsn,
                    999 * received_lsn);
}

static void prepare_before_a_trial_that_hangs(struct rig_node *node)
{
    static const char *const hangs[] = { "sleep", "3600", NULL };

    trial_argv = hangs;
    operation()->run_count = 1;
    operation()->runs[0] = (struct step_run){
        .step = STEP_PREPARE, .site = SITE_A, .state = RUN_ASSIGNED, .attempt = 1, .node = NODE_A, .epoch = OLD_EPOCH
    };
    submitted = false;
    follow(node);
}

static void prepare_ends_a_trial_that_hangs(struct rig_node *node)
{
    prepare_before_a_trial_that_hangs(node);
    while (strstr(node->runner.attempts->waits_for, "could follow") == NULL)
        turn(node);
    node->runner.attempts->deadline_ms = 0;
    assert_false(result_of(node)->ok);
    assert_detail(&last.result, "could follow the new primary");
    /* A cancel may come when the first check is already ending, and succeeds all the same. */
    prepare_before_a_trial_that_hangs(node);
    node->runner.attempts->cancelled = true;
    assert_detail(result_of(node), "was canceled");
    trial_argv = NULL;
}

static void prepare_needs_the_target_in_rejoin(void)
{
    char *host = state_now.services[0].config.sites[SITE_B].host;
    struct local_server following = local_a;
    struct rig_node *node;

    strcpy(following.rejoin, "host=b.example user=replicator");
    node = make_node(NODE_A, &following, 0);
    text(host, HOST_MAX_BYTES, "10.2.0.5");
    must_fail(node, STEP_PREPARE, SITE_A, "add 10.2.0.5 to the hosts of rejoin:");
    text(host, HOST_MAX_BYTES, "b.example");
    (void)must_succeed(node, STEP_PREPARE, SITE_A);
    prepare_ends_a_trial_that_hangs(node);
    host[0] = '\0';
    close_node(node);
}

void the_target_receives_what_the_old_primary_wrote(void **state)
{
    struct rig_node *patient_for_4_s = make_node(NODE_B, &local_b, 4000);
    uint64_t lsn = strtoull(pg_server_sql(&primary, "SELECT pg_current_wal_flush_lsn() - '0/0'"), NULL, 10);
    const struct step_result *r;

    (void)state;
    /* No probe will ever find this target ready. Saying so is the gate's job. */
    assert_false(switchover_target_ready(&state_now, 0));
    assert_detail(must_succeed(patient_for_4_s, STEP_CATCH_UP, SITE_B), "keeps up");
    state_now.services[0].config.replication = REPLICATION_SYNC;
    must_fail(node_a, STEP_PREPARE, SITE_A, "would take no writes");
    prepare_needs_the_target_in_rejoin();
    state_now.services[0].config.replication = REPLICATION_ASYNC;
    state_now.services[0].drill =
        (struct drill){ .scheduled = true, .phase = DRILL_LEAVES, .operation = operation()->id };
    must_fail(node_a, STEP_PREPARE, SITE_A, "after a scheduled move: add rejoin:");
    prepare_needs_the_target_in_rejoin();
    state_now.services[0].drill = (struct drill){ 0 };
    assert_detail(must_succeed(node_a, STEP_PREPARE, SITE_A), "the last checkpoint took");
    begin_after_fence(node_b, STEP_RECEIVE, lsn);
    r = result_of(node_b);
    assert_true(r->ok && r->position.known && r->position.lsn >= lsn && r->position.gap_known);
    receive_says_what_is_missing(lsn, false);
    receive_says_what_is_missing(lsn, true);
    begin_after_fence(patient_for_4_s, STEP_SEVER, 1000 * lsn); /* a failover gives up waiting, and reports the gap */
    r = result_of(patient_for_4_s);
    assert_true(r->ok && r->position.gap_bytes == 1000 * lsn - r->position.lsn);
    close_node(patient_for_4_s);
    (void)must_succeed(node_b, STEP_RECONNECT, SITE_B);
    pg_server_await(&standby, "SELECT status FROM pg_stat_wal_receiver", "streaming");
}

/* With synchronous_commit = off a commit is acknowledged before it is written. The WAL writer is stopped, so that it stays so. */
void a_switchover_waits_for_commits_that_were_not_written_yet(void **state)
{
    pid_t writer = (pid_t)strtol(
        pg_server_sql(&primary, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'"), NULL, 10);
    uint64_t committed;
    struct position fenced;

    (void)state;
    pg_server_await(&primary, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'walwriter'",
                    "WalWriterMain");
    assert_true(writer > 0 && kill(writer, SIGSTOP) == 0);
    assert_true(write_is_acknowledged(&primary, "SET synchronous_commit = off; INSERT INTO t VALUES (1)"));
    committed = strtoull(pg_server_sql(&primary, "SELECT pg_current_wal_insert_lsn() - '0/0'"), NULL, 10);
    operation()->kind = OPERATION_SWITCHOVER;
    fenced = must_succeed(node_a, STEP_FENCE, SITE_A)->position;
    operation()->kind = OPERATION_FAILOVER;
    assert_int_equal(kill(writer, SIGCONT), 0);
    assert_true(fenced.known);
    assert_in_range(fenced.lsn, committed, UINT64_MAX);
}

/* Only a server that runs can go on as the primary as soon as the move is given up. */
void a_switchover_whose_checkpoint_hangs_leaves_the_server_running(void **state)
{
    static const char checkpointer[] = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'";
    pid_t pid = (pid_t)strtol(pg_server_sql(&primary, checkpointer), NULL, 10);
    struct local_server following = local_a;
    struct rig_node *node;

    (void)state;
    strcpy(following.rejoin, "host=b.example user=replicator");
    node = make_node(NODE_A, &following, 4000);
    pg_server_await(&primary, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'checkpointer'",
                    "CheckpointerMain");
    assert_true(pid > 0 && kill(pid, SIGSTOP) == 0);
    operation()->kind = OPERATION_SWITCHOVER;
    must_fail(node, STEP_FENCE, SITE_A, "and so would the shutdown");
    operation()->kind = OPERATION_FAILOVER;
    assert_int_equal(kill(pid, SIGCONT), 0);
    close_node(node);
    assert_int_equal(strtol(pg_server_sql(&primary, checkpointer), NULL, 10), pid);
}

/* Both would succeed at the standby, which is not the server of that node. */
void nothing_is_done_at_another_server_than_the_one_in_data_dir(void **state)
{
    struct local_server mixed = local_a;
    struct rig_node *node;

    (void)state;
    text(mixed.conninfo, sizeof mixed.conninfo, local_b.conninfo);
    node = make_node(NODE_A, &mixed, 0);
    must_fail(node, STEP_SEVER, SITE_A, "leads to another server than the one in its data_dir");
    must_fail(node, STEP_PREPARE, SITE_A, "leads to another server than the one in its data_dir");
    close_node(node);
    assert_string_equal(pg_server_sql(&standby, "SELECT status FROM pg_stat_wal_receiver"), "streaming");
}
