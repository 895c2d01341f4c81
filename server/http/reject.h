/* Standard error responses and redirects. */
#ifndef SERVER_HTTP_REJECT_H
#define SERVER_HTTP_REJECT_H

#include <stdint.h>

#include "rpc/base/span.h"

struct exchange;

/* What COORDINATOR_LOAD_IN_PROGRESS means as the response to a request
 * (core/gateway/import_waits.h).
 */
#define REJECT_ACTIVE_AT_KAFKA                                                              \
    "The group still has members in Kafka, or Kafka has not responded. Try again. If this " \
    "persists, see rosterctl gateway status and the leader's log."

/* What INVALID_GROUP_ID means after import_waits_redirect(). */
#define REJECT_UPSTREAM_GROUP                                                                \
    "Kafka coordinates this group. Use Kafka's tools, or rosterctl gateway move GROUP --to " \
    "roster."

/* Returns false if this node leads or is about to. Otherwise responds with 503: the request could
 * not be forwarded (forward.h), or leadership was lost while it waited. */
bool reject_if_follower(struct exchange *exchange);

/* For a request that is being forwarded. If it is not a read and its client has hung up, responds
 * with 503 and returns true. A paused follower would otherwise deliver it after the client's later
 * requests to other nodes. */
bool reject_if_abandoned(struct exchange *exchange);

/* For a request without TLS to a port with TLS. Responds with 307 with the same address under
 * https, or 400 if the request has credentials: whoever has sent them in the clear must learn of
 * it. */
void reject_plaintext(struct exchange *exchange);

/* Responds with 503, because this node has not caught up, and so may lack what the cluster has. */
void reject_not_caught_up(struct exchange *exchange);
/* Responds with 503, because this node is about to stop. */
void reject_shutting_down(struct exchange *exchange);
/* Responds with 503, and names the limit max.requests. */
void reject_request_limit(struct exchange *exchange);
/* These respond with 429 and name the limit: max.connections.per.ip, or queued.max.bytes. */
void reject_address_limit(struct exchange *exchange);
void reject_memory_limit(struct exchange *exchange);

/* The message for an authorization error, or null for any other [code]. */
struct span reject_authz_message(int16_t code);

/* Responds with an error that the coordinator has given. If this node has lost leadership or its
 * majority, the client is told to try again. Any other error gets its status from
 * error_status.h. A null [message] is replaced by a general one. */
void reject_with_error(struct exchange *exchange, int16_t code, struct span message);

#endif
