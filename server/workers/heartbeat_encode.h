/* Encodes the coordinator's responses to workers as JSON. */
#ifndef SERVER_WORKERS_HEARTBEAT_ENCODE_H
#define SERVER_WORKERS_HEARTBEAT_ENCODE_H

#include "server/workers/heartbeat_decode.h"

/* Responds with the error. [message] may be null. */
void heartbeat_encode_error(struct exchange *exchange, int16_t error, struct span message);

/* Adds the fields of a successful response to the open object in exchange->text. May yield. */
void heartbeat_encode(struct exchange *exchange,
                      const struct decoded_heartbeat *request,
                      const struct worker_heartbeat_response *response);

#endif
