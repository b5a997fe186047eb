/* A table: what happened to a directory that a real node wrote -> what coordd does with it. Two directories are written once and copied for each
 * row: one with a log in closed and open files of a node that was killed, one with snapshots. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "raft/storage_files.h"
#include "test_raft_dir.h"
#include "test_raft_harness.h"
#include "tests/test.h"

#define ENTRIES 60u

/* ---- which file ---- */

enum file { NO_FILE, IDENTITY, RECEIPT, NEWER_METADATA, FIRST_OPEN, LAST_OPEN, CLOSED, SNAPSHOT, SNAPSHOT_META };

/* Valid until the next call. */
static const char *path_of(enum file file)
{
    static char path[400];
    uint64_t version;

    if (file == IDENTITY || file == RECEIPT)
        snprintf(path, sizeof path, "%s/node/%s", row_dir, file == IDENTITY ? "identity" : "receipt");
    else if (file == NEWER_METADATA)
        metadata_newer(path, sizeof path, &version);
    else if (file == FIRST_OPEN || file == LAST_OPEN)
        file_find("open-", file == LAST_OPEN, path, sizeof path);
    else if (file == CLOSED)
        file_find("0000000000000002-", false, path, sizeof path);
    else
        file_find("snapshot-", true, path, sizeof path);
    return file == SNAPSHOT_META ? strcat(path, ".meta") : path;
}

/* ---- what is done ---- */

struct damage {
    enum { NOTHING, FLIPS, CUTS, DELETES, RUNS, CALLS } how;
    enum file file;
    off_t at;            /* below 0: before the end of what was written */
    const char *command; /* runs in node/ */
    void (*function)(void);
};
/* Versions of clang-format disagree about braces in a macro. */
/* clang-format off */
#define FLIP(which, offset) { .how = FLIPS, .file = which, .at = offset }
#define CUT(which, length) { .how = CUTS, .file = which, .at = length }
#define DELETE(which) { .how = DELETES, .file = which }
#define RUN(text) { .how = RUNS, .command = text }
#define CALL(name) { .how = CALLS, .function = name }
/* clang-format on */

static void inflict(const struct damage *d)
{
    const char *path = d->file != NO_FILE ? path_of(d->file) : "";
    off_t at = d->at < 0 ? end_of(path) + d->at : d->at;

    if (d->how == FLIPS)
        file_flip(path, at);
    else if (d->how == CUTS)
        assert_int_equal(truncate(path, at), 0);
    else if (d->how == DELETES)
        assert_int_equal(unlink(path), 0);
    else if (d->how == RUNS)
        shell("cd %s/node && %s", row_dir, d->command);
    else if (d->how == CALLS)
        d->function();
}

static void identity_newer(void)
{
    identity_patch(STORAGE_FORMAT + 1);
}
static void receipt_slots_flipped(void)
{
    file_flip(path_of(RECEIPT), 20);
    file_flip(path_of(RECEIPT), 4096 + 20);
}
/* What a crash in the middle of the write to it leaves. */
static void receipt_newer_slot_torn(void)
{
    const char *path = path_of(RECEIPT);
    uint8_t bytes[RECEIPT_FILE_BYTES];
    struct reader a, b;
    assert_int_equal(file_read(path, bytes, sizeof bytes), sizeof bytes);
    reader_init(&a, bytes + 8, 8);
    reader_init(&b, bytes + 4096 + 8, 8);
    file_flip(path, reader_u64(&a) > reader_u64(&b) ? 20 : 4096 + 20);
}
static void metadata_zeroed(void)
{
    static const uint8_t zeros[32];
    char path[400];
    for (int i = 1; i <= 2; i++) {
        snprintf(path, sizeof path, "%s/node/raft/metadata%d", row_dir, i);
        file_patch(path, 0, zeros, sizeof zeros);
    }
}
static void metadata_one_ahead(void)
{
    metadata_step(1, 1);
}
static void metadata_jumped(void)
{
    metadata_step(1u << 31, 1);
}
static void metadata_three_ahead(void)
{
    metadata_step(1, 3);
}

