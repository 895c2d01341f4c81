/* The fields that a snapshot view may read are immutable. A change creates a new member: R17
 * (frozen snapshots). */
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/deadline.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"

struct member_state member_state_of(const struct member *member)
{
    return (struct member_state){
        MEMBER_FIELDS_OF(member),
        .protocols = member->protocols->at,
        .assignment = member_assignment(member),
        .consumer = member->consumer,
    };
}

/* ---- Hashes ---- */

static uint64_t hash_worker(uint64_t hash, const struct consumer_worker *worker)
{
    hash = hash_word(hash, (uint64_t)worker->capacity << 1 | worker->starts_latest);
    hash = hash_span(hash, worker->address);
    if (!span_is_null(worker->user)) {
        hash = hash_span(hash, worker->user);
    }
    if (!span_is_null(worker->process)) {
        hash = hash_span(hash, worker->process);
    }
    if (worker->prepare_ms != 0) {
        hash = hash_word(hash, (uint64_t)worker->prepare_ms);
    }
    if (worker->is_replaced) {
        hash = hash_word(hash, 1);
    }
    return hash;
}

/* Hashes the subscription. Epochs and assignments are hashed in consumer_hash.c. */
static uint64_t hash_consumer(uint64_t hash, const struct consumer_member *consumer)
{
    const struct consumer_subscription *subscription = consumer->subscription;
    const struct consumer_worker *worker = consumer->worker;
    hash = hash_word(hash, consumer->is_classic);
    hash = hash_span(hash, subscription->rack_id);
    hash = hash_span(hash, subscription->regex);
    hash = hash_span(hash, subscription->server_assignor);
    hash = hash_word(hash, (uint64_t)subscription->topics_count);
    for (int32_t i = 0; i < subscription->topics_count; i++) {
        hash = hash_span(hash, subscription->topics[i]);
    }
    if (subscription->labels.len > 0) {
        hash = hash_span(hash, subscription->labels);
    }
    if (worker != NULL) {
        hash = hash_worker(hash, worker);
    }
    if (consumer->fence_cause != CAUSE_NONE || !span_is_null(consumer->former_name)) {
        hash = hash_word(hash, (uint8_t)consumer->fence_cause);
        hash = hash_span(hash, consumer->former_name);
    }
    return hash;
}

static uint64_t hash_head(const struct member *member, uint64_t group)
{
    uint64_t hash = hash_begin(ROW_HASH_MEMBER);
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
    hash = hash_word(hash, (uint64_t)member->protocols->count);
    const struct member_protocols *protocols = member->protocols;
    for (int32_t i = 0; i < protocols->count; i++) {
        hash = hash_span(hash, protocols->at[i].name);
        hash = hash_span(hash, protocols->at[i].metadata);
    }
    return hash;
}

static uint64_t hash_rest(uint64_t head, const struct member *member, struct span assignment)
{
    uint64_t hash = hash_span(head, assignment);
    if (member->consumer != NULL) {
        hash = hash_consumer(hash, member->consumer);
    }
    return hash_end(hash);
}

/* A classic member without an assignment stores the intermediate hash, so that its protocols are
 * not hashed again when the assignment arrives. */
static bool awaits_assignment(const struct member *member)
{
    return member->consumer == NULL && member->assigned == NULL;
}

uint64_t member_hash(const struct member *member)
{
    if (awaits_assignment(member)) {
        return hash_rest(member->hashed, member, SPAN_NULL);
    }
    return member->hashed;
}

uint64_t member_compute_hash(const struct member *member, uint64_t group)
{
    return hash_rest(hash_head(member, group), member, member_assignment(member));
}

/* ---- Allocation ---- */

static size_t consumer_texts_len(const struct consumer_member *consumer)
{
    const struct consumer_worker *worker = consumer->worker;
    size_t len = consumer->former_name.len;
    if (worker != NULL) {
        len += worker->address.len + worker->user.len + worker->process.len;
    }
    return len;
}

/* The bytes of the member's allocation that [consumer] needs. */
static size_t consumer_size(const struct consumer_member *consumer)
{
    size_t worker_size = consumer->worker == NULL ? 0 : sizeof *consumer->worker;
    return sizeof *consumer + worker_size + consumer_texts_len(consumer);
}

/* Copies [from] to [at]. */
static struct consumer_member *put_consumer(uint8_t *at,
                                            const struct consumer_member *from,
                                            const struct consumer_subscription *subscription)
{
    struct consumer_member *consumer = (struct consumer_member *)(void *)at;
    *consumer = *from;
    consumer->subscription = subscription;
    at = (uint8_t *)(consumer + 1);
    if (from->worker != NULL) {
        consumer->worker = (struct consumer_worker *)(void *)(consumer + 1);
        *consumer->worker = *from->worker;
        at = (uint8_t *)(consumer->worker + 1);
        consumer->worker->address = memory_put(&at, from->worker->address);
        consumer->worker->user = memory_put(&at, from->worker->user);
        consumer->worker->process = memory_put(&at, from->worker->process);
    }
    consumer->former_name = memory_put(&at, from->former_name);
    return consumer;
}

