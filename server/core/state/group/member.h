/* A member of a group in the replicated state. It is one allocation with its strings and protocols.
 * Its assignment is a second one, and equal subscriptions are shared (containers/intern.h). */
#ifndef SERVER_CORE_STATE_GROUP_MEMBER_H
#define SERVER_CORE_STATE_GROUP_MEMBER_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"
#include "server/core/containers/intern.h"
#include "server/core/state/records/record.h"

/* The fixed overhead in member_bytes() of every member, and of a consumer group member in addition.
 * Limits depend on these values, so they are not derived from sizeof. */
enum { MEMBER_BYTES = 152, MEMBER_CONSUMER_BYTES = 160 };

struct member_protocols {
    int32_t count;
    /* In the member's order of preference, R2 (whole generation record). */
    struct record_member_protocol at[];
};

/* The key_hash() of each protocol name, stored between the array and its strings. */
static inline const uint64_t *member_protocols_keys(const struct member_protocols *protocols)
{
    return (const uint64_t *)(const void *)(protocols->at + protocols->count);
}

struct member_assignment {
    uint32_t cow_epoch; /* see containers/cow.h */
    uint32_t len;
    uint8_t bytes[];
};

/* The rebalance_timeout_ms of a worker that may take any time to release a shard. [replicated] */
enum { MEMBER_NO_TIMEOUT = -1 };

struct member {
    uint64_t id;             /* never reused: R7 (interned ids) */
    struct span member_id;   /* the id that the client knows; never empty */
    struct span instance_id; /* null: a dynamic member */
    struct span client_id;
    struct span client_host;
    const struct member_protocols *protocols; /* never NULL */
    struct consumer_member *consumer;         /* NULL in classic groups */
    const struct member_assignment *assigned; /* member_assignment() */
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms; /* a worker's release timeout, or MEMBER_NO_TIMEOUT */
    uint32_t place;               /* join order: ascending in group.members, with gaps */
    /* How long a rebalance has waited for the member in this generation, under all leaders. */
    uint32_t late_ms;
    /* Its first JoinGroup (v0 to v3) had no id, R3 (unlearned member ids). */
    bool joined_without_id;

    /* Derived and node-local data. */
    uint32_t bytes;     /* member_bytes() without the assignment */
    uint32_t cow_epoch; /* see containers/cow.h */
    uint64_t hashed;    /* member_hash() reads it */
};

/* Null: not assigned yet. Empty: the group leader assigned nothing to this member. */
static inline struct span member_assignment(const struct member *member)
{
    const struct member_assignment *assigned = member->assigned;
    return assigned == NULL ? SPAN_NULL : span_of(assigned->bytes, assigned->len);
}

/* The member's accounted bytes, including interned data in full. */
static inline uint32_t member_bytes(const struct member *member)
{
    return member->bytes + (member->assigned == NULL ? 0 : member->assigned->len);
}

/* The member's contribution to the group's hash. O(1). */
uint64_t member_hash(const struct member *member);

/* The input of member_new(). All spans and pointers are borrowed. */
struct member_state {
    uint64_t id;
    struct span member_id;
    struct span instance_id;
    struct span client_id;
    struct span client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    bool joined_without_id;
    uint32_t late_ms;
    const struct record_member_protocol *protocols;
    int32_t protocols_count;
    uint32_t place;
    struct span assignment;
    const struct consumer_member *consumer;
};

/* Initializes the fields that struct member_state has in common with a snapshot's row. */
#define MEMBER_FIELDS_OF(member)                                                              \
    .id = (member)->id, .place = (member)->place, .member_id = (member)->member_id,           \
    .instance_id = (member)->instance_id, .client_id = (member)->client_id,                   \
    .client_host = (member)->client_host, .session_timeout_ms = (member)->session_timeout_ms, \
    .rebalance_timeout_ms = (member)->rebalance_timeout_ms,                                   \
    .joined_without_id = (member)->joined_without_id, .late_ms = (member)->late_ms,           \
    .protocols_count = (member)->protocols->count

/* The result borrows from the member. */
struct member_state member_state_of(const struct member *member);

#endif
