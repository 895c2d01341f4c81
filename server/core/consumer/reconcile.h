/* One step of a member from the partitions that it owns towards its target (docs/PROTOCOL.md,
 * Reconciliation). A pure function: the facts and the request come in, the outcome goes out.
 *
 *   the client                           the member
 *   still has what it is to give up      keeps its epoch, and revokes that      UNREVOKED
 *   has given it up                      goes to the epoch of the target, and
 *                                        gains what no other member holds:
 *                                          there is more to gain later          UNRELEASED
 *                                          it has all of its target             STABLE
 *
 * The function sees only how the member differs from its target. One step gains or revokes at most
 * LIMIT_STEP_RUNS runs, since each may lie anywhere in the table of owners. The others follow with
 * its next heartbeats. The runs that a step loses count against those that it may gain. A surplus
 * that is too large for one step is revoked in such portions even if the client has let go of it.
 * If more than LIMIT_LOST_RUNS revoked runs become free, the outcome frees a portion of them and
 * does nothing else. The same call then takes the next step.
 *
 * What a large member revokes may lie all over what it owns (live/spread.h). It then gets no
 * further portion to give up that would stay revoked beside the earlier ones. So its client must
 * first give those up, or acknowledge the next portion. If it does neither, its rebalance timeout
 * removes it.
 *
 * The client must have answered from the member's present epoch (R13, lost replies). Then it has
 * given up what it does not report.
 *
 * A client may still be about to take over partitions that it has never acknowledged. If the member
 * loses them, it goes on to its next epoch at once, but revokes them until the client names that
 * epoch: then the client has heard that they are not its own.
 *
 * A new incarnation (epoch 0) owns nothing, and revokes what the last one held. It is given what of
 * that is in its target. The rest is free when the client has answered from its first epoch. So a
 * join that arrives late frees nothing that the client works on. */
#ifndef SERVER_CORE_CONSUMER_RECONCILE_H
#define SERVER_CORE_CONSUMER_RECONCILE_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/arena.h"
#include "server/core/facts/consumer_group.h"
#include "server/core/facts/run_set.h"

/* Whether no other member holds the partition. The answer holds up to [*end], which is the end
 * of a run that the member wants. The function may lower it, down to the next partition. */
typedef bool reconcile_is_free_fn(void *ctx, uint64_t topic, int32_t partition, int32_t *end);

/* The target counts only for topics that exist and that the member subscribes to. */
struct reconcile_difference {
    struct run_set surplus; /* owned, and not in the target; runs that touch may stay apart */
    struct run_set lacking; /* the other way round */
    bool has_more;          /* surplus than one step can lose: both sets end early */
    bool lacks_more;
};

struct reconcile_input {
    int32_t epoch; /* the member's */
    enum consumer_state state;
    struct held_runs revoking;
    int32_t target_epoch;
    struct reconcile_difference difference;
    struct run_set forgotten; /* the surplus of other topics */
    bool is_reported;         /* the request says what the client has; else it may have all */
    struct run_set reported;
    bool is_let_go; /* the client has nothing of what the member revokes */
    /* The client may be about to take over what it has never reported. That is so for these runs of
     * the surplus, and for all revoking ones but the certain ones. */
    struct run_set unacknowledged;
    struct held_runs certain; /* it may end after LIMIT_LOST_RUNS + 1 runs */
    bool is_tangled;          /* spread_is_tangled() */
    reconcile_is_free_fn *is_free;
    void *ctx; /* for is_free */
};

struct reconcile_outcome {
    bool is_changed; /* the member changes */
    enum consumer_state state;
    int32_t epoch;
    struct run_set gained; /* what it owns in addition, ... */
    struct run_set lost;   /* ... and what it does not own any more */
    struct run_set asked;  /* what of that it revokes, ... */
    struct run_set ended;  /* ... and what it does not revoke any more */
    bool is_interim;       /* it only frees a portion, and the call goes on */
    bool is_next_portion;  /* the client has given up as much as one step may ask for */
    bool has_doubts;       /* the client may be about to take over what the member revokes */
};

/* The sets of the outcome are in the arena. */
struct reconcile_outcome reconcile(const struct reconcile_input *input, struct arena *arena);
/* The client has stopped, so the member keeps what it owns and frees what it revokes. */
struct reconcile_outcome reconcile_stop(int32_t epoch,
                                        struct held_runs revoking,
                                        struct arena *arena);

#endif
