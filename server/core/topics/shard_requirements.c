#include "server/core/topics/shard_requirements.h"

#include "rpc/kafka/errors.h"
#include "server/core/request/feature_check.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/shard_names.h"

struct request_error shard_requirements_check(const struct coordinator *c,
                                              struct request *req,
                                              struct span name,
                                              struct span list)
{
    if (list.len == 0) {
        return REQUEST_ERROR_NONE;
    }
    if (list.len > LIMIT_LABEL_LIST_BYTES) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The labels that the shard \"%.*s\" requires total more than %d bytes. Nothing was "
            "changed.",
            RESPONSE_SPAN(name), LIMIT_LABEL_LIST_BYTES);
    }
    if (!label_list_is_legal(list)) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The shard \"%.*s\" requires an invalid label. A label has " LABEL_FORM
            ". Nothing was changed.",
            RESPONSE_SPAN(name));
    }
    return feature_check(c, req, FEATURE_LEVEL_PLACEMENT, "requirements");
}

bool shard_requirements_change(const struct topic *topic, int32_t partition, struct span list)
{
    if (span_is_null(list) || !shard_names_exists(topic, partition)) {
        return false;
    }
    return !requirements_are(topic, partition, list);
}

struct request_error shard_requirements_fit(struct request *req,
                                            const struct topic *topic,
                                            const struct record_shards_named *record)
{
    struct label_count count = {0};
    for (int32_t i = 0; i < record->requirements_count; i++) {
        if (!requirements_count(topic, &count, record->requirements[i].labels)) {
            return response_format_error(
                req, KAFKA_POLICY_VIOLATION,
                "The shards of a topic may require at most %d different labels, and \"%.*s\" would "
                "exceed that. To give a shard to one member, pin it.",
                LIMIT_TOPIC_LABELS, RESPONSE_SPAN(record->names[i]));
        }
    }
    return REQUEST_ERROR_NONE;
}

int64_t shard_requirements_size(const struct topic *topic, const struct record_shards_named *record)
{
    if (topic != nullptr && topic->requirements != nullptr) {
        return (int64_t)record->growth * STATE_SIZE_REQUIREMENT;
    }
    int64_t partitions = record->growth + (topic == nullptr ? 0 : topic->partitions_count);
    for (int32_t i = 0; i < record->requirements_count; i++) {
        if (record->requirements[i].labels.len > 0) {
            return state_size_of_requirements(partitions);
        }
    }
    return 0;
}