/* Returns NULL for a null span. */
static const struct member_assignment *new_assignment(struct cow *cow, struct span bytes)
{
    if (span_is_null(bytes)) {
        return NULL;
    }
    ensure(bytes.len <= UINT32_MAX);
    struct member_assignment *assignment = memory_alloc(sizeof *assignment + bytes.len);
    assignment->cow_epoch = cow->current;
    assignment->len = (uint32_t)bytes.len;
    memcpy(assignment->bytes, bytes.data, bytes.len);
    return assignment;
}

static void drop_assignment(struct cow *cow, const struct member_assignment *held)
{
    if (held != NULL) {
        cow_drop(cow, (void *)(uintptr_t)held, held->cow_epoch);
    }
}

static size_t protocols_bytes(const struct member_state *from)
{
    size_t bytes = (size_t)from->protocols_count * sizeof *from->protocols;
    for (int32_t i = 0; i < from->protocols_count; i++) {
        bytes += from->protocols[i].name.len + from->protocols[i].metadata.len;
    }
    return bytes;
}

/* Copies the protocols to [*at], and advances it. */
static const struct member_protocols *put_protocols(uint8_t **at, const struct member_state *from)
{
    struct member_protocols *protocols = (void *)*at;
    protocols->count = from->protocols_count;
    uint64_t *keys = (uint64_t *)(uintptr_t)member_protocols_keys(protocols);
    *at = (uint8_t *)(keys + protocols->count);
    for (int32_t i = 0; i < protocols->count; i++) {
        keys[i] = key_hash(from->protocols[i].name);
        protocols->at[i].name = memory_put(at, from->protocols[i].name);
        protocols->at[i].metadata = memory_put(at, from->protocols[i].metadata);
    }
    return protocols;
}

/* Takes ownership of the reference to [subscription], which is NULL in a classic group.
 *
 * One allocation holds, in this order: the member; in a consumer group, its consumer and worker
 * state; its protocols with their keys and strings; its ids and host. */
static struct member *allocate(struct cow *cow,
                               const struct member_state *from,
                               const struct consumer_subscription *subscription)
{
    enum { ALIGN = alignof(struct member_protocols) };
    const struct consumer_member *consumer = from->consumer;
    size_t data = from->member_id.len + from->instance_id.len + from->client_id.len +
                  from->client_host.len + protocols_bytes(from);
    size_t bytes = MEMBER_BYTES + data; /* what limits count, not what is allocated */
    size_t consumer_part = 0;
    if (consumer != NULL) {
        bytes += MEMBER_CONSUMER_BYTES + subscription->bytes + consumer_texts_len(consumer);
        consumer_part = (consumer_size(consumer) + ALIGN - 1) / ALIGN * ALIGN;
    }
    ensure(bytes + from->assignment.len <= UINT32_MAX);

    size_t keys = (size_t)from->protocols_count * sizeof(uint64_t);
    struct member *member = memory_resize(
        NULL, sizeof *member + consumer_part + sizeof(struct member_protocols) + keys + data);
    *member = (struct member){
        .id = from->id,
        .assigned = new_assignment(cow, from->assignment),
        .session_timeout_ms = from->session_timeout_ms,
        .rebalance_timeout_ms = from->rebalance_timeout_ms,
        .place = from->place,
        .late_ms = from->late_ms,
        .joined_without_id = from->joined_without_id,
        .bytes = (uint32_t)bytes,
        .cow_epoch = cow->current,
    };

    uint8_t *at = (uint8_t *)(member + 1);
    if (consumer != NULL) {
        member->consumer = put_consumer(at, consumer, subscription);
        at += consumer_part;
    }
    member->protocols = put_protocols(&at, from);
    member->member_id = memory_put(&at, from->member_id);
    member->instance_id = memory_put(&at, from->instance_id);
    member->client_id = memory_put(&at, from->client_id);
    member->client_host = memory_put(&at, from->client_host);
    return member;
}

struct member *member_new(struct cow *cow,
                          const struct group *group,
                          const struct member_state *from)
{
    const struct consumer_subscription *subscription = NULL;
    if (from->consumer != NULL) {
        subscription = consumer_subscription_intern(cow, from->consumer->subscription);
    }

    struct member *member = allocate(cow, from, subscription);
    if (awaits_assignment(member)) {
        member->hashed = hash_head(member, group->id);
    } else {
        member->hashed = member_compute_hash(member, group->id);
    }
    return member;
}

struct member *member_clone(struct cow *cow, const struct member *member)
{
    struct member_state fields = member_state_of(member);
    const struct consumer_subscription *subscription = NULL;
    if (member->consumer != NULL) {
        subscription = member->consumer->subscription;
        intern_retain(&subscription->interned);
    }
    struct member *copy = allocate(cow, &fields, subscription);
    copy->hashed = member->hashed;
    return copy;
}

void member_drop(struct cow *cow, struct member *member)
{
    if (member != NULL) {
        if (member->consumer != NULL) {
            intern_release(cow, &member->consumer->subscription->interned);
        }
        drop_assignment(cow, member->assigned);
        cow_drop(cow, member, member->cow_epoch);
    }
}

void member_assign(struct cow *cow, struct member *member, struct span assignment)
{
    member->assigned = new_assignment(cow, assignment);
    member->hashed = hash_rest(member->hashed, member, assignment);
}