static void open_zeroed(void)
{
    const char *path = path_of(FIRST_OPEN);
    assert_int_equal(truncate(path, 0), 0);
    assert_int_equal(truncate(path, 8 << 20), 0);
}
/* The next write, of which a power loss left some blocks. */
static void open_torn(void)
{
    const char *path = path_of(FIRST_OPEN);
    uint8_t noise[100];
    memset(noise, 0x5a, sizeof noise);
    file_patch(path, end_of(path), noise, sizeof noise);
    file_patch(path, end_of(path) + 8192, noise, sizeof noise);
}
static void next_open_first_block_missing(void)
{
    const char *path = path_of(LAST_OPEN);
    uint8_t noise[100];
    memset(noise, 0x5a, sizeof noise);
    file_patch(path, 4096, noise, sizeof noise);
}
static void open_copied_behind_itself(void)
{
    shell("cp %s %s/node/raft/open-99", path_of(FIRST_OPEN), row_dir);
}
static void open_torn_and_gone_on_behind(void)
{
    open_copied_behind_itself();
    open_torn();
}
static void closed_renamed(void)
{
    shell("mv %s %s/node/raft/0000000000000002-0000000000000003", path_of(CLOSED), row_dir);
}
static void truncation_not_finished(void)
{
    shell("head -c 300 %s > %s/node/raft/0000000000000002-0000000000000005", path_of(CLOSED), row_dir);
}
static void unconnected_beyond_the_end(void)
{
    shell("cp %s %s/node/raft/0000000000000500-0000000000000529 && rm %s/node/raft/open-*", path_of(CLOSED), row_dir,
          row_dir);
    receipt_lowered(10);
}
/* A snapshot from the leader was stored, and the old log was not yet removed when the power went. */
static void log_behind_the_snapshot(void)
{
    unsigned long long index = 0;
    shell("cd %s/node/raft && rm 0* open-*", row_dir);
    shell("cp %s/log/0* %s/node/raft/", cluster.dir, row_dir);
    assert_int_equal(sscanf(strrchr(path_of(SNAPSHOT), '/'), "/snapshot-%*u-%llu-", &index), 1);
    receipt_lowered(index);
}

/* A snapshot of term 99 that ends at entry 20, in the middle of the log. */
static void snapshot_of_a_later_term(void)
{
    shell("m=$(ls %s/node/raft/snapshot-*.meta | tail -n 1) && cd %s/node/raft && cp $m snapshot-99-20-1.meta && cp "
          "${m%%.meta} snapshot-99-20-1",
          cluster.nodes[1].dir, row_dir);
}
static void open_nearly_full(void)
{
    const char *path = path_of(FIRST_OPEN);
    assert_int_equal(truncate(path, end_of(path) + 8), 0);
}

enum template { LOG, SNAPSHOTS, TEMPLATE_COUNT };

#define LOST "quarantine -c FILE"

