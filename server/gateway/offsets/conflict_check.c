/* Checks whether a group that Roster has imported is also used directly in Kafka. If it is active
 * on both sides, some clients bypass the gateway, which is logged. If it is empty in Roster and
 * Kafka has the same or later offsets, the clients have moved back, and the group can be released
 * without loss: R29 (mirror). */
#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/kafka_group.h"

enum { RELEASE_POLL_MS = 5 };

bool conflict_check_release(struct sync_task *task, int64_t index, bool deletes)
{
    struct offset_sync_request request = {
        .group_id = task->group_sync->name, .index = index, .deletes = deletes};
    int64_t until_ms = sync_tasks_now_ms(task->sync) + LIMIT_IMPORT_MS;
    int16_t error;
    /* CONCURRENT_TRANSACTIONS has nothing to do with transactions here. The coordinator releases
     * one group at a time, and returns it while another release is in flight. */
    do {
        error = sync_task_call(task, REQUEST_OFFSET_SYNC_RELEASE, &request).error_code;
    } while (error == KAFKA_CONCURRENT_TRANSACTIONS && sync_tasks_now_ms(task->sync) < until_ms &&
             sync_task_sleep(task, RELEASE_POLL_MS) && sync_task_read_barrier(task) >= 0);
    if (error == KAFKA_NONE) {
        group_sync_set_dirty(task->sync, task->group_sync, -1);
    }
    return error == KAFKA_NONE;
}

/* Without imports, a released group could not get its offsets back, so none counts as empty. */
static bool is_empty(const struct sync_task *task)
{
    const struct group *group = sync_task_owned_group(task);
    return group != NULL && task->sync->server->config->gateway.imports &&
           group->members_count == 0 && group->pending_count == 0;
}

static bool is_idle(const struct sync_task *task)
{
    return is_empty(task) &&
           group_cutover_is_mirrored(group_cutover_of(sync_task_owned_group(task)));
}

static bool is_none(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    (void)group;
    (void)row;
    return false;
}

/* Also deletes the group in Roster, unless it has data that Kafka does not. */
static bool hand_back(struct sync_task *task, int64_t index, const char *why)
{
    /* The scan collects no offsets. It only finds out whether any is of one of Roster's topics. */
    struct offset_batch_cursor cursor = {.filter = is_none};
    struct offset_batch nothing = {0};
    do {
        offset_batch_fill(&nothing, task, &cursor);
    } while (!cursor.has_ended && sync_task_sleep(task, 1));
    const struct group *group = sync_task_owned_group(task);
    if (group == NULL ||
        !conflict_check_release(task, index,
                                !cursor.has_own && group_ext(group)->shards == NULL &&
                                    group_ext(group)->policy == NULL)) {
        return false;
    }
    struct log_text name, client_id, host;
    task->sync->counters.releases++;
    log_event(LOG_LEVEL_INFO, "group_released group=%s why=%s client_id=\"%s\" host=\"%s\"",
              log_text(&name, task->group_sync->name), why,
              log_text(&client_id, group_sync_text(&task->group_sync->client_id)),
              log_text(&host, group_sync_text(&task->group_sync->client_host)));
    group_sync_set_direct_members(task->sync, task->group_sync, 0, SPAN_EMPTY, SPAN_EMPTY);
    return true;
}

/* A lower offset in Kafka may be a delayed write of an earlier leader, and a higher one for a
 * pending row may come from its transaction. Neither shows direct use. */
static bool has_higher_offset(struct sync_task *task, struct kafka_group_offsets offsets)
{
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        const struct offset_row *row = offset.row;
        if (row == NULL || offset_row_authority(row) == AUTHORITY_PENDING) {
            continue;
        }
        if (row->offset >= 0 && offset.item.value.offset > row->offset) {
            return true;
        }
    }
    return false;
}

/* A group that has advanced in Kafka is imported again as a whole, since half of a reset would be
 * a position that nobody has chosen. The operator must learn if that rewinds a partition. */
static void warn_of_lower_offset(struct sync_task *task, struct kafka_group_offsets offsets)
{
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.row == NULL || offset.item.value.offset >= offset.row->offset) {
            continue;
        }
        const struct topic *topic =
            state_topic_by_id(offset_sync_state(task->sync), offset.item.topic);
        struct log_text group, name;
        log_event(LOG_LEVEL_WARN,
                  "release_rewinds group=%s topic=%s partition=%d from=%lld to=%lld hint=\"other "
                  "offsets were raised in Kafka, so the group takes all of Kafka's\"",
                  log_text(&group, task->group_sync->name), log_text(&name, topic->name),
                  offset.row->partition, (long long)offset.row->offset,
                  (long long)offset.item.value.offset);
        return;
    }
}

/* After a reset that is not mirrored yet, Kafka is expected to be ahead. Releasing the group then
 * would undo the reset. */
static bool may_have_moved_back(const struct sync_task *task)
{
    return is_empty(task) &&
           !group_cutover_must_overwrite(group_cutover_of(sync_task_owned_group(task)));
}

