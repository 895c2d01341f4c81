/* A member of a group, as the facts have it. There may be hundreds of thousands, so it is small:
 * one allocation has the struct and its texts, and functions find these. Its assignment, which
 * comes later, is another allocation. Members that stand next to each other share their protocols
 * if these are equal, as they mostly are. */
#ifndef SERVER_CORE_FACTS_MEMBER_H
#define SERVER_CORE_FACTS_MEMBER_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/span.h"
#include "server/core/records/record.h"
#include "server/core/store/editions.h"

/* What a member counts for in member.bytes, beside its texts, protocols and subscription. Limits
 * depend on it, so it does not follow the size of the struct. */
enum { MEMBER_BYTES = 152 };

/* One allocation with its texts. Only [users] ever changes. */
struct member_protocols {
    uint32_t users; /* how many members have it */
    uint32_t made;  /* in which edition (copy on write) */
    int32_t count;
    /* In the member's order of preference, R2 (whole generation record). */
    struct record_member_protocol at[];
};

struct member {
    uint64_t id;           /* a number that is never used again, R7 (interned ids) */
    struct span member_id; /* the id that the client knows; never empty */
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    /* How long a rebalance has waited for it in this generation, under all leaders together. */
    uint32_t late_ms;
    uint32_t place; /* ascends in the order of the members, with gaps where members have left */
    const struct member_protocols *protocols; /* never NULL */
    struct consumer_member *consumer;         /* NULL in classic groups */
    /* Its first JoinGroup (v0 to v3) had no id, R3 (unlearned member ids). */
    bool joined_without_id;

    /* The functions below read these. The texts follow the member id in this order. */
    bool is_static : 1;
    bool is_named_by_client : 1; /* the member id begins with the client id, which is left out */
    uint16_t instance_id_len;
    uint16_t client_host_len;
    uint16_t client_id_len;
    struct blob *assigned;

    /* Bookkeeping. */
    uint64_t hash;
    uint64_t head_hash; /* [hash] as far as it is known before the assignment */
    uint32_t bytes;     /* MEMBER_BYTES and all that it has, as if it shared nothing */
    uint32_t made;      /* in which edition (copy on write) */
};

/* Null: a dynamic member. */
static inline struct span member_instance_id(const struct member *member)
{
    const uint8_t *at = member->member_id.data + member->member_id.len;
    return member->is_static ? span_of(at, member->instance_id_len) : SPAN_NULL;
}

static inline struct span member_client_host(const struct member *member)
{
    const uint8_t *at = member->member_id.data + member->member_id.len + member->instance_id_len;
    return span_of(at, member->client_host_len);
}

static inline struct span member_client_id(const struct member *member)
{
    struct span host = member_client_host(member);
    return span_of(member->is_named_by_client ? member->member_id.data : host.data + host.len,
                   member->client_id_len);
}

/* Null: there is none yet; empty: the leader gave nothing to this member. */
static inline struct span member_assignment(const struct member *member)
{
    return blob_span(member->assigned);
}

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
#define MEMBER_FIELDS_OF(member)                                                                   \
    .id = (member)->id, .place = (member)->place, .member_id = (member)->member_id,                \
    .instance_id = member_instance_id(member), .client_id = member_client_id(member),              \
    .client_host = member_client_host(member), .session_timeout_ms = (member)->session_timeout_ms, \
    .rebalance_timeout_ms = (member)->rebalance_timeout_ms,                                        \
    .joined_without_id = (member)->joined_without_id, .late_ms = (member)->late_ms,                \
    .protocols_count = (member)->protocols->count

/* The result borrows from the member. */
struct member_facts member_facts_of(const struct member *member);

#endif
