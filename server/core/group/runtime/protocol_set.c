#include "server/core/group/runtime/protocol_set.h"

#include "rpc/base/minmax.h"

static_assert(LIMIT_PROTOCOLS <= 32, "a word has a bit for each");

/* The slot of the key, or the free one where it belongs. */
static size_t slot_of(const struct protocol_set *set, uint64_t key)
{
    size_t at = key % PROTOCOL_SET_SLOTS;
    while (set->slots[at] != 0 && set->keys[set->slots[at] - 1] != key) {
        at = (at + 1) % PROTOCOL_SET_SLOTS;
    }
    return at;
}

/* [keys] may be the set's own. */
void protocol_set_init(struct protocol_set *set, const uint64_t *keys, int32_t count)
{
    memset(set->slots, 0, sizeof set->slots);
    set->count = 0;
    for (int32_t i = 0; i < count; i++) {
        uint8_t *slot = &set->slots[slot_of(set, keys[i])];
        if (*slot == 0) {
            set->keys[set->count++] = keys[i];
            *slot = (uint8_t)set->count;
        }
    }
}

void protocol_set_init_from(struct protocol_set *set, const struct session_view *view)
{
    int32_t count = session_view_protocols(view);
    protocol_set_init(set, session_view_keys(view), min(count, LIMIT_PROTOCOLS));
}

int32_t protocol_set_find(const struct protocol_set *set, uint64_t key)
{
    return set->slots[slot_of(set, key)] - 1;
}

static uint32_t full_mask(const struct protocol_set *set)
{
    return (uint32_t)((UINT64_C(1) << set->count) - 1);
}

/* Returns the bits of [mask] whose keys [view] does not support. */
static uint32_t unsupported(const struct protocol_set *set,
                            const struct session_view *view,
                            uint32_t mask)
{
    const uint64_t *keys = session_view_keys(view);
    /* A slot holds an index plus 1, or 0. So keys that are not in the set land on bit 0, which the
     * final shift drops, and the loop needs no branch for them. */
    uint64_t found = 0;
    for (int32_t i = 0, count = session_view_protocols(view); i < count; i++) {
        found |= UINT64_C(1) << set->slots[slot_of(set, keys[i])];
    }
    return mask & ~(uint32_t)(found >> 1);
}

void protocol_set_narrow(struct protocol_set *set, const struct session_view *view)
{
    uint32_t mask = unsupported(set, view, full_mask(set));
    if (mask == 0) {
        return;
    }
    int32_t kept = 0;
    for (int32_t i = 0; i < set->count; i++) {
        if ((mask >> i & 1) == 0) {
            set->keys[kept++] = set->keys[i];
        }
    }
    protocol_set_init(set, set->keys, kept);
}

bool protocol_set_block(const struct protocol_set *set,
                        const struct session_view *view,
                        int32_t number,
                        struct protocol_blockers *blockers)
{
    uint32_t mask = unsupported(set, view, full_mask(set) & ~blockers->found);
    blockers->found |= mask;
    while (mask != 0) {
        int lowest_bit = __builtin_ctz(mask);
        blockers->at[lowest_bit] = number;
        mask &= ~(UINT32_C(1) << lowest_bit);
    }
    return blockers->found == full_mask(set);
}
