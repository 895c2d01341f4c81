/* Records that commit and delete offsets. A commit is validated against the group as of its log
 * index, R4 (checked commits), so a removed member cannot commit. */
#include <stdckdint.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/ids.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/group/group_pause.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/state/group/position.h"
#include "server/core/state/topic/lineage.h"

/* Maximum number of rows to preallocate. A record may repeat a partition, so more could be
 * wasted. */
enum { RESERVED_MAX = 16 };

typedef bool partition_test(const struct group *group, uint64_t topic, int32_t partition);

/* Whether [test] is true for any partition of the record. */
static bool has_partition(const struct group *group,
                          const struct record_offsets *record,
                          partition_test *test)
{
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_topic_offsets *topic = &record->topics[i];
        for (int32_t k = 0; k < topic->offsets_count; k++) {
            if (test(group, topic->topic, ranges_bounded(topic->offsets[k].partition))) {
                return true;
            }
        }
    }
    return false;
}

/* As in Kafka, one partition that the member may not commit fails the whole request. Deleted topics
 * are ignored. */
static int16_t validate_consumer_commit(const struct state *state,
                                        const struct group *group,
                                        const struct member *member,
                                        const struct record_offsets *record)
{
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_topic_offsets *topic = &record->topics[i];
        if (state_topic_by_id(state, topic->topic) == NULL) {
            continue;
        }
        for (int32_t k = 0; k < topic->offsets_count; k++) {
            uint64_t number = topic->offsets[k].partition;
            int32_t partition = number > INT32_MAX ? -1 : (int32_t)number;
            if (!consumer_may_commit(group, member, record->generation, topic->topic, partition)) {
                return member->consumer->is_classic ? KAFKA_ILLEGAL_GENERATION
                                                    : KAFKA_STALE_MEMBER_EPOCH;
            }
        }
    }
    return KAFKA_NONE;
}

static bool may_have_owner(const struct group *group, uint64_t topic, int32_t partition)
{
    return !group_pause_is_released(group, topic, partition);
}

static int16_t validate_commit(const struct state *state,
                               const struct group *group,
                               const struct record_offsets *record)
{
    /* A commit without a member must not race with an owner, whose next commit would undo it. */
    if (record->member == 0) {
        bool is_in_use = group->members_count > 0 && has_partition(group, record, may_have_owner);
        return is_in_use ? KAFKA_UNKNOWN_MEMBER_ID : KAFKA_NONE; /* R31 (seeks) */
    }

    const struct member *member = group_member_by_id(group, record->member);
    if (member == NULL) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (group->consumer != NULL) {
        return validate_consumer_commit(state, group, member, record);
    }
    return record->generation == group->generation ? KAFKA_NONE : KAFKA_ILLEGAL_GENERATION;
}

int16_t apply_validate_transaction(const struct state *state,
                                   const struct group *group,
                                   const struct record_offsets *record)
{
    /* Producers that predate KIP-447 name no member even in an active group, and Kafka accepts
     * that. */
    if (record->member != 0) {
        int16_t error = validate_commit(state, group, record);
        if (error != KAFKA_NONE) {
            return error;
        }
    }

    /* Single partitions cannot be ignored as in without_foreign(), since Kafka commits all offsets
     * of the transaction. */
    bool is_running = group->consumer != NULL && group->members_count > 0;
    if (is_running && has_partition(group, record, group_pause_blocks_commit)) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    return KAFKA_NONE;
}

/* Raises the highest offset that any group has committed. Returns the topic, possibly copied. */
static const struct topic *raise_high(struct state *state,
                                      const struct topic *topic,
                                      int32_t partition,
                                      int64_t offset)
{
    uint64_t topic_id = topic->id;
    int64_t high = topic_high_offset(topic, partition);
    if (offset <= high) {
        return topic;
    }
    struct topic *edited = state_edit_topic(state, topic);
    uint64_t change =
        topic_high_hash(topic_id, partition, offset) - topic_high_hash(topic_id, partition, high);
    *topic_edit_high(&state->cow, edited, partition) = offset;
    state_rehash_topic(state, edited, change);
    return edited;
}

static int64_t expiry_of(int64_t commit_ms, int64_t retention_ms)
{
    if (retention_ms < 0) {
        return -1; /* the configured retention applies */
    }
    int64_t expire_ms;
    bool overflows = ckd_add(&expire_ms, commit_ms, retention_ms);
    return overflows ? INT64_MAX : expire_ms;
}

