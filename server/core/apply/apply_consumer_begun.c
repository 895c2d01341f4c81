/* Record 32: a group becomes server-assigned, with its members; see "Old and new consumers in one
 * group" in docs/PROTOCOL.md. The number of its generation stays, because a generation never gets
 * other members. */
#include <stdlib.h>

#include "rpc/errors.h"
#include "server/core/apply/apply_consumer.h"
#include "server/core/apply/chronicle.h"
#include "server/core/facts/consumer_owners.h"
#include "server/core/facts/consumer_protocol.h"
#include "server/core/facts/shard_names.h"
#include "server/core/store/names.h"

/* What a classic member has told about itself; in an arena. */
struct classic_member {
    struct consumer_protocol_subscription subscription;
    struct consumer_protocol_assignment assignment;
};

/* Returns NULL if the bytes of a member cannot be read. */
static struct classic_member *read_members(const struct group *group, struct arena *arena)
{
    size_t count = (size_t)group->members_count;
    struct classic_member *members = arena_alloc(arena, count * sizeof *members);
    for (size_t i = 0; i < count; i++) {
        const struct member *member = group->members[i];
        struct span metadata = group_member_metadata(group, member);
        if (!consumer_protocol_read_subscription(metadata, arena, &members[i].subscription) ||
            !consumer_protocol_read_assignment(member->assignment, arena, &members[i].assignment) ||
            members[i].assignment.user_data.len > 0) {
            return NULL;
        }
    }
    return members;
}

static int compare_partitions(const void *a, const void *b)
{
    const struct held_run *left = a;
    const struct held_run *right = b;
    if (left->topic != right->topic) {
        return left->topic < right->topic ? -1 : 1;
    }
    return left->first < right->first ? -1 : left->first > right->first;
}

/* Returns those of the named partitions that exist, as sorted runs of one partition each. */
static struct held_run *find_partitions(const struct state *state,
                                        const struct consumer_protocol_topic_partition *all,
                                        int32_t all_count,
                                        struct arena *arena,
                                        int32_t *count)
{
    size_t most = 0;
    for (int32_t i = 0; i < all_count; i++) {
        most += (size_t)all[i].partitions_count;
    }
    struct held_run *runs = arena_alloc(arena, most * sizeof *runs);
    *count = 0;
    for (int32_t i = 0; i < all_count; i++) {
        const struct consumer_protocol_topic_partition *named = &all[i];
        const struct topic *topic = state_topic(state, named->topic);
        for (int32_t p = 0; topic != NULL && p < named->partitions_count; p++) {
            int32_t partition = named->partitions[p];
            if (partition >= 0 && partition < topic->partitions_count &&
                shard_names_phase(topic, partition) == SHARD_LIVE) {
                runs[(*count)++] =
                    (struct held_run){.topic = topic->id, .first = partition, .count = 1};
            }
        }
    }
    if (*count > 1) {
        qsort(runs, (size_t)*count, sizeof *runs, compare_partitions);
    }
    return runs;
}

/* Keeps what no member holds yet, and joins runs that touch. Returns how many runs are left. */
static int32_t join_runs(const struct group *group,
                         struct held_run *runs,
                         int32_t count,
                         uint64_t position)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        struct held_run *last = kept == 0 ? NULL : &runs[kept - 1];
        struct held_run run = runs[i];
        bool is_same_topic = last != NULL && last->topic == run.topic;
        if (is_same_topic && run.first < last->first + last->count) {
            continue; /* named twice */
        }
        if (consumer_owners_find(group->consumer->owners, run.topic, run.first) != 0) {
            continue;
        }
        if (is_same_topic && run.first == last->first + last->count) {
            last->count++;
            continue;
        }
        run.epoch = group->consumer->assignment_epoch;
        run.position = position;
        runs[kept++] = run;
    }
    return kept;
}

static struct runs targets_of(const struct held_run *held, int32_t count, struct arena *arena)
{
    struct run *runs = arena_alloc(arena, (size_t)count * sizeof *runs);
    for (int32_t i = 0; i < count; i++) {
        runs[i] = (struct run){held[i].topic, held[i].first, held[i].count};
    }
    return (struct runs){runs, count};
}

