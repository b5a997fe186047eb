/* Happy path: no process of the server is found -> its tablespaces are mounted -> `postgres` says that it would preload lease_guard -> the start program runs.
 * Backends that outlived their postmaster would keep a new one from starting, so they are killed first. */
#include "action/starter.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/text.h"
#include "deploy/deploy_command.h"
#include "fencing/data_dir_job.h"
#include "fencing/preload.h"
#include "io/clock.h"
#include "io/log.h"

#define KILLS_MAX 20 /* per starter_begin(), which is called again while the guard is silent */
#define ASK_MS 10000u
#define WAITS_US_MAX INT64_C(10000000) /* an archive may take as long for its last file */
#define START_MS 600000u /* both `pg_ctl start` and systemctl wait for crash recovery, or give up earlier */

struct starter {
    struct starter_config config;
    bool primary, own_shutdown;
    int64_t wanted_us; /* when the caller last asked for this start */
    unsigned kills;
    int64_t waits_us;          /* since when the shutdown has only waited for others; 0: it does not */
    struct data_dir_job *look; /* at most one of these three is under way */
    struct preload *preload;
    struct child *program;
    int64_t t0_us;
    int64_t volumes_us;        /* since when `look` has waited for the tablespaces; 0: it does not */
    char said[ERROR_TEXT_MAX]; /* the reason that not_started() logged last; "": none */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
};

struct starter *starter_create(const struct starter_config *config)
{
    struct starter *s = memory_zeroed(sizeof *s);

    s->config = *config;
    /* The server may serve, or be deep in its recovery, before the program ends. A restart of coordd must not end it. */
    s->config.child.spares_daemons = true;
    return s;
}

/* Completes a close that was waiting. True: `s` is gone. */
static bool ends(struct starter *s)
{
    void (*closed)(void *ctx) = s->closed;
    void *ctx = s->closed_ctx;

    if (closed == NULL)
        return false;
    free(s);
    closed(ctx);
    return true;
}

/* Logs each reason once, however often the start is tried. PostgreSQL's messages hold a time and a pid. */
static void not_started(struct starter *s, const char *why, const char *fix)
{
    if (text_alike(s->said, why))
        return;
    text_set(s->said, sizeof s->said, "%s", why);
    log_event(LOG_LEVEL_ERROR, "server_not_started", "service=%s data_dir=%s reason=%s fix=%s", s->config.service,
              s->config.data_dir, why, fix);
}

/* Debian's unit reports success whatever has become of the server. */
static void on_looked_after_start(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct starter *s = ctx;

    s->look = NULL;
    if (err != NULL) {
        not_started(s, err->text, "the start program has ended without an error: look whether PostgreSQL runs");
        return;
    }
    if (state->life != DATA_DIR_RUNNING) {
        not_started(s, "the start program has ended without an error, but no server runs in data_dir",
                    "see PostgreSQL's log and the journal of its unit, and whether the program names this server");
        return;
    }
    s->said[0] = '\0';
    log_event(LOG_LEVEL_INFO, "server_started", "service=%s ms=%" PRId64, s->config.service,
              (clock_now_us() - s->t0_us) / 1000);
}

static void on_started(void *ctx, const struct error *err)
{
    struct starter *s = ctx;

    s->program = NULL;
    if (ends(s))
        return;
    if (err != NULL) {
        not_started(s, err->text, "PostgreSQL's own log has the reason; coordd tries again");
        return;
    }
    s->look = data_dir_job_begin(s->config.loop, &(struct data_dir_order){ .action = DATA_DIR_INSPECT },
                                 s->config.data_dir, on_looked_after_start, s);
    s->config.started(s->config.ctx);
}

/* After a freeze or a hung disk the service may have moved or been paused, or a person may have broken the glass. The next starter_begin() decides anew. */
static bool is_outdated(const struct starter *s)
{
    return clock_left_ms(s->wanted_us, ASK_MS) <= 0;
}

static void on_preload(void *ctx, bool preloaded, const struct error *err)
{
    struct starter *s = ctx;
    struct deploy_request request = {
        .service = s->config.service, .site = s->config.site, .t0_us = clock_now_us(), .deadline_ms = START_MS
    };

    s->preload = NULL;
    if (ends(s))
        return;
    if (err != NULL) {
        not_started(s, err->text,
                    "mend what PostgreSQL says of its settings; coordd tries again. If they are not in data_dir and it "
                    "has no postmaster.opts, start it once by hand");
        return;
    }
    if (!preloaded) {
        not_started(s, "its settings do not load lease_guard, so it would take no writes",
                    "put lease_guard back into shared_preload_libraries; coordd tries again");
        return;
    }
    if (is_outdated(s))
        return;
    if (s->said[0] == '\0')
        log_event(LOG_LEVEL_WARNING, "server_starts", "service=%s role=%s program=%s", s->config.service,
                  s->primary ? "primary" : "standby", s->config.program->name);
    s->t0_us = request.t0_us;
    s->program = deploy_command_begin(s->config.loop, &s->config.child, s->config.program, &request, on_started, s);
}

static bool volumes_are_late(const struct starter *s)
{
    return s->volumes_us != 0 && clock_left_ms(s->volumes_us, ASK_MS) <= 0;
}

