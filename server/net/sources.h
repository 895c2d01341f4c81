/* Tracks connections by source address and by source network (rpc/base/network.h), so that one
 * client cannot exhaust a listener. The Kafka listeners share one table, and each HTTP port has its
 * own.
 */
#ifndef SERVER_NET_SOURCES_H
#define SERVER_NET_SOURCES_H

#include <sys/queue.h>

#include "server/core/containers/deadline.h"
#include "server/core/containers/table.h"
#include "server/net/addresses.h"
#include "server/system/log/log.h"

/* The log names a network that causes so many steps without a login within this time. */
enum { SOURCES_FLOOD_STEPS = 2000, SOURCES_FLOOD_MS = 10000 };

struct source_network {
    struct address address;
    size_t conns_count;
    size_t handshakes_count; /* TLS handshakes in progress */
    size_t flood_steps;      /* since [flood_began_ms] */
    int64_t flood_began_ms;

    /* HTTP */
    size_t logins_count; /* requests that wait for a credential check */

    /* Kafka (conn_unauth.h) */
    TAILQ_HEAD(, conn) unauth; /* oldest first */
    int64_t unauth_count;
    struct deadline rank; /* heap entry: a higher count is due earlier */
};

struct source {
    struct address address;
    char host[ADDRESS_TEXT_BYTES];
    char kafka_host[1 + ADDRESS_TEXT_BYTES]; /* with a leading slash, for request.client_host */
    struct source_network *network;
    size_t conns_count;

    /* HTTP. address_limit.h explains the first three. */
    size_t excess_count;
    size_t logged_in_count;
    TAILQ_HEAD(, http_conn) evictable;
    size_t queued_bytes; /* its part of port.queued_bytes */
};

/* A zeroed struct is empty. */
struct sources {
    struct table addresses;
    struct table networks;
};

/* Returns NULL if the address has no connection. */
struct source *sources_find(const struct sources *sources, const struct address *address);
/* Counts a connection. The result is valid until its last connection is removed. */
struct source *sources_add(struct sources *sources, struct address address);
void sources_remove(struct sources *sources, struct source *source);
/* Counts work for a connection without a login that no login needs. If there is much of it, writes
 * the log line "unauthenticated_flood", limited by [lines]. */
void sources_count_flood_step(struct source *source,
                              const char *listener,
                              struct log_rate *lines,
                              int64_t now_ms);
/* All connections must have been removed. */
void sources_close(struct sources *sources);

#endif
