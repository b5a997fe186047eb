/* The replicated configuration: the numbers and addresses that decisions and steps use. Parsed from services.yaml by
 * coordinator/config/services, agreed on by SERVICE_PUT. Only checks that the numbers fit each other.
 * Times are milliseconds. Secrets and programs appear only by name; each host's own file defines them. */
#ifndef COORD_CORE_POLICY_H
#define COORD_CORE_POLICY_H

#include "base/field.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/status.h"
#include "base/words.h"

#include <stdbool.h>
#include <stdint.h>

#define DRIFT_PPM_DEFAULT 1000u /* bound on the rate of any two clocks against each other (docs/safety.md, Clock) */
#define TTL_MS_MAX 600000u
#define MARGIN_MS_MIN 100u
#define PROBE_LOOKS_MAX 100u /* the limit of `rise` and `fall` */
#define PROBES_OPEN_MAX 20u  /* the limit of probe_timeout / probe_interval */
#define HOST_MAX_BYTES 128
#define URL_MAX_BYTES 200
#define SWITCH_OFF_MAX_BYTES 120
#define SWITCH_OFF_ELSE_MAX 2 /* the outlets that feed one machine */
#define TAKEOVER_MAX 10       /* steps that follow the first write */
#define TAKEOVER_AFTER_MAX 4  /* steps that one step may wait for */
#define RUNBOOKS_MAX 8
#define RUNBOOK_STEPS_MAX 40                            /* of all runbooks together: a service must fit one log entry */
#define STEP_PLACES (TAKEOVER_MAX * (1 + RUNBOOKS_MAX)) /* of service_config_step */
#define WITH_MAX_BYTES 600
#define TAKEOVER_ATTEMPTS 3u
#define NOTIFY_MAX 4
#define NOTIFY_TEXT_MAX_BYTES 400
#define RECIPIENTS_MAX 4
#define MAIL_ADDRESS_MAX_BYTES 80

#define TIMING_PROFILE_LIST(X)                                                                                         \
    X(PROFILE_METRO, "metro")                                                                                          \
    X(PROFILE_REGION, "region")                                                                                        \
    X(PROFILE_CAUTIOUS, "cautious")
#define MODE_LIST(X)                                                                                                   \
    X(MODE_AUTO, "auto")       /* decides and acts */                                                                  \
    X(MODE_PROPOSE, "propose") /* decides, waits for `coordctl approve` */                                             \
    X(MODE_SHADOW, "shadow")   /* decides everything, does nothing */
enum timing_profile { TIMING_PROFILE_LIST(ENUM_NAME) PROFILE_COUNT };
enum mode { MODE_LIST(ENUM_NAME) MODE_COUNT };

extern const char *const timing_profile_words[PROFILE_COUNT + 1]; /* NULL at the end */
extern const char *const mode_words[MODE_COUNT + 1];
const char *timing_profile_word(enum timing_profile profile);
const char *mode_word(enum mode mode);

/* Raft's own times, the same at each node of a cluster. */
struct raft_timing {
    uint32_t heartbeat_ms;
    uint32_t election_ms;
};

struct timing {
    uint32_t renew_ms; /* the holder renews this often */
    /* The holder stops this long before its lease ends. At least the longest freeze of a guest that is tolerated. */
    uint32_t margin_ms;
    uint32_t ttl_ms;
    uint32_t probe_interval_ms; /* start to start; also the interval of a node's beat to the leader */
    uint32_t probe_timeout_ms;
    uint32_t probe_rise;     /* looks in a row that make an opinion `up` */
    uint32_t probe_fall;     /* looks in a row that make an opinion `failed` */
    uint32_t hold_down_ms;   /* a site is down for this long before a failover starts */
    uint32_t local_grace_ms; /* like hold_down when only PostgreSQL has failed, which may start again */
    uint32_t lockout_ms;     /* no second automatic failover of the service within this time */
};

struct raft_timing raft_timing_of(enum timing_profile profile);
enum timing_profile timing_profile_of_election(uint32_t election_ms); /* PROFILE_COUNT: none has that timeout */
/* The state holds only the election timeout. For one that no profile has, the heartbeat is a fifth of it. */
struct raft_timing raft_timing_of_election(uint32_t election_ms);
struct timing timing_of(enum timing_profile profile);

