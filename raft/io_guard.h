/* Stands between libraft and its struct raft_io and closes the holes that were measured in the library (docs/decisions/0001-libraft.md).
 * Knows nothing of libuv: the simulator's in-memory raft_io gets the same guard.
 *
 *  1. state changes are seen: after every call into libraft `after` runs, with libraft at rest; there the owner compares state and term;
 *  2. a follower knows how long it has lacked what the leader has committed. A leader that gets no answers sends heartbeats, and no new entries;
 *  3. an InstallSnapshot that arrives while this node writes a snapshot is dropped (0.22.1 dereferences NULL if it is our own, and leaks
 *     the message if it is one from the leader; the leader sends it again), and so is one of an old term (as 14);
 *  4. a write that failed - term, vote, append, truncate, snapshot - is fatal: the library goes on with what is only in memory;
 *  5. RAFT_UNAVAILABLE is fatal: the library would stay silent for ever;
 *  6. an append that does not complete is a hung disk: `stalled` first, fatal later;
 *  7. the time of the last message of each peer is kept;
 *  8. a snapshot that is sent carries its own term (libraft may send that of an older one with it), and one of a later term than its message is not sent;
 *  9. a peer's higher term is learned from its answer to our pre-vote (or a longer log behind a higher term would never be elected);
 * 10. `receipt` records what this node promises to others: term and vote before libraft acts on them, and the end of the log after an append
 *     and before a cut;
 * 11. a change of the members comes as the first entry of its message (raft/append_cut.h);
 * 12. the only voter begins a new term at its start (raft/lone_voter.h);
 * 13. a message that libraft only asserts against is refused (raft/recv_check.h), and none moves the commit index back;
 * 14. an append of an older term gets a proper rejection. libraft would answer with uninitialised numbers, and the sender, which may lead the
 *     new term by then, could take them for an acknowledgement. Any other append is made to begin behind what is committed here
 *     (raft/append_cut.h);
 * 15. only a candidate hears of votes: libraft looks at `in_pre_vote` before it looks at its state. In a follower that byte is part
 *     of a pointer, and one time in 256 a late answer to a pre-vote ends the term of a healthy leader;
 * 16. an append that would cut the log is dropped while this node writes a snapshot; the leader sends it again. libraft may forget the cut then
 *     (UvBarrier loses the second barrier), and would store the new entries behind the old ones and acknowledge them. The same while it
 *     writes entries: libraft refuses an entry that has the index and term of one that is being written, but counts it as stored;
 * 17. a candidate whose election has failed begins again with a pre-vote, and without a handover's permission to depose a leader. Otherwise one that cannot
 *     win would take term after term, and end every later one;
 * 18. a snapshot that cannot be read for a peer is fatal: libraft would free two pointers that it has never set;
 * 19. a node that has not yet heard of its own vote gives it to a candidate with a longer log. Otherwise the cluster could stay without a leader for ever;
 * 20. the successor in a handover is told to stand again when it has the whole log;
 * 21. a voter gets the entry that takes its vote away only when that entry is committed.
 *
 * After `fatal` returned (it does so only in a simulator or a test) the guard is dead: nothing passes in either direction until close. */
#ifndef COORD_RAFT_IO_GUARD_H
#define COORD_RAFT_IO_GUARD_H

#include "base/ids.h"
#include "base/limits.h"
#include "raft/former.h"

#include <stdarg.h>

#include <raft.h>

#include <stdbool.h>
#include <stdint.h>

/* raft/receipt.h on a real disk; all NULL in a simulator whose disk loses nothing by itself. 0 or an errno, which is fatal. */
struct io_guard_receipt {
    int (*term)(void *ctx, uint64_t term, node_id vote);
    int (*lower)(void *ctx, uint64_t last_index);
    void (*stored)(void *ctx, uint64_t last_index);
};

