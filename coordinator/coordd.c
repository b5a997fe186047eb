/* The coordinator of one node: options, configuration, then the daemon. */
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <malloc.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/field.h"
#include "base/text.h"
#include "config/config.h"
#include "config/reference.h"
#include "daemon/daemon.h"
#include "daemon/recover.h"
#include "io/log.h"
#include "io/tls_flood.h"

#define EXIT_USAGE 2 /* docs/man/coordd.8 lists all of them; 42 is daemon.h's */
#define DEFAULT_CONFIG "/etc/coord/node.yaml"
#define OWN_PAGES_BYTES (128 * 1024) /* glibc's own first threshold */
#define OPEN_FILES 65536

static const char usage[] =
    "usage: coordd run [-c FILE]         run this node in the foreground; logs go to stderr\n"
    "       coordd bootstrap [-c FILE]   once, at each first member: create data_dir of a new cluster\n"
    "       coordd join [-c FILE] --cluster ID [--generation N]   once, at a node that `coordctl members add` has "
    "named\n"
    "       coordd recover [-c FILE] [--before ENTRY | --state TIME] [--force --reason TEXT --confirm CLUSTER]\n"
    "                                    when most voters are lost for good, no node gets past an entry of the log, or "
    "a stolen\n"
    "                                    key has written into it\n"
    "       coordd quarantine [-c FILE]  put the log of a damaged data_dir aside and say how the node comes back\n"
    "       coordd config sample         print a commented node file\n"
    "       coordd --help | --version\n"
    "FILE defaults to " DEFAULT_CONFIG "; `coordctl config check FILE` explains its mistakes.\n"
    "SIGTERM and SIGINT end it, SIGHUP reads its certificates again.\n"
    "Exit codes: 0 ended by a signal, 1 could not start (the last line says why), 2 usage,\n"
    "3 data_dir is damaged or was emptied (coordd quarantine gets out), 4 this node was removed from the cluster, 42 a "
    "write to data_dir failed or a log entry "
    "cannot be applied: look at the last line, then start it again.\n";

struct command_line {
    const char *path;
    const char *cluster;
    uint64_t generation;
    struct recover_line recover;
};

static const struct option options[] = {
    { "cluster", required_argument, NULL, 'C' }, { "generation", required_argument, NULL, 'G' },
    { "force", no_argument, NULL, 'F' },         { "reason", required_argument, NULL, 'R' },
    { "confirm", required_argument, NULL, 'Y' }, { "before", required_argument, NULL, 'B' },
    { "state", required_argument, NULL, 'S' },   { NULL, 0, NULL, 0 }
};

static int load(struct node_config *config, const char *path)
{
    struct error err = ERROR_NONE;

    if (config_load(config, path, &err) == STATUS_OK)
        return EXIT_SUCCESS;
    /* The file's lines are not quoted: they may hold a secret, and this goes to the journal. */
    (void)fprintf(stderr, "%s\nto see each mistake in its line: coordctl config check %s\n", err.text, path);
    return EXIT_FAILURE;
}

/* Root could write into the data_dir of another account, and that account's coordd would then not start. Before data_dir exists, its parent tells the account. */
static bool refuses_root(const char *data_dir, const char *verb)
{
    char copy[PATH_MAX], name[64], become[100];
    const char *path = data_dir;
    const struct passwd *owner;
    struct stat st;

    text_set(copy, sizeof copy, "%s", data_dir);
    if (access(data_dir, F_OK) != 0)
        path = dirname(copy);
    if (geteuid() != 0 || stat(path, &st) != 0 || st.st_uid == 0)
        return false;
    owner = getpwuid(st.st_uid); /* NULL: as on a container's volume, or in a rescue system */
    if (owner != NULL) {
        text_set(name, sizeof name, "%s", owner->pw_name);
        text_set(become, sizeof become, "runuser -u %s", name);
    } else {
        text_set(name, sizeof name, "user %u", st.st_uid);
        text_set(become, sizeof become, "setpriv --reuid=%u --regid=%u --clear-groups", st.st_uid, st.st_gid);
    }
    (void)fprintf(
        stderr,
        "coordd %s: %s belongs to %s, who could not read the files that root writes there; nothing was changed\n"
        "  way out: %s -- coordd %s, with the same options\n",
        verb, path, name, become, verb);
    return true;
}

static int bootstrap(const struct node_config *config)
{
    struct rnode_member members[NODES_MAX];
    struct error err = ERROR_NONE;

    for (unsigned i = 0; i < config->cluster_count; i++) {
        members[i] = (struct rnode_member){ .id = config->cluster[i].id, .voter = true };
        (void)text_copy(members[i].address, sizeof members[i].address, config->cluster[i].address);
    }
    if (storage_uv_bootstrap(config->data_dir, members, config->cluster_count, config->id, &err) != STATUS_OK) {
        (void)fprintf(stderr, "coordd bootstrap: %s\n", err.text);
        return EXIT_FAILURE;
    }
    (void)printf("%s: node %s (id %" PRIu64 ") of a cluster of %" PRIu32
                 " is ready; now: systemctl enable --now coordd\n",
                 config->data_dir, config->node, config->id, config->cluster_count);
    return EXIT_SUCCESS;
}

