#include "server/core/group/consumer/failures/failure_move.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/failures/failure_destinations.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/topic/shard_names.h"

/* A move compares at most so many pairs of a shard and a member. Other shards wait for the next. */
constexpr int32_t PAIRS_MAX = 50'000;

/* ---- The shards ---- */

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

/* Of the shards that should move; NULL if there is none. */
static struct shard_failure *longest_waiting(const struct coordinator *c,
                                             const struct group_runtime *runtime)
{
    const struct sorted_array *shards = &runtime->consumer->failures.shards;
    struct shard_failure *first = NULL;
    uint64_t at = 0;
    for (struct shard_failure *shard; (shard = sorted_array_next(shards, &at)) != NULL;) {
        bool has_waited_longer = first == NULL || shard->waiting_ms < first->waiting_ms;
        if (has_waited_longer && source_of(c, runtime->slot, shard) != NULL) {
            first = shard;
        }
    }
    return first;
}

static void add_shard(const struct coordinator *c,
                      struct failure_move *move,
                      struct shard_failure *shard)
{
    shard->waiting_ms = c->now_ms; /* if it cannot move, others are tried next */
    move->shards[move->shards_count++] = (struct moving_shard){.failure = shard};
}

/* The shard that has waited longest, and the others of its topic that should leave its owner. The
 * result has no destination if none of them can move. */
static struct failure_move choose(struct coordinator *c, const struct group_runtime *runtime)
{
    struct shard_failure *first = longest_waiting(c, runtime);
    if (first == NULL) {
        return (struct failure_move){};
    }
    const struct sorted_array *shards = &runtime->consumer->failures.shards;
    struct failure_move move = {
        .topic = state_topic_by_id(c->state, first->report.topic),
        .from = source_of(c, runtime->slot, first),
        .shards = arena_alloc_raw(&c->effects.arena, shards->count * sizeof *move.shards),
    };
    add_shard(c, &move, first);
    if (move.topic == NULL) {
        return move;
    }

    int32_t count_max = PAIRS_MAX / runtime->slot->committed->members_count;
    uint64_t at = 0;
    for (struct shard_failure *shard; (shard = sorted_array_next(shards, &at)) != NULL;) {
        bool fits = move.shards_count < count_max && shard->report.topic == move.topic->id;
        if (fits && shard != first && source_of(c, runtime->slot, shard) == move.from) {
            add_shard(c, &move, shard);
        }
    }
    failure_destinations_choose(c, runtime, &move);
    return move;
}

/* Returns the shards that go to this member. Remembers on which one they have failed, and delays
 * their next move. */
static struct range_set take_shards(struct coordinator *c,
                                    struct group_runtime *runtime,
                                    const struct failure_move *move,
                                    const struct member *to)
{
    struct arena *arena = &c->effects.arena;
    struct range *ranges = arena_alloc_raw(arena, (size_t)move->shards_count * sizeof *ranges);
    int32_t count = 0;
    for (int32_t i = 0; i < move->shards_count; i++) {
        if (move->shards[i].to != to) {
            continue;
        }
        struct shard_failure *shard = move->shards[i].failure;
        failures_add_move(runtime->slot->committed, shard, move->from, c->now_ms);
        strikes_add_move(c, runtime, move->topic, shard->report.partition);
        ranges[count++] = (struct range){move->topic->id, shard->report.partition, 1};
    }
    return range_set_of_unsorted(arena, ranges, count);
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
    consumer_runtime_count_epoch(c, runtime, CAUSE_FAILURE);
    standbys_request(c, runtime); /* the new owner may have been the standby */
    if (outcome->error == KAFKA_NONE) {
        runtime->consumer->failures.is_check_due = true; /* other shards need not await a sweep */
    }
    wait_wake_all(c, runtime);
    runtime_mark_dirty(c, runtime);
}

/* Names the first of the [count] shards that go to this member. */
static void log_move(struct coordinator *c,
                     const struct group *group,
                     const struct failure_move *move,
                     const struct member *to,
                     int64_t count)
{
    const struct moving_shard *first = move->shards;
    while (first->to != to) {
        first++;
    }
    struct effects *effects = &c->effects;
    const struct failure_report *report = &first->failure->report;
    struct shard_digits digits;
    effects_log(effects, EFFECT_WARN,
                "failing_shards_moved group=%s count=%lld from=%s to=%s topic=%s shard=%s error=%s",
                effect_text(effects, group->name), (long long)count,
                effect_text(effects, move->from->member_id), effect_text(effects, to->member_id),
                effect_text(effects, move->topic->name),
                effect_text(effects, shard_names_of(move->topic, report->partition, &digits)),
                effect_text(effects, report->error));
}

/* If the proposal fails, the move is retried after the backoff. */
static void propose_move(struct coordinator *c,
                         struct group_runtime *runtime,
                         const struct failure_move *move)
{
    const struct group *group = runtime->slot->committed;
    struct range_set gained[FAILURE_DESTINATIONS_MAX];
    struct range_set moved = {};
    int64_t more = 0;
    for (int32_t i = 0; i < move->destinations_count; i++) {
        gained[i] = take_shards(c, runtime, move, move->destinations[i]);
        moved = range_set_or(&c->effects.arena, &moved, &gained[i]);
        more += state_size_of_ranges(2 * gained[i].count, 0); /* each may split another range */
    }
    struct request_error failure =
        state_quota_reserve(c, NULL, STATE_QUOTA_ASSIGNMENTS, group->name, more);
    if (failure.error != KAFKA_NONE) {
        return;
    }

    struct record_member_target targets[1 + FAILURE_DESTINATIONS_MAX];
    targets[0] = edit_target(c, group, move->from, &moved, REMOVE_SHARDS);
    for (int32_t i = 0; i < move->destinations_count; i++) {
        targets[1 + i] = edit_target(c, group, move->destinations[i], &gained[i], ADD_SHARDS);
        log_move(c, group, move, move->destinations[i], range_set_partitions(&gained[i]));
    }
    struct record_consumer_rebalance bump = {.group = group->id,
                                             .epoch = batch_next_epoch(runtime),
                                             .cause = CAUSE_FAILURE,
                                             .member = move->from->id};
    struct record_consumer_target target = {
        .group = group->id,
        .epoch = bump.epoch,
        .assignor = group->consumer->assignor,
        .topics_version = group->consumer->topics_version,
        .pending_cause = group->consumer->pending_cause,
        .targets = targets,
        .targets_count = 1 + move->destinations_count,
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
    struct failure_move move = choose(c, runtime);
    if (move.destinations_count > 0) {
        propose_move(c, runtime, &move);
    }
}
