/* action/notifier with a receiver that never answers ("chat"), and one whose secret is missing, so that each try fails at once ("pager"). */
#include "action/message.h"
#include "action/notifier.h"
#include "base/text.h"
#include "core/state.h"
#include "http_rig.h"

#include <stdlib.h>

static struct allowed allowed = { .secret_count = 1, .secrets = { { .name = "chat", .from = "env:CHAT" } } };
static struct state applied;
static struct script_server chat;
static struct notifier *notifier;
static struct command_notified recorded; /* the last one */
static unsigned written_count;           /* messages */
static unsigned asked_count;             /* whether this node leads */
static bool deposed;

static const struct state *state_now(void *ctx)
{
    (void)ctx;
    return &applied;
}

static bool leads(void *ctx, int64_t *now_ms)
{
    (void)ctx;
    *now_ms = 0;
    asked_count++;
    return !deposed;
}

static void say_status(void *ctx, service_id service, char *out, size_t capacity_bytes)
{
    (void)ctx;
    text_set(out, capacity_bytes, "service %u is down", (unsigned)service);
    written_count++;
}

static void submit(void *ctx, const struct command *command)
{
    (void)ctx;
    recorded = command->notified;
}

static void add_lost_service(const char *to)
{
    struct service *svc = &applied.services[applied.service_end++];

    svc->config.notify_count = 1;
    text_set(svc->config.notify[0].receiver.to, NAME_MAX_BYTES, "%s", to);
    svc->outage = (struct outage){ .id = 1, .lasts = true };
}

