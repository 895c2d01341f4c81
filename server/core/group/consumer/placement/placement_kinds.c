/* The kinds of shards and the classes of members of placement_steps.h. */
#include <stdlib.h>

#include "server/core/group/consumer/placement/placement_steps.h"

constexpr int32_t SET_WORDS = (LIMIT_REQUIREMENT_SETS + 63) / 64;

/* What decides a member's class. */
struct profile {
    int32_t member;
    int32_t subscription;
    uint64_t sets[SET_WORDS]; /* a bitmap of the kinds with requirements that it may own */
};

/* The kinds with requirements, in the order in which they were found. */
struct sets {
    uint64_t masks[LIMIT_REQUIREMENT_SETS];
    int32_t count;
};

/* ---- Kinds ---- */

/* Returns the position of [mask] among the sets from [first] on, and adds it if it is new. Returns
 * -1 at the limit. */
static int32_t find_or_add(struct sets *sets, int32_t first, uint64_t mask)
{
    for (int32_t i = first; i < sets->count; i++) {
        if (sets->masks[i] == mask) {
            return i;
        }
    }
    if (sets->count == LIMIT_REQUIREMENT_SETS) {
        return -1;
    }
    sets->masks[sets->count] = mask;
    return sets->count++;
}

/* Sets the mask of the labels that each subscriber has, and returns those that they all have. */
static uint64_t read_labels(const struct placement_run *run, int32_t topic, uint64_t *met)
{
    uint64_t common = UINT64_MAX;
    for (int32_t i = 0; i < run->members_count; i++) {
        met[i] = 0;
        if (placement_subscribes(run, i, topic)) {
            struct placement_labels has = run->job->placement->labels[i];
            met[i] = requirements_met(&run->job->requirements[topic]->labels, has.labels, has.rack);
            common &= met[i];
        }
    }
    return common;
}

/* A label that every subscriber has excludes nobody. It is ignored, so that such shards are placed
 * exactly as without it. */
static void find_kinds(struct placement_run *run, int32_t topic, uint64_t common, struct sets *sets)
{
    int32_t first = sets->count;
    for (int32_t p = 0; p < run->job->input.topics[topic].partition_count; p++) {
        uint64_t mask = run->job->requirements[topic]->masks[p] & ~common;
        if (mask == 0) {
            continue;
        }
        struct placed_shard *shard = placement_shard(run, topic, p);
        int32_t set = find_or_add(sets, first, mask);
        if (set >= 0) {
            shard->kind = run->job->input.topic_count + set;
            continue;
        }
        if (!shard->is_withheld) {
            run->job->plan->shards_without_kind++;
        }
        shard->is_withheld = true;
        shard->is_suspended = false;
    }
}

/* Gives each shard with requirements its kind. Returns the members' profiles. */
static struct profile *read_requirements(struct placement_run *run)
{
    size_t count = (size_t)run->members_count;
    struct profile *profiles = arena_alloc(run->scratch, count * sizeof *profiles);
    uint64_t *met = arena_alloc_raw(run->scratch, count * sizeof *met);
    struct sets *sets = arena_alloc(run->scratch, sizeof *sets);
    for (int32_t topic = 0; topic < run->job->input.topic_count; topic++) {
        if (run->job->requirements[topic] == nullptr) {
            continue;
        }
        int32_t first = sets->count;
        uint64_t common = read_labels(run, topic, met);
        find_kinds(run, topic, common, sets);
        for (int32_t i = 0; i < run->members_count; i++) {
            for (int32_t set = first; set < sets->count; set++) {
                if ((sets->masks[set] & ~met[i]) == 0) {
                    profiles[i].sets[set / 64] |= UINT64_C(1) << (set % 64);
                }
            }
        }
    }

    run->kinds_count += sets->count;
    for (int32_t i = 0; i < run->members_count; i++) {
        profiles[i].member = i;
        profiles[i].subscription = run->job->input.members[i].subscription;
    }
    return profiles;
}

