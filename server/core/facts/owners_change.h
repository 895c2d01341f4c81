/* Keeps a group's table of owners in step with what its members hold, and finds the partitions
 * whose owner or ownership epoch a record has changed. These move the group's owners_version, and
 * the state's observer hears of them (state_observe_owners()). */
#ifndef SERVER_CORE_FACTS_OWNERS_CHANGE_H
#define SERVER_CORE_FACTS_OWNERS_CHANGE_H

#include "server/core/facts/state.h"

struct owners_change {
    uint64_t member;
    uint64_t heir; /* its id from now on; if that is another one, it keeps all or nothing */
    int64_t had;   /* partitions */
    const struct consumer_holding
        *has;               /* NULL: nothing; it must stay until the member's next change */
    struct held_lists gone; /* the runs that it only had, and those that it only has */
    struct held_lists come;
};
/* Changes the table. The time depends on [come], and on at most LIMIT_FREED_RUNS others. */
void owners_change_make(struct group *group, const struct owners_change *change);

/* A member holds [next] in place of [old]. */
void owners_change_note(struct group *group, struct held_lists old, struct held_lists next);
/* The change of the group is complete, and its hash is computed next. */
void owners_change_tell(struct state *state, struct group *group);
/* Goes on with the sweeps of all tables, for about [most] runs. */
void owners_change_sweep(struct state *state, int32_t most);
/* Anything about the owners of [group] may have changed; with NULL, of any group. */
void owners_change_tell_all(const struct state *state, const struct group *group);

#endif
