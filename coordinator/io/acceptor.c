#include "io/acceptor.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/memory.h"

#define BACKLOG 1024 /* connections that come while the loop is busy; if it is full, a dial waits a second */
#define PAUSE_MS 100

struct acceptor {
    uv_poll_t poll;
    uv_timer_t pause;
    unsigned handles_open;
    int fd;
    acceptor_cb accepted;
    void *ctx;
};

static void watch(uv_timer_t *pause);

static void on_readable(uv_poll_t *poll, int uv_status, int events)
{
    struct acceptor *a = poll->data;
    int fd = uv_status;

    (void)events;
    for (unsigned i = 0; i < ACCEPTS_IN_A_ROW && fd >= 0 && !uv_is_closing((uv_handle_t *)poll); i++) {
        fd = accept4(a->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0)
            a->accepted(a->ctx, fd);
        else
            fd = uv_translate_sys_error(errno);
    }
    if (fd >= 0 || fd == UV_EAGAIN || fd == UV_ECONNABORTED || fd == UV_EINTR)
        return;
    ASSERT(uv_poll_stop(poll) == 0 && uv_timer_start(&a->pause, watch, PAUSE_MS, 0) == 0);
    a->accepted(a->ctx, fd);
}

static void watch(uv_timer_t *pause)
{
    struct acceptor *a = pause->data;

    ASSERT(uv_poll_start(&a->poll, UV_READABLE, on_readable) == 0);
}

/* uv_tcp_bind() keeps "address in use" for a later call. listen() would then choose a port of its own. */
static int bind_error(const uv_handle_t *bound)
{
    struct sockaddr_storage address;
    int length = sizeof address;

    return bound->type == UV_TCP ? uv_tcp_getsockname((const uv_tcp_t *)bound, (struct sockaddr *)&address, &length)
                                 : 0;
}

int acceptor_start(uv_handle_t *bound, acceptor_cb accepted, void *ctx, struct acceptor **out)
{
    struct acceptor *a;
    int fd, failed = bind_error(bound);

    if (failed != 0)
        return failed;
    ASSERT(uv_fileno(bound, &fd) == 0);
    if (listen(fd, BACKLOG) != 0)
        return uv_translate_sys_error(errno);
    a = memory_zeroed(sizeof *a);
    *a = (struct acceptor){ .handles_open = 2, .fd = fd, .accepted = accepted, .ctx = ctx };
    ASSERT(uv_poll_init(bound->loop, &a->poll, fd) == 0 && uv_timer_init(bound->loop, &a->pause) == 0);
    a->poll.data = a->pause.data = a;
    watch(&a->pause);
    *out = a;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct acceptor *a = handle->data;

    if (--a->handles_open == 0)
        free(a);
}

void acceptor_close(struct acceptor *a)
{
    if (a == NULL)
        return;
    uv_close((uv_handle_t *)&a->poll, on_closed);
    uv_close((uv_handle_t *)&a->pause, on_closed);
}
