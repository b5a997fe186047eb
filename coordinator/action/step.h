/* The interface between exec and the steps, and the helpers that steps share. Each kind of step has its own file.
 * A step does one thing at one site for one epoch, is idempotent, and says in one line what happened. */
#ifndef COORD_ACTION_STEP_H
#define COORD_ACTION_STEP_H

#include "action/fence_program.h"
#include "action/local_server.h"
#include "io/allowed.h"
#include "io/child.h"
#include "io/http_client.h"
#include "io/pg.h"
#include "io/resolve.h"
#include "node/attempt.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct aws;
struct exec;

/* What all steps of this node share; borrowed. */
struct step_env {
    uv_loop_t *loop;
    struct resolver *resolver;
    struct http_client *http;
    struct aws *aws;
    struct exec *exec; /* set by exec_create() */
    struct child_config child;
    const struct allowed *allowed; /* what the node's file lists */
    const struct local_server *locals;
    unsigned local_count;
    node_id self;
    const char *state_dir; /* this node's; the settings of severed standbys are saved here */
    void *ctx;             /* of the owner's callbacks */
    /* The last WAL position that this node's prober saw at the service's primary; 0: not known. */
    uint64_t (*last_primary_lsn)(void *ctx, service_id service);
    /* What the local server holds, by the last answer of its guard; 0: not known. */
    uint64_t (*guard_lsn)(void *ctx, service_id service);
    /* Writes what is wrong with this node and how to fix it; "": nothing is. */
    void (*host_finding)(void *ctx, const char *service, char *out, size_t capacity_bytes);
    const char *(*rejoin_flaw)(void *ctx, service_id service); /* rejoiner_flaw() of its local server */
    /* rejoiner_trial_begin() for the local server; `done` gets `a`. NULL also if it has no rejoiner. */
    struct child *(*rejoin_trial)(void *ctx, struct attempt *a, const struct site_config *site, child_cb done);
    bool (*checks_dns_passed)(void *ctx, service_id service);               /* checks_dns_passed() as of now */
    bool (*checks_repeat)(void *ctx, service_id service, int64_t since_us); /* as checks_repeat() */
    /* plan_switch_off_objection() or plan_watchdog_objection() as of now. */
    const char *(*switch_off_objection)(void *ctx, const struct attempt *a);
    /* machines_credit() for the attempt's service and site. */
    enum credit (*agent_credit)(void *ctx, const struct attempt *a, const struct allowed_program *program,
                                enum power said);
    bool (*has_just_woken)(void *ctx); /* node_has_just_woken() */
    /* switchover_target_ready() as of now. */
    bool (*target_is_ready)(void *ctx, const struct attempt *a);
    /* runner_promotion_objection() as of now. */
    const char *(*promotion_objection)(void *ctx, const struct attempt *a);
};

