/* action/names against a real Knot and a real BIND that answer for the same zone, as two authorities of it do. */
#include <stdlib.h>

#include "action/action.h"
#include "action/names.h"
#include "base/text.h"
#include "dns_rig.h"

AROUND_ALL_TESTS(dns_rig_open, dns_rig_close);

#define NAME "app.example.test"
#define OLD "192.0.2.1" /* of site-a, where the service is first */
#define NEW "192.0.2.2"

enum { A, B };

static struct state the_state, *applied = &the_state;
static struct names *names;
static unsigned moved_count;
static char moved_how[400];

static struct service *app(void)
{
    return &applied->services[0];
}

static const struct state *state_now(void *ctx)
{
    (void)ctx;
    return applied;
}

static void on_moved(void *ctx, service_id service, const char *how)
{
    (void)ctx;
    assert_int_equal(service, 0);
    moved_count++;
    text_set(moved_how, sizeof moved_how, "%s", how);
}

static void publish(const struct dns_server *s, const char *address, unsigned ttl_s)
{
    char lines[200];

    (void)snprintf(lines, sizeof lines, "update delete " NAME " A\nupdate add " NAME " %u A %s", ttl_s, address);
    assert_true(nsupdate(s, lines));
}

/* The configuration is put again, so the next look is due now; returns when it is over. */
static const struct names_view *look(void)
{
    app()->config_version++;
    names_on_state(names);
    assert_string_equal(names_view(names, 0)->text, "");
    while (names_view(names, 0)->text[0] == '\0')
        (void)uv_run(&loop, UV_RUN_ONCE);
    return names_view(names, 0);
}

