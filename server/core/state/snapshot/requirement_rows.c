#include "server/core/state/snapshot/requirement_rows.h"

#include "rpc/base/memory.h"
#include "server/core/state/topic/requirements.h"
#include "server/core/state/topic/shard_names.h"

/* Replaces each bit of [mask] by its item of [bits]. */
static uint64_t renumber(uint64_t mask, const uint64_t bits[LIMIT_TOPIC_LABELS])
{
    uint64_t result = 0;
    for (; mask != 0; mask &= mask - 1) {
        result |= bits[__builtin_ctzll(mask)];
    }
    return result;
}

void requirement_rows_fill(const struct topic *topic,
                           struct snapshot_topic *row,
                           struct arena *arena)
{
    row->requirements_version = topic->requirements_version;
    if (topic->requirements == nullptr) {
        return;
    }

    struct span labels[LIMIT_TOPIC_LABELS];
    int32_t count = requirements_list(topic, topic->requirements->used, labels);
    uint64_t bits[LIMIT_TOPIC_LABELS] = {0};
    uint8_t *text = arena_alloc_raw(arena, (size_t)count * (LIMIT_LABEL_BYTES + 1));
    uint8_t *at = text;
    for (int32_t i = 0; i < count; i++) {
        bits[__builtin_ctzll(requirements_bit(topic, labels[i]))] = UINT64_C(1) << i;
        memory_put(&at, labels[i]);
        *at++ = ',';
    }
    row->required_labels = span_of(text, (size_t)(at - text) - 1);

    for (int32_t i = 0; i < row->labels_count; i++) {
        row->labels[i].requirements = renumber(requirements_of(topic, i), bits);
    }
}

/* The mask of all labels in the list, or 0 unless they are legal, sorted and within the limit. */
static uint64_t valid_labels(struct span list)
{
    uint64_t all = 0;
    struct span previous = SPAN_EMPTY;
    struct span label;
    while (label_list_next(&list, &label)) {
        if (all == UINT64_MAX || !label_is_legal(label) || span_compare(previous, label) >= 0) {
            return 0;
        }
        all = all << 1 | 1;
        previous = label;
    }
    return all;
}

bool requirement_rows_restore(struct cow *cow,
                              const struct snapshot_topic *row,
                              struct topic *topic)
{
    topic->requirements_version = row->requirements_version;
    uint64_t used = 0;
    for (int32_t i = 0; i < row->labels_count; i++) {
        if (row->labels[i].requirements != 0 && row->labels[i].phase == SHARD_VACANT) {
            return false;
        }
        used |= row->labels[i].requirements;
    }
    if (used == 0) {
        return row->required_labels.len == 0;
    }
    if (used != valid_labels(row->required_labels)) {
        return false;
    }

    /* A topic without labels numbers them in the order of the list, so the masks stay valid. */
    requirements_number(topic, row->required_labels);
    for (int32_t i = 0; i < row->labels_count; i++) {
        requirements_set(cow, topic, i, row->labels[i].requirements);
    }
    return true;
}
