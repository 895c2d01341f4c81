/* Finds the obsolete changes of an owner history, by counting each shard's later owners. */
#ifndef SERVER_CORE_STATE_GROUP_OWNER_COUNTS_H
#define SERVER_CORE_STATE_GROUP_OWNER_COUNTS_H

#include "server/core/containers/table.h"
#include "server/core/state/group/owner_history.h"

struct owner_counts {
    const struct state *state;
    struct table topics;
    struct arena arena;
};

void owner_counts_init(struct owner_counts *counts, const struct state *state);
void owner_counts_close(struct owner_counts *counts);
/* Pass the changes from the newest to the oldest. Returns whether this one concerns one of the last
 * OWNER_HISTORY_OWNERS owners of a shard whose topic exists. */
[[nodiscard]] bool owner_counts_add(struct owner_counts *counts, const struct owner_change *change);

#endif
