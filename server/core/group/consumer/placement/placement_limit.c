/* Steps 9, 10 and 13 of placement_steps.h, which fit shards into the room that max_shards leaves on
 * each member. Pinned shards do not count towards the limit. */
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement_levels.h"

struct allocation {
    const struct placement_run *run;
    int32_t *room;   /* per member: how many more shards it may get */
    int32_t *cursor; /* per kind: no earlier member that may own it has room */
};

/* No member has room at first. */
static struct allocation allocation_new(const struct placement_run *run)
{
    return (struct allocation){run, placement_ints(run, run->members_count, 0),
                               placement_ints(run, run->kinds_count, 0)};
}

/* Plans the shard for the member, if that has room. One that is away gets no new shard. */
static bool give(const struct allocation *allocation, struct placed_shard *shard, int32_t member)
{
    if (member == NO_MEMBER || allocation->room[member] == 0) {
        return false;
    }
    if (allocation->run->members[member].is_away && shard->target != member) {
        return false;
    }
    if (placement_has_requirements(shard) && !placement_may_own(allocation->run, member, shard)) {
        return false; /* it is the owner from before a change of the requirements */
    }
    allocation->room[member]--;
    shard->planned = member;
    return true;
}

/* The first present member that may own the shard and has room, or NO_MEMBER. Room never grows, so
 * the search continues where the last one for this kind has ended. */
static int32_t first_with_room(const struct allocation *allocation,
                               const struct placed_shard *shard)
{
    const struct placement_run *run = allocation->run;
    int32_t *cursor = &allocation->cursor[shard->kind];
    while (*cursor < run->members_count) {
        int32_t member = *cursor;
        bool is_available = allocation->room[member] > 0 && !run->members[member].is_away;
        if (is_available && placement_may_own(run, member, shard)) {
            return member;
        }
        (*cursor)++;
    }
    return NO_MEMBER;
}

/* Fills one member after the other, so that few of those that drain are needed. */
static bool give_to_any(const struct allocation *allocation, struct placed_shard *shard)
{
    return give(allocation, shard, first_with_room(allocation, shard));
}

static bool is_unowned(const struct placed_shard *shard)
{
    return shard->planned == NO_MEMBER && !shard->is_withheld;
}

/* The order in which shards get room, so that a running shard stops only for a resumed one. A seek
 * often ends a hung owner, so its shards restart before those that were waiting anyway. */
enum priority {
    RESUMES,    /* its pause has ended */
    STAYS,      /* step 8 has left it with its current owner */
    MOVES,      /* step 8 has chosen another owner */
    FAILS_OVER, /* it has lost its owner, and has a standby */
    RESTARTS,   /* it has no owner, and was part of the latest seek */
    REQUIRES,   /* it has no owner, and only some members may own it */
    STARTS,     /* it has no owner */
};

static enum priority priority_of(const struct placement_run *run,
                                 const struct placed_shard *shard,
                                 int32_t assigned)
{
    if (placement_is_resumed(run, shard)) {
        return RESUMES;
    }
    if (shard->standby != NO_MEMBER) {
        return shard->target == NO_MEMBER ? FAILS_OVER : MOVES;
    }
    if (shard->current != NO_MEMBER) {
        return shard->current == assigned ? STAYS : MOVES;
    }
    if (placement_has_requirements(shard) && shard->target != NO_MEMBER) {
        return MOVES; /* its owner lacks a label now */
    }
    if (placement_set_has(run, &run->job->placement->sought, shard)) {
        return RESTARTS;
    }
    return placement_has_requirements(shard) ? REQUIRES : STARTS;
}

/* A shard that step 8 has assigned, and that needs room. */
struct claim {
    struct placed_shard *shard;
    int32_t member;
    enum priority priority;
    int32_t index, count; /* among the member's claims in the shard's topic */
};

struct claims {
    struct claim *at;
    int32_t count;
};

/* Takes back what step 8 has assigned. The claims are in the order of the shards. */
static struct claims take_claims(const struct placement_run *run)
{
    struct claims claims = {0};
    claims.at = arena_alloc_raw(run->scratch, (size_t)run->shards_count * sizeof *claims.at);
    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard *shard = &run->shards[i];
        if (!shard->is_pinned && shard->planned != NO_MEMBER) {
            claims.at[claims.count++] = (struct claim){
                .shard = shard,
                .member = shard->planned,
                .priority = priority_of(run, shard, shard->planned),
            };
            shard->planned = NO_MEMBER;
        }
    }
    return claims;
}

