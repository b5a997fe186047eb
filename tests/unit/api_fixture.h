/* A child process that serves the real API over the real core: its state machine, and its leader driving it, with every node heard, the
 * lease renewed, and every step that is assigned done at once. No PostgreSQL, no Raft: what is tested is what the API says and does. */
#ifndef COORD_TEST_API_FIXTURE_H
#define COORD_TEST_API_FIXTURE_H

#include "io/json.h"
#include "program.h"
#include "tests/test.h"

#include <sys/types.h>

enum fixture_mode {
    FIXTURE_EMPTY,     /* the cluster is initialised, no service */
    FIXTURE_READY,     /* service app: primary site-a under a live, enforced lease; site-b ready; armed */
    FIXTURE_PROPOSE,   /* the same with mode propose, and site-a failed: an operation is proposed */
    FIXTURE_STUCK,     /* READY, but no step is ever done */
    FIXTURE_NO_DNS,    /* READY, but the step dns fails, in the same way each time */
    FIXTURE_NO_LEADER, /* READY, but nothing can enter the log */
    FIXTURE_STARTING,  /* READY, after a moment in which it does not know it yet */
    FIXTURE_UNKNOWN,   /* READY, but contact to the leader is lost after the command was sent */
    FIXTURE_ENDS,      /* READY, but the node ends when it has got the first command */
    FIXTURE_LEAVES,    /* READY, but after its answer to the first command nobody reaches the node */
    FIXTURE_REPLACED, /* READY; the leader is lost after the first command was done, and for the second there is none yet */
    FIXTURE_OVERTAKEN, /* READY, but contact to the leader is lost, and the first command enters the log just before the second */
    FIXTURE_HALFWAY,   /* READY, but the second command finds no leader */
    FIXTURE_CONTENDED, /* READY, but bob adds each new service a moment before whoever wants to */
    FIXTURE_LAGGING,   /* READY, at a follower that applies what was answered 200 ms later */
    FIXTURE_BUSY,      /* READY; after a pause so much happens that all earlier events and incidents are forgotten */
    FIXTURE_UNHEEDING, /* READY, but Raft keeps every vote; in a pause the guard waits for a standby, and stays open after it */
    FIXTURE_RECOVERED, /* READY, with the epochs of a third generation */
    FIXTURE_BEHIND,    /* READY, at a follower that never applies what was answered */
    FIXTURE_TROUBLED,  /* READY, but this host has a finding that the log does not know */
    FIXTURE_MISLED,    /* READY, but a false leader adds a node of its own instead of the one that was asked for */
};

struct api_fixture {
    pid_t pid;
    char directory[64];
    char socket_path[96];
    char server[32]; /* "127.0.0.1:PORT" of api_fixture_begin_port, else "" */
};

extern struct api_fixture fixture;       /* one at a time */
extern struct json_t *answer;            /* the last body that was kept; NULL: it was no JSON */
extern char raw[PROGRAM_TEXT_MAX_BYTES]; /* the same as text */

/* Returns when the socket answers; $COORD_SOCKET names it. Asserts by cmocka. */
void api_fixture_begin(enum fixture_mode mode);
/* The same, and it also listens on a port: under TLS with what tls_fixture made as `certificate` (of the authority "ca"), or with NULL in the open. */
void api_fixture_begin_port(enum fixture_mode mode, const char *certificate);
/* Asks the child to close everything and checks that it ended with nothing left over (leaks are its exit code). */
void api_fixture_end(void);
/* For cmocka: api_fixture_end(), unless the test has called it or has begun no child. */
int api_fixture_teardown(void **state);
/* Makes `body` the last answer. */
void keep_answer(const char *body);
/* One request over the socket. Keeps the answer, and returns its HTTP code. */
int call(const char *method, const char *target, const char *body);
/* A text of the last answer; "" when there is none. */
const char *answer_text(const char *key);

#endif
