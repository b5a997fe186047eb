/* resolve and http_client on a real loop. Faults come from script_server. */
#include <sched.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <unistd.h>

#include "http_rig.h"
#include "io/address_book.h"

#define WAIT_MS 20000
#define SHORT_MS 300
#define OK_ANSWER "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"

struct outcome {
    int calls;
    struct error err;
    struct resolve_result resolved;
    int status_code;
    int64_t date_s;
    char body[HTTP_BODY_MAX + 1];
    bool body_cut;
};

static struct outcome o;
static struct script_server server;

static void take(const struct error *err)
{
    o.calls++;
    o.err = err != NULL ? *err : ERROR_NONE;
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    (void)ctx;
    take(err);
    assert_true((result == NULL) == (err != NULL));
    if (result != NULL)
        o.resolved = *result;
}

static void on_response(void *ctx, const struct http_response *response, const struct error *err)
{
    (void)ctx;
    take(err);
    assert_true((response == NULL) == (err != NULL));
    if (response == NULL)
        return;
    o.status_code = response->status_code;
    o.date_s = response->date_s;
    assert_int_equal(strlen(response->body), response->body_bytes);
    strcpy(o.body, response->body);
    o.body_cut = response->body_cut;
}

static void run(int calls)
{
    assert_int_equal(o.calls, 0); /* nothing answers before begin returns */
    while (o.calls < calls)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(o.calls, calls);
}

static void reset(void)
{
    memset(&o, 0, sizeof o);
}

static void http(const char *method, uint16_t port, const char *path, uint32_t timeout_ms, size_t bytes_max,
                 const char *body)
{
    char url[128];
    const char *headers[] = { "X-Coord-Epoch: 7", NULL };
    struct http_request request = { .method = method,
                                    .url = url,
                                    .headers = headers,
                                    .body = body,
                                    .body_bytes = body != NULL ? strlen(body) : 0,
                                    .timeout_ms = timeout_ms,
                                    .response_bytes_max = bytes_max };

    reset();
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u%s", port, path);
    http_begin(client, &request, on_response, NULL);
    memset(url, 0, sizeof url); /* it must have been copied */
    run(1);
}

/* ---- addresses ---- */

TEST(addresses_are_read_and_printed)
{
    struct sockaddr_storage a;
    char text[ADDRESS_TEXT_MAX], host[HOST_TEXT_MAX];
    uint16_t port;

    assert_true(address_parse("192.0.2.1", 53, &a));
    assert_string_equal(address_text(&a, true, text, sizeof text), "192.0.2.1:53");
    assert_true(address_parse("[2001:db8::1]", 53, &a));
    assert_string_equal(address_text(&a, true, text, sizeof text), "[2001:db8::1]:53");
    assert_string_equal(address_text(&a, false, text, sizeof text), "2001:db8::1");
    address_unmap(&a);
    assert_string_equal(address_text(&a, true, text, sizeof text), "[2001:db8::1]:53");
    assert_true(address_parse("::ffff:192.0.2.1", 53, &a));
    address_unmap(&a);
    assert_string_equal(address_text(&a, true, text, sizeof text), "192.0.2.1:53");
    assert_false(address_parse("192.0.2.256", 53, &a));
    assert_false(address_parse("[192.0.2.1]", 53, &a));
    assert_false(address_parse("example.test", 53, &a));
    assert_false(address_parse("", 53, &a));
    assert_int_equal(address_split("ns1.example.test", 53, host, &port, NULL), STATUS_OK);
    assert_string_equal(host, "ns1.example.test");
    assert_int_equal(port, 53);
    assert_int_equal(address_split("127.0.0.1:5353", 53, host, &port, NULL), STATUS_OK);
    assert_int_equal(port, 5353);
    assert_int_equal(address_split("2001:db8::1", 53, host, &port, NULL), STATUS_OK);
    assert_string_equal(host, "2001:db8::1");
    assert_int_equal(address_split("[2001:db8::1]:5353", 53, host, &port, NULL), STATUS_OK);
    assert_string_equal(host, "2001:db8::1");
    assert_int_equal(port, 5353);
}

TEST(wrong_host_and_port_texts_are_refused)
{
    const char *wrong[] = { "",        ":53",  "host:",  "host:0", "host:65536", "host:5x",
                            "host:-1", "[::1", "[::1]x", "[]:53",  "host:+5" };
    char host[HOST_TEXT_MAX];
    struct error err;
    uint16_t port;

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(address_split(wrong[i], 53, host, &port, &err), STATUS_INVALID);
}

