/* The services file: what may be written, where a mistake is, and that it is printed as it was read. */
#include "action/action.h"
#include "base/text.h"
#include "config/reference.h"
#include "config/services.h"
#include "tests/test.h"
#include "yaml_fixture.h"

#define SERVICE(name, extra)                                                                                           \
    "  - name: " name "\n    profile: metro\n    mode: auto\n    primary: site-a\n" extra "    sites:\n"
#define SITE(name, host, extra)                                                                                        \
    "      - site: " name "\n        postgres: { host: " host ", port: 5432 }\n        address: " host "\n" extra

static const char full[] =
    "services:\n"
    "  - name: app\n    profile: metro\n    mode: auto\n    tier: 2\n    primary: site-a\n    accept_vm_pause: true\n"
    "    max_lag: 1MiB\n    max_lag_seconds: 7\n    timing: { ttl: 3s, hold_down: 5s, fall: 4 }\n    sites:\n"
    "      - site: site-a\n        postgres: { host: 127.10.1.1, port: 5433, user: \"a\\\"b\", dbname: d, password: pw "
    "}\n"
    "        health: \"http://127.10.1.1:8080/health\"\n        address: 127.10.1.1\n"
    "      - site: site-b\n        postgres: { host: db.example.org, dbname: d }\n        address: 127.10.2.1\n"
    "    takeover:\n"
    "      - step: dns\n        action: rfc2136\n        with: { zone: example.test., name: App.Example.Test, ttl: 1, "
    "servers: [ "
    "\"127.0.0.1:5353\" ], key: tsig }\n"
    "      - { step: app, action: run, with: { program: start-app }, within: 30m }\n"
    "      - { step: health, action: http, after: [ dns, app ] }\n"
    "    runbooks:\n"
    "      - runbook: breach\n        steps:\n"
    "          - { step: sessions, action: redis, with: { login: redis, command: flush } }\n"
    "      - runbook: restore\n        steps:\n"
    "          - { step: beside, action: run, with: { program: restore } }\n"
    "          - { step: back, action: run, with: { program: copy }, after: [ beside ], approve: true }\n"
    "  - name: other\n    primary: site-b\n    drills: { switchover: monthly, move_day: sunday }\n    sites:\n"
    "      - { site: site-a, postgres: { host: 10.0.0.1 } }\n      - { site: site-b, postgres: { host: 10.0.0.2 } }\n";

static struct services_config the_services, *services = &the_services;
static struct services_offline offline;
static struct services_context context; /* of the last read */

static const char *read_services(struct services_config *into, const char *text, const struct raft_timing *raft)
{
    struct yaml *y = yaml_from_bytes("s.yaml", text, strlen(text));

    context = (struct services_context){ services_offline_names(&offline), raft };
    memset(into, 0, sizeof *into);
    services_read(into, y, &context);
    return mistakes_of(y);
}

static void expect_services(const char *text, const char *mistakes)
{
    memset(&offline, 0, sizeof offline);
    assert_string_equal(read_services(services, text, NULL), mistakes);
}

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

