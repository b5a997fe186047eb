/* The HTTP server's bytes under TLS: however they are cut, whatever waits for what, and however the peer leaves. The peer is our own TLS in this thread. */
#include "http_fixture.h"
#include "io/clock.h"
#include "io/http_server_connection.h"
#include "tests/test.h"
#include "tls_fixture.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

AROUND_EACH_TEST(setup, teardown);

#define PATIENCE_US (20 * 1000000ll) /* a bound for a hanging test, never a measurement */

static struct tls_context *node, *alice, *bob, *carol, *dave;
static unsigned refused;
static char refused_why[400];
static char server_address[32];
static uint16_t port;

struct peer {
    int fd;
    struct tls *tls;
    size_t cut; /* bytes of one send at most; 0: all */
    char got[300000];
    size_t got_bytes;
    bool closed;
    struct error err;
};
static struct peer peer;

static void on_refused(void *ctx, const char *address, const char *why)
{
    assert_ptr_equal(ctx, &server);
    assert_memory_equal(address, "127.0.0.1:", 10);
    refused++;
    (void)snprintf(refused_why, sizeof refused_why, "%s", why);
}

static void begin_port(struct http_server_options options, struct tls_context *tls)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t length = sizeof address;
    struct error err = ERROR_NONE;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &length), 0);
    (void)close(fd);
    port = ntohs(address.sin_port);
    (void)snprintf(server_address, sizeof server_address, "127.0.0.1:%u", port);
    options.on_refused = on_refused;
    refused = 0;
    begin(options);
    assert_int_equal(http_server_listen_tcp(server, server_address, tls, &err), STATUS_OK);
}

static int dial_port(void)
{
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons(port),
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    return fd;
}

/* What our TLS wants to say goes out in pieces; what comes is decrypted. */
static void carry(void)
{
    uint8_t bytes[20000];
    size_t length;
    ssize_t got;

    while ((length = tls_output(peer.tls, bytes, peer.cut > 0 ? peer.cut : sizeof bytes)) > 0)
        if (!put(peer.fd, (char *)bytes, length))
            peer.closed = true;
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    got = recv(peer.fd, bytes, sizeof bytes, 0);
    if (got == 0 || (got < 0 && errno != EAGAIN))
        peer.closed = true;
    if (got > 0)
        (void)tls_receive(peer.tls, bytes, (size_t)got, &peer.err);
    do {
        if (peer.err.status != STATUS_OK ||
            tls_read(peer.tls, (uint8_t *)peer.got + peer.got_bytes, sizeof peer.got - 1 - peer.got_bytes, &length,
                     &peer.err) != STATUS_OK)
            return;
        peer.got_bytes += length;
        peer.got[peer.got_bytes] = '\0';
    } while (length > 0);
}

static void meet(struct tls_context *who, size_t cut)
{
    struct error err = ERROR_NONE;

    memset(&peer, 0, sizeof peer);
    peer.cut = cut;
    peer.fd = dial_port();
    peer.tls = tls_create(who, &(struct tls_options){ .side = TLS_CLIENT, .peer_kind = TLS_NODE }, &err);
    assert_non_null(peer.tls);
    for (int64_t until_us = clock_now_us() + PATIENCE_US; !tls_established(peer.tls); carry()) {
        assert_true(clock_now_us() < until_us);
        assert_string_equal(peer.err.text, "");
    }
}

static void leave(void)
{
    tls_destroy(peer.tls);
    (void)close(peer.fd);
}

static void say(const char *bytes)
{
    assert_int_equal(tls_write(peer.tls, (const uint8_t *)bytes, strlen(bytes), &peer.err), STATUS_OK);
}

/* `needle` NULL: until the server has closed. */
static void wait_for(const char *needle)
{
    int64_t until_us = clock_now_us() + PATIENCE_US;

    while (needle != NULL ? strstr(peer.got, needle) == NULL : !peer.closed) {
        if (clock_now_us() > until_us || (needle != NULL && peer.closed))
            fail_msg("'%s' did not come, but: %s (%s)", needle, peer.got, peer.err.text);
        carry();
    }
}