/* ---- resolve ---- */

TEST(a_numeric_address_needs_no_server)
{
    char text[ADDRESS_TEXT_MAX];

    reset();
    resolve_begin(resolver, "[::1]", WAIT_MS, on_resolved, NULL);
    run(1);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_int_equal(o.resolved.address_count, 1);
    assert_string_equal(address_text(&o.resolved.addresses[0], false, text, sizeof text), "::1");
}

TEST(a_name_of_this_machine_resolves)
{
    reset();
    resolve_begin(resolver, "localhost", WAIT_MS, on_resolved, NULL);
    run(1);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_true(o.resolved.address_count >= 1);
}

TEST(a_wrong_name_is_refused_and_a_cancel_answers)
{
    char long_name[400];

    reset();
    memset(long_name, 'a', sizeof long_name);
    long_name[sizeof long_name - 1] = '\0';
    resolve_begin(resolver, long_name, WAIT_MS, on_resolved, NULL);
    run(1);
    assert_int_equal(o.err.status, STATUS_INVALID);
    reset();
    struct resolve *q = resolve_begin(resolver, "127.0.0.1", WAIT_MS, on_resolved, NULL);
    resolve_cancel(q);
    resolve_cancel(q);
    run(1);
    assert_int_equal(o.err.status, STATUS_CANCELED);
}

/* A UDP socket that is bound and never read. */
static int silent_udp(char *server_text, size_t capacity_bytes)
{
    struct sockaddr_storage address;
    socklen_t length = sizeof address;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    assert_true(address_parse("127.0.0.1", 0, &address));
    assert_int_equal(bind(fd, (struct sockaddr *)&address, length), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &length), 0);
    (void)address_text(&address, true, server_text, capacity_bytes);
    return fd;
}

TEST(a_silent_dns_server_costs_our_deadline_and_no_more)
{
    char text[ADDRESS_TEXT_MAX];
    int fd = silent_udp(text, sizeof text);
    struct resolver *r = resolver_create(&loop, text, NULL);

    reset();
    resolve_begin(r, "app.example.test", SHORT_MS, on_resolved, NULL);
    struct resolve *q = resolve_begin(r, "app2.example.test", WAIT_MS, on_resolved, NULL);
    resolve_cancel(q);
    run(2);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT); /* the later of the two */
    assert_non_null(strstr(o.err.text, "app.example.test"));
    close_resolver(r); /* with both questions still known to c-ares */
    assert_int_equal(close(fd), 0);
}

/* Answers one question, if there is one. Names under `lost` get SERVFAIL or nothing; any other has the address 192.0.2.7. RFC 1035, 4.1. */
static void answer_but_for_a_lost_domain(int fd, bool silently)
{
    static const uint8_t record[] = { 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, 192, 0, 2, 7 };
    struct sockaddr_storage from;
    socklen_t from_bytes = sizeof from;
    uint8_t message[512];
    size_t length;
    bool lost;

    if (recvfrom(fd, message, sizeof message, MSG_DONTWAIT, (struct sockaddr *)&from, &from_bytes) < 0)
        return;
    length = 12 + strlen((char *)message + 12) + 5;
    lost = strstr((char *)message + 12, "lost") != NULL;
    message[2] |= 0x80;
    message[3] = lost ? 2 : 0;
    message[7] = !lost && message[length - 3] == 1;
    message[11] = 0;
    memcpy(message + length, record, sizeof record);
    length += message[7] * sizeof record;
    if (!lost || !silently)
        assert_int_equal(sendto(fd, message, length, 0, (struct sockaddr *)&from, from_bytes), length);
}

static enum status resolve_behind_a_lost_domain(const char *name, bool silently, uint32_t timeout_ms,
                                                struct address_book *book)
{
    char text[ADDRESS_TEXT_MAX];
    int fd = silent_udp(text, sizeof text);
    struct resolver *r;