struct io_guard_config {
    struct raft_io *inner; /* borrowed; its `data` is the guard's from now on */
    struct raft *raft;     /* only read, except for 17, 19 and 20 */
    unsigned heartbeat_ms;
    unsigned election_ms;

    void *ctx;                  /* of the next four, each of which may be NULL */
    void (*after)(void *ctx);   /* libraft has just returned from a tick, a message or a completed write */
    void (*ticked)(void *ctx);  /* after `after`, for ticks only */
    void (*stalled)(void *ctx); /* once per stall: an append has taken 2 election timeouts; stop leading */
    /* Why this snapshot must not be installed; NULL: it may be. */
    const char *(*objection)(void *ctx, const struct raft_buffer *snapshot);

    void *owner; /* the ctx of all that follow */
    void (*fatal)(void *ctx, const char *reason);
    int64_t (*now_us)(void *ctx);
    struct io_guard_receipt receipt;
    /* NULL turns this check off, for a simulated network in which answers overtake each other. */
    void (*forgot)(void *ctx, node_id id, uint64_t acknowledged, uint64_t has);
    void (*withheld)(void *ctx, node_id candidate);               /* may be NULL */
    void (*refused)(void *ctx, node_id from, const char *reason); /* for each message; may be NULL */
};

struct io_guard_append;   /* one append under way */
struct io_guard_snapshot; /* one snapshot being written */

struct io_guard_peer {
    node_id id;
    int64_t heard_us;
    int64_t answered_us; /* when it last told this node as its leader that it is up to date, or has stored more */
    raft_index answered_index;
    raft_term acked_term;
    raft_index acked_index; /* what the peer acknowledged to this node in that term */
    raft_index has_index;   /* what the peer now says that it has, if that is less */
    unsigned answers_short; /* answers in a row that said less */
    int64_t short_since_us;
    bool forgot;
};

struct io_guard {
    struct raft_io outer; /* given to libraft; the first member, so that its address is also the guard's */
    struct io_guard_config config;
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    struct io_guard_append *oldest, *newest;  /* appends under way, in order */
    struct io_guard_snapshot *held_snapshots; /* finished after the guard died; told to libraft at close */
    unsigned snapshots_writing;               /* our own and installed ones */
    raft_term stored_term;                    /* the last term that was loaded or set */
    raft_term led_term;                       /* the last term in which a leader was seen, and that leader */
    node_id led_by;
    raft_term told_term; /* the last term in which this node acknowledged entries, and up to which */
    raft_index told_index;
    raft_index next_index;   /* where the next append begins */
    raft_index loaded_index; /* of the snapshot that was last read in order to be sent */
    raft_term loaded_term;
    bool outdated;              /* libraft looks at an append of an older term */
    raft_index committed_index; /* as a leader said last */
    raft_index owed_index;      /* as a leader said at owed_us; it stays until this node has it */
    int64_t owed_us;
    int64_t paid_us; /* the owed_us of the last index that this node has reached; -1: none */
    int64_t ticked_us;
    int64_t waited_us; /* how long no append has completed while one was under way, counted in ticks */
    bool dead;
    bool stall_told;
    bool closing;
    raft_io_close_cb close_cb;
    struct io_guard_peer peers[NODES_MAX + 1];
    struct former former;
    uint64_t install_snapshots_dropped;
    uint64_t messages_refused;
};

/* Prepares guard->outer: hand it to raft_init in place of the inner one. */
void io_guard_init(struct io_guard *guard, const struct io_guard_config *config);
/* INT64_MIN: never. */
int64_t io_guard_last_heard_us(const struct io_guard *guard, node_id id);
int64_t io_guard_last_answer_us(const struct io_guard *guard, node_id id);
/* As rnode_behind_us() and rnode_current_us(). */
int64_t io_guard_behind_us(const struct io_guard *guard);
int64_t io_guard_current_us(const struct io_guard *guard);
/* Ends the node as a failed write does. For faults found above the guard, such as an entry that cannot be decoded. */
void io_guard_fail(struct io_guard *guard, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
