#include "server/core/group/consumer/subscription/unmet_requirements.h"

#include "server/core/containers/ids.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/state.h"

/* In comparisons of two masks. All steps take a few milliseconds. */
constexpr int64_t STEPS_MAX = 3'000'000;
constexpr int64_t MEMBER_STEPS = 200;

struct search {
    uint64_t *lacking; /* the distinct results of group_requirements_lacking() for one topic */
    int32_t count;
    int64_t steps_left;
};

static void list_subscribers(struct search *search,
                             const struct group *group,
                             const struct topic *topic)
{
    search->count = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        if (consumer_subscribes(group, group->members[i], topic)) {
            search->lacking[search->count++] =
                group_requirements_lacking(group, group->members[i], topic);
        }
    }
    search->count = ids_sort(search->lacking, search->count);
    search->steps_left -= MEMBER_STEPS * group->members_count;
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
        if (is_met(search, requirements_of(topic, p))) {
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
                                 int64_t *missing)
{
    if (!subscriptions->assignable.has_requirements) {
        return;
    }
    size_t bytes = (size_t)group->members_count * sizeof(uint64_t);
    struct search search = {.lacking = arena_alloc_raw(&subscriptions->arena, bytes),
                            .steps_left = STEPS_MAX};
    for (int32_t i = 0; i < subscriptions->topics_count && search.steps_left > 0; i++) {
        if (missing[i] == 0) {
            continue;
        }
        const struct topic *topic = state_topic_by_id(state, subscriptions->topics[i]);
        if (topic != nullptr && group_requirements_apply(group, topic)) {
            list_subscribers(&search, group, topic);
            missing[i] -= count_unmet(&search, topic, &subscriptions->assignable.topics[i]);
        }
    }
}
