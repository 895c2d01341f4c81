#include "server/system/tasks/wakeup.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "rpc/base/ensure.h"

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct wakeup *wakeup = poll->data;
    eventfd_t count;
    (void)events;
    ensure(status == 0);
    eventfd_read(wakeup->fd, &count);
    for (int i = 0; i < wakeup->batch_max; i++) {
        if (!wakeup->consume(wakeup->ctx)) {
            return;
        }
    }
    wakeup_send(wakeup); /* the next iteration consumes the rest */
}

void wakeup_init(struct wakeup *wakeup,
                 uv_loop_t *loop,
                 bool (*consume)(void *ctx),
                 void *ctx,
                 int batch_max)
{
    *wakeup = (struct wakeup){.consume = consume, .ctx = ctx, .batch_max = batch_max};
    wakeup->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    ensure(wakeup->fd >= 0);
    ensure(uv_poll_init(loop, &wakeup->poll, wakeup->fd) == 0);
    wakeup->poll.data = wakeup;
    ensure(uv_poll_start(&wakeup->poll, UV_READABLE, on_readable) == 0);
}

void wakeup_close(struct wakeup *wakeup)
{
    uv_close((uv_handle_t *)&wakeup->poll, NULL);
    close(wakeup->fd);
}

void wakeup_send(struct wakeup *wakeup)
{
    ensure(eventfd_write(wakeup->fd, 1) == 0);
}
