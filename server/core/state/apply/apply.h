/* The transitions of the replicated state machine. Each record of records.def has one function,
 * which receives the decoded body.
 *
 * Apply runs on every node and must be deterministic for any record, including an invalid one. A
 * record that cannot be applied changes nothing and sets an error in the apply result. */
#ifndef SERVER_CORE_STATE_APPLY_APPLY_H
#define SERVER_CORE_STATE_APPLY_APPLY_H

#include "server/core/state/state_edit.h"

/* Context for the records of one proposal. */
struct apply {
    struct state *state;
    uint64_t created_group;  /* what group id 0 refers to */
    bool group_existed;      /* that group existed before this proposal */
    uint64_t bumped_group;   /* the group whose epoch this proposal raised */
    uint64_t last_member;    /* what member id 0 refers to in consumer_current */
    uint64_t worker_version; /* the version for this proposal's workers; 0: none yet */
    uint64_t reopened_group; /* the group for apply_offsets_finish(); 0: none */
    struct apply_result result;
    /* Set by the last part of a split proposal: its records, on the heap. Otherwise NULL. */
    uint8_t *reassembled;
    size_t reassembled_len;
};

typedef void apply_fn(struct apply *apply, const void *body);
apply_fn apply_group_created, apply_member_pending, apply_pending_removed, apply_members_removed,
    apply_members_late, apply_member_replaced, apply_group_deleted, apply_generation,
    apply_assignment, apply_offsets, apply_offsets_deleted, apply_offsets_expired,
    apply_topic_created, apply_topic_grown, apply_topic_deleted, apply_node, apply_feature_level,
    apply_shards_sealed, apply_ends_reported, apply_shards_retired, apply_shards_granted,
    apply_group_start, apply_topics_started, apply_group_upgraded, apply_consumer_member,
    apply_consumer_removed, apply_consumer_fenced, apply_consumer_target, apply_consumer_current,
    apply_consumer_patterns, apply_group_downgraded, apply_consumer_rebalance;

apply_fn apply_part, apply_group_claimed, apply_group_policy, apply_seek_begun, apply_seek_ended;
apply_fn apply_kafka_cluster, apply_kafka_topic, apply_kafka_forgotten, apply_outage_ended;
apply_fn apply_quota, apply_acl, apply_user;
apply_fn apply_shards_named, apply_shards_deleted, apply_shards_cleared, apply_shards_freed,
    apply_shards_resharded, apply_shards_unlisted, apply_unlisted_expired;
apply_fn apply_offsets_copied, apply_group_mirrored, apply_group_released, apply_offsets_pending,
    apply_offsets_resolved, apply_group_routed;
apply_fn apply_worker_heartbeat, apply_owner_epoch;

/* ---- Lookups (apply.c). On failure they set the result's error and return NULL. ---- */

/* Also stores the group's id in the result. Fails with [error]. */
struct group_slot *apply_find_group(struct apply *apply, uint64_t group, int16_t error);
/* Fails with INCONSISTENT_GROUP_PROTOCOL for a consumer group (KIP-848). */
struct group_slot *apply_find_classic(struct apply *apply, uint64_t group);
/* Fails with GROUP_ID_NOT_FOUND for a classic group. */
struct group_slot *apply_find_consumer(struct apply *apply, uint64_t group);
const struct topic *apply_find_topic(struct apply *apply, uint64_t topic);

/* ---- Helpers for several record types ---- */

/* Returns the fields of a new member, borrowed from the record. */
struct member_state apply_member_state(const struct record_member *from, uint64_t id);

/* The leader epoch to store with an offset; -1 (none) if the record's is out of range. */
static inline int32_t apply_leader_epoch(const struct record_offset *from)
{
    bool is_valid = from->leader_epoch >= 0 && from->leader_epoch <= INT32_MAX;
    return is_valid ? (int32_t)from->leader_epoch : -1;
}

/* Whether a member may have these ids: it needs a member id, and no member except [old] may have
 * either id. [old] is the member that it replaces, or NULL. */
bool apply_ids_are_free(const struct group *group,
                        const struct member *old,
                        struct span member_id,
                        struct span instance_id);

/* Moves a group to Empty after its last member was removed. */
void apply_empty(struct apply *apply, struct group *group, int32_t members_before);

/* Validates a transactional commit as a whole. Returns an error code of record offsets. */
int16_t apply_validate_transaction(const struct state *state,
                                   const struct group *group,
                                   const struct record_offsets *record);
