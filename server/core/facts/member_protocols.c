/* The protocols that members share. */
#include "server/core/facts/state_internal.h"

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

size_t member_protocols_bytes(const struct member_facts *facts)
{
    size_t bytes = (size_t)facts->protocols_count * sizeof *facts->protocols;
    for (int32_t i = 0; i < facts->protocols_count; i++) {
        bytes += facts->protocols[i].name.len + facts->protocols[i].metadata.len;
    }
    return bytes;
}

const struct member_protocols *member_protocols_hold(const struct editions *editions,
                                                     const struct member_facts *facts,
                                                     const struct member *neighbour)
{
    if (facts->protocols_count == 0) {
        return &none;
    }
    struct member_protocols *protocols;
    if (neighbour != NULL && are_equal(neighbour->protocols, facts)) {
        protocols = (struct member_protocols *)(uintptr_t)neighbour->protocols;
        protocols->users++;
        return protocols;
    }
    protocols = memory_resize(NULL, sizeof *protocols + member_protocols_bytes(facts));
    *protocols = (struct member_protocols){1, editions->current, facts->protocols_count};
    uint8_t *at = (uint8_t *)(protocols->at + protocols->count);
    for (int32_t i = 0; i < protocols->count; i++) {
        protocols->at[i].name = memory_put(&at, facts->protocols[i].name);
        protocols->at[i].metadata = memory_put(&at, facts->protocols[i].metadata);
    }
    return protocols;
}

void member_protocols_release(struct editions *editions, const struct member_protocols *held)
{
    struct member_protocols *protocols = (struct member_protocols *)(uintptr_t)held;
    if (held != &none && --protocols->users == 0) {
        editions_drop(editions, protocols, protocols->made);
    }
}
