/* The layout of struct state and the functions that modify it. Only files below state/ may include
 * this header, so that request handlers cannot write to the state. */
#ifndef SERVER_CORE_STATE_STATE_EDIT_H
#define SERVER_CORE_STATE_STATE_EDIT_H

#include "rpc/base/arena.h"
#include "server/core/containers/cow.h"
#include "server/core/containers/cow_array.h"
#include "server/core/containers/deadline.h"
#include "server/core/containers/fair_share.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/table.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/offsets/offset_row.h"
#include "server/core/state/records/record.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/security/acls.h"
#include "server/core/state/security/quotas.h"
#include "server/core/state/state.h"

/* One part of a split record: R8 (large decisions). */
struct staged {
    struct staged *next;
    uint64_t id; /* from the replicated counter, so parts are in this order */
    uint64_t group;
    uint32_t cow_epoch;
    uint64_t hash;
    size_t len;
    uint8_t body[];
};

struct state {
    struct state_totals totals;
    struct usage_ledger usage;
    uint64_t next_id;   /* the next group, member or topic id: R7 (interned ids) */
    uint64_t rows_hash; /* the sum of the hashes of all rows */

    struct sorted_array groups; /* struct group_slot */
    struct table groups_by_name;
    struct cow_array group_rows; /* struct group */
    struct sorted_array topics;  /* struct topic */
    struct table topics_by_name;
    struct table topics_by_id;
    struct table topics_by_uuid;
    /* Node-local: the last topics_version that affected all groups, and each filter bit. */
    uint64_t touched_all;
    uint64_t touched[STATE_FILTER_BITS];
    struct sorted_array nodes;   /* struct node */
    struct kafka_cluster *kafka; /* NULL: none */
    struct sorted_array users;   /* struct user */
    struct table users_by_name;
    uint64_t users_hash;      /* the sum of their hashes */
    uint64_t user_revoked_at; /* node-local; see user_revocations() */
    struct staged *staged;
    struct staged **staged_last;
    struct acls acls;
    struct quotas quotas;
    struct group_routes routes;
    struct deleted_offsets *deleted_offsets; /* for state_sweep_offsets() */
    struct fair_share histories;             /* the bytes of all rebalance histories */
    struct fair_share owner_histories;       /* likewise */
    struct snapshot_reader *ahead;           /* state_read_ahead() */
    struct state *former;                    /* replaced by a snapshot, and not yet swept */
    uint64_t former_at;                      /* the sweep's cursor in its groups */
    uint64_t dropped_at; /* cursor in [topics] while this state is being dropped */

    struct cow cow;
    struct state_events events;
    void *events_ctx;
    struct owners_observer observer;
    struct rebalance_edit *rebalance_edit; /* the rebalance history entry being built;
                                            * NULL between proposals */
    uint64_t topics_version_before;        /* before the current proposal */
    struct arena arena;                    /* for the record that is being applied */
};

/* ---- offsets/offsets_edit.c ---- */

/* Reserves capacity for [count] rows in total. */
void offsets_reserve(struct offsets *offsets, uint32_t count);
/* Returns a writable pointer to row number [row]. */
struct offset_row *offsets_edit(struct cow *cow, struct offsets *offsets, uint32_t row);
/* Returns a zeroed row for a partition that has none. */
struct offset_row *offsets_add(struct cow *cow,
                               struct offsets *offsets,
                               uint64_t topic,
                               int32_t partition);
/* Removes a row. The caller has called offset_row_drop(). */
void offsets_remove(struct cow *cow, struct offsets *offsets, const struct offset_row *row);
/* Returns a new version and drops [old], which was created in [cow_epoch]. */
struct offsets offsets_copy(struct cow *cow, const struct offsets *old, uint32_t cow_epoch);
/* Drops up to [max] rows of a version, and the version with its last row. Returns how many. Only
 * [*offsets] itself changes, so it may be a copy of the struct that a snapshot reads. */
