/* Access to the gateway's status, for admin routes and metrics. */
#ifndef SERVER_ADMIN_GATEWAY_STATUS_H
#define SERVER_ADMIN_GATEWAY_STATUS_H

#include "server/gateway/gateway.h"
#include "server/gateway/metadata/metadata_sync.h"
#include "server/gateway/offsets/offset_sync.h"

/* These return zeroed structs if the node is not a gateway. */
const struct metadata_sync_status *gateway_status_refresh(const struct server *server);
const struct offset_sync_counters *gateway_status_sync_counters(const struct server *server);
/* offset_sync_move_hold(), or empty if this node is not a gateway. */
struct span gateway_status_move_hold(const struct server *server, struct span group);
const struct frontend *gateway_status_frontend(const struct server *server);

/* What to do about a failed refresh. */
const char *gateway_status_advice(const struct metadata_sync_status *status);

/* Whether some listener has no node to which it can send the broker's clients. */
bool gateway_status_is_unserved(const struct server *server,
                                const struct broker_map_broker *broker);

#endif
