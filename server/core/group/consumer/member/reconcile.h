/* The member reconciliation of KIP-848, as a pure function: one step from the current assignment
 * towards the target (docs/reference/protocol.md, Reconciliation). The resulting states are:
 *
 * UNREVOKED: the client still owns partitions that it must revoke. The member keeps its epoch.
 * UNRELEASED: the member is at the target epoch, but others still hold part of its target.
 * STABLE: the member is at the target epoch and owns its whole target.
 *
 * The request must carry the member's current epoch, R13 (lost responses). Partitions that it does
 * not report then count as revoked.
 *
 * A response with unacknowledged partitions may still be in flight. If the member loses those, it
 * moves to the next epoch at once, but they stay in revocation until the client acknowledges that
 * epoch. If it unsubscribes from them, it keeps them until there is a next epoch. A report that
 * also lacks partitions which the member is to keep is stale, and releases no unacknowledged ones.
 *
 * A new incarnation (epoch 0) owns nothing, and revokes what the previous one held. It regains the
 * part that is in its target. The rest is freed when the client acknowledges its first epoch, so a
 * delayed join never frees a partition that is in use. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_RECONCILE_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_RECONCILE_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/ranges/range_set.h"

/* Whether no other member holds the partition. The result applies to all partitions before [*end],
 * which the callback may lower, down to partition + 1. */
typedef bool reconcile_is_free_fn(void *ctx, uint64_t topic, int32_t partition, int32_t *end);

struct reconcile_input {
    int32_t epoch; /* the member's */
    enum consumer_state state;
    struct range_set owned;
    struct range_set revoking;
    int32_t target_epoch;
    struct range_set target;       /* without topics that are deleted or no longer subscribed to */
    struct range_set unsubscribed; /* the owned partitions of those topics */
    bool is_reported;              /* if false, the client may still own everything */
    struct range_set reported;
    bool is_revoked; /* the client is known to own nothing of [revoking] */
    /* Owned or revoking partitions that the client has never reported. A response that assigns them
     * may still be in flight. */
    struct range_set unacknowledged;
    reconcile_is_free_fn *is_free;
    void *ctx; /* for is_free */
};

struct reconcile_outcome {
    bool is_changed; /* the member changes */
    enum consumer_state state;
    int32_t epoch;
    struct range_set owned;
    struct range_set revoking;
    bool is_reassigned;    /* [owned] differs from that of the input */
    bool awaits_epoch_ack; /* a response that assigns [revoking] may be in flight */
};

/* The sets of the outcome are in the arena. */
struct reconcile_outcome reconcile(const struct reconcile_input *input, struct arena *arena);

#endif