uint32_t offsets_drop(struct cow *cow, struct offsets *offsets, uint32_t cow_epoch, uint32_t max);

/* ---- state_offsets.c: [group] must come from state_edit_group() ---- */

struct offset_before {
    bool was_there;
    bool is_cursor;
    int64_t offset;
    int64_t commit_ms;
};
/* Inserts or replaces the offset of a partition, and returns the previous one. */
struct offset_before state_put_offset(struct state *state,
                                      struct group *group,
                                      uint64_t topic,
                                      int32_t partition,
                                      const struct offset_value *value);
void state_remove_offset(struct state *state, struct group *group, const struct offset_row *row);
/* The result of state_sum_offsets(), without a scan of a large table. */
struct offsets_sums state_offsets_sums(const struct group *group);
/* Removes all offsets of a group that is about to be dropped, in O(1). state_sweep_offsets() frees
 * them later, up to [max] rows per call. */
void state_remove_offsets(struct state *state, const struct group *group);
void state_sweep_offsets(struct state *state, struct cow *cow, uint32_t max);
/* O(rows). */
struct offsets_sums state_sum_offsets(const struct group *group);

/* ---- group/member.c ---- */

/* Allocates a member for [group], without adding it. */
struct member *member_new(struct cow *cow,
                          const struct group *group,
                          const struct member_state *from);
/* Copies a member without recomputing its hash. */
struct member *member_clone(struct cow *cow, const struct member *member);
void member_drop(struct cow *cow, struct member *member); /* accepts NULL */
/* Computes what member_hash() must return. */
uint64_t member_compute_hash(const struct member *member, uint64_t group);
/* For group_assign_member(): stores a copy of [assignment] and completes the hash. */
void member_assign(struct cow *cow, struct member *member, struct span assignment);

/* ---- group/group_index.c ---- */

struct group_index;
enum { GROUP_SEARCHED_MAX = 16 }; /* a group with more members and pending ids has an index */
/* Call these on every change, even in a small group. They build the index on demand. */
void group_index_add_member(struct group *group, struct member *member);
void group_index_remove_member(struct group *group, const struct member *member);
void group_index_clear_members(struct group *group);
/* Takes ownership of the index of [from], after its members were moved to the empty [group]. */
void group_index_adopt(struct group *group, struct group *from);
void group_index_add_pending(struct group *group, int32_t at);
void group_index_remove_pending(struct group *group, int32_t at);
void group_index_free(struct group *group);

/* ---- group/group_version.c ---- */

/* The group borrows [name] until state_add_group(). */
struct group *group_new(struct cow *cow, uint64_t id, struct span name);
struct group *group_copy(struct cow *cow, const struct group *group);
/* Drops a version that was replaced by a copy, but nothing that the copy shares with it. */
void group_drop_version(struct cow *cow, struct group *group);
/* Drops a group and everything it owns, except its offsets and histories. */
void group_drop(struct cow *cow, struct group *group);
uint64_t group_hash(const struct group *group);

/* ---- group_edit.c: [group] must come from state_edit_group() ---- */

/* Appends [member] and takes ownership of it. */
void group_add_member(struct group *group, struct member *member);
/* Replaces and drops [old]. */
void group_replace_member(struct cow *cow,
                          struct group *group,
                          const struct member *old,
                          struct member *member);
/* Sets the assignment of a member that has none. It writes even to a frozen member, which is safe
 * because a view reads no assignments if its version of the group has none. */
void group_assign_member(struct cow *cow,
                         struct group *group,
                         struct member *member,
                         struct span assignment);
/* Replaces all members by those of [from], which has no pending ids. This empties [from]. */
void group_adopt_members(struct cow *cow, struct group *group, struct group *from);
/* Removes the members with these ids. Returns how many there were. */
int32_t group_remove_members(struct cow *cow,
                             struct group *group,
                             const uint64_t *ids,
                             int32_t count);
