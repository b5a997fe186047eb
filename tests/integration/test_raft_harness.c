#include "test_raft_harness.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "raft/receipt.h"
#include "tests/test.h"
#include "tls_fixture.h"

struct cluster cluster;

int64_t cluster_now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

bool cluster_own_network(void)
{
    return geteuid() == 0 && unshare(CLONE_NEWNET) == 0 && system("ip link set lo up") == 0;
}

void cluster_certificate(unsigned id, const char *name, const char *authority)
{
    char uri[32];
    snprintf(uri, sizeof uri, "coord:node:%u", id);
    tls_fixture_issue(name, authority, uri, 0, 0);
}

void cluster_make(void)
{
    static char names[CLUSTER_NODES + 1][8];
    unsigned place = (unsigned)getpid();
    memset(&cluster, 0, sizeof cluster);
    (void)signal(SIGPIPE, SIG_IGN); /* a node may end before it is told something */
    strcpy(cluster.dir, "/tmp/test-raft-XXXXXX");
    assert_non_null(mkdtemp(cluster.dir));
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    for (unsigned id = 1; id <= CLUSTER_NODES; id++) {
        struct cluster_node *n = &cluster.nodes[id];
        snprintf(n->dir, sizeof n->dir, "%s/n%u", cluster.dir, id);
        snprintf(n->address, sizeof n->address, "127.%u.%u.%u:7400", 128 + (place >> 8) % 100, place % 250, id);
        snprintf(names[id], sizeof names[id], "node%u", id);
        n->certificate = names[id];
        cluster_certificate(id, names[id], "ca");
    }
}

static void pause_ms(long ms)
{
    nanosleep(&(struct timespec){ .tv_nsec = ms * 1000000 }, NULL);
}

/* argv[0] is filled in. Returns the pid; stderr goes to the node's own file. */
static pid_t peer_spawn(unsigned id, char **argv, int *in, int *out)
{
    int to[2], from[2];
    char log[300];
    snprintf(log, sizeof log, "%s/stderr%u", cluster.dir, id);
    assert_int_equal(pipe2(to, O_CLOEXEC), 0);
    assert_int_equal(pipe2(from, O_CLOEXEC), 0);
    argv[0] = (char *)(uintptr_t)RAFT_PEER_PATH;
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        int err = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
        dup2(to[0], 0);
        dup2(from[1], 1);
        dup2(err, 2);
        execv(argv[0], argv);
        _exit(127);
    }
    close(to[0]);
    close(from[1]);
    *in = to[1];
    *out = from[0];
    return pid;
}

static int wait_for(pid_t pid)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0)
        assert_int_equal(errno, EINTR);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void cluster_bootstrap_node(unsigned id)
{
    char number[8];
    int in, out;
    snprintf(number, sizeof number, "%u", id);
    char verb[] = "bootstrap";
    char *argv[] = { NULL,
                     verb,
                     cluster.nodes[id].dir,
                     number,
                     cluster.nodes[1].address,
                     cluster.nodes[2].address,
                     cluster.nodes[3].address,
                     NULL };
    pid_t pid = peer_spawn(id, argv, &in, &out);
    assert_int_equal(wait_for(pid), 0);
    close(in);
    close(out);
}

void cluster_bootstrap(void)
{
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        cluster_bootstrap_node(id);
}

static void show_stderr(unsigned id)
{
    char command[400];
    snprintf(command, sizeof command, "tail -n 60 %s/stderr%u >&2", cluster.dir, id);
    if (system(command) != 0)
        print_message("no stderr of node %u\n", id);
    int status = 0;
    if (cluster.nodes[id].pid > 0 && waitpid(cluster.nodes[id].pid, &status, WNOHANG) > 0) {
        print_message("node %u has ended: %x\n", id, (unsigned)status);
        cluster.nodes[id].pid = 0;
    }
}

static void node_forget(struct cluster_node *n)
{
    close(n->in);
    close(n->out);
    n->pid = 0;
    n->used = 0;
}

void cluster_remove(void)
{
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        if (cluster.nodes[id].pid != 0) {
            kill(cluster.nodes[id].pid, SIGKILL);
            wait_for(cluster.nodes[id].pid);
            node_forget(&cluster.nodes[id]);
        }
    shell("rm -rf %s", cluster.dir);
    tls_fixture_close();
}

int cluster_setup(void **state)
{
    (void)state;
    cluster_make();
    cluster_bootstrap();
    return 0;
}

int cluster_teardown(void **state)
{
    (void)state;
    cluster_remove();
    return 0;
}

