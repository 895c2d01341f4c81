/* The replicated state of a group. Only state_apply() changes it.
 *
 * If [consumer] is not NULL, see consumer_group.h for the meaning of the fields. Otherwise it is a
 * classic group, whose Kafka state follows from these fields and the leader's group runtime: R1
 * (state implies action).
 *
 *   members_count == 0                  Empty
 *   is_changed                          PreparingRebalance: a member was removed in this
 *                                       generation, or is late to rejoin
 *   !is_changed && !has_assignment      CompletingRebalance
 *   !is_changed &&  has_assignment      Stable, unless the leader has started a rebalance
 *
 * Groups are copy-on-write, R17 (frozen snapshots), so any apply may move one. Keep a pointer to
 * its struct group_slot, and reload slot->committed after each apply. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_H
#define SERVER_CORE_STATE_GROUP_GROUP_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_cutover.h"
#include "server/core/state/group/group_shards.h"
#include "server/core/state/group/member.h"
#include "server/core/state/group/standalone_commits.h"
#include "server/core/state/offsets/offsets.h"
#include "server/core/state/records/record.h"

/* A member id that was issued with MEMBER_ID_REQUIRED and has not joined yet (KIP-394). */
struct pending_member {
    struct span member_id;
    int32_t session_timeout_ms;
};

/* This version's part of the group's owner history. Read it through owner_history.h. */
struct owner_history {
    struct owner_rows *shared; /* NULL: empty */
    int32_t first;
    int32_t count;
};

/* Extension with the fields that an offsets-only group does not need. Copied with the group. */
struct group_ext {
    struct blob *protocol_type; /* group_protocol_type() */
    struct blob *protocol_name; /* group_protocol_name() */
    /* Time of the batch that made the group Empty; -1: it has members, or never had any. */
    int64_t empty_since_ms;
    /* When a pause last ended or a member was fenced; 0: never. Offset retention restarts then. */
    int64_t retained_since_ms;
    /* When work began without any offset; 0: it did not, or a seek has set offsets since. See
     * lost_offsets.h for these two fields. */
    int64_t began_empty_ms;
    bool was_paused_for_loss;
    int32_t finished_count; /* offsets with the finished mark; derived */
    uint64_t leader;        /* member.id; 0: none */
    struct pending_member *pending;
    struct group_shards *shards;       /* group/group_shards.h; NULL: nothing */
    struct group_policy *policy;       /* group/group_policy.h; NULL: no rules */
    struct group_seek *seek;           /* group/group_seek.h; NULL: none */
    struct rebalance_history *history; /* NULL: empty */
    struct owner_history owners;
    struct group_cutover *cutover; /* group_cutover_of(); each version has its own */
    uint64_t members_hash;         /* sum over members and pending ids; included in group.hash */
};

struct group {
    uint64_t id;      /* never reused: R7 (interned ids) */
    struct span name; /* stored after the slot, and shared by all versions */
    uint64_t account; /* usage.h */
    /* Index of the batch that last changed the group: R5 (conditional decisions). Offset commits,
     * target assignments and reconciliation steps do not update it. */
    uint64_t version;
    /* Starts at 0 and never decreases (guarantee 2). In a consumer group, the group epoch. */
    int32_t generation;
    bool has_assignment;
    bool is_changed;
    bool had_workers; /* has ever had a worker, so its offsets do not expire */
    bool is_copy;     /* node-local: an earlier version was frozen */

    struct member **members; /* in the order in which they first joined */
    int32_t members_count;
    int32_t pending_count;

    struct offsets offsets;
    struct consumer_group *consumer; /* NULL: a classic group */
    struct group_ext *ext;           /* read with group_ext(); NULL until first written */

    /* Derived and node-local data. */
    uint64_t hash;             /* of the row without its offsets; a part of the state's hash */
    uint32_t cow_epoch;        /* see containers/cow.h */
    uint32_t members_changes;  /* incremented when a member is added, removed or replaced */
    struct group_index *index; /* finds members and pending ids; NULL while there are few */
    /* coordinator.max.state.bytes keeps these two below 2 GiB. */
    uint32_t size;  /* state_size_of_members(), as counted in the totals */
    uint32_t bytes; /* members, pending ids and names, for group.max.metadata.bytes */
};

