#include "server/core/group/consumer/subscription/unmet_requirements.h"

#include "server/core/containers/ids.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage_walk.h"

/* In comparisons of two masks. All steps take a few milliseconds. */
constexpr int64_t STEPS_MAX = 3'000'000;
constexpr int64_t MEMBER_STEPS = 200;

struct search {
    const bool *has_room;
    uint64_t *targeted; /* a bitmap of the topic's shards that are in a target */
    uint64_t *lacking;  /* the distinct results of group_requirements_lacking() for one topic */
    int32_t count;
    int64_t steps_left;
};

static void list_subscribers(struct search *search,
                             const struct group *group,
                             const struct topic *topic)
{
    /* A full member may make room for a new shard, by passing another one on. If the topic has no
     * new shard, the last target has tried that. */
    bool has_no_news = topic->shards_version <= group->consumer->topics_version &&
                       topic->lineage == nullptr && !group_has_finished_shards(group);
    search->count = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        bool may_take = search->has_room[i] || !has_no_news;
        if (may_take && consumer_subscribes(group, group->members[i], topic)) {
            search->lacking[search->count++] =
                group_requirements_lacking(group, group->members[i], topic);
        }
    }
    search->count = ids_sort(search->lacking, search->count);
    search->steps_left -= MEMBER_STEPS * group->members_count;
}

static void mark_targets(struct search *search,
                         const struct group *group,
                         const struct topic *topic)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        struct ranges target = consumer_target_of(group->members[i]);
        search->steps_left -= target.count;
        for (int32_t k = 0; k < target.count; k++) {
            struct range range = target.at[k];
            for (int32_t p = range.first; range.topic == topic->id && p < ranges_end_of(range);
                 p++) {
                lineage_mark(search->targeted, p);
            }
        }
    }
}

static bool is_met(struct search *search, uint64_t required)
{
    for (int32_t i = 0; i < search->count; i++) {
        search->steps_left--;
        if ((search->lacking[i] & required) == 0) {
            return true;
        }
    }
    return false;
}

static int64_t count_unmet(struct search *search,
                           const struct topic *topic,
                           const struct assignor_topic *assignable)
{
    int64_t unmet = 0;
    for (int32_t p = 0; p < assignable->partition_count && search->steps_left > 0; p++) {
        if (lineage_has(search->targeted, p) || is_met(search, requirements_of(topic, p))) {
            continue;
        }
        if (assignable_shards_withheld(assignable, p, 1) == 0) {
            unmet++;
        }
    }
    return unmet;
}

void unmet_requirements_subtract(const struct state *state,
                                 const struct group *group,
                                 struct job_subscriptions *subscriptions,
                                 const bool *has_room,
                                 int64_t *missing)
{
    if (!subscriptions->assignable.has_requirements) {
        return;
    }
    size_t bytes = (size_t)group->members_count * sizeof(uint64_t);
    struct search search = {.has_room = has_room,
                            .lacking = arena_alloc_raw(&subscriptions->arena, bytes),
                            .steps_left = STEPS_MAX};
    for (int32_t i = 0; i < subscriptions->topics_count && search.steps_left > 0; i++) {
        if (missing[i] == 0) {
            continue;
        }
        const struct topic *topic = state_topic_by_id(state, subscriptions->topics[i]);
        if (topic != nullptr && group_requirements_apply(group, topic)) {
            search.targeted = lineage_new_bits(topic, &subscriptions->arena);
            mark_targets(&search, group, topic);
            list_subscribers(&search, group, topic);
            missing[i] -= count_unmet(&search, topic, &subscriptions->assignable.topics[i]);
        }
    }
}
