/* A client's connection to an endpoint, and its connection to the broker, as a carrier sees them.
 * The main loop's view of the same client is a guest (guest.h).
 *
 *   GREETING --> CALLING --> OPEN --> ENDED
 *
 * The client's TLS comes first, so that a stranger costs the broker nothing. The broker is called
 * before any request is read, so that the endpoint of a dead broker looks dead. Such an endpoint
 * resets the connection: franz-go takes an orderly end before the first reply for a wrong setting,
 * and fails its records. If the client ends its side, the broker gets all that was sent, and then
 * the same end. If the broker ends, the client gets all that was sent, and is closed. */
#ifndef SERVER_GATEWAY_ENDPOINT_PAIR_H
#define SERVER_GATEWAY_ENDPOINT_PAIR_H

#include <stdatomic.h>

#include "server/gateway/endpoint/head.h"
#include "server/gateway/endpoint/mailbox.h"
#include "server/gateway/endpoint/side.h"
#include "server/gateway/endpoint/tail.h"
#include "server/gateway/upstream/lookup.h"
#include "server/system/alarm.h"

/* Why a pair has ended. */
enum pair_end {
    PAIR_END_ORDERLY,  /* one side has closed, or the main loop has wanted it */
    PAIR_END_IDLE,     /* the next four are the client's fault */
    PAIR_END_STRANGER, /* TLS and login have taken too long */
    PAIR_END_CLIENT_TLS,
    PAIR_END_REQUEST, /* it is too long, malformed, or not allowed */
    PAIR_END_MEMORY,
    PAIR_END_FILES,   /* the node has no open file left to call the broker */
    PAIR_END_CONNECT, /* this and the following are the broker's fault */
    PAIR_END_BROKER_TLS,
    PAIR_END_REPLY,  /* it is malformed, or answers no request */
    PAIR_END_SILENT, /* a consultation has got no reply in time */
    PAIR_END_LARGE_REPLY
};

/* Bytes that have come from clients and from a broker, as they were on the wire. */
struct pair_traffic {
    _Atomic uint64_t request_bytes, reply_bytes;
};

/* What the main loop decides for a pair before it hands it over. */
struct pair_terms {
    void *guest; /* what the pair's letters are about */
    int fd;
    size_t listener;
    SSL_CTX *client_tls, *broker_tls; /* NULL: plain. The pair frees them. */
    bool is_crowded;                  /* the client's network has many strangers */
    bool needs_login;
    char host[ENDPOINT_HOST_BYTES]; /* the broker's */
    bool checks_host;               /* in its certificate */
    union lookup_address address[LOOKUP_ADDRESSES];
    int addresses;
    struct pair_traffic *traffic;
    int64_t request_bytes_max, stranger_bytes_max, held_reply_bytes_max, memory_bytes_max;
    int64_t stranger_ms, connect_ms, idle_ms, request_ms;
};

enum pair_phase { PAIR_GREETING, PAIR_CALLING, PAIR_OPEN, PAIR_ENDED };
/* Who has the consultation. */
enum pair_talk { PAIR_TALK_NONE, PAIR_TALK_AT_LOOP, PAIR_TALK_AT_BROKER };

struct pair {
    struct pair_terms terms;
    struct carrier *carrier;
    LIST_ENTRY(pair) link;
    struct side client, broker;
    int open_sides;
    enum pair_phase phase;
    enum pair_talk talk;
    bool is_trusted; /* no login is missing or under way, so requests may pass */
    bool is_stranger;
    bool is_draining;

    /* requests.c */
    size_t request_left; /* bytes of the present request that are still to pass */
    bool is_stalled;     /* the next request waits for replies */
    /* replies.c */
    struct head awaited[RELAY_AWAITED_MAX]; /* a ring */
    unsigned awaited_first, awaited_count;
    size_t reply_left; /* bytes of the present reply that are still to pass */
    bool is_walking;   /* ... and [tail] follows them */
    struct tail tail;

    struct alarm alarm;
    int64_t opened_ms, called_ms, asked_ms, stirred_ms;
    int tried;   /* addresses of the broker */
    int refusal; /* errno of the last try */
    size_t lent; /* bytes of a frame that the main loop has */
    size_t held; /* as the carrier has counted it */
    enum pair_end end;
    struct buf why;
};

/* The main loop makes a pair, and posts it with LETTER_OPEN. From then on it is the carrier's. */
struct pair *pair_new(struct carrier *carrier, const struct pair_terms *terms);
/* Takes a letter about a pair. LETTER_FORGET frees it. */
void pair_read(struct letter *letter);

/* Closes both connections, and tells the main loop later in the turn. The first reason counts. */
void pair_end(struct pair *pair, enum pair_end end, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Gives a whole frame to the main loop, which then has the consultation. */
void pair_consult(struct pair *pair, enum letter_kind kind, struct span frame);

#endif
