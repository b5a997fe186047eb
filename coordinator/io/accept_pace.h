/* libuv 1.44 accepts connections until none is waiting, so anybody who connects fast enough would hold the loop. This gives the loop a turn now and then. */
#ifndef COORD_IO_ACCEPT_PACE_H
#define COORD_IO_ACCEPT_PACE_H

#include <stdbool.h>
#include <uv.h>

#define ACCEPTS_IN_A_ROW 32

struct accept_pace { /* of one listener; begins as zeros */
    unsigned count;
    uv_idle_t *turn; /* NULL: no connection is put off */
    uv_stream_t *listener;
    uv_connection_cb again;
};

/* For the listener's callback, before uv_accept(). True: return without accepting; `again` is called in the loop's next turn. */
bool accept_put_off(struct accept_pace *pace, uv_stream_t *listener, uv_connection_cb again);
/* Before the listener is closed. */
void accept_pace_stop(struct accept_pace *pace);

#endif