void group_clear_members(struct cow *cow, struct group *group);
void group_add_pending(struct cow *cow,
                       struct group *group,
                       struct span member_id,
                       int32_t session_timeout_ms);
bool group_remove_pending(struct cow *cow, struct group *group, struct span member_id);
void group_set_text(struct cow *cow, struct span *field, struct span value);
/* Returns the writable extension, allocating it if necessary. */
struct group_ext *group_edit_ext(struct group *group);
void group_set_protocol_type(struct cow *cow, struct group *group, struct span type);
void group_set_protocol_name(struct cow *cow, struct group *group, struct span name);
uint64_t pending_hash(const struct pending_member *pending, uint64_t group);

/* ---- topic/topic.c, node.c ---- */

struct topic *topic_new(struct cow *cow,
                        uint64_t id,
                        struct span name,
                        const struct uuid *uuid,
                        int32_t partitions_count);
struct topic *topic_copy(struct cow *cow, const struct topic *topic);
/* Drops a version that was replaced by a copy, but nothing that the copy shares with it. */
void topic_drop_version(struct cow *cow, struct topic *topic);
void topic_drop(struct cow *cow, struct topic *topic);
void topic_grow(const struct cow *cow, struct topic *topic, int32_t partitions_count);
/* The caller updates the hash. */
static inline int64_t *topic_edit_high(struct cow *cow, struct topic *topic, int32_t partition)
{
    return paged_edit(cow, &topic->high_offsets, TOPIC_HIGHS, partition, topic->partitions_count);
}
uint64_t topic_hash(const struct topic *topic);
/* The topic's hash without the per-partition terms. */
uint64_t topic_head_hash(const struct topic *topic);
/* The term for one partition's high offset. */
static inline uint64_t topic_high_hash(uint64_t topic, int32_t partition, int64_t offset)
{
    if (offset == 0) {
        /* Partitions without an offset add nothing, so that a new topic costs nothing per
         * partition. */
        return 0;
    }
    uint64_t hash = hash_begin(ROW_HASH_HIGH_OFFSET);
    hash = hash_word(hash, topic);
    hash = hash_word(hash, (uint32_t)partition);
    hash = hash_word(hash, (uint64_t)offset);
    return hash_end(hash);
}
uint64_t node_hash(const struct node *node);

/* ---- kafka_cluster.c ---- */

/* Replaces the cluster metadata with a copy of the valid [fields]; NULL removes it. */
void kafka_cluster_set(struct state *state, const struct record_kafka_cluster *fields);

/* ---- group/group_shards.c ---- */

/* Replaces the group's shard state with a deep copy of [next]. */
void group_shards_set(struct cow *cow, struct group *group, struct group_shards next);
void group_shards_drop(struct cow *cow, struct group_shards *shards); /* accepts NULL */
/* Aborts if a set is not sorted, or if the hash is wrong. */
void group_shards_check(const struct group *group);

/* ---- group/group_seek.c ---- */

/* Replaces the group's seek with a deep copy of the valid [from], which may borrow from it. */
void group_seek_set(struct cow *cow, struct group *group, const struct seek_state *from);
void group_seek_drop(struct cow *cow, struct group_seek *seek); /* accepts NULL */

/* ---- group/group_policy_edit.c ---- */

/* Replaces the group's policy with a deep copy of the valid [rules]. */
void group_policy_set(struct cow *cow, struct group *group, struct policy_rules rules);
void group_policy_drop(struct cow *cow, struct group_policy *policy); /* accepts NULL */
/* Removes the rules that are not live. Returns whether there were any. */
bool group_policy_prune(struct state *state, struct group *group);
/* Adds the topic's POLICY_SEEK rule if it is missing, and accounts for it. */
void group_policy_note_seek(struct state *state, struct group *group, uint64_t topic);

/* ---- topic/lineage_edit.c ---- */

