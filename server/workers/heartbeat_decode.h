/* Decodes the JSON body of a worker heartbeat. It checks types; the coordinator checks values and
 * limits. On invalid input each function sends an error response and returns false. */
#ifndef SERVER_WORKERS_HEARTBEAT_DECODE_H
#define SERVER_WORKERS_HEARTBEAT_DECODE_H

#include "server/core/group/worker/worker_requests.h"

struct exchange;

struct decoded_heartbeat {
    struct worker_heartbeat_request req;
    /* Malformed offsets. They are reported individually, so that the session is still renewed. */
    struct worker_rejected_offset *rejected;
    int32_t rejected_count;
};

/* [secret] must be a UUID. [id] gets the member id (system/worker_id.h), in the arena. */
bool heartbeat_decode_member_id(struct exchange *exchange, struct span secret, struct span *id);

/* Decodes the exchange's path and body, and copies all data into its arena. May yield. */
bool heartbeat_decode(struct exchange *exchange, struct decoded_heartbeat *out);

#endif
