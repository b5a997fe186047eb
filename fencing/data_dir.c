#include "fencing/data_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "fencing/data_dir_signs.h"
#include "fencing/lease_guard/seal.h"

#define PROCESSES_MAX 16384 /* of one server; the list lies on the stack of data_dir_job's thread */
#define RESERVED_MAX 1000   /* timelines at once; a greater jump cannot be genuine */
#define NO_WAIT (-1)
#define FIRST_PID_NAMESPACE 4026531836U /* its number in every Linux since 3.8: PROC_PID_INIT_INO */

struct directory {
    const char *path;
    struct stat stat;
    const atomic_bool *withdrawn; /* of the order */
};

struct processes {
    uint32_t count;
    pid_t pids[PROCESSES_MAX];
};

/* What postmaster.pid says; zeros when there is none. */
struct lock_file {
    pid_t postmaster;
    bool stopping;
    bool has_memory;
    key_t memory_key;
    int memory_id;
};

static enum status failed(struct error *err, const char *what, const char *path)
{
    return error_set(err, STATUS_FAILED, "cannot %s %s: %s", what, path, strerror(errno));
}

static enum status directory_open(struct directory *d, const char *path, struct error *err)
{
    d->path = path;
    if (stat(path, &d->stat) != 0)
        return failed(err, "look at data directory", path);
    if (!S_ISDIR(d->stat.st_mode))
        return error_set(err, STATUS_INVALID, "%s is not a directory", path);
    if (geteuid() != 0 && geteuid() != d->stat.st_uid)
        return error_set(err, STATUS_FAILED, "processes of %s can be seen only by root and by its owner (uid %u)", path,
                         (unsigned)d->stat.st_uid);
    return STATUS_OK;
}

/* The path, without links, tells the directory from a snapshot that is mounted elsewhere. Inode and time of birth tell it from a copy that has taken its path. The device is
 * left out, because its number may change at each boot. Never 0. */
static directory_id directory_identify(const struct directory *d)
{
    uint64_t signs[] = { d->stat.st_ino, 0, 0 };
    char resolved[PATH_MAX];
    const char *path = realpath(d->path, resolved) != NULL ? resolved : d->path;
    struct statx more;

    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &more) == 0 && (more.stx_mask & STATX_BTIME) != 0) {
        signs[1] = (uint64_t)more.stx_btime.tv_sec;
        signs[2] = more.stx_btime.tv_nsec;
    }
    return crc32c(crc32c(0, path, strlen(path)), signs, sizeof signs) | 1u;
}

/* A shell that somebody left in the directory is no server, and nor is postgres_exporter. "postgres (deleted)" is one, after an upgrade. */
static bool is_postgres(const char *exe)
{
    const char *name = strrchr(exe, '/');

    name = strstr(name != NULL ? name + 1 : exe, "postgres");
    return name != NULL && strspn(name + strlen("postgres"), "abcdefghijklmnopqrstuvwxyz_-") == 0;
}

/* What any account can read about a process. All zero: the process is gone, or could not be read. */
struct process_sign {
    char name[16];
    char state; /* a letter of proc(5) */
};

static struct process_sign process_sign(pid_t pid)
{
    struct process_sign sign = { "", '\0' };
    char path[64];
    char text[256];
    const char *begin, *end;
    FILE *file;

    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    file = fopen(path, "re");
    if (file == NULL)
        return sign;
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    (void)fclose(file);
    begin = strchr(text, '(');
    end = strrchr(text, ')'); /* the name between them may hold anything */
    if (begin == NULL || end == NULL || strlen(end) < 3)
        return sign;
    (void)snprintf(sign.name, sizeof sign.name, "%.*s", (int)(end - begin - 1), begin + 1);
    sign.state = end[2];
    return sign;
}

/* For a process whose `cwd` only root may look at. A zombie has ended, and has no memory and no files any more. A login of PostgreSQL's account brings
 * such processes too (sshd, sd-pam), and must not keep the server from being fenced or started. Only a name that was read clears a process. */