static void convert_member(struct apply *apply,
                           struct group *group,
                           const struct member *old,
                           const struct classic_member *brought,
                           struct arena *arena)
{
    struct state *state = apply->state;
    struct editions *editions = &state->editions;
    int32_t epoch = group->consumer->assignment_epoch;
    struct consumer_member consumer = {
        .is_classic = true,
        .rack_id = span_is_empty(brought->subscription.rack_id) ? SPAN_NULL
                                                                : brought->subscription.rack_id,
        .topics_count = brought->subscription.topics_count,
    };
    consumer.topics = names_sort(arena, brought->subscription.topics, &consumer.topics_count);
    struct member facts = *old;
    facts.late_ms = 0;
    facts.assignment = SPAN_NULL;
    facts.consumer = &consumer;
    struct member *member = member_new(&facts, group->id, editions->current);
    consumer_add_member(editions, group, member);
    int32_t count;
    struct held_run *held =
        find_partitions(state, brought->assignment.assigned_partitions,
                        brought->assignment.assigned_partitions_count, arena, &count);
    count = join_runs(group, held, count, state->totals.index);
    struct consumer_step step = {.epoch = epoch, .owned = held, .owned_count = count};
    consumer_step_member(editions, group, member, &step);
    struct runs target = targets_of(held, count, arena);
    consumer_stage(editions, group, member, epoch, target.at, target.count);
}

/* A cooperative member has told what it owned when it joined. It works on what it was not given
 * again until it joins without that. So no other member may have these partitions yet. */
static void keep_revoked(struct apply *apply,
                         struct group *group,
                         const struct member *member,
                         const struct classic_member *brought,
                         struct arena *arena)
{
    struct state *state = apply->state;
    int32_t count;
    struct held_run *left =
        find_partitions(state, brought->subscription.owned_partitions,
                        brought->subscription.owned_partitions_count, arena, &count);
    count = join_runs(group, left, count, state->totals.index);
    if (count == 0) {
        return;
    }
    struct held_runs owned = consumer_owned(member);
    struct consumer_step step = {
        .epoch = member->consumer->epoch,
        .state = CONSUMER_UNREVOKED,
        .owned = owned.at,
        .owned_count = owned.count,
        .revoking = left,
        .revoking_count = count,
    };
    consumer_step_member(&state->editions, group, member, &step);
}

/* Makes the group server-assigned. Its members stay, with what [brought] says; NULL: there are
 * none. */
static void begin(struct apply *apply,
                  struct group *group,
                  int32_t epoch,
                  const struct classic_member *brought,
                  struct arena *arena)
{
    struct state *state = apply->state;
    struct editions *editions = &state->editions;
    int32_t count = group->members_count;
    struct member **old = memory_copy(group->members, (size_t)count * sizeof(struct member *));
    group_take_members(group);
    while (group->pending_count > 0) {
        group_remove_pending(editions, group, group->pending[0].member_id);
    }
    group->has_assignment = false;
    group->is_changed = false;
    group->leader = 0;
    group_set_text(editions, &group->protocol_type, SPAN_LITERAL("consumer"));
    consumer_begin(editions, group, epoch);
    /* The client that made the assignment may have known fewer topics than there are now. Version 0
     * makes the leader compare them. */
    group->consumer->topics_version = count == 0 ? state->totals.topics_version : 0;
    group->consumer->last_position = count == 0 ? 0 : state->totals.index;
    for (int32_t i = 0; i < count; i++) {
        convert_member(apply, group, old[i], &brought[i], arena);
    }
    for (int32_t i = 0; i < count; i++) {
        keep_revoked(apply, group, group->members[i], &brought[i], arena);
        member_drop(editions, old[i]); /* [brought] has borrowed its bytes until now */
    }
    group_set_text(editions, &group->protocol_name, SPAN_NULL);
    free(old);
}

void apply_consumer_begun(struct apply *apply, const void *body)
{
    const struct record_consumer_begun *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL || slot->facts->consumer != NULL) {
        return;
    }
    if (record->group == 0 && apply->was_there) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS; /* a client may be joining the group */
        return;
    }
    const struct group *facts = slot->facts;
    if (record->epoch < 1 || record->epoch < facts->generation) {
        apply->verdict.error = KAFKA_ILLEGAL_GENERATION;
        return;
    }
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    bool is_consumer = span_equal(facts->protocol_type, SPAN_LITERAL("consumer"));
    bool has_members = facts->members_count > 0;
    const struct classic_member *brought =
        has_members && is_consumer ? read_members(facts, &arena) : NULL;
    if (has_members && brought == NULL) {
        apply->verdict.error = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    } else {
        struct group *group = state_edit_group(state, slot);
        state_drop_staged(state, group->id);
        begin(apply, group, record->epoch, brought, &arena);
        chronicle_progress(apply->state, group);
        state_update_group(state, group, group->members_count);
    }
    arena_close(&arena);
}
