#include "dns_rig.h"

#include <signal.h>

uv_loop_t loop;
struct resolver *resolver;
struct dns_server knot, bind_server;

void close_resolver(struct resolver *r)
{
    bool closed = false;

    resolver_close(r, set_flag, &closed);
    while (!closed)
        (void)uv_run(&loop, UV_RUN_ONCE);
}

int dns_rig_open(void **state)
{
    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    dns_server_start(&knot, DNS_SERVER_KNOT);
    dns_server_start(&bind_server, DNS_SERVER_BIND);
    return uv_loop_init(&loop) != 0 || (resolver = resolver_create(&loop, bind_server.text, NULL)) == NULL;
}

int dns_rig_close(void **state)
{
    (void)state;
    dns_server_stop(&knot);
    dns_server_stop(&bind_server);
    close_resolver(resolver);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

int dns_rig_thaw(void **state)
{
    (void)state;
    dns_server_thaw(&knot);
    dns_server_thaw(&bind_server);
    return 0;
}
