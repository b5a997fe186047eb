/* The lease on this node's side: samples the local server's guard, renews through the log, and opens the guard for as long as the log allows.
 * Decides when to ask and what may be concluded from an answer; core/lease decides who has the lease, and lease_guard enforces it.
 *
 * Happy path, per service of which this node is the executor at the primary's site, each renew_ms: ask the guard (t0 on the server's own
 * clock) -> RENEW through the log -> open(instance, epoch, t0, ttl - margin). Everything is asynchronous and per service: a hung server starves
 * no other. When it fails: no answer means no renewal, and the guard closes by itself at its deadline.
 *
 * Without a leader: when a renewal is due and the one before was not answered, the executors of all other eligible sites are asked for a promise, too
 * (node/promise.h); with the promises of all of them the same open() follows. The log's next answer takes over.
 *
 * Knows no socket and no clock: time is an argument, effects are `ops`, so that the simulator runs the same code. */
#ifndef COORD_NODE_HOLDER_H
#define COORD_NODE_HOLDER_H

#include "node/identity.h"
#include "node/promise.h"

/* Transmissions of one service that may wait for an answer; an older one is forgotten, and its answer with it, unless it is the one `kept`. */
#define HOLDER_SAMPLES_MAX 8

/* What the guard beside this node says; fencing/guard_client's answer in core's words. */
struct holder_guard {
    instance_id instance;
    directory_id directory;
    int64_t now_us; /* of the server's clock */
    bool enforcing;
    bool bypass;
    bool leased; /* open on a lease that still runs */
    bool in_recovery;
    epoch_t closed_epoch; /* no epoch up to it opens it again */
    struct holding holding;
    struct holding replayed; /* how far the recovery of this life has come; never `in_recovery` */
    uint64_t end_lsn;        /* of its last record; unlike `holding`, it moves while the guard is closed */
    struct partner_report partner;
    enum obstacle login; /* what a login at the server has found; OBSTACLE_UNKNOWN: none has ended yet */
    /* As the guard reports it. OBSTACLE_ELSEWHERE: another server's guard answered, and the rest is not filled. */
    enum obstacle obstacle;
};

/* Requests to the guard of the service's server beside this node. */
struct guard_ops {
    void *ctx;
    /* The answer comes by holder_on_guard(), later or never. `token` names this transmission. */
    void (*status)(void *ctx, service_id service, uint64_t token);
    /* Effects without an answer: what became of them shows in the next status. */
    void (*open)(void *ctx, service_id service, instance_id instance, epoch_t epoch, int64_t t0_us, uint32_t hold_ms);
    void (*bypass)(void *ctx, service_id service, bool on, instance_id instance, epoch_t epoch);
    void (*close)(void *ctx, service_id service, epoch_t epoch);
    void (*partner)(void *ctx, service_id service, instance_id instance, uint64_t order, site_id site, bool required);
};

struct holder_ops {
    struct guard_ops guard;
    void *ctx;
    void (*opened)(void *ctx, service_id service);  /* the guard was told to open */
    void (*deposed)(void *ctx, service_id service); /* the guard is about to be told to close another site's epoch */
    void (*server_silent)(void *ctx, service_id service); /* the guard gave no answer */
    /* RENEW, GRANT or TIME into the log; the answer comes by holder_on_outcome(), later or never. */
    void (*submit)(void *ctx, service_id service, uint64_t token, const struct command *command);
    /* To another node, which may answer by holder_on_promise(), later or never. */
    void (*ask)(void *ctx, node_id to, const struct promise_ask *ask);
};

/* What became of a command. */
enum holder_answer {
    HOLDER_ACCEPTED,
    HOLDER_REFUSED,
    HOLDER_UNREACHED /* it may or may not be in the log */
};

/* What this node's probe has read at the partner in sync; zeros if there is none. */
struct partner_seen {
    bool unread;                         /* the node has just started, and still waits for its first read */
    uint64_t streamed_lsn, replayed_lsn; /* as in struct postgres_view */
};

struct holder_sample { /* one transmission: in memory only */
    uint64_t token;    /* 0: free */
    bool submitted;
    bool unreached; /* the log will not answer it any more */
    instance_id instance;
    int64_t asked_us; /* this node's clock, before the guard was asked */
    int64_t t0_us;    /* server's clock, before anything was sent */
    epoch_t epoch;
    uint32_t hold_ms, renew_ms;  /* as configured when it was sent */
    uint64_t known_index;        /* what was applied here before the guard was asked */
    struct partner_seen partner; /* likewise */
    unsigned asked_count;        /* nodes that were asked for a promise */
    node_id asked[SITES_MAX];
    uint32_t missing; /* bit per asked one that has not promised yet */
};

