/* Runs the steps of placement_steps.h, and converts between ranges and owners per shard. */
#include <stdlib.h>

#include "server/core/assignor/assign_ranges.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/group/consumer/subscription/assignable_shards.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"

int32_t *placement_ints(const struct placement_run *run, int32_t count, int32_t value)
{
    int32_t *ints = arena_alloc_raw(run->scratch, (size_t)count * sizeof *ints);
    for (int32_t i = 0; i < count; i++) {
        ints[i] = value;
    }
    return ints;
}

struct placed_shard *placement_shard(const struct placement_run *run,
                                     int32_t topic,
                                     int32_t partition)
{
    bool exists = topic >= 0 && partition < run->job->input.topics[topic].partition_count;
    return exists ? &run->shards[run->first[topic] + partition] : NULL;
}

static int by_value(const void *left, const void *right)
{
    return *(const int32_t *)left - *(const int32_t *)right;
}

bool placement_subscribes(const struct placement_run *run, int32_t member, int32_t topic)
{
    const struct assignor_input *input = &run->job->input;
    struct assignor_subscription its = input->subscriptions[input->members[member].subscription];
    return its.topic_count > 0 &&
           bsearch(&topic, its.topics, (size_t)its.topic_count, sizeof topic, by_value) != NULL;
}

/* ---- From ranges to owners, and back ---- */

static void list_shards(struct placement_run *run)
{
    const struct assignor_input *input = &run->job->input;
    const struct assignor_topic *resumed = run->job->subscriptions->assignable.resumed;
    run->first = placement_ints(run, input->topic_count, 0);
    for (int32_t t = 0; t < input->topic_count; t++) {
        run->first[t] = run->shards_count;
        run->shards_count += input->topics[t].partition_count;
    }
    run->shards = arena_alloc(run->scratch, (size_t)run->shards_count * sizeof *run->shards);
    for (int32_t t = 0; t < input->topic_count; t++) {
        for (int32_t p = 0; p < input->topics[t].partition_count; p++) {
            struct placed_shard *shard = &run->shards[run->first[t] + p];
            shard->topic = t;
            shard->partition = p;
            shard->target = shard->current = shard->planned = shard->former = NO_MEMBER;
            shard->is_withheld = assignable_shards_withheld(&input->topics[t], p, 1) > 0;
            shard->is_suspended = shard->is_withheld && resumed != NULL &&
                                  assignable_shards_withheld(&resumed[t], p, 1) == 0;
        }
    }
}

static void read_target(const struct placement_run *run, int32_t at)
{
    const struct assignor_member *member = &run->job->input.members[at];
    for (int32_t i = 0; i < member->current_count; i++) {
        struct assignor_range range = member->current[i];
        int32_t count = placement_subscribes(run, at, range.topic) ? range.count : 0;
        for (int32_t p = range.first; p < range.first + count; p++) {
            struct placed_shard *shard = placement_shard(run, range.topic, p);
            if (shard != NULL) {
                shard->target = shard->current = at;
            }
        }
    }
}

static int32_t current_owner(const struct placed_shard *shard)
{
    return shard->current;
}

static int32_t planned_owner(const struct placed_shard *shard)
{
    return shard->planned;
}

/* Returns one assignment per member. */
static struct assignor_assignment *collect(const struct placement_run *run,
                                           int32_t (*owner_of)(const struct placed_shard *))
{
    size_t count = (size_t)run->members_count;
    struct assign_ranges *lists = arena_alloc(run->scratch, count * sizeof *lists);
    struct assignor_assignment *all = arena_alloc(run->scratch, count * sizeof *all);
    for (size_t i = 0; i < count; i++) {
        assign_ranges_init(&lists[i], run->scratch, 0);
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        int32_t owner = owner_of(shard);
        if (owner == NO_MEMBER) {
            continue;
        }
        struct assign_ranges *list = &lists[owner];
        if (shard->partition == 0 || owner_of(shard - 1) != owner) {
            assign_ranges_push(list, (struct assignor_range){shard->topic, shard->partition, 0});
        }
        list->at[list->count - 1].count++;
        all[owner] =
            (struct assignor_assignment){list->at, list->count, all[owner].partition_count + 1};
    }
    return all;
}

