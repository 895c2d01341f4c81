/* The HTTP status of each error of the coordinator. It is the same on both ports. */
#ifndef SERVER_HTTP_ERROR_STATUS_H
#define SERVER_HTTP_ERROR_STATUS_H

#include <stdint.h>

/* [error]: Kafka's number, and not KAFKA_NONE.
 *
 * POLICY_VIOLATION means that a limit is reached. A request that conflicts with the present state,
 * and for which Kafka has no better error, gets OPERATION_NOT_ATTEMPTED.
 *
 * A node that is too busy to take a request responds 503 itself, whatever the error, so that the
 * client tries another node. */
unsigned error_status_of(int16_t error);

#endif
