/* Storage for the shard labels of a named topic (shard_names.h). For use within state/ only.
 *
 * Labels and their names are stored in copy-on-write pages, R17 (frozen snapshots), so copying or
 * dropping a topic is O(pages). */
#ifndef SERVER_CORE_STATE_TOPIC_SHARD_LABELS_H
#define SERVER_CORE_STATE_TOPIC_SHARD_LABELS_H

#include "server/core/containers/cow.h"
#include "server/core/containers/table.h"
#include "server/core/state/topic/shard_names.h"

enum { PAGE_LABELS = 64 };

struct label_page {
    uint32_t cow_epoch; /* see containers/cow.h */
    uint32_t text_len;
    struct packed_label {
        int64_t from_ms;
        int64_t unlisted_ms;
        int32_t weight;
        uint16_t at; /* offset in [text] of the name, or if vacant of the former name */
        uint8_t len;
        uint8_t phase;
    } labels[PAGE_LABELS];
    uint8_t text[];
};

struct shard_labels {
    struct shard_counts counts;
    uint64_t hash; /* included in the topic's hash */
    /* An item is a partition plus 1. Only the newest version may use the table. */
    struct table by_name;
    int32_t pages_count;
    struct label_page_ref {
        struct label_page *page;
        int64_t reusable_ms; /* the lowest from_ms of its vacant labels */
        uint64_t live;       /* bitmap of its SHARD_LIVE labels */
    } pages[];
};

/* Adds vacant, immediately usable labels for the topic's new partitions. */
void shard_labels_grow(const struct cow *cow, struct topic *topic);
/* A label's name, or else its former name. */
struct span shard_labels_text(const struct topic *topic, int32_t partition);
/* Replaces a label and returns the hash delta. No other partition may have the same text. A text
 * may point into the topic's labels only if it does not change. */
uint64_t shard_labels_set(struct cow *cow,
                          struct topic *topic,
                          int32_t partition,
                          const struct shard_label *label);

/* These three do nothing for a numbered topic. */
struct shard_labels *shard_labels_copy(const struct topic *topic);
/* Drops the pages and the name index, which all versions share. */
void shard_labels_drop(struct cow *cow, struct topic *topic);
/* Aborts if derived data is wrong. */
void shard_labels_check(const struct topic *topic);

#endif