/* An entry that this node has submitted after it saw a life of the server. A state that includes the entry is newer than the start of that life. */
struct holder_inquiry {
    instance_id instance;
    uint64_t token; /* of every try; 0: there is no inquiry */
    uint64_t index; /* 0: the log has not answered yet */
    bool applied;
};

struct holder_service {
    int64_t due_us;              /* the next sample */
    epoch_t seen_epoch;          /* a new one is renewed at once */
    epoch_t promoted_epoch;      /* and once more when its server has been promoted */
    uint64_t seen_order;         /* and for each new partner */
    bool partner_at_hand;        /* partner_is_at_hand(), at the last tick */
    uint32_t hold_ms, renew_ms;  /* of the newest sample that opened the guard in this epoch; 0: none did */
    int64_t opened_us;           /* its asked_us: the guard counts from then, however late the answer came */
    uint32_t timeline;           /* of the server, as its guard said last; 0: not known */
    bool local;                  /* this host has a server of the service */
    bool held_back;              /* set by the node: for now it asks for no lease, unless the guard is open anyway */
    bool bypass_withheld;        /* the service is not enforced, yet the guard stays closed: the state may be old */
    bool open_untold;            /* the guard was seen open, and the log still calls the lease enforced */
    struct partner_seen partner; /* set by the node */
    instance_id overtaken;       /* a server life that was found to hold less than the partner */
    instance_id opened;          /* the one that this process has opened last */
    unsigned next_sample;
    unsigned unanswered;  /* renewals since the log has last answered one */
    bool on_promises;     /* the guard was last opened by promises, not by the log */
    bool partner_told;    /* the guard's last answer made the holder send the partner order */
    bool to_be_rewritten; /* a rejoin has wanted a directory in which the service has not led */
    unsigned silences;    /* questions in a row that the guard did not answer */
    enum obstacle obstacle;
    struct identity identity;
    struct holder_inquiry inquiry;
    struct holder_sample samples[HOLDER_SAMPLES_MAX];
    struct holder_sample
        kept; /* left the ring while it could still open the guard: else a slow log would never open it */
};

struct holder {
    node_id self;
    machine_id machine; /* that this process runs on */
    uint64_t last_token;
    uint64_t acts_from; /* log index; 0: not known yet */
    struct holder_ops ops;
    struct command command; /* scratch */
    struct holder_service services[SERVICES_MAX];
};

/* `first_token` is random, so that an answer to an earlier life of this process is not taken for one to this. */
void holder_init(struct holder *h, node_id self, uint64_t first_token, const struct holder_ops *ops);
/* Nothing is done before the applied state has reached `index`, an entry that this life of the process has written: a state that was restored
 * from a snapshot is older than what this node has acted on before. */
void holder_act_from(struct holder *h, uint64_t index);
/* This host has (or no longer has) a server of the service with a guard. */
void holder_set_local(struct holder *h, service_id service, bool local);
/* The service at this place is gone. Answers to what was asked for it are ignored. */
void holder_forget(struct holder *h, service_id service);
/* On a timer of at most a third of renew_ms, and whenever the applied state changed. */
void holder_tick(struct holder *h, const struct state *s, int64_t now_us);
/* The server may have something new to say: the next tick asks it. */
void holder_ask_now(struct holder *h, service_id service);
/* `guard` is NULL when it did not answer: that transmission ends without a renewal. */
void holder_on_guard(struct holder *h, const struct state *s, service_id service, uint64_t token,
                     const struct holder_guard *guard);
/* This life of a server has answered at the service's address at this node's site; 0: one without lease_guard. */
void holder_on_probe(struct holder *h, service_id service, instance_id instance);
/* The server that a rejoin is about to rewrite lies in this directory. holder_doubts() may be true afterwards. */
void holder_on_directory(struct holder *h, const struct state *s, service_id service, directory_id directory);
/* The server beside this node may be a copy or another service's, so no step and no rejoin may touch it. */
bool holder_doubts(const struct holder *h, service_id service);
/* The service has had no lease, and gets none here until the server beside this node has answered at the site's address. */
bool holder_awaits_first_probe(const struct holder *h, const struct state *s, service_id service);
/* The holder doubts the server, and does not even renew a lease for it. */
bool holder_leaves_alone(const struct holder *h, const struct state *s, service_id service);
/* Why the server beside this node could not lead, for its opinion; OBSTACLE_UNKNOWN: not asked yet in this life. */
enum obstacle holder_obstacle(const struct holder *h, service_id service);
/* Only a renewal that the log accepted opens the guard, or the promises of all that were asked. */
void holder_on_outcome(struct holder *h, service_id service, uint64_t token, enum holder_answer answer, uint64_t value);
/* `from` has promised, in answer to the transmission `token`. */
void holder_on_promise(struct holder *h, const struct state *s, service_id service, uint64_t token, node_id from);
/* The glass of this server was broken before the node began to act. */
void holder_was_open(struct holder *h, const struct state *s, service_id service);

#endif