static bool may_be_postgres(pid_t pid)
{
    struct process_sign sign = process_sign(pid);

    return sign.state != 'Z' && sign.state != 'X' &&
           (sign.state == '\0' || is_postgres(sign.name) || strcmp(sign.name, "postmaster") == 0);
}

/* Like stat, but fills only device and inode, and from the cache: another service's server may stand on a mount that hangs. A seccomp filter may refuse
 * statx, and that must hide no process. */
static int stat_cached(const char *path, struct stat *out)
{
    struct statx cached;

    if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &cached) != 0)
        return stat(path, out);
    out->st_dev = makedev(cached.stx_dev_major, cached.stx_dev_minor);
    out->st_ino = cached.stx_ino;
    return 0;
}

/* STATUS_OK: the process belongs to a server of this directory. STATUS_NOT_FOUND: it does not, or it is gone. */
static enum status process_check(const struct directory *d, pid_t pid, struct error *err)
{
    char path[64];
    char exe[PATH_MAX] = "";
    struct stat process;
    struct stat cwd;

    (void)snprintf(path, sizeof path, "/proc/%d", (int)pid);
    if (stat(path, &process) != 0)
        return STATUS_NOT_FOUND;
    (void)snprintf(path, sizeof path, "/proc/%d/exe", (int)pid);
    if (readlink(path, exe, sizeof exe - 1) > 0) {
        if (!is_postgres(exe))
            return STATUS_NOT_FOUND;
        (void)snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
        if (stat_cached(path, &cwd) == 0)
            return cwd.st_dev == d->stat.st_dev && cwd.st_ino == d->stat.st_ino ? STATUS_OK : STATUS_NOT_FOUND;
    }
    if ((errno == EACCES || errno == EPERM) && process.st_uid == d->stat.st_uid && may_be_postgres(pid))
        return error_set(err, STATUS_FAILED,
                         "process %d cannot be looked at: run it with coordd's user and group (Debian: chgrp postgres "
                         "%s, and restart it)",
                         (int)pid, d->path);
    return STATUS_NOT_FOUND; /* it ended meanwhile, is a zombie, a kernel thread or another program, or is another user's: a server runs as the owner */
}

static enum status processes_find(const struct directory *d, struct processes *found, struct error *err)
{
    DIR *proc = opendir("/proc");
    const struct dirent *entry;
    enum status status = STATUS_OK;

    found->count = 0;
    if (proc == NULL)
        return failed(err, "open", "/proc");
    errno = 0;
    while (status == STATUS_OK && (entry = readdir(proc)) != NULL) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid <= 0)
            continue;
        status = process_check(d, pid, err);
        if (status == STATUS_OK && found->count == PROCESSES_MAX)
            status = error_set(err, STATUS_FULL, "more than %d processes stand in %s", PROCESSES_MAX, d->path);
        else if (status == STATUS_OK)
            found->pids[found->count++] = pid;
        else if (status == STATUS_NOT_FOUND)
            status = STATUS_OK;
        errno = 0;
    }
    if (status == STATUS_OK && errno != 0)
        status = failed(err, "read", "/proc");
    (void)closedir(proc);
    return status;
}

/* Line 1 is the postmaster's process id (negative for a stand-alone backend), line 7 the shared memory's key and id, line 8 what it does. */
static enum status lock_file_read(const struct directory *d, struct lock_file *lock, struct error *err)
{
    char path[PATH_MAX];
    char line[1024];
    FILE *file;
    long pid = 0;

    memset(lock, 0, sizeof *lock);
    (void)snprintf(path, sizeof path, "%s/postmaster.pid", d->path);
    file = fopen(path, "re");
    if (file == NULL)
        return errno == ENOENT ? STATUS_OK : failed(err, "open", path);
    for (int number = 1; number <= 8 && fgets(line, sizeof line, file) != NULL; number++) {
        unsigned long key;
        int id;

        if (number == 1)
            pid = strtol(line, NULL, 10);
        if (number == 8)
            lock->stopping = strncmp(line, "stopping", 8) == 0;
        if (number == 7 && sscanf(line, "%lu %d", &key, &id) == 2) {
            lock->has_memory = true;
            lock->memory_key = (key_t)key;
            lock->memory_id = id;
        }
    }
    (void)fclose(file);
    /* A number out of range, cut to a pid_t, could become 0, -1 or another process. */
    lock->postmaster = pid >= -INT_MAX && pid <= INT_MAX ? (pid_t)labs(pid) : 0;
    if (lock->postmaster == 0)
        return error_set(err, STATUS_FAILED,
                         "%s holds no process id: a server may be starting; if none is, remove that file", path);
    return STATUS_OK;
}

