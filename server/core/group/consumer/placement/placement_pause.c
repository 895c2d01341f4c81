/* The steps of placement_steps.h that return shards to their former owners after a pause. A paused
 * shard keeps no room, so its member may get a *substitute*, which it gives up at the resume. */
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/placement/placement_steps.h"

static void read_range(const struct placement_run *run, int32_t member, struct range range)
{
    int32_t topic = ids_find(run->job->topics, run->job->input.topic_count, range.topic);
    int32_t count = placement_subscribes(run, member, topic) ? range.count : 0;
    for (int32_t i = 0; i < count; i++) {
        struct placed_shard *shard = placement_shard(run, topic, range.first + i);
        if (shard != NULL && (shard->target == NO_MEMBER || shard->target == member)) {
            shard->former = shard->current = member;
        }
    }
}

void placement_read_former(const struct placement_run *run)
{
    for (int32_t i = 0; i < run->members_count; i++) {
        for (int32_t k = 0; k < run->members[i].old_former.count; k++) {
            read_range(run, i, run->members[i].old_former.ranges[k]);
        }
    }
}

bool placement_is_resumed(const struct placement_run *run, const struct placed_shard *shard)
{
    return shard->former != NO_MEMBER && shard->target == NO_MEMBER && !shard->is_withheld &&
           !shard->is_pinned && run->members[shard->current].role == PLAN_ACTIVE &&
           !run->members[shard->current].is_away;
}

void placement_release_substitutes(const struct placement_run *run)
{
    int32_t *resumed = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (placement_is_resumed(run, &run->shards[i])) {
            resumed[run->shards[i].current]++;
        }
    }
    for (int32_t i = run->shards_count - 1; i >= 0; i--) {
        struct placed_shard *shard = &run->shards[i];
        if (shard->current != NO_MEMBER && shard->former == NO_MEMBER && !shard->is_withheld &&
            !shard->is_pinned && resumed[shard->current]-- > 0) {
            shard->current = NO_MEMBER;
        }
    }
}

/* Whether the shard awaits its resume, or after that the return of its member. */
static bool is_waiting(const struct placement_run *run, const struct placed_shard *shard)
{
    return shard->current != NO_MEMBER && shard->planned == NO_MEMBER &&
           (shard->is_withheld
                ? shard->is_suspended
                : shard->former != NO_MEMBER && run->members[shard->current].is_away);
}

void placement_write_former(const struct placement_run *run)
{
    int32_t *waiting = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (is_waiting(run, &run->shards[i])) {
            waiting[run->shards[i].current]++;
        }
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        if (shard->current == NO_MEMBER || waiting[shard->current] == 0) {
            continue;
        }
        struct plan_member *member = &run->members[shard->current];
        bool is_substitute = shard->former == NO_MEMBER && member->old_former.count > 0;
        if (is_waiting(run, shard) || (shard->planned == shard->current && !is_substitute)) {
            range_set_push(&member->former, &run->job->plan->arena,
                           (struct range){run->job->topics[shard->topic], shard->partition, 1});
        }
    }
}
