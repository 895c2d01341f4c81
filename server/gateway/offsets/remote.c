#include "server/gateway/offsets/remote.h"

#include "rpc/codec.h"
#include "rpc/errors.h"
#include "server/gateway/offsets/ledger.h"

/* Frees the ask, and returns whether it has succeeded. */
static bool conclude(struct runner *r, struct ask *ask, const void *response, int16_t error)
{
    if (response == NULL) {
        r->ward->trouble = ask->trouble == TROUBLE_NONE ? "leader" : trouble_name(ask->trouble);
    } else if (error != KAFKA_NONE) {
        r->ward->trouble = kafka_error_name(error);
    }
    ask_free(ask);
    return response != NULL && error == KAFKA_NONE;
}

static int16_t unless_missing(int16_t error)
{
    bool is_missing = error == KAFKA_GROUP_ID_NOT_FOUND || error == KAFKA_UNKNOWN_TOPIC_ID ||
                      error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    return is_missing ? KAFKA_NONE : error;
}

/* ---- Members ---- */

/* DescribeGroups knows only classic groups. A Kafka without this call has no others. */
static bool consumers(struct runner *r)
{
    struct ask *ask = ask_new(r->mover->upstream, API_ConsumerGroupDescribe);
    struct consumer_group_describe_request *request = ask->request;
    request->group_ids = &r->ward->name;
    request->group_ids_count = 1;
    const struct consumer_group_describe_response *response = runner_ask(r, ask);
    int16_t error = response == NULL || response->groups_count != 1 ? KAFKA_UNKNOWN_SERVER_ERROR
                                                                    : response->groups->error_code;
    if (ask->trouble == TROUBLE_VERSION || error == KAFKA_UNSUPPORTED_VERSION ||
        error == KAFKA_GROUP_ID_NOT_FOUND ||
        (error == KAFKA_NONE && response->groups->members_count == 0)) {
        ward_set_strays(r->mover, r->ward, 0, SPAN_EMPTY, SPAN_EMPTY);
        return conclude(r, ask, ask, KAFKA_NONE);
    }
    if (error == KAFKA_NONE) {
        const struct consumer_group_describe_response_group *group = response->groups;
        ward_set_strays(r->mover, r->ward, group->members_count, group->members->client_id,
                        group->members->client_host);
    }
    return conclude(r, ask, response, error);
}

bool remote_members(struct runner *r)
{
    struct ask *ask = ask_new(r->mover->upstream, API_DescribeGroups);
    struct describe_groups_request *request = ask->request;
    request->groups = &r->ward->name;
    request->groups_count = 1;
    const struct describe_groups_response *response = runner_ask(r, ask);
    if (response == NULL || response->groups_count != 1) {
        return conclude(r, ask, response, KAFKA_UNKNOWN_SERVER_ERROR);
    }
    const struct describe_groups_response_group *group = response->groups;
    bool has_members = group->members_count > 0;
    if (has_members) {
        ward_set_strays(r->mover, r->ward, group->members_count, group->members->client_id,
                        group->members->client_host);
    }
    return conclude(r, ask, response, unless_missing(group->error_code)) &&
           (has_members || consumers(r));
}

/* ---- Reading offsets ---- */

/* Names a topic for all versions. One that is gone gets a name and an id that Kafka refuses. */
static void name_topic(struct runner *r,
                       struct ask *ask,
                       uint64_t id,
                       struct span *name,
                       struct uuid *uuid)
{
    const struct topic *topic = state_topic_by_id(errands_state(r->mover), id);
    *name = topic == NULL ? SPAN_EMPTY : arena_copy(&ask->arena, topic->name);
    *uuid = topic == NULL ? (struct uuid){{0xff}} : topic->uuid;
}

static struct offset_fetch_request_topic *topics_to_fetch(struct runner *r,
                                                          struct ask *ask,
                                                          const struct portion *portion)
{
    struct offset_fetch_request_topic *topics =
        codec_new(&ask->arena, offset_fetch_request_topic_schema(), portion->topics_count);
    for (int32_t i = 0; i < portion->topics_count; i++) {
        const struct record_topic_offsets *from = &portion->topics[i];
        int32_t *indexes = arena_alloc(&ask->arena, (size_t)from->offsets_count * sizeof *indexes);
        name_topic(r, ask, from->topic, &topics[i].name, &topics[i].topic_id);
        topics[i].partition_indexes = indexes;
        topics[i].partition_indexes_count = from->offsets_count;
        for (int32_t k = 0; k < from->offsets_count; k++) {
            indexes[k] = (int32_t)from->offsets[k].partition;
        }
    }
    return topics;
}