/* 0: the process is gone. */
static ino_t pid_namespace_of(const char *process)
{
    char path[64];
    struct stat name;

    (void)snprintf(path, sizeof path, "/proc/%s/ns/pid", process);
    return stat(path, &name) == 0 ? name.st_ino : 0;
}

/* Like IPC_STAT, also for another account's memory: the ids begin at 0 after each boot, so the one in an old lock file is soon somebody else's. */
static bool memory_stat(int id, struct shmid_ds *out)
{
    struct shm_info all;

    if (shmctl(id, IPC_STAT, out) == 0)
        return true;
    if (errno != EACCES)
        return false;
    for (int index = shmctl(0, SHM_INFO, (struct shmid_ds *)&all); index >= 0; index--)
        if (shmctl(index, SHM_STAT_ANY, out) == id)
            return true;
    errno = EACCES;
    return false;
}

/* A server's key is its directory's inode number, and directories on two volumes often have the same. */
static bool is_another_server(const struct directory *d, pid_t creator)
{
    struct error err = ERROR_NONE;
    char name[16];

    (void)snprintf(name, sizeof name, "%d", (int)creator);
    /* In another namespace it could be this directory's postmaster, under another number. */
    return pid_namespace_of(name) != 0 && pid_namespace_of(name) == pid_namespace_of("self") &&
           is_postgres(process_sign(creator).name) && process_check(d, creator, &err) == STATUS_NOT_FOUND;
}

/* `seen`: the shared memory exists here, and its creator has this postmaster's process id in our namespace. */
static enum status memory_attached(const struct directory *d, const struct lock_file *lock, uint64_t *attached,
                                   bool *seen, struct error *err)
{
    struct shmid_ds memory;

    *attached = 0;
    *seen = false;
    if (!lock->has_memory)
        return STATUS_OK; /* the server died before it had any, or none was started since a clean stop */
    if (!memory_stat(lock->memory_id, &memory)) {
        if (errno == EINVAL || errno == EIDRM)
            return STATUS_OK; /* gone */
        return error_set(err, STATUS_FAILED, "shared memory %d of %s cannot be looked at: %s", lock->memory_id, d->path,
                         strerror(errno));
    }
    /* Memory that ipcrm or RemoveIPC has removed under a running server has lost its key. */
    if (memory.shm_cpid == lock->postmaster
            ? memory.shm_perm.__key != lock->memory_key && (memory.shm_perm.mode & SHM_DEST) == 0
            : memory.shm_perm.__key != lock->memory_key || is_another_server(d, memory.shm_cpid))
        return STATUS_OK; /* the id was reused for other memory: ours is gone */
    *attached = (uint64_t)memory.shm_nattch;
    *seen = memory.shm_cpid == lock->postmaster;
    return STATUS_OK;
}

static enum status not_here(const struct directory *d, struct error *err)
{
    return error_set(
        err, STATUS_FAILED,
        "the server of %s runs, or ran last, where it cannot be looked at: coordd must run in PostgreSQL's PID "
        "and IPC namespaces (if no server is left there, start it)",
        d->path);
}

/* In another PID namespace a process has another number than the one in postmaster.pid, so a living postmaster would look absent. */
static enum status processes_are_here(const struct directory *d, const struct processes *found, struct error *err)
{
    ino_t here = pid_namespace_of("self");

    for (uint32_t i = 0; i < found->count; i++) {
        char process[16];
        ino_t theirs;

        (void)snprintf(process, sizeof process, "%d", (int)found->pids[i]);
        theirs = pid_namespace_of(process);
        if (theirs != 0 && theirs != here)
            return not_here(d, err);
    }
    return STATUS_OK;
}

