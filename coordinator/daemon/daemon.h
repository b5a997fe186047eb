/* One node on its machine: libuv's loop, the certificates, PostgreSQL, the disk and the network around a struct node, which decides and does everything
 * else. Knows all rooms and decides nothing.
 *
 *   daemon.c           life: create in order, close in reverse order
 *   daemon_guards.c    the lease_guards beside this node
 *   daemon_login.c     whether their servers would let this node promote
 *   daemon_describe.c  what people are told of it
 *   daemon_peers.c     what it tells the other nodes for people: logins that it tried, its warnings
 *   daemon_watch.c     what it watches besides the databases: DNS, requests, machines, checks
 *   daemon_tls.c       the certificates: read, read again, their end
 *   daemon_notify.c    what the service manager is told
 *   daemon_keep.c      what it keeps beside its log:
 *   kept_states.c      states that no message removes
 *   kept_reports.c     signed reports
 *   recover.c          `coordd recover`
 */
#ifndef COORD_DAEMON_DAEMON_H
#define COORD_DAEMON_DAEMON_H

#include "action/exec.h"
#include "action/machines.h"
#include "action/names.h"
#include "action/no_leader.h"
#include "action/notifier.h"
#include "action/rejoiner.h"
#include "action/requests.h"
#include "action/starter.h"
#include "api/api.h"
#include "config/config.h"
#include "daemon/kept_reports.h"
#include "daemon/kept_states.h"
#include "daemon/node_file.h"
#include "fencing/data_dir_job.h"
#include "fencing/guard_client.h"
#include "io/address_book.h"
#include "io/tls.h"
#include "node/node.h"
#include "postgres/standby_names.h"
#include "probe/prober.h"
#include "raft/node_uv.h"

struct asked; /* daemon_guards.c */

struct daemon_bin_dir {
    const char *path;
    struct child_config config;
    struct child *child; /* NULL: no question is under way */
    int server_major;    /* 0: the server has not answered yet */
    int64_t asked_us;
    char flaw[140];            /* "": nothing was found */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
};

struct daemon_guard { /* one local server's lease_guard, and what was logged about it */
    struct daemon *daemon;
    const struct local_server *local; /* in the node's file */
    struct guard_client *client;      /* NULL: the node's file names no guard socket */
    char silent[ERROR_TEXT_MAX];      /* why the guard did not answer; "": it answered */
    char refused[16];                 /* why the guard did not open; "": it opened */
    bool glass_broken;                /* the server was started with the break-glass file: no lease closes it */
    struct data_dir_job *glass_look;  /* for that file, before the node acts; NULL: none runs */
    int64_t glass_us;                 /* when the last such look began */
    bool glass_looked, glass_found;   /* by any of them */
    instance_id own;                  /* the server life that was verified to run in our data_dir */
    directory_id own_directory;       /* where that life was found */
    uint64_t lsn;                     /* what that life held at its last answer */
    struct data_dir_job *looking;     /* checks this for the server that answers now; NULL: no check runs */
    struct asked *looks_for;          /* the guard's answer that waits for that check */
    struct starter *starter;          /* NULL: the node's file does not say how to start it */
    struct pg *login;                 /* to test whether the server lets this node in */
    struct data_dir_job *
        login_look; /* checks that the login has reached our server, then inspects its directory; NULL: no check runs */
    char remark[ERROR_TEXT_MAX];     /* what else is wrong with this server, and the fix; "": nothing */
    char login_slot[NAME_MAX_BYTES]; /* for the test that is under way */
    bool login_own;                  /* the last such check has found it there */
    int64_t login_due_us;            /* when the next test is due */
    unsigned login_failures;         /* tests in a row that did not get in */
    unsigned query_failures;         /* tests in a row that got in, and then an error or no answer */
    unsigned remark_failures;        /* likewise, of the query for `remark`, after which the test goes on */
    bool login_unreached;            /* the last login found no server; unlike login_found, any answer ends this */
    enum obstacle login_found;       /* by the last test that came to an end */
    char no_login[ERROR_TEXT_MAX];   /* why the login is refused; "": it works, as far as is known */
    char flaw[ERROR_TEXT_MAX];       /* why a failover to this server would hang; "": nothing was found */
    char names_flaw[ERROR_TEXT_MAX]; /* why this primary could not leave a failed synchronous standby; the same */
    bool boxed_in;                   /* of its data_dir, at the last test of the login */
    /* Why the server could not be proven stopped after a crash; "": nothing was found. */
    char unfenceable[ERROR_TEXT_MAX];
    unsigned inspect_failures;    /* in a row */
    int64_t inspect_due_us;       /* when that is tested again */
    struct data_dir_job *volumes; /* waits for the tablespaces' file systems; NULL: they have answered */
    int64_t volumes_due_us;       /* when they are asked again */
    unsigned volumes_missed;      /* turns in a row without an answer, or with an error */
    bool volumes_of_primary;      /* this site was the primary when they were asked */
    struct data_dir_volumes volumes_found;
    struct daemon_bin_dir bin_dir;
    struct standby_names *standby_names;
    struct rejoiner *rejoiner; /* NULL: the node's file does not say how to rejoin */
};

