/* What the tests of DNS share: a loop, a real Knot and a real BIND for the same zone, and a resolver that asks BIND. */
#ifndef TESTS_DNS_RIG_H
#define TESTS_DNS_RIG_H

#include "dns_servers.h"
#include "io/resolve.h"

extern uv_loop_t loop;
extern struct resolver *resolver;
extern struct dns_server knot, bind_server;

/* For cmocka: the group's setup and teardown, and a teardown for each test, which may fail while a server is frozen. */
int dns_rig_open(void **state);
int dns_rig_close(void **state);
int dns_rig_thaw(void **state);
/* Returns when it is closed. */
void close_resolver(struct resolver *r);

/* Versions of clang-format disagree about braces in a macro. */
/* clang-format off */
#define FOR_BOTH(test)                                                                                                 \
    { #test " (Knot)", test, NULL, dns_rig_thaw, &knot }, { #test " (BIND)", test, NULL, dns_rig_thaw, &bind_server }
/* clang-format on */

#endif
