/* Makes and changes what a member holds (struct consumer_holding), for consumer_edit.c. */
#ifndef SERVER_CORE_FACTS_HOLDING_H
#define SERVER_CORE_FACTS_HOLDING_H

#include "server/core/facts/consumer_group.h"
#include "server/core/store/editions.h"

/* Each of these takes and returns NULL for a holding without runs. */

struct held_runs holding_owned(const struct consumer_holding *holding);
struct held_runs holding_revoking(const struct consumer_holding *holding);
struct held_lists holding_lists(const struct consumer_holding *holding);

/* The lists must be arrays. */
const struct consumer_holding *holding_new(struct editions *editions,
                                           struct held_lists lists,
                                           bool is_summed);
/* These two use up [old]. They copy only the pages in which something changes. */

/* Makes one in which the member must give up all that it holds. */
const struct consumer_holding *holding_revoked(struct editions *editions,
                                               const struct consumer_holding *old);
/* Takes the runs [out] from the lists, and puts [in] there. Neither may point into [old]. */
const struct consumer_holding *holding_patch(struct editions *editions,
                                             const struct consumer_holding *old,
                                             struct held_lists out,
                                             struct held_lists in);
void holding_drop(struct editions *editions, const struct consumer_holding *holding);
/* Aborts if its sums are wrong. */
void holding_check(const struct consumer_holding *holding);

#endif
