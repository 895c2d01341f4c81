/* Changes the labels and the lineage of shards, and keeps the state's hash and totals up to date.
 * Every [topic] must come from state_edit_topic(). */
#ifndef SERVER_CORE_STATE_APPLY_SHARD_EDIT_H
#define SERVER_CORE_STATE_APPLY_SHARD_EDIT_H

#include "server/core/state/apply/apply.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/shard_names.h"

/* ---- shard_edit.c ---- */

/* The time of the batch, clamped so that adding LIMIT_SHARD_REST_MS cannot overflow. */
int64_t shard_edit_now_ms(const struct state *state);

void shard_edit_label(struct state *state,
                      struct topic *topic,
                      int32_t partition,
                      struct shard_label label);
/* Replaces the shard, except for its count of children. Updates that of its old and new parents. */
void shard_edit_set(struct state *state, struct topic *topic, int32_t partition, struct shard to);

/* Creates a shard at the first reusable partition from [first] on, and returns that. There must be
 * one, and no shard may have the name. */
int32_t shard_edit_create(struct state *state,
                          struct topic *topic,
                          int32_t first,
                          struct span name);
/* Marks a shard as ending. Records shards_cleared and shards_freed do the rest. */
void shard_edit_delete(struct state *state, struct topic *topic, int32_t partition);
/* Forgets the name of a deleted shard. Its links stay until shard_unlink_vacant(). */
void shard_edit_drop_former_name(struct state *state, struct topic *topic, int32_t partition);
/* Marks a stream shard as unlisted, even a deleted one. Any other shard must be live, and stops. */
void shard_edit_unlist(struct state *state, struct topic *topic, int32_t partition);
/* Undoes that. Returns false if the shard was not unlisted. */
bool shard_edit_relist(struct state *state, struct topic *topic, int32_t partition);
/* Reserves a vacant number while a link or the stream's listing names it. After that, begins the
 * delay before its reuse: R26 (names). Does nothing unless the partition is vacant. */
void shard_edit_update_reuse(struct state *state, struct topic *topic, int32_t partition);

/* ---- shard_require.c ---- */

/* KAFKA_NONE, or why the record's requirements cannot be applied. [topic] may be NULL. */
int16_t shard_require_check(const struct topic *topic, const struct record_shards_named *record);
/* Makes a shard require exactly the labels of a checked [list], unless that is null. Returns
 * whether that is a change. */
bool shard_require_set(struct state *state,
                       struct topic *topic,
                       int32_t partition,
                       struct span list);
/* Adds the requirements of [parent] to those of [child]. */
void shard_require_inherit(struct state *state, struct topic *topic, int32_t child, int32_t parent);
/* Makes the groups place the topic's shards again. Call it after state_raise_shards_version(). */
void shard_require_publish(struct state *state, struct topic *topic);

/* ---- shard_link.c ---- */

/* Stores what is declared of a live shard, without linking it. */
void shard_link_declare(struct state *state,
                        struct topic *topic,
                        int32_t partition,
                        const struct shard_declaration *declaration);
/* Links a new shard to those of its declared parents that the topic has, and seals them. */
void shard_link_parents(struct state *state,
                        struct topic *topic,
                        int32_t child,
                        const struct shard_declaration *declaration);

/* Gives a new shard the parents of the deleted stream shard whose name it has taken, and detaches
 * that one's children. shard_link_late_parents() must follow, which links them to the new one.
 * All calls for a record share one [index], which starts zeroed. It is built when it is needed. */
void shard_link_replace(struct state *state,
                        struct topic *topic,
                        struct lineage_index *index,
                        int32_t deleted,
                        int32_t created);
/* Links the shards with these [names] to children that were declared before them, and makes their
 * descendants wait in all groups. Returns the number of links. Makes none if they would form a
 * cycle. O(partitions), and O(groups) if there is such a child. */
int32_t shard_link_late_parents(struct state *state,
                                struct topic *topic,
                                const struct span *names,
                                int32_t count);

/* ---- shard_unlink.c ---- */

/* Removes the links of vacant partitions that are no longer needed, so that their numbers can be
 * reused. O(partitions). */
void shard_unlink_vacant(struct state *state, struct topic *topic);

#endif
