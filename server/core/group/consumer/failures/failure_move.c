#include "server/core/group/consumer/failures/failure_move.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/topic/shard_names.h"

/* A move takes at most 1/n of a worker's shards if n others can take them, up to this n. */
enum { SPREAD = 4 };

struct move {
    struct shard_failure *first; /* the shard that has waited longest */
    const struct topic *topic;
    const struct member *from, *to;
    int64_t shards_max;
};

static int64_t target_size(const struct member *member)
{
    return member->consumer->target == NULL ? 0 : member->consumer->target->partitions;
}

/* The shard's owner if the shard should move and is not moving already; otherwise NULL. */
static const struct member *source_of(const struct coordinator *c,
                                      const struct group_slot *slot,
                                      const struct shard_failure *shard)
{
    const struct group *group = slot->committed;
    if (!failures_should_move(slot, shard, c->now_ms)) {
        return NULL;
    }
    const struct failure_report *report = &shard->report;
    const struct member *owner = consumer_owner(group, report->topic, report->partition);
    struct ranges target = consumer_target_of(owner);
    bool is_moving = ranges_find(target.at, target.count, report->topic, report->partition) == NULL;
    if (is_moving || placement_is_pinned(group, owner, report->topic, report->partition)) {
        return NULL;
    }
    return owner;
}

/* 0 if the shard has not failed on the member; otherwise higher for a more recent failure. */
static int32_t recency(const struct shard_failure *shard, const struct member *member)
{
    int32_t at = 0;
    while (at < FAILURES_FORMER_OWNERS && shard->former_owners[at] != member->id) {
        at++;
    }
    return FAILURES_FORMER_OWNERS - at;
}

static bool is_better(const struct shard_failure *shard,
                      const struct member *a,
                      const struct member *b)
{
    if (recency(shard, a) != recency(shard, b)) {
        return recency(shard, a) < recency(shard, b);
    }
    /* The fewer shards for its capacity, the better. */
    return target_size(a) * job_capacity(b) < target_size(b) * job_capacity(a);
}

/* How many shards a move may add to the member's target. */
static int64_t room_of(const struct coordinator *c,
                       const struct group *group,
                       const struct member *member)
{
    int64_t size_max = min(c->limits.member_partitions_max, LIMIT_HEARTBEAT_SHARDS);
    int64_t room = placement_room(state_group_by_id(c->state, group->id), member);
    return min(size_max - target_size(member), room);
}

static bool can_take(const struct coordinator *c,
                     const struct group *group,
                     const struct move *move,
                     const struct member *member)
{
    bool is_present_worker = consumer_is_worker(member) && !member->consumer->is_away;
    if (member == move->from || !is_present_worker) {
        return false;
    }
    if (room_of(c, group, member) <= 0 || !consumer_subscribes_by_name(member, move->topic->name)) {
        return false;
    }
    uint64_t lacking = group_requirements_lacking(group, member, move->topic);
    return group_requirements_allow(move->topic, move->first->report.partition, lacking);
}

/* The search starts at another member in each epoch, so that ties do not exclude any. */
static void choose_destination(const struct coordinator *c,
                               const struct group *group,
                               struct move *move)
{
    int32_t candidates = 0;
    for (int64_t i = 0; i < group->members_count; i++) {
        const struct member *member =
            group->members[(i + group->generation) % group->members_count];
        if (!can_take(c, group, move, member)) {
            continue;
        }
        candidates++;
        if (move->to == NULL || is_better(move->first, member, move->to)) {
            move->to = member;
        }
    }

    if (move->to != NULL) {
        int64_t parts = min(candidates, SPREAD);
        int64_t share = (target_size(move->from) + parts - 1) / parts;
        move->shards_max = min(share, room_of(c, group, move->to));
    }
}

