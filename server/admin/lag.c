#include "server/admin/lag.h"

#include <string.h>

#include "rpc/base/decimal.h"
#include "server/admin/health/health.h"
#include "server/core/group/consumer/target/loads.h"
#include "server/core/state/offsets/offsets.h"
#include "server/core/state/topic/lineage.h"
#include "server/gateway/gateway.h"
#include "server/gateway/metadata/metadata_sync.h"

static int64_t marked_ms(struct span metadata)
{
    static const uint8_t mark[] = {'t', 's', '='};
    for (size_t i = 0; i + sizeof mark < metadata.len; i++) {
        if (memcmp(metadata.data + i, mark, sizeof mark) != 0 ||
            (i > 0 && strchr(" ,;", metadata.data[i - 1]) == NULL)) {
            continue;
        }
        struct span rest = span_of(metadata.data + i + sizeof mark, metadata.len - i - sizeof mark);
        int64_t at_ms = decimal_take(&rest);
        if (at_ms >= 0 && at_ms / 10 < INT64_MAX / 100 &&
            (rest.len == 0 || strchr(" ,;", rest.data[0]) != NULL)) {
            return at_ms;
        }
    }
    return -1;
}

static int64_t distance(int64_t from, int64_t to)
{
    if (from < 0 || to < 0) {
        return -1;
    }
    return to > from ? to - from : 0;
}

static struct metadata_sync_bounds bounds_of(const struct server *server,
                                             const struct topic *topic,
                                             int32_t partition)
{
    if (topic->is_upstream && server->to_kafka != NULL) {
        return metadata_sync_bounds(server->to_kafka->metadata_sync, topic, partition);
    }
    return (struct metadata_sync_bounds){-1, lineage_shard(topic, partition)->end};
}

int64_t lag_end(const struct server *server, const struct topic *topic, int32_t partition)
{
    return bounds_of(server, topic, partition).end;
}

struct lag lag_of(const struct health *health,
                  const struct group_slot *slot,
                  const struct topic *topic,
                  int32_t partition,
                  const struct offset_row *row,
                  int64_t wall_ms)
{
    const struct server *server = health->server;
    int64_t reported = loads_lag_of(slot, topic->id, partition, driver_now_ms(&server->driver));
    struct metadata_sync_bounds bounds = bounds_of(server, topic, partition);
    struct lag lag = {-1, bounds.start, bounds.end, reported, -1, -1, reported >= 0};
    if (row != NULL) {
        lag.committed = row->offset;
        lag.offsets = lag.is_reported ? reported : distance(row->offset, lag.end);
        lag.time_ms = distance(marked_ms(offset_row_metadata(row)), wall_ms);
        lag.commit_age_ms = distance(offset_row_commit_ms(row), wall_ms);
    }
    if (lag.offsets == 0) {
        lag.time_ms = 0;
    } else if (lag.offsets > 0 && lag.committed >= 0 && lag.time_ms < 0) {
        lag.time_ms =
            health_lag_ms(health, slot->committed->id, topic->id, partition, lag.committed);
    }
    return lag;
}
