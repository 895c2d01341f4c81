/* A group's latest seek: an operator's atomic change of offsets, R31 (seeks).
 *
 * A seek of shards that no member can hold is done at once. Any other seek pauses its shards, and
 * waits for their release. One record then stores the offsets and removes these pauses, or cancels
 * the seek. The outcome stays until the next seek, so that any leader can tell it to a caller whose
 * response was lost.
 *
 * Results are valid until the next apply. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_SEEK_H
#define SERVER_CORE_STATE_GROUP_GROUP_SEEK_H

#include "server/core/limits.h"
#include "server/core/state/group/group.h"

/* Only SEEK_DONE has changed offsets. SEEK_REJECTED: the seek would have erased a cursor that an
 * owner saved while it waited. SEEK_OUTDATED: a shard is not at the offset that it requires. */
enum seek_status {
    SEEK_WAITING,
    SEEK_DONE,
    SEEK_CANCELLED,
    SEEK_EXPIRED,
    SEEK_REJECTED,
    SEEK_OUTDATED,
    SEEK_STATUSES
};

/* One immutable allocation; the strings follow the shards. */
struct group_seek {
    uint64_t hash;
    int64_t size;       /* state_size.h */
    uint32_t cow_epoch; /* see containers/cow.h */
    struct seek_state state;
    uint64_t earlier[LIMIT_SEEK_EARLIER_IDS];
    struct seek_shard shards[];
};

/* NULL: the group has had no seek. */
static inline const struct seek_state *group_seek_of(const struct group *group)
{
    return group_ext(group)->seek == NULL ? NULL : &group_ext(group)->seek->state;
}

static inline bool group_seek_is_waiting(const struct group *group)
{
    return group_seek_of(group) != NULL && group_seek_of(group)->status == SEEK_WAITING;
}

/* The name of an enum seek_status, for the log and the admin API. */
const char *group_seek_status_name(int8_t status);
/* The form in which seek_state.earlier has an id. */
uint64_t group_seek_hash_id(struct span id);
/* Whether the latest seek or one of the LIMIT_SEEK_EARLIER_IDS before it has this id. */
bool group_seek_has_id(const struct group *group, struct span id);
/* Whether the seek is well-formed and within the limits. */
bool group_seek_is_valid(const struct seek_state *seek);
/* The accounted size in bytes (state_size.h). */
int64_t group_seek_size(const struct seek_state *seek);
/* Whether the seek has an offset for the same shard. O(shards). */
bool group_seek_has_shard(const struct seek_state *seek, const struct seek_shard *shard);
/* The shard's topic, or NULL if the shard has been deleted. A seek skips such a shard. */
const struct topic *group_seek_topic(const struct state *state, const struct seek_shard *shard);
/* Whether the group's seek still names a deleted shard of the topic. Record shards_cleared ends
 * that before the partition number is reused: R26 (names). O(shards). */
bool group_seek_names_deleted(const struct group *group, const struct topic *topic);
/* Whether the seek would rewind a retired shard, which no member gets again. O(shards). */
bool group_seek_rewinds_retired(const struct state *state, const struct seek_state *seek);
/* The first shard whose cursor (position.h) the seek would erase without saying so, or NULL.
 * O(shards). */
const struct seek_shard *group_seek_erased_cursor(const struct state *state,
                                                  const struct group *group,
                                                  const struct seek_state *seek);
/* Returns the first shard that is not at the [if_offset] that it requires, or NULL. O(shards). */
const struct seek_shard *group_seek_outdated_shard(const struct group *group,
                                                   const struct seek_state *seek);
/* Copies the group's present position to the shard's previous one, with strings in [arena]. */
void group_seek_save_previous(const struct group *group,
                              const struct topic *topic,
                              struct seek_shard *shard,
                              struct arena *arena);
/* SEEK_DONE if the offsets may be stored now. SEEK_CANCELLED if a shard is not paused although the
 * group has members, or was retired before its pause took effect. Otherwise SEEK_WAITING.
 * O(shards). */
enum seek_status group_seek_progress(const struct state *state,
                                     const struct group *group,
                                     const struct seek_state *seek);

#endif
