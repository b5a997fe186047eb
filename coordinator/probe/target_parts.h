/* What target.c, which makes the looks, shares with target_locate.c, which finds the address and the login for them. */
#ifndef COORD_PROBE_TARGET_PARTS_H
#define COORD_PROBE_TARGET_PARTS_H

#include "io/address.h"
#include "io/pg.h"
#include "probe/probe_postgres.h"
#include "probe/target.h"

#define LOCATE_AGAIN_US (2 * INT64_C(1000000)) /* between two attempts to find the address and the login */

struct target {
    struct target_owner owner;
    service_id service;
    char service_name[NAME_MAX_BYTES];
    struct site_config place; /* what the probes were made for */
    uint32_t interval_ms;
    char address[ADDRESS_TEXT_MAX];
    char conninfo[PG_CONNINFO_MAX];   /* "": there are no probes yet */
    struct probe *probes[LOOK_COUNT]; /* NULL: this look is not made */
    int64_t fresh_us;                 /* when the last look on a new connection began */
    int64_t http_us;                  /* when the last look at the application began */
    bool read_well;                   /* the last fresh read got a good answer */
    bool in_vain;                     /* the last fresh read at this address got no connection, or told nothing */
    bool read_nothing;                /* the last fresh read told nothing */
    bool kept_shut_out;               /* at the last kept read, the login at this address was refused, by either side */
    bool read_no_canary;              /* the last read on the kept connection could not use the canary table */
    bool wrote_nothing;               /* the last canary told nothing, and not for want of a lease */
    struct postgres_setup setup;      /* as of the last good read */
    struct sight sight;
    struct opinion reported;
    char trouble[ERROR_TEXT_MAX];     /* why there are no probes, as last logged; "": none */
    char secret_flaw[ERROR_TEXT_MAX]; /* why the next start of coordd could not log in; "": it could */
    char name_flaw[ERROR_TEXT_MAX];   /* likewise, why it would not find the server */
    bool name_due;                    /* for a lookup, although the server answers */
    unsigned lookups_failed;          /* in a row */
    struct postgres_view seen;        /* by the last good fresh read */
    struct probe *trial;              /* of trial_address, another address of the name; NULL: there was none */
    bool tries;                       /* its look is under way */
    struct sockaddr_storage trial_address;
    unsigned trial_count;
    unsigned login_count;                    /* of good fresh reads */
    unsigned open[LOOK_COUNT];               /* looks under way */
    char said[LOOK_COUNT][PROBE_DETAIL_MAX]; /* of the last look that was not OK; "": the last one was */
    int64_t noted_us[LOOK_COUNT]; /* when a look that told nothing was last logged; 0: not since one was OK */
    int64_t refused_us;    /* since when canaries are refused by a guard that is closed; 0: the last one was not */
    bool refused_by_guard; /* the last one */
    epoch_t refused_epoch; /* of those canaries: a new lease gets its own time to open the guard */
    uv_timer_t timer;
    struct resolve *resolving;
    int64_t located_us; /* the last attempt */
    bool closing;
    unsigned handles_open; /* timer, probes, the resolution */
};

static inline const struct state *state_of(const struct target *t)
{
    return t->owner.config->state(t->owner.config->ctx);
}

static inline const char *site_name(const struct target *t)
{
    return state_site_name(state_of(t), t->sight.site);
}

/* The timer, a probe or a lookup has ended. The last one frees the target. */
void target_handle_closed(void *ctx);

/* Call at each turn. Looks the name up if that is due; the probes are made or replaced later. */
void target_locate(struct target *t);
/* Call after each good fresh read, before `read_well` is set. */
void target_note_good_login(struct target *t, const struct postgres_view *view);
/* Call when a fresh read has not reached the server. The probes move to another address of its name if the same server answers there. */
void target_try_elsewhere(struct target *t);
void target_probe_replace(struct target *t, enum look look);
void target_probes_close(struct target *t); /* and cancels the lookup */

#endif
