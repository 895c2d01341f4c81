/* OffsetDelete (47), v0: protocol.md, "Admin requests". */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"

static int16_t check_group(const struct group_slot *slot)
{
    const struct span consumer = SPAN_LITERAL("consumer");
    if (slot == NULL) {
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    /* Subscriptions can be parsed only for this protocol type. */
    if (runtime_phase(slot) != GROUP_EMPTY &&
        !span_equal(group_protocol_type(slot->committed), consumer)) {
        return KAFKA_NON_EMPTY_GROUP;
    }
    return KAFKA_NONE;
}

/* Returns, for each topic of the request, whether the group subscribes to it. */
static const bool *find_subscribed(struct coordinator *c,
                                   struct request *req,
                                   const struct group *group)
{
    const struct offset_delete_request *request = req->body;
    size_t count = (size_t)request->topics_count;
    const struct topic **topics = arena_alloc(req->arena, count * sizeof *topics);
    bool *subscribed = arena_alloc(req->arena, count * sizeof *subscribed);
    for (size_t i = 0; i < count; i++) {
        topics[i] = state_topic(c->state, request->topics[i].name);
    }
    group_subscribes_each(group, topics, request->topics_count, subscribed);
    return subscribed;
}

static bool has_partition(const struct topic *topic, int32_t partition)
{
    return partition >= 0 && partition < topic->partitions_count;
}

/* Fills in one topic's response, and adds a record that deletes its existing offsets. */
static void decide_topic(struct coordinator *c,
                         struct request *req,
                         const struct group *group,
                         struct change_set *change_set,
                         bool is_subscribed,
                         const struct offset_delete_request_topic *requested,
                         struct offset_delete_response_topic *response)
{
    const struct topic *topic = state_topic(c->state, requested->name);
    bool is_denied =
        !access_check(&c->access, req->principal, ACL_READ, ACL_TOPIC, requested->name);
    struct record_offsets_deleted record = {.group = group->id};
    record.partitions =
        arena_alloc(req->arena, sizeof *record.partitions * (size_t)requested->partitions_count);
    response->name = requested->name;
    response->partitions_count = requested->partitions_count;
    response->partitions = response_elements(req, offset_delete_response_partition_schema(),
                                             requested->partitions_count);

    /* The denial comes first, so that it does not reveal whether the topic exists. Deleting an
     * offset that the group does not have is no error. */
    for (int32_t i = 0; i < requested->partitions_count; i++) {
        int32_t partition = requested->partitions[i].partition_index;
        response->partitions[i].partition_index = partition;
        if (is_denied) {
            response->partitions[i].error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        } else if (topic == NULL || !has_partition(topic, partition)) {
            response->partitions[i].error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        } else if (is_subscribed) {
            response->partitions[i].error_code = KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
        } else if (offsets_find(&group->offsets, topic->id, partition) != NULL) {
            record.partitions[record.partitions_count++] = (uint64_t)partition;
        }
    }
    bool is_rejected = is_denied || is_subscribed;
    if (topic == NULL || is_rejected) {
        return;
    }

    record.leaves_topic = req->leaves_topics && group_start_is_fixed(group, topic->id);
    if (record.partitions_count > 0 || record.leaves_topic) {
        record.topic = topic->id;
        /* The change's item is its number of offsets, which delete_done() counts. */
        struct change_event event = {AUDIT_DELETE, "offsets_deleted", "group", group->name};
        change_set_add(change_set, record.partitions_count, RECORD_OFFSETS_DELETED, &record, event,
                       "group=%s topic=%s count=%d reason=operator",
                       effect_text(&c->effects, group->name), effect_text(&c->effects, topic->name),
                       record.partitions_count);
    }
}

static void delete_done(struct coordinator *c,
                        struct proposal *proposal,
                        const struct apply_result *apply_results,
                        int count)
{
    struct change_set *change_set = proposal->data;
    int16_t error = KAFKA_NONE;
    change_set_log(change_set, apply_results, count);
    for (int i = 0; i < count; i++) {
        if (apply_results[i].error == KAFKA_NONE) {
            c->counters.offsets_deleted += (uint64_t)change_set->changes[i].item;
        } else {
            error = apply_results[i].error; /* the group was deleted in the meantime */
        }
    }
    if (proposal->req != NULL) {
        const void *response = change_set->response;
        if (error != KAFKA_NONE) {
            response = offset_delete_error(proposal->req, error);
        }
        response_items(c, proposal->req, response);
    }
    change_set_free(change_set);
}

static int32_t count_partitions(const struct offset_delete_request *request)
{
    int32_t partitions = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        partitions += request->topics[i].partitions_count;
    }
    return partitions;
}

/* Decides each topic of the request. Logs once if subscribers prevent a deletion. */
static void decide_topics(struct coordinator *c,
                          struct request *req,
                          const struct group_slot *slot,
                          struct change_set *change_set)
{
    const struct offset_delete_request *request = req->body;
    struct offset_delete_response *response = change_set->response;
    const bool *subscribed = find_subscribed(c, req, slot->committed);
    response->topics_count = request->topics_count;
    response->topics =
        response_elements(req, offset_delete_response_topic_schema(), request->topics_count);

    bool is_in_use = false;
    for (int32_t i = 0; i < request->topics_count; i++) {
        is_in_use = is_in_use || subscribed[i];
        decide_topic(c, req, slot->committed, change_set, subscribed[i], &request->topics[i],
                     &response->topics[i]);
    }
    if (is_in_use) {
        runtime_log_in_use(c, slot, req);
    }
}

void offset_delete_handle(struct coordinator *c, struct request *req)
{
    const struct offset_delete_request *request = req->body;
    if (span_is_empty(request->group_id)) {
        request_reject(c, req, KAFKA_INVALID_GROUP_ID);
        return;
    }
    if (change_set_rejects_count(c, req, request->topics_count)) {
        return;
    }
    if (count_partitions(request) > LIMIT_COMMIT_PARTITIONS) {
        c->counters.limit_proposal_bytes++;
        request_reject(c, req, KAFKA_INVALID_REQUEST);
        return;
    }

    const struct group_slot *slot = state_group(c->state, request->group_id);
    int16_t error = check_group(slot);
    if (error == KAFKA_NONE) {
        /* A deletion may reopen a shard. */
        int64_t cost = group_shards_search_cost(c->state, slot->committed);
        if (costly_writes_delay(c, req, cost)) {
            return;
        }
    }

    struct change_set *change_set = change_set_new(c, req, offset_delete_error(req, error));
    if (error == KAFKA_NONE) {
        decide_topics(c, req, slot, change_set);
    } else if (error == KAFKA_NON_EMPTY_GROUP) {
        runtime_log_in_use(c, slot, req);
    }

    /* Without records this is a read barrier, so no error is based on stale state. */
    change_set_propose(c, change_set, req, delete_done);
}

void *offset_delete_error(struct request *req, int16_t error)
{
    struct offset_delete_response *response = response_new(req, offset_delete_response_schema());
    response->error_code = error;
    return response;
}
