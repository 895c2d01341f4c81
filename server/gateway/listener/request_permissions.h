/* The permissions that a group request is known to need before it runs. For a write these must be
 * all that its handler checks, because the handler rejects what is undecided (kafka_authz.h). */
#ifndef SERVER_GATEWAY_LISTENER_REQUEST_PERMISSIONS_H
#define SERVER_GATEWAY_LISTENER_REQUEST_PERMISSIONS_H

#include "server/core/request/access.h"
#include "server/core/request/request.h"

/* Calls access_decide() for each. [req] is a TxnOffsetCommit, or is for the coordinator. */
void request_permissions_look_up(const struct access *access,
                                 const struct request *req,
                                 struct yield *yield);

#endif
