/* The step of placement_steps.h that gives ejected members (failure_move.h) no further shards,
 * unless no other member can take them. */
#include "server/core/group/consumer/placement/placement_steps.h"

/* The members that can take shards of one topic, in round-robin order. */
struct takers {
    int32_t topic;
    int32_t *members;
    int32_t count, next;
    int32_t *room; /* per member of the group */
};

static bool can_take(const struct placement_run *run, const struct takers *takers, int32_t member)
{
    return member != NO_MEMBER && run->members[member].role == PLAN_ACTIVE &&
           !run->members[member].is_away && takers->room[member] > 0;
}

static int32_t next_taker(const struct placement_run *run, struct takers *takers, int32_t topic)
{
    if (takers->topic != topic) {
        takers->topic = topic;
        takers->count = 0;
        for (int32_t i = 0; i < run->members_count; i++) {
            if (!run->members[i].is_ejected && placement_subscribes(run, i, topic)) {
                takers->members[takers->count++] = i;
            }
        }
    }
    while (takers->count > 0) {
        int32_t *at = &takers->members[takers->next++ % takers->count];
        if (can_take(run, takers, *at)) {
            return *at;
        }
        *at = takers->members[--takers->count];
    }
    return NO_MEMBER;
}

void placement_avoid_ejected(const struct placement_run *run)
{
    int32_t ejected = 0;
    for (int32_t i = 0; i < run->members_count; i++) {
        if (run->members[i].is_ejected) {
            ejected++;
        }
    }
    if (ejected == 0 || 2 * ejected > run->members_count) {
        return; /* a common cause is likely, and the rest would be overloaded */
    }
    struct takers takers = {.topic = -1,
                            .members = placement_ints(run, run->members_count, 0),
                            .room = placement_rooms(run)};
    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard *shard = &run->shards[i];
        if (shard->planned == NO_MEMBER || !run->members[shard->planned].is_ejected ||
            shard->planned == shard->current || shard->is_pinned) {
            continue;
        }
        int32_t to = can_take(run, &takers, shard->current)
                         ? shard->current
                         : next_taker(run, &takers, shard->topic);
        if (to != NO_MEMBER) {
            takers.room[to]--;
            shard->planned = to;
        }
    }
}
