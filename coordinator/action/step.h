/* What a step gets and gives: one file per kind behind one small interface, so that exec walks them alike and a test can put its own.
 * A step does one thing at one site for one epoch, is idempotent, and says in one line what happened. */
#ifndef COORD_ACTION_STEP_H
#define COORD_ACTION_STEP_H

#include "deploy/deploy_method.h"
#include "io/allowed.h"
#include "io/child.h"
#include "io/resolve.h"
#include "node/attempt.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

/* A PostgreSQL server on this host, from the node's own file. */
struct exec_local {
    const char *service;
    const char *data_dir;
    const char *bin_dir;
    const char *conninfo;
    const char *guard_socket; /* "" or NULL: no lease_guard */
    const char *drill_dir;    /* "" or NULL: no clone is made here */
    uint64_t drill_rate_bytes;
    const char *drill_listen, *drill_user; /* "" or NULL: no pod reaches the clone */
    bool follows;                          /* this node starts it again, and makes a standby of it */
};

struct http_client;
struct aws;

#define STEP_CHANGES_MAX 32 /* more are not asked after */

/* A change that a provider has taken, and has not yet brought to all its servers. */
struct step_change {
    char id[60]; /* "": the place is free */
    service_id service;
    uint8_t takeover;
    int64_t taken_us;
};

/* What the steps of this node that ask the same provider share. */
struct step_line {
    int64_t next_us; /* when the next one would ask if they asked as often as they may for hours */
    bool changing;   /* one of them changes something there */
    struct step_change changes[STEP_CHANGES_MAX];
};

/* What all steps of this node share; borrowed. */
struct step_env {
    uv_loop_t *loop;
    struct resolver *resolver;
    struct http_client *http;
    struct aws *aws;
    struct step_line *route53;
    struct child_config child;
    const struct allowed *allowed; /* what the node's file lists */
    node_id self;
    const char *state_dir;                                       /* of this node */
    void *ctx;                                                   /* of the owner's callbacks */
    uint64_t (*last_primary_lsn)(void *ctx, service_id service); /* 0: not known */
    /* What is wrong with this node, and the way out; "": nothing. */
    void (*host_finding)(void *ctx, const char *service, char *out, size_t capacity_bytes);
    /* runner_promotion_objection() as of now. */
    const char *(*promotion_objection)(void *ctx, const struct attempt *a);
};

struct step_method {
    /* Begins, or ends at once by attempt_end(). */
    void (*begin)(struct attempt *a);
    /* At most once, only before attempt_end(): the step ends soon, by attempt_end(). What it was about to report counts only if it is ok. */
    void (*cancel)(struct attempt *a);
};

/* What the step files have in common. */

/* Sets the result's line. */
void step_ok(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_failed(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same, and that was all. */
void step_end_ok(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_end_failed(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_waits(struct attempt *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* For the adapter that does the step: until a little before the deadline, so that the adapter's own words on what was missing come first.
 * At least 1. */
uint32_t step_left_ms(const struct attempt *a);
/* What a program of the step is told. It is dead, with all that it runs, before the attempt's deadline. */
struct deploy_request step_request(struct attempt *a);
/* The service's server on this host, or the attempt has ended. */
bool step_has_local(struct attempt *a);
/* The step belongs to an isolated drill: its database is the clone. */
bool step_is_isolated(const struct attempt *a);
/* This host has a place for a clone, or the attempt has ended. */
bool step_has_drill_dir(struct attempt *a);
/* The path of coord-clone. */
void step_clone_program(const struct attempt *a, char *out, size_t capacity_bytes);
/* The attempt's site in the service's configuration, or NULL and the attempt has ended. */
const struct site_config *step_site(struct attempt *a);
/* The check of a DNS step writes the sentinel alone: as it stands, or where there is none, with the present primary. */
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
/* Memory for the step, or a crash: a node without memory for one step is of no use, and its peers go on without it. */
void *step_memory(size_t size_bytes);

/* A look that failed is repeated after a pause, until the attempt's deadline. */
struct step_pause {
    uv_timer_t timer;
    bool under_way; /* libuv 1.50, not 1.44, calls a timer inactive that is due and whose turn has not come */
    void (*then)(struct attempt *a);
    struct attempt *a;
};
void step_pause_init(struct step_pause *p, struct attempt *a);
void step_pause_begin(struct step_pause *p, uint32_t pause_ms, void (*then)(struct attempt *a));
/* True when one was under way: `then` is not called. */
bool step_pause_stop(struct step_pause *p);
/* For the end: `then` is called when the timer is closed. */
void step_pause_close(struct step_pause *p, void (*then)(struct attempt *a));

#endif
