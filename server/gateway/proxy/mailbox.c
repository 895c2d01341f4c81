#include "server/gateway/proxy/mailbox.h"

#include "rpc/base/memory.h"
#include "server/gateway/proxy/limits.h"

static bool read_one(void *ctx)
{
    struct mailbox *box = ctx;
    pthread_mutex_lock(&box->lock);
    struct message *message = STAILQ_FIRST(&box->messages);
    if (message != NULL) {
        STAILQ_REMOVE_HEAD(&box->messages, link);
    }
    pthread_mutex_unlock(&box->lock);
    if (message == NULL) {
        return false;
    }
    box->read(box->ctx, message);
    buf_close(&message->bytes);
    free(message);
    return true;
}

void mailbox_init(struct mailbox *box,
                  uv_loop_t *loop,
                  void (*read)(void *ctx, struct message *message),
                  void *ctx)
{
    *box = (struct mailbox){.read = read, .ctx = ctx, .lock = PTHREAD_MUTEX_INITIALIZER};
    STAILQ_INIT(&box->messages);
    wakeup_init(&box->wakeup, loop, read_one, box, PROXY_MESSAGES_PER_ITERATION);
}

void mailbox_close(struct mailbox *box)
{
    while (read_one(box)) {
    }
    wakeup_close(&box->wakeup);
}

void mailbox_post(struct mailbox *box, struct message message)
{
    struct message *posted = memory_alloc(sizeof *posted);
    *posted = message;
    pthread_mutex_lock(&box->lock);
    STAILQ_INSERT_TAIL(&box->messages, posted, link);
    pthread_mutex_unlock(&box->lock);
    wakeup_send(&box->wakeup);
}
