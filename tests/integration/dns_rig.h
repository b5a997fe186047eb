/* What the tests of DNS share: a loop, a real Knot and a real BIND for the same zone, and a resolver that asks BIND. */
#ifndef TESTS_DNS_RIG_H
#define TESTS_DNS_RIG_H

#include "dns_servers.h"
#include "io/resolve.h"
#include "tests/test.h"

extern uv_loop_t loop;
extern struct resolver *resolver;
extern struct dns_server knot, bind_server;

/* For cmocka: the group's setup and teardown, and a teardown for each test, which may fail while a server is frozen. */
int dns_rig_open(void **state);
int dns_rig_close(void **state);
int dns_rig_thaw(void **state);
/* Returns when it is closed. */
void close_resolver(struct resolver *r);

/* A test that runs once for each server: TEST_ON_BOTH(name, const struct dns_server *s). */
/* clang-format off */
#define TEST_ON_BOTH(name, parameter) \
    static void name(parameter); \
    static void name##_run(void **state) { name(*state); } \
    TEST_ADD(name##_knot, { #name " (Knot)", name##_run, NULL, NULL, &knot }) \
    TEST_ADD(name##_bind, { #name " (BIND)", name##_run, NULL, NULL, &bind_server }) \
    static void name(parameter)
/* clang-format on */

#endif
