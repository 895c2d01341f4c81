/* What one client address has of a port, so that it cannot take the port from the others. */
#ifndef SERVER_HTTP_QUOTA_H
#define SERVER_HTTP_QUOTA_H

#include "server/http/port.h"

/* What all addresses of a network (rpc/network.h) have. */
struct quota_crowd {
    struct address network;
    size_t conns_count;
    size_t shaking_count; /* handshakes of TLS that have begun and not ended */
    size_t logins_count;  /* its part of port.logins_count */
};

struct quota {
    struct address address;
    char host[ADDRESS_TEXT_BYTES]; /* the same as text */
    size_t conns_count;            /* that are served */
    size_t excess_count;           /* further connections, which only wait for their refusal */
    size_t queued_bytes;           /* its part of port.queued_bytes */
    struct quota_crowd *crowd;
};

/* Whether the port may keep one more connection of the address, if only to refuse its request. */
bool quota_admits(const struct port *port, struct address address);

/* Counts a connection. The result lives until all its connections are removed. */
struct quota *quota_add(struct port *port, struct address address, bool *is_excess);
void quota_remove(struct port *port, struct quota *quota, bool is_excess);

#endif
