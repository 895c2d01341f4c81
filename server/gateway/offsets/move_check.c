#include "server/gateway/offsets/move_check.h"

#include <stdio.h>

#include "server/core/gateway/group_move.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"
#include "server/gateway/offsets/kafka_group.h"

static bool reject_running(struct sync_task *task, const char *why)
{
    move_reject(task, why, "stop the group's members, move it, and start them again");
    return false;
}

/* Its next owner would start at auto.offset.reset, which may skip records. */
static bool reject_no_offset(struct sync_task *task, struct span topic, int32_t partition)
{
    struct log_text name;
    char why[sizeof name.bytes + 64];
    snprintf(why, sizeof why, "no-offset topic=%s partition=%d", log_text(&name, topic), partition);
    move_reject(task, why,
                "wait for a commit there, which may need a new record; or stop the members, "
                "move the group, and start them again");
    return false;
}

/* Only a stable group shows its assignments. Those of other assignors may contain more than
 * partitions. */
static bool check_classic(struct sync_task *task,
                          struct span type,
                          struct span assignor,
                          bool is_stable)
{
    if (!span_equal(type, SPAN_LITERAL("consumer"))) {
        return reject_running(task, "connect-or-custom-protocol");
    }
    if (!is_stable) {
        move_reject(task, "rebalancing", "repeat the move when the group is stable");
        return false;
    }
    return consumer_protocol_is_builtin(assignor) ||
           reject_running(task, "streams-or-custom-assignor");
}

/* ---- In Roster ---- */

static bool has_offsets(struct sync_task *task, const struct group *group, struct range range)
{
    const struct topic *topic = state_topic_by_id(offset_sync_state(task->sync), range.topic);
    for (int32_t p = range.first; topic != NULL && p < range.first + range.count; p++) {
        const struct offset_row *row = offsets_find(&group->offsets, topic->id, p);
        if (!topic->is_upstream) {
            move_reject(task, "own-topics", "stop the members that read Roster's topics");
            return false;
        }
        if (row == NULL || row->offset < 0) {
            return reject_no_offset(task, topic->name, p);
        }
    }
    return true;
}

static bool check_features(struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    if (group == NULL) {
        return true;
    }
    if (group->consumer != NULL && group->consumer->workers_count > 0) {
        move_reject(task, "workers", "stop the workers, which Kafka cannot coordinate");
        return false;
    }
    struct policy_rules pauses = group_policy_rules(group, POLICY_PAUSE);
    for (int32_t i = 0; i < pauses.count; i++) {
        if (group_policy_is_live(offset_sync_state(task->sync), group, &pauses.at[i])) {
            move_reject(task, "paused",
                        "Kafka has no pauses; resume the group, or stop its members");
            return false;
        }
    }
    return !group_cutover_of(group)->transacts || reject_running(task, "transactions");
}

enum move_result move_check_features(struct sync_task *task)
{
    return check_features(task) ? MOVE_OK : MOVE_REJECTED;
}

enum move_result move_check_in_roster(struct sync_task *task)
{
    const struct group *group;
    bool ok = check_features(task);
    for (int32_t i = 0; ok && (group = sync_task_group(task)) != NULL && i < group->members_count;
         i++) {
        struct range_set owned =
            group->consumer != NULL
                ? range_set_of_assigned(&task->arena, consumer_owned(group->members[i]))
                : consumer_assignment_read(offset_sync_state(task->sync), group, group->members[i],
                                           false, &task->arena);
        if (group->consumer != NULL && !group->members[i]->consumer->is_classic) {
            task->caveat = GROUP_MOVE_FENCES;
        }
        ok = group->consumer != NULL ||
             check_classic(task, group_protocol_type(group), group_protocol_name(group),
                           group->has_assignment);
        for (int32_t k = 0; ok && k < owned.count; k++) {
            ok = has_offsets(task, group, owned.ranges[k]);
        }
        ok = ok && sync_task_sleep(task, 0);
    }
    return ok ? MOVE_OK : move_failure(task);
}

/* ---- In Kafka ---- */

struct client {
    struct span id, host;
};

struct members {
    struct sync_task *task;
    struct buf keys, clients;     /* an activity_key() and a struct client for each */
    struct offset_batch assigned; /* not checked yet */
};

static void add_member(struct members *m, struct span member_id, struct span id, struct span host)
{
    struct client client = {arena_copy(&m->task->arena, id), arena_copy(&m->task->arena, host)};
    buf_put_be64(&m->keys, activity_key(m->task->group_sync->name, member_id));
    buf_append(&m->clients, &client, sizeof client);
}

