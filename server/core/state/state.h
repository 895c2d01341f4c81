/* The coordinator's replicated state machine (Raft thesis, section 2.1). Only state_apply() and
 * state_restore() change it; request handlers read it through a const pointer.
 *
 * state_apply() is deterministic: it uses no clock, randomness or hash table order. It never
 * rejects a well-formed batch, but a record may have no effect, and its apply result gives the
 * reason. */
#ifndef SERVER_CORE_STATE_STATE_H
#define SERVER_CORE_STATE_STATE_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "rpc/kafka/uuid.h"
#include "server/core/state/group/group.h"
#include "server/core/state/node.h"
#include "server/core/state/topic/topic.h"
#include "server/core/state/usage.h"

struct state;

struct state *state_new(void);
void state_free(struct state *state);

/* ---- Lookup; NULL: none ---- */
struct group_slot *state_group(const struct state *state, struct span name);
struct group_slot *state_group_by_id(const struct state *state, uint64_t id);
const struct topic *state_topic(const struct state *state, struct span name);
const struct topic *state_topic_by_id(const struct state *state, uint64_t id);
/* Like state_topic_by_id(), but fast for ascending ids. Initialize [*cursor] to 0. */
const struct topic *state_topic_in_order(const struct state *state, uint64_t id, size_t *cursor);
/* The fields that most such lookups need. */
struct topic_summary {
    bool exists;
    bool is_plain; /* it has neither names nor a lineage */
    int32_t partitions_count;
};
struct topic_summary state_topic_summary(const struct state *state, uint64_t id, size_t *cursor);
const struct topic *state_topic_by_uuid(const struct state *state, const struct uuid *uuid);
const struct node *state_node(const struct state *state, uint64_t id);
/* A number above every group, member and topic id issued so far: R7 (interned ids). */
uint64_t state_next_id(const struct state *state);

/* These iterate by id, which is creation order for groups and topics. Start with [*at] = 0; NULL
 * marks the end. If the state changes between calls, deleted rows are skipped and new ones may be
 * missed. */
struct group_slot *state_next_group(const struct state *state, uint64_t *at);
const struct topic *state_next_topic(const struct state *state, uint64_t *at);
const struct node *state_next_node(const struct state *state, uint64_t *at);

struct state_totals {
    uint64_t index;   /* of the last batch that was applied */
    uint64_t term;    /* of the same */
    int64_t stamp_ms; /* of the same */
    /* This cluster's owner epochs are above it, and those of its backup are not
     * (consumer/owner_epoch.h). */
    uint64_t epoch_base;
    uint64_t owner_epoch; /* the high-water mark: no grant so far is above it, and all later are */
    uint64_t outage;      /* index of the last record outage_ended; 0: none */
    int32_t feature_level;
    uint64_t groups;
    uint64_t members;
    uint64_t offsets;
    uint64_t topics;
    uint64_t kafka_topics; /* the subset that is stored in Kafka */
    uint64_t partitions;
    uint64_t ended;   /* partitions that are sealed or retired */
    int64_t ending;   /* named shards in SHARD_ENDING */
    int64_t unlisted; /* named shards in SHARD_UNLISTED */
    /* For how long the cluster has had a leader, as far as that is recorded. It measures the
     * retention of unlisted shards (topics/unlisted_expiry.h). */
    int64_t leader_time_ms;
    /* Increases, at least to the batch index, with each proposal that creates, deletes or grows a
     * topic or changes its assignable partitions. The index alone is not enough, because the leader
     * makes decisions between the proposals of one batch. */
    uint64_t topics_version;
    /* The accounted size of the state is the sum of these two (state_size.h). */
    int64_t stored_size;              /* topics, groups, offsets and users */
    int64_t members_size;             /* members, assignments and staged record parts */
    uint64_t rebalance_history_bytes; /* not included in the accounted size */
    uint64_t hash;
};
const struct state_totals *state_totals(const struct state *state);
enum { STATE_FILTER_BITS = 64 };

/* A filter is a 64-bit Bloom filter of topic ids: the union of their bits. It lets a group ignore
 * frequent changes to the named shards of other topics. */
static inline uint64_t state_topic_bit(uint64_t topic)
{
    return UINT64_C(1) << (topic % STATE_FILTER_BITS);
}
/* Returns false if, since [topics_version], only named shards of topics outside [filter] were
 * created, deleted or given weights. False positives may differ between nodes. */
bool state_topics_changed_since(const struct state *state,
                                uint64_t topics_version,
                                uint64_t filter);
/* The usage that is charged to one account. */
struct usage state_usage(const struct state *state, uint64_t account);

/* ---- Apply ---- */