struct shard;
/* Both accept NULL. */
struct lineage *lineage_copy(const struct lineage *lineage);
void lineage_drop_version(struct cow *cow, struct lineage *lineage, uint32_t cow_epoch);
/* Replaces a shard and updates the derived counts, but no hash. The topic must have a lineage.
 * Invalidates pointers to its shards. */
void lineage_set(struct cow *cow, struct topic *topic, int32_t partition, struct shard to);
/* One shard's contribution to the topic's hash. */
uint64_t lineage_hash(uint64_t topic, int32_t partition, const struct shard *shard);
/* Adds a parent to a copy of a shard, unless it has that one. Returns false if it has no room. */
bool lineage_add_parent(struct shard *shard, int32_t parent);
/* Call lineage_restore() for each partition of a new topic, and lineage_is_valid() once it has its
 * labels too. Both return false if the shards break an invariant. */
bool lineage_restore(struct cow *cow,
                     struct topic *topic,
                     int32_t partition,
                     const struct shard *from);
bool lineage_is_valid(const struct topic *topic);
/* Aborts if derived data is wrong. */
void lineage_check(const struct topic *topic);

/* ---- staged_records.c ---- */

/* Keeps a copy of a part. */
void state_stage(struct state *state, uint64_t id, uint64_t group, struct span body);
/* Drops the parts of a group; of all groups if [group] is 0. */
void state_drop_staged(struct state *state, uint64_t group);
uint64_t staged_hash(const struct staged *staged);

/* ---- state.c: these maintain the totals, the indexes and the hash ---- */

/* Adds to the totals and to the account's usage, or subtracts from them ([sign] -1). */
void state_count_usage(struct state *state, uint64_t account, struct usage usage, int sign);
struct group_slot *state_add_group(struct state *state, struct group *group);
void state_remove_group(struct state *state, struct group_slot *slot);
/* Returns a writable version of the group, copying it if it is frozen. Call state_update_group()
 * afterwards, unless only offsets have changed. */
struct group *state_edit_group(struct state *state, struct group_slot *slot);
/* Updates the group's version, its hash and the totals. It had [members_before] members before the
 * change. */
void state_update_group(struct state *state, struct group *group, int32_t members_before);
/* Like state_update_group(), but keeps the group's version. */
void state_account_group(struct state *state, struct group *group, int32_t members_before);
void state_add_topic(struct state *state, struct topic *topic);
void state_remove_topic(struct state *state, struct topic *topic);
/* Returns a writable version of the topic. Call state_update_topic() afterwards. */
struct topic *state_edit_topic(struct state *state, const struct topic *topic);
/* Adds partitions to a writable topic and updates its hash. */
void state_grow_topic(struct state *state, struct topic *topic, int32_t partitions_count);
/* Adds [change] to the hashes of a writable topic and of the state. */
static inline void state_rehash_topic(struct state *state, struct topic *topic, uint64_t change)
{
    topic->hash += change;
    state->rows_hash += change;
}
/* Updates a topic's version and hash after partitions were added or sealed. */
void state_update_topic(struct state *state, struct topic *topic);
void state_set_node(struct state *state, struct node *node);
void state_remove_node(struct state *state, uint64_t id); /* The node must exist. */
/* Takes ownership of [former], the previous contents of [state], and frees it incrementally. */
void state_retire(struct state *state, struct state *former);
/* Frees about [max] of its rows, and everything else after the last group and topic. */
void state_sweep_former(struct state *state, size_t max);
/* Advances topics_version because the assignable partitions have changed. */
void state_touch_topics(struct state *state);
/* The same, if only the names of one topic have changed. */
void state_touch_names(struct state *state, uint64_t topic);
/* Gives a writable topic a new shards_version, because shards were created, deleted or sealed. */
void state_raise_shards_version(struct state *state, struct topic *topic);
/* Computes totals.hash. */
void state_update_hash(struct state *state);

#endif