/* The result has no destination if nothing can move. */
static struct move choose(const struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct sorted_array *shards = &runtime->consumer->failures.shards;
    struct move move = {0};
    uint64_t at = 0;
    for (struct shard_failure *shard; (shard = sorted_array_next(shards, &at)) != NULL;) {
        const struct member *from = source_of(c, runtime->slot, shard);
        bool has_waited_longer = move.first == NULL || shard->waiting_ms < move.first->waiting_ms;
        if (from != NULL && has_waited_longer) {
            move.first = shard;
            move.from = from;
        }
    }

    if (move.first != NULL) {
        move.first->waiting_ms = c->now_ms; /* if it cannot move, others are tried next */
        move.topic = state_topic_by_id(c->state, move.first->report.topic);
    }
    if (move.topic != NULL) {
        choose_destination(c, group, &move);
    }
    return move;
}

/* Remembers on which member the shard has failed, and delays its next move. */
static struct range take(struct coordinator *c,
                         struct group_runtime *runtime,
                         const struct move *move,
                         struct shard_failure *shard)
{
    failures_add_move(runtime->slot->committed, shard, move->from, c->now_ms);
    shard->waiting_ms = c->now_ms;
    strikes_add_move(c, runtime, move->topic, shard->report.partition);
    return (struct range){shard->report.topic, shard->report.partition, 1};
}

/* Returns the first shard and the others that can move with it, and starts their back-offs. */
static struct range_set take_shards(struct coordinator *c,
                                    struct group_runtime *runtime,
                                    const struct move *move)
{
    const struct sorted_array *shards = &runtime->consumer->failures.shards;
    struct range *ranges = arena_alloc_raw(&c->effects.arena, shards->count * sizeof *ranges);
    int32_t recency_max = recency(move->first, move->to);
    uint64_t lacking = group_requirements_lacking(runtime->slot->committed, move->to, move->topic);
    int32_t count = 0;
    uint64_t at = 0;
    ranges[count++] = take(c, runtime, move, move->first);
    while (count < move->shards_max) {
        struct shard_failure *shard = sorted_array_next(shards, &at);
        if (shard == NULL) {
            break;
        }
        if (shard == move->first || shard->report.topic != move->topic->id) {
            continue;
        }
        /* The destination was chosen for the first shard. This one may just have failed there. */
        bool suits_destination =
            recency(shard, move->to) <= recency_max &&
            group_requirements_allow(move->topic, shard->report.partition, lacking);
        if (suits_destination && source_of(c, runtime->slot, shard) == move->from) {
            ranges[count++] = take(c, runtime, move, shard);
        }
    }
    return range_set_of_unsorted(&c->effects.arena, ranges, count);
}

void failure_move_mark_ejected(const struct group_runtime *runtime, struct placement_plan *plan)
{
    const struct group *group = runtime->slot->committed;
    uint64_t at = 0;
    for (const struct shard_failure *shard;
         (shard = sorted_array_next(&runtime->consumer->failures.shards, &at)) != NULL;) {
        const struct failure_report *report = &shard->report;
        const struct member *owner = consumer_owner(group, report->topic, report->partition);
        if (failures_of(runtime->slot, report->topic, report->partition) != NULL &&
            owner->id != shard->former_owners[0]) {
            continue; /* it fails on its new owner too, so the shard may be at fault */
        }
        for (int32_t i = 0; i < FAILURES_FORMER_OWNERS; i++) {
            const struct member *member = group_member_by_id(group, shard->former_owners[i]);
            if (member != NULL) {
                plan->members[group_position(group, member)].is_ejected = true;
            }
        }
    }
}

/* ---- Proposals ---- */

enum edit { REMOVE_SHARDS, ADD_SHARDS };

static struct record_member_target edit_target(struct coordinator *c,
                                               const struct group *group,
                                               const struct member *member,
                                               const struct range_set *moved,
                                               enum edit edit)
{
    struct arena *arena = &c->effects.arena;
    struct range_set set =
        consumer_subscribed(c->state, group, member, consumer_target_of(member), arena);
    if (edit == ADD_SHARDS) {
        set = range_set_or(arena, &set, moved);
    } else {
        set = range_set_minus(arena, &set, moved);
    }

