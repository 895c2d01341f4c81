/* Delays a login until this node has applied every user change acknowledged before the login began.
 * A new password therefore works on every node as soon as its change is acknowledged, and the old
 * one on none. This is Raft's read index (thesis, section 6.4): a follower asks the leader, and one
 * round trip serves all waiters. */
#ifndef SERVER_AUTH_READ_WAIT_H
#define SERVER_AUTH_READ_WAIT_H

#include <stdint.h>
#include <sys/queue.h>

#include "server/system/alarm.h"

struct driver;

enum read_wait_result {
    READ_WAIT_CURRENT,
    READ_WAIT_STALE,       /* no leader responded within LOGIN_READ_INDEX_MS */
    READ_WAIT_UNAVAILABLE, /* after LOGIN_WAIT_MS: not caught up, or no bootstrap user yet */
};

/* Embedded in the waiting object. */
struct read_wait {
    TAILQ_ENTRY(read_wait) link;
    int64_t since_ms;
    void (*ended)(struct read_wait *read_wait,
                  enum read_wait_result end); /* NULL: it does not wait */
};

struct read_waits {
    struct driver *driver;
    bool awaits_users; /* scram.bootstrap.file will create a user */
    TAILQ_HEAD(, read_wait) waiting;
    struct alarm alarm;
};

void read_waits_init(struct read_waits *read_waits, struct driver *driver, bool awaits_users);
void read_waits_close(struct read_waits *read_waits);

/* A word for the log: why a login that waits is kept waiting. */
const char *read_waits_reason(const struct read_waits *read_waits);

/* Calls [ended] once, in a later iteration. */
void read_wait_begin(struct read_waits *read_waits,
                     struct read_wait *read_wait,
                     void (*ended)(struct read_wait *read_wait, enum read_wait_result end));
/* Does nothing if it is not waiting. */
void read_wait_cancel(struct read_waits *read_waits, struct read_wait *read_wait);

#endif
