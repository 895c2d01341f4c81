/* What the table of owners (consumer_owners.h) does not show yet. To free or rename the runs of a
 * large member would take too long for one turn. So they stay in the table, and an amendment says
 * how to read them until a sweep has passed them all. Zeroed, there are none. */
#ifndef SERVER_CORE_FACTS_AMENDMENTS_H
#define SERVER_CORE_FACTS_AMENDMENTS_H

#include "server/core/facts/held_runs.h"

struct amendment {
    uint64_t member;
    uint64_t heir; /* the id that the member has now; its amendment says the rest */
    /* Only these of its runs in the table count. They are the member's own, and not a copy. */
    struct held_lists holds;
    struct run sought;      /* where the last search has ended; topic 0: there was none */
    struct held_lists rest; /* of [holds], from there on */
    int32_t passes;         /* it is needed until so many passes of the sweep have ended */
};

struct amendments {
    struct amendment *at; /* ascending by member */
    int32_t count;
};

void amendments_close(struct amendments *all);

/* [member] is [heir] now, which may be the same id, and holds only [holds]. */
void amendments_put(struct amendments *all,
                    uint64_t member,
                    uint64_t heir,
                    struct held_lists holds,
                    int32_t passes);
/* The member holds [holds] now, and the table has all else that has changed. */
void amendments_follow(struct amendments *all, uint64_t member, struct held_lists holds);
/* Drops those that no further pass needs. */
void amendments_end_pass(struct amendments *all);

/* The id that a member of the table has now. */
uint64_t amendments_heir(const struct amendments *all, uint64_t member);
/* Who holds a run that the table has for [member]; 0: nobody. */
uint64_t amendments_holder(const struct amendments *all, uint64_t member, struct run run);

#endif