static void await_record(uint64_t outage)
{
    while (recorded.told.outage != outage)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

static int set_up(void **state)
{
    const struct notifier_config config = { client, &allowed, NULL, state_now, leads, say_status, submit, NULL };
    char url[40];

    (void)state;
    state_init(&applied);
    recorded.told.outage = written_count = 0;
    deposed = false;
    script_server_start(&chat, &loop, NULL);
    text_set(url, sizeof url, "http://127.0.0.1:%u/", (unsigned)chat.port);
    notifier = notifier_create(&config);
    return setenv("CHAT", url, 1);
}

static int tear_down(void **state)
{
    bool closed = false;

    (void)state;
    notifier_close(notifier, set_flag, &closed);
    await(&closed);
    script_server_stop(&chat);
    return 0;
}

AROUND_EACH_TEST(set_up, tear_down);

TEST(a_receiver_that_hangs_delays_no_other)
{
    for (unsigned i = 0; i < 12; i++)
        add_lost_service("chat");
    add_lost_service("pager");
    await_record(1);
    assert_string_equal(recorded.to, "pager");
    assert_int_equal(written_count, 8 + 1);
}

/* It could arrive after the next leader's message that the outage is over, and open the incident again. */
TEST(a_leader_that_is_deposed_gives_up_its_message)
{
    add_lost_service("chat");
    while (written_count == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    deposed = true;
    for (unsigned asked = asked_count; asked_count < asked + 2;)
        (void)uv_run(&loop, UV_RUN_ONCE);
    deposed = false;
    while (written_count == 1)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(recorded.told.outage, 0); /* sent again without a failure on record, such as its timeout */
}

TEST(a_message_is_given_up_when_the_list_no_longer_has_its_place)
{
    add_lost_service("chat");
    while (written_count == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    applied.services[0].config.notify_count = 0;
    for (unsigned asked = asked_count; asked_count < asked + 2;)
        (void)uv_run(&loop, UV_RUN_ONCE);
    applied.services[0].config.notify_count = 1;
    while (written_count == 1)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(recorded.told.outage, 0);
}

TEST(a_message_that_was_taken_is_recorded_so)
{
    chat.answer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    chat.answer_bytes = strlen(chat.answer);
    add_lost_service("chat");
    await_record(1);
    assert_true(recorded.taken);
    assert_string_equal(recorded.failure, "");
}

TEST(a_receiver_that_throttles_one_service_gets_a_rest_from_all)
{
    chat.answer = "HTTP/1.1 429 Too Many Requests\r\nContent-Length: 0\r\n\r\n";
    chat.answer_bytes = strlen(chat.answer);
    add_lost_service("chat");
    await_record(1);
    add_lost_service("chat");
    for (unsigned asked = asked_count; asked_count == asked;)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(written_count, 1);
}

static void keep_rest(void *rest_ms, struct message_result result, const struct error *err)
{
    assert_int_equal(err->status, STATUS_FULL);
    *(uint32_t *)rest_ms = result.rest_ms;
}

static uint32_t rest_ms_for(const char *retry_after)
{
    static char answer[200];
    const struct message message = { .receiver.to = "chat" };
    uint32_t rest_ms = UINT32_MAX;

    text_set(answer, sizeof answer, "HTTP/1.1 429 Too Many\r\nRetry-After: %s\r\nContent-Length: 0\r\n\r\n",
             retry_after);
    chat.answer = answer;
    chat.answer_bytes = strlen(answer);
    assert_non_null(message_begin(client, &allowed, &message, 30000, keep_rest, &rest_ms, NULL));
    while (rest_ms == UINT32_MAX)
        (void)uv_run(&loop, UV_RUN_ONCE);
    return rest_ms;
}

TEST(a_receiver_gets_the_rest_that_it_asks_for_up_to_a_minute)
{
    assert_int_equal(rest_ms_for("30"), 30000);
    assert_int_equal(rest_ms_for("1"), 5000);
    assert_int_equal(rest_ms_for("7200"), 60000);
    assert_int_equal(rest_ms_for("Wed, 21 Oct 2015 07:28:00 GMT"), 5000);
}

TEST(a_receiver_does_not_inherit_the_failures_of_the_one_that_had_its_place)
{
    add_lost_service("pager");
    for (char letter = 'a'; letter <= 'c'; letter++) { /* a third failure in a row would not be recorded */
        applied.services[0].config.notify[0].receiver.to[0] = letter;
        recorded.told.outage = 0;
        await_record(1);
        assert_int_equal(written_count, letter - 'a' + 1);
    }
}

TEST(a_receiver_does_not_wait_for_the_one_that_had_its_place)
{
    add_lost_service("chat");
    while (written_count == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    text_set(applied.services[0].config.notify[0].receiver.to, NAME_MAX_BYTES, "pager");
    await_record(1);
    assert_string_equal(recorded.to, "pager");
}

/* The receiver may have taken a try without the question, and would drop another under the same id. */
TEST(a_question_for_a_person_is_part_of_the_id)
{
    char url[60];

    text_set(url, sizeof url, "http://127.0.0.1:%u/ a-key-for-the-signature", (unsigned)chat.port);
    assert_int_equal(setenv("CHAT", url, 1), 0);
    add_lost_service("chat");
    applied.services[0].config.notify[0].receiver.kind = RECEIVER_WEBHOOK;
    applied.services[0].operation = (struct operation){ .id = 1, .state = OPERATION_PROPOSED };
    while (strchr(chat.received, '}') == NULL)
        (void)uv_run(&loop, UV_RUN_ONCE);
    text_set(url, sizeof url, "\"0.1.%x.chat.", RUNS_MAX + 2);
    assert_says(chat.received, url);
}

TEST(the_first_failure_of_each_outage_raises_an_alarm)
{
    add_lost_service("pager");
    for (unsigned outage = 1; outage <= 3; outage++) {
        applied.services[0].outage.id = outage;
        await_record(outage);
        assert_says(recorded.failure, "lists no secret pager");
        assert_false(recorded.taken);
        assert_int_equal(written_count, outage);
    }
}

/* The last move took 20 s until the first write, and its checkpoint seven minutes. This one has both before it. */
TEST(the_expected_end_leaves_the_checkpoint_out)
{
    struct service *svc = &applied.services[0];
    struct operation *last = &applied.incidents[0];

    chat.answer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    chat.answer_bytes = strlen(chat.answer);
    add_lost_service("chat");
    text_set(svc->config.notify[0].text, sizeof svc->config.notify[0].text, "back at {eta}");
    applied.members[0] = (struct member){ .id = 1, .heard = true };
    svc->views[0].executor = 1;
    svc->operation =
        (struct operation){ .id = 2,
                            .state = OPERATION_PROMOTED,
                            .run_count = 2,
                            .runs = { { .step = STEP_CANARY, .name = "canary", .state = RUN_PENDING },
                                      { .step = STEP_CHECKPOINT, .name = "checkpoint", .state = RUN_PENDING } } };
    *last = svc->operation;
    last->runs[0].state = last->runs[1].state = RUN_DONE;
    last->runs[0].ended_ms = 20000;
    last->runs[1].ended_ms = 420000;
    applied.incident_count = 1;
    await_record(1);
    assert_says(chat.received, "back at 1970-01-01 00:01 UTC");
}
