/* A coordinator without its machine: what it does with log, leases, promises, opinions and steps. Knows no loop, socket or clock, only `ports`: coordd
 * runs it on libuv (daemon/), the simulator on its own world, and it is the same code.
 *
 *   node.c          its turns: what follows when the state has changed, time has passed, a message has come
 *   node_log.c      the log's side: apply, snapshot, restore, admission
 *   node_submit.c   commands on their way into the log
 *   node_lead.c     what a leader does: proposals, the first entry, the member list, handing over
 *   node_watch.c    what this node sees, and how the others learn of it
 *   node_missed.c   what its standby has missed, where the log cannot know it
 *   node_lease.c    the lease that it holds
 *   node_promise.c  what nodes promise each other when no leader is known
 *   node_glass.c    what it knows of broken glass, and the log does not
 *   node_restart.c  the server beside it is gone, and starts again
 *   node_rejoin.c   the server beside it was the primary, and follows the new one
 *   runner.c        the steps that are assigned to it
 *
 * Nothing here waits. One thread; a callback may call everything but node_close(). */
#ifndef COORD_NODE_NODE_H
#define COORD_NODE_NODE_H

#include "core/clocks.h"
#include "core/fsm.h"
#include "core/leader.h"
#include "core/links.h"
#include "core/rejoin.h"
#include "core/sight.h"
#include "io/refusals.h"
#include "node/holder.h"
#include "node/promise.h"
#include "node/runner.h"
#include "node/serving.h"
#include "raft/forward.h"

enum node_message {
    MESSAGE_BEAT = MESSAGE_APPLICATION,
    MESSAGE_PROMISE_ASK,
    MESSAGE_PROMISE_ANSWER,
    MESSAGE_TRIAL_ASK, /* this and what follows is the daemon's own */
    MESSAGE_TRIAL_ANSWER,
    MESSAGE_TROUBLE,
    MESSAGE_AUTHORITY
};

struct node_look { /* what this node's probes say of one site of a service */
    struct opinion opinion;
    bool measured;              /* the lag was measured in this life of the process */
    bool read, unread, put_off; /* as in struct sight */
    uint64_t received_lsn;      /* likewise */
    uint64_t replayed_lsn;      /* likewise */
    uint64_t streamed_lsn;      /* likewise */
    epoch_t follows_epoch;      /* likewise */
    int64_t unnoticed_us;       /* sight_unnoticed_us() */
    uint64_t config_version;    /* the configuration that the probes used */
};

/* The search for broken glass at this host's servers, before the node acts. */
enum glass_search { GLASS_NONE, GLASS_SOUGHT, GLASS_FOUND };

struct node_ports {
    void *ctx;
    int64_t (*now_us)(void *ctx); /* a monotonic clock */
    int64_t (*wall_ms)(void *ctx);
    /* Asks for a call of node_turn(): soon, but not from inside this call. */
    void (*wake)(void *ctx);
    /* This node cannot go on: the process ends here. `defect`: an invariant of ours is broken. */
    void (*fatal)(void *ctx, bool defect);

    bool (*guarded)(void *ctx, service_id service); /* this host has a server of the service with a guard */
    struct guard_ops guard;
    bool (*glass_found)(void *ctx, service_id service); /* at that server; asked once, after GLASS_FOUND */

    /* The server beside this node may be gone. Starts it if so, unless somebody stopped it on purpose, and then calls node_server_started(). `primary`: the server
     * is the service's primary and must run; otherwise it is started only if it is a standby that crashed. `own_shutdown`: if it is shutting down, coord has told
     * it to. Called repeatedly while the guard is silent. */
    void (*restart)(void *ctx, service_id service, bool primary, bool own_shutdown);

