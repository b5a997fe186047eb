/* A database's name changes while its server answers. */
#include "prober_fixture.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "io/address_book.h"
#include "probe/target_parts.h"

AROUND_EACH_TEST(open_world, close_world);

#define MOVED 6 /* probe_of() gives 192.0.2.7 for it */

static struct postgres_view here, there; /* what answers at the old address, and at the new one */
static enum probe_outcome outcome_here;
static struct address_book book;

static void name_leads_to(const char *line)
{
    FILE *hosts = fopen("/etc/hosts", "w");

    assert_non_null(hosts);
    assert_true(fputs(line, hosts) >= 0 && fclose(hosts) == 0);
}

static void begin_with_a_name(void)
{
    static bool mounted;
    char hosts[] = "/tmp/test-prober-XXXXXX";

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip(); /* it needs an /etc/hosts of its own, and so root */
    assert_int_equal(close(mkstemp(hosts)), 0);
    assert_true(!mounted || umount("/etc/hosts") == 0); /* an earlier test's */
    mounted = true;
    assert_int_equal(mount(hosts, "/etc/hosts", NULL, MS_BIND, NULL) | unlink(hosts), 0);
    name_leads_to("192.0.2.1 db.test\n");
    here = (struct postgres_view){ .reached = true, .current_lsn = 5000, .instance = 1 };
    outcome_here = PROBE_OK;
    address_book_open(&book, &w->loop, "/nonexistent/addresses"); /* only its text is looked at */
    resolver_use_book(w->resolver, &book);
    service_add();
    w->state.services[0].config.site_count = 1;
    text_set(site(0)->host, sizeof site(0)->host, "db.test");
    apply_config();
}

/* Answers each look at either address. */
static bool serves(void)
{
    for (unsigned i = 0; i < w->fake_count; i++) {
        bool old = text_equal(w->fakes[i].address, "192.0.2.1");

        answer(&w->fakes[i], old ? outcome_here : PROBE_OK, old ? &here : &there);
    }
    return probe_of(0, LOOK_CANARY) != NULL && opinion_of(0).word == OPINION_UP;
}

static bool has_moved(void)
{
    (void)serves();
    return probe_of(MOVED, LOOK_CANARY) != NULL;
}

static bool warns(void)
{
    return serves() && (prober_restart_flaw(w->prober, 0) != NULL || prober_blind(w->prober, 0, 0) != NULL);
}

static bool is_quiet(void)
{
    return !warns();
}

static void lead_the_name_to_another_server(void)
{
    run_until(serves, "a primary");
    there = (struct postgres_view){ .current_lsn = 5000, .instance = 2 };
    name_leads_to("192.0.2.7 db.test\n");
    run_until(warns, "a warning");
}

TEST(the_probes_and_the_book_follow_a_name_only_to_the_same_server)
{
    begin_with_a_name();
    lead_the_name_to_another_server();
    assert_says(book.text, " 192.0.2.1\n");
    there = here;
    run_until(has_moved, "probes at the new address");
    assert_says(book.text, " 192.0.2.7\n");
    assert_null(prober_restart_flaw(w->prober, 0));
}

TEST(without_a_guard_a_standby_is_not_taken_for_the_same_server)
{
    begin_with_a_name();
    here.instance = 0;
    run_until(serves, "a primary");
    there = (struct postgres_view){ .in_recovery = true };
    name_leads_to("192.0.2.7 db.test\n");
    run_until(warns, "a warning");
}

TEST(a_name_that_has_moved_first_is_followed_when_only_a_proxy_is_left_at_the_old_address)
{
    begin_with_a_name();
    lead_the_name_to_another_server();
    outcome_here = PROBE_FAILED;
    run_until(has_moved, "probes at the new address");
}

static void begin_with_two_addresses(void)
{
    begin_with_a_name();
    name_leads_to("192.0.2.1 db.test\n192.0.2.7 db.test\n");
    run_until(serves, "a primary");
    there = here;
}

/* Returns the trial at the other address, or NULL. */
static struct fake *fail_a_new_connection(enum probe_outcome kept)
{
    for (; probe_of(0, LOOK_READ_FRESH)->open == 0; (void)uv_run(&w->loop, UV_RUN_ONCE))
        answer(probe_of(0, LOOK_READ_PERSISTENT), kept, &here);
    answer(probe_of(0, LOOK_READ_PERSISTENT), kept, &here);
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, NULL);
    return probe_of(MOVED, LOOK_READ_FRESH);
}

TEST(the_other_address_of_a_name_is_taken_before_the_server_is_accused)
{
    begin_with_two_addresses();
    answer(fail_a_new_connection(PROBE_FAILED), PROBE_OK, &there);
    assert_int_equal(opinion_of(0).word, OPINION_UP);
    assert_non_null(probe_of(MOVED, LOOK_CANARY));
}

TEST(one_of_the_other_family_comes_first)
{
    static const char *const addresses[] = { "192.0.2.1", "192.0.2.7", "2001:db8::7" };
    struct resolve_result known = { .address_count = 3 };
    unsigned trials = 0;

    begin_with_a_name();
    run_until(serves, "a primary");
    for (unsigned i = 0; i < 3; i++)
        assert_true(address_parse(addresses[i], 0, &known.addresses[i]));
    resolver_remember(w->resolver, "db.test", site(0)->port, &known);
    assert_null(fail_a_new_connection(PROBE_FAILED));
    for (const struct fake *f = w->fakes; f < w->fakes + w->fake_count; f++)
        trials += f->open > 0 && text_equal(f->address, addresses[2]);
    assert_int_equal(trials, 1);
}

