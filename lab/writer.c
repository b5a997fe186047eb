/* A client that writes without pause, and records every acknowledged write.
 *
 *     lab_writer RECORD FIRST_ID THREADS PAUSE_MS sql CONNINFO
 *     lab_writer RECORD FIRST_ID THREADS PAUSE_MS http NAME_SERVER DNS_PORT NAME PORT
 *
 * `sql` writes straight into one PostgreSQL server, whatever that server says. `http` asks the name server before each connection, and posts to the
 * application that it finds there. RECORD gets one line for each acknowledged write: `id server started_us acknowledged_us`, on the monotonic clock.
 *
 * Standard input takes `hold`, `release` and `stop`, and each is answered by one line when it is done. After `held` no write is under way; `busy` says
 * that one hangs.
 *
 * Every scenario runs three of these, which write a hundred times a second. That is why this is C: in Python they took a tenth of a whole run of the tests. */
#include <stdbool.h> /* before ldns, which would define its own */

#include <arpa/inet.h>
#include <inttypes.h>
#include <ldns/ldns.h>
#include <libpq-fe.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    IDS_PER_THREAD = 10000000,
    SERVER_MAX_BYTES = 64,
    HTTP_TIMEOUT_US = 500000,
    SHUTDOWN_PAUSE_US = 100000,
    HOLD_PATIENCE_S = 3
};

struct writer {
    const char *conninfo; /* NULL: http */
    struct sockaddr_in name_server;
    const char *name;
    uint16_t port;
    useconds_t pause_us;

    pthread_mutex_t lock; /* of the members below */
    pthread_cond_t changed;
    FILE *record;
    bool held;
    unsigned writing_count;
    uint64_t failed_count;
};

struct thread {
    struct writer *writer;
    uint64_t id;        /* of the next write */
    PGconn *connection; /* NULL: none */
    int socket;         /* to the application; -1: none */
};

static _Noreturn void give_up(const char *what)
{
    perror(what);
    _exit(1);
}

static int64_t now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* --- one write; true: it was acknowledged, by `server` --- */

/* The connection stays open through refusals, so the first write after a promotion is seen at once. */
static bool write_by_sql(struct thread *t, char server[SERVER_MAX_BYTES])
{
    static const char *const keys[] = { "dbname", "connect_timeout", "gssencmode", NULL };
    char sql[100];
    PGresult *result;
    bool acknowledged;

    if (t->connection == NULL) {
        t->connection = PQconnectdbParams(keys, (const char *const[]){ t->writer->conninfo, "2", "disable", NULL }, 1);
        /* Such a server lets nobody in again, and forks for each login that it refuses. */
        if (PQstatus(t->connection) != CONNECTION_OK &&
            strstr(PQerrorMessage(t->connection), "system is shutting down") != NULL)
            usleep(SHUTDOWN_PAUSE_US);
    }
    snprintf(sql, sizeof sql, "INSERT INTO ledger (id) VALUES (%" PRIu64 ") RETURNING server", t->id);
    result = PQexec(t->connection, sql);
    acknowledged = PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 1;
    if (acknowledged)
        snprintf(server, SERVER_MAX_BYTES, "%s", PQgetvalue(result, 0, 0));
    PQclear(result);
    if (PQstatus(t->connection) != CONNECTION_OK) {
        PQfinish(t->connection);
        t->connection = NULL;
    }
    return acknowledged;
}

/* A socket on which connect, send and recv each give up after HTTP_TIMEOUT_US; -1: not connected. */
static int connect_to(int type, const struct sockaddr_in *address)
{
    const struct timeval timeout = { .tv_usec = HTTP_TIMEOUT_US };
    int fd = socket(AF_INET, type, 0);

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0)
        give_up("socket");
    if (connect(fd, (const struct sockaddr *)address, sizeof *address) == 0)
        return fd;
    close(fd);
    return -1;
}

static bool first_address(const ldns_pkt *answer, struct in_addr *out)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_answer(answer)); i++) {
        const ldns_rr *record = ldns_rr_list_rr(ldns_pkt_answer(answer), i);

        if (ldns_rr_get_type(record) == LDNS_RR_TYPE_A && ldns_rr_rd_count(record) == 1) {
            memcpy(out, ldns_rdf_data(ldns_rr_rdf(record, 0)), sizeof *out);
            return true;
        }
    }
    return false;
}

/* One question over UDP, without a cache. It has a socket of its own, so no late answer to an earlier question arrives. */
static bool resolve(const struct writer *w, struct in_addr *out)
{
    int fd = connect_to(SOCK_DGRAM, &w->name_server);
    ldns_pkt *question = NULL, *answer = NULL;
    uint8_t *asked = NULL, received[4096];
    size_t asked_bytes = 0;
    ssize_t length = -1;
    bool found;

    if (ldns_pkt_query_new_frm_str(&question, w->name, LDNS_RR_TYPE_A, LDNS_RR_CLASS_IN, 0) != LDNS_STATUS_OK ||
        ldns_pkt2wire(&asked, question, &asked_bytes) != LDNS_STATUS_OK)
        give_up(w->name);
    if (fd >= 0 && send(fd, asked, asked_bytes, 0) > 0)
        length = recv(fd, received, sizeof received, 0);
    found =
        length > 0 && ldns_wire2pkt(&answer, received, (size_t)length) == LDNS_STATUS_OK && first_address(answer, out);
    ldns_pkt_free(question);
    ldns_pkt_free(answer);
    free(asked);
    if (fd >= 0)
        close(fd);
    return found;
}