    bool (*rejoins)(void *ctx, service_id service); /* this node's file says how, with `rejoin:` */
    /* Does the server beside this node need a rejoin within `scope`? node_server_is_old() answers, perhaps before this returns. */
    void (*is_old)(void *ctx, service_id service, enum rejoin_scope scope);
    /* Saves what only this server has, rewrites its directory and starts it as a standby of `primary`. Then node_server_rejoined(). */
    void (*rejoin)(void *ctx, service_id service, const struct site_config *primary);
    /* Ends that soon, as a failure. May be called again meanwhile. */
    void (*rejoin_cancel)(void *ctx, service_id service);

    /* False: this node has not probed that site. */
    bool (*look)(void *ctx, service_id service, site_id site, struct node_look *out);
    void (*begin)(void *ctx, struct attempt *a); /* as struct runner_ops has them */
    void (*cancel)(void *ctx, struct attempt *a);

    /* For observers such as the simulator; may be NULL. */
    void (*applied)(void *ctx, uint64_t index, const struct command *c, const uint8_t *outcome, size_t length);
    void (*restored)(void *ctx);
};

struct node_setup {
    node_id self;
    machine_id machine;
    char name[NAME_MAX_BYTES], site[NAME_MAX_BYTES];
    uint32_t tick_ms, beat_ms;                /* node_tick() and node_beat() are called this often */
    uint64_t first_token;                     /* random */
    const struct command_cluster_init *first; /* what the first leader of a cluster writes; borrowed */
    struct command_recover recovery;          /* generation 0: no forced recovery has made this node the cluster */
    char recovered_by[WHO_MAX_BYTES];
};

#define RESTARTS_MAX 3

enum rejoin_phase {
    REJOIN_NONE,
    REJOIN_LOOKS,     /* finding out whether there is anything to do */
    REJOIN_ANNOUNCED, /* waiting for the log to show it, before any file is changed */
    REJOIN_RUNS
};

struct node_service {                /* of one service, in this life of the process */
    char name[NAME_MAX_BYTES];       /* of the service that all this is about; "": the place is free */
    bool reporting[SITES_MAX];       /* an OPINION is on its way */
    struct opinion found[SITES_MAX]; /* by this node's probes; the log may not have it yet */
    bool ending_promises;            /* a PROMISES_ENDED is on its way */
    uint32_t untold_timeline;        /* of broken glass at the primary that the log lacks; 0: none */
    uint64_t untold_era;             /* when it was found (node_glass.c) */
    epoch_t sighted_epoch;           /* of the last write after an expiry; the log may not have it yet. 0: none */
    uint64_t sighted_index;          /* applied here when that write began */
    bool sighting;                   /* it is on its way once more */
    epoch_t accused_epoch;           /* of the last write after an expiry that was logged */
    /* The lease that this node holds, as it was logged. */
    epoch_t held_epoch; /* 0: none */
    int64_t renewed_us; /* when the guard was opened last */
    bool overdue;       /* it has not been renewed in time */
    bool asking;        /* other nodes are asked for promises */
    int64_t asked_us;   /* when they were last asked */
    bool on_promises;
    int64_t on_promises_us;                   /* since when */
    enum promise_verdict answered[NODES_MAX]; /* by member slot, to the last question */
    /* What this node last answered to a holder, as it was logged. */
    enum promise_verdict promised;
    int64_t promised_us;
    int64_t answerable_us; /* when an answer could last be sent, or the holder began to ask */
    int64_t unreceived_us; /* since when this site's server has not streamed; 0: it does */
    int64_t missed_us;     /* from then until the last sign of writes; 0: the log has counted all of that time */
    /* Since a read last found it streaming, with a measured lag: the time of writes in which nothing could show its lag, and what the last life of the process had counted. */
    int64_t blind_us;
    int64_t counted_us; /* until when blind_us is counted; 0: not yet */
    /* The log's trail, continued with the positions that the holder has told only in its requests for promises. */
    struct trail trail;
    uint64_t told_lsn;         /* the newest of those; 0: none */
    instance_id told_instance; /* the server life that it is of */
    bool lacks_told_wal; /* at the last read, the standby lacked the oldest position, and the log could not know that */
    uint32_t kept_s;     /* what the next life of the process must know of these counts */
    /* The last renewal of whoever holds it, as it came through the log. */
    uint64_t seen_index;
    int64_t seen_us;
    /* The server beside this node: when it was started last, and from when on it may be started again. */
    unsigned restart_count;
    int64_t restarted_us[RESTARTS_MAX];
    int64_t restart_us;
    bool glass_file;         /* as of the last look, which is made while the guard is silent and the service enforced */
    uint32_t glass_timeline; /* of the same look */
    bool glass_told;         /* that timeline is no news to the log */
    /* The same server as an old primary. */
    enum rejoin_phase rejoin;
    bool repointed;        /* it was left behind, and this node has pointed it at `rejoin_for`, or has given that up */
    bool rejoin_ruled_out; /* the last look found nothing to do, so no rejoin is left from before a restart */
    unsigned rejoins_failed; /* in a row */
    site_id rejoin_for;      /* the primary that the running rejoin, or the wait for the next one, is about */
    int64_t rejoin_us;       /* the earliest time of the next look */
    int64_t stuck_from_us;   /* from then on its server counts as stuck; 0: the reads show a stream, or nothing */
    int64_t rejoin_order_ms; /* the last order that was taken up, by its rejoin_until_ms */
};

