/* The requirements of a topic (topic/requirements.h) in its row of a snapshot. */
#ifndef SERVER_CORE_STATE_SNAPSHOT_REQUIREMENT_ROWS_H
#define SERVER_CORE_STATE_SNAPSHOT_REQUIREMENT_ROWS_H

#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/topic/topic.h"

/* [row] must have its labels. The result does not depend on how this node has numbered them. */
void requirement_rows_fill(const struct topic *topic,
                           struct snapshot_topic *row,
                           struct arena *arena);
/* Returns false if the row is invalid. */
[[nodiscard]] bool requirement_rows_restore(struct cow *cow,
                                            const struct snapshot_topic *row,
                                            struct topic *topic);

#endif
