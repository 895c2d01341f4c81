/* Both checks first find the partitions without an offset. Many rejections advise stopping the
 * members, which can skip records there, so they must name those partitions. */
#include "server/gateway/offsets/move_check.h"

#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/move_starts.h"

static enum move_result reject_running(struct sync_task *task, const char *why)
{
    return move_reject(task, why, "stop the group's members, move it, and start them again");
}

static enum move_result reject_rebalancing(struct sync_task *task)
{
    return move_reject(task, "rebalancing", "repeat the move when the group is stable");
}

/* Only a stable group shows its assignments. Those of other assignors may contain more than
 * partitions. */
static enum move_result check_classic(struct sync_task *task,
                                      struct span type,
                                      struct span assignor,
                                      bool is_stable)
{
    if (!span_equal(type, SPAN_LITERAL("consumer"))) {
        return reject_running(task, "connect-or-custom-protocol");
    }
    if (!is_stable) {
        return reject_rebalancing(task);
    }
    if (!consumer_protocol_is_builtin(assignor)) {
        return reject_running(task, "streams-or-custom-assignor");
    }
    return MOVE_OK;
}

/* What the members' assignments show. */
struct survey {
    struct sync_task *task;
    struct buf missing;     /* a struct range for each partition without an offset, in no order */
    bool has_foreign_topic; /* one that Roster does not know as Kafka's */
};

static void add_missing(struct survey *survey, uint64_t topic, int32_t partition)
{
    struct range range = {topic, partition, 1};
    buf_append(&survey->missing, &range, sizeof range);
}

/* Ends the survey. Returns the partitions without an offset, and notes them for rejections. */
static struct range_set take_missing(struct survey *survey)
{
    struct sync_task *task = survey->task;
    struct range_set missing = {0};
    size_t size = survey->missing.len;
    if (size > 0) {
        struct range *ranges = arena_alloc_raw(&task->arena, size);
        memcpy(ranges, survey->missing.data, size);
        missing = range_set_of_unsorted(&task->arena, ranges, (int32_t)(size / sizeof *ranges));
    }
    buf_close(&survey->missing);
    move_starts_note(task, &missing);
    return missing;
}

/* ---- In Roster ---- */

static void survey_range(struct survey *survey, const struct group *group, struct range range)
{
    const struct topic *topic =
        state_topic_by_id(offset_sync_state(survey->task->sync), range.topic);
    if (topic == NULL) {
        return;
    }
    if (!topic->is_upstream) {
        survey->has_foreign_topic = true;
        return;
    }
    for (int32_t partition = range.first; partition < range.first + range.count; partition++) {
        const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
        if (row == NULL || row->offset < 0) {
            add_missing(survey, topic->id, partition);
        }
    }
}

/* In a consumer group this is the target, which includes the partitions between two owners. */
static struct ranges assignment_of(struct sync_task *task,
                                   const struct group *group,
                                   const struct member *member)
{
    if (group->consumer != NULL) {
        return consumer_target_of(member);
    }
    struct range_set assigned = consumer_assignment_read(
        offset_sync_state(task->sync), group, member, CLASSIC_LIST_ASSIGNED, &task->arena);
    return (struct ranges){assigned.ranges, assigned.count};
}

static bool has_assignment(const struct group *group)
{
    if (group->consumer != NULL) {
        return group->consumer->assignment_epoch == group->generation;
    }
    return group->has_assignment;
}

/* Returns whether the group had one assignment throughout, so that no partition was missed. */
static bool survey_roster_members(struct survey *survey)
{
    struct sync_task *task = survey->task;
    const struct group *group = sync_task_group(task);
    int32_t generation = group->generation;
    bool was_assigned = has_assignment(group);
    for (int32_t i = 0; i < group->members_count; i++) {
        struct ranges assigned = assignment_of(task, group, group->members[i]);
        for (int32_t k = 0; k < assigned.count; k++) {
            survey_range(survey, group, assigned.at[k]);
        }
        /* Yield, so that a large group does not delay heartbeats. */
        if (!sync_task_sleep(task, 0)) {
            return false;
        }
        group = sync_task_group(task);
        if (group == NULL) {
            return false;
        }
    }
    return was_assigned && has_assignment(group) && group->generation == generation;
}

