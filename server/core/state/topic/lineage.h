/* Lineage: splitting, merging and sealing partitions. See reference/shards.md and R21 (lineage).
 *
 *   active --seal, split, merge--> sealed --consumed by all groups--> retired
 *
 * A sealed shard has no data at or after its end offset. A child is active from its creation. It is
 * *granted* to a consumer group once the group has consumed all its parents, and none of them is
 * held or paused. A grant lasts until an ancestor is reopened, or the group leaves the topic.
 *
 * A *stream shard* mirrors a shard of an external stream, and is declared with the names of its
 * parents (declaration.h). It is retired only after the stream has stopped listing it, and is then
 * deleted too.
 *
 * A topic has no lineage until a shard is declared or sealed, or has its end reported. */
#ifndef SERVER_CORE_STATE_TOPIC_LINEAGE_H
#define SERVER_CORE_STATE_TOPIC_LINEAGE_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "server/core/containers/paged.h"

struct group;
struct topic;

enum shard_state { SHARD_ACTIVE, SHARD_SEALED, SHARD_RETIRED };
enum { SHARD_PARENTS = 2 }; /* [replicated] */

struct shard {
    /* The end offset; for an active shard, the last one reported. -1: unknown. */
    int64_t end;
    /* Index of the batch that last changed its state, unlisted it, raised its end or rewound a
     * group to before its end: R5 (conditional decisions). It also shows whether the end may have
     * grown since a group finished the shard. */
    uint64_t version;
    int32_t parents[SHARD_PARENTS]; /* ascending; -1: none */
    /* declaration_key() of its declared parents, in no order; 0: none. */
    uint64_t parent_keys[SHARD_PARENTS];
    int32_t children_count; /* derived from [parents]; lineage_walk.h lists them */
    uint8_t state;          /* enum shard_state */
    bool is_stream;
    bool is_unlisted; /* the stream no longer lists it */
};

/* The lineage of a topic: one shard per partition. */
struct lineage {
    int32_t sealed_count; /* sealed, not retired */
    int32_t ended_count;  /* sealed or retired */
    int32_t stream_count; /* stream shards, including deleted ones that still have a former name */
    struct paged shards;
};

extern const struct shard lineage_default_shard; /* active, no parents, unknown end */
#define LINEAGE_SHARDS ((struct paged_kind){sizeof lineage_default_shard, &lineage_default_shard})

static inline const struct shard *lineage_at(const struct lineage *lineage, int32_t partition)
{
    return paged_at(&lineage->shards, LINEAGE_SHARDS, partition);
}

static inline bool lineage_has_parent(const struct shard *shard, int32_t parent)
{
    return shard->parents[0] == parent || shard->parents[1] == parent;
}

static inline bool lineage_is_linked(const struct shard *shard)
{
    return shard->parents[0] >= 0 || shard->children_count > 0;
}

static inline bool lineage_is_listed_stream(const struct shard *shard)
{
    return shard->is_stream && !shard->is_unlisted;
}

/* Whether the number of this shard, once it is deleted, must not be reused yet: R26 (names). */
static inline bool lineage_reserves_number(const struct shard *shard)
{
    return lineage_is_listed_stream(shard) || lineage_is_linked(shard);
}

/* Whether the shard was sealed by the declaration of a child, so that readers must find its end. */
static inline bool lineage_lacks_end(const struct shard *shard)
{
    return shard->state == SHARD_SEALED && shard->end < 0;
}

/* "active", "sealed" or "retired". */
const char *lineage_state_name(enum shard_state state);

/* Works for any topic. Without a lineage all partitions are active. */
const struct shard *lineage_shard(const struct topic *topic, int32_t partition);

/* The reported end or the highest offset that any group has committed, whichever is higher. */
int64_t lineage_latest(const struct topic *topic, int32_t partition);

/* Whether the shard has a final end, and [offset] has reached it. */
bool lineage_is_at_end(const struct shard *shard, int64_t offset);