#define DAEMON_EXIT_DIRECTORY 3 /* data_dir is damaged or missing: an operator must act */
#define DAEMON_EXIT_REMOVED 4   /* this node was removed from the cluster: an operator must act */
#define DAEMON_EXIT_FATAL 42    /* what was acknowledged could be lost: the supervisor starts the node again */

struct daemon_authority { /* as another node last told it: the connection may have ended for that very reason */
    node_id node;
    uint64_t authority; /* tls_context_authority() */
};

struct daemon {
    const struct node_config *config; /* the caller's: a copy would cost megabytes */
    uv_loop_t loop;
    struct node node;
    struct child_pace child_pace;
    int64_t started_us;
    struct command_cluster_init first; /* the cluster as this node's file has it */
    struct node_uv *raft, *closing_raft;
    struct node_file file;
    struct kept_states kept;
    struct kept_reports reports;
    struct daemon_guard guards[SERVICES_MAX]; /* by index into config.local */
    struct tls_context *tls;                  /* NULL: plain TCP */
    enum tls_expiry tls_expiry_said;
    char tls_error[ERROR_TEXT_MAX]; /* why the files as they are now cannot be used; "": they are in force */
    char remote_file[256];          /* a secret or certificate that is not on a local disk; "": there is none */
    struct address_book addresses;
    struct kept_text missed; /* node.missed_text */
    struct resolver *resolver;
    struct http_client *http;
    struct aws *aws; /* this host's identities for Amazon's services */
    struct prober *prober;
    struct exec *exec;
    struct names *names;
    struct requests *requests;
    struct machines *machines;
    struct checks *checks;
    struct notifier *notifier;
    struct no_leader *no_leader;
    struct api *api;

    struct daemon_trial *trials; /* logins that other nodes were asked to try */
    uint64_t trial_count;
    unsigned trials_for_others;             /* logins that this node is trying for other nodes */
    struct api_trouble troubles[NODES_MAX]; /* by the member's slot */
    int64_t troubles_us[NODES_MAX];         /* when each was heard */
    int64_t told_us;                        /* when this node last checked itself for warnings */
    bool troubled;                          /* that check found a warning */

    struct daemon_authority authorities[NODES_MAX]; /* by the member's slot */

    uv_async_t wake; /* the node's turn has come */
    uv_timer_t tick, beat;
    uv_idle_t tick_idle;   /* keeps the poll from sleeping while a tick is due */
    uv_check_t tick_check; /* a tick is acted on after the network was read */
    bool tick_due;
    uv_signal_t signals[2];
    uv_signal_t hangup;    /* SIGHUP */
    uv_timer_t tls_look;   /* checks the certificate files */
    uint64_t missing_said; /* the configuration version whose missing programs and secrets were logged */
    int64_t ending_us;     /* since when leadership is being handed over before closing; 0: not */
    bool directory_lost;   /* DAEMON_EXIT_DIRECTORY */
    bool removed;          /* DAEMON_EXIT_REMOVED, once it has closed */
    bool closing;
    int64_t closing_us;    /* since when */
    uv_timer_t stop_limit; /* runs from then on */
    int handles_open;
};