enum kafka_comparison conflict_check_compare(struct sync_task *task)
{
    struct kafka_group_offsets offsets;
    enum kafka_comparison result;
    bool may_release = may_have_moved_back(task);
    if (!kafka_group_fetch(task, NULL, false, &offsets)) {
        result = COMPARISON_FAILED;
    } else if (may_release && has_higher_offset(task, offsets)) {
        result = COMPARISON_AHEAD;
        if (is_idle(task)) {
            warn_of_lower_offset(task, offsets);
        }
    } else {
        /* In this order, because the comparison corrects what is expected. */
        uint32_t mirrored_count = foreign_changes_expect_mirrored(task);
        uint32_t found_count = foreign_changes_compare(task, &offsets);
        result = found_count < mirrored_count ? COMPARISON_INCOMPLETE : COMPARISON_COMPLETE;
    }
    kafka_group_offsets_close(&offsets);
    return result;
}

static bool is_dirty(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    return group_cutover_needs_mirror(group, row);
}

/* Whether Kafka is at or past all these offsets, and none was committed recently. A client that
 * commits without joining leaves the group empty while it is still using Roster. */
static bool are_reached(struct sync_task *task, struct offset_batch *dirty)
{
    int64_t quiet_ms = state_totals(offset_sync_state(task->sync))->stamp_ms -
                       OFFSET_SYNC_QUIET_INTERVALS * task->sync->server->config->gateway_mirror_ms;
    struct kafka_group_offsets offsets;
    int32_t reached = 0;
    offset_batch_sort(dirty);
    bool ok = kafka_group_fetch(task, dirty, false, &offsets);
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.error == KAFKA_NONE && offset.row != NULL &&
            offset_row_commit_ms(offset.row) <= quiet_ms &&
            offset.item.value.offset >= offset.row->offset) {
            reached++;
        }
    }
    kafka_group_offsets_close(&offsets);
    return reached == dirty->count;
}

/* Members may move back before their last commits are mirrored, and Kafka then rejects the mirror's
 * writes. If Roster kept the group, it would overwrite much newer offsets once the members stop. So
 * the group is released as soon as they have passed all dirty offsets. */
static bool hand_back_dirty(struct sync_task *task, const char *why)
{
    int64_t index = sync_task_read_barrier(task);
    /* An unmirrored deletion rules out the release: the deleted offset would come back. */
    bool ok = index >= 0 && is_empty(task) &&
              !group_cutover_needs_mirror(sync_task_owned_group(task), NULL);
    struct offset_batch dirty;
    offset_batch_init(&dirty);
    for (struct offset_batch_cursor cursor = {.filter = is_dirty}; ok && !cursor.has_ended;) {
        offset_batch_fill(&dirty, task, &cursor);
        ok = dirty.count > 0 ? are_reached(task, &dirty) : sync_task_sleep(task, 1);
        offset_batch_clear(&dirty);
    }
    offset_batch_close(&dirty);
    return ok && hand_back(task, index, why);
}

bool conflict_check_run(struct sync_task *task, bool repairs)
{
    const struct group *group = sync_task_owned_group(task);
    if (group == NULL) {
        return true;
    }
    /* Any later change makes the release fail. */
    int64_t index = (int64_t)group_cutover_of(group)->mirrored;
    uint64_t id = group->id;
    /* Transactions advance Kafka's offsets before Roster's. Their outcomes are read first, or the
     * gateway's own commits would look like direct use. */
    if ((group_cutover_of(group)->transacts && !txn_outcome_resolve(task, TXN_OUTCOME_ALL)) ||
        !kafka_group_describe(task)) {
        return false;
    }
    if (task->group_sync->direct_members > 0) {
        foreign_changes_forget(task->sync, id); /* they were the commits of these members */
        bool is_released = is_idle(task) ? hand_back(task, index, "members")
                                         : is_empty(task) && hand_back_dirty(task, "members");
        if (!is_released) {
            group_sync_warn_of_direct_members(
                task, "group_bypasses_gateway",
                "point these clients' bootstrap.servers at the gateway; until then both sides read "
                "all records, and mirroring is paused");
            group_sync_queue(task->sync, task->group_sync, GROUP_SYNC_CHECK);
        }
        return true;
    }
    enum kafka_comparison comparison = COMPARISON_COMPLETE;
    if (may_have_moved_back(task)) {
        comparison = conflict_check_compare(task);
    }
    if (comparison == COMPARISON_FAILED) {
        return false;
    }
    if (comparison == COMPARISON_AHEAD) {
        return is_idle(task) ? hand_back(task, index, "offsets") : hand_back_dirty(task, "offsets");
    }
    /* Only a fetch that names the partitions tells a deleted offset from a denied topic. An audit
     * does that in the background, so that a join waits for no further request. */
    if (comparison == COMPARISON_INCOMPLETE && !repairs) {
        group_sync_queue(task->sync, task->group_sync, GROUP_SYNC_AUDIT);
    }
    return !repairs || !task->sync->server->config->gateway.mirrors ||
           mirror_write(task, MIRROR_ALL);
}