#define PAIR SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.2", "") "    takeover:\n"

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
TEST(each_action_has_keys_of_its_own)
{
    const char *said;

    memset(&offline, 0, sizeof offline);
    said = read_services(services, "services:\n" PAIR "      - step: a\n        action: levitate\n", NULL);
    assert_non_null(strstr(said, "14:9: 'levitate' is none of rfc2136, route53"));
    expect_services("services:\n" PAIR "      - { step: b, action: run, with: { program: start-app, force: 9 } }\n"
                    "      - step: c\n        action: rfc2136\n        with: { zone: a.org, name: x.b.org, servers: [ "
                    "\"10.0.0.1:53\" ], key: tsig }\n",
                    "14:61: unknown key 'force'; expected one of program, check\n"
                    "17:15: name x.b.org is not in zone a.org\n");
    expect_services("services:\n" PAIR
                    "      - step: k\n        action: kubernetes\n        with: { cluster: dr, replicas: 2 }\n"
                    "      - step: l\n        action: kubernetes\n        with: { cluster: dr, apply: /etc, workloads: "
                    "[ pod/x ] }\n",
                    "16:15: key 'replicas' needs the key 'workloads'\n"
                    "19:37: key 'apply': expected a path inside of `manifests` (overlays/production), got '/etc'\n"
                    "19:56: key 'workloads': expected deployment/NAME or statefulset/NAME, got 'pod/x'\n");
    expect_services(
        "services:\n" PAIR
        "      - step: m\n        action: notify\n        with: { to: chat, text: \"{sevice} moved\" }\n"
        "      - step: n\n        action: notify\n        with: { to: m, text: x, recipients: [ a@b.org ] }\n"
        "      - step: o\n        action: notify\n        with: { to: mail, text: x, from: \"a@b.org\\nBcc: c\" }\n"
        "      - { step: p, action: notify, with: { to: p, kind: pagerduty, text: x, subject: \"{time}\" } }\n",
        "16:15: nothing is known for {sevice}; {service}, {site}, {operation}, {epoch} and {time} are\n"
        "19:15: a mail needs both `recipients` and `from`\n"
        "22:42: key 'from': expected a mail address (ops@example.org), got 'a@b.org\nBcc: c'\n"
        "23:42: the subject names the incident, so with {time} a second try would open another one, and no step could "
        "resolve it: put {time} into `text`\n");
    expect_services("services:\n" PAIR "      - { step: d, action: http, with: { method: POST } }\n",
                    "14:40: method POST needs the key 'url'\n");
    expect_services("services:\n" PAIR "      - { step: d, action: http, with: { method: HEAD, contains: ok } }\n",
                    "14:40: the answer to HEAD has no text for 'contains': write method: GET\n");
    expect_services("services:\n" PAIR "      - { step: p, action: person, with: { does: \"Call them\" } }\n",
                    "14:28: step 'p' asks a person: it needs `approve: true`\n");
    expect_services("services:\n" PAIR "      - step: e\n        action: route53_sets\n"
                    "        with: { zone: Z1, name: a.org, also: [ b.a.org, A.org. ] }\n",
                    "16:15: key 'also': A.org. stands there twice, or is `name`\n");
    expect_services("services:\n" PAIR "      - step: e\n        action: route53_sets\n"
                    "        with: { zone: Z1, name: a.org, region: eu-west-1 }\n",
                    "16:15: https://route53.amazonaws.com takes only region: us-east-1, wherever the service runs\n");
    expect_services("services:\n" SERVICE("app", "") SITE(
                        "site-a", "10.0.0.1",
                        "") "      - { site: site-b, postgres: { host: 10.0.0.2 } }\n    takeover:\n"
                            "      - { step: c, action: route53, with: { zone: Z1, name: a.org, credentials: aws } }\n",
                    "10:9: site 'site-b' needs key 'address': step 'c' points DNS at it\n");
    expect_services(
        "services:\n" SERVICE("app", "") SITE(
            "site-a", "10.0.0.1",
            "") "      - { site: site-b, requests: \"http://10.0.0.2/metrics#hits\", postgres: { host: 10.0.0.2 } }\n",
        "7:9: site 'site-a' needs key 'requests', too: 'site-b' has it\n");
}

#define SAME                                                                                                           \
    SERVICE("app", "")                                                                                                 \
    SITE("site-a", "10.0.0.1", "") "      - { site: site-b, address: 10.0.0.1, postgres: { host: 10.0.0.2 } }\n"
#define DNS_STEP "    takeover:\n      - { step: c, action: route53, with: { zone: Z1, name: a.org } }\n"

