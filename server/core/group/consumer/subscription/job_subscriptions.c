#include "server/core/group/consumer/subscription/job_subscriptions.h"

#include <string.h>

#include "rpc/base/memory.h"
#include "server/core/containers/ids.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/table.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/state.h"

/* A variant is a distinct pair of topic names and regex; it is resolved only once. Variants that
 * resolve to the same topics share a class. */
struct variant {
    int32_t member; /* index of the first member with this variant */
    int32_t class;
};

struct subscription_class {
    uint64_t *topics; /* topic.id, ascending */
    int32_t topics_count;
    enum group_start start; /* of its oldest worker; GROUP_START_UNSET: it has none */
    int32_t oldest_worker;  /* the index of that member */
};

struct subscriptions_cursor {
    const struct state *state;
    const struct group *group;
    struct arena *arena;
    struct table variants;
    struct table by_topics;        /* index over [at] */
    struct subscription_class *at; /* capacity: one per member */
    int32_t count;
    int32_t last;             /* the member of the previous variant */
    const uint64_t *last_ids; /* per name of that member: topic.id or 0; NULL at first */
    uint64_t *ids;            /* the same for the member being resolved, or NULL */
    int32_t named;            /* its names resolved so far */
    int32_t passed;           /* merge position in the names of [last] */
    struct buf all;           /* topic.id of the topics of all classes */
    size_t sorted_bytes;      /* its length after the last deduplication */
    int32_t *oldest_workers;  /* per topic that has a start: the index of the member that set it */
    int32_t member;           /* index of the next member */
    int64_t work;             /* work units spent in this call */
    int64_t max;              /* the budget of this call */
    bool has_missed;
};

/* Costs in work units. Comparing COMPARED_NAMES names is one unit. A lookup and a member cost more
 * because of cache misses. */
enum { COMPARED_NAMES = 16, LOOKUP_WORK = 8, MEMBER_WORK = 4 };

/* Members may be reallocated between calls, so the cursor stores indices. */
static const struct consumer_subscription *names_at(const struct subscriptions_cursor *cursor,
                                                    int32_t place)
{
    return cursor->group->members[place]->consumer->subscription;
}

/* ---- Variants ---- */

/* A member's names are contiguous in memory (consumer_subscription.h), so they can be
 * compared with one memcmp() once their lengths match. */
static struct span names_of(const struct consumer_subscription *member)
{
    if (member->topics_count == 0) {
        return SPAN_EMPTY;
    }
    const struct span *last = &member->topics[member->topics_count - 1];
    return span_of(member->topics[0].data,
                   (size_t)(last->data - member->topics[0].data) + last->len);
}

static bool is_same_variant(const struct consumer_subscription *a,
                            const struct consumer_subscription *b)
{
    if (a == b) {
        return true;
    }
    if (a->topics_count != b->topics_count || !span_equal(a->regex, b->regex)) {
        return false;
    }
    for (int32_t i = 0; i < a->topics_count; i++) {
        if (a->topics[i].len != b->topics[i].len) {
            return false;
        }
    }
    return span_equal(names_of(a), names_of(b));
}

static bool has_variant(const void *item, const void *key)
{
    const struct subscriptions_cursor *cursor = key;
    const struct variant *variant = item;
    return is_same_variant(names_at(cursor, variant->member), names_at(cursor, cursor->member));
}

static uint64_t hash_of_variant(const struct consumer_subscription *member)
{
    return key_hash_pair(key_hash(member->regex), key_hash(names_of(member)));
}

/* ---- Classes ---- */

/* Advances through the names of the previous variant up to [name]. Returns whether it is there. */
static bool seek_name(struct subscriptions_cursor *cursor,
                      const struct consumer_subscription *last,
                      struct span name)
{
    if (last == NULL) {
        return false;
    }
    for (; cursor->passed < last->topics_count; cursor->passed++) {
        int order = span_compare(last->topics[cursor->passed], name);
        if (order >= 0) {
            return order == 0;
        }
    }
    return false;
}

/* Resolves each of the member's names to topic.id or 0. Returns false if the budget runs out. Names
 * are sorted and variants often overlap, so merging with the previous variant saves most
 * lookups. */
