/* What a snapshot may read of a member never changes. A change makes a new member, R17 (frozen
 * snapshots). */
#include "rpc/ensure.h"
#include "server/core/facts/state_internal.h"
#include "server/core/limits.h"
#include "server/core/store/deadline.h"
#include "server/core/store/hash.h"

struct span member_id_in(const struct member *member, struct member_id_room *room)
{
    const struct member_profile *profile = member->profile;
    if (!profile->is_packed) {
        return span_of(member->id_end, profile->id_len);
    }
    memcpy(room->bytes, profile->texts, profile->id_head_len);
    uuid_text_write(member->id_end, room->bytes + profile->id_head_len);
    return span_of(room->bytes, profile->id_len);
}

struct span member_id_copy(const struct member *member, struct arena *arena)
{
    struct member_id_room room;
    return arena_copy(arena, member_id_in(member, &room));
}

struct member_facts member_facts_in(const struct member *member, struct member_id_room *room)
{
    return (struct member_facts){
        MEMBER_FIELDS_OF(member, room),
        .protocols = member_protocols(member)->at,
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

uint64_t member_hash_before_protocols(const struct member *member, uint64_t group)
{
    const struct member_profile *profile = member->profile;
    uint64_t hash = hash_begin(2);
    hash = hash_word(hash, group);
    hash = hash_word(hash, member->id);
    hash = hash_word(hash, member->place);
    hash = hash_span(hash, MEMBER_ID(member));
    hash = hash_span(hash, member_instance_id(member));
    hash = hash_span(hash, member_client_id(member));
    hash = hash_span(hash, member_client_host(member));
    hash = hash_word(hash, (uint64_t)(uint32_t)member->session_timeout_ms << 32 |
                               (uint32_t)member->rebalance_timeout_ms);
    hash = hash_word(hash, (uint64_t)profile->late_ms << 1 | profile->joined_without_id);
    return hash_word(hash, (uint64_t)profile->protocols->count);
}

/* heads.c computes the same. */
static uint64_t hash_head(const struct member *member, uint64_t group)
{
    const struct member_protocols *protocols = member_protocols(member);
    uint64_t hash = member_hash_before_protocols(member, group);
    for (int32_t i = 0; i < protocols->count; i++) {
        hash = hash_span(hash, protocols->at[i].name);
        hash = hash_span(hash, protocols->at[i].metadata);
    }
    return hash;
}

static uint64_t hash_rest(uint64_t head, const struct member *member, struct span assignment)
{
    uint64_t hash = hash_span(head, assignment);
    return hash_end(member->consumer == NULL ? hash : hash_consumer(hash, member->consumer));
}

/* A classic member without an assignment keeps the hash as far as it is known before that. So its
 * protocols are not hashed again when it gets one. */
static bool awaits_assignment(const struct member *member)
{
    return member->consumer == NULL && member->assigned == NULL;
}

uint64_t member_hash(const struct member *member)
{
    return awaits_assignment(member) ? hash_rest(member->hashed, member, SPAN_NULL)
                                     : member->hashed;
}

uint64_t member_hash_anew(const struct member *member, uint64_t group)
{
    return hash_rest(hash_head(member, group), member, member_assignment(member));
}

/* ---- Life ---- */

/* More than LIMIT_OWN_NAMES names stand apart from the member, so that its copies share them. */
struct many_names {
    struct shared shared;
    size_t bytes;
    struct span at[]; /* the texts follow */
};

static struct many_names *many_names_of(const struct consumer_member *consumer)
{
    return consumer == NULL || consumer->topics_count <= LIMIT_OWN_NAMES
               ? NULL
               : container_of(consumer->topics, struct many_names, at);
}

static size_t names_bytes(const struct consumer_member *consumer)
{
    size_t size = (size_t)consumer->topics_count * sizeof *consumer->topics;
    for (int32_t i = 0; i < consumer->topics_count; i++) {
        size += consumer->topics[i].len;
    }
    return size;
}

/* Returns where the texts end. */
static uint8_t *put_names(struct span *names, const struct consumer_member *from)
{
    uint8_t *at = (uint8_t *)(names + from->topics_count);
    for (int32_t i = 0; i < from->topics_count; i++) {
        names[i] = memory_put(&at, from->topics[i]);
    }
    return at;
}

/* NULL: the member has few. */
static struct many_names *many_names_new(const struct editions *editions,
                                         const struct consumer_member *from)
{
    if (from == NULL || from->topics_count <= LIMIT_OWN_NAMES) {
        return NULL;
    }
    size_t bytes = names_bytes(from);
    struct many_names *names = memory_resize(NULL, sizeof *names + bytes);
    *names = (struct many_names){{.users = 1, .made = editions->current}, bytes};
    put_names(names->at, from);
    return names;
}

static size_t consumer_bytes(const struct consumer_member *consumer, const struct many_names *many)
{
    if (consumer == NULL) {
        return 0;
    }
    return sizeof *consumer + (many != NULL ? many->bytes : names_bytes(consumer)) +
           consumer->rack_id.len + consumer->regex.len + consumer->server_assignor.len +
           consumer->worker.address.len;
}

/* Copies the part for server-assigned groups to [at]. */
static struct consumer_member *put_consumer(uint8_t *at,
                                            const struct consumer_member *from,
                                            struct many_names *many)
{
    struct consumer_member *consumer = (struct consumer_member *)(void *)at;
    *consumer = *from;
    consumer->topics = many != NULL ? many->at : (struct span *)(void *)(consumer + 1);
    at = many != NULL ? (uint8_t *)(consumer + 1) : put_names(consumer->topics, from);
    consumer->rack_id = memory_put(&at, from->rack_id);
    consumer->regex = memory_put(&at, from->regex);
    consumer->server_assignor = memory_put(&at, from->server_assignor);
    consumer->worker.address = memory_put(&at, from->worker.address);
    return consumer;
}

/* Null gives NULL. */
static const struct member_assignment *hold_assignment(struct editions *editions, struct span bytes)
{
    if (span_is_null(bytes)) {
        return NULL;
    }
    uint64_t hash = shared_hash(0, bytes);
    struct member_assignment *assignment = shared_find(editions, SHARED_ASSIGNMENT, hash);
    if (assignment != NULL && span_equal(span_of(assignment->bytes, assignment->len), bytes)) {
        assignment->shared.users++;
        return assignment;
    }
    ensure(bytes.len <= UINT32_MAX);
    assignment = memory_resize(NULL, sizeof *assignment + bytes.len);
    shared_add(editions, SHARED_ASSIGNMENT, hash, &assignment->shared);
    assignment->len = (uint32_t)bytes.len;
    memcpy(assignment->bytes, bytes.data, bytes.len);
    return assignment;
}

static void release_assignment(struct editions *editions, const struct member_assignment *held)
{
    if (held != NULL) {
        shared_release(editions, &held->shared);
    }
}

/* Returns whether the member keeps the end of its id as [uuid]. */
static bool pack_id(const struct member_facts *facts, uint8_t uuid[UUID_PACKED_BYTES])
{
    struct span id = facts->member_id;
    return facts->consumer == NULL && id.len >= UUID_TEXT_BYTES &&
           id.len <= sizeof(struct member_id_room) &&
           uuid_text_read(id.data + id.len - UUID_TEXT_BYTES, uuid);
}

static struct member *make(struct editions *editions,
                           const struct group *group,
                           const struct member_facts *from,
                           struct many_names *many)
{
    enum { ALIGN = _Alignof(struct consumer_member) };
    uint8_t uuid[UUID_PACKED_BYTES];
    bool is_packed = pack_id(from, uuid);
    struct span id_end = is_packed ? span_of(uuid, sizeof uuid) : from->member_id;
    size_t id_bytes = (id_end.len + ALIGN - 1) / ALIGN * ALIGN;
    size_t more = consumer_bytes(from->consumer, many);
    int32_t count = group->members_count;
    const struct member *neighbour = count == 0 ? NULL : group->members[count - 1];
    size_t own = more - (many == NULL ? 0 : many->bytes);
    struct member *member = memory_resize(NULL, sizeof *member + id_bytes + own);
    *member = (struct member){
        .id = from->id,
        .profile = member_profile_hold(editions, from, is_packed, more, neighbour),
        .assigned = hold_assignment(editions, from->assignment),
        .session_timeout_ms = from->session_timeout_ms,
        .rebalance_timeout_ms = from->rebalance_timeout_ms,
        .place = from->place,
        .made = editions->current,
    };
    uint8_t *at = member->id_end;
    memory_put(&at, id_end);
    at = member->id_end + id_bytes;
    member->consumer = from->consumer == NULL ? NULL : put_consumer(at, from->consumer, many);
    return member;
}

struct member *member_new(struct editions *editions,
                          const struct group *group,
                          const struct member_facts *from)
{
    struct member *member = make(editions, group, from, many_names_new(editions, from->consumer));
    member->hashed = awaits_assignment(member) ? hash_head(member, group->id)
                                               : member_hash_anew(member, group->id);
    return member;
}

struct member *member_clone(struct editions *editions,
                            const struct group *group,
                            const struct member *member)
{
    struct member_facts facts = MEMBER_FACTS(member);
    struct many_names *many = many_names_of(member->consumer);
    if (many != NULL) {
        many->shared.users++;
    }
    struct member *copy = make(editions, group, &facts, many);
    copy->hashed = member->hashed;
    return copy;
}

void member_drop(struct editions *editions, struct member *member)
{
    if (member != NULL) {
        const struct many_names *many = many_names_of(member->consumer);
        if (many != NULL) {
            shared_release(editions, &many->shared);
        }
        member_profile_release(editions, member->profile);
        release_assignment(editions, member->assigned);
        editions_drop(editions, member, member->made);
    }
}

struct member_share member_share_new(struct editions *editions,
                                     const struct member *member,
                                     struct span assignment)
{
    return (struct member_share){hold_assignment(editions, assignment),
                                 hash_rest(member->hashed, member, assignment)};
}

void member_share_drop(struct editions *editions, struct member_share share)
{
    release_assignment(editions, share.assignment);
}
