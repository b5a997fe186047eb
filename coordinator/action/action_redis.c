/* redis: makes the new site's Redis a primary, with redis-cli. The host's own file has its address and login. */
#include <inttypes.h>
#include <string.h>

#include "action/action.h"
#include "base/text.h"
#include "deploy/deploy_command.h"
#include "io/clock.h"
#include "io/url.h"

#define SITE_SECRET_MAX_BYTES (2 * NAME_MAX_BYTES)

enum redis_command {
    REDIS_PROMOTE,
    REDIS_PING,
    REDIS_FLUSH,
    REDIS_FOLLOW,
    REDIS_NOT_EMPTY,
    REDIS_STALE_NOT_EMPTY,
    REDIS_PROMOTE_UNCHECKED,
    REDIS_CAUGHT_UP,
    REDIS_LEADS,
    REDIS_LINKED,
    REDIS_FOLLOWS,
    REDIS_SELECT,
    REDIS_HAS_COPY,
    REDIS_STALE_HAS_COPY,
    REDIS_MAY_FLUSH,
    REDIS_MAY_REPLICATE,
    REDIS_COMMAND_COUNT
};
/* The others have no word: they are the first half of `promote`, the second half of `follow`, and the checks. */
static const char *const commands[] = { "promote", "ping", "flush", "follow", NULL };
/* A script stops if the database cannot be selected; plain redis-cli would go on and empty database 0. */
#define FLUSH "redis.call('SELECT', ARGV[1]) return redis.call('FLUSHDB', 'ASYNC')"
/* In a cluster FLUSHDB empties one shard, and REPLICAOF is refused. A user who may not ask for INFO can still flush. */
#define INFO_HAS(pattern) "tostring(redis.pcall('INFO')):find('" pattern "')"
#define FAIL_IF(condition, why) "if " condition " then return {err='" why "'} end "
#define NO_CLUSTER FAIL_IF(INFO_HAS("cluster_enabled:1"), "this is a Redis Cluster")
#define READS_INFO FAIL_IF("redis.pcall('INFO').err", "NOPERM for INFO")
#define NEVER_LINKED INFO_HAS("since_seconds:%-1")
#define HAS_COPY FAIL_IF(NEVER_LINKED, "no link to its primary since its start")
#define EMPTY "has no copy" /* a replica that has loaded its own dump has one */
/* Also after a person has promoted it: a retry must not succeed then, or on_leave would copy it over the only data. */
#define HAS_RECEIVED_NOTHING "(i:find('since_seconds:%-1') or i:find('nd_repl_offset:1%s'))"
#define NOT_EMPTY                                                                                                      \
    READS_INFO "local i=redis.pcall('INFO') " FAIL_IF(HAS_RECEIVED_NOTHING " and not i:find(':keys=')", EMPTY)
#define QUOTES_LOGIN                                                                                                   \
    "AUTH failed: ERR unknown" /* a server that does not know that command quotes the password after it */
#define NO_EVAL "redis.pcall(" /* "unknown command" quotes the script; only the end of that error is kept */
#define AT_STALE "#!lua flags=allow-stale,no-writes\n" /* for replica-serve-stale-data no, since Redis 7.0 */
#define LEADS FAIL_IF(INFO_HAS("role:slave"), "Redis is a replica here, and takes no writes")
#define LINKED                                                                                                         \
    FAIL_IF(INFO_HAS("link_status:down"), "Redis does not reach its primary. If that has died, move before you start " \
                                          "it: an empty one would wipe this copy")
#define FOLLOWS FAIL_IF(INFO_HAS("role:master"), "Redis follows no other, so a move would bring old data")
_Static_assert(sizeof NO_CLUSTER HAS_COPY <= ALLOWED_WORD_MAX_BYTES &&
                   sizeof AT_STALE NOT_EMPTY <= ALLOWED_WORD_MAX_BYTES,
               "the longest scripts are not cut");
#define CAUGHT_UP                                                                                                      \
    "return redis.call('INFO', 'replication'):find('master_link_status:up') or "                                       \
    "redis.error_reply('Redis has not copied its primary yet: see its log')"
/* Also fails for a command that was renamed. A server before 7.0 cannot tell. */
#define MAY(words)                                                                                                     \
    "if redis.acl_check_cmd and not redis.acl_check_cmd(" words ") then return {err=\"this user may not: " words       \
    "\"} end"
