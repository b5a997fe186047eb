#include "postgres/checkpoint.h"

#include "io/clock.h"

struct checkpoint {
    struct session session;
    int64_t asked_us; /* 0: not yet */
    unsigned shutdown_steps;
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

/* A reload passes over a pg_hba.conf that has a bad line or cannot be read, but a start does not. A line that has both a type and an error only never matches.
 * A missing right to look must not hold a move up: status warns of it. It is asked for first, because an unreadable file has the same SQLSTATE. */
static void shutdown_step(struct session *s)
{
    struct checkpoint *c = (struct checkpoint *)s;
    unsigned answers = c->shutdown_steps++;

    if (answers == 0) {
        session_query(s, "SELECT has_function_privilege('pg_hba_file_rules()', 'EXECUTE')");
    } else if (answers == 1 && session_flag(s, 0)) {
        session_query(s, "SELECT min(line_number) FROM pg_hba_file_rules() WHERE type IS NULL");
    } else if (answers == 2 && c->asked_us == 0 && session_cell(s, 0)[0] != '\0') {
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
