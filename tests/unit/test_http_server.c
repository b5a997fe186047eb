/* What is well-formed reaches the handler, whole and in order; what is not never does. */
#include "http_fixture.h"
#include "io/http_server_connection.h"
#include "tests/test.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

AROUND_EACH_TEST(setup, teardown);

TEST(a_request_reaches_the_handler_with_its_parts_and_its_peer)
{
    char *answer;

    begin((struct http_server_options){ 0 });
    answer =
        whole("POST /a%20b/c?x&key=1+2%26 HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 4\r\n\r\nbody");
    assert_string_equal(seen, "POST /a b/c key=1 2& body=body");
    assert_non_null(strstr(answer, "HTTP/1.1 200 OK\r\n"));
    assert_non_null(strstr(answer, "Connection: close\r\n"));
    assert_non_null(strstr(answer, "\r\n\r\n{\"saw\":"));
    assert_true(peer_seen);
    assert_int_equal(peer_uid, getuid());
}

static unsigned pages_refused;

static void on_page_refused(void *ctx, const char *address, const char *why)
{
    (void)ctx;
    assert_string_equal(address, "local");
    assert_says(why, "the header Origin");
    pages_refused++;
}

TEST(a_web_page_may_look_and_change_nothing)
{
    int fd;

    begin((struct http_server_options){ .on_refused = on_page_refused });
    assert_says(whole("POST /a HTTP/1.1\r\nHost: h\r\nOrigin: https://example.org\r\n\r\n"), "\"status\":\"refused\"");
    fd = dial();
    assert_true(put(fd, "POST /a HTTP/1.1\r\nori", 21));
    for (int i = 0; i < 20; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_true(put(fd, "gin: null\r\n\r\n", 13));
    assert_says(get_until(fd, NULL), "HTTP/1.1 403 ");
    (void)close(fd);
    assert_int_equal(handled, 0);
    assert_says(whole("GET /a HTTP/1.1\r\nOrigin: null\r\nConnection: close\r\n\r\n"), "200 OK");
    assert_says(whole("POST /a HTTP/1.1\r\nOriginal: 1\r\nOrigi: 1\r\nConnection: close\r\n\r\n"), "200 OK");
    assert_int_equal(pages_refused, 2);
}

TEST(the_loop_gets_a_turn_between_many_connections)
{
    static const char request[] = "GET /a HTTP/1.1\r\nHost: h\r\n\r\n";
    int fds[ACCEPTS_IN_A_ROW + 8];

    begin((struct http_server_options){ 0 });
    for (size_t i = 0; i < sizeof fds / sizeof *fds; i++) {
        fds[i] = dial();
        assert_int_equal(write(fds[i], request, sizeof request - 1), sizeof request - 1);
    }
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_in_range(server->connection_count, 1, ACCEPTS_IN_A_ROW);
    pump_until(NULL, &handled, sizeof fds / sizeof *fds);
    for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
        (void)close(fds[i]);
}

TEST(the_loop_goes_on_while_a_connection_cannot_be_accepted)
{
    static const char request[] = "GET /a HTTP/1.1\r\nHost: h\r\n\r\n";
    struct rlimit files;
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_int_equal(write(fd, request, sizeof request - 1), sizeof request - 1);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, files.rlim_max }), 0);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(server->connection_count, 0);
    pump_until(NULL, &handled, 1);
    (void)close(fd);
}