static unsigned count_of(const char *needle)
{
    unsigned count = 0;

    for (const char *at = peer.got; (at = strstr(at, needle)) != NULL; at++)
        count++;
    return count;
}

TEST(a_request_is_the_same_however_its_bytes_are_cut)
{
    static const size_t cuts[] = { 1, 7, 100, 0 };

    for (size_t i = 0; i < sizeof cuts / sizeof cuts[0]; i++) {
        begin_port((struct http_server_options){ 0 }, node);
        meet(alice, cuts[i]);
        say("GET /x?key=1 HTTP/1.1\r\nHost: h\r\n\r\n");
        wait_for("GET /x key=1");
        say("POST /y HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\nConnection: close\r\n\r\nbody");
        wait_for(NULL);
        assert_true(tls_ended(peer.tls)); /* TLS says that this was all */
        assert_non_null(strstr(peer.got, "POST /y key=none body=body"));
        leave();
        end();
    }
}

TEST(a_long_body_arrives_whole)
{
    char *request = malloc(HTTP_BODY_MAX_BYTES + 200);
    int length =
        snprintf(request, 200, "POST /big HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n", HTTP_BODY_MAX_BYTES);

    assert_non_null(request);
    memset(request + length, 'z', HTTP_BODY_MAX_BYTES);
    request[length + HTTP_BODY_MAX_BYTES] = '\0';
    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say(request);
    wait_for("POST /big");
    assert_int_equal(body_seen, HTTP_BODY_MAX_BYTES);
    leave();
    end();
    free(request);
}

TEST(a_stranger_may_send_none)
{
    static const char request[] = "POST /big HTTP/1.1\r\nHost: h\r\nContent-Length: 65537\r\n\r\n";
    char said[200] = "";
    int fd;

    begin_port((struct http_server_options){ 0 }, NULL);
    fd = dial_port();
    assert_true(put(fd, request, strlen(request)));
    for (int64_t until_us = clock_now_us() + PATIENCE_US; read(fd, said, sizeof said - 1) < 0;
         (void)uv_run(&loop, UV_RUN_NOWAIT))
        assert_true(clock_now_us() < until_us);
    assert_says(said, "HTTP/1.1 413");
    (void)close(fd);
    end();
}

