/* The lines to one broker, the requests that wait for one of them, and how the broker stands. */
#ifndef SERVER_GATEWAY_UPSTREAM_STATION_H
#define SERVER_GATEWAY_UPSTREAM_STATION_H

#include "server/gateway/upstream/line.h"
#include "server/gateway/upstream/upstream.h"

/* A request's claim to a line. It is part of a struct of its owner, who sets the functions. They
 * must not call a station. */
struct ticket {
    /* The line is the ticket's until it has sent one request on it and got the reply, or has left.
     * Returns false to end the ticket at once. */
    bool (*granted)(struct ticket *ticket, struct line *line);
    /* The ticket is over. Without trouble, [frame] is as link_owner.replied() gives it. */
    void (*ended)(struct ticket *ticket, enum trouble trouble, struct buf *frame);

    struct station *station; /* NULL: the ticket is over */
    TAILQ_ENTRY(ticket) link;
};

struct station {
    struct links *links;
    int32_t id; /* -1: an address of gateway.bootstrap.servers */
    struct endpoint at;
    struct upstream_status status;
    bool is_kept;      /* it has a line even while nobody asks */
    bool has_answered; /* since its last failure */
    int64_t pause_ms;  /* after the last failure; 0: there was a success since */
    int64_t next_try_ms;
    int64_t heard_ms; /* when a line last had a reply */
    struct station_place {
        struct line *line;     /* NULL: the place is free */
        struct ticket *ticket; /* that has the line; NULL: none */
    } places[UPSTREAM_LINES];
    TAILQ_HEAD(, ticket) waiting;
};

struct station *station_new(struct links *links, int32_t id, const struct endpoint *at);
/* Its tickets end with TROUBLE_NO_BROKER. */
void station_free(struct station *station);

/* Call this several times a second. It opens, probes and closes lines. */
void station_tend(struct station *station, bool is_kept);

/* Whether no line is idle, and none has had a reply for UPSTREAM_STUCK_MS. */
bool station_is_silent(const struct station *station);

/* Its functions may be called before this returns. While the station has trouble, it ends so. */
void station_enter(struct station *station, struct ticket *ticket);
/* Ends a ticket without a call, unless it is over. The reply to its request is dropped. */
void station_leave(struct ticket *ticket);

#endif