    assert_true(setenv("LOCALDOMAIN", "lost.test", 1) == 0 && setenv("RES_OPTIONS", "ndots:5", 1) == 0);
    r = resolver_create(&loop, text, NULL);
    assert_true(unsetenv("LOCALDOMAIN") == 0 && unsetenv("RES_OPTIONS") == 0);
    reset();
    resolver_use_book(r, book);
    resolve_remembered_begin(r, name, 1, timeout_ms, on_resolved, NULL);
    for (; o.calls == 0; usleep(1000)) {
        answer_but_for_a_lost_domain(fd, silently);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    close_resolver(r);
    assert_int_equal(close(fd), 0);
    return o.err.status;
}

TEST(a_lost_search_domain_does_not_hide_a_name)
{
    static struct address_book empty;
    const uint32_t before_ares_gives_up_ms = 7000;
    char text[ADDRESS_TEXT_MAX];

    assert_int_equal(resolve_behind_a_lost_domain("api.example.test", false, 2000, NULL), STATUS_OK);
    assert_string_equal(address_text(&o.resolved.addresses[0], false, text, sizeof text), "192.0.2.7");
    assert_int_equal(resolve_behind_a_lost_domain("api.example.test", true, before_ares_gives_up_ms, NULL), STATUS_OK);
    assert_int_not_equal(resolve_behind_a_lost_domain("db", false, WAIT_MS, NULL), STATUS_OK);
    assert_int_not_equal(resolve_behind_a_lost_domain("db.lost.test", false, WAIT_MS, NULL), STATUS_OK);
    assert_int_not_equal(resolve_behind_a_lost_domain("db.prod", false, WAIT_MS, &empty), STATUS_OK);
}

TEST(a_dead_dns_server_is_an_error)
{
    char text[ADDRESS_TEXT_MAX];
    struct resolver *r;

    (void)snprintf(text, sizeof text, "127.0.0.1:%u", free_port());
    r = resolver_create(&loop, text, NULL);
    reset();
    resolve_begin(r, "app.example.test", WAIT_MS, on_resolved, NULL);
    run(1);
    assert_true(o.err.status == STATUS_UNREACHABLE || o.err.status == STATUS_TIMED_OUT);
    close_resolver(r);
}

static void write_server(const char *path, const char *address)
{
    FILE *file = fopen(path, "we");

    assert_true(fprintf(file, "nameserver %s\n", address) > 0 && fclose(file) == 0);
}

/* The question that has just timed out is still known to c-ares, which gives it up now. */
static void on_resolved_ask_anew(void *ctx, const struct resolve_result *result, const struct error *err)
{
    on_resolved(NULL, result, err);
    write_server("/etc/resolv.conf", "127.9.9.22");
    resolve_begin(ctx, "127.0.0.1", WAIT_MS, on_resolved, NULL);
}

/* The file was written again, and cannot be read at this moment: the servers must stay. */
static void resolve_without_descriptors(struct resolver *r)
{
    struct rlimit usual;

    write_server("/etc/resolv.conf", "127.9.9.22 ");
    reset();
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    resolve_begin(r, "127.0.0.1", WAIT_MS, on_resolved, NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    run(1);
}

TEST(the_systems_new_name_servers_are_taken_over_while_the_old_one_is_silent)
{
    const struct sockaddr_in old = { .sin_family = AF_INET, .sin_port = htons(53), .sin_addr = { htonl(0x7f090901) } };
    int silent = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    char path[] = "/tmp/coord-resolv-XXXXXX", now[1][ADDRESS_TEXT_MAX];
    struct resolver *r;

    if (unshare(CLONE_NEWNS) != 0)
        skip();
    assert_int_equal(close(mkstemp(path)), 0);
    assert_true(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
                mount(path, "/etc/resolv.conf", NULL, MS_BIND, NULL) == 0);
    assert_int_equal(bind(silent, (const struct sockaddr *)&old, sizeof old), 0);
    write_server(path, "127.9.9.1");
    r = resolver_create(&loop, NULL, NULL);
    reset();
    resolve_begin(r, "app.example.test", WAIT_MS, on_resolved, NULL);
    resolve_begin(r, "db.example.test", 50, on_resolved_ask_anew, r);
    run(3);
    resolve_without_descriptors(r);
    assert_int_equal(resolver_servers(r, now, 1), 1);
    close_resolver(r);
    assert_int_equal(close(silent), 0);
    assert_true(umount("/etc/resolv.conf") == 0 && unlink(path) == 0);
    assert_says(now[0], "127.9.9.22");
}

TEST(wrong_dns_servers_are_refused)
{
    struct error err;

    assert_null(resolver_create(&loop, "not an address", &err));
    assert_int_equal(err.status, STATUS_INVALID);
}

/* ---- http_client ---- */

TEST(get_returns_status_and_body)
{
    script_server_start(&server, &loop, OK_ANSWER);
    http("GET", server.port, "/health?secret=x", WAIT_MS, 100, NULL);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_int_equal(o.status_code, 200);
    assert_string_equal(o.body, "hello");
    assert_false(o.body_cut);
    assert_non_null(strstr(server.received, "GET /health?secret=x HTTP/1.1\r\n"));
    assert_non_null(strstr(server.received, "X-Coord-Epoch: 7\r\n"));
    script_server_stop(&server);
}

/* As a health script behind xinetd does, which never reads the request. */
TEST(an_answer_counts_though_a_reset_follows_it)
{
    script_server_start(&server, &loop, OK_ANSWER);
    server.resets = true;
    http("GET", server.port, "/", WAIT_MS, 100, NULL);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_string_equal(o.body, "hello");
    script_server_stop(&server);
}

TEST(a_kept_connection_that_the_peer_has_forgotten_is_made_anew)
{
    script_server_start(&server, &loop, OK_ANSWER);
    server.keep_open = server.resets = true;
    for (int i = 0; i < 2; i++) {
        http("GET", server.port, "/", WAIT_MS, 100, NULL);
        assert_int_equal(o.err.status, STATUS_OK);
    }
    assert_int_equal(server.connection_count, 2);
    script_server_stop(&server);
}

/* Requests to Amazon are signed with the peer's time, in a year of four digits. */
TEST(a_date_beyond_all_reason_is_none)
{
    script_server_start(&server, &loop, "HTTP/1.1 204 No Content\r\nDate: Sun, 09 Sep 2001 01:46:40 GMT\r\n\r\n");
    http("GET", server.port, "/", WAIT_MS, 100, NULL);
    assert_int_equal(o.date_s, 1000000000);
    script_server_stop(&server);
    script_server_start(&server, &loop, "HTTP/1.1 204 No Content\r\nDate: Sat, 01 Jan 10000000 00:00:00 GMT\r\n\r\n");
    http("GET", server.port, "/", WAIT_MS, 100, NULL);
    assert_int_equal(o.status_code, 204);
    assert_int_equal(o.date_s, 0);
    script_server_stop(&server);
}

TEST(post_sends_its_body)
{
    script_server_start(&server, &loop, "HTTP/1.1 204 No Content\r\n\r\n");
    http("POST", server.port, "/hook", WAIT_MS, 100, "{\"epoch\":7}");
    assert_int_equal(o.status_code, 204);
    assert_non_null(strstr(server.received, "POST /hook HTTP/1.1\r\n"));
    assert_non_null(strstr(server.received, "{\"epoch\":7}"));
    assert_null(strstr(server.received, "Expect:"));
    script_server_stop(&server);
}

TEST(a_name_is_connected_to_its_resolved_address)
{
    char url[64];
    struct http_request request = { .method = "GET", .url = url, .timeout_ms = WAIT_MS, .response_bytes_max = 100 };

    script_server_start(&server, &loop,
                        OK_ANSWER); /* on 127.0.0.1; "localhost" may be ::1 first: the second address is taken */
    (void)snprintf(url, sizeof url, "http://localhost:%u/", server.port);
    reset();
    http_begin(client, &request, on_response, NULL);
    run(1);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_int_equal(o.status_code, 200);
    assert_non_null(strstr(server.received, "Host: localhost:"));
    script_server_stop(&server);
}

TEST(a_connection_is_reused_unless_a_fresh_one_is_asked_for)
{
    char url[64];
    struct http_request request = {
        .method = "GET", .url = url, .timeout_ms = WAIT_MS, .response_bytes_max = 100, .fresh_connection = true
    };

    script_server_start(&server, &loop, OK_ANSWER);
    server.keep_open = true;
    http("GET", server.port, "/", WAIT_MS, 100, NULL);
    http("GET", server.port, "/", WAIT_MS, 100, NULL);
    assert_int_equal(server.connection_count, 1);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/", server.port);
    reset();
    http_begin(client, &request, on_response, NULL);
    run(1);
    assert_int_equal(o.status_code, 200);
    assert_int_equal(server.connection_count, 2);
    script_server_stop(&server);
}

TEST(a_body_above_the_cap_is_cut)
{
    script_server_start(&server, &loop, "HTTP/1.1 503 Busy\r\nContent-Length: 100000\r\n\r\n0123456789");
    http("GET", server.port, "/", WAIT_MS, 4, NULL);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_int_equal(o.status_code, 503);
    assert_string_equal(o.body, "0123");
    assert_true(o.body_cut);
    script_server_stop(&server);
}

TEST(a_server_that_never_answers_times_out)
{
    script_server_start(&server, &loop, NULL);
    http("GET", server.port, "/health?token=hidden", SHORT_MS, 100, NULL);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT);
    assert_non_null(strstr(o.err.text, "/health"));
    assert_null(strstr(o.err.text, "hidden"));
    script_server_stop(&server);
    script_server_start(&server, &loop, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhel");
    server.keep_open = true;
    http("GET", server.port, "/", SHORT_MS, 100, NULL);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT);
    script_server_stop(&server);
}

TEST(what_is_not_http_fails)
{
    const char *answers[] = { "SSH-2.0-OpenSSH_9.2\r\n", "", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhel" };

    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        script_server_start(&server, &loop, answers[i]);
        http("GET", server.port, "/", WAIT_MS, 100, NULL);
        assert_int_equal(o.err.status, answers[i][0] != '\0' ? STATUS_FAILED : STATUS_UNKNOWN);
        script_server_stop(&server);
    }
}

TEST(headers_after_the_body_have_a_limit)
{
    static char answer[2 * HTTP_BODY_MAX] = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n";
    char *end = answer + strlen(answer);

    while (end < answer + sizeof answer - 100)
        end += sprintf(end, "a: %050d\r\n", 0);
    memcpy(end, "\r\n", 2);
    script_server_start(&server, &loop, answer);
    http("GET", server.port, "/", WAIT_MS, 100, NULL);
    script_server_stop(&server);
    assert_int_equal(o.err.status, STATUS_FAILED);
}

TEST(closed_ports_and_wrong_urls_are_told_apart)
{
    const char *wrong[] = { "", "ftp://127.0.0.1/", "http://", "http://[::1", "nonsense url" };
    struct http_request request = { .method = "GET", .timeout_ms = WAIT_MS, .response_bytes_max = 10 };

    http("GET", free_port(), "/", WAIT_MS, 100, NULL);
    assert_int_equal(o.err.status, STATUS_UNREACHABLE);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        reset();
        request.url = wrong[i];
        http_begin(client, &request, on_response, NULL);
        run(1);
        assert_int_equal(o.err.status, STATUS_INVALID);
    }
}