static void put_row(struct state *state,
                    struct group *group,
                    uint64_t topic,
                    const struct record_offsets *record,
                    const struct record_offset *from,
                    bool is_finished)
{
    /* Only OffsetCommit v1 has a timestamp of its own. */
    int64_t commit_ms = from->commit_ms == -1 ? state->totals.stamp_ms : from->commit_ms;
    struct offset_value value = {
        .leader_epoch = apply_leader_epoch(from),
        .offset = from->offset,
        .commit_ms = commit_ms,
        .expire_ms = expiry_of(commit_ms, record->retention_ms),
        .version = state->totals.index,
        .kind = from->kind,
        .is_skipped = from->is_skipped,
        .metadata = from->metadata,
        .is_finished = is_finished,
    };
    struct offset_before old =
        state_put_offset(state, group, topic, (int32_t)from->partition, &value);

    if (old.was_there && state->events.offset_replaced != NULL) {
        struct overwrite overwrite = {
            .group = group,
            .member = record->member,
            .topic = topic,
            .partition = (int32_t)from->partition,
            .old_offset = old.offset,
            .new_offset = from->offset,
            .old_ms = old.commit_ms,
            .new_ms = commit_ms,
            .erases_cursor = old.is_cursor && from->kind != POSITION_CURSOR,
        };
        state->events.offset_replaced(state->events_ctx, &overwrite);
    }
}

/* Roster's own topics have no records, so a Kafka client's position never advances, and its
 * auto-commit would undo the application's commits. The comparison is made for each entry as it is
 * stored, since a commit may name a partition twice. Returns whether the entry is ignored. */
static bool ignore_rewind(struct state *state,
                          const struct group *group,
                          const struct topic *topic,
                          const struct record_offsets *record,
                          const struct record_offset *from)
{
    bool asks_to_ignore = record->member != 0 && record->rewind_policy == REWIND_IGNORE;
    if (!asks_to_ignore || topic->is_upstream) {
        return false;
    }
    int32_t partition = (int32_t)from->partition;
    const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
    if (row == NULL || from->offset >= row->offset) {
        return false;
    }

    if (state->events.rewind_ignored != NULL) {
        struct overwrite overwrite = {
            .group = group,
            .member = record->member,
            .topic = topic->id,
            .partition = partition,
            .old_offset = row->offset,
            .new_offset = from->offset,
        };
        state->events.rewind_ignored(state->events_ctx, &overwrite);
    }
    return true;
}

/* Only an operator reopens a finished shard. A member's commit may be a delayed heartbeat, or come
 * from a Kafka client that commits every partition that it has ever read. */
static bool keeps_mark(const struct group *group,
                       const struct record_offsets *record,
                       uint64_t topic,
                       int32_t partition)
{
    if (record->member == 0 || !group_has_finished_shards(group)) {
        return false;
    }
    return offset_row_is_finished(offsets_find(&group->offsets, topic, partition));
}

struct put_outcome {
    uint32_t ignored; /* rewinds */
    bool reopens;     /* see apply_shard_offset_change() */
};

/* Stores the offsets of one topic, skipping those whose topic or shard does not exist. */
static struct put_outcome put_topic(struct state *state,
                                    struct group_slot *slot,
                                    const struct record_topic_offsets *offsets,
                                    const struct record_offsets *record)
{
    const struct topic *topic = state_topic_by_id(state, offsets->topic);
    struct put_outcome outcome = {0};
    if (topic == NULL) {
        return outcome;
    }
    uint64_t partitions = (uint64_t)topic->partitions_count;
    struct group *group = state_edit_group(state, slot);
    uint32_t count = (uint32_t)offsets->offsets_count;
    offsets_reserve(&group->offsets, min(count, RESERVED_MAX));

    for (int32_t i = 0; i < offsets->offsets_count; i++) {
        const struct record_offset *from = &offsets->offsets[i];
        if (from->partition >= partitions) {
            continue;
        }
        if (topic->labels != NULL) {
            bool is_accepted = apply_named_commit(state, &topic, group, record->member, from);
            if (!is_accepted) {
                continue; /* the shard has been deleted */
            }
        }
        if (ignore_rewind(state, group, topic, record, from)) {
            outcome.ignored++;
            continue;
        }

        int32_t partition = (int32_t)from->partition;
        bool is_finished = from->is_finished || keeps_mark(group, record, topic->id, partition);
        /* Without a lineage no shard has an end, so only a finished mark that is set or removed can
         * change whether the group has consumed one. */
        if (topic->lineage != NULL || is_finished || group_has_finished_shards(group)) {
            outcome.reopens |= apply_shard_offset_change(state, slot, topic->id, partition,
                                                         from->offset, is_finished);
            topic = state_topic_by_id(state, offsets->topic); /* it may have been copied on write */
        }
        put_row(state, group, topic->id, record, from, is_finished);
        topic = raise_high(state, topic, partition, from->offset);
    }
    return outcome;
}