static void start(unsigned id)
{
    struct cluster_node *n = &cluster.nodes[id];
    char verb[] = "run";
    char none[] = "0";
    char *argv[9] = { NULL, verb, n->dir, cluster.threshold != NULL ? (char *)(uintptr_t)cluster.threshold : none,
                      cluster.trailing != NULL ? (char *)(uintptr_t)cluster.trailing : none };
    if (n->certificate != NULL) {
        argv[5] = (char *)(uintptr_t)tls_fixture_path(n->certificate, "crt");
        argv[6] = (char *)(uintptr_t)tls_fixture_path(n->certificate, "key");
        argv[7] = (char *)(uintptr_t)tls_fixture_path("ca", "crt");
    }
    assert_int_equal(n->pid, 0);
    n->pid = peer_spawn(id, argv, &n->in, &n->out);
    n->used = 0;
}

void cluster_start(unsigned id)
{
    char rest[64];
    start(id);
    cluster_hear(id, "running ", rest, sizeof rest);
    assert_int_equal((unsigned)atoi(rest), id);
}

void cluster_start_all(void)
{
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        start(id);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        cluster_hear(id, "running ", NULL, 0);
}

void cluster_kill(unsigned id)
{
    struct cluster_node *n = &cluster.nodes[id];
    int status = 0;
    assert_true(n->pid > 0);
    if (waitpid(n->pid, &status, WNOHANG) != 0) {
        n->pid = 0;
        fail_msg("node %u had ended by itself, status %x; see its stderr", id, (unsigned)status);
    }
    kill(n->pid, SIGKILL);
    assert_int_equal(wait_for(n->pid), 128 + SIGKILL);
    node_forget(n);
}

