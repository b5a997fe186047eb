/* The services file: what may be written, where a mistake is, and that it is printed as it was read. */
#include "config/reference.h"
#include "services_fixture.h"

TEST(a_services_file_becomes_the_cores_configuration)
{
    const struct service_config *app = &services->services[0];

    expect_services(full, "");
    assert_int_equal(services->count, 2);
    assert_string_equal(app->name, "app");
    assert_int_equal(app->profile, PROFILE_METRO);
    assert_int_equal(app->mode, MODE_AUTO);
    assert_int_equal(app->tier, 2);
    assert_int_equal(app->primary, 0);
    assert_true(app->accept_vm_pause);
    assert_int_equal(app->max_lag_bytes, 1048576);
    assert_int_equal(app->max_lag_ms, 7000);
    assert_int_equal(app->timing.ttl_ms, 3000);
    assert_int_equal(app->timing.hold_down_ms, 5000);
    assert_int_equal(app->timing.probe_fall, 4);
    assert_int_equal(app->timing.renew_ms, 300); /* the profile's */
    assert_int_equal(app->site_count, 2);
    assert_int_equal(app->sites[0].port, 5433);
    assert_string_equal(app->sites[0].password, "pw");
    assert_string_equal(app->sites[0].user, "a\"b");
    assert_int_equal(app->sites[1].port, 5432);
    assert_string_equal(app->sites[1].user, "coord");
    assert_int_equal(app->takeover_count, 3);
    assert_string_equal(app->takeover[0].name, "dns");
    assert_int_equal(app->takeover[0].within_ms, 300000);
    assert_string_equal(app->takeover[1].name, "app");
    assert_string_equal(app->takeover[1].with, "{\"program\": \"start-app\"}");
    assert_int_equal(app->takeover[1].within_ms, 1800000);
    assert_int_equal(app->takeover[2].after_count, 2);
    assert_string_equal(app->takeover[2].after[1], "app");
    assert_true(app->takeover[0].reads_site && !app->takeover[1].reads_site && app->takeover[2].reads_site);
    assert_true(app->takeover[0].points_dns && !app->takeover[2].points_dns);
    assert_int_equal(app->runbook_count, 2);
    assert_ptr_equal(service_config_runbook(app, "restore"), &app->runbooks[1]);
    assert_string_equal(service_config_step(app, 2 * TAKEOVER_MAX + 1)->after[0], "beside");
    assert_true(service_config_has_step(app, 2 * TAKEOVER_MAX + 1));
    assert_false(service_config_has_step(app, TAKEOVER_MAX + 1));
    assert_int_equal(services->services[1].takeover_count, 1);
    assert_string_equal(services->services[1].takeover[0].action, "http");
    assert_string_equal(services->services[1].takeover[0].name, "health");
    assert_true(services->services[1].takeover[0].reads_site);
    assert_int_equal(services->services[1].profile, PROFILE_REGION);
    assert_int_equal(services->services[1].mode, MODE_PROPOSE);
}

/* What print forgets, apply after config show would silently drop. */
TEST(a_printed_configuration_reads_back_byte_for_byte)
{
    struct services_config *again = calloc(1, sizeof *again);
    char *text;

    expect_services(full, "");
    text = services_print(services, &context);
    assert_string_equal(read_services(again, text, NULL), "");
    assert_memory_equal(again, services, sizeof *again);
    free(text);
    free(again);
}

TEST(another_profile_in_a_printed_configuration_changes_the_numbers_that_nobody_has_set)
{
    struct timing region = timing_of(PROFILE_REGION);
    char *text;

    expect_services("services:\n" SERVICE("app", "    timing: { fall: 9 }\n") SITE("site-a", "10.0.0.1", "")
                        SITE("site-b", "10.0.0.2", ""),
                    "");
    text = services_print(services, &context);
    strstr(text, "    profile: metro")[0] = '#'; /* the default is region */
    expect_services(text, "");
    region.probe_fall = 9;
    assert_memory_equal(&services->services[0].timing, &region, sizeof region);
    free(text);
}

/* coordctl blanks the characters that steer a terminal, and YAML reads a bare null as nothing. */
TEST(odd_texts_and_names_are_printed_so_that_they_read_back)
{
    char *text;

    expect_services("services:\n" SERVICE("\"null\"", "")
                        SITE("site-a", "10.0.0.1", "        switch_off: \"\\x85\\u200f\\xfc\"\n")
                            SITE("site-b", "10.0.0.2", ""),
                    "");
    text = services_print(services, &context);
    text_clean(text, strlen(text), true);
    expect_services(text, "");
    assert_string_equal(services->services[0].sites[0].switch_off, "\xc2\x85\xe2\x80\x8f\xc3\xbc");
    free(text);
}

struct changes {
    char text[2000];
};
static void note_change(void *ctx, const char *path, const char *before, const char *after)
{
    struct changes *c = ctx;
    size_t used = strlen(c->text);
    (void)snprintf(c->text + used, sizeof c->text - used, "%s: %s -> %s\n", path, before != NULL ? before : "none",
                   after != NULL ? after : "none");
}

