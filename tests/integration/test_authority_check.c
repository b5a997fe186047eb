/* authority_check, dns_exchange and resolve against real Knot and real BIND. Each test runs once for each server. */
#include <unistd.h>

#include "dns/authority_check.h"
#include "dns/dns_exchange.h"
#include "dns_rig.h"
#include "script_server.h"

AROUND_ALL_TESTS(dns_rig_open, dns_rig_close);
AROUND_EACH_TEST(NULL, dns_rig_thaw);

#define WAIT_MS 20000
#define NAME "app.example.test"

static struct {
    int calls;
    struct error err;
    struct authority_check_result checked;
    char servers[AUTHORITIES_MAX][64];
} o;

static void run(void)
{
    assert_int_equal(o.calls, 0); /* nothing answers before begin returns */
    while (o.calls == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(o.calls, 1);
}

static void on_checked(void *ctx, const struct authority_check_result *result, const struct error *err)
{
    (void)ctx;
    o.calls++;
    o.err = err != NULL ? *err : ERROR_NONE;
    if (result == NULL)
        return;
    o.checked = *result;
    for (size_t i = 0; i < result->answer_count; i++)
        (void)snprintf(o.servers[i], sizeof o.servers[i], "%.60s", result->answers[i].server);
}

static void check(const char *const *servers, size_t count, const char *name, const char *address)
{
    struct authority_check_request request = {
        .servers = servers, .server_count = count, .name = name, .address = address, .timeout_ms = 1000
    };

    memset(&o, 0, sizeof o);
    authority_check_begin(&loop, resolver, &request, on_checked, NULL);
    run();
}

TEST_ON_BOTH(each_authority_is_asked_and_judged, const struct dns_server *s)
{
    char dead[32];
    const char *both[] = { s->text, dead };

    (void)snprintf(dead, sizeof dead, "127.0.0.1:%u", free_port());
    assert_true(nsupdate(s, "update delete " NAME " A\nupdate add " NAME " 1 A 198.51.100.7"));
    check(both, 1, NAME, "198.51.100.7");
    assert_int_equal(o.err.status, STATUS_OK);
    assert_true(o.checked.answers[0].matches);
    assert_int_equal(o.checked.ttl_max_s, 1);
    assert_string_equal(o.checked.answers[0].detail, "198.51.100.7 ttl 1");
    check(both, 2, NAME, "198.51.100.7");
    assert_true(o.checked.answers[0].matches);
    assert_false(o.checked.answers[1].matches);
    assert_false(o.checked.answers[1].heard);
    assert_non_null(strstr(o.checked.answers[1].detail, "refused"));
    assert_string_equal(o.servers[1], dead);
    check(both, 1, NAME, "203.0.113.9");
    assert_false(o.checked.answers[0].matches);
    assert_true(o.checked.answers[0].heard);
    check(both, 1, "nope.example.test", "203.0.113.9");
    assert_string_equal(o.checked.answers[0].detail, "NXDOMAIN");
    assert_true(o.checked.answers[0].heard);
    check(both, 1, "app.away.example.test", "203.0.113.9");
    assert_false(o.checked.answers[0].heard); /* it is no authority of that name, and has only named others */
    check(both, 1, "many.example.test", "192.0.2.1");
    assert_false(o.checked.answers[0].matches); /* a second address would still send clients elsewhere */
    check(both, 1, NAME, "2001:db8::1");
    assert_string_equal(o.checked.answers[0].detail, "NOERROR, no address");
    check(both, 1, NAME, "not an address");
    assert_int_equal(o.err.status, STATUS_INVALID);
    check(both, 0, NAME, "203.0.113.9");
    assert_int_equal(o.err.status, STATUS_INVALID);
}

TEST_ON_BOTH(an_authority_is_heard_at_any_of_its_addresses, const struct dns_server *s)
{
    char server[64];
    const char *servers[] = { server };

    (void)snprintf(server, sizeof server, "several.example.test%s", strrchr(s->text, ':'));
    assert_true(nsupdate(s, "update delete " NAME " A\nupdate add " NAME " 1 A 198.51.100.7"));
    for (unsigned i = 0; i < 5; i++) {
        check(servers, 1, NAME, "198.51.100.7");
        assert_true(o.checked.answers[0].matches);
        assert_string_equal(o.checked.answers[0].detail, "198.51.100.7 ttl 1");
    }
}

/* One address refuses, as an access list for IPv6 may, and it does so before the frozen Knot can answer at another. */
TEST(a_quick_refusal_does_not_hide_the_answer_of_another_address)
{
    char server[64];
    const char *servers[] = { server };
    struct authority_check_request request = {
        .servers = servers, .server_count = 1, .name = "ns1.example.test", .address = "127.0.0.1", .timeout_ms = WAIT_MS
    };
    struct sockaddr_storage address;
    socklen_t address_bytes = sizeof address;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    uint8_t message[512];
    ssize_t length;

    (void)snprintf(server, sizeof server, "several.example.test:%u", knot.port);
    assert_true(address_parse("127.0.0.7", knot.port, &address));
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(struct sockaddr_in)), 0);
    dns_server_freeze(&knot);
    memset(&o, 0, sizeof o);
    authority_check_begin(&loop, resolver, &request, on_checked, NULL);
    while ((length = recvfrom(fd, message, sizeof message, 0, (struct sockaddr *)&address, &address_bytes)) < 0 &&
           o.calls == 0)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_true(length > 12);
    message[2] |= 0x80; /* QR and RCODE: RFC 1035, 4.1.1 */
    message[3] = DNS_REFUSED;
    assert_int_equal(sendto(fd, message, (size_t)length, 0, (struct sockaddr *)&address, address_bytes), length);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    dns_server_thaw(&knot);
    run();
    assert_true(o.checked.answers[0].matches);
    assert_int_equal(close(fd), 0);
}

