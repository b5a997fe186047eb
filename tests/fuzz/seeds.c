/* First inputs of the binary formats, made by the encoders themselves: `fuzz_seeds DIRECTORY [LOG]...` writes DIRECTORY/TARGET/NAME. Each LOG is an
 * input of fuzz_fsm, and gives one to fuzz_snapshot and fuzz_ctl. Every run of the fuzz programs makes them anew, since a kept input is refused once its format has changed. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "core/fsm.h"
#include "core/gates.h"
#include "core/leader.h"
#include "core/version.h"
#include "node/promise.h"
#include "raft/hello.h"
#include "raft/wire.h"
#include "tests/fuzz/live.h"
#include "tests/fuzz/states.h"

#define LOG_MAX_BYTES (64 * 1024)
#define STEPS_MAX 40

/* A state and the log that made it. */
struct making {
    struct state state;
    struct writer log;
    int64_t now_ms;
};

static const char *root;
static uint64_t accepted_kinds; /* in the kept logs */
static uint8_t log_bytes[LOG_MAX_BYTES], bytes[SNAPSHOT_MAX_BYTES];

static void save(const char *target, const char *name, const void *data, size_t size)
{
    char path[400];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s", root, target);
    ASSERT(mkdir(path, 0755) == 0 || errno == EEXIST);
    (void)snprintf(path, sizeof path, "%s/%s/%s", root, target, name);
    file = fopen(path, "we");
    ASSERT(file != NULL);
    ASSERT(fwrite(data, 1, size, file) == size);
    ASSERT(fclose(file) == 0);
}

static void save_snapshot(const struct state *s, const char *name)
{
    size_t length = 0;

    ASSERT(snapshot_encode(s, bytes, sizeof bytes, &length) == STATUS_OK);
    save("snapshot", name, bytes + 16, length - 16); /* the head is made by the program */
}

/* The log in log_bytes, and no lie. */
static void save_ctl(const char *log_name, unsigned line, size_t log_size)
{
    char name[80];

    memset(bytes, 0, CTL_HEAD_BYTES);
    bytes[0] = (uint8_t)line;
    memcpy(bytes + CTL_HEAD_BYTES, log_bytes, log_size);
    text_set(name, sizeof name, "%s-%u", log_name, line);
    save("ctl", name, bytes, CTL_HEAD_BYTES + log_size);
}

/* Applies, and writes the command down: alone, and behind those before it. */
static void apply(void *ctx, struct command *c)
{
    struct making *m = ctx;
    struct outcome outcome;
    size_t length = 0;
    char name[60];

    c->at_ms = m->now_ms;
    fsm_apply(&m->state, m->state.applied_index + 1, c, &outcome);
    ASSERT(command_encode(c, program_version, bytes, sizeof bytes, &length) == STATUS_OK);
    (void)snprintf(name, sizeof name, "%s-%llu", command_word(c->kind), (unsigned long long)m->state.applied_index);
    save("command", name, bytes, length);
    writer_u16(&m->log, (uint16_t)length);
    writer_bytes(&m->log, bytes, length);
    ASSERT(writer_ok(&m->log));
}

/* What the nodes would answer: every step that is assigned is done. */
static void finish_steps(struct making *m)
{
    static struct command c;

    for (uint8_t i = 0; i < m->state.services[0].operation.run_count; i++) {
        const struct step_run *run = &m->state.services[0].operation.runs[i];

        if (run->state != RUN_ASSIGNED)
            continue;
        command_clear(&c, COMMAND_STEP_RESULT);
        text_set(c.who, sizeof c.who, "node b1");
        c.step_result.operation = m->state.services[0].operation.id;
        c.step_result.run = i;
        c.step_result.attempt = run->attempt;
        c.step_result.epoch = run->epoch;
        c.step_result.node = run->node;
        c.step_result.result.ok = true;
        text_set(c.step_result.result.detail, DETAIL_MAX_BYTES, "done");
        c.step_result.result.position = (struct position){ .known = true, .timeline = 1, .lsn = 0x3000060 };
        c.step_result.result.instance_count = m->state.services[0].lease.instance_count;
        memcpy(c.step_result.result.instances, m->state.services[0].lease.instances,
               sizeof c.step_result.result.instances);
        apply(m, &c);
    }
}

