/* rfc2136 and dns_exchange against real Knot and real BIND; dig and nsupdate are the oracles. Each test runs
 * once for each server. */
#include <unistd.h>

#include "base/text.h"
#include "dns/rfc2136.h"
#include "dns_rig.h"
#include "script_server.h"

AROUND_ALL_TESTS(dns_rig_open, dns_rig_close);
AROUND_EACH_TEST(NULL, dns_rig_thaw);

#define WAIT_MS 20000
#define NAME "app.example.test"
#define SENTINEL "_coord.app.example.test"

static struct {
    int calls;
    bool closing;
    struct error err;
    char server[80];
} o;

static void on_published(void *ctx, const char *server, const struct error *err)
{
    (void)ctx;
    o.calls++;
    assert_true((server == NULL) == (err != NULL));
    o.err = err != NULL ? *err : ERROR_NONE;
    text_set(o.server, sizeof o.server, "%s", server != NULL ? server : "");
}

static void run(void)
{
    assert_int_equal(o.calls, 0); /* nothing answers before begin returns */
    while (o.calls == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(o.calls, 1);
}

static struct rfc2136_request request_for(const struct dns_server *s, const char *site, const char *address,
                                          epoch_t epoch)
{
    static const struct tsig_key key = { .algorithm = "hmac-sha256", .name = DNS_KEY_NAME, .secret = DNS_KEY_SECRET };

    return (struct rfc2136_request){ .servers = { s->text },
                                     .server_count = 1,
                                     .key = &key,
                                     .zone = "example.test",
                                     .name = NAME,
                                     .address = address,
                                     .ttl_s = 1,
                                     .epoch = epoch,
                                     .service = "app",
                                     .site = site,
                                     .attempt_ms =
                                         1500, /* Knot 3.2 now and then processes an update up to a second late */
                                     .deadline_ms = WAIT_MS };
}

static struct rfc2136 *begin(const struct rfc2136_request *request)
{
    memset(&o, 0, sizeof o);
    return rfc2136_begin(&loop, resolver, request, on_published, NULL);
}

static void publish_request(const struct rfc2136_request *request)
{
    (void)begin(request);
    run();
}

static void publish(const struct dns_server *s, const char *site, const char *address, epoch_t epoch)
{
    struct rfc2136_request request = request_for(s, site, address, epoch);

    publish_request(&request);
}

static void publish_with_key(const struct dns_server *s, const char *name, const char *secret)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);
    struct tsig_key key = { .algorithm = "hmac-sha256" };

    strcpy(key.name, name);
    strcpy(key.secret, secret);
    request.key = &key;
    publish_request(&request);
}

static void assert_dig(const struct dns_server *s, const char *name, const char *type, const char *expected)
{
    char text[512];

    dig(s, name, type, text, sizeof text);
    assert_string_equal(text, expected);
}

static void assert_text(const char *part)
{
    assert_says(o.err.text, part);
    assert_null(strstr(o.err.text, DNS_KEY_SECRET));
}

static void clear(const struct dns_server *s)
{
    assert_true(nsupdate(s, "update delete " NAME " A\nupdate delete " NAME " AAAA\nupdate delete " SENTINEL " TXT"));
}

/* ---- publishing ---- */

TEST_ON_BOTH(a_first_publish_sets_address_and_sentinel, const struct dns_server *s)
{
    clear(s);
    publish(s, "site-a", "198.51.100.7", 7);
    assert_string_equal(o.err.text, "");
    assert_string_equal(o.server, s->text);
    assert_dig(s, NAME, "A", "198.51.100.7");
    assert_dig(s, SENTINEL, "TXT", "\"epoch=7 service=app site=site-a\"");
}