TEST(dns_needs_two_addresses_to_move_between)
{
    expect_services("services:\n" SAME DNS_STEP, "10:34: every site has this address, so step 'c' would leave the "
                                                 "clients at the lost site: give each site its own\n");
    expect_services("services:\n" SAME SITE("site-c", "10.0.0.3", "") DNS_STEP, "");
}

#define ONE SERVICE("one", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.2", "") DNS_STEP
#define TWO_WITH(keys)                                                                                                 \
    SERVICE("two", "")                                                                                                 \
    SITE("site-a", "10.0.1.1", "")                                                                                     \
    SITE("site-b", "10.0.1.2", "") "    takeover:\n      - { step: c, action: route53, with: { " keys " } }\n"

TEST(a_name_follows_only_one_service)
{
    expect_services("services:\n" ONE TWO_WITH("zone: Z1, name: b.a.org, also: [ A.org. ]"),
                    "27:28: A.org. follows service 'one' already: give each service a name of its own\n");
    expect_services("services:\n" ONE TWO_WITH("zone: /hostedzone/Z1, name: a.org"),
                    "27:28: a.org follows service 'one' already: give each service a name of its own\n");
    expect_services("services:\n" ONE TWO_WITH("zone: Z2, name: a.org"), "");
    expect_services("services:\n" TWO_WITH("zone: Z1, name: '*.org'") ONE, "");
}

#define MIXED                                                                                                          \
    SERVICE("app", "")                                                                                                 \
    SITE("site-a", "10.0.0.1", "") "      - { site: site-b, address: '2001:db8::1', postgres: { host: 10.0.0.2 } }\n"

TEST(a_step_that_replaces_one_type_of_record_needs_addresses_of_one_kind)
{
    expect_services(
        "services:\n" MIXED "    takeover:\n      - { step: c, action: rfc2136, with: { zone: a.org, name: a.org, "
        "servers: [ '10.0.0.9:53' ], key: k } }\n",
        "10:34: step 'c' would leave the old site's record in place: make the addresses all IPv4 or all IPv6\n");
    expect_services("services:\n" MIXED DNS_STEP, "");
}

TEST(a_step_waits_for_others_above_it)
{
    expect_services("services:\n" PAIR "      - { step: health, action: http, after: [ app ] }\n"
                    "      - { step: app, action: run, with: { program: x } }\n"
                    "      - { step: app, action: run, with: { program: x } }\n"
                    "      - { step: promote, action: run, with: { program: x } }\n",
                    "14:48: step 'app' stands below 'health': move it above\n"
                    "16:17: another step is called 'app' already\n"
                    "17:17: another step is called 'promote' already\n");
}

TEST(receivers_are_checked_before_the_outage)
{
    expect_services(
        "services:\n" PAIR "      - { step: health, action: http }\n    notify:\n"
        "      - { to: chat, resolved: \"{when}\" }\n      - { to: chat }\n      - { to: mail, from: a@b.org }\n      "
        "- { to: page, kind: statuspage }\n",
        "16:15: nothing is known for {when}; {service}, {site}, {since}, {time}, {duration}, {cause}, {eta}, "
        "{next_update} and {status} are\n"
        "17:15: receiver 'chat' stands twice: list its secret under a second name\n"
        "18:15: a mail needs both `recipients` and `from`\n"
        "19:15: a status page is public, and coord's own texts name sites and commands: write `text` and `resolved`\n");
}

TEST(early_steps_point_no_name_and_wait_for_no_later_step)
{
    expect_services(
        "services:\n" PAIR "      - { step: health, action: http, on_failure: abort }\n"
        "      - { step: dns, action: route53, with: { zone: Z1, name: a.org }, early: true, after: [ health ] }\n    "
        "on_abort: undo\n",
        "14:17: step 'health' runs after the point of no return, and cannot abort: write `on_failure: ask`\n"
        "15:17: step 'dns' is early, and waits for 'health', which is not\n"
        "15:30: step 'dns' points DNS at a site: it cannot be early, since nobody writes there yet\n"
        "16:15: no runbook 'undo' stands under `runbooks`\n");
}