int cluster_ended(unsigned id)
{
    struct cluster_node *n = &cluster.nodes[id];
    int status = 0;
    for (int64_t end = cluster_now_ms() + WAIT_MS; cluster_now_ms() < end; pause_ms(50)) {
        if (waitpid(n->pid, &status, WNOHANG) == 0)
            continue;
        node_forget(n);
        return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    fail_msg("node %u goes on", id);
    return -1;
}

int cluster_quit(unsigned id)
{
    struct cluster_node *n = &cluster.nodes[id];
    cluster_tell(id, "quit");
    int status = wait_for(n->pid);
    node_forget(n);
    if (status != 0)
        show_stderr(id);
    return status;
}

int cluster_start_refused(unsigned id, char *text, size_t capacity)
{
    char log[300];
    snprintf(log, sizeof log, "%s/stderr%u", cluster.dir, id);
    unlink(log);
    start(id);
    if (cluster_hear_within(id, "running ", NULL, 0, 1500))
        fail_msg("node %u started although it must not", id);
    int status = wait_for(cluster.nodes[id].pid);
    node_forget(&cluster.nodes[id]);
    int fd = open(log, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    ssize_t got = read(fd, text, capacity - 1);
    text[got > 0 ? got : 0] = '\0';
    close(fd);
    return status;
}

void cluster_tell(unsigned id, const char *format, ...)
{
    char line[200];
    va_list args;
    va_start(args, format);
    int length = vsnprintf(line, sizeof line - 1, format, args);
    va_end(args);
    line[length++] = '\n';
    if (write(cluster.nodes[id].in, line, (size_t)length) != length)
        fail_msg("node %u does not take '%.*s'", id, length - 1, line);
}

/* The first line that begins with `begin`; the others stay, for whoever waits for them. */
static bool take_line(struct cluster_node *n, const char *begin, char *rest, size_t capacity)
{
    char *line = n->line;
    for (char *end; (end = memchr(line, '\n', n->used - (size_t)(line - n->line))) != NULL; line = end + 1) {
        size_t length = (size_t)(end - line), skip = strlen(begin);
        if (length < skip || memcmp(line, begin, skip) != 0)
            continue;
        if (rest != NULL)
            snprintf(rest, capacity, "%.*s", (int)(length - skip), line + skip);
        n->used -= length + 1;
        memmove(line, end + 1, n->used - (size_t)(line - n->line));
        return true;
    }
    return false;
}

bool cluster_hear_within(unsigned id, const char *begin, char *rest, size_t capacity, int ms)
{
    struct cluster_node *n = &cluster.nodes[id];
    int64_t deadline = cluster_now_ms() + ms;
    for (;;) {
        if (take_line(n, begin, rest, capacity))
            return true;
        int64_t left = deadline - cluster_now_ms();
        struct pollfd p = { .fd = n->out, .events = POLLIN };
        if (left <= 0 || poll(&p, 1, (int)left) <= 0)
            return false;
        assert_true(n->used < sizeof n->line);
        ssize_t got = read(n->out, n->line + n->used, sizeof n->line - n->used);
        if (got <= 0)
            return false;
        n->used += (size_t)got;
    }
}

void cluster_hear(unsigned id, const char *begin, char *rest, size_t capacity)
{
    if (cluster_hear_within(id, begin, rest, capacity, WAIT_MS))
        return;
    show_stderr(id);
    fail_msg("node %u never said '%s'", id, begin);
}

static unsigned leader_seen_by(unsigned id)
{
    char rest[100], role[20];
    unsigned long long term = 0;
    unsigned leader = 0;
    cluster_tell(id, "leader");
    cluster_hear(id, "leader ", rest, sizeof rest);
    assert_int_equal(sscanf(rest, "%19s %llu %u", role, &term, &leader), 3);
    if (leader == id && strcmp(role, "leader") != 0)
        fail_msg("node %u calls itself leader as %s", id, role);
    return leader;
}

unsigned cluster_leader(void)
{
    for (int64_t end = cluster_now_ms() + WAIT_MS; cluster_now_ms() < end; pause_ms(50)) {
        unsigned leader = 0;
        bool agreed = true;
        for (unsigned id = 1; id <= CLUSTER_NODES; id++) {
            if (cluster.nodes[id].pid == 0)
                continue;
            unsigned seen = leader_seen_by(id);
            agreed = agreed && seen != 0 && (leader == 0 || leader == seen);
            leader = seen;
        }
        if (agreed && leader != 0 && cluster.nodes[leader].pid != 0)
            return leader;
    }
    fail_msg("no leader");
    return 0;
}

uint64_t cluster_put(unsigned id, unsigned number)
{
    for (int64_t end = cluster_now_ms() + WAIT_MS; cluster_now_ms() < end; pause_ms(50)) {
        char begin[40], rest[100], status[20];
        unsigned long long index = 0, count = 0;
        snprintf(begin, sizeof begin, "put %u ", number);
        cluster_tell(id, "put %u", number);
        cluster_hear(id, begin, rest, sizeof rest);
        assert_int_equal(sscanf(rest, "%19s %llu %llu", status, &index, &count), 3);
        if (strcmp(status, "ok") == 0) {
            assert_true(index > 0 && count > 0);
            return count;
        }
    }
    fail_msg("number %u was never acknowledged", number);
    return 0;
}

void cluster_receipt(unsigned id)
{
    char path[300];
    struct receipt_content told = { 0 };
    snprintf(path, sizeof path, "%s/node/receipt", cluster.nodes[id].dir);
    for (int64_t end = cluster_now_ms() + WAIT_MS; cluster_now_ms() < end; pause_ms(50)) {
        char rest[40];
        unsigned long long last = 0;
        cluster_tell(id, "log");
        cluster_hear(id, "log ", rest, sizeof rest);
        assert_int_equal(sscanf(rest, "%llu", &last), 1);
        if (receipt_read(path, &told, NULL) == STATUS_OK && told.last_index == last)
            return;
    }
    fail_msg("the receipt of node %u stays at %llu", id, (unsigned long long)told.last_index);
}

static uint64_t applied(unsigned id, char *hash, size_t capacity)
{
    char rest[100], text[20];
    unsigned long long count = 0;
    cluster_tell(id, "count");
    cluster_hear(id, "count ", rest, sizeof rest);
    assert_int_equal(sscanf(rest, "%llu %19s", &count, text), 2);
    if (hash != NULL)
        snprintf(hash, capacity, "%s", text);
    return count;
}

bool cluster_applied_within(unsigned id, uint64_t count, int ms)
{
    int64_t end = cluster_now_ms() + ms;
    while (applied(id, NULL, 0) < count) {
        if (cluster_now_ms() > end)
            return false;
        pause_ms(50);
    }
    return true;
}

void cluster_expect_all(uint64_t count)
{
    char first[20] = "", hash[20], rest[40];
    for (unsigned id = 1; id <= CLUSTER_NODES; id++) {
        if (cluster.nodes[id].pid == 0)
            continue;
        if (!cluster_applied_within(id, count, WAIT_MS)) {
            shell("tail -n 8 %s/stderr* >&2", cluster.dir);
            fail_msg("node %u has only %llu of %llu", id, (unsigned long long)applied(id, NULL, 0),
                     (unsigned long long)count);
        }
        assert_int_equal(applied(id, hash, sizeof hash), count);
        if (first[0] == '\0')
            strcpy(first, hash);
        assert_string_equal(hash, first);
        cluster_tell(id, "missing 0 %llu", (unsigned long long)count);
        cluster_hear(id, "missing ", rest, sizeof rest);
        assert_string_equal(rest, "0");
    }
}