static const struct {
    const char *typed;       /* by a person */
    const char *words[4];    /* NULL at the end */
    enum redis_command then; /* REDIS_PROMOTE: none follows */
} redis_commands[REDIS_COMMAND_COUNT] = {
    [REDIS_PROMOTE] = { "REPLICAOF NO ONE", .words = { "REPLICAOF", "NO", "ONE" } },
    [REDIS_PING] = { "PING", .words = { "PING" } },
    [REDIS_FLUSH] = { "FLUSHDB", .words = { "EVAL", NO_CLUSTER FLUSH, "0" } },
    [REDIS_FOLLOW] = { "REPLICAOF HOST PORT", { "REPLICAOF" }, REDIS_CAUGHT_UP },
    [REDIS_NOT_EMPTY] = { "INFO", .words = { "EVAL", NOT_EMPTY, "0" } },
    [REDIS_STALE_NOT_EMPTY] = { "INFO", .words = { "EVAL", AT_STALE NOT_EMPTY, "0" } },
    [REDIS_PROMOTE_UNCHECKED] = { "Redis did not tell whether it is empty; REPLICAOF NO ONE",
                                  .words = { "REPLICAOF", "NO", "ONE" } },
    [REDIS_LEADS] = { "INFO", { "EVAL", LEADS, "0" }, REDIS_HAS_COPY },
    [REDIS_LINKED] = { "INFO", { "EVAL", LINKED, "0" }, REDIS_FOLLOWS },
    [REDIS_FOLLOWS] = { "INFO", { "EVAL", FOLLOWS, "0" }, REDIS_HAS_COPY },
    [REDIS_CAUGHT_UP] = { "master_link_status:up", .words = { "EVAL", CAUGHT_UP, "0" } },
    [REDIS_SELECT] = { "SELECT", { "EVAL", NO_CLUSTER "return redis.call('SELECT', ARGV[1])", "0" }, REDIS_MAY_FLUSH },
    [REDIS_HAS_COPY] = { "INFO", { "EVAL", NO_CLUSTER HAS_COPY, "0" }, REDIS_MAY_REPLICATE },
    [REDIS_STALE_HAS_COPY] = { "INFO", .words = { "EVAL", AT_STALE HAS_COPY, "0" } },
    [REDIS_MAY_FLUSH] = { "SELECT, and the right to FLUSHDB", .words = { "EVAL", MAY("'FLUSHDB'"), "0" } },
    [REDIS_MAY_REPLICATE] = { "INFO, and the right to REPLICAOF",
                              .words = { "EVAL", READS_INFO MAY("'REPLICAOF','NO','ONE'"), "0" } },
};

struct redis_keys {
    enum redis_command command;
    char login[NAME_MAX_BYTES];
};

static const struct field fields[] = {
    FIELD(redis_keys, command, "command", ENUM, .words = commands, .fallback = "promote",
          .help = "promote: Redis stops being a replica and takes writes. ping: Redis answers and has loaded its data. "
                  "flush: deletes every key of the URL's database, and does so again on a retry, so steps that write "
                  "there must come `after` this step. follow, for `on_leave` or `at: others`: Redis drops its data and "
                  "becomes a "
                  "replica of the Redis at the primary's site, whose URL is in the secret LOGIN-SITE (`redis-site-b`). "
                  "Attempts fail until the replica has the copy."),
    FIELD(redis_keys, login, "login", TEXT, .required = true, .shape = &shape_key, .example = "redis",
          .hint = "where it is stands in the file of each node of the service's sites, under secrets: - { name: redis, "
                  "from: \"file:/PATH\" }; here write login: redis",
          .help =
              "The name of the secret that the nodes of the service's sites list under `secrets`. Its file holds "
              "one line, the URL of that site's Redis: `redis://USER:PASSWORD@10.2.0.9:6379/0`, or `rediss://` for "
              "TLS, with a certificate that the host's own store (/etc/ssl/certs) trusts; `redis-cli` does not check "
              "which host that certificate names, and shows none of its own: set `tls-auth-clients no`. The nodes need "
              "`redis-cli`, 7.0 or newer, and the user needs PING, INFO, EVAL and REPLICAOF, for `flush` also SELECT "
              "and FLUSHDB. Redis Cluster is not supported."),
};
static const struct record record = RECORD("redis", fields);

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    (void)here;
    return allowed_secret(allowed, ((const struct redis_keys *)with)->login, NULL, lack) != NULL;
}

/* The secret with the URL that `follow` uses when the service is at `site`. */
static void secret_of_site(const struct redis_keys *keys, const char *site, char out[SITE_SECRET_MAX_BYTES])
{
    text_set(out, SITE_SECRET_MAX_BYTES, "%s-%s", keys->login, site);
}

static bool ready_for(const void *with, const char *site, const struct allowed *allowed, struct allowed_lack *lack)
{
    const struct redis_keys *keys = with;
    char secret[SITE_SECRET_MAX_BYTES];

    secret_of_site(keys, site, secret);
    return keys->command != REDIS_FOLLOW || allowed_secret(allowed, secret, NULL, lack) != NULL;
}