static void turn_until_wrong(void)
{
    while (!names_view(names, 0)->wrong)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

static void turn_until_moved(void)
{
    while (moved_count == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

static void move_to(site_id site)
{
    app()->primary = site;
    app()->operation = (struct operation){ .id = 7, .to = site, .state = OPERATION_DONE };
    moved_count = 0;
    names_on_state(names);
}

static int begin(void **state)
{
    static const char addresses[2][ADDRESS_MAX_BYTES] = { OLD, NEW };
    struct names_config config = { .loop = &loop, .resolver = resolver, .state = state_now, .moved = on_moved };
    struct service_config *c = &app()->config;

    (void)state;
    memset(applied, 0, sizeof *applied);
    applied->service_end = 1;
    text_set(applied->sites[A].name, NAME_MAX_BYTES, "site-a");
    text_set(applied->sites[B].name, NAME_MAX_BYTES, "site-b");
    app()->present = true;
    text_set(c->name, NAME_MAX_BYTES, "app");
    c->site_count = 2;
    for (unsigned i = 0; i < 2; i++) {
        c->sites[i].site = (site_id)i;
        text_set(c->sites[i].publish_address, ADDRESS_MAX_BYTES, "%s", addresses[i]);
    }
    c->takeover_count = 2;
    text_set(c->takeover[0].action, NAME_MAX_BYTES, "http");
    text_set(c->takeover[1].action, NAME_MAX_BYTES, "rfc2136");
    text_set(c->takeover[1].with, WITH_MAX_BYTES,
             "{\"name\": \"" NAME ".\", \"ttl\": 5, \"servers\": [\"%s\", \"%s\"]}", knot.text, bind_server.text);
    publish(&knot, OLD, 5);
    publish(&bind_server, OLD, 5);
    names = names_create(&config);
    return 0;
}

static int end(void **state)
{
    bool closed = false;

    (void)dns_rig_thaw(state);
    names_close(names, set_flag, &closed);
    while (!closed)
        (void)uv_run(&loop, UV_RUN_ONCE);
    return 0;
}

AROUND_EACH_TEST(begin, end);

TEST(before_a_disaster_a_wrong_address_and_a_long_ttl_are_told)
{
    const struct names_view *seen = look();

    assert_string_equal(seen->text, NAME " is " OLD " at 2 of 2 authorities, ttl 5");
    assert_false(seen->wrong);
    publish(&bind_server, OLD, 3600);
    seen = look();
    assert_true(seen->wrong && !seen->astray);
    assert_string_equal(seen->text,
                        NAME " is " OLD " at 2 of 2 authorities, ttl 3600, not 5: after a move clients go to the "
                             "old site for so long");
    assert_string_equal(seen->fix, "coordctl takeover app");
    publish(&bind_server, "198.51.100.7", 5);
    seen = look();
    assert_true(seen->wrong && seen->astray);
    assert_non_null(strstr(seen->text, NAME " is 198.51.100.7 ttl 5 at 127.0.0.1:"));
    assert_non_null(strstr(seen->text, ", not " OLD " (site-a)"));
    assert_string_equal(seen->fix, "coordctl takeover app; or correct `address` of site-a in the services file");
    assert_int_equal(moved_count, 0);
}

TEST(after_a_move_the_last_authority_decides_when_clients_follow)
{
    (void)look();
    move_to(B);
    publish(&knot, NEW, 5);
    while (strstr(names_view(names, 0)->text, bind_server.text) == NULL)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_false(names_view(names, 0)->wrong); /* it may still follow */
    assert_int_equal(moved_count, 0);
    publish(&bind_server, NEW, 5);
    turn_until_moved();
    assert_string_equal(moved_how, NAME " is " NEW " at 2 of 2 authorities, ttl 5");
}

TEST(after_a_skipped_step_no_authority_is_given_time_to_follow)
{
    app()->config.takeover[1].points_dns = true;
    move_to(B);
    app()->operation.runs[app()->operation.run_count++] =
        (struct step_run){ .step = STEP_TAKEOVER, .state = RUN_SKIPPED, .takeover = 1 };
    while (names_view(names, 0)->text[0] == '\0')
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_true(names_view(names, 0)->astray);
}

TEST(a_new_operation_such_as_a_check_drill_looks_again)
{
    assert_false(look()->wrong);
    publish(&knot, "198.51.100.7", 5);
    app()->operation = (struct operation){ .id = 8, .kind = OPERATION_RUNBOOK, .state = OPERATION_WORKING };
    names_on_state(names);
    (void)uv_run(&loop, UV_RUN_NOWAIT);             /* begins the look */
    assert_true(uv_backend_timeout(&loop) < 60000); /* or it would only come after the rest of five minutes */
    turn_until_wrong();
}

/* PROMOTE is applied, and names_on_state() comes only in a later turn of the loop. */
TEST(a_look_for_the_old_address_does_not_say_that_clients_have_followed)
{
    names_on_state(names);
    app()->primary = B;
    app()->operation = (struct operation){ .id = 7, .to = B, .state = OPERATION_DONE };
    moved_count = 0;
    while (names_view(names, 0)->text[0] == '\0')
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(moved_count, 0);
}

/* A server has a second, less the time that finding its address took. */
static void assert_waited_a_second_at_most(const char *text, const char *before_ms)
{
    const char *found = strstr(text, before_ms);
    char *unit = NULL;

    assert_non_null(found);
    assert_in_range(strtoul(found + strlen(before_ms), &unit, 10), 1, 1000);
    assert_memory_equal(unit, " ms", 3);
}

TEST(an_authority_that_is_lost_with_its_site_is_not_waited_for)
{
    (void)look();
    dns_server_freeze(&knot);
    move_to(B);
    publish(&bind_server, NEW, 5);
    do { /* on a busy machine the other one may be late for a look, too, and then the node's resolver has counted */
        moved_count = 0;
        turn_until_moved();
    } while (strstr(moved_how, "resolvers") != NULL);
    assert_non_null(strstr(moved_how, NAME " is " NEW " at 1 of 2 authorities, ttl 5; 127.0.0.1:"));
    assert_waited_a_second_at_most(moved_how, "no answer within ");
}

TEST(an_authority_that_stays_silent_is_told)
{
    dns_server_freeze(&knot);
    assert_false(look()->wrong); /* one answer may be lost */
    turn_until_wrong();
    assert_non_null(strstr(names_view(names, 0)->text, "at 1 of 2 authorities, ttl 5; 127.0.0.1:"));
    assert_non_null(strstr(names_view(names, 0)->fix, "or take it off the name servers of the zone"));
    dns_server_thaw(&knot);
    while (names_view(names, 0)->wrong)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

TEST(a_service_whose_authority_is_silent_holds_up_no_other)
{
    applied->services[1] = *app();
    text_set(applied->services[1].config.name, NAME_MAX_BYTES, "other");
    text_set(applied->services[1].config.takeover[1].with, WITH_MAX_BYTES,
             "{\"name\": \"" NAME "\", \"ttl\": 5, \"servers\": [\"%s\"]}", bind_server.text);
    applied->services[1].config_version++;
    applied->service_end = 2;
    dns_server_freeze(&knot);
    app()->config_version++;
    names_on_state(names);
    while (names_view(names, 1)->text[0] == '\0')
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_string_equal(names_view(names, 0)->text, "");
}

/* The delegation is found, and its name server cannot be asked: this node's own resolver, which is `bind_server`, may know it all the same. */
TEST(where_no_authority_answers_the_resolver_of_the_node_counts)
{
    text_set(app()->config.takeover[1].with, WITH_MAX_BYTES, "{\"name\": \"" NAME "\", \"ttl\": 5}");
    assert_string_equal(look()->text, NAME " is " OLD " at 1 of 1 resolvers, ttl 5");
    publish(&bind_server, NEW, 5);
    assert_true(look()->wrong);
    dns_server_freeze(&bind_server);
    assert_waited_a_second_at_most(look()->text, "nobody answers this node for " NAME ": no answer within ");
    turn_until_wrong();
    assert_non_null(strstr(names_view(names, 0)->fix, "let this node ask them: port 53"));
}

static void put_route53(const char *also)
{
    text_set(app()->config.takeover[1].action, NAME_MAX_BYTES, "route53");
    text_set(app()->config.takeover[1].with, WITH_MAX_BYTES, "{\"name\": \"" NAME "\", \"also\": [\"%s\"], \"ttl\": 5}",
             also);
}

/* One change moves all names of a step; somebody may have changed any of them since. */
TEST(each_name_of_a_step_is_looked_at)
{
    put_route53("alias.example.test");
    assert_string_equal(look()->text, NAME " is " OLD " at 1 of 1 resolvers, ttl 5; alias.example.test is " OLD
                                           " at 1 of 1 resolvers, ttl 5");
    put_route53("ns1.example.test");
    assert_true(look()->wrong);
    /* It comes first, since many names would fill the line. */
    assert_ptr_equal(strstr(names_view(names, 0)->text, "ns1.example.test is 127.0.0.1 ttl 5 at 127.0.0.1:"),
                     names_view(names, 0)->text);
}

static void mark(const struct dns_server *s, const char *site)
{
    char lines[300];

    text_set(lines, sizeof lines,
             "update delete _coord." NAME " TXT\nupdate add _coord." NAME " 60 TXT \"another text\"\n"
             "update add _coord." NAME " 60 TXT \"epoch=3 service=app site=%s\"",
             site);
    assert_true(nsupdate(s, lines));
}

TEST(a_name_without_a_known_address_is_judged_by_its_sentinel)
{
    text_set(app()->config.takeover[1].action, NAME_MAX_BYTES, "route53_sets");
    assert_non_null(strstr(look()->text, ": set for no site yet"));
    mark(&knot, "site-a");
    mark(&bind_server, "site-b");
    assert_true(look()->wrong);
    move_to(B);
    assert_non_null(strstr(look()->text, NAME " is not set for site-b at 127.0.0.1:"));
    assert_int_equal(moved_count, 0);
    mark(&knot, "site-b");
    turn_until_moved();
    assert_string_equal(moved_how, NAME " is set for site-b at 2 of 2 authorities");
    text_set(app()->config.takeover[1].action, NAME_MAX_BYTES, "cloudflare");
    text_set(app()->config.takeover[1].with, WITH_MAX_BYTES, "{\"name\": \"" NAME "\", \"proxied\": true}");
    assert_string_equal(look()->text, NAME " is set for site-b at 1 of 1 resolvers");
}

/* The step of the move away was done by hand, which leaves the sentinel alone. */
TEST(a_sentinel_from_an_earlier_stay_at_the_site_does_not_count)
{
    text_set(app()->config.takeover[1].action, NAME_MAX_BYTES, "route53_sets");
    mark(&knot, "site-b");
    mark(&bind_server, "site-b");
    app()->primary = B;
    for (epoch_t epoch = 3; epoch <= 4; epoch++) {
        app()->operation = (struct operation){ .id = epoch, .to = B, .state = OPERATION_DONE, .new_epoch = epoch };
        assert_says(look()->text, epoch == 3 ? "is set for site-b" : "is not set for site-b");
    }
    app()->operation = (struct operation){ .id = 5, .kind = OPERATION_RUNBOOK, .to = B, .state = OPERATION_DONE };
    assert_says(look()->text, "is not set for site-b");
}

TEST(a_node_that_starts_after_the_move_knows_which_sentinels_are_old)
{
    text_set(app()->config.takeover[1].action, NAME_MAX_BYTES, "route53_sets");
    mark(&knot, "site-b");
    mark(&bind_server, "site-b");
    app()->primary = B;
    app()->operation = (struct operation){ .id = 6, .kind = OPERATION_RUNBOOK, .to = B, .state = OPERATION_DONE };
    applied->incidents[0] = (struct operation){ .id = 4, .to = B, .state = OPERATION_DONE, .new_epoch = 4 };
    applied->incidents[1] = (struct operation){ .id = 5, .service = 1, .to = A, .new_epoch = 5 };
    applied->incident_count = 2;
    assert_says(look()->text, "is not set for site-b");
}

TEST(a_service_that_changes_during_a_look_is_looked_at_again)
{
    names_on_state(names);
    for (unsigned turns = 0; turns < 6; turns++) { /* also closes in the middle of one, at the end */
        app()->config_version++;
        names_on_state(names);
        for (unsigned i = 0; i < turns; i++)
            (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    assert_string_equal(look()->text, NAME " is " OLD " at 2 of 2 authorities, ttl 5");
    app()->present = false;
    names_on_state(names);
    assert_string_equal(names_view(names, 0)->text, "");
    app()->present = true;
    names_on_state(names);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
}

TEST(whatever_points_dns_at_a_site_says_which_name_and_for_how_long)
{
    for (unsigned i = 0; actions[i] != NULL; i++)
        if (actions[i]->points_dns) {
            assert_int_equal(record_field(actions[i]->with, "name")->type, FIELD_TEXT);
            assert_int_equal(record_field(actions[i]->with, "ttl")->type, FIELD_INT);
        }
}
