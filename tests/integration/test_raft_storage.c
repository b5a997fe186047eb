/* What a node may start from, what it must refuse, and who may connect to it. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "raft/hello.h"
#include "raft/storage_files.h"
#include "raft/storage_recover.h"
#include "test_raft_dir.h"
#include "test_raft_harness.h"
#include "tests/test.h"

static char mounted[256];

static int teardown(void **state)
{
    (void)state;
    if (mounted[0] != '\0')
        umount2(mounted, MNT_DETACH);
    mounted[0] = '\0';
    cluster_remove();
    return 0;
}

AROUND_EACH_TEST(cluster_setup, teardown);

static size_t members(struct rnode_member *out)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        out[i] = (struct rnode_member){ .id = i + 1, .voter = true };
        text_copy(out[i].address, sizeof out[i].address, cluster.nodes[i + 1].address);
    }
    return CLUSTER_NODES;
}

static void expect_refused(unsigned id, const char *because)
{
    char text[4096];
    int status = cluster_start_refused(id, text, sizeof text);
    if (status != 1 && status != 42)
        fail_msg("ended with %d instead of a clean refusal: %s", status, text);
    assert_says(text, because);
}

/* ---- bootstrap ---- */

TEST(a_node_is_bootstrapped_once)
{
    struct rnode_member list[CLUSTER_NODES];
    struct error err;

    size_t count = members(list);
    assert_int_equal(storage_uv_bootstrap(cluster.nodes[1].dir, list, count, 1, &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "bootstrapped once"));
    shell("rm -rf %s/node/raft", cluster.nodes[1].dir); /* also when its log was lost */
    assert_int_equal(storage_uv_bootstrap(cluster.nodes[1].dir, list, count, 1, &err), STATUS_REFUSED);
    expect_refused(1, "node/raft");
}

TEST(a_bootstrap_that_was_interrupted_is_done_again_from_the_beginning)
{
    struct rnode_member list[CLUSTER_NODES];
    struct storage_uv storage;
    struct error err;
    char dir[300];

    size_t count = members(list);
    snprintf(dir, sizeof dir, "%s/again", cluster.dir);
    shell("mkdir -p %s/node.new/raft && echo noise > %s/node.new/raft/metadata1 && echo noise > %s/node.new/identity",
          dir, dir, dir);
    assert_int_equal(storage_uv_open(&storage, dir, &err), STATUS_NOT_FOUND);
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 2, &err), STATUS_OK);
    assert_int_equal(storage_uv_open(&storage, dir, &err), STATUS_OK);
    assert_int_equal(storage.identity.id, 2);
    assert_string_equal(storage.identity.address, list[1].address);
    storage_uv_close(&storage);
    shell("test ! -e %s/node.new", dir);
}

TEST(a_bootstrap_killed_anywhere_leaves_nothing_or_a_whole_node)
{
    struct rnode_member list[CLUSTER_NODES];
    unsigned whole = 0, nothing = 0;
    char dir[300];

    size_t count = members(list);
    snprintf(dir, sizeof dir, "%s/timed", cluster.dir);
    int64_t begin = cluster_now_ms();
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 3, NULL), STATUS_OK);
    unsigned whole_us = (unsigned)(cluster_now_ms() - begin) * 1000 + 1000;
    for (unsigned i = 0; i < 40; i++) {
        struct storage_uv storage;
        struct error err;
        unsigned us = whole_us / 30 * i;
        snprintf(dir, sizeof dir, "%s/killed%u", cluster.dir, i);
        pid_t pid = fork();
        assert_true(pid >= 0);
        if (pid == 0)
            _exit(storage_uv_bootstrap(dir, list, count, 3, NULL) == STATUS_OK ? 0 : 1);
        usleep(us);
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
        enum status status = storage_uv_open(&storage, dir, &err);
        if (status == STATUS_OK) {
            storage_uv_close(&storage);
            whole++;
        } else {
            assert_int_equal(status, STATUS_NOT_FOUND);
            assert_int_equal(storage_uv_bootstrap(dir, list, count, 3, &err), STATUS_OK);
            nothing++;
        }
    }
    assert_true(nothing > 0);
    print_message("killed before the end: %u, after it: %u\n", nothing, whole);
}