static const struct row {
    const char *what;
    enum template from;
    struct damage damage;
    enum status wanted;
    const char *says; /* all of these words, separated by '|' */
} rows[] = {
    { "nothing", LOG, { .how = NOTHING }, STATUS_OK, "" },
    { "nothing, with snapshots", SNAPSHOTS, { .how = NOTHING }, STATUS_OK, "" },
    { "identity flipped", LOG, FLIP(IDENTITY, 20), STATUS_CORRUPT, "node/identity is damaged|" LOST },
    { "identity of a newer format", LOG, CALL(identity_newer), STATUS_INVALID, "format 2|newer coordd" },
    { "generation deleted", LOG, RUN("rm generation"), STATUS_CORRUPT, "node/generation is missing|" LOST },
    { "killed while libraft probed the disk", LOG, RUN("touch raft/.probe"), STATUS_OK, "" },
    { "a snapshot contradicts what was acknowledged", LOG, CALL(snapshot_of_a_later_term), STATUS_CORRUPT,
      "disagree about the term|" LOST },
    { "receipt deleted", LOG, DELETE(RECEIPT), STATUS_CORRUPT, "node/receipt|" LOST },
    { "receipt emptied", LOG, CUT(RECEIPT, 0), STATUS_CORRUPT, "node/receipt is damaged|" LOST },
    { "both slots of the receipt flipped", LOG, CALL(receipt_slots_flipped), STATUS_CORRUPT,
      "node/receipt is damaged|" LOST },
    { "the newer slot of the receipt torn", LOG, CALL(receipt_newer_slot_torn), STATUS_OK, "" },
    { "term flipped", LOG, FLIP(NEWER_METADATA, 16), STATUS_CORRUPT, "metadata|term and vote|" LOST },
    { "vote flipped", LOG, FLIP(NEWER_METADATA, 24), STATUS_CORRUPT, "metadata|term and vote|" LOST },
    { "newer metadata deleted", LOG, DELETE(NEWER_METADATA), STATUS_CORRUPT, "lost its term and vote|" LOST },
    { "newer metadata emptied", LOG, CUT(NEWER_METADATA, 0), STATUS_CORRUPT, "lost its term and vote|" LOST },
    { "metadata deleted", LOG, RUN("rm raft/metadata*"), STATUS_CORRUPT, "lost its term and vote|" LOST },
    { "metadata zeroed", LOG, CALL(metadata_zeroed), STATUS_CORRUPT, "metadata1 (term and vote) is damaged|" LOST },
    { "metadata too long", LOG, CUT(NEWER_METADATA, 40), STATUS_CORRUPT, "(term and vote) is damaged|" LOST },
    { "metadata one version ahead (killed between two writes)", LOG, CALL(metadata_one_ahead), STATUS_OK, "" },
    { "metadata one version and 2^31 terms ahead", LOG, CALL(metadata_jumped), STATUS_CORRUPT,
      "is damaged: it says term|" LOST },
    { "metadata three versions ahead", LOG, CALL(metadata_three_ahead), STATUS_CORRUPT,
      "do not have consecutive versions|" LOST },
    { "open file flipped", LOG, FLIP(FIRST_OPEN, 60), STATUS_CORRUPT, "open-|which this node has acknowledged|" LOST },
    { "last entry flipped", LOG, FLIP(FIRST_OPEN, -20), STATUS_CORRUPT,
      "open-|which this node has acknowledged|" LOST },
    { "open file cut inside an entry", LOG, CUT(FIRST_OPEN, -10), STATUS_CORRUPT, "open-|ends inside an entry|" LOST },
    { "open file of five bytes", LOG, CUT(FIRST_OPEN, 5), STATUS_CORRUPT, "open-|ends inside an entry|" LOST },
    { "open file deleted", LOG, DELETE(FIRST_OPEN), STATUS_CORRUPT, "the log ends at entry|" LOST },
    { "open file zeroed", LOG, CALL(open_zeroed), STATUS_CORRUPT, "the log ends at entry|" LOST },
    { "the write that was under way torn", LOG, CALL(open_torn), STATUS_OK, "" },
    { "first write to the next file torn", LOG, CALL(next_open_first_block_missing), STATUS_OK, "" },
    { "open file twice", LOG, CALL(open_copied_behind_itself), STATUS_CORRUPT, "open-99|belongs elsewhere|" LOST },
    { "torn, and the next file goes on", LOG, CALL(open_torn_and_gone_on_behind), STATUS_CORRUPT, "open-99|" LOST },
    { "closed file flipped", LOG, FLIP(CLOSED, 100), STATUS_CORRUPT, "0000000000000002-|is damaged at byte|" LOST },
    { "closed file cut", LOG, CUT(CLOSED, 200), STATUS_CORRUPT, "0000000000000002-|is damaged at byte|" LOST },
    { "closed file emptied", LOG, CUT(CLOSED, 0), STATUS_CORRUPT, "0000000000000002-|is damaged at byte|" LOST },
    { "closed file deleted", LOG, DELETE(CLOSED), STATUS_CORRUPT, "open-|belongs elsewhere|" LOST },
    { "closed file renamed", LOG, CALL(closed_renamed), STATUS_CORRUPT, "not as many entries|" LOST },
    { "first closed file deleted", LOG, RUN("rm raft/0000000000000001-*"), STATUS_CORRUPT,
      "entries 1 to 1 are missing|" LOST },
    { "killed in a truncation", LOG, CALL(truncation_not_finished), STATUS_OK, "" },
    { "killed in a truncation over several files", LOG, CALL(unconnected_beyond_the_end), STATUS_OK, "" },
    { "raft/ deleted", LOG, RUN("rm -r raft"), STATUS_CORRUPT, "node/raft: No such file|" LOST },
    { "node/ deleted", LOG, RUN("rm -r ../node"), STATUS_NOT_FOUND,
      "never bootstrapped, or its directory was emptied|new id" },
    { "a file of somebody else's", LOG, RUN("echo x > raft/README"), STATUS_INVALID, "README|move it out" },
    { "condemned by its leader", LOG, RUN("echo it forgot entry 7 > condemned"), STATUS_CORRUPT,
      "node/condemned: it forgot entry 7|" LOST },
    { "snapshot flipped", SNAPSHOTS, FLIP(SNAPSHOT, 100), STATUS_CORRUPT, "snapshot-|fails its checksum|" LOST },
    { "snapshot cut", SNAPSHOTS, CUT(SNAPSHOT, 1000), STATUS_CORRUPT, "snapshot-|is damaged|" LOST },
    { "member list of a snapshot flipped", SNAPSHOTS, FLIP(SNAPSHOT_META, 40), STATUS_CORRUPT,
      ".meta (the member list|" LOST },
    { "member list of a snapshot emptied", SNAPSHOTS, CUT(SNAPSHOT_META, 0), STATUS_CORRUPT,
      ".meta (the member list|" LOST },
    { "snapshots deleted", SNAPSHOTS, RUN("rm raft/snapshot-*"), STATUS_CORRUPT, "are missing|" LOST },
    { "killed while a snapshot replaced the log", SNAPSHOTS, CALL(log_behind_the_snapshot), STATUS_OK, "" },
};

