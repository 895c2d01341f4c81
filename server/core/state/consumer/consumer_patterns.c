/* The reference-counted regex subscriptions of a consumer group, and the topics they match. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/ids.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/row_hash.h"

uint64_t consumer_pattern_hash(const struct group *group, const struct consumer_pattern *pattern)
{
    uint64_t hash = hash_begin(ROW_HASH_PATTERN);
    hash = hash_word(hash, group->id);
    hash = hash_span(hash, pattern->regex);
    hash = hash_word(hash, pattern->is_resolved);
    hash = hash_word(hash, pattern->topics_version);
    hash = hash_word(hash, (uint64_t)pattern->topics_count);
    for (int32_t i = 0; i < pattern->topics_count; i++) {
        hash = hash_word(hash, pattern->topics[i]);
    }
    return hash_end(hash);
}

/* The topic ids are stored in a blob, whose 8-byte header keeps them aligned. */
static struct blob *blob_of_topics(const struct consumer_pattern *pattern)
{
    if (pattern->topics == NULL) {
        return NULL;
    }
    return blob_of(
        span_of(pattern->topics, (size_t)pattern->topics_count * sizeof *pattern->topics));
}

/* The index or insertion point of [regex]. */
static int32_t lower_bound(const struct consumer_group *consumer, struct span regex)
{
    int32_t low = 0;
    int32_t high = consumer->patterns_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (span_compare(consumer->patterns[middle].regex, regex) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct consumer_pattern *consumer_pattern(const struct group *group, struct span regex)
{
    const struct consumer_group *consumer = group->consumer;
    int32_t at = lower_bound(consumer, regex);
    bool is_there =
        at < consumer->patterns_count && span_equal(consumer->patterns[at].regex, regex);
    return is_there ? &consumer->patterns[at] : NULL;
}

static struct consumer_pattern *find(const struct group *group, struct span regex)
{
    return (struct consumer_pattern *)(uintptr_t)consumer_pattern(group, regex);
}

void consumer_retain_pattern(struct cow *cow, struct group *group, struct span regex)
{
    struct consumer_group *consumer = group->consumer;
    if (span_is_null(regex)) {
        return;
    }
    struct consumer_pattern *found = find(group, regex);
    if (found != NULL) {
        found->users++;
        return;
    }

    int32_t at = lower_bound(consumer, regex);
    int32_t behind = consumer->patterns_count - at;
    consumer->patterns =
        memory_grow(consumer->patterns, consumer->patterns_count, sizeof *consumer->patterns);
    memmove(&consumer->patterns[at + 1], &consumer->patterns[at],
            (size_t)behind * sizeof *consumer->patterns);
    consumer->patterns[at] = (struct consumer_pattern){
        .regex = blob_span(blob_new(cow, regex)),
        .users = 1,
    };
    consumer->patterns_count++;
    consumer->patterns_hash += consumer_pattern_hash(group, &consumer->patterns[at]);
}

void consumer_release_pattern(struct cow *cow, struct group *group, struct span regex)
{
    struct consumer_group *consumer = group->consumer;
    if (span_is_null(regex)) {
        return;
    }
    struct consumer_pattern *found = find(group, regex);
    ensure(found != NULL && found->users > 0);
    found->users--;
    if (found->users > 0) {
        return;
    }

    consumer->patterns_hash -= consumer_pattern_hash(group, found);
    blob_drop(cow, blob_of(found->regex));
    blob_drop(cow, blob_of_topics(found));
    int32_t behind = consumer->patterns_count - 1 - (int32_t)(found - consumer->patterns);
    memmove(found, found + 1, (size_t)behind * sizeof *found);
    consumer->patterns_count--;
}

void consumer_resolve(struct cow *cow,
                      struct group *group,
                      struct span regex,
                      uint64_t topics_version,
                      uint64_t *topics,
                      int32_t count)
{
    struct consumer_pattern *pattern = find(group, regex);
    ensure(pattern != NULL);
    int32_t kept = ids_sort(topics, count);
    group->consumer->patterns_hash -= consumer_pattern_hash(group, pattern);
    blob_drop(cow, blob_of_topics(pattern));

    pattern->is_resolved = true;
    pattern->topics_version = topics_version;
    pattern->topics = NULL;
    if (kept > 0) {
        struct blob *blob = blob_new(cow, span_of(topics, (size_t)kept * sizeof *topics));
        pattern->topics = (const uint64_t *)(const void *)blob->bytes;
    }
    pattern->topics_count = kept;
    group->consumer->patterns_hash += consumer_pattern_hash(group, pattern);
}

void consumer_drop_patterns(struct cow *cow, const struct consumer_group *consumer)
{
    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        blob_drop(cow, blob_of(consumer->patterns[i].regex));
        blob_drop(cow, blob_of_topics(&consumer->patterns[i]));
    }
}
