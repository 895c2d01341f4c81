/* What the leader expects Kafka to have for one group. The replicated state has only a partition's
 * latest offset. Once that is ahead of the mirror, the state cannot tell the offset that Roster
 * mirrored before from one that another client has written. A zeroed struct is empty. */
#ifndef SERVER_GATEWAY_OFFSETS_EXPECTED_OFFSETS_H
#define SERVER_GATEWAY_OFFSETS_EXPECTED_OFFSETS_H

#include <sys/queue.h>

#include "server/core/containers/table.h"

struct expected_offset {
    uint64_t topic; /* topic.id */
    int32_t partition;
    /* The last offset that Kafka has acknowledged or returned. Unknown from [until_ms] on. */
    int64_t offset;
    int64_t until_ms;
    /* The range of Roster's unacknowledged writes, which may reach Kafka until [until_ms]. */
    struct {
        int64_t lowest, highest;
        int64_t until_ms;
    } delayed;
    SLIST_ENTRY(expected_offset) link;
};

struct expected_offsets {
    struct table by_partition;
    SLIST_HEAD(, expected_offset) all;
};

/* Finds the partition's entry, or adds one in which nothing is known. */
struct expected_offset *expected_offsets_get(struct expected_offsets *offsets,
                                             uint64_t topic,
                                             int32_t partition);
void expected_offsets_clear(struct expected_offsets *offsets);

#endif