enum move_result move_check_features(struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    if (group == NULL) {
        return MOVE_OK;
    }
    if (group->consumer != NULL && group->consumer->workers_count > 0) {
        return move_reject(task, "workers", "stop the workers, which Kafka cannot coordinate");
    }
    struct policy_rules pauses = group_policy_rules(group, POLICY_PAUSE);
    for (int32_t i = 0; i < pauses.count; i++) {
        if (group_policy_is_live(offset_sync_state(task->sync), group, &pauses.at[i])) {
            return move_reject(task, "paused",
                               "Kafka has no pauses; resume the group, or stop its members");
        }
    }
    if (group_cutover_of(group)->transacts) {
        return reject_running(task, "transactions");
    }
    return MOVE_OK;
}

enum move_result move_check_in_roster(struct sync_task *task, struct range_set *missing)
{
    struct survey survey = {.task = task};
    bool is_stable = survey_roster_members(&survey);
    *missing = take_missing(&survey);
    const struct group *group = sync_task_group(task);
    if (group == NULL || task->is_cancelled) {
        return MOVE_RETRY;
    }
    enum move_result result = move_check_features(task);
    if (result != MOVE_OK) {
        return result;
    }
    if (survey.has_foreign_topic) {
        return move_reject(task, "own-topics", "stop the members that read Roster's topics");
    }
    if (group->consumer == NULL) {
        return check_classic(task, group_protocol_type(group), group_protocol_name(group),
                             is_stable);
    }
    /* The next target needs no client, and follows in a moment. */
    return is_stable ? MOVE_OK : MOVE_RETRY;
}

/* ---- In Kafka ---- */

struct client {
    struct span id, host;
};

/* A group as Kafka describes it. */
struct description {
    struct survey survey;
    struct buf keys, clients;     /* an activity_key() and a struct client for each member */
    struct offset_batch assigned; /* partitions whose offsets are yet to be fetched */
    bool is_stable;
    const char *unknown_topic; /* an assigned one; NULL: none */

    bool is_classic;
    struct span protocol_type, assignor;
    bool has_unreadable_assignment;
};

static void add_member(struct description *described,
                       struct span member_id,
                       struct span client_id,
                       struct span client_host)
{
    struct sync_task *task = described->survey.task;
    struct client client = {arena_copy(&task->arena, client_id),
                            arena_copy(&task->arena, client_host)};
    buf_put_be64(&described->keys, activity_key(task->group_sync->name, member_id));
    buf_append(&described->clients, &client, sizeof client);
}

/* This and the next three return false if Kafka has not returned the offsets. */
static bool fetch_assigned(struct description *described)
{
    if (described->assigned.count == 0) {
        return true;
    }
    struct sync_task *task = described->survey.task;
    struct kafka_group_offsets offsets = {0};
    offset_batch_sort(&described->assigned);
    bool is_fetched = kafka_group_fetch(task, &described->assigned, FETCH_PLAIN, &offsets);
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.item.topic != 0 && offset.item.value.offset < 0) {
            add_missing(&described->survey, offset.item.topic,
                        (int32_t)offset.item.value.partition);
        }
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_clear(&described->assigned);
    return is_fetched;
}

static bool add_assigned(struct description *described,
                         struct span name,
                         const int32_t *partitions,
                         int32_t count)
{
    struct sync_task *task = described->survey.task;
    for (int32_t i = 0; i < count; i++) {
        /* Looked up each time, since a fetch yields. */
        const struct topic *topic = state_topic(offset_sync_state(task->sync), name);
        bool is_upstream = topic != NULL && topic->is_upstream;
        if (!is_upstream || partitions[i] >= topic->partitions_count) {
            described->survey.has_foreign_topic = true;
            if (topic == NULL) {
                described->unknown_topic =
                    sync_task_format(task, "%.*s", (int)name.len, (const char *)name.data);
            }
            return true;
        }
        struct offset_batch_item item = {topic->id, {.partition = (uint64_t)partitions[i]}};
        offset_batch_add(&described->assigned, item);
        if (!offset_batch_is_full(&described->assigned)) {
            continue;
        }
        if (!fetch_assigned(described)) {
            return false;
        }
    }
    return true;
}

