/* Lookup, validation and quota helpers for the topic and shard handlers. */
#ifndef SERVER_CORE_TOPICS_H
#define SERVER_CORE_TOPICS_H

#include "server/core/request/coordinator_private.h"
#include "server/core/request/response.h"

/* Finds a topic, or returns UNKNOWN_TOPIC_OR_PARTITION and sets [*topic] to NULL. */
struct request_error topics_find(const struct coordinator *c,
                                 struct span name,
                                 const struct topic **topic);
/* Like topics_find(), for writes: also rejects a topic of Kafka's with OPERATION_NOT_ATTEMPTED. */
struct request_error topics_find_own(const struct coordinator *c,
                                     struct span name,
                                     const struct topic **topic);

/* Returns an error if [name] is invalid or in use. */
struct request_error topics_check_new(const struct coordinator *c,
                                      struct request *req,
                                      struct span name);
/* Derives a distinct version 4 UUID for each [item] from the request's entropy. Its base64 form
 * never starts with '-', which a command line would parse as an option. */
struct uuid topics_make_uuid(const struct request *req, int32_t item);

/* Reserves state quota for [partitions] more partitions, for [labels_bytes] of shard names, and for
 * the topic if it is new. Returns POLICY_VIOLATION at a limit. */
struct request_error topics_reserve(struct coordinator *c,
                                    struct request *req,
                                    struct span name,
                                    int64_t partitions,
                                    int64_t labels_bytes);

/* Adds to the error of a limit that [unlisted_count] shards count towards it, and for how
 * long. Returns [failure] unchanged if it is no error, or there are none. */
struct request_error topics_mention_unlisted(const struct coordinator *c,
                                             struct request *req,
                                             struct request_error failure,
                                             int64_t unlisted_count);

/* Formats names for the log as "a,b", truncating a long list. Valid until the end of the input. */
const char *topics_join_names(struct coordinator *c, const struct span *names, int32_t count);

/* The replication factor of every topic: the number of registered nodes, at least 1. */
int16_t topics_replication(const struct coordinator *c);

/* Returns the error for a topic that a request names more than once. */
struct request_error topics_reject_repeated(void);

/* Returns a request-level [error], with a message if the code needs explanation. */
struct request_error topics_reject_request(int16_t error);

#endif