static bool look_up(struct subscriptions_cursor *cursor, const struct consumer_subscription *member)
{
    const struct consumer_subscription *last = NULL;
    if (cursor->last_ids != NULL) {
        last = names_at(cursor, cursor->last);
    }

    for (; cursor->named < member->topics_count; cursor->named++) {
        if (cursor->work >= cursor->max) {
            return false;
        }
        struct span name = member->topics[cursor->named];
        if (seek_name(cursor, last, name)) {
            cursor->ids[cursor->named] = cursor->last_ids[cursor->passed++];
            cursor->work++;
            continue;
        }
        const struct topic *topic = state_topic(cursor->state, name);
        cursor->ids[cursor->named] = topic == NULL ? 0 : topic->id;
        if (topic == NULL) {
            cursor->has_missed = true;
        }
        cursor->work += LOOKUP_WORK;
    }

    cursor->last = cursor->member;
    cursor->last_ids = cursor->ids;
    cursor->ids = NULL;
    return true;
}

/* The existing topics that the member names or its regex matches. Call after look_up(). */
static struct subscription_class topics_of(struct subscriptions_cursor *cursor,
                                           const struct consumer_subscription *member)
{
    const struct consumer_pattern *pattern = NULL;
    if (!span_is_null(member->regex)) {
        pattern = consumer_pattern(cursor->group, member->regex);
    }

    int32_t matched = pattern == NULL ? 0 : pattern->topics_count;
    size_t max = (size_t)(member->topics_count + matched);
    struct subscription_class class = {
        .topics = arena_alloc_raw(cursor->arena, max * sizeof *class.topics)};
    cursor->work += matched;
    const uint64_t *named = cursor->last_ids;
    size_t place = 0;
    for (int32_t i = 0; i < member->topics_count; i++) {
        if (named[i] != 0) {
            class.topics[class.topics_count++] = named[i];
        }
    }

    for (int32_t i = 0; i < matched; i++) {
        if (state_topic_in_order(cursor->state, pattern->topics[i], &place) != NULL) {
            class.topics[class.topics_count++] = pattern->topics[i];
        }
    }
    class.topics_count = ids_sort(class.topics, class.topics_count);
    return class;
}

static struct span bytes_of(const struct subscription_class *class)
{
    return span_of((const uint8_t *)class->topics,
                   (size_t)class->topics_count * sizeof *class->topics);
}

static bool has_topics(const void *item, const void *key)
{
    return span_equal(bytes_of(item), bytes_of(key));
}

/* Sorts the topics of all classes, and returns how many different ones there are. */
static int32_t merge_topics(struct subscriptions_cursor *cursor)
{
    uint64_t *ids = (uint64_t *)(void *)cursor->all.data;
    int32_t count = ids_sort(ids, (int32_t)(cursor->all.len / sizeof *ids));
    cursor->all.len = (size_t)count * sizeof *ids;
    cursor->sorted_bytes = cursor->all.len;
    return count;
}

/* Finds or adds the class with these topics, and returns its index. */
static int32_t class_with(struct subscriptions_cursor *cursor, struct subscription_class topics)
{
    uint64_t hash = key_hash(bytes_of(&topics));
    struct subscription_class *class = table_find(&cursor->by_topics, hash, has_topics, &topics);
    if (class == NULL) {
        class = &cursor->at[cursor->count++];
        *class = topics;
        buf_append(&cursor->all, topics.topics, bytes_of(class).len);
        /* Removing duplicates whenever the list has doubled bounds both its size and
         * the sorting. */
        if (cursor->all.len >= 2 * cursor->sorted_bytes) {
            merge_topics(cursor);
        }
        table_put(&cursor->by_topics, hash, class);
    }
    return (int32_t)(class - cursor->at);
}

/* The class of a known variant, or -1. */
static int32_t known_class(struct subscriptions_cursor *cursor,
                           const struct consumer_subscription *member,
                           const int32_t *classes)
{
    int32_t at = cursor->member;
    cursor->work += member->topics_count / COMPARED_NAMES;
    /* Most members have the same subscription as their predecessor. */
    if (at > 0 && is_same_variant(names_at(cursor, at - 1), member)) {
        return classes[at - 1];
    }
    const struct variant *variant =
        table_find(&cursor->variants, hash_of_variant(member), has_variant, cursor);
    return variant == NULL ? -1 : variant->class;
}