/* ---- The assignor ---- */

static void apply_pins(const struct placement_run *run)
{
    for (int32_t i = 0; i < run->job->placement->pins_count; i++) {
        struct placement_pin pin = run->job->placement->pins[i];
        struct placed_shard *shard = placement_shard(run, pin.topic, pin.partition);
        if (shard != NULL && !shard->is_withheld &&
            run->members[pin.member].drain_ms == PLAN_NEVER &&
            (!run->members[pin.member].is_away || shard->target == pin.member) &&
            placement_subscribes(run, pin.member, pin.topic)) {
            shard->is_pinned = true;
            shard->planned = pin.member;
        }
    }
}

static bool is_reserved(const struct placement_run *run, const struct placed_shard *shard)
{
    return shard->target != NO_MEMBER && shard->current == shard->target && !shard->is_withheld &&
           !shard->is_pinned && run->members[shard->target].is_away &&
           run->members[shard->target].role == PLAN_ACTIVE;
}

/* `range` splits each topic by count, so withholding a suspended partition would shift the others
 * and break co-partitioning. It stays in its block, and is omitted from the result. The block of a
 * member that is away is withheld as a whole, even after a resume. */
static bool is_offered(const struct placement_run *run, const struct placed_shard *shard)
{
    if (shard->is_pinned || is_reserved(run, shard)) {
        return false;
    }
    if (run->job->assignor != ASSIGNOR_RANGE) {
        return !shard->is_withheld;
    }
    bool is_away = shard->current != NO_MEMBER && run->members[shard->current].is_away &&
                   run->members[shard->current].role == PLAN_ACTIVE;
    return !is_away && (!shard->is_withheld || shard->is_suspended);
}

/* Plans the topic's reserved shards. Withholds them and the pinned ones from the assignor. */
static struct assignor_topic withhold_placed(const struct placement_run *run, int32_t at)
{
    struct assignor_topic topic = run->job->input.topics[at];
    uint64_t *bits =
        arena_alloc(run->scratch, ((size_t)topic.partition_count + 63) / 64 * sizeof *bits);
    topic.withheld = NULL;
    for (int32_t p = 0; p < topic.partition_count; p++) {
        struct placed_shard *shard = &run->shards[run->first[at] + p];
        if (is_reserved(run, shard)) {
            shard->planned = shard->target;
        }
        if (!is_offered(run, shard)) {
            bits[p / 64] |= UINT64_C(1) << p % 64;
            topic.withheld = bits;
        }
    }
    return topic;
}

/* Sets [planned] for the unpinned shards that an active member subscribes to. */
static struct assignor_result assign_active(const struct placement_run *run)
{
    struct assignor_input input = run->job->input;
    struct assignor_topic *topics =
        arena_alloc(run->scratch, (size_t)input.topic_count * sizeof *topics);
    for (int32_t t = 0; t < input.topic_count; t++) {
        topics[t] = withhold_placed(run, t);
    }
    const struct assignor_assignment *current = collect(run, current_owner);
    struct assignor_member *active =
        arena_alloc(run->scratch, (size_t)run->members_count * sizeof *active);
    int32_t *indices = placement_ints(run, run->members_count, NO_MEMBER);
    int32_t count = 0;
    for (int32_t i = 0; i < run->members_count; i++) {
        bool is_active = run->members[i].role == PLAN_ACTIVE && !run->members[i].is_away;
        if (is_active && !placement_is_passed_over(run, i)) {
            active[count] = input.members[i];
            active[count].current = current[i].ranges;
            active[count].current_count = current[i].range_count;
            indices[count++] = i;
        }
    }
    input.topics = topics;
    input.members = active;
    input.member_count = count;
    struct assignor_result result = assignor_assign(run->job->assignor, &input, run->scratch);
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < result.assignments[i].range_count; k++) {
            struct assignor_range range = result.assignments[i].ranges[k];
            for (int32_t p = range.first; p < range.first + range.count; p++) {
                struct placed_shard *shard = &run->shards[run->first[range.topic] + p];
                shard->planned = shard->is_withheld ? NO_MEMBER : indices[i];
            }
        }
    }
    return result;
}

