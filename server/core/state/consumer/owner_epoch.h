/* Owner epochs are the fencing tokens of shards: R15 (owner epochs). The versions that workers
 * see come from the same sequence, and those of watchers are the epochs of batches.
 *
 * An external database stores the highest epoch it has seen, and may outlive the cluster. A new or
 * restored cluster therefore derives its base epoch from the timestamp of its first batch. Epochs
 * stay below 2^53, so that JSON parsers read them exactly:
 *
 *   42 bits   milliseconds since 2025, enough until 2164
 *   10 bits   1,024 epochs per millisecond of the cluster's lifetime
 *    1 bit    headroom above the highest base */
#ifndef SERVER_CORE_STATE_CONSUMER_OWNER_EPOCH_H
#define SERVER_CORE_STATE_CONSUMER_OWNER_EPOCH_H

#include <stdint.h>

struct state_totals;

/* Returns the base of a cluster whose first batch has [stamp_ms] (since 1970). It is above
 * [restored], the highest epoch in the cluster's backup, unless that is 0 for "no backup". */
uint64_t owner_epoch_base(int64_t stamp_ms, uint64_t restored);

/* Returns the epoch of the batch that was applied last: the base, plus one for each batch. */
uint64_t owner_epoch_of_batch(const struct state_totals *totals);

/* Returns the epoch for a new grant: above the high-water mark, and at least that of the batch. A
 * caller that uses it must store it as the mark. */
uint64_t owner_epoch_next(const struct state_totals *totals);

#endif
