/* A change of a member's runs copies each page that it meets (facts/held_runs.h), and every node
 * applies it in one turn. These functions tell the leader whether a change meets too many pages.
 * Pages differ from node to node, so apply must not ask them. */
#ifndef SERVER_CORE_CONSUMER_SPREAD_H
#define SERVER_CORE_CONSUMER_SPREAD_H

#include "server/core/facts/run_set.h"

/* How many of the first runs of [set] begin in at most LIMIT_STEP_PAGES pages of the lists. That is
 * at least one, unless the set is empty. */
int32_t spread_portion(struct held_lists lists, const struct run_set *set);

/* Whether the two lists lie between each other in more pages than two steps may meet. A new join
 * or a dismissal makes one list of them, so steps avoid making it worse. */
bool spread_is_tangled(struct held_lists lists);

#endif
