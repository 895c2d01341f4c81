/* Divides the limit on open files, so that no kind of connection can starve another, or the log.
 *
 * The node's own files and the Kafka clients (max.connections) come first, then the admin listener.
 * The gateway and the workers listener share the rest. Each function first raises the process's
 * limit as far as it may. */
#ifndef SERVER_DESCRIPTORS_H
#define SERVER_DESCRIPTORS_H

#include <stddef.h>
#include <stdint.h>

#include "server/config/config.h"

/* File descriptors for admin connections: one for each of admin.max.requests, and more up to an
 * eighth of those that Kafka clients leave. */
int64_t descriptors_for_admin(const struct config *config);
/* File descriptors that remain after all Kafka and admin connections. */
int64_t descriptors_spare(const struct config *config);
/* The gateway's part of the spare descriptors. The workers listener keeps at least half. */
int64_t descriptors_for_gateway(const struct config *config);
/* The part of those for the upstream connections of this node's Kafka clients. The proxied brokers
 * get the rest. */
int64_t descriptors_for_upstream(const struct config *config);
/* Whether the process may open the files that [config] needs. If not, [message] says what to do. */
bool descriptors_check(const struct config *config, char *message, size_t message_len);
/* A new connection is rejected if its descriptor is this one or a higher one. */
int descriptors_ceiling(void);

#endif
