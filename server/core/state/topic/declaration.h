/* Compares the shards that a client declares, each with the names of its parents, with a topic. The
 * leader does this to validate a request, and apply does it again: R5 (conditional decisions).
 *
 * A declared parent may be unknown, because it has expired or because a listing was incomplete. So
 * a shard remembers a *key* of each parent's name, by which it finds a parent that comes later.
 *
 * An export has only the keys of such parents. An import therefore declares the shard a second
 * time, with keys instead of names. That replaces the shard's keys, and keeps its links. */
#ifndef SERVER_CORE_STATE_TOPIC_DECLARATION_H
#define SERVER_CORE_STATE_TOPIC_DECLARATION_H

#include "server/core/state/records/record.h"
#include "server/core/state/topic/lineage.h"

struct declaration_index;

/* Item [i] of a request's or a record's [count] declarations. If there are none, every name is
 * plain: it is no stream shard, and has no parents. */
const struct shard_declaration *declaration_at(const struct shard_declaration *declarations,
                                               int32_t count,
                                               int32_t i);

/* A 64-bit hash that is the same on all nodes, and never 0. */
uint64_t declaration_key(struct span name);

/* Whether the declaration has the keys of the parents instead of their names. */
bool declaration_is_by_keys(const struct shard_declaration *declaration);

/* Whether the declaration makes a stream shard of a live one that was created by name alone. Such
 * a shard accepts any parents, or else one mistaken creation would fail every later listing. */
bool declaration_adopts(const struct topic *topic,
                        int32_t partition,
                        const struct shard_declaration *declaration);

/* Returns the partition of the shard with this name, or -1. With [is_stream] it also finds a
 * deleted stream shard, which must not be created and read again. [topic] may be NULL. */
int32_t declaration_find(const struct topic *topic, struct span name, bool is_stream);

/* These return the partition that deleting or unlisting this name would change, or -1. Unlisting
 * also applies to a deleted shard whose name is remembered. [topic] may be NULL. */
int32_t declaration_find_deletable(const struct topic *topic, struct span name);
int32_t declaration_find_listed(const struct topic *topic, struct span name);
/* Returns the position in [names] of the first live stream shard that is listed, or -1. */
int32_t declaration_find_listed_stream(const struct topic *topic,
                                       const struct span *names,
                                       int32_t count);

/* Whether the shard was declared with a parent of this name, or is linked to one. */
bool declaration_has_parent(const struct topic *topic, int32_t partition, struct span name);

enum declaration_effect {
    DECLARATION_REPEATS,  /* it changes nothing */
    DECLARATION_RELISTS,  /* the shard is unlisted, and otherwise the same */
    DECLARATION_EXTENDS,  /* it makes the shard a stream shard, or changes its parents' keys */
    DECLARATION_CONFLICTS /* the shard has other parents */
};

/* What [declaration] means for the [partition] that declaration_find() has returned. */
enum declaration_effect declaration_compare(const struct topic *topic,
                                            int32_t partition,
                                            const struct shard_declaration *declaration);

/* Whether [declaration] lacks a parent of the live shard that is still listed. With [listing], only
 * the parents in it count. declaration_compare() accepts an omission, since it changes nothing. */
bool declaration_omits_parent(const struct topic *topic,
                              int32_t partition,
                              const struct shard_declaration *declaration,
                              const struct declaration_index *listing);

/* How many partitions the record must add to its topic at [stamp_ms]. */
int32_t declaration_partitions_needed(const struct topic *topic,
                                      const struct record_shards_named *record,
                                      int64_t stamp_ms);

/* Finds the names of a list by their keys. */
struct declaration_index {
    struct declaration_entry *entries;
    int32_t count;
};

/* [yield] may be NULL. */
struct declaration_index declaration_index_build(const struct span *names,
                                                 int32_t count,
                                                 struct arena *arena,
                                                 struct yield *yield);
/* Returns the first position in the list of a name with this key, or -1. O(log count). */
int32_t declaration_index_find(const struct declaration_index *index, uint64_t key);

#endif