TEST_ON_BOTH(the_same_epoch_again_changes_nothing, const struct dns_server *s)
{
    char before[256], after[256];

    clear(s);
    publish(s, "site-a", "198.51.100.7", 7);
    dig(s, "example.test", "SOA", before, sizeof before);
    publish(s, "site-a", "198.51.100.7", 7);
    assert_int_equal(o.err.status, STATUS_OK);
    dig(s, "example.test", "SOA", after, sizeof after);
    assert_string_equal(after, before); /* the serial did not move */
}

TEST_ON_BOTH(a_newer_epoch_moves_the_name, const struct dns_server *s)
{
    clear(s);
    publish(s, "site-a", "198.51.100.7", 7);
    publish(s, "site-b", "203.0.113.9", 8);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_dig(s, NAME, "A", "203.0.113.9");
    assert_dig(s, SENTINEL, "TXT", "\"epoch=8 service=app site=site-b\"");
}

TEST_ON_BOTH(an_older_epoch_is_refused_and_changes_nothing, const struct dns_server *s)
{
    clear(s);
    publish(s, "site-b", "203.0.113.9", 8);
    publish(s, "site-a", "198.51.100.7", 7);
    assert_int_equal(o.err.status, STATUS_REFUSED);
    assert_text("epoch 8 of site-b is published; epoch 7 is over");
    assert_dig(s, NAME, "A", "203.0.113.9");
    publish(s, "site-c", "192.0.2.9", 8); /* the same epoch for two sites cannot be */
    assert_int_equal(o.err.status, STATUS_REFUSED);
    assert_dig(s, NAME, "A", "203.0.113.9");
}

TEST_ON_BOTH(an_address_changed_by_hand_is_set_right_again, const struct dns_server *s)
{
    clear(s);
    publish(s, "site-a", "198.51.100.7", 7);
    assert_true(nsupdate(s, "update add " NAME " 60 A 192.0.2.66"));
    publish(s, "site-a", "198.51.100.7", 7);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_dig(s, NAME, "A", "198.51.100.7");
}

TEST_ON_BOTH(a_v6_address_becomes_aaaa, const struct dns_server *s)
{
    clear(s);
    publish(s, "site-a", "2001:DB8:0::7", 7);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_dig(s, NAME, "AAAA", "2001:db8::7");
    clear(s);
}

TEST_ON_BOTH(foreign_sentinels_are_refused, const struct dns_server *s)
{
    const struct {
        const char *lines, *text;
    } cases[] = {
        { "update add " SENTINEL " 1 TXT \"epoch=1 service=billing site=site-a\"",
          "belongs to service billing; if that is gone" },
        { "update add " SENTINEL " 1 TXT \"v=spf1 -all\"", "holds 'v=spf1 -all', which is not ours" },
        { "update add " SENTINEL " 1 TXT \"epoch=1 service=app site=site-a\"\nupdate add " SENTINEL " 1 TXT \"x\"",
          "more than our one record" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        clear(s);
        assert_true(nsupdate(s, cases[i].lines));
        publish(s, "site-a", "198.51.100.7", 7);
        assert_int_equal(o.err.status, STATUS_REFUSED);
        assert_text(cases[i].text);
        assert_dig(s, NAME, "A", "");
    }
    clear(s);
}

/* A wildcard below the name, for the tenants' names, answers for the sentinel until there is one. */
TEST_ON_BOTH(a_wildcard_is_no_foreign_sentinel, const struct dns_server *s)
{
    const char *const names[] = { "txt.example.test", "cname.example.test" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7), check, removal;
        char by_hand[80];

        request.name = names[i];
        check = removal = request;
        check.sentinel_only = removal.remove = true;
        text_set(by_hand, sizeof by_hand, "update add %s 1 A 192.0.2.9", names[i]);
        assert_true(nsupdate(s, by_hand));
        publish_request(&check);
        assert_string_equal(o.err.text, "");
        check.read_only = true;
        publish_request(&check);
        assert_string_equal(o.err.text, "");
        publish_request(&removal);
        assert_string_equal(o.err.text, "");
        assert_dig(s, names[i], "A", "192.0.2.9"); /* without a sentinel it is not ours to remove */
        publish_request(&request);
        assert_string_equal(o.err.text, "");
        assert_dig(s, names[i], "A", "198.51.100.7");
        publish_request(&removal);
        assert_string_equal(o.err.text, "");
        assert_dig(s, names[i], "A", "");
    }
}

