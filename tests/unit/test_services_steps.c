/* The steps, runbooks and receivers in a services file: what may be written, and where a mistake is. */
#include "services_fixture.h"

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

#define HEALTH(host) "        health: http://" host ":8080/health\n"

TEST(a_sites_health_is_not_asked_at_another_site)
{
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", HEALTH("10.0.0.1"))
                        SITE("site-b", "10.0.0.2", HEALTH("10.0.0.1")),
                    "14:17: this asks the application at site-a: write the URL of site-b's own\n");
    expect_services("services:\n" SERVICE("app", "") SITE("site-a", "10.0.0.1", HEALTH("a.org"))
                        SITE("site-b", "10.0.0.2", HEALTH("a.org")),
                    "");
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

#define WITH_REDIS(name, net, keys)                                                                                    \
    SERVICE(name, "")                                                                                                  \
    SITE("site-a", net ".1", "")                                                                                       \
    SITE("site-b", net ".2", "") "    takeover:\n      - { step: r, action: redis, with: { " keys " } }\n"

TEST(a_redis_moves_with_only_one_service)
{
    expect_services("services:\n" WITH_REDIS("one", "10.0.0", "login: r") WITH_REDIS("two", "10.0.1", "login: r"),
                    "27:28: `login: r` moves with service 'one' already: give each service its own\n");
    expect_services("services:\n" WITH_REDIS("one", "10.0.0", "login: r") WITH_REDIS("two", "10.0.1", "login: s"), "");
    expect_services("services:\n" WITH_REDIS("one", "10.0.0", "login: r")
                        WITH_REDIS("two", "10.0.1", "login: r, command: ping"),
                    "");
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

static void expect_of_step(const char *before, const char *step, const char *after, const char *mistake)
{
    char text[900];

    text_set(text, sizeof text,
             "services: [ { name: app, primary: site-a, %s [ { step: a, %s } ] %s,\n"
             "  sites: [ { site: site-a, address: 10.0.0.1, postgres: { host: 10.0.0.1 } }, { site: site-b, postgres: "
             "{ host: 10.0.0.2 } } ] } ]\n",
             before, step, after);
    assert_says(read_services(services, text, NULL), mistake);
}

TEST(a_step_that_can_never_work_where_it_stands_is_refused)
{
    const char *sql = "action: sql, with: { login: l, statement: x }",
               *elsewhere = "step 'a' works only at the primary";

    expect_of_step("takeover:", "early: true, action: sql, with: { login: l, statement: x }", "", elsewhere);
    expect_of_step("on_leave: r, runbooks: [ { runbook: r, steps:", sql, "} ]", elsewhere);
    expect_of_step("on_abort: r, runbooks: [ { runbook: r, steps:", sql, "} ]", elsewhere);
    expect_of_step("takeover:", "action: redis, with: { login: l, command: follow }", "", "follow itself");
    expect_of_step("takeover:", "action: wait, with: { for: 5m }", "", "raise `within`");
    expect_of_step("takeover:", "action: http, with: { at_site: true }", "", "every site needs the key 'address'");
    expect_of_step("takeover:", "action: http, with: { url: 'http://a/', method: HEAD, body: x }", "",
                   "HEAD sends no 'body'");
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
