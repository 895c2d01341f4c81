#include "server/gateway/endpoint/mailbox.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/gateway/endpoint/limits.h"

static bool read_one(void *ctx)
{
    struct mailbox *box = ctx;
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

void mailbox_init(struct mailbox *box,
                  uv_loop_t *loop,
                  void (*read)(void *ctx, struct letter *letter),
                  void *ctx)
{
    *box = (struct mailbox){.read = read, .ctx = ctx, .lock = PTHREAD_MUTEX_INITIALIZER};
    STAILQ_INIT(&box->letters);
    bell_init(&box->bell, loop, read_one, box, RELAY_LETTERS_PER_TURN);
}

void mailbox_close(struct mailbox *box)
{
    while (read_one(box)) {
    }
    bell_close(&box->bell);
}

void mailbox_post(struct mailbox *box, struct letter letter)
{
    struct letter *posted = malloc(sizeof *posted);
    ensure(posted != NULL);
    *posted = letter;
    pthread_mutex_lock(&box->lock);
    STAILQ_INSERT_TAIL(&box->letters, posted, link);
    pthread_mutex_unlock(&box->lock);
    bell_ring(&box->bell);
}