static bool fetch(struct runner *r,
                  bool is_ledger,
                  const struct portion *portion,
                  bool is_stable,
                  struct remote_offsets *offsets)
{
    struct ask *ask = ask_new(r->mover->upstream, API_OffsetFetch);
    struct offset_fetch_request *request = ask->request;
    struct offset_fetch_request_group *group =
        codec_new(&ask->arena, offset_fetch_request_group_schema(), 1);
    ask->min_version = 7;
    request->require_stable = is_stable;
    request->groups = group;
    request->groups_count = 1;
    request->group_id = group->group_id =
        is_ledger ? ledger_name(&ask->arena, r->ward->name) : r->ward->name;
    request->topics = group->topics = portion == NULL ? NULL : topics_to_fetch(r, ask, portion);
    request->topics_count = group->topics_count = portion == NULL ? -1 : portion->topics_count;
    const struct offset_fetch_response *response = runner_ask(r, ask);
    *offsets = (struct remote_offsets){.is_ledger = is_ledger};
    bool has_groups = response != NULL && ask->version >= 8;
    if (response == NULL || (has_groups && response->groups_count != 1)) {
        return conclude(r, ask, response, KAFKA_UNKNOWN_SERVER_ERROR);
    }
    int16_t error = has_groups ? response->groups->error_code : response->error_code;
    if (error != KAFKA_NONE) {
        return conclude(r, ask, response, error);
    }
    offsets->ask = ask;
    offsets->topics = has_groups ? response->groups->topics : response->topics;
    offsets->topics_count = has_groups ? response->groups->topics_count : response->topics_count;
    return true;
}

bool remote_fetch(struct runner *r,
                  const struct portion *portion,
                  bool is_stable,
                  struct remote_offsets *offsets)
{
    return fetch(r, false, portion, is_stable, offsets);
}

bool remote_fetch_ledger(struct runner *r,
                         const struct portion *portion,
                         bool is_stable,
                         struct remote_offsets *offsets)
{
    return fetch(r, true, portion, is_stable, offsets);
}

bool remote_next(struct runner *r, struct remote_offsets *offsets, struct remote_offset *offset)
{
    while (offsets->topic < offsets->topics_count &&
           offsets->partition >= offsets->topics[offsets->topic].partitions_count) {
        offsets->topic++;
        offsets->partition = 0;
    }
    if (offsets->topic >= offsets->topics_count ||
        (++offsets->read % MOVER_SLICE_ROWS == 0 && !runner_rest(r, 1))) {
        return false;
    }
    const struct state *state = errands_state(r->mover);
    const struct offset_fetch_response_topic *named = &offsets->topics[offsets->topic];
    const struct offset_fetch_response_partition *from = &named->partitions[offsets->partition++];
    const struct topic *topic = offsets->ask->version >= 10
                                    ? state_topic_by_uuid(state, &named->topic_id)
                                    : state_topic(state, named->name);
    const struct group *group = errands_group(r);
    *offset = (struct remote_offset){
        .item.is = {.partition = (uint64_t)from->partition_index,
                    .offset = from->committed_offset < 0 ? -1 : from->committed_offset,
                    .leader_epoch = from->committed_leader_epoch,
                    .metadata = from->metadata.len == 0 ? SPAN_EMPTY : from->metadata},
        .error = from->error_code,
        .topic = named};
    if (topic != NULL && topic->is_kafkas && from->partition_index >= 0 &&
        from->partition_index < topic->partitions_count) {
        offset->item.topic = topic->id;
        offset->row =
            group == NULL ? NULL : offsets_find(&group->offsets, topic->id, from->partition_index);
    }
    if (offsets->is_ledger && offset->row != NULL) {
        ledger_unseal(&offset->item.is, offset_row_series(offset->row));
    }
    return true;
}