TEST(a_request_whose_client_has_left_is_not_carried_out)
{
    static const char request[] = "POST /late HTTP/1.1\r\nHost: h\r\n\r\n";
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_int_equal(write(fd, request, sizeof request - 1), sizeof request - 1);
    (void)close(fd);
    (void)whole("GET /a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    assert_int_equal(handled, 1);
}

/* A proxy that filters by path sees one part there, and so does the server. */
TEST(a_slash_that_is_encoded_separates_nothing)
{
    begin((struct http_server_options){ 0 });
    assert_non_null(strstr(whole("GET /a%2fb HTTP/1.1\r\nHost: h\r\n\r\n"), "HTTP/1.1 400 "));
    assert_non_null(strstr(whole("GET /a%2Fb HTTP/1.1\r\nHost: h\r\n\r\n"), "HTTP/1.1 400 "));
    assert_int_equal(handled, 0);
    (void)whole("GET /a?key=b%2fc HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    assert_string_equal(seen, "GET /a key=b/c body=");
}

TEST(a_left_over_socket_is_taken_and_a_served_one_is_not)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct error err = ERROR_NONE;
    struct http_server *second;
    bool closed = false;
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    (void)close(fd); /* like a process that was killed */
    begin((struct http_server_options){ 0 });
    second = http_server_create(&loop, NULL, NULL, NULL); /* it never serves */
    assert_int_equal(http_server_listen(second, path, &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "is served by another process"));
    assert_int_equal(http_server_listen(second, directory, &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "is no socket"));
    http_server_destroy(second, set_flag, &closed);
    pump_until(&closed, NULL, 0);
    assert_int_equal(access(path, F_OK), 0);
}

TEST(one_connection_carries_many_requests_and_pipelined_ones_in_order)
{
    static const char two[] =
        "GET /1 HTTP/1.1\r\nHost: h\r\n\r\nPOST /2 HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nabc"
        "GET /3 HTTP/1.1\r\nHost: h\r\n\r\n";
    char *answer, *first, *second, *third;
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, two, sizeof two - 1));
    answer = get_until(fd, "GET /3");
    first = strstr(answer, "GET /1");
    second = strstr(answer, "POST /2");
    third = strstr(answer, "GET /3");
    assert_non_null(first);
    assert_non_null(second);
    assert_non_null(third);
    assert_true(first < second && second < third);
    assert_int_equal(handled, 3);
    assert_true(put(fd, "GET /4 HTTP/1.1\r\nHost: h\r\n\r\n", 28));
    assert_non_null(strstr(get_until(fd, "GET /4"), "keep-alive"));
    (void)close(fd);
}

TEST(a_pipelined_request_waits_for_the_answer_before_it)
{
    static const char two[] = "GET /later HTTP/1.1\r\nHost: h\r\n\r\nGET /2 HTTP/1.1\r\nHost: h\r\n\r\n";
    char *answer;
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    assert_true(put(fd, two, sizeof two - 1));
    pump_until(NULL, &handled, 1);
    for (int i = 0; i < 20; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(handled, 1);
    http_answer(kept, 200, "text/plain", "first", 5);
    answer = get_until(fd, "GET /2");
    assert_non_null(strstr(answer, "first"));
    assert_int_equal(handled, 2);
    (void)close(fd);
}

TEST(a_request_in_single_bytes_is_the_same_request)
{
    static const char request[] =
        "POST /x?key=v HTTP/1.1\r\nHost: h\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
        "3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n";
    int fd;

    begin((struct http_server_options){ 0 });
    fd = dial();
    for (size_t i = 0; i + 1 < sizeof request; i++)
        assert_true(put(fd, request + i, 1));
    assert_non_null(strstr(get_until(fd, NULL), "200 OK"));
    assert_string_equal(seen, "POST /x key=v body=abcde");
    (void)close(fd);
}

TEST(what_is_no_well_formed_http_never_reaches_the_handler)
{
    static const char *const requests[] = {
        "GARBAGE\r\n\r\n",
        "GET / HTTP/1.1\rHost: h\r\n\r\n",    /* bare CR */
        "GET / HTTP/1.1\r\nHost : h\r\n\r\n", /* space before the colon */
        "GET / HTTP/9.9\r\nHost: h\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", /* smuggling */
        "POST / HTTP/1.1\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\nabcd",
        "POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
        "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
        "GET /a%zz HTTP/1.1\r\nHost: h\r\n\r\n",
        "GET /a%00b HTTP/1.1\r\nHost: h\r\n\r\n",
        "GET /?a=%4 HTTP/1.1\r\nHost: h\r\n\r\n",
        "GET /?a&b&c&d&e&f&g&h&i HTTP/1.1\r\nHost: h\r\n\r\n", /* too many parameters */
        "GET http://h/x HTTP/1.1\r\nHost: h\r\n\r\n",
        "OPTIONS * HTTP/1.1\r\nHost: h\r\n\r\n",
    };

    begin((struct http_server_options){ 0 });
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        char *answer = whole(requests[i]);
        assert_non_null(strstr(answer, "HTTP/1.1 400 Bad Request\r\n"));
        assert_non_null(strstr(answer, "{\"status\":\"invalid\",\"message\":\""));
        assert_int_equal(handled, 0);
    }
}

