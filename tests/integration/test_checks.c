/* action/checks with a chat that answers: which services' receivers are checked, and what stays of a failed check. */
#include "action/checks.h"
#include "base/text.h"
#include "core/state.h"
#include "http_rig.h"
#include "io/clock.h"

#include <stdlib.h>

static struct state applied;
static struct script_server chat;
static struct checks *checks;
static char lacks[1000];
static unsigned good_count, failed_count;
static int64_t skipped_us;

bool __wrap_exec_change_spreads(const struct exec *exec, service_id service);
void __wrap_exec_check(struct exec *exec, struct attempt *a);
int64_t __wrap_clock_now_us(void);
int64_t __real_clock_now_us(void);
bool __wrap_action_ready(const struct site_config *here, const struct takeover_step *step,
                         const struct allowed *allowed, struct allowed_lack *lack);

bool __wrap_action_ready(const struct site_config *here, const struct takeover_step *step,
                         const struct allowed *allowed, struct allowed_lack *lack)
{
    (void)here, (void)step, (void)allowed, (void)lack;
    return true;
}

int64_t __wrap_clock_now_us(void)
{
    return __real_clock_now_us() + skipped_us;
}

/* A step's check fails, and says where it believes to be. That of "good" passes, and that of "role" passes until the service has settled. */
void __wrap_exec_check(struct exec *exec, struct attempt *a)
{
    (void)exec;
    good_count += text_equal(a->name, "good");
    if (text_equal(a->name, "good") || (text_equal(a->name, "role") && !a->settled))
        step_end_ok(a, "not asked");
    else
        step_end_failed(a, "at %s, away from %s", a->site_name, a->primary_name);
    failed_count += !a->result.ok;
}

bool __wrap_exec_change_spreads(const struct exec *exec, service_id service)
{
    (void)exec, (void)service;
    return false;
}

static const struct state *state_now(void *ctx)
{
    (void)ctx;
    return &applied;
}

static site_id own(void *ctx)
{
    (void)ctx;
    return 0;
}

static void on_lack(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    (void)ctx;
    text_add(lacks, sizeof lacks, "%s: %s\n", service->name, lack->what);
}

static struct service *add_service(const char *name, enum receiver_kind kind)
{
    struct service *svc = &applied.services[applied.service_end++];

    *svc = (struct service){ .present = true, .config_version = 1, .config.notify_count = 1 };
    text_set(svc->config.name, NAME_MAX_BYTES, "%s", name);
    svc->config.notify[0].receiver = (struct receiver){ .to = "chat", .kind = kind };
    return svc;
}

static void await_lack(const char *text)
{
    do {
        lacks[0] = '\0';
        (void)uv_run(&loop, UV_RUN_ONCE);
        checks_lack(checks, false, on_lack, NULL);
    } while (strstr(lacks, text) == NULL);
}

static int set_up(void **state)
{
    static struct allowed allowed = { .secret_count = 1, .secrets = { { .name = "chat", .from = "env:CHAT" } } };
    const struct checks_config config = { &loop, NULL, client, &allowed, own, state_now, NULL };
    char url[40];

    (void)state;
    applied.service_end = 0;
    script_server_start(&chat, &loop, "HTTP/1.1 204 No Content\r\n\r\n");
    text_set(url, sizeof url, "http://127.0.0.1:%u/", (unsigned)chat.port);
    checks = checks_create(&config);
    return setenv("CHAT", url, 1);
}

static int tear_down(void **state)
{
    bool closed = false;

    (void)state;
    checks_close(checks, set_flag, &closed);
    while (!closed)
        (void)uv_run(&loop, UV_RUN_ONCE);
    script_server_stop(&chat);
    return 0;
}

AROUND_EACH_TEST(set_up, tear_down);

TEST(a_receiver_that_a_second_service_uses_in_another_way_is_checked_for_it_too)
{
    (void)add_service("first", RECEIVER_PLAIN);
    (void)add_service("alike", RECEIVER_PLAIN);
    (void)add_service("mistaken", RECEIVER_PAGERDUTY);
    await_lack("mistaken: check of receiver chat: the file of chat must hold a URL, a blank and the key");
    assert_int_equal(chat.connection_count, 0); /* the round began with "alike", and "first" comes last */
}

TEST(so_is_one_that_it_uses_with_another_sender)
{
    struct receiver *second;

    (void)add_service("first", RECEIVER_PAGERDUTY);
    second = &add_service("second", RECEIVER_PAGERDUTY)->config.notify[0].receiver;
    text_set(second->from, sizeof second->from, "other@example.test");
    await_lack("second: check of receiver chat");
}

/* Route 53 judges a record by whether it names the primary's site. */
TEST(the_check_of_a_step_knows_its_own_site_and_that_of_the_primary)
{
    struct service *svc = add_service("app", RECEIVER_PLAIN);

    text_set(applied.sites[0].name, NAME_MAX_BYTES, "site-a");
    text_set(applied.sites[1].name, NAME_MAX_BYTES, "site-b");
    svc->primary = 1;
    svc->config.site_count = svc->config.takeover_count = 1;
    svc->config.takeover[0] = (struct takeover_step){ .name = "verify", .action = "http" };
    await_lack("app: check of step verify: at site-a, away from site-b");
}