TEST(the_same_members_make_the_same_cluster_in_any_order)
{
    struct rnode_member list[CLUSTER_NODES], swap;
    struct storage_uv a, b;
    struct error err;
    char dir[300];

    size_t count = members(list);
    swap = list[0];
    list[0] = list[2];
    list[2] = swap;
    snprintf(dir, sizeof dir, "%s/order", cluster.dir);
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 1, &err), STATUS_OK);
    assert_int_equal(storage_uv_open(&a, dir, &err), STATUS_OK);
    assert_int_equal(storage_uv_open(&b, cluster.nodes[1].dir, &err), STATUS_OK);
    assert_true(a.identity.cluster == b.identity.cluster && a.identity.cluster != 0);
    storage_uv_close(&a);
    text_copy(list[1].address, sizeof list[1].address, "127.9.9.9:1");
    snprintf(dir, sizeof dir, "%s/other", cluster.dir);
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 1, &err), STATUS_OK);
    assert_int_equal(storage_uv_open(&a, dir, &err), STATUS_OK);
    assert_true(a.identity.cluster != b.identity.cluster);
    storage_uv_close(&a);
    storage_uv_close(&b);
}

TEST(a_wrong_member_list_is_refused)
{
    struct rnode_member list[CLUSTER_NODES];
    struct error err;
    char dir[300];

    size_t count = members(list);
    snprintf(dir, sizeof dir, "%s/wrong", cluster.dir);
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 9, &err), STATUS_INVALID);
    assert_int_equal(storage_uv_bootstrap(dir, list, 0, 1, &err), STATUS_INVALID);
    list[1].id = 1;
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 1, &err), STATUS_INVALID);
    list[1].id = 2;
    text_copy(list[1].address, sizeof list[1].address, list[0].address);
    assert_int_equal(storage_uv_bootstrap(dir, list, count, 1, &err), STATUS_INVALID);
    shell("test ! -e %s", dir);
}

/* ---- start ---- */

TEST(one_process_per_directory)
{
    struct rnode_member list[CLUSTER_NODES];
    struct storage_uv storage;
    struct error err;

    cluster_start(1);
    assert_int_equal(storage_uv_open(&storage, cluster.nodes[1].dir, &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "another process"));
    assert_int_equal(storage_uv_bootstrap(cluster.nodes[1].dir, list, members(list), 1, &err), STATUS_REFUSED);
    cluster_kill(1); /* the lock goes with the process */
    assert_int_equal(storage_uv_open(&storage, cluster.nodes[1].dir, &err), STATUS_OK);
    storage_uv_close(&storage);
}

TEST(a_damaged_or_foreign_directory_is_not_started_from)
{
    char path[600];

    snprintf(path, sizeof path, "%s/node/identity", cluster.nodes[1].dir);
    file_flip(path, 20);
    expect_refused(1, "damaged");
    shell("echo x > %s/node/raft/README", cluster.nodes[2].dir);
    expect_refused(2, "README");
    shell("rm %s/node/raft/README %s/node/raft/metadata*", cluster.nodes[2].dir, cluster.nodes[2].dir);
    expect_refused(2, "lost its term and vote");
    shell("rm -rf %s", cluster.nodes[3].dir);
    expect_refused(3, "never bootstrapped");
}

static void make_snapshots(void)
{
    cluster.threshold = "20";
    cluster.trailing = "5";
    cluster_start_all();
    cluster_leader();
    for (unsigned i = 0; i < 100; i++)
        cluster_put(1, i);
    cluster_expect_all(100);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        assert_int_equal(cluster_quit(id), 0);
}