/* More requests in one record than are answered at once: each waits for the answer to the one before, none is lost. */
TEST(requests_in_one_record_are_answered_one_by_one)
{
    static char many[16000];
    size_t used = 0;

    used += (size_t)snprintf(many, sizeof many, "GET /later HTTP/1.1\r\nHost: h\r\n\r\n");
    for (int i = 0; i < 200; i++)
        used += (size_t)snprintf(many + used, sizeof many - used, "GET /n HTTP/1.1\r\nHost: h\r\nA: %032d\r\n\r\n", i);
    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say(many);
    while (handled == 0)
        carry();
    for (int i = 0; i < 20; i++)
        carry();
    assert_int_equal(handled, 1); /* the others wait */
    say("GET /last HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    http_answer(kept, 200, "text/plain", "late", 4);
    wait_for(NULL);
    assert_int_equal(handled, 202);
    assert_int_equal(count_of("GET /n "), 200);
    assert_int_equal(count_of("GET /last "), 1);
    leave();
}

/* It asks twice, ends its side in the same breath, and still gets both answers. */
TEST(a_peer_that_says_nothing_more_is_answered)
{
    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say("GET /later HTTP/1.1\r\nHost: h\r\n\r\nGET /n HTTP/1.1\r\nHost: h\r\n\r\n");
    tls_end(peer.tls);
    while (handled == 0)
        carry();
    http_answer(kept, 200, "text/plain", "late", 4);
    wait_for(NULL);
    assert_int_equal(count_of("late"), 1);
    assert_int_equal(count_of("GET /n "), 1);
    leave();
}

TEST(a_stream_ends_with_a_peer_that_has_ended_before_it_began)
{
    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say("GET /later HTTP/1.1\r\nHost: h\r\n\r\nGET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    tls_end(peer.tls);
    while (handled == 0)
        carry();
    http_answer(kept, 200, "text/plain", "late", 4);
    pump_until(NULL, &gone, 1);
    leave();
    server->readers_due_us = clock_now_us() + 500000; /* or while it waited for its turn */
    meet(bob, 0);
    say("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    tls_end(peer.tls);
    wait_for(NULL);
    leave();
}

TEST(the_kernel_notices_a_peer_that_has_vanished)
{
    int fd, on = 0;

    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for("one");
    assert_int_equal(uv_fileno((uv_handle_t *)channel_stream(server->connections->channel), &fd), 0);
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, &(socklen_t){ sizeof on }), 0);
    assert_true(on);
    leave();
}

/* What a peer sends while it waits for its answer stays in the kernel: it costs the server one read and no more. */
TEST(a_peer_that_waits_is_not_read_on)
{
    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say("GET /later HTTP/1.1\r\nHost: h\r\n\r\n");
    while (handled == 0)
        carry();
    say("GET /n HTTP/1.1\r\nHost: h\r\n\r\n");
    for (int64_t until_us = clock_now_us() + PATIENCE_US;
         uv_is_active((uv_handle_t *)channel_stream(server->connections->channel)); carry())
        assert_true(clock_now_us() < until_us);
    http_answer(kept, 200, "text/plain", "late", 4);
    wait_for("GET /n ");
    leave();
}

/* Believes the authorities `first` and `second` from now on. */
static void believe(struct tls_context *c, const char *first, const char *second)
{
    struct error err = ERROR_NONE;

    tls_fixture_join("believed", first, second);
    assert_int_equal(tls_context_reload(c, &err), STATUS_OK);
}

/* To replace the authority is the only way to shut a stolen key out. */
TEST(an_open_connection_ends_with_its_authority)
{
    struct tls_context *changing, *thief;

    tls_fixture_authority("old");
    tls_fixture_issue("thief", "old", "coord:operator:alice", 0, 0);
    tls_fixture_join("believed", "ca", "old");
    changing = tls_fixture_context("node", "believed");
    thief = tls_fixture_context("thief", "believed");
    begin_port((struct http_server_options){ 0 }, changing);
    for (int streams = 0; streams <= 2; streams++) {
        believe(changing, "ca", "old");
        meet(thief, 0);
        believe(changing, "old", "ca"); /* a reload alone ends nothing */
        say(streams ? "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n" : "GET /one HTTP/1.1\r\nHost: h\r\n\r\n");
        wait_for("one");
        believe(changing, "ca", "ca");
        if (streams == 2) /* to which nothing is ever written */
            http_server_check_again(server);
        else if (streams)
            http_stream_write(kept, "two\n", 4);
        else
            say("POST /two HTTP/1.1\r\nHost: h\r\n\r\n");
        while (!peer.closed && count_of("two") == 0)
            carry();
        assert_int_equal(count_of("two"), 0);
        assert_says(refused_why, "operator alice) is no longer accepted");
        leave();
    }
    end();
    tls_context_destroy(changing);
    tls_context_destroy(thief);
}

TEST(an_open_connection_takes_no_request_after_its_certificate_has_expired)
{
    struct tls_context *brief;

    begin_port((struct http_server_options){ 0 }, node);
    tls_fixture_issue("brief", "ca", "coord:operator:alice", -DAY_S, 5);
    brief = tls_fixture_context("brief", "ca");
    meet(brief, 0);
    say("GET /one HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for("one");
    while (clock_wall_ms() / 1000 <= tls_context_validity(brief).certificate_end_s)
        (void)usleep(100000);
    say("POST /two HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    wait_for(NULL);
    assert_int_equal(handled, 1);
    assert_says(refused_why, "operator alice) is no longer accepted: certificate has expired");
    leave();
    tls_context_destroy(brief);
}

TEST(a_stream_goes_out_and_ends_with_its_peer)
{
    static char line[60001];

    memset(line, 'l', sizeof line - 1);
    begin_port((struct http_server_options){ 0 }, node);
    meet(alice, 0);
    say("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for("one\n");
    http_stream_write(kept, line, sizeof line - 1);
    http_stream_write(kept, "two\n", 4);
    wait_for("two\n");
    tls_end(peer.tls); /* it says so inside TLS, and keeps its socket */
    carry();
    pump_until(NULL, &gone, 1);
    leave();
    meet(alice, 0);
    say("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for("one\n");
    (void)shutdown(peer.fd, SHUT_RDWR); /* it is gone without a word */
    pump_until(NULL, &gone, 2);
    leave();
    meet(alice, 0);
    say("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for("one\n");
    http_stream_end(kept);
    wait_for(NULL);
    assert_true(tls_ended(peer.tls));
    leave();
}

TEST(what_is_no_tls_or_no_request_is_refused_and_told)
{
    int fd;

    begin_port((struct http_server_options){ 0 }, node);
    fd = dial_port();
    assert_true(put(fd, "GET / HTTP/1.1\r\n\r\n", 18));
    assert_int_equal(get_until(fd, NULL)[0], 0x15); /* an alert of TLS, and nothing of HTTP */
    (void)close(fd);
    assert_int_equal(refused, 1);
    assert_string_equal(refused_why, "it does not speak TLS");
    fd = dial_port();
    assert_true(put(fd, "\x16\x03\x01\xff\xff garbage inside a record", 30));
    (void)get_until(fd, NULL);
    (void)close(fd);
    assert_int_equal(refused, 2);
    fd = dial_port(); /* a look whether the port is open, as load balancers do, is no refusal */
    (void)close(fd);
    meet(alice, 0);
    say("nonsense\r\n\r\n"); /* TLS is right, HTTP is not */
    wait_for("HTTP/1.1 400 ");
    wait_for(NULL);
    leave();
    assert_int_equal(handled, 0);
    assert_int_equal(refused, 2);
}

TEST(a_handshake_has_its_time)
{
    int fd;

    begin_port((struct http_server_options){ .handshake_timeout_ms = 100 }, node);
    fd = dial_port();
    assert_true(put(fd, "\x16\x03\x01", 3));
    pump_until(NULL, &refused, 1);
    assert_string_equal(refused_why, "it did not end its handshake in time");
    (void)close(fd);
}

static void expect_answer(struct tls_context *who, const char *wanted)
{
    meet(who, 0);
    say("GET /x HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for(wanted);
}

/* Silent ones at the door, more than it has places; those who have a certificate are not kept out. */
TEST(strangers_keep_nobody_out)
{
    enum { STRANGERS = 100 };
    int fds[STRANGERS];

    begin_port((struct http_server_options){ .handshake_timeout_ms = 60000 }, node);
    for (unsigned i = 0; i < STRANGERS; i++)
        fds[i] = dial_port();
    pump_until(NULL, &refused, STRANGERS - DOOR_PLACES_OF_ONE);
    assert_string_equal(refused_why, "it made room for a newer connection");
    assert_string_equal(get_until(fds[0], NULL), ""); /* the oldest */
    expect_answer(alice, "200 OK");
    leave();
    for (unsigned i = 0; i < STRANGERS; i++)
        (void)close(fds[i]);
}

TEST(an_operators_address_is_no_strangers_the_next_time)
{
    struct door_guest guest = { .host = "127.0.0.1" };

    begin_port((struct http_server_options){ 0 }, node);
    expect_answer(alice, "200 OK");
    leave();
    assert_null(door_enter(&server->door, &guest));
    assert_int_not_equal(guest.group, 0);
}

TEST(viewers_wait_when_they_have_taken_their_share_of_the_time_and_operators_do_not)
{
    int64_t due_us;

    begin_port((struct http_server_options){ 0 }, node);
    due_us = server->readers_due_us = clock_now_us() + 10 * PATIENCE_US;
    expect_answer(alice, "200 OK");
    leave();
    assert_int_equal(server->readers_due_us, due_us);
    due_us = server->readers_due_us = clock_now_us() + 300000;
    meet(bob, 0);
    say("GET /x?key=1 HTTP/1.1\r\n\r\nGET /y HTTP/1.1\r\n\r\n");
    wait_for("GET /y");
    assert_true(count_of("key=1") == 1 && clock_now_us() >= due_us && server->readers_due_us > due_us);
    leave();
    end();
}

/* One name takes not all places of its role, and no role takes those of another. */
TEST(who_has_all_his_places_is_told_and_nobody_else_is_kept_out)
{
    struct peer *peers = calloc(HTTP_PLACES, sizeof *peers);

    assert_non_null(peers);
    begin_port((struct http_server_options){ 0 }, node);
    for (unsigned i = 0; i < HTTP_PLACES; i++) {
        expect_answer(i < HTTP_PLACES_OF_ONE ? bob : carol, "200 OK");
        peers[i] = peer;
        if (i + 1 == HTTP_PLACES_OF_ONE) {
            expect_answer(bob, "HTTP/1.1 429 ");
            wait_for("\"status\":\"full\"");
            wait_for(NULL);
            leave();
            assert_string_equal(refused_why, "viewer bob: 16 connections of this name are open");
        }
    }
    expect_answer(dave, "HTTP/1.1 429 ");
    leave();
    assert_string_equal(refused_why, "viewer dave: 32 connections of this role are open");
    expect_answer(alice, "200 OK");
    leave();
    peer = peers[0];
    leave();
    for (unsigned i = 0; i < 20; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    expect_answer(dave, "200 OK");
    leave();
    for (unsigned i = 1; i < HTTP_PLACES; i++) {
        peer = peers[i];
        leave();
    }
    assert_non_null(strstr(whole("GET /x HTTP/1.1\r\nConnection: close\r\n\r\n"), "200 OK"));
    end();
    free(peers);
}

/* It may ask once: its place is free again. */
TEST(a_stranger_is_answered_and_left)
{
    int fd;

    begin_port((struct http_server_options){ .request_timeout_ms = 100 }, NULL);
    fd = dial_port();
    assert_true(put(fd, "GET /x HTTP/1.1\r\nHost: h\r\n\r\n", 28));
    assert_non_null(strstr(get_until(fd, NULL), "Connection: close\r\n"));
    (void)close(fd);
    fd = dial_port(); /* one that says nothing has no minute either */
    assert_string_equal(get_until(fd, NULL), "");
    (void)close(fd);
}

TEST(the_server_ends_with_peers_in_every_phase)
{
    int idle;

    begin_port((struct http_server_options){ 0 }, node);
    idle = dial_port(); /* in the handshake */
    assert_true(put(idle, "\x16\x03\x01", 3));
    meet(alice, 0);
    say("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");
    wait_for("one\n");
    end();
    assert_int_equal(gone, 1);
    leave();
    (void)close(idle);
}

TEST(an_address_that_cannot_be_listened_on_is_told)
{
    struct error err = ERROR_NONE;
    struct http_server *second;
    bool closed = false;

    begin_port((struct http_server_options){ 0 }, NULL);
    second = http_server_create(&loop, NULL, NULL, NULL);
    assert_int_equal(http_server_listen_tcp(second, "localhost:80", NULL, &err), STATUS_INVALID);
    assert_int_equal(http_server_listen_tcp(second, server_address, NULL, &err), STATUS_FAILED);
    assert_non_null(strstr(err.text, "address already in use"));
    http_server_destroy(second, set_flag, &closed);
    while (!closed)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

static struct tls_context *person(const char *name, const char *uri)
{
    tls_fixture_issue(name, "ca", uri, 0, 0);
    return tls_fixture_context(name, "ca");
}

static int open_all(void **state)
{
    (void)state;
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_issue("node", "ca", "coord:node:1", 0, 0);
    node = tls_fixture_context("node", "ca");
    alice = person("alice", "coord:operator:alice");
    bob = person("bob", "coord:viewer:bob");
    carol = person("carol", "coord:viewer:carol");
    dave = person("dave", "coord:viewer:dave");
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    tls_context_destroy(node);
    tls_context_destroy(alice);
    tls_context_destroy(bob);
    tls_context_destroy(carol);
    tls_context_destroy(dave);
    tls_fixture_close();
    return 0;
}

AROUND_ALL_TESTS(open_all, close_all);