TEST_ON_BOTH(a_frozen_authority_costs_the_timeout_and_a_cancel_answers, const struct dns_server *s)
{
    const char *servers[] = { s->text };
    struct authority_check_request request = {
        .servers = servers, .server_count = 1, .name = NAME, .address = "198.51.100.7", .timeout_ms = WAIT_MS
    };

    dns_server_freeze(s);
    check(servers, 1, NAME, "198.51.100.7");
    assert_int_equal(o.err.status, STATUS_OK);
    assert_false(o.checked.answers[0].heard);
    memset(&o, 0, sizeof o);
    struct authority_check *c = authority_check_begin(&loop, resolver, &request, on_checked, NULL);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    authority_check_cancel(c);
    run();
    assert_int_equal(o.err.status, STATUS_CANCELED);
    dns_server_thaw(s);
}

static struct dns_reply replied;

static void on_replied(void *ctx, const struct dns_reply *reply, const struct error *err)
{
    (void)ctx;
    o.calls++;
    o.err = err != NULL ? *err : ERROR_NONE;
    if (reply != NULL)
        replied = *reply;
}

/* Ten texts of a hundred bytes do not fit a datagram without EDNS. */
TEST_ON_BOTH(an_answer_that_is_cut_is_fetched_by_tcp, const struct dns_server *s)
{
    struct sockaddr_storage server;
    struct dns_message question;
    char lines[4096] = "";

    for (int i = 0; i < 10; i++)
        (void)snprintf(lines + strlen(lines), sizeof lines - strlen(lines),
                       "update add _coord." NAME " 1 TXT \"%0100d\"\n", i);
    assert_true(nsupdate(s, lines));
    assert_true(address_parse("127.0.0.1", s->port, &server));
    assert_int_equal(dns_wire_query(&question, "_coord." NAME, DNS_TYPE_TXT, NULL, NULL), STATUS_OK);
    memset(&o, 0, sizeof o);
    dns_exchange_begin(&loop, &server, &question, NULL, WAIT_MS, on_replied, NULL);
    run();
    assert_int_equal(o.err.status, STATUS_OK);
    assert_false(replied.truncated);
    assert_int_equal(replied.record_count, 10);
    assert_int_equal(strlen(replied.records[0].value), 100);
    assert_true(nsupdate(s, "update delete _coord." NAME " TXT"));
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    char text[ADDRESS_TEXT_MAX];

    (void)ctx;
    o.calls++;
    o.err = err != NULL ? *err : ERROR_NONE;
    if (result != NULL && result->address_count > 0)
        (void)snprintf(o.servers[0], sizeof o.servers[0], "%zu %s", result->address_count,
                       address_text(&result->addresses[0], false, text, sizeof text));
    if (result != NULL && result->server_count > 0)
        (void)snprintf(o.servers[0], sizeof o.servers[0], "%zu %.40s", result->server_count, result->servers[0]);
}

TEST_ON_BOTH(names_resolve_through_a_real_server, const struct dns_server *s)
{
    struct resolver *r = resolver_create(&loop, s->text, NULL);

    memset(&o, 0, sizeof o);
    resolve_begin(r, "ns1.example.test", WAIT_MS, on_resolved, NULL);
    run();
    assert_string_equal(o.servers[0], "1 127.0.0.1");
    memset(&o, 0, sizeof o);
    resolve_begin(r, "nope.example.test", WAIT_MS, on_resolved, NULL);
    run();
    assert_int_equal(o.err.status, STATUS_NOT_FOUND);
    close_resolver(r);
}

TEST_ON_BOTH(the_servers_of_a_zone_are_found_for_a_name_inside_it, const struct dns_server *s)
{
    struct resolver *r = resolver_create(&loop, s->text, NULL);

    memset(&o, 0, sizeof o);
    resolve_servers_begin(r, "no.such." NAME, WAIT_MS, on_resolved, NULL);
    run();
    assert_string_equal(o.servers[0], "1 ns1.example.test");
    memset(&o, 0, sizeof o);
    resolve_servers_begin(r, "app.nobodys.top", WAIT_MS, on_resolved, NULL);
    run();
    assert_int_equal(o.err.status, STATUS_NOT_FOUND); /* those of the whole top-level domain are not meant */
    memset(&o, 0, sizeof o);
    resolve_servers_begin(r, "apex.top", WAIT_MS, on_resolved, NULL);
    run();
    assert_int_equal(o.err.status, STATUS_NOT_FOUND); /* nor are those of the zone that a CNAME leads to */
    memset(&o, 0, sizeof o);
    struct resolve *q = resolve_servers_begin(r, NAME, WAIT_MS, on_resolved, NULL);
    resolve_cancel(q);
    run();
    assert_int_equal(o.err.status, STATUS_CANCELED);
    close_resolver(r);
}