TEST(requests_are_canceled_at_each_stage)
{
    char url[64];
    struct http_request request = { .method = "GET", .url = url, .timeout_ms = WAIT_MS, .response_bytes_max = 10 };

    script_server_start(&server, &loop, NULL);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/", server.port);
    for (int turns = 0; turns < 6; turns++) {
        reset();
        struct http *h = http_begin(client, &request, on_response, NULL);
        for (int i = 0; i < turns; i++)
            (void)uv_run(&loop, UV_RUN_NOWAIT);
        http_cancel(h);
        http_cancel(h);
        run(1);
        assert_int_equal(o.err.status, STATUS_CANCELED);
    }
    script_server_stop(&server);
}

/* After an ordinary close the kernel would go on sending what the server has not acknowledged. */
TEST(a_request_that_is_given_up_ends_with_a_reset)
{
    char url[64];
    struct http_request request = { .method = "PUT", .url = url, .response_bytes_max = 10 };

    for (int way = 0; way < 3; way++) {
        bool canceled = way > 0, kept = way == 2;
        struct http *h;

        script_server_start(&server, &loop, OK_ANSWER);
        server.keep_open = true;
        if (kept)
            http("GET", server.port, "/", WAIT_MS, 10, NULL);
        server.answer = NULL;
        server.received_bytes = 0;
        (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/", server.port);
        request.timeout_ms = canceled ? WAIT_MS : 3 * SHORT_MS;
        request.fresh_connection = !kept;
        reset();
        h = http_begin(client, &request, on_response, NULL);
        while (server.received_bytes == 0)
            (void)uv_run(&loop, UV_RUN_ONCE);
        if (canceled)
            http_cancel(h);
        run(1);
        while (server.connections[0].open)
            (void)uv_run(&loop, UV_RUN_ONCE);
        assert_int_equal(server.connection_count, 1);
        assert_int_equal(server.reset_count, 1);
        script_server_stop(&server);
    }
}
