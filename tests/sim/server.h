/* One simulated PostgreSQL host: a server that is primary or standby, its lease_guard, its WAL, and the application beside it.
 * A write is attempted at every running server all the time; it is acknowledged if and only if the guard lets it pass at that instant.
 * The guard's rules are the product's (fencing/lease_guard/guard_rules.c and partner_rules.c). */
#ifndef COORD_SIM_SERVER_H
#define COORD_SIM_SERVER_H

#include "base/ids.h"
#include "base/limits.h"
#include "core/lease.h"
#include "fencing/lease_guard/partner_rules.h"

#include "tests/sim/net.h"
#include "tests/sim/sim.h"

#define HISTORY_MAX 128
#define HISTORY_EVERY_US (500 * SIM_US_PER_MS)
#define SERVER_PORT 5432

struct world;
struct world_service;

struct partner_slot { /* the replication slot that the guard's order names */
    site_id site;
    uint64_t connection, flushed_lsn; /* the newest one that has used it */
};

/* What a server holds, and where it is on which of its service's timelines. */
struct wal {
    uint32_t timeline;
    uint64_t lsn;
    int64_t canary_ms[NODES_MAX]; /* the canary table: display time of each node's last row; -1: none */
    epoch_t canary_epoch;         /* of its newest row */
};

/* Of simulated time. */
struct span {
    int64_t from_us, until_us;
};

/* When a primary had acknowledged up to which position: what a promotion loses is told in time. */
struct acknowledged {
    uint64_t lsn;
    int64_t us;
};

struct server {
    struct world *world;
    struct world_service *service;
    site_id site;
    unsigned host;
    uint16_t port;   /* where clients and looks reach it; its lease_guard is reached beside it, whatever this is */
    uint64_t system; /* the system identifier that its guard tells */
    struct server
        *at_address;         /* what looks at its address reach: itself, unless a node's file has exchanged two names */
    unsigned restored_count; /* each older copy comes in a directory of its own */
    struct sim_process process;
    struct sim_clock clock;
    bool running;
    bool in_recovery;
    bool replaying;         /* a primary that has just started: it is in recovery, too, and ends that by itself */
    struct wal promoted_at; /* where this life has left recovery by a promotion; zeros: it has not */
    bool was_unread;        /* it has kept the probes out while it was starved of WAL */
    bool got_late_wal;      /* while starved, and without canaries of its node, it has got a little WAL */
    bool lagging;           /* hears how far the primary is, and receives nothing of it */
    bool disk_hangs;        /* it answers reads, and its guard answers; it writes and receives nothing */
    bool replay_stalls;     /* it receives WAL, and its reads show none of it */
    bool unresolved;        /* the nodes wait for the address of its name */
    bool logins_wait;       /* the nodes have no time to log in here (probe/login_pace) */
    bool firewalled;        /* serves its own host only; the node beside it is still reached */
    bool refuses_probes;    /* their login; the clients get in */
    bool refuses_steps;     /* the login of the node beside it; its guard needs none */
    bool is_full;           /* max_connections: only the sessions that are open go on */
    bool logins_hang;       /* likewise, but a new one gets no answer */
    bool read_only;         /* default_transaction_read_only */
    bool starting;          /* it refuses every login, as until its WAL is consistent */
    bool is_led_by_hand;    /* since the last move, people have chained it, or left it out of the services file */
    bool hides_glass;       /* from the probes: it stands for a guard with a defect */
    bool glass_file;        /* left in the directory of a stopped one */
    bool severed;           /* by level: survives a restart */
    site_id upstream;       /* whom its primary_conninfo names, which may be a standby; SITE_NONE: nobody */
    bool lacks_slot;        /* its primary_slot_name is not its site's, so it confirms nothing */
    /* By a person who vouched for it. It does not start as a primary while a promotion may depend on that. */
    bool switched_off;
    bool host_dead;   /* the whole site: nobody answers, not even with a refusal */
    bool application; /* it was started here, and starts again with its host */
    /* The log has a report of the break-glass. Before that, the person who used it is responsible for what follows. */
    bool glass_known;
    epoch_t risked_epoch; /* its clock was frozen in this epoch, and a promotion has trusted that clock */
    bool sealed;          /* of a stopped one: fencing/lease_guard/seal.h */
    bool unguarded;       /* no lease_guard answers in this life */
    bool ended;           /* in order, by a switchover: it has written nothing since */
    bool half_written;    /* its node is making it a standby, or was interrupted at that */
    struct guard_rules guard;
    struct partner_rules partner;
    struct partner_slot slot;
    struct wal wal;
    struct wal replayed;   /* while its replay stalls: what its reads show */
    int64_t streamed_us;   /* own clock, when WAL last arrived; INT64_MIN: not in this life */
    uint64_t streamed_lsn; /* how far it then was */
    uint64_t primary_lsn;  /* the primary's position, as last told with the WAL */
    uint64_t connection;   /* of its WAL receiver: rises with each one that ends */
    int64_t renewed_us;    /* by its own clock: when the log last accepted a renewal for it */
    uint64_t noted_lsn;    /* what its guard tells next; 0: nothing was committed in this life */
    int64_t noted_us;
    uint64_t acknowledged_lsn;   /* on its timeline */
    uint64_t inherited_lsn;      /* what its partner held when that was promoted in its place */
    uint64_t acknowledged_count; /* writes, ever */
    int64_t acknowledged_us;     /* simulated time of the last one */
    unsigned history_count;      /* samples, ever, of this timeline */
    struct acknowledged history[HISTORY_MAX];
};

