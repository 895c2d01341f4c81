#include "server/workers/heartbeat_encode.h"

#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/http/error_status.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"

enum {
    ITEM_STEPS = 4, /* for each shard, and one more per STEP_BYTES of its texts */
    STEP_BYTES = 8,
    DEFAULT_STALL_MS = 60000, /* what a worker assumes without "stall_threshold_ms" */
};

static struct span explain(int16_t error, struct span message)
{
    if (error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
        return SPAN_LITERAL(REJECT_ACTIVE_AT_KAFKA);
    }
    if (span_is_empty(message)) {
        message = reject_authz_message(error);
    }
    if (!span_is_empty(message)) {
        return message;
    }
    if (error == KAFKA_INVALID_GROUP_ID) {
        return SPAN_LITERAL(REJECT_UPSTREAM_GROUP);
    }
    if (error == KAFKA_UNKNOWN_MEMBER_ID) {
        return SPAN_LITERAL(
            "This id is no longer a member. Stop all work, and join with a new id.");
    }
    return SPAN_LITERAL(
        "The request cannot be served now; see \"error\" for the reason. Try again.");
}

void heartbeat_encode_error(struct exchange *exchange, int16_t error, struct span message)
{
    /* A heartbeat creates its group, so this is Kafka's way to say that the group is a classic one.
     * The status 404 would tell the worker that its topic is missing. */
    if (error == KAFKA_GROUP_ID_NOT_FOUND) {
        error = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }

    unsigned status = error_status_of(error);
    if (status == HTTP_STATUS_SERVICE_UNAVAILABLE) {
        /* If this node has lost its leadership, that is the better explanation. */
        if (reject_if_follower(exchange)) {
            return;
        }
    }
    struct span text = explain(error, message);
    respond_error(exchange, status, error, "%.*s", (int)text.len, (const char *)text.data);
}

/* [bytes]: of the text in the item's value. */
static void begin_item(struct exchange *exchange, struct span shard, size_t bytes)
{
    yield_steps(exchange->yield, ITEM_STEPS + (int64_t)(shard.len + bytes) / STEP_BYTES);
    json_writer_name(&exchange->text, shard);
}

static void write_shards(struct exchange *exchange,
                         const struct worker_heartbeat_response *response)
{
    struct buf *out = &exchange->text;
    json_writer_set_object(out, "shards");
    for (int32_t i = 0; i < response->shards_count; i++) {
        const struct worker_offset *item = &response->shards[i];
        begin_item(exchange, item->shard, item->text.len);
        json_writer_begin_object(out);
        json_writer_set_number(out, "owner_epoch", item->owner_epoch);
        json_writer_set_number(out, "offset", item->offset);
        if (item->time_ms >= 0) {
            json_writer_set_number(out, "timestamp_ms", item->time_ms);
        }
        json_writer_set_text(out, "text", span_is_null(item->text) ? SPAN_EMPTY : item->text);
        json_writer_end_object(out);
    }
    json_writer_end_object(out);
}

static void write_release(struct exchange *exchange,
                          const struct worker_heartbeat_response *response)
{
    json_writer_set_object(&exchange->text, "release");
    for (int32_t i = 0; i < response->release_count; i++) {
        begin_item(exchange, response->release[i].shard, 0);
        json_writer_number(&exchange->text, response->release[i].owner_epoch);
    }
    json_writer_end_object(&exchange->text);
}

static void write_positions(struct exchange *exchange,
                            const char *name,
                            const struct worker_prepare *items,
                            int32_t count)
{
    struct buf *out = &exchange->text;
    json_writer_set_object(out, name);
    for (int32_t i = 0; i < count; i++) {
        const struct worker_prepare *item = &items[i];
        begin_item(exchange, item->shard, item->text.len);
        json_writer_begin_object(out);
        json_writer_set_number(out, "offset", item->offset);
        json_writer_set_text(out, "text", span_is_null(item->text) ? SPAN_EMPTY : item->text);
        if (item->address.len > 0) {
            json_writer_set_text(out, "address", item->address);
        }
        json_writer_end_object(out);
    }
    json_writer_end_object(out);
}

