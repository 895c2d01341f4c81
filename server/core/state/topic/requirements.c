#include "server/core/state/topic/requirements.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/row_hash.h"

static_assert(LIMIT_TOPIC_LABELS == 64, "a mask has a bit for each label");

static const uint64_t no_labels = 0; /* [replicated] */
#define MASKS ((struct paged_kind){sizeof no_labels, &no_labels})

static struct span text_of(const struct required_labels *labels, int bit)
{
    return span_of(labels->at[bit].text, labels->at[bit].len);
}

/* ---- Reading ---- */

uint64_t requirements_bit(const struct topic *topic, struct span label)
{
    if (topic == nullptr || topic->requirements == nullptr) {
        return 0;
    }
    for (uint64_t left = topic->requirements->used; left != 0; left &= left - 1) {
        int bit = __builtin_ctzll(left);
        if (span_equal(text_of(&topic->requirements->labels, bit), label)) {
            return UINT64_C(1) << bit;
        }
    }
    return 0;
}

uint64_t requirements_of(const struct topic *topic, int32_t partition)
{
    if (topic->requirements == nullptr) {
        return 0;
    }
    return *(const uint64_t *)paged_at(&topic->requirements->masks, MASKS, partition);
}

static int by_bytes(const void *left, const void *right)
{
    return span_compare(*(const struct span *)left, *(const struct span *)right);
}

int32_t requirements_list(const struct topic *topic,
                          uint64_t mask,
                          struct span labels[LIMIT_TOPIC_LABELS])
{
    int32_t count = 0;
    for (; mask != 0; mask &= mask - 1) {
        labels[count++] = text_of(&topic->requirements->labels, __builtin_ctzll(mask));
    }
    qsort(labels, (size_t)count, sizeof *labels, by_bytes);
    return count;
}

uint64_t requirements_met(const struct required_labels *required,
                          struct span labels,
                          struct span rack)
{
    uint64_t met = 0;
    for (int bit = 0; bit < LIMIT_TOPIC_LABELS; bit++) {
        bool is_used = required->at[bit].shards > 0;
        if (is_used && label_is_offered(labels, rack, text_of(required, bit))) {
            met |= UINT64_C(1) << bit;
        }
    }
    return met;
}

bool requirements_are(const struct topic *topic, int32_t partition, struct span list)
{
    uint64_t mask = 0;
    struct span label;
    while (label_list_next(&list, &label)) {
        uint64_t bit = requirements_bit(topic, label);
        if (bit == 0) {
            return false;
        }
        mask |= bit;
    }
    return mask == requirements_of(topic, partition);
}

/* ---- Changing ---- */

static bool is_added(const struct label_count *count, struct span label)
{
    for (int32_t i = 0; i < count->added_count; i++) {
        if (span_equal(count->added[i], label)) {
            return true;
        }
    }
    return false;
}

bool requirements_count(const struct topic *topic, struct label_count *count, struct span list)
{
    bool has_any = topic != nullptr && topic->requirements != nullptr;
    int32_t used = has_any ? __builtin_popcountll(topic->requirements->used) : 0;
    struct span label;
    while (label_list_next(&list, &label)) {
        if (requirements_bit(topic, label) != 0 || is_added(count, label)) {
            continue;
        }
        if (used + count->added_count == LIMIT_TOPIC_LABELS) {
            return false;
        }
        count->added[count->added_count++] = label;
    }
    return true;
}

static uint64_t add_label(struct topic *topic, struct span label)
{
    if (topic->requirements == nullptr) {
        topic->requirements = memory_new(sizeof *topic->requirements);
    }
    struct requirements *requirements = topic->requirements;
    ensure(requirements->used != UINT64_MAX && label_is_legal(label));
    int bit = __builtin_ctzll(~requirements->used);
    requirements->labels.at[bit].len = (uint8_t)label.len;
    memcpy(requirements->labels.at[bit].text, label.data, label.len);
    requirements->used |= UINT64_C(1) << bit;
    return UINT64_C(1) << bit;
}

uint64_t requirements_number(struct topic *topic, struct span list)
{
    uint64_t mask = 0;
    struct span label;
    while (label_list_next(&list, &label)) {
        uint64_t bit = requirements_bit(topic, label);
        if (bit == 0) {
            bit = add_label(topic, label);
        }
        mask |= bit;
    }
    return mask;
}

/* It does not depend on the numbers of the labels. */
static uint64_t hash_of(const struct topic *topic, int32_t partition, uint64_t mask)
{
    uint64_t sum = 0;
    for (; mask != 0; mask &= mask - 1) {
        uint64_t hash = hash_word(hash_begin(ROW_HASH_REQUIREMENTS), topic->id);
        hash = hash_word(hash, (uint64_t)partition);
        hash = hash_span(hash, text_of(&topic->requirements->labels, __builtin_ctzll(mask)));
        sum += hash_end(hash);
    }
    return sum;
}

static void count_shard(struct requirements *requirements, uint64_t mask, int32_t change)
{
    for (; mask != 0; mask &= mask - 1) {
        int bit = __builtin_ctzll(mask);
        requirements->labels.at[bit].shards += change;
        if (requirements->labels.at[bit].shards == 0) {
            requirements->used &= ~(UINT64_C(1) << bit);
        }
    }
}

uint64_t requirements_set(struct cow *cow, struct topic *topic, int32_t partition, uint64_t mask)
{
    uint64_t old = requirements_of(topic, partition);
    if (mask == old) {
        return 0;
    }

    struct requirements *requirements = topic->requirements;
    uint64_t hash_change = hash_of(topic, partition, mask) - hash_of(topic, partition, old);
    requirements->hash += hash_change;
    uint64_t *stored =
        paged_edit(cow, &requirements->masks, MASKS, partition, topic->partitions_count);
    *stored = mask;
    count_shard(requirements, mask & ~old, 1);
    count_shard(requirements, old & ~mask, -1);

    if (requirements->used == 0) {
        requirements_drop_pages(cow, topic);
        requirements_drop_version(cow, topic);
        topic->requirements = nullptr;
    }
    return hash_change;
}

/* ---- Versions ---- */

struct requirements *requirements_copy(const struct topic *topic)
{
    if (topic->requirements == nullptr) {
        return nullptr;
    }
    struct requirements *copy = memory_copy(topic->requirements, sizeof *copy);
    copy->masks = paged_copy(&topic->requirements->masks);
    return copy;
}

void requirements_drop_version(struct cow *cow, const struct topic *topic)
{
    if (topic->requirements != nullptr) {
        paged_drop_version(cow, &topic->requirements->masks, topic->cow_epoch);
        cow_drop(cow, topic->requirements, topic->cow_epoch);
    }
}

void requirements_drop_pages(struct cow *cow, const struct topic *topic)
{
    if (topic->requirements != nullptr) {
        paged_drop_pages(cow, &topic->requirements->masks);
    }
}

void requirements_check(const struct topic *topic)
{
    const struct requirements *requirements = topic->requirements;
    if (requirements == nullptr) {
        return;
    }
    struct requirements sums = {0};
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        uint64_t mask = requirements_of(topic, i);
        sums.used |= mask;
        sums.hash += hash_of(topic, i, mask);
        count_shard(&sums, mask, 1);
    }
    ensure(sums.used == requirements->used && sums.used != 0);
    ensure(sums.hash == requirements->hash);
    for (int bit = 0; bit < LIMIT_TOPIC_LABELS; bit++) {
        ensure(sums.labels.at[bit].shards == requirements->labels.at[bit].shards);
    }
}