/* ---- the directories ---- */

static void put(unsigned from, unsigned count)
{
    for (unsigned n = from; n < from + count; n++)
        cluster_put(3, n);
}

static int setup(void **state)
{
    (void)state;
    cluster_make();
    cluster_bootstrap();
    cluster_start_all();
    cluster_leader();
    put(0, ENTRIES / 2);
    cluster_expect_all(ENTRIES / 2);
    cluster_kill(2); /* its log becomes a closed file at the next start */
    cluster_start(2);
    put(ENTRIES / 2, ENTRIES / 2);
    cluster_expect_all(ENTRIES);
    cluster_receipt(2);
    cluster_kill(2);
    shell("mkdir %s/log && cp %s/node/raft/0* %s/log", cluster.dir, cluster.nodes[2].dir, cluster.dir);
    cluster_kill(1);
    cluster.threshold = "20";
    cluster.trailing = "5";
    cluster_start(1);
    put(ENTRIES, ENTRIES);
    assert_true(cluster_applied_within(1, ENTRIES * 2, WAIT_MS));
    cluster_receipt(1);
    cluster_kill(1);
    cluster_kill(3);
    return 0;
}

AROUND_ALL_TESTS(setup, cluster_teardown);

static bool says(const char *text, const char *words)
{
    char word[200];
    for (const char *p = words; *p != '\0';) {
        size_t length = strcspn(p, "|");
        snprintf(word, sizeof word, "%.*s", (int)length, p);
        if (strstr(text, word) == NULL)
            return false;
        p += length + (p[length] == '|');
    }
    return true;
}

TEST(each_damage_has_its_outcome)
{
    static const unsigned node_of[TEMPLATE_COUNT] = { [LOG] = 2, [SNAPSHOTS] = 1 };
    unsigned wrong = 0;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct storage_uv storage;
        struct error err = ERROR_NONE;
        snprintf(row_dir, sizeof row_dir, "%s/row%zu", cluster.dir, i);
        shell("cp -a --sparse=always %s %s", cluster.nodes[node_of[rows[i].from]].dir, row_dir);
        inflict(&rows[i].damage);
        enum status status = storage_uv_open(&storage, row_dir, &err);
        if (status == STATUS_OK)
            storage_uv_close(&storage);
        if (status != rows[i].wanted || !says(err.text, rows[i].says)) {
            wrong++;
            print_error("%s: %s, not %s: %s\n", rows[i].what, status_word(status), status_word(rows[i].wanted),
                        err.text);
        }
        /* The outcome stays: a second look finds the same. */
        if (storage_uv_open(&storage, row_dir, &err) == STATUS_OK)
            storage_uv_close(&storage);
        if (err.status != status && rows[i].wanted != STATUS_OK)
            fail_msg("%s: a second look says %s: %s", rows[i].what, status_word(err.status), err.text);
        shell("rm -r %s", row_dir);
    }
    assert_int_equal(wrong, 0);
}

