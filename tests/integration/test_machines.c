/* action/machines: which of the other sites' machines this node could not switch off, by what their fence agents say. */
#include <signal.h>

#include "action/fence_program.h"
#include "action/machines.h"
#include "base/text.h"
#include "tests/test.h"

enum { A, B, C };

static uv_loop_t loop;
static struct state *applied;
static char lacks[1000];

static struct allowed allowed = {
    .program_count = 7,
    .programs = { { .name = "own", .word_count = 1, .run = { "/bin/false" } },
                  { .name = "off-a",
                    .word_count = 3,
                    .run = { "/bin/sh", "-c", "echo $(tail -1): Connection timed out >&2; exit 1" },
                    .option_count = 1,
                    .options = { "tokn=hunter2" } },
                  { .name = "off-c",
                    .word_count = 3,
                    .run = { "/bin/sh", "-c", "[ $1 = status ] && echo Status: ON Machine: i-0123456789abcdef0" } },
                  { .name = "down", .word_count = 3, .run = { "/bin/sh", "-c", "echo Status: OFF; exit 2" } },
                  { .name = "stale", .word_count = 3, .run = { "/bin/sh", "-c", "echo Status: OFF; exit 2" } },
                  { .name = "reset", .word_count = 1, .run = { "/bin/false" } },
                  { .name = "pdu", .word_count = 1, .run = { "/bin/false" } } }
};

static const struct state *state_now(void *ctx)
{
    (void)ctx;
    return applied;
}

static site_id own(void *ctx)
{
    (void)ctx;
    return B;
}

static bool behind;

static bool is_current(void *ctx)
{
    (void)ctx;
    return !behind;
}

static const struct machines_config config = { .loop = &loop,
                                               .child = { .supervise_path = SUPERVISE_PATH },
                                               .allowed = &allowed,
                                               .own = own,
                                               .state = state_now,
                                               .is_current = is_current };

static void on_lack(void *ctx, const struct service_config *service, const struct allowed_lack *lack)
{
    (void)ctx;
    text_add(lacks, sizeof lacks, "%s: %s; %s\n", service->name, lack->what, lack->fix);
}

/* Runs the agents until `lacks` has this text. */
static void await_lack(const struct machines *m, const char *text)
{
    while (strstr(lacks, text) == NULL) {
        lacks[0] = '\0';
        (void)uv_run(&loop, UV_RUN_ONCE);
        machines_lack(m, on_lack, NULL);
    }
}

/* One service, at the sites A and B. */
static void begin(void)
{
    assert_int_equal(uv_loop_init(&loop), 0);
    memset(applied, 0, sizeof *applied);
    applied->service_end = 1;
    applied->services[0].present = true;
    applied->services[0].config.site_count = 2;
    applied->services[0].config.sites[B].site = B;
}

static void end(struct machines *m)
{
    bool closed = false;

    machines_close(m, set_flag, &closed);
    while (!closed)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(uv_loop_close(&loop), 0);
}