static bool processes_hold(const struct processes *found, pid_t pid)
{
    for (uint32_t i = 0; i < found->count; i++)
        if (found->pids[i] == pid)
            return true;
    return false;
}

static enum status inspect(const struct directory *d, struct processes *found, struct data_dir_state *state,
                           struct error *err)
{
    struct lock_file lock;
    struct control control;
    bool memory_seen;
    /* Before the processes are listed, since a server that starts later starts closed. And again afterwards, since it may just have ended. */
    int locked = data_dir_locked(d->path);
    enum status read = lock_file_read(d, &lock, err);

    data_dir_signs(d->path, lock.postmaster != 0, state); /* also after an error: broken glass must end a rejoin */
    if (read != STATUS_OK || processes_find(d, found, err) != STATUS_OK ||
        processes_are_here(d, found, err) != STATUS_OK ||
        memory_attached(d, &lock, &state->attached_count, &memory_seen, err) != STATUS_OK)
        return err->status;
    state->process_count = found->count;
    state->some_process = found->count > 0 ? found->pids[0] : 0;
    if (lock.postmaster != 0 && processes_hold(found, lock.postmaster)) {
        state->life = DATA_DIR_RUNNING;
        state->postmaster = lock.postmaster;
        state->stands_still = process_sign(lock.postmaster).state == 'T';
        if (lock.stopping && data_dir_control(d->path, &control)) {
            state->written_out = control.state == CONTROL_SHUT_DOWN;
            state->awaits_clients = control.state == CONTROL_IN_PRODUCTION;
        }
    } else if (found->count > 0 || state->attached_count > 0) {
        state->life = DATA_DIR_ORPHANED;
    } else if (locked != 0 && (locked = data_dir_locked(d->path)) != 0) {
        return locked < 0 ? failed(err, "ask for the locks of", d->path)
                          : error_set(err, STATUS_FAILED,
                                      "a server in another container still has %s: end it there; coordd must run in "
                                      "PostgreSQL's PID and IPC namespaces",
                                      d->path);
    } else if (lock.postmaster != 0 && !memory_seen && pid_namespace_of("self") != FIRST_PID_NAMESPACE) {
        return not_here(d, err); /* no clean shutdown, and the server may run in a namespace that we cannot see */
    } else {
        state->life = DATA_DIR_EMPTY;
        state->stranger = lock.postmaster != 0 && kill(lock.postmaster, 0) == 0 ? lock.postmaster : 0;
    }
    return STATUS_OK;
}

static enum status holds(const struct directory *d, pid_t pid, struct error *err)
{
    enum status status = process_check(d, pid, err);

    if (status == STATUS_NOT_FOUND)
        return error_set(err, STATUS_NOT_FOUND, "process %d is not a PostgreSQL server's in %s", (int)pid, d->path);
    return status;
}

/* The descriptor pins the process, so it is checked again once its number cannot pass to another one. The descriptor becomes readable when
 * the process ends, also before its parent has waited for it. */
static enum status process_signal(const struct directory *d, pid_t pid, int signal_number, int wait_ms,
                                  struct error *err)
{
    struct pollfd process = { .fd = pidfd_open(pid, 0), .events = POLLIN };
    enum status status;

    if (process.fd < 0)
        return errno == ESRCH ? STATUS_OK : error_set(err, STATUS_FAILED, "process %d: %s", (int)pid, strerror(errno));
    status = process_check(d, pid, err);
    if (status == STATUS_OK && d->withdrawn != NULL && atomic_load(d->withdrawn))
        status = error_set(err, STATUS_CANCELED, "the order for %s was withdrawn", d->path);
    if (status == STATUS_OK && pidfd_send_signal(process.fd, signal_number, NULL, 0) != 0 && errno != ESRCH)
        status = error_set(err, STATUS_FAILED, "signal %d to process %d: %s", signal_number, (int)pid, strerror(errno));
    if (status == STATUS_OK && wait_ms != NO_WAIT && poll(&process, 1, wait_ms) != 1)
        status =
            error_set(err, STATUS_TIMED_OUT, "server %d of %s does not end within %d ms", (int)pid, d->path, wait_ms);
    (void)close(process.fd);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status; /* the number is another process's by now */
}