static void fail_site(struct making *m)
{
    static struct command c;

    for (node_id node = 1; node <= 3; node++) {
        command_clear(&c, COMMAND_OPINION);
        c.opinion.node = node;
        c.opinion.opinion = (struct opinion){ .word = OPINION_FAILED,
                                              .kinds_failed = 1u << KIND_DATABASE | 1u << KIND_PATH,
                                              .obstacle = OBSTACLE_SILENT };
        apply(m, &c);
    }
    command_clear(&c, COMMAND_LEASE_EXPIRED);
    c.lease_expired.epoch = m->state.services[0].lease.epoch;
    c.lease_expired.renewed_index = m->state.services[0].lease.renewed_index;
    apply(m, &c);
}

/* The leader drives from here on, over its own clock. */
static void drive(struct making *m)
{
    static struct command c;
    static struct leader leader;
    int64_t now_us = 0;
    unsigned slot;

    leader_init(&leader, 3, 250, 10);
    leader_begin(&leader, 1, false, now_us);
    for (int turn = 0; turn < 400 && m->log.used < LOG_MAX_BYTES / 4; turn++) {
        now_us += 10000;
        m->now_ms += 10;
        leader_heard(&leader, &m->state, 2, false);
        leader_heard(&leader, &m->state, 3, false);
        leader_tick(&leader, &m->state, now_us);
        for (int i = 0; i < STEPS_MAX && leader_next(&leader, &m->state, m->now_ms, &c, &slot); i++) {
            apply(m, &c);
            leader_proposed_done(&leader, slot);
            leader_applied(&leader, &m->state);
        }
        finish_steps(m);
        leader_applied(&leader, &m->state);
    }
}

static void by_hand(struct making *m)
{
    static struct command c;
    static const enum command_kind kinds[] = { COMMAND_OPERATION_APPROVE, COMMAND_OPERATOR_CERTIFICATE,
                                               COMMAND_OPERATION_ABORT };

    command_clear(&c, COMMAND_OPERATION_START);
    c.operation_start = (struct command_operation_start){
        .kind = OPERATION_PROMOTE, .from = 0, .to = 1, .epoch = m->state.services[0].lease.epoch, .reason = "a test"
    };
    c.operation_start.overrides = 1u << GATE_GAP;
    apply(m, &c);
    command_clear(&c, COMMAND_STEP_SKIP);
    c.step_skip.operation = m->state.services[0].operation.id;
    (void)text_copy(c.step_skip.step, sizeof c.step_skip.step, "health");
    apply(m, &c);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        command_clear(&c, kinds[i]);
        c.operation_approve.operation = m->state.services[0].operation.id;
        apply(m, &c);
    }
    command_clear(&c, COMMAND_SIGHTING);
    c.sighting.epoch = m->state.services[0].lease.epoch;
    c.sighting.node = 2;
    c.sighting.looked_index = m->state.applied_index;
    apply(m, &c);
    command_clear(&c, COMMAND_GATES_NOTED);
    c.gates_noted.target = 1;
    c.gates_noted.gates = 3;
    apply(m, &c);
    command_clear(&c, COMMAND_EXECUTOR_SET);
    c.executor_set.site = 1;
    c.executor_set.node = 2;
    apply(m, &c);
}

static void logs(bool failover)
{
    struct making *m = calloc(1, sizeof *m);

    ASSERT(m != NULL);
    m->now_ms = 1000000;
    state_init(&m->state);
    writer_init(&m->log, log_bytes, sizeof log_bytes);
    live_begin(&m->state, apply, m);
    save("fsm", "begin", log_bytes, m->log.used);
    save_snapshot(&m->state, "begin");
    for (unsigned line = 0; line < CTL_LINES; line++)
        save_ctl("begin", line, m->log.used);
    if (failover) {
        fail_site(m);
        save("fsm", "failed", log_bytes, m->log.used);
        drive(m);
    } else {
        by_hand(m);
    }
    save("fsm", failover ? "failover" : "by_hand", log_bytes, m->log.used);
    save_snapshot(&m->state, failover ? "failover" : "by_hand");
    free(m);
}

