/* Happy path: the directory holds no standby, and nobody shut its server down on purpose -> the node announces the rejoin in the log -> coord-rejoin
 * runs, for as long as a copy of the database may take. The program may be killed at any moment; the next try resumes its work. */
#include "action/rejoiner.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "deploy/deploy_command.h"
#include "fencing/data_dir_job.h"
#include "io/clock.h"
#include "io/log.h"
#include "io/pg.h"

#define PROGRAM "coord-rejoin" /* beside coord-supervise */
#define REJOIN_MS (7 * 86400000u)
#define WORDS_OF_OURS 6
#define STREAM_MAX_BYTES 2000
#define TRIAL_MS 60000u
#define TRIAL_PERIOD_US (600 * INT64_C(1000000))
#define TRIAL_AGAIN_US (60 * INT64_C(1000000))  /* after one that did not pass, and after a move */
#define TRIAL_SECOND_US (10 * INT64_C(1000000)) /* one refusal may be a busy moment, so only the second is told */
#define EXIT_NO_ANSWER 75
#define EXIT_NO_REWIND 76

_Static_assert(CHILD_ARGS_MAX > WORDS_OF_OURS + ALLOWED_WORDS_MAX, "the program that starts the server fits");

struct rejoiner {
    struct rejoiner_config config;
    char program[PATH_MAX];
    enum rejoin_scope scope;   /* of the look */
    struct data_dir_job *look; /* at most one of these two is under way */
    struct child *child;
    struct child *trial;   /* of the logins; it may run beside those */
    unsigned trial_site;   /* an index into the service's sites */
    site_id trial_at;      /* that site */
    uint32_t answering;    /* as last given to rejoiner_try() */
    bool needs_rewind;     /* after a failover, the service takes no writes before it */
    site_id trial_primary; /* while it began; SITE_NONE: there was no trial yet */
    int64_t trial_due_us;
    bool refused; /* the last trial */
    char trial_host[HOST_MAX_BYTES];
    char flaw[ERROR_TEXT_MAX];
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
};

struct rejoiner *rejoiner_create(const struct rejoiner_config *config)
{
    struct rejoiner *r = memory_zeroed(sizeof *r);
    const char *beside = config->child.supervise_path, *end = strrchr(beside, '/');

    r->config = *config;
    r->config.child.spares_daemons = true; /* a cancel must not end the standby that the program has started */
    r->trial_primary = SITE_NONE;
    text_set(r->program, sizeof r->program, "%.*s%s", end != NULL ? (int)(end + 1 - beside) : 0, beside, PROGRAM);
    return r;
}

/* True: it is closing, and `r` may be gone. */
static bool ends(struct rejoiner *r)
{
    void (*closed)(void *ctx) = r->closed;
    void *ctx = r->closed_ctx;

    if (closed == NULL)
        return false;
    if (r->child != NULL || r->trial != NULL)
        return true; /* the other one's end continues */
    free(r);
    closed(ctx);
    return true;
}

static void log_failure(const struct rejoiner *r, const char *reason)
{
    char fix[200];

    text_set(fix, sizeof fix,
             "it is tried again by itself, at once by coordctl rejoin %s -s %s; by hand, after coordctl pause: "
             "docs/rejoin.md",
             r->config.site, r->config.service);
    log_event(LOG_LEVEL_ERROR, "rejoin_failed", "service=%s data_dir=%s reason=%s fix=%s", r->config.service,
              r->config.data_dir, reason, fix);
}

/* --- is there anything to do? --- */

static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct rejoiner *r = ctx;
    bool known = (err == NULL || state->signs.rejoining) && state->signs_errno == 0;

    r->look = NULL;
    if (state->signs.glass_broken && r->scope == REJOIN_ORDERED)
        log_failure(r, "lease_guard.break_glass is in data_dir; remove it, and type coordctl rejoin again");
    else if (err != NULL && !state->signs.rejoining && r->scope == REJOIN_ORDERED)
        log_failure(r, err->text);
    else if (state->signs_errno != 0 && r->scope == REJOIN_ORDERED)
        log_failure(r, "some files in data_dir cannot be looked at; check its disk");
    r->config.looked(r->config.ctx,
                     known && directory_may_be_rewritten(&state->signs, state->life == DATA_DIR_RUNNING, r->scope),
                     state->signs.rejoining && state->signs.standby ? 0 : state->directory);
}

bool rejoiner_runs(const struct rejoiner *r)
{
    return r->child != NULL;
}

bool rejoiner_is_busy(const struct rejoiner *r)
{
    return r->look != NULL || rejoiner_runs(r);
}