struct submission;

/* The last time that this node stood still or was cut off (node_absence.c). */
struct node_absence {
    int64_t turn_us;        /* when the node last ran */
    int64_t wakes_until_us; /* for node_has_just_woken() */
    int64_t noticed_us;     /* when it last found that it had been away */
    int64_t asked_us;       /* when it last submitted an entry because of that */
    bool asking;
    uint64_t back_from; /* the index of such an entry; UINT64_MAX: none has come back since noticed_us */
};

struct node {
    struct node_setup config;
    struct node_ports ports;
    struct rnode *rnode;             /* NULL: not connected */
    struct forward *forward;         /* likewise */
    const struct message_link *link; /* likewise */

    struct state *state; /* as applied now */
    struct leader leader;
    struct clocks clocks; /* of the other nodes, as they are heard here */
    struct links links;
    struct holder holder;
    struct promises promises;
    struct runner runner;
    struct node_service services[SERVICES_MAX];
    /* A line "SERVICE SECONDS" for each kept_s above 0. Whoever runs the node keeps it on the disk, and puts its whole lines back before the log is loaded. */
    char missed_text[SERVICES_MAX * (NAME_MAX_BYTES + 6) + 1];
    struct submission *waiting, *waiting_last; /* commands that could not be sent, the oldest first */
    struct refusals refusals;                  /* of commands, as they were logged */
    uint64_t refused_commands;
    uint64_t config_version;              /* that the names in `services` are of */
    uint64_t snapshot_bytes, snapshot_us; /* of the last snapshot that this node made; 0: none yet */
    uint64_t events_seen;                 /* the last event that this node has logged, or skipped as a follower */
    uint64_t contact_term;                /* of the leader that became known last */
    enum glass_search glass_search;
    bool warm;               /* the previous leader was known until recently, so there was a quorum */
    int64_t first_leader_us; /* when a leader first became known in this life */
    int64_t leader_since_us; /* when the current leader became known */
    int64_t leader_known_us; /* when a leader was last known; -1: never in this life */
    int64_t current_us;      /* when the applied state was last known to be the leader's; -1: likewise */
    int64_t transferred_us;
    int64_t hands_on_until_us; /* for leader_hands_on() */
    int64_t mute_again_us;     /* node_cannot_notify() does nothing before that */
    node_id superseded_by;     /* see node_superseded() */
    uint64_t acts_from; /* the entry with its NODE_STARTED: nothing is done on an older state; 0: not known yet */
    int64_t acts_since_us;
    struct node_absence absence;
    bool starting;      /* NODE_STARTED is on its way */
    bool start_refused; /* NODE_STARTED was refused, and this node has logged that */
    bool initialising;  /* CLUSTER_INIT is on its way */
    bool recovering;    /* RECOVER is on its way */
    bool changed;       /* something has changed since the last turn */
    bool nudge;         /* an entry was applied that some follower must act on */
    bool resigned;      /* leadership was handed over because this process ends */
    bool closing;
    struct command scratch;
    uint8_t entry[ENTRY_MAX_BYTES];
};

