/* Finds an address that this node gives to Kafka clients, and that another running node has too.
 *
 * Such an address leads to at most one of the two. It accepts connections, so no probe fails, but
 * a client that is sent to the other node never gets there.
 *
 * Some addresses are shared on purpose, and are no conflict:
 * - The gateway's ports at a shared host belong to a load balancer.
 * - So may the nodes' admin ports and workers' ports, since any node forwards their requests.
 * - A loopback address is the default of every node. It counts only among nodes on one machine.
 *
 * A loopback address also conflicts with a node on another machine, unless it is meant for clients
 * on this one. Each client takes it for its own machine, where a probe may well find an open port.
 */
#ifndef SERVER_ADMIN_NODES_ADDRESS_CONFLICT_H
#define SERVER_ADMIN_NODES_ADDRESS_CONFLICT_H

#include <stdint.h>

#include "server/config/endpoint.h"

struct server;

enum { ADDRESS_CONFLICT_USE_BYTES = ENDPOINT_NAME_BYTES + 32 };

struct address_conflict {
    struct endpoint at;
    uint64_t other_id;
    bool is_loopback; /* [at] is, and the other node runs on another machine */
    /* What each node has at the address, such as "listener PLAINTEXT" or "admin port". */
    char own_use[ADDRESS_CONFLICT_USE_BYTES];
    char other_use[ADDRESS_CONFLICT_USE_BYTES];
};

/* Returns whether there is a conflict, and describes the first one in [out]. */
bool address_conflict_find(const struct server *server, struct address_conflict *out);
bool address_conflict_exists(const struct server *server);

#endif