uint32_t apply_put_offsets(struct state *state,
                           struct group_slot *slot,
                           const struct record_offsets *record)
{
    /* This compares the commit with the stored offsets, so it comes first. */
    if (group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN && record->topics_count > 0) {
        apply_offset_sync_committed(state, slot, record);
    }

    uint32_t ignored = 0;
    bool reopens = false;
    for (int32_t i = 0; i < record->topics_count; i++) {
        struct put_outcome outcome = put_topic(state, slot, &record->topics[i], record);
        ignored += outcome.ignored;
        reopens |= outcome.reopens;
    }
    if (reopens) {
        apply_revoke_grants(state, slot);
    }
    return ignored;
}

void apply_put_start(struct state *state,
                     struct group_slot *slot,
                     const struct record_topic_offsets *offsets)
{
    /* Unlike a seek, a start must not replace a higher offset in Kafka: R29 (mirror). */
    apply_offset_sync_changed(state, slot);
    put_topic(state, slot, offsets, &(struct record_offsets){.retention_ms = -1});
}

void apply_put_seek(struct state *state,
                    struct group_slot *slot,
                    const struct record_offsets *record)
{
    apply_put_offsets(state, slot, record);
    slot->seeks++;

    /* After the resume, the shard has no owner for a while. Without this note, the former owner's
     * commit could be accepted then, and undo the seek (R31). */
    if (group_policy_rules(slot->committed, POLICY_PAUSE).count > 0) {
        for (int32_t i = 0; i < record->topics_count; i++) {
            struct group *group = state_edit_group(state, slot);
            group_policy_note_seek(state, group, record->topics[i].topic);
        }
    }
}

static const struct offset_row *find_row(const struct group_slot *slot,
                                         uint64_t topic,
                                         uint64_t partition)
{
    if (partition > INT32_MAX) {
        return NULL;
    }
    return offsets_find(&slot->committed->offsets, topic, (int32_t)partition);
}

static bool goes_back(const struct group_slot *slot, const struct record_offsets *record)
{
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_topic_offsets *topic = &record->topics[i];
        for (int32_t k = 0; k < topic->offsets_count; k++) {
            const struct offset_row *row =
                find_row(slot, topic->topic, topic->offsets[k].partition);
            if (row != NULL && topic->offsets[k].offset < row->offset) {
                return true;
            }
        }
    }
    return false;
}

/* Whether an entry would have the group read a retired shard again, which it never does. */
static bool reopens_retired(const struct state *state, const struct record_offsets *record)
{
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_topic_offsets *offsets = &record->topics[i];
        const struct topic *topic = state_topic_by_id(state, offsets->topic);
        for (int32_t k = 0; topic != NULL && k < offsets->offsets_count; k++) {
            const struct record_offset *from = &offsets->offsets[k];
            bool exists = from->partition < (uint64_t)topic->partitions_count;
            if (exists && lineage_is_retired_from(topic, (int32_t)from->partition, from->offset)) {
                return true;
            }
        }
    }
    return false;
}

/* Context for filtering a commit that a consumer group member makes at its current epoch. */
struct commit_filter {
    struct state *state;
    const struct group *group;
    const struct member *member;
    const struct record_offsets *record;
    bool *is_subscribed; /* by any member, per topic of the record; computed lazily */
};

/* Reads the subscriptions of all members at most once for a commit. */
static bool is_subscribed(struct commit_filter *filter, int32_t at)
{
    if (filter->is_subscribed == NULL) {
        size_t count = (size_t)filter->record->topics_count;
        const struct topic **topics =
            arena_alloc(&filter->state->arena, count * sizeof(struct topic *));
        for (size_t i = 0; i < count; i++) {
            topics[i] = state_topic_by_id(filter->state, filter->record->topics[i].topic);
        }
        filter->is_subscribed = arena_alloc(&filter->state->arena, count * sizeof(bool));
        group_subscribes_each(filter->group, topics, filter->record->topics_count,
                              filter->is_subscribed);
    }
    return filter->is_subscribed[at];
}