/* Sets the result's line. */
void step_ok(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_failed(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Ends the attempt with the result as it stands. No operation may be under way. */
void step_end(struct attempt *a);
/* Both at once. */
void step_end_ok(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_end_failed(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* A success that was set before still counts. */
void step_end_cancelled(struct attempt *a);
void step_waits(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The timeout to give an adapter, at least 1. It ends a little before the attempt's deadline, so that the adapter's more exact error is the one reported. */
uint32_t step_left_ms(const struct attempt *a);
/* A time limit that is twice as long in the second attempt, and four times from then on. A short limit gets past a lost packet soon, but alone it would never let a slow peer
 * finish. */
static inline uint32_t step_growing_ms(const struct attempt *a, uint32_t first_ms)
{
    return a->number >= 3 ? 4 * first_ms : a->number == 2 ? 2 * first_ms : first_ms;
}
/* Where this node's probes saw the primary's WAL end last; 0: not known. */
static inline uint64_t step_primary_lsn(const struct attempt *a)
{
    return a->env->last_primary_lsn != NULL ? a->env->last_primary_lsn(a->env->ctx, a->service) : 0;
}
/* True if this host has a server of the service. False: the attempt has failed and ended. */
bool step_has_local(struct attempt *a);
/* The step belongs to an isolated drill: its database is the clone. */
bool step_is_isolated(const struct attempt *a);
/* True if this host has a drill_dir for a clone. False: the attempt has failed and ended. */
bool step_has_drill_dir(struct attempt *a);
/* The path of coord-clone. */
void step_clone_program(const struct attempt *a, char *out, size_t capacity_bytes);
/* The configuration of the attempt's site. NULL: the attempt has failed and ended. */
const struct site_config *step_site(struct attempt *a);
/* The `address` of the attempt's site. NULL: the attempt has failed and ended. */
const char *step_address(struct attempt *a);
/* The check of a DNS step rewrites the sentinel unchanged. It never creates one: that would say that the name was set, and would take the name out of a
 * wildcard's reach (RFC 4592). To test the right to write, it then deletes a record that does not exist. */
static inline bool step_sentinel_only(const struct attempt *a)
{
    return a->step == STEP_CHECK_STEP;
}
static inline const char *step_sentinel_site(const struct attempt *a)
{
    return step_sentinel_only(a) ? a->primary_name : a->site_name;
}
#define STEP_SENTINEL_WRITTEN "this host could write the sentinel of %.100s"
/* The teardown of a drill removes what the step has made. A DNS step deletes nothing at a name without a sentinel of the service. */
static inline bool step_removes(const struct attempt *a)
{
    return a->step == STEP_REMOVE;
}
#define STEP_NAME_REMOVED "no record of the drill is left at %.100s"
/* For `ready` of an action that points DNS at a site. */
bool step_address_ready(const struct site_config *here, struct allowed_lack *lack);

/* Reads the secret that this host lists as `name`. `host` is as for allowed_secret(). The caller wipes `out`. */
enum status step_secret(const struct allowed *allowed, const char *name, const char *host, char *out,
                        size_t capacity_bytes, struct error *err);

/* Describes what all attempts at one provider share on this node, such as their place in its rate limit. The action's file defines it as a constant. */
struct step_sharing {
    size_t size_bytes;
    /* True while the provider has accepted a change of the service, and has not confirmed that all its servers have it. NULL: it confirms nothing. */
    bool (*spreads)(const void *shared, service_id service);
};
/* That memory: zeroed at the first call, and kept until exec_destroy(). */
void *step_shared(const struct attempt *a, const struct step_sharing *sharing);

/* A step waits only through the functions below, for one operation at a time. That operation's callback begins the next one, or ends the attempt by
 * a step_end function. So a cancel always finds what is under way, and an operation that is begun after a cancel is cancelled too. */

/* Zeroed memory in a->self, wiped and freed when the attempt ends. `release` (may be NULL) is called just before that. */
void *step_self(struct attempt *a, size_t size_bytes, void (*release)(struct attempt *a));
/* After a cancel `then` is not called: the attempt fails. */
void step_sleep(struct attempt *a, uint32_t pause_ms, void (*then)(struct attempt *a));
/* For an action of several commands, before each. True: this node has just woken from a freeze, and its log may be about to cancel the attempt. `again` is
 * then called after a pause, as by step_sleep(). */
bool step_awaits_news(struct attempt *a, void (*again)(struct attempt *a));
/* As http_begin(). After a cancel `then` is not called: the attempt fails. */
typedef void (*step_http_cb)(struct attempt *a, const struct http_response *response, const struct error *err);
void step_http(struct attempt *a, const struct http_request *request, step_http_cb then);
/* Runs a copy of `program` as deploy/deploy_command does. The program and its children are dead before the attempt's deadline. `hides`: as in struct
 * deploy_request. `then` is called after a cancel, too, since the program may have succeeded. */
typedef void (*step_program_cb)(struct attempt *a, const struct error *err);
void step_program(struct attempt *a, const struct allowed_program *program, const char *hides, step_program_cb then);
/* Connects as pg_connect_begin() does and runs `statement`, which is borrowed. After a success it may be called again, and keeps the connection. `result` is valid only when `err` is NULL. */
typedef void (*step_query_cb)(struct attempt *a, const struct pg_result *result, const struct error *err);
void step_query(struct attempt *a, const char *conninfo, const char *options, uint32_t connect_ms,
                const char *statement, step_query_cb then);
/* For an operation of any other adapter, which has just been begun. `cancel` finds it in a->awaited, and must make its callback come soon. */
void step_await(struct attempt *a, void *awaited, void (*cancel)(struct attempt *a));
void step_await_child(struct attempt *a, struct child *child);

/* For the attempt's owner: at most once, and only before attempt_end(), which then follows soon. */
void step_cancel(struct attempt *a);

#endif
