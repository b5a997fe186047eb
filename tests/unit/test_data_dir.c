/* What stands in postmaster.pid, where no server is. (What is found out about a real one: tests/integration/test_local_fence.) */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "fencing/data_dir.h"
#include "fencing/data_dir_signs.h"
#include "tests/test.h"

static const struct data_dir_order inspect = { .action = DATA_DIR_INSPECT }, end = { .action = DATA_DIR_END };
static char folder[64], path[96];

static int folder_make(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, "/tmp/test-data-dir-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/postmaster.pid", folder);
    return 0;
}

static int folder_remove(void **state)
{
    (void)state;
    (void)unlink(path);
    assert_int_equal(rmdir(folder), 0);
    return 0;
}

AROUND_EACH_TEST(folder_make, folder_remove);

/* Whether a process id was read. What the directory is found to be depends on which processes may be looked at here. */
static bool has_process_id(const char *text)
{
    struct data_dir_state found;
    struct error err = ERROR_NONE;

    write_text(path, "%s", text);
    if (data_dir_do(folder, &inspect, &found, &err) == STATUS_OK)
        assert_int_equal(found.life, DATA_DIR_EMPTY);
    return strstr(err.text, "holds no process id") == NULL;
}

/* Found by tests/fuzz: cut to a pid_t, the first was -1 and the second 1; the last overflowed. */
TEST(a_number_that_is_no_process_id_is_not_taken_for_one)
{
    assert_false(has_process_id(""));
    assert_false(has_process_id("4294967295\n"));
    assert_false(has_process_id("4294967297\n"));
    assert_false(has_process_id("-9223372036854775808\n"));
    assert_true(has_process_id("2147483647\n"));
    assert_true(has_process_id("-2147483647\n")); /* a stand-alone backend */
}

static void touch(const char *name)
{
    char file[120];
    int fd;

    (void)snprintf(file, sizeof file, "%s/%s", folder, name);
    fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
}

static void untouch(const char *name)
{
    char file[120];

    (void)snprintf(file, sizeof file, "%s/%s", folder, name);
    assert_int_equal(remove(file), 0);
}

/* As PostgreSQL's ControlFileData has it: behind the system identifier and two versions; the last checkpoint at 2/28, on timeline 7. */
static void write_state(const char *control, uint32_t state)
{
    const uint32_t words[64] = { [4] = state, [8] = 0x28, [9] = 2, [10] = 0x28, [11] = 2, [12] = 7 };
    int fd = open(control, O_WRONLY | O_TRUNC | O_CLOEXEC);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, words, sizeof words), sizeof words);
    assert_int_equal(close(fd), 0);
}

static void look(struct data_dir_state *found)
{
    struct error err = ERROR_NONE;

    (void)data_dir_do(folder, &inspect, found, &err); /* which processes may be looked at depends on the machine */
}

static int signs_errno_without_files(void)
{
    struct data_dir_state found = { 0 };
    struct rlimit files;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, files.rlim_max }), 0);
    data_dir_signs(folder, false, &found);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    return found.signs_errno;
}

static time_t clock_ahead_s;

int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    int failed = __real_clock_gettime(clock, now);

    now->tv_sec += clock == CLOCK_REALTIME ? clock_ahead_s : 0;
    return failed;
}

static time_t born_ahead_s;

int __real_statx(int directory, const char *name, int flags, unsigned mask, struct statx *out);
int __wrap_statx(int directory, const char *name, int flags, unsigned mask, struct statx *out);

int __wrap_statx(int directory, const char *name, int flags, unsigned mask, struct statx *out)
{
    int failed = __real_statx(directory, name, flags, mask, out);

    out->stx_btime.tv_sec += born_ahead_s;
    return failed;
}