static inline directory_id server_directory(const struct server *s)
{
    return s->restored_count + 1;
}

static inline const struct wal *server_replayed(const struct server *s)
{
    return s->in_recovery && s->replay_stalls ? &s->replayed : &s->wal;
}

void server_init(struct server *s, struct world_service *service, site_id site, unsigned host);
/* Started with the break-glass file: by a person, at the rightful primary only. */
void server_start_with_broken_glass(struct server *s);
/* A new instance: its guard is closed. Comes back as what it was when it went. Half a directory does not start. */
void server_start(struct server *s);
/* Starts the server without lease_guard, as after a tool has rewritten its settings. */
void server_start_without_guard(struct server *s);
/* Dead at once. */
void server_kill(struct server *s);
/* In order: whoever receives from it is sent its last record before it is gone. */
void server_end(struct server *s);
/* Starts as a standby of `upstream`, with what it holds. */
void server_follow(struct server *s, site_id upstream);
/* A standby's primary_conninfo and primary_slot_name are written anew. */
void server_point_at(struct server *s, site_id upstream);
/* The process, or the whole host, stands still; then goes on with its clock where true time is. */
void server_pause(struct server *s);
void server_resume(struct server *s);
/* pg_promote: a new timeline begins where it is. `reserved`: the numbers below it have history files here. */
void server_promote(struct server *s, uint32_t reserved);
/* Its data are replaced by a copy of `from`; it starts as a standby. */
void server_rebuild(struct server *s, const struct server *from);

int64_t server_now_us(const struct server *s);
/* Its WAL receiver is connected. */
bool server_streams(const struct server *s);
/* Would a write be acknowledged at this instant? */
bool server_passes(const struct server *s);
/* One write. False: refused, or not possible now. Where a partner is required, true is all that a canary gets: clients wait for its confirmation. */
bool server_write(struct server *s);
/* Clients are answered, up to this position. */
void server_acknowledge(struct server *s, uint64_t lsn);
/* The `lsn` of its guard's status: where it was at the last one, or a second ago. */
uint64_t server_tell_lsn(struct server *s);
/* From now on, and for this life, it writes to its service's archive or reads from it. */
void server_use_archive(struct server *s);
/* A standby confirms to its sender that it holds `wal`. */
void server_confirm(const struct server *s, struct server *primary, const struct wal *wal);
/* For how long it has acknowledged writes with a position above `lsn` on its timeline, as far back as its history goes. Time in which it
 * acknowledged nothing does not count. */
int64_t server_acknowledged_us(const struct server *s, uint64_t lsn, struct span in);
/* Does `standby` hold nothing that `primary`, a server of the same service, does not? */
bool server_follows(const struct server *standby, const struct wal *primary);
bool wal_is_part_of(const struct world_service *ws, const struct wal *part, const struct wal *whole);

/* The guard's requests. False: refused. */
bool guard_open(struct server *s, instance_id instance, epoch_t epoch, int64_t t0_us, uint32_t hold_ms);
bool guard_close(struct server *s, epoch_t epoch);
bool guard_bypass(struct server *s, bool on, instance_id instance, epoch_t epoch);
void guard_partner_order(struct server *s, instance_id instance, uint64_t order, site_id site, bool required);
struct partner_report guard_partner_look(struct server *s);

#endif
