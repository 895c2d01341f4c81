/* Checks the requirements (state/topic/requirements.h) that a request gives to shards. */
#ifndef SERVER_CORE_TOPICS_SHARD_REQUIREMENTS_H
#define SERVER_CORE_TOPICS_SHARD_REQUIREMENTS_H

#include "server/core/request/response.h"
#include "server/core/state/records/record.h"
#include "server/core/state/topic/requirements.h"

/* Returns INVALID_REQUEST unless [list], which may be null, is legal for the shard [name]. */
[[nodiscard]] struct request_error shard_requirements_check(const struct coordinator *c,
                                                            struct request *req,
                                                            struct span name,
                                                            struct span list);

/* Whether [list], which may be null, changes the shard of this partition. */
bool shard_requirements_change(const struct topic *topic, int32_t partition, struct span list);

/* Returns POLICY_VIOLATION if the topic, which may be NULL, has no room for the record's labels. */
[[nodiscard]] struct request_error shard_requirements_fit(struct request *req,
                                                          const struct topic *topic,
                                                          const struct record_shards_named *record);

/* By how many bytes the record's requirements and growth enlarge the state. */
int64_t shard_requirements_size(const struct topic *topic,
                                const struct record_shards_named *record);

#endif