TEST_ON_BOTH(of_two_writers_at_once_the_newer_epoch_stays, const struct dns_server *s)
{
    struct rfc2136_request first = request_for(s, "site-a", "198.51.100.7", 7),
                           second = request_for(s, "site-b", "203.0.113.9", 8);

    for (int i = 0; i < 5; i++) {
        clear(s);
        (void)begin(&first); /* both read "no sentinel", and both update on that */
        (void)begin(&second);
        while (o.calls < 2)
            (void)uv_run(&loop, UV_RUN_ONCE);
        assert_dig(s, NAME, "A", "203.0.113.9");
        assert_dig(s, SENTINEL, "TXT", "\"epoch=8 service=app site=site-b\"");
    }
}

TEST_ON_BOTH(a_cname_at_the_name_is_no_success, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);

    request.name = "alias.example.test"; /* RFC 2136 3.4.2.2: the server ignores the A beside a CNAME, with NOERROR */
    publish_request(&request);
    assert_text("is there a CNAME at the name");
    assert_true(nsupdate(s, "update delete _coord.alias.example.test TXT"));
}

TEST_ON_BOTH(a_check_finds_a_name_whose_update_would_stay_hidden, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);

    clear(s);
    request.read_only = true;
    publish_request(&request);
    assert_string_equal(o.err.text, "");
    assert_true(nsupdate(s, "update add " SENTINEL " 1 TXT theirs"));
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_REFUSED);
    assert_dig(s, SENTINEL, "TXT", "\"theirs\"");
    request.zone = "test";
    publish_request(&request);
    assert_text("app.example.test is in zone example.test.");
    request.zone = "example.test";
    request.name = "alias.example.test";
    publish_request(&request);
    assert_text("is an alias");
    request.name = NAME;
    request.servers[request.server_count++] = s->text;
    request.servers[0] = "127.0.0.1:1"; /* the primary */
    publish_request(&request);
    assert_text("could not be read");
}

/* ---- keys and rights ---- */

/* BIND and older Knots say BADKEY; Knot 3.4 answers an unknown key as it answers one without right: NOTAUTH, and no signature. */
static void assert_unknown_key(const char *key)
{
    char unsigned_answer[160], refused[80];

    text_set(refused, sizeof refused, "does not accept key '%s' (BADKEY)", key);
    text_set(unsigned_answer, sizeof unsigned_answer,
             "without a signature: does it serve zone example.test, know key '%s'", key);
    if (strstr(o.err.text, "BADKEY") == NULL)
        assert_text(unsigned_answer);
    else
        assert_text(refused);
}

TEST_ON_BOTH(a_wrong_secret_an_unknown_key_and_a_key_without_right_are_refused_with_the_reason,
             const struct dns_server *s)
{
    clear(s);
    publish_with_key(s, DNS_KEY_NAME, DNS_OTHER_KEY_SECRET);
    assert_int_equal(o.err.status, STATUS_FAILED);
    assert_text("another secret for key 'coord-key' (BADSIG)");
    publish_with_key(s, "no-key", DNS_KEY_SECRET);
    assert_int_equal(o.err.status, STATUS_FAILED);
    assert_unknown_key("no-key");
    publish_with_key(s, DNS_OTHER_KEY_NAME, DNS_OTHER_KEY_SECRET);
    assert_true(o.err.status == STATUS_FAILED || o.err.status == STATUS_UNKNOWN);
    assert_text("key 'other-key'");
    assert_text("_coord.app.example.test");
    assert_dig(s, NAME, "A", "");
    assert_dig(s, SENTINEL, "TXT", "");
}

