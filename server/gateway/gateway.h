/* Runs Roster as a gateway in front of a Kafka cluster: Kafka keeps the records, and Roster
 * coordinates the groups. This file creates and connects the parts:
 *
 *   proxy/      one port ("endpoint") per broker, which forwards produce and fetch traffic
 *   listener/   Kafka's APIs on the node's own listeners, and intercepted requests
 *   offsets/    imports committed offsets from Kafka and mirrors them back
 *   metadata/   copies Kafka's brokers and topics into the replicated state
 *   client/     the gateway's own Kafka client
 *   rewrite/    the routing table, and request and response rewriting */
#ifndef SERVER_GATEWAY_GATEWAY_H
#define SERVER_GATEWAY_GATEWAY_H

#include "server/driver/leader_call.h"
#include "server/gateway/listener/frontend.h"
#include "server/server.h"

struct gateway {
    struct server *server;
    struct kafka_client *kafka;
    struct offset_sync *offset_sync;
    struct frontend frontend;
    struct proxy *proxy;
    struct metadata_sync *metadata_sync;
};

/* Does nothing unless gateway.bootstrap.servers is set. Call it after authenticator_open(). The
 * server closes the gateway at shutdown. On failure [message] holds the error, and the process must
 * exit. */
bool gateway_open(struct gateway *gateway,
                  struct server *server,
                  char *message,
                  size_t message_len);

/* A leader_call_targets.notice. [gateway] is zeroed if it is off. */
void gateway_notice(void *gateway, enum notice_kind kind, struct span bytes);

#endif