static int join(const struct node_config *config, const struct command_line *line)
{
    struct storage_identity identity = { .id = config->id };
    struct error err = ERROR_NONE;
    char *end;

    identity.cluster = strtoull(line->cluster, &end, 16);
    if (strlen(line->cluster) != 16 || *end != '\0' || line->generation == 0) {
        (void)fprintf(stderr, "coordd join: --cluster: the 16 digits that `coordctl members add` has printed; "
                              "--generation: a number above 0\n");
        return EXIT_USAGE;
    }
    (void)text_copy(identity.address, sizeof identity.address, config_own(config)->address);
    if (storage_uv_join(config->data_dir, &identity, line->generation, &err) != STATUS_OK) {
        (void)fprintf(stderr, "coordd join: %s\n", err.text);
        return EXIT_FAILURE;
    }
    (void)printf("%s: node %s (id %" PRIu64 ") waits for the leader of cluster %s, generation %" PRIu64
                 "; now: systemctl enable --now coordd\n",
                 config->data_dir, config->node, config->id, line->cluster, line->generation);
    return EXIT_SUCCESS;
}

/* The way out of exit code 3. Moves the log aside, where it can be examined but is never used again. Deletes nothing. */
static int quarantine(const struct node_config *config)
{
    struct storage_identity identity;
    struct error err = ERROR_NONE;
    char moved_to[PATH_MAX];

    if (storage_uv_quarantine(config->data_dir, &identity, moved_to, sizeof moved_to, &err) != STATUS_OK) {
        (void)fprintf(stderr, "coordd quarantine: %s\n", err.text);
        return EXIT_FAILURE;
    }
    if (identity.id == 0)
        identity.id = config->id; /* its identity is what is damaged */
    (void)printf(
        "the log of node %s (id %" PRIu64 ") is now %s\n"
        "This id cannot be used again: the node may have lost entries that it acknowledged. At a running node, type:\n"
        "  coordctl members remove %" PRIu64 "\n" /* by then the name may be its successor's */
        "  coordctl members add %s --site %s --address %s%s   (prints the new id and what to do here)\n",
        config->node, identity.id, moved_to, identity.id, config->node, config->site, config_own(config)->address,
        config->witness ? " --witness" : "");
    return EXIT_SUCCESS;
}

/* coord-supervise lies beside this program. */
static bool supervise_beside(char *out, size_t capacity_bytes)
{
    char self[PATH_MAX];
    ssize_t length = readlink("/proc/self/exe", self, sizeof self - 1);
    char *slash;

    if (length <= 0)
        return false;
    self[length] = '\0';
    slash = strrchr(self, '/');
    if (slash == NULL)
        return false;
    *slash = '\0';
    return snprintf(out, capacity_bytes, "%s/coord-supervise", self) < (int)capacity_bytes && access(out, X_OK) == 0;
}

/* Each look at a lost site holds a socket until its timeout, so a disaster is when a node needs most. No more than OPEN_FILES: some programs
 * that coordd starts close every possible descriptor in turn. */
static void allow_open_files(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= OPEN_FILES)
        return;
    files.rlim_cur = files.rlim_max < OPEN_FILES ? files.rlim_max : OPEN_FILES;
    (void)setrlimit(RLIMIT_NOFILE, &files); /* up to the hard limit it cannot fail */
}

/* Every signal to PostgreSQL goes through a pidfd. Without one, that would first be noticed when a fence fails. */
static bool can_signal(void)
{
    int self = pidfd_open(getpid(), 0);
    bool can = self >= 0 && pidfd_send_signal(self, 0, NULL, 0) == 0;

    if (self >= 0)
        (void)close(self);
    return can;
}

static int run(const struct node_config *config, const char *path)
{
    char supervise[PATH_MAX + 32];

    if (!supervise_beside(supervise, sizeof supervise)) {
        (void)fprintf(stderr, "coordd: coord-supervise is not beside coordd: install both into one directory\n");
        return EXIT_FAILURE;
    }
    if (config->local_count > 0 && !can_signal()) {
        (void)fprintf(stderr, "coordd: it could not stop PostgreSQL: run it on Linux 5.3 or later, and let a "
                              "container allow pidfd_open and pidfd_send_signal\n");
        return EXIT_FAILURE;
    }
    /* libpq would send PGPASSWORD to any server that asks for a password, and the servers come from the cluster's configuration. */
    (void)unsetenv("PGPASSWORD");
    (void)unsetenv("PGSERVICE"); /* its file may hold one */
    /* The login to our own server would go to this address instead of its socket. The probes pass a hostaddr of their own. */
    (void)unsetenv("PGHOSTADDR");
    (void)unsetenv("PGTARGETSESSIONATTRS");
    (void)unsetenv("PGCLIENTENCODING"); /* it would win over PG_OWN_OPTIONS */
    (void)signal(SIGPIPE, SIG_IGN);
    allow_open_files();
    tls_flood_limit();
    log_set_level(config->log_level);
    return daemon_run(config, path, supervise);
}

