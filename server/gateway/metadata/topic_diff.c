#include "server/gateway/metadata/topic_diff.h"

#include "rpc/kafka/schema.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/records/record.h"

void topic_diff_close(struct topic_diff *diff)
{
    buf_close(&diff->added);
    hidden_topics_close(&diff->hidden);
    table_close(&diff->listed);
    *diff = (struct topic_diff){0};
}

static bool is_supported(const struct metadata_response_topic *reported)
{
    if (uuid_is_zero(reported->topic_id)) {
        return false;
    }
    return topic_name_is_legal(reported->name) && reported->partitions_count <= LIMIT_PARTITIONS;
}

/* Returns whether the state has the topic with this id. */
static bool compare(struct topic_diff *diff,
                    const struct state *state,
                    const struct metadata_response_topic *reported)
{
    const struct topic *topic = state_topic(state, reported->name);
    bool is_upstream = topic != NULL && topic->is_upstream;
    bool is_known = is_upstream && uuid_equal(topic->uuid, reported->topic_id);
    int32_t known_partitions = is_known ? topic->partitions_count : 0;
    if (reported->partitions_count <= known_partitions) {
        return is_known;
    }

    if (!is_supported(reported)) {
        hidden_topics_add(&diff->hidden, reported->name, HIDDEN_UNSUPPORTED);
    } else if (topic != NULL && !is_upstream) {
        hidden_topics_add(&diff->hidden, reported->name, HIDDEN_OWN);
    } else if (is_upstream && !is_known) {
        hidden_topics_add(&diff->hidden, reported->name, HIDDEN_REPLACED);
        diff->is_recreated = true;
    } else {
        struct record_kafka_topic added = {reported->name, reported->topic_id,
                                           reported->partitions_count};
        buf_append(&diff->added, &added, sizeof added);
    }
    return is_known;
}

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct metadata_response_topic *)item)->name,
                      *(const struct span *)key);
}

static const struct metadata_response_topic *find_listed(const struct topic_diff *diff,
                                                         struct span name)
{
    return table_find(&diff->listed, key_hash(name), has_name, &name);
}

static void find_missing(struct topic_diff *diff,
                         const struct state *state,
                         const struct metadata_response *list,
                         struct deletion_check *check,
                         struct yield *yield)
{
    for (int32_t i = 0; i < list->topics_count; i++) {
        struct metadata_response_topic *reported = &list->topics[i];
        if (find_listed(diff, reported->name) == NULL) {
            table_put(&diff->listed, key_hash(reported->name), reported);
        }
        yield_step(yield, reported->name.len);
    }
    uint64_t at = 0;
    for (const struct topic *topic; (topic = state_next_topic(state, &at)) != NULL;) {
        const struct metadata_response_topic *reported = find_listed(diff, topic->name);
        bool is_listed = reported != NULL && uuid_equal(reported->topic_id, topic->uuid);
        if (topic->is_upstream && !is_listed) {
            bool is_recreated = reported != NULL && !uuid_is_zero(reported->topic_id);
            const struct missing_topic *missing =
                deletion_check_add(check, &topic->uuid, is_recreated);
            if (missing->is_denied) {
                hidden_topics_add(&diff->hidden, topic->name, HIDDEN_DENIED);
            }
        }
        yield_steps(yield, 2);
    }
}

void topic_diff_compute(struct topic_diff *diff,
                        const struct state *state,
                        const struct metadata_response *list,
                        struct deletion_check *check,
                        struct yield *yield)
{
    uint64_t known = 0;
    for (int32_t i = 0; i < list->topics_count; i++) {
        if (compare(diff, state, &list->topics[i])) {
            known++;
        }
        yield_step(yield, list->topics[i].name.len);
    }
    /* Usually the list has all known topics, and then it need not be indexed. */
    if (known != state_totals(state)->kafka_topics) {
        find_missing(diff, state, list, check, yield);
    }
    deletion_check_end_refresh(check);
}
