/* The assignor `uniform` (assignor.h). It has these steps, and each has a file:
 *
 *   keep     members keep what they hold and may have; the rest goes to the pool
 *   spread   plans how many partitions of the pool each edge gets, the least loaded classes first
 *   balance  changes these numbers by chains of moves until no load can be made more even
 *   fresh    deals at once to classes that hold nothing and share no topic with another class
 *   release  takes back what members hold beyond their class's numbers or their own share
 *   deal     gives the pool to members that have less than their share, in order */
#ifndef SERVER_CORE_ASSIGNOR_UNIFORM_H
#define SERVER_CORE_ASSIGNOR_UNIFORM_H

#include "server/core/assignor/assign_plan.h"

/* Sets the shares of the result, in the order of the input's members, and what the search took. */
void uniform_assign(struct assign_plan *plan, struct assignor_result *result);

#endif
