/* What keeps a node's probes cheap, however many services it has: few new connections, few requests over TLS, and logins in turn. */
#include <sys/socket.h>
#include <unistd.h>

#include "io/clock.h"
#include "prober_fixture.h"

#define SECOND_US INT64_C(1000000)

static const struct probe_result put_off = { .outcome = PROBE_NEUTRAL, .put_off = true, .view.reached = true };

AROUND_EACH_TEST(open_world, close_world);

/* One turn of the primary's target. Every look is answered well, except that of `hangs`. */
static void turn(enum look hangs)
{
    const struct fake *kept = probe_of(0, LOOK_READ_PERSISTENT);

    for (unsigned begun = kept->begun; kept->begun == begun; uv_sleep(1))
        (void)uv_run(&w->loop, UV_RUN_NOWAIT); /* UV_RUN_ONCE may run a timer twice */
    for (unsigned site = 0; site < 2; site++)
        for (enum look look = 0; look < LOOK_COUNT; look++)
            if (look != hangs)
                answer(probe_of(site, look), PROBE_OK, NULL);
}

/* How many looks of this kind begin in so many turns. */
static unsigned looks_in(unsigned turns, enum look look)
{
    unsigned begun = probe_of(0, look)->begun;

    while (turns-- > 0)
        turn(LOOK_COUNT);
    return probe_of(0, look)->begun - begun;
}

/* The primary is up. The node takes itself for one with all services, so no routine look is due while the test runs. */
static void begin_with_many_services(void)
{
    begin();
    (void)looks_in(5, LOOK_READ_FRESH);
    w->state.service_end = SERVICES_MAX;
}

TEST(a_server_that_answers_gets_a_new_connection_at_every_tenth_turn)
{
    int64_t begun_us;
    unsigned count;

    begin();
    (void)looks_in(5, LOOK_READ_FRESH);
    begun_us = clock_now_us();
    count = looks_in(40, LOOK_READ_FRESH);
    assert_in_range(count, 3, (clock_now_us() - begun_us) / (9 * INTERVAL_MS * 1000) + 1);
}

TEST(with_many_services_only_a_sign_of_trouble_brings_a_new_connection_at_once)
{
    const struct fake *fresh;
    unsigned begun;

    begin_with_many_services();
    fresh = probe_of(0, LOOK_READ_FRESH);
    assert_int_equal(looks_in(30, LOOK_READ_FRESH), 0);
    turn(LOOK_READ_PERSISTENT);
    begun = fresh->begun;
    answer(probe_of(0, LOOK_READ_PERSISTENT), PROBE_FAILED, NULL);
    assert_int_equal(fresh->begun, begun + 1);
    turn(LOOK_READ_PERSISTENT);
    assert_int_equal(looks_in(1, LOOK_READ_FRESH), 1);
    turn(LOOK_CANARY);
    assert_int_equal(looks_in(1, LOOK_READ_FRESH), 1);
    assert_int_equal(looks_in(5, LOOK_READ_FRESH), 0);
    turn(LOOK_CANARY);
    answer(probe_of(0, LOOK_CANARY), PROBE_FAILED, NULL);
    assert_int_equal(looks_in(1, LOOK_READ_FRESH), 1);
}

/* The kept connection is opened anew within a look, so a server can be exchanged without one failure. */
TEST(another_database_on_the_kept_connection_is_looked_at_anew_until_it_is_gone)
{
    const struct postgres_view foreign = { .system_identifier = 2 };

    begin_with_many_services();
    w->state.services[0].mark.system = 1;
    turn(LOOK_READ_PERSISTENT);
    answer(probe_of(0, LOOK_READ_PERSISTENT), PROBE_OK, &foreign);
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_OK, &foreign);
    assert_non_null(prober_blind(w->prober, 0, 0));
    assert_int_equal(looks_in(5, LOOK_READ_FRESH), 1);
    assert_null(prober_blind(w->prober, 0, 0));
}

TEST(a_look_that_was_put_off_stays_due_and_is_no_trouble)
{
    begin_with_many_services();
    turn(LOOK_CANARY);
    turn(LOOK_READ_FRESH);
    answer_with(probe_of(0, LOOK_READ_FRESH), &put_off);
    assert_int_equal(opinion_of(0).word, OPINION_UP);
    assert_null(prober_blind(w->prober, 0, 0));
    assert_int_equal(w->lines_nothing, 0);
    assert_int_equal(looks_in(5, LOOK_READ_FRESH), 1);
}