static bool check_assigned(struct members *m)
{
    struct kafka_group_offsets offsets = {0};
    offset_batch_sort(&m->assigned);
    bool ok = m->assigned.count == 0 || kafka_group_fetch(m->task, &m->assigned, false, &offsets);
    for (struct kafka_group_offset at; ok && kafka_group_next_offset(m->task, &offsets, &at);) {
        const struct topic *topic =
            state_topic_by_id(offset_sync_state(m->task->sync), at.item.topic);
        ok = topic == NULL || at.item.value.offset >= 0 ||
             reject_no_offset(m->task, topic->name, (int32_t)at.item.value.partition);
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_clear(&m->assigned);
    return ok;
}

static bool add_assigned(struct members *m, struct span name, const int32_t *at, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct topic *topic = state_topic(offset_sync_state(m->task->sync), name);
        if (topic == NULL || !topic->is_upstream || at[i] >= topic->partitions_count) {
            move_reject(m->task, "unknown-topic",
                        "check that the gateway can describe the group's topics");
            return false;
        }
        offset_batch_add(&m->assigned,
                         (struct offset_batch_item){topic->id, {.partition = (uint64_t)at[i]}});
        if (offset_batch_is_full(&m->assigned) && !check_assigned(m)) {
            return false;
        }
    }
    return true;
}

static bool add_classic(void *ctx, const struct describe_groups_response_group *group)
{
    struct members *m = ctx;
    bool ok = check_classic(m->task, group->protocol_type, group->protocol_data,
                            span_equal(group->group_state, SPAN_LITERAL("Stable")));
    for (int32_t i = 0; ok && i < group->members_count; i++) {
        const struct describe_groups_response_member *member = &group->members[i];
        struct consumer_protocol_assignment owned;
        add_member(m, member->member_id, member->client_id, member->client_host);
        ok =
            consumer_protocol_read_assignment(member->member_assignment, &m->task->arena, &owned) ||
            reject_running(m->task, "streams-or-custom-assignor");
        for (int32_t k = 0; ok && k < owned.assigned_partitions_count; k++) {
            const struct consumer_protocol_topic_partition *of = &owned.assigned_partitions[k];
            ok = add_assigned(m, of->topic, of->partitions, of->partitions_count);
        }
    }
    return ok;
}

static bool add_consumers(void *ctx, const struct consumer_group_describe_response_group *group)
{
    bool ok = true;
    for (int32_t i = 0; ok && i < group->members_count; i++) {
        const struct consumer_group_describe_response_member *member = &group->members[i];
        ((struct members *)ctx)->task->caveat = GROUP_MOVE_FENCES;
        add_member(ctx, member->member_id, member->client_id, member->client_host);
        for (int32_t k = 0; ok && k < member->assignment.topic_partitions_count; k++) {
            const struct consumer_group_describe_response_topic *of =
                &member->assignment.topic_partitions[k];
            ok = add_assigned(ctx, of->topic_name, of->partitions, of->partitions_count);
        }
    }
    return ok;
}

static bool check_activity(struct members *m)
{
    const struct client *clients = (const void *)m->clients.data;
    size_t count = m->clients.len / sizeof *clients;
    buf_put_be64(&m->keys, activity_key(m->task->group_sync->name, SPAN_EMPTY));
    const uint8_t *results = activity_query(m->task, buf_span(&m->keys));
    for (size_t i = 0; results != NULL && i < count; i++) {
        if (results[i] == ACTIVITY_NONE) {
            move_reject_member(m->task, "bypasses-gateway", clients[i].id, clients[i].host,
                               "no node has seen a recent heartbeat of this member; point "
                               "its bootstrap.servers at Roster, or stop it");
            return false;
        }
    }
    return results != NULL &&
           (results[count] != ACTIVITY_SEEN || reject_running(m->task, "transactions"));
}

enum move_result move_check_in_kafka(struct sync_task *task)
{
    struct members m = {.task = task};
    offset_batch_init(&m.assigned);
    bool ok =
        kafka_group_visit(task, &(struct kafka_group_visitor){add_classic, add_consumers, &m}) &&
        check_activity(&m) && check_assigned(&m);
    offset_batch_close(&m.assigned);
    buf_close(&m.keys);
    buf_close(&m.clients);
    return ok ? MOVE_OK : move_failure(task);
}