static int32_t add_variant(struct subscriptions_cursor *cursor,
                           const struct consumer_subscription *member)
{
    struct variant *variant = arena_alloc(cursor->arena, sizeof *variant);
    struct subscription_class topics = topics_of(cursor, member);
    variant->member = cursor->member;
    variant->class = class_with(cursor, topics);
    table_put(&cursor->variants, hash_of_variant(member), variant);
    return variant->class;
}

/* ---- Assignor input ---- */

/* A topic's oldest worker decides its start: R34 (start). The order of the classes does not show
 * which one that is, because the first member of a class may be a Kafka consumer. */
static void update_start(const struct job_subscriptions *subscriptions,
                         const struct subscription_class *class,
                         int32_t topic_index)
{
    int32_t *oldest_workers = subscriptions->cursor->oldest_workers;
    bool has_start = subscriptions->starts[topic_index] != GROUP_START_UNSET;
    if (!has_start || class->oldest_worker < oldest_workers[topic_index]) {
        subscriptions->starts[topic_index] = class->start;
        oldest_workers[topic_index] = class->oldest_worker;
    }
}

static struct assignor_subscription subscription_of(const struct job_subscriptions *subscriptions,
                                                    const struct subscription_class *class,
                                                    struct arena *arena)
{
    int32_t *topics = arena_alloc(arena, (size_t)class->topics_count * sizeof *topics);
    int32_t at = 0;
    for (int32_t i = 0; i < class->topics_count; i++) {
        at =
            ids_find_next(subscriptions->topics, subscriptions->topics_count, at, class->topics[i]);
        topics[i] = at;
        if (class->start != GROUP_START_UNSET) {
            update_start(subscriptions, class, at);
        }
    }
    return (struct assignor_subscription){.topics = topics, .topic_count = class->topics_count};
}

/* ---- Incremental resolution ---- */

struct job_subscriptions *job_subscriptions_new(const struct group *group)
{
    struct job_subscriptions *subscriptions = memory_new(sizeof *subscriptions);
    struct arena *arena = &subscriptions->arena;
    size_t members = (size_t)group->members_count;
    arena_init(arena, SIZE_MAX);
    subscriptions->class_of = arena_alloc_raw(arena, members * sizeof *subscriptions->class_of);
    subscriptions->cursor = arena_alloc(arena, sizeof *subscriptions->cursor);
    subscriptions->cursor->arena = arena;
    subscriptions->cursor->at = arena_alloc_raw(arena, members * sizeof(struct subscription_class));
    return subscriptions;
}

static void close_cursor(struct job_subscriptions *subscriptions)
{
    struct subscriptions_cursor *cursor = subscriptions->cursor;
    if (cursor != NULL) {
        table_close(&cursor->variants);
        table_close(&cursor->by_topics);
        buf_close(&cursor->all);
        subscriptions->cursor = NULL;
    }
}

void job_subscriptions_free(struct job_subscriptions *subscriptions)
{
    if (subscriptions != NULL) {
        if (subscriptions->is_taken != NULL) {
            *subscriptions->is_taken = false;
        }
        close_cursor(subscriptions);
        assignable_shards_close(&subscriptions->assignable);
        arena_close(&subscriptions->arena);
        free(subscriptions);
    }
}

/* The server replaces a classic member's assignor, but must preserve its co-partitioning. It does
 * so under a policy, and for a group of classic members that has not been downgraded. */
static bool needs_range(const struct group *group, const struct member *member)
{
    bool is_all_classic = group->consumer->classic_count == group->members_count;
    if (!is_all_classic && !group_policy_rebalances(group, group_policy_all(group))) {
        return false;
    }
    bool prefers_range = member->protocols->count > 0 &&
                         span_equal(member->protocols->at[0].name, SPAN_LITERAL("range"));
    return prefers_range && member->consumer->subscription->topics_count > 1;
}

