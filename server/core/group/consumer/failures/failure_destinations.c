#include "server/core/group/consumer/failures/failure_destinations.h"

#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/failures/ejection.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/consumer/target/load_estimate.h"
#include "server/core/state/group/group_requirements.h"

/* A member that may get shards of the move's topic. */
struct candidate {
    const struct member *member;
    int32_t position; /* in the group */
    uint64_t lacking; /* group_requirements_lacking() */
    struct standby_copies copies;
    int64_t room;  /* how many more shards it may get */
    double weight; /* of its target, with the shards that it has got so far */
    double capacity;
    bool is_ejected;
    bool is_destination;
};

struct candidates {
    struct candidate *at;
    int32_t count;
};

/* ---- The candidates ---- */

static int64_t room_of(const struct coordinator *c,
                       const struct group_slot *slot,
                       const struct member *member)
{
    int64_t size = member->consumer->target == nullptr ? 0 : member->consumer->target->partitions;
    int64_t size_max = min(c->limits.member_partitions_max, LIMIT_HEARTBEAT_SHARDS);
    return min(size_max - size, (int64_t)placement_room(slot, member));
}

static bool is_other_subscriber(const struct failure_move *move, const struct member *member)
{
    bool is_present_worker = consumer_is_worker(member) && !member->consumer->is_away;
    if (member == move->from || !is_present_worker) {
        return false;
    }
    return consumer_subscribes_by_name(member, move->topic->name);
}

/* The list starts at another member in each epoch, so that ties do not exclude any. */
static struct candidates list_candidates(struct coordinator *c,
                                         const struct group_runtime *runtime,
                                         const struct failure_move *move)
{
    const struct group *group = runtime->slot->committed;
    struct arena *arena = &c->effects.arena;
    const bool *is_ejected = ejection_find_for_move(runtime, arena);
    struct candidates candidates = {
        .at = arena_alloc_raw(arena, (size_t)group->members_count * sizeof *candidates.at)};
    for (int64_t i = 0; i < group->members_count; i++) {
        int32_t position = (int32_t)((i + group->generation) % group->members_count);
        const struct member *member = group->members[position];
        int64_t room = room_of(c, runtime->slot, member);
        if (room <= 0 || !is_other_subscriber(move, member)) {
            continue;
        }
        candidates.at[candidates.count++] = (struct candidate){
            .member = member,
            .position = position,
            .lacking = group_requirements_lacking(group, member, move->topic),
            .copies = standbys_copies_of(runtime, member),
            .room = room,
            .capacity = job_capacity(member),
            .is_ejected = is_ejected[position],
        };
    }
    return candidates;
}

/* ---- The best one for a shard ---- */

/* Lower is better, field by field. */
struct rating {
    int32_t recency; /* 0: the shard has not failed there; higher for a more recent failure */
    bool is_ejected;
    bool is_cold;
    double level;
};

static struct rating rate(const struct moving_shard *shard, const struct candidate *candidate)
{
    const struct shard_failure *failure = shard->failure;
    int32_t at = 0;
    while (at < FAILURES_FORMER_OWNERS && failure->former_owners[at] != candidate->member->id) {
        at++;
    }
    bool has_copy = standby_copies_has_ready(candidate->copies, failure->report.topic,
                                             failure->report.partition);
    return (struct rating){
        .recency = FAILURES_FORMER_OWNERS - at,
        .is_ejected = candidate->is_ejected,
        .is_cold = !has_copy,
        .level = (candidate->weight + shard->weight) / candidate->capacity,
    };
}

static bool is_better(struct rating a, struct rating b)
{
    if (a.recency != b.recency) {
        return a.recency < b.recency;
    }
    if (a.is_ejected != b.is_ejected) {
        return b.is_ejected;
    }
    if (a.is_cold != b.is_cold) {
        return b.is_cold;
    }
    return a.level < b.level;
}

struct choice {
    struct candidate *best; /* NULL: nobody can take the shard */
    struct rating rating;
};

static struct choice choose(const struct failure_move *move,
                            const struct moving_shard *shard,
                            struct candidates candidates)
{
    struct choice choice = {};
    int32_t partition = shard->failure->report.partition;
    for (int32_t i = 0; i < candidates.count; i++) {
        struct candidate *candidate = &candidates.at[i];
        if (candidate->room == 0 ||
            !group_requirements_allow(move->topic, partition, candidate->lacking)) {
            continue;
        }
        struct rating rating = rate(shard, candidate);
        if (choice.best == nullptr || is_better(rating, choice.rating)) {
            choice = (struct choice){candidate, rating};
        }
    }
    return choice;
}

/* ---- The move ---- */

/* The shard counts for the candidate even if it must wait for the next move, which follows at once.
 */
static void give(struct failure_move *move, struct moving_shard *shard, struct candidate *candidate)
{
    candidate->room--;
    candidate->weight += shard->weight;
    if (!candidate->is_destination && move->destinations_count < FAILURE_DESTINATIONS_MAX) {
        candidate->is_destination = true;
        move->destinations[move->destinations_count++] = candidate->member;
    }
    if (candidate->is_destination) {
        shard->to = candidate->member;
    }
}

static int heaviest_first(const void *left, const void *right)
{
    const struct moving_shard *a = left;
    const struct moving_shard *b = right;
    int order = (a->weight < b->weight) - (a->weight > b->weight);
    return order != 0 ? order : a->failure->report.partition - b->failure->report.partition;
}

void failure_destinations_choose(struct coordinator *c,
                                 const struct group_runtime *runtime,
                                 struct failure_move *move)
{
    struct candidates candidates = list_candidates(c, runtime, move);
    if (candidates.count == 0) {
        return;
    }
    struct load_estimate estimate = load_estimate_new(c, runtime);
    for (int32_t i = 0; i < candidates.count; i++) {
        candidates.at[i].weight = estimate.members[candidates.at[i].position];
    }
    for (int32_t i = 0; i < move->shards_count; i++) {
        struct moving_shard *shard = &move->shards[i];
        shard->weight =
            load_estimate_shard(&estimate, move->topic, shard->failure->report.partition);
    }
    qsort(move->shards, (size_t)move->shards_count, sizeof *move->shards, heaviest_first);

    /* The shards with a copy come first. The others can go anywhere, and so even out the rest. */
    bool *is_cold = arena_alloc(&c->effects.arena, (size_t)move->shards_count * sizeof(bool));
    for (int32_t i = 0; i < move->shards_count; i++) {
        struct choice choice = choose(move, &move->shards[i], candidates);
        is_cold[i] = choice.rating.is_cold;
        if (choice.best != nullptr && !is_cold[i]) {
            give(move, &move->shards[i], choice.best);
        }
    }
    for (int32_t i = 0; i < move->shards_count; i++) {
        if (!is_cold[i]) {
            continue;
        }
        struct choice choice = choose(move, &move->shards[i], candidates);
        if (choice.best != nullptr) {
            give(move, &move->shards[i], choice.best);
        }
    }
}
