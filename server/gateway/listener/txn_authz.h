/* Authorizes a client's TxnOffsetCommit. The gateway sends transactional offsets to Kafka as its
 * own user, because the client's login is tied to one broker. It must therefore check first that
 * Kafka would allow the client to do so.
 *
 * The probe is the client's request with partition -1 for each topic, sent under the client's
 * login. Any broker checks the ACLs of the transactional id, group and topics before it rejects the
 * partition. The probe changes nothing. */
#ifndef SERVER_GATEWAY_LISTENER_TXN_AUTHZ_H
#define SERVER_GATEWAY_LISTENER_TXN_AUTHZ_H

#include "rpc/base/buf.h"
#include "server/core/request/request.h"

/* Appends the probe request to [frame]. */
void txn_authz_write(const struct request *req, struct buf *frame);
/* Returns the error for the client: KAFKA_NONE only if [encoded] proves all permissions. */
int16_t txn_authz_read(const struct request *req, struct span encoded);

#endif