TEST(a_difference_names_every_path_that_changed_and_no_other)
{
    struct services_config *after = calloc(1, sizeof *after);
    struct changes changes = { "" };

    expect_services(full, "");
    *after = *services;
    assert_int_equal(service_diff(&services->services[0], &after->services[0], &context, note_change, &changes), 0);
    after->services[0].max_lag_bytes = 4096;
    after->services[0].sites[1].publish_address[0] = '\0';
    after->services[0].takeover[1].within_ms = 1000;
    (void)snprintf(after->services[1].sites[0].health_url, URL_MAX_BYTES, "http://x/");
    assert_int_equal(service_diff(&services->services[0], &after->services[0], &context, note_change, &changes), 3);
    assert_int_equal(service_diff(&services->services[1], &after->services[1], &context, note_change, &changes), 1);
    assert_string_equal(changes.text, "services/app/max_lag: 1MiB -> 4KiB\n"
                                      "services/app/sites/site-b/address: \"127.10.2.1\" -> none\n"
                                      "services/app/takeover/app/within: 30m -> 1s\n"
                                      "services/other/sites/site-a/health: none -> \"http://x/\"\n");
    free(after);
}

TEST(a_default_that_is_written_out_is_no_difference)
{
    expect_services(
        "services:\n" PAIR
        "      - { step: a, action: http, with: {} }\n      - { step: b, action: http, with: { method: GET } }\n"
        "      - { step: c, action: http, with: { status: 204 } }\n",
        "");
    assert_string_equal(services->services[0].takeover[0].with, "");
    assert_string_equal(services->services[0].takeover[1].with, "");
    assert_says(services->services[0].takeover[2].with, "204");
}

/* Of two standbys that are equally fit, the first is promoted. */
TEST(another_order_is_a_difference)
{
    struct service_config *before = &services->services[0], *after = &services->services[1];
    struct changes changes = { "" };

    expect_services(full, "");
    *after = *before;
    after->sites[0] = before->sites[1];
    after->sites[1] = before->sites[0];
    assert_int_equal(service_diff(before, after, &context, note_change, &changes), 1);
    assert_string_equal(changes.text, "services/app/sites: site-a before site-b -> site-b before site-a\n");
}

TEST(a_timing_rule_that_does_not_hold_is_named_with_its_numbers)
{
    const struct raft_timing slow = { .heartbeat_ms = 500, .election_ms = 3000 };
    const char *said;

    expect_services("services:\n" SERVICE("app", "    timing: { ttl: 1s }\n") SITE("site-a", "10.0.0.1", "")
                        SITE("site-b", "10.0.0.2", ""),
                    "6:20: timing of service 'app': ttl - margin (800 ms) must be at least renew + 4 * election + 2 * "
                    "RTT (1560 ms: renew 300, election 300, RTT 30): raise ttl or choose a faster node timing\n");
    /* The cluster's own election counts, not the profile's. */
    memset(&offline, 0, sizeof offline);
    said = read_services(services, full, &slow);
    assert_non_null(strstr(said, "10:20: timing of service 'app': ttl - margin (2800 ms)"));
}

TEST(a_lag_that_the_probes_cannot_measure_is_refused)
{
    expect_services("services:\n" SERVICE("app", "    timing: { probe_interval: 6s }\n") SITE("site-a", "10.0.0.1", "")
                        SITE("site-b", "10.0.0.2", ""),
                    "6:31: max_lag_seconds of service 'app' must be at least twice its probe_interval (6000 ms): the "
                    "lag is measured in whole intervals, so a healthy standby would not be ready\n");
}

TEST(sites_must_exist_differ_and_hold_the_primary)
{
    expect_services("services:\n" SERVICE("app", "") SITE("site-b", "10.0.0.1", "") SITE("site-b", "10.0.0.2", ""),
                    "5:14: primary 'site-a' is none of the service's sites\n"
                    "10:15: site 'site-b' stands twice in service 'app'\n");
    expect_services("services:\n" SERVICE("app", "") SITE(
                        "site-a", "10.0.0.1", "") "      - { site: site-b, postgres: { host: 10.0.0.2, dbname: d } }\n",
                    "10:17: dbname is 'd' here and 'coord' at the first site: a standby's lag is read from what was "
                    "written at the primary, so write the same\n");
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", ""),
                    "6:5: key 'sites': 1 items; expected 2 to 6\n");
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", "")
                        SITE("site-b", "10.0.0.2", "        switch_off_else: [ pdu ]\n"),
                    "10:15: this site has switch_off_else, and no switch_off_program to try first\n");
}

#define OFF(name) "        switch_off_program: " name "\n"
#define OUTLETS(names) OFF("board") "        switch_off_else: [ " names " ]\n"

TEST(an_outlet_that_stands_twice_would_leave_the_other_supply_on)
{
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", OUTLETS("pdu1, pdu1"))
                        SITE("site-b", "10.0.0.2", OUTLETS("pdu1, pdu2")),
                    "11:34: agent 'pdu1' stands twice in switch_off_else: name each outlet of the machine\n");
}