/* Numbers each member's claims in one topic, by priority. [counts] is zero before and after. */
static void number_claims(struct claims topic, int32_t *counts)
{
    for (enum priority priority = RESUMES; priority <= STARTS; priority++) {
        for (int32_t i = 0; i < topic.count; i++) {
            if (topic.at[i].priority == priority) {
                topic.at[i].index = counts[topic.at[i].member]++;
            }
        }
    }
    for (int32_t i = 0; i < topic.count; i++) {
        topic.at[i].count = counts[topic.at[i].member];
    }
    for (int32_t i = 0; i < topic.count; i++) {
        counts[topic.at[i].member] = 0;
    }
}

/* Compares the fractions (index + 1/2) / count, and then the shards. */
static int compare_claims(const void *left, const void *right)
{
    const struct claim *a = left;
    const struct claim *b = right;
    int64_t a_scaled = (2 * (int64_t)a->index + 1) * b->count;
    int64_t b_scaled = (2 * (int64_t)b->index + 1) * a->count;
    if (a_scaled != b_scaled) {
        return a_scaled < b_scaled ? -1 : 1;
    }
    return (a->shard > b->shard) - (a->shard < b->shard);
}

/* Orders the claims so that a member that runs out of room has the same part of each topic. It
 * would otherwise fill up with the first one, and leave the others to members that join later. */
static void interleave_topics(const struct placement_run *run, struct claims claims)
{
    int32_t *counts = placement_ints(run, run->members_count, 0);
    int32_t begin = 0;
    for (int32_t end = 1; end <= claims.count; end++) {
        if (end == claims.count || claims.at[end].shard->topic != claims.at[begin].shard->topic) {
            number_claims((struct claims){&claims.at[begin], end - begin}, counts);
            begin = end;
        }
    }
    qsort(claims.at, (size_t)claims.count, sizeof *claims.at, compare_claims);
}

/* Gives each shard of this priority to its assigned member, or else to its current owner. */
static void give_to_preferred(const struct allocation *allocation,
                              struct claims claims,
                              enum priority priority)
{
    for (int32_t i = 0; i < claims.count; i++) {
        struct claim claim = claims.at[i];
        if (claim.priority != priority) {
            continue;
        }
        if (!give(allocation, claim.shard, claim.member)) {
            give(allocation, claim.shard, claim.shard->current);
        }
    }
}

/* A search for chains of moves that end at a member with room. */
struct displacement {
    const struct allocation *allocation;
    struct claims claims;
    struct placement_levels *levels;
    int32_t *next;     /* per kind: the first claim that is worth displacing */
    bool *is_in_chain; /* per kind */
};

static bool give_to_least_loaded(const struct displacement *search, struct placed_shard *shard)
{
    const struct allocation *allocation = search->allocation;
    /* Most shards that a chain meets can go nowhere, which this finds out in O(1). */
    if (first_with_room(allocation, shard) == NO_MEMBER) {
        return false;
    }
    int32_t member = placement_levels_lowest(search->levels, shard->kind);
    bool is_given = give(allocation, shard, member);
    ensure(is_given);
    placement_levels_add(search->levels, member, placement_weight_of(allocation->run, shard));
    return true;
}

/* Plans the shard for a member with room. If it has requirements, it may also take the place of a
 * shard that can go elsewhere. The depth is at most LIMIT_REQUIREMENT_SETS. */
// NOLINTNEXTLINE(misc-no-recursion)
static bool give_or_displace(const struct displacement *search, struct placed_shard *shard)
{
    const struct placement_run *run = search->allocation->run;
    if (give_to_least_loaded(search, shard)) {
        return true;
    }
    if (!placement_has_requirements(shard) || search->is_in_chain[shard->kind]) {
        return false;
    }

    int32_t *next = &search->next[shard->kind];
    search->is_in_chain[shard->kind] = true;
    for (; *next < search->claims.count; (*next)++) {
        struct placed_shard *other = search->claims.at[*next].shard;
        int32_t member = other->planned;
        if (member == NO_MEMBER || run->members[member].is_away) {
            continue;
        }
        if (placement_may_own(run, member, shard) && give_or_displace(search, other)) {
            shard->planned = member;
            int64_t gain = placement_weight_of(run, shard) - placement_weight_of(run, other);
            placement_levels_add(search->levels, member, gain);
            break;
        }
    }
    search->is_in_chain[shard->kind] = false;
    return *next < search->claims.count;
}

/* Gives the shards of this or an earlier priority that did not fit to other members. Returns how
 * many of them remain unowned. */