TEST_ON_BOTH(a_check_proves_the_right_to_write_and_creates_no_sentinel, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);

    clear(s);
    request.sentinel_only = true;
    publish_request(&request);
    assert_string_equal(o.err.text, "");
    assert_dig(s, SENTINEL, "TXT", "");
    request.name = "forbidden.example.test";
    publish_request(&request);
    assert_text("_coord.forbidden.example.test");
    request.name = "many.example.test"; /* only its sentinel may be changed */
    publish_request(&request);
    assert_text("many.example.test");
}

TEST_ON_BOTH(a_name_that_the_key_may_not_change_fails, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);

    request.name = "forbidden.example.test.";
    publish_request(&request);
    assert_true(o.err.status == STATUS_FAILED || o.err.status == STATUS_UNKNOWN);
    assert_text("forbidden.example.test");
    assert_dig(s, "forbidden.example.test", "A", "");
    request = request_for(s, "site-a", "198.51.100.7", 7);
    request.zone = "other.test";
    request.name = "app.other.test";
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_FAILED);
    assert_text("other.test");
}

/* ---- servers that do not answer ---- */

TEST_ON_BOTH(a_dead_server_is_passed_over, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);
    char dead[32];

    (void)snprintf(dead, sizeof dead, "127.0.0.1:%u", free_port());
    request.servers[0] = dead;
    request.servers[request.server_count++] = s->text;
    clear(s);
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_string_equal(o.server, s->text);
    assert_dig(s, NAME, "A", "198.51.100.7");
    request.server_count = 1;
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_UNREACHABLE);
    assert_text(dead);
}

/* A name with an address that is dead, as on a host with IPv6 and no route. The resolver may give either one first. */
TEST_ON_BOTH(each_address_of_a_server_is_tried, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);
    char server[64];

    (void)snprintf(server, sizeof server, "several.example.test%s", strrchr(s->text, ':'));
    request.servers[0] = server;
    clear(s);
    for (unsigned i = 0; i < 5; i++, request.epoch++) {
        publish_request(&request);
        assert_string_equal(o.err.text, "");
    }
    assert_dig(s, SENTINEL, "TXT", "\"epoch=11 service=app site=site-a\"");
    if (s == &bind_server) /* it is the resolver, too */
        return;
    dns_server_freeze(s);
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT); /* the news of the address that may work, not of a dead one */
    dns_server_thaw(s);
}

TEST_ON_BOTH(a_later_server_does_not_hide_why_the_first_one_failed, const struct dns_server *s)
{
    static const struct tsig_key wrong = { .algorithm = "hmac-sha256",
                                           .name = DNS_KEY_NAME,
                                           .secret = DNS_OTHER_KEY_SECRET };
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);
    char dead[32];

    text_set(dead, sizeof dead, "127.0.0.1:%u", free_port());
    request.servers[request.server_count++] = dead;
    request.key = &wrong;
    publish_request(&request);
    assert_text("(BADSIG)");
    assert_text(dead);
}

TEST_ON_BOTH(a_frozen_server_is_passed_over_and_alone_times_out, const struct dns_server *s)
{
    const struct dns_server *frozen = s == &knot ? &bind_server : &knot;
    struct rfc2136_request request = request_for(frozen, "site-a", "198.51.100.7", 7);

    request.servers[request.server_count++] = s->text;
    request.attempt_ms = 400;
    clear(s);
    dns_server_freeze(frozen);
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_OK);
    assert_string_equal(o.server, s->text);
    publish(frozen, "site-a", "198.51.100.7", 7);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT);
    assert_text(frozen->text);
    request = request_for(frozen, "site-a", "198.51.100.7", 7);
    request.deadline_ms = 100; /* shorter than an attempt */
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_TIMED_OUT);
    assert_text("not confirmed within 100 ms");
    dns_server_thaw(frozen);
}