TEST(a_flipped_byte_in_a_snapshot_or_a_closed_segment_is_refused)
{
    char path[600];

    make_snapshots();
    /* libraft 0.22 has no checksum on it, and takes the newer of two. */
    shell("cd %s/node/raft && ls snapshot-*[0-9] | sort -t- -k3 -n | head -n -1 | while read f; do rm $f $f.meta; done",
          cluster.nodes[1].dir);
    strcpy(row_dir, cluster.nodes[1].dir);
    file_find("snapshot-", false, path, sizeof path);
    file_flip(path, 100);
    expect_refused(1, "checksum");
    strcpy(row_dir, cluster.nodes[2].dir);
    file_find("0", false, path, sizeof path); /* FIRST-LAST */
    file_flip(path, 60);
    expect_refused(2, "is damaged at byte");
    cluster_start(3);
}

/* Moves the directory of node 1 to a file system of its own. */
static const char *small_disk(void)
{
    const char *dir = cluster.nodes[1].dir;

    if (geteuid() != 0)
        skip(); /* mounting takes root */
    shell("mv %s %s.old && mkdir %s && mount -t tmpfs -o size=160m tmpfs %s && cp -a %s.old/. %s", dir, dir, dir, dir,
          dir, dir);
    strcpy(mounted, dir);
    return dir;
}

TEST(a_full_disk_ends_the_node_and_space_brings_it_back)
{
    const char *dir = small_disk();
    char text[4096];

    cluster_start_all();
    cluster_leader();
    for (unsigned n = 0; n < 20; n++)
        cluster_put(2, n);
    shell("dd if=/dev/zero of=%s/fill bs=1M count=400 status=none 2>/dev/null || true", dir);
    cluster_tell(2, "burst 20 440 60000"); /* 26.4 MB: more than its three reserved segments */
    assert_int_equal(cluster_ended(1), 42);
    cluster_hear(2, "burst ", text, sizeof text); /* the others go on */
    assert_int_equal(atoi(text), 440);
    assert_int_equal(cluster_start_refused(1, text, sizeof text), 1);
    assert_non_null(strstr(text, "MiB free"));
    shell("rm %s/fill && mount -o remount,size=400m %s", dir, dir);
    cluster_start(1);
    cluster_expect_all(460);
}

static void on_appended(struct raft_io_append *request, int status)
{
    assert_int_equal(status, 0);
    set_flag(request->data);
}

/* As if a leader of term 1 had sent so many empty entries to a node that was just bootstrapped. */
static void log_extend(unsigned id, unsigned count)
{
    static uint64_t nothing;
    const struct raft_entry empty = { .term = 1, .type = RAFT_BARRIER, .buf = { &nothing, sizeof nothing } };
    static struct raft_entry entries[1024];
    struct raft_entry *loaded;
    struct raft_snapshot *snapshot;
    raft_term term;
    raft_id vote;
    raft_index start;
    size_t loaded_count;
    bool written = false;
    struct raft_io_append request = { .data = &written };
    struct error err = ERROR_NONE;
    struct closed_io c;
    char dir[300];

    snprintf(dir, sizeof dir, "%s/node/raft", cluster.nodes[id].dir);
    assert_int_equal(closed_io_begin(&c, dir, id, cluster.nodes[id].address, &err), STATUS_OK);
    assert_int_equal(c.io.load(&c.io, &term, &vote, &snapshot, &start, &loaded, &loaded_count), 0);
    raft_free(loaded[0].batch);
    raft_free(loaded);
    assert_int_equal(c.io.set_term(&c.io, 1), 0); /* its second file must exist before the disk is full */
    for (unsigned batch; count > 0; count -= batch, written = false) {
        for (batch = 0; batch < count && batch < sizeof entries / sizeof entries[0]; batch++)
            entries[batch] = empty;
        assert_int_equal(c.io.append(&c.io, &request, entries, batch, on_appended), 0);
        while (!written)
            uv_run(&c.loop, UV_RUN_ONCE);
    }
    closed_io_end(&c);
}