static void write_standby(struct exchange *exchange,
                          const struct worker_heartbeat_response *response)
{
    struct buf *out = &exchange->text;
    json_writer_set_object(out, "standby");
    json_writer_set_number(out, "version", response->standby_version);
    json_writer_set_number(out, "refresh_ms", response->standby_refresh_ms);
    if (response->has_standby_shards) {
        json_writer_set_array(out, "shards");
        for (int32_t i = 0; i < response->standby_shards_count; i++) {
            struct span shard = response->standby_shards[i].shard;
            yield_steps(exchange->yield, ITEM_STEPS + (int64_t)shard.len / STEP_BYTES);
            json_writer_text(out, shard);
        }
        json_writer_end_array(out);
    }
    json_writer_end_object(out);
}

static void write_rejected(struct exchange *exchange,
                           const struct worker_rejected_offset *rejected,
                           int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        begin_item(exchange, rejected[i].shard, rejected[i].reason.len);
        json_writer_text(&exchange->text, rejected[i].reason);
    }
}

/* A reason has a code if a client acts on it. Its wording is no interface. */
static void write_rejected_codes(struct exchange *exchange,
                                 const struct worker_heartbeat_response *response)
{
    struct buf *out = &exchange->text;
    json_writer_set_object(out, "rejected_codes");
    for (int32_t i = 0; i < response->rejected_count; i++) {
        if (response->rejected[i].is_clock_ahead) {
            begin_item(exchange, response->rejected[i].shard, 0);
            json_writer_text(out, SPAN_LITERAL("clock_ahead"));
        }
    }
    json_writer_end_object(out);
}

/* [slot] is NULL if the group has been deleted meanwhile, here and in the next function. */
static void write_stall_threshold(struct exchange *exchange, const struct group_slot *slot)
{
    int32_t ms = (int32_t)exchange->server->config->health_threshold_ms;
    if (slot != NULL) {
        if (group_policy_disables(slot->committed, "stalled")) {
            ms = 0; /* the worker then reports no hangs */
        } else {
            ms = group_policy_setting(slot->committed, GROUP_SETTING_HEALTH_THRESHOLD, ms);
        }
    }
    if (ms != DEFAULT_STALL_MS) {
        json_writer_set_number(&exchange->text, "stall_threshold_ms", ms);
    }
}

/* The offsets are the group's, not the worker's own. A standby has had no shard, and must still
 * name its former cluster, since it may be the first to reach an empty one. While the offsets count
 * as lost, workers must keep naming the cluster that had them. */
static bool has_offsets(const struct group *group)
{
    return group->offsets.count > 0 && lost_offsets_pause(group) == NULL;
}

static void write_cluster(struct exchange *exchange, const struct group_slot *slot)
{
    struct buf *out = &exchange->text;
    json_writer_set_string(out, "cluster", exchange->server->driver.cluster_identity.text);
    if (slot != NULL && has_offsets(slot->committed)) {
        json_writer_set_bool(out, "has_offsets", true);
    }
}

void heartbeat_encode(struct exchange *exchange,
                      const struct decoded_heartbeat *request,
                      const struct worker_heartbeat_response *response)
{
    struct buf *out = &exchange->text;
    json_writer_set_number(out, "version", response->version);
    json_writer_set_number(out, "valid_ms", response->valid_ms);

    /* The group is read first, because the lists below may yield. */
    const struct group_slot *slot = state_group(exchange_state(exchange), request->req.group_id);
    write_cluster(exchange, slot);
    write_stall_threshold(exchange, slot);
    bool is_join = request->req.version == 0;
    /* By the limit, a worker can tell whether its text was the reason for a rejection. A new leader
     * may have another one than the leader of the join. */
    if (is_join || response->rejected_count > 0) {
        json_writer_set_number(out, "text_max_bytes",
                               driver_limits(&exchange->server->driver)->offset_metadata_bytes_max);
    }
    if (response->drained) {
        json_writer_set_bool(out, "drained", true);
    }
    if (response->since != 0) {
        json_writer_set_number(out, "since", response->since);
    }

    if (response->has_shards) {
        write_shards(exchange, response);
    }
    if (response->prepare_count > 0) {
        write_positions(exchange, "prepare", response->prepare, response->prepare_count);
    }
    if (response->standby_version != 0) {
        write_standby(exchange, response);
    }
    if (response->standby_positions_count > 0) {
        write_positions(exchange, "standby_positions", response->standby_positions,
                        response->standby_positions_count);
    }
    if (response->release_count > 0) {
        write_release(exchange, response);
    }
    if (request->rejected_count + response->rejected_count > 0) {
        json_writer_set_object(out, "rejected");
        write_rejected(exchange, request->rejected, request->rejected_count);
        write_rejected(exchange, response->rejected, response->rejected_count);
        json_writer_end_object(out);
        write_rejected_codes(exchange, response);
    }
}
