#include "server/gateway/offsets/kafka_group.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/client_host.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/offsets/ledger.h"

enum {
    OFFSET_FETCH_WITH_REQUIRE_STABLE = 7,
    OFFSET_FETCH_WITH_GROUPS = 8,
    OFFSET_FETCH_WITH_TOPIC_IDS = 10,
};

/* Frees the request, records any error, and returns whether it succeeded. The request has needed
 * the permission [needed] on [group_id]. */
static bool finish_for(struct sync_task *task,
                       struct kafka_request *req,
                       const void *response,
                       int16_t error,
                       enum denial_kind needed,
                       struct span group_id)
{
    if (req->error == UPSTREAM_ERROR_DENIED) {
        /* The lookup of the coordinator names the group itself, also for its ledger. */
        denial_report(task, DENIAL_READ_GROUP, task->group_sync->name);
    } else if (error == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        denial_report(task, needed, group_id);
    }

    if (response == NULL && req->error == UPSTREAM_ERROR_NONE) {
        /* The task was cancelled, or was not sure enough of its leadership to send a write. */
        task->group_sync->error = "leader";
    } else if (response == NULL) {
        task->group_sync->error = upstream_error_name(req->error);
    } else if (error != KAFKA_NONE) {
        task->group_sync->error = kafka_error_name(error);
    }
    kafka_request_free(req);
    return response != NULL && error == KAFKA_NONE;
}

static bool finish(struct sync_task *task,
                   struct kafka_request *req,
                   const void *response,
                   int16_t error)
{
    return finish_for(task, req, response, error, DENIAL_READ_GROUP, task->group_sync->name);
}

/* Depending on its version, a response has the topic's name or its id. */
static void report_denied_topic(struct sync_task *task, struct span name, const struct uuid *uuid)
{
    if (name.len == 0) {
        const struct topic *topic = state_topic_by_uuid(offset_sync_state(task->sync), uuid);
        if (topic == NULL) {
            return;
        }
        name = topic->name;
    }
    denial_report(task, DENIAL_READ_TOPIC, name);
}

/* A group or topic that Kafka does not have has no members, and nothing to delete or mirror.
 * Treating that as a failure would retry forever. */
static int16_t unless_missing(int16_t error)
{
    bool is_missing = error == KAFKA_GROUP_ID_NOT_FOUND || error == KAFKA_UNKNOWN_TOPIC_ID ||
                      error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    return is_missing ? KAFKA_NONE : error;
}

/* ---- Members ---- */

static void add_name(struct group_sync *group_sync, struct span client_id, struct span client_host)
{
    enum { NAMES_BYTES = 256 };
    struct buf *names = &group_sync->direct_names;
    struct span host = client_host_address(client_host);
    if (names->len < NAMES_BYTES) {
        buf_put_u8(names, ' ');
        buf_append(names, client_id.data, min(client_id.len, GROUP_SYNC_TEXT_BYTES));
        buf_put_u8(names, '@');
        buf_append(names, host.data, min(host.len, GROUP_SYNC_TEXT_BYTES));
    }
}

static void note_classic_members(struct sync_task *task,
                                 const struct describe_groups_response_group *group)
{
    group_sync_set_direct_members(task->sync, task->group_sync, group->members_count,
                                  group->members[0].client_id, group->members[0].client_host);
    for (int32_t i = 0; i < group->members_count; i++) {
        add_name(task->group_sync, group->members[i].client_id, group->members[i].client_host);
    }
}

static void note_consumers(struct sync_task *task,
                           const struct consumer_group_describe_response_group *group)
{
    group_sync_set_direct_members(task->sync, task->group_sync, group->members_count,
                                  group->members[0].client_id, group->members[0].client_host);
    for (int32_t i = 0; i < group->members_count; i++) {
        add_name(task->group_sync, group->members[i].client_id, group->members[i].client_host);
    }
}

/* DescribeGroups covers only classic groups. A broker without this API has no other kind. */
static bool describe_consumer_group(struct sync_task *task,
                                    const struct kafka_group_visitor *visitor)
{
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_ConsumerGroupDescribe);
    struct consumer_group_describe_request *request = req->request;
    request->group_ids = &task->group_sync->name;
    request->group_ids_count = 1;
    const struct consumer_group_describe_response *response = sync_task_send(task, req);
    int16_t error = KAFKA_UNKNOWN_SERVER_ERROR;
    if (response != NULL && response->groups_count == 1) {
        error = response->groups->error_code;
    }

    bool lacks_api = req->error == UPSTREAM_ERROR_VERSION || error == KAFKA_UNSUPPORTED_VERSION;
    bool lacks_group = lacks_api || error == KAFKA_GROUP_ID_NOT_FOUND;
    bool is_empty = error == KAFKA_NONE && response->groups->members_count == 0;
    if (lacks_group || is_empty) {
        group_sync_clear_direct_members(task->sync, task->group_sync);
        kafka_request_free(req);
        return true;
    }
    if (error != KAFKA_NONE) {
        return finish(task, req, response, error);
    }

    note_consumers(task, response->groups);
    bool ok = true;
    if (visitor != NULL) {
        ok = visitor->consumer(visitor->ctx, response->groups);
    }
    kafka_request_free(req);
    return ok;
}

