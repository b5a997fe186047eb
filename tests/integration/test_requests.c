/* action/requests against pages that count as many requests a second as a test says. */
#include "action/requests.h"
#include "base/text.h"
#include "http_rig.h"
#include "io/clock.h"

#define INTERVAL_MS 200
#define LOOKS 8 /* in which something would have happened */

enum { A, B };

/* What a load balancer shows; half of the requests are each line's. */
#define PAGE                                                                                                           \
    "HTTP/1.1 %d X\r\nConnection: close\r\n\r\n# TYPE hits counter\nhits{path=\"/}\",code=\"200\"} %.2f\n"             \
    "hits_before 99999999999\nhits{code=\"500\"} %.2f 1766458800000\nup 1\n"

static struct {
    struct script_server server;
    char page[400];
    const char *instead; /* of it; NULL: nothing */
    int status;
    double per_second, count;
} sites[2];
static struct state the_state, *applied = &the_state;
static struct requests *requests;
static int64_t turned_us;
static unsigned moved_count;
static char moved_how[100];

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

/* One turn of the loop; the counters have gone on by then. */
static void turn(void)
{
    int64_t now_us = clock_now_us();

    for (unsigned i = 0; i < 2; i++) {
        sites[i].count += sites[i].per_second * (double)(now_us - turned_us) / 1e6;
        (void)snprintf(sites[i].page, sizeof sites[i].page, PAGE, sites[i].status, sites[i].count / 2,
                       sites[i].count / 2);
        sites[i].server.answer = sites[i].status == 0       ? NULL
                                 : sites[i].instead != NULL ? sites[i].instead
                                                            : sites[i].page;
        sites[i].server.answer_bytes = sites[i].server.answer != NULL ? strlen(sites[i].server.answer) : 0;
    }
    turned_us = now_us;
    (void)uv_run(&loop, UV_RUN_ONCE);
}

static void turn_for_looks(unsigned looks)
{
    int64_t until_us = clock_now_us() + looks * INTERVAL_MS * INT64_C(1000);

    while (clock_now_us() < until_us)
        turn();
}

static void say(char out[300])
{
    requests_say(requests, 0, out, 300);
}

static void turn_until_said(const char *part)
{
    char said[300];

    do {
        turn();
        say(said);
    } while (strstr(said, part) == NULL);
}

static void move_to_b(void)
{
    app()->primary = B;
    app()->operation = (struct operation){ .id = 7, .to = B, .state = OPERATION_DONE };
}

TEST(a_site_that_is_lost_had_what_the_service_had_before)
{
    sites[A].per_second = 1000;
    sites[B].status = 503; /* its application is off */
    turn_until_said("site-a 1");
    turn_for_looks(LOOKS);
    sites[A].status = 0;
    sites[B].status = 200;
    sites[B].per_second = 300;
    move_to_b();
    turn_until_said("site-b 3");
    turn_for_looks(LOOKS);
    assert_int_equal(moved_count, 0); /* it is all that arrives, and not all that did */
    sites[B].per_second = 1500;
    while (moved_count == 0)
        turn();
    assert_non_null(strstr(moved_how, " a second"));
}

TEST(while_both_sites_answer_their_share_counts)
{
    sites[A].per_second = 1000;
    turn_until_said("site-a 1");
    turn_for_looks(LOOKS);
    assert_int_equal(moved_count, 0);
    sites[A].per_second = 100;
    sites[B].per_second = 200;
    move_to_b();
    turn_for_looks(LOOKS);
    assert_int_equal(moved_count, 0);
    sites[A].per_second = 0; /* it is night: fewer than before */
    while (moved_count == 0)
        turn();
}

TEST(nobody_guesses)
{
    sites[A].status = 0; /* what it had was never seen */
    sites[B].per_second = 1000;
    move_to_b();
    turn_until_said("site-b 1");
    turn_for_looks(LOOKS);
    assert_int_equal(moved_count, 0);
    applied->now_ms = 2 * 3600000; /* it is another time of the day by now */
    sites[A].status = 200;
    turn_until_said("site-a 0");
    turn_for_looks(LOOKS);
    assert_int_equal(moved_count, 0);
    applied->now_ms = 1000;
    while (moved_count == 0)
        turn();
}

TEST(a_counter_that_cannot_be_read_is_told_before_it_is_needed)
{
    struct site_config *site = &app()->config.sites[A];
    char *long_page = calloc(1, HTTP_BODY_MAX + 100);
    char said[300];

    say(said);
    assert_string_equal(said, "site-a not known: the page has not answered yet");
    assert_non_null(long_page);
    (void)snprintf(long_page, 100, "HTTP/1.1 200 X\r\nConnection: close\r\n\r\nhits 1\n");
    memset(long_page + strlen(long_page), '#', HTTP_BODY_MAX);
    sites[A].per_second = 1000;
    turn_until_said("site-a 1");
    sites[A].count = 0; /* its load balancer was restarted */
    turn_until_said("site-a not known: counted from now on");
    sites[A].instead = long_page;
    turn_until_said("site-a not known: the page is longer than 256 KiB");
    sites[A].instead = NULL;
    sites[A].status = 404;
    turn_until_said("site-a not known: the page answers 404");
    sites[A].status = 200;
    text_set(site->requests_url, URL_MAX_BYTES, "http://127.0.0.1:%u/#hit", sites[A].server.port);
    app()->config_version++;
    turn_until_said("site-a not known: the page has no number of hit");
    text_set(site->requests_url, URL_MAX_BYTES, "http://127.0.0.1:%u/", sites[A].server.port);
    turn_until_said("site-a not known: the page has no number");
    text_set(site->requests_url, URL_MAX_BYTES, "http://127.0.0.1:1/the/counters/of/the/load/balancer/in/front");
    turn_until_said("site-a not known: GET");
    say(said);
    assert_non_null(strstr(said, ":1: Connection refused")); /* the cause comes last, and is not cut off */
    app()->present = false;
    say(said);
    assert_string_equal(said, "");
    free(long_page);
}

static int begin(void **state)
{
    const struct requests_config config = {
        .http = client, .interval_ms = INTERVAL_MS, .state = state_now, .moved = on_moved
    };
    struct service_config *c = &app()->config;

    (void)state;
    memset(applied, 0, sizeof *applied);
    applied->service_end = 1;
    app()->present = true;
    app()->config_version = 1;
    c->site_count = 2;
    for (unsigned i = 0; i < 2; i++) {
        text_set(applied->sites[i].name, NAME_MAX_BYTES, "site-%c", "ab"[i]);
        c->sites[i].site = (site_id)i;
        script_server_start(&sites[i].server, &loop, NULL);
        sites[i].status = 200;
        sites[i].per_second = 0;
        text_set(c->sites[i].requests_url, URL_MAX_BYTES, "http://127.0.0.1:%u/metrics#hits", sites[i].server.port);
    }
    moved_count = 0;
    turned_us = clock_now_us();
    requests = requests_create(&config);
    return 0;
}

/* In the middle of a question, mostly. */
static int end(void **state)
{
    bool closed = false;

    (void)state;
    requests_close(requests, set_flag, &closed);
    await(&closed);
    for (unsigned i = 0; i < 2; i++)
        script_server_stop(&sites[i].server);
    return 0;
}

AROUND_EACH_TEST(begin, end);
