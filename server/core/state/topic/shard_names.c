#include "server/core/state/topic/shard_names.h"

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/topic/shard_labels.h"
#include "server/core/state/topic/topic.h"

/* ---- Labels ---- */

static const struct label_page *page_of(const struct topic *topic, int32_t partition)
{
    return topic->labels->pages[partition / PAGE_LABELS].page;
}

/* The first partition of the following page. */
static int32_t next_page(int32_t partition)
{
    return partition - partition % PAGE_LABELS + PAGE_LABELS;
}

enum shard_phase shard_names_phase(const struct topic *topic, int32_t partition)
{
    if (topic->labels == NULL) {
        return SHARD_LIVE;
    }
    return (enum shard_phase)page_of(topic, partition)->labels[partition % PAGE_LABELS].phase;
}

int32_t shard_names_live_end(const struct topic *topic, int32_t first, int32_t end)
{
    if (topic->labels == NULL) {
        return end;
    }
    for (int32_t at = first; at < end; at = next_page(at)) {
        uint64_t not_live = ~topic->labels->pages[at / PAGE_LABELS].live;
        not_live >>= at % PAGE_LABELS; /* now bit 0 stands for [at] */
        if (not_live != 0) {
            return min(at + __builtin_ctzll(not_live), end);
        }
    }
    return end;
}

struct shard_label shard_names_label(const struct topic *topic, int32_t partition)
{
    if (topic->labels == NULL) {
        return (struct shard_label){SHARD_LIVE, .name = SPAN_EMPTY, .former_name = SPAN_EMPTY};
    }
    const struct packed_label *label = &page_of(topic, partition)->labels[partition % PAGE_LABELS];
    struct shard_label result = {
        .phase = (enum shard_phase)label->phase,
        .name = SPAN_EMPTY,
        .weight = label->weight,
        .from_ms = label->from_ms,
        .unlisted_ms = label->unlisted_ms,
        .former_name = SPAN_EMPTY,
    };
    if (label->phase == SHARD_VACANT) {
        result.former_name = shard_labels_text(topic, partition);
    } else {
        result.name = shard_labels_text(topic, partition);
    }
    return result;
}

struct shard_counts shard_names_counts(const struct topic *topic)
{
    if (topic->labels == NULL) {
        return (struct shard_counts){.live = topic->partitions_count};
    }
    return topic->labels->counts;
}

int32_t shard_names_next_reusable(const struct topic *topic, int32_t first, int64_t stamp_ms)
{
    int32_t at = first;
    while (at < topic->partitions_count) {
        const struct label_page_ref *ref = &topic->labels->pages[at / PAGE_LABELS];
        const struct packed_label *label = &ref->page->labels[at % PAGE_LABELS];
        if (ref->reusable_ms > stamp_ms) {
            at = next_page(at);
        } else if (label->phase == SHARD_VACANT && label->from_ms <= stamp_ms) {
            return at;
        } else {
            at++;
        }
    }
    return topic->partitions_count;
}

int32_t shard_names_partitions_needed(const struct topic *topic, int32_t count, int64_t stamp_ms)
{
    int32_t missing = count;
    int32_t from = 0;
    while (missing > 0) {
        int32_t reusable = shard_names_next_reusable(topic, from, stamp_ms);
        if (reusable == topic->partitions_count) {
            break;
        }
        missing--;
        from = reusable + 1;
    }
    return missing;
}

/* ---- Converting between numbers and names ---- */

struct span shard_names_number(int32_t number, struct shard_digits *digits)
{
    char *end = digits->text + sizeof digits->text;
    char *at = end;
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return span_of(at, (size_t)(end - at));
}

/* Accepts only the canonical form, so "07" yields -1. */
static int32_t read_number(struct span name, int32_t count)
{
    if (name.len > 1 && name.data[0] == '0') {
        return -1;
    }
    return (int32_t)decimal_parse(name, count - 1);
}

struct span shard_names_of(const struct topic *topic,
                           int32_t partition,
                           struct shard_digits *digits)
{
    if (topic->labels == NULL) {
        return shard_names_number(partition, digits);
    }
    return shard_names_label(topic, partition).name;
}

struct wanted {
    const struct topic *topic;
    struct span name;
};

/* An item of the index is a partition plus 1, so NULL yields -1. */
static int32_t partition_of(const void *item)
{
    return (int32_t)(uintptr_t)item - 1;
}

static bool has_name(const void *item, const void *key)
{
    const struct wanted *wanted = key;
    return span_equal(shard_labels_text(wanted->topic, partition_of(item)), wanted->name);
}

/* Returns the partition of a named topic that has this name or former name, or -1. */
static int32_t find_text(const struct topic *topic, struct span name)
{
    if (name.len > LIMIT_SHARD_NAME_BYTES) {
        return -1;
    }
    struct wanted wanted = {topic, name};
    return partition_of(table_find(&topic->labels->by_name, key_hash(name), has_name, &wanted));
}

int32_t shard_names_find(const struct topic *topic, struct span name)
{
    if (topic->labels == NULL) {
        return read_number(name, topic->partitions_count);
    }
    int32_t partition = find_text(topic, name);
    if (partition < 0 || shard_names_phase(topic, partition) == SHARD_VACANT) {
        return -1;
    }
    return partition;
}

int32_t shard_names_find_former(const struct topic *topic, struct span name)
{
    if (topic->labels == NULL) {
        return -1;
    }
    int32_t partition = find_text(topic, name);
    if (partition < 0 || shard_names_phase(topic, partition) != SHARD_VACANT) {
        return -1;
    }
    return partition;
}
