/* POST /v1/groups/{group}/offsets, with the body {"offsets": [{"topic": "jobs", "partition": 3,
 * "offset": 1700}, …], "dry_run": true}: sets the offsets of a group that is new or empty, or
 * of paused and released shards. A shard's "name" takes precedence over "partition".
 *
 * This is an OffsetCommit, which would store the valid partitions of a partly invalid request. Such
 * a request is therefore run as a read, and rejected after the read barrier. */
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/limits.h"
#include "server/core/request/reply.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_pause.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/authz.h"
#include "server/http/body.h"
#include "server/http/exchange.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/http/to_json.h"
#include "server/server.h"

/* ---- The request. Each of its topics has one partition. ---- */

static bool read_offset(struct exchange *exchange,
                        const json_t *json,
                        struct offset_commit_request_topic *topic)
{
    struct offset_commit_request_partition *to =
        codec_new(&exchange->arena, offset_commit_request_partition_schema(), 1);
    int32_t bytes_max = driver_limits(&exchange->server->driver)->offset_metadata_bytes_max;
    int64_t partition = -1;
    struct span name;
    if (!body_has_only(exchange, json, "topic partition name offset metadata") ||
        !body_text(exchange, json, "topic", &topic->name) ||
        !(json_object_get(json, "name") != NULL
              ? body_text(exchange, json, "name", &name)
              : body_number(exchange, json, "partition", 0, INT32_MAX, NULL, &partition)) ||
        !body_number(exchange, json, "offset", 0, OFFSET_UNBOUNDED - 1, NULL,
                     &to->committed_offset) ||
        (json_object_get(json, "metadata") != NULL &&
         !body_text(exchange, json, "metadata", &to->committed_metadata))) {
        return false;
    }
    if (to->committed_metadata.len > (size_t)bytes_max) {
        respond_error(exchange, 400, KAFKA_OFFSET_METADATA_TOO_LARGE,
                      "Metadata may have %d bytes (offset.metadata.max.bytes).", bytes_max);
        return false;
    }
    topic->name = arena_copy(&exchange->arena, topic->name);
    to->committed_metadata = arena_copy(&exchange->arena, to->committed_metadata);
    to->partition_index = (int32_t)partition;
    topic->partitions = to;
    topic->partitions_count = 1;
    return true;
}

static bool read_request(struct exchange *exchange, struct offset_commit_request *request)
{
    const json_t *list = json_object_get(exchange->json, "offsets");
    const json_t *dry_run = json_object_get(exchange->json, "dry_run");
    if (!body_has_only(exchange, exchange->json, "offsets dry_run")) {
        return false;
    }
    if (json_array_size(list) == 0 || json_array_size(list) > HTTP_PAGE_ITEMS ||
        (dry_run != NULL && !json_is_boolean(dry_run))) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"offsets\" must be a list of 1 to %d offsets, and \"dry_run\" "
                      "true or false.",
                      HTTP_PAGE_ITEMS);
        return false;
    }
    if (exchange->parts[0].len > LIMIT_GROUP_ID_BYTES) {
        respond_error(exchange, 400, KAFKA_INVALID_GROUP_ID, "A group's name may have %d bytes.",
                      LIMIT_GROUP_ID_BYTES);
        return false;
    }
    request->group_id = exchange->parts[0];
    request->topics_count = (int32_t)json_array_size(list);
    request->topics =
        codec_new(&exchange->arena, offset_commit_request_topic_schema(), request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (!read_offset(exchange, json_array_get(list, (size_t)i), &request->topics[i]) ||
            authz_deny(exchange, ACL_READ, ACL_TOPIC, request->topics[i].name)) {
            return false;
        }
    }
    return true;
}

/* Null if the item names its shard by a number. */
static struct span name_of(const struct exchange *exchange, int32_t item)
{
    const json_t *list = json_object_get(exchange->json, "offsets");
    const json_t *name = json_object_get(json_array_get(list, (size_t)item), "name");
    return name == NULL ? SPAN_NULL : span_of(json_string_value(name), json_string_length(name));
}