/* Runs until SIGTERM or SIGINT; the process's exit code. `config` was read from `config_path`. */
int daemon_run(const struct node_config *config, const char *config_path, const char *supervise_path);

/* The applied state, for the callbacks of other rooms. */
const struct state *daemon_state(void *daemon);

/* daemon_files.c. Sets `remote_file`. It blocks, so it is called before the loop runs. */
void daemon_find_remote_files(struct daemon *d);

/* daemon_guards.c */
void daemon_guards_open(struct daemon *d, const struct child_config *child);
void daemon_guards_close(struct daemon *d, void (*closed)(void *ctx));
struct daemon_guard *daemon_guard_of(struct daemon *d, service_id service); /* NULL when this host has none */
void daemon_guard_ports(struct node_ports *ports);                          /* with the daemon as ctx */

/* daemon_steps.c: all but `http` and `aws`, which the caller adds. */
struct step_env daemon_step_env(struct daemon *d, const char *supervise_path);

/* daemon_login.c: begins a test of the login if one is due. What it finds goes into `guard`. `slot`: as in promote_flaw_sql. */
void daemon_try_login(struct daemon_guard *guard, const char *slot);
/* A promotion reads every tablespace, also one that the replay never touches. Call it often: it asks their file systems every ten seconds. */
void daemon_try_volumes(struct daemon_guard *guard, bool is_primary);
bool daemon_volume_fails(const struct daemon_guard *guard);

/* daemon_bin_dir.c: asks `postgres` for its version if that is due, and sets `flaw`. `server_major` 0: the server does not answer. */
void daemon_bin_dir_try(struct daemon_bin_dir *b, uv_loop_t *loop, int server_major);
/* `closed` fires once, perhaps before this returns. */
void daemon_bin_dir_close(struct daemon_bin_dir *b, void (*closed)(void *ctx), void *ctx);

/* daemon_describe.c: for the API, with the daemon as ctx. */
struct api_hooks daemon_describe(struct daemon *d);

/* daemon_watch.c: looks at what DNS answers, where requests arrive, and whether other sites' machines could be switched off. The leader tells the log when clients
 * follow a move, and tells people of outages. */
void daemon_watch_open(struct daemon *d, const struct child_config *child);
void daemon_watch_beat(struct daemon *d);
void daemon_watch_close(struct daemon *d, void (*closed)(void *ctx));
/* Once for each version of a service's configuration: logs the programs and secrets that it names and this node's file does not list. */
void daemon_say_missing(struct daemon *d);

/* daemon_peers.c; the daemon is ctx. */
void daemon_on_message(void *ctx, node_id from, uint8_t type, const uint8_t *bytes, size_t length);
void daemon_try_place(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                      void *done_ctx);
void daemon_peers_beat(struct daemon *d);
void daemon_peers_close(struct daemon *d);

/* daemon_notify.c */
void daemon_notify(const char *text); /* "READY=1", "STOPPING=1" */

/* daemon_tls.c: reads the certificates and begins to watch them and for SIGHUP. */
enum status daemon_tls_open(struct daemon *d, struct error *err);
/* daemon_keep.c: call the first once, before the loop runs, and the second often. */
void daemon_keep_open(struct daemon *d);
void daemon_keep(struct daemon *d);

static inline const char *daemon_name(const struct daemon *d)
{
    return d->config->node;
}

/* daemon_glass.c */
void daemon_glass_search(struct daemon *d); /* before each beat */
bool daemon_glass_found(void *daemon, service_id service);

#endif
