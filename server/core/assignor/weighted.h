/* The `weighted` assignor (guides/deploys.md). A member's *level* is the total weight of its
 * partitions divided by its capacity.
 *
 * 1. Members keep their current partitions.
 * 2. Unassigned partitions go to the member whose level is lowest with them. Those that the least
 * capacity subscribes to come first, and then the heaviest.
 * 3. Members that kept nothing take partitions from the highest members while that lowers the
 *    maximum. Skipped if input.moves_max > 0: no member has just joined then, so such a move
 *    balances load, and step 4 must damp and count it.
 * 4. Up to input.moves_max unpinned partitions move from the highest members to the lowest. For
 *    hysteresis, this starts when a member is WEIGHTED_BEGIN_PERCENT above the mean and stops when
 *    none is WEIGHTED_END_PERCENT above it. A member that no move can relieve is excluded from the
 *    mean.
 *
 * A move in step 4 must lower the higher of the two levels by a third of the moved weight, so that
 * noise causes no moves. It must also gain WEIGHTED_GAIN_PERCENT of the mean or half the mean
 * partition weight, so that idle partitions stay.
 *
 * O(n log n). Once input.steps is exhausted, the remaining partitions go round-robin to the
 * classes. */
#ifndef SERVER_CORE_ASSIGNOR_WEIGHTED_H
#define SERVER_CORE_ASSIGNOR_WEIGHTED_H

#include "server/core/assignor/assign_plan.h"

enum { WEIGHTED_BEGIN_PERCENT = 20, WEIGHTED_END_PERCENT = 10, WEIGHTED_GAIN_PERCENT = 2 };

void weighted_assign(struct assign_plan *plan, struct assignor_result *result);

#endif