static void by_hand(const void *with, const char *address, char *out, size_t capacity_bytes)
{
    const struct redis_keys *keys = with;

    (void)address;
    /* Once the application has written a key there, a retry succeeds. */
    text_set(out, capacity_bytes, "%sredis-cli -u URL %s",
             keys->command == REDIS_PROMOTE ? "if it is empty, skip the step FIRST; then " : "",
             keys->command == REDIS_FLUSH ? "EVAL \"" FLUSH "\" 0 DATABASE" : redis_commands[keys->command].typed);
}

static enum status login_read(const struct attempt *a, const char *secret, struct url_login *out, struct error *err)
{
    char text[4 * URL_PART_MAX_BYTES];

    if (step_secret(a->env->allowed, secret, NULL, text, sizeof text, err) != STATUS_OK)
        return err->status;
    if (url_login_read(text, out, err) != STATUS_OK ||
        (!text_equal(out->scheme, "redis") && !text_equal(out->scheme, "rediss")) ||
        out->path[1 + strspn(out->path + 1, "0123456789")] != '\0')
        (void)error_set(err, STATUS_INVALID,
                        "secret %s: expected a URL like redis://USER:PASSWORD@10.2.0.9:6379/0, without a query",
                        secret);
    explicit_bzero(text, sizeof text);
    return err->status;
}

static void option(struct allowed_program *program, const char *name, const char *value)
{
    if (value[0] == '\0')
        return;
    deploy_word(program, "%s", name);
    deploy_word(program, "%s", value);
}

/* Adds host and port of the Redis at the primary's site. */
static enum status add_primary(const struct attempt *a, const struct url_login *own, struct allowed_program *program,
                               struct error *err)
{
    char secret[SITE_SECRET_MAX_BYTES];
    struct url_login primary;

    if (text_equal(a->site_name, a->primary_name))
        return error_set(err, STATUS_REFUSED, "%s is the primary's site: its Redis follows no other", a->site_name);
    secret_of_site(a->with, a->primary_name, secret);
    if (login_read(a, secret, &primary, err) == STATUS_OK) {
        deploy_word(program, "%s", primary.host);
        deploy_word(program, "%s", primary.port[0] != '\0' ? primary.port : "6379");
        if (text_equal(own->host, primary.host) && text_equal(own->port, primary.port))
            (void)error_set(
                err, STATUS_INVALID,
                "secret %s names this site's Redis, which cannot follow itself: correct one of the two secrets",
                secret);
    }
    explicit_bzero(&primary, sizeof primary);
    return err->status;
}

static enum status program_of(const struct attempt *a, const struct url_login *login, struct allowed_program *program,
                              struct error *err)
{
    const struct redis_keys *keys = a->with;

    deploy_word(program, "redis-cli");
    deploy_word(program, "-e"); /* exit with an error when the server reports one */
    if (text_equal(login->scheme, "rediss"))
        deploy_word(program, "--tls");
    option(program, "-h", login->host);
    option(program, "-p", login->port);
    if (login->password[0] != '\0') /* else redis-cli ignores the user, which may be a password that lacks its colon */
        option(program, "--user", login->user);
    for (const char *const *one = redis_commands[keys->command].words; *one != NULL; one++)
        deploy_word(program, "%s", *one);
    if (keys->command == REDIS_FLUSH || keys->command == REDIS_SELECT)
        deploy_word(program, "%s", login->path[1] != '\0' ? login->path + 1 : "0");
    program->variable_count = login->password[0] != '\0' ? 1 : 0;
    text_set(program->environment[0], ALLOWED_WORD_MAX_BYTES, "REDISCLI_AUTH=%s", login->password);
    return keys->command == REDIS_FOLLOW ? add_primary(a, login, program, err) : STATUS_OK;
}

static void ask(struct attempt *a);

/* Only a Redis that will never run the script is promoted without an answer. One that was away may be back a moment later, and empty. */
static void on_emptiness(struct attempt *a, struct redis_keys *keys, const char *error)
{
    if (error == NULL) {
        keys->command = REDIS_PROMOTE;
    } else if (strstr(error, "MASTERDOWN") != NULL) {
        keys->command = keys->command == REDIS_NOT_EMPTY ? REDIS_STALE_NOT_EMPTY : REDIS_PROMOTE_UNCHECKED;
    } else if (strstr(error, "NOPERM") != NULL || strstr(error, "unknown command") != NULL ||
               strstr(error, NO_EVAL) != NULL) {
        keys->command = REDIS_PROMOTE_UNCHECKED;
    } else if (strstr(error, EMPTY) != NULL) {
        step_end_failed(a,
                        ERROR_LEFT_ALONE "Redis is empty, and has received nothing from its primary: mend that link; "
                                         "or give the data up: skip this step, and only then REPLICAOF NO ONE");
        return;
    } else {
        step_end_failed(a, "%s", error);
        return;
    }
    ask(a);
}