/* A false leader may send them and commit none, so that no snapshot comes between. */
TEST(a_log_of_very_many_small_entries_can_be_loaded_after_a_cut)
{
    const struct storage_recovery cut = { .who = "test", .reason = "a thief", .before = 269000 };
    struct storage_end end;
    struct error err = ERROR_NONE;

    log_extend(1, 270000);
    if (storage_uv_recover(cluster.nodes[1].dir, &cut, &err) != STATUS_OK ||
        storage_uv_end(cluster.nodes[1].dir, true, &end, &err) != STATUS_OK)
        fail_msg("%s", err.text);
    assert_int_equal(end.last_index, cut.before);
}

/* To cut the log takes room, for a shorter copy of a file. The entries that follow go into room that is reserved. */
TEST(a_log_that_cannot_be_cut_ends_the_node_before_it_goes_on)
{
    const char *dir = small_disk();

    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        log_extend(id, id == 1 ? 2 : 1);
    cluster_start(2);
    cluster_start(3);
    cluster_leader();
    cluster_put(2, 0);
    cluster_expect_all(1);
    cluster_kill(2);
    cluster_kill(3);
    cluster_start(1);
    shell("cd %s && timeout 60 sh -c 'until [ -s node/raft/open-2 ]; do sleep 0.05; done'", dir);
    shell("dd if=/dev/zero of=%s/fill bs=1M count=400 status=none 2>/dev/null || true", dir);
    cluster_start(2);
    cluster_start(3);
    assert_int_equal(cluster_ended(1), 42);
    shell("grep -q 'cutting the Raft log failed' %s/stderr1 && rm %s/fill", cluster.dir, dir);
    cluster_start(1);
    cluster_expect_all(1);
}

TEST(a_file_of_the_log_that_cannot_be_closed_ends_the_node)
{
    const char *dir = small_disk();

    cluster.threshold = "20";
    cluster.trailing = "5";
    cluster_start(2);
    cluster_start(3);
    cluster_leader();
    cluster_start(1);
    cluster_put(2, 0);
    cluster_expect_all(1);
    shell("cd %s/node/raft && mount --bind open-1 open-1", dir); /* now it cannot be renamed */
    for (unsigned n = 1; n < 30; n++)
        cluster_put(2, n);
    assert_int_equal(cluster_ended(1), 42);
    shell("grep -q 'closing a file of the Raft log failed' %s/stderr1 && umount %s/node/raft/open-1", cluster.dir, dir);
    cluster_start(1);
    cluster_expect_all(30);
}

/* libraft would try the write again for ever. */
TEST(a_recovery_says_when_its_state_cannot_be_written)
{
    static uint32_t state[65536];
    const struct storage_recovery recovery = { "root", "a test", .state = state, sizeof state, .state_index = 100 };
    struct error err = ERROR_NONE;
    struct rlimit before;
    enum status status;

    for (unsigned i = 1; i < 65536; i++)
        state[i] = crc32c(state[i - 1], &i, sizeof i); /* that cannot be compressed */
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &before) == 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 65536, before.rlim_max }), 0);
    status = storage_uv_recover(cluster.nodes[1].dir, &recovery, &err);
    assert_true(setrlimit(RLIMIT_FSIZE, &before) == 0 && signal(SIGXFSZ, SIG_DFL) != SIG_ERR);
    assert_int_equal(status, STATUS_FAILED);
    assert_says(err.text, "writing a snapshot failed");
    assert_int_equal(storage_uv_open(&(struct storage_uv){ 0 }, cluster.nodes[1].dir, &err), STATUS_CORRUPT);
    assert_says(err.text, "was interrupted, run it again");
    assert_int_equal(storage_uv_recover(cluster.nodes[1].dir, &recovery, &err), STATUS_OK);
}

