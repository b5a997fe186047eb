/* action/no_leader on the test's own clock. Both receivers, "chat" and "pager", are one server. */
#include "action/no_leader.h"
#include "base/text.h"
#include "http_rig.h"
#include "io/log.h"

#include <stdlib.h>

static struct allowed allowed = {
    .secret_count = 2, .secrets = { { .name = "chat", .from = "env:CHAT" }, { .name = "pager", .from = "env:PAGER" } }
};
static struct state applied;
static struct holder holder;
static struct script_server server;
static struct no_leader *watch;
static unsigned ended_count, awaited_count; /* messages, taken or not */

static void on_log(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)level;
    ended_count += strstr(line, "event=no_leader_") != NULL;
}

static void answer_with(unsigned code)
{
    static char answer[80];

    text_set(answer, sizeof answer, "HTTP/1.1 %u X\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", code);
    server.answer = answer;
    server.answer_bytes = strlen(answer);
}

static int set_up(void **state)
{
    char url[40], with_key[50];

    (void)state;
    applied.service_end = 0;
    ended_count = awaited_count = 0;
    log_set_sink(on_log, NULL);
    script_server_start(&server, &loop, NULL);
    answer_with(200);
    text_set(url, sizeof url, "http://127.0.0.1:%u/", (unsigned)server.port);
    text_set(with_key, sizeof with_key, "%s KEY", url);
    watch = no_leader_create(client, &allowed, &holder);
    no_leader_look(watch, &applied, "b1", false, 1);
    return setenv("CHAT", url, 1) + setenv("PAGER", with_key, 1);
}

/* Closing ends what is under way, so a message that no test has waited for shows here. */
static int tear_down(void **state)
{
    bool closed = false;

    (void)state;
    no_leader_close(watch, set_flag, &closed);
    await(&closed);
    script_server_stop(&server);
    assert_int_equal(ended_count, awaited_count);
    return 0;
}

AROUND_EACH_TEST(set_up, tear_down);

static struct service *add_service(struct notify_config notify)
{
    struct service *svc = &applied.services[applied.service_end++];

    svc->present = svc->armed = true;
    svc->paused = false;
    svc->config = (struct service_config){ .name = "app", .mode = MODE_AUTO, .notify = { notify }, .notify_count = 1 };
    return svc;
}

static void look(int64_t at_s, bool knows_leader)
{
    no_leader_look(watch, &applied, "b1", knows_leader, 1 + at_s * 1000000);
}

static const char *message_at(int64_t at_s, bool knows_leader)
{
    memset(server.received, 0, sizeof server.received);
    server.received_bytes = 0;
    look(at_s, knows_leader);
    for (awaited_count++; ended_count < awaited_count;)
        (void)uv_run(&loop, UV_RUN_ONCE);
    return server.received;
}

TEST(less_than_a_minute_in_a_row_wakes_nobody)
{
    add_service((struct notify_config){ .receiver.to = "chat" });
    look(59, false);
    look(60, true);
    look(200, true);
    look(201, false);
    look(260, false);
}

TEST(customers_and_the_receivers_of_a_paused_service_are_not_told)
{
    add_service((struct notify_config){ .receiver.to = "chat", .text = "Dear customer" });
    add_service((struct notify_config){ .receiver = { RECEIVER_STATUSPAGE, "pager" } });
    add_service((struct notify_config){ .receiver.to = "chat" })->paused = true;
    look(1000, false);
}

TEST(a_paused_service_counts_while_its_primary_is_kept_closed)
{
    add_service((struct notify_config){ .receiver.to = "chat" })->paused = true;
    holder.services[0].bypass_withheld = true;
    assert_says(message_at(60, false), "no leader");
    holder.services[0].bypass_withheld = false;
}

TEST(a_longer_after_counts)
{
    add_service((struct notify_config){ .receiver.to = "chat", .after_ms = 300000 });
    look(299, false);
}

TEST(a_receiver_of_many_services_gets_one_message_and_its_repetitions)
{
    for (unsigned i = 0; i < 3; i++)
        add_service((struct notify_config){ .receiver.to = "chat", .every_ms = 100000 });
    assert_says(message_at(60, false), "Coordinator b1 has known no leader since 2");
    assert_says(message_at(160, false), "coordctl status");
    look(259, false);
}

TEST(an_alert_is_raised_and_resolved_although_the_receiver_fails_at_first)
{
    add_service((struct notify_config){ .receiver = { RECEIVER_PAGERDUTY, "pager" }, .text = "Our own" });
    for (int64_t at_s = 60; at_s <= 100; at_s += 40) {
        const bool over = at_s == 100;

        answer_with(500);
        assert_says(message_at(at_s, over), over ? "\"resolve\"" : "\"trigger\"");
        answer_with(200);
        assert_says(message_at(at_s + 30, over), over ? "\"resolve\"" : "\"trigger\"");
    }
    look(10000, true);
}

TEST(a_message_under_way_ends_with_the_node)
{
    add_service((struct notify_config){ .receiver.to = "chat" });
    look(60, false);
    assert_int_equal(ended_count, 0);
    awaited_count = 1;
}
