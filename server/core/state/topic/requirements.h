/* The labels (label_list.h) that a named shard requires of its owner.
 *
 * A topic numbers the labels that its shards require, so a set of them is a *mask* with one bit for
 * each. A mask is valid for its topic until the next apply. The numbers may differ between nodes.
 */
#ifndef SERVER_CORE_STATE_TOPIC_REQUIREMENTS_H
#define SERVER_CORE_STATE_TOPIC_REQUIREMENTS_H

#include "server/core/state/topic/label_list.h"
#include "server/core/state/topic/topic.h"

/* The labels of a topic, by their bits. */
struct required_labels {
    struct required_label {
        int32_t shards; /* that require it; 0: the bit is unused */
        uint8_t len;
        uint8_t text[LIMIT_LABEL_BYTES];
    } at[LIMIT_TOPIC_LABELS];
};

/* A topic has this only while one of its shards requires something. */
struct requirements {
    struct paged masks; /* per partition */
    uint64_t used;      /* the union of the masks */
    uint64_t hash;      /* included in the topic's hash */
    struct required_labels labels;
};

/* The mask of one label; 0: no shard requires it. [topic] may be NULL. */
uint64_t requirements_bit(const struct topic *topic, struct span label);
/* The mask of the labels that the shard requires. */
uint64_t requirements_of(const struct topic *topic, int32_t partition);
/* Writes the labels of a mask in bytewise order, and returns their number. */
int32_t requirements_list(const struct topic *topic,
                          uint64_t mask,
                          struct span labels[LIMIT_TOPIC_LABELS]);
/* The mask of the required labels that a member with this label list and this rack has. */
uint64_t requirements_met(const struct required_labels *required,
                          struct span labels,
                          struct span rack);
/* Whether the shard requires exactly the labels of [list]. */
bool requirements_are(const struct topic *topic, int32_t partition, struct span list);

/* ---- For use within state/ and topics/ ---- */

/* The labels that a topic would have after a change. Zero it. */
struct label_count {
    struct span added[LIMIT_TOPIC_LABELS];
    int32_t added_count;
};
/* Counts the labels of [list] that are new to [topic], which may be NULL. Returns false if the
 * topic would have more than LIMIT_TOPIC_LABELS. */
[[nodiscard]] bool requirements_count(const struct topic *topic,
                                      struct label_count *count,
                                      struct span list);

/* Returns the mask of a legal [list], and numbers its new labels, for which the topic must have
 * room. requirements_set() must then give each of them to a shard. */
uint64_t requirements_number(struct topic *topic, struct span list);
/* Replaces the shard's mask, and returns the change of the topic's hash. */
uint64_t requirements_set(struct cow *cow, struct topic *topic, int32_t partition, uint64_t mask);

/* These do nothing for a topic without requirements. */
struct requirements *requirements_copy(const struct topic *topic);
void requirements_drop_version(struct cow *cow, const struct topic *topic);
void requirements_drop_pages(struct cow *cow, const struct topic *topic);
/* Aborts if derived data is wrong. */
void requirements_check(const struct topic *topic);

#endif
