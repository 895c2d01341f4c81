/* Members lie all over the heap, and so do their profiles and protocols. A loop over a large group
 * would wait for memory three times for each. */
#ifndef SERVER_CORE_FACTS_EXPECT_H
#define SERVER_CORE_FACTS_EXPECT_H

#include "server/core/facts/group.h"
#include "server/core/store/editions.h"

/* For a loop that is at members[at]: asks the processor for the next ones, with their ids and the
 * beginnings of their protocols. */
static inline void expect_members(const struct group *group, int32_t at)
{
    enum { AHEAD = 4, PROTOCOLS_BYTES = 192 };
    if (at + 3 * AHEAD < group->members_count) {
        memory_fetch(group->members[at + 3 * AHEAD], sizeof(struct member) + 64);
        memory_fetch(group->members[at + 2 * AHEAD]->profile, sizeof(struct member_profile) + 64);
        memory_fetch(member_protocols(group->members[at + AHEAD]), PROTOCOLS_BYTES);
    }
}

#endif
