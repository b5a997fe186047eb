/* Copies of the cluster's state, kept on disk beside the log. Raft trusts its leader, so an attacker with one voter's key can replace the log and all snapshots at
 * every node. No message can remove these copies. `coordd recover --state TIME` goes back to one.
 *
 * A copy is written when rights, services or ids have changed, or an outage has ended, and all has then stayed the same for KEPT_AFTER_US, so not in the middle of a move. KEPT_STATES_MAX copies
 * are kept; the first to go is the one that was in force for the shortest time relative to its age. So the copies are dense for the last minutes and reach back
 * for months, and an attacker who changes the state all the time only pushes out those changes. */
#ifndef COORD_DAEMON_KEPT_STATES_H
#define COORD_DAEMON_KEPT_STATES_H

#include "core/state.h"

#include <uv.h>

#define KEPT_STATES_MAX 16
#define KEPT_AFTER_US INT64_C(10000000)
#define KEPT_NAME_BYTES sizeof "20261231T235959Z"

struct kept_states { /* of a node that runs */
    uv_loop_t *loop; /* borrowed, like the next one */
    const char *data_dir;
    uint64_t written; /* change count of the state written last; 0: none since the start */
    uint64_t seen;    /* change count of the state seen last */
    int64_t since_us; /* when that count was first seen, or a write was last tried */
    int64_t over_ms;  /* the last end of an outage, or message of an end, that was seen */
    bool writing;     /* in the thread pool: the loop lives until it is done */
    bool failing;     /* the last write failed, and that was logged */
};

/* To be called often. Writes `s` when it is due. */
void kept_states_follow(struct kept_states *k, const struct state *s, int64_t now_us);

struct kept_list {
    size_t count;
    char names[KEPT_STATES_MAX + 1][KEPT_NAME_BYTES]; /* when it was written, UTC; the oldest first */
};
/* Lists the kept states; only the newest, if there are more than fit. */
enum status kept_states_list(const char *data_dir, struct kept_list *out, struct error *err);
/* `out` is all zero before. NOT_FOUND; CORRUPT; FAILED. */
enum status kept_state_read(const char *data_dir, const char *name, struct state *out, struct error *err);

/* Which of `count` states to remove. at_s[] has the times of writing, in rising order. Never the newest. */
size_t kept_states_worst(const int64_t *at_s, size_t count, int64_t now_s);

#endif