bool kafka_group_describe(struct sync_task *task)
{
    return kafka_group_visit(task, NULL);
}

bool kafka_group_visit(struct sync_task *task, const struct kafka_group_visitor *visitor)
{
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_DescribeGroups);
    struct describe_groups_request *request = req->request;
    request->groups = &task->group_sync->name;
    request->groups_count = 1;
    const struct describe_groups_response *response = sync_task_send(task, req);
    if (response == NULL || response->groups_count != 1) {
        return finish(task, req, response, KAFKA_UNKNOWN_SERVER_ERROR);
    }

    const struct describe_groups_response_group *group = response->groups;
    bool has_members = group->members_count > 0;
    bool is_visited = true;
    if (has_members) {
        note_classic_members(task, group);
        if (visitor != NULL) {
            is_visited = visitor->classic(visitor->ctx, group);
        }
    }
    if (!finish(task, req, response, unless_missing(group->error_code))) {
        return false;
    }
    if (!has_members) {
        return describe_consumer_group(task, visitor);
    }
    return is_visited;
}

bool kafka_group_find_type(struct sync_task *task)
{
    enum { LIST_GROUPS_WITH_TYPES = 5 };
    const struct record_kafka_api *api =
        kafka_cluster_api(kafka_cluster_of(offset_sync_state(task->sync)), API_ListGroups);
    if (api == NULL || api->max_version < LIST_GROUPS_WITH_TYPES) {
        return true;
    }
    struct span types[] = {SPAN_LITERAL("share"), SPAN_LITERAL("streams")};
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_ListGroups);
    struct list_groups_request *request = req->request;
    request->types_filter = types;
    request->types_filter_count = sizeof types / sizeof *types;
    const struct list_groups_response *response = sync_task_send(task, req);
    if (response == NULL) {
        return finish(task, req, NULL, KAFKA_NONE);
    }

    for (int32_t i = 0; i < response->groups_count; i++) {
        const struct list_groups_response_group *group = &response->groups[i];
        if (!span_equal(group->group_id, task->group_sync->name)) {
            continue;
        }
        if (span_equal(group->group_type, types[0]) || span_equal(group->group_type, types[1])) {
            task->is_share_or_streams = true;
        }
    }
    return finish(task, req, response, response->error_code);
}

/* ---- Reading offsets ---- */

/* Sets both name and id. A deleted topic gets values that Kafka rejects. */
static void name_topic(struct sync_task *task,
                       struct kafka_request *req,
                       uint64_t id,
                       struct span *name,
                       struct uuid *uuid)
{
    const struct topic *topic = state_topic_by_id(offset_sync_state(task->sync), id);
    if (topic == NULL) {
        *name = SPAN_EMPTY;
        *uuid = (struct uuid){{0xff}};
        return;
    }
    *name = arena_copy(&req->arena, topic->name);
    *uuid = topic->uuid;
}

static struct offset_fetch_request_topic *topics_to_fetch(struct sync_task *task,
                                                          struct kafka_request *req,
                                                          const struct offset_batch *batch)
{
    ensure(offset_batch_is_sorted(batch));
    struct offset_fetch_request_topic *topics =
        codec_new(&req->arena, offset_fetch_request_topic_schema(), batch->topics_count);
    for (int32_t i = 0; i < batch->topics_count; i++) {
        const struct record_topic_offsets *from = &batch->topics[i];
        int32_t *indexes = arena_alloc(&req->arena, (size_t)from->offsets_count * sizeof *indexes);
        name_topic(task, req, from->topic, &topics[i].name, &topics[i].topic_id);
        topics[i].partition_indexes = indexes;
        topics[i].partition_indexes_count = from->offsets_count;
        for (int32_t k = 0; k < from->offsets_count; k++) {
            indexes[k] = (int32_t)from->offsets[k].partition;
        }
    }
    return topics;
}