static bool add_classic(void *ctx, const struct describe_groups_response_group *group)
{
    struct description *described = ctx;
    struct arena *arena = &described->survey.task->arena;
    described->is_classic = true;
    described->is_stable = span_equal(group->group_state, SPAN_LITERAL("Stable"));
    described->protocol_type = arena_copy(arena, group->protocol_type);
    described->assignor = arena_copy(arena, group->protocol_data);
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct describe_groups_response_member *member = &group->members[i];
        add_member(described, member->member_id, member->client_id, member->client_host);
        struct consumer_protocol_assignment owned;
        if (!consumer_protocol_read_assignment(member->member_assignment, arena, &owned)) {
            described->has_unreadable_assignment = true;
            continue;
        }
        for (int32_t k = 0; k < owned.assigned_partitions_count; k++) {
            const struct consumer_protocol_topic_partition *of = &owned.assigned_partitions[k];
            if (!add_assigned(described, of->topic, of->partitions, of->partitions_count)) {
                return false;
            }
        }
    }
    return fetch_assigned(described);
}

/* The target includes the partitions that are between two owners. */
static bool add_consumers(void *ctx, const struct consumer_group_describe_response_group *group)
{
    struct description *described = ctx;
    described->is_stable = group->assignment_epoch == group->group_epoch;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct consumer_group_describe_response_member *member = &group->members[i];
        add_member(described, member->member_id, member->client_id, member->client_host);
        for (int32_t k = 0; k < member->target_assignment.topic_partitions_count; k++) {
            const struct consumer_group_describe_response_topic *of =
                &member->target_assignment.topic_partitions[k];
            if (!add_assigned(described, of->topic_name, of->partitions, of->partitions_count)) {
                return false;
            }
        }
    }
    return fetch_assigned(described);
}

/* Asks the nodes whether each member uses the gateway, and whether the group uses transactions. */
static enum move_result check_activity(struct sync_task *task, struct description *described)
{
    const struct client *clients = (const void *)described->clients.data;
    size_t count = described->clients.len / sizeof *clients;
    /* After the members' keys comes one for the group's transactions. */
    buf_put_be64(&described->keys, activity_key(task->group_sync->name, SPAN_EMPTY));
    const uint8_t *results = activity_query(task, buf_span(&described->keys));
    if (results == NULL) {
        return MOVE_RETRY;
    }
    for (size_t i = 0; i < count; i++) {
        if (results[i] == ACTIVITY_NONE) {
            return move_reject_member(task, "bypasses-gateway", clients[i].id, clients[i].host,
                                      "no node has seen a recent heartbeat of this member; point "
                                      "its bootstrap.servers at Roster, or stop it");
        }
    }
    if (results[count] == ACTIVITY_SEEN) {
        return reject_running(task, "transactions");
    }
    return MOVE_OK;
}

/* Returns whether Kafka denies the topic. [name] may be NULL. */
static bool probe_unknown_topic(struct sync_task *task, const char *name)
{
    if (name == NULL) {
        return false;
    }
    struct kafka_group_offsets offsets;
    kafka_group_probe(task, span_of(name, strlen(name) + 1), &offsets);
    kafka_group_offsets_close(&offsets);
    return task->denied != NULL;
}

static enum move_result check_description(struct sync_task *task, struct description *described)
{
    /* This comes first. The advice to stop the members would let the move succeed, since Kafka
     * hides an empty group's offsets in a denied topic. */
    bool is_denied = probe_unknown_topic(task, described->unknown_topic);
    if (is_denied) {
        return move_reject(task, "topic-denied", "grant the gateway's user Read on the topic");
    }
    if (described->is_classic) {
        enum move_result result = check_classic(task, described->protocol_type, described->assignor,
                                                described->is_stable);
        if (result != MOVE_OK) {
            return result;
        }
    }
    if (!described->is_stable) {
        return reject_rebalancing(task);
    }
    if (described->has_unreadable_assignment) {
        return reject_running(task, "streams-or-custom-assignor");
    }
    if (described->survey.has_foreign_topic) {
        return move_reject(task, "unknown-topic",
                           "wait for a metadata refresh; if this persists, rosterctl gateway "
                           "status shows which topic is hidden");
    }
    return check_activity(task, described);
}

enum move_result move_check_in_kafka(struct sync_task *task, struct range_set *missing)
{
    struct description described = {.survey.task = task};
    offset_batch_init(&described.assigned);
    struct kafka_group_visitor visitor = {add_classic, add_consumers, &described};
    bool is_described = kafka_group_visit(task, &visitor);
    *missing = take_missing(&described.survey);
    /* If the last member has just left, the retry moves the group as an empty one. */
    enum move_result result = MOVE_RETRY;
    if (is_described && task->group_sync->direct_members > 0) {
        result = check_description(task, &described);
    }
    offset_batch_close(&described.assigned);
    buf_close(&described.keys);
    buf_close(&described.clients);
    return result;
}