/* 0: it is no number above 0. */
static uint64_t positive(const char *text)
{
    int64_t number;

    return field_number(FIELD_INT, text, &number) && number > 0 ? (uint64_t)number : 0;
}

/* An option that is ignored, or an empty shell variable, would make a verb do something else than was meant: `bootstrap --cluster ID` a second cluster, and
 * `recover --state ""` a recovery from the log. */
static const char *option_refused(const char *verb, int code, const char *word)
{
    const char *own = text_equal(verb, "join") ? "cCG" : text_equal(verb, "recover") ? "cFRYBS" : "c";

    if (strchr(own, code) == NULL)
        return "is not an option of this command";
    if (code != 'F' && (optarg[0] == '\0' || (optarg == word && strncmp(optarg, "--", 2) == 0)))
        return "lacks its value";
    return (code == 'G' || code == 'B') && positive(optarg) == 0 ? "needs a number above 0" : NULL;
}

static bool take_options(int argc, char **argv, struct command_line *line)
{
    int code, place = 0;

    optind = 2;
    while ((code = getopt_long(argc, argv, "c:", options, &place)) != -1 && code != '?') {
        const char *why = option_refused(argv[1], code, argv[optind - 1]);

        if (why != NULL) {
            (void)fprintf(stderr, "coordd %s: -%s%s %s\n", argv[1], code == 'c' ? "c" : "-",
                          code == 'c' ? "" : options[place].name, why);
            return false;
        }
        if (code == 'c')
            line->path = optarg;
        else if (code == 'C')
            line->cluster = optarg;
        else if (code == 'G')
            line->generation = positive(optarg);
        else if (code == 'F')
            line->recover.force = true;
        else if (code == 'R')
            line->recover.reason = optarg;
        else if (code == 'Y')
            line->recover.confirm = optarg;
        else if (code == 'S')
            line->recover.state = optarg;
        else
            line->recover.before = positive(optarg);
    }
    return code == -1 && optind == argc;
}

/* Otherwise the next file that is opened takes such a place, and the log's lines would go into it. */
static void fill_standard_descriptors(void)
{
    int fd;

    while ((fd = open("/dev/null", O_RDWR)) >= 0 && fd <= STDERR_FILENO)
        continue;
    if (fd >= 0)
        (void)close(fd);
}

int main(int argc, char **argv)
{
    static struct node_config config;
    struct command_line line = {
        .path = DEFAULT_CONFIG, .cluster = "", .generation = 1, .recover = { .state = "", .reason = "", .confirm = "" }
    };
    const char *verb = argc > 1 ? argv[1] : "";

    fill_standard_descriptors();
    if (strcmp(verb, "--help") == 0 || strcmp(verb, "-h") == 0 || strcmp(verb, "help") == 0) {
        (void)fputs(usage, stdout);
        return EXIT_SUCCESS;
    }
    if (strcmp(verb, "--version") == 0) {
        (void)puts("coordd " COORD_VERSION);
        return EXIT_SUCCESS;
    }
    if (strcmp(verb, "config") == 0 && argc == 3 && strcmp(argv[2], "sample") == 0) {
        char *sample = reference_sample(config_record());

        (void)fputs(sample, stdout);
        free(sample);
        return EXIT_SUCCESS;
    }
    if (!text_has_word("run bootstrap join quarantine recover", verb) || !take_options(argc, argv, &line)) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    /* A large block gets pages of its own, which take no memory while unused and go back when it is freed. Unless the threshold is set, glibc raises it at
     * the first free() of such a block; then calloc touches all of the next ones, and the heap keeps them. */
    (void)mallopt(M_MMAP_THRESHOLD, OWN_PAGES_BYTES);
    node_uv_prepare_process();
    if (load(&config, line.path) != EXIT_SUCCESS || refuses_root(config.data_dir, verb))
        return EXIT_FAILURE;
    if (strcmp(verb, "quarantine") == 0)
        return quarantine(&config);
    if (strcmp(verb, "recover") == 0)
        return recover_run(&config, &line.recover);
    if (strcmp(verb, "join") == 0)
        return join(&config, &line);
    return strcmp(verb, "bootstrap") == 0 ? bootstrap(&config) : run(&config, line.path);
}
