#include "server/core/topics/topics.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/topic/shard_names.h"

struct request_error topics_find(const struct coordinator *c,
                                 struct span name,
                                 const struct topic **topic)
{
    *topic = state_topic(c->state, name);
    if (*topic != NULL) {
        return REQUEST_ERROR_NONE;
    }
    return (struct request_error){KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                  SPAN_LITERAL("Topic not found.")};
}

struct request_error topics_find_own(const struct coordinator *c,
                                     struct span name,
                                     const struct topic **topic)
{
    struct request_error failure = topics_find(c, name, topic);
    if (*topic == NULL || !(*topic)->is_upstream) {
        return failure;
    }
    *topic = NULL;
    return (struct request_error){
        KAFKA_OPERATION_NOT_ATTEMPTED,
        SPAN_LITERAL("This topic belongs to Kafka. Change it with Kafka's tools.")};
}

struct request_error topics_check_new(const struct coordinator *c,
                                      struct request *req,
                                      struct span name)
{
    if (!topic_name_is_legal(name)) {
        return response_format_error(
            req, KAFKA_INVALID_TOPIC_EXCEPTION,
            "A topic name must be 1 to %d characters of a-z, A-Z, 0-9, '.', '_' and '-', and must "
            "not be \".\" or \"..\".",
            LIMIT_TOPIC_NAME_BYTES);
    }
    const struct topic *topic = state_topic(c->state, name);
    if (topic != NULL) {
        return response_format_error(req, KAFKA_TOPIC_ALREADY_EXISTS,
                                     "Topic '%.*s' already exists%s.", RESPONSE_SPAN(name),
                                     topic->is_upstream ? " in Kafka" : "");
    }
    return REQUEST_ERROR_NONE;
}

struct uuid topics_make_uuid(const struct request *req, int32_t item)
{
    struct uuid uuid;
    memcpy(uuid.bytes, req->entropy, sizeof uuid.bytes);
    for (int i = 0; i < 4; i++) {
        uuid.bytes[12 + i] ^= (uint8_t)((uint32_t)item >> (8 * (3 - i)));
    }

    /* The version and the variant (RFC 4122, section 4.4). */
    uuid.bytes[6] = (uint8_t)((uuid.bytes[6] & 0x0f) | 0x40);
    uuid.bytes[8] = (uint8_t)((uuid.bytes[8] & 0x3f) | 0x80);

    enum { BASE64_DASH = 62 };
    int first_digit = uuid.bytes[0] >> 2;
    if (first_digit == BASE64_DASH) {
        uuid.bytes[0] &= 0x7f;
    }
    return uuid;
}

struct request_error topics_mention_unlisted(const struct coordinator *c,
                                             struct request *req,
                                             struct request_error failure,
                                             int64_t unlisted_count)
{
    if (failure.error == KAFKA_NONE || unlisted_count == 0) {
        return failure;
    }
    return response_format_error(req, failure.error,
                                 "%.*s Unlisted shards (%" PRId64
                                 ") count until their retention ends "
                                 "(shards.unlisted.retention.ms=%" PRId64
                                 "), or `rosterctl shard delete` erases them with their offsets.",
                                 (int)failure.text.len, (const char *)failure.text.data,
                                 unlisted_count, c->limits.unlisted_retention_ms);
}

const char *topics_join_names(struct coordinator *c, const struct span *names, int32_t count)
{
    enum { BYTES = 160, WORD = 66 }; /* a word is a comma, a RESPONSE_SPAN and a NUL */
    char *text = arena_alloc(&c->effects.arena, BYTES);
    int len = 0;
    for (int32_t i = 0; i < count && len < BYTES - WORD; i++) {
        len += snprintf(text + len, WORD, "%s%.*s", i == 0 ? "" : ",", RESPONSE_SPAN(names[i]));
    }
    return count == 0 ? "-" : text;
}

struct request_error topics_reserve(struct coordinator *c,
                                    struct request *req,
                                    struct span name,
                                    int64_t partitions,
                                    int64_t labels_bytes)
{
    uint64_t topics = state_totals(c->state)->topics;
    uint64_t topics_taken = topics + (uint64_t)c->reservations.total.topics;
    bool is_new = state_topic(c->state, name) == NULL;
    if (is_new && topics_taken >= (uint64_t)c->limits.topics_max) {
        c->counters.limit_topics++;
        return response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "The cluster has %" PRIu64 " topic%s, and the limit is %" PRId32
            ": delete some or raise coordinator.max.topics.",
            topics, response_plural((int64_t)topics), c->limits.topics_max);
    }

    int64_t existing = (int64_t)state_totals(c->state)->partitions;
    int64_t partitions_taken = existing + c->reservations.total.partitions;
    if (partitions != 0 && partitions_taken + partitions > c->limits.partitions_max) {
        c->counters.limit_partitions++;
        struct request_error failure = response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "The cluster has %lld partition%s, and the limit is %lld: delete topics or raise "
            "coordinator.max.partitions.",
            (long long)existing, response_plural(existing), (long long)c->limits.partitions_max);
        return topics_mention_unlisted(c, req, failure, state_totals(c->state)->unlisted);
    }

    struct request_error failure =
        state_quota_reserve_partitions(c, req, name, partitions, labels_bytes);
    if (is_new) {
        return failure;
    }
    /* The quota may be one user's, which the unlisted shards of other topics need not affect. */
    struct shard_counts counts = shard_names_counts(state_topic(c->state, name));
    return topics_mention_unlisted(c, req, failure, counts.unlisted);
}

int16_t topics_replication(const struct coordinator *c)
{
    int16_t nodes = 0;
    uint64_t at = 0;
    while (nodes < INT16_MAX && state_next_node(c->state, &at) != NULL) {
        nodes++;
    }
    return nodes == 0 ? 1 : nodes;
}

struct request_error topics_reject_repeated(void)
{
    return (struct request_error){KAFKA_INVALID_REQUEST,
                                  SPAN_LITERAL("Duplicate topic in the request.")};
}

static_assert(LIMIT_CHANGES == 1000, "the text below says so");

static struct span text_of(int16_t error)
{
    switch (error) {
        case KAFKA_NOT_CONTROLLER:
            return SPAN_LITERAL(
                "This node is not the leader. Send the request to the controller that Metadata "
                "returns.");
        case KAFKA_REQUEST_TIMED_OUT:
            return SPAN_LITERAL(
                "The request timed out waiting for a quorum. Outcome unknown: check before you "
                "retry.");
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
            return SPAN_LITERAL("The proposal queue is full. Try again.");
        case KAFKA_INVALID_REQUEST:
            return SPAN_LITERAL(
                "A request may have at most 1000 topics. Nothing was changed. Split the request.");
        default:
            return SPAN_NULL;
    }
}

struct request_error topics_reject_request(int16_t error)
{
    return (struct request_error){error, text_of(error)};
}
