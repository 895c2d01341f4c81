/* Lets a login wait until this node has every change of users that was acknowledged before the
 * login began. So a new password works on each node as soon as its change has been answered, and
 * the old one works on none. A follower asks its leader for that; one question serves all who
 * wait. */
#ifndef SERVER_LOGIN_VIGIL_H
#define SERVER_LOGIN_VIGIL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "server/system/alarm.h"

struct driver;

enum vigil_end {
    VIGIL_CURRENT,
    VIGIL_OLD,   /* no leader has answered in LOGIN_PATIENCE_MS, so the facts may be old */
    VIGIL_BLIND, /* after LOGIN_WAIT_MS the node has not caught up, or the first user is missing */
};

/* A part of what waits. */
struct vigil {
    TAILQ_ENTRY(vigil) link;
    int64_t since_ms;
    void (*ended)(struct vigil *vigil, enum vigil_end end); /* NULL: it does not wait */
};

struct vigils {
    struct driver *driver;
    bool awaits_users; /* scram.bootstrap.file will see to it that there is a user */
    TAILQ_HEAD(, vigil) waiting;
    struct alarm alarm;
};

void vigils_init(struct vigils *vigils, struct driver *driver, bool awaits_users);
void vigils_close(struct vigils *vigils);

/* A word for the log: why a login that waits is kept waiting. */
const char *vigils_why(const struct vigils *vigils);

/* Calls [ended] once, in a later turn. */
void vigil_begin(struct vigils *vigils,
                 struct vigil *vigil,
                 void (*ended)(struct vigil *vigil, enum vigil_end end));
/* [vigil] need not wait. */
void vigil_cancel(struct vigils *vigils, struct vigil *vigil);

#endif
