/* The work that the chunks of a generation, an assignment or a migration will cause, done ahead as
 * each chunk is applied: R8 (large decisions). So little is left for the turn that applies the
 * closing record.
 *
 * A rehearsal is no fact. It follows from the chunks and the group's members, and counts only while
 * these stay as they are. A node that has none, as after a snapshot, makes it from all chunks at
 * the end. */
#ifndef SERVER_CORE_FACTS_REHEARSAL_H
#define SERVER_CORE_FACTS_REHEARSAL_H

#include "server/core/facts/state_internal.h"

struct rehearsal {
    uint32_t members_changes; /* of the group, when the rehearsal began */
    /* Of a generation: its members so far. The new ones of a chunk that is not numbered have the
     * id 0 until the closing record. */
    struct group next;
    int32_t numbered; /* so many of the first ones have their ids */
    /* Of an assignment: by the positions of the members; zeroed for those not named so far. */
    struct member_share *shares;
    int32_t shares_count;
    /* Of an upgrade (apply/conversion.h), which also has its members in [next]. */
    int32_t revoked; /* so many have had their second step */
    int16_t error;   /* of the step that could not be taken; no further one is */
    /* Of a downgrade, which has its members there, too. [next] has its protocol name. */
    uint64_t topics_version;
    uint64_t step_parts; /* the group's, when the rehearsal began */
};

/* Begins with the members that the group has now. [type]: that of the chunks. */
struct rehearsal *rehearsal_new(const struct group *group, enum record_type type);
void rehearsal_free(struct editions *editions, struct rehearsal *rehearsal); /* NULL is fine */
/* Whether there is a rehearsal, and the group's members are still those with which it began. */
bool rehearsal_holds(const struct rehearsal *rehearsal, const struct group *group);

#endif
