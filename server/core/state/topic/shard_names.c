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
    for (int32_t at = first; at < end; at += PAGE_LABELS - at % PAGE_LABELS) {
        uint64_t others = ~topic->labels->pages[at / PAGE_LABELS].live >> at % PAGE_LABELS;
        if (others != 0) {
            at += __builtin_ctzll(others);
            return min(at, end);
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
    struct span text = shard_labels_text(topic, partition);
    bool is_vacant = label->phase == SHARD_VACANT;
    return (struct shard_label){
        .phase = (enum shard_phase)label->phase,
        .name = is_vacant ? SPAN_EMPTY : text,
        .weight = label->weight,
        .from_ms = label->from_ms,
        .former_name = is_vacant ? text : SPAN_EMPTY,
    };
}

struct shard_counts shard_names_counts(const struct topic *topic)
{
    return topic->labels != NULL ? topic->labels->counts
                                 : (struct shard_counts){.live = topic->partitions_count};
}

int32_t shard_names_next_reusable(const struct topic *topic, int32_t first, int64_t stamp_ms)
{
    for (int32_t at = first; at < topic->partitions_count; at++) {
        const struct label_page_ref *ref = &topic->labels->pages[at / PAGE_LABELS];
        const struct packed_label *label = &ref->page->labels[at % PAGE_LABELS];
        if (ref->reusable_ms > stamp_ms) {
            at |= PAGE_LABELS - 1;
        } else if (label->phase == SHARD_VACANT && label->from_ms <= stamp_ms) {
            return at;
        }
    }
    return topic->partitions_count;
}

int32_t shard_names_partitions_needed(const struct topic *topic, int32_t count, int64_t stamp_ms)
{
    for (int32_t at = 0; count > 0; at++, count--) {
        at = shard_names_next_reusable(topic, at, stamp_ms);
        if (at == topic->partitions_count) {
            break;
        }
    }
    return count;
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
    return name.len > 1 && name.data[0] == '0' ? -1 : (int32_t)decimal_parse(name, count - 1);
}

struct span shard_names_of(const struct topic *topic,
                           int32_t partition,
                           struct shard_digits *digits)
{
    return topic->labels == NULL ? shard_names_number(partition, digits)
                                 : shard_names_label(topic, partition).name;
}

struct wanted {
    const struct topic *topic;
    struct span name;
};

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
