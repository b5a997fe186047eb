/* Takes the connections of a listening socket, in place of uv_listen(). That of libuv 1.44 returns to the loop only when no connection is waiting. So anybody who
 * connects fast enough would hold the loop, and so would one connection that cannot be accepted because the machine is short of files or memory. */
#ifndef COORD_IO_ACCEPTOR_H
#define COORD_IO_ACCEPTOR_H

#include <uv.h>

#define ACCEPTS_IN_A_ROW 32 /* then the loop gets a turn */

/* `fd` is a connection, which the callee owns; or it is a libuv error, and the acceptor tries again after a pause. */
typedef void (*acceptor_cb)(void *ctx, int fd);

struct acceptor; /* opaque; for the loop's thread */

/* `bound` is a TCP or pipe handle after its bind, and stays the caller's. Returns a libuv error, and then leaves `*out` alone. */
int acceptor_start(uv_handle_t *bound, acceptor_cb accepted, void *ctx, struct acceptor **out);
/* Call before `bound` is closed. No callback follows. NULL is allowed. */
void acceptor_close(struct acceptor *a);

#endif
