#include "server/gateway/endpoint/mailbox.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/gateway/endpoint/limits.h"

static bool read_one(struct mailbox *box)
{
    pthread_mutex_lock(&box->lock);
    struct letter *letter = STAILQ_FIRST(&box->letters);
    if (letter != NULL) {
        STAILQ_REMOVE_HEAD(&box->letters, link);
    }
    pthread_mutex_unlock(&box->lock);
    if (letter == NULL) {
        return false;
    }
    box->read(box->ctx, letter);
    buf_close(&letter->bytes);
    free(letter);
    return true;
}

static void on_bell(uv_poll_t *poll, int status, int events)
{
    struct mailbox *box = poll->data;
    eventfd_t rings;
    (void)events;
    ensure(status == 0);
    eventfd_read(box->bell, &rings);
    for (int i = 0; i < RELAY_LETTERS_PER_TURN; i++) {
        if (!read_one(box)) {
            return;
        }
    }
    ensure(eventfd_write(box->bell, 1) == 0);
}

void mailbox_init(struct mailbox *box,
                  uv_loop_t *loop,
                  void (*read)(void *ctx, struct letter *letter),
                  void *ctx)
{
    *box = (struct mailbox){.read = read, .ctx = ctx, .lock = PTHREAD_MUTEX_INITIALIZER};
    STAILQ_INIT(&box->letters);
    box->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    ensure(box->bell >= 0 && uv_poll_init(loop, &box->poll, box->bell) == 0);
    box->poll.data = box;
    ensure(uv_poll_start(&box->poll, UV_READABLE, on_bell) == 0);
}

void mailbox_close(struct mailbox *box)
{
    while (read_one(box)) {
    }
    uv_close((uv_handle_t *)&box->poll, NULL);
    close(box->bell);
}

void mailbox_post(struct mailbox *box, struct letter letter)
{
    struct letter *posted = malloc(sizeof *posted);
    ensure(posted != NULL);
    *posted = letter;
    pthread_mutex_lock(&box->lock);
    STAILQ_INSERT_TAIL(&box->letters, posted, link);
    pthread_mutex_unlock(&box->lock);
    ensure(eventfd_write(box->bell, 1) == 0);
}