/* The results of these accessors are valid until the next apply. */
static inline const struct group_ext *group_ext(const struct group *group)
{
    static const struct group_ext none = {.empty_since_ms = -1};
    return group->ext == NULL ? &none : group->ext;
}

/* The protocol type does not tell, since a setting or a pause already makes a consumer group. */
static inline bool group_has_had_members(const struct group *group)
{
    return group->members_count > 0 || group_ext(group)->empty_since_ms >= 0;
}

/* Retained when the group becomes Empty. An empty string for an offsets-only group. */
static inline struct span group_protocol_type(const struct group *group)
{
    const struct blob *type = group_ext(group)->protocol_type;
    if (type == NULL) {
        return SPAN_EMPTY;
    }
    return blob_span(type);
}

/* Null while the group is Empty, unless group_has_custom_assignor(). */
static inline struct span group_protocol_name(const struct group *group)
{
    return blob_span(group_ext(group)->protocol_name);
}

/* False for other users of the group protocol, such as Kafka Connect, whose metadata is opaque. */
static inline bool group_has_consumer_protocol(const struct group *group)
{
    return span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"));
}

/* Whether offset_row_is_finished() is true for any of the group's offsets. */
static inline bool group_has_finished_shards(const struct group *group)
{
    return group_ext(group)->finished_count > 0;
}

static inline const struct group_cutover *group_cutover_of(const struct group *group)
{
    static const struct group_cutover none;
    return group_ext(group)->cutover == NULL ? &none : group_ext(group)->cutover;
}

struct group_runtime;

/* A stable handle to the newest version of a group, valid until the group is deleted. */
struct group_slot {
    const struct group *committed;
    /* Node-local data. The replicated state never depends on it. */
    struct group_runtime *runtime; /* group/runtime/runtime.h; NULL: there is none */
    uint32_t place;                /* slot in state.group_rows */
    uint32_t seeks;                /* incremented when offsets are set by anyone but a member */
    struct standalone_commits standalone;
};

enum group_phase { GROUP_EMPTY, GROUP_PREPARING, GROUP_COMPLETING, GROUP_STABLE };
/* The group state according to the replicated state alone. A consumer group is Empty or Stable
 * here; see consumer_phase(). */
enum group_phase group_phase(const struct group *group);

/* These return NULL if not found. O(1). */
const struct member *group_find_member(const struct group *group, struct span member_id);
const struct member *group_member_by_id(const struct group *group, uint64_t id);
const struct member *group_member_by_instance(const struct group *group, struct span instance_id);
const struct pending_member *group_pending(const struct group *group, struct span member_id);

/* The index of a member in members. O(log n). */
int32_t group_position(const struct group *group, const struct member *member);

/* Visits the group's offsets or the topic's partitions, whichever are fewer. */
bool group_has_offset_in(const struct group *group, const struct topic *topic);

/* Whether a classic group of consumers uses an assignor that is not built in, as Kafka Streams
 * does. For an Empty group, whether its last members did. */
bool group_has_custom_assignor(const struct group *group);
/* Whether the first of the member's protocols is not a built-in assignor. */
bool group_member_prefers_custom_assignor(const struct member *member);
/* Whether the member has a protocol of this name. */
bool group_member_supports(const struct member *member, struct span protocol_name);
/* The member's metadata for the group's selected protocol. A static member may have restarted
 * without that protocol: returns the metadata of its preferred one then. Empty if it has none. */
struct span group_member_metadata(const struct group *group, const struct member *member);

/* Whether any member subscribes to the topic.
 *
 * - Classic, protocol type "consumer": a subscription lists the topic or is malformed.
 * - Classic, other protocol types: never.
 * - Consumer group: see consumer_subscribes(). */
bool group_subscribes(const struct group *group, const struct topic *topic);
/* The same for one member. */
bool group_member_subscribes(const struct group *group,
                             const struct member *member,
                             const struct topic *topic);
/* The same for [count] topics, with one pass over the subscriptions. Topics may be NULL. */
void group_subscribes_each(const struct group *group,
                           const struct topic *const *topics,
                           int32_t count,
                           bool *results);

/* Aborts if an invariant is broken (docs/internals/invariants.md). */
void group_check(const struct group *group);

#endif