TEST(but_not_if_another_server_answers_there)
{
    begin_with_two_addresses();
    there.instance++;
    answer(fail_a_new_connection(PROBE_FAILED), PROBE_OK, &there);
    assert_null(probe_of(MOVED, LOOK_CANARY));
}

TEST(nor_while_the_kept_connection_answers)
{
    begin_with_two_addresses();
    assert_null(fail_a_new_connection(PROBE_OK));
}

TEST(nor_while_the_name_is_known_to_be_wrong)
{
    begin_with_two_addresses();
    there.instance++;
    name_leads_to("192.0.2.9 db.test\n");
    run_until(warns, "a warning");
    assert_null(fail_a_new_connection(PROBE_FAILED));
}

static void leave_a_stranger_who_says(const char *sqlstate)
{
    begin_with_a_name();
    lead_the_name_to_another_server();
    outcome_here = PROBE_NEUTRAL;
    text_set(here.sqlstate, sizeof here.sqlstate, "%s", sqlstate);
    run_until(has_moved, "probes at the new address");
}

TEST(a_name_that_has_moved_first_is_followed_when_a_stranger_refuses_the_login_at_the_old_address)
{
    leave_a_stranger_who_says("28P01");
}

TEST(a_name_that_has_moved_first_is_followed_when_a_pooler_refuses_the_login_at_the_old_address)
{
    leave_a_stranger_who_says("08P01");
}

TEST(a_name_that_has_moved_first_is_followed_when_the_old_address_shows_another_certificate)
{
    leave_a_stranger_who_says("");
}

TEST(a_name_that_leads_to_another_server_is_told_and_one_bad_look_does_not_follow_it)
{
    begin_with_a_name();
    lead_the_name_to_another_server();
    assert_says(prober_restart_flaw(w->prober, 0), "db.test now leads to 192.0.2.7, but");
    while (probe_of(0, LOOK_READ_FRESH)->open == 0)
        (void)uv_run(&w->loop, UV_RUN_ONCE);
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, NULL);
    (void)usleep(2100000); /* then the next lookup is due */
    for (int turn = 0; turn < 20; turn++)
        (void)uv_run(&w->loop, UV_RUN_ONCE);
    assert_non_null(probe_of(0, LOOK_CANARY));
    name_leads_to("192.0.2.1 db.test\n");
    run_until(is_quiet, "the end of the warning");
    assert_true(serves());
}

static void stay_in_spite_of(const char *sqlstate, bool reached)
{
    begin_with_a_name();
    lead_the_name_to_another_server();
    outcome_here = PROBE_NEUTRAL;
    text_set(here.sqlstate, sizeof here.sqlstate, "%s", sqlstate);
    here.reached = reached;
    for (uint64_t end_ms = uv_now(&w->loop) + 4500; uv_now(&w->loop) < end_ms;) { /* two lookups */
        (void)uv_run(&w->loop, UV_RUN_ONCE);
        assert_true(serves());
    }
    assert_says(book.text, " 192.0.2.1\n");
}

TEST(a_server_that_is_full_is_not_left_for_a_wrong_name)
{
    stay_in_spite_of("53300", true);
}

TEST(a_server_is_not_left_for_a_wrong_name_when_this_host_has_no_socket)
{
    stay_in_spite_of("", false);
}

TEST(a_name_that_is_deleted_is_told_but_not_at_the_first_failed_lookup)
{
    uint64_t deleted_ms;

    begin_with_a_name();
    run_until(serves, "a primary");
    deleted_ms = uv_now(&w->loop);
    name_leads_to("");
    run_until(warns, "a warning");
    assert_true(uv_now(&w->loop) - deleted_ms > 3000); /* lookups are 2 s apart, and load only makes them later */
    name_leads_to("192.0.2.1 db.test\n");
    run_until(is_quiet, "the end of the warning");
}

static struct resolve_result resolved;

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    (void)ctx;
    assert_null(err);
    resolved = *result;
}

TEST(the_addresses_of_a_name_alternate_between_the_families)
{
    begin_with_a_name();
    name_leads_to("2001:db8::1 many.test\n2001:db8::2 many.test\n2001:db8::3 many.test\n192.0.2.8 many.test\n192.0.2.9 "
                  "many.test\n");
    (void)resolve_begin(w->resolver, "many.test", 20000, on_resolved, NULL);
    while (resolved.address_count == 0)
        (void)uv_run(&w->loop, UV_RUN_ONCE);
    assert_int_equal(resolved.address_count, 5);
    for (unsigned i = 0; i < 3; i++)
        assert_int_not_equal(resolved.addresses[i].ss_family, resolved.addresses[i + 1].ss_family);
}

static struct target *target_of_the_site(void)
{
    return (struct target *)((uintptr_t)prober_sight(w->prober, 0, 0) - offsetof(struct target, sight));
}

static struct target *looking_up;

static bool lookup_has_ended(void)
{
    return looking_up->resolving == NULL;
}

/* The prober hears of a new state one turn of the loop after it was applied. */
TEST(a_lookup_that_ends_just_after_its_service_was_removed_begins_no_trial)
{
    unsigned probes;

    begin_with_a_name();
    run_until(serves, "a primary");
    looking_up = target_of_the_site();
    run_until(lookup_has_ended, "the end of the first lookup");
    name_leads_to("192.0.2.7 db.test\n");
    looking_up->name_due = true;
    looking_up->located_us = 0;
    target_locate(looking_up);
    assert_false(lookup_has_ended());
    probes = w->fake_count;
    memset(&w->state.services[0], 0, sizeof w->state.services[0]);
    run_until(lookup_has_ended, "the answer");
    assert_int_equal(w->fake_count, probes);
}