static bool five_canaries_hang(void)
{
    return probe_of(0, LOOK_CANARY)->open >= 5;
}

static enum opinion_word after_all_end_with(const struct probe_result *result)
{
    run_until(five_canaries_hang, "five turns");
    answer_with(probe_of(0, LOOK_READ_FRESH), result);
    answer_with(probe_of(0, LOOK_CANARY), result);
    return opinion_of(0).word;
}

/* Hundreds of primaries come back at once. The last in the queue must not be replaced for a failure that is over. */
TEST(a_primary_that_is_back_is_not_accused_while_its_login_waits)
{
    const struct probe_result starts = { .outcome = PROBE_FAILED, .view = { .reached = true, .sqlstate = "57P03" } };
    struct lease *lease = &w->state.services[0].lease;

    begin();
    *lease = (struct lease){ .state = LEASE_LIVE, .site = 0, .renewed_index = 90 };
    assert_int_equal(after_all_end_with(&(struct probe_result){ .outcome = PROBE_FAILED }), OPINION_FAILED);
    assert_int_equal(after_all_end_with(&put_off), OPINION_FAILED);
    lease->renewed_index++;
    assert_int_equal(after_all_end_with(&put_off), OPINION_UNKNOWN);
    assert_int_equal(after_all_end_with(&starts), OPINION_FAILED);
    lease->renewed_index++;
    assert_int_equal(after_all_end_with(&put_off), OPINION_UNKNOWN);
}

TEST(a_primary_that_hangs_stays_accused_while_its_login_waits)
{
    struct lease *lease = &w->state.services[0].lease;

    begin();
    *lease = (struct lease){ .state = LEASE_LIVE, .site = 0, .renewed_index = 90 };
    assert_int_equal(after_all_end_with(&(struct probe_result){ .outcome = PROBE_FAILED, .view.reached = true }),
                     OPINION_FAILED);
    lease->renewed_index++;
    assert_int_equal(after_all_end_with(&put_off), OPINION_FAILED);
}

TEST(with_many_services_an_application_is_asked_less_often_if_that_needs_tls)
{
    begin_with_many_services();
    assert_int_equal(looks_in(10, LOOK_HTTP), 10);
    text_set(site(0)->health_url, sizeof site(0)->health_url, "https://192.0.2.1/health");
    apply_config();
    run_until(everything_is_looked_at, "a look of each kind");
    assert_in_range(looks_in(20, LOOK_HTTP), 0, 1);
    w->state.service_end = 0;
    assert_int_equal(looks_in(10, LOOK_HTTP), 10);
}

TEST(a_new_health_page_ends_the_old_ones_failure_and_costs_no_login)
{
    struct fake *page, *canary;

    begin();
    page = probe_of(0, LOOK_HTTP);
    canary = probe_of(0, LOOK_CANARY);
    while (prober_sight(w->prober, 0, 0)->observer.looks[LOOK_HTTP].is != LOOK_FAILED) {
        (void)uv_run(&w->loop, UV_RUN_ONCE);
        answer(page, PROBE_FAILED, NULL);
    }
    text_set(site(0)->health_url, sizeof site(0)->health_url, "http://192.0.2.1/ready");
    apply_config();
    assert_true(page->closed && !canary->closed);
    assert_non_null(probe_of(0, LOOK_HTTP));
    assert_int_equal(prober_sight(w->prober, 0, 0)->observer.looks[LOOK_HTTP].is, LOOK_NEUTRAL);
}

TEST(of_a_thousand_logins_a_few_are_made_at_once_and_the_others_get_turns)
{
    struct login_pace pace = { 0 };

    for (int i = 0; i < LOGINS_AT_ONCE; i++)
        assert_int_equal(login_pace_ask(&pace, SECOND_US, false), 0);
    for (int i = 1; i <= 1000; i++)
        assert_int_equal(login_pace_ask(&pace, SECOND_US, false) - SECOND_US,
                         i <= 151 ? i * LOGIN_SPACING_US : LOGIN_WAIT_MAX_US);
    for (int i = 1; i <= 1000; i++)
        assert_int_equal(login_pace_ask(&pace, SECOND_US + i * LOGIN_SPACING_US, false), 0);
}