TEST(one_that_does_not_answer_is_told_before_it_is_needed)
{
    static const char *const programs[] = { "off-a", "own", "off-c" };
    struct service *svc = &applied->services[0], *other = svc + 1;
    struct machines *m;

    assert_int_equal(uv_loop_init(&loop), 0);
    m = machines_create(&config);
    applied->service_end = 2;
    svc->present = true;
    text_set(svc->config.name, NAME_MAX_BYTES, "app");
    svc->config.site_count = 3;
    for (unsigned i = 0; i < 3; i++) {
        svc->config.sites[i].site = (site_id)i;
        text_set(applied->sites[i].name, NAME_MAX_BYTES, "site-%c", 'a' + (int)i);
        text_set(svc->config.sites[i].switch_off_program, NAME_MAX_BYTES, "%s", programs[i]);
    }
    text_set(svc->config.sites[B].watchdog_program, NAME_MAX_BYTES, "reset");
    text_set(svc->config.sites[A].switch_off_else[0], NAME_MAX_BYTES, "pdu");
    svc->config.sites[A].switch_off_else_count = 1;
    *other = *svc;
    other->lease = (struct lease){ .state = LEASE_LIVE, .site = A };
    applied->now_ms = 1;
    other->renewed_ms = 2; /* after any answer */
    text_set(other->config.name, NAME_MAX_BYTES, "other");
    text_set(other->config.sites[A].switch_off_program, NAME_MAX_BYTES, "stale");
    text_set(other->config.sites[C].switch_off_program, NAME_MAX_BYTES, "down"); /* a standby's machine may be off */
    await_lack(m, "app: ");
    assert_string_equal(lacks, "app: a failover could not switch site-a off: tokn=*******: Connection timed out; mend "
                               "/bin/sh or its options: ask "
                               "it for the status here (docs/switch-off.md)\n");
    svc->lease = (struct lease){ .site = C, .enforcement = { .instance = 1, .machine = 7 } };
    await_lack(m, "site-c off: its agent points at another machine");
    assert_says(lacks, "compare its id with the file `machine_id` of the node at site-c");
    await_lack(m, "site-b off");
    assert_says(lacks, "site-a off: the agent says OFF while the primary runs");
    assert_null(strstr(lacks, "other: a failover could not switch site-c"));
    end(m); /* while the next one is asked */
}

TEST(a_second_level_is_wrong_only_if_all_of_it_is_off_under_a_primary)
{
    struct service *svc = &applied->services[0];
    struct machines *m;

    begin();
    svc->lease = (struct lease){ .state = LEASE_LIVE, .site = A };
    applied->now_ms = 1;
    svc->renewed_ms = 2;
    svc->config.sites[A] = (struct site_config){ .switch_off_else = { "down", "pdu" }, .switch_off_else_count = 2 };
    m = machines_create(&config);
    lacks[0] = '\0';
    await_lack(m, "mend /bin/false");
    assert_null(strstr(lacks, "says OFF"));
    text_set(svc->config.sites[A].switch_off_else[1], NAME_MAX_BYTES, "stale");
    applied->config_version++;
    await_lack(m, "the agent says OFF while the primary runs");
    end(m);
}

/* Runs until the agent `down` has given this answer in a new round. The agent `pdu`, which is asked after it, shows that. */
static void hear(const struct machines *m, const char *answer)
{
    static unsigned round;
    char mark[20];

    text_set(mark, sizeof mark, "round %u", ++round);
    allowed.programs[6] =
        (struct allowed_program){ .name = "pdu", .show_output = true, .word_count = 3, .run = { "/bin/sh", "-c" } };
    text_set(allowed.programs[6].run[2], ALLOWED_WORD_MAX_BYTES, "echo %s; exit 1", mark);
    text_set(allowed.programs[3].run[2], ALLOWED_WORD_MAX_BYTES, "%s", answer);
    applied->config_version++;
    await_lack(m, mark);
}

TEST(an_off_is_disproved_by_a_later_renewal_until_the_agent_says_on)
{
    const struct allowed_program down_before = allowed.programs[3], pdu_before = allowed.programs[6];
    const struct allowed_program *down = &allowed.programs[3];
    struct service *svc = &applied->services[0];
    struct machines *m;

    begin();
    svc->lease = (struct lease){ .state = LEASE_LIVE, .site = A };
    svc->config.sites[A] =
        (struct site_config){ .switch_off_program = "down", .switch_off_else = { "pdu" }, .switch_off_else_count = 1 };
    m = machines_create(&config);
    behind = true;
    applied->now_ms = 100;
    hear(m, down_before.run[2]);
    behind = false;
    applied->now_ms = svc->renewed_ms = 200; /* it catches up; the machine may just have lost power */
    hear(m, "exit 1");
    assert_int_equal(machines_credit(m, 0, A, down, POWER_OFF), CREDIT_UNTRIED);
    applied->now_ms = svc->renewed_ms = 300;
    hear(m, down_before.run[2]);
    assert_says(lacks, "says OFF while the primary runs");
    assert_int_equal(machines_credit(m, 0, A, down, POWER_OFF), CREDIT_NONE);
    assert_int_equal(machines_credit(m, 0, C, down, POWER_OFF), CREDIT_UNTRIED);
    assert_int_equal(machines_credit(m, 0, A, down, POWER_ON), CREDIT_FULL); /* to a step */
    hear(m, down_before.run[2]);
    assert_null(strstr(lacks, "says OFF"));
    assert_int_equal(machines_credit(m, 0, A, down, POWER_OFF), CREDIT_FULL);
    svc->renewed_ms = 400;
    assert_int_equal(machines_credit(m, 0, A, down, POWER_OFF), CREDIT_NONE);
    hear(m, "echo Status: ON");
    assert_int_equal(machines_credit(m, 0, A, down, POWER_OFF), CREDIT_FULL);
    end(m);
    allowed.programs[3] = down_before;
    allowed.programs[6] = pdu_before;
}

