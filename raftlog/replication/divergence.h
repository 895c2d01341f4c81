/* Compares the nodes' state hashes, like etcd's corruption check: R22 (divergence alarm). Each node
 * records its hash after the first batch of every second. The timestamps in the log determine that
 * batch, so all nodes choose the same indexes.
 *
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_REPLICATION_DIVERGENCE_H
#define RAFTLOG_REPLICATION_DIVERGENCE_H

#include <stddef.h>
#include <stdint.h>

#include "raftlog/peer/peer_status.h"

enum { DIVERGENCE_KEPT = 64, DIVERGENCE_NODES_MAX = 32 };

/* Our hash at one index, and those that peers have reported. */
struct divergence_row {
    uint64_t index; /* 0: empty */
    uint64_t ours;
    size_t others_count;
    uint64_t other_ids[DIVERGENCE_NODES_MAX];
    uint64_t others[DIVERGENCE_NODES_MAX];
    bool is_alarmed;
};

struct divergence {
    struct divergence_row rows[DIVERGENCE_KEPT]; /* a ring */
    size_t next;
};

enum divergence_result {
    DIVERGENCE_NONE,
    DIVERGENCE_ALARM,   /* two nodes differ, and either may be wrong; reported once per index */
    DIVERGENCE_MINORITY /* two or more others agree with each other and not with us */
};

/* Whether to record the hash after a batch with [stamp_ms] that follows one with [last_ms]. */
bool divergence_is_checkpoint(int64_t last_ms, int64_t stamp_ms);

void divergence_record_ours(struct divergence *divergence, uint64_t index, uint64_t hash);

enum divergence_result divergence_record_other(struct divergence *divergence,
                                               uint64_t node_id,
                                               uint64_t index,
                                               uint64_t hash);

/* Puts our latest hashes into a status message. */
void divergence_fill(const struct divergence *divergence, struct peer_status *status);

/* Forgets all hashes. Call when a snapshot has replaced the state. */
void divergence_clear(struct divergence *divergence);

#endif