/* OK, or INVALID with the rule, the numbers and which of them to change. */
enum status timing_check(const struct timing *t, const struct raft_timing *raft, struct error *err);

/* ttl_ms as the leader counts it: ttl * (1 + drift), rounded up, in microseconds. */
int64_t lease_count_us(uint32_t ttl_ms, uint32_t drift_ppm);

enum replication { REPLICATION_ASYNC, REPLICATION_SYNC, REPLICATION_DEGRADABLE, REPLICATION_COUNT };
extern const char *const replication_words[REPLICATION_COUNT + 1]; /* NULL at the end */

enum postgres_tls { POSTGRES_TLS_VERIFY, POSTGRES_TLS_OFF, POSTGRES_TLS_COUNT };

struct site_config { /* one eligible site of one service */
    site_id site;
    char host[HOST_MAX_BYTES]; /* PostgreSQL as every node reaches it; a name is resolved by each node */
    uint16_t port;
    char user[NAME_MAX_BYTES * 2];
    char dbname[NAME_MAX_BYTES * 2];
    char password[NAME_MAX_BYTES];           /* of a secret; may be empty */
    enum postgres_tls tls;                   /* of sessions that leave a node's host */
    char health_url[URL_MAX_BYTES];          /* the application's; empty: no application evidence */
    char requests_url[URL_MAX_BYTES];        /* a counter of the requests that arrive there; may be empty */
    char publish_address[ADDRESS_MAX_BYTES]; /* what DNS points at when the service is here */
    char switch_off[SWITCH_OFF_MAX_BYTES];   /* how a person ends the server for certain; may be empty */
    char switch_off_program[NAME_MAX_BYTES]; /* the fence agent that other sites' nodes run; may be empty */
    char switch_off_else[SWITCH_OFF_ELSE_MAX][NAME_MAX_BYTES]; /* if that agent fails, all of these run */
    uint8_t switch_off_else_count;
    char watchdog_program[NAME_MAX_BYTES]; /* lets the site's own node reset the machine; may be empty */
};

/* A step is tried until it succeeds; or TAKEOVER_ATTEMPTS times, and then it waits for a person, is skipped, or aborts its operation. */
enum on_failure { ON_FAILURE_RETRY, ON_FAILURE_ASK, ON_FAILURE_CONTINUE, ON_FAILURE_ABORT, ON_FAILURE_COUNT };
extern const char *const on_failure_words[ON_FAILURE_COUNT + 1]; /* NULL at the end */

/* Where a step runs: at the site that takes over or that a runbook was begun for; or once at each other site of the service. */
enum step_at { AT_TARGET, AT_OTHERS, AT_COUNT };
extern const char *const step_at_words[AT_COUNT + 1]; /* NULL at the end */

/* One step that follows the first write at the new site: the name of an action (action/action.h) and its keys, which the core passes on unread. If a coordd does
 * not know the action, the step fails and says so. */
struct takeover_step {
    char name[NAME_MAX_BYTES]; /* for `after`, operators and reports */
    char action[NAME_MAX_BYTES];
    char with[WITH_MAX_BYTES]; /* its keys, as JSON; "": none */
    uint8_t after_count;
    char after[TAKEOVER_AFTER_MAX][NAME_MAX_BYTES]; /* steps that end before it begins */
    uint32_t within_ms;                             /* one attempt */
    uint32_t retry_ms;                              /* pause after an attempt that failed */
    enum on_failure on_failure;
    enum step_at at;
    bool approve;    /* it begins when a person says so */
    bool early;      /* it begins with the move, before the point of no return (core/stand_down.h) */
    bool once;       /* only a person begins it a second time */
    bool reads_site; /* no key: its action uses the site's `address` or `health`; config/services sets it */
    bool points_dns; /* likewise: its action changes DNS */
};

/* A named list of such steps, for `coordctl run`. */
struct runbook {
    char name[NAME_MAX_BYTES];
    uint8_t step_count;
    struct takeover_step steps[TAKEOVER_MAX];
};

#define PERIOD_LIST(X)                                                                                                 \
    X(PERIOD_NEVER, "never")                                                                                           \
    X(PERIOD_DAILY, "daily")                                                                                           \
    X(PERIOD_WEEKLY, "weekly")                                                                                         \
    X(PERIOD_MONTHLY, "monthly")                                                                                       \
    X(PERIOD_QUARTERLY, "quarterly")                                                                                   \
    X(PERIOD_ANNUALLY, "annually")
