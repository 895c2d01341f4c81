/* What a snapshot may read of a member never changes. A change makes a new member, R17 (frozen
 * snapshots). */
#include "rpc/ensure.h"
#include "server/core/facts/state_internal.h"
#include "server/core/store/hash.h"

struct member_facts member_facts_of(const struct member *member)
{
    return (struct member_facts){
        MEMBER_FIELDS_OF(member),
        .protocols = member->protocols->at,
        .assignment = member_assignment(member),
        .consumer = member->consumer,
    };
}

/* ---- Hashes ---- */

/* Hashes the subscription. The member's epoch and partitions have hashes of their own
 * (consumer_edit.c). */
static uint64_t hash_consumer(uint64_t hash, const struct consumer_member *consumer)
{
    hash = hash_word(hash, consumer->is_classic);
    hash = hash_span(hash, consumer->rack_id);
    hash = hash_span(hash, consumer->regex);
    hash = hash_span(hash, consumer->server_assignor);
    hash = hash_word(hash, (uint64_t)consumer->topics_count);
    for (int32_t i = 0; i < consumer->topics_count; i++) {
        hash = hash_span(hash, consumer->topics[i]);
    }
    if (consumer->worker.capacity > 0) {
        hash = hash_word(hash,
                         (uint64_t)consumer->worker.capacity << 1 | consumer->worker.starts_latest);
        hash = hash_span(hash, consumer->worker.address);
    }
    return hash;
}

static uint64_t hash_head(const struct member *member, uint64_t group)
{
    uint64_t hash = hash_begin(2);
    hash = hash_word(hash, group);
    hash = hash_word(hash, member->id);
    hash = hash_word(hash, member->place);
    hash = hash_span(hash, member->member_id);
    hash = hash_span(hash, member_instance_id(member));
    hash = hash_span(hash, member_client_id(member));
    hash = hash_span(hash, member_client_host(member));
    hash = hash_word(hash, (uint64_t)(uint32_t)member->session_timeout_ms << 32 |
                               (uint32_t)member->rebalance_timeout_ms);
    hash = hash_word(hash, (uint64_t)member->late_ms << 1 | member->joined_without_id);
    hash = hash_word(hash, (uint64_t)member->protocols->count);
    for (int32_t i = 0; i < member->protocols->count; i++) {
        hash = hash_span(hash, member->protocols->at[i].name);
        hash = hash_span(hash, member->protocols->at[i].metadata);
    }
    return hash;
}

static uint64_t hash_rest(uint64_t head, const struct member *member, struct span assignment)
{
    uint64_t hash = hash_span(head, assignment);
    return hash_end(member->consumer == NULL ? hash : hash_consumer(hash, member->consumer));
}

uint64_t member_hash(const struct member *member, uint64_t group)
{
    return hash_rest(hash_head(member, group), member, member_assignment(member));
}

void member_rehash(struct member *member, uint64_t group)
{
    member->head_hash = hash_head(member, group);
    member->hash = hash_rest(member->head_hash, member, member_assignment(member));
}

/* ---- Life ---- */

static size_t consumer_bytes(const struct consumer_member *consumer)
{
    if (consumer == NULL) {
        return 0;
    }
    size_t size = sizeof *consumer + (size_t)consumer->topics_count * sizeof *consumer->topics;
    size += consumer->rack_id.len + consumer->regex.len + consumer->server_assignor.len;
    size += consumer->worker.address.len;
    for (int32_t i = 0; i < consumer->topics_count; i++) {
        size += consumer->topics[i].len;
    }
    return size;
}

/* Copies the part for server-assigned groups to [*at], which moves on. */
static struct consumer_member *put_consumer(uint8_t **at, const struct consumer_member *from)
{
    struct consumer_member *consumer = (struct consumer_member *)(void *)*at;
    *consumer = *from;
    consumer->topics = (struct span *)(void *)(consumer + 1);
    *at = (uint8_t *)(consumer->topics + from->topics_count);
    consumer->rack_id = memory_put(at, from->rack_id);
    consumer->regex = memory_put(at, from->regex);
    consumer->server_assignor = memory_put(at, from->server_assignor);
    consumer->worker.address = memory_put(at, from->worker.address);
    for (int32_t i = 0; i < from->topics_count; i++) {
        consumer->topics[i] = memory_put(at, from->topics[i]);
    }
    return consumer;
}

/* No string of a record or a snapshot is longer than RPC_STRING_BYTES_MAX. */
static uint16_t len_of(struct span text)
{
    ensure(text.len <= UINT16_MAX);
    return (uint16_t)text.len;
}

static bool begins_with(struct span text, struct span head)
{
    return head.len <= text.len && span_equal(span_of(text.data, head.len), head);
}

struct member *member_new(const struct editions *editions,
                          const struct group *group,
                          const struct member_facts *from)
{
    bool is_named_by_client = begins_with(from->member_id, from->client_id);
    struct span client_id = is_named_by_client ? SPAN_EMPTY : from->client_id;
    size_t more = consumer_bytes(from->consumer) + from->member_id.len + from->instance_id.len +
                  from->client_host.len;
    size_t bytes = MEMBER_BYTES + more + from->client_id.len + member_protocols_bytes(from) +
                   from->assignment.len;
    ensure(bytes <= UINT32_MAX);
    int32_t count = group->members_count;
    struct member *member = memory_resize(NULL, sizeof *member + more + client_id.len);
    *member = (struct member){
        .id = from->id,
        .session_timeout_ms = from->session_timeout_ms,
        .rebalance_timeout_ms = from->rebalance_timeout_ms,
        .late_ms = from->late_ms,
        .place = from->place,
        .protocols =
            member_protocols_hold(editions, from, count == 0 ? NULL : group->members[count - 1]),
        .joined_without_id = from->joined_without_id,
        .is_static = !span_is_null(from->instance_id),
        .is_named_by_client = is_named_by_client,
        .instance_id_len = len_of(from->instance_id),
        .client_host_len = len_of(from->client_host),
        .client_id_len = len_of(from->client_id),
        .assigned = blob_new(editions, from->assignment),
        .bytes = (uint32_t)bytes,
        .made = editions->current,
    };
    uint8_t *at = (uint8_t *)(member + 1);
    member->consumer = from->consumer == NULL ? NULL : put_consumer(&at, from->consumer);
    member->member_id = memory_put(&at, from->member_id);
    memory_put(&at, from->instance_id);
    memory_put(&at, from->client_host);
    memory_put(&at, client_id);
    member_rehash(member, group->id);
    return member;
}

void member_drop(struct editions *editions, struct member *member)
{
    if (member != NULL) {
        member_protocols_release(editions, member->protocols);
        blob_drop(editions, member->assigned);
        editions_drop(editions, member, member->made);
    }
}

struct member_share member_share_new(const struct editions *editions,
                                     const struct member *member,
                                     struct span assignment)
{
    return (struct member_share){blob_new(editions, assignment),
                                 hash_rest(member->head_hash, member, assignment)};
}

void member_share_free(struct member_share share)
{
    blob_drop(&(struct editions){0}, share.assignment); /* no snapshot has seen it */
}
