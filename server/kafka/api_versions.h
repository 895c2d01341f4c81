/* Responds to ApiVersions in a version that this node does not serve. local_handle() serves the
 * other versions. */
#ifndef SERVER_KAFKA_API_VERSIONS_H
#define SERVER_KAFKA_API_VERSIONS_H

#include "rpc/kafka/schema.h"
#include "server/core/request/request.h"

/* The client_software_name that a gateway sends upstream. Roster rejects it with POLICY_VIOLATION,
 * which Kafka never does, so a gateway detects that its upstream is Roster. */
#define API_VERSIONS_GATEWAY SPAN_LITERAL("roster-gateway")

/* Returns a response that must be sent in version 0. It has the error UNSUPPORTED_VERSION and only
 * the versions of ApiVersions, so that the client can choose one of them (KIP-511). */
const struct api_versions_response *api_versions_unsupported(const struct request *req);

#endif