TEST(a_snapshot_that_cannot_be_written_ends_the_node)
{
    const char *dir = small_disk();

    cluster.threshold = "20";
    cluster.trailing = "5";
    cluster_start(2);
    cluster_start(3);
    cluster_leader();
    cluster_start(1);
    cluster_put(2, 0);
    cluster_expect_all(1);
    shell("dd if=/dev/zero of=%s/fill bs=1M count=400 status=none 2>/dev/null || true", dir);
    for (unsigned n = 1; n < 30; n++)
        cluster_put(2, n);
    assert_int_equal(cluster_ended(1), 42);
    shell("grep -q 'writing a snapshot failed' %s/stderr1 && rm %s/fill", cluster.dir, dir);
    cluster_start(1);
    cluster_expect_all(30);
}

/* A child is answered as by NFS. */
TEST(a_file_system_that_cannot_hold_snapshots_is_refused_at_the_start)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_openat, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[2])),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, O_TMPFILE & ~O_DIRECTORY, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EOPNOTSUPP),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog filter = { .len = sizeof rules / sizeof rules[0], .filter = rules };
    pid_t child = fork();
    int ended;

    if (child == 0) {
        struct storage_uv storage;
        struct error err = ERROR_NONE;

        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
            _exit(2);
        _exit(storage_uv_open(&storage, cluster.nodes[1].dir, &err) != STATUS_REFUSED ||
              strstr(err.text, "O_TMPFILE") == NULL);
    }
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_int_equal(ended, 0);
}

TEST(a_snapshot_that_cannot_be_read_for_a_peer_ends_the_leader_in_order)
{
    unsigned leader;

    cluster.threshold = "20";
    cluster.trailing = "5";
    cluster_start(2);
    cluster_start(3);
    leader = cluster_leader();
    for (unsigned n = 0; n < 30; n++)
        cluster_put(2, n);
    shell("cd %s/node/raft && timeout 60 sh -c 'until ls snapshot*.meta; do sleep 0.05; done' >/dev/null 2>&1 && "
          "truncate -s 40 snapshot*.meta",
          cluster.nodes[leader].dir);
    cluster_start(1);
    assert_int_equal(cluster_ended(leader), 42);
    shell("grep -q 'reading the snapshot for another node failed' %s/stderr%u", cluster.dir, leader);
}

/* ---- strangers ---- */

/* What is said inside of TLS, said without it. */
static void start_two_without_tls(void)
{
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        cluster.nodes[id].certificate = NULL;
    cluster_start(1);
    cluster_start(2);
    cluster_leader();
}

static int dial(unsigned id)
{
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(7400) };
    char host[64];
    snprintf(host, sizeof host, "%.*s", (int)strcspn(cluster.nodes[id].address, ":"), cluster.nodes[id].address);
    assert_int_equal(inet_pton(AF_INET, host, &to.sin_addr), 1);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    return fd;
}

/* What the node sends until it hangs up, within 10 s; -1 when it does not hang up. */
static ssize_t until_closed(int fd, uint8_t *bytes, size_t capacity)
{
    size_t used = 0;
    int64_t end = cluster_now_ms() + 10000;
    for (;;) {
        struct pollfd p = { .fd = fd, .events = POLLIN };
        int64_t left = end - cluster_now_ms();
        if (left <= 0 || poll(&p, 1, (int)left) <= 0)
            return -1;
        ssize_t n = read(fd, bytes + used, capacity - used);
        if (n <= 0)
            return (ssize_t)used;
        used += (size_t)n;
    }
}

static struct hello hello_to(unsigned id)
{
    struct storage_uv storage;
    struct error err;
    struct hello h = { .kind = HELLO_RAFT, .generation = 1, .from = 3, .to = id };
    assert_int_equal(storage_uv_open(&storage, cluster.nodes[3].dir, &err), STATUS_OK); /* node 3 does not run here */
    h.cluster = storage.identity.cluster;
    storage_uv_close(&storage);
    text_copy(h.from_address, sizeof h.from_address, cluster.nodes[3].address);
    text_copy(h.to_address, sizeof h.to_address, cluster.nodes[id].address);
    return h;
}

