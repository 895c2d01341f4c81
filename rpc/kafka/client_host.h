/* Kafka reports a client's host as Java prints an address: "/10.0.0.5". Requests and records keep
 * that form. Logs and the HTTP APIs show the plain address. */
#ifndef RPC_KAFKA_CLIENT_HOST_H
#define RPC_KAFKA_CLIENT_HOST_H

#include "rpc/base/span.h"

/* Returns [host] without its leading slash, if it has one. */
static inline struct span client_host_address(struct span host)
{
    if (host.len > 0 && host.data[0] == '/') {
        return span_of(host.data + 1, host.len - 1);
    }
    return host;
}

#endif