/* Allocates the state; the rest is filled in place. */
void node_init(struct node *n, const struct node_setup *config, const struct node_ports *ports);
/* Before the log is loaded. Borrows all until node_disconnect(). */
void node_connect(struct node *n, struct rnode *rnode, struct forward *forward, const struct message_link *link);
/* Stops sending and submitting, ends the submissions that wait, and cancels the running steps. Then call node_turn() until node_idle(). */
void node_close(struct node *n);
void node_disconnect(struct node *n);
bool node_idle(const struct node *n);
void node_free(struct node *n); /* only when node_idle() */

/* For raft/: what each entry, snapshot, message and change of leadership does. */
struct rnode_fsm node_fsm(struct node *n);
enum status node_admit(void *node, node_id from, uint8_t *bytes, size_t *length, size_t capacity);
void node_on_leadership(void *node, const struct rnode_leadership *now);
void node_on_message(void *node, node_id from, uint8_t type, const uint8_t *bytes, size_t length);

/* After ports.wake(). */
void node_turn(struct node *n);
static inline uint32_t node_tick_ms(enum timing_profile profile)
{
    return raft_timing_of(profile).heartbeat_ms / 2;
}
/* Each tick_ms, after everything that the network brought was handled: a renewal that waits in a socket comes before an expiry. */
void node_tick(struct node *n);
void node_beat(struct node *n);                       /* each beat_ms */
void node_set_beat(struct node *n, uint32_t beat_ms); /* from now on node_beat() is called this often */
/* Member `by` says that a forced recovery has begun a new generation; 0: none does. The nodes of the old one may have a majority again, and would open
 * a second primary. So this node does not act meanwhile. It still runs Raft, so that a person can remove a member that is wrong. */
void node_superseded(struct node *n, node_id by);
/* Call once `missed_text` has been read from the disk. If it is damaged, or not `whole`, every standby here counts as having missed too much. */
void node_missed_loaded(struct node *n, bool whole);
/* Call after each beat. Brings `missed_text` up to date; true if it has changed. */
bool node_missed_note(struct node *n);
/* The probes' opinion of one site has changed. */
void node_look_changed(struct node *n, service_id service, site_id site);
/* A probe of the service's address at `site` was answered by this life of a server; 0: one without lease_guard. */
void node_saw_server(struct node *n, service_id service, site_id site, instance_id instance);
/* A canary was acknowledged that was written in `epoch`, when `looked_index` was applied here. */
void node_saw_write(struct node *n, service_id service, site_id site, epoch_t epoch, uint64_t looked_index);
/* False while a leader that has just started waits for other nodes' clocks: at most two beats, once in its life. The log's time never goes
 * back, so a single stamp from a clock that is ahead would stay. */
bool node_may_stamp(const struct node *n);
/* At the leader, once node_may_stamp(): the time that an entry would get now. */
int64_t node_stamp_ms(struct node *n);
/* The guard beside this node has ended its connection between two questions. */
void node_server_hung_up(struct node *n, service_id service);
/* ports.restart has just started the server. */
void node_server_started(struct node *n, service_id service);
/* While `result` is GLASS_SOUGHT, the node does not begin to act. */
void node_glass_searched(struct node *n, enum glass_search result);
/* ports.restart has looked for the break-glass file in the server's directory. `timeline`: on which a server would take writes
 * with that file; 0: there is none that names this server, or it would be a standby. */