/* Whether the group has nothing left to read in the shard: it is retired or empty, or the group has
 * finished it or committed its final end. Works for any topic. */
bool lineage_is_consumed(const struct group *group, const struct topic *topic, int32_t partition);

/* Whether the shard is retired, and has records from [offset] on. No group gets them any more, and
 * their writer may have deleted them. */
bool lineage_is_retired_from(const struct topic *topic, int32_t partition, int64_t offset);

/* Whether the group blocks the retirement of a sealed shard. It does if the shard [has_owner], or
 * if the group uses the topic and has paused the shard or not consumed it. Whether it uses the
 * topic only by a subscription, or by an offset in an unrelated shard, is left to the caller, since
 * that takes a search. */
enum lineage_hold { LINEAGE_PAST, LINEAGE_HELD, LINEAGE_HELD_IF_USED };
enum lineage_hold lineage_hold_of(const struct group *group,
                                  const struct topic *topic,
                                  int32_t partition,
                                  bool has_owner);

/* Then all its ancestors are, since a shard is retired after its parents. True for a root. */
bool lineage_are_parents_retired(const struct topic *topic, const struct shard *child);

/* Whether a shard may be retired as soon as no group holds it. Its parents must be retired. A
 * stream shard must be live and unlisted, and any other shard sealed. */
bool lineage_can_retire(const struct topic *topic, int32_t partition);

/* ---- Consumer groups ---- */

/* Allocates a zeroed bitmap of the topic's partitions, in the layout of assignor_topic.withheld. */
uint64_t *lineage_new_bits(const struct topic *topic, struct arena *arena);
static inline void lineage_mark(uint64_t *bits, int32_t partition)
{
    bits[partition / 64] |= UINT64_C(1) << partition % 64;
}
static inline void lineage_unmark(uint64_t *bits, int32_t partition)
{
    bits[partition / 64] &= ~(UINT64_C(1) << partition % 64);
}
static inline bool lineage_has(const uint64_t *bits, int32_t partition)
{
    return (bits[partition / 64] >> partition % 64 & 1) != 0;
}

/* Whether the shard is a child that must be granted before it can be assigned. */
bool lineage_awaits_grant(const struct group *group, const struct topic *topic, int32_t partition);

/* Whether a pause of the shard keeps its children from being granted. That of a retired shard does
 * not, since retirement is final. */
bool lineage_is_paused_parent(const struct group *group,
                              const struct topic *topic,
                              int32_t partition);

/* Whether the shard is a child that can be granted now and has not been yet. Each parent must be
 * consumed, released, and itself granted or ready, so that no member overtakes one that still reads
 * an ancestor. None may be a paused parent. [ready] holds the results for the parents. */
bool lineage_is_ready(const struct group *group,
                      const struct topic *topic,
                      int32_t partition,
                      const uint64_t *ready);
/* Clears the [bits] of shards that are not ready, and may set those of their ready ancestors.
 * Visits no other shards. [arena] is for scratch space. */
void lineage_keep_ready(const struct group *group,
                        const struct topic *topic,
                        uint64_t *bits,
                        struct arena *arena);

/* Whether shards of the topic come and go for this group: they have names, or some have ended or
 * may be finished. O(1). */
bool lineage_has_lifecycle(const struct group *group, const struct topic *topic);
/* False if lineage_is_withheld() is false for every partition. O(1). */
bool lineage_may_withhold(const struct group *group, const struct topic *topic);
/* Whether the shard must not be assigned in this group: it is not live (shard_names.h), it is
 * consumed, or it is a child that is not granted and has a parent that is not retired. */
bool lineage_is_withheld(const struct group *group, const struct topic *topic, int32_t partition);
/* The first withheld partition in [first, end), or [end]. */
int32_t lineage_first_withheld(const struct group *group,
                               const struct topic *topic,
                               int32_t first,
                               int32_t end);

#endif
