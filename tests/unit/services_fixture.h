/* Pieces of a services file, and its reader. */
#ifndef COORD_TEST_SERVICES_FIXTURE_H
#define COORD_TEST_SERVICES_FIXTURE_H

#include "action/action.h"
#include "base/text.h"
#include "config/services.h"
#include "tests/test.h"
#include "yaml_fixture.h"

#define SERVICE(name, extra)                                                                                           \
    "  - name: " name "\n    profile: metro\n    mode: auto\n    primary: site-a\n" extra "    sites:\n"
#define SITE(name, host, extra)                                                                                        \
    "      - site: " name "\n        postgres: { host: " host ", port: 5432 }\n        address: " host "\n" extra
#define PAIR SERVICE("app", "") SITE("site-a", "10.0.0.1", "") SITE("site-b", "10.0.0.2", "") "    takeover:\n"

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

static inline const char *read_services(struct services_config *into, const char *text, const struct raft_timing *raft)
{
    struct yaml *y = yaml_from_bytes("s.yaml", text, strlen(text));

    context = (struct services_context){ services_offline_names(&offline), raft };
    memset(into, 0, sizeof *into);
    services_read(into, y, &context);
    return mistakes_of(y);
}

static inline void expect_services(const char *text, const char *mistakes)
{
    memset(&offline, 0, sizeof offline);
    assert_string_equal(read_services(services, text, NULL), mistakes);
}

#endif