/* Sends a request whose topics are set. On success, [offsets] owns it. */
static bool send_fetch(struct sync_task *task,
                       struct kafka_request *req,
                       struct span group_id,
                       struct kafka_group_offsets *offsets)
{
    /* The version depends on the broker, so both layouts of the request are filled in. */
    struct offset_fetch_request *request = req->request;
    struct offset_fetch_request_group *group =
        codec_new(&req->arena, offset_fetch_request_group_schema(), 1);
    group->group_id = group_id;
    group->topics = request->topics;
    group->topics_count = request->topics_count;
    request->group_id = group_id;
    request->groups = group;
    request->groups_count = 1;
    req->min_version = OFFSET_FETCH_WITH_REQUIRE_STABLE;

    const struct offset_fetch_response *response = sync_task_send(task, req);
    *offsets = (struct kafka_group_offsets){0};
    if (response == NULL) {
        return finish(task, req, NULL, KAFKA_NONE);
    }
    bool has_groups = req->version >= OFFSET_FETCH_WITH_GROUPS;
    if (has_groups && response->groups_count != 1) {
        return finish(task, req, response, KAFKA_UNKNOWN_SERVER_ERROR);
    }
    int16_t error = has_groups ? response->groups->error_code : response->error_code;
    if (error != KAFKA_NONE) {
        return finish_for(task, req, response, error, DENIAL_READ_GROUP, group_id);
    }

    offsets->req = req;
    offsets->topics = has_groups ? response->groups->topics : response->topics;
    offsets->topics_count = has_groups ? response->groups->topics_count : response->topics_count;
    return true;
}

static struct kafka_request *new_fetch(struct sync_task *task,
                                       const struct offset_batch *batch,
                                       enum fetch_mode mode)
{
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_OffsetFetch);
    struct offset_fetch_request *request = req->request;
    request->require_stable = mode == FETCH_STABLE;
    if (batch == NULL) {
        /* A null array asks for all offsets. */
        request->topics = NULL;
        request->topics_count = -1;
    } else {
        request->topics = topics_to_fetch(task, req, batch);
        request->topics_count = batch->topics_count;
    }
    return req;
}

static void report_denied_probe(struct sync_task *task, const struct kafka_group_offsets *offsets)
{
    for (int32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topic *topic = &offsets->topics[i];
        if (topic->partitions_count > 0 &&
            topic->partitions->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
            denial_report(task, DENIAL_READ_TOPIC, topic->name);
            return;
        }
    }
}

bool kafka_group_probe(struct sync_task *task,
                       struct span topics,
                       struct kafka_group_offsets *offsets)
{
    static int32_t first_partition;
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_OffsetFetch);
    struct offset_fetch_request *request = req->request;
    req->max_version = OFFSET_FETCH_WITH_TOPIC_IDS - 1;
    request->require_stable = true;

    request->topics_count = 0;
    for (size_t at = 0; at < topics.len; at++) {
        if (topics.data[at] == 0) {
            request->topics_count++;
        }
    }
    request->topics =
        codec_new(&req->arena, offset_fetch_request_topic_schema(), request->topics_count);

    const char *name = (const char *)topics.data;
    for (int32_t i = 0; i < request->topics_count; i++) {
        request->topics[i].name = span_from_cstr(name);
        request->topics[i].partition_indexes = &first_partition;
        request->topics[i].partition_indexes_count = 1;
        name += strlen(name) + 1;
    }
    if (!send_fetch(task, req, task->group_sync->name, offsets)) {
        return false;
    }
    report_denied_probe(task, offsets);
    return true;
}

bool kafka_group_fetch(struct sync_task *task,
                       const struct offset_batch *batch,
                       enum fetch_mode mode,
                       struct kafka_group_offsets *offsets)
{
    struct kafka_request *req = new_fetch(task, batch, mode);
    return send_fetch(task, req, task->group_sync->name, offsets);
}

bool kafka_group_fetch_ledger(struct sync_task *task,
                              const struct offset_batch *batch,
                              enum fetch_mode mode,
                              struct kafka_group_offsets *offsets)
{
    struct kafka_request *req = new_fetch(task, batch, mode);
    struct span ledger = ledger_name(&req->arena, task->group_sync->name);
    bool ok = send_fetch(task, req, ledger, offsets);
    offsets->is_ledger = true;
    return ok;
}

/* Returns NULL unless Roster knows the partition as one of Kafka's. */
static const struct topic *find_topic(const struct state *state,
                                      int16_t version,
                                      const struct offset_fetch_response_topic *named,
                                      int32_t partition)
{
    const struct topic *topic;
    if (version >= OFFSET_FETCH_WITH_TOPIC_IDS) {
        topic = state_topic_by_uuid(state, &named->topic_id);
    } else {
        topic = state_topic(state, named->name);
    }
    if (topic == NULL || !topic->is_upstream) {
        return NULL;
    }
    bool has_partition = partition >= 0 && partition < topic->partitions_count;
    return has_partition ? topic : NULL;
}