TEST(a_step_at_the_other_sites_neither_reaches_a_primary_nor_holds_a_takeover_up)
{
    expect_services(
        "services:\n" PAIR "      - { at: others, step: fine, action: http, on_failure: ask }\n"
        "      - { at: others, step: dns, action: cloudflare, with: { zone: 023e105f4ecef8ad9ca31a8372d0c353, name: "
        "a.org, token: t } }\n"
        "      - { at: others, step: soon, action: http, early: true }\n"
        "      - { at: others, step: stop, action: http }\n    on_leave: leave\n    runbooks:\n"
        "      - { runbook: breach, steps: [ { at: others, step: a, action: http } ] }\n"
        "      - { runbook: leave, steps: [ { at: others, step: b, action: http } ] }\n"
        "      - { runbook: drill-isolated, steps: [ { at: others, step: c, action: wait, with: { for: 1s } } ] }\n",
        "15:15: step 'dns' cannot run at the other sites: it would point DNS at a site where nobody writes\n"
        "16:15: step 'soon' cannot run at the other sites: an early step would reach the primary while that still "
        "serves\n"
        "17:15: step 'stop' cannot run at the other sites: a broken site would hold the takeover up for good; add "
        "`on_failure: continue` or `ask`\n"
        "21:42: step 'b' cannot run at the other sites: this runbook must not reach the primary's site\n"
        "22:51: step 'c' cannot run at the other sites: this runbook must not reach the primary's site\n");
}

TEST(a_statement_runs_only_at_the_primary)
{
    expect_services("services:\n" PAIR
                    "      - { at: others, step: a, action: sql, with: { login: l, statement: x } }\n",
                    "14:15: step 'a' cannot run at the other sites: its action works only at the primary\n");
}

TEST(a_step_at_the_other_sites_counts_once_for_each)
{
    char file[2000] = "services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.2", "")
        SITE("site-c", "10.0.0.3", "") "    takeover:\n";

    for (int i = 0; i < TAKEOVER_MAX / 2; i++)
        text_add(file, sizeof file, "      - { step: s%d, action: http, at: others, on_failure: ask }\n", i);
    expect_services(file, "");
    text_add(file, sizeof file, "      - { step: health, action: http }\n");
    expect_services(file, "17:17: a step with `at: others` counts once for each other site, so this list has 11, and "
                          "10 fit: join some in a program\n");
}

TEST(a_runbook_has_a_name_and_steps_like_those_of_a_takeover)
{
    expect_services("services:\n" PAIR "      - { step: health, action: http }\n    runbooks:\n"
                    "      - runbook: one\n        steps: [ { step: health, action: http, after: [ later ] } ]\n"
                    "      - runbook: one\n        steps: [ { step: call, action: person, with: { does: x } } ]\n",
                    "17:57: no step 'later' stands above 'health'\n"
                    "18:18: runbook 'one' stands twice\n"
                    "19:40: step 'call' asks a person: it needs `approve: true`\n");
    expect_services(
        "services:\n" PAIR "      - { step: health, action: http }\n    runbooks:\n"
        "      - runbook: one\n        steps: [ { step: dns, action: route53, with: { zone: Z1, name: a.org } } ]\n",
        "17:39: step 'dns' points DNS at a site: it belongs to `takeover`, since a runbook moves nothing\n");
    expect_services("services:\n" PAIR "      - { step: health, action: http }\n    runbooks:\n"
                    "      - runbook: one\n",
                    "16:9: missing required key 'steps': a list of mappings (each begins with '- ')\n");
}

