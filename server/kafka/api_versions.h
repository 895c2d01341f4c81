/* The parts of ApiVersions that are needed outside of local_handle(). */
#ifndef SERVER_KAFKA_API_VERSIONS_H
#define SERVER_KAFKA_API_VERSIONS_H

#include "rpc/kafka/client_info.h"
#include "rpc/kafka/schema.h"
#include "server/core/request/request.h"

/* The client_software_name that a gateway sends upstream. Roster rejects it with POLICY_VIOLATION,
 * which Kafka never does, so a gateway detects that its upstream is Roster. */
#define API_VERSIONS_GATEWAY SPAN_LITERAL("roster-gateway")

/* Responds to a version that this node does not serve. The response must be sent in version 0. It
 * has the error UNSUPPORTED_VERSION and only the versions of ApiVersions, so that the client can
 * choose one of them (KIP-511). */
const struct api_versions_response *api_versions_unsupported(const struct request *req);

/* The library that has sent [request]. */
enum client_library api_versions_library(const struct api_versions_request *request);

#endif
