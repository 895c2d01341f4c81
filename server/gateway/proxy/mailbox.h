/* A FIFO message queue between the main loop and a proxy thread. They communicate through messages
 * instead of sharing connection state. */
#ifndef SERVER_GATEWAY_PROXY_MAILBOX_H
#define SERVER_GATEWAY_PROXY_MAILBOX_H

#include <pthread.h>
#include <sys/queue.h>
#include <uv.h>

#include "rpc/base/buf.h"
#include "server/system/tasks/wakeup.h"

enum message_kind {
    /* From the main loop; the target is a proxy_session. */
    MESSAGE_OPEN,
    MESSAGE_FORWARD, /* send this frame to the broker, and return its response */
    MESSAGE_RESPOND, /* send this frame to the client; ends the interception */
    MESSAGE_PASS,    /* proxy this frame like any other; ends the interception */
    MESSAGE_DRAIN,   /* stop reading requests, and close after the last response */
    MESSAGE_CLOSE,
    MESSAGE_FREE, /* acknowledges MESSAGE_ENDED; the last message to a session */

    /* To the main loop; the target is a downstream. */
    MESSAGE_TLS_DONE, /* the bytes are the user name from the client certificate */
    MESSAGE_REQUEST,  /* an intercepted request */
    MESSAGE_RESPONSE, /* the broker's response to MESSAGE_FORWARD */
    MESSAGE_ENDED,    /* the bytes are the reason, NUL-terminated */

    MESSAGE_BROKER_MAP, /* to a proxy thread, which takes ownership of the reference */
    MESSAGE_QUIT
};

struct message {
    STAILQ_ENTRY(message) link;
    enum message_kind kind;
    void *target;
    struct buf bytes; /* frames include the length prefix */
    int number;       /* RESPOND: whether authenticated; ENDED: enum proxy_session_end */
};

struct mailbox {
    struct wakeup wakeup;
    void (*read)(void *ctx, struct message *message); /* may take message->bytes */
    void *ctx;
    pthread_mutex_t lock;
    STAILQ_HEAD(, message) messages;
};

/* read() is called on [loop], at most PROXY_MESSAGES_PER_ITERATION times per iteration. */
void mailbox_init(struct mailbox *box,
                  uv_loop_t *loop,
                  void (*read)(void *ctx, struct message *message),
                  void *ctx);
/* Delivers the remaining messages. Nothing may be posted afterwards. The loop must run once
 * more. */
void mailbox_close(struct mailbox *box);
/* Thread-safe. Takes ownership of message.bytes. */
void mailbox_post(struct mailbox *box, struct message message);

#endif
