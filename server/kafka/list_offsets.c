/* ListOffsets (2), v0-11.
 *
 * Version notes
 *   v0   a list of offsets
 *   v1   one offset and its timestamp; v2 isolation level, which changes nothing here
 *   v4   leader epochs, which are checked and returned
 *   v7   timestamp -3, v8 -4, v9 -5, v11 -6. UNSUPPORTED_VERSION for a negative one that the
 *        version does not have
 *   v10  a timeout, which is not needed here
 *
 * There are no records, so the earliest offset is 0, and no offset has a time. latest_offset.h
 * explains the latest one. Only the leader knows all commits and ends, so every other node returns
 * NOT_LEADER_OR_FOLLOWER. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/repeated.h"
#include "server/kafka/latest_offset.h"
#include "server/kafka/local_handler.h"

enum special_timestamp {
    MAX_TIMESTAMP = -3,
    EARLIEST_LOCAL = -4,
    LATEST_TIERED = -5,
    EARLIEST_PENDING_UPLOAD = -6,
};

/* Returns the first version that has this special timestamp, or INT16_MAX if none has it. */
static int16_t first_version_of(int64_t timestamp)
{
    switch (timestamp) {
        case TIMESTAMP_LATEST:
        case TIMESTAMP_EARLIEST:
            return 0;
        case MAX_TIMESTAMP:
            return 7;
        case EARLIEST_LOCAL:
            return 8;
        case LATEST_TIERED:
            return 9;
        case EARLIEST_PENDING_UPLOAD:
            return 11;
        default:
            return INT16_MAX;
    }
}

/* Returns the offset for the timestamp, or -1 if no offset matches. */
static int64_t offset_at(const struct topic *topic,
                         int32_t partition,
                         int64_t timestamp,
                         enum latest_offset_purpose purpose)
{
    switch (timestamp) {
        case TIMESTAMP_LATEST:
            return latest_offset(topic, partition, purpose);
        case TIMESTAMP_EARLIEST:
        case EARLIEST_LOCAL:
            return 0;
        default:
            return -1;
    }
}

/* For v0: lists up to [max] offsets at which a client could begin to read, the highest first. */
static void list_old_style(struct arena *arena,
                           int64_t offset,
                           int32_t max,
                           struct list_offsets_response_partition *out)
{
    if (offset < 0 || max <= 0) {
        return;
    }
    out->old_style_offsets = arena_alloc(arena, 2 * sizeof *out->old_style_offsets);
    out->old_style_offsets[out->old_style_offsets_count++] = offset;
    if (offset > 0 && max > 1) {
        out->old_style_offsets[out->old_style_offsets_count++] = 0;
    }
}

static void look_up(const struct request *req,
                    const struct topic *topic,
                    const struct list_offsets_request_partition *asked,
                    enum latest_offset_purpose purpose,
                    struct list_offsets_response_partition *out)
{
    if (asked->timestamp < 0 && first_version_of(asked->timestamp) > req->api_version) {
        out->error_code = KAFKA_UNSUPPORTED_VERSION;
        return;
    }
    if (asked->timestamp >= 0) {
        /* If no offset were found, tools would take that for "all records are older". */
        out->error_code = KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT;
        return;
    }
    out->offset = offset_at(topic, asked->partition_index, asked->timestamp, purpose);
    out->leader_epoch = out->offset < 0 ? -1 : LOCAL_LEADER_EPOCH;
    if (req->api_version == 0) {
        list_old_style(req->arena, out->offset, asked->max_num_offsets, out);
    }
}

static void fill_partition(const struct local_context *ctx,
                           const struct request *req,
                           const struct topic *topic,
                           const struct list_offsets_request_partition *asked,
                           enum latest_offset_purpose purpose,
                           struct list_offsets_response_partition *out)
{
    bool is_leader = ctx->leader_id == ctx->node_id;
    if (!is_leader) {
        out->error_code = KAFKA_NOT_LEADER_OR_FOLLOWER;
    } else if (local_topic_of(topic, asked->partition_index) == NULL) {
        out->error_code = local_partition_error(ctx, topic, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    } else {
        out->error_code = local_check_epoch(asked->current_leader_epoch);
    }
    if (out->error_code == KAFKA_NONE) {
        look_up(req, topic, asked, purpose, out);
    }
}

/* Returns a mark for each partition of the request, counted through all topics. */
static const uint8_t *mark_repeated(struct arena *arena,
                                    struct yield *yield,
                                    const struct list_offsets_request *request)
{
    int32_t count = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        count += request->topics[i].partitions_count;
    }
    struct repeated_key *keys = arena_alloc_yielding(arena, (size_t)count * sizeof *keys, yield);
    int32_t at = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct list_offsets_request_topic *topic = &request->topics[i];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            keys[at] = (struct repeated_key){topic->name, topic->partitions[p].partition_index, at};
            at++;
        }
    }
    return repeated_mark(arena, keys, count, yield);
}

/* [marks] are those of this topic's partitions, from mark_repeated(). */
static void fill_topic(const struct local_context *ctx,
                       const struct request *req,
                       const struct list_offsets_request_topic *asked,
                       const uint8_t *marks,
                       enum latest_offset_purpose purpose,
                       struct list_offsets_response_topic *out)
{
    int16_t denial = local_authorize(ctx, req, ACL_DESCRIBE, ACL_TOPIC, asked->name,
                                     KAFKA_NOT_LEADER_OR_FOLLOWER);
    out->name = asked->name;
    out->partitions_count = asked->partitions_count;
    out->partitions = codec_new_yielding(req->arena, list_offsets_response_partition_schema(),
                                         asked->partitions_count, req->yield);

    const struct topic *topic = NULL;
    for (int32_t p = 0; p < asked->partitions_count; p++) {
        /* A yield invalidates pointers into the state. */
        bool has_yielded = yield_steps(req->yield, 1);
        if (p == 0 || has_yielded) {
            topic = state_topic(ctx->state, asked->name);
        }

        struct list_offsets_response_partition *partition = &out->partitions[p];
        partition->partition_index = asked->partitions[p].partition_index;
        if (denial != KAFKA_NONE) {
            partition->error_code = denial;
        } else if (marks[p] != REPEATED_NOT) {
            partition->error_code = KAFKA_INVALID_REQUEST;
        } else {
            fill_partition(ctx, req, topic, &asked->partitions[p], purpose, partition);
        }
    }
}

void list_offsets_handle(const struct local_context *ctx,
                         const struct request *req,
                         struct local_response *out)
{
    const struct list_offsets_request *request = req->body;
    struct list_offsets_response *response =
        codec_new(req->arena, list_offsets_response_schema(), 1);
    response->topics = codec_new_yielding(req->arena, list_offsets_response_topic_schema(),
                                          request->topics_count, req->yield);
    response->topics_count = request->topics_count;

    enum latest_offset_purpose purpose = latest_offset_purpose(ctx->memo, req);
    const uint8_t *marks = mark_repeated(req->arena, req->yield, request);
    for (int32_t i = 0; i < request->topics_count; i++) {
        fill_topic(ctx, req, &request->topics[i], marks, purpose, &response->topics[i]);
        marks += request->topics[i].partitions_count;
    }
    out->response = response;
}
