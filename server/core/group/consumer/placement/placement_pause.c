/* Steps 2, 6 and 15 of placement_steps.h return shards to their former owners after a pause. A
 * paused shard keeps no room, so its member may get a *substitute*, which it gives up at the
 * resume.
 *
 * For example, a member has the shards 0 and 1. Shard 0 is paused, and the member gets shard 7. Its
 * target is now {1, 7}, and its former shards are {0, 1}. So 0 is the one to return, because it is
 * only in the latter, and 7 is the substitute, because it is only in the target.
 *
 * The pause of a seek usually lasts for one handover, so a substitute would only be started and
 * stopped again. A sought shard therefore keeps its room: the assignor and the limits count it for
 * its member, and it is dropped from their result. */
#include "rpc/base/ensure.h"
#include "server/core/group/consumer/placement/placement_steps.h"

static void read_range(const struct placement_run *run, int32_t member, struct range range)
{
    int32_t topic = placement_topic_index(run->job, range.topic);
    if (!placement_subscribes(run, member, topic)) {
        return;
    }

    for (int32_t i = 0; i < range.count; i++) {
        struct placed_shard *shard = placement_shard(run, topic, range.first + i);
        if (shard == NULL || !placement_may_own(run, member, shard)) {
            continue;
        }
        /* A shard that has gone to another member meanwhile does not return. */
        if (shard->target == NO_MEMBER || shard->target == member) {
            shard->former = member;
            shard->current = member;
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

void placement_include_sought(const struct placement_run *run)
{
    const struct range_set *pauses = &run->job->placement->seek_pauses;
    for (int32_t i = 0; i < run->shards_count && pauses->count > 0; i++) {
        struct placed_shard *shard = &run->shards[i];
        bool may_return = shard->is_suspended && shard->current != NO_MEMBER;
        if (may_return && placement_set_has(run, pauses, shard)) {
            shard->keeps_room = true;
            shard->is_withheld = false;
        }
    }
}

/* The seek waits until its shards are in no target: R31 (seeks). */
void placement_withhold_sought(const struct placement_run *run)
{
    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard *shard = &run->shards[i];
        if (shard->keeps_room) {
            shard->is_withheld = true;
            shard->is_pinned = false;
            shard->planned = NO_MEMBER;
        }
    }
}

bool placement_is_resumed(const struct placement_run *run, const struct placed_shard *shard)
{
    bool was_paused = shard->former != NO_MEMBER && shard->target == NO_MEMBER;
    if (!was_paused || shard->keeps_room || !placement_is_assignable(shard)) {
        return false;
    }
    ensure(shard->current != NO_MEMBER); /* its former owner, or the successor of that */
    return plan_is_active_and_present(&run->members[shard->current]);
}

void placement_release_substitutes(const struct placement_run *run)
{
    int32_t *resumed = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (placement_is_resumed(run, &run->shards[i])) {
            resumed[run->shards[i].current]++;
        }
    }

    /* Otherwise the member would have too many shards, and the assignor could move any of them. */
    for (int32_t i = run->shards_count - 1; i >= 0; i--) {
        struct placed_shard *shard = &run->shards[i];
        if (shard->current == NO_MEMBER || !placement_is_assignable(shard)) {
            continue;
        }
        if (shard->former == NO_MEMBER && resumed[shard->current] > 0) {
            resumed[shard->current]--;
            shard->current = NO_MEMBER;
        }
    }
}

/* Whether the shard awaits its resume, or after that the return of its member. */
static bool is_waiting(const struct placement_run *run, const struct placed_shard *shard)
{
    if (shard->current == NO_MEMBER || shard->planned != NO_MEMBER) {
        return false;
    }
    if (shard->is_withheld) {
        return shard->is_suspended;
    }
    return shard->former != NO_MEMBER && run->members[shard->current].is_away;
}

/* Whether the shard is new to its planned owner since the pause began. At that moment the member
 * has no former shards yet, and all that it keeps count as old. */
static bool is_gained(const struct placement_run *run, const struct placed_shard *shard)
{
    if (shard->planned != shard->current) {
        return true;
    }
    return shard->former == NO_MEMBER && run->members[shard->planned].old_former.count > 0;
}

void placement_write_former(const struct placement_run *run)
{
    int32_t *waiting = placement_ints(run, run->members_count, 0);
    int32_t *vacated = placement_ints(run, run->members_count, 0); /* those that keep no room */
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        if (!is_waiting(run, shard)) {
            continue;
        }
        waiting[shard->current]++;
        if (!shard->keeps_room) {
            vacated[shard->current]++;
        }
    }

    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        if (is_waiting(run, shard)) {
            placement_set_push(run, &run->members[shard->current].former, shard);
        } else if (shard->planned != NO_MEMBER && waiting[shard->planned] > 0) {
            bool is_substitute = vacated[shard->planned] > 0 && is_gained(run, shard);
            if (!is_substitute) {
                placement_set_push(run, &run->members[shard->planned].former, shard);
            }
        }
    }
}