/* Whether another member holds this partition of the record's topic [at], a pause or a seek
 * protects it, or it is between two owners and the target does not give it to the member that
 * commits. */
static bool is_foreign(struct commit_filter *filter, int32_t at, int32_t partition)
{
    const struct topic *topic = state_topic_by_id(filter->state, filter->record->topics[at].topic);
    bool exists = topic != NULL && partition >= 0 && partition < topic->partitions_count;
    if (!exists) {
        return false;
    }
    const struct member *owner = consumer_owner(filter->group, topic->id, partition);
    if (owner != NULL) {
        return owner != filter->member;
    }
    if (group_pause_blocks_commit(filter->group, topic->id, partition)) {
        return true;
    }

    /* No member holds it. During a rebalance it may be on its way to another member, which must
     * start from the last owner's final commit. */
    bool is_rebalancing =
        filter->group->members_count > 1 && consumer_phase(filter->group) != CONSUMER_RECONCILED;
    if (!is_rebalancing) {
        return false;
    }
    struct ranges target = consumer_target_of(filter->member);
    if (ranges_find(target.at, target.count, topic->id, partition) != NULL) {
        return false;
    }

    /* If no member is due to get it, the commit disturbs nobody and is stored, as in Kafka. */
    if (lineage_is_withheld(filter->group, topic, partition)) {
        return false;
    }
    if (consumer_subscribes(filter->group, filter->member, topic)) {
        return true; /* saves reading the other members' subscriptions */
    }
    return is_subscribed(filter, at);
}

/* Many rebalance listeners commit every partition that their consumer has ever read, which Kafka
 * accepts. Returns the commit without other members' partitions, and counts those in the apply
 * result. A commit at any other epoch is returned unchanged, so that it can be fenced. */
static struct record_offsets without_foreign(struct apply *apply,
                                             const struct group *group,
                                             const struct record_offsets *record)
{
    struct record_offsets own = *record;
    if (group->consumer == NULL) {
        return own;
    }
    /* Only another member, a pause or a seek can make a partition foreign. */
    if (group->members_count < 2 && group_policy_all(group).count == 0) {
        return own;
    }
    const struct member *member = group_member_by_id(group, record->member);
    if (member == NULL || record->generation != member->consumer->epoch) {
        return own;
    }

    struct commit_filter filter = {
        .state = apply->state, .group = group, .member = member, .record = record};
    struct arena *arena = &apply->state->arena;
    own.topics = arena_alloc(arena, (size_t)record->topics_count * sizeof *own.topics);
    own.topics_count = 0;
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_topic_offsets *from = &record->topics[i];
        struct record_topic_offsets *to = &own.topics[own.topics_count];
        to->topic = from->topic;
        to->offsets = arena_alloc_raw(arena, (size_t)from->offsets_count * sizeof *to->offsets);
        for (int32_t k = 0; k < from->offsets_count; k++) {
            if (is_foreign(&filter, i, ranges_bounded(from->offsets[k].partition))) {
                apply->result.ignored++;
            } else {
                to->offsets[to->offsets_count++] = from->offsets[k];
            }
        }
        if (to->offsets_count > 0) {
            own.topics_count++;
        }
    }
    return own;
}

/* A Kafka consumer that shares its group with workers may be the first to reach a cluster that has
 * replaced a lost one: R35 (lost offsets). */
static void note_first_commit(struct state *state, struct group_slot *slot)
{
    if (slot->committed->offsets.count > 0) {
        return;
    }
    struct group *group = state_edit_group(state, slot);
    lost_offsets_note_start(state, group);
    state_account_group(state, group, group->members_count);
}

static void commit_as_member(struct apply *apply,
                             struct group_slot *slot,
                             const struct record_offsets *record)
{
    if (record->rewind_policy == REWIND_REJECT && goes_back(slot, record)) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
        return;
    }
    note_first_commit(apply->state, slot);
    apply->result.ignored += apply_put_offsets(apply->state, slot, record);
}

static bool replaces_cursor(const struct state *state,
                            const struct group *group,
                            const struct record_offsets *record)
{
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_topic_offsets *offsets = &record->topics[i];
        const struct topic *topic = state_topic_by_id(state, offsets->topic);
        for (int32_t k = 0; topic != NULL && k < offsets->offsets_count; k++) {
            uint64_t partition = offsets->offsets[k].partition;
            bool exists = partition < (uint64_t)topic->partitions_count;
            if (exists && position_is_cursor(group, topic, (int32_t)partition)) {
                return true;
            }
        }
    }
    return false;
}