int64_t kafka_group_offset_as_read(int64_t offset)
{
    return max(offset, -1);
}

bool kafka_group_next_offset(struct sync_task *task,
                             struct kafka_group_offsets *offsets,
                             struct kafka_group_offset *offset)
{
    while (offsets->topic < offsets->topics_count &&
           offsets->partition >= offsets->topics[offsets->topic].partitions_count) {
        offsets->topic++;
        offsets->partition = 0;
    }
    if (offsets->topic >= offsets->topics_count) {
        return false;
    }
    /* The yield comes before the lookups, so that the caller gets a valid row. */
    offsets->read++;
    if (!sync_task_yield_every(task, offsets->read, OFFSET_SYNC_SCAN_ROWS)) {
        return false;
    }

    const struct offset_fetch_response_topic *named = &offsets->topics[offsets->topic];
    const struct offset_fetch_response_partition *from = &named->partitions[offsets->partition++];
    /* Metadata that is null is read as empty. */
    *offset = (struct kafka_group_offset){
        .item.value = {.partition = (uint64_t)from->partition_index,
                       .offset = kafka_group_offset_as_read(from->committed_offset),
                       .leader_epoch = from->committed_leader_epoch,
                       .metadata = from->metadata.len == 0 ? SPAN_EMPTY : from->metadata},
        .error = from->error_code,
        .topic = named};

    const struct topic *topic = find_topic(offset_sync_state(task->sync), offsets->req->version,
                                           named, from->partition_index);
    if (topic == NULL) {
        return true;
    }
    offset->item.topic = topic->id;
    const struct group *group = sync_task_group(task);
    if (group != NULL) {
        offset->row = offsets_find(&group->offsets, topic->id, from->partition_index);
    }
    if (offsets->is_ledger && offset->row != NULL) {
        ledger_untag(&offset->item.value, offset_row_series(offset->row));
    }
    return true;
}

bool kafka_group_offset_matches(const struct kafka_group_offset *offset)
{
    const struct offset_row *row = offset->row;
    const struct record_offset *value = &offset->item.value;
    if (row == NULL || row->offset != value->offset) {
        return false;
    }
    return offset_row_leader_epoch(row) == value->leader_epoch &&
           span_equal(offset_row_metadata(row), value->metadata);
}

void kafka_group_offsets_close(struct kafka_group_offsets *offsets)
{
    if (offsets->req != NULL) {
        kafka_request_free(offsets->req);
    }
}

/* ---- Writing ---- */

/* Kafka cannot fence a deposed Roster leader, whose write would replace its successor's newer
 * offsets. So a write is sent only shortly after a read barrier, and has a short timeout. That
 * narrows the window without closing it; see the known gap of R29 (mirror). */
static const void *send_write(struct sync_task *task, struct kafka_request *req)
{
    req->timeout_ms = OFFSET_SYNC_WRITE_MS;
    const void *response = NULL;
    if (sync_task_is_fresh(task)) {
        response = sync_task_send(task, req);
    }
    /* An attempt without a response may still take effect, even after a successful retry. A move
     * has to wait for that. */
    if (response == NULL || req->unanswered > 0) {
        task->sync->writes_settle_ms =
            sync_tasks_now_ms(task->sync) + OFFSET_SYNC_FRESH_MS + OFFSET_SYNC_WRITE_MS;
    }
    return response;
}

static struct kafka_request *new_commit(struct sync_task *task, const struct offset_batch *batch)
{
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_OffsetCommit);
    struct offset_commit_request *request = req->request;
    /* The first version with the offset's leader epoch (KIP-320). */
    req->min_version = 6;
    request->group_id = task->group_sync->name;
    request->topics_count = batch->topics_count;
    request->topics =
        codec_new(&req->arena, offset_commit_request_topic_schema(), batch->topics_count);
    for (int32_t i = 0; i < batch->topics_count; i++) {
        const struct record_topic_offsets *from = &batch->topics[i];
        struct offset_commit_request_topic *topic = &request->topics[i];
        name_topic(task, req, from->topic, &topic->name, &topic->topic_id);
        topic->partitions_count = from->offsets_count;
        topic->partitions =
            codec_new(&req->arena, offset_commit_request_partition_schema(), from->offsets_count);
        for (int32_t k = 0; k < from->offsets_count; k++) {
            topic->partitions[k].partition_index = (int32_t)from->offsets[k].partition;
            topic->partitions[k].committed_offset = from->offsets[k].offset;
            topic->partitions[k].committed_leader_epoch = (int32_t)from->offsets[k].leader_epoch;
            topic->partitions[k].committed_metadata = from->offsets[k].metadata;
        }
    }
    return req;
}

