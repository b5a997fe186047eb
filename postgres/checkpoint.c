#include "postgres/checkpoint.h"

#include "base/text.h"
#include "io/clock.h"

struct checkpoint {
    struct session session;
    int64_t asked_us; /* 0: not yet */
    bool hba_asked;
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

/* status warns of the missing right. It must not hold a move up. */
static void on_shutdown_error(struct session *s)
{
    if (((struct checkpoint *)s)->asked_us == 0 && text_equal(s->sqlstate, PG_NO_PRIVILEGE))
        s->err = ERROR_NONE;
}

/* A reload passes over a pg_hba.conf with a bad line, but a start does not. A line that has both a type and an error only never matches. */
static void shutdown_step(struct session *s)
{
    struct checkpoint *c = (struct checkpoint *)s;

    if (!c->hba_asked) {
        c->hba_asked = true;
        s->on_error = on_shutdown_error;
        session_query(s, "SELECT min(line_number) FROM pg_hba_file_rules() WHERE type IS NULL");
    } else if (c->asked_us == 0 && session_cell(s, 0)[0] != '\0') {
        error_set(&s->err, STATUS_FAILED,
                  "the primary would not start again: correct line %s of its pg_hba.conf, or of a file that it "
                  "includes (see pg_hba_file_rules)",
                  session_cell(s, 0));
        session_end(s);
    } else {
        checkpoint_step(s);
    }
}

struct session *checkpoint_before_shutdown_begin(struct session_request request)
{
    return session_begin(request, sizeof(struct checkpoint), shutdown_step);
}

struct session *checkpoint_begin(struct session_request request)
{
    return session_begin(request, sizeof(struct checkpoint), checkpoint_step);
}
