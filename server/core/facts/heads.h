/* Hashes classic members anew that have got their ids, but no assignment yet.
 *
 * A member's hash has its id before its metadata, and the new members of a generation get their ids
 * in one turn. They may have 16 MB together. Each word of a hash has to wait for the one before it,
 * so four members are hashed side by side, which takes little longer than one. */
#ifndef SERVER_CORE_FACTS_HEADS_H
#define SERVER_CORE_FACTS_HEADS_H

#include "server/core/facts/member.h"

enum { HEADS_LANES = 4 };

struct heads_lane {
    struct member *member;
    int32_t protocol;
    struct span rest; /* of that protocol's metadata */
    uint64_t hash;
};

/* It begins zeroed, but for [group]. */
struct heads {
    uint64_t group;
    uint64_t change;
    int busy; /* so many lanes, from the first on */
    struct heads_lane lanes[HEADS_LANES];
};

/* The member's hash is up to date after heads_end(). */
void heads_add(struct heads *heads, struct member *member);
/* Returns by how much the sum of member_hash() over these members has changed. */
uint64_t heads_end(struct heads *heads);

#endif