/* Mark a commit, a deletion or another change as not yet mirrored to Kafka, if the group has been
 * imported. Call the first before storing the commit. */
void apply_offset_sync_committed(struct state *state,
                                 struct group_slot *slot,
                                 const struct record_offsets *record);
void apply_offset_sync_deleted(struct state *state, struct group_slot *slot);
void apply_offset_sync_changed(struct state *state, struct group_slot *slot);
/* Resets the sync state of all groups after the upstream cluster was removed. */
void apply_offset_sync_forgotten(struct state *state);
/* Stores a commit's offsets without validating its member. Returns how many entries it has ignored
 * because of REWIND_IGNORE. */
uint32_t apply_put_offsets(struct state *state,
                           struct group_slot *slot,
                           const struct record_offsets *record);
/* The same for a commit without a member, which it protects from members' earlier commits: R31
 * (seeks). */
void apply_put_seek(struct state *state,
                    struct group_slot *slot,
                    const struct record_offsets *record);
/* Stores the offsets at which the group starts in a topic. */
void apply_put_start(struct state *state,
                     struct group_slot *slot,
                     const struct record_topic_offsets *offsets);
/* As apply_group_policy(), for the pauses that a seek adds or removes. */
void apply_seek_pauses(struct apply *apply, const struct record_group_policy *record);
/* Replaces the group's seek with the valid [from], without its deleted shards. */
void apply_store_seek(struct state *state, struct group_slot *slot, const struct seek_state *from);
/* Applies what a group's new offset means for a shard that can end: R21 (lineage). Call it before
 * storing [offset] (-1: removed) and [is_finished], because it compares them with the stored ones.
 *
 * Take a shard that was split at offset 100. A commit from 80 to 90 changes nothing. At 100 the
 * group has consumed the shard, and its children become assignable, so state_events.shards_changed
 * fires. A seek back to 50 reopens the shard. The event fires again, and a retirement that is in
 * flight is cancelled: R5 (conditional decisions).
 *
 * Returns whether a sealed shard is reopened. Its children must then stop, for which the caller
 * calls apply_revoke_grants(). The topic may have been copied, so look it up again. */
bool apply_shard_offset_change(struct state *state,
                               struct group_slot *slot,
                               uint64_t topic_id,
                               int32_t partition,
                               int64_t offset,
                               bool is_finished);
/* Revokes the grant of every shard with an ancestor that the group has yet to consume: R21
 * (lineage). It visits all granted shards, so call it once, after all changes of a record. */
void apply_revoke_grants(struct state *state, struct group_slot *slot);
/* Call after the last record of a proposal. Revokes the grants that its deleted offsets affect. */
void apply_offsets_finish(struct apply *apply);

enum new_topic { NEW_TOPIC_NUMBERED, NEW_TOPIC_NAMED, NEW_TOPIC_UPSTREAM };
/* Creates a topic as record topic_created does. On failure, sets the error and returns NULL. */
struct topic *apply_new_topic(struct apply *apply,
                              const struct record_topic_created *record,
                              enum new_topic kind);
/* Seals numbered or named shards as record shards_sealed does. [names] are those of the children,
 * or NULL in a numbered topic. On failure, sets the error. */
void apply_seal(struct apply *apply,
                const struct topic *topic,
                const struct record_shards_sealed *record,
                const struct span *names);
/* Replaces the group's shard state with [shards], without those of deleted topics. O(ranges). */
void apply_store_shards(struct state *state, struct group_slot *slot, struct group_shards shards);
/* Returns the [granted] shards without those that need no grant any more. It visits only the topics
 * in which shards have [changed], which must exist. */
struct range_set apply_prune_grants(struct state *state,
                                    const struct range_set *granted,
                                    struct range_set changed);
/* Call when a worker has joined. A start at the earliest offsets has none to store, so the join
 * fixes it without a further record: R34 (start). */
void apply_start_joined(struct state *state,
                        struct group_slot *slot,
                        const struct record_consumer_member *record);
/* Call after offsets of these [topics] were deleted, whose ids ascend. The group has left those in
 * which it has none left, and its next subscription starts anew there. */
void apply_start_forget_unused(struct state *state,
                               struct group_slot *slot,
                               const uint64_t *topics,
                               int32_t count);
/* Returns whether to store a commit to a named shard. May replace [*topic] by a writable copy. */
bool apply_named_commit(struct state *state,
                        const struct topic **topic,
                        const struct group *group,
                        uint64_t member,
                        const struct record_offset *offset);

#endif
