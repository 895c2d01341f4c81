/* Shards with lineage (facts/lineage.h), as a server-assigned group is given them.
 *
 * A child shard is handed out to the group when the group has consumed and released the parents. A
 * group that starts at the latest offset is not given the shards that had ended before it came to
 * the topic. */
#ifndef SERVER_CORE_CONSUMER_CONSUMER_SHARDS_H
#define SERVER_CORE_CONSUMER_CONSUMER_SHARDS_H

#include "server/core/consumer/consumer_live.h"

/* Proposes what the group may be given now, and returns whether there was anything, or a later turn
 * must tell (census.h). The gate must be open, and no target may be being computed. Costs nothing
 * while no shard of any topic has ended. */
bool consumer_shards_look(struct coordinator *c, struct live_group *live);
/* Whether a parent that a child waits for has been released since the last look. */
bool consumer_shards_is_due(const struct live_group *live);

#endif