    struct ranges former = consumer_former_of(member);
    return (struct record_member_target){
        .member = member->id,
        .ranges = ranges_write(arena, set.ranges, set.count),
        .ranges_count = set.count,
        .is_retained = group_policy_retains(group, member),
        .former = ranges_write(arena, former.at, former.count),
        .former_count = former.count,
    };
}

static void on_moved(struct coordinator *c,
                     struct group_runtime *runtime,
                     const struct write_result *outcome)
{
    (void)outcome;
    consumer_runtime_count_epoch(c, runtime, CAUSE_FAILURE);
    standbys_request(c, runtime); /* the new owner may have been the standby */
    wait_wake_all(c, runtime);
    runtime_mark_dirty(c, runtime);
}

static void log_move(struct coordinator *c,
                     const struct group *group,
                     const struct move *move,
                     int64_t count)
{
    struct effects *effects = &c->effects;
    const struct failure_report *report = &move->first->report;
    struct shard_digits digits;
    effects_log(effects, EFFECT_WARN,
                "failing_shards_moved group=%s count=%lld from=%s to=%s topic=%s shard=%s error=%s",
                effect_text(effects, group->name), (long long)count,
                effect_text(effects, move->from->member_id),
                effect_text(effects, move->to->member_id), effect_text(effects, move->topic->name),
                effect_text(effects, shard_names_of(move->topic, report->partition, &digits)),
                effect_text(effects, report->error));
}

/* If the proposal fails, the move is retried after the backoff. */
static void propose_move(struct coordinator *c,
                         struct group_runtime *runtime,
                         const struct move *move)
{
    const struct group *group = runtime->slot->committed;
    struct range_set moved = take_shards(c, runtime, move);
    int64_t more = state_size_of_ranges(2 * moved.count, 0); /* each may split another range */
    struct request_error failure =
        state_quota_reserve(c, NULL, STATE_QUOTA_ASSIGNMENTS, group->name, more);
    if (failure.error != KAFKA_NONE) {
        return;
    }

    struct record_consumer_rebalance bump = {.group = group->id,
                                             .epoch = batch_next_epoch(runtime),
                                             .cause = CAUSE_FAILURE,
                                             .member = move->from->id};
    struct record_member_target targets[] = {
        edit_target(c, group, move->from, &moved, REMOVE_SHARDS),
        edit_target(c, group, move->to, &moved, ADD_SHARDS),
    };
    struct record_consumer_target target = {
        .group = group->id,
        .epoch = bump.epoch,
        .assignor = group->consumer->assignor,
        .topics_version = group->consumer->topics_version,
        .pending_cause = group->consumer->pending_cause,
        .targets = targets,
        .targets_count = 2,
    };
    struct buf records = BUF_EMPTY;
    /* An epoch has only one target (guarantee 2), so the edit needs a new epoch. Both are in one
     * proposal, or the assignor would run for that epoch. */
    record_append(&records, RECORD_CONSUMER_REBALANCE, &bump);
    record_append(&records, RECORD_CONSUMER_TARGET, &target);
    if (target.pending_cause == CAUSE_WARMUP) {
        target_request(c, runtime, CAUSE_WARMUP); /* the plan may defer a move of these shards */
    }

    c->counters.failure_moves += (uint64_t)range_set_partitions(&moved);
    log_move(c, group, move, range_set_partitions(&moved));
    struct proposal *proposal = pending_write_propose(c, runtime, &records, on_moved, NULL);
    state_quota_force_reserve(c, &proposal->reserved, more);
}

void failure_move_check(struct coordinator *c, struct group_runtime *runtime)
{
    struct failures *failures = &runtime->consumer->failures;
    const struct group *group = runtime->slot->committed;
    bool is_busy = batch_is_epoch_locked(runtime) || consumer_shards_are_pending(runtime);
    if (is_busy || group->consumer->assignment_epoch != group->generation) {
        return; /* the target is about to change */
    }
    failures->is_check_due = false;
    if (span_equal(group->consumer->assignor, SPAN_LITERAL("range"))) {
        return; /* a move would break co-partitioning */
    }
    struct move move = choose(c, runtime);
    if (move.to != NULL) {
        propose_move(c, runtime, &move);
    }
}
