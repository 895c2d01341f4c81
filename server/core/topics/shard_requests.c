#include "server/core/topics/shard_requests.h"

#include <inttypes.h>

#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

#define REQUEST(...)
#define BODY(name_) HEAD(name_, 0, 0, 0)
#define SCHEMA_ROWS "server/core/state/records/shard_requests.def"
#include "rpc/kafka/schema_tables.h"
#undef BODY
#undef REQUEST

static const struct api requests[] = {
#define BODY(...)
#define REQUEST(key_, name_, prefix_)          \
    {                                          \
        .name = #name_,                        \
        .key = (key_),                         \
        .request = prefix_##_request_schema,   \
        .response = prefix_##_response_schema, \
    },
#include "rpc/kafka/schema_messages.h"
#undef REQUEST
#undef BODY
};

const struct api *shard_requests_find(int key)
{
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        if (requests[i].key == key) {
            return &requests[i];
        }
    }
    return NULL;
}

/* Every response starts with error_code and error_message. */
void *shard_requests_error(struct request *req, struct request_error failure)
{
    const struct kafka_schema *schema = shard_requests_find(req->api_key)->response();
    uint8_t *response = response_new(req, schema);
    *(int16_t *)(void *)(response + schema->fields[0].offset) = failure.error;
    *(struct span *)(void *)(response + schema->fields[1].offset) = failure.text;
    return response;
}

void shard_requests_reject(struct coordinator *c, struct request *req, struct request_error failure)
{
    response_send(c, req, shard_requests_error(req, failure));
}

struct request_error shard_requests_check(struct request *req,
                                          const struct topic *topic,
                                          int32_t partition)
{
    if (partition >= 0 && partition < topic->partitions_count) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(req, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                 "The topic has no partition %" PRId32 ".", partition);
}

struct request_error shard_requests_find_active(struct request *req,
                                                const struct topic *topic,
                                                const struct shard_request_end *requested,
                                                int32_t *partition)
{
    *partition = requested->partition;
    if (!span_is_null(requested->name)) {
        *partition = shard_names_find(topic, requested->name);
        if (*partition < 0) {
            return response_format_error(req, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                         "The topic has no shard \"%.*s\".",
                                         RESPONSE_SPAN(requested->name));
        }
    }
    struct request_error failure = shard_requests_check(req, topic, *partition);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    const struct shard *shard = lineage_shard(topic, *partition);
    struct shard_digits digits;
    struct span name = shard_names_of(topic, *partition, &digits);
    if (!shard_names_exists(topic, *partition)) {
        return response_format_error(req, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                     "The shard \"%.*s\" of partition %" PRId32 " was deleted.",
                                     RESPONSE_SPAN(name), *partition);
    }
    bool adds_children =
        req->api_key == SHARD_REQUEST_ShardSplit || req->api_key == SHARD_REQUEST_ShardMerge;
    if (adds_children && shard_names_phase(topic, *partition) == SHARD_UNLISTED) {
        return response_format_error(req, KAFKA_INVALID_REQUEST,
                                     "The shard %.*s is unlisted, so its children would wait for "
                                     "it. List or create it again first.",
                                     RESPONSE_SPAN(name));
    }
    if (shard->state == SHARD_ACTIVE) {
        return REQUEST_ERROR_NONE;
    }
    if (lineage_lacks_end(shard)) {
        if (req->api_key == SHARD_REQUEST_ShardSeal) {
            return REQUEST_ERROR_NONE; /* it gets its final end */
        }
        return response_format_error(req, KAFKA_INVALID_REQUEST,
                                     "The shard %.*s is sealed, because a child was declared. Only "
                                     "a seal can give it an end.",
                                     RESPONSE_SPAN(name));
    }
    return response_format_error(req, KAFKA_INVALID_REQUEST,
                                 "%s %.*s is %s: it ended at %" PRId64 ".",
                                 topic->labels == NULL ? "Partition" : "The shard",
                                 RESPONSE_SPAN(name), lineage_state_name(shard->state), shard->end);
}

struct request_error shard_requests_check_names(struct request *req,
                                                const struct span *names,
                                                int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (!shard_names_is_legal(names[i])) {
            return response_format_error(
                req, KAFKA_INVALID_REQUEST,
                "Invalid shard name \"%.*s\". A name must be 1 to %d characters of a-z, A-Z, 0-9 "
                "and ._:@+=~-, and must not be \".\" or \"..\".",
                RESPONSE_SPAN(names[i]), LIMIT_SHARD_NAME_BYTES);
        }
    }
    return REQUEST_ERROR_NONE;
}

struct request_error shard_requests_check_group(struct coordinator *c,
                                                struct request *req,
                                                struct span name)
{
    /* As in Kafka, the group with the empty id can have offsets, but no members. */
    size_t len_min = req->api_key == SHARD_REQUEST_GroupSeek ? 0 : 1;
    if (name.len < len_min || name.len > LIMIT_GROUP_ID_BYTES) {
        return response_format_error(req, KAFKA_INVALID_GROUP_ID,
                                     "A group id must be 1 to %d bytes.", LIMIT_GROUP_ID_BYTES);
    }
    if (state_group(c->state, name) == NULL &&
        state_totals(c->state)->groups >= (uint64_t)c->limits.groups_max) {
        c->counters.limit_groups++;
        return response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "The cluster has reached its maximum of %d group%s: delete some or raise "
            "coordinator.max.groups.",
            c->limits.groups_max, response_plural(c->limits.groups_max));
    }
    return state_quota_reserve(c, req, STATE_QUOTA_NEW, name, 0);
}

struct request_error shard_requests_conflict(int16_t error)
{
    switch (error) {
        case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
            return (struct request_error){error,
                                          SPAN_LITERAL("Another request has deleted the topic.")};
        case KAFKA_INVALID_PARTITIONS:
            return (struct request_error){
                error,
                SPAN_LITERAL("Another request has added partitions: the topic is at its limit.")};
        case KAFKA_TOPIC_ALREADY_EXISTS:
            return (struct request_error){
                error, SPAN_LITERAL("Each child needs a name that is unique in the topic.")};
        default:
            return (struct request_error){
                error, SPAN_LITERAL("Another request has sealed one of these shards.")};
    }
}

int32_t shard_requests_seek_partition(const struct group_seek_request_offset *item,
                                      const struct topic *topic)
{
    return span_is_null(item->name) ? item->partition : shard_names_find(topic, item->name);
}
