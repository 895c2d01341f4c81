#include "server/core/group/runtime/standby_copies.h"

int32_t standby_copies_before(struct standby_copies copies, uint64_t topic, int32_t partition)
{
    int32_t low = 0;
    int32_t high = copies.count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (standby_copies_compare(&copies.at[middle], topic, partition) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct standby_copy *standby_copies_find(struct standby_copies copies,
                                         uint64_t topic,
                                         int32_t partition)
{
    int32_t at = standby_copies_before(copies, topic, partition);
    if (at == copies.count || standby_copies_compare(&copies.at[at], topic, partition) != 0) {
        return nullptr;
    }
    return &copies.at[at];
}

bool standby_copies_has_ready(struct standby_copies copies, uint64_t topic, int32_t partition)
{
    const struct standby_copy *copy = standby_copies_find(copies, topic, partition);
    return copy != nullptr && copy->is_ready;
}
