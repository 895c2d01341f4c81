/* The warm-up step of placement_steps.h: a move between running members stays out of the target
 * until the new owner is ready, or its prepare_ms has passed. */
#include "rpc/base/minmax.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/placement/placement_steps.h"

static void resume_range(const struct placement_run *run,
                         int32_t member,
                         struct range range,
                         const int64_t *due_ms)
{
    int32_t topic = ids_find(run->job->topics, run->job->input.topic_count, range.topic);
    int32_t count = placement_subscribes(run, member, topic) ? range.count : 0;
    for (int32_t i = 0; i < count; i++) {
        struct placed_shard *shard = placement_shard(run, topic, range.first + i);
        if (shard != NULL) {
            shard->current = member;
            shard->due_ms = due_ms[i];
        }
    }
}

void placement_resume_moves(const struct placement_run *run)
{
    for (int32_t i = 0; i < run->members_count; i++) {
        const struct plan_member *before = plan_find(run->job->previous_plan, &run->members[i]);
        if (before == NULL || run->members[i].is_away || run->members[i].drain_ms != PLAN_NEVER) {
            continue;
        }
        const int64_t *due_ms = before->incoming_due_ms;
        for (int32_t k = 0; k < before->incoming.count; k++) {
            resume_range(run, i, before->incoming.ranges[k], due_ms);
            due_ms += before->incoming.ranges[k].count;
        }
    }
}

/* Also sets the deadline of a move that is new in this plan. */
static bool should_wait(const struct placement_run *run, struct placed_shard *shard)
{
    /* Waiting helps only if an old owner keeps the shard running meanwhile. */
    if (shard->planned == NO_MEMBER || shard->target == NO_MEMBER ||
        shard->planned == shard->target || run->members[shard->target].is_away) {
        return false;
    }
    const struct plan_member *to = &run->members[shard->planned];
    int64_t now_ms = run->job->placement->now_ms;
    /* An unchanged move keeps its deadline, or frequent rebalances would postpone it forever. */
    if (shard->due_ms == 0 || shard->current != shard->planned || to->prepare_ms == 0) {
        shard->due_ms = now_ms + to->prepare_ms;
    }
    return shard->due_ms > now_ms &&
           ranges_find(to->ready.ranges, to->ready.count, run->job->topics[shard->topic],
                       shard->partition) == NULL;
}

void placement_defer_moves(const struct placement_run *run)
{
    struct placement_plan *plan = run->job->plan;
    int32_t *room = placement_rooms(run);
    int32_t *deferred = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard *shard = &run->shards[i];
        if (!should_wait(run, shard) || room[shard->target]-- <= 0) {
            continue;
        }
        struct plan_member *to = &run->members[shard->planned];
        if (to->incoming_due_ms == NULL) {
            to->incoming_due_ms = arena_alloc_raw(
                &plan->arena, (size_t)range_set_partitions(&to->shards) * sizeof(int64_t));
        }
        to->incoming_due_ms[deferred[shard->planned]++] = shard->due_ms;
        range_set_push(&to->incoming, &plan->arena,
                       (struct range){run->job->topics[shard->topic], shard->partition, 1});
        plan->warmup_due_ms = min(plan->warmup_due_ms, shard->due_ms);
        shard->planned = shard->target;
    }
}
