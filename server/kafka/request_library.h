/* Tells the coordinator which client library has sent a request, for the few rules that depend on
 * that. */
#ifndef SERVER_KAFKA_REQUEST_LIBRARY_H
#define SERVER_KAFKA_REQUEST_LIBRARY_H

#include "rpc/kafka/client_info.h"
#include "server/core/request/request.h"

/* [req] must be decoded, and [memo] is that of its connection. */
enum client_library request_library(const struct client_info *memo, const struct request *req);

#endif