static enum status end_in_order(const struct directory *d, uint32_t timeout_ms, struct data_dir_end *end,
                                struct error *err)
{
    struct lock_file lock;
    struct control control;

    if (lock_file_read(d, &lock, err) != STATUS_OK)
        return err->status;
    if (lock.postmaster != 0 && process_signal(d, lock.postmaster, SIGINT, (int)timeout_ms, err) != STATUS_OK)
        return err->status;
    if (data_dir_control(d->path, &control) && control.state == CONTROL_SHUT_DOWN)
        *end = (struct data_dir_end){ .known = true, .timeline = control.timeline, .last_record = control.checkpoint };
    return STATUS_OK;
}

static enum status signal_all(const struct directory *d, const struct data_dir_order *order, int signal_number,
                              struct error *err)
{
    struct data_dir_state state = { .postmaster = 0 };
    struct processes found;
    enum status status = inspect(d, &found, &state, err);

    if ((order->action == DATA_DIR_KILL || order->pid != 0) && state.postmaster != 0 && state.postmaster != order->pid)
        return status; /* it has started since the caller looked */
    /* Kill the postmaster first: it would restart the processes that die. */
    if (status == STATUS_OK && state.postmaster != 0)
        status = process_signal(d, state.postmaster, signal_number, NO_WAIT, err);
    for (uint32_t i = 0; status == STATUS_OK && order->action != DATA_DIR_STOP && i < found.count; i++)
        status = process_signal(d, found.pids[i], signal_number, NO_WAIT, err);
    return status;
}

/* A server that is starting stands in the directory before it writes the file, so the directory is not empty then. */
static enum status unlock(const struct directory *d, struct processes *found, struct data_dir_state *state,
                          struct error *err)
{
    char path[PATH_MAX];

    if (inspect(d, found, state, err) != STATUS_OK)
        return err->status;
    (void)snprintf(path, sizeof path, "%s/postmaster.pid", d->path);
    return state->stranger == 0 || unlink(path) == 0 ? STATUS_OK : failed(err, "remove", path);
}

/* The file is on the disk when this returns. An existing file stays as it is. `times`: NULL for now. With another time the seal would make a primary a
 * standby, so the file gets its name only after its times. It gets it even if its text has found no room. */
