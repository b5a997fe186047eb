/* Peers that are slow, silent, gone or too many, and the end of the server in the middle of everything. */
#include "http_fixture.h"
#include "io/http_server_connection.h"
#include "tests/test.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

AROUND_EACH_TEST(setup, teardown);

TEST(the_socket_is_for_its_owner_and_group)
{
    struct stat info;

    begin((struct http_server_options){ 0 });
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0660);
}

TEST(a_slow_request_is_given_up)
{
    int fd;

    begin((struct http_server_options){ .request_timeout_ms = 30 });
    fd = dial();
    assert_true(put(fd, "GET / HTTP/1.1\r\nHos", 19));
    assert_non_null(strstr(get_until(fd, NULL), "HTTP/1.1 408 "));
    (void)close(fd);
    fd = dial(); /* chunks that never end */
    assert_true(put(fd, "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n", 50));
    assert_non_null(strstr(get_until(fd, NULL), "HTTP/1.1 408 "));
    (void)close(fd);
    assert_int_equal(handled, 0);
}

TEST(an_idle_connection_is_closed)
{
    int fd;

    begin((struct http_server_options){ .idle_timeout_ms = 30 });
    fd = dial();
    assert_string_equal(get_until(fd, NULL), "");
    (void)close(fd);
}

TEST(a_peer_that_does_not_read_is_closed)
{
    char *chunk = calloc(1, 65536);
    int fd;

    assert_non_null(chunk);
    begin((struct http_server_options){ .write_timeout_ms = 30 });
    fd = dial();
    assert_true(put(fd, "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 33));
    pump_until(NULL, &handled, 1);
    for (int i = 0; i < 8 && kept != NULL; i++) /* more than a socket's buffer, less than our backlog */
        http_stream_write(kept, chunk, 65536);
    pump_until(NULL, &gone, 1);
    (void)close(fd);
    free(chunk);
}

/* The test fires the timer itself, so a busy machine changes nothing. */
TEST(a_peer_that_reads_stays_though_the_stream_grows_faster)
{
    static char chunk[65536];
    uv_timer_t *timer;
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 33));
    pump_until(NULL, &handled, 1);
    for (int i = 0; i < 12; i++)
        http_stream_write(kept, chunk, sizeof chunk);
    timer = &server->connections->timer;
    while (recv(fd, chunk, sizeof chunk, MSG_DONTWAIT) > 0)
        ;
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_true(uv_is_active((uv_handle_t *)timer));
    timer->timer_cb(timer);
    assert_int_equal(server->connections->phase, STREAMING);
    (void)close(fd);
    pump_until(NULL, &gone, 1);
}

TEST(a_stream_beyond_its_backlog_is_ended)
{
    char *chunk = calloc(1, 65536);
    int fd;

    assert_non_null(chunk);
    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 33));
    pump_until(NULL, &handled, 1);
    for (int i = 0; i < 40; i++)
        http_stream_write(kept, chunk, 65536); /* after the end it does nothing, until on_gone */
    assert_int_equal(gone, 0);
    pump_until(NULL, &gone, 1);
    (void)close(fd);
    free(chunk);
}

TEST(a_stream_arrives_piece_by_piece_and_ends)
{
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 33));
    assert_non_null(strstr(get_until(fd, "one\n"), "Transfer-Encoding: chunked\r\n"));
    http_stream_write(kept, "two\n", 4);
    assert_string_equal(get_until(fd, "two\n\r\n"), "4\r\ntwo\n\r\n");
    http_stream_end(kept);
    assert_string_equal(get_until(fd, NULL), "0\r\n\r\n");
    (void)close(fd);
    assert_int_equal(gone, 0);
}

TEST(the_owner_of_a_stream_hears_once_that_its_peer_has_gone)
{
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 33));
    (void)get_until(fd, "one\n");
    (void)close(fd);
    pump_until(NULL, &gone, 1);
    end();
    assert_int_equal(gone, 1);
}

TEST(an_answer_to_a_peer_that_has_gone_is_dropped)
{
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, "GET /later HTTP/1.1\r\nHost: h\r\n\r\n", 32));
    pump_until(NULL, &handled, 1);
    (void)close(fd);
    for (int i = 0; i < 20; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    http_answer(kept, 200, "text/plain", "x", 1);
}

TEST(a_peer_that_has_said_all_still_gets_its_answer)
{
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, "GET /later HTTP/1.1\r\nHost: h\r\n\r\n", 32));
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    pump_until(NULL, &handled, 1);
    for (int i = 0; i < 20; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    http_answer(kept, 200, "text/plain", "x", 1);
    assert_non_null(strstr(get_until(fd, NULL), "200 OK"));
    (void)close(fd);
}

TEST(more_connections_than_the_limit_are_closed_at_once)
{
    int fds[HTTP_CONNECTIONS_MAX + 1];

    begin((struct http_server_options){ 0 });
    for (int i = 0; i <= HTTP_CONNECTIONS_MAX; i++) {
        fds[i] = dial();
        for (int j = 0; j < 5; j++)
            (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    assert_string_equal(get_until(fds[HTTP_CONNECTIONS_MAX], NULL), "");
    assert_true(put(fds[0], "GET /x HTTP/1.1\r\nHost: h\r\n\r\n", 28));
    assert_non_null(strstr(get_until(fds[0], "saw"), "200 OK"));
    for (int i = 0; i <= HTTP_CONNECTIONS_MAX; i++)
        (void)close(fds[i]);
}

TEST(closing_the_server_closes_every_connection_and_waits_for_answers)
{
    bool closed = false;
    int idle, stream, later;

    begin((struct http_server_options){ 0 });
    idle = dial();
    stream = dial();
    assert_true(put(stream, "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 33));
    pump_until(NULL, &handled, 1);
    later = dial();
    assert_true(put(later, "GET /later HTTP/1.1\r\nHost: h\r\n\r\n", 32));
    pump_until(NULL, &handled, 2);
    {
        struct http_exchange *unanswered = kept;
        http_server_destroy(server, set_flag, &closed);
        pump_until(NULL, &gone, 1);
        for (int i = 0; i < 20; i++)
            (void)uv_run(&loop, UV_RUN_NOWAIT);
        assert_false(closed);
        http_answer(unanswered, 200, "text/plain", "x", 1);
        pump_until(&closed, NULL, 0);
        server = NULL;
    }
    (void)close(idle);
    (void)close(stream);
    (void)close(later);
}
