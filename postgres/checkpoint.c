#include "postgres/checkpoint.h"

#include "io/clock.h"

struct checkpoint {
    struct session session;
    int64_t asked_us; /* 0: not yet */
};

static void checkpoint_step(struct session *s)
{
    struct checkpoint *c = (struct checkpoint *)s;

    if (c->asked_us == 0) {
        c->asked_us = clock_now_us();
        session_query(s, "CHECKPOINT");
        return; /* the answer continues */
    }
    s->result.duration_us = clock_now_us() - c->asked_us;
    session_end(s);
}

struct session *checkpoint_begin(struct session_request request)
{
    return session_begin(request, sizeof(struct checkpoint), checkpoint_step);
}