bool remote_is_same(const struct remote_offset *offset)
{
    const struct offset_row *row = offset->row;
    const struct record_offset *is = &offset->item.is;
    return row != NULL && row->offset == is->offset &&
           offset_row_leader_epoch(row) == is->leader_epoch &&
           span_equal(offset_row_metadata(row), is->metadata);
}

void remote_close(struct remote_offsets *offsets)
{
    if (offsets->ask != NULL) {
        ask_free(offsets->ask);
    }
}

/* ---- Writing ---- */

static const void *send_write(struct runner *r, struct ask *ask)
{
    ask->timeout_ms = MOVER_WRITE_MS;
    return runner_is_fresh(r) ? runner_ask(r, ask) : NULL;
}

bool remote_commit(struct runner *r, const struct portion *portion)
{
    struct ask *ask = ask_new(r->mover->upstream, API_OffsetCommit);
    struct offset_commit_request *request = ask->request;
    ask->min_version = 6;
    request->group_id = r->ward->name;
    request->topics_count = portion->topics_count;
    request->topics =
        codec_new(&ask->arena, offset_commit_request_topic_schema(), portion->topics_count);
    for (int32_t i = 0; i < portion->topics_count; i++) {
        const struct record_topic_offsets *from = &portion->topics[i];
        struct offset_commit_request_topic *topic = &request->topics[i];
        name_topic(r, ask, from->topic, &topic->name, &topic->topic_id);
        topic->partitions_count = from->offsets_count;
        topic->partitions =
            codec_new(&ask->arena, offset_commit_request_partition_schema(), from->offsets_count);
        for (int32_t k = 0; k < from->offsets_count; k++) {
            topic->partitions[k].partition_index = (int32_t)from->offsets[k].partition;
            topic->partitions[k].committed_offset = from->offsets[k].offset;
            topic->partitions[k].committed_leader_epoch = (int32_t)from->offsets[k].leader_epoch;
            topic->partitions[k].committed_metadata = from->offsets[k].metadata;
        }
    }
    const struct offset_commit_response *response = send_write(r, ask);
    int16_t error = KAFKA_NONE;
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        const struct offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count && error == KAFKA_NONE; k++) {
            int16_t code = topic->partitions[k].error_code;
            error = code == KAFKA_GROUP_ID_NOT_FOUND ? code : unless_missing(code);
        }
    }
    return conclude(r, ask, response, error);
}

bool remote_delete_offsets(struct runner *r, const struct portion *portion)
{
    struct ask *ask = ask_new(r->mover->upstream, API_OffsetDelete);
    struct offset_delete_request *request = ask->request;
    request->group_id = r->ward->name;
    request->topics_count = portion->topics_count;
    request->topics =
        codec_new(&ask->arena, offset_delete_request_topic_schema(), portion->topics_count);
    for (int32_t i = 0; i < portion->topics_count; i++) {
        const struct record_topic_offsets *from = &portion->topics[i];
        struct offset_delete_request_topic *topic = &request->topics[i];
        name_topic(r, ask, from->topic, &topic->name, &(struct uuid){0});
        topic->partitions_count = from->offsets_count;
        topic->partitions =
            codec_new(&ask->arena, offset_delete_request_partition_schema(), from->offsets_count);
        for (int32_t k = 0; k < from->offsets_count; k++) {
            topic->partitions[k].partition_index = (int32_t)from->offsets[k].partition;
        }
    }
    const struct offset_delete_response *response = send_write(r, ask);
    int16_t error = response == NULL ? KAFKA_NONE : unless_missing(response->error_code);
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        const struct offset_delete_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count && error == KAFKA_NONE; k++) {
            error = unless_missing(topic->partitions[k].error_code);
        }
    }
    return conclude(r, ask, response, error);
}

bool remote_delete_group(struct runner *r)
{
    struct ask *ask = ask_new(r->mover->upstream, API_DeleteGroups);
    struct delete_groups_request *request = ask->request;
    request->groups_names = &r->ward->name;
    request->groups_names_count = 1;
    const struct delete_groups_response *response = send_write(r, ask);
    return conclude(r, ask, response,
                    response == NULL || response->results_count != 1
                        ? KAFKA_UNKNOWN_SERVER_ERROR
                        : unless_missing(response->results->error_code));
}