/* With replica-serve-stale-data no, a replica answers next to nothing once its primary has died. A drill does not count that: see check_of_role(). */
static bool waits_for_promotion(const struct attempt *a, const char *error)
{
    enum redis_command command = ((const struct redis_keys *)a->with)->command;

    return a->step == STEP_CHECK_STEP && command != REDIS_LEADS && command != REDIS_STALE_HAS_COPY &&
           strstr(error, "MASTERDOWN") != NULL;
}

static void on_ended(struct attempt *a, const struct error *err)
{
    struct redis_keys *keys = a->with; /* the attempt's own copy */

    if (err != NULL && (strstr(err->text, "NOAUTH") != NULL || strstr(err->text, QUOTES_LOGIN) != NULL) &&
        strstr(err->text, "WRONGPASS") == NULL) {
        step_end_failed(a, "Redis takes no login by secret %s: check its password, and that AUTH is not renamed",
                        keys->login);
    } else if (keys->command == REDIS_NOT_EMPTY || keys->command == REDIS_STALE_NOT_EMPTY) {
        on_emptiness(a, keys, err != NULL ? err->text : NULL);
    } else if (err != NULL && waits_for_promotion(a, err->text)) {
        keys->command = REDIS_STALE_HAS_COPY;
        ask(a);
    } else if (err != NULL) {
        step_end_failed(a, "%s", err->text);
    } else if (redis_commands[keys->command].then == REDIS_PROMOTE) {
        step_end_ok(a, "%s after %" PRId64 " ms", redis_commands[keys->command].typed,
                    (clock_now_us() - a->t0_us) / 1000);
    } else {
        keys->command = redis_commands[keys->command].then;
        ask(a);
    }
}

static void ask(struct attempt *a)
{
    const struct redis_keys *keys = a->with;
    struct allowed_program program = { .word_count = 0 };
    struct url_login login;
    struct error err = ERROR_NONE;

    if (step_awaits_news(a, ask))
        return;
    if (login_read(a, keys->login, &login, &err) != STATUS_OK || program_of(a, &login, &program, &err) != STATUS_OK) {
        step_end_failed(a, "%s", err.text);
    } else {
        step_waits(a, "%s at %s", redis_commands[keys->command].typed, login.host);
        step_program(a, &program, QUOTES_LOGIN, on_ended);
    }
    explicit_bzero(&program, sizeof program);
    explicit_bzero(&login, sizeof login);
}

/* After the move, `follow` would copy an empty server over the only one that has the data. */
static void begin(struct attempt *a)
{
    struct redis_keys *keys = a->with; /* the attempt's own copy */

    if (keys->command == REDIS_PROMOTE)
        keys->command = REDIS_NOT_EMPTY;
    ask(a);
}

/* A restart takes Redis back to the role in its file. A drill does not ask for the link: its score must not stop the failover because the primary's Redis has died. */
static enum redis_command check_of_role(const struct attempt *a)
{
    if (text_equal(a->site_name, a->primary_name))
        return REDIS_LEADS;
    return a->step == STEP_CHECK_STEP ? REDIS_FOLLOWS : REDIS_LINKED;
}

static void check(struct attempt *a)
{
    struct redis_keys *keys = a->with; /* the attempt's own copy */

    if (keys->command == REDIS_PROMOTE && a->settled)
        keys->command = check_of_role(a);
    else if (keys->command != REDIS_PING)
        keys->command = keys->command == REDIS_FLUSH ? REDIS_SELECT : REDIS_HAS_COPY;
    ask(a);
}

static enum status sound_in_service(const void *with, const struct service_config *service,
                                    const struct takeover_step *step, struct error *err)
{
    bool in_takeover = step >= service->takeover && step < service->takeover + TAKEOVER_MAX;

    if (((const struct redis_keys *)with)->command == REDIS_FOLLOW && in_takeover && !step->early &&
        step->at == AT_TARGET)
        return error_set(err, STATUS_INVALID, "would make the new site's Redis follow itself: add `at: others`");
    return STATUS_OK;
}

static bool moves_target(const void *with)
{
    enum redis_command command = ((const struct redis_keys *)with)->command;

    return command == REDIS_PROMOTE || command == REDIS_FOLLOW;
}

const struct action action_redis = {
    .with = &record,
    .with_bytes = sizeof(struct redis_keys),
    .help = "Makes the new site's Redis a primary, makes the old site's Redis its replica, waits until Redis answers, "
            "or empties a cache.",
    .ready = ready,
    .ready_for = ready_for,
    .check = check,
    .by_hand = by_hand,
    .target = "login",
    .moves_target = moves_target,
    .sound_in_service = sound_in_service,
    .begin = begin,
};
