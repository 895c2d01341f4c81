/* The server-side assignors, which compute the target assignment of a consumer group (KIP-848).
 * `uniform` and `range` follow Kafka's, with stricter guarantees. `weighted` is specific to Roster
 * (weighted.h).
 *
 * They are pure functions and may run in any thread while the input is not modified. The result and
 * all scratch memory are allocated in the given arena, so use a dedicated one. The result does not
 * depend on the order of members or subscriptions in the input.
 *
 * Every subscribed partition that is not withheld is assigned to exactly one subscriber. Ties are
 * broken by member order: static members by instance id, then dynamic ones by member id, bytewise.
 *
 * - `range` splits each topic into contiguous blocks for its N subscribers, in that order. Each
 *   gets P div N of the P partitions, and the first P mod N get one more. Topics with equal
 *   partitions and subscribers are co-partitioned. The current assignment is ignored.
 * - If one of several topics with the same subscribers has a lifecycle, `range` divides their
 *   partition numbers instead. Equal numbers then go to one member, whichever are withheld.
 *   A topic does not count while all of its partitions are withheld.
 * - `uniform`, homogeneous subscriptions: each member gets P div N of all partitions or one more,
 *   with the minimum number of moves. Members that already have the extra partition are the first
 *   to keep it.
 * - `uniform`, heterogeneous subscriptions: the result is as balanced as the subscriptions allow.
 *   No chain of moves (A gives a partition to B, B another one to C) leads from a member to one
 *   with at least two partitions fewer. Members with equal subscriptions that have no topic in
 *   common with others are treated as a homogeneous group. For the rest, the shortest chains are
 *   used, which does not always minimize the moves.
 * - `uniform` also spreads each topic, up to ASSIGNOR_SPREAD_RANGES and ASSIGNOR_SPREAD_TOPICS. No
 *   two members can exchange partitions so that their topics get more even, unless that adds moves.
 *
 * The running time is linear, except for the search for chains, which stops after [input.steps]
 * edge visits. The result is then valid and complete but may be unbalanced; see [is_exhausted]. The
 * search for exchanges has a limit of its own, at which it leaves topics uneven. */
#ifndef SERVER_CORE_ASSIGNOR_ASSIGNOR_H
#define SERVER_CORE_ASSIGNOR_ASSIGNOR_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"

enum {
    ASSIGNOR_STEPS = 10000000, /* about 0.5 s. 10,000 members that each subscribe to a random half
                                * of 1,000 topics need half of it. */
    ASSIGNOR_PARTITIONS = 1 << 30, /* maximum over all topics; the process aborts beyond it */
    ASSIGNOR_WEIGHT = 1 << 18,     /* maximum weight of a partition */
    ASSIGNOR_CAPACITY = 1 << 14,   /* maximum capacity of a member */
    /* Topics times members. Spreading stores a range for each pair, in the log and the state. */
    ASSIGNOR_SPREAD_RANGES = 10000,
    /* Spreading gives every member every topic. This is the lowest value that
     * group.consumer.max.member.topics can have, so that limit never cuts the result. */
    ASSIGNOR_SPREAD_TOPICS = 1000,
};

enum assignor_kind { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_WEIGHTED };

/* Partitions [first, first + count) of input.topics[topic]. */
struct assignor_range {
    int32_t topic;
    int32_t first;
    int32_t count;
};

struct assignor_topic {
    int32_t partition_count; /* 0 or more */
    /* Bit p % 64 of word p / 64 is set if partition p must not be assigned: its shard is retired or
     * fully consumed, or its parents are not yet. NULL: no partition is withheld. */
    const uint64_t *withheld;
    bool has_lifecycle; /* for `range`: its shards come and go, even if none is withheld now */
    /* For `weighted`. */
    const int32_t *weights; /* of each partition, 1 to ASSIGNOR_WEIGHT */
    const uint64_t *pinned; /* bitmap of partitions not to move for balance; may be NULL */
};

/* The topics that one or more members subscribe to. Unique within an input. */
struct assignor_subscription {
    const int32_t *topics; /* strictly ascending indices into input.topics */
    int32_t topic_count;
};

struct assignor_member {
    struct span member_id;   /* unique */
    struct span instance_id; /* unique, or null for a dynamic member */
    int32_t subscription;    /* index into input.subscriptions */
    /* The member's current target assignment, sorted and without overlap. Unsubscribed topics and
     * withheld or nonexistent partitions are ignored. If two members list a partition, the first in
     * member order keeps it. */
    const struct assignor_range *current;
    int32_t current_count;
    int32_t capacity; /* for `weighted`: 1 to ASSIGNOR_CAPACITY */
};

struct assignor_input {
    const struct assignor_member *members; /* in any order */
    int32_t member_count;
    const struct assignor_topic *topics;
    int32_t topic_count;
    const struct assignor_subscription *subscriptions;
    int32_t subscription_count;
    int64_t steps; /* work limit of the balancing search; 0 disables it */
    /* For `weighted`. */
    int32_t moves_max;    /* limit on the moves that balance load */
    bool is_continuation; /* the previous invocation stopped at [moves_max] */
};

/* One member's result. The ranges are sorted and coalesced; [ranges] may be NULL if empty. */
struct assignor_assignment {
    const struct assignor_range *ranges;
    int32_t range_count;
    int32_t partition_count;
};

struct assignor_result {
    struct assignor_assignment *assignments; /* parallel to input.members */
    int64_t steps;                           /* search steps used */
    bool is_exhausted;                       /* the search stopped at input.steps */
    int32_t moves;                           /* moves that `weighted` made to balance load */
};

/* Looks up an assignor by its Kafka name. Returns false if clients cannot request it. */
bool assignor_find(struct span name, enum assignor_kind *kind);

struct assignor_result assignor_assign(enum assignor_kind kind,
                                       const struct assignor_input *input,
                                       struct arena *arena);

#endif