/* The commit of an admin tool, or of a consumer that assigns its partitions itself. */
static void commit_without_member(struct apply *apply,
                                  struct group_slot *slot,
                                  const struct record_offsets *record)
{
    struct state *state = apply->state;
    /* The clients of a classic group assign retired shards like any others. */
    if (slot->committed->consumer != NULL && reopens_retired(state, record)) {
        apply->result.error = KAFKA_OFFSET_OUT_OF_RANGE;
        return;
    }
    /* Kafka's protocol has no way to say that a cursor is to be discarded. */
    if (replaces_cursor(state, slot->committed, record)) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
        return;
    }
    apply_put_seek(state, slot, record);
    if (slot->committed->members_count == 0) {
        standalone_commits_add(&slot->standalone, state->totals.stamp_ms);
    }
}

void apply_offsets(struct apply *apply, const void *body)
{
    const struct record_offsets *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL) {
        return;
    }

    /* The filter comes first, since another member's partition would fail the whole commit. */
    struct record_offsets own = without_foreign(apply, slot->committed, record);
    apply->result.error = validate_commit(state, slot->committed, &own);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }

    if (own.member != 0) {
        commit_as_member(apply, slot, &own);
    } else {
        commit_without_member(apply, slot, &own);
    }
}

/* Returns whether that reopens a sealed shard. */
static bool remove_row(struct state *state, struct group_slot *slot, const struct offset_row *found)
{
    uint64_t topic = found->topic;
    int32_t partition = found->partition;

    /* This may copy the group, so the row is looked up again. */
    struct group *group = state_edit_group(state, slot);
    const struct offset_row *row = offsets_find(&group->offsets, topic, partition);
    bool reopens =
        apply_shard_offset_change(state, slot, topic, partition, -1, /*is_finished=*/false);
    state_remove_offset(state, group, row);
    return reopens;
}

void apply_offsets_finish(struct apply *apply)
{
    if (apply->reopened_group == 0) {
        return;
    }
    struct group_slot *slot = state_group_by_id(apply->state, apply->reopened_group);
    if (slot != NULL) {
        apply_revoke_grants(apply->state, slot);
    }
    apply->reopened_group = 0;
}

void apply_offsets_deleted(struct apply *apply, const void *body)
{
    const struct record_offsets_deleted *record = body;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }
    bool reopens = false;
    for (int32_t i = 0; i < record->partitions_count; i++) {
        const struct offset_row *row = find_row(slot, record->topic, record->partitions[i]);
        if (row != NULL) {
            reopens |= remove_row(apply->state, slot, row);
        }
    }
    /* A request has a record for each of its topics. They share one search for grants to revoke. */
    if (reopens && apply->reopened_group != slot->committed->id) {
        apply_offsets_finish(apply);
        apply->reopened_group = slot->committed->id;
    }
    apply_offset_sync_deleted(apply->state, slot);
    if (record->leaves_topic) {
        apply_start_forget_unused(apply->state, slot, &record->topic, 1);
    }
}

static void forget_starts(struct state *state,
                          struct group_slot *slot,
                          const struct record_offsets_expired *record)
{
    if (group_shards_of(slot->committed)->started.count == 0) {
        return;
    }
    uint64_t *topics =
        arena_alloc_raw(&state->arena, (size_t)record->offsets_count * sizeof *topics);
    for (int32_t i = 0; i < record->offsets_count; i++) {
        topics[i] = record->offsets[i].topic;
    }
    int32_t count = ids_sort(topics, record->offsets_count);
    apply_start_forget_unused(state, slot, topics, count);
}

void apply_offsets_expired(struct apply *apply, const void *body)
{
    const struct record_offsets_expired *record = body;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }

    /* Expiry was decided on earlier state. A member may have joined since, or an offset may have
     * been committed again: R5 (conditional decisions). */
    if (slot->committed->version != record->version) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }
    bool reopens = false;
    for (int32_t i = 0; i < record->offsets_count; i++) {
        const struct record_expired_offset *expired = &record->offsets[i];
        const struct offset_row *row = find_row(slot, expired->topic, expired->partition);
        bool is_as_seen = row != NULL && offset_row_version(row) == expired->version;
        if (is_as_seen) {
            reopens |= remove_row(apply->state, slot, row);
        }
    }
    if (reopens) {
        apply_revoke_grants(apply->state, slot);
    }
    forget_starts(apply->state, slot, record);
}
