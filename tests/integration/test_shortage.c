/* A host that cannot connect for its own want of ports or descriptors accuses neither a database nor an application. */
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/text.h"
#include "http_rig.h"
#include "io/pg.h"
#include "probe/postgres_answer.h"
#include "probe/probe_http.h"

#define WAIT_MS 20000
#define ONLY_PORT 40000

struct seen {
    bool ended;
    enum probe_outcome outcome;
    char detail[ERROR_TEXT_MAX];
};

static void on_probed(void *ctx, const struct probe_result *result)
{
    struct seen *seen = ctx;

    *seen = (struct seen){ .ended = true, .outcome = result->outcome };
    text_set(seen->detail, sizeof seen->detail, "%s", result->detail);
}

static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct seen *seen = ctx;

    assert_non_null(err);
    *seen =
        (struct seen){ .ended = true, .outcome = postgres_answer_error(err, sqlstate, &(struct postgres_view){ 0 }) };
    text_set(seen->detail, sizeof seen->detail, "%s", err->text);
}

/* Nothing listens there. */
static void expect_both(const char *address, enum probe_outcome outcome, const char *words)
{
    struct seen page = { 0 }, database = { 0 };
    struct pg *pg = pg_create(&loop);
    bool closed = false, destroyed = false;
    struct probe *probe;
    char text[100];

    text_set(text, sizeof text, strchr(address, ':') != NULL ? "http://[%s]:80/" : "http://%s:80/", address);
    probe = probe_http_create(client, text);
    probe->begin(probe, WAIT_MS, 0, on_probed, &page);
    await(&page.ended);
    text_set(text, sizeof text, "hostaddr=%s user=coord sslmode=disable", address);
    pg_connect_begin(pg, text, NULL, WAIT_MS, on_connected, &database);
    await(&database.ended);
    probe->close(probe, set_flag, &closed);
    pg_destroy(pg, set_flag, &destroyed);
    await(&closed);
    await(&destroyed);
    assert_says(page.detail, words);
    assert_says(database.detail, words);
    assert_int_equal(page.outcome, outcome);
    assert_int_equal(database.outcome, outcome);
}

static int own_network(void **state)
{
    (void)state;
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    shell("ip link set lo up");
    return 0;
}

AROUND_EACH_TEST(own_network, NULL);

TEST(a_refused_connection_counts)
{
    expect_both("127.0.0.1", PROBE_FAILED, "Connection refused");
    expect_both("::1", PROBE_FAILED, "Connection refused");
}

TEST(a_want_of_ports_does_not_count)
{
    int taken = socket(AF_INET6, SOCK_STREAM, 0);
    struct sockaddr_storage every;

    write_text("/proc/sys/net/ipv4/ip_local_port_range", "%d %d", ONLY_PORT, ONLY_PORT);
    assert_true(address_parse("::", ONLY_PORT, &every));
    assert_int_equal(bind(taken, (struct sockaddr *)&every, sizeof every), 0);
    expect_both("127.0.0.1", PROBE_NEUTRAL, "no free port");
    expect_both("::1", PROBE_NEUTRAL, "no free port");
    assert_int_equal(close(taken), 0);
}

TEST(the_loss_of_ipv6_is_a_failed_path)
{
    write_text("/proc/sys/net/ipv6/conf/lo/disable_ipv6", "1");
    expect_both("::1", PROBE_FAILED, "Cannot assign requested address");
}

TEST(a_want_of_descriptors_does_not_count)
{
    struct rlimit files;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, files.rlim_max }), 0);
    expect_both("127.0.0.1", PROBE_NEUTRAL, "raise LimitNOFILE=");
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
}
