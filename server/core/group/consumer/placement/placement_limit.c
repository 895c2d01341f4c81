/* Step 3 of placement_steps.h. Pinned shards do not count towards the limit. */
#include "server/core/group/consumer/placement/placement_steps.h"

struct allocation {
    const struct placement_run *run;
    int32_t *room;   /* per member */
    int32_t *cursor; /* per topic: no earlier subscriber has room */
};

static struct allocation allocation_new(const struct placement_run *run)
{
    return (struct allocation){run, placement_ints(run, run->members_count, 0),
                               placement_ints(run, run->job->input.topic_count, 0)};
}

/* Plans the shard for the member, if that has room. One that is away gets no new shard. */
static bool give(const struct allocation *allocation, struct placed_shard *shard, int32_t member)
{
    if (member == NO_MEMBER || allocation->room[member] == 0 ||
        (allocation->run->members[member].is_away && shard->target != member)) {
        return false;
    }
    allocation->room[member]--;
    shard->planned = member;
    return true;
}

static bool give_to_any(const struct allocation *allocation, struct placed_shard *shard)
{
    for (int32_t *at = &allocation->cursor[shard->topic]; *at < allocation->run->members_count;
         ++*at) {
        if (allocation->room[*at] > 0 && !allocation->run->members[*at].is_away &&
            placement_subscribes(allocation->run, *at, shard->topic)) {
            return give(allocation, shard, *at);
        }
    }
    return false;
}

static bool is_unowned(const struct placed_shard *shard)
{
    return shard->planned == NO_MEMBER && !shard->is_withheld;
}

/* The order in which shards get room, so that a running shard stops only for a resumed one. A seek
 * often ends a hung owner, so its shards restart before those that were waiting anyway. */
enum priority { RESUMES, STAYS, MOVES, RESTARTS, STARTS, PRIORITIES };

static enum priority priority_of(const struct placement_run *run,
                                 const struct placed_shard *shard,
                                 int32_t assigned)
{
    if (placement_is_resumed(run, shard)) {
        return RESUMES;
    }
    if (shard->current != NO_MEMBER) {
        return shard->current == assigned ? STAYS : MOVES;
    }
    struct range_set sought = run->job->placement->sought;
    uint64_t topic = run->job->topics[shard->topic];
    return ranges_find(sought.ranges, sought.count, topic, shard->partition) != NULL ? RESTARTS
                                                                                     : STARTS;
}

int32_t placement_limit(const struct placement_run *run)
{
    struct allocation allocation = allocation_new(run);
    int32_t *assigned = placement_ints(run, run->shards_count, NO_MEMBER);
    int32_t unowned = 0;
    for (int32_t i = 0; i < run->members_count; i++) {
        allocation.room[i] =
            run->members[i].role == PLAN_ACTIVE ? run->job->placement->max_shards : 0;
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (!run->shards[i].is_pinned) {
            assigned[i] = run->shards[i].planned;
            run->shards[i].planned = NO_MEMBER;
        }
    }
    for (enum priority priority = RESUMES; priority < PRIORITIES; priority++) {
        for (int32_t i = 0; i < run->shards_count; i++) {
            struct placed_shard *shard = &run->shards[i];
            if (priority_of(run, shard, assigned[i]) == priority && assigned[i] != NO_MEMBER &&
                !give(&allocation, shard, assigned[i])) {
                give(&allocation, shard, shard->current);
            }
        }
        unowned = 0;
        for (int32_t i = 0; i < run->shards_count && priority > STAYS; i++) {
            struct placed_shard *shard = &run->shards[i];
            if (priority_of(run, shard, assigned[i]) <= priority && assigned[i] != NO_MEMBER &&
                is_unowned(shard)) {
                if (!give_to_any(&allocation, shard)) {
                    unowned++;
                }
            }
        }
    }
    return unowned;
}

int32_t *placement_rooms(const struct placement_run *run)
{
    int32_t max = run->job->placement->max_shards;
    int32_t cut = run->job->member_partitions_max;
    int32_t *room = placement_ints(run, run->members_count, cut > 0 && cut < max ? cut : max);
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (run->shards[i].planned != NO_MEMBER && !run->shards[i].is_pinned) {
            room[run->shards[i].planned]--;
        }
    }
    return room;
}

/* False for a member that is drained, or will be once it has released its shards. */
static bool is_still_draining(const struct placement_run *run, int32_t at)
{
    return run->members[at].drain_ms != PLAN_NEVER &&
           (run->job->input.members[at].current_count > 0 || run->members[at].was_retained);
}

void placement_keep_unowned(const struct placement_run *run)
{
    struct allocation allocation = allocation_new(run);
    const struct assignor_member *members = run->job->input.members;
    for (int32_t i = 0; i < run->members_count; i++) {
        bool is_draining = run->members[i].role == PLAN_EXCLUDED && is_still_draining(run, i);
        allocation.room[i] = is_draining ? run->job->placement->max_shards : 0;
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (is_unowned(&run->shards[i])) {
            give(&allocation, &run->shards[i], run->shards[i].former); /* before substitutes */
        }
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (is_unowned(&run->shards[i])) {
            give(&allocation, &run->shards[i], run->shards[i].target);
        }
    }
    for (int32_t i = 0; i < run->members_count; i++) {
        allocation.room[i] = members[i].capacity > 0 ? allocation.room[i] : 0;
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (is_unowned(&run->shards[i])) {
            give_to_any(&allocation, &run->shards[i]);
        }
    }
}

void placement_retain(const struct placement_run *run)
{
    struct allocation staying = allocation_new(run);
    struct allocation draining = allocation_new(run);
    const int32_t *room = placement_rooms(run);
    for (int32_t i = 0; i < run->members_count; i++) {
        if (room[i] > 0 && run->job->input.members[i].capacity > 0) {
            staying.room[i] = run->members[i].drain_ms == PLAN_NEVER ? room[i] : 0;
            draining.room[i] = is_still_draining(run, i) ? room[i] : 0;
        }
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard copy = run->shards[i];
        if (copy.is_suspended && !give_to_any(&staying, &copy) && give_to_any(&draining, &copy)) {
            run->members[copy.planned].is_retained = true;
        }
    }
}