TEST(what_lies_there_tells_how_the_last_server_ended)
{
    const struct timespec old[2] = { { .tv_sec = 1 }, { .tv_sec = 1 } };
    struct data_dir_state found;
    struct statx born;
    char control[120];

    (void)snprintf(control, sizeof control, "%s/global", folder);
    assert_int_equal(mkdir(control, 0700), 0);
    touch("global/pg_control");
    look(&found);
    assert_false(found.signs.standby || found.signs.broke_off ||
                 found.signs.glass_broken); /* a primary that somebody stopped just now */
    touch("standby.signal");
    touch("lease_guard.break_glass");
    look(&found);
    assert_true(found.signs.standby && found.signs.glass_broken && !found.signs.broke_off);
    (void)snprintf(control, sizeof control, "%s/global/pg_control", folder);
    clock_ahead_s = 1000000000; /* the machine has started since */
    look(&found);
    clock_ahead_s = 0;
    assert_true(found.signs.broke_off);
    write_state(control, 1); /* shut down */
    look(&found);
    assert_false(found.signs.broke_off);
    assert_int_equal(data_dir_do(folder, &end, &found, NULL), STATUS_OK); /* nobody runs here */
    assert_true(found.end.known);
    assert_int_equal(found.end.timeline, 7);
    assert_int_equal(found.end.last_record, UINT64_C(0x200000028));
    write_state(control, 4); /* in crash recovery */
    look(&found);
    assert_true(found.signs.broke_off);
    assert_int_equal(data_dir_do(folder, &end, &found, NULL), STATUS_OK);
    assert_false(found.end.known);
    write_state(control, 2); /* a standby that was shut down */
    look(&found);
    assert_false(found.signs.broke_off);
    write_state(control, 5); /* killed, and pg_ctlcluster has removed postmaster.pid */
    look(&found);
    assert_true(found.signs.broke_off);
    write_state(control, 6); /* a primary's: somebody is copying it here */
    look(&found);
    assert_false(found.signs.broke_off);
    untouch("standby.signal");
    look(&found);
    assert_true(found.signs.broke_off);
    assert_int_equal(chmod(control, 0640), 0);
    born_ahead_s = 3600; /* it was made while the clock was wrong, and is no copy */
    look(&found);
    born_ahead_s = 0;
    assert_true(found.signs.broke_off);
    assert_int_equal(utimensat(AT_FDCWD, control, old, 0), 0); /* as tar does */
    assert_int_equal(statx(AT_FDCWD, control, 0, STATX_BTIME, &born), 0);
    look(&found);
    assert_int_equal(found.signs.broke_off, (born.stx_mask & STATX_BTIME) == 0);
    data_dir_signs(folder, true, &found); /* postmaster.pid was copied too */
    assert_int_equal(found.signs.broke_off, (born.stx_mask & STATX_BTIME) == 0);
    write_state(control, 6);
    touch("recovery.signal"); /* left from long ago */
    look(&found);
    assert_true(!found.signs.restores && found.signs_errno == 0);
    assert_int_equal(signs_errno_without_files(), EMFILE); /* the control file may have told of a restore */
    touch("backup_label");                                 /* a copy that somebody has just made */
    look(&found);
    assert_true(!found.signs.broke_off && found.signs.restores);
    untouch("recovery.signal");
    untouch("backup_label");
    untouch("lease_guard.break_glass");
    untouch("global/pg_control");
    untouch("global");
}

static uint32_t glass_timeline(void)
{
    struct data_dir_state found;

    assert_int_equal(data_dir_do(folder, &(struct data_dir_order){ .action = DATA_DIR_GLASS }, &found, &ERROR_NONE),
                     STATUS_OK);
    return found.glass_timeline;
}

TEST(the_timeline_under_broken_glass_is_that_of_the_newest_history_file)
{
    static const struct {
        const char *file;
        uint32_t timeline;
    } added[] = { { "pg_wal/000000010000000000000099", 0 },
                  { "lease_guard.break_glass", 1 },
                  { "pg_wal/0000001A.history", 26 },
                  { "pg_wal/00000002.history", 26 },
                  { "standby.signal", 0 } };
    char wal[120];

    (void)snprintf(wal, sizeof wal, "%s/pg_wal", folder);
    assert_int_equal(mkdir(wal, 0700), 0);
    for (size_t i = 0; i < sizeof added / sizeof added[0]; i++) {
        touch(added[i].file);
        assert_int_equal(glass_timeline(), added[i].timeline);
    }
    for (size_t i = 0; i < sizeof added / sizeof added[0]; i++)
        untouch(added[i].file);
    untouch("pg_wal");
}

/* A limit on the size of files stands in for a full disk: the file is created, and its text is refused. */
TEST(a_seal_that_finds_no_room_makes_no_standby)
{
    struct data_dir_state found;
    struct rlimit before;
    enum status status;

    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, before.rlim_max }), 0);
    status = data_dir_do(folder, &(struct data_dir_order){ .action = DATA_DIR_SEAL }, &found, &ERROR_NONE);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    look(&found);
    untouch("standby.signal");
    assert_int_equal(status, STATUS_FAILED);
    assert_false(found.signs.standby);
}

#define OWNER_UID 61234 /* root may look at every process */

static void become_owner(void)
{
    if (geteuid() == 0 && setuid(OWNER_UID) != 0)
        _exit(2);
}

