#include "io/accept_pace.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"

static void on_closed(uv_handle_t *turn)
{
    free(turn);
}

void accept_pace_stop(struct accept_pace *pace)
{
    if (pace->turn != NULL)
        uv_close((uv_handle_t *)pace->turn, on_closed);
    pace->turn = NULL;
}

static void on_turn(uv_idle_t *turn)
{
    struct accept_pace *pace = turn->data;

    accept_pace_stop(pace);
    pace->again(pace->listener, 0);
}

/* libuv keeps a connection that the callback has not accepted, and stops watching the listener until it is. */
bool accept_put_off(struct accept_pace *pace, uv_stream_t *listener, uv_connection_cb again)
{
    if (pace->count++ < ACCEPTS_IN_A_ROW)
        return false;
    ASSERT(pace->turn == NULL);
    *pace = (struct accept_pace){ .turn = memory_zeroed(sizeof *pace->turn), .listener = listener, .again = again };
    ASSERT(uv_idle_init(listener->loop, pace->turn) == 0);
    pace->turn->data = pace;
    ASSERT(uv_idle_start(pace->turn, on_turn) == 0);
    return true;
}
