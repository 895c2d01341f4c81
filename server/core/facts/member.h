/* A member of a group, as the facts have it. There may be hundreds of thousands, so it is small.
 * It has only its numbers and the end of its id for itself. Members that are alike share their
 * profile, and equal assignments and subscriptions are shared, also across groups (store/shared.h).
 * Members that stand next to each other share their protocols if these are equal. */
#ifndef SERVER_CORE_FACTS_MEMBER_H
#define SERVER_CORE_FACTS_MEMBER_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/arena.h"
#include "rpc/span.h"
#include "server/core/records/record.h"
#include "server/core/store/shared.h"
#include "server/core/store/uuid_text.h"

/* What a member counts for in member_bytes(), beside its texts, protocols and subscription, and
 * what its consumer's part adds. Limits depend on these, so they do not follow the sizes of the
 * structs. */
enum { MEMBER_BYTES = 152, MEMBER_CONSUMER_BYTES = 160 };

/* One allocation with its texts. Only [users] ever changes. */
struct member_protocols {
    uint32_t users; /* how many profiles have it */
    uint32_t made;  /* in which edition (copy on write) */
    int32_t count;
    /* In the member's order of preference, R2 (whole generation record). */
    struct record_member_protocol at[];
};

/* key_hash() of each name (live/seat_view.h). The keys stand between the list and its texts. */
static inline const uint64_t *member_protocols_keys(const struct member_protocols *protocols)
{
    return (const uint64_t *)(const void *)(protocols->at + protocols->count);
}

/* What the members of one program on one host have in common. */
struct member_profile {
    struct shared shared;
    const struct member_protocols *protocols; /* never NULL */
    uint32_t bytes;                           /* member_bytes() without the assignment */
    /* How long a rebalance has waited for the member in this generation, under all leaders. */
    uint32_t late_ms;
    /* Its first JoinGroup (v0 to v3) had no id, R3 (unlearned member ids). */
    bool joined_without_id : 1;

    /* The functions below read these. */
    bool is_static : 1;
    bool is_packed : 1; /* the id is its head, and then the text of the UUID in member.id_end */
    bool is_named_by_client : 1; /* that head begins with the client id, which is left out */
    uint8_t id_head_len;
    uint16_t id_len;
    uint16_t instance_id_len;
    uint16_t client_host_len;
    uint16_t client_id_len;
    uint8_t texts[]; /* the head of the id, instance id, host and client id */
};

struct member_assignment {
    struct shared shared;
    uint32_t len;
    uint8_t bytes[];
};

struct member {
    uint64_t id; /* a number that is never used again, R7 (interned ids) */
    const struct member_profile *profile;
    struct consumer_member *consumer;         /* NULL in classic groups */
    const struct member_assignment *assigned; /* member_assignment() */
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    uint32_t place; /* ascends in the order of the members, with gaps where members have left */

    /* Bookkeeping. */
    uint32_t made;   /* in which edition (copy on write) */
    uint64_t hashed; /* member_hash() reads it */

    uint8_t id_end[]; /* a UUID, or the whole id; the consumer's part stands behind it */
};

struct member_id_room {
    uint8_t bytes[128];
};

/* Returns the id that the client knows, which is never empty. It borrows from [room] or the member.
 * In a server-assigned group it always borrows from the member. */
struct span member_id_in(const struct member *member, struct member_id_room *room);
/* The same with a room that lasts until the end of the block. */
#define MEMBER_ID(member) member_id_in(member, &(struct member_id_room){{0}})
struct span member_id_copy(const struct member *member, struct arena *arena);

/* The ids of a group mostly begin alike, and end in a random byte. */
static inline bool member_has_id(const struct member *member, struct span id)
{
    const struct member_profile *profile = member->profile;
    if (id.len != profile->id_len) {
        return false;
    }
    if (!profile->is_packed) {
        return member->id_end[id.len - 1] == id.data[id.len - 1] &&
               memcmp(member->id_end, id.data, id.len) == 0;
    }
    return uuid_text_last(member->id_end) == id.data[id.len - 1] &&
           uuid_text_equals(member->id_end, id.data + profile->id_head_len) &&
           memcmp(profile->texts, id.data, profile->id_head_len) == 0;
}

/* Null: a dynamic member. */
static inline struct span member_instance_id(const struct member *member)
{
    const struct member_profile *profile = member->profile;
    const uint8_t *at = profile->texts + profile->id_head_len;
    return profile->is_static ? span_of(at, profile->instance_id_len) : SPAN_NULL;
}

static inline struct span member_client_host(const struct member *member)
{
    const struct member_profile *profile = member->profile;
    const uint8_t *at = profile->texts + profile->id_head_len + profile->instance_id_len;
    return span_of(at, profile->client_host_len);
}

static inline struct span member_client_id(const struct member *member)
{
    const struct member_profile *profile = member->profile;
    struct span host = member_client_host(member);
    return span_of(profile->is_named_by_client ? profile->texts : host.data + host.len,
                   profile->client_id_len);
}

static inline const struct member_protocols *member_protocols(const struct member *member)
{
    return member->profile->protocols;
}

/* Null: there is none yet; empty: the leader gave nothing to this member. */
static inline struct span member_assignment(const struct member *member)
{
    const struct member_assignment *assigned = member->assigned;
    return assigned == NULL ? SPAN_NULL : span_of(assigned->bytes, assigned->len);
}

/* MEMBER_BYTES and all that the member has, as if it shared nothing. */
static inline uint32_t member_bytes(const struct member *member)
{
    return member->profile->bytes + (member->assigned == NULL ? 0 : member->assigned->len);
}

/* The member's part in the hash of its group. O(1). */
uint64_t member_hash(const struct member *member);

/* All that makes a member, with spans that may point anywhere. */
struct member_facts {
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

/* Initializes the fields that struct member_facts has in common with a snapshot's row. */
#define MEMBER_FIELDS_OF(member, room)                                                             \
    .id = (member)->id, .place = (member)->place, .member_id = member_id_in(member, room),         \
    .instance_id = member_instance_id(member), .client_id = member_client_id(member),              \
    .client_host = member_client_host(member), .session_timeout_ms = (member)->session_timeout_ms, \
    .rebalance_timeout_ms = (member)->rebalance_timeout_ms,                                        \
    .joined_without_id = (member)->profile->joined_without_id,                                     \
    .late_ms = (member)->profile->late_ms, .protocols_count = member_protocols(member)->count

/* The result borrows from the member and from [room]. */
struct member_facts member_facts_in(const struct member *member, struct member_id_room *room);
/* The same with a room that lasts until the end of the block. */
#define MEMBER_FACTS(member) member_facts_in(member, &(struct member_id_room){{0}})

#endif