static void on_volumes(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct starter *s = ctx;
    bool late = volumes_are_late(s);
    char why[ERROR_TEXT_MAX];

    s->look = NULL;
    s->volumes_us = 0;
    if (late)
        return; /* the service may have moved or been paused meanwhile: the next starter_begin() decides anew */
    if (err != NULL) {
        not_started(s, err->text, "correct that; coordd tries again");
    } else if (state->volumes.empty[0] != '\0') {
        text_set(why, sizeof why, "the tablespace in %s is empty, so a start could damage its tables",
                 state->volumes.empty);
        not_started(s, why, "mount its volume; if it held only temporary files, see \"Tablespaces\" in docs/rejoin.md");
    } else {
        s->preload = preload_begin(s->config.loop, &s->config.child, s->config.bin_dir, s->config.data_dir, ASK_MS,
                                   on_preload, s);
    }
}

static void look(struct starter *s, enum data_dir_action action);
static void on_killed(void *ctx, const struct data_dir_state *state, const struct error *err);

/* A primary is shutting down but is needed again, and the archive or receiver that it waits for may never answer. After its last checkpoint everything is on
 * its disk. Before that checkpoint, ending it costs a crash recovery, so only coord's own shutdown is ended. A checkpoint that is being written is left to finish. */
static bool waits_too_long(struct starter *s, const struct data_dir_state *state)
{
    int64_t now_us = clock_now_us();

    if (!s->primary || !(state->written_out || (s->own_shutdown && state->awaits_clients)))
        s->waits_us = 0;
    else if (s->waits_us == 0)
        s->waits_us = now_us;
    return s->waits_us != 0 && now_us - s->waits_us > WAITS_US_MAX;
}

static void on_looked(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct starter *s = ctx;
    enum directory_start start = directory_start(&state->signs, s->primary);

    s->look = NULL;
    /* A failed look may have seen the break-glass file, but it does not show that the file is gone. */
    if (s->config.glass != NULL && (state->signs.glass_broken || (err == NULL && state->signs_errno == 0)))
        s->config.glass(s->config.ctx, state->signs.glass_broken, state->glass_timeline);
    if (is_outdated(s))
        return;
    if (err == NULL && waits_too_long(s, state) && s->kills++ < KILLS_MAX) {
        s->look =
            data_dir_job_begin(s->config.loop, &(struct data_dir_order){ DATA_DIR_STOP, .pid = state->postmaster },
                               s->config.data_dir, on_killed, s);
    } else if (err != NULL) {
        not_started(s, err->text, "start PostgreSQL by hand");
    } else if (s->primary && state->stands_still && s->kills++ == 0) {
        log_event(
            LOG_LEVEL_WARNING, "server_woken", "service=%s pid=%d reason=%s", s->config.service, (int)state->postmaster,
            "the postmaster was stopped by a signal, so no new client got in; to leave it stopped: coordctl pause");
        look(s, DATA_DIR_WAKE);
    } else if (state->life == DATA_DIR_RUNNING || start == START_UNWANTED) {
        s->said[0] = '\0'; /* a server that runs is starting, or hangs */
    } else if (state->signs_errno != 0) {
        not_started(s, strerror(state->signs_errno),
                    "check the disk of data_dir: some of its files cannot be looked at");
    } else if (start == START_GLASS_BROKEN) {
        not_started(s, "the break-glass file is there, so the server would take writes without a lease",
                    "remove lease_guard.break_glass, and start PostgreSQL by hand");
    } else if (state->life == DATA_DIR_ORPHANED) {
        if (s->kills++ < KILLS_MAX) /* also when none is found: a dying process may still count as attached */
            look(s, DATA_DIR_KILL);
        else if (state->process_count == 0)
            not_started(s, "a process outside data_dir is still attached to the shared memory of the last server",
                        "end it: line 7 of postmaster.pid and ipcs -mp name the memory; coordd tries again");
    } else if (state->stranger != 0 && s->kills++ < KILLS_MAX) {
        look(s, DATA_DIR_UNLOCK);
    } else {
        s->volumes_us = clock_now_us();
        look(s, DATA_DIR_VOLUMES);
    }
}

static void on_killed(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct starter *s = ctx;

    (void)state;
    s->look = NULL;
    if (err != NULL)
        not_started(s, err->text, "end the processes that stand in data_dir, and start PostgreSQL by hand");
    else
        look(s, DATA_DIR_INSPECT);
}

static void look(struct starter *s, enum data_dir_action action)
{
    s->look = data_dir_job_begin(s->config.loop, &(struct data_dir_order){ .action = action }, s->config.data_dir,
                                 action == DATA_DIR_INSPECT   ? on_looked
                                 : action == DATA_DIR_VOLUMES ? on_volumes
                                                              : on_killed,
                                 s);
}

void starter_begin(struct starter *s, bool primary, bool own_shutdown)
{
    if (volumes_are_late(s))
        not_started(s, "the volume of a tablespace does not answer",
                    "repair the mount that hangs; coordd then tries again");
    if (primary == s->primary && !is_outdated(s)) /* what outdated work has seen stays old */
        s->wanted_us = clock_now_us();
    if (s->look != NULL || s->preload != NULL || s->program != NULL)
        return;
    s->wanted_us = clock_now_us();
    s->primary = primary;
    s->own_shutdown = own_shutdown;
    s->kills = 0;
    look(s, DATA_DIR_INSPECT);
}

void starter_close(struct starter *s, void (*closed)(void *ctx), void *ctx)
{
    s->closed = closed;
    s->closed_ctx = ctx;
    if (s->look != NULL)
        data_dir_job_abandon(s->look);
    if (s->preload != NULL)
        preload_cancel(s->preload);
    else if (s->program != NULL)
        child_cancel(s->program);
    else
        (void)ends(s);
}
