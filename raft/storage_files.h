/* What storage_uv.c and storage_bootstrap.c share: names, the identity, the lock, writes that are on the disk when they return. */
#ifndef COORD_RAFT_STORAGE_FILES_H
#define COORD_RAFT_STORAGE_FILES_H

#include "raft/storage_uv.h"

#include <stdarg.h>

#include <raft/uv.h>

#define STORAGE_FORMAT 1 /* of the whole directory */
#define STORAGE_IDENTITY_BYTES (28 + ADDRESS_MAX_BYTES)
#define STORAGE_WAY_OUT                                                                                                \
    " - never to be started from again; `coordd quarantine -c FILE` puts it aside and says how to rejoin"
#define STORAGE_NOTHING_HERE                                                                                           \
    " does not exist: this node was never bootstrapped, or its directory was emptied; a node that was a member "       \
    "before comes back under a new id (`coordctl members remove`, `add`), never by a second bootstrap"

/* dir/name; INVALID when it is longer than libraft takes. */
enum status storage_path(char *out, size_t capacity, const char *dir, const char *name, struct error *err);

void storage_identity_encode(const struct storage_identity *identity, uint8_t out[STORAGE_IDENTITY_BYTES]);
/* CORRUPT, or REFUSED: a newer format. *format is what the file says. */
enum status storage_identity_decode(const uint8_t *in, size_t length, struct storage_identity *out, uint32_t *format);
/* As storage_uv_open says. */
enum status storage_identity_read(const char *path, struct storage_identity *out, struct error *err);

/* node_dir/generation. CORRUPT, also when it is missing; FAILED. */
enum status storage_generation_read(const char *node_dir, struct storage_generation *out, struct error *err);
/* Replaces it, synced. */
enum status storage_generation_write(const char *node_dir, const struct storage_generation *generation,
                                     struct error *err);

/* data_dir/lock; *fd is to be closed. REFUSED: another process has it. */
enum status storage_lock(const char *data_dir, int *fd, struct error *err);

/* libraft's io for the disk alone. `transport` is filled with one that does nothing, and must live as long as `io`. The io receives
 * nothing, and its `send` must be replaced before raft_start. */
enum status storage_io_init(struct raft_io *io, struct raft_uv_transport *transport, uv_loop_t *loop,
                            const char *raft_dir, struct error *err);

/* libraft cuts the log in the thread pool. If that fails, it tells nobody but its tracer, and stores the next entries behind the old ones.
 * The same holds for closing a file of the log: one that stays open is not cut, and is out of its place at the next start.
 * And a snapshot's write is tried again for ever, while the node stores no entries of a leader that has sent it.
 * A failed write of the log is tried again after 5 s, on the wrong timer in 0.22.1, which would crash the node. */
struct cut_watch {
    struct raft_tracer tracer;
    bool cut;       /* the cut that is under way has succeeded */
    bool left_open; /* closing a file has failed */
    void (*failed)(void *ctx, const char *reason);
    void *ctx;
};
/* `failed` is called from the loop, before anything more is written. `w` must live as long as `io`. */
void cut_watch_init(struct cut_watch *w, struct raft_io *io, void (*failed)(void *ctx, const char *reason), void *ctx);

/* libraft's io of a directory that no node runs, on a loop of its own. */
struct closed_io {
    uv_loop_t loop;
    struct raft_io io;
    struct raft_uv_transport transport;
};
enum status closed_io_begin(struct closed_io *c, const char *raft_dir, node_id id, const char *address,
                            struct error *err);
void closed_io_end(struct closed_io *c);

#endif