/* Resolves shard names to partitions. Returns the index of the first unknown shard, or -1. */
static int32_t look_up(const struct exchange *exchange, const struct offset_commit_request *request)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_commit_request_topic *asked = &request->topics[i];
        const struct topic *topic = state_topic(exchange_state(exchange), asked->name);
        int32_t *partition = &asked->partitions->partition_index;
        struct span name = name_of(exchange, i);
        if (topic != NULL && !span_is_null(name)) {
            *partition = shard_names_find(topic, name);
        }
        if (topic == NULL || *partition < 0 || *partition >= topic->partitions_count ||
            shard_names_phase(topic, *partition) != SHARD_LIVE) {
            return i;
        }
    }
    return -1;
}

/* Call look_up() first. */
static struct shard_id shard_of(const struct exchange *exchange,
                                const struct offset_commit_request_topic *asked)
{
    return (struct shard_id){state_topic(exchange_state(exchange), asked->name),
                             asked->partitions->partition_index};
}

/* Returns the first item with the same shard as an earlier one, or -1. */
static int32_t find_repeated(const struct exchange *exchange,
                             const struct offset_commit_request *request)
{
    struct shard_id ids[HTTP_PAGE_ITEMS];
    for (int32_t i = 0; i < request->topics_count; i++) {
        ids[i] = shard_of(exchange, &request->topics[i]);
        for (int32_t k = 0; k < i; k++) {
            if (ids[k].topic == ids[i].topic && ids[k].partition == ids[i].partition) {
                return i;
            }
        }
    }
    return -1;
}

static bool is_dry_run(const struct exchange *exchange)
{
    return json_is_true(json_object_get(exchange->json, "dry_run"));
}

void group_seek_begin(struct exchange *exchange)
{
    struct offset_commit_request *request =
        codec_new(&exchange->arena, offset_commit_request_schema(), 1);
    if (!read_request(exchange, request)) {
        return;
    }
    if (is_dry_run(exchange) || look_up(exchange, request) >= 0 ||
        find_repeated(exchange, request) >= 0) {
        exchange_call(exchange, REQUEST_READ, 0, request);
    } else {
        exchange_call(exchange, API_OffsetCommit, 9, request);
    }
}

/* ---- The response ---- */

static void refuse_for_members(struct exchange *exchange)
{
    respond_error(exchange, 409, KAFKA_NON_EMPTY_GROUP,
                  "The group has members, which would commit their own offsets over these. Pause "
                  "the shards and wait until they are released, as rosterctl group seek does.");
}

static void refuse_unknown(struct exchange *exchange,
                           const struct offset_commit_request_topic *asked,
                           struct span shard)
{
    const struct topic *topic = state_topic(exchange_state(exchange), asked->name);
    int len = (int)asked->name.len;
    const char *name = (const char *)asked->name.data;
    if (topic == NULL) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                      "There is no topic \"%.*s\". Create or import it first.", len, name);
    } else if (!span_is_null(shard)) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                      "The topic \"%.*s\" has no shard \"%.*s\", or it was deleted.", len, name,
                      REPLY_SPAN(shard));
    } else if (topic->labels != NULL) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                      "The topic \"%.*s\" has no shard with the number %d, or it was deleted.", len,
                      name, asked->partitions->partition_index);
    } else {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                      "The topic \"%.*s\" has no partition %d; its partitions are 0 to %d.", len,
                      name, asked->partitions->partition_index, topic->partitions_count - 1);
    }
}

static void refuse_repeated(struct exchange *exchange,
                            const struct offset_commit_request_topic *asked)
{
    struct span shard = shard_id_write(&exchange->arena, shard_of(exchange, asked));
    respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                  "Two offsets are for the shard %.*s. Remove one. Nothing was changed.",
                  (int)shard.len, (const char *)shard.data);
}

/* Says what a paused shard is waiting for. */
static json_t *describe_wait(struct exchange *exchange,
                             const struct group *group,
                             struct shard_id id)
{
    const struct member *owner = consumer_owner(group, id.topic->id, id.partition);
    if (owner == NULL) {
        return json_string("Waiting for the group's next assignment.");
    }
    struct span name = span_is_null(owner->instance_id) ? owner->member_id : owner->instance_id;
    struct span shard = shard_id_write(&exchange->arena, id);
    return to_json_text(reply_text(&exchange->req, "Waiting for %.*s to release %.*s.",
                                   REPLY_SPAN(name), REPLY_SPAN(shard)));
}

