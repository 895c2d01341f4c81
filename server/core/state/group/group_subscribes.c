/* Tests whether the members of a group, classic or consumer, subscribe to given topics. */
#include "rpc/base/reader.h"
#include "server/core/containers/ids.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/table.h"
#include "server/core/state/group/group.h"
#include "server/core/state/topic/topic.h"

/* Called for each topic name in a subscription. */
typedef void name_fn(void *ctx, struct span name);

/* Parses the prefix that all subscription versions have. Returns false if it is malformed; callers
 * then assume that it includes every topic. */
static bool read_names(struct span metadata, name_fn *take, void *ctx)
{
    struct reader reader = reader_of(metadata);
    int16_t version = (int16_t)reader_be16(&reader);
    int32_t count = (int32_t)reader_be32(&reader);
    for (int32_t i = 0; i < count && !reader_is_failed(&reader); i++) {
        uint16_t len = reader_be16(&reader);
        const uint8_t *name = reader_take(&reader, len);
        if (name != NULL) {
            take(ctx, span_of(name, len));
        }
    }
    int32_t user_data_len = (int32_t)reader_be32(&reader);
    if (user_data_len > 0) {
        reader_take(&reader, (size_t)user_data_len);
    }

    if (reader_is_failed(&reader) || version < 0) {
        return false;
    }
    return count >= 0 && user_data_len >= -1; /* only the user data may be null */
}

/* ---- One topic ---- */

struct name_search {
    struct span wanted;
    bool is_found;
};

static void match_name(void *ctx, struct span name)
{
    struct name_search *search = ctx;
    if (span_equal(search->wanted, name)) {
        search->is_found = true;
    }
}

static bool may_subscribe(struct span metadata, struct span topic)
{
    struct name_search search = {.wanted = topic};
    bool is_well_formed = read_names(metadata, match_name, &search);
    return !is_well_formed || search.is_found;
}

bool group_member_subscribes(const struct group *group,
                             const struct member *member,
                             const struct topic *topic)
{
    if (!group_has_consumer_protocol(group)) {
        return false;
    }
    if (group->consumer != NULL) {
        return consumer_subscribes(group, member, topic);
    }
    return may_subscribe(group_member_metadata(group, member), topic->name);
}

bool group_subscribes(const struct group *group, const struct topic *topic)
{
    if (!group_has_consumer_protocol(group)) {
        return false;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        if (group_member_subscribes(group, group->members[i], topic)) {
            return true;
        }
    }
    return false;
}

/* ---- Many topics: a hash table holds those without a subscriber so far ---- */

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct topic *)item)->name, *(const struct span *)key);
}

static const struct topic *find(const struct table *unmatched, struct span name)
{
    return table_find(unmatched, key_hash(name), has_name, &name);
}

static void match_topic(void *unmatched, struct span name)
{
    const struct topic *topic = find(unmatched, name);
    if (topic != NULL) {
        table_remove(unmatched, key_hash(name), topic);
    }
}

/* Removes from [unmatched] the topics that a member subscribes to by name. */
static void match_subscribed(const struct group *group, struct table *unmatched)
{
    struct span before = SPAN_NULL;
    for (int32_t i = 0; i < group->members_count && unmatched->count > 0; i++) {
        const struct consumer_member *consumer = group->members[i]->consumer;
        if (consumer != NULL) {
            for (int32_t k = 0; k < consumer->subscription->topics_count; k++) {
                match_topic(unmatched, consumer->subscription->topics[k]);
            }
            continue;
        }

        struct span metadata = group_member_metadata(group, group->members[i]);
        if (i > 0 && span_equal(metadata, before)) {
            continue; /* the same bytes cannot match anything new */
        }
        if (!read_names(metadata, match_topic, unmatched)) {
            table_close(unmatched); /* a malformed subscription matches all topics */
        }
        before = metadata;
    }
}

static bool matches_regex(const struct group *group, const struct topic *topic)
{
    for (int32_t i = 0; group->consumer != NULL && i < group->consumer->patterns_count; i++) {
        const struct consumer_pattern *pattern = &group->consumer->patterns[i];
        if (ids_find(pattern->topics, pattern->topics_count, topic->id) >= 0) {
            return true;
        }
    }
    return false;
}

void group_subscribes_each(const struct group *group,
                           const struct topic *const *topics,
                           int32_t count,
                           bool *results)
{
    struct table unmatched = {0};
    for (int32_t i = 0; i < count; i++) {
        if (topics[i] != NULL && find(&unmatched, topics[i]->name) == NULL) {
            table_put(&unmatched, key_hash(topics[i]->name), (void *)(uintptr_t)topics[i]);
        }
    }
    if (group_has_consumer_protocol(group)) {
        match_subscribed(group, &unmatched);
    }
    for (int32_t i = 0; i < count; i++) {
        if (topics[i] == NULL) {
            results[i] = false;
            continue;
        }
        bool is_named = find(&unmatched, topics[i]->name) == NULL;
        results[i] = is_named || matches_regex(group, topics[i]);
    }
    table_close(&unmatched);
}