TEST(every_part_of_a_request_has_a_limit)
{
    char *big = malloc(HTTP_BODY_MAX_BYTES + 1024);
    char head[256];
    int fd;

    assert_non_null(big);
    begin((struct http_server_options){ 0 });

    (void)snprintf(big, 8, "GET /");
    memset(big + 5, 'a', HTTP_TARGET_MAX_BYTES + 1);
    (void)snprintf(big + 5 + HTTP_TARGET_MAX_BYTES, 64, " HTTP/1.1\r\nHost: h\r\n\r\n");
    assert_non_null(strstr(whole(big), "HTTP/1.1 414 "));

    (void)snprintf(big, 64, "GET / HTTP/1.1\r\nX: ");
    memset(big + 19, 'a', HTTP_HEADERS_MAX_BYTES);
    big[19 + HTTP_HEADERS_MAX_BYTES] = '\0';
    assert_non_null(strstr(whole(big), "HTTP/1.1 431 "));

    (void)snprintf(head, sizeof head, "POST / HTTP/1.1\r\nContent-Length: %d\r\n\r\n", HTTP_BODY_MAX_BYTES + 1);
    assert_non_null(strstr(whole(head), "HTTP/1.1 413 ")); /* before the body was sent */

    memset(big, 'b', HTTP_BODY_MAX_BYTES + 1);
    fd = dial();
    (void)snprintf(head, sizeof head, "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n",
                   HTTP_BODY_MAX_BYTES + 1);
    assert_true(put(fd, head, strlen(head)));
    (void)put(fd, big, HTTP_BODY_MAX_BYTES + 1);
    assert_non_null(strstr(get_until(fd, NULL), "HTTP/1.1 413 "));
    (void)close(fd);
    assert_int_equal(handled, 0);

    fd = dial(); /* exactly the limit is fine */
    (void)snprintf(head, sizeof head, "POST / HTTP/1.1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n",
                   HTTP_BODY_MAX_BYTES);
    assert_true(put(fd, head, strlen(head)));
    assert_true(put(fd, big, HTTP_BODY_MAX_BYTES));
    assert_non_null(strstr(get_until(fd, NULL), "200 OK"));
    assert_int_equal(body_seen, HTTP_BODY_MAX_BYTES);
    (void)close(fd);
    free(big);
}

TEST(head_has_no_body_and_http_1_0_no_chunks)
{
    char *answer;

    begin((struct http_server_options){ 0 });
    answer = whole("HEAD /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    assert_string_equal(strstr(answer, "\r\n\r\n"), "\r\n\r\n");
    answer = whole("HEAD /%00 HTTP/1.1\r\nHost: h\r\n\r\n"); /* a refusal is no exception */
    assert_non_null(strstr(answer, "HTTP/1.1 400 "));
    assert_string_equal(strstr(answer, "\r\n\r\n"), "\r\n\r\n");
    answer = whole("HEAD /stream HTTP/1.1\r\nHost: h\r\n\r\n"); /* nor a stream, which ends at once */
    assert_non_null(strstr(answer, "HTTP/1.1 200 "));
    assert_string_equal(strstr(answer, "\r\n\r\n"), "\r\n\r\n");
    assert_int_equal(gone, 1);
    answer = whole("HEAD /x HTTP/1.1\r\nHost: h\r\n\r\nGET /%00 HTTP/1.1\r\nHost: h\r\n\r\n");
    assert_non_null(strstr(answer, "HTTP/1.1 400 "));
    assert_non_null(strstr(answer, "\r\n\r\n{\"status\":\"invalid\"")); /* of the GET alone */
    answer = whole("GET /x HTTP/1.0\r\n\r\n");
    assert_non_null(strstr(answer, "Connection: close\r\n"));
    {
        int fd = dial();
        assert_true(put(fd, "GET /stream HTTP/1.0\r\n\r\n", 24));
        answer = get_until(fd, "one\n");
        assert_null(strstr(answer, "chunked"));
        http_stream_end(kept);
        (void)get_until(fd, NULL);
        (void)close(fd);
    }
}

/* Every prefix of a request, and every request with one byte changed, leaves a server that answers the next one. */
TEST(damaged_requests_never_crash)
{
    static const char good[] = "POST /a?b=c HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 2\r\n\r\nxy";
    static const char bytes[] = "\r\n\0 :%?/\xff\x01Z9";

    begin((struct http_server_options){ .request_timeout_ms = 20 });
    for (size_t i = 0; i + 1 < sizeof good; i++)
        for (size_t b = 0; b + 1 < sizeof bytes; b++) {
            char request[sizeof good];
            int fd = dial();
            memcpy(request, good, sizeof good);
            request[i] = bytes[b];
            (void)put(fd, request, sizeof good - 1);
            for (int j = 0; j < 3; j++)
                (void)uv_run(&loop, UV_RUN_NOWAIT);
            (void)close(fd);
        }
    assert_non_null(strstr(whole("GET /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"), "200 OK"));
}
