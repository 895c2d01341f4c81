/* Resolves broker host names on a dedicated thread pool, so that a slow DNS server blocks neither
 * disk I/O nor TLS handshakes. Concurrent lookups of a name share one query, whose result is cached
 * for DNS_LOOKUP_TTL_MS. Main loop only. */
#ifndef SERVER_GATEWAY_CLIENT_DNS_LOOKUP_H
#define SERVER_GATEWAY_CLIENT_DNS_LOOKUP_H

#include <netinet/in.h>
#include <sys/queue.h>
#include <uv.h>

#include "server/config/endpoint.h"
#include "server/gateway/client/limits.h"

union dns_lookup_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* Embedded in the caller's struct. A zeroed lookup is idle. */
struct dns_lookup {
    int count;                                              /* 0: failed; see [failure] */
    union dns_lookup_address address[DNS_LOOKUP_ADDRESSES]; /* with the port */
    const char *failure;

    void (*done)(struct dns_lookup *lookup);
    uint16_t port;
    struct dns_lookup_name *name; /* the pending query, or NULL */
    TAILQ_ENTRY(dns_lookup) in_name;
};

struct dns_resolver *dns_resolver_new(uv_loop_t *loop);
/* Cancel all lookups first. Does not block; running queries keep the loop alive until they end. */
void dns_resolver_free(struct dns_resolver *resolver);

/* Returns true if the result is available now. Otherwise done() is called later. */
bool dns_lookup_begin(struct dns_lookup *lookup,
                      struct dns_resolver *resolver,
                      const struct endpoint *at,
                      void (*done)(struct dns_lookup *lookup));
/* Prevents the done() callback. Safe on an idle lookup. */
void dns_lookup_cancel(struct dns_lookup *lookup);

#endif
