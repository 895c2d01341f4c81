/* One connection to a node, and the requests on it.
 *
 * Every request ends exactly once: with its response, with the connection, or with its timeout.
 * After a timeout the owner uses another link and lets this one linger. A server owes each request
 * a response or a closed connection, also after it was frozen. Lingering links show whether it
 * keeps to this (link_unanswered()). */
#ifndef TESTS_BENCHMARKS_LOADGEN_LINK_H
#define TESTS_BENCHMARKS_LOADGEN_LINK_H

#include <netinet/in.h>
#include <stdint.h>
#include <uv.h>

struct link;

enum link_end { LINK_RESPONSE, LINK_CLOSED, LINK_TIMEOUT };

struct link_outcome {
    enum link_end end;
    const void *response; /* LINK_RESPONSE: struct <api>_response, valid during the call */
    uint64_t sent_ns;     /* when the request was given to the link */
};

typedef void link_done(void *ctx, const struct link_outcome *outcome);

struct link_request {
    int16_t api_key;
    int16_t version;
    const void *body;    /* struct <api>_request, which is encoded at once */
    unsigned timeout_ms; /* 0: none */
    link_done *done;
    void *ctx;
};

/* Call this before the first link is opened, if all are to speak TLS. */
void link_use_tls(void);

/* Begins to connect. Requests may be sent at once. If connecting fails, the connection counts as
 * closed. */
struct link *link_open(uv_loop_t *loop, const struct sockaddr_in *address);

void link_send(struct link *link, const struct link_request *request);

/* Returns false when the connection is lost. The owner must still give up the link. */
bool link_is_up(const struct link *link);
/* When link_open() was called. */
uint64_t link_opened_ns(const struct link *link);
const struct sockaddr_in *link_address(const struct link *link);

/* Three ways to give up the link. link_close() closes it now, with a reset, so that no port is left
 * waiting, and done() is not called for the requests on it. link_linger() closes it when every
 * request has ended, and does not call done() either. link_retire() does the same, but calls done()
 * for each request as usual. */
void link_close(struct link *link);
void link_linger(struct link *link);
void link_retire(struct link *link);

/* Requests on lingering links, and those that got neither a response nor a closed connection in
 * time. */
struct link_abandoned {
    uint64_t open;
    uint64_t unanswered;
};
struct link_abandoned link_abandoned(void);
/* How long a lingering link waits, 30 s by default. */
void link_set_patience_ms(uint64_t ms);

#endif
