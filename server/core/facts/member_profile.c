/* The profiles and protocols that members share. */
#include "rpc/ensure.h"
#include "server/core/facts/state_internal.h"
#include "server/core/store/key.h"

/* ---- Protocols ---- */

static const struct member_protocols none;

static bool are_equal(const struct member_protocols *protocols, const struct member_facts *facts)
{
    bool is_same = protocols->count == facts->protocols_count;
    for (int32_t i = 0; is_same && i < protocols->count; i++) {
        is_same = span_equal(protocols->at[i].name, facts->protocols[i].name) &&
                  span_equal(protocols->at[i].metadata, facts->protocols[i].metadata);
    }
    return is_same;
}

static size_t protocols_bytes(const struct member_facts *facts)
{
    size_t bytes = (size_t)facts->protocols_count * sizeof *facts->protocols;
    for (int32_t i = 0; i < facts->protocols_count; i++) {
        bytes += facts->protocols[i].name.len + facts->protocols[i].metadata.len;
    }
    return bytes;
}

static const struct member_protocols *hold_protocols(const struct editions *editions,
                                                     const struct member_facts *facts,
                                                     const struct member *neighbour)
{
    if (facts->protocols_count == 0) {
        return &none;
    }
    struct member_protocols *protocols;
    if (neighbour != NULL && are_equal(member_protocols(neighbour), facts)) {
        protocols = (struct member_protocols *)(uintptr_t)member_protocols(neighbour);
        protocols->users++;
        return protocols;
    }
    size_t keys_bytes = (size_t)facts->protocols_count * sizeof(uint64_t);
    protocols = memory_resize(NULL, sizeof *protocols + keys_bytes + protocols_bytes(facts));
    *protocols = (struct member_protocols){1, editions->current, facts->protocols_count};
    uint64_t *keys = (uint64_t *)(uintptr_t)member_protocols_keys(protocols);
    uint8_t *at = (uint8_t *)(keys + protocols->count);
    for (int32_t i = 0; i < protocols->count; i++) {
        keys[i] = key_hash(facts->protocols[i].name);
        protocols->at[i].name = memory_put(&at, facts->protocols[i].name);
        protocols->at[i].metadata = memory_put(&at, facts->protocols[i].metadata);
    }
    return protocols;
}

static void release_protocols(struct editions *editions, const struct member_protocols *held)
{
    struct member_protocols *protocols = (struct member_protocols *)(uintptr_t)held;
    if (held != &none && --protocols->users == 0) {
        editions_drop(editions, protocols, protocols->made);
    }
}

/* ---- Profiles ---- */

enum { TEXTS = 4 };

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

/* Makes the profile without its protocols and texts. The latter go to [texts]. */
static void outline(const struct member_facts *facts,
                    bool is_packed,
                    size_t more,
                    struct member_profile *profile,
                    struct span texts[TEXTS])
{
    struct span id = facts->member_id;
    struct span head = is_packed ? span_of(id.data, id.len - UUID_TEXT_BYTES) : SPAN_EMPTY;
    bool is_named_by_client = begins_with(head, facts->client_id);
    texts[0] = head;
    texts[1] = facts->instance_id;
    texts[2] = facts->client_host;
    texts[3] = is_named_by_client ? SPAN_EMPTY : facts->client_id;
    size_t bytes = MEMBER_BYTES + more + id.len + facts->instance_id.len + facts->client_host.len +
                   facts->client_id.len + protocols_bytes(facts);
    ensure(bytes + facts->assignment.len <= UINT32_MAX);
    *profile = (struct member_profile){
        .bytes = (uint32_t)bytes,
        .late_ms = facts->late_ms,
        .joined_without_id = facts->joined_without_id,
        .is_static = !span_is_null(facts->instance_id),
        .is_packed = is_packed,
        .is_named_by_client = is_named_by_client,
        .id_head_len = (uint8_t)head.len,
        .id_len = len_of(id),
        .instance_id_len = len_of(facts->instance_id),
        .client_host_len = len_of(facts->client_host),
        .client_id_len = len_of(facts->client_id),
    };
}

static bool is_like(const struct member_profile *a,
                    const struct member_profile *b,
                    const struct span texts_of_b[TEXTS])
{
    bool is_same = a->bytes == b->bytes && a->late_ms == b->late_ms &&
                   a->joined_without_id == b->joined_without_id && a->is_static == b->is_static &&
                   a->is_packed == b->is_packed && a->is_named_by_client == b->is_named_by_client &&
                   a->id_len == b->id_len && a->instance_id_len == b->instance_id_len &&
                   a->client_host_len == b->client_host_len && a->client_id_len == b->client_id_len;
    const uint8_t *at = a->texts;
    for (int i = 0; is_same && i < TEXTS; at += texts_of_b[i++].len) {
        is_same = texts_of_b[i].len == 0 || memcmp(at, texts_of_b[i].data, texts_of_b[i].len) == 0;
    }
    return is_same;
}

const struct member_profile *member_profile_hold(struct editions *editions,
                                                 const struct member_facts *facts,
                                                 bool is_packed,
                                                 size_t more,
                                                 const struct member *neighbour)
{
    struct span texts[TEXTS];
    struct member_profile wanted;
    outline(facts, is_packed, more, &wanted, texts);
    uint64_t hash = facts->protocols_count == 0 ? 0 : shared_hash(0, facts->protocols[0].metadata);
    size_t len = 0;
    for (int i = 0; i < TEXTS; i++) {
        hash = shared_hash(hash, texts[i]);
        len += texts[i].len;
    }
    struct member_profile *profile = shared_find(editions, SHARED_PROFILE, hash);
    if (profile != NULL && is_like(profile, &wanted, texts) &&
        are_equal(profile->protocols, facts)) {
        profile->shared.users++;
        return profile;
    }
    profile = memory_resize(NULL, sizeof *profile + len);
    *profile = wanted;
    shared_add(editions, SHARED_PROFILE, hash, &profile->shared);
    profile->protocols = hold_protocols(editions, facts, neighbour);
    uint8_t *at = profile->texts;
    for (int i = 0; i < TEXTS; i++) {
        memory_put(&at, texts[i]);
    }
    return profile;
}

void member_profile_release(struct editions *editions, const struct member_profile *profile)
{
    if (profile->shared.users == 1) {
        release_protocols(editions, profile->protocols);
    }
    shared_release(editions, &profile->shared);
}