TEST(a_snapshot_replaces_a_longer_log_that_contradicts_it)
{
    struct storage_uv storage;
    struct error err = ERROR_NONE;

    snprintf(row_dir, sizeof row_dir, "%s/stale", cluster.dir);
    shell("cp -a --sparse=always %s %s", cluster.nodes[2].dir, row_dir);
    snapshot_of_a_later_term();
    receipt_lowered(20); /* as before a leader's snapshot is stored */
    assert_int_equal(storage_uv_open(&storage, row_dir, &err), STATUS_OK);
    storage_uv_close(&storage);
    shell("! ls %s/node/raft | grep -q '^0\\|^open'", row_dir);
}

TEST(libraft_is_left_no_older_snapshot_to_fall_back_on)
{
    struct storage_uv storage;
    struct error err = ERROR_NONE;

    snprintf(row_dir, sizeof row_dir, "%s/older", cluster.dir);
    shell("cp -a --sparse=always %s %s", cluster.nodes[1].dir, row_dir);
    shell("test $(ls %s/node/raft | grep -c ^snapshot) -ge 4", row_dir);
    const char *newest = path_of(SNAPSHOT_META);
    assert_int_equal(storage_uv_open(&storage, row_dir, &err), STATUS_OK);
    storage_uv_close(&storage);
    shell("test $(ls %s/node/raft | grep -c ^snapshot) -eq 2 && test -e %s", row_dir, newest);
}

TEST(a_quarantined_directory_is_kept_and_out_of_the_way)
{
    struct storage_identity identity;
    struct storage_uv storage;
    struct error err = ERROR_NONE;
    char moved[4096], dir[300];

    snprintf(dir, sizeof dir, "%s/aside", cluster.dir);
    shell("cp -a --sparse=always %s %s", cluster.nodes[2].dir, dir);
    assert_int_equal(storage_uv_open(&storage, dir, &err), STATUS_OK);
    assert_int_equal(storage_uv_quarantine(dir, &identity, moved, sizeof moved, &err), STATUS_REFUSED);
    storage_uv_close(&storage);
    assert_int_equal(storage_uv_quarantine(dir, &identity, moved, sizeof moved, &err), STATUS_OK);
    assert_int_equal(identity.id, 2);
    shell("test -e %s/identity && test -e %s/raft/metadata1 && test ! -e %s/node", moved, moved, dir);
    assert_int_equal(storage_uv_open(&storage, dir, &err), STATUS_NOT_FOUND);
    assert_int_equal(storage_uv_quarantine(dir, &identity, moved, sizeof moved, &err), STATUS_NOT_FOUND);
}

/* Rows that continue, on real nodes: what was acknowledged is all there, and libraft takes the directory as it was left. */
TEST(what_continues_loses_nothing)
{
    static void (*const happened[])(void) = { open_torn,
                                              next_open_first_block_missing,
                                              metadata_one_ahead,
                                              receipt_newer_slot_torn,
                                              truncation_not_finished,
                                              open_nearly_full };

    cluster.threshold = cluster.trailing = NULL;
    for (size_t i = 0; i < sizeof happened / sizeof happened[0]; i++) {
        snprintf(row_dir, sizeof row_dir, "%s", cluster.nodes[2].dir);
        happened[i]();
        cluster_start(2);
        cluster_start(3);
        cluster_leader();
        cluster_put(2, ENTRIES * 2 + (unsigned)i);
        cluster_expect_all(ENTRIES * 2 + i + 1);
        cluster_kill(2);
        cluster_kill(3);
    }
    snprintf(row_dir, sizeof row_dir, "%s", cluster.nodes[1].dir);
    log_behind_the_snapshot();
    cluster_start_all();
    cluster_leader();
    cluster_expect_all(ENTRIES * 2 + sizeof happened / sizeof happened[0]);
}