void node_server_glass(struct node *n, service_id service, bool found, uint32_t timeline);
/* The route to a receiver may have been lost with a site. Asks for another leader, at most once in ten minutes: the receiver itself may be down. */
void node_cannot_notify(struct node *n);
/* The answer of ports.look. */
struct node_look node_look_of(const struct node *n, const struct sight *sight, uint64_t config_version);
/* The answers to ports.is_old and ports.rejoin. One that the service at this place does not wait for is ignored.
 * `directory` is where an old server lies; 0: an unfinished rejoin has moved it away or has left a standby in it, and goes on. */
void node_server_is_old(struct node *n, service_id service, bool old, directory_id directory);
void node_server_rejoined(struct node *n, service_id service, bool done);
/* Answers of the guard: holder_on_guard(&n->holder, n->state, ...). */

/* `done` fires exactly once, later. STATUS_OK: applied, `outcome` says how (borrowed); UNKNOWN: it may be in the log, now or later; anything else: it
 * surely is not. */
void node_submit(struct node *n, const struct command *c, unsigned deadline_ms, submitted_cb done, void *ctx);
/* For a command that is repeated until the applied state shows it, so that its outcome does not matter. `*pending` (may be NULL) is true until the submission has ended. */
void node_submit_unheeded(struct node *n, const struct command *c, unsigned deadline_ms, bool *pending);
/* For a renewal: retries for up to `wait_ms` while too many commands are under way. */
void node_submit_when_room(struct node *n, const struct command *c, unsigned deadline_ms, unsigned wait_ms,
                           submitted_cb done, void *ctx);
/* For an operator's command: retries for a moment while no leader is known, the leader is handing over, or too many commands are under way. */
void node_submit_patiently(struct node *n, const struct command *c, unsigned deadline_ms, submitted_cb done, void *ctx);

/* The applied state is at least as new as this life of the process: steps and leases may be acted on. */
bool node_acts(const struct node *n);
/* Where the log has this node, whatever its file says now: leases and steps come by that. For a node that is no member, the file's site, or SITE_NONE. */
site_id node_site(const struct node *n);
/* This node has stood still or was cut off, and its applied state may still be from that time. */
bool node_was_away(const struct node *n);
/* The same, but only for five seconds after a freeze: for what must also be done without a leader. */
bool node_has_just_woken(const struct node *n);
/* The last question before pg_promote. NULL if this attempt may call it now; else why not. */
const char *node_promotion_objection(const struct node *n, const struct attempt *a);
/* A forced recovery has happened, and RECOVER is not in the log yet. No other command may enter before it. */
bool node_recovery_due(const struct node *n);
bool node_knows_leader(const struct node *n);
#define NODE_BEHIND_MS_MIN 1500
/* For how long this node has lacked entries of the leader that it hears; 0: it hears none, or has lacked none for longer than NODE_BEHIND_MS_MIN. */
int64_t node_behind_ms(const struct node *n);
/* The median of all nodes' wall clocks, as far as this node knows them. */
int64_t node_wall_ms(const struct node *n);
/* A promise that this node has given for the service, or may have given before a restart, still holds. */
bool node_promises_hold(const struct node *n, service_id service);
/* The log knows a stand-in, or this node's probes find a standby that was promoted under broken glass, or has had a later lease. */
bool node_finds_stand_in(const struct node *n, service_id service);
/* Lists node names for an operator: the nodes that must promise (`askees`), or else all other coordinators. */
void node_promise_names(const struct node *n, service_id service, bool askees, char *out, size_t capacity);
struct serving_seen node_serving_seen(const struct node *n, service_id service);
/* Hands leadership to another voter, whoever is best; false when there is nothing to hand over or nobody to take it. */
bool node_resign(struct node *n);

#endif
