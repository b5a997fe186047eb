/* What the files of a node use of each other; nobody else includes this. */
#ifndef COORD_NODE_NODE_PARTS_H
#define COORD_NODE_NODE_PARTS_H

#include "node/node.h"

static inline int64_t node_now_us(const struct node *n)
{
    return n->ports.now_us(n->ports.ctx);
}
/* Something has changed: the next turn looks at everything. */
static inline void node_wake(struct node *n)
{
    n->changed = true;
    n->ports.wake(n->ports.ctx);
}
static inline const char *node_service_name(const struct node *n, service_id service)
{
    return n->state->services[service].config.name;
}

/* node_submit.c: sends again what waits for a leader, and ends the rest. */
void node_submit_waiting(struct node *n);

/* node_absence.c: call in each turn and tick. */
/* When this node's state was last known to be the leader's; -1: never in this life of the process. */
int64_t node_current_us(const struct node *n);
void node_absence_follow(struct node *n, bool cut_off);

/* node_lead.c */
void node_drive(struct node *n); /* proposes what core/leader wants now */
void node_lead_tick(struct node *n);

/* node_watch.c */
void node_hear_beat(struct node *n, node_id from, const uint8_t *bytes, size_t length);

/* node_missed.c */
void node_missed_count(struct node *n, service_id service, const struct node_look *own); /* `own`: of this site */
void node_missed_hear(struct node *n, const struct command_renew *renew); /* of a request for a promise */
void node_missed_recall(struct node *n, service_id service); /* the service has just got its place and name */
/* By this node's own count, which may have begun before the log's, its standby has missed more than max_lag_seconds of writes. */
bool node_missed_too_much(const struct node *n, service_id service);

/* node_lease.c */
void node_lease_init(struct node *n);
void node_lease_follow(struct node *n); /* the applied state has changed */
void node_lease_tick(struct node *n);

/* node_restart.c */
void node_server_silent(void *node, service_id service);
void node_restart_beat(struct node *n);

/* node_rejoin.c */
void node_rejoin_tick(struct node *n, service_id service);
/* Has this node done all that it will do to point its server at the primary? */
bool node_rejoin_is_settled(const struct node *n, service_id service);
/* The obstacle that this node reports for its server: one about the rejoin while that is under way or has failed; else `seen`. */
enum obstacle node_rejoin_obstacle(const struct node *n, service_id service, enum obstacle seen);

/* node_promise.c */
void node_promise_ask(void *node, node_id to, const struct promise_ask *ask);
void node_promise_receive(struct node *n, node_id from, uint8_t type, const uint8_t *bytes, size_t length);
void node_promise_tick(struct node *n);                 /* says in the log that promises are over */
void node_promise_note(void *node, service_id service); /* the guard was opened: by the log, or by promises */

/* node_glass.c */
/* Once this node acts, hands the holder what was found before. Call before a renewal or an opinion is made. */
void node_glass_tell(struct node *n);
/* This node has just started, and must not count as heard yet: a failover may be waiting only for that. */
bool node_glass_comes_first(const struct node *n);
/* Adds what this node knows of a stand-in at `site` to its opinion. */
void node_glass_note(struct node *n, service_id service, site_id site, struct opinion *now);

#endif