enum period { PERIOD_LIST(ENUM_NAME) PERIOD_COUNT };
extern const char *const period_words[PERIOD_COUNT + 1]; /* NULL at the end */

enum weekday { DAY_NEVER, DAY_MONDAY, DAY_SUNDAY = 7 };

struct drills_config { /* core/schedule.h */
    enum period check, isolated, switchover, loss;
    enum weekday move_day; /* the cluster begins a drill that moves the service on this day */
    uint32_t move_hour;    /* UTC */
    uint32_t threshold;    /* of the check's score */
    uint32_t backup_age_ms;
    char backup_program[NAME_MAX_BYTES];
};

enum receiver_kind { RECEIVER_PLAIN, RECEIVER_WEBHOOK, RECEIVER_PAGERDUTY, RECEIVER_STATUSPAGE, RECEIVER_KIND_COUNT };
extern const char *const receiver_kind_words[RECEIVER_KIND_COUNT + 1]; /* NULL at the end */

/* Where a message goes. The address itself is a secret of the host that sends. */
struct receiver {
    enum receiver_kind kind;
    char to[NAME_MAX_BYTES];
    char component[NAME_MAX_BYTES]; /* of a status page */
    char from[MAIL_ADDRESS_MAX_BYTES];
    char recipients[RECIPIENTS_MAX][MAIL_ADDRESS_MAX_BYTES];
    uint8_t recipient_count; /* above 0: a mail */
};
/* OK, or INVALID with the keys that contradict each other. */
enum status receiver_check(const struct receiver *receiver, struct error *err);

/* Who is told of an outage (core/outage.h), when, and in which words; an empty text stands for coord's own. */
struct notify_config {
    struct receiver receiver;
    uint32_t after_ms, every_ms;
    char text[NOTIFY_TEXT_MAX_BYTES], resolved[NOTIFY_TEXT_MAX_BYTES];
};

struct service_config {
    char name[NAME_MAX_BYTES];
    enum timing_profile profile; /* what the numbers started from; for display */
    enum mode mode;
    enum replication replication;
    uint32_t tier;   /* 1 is the most critical */
    site_id primary; /* counts for the first grant only */
    /* Without this, an expiry alone lets no other server open (docs/safety.md, Limits). */
    bool accept_vm_pause;
    uint64_t max_lag_bytes; /* the standby may lack this much acknowledged WAL and still be promoted */
    struct drills_config drills;
    uint32_t max_lag_ms;
    uint32_t objective_ms; /* the limit for operation_recovery_ms; 0: none */
    struct timing timing;
    uint8_t site_count;
    struct site_config sites[SITES_MAX];
    uint8_t takeover_count;
    struct takeover_step takeover[TAKEOVER_MAX];
    uint8_t runbook_count;
    struct runbook runbooks[RUNBOOKS_MAX];
    char on_abort[NAME_MAX_BYTES]; /* the runbook that undoes early steps; "": none */
    char on_leave[NAME_MAX_BYTES]; /* the runbook for a site that the service has left; "": none */
    uint8_t notify_count;
    struct notify_config notify[NOTIFY_MAX];
};

/* Every member of a service_config: its key, range and help. The services file, the log and the reference are read and written by it. */
extern const struct record service_record;
extern const struct record postgres_record; /* the members of a site_config that a login needs */

/* The service's entry for `site`, or NULL: not an eligible site of it. */
const struct site_config *service_config_site(const struct service_config *config, site_id site);
/* The step in that place, below STEP_PLACES: those of `takeover` come first, then TAKEOVER_MAX places for each runbook. */
const struct takeover_step *service_config_step(const struct service_config *config, uint8_t place);
bool service_config_has_step(const struct service_config *config, uint8_t place);
unsigned service_config_runbook_steps(const struct service_config *config);
/* How many runs a list of the service's steps becomes. An operation has room for TAKEOVER_MAX. */
unsigned service_config_runs(const struct service_config *config, const struct takeover_step *steps, uint8_t count);
/* The place in `notify` of the receiver of that name; -1: there is none. */
int service_config_receiver(const struct service_config *config, const char *to);
/* NULL: it has no runbook of that name. */
const struct runbook *service_config_runbook(const struct service_config *config, const char *name);

#endif