TEST(all_runbooks_together_must_fit_a_log_entry)
{
    char text[6000] = "services:\n" PAIR "      - { step: health, action: http }\n    runbooks:\n";

    for (unsigned i = 0; i < RUNBOOK_STEPS_MAX; i++) {
        if (i % (RUNBOOK_STEPS_MAX / RUNBOOKS_MAX) == 0)
            text_add(text, sizeof text, "      - runbook: r%u\n        steps:\n", i);
        text_add(text, sizeof text, "          - { step: s%u, action: http }\n", i);
    }
    expect_services(text, "");
    text_add(text, sizeof text, "          - { step: more, action: http }\n");
    expect_services(text, "16:18: the runbooks have 41 steps together, and 40 fit: join some in a program\n");
}

/* What it runs, and where a secret is, stands on the host: whoever writes it here is told where it belongs. */
TEST(the_services_file_names_programs_and_secrets_and_never_holds_one)
{
    expect_services(
        "services:\n" SERVICE("app", "") "      - site: site-a\n        postgres: { host: 10.0.0.1, password: "
                                         "\"file:/etc/coord/postgres.password\" }\n        address: 10.0.0.1\n" SITE(
                                             "site-b", "10.0.0.2",
                                             "") "    takeover:\n"
                                                 "      - { step: a, action: run, with: { program: [ /bin/run, x ] } "
                                                 "}\n"
                                                 "      - { step: b, action: run, with: { program: /bin/run } }\n"
                                                 "      - step: c\n        action: rfc2136\n        with: { key: "
                                                 "\"env:KEY\" }\n",
        "8:47: key 'password': expected a name (a-z, 0-9 and '-', at most 31), got "
        "'file:/etc/coord/postgres.password'; where it is stands in each node's file, under secrets: - { name: "
        "postgres, from: \"file:/PATH\", for: [ \"HOST\" ] }; here write password: postgres\n"
        "14:50: key 'program': expected the name of a program that the hosts' own files list, got a list; what it runs "
        "stands in the file of each node of the site, under programs: - { name: start-app, run: [ "
        "\"/path/to/program\", \"argument\" ] }; here write program: start-app\n"
        "15:50: key 'program': expected the name of a program that the hosts' own files list, got '/bin/run'; what it "
        "runs stands in the file of each node of the site, under programs: - { name: start-app, run: [ "
        "\"/path/to/program\", \"argument\" ] }; here write program: start-app\n"
        "18:15: missing required key 'zone': a DNS name\n"
        "18:15: missing required key 'name': a DNS name of at most 237 bytes\n"
        "18:15: missing required key 'servers': a list, each a numeric address and port (127.0.0.1:7400)\n"
        "18:22: key 'key': expected the name of a secret that the hosts' own files list, got 'env:KEY'; where it is "
        "stands in each node's file, under secrets: - { name: tsig, from: \"file:/PATH\" }; here write key: tsig\n");
}

static const char *mistakes_of_a_name(const char *with, int name_bytes)
{
    char text[1000], label[61];

    text_set(label, sizeof label, "%060d", 0);
    text_set(text, sizeof text, "services:\n%s%s%s", SERVICE("app", ""), SITE("site-a", "10.0.0.1", ""),
             SITE("site-b", "10.0.0.2", ""));
    text_add(text, sizeof text, "    takeover: [ { step: dns, %s, name: %.*s.%s.%s.%s.test } } ]\n", with,
             name_bytes - 188, label, label, label, label);
    memset(&offline, 0, sizeof offline);
    return read_services(services, text, NULL);
}

TEST(every_dns_action_refuses_a_name_that_leaves_no_room_for_its_sentinel)
{
    static const char *const steps[] = {
        "action: rfc2136, with: { zone: test, servers: [ \"127.0.0.1:53\" ], key: tsig",
        "action: route53, with: { zone: Z2FDTNDATAQYW2",
        "action: cloudflare, with: { zone: 023e105f4ecef8ad9ca31a8372d0c353, token: cloudflare",
    };

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        assert_string_equal(mistakes_of_a_name(steps[i], 237), "");
        assert_non_null(
            strstr(mistakes_of_a_name(steps[i], 238), "key 'name': expected a DNS name of at most 237 bytes"));
    }
}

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