/* The response to a dry run has what would be replaced. It is 202 while the owner of a paused shard
 * may still change that. [group] may be NULL. */
static void show_present(struct exchange *exchange,
                         const struct offset_commit_request *request,
                         const struct group *group)
{
    json_t *json = to_json_object();
    json_t *list = to_json_array();
    json_t *metadata = to_json_array();
    json_t *names = to_json_array();
    json_t *pauses = to_json_array();
    bool is_waiting = false;
    for (int32_t i = 0; i < request->topics_count; i++) {
        struct shard_id id = shard_of(exchange, &request->topics[i]);
        struct span name = shard_names_label(id.topic, id.partition).name;
        const struct offset_row *row =
            group == NULL ? NULL : offsets_find(&group->offsets, id.topic->id, id.partition);
        const struct policy_rule *pause =
            group == NULL ? NULL : group_policy_pause(group, id.topic->id, id.partition);
        to_json_add(names, name.len > 0 ? to_json_text(name) : json_null());
        to_json_add(list, to_json_optional(row == NULL ? -1 : row->offset));
        to_json_add(metadata, to_json_text(row == NULL ? SPAN_EMPTY : offset_row_metadata(row)));
        to_json_add(pauses, pause == NULL
                                ? json_null()
                                : to_json_text(pause->text.len > 0 ? pause->text : SPAN_EMPTY));
        if (pause != NULL && !is_waiting &&
            !group_pause_is_released(group, id.topic->id, id.partition)) {
            is_waiting = true;
            to_json_set(json, "message", describe_wait(exchange, group, id));
        }
    }
    to_json_set(json, "committed", list);
    to_json_set(json, "metadata", metadata);
    to_json_set(json, "names", names);
    to_json_set(json, "pause_reasons", pauses);
    to_json_set(json, "is_new", json_boolean(group == NULL));
    to_json_set(json, "has_members", json_boolean(group != NULL && group->members_count > 0));
    respond_json(exchange, is_waiting ? 202 : 200, json);
}

static void show_read(struct exchange *exchange, const struct offset_commit_request *request)
{
    int32_t unknown = look_up(exchange, request);
    int32_t repeated = unknown >= 0 ? -1 : find_repeated(exchange, request);
    const struct group_slot *slot = state_group(exchange_state(exchange), request->group_id);
    if (unknown >= 0) {
        refuse_unknown(exchange, &request->topics[unknown], name_of(exchange, unknown));
    } else if (repeated >= 0) {
        refuse_repeated(exchange, &request->topics[repeated]);
    } else if (is_dry_run(exchange)) {
        show_present(exchange, request, slot == NULL ? NULL : slot->committed);
    } else {
        exchange->retry_later = true;
        respond_error(exchange, 503, KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
                      "This node has learned of a partition only now. Try again.");
    }
}

static void show_committed(struct exchange *exchange, const struct offset_commit_response *response)
{
    int16_t error = KAFKA_NONE;
    for (int32_t i = 0; i < response->topics_count && error == KAFKA_NONE; i++) {
        error = response->topics[i].partitions->error_code;
    }
    if (error == KAFKA_NONE) {
        respond_no_content(exchange);
    } else if (error == KAFKA_UNKNOWN_MEMBER_ID) {
        refuse_for_members(exchange);
    } else if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        respond_error(
            exchange, 404, error,
            "A topic was deleted meanwhile. The offsets of the others may have been set.");
    } else {
        reject_with_error(
            exchange, error,
            SPAN_LITERAL("The offsets exceed a limit of the cluster, which the leader's log names. "
                         "Those that need no more room may have been set."));
    }
}

void group_seek_show(struct exchange *exchange, const void *response)
{
    if (exchange->req.api_key == REQUEST_READ) {
        show_read(exchange, exchange->req.body);
    } else {
        show_committed(exchange, response);
    }
}