/* A counting sort. */
static void sort_by_kind(struct placement_run *run)
{
    run->kind_start = placement_ints(run, run->kinds_count + 1, 0);
    for (int32_t i = 0; i < run->shards_count; i++) {
        run->kind_start[run->shards[i].kind + 1]++;
    }
    for (int32_t kind = 0; kind < run->kinds_count; kind++) {
        run->kind_start[kind + 1] += run->kind_start[kind];
    }

    int32_t *sorted = placement_ints(run, run->kinds_count, 0);
    run->by_kind = arena_alloc_raw(run->scratch, (size_t)run->shards_count * sizeof *run->by_kind);
    for (int32_t i = 0; i < run->shards_count; i++) {
        int32_t kind = run->shards[i].kind;
        run->by_kind[run->kind_start[kind] + sorted[kind]] = i;
        sorted[kind]++;
    }
}

/* ---- Classes ---- */

static int by_profile(const void *left, const void *right)
{
    const struct profile *a = left;
    const struct profile *b = right;
    if (a->subscription != b->subscription) {
        return a->subscription - b->subscription;
    }
    return memcmp(a->sets, b->sets, sizeof a->sets);
}

static struct assignor_subscription class_of(const struct placement_run *run,
                                             const struct profile *profile)
{
    const struct assignor_input *input = &run->job->input;
    struct assignor_subscription topics = input->subscriptions[profile->subscription];
    int32_t count = topics.topic_count;
    for (int32_t word = 0; word < SET_WORDS; word++) {
        count += __builtin_popcountll(profile->sets[word]);
    }
    if (count == topics.topic_count) {
        return topics;
    }

    int32_t *kinds = arena_alloc_raw(run->scratch, (size_t)count * sizeof *kinds);
    memcpy(kinds, topics.topics, (size_t)topics.topic_count * sizeof *kinds);
    int32_t at = topics.topic_count;
    for (int32_t word = 0; word < SET_WORDS; word++) {
        for (uint64_t left = profile->sets[word]; left != 0; left &= left - 1) {
            kinds[at++] = input->topic_count + 64 * word + __builtin_ctzll(left);
        }
    }
    return (struct assignor_subscription){kinds, count};
}

static void find_classes(struct placement_run *run, struct profile *profiles)
{
    struct assignor_subscription *classes =
        arena_alloc_raw(run->scratch, (size_t)run->members_count * sizeof *classes);
    qsort(profiles, (size_t)run->members_count, sizeof *profiles, by_profile);
    run->classes = classes;
    run->classes_count = 0;
    for (int32_t i = 0; i < run->members_count; i++) {
        if (i == 0 || by_profile(&profiles[i - 1], &profiles[i]) != 0) {
            classes[run->classes_count++] = class_of(run, &profiles[i]);
        }
        run->class_of[profiles[i].member] = run->classes_count - 1;
    }
}

void placement_classify(struct placement_run *run)
{
    const struct assignor_input *input = &run->job->input;
    run->kinds_count = input->topic_count;
    run->classes = input->subscriptions;
    run->classes_count = input->subscription_count;
    run->class_of = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        run->class_of[i] = input->members[i].subscription;
    }
    if (run->job->requirements != nullptr) {
        find_classes(run, read_requirements(run));
    }
    sort_by_kind(run);
}

/* ---- Lookups ---- */

static int by_value(const void *left, const void *right)
{
    return *(const int32_t *)left - *(const int32_t *)right;
}

static bool has(struct assignor_subscription list, int32_t item)
{
    return list.topic_count > 0 &&
           bsearch(&item, list.topics, (size_t)list.topic_count, sizeof item, by_value) != nullptr;
}

bool placement_subscribes(const struct placement_run *run, int32_t member, int32_t topic)
{
    const struct assignor_input *input = &run->job->input;
    return has(input->subscriptions[input->members[member].subscription], topic);
}

bool placement_may_own_kind(const struct placement_run *run, int32_t member, int32_t kind)
{
    return has(run->classes[run->class_of[member]], kind);
}

/* The shards without requirements keep their partition numbers, by which `range` aligns topics. */
int32_t placement_number_of(const struct placement_run *run, int32_t at)
{
    const struct placed_shard *shard = &run->shards[run->by_kind[at]];
    return placement_has_requirements(shard) ? at - run->kind_start[shard->kind] : shard->partition;
}

struct placed_shard *placement_numbered(const struct placement_run *run,
                                        int32_t kind,
                                        int32_t number)
{
    if (kind < run->job->input.topic_count) {
        return &run->shards[run->first[kind] + number];
    }
    return &run->shards[run->by_kind[run->kind_start[kind] + number]];
}
