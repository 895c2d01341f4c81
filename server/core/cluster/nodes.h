/* The node registry, comparable to broker registration in KRaft (KIP-631). Each node announces its
 * addresses (state/node.h). The leader replicates them, so that any node can return them to
 * clients. */
#ifndef SERVER_CORE_NODES_H
#define SERVER_CORE_NODES_H

#include <stdint.h>

#include "rpc/base/span.h"

struct coordinator;

void nodes_init(struct coordinator *c);
void nodes_close(struct coordinator *c);
/* Copies a node's registration, in any role. An empty one means that the node has left the
 * cluster. */
void nodes_register(struct coordinator *c, uint64_t node_id, struct span registration);
/* Proposes the registrations that differ from the registry, if this node leads. */
void nodes_propose(struct coordinator *c);
/* The highest feature level in the node's last registration; -1: none was received. */
int32_t nodes_feature_level(struct coordinator *c, uint64_t node_id);
/* A cluster without a registry is new, and begins at the highest feature level that all its nodes
 * support. Returns that level, or -1 if the cluster has it already or is not new. */
int32_t nodes_first_level(const struct coordinator *c);

#endif