static void count_vote(struct job_subscriptions *subscriptions,
                       const struct group *group,
                       const struct member *member)
{
    struct span name = member->consumer->subscription->server_assignor;
    enum assignor_kind kind;
    if (!span_is_null(name) && assignor_find(name, &kind)) {
        subscriptions->votes[kind]++;
    } else if (needs_range(group, member)) {
        subscriptions->votes[ASSIGNOR_RANGE]++;
    }
}

/* Puts the current member into [class], and advances to the next. */
static void finish_member(struct job_subscriptions *subscriptions,
                          struct subscriptions_cursor *cursor,
                          int32_t class)
{
    const struct member *member = cursor->group->members[cursor->member];
    if (cursor->at[class].start == GROUP_START_UNSET && consumer_is_worker(member)) {
        cursor->at[class].start =
            group_start_for_worker(cursor->group, consumer_worker_of(member)->starts_latest);
        cursor->at[class].oldest_worker = cursor->member;
    }
    subscriptions->class_of[cursor->member++] = class;
}

/* Finds the class of the next member. One with many new names takes several calls. */
static void add_member(struct job_subscriptions *subscriptions, struct subscriptions_cursor *cursor)
{
    const struct consumer_subscription *member = names_at(cursor, cursor->member);
    bool is_first_call = cursor->ids == NULL;
    if (is_first_call) {
        count_vote(subscriptions, cursor->group, cursor->group->members[cursor->member]);
        int32_t class = known_class(cursor, member, subscriptions->class_of);
        cursor->work += MEMBER_WORK;
        if (class >= 0) {
            finish_member(subscriptions, cursor, class);
            return;
        }
        cursor->ids =
            arena_alloc_raw(cursor->arena, (size_t)member->topics_count * sizeof *cursor->ids);
        cursor->named = 0;
        cursor->passed = 0;
    }

    if (look_up(cursor, member)) {
        int32_t class = add_variant(cursor, member);
        finish_member(subscriptions, cursor, class);
    }
}

static void list_topics(struct job_subscriptions *subscriptions,
                        struct subscriptions_cursor *cursor)
{
    subscriptions->topics_count = merge_topics(cursor);
    cursor->work += subscriptions->topics_count;
    subscriptions->topics =
        (uint64_t *)(uintptr_t)arena_copy(cursor->arena, buf_span(&cursor->all)).data;
    subscriptions->classes =
        arena_alloc(cursor->arena, (size_t)cursor->count * sizeof *subscriptions->classes);
    if (cursor->group->consumer->workers_count > 0) {
        size_t count = (size_t)subscriptions->topics_count;
        subscriptions->starts = arena_alloc(cursor->arena, count * sizeof *subscriptions->starts);
        cursor->oldest_workers = arena_alloc(cursor->arena, count * sizeof *cursor->oldest_workers);
    }
}

int64_t job_subscriptions_continue(struct job_subscriptions *subscriptions,
                                   const struct state *state,
                                   const struct group *group,
                                   int64_t max)
{
    struct subscriptions_cursor *cursor = subscriptions->cursor;
    cursor->state = state;
    cursor->group = group;
    cursor->work = 0;
    cursor->max = max;

    /* Each stage needs the previous one complete: the members' classes, the list of all their
     * topics, the classes as indices into that list, and the assignable shards of each topic. */
    while (subscriptions->cursor != NULL && cursor->work < max) {
        if (cursor->member < group->members_count) {
            add_member(subscriptions, cursor);
            subscriptions->has_missed = cursor->has_missed;
        } else if (subscriptions->classes == NULL) {
            list_topics(subscriptions, cursor);
        } else if (subscriptions->classes_count < cursor->count) {
            const struct subscription_class *class = &cursor->at[subscriptions->classes_count];
            subscriptions->classes[subscriptions->classes_count++] =
                subscription_of(subscriptions, class, cursor->arena);
            cursor->work += class->topics_count;
        } else if (subscriptions->assignable.topics_count < subscriptions->topics_count) {
            cursor->work +=
                assignable_shards_continue(subscriptions, state, group, max - cursor->work);
        } else {
            close_cursor(subscriptions);
        }
    }
    return cursor->work;
}