/* Is the folder found empty while its owner runs a process of this name that hides its working directory? */
static bool is_empty_beside(const char *name, bool name_is_readable)
{
    int hidden[2], status;
    pid_t other, looker;
    char byte;

    assert_int_equal(pipe(hidden), 0);
    if ((other = fork()) == 0) {
        become_owner();
        if (prctl(PR_SET_NAME, name) == 0 && prctl(PR_SET_DUMPABLE, 0) == 0 && write(hidden[1], "", 1) == 1)
            (void)sleep(60);
        _exit(2);
    }
    assert_int_equal(close(hidden[1]), 0);
    assert_int_equal(read(hidden[0], &byte, 1), 1);
    assert_int_equal(close(hidden[0]), 0);
    if ((looker = fork()) == 0) {
        struct data_dir_state found;
        struct error err = ERROR_NONE;
        int spare = dup(STDIN_FILENO); /* the lowest free descriptor, which the list of processes will take */
        struct rlimit none_more = { (rlim_t)spare + 1, (rlim_t)spare + 1 };

        if (close(spare) != 0 || (!name_is_readable && setrlimit(RLIMIT_NOFILE, &none_more) != 0))
            abort();
        become_owner();
        _exit(data_dir_do(folder, &inspect, &found, &err) == STATUS_OK && found.life == DATA_DIR_EMPTY ? 0 : 1);
    }
    assert_int_equal(waitpid(looker, &status, 0), looker);
    assert_int_equal(kill(other, SIGKILL), 0);
    assert_int_equal(waitpid(other, NULL, 0), other);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
    return status == 0;
}

/* pgBackRest logs in as postgres by ssh, and so do people. */
TEST(a_hidden_process_of_the_owner_is_in_the_way_only_if_it_may_be_a_server)
{
    assert_true(geteuid() != 0 || chown(folder, OWNER_UID, (gid_t)-1) == 0);
    assert_true(is_empty_beside("sshd", true));
    assert_true(is_empty_beside("(sd-pam)", true));
    assert_true(is_empty_beside("postgres_exporter", true));
    assert_false(is_empty_beside("postgres", true));
    assert_false(is_empty_beside("postmaster", true));
    assert_false(is_empty_beside("postgres", false));
}

/* Does the owner, after a power cut, find nobody attached to the memory that its old lock file names? */
static bool finds_no_attachment(key_t key, int id)
{
    int status;
    pid_t looker;

    write_text(path, "2147483647\n%s\n1\n5432\n/tmp\n*\n%9d %9d\n", folder, (int)key, id);
    assert_true(chmod(path, 0644) == 0 && (geteuid() != 0 || chown(folder, OWNER_UID, (gid_t)-1) == 0));
    if ((looker = fork()) == 0) {
        struct data_dir_state found;
        struct error err = ERROR_NONE;

        become_owner();
        (void)data_dir_do(folder, &inspect, &found, &err);
        _exit(found.attached_count != 0 || strstr(err.text, "shared memory") != NULL);
    }
    assert_int_equal(waitpid(looker, &status, 0), looker);
    return status == 0;
}

TEST(the_id_of_the_old_shared_memory_may_be_another_accounts)
{
    int id = shmget(IPC_PRIVATE, 64, 0600);
    void *memory = shmat(id, NULL, 0);

    assert_int_equal(shmctl(id, IPC_RMID, NULL), 0);
    assert_true(finds_no_attachment(4711, id));
    assert_false(finds_no_attachment(IPC_PRIVATE, id));
    assert_int_equal(shmdt(memory), 0);
}

/* systemd's RemoveIPC does that when the account's last login ends. */
TEST(memory_that_was_removed_under_its_server_still_counts)
{
    int id = shmget(IPC_PRIVATE, 64, 0600);
    void *memory = shmat(id, NULL, 0);
    struct data_dir_state found;

    assert_int_equal(shmctl(id, IPC_RMID, NULL), 0);
    write_text(path, "%d\n%s\n1\n5432\n/tmp\n*\n4711 %d\n", (int)getpid(), folder, id);
    look(&found);
    assert_int_equal(shmdt(memory), 0);
    assert_int_equal(found.attached_count, 1);
}

TEST(key_and_id_of_the_old_shared_memory_may_be_another_servers)
{
    int made[2], id = -1;
    pid_t other;
    bool alone;

    assert_int_equal(pipe(made), 0);
    if ((other = fork()) == 0) {
        become_owner();
        id = shmget(IPC_PRIVATE, 64, 0600);
        (void)shmat(id, NULL, 0);
        if (prctl(PR_SET_NAME, "postgres") == 0 && prctl(PR_SET_DUMPABLE, 1) == 0 && shmctl(id, IPC_RMID, NULL) == 0 &&
            write(made[1], &id, sizeof id) > 0)
            (void)sleep(60);
        _exit(2);
    }
    assert_true(close(made[1]) == 0 && read(made[0], &id, sizeof id) > 0 && close(made[0]) == 0);
    alone = finds_no_attachment(IPC_PRIVATE, id);
    assert_true(kill(other, SIGKILL) == 0 && waitpid(other, NULL, 0) == other);
    assert_true(alone);
}
