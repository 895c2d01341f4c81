/* Derives audit events from Kafka responses, in addition to the changes that the coordinator logs
 * (core/request/change_set.h): failed admin operations, commits by non-members, and members that
 * leave or are removed. */
#ifndef SERVER_AUDIT_RESPONSE_H
#define SERVER_AUDIT_RESPONSE_H

#include "rpc/kafka/api.h"
#include "server/core/limits.h"
#include "server/core/request/request.h"

/* The most failures logged, and items inspected, per response. The latter covers the topics and
 * partitions of the largest commit. */
enum { AUDIT_RESPONSE_FAILURES = 20, AUDIT_RESPONSE_ITEMS = 2 * LIMIT_COMMIT_PARTITIONS };

void audit_response_write(const struct api *api, const struct request *req, const void *response);

#endif