TEST(at_one_node_an_agents_name_means_one_sites_machine)
{
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", OFF("off"))
                        SITE("site-b", "10.0.0.2", OFF("off")) SERVICE("web", "") SITE("site-a", "10.0.0.3", OFF("off"))
                            SITE("site-b", "10.0.0.4", OFF("off")),
                    "");
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", OUTLETS("pdu"))
                        SITE("site-b", "10.0.0.2", OFF("pdu")) SITE("site-c", "10.0.0.3", ""),
                    "15:29: agent 'pdu' is also for site-a of service 'app', so site-c would switch the wrong machine "
                    "off: give each its own name\n");
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", "")
                        SITE("site-b", "10.0.0.2", OFF("off")) SERVICE("web", "") SITE("site-a", "10.0.0.3", "")
                            SITE("site-c", "10.0.0.4", OFF("off")),
                    "25:29: agent 'off' is also for site-b of service 'app', so site-a would switch the wrong machine "
                    "off: give each its own name\n");
}

static void keep_lack(void *text, const struct service_config *service, const struct allowed_lack *lack)
{
    (void)service;
    if (strstr(lack->what, "same command") != NULL)
        text_set(text, sizeof lack->what, "%s", lack->what);
}

/* At site-a. The host's agents are numbered from 1, and `devices` has a letter for each. */
static const char *twins(const char *devices)
{
    static struct allowed allowed;
    static char said[sizeof((struct allowed_lack *)NULL)->what];

    allowed.program_count = (uint8_t)strlen(devices);
    for (unsigned i = 0; i < allowed.program_count; i++) {
        allowed.programs[i] = (struct allowed_program){ .word_count = 1, .run = { "/fence" }, .option_count = 1 };
        text_set(allowed.programs[i].name, NAME_MAX_BYTES, "p%u", i + 1);
        text_set(allowed.programs[i].options[0], ALLOWED_WORD_MAX_BYTES, "ip=%c", devices[i]);
    }
    said[0] = '\0';
    actions_lack(&services->services[0], (struct site_names){ 0 }, 0, &allowed, keep_lack, said);
    return said;
}

TEST(an_agent_that_was_copied_and_only_renamed_is_found_at_its_host)
{
    expect_services("services:\n" SERVICE("app", "")
                        SITE("site-a", "10.0.0.1", OFF("p6") "        watchdog_program: p5\n")
                            SITE("site-b", "10.0.0.2", OFF("p1") "        switch_off_else: [ p2, p3 ]\n")
                                SITE("site-c", "10.0.0.3", OFF("p4")),
                    "");
    assert_string_equal(twins("abcdef"), "");
    assert_string_equal(twins("aacdea"), ""); /* one machine on both levels; and site-a never runs its own agent */
    assert_says(twins("abbdef"), "agents p2 and p3 are the same command for two outlets, so a failover cannot rely");
    assert_says(twins("abcaef"), "agents p1 and p4 are the same command for two sites");
    assert_says(twins("abcddf"), "agents p5 and p4 ");
    assert_string_equal(twins("ab"), ""); /* those that are missing are told in other words */
}

TEST(one_server_belongs_to_one_site_of_one_service_and_one_name_too)
{
    expect_services(
        "services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.2", "")
            SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.3", ""),
        "13:11: service 'app' stands twice\n"
        "19:27: 10.0.0.1 port 5432 already belongs to service 'app': one PostgreSQL, one site of one service\n");
    expect_services(
        "services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.1", ""),
        "11:27: 10.0.0.1 port 5432 already belongs to service 'app': one PostgreSQL, one site of one service\n");
    expect_services(
        "services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.1", "")
            SERVICE("shop", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.3", ""),
        "11:27: 10.0.0.1 port 5432 already belongs to service 'app': one PostgreSQL, one site of one service\n"
        "19:27: 10.0.0.1 port 5432 already belongs to service 'app': one PostgreSQL, one site of one service\n");
}

TEST(the_longest_text_is_printed)
{
    char file[2000], *printed;

    text_set(file, sizeof file,
             "services:\n" PAIR "      - { step: a, action: http }\n    notify: [ { to: chat, text: x%0*d } ]\n",
             NOTIFY_TEXT_MAX_BYTES - 2, 7);
    expect_services(file, "");
    printed = services_print(services, &context);
    assert_non_null(strstr(printed, services->services[0].notify[0].text));
    free(printed);
}

/* The keys of an action stand and are refused as all others, at their place. */
TEST(no_services_is_a_configuration_too)
{
    expect_services("services: []\n", "");
    assert_int_equal(services->count, 0);
}

TEST(the_sample_lacks_a_second_site_and_nothing_else)
{
    char *text = reference_sample(&services_record);
    const char *said;

    memset(&offline, 0, sizeof offline);
    said = read_services(services, text, NULL);
    assert_non_null(strstr(said, "key 'sites': 1 items; expected 2 to 6"));
    assert_ptr_equal(strchr(said, '\n'), said + strlen(said) - 1);
    free(text);
}
