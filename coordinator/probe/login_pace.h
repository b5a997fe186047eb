/* How many logins the probes of one node may make. A login with TLS and SCRAM keeps the event loop busy for about 13 ms (docs/decisions/0066). After a
 * start, or when a network comes back, a thousand may be due at once; they would stop the node for longer than a lease lasts. */
#ifndef COORD_PROBE_LOGIN_PACE_H
#define COORD_PROBE_LOGIN_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define LOGIN_SPACING_US INT64_C(33000)    /* on average, at least */
#define LOGINS_AT_ONCE 12                  /* after a quiet time; a service with three servers needs seven */
#define LOGINS_RESERVED 6                  /* so many more for the urgent ones */
#define LOGIN_WAIT_MAX_US INT64_C(5000000) /* a probe that waits does not see its server die */

struct login_pace {    /* begins as zeros; the times are clock_now_us() */
    int64_t paid_us;   /* the logins so far have used up the time until then */
    int64_t retry_us;  /* the last time that was given to a login that had to wait */
    int64_t urgent_us; /* the same for the urgent ones */
    int64_t logged_us;
};

/* 0: the login may be made now, and is counted. Otherwise the time at which to ask again; each caller gets a later one, up to LOGIN_WAIT_MAX_US from now.
 * The others wait for as long as the `urgent` ones use their reserve. */
int64_t login_pace_ask(struct login_pace *pace, int64_t now_us, bool urgent);
/* A login has kept the loop busy for so long. On a slow or crowded machine the next ones wait longer, so that they take about a third of its time. */
void login_pace_spent(struct login_pace *pace, int64_t busy_us);

#endif