/* Also reports it, if it is a denied topic. [response] may be NULL. */
static int16_t first_commit_error(struct sync_task *task,
                                  const struct offset_commit_response *response)
{
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        const struct offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            int16_t error = topic->partitions[k].error_code;
            if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
                report_denied_topic(task, topic->name, &topic->topic_id);
            }
            /* A commit without a member creates its group, so here a missing group means that Kafka
             * has not stored the offset. */
            if (error == KAFKA_GROUP_ID_NOT_FOUND || unless_missing(error) != KAFKA_NONE) {
                return error;
            }
        }
    }
    return KAFKA_NONE;
}

bool kafka_group_commit(struct sync_task *task, const struct offset_batch *batch)
{
    ensure(offset_batch_is_sorted(batch));
    struct kafka_request *req = new_commit(task, batch);
    const struct offset_commit_response *response = send_write(task, req);
    int16_t error = first_commit_error(task, response);

    /* Whatever Kafka may have stored must not be reported as another client's change later. */
    bool is_acknowledged = response != NULL && error == KAFKA_NONE;
    if (is_acknowledged) {
        foreign_changes_expect(task, batch);
    }
    if (!is_acknowledged || req->unanswered > 0) {
        foreign_changes_expect_delayed(task, batch);
    }
    return finish(task, req, response, error);
}

bool kafka_group_delete_offsets(struct sync_task *task, const struct offset_batch *batch)
{
    ensure(offset_batch_is_sorted(batch));
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_OffsetDelete);
    struct offset_delete_request *request = req->request;
    request->group_id = task->group_sync->name;
    request->topics_count = batch->topics_count;
    request->topics =
        codec_new(&req->arena, offset_delete_request_topic_schema(), batch->topics_count);
    for (int32_t i = 0; i < batch->topics_count; i++) {
        const struct record_topic_offsets *from = &batch->topics[i];
        struct offset_delete_request_topic *topic = &request->topics[i];
        name_topic(task, req, from->topic, &topic->name, &(struct uuid){0});
        topic->partitions_count = from->offsets_count;
        topic->partitions =
            codec_new(&req->arena, offset_delete_request_partition_schema(), from->offsets_count);
        for (int32_t k = 0; k < from->offsets_count; k++) {
            topic->partitions[k].partition_index = (int32_t)from->offsets[k].partition;
        }
    }

    foreign_changes_expect_deletion(task);
    const struct offset_delete_response *response = send_write(task, req);
    if (response == NULL) {
        return finish(task, req, NULL, KAFKA_NONE);
    }

    int16_t error = unless_missing(response->error_code);
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_delete_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count && error == KAFKA_NONE; k++) {
            error = unless_missing(topic->partitions[k].error_code);
            if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
                denial_report(task, DENIAL_READ_TOPIC, topic->name);
            }
        }
    }
    return finish_for(task, req, response, error, DENIAL_DELETE_GROUP, task->group_sync->name);
}

bool kafka_group_delete_group(struct sync_task *task)
{
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_DeleteGroups);
    struct delete_groups_request *request = req->request;
    request->groups_names = &task->group_sync->name;
    request->groups_names_count = 1;
    foreign_changes_expect_deletion(task);
    const struct delete_groups_response *response = send_write(task, req);
    if (response == NULL || response->results_count != 1) {
        return finish(task, req, response, KAFKA_UNKNOWN_SERVER_ERROR);
    }
    int16_t error = unless_missing(response->results->error_code);
    return finish_for(task, req, response, error, DENIAL_DELETE_GROUP, task->group_sync->name);
}

bool kafka_group_remove_members(struct sync_task *task,
                                const struct consumer_group_describe_response_group *group)
{
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_LeaveGroup);
    struct leave_group_request *request = req->request;
    req->min_version = 3; /* the first with several members */
    request->group_id = task->group_sync->name;
    request->members_count = group->members_count;
    request->members =
        codec_new(&req->arena, leave_group_request_member_schema(), group->members_count);
    for (int32_t i = 0; i < group->members_count; i++) {
        request->members[i].member_id = group->members[i].member_id;
        request->members[i].reason = SPAN_LITERAL("the group moves to Roster");
    }
    const struct leave_group_response *response = send_write(task, req);
    return finish(task, req, response, response == NULL ? KAFKA_NONE : response->error_code);
}
