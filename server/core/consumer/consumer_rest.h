/* A server-assigned group at rest (live/rest.h). The first three functions are those of
 * live/kind.h.
 *
 * Only settled groups of Kafka's consumers rest. A worker's beat is held at its seat nearly all the
 * time, classic members call in other ways, and a regular expression needs its last job. A group
 * does not rest either if it has a costly member, or a target that was made by weights. */
#ifndef SERVER_CORE_CONSUMER_REST_H
#define SERVER_CORE_CONSUMER_REST_H

#include "server/core/live/rest.h"

bool consumer_rest_is_calm(const struct live_group *live);
void consumer_rest_begin(const struct live_group *live, struct rest_assigned *kept);
void consumer_rest_end(struct live_group *live, const struct rest_assigned *kept);

/* As consumer_live_look(). If a change concerns the group, a tick ends its rest. So a change that
 * concerns many groups does not end all their rests in one turn. */
void consumer_rest_look(struct coordinator *c, const struct group_slot *slot);
/* As consumer_live_shards_changed(). */
void consumer_rest_shards_changed(struct coordinator *c, const struct group_slot *slot);

#endif
