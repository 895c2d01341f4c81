/* Writes what the coordinator has answered to a worker as JSON. */
#ifndef SERVER_WORKERS_BEAT_ANSWER_H
#define SERVER_WORKERS_BEAT_ANSWER_H

#include "server/workers/beat_request.h"

/* The HTTP status for an error of the coordinator. 503 means that this node cannot serve now. */
unsigned beat_answer_status(int16_t error);
/* Ends the exchange with such an error, or sends it to the leader. [message] may be null. */
void beat_answer_refuse(struct exchange *exchange, int16_t error, struct span message);

/* Adds the members of the answer, or of the error, to the open object of exchange->text. May pause.
 * [message] is that of the error, and may be null. */
void beat_answer_write(struct exchange *exchange,
                       const struct beat_request *request,
                       const struct worker_beat_response *response,
                       struct span message);

#endif