/* The peer is lab/application.py, whose answers end with one line of JSON. */
static bool post(const struct thread *t, char server[SERVER_MAX_BYTES])
{
    static const char ok[] = "HTTP/1.1 200 ";
    char body[40], text[2048];
    int body_bytes = snprintf(body, sizeof body, "{\"id\": %" PRIu64 "}", t->id);
    int length = snprintf(text, sizeof text, "POST /write HTTP/1.1\r\nHost: %.250s\r\nContent-Length: %d\r\n\r\n%s",
                          t->writer->name, body_bytes, body);
    const char *member;
    size_t used = 0;

    if (send(t->socket, text, (size_t)length, MSG_NOSIGNAL) != length)
        return false;
    do {
        ssize_t more = recv(t->socket, text + used, sizeof text - 1 - used, 0);

        if (more <= 0)
            return false;
        used += (size_t)more;
        text[used] = '\0';
    } while (strstr(text, "}\n") == NULL);
    member = strstr(text, "\"server\": ");
    return strncmp(text, ok, sizeof ok - 1) == 0 && member != NULL &&
           sscanf(member, "\"server\": \"%63[^\"]", server) == 1;
}

/* A failure ends the connection, so the next write asks the name server again. */
static bool write_by_http(struct thread *t, char server[SERVER_MAX_BYTES])
{
    struct sockaddr_in application = { .sin_family = AF_INET, .sin_port = htons(t->writer->port) };

    if (t->socket < 0 && resolve(t->writer, &application.sin_addr))
        t->socket = connect_to(SOCK_STREAM, &application);
    if (t->socket < 0)
        return false;
    if (post(t, server))
        return true;
    close(t->socket);
    t->socket = -1;
    return false;
}

/* --- the threads, and the commands that hold them between two writes --- */

static void *work(void *thread)
{
    struct thread *t = thread;
    struct writer *w = t->writer;

    for (;; t->id++) {
        char server[SERVER_MAX_BYTES];
        int64_t started_us, ended_us;
        bool acknowledged;

        pthread_mutex_lock(&w->lock);
        while (w->held)
            pthread_cond_wait(&w->changed, &w->lock);
        w->writing_count++;
        pthread_mutex_unlock(&w->lock);

        started_us = now_us();
        acknowledged = w->conninfo != NULL ? write_by_sql(t, server) : write_by_http(t, server);
        ended_us = now_us();

        pthread_mutex_lock(&w->lock);
        if (!acknowledged)
            w->failed_count++;
        else if (fprintf(w->record, "%" PRIu64 " %s %" PRId64 " %" PRId64 "\n", t->id, server, started_us, ended_us) <
                     0 ||
                 fflush(w->record) != 0)
            give_up("the record");
        w->writing_count--;
        pthread_cond_broadcast(&w->changed);
        pthread_mutex_unlock(&w->lock);
        usleep(w->pause_us);
    }
    return NULL;
}

/* With the lock. False: a write is still under way after HOLD_PATIENCE_S. */
static bool hold(struct writer *w)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += HOLD_PATIENCE_S;
    w->held = true;
    while (w->writing_count > 0 && pthread_cond_clockwait(&w->changed, &w->lock, CLOCK_MONOTONIC, &until) == 0)
        continue;
    return w->writing_count == 0;
}

/* The process ends with the lock held, so no thread leaves half a line in the record. */
static _Noreturn void obey(struct writer *w)
{
    for (;;) {
        char command[32];
        bool ended = fgets(command, sizeof command, stdin) == NULL;

        pthread_mutex_lock(&w->lock);
        if (ended)
            _exit(0);
        if (strcmp(command, "hold\n") == 0) {
            puts(hold(w) ? "held" : "busy");
        } else if (strcmp(command, "release\n") == 0) {
            w->held = false;
            pthread_cond_broadcast(&w->changed);
            puts("released");
        } else if (strcmp(command, "stop\n") == 0) {
            (void)hold(w);
            printf("stopped failed=%" PRIu64 "\n", w->failed_count);
            _exit(0);
        } else {
            puts("unknown command");
        }
        pthread_mutex_unlock(&w->lock);
    }
}

static bool take_target(struct writer *w, int count, char **words)
{
    if (count == 2 && strcmp(words[0], "sql") == 0) {
        w->conninfo = words[1];
        return true;
    }
    if (count != 5 || strcmp(words[0], "http") != 0)
        return false;
    w->name_server = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(words[2])) };
    w->name = words[3];
    w->port = (uint16_t)atoi(words[4]);
    return inet_pton(AF_INET, words[1], &w->name_server.sin_addr) == 1;
}

int main(int argc, char **argv)
{
    static struct writer w = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

    if (argc < 6 || !take_target(&w, argc - 5, argv + 5)) {
        fputs(
            "usage: lab_writer RECORD FIRST_ID THREADS PAUSE_MS (sql CONNINFO | http NAME_SERVER DNS_PORT NAME PORT)\n",
            stderr);
        return 2;
    }
    w.pause_us = (useconds_t)atoi(argv[4]) * 1000;
    w.record = fopen(argv[1], "a");
    if (w.record == NULL)
        give_up(argv[1]);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (uint64_t i = 0; i < strtoull(argv[3], NULL, 10); i++) {
        struct thread *t = malloc(sizeof *t);
        pthread_t started;

        if (t == NULL)
            give_up("a thread");
        *t = (struct thread){ .writer = &w, .id = strtoull(argv[2], NULL, 10) + i * IDS_PER_THREAD, .socket = -1 };
        if (pthread_create(&started, NULL, work, t) != 0)
            give_up("a thread");
    }
    puts("ready");
    obey(&w);
}
