/* The health monitor (docs/operations/health.md). The leader checks each group periodically in
 * background tasks, and stores the findings. The API and the metrics only read them, so they agree
 * and do not depend on how often they are requested. Heartbeats and commits do no work for it.
 * Nothing is replicated: a new leader starts its observations anew. */
#ifndef SERVER_ADMIN_HEALTH_HEALTH_H
#define SERVER_ADMIN_HEALTH_HEALTH_H

#include "rpc/base/arena.h"
#include "server/admin/health/finding.h"
#include "server/core/containers/sorted_array.h"
#include "server/system/alarm.h"

struct server;

struct health {
    struct server *server;
    struct alarm alarm;
    struct sorted_array groups; /* struct group_track, owned, by group.id */
    int64_t shards_count;       /* tracked, for health.max.shards */
    uint64_t cursor;            /* the next group.id of this pass; 0: between passes */
    struct arena arena;         /* for the check of one group */
};

enum unowned_reason {
    UNOWNED_PAUSED,
    UNOWNED_BACKING_OFF,
    UNOWNED_NO_SUBSCRIBER,
    UNOWNED_LIMIT,
    UNOWNED_UNASSIGNED,
    UNOWNED_REASONS
};

/* The result of a group's latest check. */
struct group_health {
    struct finding *findings; /* in the order of findings.def */
    int32_t findings_count;
    enum severity severity; /* the highest */
    int32_t unowned[UNOWNED_REASONS];
    int64_t stalled_ms; /* the longest that a shard with work has made no progress */
    double load;        /* the sum of the reported loads */
};

void health_open(struct health *health, struct server *server);
/* The scheduler must be closed first. */
void health_close(struct health *health);

/* Valid until the next yield. NULL: this node does not lead, it has not checked the group yet, or
 * the group has never had members or has moved to Kafka. */
const struct group_health *health_of_group(const struct health *health, uint64_t group);
/* Whether the latest check found that the group subscribes to the topic or has offsets in it. */
bool health_monitors_topic(const struct health *health, uint64_t group, uint64_t topic);

#endif
