/* The main loop and the carriers share no state. They send each other letters, which arrive in
 * order. */
#ifndef SERVER_GATEWAY_ENDPOINT_MAILBOX_H
#define SERVER_GATEWAY_ENDPOINT_MAILBOX_H

#include <pthread.h>
#include <sys/queue.h>
#include <uv.h>

#include "rpc/buf.h"
#include "server/system/bell.h"

enum letter_kind {
    /* From the main loop, about a pair. */
    LETTER_OPEN,
    LETTER_ASK,    /* the broker gets this frame, and the main loop wants the reply */
    LETTER_ANSWER, /* the client gets this frame, and the consultation is over */
    LETTER_DRAIN,  /* take no further request, and end when all are answered */
    LETTER_CLOSE,
    LETTER_FORGET, /* follows LETTER_ENDED, behind all other letters about the pair */

    /* To the main loop, about a guest. */
    LETTER_GREETED, /* TLS stands; the bytes are the user of the client's certificate */
    LETTER_REQUEST, /* this frame begins a consultation */
    LETTER_REPLY,   /* this frame follows LETTER_ASK */
    LETTER_ENDED,   /* the bytes are a text for the log, with its zero */

    LETTER_DIRECTORY, /* to a carrier, which becomes its holder */
    LETTER_QUIT
};

struct letter {
    STAILQ_ENTRY(letter) link;
    enum letter_kind kind;
    void *about;
    struct buf bytes; /* a frame has its length prefix */
    int number;       /* LETTER_ANSWER: whether the client is trusted; LETTER_ENDED: why */
};

struct mailbox {
    struct bell bell;
    void (*read)(void *ctx, struct letter *letter); /* it may take the letter's bytes */
    void *ctx;
    pthread_mutex_t lock;
    STAILQ_HEAD(, letter) letters;
};

/* read() is called on [loop], for at most RELAY_LETTERS_PER_TURN letters in a turn. */
void mailbox_init(struct mailbox *box,
                  uv_loop_t *loop,
                  void (*read)(void *ctx, struct letter *letter),
                  void *ctx);
/* Reads the letters that are left. Nobody may post any more. The loop must run once more. */
void mailbox_close(struct mailbox *box);
/* Any thread may call this. It takes the letter's bytes. */
void mailbox_post(struct mailbox *box, struct letter letter);

#endif