TEST(a_check_that_was_made_during_a_move_is_repeated_after_it)
{
    struct service *svc = add_service("app", RECEIVER_PLAIN);

    svc->config.site_count = 1;
    svc->config.takeover_count = 2;
    svc->config.takeover[0] = (struct takeover_step){ .name = "role", .action = "http" };
    svc->config.takeover[1] = (struct takeover_step){ .name = "role", .action = "cloudflare" };
    svc->lease.state = LEASE_LIVE;
    svc->operation = (struct operation){ .id = 1, .kind = OPERATION_SWITCHOVER, .state = OPERATION_PROMOTED };
    while (chat.connection_count == 0) /* the receiver comes after the step */
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_true(checks_dns_passed(checks, 0));
    svc->config_version++;
    assert_false(checks_dns_passed(checks, 0));
    svc->config_version--;
    svc->operation.state = OPERATION_DONE;
    await_lack("\napp: check of step role"); /* the second of the two */
    assert_false(checks_dns_passed(checks, 0));
}

TEST(a_failing_check_hides_no_later_one_and_what_stops_a_takeover_comes_first)
{
    struct service *svc = add_service("app", RECEIVER_PAGERDUTY);

    svc->config.site_count = 1;
    svc->config.takeover_count = 2;
    svc->config.takeover[0] =
        (struct takeover_step){ .name = "warm", .action = "http", .on_failure = ON_FAILURE_CONTINUE };
    svc->config.takeover[1] = (struct takeover_step){ .name = "dns", .action = "cloudflare" };
    await_lack("app: check of receiver chat");
    assert_ptr_equal(strstr(lacks, "app: check of step dns"), lacks);
    assert_says(lacks, "app: check of step warm");
    assert_false(checks_dns_passed(checks, 0));
    svc->config.takeover_count = 1;
    svc->config_version++;
    while (!checks_dns_passed(checks, 0))
        await_lack("app: check of step warm");
    assert_null(strstr(lacks, "step dns"));
}

TEST(a_check_that_has_passed_is_repeated_when_somebody_asks)
{
    struct service *svc = add_service("app", RECEIVER_PLAIN);

    svc->config.site_count = 1;
    svc->config.takeover_count = 1;
    svc->config.takeover[0] = (struct takeover_step){ .name = "good", .action = "cloudflare" };
    good_count = 0;
    for (unsigned round = 1; round <= 2; round++) {
        int64_t asked_us = clock_now_us();

        while (!checks_repeat(checks, 0, asked_us))
            (void)uv_run(&loop, UV_RUN_ONCE);
        assert_int_equal(good_count, round);
    }
}

TEST(only_the_checks_that_failed_are_repeated_before_the_next_whole_round)
{
    struct service *svc = add_service("app", RECEIVER_PAGERDUTY);

    svc->config.site_count = 1;
    svc->config.takeover_count = 2;
    svc->config.takeover[0] = (struct takeover_step){ .name = "good", .action = "cloudflare" };
    svc->config.takeover[1] = (struct takeover_step){ .name = "warm", .action = "http" };
    good_count = 0;
    await_lack("app: check of receiver chat");
    assert_true(checks_dns_passed(checks, 0));
    for (unsigned round = 1; round <= 2; round++) {
        skipped_us += round == 1 ? 30000000 : 570000000;
        for (unsigned before = failed_count; failed_count == before;)
            (void)uv_run(&loop, UV_RUN_ONCE);
        assert_int_equal(good_count, round);
    }
}

TEST(a_failed_check_is_repeated_when_the_server_here_streams_again)
{
    struct service *svc = add_service("app", RECEIVER_PAGERDUTY);

    svc->config.site_count = svc->config.takeover_count = 1;
    svc->config.takeover[0] = (struct takeover_step){ .name = "warm", .action = "http" };
    await_lack("app: check of receiver chat");
    applied.members[0] = (struct member){ .id = 1, .heard = true };
    svc->views[0].executor = 1;
    svc->views[0].opinions[0].streaming = true;
    const unsigned before = failed_count;
    for (unsigned turn = 0; turn < 10 && failed_count == before; turn++) /* a turn a second, so fewer than its 30 s */
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(failed_count, before + 1);
}

TEST(an_outage_does_not_clear_what_is_wrong_with_a_receiver)
{
    struct service *svc = add_service("mistaken", RECEIVER_PAGERDUTY);

    await_lack("mistaken: ");
    svc->outage.lasts = true;
    svc->lease.epoch++; /* makes a check due */
    (void)add_service("marker", RECEIVER_STATUSPAGE);
    await_lack("marker: ");
    applied.services[applied.service_end - 1].present = false;
    (void)add_service("next round", RECEIVER_STATUSPAGE);
    await_lack("next round: ");
    assert_says(lacks, "mistaken: check of receiver chat");
}