void rejoiner_look(struct rejoiner *r, enum rejoin_scope scope)
{
    ASSERT(!rejoiner_is_busy(r));
    r->scope = scope;
    r->look = data_dir_job_begin(r->config.loop, &(struct data_dir_order){ .action = DATA_DIR_INSPECT },
                                 r->config.data_dir, on_looked, r);
}

/* --- the rejoin --- */

/* The last line that the program printed is the reason. */
void rejoiner_reason(const struct child_result *result, char *out, size_t capacity_bytes)
{
    const char *text = result->exit_code == EXIT_NO_ANSWER ? "that server does not answer" : result->errors;
    size_t end = strlen(text), begin;

    while (end > 0 && isspace((unsigned char)text[end - 1]))
        end--;
    for (begin = end; begin > 0 && text[begin - 1] != '\n'; begin--)
        ;
    text_set(out, capacity_bytes, "%.*s", (int)(end - begin), text + begin);
    if (text_equal(out, "Examine the log output.")) /* the last line of pg_ctl */
        text_set(out, capacity_bytes, "PostgreSQL does not start: its own log has the reason");
}

static void on_child(void *ctx, const struct child_result *result, const struct error *err)
{
    struct rejoiner *r = ctx;
    bool done = err == NULL && result->exit_code == 0;
    char reason[ERROR_TEXT_MAX];

    r->child = NULL;
    if (ends(r))
        return;
    rejoiner_reason(result, reason, sizeof reason);
    if (done)
        log_event(LOG_LEVEL_WARNING, "rejoined", "service=%s ms=%" PRId64 " what=%s", r->config.service,
                  result->duration_us / 1000, result->output);
    else
        log_failure(r, err != NULL ? err->text : reason);
    r->config.rejoined(r->config.ctx, done);
}

static enum status login_at(const struct rejoiner *r, const struct site_config *site, char out[STREAM_MAX_BYTES],
                            struct error *err)
{
    char address[ADDRESS_TEXT_MAX];
    struct resolve_result last;
    bool known = resolver_recall(r->config.resolver, site->host, site->port, &last);

    return pg_conninfo_follow(r->config.stream, site->host,
                              known ? address_text(last.addresses, false, address, sizeof address) : NULL, site->port,
                              r->config.authority, out, STREAM_MAX_BYTES, err);
}

void rejoiner_begin(struct rejoiner *r, const struct site_config *primary, const char *slots)
{
    const struct allowed_program *start = r->config.start;
    char stream[STREAM_MAX_BYTES];
    struct error err;
    const char *argv[WORDS_OF_OURS + ALLOWED_WORDS_MAX + 1] = { r->program, r->config.data_dir, r->config.bin_dir,
                                                                stream,     r->config.local,    slots };
    struct deploy_environment environment; /* coord-rejoin passes it on to the start program */
    struct child_request request = {
        .argv = argv, .env = environment.variables, .t0_us = clock_now_us(), .deadline_ms = REJOIN_MS
    };

    ASSERT(r->look == NULL && r->child == NULL);
    if (login_at(r, primary, stream, &err) != STATUS_OK) {
        log_failure(r, err.text);
        r->config.rejoined(r->config.ctx, false);
        return;
    }
    for (uint32_t i = 0; i < start->word_count; i++)
        argv[WORDS_OF_OURS + i] = start->run[i];
    deploy_environment_fill(&environment, start,
                            &(struct deploy_request){ .service = r->config.service, .site = r->config.site });
    log_event(LOG_LEVEL_WARNING, "rejoin_begins", "service=%s data_dir=%s primary=%s", r->config.service,
              r->config.data_dir, primary->host);
    r->child = child_begin(r->config.loop, &r->config.child, &request, on_child, r);
}

void rejoiner_cancel(struct rejoiner *r)
{
    if (r->child != NULL)
        child_cancel(r->child);
}

/* --- would the logins work? A password that was changed must be found before a move, after which a sync service takes no writes without them. --- */

bool rejoiner_follows_a_switchover(const struct child_result *trial)
{
    return trial->exit_code == 0 || trial->exit_code == EXIT_NO_REWIND;
}

bool rejoiner_passes(const struct child_result *trial, bool needs_rewind)
{
    return needs_rewind ? trial->exit_code == 0 : rejoiner_follows_a_switchover(trial);
}