static int32_t give_overflow(const struct allocation *allocation,
                             struct claims claims,
                             enum priority priority)
{
    const struct placement_run *run = allocation->run;
    struct displacement search = {
        .allocation = allocation,
        .claims = claims,
        .next = placement_ints(run, run->kinds_count, 0),
        .is_in_chain = arena_alloc(run->scratch, (size_t)run->kinds_count * sizeof(bool)),
    };
    int32_t unowned = 0;
    for (int32_t i = 0; i < claims.count; i++) {
        struct claim claim = claims.at[i];
        if (!is_unowned(claim.shard) || claim.priority > priority) {
            continue;
        }
        if (search.levels == nullptr) { /* most jobs have no overflow */
            search.levels = placement_levels_new(run, allocation->room);
        }
        if (!give_or_displace(&search, claim.shard)) {
            unowned++;
        }
    }
    return unowned;
}

int32_t placement_limit(const struct placement_run *run)
{
    struct allocation allocation = allocation_new(run);
    for (int32_t i = 0; i < run->members_count; i++) {
        if (run->members[i].role == PLAN_ACTIVE) {
            allocation.room[i] = run->job->placement->max_shards;
        }
    }

    struct claims claims = take_claims(run);
    bool has_limit = run->job->placement->max_shards < INT32_MAX;
    if (has_limit && run->job->input.topic_count > 1 && claims.count > 0) {
        interleave_topics(run, claims);
    }

    int32_t unowned = 0;
    for (enum priority priority = RESUMES; priority <= STARTS; priority++) {
        give_to_preferred(&allocation, claims, priority);
        /* Any earlier, the overflow could take the room that a running shard is assigned. */
        if (priority >= MOVES) {
            unowned = give_overflow(&allocation, claims, priority);
        }
    }
    return unowned;
}

int32_t *placement_rooms(const struct placement_run *run)
{
    /* Pinned shards are exempt from max_shards, but not from member_partitions_max. */
    int32_t partitions_max = run->job->member_partitions_max;
    int32_t *room = placement_ints(run, run->members_count, run->job->placement->max_shards);
    int32_t *planned = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        if (shard->planned == NO_MEMBER) {
            continue;
        }
        planned[shard->planned]++;
        if (!shard->is_pinned) {
            room[shard->planned]--;
        }
    }

    if (partitions_max > 0) {
        for (int32_t i = 0; i < run->members_count; i++) {
            room[i] = min(room[i], partitions_max - planned[i]);
        }
    }
    return room;
}

/* False for a member that is drained, or will be once it has released its shards. */
static bool is_still_draining(const struct placement_run *run, int32_t at)
{
    bool is_needed = run->job->input.members[at].current_count > 0 || run->members[at].was_retained;
    return plan_is_draining(&run->members[at]) && is_needed;
}

void placement_keep_unowned(const struct placement_run *run)
{
    struct allocation allocation = allocation_new(run);
    const struct assignor_member *members = run->job->input.members;
    for (int32_t i = 0; i < run->members_count; i++) {
        bool is_draining = run->members[i].role == PLAN_EXCLUDED && is_still_draining(run, i);
        allocation.room[i] = is_draining ? run->job->placement->max_shards : 0;
    }

    /* Members first keep their own shards. Those from before a pause precede their substitutes. */
    for (int32_t i = 0; i < run->shards_count; i++) {
        if (is_unowned(&run->shards[i])) {
            give(&allocation, &run->shards[i], run->shards[i].former);
        }
    }

    for (int32_t i = 0; i < run->shards_count; i++) {
        if (is_unowned(&run->shards[i])) {
            give(&allocation, &run->shards[i], run->shards[i].target);
        }
    }

    /* The rest goes to any draining member, except that one without capacity gets nothing new. */
    for (int32_t i = 0; i < run->members_count; i++) {
        if (members[i].capacity <= 0) {
            allocation.room[i] = 0;
        }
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
        if (room[i] <= 0 || run->job->input.members[i].capacity <= 0) {
            continue;
        }
        if (!plan_is_draining(&run->members[i])) {
            staying.room[i] = room[i];
        } else if (is_still_draining(run, i)) {
            draining.room[i] = room[i];
        }
    }

    for (int32_t i = 0; i < run->shards_count; i++) {
        if (!run->shards[i].is_suspended) {
            continue;
        }
        /* The resume is only simulated, so the shard itself must not get an owner. */
        struct placed_shard copy = run->shards[i];
        if (give_to_any(&staying, &copy)) {
            continue;
        }
        if (give_to_any(&draining, &copy)) {
            run->members[copy.planned].is_retained = true;
        }
    }
}
