#include "server/core/live/protocol_set.h"

#include "server/core/store/key.h"

/* So few names are compared one by one. */
enum { FEW = 2 };

_Static_assert(LIMIT_PROTOCOLS <= 32, "a word has a bit for each");

/* The slot of the name, or the free one where it belongs. */
static size_t slot_of(const struct protocol_set *set, struct span name)
{
    size_t at = key_hash(name) % PROTOCOL_SET_SLOTS;
    while (set->slots[at] != 0 && span_compare(set->names[set->slots[at] - 1], name) != 0) {
        at = (at + 1) % PROTOCOL_SET_SLOTS;
    }
    return at;
}

/* [names] may be the set's own. */
void protocol_set_init(struct protocol_set *set, const struct span *names, int32_t count)
{
    memset(set->slots, 0, sizeof set->slots);
    set->count = 0;
    for (int32_t i = 0; i < count; i++) {
        uint8_t *slot = &set->slots[slot_of(set, names[i])];
        if (*slot == 0) {
            set->names[set->count++] = names[i];
            *slot = (uint8_t)set->count;
        }
    }
}

void protocol_set_init_from(struct protocol_set *set, const struct seat_view *view)
{
    int32_t count = 0;
    for (; count < seat_view_protocols(view) && count < LIMIT_PROTOCOLS; count++) {
        set->names[count] = seat_view_name(view, count);
    }
    protocol_set_init(set, set->names, count);
}

int32_t protocol_set_find(const struct protocol_set *set, struct span name)
{
    if (set->count > FEW) {
        return set->slots[slot_of(set, name)] - 1;
    }
    int32_t at = set->count - 1;
    while (at >= 0 && span_compare(set->names[at], name) != 0) {
        at--;
    }
    return at;
}

static uint32_t all_places(const struct protocol_set *set)
{
    return (uint32_t)((UINT64_C(1) << set->count) - 1);
}

/* Those of the [places] whose names [view] does not support. */
static uint32_t lacking(const struct protocol_set *set,
                        const struct seat_view *view,
                        uint32_t places)
{
    for (int32_t i = 0, count = seat_view_protocols(view); i < count && places != 0; i++) {
        int32_t at = protocol_set_find(set, seat_view_name(view, i));
        places &= at < 0 ? UINT32_MAX : ~(UINT32_C(1) << at);
    }
    return places;
}

void protocol_set_narrow(struct protocol_set *set, const struct seat_view *view)
{
    uint32_t places = lacking(set, view, all_places(set));
    if (places == 0) {
        return;
    }
    int32_t kept = 0;
    for (int32_t i = 0; i < set->count; i++) {
        if ((places >> i & 1) == 0) {
            set->names[kept++] = set->names[i];
        }
    }
    protocol_set_init(set, set->names, kept);
}

bool protocol_set_block(const struct protocol_set *set,
                        const struct seat_view *view,
                        int32_t number,
                        struct protocol_blockers *blockers)
{
    uint32_t places = lacking(set, view, all_places(set) & ~blockers->found);
    blockers->found |= places;
    for (; places != 0; places &= places - 1) {
        blockers->at[__builtin_ctz(places)] = number;
    }
    return blockers->found == all_places(set);
}
