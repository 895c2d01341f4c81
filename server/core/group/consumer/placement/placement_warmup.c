/* Steps 3 and 16 of placement_steps.h: a move between running members stays out of the target
 * until the new owner is ready, or its prepare timeout has passed. */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement_steps.h"

/* [due_ms] has one deadline for each shard of [range]. */
static void resume_range(const struct placement_run *run,
                         int32_t member,
                         struct range range,
                         const int64_t *due_ms)
{
    int32_t topic = placement_topic_index(run->job, range.topic);
    if (!placement_subscribes(run, member, topic)) {
        return;
    }
    for (int32_t i = 0; i < range.count; i++) {
        struct placed_shard *shard = placement_shard(run, topic, range.first + i);
        if (shard != NULL && placement_may_own(run, member, shard)) {
            shard->current = member;
            shard->due_ms = due_ms[i];
        }
    }
}

void placement_resume_moves(const struct placement_run *run)
{
    for (int32_t i = 0; i < run->members_count; i++) {
        const struct plan_member *member = &run->members[i];
        if (member->is_away || plan_is_draining(member)) {
            continue; /* the moves to it are abandoned */
        }
        const struct plan_member *before = plan_find(run->job->previous_plan, member);
        if (before == NULL) {
            continue;
        }
        const int64_t *due_ms = before->incoming_due_ms;
        for (int32_t k = 0; k < before->incoming.count; k++) {
            resume_range(run, i, before->incoming.ranges[k], due_ms);
            due_ms += before->incoming.ranges[k].count;
        }
    }
}

/* The member that runs a moving shard until its planned owner is ready, or NO_MEMBER if it moves
 * now. That member keeps the shard in addition to its planned ones, and so needs [room]. */
static int32_t interim_owner(const struct placement_run *run,
                             const struct placed_shard *shard,
                             const int32_t *room)
{
    /* A running owner waits even for a standby, which may be in the middle of a refresh. Its work
     * would not start before that load has ended. */
    bool is_running = shard->target != NO_MEMBER && !run->members[shard->target].is_away;
    if (is_running && room[shard->target] > 0) {
        return shard->target;
    }

    if (run->job->plan->standbys == NULL || placement_has_ready_copy(run, shard->planned, shard)) {
        return NO_MEMBER;
    }
    /* A pin names its member, and a suspect may have been kept away from the standby. */
    bool may_use_standby = shard->standby != NO_MEMBER && !shard->is_pinned && !shard->is_suspect;
    return may_use_standby && room[shard->standby] > 0 ? shard->standby : NO_MEMBER;
}

/* When the shard moves to its planned owner at the latest. */
static int64_t move_due_ms(const struct placement_run *run, const struct placed_shard *shard)
{
    int32_t prepare_ms = run->members[shard->planned].prepare_ms;
    /* An unchanged move keeps its deadline, or frequent rebalances would postpone it forever. */
    bool is_unchanged = shard->due_ms != 0 && shard->current == shard->planned;
    if (is_unchanged && prepare_ms != 0) {
        return shard->due_ms;
    }
    return run->job->placement->now_ms + prepare_ms;
}

/* [deferred] counts the incoming shards of each member. */
static void defer_move(const struct placement_run *run,
                       struct placed_shard *shard,
                       int64_t due_ms,
                       int32_t *deferred)
{
    struct placement_plan *plan = run->job->plan;
    struct plan_member *to = &run->members[shard->planned];
    ensure(to->shards.count > 0); /* step 14 has run */
    if (to->incoming_due_ms == NULL) {
        size_t count_max = (size_t)range_set_partitions(&to->shards);
        to->incoming_due_ms = arena_alloc_raw(&plan->arena, count_max * sizeof(int64_t));
    }

    to->incoming_due_ms[deferred[shard->planned]] = due_ms;
    deferred[shard->planned]++;
    placement_set_push(run, &to->incoming, shard);
    plan->warmup_due_ms = min(plan->warmup_due_ms, due_ms);
}

void placement_defer_moves(const struct placement_run *run)
{
    int32_t *room = placement_rooms(run);
    int32_t *deferred = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard *shard = &run->shards[i];
        if (!placement_gets_new_owner(shard)) {
            continue;
        }

        int64_t due_ms = move_due_ms(run, shard);
        bool is_ready = placement_set_has(run, &run->members[shard->planned].ready, shard);
        if (due_ms <= run->job->placement->now_ms || is_ready) {
            continue;
        }

        int32_t interim = interim_owner(run, shard, room);
        if (interim != NO_MEMBER) {
            room[interim]--;
            defer_move(run, shard, due_ms, deferred);
            shard->planned = interim;
        }
    }
}