/* The outcome of applying one record. */
struct apply_result {
    int16_t error; /* a Kafka error code; 0: the record took effect */
    /* The id of the record's group, even if the record created it; 0: none. */
    uint64_t group;
    uint64_t id;                  /* the id of the group, member or topic that it has created */
    uint32_t ignored;             /* entries of a commit that are acknowledged, but not stored */
    int32_t relisted;             /* shards that were unlisted */
    int32_t late_links;           /* from shards to parents that were declared after them */
    int32_t requirements_changed; /* shards that existed with other ones */
};

/* An entry of a commit, for a partition in which the group already had an offset. */
struct overwrite {
    const struct group *group;
    uint64_t member; /* the committing member; 0: none */
    uint64_t topic;
    int32_t partition;
    int64_t old_offset, new_offset;
    int64_t old_ms, new_ms; /* the times of the two commits */
    bool erases_cursor;     /* group/position.h */
};

struct owner_change;

struct state_events {
    /* A group will be deleted. Its slot is freed when this returns. */
    void (*group_deleted)(void *ctx, struct group_slot *slot);
    /* The set of shards that are assignable in the group may have changed (lineage.h). */
    void (*shards_changed)(void *ctx, struct group_slot *slot);
    /* As owners_observer.changed(), but [group] is never NULL. */
    void (*owners_changed)(void *ctx,
                           const struct group *group,
                           const struct range *ranges,
                           size_t count);
    /* [change] has entered the group's owner history. */
    void (*owner_recorded)(void *ctx, const struct group *group, const struct owner_change *change);
    void (*offset_replaced)(void *ctx, const struct overwrite *overwrite);
    /* A member's lower offset was not stored, because of REWIND_IGNORE. */
    void (*rewind_ignored)(void *ctx, const struct overwrite *overwrite);
    /* The group's offsets must be mirrored to Kafka or fetched from it (group_cutover.h). */
    void (*cutover_changed)(void *ctx, const struct group *group);
    /* An unlisted shard has become live again. */
    void (*shard_resumed)(void *ctx, const struct topic *topic, int32_t partition);
    /* The topic had only [old_count] partitions before. */
    void (*topic_grown)(void *ctx, const struct topic *topic, int32_t old_count);
    void (*topic_deleted)(void *ctx); /* Its offsets remain until they expire. */
};
/* When the state is replaced or freed, group_deleted is called for each slot with a runtime. */
void state_set_events(struct state *state, const struct state_events *events, void *ctx);

/* changed() reports that the owner or owner epoch of [ranges] has changed. They are unsorted and
 * may overlap. A [count] of 0 means any partition, and a NULL [group] any group. It is called
 * during apply, so it may read topics and the index, but not owners. */
struct owners_observer {
    void (*changed)(void *ctx, const struct group *group, const struct range *ranges, size_t count);
    void (*topic_deleted)(void *ctx); /* Finding the affected groups would take too long. */
    void *ctx;
};
void state_observe_owners(struct state *state, struct owners_observer observer);

/* Applies the records of one proposal, stores up to [apply_results_max] results, and returns the
 * number of records.
 *
 * Returns -1 if the bytes are malformed or have an unknown version. The process must then exit. */
int state_apply(struct state *state,
                uint64_t index,
                uint64_t term,
                int64_t stamp_ms,
                struct span records,
                struct apply_result *apply_results,
                int apply_results_max);

/* Whether memory is waiting to be freed: dropped copy-on-write blocks, the offsets of deleted
 * groups, or a state that a snapshot has replaced. state_sweep() frees one batch of it, and does
 * not change the replicated state. */
bool state_has_garbage(const struct state *state);
void state_sweep(struct state *state);

/* ---- Snapshots (state/records/snapshot.def) ---- */

/* Returns an immutable view for state_encode(), valid until state_release(), while apply continues.
 * It copies a pointer per topic and per page of groups. Several views may be open. */
void *state_freeze(struct state *state);
/* Appends the snapshot to [out]. May run in any thread. Equal states produce equal bytes. */
void state_encode(void *frozen, struct buf *out);
void state_release(struct state *state, void *frozen);
/* Freezes the state for a reader in this thread, without copying: a group that the reader has now
 * stays valid and unchanged until state_unpin(). Returns false if no COW epoch is left for a
 * pin. */
bool state_pin(struct state *state);
void state_unpin(struct state *state);
/* Replaces the state with a snapshot and returns 0. If the snapshot is invalid, returns -1 and
 * leaves the state unchanged. */
int state_restore(struct state *state, struct span snapshot);
/* Decodes about [bytes] more bytes in preparation for state_restore() with the same span, without
 * changing the state. Returns true if more remains. A null span discards the progress, which is
 * required before state_free() or another snapshot. */
bool state_read_ahead(struct state *state, struct span snapshot, size_t bytes);

/* Recomputes the hash and totals from the rows, and aborts if they differ. */
void state_check(const struct state *state);

#endif
