/* Makes and changes what a member holds (struct consumer_holding), for consumer_edit.c. */
#ifndef SERVER_CORE_FACTS_HOLDING_H
#define SERVER_CORE_FACTS_HOLDING_H

#include "server/core/facts/consumer_group.h"
#include "server/core/store/editions.h"

/* Each of these takes and returns NULL for a holding without runs. */

const struct consumer_holding *holding_new(const struct editions *editions,
                                           struct held_lists lists,
                                           bool is_summed);
/* Makes one in which the member must give up all that it holds. */
const struct consumer_holding *holding_revoked(const struct editions *editions,
                                               const struct consumer_holding *old);
/* Takes the runs [out] from the lists of [old], and puts [in] there. Neither may point into [old],
 * which is gone afterwards. Its memory is used again, since fresh pages take much time. It is
 * likely to get [most] runs at most. */
const struct consumer_holding *holding_patch(struct editions *editions,
                                             const struct consumer_holding *old,
                                             struct held_lists out,
                                             struct held_lists in,
                                             int32_t most);
void holding_drop(struct editions *editions, const struct consumer_holding *holding);

#endif