/* Returns whether there were any. */
static bool activate_spares(const struct placement_run *run)
{
    bool has_any = false;
    for (int32_t i = 0; i < run->members_count; i++) {
        if (run->members[i].role == PLAN_SPARE) {
            run->members[i].role = PLAN_ACTIVE;
            has_any = true;
        }
    }
    return has_any;
}

/* ---- The result ---- */

static void write_plan(const struct placement_run *run)
{
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        if (shard->planned != NO_MEMBER) {
            range_set_push(&run->members[shard->planned].shards, &run->job->plan->arena,
                           (struct range){run->job->topics[shard->topic], shard->partition, 1});
        }
    }
}

/* Counts up to [max] moves. Those that the limit has undone must not start a rebalance. */
static int32_t count_moves(const struct placement_run *run, int32_t max)
{
    int32_t moves = 0;
    for (int32_t i = 0; i < run->shards_count && moves < max; i++) {
        if (!run->shards[i].is_withheld && run->shards[i].planned != run->shards[i].current) {
            moves++;
        }
    }
    return moves;
}

/* Finds the member that each shard should stay with, and the members that take part. Afterwards,
 * [current] and the roles are the assignor's input, and only pinned shards are planned. */
static void prepare(struct placement_run *run)
{
    list_shards(run);
    for (int32_t i = 0; i < run->members_count; i++) {
        read_target(run, i);
    }
    /* Each of these overrides [current]. A spare comes last, so that it also inherits the paused
     * shards of the member that it replaces. */
    placement_read_former(run);
    placement_resume_moves(run);
    placement_choose_roles(run);
    /* A pinned shard is neither a substitute nor a suspect. */
    apply_pins(run);
    placement_release_substitutes(run);
    placement_mark_suspects(run);
}

/* Whether job_assign() would cut some member's assignment, and leave the excess unowned. */
static bool exceeds_member_partitions(const struct placement_run *run)
{
    int32_t limit = run->job->member_partitions_max;
    int32_t *counts = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->shards_count && limit > 0; i++) {
        int32_t member = run->shards[i].planned;
        if (member == NO_MEMBER) {
            continue;
        }
        counts[member]++;
        if (counts[member] > limit) {
            return true;
        }
    }
    return false;
}

/* Plans an owner for every shard that some member has room for. */
static struct assignor_result choose_owners(struct placement_run *run)
{
    struct assignor_result result = assign_active(run);
    /* An owner that may crash is better than none. */
    if (run->passes_over_young && exceeds_member_partitions(run)) {
        run->passes_over_young = false;
        result = assign_active(run);
    }
    int32_t unowned = placement_limit(run);
    /* Spares wait only to avoid moves, which does not justify leaving shards without an owner. */
    if (unowned > 0 && activate_spares(run)) {
        result = assign_active(run);
        placement_limit(run);
    }
    placement_keep_unowned(run);
    /* These only use the room that is left, so no shard loses its owner. */
    placement_avoid_ejected(run);
    placement_place_suspects(run);
    return result;
}

struct assignor_result placement_assign(const struct job *job, struct arena *scratch)
{
    struct placement_run run = {.job = job,
                                .members = job->plan->members,
                                .members_count = job->plan->members_count,
                                .scratch = scratch};
    prepare(&run);
    struct assignor_result result = choose_owners(&run);
    placement_retain(&run);
    /* The plan records where shards will end up, so it is written before moves are deferred. */
    write_plan(&run);
    placement_write_former(&run);
    result.moves = count_moves(&run, result.moves);
    if (!job->is_trial) {
        placement_defer_moves(&run);
    }
    result.assignments = collect(&run, planned_owner);
    return result;
}