static void on_thaw(uv_timer_t *timer)
{
    dns_server_thaw(timer->data);
}

/* Stops the server at many points of a publish and lets it go on later: at the end name and sentinel agree, whatever was lost. */
TEST_ON_BOTH(a_server_that_freezes_in_between_leaves_a_consistent_name, struct dns_server *s)
{
    static uv_timer_t thaw;
    epoch_t epoch = 10;

    clear(s);
    assert_int_equal(uv_timer_init(&loop, &thaw), 0);
    thaw.data = s;
    for (int turns = 2; turns < 8; turns++, epoch++) {
        struct rfc2136_request request = epoch % 2 == 0 ? request_for(s, "site-a", "198.51.100.7", epoch)
                                                        : request_for(s, "site-b", "203.0.113.9", epoch);

        (void)begin(&request);
        for (int i = 0; i < turns && o.calls == 0; i++)
            (void)uv_run(&loop, UV_RUN_ONCE);
        dns_server_freeze(s);
        assert_int_equal(uv_timer_start(&thaw, on_thaw, 1600, 0), 0);
        while (o.calls == 0 || uv_is_active((uv_handle_t *)&thaw))
            (void)uv_run(&loop, UV_RUN_ONCE);
        assert_string_equal(o.err.text, "");
        assert_dig(s, NAME, "A", request.address);
    }
    uv_close((uv_handle_t *)&thaw, NULL);
    (void)uv_run(&loop, UV_RUN_NOWAIT); /* the handle is static: let go of it before the next run */
}

static void note_closing(uv_handle_t *handle, void *publish)
{
    o.closing = o.closing || (handle->data == publish && uv_is_closing(handle));
}

TEST_ON_BOTH(wrong_requests_and_cancels_answer_later, const struct dns_server *s)
{
    struct rfc2136_request request;

    clear(s);
    request = request_for(s, "site-a", "198.51.100.7", 7);
    request.name = "app.example.org";
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_INVALID);
    request = request_for(s, "site-a", "site-a.example.test", 7);
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_INVALID);
    request = request_for(s, "site a", "198.51.100.7", 7);
    publish_request(&request);
    assert_int_equal(o.err.status, STATUS_INVALID);
    request = request_for(s, "site-a", "198.51.100.7", 7);
    for (int turns = 0; turns < 8; turns++) {
        struct rfc2136 *r = begin(&request);

        for (int i = 0; i < turns && o.calls == 0; i++)
            (void)uv_run(&loop, UV_RUN_NOWAIT);
        if (o.calls != 0)
            break;
        uv_walk(&loop, note_closing, r);
        rfc2136_cancel(r);
        rfc2136_cancel(r);
        run();
        assert_int_equal(o.err.status, o.closing ? STATUS_OK : STATUS_CANCELED); /* a fast server may be first */
    }
}

/* The cancel comes when the publish has ended, and its timer is closing, but `done` has not fired yet. */
static void cancel_late(const struct rfc2136_request *request)
{
    struct rfc2136 *r = begin(request);

    for (uv_walk(&loop, note_closing, r); !o.closing; uv_walk(&loop, note_closing, r)) {
        (void)uv_run(&loop, UV_RUN_ONCE);
        assert_int_equal(o.calls, 0);
    }
    rfc2136_cancel(r);
    run();
}

TEST_ON_BOTH(a_late_cancel_leaves_the_result_as_it_is, const struct dns_server *s)
{
    struct rfc2136_request request = request_for(s, "site-a", "198.51.100.7", 7);

    clear(s);
    cancel_late(&request);
    assert_int_equal(o.err.status, STATUS_OK);
    request.epoch = 6;
    cancel_late(&request);
    assert_int_equal(o.err.status, STATUS_REFUSED);
    request.name = "app.example.org";
    cancel_late(&request);
    assert_int_equal(o.err.status, STATUS_INVALID);
}