static enum status file_write(const struct directory *d, int directory_fd, const char *name, const char *text,
                              const struct timespec times[2], struct error *err)
{
    static const char draft[] = "coord.new";
    enum status status = STATUS_OK;
    int fd;

    if (faccessat(directory_fd, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        return STATUS_OK;
    (void)unlinkat(directory_fd, draft, 0);
    fd = openat(directory_fd, draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return failed(err, "create a file in", d->path);
    if (geteuid() == 0 && fchown(fd, d->stat.st_uid, d->stat.st_gid) != 0)
        status = failed(err, "give a file to the owner of", d->path);
    else if (write(fd, text, strlen(text)) != (ssize_t)strlen(text))
        status = failed(err, "write a file in", d->path);
    if ((futimens(fd, times) != 0 || fsync(fd) != 0 ||
         (linkat(directory_fd, draft, directory_fd, name, 0) != 0 && errno != EEXIST)) &&
        status == STATUS_OK)
        status = failed(err, "write a file in", d->path);
    (void)unlinkat(directory_fd, draft, 0);
    (void)close(fd);
    return status;
}

/* For file_write(); -1: see err. */
static int directory_for_files(const struct directory *d, const char *below, struct error *err)
{
    char full[PATH_MAX];
    int fd;

    (void)snprintf(full, sizeof full, "%s/%s", d->path, below);
    fd = open(full, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        (void)failed(err, "open", full);
    return fd;
}

static enum status directory_written(int fd, const char *path, enum status status, struct error *err)
{
    if (status == STATUS_OK && fsync(fd) != 0)
        status = failed(err, "sync", path);
    (void)close(fd);
    return status;
}

static bool is_empty(const struct directory *d)
{
    struct data_dir_state state = { .postmaster = 0 };
    struct processes found;
    struct error ignored = ERROR_NONE; /* the caller's next look tells it */

    return inspect(d, &found, &state, &ignored) == STATUS_OK && state.life == DATA_DIR_EMPTY;
}

/* The file is looked for first: whoever has removed it by then stands in the directory. */
static enum status seal(const struct directory *d, bool only_empty, bool *unsealed, struct error *err)
{
    const struct timespec times[] = { { .tv_sec = SEAL_TIME }, { .tv_sec = SEAL_TIME } };
    int fd = directory_for_files(d, ".", err);

    if (fd < 0)
        return err->status;
    if (faccessat(fd, SEAL_FILE, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        return directory_written(fd, d->path, STATUS_OK, err);
    *unsealed = only_empty && !is_empty(d);
    return directory_written(fd, d->path, *unsealed ? STATUS_OK : file_write(d, fd, SEAL_FILE, SEAL_TEXT, times, err),
                             err);
}

static enum status reserve(const struct directory *d, uint32_t timeline, uint32_t next, struct error *err)
{
    static const char reserved[] = "# reserved by coord: another server may have made this timeline\n";
    char name[32];
    enum status status = STATUS_OK;
    int fd;

    if (next <= timeline + 1)
        return STATUS_OK;
    fd = directory_for_files(d, "pg_wal", err);
    if (fd < 0)
        return err->status;
    for (uint32_t i = timeline + 1; status == STATUS_OK && i < next && i - timeline <= RESERVED_MAX; i++) {
        (void)snprintf(name, sizeof name, "%08" PRIX32 ".history", i);
        status = file_write(d, fd, name, reserved, NULL, err);
    }
    return directory_written(fd, d->path, status, err);
}

enum status data_dir_do(const char *path, const struct data_dir_order *order, struct data_dir_state *state,
                        struct error *err)
{
    struct directory d = { .withdrawn = order->withdrawn };
    struct processes found;
    char rejoining[PATH_MAX];

    (void)snprintf(rejoining, sizeof rejoining, "%s.rejoining", path);
    *state =
        (struct data_dir_state){ .signs.rejoining = order->action == DATA_DIR_INSPECT && access(rejoining, F_OK) == 0 };
    state->boxed_in = access(dirname(rejoining), W_OK) != 0;
    if (directory_open(&d, path, err) != STATUS_OK)
        return err->status;
    state->directory = directory_identify(&d);
    if (order->directory != 0 && order->directory != state->directory)
        return error_set(
            err, STATUS_REFUSED,
            "the server that held the lease ran in another directory than data_dir is now: correct that key, "
            "or make sure that it has stopped and approve --fenced");
    switch (order->action) {
    case DATA_DIR_INSPECT:
        return inspect(&d, &found, state, err);
    case DATA_DIR_GLASS:
        data_dir_signs(path, false, state);
        return STATUS_OK;
    case DATA_DIR_HOLDS:
        return holds(&d, order->pid, err);
    case DATA_DIR_VOLUMES:
        return data_dir_volumes(path, &state->volumes, err);
    case DATA_DIR_STOP:
        return signal_all(&d, order, SIGQUIT, err);
    case DATA_DIR_WAKE:
        return signal_all(&d, order, SIGCONT, err);
    case DATA_DIR_KILL:
        return signal_all(&d, order, SIGKILL, err);
    case DATA_DIR_UNLOCK:
        return unlock(&d, &found, state, err);
    case DATA_DIR_SEAL:
    case DATA_DIR_SEAL_EMPTY:
        return seal(&d, order->action == DATA_DIR_SEAL_EMPTY, &state->unsealed, err);
    case DATA_DIR_END:
        return end_in_order(&d, order->timeout_ms, &state->end, err);
    case DATA_DIR_RESERVE:
        return reserve(&d, order->timeline, order->next, err);
    }
    return error_set(err, STATUS_INVALID, "no such order for %s", path);
}
