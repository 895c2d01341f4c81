/* A change of a member's runs copies each page that it meets (facts/held_runs.h), and every node
 * applies it in one turn. These functions tell the leader whether a change meets too many pages.
 * Pages differ from node to node, so apply must not ask them.
 *
 * A new join or a dismissal makes one list of what a member owns and what it revokes. That copies
 * each page of either list into which a run of the other falls. A member is tangled if those are
 * more than LIMIT_STEP_PAGES. It then gains nothing, and it is asked for more only in place of what
 * it has given up. If it has more runs than so many full pages, nobody may seek its shards. */
#ifndef SERVER_CORE_LIVE_SPREAD_H
#define SERVER_CORE_LIVE_SPREAD_H

#include "server/core/facts/run_set.h"

/* How many of the first runs of [set] the member may give up in one step. They begin in at most
 * LIMIT_STEP_PAGES pages of its lists. That is at least one, unless the set is empty. */
int32_t spread_losses(struct held_lists lists, const struct run_set *set);
/* How many it may gain. They fall into at most so many pages of what it revokes. */
int32_t spread_gains(struct held_lists lists, const struct run_set *set);

bool spread_is_tangled(struct held_lists lists);

#endif