/* 250 services after a start: each has a standby to read and five other logins to make, and each probe has its turn once in `turn_s`. */
static void log_in_after_a_start(int64_t turn_s)
{
    enum { URGENT = 250, ALL = 6 * URGENT };
    int64_t due_us[ALL] = { 0 };
    struct login_pace pace = { 0 };
    int64_t last_us[2] = { 0, 0 };

    for (int64_t turn = 0; turn < 120 * ALL; turn++) {
        int64_t now_us = SECOND_US + turn * turn_s * SECOND_US / ALL, *due = &due_us[turn % ALL];
        bool urgent = turn % 6 == 0;

        if (*due <= now_us && (*due = login_pace_ask(&pace, now_us, urgent)) == 0) {
            *due = INT64_MAX;
            last_us[urgent] = now_us;
        }
    }
    for (unsigned i = 0; i < ALL; i++)
        assert_int_equal(due_us[i], INT64_MAX);
    assert_in_range(last_us[true] / SECOND_US, 8, 15);
    assert_in_range(last_us[false] / SECOND_US, 49, 120);
}

TEST(the_urgent_logins_are_made_before_the_others)
{
    log_in_after_a_start(1);
    log_in_after_a_start(3); /* as with `cautious` timing */
}

/* In a minute in which there is always one more to make. */
static int logins_that_cost(int64_t busy_us)
{
    struct login_pace pace = { 0 };
    int count = -LOGINS_AT_ONCE;

    for (int64_t now_us = SECOND_US; now_us < 61 * SECOND_US; now_us += 1000)
        if (login_pace_ask(&pace, now_us, false) == 0) {
            login_pace_spent(&pace, busy_us);
            count++;
        }
    return count;
}

TEST(slow_logins_take_a_third_of_the_time_and_a_stall_is_not_charged)
{
    assert_in_range(logins_that_cost(100), 1800, 1820);
    assert_in_range(logins_that_cost(40000), 485, 500);
    assert_in_range(logins_that_cost(10 * SECOND_US), 285, 300);
}

static int listener;

/* Plays servers that send the first byte of their answer: from then on a login counts. */
static bool logins_wait(void)
{
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0; close(fd))
        (void)send(fd, "R", 1, MSG_NOSIGNAL);
    return w->lines_logins_wait > 0;
}

TEST(the_real_probes_of_all_services_share_one_pace)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };

    assert_int_equal(close_world(NULL), 0);
    assert_int_equal(open_world_with_real_probes(NULL), 0);
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &(socklen_t){ sizeof address }), 0);
    assert_int_equal(listen(listener, 1024), 0);
    service_add();
    w->state.services[0].config.site_count = 1;
    w->state.services[0].config.timing = timing_of(PROFILE_METRO);
    *site(0) = (struct site_config){ .host = "127.0.0.1", .port = ntohs(address.sin_port), .user = "coord" };
    for (w->state.service_end = 1; w->state.service_end < 100; w->state.service_end++)
        w->state.services[w->state.service_end] = w->state.services[0];
    apply_config();
    run_until(logins_wait, "more logins than have a turn in five seconds");
    assert_int_equal(close(listener), 0);
}

static unsigned refused, canceled;

static void on_tried(void *ctx, const struct error *err)
{
    (void)ctx;
    refused += err->status == STATUS_UNREACHABLE;
    canceled += err->status == STATUS_CANCELED;
}

static bool three_were_refused(void)
{
    return refused >= 3;
}

TEST(trials_begin_in_turn_and_those_that_wait_end_with_the_prober)
{
    const struct site_config closed_port = { .host = "127.0.0.1", .port = 1, .user = "coord" };

    for (int i = 0; i < 250; i++)
        prober_try(w->prober, &closed_port, false, on_tried, NULL);
    run_until(three_were_refused, "three trials");
    assert_in_range(refused, 3, 10);
    assert_int_equal(close_world(NULL), 0);
    assert_int_equal(refused + canceled, 250);
    assert_int_equal(open_world(NULL), 0);
}