/* A step of a drill of `other`, beside the takeover of `app`. */
static void expect_of_drill(const char *runbook, const char *step, const char *mistake)
{
    char text[sizeof full + 900];
    const char *said;

    (void)snprintf(text, sizeof text,
                   "%s    takeover: [ { step: k, action: kubernetes, with: { cluster: c, namespace: shop, apply: a } },"
                   " { step: w, action: route53_sets, with: { zone: Z1, name: '*.shop.test' } } ]\n"
                   "    on_leave: leave\n    on_abort: undo\n"
                   "    runbooks: [ { runbook: %s, steps: [ { step: x, %s } ] },"
                   " { runbook: leave, steps: [ { step: y, action: run, with: { program: stop-app } } ] },"
                   " { runbook: undo, steps: [ { step: z, action: run, with: { program: cool-app } } ] } ]\n",
                   full, runbook, step);
    said = read_services(services, text, NULL);
    if (mistake[0] == '\0' || strstr(said, mistake) == NULL)
        assert_string_equal(said, mistake);
}

TEST(each_removal_of_a_drill_has_a_name_of_its_own)
{
#define WAITS "action: wait, with: { for: 1s }"
    expect_of_drill("drill-isolated",
                    WAITS " }, { step: start-the-application-in-eu, " WAITS
                          " }, { step: start-the-application-in-us, " WAITS,
                    "must differ in their first 24 letters");
    expect_of_drill("drill-isolated",
                    WAITS " }, { step: start-the-application-at, " WAITS " }, { step: start-the-application-a, " WAITS,
                    "");
}

TEST(a_drill_may_not_name_what_any_service_uses)
{
    expect_of_drill("drill-isolated", "action: route53_sets, with: { zone: Z1, name: drill.example.test }",
                    "cannot put back");
    expect_of_drill("drill-isolated", "action: kubernetes, with: { cluster: c, namespace: drill-other, apply: a }", "");
    expect_of_drill("drill-isolated", "action: kubernetes, with: { cluster: c, namespace: drill-app, apply: a }",
                    "needs `namespace: drill-other`");
    expect_of_drill("drill-isolated", "action: route53_sets, with: { zone: Z1, name: d.shop.test }",
                    "is a name of service 'other'");
    expect_of_drill("restore", "action: route53_sets, with: { zone: Z1, name: drill.example.test }",
                    "points DNS at a site");
    expect_of_drill("drill-isolated",
                    "action: route53_sets, with: { zone: Z1, name: d.example.test, also: [ app.example.test. ] }",
                    "is a name of service 'app'");
    expect_of_drill("drill-isolated", "action: run, with: { program: start-app }", "a `program` of its own");
    expect_of_drill("drill-teardown", "action: kubernetes, with: { cluster: c, namespace: drill-other, delete: a }",
                    "could delete production's objects");
    expect_of_drill("drill-teardown", "action: route53_sets, with: { zone: Z1, name: drill.example.test }",
                    "points DNS at a site");
    expect_of_drill("drill-teardown", "action: run, with: { program: tidy }, once: true", "leave `once` out");
    expect_of_drill("drill-teardown", "action: run, with: { program: start-app }", "a `program` of its own");
    expect_of_drill("drill-teardown", "action: run, with: { program: stop-app }", "like step 'y'");
    expect_of_drill("drill-teardown", "action: run, with: { program: cool-app }", "like step 'z'");
    expect_of_drill("drill-check", "action: kubernetes, with: { cluster: c, namespace: test, apply: a }", "");
    expect_of_drill("drill-check", "action: kubernetes, with: { cluster: c, namespace: shop, apply: a }",
                    "a `namespace` of its own");
    expect_of_drill("drill-check", "action: kubernetes, with: { cluster: c, apply: a }", "a `namespace` of its own");
}
