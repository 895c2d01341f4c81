/* Which topics a member of a server-assigned group subscribes to, for a loop that asks about them
 * in ascending order. A view points into the facts, so it does not outlive a pause. */
#ifndef SERVER_CORE_CONSUMER_TOPIC_VIEW_H
#define SERVER_CORE_CONSUMER_TOPIC_VIEW_H

#include "server/core/facts/state.h"
#include "server/core/store/ids.h"

/* The topics that a member names. */
struct topic_view_named {
    uint64_t *ids; /* topic.id, ascending; some of the topics may have been deleted since */
    int32_t count;
    uint64_t unborn; /* topics from this id on were created later, and may be missing */
};

struct topic_view {
    const struct state *state;
    const struct group *group;
    const struct member *member;
    const struct consumer_pattern *pattern; /* NULL: the member has none */
    const struct topic_view_named *named;   /* NULL: its names have not been looked up */
    size_t place;                           /* these three say where the loop has got to */
    int32_t pattern_place;
    int32_t named_place;
};

static inline struct topic_view topic_view_of(const struct state *state,
                                              const struct group *group,
                                              const struct member *member,
                                              const struct topic_view_named *named)
{
    struct span regex = member->consumer->subscription->regex;
    return (struct topic_view){
        .state = state,
        .group = group,
        .member = member,
        .pattern = span_is_null(regex) ? NULL : consumer_pattern(group, regex),
        .named = named,
    };
}

/* How many partitions the topic has; -1: it does not exist, or the member does not subscribe to it.
 */
static inline __attribute__((always_inline)) int32_t topic_view_partitions(struct topic_view *view,
                                                                           uint64_t id)
{
    const struct state *state = view->state;
    struct topic_outline topic = state_outline(state, id, &view->place);
    const struct consumer_pattern *pattern = view->pattern;
    const struct topic_view_named *named = view->named;
    if (!topic.exists) {
        return -1;
    }
    if (pattern != NULL &&
        ids_pass(pattern->topics, pattern->topics_count, &view->pattern_place, id)) {
        return topic.partitions_count;
    }
    if (view->member->consumer->subscription->topics_count == 0) {
        return -1;
    }
    bool is_named =
        named != NULL && id < named->unborn
            ? ids_pass(named->ids, named->count, &view->named_place, id)
            : consumer_names(view->member, state_topic_in_order(state, id, &view->place)->name);
    return is_named ? topic.partitions_count : -1;
}

#endif