TEST(a_program_that_is_no_agent_is_not_quoted)
{
    char said[100];

    fence_program_said(&allowed.programs[0], &(struct child_result){ .output = "", .errors = "token=hunter2" }, said,
                       sizeof said);
    assert_null(strstr(said, "hunter2"));
}

TEST(the_arguments_of_a_command_that_an_agent_could_not_start_are_not_shown)
{
    struct child_result result = { .output = "", .errors = "ERROR: Cannot run command snmpget -A 'hunter2' pdu\n" };
    char said[200];

    fence_program_said(&(struct allowed_program){ .show_output = true }, &result, said, sizeof said);
    assert_says(said, "Cannot run command snmpget");
    assert_null(strstr(said, "hunter2"));
    result.errors = "ERROR: Unable to run ipmitool -P hunter2\n";
    fence_program_said(&(struct allowed_program){ .show_output = true }, &result, said, sizeof said);
    assert_says(said, "Unable to run ipmitool");
    assert_null(strstr(said, "hunter2"));
}

/* A script that could not read the id may be talking to any machine. */
TEST(an_agent_that_prints_the_line_without_an_id_gets_no_order)
{
    static const char *const answers[] = { "Machine: \nStatus: ON\n", "Machine:\n",
                                           "Machine: To Be Filled By O.E.M.\n" };

    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        machine_id named = fence_program_machine(&(struct child_result){ .output = answers[i] });

        assert_non_null(fence_program_astray(named, 7));
        assert_says(fence_program_astray(named, 7), "without an id");
    }
    assert_null(fence_program_astray(fence_program_machine(&(struct child_result){ .output = "Status: ON\n" }), 7));
}

/* Changes `number` in a rest, and expects a round. */
static void expect_a_round_after_a_change_of(uint64_t *number)
{
    struct service_config *service = &applied->services[0].config;
    struct machines *m;

    begin();
    m = machines_create(&config);
    (void)uv_run(&loop, UV_RUN_ONCE); /* a round without an agent */
    text_set(service->sites[A].switch_off_program, NAME_MAX_BYTES, "pdu");
    ++*number;
    assert_in_range(uv_backend_timeout(&loop), 0, 2000);
    lacks[0] = '\0';
    for (unsigned turns = 0; turns < 12 && lacks[0] == '\0'; turns++) { /* fewer than it rests for otherwise */
        (void)uv_run(&loop, UV_RUN_ONCE);
        machines_lack(m, on_lack, NULL);
    }
    assert_says(lacks, "the agent says neither ON nor OFF");
    end(m);
}

TEST(an_agent_is_asked_soon_after_an_apply_has_named_it)
{
    expect_a_round_after_a_change_of(&applied->config_version);
}

TEST(an_agent_is_asked_soon_after_a_primary_has_got_another_machine)
{
    expect_a_round_after_a_change_of(&applied->services[0].lease.enforcement.machine);
}

TEST(an_agent_is_asked_soon_after_a_new_lease)
{
    expect_a_round_after_a_change_of(&applied->services[0].lease.epoch);
}

int main(void)
{
    (void)signal(SIGPIPE, SIG_IGN);
    applied = calloc(1, sizeof *applied);
    if (applied == NULL)
        return 1;
    return test_run_all();
}