static void on_tried(void *ctx, const struct child_result *result, const struct error *err)
{
    struct rejoiner *r = ctx;
    bool silent = err != NULL ? err->status == STATUS_TIMED_OUT : result->exit_code == EXIT_NO_ANSWER;
    bool passed = err == NULL && rejoiner_passes(result, r->needs_rewind);
    /* A server that is away is told by status anyway. But the probes may take another way to it, or another login. */
    bool refused = silent        ? (r->answering >> r->trial_at & 1) != 0
                   : err != NULL ? err->status != STATUS_CANCELED
                                 : !passed;
    char reason[ERROR_TEXT_MAX];

    r->trial = NULL;
    if (ends(r))
        return;
    r->flaw[0] = '\0';
    r->trial_due_us = clock_now_us();
    rejoiner_reason(result, reason, sizeof reason);
    if (refused && r->refused) {
        text_set(r->flaw, sizeof r->flaw, "%s: %s", TEXT_SHORT(r->trial_host, 60),
                 err != NULL ? err->text
                 : silent    ? "it answers the probes, but not the login of rejoin:; check its hostaddr"
                             : reason);
        r->trial_due_us += TRIAL_AGAIN_US;
    } else if (refused) {
        r->trial_due_us += TRIAL_SECOND_US;
    } else {
        r->trial_site++;
        r->trial_due_us += passed ? TRIAL_PERIOD_US : TRIAL_AGAIN_US;
    }
    r->refused = refused;
}

struct child *rejoiner_trial_begin(const struct rejoiner *r, const struct site_config *site, const char *slot,
                                   child_cb done, void *ctx)
{
    char stream[STREAM_MAX_BYTES];
    const char *argv[] = { r->program, r->config.data_dir, r->config.bin_dir, stream, r->config.local, slot, NULL };
    const char *env[ALLOWED_WORDS_MAX + 1] = { NULL };
    struct child_request request = { .argv = argv, .env = env, .t0_us = clock_now_us(), .deadline_ms = TRIAL_MS };
    struct error err;

    if (login_at(r, site, stream, &err) != STATUS_OK)
        return NULL;
    for (uint32_t i = 0; i < r->config.start->variable_count; i++)
        env[i] = r->config.start->environment[i];
    request.can_wait = done == on_tried; /* the periodic trial, and not that of a move */
    return child_begin(r->config.loop, &r->config.child, &request, done, ctx);
}

static bool has_host(const struct service_config *service, const char *host)
{
    for (unsigned i = 0; i < service->site_count; i++)
        if (text_equal(service->sites[i].host, host))
            return true;
    return false;
}

/* A site that the node's file does not let it follow is passed over, unless that leaves a primary with none. */
void rejoiner_try(struct rejoiner *r, const struct service_config *service, site_id own, const char *slot,
                  site_id primary, uint32_t answering)
{
    int64_t now_us = clock_now_us();

    r->answering = answering;
    r->needs_rewind = service_config_needs_rejoin(service);
    if (r->trial != NULL || r->child != NULL)
        return;
    if (r->trial_primary != primary && r->trial_primary != SITE_NONE) {
        r->flaw[0] = '\0';
        r->trial_due_us = now_us + TRIAL_AGAIN_US;
    }
    r->trial_primary = primary;
    if (now_us < r->trial_due_us && (r->trial_host[0] == '\0' || has_host(service, r->trial_host)))
        return;
    r->trial_host[0] = '\0';
    r->trial_due_us = now_us + TRIAL_AGAIN_US;
    for (unsigned i = 0; i < service->site_count; i++, r->trial_site++) {
        const struct site_config *site = &service->sites[r->trial_site % service->site_count];

        if (site->site == own || site->site == primary)
            continue;
        text_set(r->trial_host, sizeof r->trial_host, "%s", site->host);
        r->trial_at = site->site;
        r->trial = rejoiner_trial_begin(r, site, slot, on_tried, r);
        if (r->trial != NULL)
            return;
    }
    r->flaw[0] = '\0';
    /* With sync, the next primary may take no writes before this standby follows it. */
    if ((own == primary || service->replication == REPLICATION_SYNC) && r->trial_host[0] != '\0')
        text_set(r->flaw, sizeof r->flaw, "%s: add that host to rejoin: in the node's file, and restart coordd",
                 TEXT_SHORT(r->trial_host, 60));
}

const char *rejoiner_flaw(const struct rejoiner *r)
{
    return r->flaw;
}

void rejoiner_close(struct rejoiner *r, void (*closed)(void *ctx), void *ctx)
{
    r->closed = closed;
    r->closed_ctx = ctx;
    if (r->look != NULL)
        data_dir_job_abandon(r->look);
    if (r->child != NULL)
        child_cancel(r->child);
    if (r->trial != NULL)
        child_cancel(r->trial);
    (void)ends(r);
}