static void from_kept_log(const char *path, unsigned number)
{
    static struct state state;
    FILE *file = fopen(path, "re");
    size_t size;

    ASSERT(file != NULL);
    size = fread(log_bytes, 1, sizeof log_bytes, file);
    ASSERT(fclose(file) == 0);
    accepted_kinds |= states_replay(&state, log_bytes, size);
    save_snapshot(&state, basename(path));
    save_ctl(basename(path), number % CTL_LINES, size);
}

/* After a change of a command's format the fuzzers would run on without a word, and reach little. */
static bool kept_logs_are_current(void)
{
    bool current = true;

    for (enum command_kind kind = 0; kind < COMMAND_KIND_COUNT; kind++)
        if ((accepted_kinds >> kind & 1) == 0 && kind != COMMAND_CLUSTER_VERSION) { /* there is only one version yet */
            (void)fprintf(stderr,
                          "no kept log has a command %s that is accepted: fuzz_fsm.c says how to make new logs\n",
                          command_word(kind));
            current = false;
        }
    return current;
}

static void outcomes(void)
{
    struct outcome o = { .status = STATUS_REFUSED, .reason = "a lease is live", .value = 7 };
    size_t length = 0;

    ASSERT(outcome_encode(&o, bytes, sizeof bytes, &length) == STATUS_OK);
    save("outcome", "refused", bytes, length);
}

static void promises(void)
{
    struct promise_ask ask = { .token = 77,
                               .config_version = 3,
                               .renew = {
                                   0, 1, 1, 2000, { true, 0xa1, 25, { 7, 1, false, 9 }, { 3, true, 9 }, 5, 6 } } };
    struct promise_answer answer = { 0, 77, 1, PROMISE_GIVEN };
    size_t length = 0;

    ASSERT(promise_ask_encode(&ask, bytes, sizeof bytes, &length) == STATUS_OK);
    save("promise", "question", bytes, length);
    ASSERT(promise_answer_encode(&answer, bytes, sizeof bytes, &length) == STATUS_OK);
    save("promise", "answer", bytes, length);
}

static void hellos(void)
{
    struct hello h = { .kind = HELLO_MESSAGES,
                       .cluster = 42,
                       .from = 1,
                       .to = 2,
                       .from_address = "127.10.1.1:7400",
                       .to_address = "127.10.2.1:7400" };
    uint8_t out[HELLO_BYTES];

    hello_encode(&h, out);
    save("hello", "accepted", out, sizeof out);
    hello_answer_encode(HELLO_ACCEPTED, out);
    save("hello", "answer", out, HELLO_ANSWER_BYTES);
}

static void raft_messages(void)
{
    static char text[32];
    struct raft_entry entries[] = { { .term = 3, .type = RAFT_COMMAND, .buf = { text, 16 } },
                                    { .term = 3, .type = RAFT_CHANGE, .buf = { text, 8 } } };
    struct raft_server server = { 7, (char[]){ "a:1" }, RAFT_VOTER };

    for (uint8_t type = RAFT_APPEND_ENTRIES; type <= RAFT_TIMEOUT_NOW; type++) {
        struct raft_message m;
        uint8_t out[256] = { type };
        size_t length = 0;

        memset(&m, 0, sizeof m);
        m.type = (enum raft_message_type)type;
        if (type == RAFT_APPEND_ENTRIES)
            m.append_entries = (struct raft_append_entries){ .entries = entries, .n_entries = 2 };
        if (type == RAFT_INSTALL_SNAPSHOT)
            m.install_snapshot = (struct raft_install_snapshot){ .conf = { &server, 1 }, .data = { text, 32 } };
        uint8_t *encoded = wire_encode(&m, &length);
        ASSERT(encoded != NULL && length < sizeof out);
        memcpy(out + 1, encoded, length);
        free(encoded);
        save("wire", (char[]){ (char)('0' + type), '\0' }, out, 1 + length);
    }
}

int main(int argc, char **argv)
{
    if (argc < 2)
        return 2;
    root = argv[1];
    ASSERT(mkdir(root, 0755) == 0 || errno == EEXIST);
    logs(false);
    logs(true);
    for (int i = 2; i < argc; i++)
        from_kept_log(argv[i], (unsigned)i);
    outcomes();
    promises();
    hellos();
    raft_messages();
    return kept_logs_are_current() ? 0 : 1;
}