static void expect_verdict(const struct hello *h, enum hello_verdict wanted)
{
    uint8_t bytes[HELLO_BYTES], answer[64];
    enum hello_verdict verdict;
    int fd = dial(1);
    hello_encode(h, bytes);
    assert_int_equal(write(fd, bytes, sizeof bytes), sizeof bytes);
    assert_int_equal(until_closed(fd, answer, sizeof answer), HELLO_ANSWER_BYTES);
    assert_int_equal(hello_answer_decode(answer, &verdict), STATUS_OK);
    assert_int_equal(verdict, wanted);
    close(fd);
}

TEST(strangers_are_told_why_and_disturb_nobody)
{
    uint8_t bytes[HELLO_BYTES], answer[64];
    struct hello h;

    start_two_without_tls();
    h = hello_to(1);
    h.cluster++;
    expect_verdict(&h, HELLO_OTHER_CLUSTER);
    h = hello_to(1);
    h.from = 77;
    expect_verdict(&h, HELLO_UNKNOWN_NODE);
    h = hello_to(1);
    h.from = 1;
    expect_verdict(&h, HELLO_MYSELF);
    h = hello_to(1);
    h.to = 2;
    expect_verdict(&h, HELLO_NOT_ME);
    h = hello_to(1);
    h.from_address[0] = '9';
    expect_verdict(&h, HELLO_OTHER_ADDRESS);
    int noise = dial(1), silent = dial(1);
    memset(bytes, 'G', sizeof bytes);
    assert_int_equal(write(noise, bytes, sizeof bytes), sizeof bytes);
    assert_int_equal(until_closed(noise, answer, sizeof answer), HELLO_ANSWER_BYTES);
    assert_int_equal(until_closed(silent, answer, sizeof answer), 0); /* its time is limited */
    close(noise);
    close(silent);
    int many[60]; /* more than are taken at once; none of them says anything */
    for (unsigned i = 0; i < 60; i++)
        many[i] = dial(1);
    cluster_put(2, 1);
    for (unsigned i = 0; i < 60; i++)
        close(many[i]);
    cluster_put(2, 2);
    assert_int_equal(cluster_quit(1), 0);
    assert_int_equal(cluster_quit(2), 0);
}

/* A member that speaks Raft wrongly: its connection is closed, and the node lives on. */
TEST(a_member_that_sends_nonsense_is_cut_off)
{
    uint8_t bytes[HELLO_BYTES], answer[64], message[12 + 36];
    const uint8_t entries[36] = { [0] = 1, [35] = 0x40 }; /* term 1; 2^30 entries in no bytes */
    struct writer w;

    start_two_without_tls();
    for (unsigned kind = HELLO_RAFT; kind < HELLO_KIND_COUNT; kind++) {
        struct hello h = hello_to(1);
        h.kind = (enum hello_kind)kind;
        int fd = dial(1);
        hello_encode(&h, bytes);
        assert_int_equal(write(fd, bytes, sizeof bytes), sizeof bytes);
        assert_int_equal(read(fd, answer, HELLO_ANSWER_BYTES), HELLO_ANSWER_BYTES);
        writer_init(&w, message, sizeof message);
        writer_u32(&w, 36);
        writer_u32(&w, 1); /* AppendEntries */
        writer_u32(&w, crc32c(crc32c(0, message, w.used), entries, sizeof entries));
        writer_bytes(&w, entries, sizeof entries);
        if (kind == HELLO_MESSAGES)
            memset(message, 0xff, sizeof message); /* a frame that is longer than any */
        assert_int_equal(write(fd, message, sizeof message), sizeof message);
        assert_int_equal(until_closed(fd, answer, sizeof answer), 0);
        close(fd);
    }
    cluster_put(1, 1);
    assert_int_equal(cluster_quit(1), 0);
    assert_int_equal(cluster_quit(2), 0);
}
