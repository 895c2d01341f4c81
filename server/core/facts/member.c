/* What a snapshot may read of a member never changes. A change makes a new member, R17 (frozen
 * snapshots). */
#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/facts/state_internal.h"
#include "server/core/store/hash.h"

static size_t size_of(const struct member *member)
{
    size_t size = sizeof *member + (size_t)member->protocols_count * sizeof *member->protocols;
    size += member->member_id.len + member->instance_id.len + member->client_id.len;
    size += member->client_host.len;
    for (int32_t i = 0; i < member->protocols_count; i++) {
        size += member->protocols[i].name.len + member->protocols[i].metadata.len;
    }
    const struct consumer_member *consumer = member->consumer;
    if (consumer != NULL) {
        size += sizeof *consumer + (size_t)consumer->topics_count * sizeof *consumer->topics;
        size += consumer->rack_id.len + consumer->regex.len + consumer->server_assignor.len;
        size += consumer->worker.address.len;
        for (int32_t i = 0; i < consumer->topics_count; i++) {
            size += consumer->topics[i].len;
        }
    }
    return size;
}

/* Copies the span's bytes to [*at], and lets the span point there. Null stays null. */
static void move_span(struct span *span, uint8_t **at)
{
    if (span_is_null(*span)) {
        return;
    }
    if (span->len > 0) {
        memcpy(*at, span->data, span->len);
    }
    *span = span_of(*at, span->len);
    *at += span->len;
}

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
    hash = hash_span(hash, member->instance_id);
    hash = hash_span(hash, member->client_id);
    hash = hash_span(hash, member->client_host);
    hash = hash_word(hash, (uint64_t)(uint32_t)member->session_timeout_ms << 32 |
                               (uint32_t)member->rebalance_timeout_ms);
    hash = hash_word(hash, (uint64_t)member->late_ms << 1 | member->joined_without_id);
    hash = hash_word(hash, (uint64_t)member->protocols_count);
    for (int32_t i = 0; i < member->protocols_count; i++) {
        hash = hash_span(hash, member->protocols[i].name);
        hash = hash_span(hash, member->protocols[i].metadata);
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
    return hash_rest(hash_head(member, group), member, member->assignment);
}

void member_rehash(struct member *member, uint64_t group)
{
    member->head_hash = hash_head(member, group);
    member->hash = hash_rest(member->head_hash, member, member->assignment);
}

static struct span copy_assignment(struct span from)
{
    if (from.len == 0) {
        return span_is_null(from) ? SPAN_NULL : SPAN_EMPTY;
    }
    return span_of(memory_copy(from.data, from.len), from.len);
}

static void *memory_of(struct span assignment)
{
    return assignment.len == 0 ? NULL : (void *)(uintptr_t)assignment.data;
}

/* Copies the part for server-assigned groups, if there is one, to the place behind the member.
 * Returns the place behind that. */
static uint8_t *take_consumer(struct member *member, const struct consumer_member *from)
{
    if (from == NULL) {
        return (uint8_t *)(member + 1);
    }
    struct consumer_member *consumer = (struct consumer_member *)(void *)(member + 1);
    *consumer = *from;
    consumer->topics = (struct span *)(void *)(consumer + 1);
    for (int32_t i = 0; i < from->topics_count; i++) {
        consumer->topics[i] = from->topics[i];
    }
    member->consumer = consumer;
    return (uint8_t *)(consumer->topics + from->topics_count);
}

static void move_consumer(struct consumer_member *consumer, uint8_t **at)
{
    move_span(&consumer->rack_id, at);
    move_span(&consumer->regex, at);
    move_span(&consumer->server_assignor, at);
    move_span(&consumer->worker.address, at);
    for (int32_t i = 0; i < consumer->topics_count; i++) {
        move_span(&consumer->topics[i], at);
    }
}

struct member *member_new(const struct member *from, uint64_t group, uint32_t made)
{
    size_t size = size_of(from);
    ensure(size + from->assignment.len <= UINT32_MAX);
    struct member *member = malloc(size);
    ensure(member != NULL);
    *member = *from;
    member->protocols =
        (struct record_member_protocol *)(void *)take_consumer(member, from->consumer);
    uint8_t *at = (uint8_t *)(member->protocols + from->protocols_count);
    for (int32_t i = 0; i < from->protocols_count; i++) {
        member->protocols[i] = from->protocols[i];
        move_span(&member->protocols[i].name, &at);
        move_span(&member->protocols[i].metadata, &at);
    }
    move_span(&member->member_id, &at);
    move_span(&member->instance_id, &at);
    move_span(&member->client_id, &at);
    move_span(&member->client_host, &at);
    member->assignment = copy_assignment(from->assignment);
    if (member->consumer != NULL) {
        move_consumer(member->consumer, &at);
    }
    ensure((size_t)(at - (uint8_t *)member) == size);
    member->bytes = (uint32_t)(size + from->assignment.len);
    member->made = made;
    member_rehash(member, group);
    return member;
}

void member_drop(struct editions *editions, struct member *member)
{
    if (member != NULL) {
        editions_drop(editions, memory_of(member->assignment), member->made);
        editions_drop(editions, member, member->made);
    }
}

struct member_share member_share_new(const struct member *member, struct span assignment)
{
    return (struct member_share){copy_assignment(assignment),
                                 hash_rest(member->head_hash, member, assignment)};
}

void member_share_free(struct member_share share)
{
    free(memory_of(share.assignment));
}
